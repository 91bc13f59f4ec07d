//! Many runs of one subject: the engine of `test`, `hunt`, `sweep` and `regress`.
//!
//! It parses no command line and prints nothing. Commands give it settings, and render what it returns.
//! [`settings`] become a [`plan`], which gives each seed its scenario. The [`runner`] runs those, the
//! [`tally`](crate::results::tally) gives their verdict, and [`findings`] groups, saves and shrinks those
//! that fail.

mod calibration;
pub(crate) mod difference;
pub(crate) mod findings;
pub(crate) mod hunt;
pub(crate) mod hunt_setup;
pub(crate) mod known;
mod measured_run;
pub(crate) mod needs;
mod plan;
pub(crate) mod regression;
pub(crate) mod runner;
pub(crate) mod save;
pub(crate) mod saved_requests;
pub(crate) mod scenario_run;
pub(crate) mod seeds;
pub(crate) mod settings;
pub(crate) mod stored_hunt;
mod strategies;
mod strategy_parts;
pub(crate) mod tracing;
