//! The stages of a test: saved failures, runs without faults, the engine's search, and the rules for a pass.

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use rumormill_engine::run::of;
use rumormill_engine::run::search::determinism::{Repetition, find_differing_event, repeat_run};
use rumormill_engine::run::search::known_failures::KnownFailure;
use rumormill_engine::run::search::protocol::role_names::show_role_names;
use rumormill_engine::run::search::reduction::FailingRun;
use rumormill_engine::run::search::walks::IdleCost;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_harness::allowance::Allowance;
use rumormill_harness::further_failures::{FURTHER_SEARCH_DIVISOR, join_reports};
use rumormill_harness::secret_variables::print_masked_note;
use rumormill_harness::thread_pool::lock;
use rumormill_harness::variables::choose_test_seed;
use rumormill_node::base::text::format_count;
use rumormill_node::rng::Key;
use rumormill_steps::fault::FaultSet as _;
use rumormill_steps::session::lack::{NoVerdict, StepLack};
use rumormill_steps::testing::examination::ReportedFailure;
use rumormill_steps::testing::strategy::further_failures::collect_reports;
use rumormill_steps::testing::strategy::storms;
use rumormill_steps::testing::strategy::test_search::{SearchEnd, TestSearch, run_quietly};

use crate::simulation::host::machine::Machine;
use crate::simulation::os::clocks::describe_counter_clock;
use crate::simulation::os::libc_functions::plain_thread::run_uncaptured;
use crate::simulation::session::Session;
use crate::{Budget, Fault, NetworkFault, Test};

mod coverage;
mod doubts;
mod leftovers;
mod long_outages;
mod own_causes;
pub(crate) mod probes;
mod remedies;
mod report;
mod saved;
mod scenarios;
pub(crate) mod script_driver;
mod shrinking;

use coverage::{describe_slowness, warn_of_low_coverage};
use doubts::warn_of_clock_errors;
use leftovers::find_leftovers;
use long_outages::try_outages;
use own_causes::describe_revision;
use report::{Lack, Report, TestError};
use shrinking::examine_failure;

const CALM_RUN_COUNT: u64 = 4;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(20);

/// Runs a test, and returns the note of its pass.
///
/// # Errors
/// If it does not pass.
pub fn check(test: Test, budget: Budget) -> Result<String, Report> {
    let seed = test.seed.unwrap_or_else(choose_test_seed);
    let mut test = test.seed(seed);
    let mut report = match (check_once(&mut test, budget), describe_counter_clock()) {
        (Ok(note), Some(warning)) => return Ok(format!("{note}\nwarning: {warning}")),
        (Ok(note), None) => return Ok(note),
        (Err(report), _) => report,
    };

    if let Some(first) = report.to_found_failure() {
        let name = test.name.clone();
        let reports = collect_reports(&name, first, |known| report_further_failure(&mut test, known, budget));
        report = Report::of_failures(reports);
    } else if let Some((first, later_files)) = report.to_saved_failure() {
        let reports = [vec![first], report_later_files(&mut test, later_files, budget)].concat();
        report = Report::of_failures(join_reports(&reports));
    }
    report.seed = Some(seed);
    Err(report)
}

/// Like [`check`], but ends at the first failure. `test` keeps what later sessions must know.
fn check_once(test: &mut Test, budget: Budget) -> Result<String, Report> {
    let allowance = Allowance::start(budget);
    let session = Session::open(test.clone());
    let allowance = allowance.until(session.left_over_threads.has_used_share);
    let search = new_search(&session);
    let result = std::thread::scope(|scope| {
        // The thread that reports progress ends when this sender is dropped.
        let (_running, ended) = mpsc::channel();
        scope.spawn(|| report_progress(&session, &search, ended));
        run_uncaptured(|| run_quietly(|| check_stages(&session, &search, budget, allowance)))
    });

    if let Some(revised) = revise_test(&session, &result) {
        drop(session);
        *test = revised;
        return check_once(test, budget);
    }

    let result = result.map(|note| {
        note + &session.sharing.describe_for_pass()
            + &session.left_over_threads.describe_for_pass()
            + describe_revision(&session)
    });
    waive_broken_promise(test, &session);
    Report::conclude(&session, result)
}

/// Searches for a failure that no `known` one explains, and reports it. That search has a session of its own,
/// so that its hints stay apart, and a refusal ends only it.
fn report_further_failure(
    test: &mut Test,
    known: &[KnownFailure],
    budget: Budget,
) -> Option<ReportedFailure> {
    let session = Session::open(test.clone());
    let allowance = Allowance::start(budget).until(session.left_over_threads.has_used_share);
    let search = new_search(&session);
    let error = run_uncaptured(|| {
        run_quietly(|| {
            let calm_failure = try_calm_runs(&session, &search, allowance.start_part(FURTHER_SEARCH_DIVISOR));
            plan_search(&session, &search)?;
            Some(examine_failure(&session, &search.find_further_failure(known, calm_failure, allowance)?))
        })
    })?;

    waive_broken_promise(test, &session);
    Report::conclude(&session, Err::<(), _>(error)).err()?.to_found_failure()
}

/// Retests the files after a saved failure, and returns the reports of those that still fail, too.
/// Each report ends a session, as in [`report_further_failure`].
fn report_later_files(test: &mut Test, mut files: Vec<PathBuf>, budget: Budget) -> Vec<String> {
    let mut reports = Vec::new();
    while !files.is_empty() {
        let session = Session::open(test.clone());
        let result = run_uncaptured(|| run_quietly(|| saved::retest_files(&session, &files, budget)));
        waive_broken_promise(test, &session);

        let failure = Report::conclude(&session, result).err().and_then(|report| report.to_saved_failure());
        let Some((report, later_files)) = failure else { break };
        reports.push(report);
        files = later_files;
    }
    reports
}

/// Lets later sessions ignore the promise that the last run has broken, if any. The judge names only one
/// promise of a run, so that one would hide the others.
fn waive_broken_promise(test: &mut Test, session: &Session) {
    test.waived.extend(lock(&session.findings.deliveries).last_broken);
}

/// Returns the test with which a session must begin again, because its hosts have seen files that a real run
/// has left, because a host needs its destructors to open its files again, or because it has passed without
/// the faults of a host that was slow to sync a file.
fn revise_test<T>(session: &Session, result: &Result<T, TestError>) -> Option<Test> {
    let mut test = session.test.clone();
    if matches!(result, Err(TestError::FailedReopening)) {
        return Some(Test { drops_at_kill: true, ..test });
    }

    test.leftovers.extend(run_uncaptured(|| run_quietly(|| find_leftovers(session))));
    if test.leftovers != session.test.leftovers {
        return Some(test);
    }

    test.syncing_roles = lock(&session.syncing_roles).clone();
    let planned = session.planned_syncing_roles.get()?;
    let has_new_faults = session.outline.roles.iter().any(|role| {
        Fault::ALL.into_iter().any(|it| role.allows(it, &test.syncing_roles) != role.allows(it, planned))
    });
    (has_new_faults && result.is_ok() && session.stop.get().is_none()).then_some(test)
}

/// Prints a line now and then, from which a test that is stopped can be repeated.
fn report_progress(session: &Session, search: &TestSearch, ended: mpsc::Receiver<()>) {
    while ended.recv_timeout(PROGRESS_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let runs = format_count(search.count_runs(), "run");
        let slowness = describe_slowness(session);
        print_masked_note(&format!(
            "`{}` with the seed {} is still running, after {runs}{slowness}",
            session.test.name,
            session.seed()
        ));
    }
}

/// Takes a test through its stages, up to the first that fails. Returns the note of a pass.
fn check_stages(
    session: &Session,
    search: &TestSearch,
    budget: Budget,
    allowance: Allowance,
) -> Result<String, TestError> {
    if let Some(lack) = find_lack_in_setup(session, budget) {
        return Err(TestError::Lack(lack));
    }
    let fixed_count = retest_saved_failures(session, budget)?;

    match search_runs(session, search, allowance).ok_or(TestError::Lack(Lack::Time))? {
        SearchEnd::Pass => {}
        SearchEnd::Fail(run) => return Err(examine_failure(session, &run)),
        SearchEnd::TooFewVerdicts(scenario) => return Err(examine_unknown(session, search, &scenario)),
    }
    if let Some(lack) = find_lack(session) {
        return Err(TestError::Lack(lack));
    }

    let outages = try_outages(session, search, budget).map_err(|run| examine_failure(session, &run))?;
    let repetition_warning = check_repetition(session, search)?;
    check_no_lost_failure(session)?;

    let mut note = describe_pass(session, search, fixed_count);
    note += outages.describe_omission();
    note += &search.describe_faults();
    note += &search.describe_caveats(repetition_warning.as_slice());
    note += &warn_of_low_coverage(session, search, allowance);
    note += &warn_of_clock_errors(session, search);
    Ok(note)
}

/// Returns why a test can prove nothing whatever its runs show: it has no budget, or checks nothing.
fn find_lack_in_setup(session: &Session, budget: Budget) -> Option<Lack> {
    if matches!(budget, Budget::Cases(0) | Budget::Seconds(0)) {
        return Some(Lack::Budget);
    }

    let has_checks = session.outline.roles.iter().any(|role| role.has_checks || !role.steps.is_empty());
    if !has_checks && session.outline.channels.is_empty() {
        return Some(Lack::Checks);
    }
    None
}

/// Retests the saved failures, and returns how many of them are fixed.
fn retest_saved_failures(session: &Session, budget: Budget) -> Result<u64, TestError> {
    let fixed_count = saved::retest_all(session, budget)?;

    // A retest also makes runs whose failures it does not count.
    if !session.test.allows_unrepeatable_runs {
        lock(&session.findings.first_failure).take();
    }
    Ok(fixed_count)
}

/// Fails if any run has failed although no stage has reported it, because it did not fail again.
fn check_no_lost_failure(session: &Session) -> Result<(), TestError> {
    let has_failed = lock(&session.findings.first_failure).is_some();
    if has_failed { Err(to_lost_failure(session)) } else { Ok(()) }
}

fn new_search(session: &Session) -> TestSearch {
    let usual = scenarios::to_usual(session);
    TestSearch::new(storms::<Machine>(&usual.to_concise_json()), scenarios::draw_further_run)
}

/// Makes the first runs without faults, and then searches with faults for as long as the budget allows.
/// Returns `None` if that search cannot be planned.
fn search_runs(session: &Session, search: &TestSearch, allowance: Allowance) -> Option<SearchEnd> {
    let calm_failure = try_calm_runs(session, search, allowance);
    plan_search(session, search)?;
    Some(match calm_failure {
        Some(run) => SearchEnd::Fail(Box::new(run)),
        None => search.run(allowance, draw_cycle(session)),
    })
}

/// Prepares the search with faults, after the first runs without them.
/// Returns `None` if not even one run has ended, or if the test must begin again without some files.
fn plan_search(session: &Session, search: &TestSearch) -> Option<()> {
    if search.count_runs() == 0 || !find_leftovers(session).is_empty() {
        return None;
    }

    session.planned_syncing_roles.get_or_init(|| lock(&session.syncing_roles).clone());
    search.plan(scenarios::to_plan(session));
    lock(&session.findings.counts).forget_steps();
    Some(())
}

/// Returns the cycle of seeds with which the search of a test begins.
fn draw_cycle(session: &Session) -> u32 {
    Key::new(session.seed(), "hosts").stream().next_word() as u32
}

/// Makes the first runs, which have no faults, and returns one that fails.
/// The very first also measures what idle time costs.
fn try_calm_runs(session: &Session, search: &TestSearch, allowance: Allowance) -> Option<FailingRun> {
    let seed = u64::from(draw_cycle(session)) * CALM_RUN_COUNT;

    // What the retest of a saved failure has measured does not count.
    lock(&session.measured_idle_cost).take();
    let failing = search.try_run(scenarios::to_measuring(session, seed), allowance);
    // A run that does not even reach its end is costly.
    session.idle_cost.get_or_init(|| lock(&session.measured_idle_cost).unwrap_or(IdleCost::High));

    // Costly hosts get their further runs without faults later, as a part of their first cases.
    if failing.is_some() || session.idle_cost() == IdleCost::High {
        return failing;
    }
    (1..CALM_RUN_COUNT)
        .find_map(|number| search.try_run(scenarios::to_calm(session, seed + number), allowance))
}

/// Returns why the steps so far prove nothing, if so.
fn find_lack(session: &Session) -> Option<Lack> {
    StepLack::find(session).map(Lack::Steps)
}

/// Makes one run with faults twice. The error says that it fails, or that its events differ although the test
/// does not allow that. Returns a warning if only its bytes differ.
fn check_repetition(session: &Session, search: &TestSearch) -> Result<Option<String>, TestError> {
    let protocol = of::<Machine>();
    let scenario = &scenarios::to_comparable(&scenarios::to_stormy(session, session.seed()));
    let (first, repetition) = repeat_run(protocol, scenario);
    search.add_run(scenario, &first);
    if first.verdict == Verdict::Fail {
        return Err(examine_failure(session, &FailingRun::new(scenario.clone(), first)));
    }

    match repetition {
        _ if session.test.allows_unrepeatable_runs => return Ok(None),
        Repetition::Same => return Ok(None),
        Repetition::OtherBytes(warning) => return Ok(Some(warning)),
        Repetition::OtherEvents => {}
    }

    let _names = show_role_names(protocol, scenario);
    let difference = find_differing_event(&|observer| _ = protocol.run(scenario, None, Some(observer)));
    Err(TestError::Unrepeatable(difference))
}

fn has_reached_event_limit(problems: &[Problem]) -> bool {
    problems.iter().any(|problem| ProblemKind::of(problem) == Some(ProblemKind::MaxEvents))
}

/// Returns the error for a failure that has not happened again when its run was repeated.
fn to_lost_failure(session: &Session) -> TestError {
    let problem = lock(&session.findings.first_failure).clone();
    TestError::UnrepeatedFailure(problem.unwrap_or_else(|| "A run has not ended".to_owned()))
}

/// Returns the error of a search in which too many runs are like this one, which has no verdict.
fn examine_unknown(session: &Session, search: &TestSearch, scenario: &Scenario) -> TestError {
    let problems = of::<Machine>().run_for(scenario, &[]).problems;
    if has_reached_event_limit(&problems) {
        return TestError::Lack(Lack::Events);
    }
    let cause = NoVerdict::of(&problems);
    TestError::TooFewVerdicts { cause, tried: describe_runs(session, search) }
}

/// Returns a text such as "812 runs; `get` of `app`: 950 ok, 41 unknown".
fn describe_runs(session: &Session, search: &TestSearch) -> String {
    format_count(search.count_runs(), "run") + &lock(&session.findings.counts).describe()
}

/// Says in one line what a test that has passed has tried and left out.
fn describe_pass(session: &Session, search: &TestSearch, fixed_count: u64) -> String {
    let name = &session.test.name;
    let seed = session.seed();
    let mut text = format!("`{name}` with the seed {seed} passed {}", describe_runs(session, search));
    if fixed_count > 0 {
        text += &format!("; it retested {}", format_count(fixed_count, "saved failure"));
    }

    let mut untried = list_untried_host_faults(session);
    let of_network = NetworkFault::ALL.iter().filter(|fault| !session.outline.faults.contains(fault));
    untried.extend(of_network.map(|fault| format!("NetworkFault::{fault:?}")));
    if !untried.is_empty() {
        text += &format!("; it does not try {} (use `with_faults`)", untried.join(", "));
    }

    if session.has_threads.load(Ordering::Relaxed) {
        text += "; nothing preempts a thread or a closure of `spawn_blocking`, so it has tried their races \
            only where they wait";
    }
    text
}

/// Returns texts such as "Fault::Kill, Pause of `app` or `db`" for the faults that roles do not allow.
/// Faults that the same roles rule out share a text.
fn list_untried_host_faults(session: &Session) -> Vec<String> {
    let mut groups: Vec<(String, Vec<String>)> = Vec::new();
    for fault in Fault::ALL {
        let spared = session.list_spared_roles(fault).into_iter();
        let roles = spared.map(|role| format!("`{role}`")).collect::<Vec<_>>().join(" or ");
        if roles.is_empty() {
            continue;
        }

        match groups.iter_mut().find(|(others, _)| *others == roles) {
            Some((_, faults)) => faults.push(format!("{fault:?}")),
            None => groups.push((roles, vec![format!("Fault::{fault:?}")])),
        }
    }
    groups.iter().map(|(roles, faults)| format!("{} of {roles}", faults.join(", "))).collect()
}
