//! What the integration tests share: a folder to run the program in, probes of the machine, and the commands
//! of the manual.
//!
//! It does not depend on the package `rumormill`, and finds the program when a test runs.
#![allow(
    clippy::unwrap_used,
    clippy::disallowed_methods,
    reason = "a test may stop at what it did not expect, and look at its environment"
)]

mod built_ins;
mod command_output;
mod environment;
mod in_process;
pub mod manual;
mod needs;
mod notes;
mod odd_nodes;
mod paths;
pub mod releases;
mod workspace;

pub use built_ins::{BuiltIn, LARGE_SCENARIOS, built_in, built_ins, fault_tolerant_settings};
pub use command_output::{CommandOutput, assert_says, find_commands};
#[cfg(unix)]
pub use environment::send_signal;
pub use environment::{TIMEOUT, fixed_command, search_path, with_input};
pub use in_process::{catch_message, find_usage_error, run_for, run_named, run_text};
pub use needs::{
    BASIC_TRACING, DEV_FULL, DOTNET, JUNIT_PARSER, LOOP_DEVICE, NAMESPACES, NON_UTF8_NAMES, OTHER_USERS,
    TRACING, WITHOUT_NETWORK, WITHOUT_PROC, skip_without,
};
pub use notes::capture_notes;
pub use odd_nodes::run_odd_nodes;
pub use paths::{ROOT, built_program, example, program, root};
pub use test_size::{choose_cases, choose_size, few_or_many, is_quick, is_thorough};
pub use workspace::Workspace;
