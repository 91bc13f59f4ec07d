//! The replicas of one run. It makes steps with the user's functions, keeps the model of their knowledge up
//! to date, and checks each view that is read. It does not know how steps are chosen.
//!
//! This file has the steps that make and spread edits. `views` reads and checks, and `life` has the rest.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use rumormill_harness::abandonment::check_abandonment_after;
use rumormill_harness::handler_status::HandlerStatus;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::rng::Key;
use serde_json::Value as Json;

use super::Order;
use super::edit_log::EditLog;
use super::edits::EditKind;
use super::failure::BrokenRule;
use super::knowledge::{Author, EditId, Knowledge, Version};
use super::rule::Origin;
use super::step::{Action, Detail, Ending, Label, MAX_REPLICAS, Peer, ReplicaNumber, ReplicaStep, StepRow};
use super::subject::{Direction, Replica, Session, Subject};
use super::types::{FittedEdit, Fitting, Supply};

mod life;
mod views;

use views::{FirstReading, KeptViews};

/// An edit whose row is recorded, and its kind.
type BegunEdit = (Box<dyn Any>, EditKind);

/// Maximum number of rounds of a sync in a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct RoundLimit {
    without_edits: u32,
    per_edit: u32,
}

impl RoundLimit {
    /// The limit for a verdict.
    pub(super) const GENEROUS: RoundLimit = RoundLimit { without_edits: 100, per_edit: 10 };
    /// A limit that makes the runs of an endless sync cheap, but that a correct one might exceed.
    pub(super) const TIGHT: RoundLimit = RoundLimit { without_edits: 16, per_edit: 0 };
}

/// Why a run ends early.
pub(super) enum Stop {
    Broken(Box<BrokenRule>),
    Abandoned,
}

impl From<BrokenRule> for Stop {
    fn from(rule: BrokenRule) -> Stop {
        Stop::Broken(Box::new(rule))
    }
}

/// Whether the rows of reads keep the texts of their views.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ViewTexts {
    Kept,
    Omitted,
}

struct Member {
    /// It is created at its first step.
    replica: Option<Replica>,
    author: Author,
    knowledge: Knowledge,
    views: KeptViews,
    /// The edits that it has made before its last restart.
    forgotten_edits: Version,
    /// How far its clock is ahead of the true time.
    skew_millis: u64,
}

/// What a run has used so far, of two things that exclude each other if no update may arrive twice. After a
/// single round of a sync, it is not known which updates a replica has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DeliveryMode {
    Undecided,
    Updates,
    /// Single rounds, the first of them by the sync with this index.
    SingleRounds(usize),
}

/// A sync that has begun.
struct OpenSync {
    session: Option<Session>,
    round_count: u32,
    /// What the replica and its peer surely had at its beginning.
    own_edits: Version,
    peer_edits: Version,
}

pub(super) struct World<'a> {
    subject: &'a Subject,
    status: &'a HandlerStatus,
    /// The watchdog reads them, too, so they are never locked during a call of the user's code.
    rows: &'a Mutex<Vec<StepRow>>,
    view_texts: ViewTexts,
    round_limit: RoundLimit,
    members: [Member; MAX_REPLICAS],
    /// The ids of all replicas of the run, if the test tells them to each.
    member_ids: Vec<NodeId>,
    /// For each restart so far, its replica.
    restarted: Vec<ReplicaNumber>,
    pub(super) log: EditLog,
    supply: Supply,
    /// The number of duplicates and reloads, each of which may make a replica send something.
    repetition_count: usize,
    open_syncs: BTreeMap<(ReplicaNumber, Peer), OpenSync>,
    delivery_mode: DeliveryMode,
    new_ids: BTreeSet<u8>,
    /// For each set of edits, the first view that it has given.
    first_readings: IndexMap<Version, FirstReading>,
    /// Whether the rules also judge a view that is read only to fit an edit to it. A random run omits that,
    /// because it takes quadratic time.
    pub(super) judges_every_view: bool,
    /// The kinds of edits that were seen to change a view.
    pub(super) effective_kinds: BTreeSet<EditKind>,
}

impl<'a> World<'a> {
    pub(super) fn new(
        subject: &'a Subject,
        status: &'a HandlerStatus,
        rows: &'a Mutex<Vec<StepRow>>,
        view_texts: ViewTexts,
        round_limit: RoundLimit,
    ) -> World<'a> {
        World {
            subject,
            status,
            rows,
            view_texts,
            round_limit,
            members: std::array::from_fn(|index| Member::new(ReplicaNumber::from_index(index))),
            member_ids: Vec::new(),
            restarted: Vec::new(),
            log: EditLog::default(),
            supply: Supply::default(),
            repetition_count: 0,
            open_syncs: BTreeMap::new(),
            delivery_mode: DeliveryMode::Undecided,
            new_ids: BTreeSet::new(),
            first_readings: IndexMap::default(),
            judges_every_view: false,
            effective_kinds: BTreeSet::new(),
        }
    }

    pub(super) fn knowledge(&self, at: ReplicaNumber) -> &Knowledge {
        &self.members[at.index()].knowledge
    }

    pub(super) fn all_edits(&self) -> Version {
        self.log.pasts.latest()
    }

    /// Returns whether a sync surely brings a replica an edit that it may lack.
    pub(super) fn can_learn_from(&self, at: ReplicaNumber, peer: ReplicaNumber) -> bool {
        !self.knowledge(at).complete.has_all(&self.knowledge(peer).complete)
    }

    pub(super) fn author_of(&self, at: ReplicaNumber) -> Author {
        self.members[at.index()].author
    }

    pub(super) fn list_open_syncs(&self) -> Vec<(ReplicaNumber, Peer)> {
        self.open_syncs.keys().copied().collect()
    }

    /// Makes a step, unless it is impossible.
    pub(super) fn make(&mut self, step: &ReplicaStep) -> Result<(), Stop> {
        match step.does {
            Action::Edit { label, ref value } => self.edit(step, label, value),
            Action::Receive(label) => self.receive(step.at, label),
            Action::Sync(peer) => self.sync(step, peer),
            Action::Round(peer) => self.make_single_round(step, peer),
            Action::Reload { method, id } => self.reload(step, method, id),
            Action::Read => self.read(step.at),
            Action::Skew { millis } => self.skew(step, millis),
            Action::Restart { id } => self.restart(step, id),
            Action::Mark(label) => self.mark(step, label),
            Action::Recall(label) => self.recall(step.at, label),
            Action::Join | Action::Emit(_) => Ok(()),
        }
    }

    /// Records a step before the user's code runs, creates its replicas if they are new, and sets their
    /// clocks. Returns the index of its row.
    fn begin(&mut self, step: &ReplicaStep, detail: Detail) -> Result<usize, Stop> {
        let mut rows = lock(self.rows);
        let row = rows.len();
        rows.push(StepRow { step: step.clone(), detail });
        drop(rows);

        if check_abandonment_after(row as u64) {
            return Err(Stop::Abandoned);
        }
        self.status.begin_step(row);
        for at in step.list_replicas() {
            if self.members[at.index()].replica.is_none() {
                self.members[at.index()].replica = Some((self.subject.create)(NodeId(at.first_id().into())));
                self.set_up(at);
            }
        }

        // The replica of the step comes last, in case all replicas read one variable.
        if let Some(peer) = step.peer() {
            self.set_clock(peer.with);
        }
        self.set_clock(step.at);
        Ok(row)
    }

    /// Applies an edit at a replica, and keeps its update for the others.
    /// The step is skipped if its value is no edit, if its label has been used, or if the test or the state
    /// of the replica does not allow it.
    fn edit(&mut self, step: &ReplicaStep, label: Label, value: &Arc<Json>) -> Result<(), Stop> {
        let Ok(drawn) = (self.subject.edits.parse)(value) else { return Ok(()) };
        if self.log.find(label).is_some() || !self.may_edit(step.at) {
            return Ok(());
        }

        let begun = match &self.subject.fitting {
            Some(fitting) => self.begin_fitted_edit(step, &*drawn, fitting)?,
            None => self.begin_drawn_edit(step, label, value, drawn)?,
        };
        let Some((edit, kind)) = begun else { return Ok(()) };

        let clock = self.read_clock(step.at);
        let member = &mut self.members[step.at.index()];
        let update = (self.subject.apply)(member.replica(), &*edit);
        member.views.note_edit(label, kind);

        let sure_past = member.knowledge.to_applied(member.author);
        let possible_past = member.knowledge.possible;
        let id = self.log.add_update(label, update, member.author, &mut member.knowledge);
        let number = self.log.edit_count() + 1;
        let replica = NodeId(step.at.first_id().into());
        self.log.add_value(edit, Origin { id, number, replica, clock, sure_past, possible_past });
        self.take_outbox(step.at, label)
    }

    /// Turns the plan of a ready-made type into an edit, and records its row, unless the step is skipped.
    fn begin_fitted_edit(
        &mut self,
        step: &ReplicaStep,
        plan: &dyn Any,
        fitting: &Fitting,
    ) -> Result<Option<BegunEdit>, Stop> {
        let view = if (fitting.needs_view)(plan) { Some(self.look_up_view_for_edit(step.at)?) } else { None };
        let mut supply = self.supply;
        let fitted = (fitting.fit)(plan, view.as_deref(), &mut supply);
        let Some(FittedEdit { edit, copy }) = fitted.filter(|fitted| self.passes_filters(&*fitted.edit))
        else {
            return Ok(None);
        };

        self.supply = supply;
        let kind = self.subject.edits.find_kind(plan);
        self.begin(step, Detail::Fitted { kind, edit: copy })?;
        Ok(Some((edit, kind)))
    }

    /// Records the row of an edit of the user's own type, and adjusts the edit, unless the step is skipped.
    fn begin_drawn_edit(
        &mut self,
        step: &ReplicaStep,
        label: Label,
        value: &Arc<Json>,
        mut edit: Box<dyn Any>,
    ) -> Result<Option<BegunEdit>, Stop> {
        let Subject { edits, adjustments, .. } = self.subject;
        if !self.passes_filters(&*edit) {
            return Ok(None);
        }

        // The read for the adjustments has a row of its own, before that of the edit.
        let view = if adjustments.is_empty() { None } else { Some(self.look_up_view_for_edit(step.at)?) };
        let row =
            self.begin(step, Detail::Edit { kind: edits.find_kind(&*edit), value: Arc::clone(value) })?;
        if let Some(view) = view {
            let detail = self.adjust_edit(&mut *edit, label, &*view);
            lock(self.rows)[row].detail = detail;
        }

        let kind = edits.find_kind(&*edit);
        Ok(Some((edit, kind)))
    }

    fn passes_filters(&self, edit: &dyn Any) -> bool {
        self.subject.filters.iter().all(|keep| keep(edit))
    }

    /// Fits an edit to the view of its replica, and returns the result for its row.
    /// The label seeds the random choices, so they stay the same while the run is shrunk.
    fn adjust_edit(&self, edit: &mut dyn Any, label: Label, view: &dyn Any) -> Detail {
        let Subject { edits, adjustments, .. } = self.subject;
        let mut rng = Key::new(label.0.into(), "adjust").stream();
        for adjust in adjustments {
            adjust(edit, view, &mut rng);
        }
        Detail::Edit { kind: edits.find_kind(edit), value: Arc::new(edits.to_json(edit)) }
    }

    /// Delivers an update, after those that the order demands.
    /// The step is skipped if its edit was not made, or if it may be a duplicate that the test does not
    /// allow.
    fn receive(&mut self, at: ReplicaNumber, label: Label) -> Result<(), Stop> {
        let (Some(updates), Some(edit)) = (&self.subject.updates, self.log.find(label)) else {
            return Ok(());
        };

        let may_have_it =
            self.knowledge(at).has(edit) || matches!(self.delivery_mode, DeliveryMode::SingleRounds(_));
        if may_have_it && !self.subject.allows_duplicates {
            return Ok(());
        }

        let mut demanded = Version::default();
        match updates.order {
            Order::Any => {}
            Order::PerSender => {
                for author in self.list_authors_of_same_replica(edit.author) {
                    demanded.add_all_of(author, self.log.pasts.of(edit));
                }
            }
            Order::Causal => demanded = *self.log.pasts.of(edit),
        }
        self.deliver_lacking(at, demanded)?;
        self.deliver(at, edit)
    }

    /// Delivers the updates of a set that a replica lacks, in the order of their edits.
    fn deliver_lacking(&mut self, at: ReplicaNumber, set: Version) -> Result<(), Stop> {
        if self.knowledge(at).gapless.has_all(&set) {
            return Ok(());
        }

        let mut lacking: Vec<EditId> = self.knowledge(at).list_lacking(set).collect();
        lacking.sort_by_key(|edit| self.log.position_of(*edit));
        for edit in lacking {
            self.deliver(at, edit)?;
        }
        Ok(())
    }

    /// Passes the update of an edit to a replica, whatever the order demands.
    fn deliver(&mut self, at: ReplicaNumber, edit: EditId) -> Result<(), Stop> {
        let Some(updates) = &self.subject.updates else { return Ok(()) };
        let label = self.log.label_of(edit);
        let detail = self.classify_delivery(at, edit);
        if matches!(detail, Detail::Duplicate) {
            self.repetition_count += 1;
        }
        self.begin(&ReplicaStep { at, does: Action::Receive(label) }, detail)?;

        self.fix_delivery_mode(DeliveryMode::Updates);

        let member = &mut self.members[at.index()];
        (updates.receive)(member.replica(), self.log.update_of(edit));
        member.views.note_change();
        member.knowledge.learn(edit, &self.log.pasts);
        self.take_outbox(at, label)
    }

    /// Returns whether a delivery is a duplicate, or comes before an edit of its past, or neither.
    fn classify_delivery(&self, at: ReplicaNumber, edit: EditId) -> Detail {
        let knowledge = self.knowledge(at);
        let past = self.log.pasts.of(edit);
        if knowledge.has(edit) {
            return Detail::Duplicate;
        }
        if knowledge.gapless.has_all(past) {
            return Detail::None;
        }
        knowledge
            .list_lacking(*past)
            .next()
            .map_or(Detail::None, |edit| Detail::Before(self.log.label_of(edit)))
    }

    /// Decides the mode at the first update or single round of a run, if no update may arrive twice.
    fn fix_delivery_mode(&mut self, delivery_mode: DeliveryMode) {
        if self.delivery_mode == DeliveryMode::Undecided && self.subject.forbids_duplicates() {
            self.delivery_mode = delivery_mode;
        }
    }

    /// Makes one round of a sync, or a whole sync if the run must know which updates its replicas have.
    fn make_single_round(&mut self, step: &ReplicaStep, peer: Peer) -> Result<(), Stop> {
        if self.delivery_mode == DeliveryMode::Updates {
            return self.make(&ReplicaStep { at: step.at, does: Action::Sync(peer) });
        }
        self.sync(step, peer)
    }

    /// Makes one round of a sync, or all that are left, as the step says.
    fn sync(&mut self, step: &ReplicaStep, peer: Peer) -> Result<(), Stop> {
        let is_allowed = self.may_sync_or_reload(step.at) && self.may_sync_or_reload(peer.with);
        if step.at == peer.with || peer.method >= self.subject.syncs.len() || !is_allowed {
            return Ok(());
        }

        let mut sync = self.resume_or_open_sync(step.at, peer);
        let first = sync.round_count + 1;
        let row = self.begin(step, Detail::Rounds { first, last: first, has_ended: false })?;

        let max_rounds =
            self.round_limit.without_edits + self.round_limit.per_edit * self.log.pasts.count() as u32;
        for _ in 0..max_rounds {
            self.make_round(step.at, peer, &mut sync);
            let has_ended = sync.session.is_none();
            lock(self.rows)[row].detail = Detail::Rounds { first, last: sync.round_count, has_ended };
            self.take_outboxes_after_round(step.at, peer)?;
            if has_ended {
                return Ok(());
            }
            if matches!(step.does, Action::Round(_)) {
                self.fix_delivery_mode(DeliveryMode::SingleRounds(peer.method));
                self.open_syncs.insert((step.at, peer), sync);
                return Ok(());
            }

            // The watchdog gives each round a time of its own.
            self.status.begin_step(row);
        }
        Err(BrokenRule::SyncEnds { round_count: max_rounds }.into())
    }

    /// Takes the unfinished sync of a replica with this peer, or else returns one that has had no round.
    fn resume_or_open_sync(&mut self, at: ReplicaNumber, peer: Peer) -> OpenSync {
        self.open_syncs.remove(&(at, peer)).unwrap_or_else(|| OpenSync {
            session: None,
            round_count: 0,
            own_edits: self.knowledge(at).complete,
            peer_edits: self.knowledge(peer.with).complete,
        })
    }

    /// Calls the user's function for one round, and updates the model. After any round, a replica may have
    /// all that its peer may have. After the last, it surely has what its peer surely had at the beginning.
    fn make_round(&mut self, at: ReplicaNumber, peer: Peer, sync: &mut OpenSync) {
        let method = &self.subject.syncs[peer.method];
        let [own, other] =
            self.members.get_disjoint_mut([at.index(), peer.with.index()]).expect("a sync has two replicas");
        sync.session = (method.round)(sync.session.take(), own.replica(), other.replica());
        sync.round_count += 1;

        own.views.note_change();
        other.views.note_change();
        own.knowledge.learn_perhaps(&other.knowledge.possible);
        if sync.session.is_none() {
            own.knowledge.learn_all(&sync.peer_edits, &self.log.pasts);
        }

        if method.direction == Direction::BothWays {
            other.knowledge.learn_perhaps(&own.knowledge.possible);
            if sync.session.is_none() {
                other.knowledge.learn_all(&sync.own_edits, &self.log.pasts);
            }
        }
    }

    /// Returns whether a replica may sync or reload. Either may drop or pass on an update that came early, so
    /// that it is unknown whether a later delivery is a duplicate.
    fn may_sync_or_reload(&self, at: ReplicaNumber) -> bool {
        self.delivery_mode != DeliveryMode::Updates || self.knowledge(at).is_certain()
    }

    /// Ends a run: each replica catches up, and so does a new one unless the members are fixed. Then they
    /// show their old versions. One is read twice, to check that its view is steady.
    pub(super) fn finish(&mut self, ending: Ending) -> Result<(), Stop> {
        let exists = |at: &ReplicaNumber| self.members[at.index()].replica.is_some();
        let mut replicas: Vec<ReplicaNumber> = ReplicaNumber::all().filter(exists).collect();
        if self.member_ids.is_empty() {
            replicas.extend(ReplicaNumber::all().find(|at| !exists(at)));
        }

        self.catch_up(&replicas, ending)?;
        for &at in &replicas {
            self.recall_all(at)?;
        }
        self.read(replicas[0])
    }

    /// Gives replicas the edits that they lack, and reads their views. They must include all authors.
    /// Nothing is delivered twice, because that would repair a loss and so hide it.
    pub(super) fn catch_up(&mut self, replicas: &[ReplicaNumber], ending: Ending) -> Result<(), Stop> {
        for (at, peer) in self.list_open_syncs() {
            self.make(&ReplicaStep { at, does: Action::Sync(peer) })?;
        }

        let ending = match self.delivery_mode {
            DeliveryMode::SingleRounds(method) => Ending::Sync(method),
            DeliveryMode::Undecided | DeliveryMode::Updates => ending,
        };
        if let Ending::Sync(method) = ending
            && replicas.iter().all(|at| self.may_sync_or_reload(*at))
        {
            self.sync_all(replicas, method)?;
        }

        // A delivery may make a replica send something, which the others then lack.
        loop {
            let all_edits = self.all_edits();
            for &at in replicas {
                self.deliver_lacking(at, self.all_edits())?;
                self.look_up_view(at)?;
            }
            if self.all_edits() == all_edits {
                return Ok(());
            }
        }
    }

    /// Syncs replicas that lack something, until all have every edit. That takes several passes only if edits
    /// were made during a sync, or on top of early updates.
    ///
    /// The last replica and the first one gather the edits in opposite orders. If all got them from one, they
    /// would agree even if a merge depended on the order.
    fn sync_all(&mut self, replicas: &[ReplicaNumber], method: usize) -> Result<(), Stop> {
        let [first, ref others @ ..] = *replicas else { return Ok(()) };
        let last = replicas[replicas.len() - 1];

        // In each pair, the first replica syncs with the second. Finally, all others sync with `first`.
        let mut pairs: Vec<_> = replicas.iter().rev().map(|other| (last, *other)).collect();
        pairs.extend(others.iter().map(|other| (first, *other)));
        pairs.extend(others.iter().map(|other| (*other, first)));

        while replicas.iter().any(|at| self.knowledge(*at).complete != self.all_edits()) {
            for &(at, with) in &pairs {
                if !self.can_learn_from(at, with) {
                    continue;
                }
                self.make(&ReplicaStep { at, does: Action::Sync(Peer { with, method }) })?;

                // The next sync may repair a view that a rule rejects.
                if !self.subject.rules.is_empty() {
                    self.read(at)?;
                }
            }
        }
        Ok(())
    }

    /// Takes out one of the user's values that may have a destructor.
    pub(super) fn take_any_value(&mut self) -> Option<Box<dyn Any>> {
        let session = self.open_syncs.pop_first().and_then(|(_, sync)| sync.session);
        let take_from = |member: &mut Member| member.views.take_any_value().or_else(|| member.replica.take());
        session.or_else(|| self.members.iter_mut().find_map(take_from))
    }
}

impl Member {
    fn new(at: ReplicaNumber) -> Member {
        Member {
            replica: None,
            author: Author::first_of(at),
            knowledge: Knowledge::default(),
            views: KeptViews::default(),
            forgotten_edits: Version::default(),
            skew_millis: 0,
        }
    }

    fn replica(&mut self) -> &mut dyn Any {
        self.replica.as_deref_mut().expect("`begin` has created the replica")
    }
}
