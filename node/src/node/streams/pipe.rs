//! The two buffers between a task and its connection. The windows of the connection limit their sizes.

use std::collections::VecDeque;

use crate::node::tcp::{MAX_SEGMENT_BYTES, SocketEnd, Written};

#[derive(Debug, Default)]
pub(super) struct Pipe {
    /// What the task has not read.
    pub(super) incoming: VecDeque<u8>,
    /// What the connection has not sent. No segment has bytes of two of these chunks.
    outgoing: VecDeque<Vec<u8>>,
    pub(super) has_peer_ended: bool,
    pub(super) is_shut_down: bool,
    pub(super) is_dropped: bool,
}

impl Pipe {
    /// Adds bytes to the last segment if they fit, so that a diagram has one arrow for consecutive writes.
    pub(super) fn append(&mut self, bytes: &[u8]) {
        match self.outgoing.back_mut() {
            Some(last) if last.len() + bytes.len() <= MAX_SEGMENT_BYTES => last.extend_from_slice(bytes),
            Some(_) | None => self.begin_segment(bytes),
        }
    }

    pub(super) fn begin_segment(&mut self, bytes: &[u8]) {
        self.outgoing.push_back(bytes.to_vec());
    }
}

impl SocketEnd for Pipe {
    fn allow_writes(&mut self) -> bool {
        false
    }

    fn has_hung_up(&self) -> bool {
        self.is_dropped
    }

    fn has_left_data_unread(&self) -> bool {
        !self.incoming.is_empty()
    }

    fn unread_bytes(&self) -> usize {
        self.outgoing.iter().map(Vec::len).sum()
    }

    fn read(&mut self) -> Written {
        match self.outgoing.pop_front() {
            Some(chunk) => Written::Bytes(chunk),
            None if self.is_shut_down => Written::End,
            None => Written::Nothing,
        }
    }

    fn write(&mut self, data: &[u8]) -> usize {
        self.incoming.extend(data);
        data.len()
    }

    fn finish_writing(&mut self) {
        self.has_peer_ended = true;
    }
}
