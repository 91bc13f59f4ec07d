//! Puts one message, log line, fault or change of state into words, and compares such texts.
//!
//! These modules know neither the run nor its failure.

pub mod changes;
pub mod event_kind;
pub(crate) mod fault_words;
pub(crate) mod folding;
pub mod labels;
pub mod log_lines;
