//! Runs external programs as nodes in virtual time. A program receives one input at a time, and the simulation continues only when the
//! program has handled it. There are two ways to detect that the program has handled an input.
//!
//! Tracing (`traced`): the program gets exactly the lines that Maelstrom writes, and is observed with ptrace.
//!
//! Lockstep protocol (`lockstep`): the program itself reports that it has handled the input.
//! - `init` has a field `"lockstep": 1`, which the program repeats in `init_ok`.
//! - Each line carries the time (`at`, in milliseconds on the node's clock) and a seed for random choices (`seed`).
//! - After each line the program prints its messages, and then sends `done` to `lockstep`, with the timers that it sets and cancels.
//! - An expired timer arrives as a message from `lockstep`.
//! - With `"reset": true` in `init_ok`, the program promises to drop all state at a later `init`. Its process is then reused.
//!
//! `probe` checks whether a program may speak the lockstep protocol. The program's answer to `init` then shows whether it does.

use std::fmt;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};

use rumormill_linux::system::proc::read_proc;
use rumormill_linux::{DiskOptions, FIRST_CLIENT_HOST, Incarnation};

use super::erased_workload::ErasedWorkload;
use super::guard::Launch;
use super::open_file_limit;
use super::semaphore::Semaphore;
use super::{Logs, Program, lock};
use crate::base::hash::IndexSet;
use crate::base::id::{Members, NodeId};
use crate::report::node_logs::LoggedRuns;
use crate::run::Protocol;
use crate::scenario::Date;

mod buffering;
mod child_exit;
mod client_templates;
mod commands;
mod lockstep;
mod node_clock;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod probe;
mod run_state;
mod stalls;
mod stepped_process;
mod storm;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod traced;
/// Stub for platforms on which programs cannot be traced.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
#[path = "virtual_time/untraced.rs"]
mod traced;
/// Without tracing, lockstep is the only way to run a program, so every program is asked whether it speaks the protocol.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod probe {
    pub(super) fn may_speak_lockstep(_: &[i32]) -> bool {
        true
    }

    pub(super) fn has_rdrand(_: i32) -> bool {
        false
    }
}
#[cfg(target_os = "linux")]
mod processor;
/// Stub for platforms on which a thread cannot be pinned to a processor.
#[cfg(not(target_os = "linux"))]
#[path = "virtual_time/unpinned.rs"]
mod processor;
mod scenarios;
mod worker;

use client_templates::ClientTemplates;
use lockstep::Lockstep;
use scenarios::ExternalProtocol;
use traced::{Disks, ForkServer, KeptDisks, TracedProcess};
use worker::Worker;

pub(crate) use commands::{SHELL, ServerCommands};
pub(super) use run_state::{SharedRunState, TIMER_SENDER};
pub(super) use stepped_process::SteppedProcess;

/// Reason why a program cannot run in virtual time.
#[derive(Debug)]
pub enum UnsupportedProgram {
    /// The process cannot be spawned.
    NotStarted(io::Error),
    /// The program does not behave as required. The text is printed after the program's name: "cannot have simulated sockets: ...".
    Unready(String),
}

/// Why a process did not get as far as reading its first line. Unlike [`UnsupportedProgram`], it says whether the program is to blame.
#[derive(Debug)]
pub(crate) enum StartError {
    /// The process cannot be spawned.
    NotStarted(io::Error),
    /// The process has exited. The text is printed after the program's name.
    #[cfg_attr(
        not(all(target_os = "linux", target_arch = "x86_64")),
        expect(dead_code, reason = "only a traced process is run before its first line")
    )]
    Exited(String),
    /// The process cannot be traced, or does not wait for input. The text is printed after the program's name.
    Unready(String),
}

impl From<StartError> for UnsupportedProgram {
    fn from(error: StartError) -> UnsupportedProgram {
        match error {
            StartError::NotStarted(error) => UnsupportedProgram::NotStarted(error),
            StartError::Exited(text) | StartError::Unready(text) => UnsupportedProgram::Unready(text),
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
    program: Program,
    /// `None` unless the nodes have simulated disks.
    disk: Option<DiskOptions>,
    kept_disks: KeptDisks,
    /// Whether the program is traced or runs in lockstep. May stay unset until the first run, because finding out can take an `init`.
    mode: OnceLock<StepMode>,
    /// The traced probe process, or the error from starting it. Kept only until `mode` is set.
    probe: Mutex<Option<Result<TracedProcess, StartError>>>,
    /// The date that probes see. They start before a scenario is known.
    probe_date: Date,
    /// Whether the executable contains the instruction RDRAND or RDSEED.
    has_rdrand: bool,
    runs_python: bool,
    name: String,
    arguments: String,
    /// Idle processes that speak the lockstep protocol and can serve as any node.
    idle_processes: Mutex<Vec<Lockstep>>,
    /// The thread that spawns processes for the lockstep protocol.
    spawner: Worker<(), io::Result<Lockstep>>,
    /// Number of open files needed for each node.
    files_per_node: u64,
    file_semaphore: Semaphore,
    /// The resource exhaustion error (processes, files or memory) that made a run fail.
    shortage: OnceLock<io::Error>,
    /// Whether a run has met a [restriction of the system](rumormill_linux::Caveat::is_system_restriction).
    is_restricted: AtomicBool,
    /// What a lockstep program writes to stderr before its first input. A reused process repeats it, so that it logs like a new one.
    startup_stderr: OnceLock<Vec<u8>>,
    /// Hashes of the scenarios that have run with an observer.
    observed_scenarios: Mutex<IndexSet<u64>>,
    /// The commands of `--server` and `--client`. With them, `program` is the shell that runs them.
    commands: Option<ServerCommands>,
    client_templates: ClientTemplates,
}

/// How the program shows that it has handled an input.
#[derive(Debug)]
enum StepMode {
    /// The program speaks the lockstep protocol. If `can_reset`, a later `init` drops all state, so the process can be reused.
    Lockstep { can_reset: bool },
    /// The program is traced. A single thread of the simulator traces a process from its start to its end, as ptrace requires.
    Traced {
        launch: Launch,
        /// Keeps the process of `Launch::SameAs` alive, because new processes copy its command line.
        _launch_source: Option<Box<TracedProcess>>,
        /// The server that forks processes from templates. `None` if the program cannot be forked.
        fork_server: Option<ForkServer>,
    },
}

impl ProgramPool {
    /// Creates the pool, and starts one process to probe the program.
    ///
    /// `arguments` are the command-line options that select this program. Reports repeat them in the commands that they suggest.
    ///
    /// # Errors
    /// If the program cannot be spawned, exits at once, or needs tracing and cannot be traced.
    pub fn spawn_and_probe(program: Program, arguments: String) -> Result<ProgramPool, UnsupportedProgram> {
        Ok(ProgramPool::start(program, arguments, Launch::Plain, None, Date::DEFAULT)?)
    }

    rumormill_core::former_name!(gather => spawn_and_probe(program: Program, arguments: String) -> Result<ProgramPool, UnsupportedProgram>);

    /// Like [`spawn_and_probe`](ProgramPool::spawn_and_probe), but the program's UDP and TCP sockets use the simulated network.
    /// Every process is traced.
    ///
    /// # Errors
    /// As for `spawn_and_probe`, and also if the system cannot simulate sockets.
    pub fn with_sockets(program: Program, arguments: String) -> Result<ProgramPool, UnsupportedProgram> {
        Ok(ProgramPool::start(program, arguments, Launch::WithSockets, None, Date::DEFAULT)?)
    }

    /// Creates the pool, and starts one process to probe the program.
    pub(crate) fn start(
        program: Program,
        arguments: String,
        launch: Launch,
        disk: Option<DiskOptions>,
        probe_date: Date,
    ) -> Result<ProgramPool, StartError> {
        if launch == Launch::WithSockets && !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
            let reason = "cannot have simulated sockets: they need Linux on x86-64";
            return Err(StartError::Unready(reason.to_owned()));
        }
        if cfg!(target_os = "linux") && !Path::new("/proc/self").exists() {
            let reason = "cannot run in virtual time, because /proc is not mounted; mount it, for example with mount -t proc proc /proc, or \
                       test in real time: test --bin without --virtual";
            return Err(StartError::Unready(reason.to_owned()));
        }
        let path = program.path.as_path();
        let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
        open_file_limit::raise_to_hard_limit();
        let probe_process = match &disk {
            Some(options) => Ok(start_probe_on_disk(&program, launch, &Disks::new(options), probe_date)?),
            None => start_probe(&program, launch, probe_date),
        };
        let probe_process = match probe_process {
            Err(error @ (StartError::NotStarted(_) | StartError::Exited(_))) => return Err(error),
            // After other errors the program cannot be traced, but it may still speak the lockstep protocol.
            result => result,
        };
        let pids = probe_process.as_ref().map(TracedProcess::pids).unwrap_or_default();
        let may_speak_lockstep = launch != Launch::WithSockets
            && disk.is_none()
            && (probe_process.is_err() || probe::may_speak_lockstep(&pids));
        let lockstep_program = program.clone();
        let spawner =
            Worker::start(move |()| Lockstep::start(&lockstep_program)).map_err(StartError::NotStarted)?;
        let pool = ProgramPool {
            program,
            kept_disks: KeptDisks::default(),
            mode: OnceLock::new(),
            probe: Mutex::default(),
            probe_date,
            has_rdrand: pids.iter().any(|pid| probe::has_rdrand(*pid)),
            runs_python: pids.iter().any(|pid| read_proc(&format!("{pid}/maps")).contains("python")),
            name,
            arguments,
            idle_processes: Mutex::default(),
            spawner,
            files_per_node: open_file_limit::FILES_PER_NODE
                + u64::from(disk.is_some())
                + if may_speak_lockstep { 0 } else { pids.len() as u64 },
            file_semaphore: Semaphore::default(),
            shortage: OnceLock::new(),
            is_restricted: AtomicBool::new(false),
            startup_stderr: OnceLock::new(),
            observed_scenarios: Mutex::default(),
            disk,
            commands: None,
            client_templates: ClientTemplates::default(),
        };
        // Only the answer to `init` shows whether the program speaks lockstep. `init` lists the nodes, which are not known yet.
        if may_speak_lockstep {
            *lock(&pool.probe) = Some(probe_process);
        } else if pool.disk.is_some() {
            // A template could not be shared, because the working directory is on the disk of one run.
            _ = pool.mode.set(StepMode::Traced { launch, _launch_source: None, fork_server: None });
        } else if launch == Launch::WithSockets {
            let fork_server =
                probe_process?.can_fork().then(|| ForkServer::start(&pool.program, launch)).flatten();
            _ = pool.mode.set(StepMode::Traced { launch, _launch_source: None, fork_server });
        } else {
            _ = pool.mode.set(pool.choose_traced_mode(probe_process?));
        }
        Ok(pool)
    }

    /// Lets the program, which must be [`SHELL`] with sockets, run these commands.
    pub(crate) fn with_commands(self, commands: ServerCommands) -> ProgramPool {
        ProgramPool { name: commands.name(), commands: Some(commands), ..self }
    }

    /// Returns whether the program runs in lockstep or traced. If not yet known, sends `init` to a probe process to find out.
    ///
    /// # Errors
    /// If the program neither speaks the lockstep protocol nor can be traced.
    fn mode(&self, members: &Members) -> Result<&StepMode, StartError> {
        let mut traced_probe = lock(&self.probe);
        if let Some(mode) = self.mode.get() {
            return Ok(mode);
        }
        let mut lockstep_probe = self.spawn_lockstep().map_err(StartError::NotStarted)?;
        let mode = match lockstep_probe.offer_lockstep(members)? {
            Some(can_reset) => {
                *traced_probe = None;
                if can_reset && let Some(text) = lockstep_probe.find_startup_stderr(members) {
                    _ = self.startup_stderr.set(text);
                    self.return_to_pool(lockstep_probe, can_reset);
                }
                StepMode::Lockstep { can_reset }
            }
            None => {
                let probe = traced_probe
                    .take()
                    .unwrap_or_else(|| start_probe(&self.program, Launch::Plain, self.probe_date))?;
                self.choose_traced_mode(probe)
            }
        };
        Ok(self.mode.get_or_init(|| mode))
    }

    /// Chooses how to launch and fork traced processes. `probe_process` must be waiting for its first input line.
    fn choose_traced_mode(&self, probe_process: TracedProcess) -> StepMode {
        // Wrapper scripts are slow. If the probe has started children but only one process is left, assume that a wrapper has launched the
        // real program. Later processes then copy the command line of that process, and skip the wrapper.
        let can_start_like = |pid| start_probe(&self.program, Launch::SameAs(pid), self.probe_date).is_ok();
        let launch = match probe_process.pids()[..] {
            [pid] if probe_process.has_started_children() && can_start_like(pid) => Launch::SameAs(pid),
            _ => Launch::Plain,
        };
        let fork_server =
            probe_process.can_fork().then(|| ForkServer::start(&self.program, launch)).flatten();
        let launch_source = (launch != Launch::Plain).then(|| Box::new(probe_process));
        StepMode::Traced { launch, _launch_source: launch_source, fork_server }
    }

    /// Returns the system error if a run lacked processes, files or memory.
    pub fn resource_error(&self) -> Option<&io::Error> {
        self.shortage.get()
    }

    rumormill_core::former_name!(shortage => resource_error(self: &Self) -> Option<&std::io::Error>);

    /// Returns whether a run has warned that the system forbids a call that makes runs repeatable.
    pub(crate) fn is_restricted(&self) -> bool {
        self.is_restricted.load(Ordering::Relaxed)
    }

    /// Returns whether the program is traced and can be forked.
    fn has_fork_server(&self) -> bool {
        matches!(self.mode.get(), Some(StepMode::Traced { fork_server: Some(_), .. }))
    }

    /// Returns a protocol that runs this program as every node in place of `protocol`, and judges it with `judge`.
    pub fn as_protocol(
        &'static self,
        protocol: &'static dyn Protocol,
        judge: &'static dyn ErasedWorkload,
    ) -> &'static dyn Protocol {
        // Leaked once for each program on the command line, and used until the simulator exits.
        let protocol = Box::leak(Box::new(ExternalProtocol { pool: self, protocol, judge }));
        let has_many_seeds = matches!(self.program.logs, Logs::FolderForEachSeed(_));
        let runs = if has_many_seeds { LoggedRuns::ManySeeds } else { LoggedRuns::OneSeed };
        self.program.log_settings().attach(protocol, runs)
    }

    rumormill_core::former_name!(in_place_of => as_protocol(self: &'static Self, protocol: &'static dyn Protocol, judge: &'static dyn ErasedWorkload) -> &'static dyn Protocol);

    /// Returns a process that speaks the lockstep protocol: an idle one if possible, or a new one.
    fn acquire_lockstep(&self) -> Result<Lockstep, StartError> {
        let idle_process = lock(&self.idle_processes).pop();
        idle_process.map_or_else(|| self.spawn_lockstep(), Ok).map_err(StartError::NotStarted)
    }

    /// Ensures that at least `count` processes are idle. They start up in parallel, because some programs start slowly.
    fn fill_idle_pool(&self, count: usize) {
        while lock(&self.idle_processes).len() < count
            && let Ok(process) = self.spawn_lockstep()
        {
            lock(&self.idle_processes).push(process);
        }
    }

    fn spawn_lockstep(&self) -> io::Result<Lockstep> {
        let result = self.spawner.call(());
        result.unwrap_or_else(|| Err(io::Error::other("the thread that starts processes has ended")))
    }

    /// Returns the process of a stopped node to the idle pool, if the program can drop its state.
    pub(super) fn release(&self, process: SteppedProcess) {
        if let (SteppedProcess::Lockstep(process), Some(StepMode::Lockstep { can_reset })) =
            (process, self.mode.get())
        {
            self.return_to_pool(*process, *can_reset);
        }
    }

    /// Keeps a process for reuse if it can reset its state. Otherwise kills the process.
    fn return_to_pool(&self, mut lockstep: Lockstep, can_reset: bool) {
        // Read the remaining output first, so that stderr goes to the log of the node that last used this process.
        if can_reset && lockstep.process.read_output().is_ok() {
            lockstep.process.stderr_log.reset();
            lockstep.process.stderr_log.add(self.startup_stderr.get().map_or(&[], Vec::as_slice));
            lock(&self.idle_processes).push(lockstep);
        }
    }
}

/// Starts a traced process outside of any run, and runs it until it reads its first line.
fn start_probe(program: &Program, launch: Launch, start_date: Date) -> Result<TracedProcess, StartError> {
    let _pinned = processor::PinnedCpu::pin();
    let incarnation = Incarnation { start_date, ..Incarnation::first(NodeId(0)) };
    let mut process = TracedProcess::spawn(program, launch, incarnation)?;
    process.run_until_reading().map(|()| process)
}

/// Starts a traced process with a disk of its own, and runs it until it first waits.
fn start_probe_on_disk(
    program: &Program,
    launch: Launch,
    disks: &Disks,
    start_date: Date,
) -> Result<TracedProcess, StartError> {
    let _pinned = processor::PinnedCpu::pin();
    let incarnation = Incarnation { start_date, ..Incarnation::first(NodeId(0)) };
    let mut process = TracedProcess::spawn_on_disk(program, launch, incarnation, disks)?;
    process.boot(node_clock::ClockReading::default()).map(|()| process)
}

/// How the processes of a run are created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SpawnMode {
    /// No process is created, because the run would exceed the limit on open files.
    None,
    /// Every process is started anew.
    New,
    /// Processes are forked from templates, if the program can be forked.
    Fork,
}
