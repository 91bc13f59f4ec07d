//! Puts the invocations and completions of a history in order, and gives them times that never go back.
//!
//! As in Jepsen, indices decide.
//! Without them times do, so that the logs of several clients can be joined, and without times the file does.

use rumormill_engine::workload::{HistoryIndex, Outcome};
use rumormill_node::time::{Span, Time};

use super::numbers::{ATTOS_PER_NANO, Attos};
use super::{Clock, HistoryError, Operation, Place};

/// Minimum mean time between events, in nanoseconds.
/// Smaller times are counters, or have another unit, and are not shown.
const MIN_MEAN_GAP_NANOS: Attos = 1_000;

/// An invocation or a completion.
pub(super) struct Event {
    /// The index of the operation, in the order of the file.
    pub(super) operation: usize,
    pub(super) side: Side,
    pub(super) time: Option<Attos>,
    pub(super) place: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    Start,
    End,
}

/// Sorts the events by their times if these go back, and may decide.
/// Returns a sentence on what has decided in that case.
pub(super) fn resolve_disorder(
    events: &mut [Event],
    operations: &[Operation],
    is_in_order_of_indices: bool,
) -> Option<String> {
    let timed = || events.iter().filter(|event| event.time.is_some());
    let (_, Event { place, .. }) = timed().zip(timed().skip(1)).find(|(a, b)| b.time < a.time)?;
    let step_back = format!("the `time` goes back in {place}");
    if is_in_order_of_indices {
        return Some(format!(
            "{step_back}, but `index` decides the order. With --rename index= the times do"
        ));
    }

    Some(match find_flaw_of_times(events, operations.len()) {
        Some(flaw) => format!("{step_back}, but the file decides the order, because {flaw}"),
        None => {
            sort_by_time(events, operations);
            format!("{step_back}, so the entries are ordered by time. With --rename time= the file decides")
        }
    })
}

/// Says why the times cannot be those at which the events happened.
fn find_flaw_of_times(events: &[Event], operation_count: usize) -> Option<String> {
    let mut starts = vec![0; operation_count];
    let mut has_durations = false;
    for Event { operation, side, time, place } in events {
        match (*time, side) {
            (None, _) => return Some(format!("{place} has no time")),
            (Some(time), Side::Start) => starts[*operation] = time,
            (Some(time), Side::End) if time < starts[*operation] => {
                return Some(format!("the operation of {place} would end before it starts"));
            }
            (Some(time), Side::End) => has_durations |= time > starts[*operation],
        }
    }

    let has_overlap = events
        .array_windows()
        .any(|[previous, event]| event.side == Side::End && previous.operation != event.operation);
    (has_overlap && !has_durations).then(|| "each completion repeats the time of its invocation".to_owned())
}

/// Sets the positions and the times of the operations, and sorts and numbers them by their invocations.
/// Also returns the last time.
pub(super) fn put_in_order(
    operations: &mut [Operation],
    events: &[Event],
) -> Result<(Clock, Time), HistoryError> {
    let times = events.iter().filter_map(|event| event.time);
    let range =
        times.clone().min().zip(times.max()).filter(|_| events.iter().all(|event| event.time.is_some()));
    let duration = range.map(|(first, last)| last.saturating_sub(first));
    let shown_nanos = MIN_MEAN_GAP_NANOS * events.len() as Attos..=Span::MAX_PARSED.as_nanos().into();
    let clock = if duration.is_some_and(|duration| shown_nanos.contains(&(duration / ATTOS_PER_NANO))) {
        Clock::Recorded
    } else if events.iter().all(|event| event.place.entry == 1)
        && events.is_sorted_by_key(|event| event.place)
    {
        Clock::Lines
    } else {
        Clock::Events
    };

    // Times since 1970 become times since the first event.
    let is_offset = |(first, last): &(Attos, Attos)| *first < 0 || last / ATTOS_PER_NANO > *shown_nanos.end();
    let origin = range.filter(is_offset).map_or(0, |(first, _)| first);
    let mut now = Time::ZERO;
    let mut has_started = vec![false; operations.len()];
    for (index, event) in (0..).zip(events) {
        let nanos = match clock {
            Clock::Recorded => event.time.map_or(0, |time| ((time - origin) / ATTOS_PER_NANO) as u64),
            Clock::Lines => Span::from_secs(event.place.line.into()).as_nanos(),
            Clock::Events => Span::from_secs(index + 1).as_nanos(),
        };
        now = now.max(Time::from_nanos(nanos));

        let operation = &mut operations[event.operation];
        match event.side {
            Side::Start => operation.invoked = HistoryIndex { index, at: now },
            Side::End if has_started[event.operation] => {
                operation.completed = HistoryIndex { index, at: now }
            }
            Side::End => {
                return Err(HistoryError::at(
                    event.place,
                    "by its `time`, this operation completes before it is invoked",
                ));
            }
        }

        has_started[event.operation] = true;
    }

    operations.sort_by_key(|operation| operation.invoked);
    for (number, operation) in operations.iter_mut().enumerate() {
        operation.number = number;
        if operation.outcome == Outcome::Open {
            operation.completed = HistoryIndex { index: (events.len() + number) as u64, at: now };
        }
    }
    Ok((clock, now))
}

/// Sorts by time. Operations that touch at an instant overlap, since a coarse clock hides their order. Only
/// one client can keep its own order at an instant: that of two clients would order an operation of one
/// before an operation of the other.
pub(super) fn sort_by_time(events: &mut [Event], operations: &[Operation]) {
    events.sort_by_key(|event| (event.time, event.operation, event.side));
    for instant in events.chunk_by_mut(|a, b| a.time == b.time).filter(|instant| instant.len() > 1) {
        let client_of = |event: &Event| operations[event.operation].client;
        instant.sort_by_key(client_of);
        let goes_on = |pair: &&[Event]| {
            client_of(&pair[0]) == client_of(&pair[1])
                && (pair[0].side, pair[1].side) == (Side::End, Side::Start)
        };
        let ordered_client = instant.windows(2).find(goes_on).map(|pair| client_of(&pair[0]));
        instant.sort_by_key(|event| match event.side {
            _ if Some(client_of(event)) == ordered_client => 1,
            Side::Start => 0,
            Side::End => 2,
        });
    }
}
