//! Asks the client processes that have lived through the faults.
//! One is stuck if it keeps failing a request with which a new process succeeds.

use rumormill_engine::workload::Problem;
use rumormill_node::base::rounded::format_time;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::Span;
use rumormill_search::judging::recovery::RECOVERY_TIME;
use rumormill_search::judging::warnings::WarningKind;

use super::{Examiner, ProbeTarget, Stopped};
use crate::process::Body;
use crate::process::servers::recovery::{Attempt, Ending, Reply, RequestType, Severity};
use crate::process::servers::survivors::HungProcess;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::checks::{CheckFailure, Outlook};
use crate::process::virtual_time::patience::{Patience, stretch_pause};

/// Virtual time between two requests to a survivor.
/// A pool may need one failure for each of its broken connections.
const RETRY_DELAY: Span = Span::from_millis(500);

/// Number of failures of a survivor after which a new process first shows whether the request can succeed at
/// all.
const FAILURES_BEFORE_CONTROL: u32 = 2;

/// A process that has not recovered.
pub(super) struct StuckClient {
    /// The number in its $RUMORMILL_CLIENT.
    /// The history has a new name for a client after each unknown outcome.
    pub(super) number: u32,
    node: NodeId,
    /// What it did, as a clause.
    words: String,
    /// The position in the history of the operation that shows it.
    cited: Option<usize>,
}

impl StuckClient {
    pub(super) fn to_failure(&self, severity: Severity, patience: Patience) -> CheckFailure {
        let StuckClient { number, node, words, cited } = self;
        let advice = match severity {
            Severity::Warning => "To fail such runs, set clients.must_recover in a system file".to_owned(),
            Severity::Unknown | Severity::Failure => format!("It had {}", patience.name_limit()),
        };

        let name = ClientId(*number);
        let text = format!(
            "the client {name} of {node} did not recover: {words}, but a new process succeeded. {advice}"
        );

        CheckFailure {
            problem: Problem::new(ViolationKind::StuckClient, text),
            identity: String::new(),
            wrong_writes: Default::default(),
            cited: Vec::from_iter(*cited),
            nodes: vec![*node],
            outlook: Outlook::Final,
        }
    }
}

impl Examiner<'_, '_> {
    /// Returns the first client that is stuck.
    pub(super) fn find_stuck_client(&mut self, ending: &Ending) -> Result<Option<StuckClient>, Stopped> {
        if ending.has_lasting_faults || self.deployment.has_clients_on_nodes() {
            self.warn_of_unchecked_clients(
                "lasting faults or lost disks may keep the servers from answering",
            );
            return Ok(None);
        }

        let nodes: Vec<_> = self.servers().clients.list.iter().map(|client| client.node).collect();
        for (index, node) in nodes.into_iter().enumerate() {
            self.servers().clients.probe_target = Some(ProbeTarget::Client(index));
            let mut stuck = None;
            for (rank, (requests, request)) in list_requests(ending, node).enumerate() {
                let servers = self.servers();
                let is_needed = servers.clients.has_unproven_survivor(&servers.site, index, self.now())
                    && (rank == 0
                        || servers.clients.must_survivor_repeat(
                            &servers.site,
                            index,
                            &requests.name,
                            self.now(),
                        ));

                drop(servers);
                if is_needed && stuck.is_none() {
                    self.announce(requests);
                    stuck = self.ask_survivor(index, node, requests, request)?;
                }
            }

            if let Some(stuck) = self.find_hung_process(index).or(stuck) {
                return Ok(Some(stuck));
            }
        }
        Ok(None)
    }

    /// Says why `must_recover`, if it is set, could not be checked.
    fn warn_of_unchecked_clients(&mut self, reason: &str) {
        if self.deployment.clients.must_recover {
            let text = format!("not checked: whether all clients recover, because {reason}");
            self.result.doubts.push((text, WarningKind::of(&reason)));
        }
    }

    /// Describes a process of this client that was killed for its silence, and whose successor has worked.
    fn find_hung_process(&self, index: usize) -> Option<StuckClient> {
        let client = &self.servers().clients.list[index];
        let HungProcess { name, asked_at } = client.survivor.hung?;
        let cited = self.cluster.history().iter().rposition(|entry| {
            entry.client == name && entry.invoked.at <= asked_at && Reply::of(entry) == Reply::TimedOut
        });
        let words = format!("it hung from {} on", format_time(asked_at));
        Some(StuckClient { number: client.number, node: client.node, words, cited })
    }

    /// Repeats a request until the survivor of a client has shown that it can send it, or exits, or its time
    /// is over.
    fn ask_survivor(
        &mut self,
        index: usize,
        node: NodeId,
        requests: &RequestType,
        request: &Body,
    ) -> Result<Option<StuckClient>, Stopped> {
        let timeout = self.run.scenario.timeout;
        let limit = if self.deployment.clients.must_recover { self.patience.limit } else { RECOVERY_TIME };
        let start = self.now();

        let mut failure_count = 0;
        loop {
            let now = self.now();
            if !self.with_servers(|servers| servers.clients.has_unproven_survivor(&servers.site, index, now))
            {
                break;
            }

            self.with_servers(|servers| servers.clients.thaw(&mut servers.site, index, now));
            let entry = self.ask(request, &[node], limit.max(timeout))?.remove(0);
            let attempt = Attempt::of_probe(self.cluster.history().len() - 1, &entry);
            if attempt.is_served() {
                let servers = &mut *self.servers();
                servers.site.timeline.note_recovery_since(start, now);
                if servers.clients.must_survivor_repeat(&servers.site, index, &requests.name, self.now()) {
                    continue;
                }
                break;
            }

            failure_count += 1;
            let is_last = attempt.reply == Reply::TimedOut || now >= start + limit;
            if is_last || failure_count == FAILURES_BEFORE_CONTROL {
                match self.ask_new_process(index, node, request)? {
                    Reply::Served => {}
                    // The node may be a follower.
                    Reply::Refused if attempt.reply == Reply::Refused => break,
                    Reply::Refused | Reply::Denied | Reply::NotFound | Reply::Failed | Reply::TimedOut => {
                        self.warn_of_unchecked_clients(
                            "a new process fails a repeated request, too; add a read to the load",
                        );
                        break;
                    }
                }
            }

            if is_last {
                let words = format!("at {}, it still {}", format_time(now), attempt.words);
                let number = self.servers().clients.list[index].number;
                return Ok(Some(StuckClient { number, node, words, cited: Some(attempt.position) }));
            }

            self.pause(stretch_pause(RETRY_DELAY, now.since(start + RECOVERY_TIME)))?;
        }
        Ok(None)
    }

    fn ask_new_process(&mut self, index: usize, node: NodeId, request: &Body) -> Result<Reply, Stopped> {
        self.with_servers(|servers| {
            servers.clients.stop_awaiting_late_response(&mut servers.site, index, self.now())
        });
        self.with_servers(|servers| servers.clients.replace_process(&mut servers.site, index, self.now()));
        let entries = self.ask(request, &[node], self.run.scenario.timeout)?;
        Ok(Reply::of(&entries[0]))
    }
}

/// Returns a request of each type that a node has served since the faults.
/// Those that can be repeated come first.
///
/// If clients must recover, a refusal counts, too, since it may come from the client alone.
fn list_requests(ending: &Ending, node: NodeId) -> impl Iterator<Item = (&RequestType, &Body)> {
    let answers = &ending.answers;
    let worst = if ending.must_clients_recover { Reply::Refused } else { Reply::Served };
    answers.types.iter().filter_map(move |requests| {
        let answer = requests.latest_on(node).find(|attempt| attempt.reply <= worst)?;
        let request = if answer.is_served() { &answer.request } else { requests.choose_known_request(node) };
        (answers.nodes.contains(&node) && answer.sent >= answers.healed_at()).then_some((requests, request))
    })
}
