//! Hooks for nodes that are external programs: their kernels, and the hosts of their client programs.
//!
//! For a node in Rust they do nothing. This module knows no process and no system call.

mod client_hosts;
mod kernel;
