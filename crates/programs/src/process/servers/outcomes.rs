//! Why requests of client programs had no success.
//! A client may fail while a fault lasts, so this is reported only if it explains a result.

use rumormill_engine::workload::{Entry, Phase};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::format_count;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::warnings::{WarningCause, WarningKind};

use super::clients::Clients;
use super::readiness::describe_listeners;
use super::site::Site;
use crate::process::external_node::Body;
use crate::process::system::ClientKind;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::nodes::Warnings;

/// Virtual time without faults after which a run ends, if requests have failed and no client has printed a
/// response.
const MAX_SILENCE: Span = Span::from_secs(10);

/// Minimum number of failed requests of one type from which a warning concludes that the client cannot do
/// them.
const MIN_FAILURES_FOR_WARNING: u64 = 3;

/// A request that has ended with an error, a timeout or the exit of its client.
pub(super) struct FailedRequest {
    pub(super) client: ClientId,
    pub(super) node: NodeId,
    pub(super) at: Time,
    /// What the client did, in words that follow its name.
    pub(super) words: String,
    /// The end of the client's stderr.
    pub(super) log: Vec<String>,
}

/// What a warning about clients is about.
#[derive(Hash)]
enum Concern {
    FailedFinalRequest,
    NoSuccess { request_type: String },
    ClientExits,
    NoNetwork,
}

impl WarningCause for Concern {
    const ID: &'static str = "rumormill::process::servers::outcomes::Concern";
}

/// How the requests of a run have ended.
#[derive(Default)]
pub(super) struct Outcomes {
    /// Whether any client has printed a valid response, even an error.
    pub(super) has_response: bool,
    /// The nodes that have served a final request.
    pub(super) final_servers: IndexSet<NodeId>,
    /// The node that has served each of the user's final requests, in their order.
    pub(super) own_final_servers: Vec<NodeId>,
    /// The first other node to which a client on a node has tried to send a packet.
    pub(super) unreachable_node: Option<NodeId>,
    /// The types of requests that have succeeded.
    successes: IndexSet<String>,
    /// For each type of request, the number of its failures and the first one.
    failures: IndexMap<String, (u64, FailedRequest)>,
    /// The last failure of the clients of each node.
    pub(super) last_failures: IndexMap<NodeId, (Time, String)>,
    exit_count: u64,
    first_exit: String,
    /// Logs with their headings, to be quoted if the run fails.
    pub(super) logs_of_failure: Vec<(String, Vec<String>)>,
}

impl Outcomes {
    /// Returns a history in which each of the user's final requests has the node that served it, and not the
    /// one that was asked first.
    pub(super) fn with_serving_nodes(&self, history: &[Entry<Body, Body>]) -> Vec<Entry<Body, Body>> {
        let mut history = history.to_vec();
        let finals = history.iter_mut().filter(|entry| entry.phase == Phase::Final);
        for (entry, node) in finals.zip(&self.own_final_servers) {
            entry.node = *node;
        }
        history
    }

    pub(super) fn add_success(&mut self, request_type: String) {
        self.successes.insert(request_type);
    }

    pub(super) fn add_failure(&mut self, request_type: String, failure: FailedRequest) {
        self.last_failures
            .insert(failure.node, (failure.at, format!("{} {}", failure.client, failure.words)));
        self.failures.entry(request_type).or_insert((0, failure)).0 += 1;
    }

    pub(super) fn add_exit(&mut self, client: ClientId, words: &str, now: Time) {
        if self.exit_count == 0 {
            self.first_exit = format!("at {}, {client} {words}", format_time(now));
        }
        self.exit_count += 1;
    }
}

impl Clients {
    /// Returns whether no request has succeeded, and the first one failed before any fault.
    /// Then the test is set up wrongly, and waiting for a recovery does not help.
    pub(super) fn has_only_failed_without_faults(&self, site: &Site) -> bool {
        let is_before_faults = |at: Time| site.faults.list.iter().all(|fault| fault.at > at);
        self.outcomes.successes.is_empty()
            && self.outcomes.failures.first().is_some_and(|(_, (_, first))| is_before_faults(first.at))
    }

    /// Returns whether the clients are evidently unable to answer.
    pub(super) fn have_clients_never_answered(&self, site: &Site, now: Time) -> bool {
        !self.outcomes.has_response
            && self.outcomes.failures.values().map(|(count, _)| count).sum::<u64>()
                >= MIN_FAILURES_FOR_WARNING
            && now >= Time::ZERO + MAX_SILENCE
            && site.faults.list.iter().all(|fault| fault.period(site.timeline.storm_end).0 > now)
    }

    /// Says why the packets of a client have gone nowhere, if it runs on a node and has sent any.
    fn explain_missing_network(&self, site: &Site) -> Option<String> {
        let node = self.outcomes.unreachable_node?;
        let own = site.deployment.role_name(site.deployment.served_role());
        let other = site.deployment.role_name(site.roles[node.index()]);
        Some(format!(
            "clients run on the nodes of `{own}` and have no network there, but one sent a packet to {node}; \
             set clients.talk_to = \"{other}\", or give `{own}` a `run`"
        ))
    }

    /// Returns a sentence on how a client reaches a node, after a full stop, or "".
    fn advise_on_connecting(&self, site: &Site, node: NodeId) -> String {
        let listeners = &site.nodes[node.index()].listeners;
        let words = describe_listeners(listeners);
        if site.has_clients_on_nodes() {
            self.explain_missing_network(site).map_or_default(|text| format!(". The {text}"))
        } else if !listeners.is_empty() && listeners.iter().all(|address| address.ip().is_loopback()) {
            format!(". Clients have hosts of their own, but {node} only {words}: let it listen on 0.0.0.0")
        } else if site.nodes[node.index()].has_client_packets {
            format!(". {node} {words}")
        } else {
            format!(
                ". No client sent {node} a packet. It {words}; clients reach it at $RUMORMILL_ADDRESS, not at localhost"
            )
        }
    }

    /// Reports a run in which requests have failed, and none has succeeded.
    pub(super) fn report_no_success(&mut self, site: &mut Site, now: Time) {
        let outcomes = &self.outcomes;
        let can_fail = self.has_only_failed_without_faults(site) && self.kind == ClientKind::Lines;
        let Some((request_type, (_, first))) = outcomes.failures.first().filter(|_| can_fail) else { return };
        let FailedRequest { client, node, at, words, log } = first;
        let text = format!(
            "no request succeeded. At {}, after `{request_type}`, the client {client} {}{}",
            format_time(*at),
            words.trim_end_matches('.'),
            self.advise_on_connecting(site, *node)
        );

        let node = *node;
        let logs = vec![(format!("The stderr of {client} ends with"), log.clone())];
        site.report_with_logs(node, now, ViolationKind::NoSuccess, text, logs);
    }

    /// Returns the warnings about the clients of a run.
    /// `unanswered` has the nodes of the final requests that have failed.
    pub(super) fn explain_outcomes(&mut self, site: &mut Site, unanswered: &[NodeId]) -> Warnings {
        let log = std::mem::take(&mut self.outcomes.logs_of_failure).into_iter().next();
        let Outcomes { successes, failures, last_failures, exit_count, first_exit, .. } = &self.outcomes;
        let mut warnings = Vec::new();
        if let Some((node, (at, text))) =
            unanswered.iter().find_map(|node| Some((node, last_failures.get(node)?)))
        {
            let advice = if successes.is_empty() {
                self.advise_on_connecting(site, *node)
            } else {
                format!(". {}", site.timeline.patience.advise_on_recovery())
            };
            let text = format!("a final request to {node} failed: at {}, {text}{advice}", format_time(*at));
            warnings.push((text, Concern::FailedFinalRequest));
        }

        for (request_type, (count, FailedRequest { client, at, words, .. })) in failures {
            if *count >= MIN_FAILURES_FOR_WARNING && !successes.contains(request_type) {
                let text =
                    format!("no `{request_type}` succeeded: at {}, {client} {words}", format_time(*at));
                warnings.push((text, Concern::NoSuccess { request_type: request_type.clone() }));
            }
        }

        warnings.extend(self.explain_missing_network(site).map(|text| (text, Concern::NoNetwork)));
        if *exit_count > 0 {
            let text =
                format!("clients exited during {}, first {first_exit}", format_count(*exit_count, "request"));
            warnings.push((text, Concern::ClientExits));
        }

        if let Some((heading, lines)) = log {
            site.run.incidents.add_quote(heading, lines);
        }

        warnings.into_iter().map(|(text, concern)| (text, WarningKind::of(&concern))).collect()
    }
}
