//! What happens to a replica apart from edits and their delivery: its members, its clock, reloads, restarts,
//! and the updates that it makes by itself.

use std::collections::BTreeSet;
use std::time::Duration;

use rumormill_node::rng::Key;

use super::super::failure::BrokenRule;
use super::super::knowledge::{Author, Knowledge, MAX_RESTARTS, Version};
use super::super::step::{Action, Detail, FIRST_NEW_ID, Label, Peer, ReplicaNumber, ReplicaStep};
use super::super::subject::Direction;
use super::super::{NodeId, Resume};
use super::{Stop, World};

/// The true time at the start of a run, since the Unix epoch. It is the beginning of 2030.
const START_TIME: Duration = Duration::from_secs(1_893_456_000);

/// Maximum number of updates that replicas make by themselves, for each edit, duplicate or reload of the run.
/// If each of four replicas acknowledges an edit, and then each acknowledgement, they need 20.
const MAX_OWN_UPDATES_PER_CAUSE: usize = 64;

/// Stands in for the label of the step that has caused an update, if that step has none.
const UNLABELLED_CAUSE: Label = Label(0);

impl World<'_> {
    /// Creates the replicas of a run, if the test tells them its members. No step may name another one.
    pub(in super::super) fn join(&mut self, replicas: &BTreeSet<ReplicaNumber>) -> Result<(), Stop> {
        if self.subject.set_members.is_none() {
            return Ok(());
        }

        self.member_ids = replicas.iter().map(|at| NodeId(at.first_id().into())).collect();
        for &at in replicas {
            self.begin(&ReplicaStep { at, does: Action::Join }, Detail::None)?;
        }
        Ok(())
    }

    /// Prepares a replica that has just been created or restarted.
    pub(super) fn set_up(&mut self, at: ReplicaNumber) {
        self.set_clock(at);
        if let Some(set_members) = &self.subject.set_members {
            set_members(self.members[at.index()].replica(), &self.member_ids);
        }
        self.open_mirrors(at);
    }

    pub(super) fn read_clock(&self, at: ReplicaNumber) -> Duration {
        let true_time = START_TIME + Duration::from_millis(self.log.edit_count() as u64);
        true_time + Duration::from_millis(self.members[at.index()].skew_millis)
    }

    pub(super) fn set_clock(&mut self, at: ReplicaNumber) {
        if let Some(clock) = &self.subject.clock {
            let now = self.read_clock(at);
            (clock.set)(self.members[at.index()].replica(), now);
        }
    }

    /// Moves a clock forward. The step is skipped if the clock would go back, or exceed its limit.
    pub(super) fn skew(&mut self, step: &ReplicaStep, millis: u64) -> Result<(), Stop> {
        let Some(clock) = &self.subject.clock else { return Ok(()) };
        let member = &mut self.members[step.at.index()];
        if millis <= member.skew_millis || millis > clock.max_skew_millis {
            return Ok(());
        }

        member.skew_millis = millis;
        self.begin(step, Detail::None).map(drop)
    }

    /// Reloads a replica, which ends its open syncs.
    /// The step is skipped unless the test has that method, the id is new, and the replica may reload.
    pub(super) fn reload(&mut self, step: &ReplicaStep, method: usize, id: u8) -> Result<(), Stop> {
        let Some(reload) = self.subject.reloads.get(method) else { return Ok(()) };
        if !self.may_sync_or_reload(step.at) || !self.claim_id(id) {
            return Ok(());
        }

        self.begin(step, Detail::None)?;
        self.repetition_count += 1;
        self.end_syncs_of(step.at);
        let member = &mut self.members[step.at.index()];
        member.views.close_mirrors();
        reload(member.replica(), NodeId(id.into()));
        member.views.note_change();
        member.knowledge.forget_early_updates(member.author);

        self.set_clock(step.at);
        self.open_mirrors(step.at);
        self.take_outbox(step.at, UNLABELLED_CAUSE)
    }

    /// Lets a replica lose its state. Its later edits have not seen its earlier ones, so it becomes a new
    /// author. The step is skipped unless the replica may restart, and the id is new.
    pub(super) fn restart(&mut self, step: &ReplicaStep, id: u8) -> Result<(), Stop> {
        let Some(restart) = &self.subject.restart else { return Ok(()) };
        if !self.has_restarts_left() || !self.is_backed_up(step.at) || !self.claim_id(id) {
            return Ok(());
        }

        self.begin(step, Detail::None)?;
        self.end_syncs_of(step.at);
        let member = &mut self.members[step.at.index()];
        member.views.close_mirrors();
        (restart.restart)(member.replica(), NodeId(id.into()));
        member.forgotten_edits.add_all_of(member.author, &member.knowledge.gapless);
        member.author = Author::of_restart(self.restarted.len());
        member.knowledge = Knowledge::default();
        member.views.note_restart();
        self.restarted.push(step.at);

        self.set_up(step.at);
        self.take_outbox(step.at, UNLABELLED_CAUSE)
    }

    /// Returns whether an id is new, and notes that it no longer is.
    fn claim_id(&mut self, id: u8) -> bool {
        id >= FIRST_NEW_ID && self.new_ids.insert(id)
    }

    fn end_syncs_of(&mut self, replica: ReplicaNumber) {
        self.open_syncs.retain(|(at, peer), _| *at != replica && peer.with != replica);
    }

    pub(in super::super) fn has_restarts_left(&self) -> bool {
        self.restarted.len() < MAX_RESTARTS
    }

    /// Returns whether other replicas surely have every edit that this one may have.
    pub(in super::super) fn is_backed_up(&self, at: ReplicaNumber) -> bool {
        let mut elsewhere = Version::default();
        for other in ReplicaNumber::all().filter(|other| *other != at) {
            elsewhere.add_all(&self.knowledge(other).complete);
        }
        elsewhere.has_all(&self.knowledge(at).possible)
    }

    /// Returns whether a replica has all the edits that it must get back after a restart.
    pub(super) fn may_edit(&self, at: ReplicaNumber) -> bool {
        let member = &self.members[at.index()];
        self.subject.restart.as_ref().is_none_or(|restart| {
            restart.resume == Resume::AtOnce || member.knowledge.complete.has_all(&member.forgotten_edits)
        })
    }

    /// Returns this author, and those that its replica has been before or after a restart.
    pub(super) fn list_authors_of_same_replica(&self, author: Author) -> impl Iterator<Item = Author> {
        // The replica of each author, in their order: one for each replica, and then one for each restart.
        let replicas = || ReplicaNumber::all().chain(self.restarted.iter().copied());
        let own = replicas().nth(author.index());
        Author::all()
            .zip(replicas())
            .filter(move |(_, replica)| Some(*replica) == own)
            .map(|(author, _)| author)
    }

    /// Records the updates that a replica has made by itself. Their labels follow from that of their `cause`,
    /// so most of them stay while the run is shrunk.
    pub(super) fn take_outbox(&mut self, at: ReplicaNumber, cause: Label) -> Result<(), Stop> {
        let Some(take) = &self.subject.outbox else { return Ok(()) };
        let mut labels = Key::new(cause.0.into(), "outbox").stream();
        for update in take(self.members[at.index()].replica()) {
            let mut label = cause;
            while label == cause || self.log.find(label).is_some() {
                label = Label(labels.next_word() as u32);
            }

            self.begin(&ReplicaStep { at, does: Action::Emit(label) }, Detail::None)?;
            let member = &mut self.members[at.index()];
            self.log.add_update(label, update, member.author, &mut member.knowledge);
        }
        self.check_own_update_count()
    }

    /// Checks that the replicas do not answer each other forever.
    fn check_own_update_count(&self) -> Result<(), Stop> {
        // After a restart, a replica gets all updates again.
        let cause_count = (1 + self.log.edit_count() + self.repetition_count) * (1 + self.restarted.len());
        let update_count = self.log.own_update_count();
        if update_count > MAX_OWN_UPDATES_PER_CAUSE * cause_count {
            return Err(BrokenRule::UpdatesEnd { update_count }.into());
        }
        Ok(())
    }

    /// Takes the updates of both sides of a sync. Within its round, one side may already have got those of
    /// the other.
    pub(super) fn take_outboxes_after_round(&mut self, at: ReplicaNumber, peer: Peer) -> Result<(), Stop> {
        if self.subject.outbox.is_none() {
            return Ok(());
        }

        match self.subject.syncs[peer.method].direction {
            Direction::OneWay => {
                self.take_outbox(peer.with, UNLABELLED_CAUSE)?;
                self.learn_perhaps_from(at, peer.with);
                self.take_outbox(at, UNLABELLED_CAUSE)?;
            }
            Direction::BothWays => {
                self.take_outbox(at, UNLABELLED_CAUSE)?;
                self.learn_perhaps_from(peer.with, at);
                self.take_outbox(peer.with, UNLABELLED_CAUSE)?;
                self.learn_perhaps_from(at, peer.with);
            }
        }
        Ok(())
    }

    fn learn_perhaps_from(&mut self, at: ReplicaNumber, source: ReplicaNumber) {
        let edits = self.knowledge(source).possible;
        self.members[at.index()].knowledge.learn_perhaps(&edits);
    }
}
