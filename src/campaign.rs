//! Many runs of one subject: the engine of `test`, `hunt`, `sweep` and `regress`.
//!
//! It parses no command line and prints nothing. Commands give it settings, and render what it returns.

pub(crate) mod difference;
pub(crate) mod findings;
pub(crate) mod hunt_result;
pub(crate) mod neighbours;
pub(crate) mod pace;
pub(crate) mod progress;
pub(crate) mod reach;
pub(crate) mod runner;
pub(crate) mod subject;
pub(crate) mod tally;
pub(crate) mod tracing;
pub(crate) mod variables;
