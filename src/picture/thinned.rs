//! Leaves messages and timers out of a page if there are too many of them: an hour of a failure detector has millions that say nothing new.
//!
//! All that is near a fault or another change stays, and so does each message that brought a value to a node.

use std::borrow::Cow;
use std::ops::Range;

use super::RunView;
use crate::base::time::{Span, Time};
use crate::watch::recording::{Recording, Texts};

/// Maximum number of messages and timers for the page of a run in which few of them matter.
pub(super) const MAX_PAGE_EVENTS: usize = 100_000;

/// Thins the recording to about `limit` messages and timers. Messages that carry values or lie in the selected time range are always kept. `cursor`
/// is the selected time.
pub(super) fn thinned<'a>(view: &RunView<'a>, cursor: Option<Time>, limit: usize) -> Cow<'a, Recording> {
    let run = view.run;
    if run.messages.len() + run.firings.len() <= limit {
        return Cow::Borrowed(run);
    }
    let windows = detail_windows(view, cursor, limit);
    let is_near = |time: Time| {
        let next = windows.partition_point(|window| window.end <= time);
        windows.get(next).is_some_and(|window| window.contains(&time))
    };
    let mut is_kept: Vec<bool> = run.messages.iter().map(|message| is_near(message.at)).collect();
    let with_values = run.news.iter().filter_map(|update| update.message);
    with_values.chain(run.missed.iter().map(|(message, _)| *message)).for_each(|message| {
        is_kept[message as usize] = true;
    });
    // Bodies are stored for a contiguous range of messages, so all of these are kept.
    let Texts { first, count, .. } = run.bodies;
    is_kept[first..first + count].fill(true);
    // For each message, the number of those before it that are kept, which is its new index.
    let mut kept = 0;
    let index: Vec<u32> = is_kept
        .iter()
        .map(|is_kept| {
            kept += u32::from(*is_kept);
            kept - u32::from(*is_kept)
        })
        .collect();
    let messages = run.messages.iter().zip(&is_kept).filter(|(_, is_kept)| **is_kept);
    let mut thinned = Recording {
        messages: messages.map(|(message, _)| *message).collect(),
        firings: run.firings.iter().filter(|(time, ..)| is_near(*time)).copied().collect(),
        ..run.clone()
    };
    thinned.news.iter_mut().filter_map(|update| update.message.as_mut()).for_each(|message| {
        *message = index[*message as usize];
    });
    thinned.missed.iter_mut().for_each(|(message, _)| *message = index[*message as usize]);
    thinned.bodies.first = index.get(first).map_or(0, |index| *index as usize);
    Cow::Owned(thinned)
}

/// Returns the parts of the run that are shown in full, in order. They are as long as possible, and do not overlap.
fn detail_windows(view: &RunView<'_>, cursor: Option<Time>, limit: usize) -> Vec<Range<Time>> {
    let run = view.run;
    let faults = run.faults.values().flat_map(|fault| [Some(fault.from), fault.until]).flatten();
    let node_events = run.lives.iter().map(|(time, ..)| *time);
    let mut changes: Vec<Time> = faults.chain(node_events).chain(cursor).chain([Time::ZERO]).collect();
    changes.sort_unstable();
    changes.dedup();
    let selected = view.stretch.from..view.stretch.until;
    let is_selected = selected.start > Time::ZERO || selected.end < run.ended;
    let windows_of = |length: Span| {
        let lead = Span::from_nanos(length.as_nanos() / 4);
        let window =
            |time: &Time| Time::from_nanos(time.as_nanos().saturating_sub(lead.as_nanos()))..*time + length;
        let mut windows: Vec<Range<Time>> = changes.iter().map(window).collect();
        windows.extend(is_selected.then(|| selected.clone()));
        windows.sort_unstable_by_key(|window| window.start);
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
        let messages = |time: Time| run.messages.partition_point(|message| message.at < time);
        let timers = |time: Time| run.firings.partition_point(|(fired, ..)| *fired < time);
        messages(window.end) - messages(window.start) + timers(window.end) - timers(window.start)
    };
    let mut length = run.ended - Time::ZERO;
    loop {
        let windows = windows_of(length);
        if length == Span::ZERO || windows.iter().map(count_events).sum::<usize>() <= limit {
            return windows;
        }
        length = Span::from_nanos(length.as_nanos() / 2);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeId;
    use crate::picture::Stretch;
    use crate::protocol::gossip::Gossip;
    use crate::run::{of, read};
    use crate::watch::recording::spread::Spread;
    use crate::watch::recording::{Recorder, UpdateKind};
    use crate::watch::transcript::Window;

    #[test]
    fn messages_near_changes_and_with_values_stay() {
        let text = r#"{ "name": "x", "nodes": 5, "protocol": { "gossip": { "anti_entropy": "100ms" } }, "settle": "20s",
            "workload": { "broadcast": { "rate": 2, "time_limit": "10s" } },
            "faults": [{ "at": "9s", "for": "500ms", "fault": { "crash": "n1" } }] }"#;
        let scenario = read(of::<Gossip>(), "a scenario", text).unwrap();
        let mut recorder = Recorder::new(Window::NONE);
        of::<Gossip>().run(&scenario, None, Some(&mut recorder));
        let (run, members) = (recorder.finish(), scenario.members());
        let view = RunView {
            run: &run,
            members: &members,
            spread: &Spread::of(&run, &members),
            stretch: Stretch::new(Time::ZERO, run.ended),
            why: &[],
        };
        assert!(matches!(thinned(&view, None, MAX_PAGE_EVENTS), Cow::Borrowed(_)));
        let reduced = thinned(&view, None, 300);
        let with_values = run.news.iter().filter(|update| update.message.is_some()).count();
        let (kept, all) = (reduced.messages.len(), run.messages.len());
        assert!(kept <= 300 + with_values && kept < all / 2, "{kept} of {all}");
        let near_crash = |run: &Recording| {
            let (from, until) = (Time::from_nanos(9_000_000_000), Time::from_nanos(9_100_000_000));
            run.messages.iter().filter(|message| (from..until).contains(&message.at)).count()
        };
        assert!(near_crash(&run) > 0 && near_crash(&reduced) == near_crash(&run));
        // Each value still came with the same message.
        let arrivals = |run: &Recording| -> Vec<(NodeId, Time, Option<Time>)> {
            let news = run.news.iter().filter(|news| news.how == UpdateKind::New);
            news.map(|update| (update.node, update.at, update.message.map(|i| run.messages[i as usize].at)))
                .collect()
        };
        assert_eq!(arrivals(&reduced), arrivals(&run));
    }
}
