//! Many runs of one scenario: searches for a failure, for a smaller one, and for its cause.
//! A search knows no node type. It runs scenarios through [`protocol`], and never judges one itself.

pub(crate) mod advice;
pub(crate) mod anchors;
pub(crate) mod explicit;
pub mod explore;
pub(crate) mod lasting_outage;
pub(crate) mod lookahead;
pub(crate) mod neighbours;
pub(crate) mod outdated;
pub(crate) mod protocol;
pub(crate) mod quotes;
#[doc(hidden)]
pub mod shrink;
pub(crate) mod unknown_runs;
pub(crate) mod variation;
pub(crate) mod walks;
#[doc(hidden)]
pub mod why;
