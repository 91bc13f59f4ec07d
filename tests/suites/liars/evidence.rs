//! Checks the evidence for the mistakes of a liar against the events of its run.
//!
//! Evidence is sound if the judge still finds the problem when it is told only the outcomes of the cited
//! operations, as far as they were known at `certain_at`.

use std::collections::BTreeMap;

use rumormill::node::Data;
use rumormill::run::{Summary, of, read};
use rumormill::scenario::Scenario;
use rumormill::sim::{Counters, Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::wire::Payload;
use rumormill::workload::evidence::{CitedOperation, CycleProof, LinearizabilityProof, OutcomeKind, Proof};
use rumormill::workload::{
    Entry, EntryOf, Evidence, HistoryIndex, Outcome, Phase, Problem, ReadOrWrite, Reason, RunContext,
    Workload, lin_kv,
};
use rumormill_search::summarize;
use support::choose_size;

use super::Liar;

/// Number of problems of each kind and run whose evidence is judged again.
const REJUDGED_PER_KIND: usize = 3;

/// The operations of a run by their numbers, built from its events.
struct Operations<W: Workload> {
    entries: BTreeMap<usize, (EntryOf<W>, ReadOrWrite)>,
    event_count: u64,
}

/// Returns a payload with its type. The events of a failed check of recovery are replayed from JSON, so their
/// payloads must be decoded.
fn to_typed<T: Data>(payload: &dyn Payload) -> T {
    match payload.as_any() {
        Some(typed) => typed.downcast_ref::<T>().unwrap().clone(),
        None => decode_body(&payload.body()),
    }
}

fn decode_body<T: Data>(body: &str) -> T {
    let json: serde_json::Value = serde_json::from_str(body).unwrap();
    rumormill_node::wire::decode(json["type"].as_str().unwrap(), body).unwrap()
}

impl<W: Workload> Observer for Operations<W> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.event_count += 1;
        let index = HistoryIndex { index: self.event_count, at: now };
        let (operation, result) = match *event {
            TraceEvent::Invoke(operation, client, node, request, effect) => {
                let request = to_typed(request);
                let phase = Phase::Storm;
                let outcome = Outcome::Open;
                let entry = Entry { client, node, request, phase, invoked: index, completed: index, outcome };
                self.entries.entry(operation).or_insert((entry, effect));
                return;
            }
            TraceEvent::Response(operation, _, _, result) => {
                (operation, result.map_err(|error| Reason::Rejected(error.clone())))
            }
            TraceEvent::TimedOut(operation, ..) => (operation, Err(Reason::TimedOut)),
            _ => return,
        };

        let (entry, effect) = self.entries.get_mut(&operation).unwrap();
        entry.completed = index;
        entry.outcome = match (result, &entry.outcome) {
            // The first response of an operation with several requests is its result.
            (Ok(_), Outcome::Ok(_)) => return,
            (Ok(response), _) => Outcome::Ok(to_typed(response)),
            (Err(Reason::Rejected(error)), _) if error.code.is_definite() => {
                Outcome::Fail(Reason::Rejected(error))
            }
            (Err(reason), _) if *effect == ReadOrWrite::Reads => Outcome::Fail(reason),
            (Err(reason), _) => Outcome::Info(reason),
        };
    }
}

pub(super) fn check<N: Liar>() {
    for mistake in N::MISTAKES {
        for seed in 0..choose_size(1, 4, 100) {
            check_run::<N>(&N::scenario(mistake.lie, seed), &format!("{}, seed {seed}", mistake.name));
        }
    }
}

/// Runs a scenario, and checks the evidence for its problems. `name` says in messages which run it is.
pub(super) fn check_run<N: Liar>(scenario: &str, name: &str) -> Summary {
    let scenario = read(of::<N>(), "a liar's storm", scenario).unwrap();
    let mut operations = Operations::<N::Workload> { entries: BTreeMap::new(), event_count: 0 };
    let summary = of::<N>().run(&scenario, None, Some(&mut operations));

    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for problem in &summary.problems {
        let count = counts.entry(&problem.kind).or_default();
        *count += 1;
        if *count > 100 {
            continue;
        }

        let evidence = summary.evidence_of(problem).unwrap_or_else(|| panic!("no evidence: {problem:?}"));
        let case = format!("{name}: {problem:?}\n{evidence:#?}");
        assert!(evidence.certain_at <= summary.ended && !evidence.nodes.is_empty(), "{case}");
        assert_eq!(evidence.offending.is_none(), problem.kind.starts_with("panic"), "{case}");
        operations.check_cited(evidence, &case);

        let json = serde_json::to_string(evidence).unwrap();
        assert_eq!(&serde_json::from_str::<Evidence>(&json).unwrap(), evidence, "{case}");
        if *count <= REJUDGED_PER_KIND && can_be_rejudged(problem) {
            let problems = operations.judge_cited(&scenario, evidence);
            let is_found = problems.iter().any(|found| is_same_failure(problem, found));
            assert!(is_found, "{case}\nproves only {problems:?}");
        }
    }
    summary
}

/// Returns whether operations alone can prove the problem.
/// Others depend on faults, or on every add of the run.
fn can_be_rejudged(problem: &Problem) -> bool {
    !["ghost listed", "unacceptable"].contains(&&*problem.kind) && !problem.kind.starts_with("panic")
}

/// With less knowledge, a judge may give the same contradiction another name.
fn is_same_failure(original: &Problem, found: &Problem) -> bool {
    let is_cycle = |problem: &Problem| problem.kind.starts_with('G') || problem.kind == "cyclic-versions";
    match original.value {
        Some(_) => original.value == found.value,
        None => original.title() == found.title() || (is_cycle(original) && is_cycle(found)),
    }
}

impl<W: Workload> Operations<W> {
    fn check_cited(&self, evidence: &Evidence, case: &str) {
        assert!(evidence.operations.is_sorted_by_key(|operation| operation.invoked), "{case}");
        for cited in evidence.operations.iter().chain(evidence.proof.iter().flat_map(Proof::operations)) {
            let (entry, _) = &self.entries[&cited.index];
            assert_eq!(
                (cited.client, cited.node, cited.invoked),
                (entry.client, entry.node, entry.invoked.at),
                "{case}"
            );

            assert_eq!(cited.completed, Some(entry.completed.at), "{case}");
            assert_eq!(cited.request.as_ref().unwrap().text(), entry.request.body(), "{case}");
            assert_eq!(cited.outcome == OutcomeKind::Ok, matches!(entry.outcome, Outcome::Ok(_)), "{case}");
            assert!(cited.invoked <= evidence.certain_at, "{case}");
        }

        match &evidence.proof {
            Some(Proof::Linearizability(proof)) => {
                assert_eq!(
                    proof.operations[proof.misfit].index,
                    evidence.offending_operation().unwrap().index
                );
                check_order(proof, case);
            }
            Some(Proof::Cycle(CycleProof { operations, edges, .. })) => {
                for (edge, next) in edges.iter().zip(edges.iter().cycle().skip(1)) {
                    assert!(edge.to == next.from && edge.from < operations.len(), "{case}");
                }
            }
            _ => assert!(evidence.operations.len() <= 10, "{case}"),
        }
    }

    /// Judges the run up to `certain_at`.
    /// A request that is not cited gets no response, unless it failed: so it may explain anything.
    fn judge_cited(&self, scenario: &Scenario, evidence: &Evidence) -> Vec<Problem> {
        let mut history = Vec::new();
        for (index, (entry, effect)) in &self.entries {
            let mut entry = entry.clone();
            let cited = evidence.operations.iter().find(|cited| cited.index == *index);
            let is_query = *effect == ReadOrWrite::Reads || W::function(&entry.request) == "poll";
            if entry.invoked.at > evidence.certain_at || (cited.is_none() && is_query) {
                continue;
            }

            let has_failed = matches!(entry.outcome, Outcome::Fail(_));
            if cited.is_none() && has_failed && entry.completed.at <= evidence.certain_at {
                continue;
            }

            // The proof for a key also relies on other writes having ended.
            let is_known = cited.is_some() || matches!(evidence.proof, Some(Proof::Linearizability(_)));
            if !is_known || entry.completed.at > evidence.certain_at {
                entry.outcome = Outcome::Open;
            }
            if cited.is_some_and(|cited| cited.is_final) {
                entry.phase = Phase::Final;
            }

            history.push(entry);
        }

        history.sort_by_key(|entry| entry.invoked);
        let members = scenario.members();
        let config = scenario.workload_config::<W>();
        let witness = W::witness(&members);
        let context = RunContext::new(&members);
        summarize::<W>(&config, &history, &witness, &context, Counters::default(), None).problems
    }
}

/// Checks that the order respects real time and the rules of a register, and that the misfit cannot be its
/// next step.
fn check_order(proof: &LinearizabilityProof, case: &str) {
    let mut value = "null";
    for (position, step) in proof.order.iter().enumerate() {
        let operation = &proof.operations[step.operation];
        assert!(step.skipped > 0 || step.before == value, "{case}");
        assert_eq!(apply(operation, &step.before).as_ref(), Some(&step.after), "{case}");
        value = &step.after;

        for earlier in &proof.order[..position] {
            let has_ended = operation.outcome != OutcomeKind::Info
                && operation.completed < Some(proof.operations[earlier.operation].invoked);
            assert!(!has_ended && earlier.operation != step.operation, "{case}");
        }
    }

    let misfit = &proof.operations[proof.misfit];
    assert_eq!(apply(misfit, value), None, "{case}");
    for (position, operation) in proof.operations.iter().enumerate() {
        let must_be_placed = operation.outcome == OutcomeKind::Ok && operation.completed < misfit.completed;
        assert!(!must_be_placed || proof.order.iter().any(|step| step.operation == position), "{case}");
    }
}

/// Returns what a register with `value` holds after an operation, or `None` if the operation's response is
/// impossible.
fn apply(operation: &CitedOperation, value: &str) -> Option<String> {
    match decode_body(&operation.request.as_ref().unwrap().text()) {
        lin_kv::Request::Read { .. } => (operation.outcome_text == value).then(|| value.to_owned()),
        lin_kv::Request::Write { value, .. } => Some(value.to_string()),
        lin_kv::Request::Cas { from, .. } if operation.outcome == OutcomeKind::Fail => {
            (from.text() != value).then(|| value.to_owned())
        }
        lin_kv::Request::Cas { from, to, .. } => (from.text() == value).then(|| to.to_string()),
    }
}
