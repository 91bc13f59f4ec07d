//! Startup of a traced process, from its first instruction until it reads its first line. After that the process can take part in a run.

use std::collections::BTreeMap;
use std::io;

use rustix::thread::sched_getcpu;

use super::environment::VirtualEnvironment;
use super::filter::sandbox_warning;
use super::fork_server::ForkedProcess;
use super::threads::{BlockedThread, ThreadProbe};
use super::tracer::{self, Ptracer};
use super::waits::Waits;
use super::{PTRACE_DENIED, TracedProcess, virtual_time_error};
use crate::process::Program;
use crate::process::guard::stopped_at_start;
use crate::process::process_tree::ProcessTimeout;
use crate::process::virtual_time::lockstep::deterministic_env;
use crate::process::virtual_time::processor::pin_thread;
use crate::process::virtual_time::stepped_process::{
    POLL_INTERVAL, Process, ProcessFailure, STARTUP_TIMEOUT, STEP_TIMEOUT,
};
use crate::process::virtual_time::{Incarnation, Unfit};

/// Maximum number of sleeps before a program reads its first line. A program that reaches it is assumed to poll stdin.
const MAX_STARTUP_SLEEPS: u32 = 1_000;

impl TracedProcess {
    /// Starts the program. If `model_pid` is a process of the program in which a wrapper script has already executed the actual program, starts
    /// the actual program directly. The process sees virtual time from its first instruction on. All later calls must come from the same
    /// thread, as ptrace requires.
    ///
    /// # Errors
    /// If the program cannot be started or traced.
    pub(in crate::process::virtual_time) fn spawn(
        program: &Program,
        model_pid: Option<i32>,
        incarnation: Incarnation,
    ) -> Result<TracedProcess, Unfit> {
        let mut variables = deterministic_env();
        // With a single processor, Go's scheduler is deterministic.
        variables.push(("GOMAXPROCS", "1"));
        // Without this variable Perl reads its seed from a file.
        let seed = incarnation.key().stream().below(1 << 32).to_string();
        variables.push(("PERL_RAND_SEED", &seed));
        let process =
            Process::start(&stopped_at_start(program, model_pid), &variables).map_err(Unfit::NotStarted)?;
        TracedProcess::attach(process, |pid| VirtualEnvironment::new(pid, incarnation))
    }

    /// Takes over a forked process. All later calls must come from the same thread, as ptrace requires.
    ///
    /// # Errors
    /// If the process cannot be traced.
    pub(super) fn from_fork(fork: ForkedProcess) -> Result<TracedProcess, Unfit> {
        let mut traced = TracedProcess::attach(fork.process, |_| Ok(fork.environment))?;
        traced.keep_alive = Some(fork.keep_alive);
        Ok(traced)
    }

    /// Traces a process that has stopped itself, or will do so soon.
    fn attach(
        mut process: Process,
        environment: impl FnOnce(i32) -> io::Result<VirtualEnvironment>,
    ) -> Result<TracedProcess, Unfit> {
        let mut limit = ProcessTimeout::start(STARTUP_TIMEOUT);
        let pid = loop {
            match process.handle.pid().filter(|pid| tracer::is_stopped(*pid)) {
                Some(pid) => break pid,
                None if process.handle.exit_status().is_some() || limit.is_expired(&process.handle) => {
                    return Err(Unfit::Unready(process.describe_failure(ProcessFailure::Ended)));
                }
                None => std::thread::sleep(POLL_INTERVAL),
            }
        };
        let mut tracer = Ptracer::attach(pid).map_err(|_| Unfit::Unready(PTRACE_DENIED.to_owned()))?;
        pin_thread(pid, sched_getcpu());
        let environment = environment(pid).map_err(|error| {
            tracer.kill();
            virtual_time_error(&error)
        })?;
        let (threads, waits) = (ThreadProbe::new(pid), Waits::default());
        let traced = TracedProcess {
            process,
            threads,
            tracer,
            environment,
            pending_input: Vec::new(),
            waits,
            hint: None,
            has_resumed_thread: false,
            monitor_rounds: 0,
            wakeups: (0, 0),
            sleeps_left: 0,
            startup_sleeps: 0,
            yield_backoff: 0,
            input_count: 0,
            input_time: 0,
            keep_alive: None,
        };
        traced.tracer.wake().map_err(|_| Unfit::Unready(PTRACE_DENIED.to_owned()))?;
        Ok(traced)
    }

    /// Waits until the program reads its first line. Meanwhile also handles the events of `others`, which start at the same time.
    ///
    /// # Errors
    /// If the program ends, starts child processes, or does not read a line in time.
    pub(in crate::process::virtual_time) fn wait_until_reading(
        &mut self,
        others: &mut [&mut TracedProcess],
    ) -> Result<(), Unfit> {
        let (mut limit, mut child_limit) =
            (ProcessTimeout::start(STARTUP_TIMEOUT), ProcessTimeout::start(2 * STEP_TIMEOUT));
        while !self
            .poll_blocked()
            .map_err(|error| virtual_time_error(&error))?
            .is_some_and(|threads| self.advance_unless_reading(threads))
        {
            // A program that sleeps again and again polls stdin. It finds its input when it looks next.
            if self.startup_sleeps >= MAX_STARTUP_SLEEPS {
                break;
            }
            if self.threads.list().is_none_or(|threads| threads.is_empty()) {
                let mut text = self.describe_failure(ProcessFailure::Ended);
                if self.tracer.has_child {
                    text += "; before that, it started a child process, which cannot run in virtual time: if a script starts the node, end the \
                             script with `exec` and the node's command";
                }
                return Err(Unfit::Unready(text));
            }
            // If the process has children, one of them probably reads the input in its place.
            if child_limit.is_expired(&self.process.handle) && self.threads.has_children() {
                return Err(Unfit::Unready(self.describe_failure(ProcessFailure::Forks)));
            }
            if limit.is_expired(&self.process.handle) {
                return Err(Unfit::Unready(format!(
                    "did not wait for input within {} s of its start: one of its threads never blocks, or it polls stdin; use a \
                     blocking read, or test the program without --virtual",
                    STARTUP_TIMEOUT.as_secs()
                )));
            }
            // Errors of the other processes are reported when they are used.
            for other in others.iter_mut() {
                _ = other.handle_events();
                // A Go program starts only if its monitor thread runs.
                if other.tracer.stopped_monitor().is_some() {
                    _ = other.poll_blocked();
                }
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        self.hint = sandbox_warning(self.tracer.pid());
        let elapsed = self.environment.rebase();
        self.waits.rebase(elapsed);
        // A wrapper script may have used child processes to find an interpreter. It is an error only if such child processes are still
        // running.
        if self.tracer.take_forked() && self.threads.has_children() {
            return Err(Unfit::Unready(self.describe_failure(ProcessFailure::Forks)));
        }
        Ok(())
    }

    /// Returns whether one of these threads, which are all blocked, waits for input. If no thread does, advances virtual time to the next
    /// deadline, because a program may sleep before it reads.
    pub(super) fn advance_unless_reading(&mut self, threads: BTreeMap<i32, BlockedThread>) -> bool {
        let is_reading = threads.values().any(|thread| thread.call.reads_input());
        self.environment.charge_clock_reads();
        self.waits.update(threads, &self.tracer, &self.environment);
        if !is_reading
            && self.waits.remove_real_timeouts(&mut self.tracer, &mut self.threads, &mut self.environment)
            && let Some(deadline) = self.first_deadline()
            && self.environment.advance_to(deadline.max(self.now())).is_ok()
            && let Some(due) = self.next_due()
        {
            self.startup_sleeps += 1;
            // Ignore an error here: the next check finds it again.
            _ = self.handle_deadline(due);
        }
        is_reading
    }
}
