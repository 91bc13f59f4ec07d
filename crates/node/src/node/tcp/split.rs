//! Holds back the end of the data that a connection has received, as if its last frames came late.
//!
//! What arrives meanwhile joins that end, so one read may also return parts of several writes.

use crate::base::rng::{Key, Stream};

/// Maximum time for which a part is held back, in nanoseconds.
/// It is far below any timeout, so a split is no outage.
const MAX_DELAY_NANOS: u64 = 8_000_000;
const MAX_DELAY_HALVINGS: u64 = 7;

/// Half of the cuts are within this many bytes of an end, where protocols have their lengths and delimiters.
const EDGE_BYTES: u64 = 4;

/// Number of bytes that are kept on each side of a cut, to show its place.
const CONTEXT_BYTES: usize = 10;

/// A place at which received data was cut.
#[derive(Clone, Debug)]
pub struct DataCut {
    /// The number of bytes that the program gets at once.
    pub early_bytes: usize,
    /// The number of bytes that are held back.
    pub late_bytes: usize,
    /// The last bytes before the cut.
    pub before: Vec<u8>,
    /// The first bytes after it.
    pub after: Vec<u8>,
}

#[derive(Debug, Default)]
pub(super) struct Split {
    /// `Some` while a fault splits new data.
    pub(super) key: Option<Key>,
    /// Number of bytes at the end of the received data that the program must not see yet.
    pub(super) held_bytes: usize,
    /// When it gets more of them.
    pub(super) deadline: Option<u64>,
    /// The cuts of which the observers have not been told.
    pub(super) cuts: Vec<DataCut>,
}

impl Split {
    /// Notes that data has arrived.
    #[inline]
    pub(super) fn add(&mut self, data: &[u8], now: u64) {
        let count = data.len();
        if self.held_bytes > 0 {
            self.held_bytes += count;
        } else if let Some(key) = self.key {
            self.cut(data, now, &mut key.with(count as u64).stream());
        }
    }

    /// Releases the held bytes if they are due. One time in three they are cut again. They are the end of
    /// `undelivered`.
    #[inline]
    pub(super) fn expire(&mut self, undelivered: &[u8], now: u64) {
        if self.deadline.take_if(|deadline| *deadline <= now).is_none() {
            return;
        }
        let count = std::mem::take(&mut self.held_bytes);
        let Some(key) = self.key else { return };
        let stream = &mut key.with(count as u64).stream();
        if stream.below(3) == 0 {
            self.cut(&undelivered[undelivered.len() - count..], now, stream);
        }
    }

    fn cut(&mut self, data: &[u8], now: u64, stream: &mut Stream) {
        let count = data.len();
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

        let (early, late) = data.split_at(count - self.held_bytes);
        self.cuts.push(DataCut {
            early_bytes: early.len(),
            late_bytes: late.len(),
            before: early[early.len().saturating_sub(CONTEXT_BYTES)..].to_vec(),
            after: late[..late.len().min(CONTEXT_BYTES)].to_vec(),
        });
    }
}
