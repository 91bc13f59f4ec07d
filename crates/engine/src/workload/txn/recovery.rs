//! The transactions that check a store after its faults, and the rule that it keeps acknowledged writes under
//! every consistency model.

use super::config::Config;
use super::kind::TxnOrdering;
use super::step::{Step, Store};
use super::{Request, Response, model};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::recovery::{LostWrite, RecoveryPlan};
use crate::workload::{Citation, Entry, Outcome, Phase, Problem};

type TxnEntry<S> = Entry<Request<S>, Response<S>>;

/// Plans transactions that read all written keys, and one that writes a new value to the last written key.
/// The plan is empty if the history has no write. If the models accept stale reads, the judge would miss a
/// lost write, so the plan also looks for one.
pub(super) fn plan<S: Store>(
    config: &Config,
    history: &[TxnEntry<S>],
) -> RecoveryPlan<Request<S>, Response<S>> {
    let writes: Vec<(&Value, &Value)> = history.iter().flat_map(writes_of).collect();
    let Some(&(last_key, _)) = writes.last() else { return RecoveryPlan::default() };

    let key = last_key.clone();
    // The new value is greater than all that were written to the key, so that a read can tell it from them.
    let last_key_values = writes.iter().filter(|(key, _)| *key == last_key).map(|(_, value)| *value);
    let mut plan = RecoveryPlan::writing(last_key_values, move |value| Request::Txn {
        txn: vec![Step::Write { key: key.clone(), value }],
    });
    plan.read_back = Some(read_keys(&[last_key]));

    let distinct_keys: IndexSet<&Value> = writes.iter().map(|(key, _)| *key).collect();
    let keys: Vec<&Value> = distinct_keys.into_iter().collect();
    plan.reads = keys.chunks(config.max_txn_length as usize).map(read_keys).collect();

    let accepts_stale_reads = model::required_ordering(&config.consistency_models) != TxnOrdering::Realtime;
    if accepts_stale_reads {
        plan.find_lost_write = Some(find_lost_write::<S>);
    }
    plan
}

/// Returns a transaction that reads these keys.
fn read_keys<S: Store>(keys: &[&Value]) -> Request<S> {
    Request::Txn { txn: keys.iter().map(|key| Step::Read { key: (*key).clone(), seen: None }).collect() }
}

/// Returns the keys and values that a transaction writes.
fn writes_of<S: Store>(entry: &TxnEntry<S>) -> impl Iterator<Item = (&Value, &Value)> {
    let Request::Txn { txn } = &entry.request;
    txn.iter().filter_map(|step| match step {
        Step::Write { key, value } => Some((key, value)),
        Step::Read { .. } => None,
    })
}

/// Returns the first lost write among those that were sent from `since` on.
/// A write is lost if it was acknowledged before the final phase, its key was read in the final phase, and
/// none of these reads shows a content that can follow the write.
fn find_lost_write<S: Store>(history: &[TxnEntry<S>], since: Time) -> Option<LostWrite> {
    let mut final_reads: IndexMap<&Value, Vec<_>> = IndexMap::default();
    for entry in history.iter().filter(|entry| entry.phase == Phase::Final) {
        let Outcome::Ok(Response::TxnOk { txn }) = &entry.outcome else { continue };
        for step in txn {
            if let Step::Read { key, seen } = step {
                final_reads.entry(key).or_default().push((entry, seen.as_ref()));
            }
        }
    }

    for entry in history.iter().filter(|entry| entry.invoked.at >= since) {
        if entry.phase != Phase::Storm || !matches!(entry.outcome, Outcome::Ok(_)) {
            continue;
        }

        for (key, value) in writes_of(entry) {
            let Some(reads) = final_reads.get(key) else { continue };
            let Some((last_read, _)) = reads.last() else { continue };
            let is_shown = reads.iter().any(|(_, seen)| seen.is_some_and(|held| S::may_follow(held, value)));
            if !is_shown {
                let text = format!(
                    "{} acknowledged a transaction that {} {value} to key {key}, but in the end no node shows that write",
                    entry.node,
                    S::WROTE
                );
                let citation = Citation::of(last_read.invoked).with(entry.invoked).about_key(key.clone());
                let problem = Problem::new(ProblemKind::NeverShown, text);
                return Some(LostWrite { node: entry.node, problem, citation });
            }
        }
    }
    None
}
