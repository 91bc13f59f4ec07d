//! Where system calls take and return the ids of threads, processes and groups.

use nix::libc;

use super::Syscall;
use crate::ptrace::memory::Memory;

/// A test of a call's arguments that the seccomp filter can make. It looks at the low 32 bits of the argument with this index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Always,
    Equals(u8, i32),
    Differs(u8, i32),
    /// The bits of the first number have the values of the second.
    HasBits(u8, i32, i32),
}

use Condition::{Always, Differs, Equals, HasBits};

const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;
const FIOSETOWN: i32 = 0x8901;
const SIOCSPGRP: i32 = 0x8902;
const FIOGETOWN: i32 = 0x8903;
const SIOCGPGRP: i32 = 0x8904;
const TIOCGPGRP: i32 = 0x540f;
const TIOCSPGRP: i32 = 0x5410;
const TIOCGSID: i32 = 0x5429;
const SEMCTL_GETPID: i32 = 11;

/// The calls that are trapped because of ids. An id of 0 means the caller, and needs no stop. A path may lead into /proc.
#[rustfmt::skip]
pub(crate) const ID_TRAPS: &[(i64, Condition)] = &[
    (libc::SYS_getpid, Always), (libc::SYS_gettid, Always), (libc::SYS_getppid, Always),
    (libc::SYS_set_tid_address, Always), (libc::SYS_set_robust_list, Always), (libc::SYS_exit_group, Always),
    (libc::SYS_getpgrp, Always), (libc::SYS_getpgid, Always), (libc::SYS_setpgid, Always),
    (libc::SYS_getsid, Always), (libc::SYS_setsid, Always), (libc::SYS_pidfd_open, Always),
    (libc::SYS_kcmp, Always), (libc::SYS_process_vm_readv, Always), (libc::SYS_process_vm_writev, Always),
    (libc::SYS_ptrace, Always), (libc::SYS_capget, Always), (libc::SYS_capset, Always),
    (libc::SYS_sched_setparam, Differs(0, 0)), (libc::SYS_sched_getparam, Differs(0, 0)),
    (libc::SYS_sched_setscheduler, Differs(0, 0)), (libc::SYS_sched_getscheduler, Differs(0, 0)),
    (libc::SYS_sched_setaffinity, Differs(0, 0)), (libc::SYS_sched_getaffinity, Differs(0, 0)),
    (libc::SYS_sched_setattr, Differs(0, 0)), (libc::SYS_sched_getattr, Differs(0, 0)),
    (libc::SYS_sched_rr_get_interval, Differs(0, 0)), (libc::SYS_prlimit64, Differs(0, 0)),
    (libc::SYS_get_robust_list, Differs(0, 0)), (libc::SYS_migrate_pages, Differs(0, 0)),
    (libc::SYS_move_pages, Differs(0, 0)), (libc::SYS_perf_event_open, Differs(1, 0)),
    (libc::SYS_getpriority, Differs(1, 0)), (libc::SYS_setpriority, Differs(1, 0)),
    (libc::SYS_ioprio_get, Differs(1, 0)), (libc::SYS_ioprio_set, Differs(1, 0)),
    (libc::SYS_clock_getres, HasBits(0, i32::MIN, i32::MIN)), (libc::SYS_prctl, Equals(0, libc::PR_SET_PTRACER)),
    (libc::SYS_prctl, Equals(0, libc::PR_SET_DUMPABLE)),
    (libc::SYS_fcntl, Equals(1, libc::F_SETOWN)), (libc::SYS_fcntl, Equals(1, libc::F_GETOWN)),
    (libc::SYS_fcntl, Equals(1, F_SETOWN_EX)), (libc::SYS_fcntl, Equals(1, F_GETOWN_EX)),
    (libc::SYS_fcntl, Equals(1, libc::F_GETLK)), (libc::SYS_fcntl, Equals(1, libc::F_OFD_GETLK)),
    (libc::SYS_ioctl, Equals(1, FIOSETOWN)), (libc::SYS_ioctl, Equals(1, SIOCSPGRP)),
    (libc::SYS_ioctl, Equals(1, FIOGETOWN)), (libc::SYS_ioctl, Equals(1, SIOCGPGRP)),
    (libc::SYS_ioctl, Equals(1, TIOCGPGRP)), (libc::SYS_ioctl, Equals(1, TIOCSPGRP)),
    (libc::SYS_ioctl, Equals(1, TIOCGSID)),
    (libc::SYS_getsockopt, Equals(2, libc::SO_PEERCRED)), (libc::SYS_semctl, Equals(2, SEMCTL_GETPID)),
    (libc::SYS_shmctl, Equals(1, libc::IPC_STAT)), (libc::SYS_msgctl, Equals(1, libc::IPC_STAT)),
    (libc::SYS_open, Always), (libc::SYS_openat, Always), (libc::SYS_openat2, Always),
    (libc::SYS_stat, Always), (libc::SYS_lstat, Always), (libc::SYS_newfstatat, Always),
    (libc::SYS_statx, Always), (libc::SYS_access, Always), (libc::SYS_faccessat, Always),
    (libc::SYS_faccessat2, Always), (libc::SYS_readlink, Always), (libc::SYS_readlinkat, Always),
    (libc::SYS_chdir, Always), (libc::SYS_execve, Always), (libc::SYS_execveat, Always),
    (libc::SYS_getdents64, Always), (libc::SYS_getxattr, Always), (libc::SYS_lgetxattr, Always),
    (libc::SYS_listxattr, Always), (libc::SYS_llistxattr, Always),
];

impl Condition {
    pub(super) fn holds_for(self, call: &Syscall) -> bool {
        let argument = |index: u8| call.arguments[usize::from(index)] as i32;
        match self {
            Always => true,
            Equals(index, value) => argument(index) == value,
            Differs(index, value) => argument(index) != value,
            HasBits(index, mask, value) => argument(index) & mask == value,
        }
    }
}

/// What an id that a call takes stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IdKind {
    /// A thread or a process.
    Task,
    Group,
    /// A process if it is positive, and a group if it is negative.
    Signed,
    /// The id of a CPU clock, which contains that of a thread or process.
    Clock,
}

/// An id that a call takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IdInput {
    Argument(usize, IdKind),
    /// A 32-bit word at this address.
    Memory(u64, IdKind),
}

/// An id that a call returns if it succeeds. The numbers are addresses, which may be null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IdOutput {
    Result,
    Parent,
    Session,
    /// A 32-bit word.
    Memory(u64),
    /// A `struct ucred`, and the `int` with the number of its bytes that the kernel has written.
    Credentials {
        address: u64,
        length: u64,
    },
    /// A `struct flock`.
    Lock(u64),
    SignalInfo(u64),
    /// The status of wait4(2).
    WaitStatus(u64),
    /// A `struct rusage`. It has no id, but it differs from run to run, too.
    Usage(u64),
    /// A `struct msghdr`, whose control data may have credentials.
    Message(u64),
}

/// The arguments with which a call names a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PathArgument {
    pub(crate) index: usize,
    /// The descriptor of the folder in which a relative path begins, or AT_FDCWD.
    pub(crate) folder: i32,
}

impl Syscall {
    /// Returns the ids that the call takes.
    pub(crate) fn id_inputs(&self, memory: &Memory) -> Vec<IdInput> {
        use IdInput::{Argument, Memory as Word};
        use IdKind::{Clock, Group, Signed, Task};
        const F_OWNER_PGRP: u32 = 2;
        let [first, second, ..] = self.arguments.map(|argument| argument as i32);
        let [address0, address1, address2, ..] = self.arguments;
        match (self.number, first, second) {
            (libc::SYS_wait4, -1, _) => Vec::new(),
            (libc::SYS_kill | libc::SYS_wait4, ..) => vec![Argument(0, Signed)],
            (libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo | libc::SYS_kcmp, ..) => {
                vec![Argument(0, Task), Argument(1, Task)]
            }
            // The group may be a new one, which is named after the process.
            (libc::SYS_setpgid, ..) => vec![Argument(0, Task), Argument(1, Group)],
            (
                libc::SYS_tkill
                | libc::SYS_rt_sigqueueinfo
                | libc::SYS_getpgid
                | libc::SYS_getsid
                | libc::SYS_pidfd_open
                | libc::SYS_process_vm_readv
                | libc::SYS_process_vm_writev
                | libc::SYS_sched_setparam
                | libc::SYS_sched_getparam
                | libc::SYS_sched_setscheduler
                | libc::SYS_sched_getscheduler
                | libc::SYS_sched_setaffinity
                | libc::SYS_sched_getaffinity
                | libc::SYS_sched_setattr
                | libc::SYS_sched_getattr
                | libc::SYS_sched_rr_get_interval
                | libc::SYS_prlimit64
                | libc::SYS_get_robust_list
                | libc::SYS_migrate_pages
                | libc::SYS_move_pages,
                ..,
            ) => vec![Argument(0, Task)],
            // The first argument of these calls says what the second one is: P_PID, PRIO_PROCESS or IOPRIO_WHO_PROCESS, or else a group.
            (libc::SYS_waitid | libc::SYS_ioprio_get | libc::SYS_ioprio_set, 1, _)
            | (libc::SYS_getpriority | libc::SYS_setpriority, 0, _)
            | (libc::SYS_prctl, libc::PR_SET_PTRACER, _)
            | (libc::SYS_ptrace | libc::SYS_perf_event_open, ..) => vec![Argument(1, Task)],
            (libc::SYS_waitid | libc::SYS_ioprio_get | libc::SYS_ioprio_set, 2, _)
            | (libc::SYS_getpriority | libc::SYS_setpriority, 1, _) => vec![Argument(1, Group)],
            (libc::SYS_clock_getres, ..0, _) => vec![Argument(0, Clock)],
            (libc::SYS_capget | libc::SYS_capset, ..) => vec![Word(address0.wrapping_add(4), Task)],
            (libc::SYS_fcntl, _, libc::F_SETOWN) => vec![Argument(2, Signed)],
            (libc::SYS_fcntl, _, F_SETOWN_EX) => {
                let kind = if memory.read_u32(address2) == Some(F_OWNER_PGRP) { Group } else { Task };
                vec![Word(address2.wrapping_add(4), kind)]
            }
            (libc::SYS_ioctl, _, FIOSETOWN | SIOCSPGRP) => vec![Word(address2, Signed)],
            (libc::SYS_ioctl, _, TIOCSPGRP) => vec![Word(address2, Group)],
            (libc::SYS_sendmsg, ..) => {
                find_credentials(memory, address1).map(|address| Word(address, Task)).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the ids that the call returns.
    pub(crate) fn id_outputs(&self) -> Vec<IdOutput> {
        use IdOutput::{
            Credentials, Lock, Memory as Word, Message, Parent, Result, Session, SignalInfo, Usage,
            WaitStatus,
        };
        let [_, second, third, ..] = self.arguments.map(|argument| argument as i32);
        let [_, address1, address2, address3, address4, _] = self.arguments;
        let words_at =
            |offsets: &[u64]| offsets.iter().map(|offset| Word(address2.wrapping_add(*offset))).collect();
        match (self.number, second, third) {
            (libc::SYS_getpgrp | libc::SYS_getpgid | libc::SYS_setsid | libc::SYS_set_tid_address, ..)
            | (libc::SYS_fcntl, libc::F_GETOWN, _)
            | (libc::SYS_semctl, _, SEMCTL_GETPID) => vec![Result],
            (libc::SYS_getppid, ..) => vec![Parent],
            (libc::SYS_getsid, ..) => vec![Session],
            (libc::SYS_wait4, ..) => vec![Result, WaitStatus(address1), Usage(address3)],
            (libc::SYS_waitid, ..) => vec![SignalInfo(address2), Usage(address4)],
            (libc::SYS_rt_sigtimedwait, ..) => vec![SignalInfo(address1)],
            (libc::SYS_fcntl, F_GETOWN_EX, _) => words_at(&[4]),
            (libc::SYS_fcntl, libc::F_GETLK | libc::F_OFD_GETLK, _) => vec![Lock(address2)],
            (libc::SYS_ioctl, FIOGETOWN | SIOCGPGRP | TIOCGPGRP | TIOCGSID, _) => vec![Word(address2)],
            (libc::SYS_getsockopt, libc::SOL_SOCKET, libc::SO_PEERCRED) => {
                vec![Credentials { address: address3, length: address4 }]
            }
            // The creator and the last user in `struct shmid_ds`; the last sender and receiver in `struct msqid_ds`.
            (libc::SYS_shmctl, libc::IPC_STAT, _) => words_at(&[80, 84]),
            (libc::SYS_msgctl, libc::IPC_STAT, _) => words_at(&[96, 100]),
            (libc::SYS_recvmsg, ..) => vec![Message(address1)],
            _ => Vec::new(),
        }
    }

    /// Returns the path of a call that opens, examines or executes a file.
    pub(crate) fn path_argument(&self) -> Option<PathArgument> {
        match self.number {
            libc::SYS_open
            | libc::SYS_stat
            | libc::SYS_lstat
            | libc::SYS_access
            | libc::SYS_readlink
            | libc::SYS_getxattr
            | libc::SYS_lgetxattr
            | libc::SYS_listxattr
            | libc::SYS_llistxattr
            | libc::SYS_chdir
            | libc::SYS_execve => Some(PathArgument { index: 0, folder: libc::AT_FDCWD }),
            libc::SYS_openat
            | libc::SYS_openat2
            | libc::SYS_newfstatat
            | libc::SYS_statx
            | libc::SYS_faccessat
            | libc::SYS_faccessat2
            | libc::SYS_readlinkat
            | libc::SYS_execveat => Some(PathArgument { index: 1, folder: self.arguments[0] as i32 }),
            _ => None,
        }
    }

    /// For clone(2) and clone3(2), returns the flags and the addresses at which the parent and the child may get the child's id.
    pub(crate) fn clone_arguments(&self, memory: &Memory) -> Option<CloneArguments> {
        let [flags, parent_id_address, child_id_address] = match (self.number, self.arguments) {
            (libc::SYS_clone, [flags, _, parent, child, ..]) => [flags, parent, child],
            (libc::SYS_clone3, [address, ..]) => {
                let [flags, _, child, parent] = memory.read_words(address, 4).ok()?[..] else { return None };
                [flags, parent, child]
            }
            _ => return None,
        };
        let if_set = |flag: i32, address| (flags & flag as u64 != 0).then_some(address);
        Some(CloneArguments {
            is_thread: flags & libc::CLONE_THREAD as u64 != 0,
            parent_id_address: if_set(libc::CLONE_PARENT_SETTID, parent_id_address),
            child_id_address: if_set(libc::CLONE_CHILD_SETTID, child_id_address),
        })
    }
}

/// What a call that starts a thread or process asks for. The default is that of fork(2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CloneArguments {
    pub(crate) is_thread: bool,
    pub(crate) parent_id_address: Option<u64>,
    pub(crate) child_id_address: Option<u64>,
}

/// Returns the address of the process id in the SCM_CREDENTIALS of a `struct msghdr` (unix(7)).
pub(crate) fn find_credentials(memory: &Memory, header: u64) -> Option<u64> {
    /// Size of `struct cmsghdr`: the length, then the level and the type.
    const HEADER_BYTES: u64 = 16;
    const CREDENTIALS: u64 = libc::SOL_SOCKET as u64 | (libc::SCM_CREDENTIALS as u64) << 32;
    let [mut address, length] = memory.read_words(header.checked_add(32)?, 2).ok()?[..] else { return None };
    let end = address.checked_add(length)?;
    // The last message may be cut short.
    while end.saturating_sub(address) >= HEADER_BYTES + size_of::<libc::pid_t>() as u64 {
        let [length, kind] = memory.read_words(address, 2).ok()?[..] else { return None };
        if kind == CREDENTIALS {
            return Some(address + HEADER_BYTES);
        }
        address = address.checked_add(length.max(HEADER_BYTES).checked_next_multiple_of(8)?)?;
    }
    None
}
