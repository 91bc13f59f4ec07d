//! Puts one message, log line, fault or change of state into words, and compares such texts.
//!
//! These modules know neither the run nor its failure.

pub(crate) mod changes;
pub(crate) mod event_kind;
pub(crate) mod fault_words;
pub(crate) mod folding;
pub(crate) mod labels;
pub(crate) mod log_lines;
