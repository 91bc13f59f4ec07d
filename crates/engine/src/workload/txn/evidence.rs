//! What follows directly from the reads and writes of a history: dependencies between transactions, and
//! anomalies without a cycle.
//!
//! Each type of store has its own rules; the rules that they share are here.
//! This module knows no graph and no consistency model.

use super::history::{History, KeyAccesses, KeyRead, Transaction, TxnStatus};
use super::kind::Kind;
use super::step::Store;
use crate::base::hash::IndexMap;
use crate::base::value::Value;
use crate::workload::evidence::CycleProof;

/// Dependencies and anomalies of a history.
#[derive(Clone, Debug, Default)]
pub struct Evidence<'a> {
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) links: Vec<TxnLink<'a>>,
    /// Whether a transaction depends on itself. These dependencies are not in `links`.
    pub(super) has_self_link: bool,
    /// The versions whose order `links` may leave open. Filled only with [`Rigour::Strict`].
    pub(super) unordered: Vec<KeyVersions<'a>>,
    /// For each key whose reads contradict each other, the transaction whose read gives the order of its
    /// versions.
    pub(super) order_sources: IndexMap<&'a Value, usize>,
}

/// Committed versions of one key, in no particular order.
#[derive(Clone, Debug)]
pub(super) struct KeyVersions<'a> {
    pub(super) key: &'a Value,
    pub(super) versions: Vec<Version<'a>>,
}

/// The last value that a transaction wrote to a key, and the other transactions that read it.
#[derive(Clone, Debug)]
pub(super) struct Version<'a> {
    pub(super) value: &'a Value,
    pub(super) writer: usize,
    pub(super) readers: Vec<usize>,
}

/// How much is inferred from a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rigour {
    /// As much as Elle infers.
    Elle,
    /// More than Elle infers: an unanswered transaction counts as committed if one of its writes was read,
    /// and every read counts, not only the first of a key. If the consistency model allows it, versions are
    /// also ordered by time or by client ([`VersionOrder`]).
    Strict,
}

/// Extra information used to order the versions of a key, beyond the reads and writes within each
/// transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionOrder {
    /// No extra information.
    Data,
    /// Real time: of two writes, the one that ended before the other began came first.
    WriteTimes,
    /// Real time of both writes and reads.
    AllTimes,
    /// The order of each client's writes.
    ClientWrites,
    /// The order of each client's writes and reads.
    ClientUses,
}

/// What Elle does about an anomaly. Maelstrom's verdict is that of Elle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InElle {
    /// Elle reports it.
    Reported,
    /// Elle does not notice it.
    Missed,
    /// Elle notices that there is a cycle, but finds none of this kind.
    UnclassifiedCycle,
    /// Elle's checker crashes, so that the whole history is undecided.
    Crash,
}

#[derive(Clone, Debug)]
pub(super) struct Anomaly {
    pub(super) kind: Kind,
    /// Indexes of the transactions in the history, starting with the one that shows the anomaly.
    pub(super) txns: Vec<usize>,
    /// Description: one sentence, and for a cycle one more for each step.
    pub(super) description: Vec<String>,
    pub(super) in_elle: InElle,
    /// What else is needed to see the anomaly.
    pub(super) witnesses: Vec<Witness>,
    /// The edges of a cycle. They refer to positions in `txns`.
    pub(super) cycle: Option<CycleProof>,
}

/// A part of the history that shows the order of two versions.
#[derive(Clone, Debug)]
pub(super) enum Witness {
    /// The transaction with this index.
    Txn(usize),
    /// A read of this key that shows this value, in a store whose reads show the order of writes.
    Read(Value, Value),
    /// The write of this value to this key, in a store whose reads do not show the order of writes.
    Write(Value, Value),
}

impl Witness {
    /// Replaces a witness about a key in `order_sources` by the transaction that gives its order.
    /// Another read of such a key may show the same value in another order.
    pub(super) fn resolve_contradiction(&mut self, order_sources: &IndexMap<&Value, usize>) {
        let (Witness::Read(key, _) | Witness::Write(key, _)) = &*self else { return };
        if let Some(&txn) = order_sources.get(key) {
            *self = Witness::Txn(txn);
        }
    }
}

/// A dependency: one transaction came before another.
#[derive(Clone, Copy, Debug)]
pub(super) struct TxnLink<'a> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) dependency: Dependency,
    pub(super) key: &'a Value,
    /// The version that the first transaction read or wrote; `None` if the key held nothing.
    pub(super) before: Option<&'a Value>,
    /// The version that the second transaction read or wrote.
    pub(super) after: &'a Value,
    /// The transactions that prove the order of the two versions, if that order is known only from real time
    /// or session order.
    pub(super) proof: Option<OrderProof>,
    /// Whether no read shows `after`.
    /// The order of the versions then follows from this: unread versions are newer than read ones.
    pub(super) is_unread: bool,
}

impl<'a> TxnLink<'a> {
    pub(super) fn new(
        (from, to): (usize, usize),
        dependency: Dependency,
        key: &'a Value,
        (before, after): (Option<&'a Value>, &'a Value),
    ) -> TxnLink<'a> {
        TxnLink { from, to, dependency, key, before, after, proof: None, is_unread: false }
    }
}

/// Evidence for the order of two versions: an access to the older version ended before an access to the newer
/// one began.
#[derive(Clone, Copy, Debug)]
pub(super) struct OrderProof {
    /// The transaction that accessed the older version.
    pub(super) earlier_txn: usize,
    /// The transaction that accessed the newer version.
    pub(super) later_txn: usize,
}

/// Type of a dependency, in Adya's terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Dependency {
    /// Write dependency: the second transaction overwrote what the first wrote.
    Ww,
    /// Read dependency: the second transaction read what the first wrote.
    Wr,
    /// Anti-dependency: the second transaction overwrote what the first read.
    Rw,
}

impl<'a> Evidence<'a> {
    /// Adds an anomaly that Elle reports, too.
    pub(super) fn report(&mut self, kind: Kind, txns: &[usize], text: String) {
        self.report_with(kind, txns, text, InElle::Reported);
    }

    /// Adds an anomaly of the transactions `txns`. `in_elle` says whether Elle would report it, too.
    pub(super) fn report_with(&mut self, kind: Kind, txns: &[usize], text: String, in_elle: InElle) {
        let txns = txns.to_vec();
        let description = vec![text];
        self.anomalies.push(Anomaly { kind, txns, description, in_elle, witnesses: Vec::new(), cycle: None });
    }

    /// Notes that the anomaly that was added last shows only in a read of `value`.
    pub(super) fn add_revealing_read(&mut self, key: &Value, value: &Value) {
        if let Some(anomaly) = self.anomalies.last_mut() {
            anomaly.witnesses.push(Witness::Read(key.clone(), value.clone()));
        }
    }

    /// Adds a dependency. If it leads from a transaction to itself, only sets `has_self_link`.
    pub(super) fn add_link(&mut self, link: TxnLink<'a>) {
        if link.from == link.to { self.has_self_link = true } else { self.links.push(link) }
    }

    /// Adds the versions of a key whose order is open, if there are several.
    pub(super) fn add_unordered(&mut self, key: &'a Value, versions: Vec<Version<'a>>) {
        if versions.len() > 1 {
            self.unordered.push(KeyVersions { key, versions });
        }
    }

    /// Reports responses whose steps do not match those of their requests.
    pub(super) fn check_response_steps(&mut self, txns: &[Transaction]) {
        for (index, txn) in txns.iter().enumerate().filter(|(_, txn)| txn.has_wrong_steps) {
            let text = format!("the response to {txn} contains other steps than the request");
            self.report(Kind::OtherSteps, &[index], text);
        }
    }

    /// Reports a read of `value` that is invented, aborted (G1a), intermediate (G1b) or a future read.
    ///
    /// `is_newest` says whether the read shows `value` as the key's latest write.
    /// `elle_if_invented` is called only if no client wrote it.
    pub(super) fn check_read<S: Store>(
        &mut self,
        history: &History<'a, S>,
        (key, accesses): (&Value, &KeyAccesses<'a, S>),
        read: &KeyRead<'a, S>,
        (value, is_newest): (&Value, bool),
        elle_if_invented: impl FnOnce() -> InElle,
    ) {
        let describe_read = || format!("{} read {value} in key {key}", history.txns[read.txn]);
        let Some(write) = accesses.writes.get(value) else {
            let text = format!("{}, but no client wrote it{}", describe_read(), S::advice(value));
            self.report_with(Kind::Invented, &[read.txn], text, elle_if_invented());
            return;
        };

        let txns = [read.txn, write.txn];
        let writer = &history.txns[write.txn];
        let is_own_write = write.txn == read.txn;
        if writer.status == TxnStatus::Fail {
            let text = format!("{}, which the failed transaction of {writer} wrote", describe_read());
            self.report(Kind::G1a, &txns, text);
        } else if is_own_write && write.step > read.step {
            let text = format!("{}, but wrote it only later", describe_read());
            self.report_with(Kind::FutureRead, &txns[..1], text, S::FUTURE_READ_IN_ELLE);
        }

        if is_newest && !is_own_write && !write.is_last_write {
            let text =
                format!("{}, but {writer} wrote the key again in the same transaction", describe_read());
            self.report(Kind::G1b, &txns, text);
        }
    }

    /// Reports lost updates: several transactions read the same version of a key, and then all of them wrote
    /// the key.
    pub(super) fn check_lost_updates<S: Store>(
        &mut self,
        txns: &[Transaction],
        key: &Value,
        accesses: &KeyAccesses<'a, S>,
    ) {
        let mut writers: Vec<usize> = accesses.writes.values().map(|write| write.txn).collect();
        writers.sort_unstable();

        let mut updaters_by_version: IndexMap<Option<&S::Held>, Vec<usize>> = IndexMap::default();
        for read in &accesses.reads {
            if read.is_first_access && writers.binary_search(&read.txn).is_ok() {
                updaters_by_version.entry(read.seen).or_default().push(read.txn);
            }
        }

        for (seen, updaters) in updaters_by_version.iter().filter(|(_, updaters)| updaters.len() > 1) {
            let version = seen.map_or("null".to_owned(), |seen| format!("{seen:?}"));
            let labels: Vec<String> = updaters.iter().map(|txn| txns[*txn].to_string()).collect();
            let labels = labels.join("; ");
            let text =
                format!("several transactions read key {key} as {version} and then wrote it: {labels}");
            self.report(Kind::LostUpdate, updaters, text);
        }
    }
}
