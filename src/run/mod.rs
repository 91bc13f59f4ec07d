//! Runs and judges a scenario, in the same way for all types of nodes.

#[cfg(feature = "cli")]
pub(crate) mod atomic_file;
#[cfg(feature = "cli")]
pub(crate) mod cancellation;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod report;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod sweep;

#[doc(inline)]
pub use rumormill_core::run::*;
