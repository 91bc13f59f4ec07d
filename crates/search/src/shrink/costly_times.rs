//! Simplifies the times of a system in few candidates, because each costs a boot.
//!
//! One candidate takes all idle time away at once. Others are tried only if a reader would notice the gain.
//! With every small step, the times would take more runs than all requests and faults.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::network::NetworkConfig;

use super::times::{MILLISECOND, min_gap, start_times, storm_end, with_gaps};

/// The least shift of a time that is worth a run. The margins of an episode are shorter.
const LEAST_SHIFT: Span = Span::from_millis(250);

/// The least factor by which a short fault must become shorter to be worth a run.
const LEAST_FACTOR: u64 = 4;

/// Returns the scenario of a system with the shortest gaps, and with the default network, on which a request
/// fits into such a gap. Returns `None` for other scenarios, and if the gaps are that short already.
pub(super) fn without_idle_time(scenario: &Scenario) -> Option<Scenario> {
    if !scenario.traits.boots() {
        return None;
    }
    let squeezed = with_gaps(scenario, |index, length| length.min(min_gap(scenario, index)))?;
    Some(Scenario { network: NetworkConfig::default(), ..squeezed })
}

/// Returns whether a candidate with the same requests and faults is worth its run.
///
/// Only the candidates of a system are ever skipped, because each costs a boot. One is skipped if the most by
/// which it reduces a time or a duration is from 1 ms up to `LEAST_SHIFT`, and no fault becomes much shorter.
pub(super) fn is_worth_a_run(scenario: &Scenario, candidate: &Scenario) -> bool {
    if !scenario.traits.boots() {
        return true;
    }

    let times = list_times(scenario).into_iter().zip(list_times(candidate));
    let max_shift = times.map(|(old, new)| old.since(new)).max().unwrap_or_default();
    // A candidate that shifts less than 1 ms is run: it rounds times, or simplifies something else.
    let is_small_shift = (MILLISECOND..LEAST_SHIFT).contains(&max_shift);
    !is_small_shift || scenario.faults.iter().zip(&candidate.faults).any(is_much_shorter)
}

/// Returns the times of a scenario, and the lengths of its faults as if each began at 0 s.
fn list_times(scenario: &Scenario) -> Vec<Time> {
    let mut times = start_times(scenario);
    times.extend(scenario.faults.iter().map(|fault| Time::from_nanos(fault.lasts.map_or(0, Span::as_nanos))));
    times.extend(storm_end(scenario));
    times
}

fn is_much_shorter((old, new): (&Fault, &Fault)) -> bool {
    let (Some(old), Some(new)) = (old.lasts, new.lasts) else { return false };
    new.as_nanos() < old.as_nanos() / LEAST_FACTOR
}

#[cfg(test)]
pub(super) mod tests {
    use rumormill_engine::scenario::document::Document;

    use rumormill_engine::scenario::traits::Traits;

    use super::*;

    /// Returns a system with one request, and one kill that begins at 0 s.
    pub(crate) fn to_system(request_at: &str, kill_for: &str) -> Scenario {
        let scenario = serde_json::json!({
            "name": "-",
            "nodes": 1,
            "protocol": {"requests": {}},
            "workload": {"requests": {"time_limit": "2s"}},
            "operations": [{"at": request_at, "node": "n0", "request": {}}],
            "faults": [{"at": "0s", "for": kill_for, "fault": {"kill": ["n0"]}}],
            "system": {},
        });
        let read = Document::parse("a system", &scenario.to_string()).unwrap().root().read().unwrap();
        Scenario { traits: Traits::OF_SYSTEMS, ..read }
    }

    #[test]
    fn a_system_tries_large_shifts_rounding_and_much_shorter_faults() {
        let scenario = to_system("400.5ms", "200ms");
        let is_tried = |request_at, kill_for| is_worth_a_run(&scenario, &to_system(request_at, kill_for));
        assert!(is_tried("0s", "200ms"));
        assert!(is_tried("400ms", "200ms"));
        assert!(is_tried("400.5ms", "1ms"));
        assert!(!is_tried("300ms", "200ms"));
        assert!(!is_tried("400.5ms", "100ms"));
    }

    #[test]
    fn without_idle_time_a_fault_still_spans_its_request() {
        let short = without_idle_time(&to_system("400ms", "1s")).unwrap();
        assert_eq!(short.operations.as_ref().unwrap()[0].at, Time::ZERO + MILLISECOND);
        assert_eq!(short.faults[0].lasts, Some(Span::from_millis(2)));
        assert!(without_idle_time(&short).is_none());
    }
}
