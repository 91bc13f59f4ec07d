//! Process trees and their CPU use, read from /proc. On systems other than Linux all results are empty.

use std::time::{Duration, Instant};

use super::process_handle::ProcessHandle;
use super::read_clock;

/// Returns a process and all its descendants.
pub(super) fn with_descendants(pid: i32) -> Vec<i32> {
    let children = |parent: i32| {
        let lists = threads(parent).into_iter().filter_map(move |thread| {
            std::fs::read_to_string(format!("/proc/{parent}/task/{thread}/children")).ok()
        });
        lists.flat_map(|list| list.split_whitespace().filter_map(|id| id.parse().ok()).collect::<Vec<i32>>())
    };
    let (mut tree, mut index) = (vec![pid], 0);
    while let Some(parent) = tree.get(index).copied() {
        index += 1;
        tree.extend(children(parent));
    }
    tree
}

/// Returns the threads of a process.
pub(super) fn threads(pid: i32) -> Vec<i32> {
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten();
    tasks.filter_map(|task| task.ok()?.file_name().to_str()?.parse().ok()).collect()
}

/// CPU use of a node: the total of all its threads since each of them started.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CpuUsage {
    cpu_time: Duration,
    /// Total time for which the threads waited for a CPU. A wait counts only after it has ended.
    pub(super) cpu_wait: Duration,
    /// The longest time for which a single thread waited for a CPU.
    pub(super) max_cpu_wait: Duration,
    /// Time for which the runner's current thread waited for a CPU.
    pub(super) runner_cpu_wait: Duration,
    /// Whether a thread is running, runnable or waiting for a disk.
    is_busy: bool,
}

impl CpuUsage {
    /// Reads the CPU usage of a process and its descendants from /proc.
    pub(super) fn sample(process: &ProcessHandle) -> CpuUsage {
        let mut usage = CpuUsage { runner_cpu_wait: current_thread_cpu_wait(), ..CpuUsage::default() };
        for pid in process.pid().map(with_descendants).unwrap_or_default() {
            for thread in threads(pid) {
                let read_proc = |name: &str| {
                    std::fs::read_to_string(format!("/proc/{pid}/task/{thread}/{name}")).unwrap_or_default()
                };
                // The first two fields are the nanoseconds spent running, and spent waiting for a CPU.
                let schedstat = read_proc("schedstat");
                let mut schedstat =
                    schedstat.split_whitespace().map(|count| count.parse().unwrap_or_default());
                usage.cpu_time += Duration::from_nanos(schedstat.next().unwrap_or_default());
                let cpu_wait = Duration::from_nanos(schedstat.next().unwrap_or_default());
                usage.cpu_wait += cpu_wait;
                usage.max_cpu_wait = usage.max_cpu_wait.max(cpu_wait);
                usage.is_busy |= ['R', 'D'].contains(&state_of(thread));
            }
        }
        usage
    }

    /// Returns the usage between an `earlier` sample and this one.
    pub(super) fn since(&self, earlier: &CpuUsage) -> CpuUsage {
        CpuUsage {
            cpu_time: self.cpu_time.saturating_sub(earlier.cpu_time),
            cpu_wait: self.cpu_wait.saturating_sub(earlier.cpu_wait),
            max_cpu_wait: self.max_cpu_wait.saturating_sub(earlier.max_cpu_wait),
            runner_cpu_wait: self.runner_cpu_wait.saturating_sub(earlier.runner_cpu_wait),
            is_busy: self.is_busy,
        }
    }
}

/// Returns the time for which the current thread has waited for a CPU since it started.
fn current_thread_cpu_wait() -> Duration {
    let schedstat = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let waited = schedstat.split_whitespace().nth(1).and_then(|nanos| nanos.parse().ok());
    Duration::from_nanos(waited.unwrap_or_default())
}

/// Returns the CPU time that a thread has used.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(super) fn cpu_time(thread: i32) -> Duration {
    let schedstat = std::fs::read_to_string(format!("/proc/{thread}/schedstat")).unwrap_or_default();
    Duration::from_nanos(schedstat.split(' ').next().and_then(|nanos| nanos.parse().ok()).unwrap_or_default())
}

/// Returns a thread's state from /proc: `R` (running), `D` (disk wait), `T` (stopped), `Z` (zombie) and so on, or a space on failure.
pub(super) fn state_of(thread: i32) -> char {
    let stat = std::fs::read_to_string(format!("/proc/{thread}/task/{thread}/stat")).unwrap_or_default();
    // The state follows the thread's name, which may contain any character and ends at the last parenthesis.
    stat.rsplit(')').next().and_then(|rest| rest.trim_start().chars().next()).unwrap_or(' ')
}

/// A time limit for a process, in real time. Time spent waiting for a CPU does not count, so that a busy machine causes no false reports.
#[derive(Debug)]
pub(super) struct ProcessTimeout {
    started_at: Instant,
    limit: Duration,
    /// First sample of the CPU use. It is taken only after [`CHECK_INTERVAL`], because most processes finish sooner.
    initial_usage: Option<CpuUsage>,
    /// Time of the next check, measured from `started_at`.
    next_check: Duration,
}

/// Time until the first sample of the CPU use, and between two checks of a busy process.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

impl ProcessTimeout {
    pub(super) fn start(limit: Duration) -> ProcessTimeout {
        ProcessTimeout { started_at: read_clock(), limit, initial_usage: None, next_check: limit }
    }

    /// Returns whether the time limit has passed, not counting waits for a CPU. A process that is still computing times out only after it
    /// has used `limit` of CPU time.
    pub(super) fn is_expired(&mut self, process: &ProcessHandle) -> bool {
        let elapsed = self.started_at.elapsed();
        if elapsed >= CHECK_INTERVAL && self.initial_usage.is_none() {
            self.initial_usage = Some(CpuUsage::sample(process));
        }
        if elapsed >= self.next_check {
            let usage = CpuUsage::sample(process).since(&self.initial_usage.unwrap_or_default());
            self.next_check = if usage.is_busy && usage.cpu_time < self.limit {
                elapsed + CHECK_INTERVAL
            } else {
                // The runner's wait extends the limit, too: an idle node may be waiting for input from a starved runner.
                self.limit + usage.cpu_wait + usage.runner_cpu_wait
            };
        }
        elapsed >= self.next_check
    }

    /// Returns the real time since the call of `start`, including time spent waiting for a CPU.
    pub(super) fn elapsed(&self) -> Duration {
        self.started_at.elapsed()
    }
}
