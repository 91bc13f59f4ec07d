//! Log of which node accepted each add, and when the other nodes learned of it. The judge uses it to decide whether a lost add is
//! forgiven.

use indexmap::IndexMap;

use super::{Event, Slot};
use crate::base::hash::BuildWordHasher;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::workload::time_to_all::{Arrivals, Uptimes};
use crate::workload::{DowntimeIndex, EventCollector};

/// Adds of a counter run, grouped by slot. A slot contains the adds that one node accepted until it lost its disk.
#[derive(Clone, Debug)]
pub struct Ledger {
    members: Members,
    /// Number of nodes that an add must reach: all except those in `dead`.
    nodes: u32,
    /// Nodes that go down and never return.
    dead: NodeSet,
    uptimes: Uptimes,
    slots: IndexMap<Slot, SlotLog, BuildWordHasher>,
    last_update: Option<(Time, u64)>,
}

#[derive(Clone, Debug, Default)]
struct SlotLog {
    adds: Vec<AcceptedAdd>,
    /// The greatest extent (sum of the absolute values of adds) that another node knew of this slot, with the time of each increase.
    replicated: Vec<(Time, u64)>,
    /// Number of adds in this slot that each other node knows.
    known_adds: IndexMap<NodeId, usize, BuildWordHasher>,
}

#[derive(Clone, Debug)]
struct AcceptedAdd {
    time: Time,
    delta: i64,
    extent: u64,
    arrivals: Arrivals,
}

impl SlotLog {
    /// Returns the greatest extent of this slot that another node knew at this time.
    fn replicated_extent(&self, time: Time) -> u64 {
        let count = self.replicated.partition_point(|(since, _)| *since <= time);
        count.checked_sub(1).map_or(0, |last| self.replicated[last].1)
    }
}

impl EventCollector<Event> for Ledger {
    fn snapshot(&self) -> Option<Ledger> {
        Some(self.clone())
    }

    fn see(&mut self, time: Time, node: NodeId, event: &Event) {
        match event {
            Event::Added { slot, delta, extent } => self.add(time, *slot, *delta, *extent),
            Event::Learned { slot, extent } => self.learn(time, node, *slot, *extent),
        }
    }

    fn see_among(&mut self, time: Time, node: NodeId, event: &Event, sent: u64) {
        self.last_update = Some((time, sent));
        self.see(time, node, event);
    }

    fn last_news(&self) -> Option<(Time, u64)> {
        self.last_update
    }

    fn leave_out(&mut self, dead: &NodeSet) {
        self.nodes = self.members.clone().without(dead).present();
        self.dead = dead.clone();
    }

    fn rise(&mut self, time: Time, node: NodeId) {
        self.uptimes.rise(time, node);
    }
}

impl Ledger {
    /// Creates an empty log for these members.
    pub fn new(members: &Members) -> Ledger {
        Ledger {
            members: members.clone(),
            nodes: members.present(),
            dead: NodeSet::default(),
            uptimes: Uptimes::default(),
            slots: IndexMap::default(),
            last_update: None,
        }
    }

    /// Records that the node of a slot accepted a number from a client.
    pub fn add(&mut self, time: Time, slot: Slot, delta: i64, extent: u64) {
        let mut arrivals = Arrivals::from(time);
        if !self.dead.contains(slot.node) {
            arrivals.reach(time, self.uptimes.of(slot.node));
        }
        self.slots.entry(slot).or_default().adds.push(AcceptedAdd { time, delta, extent, arrivals });
    }

    /// Records that a node knows the first adds of a slot: those whose absolute values sum up to `extent`. Ignored for the slot's
    /// own node, which always knows all adds.
    pub fn learn(&mut self, time: Time, node: NodeId, slot: Slot, extent: u64) {
        let SlotLog { adds, replicated, known_adds } = self.slots.entry(slot).or_default();
        if node == slot.node {
            return;
        }
        if replicated.last().is_none_or(|(_, max_extent)| *max_extent < extent) {
            replicated.push((time, extent));
        }
        if self.dead.contains(node) {
            return;
        }
        let known_adds = known_adds.entry(node).or_default();
        for add in adds[*known_adds..].iter_mut().take_while(|add| add.extent <= extent) {
            add.arrivals.reach(time, self.uptimes.of(node));
            *known_adds += 1;
        }
    }

    /// Returns how long an add took to reach all nodes, measured from the acknowledgement and from the request. `None` if the node
    /// reported no such add between these two times.
    pub fn to_all(
        &self,
        node: NodeId,
        delta: i64,
        (invoked, acknowledged): (Time, Time),
    ) -> Option<(Option<Span>, Option<Span>)> {
        let arrivals = self.arrivals(node, delta, (invoked, acknowledged))?;
        Some([acknowledged, invoked].map(|from| arrivals.to_all(from, self.nodes)).into())
    }

    /// Returns the time from the acknowledgement of an add until it reached all nodes, including the time in which nodes were down
    /// or paused. `None` if the node reported no such add.
    pub fn elapsed_to_all(
        &self,
        node: NodeId,
        delta: i64,
        (invoked, acknowledged): (Time, Time),
    ) -> Option<Option<Span>> {
        let arrivals = self.arrivals(node, delta, (invoked, acknowledged))?;
        Some(arrivals.elapsed(acknowledged, self.nodes))
    }

    /// Returns when the add that `node` accepted between `from` and `until` reached the nodes.
    fn arrivals(&self, node: NodeId, delta: i64, (from, until): (Time, Time)) -> Option<&Arrivals> {
        let logs = self.slots.iter().filter(|(slot, _)| slot.node == node).map(|(_, log)| log);
        let mut adds = logs.flat_map(|log| &log.adds);
        let add = adds.find(|add| add.delta == delta && from <= add.time && add.time <= until)?;
        Some(&add.arrivals)
    }

    /// Returns whether an add was lost with the disk of its node before any other node knew it. The node accepted the add between
    /// the two times of `interval`: the request and the acknowledgement.
    ///
    /// If the node accepted the same number twice in that time, it is enough that one of the two was lost. A wipe comes before all
    /// other events of the same time, so an add that was accepted at the time of the wipe is not lost.
    pub fn fell_alone(
        &self,
        node: NodeId,
        delta: i64,
        interval: (Time, Time),
        wipes: &[(NodeId, Time)],
    ) -> bool {
        self.is_lost(node, delta, interval, &DowntimeIndex::of(wipes))
    }

    /// Returns whether an add was lost with the disk of its node before any other node knew it. For many adds this is faster than
    /// [`fell_alone`](Ledger::fell_alone), because the lost disks are sorted only once.
    pub fn is_lost(
        &self,
        node: NodeId,
        delta: i64,
        (from, until): (Time, Time),
        wipes: &DowntimeIndex,
    ) -> bool {
        self.slots.iter().filter(|(slot, _)| slot.node == node).any(|(_, log)| {
            let is_match = |add: &&AcceptedAdd| add.delta == delta && from <= add.time && add.time <= until;
            log.adds.iter().filter(is_match).any(|add| {
                let wiped_at = wipes.next(node, add.time + Span::from_nanos(1));
                wiped_at.is_some_and(|time| log.replicated_extent(time) < add.extent)
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> Time {
        text.parse().unwrap()
    }

    #[test]
    fn losing_one_of_two_equal_adds_counts_as_a_loss() {
        let slot = Slot { node: NodeId(0), nonce: 7 };
        let (interval, wipes) = ((at("10ms"), at("13ms")), [(NodeId(0), at("20ms"))]);
        let mut ledger = Ledger::new(&Members::all(2));
        ledger.add(at("11ms"), slot, 3, 3);
        ledger.add(at("12ms"), slot, 3, 6);
        ledger.learn(at("15ms"), NodeId(1), slot, 3);
        assert!(ledger.fell_alone(NodeId(0), 3, interval, &wipes), "n1 never knew the second add of 3");
        ledger.learn(at("16ms"), NodeId(1), slot, 6);
        assert!(!ledger.fell_alone(NodeId(0), 3, interval, &wipes), "neither did");
        assert!(!ledger.fell_alone(NodeId(0), 4, interval, &wipes), "no node accepted a 4");
    }

    #[test]
    fn an_add_need_not_reach_nodes_that_are_gone_for_good() {
        let slot = Slot { node: NodeId(0), nonce: 7 };
        let mut ledger = Ledger::new(&Members::all(3));
        ledger.leave_out(&NodeSet::of([NodeId(2)]));
        ledger.add(at("11ms"), slot, 3, 3);
        ledger.learn(at("12ms"), NodeId(2), slot, 3);
        let to_all = |ledger: &Ledger| ledger.to_all(NodeId(0), 3, (at("10ms"), at("11ms"))).unwrap().0;
        assert_eq!(to_all(&ledger), None, "n1 does not know it");
        ledger.learn(at("20ms"), NodeId(1), slot, 3);
        assert_eq!(to_all(&ledger), Some(Span::from_millis(9)));
    }

    #[test]
    fn an_add_reaches_all_once_every_node_knows_its_extent() {
        let slot = Slot { node: NodeId(0), nonce: 7 };
        let mut ledger = Ledger::new(&Members::all(3));
        ledger.add(at("11ms"), slot, 3, 3);
        ledger.add(at("15ms"), slot, -2, 5);
        ledger.learn(at("20ms"), NodeId(1), slot, 5);
        ledger.learn(at("30ms"), NodeId(2), slot, 3);
        let latency =
            |delta, invoked, acknowledged| ledger.to_all(NodeId(0), delta, (at(invoked), at(acknowledged)));
        let ms = |ms| Some(Span::from_millis(ms));
        assert_eq!(latency(3, "10ms", "12ms"), Some((ms(18), ms(20))));
        assert_eq!(latency(-2, "14ms", "16ms"), Some((None, None)), "one node knows only the first");
        assert_eq!(latency(4, "10ms", "12ms"), None);
        let to_all = ledger.to_all(NodeId(1), 3, (at("10ms"), at("12ms")));
        assert_eq!(to_all, None, "another node accepted the add");
    }
}
