//! A clock for waits, which a busy machine slows down as much as it slows down the process.
//!
//! A thread that waits for a lock or a result also waits for the core that another thread lacks. So while
//! other threads are runnable, this clock advances only by the CPU time that each of them gets.

use std::time::Duration;

use super::thread_usage::ProcessUsage;

/// The clock of one wait.
#[derive(Debug, Default)]
pub struct WaitClock {
    last_cpu_time: Option<Duration>,
}

impl WaitClock {
    /// Returns how much of `real_time`, the time since the last call, counts as waiting.
    /// Without `/proc`, all of it counts.
    pub fn advance(&mut self, real_time: Duration) -> Duration {
        ProcessUsage::measure().map_or(real_time, |usage| self.advance_with(real_time, usage))
    }

    /// Returns `real_time`, but at most the CPU time that each other runnable thread got since the last call.
    fn advance_with(&mut self, real_time: Duration, usage: ProcessUsage) -> Duration {
        let last_cpu_time = self.last_cpu_time.replace(usage.cpu_time).unwrap_or(usage.cpu_time);
        let used = usage.cpu_time.saturating_sub(last_cpu_time);
        match usage.other_runnable_threads {
            0 => real_time,
            count => real_time.min(used / count),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_counts_as_far_as_the_other_threads_have_had_a_core() {
        let ms = Duration::from_millis;
        for (other_runnable_threads, used, counted) in [(0, 0, 100), (1, 0, 0), (1, 110, 100), (4, 40, 10)] {
            let mut clock = WaitClock { last_cpu_time: Some(ms(5_000)) };
            let usage = ProcessUsage { cpu_time: ms(5_000 + used), other_runnable_threads };
            assert_eq!(clock.advance_with(ms(100), usage), ms(counted));
        }
    }
}
