//! System calls that concern the machine: files with their times, System V objects, memory, disks, users and the setting of clocks.

use nix::libc;

use super::Syscall;
use crate::files::host::IpcKind;
use crate::ptrace::memory::Memory;

/// Calls that are trapped for a [`HostCall`], in addition to those with a path that are trapped for their ids.
#[rustfmt::skip]
pub(super) const HOST_CALLS: &[i64] = &[
    libc::SYS_fstat, libc::SYS_creat, libc::SYS_mkdir, libc::SYS_mkdirat,
    libc::SYS_utime, libc::SYS_utimes, libc::SYS_futimesat, libc::SYS_utimensat,
    libc::SYS_shmget, libc::SYS_semget, libc::SYS_msgget, libc::SYS_sysinfo, libc::SYS_statfs,
    libc::SYS_fstatfs, libc::SYS_adjtimex, libc::SYS_clock_adjtime, libc::SYS_clock_settime,
    libc::SYS_settimeofday,
];

/// Calls that change the user or the group of a process.
#[rustfmt::skip]
pub(super) const USER_CALLS: &[i64] = &[
    libc::SYS_setuid, libc::SYS_setreuid, libc::SYS_setresuid, libc::SYS_setfsuid,
    libc::SYS_setgid, libc::SYS_setregid, libc::SYS_setresgid, libc::SYS_setfsgid,
];

/// Calls that the kernel carries out, although their effects come in real time or escape the tracer. Each has its name.
#[rustfmt::skip]
pub(crate) const GAP_CALLS: &[(i64, &str)] = &[
    (libc::SYS_inotify_init, "inotify"), (libc::SYS_inotify_init1, "inotify"),
    (libc::SYS_fanotify_init, "fanotify"), (libc::SYS_io_uring_setup, "io_uring"),
    (libc::SYS_io_setup, "io_setup"), (libc::SYS_userfaultfd, "userfaultfd"),
    (libc::SYS_perf_event_open, "perf_event_open"), (libc::SYS_mq_notify, "mq_notify"),
    (libc::SYS_unshare, "unshare"), (libc::SYS_setns, "setns"), (libc::SYS_chroot, "chroot"),
];

/// How a call names a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FileName {
    /// The descriptor of the folder in which a relative path begins, or AT_FDCWD. Without a path, that of the file itself.
    pub(crate) fd: i32,
    /// Address of the path, or 0.
    pub(crate) path: u64,
    pub(crate) follows_link: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatLayout {
    Stat,
    Statx,
}

/// What a call does to the access time or the modification time of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewTime {
    Now,
    Given,
    Unchanged,
}

/// A decoded call. Plain numbers are addresses of results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HostCall {
    Stat(FileName, StatLayout, u64),
    /// An open(2) that may create or change the file.
    Open {
        file: FileName,
        flags: i32,
    },
    MakeFolder(FileName),
    ListFolder(FileName, u64),
    SetTimes {
        file: FileName,
        accessed: NewTime,
        modified: NewTime,
    },
    /// A call that creates an object unless one has this key.
    CreateIpc {
        kind: IpcKind,
        key: i32,
    },
    SystemInfo(u64),
    DiskSpace(u64),
    /// An adjtimex(2) that changes nothing.
    ClockState(u64),
    /// A call with this name that sets or adjusts a clock.
    SetClock(&'static str),
    ChangeUser,
    /// A prctl(2) that forbids core dumps, and with them the inspection of the process.
    ForbidDumps,
}

impl Syscall {
    pub(crate) fn gap_name(&self) -> Option<&'static str> {
        GAP_CALLS.iter().find(|(number, _)| *number == self.number).map(|(_, name)| *name)
    }

    /// Decodes a call that concerns the machine. Returns `None` for any other call.
    pub(crate) fn to_host_call(self, memory: &Memory) -> Option<HostCall> {
        use StatLayout::{Stat, Statx};
        const NO_FOLLOW: u64 = libc::AT_SYMLINK_NOFOLLOW as u64;
        let [arg0, arg1, arg2, arg3, arg4, _] = self.arguments;
        let name = |fd: i32, path, flags: u64| FileName { fd, path, follows_link: flags & NO_FOLLOW == 0 };
        let (plain, at) = (|flags| name(libc::AT_FDCWD, arg0, flags), |flags| name(arg0 as i32, arg1, flags));
        let open = |file, flags: i32| {
            let may_write = flags & (libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC) != libc::O_RDONLY;
            may_write.then_some(HostCall::Open { file, flags })
        };
        let set_times = |file, times: u64| {
            let time = if times == 0 { NewTime::Now } else { NewTime::Given };
            HostCall::SetTimes { file, accessed: time, modified: time }
        };
        let create = |kind, flags: u64| {
            let may_create = arg0 as i32 == libc::IPC_PRIVATE || flags as i32 & libc::IPC_CREAT != 0;
            may_create.then_some(HostCall::CreateIpc { kind, key: arg0 as i32 })
        };
        // A `struct timex` begins with the modes. ADJ_OFFSET_SS_READ only reads.
        let adjust = |address| match memory.read_u32(address)? {
            0 | 0xa001 => Some(HostCall::ClockState(address)),
            _ => Some(HostCall::SetClock("adjtimex")),
        };
        Some(match self.number {
            libc::SYS_stat => HostCall::Stat(plain(0), Stat, arg1),
            libc::SYS_lstat => HostCall::Stat(plain(NO_FOLLOW), Stat, arg1),
            libc::SYS_fstat => HostCall::Stat(name(arg0 as i32, 0, 0), Stat, arg1),
            libc::SYS_newfstatat => HostCall::Stat(at(arg3), Stat, arg2),
            libc::SYS_statx => HostCall::Stat(at(arg2), Statx, arg4),
            libc::SYS_open => open(plain(0), arg1 as i32)?,
            libc::SYS_creat => open(plain(0), libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC)?,
            libc::SYS_openat => open(at(0), arg2 as i32)?,
            libc::SYS_openat2 => open(at(0), memory.read_u32(arg2)?.cast_signed())?,
            libc::SYS_getdents64 => HostCall::ListFolder(name(arg0 as i32, 0, 0), arg1),
            libc::SYS_mkdir => HostCall::MakeFolder(plain(0)),
            libc::SYS_mkdirat => HostCall::MakeFolder(at(0)),
            libc::SYS_utime | libc::SYS_utimes => set_times(plain(0), arg1),
            libc::SYS_futimesat => set_times(at(0), arg2),
            libc::SYS_utimensat if arg2 == 0 => set_times(at(arg3), 0),
            libc::SYS_utimensat => {
                let times = memory.read_words(arg2, 4).ok()?;
                let [accessed, modified] = [times[1], times[3]].map(|nanos| match nanos.cast_signed() {
                    libc::UTIME_NOW => NewTime::Now,
                    libc::UTIME_OMIT => NewTime::Unchanged,
                    _ => NewTime::Given,
                });
                HostCall::SetTimes { file: at(arg3), accessed, modified }
            }
            libc::SYS_shmget => create(IpcKind::Segment, arg2)?,
            libc::SYS_semget => create(IpcKind::Semaphores, arg2)?,
            libc::SYS_msgget => create(IpcKind::Queue, arg1)?,
            libc::SYS_sysinfo => HostCall::SystemInfo(arg0),
            libc::SYS_statfs | libc::SYS_fstatfs => HostCall::DiskSpace(arg1),
            libc::SYS_adjtimex => adjust(arg0)?,
            libc::SYS_clock_adjtime => adjust(arg1)?,
            libc::SYS_clock_settime => HostCall::SetClock("clock_settime"),
            libc::SYS_settimeofday => HostCall::SetClock("settimeofday"),
            libc::SYS_prctl if arg0 as i32 == libc::PR_SET_DUMPABLE && arg1 == 0 => HostCall::ForbidDumps,
            number if USER_CALLS.contains(&number) => HostCall::ChangeUser,
            _ => return None,
        })
    }
}
