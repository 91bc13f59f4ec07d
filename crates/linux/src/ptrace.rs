//! Stops, inspects and resumes real threads with ptrace(2).
//! It knows nothing of virtual time, or of the order in which threads run.

pub(crate) mod arguments;
pub(crate) mod cycles;
mod instructions;
pub(crate) mod memory;
pub(crate) mod signals;
pub(crate) mod tracee;
pub(crate) mod watchdog;
