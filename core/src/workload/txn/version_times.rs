//! Infers the version order of a register from real time: if an access to version A ended before an access to B began, A is older.
//!
//! The rule holds if the store respects real time, and if each value is written only once. It is that of Elle's option
//! `:linearizable-keys?`. This module knows no graph.

use super::evidence::{OrderProof, VersionOrder};
use super::history::History;
use super::register::Registers;
use crate::base::value::Value;
use crate::workload::HistoryIndex;

/// The earliest completion and the latest invocation among the transactions that accessed a version.
#[derive(Clone, Copy, Debug)]
pub(super) struct VersionTimes<'a> {
    value: &'a Value,
    writer: usize,
    /// `(completion, index)` of the transaction that ended first. `None` if no transaction was acknowledged.
    first_ended: Option<(HistoryIndex, usize)>,
    /// `(invocation, index)` of the transaction that began last.
    last_began: (HistoryIndex, usize),
}

/// An older and a newer version of a register.
#[derive(Clone, Copy, Debug)]
pub(super) struct OrderedPair<'a> {
    pub(super) older: &'a Value,
    pub(super) newer: &'a Value,
    pub(super) newer_writer: usize,
    pub(super) proof: OrderProof,
}

impl<'a> VersionTimes<'a> {
    /// Returns the times of a version that `writer` wrote and `readers` read. Only [`VersionOrder::AllTimes`] uses the readers.
    pub(super) fn new(
        history: &History<'_, Registers>,
        (value, writer): (&'a Value, usize),
        readers: impl Iterator<Item = usize>,
        order: VersionOrder,
    ) -> VersionTimes<'a> {
        let began = |txn: usize| (history.txns[txn].invoked, txn);
        let ended = |txn: usize| Some((history.txns[txn].ended()?, txn));
        let mut times = VersionTimes { value, writer, first_ended: ended(writer), last_began: began(writer) };
        for reader in readers.filter(|_| order == VersionOrder::AllTimes) {
            times.first_ended = [times.first_ended, ended(reader)].into_iter().flatten().min();
            times.last_began = times.last_began.max(began(reader));
        }
        times
    }

    /// Returns whether some access to this version ended before some access to `other` began.
    fn is_before(&self, other: &VersionTimes<'_>) -> bool {
        self.first_ended.is_some_and(|(end, _)| end < other.last_began.0)
    }

    /// Pairs this version with `newer`, naming the two transactions that prove their order.
    fn pair(&self, newer: &VersionTimes<'a>) -> Option<OrderedPair<'a>> {
        let proof = OrderProof { ended: self.first_ended?.1, began: newer.last_began.1 };
        Some(OrderedPair { older: self.value, newer: newer.value, newer_writer: newer.writer, proof })
    }
}

/// Returns two versions that are each older than the other, if any. Every longer cycle of versions contains such a pair.
pub(super) fn find_contradiction<'a>(versions: &mut [VersionTimes<'a>]) -> Option<[OrderedPair<'a>; 2]> {
    versions.sort_by_key(|version| version.first_ended.map_or((true, None), |end| (false, Some(end))));
    let ended = versions.partition_point(|version| version.first_ended.is_some());
    // Prefix maximum: `latest[i]` is the index of the version with the greatest `last_began` in `versions[..=i]`. Only that version
    // needs checking against later ones, which avoids comparing all pairs.
    let mut latest: Vec<usize> = Vec::with_capacity(ended);
    for index in 0..ended {
        let version = &versions[index];
        let before = versions[..index]
            .partition_point(|other| other.first_ended.is_some_and(|(end, _)| end < version.last_began.0));
        if let Some(other) = before.checked_sub(1).map(|last| &versions[latest[last]])
            && version.is_before(other)
        {
            return Some([other.pair(version)?, version.pair(other)?]);
        }
        let best = latest.last().copied().filter(|best| versions[*best].last_began > version.last_began);
        latest.push(best.unwrap_or(index));
    }
    None
}

/// Returns the pairs of versions that real time orders, omitting pairs that follow by transitivity.
pub(super) fn ordered_pairs<'a>(versions: &mut [VersionTimes<'a>]) -> Vec<OrderedPair<'a>> {
    versions.sort_by_key(|version| version.last_began);
    let mut pairs = Vec::new();
    for older in &*versions {
        let Some((end, _)) = older.first_ended else { continue };
        let newer = versions.partition_point(|other| other.last_began.0 <= end);
        // Versions used after the earliest end of a newer version are ordered by transitivity, so they need no pair.
        let mut first_end: Option<HistoryIndex> = None;
        for newer in versions[newer..].iter().filter(|newer| newer.value != older.value) {
            if first_end.is_some_and(|end| newer.last_began.0 > end) {
                break;
            }
            pairs.extend(older.pair(newer));
            first_end = [first_end, newer.first_ended.map(|(end, _)| end)].into_iter().flatten().min();
        }
    }
    pairs
}
