//! Explains lost values: which client sent a value, which nodes it reached, and which messages with it were
//! dropped, and why.
//!
//! This module knows no protocol: a message carries a value if it
//! [mentions](crate::node::wire::Payload::mentions) the value. Receiving a value does not prove that the node
//! kept it. Only events that the node emits and responses to reads prove that.

use super::descriptions::describe_drop;
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, Members, NodeId, abbreviate_nodes};
use crate::base::text::format_count;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::node::wire::Payload;
use crate::sim::fault::Fault;
use crate::sim::{Cause, Envelope, Observer, TraceEvent};
use crate::watch::descriptions::format_seconds;
use crate::workload::ReadOrWrite;

pub mod evidence;
mod reads;
#[cfg(unix)]
use evidence::Evidence;
use reads::ReadScanner;

/// Maximum length of each list in an explanation: of dropped messages, and of nodes that lost the value.
const MAX_LISTED_LOSSES: usize = 3;

/// An observer that records where some values travel in a run, to explain why they were lost.
#[derive(Debug)]
pub struct LostValueTraces<'a> {
    pub histories: Vec<ValueHistory<'a>>,
    /// The time at which the final reads begin.
    final_reads_from: Time,
    /// When each open read was sent, and to which node, by operation.
    open_reads: IndexMap<usize, (Time, NodeId)>,
    reads: ReadScanner<'a>,
}

#[derive(Debug)]
pub struct ValueHistory<'a> {
    pub value: &'a Value,
    members: &'a Members,
    pub origin: Option<FirstWrite>,
    /// Operations whose request contains the value.
    operations: Vec<usize>,
    /// What happened to the value at each node, indexed by node.
    pub nodes: Vec<ValueAtNode>,
    /// Whether messages may have carried the value undetected, for example in an encoding that cannot be
    /// decoded.
    may_be_hidden: bool,
}

/// The first request that wrote a value.
#[derive(Clone, Copy, Debug)]
pub struct FirstWrite {
    pub client: ClientId,
    pub node: NodeId,
    pub sent: Time,
}

/// What happened to a value at a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct ValueAtNode {
    /// The time at which the node first received the value or first reported it.
    reached_at: Option<Time>,
    /// The strongest evidence that the node had the value at some time.
    evidence: Option<Evidence>,
    /// Whether the node has the value, in memory or possibly on disk.
    pub has_value: bool,
    /// The most recent dropped message that would have brought the value to this node.
    pub last_drop: Option<DroppedMessage>,
    /// The last crash while the node had the value, and whether the disk was lost, too.
    last_crash: Option<(Time, DiskAfterCrash)>,
    /// Send time of the node's final read, if the response did not contain the value.
    pub failed_read_at: Option<Time>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskAfterCrash {
    Kept,
    UnsyncedLost,
    Lost,
}

impl<'a> LostValueTraces<'a> {
    /// Creates an observer for these values.
    pub fn new(values: &'a [Value], members: &'a Members, final_reads_from: Time) -> LostValueTraces<'a> {
        LostValueTraces {
            histories: values.iter().map(|value| ValueHistory::new(value, members)).collect(),
            final_reads_from,
            open_reads: IndexMap::default(),
            reads: ReadScanner::new(values),
        }
    }

    /// Returns an explanation for each value.
    ///
    /// Values missing from the most nodes come first. Explanations that repeat an earlier reason come last.
    pub fn explain_losses(mut self, faults: &[Fault]) -> Vec<String> {
        self.histories.sort_by_key(|history| std::cmp::Reverse(history.lacking_nodes().count()));
        let mut seen_reasons = Vec::new();
        let mut distinct = Vec::new();
        let mut repeats = Vec::new();
        for history in &self.histories {
            // The reason for a loss is the reason why the last message with the value was dropped.
            let reason = history.last_drops().last().map(|dropped| dropped.explain(faults));
            let group = if seen_reasons.contains(&reason) { &mut repeats } else { &mut distinct };
            group.push(history.explain(faults));
            seen_reasons.push(reason);
        }

        distinct.append(&mut repeats);
        distinct
    }

    /// Records which values the response to a read of `node` contains, and which it lacks.
    /// If a final read lacks a value, `failed_read_at` gets the time at which the read was sent.
    fn record_read(&mut self, node: NodeId, invoked_at: Time, now: Time, response: &dyn Payload) {
        let returned = self.reads.find_values(node, response);
        for (history, is_returned) in self.histories.iter_mut().zip(returned) {
            if is_returned {
                history.record_arrival(node, now, Evidence::Shown);
            }

            let state = &mut history.nodes[node.index()];
            if !is_returned && state.reached_at.is_some_and(|reached_at| reached_at < invoked_at) {
                // The node has already lost the value, so a later crash must not be blamed.
                state.has_value = false;
            }
            if invoked_at >= self.final_reads_from {
                state.failed_read_at = if is_returned { None } else { Some(invoked_at) };
            }
        }
    }
}

impl<'a> ValueHistory<'a> {
    fn new(value: &'a Value, members: &'a Members) -> ValueHistory<'a> {
        let nodes = vec![ValueAtNode::default(); members.id_count() as usize];
        ValueHistory { value, members, origin: None, operations: Vec::new(), nodes, may_be_hidden: false }
    }

    fn state(&self, node: NodeId) -> &ValueAtNode {
        &self.nodes[node.index()]
    }

    /// Records that a node has the value. `evidence` is `Sent` if the value was delivered to the node, and
    /// `Shown` if the node reported it or returned it in a read. `Sent` never replaces an earlier `Shown`.
    pub fn record_arrival(&mut self, node: NodeId, time: Time, evidence: Evidence) {
        let state = &mut self.nodes[node.index()];
        // If a node shows a value that no visible message brought, some message carried it undetected.
        self.may_be_hidden |= evidence == Evidence::Shown && state.reached_at.is_none();
        state.reached_at.get_or_insert(time);
        state.has_value = true;

        if evidence == Evidence::Shown {
            // The node certainly has the value, so an earlier crash does not explain why it is missing later.
            state.last_crash = None;
            state.evidence = Some(Evidence::Shown);
        }

        state.evidence.get_or_insert(evidence);
    }

    /// Records a crash as a possible cause of the loss, if the node has the value at that time.
    /// The node may still have the value afterwards, unless its whole disk is lost.
    pub fn record_crash(&mut self, node: NodeId, time: Time, disk: DiskAfterCrash) {
        let state = &mut self.nodes[node.index()];
        if state.has_value {
            state.last_crash = Some((time, disk));
            state.has_value = disk != DiskAfterCrash::Lost;
        }
    }

    /// Returns the nodes that the value never reached.
    fn unreached_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().filter(|node| self.state(*node).reached_at.is_none())
    }

    /// Returns the nodes that never received the value, or whose final read did not contain it.
    fn lacking_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().filter(|node| {
            let state = self.state(*node);
            state.failed_read_at.is_some() || state.reached_at.is_none()
        })
    }

    /// For each node that never received the value, returns the last dropped message that carried it.
    /// Sorted by time.
    fn last_drops(&self) -> Vec<DroppedMessage> {
        let mut drops: Vec<_> =
            self.unreached_nodes().filter_map(|node| self.state(node).last_drop).collect();
        drops.sort_by_key(|dropped| (dropped.time, dropped.envelope.dst));
        drops
    }

    fn reached_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().filter(|node| self.state(*node).reached_at.is_some())
    }

    /// Returns the first line of the explanation: where the value came from, and which nodes it reached.
    fn headline(&self) -> String {
        let reached: Vec<NodeId> = self.reached_nodes().collect();
        let total = self.members.present_count() as usize;
        let unreached: Vec<NodeId> = self.unreached_nodes().collect();
        let reach = match reached.len() {
            0 => "it reached no node".to_owned(),
            n if n == total => "it reached all nodes".to_owned(),
            n if 2 * n <= total => format!("it reached {n} of {total} nodes: {}", abbreviate_nodes(&reached)),
            n => format!("it reached {n} of {total} nodes, all but {}", abbreviate_nodes(&unreached)),
        };

        let origin = match self.origin {
            Some(FirstWrite { client, node, sent }) => {
                format!("{client} sent it to {node} at {}", format_seconds(sent))
            }
            None => "no client sent it".to_owned(),
        };
        format!("value {}: {origin}; {reach}", self.value.to_short_text())
    }

    /// Describes where the value came from, which nodes it reached, and why nodes lack it.
    fn explain(&self, faults: &[Fault]) -> String {
        let mut lines = vec![self.headline()];

        let drops = self.last_drops();

        for dropped in drops.iter().rev().take(MAX_LISTED_LOSSES) {
            let Envelope { src, dst, sent } = dropped.envelope;
            let sent = format_seconds(sent);
            let reason = dropped.explain(faults);
            lines.push(format!("  last message dropped: {src} to {dst}, sent at {sent}: {reason}"));
        }

        if drops.len() > MAX_LISTED_LOSSES {
            let more = format_count((drops.len() - MAX_LISTED_LOSSES) as u64, "more node");
            lines.push(format!("  the last messages to {more} were dropped, too"));
        }

        let never_sent_to: Vec<NodeId> =
            self.unreached_nodes().filter(|node| self.state(*node).last_drop.is_none()).collect();
        if self.may_be_hidden {
            let caveat = "  messages can contain values without showing them, so others may have carried it";
            lines.push(caveat.to_owned());
        } else if !never_sent_to.is_empty() {
            lines.push(format!("  no message with it was ever sent to {}", abbreviate_nodes(&never_sent_to)));
        }

        let lost_at_nodes = self.reached_nodes().filter(|node| self.state(*node).failed_read_at.is_some());
        for node in lost_at_nodes.take(MAX_LISTED_LOSSES) {
            lines.push(format!("  {node} {}", self.state(node).explain_loss()));
        }
        lines.join("\n")
    }
}

impl ValueAtNode {
    /// Explains why a node lacks a value that reached it, in words that follow the node's name, such as "had
    /// it, lost its disk at ...".
    fn explain_loss(&self) -> String {
        let verb = if self.evidence == Some(Evidence::Shown) { "had it" } else { "received it" };
        match (self.last_crash, self.evidence, self.reached_at) {
            (_, _, Some(arrival)) if self.failed_read_at.is_some_and(|read_sent| read_sent < arrival) => {
                format!("received it only at {}, after its final read was sent", format_seconds(arrival))
            }
            (Some((time, DiskAfterCrash::Kept)), ..) => {
                let time = format_seconds(time);
                format!("{verb}, went down at {time}, and has not shown it since: was it written to disk?")
            }
            (Some((time, DiskAfterCrash::UnsyncedLost)), ..) => {
                let time = format_seconds(time);
                format!("{verb}, lost unsynced writes in a crash at {time}, and has not shown it since")
            }
            (Some((time, DiskAfterCrash::Lost)), ..) => {
                format!("{verb}, lost its disk at {}, and has not shown it since", format_seconds(time))
            }
            (None, Some(Evidence::Sent), Some(arrival)) => {
                format!("received it at {}, but never returned it in a read", format_seconds(arrival))
            }
            (None, ..) => "had it, but its final read lacks it".to_owned(),
        }
    }
}

impl Observer for LostValueTraces<'_> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Invoke(operation, _, node, _, ReadOrWrite::Reads) => {
                _ = self.open_reads.insert(*operation, (time, *node))
            }
            TraceEvent::Response(operation, _, _, Ok(response)) => {
                if let Some((invoked_at, node)) = self.open_reads.swap_remove(operation) {
                    self.record_read(node, invoked_at, time, *response);
                }
            }
            _ => {
                for history in &mut self.histories {
                    history.see(time, event);
                }
            }
        }
    }
}

impl Observer for ValueHistory<'_> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Invoke(operation, client, node, request, ReadOrWrite::Changes)
                if request.mentions(self.value) =>
            {
                self.origin.get_or_insert(FirstWrite { client: *client, node: *node, sent: time });
                self.operations.push(*operation);
            }
            TraceEvent::Request(operation, _, node) if self.operations.contains(operation) => {
                self.record_arrival(*node, time, Evidence::Sent);
            }
            TraceEvent::Event(node, event) if event.mentions(self.value) => {
                self.record_arrival(*node, time, Evidence::Shown);
            }
            TraceEvent::Deliver(envelope, message) if message.mentions(self.value) => {
                self.record_arrival(envelope.dst, time, Evidence::Sent);
            }
            TraceEvent::Drop(envelope, cause, message) if message.mentions(self.value) => {
                self.nodes[envelope.dst.index()].last_drop =
                    Some(DroppedMessage { envelope: *envelope, cause: *cause, time });
            }
            TraceEvent::Deliver(_, message) | TraceEvent::Drop(_, _, message)
                if message.may_hide_values() =>
            {
                self.may_be_hidden = true;
            }
            TraceEvent::Crash(node) => self.record_crash(*node, time, DiskAfterCrash::Kept),
            TraceEvent::WritesLost(node) | TraceEvent::FilesLost(node, _) => {
                self.record_crash(*node, time, DiskAfterCrash::UnsyncedLost)
            }
            TraceEvent::Wipe(node) => self.record_crash(*node, time, DiskAfterCrash::Lost),
            _ => {}
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct DroppedMessage {
    pub envelope: Envelope,
    pub cause: Cause,
    pub time: Time,
}

impl DroppedMessage {
    fn explain(&self, faults: &[Fault]) -> String {
        match self.cause {
            Cause::Loss => "the network lost it".to_owned(),
            Cause::Cut(fault) => {
                format!("the link was cut by faults[{fault}], a {}", faults[fault].fault.name())
            }
            Cause::Down => "the receiver was down".to_owned(),
            Cause::CrashedWhilePaused => "the receiver went down before it could handle it".to_owned(),
            Cause::Absent => "the receiver is absent".to_owned(),
            Cause::Unread => "the receiver did not read it".to_owned(),
            Cause::UnderWay => "the run ended before it arrived".to_owned(),
            Cause::QueueFull | Cause::TooLong => format!("it {}", describe_drop(self.cause)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::Span;

    #[test]
    fn a_lost_disk_takes_precedence_over_a_later_crash() {
        let members = Members::all(1);
        let value = Value::from(1);
        let at_secs = |secs| Time::ZERO + Span::from_secs(secs);
        let mut traces = LostValueTraces::new(std::slice::from_ref(&value), &members, at_secs(30));
        let history = &mut traces.histories[0];
        history.nodes[0].failed_read_at = Some(at_secs(30));
        history.record_arrival(NodeId(0), at_secs(1), Evidence::Shown);
        history.record_crash(NodeId(0), at_secs(2), DiskAfterCrash::Lost);
        history.record_crash(NodeId(0), at_secs(3), DiskAfterCrash::Kept);

        let text = history.explain(&[]);
        assert!(text.ends_with("n0 had it, lost its disk at 2.000s, and has not shown it since"), "{text}");
        history.record_arrival(NodeId(0), at_secs(4), Evidence::Shown);
        let text = history.explain(&[]);
        assert!(text.ends_with("n0 had it, but its final read lacks it"), "{text}");
        history.record_crash(NodeId(0), at_secs(5), DiskAfterCrash::Kept);
        assert!(history.explain(&[]).contains("n0 had it, went down at 5.000s"), "{}", history.explain(&[]));
    }
}
