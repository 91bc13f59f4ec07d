//! What a hunt learns from its runs: how fast the system is, what the faults have reached, and which different failures there are.
//!
//! This module runs nothing, and knows no command line.

pub(crate) mod calibration;
pub(crate) mod reach;
pub(crate) mod result;
