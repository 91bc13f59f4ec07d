//! Lists that transactions append to.
//! A read shows the order of all earlier appends, so the version order of a key is almost fully known.
//!
//! The rules are those of Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
//! Observations", 2020). This module knows no graph.

use super::evidence::{Dependency, Evidence, InElle, Rigour, TxnLink, Version};
use super::history::{History, KeyAccesses, KeyRead, Transaction, TxnStatus};
use super::kind::Kind;
use super::step::{Step, Store};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::value::Value;
use crate::workload::Verdict;

/// Keys that hold lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lists;

impl Store for Lists {
    const NAME: &'static str = "txn-list-append";
    const ABOUT: &'static str =
        "clients read lists and append to them, several in one transaction; all must fit into one order";
    const WRITE: &'static str = "append";
    const WROTE: &'static str = "appended";
    const EMPTY: Verdict = Verdict::Unknown;
    const READS_SHOW_ORDER: bool = true;
    type Held = Vec<Value>;

    fn written(current: Option<Vec<Value>>, value: Value) -> Vec<Value> {
        let mut list = current.unwrap_or_default();
        list.push(value);
        list
    }

    fn may_follow(list: &Vec<Value>, value: &Value) -> bool {
        list.contains(value)
    }

    /// Infers the dependencies between transactions, and the anomalies without a cycle, key by key.
    /// `Rigour::Strict` adds the evidence that Elle leaves out, and needs to know which transactions
    /// committed.
    fn evidence<'a>(history: &History<'a, Lists>, rigour: Rigour) -> Evidence<'a> {
        let committed = match rigour {
            Rigour::Elle => None,
            Rigour::Strict => Some(committed_txns(history)),
        };
        let mut evidence = Evidence::default();
        evidence.check_response_steps(&history.txns);
        check_internal_consistency(history, &mut evidence);

        for (key, accesses) in &history.keys {
            for read in &accesses.reads {
                let list = observed_list(read);
                for (index, value) in list.iter().enumerate() {
                    let is_newest = index + 1 == list.len();
                    evidence.check_read(history, (key, accesses), read, (value, is_newest), || {
                        invention_in_elle(accesses, value)
                    });
                }
            }

            let versions = ListVersions::new(&history.txns, key, accesses);
            versions.check_reads(&mut evidence);
            versions.check_dirty_updates(&mut evidence);
            versions.check_append_order(&mut evidence);
            versions.add_links(&mut evidence);
            if let Some(committed) = &committed {
                versions.add_strict_evidence(committed, &mut evidence);
            }

            evidence.check_lost_updates(&history.txns, key, accesses);
        }
        evidence
    }
}

/// Returns what Elle does about a value that no client wrote. It crashes if the value is in the longest list,
/// and checks no other list for such values.
fn invention_in_elle(accesses: &KeyAccesses<'_, Lists>, value: &Value) -> InElle {
    if longest_list(accesses).contains(value) { InElle::Crash } else { InElle::Missed }
}

/// Returns for each transaction whether it is known to have taken effect: it was acknowledged, or it is
/// unanswered and a read shows it.
fn committed_txns(history: &History<'_, Lists>) -> Vec<bool> {
    let mut committed: Vec<bool> = history.txns.iter().map(|txn| txn.status == TxnStatus::Ok).collect();
    for accesses in history.keys.values() {
        for value in longest_list(accesses) {
            if let Some(write) = accesses.writes.get(value)
                && history.txns[write.txn].status == TxnStatus::Info
            {
                committed[write.txn] = true;
            }
        }
    }
    committed
}

/// Returns the list that a read shows. A list that was never written is empty.
fn observed_list<'a>(read: &KeyRead<'a, Lists>) -> &'a [Value] {
    read.seen.map_or(&[], Vec::as_slice)
}

fn longest_list<'a>(accesses: &KeyAccesses<'a, Lists>) -> &'a [Value] {
    accesses.reads.iter().map(observed_list).max_by_key(|list| list.len()).unwrap_or_default()
}

/// The content that a transaction must see in a list: the `prefix` from its last read, if any, followed by
/// the values `appended` since.
struct ExpectedList<'a> {
    key: &'a Value,
    prefix: Option<&'a [Value]>,
    appended: Vec<&'a Value>,
    /// Whether the previous step on this key read null. Elle then does not check the next read.
    was_null: bool,
}

impl ExpectedList<'_> {
    /// Returns whether a read may show the list `seen`: it must end with the transaction's own new appends.
    /// If the transaction has read the key before, the part in front of them must be what it read then.
    fn allows(&self, seen: &[Value]) -> bool {
        let Some(prefix_len) = seen.len().checked_sub(self.appended.len()) else { return false };
        let (seen_prefix, seen_suffix) = seen.split_at(prefix_len);
        self.prefix.is_none_or(|prefix| prefix == seen_prefix)
            && seen_suffix.iter().eq(self.appended.iter().copied())
    }
}

/// Reports reads that contradict earlier steps of their own transaction.
fn check_internal_consistency<'a>(history: &History<'a, Lists>, evidence: &mut Evidence<'a>) {
    for (txn, steps) in history.acknowledged_steps() {
        let mut lists: Vec<ExpectedList<'_>> = Vec::new();
        for step in steps {
            let key = step.key();
            let index = lists.iter().position(|list| list.key == key).unwrap_or(lists.len());
            if index == lists.len() {
                lists.push(ExpectedList { key, prefix: None, appended: Vec::new(), was_null: false });
            }
            let expected = &mut lists[index];

            match step {
                Step::Write { value, .. } => expected.appended.push(value),
                Step::Read { seen, .. } => {
                    let seen = seen.as_deref().unwrap_or_default();
                    if !expected.allows(seen) {
                        let reader = &history.txns[txn];
                        let text = format!(
                            "{reader} read key {} as {seen:?}, which contradicts its own earlier steps",
                            expected.key
                        );
                        // Elle does not check a read that directly follows a read of null in this key.
                        let in_elle = if expected.was_null { InElle::Missed } else { InElle::Reported };
                        evidence.report_with(Kind::Internal, &[txn], text, in_elle);
                    }

                    expected.prefix = Some(seen);
                    expected.appended.clear();
                }
            }
            expected.was_null = matches!(step, Step::Read { seen: None, .. });
        }
    }
}

/// The versions of a key, taken from the longest list that was read.
struct ListVersions<'a, 'k> {
    txns: &'k [Transaction],
    key: &'a Value,
    accesses: &'k KeyAccesses<'a, Lists>,
    /// The longest list that was read.
    order: &'a [Value],
    /// First position of each value in `order`.
    indexes: IndexMap<&'a Value, usize>,
    /// Values that were appended but never read, each with its transaction.
    /// They are newer than all values in `order`.
    unread: Vec<(&'a Value, usize)>,
}

impl<'a, 'k> ListVersions<'a, 'k> {
    /// Takes the order of a key's versions from the longest list that was read, and lists the unread appends.
    fn new(
        txns: &'k [Transaction],
        key: &'a Value,
        accesses: &'k KeyAccesses<'a, Lists>,
    ) -> ListVersions<'a, 'k> {
        let order = longest_list(accesses);
        let mut indexes: IndexMap<&Value, usize> = IndexMap::default();
        for (index, value) in order.iter().enumerate() {
            indexes.entry(value).or_insert(index);
        }

        let mut unread = Vec::new();
        for (value, write) in &accesses.writes {
            if !indexes.contains_key(*value) {
                unread.push((*value, write.txn));
            }
        }
        ListVersions { txns, key, accesses, order, indexes, unread }
    }

    /// Checks that the lists that were read are prefixes of each other, and contain no duplicates.
    fn check_reads(&self, evidence: &mut Evidence<'a>) {
        let ListVersions { txns, key, .. } = self;
        let mut reads: Vec<&KeyRead<'a, Lists>> = self.accesses.reads.iter().collect();
        reads.sort_by_key(|read| observed_list(read).len());
        for pair in reads.windows(2) {
            let shorter = observed_list(pair[0]);
            let longer = observed_list(pair[1]);
            if !longer.starts_with(shorter) {
                let text = format!(
                    "key {key} was read as {shorter:?} by {}, and as {longer:?} by {}: neither is a prefix of the other",
                    txns[pair[0].txn], txns[pair[1].txn]
                );
                evidence.report(Kind::IncompatibleOrder, &[pair[0].txn, pair[1].txn], text);

                let longest = reads[reads.len() - 1];
                evidence.order_sources.insert(self.key, longest.txn);
            }
        }

        // Most lists are prefixes of the longest one, so one scan of it serves them all.
        let order_distinct_len = distinct_prefix_len(self.order);
        for read in reads {
            let list = observed_list(read);
            let reader = &txns[read.txn];
            let distinct_len =
                if self.order.starts_with(list) { order_distinct_len } else { distinct_prefix_len(list) };

            if distinct_len < list.len() {
                let text = format!("{reader} read key {key} as {list:?}, which contains an element twice");
                evidence.report(Kind::DuplicateElements, &[read.txn], text);
            }
        }
    }

    /// Reports transactions whose appends are in the list in another order than in their steps.
    /// Elle notices this only if some read shows the first of the two swapped elements without the second.
    fn check_append_order(&self, evidence: &mut Evidence<'a>) {
        // For each transaction, the step and the value of its latest append so far.
        let mut last_appends: IndexMap<usize, (usize, &Value)> = IndexMap::default();
        for value in self.order {
            let Some(write) = self.accesses.writes.get(value) else { continue };
            if let Some((previous_step, previous_value)) = last_appends.insert(write.txn, (write.step, value))
                && previous_step > write.step
            {
                let text = format!(
                    "{} appended {value} and then {previous_value} to key {}, but reads show {previous_value} first",
                    self.txns[write.txn], self.key
                );
                evidence.report_with(Kind::IncompatibleOrder, &[write.txn], text, InElle::Missed);
                evidence.add_revealing_read(self.key, value);
            }
        }
    }

    /// Reports acknowledged appends that follow an element of a failed transaction.
    /// Only the first acknowledged append after such an element is reported.
    fn check_dirty_updates(&self, evidence: &mut Evidence<'a>) {
        let mut last_failed_append: Option<(&Value, usize)> = None;
        for value in self.order {
            let Some(write) = self.accesses.writes.get(value) else { continue };
            match (self.txns[write.txn].status, last_failed_append) {
                (TxnStatus::Info, _) | (TxnStatus::Ok, None) => {}
                (TxnStatus::Fail, _) => last_failed_append = Some((value, write.txn)),
                (TxnStatus::Ok, Some((dirty_value, failed_txn))) => {
                    let text = format!(
                        "{} appended {value} to key {} after {dirty_value}, which the failed transaction of {} had appended",
                        self.txns[write.txn], self.key, self.txns[failed_txn]
                    );
                    evidence.report(Kind::DirtyUpdate, &[write.txn, failed_txn], text);
                    evidence.add_revealing_read(self.key, value);
                    last_failed_append = None;
                }
            }
        }
    }

    /// Adds two kinds of evidence that Elle leaves out.
    /// `committed` says for each transaction whether it is known to have taken effect.
    fn add_strict_evidence(&self, committed: &[bool], evidence: &mut Evidence<'a>) {
        let writes = &self.accesses.writes;
        // Committed appends that no read shows still have some order, which the search must find.
        let mut versions = Vec::new();
        for (value, writer) in self.unread.iter().copied() {
            if committed[writer] && writes[value].is_last_write {
                versions.push(Version { value, writer, readers: Vec::new() });
            }
        }
        evidence.add_unordered(self.key, versions);

        // A read may end with the reader's own appends. It then depends on the writer of the newest element
        // that another transaction appended.
        for read in self.accesses.reads.iter().filter(|read| !read.is_first_access) {
            for element in observed_list(read).iter().rev() {
                if let Some((value, write)) = writes.get_key_value(element)
                    && write.txn != read.txn
                {
                    let txns = (write.txn, read.txn);
                    evidence.add_link(TxnLink::new(txns, Dependency::Wr, self.key, (Some(value), value)));
                    break;
                }
            }
        }
    }

    /// Adds the write-write, read-write and write-read dependencies of this key to `evidence`.
    fn add_links(&self, evidence: &mut Evidence<'a>) {
        // The writer of each element comes before the writer of the next.
        for (index, value) in self.order.iter().enumerate() {
            if let Some(from) = self.writer(value) {
                self.link_to_next_writer(from, Dependency::Ww, index + 1, evidence);
            }
        }

        // A reader comes before the writer of the first element that it did not see. That element is unknown
        // if the read ends with one that the longest list lacks.
        for read in &self.accesses.reads {
            let first_unseen = match observed_list(read).last() {
                None => Some(0),
                Some(last) => self.indexes.get(last).map(|index| index + 1),
            };
            if let Some(index) = first_unseen {
                self.link_to_next_writer(read.txn, Dependency::Rw, index, evidence);
            }
        }

        // A reader comes after the writer of the last element that it saw.
        for read in &self.accesses.reads {
            if let Some(last) = observed_list(read).last()
                && let Some(from) = self.writer(last)
            {
                let txns = (from, read.txn);
                evidence.add_link(TxnLink::new(txns, Dependency::Wr, self.key, (Some(last), last)));
            }
        }
    }

    /// Adds an edge from the transaction `from` to the writer of the element after the first `length`
    /// elements.
    /// `from` wrote the last of these elements, or read them all. If the longest list has no further element,
    /// every unread append is newer, so each of their writers gets an edge. Failed writers get none.
    fn link_to_next_writer(
        &self,
        from: usize,
        dependency: Dependency,
        length: usize,
        evidence: &mut Evidence<'a>,
    ) {
        let before = self.order[..length].last();
        if let Some(after) = self.order.get(length) {
            if let Some(to) = self.writer(after) {
                evidence.add_link(TxnLink::new((from, to), dependency, self.key, (before, after)));
            }
            return;
        }

        for &(after, to) in &self.unread {
            if self.writer(after).is_some() {
                let link = TxnLink::new((from, to), dependency, self.key, (before, after));
                evidence.add_link(TxnLink { is_unread: true, ..link });
            }
        }
    }

    /// Returns the transaction that appended `value`, unless it failed.
    fn writer(&self, value: &Value) -> Option<usize> {
        let txn = self.accesses.writes.get(value)?.txn;
        if self.txns[txn].status == TxnStatus::Fail { None } else { Some(txn) }
    }
}

/// Returns the length of the longest prefix without duplicates.
fn distinct_prefix_len(list: &[Value]) -> usize {
    let mut seen: IndexSet<&Value> = IndexSet::default();
    list.iter().take_while(|value| seen.insert(*value)).count()
}
