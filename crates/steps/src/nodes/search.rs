//! The stages of a test of nodes: saved failures, the engine's search, and the rules for a pass.

use crate::testing::examination::{Examination, ReportedFailure, limit_by_budget};
use crate::testing::strategy::further_failures::collect_reports;
use crate::testing::strategy::test_search::{SearchEnd, TestSearch, run_quietly};
use rumormill_engine::run::search::cures::find_cure_of_unserved;
use rumormill_engine::run::search::reduction::FailingRun;
use rumormill_engine::scenario::Scenario;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::overflow_checks;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::{lock, run_on_worker};
use rumormill_node::base::text::{format_count, printable};
use rumormill_node::node::upgrade::RUNS_NEW_VERSION;
use rumormill_node::rng::Key;

use super::remedies::describe_remedies;
use super::saved::{replay_if_requested, retest_all};
use super::scenarios::{to_counting, to_plan, to_usual_text};
use super::session::NodeSession;
use super::sim::NETWORK_FAULTS;
use crate::Fault;
use crate::fault::FaultSet as _;
use crate::session::lack::{NoVerdict, StepLack};

/// Minimum number of runs after which a test of an upgrade proves nothing if no node has run the new version.
/// A shorter search may have missed a restart by chance, so its pass only notes that.
const MIN_RUNS_FOR_UPGRADE: u64 = 100;

/// Takes a test through its stages. Returns the note of its pass, or its report.
///
/// # Panics
/// If its scenario is not valid, or the nodes have no method for their durable state.
pub(super) fn check(session: &NodeSession, budget: Budget, seed: u64) -> Result<String, String> {
    run_on_worker(|| replay_if_requested(session))?;
    count_copies(session);

    let search = TestSearch::of_nodes((session.to_storms)(&to_usual_text(session)));
    if session.workload.is_none() {
        search.plan(to_plan(session));
    }
    run_on_worker(|| retest_and_search(session, &search, budget, seed))
}

/// Makes a run without faults that shows how many nodes hold each key, if the test compares keys.
fn count_copies(session: &NodeSession) {
    if session.seen_copies.iter().all(Option::is_none) {
        return;
    }

    let scenario = to_counting(session);
    run_quietly(|| _ = session.protocol.run_for(&scenario, &[]));
    let seen = session.seen_copies.iter().map(|seen| seen.as_ref()?.get());
    session.copy_counts.get_or_init(|| seen.map(|counts| counts.map_or(0, |it| *it.start())).collect());
}

/// Returns whether the test compares keys, and no two nodes have ever listed the same one.
fn has_uncompared_keys(session: &NodeSession) -> bool {
    let mut seen = session.seen_copies.iter().flatten().map(|seen| seen.get());
    session.node_count() > 1 && seen.any(|counts| counts.is_none_or(|counts| *counts.end() < 2))
}

fn retest_and_search(
    session: &NodeSession,
    search: &TestSearch,
    budget: Budget,
    seed: u64,
) -> Result<String, String> {
    let fixed_count = retest_all(session, budget)?;
    lock(&session.findings.counts).forget_steps();

    search_runs(session, search, Allowance::start(budget), seed)
        .map_err(|report| format!("{report}  search  `.seed({seed})` makes the same runs\n"))?;
    Ok(describe_pass(session, search, seed, fixed_count))
}

fn search_runs(
    session: &NodeSession,
    search: &TestSearch,
    allowance: Allowance,
    seed: u64,
) -> Result<(), String> {
    let examine = |failing: &FailingRun| report_failures(session, search, failing, allowance);
    if let Some(failing) = search.measure_nodes(allowance) {
        return Err(examine(&failing));
    }

    match search.run(allowance, Key::new(seed, "nodes").stream().next_word() as u32) {
        SearchEnd::Pass => {}
        SearchEnd::Fail(failing) => return Err(examine(&failing)),
        SearchEnd::TooFewVerdicts(scenario) => return Err(examine_unknown(session, search, &scenario)),
    }

    if let Some(report) = search.describe_unexercised() {
        return Err(report);
    }
    if has_uncompared_keys(session) {
        return Err("UNKNOWN  This test proves nothing: no two nodes have listed the same key in `converges_by_key`. \
                    If each key has only one node, remove that call.\n"
            .to_owned());
    }
    if search.count_runs() >= MIN_RUNS_FOR_UPGRADE && search.has_missed(RUNS_NEW_VERSION) {
        return Err("UNKNOWN  This test proves nothing: no node has run the new version, because none was restarted. \
                    Allow `Fault::Kill` or `Fault::Crash`, in the scenario's nemesis if it has one.\n"
            .to_owned());
    }
    match StepLack::find(session) {
        Some(lack) => Err(format!("UNKNOWN  This test proves nothing: {lack}.\n")),
        None => Ok(()),
    }
}

/// Returns the report of a run that has failed, and those of any further bugs.
fn report_failures(
    session: &NodeSession,
    search: &TestSearch,
    failing: &FailingRun,
    allowance: Allowance,
) -> String {
    let Some(first) = examine_failure(session, search, failing, allowance) else {
        return "FAIL  A run has failed, but not when it was repeated. Look for a static that changes, or for \
                state that was created outside the closure of `Test::new`.\n"
            .to_owned();
    };
    collect_reports(&session.name, first, |known| {
        examine_failure(session, search, &search.find_further_failure(known, None, allowance)?, allowance)
    })
}

/// Saves, shrinks and reports a run. Returns `None` if it does not fail again.
fn examine_failure(
    session: &NodeSession,
    search: &TestSearch,
    failing: &FailingRun,
    allowance: Allowance,
) -> Option<ReportedFailure> {
    let _quiet = QuietThread::begin();
    let title = format!("`{}`", session.name);
    let limit = limit_by_budget(allowance);
    let Some(examination) = Examination::new(session.protocol, failing, Some(&title), &limit) else {
        search.assert_deterministic(&failing.scenario);
        return None;
    };

    search.assert_deterministic(examination.reduction.scenario());
    let known = examination.to_known();
    let remedies = describe_remedies(session, search, examination.reduction.scenario());
    Some(ReportedFailure { known, report: examination.report() + &remedies })
}

/// Returns the report on a search in which too many runs are like this one, which has no verdict.
fn examine_unknown(session: &NodeSession, search: &TestSearch, scenario: &Scenario) -> String {
    let _quiet = QuietThread::begin();
    let problems = session.protocol.run_for(scenario, &[]).problems;
    let cause = match (session.workload, problems.first()) {
        (None, _) => NoVerdict::of(&problems).to_string(),
        (Some(_), Some(problem)) => printable(&problem.text),
        (Some(_), None) => "no request was acknowledged".to_owned(),
    };
    let tried = describe_runs(session, search);
    let note =
        find_cure_of_unserved(session.protocol, scenario).map_or_default(|it| format!("  note    {it}\n"));
    format!("UNKNOWN  This test proves nothing: in too many runs {cause}.\n  tried   {tried}\n{note}")
}

/// Returns a text such as "812 runs; `get` of `app`: 950 ok, 41 unknown".
fn describe_runs(session: &NodeSession, search: &TestSearch) -> String {
    format_count(search.count_runs(), "run") + &lock(&session.findings.counts).describe()
}

/// Says what a test that has passed has tried and left out.
fn describe_pass(session: &NodeSession, search: &TestSearch, seed: u64, fixed_count: u64) -> String {
    let mut text =
        format!("`{}` with the seed {seed} passed {}", session.name, describe_runs(session, search));
    if fixed_count > 0 {
        text += &format!("; it retested {}", format_count(fixed_count, "saved failure"));
    }

    let untried = list_untried(session);
    if !untried.is_empty() {
        text += &format!("; it does not try {}", untried.join(", "));
    }
    if !session.file.ignored.is_empty() {
        text += &format!(
            "; it ignores these keys of its scenario: {}",
            printable(&session.file.ignored.join(", "))
        );
    }

    if session.workload.is_some() {
        text += &search.describe_requests();
    }
    text + &search.describe_faults() + &search.describe_caveats(&[]) + &search.warn_of_low_coverage()
}

/// Returns the names of the faults that the test leaves out, unless its scenario file chooses them.
fn list_untried(session: &NodeSession) -> Vec<String> {
    let NodeSession { outline, protocol, .. } = session;
    let mut untried = Vec::new();
    if !session.file.has_key("nemesis") {
        let applies = |fault: &Fault| match fault {
            Fault::FailingDisk => session.syncs,
            Fault::FullDisk => protocol.has_files(),
            _ => true,
        };
        let spared =
            Fault::ALL.into_iter().filter(|fault| applies(fault) && !outline.roles[0].faults.contains(fault));
        untried.extend(spared.map(|fault| format!("Fault::{fault:?}")));

        let spared = NETWORK_FAULTS.iter().filter(|(fault, _)| !outline.faults.contains(fault));
        untried.extend(spared.map(|(fault, _)| format!("NetworkFault::{fault:?}")));
    }
    if !protocol.has_overflow_checks() {
        untried.push(overflow_checks::describe_omission());
    }
    untried
}
