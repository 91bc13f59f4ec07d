//! Decodes what a call that may block waits for, and encodes the results of poll(2) and select(2).

use std::io;
use std::ops::RangeInclusive;

use nix::libc;
use rustix::event::PollFlags;

use super::Syscall;
use crate::machine::clocks::MAX_CLOCK_ID;
use crate::ptrace::memory::Memory;

/// Maximum number of descriptors in a poll(2) or select(2) call that are decoded. Copying more costs more than a retry of the call.
const MAX_POLLED_FILES: usize = 64;

/// Number of descriptors that an `fd_set` holds (FD_SETSIZE).
const MAX_SELECTED_FD: u64 = 1_024;

/// Number of descriptors for which the table of every process has room (NR_OPEN_DEFAULT in Linux).
const MIN_DESCRIPTOR_TABLE_SIZE: u32 = 64;

/// For the three sets of select(2), the events that put a descriptor into the result (`fs/select.c` in Linux).
const SELECT_EVENTS: [PollFlags; 3] = [
    PollFlags::IN
        .union(PollFlags::RDNORM)
        .union(PollFlags::RDBAND)
        .union(PollFlags::HUP)
        .union(PollFlags::ERR),
    PollFlags::OUT.union(PollFlags::WRNORM).union(PollFlags::WRBAND).union(PollFlags::ERR),
    PollFlags::PRI,
];

/// What a call waits for if it blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Awaited {
    /// Data in the file of the first argument.
    Data,
    /// Room in the file of the first argument.
    Room,
    Connection,
    /// An event of the epoll instance in the first argument.
    Epoll,
    /// Any file in an array of `struct pollfd`.
    Poll,
    /// Any file in three `fd_set`s.
    Select,
    /// A signal, or a change of a child process, which causes one.
    Signal,
    Unknown,
}

/// A descriptor, and the events on it that end a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Interest {
    pub(crate) fd: i32,
    pub(crate) events: PollFlags,
}

impl Syscall {
    pub(crate) fn awaited(&self) -> Awaited {
        match self.number {
            _ if self.is_read() => Awaited::Data,
            libc::SYS_recvfrom | libc::SYS_recvmsg | libc::SYS_recvmmsg => Awaited::Data,
            libc::SYS_write | libc::SYS_writev | libc::SYS_sendto | libc::SYS_sendmsg => Awaited::Room,
            libc::SYS_accept | libc::SYS_accept4 => Awaited::Connection,
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait | libc::SYS_epoll_pwait2 => Awaited::Epoll,
            libc::SYS_poll | libc::SYS_ppoll => Awaited::Poll,
            libc::SYS_select | libc::SYS_pselect6 => Awaited::Select,
            libc::SYS_wait4
            | libc::SYS_waitid
            | libc::SYS_pause
            | libc::SYS_rt_sigsuspend
            | libc::SYS_rt_sigtimedwait => Awaited::Signal,
            _ => Awaited::Unknown,
        }
    }

    /// Returns the descriptor that the call waits for, if that is its first argument.
    pub(crate) fn awaited_fd(&self) -> Option<u32> {
        let has_fd =
            matches!(self.awaited(), Awaited::Data | Awaited::Room | Awaited::Connection | Awaited::Epoll);
        (has_fd || matches!(self.number, libc::SYS_sendfile | libc::SYS_flock))
            .then_some(self.arguments[0] as u32)
    }

    /// Returns the socket option that limits the call's wait, if the call's file is a socket.
    pub(crate) fn timeout_option(&self) -> Option<i32> {
        match self.awaited() {
            Awaited::Data | Awaited::Connection => Some(libc::SO_RCVTIMEO),
            Awaited::Room => Some(libc::SO_SNDTIMEO),
            _ => matches!(self.number, libc::SYS_connect | libc::SYS_sendfile).then_some(libc::SO_SNDTIMEO),
        }
    }

    /// Returns the files that the call waits for, or `None` if they are unknown. A call that only waits for a signal has none.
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
            Awaited::Unknown => None,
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

    /// Returns the number of descriptors that a select(2) call covers. Linux limits it to the size of the descriptor table, so a program
    /// may pass a number that is larger than its sets.
    fn count_selected_fds(&self, memory: &Memory) -> u32 {
        match self.arguments[0] as u32 {
            count @ ..=MIN_DESCRIPTOR_TABLE_SIZE => count,
            count => count.min(memory.read_descriptor_table_size().unwrap_or(MIN_DESCRIPTOR_TABLE_SIZE)),
        }
    }

    /// Writes the result of a select(2) call that has timed out. Linux writes whole words.
    pub(super) fn clear_select_sets(&self, memory: &Memory) -> io::Result<()> {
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

    /// Writes the result of a poll(2) or select(2) call to the program's memory, and returns the call's return value.
    /// `events` has the events that have occurred for each of the call's [`interests`](Syscall::interests).
    pub(crate) fn complete_poll(&self, memory: &Memory, events: &[(Interest, PollFlags)]) -> Option<i64> {
        if self.awaited() == Awaited::Poll {
            let (mut entries, mut occurred) = (self.read_poll_entries(memory)?, events.iter());
            for entry in &mut entries {
                let is_ignored = decode_poll_entry(*entry).fd < 0;
                let revents = if is_ignored { 0 } else { occurred.next()?.1.bits() };
                *entry = (*entry & (u64::MAX >> 16)) | (u64::from(revents) << 48);
            }
            memory.write_words(self.arguments[0], &entries).ok()?;
            return Some(events.iter().filter(|(_, occurred)| !occurred.is_empty()).count() as i64);
        }
        // select(2) ignores some events that poll(2) always reports, such as a hang-up for the set of writable files.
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

    /// Returns whether the call replaces the thread's signal mask while it waits.
    pub(crate) fn has_signal_mask(&self, memory: &Memory) -> bool {
        match (self.number, self.arguments) {
            (libc::SYS_ppoll, [_, _, _, mask, ..]) => mask != 0,
            (libc::SYS_epoll_pwait | libc::SYS_epoll_pwait2, [.., mask, _]) => mask != 0,
            // The last argument points to the address and the size of the mask.
            (libc::SYS_pselect6, [.., pair]) => {
                pair != 0 && !memory.read_words(pair, 1).is_ok_and(|mask| mask == [0])
            }
            _ => false,
        }
    }

    /// Returns whether the kernel accepts the call's timeout, if it has one.
    pub(crate) fn has_valid_timeout(&self, memory: &Memory) -> bool {
        self.timeout_error(memory).is_none()
    }

    /// Returns the errno with which the kernel refuses the call's timeout.
    pub(crate) fn timeout_error(&self, memory: &Memory) -> Option<i32> {
        if self.number == libc::SYS_clock_nanosleep && self.arguments[0] as i32 > MAX_CLOCK_ID {
            return Some(libc::EINVAL);
        }
        let Some((address, unit_nanos)) = self.timeout_address() else {
            return self.is_sleep().then_some(libc::EFAULT);
        };
        memory.read_valid_nanos(address, unit_nanos).err()
    }

    /// Returns the descriptors that the call closes, or `None` if it is not a call that closes any.
    pub(crate) fn closed_fds(&self) -> Option<RangeInclusive<u32>> {
        let [first, second, flags, ..] = self.arguments.map(|argument| argument as u32);
        match self.number {
            libc::SYS_close => Some(first..=first),
            libc::SYS_dup2 | libc::SYS_dup3 if first != second => Some(second..=second),
            libc::SYS_close_range if flags & libc::CLOSE_RANGE_CLOEXEC == 0 => Some(first..=second),
            _ => None,
        }
    }

    /// Returns whether the call asks the kernel to send signals about a file, such as SIGIO. No system call announces those signals.
    pub(crate) fn requests_file_signals(&self) -> bool {
        super::FILE_SIGNAL_REQUESTS.contains(&(self.number, u64::from(self.arguments[1] as u32)))
    }
}

fn decode_poll_entry(word: u64) -> Interest {
    Interest { fd: word as i32, events: PollFlags::from_bits_retain((word >> 32) as u16) }
}
