//! Registers that transactions read and write. If a transaction reads a version before it writes the next one, their order is
//! known. Little is known about the order of blind writes.
//!
//! The rules are Elle's (Kingsbury and Alvaro, 2020). If the consistency model allows it, the strict verdict also orders versions by real
//! time (see `version_times`) or by session order (see `sessions`). This module knows no graph.

use indexmap::{IndexMap, IndexSet};

use super::evidence::{Dependency, Evidence, InElle, OrderProof, Rigour, TxnLink, VersionOrder};
use super::history::{History, KeyAccesses, KeyRead, KeyWrite, TxnStatus};
use super::kind::Kind;
use super::sessions::{VersionUse, find_cycle, session_pairs};
use super::step::{NULL_IF_UNWRITTEN, Step, Store};
use super::version_times::{OrderedPair, VersionTimes, find_contradiction, ordered_pairs};
use crate::base::hash::BuildWordHasher;
use crate::base::value::Value;
use crate::workload::Verdict;
use crate::workload::default_value::is_default;

/// Keys that hold one value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Registers;

impl Store for Registers {
    const NAME: &'static str = "txn-rw-register";
    const ABOUT: &'static str =
        "clients read and write registers, several in one transaction; all must fit into one order";
    const WRITE: &'static str = "w";
    const WROTE: &'static str = "wrote";
    const EMPTY: Verdict = Verdict::Fail;
    const KEEPS_SELF_LINKS: bool = true;
    const FUTURE_READ_IN_ELLE: InElle = InElle::Missed;
    const INFERS_BEYOND_ELLE: bool = true;
    type Held = Value;

    fn written(_: Option<Value>, value: Value) -> Value {
        value
    }

    fn advice(value: &Value) -> &'static str {
        match is_default(value) {
            true => NULL_IF_UNWRITTEN,
            false => "",
        }
    }

    fn evidence<'a>(history: &History<'a, Registers>, rigour: Rigour) -> Evidence<'a> {
        infer_evidence(history, rigour, VersionOrder::Data)
    }

    fn evidence_by_order<'a>(history: &History<'a, Registers>, order: VersionOrder) -> Evidence<'a> {
        infer_evidence(history, Rigour::Strict, order)
    }
}

/// Finds the dependencies and the anomalies without a cycle, key by key. `order` says what else may be used to order versions.
fn infer_evidence<'a>(history: &History<'a, Registers>, rigour: Rigour, order: VersionOrder) -> Evidence<'a> {
    let mut evidence = Evidence::default();
    evidence.check_response_steps(history);
    check_internal_consistency(history, &mut evidence);
    let committed = committed_txns(history, rigour);
    for (key, accesses) in &history.keys {
        for read in &accesses.reads {
            if let Some(value) = read.seen {
                // A register shows only its newest value.
                let is_newest = true;
                evidence.check_read(history, (key, accesses), read, (value, is_newest), || InElle::Missed);
            }
        }
        RegisterVersions { history, key, accesses, committed: &committed }.add_links(order, &mut evidence);
        evidence.check_lost_updates(history, key, accesses);
    }
    evidence
}

/// Finds reads that contradict the previous step of their transaction on the same key.
fn check_internal_consistency<'a>(history: &History<'a, Registers>, evidence: &mut Evidence<'a>) {
    for (txn, transaction) in history.acknowledged_txns() {
        for (index, step) in transaction.steps.iter().enumerate() {
            let Step::Read { key, seen } = step else { continue };
            let previous =
                match transaction.steps[..index].iter().rev().find(|previous| previous.key() == key) {
                    Some(Step::Read { seen, .. }) => seen.as_ref(),
                    Some(Step::Write { value, .. }) => Some(value),
                    None => continue,
                };
            if previous != seen.as_ref() {
                let display = |value: Option<&Value>| value.map_or("null".to_owned(), Value::to_string);
                let label = history.describe_transaction(txn);
                let (read, left) = (display(seen.as_ref()), display(previous));
                let text =
                    format!("{label} read key {key} as {read}, but its own earlier step left {left} there");
                // Elle does not check a read that follows a read of null.
                let in_elle = if previous.is_none() { InElle::Missed } else { InElle::Reported };
                evidence.report_with(Kind::Internal, &[txn], text, in_elle);
            }
        }
    }
}

/// Returns for each transaction whether it is known to have taken effect.
/// With [`Rigour::Strict`], an unanswered transaction counts as committed if one of its writes was read.
fn committed_txns(history: &History<'_, Registers>, rigour: Rigour) -> Vec<bool> {
    let mut committed: Vec<bool> = history.txns.iter().map(|txn| txn.status == TxnStatus::Ok).collect();
    if rigour != Rigour::Elle {
        for accesses in history.keys.values() {
            for write in accesses.reads.iter().filter_map(|read| accesses.writes.get(read.seen?)) {
                committed[write.txn] |= history.txns[write.txn].status == TxnStatus::Info;
            }
        }
    }
    committed
}

/// Everything that is known about the versions of a key.
struct RegisterVersions<'a, 'k> {
    history: &'k History<'a, Registers>,
    key: &'a Value,
    accesses: &'k KeyAccesses<'a, Registers>,
    /// Whether each transaction is known to have taken effect.
    committed: &'k [bool],
}

impl<'a> RegisterVersions<'a, '_> {
    /// Adds the write-read, write-write and read-write dependencies of this key to `evidence`, and reports cyclic version orders.
    fn add_links(&self, order: VersionOrder, evidence: &mut Evidence<'a>) {
        let link = |from, dependency, before, after, to| {
            TxnLink::new((from, to), dependency, self.key, (before, after))
        };
        let mut readers: IndexMap<Option<&'a Value>, Vec<usize>, BuildWordHasher> = IndexMap::default();
        for read in self.first_reads() {
            readers.entry(read.seen).or_default().push(read.txn);
            if let Some(value) = read.seen
                && let Some(from) = self.writer(value)
            {
                evidence.add_link(link(from, Dependency::Wr, Some(value), value, read.txn));
            }
        }
        let readers = |version: Option<&'a Value>| readers.get(&version).into_iter().flatten().copied();
        // The initial state, in which the key holds nothing, comes before all versions.
        for (after, to) in self.writers() {
            readers(None).for_each(|from| evidence.add_link(link(from, Dependency::Rw, None, after, to)));
        }
        // A transaction that read one version and then wrote another shows their order.
        for (after, (before, to)) in &self.acyclic_predecessors(evidence).unwrap_or_default() {
            let ww = self.writer(before).map(|from| (from, Dependency::Ww));
            let rw = readers(Some(before)).map(|from| (from, Dependency::Rw));
            for (from, dependency) in ww.into_iter().chain(rw) {
                evidence.add_link(link(from, dependency, Some(before), after, *to));
            }
        }
        let times = |(value, writer): (&'a Value, usize)| {
            VersionTimes::new(self.history, (value, writer), readers(Some(value)), order)
        };
        let pairs = match order {
            VersionOrder::Data => return,
            VersionOrder::WriteTimes | VersionOrder::AllTimes => {
                let mut versions: Vec<VersionTimes<'a>> = self.writers().map(times).collect();
                if let Some(pairs) = find_contradiction(&mut versions) {
                    return self.report_cycle(&pairs, evidence);
                }
                ordered_pairs(&mut versions)
            }
            VersionOrder::ClientWrites | VersionOrder::ClientUses => {
                let pairs = session_pairs(self.history, self.version_uses(order));
                if let Some(pairs) = find_cycle(&pairs) {
                    return self.report_cycle(&pairs, evidence);
                }
                pairs
            }
        };
        for OrderedPair { older, newer, newer_writer: to, proof } in pairs {
            let writer = self.writer(older);
            // If the proof consists of the two writers, the timeline already orders them, so no write-write edge is needed.
            let is_proved_by_writers = writer == Some(proof.ended) && proof.began == to;
            let proof = (!is_proved_by_writers).then_some(proof);
            let ww = writer.filter(|_| !is_proved_by_writers).map(|from| (from, Dependency::Ww));
            let rw = readers(Some(older)).map(|from| (from, Dependency::Rw));
            for (from, dependency) in ww.into_iter().chain(rw) {
                evidence.add_link(TxnLink { proof, ..link(from, dependency, Some(older), newer, to) });
            }
        }
    }

    /// Returns the reads that are the first access of their transaction to the key.
    fn first_reads(&self) -> impl Iterator<Item = &KeyRead<'a, Registers>> {
        self.accesses.reads.iter().filter(|read| read.is_first_access)
    }

    /// Returns which transactions used which versions. Only [`VersionOrder::ClientUses`] includes reads.
    fn version_uses(&self, order: VersionOrder) -> Vec<VersionUse<'a>> {
        let writes = self.writers().map(|(value, writer)| VersionUse { txn: writer, value, writer });
        let reads = self.first_reads().filter(|_| order == VersionOrder::ClientUses);
        let reads = reads.filter_map(|read| {
            let value = read.seen?;
            Some(VersionUse { txn: read.txn, value, writer: self.writer(value)? })
        });
        // Reads come first, as they show the state before the writes of their transaction.
        reads.chain(writes).collect()
    }

    /// Reports a cycle in the version order. The newer version of each pair is the older version of the next.
    fn report_cycle(&self, pairs: &[OrderedPair<'a>], evidence: &mut Evidence<'a>) {
        let describe_use = |txn: usize, version: &Value| {
            let verb = if self.writer(version) == Some(txn) { "wrote" } else { "read" };
            format!("{}, {verb} {version}", self.history.describe_transaction(txn))
        };
        let describe =
            |OrderedPair { older, newer, proof: OrderProof { ended, began }, .. }: &OrderedPair<'a>| {
                format!("{}, before {}", describe_use(*ended, older), describe_use(*began, newer))
            };
        let versions: Vec<String> = pairs.iter().map(|pair| pair.older.to_string()).collect();
        let proofs = pairs.iter().map(describe).collect::<Vec<_>>().join("; ");
        let (key, path) = (&self.key, versions.join(" to "));
        let text =
            format!("key {key} went from {path} and back, but each value was written only once: {proofs}");
        let txns = pairs.iter().flat_map(|pair| [pair.proof.ended, pair.proof.began]);
        let txns: IndexSet<usize, BuildWordHasher> = txns.collect();
        evidence.report(Kind::CyclicVersions, &txns.into_iter().collect::<Vec<usize>>(), text);
    }

    /// Returns the transaction whose last write of the key is this value, if it is known to have taken effect.
    fn writer(&self, value: &Value) -> Option<usize> {
        self.accesses.writes.get(value).filter(|write| self.is_installed(write)).map(|write| write.txn)
    }

    /// Returns whether the write created a version: it is the last write of the key in a committed transaction.
    fn is_installed(&self, write: &KeyWrite) -> bool {
        write.is_last_write && self.committed[write.txn]
    }

    /// Returns each committed version with the index of the transaction that wrote it.
    fn writers(&self) -> impl Iterator<Item = (&'a Value, usize)> {
        let installed = self.accesses.writes.iter().filter(|(_, write)| self.is_installed(write));
        installed.map(|(value, write)| (*value, write.txn))
    }

    /// Maps each version to the version that its writer read before writing. If the versions form a cycle, reports it and returns `None`.
    fn acyclic_predecessors(&self, evidence: &mut Evidence<'a>) -> Option<Predecessors<'a>> {
        let first_reads: IndexMap<usize, &Value, BuildWordHasher> =
            self.first_reads().filter_map(|read| Some((read.txn, read.seen?))).collect();
        let predecessors: Predecessors<'a> = self
            .writers()
            .filter(|(_, txn)| self.history.txns[*txn].status == TxnStatus::Ok)
            .filter_map(|(after, txn)| Some((after, (*first_reads.get(&txn)?, txn))))
            .filter(|(after, (before, _))| after != before)
            .collect();
        // Follow the chain of predecessors from each version. A chain that returns to one of its own versions is a cycle.
        let mut acyclic: IndexSet<&Value, BuildWordHasher> = IndexSet::default();
        for start in predecessors.keys() {
            let (mut path, mut current) = (IndexSet::<&Value, BuildWordHasher>::default(), *start);
            while !acyclic.contains(current) && path.insert(current) {
                let Some((before, _)) = predecessors.get(current) else { break };
                current = before;
            }
            if let Some(cycle_start) =
                path.get_index_of(current).filter(|_| predecessors.contains_key(current))
            {
                let cycle: Vec<&Value> = path.iter().skip(cycle_start).copied().collect();
                let txns: Vec<usize> = cycle.iter().map(|version| predecessors[*version].1).collect();
                let versions: Vec<String> = cycle.iter().rev().map(|version| version.to_string()).collect();
                let text = format!(
                    "the versions of key {} form a cycle: each of {} was written after the previous one, and the first after the last",
                    self.key,
                    versions.join(", ")
                );
                evidence.report(Kind::CyclicVersions, &txns, text);
                return None;
            }
            acyclic.extend(path);
        }
        Some(predecessors)
    }
}

/// Maps a version to `(previous version, transaction that overwrote it)`.
type Predecessors<'a> = IndexMap<&'a Value, (&'a Value, usize), BuildWordHasher>;
