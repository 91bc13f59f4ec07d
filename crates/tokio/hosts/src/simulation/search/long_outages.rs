//! Runs with one outage that outlasts the timeouts of TCP. The other runs have outages of at most ten
//! minutes.
//!
//! Such a run is cheap if the hosts wait in silence, and takes minutes if they have short timers. So these
//! runs are limited by their events, and a test that cannot afford one says so.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::allowance::Allowance;
use rumormill_node::time::Span;
use rumormill_steps::search::Summary;
use rumormill_steps::search::reduction::FailingRun;
use rumormill_steps::testing::search::Search;

use super::has_reached_event_limit;
use super::scenarios::{to_idle, to_very_long_outage};
use crate::simulation::session::Session;
use crate::{Budget, NetworkFault};

/// The lengths of the runs in seconds. The outage takes about three quarters, so it outlasts retransmissions
/// (925 s), and in the longest run also the default keepalive (7,875 s).
const LENGTHS: [u64; 4] = [1_400, 1_400, 1_400, 12_000];

/// The events that these runs get for each second and for each case of a budget.
const EVENTS_PER_SECOND: u64 = 3_000;
const EVENTS_PER_CASE: u64 = 2_000;

/// They follow a budget of seconds, and are abandoned after this fraction of it.
const OVERTIME_DIVISOR: u32 = 10;

/// The events that one run may have even with a small budget.
const MIN_EVENT_LIMIT: u64 = 60_000;

/// The events for which even the shortest run counts, so that a budget allows few runs of idle hosts.
const MIN_RUN_COST: u64 = 500;

/// The time of the run that shows how busy the hosts are without steps.
const IDLE_SECONDS: u64 = 20;

/// What the very long outages of a test have shown.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum OutageResult {
    RuledOut,
    TooCostly,
    /// Some runs have ended, but none with a verdict.
    Unproven,
    Survived,
}

impl OutageResult {
    /// Returns what the note of a pass says about these runs. It is empty unless they have proved nothing.
    pub(super) fn describe_omission(self) -> &'static str {
        match self {
            OutageResult::RuledOut | OutageResult::Survived => "",
            OutageResult::TooCostly => {
                "; its hosts are too busy for an outage that outlasts TCP's 925 s (raise the budget)"
            }
            OutageResult::Unproven => "; no run with an outage that outlasts TCP's 925 s had a verdict",
        }
    }
}

/// Makes runs until their share of the budget is used up. The error is the first one that fails.
pub(super) fn try_outages(
    session: &Session,
    search: &Search<'_>,
    budget: Budget,
) -> Result<OutageResult, Box<FailingRun>> {
    if !session.outline.faults.contains(&NetworkFault::LongOutage) {
        return Ok(OutageResult::RuledOut);
    }

    let total_events = to_event_budget(budget);
    let allowance = Allowance::start(to_overtime(budget));
    let max_events = total_events.max(MIN_EVENT_LIMIT);
    let lengths = list_affordable_lengths(session, search, max_events, allowance)?;

    // The best result of any run counts.
    let mut outage_result = OutageResult::TooCostly;
    let mut event_count = 0;
    for (number, seconds) in (0..).zip(lengths.into_iter().cycle()) {
        let seed = session.seed().wrapping_add(number);
        let scenario = to_very_long_outage(session, Span::from_secs(seconds), seed);
        let Some(summary) = try_run(session, search, scenario, max_events, allowance)? else { break };
        if summary.verdict == Verdict::Pass {
            outage_result = OutageResult::Survived;
        } else if outage_result == OutageResult::TooCostly {
            outage_result = OutageResult::Unproven;
        }

        event_count += summary.counters.events.max(MIN_RUN_COST);
        if event_count >= total_events {
            break;
        }
    }
    Ok(outage_result)
}

/// Returns the number of events after which no further run begins.
fn to_event_budget(budget: Budget) -> u64 {
    match budget {
        Budget::Cases(count) => EVENTS_PER_CASE * u64::from(count),
        Budget::Seconds(seconds) => EVENTS_PER_SECOND * u64::from(seconds),
        _ => MIN_EVENT_LIMIT,
    }
}

/// Returns the budget that these runs get after the search has spent that of the test.
fn to_overtime(budget: Budget) -> Budget {
    match budget {
        Budget::Seconds(seconds) => Budget::Seconds(seconds / OVERTIME_DIVISOR),
        _ => budget,
    }
}

/// Makes a short run without steps, and returns those `LENGTHS` in which hosts that are as busy stay within
/// `max_events`. The error is that run, if it fails.
fn list_affordable_lengths(
    session: &Session,
    search: &Search<'_>,
    max_events: u64,
    allowance: Allowance,
) -> Result<Vec<u64>, Box<FailingRun>> {
    // Hosts that exceed this limit cannot afford even the shortest length.
    let max_idle_events = max_events * IDLE_SECONDS / LENGTHS[0];
    let scenario = to_idle(session, Span::from_secs(IDLE_SECONDS));
    let Some(idle) = try_run(session, search, scenario, max_idle_events, allowance)? else {
        return Ok(Vec::new());
    };

    let is_affordable = |seconds: &u64| idle.counters.events * seconds <= max_events * IDLE_SECONDS;
    Ok(LENGTHS.into_iter().filter(is_affordable).collect())
}

/// Makes and counts a run. Returns `None` if its events or the time were used up first.
fn try_run(
    session: &Session,
    search: &Search<'_>,
    scenario: Scenario,
    max_events: u64,
    allowance: Allowance,
) -> Result<Option<Summary>, Box<FailingRun>> {
    let limited = Scenario { max_events, ..scenario.clone() };
    let Some(summary) = allowance.spend(|| session.protocol().run_for(&limited, &[])) else {
        return Ok(None);
    };
    if has_reached_event_limit(&summary.problems) {
        return Ok(None);
    }

    search.add_run(&scenario, &summary);
    if summary.verdict == Verdict::Fail {
        return Err(Box::new(FailingRun::new(scenario, summary)));
    }
    Ok(Some(summary))
}
