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
                let actual = format_or_null(seen.as_ref());
                let expected = format_or_null(expected);
                let reader = &history.txns[txn];
                let text = format!(
                    "{reader} read key {key} as {actual}, but its own earlier step left {expected} there"
                );
                evidence.report_with(Kind::Internal, &[txn], text, in_elle);
            }
        }
    }
}

fn format_or_null(value: Option<&Value>) -> String {
    value.map_or("null".to_owned(), Value::to_string)
}

/// Returns for each transaction whether it is known to have taken effect.
/// With [`Rigour::Strict`], an unanswered transaction counts as committed if one of its writes was read.
fn committed_txns(history: &History<'_, Registers>, rigour: Rigour) -> Vec<bool> {
    let mut committed: Vec<bool> = history.txns.iter().map(|txn| txn.status == TxnStatus::Ok).collect();
    if rigour == Rigour::Strict {
        for accesses in history.keys.values() {
            for value in accesses.reads.iter().filter_map(|read| read.seen) {
                if let Some(write) = accesses.writes.get(value)
                    && history.txns[write.txn].status == TxnStatus::Info
                {
                    committed[write.txn] = true;
                }
            }
        }
    }
    committed
}

/// The transactions that read each version of a key. `None` stands for the initial state.
#[derive(Default)]
struct ReadersByVersion<'a>(IndexMap<Option<&'a Value>, Vec<usize>>);

impl<'a> ReadersByVersion<'a> {
    /// Records a reader, and returns whether it is new. Readers must be added in ascending order.
    fn add(&mut self, version: Option<&'a Value>, txn: usize) -> bool {
        let readers = self.0.entry(version).or_default();
        let is_new = readers.last() != Some(&txn);
        if is_new {
            readers.push(txn);
        }
        is_new
    }

    fn of(&self, version: Option<&'a Value>) -> &[usize] {
        self.0.get(&version).map_or(&[], Vec::as_slice)
    }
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
        let readers = self.link_writers_to_readers(evidence);

        // The initial state, in which the key holds nothing, comes before all versions.
        for (after, to) in self.versions() {
            for &reader in readers.of(None) {
                evidence.add_link(TxnLink::new((reader, to), Dependency::Rw, self.key, (None, after)));
            }
        }

        match self.rigour {
            Rigour::Elle => self.link_future_reads(&readers, evidence),
            Rigour::Strict => self.add_unordered_versions(&readers, evidence),
        }
        self.link_predecessors(&readers, evidence);

        let pairs = match order {
            VersionOrder::Data => return,
            VersionOrder::WriteTimes | VersionOrder::AllTimes => {
                self.order_by_time(order, &readers, evidence)
            }
            VersionOrder::ClientWrites | VersionOrder::ClientUses => self.order_by_session(order, evidence),
        };
        for pair in pairs {
            self.link_ordered_pair(pair, &readers, evidence);
        }
    }

    /// Adds the write-read dependencies, and returns the readers of each version.
    fn link_writers_to_readers(&self, evidence: &mut Evidence<'a>) -> ReadersByVersion<'a> {
        let mut readers = ReadersByVersion::default();
        for read in self.accesses.reads.iter().filter(|read| self.is_external(read)) {
            let is_new = readers.add(read.seen, read.txn);
            if is_new
                && let Some(value) = read.seen
                && let Some(writer) = self.writer(value)
            {
                let txns = (writer, read.txn);
                evidence.add_link(TxnLink::new(txns, Dependency::Wr, self.key, (Some(value), value)));
            }
        }
        readers
    }

    /// Imitates Elle for a transaction that read a version before it wrote that same version.
    /// The version then counts as its own successor, so each of its readers gets an anti-dependency to its
    /// writer.
    fn link_future_reads(&self, readers: &ReadersByVersion<'a>, evidence: &mut Evidence<'a>) {
        for (value, writer) in self.versions() {
            let readers = readers.of(Some(value));
            if !readers.contains(&writer) {
                continue;
            }
            for &reader in readers {
                let txns = (reader, writer);
                evidence.add_link(TxnLink::new(txns, Dependency::Rw, self.key, (Some(value), value)));
            }
        }
    }

    /// Adds all versions with their readers, for the search for an order.
    fn add_unordered_versions(&self, readers: &ReadersByVersion<'a>, evidence: &mut Evidence<'a>) {
        let mut versions = Vec::new();
        for (value, writer) in self.versions() {
            versions.push(Version { value, writer, readers: readers.of(Some(value)).to_vec() });
        }
        evidence.add_unordered(self.key, versions);
    }

    /// Adds the dependencies that follow from transactions which read one version and then wrote another.
    /// If these versions form a cycle, reports it instead.
    fn link_predecessors(&self, readers: &ReadersByVersion<'a>, evidence: &mut Evidence<'a>) {
        let predecessors = self.predecessors();
        if let Some(cycle) = find_predecessor_cycle(&predecessors) {
            self.report_predecessor_cycle(&cycle, &predecessors, evidence);
            return;
        }

        for (&after, &(before, to)) in &predecessors {
            let versions = (Some(before), after);
            if let Some(writer) = self.writer(before) {
                evidence.add_link(TxnLink::new((writer, to), Dependency::Ww, self.key, versions));
            }
            for &reader in readers.of(Some(before)) {
                evidence.add_link(TxnLink::new((reader, to), Dependency::Rw, self.key, versions));
            }
        }
    }

    /// Returns the pairs of versions that real time orders. If they form a cycle, reports it instead.
    fn order_by_time(
        &self,
        order: VersionOrder,
        readers: &ReadersByVersion<'a>,
        evidence: &mut Evidence<'a>,
    ) -> Vec<OrderedPair<'a>> {
        let mut versions = Vec::new();
        for (value, writer) in self.versions() {
            let readers = if order == VersionOrder::AllTimes { readers.of(Some(value)) } else { &[] };
            versions.push(VersionTimes::new(self.txns, value, writer, readers));
        }

        if let Some(cycle) = find_contradiction(&mut versions) {
            self.report_cycle(&cycle, evidence);
            return Vec::new();
        }
        ordered_pairs(&mut versions)
    }

    /// Returns the pairs of versions that sessions order. If they form a cycle, reports it instead.
    fn order_by_session(&self, order: VersionOrder, evidence: &mut Evidence<'a>) -> Vec<OrderedPair<'a>> {
        let pairs = session_pairs(self.txns, self.version_uses(order));
        if let Some(cycle) = find_cycle(&pairs) {
            self.report_cycle(&cycle, evidence);
            return Vec::new();
        }
        pairs
    }

    /// Adds edges from the writer and the readers of the older version to the writer of the newer one.
    fn link_ordered_pair(
        &self,
        pair: OrderedPair<'a>,
        readers: &ReadersByVersion<'a>,
        evidence: &mut Evidence<'a>,
    ) {
        let OrderedPair { older, newer, newer_writer: to, proof } = pair;
        let versions = (Some(older), newer);
        let older_writer = self.writer(older);

        // If the two writers prove the order of the versions, the timeline already links them, so no
        // write-write edge is needed.
        let is_proved_by_writers = older_writer == Some(proof.earlier_txn) && proof.later_txn == to;
        let proof = if is_proved_by_writers { None } else { Some(proof) };
        if !is_proved_by_writers && let Some(writer) = older_writer {
            let link = TxnLink::new((writer, to), Dependency::Ww, self.key, versions);
            evidence.add_link(TxnLink { proof, ..link });
        }

        for &reader in readers.of(Some(older)) {
            let link = TxnLink::new((reader, to), Dependency::Rw, self.key, versions);
            evidence.add_link(TxnLink { proof, ..link });
        }
    }

    /// Returns whether `read` counts as a read of the store's state, as opposed to the transaction's own
    /// write.
    /// A transaction's first access to the key always counts. Elle counts no later read; the strict rules
    /// count those that do not show a write of the same transaction.
    fn is_external(&self, read: &KeyRead<'a, Registers>) -> bool {
        if read.is_first_access {
            return true;
        }
        if self.rigour == Rigour::Elle {
            return false;
        }
        let write = read.seen.and_then(|value| self.accesses.writes.get(value));
        write.is_none_or(|write| write.txn != read.txn)
    }

    /// Returns the reads that are the first access of their transaction to the key.
    fn first_reads(&self) -> impl Iterator<Item = &KeyRead<'a, Registers>> {
        self.accesses.reads.iter().filter(|read| read.is_first_access)
    }

    /// Returns which transactions used which versions. Only [`VersionOrder::ClientUses`] includes reads.
    fn version_uses(&self, order: VersionOrder) -> Vec<VersionUse<'a>> {
        let mut uses = Vec::new();
        // Reads come first, as they show the state before the writes of their transaction.
        if order == VersionOrder::ClientUses {
            for read in self.first_reads() {
                if let Some(value) = read.seen
                    && let Some(writer) = self.writer(value)
                {
                    uses.push(VersionUse { txn: read.txn, value, writer });
                }
            }
        }

        for (value, writer) in self.versions() {
            uses.push(VersionUse { txn: writer, value, writer });
        }
        uses
    }

    /// Reports a cycle in the version order. The newer version of each pair is the older version of the next.
    fn report_cycle(&self, pairs: &[OrderedPair<'a>], evidence: &mut Evidence<'a>) {
        let mut versions = Vec::new();
        let mut proofs = Vec::new();
        let mut txns = IndexSet::default();
        for OrderedPair { older, newer, proof, .. } in pairs {
            let earlier = proof.earlier_txn;
            let later = proof.later_txn;
            versions.push(older.to_string());
            let older_use = self.describe_use(earlier, older);
            let newer_use = self.describe_use(later, newer);
            proofs.push(format!("{older_use}, before {newer_use}"));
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

    /// Says that a transaction wrote or read a version.
    fn describe_use(&self, txn: usize, version: &Value) -> String {
        let verb = if self.writer(version) == Some(txn) { "wrote" } else { "read" };
        format!("{}, {verb} {version}", self.txns[txn])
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

    /// Maps each version to the version that its writer had read, and to that writer.
    /// The read must be the writer's first access to the key, and show another value than null or the written
    /// one. Only acknowledged writers count.
    fn predecessors(&self) -> Predecessors<'a> {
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
        predecessors
    }

    /// Reports versions that form a cycle because each was written after a read of another.
    /// `cycle` lists them from newer to older: the writer of each version had read the next one in the list.
    fn report_predecessor_cycle(
        &self,
        cycle: &[&'a Value],
        predecessors: &Predecessors<'a>,
        evidence: &mut Evidence<'a>,
    ) {
        let mut writers = Vec::new();
        for version in cycle {
            let (_, writer) = predecessors[*version];
            writers.push(writer);
        }

        let oldest_first: Vec<String> = cycle.iter().rev().map(|version| version.to_string()).collect();
        let text = format!(
            "the versions of key {} form a cycle: each of {} was written after the previous one, and the first after the last",
            self.key,
            oldest_first.join(", ")
        );
        evidence.report(Kind::CyclicVersions, &writers, text);
    }
}

/// Follows the chain of predecessors from each version. If a chain returns to one of its own versions,
/// returns the versions of that cycle.
fn find_predecessor_cycle<'a>(predecessors: &Predecessors<'a>) -> Option<Vec<&'a Value>> {
    let mut acyclic: IndexSet<&Value> = IndexSet::default();
    for start in predecessors.keys() {
        let mut path = IndexSet::<&Value>::default();
        let mut current = *start;
        while !acyclic.contains(current)
            && let Some((before, _)) = predecessors.get(current)
        {
            let (position, is_new) = path.insert_full(current);
            if !is_new {
                return Some(path.into_iter().skip(position).collect());
            }
            current = before;
        }
        acyclic.extend(path);
    }
    None
}

/// Maps a version to `(previous version, transaction that overwrote it)`.
type Predecessors<'a> = IndexMap<&'a Value, (&'a Value, usize)>;
