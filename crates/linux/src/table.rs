//! Every system call of Linux on x86-64: when it is trapped, who owns it, and how its arguments are decoded.
//!
//! The seccomp filter and the manual's list come from these rows. The table only describes: each [`Owner`],
//! below the rows, names the module that acts. A number without a row is trapped, fails with ENOSYS, and is
//! reported as a gap.

use std::ops::RangeInclusive;

use nix::libc::*;

mod filter;
#[cfg(test)]
mod manual;
mod row;
mod syscall;

use Data::{Buffer, Message, Messages, Vector};
use Owner::*;
use StatLayout::{Stat, Statx};
pub(crate) use filter::{encode_disk_filter, encode_write_filter};
pub use filter::{trap_environment_calls, trap_file_calls, trap_socket_calls};
use row::Awaited::{
    self as Waits, Completion, Connection, Copy, Epoll, Futex, Lock, Object, Peer, Poll, Queue, Room, Select,
    Signal, Time,
};
use row::Condition::{self, Above, Always, AtMost, Between, Differs, Equals, Exceeds, HasBits, OneOf};
use row::Follows::{ByFlags, IfAsked, No, Yes};
use row::IdInput::{Argument, Chosen, FileOwner, SentCredentials, Word};
use row::IdKind::{Children, CpuClock, Group, NewGroup, Signed, Task};
use row::IdOutput::{
    Field, LockOwner, Parent, PeerCredentials, ReceivedCredentials, Result, Session, SignalInfo, Usage,
    WaitStatus,
};
use row::InTemplate::{Harmless, HarmlessIf, OpensSharedFile};
use row::Timeout::{Countdown, Deadline, Millis, Sleep, Span};
pub(crate) use row::{Awaited, Clock, IdInput, IdKind, IdOutput, InTemplate, Mask, Timeout};
use row::{PathIndices, Row, call};
pub(crate) use syscall::{CallPath, Syscall};

/// The rows, by ascending number. [`Row`] explains the columns; numbers in them are indices of arguments.
///
/// A bare `call` is left to the kernel, without a stop.
/// Of several rows for one number, the first applies whose `case` holds.
#[rustfmt::skip]
static ROWS: &[Row] = &[
    call(0, "read")
        .trap(Transfers(|[fd, address, length, ..]| read(fd, Buffer(address, length)))).waits(Waits::Data).in_template(NOT_STDIN).stalls("read"),
    call(1, "write").trap(Transfers(|[fd, address, length, ..]| write(fd, Buffer(address, length))))
        .only_if(Above(2, ATOMIC_WRITE_BYTES)).or_with_disk(Always).waits(Room).in_template(TO_OUTPUT).stalls_write("write"),
    call(2, "open").trap(Paths(|[_, flags, ..]| open(flags, Some(1)))).looks_up(PLAIN, Yes).stalls("open"),
    call(3, "close").trap(Closing(|[fd, ..]| Some(fd as u32..=fd as u32))).only_if(AtMost(0, MAX_WATCHED_FD)).in_template(Harmless).stalls("close"),
    call(4, "stat").trap(Paths(|[_, address, ..]| PathCall::Stat(Stat, address))).looks_up(PLAIN, Yes).stalls("stat"),
    call(5, "fstat").trap(Files(|[fd, address, ..]| FileCall::Stat { fd, address })).in_template(Harmless),
    call(6, "lstat").trap(Paths(|[_, address, ..]| PathCall::Stat(Stat, address))).looks_up(PLAIN, No),
    call(7, "poll").trap(Kernel).waits(Poll).timeout(Millis(2)),
    call(8, "lseek").in_template(Harmless).stalls("lseek"),
    call(9, "mmap")
        .trap(Files(|[_, length, protection, flags, fd, _]| FileCall::Map { fd, length, protection: protection as i32, flags: flags as i32 }))
        .only_if(Equals(2, PROT_READ | PROT_EXEC)).or_with_disk(HasBits(3, MAP_SHARED | MAP_ANONYMOUS, MAP_SHARED)).in_template(UNSHARED_MAP),
    call(10, "mprotect").disk(UNPROTECT).only_if(HasBits(2, PROT_WRITE, PROT_WRITE)).in_template(Harmless),
    call(11, "munmap").in_template(Harmless),
    call(12, "brk").in_template(Harmless),
    call(13, "rt_sigaction").in_template(Harmless),
    call(14, "rt_sigprocmask").in_template(Harmless),
    call(15, "rt_sigreturn"),
    IOCTL.case(Equals(1, FIOSETOWN)).trap(FILE_SIGNALS).takes(&[Word(2, 0, Signed)]),
    IOCTL.case(Equals(1, SIOCSPGRP)).trap(FILE_SIGNALS).takes(&[Word(2, 0, Signed)]),
    IOCTL.case(Equals(1, TIOCSPGRP as i32)).trap(Kernel).takes(&[Word(2, 0, Group)]),
    IOCTL.case(OneOf(1, &[FIOGETOWN, SIOCGPGRP, TIOCGPGRP as i32, TIOCGSID as i32])).trap(Kernel).returns(&[Field(2, 0)]),
    IOCTL.case(Between(1, INTERFACE_IOCTLS)).sockets(SOCKET_CONTROL),
    IOCTL.case(OneOf(1, &[FIONREAD as i32, TIOCOUTQ as i32])).sockets(SOCKET_CONTROL),
    // The requests of file systems need no writable descriptor, and their results depend on the real file
    // system.
    IOCTL.case(HasBits(1, 0xff00, 0x6600)).disk(FILE_CONTROL), // flags and extents
    IOCTL.case(HasBits(1, 0xff00, 0x7600)).disk(FILE_CONTROL), // versions
    IOCTL.case(HasBits(1, 0xff00, 0x5800)).disk(FILE_CONTROL), // XFS, and freezing
    IOCTL.case(HasBits(1, 0xff00, 0x9400)).disk(FILE_CONTROL), // btrfs, and shared blocks
    IOCTL.case(HasBits(1, 0xff00, 0xf500)).disk(FILE_CONTROL), // f2fs
    IOCTL,
    call(17, "pread64").trap(Transfers(|[fd, address, length, offset, ..]| read(fd, Buffer(address, length)).at(offset)))
        .waits(Waits::Data).in_template(NOT_STDIN).stalls("pread"),
    call(18, "pwrite64").disk(Transfers(|[fd, address, length, offset, ..]| write(fd, Buffer(address, length)).at(offset))).stalls_write("pwrite"),
    call(19, "readv")
        .trap(Transfers(|[fd, address, count, ..]| read(fd, Vector(address, count)))).waits(Waits::Data).in_template(NOT_STDIN).stalls("readv"),
    call(20, "writev").trap(Transfers(|[fd, address, count, ..]| write(fd, Vector(address, count))))
        .waits(Room).in_template(TO_OUTPUT).stalls_write("writev"),
    call(21, "access").trap(LOOK).looks_up(PLAIN, Yes).stalls("access"),
    call(22, "pipe").in_template(OpensSharedFile),
    call(23, "select").trap(Kernel).waits(Select).timeout(Countdown(4, 1_000)),
    call(24, "sched_yield").trap(Threads(|_| ThreadCall::Yield)).stalls("sched_yield"),
    call(25, "mremap").in_template(Harmless),
    call(26, "msync").disk(Files(|[address, length, flags, ..]| FileCall::SyncMap { address, length, flags: flags as i32 })).stalls_write("msync"),
    call(27, "mincore").in_template(Harmless),
    call(28, "madvise").in_template(KEEPS_MEMORY_FOR_FORKS),
    call(29, "shmget").trap(Objects(|[key, _, flags, ..]| get_object(IpcKind::Segment, key, flags))),
    call(30, "shmat"),
    call(31, "shmctl").case(OneOf(1, &[IPC_RMID, IPC_SET])).disk(Objects(|[id, ..]| ObjectCall::Change(IpcKind::Segment, id as i32))),
    call(31, "shmctl").trap(Kernel).only_if(Equals(1, IPC_STAT)).returns(&[Field(2, 80), Field(2, 84)]), // the creator and the last user
    call(32, "dup").in_template(Harmless),
    call(33, "dup2").trap(REPLACE).in_template(Harmless),
    call(34, "pause").trap(Kernel).waits(Signal),
    call(35, "nanosleep").trap(Sleeps(|_| CLOCK_MONOTONIC)).waits(Time).timeout(Sleep(0)).stalls("sleep"),
    call(36, "getitimer").trap(Timers(|[id, address, ..]| Some(TimerCall::Get { timer: itimer(id)?, address, unit_nanos: 1_000 }))),
    call(37, "alarm").trap(Timers(|[seconds, ..]| Some(TimerCall::Alarm((seconds as u32).into())))),
    call(38, "setitimer")
        .trap(Timers(|[id, new_spec, old_spec, ..]| Some(TimerCall::Set { timer: itimer(id)?, is_absolute: false, new_spec, old_spec, unit_nanos: 1_000 }))),
    call(39, "getpid").trap(Threads(|_| ThreadCall::ProcessId)).in_template(Harmless),
    call(40, "sendfile").trap(Copies(|[target, source, from, length, ..]| copy(CopyKind::SendFile, [source, from], [target, 0], length))).waits(Copy),
    call(41, "socket")
        .sockets(Sockets(|[family, kind, protocol, ..]| SocketCall::Create { family: family as i32, kind: kind as i32, protocol: protocol as i32 })),
    call(42, "connect").sockets(Sockets(|[_, address, length, ..]| SocketCall::Connect([address, length])))
        .or_with_disk(Always).waits(Peer).stalls("connect"),
    call(43, "accept").trap(Sockets(|[_, address, length, ..]| SocketCall::Accept { peer: [address, length], flags: 0 }))
        .waits(Connection).stalls("accept"),
    call(44, "sendto").trap(Transfers(|[fd, address, length, flags, peer, bytes]| write(fd, Buffer(address, length)).on_socket(flags, [peer, bytes])))
        .waits(Room).stalls("send"),
    call(45, "recvfrom").trap(Transfers(|[fd, address, length, flags, peer, bytes]| read(fd, Buffer(address, length)).on_socket(flags, [peer, bytes])))
        .waits(Waits::Data).stalls("recv"),
    call(46, "sendmsg").trap(Transfers(|[fd, header, flags, ..]| write(fd, Message(header)).on_socket(flags, [0, 0])))
        .waits(Room).takes(&[SentCredentials(1)]).stalls("sendmsg"),
    call(47, "recvmsg").trap(Transfers(|[fd, header, flags, ..]| read(fd, Message(header)).on_socket(flags, [0, 0])))
        .waits(Waits::Data).returns(&[ReceivedCredentials(1)]).stalls("recvmsg"),
    call(48, "shutdown").sockets(Sockets(|[_, how, ..]| SocketCall::ShutDown(how as i32))),
    call(49, "bind").sockets(Sockets(|[_, address, length, ..]| SocketCall::Bind([address, length]))).or_with_disk(Always),
    call(50, "listen").sockets(Sockets(|[_, backlog, ..]| SocketCall::Listen(backlog as u32))),
    call(51, "getsockname").sockets(Sockets(|[_, address, length, ..]| SocketCall::Name(End::Own, [address, length]))).or_with_disk(Always),
    call(52, "getpeername").sockets(Sockets(|[_, address, length, ..]| SocketCall::Name(End::Peer, [address, length]))).or_with_disk(Always),
    call(53, "socketpair"),
    call(54, "setsockopt").sockets(Sockets(|arguments| SocketCall::SetOption(socket_option(arguments)))),
    call(55, "getsockopt").sockets(Sockets(|arguments| SocketCall::GetOption(socket_option(arguments))))
        .or_in_any_run(Equals(2, SO_PEERCRED)).returns(&[PeerCredentials]),
    call(56, "clone"), // Like fork, vfork and clone3, it is seen as an event of ptrace.
    call(57, "fork"),
    call(58, "vfork"),
    call(59, "execve").trap(Paths(|_| PathCall::Execute)).looks_up(PLAIN, Yes),
    call(60, "exit").trap(Threads(|_| ThreadCall::Exit)),
    call(61, "wait4").trap(Threads(|_| ThreadCall::WaitForChild(WaitStyle::Wait4)))
        .waits(Signal).takes(&[Argument(0, Children)]).returns(&[Result, WaitStatus(1), Usage(3)]),
    call(62, "kill").trap(Signals(|_| SignalCall::Send(Addressing::Signed))).takes(&[Argument(0, Signed)]).stalls("kill"),
    call(63, "uname").trap(Names(|[address, ..]| NameCall::Get(address))).in_template(Harmless),
    call(64, "semget").trap(Objects(|[key, _, flags, ..]| get_object(IpcKind::Semaphores, key, flags))),
    call(65, "semop").waits(Object).stalls("semop"),
    call(66, "semctl").case(OneOf(2, &[IPC_RMID, IPC_SET])).disk(Objects(|[id, ..]| ObjectCall::Change(IpcKind::Semaphores, id as i32))),
    call(66, "semctl").trap(Kernel).only_if(Equals(2, GETPID)).returns(&[Result]),
    call(67, "shmdt"),
    call(68, "msgget").trap(Objects(|[key, flags, ..]| get_object(IpcKind::Queue, key, flags))),
    call(69, "msgsnd").waits(Object),
    call(70, "msgrcv").waits(Object),
    call(71, "msgctl").case(OneOf(1, &[IPC_RMID, IPC_SET])).disk(Objects(|[id, ..]| ObjectCall::Change(IpcKind::Queue, id as i32))),
    call(71, "msgctl").trap(Kernel).only_if(Equals(1, IPC_STAT)).returns(&[Field(2, 96), Field(2, 100)]), // the last sender and receiver
    FCNTL.case(Equals(1, F_SETOWN)).trap(FILE_SIGNALS).takes(&[Argument(2, Signed)]),
    FCNTL.case(Equals(1, F_SETOWN_EX)).trap(FILE_SIGNALS).takes(&[FileOwner(2)]),
    FCNTL.case(OneOf(1, &[F_SETLEASE, F_NOTIFY])).trap(FILE_SIGNALS),
    FCNTL.case(Equals(1, F_GETOWN)).trap(Kernel).returns(&[Result]),
    FCNTL.case(Equals(1, F_GETOWN_EX)).trap(Kernel).returns(&[Field(2, 4)]),
    FCNTL.case(OneOf(1, &[F_GETLK, F_OFD_GETLK])).trap(Kernel).returns(&[LockOwner(2)]),
    FCNTL.case(Equals(1, F_SETFL)).disk(Files(|[fd, _, flags, ..]| FileCall::SetFlags { fd, flags })),
    FCNTL,
    call(73, "flock").disk(Files(|[fd, ..]| FileCall::Change(fd, Attribute::Lock))).waits(Lock).stalls("flock"),
    call(74, "fsync").disk(Files(|[fd, ..]| FileCall::Sync(fd, SyncScope::File))).stalls_write("fsync"),
    call(75, "fdatasync").disk(Files(|[fd, ..]| FileCall::Sync(fd, SyncScope::Data))).stalls_write("fdatasync"),
    call(76, "truncate").disk(Paths(|[_, size, ..]| PathCall::Truncate(size))).paths(PLAIN, Yes).stalls_write("truncate"),
    call(77, "ftruncate").disk(Files(|[fd, size, ..]| FileCall::Truncate { fd, size })).stalls_write("ftruncate"),
    call(78, "getdents").disk(Kernel).gap("getdents"),
    call(79, "getcwd").disk(Files(|[address, capacity, ..]| FileCall::WorkingFolder { address, capacity })).in_template(Harmless),
    call(80, "chdir").trap(LOOK).looks_up(PLAIN, Yes),
    call(81, "fchdir"),
    call(82, "rename").disk(Paths(|_| PathCall::Rename)).paths(TWO_PLAIN, No).stalls_write("rename"),
    call(83, "mkdir").trap(Paths(|_| PathCall::Create(NewFile::Folder))).paths(PLAIN, No).stalls_write("mkdir"),
    call(84, "rmdir").disk(Paths(|_| PathCall::Remove)).paths(PLAIN, No),
    call(85, "creat").trap(Paths(|_| open((O_CREAT | O_WRONLY | O_TRUNC) as u64, None))).paths(PLAIN, Yes),
    call(86, "link").disk(Paths(|_| PathCall::Link)).paths(TWO_PLAIN, No).stalls_write("link"),
    call(87, "unlink").disk(Paths(|_| PathCall::Remove)).paths(PLAIN, No).stalls_write("unlink"),
    call(88, "symlink").disk(CREATE).paths(&[(None, 1)], No),
    call(89, "readlink").trap(Paths(|[_, address, capacity, ..]| PathCall::ReadLink { address, capacity: capacity as i32 })).looks_up(PLAIN, No),
    call(90, "chmod").disk(SET_ATTRIBUTES).paths(PLAIN, Yes),
    call(91, "fchmod").disk(Files(|[fd, ..]| FileCall::Change(fd, Attribute::Rights))),
    call(92, "chown").disk(SET_ATTRIBUTES).paths(PLAIN, Yes),
    call(93, "fchown").disk(Files(|[fd, ..]| FileCall::Change(fd, Attribute::Rights))),
    call(94, "lchown").disk(SET_ATTRIBUTES).paths(PLAIN, No),
    call(95, "umask").in_template(Harmless),
    call(96, "gettimeofday").trap(Machine(|[address, ..]| Query::Time { clock_id: CLOCK_REALTIME, address, unit_nanos: 1_000 })),
    call(97, "getrlimit").in_template(Harmless),
    call(98, "getrusage").trap(Machine(|[who, address, ..]| Query::Usage { who: who as i32, address })).in_template(Harmless),
    call(99, "sysinfo").trap(Machine(|[address, ..]| Query::SystemInfo(address))).in_template(Harmless),
    call(100, "times").trap(Machine(|[address, ..]| Query::CpuTime(address))).in_template(Harmless),
    call(101, "ptrace").trap(Kernel).takes(&[Argument(1, Task)]),
    call(102, "getuid").in_template(Harmless),
    call(103, "syslog").trap(Refused(EPERM)),
    call(104, "getgid").in_template(Harmless),
    call(105, "setuid").trap(Users(|[user, ..]| Some(user as u32))),
    call(106, "setgid").trap(Users(|_| None)),
    call(107, "geteuid").in_template(Harmless),
    call(108, "getegid").in_template(Harmless),
    call(109, "setpgid").trap(Kernel).takes(&[Argument(0, Task), Argument(1, NewGroup)]),
    call(110, "getppid").trap(Kernel).returns(&[Parent]).in_template(Harmless),
    call(111, "getpgrp").trap(Kernel).returns(&[Result]).in_template(Harmless),
    call(112, "setsid").trap(Kernel).returns(&[Result]),
    call(113, "setreuid").trap(Users(|[_, user, ..]| Some(user as u32))),
    call(114, "setregid").trap(Users(|_| None)),
    call(115, "getgroups").in_template(Harmless),
    call(116, "setgroups"),
    call(117, "setresuid").trap(Users(|[_, user, ..]| Some(user as u32))),
    call(118, "getresuid").in_template(Harmless),
    call(119, "setresgid").trap(Users(|_| None)),
    call(120, "getresgid").in_template(Harmless),
    call(121, "getpgid").trap(Kernel).takes(TASK).returns(&[Result]).in_template(Harmless),
    call(122, "setfsuid").trap(Users(|_| None)),
    call(123, "setfsgid").trap(Users(|_| None)),
    call(124, "getsid").trap(Kernel).takes(TASK).returns(&[Session]).in_template(Harmless),
    call(125, "capget").trap(Kernel).takes(&[Word(0, 4, Task)]).in_template(Harmless),
    call(126, "capset").trap(Kernel).takes(&[Word(0, 4, Task)]),
    call(127, "rt_sigpending"),
    call(128, "rt_sigtimedwait").trap(Kernel).waits(Signal).timeout(Span(2)).returns(&[SignalInfo(1)]),
    call(129, "rt_sigqueueinfo").trap(Signals(|_| SignalCall::Send(Addressing::Task))).takes(TASK),
    call(130, "rt_sigsuspend").trap(Signals(|_| SignalCall::Suspend)).waits(Signal),
    call(131, "sigaltstack").in_template(Harmless),
    call(132, "utime").trap(Paths(|[_, times, ..]| PathCall::SetTimes(NewTimes::Both(times)))).paths(PLAIN, Yes),
    call(133, "mknod").disk(CREATE).paths(PLAIN, No),
    call(134, "uselib").refused_with_disk(ENOSYS),
    call(135, "personality"),
    call(136, "ustat"),
    call(137, "statfs").trap(Paths(|[_, address, ..]| PathCall::Space(address))).paths(PLAIN, Yes).in_template(Harmless),
    call(138, "fstatfs").trap(Files(|[fd, address, ..]| FileCall::Space { fd, address })).in_template(Harmless),
    call(139, "sysfs"),
    call(140, "getpriority").trap(Kernel).only_if(Differs(1, 0)).takes(&[Chosen(0)]),
    call(141, "setpriority").case(Equals(0, PRIO_USER as i32)).trap(Refused(EPERM)),
    call(141, "setpriority").trap(Kernel).only_if(Differs(1, 0)).takes(&[Chosen(0)]),
    call(142, "sched_setparam").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(143, "sched_getparam").trap(Kernel).only_if(OTHER_TASK).takes(TASK).in_template(Harmless),
    call(144, "sched_setscheduler").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(145, "sched_getscheduler").trap(Kernel).only_if(OTHER_TASK).takes(TASK).in_template(Harmless),
    call(146, "sched_get_priority_max"),
    call(147, "sched_get_priority_min"),
    call(148, "sched_rr_get_interval").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(149, "mlock"),
    call(150, "munlock"),
    call(151, "mlockall"),
    call(152, "munlockall"),
    call(153, "vhangup").trap(Refused(EPERM)),
    call(154, "modify_ldt"),
    call(155, "pivot_root").refused_with_disk(EPERM),
    call(156, "_sysctl"),
    PRCTL.case(Equals(0, PR_SET_PTRACER)).trap(Kernel).takes(&[Argument(1, Task)]),
    PRCTL.case(Equals(0, PR_SET_DUMPABLE)).trap(Machine(|[_, value, ..]| Query::SetDumpable(value))),
    PRCTL,
    call(158, "arch_prctl").in_template(Harmless),
    call(159, "adjtimex").trap(Machine(|[address, ..]| Query::AdjustClock(address))),
    call(160, "setrlimit").in_template(Harmless),
    call(161, "chroot").trap(Paths(|_| PathCall::ChangeRoot)).paths(PLAIN, Yes),
    call(162, "sync").disk(Files(|_| FileCall::SyncAll)),
    call(163, "acct").trap(Refused(EPERM)),
    call(164, "settimeofday").trap(Refused(EPERM)),
    call(165, "mount").refused_with_disk(EPERM),
    call(166, "umount2").refused_with_disk(EPERM),
    call(167, "swapon").trap(Refused(EPERM)),
    call(168, "swapoff").trap(Refused(EPERM)),
    call(169, "reboot").trap(Refused(EPERM)),
    call(170, "sethostname").trap(Names(|[address, length, ..]| NameCall::Set { kind: NameKind::Host, address, length: length as u32 })),
    call(171, "setdomainname").trap(Names(|[address, length, ..]| NameCall::Set { kind: NameKind::Domain, address, length: length as u32 })),
    call(172, "iopl").trap(Refused(EPERM)),
    call(173, "ioperm").trap(Refused(EPERM)),
    call(174, "create_module"),
    call(175, "init_module").trap(Refused(EPERM)),
    call(176, "delete_module").trap(Refused(EPERM)),
    call(177, "get_kernel_syms"),
    call(178, "query_module"),
    call(179, "quotactl").trap(Refused(EPERM)),
    call(180, "nfsservctl"),
    call(181, "getpmsg"),
    call(182, "putpmsg"),
    call(183, "afs_syscall"),
    call(184, "tuxcall"),
    call(185, "security"),
    call(186, "gettid").trap(Threads(|_| ThreadCall::ThreadId)).in_template(Harmless),
    call(187, "readahead"),
    call(188, "setxattr").disk(SET_ATTRIBUTES).paths(PLAIN, Yes),
    call(189, "lsetxattr").disk(SET_ATTRIBUTES).paths(PLAIN, No),
    call(190, "fsetxattr").disk(Files(|[fd, ..]| FileCall::Change(fd, Attribute::Extended))),
    call(191, "getxattr").trap(LOOK).looks_up(PLAIN, Yes),
    call(192, "lgetxattr").trap(LOOK).looks_up(PLAIN, No),
    call(193, "fgetxattr"),
    call(194, "listxattr").trap(LOOK).looks_up(PLAIN, Yes),
    call(195, "llistxattr").trap(LOOK).looks_up(PLAIN, No),
    call(196, "flistxattr"),
    call(197, "removexattr").disk(SET_ATTRIBUTES).paths(PLAIN, Yes),
    call(198, "lremovexattr").disk(SET_ATTRIBUTES).paths(PLAIN, No),
    call(199, "fremovexattr").disk(Files(|[fd, ..]| FileCall::Change(fd, Attribute::Extended))),
    call(200, "tkill").trap(Signals(|_| SignalCall::Send(Addressing::Task))).takes(TASK),
    call(201, "time").trap(Machine(|[address, ..]| Query::Seconds(address))),
    FUTEX.case(HasBits(1, FUTEX_CMD_MASK, FUTEX_WAIT)).timeout(Span(3)),
    FUTEX.timeout(Deadline(3, Clock::OfFutex)),
    call(203, "sched_setaffinity").trap(Threads(|[task, length, address, ..]| ThreadCall::SetAffinity { task: task as i32, length: length as u32, address })),
    call(204, "sched_getaffinity")
        .trap(Threads(|[task, length, address, ..]| ThreadCall::GetAffinity { task: task as i32, length: length as u32, address })).in_template(Harmless),
    call(205, "set_thread_area"),
    call(206, "io_setup").trap(Kernel).gap("io_setup").refused_with_disk(ENOSYS),
    call(207, "io_destroy"),
    call(208, "io_getevents").trap(Kernel).waits(Completion).timeout(Span(4)),
    call(209, "io_submit"),
    call(210, "io_cancel"),
    call(211, "get_thread_area"),
    call(212, "lookup_dcookie"),
    call(213, "epoll_create").in_template(OpensSharedFile),
    call(214, "epoll_ctl_old"),
    call(215, "epoll_wait_old"),
    call(216, "remap_file_pages"),
    call(217, "getdents64").trap(Files(|[fd, address, capacity, ..]| FileCall::List { fd, address, capacity })).in_template(Harmless),
    call(218, "set_tid_address").trap(Kernel).returns(&[Result]).in_template(Harmless),
    call(219, "restart_syscall"),
    call(220, "semtimedop").trap(Kernel).waits(Object).timeout(Span(3)),
    call(221, "fadvise64").in_template(Harmless),
    call(222, "timer_create")
        .trap(Timers(|[id, event, address, ..]| (id as i32 <= MAX_CLOCK_ID).then(|| TimerCall::Create { clock: ClockKind::from_id(id), event, id: address })))
        .in_template(Harmless),
    call(223, "timer_settime").trap(Timers(|[id, flags, new_spec, old_spec, ..]| set_timer(KernelTimer::Posix(id as i32), flags as i32, new_spec, old_spec)))
        .in_template(Harmless),
    call(224, "timer_gettime").trap(Timers(|[id, address, ..]| Some(TimerCall::Get { timer: KernelTimer::Posix(id as i32), address, unit_nanos: 1 }))),
    call(225, "timer_getoverrun").trap(Timers(|[id, ..]| Some(TimerCall::GetOverrun(id as i32)))),
    call(226, "timer_delete").trap(Timers(|[id, ..]| Some(TimerCall::Delete(id as i32)))).in_template(Harmless),
    call(227, "clock_settime").trap(Refused(EPERM)),
    call(228, "clock_gettime").trap(Machine(|[id, address, ..]| Query::Time { clock_id: id as i32, address, unit_nanos: 1 })),
    call(229, "clock_getres").trap(Kernel).only_if(HasBits(0, i32::MIN, i32::MIN)).takes(&[Argument(0, CpuClock)]).in_template(Harmless),
    CLOCK_NANOSLEEP.case(HasBits(1, TIMER_ABSTIME, TIMER_ABSTIME)).timeout(Deadline(2, Clock::InArgument(0))),
    CLOCK_NANOSLEEP.timeout(Sleep(2)),
    call(231, "exit_group").trap(Threads(|_| ThreadCall::ExitGroup)),
    call(232, "epoll_wait").trap(Kernel).waits(Epoll).timeout(Millis(3)),
    call(233, "epoll_ctl"),
    call(234, "tgkill").trap(Signals(|_| SignalCall::Send(Addressing::Thread))).takes(TWO_TASKS),
    call(235, "utimes").trap(Paths(|[_, times, ..]| PathCall::SetTimes(NewTimes::Both(times)))).paths(PLAIN, Yes),
    call(236, "vserver"),
    call(237, "mbind"),
    call(238, "set_mempolicy"),
    call(239, "get_mempolicy").in_template(Harmless),
    call(240, "mq_open").disk(Objects(|[name, ..]| ObjectCall::NameQueue(name))),
    call(241, "mq_unlink").disk(Objects(|[name, ..]| ObjectCall::NameQueue(name))),
    call(242, "mq_timedsend").trap(Kernel).waits(Queue).timeout(Deadline(4, Clock::Wall)),
    call(243, "mq_timedreceive").trap(Kernel).waits(Queue).timeout(Deadline(4, Clock::Wall)),
    call(244, "mq_notify").trap(Kernel).gap("mq_notify"),
    call(245, "mq_getsetattr"),
    call(246, "kexec_load").trap(Refused(EPERM)),
    call(247, "waitid").trap(Threads(|_| ThreadCall::WaitForChild(WaitStyle::Waitid)))
        .waits(Signal).takes(&[Chosen(1)]).returns(&[SignalInfo(2), Usage(4)]),
    call(248, "add_key").trap(Refused(EPERM)),
    call(249, "request_key").trap(Refused(EPERM)),
    call(250, "keyctl").trap(Refused(EPERM)),
    call(251, "ioprio_set").case(Equals(0, IOPRIO_WHO_USER)).trap(Refused(EPERM)),
    call(251, "ioprio_set").trap(Kernel).only_if(Differs(1, 0)).takes(&[Chosen(1)]),
    call(252, "ioprio_get").trap(Kernel).only_if(Differs(1, 0)).takes(&[Chosen(1)]),
    call(253, "inotify_init").trap(Kernel).gap("inotify"),
    call(254, "inotify_add_watch").disk(LOOK).paths(&[(None, 1)], Yes),
    call(255, "inotify_rm_watch"),
    call(256, "migrate_pages").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(257, "openat").trap(Paths(|[_, _, flags, ..]| open(flags, Some(2)))).looks_up(AT, Yes).stalls("open"),
    call(258, "mkdirat").trap(Paths(|_| PathCall::Create(NewFile::Folder))).paths(AT, No).stalls_write("mkdir"),
    call(259, "mknodat").disk(CREATE).paths(AT, No),
    call(260, "fchownat").disk(SET_ATTRIBUTES).paths(AT, ByFlags(4)),
    call(261, "futimesat").trap(Paths(|[_, _, times, ..]| PathCall::SetTimes(NewTimes::Both(times)))).paths(AT, Yes),
    call(262, "newfstatat").trap(Paths(|[_, _, address, ..]| PathCall::Stat(Stat, address))).looks_up(AT, ByFlags(3)).stalls("stat"),
    call(263, "unlinkat").disk(Paths(|_| PathCall::Remove)).paths(AT, No).stalls_write("unlink"),
    call(264, "renameat").disk(Paths(|_| PathCall::Rename)).paths(TWO_AT, No).stalls_write("rename"),
    call(265, "linkat").disk(Paths(|_| PathCall::Link)).paths(TWO_AT, IfAsked(4)).stalls_write("link"),
    call(266, "symlinkat").disk(CREATE).paths(&[(Some(1), 2)], No),
    call(267, "readlinkat").trap(Paths(|[_, _, address, capacity, ..]| PathCall::ReadLink { address, capacity: capacity as i32 })).looks_up(AT, No),
    call(268, "fchmodat").disk(SET_ATTRIBUTES).paths(AT, Yes),
    call(269, "faccessat").trap(LOOK).looks_up(AT, Yes),
    call(270, "pselect6").trap(Kernel).waits(Select).timeout(Countdown(4, 1)).mask(Mask::Behind(5)),
    call(271, "ppoll").trap(Kernel).waits(Poll).timeout(Countdown(2, 1)).mask(Mask::At(3)),
    call(272, "unshare").trap(Kernel).gap("unshare"),
    call(273, "set_robust_list").trap(Threads(|[address, ..]| ThreadCall::SetRobustList(address))).in_template(Harmless),
    call(274, "get_robust_list").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(275, "splice").trap(Copies(|[source, from, target, to, length, _]| copy(CopyKind::Splice, [source, from], [target, to], length))),
    call(276, "tee").owned_by(Copies(|[source, target, ..]| copy(CopyKind::Pipes, [source, 0], [target, 0], 0))),
    call(277, "sync_file_range").disk(Files(|[fd, start, length, flags, ..]| FileCall::SyncRange { fd, start, length, flags: flags as u32 })),
    call(278, "vmsplice").owned_by(Copies(|[pipe, ..]| copy(CopyKind::Pipes, [pipe, 0], [pipe, 0], 0))),
    call(279, "move_pages").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(280, "utimensat").trap(Paths(|[_, _, times, ..]| PathCall::SetTimes(NewTimes::Each(times)))).paths(AT, ByFlags(3)),
    call(281, "epoll_pwait").trap(Kernel).waits(Epoll).timeout(Millis(3)).mask(Mask::At(4)),
    call(282, "signalfd").trap(Signals(|_| SignalCall::OpenSignalfd)),
    call(283, "timerfd_create").trap(Timerfds(|_| TimerfdCall::Create)),
    call(284, "eventfd"),
    call(285, "fallocate").disk(Files(|[fd, mode, start, length, ..]| FileCall::Allocate { fd, mode: mode as i32, start, length }))
        .stalls_write("fallocate"),
    call(286, "timerfd_settime")
        .trap(Timerfds(|[fd, flags, new_spec, old_spec, ..]| TimerfdCall::Set { fd: fd as i32, flags: flags as i32, new_spec, old_spec })),
    call(287, "timerfd_gettime").trap(Timerfds(|[fd, address, ..]| TimerfdCall::Get { fd: fd as i32, address })),
    call(288, "accept4").trap(Sockets(|[_, address, length, flags, ..]| SocketCall::Accept { peer: [address, length], flags: flags as i32 }))
        .waits(Connection).stalls("accept"),
    call(289, "signalfd4").trap(Signals(|_| SignalCall::OpenSignalfd)),
    call(290, "eventfd2").in_template(Harmless),
    call(291, "epoll_create1").in_template(OpensSharedFile),
    call(292, "dup3").trap(REPLACE).in_template(Harmless),
    call(293, "pipe2").in_template(OpensSharedFile),
    call(294, "inotify_init1").trap(Kernel).gap("inotify"),
    call(295, "preadv").trap(Transfers(|[fd, address, count, offset, ..]| read(fd, Vector(address, count)).at(offset)))
        .waits(Waits::Data).in_template(NOT_STDIN).stalls("preadv"),
    call(296, "pwritev").disk(Transfers(|[fd, address, count, offset, ..]| write(fd, Vector(address, count)).at(offset))).stalls_write("pwritev"),
    call(297, "rt_tgsigqueueinfo").trap(Signals(|_| SignalCall::Send(Addressing::Thread))).takes(TWO_TASKS),
    call(298, "perf_event_open").trap(Kernel).gap("perf_event_open").takes(&[Argument(1, Task)]),
    call(299, "recvmmsg").trap(Transfers(|[fd, headers, count, flags, ..]| read(fd, Messages(headers, count as u32)).on_socket(flags, [0, 0])))
        .waits(Waits::Data),
    call(300, "fanotify_init").trap(Kernel).gap("fanotify").refused_with_disk(ENOSYS),
    call(301, "fanotify_mark"),
    call(302, "prlimit64").trap(Kernel).only_if(OTHER_TASK).takes(TASK).in_template(Harmless),
    call(303, "name_to_handle_at").disk(LOOK).paths(AT, IfAsked(4)),
    call(304, "open_by_handle_at").refused_with_disk(EPERM),
    call(305, "clock_adjtime").trap(Machine(|[_, address, ..]| Query::AdjustClock(address))),
    call(306, "syncfs").disk(Files(|[fd, ..]| FileCall::Sync(fd, SyncScope::FileSystem))),
    call(307, "sendmmsg").sockets(Transfers(|[fd, headers, count, flags, ..]| write(fd, Messages(headers, count as u32)).on_socket(flags, [0, 0])))
        .or_with_disk(Always).stalls("sendmmsg"),
    call(308, "setns").trap(Kernel).gap("setns").refused_with_disk(EPERM),
    call(309, "getcpu").trap(Machine(|[processor, node, ..]| Query::Processor([processor, node]))).in_template(Harmless),
    call(310, "process_vm_readv").trap(Kernel).takes(TASK),
    call(311, "process_vm_writev").trap(Kernel).takes(TASK),
    call(312, "kcmp").trap(Kernel).takes(TWO_TASKS),
    call(313, "finit_module").trap(Refused(EPERM)),
    call(314, "sched_setattr").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(315, "sched_getattr").trap(Kernel).only_if(OTHER_TASK).takes(TASK),
    call(316, "renameat2").disk(Paths(|_| PathCall::Rename)).paths(TWO_AT, No).stalls_write("rename"),
    call(317, "seccomp"),
    call(318, "getrandom").trap(Machine(|[address, length, ..]| Query::Random { address, length })).in_template(Harmless),
    call(319, "memfd_create"),
    call(320, "kexec_file_load").trap(Refused(EPERM)),
    call(321, "bpf").trap(Refused(EPERM)),
    call(322, "execveat").trap(Paths(|_| PathCall::Execute)).looks_up(AT, ByFlags(4)),
    call(323, "userfaultfd").trap(Kernel).gap("userfaultfd"),
    call(324, "membarrier"),
    call(325, "mlock2"),
    call(326, "copy_file_range").trap(Copies(|[source, from, target, to, length, _]| copy(CopyKind::Range, [source, from], [target, to], length))),
    call(327, "preadv2").trap(Transfers(|[fd, address, count, offset, _, flags]| read(fd, Vector(address, count)).at(offset).with_flags(flags)))
        .waits(Waits::Data).in_template(NOT_STDIN),
    call(328, "pwritev2").disk(Transfers(|[fd, address, count, offset, _, flags]| write(fd, Vector(address, count)).at(offset).with_flags(flags)))
        .stalls_write("pwritev"),
    call(329, "pkey_mprotect").disk(UNPROTECT).only_if(HasBits(2, PROT_WRITE, PROT_WRITE)),
    call(330, "pkey_alloc"),
    call(331, "pkey_free"),
    call(332, "statx").trap(Paths(|[.., address, _]| PathCall::Stat(Statx, address))).looks_up(AT, ByFlags(2)).stalls("stat"),
    call(333, "io_pgetevents").trap(Kernel).waits(Completion).timeout(Span(4)),
    call(334, "rseq").trap(Machine(|_| Query::RestartableSequences)).in_template(Harmless),
    call(335, "uretprobe"),
    call(336, "uprobe"),
    call(424, "pidfd_send_signal").trap(Signals(|_| SignalCall::Send(Addressing::Pidfd))),
    call(425, "io_uring_setup").trap(Sockets(|_| SocketCall::IoUring)).refused_with_disk(ENOSYS),
    // A call that submits work and also waits for all of it leaves nothing to happen in real time. libuv
    // batches epoll_ctl(2) in this way.
    call(426, "io_uring_enter").case(Equals(1, 0)).trap(Kernel).gap("io_uring"),
    call(426, "io_uring_enter").case(Exceeds(1, 2)).trap(Kernel).gap("io_uring"),
    call(426, "io_uring_enter"),
    call(427, "io_uring_register"),
    call(428, "open_tree").refused_with_disk(EPERM),
    call(429, "move_mount").refused_with_disk(EPERM),
    call(430, "fsopen").refused_with_disk(EPERM),
    call(431, "fsconfig"),
    call(432, "fsmount"),
    call(433, "fspick").refused_with_disk(EPERM),
    call(434, "pidfd_open").trap(Kernel).takes(TASK),
    call(435, "clone3"),
    call(436, "close_range").trap(Closing(|[first, last, flags, ..]| (flags as u32 & CLOSE_RANGE_CLOEXEC == 0).then_some(first as u32..=last as u32))),
    call(437, "openat2").trap(Paths(|[_, _, how, ..]| PathCall::OpenHow(how))).looks_up(AT, Yes).refused_with_disk(ENOSYS),
    call(438, "pidfd_getfd"),
    call(439, "faccessat2").trap(LOOK).looks_up(AT, ByFlags(3)),
    call(440, "process_madvise"),
    call(441, "epoll_pwait2").trap(Kernel).waits(Epoll).timeout(Span(3)).mask(Mask::At(4)),
    call(442, "mount_setattr").refused_with_disk(EPERM),
    call(443, "quotactl_fd").trap(Refused(EPERM)),
    call(444, "landlock_create_ruleset"),
    call(445, "landlock_add_rule"),
    call(446, "landlock_restrict_self"),
    call(447, "memfd_secret"),
    call(448, "process_mrelease"),
    call(449, "futex_waitv").trap(Futexes(|[vector, length, flags, _, clock, _]| FutexCall::WaitAtAll { vector, length, flags, clock }))
        .waits(Futex).timeout(Deadline(3, Clock::InArgument(4))),
    call(450, "set_mempolicy_home_node"),
    call(451, "cachestat"),
    call(452, "fchmodat2").disk(SET_ATTRIBUTES).paths(AT, ByFlags(3)),
    call(453, "map_shadow_stack"),
    call(454, "futex_wake").trap(Futexes(|[address, mask, count, flags, ..]| FutexCall::Wake { address, mask, count, flags })).waits(Futex),
    call(455, "futex_wait").trap(Futexes(|[address, value, mask, flags, _, clock]| FutexCall::Wait { address, value, mask, flags, clock }))
        .waits(Futex).timeout(Deadline(4, Clock::InArgument(5))),
    call(456, "futex_requeue").trap(Futexes(|[vector, flags, wake_count, requeue_count, ..]| FutexCall::Requeue { vector, flags, wake_count, requeue_count }))
        .waits(Futex),
    call(457, "statmount"),
    call(458, "listmount"),
    call(459, "lsm_get_self_attr"),
    call(460, "lsm_set_self_attr"),
    call(461, "lsm_list_modules"),
    call(462, "mseal"),
    call(463, "setxattrat").refused_with_disk(ENOSYS),
    call(464, "getxattrat").refused_with_disk(ENOSYS),
    call(465, "listxattrat").refused_with_disk(ENOSYS),
    call(466, "removexattrat").refused_with_disk(ENOSYS),
    call(467, "open_tree_attr").refused_with_disk(ENOSYS),
    call(468, "file_getattr").refused_with_disk(ENOSYS),
    call(469, "file_setattr").refused_with_disk(ENOSYS),
    call(470, "listns").refused_with_disk(ENOSYS),
];

// The columns that all cases of a call share.
const IOCTL: Row = call(16, "ioctl").in_template(ASKS_TERMINAL);
const FCNTL: Row = call(72, "fcntl").in_template(ON_DESCRIPTOR).stalls("fcntl");
const PRCTL: Row = call(157, "prctl").in_template(ON_OWN_PROCESS);
const FUTEX: Row = call(202, "futex")
    .trap(Futexes(classic_futex))
    .waits(Futex)
    .in_template(WAKES_OWN_THREADS)
    .stalls("futex");
const CLOCK_NANOSLEEP: Row =
    call(230, "clock_nanosleep").trap(Sleeps(|[id, ..]| id as i32)).waits(Time).stalls("sleep");

// Values that several rows have.
const CREATE: Owner = Paths(|_| PathCall::Create(NewFile::Other));
const LOOK: Owner = Paths(|_| PathCall::Look);
const SET_ATTRIBUTES: Owner = Paths(|_| PathCall::SetAttributes);
const FILE_CONTROL: Owner = Files(|[fd, ..]| FileCall::Change(fd, Attribute::OfFileSystem));
const UNPROTECT: Owner = Files(|[address, length, ..]| FileCall::Unprotect { address, length });
const FILE_SIGNALS: Owner = Signals(|_| SignalCall::RequestFromFile);
const REPLACE: Owner =
    Closing(|[old, new, ..]| (old as u32 != new as u32).then_some(new as u32..=new as u32));
const SOCKET_CONTROL: Owner =
    Sockets(|[_, request, argument, ..]| SocketCall::Control { request: (request as u32).into(), argument });
const PLAIN: &[PathIndices] = &[(None, 0)];
const AT: &[PathIndices] = &[(Some(0), 1)];
const TWO_PLAIN: &[PathIndices] = &[(None, 0), (None, 1)];
const TWO_AT: &[PathIndices] = &[(Some(0), 1), (Some(2), 3)];
const TASK: &[IdInput] = &[Argument(0, Task)];
const TWO_TASKS: &[IdInput] = &[Argument(0, Task), Argument(1, Task)];
/// An id of 0 means the caller, and needs no stop.
const OTHER_TASK: Condition = Differs(0, 0);

// The arguments with which a template may pass a call. Each fork gets a copy of its output.
const NOT_STDIN: InTemplate = HarmlessIf(|[fd, ..]| fd != STDIN_FILENO);
const TO_OUTPUT: InTemplate = HarmlessIf(|[fd, ..]| matches!(fd, STDOUT_FILENO | STDERR_FILENO));
const UNSHARED_MAP: InTemplate =
    HarmlessIf(|[_, _, protection, flags, ..]| match flags & (MAP_TYPE | MAP_LOCKED) {
        MAP_SHARED => protection & PROT_WRITE == 0 && flags & MAP_ANONYMOUS == 0,
        kind => kind == MAP_PRIVATE,
    });
const KEEPS_MEMORY_FOR_FORKS: InTemplate =
    HarmlessIf(|[_, _, advice, ..]| !matches!(advice, MADV_DONTFORK | MADV_WIPEONFORK));
const ON_DESCRIPTOR: InTemplate =
    HarmlessIf(|[_, command, ..]| matches!(command, F_GETFD | F_SETFD | F_GETFL | F_DUPFD | F_DUPFD_CLOEXEC));
const ASKS_TERMINAL: InTemplate = HarmlessIf(|[_, request, ..]| {
    [TCGETS, TCGETS2, TIOCGWINSZ, TIOCGPGRP, FIOCLEX, FIONCLEX].map(|known| known as i32).contains(&request)
});
const WAKES_OWN_THREADS: InTemplate =
    HarmlessIf(|[_, operation, ..]| operation == FUTEX_WAKE | FUTEX_PRIVATE_FLAG);
const ON_OWN_PROCESS: InTemplate = HarmlessIf(|[option, ..]| {
    matches!(option, PR_GET_NAME | PR_SET_NAME | PR_CAPBSET_READ | PR_SET_THP_DISABLE | PR_SET_VMA)
});

/// PIPE_BUF: the maximum size of an atomic write to a pipe. Without a disk, only longer writes are trapped.
pub const ATOMIC_WRITE_BYTES: u64 = 4_096;
/// The highest descriptor for which close(2) is trapped.
/// Some programs close every possible descriptor, which may be a million.
pub(crate) const MAX_WATCHED_FD: u32 = 4_095;
/// The requests of ioctl(2) that concern time stamps, routes and interfaces.
pub(crate) const INTERFACE_IOCTLS: RangeInclusive<u32> = 0x8906..=0x89ff;

// Requests that the C library has no name for.
const IOPRIO_WHO_USER: i32 = 3;
const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;
const FIOSETOWN: i32 = 0x8901;
const SIOCSPGRP: i32 = 0x8902;
const FIOGETOWN: i32 = 0x8903;
const SIOCGPGRP: i32 = 0x8904;

type Decode<T> = fn([u64; 6]) -> T;

/// The module that handles a trapped call, with the decoder of its arguments.
/// In decoded calls, unnamed `u64`s are descriptors or addresses.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Owner {
    /// The kernel. If the row says that the call waits or has ids, it is attempted (`scheduler/attempts.rs`).
    Kernel,
    /// Nobody: the call fails with this errno.
    Refused(i32),
    /// `machine/queries.rs`, for what concerns only the calling process.
    Machine(Decode<Query>),
    /// `machine/timers.rs`. `None` stands for arguments that the kernel refuses.
    Timers(Decode<Option<TimerCall>>),
    /// `scheduler/timerfds.rs`
    Timerfds(Decode<TimerfdCall>),
    /// `scheduler/deadlines.rs`, with the id of the clock.
    Sleeps(Decode<i32>),
    /// `scheduler/futex_calls.rs`
    Futexes(Decode<FutexCall>),
    /// `scheduler/processes.rs`
    Threads(Decode<ThreadCall>),
    /// `scheduler/signals.rs`
    Signals(Decode<SignalCall>),
    /// `scheduler/closed_files.rs`, with the descriptors that the call closes, if any.
    Closing(Decode<Option<RangeInclusive<u32>>>),
    /// `files.rs`, for calls with paths.
    Paths(Decode<PathCall>),
    /// `files.rs`, for calls on open files and memory maps.
    Files(Decode<FileCall>),
    /// `files/objects.rs`
    Objects(Decode<ObjectCall>),
    /// `files/host_name.rs`
    Names(Decode<NameCall>),
    /// `files.rs`, with the new effective user, if the call sets one.
    Users(Decode<Option<u32>>),
    /// `tracer/descriptors.rs`, which passes the call to the disk, the network or the kernel, by the file of
    /// its descriptor.
    Transfers(Decode<Transfer>),
    /// `tracer/descriptors.rs`
    Copies(Decode<FileCopy>),
    /// `tracer/descriptors.rs`
    Sockets(Decode<SocketCall>),
}

/// A question about the time, random bytes or resources.
/// In questions about the time, the address may be null.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Query {
    Random {
        address: u64,
        length: u64,
    },
    /// The time of a clock: seconds, and a fraction in units of `unit_nanos` nanoseconds.
    Time {
        clock_id: i32,
        address: u64,
        unit_nanos: u64,
    },
    /// The seconds of the wall clock, which time(2) also returns.
    Seconds(u64),
    /// The CPU time of the process, as for times(2).
    CpuTime(u64),
    Usage {
        who: i32,
        address: u64,
    },
    SystemInfo(u64),
    /// Reads or changes the state of the clock, as its `struct timex` says.
    AdjustClock(u64),
    SetDumpable(u64),
    /// The addresses for the numbers of the thread's processor and its NUMA node. Either may be null.
    Processor([u64; 2]),
    RestartableSequences,
}

/// The highest id of a clock: CLOCK_TAI.
pub(crate) const MAX_CLOCK_ID: i32 = 11;

/// Bit mask of the wall clock ids: CLOCK_REALTIME, CLOCK_REALTIME_COARSE, CLOCK_REALTIME_ALARM and CLOCK_TAI.
pub(crate) const WALL_CLOCK_IDS: u32 = 1 | 1 << 5 | 1 << 8 | 1 << 11;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ClockKind {
    Wall,
    Monotonic,
    /// CPU time of a thread or process: the time that the clock reads of the process have taken.
    Cpu,
}

impl ClockKind {
    /// Classifies a `clockid_t`.
    /// CPU clocks are 2 (this process), 3 (this thread) and negative ids (other threads and processes).
    pub(crate) fn from_id(id: u64) -> ClockKind {
        match id as u32 as i32 {
            ..0 | 2 | 3 => ClockKind::Cpu,
            id if id < 32 && WALL_CLOCK_IDS >> id & 1 == 1 => ClockKind::Wall,
            _ => ClockKind::Monotonic,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum KernelTimer {
    /// An interval timer of setitimer(2): ITIMER_REAL (0), ITIMER_VIRTUAL (1) or ITIMER_PROF (2).
    Itimer(u64),
    /// A timer of timer_create(2), by id.
    Posix(i32),
    /// A timer of timerfd_create(2).
    File(Timerfd),
}

/// The file of a timer, whatever its descriptors are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Timerfd {
    pub(crate) tag: u64,
    pub(crate) clock: ClockKind,
}

/// A decoded timer system call.
/// The fields `new_spec`, `old_spec`, `address`, `event` and `id` are addresses in the traced process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerCall {
    /// alarm(2): arms ITIMER_REAL to expire in this many seconds.
    Alarm(u64),
    /// setitimer(2), timer_settime(2) or timerfd_settime(2). `new_spec` points to the new setting, and
    /// `old_spec` receives the previous setting. Both may be null. `unit_nanos` is 1 for a `timespec` and
    /// 1,000 for a `timeval`.
    Set { timer: KernelTimer, is_absolute: bool, new_spec: u64, old_spec: u64, unit_nanos: u64 },
    /// Writes the remaining time of a timer to `address`.
    Get { timer: KernelTimer, address: u64, unit_nanos: u64 },
    /// Creates a timer from the `struct sigevent` at `event`, and writes its id to `id`.
    Create { clock: ClockKind, event: u64, id: u64 },
    /// timer_delete(2) for the POSIX timer with this id.
    Delete(i32),
    /// timer_getoverrun(2) for the POSIX timer with this id.
    GetOverrun(i32),
}

fn itimer(id: u64) -> Option<KernelTimer> {
    (id <= ITIMER_PROF as u64).then_some(KernelTimer::Itimer(id))
}

/// Decodes timer_settime(2) or timerfd_settime(2), unless the new setting is missing.
pub(crate) fn set_timer(timer: KernelTimer, flags: i32, new_spec: u64, old_spec: u64) -> Option<TimerCall> {
    let is_absolute = flags & TIMER_ABSTIME != 0;
    (new_spec != 0).then_some(TimerCall::Set { timer, is_absolute, new_spec, old_spec, unit_nanos: 1 })
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum TimerfdCall {
    Create,
    Set { fd: i32, flags: i32, new_spec: u64, old_spec: u64 },
    Get { fd: i32, address: u64 },
}

/// futex(2), or one of the newer calls whose flags are not part of an operation.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FutexCall {
    Classic { address: u64, operation: i32, values: [u32; 3], second_address: u64 },
    WaitAtAll { vector: u64, length: u64, flags: u64, clock: u64 },
    Wait { address: u64, value: u64, mask: u64, flags: u64, clock: u64 },
    Wake { address: u64, mask: u64, count: u64, flags: u64 },
    Requeue { vector: u64, flags: u64, wake_count: u64, requeue_count: u64 },
}

fn classic_futex([address, operation, value, value2, second_address, value3]: [u64; 6]) -> FutexCall {
    let values = [value, value2, value3].map(|value| value as u32);
    FutexCall::Classic { address, operation: operation as i32, values, second_address }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum ThreadCall {
    ProcessId,
    ThreadId,
    SetRobustList(u64),
    GetAffinity { task: i32, length: u32, address: u64 },
    SetAffinity { task: i32, length: u32, address: u64 },
    Yield,
    Exit,
    ExitGroup,
    WaitForChild(WaitStyle),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WaitStyle {
    Wait4,
    Waitid,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum SignalCall {
    Send(Addressing),
    Suspend,
    OpenSignalfd,
    /// Asks the kernel to send signals about a file, such as SIGIO. No system call announces those signals.
    RequestFromFile,
}

/// How the first arguments name the recipient of a signal. The signal follows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Addressing {
    /// A process, a negated group, 0 for the caller's group, or -1 for all.
    Signed,
    /// A process or a thread.
    Task,
    /// A process, and one of its threads.
    Thread,
    Pidfd,
}

/// What a call does with its [paths](Syscall::paths).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PathCall {
    /// `flags_index` is `None` for creat(2).
    Open {
        flags: i32,
        flags_index: Option<usize>,
    },
    /// openat2(2), whose `struct open_how` begins with the flags.
    OpenHow(u64),
    Create(NewFile),
    Link,
    Remove,
    Rename,
    /// With the new size.
    Truncate(u64),
    Stat(StatLayout, u64),
    /// statfs(2).
    Space(u64),
    ReadLink {
        address: u64,
        capacity: i32,
    },
    SetTimes(NewTimes),
    SetAttributes,
    Execute,
    ChangeRoot,
    /// Any other use, which changes no file.
    Look,
}

fn open(flags: u64, flags_index: Option<usize>) -> PathCall {
    // O_PATH makes Linux ignore most flags.
    let mask = if flags as i32 & O_PATH == 0 { !0 } else { O_PATH | O_NOFOLLOW };
    PathCall::Open { flags: flags as i32 & mask, flags_index }
}

impl PathCall {
    /// Returns whether the call is known to change a file or a name, or to open a file for that.
    pub(crate) fn is_change(self) -> bool {
        use PathCall::*;
        match self {
            Open { flags, .. } => is_for_change(flags),
            Create(_) | Link | Remove | Rename | Truncate(_) | SetTimes(_) | SetAttributes => true,
            OpenHow(_) | PathCall::Stat(..) | Space(_) | ReadLink { .. } | Execute | ChangeRoot | Look => {
                false
            }
        }
    }

    /// Returns the flags of a call that opens a file, and 0 for any other.
    pub(crate) fn open_flags(self) -> i32 {
        if let PathCall::Open { flags, .. } = self { flags } else { 0 }
    }
}

/// Returns whether open(2) with these flags may change or create its file.
pub(crate) fn is_for_change(flags: i32) -> bool {
    flags & (O_ACCMODE | O_CREAT | O_TRUNC) != O_RDONLY
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewFile {
    Folder,
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatLayout {
    Stat,
    Statx,
}

/// The address of the access time and the modification time that a call sets.
/// Null stands for the current time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewTimes {
    Both(u64),
    /// Either time may be UTIME_NOW or UTIME_OMIT.
    Each(u64),
}

/// A call on an open file or a memory map that moves no data.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FileCall {
    Stat {
        fd: u64,
        address: u64,
    },
    Space {
        fd: u64,
        address: u64,
    },
    List {
        fd: u64,
        address: u64,
        capacity: u64,
    },
    WorkingFolder {
        address: u64,
        capacity: u64,
    },
    /// Changes or locks the file, even if it is open only for reading.
    Change(u64, Attribute),
    SetFlags {
        fd: u64,
        flags: u64,
    },
    Truncate {
        fd: u64,
        size: u64,
    },
    Allocate {
        fd: u64,
        mode: i32,
        start: u64,
        length: u64,
    },
    Sync(u64, SyncScope),
    SyncAll,
    SyncRange {
        fd: u64,
        start: u64,
        length: u64,
        flags: u32,
    },
    Map {
        fd: u64,
        length: u64,
        protection: i32,
        flags: i32,
    },
    /// Makes memory writable.
    Unprotect {
        address: u64,
        length: u64,
    },
    SyncMap {
        address: u64,
        length: u64,
        flags: i32,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Attribute {
    /// The mode or the owner.
    Rights,
    Extended,
    Lock,
    /// What a request of ioctl(2) to the file system reads or sets.
    OfFileSystem,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyncScope {
    Data,
    File,
    FileSystem,
}

/// A call that reads or sets the names of the machine.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NameCall {
    /// uname(2).
    Get(u64),
    Set {
        kind: NameKind,
        address: u64,
        length: u32,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameKind {
    Host,
    Domain,
}

/// A call on an object that the kernel keeps after its process has ended.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ObjectCall {
    Get(ObjectLookup),
    /// Removes the System V object with this id, or changes its owner.
    Change(IpcKind, i32),
    /// Opens or removes the POSIX message queue with this name.
    NameQueue(u64),
}

/// A call that finds or creates a System V object (sysvipc(7)).
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObjectLookup {
    pub(crate) kind: IpcKind,
    pub(crate) key: i32,
    pub(crate) flags: i32,
}

fn get_object(kind: IpcKind, key: u64, flags: u64) -> ObjectCall {
    ObjectCall::Get(ObjectLookup { kind, key: key as i32, flags: flags as i32 })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum IpcKind {
    Segment,
    Semaphores,
    Queue,
}

/// A call that moves data between memory and one file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    pub(crate) direction: Direction,
    pub(crate) fd: u64,
    pub(crate) data: Data,
    /// The offset in the file, if the call takes one.
    pub(crate) offset: Option<u64>,
    /// The `RWF_*` flags, if the call takes them.
    /// With such a call, an offset of -1 stands for the position of the file.
    pub(crate) file_flags: Option<i32>,
    /// The `MSG_*` flags, if the call is only for sockets.
    pub(crate) socket_flags: Option<i32>,
    /// The peer, unless a message header has it.
    pub(crate) peer: SocketAddress,
}

/// The address of a `struct sockaddr`, and its length.
/// If the call returns the structure, the second word points to the length.
pub(crate) type SocketAddress = [u64; 2];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Read,
    Write,
}

/// Where the data of a transfer is. Each variant has an address first.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Data {
    /// With its length.
    Buffer(u64, u64),
    /// This number of `struct iovec`.
    Vector(u64, u64),
    /// A `struct msghdr`.
    Message(u64),
    /// This number of `struct mmsghdr`.
    Messages(u64, u32),
}

fn read(fd: u64, data: Data) -> Transfer {
    Transfer {
        direction: Direction::Read,
        fd,
        data,
        offset: None,
        file_flags: None,
        socket_flags: None,
        peer: [0, 0],
    }
}

fn write(fd: u64, data: Data) -> Transfer {
    Transfer { direction: Direction::Write, ..read(fd, data) }
}

impl Transfer {
    fn at(self, offset: u64) -> Transfer {
        Transfer { offset: Some(offset), ..self }
    }

    fn with_flags(self, flags: u64) -> Transfer {
        Transfer { file_flags: Some(flags as i32), ..self }
    }

    fn on_socket(self, flags: u64, peer: SocketAddress) -> Transfer {
        Transfer { socket_flags: Some(flags as i32), peer, ..self }
    }

    /// Returns whether the call reads a file of any kind, and not only a socket.
    pub(crate) fn is_file_read(self) -> bool {
        self.direction == Direction::Read && self.socket_flags.is_none()
    }
}

/// A call that moves data from file to file. Each side has a descriptor, and the address of a position or 0.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FileCopy {
    pub(crate) kind: CopyKind,
    pub(crate) source: [u64; 2],
    pub(crate) target: [u64; 2],
    pub(crate) length: u64,
}

fn copy(kind: CopyKind, source: [u64; 2], target: [u64; 2], length: u64) -> FileCopy {
    FileCopy { kind, source, target, length }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CopyKind {
    SendFile,
    Splice,
    /// copy_file_range(2).
    Range,
    /// tee(2) or vmsplice(2), which reach no stored file.
    Pipes,
}

/// A call that concerns the network. All but the first two act on the socket in their first argument.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SocketCall {
    Create {
        family: i32,
        kind: i32,
        protocol: i32,
    },

    /// io_uring_setup(2), which could open real sockets without a trapped call.
    IoUring,
    Bind(SocketAddress),
    Connect(SocketAddress),
    /// With the length of the backlog.
    Listen(u32),
    Accept {
        peer: SocketAddress,
        flags: i32,
    },
    Name(End, SocketAddress),
    GetOption(SocketOption),
    SetOption(SocketOption),
    ShutDown(i32),
    /// ioctl(2).
    Control {
        request: u64,
        argument: u64,
    },
    /// A transfer whose file may be a socket.
    Transfer(Transfer),
    /// A sendfile(2) whose target may be a socket.
    SendFile,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Own,
    Peer,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct SocketOption {
    pub(crate) level: i32,
    pub(crate) name: i32,
    pub(crate) address: u64,
    /// The length of the value. If the call returns the value, this points to the length.
    pub(crate) length: u64,
}

fn socket_option([_, level, name, address, length, _]: [u64; 6]) -> SocketOption {
    SocketOption { level: level as i32, name: name as i32, address, length }
}
