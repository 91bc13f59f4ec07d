//! Invariants that compare a node with what was seen earlier in the run.
//!
//! Each looks only at the node whose handler has run, so its cost does not grow with the cluster.

use std::any::Any;
use std::fmt::Debug;
use std::hash::Hash;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::id::labels::NamedIds;
use crate::base::rounded::format_time;
use crate::base::text::truncate_chars;
use crate::base::time::Time;

/// Maximum length of a value in a message, in characters.
const MAX_VALUE_CHARS: usize = 100;

/// Number of characters that a shortened value keeps before its first difference from the other one.
const CONTEXT_CHARS: usize = 30;

/// What a node that goes down loses of its durable state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateLoss {
    /// The node restarts with the durable state that it had last.
    Nothing,
    /// The node may restart with an earlier state.
    Unsynced,
    /// The node restarts with an empty disk.
    Everything,
}

/// How much of a node's past its latest handler may have shown to others.
/// Handlers have ascending numbers. With the default, every fact counts as shown.
#[derive(Clone, Copy, Debug, Default)]
pub struct Exposure {
    /// The number of that handler.
    pub handler: u64,
    /// The number of the last handler whose changes its output may contain, or 0 if it has no output.
    pub exposed_handler: u64,
}

/// A look at a running node.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    pub(super) id: NodeId,
    pub(super) at: Time,
    pub(super) exposure: Exposure,
}

/// The memory of an invariant.
pub(super) trait History<N> {
    /// Compares a node with the past, and remembers it. An error says what has changed.
    fn observe(&mut self, node: &N, now: Observation) -> Result<(), String>;

    /// Forgets what a node that goes down need not keep.
    fn note_outage(&mut self, id: NodeId, loss: StateLoss);

    /// Returns whether it looks at this node.
    fn applies_to(&self, _: &N) -> bool {
        true
    }

    /// Returns all that it remembers.
    fn memory(&mut self) -> &mut dyn Any;

    /// Exchanges its memory with another of the same type.
    fn swap_memory(&mut self, other: &mut dyn Any);
}

fn swap_with<T: 'static>(memory: &mut T, other: &mut dyn Any) {
    std::mem::swap(memory, other.downcast_mut().expect("only memories of one type are shared"));
}

/// The histories of two versions of a node, which have one memory.
pub(super) struct SharedHistory<N> {
    /// The one that has the memory now.
    pub(super) holder: Box<dyn History<N>>,
    pub(super) other: Box<dyn History<N>>,
}

impl<N> History<N> for SharedHistory<N> {
    fn observe(&mut self, node: &N, now: Observation) -> Result<(), String> {
        if self.other.applies_to(node) {
            self.holder.swap_memory(self.other.memory());
            std::mem::swap(&mut self.holder, &mut self.other);
        }
        self.holder.observe(node, now)
    }

    fn note_outage(&mut self, id: NodeId, loss: StateLoss) {
        self.holder.note_outage(id, loss);
    }

    fn memory(&mut self) -> &mut dyn Any {
        self.holder.memory()
    }

    fn swap_memory(&mut self, other: &mut dyn Any) {
        self.holder.swap_memory(other);
    }
}

/// The history of the nodes of the role `R`, in a cluster of `N`.
pub(super) struct RoleHistory<N, R> {
    pub(super) history: Box<dyn History<R>>,
    pub(super) as_role: fn(&N) -> Option<&R>,
}

impl<N, R> History<N> for RoleHistory<N, R> {
    fn observe(&mut self, node: &N, now: Observation) -> Result<(), String> {
        match (self.as_role)(node) {
            Some(role) => self.history.observe(role, now),
            None => Ok(()),
        }
    }

    fn note_outage(&mut self, id: NodeId, loss: StateLoss) {
        self.history.note_outage(id, loss);
    }

    fn applies_to(&self, node: &N) -> bool {
        (self.as_role)(node).is_some_and(|role| self.history.applies_to(role))
    }

    fn memory(&mut self) -> &mut dyn Any {
        self.history.memory()
    }

    fn swap_memory(&mut self, other: &mut dyn Any) {
        self.history.swap_memory(other);
    }
}

/// What a restart means for a monotonic value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AtRestart {
    Reset,
    Keep,
}

/// A value of each node that moves in one direction.
pub(super) struct Monotonic<V, F, O> {
    to_value: F,
    is_ordered: O,
    at_restart: AtRestart,
    /// By the index of the node.
    nodes: Vec<PastValues<V>>,
}

/// The values with which a node's next one is compared, each with the time at which the node last had it.
struct PastValues<V> {
    latest: Option<(V, Time)>,
    /// The last value of each earlier incarnation. For a transitive order `latest` would be enough. But a
    /// volatile part of a value, such as a commit index, may say how much of the rest must stay.
    before_restarts: Vec<(V, Time)>,
}

impl<V> Default for PastValues<V> {
    fn default() -> PastValues<V> {
        PastValues { latest: None, before_restarts: Vec::new() }
    }
}

impl<V, F, O> Monotonic<V, F, O> {
    pub(super) fn new(to_value: F, is_ordered: O, at_restart: AtRestart) -> Self {
        Monotonic { to_value, is_ordered, at_restart, nodes: Vec::new() }
    }
}

impl<N, V: Debug + 'static, F: Fn(&N) -> V, O: Fn(&V, &V) -> bool> History<N> for Monotonic<V, F, O> {
    fn observe(&mut self, node: &N, now: Observation) -> Result<(), String> {
        let id = now.id;
        if self.nodes.len() <= id.index() {
            self.nodes.resize_with(id.index() + 1, PastValues::default);
        }

        let past = &mut self.nodes[id.index()];
        let new = (self.to_value)(node);
        if let Some((old, at)) = &past.latest
            && !(self.is_ordered)(old, &new)
        {
            let [old, new] = format_difference(old, &new);
            return Err(format!("{id} had {old} at {}, and now has {new}", format_time(*at)));
        }

        for (old, at) in past.before_restarts.iter().rev() {
            if !(self.is_ordered)(old, &new) {
                let [old, new] = format_difference(old, &new);
                let at = format_time(*at);
                return Err(format!("{id} had {old} at {at}, has restarted, and now has {new}"));
            }
        }

        past.latest = Some((new, now.at));
        Ok(())
    }

    fn note_outage(&mut self, id: NodeId, loss: StateLoss) {
        let Some(past) = self.nodes.get_mut(id.index()) else { return };
        let latest = past.latest.take();
        match loss {
            StateLoss::Nothing if self.at_restart == AtRestart::Keep => past.before_restarts.extend(latest),
            // A crash cannot lose what the node has started with, so the values of earlier incarnations stay.
            StateLoss::Nothing | StateLoss::Unsynced => {}
            StateLoss::Everything => past.before_restarts.clear(),
        }
    }

    fn memory(&mut self) -> &mut dyn Any {
        &mut self.nodes
    }

    fn swap_memory(&mut self, other: &mut dyn Any) {
        swap_with(&mut self.nodes, other);
    }
}

/// Keys whose values are the same on all nodes and at all times.
pub(super) struct Agreement<K, V, F> {
    list_facts: F,
    known: KnownFacts<K, V>,
}

struct KnownFacts<K, V> {
    facts: IndexMap<K, Fact<V>>,
    /// For each node, the number of the last handler whose facts could have left it.
    exposed_handlers: IndexMap<NodeId, u64>,
}

struct Fact<V> {
    value: V,
    /// The first look at a node that had this value.
    source: Observation,
    /// The nodes that have had the value, each with the number of the first such handler.
    holders: IndexMap<NodeId, u64>,
}

impl<K, V, F> Agreement<K, V, F> {
    pub(super) fn new(list_facts: F) -> Self {
        let known = KnownFacts { facts: IndexMap::default(), exposed_handlers: IndexMap::default() };
        Agreement { list_facts, known }
    }
}

impl<N, K, V, I, F> History<N> for Agreement<K, V, F>
where
    K: Debug + Eq + Hash + 'static,
    V: Debug + PartialEq + 'static,
    I: IntoIterator<Item = (K, V)>,
    F: Fn(NodeId, &N) -> I,
{
    fn observe(&mut self, node: &N, now: Observation) -> Result<(), String> {
        let exposed_handler = self.known.exposed_handlers.entry(now.id).or_default();
        *exposed_handler = now.exposure.exposed_handler.max(*exposed_handler);

        for (key, value) in (self.list_facts)(now.id, node) {
            let known = self.known.facts.get_mut(&key);
            if let Some(fact) = &known
                && fact.value != value
            {
                let [old, new] = format_difference(&fact.value, &value);
                let first = fact.source.id;
                let at = format_time(fact.source.at);
                return Err(format!("for {key:?}, {first} had {old} at {at}, and {} now has {new}", now.id));
            }

            let fact = match known {
                Some(fact) => fact,
                None => self.known.facts.entry(key).or_insert(Fact {
                    value,
                    source: now,
                    holders: IndexMap::default(),
                }),
            };
            fact.holders.entry(now.id).or_insert(now.exposure.handler);
        }
        Ok(())
    }

    /// Forgets the facts that cannot have left the node. Those on its disk are observed again at its start.
    fn note_outage(&mut self, id: NodeId, loss: StateLoss) {
        let Some(&exposed_handler) = self.known.exposed_handlers.get(&id) else { return };
        for fact in self.known.facts.values_mut() {
            let is_private = fact.holders.get(&id).is_some_and(|handler| *handler > exposed_handler);
            if is_private || loss == StateLoss::Everything {
                fact.holders.swap_remove(&id);
            }
        }
        self.known.facts.retain(|_, fact| !fact.holders.is_empty());
    }

    fn memory(&mut self) -> &mut dyn Any {
        &mut self.known
    }

    fn swap_memory(&mut self, other: &mut dyn Any) {
        swap_with(&mut self.known, other);
    }
}

/// Formats two values. If one is long, both are cut to the part around their first difference.
pub fn format_difference(old: &dyn Debug, new: &dyn Debug) -> [String; 2] {
    let _names = NamedIds::begin();
    let texts = [format!("{old:?}"), format!("{new:?}")];
    if texts.iter().all(|text| text.chars().count() <= MAX_VALUE_CHARS) {
        return texts;
    }

    let common_count = texts[0].chars().zip(texts[1].chars()).take_while(|(old, new)| old == new).count();
    let skipped_count = common_count.saturating_sub(CONTEXT_CHARS);
    let ellipsis = if skipped_count > 0 { ".." } else { "" };
    texts.map(|text| {
        let rest: String = text.chars().skip(skipped_count).collect();
        format!("{ellipsis}{}", truncate_chars(&rest, MAX_VALUE_CHARS))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_values_are_cut_around_their_first_difference() {
        let old: Vec<u32> = (0..1_000).collect();
        let mut new = old.clone();
        new.remove(500);

        let [old, new] = format_difference(&old, &new);
        assert!(old.starts_with("..") && old.contains("499, 500, 501") && old.len() < 110, "{old}");
        assert!(new.starts_with("..") && new.contains("499, 501") && new.len() < 110, "{new}");
    }
}
