//! Messages, responses and service requests that are still in flight. The digest covers them, and a trace lists the messages at its end.

use std::hash::Hasher;

use super::digest::rejection_parts;
use super::host::QueuedInput;
use super::{Cause, Envelope, Observer, Sim, TraceEvent, call_observer};
use crate::base::hash::{WordHasher, absorb};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::wire::Payload;
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Returns the messages that were neither delivered nor dropped: those in flight, and those that wait for a killed or paused node.
    fn undelivered<'s>(&'s self) -> Vec<(Envelope, &'s N::Message)> {
        let mut messages = Vec::new();
        for (envelope, message) in self.in_flight.iter() {
            messages.push((*envelope, message));
        }
        // Inboxes fill only during a pause or a sync. Most runs have neither, so they skip the search.
        let hosts = if self.counters.held > 0 || N::DURABILITY.needs_sync() { &self.hosts[..] } else { &[] };
        let inboxes =
            (0..).map(NodeId).zip(hosts).filter_map(|(node, host)| Some((node, host.cold_state()?)));
        let mut add_queued = |dst: NodeId, queue: &'s [QueuedInput<N>]| {
            for input in queue {
                if let QueuedInput::Message { src, sent, message } = input {
                    messages.push((Envelope { src: *src, dst, sent: *sent }, message));
                }
            }
        };
        self.backlogs.queues().for_each(|(node, queue)| add_queued(node, queue));
        for (node, cold) in inboxes {
            let (front, back) = cold.inbox.as_slices();
            add_queued(node, front);
            add_queued(node, back);
        }
        messages
    }

    /// Reports the messages that have not arrived at the end of the run.
    pub(crate) fn report_in_flight(&mut self) {
        let Some(observer) = self.observer.take() else { return };
        let messages =
            self.undelivered().into_iter().map(|(envelope, message)| (envelope, message as &dyn Payload));
        report_in_order(messages.collect(), self.now, observer);
        self.observer = Some(observer);
    }

    /// Hashes everything that is in flight or queued for a node. No sort is needed, because equal runs store these items in the same order.
    pub(super) fn hash_of_in_flight(&self) -> u64 {
        let mut hasher = WordHasher::default();
        for (Envelope { src, dst, sent }, message) in self.undelivered() {
            hasher.write_u64(u64::from(src.0) << 32 | u64::from(dst.0));
            hasher.write_u64(sent.as_nanos());
            absorb(message, &mut hasher);
        }
        for (operation, answer) in self.responses.iter() {
            absorb(
                &(self.clients.ordinal(*operation), answer.as_ref().map_err(rejection_parts)),
                &mut hasher,
            );
        }
        hasher.write_u64(self.service_queue.hash_of_in_flight());
        hasher.finish()
    }
}

/// Reports messages as still in flight, in the order of sending. Not generic, so that the sort is compiled only once.
fn report_in_order(mut messages: Vec<(Envelope, &dyn Payload)>, now: Time, observer: &mut dyn Observer) {
    messages.sort_by_key(|(Envelope { src, dst, sent }, _)| (*sent, *src, *dst));
    for (envelope, message) in messages {
        call_observer(observer, now, TraceEvent::Drop(envelope, Cause::UnderWay, message));
    }
}
