//! Clocks that cannot be simulated: a loop that waits for one, and crates that read the processor's counter.
//!
//! Reading that counter is one instruction, which no function of ours sees. So such a crate is found only by
//! its symbols in the test program, or on the stack while it measures the speed of the counter.

use std::time::Duration;

use super::current::{is_in_host, with_kernel};
use super::threads::Scheduling;
use super::threads::thread::find_me;
use super::threads::waits::sleep;
use crate::simulation::session::linked_crates::is_linked;
use crate::simulation::session::refusal::{MAX_CLOCK_READINGS, Refusal, list_callers};

/// The crates whose clocks read the counter.
const COUNTER_CRATES: [&str; 3] = ["quanta", "minstant", "fastant"];

/// The time that a thread takes for each of its readings in a loop.
const READING_TIME: Duration = Duration::from_micros(1);

/// Deals with a loop that has read the clock so many times. A thread sleeps for the time that this takes, but
/// a task cannot, and is refused in the end. Returns whether it is refused.
pub(crate) fn end_clock_loop(reading_count: u64) -> bool {
    if !is_in_host() || Scheduling::is_active() {
        return false;
    }
    if find_me().is_some() {
        _ = sleep(READING_TIME * reading_count.min(MAX_CLOCK_READINGS) as u32);
        return false;
    }
    reading_count >= MAX_CLOCK_READINGS && refuse_clock_loop()
}

fn refuse_clock_loop() -> bool {
    with_kernel(|kernel| {
        let is_quanta = list_callers().iter().any(|caller| caller.contains("quanta::"));
        kernel.refuse(if is_quanta { Refusal::Quanta } else { Refusal::ClockLoop });
    })
    .is_some()
}

/// Returns a sentence about a crate of the test program whose clock is real in a host, if there is one.
pub(crate) fn describe_counter_clock() -> Option<String> {
    COUNTER_CRATES.into_iter().find(|name| is_linked(name)).map(|name| {
        format!(
            "this program contains the crate {name}, whose clock reads the processor's counter, and so shows \
             real time in a host. If more than metrics depend on it, use the clock of `std` or tokio"
        )
    })
}
