//! Random histories of stores that keep exactly one consistency model, with failed and unanswered
//! transactions.

use std::collections::BTreeMap;

use super::super::config::Config;
use super::super::draw::TxnKeyPool;
use super::super::kind::TxnOrdering;
use super::super::step::{Step, Store};
use super::{History, entry};
use crate::base::id::ClientId;
use crate::base::rng::Stream;
use crate::base::value::Value;

/// What the reads of a transaction show, apart from its own writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reads {
    /// The state just before its commit.
    Latest,
    /// One earlier state. The transaction fails if a key that it writes has changed since.
    Snapshot,
    /// One earlier state.
    Prefix,
    /// Some earlier state for each read.
    Committed,
    /// Like `Committed`, or a write of a transaction that has not committed.
    Uncommitted,
}

/// What a store guarantees: what reads show, and which order of requests the commits respect.
pub(super) type Guarantee = (Reads, TxnOrdering);

/// The size of a history.
pub(super) struct Size {
    pub(super) config: Config,
    pub(super) txns: u64,
    /// By how many transactions a read or a clock may lag behind.
    pub(super) lag: u64,
}

/// Returns a history of a store with this guarantee.
/// One transaction in ten fails, and one in ten is unanswered.
pub(super) fn history_of<S: Store>(
    (reads, ordering): Guarantee,
    size: &Size,
    stream: &mut Stream,
) -> History<S> {
    let mut keys = TxnKeyPool::new(&size.config);
    let requests: Vec<Vec<Step<S>>> = (0..size.txns).map(|_| keys.draw_txn(stream)).collect();

    // Every content that a key has had, with the transaction that wrote it.
    let mut versions: BTreeMap<Value, Vec<(u64, S::Held)>> = BTreeMap::new();
    let mut timed = Vec::new();
    for (txn, mut steps) in (0..).zip(requests.clone()) {
        let content_before = |key: &Value, end: u64| {
            Some(versions.get(key)?.iter().rfind(|(writer, _)| *writer < end)?.1.clone())
        };

        let begin = txn - stream.below(size.lag + 1).min(txn);
        let mut written: BTreeMap<Value, S::Held> = BTreeMap::new();
        for step in &mut steps {
            match step {
                Step::Write { key, value } => {
                    let content = written.remove(key).or_else(|| content_before(key, txn));
                    written.insert(key.clone(), S::written(content, value.clone()));
                }
                Step::Read { key, seen } if written.contains_key(key) => *seen = written.get(key).cloned(),
                Step::Read { key, seen } => {
                    let end = match reads {
                        Reads::Latest => txn,
                        Reads::Snapshot | Reads::Prefix => begin,
                        Reads::Committed | Reads::Uncommitted => begin + stream.below(txn - begin + 1),
                    };
                    *seen = content_before(key, end);

                    let next = requests.get(txn as usize + 1).into_iter().flatten();
                    if reads == Reads::Uncommitted
                        && let Some(Step::Write { value, .. }) = { next }.find(|other| other.key() == key)
                    {
                        *seen = Some(S::written(content_before(key, txn), value.clone()));
                    }
                }
            }
        }

        let has_changed = |key: &Value| content_before(key, begin) != content_before(key, txn);
        let reads_own_write = |key: &Value| {
            let from_write =
                steps.iter().skip_while(|step| step.key() != key || matches!(step, Step::Read { .. }));
            { from_write }.any(|step| step.key() == key && matches!(step, Step::Read { .. }))
        };

        let has_conflict = match reads {
            Reads::Snapshot => written.keys().any(has_changed),
            // A list that ends with the transaction's own element would show more than the snapshot.
            Reads::Prefix => written.keys().any(|key| has_changed(key) && reads_own_write(key)),
            Reads::Latest | Reads::Committed | Reads::Uncommitted => false,
        };

        let (status, commits) = match stream.below(10) {
            0 => ("info", !has_conflict && stream.below(2) == 0),
            draw if draw == 1 || has_conflict => ("fail", false),
            _ => ("ok", true),
        };

        for (key, content) in written.into_iter().filter(|_| commits) {
            versions.entry(key).or_default().push((txn, content));
        }

        let delay = if ordering == TxnOrdering::Data { stream.below(2 * size.lag + 1) } else { 0 };
        timed.push((begin + delay, txn + delay + stream.below(2), status, steps));
    }

    // Each transaction goes to the first client that is free.
    // In session order, each client has a clock of its own.
    timed.sort_by_key(|(from, ..)| *from);
    let mut history = History::<S>::new();
    let mut clients = Vec::<(u64, u64)>::new();
    for (index, (from, to, status, steps)) in (0..).zip(timed) {
        let client = clients.iter().position(|(busy_until, _)| *busy_until < from).unwrap_or_else(|| {
            clients
                .push((0, if ordering == TxnOrdering::Process { stream.below(2 * size.lag + 1) } else { 0 }));
            clients.len() - 1
        });
        clients[client].0 = to;

        // All times are different.
        let time = |slot: u64, half: u64| (2 * (slot + clients[client].1) + half) * size.txns + index;
        let mut entry = entry(0, (time(from, 0), time(to, 1)), status, steps);
        entry.client = ClientId(client as u32);
        history.push(entry);
    }

    history.sort_by_key(|entry| entry.invoked);
    history
}
