//! Checks responses to `simulate_gossip` against simulations of our own.
//!
//! The text defines neither the gossip nor the two figures. A reading is a model with a definition of each
//! figure, and one reading must fit all responses within their statistical error.

use rumormill_node::rng::Key;
use serde_json::{Value, json};

use super::conduct::Conduct;
use super::mistakes::{Finding, Mistake, quote};

mod model;

use model::{Model, Spread};

/// Number of our own trials for each model and question.
const OWN_TRIALS: usize = 3_000;

/// Number of standard errors by which two means may differ.
const STANDARD_ERRORS: f64 = 5.5;

/// Number of extreme trials that are allowed for in addition. The standard error misses very rare outcomes.
const EXTREME_TRIALS: f64 = 8.0;

/// Minimum expected number of trials in a mean.
/// With fewer, a node may have had none, and may report anything.
const MIN_SAMPLE: f64 = 20.0;

/// The errors of figures that are rounded as in the example of the text.
const RATE_ROUNDING: f64 = 0.005;
const ROUNDS_ROUNDING: f64 = 0.05;

#[derive(Clone, Copy, Debug)]
struct Question {
    /// At most 31.
    nodes: u32,
    fanout: u32,
    rounds: u32,
    trials: u32,
}

/// Most of these end while the value still spreads, because all models agree once it has reached every node.
const QUESTIONS: [Question; 7] = [
    Question { nodes: 10, fanout: 3, rounds: 2, trials: 1_000 },
    Question { nodes: 25, fanout: 2, rounds: 3, trials: 1_000 },
    Question { nodes: 6, fanout: 3, rounds: 8, trials: 1_000 },
    Question { nodes: 12, fanout: 1, rounds: 6, trials: 1_000 },
    Question { nodes: 25, fanout: 2, rounds: 10, trials: 200 },
    Question { nodes: 5, fanout: 4, rounds: 1, trials: 200 },
    Question { nodes: 2, fanout: 1, rounds: 3, trials: 200 },
];

/// A definition of `delivery_rate`.
#[derive(Clone, Copy, Debug)]
enum Rate {
    Nodes,
    OtherNodes,
    CompleteTrials,
}

impl Rate {
    const ALL: [Rate; 3] = [Rate::Nodes, Rate::OtherNodes, Rate::CompleteTrials];

    fn estimate(self, question: Question, spreads: &[Spread]) -> Estimate {
        let measure = |spread: &Spread| match self {
            Rate::Nodes => f64::from(spread.informed) / f64::from(question.nodes),
            Rate::OtherNodes => f64::from(spread.informed - 1) / f64::from(question.nodes - 1),
            Rate::CompleteTrials => f64::from(spread.informed == question.nodes),
        };
        Estimate::new(&spreads.iter().map(measure).collect::<Vec<_>>(), question, RATE_ROUNDING)
    }

    fn describe(self) -> &'static str {
        match self {
            Rate::Nodes => "the share of informed nodes",
            Rate::OtherNodes => "the share of informed nodes without the source",
            Rate::CompleteTrials => "the share of trials that inform all nodes",
        }
    }
}

/// How `avg_rounds_to_all` counts a trial that does not inform all nodes in time.
#[derive(Clone, Copy, Debug)]
enum Incomplete {
    LeftOut,
    AsLimit,
    AboveLimit,
    AsRoundsRun,
    Continued,
}

impl Incomplete {
    const ALL: [Incomplete; 5] =
        [Self::LeftOut, Self::AsLimit, Self::AboveLimit, Self::AsRoundsRun, Self::Continued];

    fn estimate(self, question: Question, spreads: &[Spread]) -> Estimate {
        let measure = |spread: &Spread| match self {
            _ if spread.informed == question.nodes => Some(spread.last_round),
            Incomplete::LeftOut => None,
            Incomplete::AsLimit => Some(question.rounds),
            Incomplete::AboveLimit => Some(question.rounds + 1),
            Incomplete::AsRoundsRun => Some(spread.last_round.min(question.rounds)),
            Incomplete::Continued => spread.is_complete.then_some(spread.last_round),
        };

        let values: Vec<_> = spreads.iter().filter_map(measure).map(f64::from).collect();
        Estimate::new(&values, question, ROUNDS_ROUNDING)
    }
}

/// What a correct node reports for a figure.
struct Estimate {
    mean: f64,
    /// `None` if too few trials count for the figure.
    tolerance: Option<f64>,
}

impl Estimate {
    /// `values` has the figure of each of our trials that counts for it.
    fn new(values: &[f64], question: Question, rounding: f64) -> Estimate {
        let own_count = values.len() as f64;
        let node_count = own_count / OWN_TRIALS as f64 * f64::from(question.trials);
        let mean = values.iter().sum::<f64>() / own_count;
        let variance = values.iter().map(|value| (value - mean) * (value - mean)).sum::<f64>() / own_count;
        let weight = 1.0 / own_count + 1.0 / node_count;
        let tolerance = STANDARD_ERRORS * libm::sqrt(variance * weight) + EXTREME_TRIALS * weight + rounding;
        Estimate { mean, tolerance: (node_count >= MIN_SAMPLE).then_some(tolerance) }
    }

    fn fits(&self, reported: &Value) -> bool {
        let is_within =
            |tolerance| reported.as_f64().is_some_and(|value| (value - self.mean).abs() <= tolerance);
        self.tolerance.is_none_or(is_within)
    }
}

/// The first figure that contradicts a model.
struct Misfit {
    /// Number of figures before it.
    fitting_count: usize,
    example: String,
}

pub(super) fn list_requests() -> impl Iterator<Item = Value> {
    QUESTIONS.into_iter().map(|Question { nodes, fanout, rounds, trials }| {
        json!({ "type": "simulate_gossip", "nodes": nodes, "fanout": fanout, "rounds": rounds, "trials": trials })
    })
}

/// Describes a reading that fits all responses, or returns where the closest one fails.
pub(super) fn find_reading(conduct: &Conduct) -> Result<String, Finding> {
    let results = conduct.pair_results("simulate_gossip", QUESTIONS);
    let mut misfits = Vec::new();
    for model in Model::list() {
        match fit(model, &results) {
            Ok(rate) => {
                return Ok(format!(
                    "In `simulate_gossip`, {}. The rate is {}.",
                    model.describe(),
                    rate.describe()
                ));
            }
            Err(misfit) => misfits.push(misfit),
        }
    }

    // Any model can fit a few figures by accident. Then the usual one explains the most.
    let closest =
        misfits.into_iter().rev().max_by_key(|misfit| misfit.fitting_count.max(QUESTIONS.len() / 2));
    Err((Mistake::WrongSimulation, closest.expect("there are models").example))
}

fn simulate(model: Model, question: Question) -> Vec<Spread> {
    let mut stream = Key::new(0, "exercise").stream();
    (0..OWN_TRIALS).map(|_| model.simulate(question, &mut stream)).collect()
}

/// Returns the definition of the rate with which a model gives all results.
fn fit(model: Model, results: &[(Question, &Value)]) -> Result<Rate, Misfit> {
    let to_misfit = |fitting_count: usize, field: &str, definition: &str, estimate: Estimate| {
        let (Question { nodes, fanout, rounds, trials }, result) = results[fitting_count % results.len()];
        let example = format!(
            "For N = {nodes}, K = {fanout}, R = {rounds} and {trials} trials, the node reports {field} {}. No \
             reading of the text fits all its responses. If {}, then {definition} is {:.2} ± {:.2}.",
            quote(&result[field]),
            model.describe(),
            estimate.mean,
            estimate.tolerance.unwrap_or_default()
        );

        Misfit { fitting_count, example }
    };

    let mut rates = Rate::ALL.to_vec();
    let mut simulations = Vec::new();
    for (index, &(question, result)) in results.iter().enumerate() {
        let spreads = simulate(model, question);
        let closest = rates[0];
        rates.retain(|rate| rate.estimate(question, &spreads).fits(&result["delivery_rate"]));
        if rates.is_empty() {
            return Err(to_misfit(
                index,
                "delivery_rate",
                closest.describe(),
                closest.estimate(question, &spreads),
            ));
        }

        simulations.push(spreads);
    }

    let mut rules = Incomplete::ALL.to_vec();
    for (index, (&(question, result), spreads)) in results.iter().zip(&simulations).enumerate() {
        let closest = rules[0].estimate(question, spreads);
        rules.retain(|rule| rule.estimate(question, spreads).fits(&result["avg_rounds_to_all"]));
        if rules.is_empty() {
            return Err(to_misfit(results.len() + index, "avg_rounds_to_all", "the average", closest));
        }
    }
    Ok(rates[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_model_agrees_with_the_exact_result() {
        let question = Question { nodes: 25, fanout: 2, rounds: 4, trials: 1_000 };
        let spreads = simulate(Model::list().next().unwrap(), question);
        let estimate = Rate::OtherNodes.estimate(question, &spreads);
        // `spread -n 25 -k 2 --rounds 4` computes this probability of a miss.
        assert!((1.0 - estimate.mean - 0.087_358).abs() < 0.005, "{}", estimate.mean);
        assert!(estimate.fits(&json!(0.91)) && !estimate.fits(&json!(0.95)) && !estimate.fits(&Value::Null));
    }
}
