//! The probes that end a run of servers: each `ready` must hold, each node must answer each type of request, and clients must recover.
//!
//! Probes know no workload. They repeat requests of the run, and look only at whether an answer comes. They follow the judge and the user's
//! checks, which therefore never see a request twice.

use std::sync::Mutex;

use rumormill_core::internal::{EndedCluster, ProblemKind, WarningKind};

use super::Servers;
use super::survivors::MAX_WAIT_BESIDE_FROZEN;
use crate::base::id::NodeId;
use crate::base::rounded::format_span;
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};
use crate::deployment::Deployment;
use crate::deployment::templates::{RequestId, find_generated_id};
use crate::process::system::ClientKind;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::{CheckError, EndedRun, Probes};
use crate::process::virtual_time::nodes::{CheckFailure, Warnings};
use crate::process::{Body, lock};
use crate::workload::{Entry, Problem};

mod answers;
mod clients;
mod doubts;

pub(super) use answers::MIN_WAIT;
use answers::{Answers, RequestType};
use doubts::{Doubt, Severity};

/// Virtual time for which probes are repeated at least. One that can only give a warning gets no more.
const MIN_PROBE_TIME: Span = Span::from_secs(10);

/// Pause after the first round of probes. It doubles with each further one.
const FIRST_PAUSE: Span = Span::from_millis(100);

/// Maximum pause between two rounds.
const MAX_PAUSE: Span = Span::from_secs(5);

/// Virtual time between the probes of two nodes, so that they do not obstruct each other, and between two looks at `ready`.
const INTERVAL: Span = Span::from_millis(10);

/// What the present probes are meant to test.
#[derive(Clone, Copy)]
pub(super) enum ProbeTarget {
    /// Any client may send them.
    Servers,
    /// The client with this index sends them.
    Client(usize),
}

/// The probes of one run. The servers must not be locked while the cluster runs.
struct Prober<'a> {
    servers: &'a Mutex<Servers>,
    deployment: &'static Deployment,
    run: &'a EndedRun<'a>,
    cluster: &'a mut dyn EndedCluster<Body, Body>,
    /// Whether a correct system may never serve again after the faults of this run.
    is_excused: bool,
    warnings: Warnings,
}

impl Probes for Mutex<Servers> {
    fn probe(
        &self,
        run: &EndedRun<'_>,
        cluster: &mut dyn EndedCluster<Body, Body>,
    ) -> Result<Warnings, CheckError> {
        let Servers { deployment, client_kind, .. } = *lock(self);
        // Any role may need any other, and a lossy network also lies between roles of one node each.
        let mut whole = run.past.clone();
        whole.members = run.scenario.members();
        let is_excused = whole.excuses_outage(run.scenario)
            || deployment.role_ids().any(|role| run.excuses_role(role, deployment));

        lock(self).probe_target = Some(ProbeTarget::Servers);
        let mut prober =
            Prober { servers: self, deployment, run, cluster, is_excused, warnings: Warnings::new() };
        prober.probe_readiness()?;
        if client_kind == ClientKind::Lines {
            let result = prober.probe_servers().and_then(|answers| prober.probe_clients(&answers));
            match lock(self).outcomes.exit_after_duplicate.take() {
                Some(words) => {
                    let text = format!(
                        "not checked: whether all nodes work again. A probe repeated an earlier request, and {words}"
                    );
                    prober.warnings.push((text, WarningKind::of(&"exit after a duplicate")));
                }
                None => result?,
            }
        }
        Ok(prober.warnings)
    }
}

impl Prober<'_> {
    /// Returns the time after which a probe that begins now fails the run.
    fn find_deadline(&self) -> Time {
        lock(self.servers).recovery_deadline.max(self.cluster.now() + MIN_PROBE_TIME)
    }

    fn pause(&mut self, span: Span) -> Result<(), CheckError> {
        self.cluster.run_until(self.cluster.now() + span).ok_or(CheckError::Stopped)
    }

    /// Sends a request to these nodes, and returns the ended operations. They are the last of the history.
    ///
    /// If the request has `$ID`, each node gets a fresh one.
    fn ask(
        &mut self,
        request: &Body,
        nodes: &[NodeId],
        timeout: Span,
    ) -> Result<Vec<Entry<Body, Body>>, CheckError> {
        let Some(old_id) = find_generated_id(&request.text) else {
            return self.ask_all(request, nodes, timeout);
        };
        let mut entries = Vec::new();
        for (node, position) in nodes.iter().zip(self.cluster.history().len()..) {
            let fresh = Body::new(request.text.replace(&old_id, &RequestId::Probe(position).to_string()));
            entries.extend(self.ask_all(&fresh, &[*node], timeout)?);
        }
        Ok(entries)
    }

    fn ask_all(
        &mut self,
        request: &Body,
        nodes: &[NodeId],
        timeout: Span,
    ) -> Result<Vec<Entry<Body, Body>>, CheckError> {
        let times = std::iter::successors(Some(self.cluster.now() + INTERVAL), |time| Some(*time + INTERVAL));
        let targets = Vec::from_iter(times.zip(nodes.iter().copied()));
        let entries = self.cluster.ask(request, self.run.judge.effect(request), &targets, timeout);
        if lock(self.servers).outcomes.exit_after_duplicate.is_some() {
            return Err(CheckError::Stopped);
        }
        entries.ok_or(CheckError::Stopped)
    }

    /// Tells the servers that requests of this type follow. A load may promise unique ids, so a correct program may die of a duplicate.
    fn announce(&self, requests: &RequestType) {
        lock(self.servers).outcomes.may_have_duplicates |= !requests.is_repeatable;
    }

    /// Fails unless the `ready` of each server succeeds once more.
    fn probe_readiness(&mut self) -> Result<(), CheckError> {
        let start = self.cluster.now();
        let deadline = if self.is_excused { start + MIN_PROBE_TIME } else { self.find_deadline() };
        let mut nodes = lock(self.servers).first_nodes.clone();
        nodes.retain(|node| {
            !lock(self.servers).is_gone(*node) && !self.run.may_stay_unready(*node, self.deployment)
        });
        for node in &nodes {
            lock(self.servers).require_ready_again(*node, start);
        }
        loop {
            let unready = lock(self.servers).list_unready();
            nodes.retain(|node| unready.contains(node));
            if nodes.is_empty() {
                return Ok(());
            }
            if self.cluster.now() >= deadline {
                break;
            }
            if self.cluster.now() >= start + MAX_WAIT_BESIDE_FROZEN {
                lock(self.servers).release_frozen(self.cluster.now());
            }
            self.pause(INTERVAL)?;
        }

        let mut servers = lock(self.servers);
        let (words, logs) = servers.describe_unready(&nodes, &format_span(deadline.since(start)));
        let advice = if servers.role_of(nodes[0]).ready.is_some() {
            ". If that command can succeed only during the boot, write one that holds whenever the server is healthy"
        } else {
            ""
        };
        let text = format!("at the end of the run, {words}{advice}");
        let identity =
            format!("{} is not ready", self.deployment.role_name(self.deployment.role_of(nodes[0])));
        if self.is_excused || nodes.iter().all(|node| servers.role_of(*node).may_exit) {
            self.warnings.push((text, WarningKind::of(&identity)));
            return Ok(());
        }
        for (heading, lines) in logs {
            servers.run.incidents.add_quote(heading, lines);
        }
        let problem = Problem::new(ViolationKind::NoLongerReady, text);
        Err(CheckFailure { problem, identity, cited: Vec::new(), nodes }.into())
    }

    /// Repeats requests in rounds, until no doubt about a node is left or its time is over.
    fn probe_servers(&mut self) -> Result<Answers, CheckError> {
        let servers = lock(self.servers);
        let history = servers.outcomes.with_serving_nodes(&self.cluster.history());
        let mut answers = Answers::new(&history, servers.list_reachable(), self.run.past);
        // A correct server may log an error about a request that comes twice.
        if let Some(patterns) = &servers.log_patterns {
            patterns.close();
        }
        drop(servers);
        if answers.omitted_count > 0 {
            let text = format!(
                "not checked: whether {} more types of requests work in the end; use fewer types",
                answers.omitted_count
            );
            self.warnings.push((text, WarningKind::of(&"too many types")));
        }

        let warning_deadline = self.cluster.now() + MIN_PROBE_TIME;
        let failure_deadline = self.find_deadline();
        let mut pause = FIRST_PAUSE;
        for round in 0.. {
            let round_start = self.cluster.now();
            self.ask_round(&mut answers, round, failure_deadline)?;
            let doubts = doubts::list(&answers);
            let may_fail = !self.is_excused && doubts.iter().any(|doubt| doubt.severity > Severity::Warning);
            if doubts.is_empty() || round_start >= if may_fail { failure_deadline } else { warning_deadline }
            {
                self.report(doubts)?;
                break;
            }
            self.pause(pause)?;
            pause = (pause + pause).min(MAX_PAUSE);
        }
        Ok(answers)
    }

    fn ask_round(&mut self, answers: &mut Answers, round: usize, deadline: Time) -> Result<(), CheckError> {
        // A correct node may need longer than the timeout of the load.
        let base = self.run.scenario.timeout;
        let extended = Span::from_nanos(base.as_nanos().saturating_mul(round as u64 + 1));
        let mut has_replaced_clients = false;
        for index in 0..answers.types.len() {
            let nodes = answers.list_unproven_nodes(&answers.types[index]);
            if nodes.is_empty() {
                continue;
            }
            if !std::mem::replace(&mut has_replaced_clients, true) {
                lock(self.servers).replace_failed_processes(self.cluster.now());
            }
            self.announce(&answers.types[index]);
            let timeout = extended.min(deadline.since(self.cluster.now())).max(base);
            let entries = self.ask(&answers.types[index].choose_request(round), &nodes, timeout)?;
            answers.add_probes(index, &entries);

            if round == 1
                && let Some((node, request)) = answers.find_control(&answers.types[index])
            {
                let entries = self.ask(&request, &[node], timeout)?;
                answers.add_control(index, &entries[0]);
            }
        }
        Ok(())
    }

    /// Fails with the worst doubt, or records a warning for each.
    fn report(&mut self, mut doubts: Vec<Doubt>) -> Result<(), CheckError> {
        doubts.cold_sort_by_key(|doubt| std::cmp::Reverse(doubt.severity));
        for Doubt { severity, text, identity, cited, nodes } in doubts {
            let problem = match severity {
                Severity::Failure if !self.is_excused => Problem::new(ProblemKind::Silent, text),
                Severity::Unknown if !self.is_excused => Problem::new(ViolationKind::Unanswered, text),
                Severity::Failure | Severity::Unknown | Severity::Warning => {
                    let excuse = if self.is_excused { "perhaps because of lasting faults: " } else { "" };
                    self.warnings.push((format!("{excuse}{text}"), WarningKind::of(&identity)));
                    continue;
                }
            };
            return Err(CheckFailure { problem, identity, cited, nodes }.into());
        }
        Ok(())
    }
}
