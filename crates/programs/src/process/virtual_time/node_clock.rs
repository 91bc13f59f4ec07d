//! The two clocks of a node that runs a traced program, as the `skew` faults of a run set them.
//!
//! The wall clock is the node's clock of the simulator, but it may go back before the start of the run.
//! The monotonic clock runs at the same rate, and never jumps.

use std::collections::BTreeMap;

use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_node::id::NodeId;
use rumormill_node::ratio::Rate;
use rumormill_node::time::{Span, Time};

/// The clocks of a node during a whole run.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeClock {
    /// Sorted by their start. Before the first period the clocks are correct.
    periods: Vec<Period>,
}

/// A time in which the clocks run evenly.
#[derive(Clone, Copy, Debug)]
struct Period {
    start: Time,
    monotonic_at_start: Time,
    wall_offset_nanos: i64,
    rate: Rate,
}

/// What the clocks of a node show at one instant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClockReading {
    pub monotonic: Time,
    /// How far the wall clock is ahead of the monotonic clock.
    pub wall_offset_nanos: i64,
    /// Monotonic time until the clocks next jump or change their rate.
    pub next_change: Option<Span>,
}

impl ClockReading {
    /// Returns what clocks without a fault show at this time.
    pub fn correct(time: Time) -> ClockReading {
        ClockReading { monotonic: time, wall_offset_nanos: 0, next_change: None }
    }
}

impl Period {
    const CORRECT: Period =
        Period { start: Time::ZERO, monotonic_at_start: Time::ZERO, wall_offset_nanos: 0, rate: Rate::ONE };

    fn monotonic_at(&self, time: Time) -> Time {
        self.monotonic_at_start + self.rate.to_local_span(time - self.start)
    }
}

impl NodeClock {
    pub(super) fn new(node: NodeId, faults: &[Fault], storm_end: Time) -> NodeClock {
        // For each instant, the faults that begin, with their skew, and those that end.
        let mut changes: BTreeMap<Time, Vec<_>> = BTreeMap::new();
        for (index, fault) in faults.iter().enumerate() {
            let (start, end) = fault.period(storm_end);
            if let FaultKind::Skew(skew) = &fault.fault
                && skew.nodes.contains(node)
                && start < end
            {
                changes.entry(start).or_default().push((index, Some((start, skew))));
                changes.entry(end).or_default().push((index, None));
            }
        }

        changes.remove(&Time::MAX);
        let mut active = BTreeMap::new();
        let mut periods = Vec::new();
        for (start, changed) in changes {
            for (index, skew) in changed {
                match skew {
                    Some(skew) => _ = active.insert(index, skew),
                    None => _ = active.remove(&index),
                }
            }

            // Of several faults the last one applies.
            let (wall_nanos, rate) = match active.values().next_back() {
                Some((since, skew)) => {
                    let drifted = *since + skew.rate.to_local_span(start - *since);
                    (drifted.as_nanos().cast_signed().saturating_add(skew.offset.as_nanos()), skew.rate)
                }
                None => (start.as_nanos().cast_signed(), Rate::ONE),
            };

            let monotonic_at_start = periods.last().unwrap_or(&Period::CORRECT).monotonic_at(start);
            let wall_offset_nanos = wall_nanos.saturating_sub_unsigned(monotonic_at_start.as_nanos());
            periods.push(Period { start, monotonic_at_start, wall_offset_nanos, rate });
        }
        NodeClock { periods }
    }

    /// Returns what the clocks show at a true time of the run.
    pub(super) fn read(&self, time: Time) -> ClockReading {
        let (begun, later) = self.periods.split_at(self.periods.partition_point(|each| each.start <= time));
        let period = begun.last().unwrap_or(&Period::CORRECT);
        let monotonic = period.monotonic_at(time);
        let next_change = later.first().map(|next| next.monotonic_at_start - monotonic);
        ClockReading { monotonic, wall_offset_nanos: period.wall_offset_nanos, next_change }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_wall_clock_jumps_and_both_follow_the_rate() {
        let faults: Vec<Fault> = serde_json::from_str(
            r#"[{ "at": "1s", "for": "4s", "fault": { "skew": { "nodes": ["n0"], "offset": "-100s", "rate": 2 } } },
                { "at": "2s", "for": "1s", "fault": { "skew": { "nodes": ["n0"], "offset": "50s" } } },
                { "at": "0s", "for": "9s", "fault": { "skew": { "nodes": ["n1"], "offset": "7s" } } }]"#,
        )
        .unwrap();

        let at = |seconds| Time::ZERO + Span::from_secs(seconds);
        let clock = NodeClock::new(NodeId(0), &faults, at(10));
        let in_seconds = |seconds| {
            let reading = clock.read(at(seconds));
            let monotonic = reading.monotonic.as_nanos().cast_signed();
            [monotonic, monotonic + reading.wall_offset_nanos].map(|nanos| nanos / 1_000_000_000)
        };

        let expected = [[0, 0], [1, -99], [3, 52], [4, -95], [6, -93], [8, 5], [9, 6]];
        assert_eq!([0, 1, 2, 3, 4, 5, 6].map(in_seconds), expected);
        assert_eq!([4, 5].map(|time| clock.read(at(time)).next_change), [Some(Span::from_secs(2)), None]);
    }
}
