//! The sample tests of the exercises. They also show which of the exercises a program tries to solve.

use serde_json::{Value, json};

use super::trial::{Trial, broadcast, read};
use super::{Attempt, Conduct, Exercise};
use crate::failure::Failure;

/// The fields that show that a response belongs to an exercise.
const RESULT_FIELDS: [&str; 3] = ["messages", "min_fanout", "delivery_rate"];

/// The type of a request that no exercise has.
const UNKNOWN_TYPE: &str = "no_such_request";

/// The types of all requests that this module sends.
const REQUEST_TYPES: [&str; 5] = ["broadcast", "read", "calc_fanout", "simulate_gossip", UNKNOWN_TYPE];

pub(super) fn list_samples(exercise: Exercise) -> [Trial; 2] {
    match exercise {
        Exercise::Gossip => [
            Trial::of_requests("sample 1, with 3 nodes", 3, vec![broadcast(42)]),
            Trial::of_requests("sample 2, with 1 node", 1, vec![broadcast(10), broadcast(20), read()]),
        ],
        Exercise::Probability => {
            let calculate = json!({ "type": "calc_fanout", "nodes": 5, "target_prob": 0.99, "rounds": 5 });
            let simulate =
                json!({ "type": "simulate_gossip", "nodes": 10, "fanout": 3, "rounds": 5, "trials": 50 });
            [
                Trial::of_requests("sample 1", 1, vec![calculate]),
                Trial::of_requests("sample 2", 1, vec![simulate]),
            ]
        }
    }
}

/// What a program did with a request, without the details that depend on the request.
#[derive(Debug, PartialEq)]
enum Reaction {
    Silence,
    /// It broke the protocol in this way, for example by exiting.
    Problem {
        kind: String,
        error: Option<String>,
    },
    Error {
        code: Value,
    },
    Response {
        fields: Vec<String>,
    },
}

/// Returns the last line on stderr of a program that has ended, up to the first text that may come from the
/// request: its type, an object or a number.
fn find_error(attempt: &Attempt) -> Option<String> {
    let line = attempt.failures.first()?.stderr.last()?;
    let types = REQUEST_TYPES.iter().filter_map(|name| line.find(*name));
    let end = types.chain(line.find(|c: char| c == '{' || c.is_ascii_digit())).min();
    Some(line[..end.unwrap_or(line.len())].to_owned())
}

fn list_reactions(attempt: &Attempt) -> Vec<Reaction> {
    if let Some(first) = attempt.problems.first() {
        return vec![Reaction::Problem { kind: first.problem.kind.to_string(), error: find_error(attempt) }];
    }

    let to_reaction = |response: Option<&Value>| match response {
        None => Reaction::Silence,
        Some(body) if body["type"] == "error" => Reaction::Error { code: body["code"].clone() },
        Some(body) => Reaction::Response {
            fields: body.as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect(),
        },
    };

    attempt.conduct.requests.iter().map(|request| to_reaction(request.response.as_ref())).collect()
}

/// Returns whether a program treats a request of the samples differently from one that no exercise has.
///
/// A crash alone does not tell: it can come from a wrong handler, or from a missing one. So the errors are
/// compared, too.
pub(super) fn knows_requests(
    runs: &[(Trial, Attempt)],
    run: &dyn Fn(&Trial) -> Result<Attempt, Failure>,
) -> Result<bool, Failure> {
    let requests = runs.iter().flat_map(|(_, attempt)| &attempt.conduct.requests);
    let mut responses = requests.filter_map(|request| request.response.as_ref());
    if responses.any(|body| RESULT_FIELDS.iter().any(|field| body.get(field).is_some())) {
        return Ok(true);
    }

    let reactions: Vec<Reaction> = runs.iter().flat_map(|(_, attempt)| list_reactions(attempt)).collect();
    if reactions.iter().all(|reaction| *reaction == Reaction::Silence) {
        return Ok(false);
    }

    let control = Trial::of_requests("an unknown request", 1, vec![json!({ "type": UNKNOWN_TYPE })]);
    let to_unknown = list_reactions(&run(&control)?);
    Ok(reactions.iter().any(|reaction| !to_unknown.contains(reaction)))
}

/// Describes where correct responses differ from the expected output of a sample. The tasks ask for neither
/// message ids nor an order, so this is not a mistake.
pub(super) fn find_difference(sample: &Trial, conduct: &Conduct) -> Option<String> {
    let mut expected = vec![(conduct.init_response.as_ref()?, json!({ "msg_id": 0 }))];
    // The other samples show only the response to `init`.
    if let [first, second, read] = &conduct.requests[..] {
        expected.push((first.response.as_ref()?, json!({ "msg_id": 1 })));
        expected.push((second.response.as_ref()?, json!({ "msg_id": 2 })));
        expected.push((read.response.as_ref()?, json!({ "msg_id": 3, "messages": [10, 20] })));
    }

    for (response, mut shown) in expected {
        shown["type"] = response["type"].clone();
        shown["in_reply_to"] = response["in_reply_to"].clone();
        if *response != shown {
            return Some(format!(
                "In {}, the node prints {response} in place of {shown}. The task allows that, but a grader that \
                 compares the output would not.",
                sample.name
            ));
        }
    }
    None
}
