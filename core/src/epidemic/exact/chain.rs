//! Push, pull and push-pull, in which a round depends only on the number of informed nodes.
//!
//! In a state with u uninformed nodes, a round of pushes applies the kernel, the transition matrix for one sender, N - u times. All states
//! share one loop over the senders: it starts with the largest number of senders, and a state with m senders is added when m steps are left.
//! Pulls are computed first: nodes whose pull succeeds are removed from u, and the pushes then apply only to the remaining ones, because pushes do
//! not depend on pulls.

use super::AnswerDetail;
use super::course::{SpreadState, Trajectory, add_source_round, rounds_to_all};
use super::kernel::{Kernel, hypergeometric};
use super::mass::Mass;
use super::work::Work;
use crate::epidemic::{Mode, NoAnswer, RoundsToAll, Setting};

/// Fixed cost of a round in multiply-adds, so that the number of rounds is limited, too.
const ROUND_COST: u64 = 10_000;

/// Maximum error of the mean number of rounds until all nodes are informed.
const MAX_TAIL_ERROR: f64 = 1e-13;

struct MarkovChain<'a> {
    setting: &'a Setting,
    pushes: bool,
    pulls: bool,
    /// The transition matrix for one sender. Created on first use, because the first round of pushes does not need it.
    kernel: Option<Kernel>,
    current: Mass,
    next: Mass,
    /// Scratch buffer: entry h is the probability that h of a node's pull targets are informed.
    hits: Vec<f64>,
    round: u32,
}

/// The mean numbers of messages in a round.
#[derive(Clone, Copy)]
struct RoundTraffic {
    /// Pushes and pull requests.
    messages: f64,
    /// Responses to pull requests.
    answers: f64,
}

/// Runs the Markov chain for `rounds` rounds. With [`AnswerDetail::All`], continues within the budget to compute `rounds_to_all`.
pub(super) fn run(
    setting: &Setting,
    rounds: u32,
    detail: AnswerDetail,
    budget: &mut Work,
) -> Result<Trajectory, NoAnswer> {
    let mut chain = MarkovChain::new(setting);
    let mut states = vec![chain.state()];
    let mut per_round = vec![chain.traffic()];
    let cannot_spread = setting.contacts() == 0 || setting.loss.as_f64() >= 1.0;
    while !cannot_spread && chain.round < rounds && chain.current.p_not_all() > 0.0 {
        chain.step(budget)?;
        states.push(chain.state());
        per_round.push(chain.traffic());
    }
    let (end, relative_error) = (chain.current.clone(), chain.relative_error());
    let computed_rounds = per_round.len().min(rounds as usize);
    let (last, steady_rounds) = (per_round[per_round.len() - 1], f64::from(rounds - computed_rounds as u32));
    let total = |count: fn(&RoundTraffic) -> f64| {
        per_round[..computed_rounds].iter().map(count).sum::<f64>() + steady_rounds * count(&last)
    };
    let (messages, answers) = (total(|traffic| traffic.messages), total(|traffic| traffic.answers));
    let rounds_to_all = match detail {
        AnswerDetail::All if !cannot_spread => chain.run_to_completion(states.clone(), budget),
        AnswerDetail::All | AnswerDetail::End => None,
    };
    Ok(Trajectory { states, end, messages, answers, relative_error, rounds_to_all })
}

impl MarkovChain<'_> {
    fn new(setting: &Setting) -> MarkovChain<'_> {
        let max_uninformed = setting.nodes as usize - 1;
        let contacts = setting.contacts() as usize;
        let mut current = Mass::empty(max_uninformed + 1, contacts);
        current.add(max_uninformed, 1.0);
        MarkovChain {
            setting,
            pushes: !matches!(setting.mode, Mode::Pull),
            pulls: matches!(setting.mode, Mode::Pull | Mode::PushPull),
            kernel: None,
            current,
            next: Mass::empty(max_uninformed + 1, contacts),
            hits: vec![0.0; contacts + 1],
            round: 0,
        }
    }

    fn state(&self) -> SpreadState {
        SpreadState::from_mass(&self.current, self.setting.nodes as usize)
    }

    /// Advances the distribution of the number of uninformed nodes by one round.
    fn step(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        budget.spend(ROUND_COST)?;
        self.round += 1;
        self.next.clear();
        match (self.pushes, self.pulls) {
            (true, false) if self.round == 1 => add_source_round(self.setting, &mut self.next),
            (true, _) => self.push(budget)?,
            (false, _) => self.pull(budget)?,
        }
        self.next.dropped += self.current.dropped;
        self.current.dropped = 0.0;
        std::mem::swap(&mut self.current, &mut self.next);
        Ok(())
    }

    /// Computes `next` from `current` for a round of pushes, preceded by pulls in push-pull mode. `u` counts uninformed nodes.
    fn push(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        let (nodes, loss) = (self.setting.nodes, self.setting.loss.as_f64());
        let mut kernel = match self.kernel.take() {
            Some(kernel) => kernel,
            None => Kernel::new(nodes - 1, self.setting.fanout, loss, 0)?,
        };
        let mut next = std::mem::replace(&mut self.next, Mass::empty(0, 0));
        let window = self.current.window();
        kernel.apply_round(window.start, &mut next, budget, |u, next, budget| {
            let mass = if u < window.end { self.current.at(u) } else { 0.0 };
            if mass > 0.0 && self.pulls {
                let entries_written = next.add_binomial(0, u as u64, self.p_pulls_fail(u), mass);
                budget.spend(8 * entries_written as u64 + 8 * self.hits.len() as u64)?;
            } else {
                next.add(u, mass);
            }
            Ok(())
        })?;
        self.next = next;
        self.kernel = Some(kernel);
        Ok(())
    }

    /// Computes `next` from `current` for a round of pulls: of `u` uninformed nodes, a binomially distributed number stay uninformed.
    fn pull(&mut self, budget: &mut Work) -> Result<(), NoAnswer> {
        for u in self.current.window() {
            let p_pulls_fail = self.p_pulls_fail(u);
            let entries_written = self.next.add_binomial(0, u as u64, p_pulls_fail, self.current.at(u));
            budget.spend(8 * entries_written as u64 + 8 * self.hits.len() as u64)?;
        }
        self.next.trim();
        Ok(())
    }

    /// Returns the probability that all pulls of an uninformed node fail, if u nodes are uninformed.
    fn p_pulls_fail(&mut self, u: usize) -> f64 {
        if u == 0 {
            return 0.0;
        }
        let loss = self.setting.loss.as_f64();
        // A pull needs both request and response, so it fails with probability 1 - (1 - loss)^2.
        let p_fail = loss * (2.0 - loss);
        let (min_hits, max_hits) =
            hypergeometric(self.setting.nodes - 1, self.setting.nodes - u as u64, &mut self.hits);
        let mut p_all_lost = if min_hits == 0 { 1.0 } else { libm::pow(p_fail, min_hits as f64) };
        let mut sum = 0.0;
        for p in &self.hits[min_hits..=max_hits] {
            sum += p * p_all_lost;
            p_all_lost *= p_fail;
        }
        sum.min(1.0)
    }

    /// Returns the mean numbers of messages in the next round.
    fn traffic(&self) -> RoundTraffic {
        let nodes = self.setting.nodes as f64;
        let (contacts, p_arrive) = (self.setting.contacts() as f64, 1.0 - self.setting.loss.as_f64());
        let informed = nodes - self.current.mean();
        match (self.pushes, self.pulls) {
            (true, false) => RoundTraffic { messages: contacts * informed, answers: 0.0 },
            // All nodes send pull requests, so an informed node receives K of them on average.
            (false, _) => {
                RoundTraffic { messages: contacts * nodes, answers: contacts * p_arrive * informed }
            }
            (true, true) => {
                let mixed_pairs: f64 =
                    self.current.window().map(|u| u as f64 * (nodes - u as f64) * self.current.at(u)).sum();
                let answers = contacts * p_arrive * mixed_pairs / (nodes - 1.0);
                RoundTraffic { messages: contacts * nodes, answers }
            }
        }
    }

    /// Steps until all nodes are almost certainly informed. Returns statistics of the rounds needed, or `None` if the budget runs out.
    fn run_to_completion(&mut self, mut states: Vec<SpreadState>, budget: &mut Work) -> Option<RoundsToAll> {
        loop {
            // `p_miss` only decreases in later rounds, so a geometric series bounds their contribution to the mean number of rounds.
            let max_uninformed = self.current.window().end.saturating_sub(1);
            let p_miss = self.p_miss(max_uninformed);
            if max_uninformed == 0 || (p_miss < 1.0 && self.current.mean() < MAX_TAIL_ERROR * (1.0 - p_miss))
            {
                return rounds_to_all(&states);
            }
            self.step(budget).ok()?;
            states.push(self.state());
        }
    }

    /// Returns the probability that a given one of u uninformed nodes is still uninformed after the next round.
    fn p_miss(&mut self, u: usize) -> f64 {
        let (nodes, senders) = (self.setting.nodes as f64, (self.setting.nodes - u as u64) as f64);
        let p_arrive = 1.0 - self.setting.loss.as_f64();
        let p_hit = self.setting.contacts() as f64 * p_arrive / (nodes - 1.0);
        let p_no_push = if self.pushes { libm::exp(senders * libm::log1p(-p_hit)) } else { 1.0 };
        p_no_push * if self.pulls { self.p_pulls_fail(u) } else { 1.0 }
    }

    /// Bounds the relative rounding error so far. Each sender adds an error: up to N per round, but one in the first push-only round.
    fn relative_error(&self) -> f64 {
        let per_sender = (8 * self.hits.len() + 16) as f64 * f64::EPSILON;
        let (source_only_rounds, pull_factor) =
            (f64::from(u8::from(!self.pulls)), f64::from(1 + 2 * u8::from(self.pulls)));
        per_sender
            * (source_only_rounds
                + pull_factor
                    * self.setting.nodes as f64
                    * (f64::from(self.round) - source_only_rounds).max(0.0))
    }
}
