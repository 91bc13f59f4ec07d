//! Computes from a recording how values spread: how many nodes have each value, when all have it, and which
//! nodes lag behind.
//!
//! The time until all nodes have a value has the same definition as in the
//! [figures](rumormill_engine::workload::time_to_all).

use rumormill_engine::workload::time_to_all::{Arrivals, Uptimes};
use rumormill_node::base::bit_set::BitSet;
use rumormill_node::id::{Members, NodeId, NodeSet};
use rumormill_node::time::{Span, Time};

use super::{Lifecycle, Outcome, Recording, UpdateKind};

/// How all values of a run spread.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Spread {
    /// The spread of each value, by its index in [`Recording::values`].
    pub values: Vec<ValueSpread>,
    /// The grace period: how long after its acknowledgement a value becomes *overdue* at the nodes that still
    /// lack it.
    pub patience: Span,
    /// Number of (node, value) pairs in which the node lacks the value after [`Spread::patience`], as a step
    /// function of time.
    pub missing: Vec<(Time, u64)>,
    /// The periods in which a node lacked values for longer than [`Spread::patience`], ordered by their
    /// beginning.
    pub stale: Vec<Stale>,
    /// The regions of the cluster with their nodes, if it has any. The caller sets them.
    pub regions: Vec<(String, NodeSet)>,
}

/// How a value spread.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValueSpread {
    /// When a client first sent the value.
    pub asked: Option<Time>,
    /// When the value was first acknowledged.
    pub acknowledged: Option<Time>,
    /// Number of nodes that have the value over time, as a step function.
    pub holders: Vec<(Time, u32)>,
    /// Time from the acknowledgement until the last live node had the value. `None` if this did not happen.
    pub to_all: Option<Span>,
    /// Whether the only node that ever had the value lost its disk.
    /// Then the loss of the value is not a failure of the protocol.
    pub is_forgiven: bool,
}

/// A period in which a node lacked values that had been acknowledged longer ago than [`Spread::patience`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stale {
    /// The node.
    pub node: NodeId,
    /// Start of the period.
    pub from: Time,
    /// End of the period.
    pub until: Time,
}

/// Lower bound of [`Spread::patience`].
const MIN_GRACE_PERIOD: Span = Span::from_millis(500);

impl Spread {
    /// Computes how the values of a recording spread among these members.
    /// `grace` is the time after its acknowledgement from which a value counts as missing. Pass that of
    /// another run to compare the two runs, or `None` to derive it from this run.
    pub fn with_grace_period(recording: &Recording, members: &Members, grace: Option<Span>) -> Spread {
        let mut values = vec![ValueSpread::default(); recording.values.len()];
        for operation in &recording.operations {
            let Some(value) = operation.value else { continue };
            let spread = &mut values[value as usize];
            spread.asked.get_or_insert(operation.asked);
            if operation.outcome == Outcome::Ok && spread.acknowledged.is_none() {
                spread.acknowledged = operation.ended;
            }
        }

        set_times_to_all(recording, members, &mut values);
        let grace = grace.unwrap_or_else(|| grace_period(recording, members, &values));
        let mut tracker = HolderTracker::new(recording, members, values, grace);
        tracker.replay(recording);

        let HolderTracker { values, missing, mut stale, .. } = tracker;
        stale.sort_by_key(|period| (period.from, period.node));
        Spread { values, patience: grace, missing, stale, regions: Vec::new() }
    }

    /// Returns whether any value reached more than one node.
    pub fn is_any(&self) -> bool {
        self.values.iter().flat_map(|spread| &spread.holders).any(|(_, count)| *count > 1)
    }
}

/// Returns twice the median time from the acknowledgement of a value until 90 % of the nodes have it.
/// The result is rounded up to a multiple of 100 ms, and is at least `MIN_GRACE_PERIOD`.
fn grace_period(recording: &Recording, members: &Members, values: &[ValueSpread]) -> Span {
    let most_nodes = members.present_count() - members.present_count() / 10;
    let mut arrival_counts = vec![0; values.len()];
    let mut spread_times = Vec::new();
    for update in recording.news.iter().filter(|update| update.how.is_new()) {
        let index = update.value as usize;
        arrival_counts[index] += 1;
        if arrival_counts[index] == most_nodes
            && let Some(acknowledged) = values[index].acknowledged
        {
            spread_times.push(update.at.since(acknowledged));
        }
    }

    spread_times.sort_unstable();
    let median = spread_times.get(spread_times.len() / 2).copied().unwrap_or_default();
    let rounded_millis = (median + median).as_millis().next_multiple_of(100);
    Span::from_millis(rounded_millis).max(MIN_GRACE_PERIOD)
}

/// Sets [`ValueSpread::to_all`] for each value, from its first arrival at each node.
fn set_times_to_all(recording: &Recording, members: &Members, values: &mut [ValueSpread]) {
    let mut uptimes = Uptimes::default();
    // For each value: the times of its arrivals, and the nodes that it has reached.
    let mut reached = vec![(None::<Arrivals>, BitSet::default()); values.len()];
    let mut recoveries = recording.recoveries().peekable();
    for update in recording.news.iter().filter(|update| update.how.is_new()) {
        while let Some((time, node)) = recoveries.next_if(|(time, _)| *time <= update.at) {
            uptimes.record_up(time, node);
        }

        let (arrivals, holders) = &mut reached[update.value as usize];
        if holders.insert(update.node.index()) {
            let arrivals = arrivals.get_or_insert_with(|| Arrivals::new(update.at));
            arrivals.record_arrival(update.at, uptimes.live_since(update.node));
        }
    }

    for (spread, (arrivals, _)) in values.iter_mut().zip(reached) {
        if let (Some(arrivals), Some(acknowledged)) = (arrivals, spread.acknowledged) {
            spread.to_all = arrivals.time_to_all(acknowledged, members.present_count());
        }
    }
}

/// Tracks which nodes have which values while a recording is replayed.
/// A value is *overdue* once its grace period has ended.
struct HolderTracker<'a> {
    members: &'a Members,
    values: Vec<ValueSpread>,
    /// For each value: the nodes that have it.
    holders: Vec<BitSet>,
    /// For each value: whether it was acknowledged longer ago than [`Spread::patience`].
    is_overdue: Vec<bool>,
    /// For each node: the number of overdue values that it lacks, and the start of its current stale period.
    lacking: Vec<(u32, Time)>,
    /// Number of copies of overdue values that are missing.
    missing_copies: u64,
    missing: Vec<(Time, u64)>,
    stale: Vec<Stale>,
    /// Pending changes, latest first, so that `pop` returns the next one.
    changes: Vec<(Time, PendingChange)>,
}

#[derive(Clone, Copy)]
enum PendingChange {
    Wipe(NodeId),
    /// The grace period of the value with this index ends.
    BecomesOverdue(usize),
}

impl HolderTracker<'_> {
    /// Creates a tracker in which no node has a value yet.
    /// The wipes and the ends of the grace periods are its pending changes.
    fn new<'a>(
        recording: &Recording,
        members: &'a Members,
        values: Vec<ValueSpread>,
        grace: Span,
    ) -> HolderTracker<'a> {
        let mut changes = Vec::new();
        for &(time, node, change) in &recording.lives {
            if change == Lifecycle::IsWiped {
                changes.push((time, PendingChange::Wipe(node)));
            }
        }

        for (index, value) in values.iter().enumerate() {
            let Some(acknowledged) = value.acknowledged else { continue };
            let overdue_at = acknowledged + grace;
            if overdue_at <= recording.ended {
                changes.push((overdue_at, PendingChange::BecomesOverdue(index)));
            }
        }

        // The latest comes first, so that `pop` returns the next change.
        changes.sort_by_key(|(time, _)| std::cmp::Reverse(*time));
        HolderTracker {
            members,
            holders: vec![BitSet::default(); values.len()],
            is_overdue: vec![false; values.len()],
            values,
            lacking: vec![(0, Time::ZERO); members.id_count() as usize],
            missing_copies: 0,
            missing: Vec::new(),
            stale: Vec::new(),
            changes,
        }
    }

    /// Replays all arrivals and losses of values.
    /// Fills in the holder counts of each value, `missing` and `stale`.
    fn replay(&mut self, recording: &Recording) {
        for update in &recording.news {
            if !update.how.is_new() && update.how != UpdateKind::Gone {
                continue;
            }

            self.apply_changes_until(update.at);
            let index = update.value as usize;
            if update.how == UpdateKind::Gone {
                self.remove_holder(update.at, index, update.node);
            } else if self.holders[index].insert(update.node.index()) {
                self.adjust_holder_count(update.at, index, 1);
                if self.is_overdue[index] {
                    self.remove_missing(update.at, update.node);
                }
            }
        }

        // Apply the remaining changes, and close the stale periods that last until the end of the run.
        self.apply_changes_until(Time::MAX);
        for node in self.members.iter() {
            let (count, since) = self.lacking[node.index()];
            if count > 0 {
                self.stale.push(Stale { node, from: since, until: recording.ended });
            }
        }
    }

    /// Applies the pending changes up to `now`: values become overdue, and wiped nodes lose their values.
    fn apply_changes_until(&mut self, now: Time) {
        while let Some((time, change)) = self.changes.pop_if(|(time, _)| *time <= now) {
            match change {
                PendingChange::BecomesOverdue(index) if self.values[index].is_forgiven => {}
                PendingChange::BecomesOverdue(index) => {
                    self.is_overdue[index] = true;
                    for node in self.members.iter() {
                        if !self.holders[index].contains(node.index()) {
                            self.add_missing(time, node);
                        }
                    }
                }
                PendingChange::Wipe(node) => {
                    for index in 0..self.holders.len() {
                        if self.remove_holder(time, index, node) {
                            self.forgive_if_only_copy(time, index);
                        }
                    }
                }
            }
        }
    }

    /// Records that a node lost a value. Returns whether the node had it.
    fn remove_holder(&mut self, time: Time, index: usize, node: NodeId) -> bool {
        let was_holder = self.holders[index].remove(node.index());
        if was_holder {
            self.adjust_holder_count(time, index, -1);
            if self.is_overdue[index] {
                self.add_missing(time, node);
            }
        }
        was_holder
    }

    /// Handles the wipe of a node that had this value.
    /// If the value was acknowledged and never spread, it no longer counts as missing.
    fn forgive_if_only_copy(&mut self, time: Time, index: usize) {
        let value = &mut self.values[index];
        let has_spread = value.holders.iter().any(|(_, count)| *count > 1);
        let is_acknowledged = value.acknowledged.is_some_and(|acked_at| acked_at <= time);
        if has_spread || !is_acknowledged {
            return;
        }

        value.is_forgiven = true;
        // The only copy is gone, so every member has been counted as lacking the value.
        if self.is_overdue[index] {
            self.is_overdue[index] = false;
            let members = self.members;
            for node in members.iter() {
                self.remove_missing(time, node);
            }
        }
    }

    fn adjust_holder_count(&mut self, time: Time, index: usize, delta: i32) {
        let holders = &mut self.values[index].holders;
        let count = holders.last().map_or(0, |(_, count)| *count).saturating_add_signed(delta);
        push_step(holders, time, count);
    }

    /// Records that `node` lacks one more overdue value. The first one starts a stale period.
    fn add_missing(&mut self, time: Time, node: NodeId) {
        let (count, since) = &mut self.lacking[node.index()];
        if *count == 0 {
            *since = time;
        }
        *count += 1;
        self.missing_copies += 1;
        push_step(&mut self.missing, time, self.missing_copies);
    }

    /// Records that `node` lacks one overdue value fewer. At zero, the node's stale period ends.
    fn remove_missing(&mut self, time: Time, node: NodeId) {
        let (count, since) = &mut self.lacking[node.index()];
        *count -= 1;
        if *count == 0 {
            self.stale.push(Stale { node, from: *since, until: time });
        }
        self.missing_copies -= 1;
        push_step(&mut self.missing, time, self.missing_copies);
    }
}

/// Appends a new value of a step function, or replaces the last one if it has the same time.
fn push_step<N>(steps: &mut Vec<(Time, N)>, time: Time, value: N) {
    match steps.last_mut() {
        Some((last_time, last_value)) if *last_time == time => *last_value = value,
        Some(_) | None => steps.push((time, value)),
    }
}

/// Returns the value of a step function at a time.
pub fn at_instant<N: Copy + Default>(steps: &[(Time, N)], time: Time) -> N {
    let next = steps.partition_point(|(from, _)| *from <= time);
    steps[..next].last().map_or(N::default(), |(_, value)| *value)
}
