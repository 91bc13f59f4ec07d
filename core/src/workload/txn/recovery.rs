//! The transactions that check a store after its faults, and the rule that it keeps acknowledged writes under
//! every consistency model.

use super::config::Config;
use super::kind::TxnOrdering;
use super::step::{Step, Store};
use super::{Request, Response, model};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::value::Value;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::{Citation, Entry, Outcome, Phase, Problem};

type TxnEntry<S> = Entry<Request<S>, Response<S>>;

/// Returns transactions that read all written keys, and one that writes the last of them again.
pub(super) fn plan<S: Store>(
    config: &Config,
    history: &[TxnEntry<S>],
) -> RecoveryPlan<Request<S>, Response<S>> {
    let writes = || history.iter().flat_map(writes_of);
    let Some((last_key, _)) = writes().last() else { return RecoveryPlan::default() };
    let keys: Vec<&Value> = writes().map(|(key, _)| key).collect::<IndexSet<_>>().into_iter().collect();
    let read = |keys: &[&Value]| Request::Txn {
        txn: keys.iter().map(|key| Step::Read { key: (*key).clone(), seen: None }).collect(),
    };

    let key = last_key.clone();
    let write = move |value| Request::Txn { txn: vec![Step::Write { key: key.clone(), value }] };
    let accepts_stale_reads = model::required_ordering(&config.consistency_models) != TxnOrdering::Realtime;
    RecoveryPlan {
        reads: keys.chunks(config.max_txn_length as usize).map(read).collect(),
        read_back: Some(read(&[last_key])),
        find_lost_write: accepts_stale_reads.then_some(find_lost_write::<S>),
        ..RecoveryPlan::writing(writes().filter(|(key, _)| *key == last_key).map(|(_, value)| value), write)
    }
}

/// Returns the keys and values that a transaction writes.
fn writes_of<S: Store>(entry: &TxnEntry<S>) -> impl Iterator<Item = (&Value, &Value)> {
    let Request::Txn { txn } = &entry.request;
    txn.iter().filter_map(|step| match step {
        Step::Write { key, value } => Some((key, value)),
        Step::Read { .. } => None,
    })
}

/// Returns the first acknowledged write of the load of which no final read shows a trace.
fn find_lost_write<S: Store>(history: &[TxnEntry<S>]) -> Option<(Problem, Citation)> {
    let mut final_reads: IndexMap<&Value, Vec<_>> = IndexMap::default();
    for entry in history.iter().filter(|entry| entry.phase == Phase::Final) {
        let Outcome::Ok(Response::TxnOk { txn }) = &entry.outcome else { continue };
        for step in txn {
            if let Step::Read { key, seen } = step {
                final_reads.entry(key).or_default().push((entry, seen.as_ref()));
            }
        }
    }

    let is_acknowledged = |entry: &&TxnEntry<S>| matches!(entry.outcome, Outcome::Ok(_));
    for entry in history.iter().filter(|entry| entry.phase == Phase::Storm).filter(is_acknowledged) {
        for (key, value) in writes_of(entry) {
            let Some(reads @ [.., (last_read, _)]) = final_reads.get(key).map(Vec::as_slice) else {
                continue;
            };
            if !reads.iter().any(|(_, seen)| seen.is_some_and(|held| S::may_follow(held, value))) {
                let text = format!(
                    "{} acknowledged a transaction that {} {value} to key {key}, but after the faults no node shows that write",
                    entry.node,
                    S::WROTE
                );
                let citation = Citation::of(last_read.invoked).with(entry.invoked).about_key(key.clone());
                return Some((Problem::new(ProblemKind::NeverShown, text), citation));
            }
        }
    }
    None
}
