//! Cites the transactions that prove an anomaly: those that have it, and the reads that reveal it.

use super::evidence::{Anomaly, Witness};
use super::history::{History, TxnStatus};
use super::kind::Kind;
use super::step::{Step, Store};
use crate::base::value::{Value, mentions};
use crate::workload::evidence::Proof;
use crate::workload::{Citation, HistoryIndex};

/// Cites the transactions that have an anomaly, and those that show it.
pub(super) fn cite<S: Store>(history: &History<'_, S>, anomaly: &Anomaly) -> Citation {
    // The offending transaction is the one that shows the anomaly. If only several together show it, it is
    // the one that was acknowledged last.
    let (members, offending) = match anomaly.kind {
        // Any two of the updates prove it.
        Kind::LostUpdate => (&anomaly.txns[..2], last_acknowledged(history, &anomaly.txns[..2])),
        Kind::Cycle(..) | Kind::CyclicVersions | Kind::IncompatibleOrder => {
            (&anomaly.txns[..], last_acknowledged(history, &anomaly.txns))
        }
        Kind::OtherSteps
        | Kind::Invented
        | Kind::Internal
        | Kind::DuplicateElements
        | Kind::FutureRead
        | Kind::G1a
        | Kind::G1b
        | Kind::DirtyUpdate => (&anomaly.txns[..], anomaly.txns[0]),
    };

    let mut cited = members.to_vec();
    for witness in &anomaly.witnesses {
        if let Some(txn) = find_witness(history, witness, &cited) {
            cited.push(txn);
        }
    }

    // Only a read shows that a transaction without an answer took effect.
    for &txn in members {
        if history.txns[txn].status == TxnStatus::Info
            && let Some(reader) = find_reader_of_txn(history, txn, &cited)
        {
            cited.push(reader);
        }
    }

    let citation = Citation::of(history.txns[offending].invoked).with_all(invocations(history, &cited));
    match &anomaly.cycle {
        Some(cycle) => citation.with_proof(Proof::Cycle(cycle.clone()), invocations(history, members)),
        None => citation,
    }
}

/// Returns the transaction that a witness stands for: the named one, the writer of a value, or a reader of
/// it.
/// A reader among `cited` is preferred. Returns `None` if there is no such transaction.
///
/// Reads prove the order of a list's versions, and writes that of a register's. So the result is also `None`
/// for a write to a list, and for a read of a register.
fn find_witness<S: Store>(history: &History<'_, S>, witness: &Witness, cited: &[usize]) -> Option<usize> {
    match witness {
        Witness::Txn(txn) => Some(*txn),
        Witness::Write(key, value) if !S::READS_SHOW_ORDER => {
            history.keys[key].writes.get(value).map(|write| write.txn)
        }
        Witness::Read(key, value) if S::READS_SHOW_ORDER => first_reader(history, key, value, cited),
        Witness::Write(..) | Witness::Read(..) => None,
    }
}

/// Returns a transaction that read a write of `writer`: one of `cited` if possible, otherwise the first to
/// end.
fn find_reader_of_txn<S: Store>(history: &History<'_, S>, writer: usize, cited: &[usize]) -> Option<usize> {
    let readers = history.steps[writer].iter().filter_map(|step| match step {
        Step::Write { key, value } => first_reader(history, key, value, cited),
        Step::Read { .. } => None,
    });
    readers.min_by_key(|reader| (!cited.contains(reader), history.txns[*reader].completed))
}

fn invocations<S: Store>(history: &History<'_, S>, txns: &[usize]) -> Vec<HistoryIndex> {
    txns.iter().map(|txn| history.txns[*txn].invoked).collect()
}

/// Cites the first two transactions that write `value` to `key`.
pub(super) fn cite_writers<S: Store>(history: &History<'_, S>, key: &Value, value: &Value) -> Citation {
    let write = Step::Write { key: key.clone(), value: value.clone() };
    let writers = history.txns.iter().zip(&history.steps).filter(|(_, steps)| steps.contains(&write));
    Citation::default().with_all(writers.take(2).map(|(txn, _)| txn.invoked)).about_key(key.clone())
}

fn last_acknowledged<S: Store>(history: &History<'_, S>, txns: &[usize]) -> usize {
    let last = txns.iter().max_by_key(|txn| history.txns[**txn].acknowledged_at());
    *last.expect("an anomaly has a transaction")
}

/// Returns a transaction that read `value` in `key`: one of `cited` if possible, otherwise the first to end.
fn first_reader<S: Store>(
    history: &History<'_, S>,
    key: &Value,
    value: &Value,
    cited: &[usize],
) -> Option<usize> {
    let reads = history.keys.get(key)?.reads.iter().filter(|read| mentions(&read.seen, value));
    reads.map(|read| read.txn).min_by_key(|txn| (!cited.contains(txn), history.txns[*txn].completed))
}
