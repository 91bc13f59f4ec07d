//! Clocks that cannot be simulated: a loop that waits for one, and crates that read the processor's counter.
//!
//! Reading that counter is one instruction, which no function of ours sees. So such a crate is found only by
//! its symbols in the test program, or on the stack while it measures the speed of the counter.

use super::current::with_kernel;
use crate::simulation::session::linked_crates::is_linked;
use crate::simulation::session::refusal::{Refusal, list_callers};

/// The crates whose clocks read the counter.
const COUNTER_CRATES: [&str; 3] = ["quanta", "minstant", "fastant"];

/// Refuses the test of the present host, which keeps reading the clock. Returns whether there is a host.
pub(crate) fn refuse_clock_loop() -> bool {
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
