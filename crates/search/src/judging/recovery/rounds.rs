//! Sends the requests of the check in rounds, with longer and longer pauses and timeouts, and decides when
//! the nodes have had their time. It does not know which replies are enough.
//!
//! A node that still answers timed-out requests at the deadline may be overloaded. Clients then send nothing,
//! so that its backlog can shrink, and ask again. If it now serves, or has sent answers while the clients
//! sent nothing, it causes only a warning. One overloaded node does not excuse other silent nodes.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::{Citation, Problem};

use super::erased::{Attempt, CheckedCluster, PlannedRequest, Probe, Reply};
use super::{PastFaults, RECOVERY_TIME};

/// Pause after the first round without success. It doubles with each further one.
const FIRST_PAUSE: Span = Span::from_millis(100);
/// Maximum pause between two rounds.
const MAX_PAUSE: Span = Span::from_secs(5);
/// Maximum number of times that a pause or a timeout doubles.
const MAX_DOUBLINGS: u32 = 16;
/// Maximum number of times that a backlog gets the whole patience to shrink. In real time it gets that once.
const MAX_BACKLOG_WAITS: u32 = 5;

/// Why the check ends without success.
pub(super) enum CheckError {
    Failed(Problem, Box<Citation>),
    /// The cluster cannot run on.
    Stopped,
    /// The cluster has not served, but a correct one may do the same. The text says why.
    Inconclusive(String),
    /// The cluster has not served, but a node whose backlog is still shrinking may do so later.
    Overloaded,
    /// All nodes say that they do not support the request, and a new cluster does not serve it either.
    Unsupported,
}

/// The state of the check across its rounds.
pub(super) struct Rounds<'a> {
    pub(super) cluster: &'a mut dyn CheckedCluster,
    base_timeout: Span,
    /// The time that the nodes have after each sign of progress.
    patience: Span,
    /// The time from which a round without progress is the last one.
    deadline: Time,
    /// Number of rounds of the present step that have made no progress.
    futile_count: u32,
    round_start: Time,
    /// For each kind of request and each node that has got it, the latest attempt with its best reply.
    best_attempts: IndexMap<(Probe, NodeId), Attempt>,
    /// When each node has last served or refused a request of the check in time.
    answered_at: IndexMap<NodeId, Time>,
    progress_at: Time,
    /// The worst reply that is enough for the present step.
    wanted: Reply,
    max_backlog_waits: u32,
    /// Whether the present step has waited for backlogs.
    has_waited: bool,
    /// The nodes that were still working off a backlog at a deadline.
    pub(super) backlogged: IndexSet<NodeId>,
    /// Those of them that have not caught up.
    pub(super) overloaded: IndexSet<NodeId>,
}

impl<'a> Rounds<'a> {
    pub(super) fn new(
        scenario: &Scenario,
        past: &PastFaults,
        cluster: &'a mut dyn CheckedCluster,
    ) -> Rounds<'a> {
        Rounds {
            cluster,
            base_timeout: scenario.timeout,
            // A server that got ready just before its limit may still have to find its leader.
            patience: if past.limit.is_some() { scenario.timeout } else { RECOVERY_TIME },
            deadline: past.find_deadline(scenario),
            futile_count: 0,
            round_start: Time::ZERO,
            best_attempts: IndexMap::default(),
            answered_at: IndexMap::default(),
            progress_at: Time::ZERO,
            wanted: Reply::Service,
            max_backlog_waits: if past.is_in_real_time { 1 } else { MAX_BACKLOG_WAITS },
            has_waited: false,
            backlogged: IndexSet::default(),
            overloaded: IndexSet::default(),
        }
    }

    /// Resets the backoff for a new step, which needs at least the reply `wanted`.
    pub(super) fn begin_step(&mut self, wanted: Reply) {
        self.wanted = wanted;
        self.futile_count = 0;
        self.has_waited = false;
        self.round_start = self.cluster.now();
        self.note_progress();
    }

    /// Gives the nodes their whole patience again.
    pub(super) fn note_progress(&mut self) {
        self.progress_at = self.cluster.now();
        self.deadline = self.deadline.max(self.progress_at + self.patience);
    }

    /// Returns the number of the present round in its step, from 1.
    pub(super) fn round_number(&self) -> u64 {
        u64::from(self.futile_count) + 1
    }

    pub(super) fn best_attempt(&self, probe: Probe, node: NodeId) -> Option<&Attempt> {
        self.best_attempts.get(&(probe, node))
    }

    /// Returns when a node has last answered after a timeout, unless it has shown that it can answer in time.
    fn find_late_answer(&self, node: NodeId) -> Option<Time> {
        if self.answered_at.get(&node).is_some_and(|at| *at > self.progress_at) {
            return None;
        }
        let answers = self.cluster.late_answers_of(node);
        if self.wanted == Reply::Service { answers.progress } else { answers.any }
    }

    /// Returns whether the round that has just ended was the last one.
    ///
    /// If an `awaited` node has recently answered too late, it first gets time to work off its backlog, and
    /// then its whole patience again. It is overloaded if it has a shrinking backlog even after that.
    pub(super) fn check_deadline(&mut self, awaited: &[NodeId]) -> Result<bool, CheckError> {
        if self.round_start < self.deadline {
            return Ok(false);
        }

        let is_recent = |at: Time| at + self.patience > self.deadline;
        if !awaited.iter().any(|node| self.find_late_answer(*node).is_some_and(is_recent)) {
            return Ok(true);
        }
        if self.has_waited {
            let busy = self.wait_without_requests(awaited)?;
            self.overloaded.extend(busy);
            return Ok(true);
        }

        for _ in 0..self.max_backlog_waits {
            if self.wait_without_requests(awaited)?.is_empty() {
                break;
            }
        }
        self.has_waited = true;
        self.note_progress();
        Ok(false)
    }

    /// Lets the patience pass, and returns the nodes that answer older requests meanwhile.
    /// Nothing is sent, because a node that answers only when it gets the next request has no backlog.
    fn wait_without_requests(&mut self, awaited: &[NodeId]) -> Result<Vec<NodeId>, CheckError> {
        let start = self.cluster.now();
        self.cluster.run_until(start + self.patience).ok_or(CheckError::Stopped)?;

        let mut busy = awaited.to_vec();
        busy.retain(|node| self.find_late_answer(*node).is_some_and(|at| at > start));
        self.backlogged.extend(&busy);
        Ok(busy)
    }

    /// Schedules the next round after a pause that doubles each time. One round begins at the deadline.
    pub(super) fn back_off(&mut self) {
        let now = self.cluster.now();
        let mut start = now + self.pause();
        if self.round_start < self.deadline {
            start = start.min(self.deadline).max(now);
        }
        self.round_start = start;
        self.futile_count += 1;
    }

    fn pause(&self) -> Span {
        self.doubled(FIRST_PAUSE).min(MAX_PAUSE)
    }

    /// Returns the span, doubled once for each futile round.
    fn doubled(&self, span: Span) -> Span {
        Span::from_nanos(span.as_nanos().saturating_mul(1 << self.futile_count.min(MAX_DOUBLINGS)))
    }

    /// Sends a request to these nodes in the present round, and returns their operations.
    pub(super) fn ask(
        &mut self,
        request: PlannedRequest,
        nodes: &[NodeId],
    ) -> Result<Vec<Attempt>, CheckError> {
        if nodes.is_empty() {
            return Ok(Vec::new());
        }

        let start = self.round_start.max(self.cluster.now());
        // Requests that have failed together are spread out, in case they have obstructed each other.
        let spread = if self.futile_count == 0 { Span::ZERO } else { self.pause() };
        let targets = spread_targets(nodes, start, spread);

        // A correct node may need longer than the timeout of the load for every request. The doubled timeout
        // is cut off at the deadline, but is never shorter than that of the load.
        let timeout = self.doubled(self.base_timeout).min(self.deadline.since(start)).max(self.base_timeout);
        let attempts = self.cluster.ask(request, &targets, timeout).ok_or(CheckError::Stopped)?;

        for attempt in &attempts {
            if attempt.reply != Reply::Silence {
                self.answered_at.insert(attempt.node, self.cluster.now());
            }
            if self.best_attempt(request.probe(), attempt.node).is_none_or(|best| best.reply <= attempt.reply)
            {
                self.best_attempts.insert((request.probe(), attempt.node), attempt.clone());
            }
        }
        Ok(attempts)
    }
}

/// Returns a time for each node. The first is 1 ns after `start`, and the others divide `spread` evenly.
pub(super) fn spread_targets(nodes: &[NodeId], start: Time, spread: Span) -> Vec<(Time, NodeId)> {
    let gap_nanos = spread.as_nanos() / nodes.len() as u64;
    (0..).zip(nodes).map(|(index, node)| (start + Span::from_nanos(1 + index * gap_nanos), *node)).collect()
}
