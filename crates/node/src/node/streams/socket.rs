//! One end of a stream, as its tasks see it: reads, writes, their errors, and the wakers of those that wait.
//! This module knows no packet.

use std::io::{self, ErrorKind, Read as _};
use std::task::{Poll, Waker, ready};

use super::holds::Holds;
use super::pipe::Pipe;
use crate::base::id::NodeId;
use crate::base::rng::{Key, Stream};
use crate::base::text::format_count;
use crate::node::adapters::{DetachedContext, SMALL_BUFFERS, SPLIT_SEGMENTS, TakenPath};
use crate::node::file_support::count_calls;
use crate::node::tcp::{Connection, Failure, Flow, MAX_SEGMENT_BYTES, PacketType, Phase, Slot};
use crate::node::{Context, Node};

pub(super) mod readiness;

/// In a simulation, one in this many reads and writes is cut at a random byte.
const SHORT_SHARE: u64 = 4;

/// Whether reads sometimes take only a part of the bytes that have arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShortReads {
    Never,
    Silent,
    /// Reports say where.
    Noted,
}

/// The random choices and the notes of streams during one simulated handler.
#[derive(Debug)]
pub struct Disturbance {
    context: DetachedContext,
    rng: Stream,
    /// Minimum length of a shortened write, in bytes.
    pub whole_write_bytes: usize,
    pub short_reads: ShortReads,
    /// Whether a write has taken the rare path on which later ones must wait.
    pub has_filled_buffer: bool,
}

impl Disturbance {
    pub fn new<N: Node>(ctx: &mut Context<'_, N>) -> Disturbance {
        let rng = Key::new(ctx.rng().next_word(), "streams").stream();
        Disturbance {
            context: DetachedContext::new(ctx),
            rng,
            whole_write_bytes: 1,
            short_reads: ShortReads::Silent,
            has_filled_buffer: false,
        }
    }

    /// Returns `length`, or sometimes a smaller number that is not 0.
    fn shorten(&mut self, length: usize) -> usize {
        if length > 1 && self.rng.below(SHORT_SHARE) == 0 { self.draw_length(length) } else { length }
    }

    /// Returns how many of the `length` bytes from `peer` a read takes.
    fn shorten_read(&mut self, length: usize, peer: NodeId) -> usize {
        if self.short_reads == ShortReads::Never {
            return length;
        }

        let shorter = self.shorten(length);
        if shorter < length && self.short_reads == ShortReads::Noted {
            self.context.note_split(&format_args!("reads only {shorter} of {length} bytes from {peer}"));
        }
        shorter
    }

    /// Returns how many of `length` bytes a write takes: mostly all.
    fn shorten_write(&mut self, length: usize) -> usize {
        self.shorten(length).max(length.min(self.whole_write_bytes))
    }

    /// Returns how many of `length` bytes a write takes that fills a tiny send buffer.
    fn fill_buffer(&mut self, length: usize) -> usize {
        self.has_filled_buffer = true;
        let shorter = self.draw_length(length).max(length.min(self.whole_write_bytes));
        if shorter < length {
            self.context.note(&TakenPath(SMALL_BUFFERS));
        }
        shorter
    }

    /// Draws where a write of `length` bytes is cut into two segments, if it takes that rare path.
    /// The parts have latencies of their own, so the reader may wait in the middle of any write.
    fn draw_cut(&mut self, length: usize) -> Option<usize> {
        if length > 1 && self.context.rare_path(SPLIT_SEGMENTS) {
            Some(self.draw_length(length - 1))
        } else {
            None
        }
    }

    fn draw_length(&mut self, max: usize) -> usize {
        1 + self.rng.below(max as u64) as usize
    }
}

#[derive(Debug)]
pub(super) struct Socket {
    pub(super) peer: NodeId,
    /// `None` before its connection is opened.
    pub(super) peer_port: Option<u16>,
    /// `None` before its connection is opened, and after that has ended.
    pub(super) slot: Option<Slot>,
    /// What its connection has left behind.
    rest: Pipe,
    error: Option<ErrorKind>,
    /// Whether its connection has ended in another way than by a close in both directions.
    has_failed: bool,
    was_established: bool,
    /// While writes wait as for a tiny send buffer: the connection's count of timeouts when that began.
    /// The next timeout ends the wait, because no real socket blocks a short write for good.
    full_since: Option<u32>,
    read_bytes: u64,
    has_noted_end: bool,
    has_noted_failed_write: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

#[inline]
fn pipe_of(connection: &mut Connection<Pipe>) -> &mut Pipe {
    connection.simulator_end.as_mut().expect("a connection has its pipe until the socket is closed")
}

#[inline]
fn flow_of(connection: &mut Connection<Pipe>) -> &mut Flow {
    connection.flow.as_mut().expect("streams have windows")
}

impl Socket {
    pub(super) fn new(peer: NodeId) -> Socket {
        Socket {
            peer,
            peer_port: None,
            slot: None,
            rest: Pipe::default(),
            error: None,
            has_failed: false,
            was_established: false,
            full_since: None,
            read_bytes: 0,
            has_noted_end: false,
            has_noted_failed_write: false,
            reader: None,
            writer: None,
        }
    }

    /// Adds the wakers of the tasks that an established connection lets go on.
    #[inline]
    pub(super) fn follow(&mut self, connection: &Connection<Pipe>, woken: &mut Vec<Waker>) {
        self.was_established = true;
        self.full_since
            .take_if(|count| connection.outstanding_bytes() == 0 || connection.count_timeouts() != *count);

        let pipe = connection.simulator_end.as_ref();
        if pipe.is_some_and(|pipe| pipe.has_peer_ended || !pipe.incoming.is_empty()) {
            woken.extend(self.reader.take());
        }
        if self.full_since.is_none() && connection.flow.as_ref().is_some_and(|flow| flow.room_bytes() > 0) {
            woken.extend(self.writer.take());
        }
    }

    /// Keeps the unread bytes and the error of a connection that has ended.
    pub(super) fn end_with(&mut self, connection: &mut Connection<Pipe>, woken: &mut Vec<Waker>) {
        let error = match connection.phase {
            Phase::Failed(Failure::Refused) => ErrorKind::ConnectionRefused,
            Phase::Failed(Failure::Reset) => ErrorKind::ConnectionReset,
            Phase::Failed(Failure::TimedOut) => ErrorKind::TimedOut,
            Phase::Failed(Failure::Unreachable) => ErrorKind::HostUnreachable,
            Phase::Failed(Failure::BrokenPipe) | Phase::Finished => ErrorKind::BrokenPipe,
            Phase::Opening | Phase::Accepting | Phase::Established => unreachable!("it has ended"),
        };
        self.has_failed = connection.phase != Phase::Finished;
        self.rest = connection.simulator_end.take().unwrap_or_default();
        self.end(error, woken);
    }

    pub(super) fn end(&mut self, error: ErrorKind, woken: &mut Vec<Waker>) {
        self.slot = None;
        self.error = Some(error);
        woken.extend(self.reader.take());
        woken.extend(self.writer.take());
    }

    fn to_error(&self, kind: ErrorKind) -> io::Error {
        io::Error::new(kind, format!("stream to {}: {kind}", self.peer))
    }
}

/// A socket with all that a call of its task needs.
#[derive(Debug)]
pub struct SocketCall<'a> {
    pub(super) socket: &'a mut Socket,
    pub(super) connection: Option<&'a mut Connection<Pipe>>,
    pub(super) disturbance: Option<&'a mut Disturbance>,
    pub(super) holds: &'a mut Holds,
}

impl SocketCall<'_> {
    pub fn poll_connected(self, waker: &Waker) -> Poll<io::Result<()>> {
        match self.socket.error {
            _ if self.socket.was_established => Poll::Ready(Ok(())),
            Some(kind) => Poll::Ready(Err(self.socket.to_error(kind))),
            None => wait(&mut self.socket.writer, waker),
        }
    }

    pub fn peer(&self) -> NodeId {
        self.socket.peer
    }

    /// Returns the number of bytes that a read could return. They stay even after the stream has failed.
    #[inline]
    pub fn readable_bytes(&mut self) -> usize {
        self.pipe().incoming.len()
    }

    /// Reads into a buffer that is not empty.
    pub fn poll_read(mut self, waker: &Waker, buffer: &mut [u8]) -> Poll<io::Result<usize>> {
        let length = ready!(self.begin_read(waker, buffer.len()))?;
        self.pipe().incoming.read_exact(&mut buffer[..length])?;
        Poll::Ready(Ok(length))
    }

    /// Returns how many bytes a read gets, and counts them as read. The caller must take them from the pipe.
    #[inline]
    fn begin_read(&mut self, waker: &Waker, max_bytes: usize) -> Poll<io::Result<usize>> {
        let mut length = self.readable_bytes().min(max_bytes);
        if length == 0 && self.pipe().has_peer_ended {
            self.note_end(&"the end");
            return Poll::Ready(Ok(0));
        }
        if length == 0 {
            let Some(kind) = self.socket.error else { return wait(&mut self.socket.reader, waker) };
            self.note_end(&format_args!("`{kind}`"));
            return Poll::Ready(Err(self.socket.to_error(kind)));
        }

        if let Some(disturbance) = &mut self.disturbance {
            length = disturbance.shorten_read(length, self.socket.peer);
        }
        self.socket.read_bytes += length as u64;
        if let Some(connection) = &mut self.connection {
            flow_of(connection).note_read(length);
        }
        Poll::Ready(Ok(length))
    }

    /// Takes bytes at once, as Linux does. They leave after the handler's calls on files so far.
    #[inline]
    pub fn poll_write(mut self, waker: &Waker, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.connection.is_none() {
            self.note_failed_write();
        }

        let SocketCall { socket, mut connection, disturbance, holds } = self;
        let Some(connection) = connection.take_if(|connection| !pipe_of(connection).is_shut_down) else {
            return Poll::Ready(Err(socket.to_error(socket.error.unwrap_or(ErrorKind::BrokenPipe))));
        };
        if bytes.is_empty() {
            return Poll::Ready(Ok(0));
        }

        let mut length = bytes.len().min(flow_of(connection).room_bytes()).min(MAX_SEGMENT_BYTES);
        if length == 0 || socket.full_since.is_some() {
            // A write that waits although the window has room is noted once.
            if length > 0
                && socket.writer.is_none()
                && let Some(disturbance) = disturbance
            {
                disturbance.context.note(&TakenPath(SMALL_BUFFERS));
            }
            return wait(&mut socket.writer, waker);
        }

        let mut cut = None;
        if let Some(disturbance) = disturbance {
            if disturbance.context.decide_rare_path(SMALL_BUFFERS) {
                socket.full_since = Some(connection.count_timeouts());
                length = disturbance.fill_buffer(length);
            } else {
                length = disturbance.shorten_write(length);
            }
            cut = disturbance.draw_cut(length);
        }

        let call_count = count_calls();
        if call_count > 0 {
            holds.pipes.insert(connection.endpoints);
        }
        pipe_of(connection).append(&bytes[..cut.unwrap_or(length)], call_count);
        if let Some(cut) = cut {
            pipe_of(connection).begin_segment(&bytes[cut..length], call_count);
        }
        flow_of(connection).note_write(length);
        Poll::Ready(Ok(length))
    }

    pub fn shut_down(mut self) -> io::Result<()> {
        if self.connection.is_none() && !self.pipe().is_shut_down {
            return Err(self.socket.to_error(ErrorKind::NotConnected));
        }
        self.hold_end();
        self.pipe().is_shut_down = true;
        Ok(())
    }

    /// Gives the socket up. A reset that this causes confirms nothing, so it waits only behind bytes.
    pub(super) fn close(mut self) {
        self.hold_end();
        self.pipe().is_dropped = true;
    }

    /// Makes the end of the stream wait for the calls on files so far, unless it has been written before.
    fn hold_end(&mut self) {
        if self.pipe().is_held() {
            self.pipe().hold_end(count_calls());
        } else if !self.pipe().is_shut_down
            && let Some(connection) = &self.connection
        {
            self.holds.add(connection.endpoints, PacketType::Close);
        }
    }

    #[inline]
    pub(super) fn pipe(&mut self) -> &mut Pipe {
        match &mut self.connection {
            Some(connection) => pipe_of(connection),
            None => &mut self.socket.rest,
        }
    }

    /// Tells reports of the first write that fails. It sends no segment, and programs often drop its error.
    pub fn note_failed_write(&mut self) {
        if let Some(Disturbance { context, .. }) = &self.disturbance
            && context.has_notes()
            && !std::mem::replace(&mut self.socket.has_noted_failed_write, true)
        {
            context.note(&format_args!("fails to write to {}: the connection has ended", self.socket.peer));
        }
    }

    /// Tells reports how the stream has ended for its reader, which no single segment shows.
    fn note_end(&mut self, end: &dyn std::fmt::Display) {
        if let Some(Disturbance { context, .. }) = &self.disturbance
            && context.has_notes()
            && !std::mem::replace(&mut self.socket.has_noted_end, true)
        {
            let bytes = format_count(self.socket.read_bytes, "byte");
            context.note(&format_args!("reads {end} after {bytes} from {}", self.socket.peer));
        }
    }
}

pub(super) fn wait<T>(slot: &mut Option<Waker>, waker: &Waker) -> Poll<T> {
    keep_waker(slot, waker);
    Poll::Pending
}

#[inline]
fn keep_waker(slot: &mut Option<Waker>, waker: &Waker) {
    if !slot.as_ref().is_some_and(|old| old.will_wake(waker)) {
        *slot = Some(waker.clone());
    }
}
