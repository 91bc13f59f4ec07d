//! The user's functions without their types, so that the search is compiled only once.

use std::any::Any;

use super::Order;
use super::edits::EditType;
use super::step::Ending;
use crate::base::id::NodeId;
use crate::base::rng::Stream;

pub(super) type Replica = Box<dyn Any>;
/// The state of a sync between two rounds.
pub(super) type Session = Box<dyn Any>;

type Create = dyn Fn(NodeId) -> Replica + Send + Sync;
type Apply = dyn Fn(&mut dyn Any, &dyn Any) -> Box<dyn Any> + Send + Sync;
type Read = dyn Fn(&mut dyn Any) -> Box<dyn Any> + Send + Sync;
type Receive = dyn Fn(&mut dyn Any, &dyn Any) + Send + Sync;
type Round = dyn Fn(Option<Session>, &mut dyn Any, &mut dyn Any) -> Option<Session> + Send + Sync;
type Reload = dyn Fn(&mut dyn Any, NodeId) + Send + Sync;
type Adjust = dyn Fn(&mut dyn Any, &dyn Any, &mut Stream) + Send + Sync;
type Intention = dyn Fn(&dyn Any, &dyn Any, &dyn Any) -> bool + Send + Sync;

/// All that a test was given. The methods of [`Replicas`](super::Replicas) describe its fields.
pub(super) struct Subject {
    pub(super) name: String,
    pub(super) edits: EditType,
    pub(super) create: Box<Create>,
    pub(super) apply: Box<Apply>,
    pub(super) view: Box<Read>,
    pub(super) are_equal: fn(&dyn Any, &dyn Any) -> bool,
    pub(super) format_view: fn(&dyn Any) -> String,
    pub(super) updates: Option<Updates>,
    pub(super) allows_duplicates: bool,
    pub(super) syncs: Vec<SyncMethod>,
    /// Whether a sync may take several rounds.
    pub(super) has_rounds: bool,
    pub(super) reloads: Vec<Box<Reload>>,
    pub(super) adjustments: Vec<Box<Adjust>>,
    pub(super) intentions: Vec<Box<Intention>>,
    pub(super) max_key_count: u32,
    pub(super) keeps_going: bool,
    pub(super) has_overflow_checks: fn() -> bool,
}

pub(super) struct Updates {
    pub(super) order: Order,
    pub(super) receive: Box<Receive>,
}

pub(super) struct SyncMethod {
    pub(super) direction: Direction,
    pub(super) round: Box<Round>,
}

/// Which replicas learn from a sync: only the first, or both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Direction {
    OneWay,
    BothWays,
}

impl Subject {
    /// Returns whether it must always be certain which updates a replica has, because none may arrive twice.
    pub(super) fn forbids_duplicates(&self) -> bool {
        self.updates.is_some() && !self.allows_duplicates
    }

    pub(super) fn has_ending(&self, ending: Ending) -> bool {
        match ending {
            Ending::Updates => self.updates.is_some(),
            Ending::Sync(method) => method < self.syncs.len(),
        }
    }

    pub(super) fn first_ending(&self) -> Ending {
        if self.updates.is_some() { Ending::Updates } else { Ending::Sync(0) }
    }
}

pub(super) fn cast<T: 'static>(value: &dyn Any) -> &T {
    value.downcast_ref().expect("a function of a test gets values of its own types")
}

pub(super) fn cast_mut<T: 'static>(value: &mut dyn Any) -> &mut T {
    value.downcast_mut().expect("a function of a test gets values of its own types")
}
