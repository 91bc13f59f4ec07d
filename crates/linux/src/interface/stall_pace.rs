//! Draws which system calls stall during a `stall` fault. This module knows no threads.

use rumormill_node::base::rng::{Key, Stream};
use rumormill_node::base::time::Span;

/// The shortest stall is the longest one after this many halvings.
const HALVINGS: u64 = 10;

/// How the threads of a node stall in one millisecond.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StallPace {
    pub key: Key,
    pub one_in: u32,
    pub longest: Span,
}

impl StallPace {
    /// Returns the random numbers for the calls of this millisecond.
    pub fn stream(self) -> Stream {
        self.key.stream()
    }

    /// Draws for how long the next call stalls, if at all.
    pub fn draw(self, stream: &mut Stream) -> Option<Span> {
        if stream.below(self.one_in.into()) != 0 {
            return None;
        }
        let least = self.longest.as_nanos() >> (1 + stream.below(HALVINGS));
        Some(Span::from_nanos(least + stream.below(least)))
    }
}
