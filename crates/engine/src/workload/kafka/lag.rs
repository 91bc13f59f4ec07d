//! Consumer lag: the age, at the start of a poll, of the first message that the poll did not return.
//!
//! This is Jepsen's realtime lag (jepsen/src/jepsen/tests/kafka.clj). The age of a message starts when any
//! client first receives the message's offset, or a later offset of the same log.

use super::{Entry, Request, Response, max_offset, polled_keys, polled_messages};
use crate::base::hash::IndexMap;
use crate::base::id::ClientId;
use crate::base::time::{Span, Time};
use crate::workload::Outcome;

/// How stale a poll was for one key: the age, when the poll began, of the first message that it did not
/// return.
pub(super) struct Lag<'a> {
    pub(super) polled_at: Time,
    pub(super) client: ClientId,
    pub(super) key: &'a str,
    pub(super) lag: Span,
}

/// For each key, the highest offset known to any client over time: `(time, offset)` pairs, ascending in both.
struct HighWatermarks<'a>(IndexMap<&'a str, Vec<(Time, i64)>>);

impl<'a> HighWatermarks<'a> {
    /// Collects when clients learned of ever higher offsets of each key, from the responses to sends and
    /// polls.
    fn from_history(history: &'a [Entry]) -> HighWatermarks<'a> {
        let mut watermarks: IndexMap<&str, Vec<(Time, i64)>> = IndexMap::default();
        for op in history {
            if let Request::Send { key, .. } = &op.request
                && let Outcome::Ok(Response::SendOk { offset }) = &op.outcome
            {
                watermarks.entry(key).or_default().push((op.completed.at, *offset));
            }
            for (key, messages) in polled_keys(op) {
                if let Some(offset) = max_offset(messages) {
                    watermarks.entry(key).or_default().push((op.completed.at, offset));
                }
            }
        }

        // Keep only the observations that raise the watermark.
        for observations in watermarks.values_mut() {
            observations.sort();
            observations.dedup_by(|(_, offset), (_, watermark)| offset <= watermark);
        }
        HighWatermarks(watermarks)
    }

    /// Returns the time at which any client first saw an offset of `key` above `offset`.
    fn time_exceeded(&self, key: &str, offset: i64) -> Option<Time> {
        let observations = self.0.get(key)?;
        let index = observations.partition_point(|(_, watermark)| *watermark <= offset);
        observations.get(index).map(|(time, _)| *time)
    }
}

/// Returns the lag of each answered poll, separately for each key that it requested.
pub(super) fn lags(history: &[Entry]) -> Vec<Lag<'_>> {
    let watermarks = HighWatermarks::from_history(history);
    let mut lags = Vec::new();
    for op in history {
        let (Request::Poll { offsets }, Some(msgs)) = (&op.request, polled_messages(op)) else { continue };
        for (key, start_offset) in offsets {
            let max_polled = msgs.get(key).and_then(max_offset);
            // If the poll returned no message of the key, the first one that it lacks is at its start offset.
            let last_seen = max_polled.unwrap_or(start_offset.saturating_sub(1));
            let polled_at = op.invoked.at;
            let lag = match watermarks.time_exceeded(key, last_seen) {
                Some(stale_since) if stale_since < polled_at => polled_at.since(stale_since),
                Some(_) | None => Span::ZERO,
            };
            lags.push(Lag { polled_at, client: op.client, key, lag });
        }
    }
    lags
}
