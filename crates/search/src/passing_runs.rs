//! Repeats a failing run for its diagram, and finds passing runs that are close to it. The diagram then shows
//! what only the failing run has.

use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::{Cause, Observer, TraceEvent};
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::QuietThread;

use crate::explicit::with_fired_faults;
use crate::judging::Summary;
use crate::protocol::Protocol;
use crate::shrink::{has_faults, without_faults};
use crate::views::add_views;

/// A scenario that lists more requests than this probably fails without any one of them, so that is not
/// tried.
const MAX_LISTED_REQUESTS: usize = 32;
/// How long a node is down in a harmless restart.
const DOWNTIME: Span = Span::from_millis(1);

/// Runs a scenario with a focused timeline. Nodes in Rust run twice: the first run counts the events up to
/// the failure, so that the second one can pass over those that are long before it.
pub fn run_with_timeline(protocol: &dyn Protocol, scenario: &Scenario, timeline: &mut Timeline) -> Summary {
    struct EventCounter {
        until: Time,
        count: u64,
        /// The number of events before the instant `until`.
        earlier_count: u64,
    }

    impl Observer for EventCounter {
        fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
            // After a flood, the messages in flight alone would fill the part that is kept.
            if matches!(event, TraceEvent::Drop(_, Cause::UnderWay, _)) {
                return;
            }

            self.count += u64::from(now <= self.until);
            self.earlier_count += u64::from(now < self.until);
        }
    }

    if !scenario.traits.is_costly() {
        let mut counter = EventCounter { until: timeline.end(), count: 0, earlier_count: 0 };
        protocol.run(scenario, None, Some(&mut counter));
        timeline.expect_events(if timeline.ends_in_livelock() {
            counter.earlier_count
        } else {
            counter.count
        });
    }

    protocol.run(scenario, None, Some(timeline))
}

/// Adds the events of a similar run that passes, a neighbour, to the timeline of a failing run.
/// This usually takes one run, and at most three.
///
/// The neighbour is the scenario without faults. If that fails or is the failing scenario itself, the last
/// request that the evidence cites is removed, too. If a server has logged much at a restart, one more run
/// shows what it logs at a harmless restart. The timeline of replicas also gets their views.
pub fn add_neighbours(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
    timeline: &mut Timeline,
) {
    timeline.has_duplicates = summary.counters.duplicated > 0;
    if summary.verdict != Verdict::Fail {
        return;
    }

    add_views(protocol, scenario, summary, timeline);
    if !timeline.needs_neighbours() {
        return;
    }

    let _quiet = QuietThread::begin();

    // A system file draws its requests from the whole scenario, so they are written out first.
    let failing = with_fired_faults(scenario, summary);
    let failing = protocol.resolve(&failing).unwrap_or_else(|| failing.into_owned());
    let calm = Scenario { nemesis: None, ..without_faults(&failing) };
    let has_faults = !summary.faults.is_empty() || has_faults(&Scenario { faults: Vec::new(), ..failing });
    let shorter = without_last_cited(&calm, summary);
    let distinct_calm = if has_faults { Some(calm) } else { None };

    for neighbour in distinct_calm.into_iter().chain(shorter) {
        let Some((storm_end, events)) = run_if_passing(protocol, &neighbour, timeline) else { continue };
        timeline.set_passing_run(events);
        add_harmless_restarts(protocol, neighbour, storm_end, timeline);
        return;
    }
}

/// Tells the timeline what servers log at a restart that does no harm.
///
/// The servers that logged much at a restart of the failing run are killed briefly, just before `storm_end`
/// of the `passing` scenario. The events of that run are used only if it still passes.
fn add_harmless_restarts(
    protocol: &dyn Protocol,
    passing: Scenario,
    storm_end: Time,
    timeline: &mut Timeline,
) {
    let nodes = timeline.find_talkative_restarts();
    if nodes.is_empty() {
        return;
    }

    let at = Time::from_nanos(storm_end.as_nanos().saturating_sub(DOWNTIME.as_nanos()));
    let faults = vec![Fault { at, lasts: Some(DOWNTIME), fault: FaultKind::Kill(nodes) }];
    if let Some((_, events)) = run_if_passing(protocol, &Scenario { faults, ..passing }, timeline) {
        timeline.set_harmless_restarts(events);
    }
}

/// Runs a neighbour of the `failing` run. If it passes, returns the end of its storm and its timeline.
fn run_if_passing(
    protocol: &dyn Protocol,
    neighbour: &Scenario,
    failing: &Timeline,
) -> Option<(Time, Timeline)> {
    // A focused timeline keeps the end of a long run, as that of the failing run does.
    let mut events = Timeline::focused(&Focus::default());
    events.packets = failing.packets.as_ref().map(|packets| packets.to_empty());
    let summary = run_with_timeline(protocol, neighbour, &mut events);
    if summary.verdict == Verdict::Pass { Some((summary.storm_end, events)) } else { None }
}

/// Returns the scenario without the last of its listed requests that the evidence of the failure cites.
/// Returns `None` if none is cited, or if the scenario lists more than `MAX_LISTED_REQUESTS`.
fn without_last_cited(scenario: &Scenario, summary: &Summary) -> Option<Scenario> {
    let listed = scenario.operations.as_ref().filter(|listed| listed.len() <= MAX_LISTED_REQUESTS)?;
    let last = summary.evidence()?.operations.iter().rfind(|cited| cited.index < listed.len())?;
    let mut operations = listed.clone();
    operations.remove(last.index);
    Some(Scenario { operations: Some(operations), ..scenario.clone() })
}
