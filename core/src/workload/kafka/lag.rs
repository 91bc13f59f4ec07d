//! Consumer lag: the age, at the start of a poll, of the first message that the poll did not return.
//!
//! This is Jepsen's realtime lag (jepsen/src/jepsen/tests/kafka.clj). The age of a message counts from the first response, to any client,
//! with the message's offset or a later offset of the same log.

use std::collections::BTreeMap;

use super::{Kafka, Request, Response, max_offset, polled_messages};
use crate::base::id::ClientId;
use crate::base::time::{Span, Time};
use crate::workload::{EntryOf, Outcome};

/// Staleness of a poll for one of its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Lag<'a> {
    /// When the client sent the poll.
    pub(super) time: Time,
    pub(super) client: ClientId,
    pub(super) key: &'a str,
    pub(super) lag: Span,
}

/// For each key, the highest offset known to any client over time: `(time, offset)` pairs, ascending in both.
struct HighWatermarks<'a>(BTreeMap<&'a str, Vec<(Time, i64)>>);

impl<'a> HighWatermarks<'a> {
    fn from_history(history: &'a [EntryOf<Kafka>]) -> HighWatermarks<'a> {
        let mut watermarks: BTreeMap<&str, Vec<(Time, i64)>> = BTreeMap::new();
        for entry in history {
            if let (Request::Send { key, .. }, Outcome::Ok(Response::SendOk { offset })) =
                (&entry.request, &entry.outcome)
            {
                watermarks.entry(key).or_default().push((entry.completed.at, *offset));
            }
            for (key, entries) in polled_messages(entry).into_iter().flatten() {
                let last = max_offset(entries);
                watermarks.entry(key).or_default().extend(last.map(|last| (entry.completed.at, last)));
            }
        }
        // Keep only the observations that raise the watermark.
        for steps in watermarks.values_mut() {
            steps.sort_unstable();
            let mut max = None;
            steps.retain(|(_, offset)| {
                let grows = max < Some(*offset);
                max = max.max(Some(*offset));
                grows
            });
        }
        HighWatermarks(watermarks)
    }

    /// Returns when the high-water mark of `key` first exceeded `offset`.
    fn time_exceeded(&self, key: &str, offset: i64) -> Option<Time> {
        let steps = self.0.get(key)?;
        steps.get(steps.partition_point(|(_, watermark)| *watermark <= offset)).map(|(time, _)| *time)
    }
}

/// Returns the lag of each answered poll, separately for each key that it requested.
pub(super) fn lags(history: &[EntryOf<Kafka>]) -> Vec<Lag<'_>> {
    let watermarks = HighWatermarks::from_history(history);
    let mut lags = Vec::new();
    for entry in history {
        let (Request::Poll { offsets }, Some(msgs)) = (&entry.request, polled_messages(entry)) else {
            continue;
        };
        for (key, start_offset) in offsets {
            let max_polled = msgs.get(key).and_then(max_offset);
            let last_seen = max_polled.unwrap_or(start_offset.saturating_sub(1));
            let time = entry.invoked.at;
            let stale_since =
                watermarks.time_exceeded(key, last_seen).filter(|exceeded_at| *exceeded_at < time);
            let lag = stale_since.map_or(Span::ZERO, |stale_since| time.since(stale_since));
            lags.push(Lag { time, client: entry.client, key, lag });
        }
    }
    lags
}
