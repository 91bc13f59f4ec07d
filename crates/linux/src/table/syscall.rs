//! A system call with its arguments, and what the table says about it.
//! Nothing here reads the memory of the program.

use nix::libc::{self, user_regs_struct};

use super::row::{Awaited, Follows, PathIndices, Row, Timeout, call};
use super::{FileCopy, Owner, PathCall, ROWS, Transfer};

/// The row of all numbers that the table lacks.
static UNDECIDED: Row = call(-1, "unknown").trap(Owner::Refused(libc::ENOSYS));

/// All numbers in the table are below this.
const NUMBER_LIMIT: usize = 1_024;

/// For each number, the index of its first row, or else of the next row.
/// Building it checks that the rows are sorted.
static FIRST_ROWS: [u16; NUMBER_LIMIT] = {
    let mut indices = [0; NUMBER_LIMIT];
    let mut number = 0;
    let mut index = 0;
    while number < NUMBER_LIMIT {
        indices[number] = index as u16;
        while index < ROWS.len() && ROWS[index].number == number as i64 {
            index += 1;
        }
        number += 1;
    }
    assert!(index == ROWS.len(), "the rows are sorted by their numbers, which are below NUMBER_LIMIT");
    indices
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Syscall {
    pub(crate) number: i64,
    pub(crate) arguments: [u64; 6],
}

/// A path among the arguments of a call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallPath {
    pub(crate) index: usize,
    /// The address of the text, or 0.
    pub(crate) address: u64,
    /// The descriptor of the folder in which a relative path begins, or AT_FDCWD.
    pub(crate) folder: i32,
    pub(crate) follows_link: bool,
    /// Replaces `follows_link` for a path that ends with a slash.
    pub(crate) follows_link_before_slash: bool,
    /// Whether an empty path stands for the descriptor itself.
    pub(crate) may_be_empty: bool,
}

impl CallPath {
    /// Returns the argument for a path that the tracer resolves from this descriptor, without following a
    /// link at its end.
    pub(crate) fn of_descriptor(folder: i32) -> CallPath {
        CallPath {
            index: 0,
            address: 0,
            folder,
            follows_link: false,
            follows_link_before_slash: false,
            may_be_empty: true,
        }
    }
}

impl Syscall {
    /// Creates a call. Missing arguments are 0.
    pub(crate) fn new(number: i64, arguments: &[u64]) -> Syscall {
        Syscall { number, arguments: std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0)) }
    }

    /// Returns the system call that a thread is about to make.
    pub(crate) fn from_registers(registers: &user_regs_struct) -> Syscall {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = *registers;
        Syscall { number: registers.orig_rax.cast_signed(), arguments: [rdi, rsi, rdx, r10, r8, r9] }
    }

    /// Writes the arguments to the registers of a thread that is about to make a system call.
    /// Does not change the call number.
    pub(crate) fn write_arguments(&self, registers: &mut user_regs_struct) {
        let [rdi, rsi, rdx, r10, r8, r9] = self.arguments;
        *registers = user_regs_struct { rdi, rsi, rdx, r10, r8, r9, ..*registers };
    }

    pub(crate) fn with_argument(&self, index: usize, value: u64) -> Syscall {
        let mut call = *self;
        call.arguments[index] = value;
        call
    }

    /// Returns the row for this call, or `None` if nobody has decided on it.
    pub(crate) fn find_row(&self) -> Option<&'static Row> {
        let first = *FIRST_ROWS.get(usize::try_from(self.number).ok()?)?;
        let mut rows = ROWS[first.into()..].iter().take_while(|row| row.number == self.number);
        rows.find(|row| row.case.holds_for(&self.arguments))
    }

    pub(crate) fn row(&self) -> &'static Row {
        self.find_row().unwrap_or(&UNDECIDED)
    }

    /// Returns whether a thread stops at this call in every run, also without a disk or simulated sockets.
    pub(crate) fn is_trapped(&self) -> bool {
        self.row().trap_in_any_run.holds_for(&self.arguments)
    }

    pub(crate) fn awaited(&self) -> Awaited {
        self.row().awaited
    }

    /// Returns whether the call waits for any of several files.
    pub(crate) fn is_file_poll(&self) -> bool {
        matches!(self.awaited(), Awaited::Epoll | Awaited::Poll | Awaited::Select)
    }

    pub(crate) fn has_timeout(&self) -> bool {
        match self.row().timeout {
            Timeout::None => false,
            Timeout::Millis(index) => self.arguments[index] as i32 >= 0,
            Timeout::Span(index)
            | Timeout::Sleep(index)
            | Timeout::Countdown(index, _)
            | Timeout::Deadline(index, _) => self.arguments[index] != 0,
        }
    }

    pub(crate) fn transfer(&self) -> Option<Transfer> {
        if let Owner::Transfers(decode) = self.row().owner { Some(decode(self.arguments)) } else { None }
    }

    /// Returns the descriptor from which the call reads, unless it is only for sockets.
    pub(crate) fn read_fd(&self) -> Option<u64> {
        self.transfer().filter(|transfer| transfer.is_file_read()).map(|transfer| transfer.fd)
    }

    pub(crate) fn file_copy(&self) -> Option<FileCopy> {
        if let Owner::Copies(decode) = self.row().owner { Some(decode(self.arguments)) } else { None }
    }

    pub(crate) fn path_call(&self) -> Option<PathCall> {
        if let Owner::Paths(decode) = self.row().owner { Some(decode(self.arguments)) } else { None }
    }

    /// Returns the paths of the call. `usage` is its decoded form.
    pub(crate) fn paths(&self, usage: PathCall) -> Vec<CallPath> {
        let Row { paths, follows, .. } = *self.row();
        let flags = match follows {
            Follows::ByFlags(index) | Follows::IfAsked(index) => self.arguments[index] as i32,
            Follows::Yes | Follows::No => 0,
        };

        let open_flags = usage.open_flags();
        let exclusive = libc::O_CREAT | libc::O_EXCL;
        let follows_link = match follows {
            Follows::Yes => open_flags & libc::O_NOFOLLOW == 0 && open_flags & exclusive != exclusive,
            Follows::No => false,
            Follows::ByFlags(_) => flags & libc::AT_SYMLINK_NOFOLLOW == 0,
            Follows::IfAsked(_) => flags & libc::AT_SYMLINK_FOLLOW != 0,
        };

        let changes_name = matches!(usage, PathCall::Create(_) | PathCall::Remove | PathCall::Rename)
            || open_flags & libc::O_CREAT != 0;
        let to_path = |(position, &(folder, index)): (usize, &PathIndices)| CallPath {
            index,
            address: self.arguments[index],
            folder: folder.map_or(libc::AT_FDCWD, |folder| self.arguments[folder] as i32),
            follows_link: follows_link && position == 0,
            follows_link_before_slash: !changes_name && position == 0,
            may_be_empty: position == 0
                && (flags & libc::AT_EMPTY_PATH != 0
                    || (matches!(usage, PathCall::SetTimes(_)) && self.arguments[index] == 0)),
        };

        paths.iter().enumerate().map(to_path).collect()
    }
}
