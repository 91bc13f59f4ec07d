//! Builds a simulator and runs it to its end, whatever its nodes do: break an invariant, panic or loop.
//! It knows nothing of verdicts.

pub mod build;
pub(crate) mod panics;
pub mod run_to_end;
pub mod supervision;
pub mod trace_header;
