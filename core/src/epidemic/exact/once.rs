//! Infect and die, round by round. The state is the number of uninformed nodes and the number of nodes that were informed in the last
//! round.
//!
//! In a state with u uninformed and m newly informed nodes, m nodes send, so the kernel, the transition matrix for one sender, is applied m
//! times. States with the same u are computed together. A round costs O(N^3 K).

use super::course::{SpreadState, Trajectory, add_source_round};
use super::mass::{MIN_MASS, Mass};
use super::silence::Batches;
use super::work::Work;
use crate::epidemic::{NoAnswer, Setting};

/// Maximum number of nodes. The matrix of states then takes 128 MB.
const MAX_PUSH_ONCE_NODES: u64 = 4_000;

struct PushOnceChain {
    nodes: usize,
    batches: Batches,
    /// The probability of each state. Index `before * nodes + u` stands for `before` uninformed nodes one round ago and u uninformed nodes
    /// now. The `before - u` nodes that were informed in between send next.
    active: Vec<f64>,
    /// The probability of states in which no node has anything left to send, by the number of uninformed nodes.
    absorbed: Mass,
    /// Working memory: the states that follow from all states with a given number of uninformed nodes.
    mass: Mass,
}

/// Computes the given number of rounds. If it is `None`, continues until no node has anything left to send.
pub(super) fn run(setting: &Setting, rounds: Option<u32>, budget: &mut Work) -> Result<Trajectory, NoAnswer> {
    if setting.nodes > MAX_PUSH_ONCE_NODES {
        return Err(NoAnswer::TooLarge);
    }
    let nodes = setting.nodes as usize;
    let mut start = Mass::empty(nodes, 0);
    start.add(nodes - 1, 1.0);
    let mut states = vec![SpreadState::from_mass(&start, nodes)];
    let mut mass = start;
    if rounds != Some(0) {
        let mut chain = PushOnceChain::new(setting)?;
        mass = chain.first_round(setting);
        states.push(SpreadState::from_mass(&mass, nodes));
        while rounds.is_none_or(|rounds| states.len() <= rounds as usize) && chain.is_active() {
            budget.spend((nodes * nodes) as u64 + 10_000)?;
            mass = chain.round(budget)?;
            states.push(SpreadState::from_mass(&mass, nodes));
        }
        mass.dropped = chain.mass.dropped;
        let relative_error = chain.batches.relative_error() * (nodes * states.len()) as f64;
        let messages = super::expected_messages(setting, rounds, &states);
        let end = mass;
        return Ok(Trajectory { states, end, messages, answers: 0.0, relative_error, rounds_to_all: None });
    }
    Ok(Trajectory {
        states,
        end: mass,
        messages: 0.0,
        answers: 0.0,
        relative_error: 0.0,
        rounds_to_all: None,
    })
}

impl PushOnceChain {
    fn new(setting: &Setting) -> Result<PushOnceChain, NoAnswer> {
        let nodes = setting.nodes as usize;
        let batches = Batches::new(setting)?;
        let mass = Mass::empty(nodes, batches.padding());
        let active = vec![0.0; nodes * nodes];
        Ok(PushOnceChain { nodes, batches, active, absorbed: Mass::empty(nodes, 0), mass })
    }

    /// Computes the first round, in which only the source pushes.
    fn first_round(&mut self, setting: &Setting) -> Mass {
        add_source_round(setting, &mut self.mass);
        let after = self.mass.clone();
        self.store_successors(self.nodes - 1);
        after
    }

    fn is_active(&self) -> bool {
        self.active.iter().any(|&mass| mass > 0.0)
    }

    /// Computes a round. Returns the distribution of uninformed nodes after it.
    ///
    /// Updates `active` in place, in ascending order of u, the number of uninformed nodes. Iteration u writes row u, which only earlier
    /// iterations read.
    fn round(&mut self, budget: &mut Work) -> Result<Mass, NoAnswer> {
        let mut after = self.absorbed.clone();
        for u in 1..self.nodes {
            for before in (u + 1..self.nodes).rev() {
                let mass = std::mem::take(&mut self.active[before * self.nodes + u]);
                match mass < MIN_MASS {
                    true => self.mass.dropped += mass,
                    false => self.mass.add(u, mass),
                }
                if !self.mass.is_empty() {
                    self.batches.apply_full(&mut self.mass, budget)?;
                }
            }
            self.mass.window().for_each(|left| after.add(left, self.mass.at(left)));
            self.store_successors(u);
        }
        Ok(after)
    }

    /// Moves `mass`, the successors of the states with `u` uninformed nodes, to `active`, or to `absorbed` if the epidemic has ended.
    fn store_successors(&mut self, u: usize) {
        for still_uninformed in self.mass.window() {
            let mass = self.mass.at(still_uninformed);
            match still_uninformed == u || still_uninformed == 0 {
                true => self.absorbed.add(still_uninformed, mass),
                false => self.active[u * self.nodes + still_uninformed] = mass,
            }
        }
        self.mass.clear();
    }
}
