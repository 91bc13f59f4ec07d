//! A test of hosts as the driver sees it, and what surrounds that: its output is not captured, a refusal
//! replaces its result, and it begins again if it has learned something about its hosts.

use std::sync::atomic::Ordering;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_harness::allowance::Allowance;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::replay_request::release_file;
use rumormill_harness::thread_pool::lock;
use rumormill_harness::variables::choose_test_seed;
use rumormill_node::rng::Key;
use rumormill_node::time::Span;
use rumormill_steps::fault::FaultSet as _;
use rumormill_steps::judge::overload::draw_overload;
use rumormill_steps::search::determinism::{Repetition, find_differing_event, repeat_run};
use rumormill_steps::search::protocol::role_names::show_role_names;
use rumormill_steps::search::reduction::{FailingRun, ReductionStage, StageLimit};
use rumormill_steps::search::walks::IdleCost;
use rumormill_steps::session::ChannelPromise;
use rumormill_steps::testing::driver::{self, Conclusion, Pass, TestKind};
use rumormill_steps::testing::examination::{Examination, ReportedFailure};
use rumormill_steps::testing::search::{Search, run_quietly};

use crate::simulation::host::subject::open_session;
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
mod scenarios;
pub(crate) mod script_driver;
mod shrinking;

use coverage::describe_slowness;
use doubts::warn_of_clock_errors;
use leftovers::find_leftovers;
use long_outages::try_outages;
use own_causes::{describe_revision, find_own_cause};
use report::{Lack, Report, TestError, take_hint_rows};

const CALM_RUN_COUNT: u64 = 4;

/// Runs a test, and returns the note of its pass. That is empty if the replay of another test has skipped it.
///
/// # Errors
/// If it does not pass.
pub fn check(test: Test, budget: Budget) -> Result<String, Report> {
    let seed = test.seed.unwrap_or_else(choose_test_seed);
    let session = open_session(test.seed(seed));
    let result = check_session(&session, budget);
    if let Some(revised) = revise_test(&session, &result) {
        drop(session);
        release_file();
        return check(revised, budget);
    }

    match Report::conclude(&session, result) {
        Ok(note) => Ok(note.unwrap_or_default()),
        Err(report) => Err(report.with_seed(seed)),
    }
}

fn check_session(session: &Session, budget: Budget) -> Result<Option<String>, TestError> {
    let has_checks = session.outline.roles.iter().any(|role| role.has_checks || !role.steps.is_empty());
    if !has_checks && session.outline.channels.is_empty() && session.machines.invariant_names.is_empty() {
        return Err(TestError::Lack(Lack::Checks));
    }

    let search = new_search(session);
    run_uncaptured(|| run_quietly(|| driver::check(session, &search, budget)))
}

fn new_search(session: &Session) -> Search<'_> {
    let mut search = Search::new(session.protocol(), scenarios::to_usual(session), scenarios::OPEN_SETTINGS);
    search.add_further_runs(|seed| scenarios::to_faultless(session, seed));
    search.add_further_runs(|seed| {
        draw_overload(session, || scenarios::to_idle(session, Span::from_secs(1)), seed)
    });
    search
}

impl TestKind for Session {
    type Error = TestError;

    fn session(&self) -> Option<&dyn rumormill_steps::session::Session> {
        Some(self)
    }

    fn choose_cycle(&self) -> Option<u32> {
        Some(draw_cycle(self))
    }

    fn to_title(&self, failing: &Scenario) -> String {
        format!("`{}` with the seed {}", failing.name, self.seed())
    }

    fn find_seed(&self) -> Option<u64> {
        Some(self.seed())
    }

    fn describe_slowness(&self) -> String {
        describe_slowness(self)
    }

    fn keeps_going(&self) -> bool {
        self.test.keeps_going
    }

    fn restrict(&self, allowance: Allowance) -> Allowance {
        allowance.until(self.left_over_threads.has_used_share)
    }

    fn update_saved_run(&self, _: &Search<'_>, saved: &mut Scenario) {
        // The certificates of the test may be newer than the file.
        saved.start_date = Some(self.start_date);
        scenarios::upgrade_engine_12(saved);
    }

    /// Makes the runs without faults, by which the search is planned.
    fn make_first_runs(
        &self,
        search: &Search<'_>,
        allowance: Allowance,
    ) -> Result<Option<FailingRun>, TestError> {
        // A retest also makes runs whose failures it does not count.
        if !self.test.allows_unrepeatable_runs {
            lock(&self.findings.first_failure).take();
        }
        let failing = try_calm_runs(self, search, allowance);
        if search.count_runs() == 0 {
            return Err(TestError::Lack(Lack::Time));
        }
        check_no_leftovers(self)?;

        self.planned_syncing_roles.get_or_init(|| lock(&self.syncing_roles).clone());
        search.set_plan(scenarios::to_plan(self));
        Ok(failing)
    }

    fn check_cause(&self, failing: &FailingRun) -> Result<(), TestError> {
        if let Some(error) = find_own_cause(self, &failing.scenario) {
            return Err(error);
        }
        // The limit on events is no failure, because a right system may be that busy, too.
        if has_reached_event_limit(&failing.summary.problems) {
            return Err(TestError::Lack(Lack::Events));
        }
        check_no_leftovers(self)
    }

    fn limit_shrinking(&self, _: Allowance) -> impl Fn(ReductionStage) -> bool {
        shrinking::start_limit(self, shrinking::SHRINK_TIME)
    }

    fn report(
        &self,
        _: &Search<'_>,
        examination: Examination<'_>,
        limit: StageLimit<'_>,
    ) -> Result<ReportedFailure, TestError> {
        let mut failure = shrinking::report(self, examination, limit);
        failure.report += &take_hint_rows(self)?;
        Ok(failure)
    }

    fn advise(&self, _: &Search<'_>, scenario: &Scenario) -> Result<String, TestError> {
        remedies::advise(self, scenario);
        take_hint_rows(self)
    }

    fn explain_lost_failure(&self, _: &FailingRun) -> TestError {
        to_lost_failure(self)
    }

    fn explain_unknown(&self, search: &Search<'_>, scenario: &Scenario, _: &str) -> TestError {
        if has_reached_event_limit(&self.protocol().run_for(scenario, &[]).problems) {
            return TestError::Lack(Lack::Events);
        }
        driver::TestError::Lack(driver::find_lack_of_verdicts(self.session(), search, scenario)).into()
    }

    /// Makes the runs with very long outages, and one run with faults twice.
    fn conclude(&self, search: &Search<'_>, allowance: Allowance) -> Result<Conclusion, TestError> {
        let _quiet = QuietThread::begin();
        let outages = match try_outages(self, search, allowance.budget()) {
            Ok(outages) => outages,
            Err(failing) => return Ok(Conclusion::Failure(failing)),
        };

        let scenario = scenarios::to_comparable(&scenarios::to_stormy(self, self.seed()));
        let (first, repetition) = repeat_run(self.protocol(), &scenario);
        search.add_run(&scenario, &first);
        if first.verdict == Verdict::Fail {
            return Ok(Conclusion::Failure(Box::new(FailingRun::new(scenario, first))));
        }
        let warning = judge_repetition(self, &scenario, repetition)?;

        // Any run may have failed although no stage has reported it, because it did not fail again.
        if lock(&self.findings.first_failure).is_some() {
            return Err(to_lost_failure(self));
        }

        let mut pass = to_pass(self, search, allowance);
        pass.remarks += outages.describe_omission();
        pass.warnings.extend(warning);
        Ok(Conclusion::Pass(pass))
    }

    /// Goes on in a session of its own, so that its hints stay apart, and a refusal ends only it.
    fn go_on<R>(
        &self,
        _: &Search<'_>,
        waived: &[ChannelPromise],
        work: impl FnOnce(&Session, &Search<'_>) -> R,
    ) -> R {
        let session = open_session(Test { waived: waived.into(), ..self.test.clone() });
        work(&session, &new_search(&session))
    }
}

/// Returns an error if the hosts have seen files that a real run has left.
fn check_no_leftovers(session: &Session) -> Result<(), TestError> {
    if find_leftovers(session).is_empty() { Ok(()) } else { Err(TestError::Leftovers) }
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

/// Returns the cycle of seeds with which the search of a test begins.
fn draw_cycle(session: &Session) -> u32 {
    Key::new(session.seed(), "hosts").stream().next_word() as u32
}

/// Makes the first runs, which have no faults, and returns one that fails.
/// The very first also measures what idle time costs.
fn try_calm_runs(session: &Session, search: &Search<'_>, allowance: Allowance) -> Option<FailingRun> {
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

/// Returns an error if the two runs of a scenario had other events, although the test does not allow that.
/// Returns a warning if only their bytes differ.
fn judge_repetition(
    session: &Session,
    scenario: &Scenario,
    repetition: Repetition,
) -> Result<Option<String>, TestError> {
    let protocol = session.protocol();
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

/// Says what a test that has passed has tried and left out.
fn to_pass(session: &Session, search: &Search<'_>, allowance: Allowance) -> Pass {
    let runs = driver::describe_runs(Some(session), search);
    let mut pass =
        Pass { tried: format!("with the seed {} passed {runs}", session.seed()), ..Pass::default() };

    let mut untried = list_untried_host_faults(session);
    let of_network = NetworkFault::ALL.iter().filter(|fault| !session.outline.faults.contains(fault));
    untried.extend(of_network.map(|fault| format!("NetworkFault::{fault:?}")));
    if !untried.is_empty() {
        pass.untried = Some(format!("{} (use `with_faults`)", untried.join(", ")));
    }

    if session.has_threads.load(Ordering::Relaxed) {
        pass.remarks += "; nothing preempts a thread or a closure of `spawn_blocking`, so it has tried their races \
            only where they wait";
    }

    // A budget of cases makes the same runs however fast they are.
    if allowance.is_timed() && !search.warn_of_low_coverage().is_empty() {
        pass.ending += &describe_slowness(session);
    }
    pass.ending += &warn_of_clock_errors(session, search);
    pass.ending += &session.sharing.describe_for_pass();
    pass.ending += &session.left_over_threads.describe_for_pass();
    pass.ending += describe_revision(session);
    pass.ending.extend(describe_counter_clock().map(|warning| format!("\nwarning: {warning}")));
    pass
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
