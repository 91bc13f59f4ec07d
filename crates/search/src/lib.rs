//! Runs a scenario to its verdict, and searches many runs for a failure, for a smaller one, and for its
//! cause.
//!
//! A node type and its workload are combined into a trait object, [`Protocol`]. The simulator is compiled
//! once for each node type, and a search only once. A search never judges a run itself; [`judging`] does.
//!
//! Commands and tests share five answers: `plan` says what a seed runs, `tally` what many runs have shown,
//! `reduction` how small a failure can be, `finding` what is saved of it, and `retest` whether it is fixed.

pub mod advice;
pub mod anchors;
pub mod compiled;
pub mod cures;
pub mod determinism;
pub mod execution;
pub mod explicit;
pub mod explore;
pub mod finding;
pub mod judging;
pub mod known_failures;
pub mod lasting_outage;
pub mod lookahead;
pub mod ordered;
pub mod outdated;
pub mod passing_runs;
pub mod plan;
pub mod protocol;
pub mod quotes;
pub mod reduction;
pub mod retest;
pub mod shrink;
pub mod tally;
pub mod unknown_runs;
mod variation;
mod views;
pub mod walks;

pub use execution::run_to_end::FinishedRun;
pub use explicit::explicit;
pub use judging::figures::METRICS;
pub use judging::stats::{Stats, Tallies};
pub use judging::summary::{Summary, summarize};
pub use protocol::options::RunOptions;
pub use protocol::{DrawnSchedule, Judgement, RepeatedRuns, SnapshotUnsupported, no_disk_left};
pub use protocol::{MAX_TRACED_VALUES, MissingDurable, Protocol, of, read, run_with_stories};
