//! Recognises nodes that forward each value once, to a few random peers.
//! Such gossip loses values by chance, however correct its code is.
//!
//! This module sees only which messages carried which values. It tests each rule that could have chosen their
//! receivers, and finds nothing unless every message fits: flooding, retries, repairs and fixed choices of
//! peers do not.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_engine::scenario::Scenario;
use rumormill_node::id::NodeId;
use rumormill_search::Summary;
use rumormill_search::judging::summary::programs::Forwarding;

use crate::recording::{Recording, UpdateKind};

/// Minimum number of values from which random choices can be told from fixed ones.
const MIN_VALUES: usize = 5;

/// Number of standard deviations by which a count may differ from what random choices give.
const TOLERANCE: f64 = 4.0;

/// What a node did with a value that was new to it.
struct Forward {
    /// The node that got the value from a client.
    origin: NodeId,
    /// The node from which this one first got the value. `None` at the origin.
    sender: Option<NodeId>,
    receivers: Vec<NodeId>,
}

/// The forwards of a run, by the index of the value and by node.
type Forwards = BTreeMap<(u32, NodeId), Forward>;

/// Returns how the nodes forward values, if that explains why the run has lost its first one.
pub fn find_forwarding(summary: &Summary, recording: &Recording, scenario: &Scenario) -> Option<Forwarding> {
    let lost = summary.problems.first()?.value.as_ref()?;
    let lost = recording.given.iter().position(|value| value == lost)? as u32;

    // A dropped message is a cause of its own, and may hide a retry.
    if recording.given.len() < MIN_VALUES
        || recording.messages.iter().any(|message| message.dropped.is_some())
    {
        return None;
    }

    let forwards = list_forwards(recording)?;
    let members = scenario.members();
    if members.iter().all(|node| forwards.contains_key(&(lost, node))) {
        return None;
    }

    let is_sent_back =
        |forward: &&Forward| forward.sender.is_some_and(|sender| forward.receivers.contains(&sender));
    let with_all_peers = Forwarding {
        fanout: forwards.values().map(|forward| forward.receivers.len()).max()?,
        neighbours: None,
        sent: forwards.values().map(|forward| forward.receivers.len()).sum(),
        sent_back: forwards.values().filter(is_sent_back).count(),
    };

    let with_neighbours = Forwarding { neighbours: scenario.list_neighbours(), ..with_all_peers.clone() };
    let nodes: Vec<NodeId> = members.iter().collect();
    [with_all_peers, with_neighbours]
        .into_iter()
        .find(|rule| rule.fanout > 0 && follows(rule, &forwards, &nodes))
}

/// Returns `None` if a node has not kept a value, or has one that no message or request is known to have
/// brought.
fn list_forwards(recording: &Recording) -> Option<Forwards> {
    if recording.news.iter().any(|update| matches!(update.how, UpdateKind::Ignored | UpdateKind::Gone)) {
        return None;
    }

    let message_at = |index: u32| recording.messages[index as usize];
    // An acknowledgement may repeat its value. But no message of its type ever brings a new one.
    let news = recording.news.iter().filter(|update| update.how == UpdateKind::New);
    let kinds: BTreeSet<u16> = news.filter_map(|update| Some(message_at(update.message?).kind)).collect();
    let mut forwards = Forwards::new();
    let mut origins = BTreeMap::new();
    for update in &recording.news {
        let value = update.value;
        let node = update.node;
        let message = update.message.map(message_at);
        if message.is_some_and(|message| !kinds.contains(&message.kind)) {
            continue;
        }

        let origin = *origins.entry(value).or_insert(node);
        let sender = message.map(|message| message.passage.src);
        match sender {
            Some(sender) => forwards.get_mut(&(value, sender))?.receivers.push(node),
            None if node != origin => return None,
            None => {}
        }

        forwards.entry((value, node)).or_insert(Forward { origin, sender, receivers: Vec::new() });
    }
    Some(forwards)
}

/// Returns whether all receivers may have been drawn by this rule, and whether the rule left a choice.
fn follows(rule: &Forwarding, forwards: &Forwards, nodes: &[NodeId]) -> bool {
    let mut to_sender = Trials::default();
    let mut to_origin = Trials::default();

    // For each link, whether it was used, and the probability that random choices never use it.
    let mut links: BTreeMap<(NodeId, NodeId), (bool, f64)> = BTreeMap::new();
    for (&(_, node), Forward { origin, sender, receivers }) in forwards {
        let mut peers = rule.neighbours.as_ref().map_or(nodes, |lists| &lists[node.index()]).to_vec();
        peers.retain(|peer| *peer != node && (rule.sent_back > 0 || Some(*peer) != *sender));
        let hit_count = peers.iter().filter(|peer| receivers.contains(peer)).count();
        if hit_count != receivers.len() || hit_count != rule.fanout.min(peers.len()) {
            return false;
        }

        let chance = hit_count as f64 / peers.len() as f64;
        for peer in peers {
            let is_hit = receivers.contains(&peer);
            let link = links.entry((node, peer)).or_insert((false, 1.0));
            *link = (link.0 || is_hit, link.1 * (1.0 - chance));
            if Some(peer) == *sender {
                to_sender.add(is_hit, chance);
            } else if peer == *origin {
                to_origin.add(is_hit, chance);
            }
        }
    }

    let mut used_links = Trials::default();
    for (is_used, chance_of_none) in links.values() {
        used_links.add(*is_used, 1.0 - chance_of_none);
    }

    let has_choice = links.values().any(|(_, chance_of_none)| *chance_of_none > 0.0);
    has_choice && [to_sender, to_origin, used_links].iter().all(Trials::is_plausible)
}

/// Random trials, each with a probability of its own.
#[derive(Default)]
struct Trials {
    /// The number of hits minus its expected value.
    excess: f64,
    variance: f64,
}

impl Trials {
    fn add(&mut self, is_hit: bool, chance: f64) {
        self.excess += f64::from(u8::from(is_hit)) - chance;
        self.variance += chance * (1.0 - chance);
    }

    fn is_plausible(&self) -> bool {
        self.excess.abs() <= TOLERANCE * self.variance.sqrt() + 1.0
    }
}
