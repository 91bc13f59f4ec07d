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
/// Maximum number of updates that the evidence cites.
const MAX_CITED_UPDATES: usize = 3;

/// An operation in an order, with the states around it.
struct Step {
    op: usize,
    before: u32,
    after: u32,
}

/// Explains why `failing_op` fits nowhere. `all` also has the operations that failed.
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
        steps.push(Step { op, before: state, after });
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

    context.cite(Problem::new(ProblemKind::NoOrder, text), || {
        let premises = select_premises(history, failing, &steps);
        let (proof, shown) = prove(history, failing_op, &steps, &premises);
        let mut citation = Citation::of(failing.invoked).with_proof(Proof::Linearizability(proof), shown);
        for entry in premises.iter().map(|op| history.entries[*op]) {
            citation = if entry.completed < failing.completed {
                citation.with(entry.invoked)
            } else {
                citation.compared_with(entry.invoked)
            };
        }

        match find_late_outcome(all, failing.completed, start) {
            Some(late) => citation.with(late.invoked).not_before(late.completed.at),
            None => citation,
        }
    })
}

/// Returns the last updates that changed the model's response to the failing request, or else its state. If
/// the last of them had not been acknowledged, adds the next operation that was, which may show its effect.
fn select_premises(history: &ModelHistory<'_>, failing: &ModelEntry<'_>, steps: &[Step]) -> Vec<usize> {
    let respond = |state| history.machine.borrow().respond(state, failing.request).hashed();
    let updates = || steps.iter().rev().filter(|step| step.before != step.after);
    let relevant = updates().filter(|step| respond(step.before) != respond(step.after));

    let mut premises: Vec<usize> = relevant.take(MAX_CITED_UPDATES).map(|step| step.op).collect();
    if premises.is_empty() {
        premises.extend(updates().take(MAX_CITED_UPDATES).map(|step| step.op));
    }

    let is_acknowledged =
        |op: &usize| history.ops[*op].ended.is_some_and(|ended| ended < failing.invoked.index);
    if let Some(&last) = premises.first().filter(|last| !is_acknowledged(last)) {
        premises.extend(steps.iter().map(|step| step.op).skip_while(|op| *op != last).find(is_acknowledged));
    }
    premises
}

/// Returns the update that was open at `end` and got its outcome last, unless the violation was certain
/// without such outcomes.
fn find_late_outcome<'a>(all: &[ModelEntry<'a>], end: HistoryIndex, start: Start) -> Option<ModelEntry<'a>> {
    let mut known: Vec<_> = all.iter().filter(|entry| entry.invoked < end).cloned().collect();
    let late =
        known.iter().filter(|entry| entry.completed > end && !entry.is_read && !entry.is_indeterminate());
    let last = late.max_by_key(|entry| entry.completed)?.clone();

    for entry in known.iter_mut().filter(|entry| entry.completed > end) {
        entry.response = None;
        entry.failure = None;
    }

    let history = ModelHistory::new(&known, start);
    let was_certain =
        matches!(search(&history, &history.ops, MAX_SEARCH_STEPS / 10), Linearization::Invalid(_));
    (!was_certain).then_some(last)
}

/// Returns the proof without its operations, and their invocations.
fn prove(
    history: &ModelHistory<'_>,
    failing_op: usize,
    steps: &[Step],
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
        let [before, after] =
            [step.before, step.after].map(|state| shorten(&history.machine.borrow().describe(state)));
        order.push(OrderStep { operation, skipped: std::mem::take(&mut skipped), before, after });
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
