//! The columns of the table, and the methods that fill them in.

use std::ops::RangeInclusive;

use super::Owner;

/// What is known about a system call, or about one case of it.
/// A call is trapped if one of the three conditions for its run holds.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(super) number: i64,
    pub(crate) name: &'static str,
    /// The arguments for which this row applies.
    pub(super) case: Condition,
    pub(super) trap_in_any_run: Condition,
    pub(super) trap_with_disk: Condition,
    pub(super) trap_with_sockets: Condition,
    pub(crate) owner: Owner,
    pub(crate) awaited: Awaited,
    pub(crate) timeout: Timeout,
    pub(crate) mask: Mask,
    pub(super) paths: &'static [PathIndices],
    pub(super) follows: Follows,
    /// Whether the call only looks its path up, or opens it.
    /// Such a path may lead into /proc, and a template may pass the call.
    pub(crate) is_lookup: bool,
    pub(crate) id_inputs: &'static [IdInput],
    pub(crate) id_outputs: &'static [IdOutput],
    pub(crate) in_template: InTemplate,
    /// The call's name in the report of a stall, if it can stall.
    /// Calls for memory, signal masks and the time cannot: runtimes make many, and they share nothing.
    pub(crate) stall_name: Option<&'static str>,
    /// Whether a stall comes before a write or another change of files.
    pub(crate) stalls_write: bool,
    /// The errno with which the call fails for a node with a disk: ENOSYS, as on an old kernel, if it would
    /// reach files unseen; EPERM, as in a container, if it would change what paths mean.
    pub(crate) errno_with_disk: Option<i32>,
    /// The call's name in the report of a failing run, if it is not simulated.
    pub(crate) gap: Option<&'static str>,
}

/// A test of the argument with this index, which the seccomp filter can make.
/// All but `Above` look only at its low 32 bits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    Never,
    Always,
    Equals(usize, i32),
    Differs(usize, i32),
    OneOf(usize, &'static [i32]),
    /// The bits of the first number have the values of the second.
    HasBits(usize, i32, i32),
    AtMost(usize, u32),
    Between(usize, RangeInclusive<u32>),
    Above(usize, u64),
    /// The argument is greater than the one with the second index.
    Exceeds(usize, usize),
}

impl Condition {
    pub(super) fn holds_for(&self, arguments: &[u64; 6]) -> bool {
        let word = |index: &usize| arguments[*index] as i32;
        match self {
            Condition::Never => false,
            Condition::Always => true,
            Condition::Equals(index, value) => word(index) == *value,
            Condition::Differs(index, value) => word(index) != *value,
            Condition::OneOf(index, values) => values.contains(&word(index)),
            Condition::HasBits(index, mask, value) => word(index) & mask == *value,
            Condition::AtMost(index, limit) => word(index).cast_unsigned() <= *limit,
            Condition::Between(index, range) => range.contains(&word(index).cast_unsigned()),
            Condition::Above(index, limit) => arguments[*index] > *limit,
            Condition::Exceeds(index, other) => word(index).cast_unsigned() > word(other).cast_unsigned(),
        }
    }
}

/// What a call waits for if it blocks. The watchdog finds threads that block in a call that is not trapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Awaited {
    /// Data in the file of the first argument.
    Data,
    /// Room in the file of the first argument.
    Room,
    /// A connection to the listener in the first argument.
    Connection,
    /// An event of the epoll instance in the first argument.
    Epoll,
    /// Any file in an array of `struct pollfd`.
    Poll,
    /// Any file in three `fd_set`s.
    Select,
    /// A signal, or a change of a child process, which causes one.
    Signal,
    /// The peer of the socket in the first argument.
    Peer,
    /// The end of a copy to the file of the first argument.
    Copy,
    /// A lock on the file of the first argument.
    Lock,
    Time,
    Futex,
    /// A System V object.
    Object,
    /// A POSIX message queue.
    Queue,
    /// The completion of asynchronous I/O.
    Completion,
    /// Nothing that the tracer knows of.
    Unknown,
}

/// Which argument limits a wait. All but `Millis` point to a `timespec`, and may be null.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Timeout {
    None,
    /// Milliseconds, or a negative number for no limit.
    Millis(usize),
    Span(usize),
    /// A duration. The next argument points to the place for the time that is left after a signal.
    Sleep(usize),
    /// A duration, which the call replaces by the time that is left.
    /// The second number is the unit of its fraction, in nanoseconds.
    Countdown(usize, u64),
    Deadline(usize, Clock),
}

/// The clock of a deadline.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Clock {
    Wall,
    InArgument(usize),
    /// As the operation of futex(2) says.
    OfFutex,
}

/// Which argument points to a signal mask that replaces the thread's own while it waits.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mask {
    None,
    At(usize),
    /// The argument points to the address and the size of the mask.
    Behind(usize),
}

/// The indices of a call's arguments for one path: the descriptor of the folder in which it begins, and the
/// text.
pub(super) type PathIndices = (Option<usize>, usize);

/// Whether a call follows a symbolic link at the end of its first path. A second path is never followed.
#[derive(Clone, Copy, Debug)]
pub(super) enum Follows {
    Yes,
    No,
    /// As the `AT_*` flags in this argument say.
    ByFlags(usize),
    /// Likewise, but only with AT_SYMLINK_FOLLOW.
    IfAsked(usize),
}

/// What an id that a call takes stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IdKind {
    /// A thread or a process.
    Task,
    Group,
    /// A group, or a process after which a new group is named.
    NewGroup,
    /// A process if it is positive, and a group if it is negative.
    Signed,
    /// Like `Signed`, but -1 stands for all children.
    Children,
    /// The id of a CPU clock, which contains that of a thread or process.
    CpuClock,
}

/// An id that a call takes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum IdInput {
    Argument(usize, IdKind),
    /// The second argument.
    /// It is a task if the first has this value, and a group if the first has the next value.
    Chosen(i32),
    /// A 32-bit word at an offset from where an argument points.
    Word(usize, u64, IdKind),
    /// A `struct f_owner_ex`.
    FileOwner(usize),
    /// A `struct msghdr`, whose control data may have credentials.
    SentCredentials(usize),
}

/// An id that a call returns if it succeeds. The arguments are addresses, which may be null.
#[derive(Clone, Copy, Debug)]
pub(crate) enum IdOutput {
    Result,
    Parent,
    Session,
    /// A 32-bit word at an offset from where an argument points.
    Field(usize, u64),
    /// The `struct ucred` of SO_PEERCRED.
    PeerCredentials,
    /// A `struct flock`.
    LockOwner(usize),
    SignalInfo(usize),
    /// The status of wait4(2).
    WaitStatus(usize),
    /// A `struct rusage`. It has no id, but it differs from run to run, too.
    Usage(usize),
    /// A `struct msghdr`, whose control data may have credentials.
    ReceivedCredentials(usize),
}

/// What a call means for a process that is to become a template.
#[derive(Clone, Copy, Debug)]
pub(crate) enum InTemplate {
    /// The template stops before the call, unless that is a lookup.
    Stops,
    /// The call changes nothing outside the process, a fork inherits what it changes inside, and its result
    /// is the same in every run.
    Harmless,
    HarmlessIf(fn([i32; 6]) -> bool),
    /// The call only creates a descriptor whose state forks would share.
    /// It is harmless if that is closed again before the fork.
    OpensSharedFile,
}

/// Returns the row of a call that is left to the kernel, without a stop.
pub(super) const fn call(number: i64, name: &'static str) -> Row {
    Row {
        number,
        name,
        case: Condition::Always,
        trap_in_any_run: Condition::Never,
        trap_with_disk: Condition::Never,
        trap_with_sockets: Condition::Never,
        owner: Owner::Kernel,
        awaited: Awaited::Unknown,
        timeout: Timeout::None,
        mask: Mask::None,
        paths: &[],
        follows: Follows::No,
        is_lookup: false,
        id_inputs: &[],
        id_outputs: &[],
        in_template: InTemplate::Stops,
        stall_name: None,
        stalls_write: false,
        errno_with_disk: None,
        gap: None,
    }
}

impl Row {
    /// Traps the call in every run.
    pub(super) const fn trap(self, owner: Owner) -> Row {
        Row { trap_in_any_run: Condition::Always, owner, ..self }
    }

    /// Traps the call if the node has a disk.
    pub(super) const fn disk(self, owner: Owner) -> Row {
        Row { trap_with_disk: Condition::Always, owner, ..self }
    }

    /// Traps the call if sockets are simulated.
    pub(super) const fn sockets(self, owner: Owner) -> Row {
        Row { trap_with_sockets: Condition::Always, owner, ..self }
    }

    /// Gives an owner to a call that is never trapped, but may block.
    pub(super) const fn owned_by(self, owner: Owner) -> Row {
        Row { owner, ..self }
    }

    /// Limits the preceding `trap` or `disk` to some arguments.
    pub(super) const fn only_if(self, condition: Condition) -> Row {
        match (&self.trap_in_any_run, &self.trap_with_disk) {
            (Condition::Always, _) => self.or_in_any_run(condition),
            (_, Condition::Always) => self.or_with_disk(condition),
            _ => panic!("only_if follows trap or disk"),
        }
    }

    pub(super) const fn or_in_any_run(self, trap_in_any_run: Condition) -> Row {
        Row { trap_in_any_run, ..self }
    }

    pub(super) const fn or_with_disk(self, trap_with_disk: Condition) -> Row {
        Row { trap_with_disk, ..self }
    }

    pub(super) const fn refused_with_disk(self, errno: i32) -> Row {
        Row { trap_with_disk: Condition::Always, errno_with_disk: Some(errno), ..self }
    }

    pub(super) const fn case(self, case: Condition) -> Row {
        Row { case, ..self }
    }

    pub(super) const fn waits(self, awaited: Awaited) -> Row {
        Row { awaited, ..self }
    }

    pub(super) const fn timeout(self, timeout: Timeout) -> Row {
        Row { timeout, ..self }
    }

    pub(super) const fn mask(self, mask: Mask) -> Row {
        Row { mask, ..self }
    }

    /// Names the paths of a call.
    /// It is then trapped in every run, because it may change a file of the machine.
    pub(super) const fn paths(self, paths: &'static [PathIndices], follows: Follows) -> Row {
        Row { paths, follows, trap_in_any_run: Condition::Always, ..self }
    }

    pub(super) const fn looks_up(self, paths: &'static [PathIndices], follows: Follows) -> Row {
        Row { paths, follows, is_lookup: true, ..self }
    }

    pub(super) const fn takes(self, id_inputs: &'static [IdInput]) -> Row {
        Row { id_inputs, ..self }
    }

    pub(super) const fn returns(self, id_outputs: &'static [IdOutput]) -> Row {
        Row { id_outputs, ..self }
    }

    pub(super) const fn in_template(self, in_template: InTemplate) -> Row {
        Row { in_template, ..self }
    }

    pub(super) const fn stalls(self, name: &'static str) -> Row {
        Row { stall_name: Some(name), ..self }
    }

    pub(super) const fn stalls_write(self, name: &'static str) -> Row {
        Row { stall_name: Some(name), stalls_write: true, ..self }
    }

    pub(super) const fn gap(self, name: &'static str) -> Row {
        Row { gap: Some(name), ..self }
    }
}
