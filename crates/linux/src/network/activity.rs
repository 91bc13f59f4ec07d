//! The simulator's ends of the socket pairs, and what the program has done at the other ends.
//!
//! The plain version polls each end whenever the program is idle.
//! One epoll instance reports all changes in a single system call.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::mem::MaybeUninit;
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use rumormill_node::node::tcp::{SocketEnd, Written};
use rustix::event::Timespec;
use rustix::event::epoll::{self, CreateFlags, EventData, EventFlags};
use rustix::io::{Errno, ioctl_fionread};

use super::{MAX_PAYLOAD_BYTES, SocketId};

/// Number of events that one system call returns at most.
const EVENTS_PER_CALL: usize = 64;

/// Number of writes after which the simulator empties a pair.
/// A pair stops polling as writable after 69, however short they are.
const WRITES_PER_COLLECTION: u32 = 32;

/// Number of collected bytes beyond which the pair is left to fill up.
const MAX_COLLECTED_BYTES: usize = 1 << 20;

/// An edge-triggered epoll instance over the simulator's ends. Closing an end removes it.
#[derive(Debug, Default)]
pub(super) struct SocketActivity {
    /// `None` until the program opens a socket.
    epoll: Option<OwnedFd>,
}

impl SocketActivity {
    pub(super) fn watch(&mut self, id: SocketId, stream: UnixStream) -> io::Result<SimulatorEnd> {
        let epoll = match &self.epoll {
            Some(epoll) => epoll,
            None => self.epoll.insert(epoll::create(CreateFlags::CLOEXEC)?),
        };

        let interest = EventFlags::IN | EventFlags::OUT | EventFlags::RDHUP | EventFlags::ET;
        epoll::add(epoll, &stream, EventData::new_u64(id as u64), interest)?;
        Ok(SimulatorEnd {
            stream,
            events: EventFlags::OUT,
            padding_bytes: 0,
            collected: Vec::new(),
            write_count: 0,
        })
    }

    /// Returns the sockets with activity since the last call, ordered by id.
    pub(super) fn take(&self) -> Vec<(SocketId, EventFlags)> {
        let mut changes = Vec::new();
        let mut buffer = [MaybeUninit::uninit(); EVENTS_PER_CALL];
        let Some(epoll) = &self.epoll else { return changes };

        // With a timeout of zero, no signal can interrupt the call.
        while let Ok((events, _)) = epoll::wait(epoll, &mut buffer, Some(&Timespec::default())) {
            changes.extend(events.iter().map(|event| ({ event.data }.u64() as SocketId, event.flags)));
            if events.len() < EVENTS_PER_CALL {
                break;
            }
        }

        changes.sort_by_key(|(id, _)| *id);
        changes
    }
}

/// The simulator's end of a socket pair.
/// It never blocks, and makes no call that the last events show to be futile.
#[derive(Debug)]
pub(super) struct SimulatorEnd {
    stream: UnixStream,
    /// The events that epoll has reported, without those that reads and writes have used up since.
    events: EventFlags,
    /// Number of bytes that [`pad`](SimulatorEnd::pad) has left to discard.
    padding_bytes: usize,
    /// What [`prepare_write`](SimulatorEnd::prepare_write) has taken out of the pair.
    collected: Vec<u8>,
    /// Number of trapped writes since the pair was last read.
    write_count: u32,
}

impl SimulatorEnd {
    pub(super) fn record(&mut self, events: EventFlags) {
        self.events |= events;
    }

    /// Makes room for a write of the program to a stream.
    /// A pair holds only 278 short writes, whereas TCP joins them.
    pub(super) fn prepare_write(&mut self) {
        self.write_count = self.write_count.saturating_add(1);
        if self.write_count >= WRITES_PER_COLLECTION
            && self.padding_bytes == 0
            && self.collected.len() < MAX_COLLECTED_BYTES
        {
            self.write_count = 0;
            // This ends with an error when the pair is empty.
            _ = self.stream.read_to_end(&mut self.collected);
        }
    }

    /// Returns the user who has created the socket.
    pub(super) fn owner(&self) -> u32 {
        rustix::fs::fstat(&self.stream).map_or(0, |status| status.st_uid)
    }

    /// Makes the program's end readable with one marker byte.
    /// If the buffer is full, the end is readable anyway.
    pub(super) fn write_marker(&self) {
        _ = (&self.stream).write(&[0]);
    }

    /// Fills the send buffer of `program_end`, which must not block, so that the program cannot write.
    /// Earlier writes become padding, too.
    pub(super) fn pad(&mut self, mut program_end: &UnixStream) {
        static PADDING: [u8; 1 << 18] = [0; 1 << 18];
        while program_end.write(&PADDING).is_ok() {}
        self.padding_bytes += self.unread_bytes();
    }

    /// Closes the end with unread data, which makes the kernel report POLLERR at the program's end.
    pub(super) fn close_with_error(mut self, program_end: Option<UnixStream>) {
        self.collected.clear();
        // The write cannot block, because the buffer is empty.
        if let Some(mut program_end) = program_end.filter(|_| self.padding_bytes + self.unread_bytes() == 0) {
            _ = program_end.write(&[0]);
        }
    }
}

impl SocketEnd for SimulatorEnd {
    /// Lets the program write again after [`pad`](SimulatorEnd::pad). Returns whether there was padding.
    fn allow_writes(&mut self) -> bool {
        let count = std::mem::take(&mut self.padding_bytes);
        count > 0 && self.stream.read_exact(&mut vec![0; count]).is_ok()
    }

    fn has_hung_up(&self) -> bool {
        self.events.contains(EventFlags::HUP)
    }

    fn has_left_data_unread(&self) -> bool {
        self.events.contains(EventFlags::ERR)
    }

    fn unread_bytes(&self) -> usize {
        (ioctl_fionread(&self.stream).unwrap_or(0) as usize).saturating_sub(self.padding_bytes)
            + self.collected.len()
    }

    /// Reads the next datagram, or at most [`MAX_PAYLOAD_BYTES`] of a stream.
    fn read(&mut self) -> Written {
        if !self.collected.is_empty() {
            let length = self.collected.len().min(MAX_PAYLOAD_BYTES);
            return Written::Bytes(self.collected.drain(..length).collect());
        }

        self.write_count = 0;
        while self.events.contains(EventFlags::IN) {
            // A plain buffer would be filled with zeros first, which takes longer than most reads.
            let mut buffer = [MaybeUninit::uninit(); MAX_PAYLOAD_BYTES];
            match rustix::io::read(&self.stream, &mut buffer) {
                Ok(([], _)) => return Written::End,
                Ok((bytes, _)) => return Written::Bytes(bytes.to_vec()),
                // A close with unread data fails one read.
                Err(Errno::CONNRESET) => {}
                Err(_) if self.has_hung_up() => return Written::End,
                Err(_) => self.events.remove(EventFlags::IN),
            }
        }
        Written::Nothing
    }

    /// Data for a program that has shut down reading counts as written.
    fn write(&mut self, data: &mut Vec<u8>, length: usize) -> usize {
        if !self.events.contains(EventFlags::OUT) {
            return 0;
        }

        let count = match self.stream.write(&data[..length]) {
            Ok(count) => count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
            Err(_) => length,
        };
        self.events.set(EventFlags::OUT, count == length);
        data.drain(..count);
        count
    }

    fn finish_writing(&mut self) {
        _ = self.stream.shutdown(Shutdown::Write);
    }
}

impl Drop for SimulatorEnd {
    fn drop(&mut self) {
        // Closing alone may take effect late: a process that another run is just starting has a copy of the
        // descriptor until its exec.
        _ = self.stream.shutdown(Shutdown::Both);
    }
}
