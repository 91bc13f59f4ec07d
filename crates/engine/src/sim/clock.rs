//! The clocks that nodes read. They show the virtual time unless a fault skews them.
//! This module knows no queue and no timer.
//!
//! A skewed clock shows `since + offset + rate x (now - since)`, where `since` is the start of the fault. So
//! a rate without an offset causes no jump when the fault begins. When the fault ends, the clock shows the
//! virtual time again, which may be a jump back. A node's monotonic clock follows only the rates.
//!
//! No clock shows a time before 0, so a fault sets one back by at most the time so far.

use std::collections::BTreeMap;

use super::fault::machine::{ClockStep, Hosts};
use super::fault::{FaultKind, Skew};
use super::network::{FaultIndex, NodeBits};
use crate::base::id::NodeId;
use crate::base::ratio::Rate;
use crate::base::time::{Offset, Span, Time};

/// The clocks of all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clocks {
    /// Sorted by the index of the fault. If several faults skew the clock of a node, the last one applies.
    skews: BTreeMap<FaultIndex, ActiveSkew>,
    /// The steps that are in effect. They add up, also with a skew.
    steps: BTreeMap<FaultIndex, (NodeBits, Offset)>,
    /// The monotonic clock of each node at `rates_since`. Empty as long as no clock has had another rate.
    monotonic_times: Vec<Time>,
    /// When a skew last began or ended.
    rates_since: Time,
}

#[derive(Clone, Debug)]
struct ActiveSkew {
    nodes: NodeBits,
    since: Time,
    offset: Offset,
    rate: Rate,
}

impl ActiveSkew {
    fn to_local_time(&self, now: Time) -> Time {
        self.since + self.rate.to_local_span(now - self.since) + self.offset
    }
}

impl Clocks {
    /// Limits how far a fault that begins now sets clocks back, so that each of them keeps running.
    /// That also holds when the other faults end, in any order.
    pub(crate) fn limit_setback(&self, fault: &mut FaultKind, now: Time) {
        let (offset, earliest) = match fault {
            FaultKind::Skew(skew) => {
                (&mut skew.offset, skew.nodes.iter().map(|node| now + self.sum_setbacks(node)).min())
            }
            FaultKind::ClockStep(step) => {
                (&mut step.by, step.nodes.iter().map(|node| self.find_earliest_time(node, now)).min())
            }
            _ => return,
        };

        // Whole milliseconds read better in a diagram. The clock stays above 0.
        let room_nanos = earliest.unwrap_or(now).as_nanos().saturating_sub(1);
        let limit_nanos = (room_nanos - room_nanos % Span::from_millis(1).as_nanos()) as i64;
        *offset = Offset::from_nanos(offset.as_nanos().max(-limit_nanos));
    }

    /// Returns the earliest time that the clock of a node would show if some of its faults ended now.
    fn find_earliest_time(&self, node: NodeId, now: Time) -> Time {
        let skews = self.skews.values().filter(|skew| skew.nodes.contains(node));
        skews.map(|skew| skew.to_local_time(now)).fold(now, Time::min) + self.sum_setbacks(node)
    }

    /// Returns the sum of the steps that set the clock of a node back.
    fn sum_setbacks(&self, node: NodeId) -> Offset {
        Offset::from_nanos(self.list_step_nanos(node).map(|nanos| nanos.min(0)).fold(0, i64::saturating_add))
    }

    fn list_step_nanos(&self, node: NodeId) -> impl Iterator<Item = i64> {
        self.steps.values().filter(move |(nodes, _)| nodes.contains(node)).map(|(_, by)| by.as_nanos())
    }

    /// Skews the clocks of the fault's nodes from `since` on.
    pub(crate) fn begin_skew(&mut self, fault: FaultIndex, skew: &Skew, node_count: u32, since: Time) {
        let Skew { offset, rate, .. } = *skew;
        // Monotonic clocks are tracked only from the first change of a rate. Until then they show the virtual
        // time.
        if rate != Rate::ONE && self.monotonic_times.is_empty() {
            self.monotonic_times = vec![since; node_count as usize];
            self.rates_since = since;
        }
        self.advance_monotonic_clocks(since);

        let nodes = NodeBits::from_nodes(skew.nodes.iter(), node_count);
        self.skews.insert(fault, ActiveSkew { nodes, since, offset, rate });
    }

    /// Steps the wall clocks of the fault's nodes, unless the fault is only for client programs.
    ///
    /// The step is immediate, even with `after_reads`. Only the tracer can count the reads of a clock, and it
    /// keeps its own clocks for the programs that it traces.
    pub(super) fn begin_step(&mut self, fault: FaultIndex, step: &ClockStep, node_count: u32) {
        if step.on != Hosts::Clients {
            self.steps.insert(fault, (NodeBits::from_nodes(step.nodes.iter(), node_count), step.by));
        }
    }

    /// Ends the skew or the step that this fault caused, if any.
    pub(super) fn end(&mut self, fault: FaultIndex, now: Time) {
        if self.skews.contains_key(&fault) {
            self.advance_monotonic_clocks(now);
        }
        self.skews.remove(&fault);
        self.steps.remove(&fault);
    }

    /// Stores what each monotonic clock shows at `now`. Call it before a rate changes.
    fn advance_monotonic_clocks(&mut self, now: Time) {
        for index in 0..self.monotonic_times.len() {
            self.monotonic_times[index] = self.drifted_time(NodeId(index as u32), now);
        }
        self.rates_since = now;
    }

    /// Returns how far the node's monotonic clock is ahead of the virtual time.
    #[inline]
    pub(crate) fn drift(&self, node: NodeId, now: Time) -> Offset {
        if self.monotonic_times.is_empty() {
            return Offset::from_nanos(0);
        }
        // The difference wraps around for a clock that is behind, and is then negative as an `i64`.
        let difference = self.drifted_time(node, now).as_nanos().wrapping_sub(now.as_nanos());
        Offset::from_nanos(difference as i64)
    }

    /// Returns the time that the node's monotonic clock shows.
    #[cold]
    fn drifted_time(&self, node: NodeId, now: Time) -> Time {
        let span = now - self.rates_since;
        let local_span = match self.skew_of(node) {
            Some(skew) => skew.rate.to_local_span(span),
            None => span,
        };
        self.monotonic_times[node.index()] + local_span
    }

    /// Returns the time that the node's clock shows.
    #[inline]
    pub(crate) fn local_time(&self, node: NodeId, now: Time) -> Time {
        if self.skews.is_empty() && self.steps.is_empty() { now } else { self.skewed_time(node, now) }
    }

    /// Applies the node's skew and steps.
    /// A clock is never set back to time 0, because a node may take that for the start of the cluster.
    #[cold]
    fn skewed_time(&self, node: NodeId, now: Time) -> Time {
        let skewed = self.skew_of(node).map_or(now, |skew| skew.to_local_time(now));
        let step_nanos = self.list_step_nanos(node).fold(0, i64::saturating_add);

        // The clock shows at least 1 ns, except at the virtual time 0.
        let earliest = now.min(Time::from_nanos(1));
        (skewed + Offset::from_nanos(step_nanos)).max(earliest)
    }

    /// Returns the virtual time that passes while the node's clock advances by `span`.
    pub(crate) fn virtual_span(&self, node: NodeId, span: Span) -> Span {
        self.skew_of(node).map_or(span, |skew| skew.rate.to_real_span(span))
    }

    /// Returns the skew that applies to a node: that of the fault with the highest index.
    fn skew_of(&self, node: NodeId) -> Option<&ActiveSkew> {
        self.skews.values().rev().find(|skew| skew.nodes.contains(node))
    }
}
