//! Many runs of one scenario: searches for a failure, for a smaller one, and for its cause.
//! A search knows no node type. It runs scenarios through [`protocol`], and never judges one itself.
//!
//! Commands and tests share four answers: `plan` says what a seed runs, `tally` what many runs have shown,
//! `finding` what is saved of a shrunk failure, and `retest` whether a saved failure is fixed.

pub(crate) mod advice;
pub(crate) mod anchors;
pub(crate) mod explicit;
#[cfg(feature = "full")]
pub mod explore;
pub(crate) mod finding;
pub(crate) mod lasting_outage;
pub(crate) mod lookahead;
pub(crate) mod outdated;
pub(crate) mod overflow_checks;
pub(crate) mod passing_runs;
pub(crate) mod plan;
pub(crate) mod protocol;
pub(crate) mod quotes;
pub(crate) mod retest;
#[doc(hidden)]
pub mod shrink;
pub(crate) mod tally;
pub(crate) mod unknown_runs;
pub(crate) mod variation;
mod views;
pub(crate) mod walks;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod why;
