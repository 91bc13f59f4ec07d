//! What a `#[test]` of a scenario calls: a cluster under manual control, assertions, and a strategy for
//! property tests. Tests of nodes and hosts share its search and its reports.

mod assertions;
pub mod cluster;
pub mod driver;
pub(crate) mod durable;
pub mod examination;
mod notes;
pub mod replay;
mod saved_failures;
pub mod search;
pub mod strategy;
pub mod test_failure;
mod totals;
mod unshrunk_file;
mod whole_run;

pub use assertions::assert_seeds_pass;
pub use cluster::builder::to_cluster_builder;
pub use saved_failures::{assert_all_fixed, assert_fixed};
