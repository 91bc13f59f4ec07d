//! Many runs of one scenario: searches for a failure, for a smaller one, and for its cause.
//! A search knows no node type. It runs scenarios through [`protocol`], and never judges one itself.
//!
//! Commands and tests share five answers: `plan` says what a seed runs, `tally` what many runs have shown,
//! `reduction` how small a failure can be, `finding` what is saved of it, and `retest` whether it is fixed.

pub mod advice;
pub mod anchors;
pub mod cures;
pub mod determinism;
pub mod explicit;
pub mod explore;
pub mod finding;
pub mod known_failures;
pub mod lasting_outage;
pub mod lookahead;
pub mod outdated;
pub mod passing_runs;
pub mod plan;
pub mod protocol;
pub mod quotes;
pub mod reduction;
pub mod retest;
pub mod shrink;
pub mod tally;
pub mod unknown_runs;
pub(crate) mod variation;
mod views;
pub mod walks;
