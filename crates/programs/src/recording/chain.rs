//! Detects real processes that send messages endlessly because each message triggers another one.
//!
//! The recording does not show why a process sends a message. But a reply follows its cause at once, while
//! timers fire independently of incoming messages. So a message counts as caused by the messages that its
//! sender received just before. If there are several, the shortest chain counts, so that messages triggered
//! by a timer are not mistaken for a long chain.

use rumormill_engine::sim::Envelope;
use rumormill_node::time::{Span, Time};

use super::Recording;

/// A message counts as a reply if it follows an incoming one by less than the node's mean gap between
/// arrivals, divided by this.
const REPLY_GAP_DIVISOR: u64 = 4;

/// Returns whether a causal chain of messages after `since` is too long to be explained by each node
/// forwarding once.
pub fn has_endless_chain(recording: &Recording, since: Time, node_count: u32) -> bool {
    let messages = &recording.messages;
    // A chain in which each node forwards once has about `node_count` messages. The rest is a margin.
    let max_length = 2 * node_count + 20;
    let mut indices: Vec<usize> =
        (0..messages.len()).filter(|index| messages[*index].passage.sent > since).collect();

    // For each node, the indices of the messages delivered to it, in order of time.
    let mut inboxes: Vec<Vec<usize>> = Vec::new();
    for index in indices.iter().copied().filter(|index| messages[*index].dropped.is_none()) {
        let dst = messages[index].passage.dst.index();
        inboxes.resize(inboxes.len().max(dst + 1), Vec::new());
        inboxes[dst].push(index);
    }

    // In the order of sending, the chain of a cause is computed before that of its effect.
    indices.sort_by_key(|index| messages[*index].passage.sent);
    let mut chain_lengths = vec![0; messages.len()];
    for index in indices {
        let Envelope { src, sent, .. } = messages[index].passage;
        let inbox = inboxes.get(src.index()).map_or_default(Vec::as_slice);
        // A reply follows its cause in much less than the mean gap between arrivals at the sender.
        let mean_gap_nanos = recording.ended.since(since).as_nanos() / (inbox.len() as u64 + 1);
        let max_reply_gap = Span::from_nanos(mean_gap_nanos / REPLY_GAP_DIVISOR);

        // The possible causes are the messages that arrived just before this one was sent.
        let arrived = &inbox[..inbox.partition_point(|cause| messages[*cause].at <= sent)];
        let causes =
            arrived.iter().rev().take_while(|&&cause| sent.since(messages[cause].at) < max_reply_gap);
        // The shortest chain counts, so that the messages of a timer are not mistaken for a long chain.
        let shortest_chain = causes.map(|&cause| chain_lengths[cause]).min().unwrap_or(0);

        chain_lengths[index] = shortest_chain + 1;
        if chain_lengths[index] > max_length {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use rumormill_engine::sim::Envelope;
    use rumormill_node::id::NodeId;

    use super::*;
    use crate::recording::Message;

    fn at(micros: u64) -> Time {
        Time::ZERO + Span::from_nanos(1_000 * micros)
    }

    /// Creates a recording of messages: sender, receiver and send time in microseconds. Each takes 10 ms.
    fn recording(sent: impl Iterator<Item = (u32, u32, u64)>) -> Recording {
        let message = |(src, dst, micros)| {
            let envelope = Envelope { src: NodeId(src), dst: NodeId(dst), sent: at(micros) };
            Message { passage: envelope, at: at(micros + 10_000), kind: 0, dropped: None }
        };
        let mut messages: Vec<Message> = sent.map(message).collect();
        messages.sort_by_key(|message| message.at);
        Recording { messages, ended: at(2_000_000), ..Recording::default() }
    }

    #[test]
    fn endless_forwarding_differs_from_heartbeats() {
        // Each node forwards the message after 0.3 ms.
        let ring_hop = |hop: u64| ((hop % 4) as u32, ((hop + 1) % 4) as u32, 1 + hop * 10_300);
        assert!(has_endless_chain(&recording((0..190).map(ring_hop)), Time::ZERO, 4));
        let short = recording((0..20).map(ring_hop));
        assert!(!has_endless_chain(&short, Time::ZERO, 4), "20 messages may still be a finite chain");

        // All nodes send to all others every 10 ms, so messages arrive just before the next ones are sent.
        let beats = (0..190).flat_map(|beat| {
            (0..4).flat_map(move |src| {
                (1..4).map(move |step| (src, (src + step) % 4, 1 + beat * 10_000 + 90 * u64::from(src)))
            })
        });
        assert!(!has_endless_chain(&recording(beats), Time::ZERO, 4));
    }
}
