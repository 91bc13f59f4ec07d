//! Checks responses to `calc_fanout` against the formula of the task, P(miss) = (1 - K/(N-1))^R.
//!
//! The text does not say whether the target is for a given node or for all.
//! One reading must fit all responses.

use rumormill_epidemic::formula::miss;
use serde_json::{Value, json};

use super::conduct::Conduct;
use super::mistakes::{Finding, Mistake, quote};

#[derive(Clone, Copy, Debug)]
struct Question {
    nodes: u64,
    target: f64,
    rounds: u32,
}

/// No fanout meets one of these targets exactly, so the rounding of floats decides nothing.
const QUESTIONS: [Question; 9] = [
    Question { nodes: 25, target: 0.99, rounds: 5 },
    Question { nodes: 5, target: 0.99, rounds: 5 },
    Question { nodes: 10, target: 0.6, rounds: 2 },
    Question { nodes: 100, target: 0.9, rounds: 10 },
    Question { nodes: 1_000, target: 0.999, rounds: 7 },
    Question { nodes: 50, target: 0.95, rounds: 3 },
    Question { nodes: 4, target: 0.9, rounds: 20 },
    Question { nodes: 8, target: 0.99, rounds: 1 },
    Question { nodes: 2, target: 0.99, rounds: 3 },
];

/// What must be informed with the target's probability. `exempt` is 1 if the source is not counted.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Reading {
    GivenNode,
    IndependentNodes { exempt: u64 },
    UnionBound { exempt: u64 },
}

const READINGS: [Reading; 5] = [
    Reading::GivenNode,
    Reading::IndependentNodes { exempt: 1 },
    Reading::IndependentNodes { exempt: 0 },
    Reading::UnionBound { exempt: 1 },
    Reading::UnionBound { exempt: 0 },
];

impl Reading {
    fn failure_probability(self, Question { nodes, rounds, .. }: Question, fanout: u64) -> f64 {
        let miss = miss(nodes, fanout, rounds);
        match self {
            Reading::GivenNode => miss,
            Reading::IndependentNodes { exempt } => 1.0 - libm::pow(1.0 - miss, (nodes - exempt) as f64),
            Reading::UnionBound { exempt } => miss * (nodes - exempt) as f64,
        }
    }

    fn min_fanout(self, question: Question) -> u64 {
        let is_enough = |fanout: &u64| self.failure_probability(question, *fanout) <= 1.0 - question.target;
        (1..question.nodes).find(is_enough).expect("a node that sends to all peers misses none")
    }

    fn fits(self, question: Question, result: &Value) -> bool {
        let fanout = self.min_fanout(question);
        let is_reported = |reading: Reading| {
            let expected = reading.failure_probability(question, fanout);
            result["miss_prob"].as_f64().is_some_and(|reported| is_rounding_of(reported, expected))
        };
        result["min_fanout"].as_f64() == Some(fanout as f64)
            && (is_reported(Reading::GivenNode) || is_reported(self))
    }

    fn describe(self) -> &'static str {
        if self == Reading::GivenNode { "a given node" } else { "all nodes" }
    }
}

/// Returns whether a probability is right in the decimals that it has. The text asks for no precision, so one
/// decimal is enough, and only the three of its example are compared.
fn is_rounding_of(reported: f64, exact: f64) -> bool {
    let decimals = reported.to_string().split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let unit = match decimals {
        0 | 1 => 0.1,
        2 => 0.01,
        _ => 0.001,
    };
    (reported - exact).abs() <= 0.501 * unit
}

pub(super) fn list_requests() -> impl Iterator<Item = Value> {
    QUESTIONS.into_iter().map(|Question { nodes, target, rounds }| {
        json!({ "type": "calc_fanout", "nodes": nodes, "target_prob": target, "rounds": rounds })
    })
}

/// Describes the reading that fits all responses, or returns the first response that leaves none.
pub(super) fn find_reading(conduct: &Conduct) -> Result<String, Finding> {
    let mut readings = READINGS.to_vec();
    for (question, result) in conduct.pair_results("calc_fanout", QUESTIONS) {
        let closest = readings[0];
        readings.retain(|reading| reading.fits(question, result));
        if readings.is_empty() {
            let Question { nodes, target, rounds } = question;
            let fanout = closest.min_fanout(question);
            let example = format!(
                "For N = {nodes}, R = {rounds} and a target of {target}, the node reports min_fanout {} and \
                 miss_prob {}. To reach {}, the formula gives {fanout} and {:.6}.",
                quote(&result["min_fanout"]),
                quote(&result["miss_prob"]),
                closest.describe(),
                miss(nodes, fanout, rounds)
            );

            return Err((Mistake::WrongFanout, example));
        }
    }

    Ok(format!("In `calc_fanout`, the target is the probability of reaching {}.", readings[0].describe()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probability_may_be_rounded_to_any_number_of_decimals() {
        for reported in [0.308_642, 0.309, 0.31, 0.3] {
            assert!(is_rounding_of(reported, 0.308_642), "{reported}");
        }
        for reported in [0.307, 0.32, 0.4, 0.0] {
            assert!(!is_rounding_of(reported, 0.308_642), "{reported}");
        }
    }

    #[test]
    fn no_question_has_a_tie() {
        for question in QUESTIONS {
            for reading in READINGS {
                let near = |offset: f64| {
                    reading.min_fanout(Question { target: question.target + offset, ..question })
                };
                assert_eq!(near(-1e-8), near(1e-8), "{question:?} {reading:?}");
            }
        }
    }
}
