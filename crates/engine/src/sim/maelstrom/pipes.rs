//! Delay between a node's handler and the network in the profile "maelstrom".
//! It models a process that prints messages line by line.
//!
//! In a real process, two messages of one handler leave some microseconds or even milliseconds apart, and
//! other events can happen in between. Without this delay, the simulation would hide race conditions in nodes
//! that assume both are sent at once. A node's messages leave in the order in which it printed them.

use crate::base::id::{Members, NodeId};
use crate::base::rng::{DomainKeys, Reseed};
use crate::base::time::{Span, Time};
use crate::sim::network::Profile;

/// Minimum delay between a node's handler and the network.
/// Half of all messages take one to two times this long, a quarter two to four times, and so on.
const MIN_PIPE_DELAY: Span = Span::from_nanos(10_000);
/// Maximum number of times that [`MIN_PIPE_DELAY`] is doubled.
/// This limits the delay in an empty pipe to about 5 ms.
const MAX_DOUBLINGS: u32 = 8;
/// Maximum gap between two messages of a node when the second one has to wait for the first.
const MAX_PIPE_GAP: Span = Span::from_nanos(10_000);
/// Maximum delay caused by earlier messages in the pipe.
/// Once this delay is reached, messages leave without gaps.
const MAX_QUEUE_DELAY: Span = Span::from_millis(10);

/// The stdout pipes of all nodes.
#[derive(Clone, Debug)]
pub(in crate::sim) struct Pipes {
    keys: DomainKeys,
    /// Empty in the ideal profile, in which messages leave immediately.
    nodes: Vec<Pipe>,
    /// For each message slot, the time at which the message is due at its receiver.
    pub(in crate::sim) deadlines: Vec<Time>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Pipe {
    /// Time at which the most recently printed message leaves the pipe.
    leaves_at: Time,
    /// Time at which the node last printed a message.
    printed_at: Time,
    /// Number of messages printed at that instant.
    lines: u64,
}

impl Pipes {
    pub(in crate::sim) fn new(
        profile: Profile,
        members: &Members,
        seed: u64,
        reseed: Option<Reseed>,
    ) -> Pipes {
        let nodes = match profile {
            Profile::Ideal => 0,
            Profile::Maelstrom => members.id_count() as usize,
        };
        let keys = DomainKeys::new(seed, reseed, "pipes");
        Pipes { keys, nodes: vec![Pipe::default(); nodes], deadlines: Vec::new() }
    }

    /// Changes the seed from a given time on.
    pub(in crate::sim) fn reseed(&mut self, reseed: Reseed) {
        self.keys.reseed(reseed, "pipes");
    }

    /// Draws the delay of the node's next message in its stdout pipe.
    /// A message never leaves before the previous one.
    /// In the ideal profile, the delay is zero.
    pub(in crate::sim) fn delay(&mut self, node: NodeId, now: Time) -> Span {
        let Some(pipe) = self.nodes.get_mut(node.index()) else { return Span::ZERO };
        // The messages of one instant are numbered, so that each gets different random numbers.
        if pipe.printed_at != now {
            pipe.printed_at = now;
            pipe.lines = 0;
        }
        pipe.lines += 1;

        let key = self.keys.key_at(now).with(u64::from(node.0)).with(now.as_nanos()).with(pipe.lines);
        let mut rng = key.stream();

        // A random word has n trailing zeros with probability 2^-(n+1). So each doubling of the delay is half
        // as likely as the one before.
        let doublings = rng.next_word().trailing_zeros().min(MAX_DOUBLINGS);
        let min_delay = MIN_PIPE_DELAY.as_nanos() << doublings;
        let after_own_delay = now + Span::from_nanos(min_delay + rng.below(min_delay));

        // The message follows the previous one after a random gap. The gap is cut so that it delays the
        // message to at most `MAX_QUEUE_DELAY` from now, but it is never negative, which keeps the order.
        let after_previous = pipe.leaves_at + Span::from_nanos(1 + rng.below(MAX_PIPE_GAP.as_nanos()));
        let queue_limit = pipe.leaves_at.max(now + MAX_QUEUE_DELAY);
        pipe.leaves_at = after_own_delay.max(after_previous.min(queue_limit));
        pipe.leaves_at.since(now)
    }

    /// Stores the time at which the message in `slot` is due at its receiver.
    pub(in crate::sim) fn set_deadline(&mut self, slot: u32, deadline: Time) {
        let index = slot as usize;
        if index >= self.deadlines.len() {
            self.deadlines.resize(index + 1, Time::ZERO);
        }
        self.deadlines[index] = deadline;
    }
}
