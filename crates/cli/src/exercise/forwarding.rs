//! Checks to which peers a node forwards each value. It may do so at once or in rounds, alone or in batches.

use std::collections::BTreeSet;

use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};

use super::conduct::{Conduct, Handling, SentCopy};
use super::mistakes::{Finding, Mistake, format_nodes, format_source};
use super::randomness::{self, Draw};
use super::trial::{MAX_FORWARDING_DELAY, Trial};

/// Maximum time between the first and the last send of one round of gossip.
const MAX_ROUND_DURATION: Span = Span::from_millis(10);

/// Minimum time for which a node with rounds keeps most values.
const MIN_ROUND_WAIT: Span = Span::from_millis(2);

pub(super) fn is_same_round(a: Time, b: Time) -> bool {
    a.max(b).since(a.min(b)) < MAX_ROUND_DURATION
}

/// Whether a program sends a value again although it has not received it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Repetition {
    Never,
    InLaterRounds,
}

impl Repetition {
    pub(super) fn of(conduct: &Conduct, fanout: u32) -> Repetition {
        let fanout = fanout as usize;
        let repeats = |Handling { sends, .. }: &Handling| {
            // A node that forwards every copy has no more rounds than arrivals.
            let is_new_round = |index: &usize| !is_same_round(sends[index - 1].at, sends[*index].at);
            let mut later_rounds = (fanout..sends.len()).filter(is_new_round).zip(2..);
            later_rounds.any(|(index, round)| round > sends[index].arrival_count)
                && is_same_round(sends[0].at, sends[fanout - 1].at)
        };

        // A busy machine can split a few rounds.
        let count = conduct.handlings.values().filter(|handling| repeats(handling)).count();
        if count * 50 > conduct.handlings.len() { Repetition::InLaterRounds } else { Repetition::Never }
    }
}

/// What is expected of a program in each cluster.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    pub(super) fanout: usize,
    pub(super) repetition: Repetition,
}

/// The rules, applied to one run.
struct Judge<'a> {
    rules: Rules,
    trial: &'a Trial,
    conduct: &'a Conduct,
    /// Whether values wait for a round of their node.
    has_rounds: bool,
    /// Whether it is usual that a value goes to more than K peers at once.
    has_large_rounds: bool,
    /// Whether a value from a peer has ever gone to K peers, or the cluster is too small to expect that.
    relays: bool,
}

impl Rules {
    pub(super) fn check(self, trial: &Trial, conduct: &Conduct) -> Vec<Finding> {
        let forwarded = || conduct.handlings.values().filter(|handling| !handling.sends.is_empty());
        let waiting = forwarded().filter(|it| it.sends[0].at.since(it.first_arrival) >= MIN_ROUND_WAIT);
        let large = forwarded().filter(|it| count_first_burst(&it.sends) > self.fanout);
        let judge = Judge {
            rules: self,
            trial,
            conduct,
            has_rounds: waiting.count() * 2 > forwarded().count(),
            relays: trial.nodes.len() <= self.fanout + 2
                || forwarded().any(|it| it.sources[0].is_some() && it.sends.len() >= self.fanout),
            has_large_rounds: large.count() * 2 > forwarded().count(),
        };

        let mut findings = Vec::new();
        let mut draws = Vec::new();
        for (&(node, value), handling) in &conduct.handlings {
            match judge.check_handling(node, value, handling) {
                Ok(draw) => draws.extend(draw),
                Err(mistakes) => findings.extend(mistakes),
            }
        }

        draws.sort_by_key(|draw| draw.at);
        findings.extend(randomness::check(trial, &draws));
        findings
    }
}

impl Judge<'_> {
    /// Returns the mistakes that a node made with a value, or else its draw if it chose K peers.
    fn check_handling(
        &self,
        node: NodeId,
        value: u32,
        handling: &Handling,
    ) -> Result<Option<Draw>, Vec<Finding>> {
        let fanout = self.rules.fanout;
        let repeats = self.rules.repetition == Repetition::InLaterRounds;
        let (round, later_sends) = handling.sends.split_at(self.count_first_round(&handling.sends));
        let peers: BTreeSet<NodeId> = round.iter().map(|send| send.receiver).collect();
        let avoidable = self.list_avoidable_peers(node, handling);

        // A node can get a value from several peers before it forwards it.
        // Any of them may count as the sender.
        let sources = handling.early_sources();
        let includes_sender =
            sources.iter().all(|source| source.is_some_and(|sender| peers.contains(&sender)));
        let candidate_count = (self.trial.nodes.len() - 1).saturating_sub(avoidable.len());

        // A round may draw its peers first, and then leave out for each of them the values that came from it.
        let left_out = if self.has_rounds && self.relays { sources.iter().flatten().count() } else { 0 };
        let min_count = fanout.saturating_sub(left_out).min(candidate_count);
        let is_due = handling.first_arrival + MAX_FORWARDING_DELAY <= self.trial.end();

        // A round that repeats values has no single sender.
        // With too few peers, it can pass for the first round.
        let may_be_repeat = repeats && (self.has_rounds || candidate_count < fanout);

        let source = format_source(sources[0]);
        let receivers = format_nodes(round.iter().map(|send| send.receiver));
        let example = format!("{node} got {value} from {source}, and sent it to {receivers}.");

        let mut mistakes = Vec::new();
        for (is_made, mistake) in [
            (peers.contains(&node), Mistake::SendsToItself),
            (includes_sender && !may_be_repeat, Mistake::SendsToSender),
            (peers.len() < round.len() && !(repeats && candidate_count < fanout), Mistake::RepeatedPeers),
            (peers.len() > fanout, Mistake::TooManyPeers),
            (round.len() < min_count && is_due, Mistake::TooFewPeers),
        ] {
            if is_made {
                mistakes.push((mistake, example.clone()));
            }
        }

        if let Some(SentCopy { receiver, .. }) = later_sends.first().filter(|_| !repeats) {
            mistakes
                .push((Mistake::ForwardsTwice, format!("{example} Later it sent it again, to {receiver}.")));
        }

        if !mistakes.is_empty() {
            return Err(mistakes);
        }

        Ok((peers.len() == fanout).then(|| Draw {
            node,
            at: round[0].at,
            source: sources[0],
            peers,
            avoidable,
        }))
    }

    /// Returns how many sends of a value belong to its first round of gossip.
    fn count_first_round(&self, sends: &[SentCopy]) -> usize {
        let fanout = self.rules.fanout;
        if self.rules.repetition == Repetition::InLaterRounds {
            let count = sends.iter().take_while(|send| is_same_round(send.at, sends[0].at)).count();
            // The next round may happen to follow at once.
            return if self.has_large_rounds { count } else { count.min(fanout) };
        }

        // A round that reaches new peers may take any time.
        let peers: BTreeSet<NodeId> = sends.iter().map(|send| send.receiver).collect();
        let follow_one_arrival = sends.iter().all(|send| send.arrival_count == sends[0].arrival_count);
        if sends.len() <= fanout || (follow_one_arrival && peers.len() == sends.len()) {
            return sends.len();
        }

        count_first_burst(sends).max(fanout)
    }

    /// Returns the peers that a node may leave out of its draw for a value: those that its messages name,
    /// and the senders of all values that waited for the same round.
    fn list_avoidable_peers(&self, node: NodeId, handling: &Handling) -> BTreeSet<NodeId> {
        let mut peers = handling.named_nodes.clone();
        peers.extend(handling.early_sources().iter().flatten());
        if self.has_rounds {
            // A round whose values came from all peers sends nothing.
            let is_in_round = |other: &Handling| match (handling.sends.first(), other.sends.first()) {
                (Some(own), Some(other)) => is_same_round(own.at, other.at),
                (None, None) => self.trial.nodes.len() <= self.rules.fanout + 2,
                (Some(_), None) | (None, Some(_)) => false,
            };
            for (_, other) in self.conduct.handlings.range((node, 0)..=(node, u32::MAX)) {
                if is_in_round(other) {
                    peers.extend(other.early_sources().iter().flatten());
                }
            }
        }

        peers.remove(&node);
        peers
    }
}

/// Returns the number of sends that follow the same arrival as the first one, in the same round.
fn count_first_burst(sends: &[SentCopy]) -> usize {
    let is_in_burst = |send: &&SentCopy| {
        send.arrival_count == sends[0].arrival_count && is_same_round(send.at, sends[0].at)
    };
    sends.iter().take_while(is_in_burst).count()
}
