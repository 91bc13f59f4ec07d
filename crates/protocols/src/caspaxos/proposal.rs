//! The state of a proposal in progress: which nodes have promised or accepted, and which message is next.
//! It sends nothing itself.

use std::collections::BTreeSet;

use rumormill_node::id::NodeId;
use rumormill_node::time::Span;
use rumormill_node::value::Value;

use super::acceptor::Ballot;
use super::register::{Batch, Register};
use super::{Message, Proposed};

/// Maximum number of times that the backoff after a defeat doubles.
const MAX_BACKOFF_DOUBLINGS: u32 = 3;

/// The phase of a proposal.
#[derive(Debug)]
pub(super) enum PaxosPhase {
    /// Phase 1: collects promises, and the newest state among them.
    Preparing { promised: BTreeSet<NodeId>, newest: (Ballot, Register) },
    /// Phase 2: a majority has promised, and the nodes are asked to accept this state.
    Accepting { accepted: BTreeSet<NodeId>, register: Register },
    /// Too many nodes have promised a greater ballot.
    Defeated,
}

/// A proposal that applies batches of client requests to a register.
#[derive(Debug)]
pub(super) struct Proposal {
    pub(super) batches: Vec<Batch>,
    pub(super) ballot: Ballot,
    pub(super) phase: PaxosPhase,
    /// Nodes that have promised a greater ballot.
    refused: BTreeSet<NodeId>,
    defeats: u32,
}

impl Proposal {
    /// Creates a proposal that has not started. It is `Defeated` until phase 1 is started or skipped.
    pub(super) fn new(batches: Vec<Batch>) -> Proposal {
        let refused = BTreeSet::new();
        Proposal { batches, ballot: Ballot::NONE, phase: PaxosPhase::Defeated, refused, defeats: 0 }
    }

    /// Begins to collect promises for `ballot`, and forgets all replies to earlier ballots.
    pub(super) fn start_phase_1(&mut self, ballot: Ballot) {
        let newest = (Ballot::NONE, Register::default());
        self.ballot = ballot;
        self.phase = PaxosPhase::Preparing { promised: BTreeSet::new(), newest };
        self.refused.clear();
    }

    /// Records a promise from a node whose latest accepted state is `register`, with `accepted_ballot`.
    /// Keeps the newest such state.
    /// Does nothing outside phase 1.
    pub(super) fn record_promise(&mut self, from: NodeId, accepted_ballot: Ballot, register: Register) {
        if let PaxosPhase::Preparing { promised, newest } = &mut self.phase {
            promised.insert(from);
            let (newest_ballot, _) = *newest;
            if accepted_ballot > newest_ballot {
                *newest = (accepted_ballot, register);
            }
        }
    }

    pub(super) fn record_acceptance(&mut self, from: NodeId) {
        if let PaxosPhase::Accepting { accepted, .. } = &mut self.phase {
            accepted.insert(from);
        }
    }

    /// Starts phase 2 if a majority has promised. Returns whether phase 2 has started.
    pub(super) fn try_start_phase_2(&mut self, majority: usize) -> bool {
        let PaxosPhase::Preparing { promised, newest: (_, newest) } = &mut self.phase else { return false };
        if promised.len() < majority {
            return false;
        }
        let register = std::mem::take(newest);
        self.start_phase_2(register);
        true
    }

    /// Starts phase 2 directly: the promises for `last_ballot`, this node's last decided proposal, also cover
    /// the next step of that ballot.
    pub(super) fn skip_phase_1(&mut self, last_ballot: Ballot, register: Register) {
        self.ballot = Ballot { step: last_ballot.step.saturating_add(1), ..last_ballot };
        self.start_phase_2(register);
    }

    /// Applies the batches to `register`, and proposes the result.
    fn start_phase_2(&mut self, mut register: Register) {
        for batch in &self.batches {
            register.serve(batch);
        }
        self.phase = PaxosPhase::Accepting { accepted: BTreeSet::new(), register };
    }

    pub(super) fn is_accepted(&self, majority: usize) -> bool {
        matches!(&self.phase, PaxosPhase::Accepting { accepted, .. } if accepted.len() >= majority)
    }

    /// Records a refusal. When more than `max_refusals` nodes have refused, the proposal is defeated.
    ///
    /// Returns the maximum backoff if this refusal defeated the proposal.
    /// The backoff grows exponentially with the number of defeats.
    pub(super) fn record_refusal(&mut self, from: NodeId, max_refusals: usize, retry: Span) -> Option<Span> {
        self.refused.insert(from);
        if self.refused.len() <= max_refusals || matches!(self.phase, PaxosPhase::Defeated) {
            return None;
        }

        self.phase = PaxosPhase::Defeated;
        self.defeats += 1;
        let base_backoff = retry.as_nanos() / 4;
        Some(Span::from_nanos(base_backoff << self.defeats.min(MAX_BACKOFF_DOUBLINGS)))
    }

    /// Returns the message of the current phase, and the nodes that have answered it.
    /// Returns `None` if the proposal is defeated.
    pub(super) fn current_message(&self, key: &Value) -> Option<(Message, &BTreeSet<NodeId>)> {
        let key = key.clone();
        let ballot = self.ballot;
        match &self.phase {
            PaxosPhase::Preparing { promised, .. } => Some((Message::Prepare { key, ballot }, promised)),
            PaxosPhase::Accepting { accepted, register } => {
                let register = register.clone();
                Some((Message::Accept(Box::new(Proposed { key, ballot, register })), accepted))
            }
            PaxosPhase::Defeated => None,
        }
    }
}
