//! Counts the ptrace stops of all traced programs, for benchmarks and tests.
//! Nothing in a run depends on the counts.

use std::sync::atomic::AtomicU64;

use serde::Serialize;

/// The counts since the start of this process.
pub static STOP_COUNTS: StopCounts = StopCounts { stops: AtomicU64::new(0), futile_stops: AtomicU64::new(0) };

#[derive(Debug, Serialize)]
pub struct StopCounts {
    pub stops: AtomicU64,
    /// The stops in which a thread retried a call that blocked again.
    pub futile_stops: AtomicU64,
}
