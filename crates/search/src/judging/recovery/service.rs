//! The first half of the rule: some node must serve each request of the check.
//! What the other nodes do meanwhile is the subject of [`each_node`](super::each_node).

use rumormill_engine::base::id::{NodeId, abbreviate_nodes};
use rumormill_engine::base::rounded::format_time;
use rumormill_engine::base::text::format_count;
use rumormill_engine::base::time::Time;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::recovery::LostWrite;
use rumormill_engine::workload::{Citation, Phase, Problem};

use super::control::{Age, Control, run_control};
use super::course::Course;
use super::erased::{Attempt, PlannedRequest, Reply};
use super::rounds::{CheckError, Rounds};

/// What it means if reads lack an acknowledged write.
#[derive(Clone, Copy)]
pub(super) enum LostWrites {
    /// The run fails if the write was sent at this time or later.
    FailSince(Time),
    Ignore,
}

/// The steps in which the cluster as a whole must serve.
pub(super) struct Service<'a, 'c> {
    course: &'a Course<'a>,
    rounds: &'a mut Rounds<'c>,
    last_server: Option<NodeId>,
}

impl<'a, 'c> Service<'a, 'c> {
    pub(super) fn new(course: &'a Course<'a>, rounds: &'a mut Rounds<'c>) -> Self {
        Service { course, rounds, last_server: course.find_last_server() }
    }

    /// Fails if a server that is not ready has not served a final request either.
    pub(super) fn require_ready(&self, unready: &[NodeId]) -> Result<(), CheckError> {
        if unready.is_empty() {
            return Ok(());
        }

        let mut served = self.rounds.cluster.list_outlines();
        served.retain(|entry| entry.phase == Phase::Final && entry.reply == Reply::Service);
        let mut dead = unready.to_vec();
        dead.retain(|node| served.iter().all(|entry| entry.node != *node));

        let Some(&first) = dead.first() else { return Ok(()) };
        let text = format!("after the faults, {} did not get ready again", abbreviate_nodes(&dead));
        Err(CheckError::Failed(
            Problem::new(ProblemKind::Silent, text),
            Box::new(Citation::of_silence(first)),
        ))
    }

    /// Sends each request to every node, in rounds, until some node has served each of them.
    /// The rounds also go on while the reads lack an acknowledged write that `lost_writes` demands.
    pub(super) fn read(
        &mut self,
        requests: &[PlannedRequest],
        lost_writes: LostWrites,
    ) -> Result<(), CheckError> {
        if requests.is_empty() || self.course.survivors.is_empty() {
            return Ok(());
        }

        self.rounds.begin_step(Reply::Service);
        let mut pending = requests;
        while let Some((served_count, attempts)) = self.read_until_outage(pending)? {
            pending = &pending[served_count..];
            if served_count > 0 {
                self.rounds.note_progress();
            } else {
                self.wait_after_outage(ProblemKind::Silent, &attempts)?;
            }
        }

        while let LostWrites::FailSince(since) = lost_writes
            && let Some(LostWrite { node, problem, citation }) = self.rounds.cluster.find_lost_write(since)
        {
            if self.rounds.check_deadline(&self.course.survivors)? {
                return Err(if self.rounds.overloaded.contains(&node) {
                    CheckError::Overloaded
                } else {
                    CheckError::Failed(problem, Box::new(citation))
                });
            }
            self.rounds.back_off();
            self.read_until_outage(requests)?;
        }
        Ok(())
    }

    /// Sends one read after the other. If no node serves one, returns its index and its attempts.
    fn read_until_outage(
        &mut self,
        requests: &[PlannedRequest],
    ) -> Result<Option<(usize, Vec<Attempt>)>, CheckError> {
        let mut nodes = self.course.survivors.clone();
        for (index, request) in requests.iter().enumerate() {
            let attempts = self.rounds.ask(*request, &nodes)?;
            let Some(served) = attempts.iter().find(|attempt| attempt.reply == Reply::Service) else {
                return Ok(Some((index, attempts)));
            };
            self.last_server = Some(served.node);

            // Leave out the nodes that timed out, because waiting for them at each read would take long.
            nodes = attempts.iter().filter(|next| !next.has_timed_out()).map(|next| next.node).collect();
        }
        Ok(None)
    }

    /// Writes, and reads that back if the plan can.
    pub(super) fn write(&mut self) -> Result<(), CheckError> {
        self.ask_in_turn(PlannedRequest::Write, ProblemKind::NoFinalWrite)?;
        if self.rounds.cluster.shape().has_read_back {
            self.read(&[PlannedRequest::ReadBack], LostWrites::Ignore)?;
        }
        Ok(())
    }

    /// Sends a request to one node after the other until one serves it, or else reports a problem of this
    /// kind. Each round begins with the node that served last.
    pub(super) fn ask_in_turn(
        &mut self,
        request: PlannedRequest,
        kind: ProblemKind,
    ) -> Result<(), CheckError> {
        let others = self.course.survivors.iter().copied().filter(|node| Some(*node) != self.last_server);
        let nodes: Vec<NodeId> = self.last_server.into_iter().chain(others).collect();
        if nodes.is_empty() {
            return Ok(());
        }

        self.rounds.begin_step(Reply::Service);
        loop {
            let mut attempts = Vec::new();
            for node in &nodes {
                attempts.extend(self.rounds.ask(request, &[*node])?);
                if attempts.last().is_some_and(|attempt| attempt.reply == Reply::Service) {
                    self.last_server = Some(*node);
                    return Ok(());
                }
            }
            self.wait_after_outage(kind, &attempts)?;
        }
    }

    /// Schedules the next round after one in which no node has served, or ends the check after the last.
    fn wait_after_outage(&mut self, kind: ProblemKind, attempts: &[Attempt]) -> Result<(), CheckError> {
        if !self.rounds.check_deadline(&self.course.survivors)? {
            self.rounds.back_off();
            return Ok(());
        }
        if !self.rounds.overloaded.is_empty() {
            return Err(CheckError::Overloaded);
        }

        let (text, citation) = self.describe_outage(attempts);
        if self.course.has_lost_majority_by_leaving() {
            return Err(CheckError::Inconclusive(format!("{text}. Half of the nodes were asked to leave")));
        }

        // Whether a further type is served may depend on the data, so the load proves nothing about it.
        let request = attempts[0].request;
        let is_known_to_work = !matches!(request, PlannedRequest::Further(_))
            && self.rounds.cluster.best_reply_of_run(request) == Some(Reply::Service);
        if !is_known_to_work
            && let Control::Silent | Control::Refused =
                run_control(self.course, self.rounds.cluster, request.probe(), &[], Age::New)
        {
            if attempts.iter().all(Attempt::is_unsupported) {
                return Err(CheckError::Unsupported);
            }
            return Err(CheckError::Inconclusive(format!(
                "{text}. A new cluster does not serve such a request either"
            )));
        }
        Err(CheckError::Failed(Problem::new(kind, text), Box::new(citation)))
    }

    /// Describes a round in which no node has served, with up to two different outcomes.
    /// Silence comes first, because the nodes that refuse may only be the followers of a stuck leader.
    fn describe_outage(&self, attempts: &[Attempt]) -> (String, Citation) {
        let mut ranked: Vec<&Attempt> = attempts.iter().collect();
        ranked.sort_by_key(|attempt| (attempt.reply, Some(attempt.node) != self.last_server));
        let first = ranked[0];

        let mut text = format!(
            "{}, no node served `{}` in {}: at {}, {} still {}",
            self.course.name_moment(),
            self.rounds.cluster.describe(first),
            format_count(self.rounds.round_number(), "round"),
            format_time(first.invoked.at),
            first.node,
            first.describe_outcome()
        );
        if let Some(other) = ranked.iter().find(|attempt| attempt.outcome != first.outcome) {
            let alike = attempts.iter().filter(|attempt| attempt.outcome == other.outcome);
            let mut nodes: Vec<NodeId> = alike.map(|attempt| attempt.node).collect();
            nodes.sort_unstable();
            text += &format!(", while {} {}", abbreviate_nodes(&nodes), other.describe_outcome());
        }

        let citation = Citation::of(first.invoked).with_all(self.course.find_last_write());
        (text, citation.with_nodes(attempts.iter().map(|attempt| attempt.node)))
    }
}
