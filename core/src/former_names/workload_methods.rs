//! Former names of methods in `workload`. Each forwards to the current name.

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::base::value::Value;
use crate::workload::RunContext;
use crate::workload::counter::ledger::Ledger;
use crate::workload::deliveries::{PropagationLog, Track};
use crate::workload::set_full::{FirstTwo, SetHistory, Strict};
use crate::workload::time_to_all::{Arrivals, Uptimes};
use crate::workload::txn::step::{Step, Store};

impl Ledger {
    #[doc(hidden)]
    pub fn to_all(
        &self,
        node: NodeId,
        delta: i64,
        interval: (Time, Time),
    ) -> Option<(Option<Span>, Option<Span>)> {
        self.time_to_all(node, delta, interval)
    }

    #[doc(hidden)]
    pub fn fell_alone(
        &self,
        node: NodeId,
        delta: i64,
        interval: (Time, Time),
        wipes: &[(NodeId, Time)],
    ) -> bool {
        self.was_wiped_before_replication(node, delta, interval, wipes)
    }
}

impl PropagationLog {
    #[doc(hidden)]
    pub fn to_all(&self, value: &Value, from: Time) -> Option<Span> {
        self.time_to_all(value, from)
    }
}

impl Track {
    #[doc(hidden)]
    pub fn held_by(&self, node: NodeId) -> bool {
        self.has_reached(node)
    }
}

impl RunContext<'_> {
    #[doc(hidden)]
    pub fn gone(&self) -> Vec<(NodeId, Time)> {
        self.permanently_down()
    }
}

impl SetHistory<'_> {
    #[doc(hidden)]
    pub fn kept(
        &self,
        strict: &Strict,
        crashes: &[(NodeId, Time)],
        first_two: impl Fn(&Value) -> Option<FirstTwo>,
    ) -> Vec<Value> {
        self.survived_only_on_disk(strict, crashes, first_two)
    }
}

impl Uptimes {
    #[doc(hidden)]
    pub fn rise(&mut self, time: Time, node: NodeId) {
        self.record_up(time, node)
    }
}

impl Arrivals {
    #[doc(hidden)]
    pub fn reach(&mut self, time: Time, live_since: Time) {
        self.record_arrival(time, live_since)
    }

    #[doc(hidden)]
    pub fn to_all(&self, from: Time, nodes: u32) -> Option<Span> {
        self.time_to_all(from, nodes)
    }
}

impl<S: Store> Step<S> {
    #[doc(hidden)]
    pub fn asks_as(&self, other: &Step<S>) -> bool {
        self.is_same_request(other)
    }
}
