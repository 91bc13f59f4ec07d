//! Decides the verdict of one run, and builds its [`Summary`].
//! It does not know who has asked for the run, or how its scenario was found.
//!
//! `pipeline` calls the stages in order. `summary` asks the judge, `patience` waits for what is only late,
//! `recovery` sends further requests, `late_restarts` follows up failed syncs and upgrades, `order` repeats
//! the end of a run of replicas, and `warnings` says why a pass proves little.

pub mod claims;
pub mod fault_effects;
pub(crate) mod figures;
mod late_restarts;
pub mod lost_requests;
mod order;
pub mod patience;
pub(crate) mod pipeline;
pub(crate) mod progress;
pub mod rare_paths;
pub mod recovery;
pub mod silence;
pub(crate) mod simulated;
pub mod stats;
pub mod summary;
pub mod warnings;

pub use summary::Summary;
