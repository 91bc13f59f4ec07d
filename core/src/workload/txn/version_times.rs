//! Infers the version order of a register from real time: if an access to version A ended before an access to B began, A is older.
//!
//! The rule holds if the store respects real time, and if each value is written only once. Elle's option `:linearizable-keys?` uses the
//! same rule. This module knows no graph.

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
    /// The earliest completion. `None` if no transaction was acknowledged.
    first_ended: Option<TxnTime>,
    /// The latest invocation.
    last_began: TxnTime,
}

/// The invocation or the completion of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TxnTime {
    time: HistoryIndex,
    txn: usize,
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
        let began = |txn: usize| TxnTime { time: history.txns[txn].invoked, txn };
        let ended = |txn: usize| Some(TxnTime { time: history.txns[txn].ended()?, txn });
        let mut times = VersionTimes { value, writer, first_ended: ended(writer), last_began: began(writer) };
        for reader in readers.filter(|_| order == VersionOrder::AllTimes) {
            times.first_ended = [times.first_ended, ended(reader)].into_iter().flatten().min();
            times.last_began = times.last_began.max(began(reader));
        }
        times
    }

    /// Returns whether some access to this version ended before some access to `other` began.
    fn is_before(&self, other: &VersionTimes<'_>) -> bool {
        self.first_ended.is_some_and(|end| end.time < other.last_began.time)
    }

    /// Pairs this version with `newer`, naming the two transactions that prove their order.
    fn pair_with_newer(&self, newer: &VersionTimes<'a>) -> Option<OrderedPair<'a>> {
        let proof = OrderProof { ended: self.first_ended?.txn, began: newer.last_began.txn };
        Some(OrderedPair { older: self.value, newer: newer.value, newer_writer: newer.writer, proof })
    }
}

/// Returns two versions that are each older than the other, if any. Every longer cycle of versions contains such a pair.
pub(super) fn find_contradiction<'a>(versions: &mut [VersionTimes<'a>]) -> Option<[OrderedPair<'a>; 2]> {
    versions.sort_by_key(|version| (version.first_ended.is_none(), version.first_ended));
    let ended_count = versions.partition_point(|version| version.first_ended.is_some());
    // Prefix maximum: `latest[i]` is the index of the version with the greatest `last_began` in `versions[..=i]`. Only that version
    // needs checking against later ones, which avoids comparing all pairs.
    let mut latest: Vec<usize> = Vec::with_capacity(ended_count);
    for index in 0..ended_count {
        let version = &versions[index];
        let older_count = versions[..index].partition_point(|other| other.is_before(version));
        if let Some(other) = older_count.checked_sub(1).map(|last| &versions[latest[last]])
            && version.is_before(other)
        {
            return Some([other.pair_with_newer(version)?, version.pair_with_newer(other)?]);
        }
        let began_later = |other: &usize| versions[*other].last_began > version.last_began;
        latest.push(latest.last().copied().filter(began_later).unwrap_or(index));
    }
    None
}

/// Returns the pairs of versions that real time orders, omitting pairs that follow by transitivity.
pub(super) fn ordered_pairs<'a>(versions: &mut [VersionTimes<'a>]) -> Vec<OrderedPair<'a>> {
    versions.sort_by_key(|version| version.last_began);
    let mut pairs = Vec::new();
    for older in &*versions {
        let Some(end) = older.first_ended else { continue };
        let first_newer = versions.partition_point(|other| other.last_began.time <= end.time);
        // Versions used after the earliest end of a newer version are ordered by transitivity, so they need no pair.
        let mut first_end: Option<HistoryIndex> = None;
        for newer in versions[first_newer..].iter().filter(|newer| newer.value != older.value) {
            if first_end.is_some_and(|end| newer.last_began.time > end) {
                break;
            }
            pairs.extend(older.pair_with_newer(newer));
            first_end = [first_end, newer.first_ended.map(|end| end.time)].into_iter().flatten().min();
        }
    }
    pairs
}
