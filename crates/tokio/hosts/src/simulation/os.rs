//! The operating system of a host: its sockets, files, threads, variables and output, and the way to them
//! from a call of the C library. It knows no task, no step and no verdict.

pub(crate) mod clocks;
pub(crate) mod current;
pub(crate) mod file_system;
pub(crate) mod identity;
mod interfaces;
pub(crate) mod kernel;
#[expect(unsafe_code, reason = "it defines functions of the C library")]
pub(crate) mod libc_functions;
pub(crate) mod output;
pub(crate) mod outside_threads;
mod outside_work;
pub(crate) mod threads;
pub(crate) mod variables;
