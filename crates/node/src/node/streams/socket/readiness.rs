//! What the sockets of `rumormill-hosts` need beyond those of async nodes: their state, a read without a
//! copy, a peek, and options.

use std::io::{self, ErrorKind};
use std::task::{Poll, Waker};

use super::{Pipe, Socket, SocketCall, keep_waker};
use crate::node::tcp::{Connection, Settings};

/// The state of a socket, as poll(2) would report it.
#[derive(Clone, Copy, Debug)]
pub struct Readiness {
    pub was_established: bool,
    pub readable_bytes: usize,
    pub has_room: bool,
    pub has_peer_ended: bool,
    pub is_shut_down: bool,
    /// The error of a write, once the connection has ended.
    pub error: Option<ErrorKind>,
    /// Whether the connection has ended in another way than by a close in both directions.
    pub has_failed: bool,
}

impl Socket {
    #[inline]
    pub(in super::super) fn watch(
        &mut self,
        connection: Option<&Connection<Pipe>>,
        waker: &Waker,
    ) -> Readiness {
        let flow = connection.and_then(|connection| connection.flow.as_ref());
        let has_room = self.was_established
            && self.full_since.is_none()
            && flow.is_some_and(|flow| flow.room_bytes() > 0);

        keep_waker(&mut self.reader, waker);
        if !has_room {
            keep_waker(&mut self.writer, waker);
        }

        let pipe = connection.and_then(|connection| connection.simulator_end.as_ref()).unwrap_or(&self.rest);
        Readiness {
            was_established: self.was_established,
            readable_bytes: pipe.incoming.len(),
            has_room,
            has_peer_ended: pipe.has_peer_ended,
            is_shut_down: pipe.is_shut_down,
            error: self.error,
            has_failed: self.has_failed,
        }
    }
}

impl SocketCall<'_> {
    /// Reads at most so many bytes, which must not be 0. A read of all that has arrived copies nothing.
    #[inline]
    pub fn poll_take(&mut self, waker: &Waker, max_bytes: usize) -> Poll<io::Result<Vec<u8>>> {
        self.begin_read(waker, max_bytes).map_ok(|length| self.pipe().take_incoming(length))
    }

    /// Returns the next bytes without taking them.
    pub fn peek(&mut self, max_bytes: usize) -> Vec<u8> {
        self.pipe().incoming.iter().take(max_bytes).copied().collect()
    }

    /// Returns `None` until the connection is opened.
    pub fn peer_port(&self) -> Option<u16> {
        self.socket.peer_port
    }

    /// Returns `None` once the connection has ended.
    pub fn settings_mut(&mut self) -> Option<&mut Settings> {
        Some(&mut self.connection.as_mut()?.settings)
    }
}
