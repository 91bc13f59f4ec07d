//! What hosts write to stdout and stderr. It becomes their log if the run is observed, and is dropped if not.

use std::cell::Cell;
use std::fmt::Display;
use std::os::fd::RawFd;
use std::sync::Arc;

use rumormill_node::NodeId;
use rumormill_node::base::text::log_line::{MAX_LINE_BYTES, decode as decode_log_line};
use rumormill_node::base::text::printable;
use rumormill_node::node::log::LogQueue;
use rumormill_node::time::Time;

use super::current::is_in_host;
use crate::simulation::session::Session;

thread_local! {
    static IS_MUTED: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether a write to this descriptor must not reach the real one.
pub(crate) fn is_output(fd: RawFd) -> bool {
    matches!(fd, libc::STDOUT_FILENO | libc::STDERR_FILENO) && (is_in_host() || IS_MUTED.get())
}

/// A guard during which the output of the thread is dropped, although it works for no host.
pub(crate) struct Muted(());

impl Muted {
    pub(crate) fn begin() -> Muted {
        IS_MUTED.set(true);
        Muted(())
    }
}

impl Drop for Muted {
    fn drop(&mut self) {
        IS_MUTED.set(false);
    }
}

/// The output of one handler in an observed run. Its last line is complete when it is dropped.
pub(crate) struct Output {
    log: LogQueue,
    node: NodeId,
    at: Time,
    session: Arc<Session>,
    /// The bytes since the last line break, as far as a log keeps them.
    line: Vec<u8>,
}

impl Output {
    pub(crate) fn new(log: LogQueue, node: NodeId, at: Time, session: Arc<Session>) -> Output {
        Output { log, node, at, session, line: Vec::new() }
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            if byte == b'\n' {
                self.end_line();
            } else if self.line.len() <= MAX_LINE_BYTES {
                self.line.push(byte);
            }
        }
    }

    /// Tells reports of a write that has taken only a part of its bytes.
    pub(crate) fn note_short_write(&self, written_bytes: usize, offered_bytes: usize, target: &dyn Display) {
        let text = format!("writes only {written_bytes} of {offered_bytes} bytes to {target}");
        self.log.push_split(self.at, self.node, printable(&text));
    }

    fn end_line(&mut self) {
        let line = decode_log_line(&self.line);
        self.session.note_host_text(&line);
        self.log.push(self.at, self.node, &line);
        self.line.clear();
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        self.end_line();
    }
}
