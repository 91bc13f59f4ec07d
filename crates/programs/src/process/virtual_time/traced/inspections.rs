//! Runs the command of an [`Inspection`]: in the shell of a server's node if that runs at its moment, and
//! otherwise in a shell of its own.
//!
//! Either shell is traced and confined like the node.

use rumormill_harness::shell::script_word;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};

use super::{Invocation, TracedMachines, TracedProcess};
use crate::cancellation::Cancellation;
use crate::process::Program;
use crate::process::inspection::{Inspection, MAX_COMMAND_TIME, MAX_STDOUT_BYTES, Stage};
use crate::process::stderr::Destination;
use crate::process::system::SHELL;
use crate::process::virtual_time::UnsupportedProgram;
use crate::process::virtual_time::run_state::RunState;
use crate::process::virtual_time::stepped_process::StepInput;

/// Begins each line of the command's stdout, because the tasks of the node print to the same pipe.
const LINE_MARK: &str = "rumormill-exec:";

/// Begins the line with the exit status.
const END_MARK: &str = "rumormill-exec-ended:";

/// The `restart_count` of a shell of its own.
/// It gives the shell other ids than the node's processes have had.
const RESTART_COUNT: u32 = 1_023;

/// Virtual time that a sync takes in a shell of its own.
const SYNC_TIME: Span = Span::from_millis(1);

impl Inspection {
    /// A child in the background may keep stdout open, so sed does not wait for its end.
    fn to_script(&self) -> String {
        format!(
            "{{ {SHELL} -c {} </dev/null; printf '\\n{END_MARK}%s\\n' $?; }} | LC_ALL=C command -p sed '/^{END_MARK}/q; s/^/{LINE_MARK}/' &\n",
            script_word(&self.command)
        )
    }

    /// Removes the command's lines from the output of its shell, and keeps them.
    pub(super) fn take_lines(&mut self, lines: &mut Vec<Vec<u8>>, now: Time) {
        lines.retain(|line| {
            if let Some(text) = line.strip_prefix(LINE_MARK.as_bytes()) {
                if self.stdout.len() <= MAX_STDOUT_BYTES {
                    self.stdout.extend_from_slice(text);
                    self.stdout.push(b'\n');
                }
            } else if let Some(status) = line.strip_prefix(END_MARK.as_bytes()) {
                self.end = String::from_utf8_lossy(status).parse().ok().map(|status| (status, now));
            } else {
                return true;
            }
            false
        });
    }
}

impl TracedMachines {
    /// Begins the inspection of a run if it is due. Is called before each step of a node.
    pub(super) fn begin_inspection(&mut self, run: &mut RunState, node: NodeId, now: Time) {
        self.inspect_alone_before(run, now);
        let has_shell = run.system.has_client_programs() && run.boot_time.is_some();
        if let Some(inspection) = &mut run.inspection
            && (inspection.stage, inspection.node, inspection.at) == (Stage::Waiting, node, now)
            && let Some(shell) = self.processes.get_mut(&node).filter(|_| has_shell)
        {
            inspection.stage = Stage::WithServer;
            shell.queue_script(&inspection.to_script());
            shell.has_queued_input = true;
        }
    }

    /// Runs the inspection in a shell of its own if its moment has passed without a step of the node's shell.
    pub(super) fn inspect_alone_before(&self, run: &mut RunState, now: Time) {
        let moment = run.inspection.as_ref().map(|inspection| inspection.at);
        if let Some(at) = moment.filter(|at| *at < run.to_scenario_time(now)) {
            self.run_inspection_alone(run, at);
        }
    }

    /// Runs the inspection in a shell of its own, unless it has begun.
    pub(super) fn run_inspection_alone(&self, run: &mut RunState, now: Time) {
        let Some(mut inspection) = run.inspection.take_if(|inspection| inspection.stage == Stage::Waiting)
        else {
            return;
        };
        inspection.stage = Stage::Alone(now);
        if let Err(words) = self.run_own_shell(run, &mut inspection, now) {
            inspection.log.push(now, inspection.node, &format_args!("the command {words}"));
        }
        run.inspection = Some(inspection);
    }

    /// # Errors
    /// Words that follow the name of the command, if it cannot be started or breaks a limit.
    fn run_own_shell(&self, run: &RunState, inspection: &mut Inspection, start: Time) -> Result<(), String> {
        let node = inspection.node;
        let script = inspection.to_script();
        let invocation = Invocation {
            program: Program::supervised(SHELL.into(), Vec::new()),
            ..Invocation::of_node(run.system)
        };

        let describe = |error| UnsupportedProgram::from(error).to_string();
        let mut shell =
            TracedProcess::spawn(&invocation, self.incarnation(node, RESTART_COUNT), self.disks.as_ref())
                .map_err(describe)?;
        shell.join_run(self.host.clone(), run.read_clocks(node, start));
        shell.allow_long_steps();
        shell.process.stderr_log.assign_to(Destination {
            node,
            now: start,
            queue: Some(inspection.log.clone()),
            sink: None,
        });

        shell.boot(run.read_clocks(node, start)).map_err(describe)?;
        let mut input = StepInput::Script(&script);
        let mut now = start;
        let cancellation = Cancellation::begin();

        while inspection.end.is_none() && now < start + MAX_COMMAND_TIME && cancellation.check().is_none() {
            let mut output = shell
                .step(run.read_clocks(node, now), input)
                .map_err(|failure| shell.describe_failure(failure))?;
            inspection.take_lines(&mut output.lines, now);

            let syncing = self.disks.as_ref().filter(|disks| disks.take_new_syncs(node) > 0);
            syncing.inspect(|disks| disks.end_syncs_of(node));
            input = StepInput::Time;
            now = now + syncing.map(|_| SYNC_TIME).or(output.wake_up).unwrap_or(MAX_COMMAND_TIME);
        }

        shell.process.stderr_log.flush();
        Ok(())
    }
}
