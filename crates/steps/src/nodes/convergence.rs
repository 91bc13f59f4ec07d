//! The comparison of the values that all nodes must come to have. This module does not know when it is due.

use std::any::Any;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::panic::Location;
use std::sync::{Arc, Mutex};

use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::base::id::abbreviate_nodes;
use rumormill_node::base::text::format_count;
use rumormill_node::node::invariants::history::format_difference;

/// What one node lists for one check: a `Vec` of keys with values.
type Listing = Box<dyn Any>;

/// One call of `converges`.
pub(super) struct Convergence<N> {
    place: &'static Location<'static>,
    list: Box<ListValues<N>>,
    compare: Compare,
    /// `converges` has only the key `()`.
    pub(super) has_keys: bool,
    pub(super) copies: Option<Copies>,
}

/// How many nodes must list each key. A node that lacks a key cannot say so itself.
pub(super) struct Copies {
    /// The fewest nodes that list a key in a run without faults, and the number of all nodes of that run.
    pub(super) copy_count: usize,
    pub(super) node_count: usize,
    pub(super) seen: Arc<SeenCopies>,
}

/// The fewest and the most nodes that have listed one key, in all runs of a test so far.
#[derive(Default)]
pub(super) struct SeenCopies(Mutex<Option<RangeInclusive<usize>>>);

impl SeenCopies {
    pub(super) fn get(&self) -> Option<RangeInclusive<usize>> {
        lock(&self.0).clone()
    }

    fn add(&self, counts: impl Iterator<Item = usize>) {
        let mut seen = lock(&self.0);
        for count in counts {
            let (fewest, most) = seen.take().map_or((count, count), RangeInclusive::into_inner);
            *seen = Some(fewest.min(count)..=most.max(count));
        }
    }
}

type ListValues<N> = dyn Fn(NodeId, &N) -> Listing;
type Compare = fn(&[(NodeId, &Listing)], Option<&Copies>, &'static Location<'static>) -> Option<Divergence>;

/// Two nodes with different values, or a key that too few nodes have.
pub(super) struct Divergence {
    /// The one whose value is shorter, and so probably lacks something.
    pub(super) node: NodeId,
    pub(super) text: String,
    pub(super) place: &'static Location<'static>,
}

impl<N> Convergence<N> {
    #[track_caller]
    pub(super) fn new<K, V, I>(list_values: impl Fn(NodeId, &N) -> I + 'static) -> Convergence<N>
    where
        K: Ord + Debug + 'static,
        V: PartialEq + Debug + 'static,
        I: IntoIterator<Item = (K, V)>,
    {
        Convergence {
            place: Location::caller(),
            list: Box::new(move |id, node| Box::new(list_values(id, node).into_iter().collect::<Vec<_>>())),
            compare: compare::<K, V>,
            has_keys: size_of::<K>() > 0,
            copies: None,
        }
    }
}

/// The latest values of some nodes, with one listing for each check.
#[derive(Default)]
pub(super) struct NodeValues {
    listings: BTreeMap<NodeId, Vec<Listing>>,
    /// The result of comparing them, which each node asks for.
    divergence: OnceCell<Option<Divergence>>,
}

impl NodeValues {
    pub(super) fn update<N>(&mut self, checks: &[Convergence<N>], id: NodeId, node: &N) {
        self.listings.insert(id, checks.iter().map(|check| (check.list)(id, node)).collect());
        self.divergence.take();
    }

    pub(super) fn find_divergence<N>(&self, checks: &[Convergence<N>]) -> Option<&Divergence> {
        let compare = |(index, check): (usize, &Convergence<N>)| {
            let listings: Vec<_> = self.listings.iter().map(|(id, all)| (*id, &all[index])).collect();
            (check.compare)(&listings, check.copies.as_ref(), check.place)
        };
        self.divergence.get_or_init(|| checks.iter().enumerate().find_map(compare)).as_ref()
    }
}

/// Returns the first difference between the value of a key and that of the first node which lists the key,
/// or else the first key that lacks copies.
fn compare<K: Ord + Debug + 'static, V: PartialEq + Debug + 'static>(
    listings: &[(NodeId, &Listing)],
    copies: Option<&Copies>,
    place: &'static Location<'static>,
) -> Option<Divergence> {
    let mut first_values = BTreeMap::new();
    let mut holders = BTreeMap::<&K, Vec<NodeId>>::new();
    for &(id, listing) in listings {
        for (key, value) in listing.downcast_ref::<Vec<(K, V)>>().expect("a check has made its listing") {
            holders.entry(key).or_default().push(id);
            let (first_id, first_value) = *first_values.entry(key).or_insert((id, value));
            if first_value == value {
                continue;
            }

            let mut pair = [(id, value), (first_id, first_value)];
            pair.sort_by_cached_key(|(_, value)| format!("{value:?}").len());
            let [(node, value), (other, other_value)] = pair;
            let [value, other_value] = format_difference(value, other_value);

            let subject = if copies.is_some() { format!("for {key:?}, ") } else { String::new() };
            let text = format!("{subject}{node} has {value}, but {other} has {other_value}");
            return Some(Divergence { node, text, place });
        }
    }

    let Copies { copy_count, node_count, seen } = copies?;
    seen.add(holders.values().map(Vec::len));

    // Each node that is gone, or that shrinking has removed, may have had a copy.
    let required_count = copy_count.saturating_sub(node_count - listings.len());
    let (key, holders) = holders.into_iter().find(|(_, holders)| holders.len() < required_count)?;
    let node = listings.iter().map(|(id, _)| *id).find(|id| !holders.contains(id))?;
    let text = format!(
        "the key {key:?} is only at {}, but without faults each key is at {} or more. If a node need not \
         keep a key, leave that out of its list",
        abbreviate_nodes(&holders),
        format_count(*copy_count as u64, "node")
    );
    Some(Divergence { node, text, place })
}
