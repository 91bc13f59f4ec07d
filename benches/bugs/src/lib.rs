//! Protocols with bugs that can be switched on, and the harness with which hunts are compared.
//!
//! The search was tuned on all of them. The bugs in `unseen` and `held_out` were planted without sight of it.

pub mod harness;
pub mod held_out;
pub mod ledger;
pub mod log_store;
pub mod members;
pub mod paxos;
pub mod raft;
mod store;
pub mod unseen;
