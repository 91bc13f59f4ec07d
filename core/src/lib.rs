//! The package `rumormill` without its commands, so it is built sooner. Tests depend on it under that name:
//!
//! ```toml
//! [dev-dependencies]
//! rumormill = { package = "rumormill-core", path = "../rumormill/core" }
//! ```
//!
//! All items come from [`rumormill_engine`], whose pages describe them. Unlike that package by itself, this
//! one always has the built-in protocols, all workloads, and the tests of replicas:
//!
//! ```
//! # use rumormill_core as rumormill;
//! use rumormill::protocol::gossip::Gossip;
//! use rumormill::replicas::Replicas;
//! use rumormill::workload::{kafka, membership, model, txn};
//! ```

#[doc(no_inline)]
pub use rumormill_engine::*;
