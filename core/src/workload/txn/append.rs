//! Lists that transactions append to. A read shows the order of all earlier appends, so the version order of a key is almost fully known.
//!
//! The rules are those of Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations", 2020).
//! This module knows no graph.

use indexmap::{IndexMap, IndexSet};

use super::evidence::{Dependency, Evidence, InElle, Rigour, TxnLink};
use super::history::{History, KeyAccesses, KeyRead, TxnStatus};
use super::kind::Kind;
use super::step::{Step, Store};
use crate::base::hash::BuildWordHasher;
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
    const KEEPS_SELF_LINKS: bool = false;
    const FUTURE_READ_IN_ELLE: InElle = InElle::Reported;
    const INFERS_BEYOND_ELLE: bool = false;
    type Held = Vec<Value>;

    fn written(current: Option<Vec<Value>>, value: Value) -> Vec<Value> {
        let mut list = current.unwrap_or_default();
        list.push(value);
        list
    }

    fn advice(_: &Value) -> &'static str {
        ""
    }

    fn evidence<'a>(history: &History<'a, Lists>, _: Rigour) -> Evidence<'a> {
        let mut evidence = Evidence::default();
        evidence.check_response_steps(history);
        check_internal_consistency(history, &mut evidence);
        for (key, accesses) in &history.keys {
            for read in &accesses.reads {
                let list = read_list(read);
                for (index, value) in list.iter().enumerate() {
                    // Elle looks up the writers of the longest list only. So it crashes on an invented value in that list, and misses any
                    // other.
                    let is_looked_up = || longest_list(accesses).contains(value);
                    let if_invented = || if is_looked_up() { InElle::Crash } else { InElle::Missed };
                    let is_newest = index + 1 == list.len();
                    evidence.check_read(history, (key, accesses), read, (value, is_newest), if_invented);
                }
            }
            let versions = ListVersions::new(accesses);
            versions.check_order(history, key, &mut evidence);
            versions.add_links(history, key, &mut evidence);
            evidence.check_lost_updates(history, key, accesses);
        }
        evidence
    }
}

/// Returns the list that a read shows. A list that was never written is empty.
fn read_list<'a>(read: &KeyRead<'a, Lists>) -> &'a [Value] {
    read.seen.map_or(&[], Vec::as_slice)
}

fn longest_list<'a>(accesses: &KeyAccesses<'a, Lists>) -> &'a [Value] {
    accesses.reads.iter().map(read_list).max_by_key(|list| list.len()).unwrap_or_default()
}

/// The content that a transaction must see in a list: the `prefix` that it last read, if any, followed by the values it `appended` since.
struct ExpectedList<'a> {
    key: &'a Value,
    prefix: Option<&'a [Value]>,
    appended: Vec<&'a Value>,
    /// Whether the previous step on this key read null. Elle then does not check the next read.
    was_null: bool,
}

/// Finds reads that contradict earlier steps of their own transaction.
fn check_internal_consistency<'a>(history: &History<'a, Lists>, evidence: &mut Evidence<'a>) {
    for (txn, transaction) in history.acknowledged_txns() {
        let mut expected: Vec<ExpectedList<'_>> = Vec::new();
        for step in transaction.steps {
            let index =
                expected.iter().position(|expected| expected.key == step.key()).unwrap_or_else(|| {
                    let key = step.key();
                    expected.push(ExpectedList { key, prefix: None, appended: Vec::new(), was_null: false });
                    expected.len() - 1
                });
            let ExpectedList { key, prefix, appended, was_null } = &mut expected[index];
            let in_elle = if *was_null { InElle::Missed } else { InElle::Reported };
            *was_null = matches!(step, Step::Read { seen: None, .. });
            match step {
                Step::Write { value, .. } => appended.push(value),
                Step::Read { seen, .. } => {
                    let seen = seen.as_deref().unwrap_or_default();
                    let is_consistent = match prefix {
                        Some(prefix) => prefix.iter().chain(appended.iter().copied()).eq(seen),
                        None => {
                            let suffix = seen.len().checked_sub(appended.len()).map(|from| &seen[from..]);
                            suffix.is_some_and(|suffix| suffix.iter().eq(appended.iter().copied()))
                        }
                    };
                    if !is_consistent {
                        let text = format!(
                            "{} read key {key} as {seen:?}, which contradicts its own earlier steps",
                            history.describe_transaction(txn)
                        );
                        evidence.report_with(Kind::Internal, &[txn], text, in_elle);
                    }
                    (*prefix, *appended) = (Some(seen), Vec::new());
                }
            }
        }
    }
}

/// The versions of a key, taken from the longest list that was read.
struct ListVersions<'a, 'k> {
    accesses: &'k KeyAccesses<'a, Lists>,
    order: Vec<&'a Value>,
    /// First position of each value in the order.
    indexes: IndexMap<&'a Value, usize, BuildWordHasher>,
    /// Length of the longest prefix of `order` without duplicates.
    distinct_len: usize,
    /// Values that were appended but never read, each with its transaction. They are newer than all values in `order`.
    unread: Vec<(&'a Value, usize)>,
}

impl<'a, 'k> ListVersions<'a, 'k> {
    fn new(accesses: &'k KeyAccesses<'a, Lists>) -> ListVersions<'a, 'k> {
        let order: Vec<&Value> = longest_list(accesses).iter().collect();
        let mut indexes: IndexMap<&Value, usize, BuildWordHasher> = IndexMap::default();
        for (index, value) in order.iter().enumerate() {
            indexes.entry(*value).or_insert(index);
        }
        let distinct_len = distinct_prefix_len(order.iter().copied());
        let unread = accesses.writes.iter().filter(|(value, _)| !indexes.contains_key(*value));
        let unread = unread.map(|(value, write)| (*value, write.txn)).collect();
        ListVersions { accesses, order, indexes, distinct_len, unread }
    }

    /// Checks that all reads of the key are prefixes of each other, and show no duplicates, dirty updates or reordered appends.
    fn check_order(&self, history: &History<'a, Lists>, key: &Value, evidence: &mut Evidence<'a>) {
        let mut reads: Vec<&KeyRead<'a, Lists>> = self.accesses.reads.iter().collect();
        reads.sort_by_key(|read| read_list(read).len());
        let reader = |read: &KeyRead<'_, Lists>| history.describe_transaction(read.txn);
        for pair in reads.windows(2) {
            let [short, long] = [pair[0], pair[1]].map(read_list);
            if !long.starts_with(short) {
                let text = format!(
                    "key {key} was read as {short:?} by {}, and as {long:?} by {}: neither is a prefix of the other",
                    reader(pair[0]),
                    reader(pair[1])
                );
                evidence.report(Kind::IncompatibleOrder, &[pair[0].txn, pair[1].txn], text);
            }
        }
        for read in reads {
            let list = read_list(read);
            let is_prefix = list.iter().eq(self.order.iter().take(list.len()).copied());
            let has_duplicate = if is_prefix {
                list.len() > self.distinct_len
            } else {
                distinct_prefix_len(list.iter()) < list.len()
            };
            if has_duplicate {
                let text =
                    format!("{} read key {key} as {list:?}, which contains an element twice", reader(read));
                evidence.report(Kind::DuplicateElements, &[read.txn], text);
            }
        }
        self.check_dirty_updates(history, key, evidence);
        self.check_append_order(history, key, evidence);
    }

    /// Reports transactions whose appends are in the list in another order than in their steps.
    /// Elle notices this only if some read ends between the two swapped elements.
    fn check_append_order(&self, history: &History<'a, Lists>, key: &Value, evidence: &mut Evidence<'a>) {
        let mut last_writes: IndexMap<usize, (usize, &Value), BuildWordHasher> = IndexMap::default();
        for value in &self.order {
            let Some(write) = self.accesses.writes.get(*value) else { continue };
            if let Some((previous_step, previous_value)) = last_writes.insert(write.txn, (write.step, value))
                && previous_step > write.step
            {
                let text = format!(
                    "{} appended {value} and then {previous_value} to key {key}, but reads show {previous_value} first",
                    history.describe_transaction(write.txn)
                );
                evidence.report_with(Kind::IncompatibleOrder, &[write.txn], text, InElle::Missed);
            }
        }
    }

    /// Reports committed appends that follow an element of a failed transaction.
    fn check_dirty_updates(&self, history: &History<'a, Lists>, key: &Value, evidence: &mut Evidence<'a>) {
        let mut last_failed_append: Option<(&Value, usize)> = None;
        for value in &self.order {
            let Some(write) = self.accesses.writes.get(*value) else { continue };
            match (history.txns[write.txn].status, last_failed_append) {
                (TxnStatus::Info, _) => {}
                (TxnStatus::Fail, _) => last_failed_append = Some((value, write.txn)),
                (TxnStatus::Ok, None) => {}
                (TxnStatus::Ok, Some((dirty, failed_txn))) => {
                    let text = format!(
                        "{} appended {value} to key {key} after {dirty}, which the failed transaction of {} had appended",
                        history.describe_transaction(write.txn),
                        history.describe_transaction(failed_txn)
                    );
                    evidence.report(Kind::DirtyUpdate, &[write.txn, failed_txn], text);
                    last_failed_append = None;
                }
            }
        }
    }

    /// Adds the write-write, read-write and write-read dependencies of key `key` to `evidence`.
    fn add_links(&self, history: &History<'a, Lists>, key: &'a Value, evidence: &mut Evidence<'a>) {
        let writer = |value: &Value| {
            let txn = self.accesses.writes.get(value)?.txn;
            (history.txns[txn].status != TxnStatus::Fail).then_some(txn)
        };
        // Adds an edge from the transaction `from` to the writer of the next element. `length` is the length of the list that `from` wrote
        // or read.
        let mut link_to_next = |from: usize, dependency: Dependency, length: usize| {
            let before = length.checked_sub(1).map(|last| self.order[last]);
            let link =
                |(after, to): (&'a Value, usize)| TxnLink::new((from, to), dependency, key, (before, after));
            match self.order.get(length) {
                Some(next) => {
                    if let Some(to) = writer(next) {
                        evidence.add_link(link((next, to)));
                    }
                }
                None => {
                    let unread = self.unread.iter().filter(|(value, _)| writer(value).is_some());
                    unread.for_each(|next| evidence.add_link(TxnLink { is_unread: true, ..link(*next) }));
                }
            }
        };
        for (index, value) in self.order.iter().enumerate() {
            if let Some(from) = writer(value) {
                link_to_next(from, Dependency::Ww, index + 1);
            }
        }
        for read in &self.accesses.reads {
            match read_list(read).last() {
                None => link_to_next(read.txn, Dependency::Rw, 0),
                Some(last) => {
                    if let Some(i) = self.indexes.get(last) {
                        link_to_next(read.txn, Dependency::Rw, i + 1);
                    }
                }
            }
        }
        for read in &self.accesses.reads {
            if let Some(last) = read_list(read).last()
                && let Some(from) = writer(last)
            {
                evidence.add_link(TxnLink::new((from, read.txn), Dependency::Wr, key, (Some(last), last)));
            }
        }
    }
}

/// Returns the length of the longest prefix without duplicates.
fn distinct_prefix_len<'a>(list: impl Iterator<Item = &'a Value>) -> usize {
    let mut seen: IndexSet<&Value, BuildWordHasher> = IndexSet::default();
    list.take_while(|value| seen.insert(*value)).count()
}
