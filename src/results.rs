//! What many runs have shown so far: their verdicts, what they have tried, and how far they are.
//!
//! A campaign fills these in, and reports render them. They know neither.

pub(crate) mod hunt_result;
pub(crate) mod progress;
pub(crate) mod reach;
pub(crate) mod step_coverage;
pub(crate) mod stress;
pub(crate) mod tally;
pub(crate) mod traffic;
