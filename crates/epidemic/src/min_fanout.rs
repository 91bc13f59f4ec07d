//! Finds the smallest fanout that reaches a target probability.
//!
//! With all other parameters fixed, a larger fanout never informs fewer nodes.
//! So an exponential search followed by a binary search finds the smallest one.

use rumormill_node::ratio::Chance;

use super::answer::NoAnswer;
use super::approximate::mean_field;
use super::exact::{AnswerDetail, Work};
use super::formula::max_failure;
use super::{Answer, Mode, Sender, Setting, answer_with_budget};

/// What counts as success when a rumour spreads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Criterion {
    /// A given node, other than the source, is informed.
    PerNode,
    /// All nodes are informed.
    Atomic,
}

impl Criterion {
    /// Returns the probability that this criterion is not met.
    pub fn failure(self, answer: &Answer) -> f64 {
        match self {
            Criterion::PerNode => answer.per_node_miss,
            Criterion::Atomic => answer.p_not_all,
        }
    }
}

/// The result of a search for the smallest fanout.
#[derive(Clone, Debug, PartialEq)]
pub struct MinFanout {
    /// The fanout K.
    pub fanout: u64,
    /// The probabilities at `fanout`.
    /// To save work, [`Answer::informed`] and [`Answer::rounds_to_all`] are left out.
    pub at: Answer,
    /// The probabilities at `fanout - 1`. `None` if `fanout` is 0, or if computing them takes too much work.
    pub below: Option<Answer>,
}

/// Computation budget for a whole search: about two seconds.
const MAX_SEARCH_WORK: Work = Work::new(4_000_000_000);

/// Returns the smallest fanout whose probability of failure is at most `1 - target`, to 12 significant
/// digits.
///
/// Ignores `setting.fanout`. Evaluates about 2 log2(K) fanouts for a result K.
/// [`Answer::method`] says whether the answers are exact.
///
/// # Errors
/// [`NoAnswer::NoRounds`], [`NoAnswer::AllLost`] or [`NoAnswer::AllNotEnough`] if no fanout reaches the
/// target. Otherwise the errors of [`answer`](super::answer()).
pub fn min_fanout(setting: &Setting, target: Chance, criterion: Criterion) -> Result<MinFanout, NoAnswer> {
    min_fanout_within(setting, target, criterion, MAX_SEARCH_WORK)
}

/// Searches like [`min_fanout`], with at most `budget` multiply-adds in total.
/// One fanout costs at most twice [`Work::DEFAULT`].
///
/// # Errors
/// The same errors as for [`min_fanout`].
pub fn min_fanout_within(
    setting: &Setting,
    target: Chance,
    criterion: Criterion,
    budget: Work,
) -> Result<MinFanout, NoAnswer> {
    let mut search = FanoutSearch { setting: *setting, target, criterion, budget, cache: Vec::new() };
    let max_fanout = search.max_fanout();
    if search.reaches_target(0)? {
        return search.finish(0);
    }
    if let Some(reason) = search.why_unreachable(max_fanout) {
        return Err(reason);
    }

    // Exponential search, then binary search. Invariant: `low` misses the target, and `high` reaches it.
    let mut low = 0;
    let mut step = 1;
    let mut high = loop {
        let next = max_fanout.min(low + step);
        if search.reaches_target(next)? {
            break next;
        }
        if next == max_fanout {
            return Err(NoAnswer::AllNotEnough);
        }

        low = next;
        step *= 2;
    };

    while high - low > 1 {
        let middle = low + (high - low) / 2;
        if search.reaches_target(middle)? { high = middle } else { low = middle }
    }
    search.finish(high)
}

struct FanoutSearch {
    setting: Setting,
    target: Chance,
    criterion: Criterion,
    budget: Work,
    cache: Vec<(u64, Answer)>,
}

impl FanoutSearch {
    /// Returns the largest useful fanout. A larger one has the same effect.
    fn max_fanout(&self) -> u64 {
        let peer_count = self.setting.nodes.saturating_sub(1);
        match self.setting.mode {
            Mode::Limited { copies } => peer_count.min(u64::from(copies)),
            Mode::Push | Mode::PushOnce(_) | Mode::Pull | Mode::PushPull => peer_count,
        }
    }

    /// Returns why no fanout reaches the target, if that is known without computing an answer.
    fn why_unreachable(&self, max_fanout: u64) -> Option<NoAnswer> {
        if self.setting.rounds == Some(0) {
            Some(NoAnswer::NoRounds)
        } else if self.setting.loss == Chance::ALWAYS {
            Some(NoAnswer::AllLost)
        } else if self.target == Chance::ALWAYS && !self.is_certain_to_inform_all(max_fanout) {
            Some(NoAnswer::AllNotEnough)
        } else {
            None
        }
    }

    /// Returns whether `fanout` meets the criterion with at least the target probability. Computes an answer
    /// only if no cheaper test decides.
    fn reaches_target(&mut self, fanout: u64) -> Result<bool, NoAnswer> {
        match self.target {
            Chance::NEVER => Ok(true),
            // A computed failure probability of nearly 0 does not prove that it is 0.
            Chance::ALWAYS => Ok(self.is_certain_to_inform_all(fanout)),
            target if self.is_ruled_out_by_mean_field(fanout, target) => Ok(false),
            target => Ok(self.criterion.failure(self.cached_answer(fanout)?) <= max_failure(target)),
        }
    }

    /// Returns whether `fanout` certainly misses the target.
    /// Uses the mean-field approximation, a cheap lower bound on failure.
    fn is_ruled_out_by_mean_field(&self, fanout: u64, target: Chance) -> bool {
        let setting = Setting { fanout, ..self.setting };
        // It bounds the probability to miss a given node.
        // Missing any node is at least as likely, so it serves both criteria.
        // The factor above 1 is a margin for rounding errors.
        setting.mode == Mode::Push
            && mean_field(&setting).is_some_and(|p_miss| p_miss > 1.000_001 * max_failure(target))
    }

    /// Returns whether this fanout informs all nodes, regardless of which peers are drawn.
    fn is_certain_to_inform_all(&self, fanout: u64) -> bool {
        let Setting { nodes, rounds, mode, .. } = self.setting;
        let peer_count = nodes.saturating_sub(1);
        let has_second_round = rounds.is_none_or(|rounds| rounds >= 2);
        if peer_count == 0 {
            return true;
        }
        if self.setting.loss != Chance::NEVER || rounds == Some(0) {
            return false;
        }
        if fanout >= peer_count {
            return true;
        }

        match mode {
            // The source misses at most one node.
            // In round 2, each node that it informed contacts all nodes except the source.
            Mode::PushOnce(Sender::LeftOut) => has_second_round && fanout > 0 && fanout + 1 >= peer_count,
            // In round 2 the fanout exceeds the number of other uninformed nodes, so each node pulls from an
            // informed one.
            Mode::PushPull => has_second_round && fanout >= peer_count - fanout,
            Mode::Push | Mode::PushOnce(Sender::Drawn) | Mode::Limited { .. } | Mode::Pull => false,
        }
    }

    /// Returns the answer for `fanout`, computing it only on first use.
    fn cached_answer(&mut self, fanout: u64) -> Result<&Answer, NoAnswer> {
        if let Some(index) = self.cache.iter().position(|&(cached_fanout, _)| cached_fanout == fanout) {
            return Ok(&self.cache[index].1);
        }

        let setting = Setting { fanout, ..self.setting };
        let mut answer = answer_with_budget(&setting, AnswerDetail::End, &mut self.budget)?;
        // The distributions are large, and the search does not need them.
        answer.informed = None;
        self.cache.push((fanout, answer));
        Ok(&self.cache[self.cache.len() - 1].1)
    }

    /// Returns the result of the search: `fanout` with its answer, and the answer for the next smaller
    /// fanout.
    fn finish(mut self, fanout: u64) -> Result<MinFanout, NoAnswer> {
        let answer = self.cached_answer(fanout)?.clone();
        let below = fanout.checked_sub(1).and_then(|below| self.cached_answer(below).cloned().ok());
        Ok(MinFanout { fanout, at: answer, below })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Method, formula};

    const ONCE: Mode = Mode::PushOnce(Sender::Drawn);
    const LEFT_OUT: Mode = Mode::PushOnce(Sender::LeftOut);

    fn search(
        mode: Mode,
        nodes: u64,
        rounds: impl Into<Option<u32>>,
        loss: f64,
        target: f64,
        criterion: Criterion,
    ) -> Result<MinFanout, NoAnswer> {
        let loss = Chance::new(loss).unwrap();
        let setting = Setting { nodes, fanout: 7, rounds: rounds.into(), loss, mode };
        min_fanout(&setting, Chance::new(target).unwrap(), criterion)
    }

    /// Returns the smallest fanout for each criterion.
    fn fanouts(
        mode: Mode,
        nodes: u64,
        rounds: impl Into<Option<u32>>,
        loss: f64,
        target: f64,
    ) -> [Result<u64, NoAnswer>; 2] {
        let rounds = rounds.into();
        [Criterion::PerNode, Criterion::Atomic]
            .map(|criterion| search(mode, nodes, rounds, loss, target, criterion).map(|result| result.fanout))
    }

    #[test]
    fn results_match_the_published_values() {
        assert_eq!(fanouts(Mode::Push, 25, 5, 0.0, 0.99), [Ok(3), Ok(3)]);
        assert_eq!(fanouts(Mode::Push, 100, 5, 0.0, 0.99), [Ok(3), Ok(5)]);
        assert_eq!(fanouts(Mode::Push, 1_000, 5, 0.0, 0.99), [Ok(5), Ok(8)]);
        assert_eq!(fanouts(ONCE, 25, None, 0.0, 0.99), [Ok(5), Ok(7)]);
    }

    #[test]
    fn the_result_reaches_the_target_and_one_less_does_not() {
        for mode in [Mode::Push, ONCE, LEFT_OUT, Mode::Pull, Mode::PushPull, Mode::Limited { copies: 20 }] {
            for criterion in [Criterion::PerNode, Criterion::Atomic] {
                let result = search(mode, 12, 4, 0.1, 0.95, criterion).unwrap();
                let below = result.below.unwrap();
                let meets_target = criterion.failure(&result.at) <= 0.05;
                assert!(meets_target && criterion.failure(&below) > 0.05, "{mode:?}");
            }
        }
    }

    #[test]
    fn in_one_round_push_is_the_formula_ties_included() {
        for (nodes, target) in [(101, 0.99), (11, 0.9), (25, 0.5), (9_999, 0.123)] {
            let formula = formula::min_fanout(nodes, 1, Chance::new(target).unwrap()).unwrap();
            assert_eq!(fanouts(Mode::Push, nodes, 1, 0.0, target)[0], Ok(formula.fanout));
        }
        // The source contacts all nodes, so a node is missed only if its message is lost.
        assert_eq!(fanouts(Mode::Push, 11, 1, 0.05, 0.95)[0], Ok(10));
        assert_eq!(fanouts(Mode::Push, 11, 1, 0.05, 0.951)[0], Err(NoAnswer::AllNotEnough));
    }

    #[test]
    fn extreme_inputs_have_the_documented_results() {
        for mode in [Mode::Push, ONCE, LEFT_OUT, Mode::Pull, Mode::PushPull, Mode::Limited { copies: 40 }] {
            for nodes in [0, 1] {
                assert_eq!(fanouts(mode, nodes, 0, 1.0, 1.0), [Ok(0); 2]);
            }

            assert_eq!(fanouts(mode, 25, 0, 1.0, 0.0), [Ok(0); 2]);
            assert_eq!(fanouts(mode, 25, 0, 0.0, 0.5), [Err(NoAnswer::NoRounds); 2]);
            assert_eq!(fanouts(mode, 25, 5, 1.0, 0.5), [Err(NoAnswer::AllLost); 2]);

            // Even push and pull together miss a node too often.
            assert_eq!(fanouts(mode, 25, 1, 0.5, 0.99), [Err(NoAnswer::AllNotEnough); 2]);
            assert_eq!(fanouts(mode, 25, 5, 0.1, 1.0), [Err(NoAnswer::AllNotEnough); 2]);
            assert_eq!(fanouts(mode, 2, 1, 0.0, 0.5), [Ok(1); 2]);
        }
        assert_eq!(fanouts(Mode::Push, 25, None, 0.0, 0.5), [Err(NoAnswer::Endless); 2]);
    }

    #[test]
    fn a_target_of_1_needs_a_fanout_that_cannot_fail() {
        for mode in [Mode::Push, ONCE, LEFT_OUT, Mode::Pull, Mode::PushPull, Mode::Limited { copies: 3 }] {
            for nodes in 2..=6 {
                for rounds in 1..=3 {
                    let [per_node, atomic] = fanouts(mode, nodes, rounds, 0.0, 1.0);
                    assert_eq!(per_node, atomic);
                    let p_not_all = |fanout| {
                        let setting =
                            Setting { nodes, fanout, rounds: Some(rounds), loss: Chance::NEVER, mode };
                        super::super::answer(&setting).unwrap().p_not_all
                    };

                    // With so few nodes, every possible outcome has a probability above 10^-12.
                    let expected = (0..nodes).find(|&fanout| p_not_all(fanout) < 1e-12);
                    assert_eq!(per_node.ok(), expected, "{mode:?} {nodes} {rounds}");
                }
            }
        }
    }

    #[test]
    fn large_clusters_are_searched_by_approximation() {
        let result = search(Mode::Push, 1_000_000, 5, 0.0, 0.99, Criterion::Atomic).unwrap();
        assert_eq!((result.fanout, matches!(result.at.method, Method::Approximate { .. })), (30, true));
        let huge = search(Mode::Push, 1_000_000_000_000, 20, 0.1, 0.99, Criterion::PerNode).unwrap();
        assert_eq!(huge.fanout, 4);

        let target = Chance::new(0.99).unwrap();
        let push =
            Setting { nodes: 1_000_000, fanout: 0, rounds: Some(20), loss: Chance::NEVER, mode: Mode::Push };
        let over_budget = min_fanout_within(&push, target, Criterion::PerNode, Work::new(1_000_000));
        assert_eq!(over_budget.err(), Some(NoAnswer::TooLarge));
        assert_eq!(fanouts(Mode::Pull, 1_000_000_000_000, 20, 0.1, 0.99), [Err(NoAnswer::TooLarge); 2]);
    }
}
