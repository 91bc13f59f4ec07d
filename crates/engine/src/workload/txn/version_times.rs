//! Infers the version order of a register from real time: if an access to version A ended before an access to
//! B began, A is older.
//!
//! The rule holds if the store respects real time, and if each value is written only once.
//! Elle's option `:linearizable-keys?` uses the same rule. This module does not know the dependency graph.

use super::evidence::OrderProof;
use super::history::Transaction;
use crate::base::value::Value;
use crate::workload::HistoryIndex;

/// The earliest completion and the latest invocation among the transactions that accessed a version.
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

impl TxnTime {
    fn invocation(txns: &[Transaction], txn: usize) -> TxnTime {
        TxnTime { time: txns[txn].invoked, txn }
    }

    fn acknowledgement(txns: &[Transaction], txn: usize) -> Option<TxnTime> {
        Some(TxnTime { time: txns[txn].acknowledged_at()?, txn })
    }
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
    /// Returns the times of a version that `writer` wrote and `readers` read.
    pub(super) fn new(
        txns: &[Transaction],
        value: &'a Value,
        writer: usize,
        readers: &[usize],
    ) -> VersionTimes<'a> {
        let mut first_ended = TxnTime::acknowledgement(txns, writer);
        let mut last_began = TxnTime::invocation(txns, writer);
        for &reader in readers {
            first_ended = earliest(first_ended, TxnTime::acknowledgement(txns, reader));
            last_began = last_began.max(TxnTime::invocation(txns, reader));
        }
        VersionTimes { value, writer, first_ended, last_began }
    }

    /// Returns whether some access to this version ended before some access to `other` began.
    fn is_before(&self, other: &VersionTimes<'_>) -> bool {
        self.first_ended.is_some_and(|end| end.time < other.last_began.time)
    }

    /// Pairs this version with `newer`, naming the two transactions that prove their order.
    /// Returns `None` if no access to this version was acknowledged.
    fn pair_with_newer(&self, newer: &VersionTimes<'a>) -> Option<OrderedPair<'a>> {
        let proof = OrderProof { earlier_txn: self.first_ended?.txn, later_txn: newer.last_began.txn };
        Some(OrderedPair { older: self.value, newer: newer.value, newer_writer: newer.writer, proof })
    }
}

/// Returns a cycle of two versions, each older than the other in real time, if there is one.
/// Every longer cycle contains such a pair. Reorders `versions`.
pub(super) fn find_contradiction<'a>(versions: &mut [VersionTimes<'a>]) -> Option<[OrderedPair<'a>; 2]> {
    // Sort by earliest completion, so that the versions that are older than a given one form a prefix.
    // Versions without a completion go last: they are older than none, so they are in no cycle.
    versions.sort_by_key(|version| (version.first_ended.is_none(), version.first_ended));
    let ended_count = versions.partition_point(|version| version.first_ended.is_some());

    // A version is in a cycle if it is also before one of the versions that are older than it. Of those, only
    // the one with the greatest `last_began` needs a check. To find that one, `latest[i]` holds the index of
    // the version with the greatest `last_began` in `versions[..=i]`.
    let mut latest: Vec<usize> = Vec::with_capacity(ended_count);
    for index in 0..ended_count {
        let version = &versions[index];
        let older_count = versions[..index].partition_point(|candidate| candidate.is_before(version));
        if older_count > 0 {
            let older = &versions[latest[older_count - 1]];
            if version.is_before(older) {
                return Some([older.pair_with_newer(version)?, version.pair_with_newer(older)?]);
            }
        }

        match latest.last() {
            Some(&previous) if versions[previous].last_began > version.last_began => latest.push(previous),
            Some(_) | None => latest.push(index),
        }
    }
    None
}

/// Returns the pairs of versions that real time orders, omitting pairs that follow by transitivity.
/// Sorts `versions` by their latest invocation, so that those newer than a given one form a suffix.
pub(super) fn ordered_pairs<'a>(versions: &mut [VersionTimes<'a>]) -> Vec<OrderedPair<'a>> {
    versions.sort_by_key(|version| version.last_began);
    let mut pairs = Vec::new();
    for older in &*versions {
        let Some(end) = older.first_ended else { continue };
        let first_newer = versions.partition_point(|version| version.last_began.time <= end.time);

        // Stop at the first version that is also newer than one already paired with `older`.
        // From there on, transitivity gives the order.
        let mut earliest_paired_end: Option<TxnTime> = None;
        for newer in versions[first_newer..].iter().filter(|newer| newer.value != older.value) {
            if earliest_paired_end.is_some_and(|paired_end| newer.last_began.time > paired_end.time) {
                break;
            }
            if let Some(pair) = older.pair_with_newer(newer) {
                pairs.push(pair);
            }
            earliest_paired_end = earliest(earliest_paired_end, newer.first_ended);
        }
    }
    pairs
}

/// Returns the earlier of two times. `None` counts as never.
fn earliest(a: Option<TxnTime>, b: Option<TxnTime>) -> Option<TxnTime> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (time, None) | (None, time) => time,
    }
}
