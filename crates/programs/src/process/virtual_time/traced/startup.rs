//! Startup of a traced process, from its first instruction until it reads its first line.
//! After that the process can take part in a run.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rumormill_engine::scenario::Date;
use rumormill_linux::system::proc::{read_proc, read_thread_state};
use rumormill_linux::{
    DiskOptions, Disks, Incarnation, MachineOptions, Mount, SharedHost, Tracer, list_gaps,
};
use rumormill_node::base::text::file_names::from_os;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_search::judging::summary::programs::format_stderr_tail;
use rustix::thread::sched_getcpu;

use super::TracedProcess;
use super::fork_server::ForkedProcess;
use crate::process::failures::to_process_end;
use crate::process::guard::{CURRENT_EXE, file_limit_option};
use crate::process::process_tree::ProcessTimeout;
use crate::process::system::System;
use crate::process::virtual_time::StartError::{self, Exited, NotStarted, Unready};
use crate::process::virtual_time::lockstep::deterministic_env;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::processor::PinnedCpu;
use crate::process::virtual_time::stepped_process::{Process, ProcessFailure, STARTUP_TIMEOUT, STEP_TIMEOUT};
use crate::process::{ChosenVariables, Program};

/// Real time between two checks whether a process has finished starting.
const POLL_INTERVAL: Duration = Duration::from_micros(250);

/// Maximum number of sleeps that are skipped during startup.
/// After that, the program gets its first line even if it is not reading yet.
const MAX_STARTUP_SLEEPS: u32 = 1_000;

/// Environment variables that adapt language runtimes to tracing, where only one thread runs at a time.
const RUNTIME_ENV: [(&str, &str); 5] = [
    ("GOMAXPROCS", "1"),
    // With io_uring, the I/O of Node.js would run on kernel threads, which are not traced.
    ("UV_USE_IO_URING", "0"),
    // Hides the instructions RDRAND and RDSEED from OpenSSL.
    ("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000"),
    // Otherwise .NET creates debugging pipes, which stay on disk when a node is killed.
    ("DOTNET_EnableDiagnostics", "0"),
    // Stops the schedulers of the Erlang VM from spinning before they sleep.
    ("ERL_AFLAGS", "+sbwt none +sbwtdcpu none +sbwtdio none"),
];

/// Environment variables of a process with a simulated disk.
const DISK_ENV: [(&str, &str); 3] = [
    ("RUMORMILL_DATA", "/simdisk/data"),
    ("TMPDIR", "/simdisk/tmp"),
    // Python does not sync its compiled modules, and fails to start if a crash has cut one short.
    ("PYTHONDONTWRITEBYTECODE", "1"),
];

/// Error message if the system does not permit ptrace.
const PTRACE_DENIED: &str = "cannot run in virtual time: the system denies rumormill the right to trace it; set \
                          /proc/sys/kernel/yama/ptrace_scope to 0 or 1, and use no sandbox that forbids ptrace";

/// Error message if the system has no ptrace, or a processor of another kind.
const EMULATED: &str = "cannot run in virtual time: this system seems to emulate x86-64, as Rosetta and QEMU's user mode do, and \
                        these give no program the right to trace another; use an x86-64 machine, or a virtual machine with an x86-64 kernel";

/// Error message if the system does not permit pidfd_getfd(2).
const SOCKETS_DENIED: &str = "cannot have simulated sockets: they need Linux 5.6 or later, and the right to trace a process and copy its files; \
                              in Docker use --security-opt seccomp=unconfined";

/// What is started as a traced process, and how.
#[derive(Clone, Debug)]
pub(crate) struct Invocation {
    pub program: Program,
    pub(super) launch: Launch,
    pub(super) variables: Arc<ChosenVariables>,
    pub(super) machine: Arc<MachineOptions>,
    /// What a process outside of any run gets as [`System::private_files`].
    pub(super) private_files: Option<DiskOptions>,
}

/// How a traced process is started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Launch {
    /// With the program's own command line.
    Plain,
    /// With the executable, arguments and environment of the running process with this pid, to skip a slow
    /// launcher script.
    SameAs(i32),
    /// With simulated sockets.
    WithSockets,
}

/// Returns whether the kernel is known to run on another kind of processor than this program.
fn is_emulated() -> bool {
    !matches!(read_proc("sys/kernel/arch").trim(), "" | "x86_64")
        || read_proc("cpuinfo").contains("VirtualApple")
}

/// Returns the machine that each node of a system gets. The name of a role leads to its first node.
fn describe_machine(system: &System) -> MachineOptions {
    let mut machine = MachineOptions { has_sockets: system.has_sockets, ..MachineOptions::default() };
    if let Some(file) = system.file() {
        machine.processor_count = file.processors.unwrap_or(machine.processor_count);
        for (id, name) in (0..).zip(file.node_names()) {
            machine.host_names.add(NodeId(id), &name);
        }

        for role in file.role_ids() {
            machine.host_names.add(file.first_node(role), file.role_name(role));
            for alias in &file.role(role).aliases {
                machine.host_names.add(file.first_node(role), alias);
            }
        }
    }
    machine
}

impl Invocation {
    /// Returns how the first process of each node is started.
    pub(super) fn of_node(system: &System) -> Invocation {
        let launch = if system.has_sockets { Launch::WithSockets } else { Launch::Plain };
        Invocation {
            program: system.node_program(),
            launch,
            variables: system.variables.clone(),
            machine: Arc::new(describe_machine(system)),
            private_files: system.private_files.clone(),
        }
    }

    /// Wraps the program so that its process stops before exec.
    /// A tracer can then attach before the program reads the clock.
    fn to_held_program(&self, disk: Option<&Mount>) -> Program {
        let mut args = vec!["guard".to_owned(), "--held".to_owned()];
        match self.launch {
            Launch::Plain => {}
            Launch::SameAs(pid) => args.push(format!("--like={pid}")),
            Launch::WithSockets => args.push("--sockets".to_owned()),
        }

        if let Some(disk) = disk {
            args.push(format!("--disk={}", from_os(disk.start_folder().as_os_str())));
            let folders = disk.list_writable_folders();
            args.extend(folders.iter().map(|folder| format!("--writable={}", from_os(folder.as_os_str()))));
        }

        args.extend(file_limit_option());
        // "0" is a placeholder for the runner's pid, which `--held` does not use.
        args.extend(["0".to_owned(), "--".to_owned(), from_os(self.program.path.as_os_str())]);
        args.extend(self.program.args.iter().cloned());
        Program { path: CURRENT_EXE.into(), args, ..self.program.clone() }
    }
}

impl TracedProcess {
    /// Starts a process outside of any run, and runs it until it waits for input.
    pub(super) fn start_alone(
        invocation: &Invocation,
        start_date: Date,
        disks: Option<&Disks>,
    ) -> Result<TracedProcess, StartError> {
        let _pinned = PinnedCpu::pin();
        let incarnation = Incarnation { start_date, ..Incarnation::first(NodeId(0)) };
        let mut process = TracedProcess::spawn(invocation, incarnation, disks)?;
        if let Some(options) = &invocation.private_files {
            process.tracer.keep_changes_on(Disks::new(options));
        }

        match disks {
            Some(_) => process.boot(ClockReading::default())?,
            None => process.run_until_reading()?,
        }
        Ok(process)
    }

    /// Starts the program, with the disk of its node if there are `disks`. The process sees virtual time from
    /// its first instruction on. All later calls must come from the same thread, as ptrace requires.
    ///
    /// # Errors
    /// If the program cannot be started or traced, or the disk cannot be created.
    pub(crate) fn spawn(
        invocation: &Invocation,
        incarnation: Incarnation,
        disks: Option<&Disks>,
    ) -> Result<TracedProcess, StartError> {
        let disk = disks
            .map(|disks| Mount::new(disks, incarnation, &invocation.machine))
            .transpose()
            .map_err(NotStarted)?;
        let folder = disk.as_ref().map(|disk| from_os(disk.start_folder().as_os_str()));
        let mut variables = [&deterministic_env()[..], &RUNTIME_ENV].concat();
        let machine = Arc::clone(&invocation.machine);
        let name = machine.host_names.name_of(incarnation.node);
        let address = incarnation.address().to_string();
        if invocation.launch == Launch::WithSockets {
            variables.extend([("RUMORMILL_NODE", &*name), ("RUMORMILL_ADDRESS", &*address)]);
        }

        if let Some(folder) = &folder {
            variables.extend(DISK_ENV);
            variables.push(("PWD", folder));
        }

        let held_program = invocation.to_held_program(disk.as_ref());
        let environment = invocation
            .variables
            .environment_with_paths(&variables, &|path| disk.as_ref()?.to_fixed_path(path));
        let process = Process::start(&held_program, environment).map_err(NotStarted)?;

        let mut traced_process =
            TracedProcess::attach(process, |pid| Tracer::attach(pid, incarnation, machine, disk))?;
        if invocation.launch == Launch::WithSockets {
            traced_process
                .tracer
                .simulate_sockets()
                .map_err(|error| Unready(format!("{SOCKETS_DENIED} ({error})")))?;
        }
        Ok(traced_process)
    }

    /// Takes over a forked process. All later calls must come from the same thread, as ptrace requires.
    ///
    /// # Errors
    /// If the process cannot be traced.
    pub(super) fn from_fork(fork: ForkedProcess) -> Result<TracedProcess, StartError> {
        let mut traced_process = TracedProcess::attach(fork.process, |_| Tracer::attach_fork(fork.fork))?;
        traced_process.keep_alive = Some(fork.keep_alive);
        Ok(traced_process)
    }

    /// Traces a process that has stopped itself, or will do so soon.
    fn attach(
        mut process: Process,
        attach_tracer: impl FnOnce(i32) -> io::Result<Tracer>,
    ) -> Result<TracedProcess, StartError> {
        let mut timeout = ProcessTimeout::start(STARTUP_TIMEOUT);
        let pid = loop {
            let is_stopped = |pid: &i32| read_thread_state(*pid) == 'T';
            if let Some(pid) = process.handle.pid().filter(is_stopped) {
                break pid;
            }

            if process.handle.exit_status().is_some() || timeout.is_expired(&process.handle) {
                _ = process.read_output();
                if let Some(error) = process.spawn_error() {
                    return Err(NotStarted(error));
                }
                if is_emulated() {
                    return Err(Unready(EMULATED.to_owned()));
                }

                let text = process.describe_failure(ProcessFailure::Ended);
                return Err(if let Some(status) = process.handle.exit_status() {
                    Exited { text, end: to_process_end(Some(status)), location: None }
                } else {
                    Unready(text)
                });
            }

            std::thread::sleep(POLL_INTERVAL);
        };

        let tracer = attach_tracer(pid).map_err(|error| match error.kind() {
            kind if kind == io::ErrorKind::Unsupported || is_emulated() => Unready(EMULATED.to_owned()),
            io::ErrorKind::PermissionDenied => Unready(PTRACE_DENIED.to_owned()),
            io::ErrorKind::Other => Unready(format!("cannot run in virtual time: {error}")),
            _ => NotStarted(error),
        })?;

        tracer.pin_to(sched_getcpu());
        Ok(TracedProcess {
            process,
            tracer,
            pending_input: Vec::new(),
            window_start: 0,
            wakeups_in_window: 0,
            input_count: 0,
            step_timeout: STEP_TIMEOUT,
            loop_watch: Default::default(),
            has_waits_to_retry: false,
            has_queued_input: false,
            is_collecting: false,
            has_backlog: false,
            may_stall: false,
            started_at: Time::ZERO,
            keep_alive: None,
        })
    }

    /// Makes the process part of a run whose nodes share `host`.
    /// A restarted node sees the current date already while it starts.
    pub(crate) fn join_run(&mut self, host: SharedHost, clocks: ClockReading) {
        self.tracer.share_host(host);
        self.tracer.align_uptime(clocks.monotonic);
        if self.tracer.incarnation().restart_count > 0 {
            self.tracer.set_wall_offset(
                clocks.wall_offset_nanos.saturating_add_unsigned(clocks.monotonic.as_nanos()),
            );
        }
    }

    /// Runs the program until it waits for input or sends a packet.
    /// Sleeps are skipped, and virtual time is then reset to 0.
    ///
    /// # Errors
    /// If the program ends, or computes for too long.
    pub(crate) fn run_until_reading(&mut self) -> Result<(), StartError> {
        let timeout = &mut ProcessTimeout::start(STARTUP_TIMEOUT);
        self.tracer.update_file_time();
        self.run_until_idle(timeout).map_err(|failure| self.startup_error(failure))?;
        for _ in 0..MAX_STARTUP_SLEEPS {
            let Some(deadline) = self.tracer.first_deadline().filter(|_| !self.tracer.needs_cluster()) else {
                break;
            };
            self.tracer.advance_to(deadline);
            self.tracer.expire_next();
            self.run_until_idle(timeout).map_err(|failure| self.startup_error(failure))?;
        }

        self.tracer.reset_time();
        Ok(())
    }

    /// Runs the program from the node's current time until it first waits. No sleep is skipped, so a crash
    /// can hit the recovery from an earlier one, and no file is from the future.
    ///
    /// # Errors
    /// If the program ends, or computes for too long.
    pub(crate) fn boot(&mut self, clocks: ClockReading) -> Result<(), StartError> {
        self.tracer.align_uptime(Time::ZERO);
        self.tracer.set_wall_offset(clocks.wall_offset_nanos);
        self.tracer.advance_to(clocks.monotonic.as_nanos());
        self.run_until_idle(&mut ProcessTimeout::start(STARTUP_TIMEOUT))
            .map_err(|failure| self.startup_error(failure))
    }

    /// Runs the program until it first waits. No virtual time passes.
    pub(crate) fn run_until_waiting(&mut self) -> Result<(), ProcessFailure> {
        self.tracer.update_file_time();
        self.run_until_idle(&mut ProcessTimeout::start(STARTUP_TIMEOUT))
    }

    /// Explains why the program failed before it read its first line.
    fn startup_error(&mut self, failure: ProcessFailure) -> StartError {
        if let Some(error) = self.process.spawn_error() {
            return NotStarted(error);
        }

        let error = self.tracer.take_error();
        let has_ended = error.is_none() && failure == ProcessFailure::Ended;
        let text = match (error, failure) {
            (Some(error), _) => format!("cannot run in virtual time: {error}"),
            (None, ProcessFailure::Hangs) => format!(
                "did not wait for input within {} s of its start: one of its threads never blocks; wait with a read or a sleep, or test \
                 the program without --virtual",
                STARTUP_TIMEOUT.as_secs()
            ),
            (None, failure) => self.describe_failure(failure),
        };

        let text = match list_gaps(&self.tracer.take_gaps()) {
            Some(gaps) => format!("{text}\nit {gaps}"),
            None => text,
        };

        let tail = format_stderr_tail("its", &self.process.stderr_log.last_lines());
        let text = tail.map_or(text.clone(), |tail| format!("{text}\n{tail}"));

        // A process that has only closed its pipes has no exit status.
        if has_ended && let Some(status) = self.process.handle.exit_status() {
            let end = to_process_end(Some(status));
            Exited { text, end, location: self.process.stderr_log.locate_crash(end) }
        } else {
            Unready(text)
        }
    }
}
