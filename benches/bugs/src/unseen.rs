//! Four protocols with ten bugs that can be switched on, written without knowledge of any search.
//!
//! Each protocol is correct if its `Config` names no bug.

pub mod abd;
pub mod delta_set;
pub mod log_counter;
pub mod viewstamped;
