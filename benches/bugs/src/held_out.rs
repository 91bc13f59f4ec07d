//! Four protocols with ten bugs that need a late message, minutes, a large count, or a race of timers.
//!
//! They were written without knowledge of any search. Each protocol is correct if its `Config` names no bug,
//! and no node loses its disk.

pub mod hinted_flood;
pub mod id_blocks;
pub mod primary;
pub mod pull_set;
