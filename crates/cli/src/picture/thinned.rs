//! Downsamples the messages, timers and suspicions of a page.
//! An hour of a failure detector has millions of repetitive ones.
//!
//! Events near a fault or a node's state change are kept, as are all messages that carry a value.

use std::borrow::Cow;
use std::ops::Range;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_programs::recording::{Recording, Texts};

use super::RunView;
use super::periods::{Period, PeriodKind};

/// Number of messages and timers above which the recording of a page is thinned.
pub(super) const MAX_PAGE_EVENTS: usize = 100_000;

/// The part of a run that its page shows.
pub(super) struct ThinnedRun<'a> {
    pub(super) run: Cow<'a, Recording>,
    pub(super) periods: Vec<Period>,
    /// The times in which `run` has all messages, or `None` if it has all of the whole run.
    pub(super) windows: Option<Vec<Range<Time>>>,
}

/// Thins the recording to about `max_events` messages and timers.
///
/// `cursor` is the selected time or that of the failure, and gets a window of its own. Without one,
/// `opening`, the time at which the page opens, gets a window if no other includes it.
/// Messages that carry values or lie in the selected time range are always kept.
pub(super) fn thin_run<'a>(
    view: &RunView<'a>,
    periods: Vec<Period>,
    cursor: Option<Time>,
    opening: Option<Time>,
    max_events: usize,
) -> ThinnedRun<'a> {
    let run = view.run;
    if run.messages.len() + run.firings.len() <= max_events {
        return ThinnedRun { run: Cow::Borrowed(run), periods, windows: None };
    }

    let mut windows = detail_windows(view, cursor, max_events);
    let misses_opening = opening.is_some_and(|time| !windows.iter().any(|window| window.contains(&time)));
    if cursor.is_none() && misses_opening {
        windows = detail_windows(view, opening, max_events);
    }

    ThinnedRun {
        run: Cow::Owned(thin_events(run, &windows)),
        periods: merge_suspicions(periods, &windows),
        windows: Some(windows),
    }
}

/// Merges adjacent periods in which the same member is suspected.
/// Periods that overlap `windows` keep their full detail.
///
/// A new period begins whenever the number of suspecting nodes changes. Each node changes that number twice,
/// when it begins and when it ceases to suspect, so one suspicion yields many periods. The merged period
/// keeps the peak number.
fn merge_suspicions(periods: Vec<Period>, windows: &[Range<Time>]) -> Vec<Period> {
    let mut merged: Vec<Period> = Vec::new();
    // For each member, the index of its latest suspicion outside the windows.
    let mut latest_suspicion: IndexMap<NodeId, usize> = IndexMap::default();
    for period in periods {
        let next_window = windows.get(windows.partition_point(|window| window.end <= period.from));
        let is_outside_windows = next_window.is_none_or(|window| period.until <= window.start);
        if period.kind == PeriodKind::Suspected && is_outside_windows {
            let previous = latest_suspicion.get(&period.node).map(|index| &mut merged[*index]);
            if let Some(previous) = previous.filter(|previous| previous.until == period.from) {
                previous.until = period.until;
                previous.count = previous.count.max(period.count);
                continue;
            }
            latest_suspicion.insert(period.node, merged.len());
        }

        merged.push(period);
    }
    merged
}

/// Returns a copy of the recording with only the messages and timers in `windows`, plus the messages that
/// have values or stored bodies.
fn thin_events(run: &Recording, windows: &[Range<Time>]) -> Recording {
    let mut is_kept = vec![false; run.messages.len()];
    let mut firings = Vec::new();
    for window in windows {
        let (messages, timers) = indices_in(run, window);
        is_kept[messages].fill(true);
        firings.extend_from_slice(&run.firings[timers]);
    }

    for message in run.news.iter().filter_map(|update| update.message) {
        is_kept[message as usize] = true;
    }

    for (message, _) in &run.missed {
        is_kept[*message as usize] = true;
    }

    // Bodies are stored for a contiguous range of messages, so that whole range is kept.
    let Texts { first, count, .. } = run.bodies;
    is_kept[first..first + count].fill(true);
    let mut messages = Vec::new();
    let mut new_index = vec![0; is_kept.len()];
    for (old_index, _) in is_kept.iter().enumerate().filter(|(_, is_kept)| **is_kept) {
        new_index[old_index] = messages.len() as u32;
        messages.push(run.messages[old_index]);
    }

    // `..run.clone()` would copy all messages and timers.
    // The beliefs are left out, because the page shows periods instead.
    let mut thinned = Recording {
        timeline: run.timeline.clone(),
        logs: run.logs.clone(),
        logs_left_out: run.logs_left_out,
        activity: Vec::new(),
        states: Default::default(),
        messages,
        firings,
        ended: run.ended,
        news: run.news.clone(),
        missed: run.missed.clone(),
        lives: run.lives.clone(),
        lost_files: run.lost_files.clone(),
        beliefs: Vec::new(),
        events: run.events.clone(),
        operations: run.operations.clone(),
        deviations: run.deviations.clone(),
        faults: run.faults.clone(),
        kinds: run.kinds.clone(),
        timers: run.timers.clone(),
        event_texts: run.event_texts.clone(),
        functions: run.functions.clone(),
        values: run.values.clone(),
        bodies: run.bodies.clone(),
        given: run.given.clone(),
        shown: run.shown.clone(),
        last_reads: run.last_reads.clone(),
    };

    let renumber = |message: u32| new_index[message as usize];
    for update in &mut thinned.news {
        update.message = update.message.map(renumber);
    }

    for (message, _) in &mut thinned.missed {
        *message = renumber(*message);
    }

    thinned.bodies.first = new_index.get(first).map_or(0, |index| *index as usize);
    thinned
}

/// Returns the indices of the messages and of the timers in a time window.
fn indices_in(run: &Recording, window: &Range<Time>) -> (Range<usize>, Range<usize>) {
    let message = |time| run.messages.partition_point(|message| message.at < time);
    let timer = |time| run.firings.partition_point(|(fired, ..)| *fired < time);
    (message(window.start)..message(window.end), timer(window.start)..timer(window.end))
}

/// Returns sorted, disjoint time windows around faults and node events.
///
/// Halves the length of the windows until they hold at most `max_events` messages and timers.
fn detail_windows(view: &RunView<'_>, cursor: Option<Time>, max_events: usize) -> Vec<Range<Time>> {
    let run = view.run;
    let mut changes = vec![Time::ZERO];
    changes.extend(cursor);
    changes.extend(run.lives.iter().map(|(time, ..)| *time));

    for fault in run.faults.values() {
        changes.push(fault.from);
        changes.extend(fault.until);
    }

    changes.sort_unstable();
    changes.dedup();
    let selected = view.stretch.from..view.stretch.until;
    let is_selected = selected.start > Time::ZERO || selected.end < run.ended;
    let windows_with_length = |length: Span| {
        // A window reaches from a quarter of `length` before a change to `length` after it.
        let window = |time: &Time| {
            Time::from_nanos(time.as_nanos().saturating_sub(length.as_nanos() / 4))..*time + length
        };
        let mut windows: Vec<Range<Time>> = changes.iter().map(window).collect();
        windows.extend(is_selected.then(|| selected.clone()));
        windows.sort_by_key(|window| window.start);

        let mut merged: Vec<Range<Time>> = Vec::new();
        for window in windows {
            match merged.last_mut().filter(|last| window.start <= last.end) {
                Some(last) => last.end = last.end.max(window.end),
                None => merged.push(window),
            }
        }
        merged
    };

    let count_events = |window: &Range<Time>| {
        let (messages, timers) = indices_in(run, window);
        messages.len() + timers.len()
    };

    let mut length = run.ended - Time::ZERO;
    loop {
        let windows = windows_with_length(length);
        if length == Span::ZERO || windows.iter().map(count_events).sum::<usize>() <= max_events {
            return windows;
        }
        length = Span::from_nanos(length.as_nanos() / 2);
    }
}

#[cfg(test)]
mod tests {
    use rumormill_diagram::transcript::Window;
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_programs::recording::spread::Spread;
    use rumormill_programs::recording::{Recorder, UpdateKind};
    use rumormill_search::{of, read};

    use super::*;
    use crate::picture::TimeRange;

    #[test]
    fn suspicions_are_merged_outside_the_windows() {
        let suspicion = |(from, until, count)| Period {
            from: Time::from_nanos(from),
            until: Time::from_nanos(until),
            node: NodeId(0),
            kind: PeriodKind::Suspected,
            count,
        };

        let periods =
            [(0, 1, 1), (1, 2, 5), (2, 3, 2), (4, 5, 1), (5, 6, 2), (6, 7, 3), (7, 8, 4), (8, 9, 1)];
        let merged =
            merge_suspicions(periods.map(suspicion).into(), &[Time::from_nanos(5)..Time::from_nanos(7)]);
        assert_eq!(merged, [(0, 3, 5), (4, 5, 1), (5, 6, 2), (6, 7, 3), (7, 9, 4)].map(suspicion));
    }

    #[test]
    fn messages_near_changes_and_with_values_stay() {
        let text = r#"{ "name": "x", "nodes": 5, "protocol": { "gossip": { "anti_entropy": "100ms" } }, "settle": "20s",
            "workload": { "broadcast": { "rate": 2, "time_limit": "10s" } },
            "faults": [{ "at": "9s", "for": "500ms", "fault": { "crash": "n1" } }] }"#;
        let scenario = read(of::<Gossip>(), "a scenario", text).unwrap();
        let mut recorder = Recorder::new(Window::NONE);
        of::<Gossip>().run(&scenario, None, Some(&mut recorder));

        let run = recorder.finish();
        let members = scenario.members();
        let view = RunView {
            run: &run,
            members: &members,
            spread: &Spread::with_grace_period(&run, &members, None),
            stretch: TimeRange::new(Time::ZERO, run.ended),
            why: &[],
        };

        assert!(matches!(thin_run(&view, Vec::new(), None, None, MAX_PAGE_EVENTS).run, Cow::Borrowed(_)));
        let reduced = thin_run(&view, Vec::new(), None, None, 300).run;
        let with_values = run.news.iter().filter(|update| update.message.is_some()).count();
        let kept = reduced.messages.len();
        let all = run.messages.len();
        assert!(kept <= 300 + with_values && kept < all / 2, "{kept} of {all}");

        let near_crash = |run: &Recording| {
            let from = Time::from_nanos(9_000_000_000);
            let until = Time::from_nanos(9_100_000_000);
            run.messages.iter().filter(|message| (from..until).contains(&message.at)).count()
        };
        assert!(near_crash(&run) > 0 && near_crash(&reduced) == near_crash(&run));

        let opening = Time::from_nanos(25_000_000_000);
        let windows = thin_run(&view, Vec::new(), None, Some(opening), 300).windows.unwrap();
        assert!(windows.iter().any(|window| window.contains(&opening)), "{windows:?}");

        // Each value still came with the same message.
        let arrivals = |run: &Recording| -> Vec<(NodeId, Time, Option<Time>)> {
            let updates = run.news.iter().filter(|update| update.how == UpdateKind::New);
            updates
                .map(|update| (update.node, update.at, update.message.map(|i| run.messages[i as usize].at)))
                .collect()
        };

        assert_eq!(arrivals(&reduced), arrivals(&run));
    }
}
