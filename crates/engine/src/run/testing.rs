//! What a `#[test]` calls: a cluster under manual control, assertions, and a strategy for property tests.
//! Nothing else in the engine depends on it.

pub(crate) mod assertions;
pub mod cluster;
pub mod determinism;
mod durable;
pub mod examination;
pub(crate) mod notes;
pub mod replay;
pub(crate) mod saved_failures;
pub mod secret_variables;
pub mod strategy;
pub mod test_failure;
mod totals;
mod unshrunk_file;
mod whole_run;
