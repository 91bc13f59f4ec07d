//! Records the bytes that streams and datagrams deliver in a run, to compare them with those of another.

use rumormill_engine::base::rounded::format_time;
use rumormill_engine::base::time::Time;
use rumormill_engine::sim::{Envelope, Observer, TraceEvent};
use rumormill_node::node::streams::SegmentBody;

/// Number of bytes that are quoted on each side of a difference.
const CONTEXT_BYTES: usize = 16;

/// Maximum number of bytes that are kept of a run.
const MAX_BYTES: usize = 64 << 20;

/// The packets with data, in the order of their arrival.
#[derive(Default)]
pub(super) struct StreamBytes {
    packets: Vec<(Time, Envelope, Vec<u8>)>,
    byte_count: usize,
}

impl StreamBytes {
    /// Describes the first bytes in which a run with the same events differs from this one.
    pub(super) fn describe_difference(&self, other: &StreamBytes) -> Option<String> {
        let mut pairs = self.packets.iter().zip(&other.packets);
        let ((at, envelope, old), (_, _, new)) = pairs.find(|((.., old), (.., new))| old != new)?;

        let offset = old.iter().zip(new).take_while(|(old, new)| old == new).count();
        let quote = |bytes: &[u8]| {
            let shown = offset.saturating_sub(CONTEXT_BYTES)..bytes.len().min(offset + CONTEXT_BYTES);
            format!("\"{}\"", bytes[shown].escape_ascii())
        };
        let Envelope { src, dst, .. } = envelope;
        Some(format!(
            "at {}, {dst} got {} from {src}, and in the next run {}",
            format_time(*at),
            quote(old),
            quote(new)
        ))
    }
}

impl Observer for StreamBytes {
    /// Keeps the data of each segment that is delivered, up to `MAX_BYTES` in all.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Deliver(envelope, payload) = *event
            && self.byte_count < MAX_BYTES
            && let Ok(body) = serde_json::from_str::<SegmentBody>(&payload.body())
            && body.has_header()
            && let Some(bytes) = body.into_data()
            && !bytes.is_empty()
        {
            self.byte_count += bytes.len();
            self.packets.push((now, envelope, bytes));
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}
