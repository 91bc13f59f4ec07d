//! What follows a failing run: it is saved, repeated and shrunk.

pub(crate) mod budget;
pub(crate) mod determinism;
pub(crate) mod failing_run;
pub(crate) mod save;
pub(crate) mod shrink;
