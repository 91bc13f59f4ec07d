//! Why requests of client programs had no success. A client may fail while a fault lasts, so this is reported only if it explains a result.

use rumormill_core::internal::{WarningKind, WarningTopic};

use super::Servers;
use super::readiness::describe_listeners;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{ClientId, NodeId};
use crate::base::rounded::format_time;
use crate::base::text::{format_count, printable};
use crate::base::time::{Span, Time};
use crate::process::external_node::Body;
use crate::process::line::type_tag;
use crate::process::system::ClientKind;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::nodes::Warnings;
use crate::workload::{Entry, Outcome};

/// Virtual time without faults after which a run ends, if requests have failed and no client has printed a response.
const MAX_SILENCE: Span = Span::from_secs(10);

/// Minimum number of failed requests of one type from which a warning concludes that the client cannot do them.
const MIN_FAILURES_FOR_WARNING: u64 = 3;

/// A request that has ended with an error, a timeout or the exit of its client.
pub(super) struct Setback {
    pub(super) client: ClientId,
    pub(super) node: NodeId,
    pub(super) at: Time,
    /// What the client did, in words that follow its name.
    pub(super) words: String,
    /// The end of the client's stderr.
    pub(super) log: Vec<String>,
}

/// What a warning about clients or servers is about.
#[derive(Hash)]
enum Concern {
    UnreadyServer,
    FailedFinalRequest,
    NoSuccess { request_type: String },
    ClientExits,
    ServerErrors,
    UnfinishedUpgrade,
    UnprovenRecovery,
}

/// How the requests of a run have ended.
#[derive(Default)]
pub(super) struct Outcomes {
    /// Whether any client has printed a valid response, even an error.
    pub(super) has_response: bool,
    /// The nodes that have served a final request.
    pub(super) final_servers: IndexSet<NodeId>,
    /// The types of requests that have succeeded.
    successes: IndexSet<String>,
    /// For each type of request, the number of its setbacks and the first one.
    setbacks: IndexMap<String, (u64, Setback)>,
    /// The last setback of the clients of each node.
    last_setbacks: IndexMap<NodeId, (Time, String)>,
    exit_count: u64,
    first_exit: String,
    /// The number of servers that a role has let end with an error, for good or without a fault, and the first of them.
    server_errors: Option<(u64, String)>,
    pub(super) warnings: Vec<String>,
    /// Logs with their headings, to be quoted if the run fails.
    pub(super) logs_of_failure: Vec<(String, Vec<String>)>,
}

impl Outcomes {
    pub(super) fn add_success(&mut self, request_type: String) {
        self.successes.insert(request_type);
    }

    pub(super) fn add_setback(&mut self, request_type: String, setback: Setback) {
        self.last_setbacks
            .insert(setback.node, (setback.at, format!("{} {}", setback.client, setback.words)));
        self.setbacks.entry(request_type).or_insert((0, setback)).0 += 1;
    }

    pub(super) fn add_server_error(&mut self, node: NodeId, words: &str, now: Time) {
        self.server_errors
            .get_or_insert_with(|| (0, format!("at {}, {node} {words}", format_time(now))))
            .0 += 1;
    }

    pub(super) fn add_exit(&mut self, client: ClientId, words: &str, now: Time) {
        if self.exit_count == 0 {
            self.first_exit = format!("at {}, {client} {words}", format_time(now));
        }
        self.exit_count += 1;
    }
}

impl Servers {
    /// Returns whether no request has succeeded, and the first one failed before any fault. Then the test is set up wrongly, and waiting for
    /// a recovery does not help.
    pub(super) fn has_only_failed_without_faults(&self) -> bool {
        let is_before_faults = |at: Time| self.faults.iter().all(|fault| fault.at > at);
        self.outcomes.successes.is_empty()
            && self.outcomes.setbacks.first().is_some_and(|(_, (_, first))| is_before_faults(first.at))
    }

    /// Returns whether the clients are evidently unable to answer.
    pub(super) fn is_hopeless(&self, now: Time) -> bool {
        !self.outcomes.has_response
            && self.outcomes.setbacks.values().map(|(count, _)| count).sum::<u64>()
                >= MIN_FAILURES_FOR_WARNING
            && now >= Time::ZERO + MAX_SILENCE
            && self.faults.iter().all(|fault| fault.period(self.storm_end).0 > now)
    }

    /// Returns a sentence on how a client reaches a node, after a full stop, or "".
    fn advise_on_connecting(&self, node: NodeId) -> String {
        let listeners = &self.nodes[node.index()].listeners;
        let words = describe_listeners(listeners);
        if self.has_clients_on_nodes() {
            String::new()
        } else if !listeners.is_empty() && listeners.iter().all(|address| address.ip().is_loopback()) {
            format!(". Clients have hosts of their own, but {node} only {words}: let it listen on 0.0.0.0")
        } else if self.nodes[node.index()].has_client_packets {
            format!(". {node} {words}")
        } else {
            format!(
                ". No client sent {node} a packet. It {words}; clients reach it at $RUMORMILL_ADDRESS, not at localhost"
            )
        }
    }

    /// Reports a run in which requests have failed, and none has succeeded.
    pub(super) fn report_no_success(&mut self, now: Time) {
        let outcomes = &self.outcomes;
        let can_fail = self.has_only_failed_without_faults() && self.client_kind == ClientKind::Lines;
        let Some((request_type, (_, first))) = outcomes.setbacks.first().filter(|_| can_fail) else { return };
        let Setback { client, node, at, words, log } = first;
        let text = format!(
            "no request succeeded. At {}, after `{request_type}`, the client {client} {}{}",
            format_time(*at),
            words.trim_end_matches('.'),
            self.advise_on_connecting(*node)
        );
        let (node, logs) = (*node, vec![(format!("The stderr of {client} ends with"), log.clone())]);
        self.report_with_logs(node, now, ViolationKind::NoSuccess, text, logs);
    }

    /// Returns a warning if requests of a type still fail after the faults, and no later one succeeds.
    ///
    /// It is no failure, because the system may only recover slowly. Built-in workloads need none: their recovery is probed.
    pub(super) fn find_unproven_recovery(
        &self,
        history: &[Entry<Body, Body>],
    ) -> Option<(String, WarningKind)> {
        self.deployment.clients.requests.as_ref()?;
        let healed = self.faults.iter().map(|fault| fault.period(self.storm_end).1).max()?;
        let mut failure_counts: IndexMap<String, u64> = IndexMap::default();
        for entry in history.iter().filter(|entry| entry.invoked.at >= healed) {
            let count = failure_counts.entry(type_tag(&entry.request.text)).or_default();
            match entry.outcome {
                Outcome::Ok(_) => *count = 0,
                Outcome::Info(_) => *count += 1,
                // A refusal may be right, as when a shop is sold out.
                Outcome::Fail(_) | Outcome::Open => {}
            }
        }
        let (tag, count) =
            failure_counts.into_iter().find(|(_, count)| *count >= MIN_FAILURES_FOR_WARNING)?;
        let tag = printable(&tag);
        let text = format!(
            "not checked: whether `{tag}` works again. The last {count} failed after the faults; add a final `{tag}`"
        );
        Some((text, WarningKind::about(WarningTopic::LeftOut, &Concern::UnprovenRecovery)))
    }

    /// Returns the warnings about the clients of a run. `unanswered` has the nodes of the final requests that have failed.
    pub(super) fn explain_outcomes(&mut self, ended: Time, unanswered: &[NodeId]) -> Warnings {
        self.report_no_success(ended);
        if self.run.first_violation().is_some() {
            return Vec::new();
        }
        let log = std::mem::take(&mut self.outcomes.logs_of_failure).into_iter().next();
        let Outcomes { successes, setbacks, last_setbacks, exit_count, first_exit, warnings, .. } =
            &self.outcomes;
        let mut warnings: Vec<_> =
            warnings.iter().map(|text| (text.clone(), Concern::UnreadyServer)).collect();
        if let Some((node, (at, text))) =
            unanswered.iter().find_map(|node| Some((node, last_setbacks.get(node)?)))
        {
            let advice = match successes.is_empty() {
                true => self.advise_on_connecting(*node),
                false => ". --settle gives servers more time to recover".to_owned(),
            };
            let text = format!("a final request to {node} failed: at {}, {text}{advice}", format_time(*at));
            warnings.push((text, Concern::FailedFinalRequest));
        }
        for (request_type, (count, Setback { client, at, words, .. })) in setbacks {
            if *count >= MIN_FAILURES_FOR_WARNING && !successes.contains(request_type) {
                let text =
                    format!("no `{request_type}` succeeded: at {}, {client} {words}", format_time(*at));
                warnings.push((text, Concern::NoSuccess { request_type: request_type.clone() }));
            }
        }
        if *exit_count > 0 {
            let text =
                format!("clients exited during {}, first {first_exit}", format_count(*exit_count, "request"));
            warnings.push((text, Concern::ClientExits));
        }
        if let Some((count, first)) = &self.outcomes.server_errors {
            let text = format!("{} ended with an error, first {first}", format_count(*count, "server"));
            warnings.push((text, Concern::ServerErrors));
        }
        if let Some(node) = self.upgrades.front() {
            warnings.push((format!("the upgrade never reached {node}"), Concern::UnfinishedUpgrade));
        }
        if let Some((heading, lines)) = log {
            self.run.incidents.add_quote(heading, lines);
        }
        warnings.into_iter().map(|(text, concern)| (text, WarningKind::of(&concern))).collect()
    }
}
