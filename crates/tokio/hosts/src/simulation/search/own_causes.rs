//! Repeats a failing run in other ways, to rule out that the simulation itself has caused its failure.

use std::sync::atomic::Ordering;
use std::time::Duration;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::lock;

use super::report::TestError;
use super::scenarios::with_flag;
use crate::simulation::os::outside_threads::count_timed_sleeps;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::{Hint, Refusal};
use crate::simulation::session::stop::Stop;

/// The real time in which a thread outside the hosts that polls for work is expected to sleep again.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The line that a pass adds after [`TestError::FailedReopening`].
const REOPENING_NOTE: &str = "\nnote: a host could open its files again only after the destructors of its killed \
    process, as if a static listed them. So those run at each kill, and a check may see what they do";

/// Returns the error that replaces the failure of a run, if the code under test is not its cause.
pub(super) fn find_own_cause(session: &Session, scenario: &Scenario) -> Option<TestError> {
    let first_failure = lock(&session.findings.first_failure).clone();
    let error = match session.stop.get().or_else(|| find_wait_for_outside_thread(session, scenario)) {
        Some(stop) => Some(TestError::Stop(stop)),
        None => try_destructors_at_kill(session, scenario),
    };
    *lock(&session.findings.first_failure) = first_failure;
    error
}

pub(super) fn describe_revision(session: &Session) -> &'static str {
    if session.test.drops_at_kill { REOPENING_NOTE } else { "" }
}

/// Repeats a run with the destructors at each kill. Statics outlive a kill, unlike those of a real process,
/// so the test must go on that way if a host cannot open its files otherwise. Any other cure only gets a
/// hint, because it may hide a bug.
fn try_destructors_at_kill(session: &Session, scenario: &Scenario) -> Option<TestError> {
    let has_faults =
        !scenario.faults.is_empty() || !scenario.deviations.is_empty() || scenario.nemesis.is_some();
    let has_failed_reopening = session.has_failed_reopening.swap(false, Ordering::Relaxed);
    let may_have_ended_process = has_faults || has_failed_reopening;
    if session.test.drops_at_kill || !may_have_ended_process {
        return None;
    }

    let verdict = session.protocol().run_for(&with_flag(scenario, "drops_at_kill"), &[]).verdict;
    if session.stop.take_if_local().is_some() {
        return None;
    }

    // Any run of the session may have set the flag. So this scenario must set it again without the
    // destructors, after it has not set it with them.
    let is_reopening_cured = has_failed_reopening && !session.has_failed_reopening.load(Ordering::Relaxed);
    if is_reopening_cured {
        session.protocol().run_for(scenario, &[]);
        if session.has_failed_reopening.load(Ordering::Relaxed) {
            return Some(TestError::FailedReopening);
        }
    }

    let is_cured = verdict != Verdict::Fail;
    if is_cured && session.protocol().run_for(scenario, &[]).verdict == Verdict::Fail {
        session.add_hint(Hint::Destructors);
    }
    None
}

/// Repeats a failing run patiently if a thread outside the hosts may work for them, because virtual time does
/// not wait for that thread. Returns the refusal if the thread wakes a host then, or if the run passes.
fn find_wait_for_outside_thread(session: &Session, scenario: &Scenario) -> Option<Stop> {
    let handoffs = &session.sharing.handoffs;
    let host = handoffs.find_first_host();
    if host.is_none() && !is_outside_thread_polling() {
        return None;
    }

    let verdict = handoffs.run_patiently(|| session.protocol().run_for(scenario, &[])).verdict;
    match host {
        Some(host) if verdict != Verdict::Fail && !session.test.allows_unrepeatable_runs => {
            let callers = handoffs.list_first_callers();
            Some(session.stop.get_or_init(|| Stop::Refusal { host, refusal: Refusal::OutsideWait, callers }))
        }
        Some(_) | None => session.stop.get(),
    }
}

/// Returns whether a thread outside the hosts has slept for a fixed time before, and soon does so again.
fn is_outside_thread_polling() -> bool {
    let earlier_count = count_timed_sleeps();
    if earlier_count > 0 {
        std::thread::park_timeout(MAX_POLL_INTERVAL);
    }
    count_timed_sleeps() > earlier_count
}
