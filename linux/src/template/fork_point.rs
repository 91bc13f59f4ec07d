//! Where the startup of a [template](super) ends: before the first system call after which a fork could differ from a started process.
//!
//! A template stops at every call, and passes only those that are known to be harmless. Such a call changes nothing outside the process,
//! what it changes inside is inherited by a fork, and its result is the same in every run of this node.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use nix::libc;
use rumormill_core::base::hash::IndexSet;

use super::read_files::{Access, ReadFiles};
use crate::calls::{PathArgument, Syscall};
use crate::machine::process::VirtualEnvironment;
use crate::machine::python_random::Generators;

/// Calls that are harmless whatever their arguments are. Timers and ids are virtual, and each fork gets its own eventfds.
#[rustfmt::skip]
const HARMLESS_CALLS: &[i64] = &[
    libc::SYS_brk, libc::SYS_munmap, libc::SYS_mprotect, libc::SYS_mremap, libc::SYS_mincore,
    libc::SYS_arch_prctl, libc::SYS_set_tid_address, libc::SYS_set_robust_list, libc::SYS_rseq,
    libc::SYS_rt_sigaction, libc::SYS_rt_sigprocmask, libc::SYS_sigaltstack, libc::SYS_umask,
    libc::SYS_getpid, libc::SYS_gettid, libc::SYS_getppid, libc::SYS_getpgrp, libc::SYS_getpgid,
    libc::SYS_getsid, libc::SYS_getuid, libc::SYS_geteuid, libc::SYS_getgid, libc::SYS_getegid,
    libc::SYS_getresuid, libc::SYS_getresgid, libc::SYS_getgroups, libc::SYS_capget, libc::SYS_prlimit64,
    libc::SYS_getrlimit, libc::SYS_setrlimit, libc::SYS_getrusage, libc::SYS_times, libc::SYS_uname,
    libc::SYS_sysinfo, libc::SYS_getcpu, libc::SYS_sched_getaffinity, libc::SYS_sched_getparam,
    libc::SYS_sched_getscheduler, libc::SYS_get_mempolicy, libc::SYS_clock_getres, libc::SYS_getrandom,
    libc::SYS_timer_create, libc::SYS_timer_settime, libc::SYS_timer_delete, libc::SYS_eventfd2,
    libc::SYS_getcwd, libc::SYS_fstat, libc::SYS_statfs, libc::SYS_fstatfs, libc::SYS_lseek,
    libc::SYS_fadvise64, libc::SYS_getdents64, libc::SYS_close, libc::SYS_dup, libc::SYS_dup2, libc::SYS_dup3,
];

/// Calls that only create a descriptor whose state forks would share. They are harmless if it is closed again before the fork.
#[rustfmt::skip]
const SHARED_FD_CALLS: &[i64] = &[
    libc::SYS_pipe, libc::SYS_pipe2, libc::SYS_epoll_create, libc::SYS_epoll_create1,
];

/// The state of a process on its way to becoming a template.
#[derive(Clone, Debug)]
pub struct ForkPoint {
    seeds: Seeds,
    /// Whether to pass the first call whatever it is. A fork begins at the very call at which its template has stopped.
    skips_first_call: bool,
    /// Why the process has stopped, once it has.
    obstacle: Option<Obstacle>,
    read_files: ReadFiles,
    /// Python's generators, if the process may pass their seeding. While it runs, the process has them.
    pub(crate) generators: Option<Generators>,
    /// The names of stdin, stdout and stderr when the process began to run.
    pub(crate) pipes: [Option<PathBuf>; 3],
}

/// The runs that the forks of a template serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seeds {
    All,
    One,
}

/// Why a call ends the startup of a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    /// The result of the call depends on the seed.
    Seed,
    /// The call is one of [`SHARED_FD_CALLS`].
    SharedFile,
    Other,
}

impl ForkPoint {
    /// Returns the fork point of a template for all seeds. It lies before any look at `unstable_paths`, or at files newer than the first run.
    pub fn for_all_seeds(unstable_paths: IndexSet<PathBuf>, first_run_at: SystemTime) -> ForkPoint {
        ForkPoint {
            seeds: Seeds::All,
            skips_first_call: false,
            obstacle: None,
            read_files: ReadFiles::new(unstable_paths, first_run_at),
            generators: None,
            pipes: Default::default(),
        }
    }

    /// Returns a fork point that may lie after the seeding of Python's generators, which each fork then repeats.
    pub fn past_python_seeding(&self) -> ForkPoint {
        ForkPoint { generators: Some(Generators::default()), ..self.clone() }
    }

    /// Returns the next fork point of a fork of this template, which serves only one seed.
    pub fn for_one_seed(&self) -> ForkPoint {
        ForkPoint { seeds: Seeds::One, obstacle: None, generators: None, ..self.clone() }
    }

    /// If the template has stopped before it opens a file that forks would share, returns the next fork point of a fork that opens it.
    pub fn past_shared_file(&self) -> Option<ForkPoint> {
        (self.obstacle == Some(Obstacle::SharedFile)).then(|| ForkPoint {
            skips_first_call: true,
            obstacle: None,
            ..self.clone()
        })
    }

    pub fn is_at_random_number(&self) -> bool {
        self.obstacle == Some(Obstacle::Seed)
    }

    /// Returns the files that have changed since the template looked at them.
    pub fn list_changed_files(&self) -> Vec<PathBuf> {
        self.read_files.list_changed()
    }

    pub(crate) fn is_reached(&self) -> bool {
        self.obstacle.is_some()
    }

    /// Looks at a call that the process is about to make, and returns whether it must stop there.
    pub(crate) fn stops_before(&mut self, call: &Syscall, environment: &VirtualEnvironment) -> bool {
        // Until its first exec, the process runs the simulator's own code.
        if environment.exec_count == 0 || std::mem::take(&mut self.skips_first_call) {
            return false;
        }
        self.obstacle = if self.seeds == Seeds::All && environment.depends_on_seed(call) {
            Some(Obstacle::Seed)
        } else if SHARED_FD_CALLS.contains(&call.number) {
            Some(Obstacle::SharedFile)
        } else if let Some(argument) = call.path_argument() {
            self.record_read(call, argument, environment).is_none().then_some(Obstacle::Other)
        } else {
            (!is_harmless(call)).then_some(Obstacle::Other)
        };
        self.is_reached()
    }

    /// Records the file that a call with a path looks at. Returns `None` if the call may change the file, or if the file is not stable.
    fn record_read(
        &mut self,
        call: &Syscall,
        argument: PathArgument,
        environment: &VirtualEnvironment,
    ) -> Option<()> {
        let path = String::from_utf8(environment.memory.read_string(call.arguments[argument.index])?).ok()?;
        let access = match call.number {
            libc::SYS_open | libc::SYS_openat => {
                let flags = call.arguments[argument.index + 1] as i32;
                let may_write = flags & (libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC) != libc::O_RDONLY;
                if may_write && !matches!(path.as_str(), "/dev/null" | "/dev/tty") {
                    return None;
                }
                Access::Content
            }
            libc::SYS_openat2 => return None,
            libc::SYS_readlink | libc::SYS_readlinkat => Access::Link,
            _ => Access::Attributes,
        };
        let path = match path.chars().next() {
            // The call concerns a file that is open already.
            None => return Some(()),
            Some('/') => PathBuf::from(path),
            Some(_) => Path::new(&environment.folder_name(argument.folder)?).join(path),
        };
        self.read_files.record(path, access)
    }
}

/// Returns whether a call without a path is harmless.
fn is_harmless(call: &Syscall) -> bool {
    const PR_SET_VMA: i32 = 0x5356_4d41;
    let [first, second, third, fourth, ..] = call.arguments.map(|argument| argument as i32);
    match call.number {
        _ if call.is_read() => first != libc::STDIN_FILENO,
        // Each fork gets a copy of the output.
        libc::SYS_write | libc::SYS_writev => matches!(first, libc::STDOUT_FILENO | libc::STDERR_FILENO),
        libc::SYS_mmap => match fourth & (libc::MAP_TYPE | libc::MAP_LOCKED) {
            libc::MAP_PRIVATE => true,
            libc::MAP_SHARED => third & libc::PROT_WRITE == 0 && fourth & libc::MAP_ANONYMOUS == 0,
            _ => false,
        },
        libc::SYS_madvise => !matches!(third, libc::MADV_DONTFORK | libc::MADV_WIPEONFORK),
        libc::SYS_fcntl => {
            matches!(
                second,
                libc::F_GETFD | libc::F_SETFD | libc::F_GETFL | libc::F_DUPFD | libc::F_DUPFD_CLOEXEC
            )
        }
        libc::SYS_ioctl => {
            /// The request with which glibc 2.42 and later ask whether a file is a terminal.
            const TCGETS2: i32 = 0x802c_542a_u32.cast_signed();
            let requests = [libc::TCGETS, libc::TIOCGWINSZ, libc::TIOCGPGRP, libc::FIOCLEX, libc::FIONCLEX];
            second == TCGETS2 || requests.iter().any(|request| *request as i32 == second)
        }
        libc::SYS_futex => second == libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
        libc::SYS_prctl => matches!(
            first,
            libc::PR_GET_NAME
                | libc::PR_SET_NAME
                | libc::PR_CAPBSET_READ
                | libc::PR_SET_THP_DISABLE
                | PR_SET_VMA
        ),
        number => HARMLESS_CALLS.contains(&number),
    }
}
