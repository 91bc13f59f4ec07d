//! The replicas of one run. It makes steps with the user's functions, keeps the model of their knowledge up
//! to date, and checks each view that is read. It does not know how steps are chosen.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::{Arc, Mutex};

use serde_json::Value as Json;

use super::Order;
use super::edits::EditKind;
use super::failure::{BrokenRule, CitedView};
use super::knowledge::{EditId, Knowledge, Pasts, Version};
use super::step::{
    Action, Detail, Ending, FIRST_NEW_ID, Label, MAX_REPLICAS, Peer, ReplicaNumber, ReplicaStep, StepRow,
};
use super::subject::{Direction, Replica, Session, Subject};
use crate::base::abandonment::check_abandonment_after;
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::rng::Key;
use crate::base::thread_pool::lock;
use crate::sim::handler_status::HandlerStatus;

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

/// A view, and the index of the row that has read it.
#[derive(Clone)]
struct Reading {
    row: usize,
    view: Rc<dyn Any>,
}

/// What is known about the view of a replica.
#[derive(Default)]
enum LastRead {
    #[default]
    Outdated,
    Current(Reading),
    /// The replica has made just one edit since.
    BeforeEdit {
        before: Reading,
        label: Label,
        edit: Box<dyn Any>,
    },
}

#[derive(Default)]
struct Member {
    /// It is created at its first step.
    replica: Option<Replica>,
    knowledge: Knowledge,
    last_read: LastRead,
    /// Its own edits.
    edits: Vec<MadeEdit>,
}

struct MadeEdit {
    label: Label,
    /// The number of earlier edits in the run.
    position: usize,
    update: Box<dyn Any>,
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
    pasts: Pasts,
    ids_of_labels: IndexMap<Label, EditId>,
    open_syncs: BTreeMap<(ReplicaNumber, Peer), OpenSync>,
    delivery_mode: DeliveryMode,
    new_ids: BTreeSet<u8>,
    /// For each set of edits, the first view that it has given.
    first_readings: IndexMap<Version, Reading>,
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
            members: Default::default(),
            pasts: Pasts::default(),
            ids_of_labels: IndexMap::default(),
            open_syncs: BTreeMap::new(),
            delivery_mode: DeliveryMode::Undecided,
            new_ids: BTreeSet::new(),
            first_readings: IndexMap::default(),
            effective_kinds: BTreeSet::new(),
        }
    }

    pub(super) fn knowledge(&self, at: ReplicaNumber) -> &Knowledge {
        &self.members[at.index()].knowledge
    }

    pub(super) fn all_edits(&self) -> Version {
        self.pasts.latest()
    }

    pub(super) fn label_of(&self, edit: EditId) -> Label {
        self.find_edit(edit).label
    }

    /// Returns the number of edits that were made before this one. Updates in that order are in causal order.
    pub(super) fn position_of(&self, edit: EditId) -> usize {
        self.find_edit(edit).position
    }

    pub(super) fn list_open_syncs(&self) -> Vec<(ReplicaNumber, Peer)> {
        self.open_syncs.keys().copied().collect()
    }

    fn find_edit(&self, edit: EditId) -> &MadeEdit {
        &self.members[edit.author.index()].edits[edit.index]
    }

    /// Makes a step, unless it is impossible.
    pub(super) fn make(&mut self, step: &ReplicaStep) -> Result<(), Stop> {
        match step.does {
            Action::Edit { label, ref value } => self.edit(step, label, value),
            Action::Receive(label) => self.receive(step.at, label),
            Action::Sync(peer) => self.sync(step, peer),
            Action::Round(peer) => self.make_single_round(step, peer),
            Action::Reload { method, id } => self.reload(step, method, id),
            Action::Read => self.read(step.at).map(drop),
        }
    }

    /// Records a step before the user's code runs, and creates its replicas if they are new.
    /// Returns the index of its row.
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
            let create = || (self.subject.create)(NodeId(at.first_id().into()));
            self.members[at.index()].replica.get_or_insert_with(create);
        }
        Ok(row)
    }

    /// Applies an edit at a replica, and keeps its update for the others.
    /// The step is skipped if its value is no edit, or if its label has been used.
    fn edit(&mut self, step: &ReplicaStep, label: Label, value: &Arc<Json>) -> Result<(), Stop> {
        let Subject { edits, adjustments, apply, .. } = self.subject;
        let Ok(mut edit) = (edits.parse)(value) else { return Ok(()) };
        if self.ids_of_labels.contains_key(&label) {
            return Ok(());
        }

        // The read for the adjustments has a row of its own, before that of the edit.
        let reading = if adjustments.is_empty() { None } else { Some(self.look_up_view(step.at)?) };
        let row =
            self.begin(step, Detail::Edit { kind: edits.find_kind(&*edit), value: Arc::clone(value) })?;
        if let Some(reading) = reading {
            let detail = self.adjust_edit(&mut *edit, label, &*reading.view);
            lock(self.rows)[row].detail = detail;
        }

        let member = &mut self.members[step.at.index()];
        let update = apply(member.replica(), &*edit);
        member.edits.push(MadeEdit { label, position: self.ids_of_labels.len(), update });
        member.last_read = match std::mem::take(&mut member.last_read) {
            LastRead::Current(before) => LastRead::BeforeEdit { before, label, edit },
            LastRead::Outdated | LastRead::BeforeEdit { .. } => LastRead::Outdated,
        };

        let id = self.pasts.add_edit(step.at, member.knowledge.possible);
        member.knowledge.learn(id, &self.pasts);
        self.ids_of_labels.insert(label, id);
        Ok(())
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
        let (Some(updates), Some(&edit)) = (&self.subject.updates, self.ids_of_labels.get(&label)) else {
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
            Order::PerSender if edit.index == 0 => {}
            Order::PerSender => demanded.add(EditId { index: edit.index - 1, ..edit }),
            Order::Causal => demanded = *self.pasts.of(edit),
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
        lacking.sort_by_key(|edit| self.position_of(*edit));
        for edit in lacking {
            self.deliver(at, edit)?;
        }
        Ok(())
    }

    /// Passes the update of an edit to a replica, whatever the order demands.
    fn deliver(&mut self, at: ReplicaNumber, edit: EditId) -> Result<(), Stop> {
        let Some(updates) = &self.subject.updates else { return Ok(()) };
        let step = ReplicaStep { at, does: Action::Receive(self.label_of(edit)) };
        self.begin(&step, self.classify_delivery(at, edit))?;

        self.fix_delivery_mode(DeliveryMode::Updates);

        // A duplicate may go to its own author, so the replica leaves its place while it gets the update.
        let mut replica = self.members[at.index()].replica.take().expect("`begin` has created the replica");
        (updates.receive)(&mut *replica, &*self.find_edit(edit).update);

        let member = &mut self.members[at.index()];
        member.replica = Some(replica);
        member.last_read = LastRead::Outdated;
        member.knowledge.learn(edit, &self.pasts);
        Ok(())
    }

    /// Returns whether a delivery is a duplicate, or comes before an edit of its past, or neither.
    fn classify_delivery(&self, at: ReplicaNumber, edit: EditId) -> Detail {
        let knowledge = self.knowledge(at);
        let past = self.pasts.of(edit);
        if knowledge.has(edit) {
            return Detail::Duplicate;
        }
        if knowledge.gapless.has_all(past) {
            return Detail::None;
        }
        knowledge.list_lacking(*past).next().map_or(Detail::None, |edit| Detail::Before(self.label_of(edit)))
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
            self.round_limit.without_edits + self.round_limit.per_edit * self.ids_of_labels.len() as u32;
        for _ in 0..max_rounds {
            self.make_round(step.at, peer, &mut sync);
            let has_ended = sync.session.is_none();
            lock(self.rows)[row].detail = Detail::Rounds { first, last: sync.round_count, has_ended };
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

        own.last_read = LastRead::Outdated;
        other.last_read = LastRead::Outdated;
        own.knowledge.learn_perhaps(&other.knowledge.possible);
        if sync.session.is_none() {
            own.knowledge.learn_all(&sync.peer_edits, &self.pasts);
        }

        if method.direction == Direction::BothWays {
            other.knowledge.learn_perhaps(&own.knowledge.possible);
            if sync.session.is_none() {
                other.knowledge.learn_all(&sync.own_edits, &self.pasts);
            }
        }
    }

    /// Reloads a replica, which ends its open syncs.
    /// The step is skipped unless the test has that method, the id is new, and the replica may reload.
    fn reload(&mut self, step: &ReplicaStep, method: usize, id: u8) -> Result<(), Stop> {
        let Some(reload) = self.subject.reloads.get(method) else { return Ok(()) };
        if id < FIRST_NEW_ID || !self.may_sync_or_reload(step.at) || !self.new_ids.insert(id) {
            return Ok(());
        }

        self.begin(step, Detail::None)?;
        self.open_syncs.retain(|(at, peer), _| *at != step.at && peer.with != step.at);
        let member = &mut self.members[step.at.index()];
        reload(member.replica(), NodeId(id.into()));
        member.last_read = LastRead::Outdated;
        member.knowledge.forget_early_updates(step.at);
        Ok(())
    }

    /// Returns whether a replica may sync or reload. Either may drop or pass on an update that came early, so
    /// that it is unknown whether a later delivery is a duplicate.
    fn may_sync_or_reload(&self, at: ReplicaNumber) -> bool {
        self.delivery_mode != DeliveryMode::Updates || self.knowledge(at).is_certain()
    }

    /// Returns the view of a replica, and reads it only if the last one is outdated.
    fn look_up_view(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        match &self.members[at.index()].last_read {
            LastRead::Current(reading) => Ok(reading.clone()),
            LastRead::Outdated | LastRead::BeforeEdit { .. } => self.read(at),
        }
    }

    /// Reads a view, and checks it.
    fn read(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        let reading = self.take_reading(at)?;
        let current = LastRead::Current(reading.clone());
        match std::mem::replace(&mut self.members[at.index()].last_read, current) {
            LastRead::Outdated => {}
            LastRead::Current(earlier) => self.check_steady(&earlier, &reading)?,
            LastRead::BeforeEdit { before, label, edit } => {
                self.check_edit(at, label, &*edit, [&before, &reading])?;
            }
        }

        if self.knowledge(at).is_certain() {
            self.check_same_edits(at, &reading)?;
        }
        Ok(reading)
    }

    fn take_reading(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        let row = self.begin(&ReplicaStep { at, does: Action::Read }, Detail::None)?;
        let view: Rc<dyn Any> = (self.subject.view)(self.members[at.index()].replica()).into();
        if self.view_texts == ViewTexts::Kept {
            let text = (self.subject.format_view)(&*view);
            lock(self.rows)[row].detail = Detail::View(text);
        }
        Ok(Reading { row, view })
    }

    fn check_steady(&self, earlier: &Reading, later: &Reading) -> Result<(), Stop> {
        if self.are_equal(earlier, later) {
            return Ok(());
        }
        Err(BrokenRule::SteadyView { views: self.cite([earlier, later]) }.into())
    }

    /// Notes whether an edit has changed the view, and checks the intentions.
    fn check_edit(
        &mut self,
        at: ReplicaNumber,
        label: Label,
        edit: &dyn Any,
        [before, after]: [&Reading; 2],
    ) -> Result<(), Stop> {
        let kind = self.subject.edits.find_kind(edit);
        if !self.effective_kinds.contains(&kind) && !self.are_equal(before, after) {
            self.effective_kinds.insert(kind);
        }

        // An update that came early may rightly override the edit, as a deferred removal does.
        let is_intended =
            || self.subject.intentions.iter().all(|holds| holds(&*before.view, edit, &*after.view));
        if !self.knowledge(at).is_certain() || is_intended() {
            return Ok(());
        }
        Err(BrokenRule::Intention { edit: label, views: self.cite([before, after]) }.into())
    }

    /// Checks that a view equals the first one that any replica has shown with the same edits.
    fn check_same_edits(&mut self, at: ReplicaNumber, reading: &Reading) -> Result<(), Stop> {
        let seen = self.knowledge(at).complete;
        let first = self.first_readings.entry(seen).or_insert_with(|| reading.clone()).clone();
        if first.row == reading.row || self.are_equal(&first, reading) {
            return Ok(());
        }

        // A second read rules out a view that changes by itself, which would be blamed on the edits.
        let again = self.take_reading(at)?;
        self.check_steady(reading, &again)?;
        lock(self.rows).pop();

        let edits = self.ids_of_labels.iter().filter(|(_, id)| seen.has(**id)).map(|(label, _)| *label);
        Err(BrokenRule::SameEdits { edits: edits.collect(), views: self.cite([&first, reading]) }.into())
    }

    fn are_equal(&self, first: &Reading, second: &Reading) -> bool {
        (self.subject.are_equal)(&*first.view, &*second.view)
    }

    fn cite(&self, readings: [&Reading; 2]) -> [CitedView; 2] {
        readings
            .map(|reading| CitedView { row: reading.row, text: (self.subject.format_view)(&*reading.view) })
    }

    /// Compares the view that a replica has just shown with that of a new replica which gets the same updates
    /// in order. If they are equal, the new replica leaves no rows. The run must not use the last replica.
    pub(super) fn compare_with_new_replica(&mut self, at: ReplicaNumber) -> Result<(), Stop> {
        let row_count = lock(self.rows).len();
        let seen = self.knowledge(at).complete;
        // Otherwise the edits of the replica are uncertain, or its view was already compared with another.
        let is_first_reading = self.first_readings.get(&seen).is_some_and(|first| first.row + 1 == row_count);
        if !is_first_reading || self.subject.updates.is_none() {
            return Ok(());
        }

        let new = ReplicaNumber::from_index(MAX_REPLICAS - 1);
        self.deliver_lacking(new, seen)?;
        self.read(new)?;
        self.members[new.index()] = Member::default();
        lock(self.rows).truncate(row_count);
        Ok(())
    }

    /// Ends a run: each replica and a new one catch up. One is read twice, to check that its view is steady.
    pub(super) fn finish(&mut self, ending: Ending) -> Result<(), Stop> {
        let exists = |at: &ReplicaNumber| self.members[at.index()].replica.is_some();
        let mut replicas: Vec<ReplicaNumber> = ReplicaNumber::all().filter(exists).collect();
        replicas.extend(ReplicaNumber::all().find(|at| !exists(at)));

        self.catch_up(&replicas, ending)?;
        self.read(replicas[0]).map(drop)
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

        for &at in replicas {
            self.deliver_lacking(at, self.all_edits())?;
            self.look_up_view(at)?;
        }
        Ok(())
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
                if !self.knowledge(at).complete.has_all(&self.knowledge(with).complete) {
                    self.make(&ReplicaStep { at, does: Action::Sync(Peer { with, method }) })?;
                }
            }
        }
        Ok(())
    }

    /// Takes out one of the user's values that may have a destructor.
    pub(super) fn take_any_value(&mut self) -> Option<Box<dyn Any>> {
        let session = self.open_syncs.pop_first().and_then(|(_, sync)| sync.session);
        session.or_else(|| self.members.iter_mut().find_map(|member| member.replica.take()))
    }
}

impl Member {
    fn replica(&mut self) -> &mut dyn Any {
        self.replica.as_deref_mut().expect("`begin` has created the replica")
    }
}
