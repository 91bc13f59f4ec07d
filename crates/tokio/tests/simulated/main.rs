//! Async nodes in the simulator.
#![cfg(tokio_unstable)]

mod calls;
#[path = "../emulator/mod.rs"]
mod emulator;
mod failures;
mod files;
mod guide;
mod leaders;
mod real_sockets;
mod reports;
mod roles;
mod script;
mod stream_faults;
mod streams;
mod tasks;
mod workloads;
