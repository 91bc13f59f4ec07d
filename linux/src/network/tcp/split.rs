//! Holds back the end of the data that a connection has received, as if its last frames came late.
//!
//! What arrives meanwhile joins that end, so one read may also return parts of several writes.

use rumormill_node::base::rng::{Key, Stream};

/// Maximum time for which a part is held back, in nanoseconds. It is far below any timeout, so a split is no outage.
const MAX_DELAY_NANOS: u64 = 8_000_000;
const MAX_DELAY_HALVINGS: u64 = 7;

/// Half of the cuts are within this many bytes of an end, where protocols have their lengths and delimiters.
const EDGE_BYTES: u64 = 4;

#[derive(Debug, Default)]
pub(crate) struct Split {
    /// `Some` while a fault splits new data.
    pub(crate) key: Option<Key>,
    /// Number of bytes at the end of the received data that the program must not see yet.
    pub(super) held_bytes: usize,
    /// When it gets more of them.
    pub(super) deadline: Option<u64>,
}

impl Split {
    /// Notes that so many bytes have arrived.
    pub(super) fn add(&mut self, count: usize, now: u64) {
        if self.held_bytes > 0 {
            self.held_bytes += count;
        } else if let Some(key) = self.key {
            self.cut(count, now, &mut key.with(count as u64).stream());
        }
    }

    /// Releases the held bytes if they are due. One time in three they are cut again.
    pub(super) fn expire(&mut self, now: u64) {
        if self.deadline.take_if(|deadline| *deadline <= now).is_none() {
            return;
        }
        let count = std::mem::take(&mut self.held_bytes);
        let Some(key) = self.key else { return };
        let stream = &mut key.with(count as u64).stream();
        if stream.below(3) == 0 {
            self.cut(count, now, stream);
        }
    }

    fn cut(&mut self, count: usize, now: u64, stream: &mut Stream) {
        if count < 2 {
            return;
        }
        let places = count as u64 - 1;
        self.held_bytes = match stream.below(4) {
            0 => 1 + stream.below(places.min(EDGE_BYTES)),
            1 => places - stream.below(places.min(EDGE_BYTES)),
            _ => 1 + stream.below(places),
        } as usize;
        self.deadline = Some(now + (MAX_DELAY_NANOS >> stream.below(MAX_DELAY_HALVINGS + 1)));
    }
}
