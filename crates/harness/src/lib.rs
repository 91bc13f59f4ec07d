//! What every kind of test needs around its runs: a budget, seeds on all cores, caught panics, a watchdog,
//! and saved files. It knows neither scenarios nor the simulator.
//!
//! Users depend on the package `rumormill`. Nothing here is promised.

pub mod abandonment;
pub mod allowance;
pub mod batch;
pub mod callers;
pub mod debugger;
pub mod failure_file;
pub mod failure_folder;
pub mod further_failures;
pub mod handler_status;
pub mod interruption;
pub mod output;
pub mod overflow_checks;
pub mod overtime;
pub mod panics;
pub mod real_files;
pub mod replay_request;
pub mod secret_variables;
pub mod shell;
pub mod stack_text;
pub mod supervision;
pub mod thread_pool;
pub mod variables;
