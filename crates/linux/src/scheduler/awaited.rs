//! Decodes what a call that may block waits for, and encodes the results of poll(2) and select(2).

use std::io;

use nix::libc;
use rustix::event::PollFlags;

use crate::ptrace::memory::Memory;
use crate::table::{Awaited, Syscall};

/// Maximum number of descriptors in a poll(2) or select(2) call that are decoded.
/// Copying more costs more than a retry of the call.
const MAX_POLLED_FILES: usize = 64;

/// Number of descriptors that an `fd_set` holds (FD_SETSIZE).
const MAX_SELECTED_FD: u64 = 1_024;

/// Number of descriptors for which the table of every process has room (NR_OPEN_DEFAULT in Linux).
const MIN_DESCRIPTOR_TABLE_SIZE: u32 = 64;

/// For the three sets of select(2), the events that put a descriptor into the result (`fs/select.c` in
/// Linux).
const SELECT_EVENTS: [PollFlags; 3] = [
    PollFlags::IN
        .union(PollFlags::RDNORM)
        .union(PollFlags::RDBAND)
        .union(PollFlags::HUP)
        .union(PollFlags::ERR),
    PollFlags::OUT.union(PollFlags::WRNORM).union(PollFlags::WRBAND).union(PollFlags::ERR),
    PollFlags::PRI,
];

/// A descriptor, and the events on it that end a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Interest {
    pub(crate) fd: i32,
    pub(crate) events: PollFlags,
}

impl Syscall {
    /// Returns the descriptor that the call waits for, if that is its first argument.
    pub(super) fn awaited_fd(&self) -> Option<u32> {
        use Awaited::{Connection, Copy, Data, Epoll, Lock, Room};
        matches!(self.awaited(), Data | Room | Connection | Epoll | Copy | Lock)
            .then_some(self.arguments[0] as u32)
    }

    /// Returns whether the call is a sleep, or waits for an empty set of files.
    pub(super) fn is_pure_sleep(&self) -> bool {
        match self.awaited() {
            Awaited::Select => self.arguments[0] == 0,
            Awaited::Poll => self.arguments[1] == 0,
            awaited => awaited == Awaited::Time,
        }
    }

    /// Returns whether the call reads stdin, or polls files that may include stdin.
    pub(super) fn may_wait_for_input(&self) -> bool {
        self.read_fd() == Some(0) || (self.is_file_poll() && !self.is_pure_sleep())
    }

    /// Returns the call's result after a timeout.
    /// For select(2), also clears the descriptor sets, as the kernel would.
    pub(super) fn complete_as_timed_out(&self, memory: &Memory) -> i64 {
        let errno = match self.awaited() {
            Awaited::Peer => libc::EINPROGRESS,
            Awaited::Futex | Awaited::Queue => libc::ETIMEDOUT,
            Awaited::Select => self.clear_select_sets(memory).map_or(libc::EFAULT, |()| 0),
            Awaited::Time | Awaited::Poll | Awaited::Epoll | Awaited::Completion => 0,
            _ => libc::EAGAIN,
        };
        (-errno).into()
    }

    /// Returns the socket option that limits the call's wait, if the call's file is a socket.
    pub(super) fn timeout_option(&self) -> Option<i32> {
        match self.awaited() {
            Awaited::Data | Awaited::Connection => Some(libc::SO_RCVTIMEO),
            Awaited::Room | Awaited::Peer | Awaited::Copy => Some(libc::SO_SNDTIMEO),
            _ => None,
        }
    }

    /// Returns the files that the call waits for, or `None` if they are unknown.
    /// A call that only waits for a signal has none.
    pub(crate) fn interests(&self, memory: &Memory) -> Option<Vec<Interest>> {
        let first_file = |events| Some(vec![Interest { fd: self.arguments[0] as i32, events }]);
        match self.awaited() {
            Awaited::Data | Awaited::Connection | Awaited::Epoll => first_file(PollFlags::IN),
            Awaited::Room => first_file(PollFlags::OUT),
            Awaited::Poll => {
                let entries = self.read_poll_entries(memory)?;
                Some(entries.into_iter().map(decode_poll_entry).filter(|interest| interest.fd >= 0).collect())
            }
            Awaited::Select => self.read_select_sets(memory),
            Awaited::Signal => Some(Vec::new()),
            _ => None,
        }
    }

    /// Reads the array of a poll(2) call. Each `struct pollfd` is one word.
    fn read_poll_entries(&self, memory: &Memory) -> Option<Vec<u64>> {
        let count = self.arguments[1] as u32 as usize;
        (count <= MAX_POLLED_FILES).then(|| memory.read_words(self.arguments[0], count).ok())?
    }

    /// Returns the addresses of the sets that a select(2) call has, each with its events.
    fn select_sets(&self) -> impl Iterator<Item = (u64, PollFlags)> {
        self.arguments[1..4].iter().copied().zip(SELECT_EVENTS).filter(|(address, _)| *address != 0)
    }

    /// Returns the number of descriptors that a select(2) call covers. Linux limits it to the size of the
    /// descriptor table, so a program may pass a number that is larger than its sets.
    fn count_selected_fds(&self, memory: &Memory) -> u32 {
        match self.arguments[0] as u32 {
            count @ ..=MIN_DESCRIPTOR_TABLE_SIZE => count,
            count => count.min(memory.read_descriptor_table_size().unwrap_or(MIN_DESCRIPTOR_TABLE_SIZE)),
        }
    }

    /// Writes the result of a select(2) call that has timed out. Linux writes whole words.
    fn clear_select_sets(&self, memory: &Memory) -> io::Result<()> {
        let empty_set = vec![0; self.count_selected_fds(memory).div_ceil(64) as usize];
        self.select_sets().try_for_each(|(address, _)| memory.write_words(address, &empty_set))
    }

    fn read_select_sets(&self, memory: &Memory) -> Option<Vec<Interest>> {
        let fd_count = Some(u64::from(self.arguments[0] as u32)).filter(|count| *count <= MAX_SELECTED_FD)?;
        let mut interests = Vec::new();
        for (address, events) in self.select_sets() {
            let words = memory.read_words(address, fd_count.div_ceil(64) as usize).ok()?;
            let fds = (0..fd_count).filter(|fd| words[*fd as usize / 64] >> (fd % 64) & 1 == 1);
            interests.extend(fds.map(|fd| Interest { fd: fd as i32, events }));
        }
        (interests.len() <= MAX_POLLED_FILES).then_some(interests)
    }

    /// Writes the result of a poll(2) or select(2) call to the program's memory, and returns the call's
    /// return value. `events` has the events that have occurred for each of the call's
    /// [`interests`](Syscall::interests).
    pub(super) fn complete_poll(&self, memory: &Memory, events: &[(Interest, PollFlags)]) -> Option<i64> {
        if self.awaited() == Awaited::Poll {
            let mut entries = self.read_poll_entries(memory)?;
            let mut occurred = events.iter();
            for entry in &mut entries {
                let is_ignored = decode_poll_entry(*entry).fd < 0;
                let revents = if is_ignored { 0 } else { occurred.next()?.1.bits() };
                *entry = (*entry & (u64::MAX >> 16)) | (u64::from(revents) << 48);
            }

            memory.write_words(self.arguments[0], &entries).ok()?;
            return Some(events.iter().filter(|(_, occurred)| !occurred.is_empty()).count() as i64);
        }

        // select(2) ignores some events that poll(2) always reports, such as a hang-up for the set of
        // writable files.
        let ready = || events.iter().filter(|(interest, occurred)| interest.events.intersects(*occurred));
        let ready_count = Some(ready().count() as i64).filter(|count| *count > 0)?;
        for (address, set_events) in self.select_sets() {
            let mut words = vec![0; (self.arguments[0] as u32).div_ceil(64) as usize];
            for (interest, _) in ready().filter(|(interest, _)| interest.events == set_events) {
                words[interest.fd as usize / 64] |= 1 << (interest.fd % 64);
            }
            memory.write_words(address, &words).ok()?;
        }
        Some(ready_count)
    }
}

fn decode_poll_entry(word: u64) -> Interest {
    Interest { fd: word as i32, events: PollFlags::from_bits_retain((word >> 32) as u16) }
}
