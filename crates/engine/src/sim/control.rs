//! Other ways to drive a simulation than one call of [`Sim::run`](super::Sim::run): one event at a time, from
//! a snapshot, or beyond the planned end.
//!
//! Searches and tests use them. The event loop does not depend on them.

mod by_hand;
pub mod continuation;
pub mod late_messages;
mod snapshot;
pub mod stepping;
