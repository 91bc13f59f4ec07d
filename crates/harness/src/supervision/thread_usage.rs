//! What the operating system says about the threads of runs. Only Linux says anything, in `/proc`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rumormill_node::node::adapters::{AbortContext, BlockingWait};

/// The unit of CPU times in `/proc`, in milliseconds.
const TICK_MILLIS: u64 = 10;

/// The smallest size of a page, in bytes. With larger pages, memory is underestimated.
const PAGE_BYTES: u64 = 4_096;

const SIGTRAP: u32 = 5;
const SIGABRT: u32 = 6;
const SIGSEGV: u32 = 11;

/// The numbers of fields in proc_pid_stat(5).
const STATE_FIELD: usize = 3;
const USER_TIME_FIELD: usize = 14;
const SYSTEM_TIME_FIELD: usize = 15;
const RESIDENT_PAGES_FIELD: usize = 24;
const BLOCKED_SIGNALS_FIELD: usize = 32;

/// A thread that runs handlers.
pub(super) struct NodeThread {
    /// In a test, this is the name of the test.
    pub(super) name: Option<String>,
    stat_file: Option<PathBuf>,
    pub(super) blocking_wait: BlockingWait,
    pub(super) abort_context: AbortContext,
}

/// A measurement of a thread.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    pub(super) cpu_time: Duration,
    /// The resident memory of the whole process.
    pub(super) memory_bytes: u64,
    pub(super) is_asleep: bool,
    /// Whether it is asleep, and the reason may be output that nothing reads.
    pub(super) may_wait_for_reader: bool,
    /// Whether it waits for a closure of `spawn_blocking`, which only another thread can wake.
    pub(super) has_parked_closure: bool,
    /// Whether the thread, or the one that runs the node's code for it, is in the signal handler of SIGABRT,
    /// and in that of SIGSEGV.
    pub(super) is_aborting: bool,
    pub(super) has_faulted: bool,
}

/// A measurement of this process.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProcessUsage {
    pub(super) cpu_time: Duration,
    /// The number of threads that run or wait for a core, apart from the one that measures.
    pub(super) other_runnable_threads: u32,
}

impl ProcessUsage {
    pub(super) fn measure() -> Option<ProcessUsage> {
        let threads = std::fs::read_dir("/proc/self/task").ok()?.flatten();
        let stats = threads.filter_map(|thread| Stat::read(&thread.path().join("stat")));
        let runnable = stats.filter(|stat| stat.has_state("R")).count() as u32;
        Some(ProcessUsage {
            cpu_time: Stat::read(Path::new("/proc/self/stat"))?.cpu_time()?,
            other_runnable_threads: runnable.saturating_sub(1),
        })
    }
}

/// Returns the CPU time of the calling thread.
pub(crate) fn measure_own_cpu_time() -> Option<Duration> {
    Stat::read(Path::new("/proc/thread-self/stat"))?.cpu_time()
}

/// The fields of proc_pid_stat(5) from the third on. The second is a name, which may have spaces.
struct Stat(Vec<String>);

impl Stat {
    fn read(path: &Path) -> Option<Stat> {
        let bytes = std::fs::read(path).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        let (_, after_name) = text.rsplit_once(')')?;
        Some(Stat(after_name.split_whitespace().map(str::to_owned).collect()))
    }

    fn has_state(&self, state: &str) -> bool {
        self.0.first().is_some_and(|field| field == state)
    }

    /// Returns the field that has this number in the manual.
    fn number(&self, field: usize) -> Option<u64> {
        self.0.get(field - STATE_FIELD)?.parse().ok()
    }

    fn cpu_time(&self) -> Option<Duration> {
        let ticks = self.number(USER_TIME_FIELD)? + self.number(SYSTEM_TIME_FIELD)?;
        Some(Duration::from_millis(ticks * TICK_MILLIS))
    }
}

/// Returns whether a thread of this process is blocked in `write` or `writev`, if that is known. It may hold
/// the lock of stdout, for which the others wait.
fn is_any_thread_writing() -> Option<bool> {
    let write_syscalls = match std::env::consts::ARCH {
        "x86_64" => ["1", "20"],
        "aarch64" => ["64", "66"],
        _ => return None,
    };

    for thread in std::fs::read_dir("/proc/self/task").ok()? {
        let call = std::fs::read_to_string(thread.ok()?.path().join("syscall")).ok()?;
        if write_syscalls.contains(&call.split(' ').next()?) {
            return Some(true);
        }
    }
    Some(false)
}

/// Returns whether the thread with this folder waits on a futex without a timeout, if that is known.
/// Channels and locks wait like that, but sleeps, files and child processes do not.
fn is_parked(folder: &Path) -> Option<bool> {
    let futex_syscall = match std::env::consts::ARCH {
        "x86_64" => "202",
        "aarch64" => "98",
        _ => return None,
    };

    let call = std::fs::read_to_string(folder.join("syscall")).ok()?;
    let [number, _, _, _, timeout, ..] = call.split(' ').collect::<Vec<_>>()[..] else { return None };
    Some(number == futex_syscall && timeout == "0x0")
}

/// Returns whether a thread that blocks the signals of this mask is in the handler of a signal.
///
/// A signal is blocked while its handler runs. But the C library blocks all, SIGTRAP among them, while it
/// starts or ends a thread.
fn shows_handler(mask: u64, signal: u32) -> bool {
    let is_blocked = |signal: u32| mask & (1 << (signal - 1)) != 0;
    is_blocked(signal) && !is_blocked(SIGTRAP)
}

impl NodeThread {
    pub(super) fn current() -> Arc<NodeThread> {
        thread_local! {
            static CURRENT: Arc<NodeThread> = Arc::new(NodeThread::look_up());
        }
        CURRENT.with(Arc::clone)
    }

    #[expect(clippy::disallowed_methods, reason = "the name only appears in a report")]
    fn look_up() -> NodeThread {
        let folder = std::fs::read_link("/proc/thread-self").ok();
        NodeThread {
            name: std::thread::current().name().map(str::to_owned),
            stat_file: folder.map(|folder| Path::new("/proc").join(folder).join("stat")),
            blocking_wait: BlockingWait::of_this_thread(),
            abort_context: AbortContext::of_this_thread(),
        }
    }

    /// Reads the usage of this thread from `/proc`. Returns `None` if that is not possible.
    pub(super) fn measure(&self) -> Option<Usage> {
        let stat = Stat::read(self.stat_file.as_ref()?)?;
        let is_asleep = stat.has_state("S");
        let awaited = self.blocking_wait.get();
        let helper = awaited.clone().or(self.abort_context.read().thread);
        let helper_stat = helper.and_then(|thread| Stat::read(&thread.0.get()?.join("stat")));

        let masks = [Some(&stat), helper_stat.as_ref()].map(|stat| stat?.number(BLOCKED_SIGNALS_FIELD));
        let is_handling = |signal| masks.iter().flatten().any(|mask| shows_handler(*mask, signal));
        Some(Usage {
            cpu_time: stat.cpu_time()?,
            memory_bytes: stat.number(RESIDENT_PAGES_FIELD)? * PAGE_BYTES,
            is_asleep,
            may_wait_for_reader: is_asleep && is_any_thread_writing() != Some(false),
            has_parked_closure: awaited.and_then(|thread| is_parked(thread.0.get()?)) == Some(true),
            is_aborting: is_handling(SIGABRT),
            has_faulted: is_handling(SIGSEGV),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_blocks_all_signals_handles_none() {
        assert!(shows_handler(0x420, SIGABRT) && shows_handler(0x420, SIGSEGV));
        assert!(!shows_handler(0x20, SIGSEGV) && !shows_handler(0x7ffb_feff, SIGABRT));
    }
}
