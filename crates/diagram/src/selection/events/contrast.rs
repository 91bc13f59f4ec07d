//! Compares a failing run with what is known to be harmless: its passing neighbour, and its own events before
//! anything disturbs it.

use rumormill_engine::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::time::Span;

use super::indices::Position;
use super::texts::Texts;
use crate::selection::timeline::{Entry, Event, Fate, Life, Note, Outcome, Timeline};
use crate::selection::wording::labels::Labeller;

/// A kind is rare if a node has at most this many events of it, and a start is quiet if it logs at most this
/// many lines.
pub const FEW: usize = 3;
/// A start lasts this long, unless the node answers a request first.
const START_TIME: Span = Span::from_secs(1);

/// What an event has that no harmless one has, the most telling first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Novelty {
    Kind,
    Duplicate,
    /// Its node has the kind for the first time, as a new leader does, or more often than it should have a
    /// rare one.
    Count,
}

pub(crate) struct Contrast {
    pub(crate) novelties: Vec<Option<Novelty>>,
    /// The positions of the lines that any start prints.
    pub(crate) banners: IndexSet<Position>,
}

/// The events of a run that passes, with their texts.
struct HarmlessRun<'a> {
    entries: &'a [Entry],
    texts: Texts,
}

impl<'a> HarmlessRun<'a> {
    fn new(entries: &'a [Entry]) -> HarmlessRun<'a> {
        HarmlessRun { entries, texts: Texts::new(entries, Labeller::default()) }
    }
}

impl Contrast {
    /// Finds what is new about each of `entries`, which are the first entries of `timeline`.
    /// An event is new if it has a feature that neither the passing run has, nor any event before the
    /// position `first_disturbance`.
    pub(crate) fn new(
        timeline: &Timeline,
        entries: &[Entry],
        texts: &Texts,
        first_disturbance: Position,
    ) -> Contrast {
        let passing = HarmlessRun::new(&timeline.passing_run);
        let restarted = HarmlessRun::new(&timeline.harmless_restarts);
        let mut known = IndexSet::default();
        for_each_feature(passing.entries, &passing.texts, |_, feature| {
            known.insert(feature);
        });

        let mut novelties: Vec<Option<Novelty>> = vec![None; entries.len()];
        for_each_feature(entries, texts, |position, feature| {
            if position < first_disturbance {
                known.insert(feature);
            } else if !known.contains(&feature) {
                let (novelty, _) = feature;
                // The most telling feature is reported first, and stays.
                novelties[position].get_or_insert(novelty);
            }
        });

        let banners = find_banners(entries, texts, &[passing, restarted]);
        Contrast { novelties, banners }
    }
}

/// Calls `report` with the position of each event and each of its features, the most telling feature first.
/// A feature is a way in which the event could be new, with a hash of what it is about. An event is new if no
/// harmless event has the same feature.
fn for_each_feature(entries: &[Entry], texts: &Texts, mut report: impl FnMut(Position, (Novelty, u64))) {
    let mut counts = IndexMap::default();
    let mut delivered = IndexSet::default();
    for (position, Entry { event, .. }) in Position::enumerate(entries) {
        let text = texts.at(position);
        let kind = hash_of(&text.kind);
        match *event {
            Event::Ends { outcome, .. } if outcome != Outcome::Ok => {
                report(position, (Novelty::Kind, hash_of(&(outcome, kind))));
            }
            Event::Note(_, Note::File { syncs, .. }) => {
                report(position, (Novelty::Kind, hash_of(&(syncs, kind))));
            }
            Event::Note(node, _) => {
                report(position, (Novelty::Kind, hash_of(&text.template)));
                // The feature is "the node's n-th note of this kind". All counts from `FEW` on are alike.
                let count: &mut usize = counts.entry((node, kind)).or_default();
                report(position, (Novelty::Count, hash_of(&(node, kind, *count))));
                *count = FEW.min(*count + 1);
            }
            Event::Message(envelope, Fate::Delivered) => {
                // Only a text with numbers is specific enough to count as a duplicate.
                let is_repeated = !delivered.insert((envelope.src, envelope.dst, text.hash));
                if is_repeated && !text.numbers.is_empty() {
                    report(position, (Novelty::Duplicate, kind));
                }
            }
            _ => {}
        }
    }
}

impl Timeline {
    /// Returns the nodes that log more than a few lines at a restart.
    pub fn find_talkative_restarts(&self) -> NodeSet {
        let starts = find_starts(&self.entries).into_iter();
        NodeSet::from_nodes(
            starts.filter(|start| start.is_restart && start.lines.len() > FEW).map(|start| start.node),
        )
    }
}

/// A start of a node, with the positions of the lines that it logs.
struct Start {
    node: NodeId,
    is_restart: bool,
    lines: Vec<Position>,
}

/// Returns each start and restart of a node, with the lines that the node logs while it starts.
/// A restart lasts `START_TIME`, or until the node answers a request with success. A first start has only the
/// lines of its own instant.
fn find_starts(entries: &[Entry]) -> Vec<Start> {
    let mut starts = Vec::new();
    // For each node that is starting: the index of its start, and the time at which that ends.
    let mut starting = IndexMap::default();
    for (position, Entry { at, event, .. }) in Position::enumerate(entries) {
        match *event {
            Event::Life(node, life @ (Life::Starts | Life::Restarts)) => {
                let is_restart = life == Life::Restarts;
                // Servers have booted before the run begins, and report those lines at once.
                let end = if is_restart { *at + START_TIME } else { *at };
                starting.insert(node, (starts.len(), end));
                starts.push(Start { node, is_restart, lines: Vec::new() });
            }
            Event::Ends { node, outcome: Outcome::Ok, .. } => _ = starting.swap_remove(&node),
            // A first start ends at its own instant. Lines that follow a request of that instant are no part
            // of the start.
            Event::Arrives { node, .. } if starting.get(&node).is_some_and(|(_, end)| at == end) => {
                starting.swap_remove(&node);
            }
            Event::Note(node, Note::Log) => {
                if let Some((index, end)) = starting.get(&node)
                    && at <= end
                {
                    starts[*index].lines.push(position);
                }
            }
            _ => {}
        }
    }
    starts
}

/// Returns the positions of the lines that a node logs at any start, and that therefore explain nothing.
/// These are the lines of a start whose kind also occurs in a first start, or in a start of a harmless run. A
/// line with a count is exempt in a restart that logs few lines, because it says what was recovered.
fn find_banners(entries: &[Entry], texts: &Texts, harmless_runs: &[HarmlessRun<'_>]) -> IndexSet<Position> {
    let mut banner_kinds = IndexSet::default();
    for HarmlessRun { entries, texts } in harmless_runs {
        let lines = find_starts(entries).into_iter().flat_map(|start| start.lines);
        banner_kinds.extend(lines.map(|line| texts.at(line).kind));
    }

    let mut banners = IndexSet::default();
    for Start { is_restart, lines, .. } in find_starts(entries) {
        for line in &lines {
            let text = texts.at(*line);
            if !is_restart {
                banner_kinds.insert(text.kind);
            }

            let has_count = text.numbers.iter().any(|number| number.is_count);
            let tells_recovery = is_restart && lines.len() <= FEW && has_count;
            if banner_kinds.contains(&text.kind) && !tells_recovery {
                banners.insert(*line);
            }
        }
    }
    banners
}
