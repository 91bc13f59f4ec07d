//! The writes that `--grace` lets a power loss take: those that were acknowledged shortly before it, or while
//! it happened.
//!
//! A power loss of any node counts, because a client may have sent its request to another node than the one
//! that the history names.

use rumormill_engine::scenario::gone_nodes::JudgedFaults;
use rumormill_engine::workload::{Entry, FaultLog, FaultPeriod};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};

/// How much a run's programs may lose.
#[derive(Clone, Debug)]
pub struct Grace {
    /// A write may be lost if it was acknowledged at most this long before its node lost its disk, or before
    /// a power loss.
    pub period: Span,
    /// The power losses that count, in order of time.
    pub power_losses: Vec<Time>,
}

/// The faults of a run, with the losses that are forgiven.
#[derive(Debug)]
pub(super) struct ForgivingFaultLog<'a> {
    faults: JudgedFaults<'a>,
    grace: &'a Grace,
    /// When the operations ended that were open during a power loss.
    /// Their responses may have been on their way.
    interrupted: IndexSet<Time>,
}

impl Grace {
    fn has_power_loss_in(&self, from: Time, to: Time) -> bool {
        let next = self.power_losses.partition_point(|at| *at < from);
        self.power_losses.get(next).is_some_and(|at| *at <= to)
    }

    /// Returns whether a power loss may have taken the effect of this operation.
    pub fn forgives_loss_of<Q, A>(&self, write: &Entry<Q, A>) -> bool {
        self.has_power_loss_in(write.invoked.at, write.completed.at + self.period)
    }

    pub(super) fn apply_to<'a, Q, A>(
        &'a self,
        faults: JudgedFaults<'a>,
        history: &[Entry<Q, A>],
    ) -> ForgivingFaultLog<'a> {
        let interrupted =
            history.iter().filter(|entry| self.has_power_loss_in(entry.invoked.at, entry.completed.at));
        ForgivingFaultLog {
            faults,
            grace: self,
            interrupted: interrupted.map(|entry| entry.completed.at).collect(),
        }
    }
}

impl FaultLog for ForgivingFaultLog<'_> {
    fn periods(&self) -> Vec<FaultPeriod> {
        self.faults.periods()
    }

    fn gone(&self) -> Vec<(NodeId, Time)> {
        self.faults.gone()
    }

    fn forgives_loss(&self, at: Time) -> bool {
        self.grace.has_power_loss_in(at, at + self.grace.period) || self.interrupted.contains(&at)
    }
}
