//! The types of the indices with which the parts of a diagram refer to events, requests and steps.
//! Each type indexes only its own lists, so that one cannot be taken for another.

use super::cause_graph::HandlerStep;
use super::contrast::Novelty;
use super::origins::Origin;
use super::requests::Request;
use super::timeline::Entry;

macro_rules! index_list {
    ($name:ident, $list:ty, $item:ty) => {
        impl std::ops::Index<$name> for $list {
            type Output = $item;

            fn index(&self, index: $name) -> &$item {
                &self[index.0]
            }
        }

        impl std::ops::IndexMut<$name> for $list {
            fn index_mut(&mut self, index: $name) -> &mut $item {
                &mut self[index.0]
            }
        }
    };
}

/// Lets an index type enumerate lists, and index those of these items.
macro_rules! index_type {
    ($visibility:vis $name:ident for $($item:ty),+) => {
        impl $name {
            /// Iterates over a list with the index of each item.
            $visibility fn enumerate<T>(
                list: &[T],
            ) -> impl DoubleEndedIterator<Item = ($name, &T)> + ExactSizeIterator + Clone {
                list.iter().enumerate().map(|(index, item)| ($name(index), item))
            }
        }

        $(index_list!($name, [$item], $item); index_list!($name, Vec<$item>, $item);)+
    };
}

/// The place of an event in the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position(pub usize);
index_type!(pub Position for Entry, Origin, Option<Novelty>);

/// The place of a request among those of the run, in the order of sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub usize);
index_type!(pub RequestId for Request);

/// The place of a step in the graph of causes, in the order of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct StepId(pub(super) usize);
index_type!(pub(super) StepId for HandlerStep);

impl Position {
    /// Returns the position before this one, or the first position if there is none.
    pub fn previous(self) -> Position {
        Position(self.0.saturating_sub(1))
    }
}
