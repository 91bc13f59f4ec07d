//! Failovers in a row: takes one replica away after the other, each just when the one before returns.
//!
//! Many bugs of replication need two faults. The first leaves a node with old or uncommitted data, and the second gives that node a say before it
//! has caught up. Faults at random times rarely follow each other so closely. This module knows no protocol: the leader is the busiest node.

use rumormill_core::internal::{BusiestFinder, FaultDriver, FaultScope};

use super::steps::{TICK, scale};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::TraceEvent;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};

/// How a replica is taken away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Absence {
    Isolation,
    Pause,
    Suspension,
    Kill,
    Crash,
}

/// What all runs with failovers share.
#[derive(Clone, Debug)]
pub(super) struct FailoverSettings {
    replicas: Vec<NodeId>,
    /// Each is listed as often as it should be drawn.
    absences: Vec<Absence>,
    /// A time that outlasts a failover.
    interval: Span,
    /// The time before the first fault.
    delay: Span,
}

impl FailoverSettings {
    /// Returns `None` without two replicas, or without a kind of fault that takes one away.
    pub(super) fn new(
        replicas: Vec<NodeId>,
        kinds: &[NemesisKind],
        interval: Span,
        delay: Span,
    ) -> Option<FailoverSettings> {
        let mut absences = Vec::new();
        for kind in kinds {
            match kind {
                // An isolated node goes on taking requests, and costs no restart.
                NemesisKind::Partition => absences.extend([Absence::Isolation; 5]),
                NemesisKind::Pause => absences.push(Absence::Pause),
                NemesisKind::Suspend => absences.push(Absence::Suspension),
                NemesisKind::Kill => absences.push(Absence::Kill),
                NemesisKind::Crash => absences.push(Absence::Crash),
                _ => {}
            }
        }
        (replicas.len() > 1 && !absences.is_empty()).then_some(FailoverSettings {
            replicas,
            absences,
            interval,
            delay,
        })
    }

    /// Keeps the replicas that a run has. Returns `None` if it has drawn fewer than two.
    pub(super) fn with_members(mut self, members: &Members) -> Option<FailoverSettings> {
        self.replicas.retain(|node| members.iter().any(|member| member == *node));
        (self.replicas.len() > 1).then_some(self)
    }
}

pub(super) struct FailoverDriver {
    settings: FailoverSettings,
    scope: FaultScope,
    finder: BusiestFinder,
    stream: Stream,
    /// The node that the latest fault of this chain has taken away, and the number of faults that are still to come in it.
    absent: Option<NodeId>,
    chain_left: u64,
    /// When the next node is taken away.
    next_at: Time,
    /// A quick restart of a node that stays, which then has only what it has stored.
    restart: Option<Fault>,
    /// The time by which all faults have ended. Later requests reveal the damage.
    end: Time,
}

impl FailoverDriver {
    pub(super) fn new(
        settings: FailoverSettings,
        scenario: &Scenario,
        scope: FaultScope,
        time_limit: Span,
    ) -> FailoverDriver {
        let start = Time::ZERO + scenario.warmup;
        FailoverDriver {
            scope,
            finder: BusiestFinder::new(scenario.nodes, settings.replicas[0]),
            stream: Key::new(scenario.seed, "failover").stream(),
            absent: None,
            chain_left: 0,
            next_at: start + settings.delay + TICK,
            restart: None,
            end: start + scale(time_limit, 0.88),
            settings,
        }
    }

    fn draw_intervals(&mut self, least: f64, most: f64) -> Span {
        self.stream.span(scale(self.settings.interval, least), scale(self.settings.interval, most))
    }

    fn draw_other_than(&mut self, node: NodeId) -> NodeId {
        let others = Vec::from_iter(self.settings.replicas.iter().copied().filter(|other| *other != node));
        self.stream.pick_one(&others)
    }

    /// Returns the next node and the length of its absence. A chain may begin with a follower, which only has to miss a few writes.
    fn draw_target(&mut self) -> (NodeId, Span) {
        let busiest = self.finder.busiest();
        if self.absent.is_none() && self.stream.below(2) == 0 {
            return (self.draw_other_than(busiest), self.draw_intervals(0.1, 0.6));
        }
        let is_leader = self.settings.replicas.contains(&busiest) && self.absent != Some(busiest);
        let node = if is_leader { busiest } else { self.draw_other_than(self.absent.unwrap_or(busiest)) };
        (node, self.draw_intervals(0.5, 1.2))
    }

    fn to_fault(&self, absence: Absence, node: NodeId) -> Option<FaultKind> {
        let nodes = NodeSet::from_nodes([node]);
        let fault = match absence {
            Absence::Isolation => {
                return (!self.scope.peers_of(node).is_empty()).then(|| self.scope.to_isolation(node));
            }
            Absence::Pause => FaultKind::Pause(nodes),
            Absence::Suspension => FaultKind::Suspend(nodes),
            Absence::Kill => FaultKind::Kill(nodes),
            Absence::Crash => FaultKind::Crash(nodes),
        };
        self.scope.nodes.contains(node).then_some(fault)
    }

    fn draw_restart(&mut self, now: Time, absent: NodeId) -> Option<Fault> {
        let absence = [Absence::Crash, Absence::Kill]
            .into_iter()
            .find(|absence| self.settings.absences.contains(absence))?;
        let node = self.draw_other_than(absent);
        let at = now + TICK;
        Some(Fault {
            at,
            lasts: Some(self.draw_intervals(0.0, 0.02).min(self.end.since(at))),
            fault: self.to_fault(absence, node)?,
        })
    }
}

impl FaultDriver for FailoverDriver {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        self.finder.see(event);
    }

    fn due(&self) -> Time {
        match &self.restart {
            Some(restart) => restart.at,
            None if self.next_at + scale(self.settings.interval, 0.1) < self.end => self.next_at,
            None => Time::MAX,
        }
    }

    fn act(&mut self, now: Time) -> Option<Fault> {
        if self.restart.is_some() {
            return self.restart.take();
        }
        if self.chain_left == 0 {
            self.chain_left = self.stream.pick_one(&[2, 2, 3]);
            self.absent = None;
        }
        let (node, lasts) = self.draw_target();
        let lasts = lasts.min(self.end.since(now));
        if self.absent.is_some() && self.stream.below(4) == 0 {
            self.restart = self.draw_restart(now, node);
        }

        self.absent = Some(node);
        self.chain_left -= 1;
        let gap = if self.chain_left == 0 { self.draw_intervals(0.3, 0.8) } else { TICK };
        self.next_at = now + lasts + gap;
        let absence = self.stream.pick_one(&self.settings.absences);
        Some(Fault { at: now, lasts: Some(lasts), fault: self.to_fault(absence, node)? })
    }

    fn requests_wait_until(&self) -> Time {
        Time::ZERO
    }
}
