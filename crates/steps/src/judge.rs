//! The verdict on one run: no closure has failed, registers and models are linearizable, unknown outcomes
//! have a cause, the channels keep their promises, every host has ended its run, and some step has succeeded.

use std::collections::BTreeMap;
use std::path::Path;

use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::citation::note_progress;
use rumormill_engine::workload::fault_period::find_first_disturbance;
use rumormill_engine::workload::forgiven::{Forgivable, forgive};
use rumormill_engine::workload::{Citation, Judged, Outcome, Phase, Problem, RunContext};
use rumormill_harness::abandonment::{has_abandoned_run, spare_work};
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::base::text::truncate_chars;
use rumormill_node::time::Time;

use crate::error::Details;
use crate::plan::{DEFAULT_RECOVERY_TIME, END_OF_RUN};
use crate::session::Session;

mod calls;
pub mod causes;
mod crowds;
pub mod delivery;
pub(crate) mod models;
pub mod overload;
mod registers;
mod unknowns;
pub mod workload;

use crowds::to_crowd_seconds;
use delivery::{count_awaited_arrivals, judge_delivery};
use models::judge_models;
use overload::find_collapse;
use registers::judge_registers;
use unknowns::{Faults, list_unknowns};
use workload::{Event, Events, Failure, FailureKind, History, Response, Settings, find_success};

/// Maximum length of an error in a verdict, in characters, so that the advice after it is not cut off.
const MAX_ERROR_CHARS: usize = 300;

/// Maximum number of words that tell one error from another.
const MAX_IDENTITY_WORDS: usize = 24;

/// The seconds that a step may take at the end of a run, whatever its timeout is.
const USUAL_STEP_SECONDS: u64 = 60;

/// Returns the verdict on a run. A failed closure and a register that is not linearizable are both reported.
/// Each later rule is checked only if nothing has failed so far, because it may be broken as a consequence.
fn judge(settings: &Settings, history: &History, events: &Events, context: &RunContext<'_>) -> Judged<()> {
    let session = &*settings.session;
    let registers = judge_linearizability(history, events, context);
    let mut problems = Vec::from_iter(find_failure(session, history, events, context));
    if registers.strict == Verdict::Fail && !has_abandoned_run() {
        note_register_failure(session, history, &registers.problems[0]);
        problems.extend_from_slice(&registers.problems);
    }
    if problems.is_empty() {
        problems.extend(judge_unknowns(session, settings, history, events, context));
    }
    if problems.is_empty() {
        problems.extend(
            find_slow_step(history, context).or_else(|| find_collapse(session.outline(), events, context)),
        );
    }

    if !session.outline().channels.is_empty() {
        lock(&session.findings().deliveries).last_broken = None;
    }
    note_progress(context, measure_progress(session, settings, history, events, context));

    if problems.is_empty() {
        problems.extend(judge_delivery(session, history, events, context));
    }
    if problems.is_empty() {
        problems.extend(find_unfinished_host(session, history, events, context));
    }

    if problems.is_empty() {
        conclude_without_failure(session, history, events, registers.problems)
    } else {
        Judged::new(problems)
    }
}

/// Returns the verdict on the registers and the models: the first failure, or else what is undecided.
pub(crate) fn judge_linearizability(
    history: &History,
    events: &Events,
    context: &RunContext<'_>,
) -> Judged<()> {
    let mut verdicts = judge_models(history, events, context);
    verdicts.insert(0, judge_registers(history, events, context));
    let worst = verdicts.into_iter().min_by_key(|it| (it.strict != Verdict::Fail, it.problems.is_empty()));
    worst.expect("the registers have a verdict")
}

/// Returns the problem of a step that has exceeded its latency before anything has disturbed the run.
fn find_slow_step(history: &History, context: &RunContext<'_>) -> Option<Problem> {
    let overruns = history.iter().filter_map(|entry| Some((entry, find_success(entry)?.overrun.as_deref()?)));
    let (entry, failure) = overruns.min_by_key(|(entry, _)| entry.completed)?;
    let is_calm = entry.completed.at < find_first_disturbance(context);
    is_calm.then(|| context.cite(to_problem(entry.node, failure), || Citation::of(entry.invoked)))
}

/// Returns the verdict on a run that has broken no rule. It passes if the judge of registers has left no key
/// `undecided`, and some step has succeeded or the test has none. Otherwise it proves nothing.
fn conclude_without_failure(
    session: &dyn Session,
    history: &History,
    events: &Events,
    undecided: Vec<Problem>,
) -> Judged<()> {
    let has_success = history
        .iter()
        .any(|entry| entry.request.step != END_OF_RUN && find_success(entry).is_some())
        || events.iter().any(|(.., event)| matches!(event, Event::Succeeds(success) if success.is_overdue))
        || events.iter().any(|(.., event)| matches!(event, Event::Load(load) if load.succeeded > 0));
    let is_proven = undecided.is_empty() && (has_success || !session.outline().has_steps());
    let strict = if is_proven { Verdict::Pass } else { Verdict::Unknown };
    Judged { strict, ..Judged::new(undecided) }
}

/// Returns a number that grows while steps and checks finish, awaited messages arrive, or the hosts have a
/// reason to need more time. The simulator gives a run more time for as long as it grows.
fn measure_progress(
    session: &dyn Session,
    settings: &Settings,
    history: &History,
    events: &Events,
    context: &RunContext<'_>,
) -> usize {
    let outline = session.outline();
    let finished_counts = history.iter().map(|entry| match &entry.outcome {
        Outcome::Ok(Response::NotYet(failure)) => failure.finished_count,
        _ => 0,
    });
    let finished_count = finished_counts.max().unwrap_or(0);

    // These further seconds count, because the judge cannot see a backoff, or work that no client waits for.
    let recovery_seconds = outline.recovery_time.saturating_sub(DEFAULT_RECOVERY_TIME).as_secs();
    let crowd_seconds = if settings.crowd.is_some() { to_crowd_seconds(history) } else { 0 };
    let slow_step_seconds = outline.step_timeout.as_secs().saturating_sub(USUAL_STEP_SECONDS);
    let further_seconds =
        slow_step_seconds.saturating_mul(finished_count + 1).saturating_add(recovery_seconds + crowd_seconds);

    let asked_at = history.iter().map(|entry| entry.invoked.at).fold(context.storm_end, Time::max);
    let seconds = asked_at.since(context.storm_end).as_millis() / 1_000;
    let mut progress = (finished_count + seconds.min(further_seconds)) as usize;
    if !session.outline().channels.is_empty() {
        progress += count_awaited_arrivals(history, events, context);
    }
    progress
}

/// Keeps a run with a register that is not linearizable from being abandoned, and prepares its report.
fn note_register_failure(session: &dyn Session, history: &History, problem: &Problem) {
    spare_work();
    lock(&session.findings().first_failure).get_or_insert(problem.text.clone());
    add_reader_hints(session, history);
}

/// Gives the report the lines of the steps that read, which the judge of registers does not know.
fn add_reader_hints(session: &dyn Session, history: &History) {
    for entry in history.iter().filter(|entry| find_success(entry).is_some_and(|it| !it.read.is_empty())) {
        let role = &session.outline().roles[session.outline().hosts[entry.node.index()].role];
        session.note_reader(entry.request.step, role.steps[entry.request.step]);
    }
}

/// Returns the first error of a closure that fails the run. Later ones may only be its consequences.
fn find_failure(
    session: &dyn Session,
    history: &History,
    events: &Events,
    context: &RunContext<'_>,
) -> Option<Problem> {
    events.iter().find_map(|(time, node, event)| {
        let Event::Fails(failure) = event else { return None };
        *lock(&session.findings().last_failure) = Some(failure.clone());
        let citation = cite_step(history, failure).unwrap_or(Citation::at(*time, *node)).not_before(*time);
        Some(context.cite(to_problem(*node, failure), || citation))
    })
}

/// Returns the problem of the first unknown outcome without a cause. One that only a wrong clock explains is
/// forgiven and counted, unless the run forbids that in order to illustrate its warning.
fn judge_unknowns(
    session: &dyn Session,
    settings: &Settings,
    history: &History,
    events: &Events,
    context: &RunContext<'_>,
) -> Option<Problem> {
    let unknowns = list_unknowns(history, events);
    if unknowns.is_empty() {
        return None;
    }

    let mut faults = Faults::new(context, session.outline().recovery_time.into());
    let mut request_times = BTreeMap::<NodeId, Vec<Time>>::new();
    for entry in history {
        request_times.entry(entry.node).or_default().push(entry.invoked.at);
    }

    for (node, unknown) in unknowns {
        let requests = request_times.entry(node).or_default();
        let Some(kind) = faults.find_flaw(node, unknown, requests) else { continue };
        if kind == FailureKind::WrongClock && !settings.forbids_clock_errors {
            forgive(context, Forgivable::ClockError, 1);
            continue;
        }

        // A last step that has failed for too long is late even in a run without faults.
        let kind = if kind == FailureKind::Uncaused { unknown.failure.kind } else { kind };
        let failure = blame_deadlock(Failure { kind, ..unknown.failure.clone() }, events);
        *lock(&session.findings().last_failure) = Some(failure.clone());
        let end = unknown.period.end;
        let citation = cite_step(history, &failure).unwrap_or(Citation::at(end, node)).not_before(end);
        return Some(context.cite(to_problem(node, &failure), || citation));
    }
    None
}

/// Returns the problem of a host that has not ended its run. More time may remove it.
/// A host that is stuck itself is blamed before one that only waits for others.
fn find_unfinished_host(
    session: &dyn Session,
    history: &History,
    events: &Events,
    context: &RunContext<'_>,
) -> Option<Problem> {
    // A late power loss makes the earlier final requests a part of the load, and later ones replace them.
    let finals = history.iter().filter(|entry| entry.phase == Phase::Final);
    let unfinished =
        finals.filter(|entry| matches!(entry.outcome, Outcome::Ok(Response::NotYet(_) | Response::Waiting)));

    // The report prefers a host with a problem of its own to one that blames another or only waits.
    let entry = unfinished.min_by_key(|entry| {
        let waits_for_others = matches!(entry.outcome, Outcome::Ok(Response::Waiting));
        let blames_another = matches!(&entry.outcome,
            Outcome::Ok(Response::NotYet(Failure { culprit: Some(culprit), .. })) if *culprit != entry.node);
        (waits_for_others, blames_another, entry.node)
    })?;

    let (problem, step) = match &entry.outcome {
        Outcome::Ok(Response::NotYet(failure)) => {
            let failure = &blame_deadlock(failure.clone(), events);
            *lock(&session.findings().last_failure) = Some(failure.clone());
            (to_problem(entry.node, failure), cite_step(history, failure))
        }
        _ => (to_problem(entry.node, &Failure { kind: FailureKind::NoEnd, ..Failure::default() }), None),
    };
    Some(context.cite(context.mark_eventual(problem), || step.unwrap_or(Citation::of(entry.invoked))))
}

/// Blames a closure that does not succeed on a deadlock, if the run has one. No retry or timeout cures that.
fn blame_deadlock(failure: Failure, events: &Events) -> Failure {
    for (_, _, event) in events {
        if let Event::Deadlock(threads) = event {
            let error = threads.places.clone();
            return Failure { kind: FailureKind::Deadlock, culprit: Some(threads.host), error, ..failure };
        }
    }
    failure
}

fn cite_step(history: &History, failure: &Failure) -> Option<Citation> {
    history.iter().find(|entry| Some(entry.request.id) == failure.id).map(|entry| Citation::of(entry.invoked))
}

/// Puts a failure on a host into words. Failures of one kind at one place in the source count as the same,
/// unless their errors have other words.
pub(crate) fn to_problem(node: NodeId, failure: &Failure) -> Problem {
    let Failure { action, kind, error, details, place, .. } = failure;
    let subject = format!("`{action}` on {node}");
    let error = error.trim_end_matches('.');
    let error = match details {
        Details::Cause(cause) => format!("{}, in full `{cause}`", truncate_chars(error, MAX_ERROR_CHARS / 2)),
        Details::None | Details::Message => truncate_chars(error, MAX_ERROR_CHARS).into_owned(),
    };

    let text = match kind {
        FailureKind::Error | FailureKind::Exit => format!("{subject} failed at {place}: {error}"),
        FailureKind::CalmError => format!("{subject} failed at {place}, in a run without faults: {error}"),
        FailureKind::Uncaused => format!("{subject} failed at {place}, before any fault: {error}"),
        FailureKind::Late => {
            format!("{subject} failed at {place}, long after the last possible cause: {error}")
        }
        FailureKind::WrongClock => {
            format!("{subject} failed at {place}, with no cause but a wrong wall clock: {error}")
        }
        FailureKind::NoState => format!(
            "{subject} ({place}) does not return, so its steps and checks cannot run. If it serves forever, \
             let it spawn that work"
        ),
        FailureKind::Hang => {
            format!("{subject} ({place}) does not return. Look for a wait without a timeout")
        }
        FailureKind::Deadlock => format!(
            "{} has a deadlock, and {subject} ({place}) does not succeed: {}",
            failure.culprit.unwrap_or(node),
            failure.error
        ),
        FailureKind::NoRecovery | FailureKind::BrokenClient => {
            format!("{subject} keeps failing at {place}: {error}")
        }
        FailureKind::NoEnd => "The run does not end, because a `main` keeps failing".to_owned(),
        FailureKind::Divergence => format!("the nodes do not converge ({place}): {error}"),
        FailureKind::Slow => format!("{subject} ({place}) {error}"),
        FailureKind::Script => format!("the script failed at {place}: {error}"),
        FailureKind::ScriptHang => {
            format!("the script ({place}) {error}. If it needs more time, call `set_time_limit`")
        }
    };
    Problem::new(to_identity(failure), text)
}

/// Returns the kind of a failure's problem, as "REASON at PLACE". All errors of a long function may leave
/// through one `?`, so it has the words of the error.
fn to_identity(failure: &Failure) -> String {
    use FailureKind::*;
    let Failure { kind, place, error, .. } = failure;
    let words = list_plain_words(error).join("-");
    match kind {
        Error | CalmError | Exit => format!("{kind:?} at {place}, {words}"),
        // One defect gives both timeouts and refusals. So these are no further failure of a test.
        Uncaused | Late | WrongClock | NoRecovery | BrokenClient => format!("{kind:?} {words} at {place}"),
        NoState | Hang | Slow | Script | ScriptHang | NoEnd | Divergence | Deadlock => {
            format!("{kind:?} at {place}")
        }
    }
}

/// Returns a few words for the problems with this kind, if it comes from [`to_identity`]. They leave out the
/// error, which may have a secret.
pub(crate) fn to_title(kind: &str) -> Option<String> {
    let (reason, place) = kind.split_once(" at ")?;
    let file = Path::new(place.split(':').next()?).file_stem()?.to_str()?;
    let line = place.split(':').nth(1)?;
    let words = match reason.split(' ').next()? {
        "Hang" | "NoState" | "ScriptHang" => "hang",
        "Slow" => "slow step",
        "Deadlock" => "deadlock",
        "Divergence" => "no convergence",
        "NoRecovery" | "BrokenClient" | "Late" => "no recovery",
        _ => "error",
    };
    Some(format!("{words} at {file} {line}"))
}

/// Returns the first different words of a text that have no digit. So numbers, ids and the length of a list
/// make no difference.
fn list_plain_words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut follows_number = false;
    for word in text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()) {
        // The word after a number is mostly its unit, or a noun that may be in the plural.
        let is_number = word.contains(char::is_numeric);
        if !is_number && !follows_number && words.len() < MAX_IDENTITY_WORDS && !words.contains(&word) {
            words.push(word);
        }
        follows_number = word.chars().all(char::is_numeric);
    }
    words
}
