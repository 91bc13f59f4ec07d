//! Runs external programs as nodes in virtual time. A program receives one input at a time, and the
//! simulation continues only when the program has handled it. There are two ways to detect that the program
//! has handled an input.
//!
//! Tracing (`traced`): the program gets exactly the lines that Maelstrom writes, and is observed with ptrace.
//!
//! Lockstep protocol (`lockstep`): the program itself reports that it has handled the input.
//! - `init` has a field `"lockstep": 1`, which the program repeats in `init_ok`.
//! - Each line carries the time (`at`, in milliseconds on the node's clock) and a seed for random choices
//!   (`seed`).
//! - After each line the program prints its messages, and then sends `done` to `lockstep`, with the timers
//!   that it sets and cancels.
//! - An expired timer arrives as a message from `lockstep`.
//! - With `"reset": true` in `init_ok`, the program promises to drop all state at a later `init`.
//!   Its process is then reused.
//!
//! `probe` checks whether a program may speak the lockstep protocol.
//! The program's answer to `init` then shows whether it does.

use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::{fmt, io};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Setup;
use rumormill_engine::workload::Problem;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::Members;
use rumormill_search::Protocol;
use rumormill_search::judging::summary::programs::{LogQuote, ProcessEnd};

use self::listed_writes::ListedWrites;
use super::erased_workload::ErasedWorkload;
use super::external_node::ExternalNode;
use super::inspection::Inspection;
use super::semaphore::Semaphore;
use super::system::System;
use super::{Logs, Program, lock, open_file_limit};
use crate::report::node_logs::LoggedRuns;

pub(super) mod checks;
mod hung_requests;
mod inspected_run;
mod late_reads;
pub(super) mod listed_writes;
mod lockstep;
pub(super) mod masking;
mod message_nodes;
pub(super) mod node_clock;
pub(super) mod nodes;
#[cfg_attr(not(target_os = "linux"), path = "virtual_time/unpinned.rs")]
pub(super) mod patience;
mod processor;
mod resolve;
pub(super) mod run_state;
mod scenarios;
pub(super) mod secrets;
mod single_run;
pub(super) mod stepped_process;
mod storm;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(super) mod traced;
mod traffic;
mod verdict;
mod worker;

/// Where programs cannot be traced, a probe only says so. Lockstep is then the only way to run a program.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod traced {
    pub(super) fn start_probe(system: &super::System) -> Result<super::Probe, super::StartError> {
        let reason = match (system.has_sockets, &system.disk) {
            (true, _) => "cannot have simulated sockets: they need Linux on x86-64",
            (false, Some(_)) => "cannot have a simulated disk: it needs Linux on x86-64",
            (false, None) => {
                "answers init without \"lockstep\": 1. Only Linux on x86-64 can run such a program in virtual time; use one of the \
                 libraries in examples/contrib/nodes, or leave out --virtual to run it in real time"
            }
        };
        Err(super::StartError::Unready(reason.to_owned()))
    }
}

use lockstep::LockstepPool;
pub(super) use nodes::SharedRunState;
use run_state::RunState;
use scenarios::ExternalProtocol;

/// Reason why a program cannot run in virtual time.
#[derive(Debug)]
pub enum UnsupportedProgram {
    /// The process cannot be spawned.
    NotStarted(io::Error),
    /// The program does not behave as required.
    /// The text is printed after the program's name: "cannot have simulated sockets: ...".
    Unready(String),
}

/// Why a process did not get as far as reading its first line.
/// Unlike [`UnsupportedProgram`], it says whether the program is to blame.
#[derive(Debug)]
pub enum StartError {
    /// The process cannot be spawned.
    NotStarted(io::Error),
    /// The process has exited. The text is printed after the program's name.
    /// `location` is the place of its crash, if it has printed one.
    Exited { text: String, end: ProcessEnd, location: Option<String> },
    /// The process cannot be traced, or does not wait for input.
    /// The text is printed after the program's name.
    Unready(String),
}

/// Why a command that a run needs beforehand has failed: `requests` or `prepare`.
#[derive(Clone, Debug)]
pub struct PreparationError {
    pub text: String,
    pub quote: Option<LogQuote>,
}

impl StartError {
    /// Returns the error for a start that is not tried, because the system has refused an earlier one with
    /// `error`.
    fn repeating(error: &io::Error) -> StartError {
        StartError::NotStarted(io::Error::from_raw_os_error(error.raw_os_error().unwrap_or_default()))
    }
}

impl From<StartError> for UnsupportedProgram {
    fn from(error: StartError) -> UnsupportedProgram {
        match error {
            StartError::NotStarted(error) => UnsupportedProgram::NotStarted(error),
            StartError::Exited { text, .. } | StartError::Unready(text) => UnsupportedProgram::Unready(text),
        }
    }
}

impl fmt::Display for UnsupportedProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UnsupportedProgram::NotStarted(error) => write!(f, "cannot be started: {error}"),
            UnsupportedProgram::Unready(reason) => f.write_str(reason),
        }
    }
}

/// An external program that runs in virtual time in place of a built-in protocol, with its idle processes.
#[derive(Debug)]
pub struct ProgramPool {
    system: System,
    /// May stay unset until the first run, because it can take an `init` to find out whether the program
    /// speaks the lockstep protocol.
    launcher: OnceLock<Box<dyn Launcher>>,
    /// The result of tracing a first process. Kept only until `launcher` is set.
    probe: Mutex<Option<Result<Probe, StartError>>>,
    name: String,
    arguments: String,
    /// Number of open files needed for each node.
    files_per_node: u64,
    file_semaphore: Semaphore,
    /// The resource exhaustion error (processes, files or memory) that made a run fail.
    shortage: OnceLock<io::Error>,
    /// Hashes of the scenarios that have run with an observer.
    observed_scenarios: Mutex<IndexSet<u64>>,
    /// What the checks list in each run without faults, by the hash of its scenario.
    listed_writes: Mutex<IndexMap<u64, Arc<ListedWrites>>>,
    /// The command of `--exec`. A run puts it back with its results.
    inspection: Mutex<Option<Inspection>>,
}

/// Provides the processes of all runs of a system: in lockstep, or traced.
pub(super) trait Launcher: fmt::Debug + Send + Sync {
    /// Is called once before the first run, when it is certain that this launcher is used.
    fn prepare(&mut self, _: &System) {}

    /// Creates the nodes of a run.
    fn begin_run(&'static self, run: RunState, setup: Setup<ExternalNode>, scenario: &Scenario) -> BegunRun;

    /// Runs the command of a system file that prints this many requests for a scenario.
    /// Only traced programs can have one.
    fn print_requests(
        &self,
        _: &System,
        _command: &str,
        _: &Scenario,
        _count: u64,
    ) -> Result<Vec<Vec<u8>>, PreparationError> {
        Ok(Vec::new())
    }

    fn is_lockstep(&self) -> bool {
        false
    }

    fn needs_unbuffered_python(&self, _: &System) -> bool {
        false
    }

    /// Returns whether processes can be forked from templates.
    fn has_fork_server(&self) -> bool {
        false
    }

    /// Returns whether a run has warned that the system forbids a call that makes runs repeatable.
    fn is_restricted(&self) -> bool {
        false
    }
}

/// The setup of a run with its nodes as the configuration, and the problem that has stopped their boot, if
/// any.
pub(super) type BegunRun = (Setup<ExternalNode>, Option<Problem>);

/// What a traced process has shown before its first input.
#[derive(Debug)]
pub(super) struct Probe {
    may_speak_lockstep: bool,
    /// Number of processes of one node.
    process_count: u64,
    launcher: Box<dyn Launcher>,
}

impl Probe {
    fn into_launcher(mut self, system: &System) -> Box<dyn Launcher> {
        self.launcher.prepare(system);
        self.launcher
    }
}

impl ProgramPool {
    /// Creates the pool, and starts one process to probe the program.
    ///
    /// `arguments` are the command-line options that select this program.
    /// Reports repeat them in the commands that they suggest.
    ///
    /// # Errors
    /// If the program cannot be spawned, exits at once, or needs tracing and cannot be traced.
    pub fn spawn_and_probe(program: Program, arguments: String) -> Result<ProgramPool, UnsupportedProgram> {
        Ok(ProgramPool::start(System::of_program(program), arguments)?)
    }

    /// Creates the pool, and starts one process to probe the program.
    pub fn start(system: System, arguments: String) -> Result<ProgramPool, StartError> {
        if cfg!(target_os = "linux") && !Path::new("/proc/self").exists() {
            let reason = "cannot run in virtual time, because /proc is not mounted; mount it, for example with mount -t proc proc /proc, or \
                       test in real time, without --virtual";
            return Err(StartError::Unready(reason.to_owned()));
        }

        open_file_limit::raise_to_hard_limit();
        let probe = match traced::start_probe(&system) {
            // The program cannot be traced, but it may still speak the lockstep protocol.
            Err(error @ StartError::Unready(_)) if !system.needs_tracing() => Err(error),
            result => Ok(result?),
        };

        let mut pool = ProgramPool {
            launcher: OnceLock::new(),
            probe: Mutex::default(),
            name: system.name(),
            arguments,
            files_per_node: open_file_limit::FILES_PER_NODE + u64::from(system.disk.is_some()),
            file_semaphore: Semaphore::default(),
            shortage: OnceLock::new(),
            listed_writes: Mutex::default(),
            observed_scenarios: Mutex::default(),
            inspection: Mutex::default(),
            system,
        };

        match probe {
            Ok(probe) if !probe.may_speak_lockstep => {
                pool.files_per_node += probe.process_count;
                pool.launcher = probe.into_launcher(&pool.system).into();
            }
            // Only the answer to `init` shows whether the program speaks lockstep.
            // `init` lists the nodes, which are not known yet.
            probe => pool.probe = Mutex::new(Some(probe)),
        }
        Ok(pool)
    }

    /// Returns what provides the processes. If that is not yet known, sends `init` to a process to find out.
    ///
    /// # Errors
    /// If the program neither speaks the lockstep protocol nor can be traced.
    fn launcher(&self, members: &Members) -> Result<&dyn Launcher, StartError> {
        let mut probe = lock(&self.probe);
        if let Some(launcher) = self.launcher.get() {
            return Ok(&**launcher);
        }

        let launcher = match (LockstepPool::offer(&self.system, members)?, probe.take()) {
            (Some(pool), _) => Box::new(pool),
            (None, probe) => {
                probe.unwrap_or_else(|| traced::start_probe(&self.system))?.into_launcher(&self.system)
            }
        };

        Ok(&**self.launcher.get_or_init(|| launcher))
    }

    pub fn system(&self) -> &System {
        &self.system
    }

    /// Sets the command for the next run, and returns that of the last one.
    pub fn replace_inspection(&self, inspection: Option<Inspection>) -> Option<Inspection> {
        std::mem::replace(&mut lock(&self.inspection), inspection)
    }

    /// Returns whether the program answers `init` only with the user's PYTHONUNBUFFERED.
    /// It then needs a pool with that variable.
    pub fn needs_unbuffered_python(&self) -> bool {
        let probe = lock(&self.probe);
        let launcher = self.launcher.get().or(probe.iter().flatten().map(|probe| &probe.launcher).next());
        launcher.is_some_and(|launcher| launcher.needs_unbuffered_python(&self.system))
    }

    /// Returns the system error if a run lacked processes, files or memory.
    pub fn resource_error(&self) -> Option<&io::Error> {
        self.shortage.get()
    }

    /// Returns whether a run has warned that the system forbids a call that makes runs repeatable.
    pub fn is_restricted(&self) -> bool {
        self.launcher.get().is_some_and(|launcher| launcher.is_restricted())
    }

    /// Returns a protocol that runs this program as every node in place of `protocol`, and judges it with
    /// `judge`.
    pub fn as_protocol(
        &'static self,
        protocol: &'static dyn Protocol,
        judge: &'static dyn ErasedWorkload,
    ) -> &'static dyn Protocol {
        // Leaked once for each program on the command line, and used until the simulator exits.
        let protocol = Box::leak(Box::new(ExternalProtocol { pool: self, protocol, judge }));
        let program = self.system.node_program();
        let has_many_seeds = matches!(program.logs, Logs::FolderForEachSeed(_));
        let runs = if has_many_seeds { LoggedRuns::ManySeeds } else { LoggedRuns::OneSeed };
        program.log_settings().attach(protocol, runs)
    }
}

/// How the processes of a run are created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpawnMode {
    /// No process is created, because the run would exceed the limit on open files.
    None,
    /// Every process is started anew.
    New,
    /// Processes are forked from templates, if the program can be forked.
    Fork,
}
