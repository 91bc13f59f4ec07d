//! The CPU use of a process with its descendants, and time limits that do not count waits for a CPU.
//! Systems other than Linux yield no data.

use std::time::{Duration, Instant};

use rumormill_linux::system::proc::{list_threads, read_cpu_time_and_wait, read_proc, read_thread_state};

use super::process_handle::ProcessHandle;
use super::read_clock;
use crate::cancellation::Cancellation;

/// Returns the ids of a process and of all its descendants.
fn list_process_tree(pid: i32) -> Vec<i32> {
    let mut tree = vec![pid];
    let mut index = 0;
    while let Some(parent) = tree.get(index).copied() {
        index += 1;
        for thread in list_threads(parent) {
            let children = read_proc(&format!("{parent}/task/{thread}/children"));
            tree.extend(children.split_whitespace().filter_map(|id| id.parse::<i32>().ok()));
        }
    }
    tree
}

/// CPU use of a node: the total of all its threads since each of them started.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CpuUsage {
    cpu_time: Duration,
    /// Total time for which the threads waited for a CPU.
    /// The kernel counts a wait only after the wait has ended.
    pub(super) cpu_wait: Duration,
    /// The longest time for which a single thread waited for a CPU.
    pub(super) max_cpu_wait: Duration,
    /// Time for which the runner's current thread waited for a CPU.
    pub(super) runner_cpu_wait: Duration,
    /// CPU time of the runner's current thread.
    runner_cpu_time: Duration,
    /// Whether a thread is running, runnable or waiting for a disk.
    is_busy: bool,
}

impl CpuUsage {
    /// Reads the CPU usage of a process and its descendants from /proc.
    pub(super) fn sample(process: &ProcessHandle) -> CpuUsage {
        let (runner_cpu_time, runner_cpu_wait) = read_cpu_time_and_wait("thread-self");
        let mut usage = CpuUsage { runner_cpu_wait, runner_cpu_time, ..CpuUsage::default() };
        for pid in process.pid().map_or_default(list_process_tree) {
            for thread in list_threads(pid) {
                let (cpu_time, cpu_wait) = read_cpu_time_and_wait(&format!("{pid}/task/{thread}"));
                usage.cpu_time += cpu_time;
                usage.cpu_wait += cpu_wait;
                usage.max_cpu_wait = usage.max_cpu_wait.max(cpu_wait);
                usage.is_busy |= ['R', 'D'].contains(&read_thread_state(thread));
            }
        }

        usage.is_busy |= process.supervisor_pid().is_some_and(|pid| read_thread_state(pid) == 'R');
        usage
    }

    /// Returns the usage between an earlier sample, the `baseline`, and this one.
    pub(super) fn since(&self, baseline: &CpuUsage) -> CpuUsage {
        CpuUsage {
            cpu_time: self.cpu_time.saturating_sub(baseline.cpu_time),
            cpu_wait: self.cpu_wait.saturating_sub(baseline.cpu_wait),
            max_cpu_wait: self.max_cpu_wait.saturating_sub(baseline.max_cpu_wait),
            runner_cpu_wait: self.runner_cpu_wait.saturating_sub(baseline.runner_cpu_wait),
            runner_cpu_time: self.runner_cpu_time.saturating_sub(baseline.runner_cpu_time),
            is_busy: self.is_busy,
        }
    }
}

/// A time limit for a process, in real time.
/// Time spent waiting for a CPU does not count, so that a busy machine causes no false reports.
#[derive(Debug)]
pub(super) struct ProcessTimeout {
    started_at: Instant,
    limit: Duration,
    /// First sample of the CPU use.
    /// It is taken only after [`CHECK_INTERVAL`], because most processes finish sooner.
    initial_usage: Option<CpuUsage>,
    /// Time of the next check, measured from `started_at`.
    next_check: Duration,
    /// A signal ends the wait at once, since a program may compute for the whole limit.
    cancellation: Cancellation,
}

/// Time until the first sample of the CPU use, and between two checks of a busy process.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The factor by which waits for a disk may extend the time limit of a traced process.
const MAX_SLOWDOWN: u32 = 12;

impl ProcessTimeout {
    pub(super) fn start(limit: Duration) -> ProcessTimeout {
        ProcessTimeout {
            started_at: read_clock(),
            limit,
            initial_usage: None,
            next_check: limit,
            cancellation: Cancellation::begin(),
        }
    }

    /// Returns whether the time limit has passed, not counting waits for a CPU.
    /// A busy process may go on until it has computed that long.
    pub(super) fn is_expired(&mut self, process: &ProcessHandle) -> bool {
        if self.cancellation.check().is_some() {
            return true;
        }

        let elapsed = self.started_at.elapsed();
        if elapsed >= CHECK_INTERVAL && self.initial_usage.is_none() {
            self.initial_usage = Some(CpuUsage::sample(process));
        }

        if elapsed >= self.next_check {
            let usage = CpuUsage::sample(process).since(&self.initial_usage.unwrap_or_default());
            self.next_check = if usage.is_busy && usage.cpu_time < self.limit {
                elapsed + CHECK_INTERVAL
            } else {
                // Add the runner's wait for a CPU, too: the node may be idle only because the runner could
                // not send its input.
                self.limit + usage.cpu_wait + usage.runner_cpu_wait
            };
        }
        elapsed >= self.next_check
    }

    /// Like [`is_expired`](ProcessTimeout::is_expired), for a process that this thread traces. Such a process
    /// is never idle, so only the CPU time of both counts, and a slow disk does not. The limit also passes
    /// after [`MAX_SLOWDOWN`] times as much real time.
    pub(super) fn is_expired_for_tracee(&mut self, process: &ProcessHandle) -> bool {
        if !self.is_expired(process) {
            return false;
        }
        let usage = CpuUsage::sample(process).since(&self.initial_usage.unwrap_or_default());
        let elapsed = self.started_at.elapsed();
        self.next_check = elapsed + CHECK_INTERVAL;
        self.cancellation.check().is_some()
            || usage.cpu_time + usage.runner_cpu_time >= self.limit
            || elapsed >= self.limit * MAX_SLOWDOWN + usage.cpu_wait + usage.runner_cpu_wait
    }

    /// Returns the real time since the call of `start`, including time spent waiting for a CPU.
    pub(super) fn elapsed(&self) -> Duration {
        self.started_at.elapsed()
    }
}
