//! The limit on the runs that a test makes although its budget of seconds has ended, because a pass needs
//! them.
//!
//! It counts only the CPU time of those runs, so neither a busy machine nor other tests can use it up.

use std::cell::Cell;
use std::sync::Mutex;
use std::time::Duration;

use crate::abandonment::with_abandonment;
use crate::allowance::{Allowance, Budget};
use crate::supervision::thread_usage::measure_own_cpu_time;
use crate::thread_pool::lock;

/// The CPU time that these runs get with any budget, and the number of budgets that they get besides.
const BASE_TIME: Duration = Duration::from_secs(10);
const BUDGET_COUNT: u32 = 3;

/// The real time between two measurements of a run's CPU time, each of which reads a file.
const MEASURING_INTERVAL: Duration = Duration::from_millis(100);

/// The CPU time that such runs have taken.
#[derive(Default)]
pub struct Overtime(Mutex<Duration>);

impl Overtime {
    /// Calls `work`, and counts its time. Returns `None` if the limit was reached before its runs had ended.
    pub fn spend<T>(&self, allowance: Allowance, work: impl FnOnce() -> T) -> Option<T> {
        self.spend_up_to(find_limit(allowance), allowance, work)
    }

    fn spend_up_to<T>(&self, limit: Duration, clock: Allowance, work: impl FnOnce() -> T) -> Option<T> {
        let time_left = limit.saturating_sub(*lock(&self.0));
        let first = measure_own_cpu_time();
        let measure = move || first.zip(measure_own_cpu_time()).map_or_default(|(first, now)| now - first);

        let next_measurement = Cell::new(clock.elapsed().saturating_add(time_left));
        let is_over = move || {
            if clock.elapsed() < next_measurement.get() {
                return false;
            }
            next_measurement.set(clock.elapsed() + MEASURING_INTERVAL);
            measure() >= time_left
        };

        let result = with_abandonment(is_over, work);
        *lock(&self.0) += measure();
        result
    }

    /// Returns the limit, if the runs have reached it.
    pub fn find_reached_limit(&self, allowance: Allowance) -> Option<Duration> {
        Some(find_limit(allowance)).filter(|limit| *lock(&self.0) >= *limit)
    }
}

/// A budget of cases has no limit, because its result must not depend on the machine.
fn find_limit(allowance: Allowance) -> Duration {
    match allowance.budget() {
        Budget::Cases(_) => Duration::MAX,
        Budget::Seconds(seconds) => BASE_TIME + Duration::from_secs(seconds.into()) * BUDGET_COUNT,
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use crate::abandonment::check_abandonment;

    const LIMIT: Duration = Duration::from_millis(50);

    #[test]
    fn work_that_computes_is_abandoned() {
        let overtime = Overtime::default();
        let clock = Allowance::start_exactly(Budget::Seconds(1));
        assert_eq!(overtime.spend_up_to(LIMIT, clock, || while !check_abandonment() {}), None);
        assert!(*lock(&overtime.0) >= LIMIT);
    }

    /// A thread that waits for a core takes no CPU time, either.
    #[test]
    fn work_that_only_waits_goes_on() {
        let wait = || {
            std::thread::sleep(LIMIT * 2);
            check_abandonment()
        };
        let clock = Allowance::start_exactly(Budget::Seconds(1));
        assert_eq!(Overtime::default().spend_up_to(LIMIT, clock, wait), Some(false));
    }
}
