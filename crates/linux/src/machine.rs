//! What a process learns about its machine: clocks, timers, random numbers, ids, resources and /proc.
//! All of it is the same in every run.
//!
//! Nothing here resumes or suspends a thread.

pub(crate) mod clocks;
pub(crate) mod elf;
pub(crate) mod file_names;
pub(crate) mod goroutines;
pub(crate) mod ids;
pub(crate) mod kernel;
pub(crate) mod kernel_files;
pub(crate) mod private_names;
pub(crate) mod proc_files;
pub(crate) mod process;
pub(crate) mod python_random;
pub(crate) mod queries;
pub(crate) mod random;
pub(crate) mod resources;
pub(crate) mod symbols;
pub(crate) mod timers;
