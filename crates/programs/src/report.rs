//! The parts of reports that only the runs of programs have: their logs, and their different failures.

pub mod ci_log;
pub mod error_lines;
pub mod failures;
pub mod node_logs;
