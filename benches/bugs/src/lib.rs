//! Protocols with bugs that can be switched on, and the searches that look for them.
//!
//! The search was tuned on all of them. The bugs in `unseen` and `held_out` were planted without sight of it.

pub mod harness;
pub mod held_out;
pub mod ledger;
pub mod log_store;
pub mod members;
mod moonpool;
pub mod paxos;
pub mod raft;
pub mod searches;
mod store;
pub mod unseen;
