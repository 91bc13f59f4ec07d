//! The text and the evidence for a history that its model does not allow. Both come from the longest legal
//! order.

use super::judge::MAX_SEARCH_STEPS;
use super::machine::{ModelEntry, ModelHistory, Start};
use crate::base::rounded::format_time;
use crate::base::text::{printable, truncate_chars};
use crate::base::value::Value;
use crate::workload::evidence::{LinearizabilityProof, OrderStep, Proof};
use crate::workload::linearizability::{
    INITIAL, Linearization, Object as _, longest_order, search, select_shown,
};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, HistoryIndex, Problem, RunContext};

/// Maximum length of a request, a response or a state in a text, in characters.
const MAX_TEXT_CHARS: usize = 100;
/// Maximum number of steps of the search that checks whether a violation depends on later outcomes.
const MAX_RECHECK_STEPS: u64 = MAX_SEARCH_STEPS / 10;
/// Maximum number of updates that the evidence cites.
const MAX_CITED_UPDATES: usize = 3;

/// An operation in an order, with the states around it.
struct Transition {
    op: usize,
    before: u32,
    after: u32,
}

/// Explains why `failing_op` fits nowhere, by what the model would answer after the longest legal order.
/// `all` has the entries of `history` and also those that it leaves out, such as failed operations.
pub(super) fn describe_violation(
    history: &ModelHistory<'_>,
    failing_op: usize,
    all: &[ModelEntry<'_>],
    start: Start,
    context: &RunContext<'_>,
) -> Problem {
    let mut steps = Vec::new();
    let mut state = INITIAL;
    for op in longest_order(history, &history.ops) {
        let after = history.apply(history.ops[op].action, state).expect("the order is legal");
        steps.push(Transition { op, before: state, after });
        state = after;
    }

    let failing = history.entries[failing_op];
    let expected = history.machine.borrow().respond(state, failing.request);
    let text = format!(
        "{} via {} returned {} at {}, which no order of the operations explains. After the longest legal order the model is {}, and returns {}",
        shorten(&format!("{:?}", failing.request)),
        failing.node,
        shorten(&format!("{:?}", failing.response.expect("only an operation with a response must fit"))),
        format_time(failing.completed.at),
        shorten(&history.machine.borrow().describe(state)),
        shorten(&format!("{expected:?}")),
    );

    let problem = Problem::new(ProblemKind::NoOrder, text);
    context.cite(problem, || {
        let citation = cite_order(history, failing_op, &steps);
        match find_late_outcome(all, failing.completed, start) {
            Some(late) => citation.with(late.invoked).not_before(late.completed.at),
            None => citation,
        }
    })
}

/// Cites the failing operation and the updates that contradict it, with the longest legal order as proof.
fn cite_order(history: &ModelHistory<'_>, failing_op: usize, steps: &[Transition]) -> Citation {
    let failing = history.entries[failing_op];
    let premises = select_premises(history, failing, steps);
    let (proof, shown) = prove(history, failing_op, steps, &premises);

    let mut citation = Citation::of(failing.invoked).with_proof(Proof::Linearizability(proof), shown);
    for entry in premises.iter().map(|op| history.entries[*op]) {
        // An operation that was still open when the failing one ended is cited only for comparison.
        citation = if entry.completed < failing.completed {
            citation.with(entry.invoked)
        } else {
            citation.compared_with(entry.invoked)
        };
    }
    citation
}

/// Returns the operations among `steps` that best explain why the response to `failing` is wrong.
/// These are the last few updates that changed the model's response to the failing request. If none did, they
/// are the last few that changed the state.
fn select_premises(history: &ModelHistory<'_>, failing: &ModelEntry<'_>, steps: &[Transition]) -> Vec<usize> {
    let latest_updates = steps.iter().rev().filter(|step| step.before != step.after);
    let relevant = latest_updates.clone().filter(|step| changes_response(history, step, failing));
    let mut premises: Vec<usize> = relevant.take(MAX_CITED_UPDATES).map(|step| step.op).collect();
    if premises.is_empty() {
        premises = latest_updates.take(MAX_CITED_UPDATES).map(|step| step.op).collect();
    }

    // If the latest of these updates was not acknowledged before the failing request began, add the next
    // operation in the order that was. Its response may show that the update had taken effect.
    let Some(&last_update) = premises.first() else { return premises };
    let mut from_last_update = steps.iter().map(|step| step.op).skip_while(|op| *op != last_update);
    let acknowledged =
        from_last_update.find(|op| history.ops[*op].ended.is_some_and(|ended| ended < failing.invoked.index));
    if let Some(op) = acknowledged
        && op != last_update
    {
        premises.push(op);
    }
    premises
}

/// Returns whether the model answers the request of `entry` differently after this step than before it.
fn changes_response(history: &ModelHistory<'_>, step: &Transition, entry: &ModelEntry<'_>) -> bool {
    let machine = history.machine.borrow();
    machine.respond(step.before, entry.request).hashed()
        != machine.respond(step.after, entry.request).hashed()
}

/// Returns the update whose outcome the violation may have to wait for, or `None` if it was certain at `end`.
/// `end` is the end of the failing operation. An update that was still open then might have explained the
/// response. If so, the result is the last of the open updates to succeed or fail.
fn find_late_outcome<'a>(all: &[ModelEntry<'a>], end: HistoryIndex, start: Start) -> Option<ModelEntry<'a>> {
    let mut known: Vec<_> = all.iter().filter(|entry| entry.invoked < end).cloned().collect();
    let late =
        known.iter().filter(|entry| entry.completed > end && !entry.is_read && !entry.is_indeterminate());
    let last = late.max_by_key(|entry| entry.completed)?.clone();

    // Search the history as it was known at `end`, without the later outcomes.
    for entry in known.iter_mut().filter(|entry| entry.completed > end) {
        entry.response = None;
        entry.failure = None;
    }

    let history = ModelHistory::new(&known, start);
    match search(&history, &history.ops, MAX_RECHECK_STEPS) {
        Linearization::Invalid(_) => None,
        Linearization::Valid(_) | Linearization::GaveUp(_) => Some(last),
    }
}

/// Returns the proof that `failing_op` fits nowhere, and the invocations of the operations that it shows.
/// The proof has those of the `steps` that belong to these operations, and counts the steps in between as
/// skipped. Its `operations` stay empty, to be filled in later from the invocations.
fn prove(
    history: &ModelHistory<'_>,
    failing_op: usize,
    steps: &[Transition],
    premises: &[usize],
) -> (LinearizabilityProof, Vec<HistoryIndex>) {
    let placed: Vec<usize> = steps.iter().map(|step| step.op).collect();
    let shown = select_shown(&history.ops, &placed, failing_op, premises);

    let mut order = Vec::new();
    let mut skipped = 0;
    for step in steps {
        let Ok(operation) = shown.binary_search(&step.op) else {
            skipped += 1;
            continue;
        };

        let before = shorten(&history.machine.borrow().describe(step.before));
        let after = shorten(&history.machine.borrow().describe(step.after));
        order.push(OrderStep { operation, skipped, before, after });
        skipped = 0;
    }

    let key = history.entries[failing_op].key.clone();
    let proof = LinearizabilityProof {
        key: key.unwrap_or_else(|| Value::parse("null").expect("null is JSON")),
        is_of_model: true,
        operations: Vec::new(),
        order,
        misfit: shown.partition_point(|op| *op < failing_op),
    };

    (proof, shown.iter().map(|op| history.entries[*op].invoked).collect())
}

fn shorten(text: &str) -> String {
    printable(&truncate_chars(text, MAX_TEXT_CHARS))
}
