//! Exact answers for push-once (infect and die), round by round. A state consists of the number of uninformed
//! nodes and the number of nodes that were informed in the last round.
//!
//! Only the m newly informed nodes send, so a round applies the transition matrix for one sender m times.
//! States with the same number of uninformed nodes are computed together. A round costs O(nodes^3 * fanout).

use super::mass::{MIN_MASS, Mass};
use super::quiescence::Batches;
use super::trajectory::{SpreadState, Trajectory, add_source_round};
use super::work::Work;
use crate::{NoAnswer, Setting};

/// Maximum number of nodes. The matrix of states then takes 128 MB.
const MAX_PUSH_ONCE_NODES: u64 = 4_000;

/// Fixed cost of a round, in multiply-adds.
const ROUND_COST: u64 = 10_000;

struct PushOnceChain {
    nodes: usize,
    batches: Batches,
    /// The probability of each state in which nodes still send, at index `before * nodes + now`. `before` and
    /// `now` are the numbers of uninformed nodes one round ago and now. Their difference is the number of
    /// senders.
    active: Vec<f64>,
    /// The probability of states in which no node has anything left to send, by the number of uninformed
    /// nodes.
    absorbed: Mass,
    /// Scratch buffer: the next round's distribution, for those current states that share one number of
    /// uninformed nodes.
    successors: Mass,
}

/// Computes the given number of rounds. If it is `None`, continues until no node has anything left to send.
pub(super) fn run(setting: &Setting, rounds: Option<u32>, budget: &mut Work) -> Result<Trajectory, NoAnswer> {
    if setting.nodes > MAX_PUSH_ONCE_NODES {
        return Err(NoAnswer::TooLarge);
    }

    let nodes = setting.nodes as usize;
    let mut final_mass = Mass::empty(nodes, 0);
    final_mass.add(nodes - 1, 1.0);
    let mut states = vec![SpreadState::from_mass(&final_mass, nodes)];

    let mut messages = 0.0;
    let mut relative_error = 0.0;
    if rounds != Some(0) {
        let mut chain = PushOnceChain::new(setting)?;
        final_mass = chain.first_round(setting);
        states.push(SpreadState::from_mass(&final_mass, nodes));
        while rounds.is_none_or(|rounds| states.len() <= rounds as usize) && chain.is_active() {
            budget.spend((nodes * nodes) as u64 + ROUND_COST)?;
            final_mass = chain.step(budget)?;
            states.push(SpreadState::from_mass(&final_mass, nodes));
        }

        final_mass.dropped = chain.successors.dropped;
        // Each round applies the messages of at most `nodes` senders, and their rounding errors add up.
        relative_error = chain.batches.relative_error() * (nodes * states.len()) as f64;
        messages = super::expected_messages(setting, rounds, &states);
    }

    Ok(Trajectory { states, final_mass, messages, responses: 0.0, relative_error, rounds_to_all: None })
}

impl PushOnceChain {
    fn new(setting: &Setting) -> Result<PushOnceChain, NoAnswer> {
        let nodes = setting.nodes as usize;
        let batches = Batches::new(setting)?;
        let successors = Mass::empty(nodes, batches.padding());
        let active = vec![0.0; nodes * nodes];
        Ok(PushOnceChain { nodes, batches, active, absorbed: Mass::empty(nodes, 0), successors })
    }

    /// Computes the first round, in which only the source pushes. Returns the distribution of uninformed
    /// nodes after it.
    fn first_round(&mut self, setting: &Setting) -> Mass {
        add_source_round(setting, &mut self.successors);
        let next_mass = self.successors.clone();
        self.store_successors(self.nodes - 1);
        next_mass
    }

    fn is_active(&self) -> bool {
        self.active.iter().any(|&mass| mass > 0.0)
    }

    /// Computes a round. Returns the distribution of uninformed nodes after it.
    ///
    /// A state in `active` is a pair: the numbers of uninformed nodes before and after the last round. Their
    /// difference is the number of nodes that send now.
    ///
    /// Updates `active` in place, by ascending number of uninformed nodes. An iteration writes only states
    /// with fewer uninformed nodes, which earlier iterations have already read.
    fn step(&mut self, budget: &mut Work) -> Result<Mass, NoAnswer> {
        let mut next_mass = self.absorbed.clone();
        for uninformed in 1..self.nodes {
            // Each iteration applies one sender's messages to everything added so far. A state with m senders
            // is added m iterations before the end, so it gets the messages of exactly m senders.
            for uninformed_before in (uninformed + 1..self.nodes).rev() {
                let mass = std::mem::take(&mut self.active[uninformed_before * self.nodes + uninformed]);
                if mass < MIN_MASS {
                    self.successors.dropped += mass
                } else {
                    self.successors.add(uninformed, mass)
                }

                if !self.successors.is_empty() {
                    self.batches.apply_full(&mut self.successors, budget)?;
                }
            }

            for remaining in self.successors.window() {
                next_mass.add(remaining, self.successors.probability(remaining));
            }

            self.store_successors(uninformed);
        }
        Ok(next_mass)
    }

    /// Moves the states in `successors` to `active` or `absorbed`.
    ///
    /// `uninformed` is the number of uninformed nodes before the round. A state is absorbed if the round
    /// informed no node, so that no sender is left, or if all nodes are informed.
    fn store_successors(&mut self, uninformed: usize) {
        for remaining in self.successors.window() {
            let mass = self.successors.probability(remaining);
            if remaining == uninformed || remaining == 0 {
                self.absorbed.add(remaining, mass)
            } else {
                self.active[uninformed * self.nodes + remaining] = mass
            }
        }
        self.successors.clear();
    }
}
