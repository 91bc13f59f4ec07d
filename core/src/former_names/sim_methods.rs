//! Former names of methods in `sim`. Each forwards to the current name.

use std::ops::Range;

use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::sim::deviations::{Deviation, InjectionPointId};
use crate::sim::fault::Fault;
use crate::sim::queue::Queue;
use crate::sim::{Digest, InjectionPoint, MultiObserver, Observer, Setup, Sim};
use crate::workload::EventCollector;

impl Deviation {
    #[doc(hidden)]
    pub fn decided(&self) -> InjectionPointId {
        self.injection_point()
    }
}

impl Fault {
    #[doc(hidden)]
    pub fn drawn(&self, seed: u64, members: &Members, ordinal: u64) -> Fault {
        self.resolve(seed, members, ordinal)
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    #[doc(hidden)]
    #[must_use]
    pub fn noting(self, range: Range<Time>) -> Self {
        self.record_points_in(range)
    }

    #[doc(hidden)]
    pub fn decisions(&mut self) -> &[InjectionPoint] {
        self.injection_points()
    }

    #[doc(hidden)]
    pub fn missed(&self) -> Vec<usize> {
        self.missed_deviations()
    }

    #[doc(hidden)]
    #[must_use]
    pub fn most_at_one_instant(self, livelock_threshold: u64) -> Self {
        self.with_livelock_threshold(livelock_threshold)
    }

    #[doc(hidden)]
    pub fn sealed(&self) -> Digest {
        self.final_digest()
    }

    #[doc(hidden)]
    pub fn handling(&self) -> Option<(NodeId, &'static str)> {
        self.running_handler()
    }

    #[doc(hidden)]
    pub fn cut_by(&self) -> &[u64] {
        self.drops_by_fault()
    }

    #[doc(hidden)]
    pub fn witness(&self) -> &W {
        self.collector()
    }
}

impl<'a, N: Node, W: EventCollector<EventOf<N>>> Sim<'a, N, W> {
    #[doc(hidden)]
    #[must_use]
    pub fn watched_by(self, observer: &'a mut dyn Observer) -> Sim<'a, N, W> {
        self.with_observer(observer)
    }
}

impl MultiObserver<'_> {
    #[doc(hidden)]
    pub fn if_any(&mut self) -> Option<&mut dyn Observer> {
        self.as_observer()
    }
}

impl<T: Copy> Queue<T> {
    #[doc(hidden)]
    pub fn new_in_view(&mut self) -> Option<impl Iterator<Item = T>> {
        self.take_prefetch_batch()
    }
}

impl<'a, N: Node, W> Sim<'a, N, W> {
    #[doc(hidden)]
    #[must_use]
    pub fn on_the_wire(self) -> Sim<'a, N, W> {
        self.check_serialization()
    }
}

impl<N: Node> Setup<N> {
    #[doc(hidden)]
    #[must_use]
    #[cfg(all(unix, feature = "cli"))]
    pub fn among(self, nodes: &[NodeId]) -> Setup<N> {
        self.with_node_ids(nodes)
    }
}
