//! What the hosts of one run share about their steps.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use rumormill_engine::workload::HistoryIndex;
use rumormill_node::NodeId;
use rumormill_node::time::Time;

use super::admission::StepCosts;
use super::consumers::Consumers;
use super::steady_load::LoadMeter;
use crate::Promise;
use crate::channel::{Record, Stage};
use crate::judge::causes::Causes;
use crate::judge::delivery::Awaited;
use crate::plan::Plan;
use crate::session::step_counts::StepCounts;

/// What a host still has to do at the [end](super::ending) of its run.
#[derive(Clone, Copy, PartialEq)]
pub enum Duty {
    Checks,
    Steps,
    Nothing,
}

impl Duty {
    /// Returns the whole duty of each host.
    pub fn list_whole(plan: &Plan) -> Vec<Duty> {
        let roles = plan.hosts.iter().map(|host| &plan.roles[host.role]);
        let duties = roles.map(|role| match (&role.checks[..], &role.steps[..]) {
            ([], []) => Duty::Nothing,
            ([], _) => Duty::Steps,
            (_, _) => Duty::Checks,
        });
        duties.collect()
    }
}

/// How far a run has got.
#[derive(Default)]
pub struct Progress {
    /// Whether it is one of the first runs, which have no faults.
    pub is_calm: bool,
    /// Whether hundreds of steps may be open on a host.
    pub is_crowded: bool,
    /// Whether the clients that have a steady load keep it up.
    pub has_steady_load: bool,
    pub(super) load_meter: LoadMeter,
    /// The messages that must arrive before the last steps.
    pub awaited: RefCell<Awaited>,
    /// All messages that must arrive, including those of the last steps and of hosts that have gone down.
    /// They delay no verdict.
    pub(super) promised: RefCell<Awaited>,
    pub(super) consumers: Consumers,
    pub counts: RefCell<StepCounts>,
    pub causes: RefCell<Causes>,
    pub(super) used_ids: RefCell<BTreeSet<u64>>,
    /// The steps of all hosts that have not returned.
    pub(crate) open_step_count: Cell<usize>,
    /// The steps that have returned since the end began, and the checks and last steps that have succeeded.
    pub(super) finished_count: Cell<u64>,
    /// The failures of a `main` that may belong to a crash loop.
    pub early_exit_count: Cell<u64>,
    pub is_ending: Cell<bool>,
    /// Whether a host has been restarted since the last final request.
    pub has_late_restart: Cell<bool>,
    /// Whether a closure has certainly failed the run. No task runs after that.
    pub has_failed: Cell<bool>,
    pub(crate) duties: Vec<Cell<Duty>>,
    whole_duties: Vec<Duty>,
    /// The time of the current handler.
    pub now: Cell<Time>,
    pub step_costs: StepCosts,
    position_count: Cell<u64>,
}

impl Progress {
    /// Returns the beginning of a run whose hosts have these duties.
    pub fn new(whole_duties: Vec<Duty>) -> Progress {
        let duties = whole_duties.iter().copied().map(Cell::new).collect();
        Progress { duties, whole_duties, ..Progress::default() }
    }

    /// Begins the [end](super::ending) of the run, unless it has begun.
    /// After a late restart, the hosts that had finished begin again, to show what it has changed.
    pub fn begin_ending(&self) {
        self.is_ending.set(true);
        if self.has_late_restart.take() {
            for (duty, whole) in self.duties.iter().zip(&self.whole_duties) {
                if duty.get() == Duty::Nothing {
                    duty.set(*whole);
                }
            }
        }
    }

    /// Counts a step or a check that the end of the run no longer waits for.
    pub(super) fn count_finished(&self) {
        self.finished_count.update(|count| count + u64::from(self.is_ending.get()));
    }

    /// Returns whether a host has nothing left to do.
    pub fn has_ended(&self, host: NodeId) -> bool {
        self.has_failed.get() || self.duties[host.index()].get() == Duty::Nothing
    }

    /// Notes what the end of the run must wait for, and returns whether the judge gets a record.
    ///
    /// A task may send forever. So a message that is acknowledged after the end has begun does not delay the
    /// last steps, and an acknowledgement after those steps is ignored.
    pub fn admit_record(&self, plan: &Plan, record: Record, host: NodeId) -> bool {
        if record.stage == Stage::Received {
            self.consumers.count_receipt();
        }

        let is_late = record.stage == Stage::Acknowledged && self.is_ending.get();
        if is_late && self.have_all_ended() {
            return false;
        }

        if plan.channels.get(record.channel).is_some_and(|it| it.contains(&Promise::AtLeastOnce)) {
            self.promised.borrow_mut().add(record, host);
            if !is_late {
                self.awaited.borrow_mut().add(record, host);
            }
        }
        true
    }

    pub(super) fn have_all_ended(&self) -> bool {
        self.duties.iter().all(|duty| duty.get() == Duty::Nothing)
    }

    /// Returns the next position among the beginnings and ends of the steps and calls of all hosts.
    pub(super) fn take_position(&self) -> HistoryIndex {
        self.position_count.update(|count| count + 1);
        HistoryIndex { index: self.position_count.get(), at: self.now.get() }
    }

    /// Returns an id for a step that the scenario does not list.
    pub(crate) fn take_new_id(&self) -> u64 {
        let mut used = self.used_ids.borrow_mut();
        let id = used.last().map_or(1, |last| last + 1);
        used.insert(id);
        id
    }
}
