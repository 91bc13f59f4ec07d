//! The verdict of many runs.

mod verdict_count;

pub(crate) use verdict_count::VerdictCount;
