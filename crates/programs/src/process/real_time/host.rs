//! The runner's side of the node processes: spawns them, writes to them, handles their output, and reports
//! protocol violations.

use std::io;
use std::time::Duration;

use rumormill_engine::sim::{Observer as _, TraceEvent};
use rumormill_engine::watch::log_sink::LineKind;
use rumormill_node::base::text::truncate_chars;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::{MAX_STDERR_CHARS, ProgramFailure};

use super::child::{MAX_UNREAD_LINES, NodeOutput, RealTimeProcess, StdinError, StdoutEvent};
use super::rate_limit::MAX_LINES_PER_SECOND;
use super::{NodeHost, Runner, time_since};
use crate::process::failures::{LastInput, to_process_end};
use crate::process::line::{Address, ParsedMessage, format_line, parse_line, shorten_line};
use crate::process::process_handle::EXIT_TIMEOUT;
use crate::process::process_tree::{CpuUsage, ProcessTimeout};
use crate::process::read_clock;
use crate::process::semaphore::{MAX_QUEUED_BYTES, Permit};
use crate::process::startup::StartupStage;
use crate::process::stderr::{Destination, log_message};
use crate::process::violations::ViolationKind;
use crate::report::error_lines::exit_cause;

/// How long to wait at the end of a run for a node to finish a partial line, before reporting the node.
const NEWLINE_TIMEOUT: Duration = Duration::from_secs(1);

/// Delay before a closed stdin is reported. If the node exits in the meantime, only the exit is reported.
const CLOSED_STDIN_GRACE: Duration = Duration::from_millis(200);

/// Minimum time between two samples of a process's CPU use.
const CPU_SAMPLE_INTERVAL: Span = Span::from_millis(250);

/// The machine counts as overloaded if a node waits for a CPU for more than 1/`OVERLOAD_DIVISOR` of the run.
///
/// Measured: five Python nodes that kept up on two busy cores waited for 1/10 of the run.
/// Nodes that fell behind waited for over 1/2.
const OVERLOAD_DIVISOR: u128 = 4;

/// Services identify callers by a number. This offset keeps the numbers of clients apart from those of nodes.
const CLIENT_CALLER_ID_OFFSET: u32 = 1 << 31;

/// The result of queueing a line for a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum WriteOutcome {
    Queued,
    Refused,
}

impl Runner<'_> {
    pub(super) fn host(&self, node: NodeId) -> &NodeHost {
        &self.hosts[node.index()]
    }

    /// Records a protocol violation. `text` is a sentence without its subject, such as "closed its stdin".
    pub(super) fn report_violation(&mut self, node: NodeId, kind: ViolationKind, text: String) {
        let is_starting = self.run_started_at.get().is_none() && self.host(node).stage < StartupStage::Ready;
        let kind = if is_starting { kind.during_startup() } else { kind };
        self.violations.add(node, self.now(), kind, text);
    }

    /// Starts a new process for a node, and resets the state left from its previous process.
    pub(super) fn spawn(&mut self, node: NodeId) -> io::Result<()> {
        let incarnation = self.host(node).incarnation;
        let queue = self.observer.wants_logs().then(|| self.observer.log.clone());
        let destination = Destination { node, now: self.now(), queue, sink: self.log_sink.clone() };
        let run_started_at = self.run_started_at.clone();
        let clock = move || time_since(&run_started_at);
        let process =
            RealTimeProcess::spawn(self.program, incarnation, &self.output_sender, destination, clock)?;
        let host = &mut self.hosts[node.index()];
        host.process = Some(process);
        host.stage = StartupStage::AwaitsInit;
        host.partial_line = None;
        host.stdin_closed_at = None;
        host.stdout_closed_at = None;
        host.cpu_samples.clear();
        host.last_input = LastInput::default();
        self.record(TraceEvent::Start(node, incarnation));
        self.counters.restarts += u64::from(incarnation > 0);
        Ok(())
    }

    /// Queues a message for a node.
    /// Reports a violation if the node has stopped reading or has closed its stdin.
    pub(super) fn write(&mut self, src: Address, node: NodeId, body: &str) -> WriteOutcome {
        let line = format_line(self.next_line_id, &src, node, "", body).into_bytes();
        self.next_line_id += 1;
        self.sample_cpu(node);
        let now = self.now();
        let host = &mut self.hosts[node.index()];
        let Some(process) = &host.process else { return WriteOutcome::Refused };
        log_message(self.log_sink.as_deref(), now, LineKind::Received, node, &line);
        host.last_input.set(&line);

        match process.write_line(line) {
            Ok(()) => return WriteOutcome::Queued,
            // The node has also closed its stdout, so it is exiting.
            // `reap_closed_processes` reports the exit.
            Err(StdinError::Closed) if self.host(node).stdout_closed_at.is_some() => {}
            Err(StdinError::Closed) => self.report_closed_stdin(node),
            // A paused node cannot read, and a node in a flood of messages cannot keep up.
            // Neither case is the node's fault.
            Err(StdinError::QueueFull)
                if self.host(node).pause_faults > 0 || self.violations.contains(ViolationKind::Floods) => {}
            Err(StdinError::QueueFull) => {
                let text = format!(
                    "does not read: {MAX_UNREAD_LINES} lines or {} MiB are queued for its stdin; read stdin all the time, \
                     even while you wait for responses",
                    MAX_QUEUED_BYTES >> 20
                );
                self.report_violation(node, ViolationKind::DoesNotRead, text);
            }
        }
        WriteOutcome::Refused
    }

    /// Reports a node whose stdin has been closed for longer than [`CLOSED_STDIN_GRACE`].
    fn report_closed_stdin(&mut self, node: NodeId) {
        let host = &mut self.hosts[node.index()];
        if host.stdin_closed_at.get_or_insert_with(read_clock).elapsed() > CLOSED_STDIN_GRACE {
            let text = "closed its stdin and gets no more messages; read stdin until it ends".to_owned();
            self.report_violation(node, ViolationKind::ClosedStdin, text);
        }
    }

    /// Handles an event on the stdout of a node's process. Ignores events from the node's earlier processes.
    ///
    /// # Errors
    /// If the supervisor reports that the program could not be started.
    pub(super) fn handle_output(&mut self, output: NodeOutput) -> io::Result<()> {
        let NodeOutput { node, incarnation, event, permit } = output;
        if incarnation != self.host(node).incarnation {
            return Ok(());
        }

        let host = &mut self.hosts[node.index()];
        if event.ends_line() {
            host.partial_line = None;
        }

        match event {
            StdoutEvent::NotStarted(error) => return Err(error),
            StdoutEvent::PartialLine(text) => host.partial_line = Some(text),
            StdoutEvent::Line(line) => self.handle_line(node, &line, permit),
            StdoutEvent::TooLong => {
                let text = "printed a line of more than 4 MiB, which was skipped; send smaller messages";
                self.report_violation(node, ViolationKind::TooLong, text.to_owned());
            }
            StdoutEvent::Flood => {
                let text = format!(
                    "floods: printed more than {MAX_LINES_PER_SECOND} lines in one second, and the other lines of that second were \
                     skipped; send only new values, and wait before each retry"
                );
                self.report_violation(node, ViolationKind::Floods, text);
            }
            StdoutEvent::Eof => {
                self.report_missing_newline(node);
                self.hosts[node.index()].stdout_closed_at = Some(read_clock());
            }
        }
        Ok(())
    }

    /// Reports processes that have closed their stdout, and kills those that do not exit.
    pub(super) fn reap_closed_processes(&mut self) {
        for node in self.members.iter().collect::<Vec<_>>() {
            let host = &mut self.hosts[node.index()];
            let Some(closed_at) = host.stdout_closed_at else { continue };
            let can_reap =
                |process: &mut RealTimeProcess| process.is_finished() || closed_at.elapsed() >= EXIT_TIMEOUT;
            let Some(mut process) = host.process.take_if(can_reap) else { continue };
            host.stdout_closed_at = None;

            let status = process.handle.exit_status();
            let exit_description =
                status.map_or("closed its stdout".to_owned(), |status| format!("ended ({status})"));
            let stderr_tail = status.map_or(Vec::new(), |_| process.stderr_tail());
            let cause =
                exit_cause(&stderr_tail).map_or("the node wrote nothing to stderr".to_owned(), |cause| {
                    let cause = truncate_chars(cause.trim(), MAX_STDERR_CHARS);
                    format!("the node wrote to stderr (--log-stderr shows all): {cause}")
                });

            let at = self.now();
            let last_input = self.host(node).last_input.to_text();
            let end = to_process_end(status);
            self.incidents.failures.push(ProgramFailure { node, at, end, stderr: stderr_tail, last_input });
            self.observer.report_logs(at);
            self.report_violation(
                node,
                ViolationKind::Ended,
                format!("{exit_description} during the run; {cause}"),
            );

            self.record(TraceEvent::Crash(node));
        }
    }

    /// At the end of a run, waits for nodes to finish their partial lines.
    /// Reports the nodes that exceed [`NEWLINE_TIMEOUT`].
    pub(super) fn wait_for_newlines(&mut self) {
        let nodes = self.members.iter().filter(|node| self.host(*node).partial_line.is_some());
        let mut timeouts: Vec<_> = nodes.map(|node| (node, ProcessTimeout::start(NEWLINE_TIMEOUT))).collect();
        while !timeouts.is_empty() {
            // The run is over, so the content of the lines that complete during this wait is ignored.
            if let Ok(output) = self.output_receiver.recv_timeout(Duration::from_millis(5))
                && output.event.ends_line()
            {
                timeouts.retain(|(node, _)| *node != output.node);
            }
            timeouts.retain_mut(|(node, timeout)| {
                let has_timed_out = self.has_timed_out(*node, timeout);
                if has_timed_out {
                    self.report_missing_newline(*node);
                }
                !has_timed_out
            });
        }
    }

    /// Returns whether `timeout` has expired for the node's process. Also `true` if the node has no process.
    pub(super) fn has_timed_out(&self, node: NodeId, timeout: &mut ProcessTimeout) -> bool {
        self.host(node).process.as_ref().is_none_or(|process| timeout.is_expired(&process.handle))
    }

    /// Reports a node whose last line has no newline.
    fn report_missing_newline(&mut self, node: NodeId) {
        let Some(text) = self.hosts[node.index()].partial_line.take() else { return };
        let line = shorten_line(&text);
        let text = format!(
            "printed this without an end of line: {line}; end each message with a newline, and flush stdout"
        );
        self.report_violation(node, ViolationKind::NoNewline, text);
    }

    /// Samples the CPU use of a node's process, at most once in [`CPU_SAMPLE_INTERVAL`].
    pub(super) fn sample_cpu(&mut self, node: NodeId) {
        let now = self.now();
        let host = &mut self.hosts[node.index()];
        if host.cpu_samples.last().is_none_or(|(sampled_at, _)| now.since(*sampled_at) > CPU_SAMPLE_INTERVAL)
            && let Some(process) = &host.process
        {
            host.cpu_samples.push((now, CpuUsage::sample(&process.handle)));
        }
    }

    /// Returns the CPU usage of a node since the last sample before `start`.
    /// If all samples are later, uses the oldest one.
    fn cpu_usage_since(&self, node: NodeId, start: Time) -> Option<CpuUsage> {
        let NodeHost { process, cpu_samples, .. } = self.host(node);
        let (_, baseline) = cpu_samples.iter().rfind(|(time, _)| *time <= start).or(cpu_samples.first())?;
        Some(CpuUsage::sample(&process.as_ref()?.handle).since(baseline))
    }

    /// Returns a warning if a node or the runner spent a large part of the run waiting for a CPU.
    pub(super) fn overload_warning(&self, now: Time) -> Option<String> {
        let mut cpu_waits = Vec::new();
        for node in self.members.iter() {
            let Some(usage) = self.cpu_usage_since(node, Time::ZERO) else { continue };
            cpu_waits.push((usage.max_cpu_wait, node.to_string()));
            cpu_waits.push((usage.runner_cpu_wait, "rumormill".to_owned()));
        }

        let (cpu_wait, process_name) = cpu_waits.iter().max_by_key(|(cpu_wait, _)| *cpu_wait)?;
        (cpu_wait.as_nanos() * OVERLOAD_DIVISOR > u128::from(now.as_nanos())).then(|| {
            let cpu_wait = Span::from_millis(cpu_wait.as_millis() as u64);
            format!(
                "this machine was too busy for a reliable verdict: {process_name} waited for a CPU for {cpu_wait} of {now}; run fewer nodes, lower --rate, \
                 stop other programs, or add --virtual"
            )
        })
    }

    /// Returns whether a response is late only because the node or the runner waited for a CPU.
    /// If so, records a ViolationKind::Starved warning.
    pub(super) fn report_if_starved(&mut self, node: NodeId, sent_at: Time) -> bool {
        let Some(usage) = self.cpu_usage_since(node, sent_at) else { return false };
        let latency = self.now().since(sent_at);
        let cpu_wait = Span::from_nanos((usage.cpu_wait + usage.runner_cpu_wait).as_nanos() as u64);
        let was_starved = latency <= self.timeout + cpu_wait;

        if was_starved {
            let text = format!(
                "answers after {latency}, but the node or rumormill waited for a CPU for {cpu_wait} of that time; this machine is too busy for \
                 the run: run fewer nodes, or add --virtual"
            );
            self.report_violation(node, ViolationKind::Starved, text);
        }
        was_starved
    }

    /// Parses and validates a line that a node has printed, and routes the message to a client, a node or a
    /// service.
    fn handle_line(&mut self, node: NodeId, line: &[u8], permit: Permit) {
        log_message(self.log_sink.as_deref(), self.now(), LineKind::Sent, node, line);
        let ParsedMessage { src, dest, body, warnings } = match parse_line(line, node, &self.members) {
            Ok(message) => message,
            Err((kind, text)) => return self.report_violation(node, kind, text),
        };

        for (kind, text) in warnings {
            self.report_violation(node, kind, text);
        }

        if let Err((kind, text)) = self.open_requests.check_sender(src, line) {
            return self.report_violation(node, kind, text);
        }

        match (src, dest) {
            (_, Address::Client(client)) => self.handle_reply(node, client, &body.text),
            (Address::Node(_), Address::Node(dst)) => {
                if self.run_started_at.get().is_none() && self.host(dst).stage == StartupStage::AwaitsInit {
                    let text = format!(
                        "sends to {dst}, which has not answered init yet; send nothing to peers before `topology` or the first request"
                    );
                    self.report_violation(node, ViolationKind::TalksEarly, text);
                }
                self.send(node, src, dst, body, permit);
            }
            (Address::Node(src), Address::Service(service)) => self.ask_service(src, service, body, permit),
            (Address::Client(_) | Address::Service(_), Address::Node(dst)) => {
                self.send(node, src, dst, body, permit)
            }
            // The node forwards a client's request to a service. The service's response goes to the client.
            (Address::Client(client), Address::Service(service)) => {
                let caller = CLIENT_CALLER_ID_OFFSET.wrapping_add(client.0);
                if let Some(response) = self.call_service(service, caller, &body) {
                    self.handle_reply(node, client, &response.text);
                }
            }
            (Address::Service(_), Address::Service(_)) => {}
        }
    }
}
