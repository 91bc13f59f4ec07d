//! CPU time for benchmarks. It is less affected by other processes on the machine than wall-clock time.

#[cfg(unix)]
use rustix::time::{ClockId, clock_gettime};

/// Runs `work`, and returns its result and the CPU time of the process in nanoseconds, including time in the
/// kernel.
#[cfg(unix)]
pub(crate) fn cpu<T>(work: impl FnOnce() -> T) -> (T, f64) {
    let now = || {
        let at = clock_gettime(ClockId::ProcessCPUTime);
        at.tv_sec as f64 * 1e9 + at.tv_nsec as f64
    };
    let began = now();
    let done = work();
    (done, now() - began)
}

/// Runs `work`, and returns its result and the real time in nanoseconds, since there is no clock of CPU time.
#[cfg(not(unix))]
#[expect(clippy::disallowed_methods, reason = "a benchmark measures time")]
pub(crate) fn cpu<T>(work: impl FnOnce() -> T) -> (T, f64) {
    let began = std::time::Instant::now();
    let done = work();
    (done, began.elapsed().as_nanos() as f64)
}
