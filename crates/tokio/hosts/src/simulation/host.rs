//! A host as a node of the simulator. It runs the closures of the test on its operating system, and tells the
//! judge what they have done. It does not know which runs a test makes.

mod causes;
mod closings;
mod deadlocks;
mod exit;
mod idle_meter;
pub(crate) mod machine;
mod packet;
mod process;
mod program;
mod remedy_trial;
pub(crate) mod run;
mod runtime_hooks;
pub(crate) mod script_tasks;
mod silences;
pub(crate) mod subject;
mod time_meter;
