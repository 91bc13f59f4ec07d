//! Hooks for nodes that are external programs: their kernels, and the hosts of their client programs.
//!
//! For a node in Rust they only pass on the time of the next operation of its clients.
//! This module knows no process and no system call.

mod client_hosts;
mod kernel;
