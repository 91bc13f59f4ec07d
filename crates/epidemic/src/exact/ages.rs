//! Exact answers, round by round, for the limited mode, in which each node sends a fixed number of copies.
//!
//! A node sends for several rounds, and its *age* is the number of rounds since it was informed.
//! A state consists of the number of uninformed nodes and the number of senders of each age.
//!
//! The number of states is large, so only small clusters are supported.
//! States with equal numbers of senders and of uninformed nodes are computed together.

use super::mass::{MIN_MASS, Mass};
use super::quiescence::Batches;
use super::trajectory::{SpreadState, Trajectory};
use super::work::Work;
use crate::{NoAnswer, Setting};

/// Maximum number of states after a round.
const MAX_AGE_STATES: usize = 2_000_000;

/// Cost of merging a state, in multiply-adds.
const MERGE_COST: usize = 100;

/// Packs a state into a `u128`, as digits of `digit_bits` bits each. The highest digit counts the uninformed
/// nodes. Digit i below it counts the nodes that were informed i rounds ago and are still sending.
#[derive(Clone, Copy)]
struct StateEncoding {
    digit_bits: u32,
    /// Number of rounds in which a node sends.
    sending_rounds: u32,
    /// Whether a node's last round has fewer messages than the fanout.
    has_partial_round: bool,
}

/// The node counts that determine the outcome of a round.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NodeCounts {
    uninformed: usize,
    /// Nodes that send their last messages, fewer than the fanout.
    partial_senders: usize,
    full_senders: usize,
}

/// Computes the spread for `rounds` rounds.
/// If `rounds` is `None`, continues until no node has anything left to send.
pub(super) fn run(setting: &Setting, rounds: Option<u32>, budget: &mut Work) -> Result<Trajectory, NoAnswer> {
    let nodes = setting.nodes as usize;
    let mut batches = Batches::new(setting)?;
    let encoding = StateEncoding::new(setting, &batches)?;
    let mut mass = Mass::empty(nodes, batches.padding());

    let mut current = encoding.initial_states(nodes);
    let mut states = vec![SpreadState::from_mass(&encoding.marginal(&current, nodes), nodes)];
    while rounds.is_none_or(|rounds| states.len() <= rounds as usize)
        && current.iter().any(|&(state, _)| !encoding.is_absorbing(state))
    {
        current = encoding.step(&current, &mut batches, &mut mass, budget)?;
        states.push(SpreadState::from_mass(&encoding.marginal(&current, nodes), nodes));
    }

    let mut final_mass = encoding.marginal(&current, nodes);
    final_mass.dropped = mass.dropped;
    // Each round applies the messages of at most `nodes` senders, and their rounding errors add up.
    let relative_error = batches.relative_error() * (nodes * states.len()) as f64;
    let messages = super::expected_messages(setting, rounds, &states);
    Ok(Trajectory { states, final_mass, messages, responses: 0.0, relative_error, rounds_to_all: None })
}

impl StateEncoding {
    /// Chooses how to pack a state into 128 bits, and fails if it does not fit.
    ///
    /// Each digit is a count of nodes. One digit counts the uninformed nodes, and there is one more for each
    /// round in which a node sends.
    fn new(setting: &Setting, batches: &Batches) -> Result<StateEncoding, NoAnswer> {
        let digit_bits = u64::BITS - setting.nodes.leading_zeros();
        let has_partial_round = batches.has_partial();
        let sending_rounds = batches.full_count + u64::from(has_partial_round);
        if (sending_rounds + 1) * u64::from(digit_bits) > u64::from(u128::BITS) {
            return Err(NoAnswer::TooLarge);
        }
        Ok(StateEncoding { digit_bits, sending_rounds: sending_rounds as u32, has_partial_round })
    }

    /// Returns the initial distribution as (packed state, probability): only the source is informed.
    fn initial_states(self, nodes: usize) -> Vec<(u128, f64)> {
        let is_source_sending = self.sending_rounds > 0;
        vec![(self.pack(nodes - 1, u128::from(is_source_sending)), 1.0)]
    }

    /// Combines the number of uninformed nodes with the digits that count the senders.
    fn pack(self, uninformed: usize, sender_digits: u128) -> u128 {
        (uninformed as u128) << (self.digit_bits * self.sending_rounds) | sender_digits
    }

    /// Returns the digits of `state` that count the senders, with the digit of the uninformed nodes cleared.
    fn sender_digits(self, state: u128) -> u128 {
        state & ((1 << (self.digit_bits * self.sending_rounds)) - 1)
    }

    /// Returns the digit at position `age` of a packed state: the number of senders of that age.
    fn digit(self, state: u128, age: u32) -> usize {
        (state >> (self.digit_bits * age) & ((1 << self.digit_bits) - 1)) as usize
    }

    /// Returns the number of uninformed nodes, which is the highest digit of a packed state.
    fn uninformed(self, state: u128) -> usize {
        self.digit(state, self.sending_rounds)
    }

    /// Returns whether nothing can change any more: no node has copies to send, or all nodes are informed.
    fn is_absorbing(self, state: u128) -> bool {
        self.uninformed(state) == 0 || self.sender_digits(state) == 0
    }

    /// Unpacks the numbers of uninformed nodes and of senders.
    fn node_counts(self, state: u128) -> NodeCounts {
        let full_rounds = self.sending_rounds - u32::from(self.has_partial_round);
        NodeCounts {
            uninformed: self.uninformed(state),
            partial_senders: if self.has_partial_round { self.digit(state, full_rounds) } else { 0 },
            full_senders: (0..full_rounds).map(|age| self.digit(state, age)).sum(),
        }
    }

    /// Returns the packed state one round later, with `still_uninformed` nodes left.
    /// If all nodes are informed, the sender counts are 0.
    fn successor(self, state: u128, still_uninformed: usize) -> u128 {
        let newly_informed = (self.uninformed(state) - still_uninformed) as u128;
        // Shifting by one digit makes every sender one round older. The oldest senders have finished, and are
        // masked out. The newly informed nodes take the lowest digit.
        let aged_senders = self.sender_digits(state << self.digit_bits);
        self.pack(still_uninformed, if still_uninformed == 0 { 0 } else { aged_senders | newly_informed })
    }

    /// Advances a distribution of (packed state, probability) by one round.
    ///
    /// `mass` is a scratch buffer, except that `mass.dropped` accumulates the probability of dropped states.
    /// Fails if the budget runs out or there are too many states.
    fn step(
        self,
        current: &[(u128, f64)],
        batches: &mut Batches,
        mass: &mut Mass,
        budget: &mut Work,
    ) -> Result<Vec<(u128, f64)>, NoAnswer> {
        // States with the same counts have the same outcomes, so these are computed once for each group.
        let mut sorted_states: Vec<(NodeCounts, u128, f64)> =
            current.iter().map(|&(state, p)| (self.node_counts(state), state, p)).collect();
        sorted_states.sort_unstable_by_key(|&(counts, state, _)| (counts, state));

        let mut next = Vec::new();
        for group in sorted_states.chunk_by(|(a, ..), (b, ..)| a == b) {
            let (NodeCounts { uninformed, partial_senders, full_senders }, ..) = group[0];
            // Compute the distribution of the number of nodes that these senders leave uninformed.
            mass.clear();
            mass.add(uninformed, 1.0);
            for _ in 0..partial_senders {
                batches.apply_partial(mass, budget)?;
            }
            for _ in 0..full_senders {
                batches.apply_full(mass, budget)?;
            }
            budget.spend((MERGE_COST * group.len() * mass.window().len()) as u64)?;

            for &(_, state, p) in group {
                next.extend(
                    mass.window().map(|count| (self.successor(state, count), p * mass.probability(count))),
                );
            }

            // Merge early, to bound the memory that duplicate states take.
            if next.len() > 2 * MAX_AGE_STATES {
                next = merge_states(next, mass)?;
            }
        }
        merge_states(next, mass)
    }

    /// Returns the distribution of the number of uninformed nodes.
    fn marginal(self, states: &[(u128, f64)], nodes: usize) -> Mass {
        let mut marginal = Mass::empty(nodes, 0);
        for &(state, p) in states {
            marginal.add(self.uninformed(state), p);
        }
        marginal
    }
}

/// Merges equal states, and drops very unlikely ones, adding their probability to `mass.dropped`.
/// The sort is stable, so the order of the sums is deterministic.
/// Fails if more than `MAX_AGE_STATES` states remain.
fn merge_states(mut states: Vec<(u128, f64)>, mass: &mut Mass) -> Result<Vec<(u128, f64)>, NoAnswer> {
    states.sort_by_key(|&(state, _)| state);
    states.dedup_by(|(state, p), (kept_state, kept_p)| {
        let is_same = *state == *kept_state;
        if is_same {
            *kept_p += *p;
        }
        is_same
    });

    for (_, p) in states.iter().filter(|(_, p)| *p < MIN_MASS) {
        mass.dropped += p;
    }

    states.retain(|(_, p)| *p >= MIN_MASS);
    if states.len() > MAX_AGE_STATES { Err(NoAnswer::TooLarge) } else { Ok(states) }
}
