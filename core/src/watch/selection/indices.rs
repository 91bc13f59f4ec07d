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

macro_rules! index_type {
    ($(#[$doc:meta])* $visibility:vis $name:ident for $($item:ty),+) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        $visibility struct $name($visibility usize);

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

index_type! {
    /// The place of an event in the timeline.
    pub Position for Entry, Origin, Option<Novelty>
}

index_type! {
    /// The place of a request among those of the run, in the order of sending.
    pub RequestId for Request
}

index_type! {
    /// The place of a step in the graph of causes, in the order of time.
    pub(super) StepId for HandlerStep
}

impl Position {
    /// Returns the position before this one, or the first position if there is none.
    pub fn previous(self) -> Position {
        Position(self.0.saturating_sub(1))
    }
}
