//! Pins a run and its external programs to one processor.
//!
//! The simulator and its programs take turns. On one processor, each turn costs a context switch. On two
//! processors, it costs a wake-up, which takes longer than most programs need for a line. Polling instead
//! would slow the other processor if both are hardware threads of one core.

use std::time::{Duration, Instant};

use rustix::process::Pid;
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

use crate::process::read_clock;

/// Time after which the operating system may choose another processor for a run, because the load of the
/// processors changes.
const REPIN_INTERVAL: Duration = Duration::from_millis(50);

/// A minimal sleep, which lets the kernel migrate the thread to another CPU when it wakes up.
const MIGRATION_SLEEP: Duration = Duration::from_nanos(1);

/// The processor that this thread is pinned to. Dropping it removes the restriction.
#[derive(Debug)]
pub struct PinnedCpu {
    cpu: usize,
    original_affinity: CpuSet,
    pinned_at: Instant,
}

impl PinnedCpu {
    /// Pins this thread to its current processor.
    /// Returns `None` if the affinity of the thread cannot be read.
    pub(super) fn pin() -> Option<PinnedCpu> {
        let original_affinity = sched_getaffinity(None).ok()?;
        Some(PinnedCpu { cpu: pin_to_current_cpu(), original_affinity, pinned_at: read_clock() })
    }

    /// Returns the CPU that this thread is pinned to.
    /// Every [`REPIN_INTERVAL`], the kernel first gets a chance to move the thread.
    pub fn cpu(&mut self) -> usize {
        if self.pinned_at.elapsed() > REPIN_INTERVAL {
            _ = sched_setaffinity(None, &self.original_affinity);
            std::thread::sleep(MIGRATION_SLEEP);
            self.cpu = pin_to_current_cpu();
            self.pinned_at = read_clock();
        }
        self.cpu
    }
}

impl Drop for PinnedCpu {
    fn drop(&mut self) {
        _ = sched_setaffinity(None, &self.original_affinity);
    }
}

/// Pins this thread to its current processor, and returns the processor's number.
/// A failure is ignored: it only slows the run.
fn pin_to_current_cpu() -> usize {
    let cpu = sched_getcpu();
    _ = sched_setaffinity(None, &single_cpu(cpu));
    cpu
}

/// Pins a thread of another process to one processor.
pub(super) fn pin_thread(thread: i32, cpu: usize) {
    _ = sched_setaffinity(Pid::from_raw(thread), &single_cpu(cpu));
}

fn single_cpu(cpu: usize) -> CpuSet {
    let mut set = CpuSet::new();
    set.set(cpu);
    set
}
