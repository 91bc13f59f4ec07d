//! Builds a simulator and runs it to its end, whatever its nodes do: break an invariant, panic or loop.
//! It knows nothing of verdicts.

pub(crate) mod build;
pub(crate) mod callers;
pub(crate) mod panics;
pub(crate) mod run_to_end;
pub(crate) mod stack_text;
pub(crate) mod supervision;
pub(crate) mod trace_header;
