//! Push, pull and push-pull, in which a round depends only on the number of informed nodes.
//!
//! The *kernel* is the transition matrix for one sender. With u uninformed nodes, a round of pushes applies
//! it N - u times. To save work, all states share one loop that applies the kernel: a state with m senders
//! joins the loop when m iterations are left.
//!
//! Pushes do not depend on pulls. So in push-pull mode the pulls are computed first, and the pushes apply to
//! the nodes that remain uninformed.

use super::AnswerDetail;
use super::kernel::{Kernel, hypergeometric};
use super::mass::Mass;
use super::trajectory::{SpreadState, Trajectory, add_source_round, rounds_to_all};
use super::work::Work;
use crate::{Mode, NoAnswer, RoundsToAll, Setting};

/// Cost of one entry of a binomial or hypergeometric distribution, in multiply-adds.
const ENTRY_COST: u64 = 8;

/// Fixed cost of a round, in multiply-adds.
/// Without it, the work budget would allow a huge number of cheap rounds.
const ROUND_COST: u64 = 10_000;

/// Maximum error of the mean number of rounds until all nodes are informed.
const MAX_TAIL_ERROR: f64 = 1e-13;

/// The distribution of the number of uninformed nodes, advanced round by round.
struct MarkovChain<'a> {
    setting: &'a Setting,
    has_pushes: bool,
    has_pulls: bool,
    /// The transition matrix for one sender.
    /// Created on first use, because the first round of pushes does not need it.
    kernel: Option<Kernel>,
    current: Mass,
    next: Mass,
    /// Scratch buffer: entry h is the probability that h of a node's pull targets are informed.
    hits_pmf: Vec<f64>,
    round: u32,
}

/// The mean numbers of messages in a round.
#[derive(Clone, Copy)]
struct RoundTraffic {
    /// Pushes and pull requests.
    messages: f64,
    /// Responses to pull requests.
    responses: f64,
}

/// Runs the Markov chain for `rounds` rounds.
/// With [`AnswerDetail::All`], continues within the budget to compute `rounds_to_all`.
pub(super) fn run(
    setting: &Setting,
    rounds: u32,
    detail: AnswerDetail,
    budget: &mut Work,
) -> Result<Trajectory, NoAnswer> {
    let mut chain = MarkovChain::new(setting);
    let mut states = vec![chain.summarize()];
    let mut traffic_by_round = vec![chain.traffic()];
    while setting.can_spread() && chain.round < rounds && chain.current.p_not_all() > 0.0 {
        chain.step(budget)?;
        states.push(chain.summarize());
        traffic_by_round.push(chain.traffic());
    }

    let final_mass = chain.current.clone();
    let relative_error = chain.relative_error();

    // All rounds after the last computed round have the same state, and so the same traffic.
    let computed_rounds = traffic_by_round.len().min(rounds as usize);
    let final_traffic = chain.traffic();
    let steady_rounds = f64::from(rounds - computed_rounds as u32);
    let mut messages = 0.0;
    let mut responses = 0.0;
    for traffic in &traffic_by_round[..computed_rounds] {
        messages += traffic.messages;
        responses += traffic.responses;
    }
    messages += steady_rounds * final_traffic.messages;
    responses += steady_rounds * final_traffic.responses;

    let rounds_to_all = match detail {
        AnswerDetail::All if setting.can_spread() => chain.run_to_completion(states.clone(), budget),
        AnswerDetail::All | AnswerDetail::End => None,
    };
    Ok(Trajectory { states, final_mass, messages, responses, relative_error, rounds_to_all })
}

impl MarkovChain<'_> {
    fn new(setting: &Setting) -> MarkovChain<'_> {
        let max_uninformed = setting.nodes as usize - 1;
        let contacts = setting.contacts() as usize;
        let mut current = Mass::empty(max_uninformed + 1, contacts);
        current.add(max_uninformed, 1.0);
        MarkovChain {
            setting,
            has_pushes: !matches!(setting.mode, Mode::Pull),
            has_pulls: matches!(setting.mode, Mode::Pull | Mode::PushPull),
            kernel: None,
            current,
            next: Mass::empty(max_uninformed + 1, contacts),
            hits_pmf: vec![0.0; contacts + 1],
            round: 0,
        }
    }

    fn summarize(&self) -> SpreadState {
        SpreadState::from_mass(&self.current, self.setting.nodes as usize)
    }

    /// Advances the distribution of the number of uninformed nodes by one round.
    fn step(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        budget.spend(ROUND_COST)?;
        self.round += 1;
        self.next.clear();
        match (self.has_pushes, self.has_pulls) {
            (true, false) if self.round == 1 => add_source_round(self.setting, &mut self.next),
            (true, _) => self.push(budget)?,
            (false, _) => self.pull(budget)?,
        }

        self.next.dropped += std::mem::take(&mut self.current.dropped);
        std::mem::swap(&mut self.current, &mut self.next);
        Ok(())
    }

    /// Computes `next` from `current` for a round of pushes. In push-pull mode, the pulls are applied first.
    fn push(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        let nodes = self.setting.nodes;
        let loss = self.setting.loss.as_f64();
        let mut kernel = match self.kernel.take() {
            Some(kernel) => kernel,
            None => Kernel::new(nodes - 1, self.setting.fanout, loss, 0)?,
        };

        // The kernel and `next` are moved out of `self`, so that the closure can borrow it.
        let mut next = std::mem::replace(&mut self.next, Mass::empty(0, 0));
        let window = self.current.window();
        kernel.apply_round(window.start, &mut next, budget, |uninformed, next, budget| {
            // Add the state with this many uninformed nodes to `next`. With pulls, its probability is spread
            // over the number of nodes whose pulls all fail, which is binomial.
            let mass = if uninformed < window.end { self.current.probability(uninformed) } else { 0.0 };
            if mass > 0.0 && self.has_pulls {
                let entries = next.add_binomial(0, uninformed as u64, self.p_pulls_fail(uninformed), mass);
                budget.spend(ENTRY_COST * (entries + self.hits_pmf.len()) as u64)?;
            } else {
                next.add(uninformed, mass);
            }
            Ok(())
        })?;

        self.next = next;
        self.kernel = Some(kernel);
        Ok(())
    }

    /// Computes `next` from `current` for a round of pulls.
    /// Nodes pull independently, so the number that stay uninformed is binomial.
    fn pull(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        for uninformed in self.current.window() {
            let p_fail = self.p_pulls_fail(uninformed);
            let mass = self.current.probability(uninformed);
            let entries = self.next.add_binomial(0, uninformed as u64, p_fail, mass);
            budget.spend(ENTRY_COST * (entries + self.hits_pmf.len()) as u64)?;
        }
        self.next.trim();
        Ok(())
    }

    /// Returns the probability that all pulls of one uninformed node fail: each target is uninformed, or a
    /// message is lost.
    fn p_pulls_fail(&mut self, uninformed: usize) -> f64 {
        if uninformed == 0 {
            return 0.0;
        }

        let loss = self.setting.loss.as_f64();
        // A pull needs both request and response, so it fails with probability 1 - (1 - loss)^2.
        let p_fail = loss * (2.0 - loss);
        let candidates = self.setting.nodes - 1;
        let informed = self.setting.nodes - uninformed as u64;
        let (min_hits, max_hits) = hypergeometric(candidates, informed, &mut self.hits_pmf);

        // Sum over h: P(h targets are informed) * P(all h pulls fail).
        let mut p_all_lost = if min_hits == 0 { 1.0 } else { libm::pow(p_fail, min_hits as f64) };
        let mut sum = 0.0;
        for p in &self.hits_pmf[min_hits..=max_hits] {
            sum += p * p_all_lost;
            p_all_lost *= p_fail;
        }
        sum.min(1.0)
    }

    /// Returns the mean numbers of messages in the next round.
    fn traffic(&self) -> RoundTraffic {
        let nodes = self.setting.nodes as f64;
        let contacts = self.setting.contacts() as f64;
        let p_arrive = 1.0 - self.setting.loss.as_f64();
        let informed = nodes - self.current.mean();

        match (self.has_pushes, self.has_pulls) {
            (true, false) => RoundTraffic { messages: contacts * informed, responses: 0.0 },
            // All nodes send pull requests, so an informed node receives `contacts` of them on average.
            (false, _) => {
                RoundTraffic { messages: contacts * nodes, responses: contacts * p_arrive * informed }
            }
            (true, true) => {
                // With u uninformed nodes, there are u (N - u) pairs of an uninformed and an informed node.
                // Only a request within such a pair gets a response.
                let mixed_pairs: f64 = self
                    .current
                    .window()
                    .map(|u| u as f64 * (nodes - u as f64) * self.current.probability(u))
                    .sum();
                let responses = contacts * p_arrive * mixed_pairs / (nodes - 1.0);
                RoundTraffic { messages: contacts * nodes, responses }
            }
        }
    }

    /// Steps until all nodes are almost certainly informed.
    /// Returns statistics of the rounds needed, or `None` if the budget runs out.
    /// `states` holds the state after each round so far.
    fn run_to_completion(&mut self, mut states: Vec<SpreadState>, budget: &mut Work) -> Option<RoundsToAll> {
        loop {
            // Each further round adds at most the mean number of uninformed nodes to the mean number of
            // rounds. A round leaves at most the share `p_miss` of these nodes, so all further rounds add at
            // most `current.mean() / (1 - p_miss)`.
            let max_uninformed = self.current.window().end.saturating_sub(1);
            let p_miss = self.p_miss(max_uninformed);
            let is_tail_negligible = p_miss < 1.0 && self.current.mean() < MAX_TAIL_ERROR * (1.0 - p_miss);
            if max_uninformed == 0 || is_tail_negligible {
                return rounds_to_all(&states);
            }

            self.step(budget).ok()?;
            states.push(self.summarize());
        }
    }

    /// Returns the probability that one given node out of `uninformed` is still uninformed after the next
    /// round.
    fn p_miss(&mut self, uninformed: usize) -> f64 {
        let nodes = self.setting.nodes as f64;
        let senders = (self.setting.nodes - uninformed as u64) as f64;
        let p_arrive = 1.0 - self.setting.loss.as_f64();
        let p_hit = self.setting.contacts() as f64 * p_arrive / (nodes - 1.0);
        let p_no_push = if self.has_pushes { libm::exp(senders * libm::log1p(-p_hit)) } else { 1.0 };
        let p_no_pull = if self.has_pulls { self.p_pulls_fail(uninformed) } else { 1.0 };
        p_no_push * p_no_pull
    }

    /// Returns a bound on the relative rounding error so far: the error of one sender's transition, times the
    /// number of transitions applied.
    fn relative_error(&self) -> f64 {
        // Allows 8 roundings for each possible number of hits, and 16 more for the transition as a whole.
        let per_sender = (8 * self.hits_pmf.len() + 16) as f64 * f64::EPSILON;
        // Without pulls, the first round has only one sender, the source.
        // Every other round has at most `nodes` senders. A round with pulls counts as three rounds of pushes.
        let (source_only_rounds, pull_factor) = if self.has_pulls { (0.0, 3.0) } else { (1.0, 1.0) };
        let other_rounds = (f64::from(self.round) - source_only_rounds).max(0.0);
        per_sender * (source_only_rounds + pull_factor * self.setting.nodes as f64 * other_rounds)
    }
}
