//! The user's functions without their types, so that the search is compiled only once.

use std::any::Any;
use std::fmt::Debug;
use std::time::Duration;

use rumormill_harness::overflow_checks::has_overflow_checks;
use rumormill_node::id::NodeId;
use rumormill_node::rng::Stream;

use super::edits::EditType;
use super::rule::Rule;
use super::step::Ending;
use super::types::Fitting;
use super::{Order, Resume};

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
type Filter = dyn Fn(&dyn Any) -> bool + Send + Sync;
type ReadWith = dyn Fn(&mut dyn Any, &mut dyn Any) -> Box<dyn Any> + Send + Sync;
type SetClock = dyn Fn(&mut dyn Any, Duration) + Send + Sync;
type SetMembers = dyn Fn(&mut dyn Any, &[NodeId]) + Send + Sync;
type TakeUpdates = dyn Fn(&mut dyn Any) -> Vec<Box<dyn Any>> + Send + Sync;

/// All that a test was given. The methods of [`Replicas`](super::Replicas) describe its fields.
pub(super) struct Subject {
    pub(super) name: String,
    /// With a `fitting`, these are the plans of the edits.
    pub(super) edits: EditType,
    pub(super) fitting: Option<Fitting>,
    pub(super) filters: Vec<Box<Filter>>,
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
    pub(super) rules: Vec<Box<Rule>>,
    pub(super) mirrors: Vec<FurtherView>,
    pub(super) old_versions: Vec<FurtherView>,
    pub(super) clock: Option<Clock>,
    pub(super) set_members: Option<Box<SetMembers>>,
    pub(super) restart: Option<Restart>,
    pub(super) outbox: Option<Box<TakeUpdates>>,
    pub(super) max_key_count: u32,
    pub(super) keeps_going: bool,
    pub(super) has_overflow_checks: fn() -> bool,
}

pub(super) struct Updates {
    pub(super) order: Order,
    pub(super) receive: Box<Receive>,
}

/// A second way to a view: `open` returns a mirror or a version, and `view` gets that with the replica.
pub(super) struct FurtherView {
    pub(super) open: Box<Read>,
    pub(super) view: Box<ReadWith>,
}

pub(super) struct Clock {
    pub(super) max_skew_millis: u64,
    pub(super) set: Box<SetClock>,
}

pub(super) struct Restart {
    pub(super) resume: Resume,
    pub(super) restart: Box<Reload>,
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
    pub(super) fn new<R: 'static, E: 'static, U: 'static, V: PartialEq + Debug + 'static>(
        name: &str,
        edits: EditType,
        create: impl Fn(NodeId) -> R + Send + Sync + 'static,
        edit: impl Fn(&mut R, &E) -> U + Send + Sync + 'static,
        view: impl Fn(&mut R) -> V + Send + Sync + 'static,
    ) -> Subject {
        Subject {
            name: name.to_owned(),
            edits,
            fitting: None,
            filters: Vec::new(),
            create: Box::new(move |id| Box::new(create(id))),
            apply: Box::new(move |replica, value| Box::new(edit(cast_mut(replica), cast(value)))),
            view: Box::new(move |replica| Box::new(view(cast_mut(replica)))),
            are_equal: |first, second| cast::<V>(first) == cast::<V>(second),
            format_view: |view| format!("{:?}", cast::<V>(view)),
            updates: None,
            allows_duplicates: false,
            syncs: Vec::new(),
            has_rounds: false,
            reloads: Vec::new(),
            adjustments: Vec::new(),
            intentions: Vec::new(),
            rules: Vec::new(),
            mirrors: Vec::new(),
            old_versions: Vec::new(),
            clock: None,
            set_members: None,
            restart: None,
            outbox: None,
            max_key_count: u32::MAX,
            keeps_going: false,
            has_overflow_checks: has_overflow_checks::<R>,
        }
    }

    /// Returns whether an edit may need the view of its replica.
    pub(super) fn reads_before_edits(&self) -> bool {
        self.fitting.is_some() || !self.adjustments.is_empty()
    }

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
