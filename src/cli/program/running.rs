//! The program that this command runs in virtual time. A command runs at most one, so its reports, files and errors look it up here.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use rumormill_core::internal::SavedProgram;

#[cfg(unix)]
use super::start_errors::spawn_failure;
use crate::cli::Failure;
use crate::deployment::Deployment;
use crate::run::Summary;
use crate::scenario::Date;
#[cfg(unix)]
use crate::{base::text::file_names::to_path, base::time::Time, cli::Exit, process::ProgramPool};

pub(super) static RUNNING: OnceLock<RunningProgram> = OnceLock::new();

pub(super) struct RunningProgram {
    pub(super) options: SavedProgram,
    pub(super) start_date: Option<StartDate>,
    #[cfg(unix)]
    pub(super) pool: &'static ProgramPool,
}

/// The date at which the command line lets the clocks of its program begin.
#[derive(Clone, Copy, Debug)]
pub(in crate::cli) enum StartDate {
    /// The value of `--start-date`.
    Given(Date),
    /// The date for a scenario that has none.
    Default(Date),
}

pub(in crate::cli) fn start_date() -> Option<StartDate> {
    RUNNING.get()?.start_date
}

/// Returns the program that this command runs in virtual time, if any.
pub(in crate::cli) fn in_virtual_time() -> Option<&'static SavedProgram> {
    RUNNING.get().map(|running| &running.options)
}

/// Returns the processes of the program that this command runs in virtual time, if any.
#[cfg(unix)]
pub(in crate::cli) fn running_pool() -> Option<&'static ProgramPool> {
    RUNNING.get().map(|running| running.pool)
}

/// Returns the system file that this command runs, if any.
pub(in crate::cli) fn system_file() -> Option<&'static Deployment> {
    #[cfg(unix)]
    return RUNNING.get()?.pool.system().file();
    #[cfg(not(unix))]
    return None;
}

/// Returns the names of the variables that the program of this command inherits. `None` if the command traces no program.
pub(in crate::cli) fn inherited_names() -> Option<BTreeSet<String>> {
    #[cfg(unix)]
    return RUNNING.get().map(|running| running.pool.system().variables.inherited_names());
    #[cfg(not(unix))]
    return None;
}

/// Returns whether a run has warned that the system forbids a call that makes runs repeatable.
pub(in crate::cli) fn is_restricted() -> bool {
    #[cfg(unix)]
    return RUNNING.get().is_some_and(|running| running.pool.is_restricted());
    #[cfg(not(unix))]
    return false;
}

/// Returns an error if the system could not carry out a run of programs, for example for lack of processes, files or memory.
pub(in crate::cli) fn resource_failure() -> Option<Failure> {
    #[cfg(unix)]
    return RUNNING.get().and_then(|RunningProgram { options, pool, .. }| {
        let error = pool.resource_error()?;
        Some(match error.raw_os_error() {
            Some(_) => spawn_failure(
                &options.client.as_deref().map_or_else(|| pool.system().node_program().path, to_path),
                error,
            ),
            None => Failure { exit: Exit::Io, text: error.to_string() },
        })
    });
    #[cfg(not(unix))]
    return None;
}

/// Returns an error with the logs if the servers of a run did not start. Nothing was tested, so there is nothing to save or to shrink.
pub(in crate::cli) fn require_start(summary: &Summary) -> Result<(), Failure> {
    #[cfg(unix)]
    if let Some(problem) = summary.problems.first().filter(|_| summary.ended == Time::ZERO)
        && crate::process::is_start_failure(problem)
    {
        let mut text = problem.text.clone();
        for quote in &summary.programs.quotes {
            text += &format!("\n{}:\n  {}", quote.heading, quote.lines.join("\n  "));
        }
        return Err(Failure { exit: Exit::NodeFails, text });
    }
    #[cfg(not(unix))]
    let _ = summary;
    Ok(())
}
