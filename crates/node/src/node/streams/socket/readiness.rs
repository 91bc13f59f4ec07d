//! What the sockets of `rumormill-hosts` need besides reads and writes: their state, a peek, and options.

use std::io::ErrorKind;
use std::task::Waker;

use super::{SocketCall, flow_of};
use crate::node::tcp::Settings;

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

impl SocketCall<'_> {
    /// Returns the state of the socket, and wakes `waker` when that may have changed.
    pub fn watch(&mut self, waker: &Waker) -> Readiness {
        let has_room = self.socket.was_established
            && self.socket.full_since.is_none()
            && self.connection.as_mut().is_some_and(|connection| flow_of(connection).room_bytes() > 0);

        self.socket.reader = Some(waker.clone());
        if !has_room {
            self.socket.writer = Some(waker.clone());
        }

        Readiness {
            was_established: self.socket.was_established,
            readable_bytes: self.readable_bytes(),
            has_room,
            has_peer_ended: self.pipe().has_peer_ended,
            is_shut_down: self.pipe().is_shut_down,
            error: self.socket.error,
            has_failed: self.socket.has_failed,
        }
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
