//! Judge for sets: compares the values that clients added with the values that they read. This module knows no protocol.
//!
//! The figures follow Jepsen's set-full checker as Maelstrom uses it (jepsen/src/jepsen/checker.clj). The strict verdict demands
//! more: the final read of every live node must show every acknowledged value, no value twice, and no value that no client added.

use indexmap::{IndexMap, IndexSet};

use crate::base::hash::BuildWordHasher;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::base::value::{Value, ValueList};
use crate::workload::{HistoryIndex, Phase, Verdict};

mod numbers;
mod strict;
pub(crate) mod unacknowledged;
mod visibility;

use numbers::SmallIntIndex;
pub use strict::Strict;
use visibility::{ElementCache, VisibilityMatrix};

/// An add of a client.
#[derive(Clone, Debug)]
pub struct Add<'a> {
    /// The value.
    pub value: &'a Value,
    /// The node that received the request.
    pub node: NodeId,
    /// When the client sent the request.
    pub invoked: HistoryIndex,
    /// When the client received the acknowledgement, if it did.
    pub acknowledged: Option<HistoryIndex>,
}

/// A read that was answered.
#[derive(Clone, Debug)]
pub struct Read<'a> {
    /// The node that answered the read.
    pub node: NodeId,
    /// The phase of the run.
    pub phase: Phase,
    /// When the client sent the request.
    pub invoked: HistoryIndex,
    /// When the client received the response.
    pub completed: HistoryIndex,
    /// The values that the response shows.
    pub values: &'a ValueList,
}

/// One value, with the times that Jepsen's set-full checker uses.
#[derive(Clone, Debug)]
struct Element<'a> {
    value: &'a Value,
    /// When a client first tried to add it. A read counts for this value only if the read completed later.
    invoked: HistoryIndex,
    acknowledgements: Acknowledgements,
    /// The acknowledgement or the completion of the first read that shows the value, whichever came first.
    known: Option<HistoryIndex>,
    /// Invocation of the latest-invoked read that shows the value.
    last_present: Option<HistoryIndex>,
    /// Invocation of the latest-invoked read that lacks the value, among reads that completed after a client tried to add it.
    last_absent: Option<HistoryIndex>,
}

/// The nodes that acknowledged a value, with the times. There are several only if clients added the value several times.
#[derive(Clone, Debug, Default)]
struct Acknowledgements {
    first: Option<(NodeId, HistoryIndex)>,
    others: Vec<(NodeId, HistoryIndex)>,
}

impl Acknowledgements {
    fn push(&mut self, acknowledgement: (NodeId, HistoryIndex)) {
        match self.first {
            None => self.first = Some(acknowledgement),
            Some(_) => self.others.push(acknowledgement),
        }
    }

    fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    fn iter(&self) -> impl Iterator<Item = &(NodeId, HistoryIndex)> {
        self.first.iter().chain(&self.others)
    }
}

impl Element<'_> {
    fn stable_latency(&self) -> Option<Span> {
        let (known, present) = (self.known?, self.last_present?);
        match self.last_absent {
            Some(absent) if absent.index > present.index => None,
            Some(absent) => Some((absent.at + Span::from_nanos(1)).since(known.at)),
            None => Some(Span::ZERO),
        }
    }

    fn to_stale(&self, latency: u64) -> Option<Stale> {
        let (known, last_absent) = (self.known?, self.last_absent.filter(|_| latency > 0)?);
        Some(Stale { value: self.value.clone(), latency, known, last_absent })
    }

    fn lost_latency(&self) -> Option<Span> {
        let known = self.known.filter(|_| self.is_lost())?;
        let present = |present: HistoryIndex| (present.at + Span::from_nanos(1)).since(known.at);
        Some(self.last_present.map_or(Span::ZERO, present))
    }

    fn is_lost(&self) -> bool {
        let (Some(known), Some(absent)) = (self.known, self.last_absent) else { return false };
        absent.index > known.index && self.last_present.is_none_or(|present| absent.index > present.index)
    }
}

/// Figures of Jepsen's set-full checker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetFull {
    /// Number of distinct values that clients tried to add.
    pub attempts: u64,
    /// Number of distinct values that were acknowledged.
    pub acknowledged: u64,
    /// Values that the latest-invoked reads show, in the order of the adds. Each with its stable latency in whole milliseconds: the
    /// time until the last read that lacks it.
    pub stable: Vec<(Value, u64)>,
    /// The eight stable values with the greatest latency, greatest first.
    pub worst_stale: Vec<Stale>,
    /// Values that were known, but are missing in the latest-invoked read. Each with the time until the last read that shows it, in
    /// whole milliseconds.
    pub lost: Vec<(Value, u64)>,
    /// Values that are neither stable nor lost.
    pub never_read: Vec<Value>,
    /// Values that a read shows more than once, with the greatest number of times in one read.
    pub duplicated: Vec<(Value, u64)>,
}

/// A value that was missing in a read after it was known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stale {
    /// The value.
    pub value: Value,
    /// Stable latency in whole milliseconds.
    pub latency: u64,
    /// When the value became known: at its acknowledgement, or at the end of the first read that shows it.
    pub known: HistoryIndex,
    /// Invocation of the latest-invoked read that lacks the value.
    pub last_absent: HistoryIndex,
}

/// Maximum number of stale values that are described in the results.
const MAX_WORST_STALE: usize = 8;

impl SetFull {
    /// Returns the stable values whose latency is above 0.
    pub fn stale(&self) -> impl Iterator<Item = &(Value, u64)> {
        self.stable.iter().filter(|(_, latency)| *latency > 0)
    }

    /// Returns a quantile of the stable latency in milliseconds, or `None` if no value is stable.
    pub fn stable_latency(&self, percentile: usize) -> Option<u64> {
        quantile(&sorted_latencies(&self.stable), percentile)
    }

    /// Returns the quantiles of [`stable_latency`](SetFull::stable_latency) for all [`HUNDREDTHS`]. Sorts the values only once.
    pub fn stable_latencies(&self) -> Quantiles {
        quantiles(&self.stable)
    }

    /// The same for [`lost_latency`](SetFull::lost_latency).
    pub fn lost_latencies(&self) -> Quantiles {
        quantiles(&self.lost)
    }

    /// Returns a quantile of the time in milliseconds for which lost values were still shown, or `None` if no value is lost.
    pub fn lost_latency(&self, percentile: usize) -> Option<u64> {
        quantile(&sorted_latencies(&self.lost), percentile)
    }

    /// Returns Maelstrom's verdict: fail if a value is lost, unknown if no value is stable.
    pub fn verdict(&self) -> Verdict {
        match (self.lost.is_empty(), self.stable.is_empty()) {
            (false, _) => Verdict::Fail,
            (true, true) => Verdict::Unknown,
            (true, false) => Verdict::Pass,
        }
    }
}

/// The quantiles that reports show: minimum, median, 95 %, 99 % and maximum.
pub const HUNDREDTHS: [usize; 5] = [0, 50, 95, 99, 100];

/// Latencies in milliseconds for [`HUNDREDTHS`]. `None` if there are no values.
pub type Quantiles = [Option<u64>; HUNDREDTHS.len()];

fn quantiles(latencies: &[(Value, u64)]) -> Quantiles {
    let sorted = sorted_latencies(latencies);
    HUNDREDTHS.map(|percentile| quantile(&sorted, percentile))
}

fn sorted_latencies(latencies: &[(Value, u64)]) -> Vec<u64> {
    let mut sorted: Vec<u64> = latencies.iter().map(|(_, latency)| *latency).collect();
    sorted.sort_unstable();
    sorted
}

/// Returns Maelstrom's quantile, `sorted[min(n - 1, floor(n q))]`, with `q` in hundredths.
fn quantile(sorted: &[u64], percentile: usize) -> Option<u64> {
    sorted.get((sorted.len() * percentile / 100).min(sorted.len().saturating_sub(1))).copied()
}

/// When the first two nodes got a value. This decides whether its loss is forgiven.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstTwo {
    /// The first node that had the value, and when.
    pub first: (NodeId, Time),
    /// When a second node got the value.
    pub second: Option<Time>,
}

/// How often single reads of one node show a value.
#[derive(Clone, Copy, Debug)]
struct DuplicateCount {
    /// Number of the last read that shows the value, and how often this read shows it.
    last: (usize, u64),
    /// The greatest number of times that one read shows the value.
    max: u64,
}

/// A history of adds and reads, indexed by value.
#[derive(Debug)]
pub struct SetHistory<'a> {
    scope: IndexScope,
    reads: &'a [Read<'a>],
    elements: IndexMap<&'a Value, Element<'a>, BuildWordHasher>,
    small_ints: SmallIntIndex,
    duplicated: IndexMap<(Value, NodeId), DuplicateCount, BuildWordHasher>,
    /// Values that a node showed although no client had tried to add them, each with the number of the last read that shows it.
    invented: IndexMap<(Value, NodeId), usize, BuildWordHasher>,
}

/// What is recorded about reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IndexScope {
    /// All that the figures of [`SetFull`] and the strict rules need.
    Everything,
    /// Only what the strict rules need. That takes about half of the time.
    StrictRules,
}

/// How reads are processed. Both variants give the same result; `Full` is the simple one.
#[derive(Clone, Copy, Debug)]
enum ReadScan {
    /// Processes only the new values of a read that extends the previous read of its node. Requires adds in the order of
    /// invocation.
    Incremental,
    Full,
}

impl ReadScan {
    /// Recorded histories are in the order of invocation. Only tests create others.
    fn for_adds(adds: &[Add<'_>]) -> ReadScan {
        if adds.is_sorted_by_key(|add| add.invoked.index) { ReadScan::Incremental } else { ReadScan::Full }
    }
}

impl<'a> SetHistory<'a> {
    /// Processes the history. A value that was added twice counts as one.
    ///
    /// Takes at most time proportional to reads x values. Reads that extend the previous read of their node cost only their new and
    /// missing values.
    pub fn new(adds: &'a [Add<'a>], reads: &'a [Read<'a>]) -> SetHistory<'a> {
        SetHistory::with_scan(ReadScan::for_adds(adds), IndexScope::Everything, adds, reads)
    }

    /// Processes the history faster, but only for the strict rules. [`set_full`](SetHistory::set_full) then only counts the values.
    pub(super) fn for_strict_rules(adds: &'a [Add<'a>], reads: &'a [Read<'a>]) -> SetHistory<'a> {
        SetHistory::with_scan(ReadScan::for_adds(adds), IndexScope::StrictRules, adds, reads)
    }

    /// Processes the history with the fast or the simple method.
    fn with_scan(
        scan: ReadScan,
        scope: IndexScope,
        adds: &'a [Add<'a>],
        reads: &'a [Read<'a>],
    ) -> SetHistory<'a> {
        let elements = IndexMap::with_capacity_and_hasher(adds.len(), BuildWordHasher::default());
        let small_ints = SmallIntIndex::default();
        let (duplicated, invented) = (IndexMap::default(), IndexMap::default());
        let mut history = SetHistory { scope, reads, elements, small_ints, duplicated, invented };
        for add in adds {
            let new = || Element {
                value: add.value,
                invoked: add.invoked,
                acknowledgements: Acknowledgements::default(),
                known: None,
                last_present: None,
                last_absent: None,
            };
            let element = history.elements.entry(add.value).or_insert_with(new);
            if let Some(stamp) = add.acknowledged {
                element.acknowledgements.push((add.node, stamp));
            }
            element.known = earliest(element.known, add.acknowledged);
        }
        history.process_reads(reads, scan);
        history
    }

    fn process_reads(&mut self, reads: &'a [Read<'a>], scan: ReadScan) {
        let invoked = self.elements.values().map(|element| element.invoked.index);
        let mut matrix = VisibilityMatrix::new(invoked.collect(), reads, self.scope);
        self.small_ints = SmallIntIndex::new(&self.elements);
        let remaining = match scan {
            ReadScan::Incremental => visibility::scan_incrementally(reads, &mut matrix, |value| {
                self.small_ints.find(&self.elements, value)
            }),
            ReadScan::Full => (0..reads.len()).collect(),
        };
        let mut cache = ElementCache::default();
        for read_id in remaining {
            self.process_read(read_id, &reads[read_id], &mut cache, &mut matrix);
            matrix.record_missing(read_id, &reads[read_id]);
        }
        if self.scope == IndexScope::StrictRules {
            return;
        }
        for (index, element) in self.elements.values_mut().enumerate() {
            let visibility = matrix.visibility(index);
            element.known = earliest(element.known, visibility.first.map(|read| reads[read].completed));
            element.last_present = visibility.last.map(|read| reads[read].invoked);
            element.last_absent = visibility.last_absent.map(|read| reads[read].invoked);
        }
    }

    fn process_read(
        &mut self,
        read_id: usize,
        read: &Read<'a>,
        cache: &mut ElementCache<'a>,
        matrix: &mut VisibilityMatrix,
    ) {
        let mut cache = cache.for_node(read.node);
        for (index, block) in read.values.blocks().enumerate() {
            let elements = cache.elements(index, block, |value| self.small_ints.find(&self.elements, value));
            for (value, element) in block.iter().zip(elements) {
                let added = element.filter(|index| matrix.add_invoked[*index] < read.completed.index);
                let is_duplicate = match added {
                    Some(index) => matrix.record_present(index, read_id),
                    None => self.invented.insert((value.clone(), read.node), read_id) == Some(read_id),
                };
                if is_duplicate {
                    self.count_duplicate(read_id, read.node, value);
                }
            }
        }
    }

    /// Records that the read shows the value once more.
    fn count_duplicate(&mut self, read_id: usize, node: NodeId, value: &Value) {
        let new = DuplicateCount { last: (read_id, 1), max: 1 };
        let copies = self.duplicated.entry((value.clone(), node)).or_insert(new);
        let count = if copies.last.0 == read_id { copies.last.1 } else { 1 };
        copies.last = (read_id, count + 1);
        copies.max = copies.max.max(count + 1);
    }

    /// Returns the figures of Jepsen's set-full checker.
    pub fn set_full(&self) -> SetFull {
        let is_acknowledged = |element: &&Element<'_>| !element.acknowledgements.is_empty();
        let acknowledged = self.elements.values().filter(is_acknowledged).count() as u64;
        let mut figures =
            SetFull { attempts: self.elements.len() as u64, acknowledged, ..SetFull::default() };
        if self.scope == IndexScope::StrictRules {
            return figures;
        }
        for element in self.elements.values() {
            let value = element.value.clone();
            match element.stable_latency() {
                Some(latency) => {
                    figures.worst_stale.extend(element.to_stale(latency.as_millis()));
                    figures.stable.push((value, latency.as_millis()));
                }
                None => match element.lost_latency() {
                    Some(latency) => figures.lost.push((value, latency.as_millis())),
                    None => figures.never_read.push(value),
                },
            }
        }
        figures.worst_stale.sort_by_key(|stale| stale.latency);
        figures.worst_stale.reverse();
        figures.worst_stale.truncate(MAX_WORST_STALE);
        let mut distinct: IndexMap<&Value, u64, BuildWordHasher> = IndexMap::default();
        for ((value, _), copies) in &self.duplicated {
            let max = distinct.entry(value).or_default();
            *max = copies.max.max(*max);
        }
        figures.duplicated = distinct.into_iter().map(|(value, max)| (value.clone(), max)).collect();
        figures
    }

    /// Returns each acknowledged value that is not forgiven, with the time of the first request to add it and of the first
    /// acknowledgement.
    pub fn acknowledged<'b>(
        &'b self,
        strict: &'b Strict,
    ) -> impl Iterator<Item = (&'a Value, Time, Time)> + 'b {
        let forgiven: IndexSet<&Value, BuildWordHasher> =
            strict.forgiven.iter().map(|(value, _)| value).collect();
        self.elements.values().filter_map(move |element| {
            let first = element.acknowledgements.iter().map(|(_, stamp)| stamp.at).min()?;
            (!forgiven.contains(element.value)).then_some((element.value, element.invoked.at, first))
        })
    }
}

fn earliest(a: Option<HistoryIndex>, b: Option<HistoryIndex>) -> Option<HistoryIndex> {
    [a, b].into_iter().flatten().min()
}

#[cfg(test)]
pub mod tests;
