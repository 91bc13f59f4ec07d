//! Asks the client processes that have lived through the faults. One is stuck if it keeps failing a request with which a new process succeeds.

use rumormill_core::internal::{RECOVERY_TIME, WarningKind};

use super::answers::{Answers, Reply, RequestType, describe_failure};
use super::{ProbeTarget, Prober};
use crate::base::id::{ClientId, NodeId};
use crate::base::rounded::format_time;
use crate::base::time::Span;
use crate::process::servers::survivors::HungProcess;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::CheckError;
use crate::process::virtual_time::nodes::CheckFailure;
use crate::process::{Body, lock};
use crate::workload::Problem;

/// Virtual time between two requests to a survivor. A pool may need one failure for each of its broken connections.
const RETRY_DELAY: Span = Span::from_millis(500);

/// Number of failures of a survivor after which a new process first shows whether the request can succeed at all.
const FAILURES_BEFORE_CONTROL: u32 = 2;

/// A process that has not recovered.
struct StuckClient {
    /// What it did, as a clause.
    words: String,
    /// The positions in the history of the operations that show it.
    cited: Vec<usize>,
}

impl Prober<'_> {
    /// Warns of the first client that is stuck, or fails if clients must recover.
    pub(super) fn probe_clients(&mut self, answers: &Answers) -> Result<(), CheckError> {
        if self.is_excused || self.deployment.has_clients_on_nodes() {
            self.warn_of_unchecked_clients(
                "lasting faults or lost disks may keep the servers from answering",
            );
            return Ok(());
        }
        let nodes = Vec::from_iter(lock(self.servers).clients.iter().map(|client| client.node));
        for (index, node) in nodes.into_iter().enumerate() {
            lock(self.servers).probe_target = Some(ProbeTarget::Client(index));
            let mut failing = None;
            for (rank, (requests, request)) in list_requests(answers, node).enumerate() {
                let servers = lock(self.servers);
                let is_needed = servers.has_unproven_survivor(index, self.cluster.now())
                    && (rank == 0 || servers.has_survivor_failed(index, &requests.name));
                drop(servers);
                if is_needed && failing.is_none() {
                    self.announce(requests);
                    failing = self.ask_survivor(index, node, request)?;
                }
            }
            let Some(StuckClient { words, cited }) = self.find_hung_process(index).or(failing) else {
                continue;
            };

            // The history has a new name for a client after each unknown outcome. This one is its $RUMORMILL_CLIENT.
            let name = ClientId(lock(self.servers).clients[index].number);
            let text =
                format!("the client {name} of {node} did not recover: {words}, but a new process succeeded");
            if self.deployment.clients.must_recover {
                let problem = Problem::new(ViolationKind::StuckClient, text);
                return Err(
                    CheckFailure { problem, identity: String::new(), cited, nodes: vec![node] }.into()
                );
            }
            let text = format!("{text}. To fail such runs, set clients.must_recover in a system file");
            self.warnings.push((text, WarningKind::of(&ViolationKind::StuckClient.id())));
            break;
        }
        Ok(())
    }

    /// Says why `must_recover`, if it is set, could not be checked.
    fn warn_of_unchecked_clients(&mut self, reason: &str) {
        if self.deployment.clients.must_recover {
            self.warnings.push((
                format!("not checked: whether all clients recover, because {reason}"),
                WarningKind::of(&reason),
            ));
        }
    }

    /// Describes a process of this client that was killed for its silence, and whose successor has worked.
    fn find_hung_process(&self, index: usize) -> Option<StuckClient> {
        let HungProcess { name, asked_at } = lock(self.servers).clients[index].survivor.hung?;
        let position = self.cluster.history().iter().rposition(|entry| {
            entry.client == name && entry.invoked.at <= asked_at && Reply::of(entry) == Reply::TimedOut
        });
        let words = format!("it hung from {} on", format_time(asked_at));
        Some(StuckClient { words, cited: Vec::from_iter(position) })
    }

    /// Repeats a request until the survivor of a client succeeds or exits, or its time is over.
    fn ask_survivor(
        &mut self,
        index: usize,
        node: NodeId,
        request: &Body,
    ) -> Result<Option<StuckClient>, CheckError> {
        let timeout = self.run.scenario.timeout;
        let deadline = self.cluster.now() + RECOVERY_TIME;
        for failure_count in 1.. {
            let now = self.cluster.now();
            if !lock(self.servers).has_unproven_survivor(index, now) {
                break;
            }
            lock(self.servers).thaw(index, now);
            let entry = self.ask(request, &[node], RECOVERY_TIME.max(timeout))?.remove(0);
            let position = self.cluster.history().len() - 1;
            let is_last = match Reply::of(&entry) {
                Reply::Served => break,
                Reply::TimedOut => true,
                Reply::Refused(_) | Reply::Failed => now >= deadline,
            };

            if is_last || failure_count == FAILURES_BEFORE_CONTROL {
                lock(self.servers).stop_awaiting_late_response(index, self.cluster.now());
                lock(self.servers).replace_process(index, self.cluster.now());
                if Reply::of(&self.ask(request, &[node], timeout)?[0]) != Reply::Served {
                    self.warn_of_unchecked_clients(
                        "a new process fails a repeated request, too; add a read to the load",
                    );
                    break;
                }
            }
            if is_last {
                let words = format!("at {}, it still {}", format_time(now), describe_failure(&entry));
                return Ok(Some(StuckClient { words, cited: vec![position] }));
            }
            self.pause(RETRY_DELAY)?;
        }
        Ok(None)
    }
}

/// Returns a request of each type that a node has served since the faults. Those that can be repeated come first.
fn list_requests(answers: &Answers, node: NodeId) -> impl Iterator<Item = (&RequestType, &Body)> {
    answers.types.iter().filter_map(move |requests| {
        let entry = &requests.latest_on(node).find(|attempt| attempt.is_served())?.entry;
        (answers.nodes.contains(&node) && entry.invoked.at >= answers.healed)
            .then_some((requests, &entry.request))
    })
}
