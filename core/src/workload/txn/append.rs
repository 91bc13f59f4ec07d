//! Lists that transactions append to. A list shows the order of its writes, so nearly all versions of a key are known.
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
        check_internal(history, &mut evidence);
        for (name, key) in &history.keys {
            for read in &key.reads {
                let list = read_list(read);
                for (index, value) in list.iter().enumerate() {
                    // Elle crashes on an invented value only if it is in the longest list, whose writers Elle looks up.
                    let is_looked_up = || longest_list(key).contains(value);
                    let if_invented = || if is_looked_up() { InElle::Crash } else { InElle::Missed };
                    let value = (value, index + 1 == list.len());
                    evidence.check_writer(history, (name, key), read, value, if_invented);
                }
            }
            let versions = ListVersions::new(key);
            versions.check_order(history, name, &mut evidence);
            versions.add_links(history, name, &mut evidence);
            evidence.check_lost_updates(history, name, key);
        }
        evidence
    }
}

/// Returns the list that a read shows. A list that was never written is empty.
fn read_list<'a>(read: &KeyRead<'a, Lists>) -> &'a [Value] {
    read.seen.map_or(&[], Vec::as_slice)
}

fn longest_list<'a>(key: &KeyAccesses<'a, Lists>) -> &'a [Value] {
    key.reads.iter().map(read_list).max_by_key(|list| list.len()).unwrap_or_default()
}

/// What a transaction's own steps imply about a list: the `prefix` that it last read, if any, followed by what it `appended` since.
struct ExpectedList<'a> {
    key: &'a Value,
    prefix: Option<&'a [Value]>,
    appended: Vec<&'a Value>,
    /// Whether the previous step on this key read null. Elle then does not check the next read.
    was_null: bool,
}

/// Finds reads that contradict earlier steps of their own transaction.
fn check_internal<'a>(history: &History<'a, Lists>, evidence: &mut Evidence<'a>) {
    for (txn, transaction) in
        history.txns.iter().enumerate().filter(|(_, transaction)| transaction.status == TxnStatus::Ok)
    {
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
    key: &'k KeyAccesses<'a, Lists>,
    order: Vec<&'a Value>,
    /// First position of each value in the order.
    indexes: IndexMap<&'a Value, usize, BuildWordHasher>,
    /// Length of the longest prefix of `order` without duplicates.
    distinct_len: usize,
    /// Values that were appended but never read, with their transactions. They come after all values of the order.
    unread: Vec<(&'a Value, usize)>,
}

impl<'a, 'k> ListVersions<'a, 'k> {
    fn new(key: &'k KeyAccesses<'a, Lists>) -> ListVersions<'a, 'k> {
        let order: Vec<&Value> = longest_list(key).iter().collect();
        let mut indexes: IndexMap<&Value, usize, BuildWordHasher> = IndexMap::default();
        for (index, value) in order.iter().enumerate() {
            indexes.entry(*value).or_insert(index);
        }
        let distinct_len = distinct_prefix_len(order.iter().copied());
        let unread = key.writes.iter().filter(|(value, _)| !indexes.contains_key(*value));
        let unread = unread.map(|(value, write)| (*value, write.txn)).collect();
        ListVersions { key, order, indexes, distinct_len, unread }
    }

    /// Checks that the reads of key `name` are prefixes of each other, without duplicates, dirty updates or reordered appends.
    fn check_order(&self, history: &History<'a, Lists>, name: &Value, evidence: &mut Evidence<'a>) {
        let mut reads: Vec<&KeyRead<'a, Lists>> = self.key.reads.iter().collect();
        reads.sort_by_key(|read| read_list(read).len());
        let reader = |read: &KeyRead<'_, Lists>| history.describe_transaction(read.txn);
        for pair in reads.windows(2) {
            let [short, long] = [pair[0], pair[1]].map(read_list);
            if !long.starts_with(short) {
                let text = format!(
                    "key {name} was read as {short:?} by {}, and as {long:?} by {}: neither is a prefix of the other",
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
                    format!("{} read key {name} as {list:?}, which contains an element twice", reader(read));
                evidence.report(Kind::DuplicateElements, &[read.txn], text);
            }
        }
        self.check_dirty_updates(history, name, evidence);
        self.check_append_order(history, name, evidence);
    }

    /// Reports transactions whose appends appear in the list out of step order. Elle notices this only if a list that was read ends
    /// between the swapped elements.
    fn check_append_order(&self, history: &History<'a, Lists>, name: &Value, evidence: &mut Evidence<'a>) {
        let mut last_writes: IndexMap<usize, (usize, &Value), BuildWordHasher> = IndexMap::default();
        for value in &self.order {
            let Some(write) = self.key.writes.get(*value) else { continue };
            if let Some((step, before)) = last_writes.insert(write.txn, (write.step, value))
                && step > write.step
            {
                let text = format!(
                    "{} appended {value} and then {before} to key {name}, but reads show {before} first",
                    history.describe_transaction(write.txn)
                );
                evidence.report_with(Kind::IncompatibleOrder, &[write.txn], text, InElle::Missed);
            }
        }
    }

    /// Reports committed appends that follow an element of a failed transaction.
    fn check_dirty_updates(&self, history: &History<'a, Lists>, name: &Value, evidence: &mut Evidence<'a>) {
        let mut failed: Option<(&Value, usize)> = None;
        for value in &self.order {
            let Some(write) = self.key.writes.get(*value) else { continue };
            match (history.txns[write.txn].status, failed) {
                (TxnStatus::Info, _) => {}
                (TxnStatus::Fail, _) => failed = Some((value, write.txn)),
                (TxnStatus::Ok, None) => {}
                (TxnStatus::Ok, Some((dirty, failed_txn))) => {
                    let text = format!(
                        "{} appended {value} to key {name} after {dirty}, which the failed transaction of {} had appended",
                        history.describe_transaction(write.txn),
                        history.describe_transaction(failed_txn)
                    );
                    evidence.report(Kind::DirtyUpdate, &[write.txn, failed_txn], text);
                    failed = None;
                }
            }
        }
    }

    /// Adds the write-write, read-write and write-read dependencies of key `name` to `evidence`.
    fn add_links(&self, history: &History<'a, Lists>, name: &'a Value, evidence: &mut Evidence<'a>) {
        let writer = |value: &Value| {
            let txn = self.key.writes.get(value)?.txn;
            (history.txns[txn].status != TxnStatus::Fail).then_some(txn)
        };
        // Adds an edge from `from`, which wrote or read the list at `length` elements, to the writer of the next element.
        let mut link_to_next = |from: usize, dependency: Dependency, length: usize| {
            let before = length.checked_sub(1).map(|last| self.order[last]);
            let link =
                |(after, to): (&'a Value, usize)| TxnLink::new((from, to), dependency, name, (before, after));
            match self.order.get(length) {
                Some(next) => {
                    writer(next).into_iter().for_each(|to| evidence.add_link(link((next, to))));
                }
                None => {
                    let unread = self.unread.iter().filter(|(value, _)| writer(value).is_some());
                    unread.for_each(|next| evidence.add_link(TxnLink { is_unread: true, ..link(*next) }));
                }
            }
        };
        for (index, value) in self.order.iter().enumerate() {
            writer(value).into_iter().for_each(|from| link_to_next(from, Dependency::Ww, index + 1));
        }
        for read in &self.key.reads {
            match read_list(read).last() {
                None => link_to_next(read.txn, Dependency::Rw, 0),
                Some(last) => {
                    if let Some(i) = self.indexes.get(last) {
                        link_to_next(read.txn, Dependency::Rw, i + 1);
                    }
                }
            }
        }
        for read in &self.key.reads {
            if let Some(last) = read_list(read).last()
                && let Some(from) = writer(last)
            {
                evidence.add_link(TxnLink::new((from, read.txn), Dependency::Wr, name, (Some(last), last)));
            }
        }
    }
}

/// Returns the length of the longest prefix without duplicates.
fn distinct_prefix_len<'a>(list: impl Iterator<Item = &'a Value>) -> usize {
    let mut seen: IndexSet<&Value, BuildWordHasher> = IndexSet::default();
    list.take_while(|value| seen.insert(*value)).count()
}
