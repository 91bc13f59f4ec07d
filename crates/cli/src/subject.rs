//! What is tested: a protocol in Rust, or a program or a system that runs in its place.
//!
//! A subject knows no scenario and no seed. Whatever needs the program or the system file gets it from here.

use std::collections::BTreeSet;

use rumormill_engine::scenario::Date;
use rumormill_engine::scenario::saved_program::{DiskModel, SavedDisk, SavedProgram};
use rumormill_node::base::hash::stable_hash;
use rumormill_node::node::ambient::AmbientKind;
#[cfg(all(unix, feature = "programs"))]
use rumormill_node::time::Time;
use rumormill_programs::deployment::Deployment;
#[cfg(all(unix, feature = "programs"))]
use rumormill_programs::process::ProgramPool;
use rumormill_search::{Protocol, Summary};

#[cfg(all(unix, feature = "programs"))]
use crate::failure::Exit;
use crate::failure::Failure;

pub(crate) mod variables;

use variables::format_fingerprint;

/// The nodes under test, ready to run scenarios in virtual time.
#[derive(Clone, Copy)]
pub(crate) struct Subject {
    pub(crate) protocol: &'static dyn Protocol,
    /// Whether nodes in Rust have set `AMBIENT`. It says nothing about a program.
    pub(crate) ambient: AmbientKind,
    /// `None` for nodes in Rust.
    pub(crate) program: Option<&'static RunningProgram>,
}

/// A program or a system that has been started in virtual time.
pub(crate) struct RunningProgram {
    pub(crate) options: SavedProgram,
    pub(crate) start_date: Option<StartDate>,
    /// The servers and their clients, from a file or from options.
    pub(crate) deployment: Option<&'static Deployment>,
    /// The names of the environment variables that the program inherits.
    pub(crate) inherited_names: BTreeSet<String>,
    #[cfg(all(unix, feature = "programs"))]
    pub(crate) pool: &'static ProgramPool,
}

/// The date at which the command line lets the clocks of its nodes begin.
#[derive(Clone, Copy, Debug)]
pub(crate) enum StartDate {
    /// The value of `--start-date`.
    Given(Date),
    /// The date for a scenario of a program that has none.
    Default(Date),
}

impl RunningProgram {
    pub(crate) fn system_file(&self) -> Option<&'static Deployment> {
        self.deployment.filter(|deployment| deployment.file.is_some())
    }
}

impl Subject {
    /// Returns the options that have started the program.
    pub(crate) fn options(self) -> Option<&'static SavedProgram> {
        Some(&self.program?.options)
    }

    pub(crate) fn system_file(self) -> Option<&'static Deployment> {
        self.program?.system_file()
    }

    /// Returns the program as a saved failure names it: its options, and the fingerprint of its variables.
    pub(crate) fn to_saved_program(self) -> Option<SavedProgram> {
        let program = self.program?;
        let mut saved = program.options.clone();
        saved.variables = Some(format_fingerprint(&program.inherited_names));
        // The system file may lose its strict disk, without which the bug does not show.
        if self.system_file().is_some_and(|file| file.disk == Some(DiskModel::Strict)) {
            saved.disk.get_or_insert(SavedDisk::new(DiskModel::Strict));
        }
        Some(saved)
    }

    /// Returns a hash of the commands, variables and disks of the program.
    /// It leaves out where the program or its file is.
    pub(crate) fn to_hash(self) -> Option<String> {
        let RunningProgram { options, deployment, .. } = self.program?;
        let mut deployment = deployment.cloned();
        if let Some(deployment) = &mut deployment {
            deployment.file = None;
        }
        let variables: BTreeSet<_> = options.env.iter().collect();
        let disk = options.disk.as_ref().map(|disk| (disk.model, disk.grace));
        Some(format!("{:016x}", stable_hash(&format!("{deployment:?} {variables:?} {disk:?}"))))
    }

    /// Returns the date at which clocks begin, if it depends on today's.
    /// A command that repeats a run must then name it.
    pub(crate) fn implied_date(self) -> Option<Date> {
        match self.program?.start_date? {
            StartDate::Default(date) => Some(date),
            StartDate::Given(_) => None,
        }
    }

    /// Returns whether a run has warned that the machine forbids a call that makes runs repeatable.
    pub(crate) fn is_restricted(self) -> bool {
        #[cfg(all(unix, feature = "programs"))]
        return self.program.is_some_and(|program| program.pool.is_restricted());
        #[cfg(not(all(unix, feature = "programs")))]
        return false;
    }
}

/// Returns an error with the logs if the servers of a run did not start.
/// Nothing was tested, so there is nothing to save or to shrink.
pub(crate) fn require_start(summary: &Summary) -> Result<(), Failure> {
    #[cfg(all(unix, feature = "programs"))]
    if let Some(problem) = summary.problems.first().filter(|_| summary.ended == Time::ZERO)
        && rumormill_programs::process::is_start_failure(problem)
    {
        let mut text = problem.text.clone();
        for quote in &summary.programs.quotes {
            text += &format!("\n{}:\n  {}", quote.heading, quote.lines.join("\n  "));
        }
        return Err(Failure { exit: Exit::NodeFails, text });
    }

    #[cfg(not(all(unix, feature = "programs")))]
    let _ = summary;
    Ok(())
}
