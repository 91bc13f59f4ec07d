//! Finds patterns in the peers that nodes have chosen which chance cannot explain.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_node::base::text::format_count;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};

use super::forwarding::is_same_round;
use super::mistakes::{Finding, Mistake, format_nodes, format_source};
use super::trial::Trial;

/// Probability below which a pattern is no coincidence. A run has fewer than 1,000 tests for patterns.
const COINCIDENCE: f64 = 1e-9;

/// Maximum time for which a node may keep the peers of a round for further values.
const MAX_REUSE: Span = Span::from_secs(1);

/// The K peers that a node has chosen for a value.
pub(super) struct Draw {
    pub(super) node: NodeId,
    pub(super) at: Time,
    /// Where the value came from. `None` is a client.
    pub(super) source: Option<NodeId>,
    pub(super) peers: BTreeSet<NodeId>,
    /// The peers that the node had a reason to leave out.
    pub(super) avoidable: BTreeSet<NodeId>,
}

/// Returns the first pattern in the draws of a run, which are ordered by time.
pub(super) fn check(trial: &Trial, draws: &[Draw]) -> Option<Finding> {
    let mut by_source: BTreeMap<_, Vec<&Draw>> = BTreeMap::new();
    for draw in draws.iter().filter(|draw| draw.avoidable.iter().eq(&draw.source)) {
        by_source.entry((draw.node, draw.source)).or_default().push(draw);
    }

    let pattern = by_source.into_values().find_map(|series| find_pattern(trial, &keep_independent(series)));

    let independent = keep_independent(draws);
    let pattern = pattern.or_else(|| find_constant_choices(trial, &independent));

    // Each of the two mistakes can look like the other. Fixed peers leave out more than one.
    let unchosen = list_unchosen(trial, &independent);
    match pattern {
        Some(example) if unchosen.len() != 1 => Some((Mistake::FixedPeers, example)),
        Some(_) | None => unchosen.into_iter().next().map(|example| (Mistake::UnchosenPeer, example)),
    }
}

/// Keeps one draw of each round, because the values of a round may share their peers.
fn keep_independent<'a>(draws: impl IntoIterator<Item = &'a Draw>) -> Vec<&'a Draw> {
    let mut kept: Vec<&Draw> = Vec::new();
    for draw in draws {
        let recent = kept.iter().rev().take_while(|earlier| draw.at.since(earlier.at) < MAX_REUSE);
        let mut own = recent.filter(|earlier| earlier.node == draw.node);
        if !own.any(|earlier| is_same_round(earlier.at, draw.at) || earlier.peers == draw.peers) {
            kept.push(draw);
        }
    }
    kept
}

/// Describes each peer that no node chooses. Without one, describes each peer that one node never chooses.
fn list_unchosen(trial: &Trial, draws: &[&Draw]) -> Vec<String> {
    let peer_count = (trial.nodes.len() - 1) as f64;
    let describe = |chooser: Option<NodeId>, peer: NodeId| {
        let mut chance = 1.0;
        let mut count = 0;
        for draw in draws.iter().filter(|draw| chooser.is_none_or(|node| node == draw.node)) {
            if draw.peers.contains(&peer) {
                return None;
            }
            if draw.node != peer && !draw.avoidable.contains(&peer) {
                chance *= 1.0 - draw.peers.len() as f64 / peer_count;
                count += 1;
            }
        }

        let chooser = chooser.map_or("The nodes".to_owned(), |node| node.to_string());
        (chance < COINCIDENCE)
            .then(|| format!("{chooser} never chose {peer} in {}.", format_count(count, "draw")))
    };

    let choosers = [None].into_iter().chain(trial.node_ids().map(Some));
    let list = |chooser| trial.node_ids().filter_map(|peer| describe(chooser, peer)).collect::<Vec<_>>();
    choosers.map(list).find(|examples| !examples.is_empty()).unwrap_or_default()
}

/// Describes the draws of a node for one source if they have too few different sets, or repeat themselves.
fn find_pattern(trial: &Trial, draws: &[&Draw]) -> Option<String> {
    let Draw { node, source, peers, avoidable, .. } = draws.first()?;
    let series: Vec<_> = draws.iter().map(|draw| &draw.peers).collect();
    let possible = count_subsets((trial.nodes.len() - 1 - avoidable.len()) as f64, peers.len());
    let used = series.iter().collect::<BTreeSet<_>>().len();

    // An upper bound for the probability that all random choices fall among some `used` of the possible sets.
    let chance = count_subsets(possible, used) * libm::pow(used as f64 / possible, series.len() as f64);
    let is_period = |period: &usize| {
        let repeats = series.len() - period;
        series[..repeats] == series[*period..] && libm::pow(possible, -(repeats as f64)) < COINCIDENCE
    };

    let pattern = if used as f64 >= possible || chance >= COINCIDENCE {
        format!("repeated its choices after every {}", (1..series.len()).find(is_period)?)
    } else if used == 1 {
        format!("sent all of them to {}", format_nodes(peers.iter().copied()))
    } else {
        format!("chose only {used} of the {possible:.0} possible sets of peers")
    };

    Some(format!("{node} got many values from {}, and {pattern}.", format_source(*source)))
}

/// Describes draws in which no node ever changes its peers for a source. With slow rounds, the draws of a
/// single node are too few to prove that.
fn find_constant_choices(trial: &Trial, draws: &[&Draw]) -> Option<String> {
    let mut choices = BTreeMap::new();
    let mut chance = 1.0;
    for Draw { node, source, peers, avoidable, .. } in draws {
        let Some(earlier) = choices.insert((node, source), peers) else { continue };
        if earlier != peers {
            return None;
        }
        let candidate_count = (trial.nodes.len() - 1).saturating_sub(avoidable.len());
        chance /= count_subsets(candidate_count as f64, peers.len()).max(1.0);
    }

    let Draw { node, source, peers, .. } = draws.first().filter(|_| chance < COINCIDENCE)?;
    let peers = format_nodes(peers.iter().copied());
    Some(format!(
        "No node changed its peers: {node} sent the values from {} to {peers}.",
        format_source(*source)
    ))
}

/// Returns the binomial coefficient.
fn count_subsets(total: f64, size: usize) -> f64 {
    (0..size).map(|index| (total - index as f64) / (index + 1) as f64).product()
}
