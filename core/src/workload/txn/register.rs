//! Registers that transactions read and write. If a transaction reads one version of a key and then writes
//! another, the order of the two versions is known. Little is known about the order of blind writes.
//!
//! The rules are Elle's (Kingsbury and Alvaro, 2020). If the consistency model allows it, the strict verdict
//! also orders versions by real time (see `version_times`) or by session order (see `sessions`). This module
//! knows no graph.

use super::evidence::{Dependency, Evidence, InElle, Rigour, TxnLink, Version, VersionOrder};
use super::history::{History, KeyAccesses, KeyRead, KeyWrite, Transaction, TxnStatus};
use super::kind::Kind;
use super::sessions::{VersionUse, find_cycle, session_pairs};
use super::step::{NULL_IF_UNWRITTEN, Step, Store};
use super::version_times::{OrderedPair, VersionTimes, find_contradiction, ordered_pairs};
use crate::base::hash::{IndexMap, IndexSet};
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
        if is_default(value) { NULL_IF_UNWRITTEN } else { "" }
    }

    fn evidence<'a>(history: &History<'a, Registers>, rigour: Rigour) -> Evidence<'a> {
        infer_evidence(history, rigour, VersionOrder::Data)
    }

    fn evidence_by_order<'a>(history: &History<'a, Registers>, order: VersionOrder) -> Evidence<'a> {
        infer_evidence(history, Rigour::Strict, order)
    }
}

/// Finds the dependencies, and the anomalies that need no dependency cycle, key by key.
/// `order` selects the rules that order versions.
fn infer_evidence<'a>(history: &History<'a, Registers>, rigour: Rigour, order: VersionOrder) -> Evidence<'a> {
    let mut evidence = Evidence::default();
    evidence.check_response_steps(&history.txns);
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

        let versions = RegisterVersions { txns: &history.txns, key, accesses, committed: &committed, rigour };
        versions.add_links(order, &mut evidence);
        evidence.check_lost_updates(&history.txns, key, accesses);
    }
    evidence
}

/// Reports reads that contradict the previous step of their transaction on the same key.
fn check_internal_consistency<'a>(history: &History<'a, Registers>, evidence: &mut Evidence<'a>) {
    for (txn, steps) in history.acknowledged_steps() {
        for (index, step) in steps.iter().enumerate() {
            let Step::Read { key, seen } = step else { continue };
            let expected = match steps[..index].iter().rfind(|previous| previous.key() == key) {
                Some(Step::Read { seen, .. }) => seen.as_ref(),
                Some(Step::Write { value, .. }) => Some(value),
                None => continue,
            };

            if expected != seen.as_ref() {
                // Elle does not check a read that follows a read of null.
                let in_elle = if expected.is_none() { InElle::Missed } else { InElle::Reported };
                let display = |value: Option<&Value>| value.map_or("null".to_owned(), Value::to_string);
                let actual = display(seen.as_ref());
                let expected = display(expected);
                let reader = &history.txns[txn];
                let text = format!(
                    "{reader} read key {key} as {actual}, but its own earlier step left {expected} there"
                );
                evidence.report_with(Kind::Internal, &[txn], text, in_elle);
            }
        }
    }
}

/// Returns for each transaction whether it is known to have taken effect.
/// With [`Rigour::Strict`], an unanswered transaction counts as committed if one of its writes was read.
fn committed_txns(history: &History<'_, Registers>, rigour: Rigour) -> Vec<bool> {
    let mut committed: Vec<bool> = history.txns.iter().map(|txn| txn.status == TxnStatus::Ok).collect();
    if rigour == Rigour::Strict {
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
    txns: &'k [Transaction],
    key: &'a Value,
    accesses: &'k KeyAccesses<'a, Registers>,
    /// Whether each transaction is known to have taken effect.
    committed: &'k [bool],
    rigour: Rigour,
}

impl<'a> RegisterVersions<'a, '_> {
    /// Adds the write-read, write-write and read-write dependencies of this key to `evidence`, and reports
    /// cyclic version orders.
    fn add_links(&self, order: VersionOrder, evidence: &mut Evidence<'a>) {
        let link = |from, dependency, before, after, to| {
            TxnLink::new((from, to), dependency, self.key, (before, after))
        };

        let mut readers_by_version: IndexMap<Option<&'a Value>, Vec<usize>> = IndexMap::default();
        for read in self.accesses.reads.iter().filter(|read| self.is_external(read)) {
            let readers = readers_by_version.entry(read.seen).or_default();
            if readers.last() == Some(&read.txn) {
                continue;
            }

            readers.push(read.txn);
            if let Some(value) = read.seen
                && let Some(writer) = self.writer(value)
            {
                evidence.add_link(link(writer, Dependency::Wr, Some(value), value, read.txn));
            }
        }

        let readers =
            |version: Option<&'a Value>| readers_by_version.get(&version).map_or(&[][..], Vec::as_slice);

        // The initial state, in which the key holds nothing, comes before all versions.
        for (after, to) in self.versions() {
            for reader in readers(None) {
                evidence.add_link(link(*reader, Dependency::Rw, None, after, to));
            }
        }

        match self.rigour {
            // If a transaction read the version that it wrote later, Elle takes that version for its own
            // successor.
            Rigour::Elle => {
                for (value, to) in self.versions().filter(|(value, to)| readers(Some(value)).contains(to)) {
                    for reader in readers(Some(value)) {
                        evidence.add_link(link(*reader, Dependency::Rw, Some(value), value, to));
                    }
                }
            }
            Rigour::Strict => {
                let version =
                    |(value, writer)| Version { value, writer, readers: readers(Some(value)).to_vec() };
                evidence.add_unordered(self.key, self.versions().map(version).collect());
            }
        }

        // A transaction that read one version and then wrote another shows their order.
        for (after, (before, to)) in &self.acyclic_predecessors(evidence).unwrap_or_default() {
            let edge = |from, dependency| link(from, dependency, Some(*before), *after, *to);
            if let Some(writer) = self.writer(before) {
                evidence.add_link(edge(writer, Dependency::Ww));
            }
            for reader in readers(Some(before)) {
                evidence.add_link(edge(*reader, Dependency::Rw));
            }
        }

        let pairs = match order {
            VersionOrder::Data => return,
            VersionOrder::WriteTimes | VersionOrder::AllTimes => {
                let mut versions = Vec::new();
                for (value, writer) in self.versions() {
                    let readers = if order == VersionOrder::AllTimes { readers(Some(value)) } else { &[] };
                    versions.push(VersionTimes::new(self.txns, value, writer, readers));
                }

                if let Some(cycle) = find_contradiction(&mut versions) {
                    return self.report_cycle(&cycle, evidence);
                }
                ordered_pairs(&mut versions)
            }
            VersionOrder::ClientWrites | VersionOrder::ClientUses => {
                let pairs = session_pairs(self.txns, self.version_uses(order));
                if let Some(cycle) = find_cycle(&pairs) {
                    return self.report_cycle(&cycle, evidence);
                }
                pairs
            }
        };

        for OrderedPair { older, newer, newer_writer: to, proof } in pairs {
            let writer = self.writer(older);
            // If the two writers prove the order of the versions, the timeline already links them, so no
            // write-write edge is needed.
            let is_proved_by_writers = writer == Some(proof.earlier_txn) && proof.later_txn == to;
            let proof = (!is_proved_by_writers).then_some(proof);
            let edge = |from, dependency| TxnLink { proof, ..link(from, dependency, Some(older), newer, to) };
            if let Some(writer) = writer.filter(|_| !is_proved_by_writers) {
                evidence.add_link(edge(writer, Dependency::Ww));
            }

            for reader in readers(Some(older)) {
                evidence.add_link(edge(*reader, Dependency::Rw));
            }
        }
    }

    /// Returns whether `read` counts as a read of the store's state, as opposed to the transaction's own
    /// write.
    fn is_external(&self, read: &KeyRead<'a, Registers>) -> bool {
        let writer = || Some(self.accesses.writes.get(read.seen?)?.txn);
        read.is_first_access || (self.rigour == Rigour::Strict && writer() != Some(read.txn))
    }

    /// Returns the reads that are the first access of their transaction to the key.
    fn first_reads(&self) -> impl Iterator<Item = &KeyRead<'a, Registers>> {
        self.accesses.reads.iter().filter(|read| read.is_first_access)
    }

    /// Returns which transactions used which versions. Only [`VersionOrder::ClientUses`] includes reads.
    fn version_uses(&self, order: VersionOrder) -> Vec<VersionUse<'a>> {
        let mut uses = Vec::new();
        // Reads come first, as they show the state before the writes of their transaction.
        for read in self.first_reads().filter(|_| order == VersionOrder::ClientUses) {
            if let Some(value) = read.seen {
                uses.extend(self.writer(value).map(|writer| VersionUse { txn: read.txn, value, writer }));
            }
        }

        for (value, writer) in self.versions() {
            uses.push(VersionUse { txn: writer, value, writer });
        }
        uses
    }

    /// Reports a cycle in the version order. The newer version of each pair is the older version of the next.
    fn report_cycle(&self, pairs: &[OrderedPair<'a>], evidence: &mut Evidence<'a>) {
        let describe_use = |txn: usize, version: &Value| {
            let verb = if self.writer(version) == Some(txn) { "wrote" } else { "read" };
            format!("{}, {verb} {version}", self.txns[txn])
        };

        let mut versions = Vec::new();
        let mut proofs = Vec::new();
        let mut txns = IndexSet::default();
        for OrderedPair { older, newer, proof, .. } in pairs {
            let earlier = proof.earlier_txn;
            let later = proof.later_txn;
            versions.push(older.to_string());
            proofs.push(format!("{}, before {}", describe_use(earlier, older), describe_use(later, newer)));
            txns.insert(earlier);
            txns.insert(later);
        }

        let key = self.key;
        let path = versions.join(" to ");
        let proofs = proofs.join("; ");
        let text =
            format!("key {key} went from {path} and back, but each value was written only once: {proofs}");
        evidence.report(Kind::CyclicVersions, &txns.iter().copied().collect::<Vec<usize>>(), text);
    }

    /// Returns the committed transaction whose last write of the key is `value`.
    fn writer(&self, value: &Value) -> Option<usize> {
        self.accesses.writes.get(value).filter(|write| self.is_installed(write)).map(|write| write.txn)
    }

    /// Returns whether the write created a version: it is the last write of the key in a committed
    /// transaction.
    fn is_installed(&self, write: &KeyWrite) -> bool {
        write.is_last_write && self.committed[write.txn]
    }

    /// Returns each committed version with the index of the transaction that wrote it.
    fn versions(&self) -> impl Iterator<Item = (&'a Value, usize)> {
        let installed = self.accesses.writes.iter().filter(|(_, write)| self.is_installed(write));
        installed.map(|(value, write)| (*value, write.txn))
    }

    /// Maps each version to the version that its writer had read.
    /// Reports a cycle among them to `evidence`, and then returns `None`.
    fn acyclic_predecessors(&self, evidence: &mut Evidence<'a>) -> Option<Predecessors<'a>> {
        let mut first_read_by_txn: IndexMap<usize, &Value> = IndexMap::default();
        for read in self.first_reads() {
            if let Some(value) = read.seen {
                first_read_by_txn.insert(read.txn, value);
            }
        }

        let mut predecessors = Predecessors::default();
        for (after, txn) in self.versions() {
            if let Some(before) = first_read_by_txn.get(&txn).copied()
                && before != after
                && self.txns[txn].status == TxnStatus::Ok
            {
                predecessors.insert(after, (before, txn));
            }
        }

        // Follow the chain of predecessors from each version.
        // A chain that returns to one of its own versions is a cycle.
        let mut acyclic: IndexSet<&Value> = IndexSet::default();
        for start in predecessors.keys() {
            let mut path = IndexSet::<&Value>::default();
            let mut current = *start;
            while !acyclic.contains(current) && path.insert(current) {
                let Some((before, _)) = predecessors.get(current) else { break };
                current = before;
            }

            let has_predecessor = predecessors.contains_key(current);
            if has_predecessor && let Some(cycle_start) = path.get_index_of(current) {
                let mut txns = Vec::new();
                let mut versions = Vec::new();
                for version in &path[cycle_start..] {
                    txns.push(predecessors[*version].1);
                    versions.push(version.to_string());
                }

                versions.reverse();
                let text = format!(
                    "the versions of key {} form a cycle: each of {} was written after the previous one, and the first after the last",
                    self.key,
                    versions.join(", ")
                );
                evidence.report(Kind::CyclicVersions, &txns, text);
                return None;
            }

            for version in &path {
                _ = acyclic.insert(*version);
            }
        }
        Some(predecessors)
    }
}

/// Maps a version to `(previous version, transaction that overwrote it)`.
type Predecessors<'a> = IndexMap<&'a Value, (&'a Value, usize)>;
