//! The types of the indices with which the parts of a diagram refer to events and requests.
//! Each type indexes only its own lists, so that one cannot be taken for another.

use super::contrast::Novelty;
use super::origins::Origin;
use super::requests::Request;
use crate::selection::timeline::Entry;

/// The place of an event in the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position(pub usize);
index_type!(pub Position for Entry, Origin, Option<Novelty>);

/// The place of a request among those of the run, in the order of sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub usize);
index_type!(pub RequestId for Request);

impl Position {
    /// Returns the position before this one, or the first position if there is none.
    pub fn previous(self) -> Position {
        Position(self.0.saturating_sub(1))
    }
}
