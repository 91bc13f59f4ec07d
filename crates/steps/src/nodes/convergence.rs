//! The comparison of the values that all nodes must come to have. This module does not know when it is due.

use std::any::Any;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::panic::Location;

use rumormill_node::NodeId;
use rumormill_node::node::invariants::history::format_difference;

/// What one node lists for one check: a `Vec` of keys with values.
type Listing = Box<dyn Any>;

/// One call of `converges`.
pub(super) struct Convergence<N> {
    place: &'static Location<'static>,
    list: Box<ListValues<N>>,
    compare: Compare,
}

type ListValues<N> = dyn Fn(NodeId, &N) -> Listing;
type Compare = fn(&[(NodeId, &Listing)], &'static Location<'static>) -> Option<Divergence>;

/// Two nodes with different values.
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
            (check.compare)(&listings, check.place)
        };
        self.divergence.get_or_init(|| checks.iter().enumerate().find_map(compare)).as_ref()
    }
}

/// Returns the first difference between the value of a key and that of the first node which lists the key.
fn compare<K: Ord + Debug + 'static, V: PartialEq + Debug + 'static>(
    listings: &[(NodeId, &Listing)],
    place: &'static Location<'static>,
) -> Option<Divergence> {
    let mut first_values = BTreeMap::new();
    for &(id, listing) in listings {
        for (key, value) in listing.downcast_ref::<Vec<(K, V)>>().expect("a check has made its listing") {
            let (first_id, first_value) = *first_values.entry(key).or_insert((id, value));
            if first_value == value {
                continue;
            }

            let mut pair = [(id, value), (first_id, first_value)];
            pair.sort_by_cached_key(|(_, value)| format!("{value:?}").len());
            let [(node, value), (other, other_value)] = pair;
            let [value, other_value] = format_difference(value, other_value);

            // `converges` has only the key `()`.
            let has_keys = size_of::<K>() > 0;
            let subject = if has_keys { format!("for {key:?}, ") } else { String::new() };
            let text = format!("{subject}{node} has {value}, but {other} has {other_value}");
            return Some(Divergence { node, text, place });
        }
    }
    None
}
