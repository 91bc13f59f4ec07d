//! Async nodes in the simulator.
#![cfg(tokio_unstable)]

mod calls;
mod failures;
mod guide;
mod reports;
mod roles;
mod script;
mod streams;
mod tasks;
mod workloads;
