//! The probes that end a run of servers: each server must be ready and stay up, and each node must answer
//! each type of request.
//!
//! Probes know no workload, and decide nothing: they collect an [`Ending`] for the rule of recovery.
//! They follow the user's checks, which therefore never see a request twice.
//!
//! If a request has no `$ID`, its probe is an exact copy, which the server may not expect. So after such a
//! copy, forbidden log lines are ignored, and an exit gives only a warning.

use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, Problem};
use rumormill_node::base::rounded::{format_span, format_time};
use rumormill_node::base::text::printable;
use rumormill_node::id::{NodeId, abbreviate_nodes};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::warnings::WarningKind;

use super::survivors::StuckClient;
use super::{Examiner, Stopped};
use crate::deployment::http::HttpRequest;
use crate::process::Body;
use crate::process::line::shorten_line;
use crate::process::servers::http_errors::describe_http_error;
use crate::process::servers::readiness::{await_unless_ready, describe_unready, require_ready_again};
use crate::process::servers::recovery::{
    Answers, Attempt, Baseline, Doubt, DownServer, Ending, FaultyTime, Reply, RequestType, Severity, Symptom,
    find_rejection, judge,
};
use crate::process::servers::survivors::MAX_WAIT_BESIDE_FROZEN;
use crate::process::system::ClientKind;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::{
    CheckFailure, ControlHistory, ControlPlan, Outlook, TimedFailure,
};
use crate::process::virtual_time::patience::stretch_pause;

/// Virtual time for which probes are repeated at least. One that can only give a warning gets no more.
const MIN_PROBE_TIME: Span = Span::from_secs(10);

/// Pause after the first round of probes. It doubles with each further one.
const FIRST_PAUSE: Span = Span::from_millis(100);

/// The pause at which that doubling ends.
const LONG_PAUSE: Span = Span::from_secs(5);

/// Virtual time between the first looks at whether the servers are ready.
const POLL_INTERVAL: Span = Span::from_millis(10);

/// Maximum number of times that a run without faults repeats a request on one node.
const MAX_CONTROL_REPEATS: usize = 200;

/// What the probes have found so far.
struct Probed {
    ending: Ending,
    /// `None` until a run without faults was needed.
    control: Option<Baseline>,
    stuck_clients: Vec<StuckClient>,
}

impl Probed {
    fn judge(&self) -> Vec<Doubt> {
        let answers = &self.ending.answers;
        match (&self.control, answers.faults) {
            (Some(baseline), _) => judge(&self.ending, baseline),
            (None, Some(_)) => judge(&self.ending, &Baseline::before_faults(answers)),
            (None, None) => judge(&self.ending, &Baseline::of_run(answers)),
        }
    }
}

impl Examiner<'_, '_> {
    pub(super) fn run_probes(&mut self) -> Result<(), Stopped> {
        let ending = Ending {
            answers: Answers::new(Vec::new(), Vec::new(), None),
            down_servers: Vec::new(),
            stuck_clients: Vec::new(),
            must_clients_recover: self.deployment.clients.must_recover,
            has_lasting_faults: self.has_lasting_faults(),
            is_load_shrunk: self.servers().checks.is_load_shrunk,
            templates: self.deployment.clients.list_kinds(),
        };

        let mut probed = Probed { ending, control: None, stuck_clients: Vec::new() };

        let outcome = self.collect_ending(&mut probed);
        let exit = self.servers().site.duplicates.first_exit.take();
        if let Some(words) = exit {
            let text = format!(
                "not checked: whether all nodes work again. A probe repeated an earlier request, and {words}"
            );
            self.result.doubts.push((text, WarningKind::of(&"exit after a duplicate")));
            return Ok(());
        }

        outcome?;

        for doubt in probed.judge() {
            self.report(doubt, &probed);
        }
        Ok(())
    }

    /// Asks servers, nodes and clients in turn.
    /// It ends at the first of them that fails, since the others depend on it.
    fn collect_ending(&mut self, probed: &mut Probed) -> Result<(), Stopped> {
        let has_failed =
            |probed: &Probed| probed.judge().iter().any(|doubt| doubt.severity > Severity::Warning);
        probed.ending.down_servers = self.await_servers(&probed.ending)?;
        if has_failed(probed) || self.servers().clients.kind != ClientKind::Lines {
            return Ok(());
        }

        probed.ending.answers = self.begin_requests();
        self.probe_nodes(probed)?;
        if has_failed(probed) {
            return Ok(());
        }

        probed.stuck_clients = self.find_stuck_client(&probed.ending)?.into_iter().collect::<Vec<_>>();
        probed.ending.stuck_clients = probed.stuck_clients.iter().map(|client| client.number).collect();
        Ok(())
    }

    fn has_lasting_faults(&self) -> bool {
        // Any role may need any other, and the limits of a network also lie between roles of one node each.
        let mut whole = self.run.past.clone();
        whole.members = self.run.scenario.members();
        whole.excuses_outage(self.run.scenario)
            || self.deployment.role_ids().any(|role| self.run.excuses_role(role, self.deployment))
    }

    /// Waits until each server is ready once more, and has stayed up. Returns those that have not.
    fn await_servers(&mut self, ending: &Ending) -> Result<Vec<DownServer>, Stopped> {
        let start = self.now();
        let mut nodes = self.servers().readiness.first_nodes.clone();
        nodes.retain(|node| {
            !self.servers().site.is_gone(*node) && !self.run.may_stay_unready(*node, self.deployment)
        });

        self.watch_quitting_servers(&nodes);
        for node in &nodes {
            require_ready_again(&mut self.servers().site, *node, start);
        }

        loop {
            let now = self.now();
            let mut guard = self.servers();
            let servers = &mut *guard;
            let unready = servers.readiness.list_unready(&servers.site);
            nodes.retain(|node| unready.contains(node) || servers.exits.crashes.is_watched(*node, now));
            if nodes.is_empty() {
                servers.site.timeline.note_recovery_since(start, now);
                return Ok(Vec::new());
            }

            let down: Vec<_> = nodes
                .iter()
                .map(|node| DownServer { node: *node, may_exit: servers.site.role_of(*node).may_exit })
                .collect();
            let is_only_warning = ending.has_lasting_faults || down.iter().all(|server| server.may_exit);
            if now >= start + if is_only_warning { MIN_PROBE_TIME } else { self.patience.limit } {
                // A server that is up again after one crash has done all that time allowed.
                let is_down = |node: NodeId| {
                    unready.contains(&node) || servers.exits.crashes.count_crashes_since(node, start) > 1
                };
                return Ok(down.into_iter().filter(|server| is_down(server.node)).collect());
            }

            if now >= start + MAX_WAIT_BESIDE_FROZEN && nodes.iter().any(|node| unready.contains(node)) {
                servers.clients.release_frozen(&mut servers.site, now);
            }

            for node in &nodes {
                await_unless_ready(&mut servers.site, *node, now);
            }

            drop(guard);
            self.pause(stretch_pause(POLL_INTERVAL, now.since(start)))?;
        }
    }

    /// Lets the exits with status 0 of a server count as crashes, if it keeps exiting since the faults, and
    /// its role stays up without them.
    fn watch_quitting_servers(&self, nodes: &[NodeId]) {
        let Some(faults) = self.find_faulty_time(Time::ZERO) else { return };
        let mut quitting = nodes.to_vec();
        quitting.retain(|node| self.servers().exits.crashes.has_begun_to_quit(*node, faults.start));
        if quitting.is_empty() {
            return;
        }

        let plan = ControlPlan { requests: Vec::new(), repeat_count: 0 };
        let Some(control) = self.run.run_control(&plan) else { return };
        let role_of = |node: NodeId| self.deployment.role_of(node);
        for node in quitting {
            if control.exited.iter().all(|other| role_of(*other) != role_of(node)) {
                self.servers().exits.crashes.require_to_stay_up(node);
            }
        }
    }

    /// Returns the answers of the run so far, and prepares the servers for requests that may be duplicates.
    fn begin_requests(&mut self) -> Answers {
        let servers = self.servers();
        // A correct server may log an error about a request that comes twice.
        if let Some(patterns) = &servers.site.log_patterns {
            patterns.close();
        }

        let history = self.cluster.history();
        let mut attempts = Vec::new();
        for (position, served) in servers.clients.outcomes.with_serving_nodes(&history).iter().enumerate() {
            let attempt = Attempt::of_run(position, served);
            let asked = history[position].node;
            if asked != served.node {
                let words = "was not served".to_owned();
                attempts.push(Attempt { node: asked, reply: Reply::Failed, words, ..attempt.clone() });
            }
            attempts.push(attempt);
        }

        let answers = Answers::new(
            attempts,
            servers.site.list_reachable(),
            self.find_faulty_time(servers.site.timeline.healed_at),
        );

        if answers.omitted_count > 0 {
            let text = format!(
                "not checked: whether {} more types of requests work in the end; use fewer types",
                answers.omitted_count
            );
            self.result.doubts.push((text, WarningKind::of(&"too many types")));
        }
        answers
    }

    /// `healed_at` is the real end of the stops and actions that have outlasted their faults.
    fn find_faulty_time(&self, healed_at: Time) -> Option<FaultyTime> {
        let past = &self.run.past;
        let mut periods: Vec<_> = past.faults.iter().map(|fault| fault.period(past.storm_end)).collect();
        if past.has_deviations {
            periods.push((Time::ZERO, past.storm_end));
        }
        let start = periods.iter().map(|(start, _)| *start).min()?;
        let end = periods.iter().map(|(_, end)| *end).max()?;
        Some(FaultyTime { start, end: end.min(past.storm_end).max(healed_at) })
    }

    /// Repeats requests in rounds, until no doubt about a node is left or its time is over.
    fn probe_nodes(&mut self, probed: &mut Probed) -> Result<(), Stopped> {
        let start = self.now();
        let deadline = start + self.patience.limit;
        let mut pause = FIRST_PAUSE;
        for round in 0.. {
            let round_start = self.now();
            self.ask_round(&mut probed.ending.answers, round, deadline)?;
            let is_brief = round_start < deadline.min(start + MIN_PROBE_TIME);
            if !is_brief && probed.control.is_none() && self.run.has_faults() {
                probed.control = self.run_control(probed);
            }

            let doubts = probed.judge();
            let worst =
                doubts.iter().find(|doubt| doubt.symptom != Symptom::DownServer).map(|doubt| doubt.severity);
            match worst {
                None => {
                    self.servers().site.timeline.note_recovery_since(start, round_start);
                    break;
                }
                Some(Severity::Warning) if !is_brief => break,
                Some(_) if round_start >= deadline => break,
                Some(_) => {}
            }

            // A node that serves must show a series of successes, which needs no pauses.
            let is_serving = |doubt: &Doubt| match doubt.symptom {
                Symptom::SilentNode(index) | Symptom::UnservedType(index) | Symptom::Unproven(index) => {
                    doubt.nodes.iter().all(|node| probed.ending.answers.types[index].is_serving(*node))
                }
                Symptom::NeverServed(_) => false,
                Symptom::DownServer | Symptom::StuckClient(_) => true,
            };

            if doubts.iter().all(is_serving) {
                continue;
            }

            let until_deadline = deadline.since(self.now());
            self.pause(stretch_pause(pause, self.now().since(start)).min(until_deadline))?;
            pause = (pause + pause).min(LONG_PAUSE);
        }
        Ok(())
    }

    fn ask_round(&mut self, answers: &mut Answers, round: usize, deadline: Time) -> Result<(), Stopped> {
        // A correct node may need longer than the timeout of the load.
        let base = self.run.scenario.timeout;
        let extended = Span::from_nanos(base.as_nanos().saturating_mul(round as u64 + 1));
        let mut has_replaced_clients = false;
        for index in 0..answers.types.len() {
            let nodes = answers.list_unproven_nodes(&answers.types[index]);
            let requests = &mut answers.types[index];
            let Some(first) = requests.find_failing_node(&nodes).or(nodes.first().copied()) else { continue };
            if !std::mem::replace(&mut has_replaced_clients, true) {
                self.with_servers(|servers| {
                    servers.clients.replace_failed_processes(&mut servers.site, self.now())
                });
            }

            let timeout = extended.min(deadline.since(self.now())).max(base);
            self.announce(requests);
            let first_position = self.cluster.history().len();
            let entries = self.ask(&requests.choose_request(first, round), &nodes, timeout)?;
            for (entry, position) in entries.iter().zip(first_position..) {
                requests.add(Attempt::of_probe(position, entry));
            }
        }
        Ok(())
    }

    /// Tells the servers that requests of this type follow.
    /// A load may promise unique ids, so a correct program may die of a duplicate.
    pub(super) fn announce(&self, requests: &RequestType) {
        self.servers().site.duplicates.are_possible |= !requests.is_repeatable;
    }

    /// Runs the scenario without its faults, if the verdict depends on what it does then.
    fn run_control(&self, probed: &Probed) -> Option<Baseline> {
        let answers = &probed.ending.answers;
        if probed.judge().iter().all(|doubt| doubt.severity == Severity::Warning) {
            return None;
        }

        let find_failing_request = |requests: &RequestType| {
            let node = requests.find_failing_node(&answers.list_unproven_nodes(requests))?;
            Some(requests.choose_known_request(node).clone())
        };

        let plan = ControlPlan {
            requests: answers.types.iter().filter_map(find_failing_request).collect(),
            // The faults may have left a stock or a queue emptier, by at most one for each such request.
            repeat_count: (2 + answers.count_differing_requests()).min(MAX_CONTROL_REPEATS),
        };

        // If that run breaks, what has worked in this one must do.
        let Some(ControlHistory { run, probes, .. }) = self.run.run_control(&plan) else {
            return Some(Baseline::before_faults(answers));
        };

        let of_run = run.iter().enumerate().map(|(position, entry)| Attempt::of_run(position, entry));
        let of_probes =
            probes.iter().zip(run.len()..).map(|(entry, position)| Attempt::of_probe(position, entry));
        Some(Baseline::of_run(&Answers::new(of_run.chain(of_probes).collect(), answers.nodes.clone(), None)))
    }

    /// Runs the checks, whose commands may change the state, and then repeats each request of the plan.
    pub(super) fn follow_plan(&mut self, plan: &ControlPlan) -> ControlHistory {
        let run: Vec<Entry<Body, Body>> =
            self.servers().clients.outcomes.with_serving_nodes(&self.cluster.history());

        // A program that dies of a duplicate ends the probes, and the history shows that as a failure.
        _ = self.list_passing_checks(Time::ZERO).and_then(|_| {
            let answers = self.begin_requests();
            for requests in &answers.types {
                self.announce(requests);
            }
            plan.requests
                .iter()
                .try_for_each(|request| self.exhaust(request, &answers.nodes, plan.repeat_count))
        });

        let exited = self.servers().exits.crashes.list_exited();
        ControlHistory { probes: self.cluster.history()[run.len()..].to_vec(), run, exited }
    }

    /// Repeats a request on each node until it fails there, also after a pause.
    fn exhaust(&mut self, request: &Body, nodes: &[NodeId], repeat_count: usize) -> Result<(), Stopped> {
        let mut serving = nodes.to_vec();
        for _ in 0..repeat_count {
            let mut failing = self.list_failing_nodes(request, &serving)?;
            if !failing.is_empty() {
                // The pace of the probes may have met a limit on the rate.
                self.pause(LONG_PAUSE)?;
                failing = self.list_failing_nodes(request, &failing)?;
            }

            serving.retain(|node| !failing.contains(node));
            if serving.is_empty() {
                break;
            }
        }
        Ok(())
    }

    fn list_failing_nodes(&mut self, request: &Body, nodes: &[NodeId]) -> Result<Vec<NodeId>, Stopped> {
        self.with_servers(|servers| servers.clients.replace_failed_processes(&mut servers.site, self.now()));
        let entries = self.ask(request, nodes, self.run.scenario.timeout)?;
        Ok(entries.iter().filter(|entry| Reply::of(entry) != Reply::Served).map(|entry| entry.node).collect())
    }

    /// Records a doubt as a failure or as a warning.
    fn report(&mut self, doubt: Doubt, probed: &Probed) {
        let answers = &probed.ending.answers;
        let mut failure = match doubt.symptom {
            Symptom::DownServer => self.describe_down_servers(&doubt),
            Symptom::SilentNode(index) | Symptom::UnservedType(index) | Symptom::Unproven(index) => {
                self.describe_unserved(&doubt, &answers.types[index], answers.nodes.len())
            }
            Symptom::NeverServed(index) => self.describe_never_served(&doubt, &answers.types[index]),
            Symptom::StuckClient(number) => {
                let Some(client) = probed.stuck_clients.iter().find(|client| client.number == number) else {
                    return;
                };
                client.to_failure(doubt.severity, self.patience)
            }
        };

        if doubt.severity > Severity::Warning {
            return self.result.failures.push(TimedFailure::now(failure, self.cluster));
        }
        if probed.ending.has_lasting_faults {
            failure.problem.text.insert_str(0, "perhaps because of lasting faults: ");
        }

        self.result
            .doubts
            .push((failure.problem.text, WarningKind::of(&(failure.problem.kind, failure.identity))));
    }

    fn describe_down_servers(&self, doubt: &Doubt) -> CheckFailure {
        let node = doubt.nodes[0];
        let servers = &mut *self.servers();
        let limit = match doubt.severity {
            Severity::Warning => format_span(MIN_PROBE_TIME),
            Severity::Unknown | Severity::Failure => self.patience.name_limit(),
        };
        let (mut words, logs) = describe_unready(&servers.site, &doubt.nodes, &limit);

        if let Some(crashes) = servers.exits.crashes.describe_crashes_since(node, self.run.past.storm_end) {
            words = format!("{node} did not stay up within {limit}: {crashes}");
        } else if servers.site.role_of(node).ready.is_some() {
            words += ". If that command can succeed only during the boot, write one that holds whenever the server is healthy";
        }

        if doubt.severity > Severity::Warning {
            for (heading, lines) in logs {
                servers.site.run.incidents.add_quote(heading, lines);
            }
        }

        CheckFailure {
            problem: Problem::new(ViolationKind::NoLongerReady, format!("at the end of the run, {words}")),
            identity: format!("{} is not ready", self.deployment.role_name(self.deployment.role_of(node))),
            wrong_writes: Default::default(),
            cited: Vec::new(),
            nodes: doubt.nodes.clone(),
            outlook: Outlook::Final,
        }
    }

    fn describe_never_served(&self, doubt: &Doubt, requests: &RequestType) -> CheckFailure {
        let name = shorten_line(requests.name.as_bytes());
        let first = &requests.attempts[0];
        let words = match find_rejection(&self.cluster.history()[first.position]) {
            Some(error) if first.status.is_some() => {
                describe_http_error(self.deployment, &first.request, error)
            }
            Some(_) | None => first.words.clone(),
        };

        let text = format!("no `{name}` succeeded, so the run has not tested it. The first {words}");
        CheckFailure {
            wrong_writes: Default::default(),
            problem: Problem::new(ViolationKind::UnservedType, printable(&text)),
            identity: format!("no {name} succeeded"),
            cited: vec![first.position],
            nodes: doubt.nodes.clone(),
            outlook: Outlook::Final,
        }
    }

    fn describe_unserved(&self, doubt: &Doubt, requests: &RequestType, node_count: usize) -> CheckFailure {
        let name = shorten_line(requests.name.as_bytes());
        let names = abbreviate_nodes(&doubt.nodes);
        let last = requests.find_decisive(doubt.nodes[0]).expect("the node was asked");
        let outcome = format!("at {}, `{name}` still {}", format_time(last.sent), last.words);

        let mut advice = String::new();
        if last.reply != Reply::Refused && node_count > 1 {
            advice = match HttpRequest::from_json(&last.request.text) {
                Some(_) => ". A follower may refuse with a status such as 409 or 421",
                None => ". The client of a follower may answer with error 11",
            }
            .to_owned();
        }

        if doubt.severity > Severity::Warning {
            advice = format!(". {}{advice}", self.patience.advise_on_recovery());
        }

        let (identity, text) = match doubt.symptom {
            // As for a final request that gets no answer, the kind of the problem says it all.
            Symptom::SilentNode(_) => {
                (String::new(), format!("in the end, {names} answered no request: {outcome}{advice}"))
            }
            Symptom::UnservedType(_) if doubt.severity == Severity::Unknown => (
                format!("no answer to {name}"),
                format!(
                    "in the end, {names} answered other requests, but no `{name}`, even without faults: {outcome}{advice}"
                ),
            ),
            Symptom::UnservedType(_) if last.reply.is_decline() => (
                format!("no answer to {name}"),
                format!(
                    "in the end, {names} declined `{name}`, which works without faults: {outcome}{advice}"
                ),
            ),
            Symptom::UnservedType(_) if requests.has_served_probe(last.node) => (
                format!("no answer to {name}"),
                format!(
                    "in the end, {names} kept failing some `{name}`, but not without faults: {outcome}{advice}"
                ),
            ),
            Symptom::UnservedType(_) => (
                format!("no answer to {name}"),
                format!("in the end, {names} answered other requests, but no `{name}`: {outcome}{advice}"),
            ),
            Symptom::Unproven(_)
            | Symptom::NeverServed(_)
            | Symptom::DownServer
            | Symptom::StuckClient(_) => (
                format!("{name} is unproven"),
                format!(
                    "not checked: whether `{name}` works again on {names}: {outcome}, but repeated requests can end so without faults, too"
                ),
            ),
        };

        let last_success = requests.latest_on(doubt.nodes[0]).find(|attempt| attempt.is_served());
        CheckFailure {
            problem: match doubt.severity {
                Severity::Unknown => Problem::new(ViolationKind::Unanswered, text),
                Severity::Warning | Severity::Failure => Problem::new(ProblemKind::Silent, text),
            },
            identity,
            wrong_writes: Default::default(),
            cited: last_success.into_iter().chain([last]).map(|attempt| attempt.position).collect(),
            nodes: doubt.nodes.clone(),
            outlook: Outlook::Final,
        }
    }
}
