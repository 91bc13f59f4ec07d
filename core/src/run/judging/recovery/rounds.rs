//! Repeats the requests of the check in rounds, until the cluster has served them or its time is over.
//!
//! One node that serves is enough, since followers may refuse or ignore requests. But if two nodes answer a
//! request, followers evidently do answer. Then a node that served before, and now gives no answer at all, is
//! dead.

use super::PastFaults;
use super::erased::{Attempt, CheckedCluster, PlannedRequest};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::rounded::format_time;
use crate::base::text::{format_count, printable, truncate_chars};
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, HistoryIndex, Outcome, Problem, ReadOrWrite, Reason};

/// Pause after the first round without success. It doubles with each further one.
const FIRST_PAUSE: Span = Span::from_millis(100);
/// Maximum pause between two rounds.
const MAX_PAUSE: Span = Span::from_secs(5);
/// Maximum number of times that a pause or a timeout doubles.
const MAX_DOUBLINGS: u32 = 16;
/// Maximum length of a request or an error in the text of a problem, in characters.
pub(super) const MAX_QUOTED_CHARS: usize = 80;

/// Why the check ends without success.
pub(super) enum CheckError {
    Failed(Problem, Box<Citation>),
    /// The cluster cannot run on.
    Stopped,
}

/// What it means if reads lack an acknowledged write.
#[derive(Clone, Copy)]
pub(super) enum LostWrites {
    Fail,
    Ignore,
}

/// What the rounds of a step of reads have shown so far.
#[derive(Default)]
struct ReadProgress {
    /// Number of the first reads that a node has served.
    served_count: usize,
    /// Whether several nodes have answered the same read.
    do_followers_answer: bool,
}

/// The state of the check across its rounds.
pub(super) struct Rounds<'a> {
    pub(super) cluster: &'a mut dyn CheckedCluster,
    nodes: Vec<NodeId>,
    base_timeout: Span,
    /// The time from which a round without progress is the last one.
    deadline: Time,
    /// Number of rounds of the present step that have made no progress.
    futile_count: u32,
    round_start: Time,
    /// The nodes that served during the run, and have not answered since. Each has its last success.
    silent: IndexMap<NodeId, HistoryIndex>,
    /// The last write of the run that was acknowledged, as a witness that the cluster did serve.
    last_write: Option<HistoryIndex>,
    last_server: Option<NodeId>,
    has_read: bool,
}

impl<'a> Rounds<'a> {
    /// Prepares the rounds, and notes from the history which nodes have served during the run.
    pub(super) fn new(
        scenario: &Scenario,
        past: &PastFaults,
        cluster: &'a mut dyn CheckedCluster,
    ) -> Rounds<'a> {
        let history = cluster.list_outlines();
        let mut nodes = past.survivors(scenario);

        // A role that got no request in the run gets none now.
        for role in &past.roles.all {
            if history.iter().all(|entry| role.binary_search(&entry.node).is_err()) {
                nodes.retain(|node| role.binary_search(node).is_err());
            }
        }

        // Each node that has served counts as silent until it answers a request of the check.
        let mut silent = IndexMap::default();
        let mut last_write = None;
        let mut last_server = None;
        for success in history.iter().filter(|entry| entry.is_ok) {
            if success.effect == ReadOrWrite::Changes {
                last_write = Some(success.invoked);
            }
            if nodes.binary_search(&success.node).is_ok() {
                silent.insert(success.node, success.invoked);
                last_server = Some(success.node);
            }
        }

        Rounds {
            cluster,
            nodes,
            base_timeout: scenario.timeout,
            deadline: past.find_deadline(scenario),
            futile_count: 0,
            round_start: Time::ZERO,
            silent,
            last_write,
            last_server,
            has_read: false,
        }
    }

    /// Sends each request to every node, in rounds, until some node has served each of them.
    ///
    /// The rounds also go on while a node seems dead and, with `LostWrites::Fail`, while the reads lack an
    /// acknowledged write. The error has the problem that remains at the deadline.
    pub(super) fn read(
        &mut self,
        requests: &[PlannedRequest],
        lost_writes: LostWrites,
    ) -> Result<(), CheckError> {
        if requests.is_empty() || self.nodes.is_empty() {
            return Ok(());
        }

        self.begin_step();
        self.has_read = true;
        let mut progress = ReadProgress::default();
        loop {
            let served_before = progress.served_count;
            let mut failure = self.read_round(requests, &mut progress)?;
            // Followers may ignore requests, so a silent node is dead only if several others have answered.
            if failure.is_none() && progress.do_followers_answer {
                failure = self.find_dead_node(requests[0]);
            }
            if failure.is_none() && matches!(lost_writes, LostWrites::Fail) {
                failure = self.cluster.find_lost_write();
            }

            let Some(failure) = failure else { return Ok(()) };
            // Only a round in which no further read was served leads to a pause, or to the end of the check.
            if progress.served_count == served_before {
                self.back_off(failure)?;
            }
        }
    }

    /// Sends one round of reads: those that no node has served yet, or all of them if none is left.
    ///
    /// The round stops at the first read that no node serves, and returns that outage as a problem. There is
    /// no problem if all reads are served, or if that read was served in an earlier round.
    fn read_round(
        &mut self,
        requests: &[PlannedRequest],
        progress: &mut ReadProgress,
    ) -> Result<Option<(Problem, Citation)>, CheckError> {
        let is_repeated = progress.served_count == requests.len();
        let pending = if is_repeated { requests } else { &requests[progress.served_count..] };
        let mut nodes = self.nodes.clone();
        for &request in pending {
            let entries = self.ask(request, &nodes)?;
            if entries.iter().filter(|entry| has_answer(entry)).count() > 1 {
                progress.do_followers_answer = true;
            }

            if !entries.iter().any(|entry| entry.is_served) {
                if is_repeated {
                    return Ok(None);
                }
                return Ok(Some(self.describe_outage(ProblemKind::Silent, &entries)));
            }
            if !is_repeated {
                progress.served_count += 1;
            }

            // Leave out the nodes that timed out, because waiting for them at each read would take long.
            nodes = entries.iter().filter(|entry| !has_timed_out(entry)).map(|entry| entry.node).collect();
        }
        Ok(None)
    }

    /// Sends a write to one node after the other until one acknowledges it, and fails at the deadline.
    /// Each round begins with the node that served last. Without any nodes, there is nothing to check.
    pub(super) fn write(&mut self) -> Result<(), CheckError> {
        self.begin_step();
        let others = self.nodes.iter().copied().filter(|node| Some(*node) != self.last_server);
        let nodes: Vec<NodeId> = self.last_server.into_iter().chain(others).collect();

        // `nodes` never changes, so the loop ends only by a success or an error.
        let mut attempts = 0..;
        while !nodes.is_empty() {
            let mut entries = Vec::new();
            for (node, attempt) in nodes.iter().zip(&mut attempts) {
                entries.extend(self.ask(PlannedRequest::Write { attempt }, &[*node])?);
                if entries.last().is_some_and(|entry| entry.is_served) {
                    return Ok(());
                }
            }

            self.back_off(self.describe_outage(ProblemKind::NoFinalWrite, &entries))?;
        }
        Ok(())
    }

    /// Names the nodes that served during the run, and have not answered the reads.
    pub(super) fn describe_silence(&self) -> Option<String> {
        if !self.has_read || self.silent.is_empty() {
            return None;
        }

        let mut nodes: Vec<NodeId> = self.silent.keys().copied().collect();
        nodes.sort_unstable();
        let nodes = abbreviate_nodes(&nodes);
        Some(format!("after the faults, {nodes} did not answer. The verdict covers only the other nodes"))
    }

    /// Resets the backoff for a new step of reads or writes, and leaves that step at least one timeout.
    fn begin_step(&mut self) {
        self.futile_count = 0;
        self.round_start = self.cluster.now();
        // A server that got ready at the last moment may still have to find its leader.
        self.deadline = self.deadline.max(self.round_start + self.base_timeout);
    }

    /// Schedules the next round after a pause that doubles each time.
    /// Returns the given failure as an error instead if the round that has just ended began at or after the
    /// deadline.
    fn back_off(&mut self, (problem, citation): (Problem, Citation)) -> Result<(), CheckError> {
        if self.round_start >= self.deadline {
            return Err(CheckError::Failed(problem, Box::new(citation)));
        }
        let now = self.cluster.now();
        let pause = self.doubled(FIRST_PAUSE).min(MAX_PAUSE);
        // The last round begins at the deadline, or now if that has passed.
        self.round_start = (now + pause).min(self.deadline).max(now);
        self.futile_count += 1;
        Ok(())
    }

    /// Returns the span, doubled once for each futile round.
    fn doubled(&self, span: Span) -> Span {
        Span::from_nanos(span.as_nanos().saturating_mul(1 << self.futile_count.min(MAX_DOUBLINGS)))
    }

    /// Sends a request to these nodes in the present round, and notes which of them answer.
    /// Returns their operations. The timeout doubles with each round that has made no progress.
    fn ask(&mut self, request: PlannedRequest, nodes: &[NodeId]) -> Result<Vec<Attempt>, CheckError> {
        let start = self.round_start.max(self.cluster.now());
        // Requests that have failed together are spread out, in case they have obstructed each other.
        let spread =
            if self.futile_count == 0 { Span::ZERO } else { self.doubled(FIRST_PAUSE).min(MAX_PAUSE) };
        let gap_nanos = spread.as_nanos() / nodes.len() as u64;
        // The first request is sent 1 ns after `start`, and each further one a gap later.
        let targets: Vec<_> = (0..)
            .zip(nodes)
            .map(|(index, node)| (start + Span::from_nanos(1 + index * gap_nanos), *node))
            .collect();

        // A correct node may need longer than the timeout of the load for every request. The doubled timeout
        // is cut off at the deadline, but is never shorter than that of the load.
        let timeout = self.doubled(self.base_timeout).min(self.deadline.since(start)).max(self.base_timeout);
        let entries = self.cluster.ask(request, &targets, timeout).ok_or(CheckError::Stopped)?;
        for entry in entries.iter().filter(|entry| has_answer(entry)) {
            self.silent.swap_remove(&entry.node);
        }

        if let Some(served) = entries.iter().find(|entry| entry.is_served) {
            self.last_server = Some(served.node);
        }
        Ok(entries)
    }

    /// Returns the problem for a round in which no node has served a request. `entries` must not be empty.
    /// The text quotes the outcome at the node that served last, or else at the first node.
    fn describe_outage(&self, kind: ProblemKind, entries: &[Attempt]) -> (Problem, Citation) {
        let last = entries.iter().find(|entry| Some(entry.node) == self.last_server).unwrap_or(&entries[0]);
        let outcome = match &last.outcome {
            Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                let text = printable(&truncate_chars(error.words(), MAX_QUOTED_CHARS));
                let text = if text.is_empty() { text } else { format!(" ({text})") };
                format!("answered with error {}{text}", error.code.number())
            }
            Outcome::Ok(()) => "sent a response of the wrong type".to_owned(),
            Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => "gave no answer".to_owned(),
        };

        let text = format!(
            "after the faults, no node served `{}` in {}: at {}, {} still {outcome}",
            self.cluster.describe(last.request),
            format_count(u64::from(self.futile_count) + 1, "round"),
            format_time(last.invoked.at),
            last.node
        );

        let nodes: IndexSet<NodeId> = entries.iter().map(|entry| entry.node).collect();
        (Problem::new(kind, text), Citation::of(last.invoked).with_all(self.last_write).with_nodes(nodes))
    }

    /// Returns a problem for the first node that served during the run, but has not answered since.
    /// `request` is only quoted in the text.
    fn find_dead_node(&self, request: PlannedRequest) -> Option<(Problem, Citation)> {
        let (node, last_success) = self.silent.iter().min()?;
        let request = self.cluster.describe(request);
        let text = format!("after the faults, {node} did not answer `{request}`, although other nodes did");
        let citation = Citation::of_silence(*node).with(*last_success).with_all(self.last_write);
        Some((Problem::new(ProblemKind::Silent, text), citation))
    }
}

/// Returns whether a node has served or refused a request.
/// An error that leaves the outcome unknown may come from a client alone.
fn has_answer(entry: &Attempt) -> bool {
    match &entry.outcome {
        Outcome::Ok(()) => true,
        Outcome::Fail(Reason::Rejected(error)) => error.code.is_definite(),
        Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => false,
    }
}

fn has_timed_out(entry: &Attempt) -> bool {
    matches!(entry.outcome, Outcome::Fail(Reason::TimedOut) | Outcome::Info(Reason::TimedOut))
}
