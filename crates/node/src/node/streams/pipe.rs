//! The two buffers between a task and its connection. The windows of the connection limit their sizes.

use std::collections::VecDeque;
use std::mem::take;

use crate::node::tcp::{MAX_SEGMENT_BYTES, SocketEnd, Written};

#[derive(Debug, Default)]
pub(super) struct Pipe {
    /// What the task has not read.
    pub(super) incoming: VecDeque<u8>,
    /// What the connection has not sent. No segment has bytes of two of these chunks.
    outgoing: VecDeque<Chunk>,
    /// Like [`Chunk::call_count`], for the end of the stream. It is set only behind a chunk that waits.
    end_call_count: usize,
    pub(super) has_peer_ended: bool,
    pub(super) is_shut_down: bool,
    pub(super) is_dropped: bool,
}

#[derive(Debug)]
struct Chunk {
    bytes: Vec<u8>,
    /// The number of its handler's calls on files that precede it. It is 0 once the disk has performed them.
    call_count: usize,
}

impl Pipe {
    /// Adds bytes to the last segment if they fit, so that a diagram has one arrow for consecutive writes.
    #[inline]
    pub(super) fn append(&mut self, bytes: &[u8], call_count: usize) {
        match self.outgoing.back_mut().filter(|last| last.call_count == call_count) {
            Some(last) if last.bytes.len() + bytes.len() <= MAX_SEGMENT_BYTES => {
                last.bytes.extend_from_slice(bytes)
            }
            Some(_) | None => self.begin_segment(bytes, call_count),
        }
    }

    #[inline]
    pub(super) fn begin_segment(&mut self, bytes: &[u8], call_count: usize) {
        self.outgoing.push_back(Chunk { bytes: bytes.to_vec(), call_count });
    }

    /// Removes so many of the bytes that the task has not read. If those are all, it hands over their buffer.
    #[inline]
    pub(super) fn take_incoming(&mut self, length: usize) -> Vec<u8> {
        if length == self.incoming.len() {
            return take(&mut self.incoming).into();
        }

        let (front, back) = self.incoming.as_slices();
        let front = &front[..length.min(front.len())];
        let bytes = [front, &back[..length - front.len()]].concat();
        self.incoming.drain(..length);
        bytes
    }

    /// Returns whether some bytes or the end wait for calls on files.
    #[inline]
    pub(super) fn is_held(&self) -> bool {
        self.end_call_count > 0 || self.outgoing.back().is_some_and(|last| last.call_count > 0)
    }

    /// Makes the end wait for so many calls, if it follows bytes that wait and has not been written before.
    pub(super) fn hold_end(&mut self, call_count: usize) {
        if self.is_held() && !self.is_shut_down && !self.is_dropped {
            self.end_call_count = call_count;
        }
    }

    /// Releases the bytes and the end that wait for at most so many calls on files. Returns whether there are
    /// any.
    pub(super) fn release(&mut self, performed_count: usize) -> bool {
        let counts = self.outgoing.iter_mut().map(|chunk| &mut chunk.call_count);
        let mut has_released = false;
        for count in counts.chain([&mut self.end_call_count]) {
            if (1..=performed_count).contains(count) {
                *count = 0;
                has_released = true;
            }
        }
        has_released
    }

    pub(super) fn discard_held(&mut self) {
        self.outgoing.retain(|chunk| chunk.call_count == 0);
        self.end_call_count = 0;
    }
}

impl SocketEnd for Pipe {
    #[inline]
    fn allow_writes(&mut self) -> bool {
        false
    }

    #[inline]
    fn has_hung_up(&self) -> bool {
        self.is_dropped && !self.is_held()
    }

    fn has_left_data_unread(&self) -> bool {
        !self.incoming.is_empty()
    }

    fn unread_bytes(&self) -> usize {
        self.outgoing.iter().map(|chunk| chunk.bytes.len()).sum()
    }

    #[inline]
    fn read(&mut self) -> Written {
        if self.outgoing.front().is_some_and(|first| first.call_count > 0) {
            return Written::Nothing;
        }
        match self.outgoing.pop_front() {
            Some(chunk) => Written::Bytes(chunk.bytes),
            None if self.is_shut_down && !self.is_held() => Written::End,
            None => Written::Nothing,
        }
    }

    #[inline]
    fn write(&mut self, data: &mut Vec<u8>, length: usize) -> usize {
        if self.incoming.is_empty() && length == data.len() {
            self.incoming = take(data).into();
        } else {
            self.incoming.extend(&data[..length]);
            data.drain(..length);
        }
        length
    }

    fn finish_writing(&mut self) {
        self.has_peer_ended = true;
    }
}
