//! Messages, responses and service requests that are still in flight.
//! The digest covers all three; a trace lists the messages at its end.

use std::hash::Hasher;

use super::client_requests::PendingResponse;
use super::digest::rejection_parts;
use super::host::QueuedInput;
use super::network::pack_ids;
use super::{Cause, Envelope, Programs, Sim, TraceEvent};
use crate::base::hash::{WordHasher, absorb};
use crate::base::id::NodeId;
use crate::node::wire::Payload;
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Visits the messages that were neither delivered nor dropped: those in flight, and those that wait for
    /// a killed or paused node.
    fn for_each_undelivered<'s>(&'s self, visit: &mut dyn FnMut(Envelope, &'s N::Message)) {
        for (envelope, message) in self.in_flight.iter() {
            visit(*envelope, message);
        }

        self.backlogs.for_each(&mut |node, input| visit_if_message(node, input, visit));

        // Inputs wait in an inbox only while a node is paused or syncs its disk.
        // Most runs have neither, and skip this loop.
        if self.counters.held > 0 || N::DURABILITY.needs_sync() {
            for node in (0..self.env.members.id_count()).map(NodeId) {
                let Some(cold) = self.hosts[node.index()].cold_state() else { continue };
                for input in &cold.inbox {
                    visit_if_message(node, input, visit);
                }
            }
        }
    }

    /// Returns the messages that have not arrived, in the order of sending.
    pub fn list_undelivered(&self) -> Vec<(Envelope, &dyn Payload)> {
        let mut messages: Vec<(Envelope, &dyn Payload)> = Vec::new();
        self.for_each_undelivered(&mut |envelope, message| messages.push((envelope, message)));
        sort_by_sending(&mut messages);
        messages
    }

    /// Returns whether time alone can change nothing, because no message, timer or service call is pending.
    /// For nodes that sync, it is always `false`: their pending syncs are not examined.
    pub fn is_at_rest(&self) -> bool {
        let may_sync = N::DURABILITY.needs_sync();
        self.in_flight.len() == 0 && self.alarms.len() == 0 && self.service_queue.is_idle() && !may_sync
    }

    /// Reports each message that has not arrived at the end of the run, as a drop with the cause `UnderWay`.
    pub fn report_in_flight(&mut self) {
        // An order that is cut short has left most of its messages behind, and none of them matters.
        if self.env.step_seed.is_some() {
            return;
        }

        // The observer is taken out, because the messages borrow `self`.
        let Some(mut observer) = self.observer.take() else { return };
        for (envelope, message) in self.list_undelivered() {
            observer.report(self.now, TraceEvent::Drop(envelope, Cause::UnderWay, message));
        }
        self.observer = Some(observer);
    }

    /// Hashes everything that is in flight or queued for a node.
    /// No sort is needed, because equal runs store these items in the same order.
    pub(super) fn hash_of_in_flight(&self) -> u64 {
        let mut hasher = WordHasher::default();
        self.for_each_undelivered(&mut |Envelope { src, dst, sent }, message| {
            hasher.write_u64(pack_ids(src.0, dst.0));
            hasher.write_u64(sent.as_nanos());
            absorb(message, &mut hasher);
        });

        for PendingResponse { operation, answer, .. } in self.responses.iter() {
            let answer = answer.as_ref().map_err(rejection_parts);
            absorb(&(self.clients.ordinal(*operation), answer), &mut hasher);
        }

        hasher.write_u64(self.service_queue.hash_of_in_flight());
        hasher.finish()
    }
}

/// Visits an input that waits for the node `dst`, if it is a message.
fn visit_if_message<'s, N: Node>(
    dst: NodeId,
    input: &'s QueuedInput<N>,
    visit: &mut dyn FnMut(Envelope, &'s N::Message),
) {
    if let QueuedInput::Message { src, sent, message } = input {
        visit(Envelope { src: *src, dst, sent: *sent }, message);
    }
}

/// Sorts messages by the time of sending. It is not generic, so that the sort is compiled once.
fn sort_by_sending(messages: &mut [(Envelope, &dyn Payload)]) {
    messages.sort_by_key(|(Envelope { src, dst, sent }, _)| (*sent, *src, *dst));
}

/// Returns the number of messages that the network carries.
/// Those that wait for a killed or paused node have left it.
pub fn count_in_flight<N: Node, W, P>(sim: &Sim<'_, N, W, P>) -> usize {
    sim.in_flight.len()
}

/// Visits the messages that are in flight, or wait for a killed or paused node.
pub fn for_each_undelivered<N: Node, P: Programs<N>>(
    sim: &Sim<'_, N, (), P>,
    visit: &mut dyn FnMut(Envelope, &N::Message),
) {
    sim.for_each_undelivered(&mut |envelope, message| visit(envelope, message));
}
