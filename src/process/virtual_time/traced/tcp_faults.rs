//! The `reset` and `split` faults of a run: which of them apply to a step of a host, and which have hit. This module knows no connections.
//!
//! Draws depend only on the seed, the host and the millisecond, so they stay the same when the shrinker removes other faults.

use std::ops::Range;

use rumormill_core::internal::TcpFault;
use rumormill_linux::{ConnectionEffect, ConnectionFault, FIRST_CLIENT_HOST};

use super::TracedProcess;
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::Key;
use crate::base::time::Time;
use crate::process::external_node::ExternalNode;
use crate::sim::Setup;
use crate::sim::fault::{Fault, FaultKind};

pub(crate) struct TcpFaults {
    key: Key,
    node_count: u32,
    storm_end: Time,
    /// In the order in which the run lists them.
    periods: Vec<Period>,
}

struct Period {
    time: Range<Time>,
    effect: ConnectionEffect,
    target: TcpFault,
    has_hit: bool,
}

fn to_effect(fault: &Fault) -> Option<(ConnectionEffect, &TcpFault)> {
    match &fault.fault {
        FaultKind::Reset(target) => Some((ConnectionEffect::Reset(target.on), target)),
        FaultKind::Split(target) => Some((ConnectionEffect::Split, target)),
        _ => None,
    }
}

impl Period {
    /// Returns whether `host` carries the fault out for its connections with a node. Each end splits what it receives.
    fn applies_between(&self, host: NodeId, peer: NodeId) -> bool {
        let target = &self.target;
        let is_other_end =
            if host.0 >= FIRST_CLIENT_HOST { target.has_clients() } else { target.has_peer(host) };
        (target.nodes.contains(host) && target.has_peer(peer))
            || (self.effect == ConnectionEffect::Split && is_other_end && target.nodes.contains(peer))
    }
}

impl TcpFaults {
    pub(super) fn new(setup: &Setup<ExternalNode>) -> TcpFaults {
        let mut faults = TcpFaults {
            key: Key::new(setup.seed, "tcp"),
            node_count: setup.members.id_count(),
            storm_end: setup.storm_end,
            periods: Vec::new(),
        };
        setup.faults.iter().for_each(|fault| faults.add(fault));
        faults
    }

    /// Adds a fault if it is one of connections.
    pub(super) fn add(&mut self, fault: &Fault) {
        let Some((effect, target)) = to_effect(fault) else { return };
        let (start, end) = fault.period(self.storm_end);
        self.periods.push(Period { time: start..end, effect, target: target.clone(), has_hit: false });
    }

    /// Gives the process of a node or a client the faults for its next step.
    pub(crate) fn begin_step(&self, process: &mut TracedProcess, host: NodeId, now: Time) {
        let mut faults = Vec::new();
        for (id, period) in self.periods.iter().enumerate() {
            let is_spent = period.has_hit && period.effect != ConnectionEffect::Split;
            if is_spent || !period.time.contains(&now) {
                continue;
            }
            let peers = (0..self.node_count).map(NodeId).filter(|peer| period.applies_between(host, *peer));
            faults.push(ConnectionFault {
                id,
                effect: period.effect,
                peers: NodeSet::from_nodes(peers),
                has_clients: period.target.nodes.contains(host) && period.target.has_clients(),
                key: self.key.with(host.0.into()).with(now.since(Time::ZERO).as_millis()),
            });
        }
        process.has_queued_input |= process.tracer.set_connection_faults(faults);
    }

    pub(crate) fn end_step(&mut self, process: &mut TracedProcess) {
        for id in process.tracer.take_connection_hits() {
            self.periods[id].has_hit = true;
        }
    }

    /// Returns the indices of those `listed` faults of connections that have hit nothing.
    pub(super) fn list_untouched(&self, listed: &[Fault]) -> Vec<usize> {
        let indices = (0..listed.len()).filter(|index| to_effect(&listed[*index]).is_some());
        indices.zip(&self.periods).filter(|(_, period)| !period.has_hit).map(|(index, _)| index).collect()
    }
}
