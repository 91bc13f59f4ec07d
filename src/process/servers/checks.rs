//! Runs the checks of a system file one after the other, when the system has recovered, and turns their output into a problem.

use rumormill_core::internal::{ProblemKind, WarningKind, WarningTopic, clean_log_line, decode_log_line};

use super::agenda::EventId;
use super::demands::Listing;
use super::host_shell::{HostShell, SPARE_HOST, describe_start_error};
use super::identity::{list_data_words, to_identity};
use super::readiness::MAX_WAIT;
use super::scripts::{Scripts, advise_on_shell_status};
use super::survivors::MAX_WAIT_BESIDE_FROZEN;
use super::tasks::TaskEnd;
use super::{Event, Servers};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::rounded::format_span;
use crate::base::text::{printable, truncate_chars};
use crate::base::time::{Span, Time};
use crate::deployment::{Check, Demand};
use crate::process::external_node::{Body, NodeContext};
use crate::process::history_lines::to_history_lines;
use crate::process::line::shorten_line;
use crate::process::system::Task;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::nodes::{CheckFailure, CheckProgress};
use crate::process::virtual_time::stepped_process::StepInput;
use crate::report::error_lines::{exit_cause, find_error, is_frame};
use crate::workload::{Entry, Phase, Problem};

/// Virtual time between two looks at whether a check has ended.
const POLL_INTERVAL: Span = Span::from_millis(50);

/// Virtual time before replicas that differ are first compared again. It grows with the time that they have differed.
const FIRST_COMPARISON_DELAY: Span = Span::from_millis(500);

/// Maximum length of a check's sentence, in characters.
const MAX_SENTENCE_CHARS: usize = 500;

/// The word with which a line of a check's output cites operations.
const CITE: &str = "cite";

/// How the output of md5sum, sha1sum, sha256sum, sha512sum and cksum begins if their input is empty.
const CHECKSUMS_OF_NOTHING: [&str; 5] =
    ["d41d8cd98f00", "da39a3ee5e6b", "e3b0c44298fc", "cf83e1357eef", "4294967295 0"];

/// Words with which a program in a pipe says on stderr that it has failed.
const ERROR_WORDS: [&str; 5] = ["error", "fatal", "failed", "refused", "no such"];

/// How far the checks of a run have got.
#[derive(Default)]
pub(super) struct Checks {
    /// The history, as the checks read it.
    history: Option<String>,
    /// The time before which no check begins.
    pub(super) waits_until: Time,
    /// Whether the scenario has only some of the requests of its load.
    pub(super) is_load_shrunk: bool,
    /// When the present check first began, and when its latest attempt did.
    begun: Option<(Time, Time)>,
    /// The hosts of the present attempt, each with its result once it has one.
    results: IndexMap<NodeId, Option<TaskEnd>>,
    /// How the present check has failed while frozen clients still had their connections. It then runs once more.
    first_failure: Option<(NodeId, TaskEnd)>,
    /// The nodes whose allowed exits have spoilt the present attempt. It is repeated when they are ready.
    interrupted_by: Vec<NodeId>,
    /// The shell on the host of checks, and its next wake-up.
    shell: Option<HostShell>,
    wake_up: Option<EventId>,
}

impl Servers {
    /// Returns the first check that has not passed yet, with its name.
    fn present_check(&self) -> Option<(&'static String, &'static Check)> {
        self.deployment.checks.get_index(self.run.incidents.passed_checks.len())
    }

    pub(super) fn continue_checks(&mut self, history: &[Entry<Body, Body>], now: Time) -> CheckProgress {
        if now < self.checks.waits_until {
            return CheckProgress::Waits(self.checks.waits_until);
        }
        let Some((name, check)) = self.present_check() else { return CheckProgress::Passed };
        if let Some(template) = check.request() {
            // The judge of the workload reports a final request that has failed. The checks then stay unfinished.
            let Some(listings) = self.list_responses(template, history) else { return CheckProgress::Passed };
            match self.judge_listings(name, check, &listings, history) {
                Ok(doubt) => self.pass_check(name, doubt),
                Err(failure) => return CheckProgress::Failed(*failure),
            }
            return CheckProgress::Waits(now);
        }
        if self.checks.history.is_none()
            && let Some(time) = self.delay_first_check(history, now)
        {
            return CheckProgress::Waits(time);
        }
        let Some((first_begun, begun)) = self.checks.begun.filter(|_| !self.checks.results.is_empty()) else {
            self.checks
                .history
                .get_or_insert_with(|| to_history_lines(&self.outcomes.with_serving_nodes(history)));
            self.begin_check(check, now);
            return CheckProgress::Waits(now + POLL_INTERVAL);
        };
        let fail = |text: String, identity: String, hosts: &[NodeId], cited: Vec<usize>| {
            let nodes = hosts.iter().copied().filter(|host| *host != SPARE_HOST).collect();
            let problem = Problem::new(ProblemKind::Check.with_detail(&printable(name)), text);
            CheckProgress::Failed(CheckFailure { problem, identity, cited, nodes })
        };
        let place = |host: NodeId| {
            if check.on.is_some() && host != SPARE_HOST { format!("on {host}, ") } else { String::new() }
        };
        if let Some((&host, _)) = self.checks.results.iter().find(|(_, result)| result.is_none()) {
            if now >= begun + MAX_WAIT_BESIDE_FROZEN {
                self.release_frozen(now);
            }
            if now < begun + MAX_WAIT {
                return CheckProgress::Waits(now + POLL_INTERVAL);
            }
            return fail(
                format!("{}the check did not end within {}", place(host), format_span(MAX_WAIT)),
                "did not end".to_owned(),
                &[host],
                Vec::new(),
            );
        }
        if let Some(&node) = self.checks.interrupted_by.first() {
            if now >= first_begun + MAX_WAIT {
                let text = format!(
                    "the check did not end within {}, because the server of {node} exited",
                    format_span(MAX_WAIT)
                );
                return fail(text, "did not end".to_owned(), &[node], Vec::new());
            }
            if self.checks.interrupted_by.iter().all(|node| self.nodes[node.index()].is_ready) {
                self.checks.interrupted_by.clear();
                self.checks.results.clear();
            }
            return CheckProgress::Waits(now + POLL_INTERVAL);
        }
        let results: Vec<(NodeId, TaskEnd)> =
            self.checks.results.drain(..).filter_map(|(host, end)| Some((host, end?))).collect();
        let first_failure = self.checks.first_failure.take();
        if let Some(failure) = results.iter().find(|(_, end)| end.status != 0) {
            // A check that cites operations has reached the servers, or does not need them.
            if self.has_frozen_clients() && parse_findings(check, &failure.1, history.len()).cited.is_empty()
            {
                self.release_frozen(now);
                self.checks.first_failure = Some(failure.clone());
                return CheckProgress::Waits(now + POLL_INTERVAL);
            }
            let (host, end) = first_failure.as_ref().unwrap_or(failure);
            let Findings { sentence, cause, cited, is_complete } = parse_findings(check, end, history.len());
            if !is_complete {
                self.run.incidents.add_quote("The check printed".to_owned(), end.last_lines());
            }
            let identity = to_identity(&cause, &list_data_words(history));
            return fail(place(*host) + &sentence, identity, &[*host], cited);
        }
        if let Some((_, end)) = first_failure {
            let sentence = parse_findings(check, &end, history.len()).sentence;
            let text = format!(
                "the check {} passed only in a second attempt, after old clients were killed. First it said: {sentence}",
                printable(name)
            );
            let problem = Problem::new(ViolationKind::UnsteadyCheck, text);
            return CheckProgress::Failed(CheckFailure {
                problem,
                identity: printable(name),
                cited: Vec::new(),
                nodes: Vec::new(),
            });
        }
        if let Some((text, hosts)) = find_difference(&results).filter(|_| check.equal) {
            // A replica may only be behind.
            let deadline = first_begun + self.settle.max(FIRST_COMPARISON_DELAY);
            if begun >= deadline {
                return fail(text, "the replicas differ".to_owned(), &hosts, Vec::new());
            }
            self.checks.waits_until = deadline.min(now + now.since(first_begun).max(FIRST_COMPARISON_DELAY));
        } else {
            let mut doubt =
                explain_empty_pass(check, &results).map(|words| format!("may prove nothing: {words}"));
            for (host, end) in &results {
                match self.judge_listings(name, check, &[Listing::of_command(*host, end)], history) {
                    Ok(other) => doubt = doubt.or(other),
                    Err(failure) => {
                        self.run
                            .incidents
                            .add_quote("The stderr of the check ends with".to_owned(), end.stderr.clone());
                        return CheckProgress::Failed(*failure);
                    }
                }
            }
            self.pass_check(name, doubt);
        }
        CheckProgress::Waits(now)
    }

    pub(super) fn is_running_check(&self, node: NodeId) -> bool {
        self.checks.results.get(&node).is_some_and(Option::is_none)
    }

    /// Lets the present check run again after an allowed exit of a server, which also ends the tasks of its node.
    pub(super) fn interrupt_check(&mut self, node: NodeId) {
        if self.checks.history.is_none() || self.present_check().is_none() {
            return;
        }

        self.checks.results.entry(node).and_modify(|result| *result = Some(TaskEnd::default()));
        self.checks.interrupted_by.push(node);
        let server = &mut self.nodes[node.index()];
        server.is_awaited = !server.has_left;
    }

    /// Goes on to the next check. `doubt` says why this one proves little, in words that follow its name.
    fn pass_check(&mut self, name: &'static String, doubt: Option<String>) {
        if let Some(words) = doubt {
            let text = format!("the check {} {words}", printable(name));
            self.run.check_warnings.push((text, WarningKind::about(WarningTopic::LeftOut, name)));
        }
        self.run.incidents.passed_checks.push(name);
        self.checks.begun = None;
    }

    /// Returns until when the first check waits for work that is late: requests that had to wait for their client, and actions.
    fn delay_first_check(&self, history: &[Entry<Body, Body>], now: Time) -> Option<Time> {
        let late =
            history.iter().filter(|entry| entry.phase == Phase::Storm && entry.invoked.at > self.storm_end);
        let settled = late.map(|entry| entry.completed.at).fold(self.storm_end, Time::max) + self.settle;
        let has_task = |node: NodeId| self.nodes[node.index()].running_task_count > 0 && !self.is_gone(node);
        if now < settled {
            Some(settled)
        } else {
            (now < settled + MAX_WAIT && self.run.members.iter().any(has_task)).then(|| now + POLL_INTERVAL)
        }
    }

    fn begin_check(&mut self, check: &Check, now: Time) {
        let list_running = |role| {
            let mut nodes = self.deployment.nodes_of(role, &self.run.members);
            nodes.retain(|node| !self.is_gone(*node));
            nodes
        };
        let hosts = match &check.on {
            Some(name) => list_running(self.deployment.find_role(Some(name))),
            None if self.has_clients_on_nodes() => {
                list_running(self.deployment.served_role()).into_iter().take(1).collect()
            }
            None => vec![SPARE_HOST],
        };
        self.checks.begun = Some((self.checks.begun.map_or(now, |(first, _)| first), now));
        for &host in &hosts {
            self.checks.results.insert(host, None);
            self.agenda.add(
                now,
                if host == SPARE_HOST { Event::BeginCheck } else { Event::Task(host, Task::Check) },
            );
        }
        if hosts.is_empty() {
            self.fail_check(SPARE_HOST, "has no node to run on, because all have exited or are down");
        }
    }

    /// Returns the script with which a host runs the present check.
    pub(super) fn check_script(&self) -> String {
        let command = self.present_check().and_then(|(_, check)| check.command()).map_or(":", String::as_str);
        Scripts::for_check(command, self.checks.history.as_deref().unwrap_or_default())
    }

    pub(super) fn end_check(&mut self, host: NodeId, end: TaskEnd, ctx: &NodeContext<'_>) {
        let Some((name, _)) = self.present_check() else { return };
        // The report has the check's sentence, so a diagram need not.
        let log = crate::process::stderr::Destination { queue: None, ..self.remark_destination(ctx) };
        super::write_to_log(
            log,
            &format_args!("check {}", printable(name)),
            end.last_lines().join("\n").as_bytes(),
        );
        self.checks.results.insert(host, Some(end));
    }

    /// Ends a check that could not run. `words` follow "the check".
    fn fail_check(&mut self, host: NodeId, words: &str) {
        let end = TaskEnd { status: 1, stderr: vec![format!("the check {words}")], ..TaskEnd::default() };
        self.checks.results.insert(host, Some(end));
    }

    fn read_clocks_of_check(&self, now: Time) -> ClockReading {
        ClockReading::correct(now + self.run.boot_time.unwrap_or_default())
    }

    /// Begins the present check on the host of checks.
    pub(super) fn begin_check_on_host(&mut self, ctx: &NodeContext<'_>) {
        let (machines, clocks) = (&self.machines, self.read_clocks_of_check(ctx.host_time()));
        if let (None, Some(disks)) = (&self.checks.shell, &machines.disks) {
            match HostShell::start(
                machines.pool,
                machines.incarnation(SPARE_HOST, 0),
                disks,
                machines.host.clone(),
                clocks,
            ) {
                Ok(shell) => self.checks.shell = Some(shell),
                Err(error @ crate::process::StartError::NotStarted(_)) => {
                    return self.report_start_error(error, ctx);
                }
                Err(error) => return self.fail_check(SPARE_HOST, &describe_start_error(error)),
            }
        }
        let node = self
            .list_served()
            .first()
            .copied()
            .unwrap_or(self.deployment.first_node(self.deployment.served_role()));
        let script = format!("{}\n{}", self.scripts.export_variables(node), self.check_script());
        self.step_check_host(StepInput::Script(&script), ctx);
    }

    pub(super) fn step_check_host(&mut self, input: StepInput<'_>, ctx: &NodeContext<'_>) {
        let (now, clocks) = (ctx.host_time(), self.read_clocks_of_check(ctx.host_time()));
        let Some(shell) = &mut self.checks.shell else { return };
        let step = match shell.step(clocks, input) {
            Ok(step) => step,
            Err(words) => {
                self.checks.shell = None;
                return self.fail_check(SPARE_HOST, &words);
            }
        };
        for (receiver, packet) in step.packets {
            self.schedule_packet(SPARE_HOST, receiver, packet, now);
        }
        let wake_up = step.wake_up.map(|delay| self.agenda.add(now + delay, Event::WakeCheck));
        if let Some(earlier) = std::mem::replace(&mut self.checks.wake_up, wake_up) {
            self.agenda.withdraw(earlier);
        }
        if let Some(end) = step.ended_task {
            self.end_check(SPARE_HOST, end, ctx);
        }
    }
}

/// What a check that fails has said.
struct Findings {
    sentence: String,
    /// The whole sentence, and the error of a stack trace on stderr: a check may print a line, and then crash.
    cause: String,
    /// The positions of the cited operations in the history.
    cited: Vec<usize>,
    /// Whether the rest of its output adds nothing to a report.
    is_complete: bool,
}

fn parse_findings(check: &Check, end: &TaskEnd, operation_count: usize) -> Findings {
    let (mut cited, mut others) = (Vec::new(), Vec::new());
    // With a demand, stdout is data, and does not say why the command has failed.
    let stdout = if matches!(check.demand, Demand::Nothing) { &end.stdout[..] } else { &[] };
    for line in stdout.iter().map(|line| decode_log_line(line)) {
        let parse_ids = |ids: &str| -> Option<Vec<usize>> {
            let ids = ids.split([' ', '\t', '\r', ',', '[', ']']).filter(|id| !id.is_empty());
            ids.map(|id| id.parse().ok().filter(|id| *id < operation_count)).collect()
        };
        match line.strip_prefix(CITE).and_then(parse_ids) {
            Some(ids) => cited.extend(ids),
            None => others.push(line),
        }
    }
    let advice = check.command().and_then(|command| advise_on_shell_status(command, end.status));
    let words = match (others.first().cloned().or_else(|| exit_cause(&end.stderr)), advice) {
        (Some(words), None) => words,
        (_, advice) => format!("the check exited with status {}{}", end.status, advice.unwrap_or_default()),
    };
    let sentence = printable(&truncate_chars(words.trim(), MAX_SENTENCE_CHARS));
    let cause = match find_error(&end.stderr) {
        Some(index)
            if cited.is_empty()
                && end.stderr.iter().any(|line| is_frame(line) || line.starts_with("Traceback")) =>
        {
            format!("{} {}", clean_log_line(&words), end.stderr[index])
        }
        Some(_) | None => clean_log_line(&words),
    };
    Findings {
        sentence,
        cause,
        is_complete: !cited.is_empty() || others.len() + end.stderr.len() <= 1,
        cited,
    }
}

/// Says why a check that has passed could not have failed. A pipe has the status of its last command, and so hides the errors of others.
fn explain_empty_pass(check: &Check, results: &[(NodeId, TaskEnd)]) -> Option<String> {
    let (first_host, first) = results.first()?;
    let quote = |line: &str| format!("`{}`", shorten_line(line.as_bytes()));
    let is_missing_command = |line: &&String| {
        line.ends_with(": command not found") || (line.contains("sh: ") && line.ends_with(": not found"))
    };
    if let Some(line) = results.iter().flat_map(|(_, end)| &end.stderr).find(is_missing_command) {
        return Some(format!(
            "it passed, but printed {}; install that program, or correct its path",
            quote(line)
        ));
    }
    let is_error = |line: &&String| ERROR_WORDS.iter().any(|word| line.to_lowercase().contains(word));
    if matches!(check.demand, Demand::Prints(_))
        && let Some(line) = results.iter().flat_map(|(_, end)| &end.stderr).find(is_error)
    {
        return Some(format!("it printed what it should, but stderr has {}", quote(line)));
    }
    if !check.equal {
        return None;
    }
    if results.len() == 1 {
        return Some(format!("it ran only on {first_host}, so there was nothing to compare"));
    }

    let is_empty_checksum =
        |line: &Vec<u8>| CHECKSUMS_OF_NOTHING.iter().any(|start| line.starts_with(start.as_bytes()));
    let output = if first.stdout.is_empty() {
        "nothing"
    } else if first.stdout.iter().all(is_empty_checksum) {
        "the checksum of nothing"
    } else if results.iter().all(|(_, end)| find_error(&end.stderr).is_some()) {
        "an error"
    } else {
        return None;
    };
    let cause = exit_cause(&first.stderr).map(|line| format!("; stderr has {}", quote(&line)));
    Some(format!("it printed {output} on all nodes{}", cause.unwrap_or_default()))
}

/// Describes the first line in which a host's output differs from the first host's. Also returns both hosts.
fn find_difference(results: &[(NodeId, TaskEnd)]) -> Option<(String, [NodeId; 2])> {
    let ((first, expected), others) = results.split_first()?;
    let (other, end) = others.iter().find(|(_, end)| end.stdout != expected.stdout)?;
    let index = (0..).find(|index| end.stdout.get(*index) != expected.stdout.get(*index))?;
    let quote = |end: &TaskEnd| {
        end.stdout.get(index).map_or("missing".to_owned(), |line| format!("`{}`", shorten_line(line)))
    };
    let text = format!(
        "the replicas differ: line {} is {} on {first}, but {} on {other}",
        index + 1,
        quote(expected),
        quote(end)
    );
    Some((text, [*first, *other]))
}
