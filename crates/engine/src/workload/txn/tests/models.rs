//! Compares the judge with exact searches, on histories of stores that keep a model or exactly the next
//! weaker one. The searches share no code with the judge.

use std::collections::BTreeMap;

use test_size::{choose_cases, few_or_many};

use super::super::append::Lists;
use super::super::config::Config;
use super::super::kind::TxnOrdering::{self, Data, Process, Realtime};
use super::super::model::Model;
use super::super::register::Registers;
use super::super::serial::Serial;
use super::super::step::{Step, Store};
use super::super::{Request, Response};
use super::stores::Reads::{Committed, Latest, Prefix, Snapshot, Uncommitted};
use super::stores::{Guarantee, Size, history_of};
use super::{History, judge_history, omissions};
use crate::base::rng::Key;
use crate::base::value::Value;
use crate::workload::{Outcome, Verdict};

/// Each model that needs committed reads and is fully checked, with its guarantee and the next weaker ones.
const MODELS: [(Model, Guarantee, &[Guarantee]); 11] = [
    (Model::StrictSerializable, (Latest, Realtime), &[(Latest, Process), (Snapshot, Realtime)]),
    (Model::StrongSessionSerializable, (Latest, Process), &[(Latest, Data), (Snapshot, Process)]),
    (Model::Serializable, (Latest, Data), &[(Snapshot, Data)]),
    (Model::RepeatableRead, (Latest, Data), &[(Snapshot, Data), (Committed, Data)]),
    (Model::StrongSnapshotIsolation, (Snapshot, Realtime), &[(Snapshot, Process), (Prefix, Realtime)]),
    (Model::StrongSessionSnapshotIsolation, (Snapshot, Process), &[(Snapshot, Data), (Prefix, Process)]),
    (Model::SnapshotIsolation, (Snapshot, Data), &[(Prefix, Data), (Committed, Data)]),
    (Model::Prefix, (Prefix, Data), &[(Committed, Data)]),
    (Model::StrongReadCommitted, (Committed, Realtime), &[(Committed, Process), (Uncommitted, Realtime)]),
    (Model::StrongSessionReadCommitted, (Committed, Process), &[(Committed, Data), (Uncommitted, Process)]),
    (Model::ReadCommitted, (Committed, Data), &[(Uncommitted, Data)]),
];

fn config_of(model: Model) -> Config {
    Config { consistency_models: vec![model], ..Config::default() }
}

fn answer_of<S: Store>(history: &History<S>, txn: usize) -> Option<&[Step<S>]> {
    match &history[txn].outcome {
        Outcome::Ok(Response::TxnOk { txn }) => Some(txn),
        Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => None,
    }
}

fn is_ordered<S: Store>(history: &History<S>, ordering: TxnOrdering, first: usize, second: usize) -> bool {
    let applies =
        ordering == Realtime || (ordering == Process && history[first].client == history[second].client);
    applies && answer_of(history, first).is_some() && history[first].completed < history[second].invoked
}

/// Tries every way to continue the order `commits`.
/// `states` has the state before each commit, and the last state.
fn can_complete<S: Store>(
    history: &History<S>,
    (reads, ordering): Guarantee,
    commits: &[usize],
    states: &[Serial<S>],
) -> bool {
    let may_commit =
        |txn: &usize| !commits.contains(txn) && !matches!(history[*txn].outcome, Outcome::Fail(_));
    let remaining: Vec<usize> = (0..history.len()).filter(may_commit).collect();
    let steps_of = |txn: usize| {
        let Request::Txn { txn } = &history[txn].request;
        txn
    };

    let written_keys =
        |txn| steps_of(txn).iter().filter(|step| matches!(step, Step::Write { .. })).map(Step::key);
    let is_next = |txn: usize| {
        if remaining.iter().any(|other| is_ordered(history, ordering, *other, txn)) {
            return false;
        }

        let steps = steps_of(txn);
        let mut state = states[commits.len()].clone();
        let on_latest = state.run(steps);
        let must_see = |other: &usize| match reads {
            Latest => true,
            Snapshot if written_keys(*other).any(|key| written_keys(txn).any(|own| own == key)) => true,
            Snapshot | Prefix => is_ordered(history, ordering, *other, txn),
            Committed | Uncommitted => false,
        };

        let oldest = commits.iter().rposition(must_see).map_or(0, |index| index + 1);
        let is_explained = answer_of(history, txn).is_none_or(|answer| {
            let candidates: Vec<_> = states[oldest..].iter().map(|state| state.clone().run(steps)).collect();
            (0..steps.len()).all(|index| {
                // A read after the transaction's own write shows the place of this write among the versions.
                let is_own =
                    |step: &Step<S>| matches!(step, Step::Write { key, .. } if key == steps[index].key());
                (!steps[..index].iter().any(is_own) || answer[index] == on_latest[index])
                    && candidates.iter().any(|candidate| candidate[index] == answer[index])
            }) && (reads == Committed || candidates.iter().any(|candidate| candidate == answer))
        });

        is_explained
            && can_complete(
                history,
                (reads, ordering),
                &[commits, &[txn]].concat(),
                &[states, &[state]].concat(),
            )
    };

    remaining.iter().all(|txn| answer_of(history, *txn).is_none())
        || remaining.iter().any(|txn| is_next(*txn))
}

fn compare_all_models<S: Store>() {
    let size = Size { config: Config { key_count: 3, ..Config::default() }, txns: 7, lag: 2 };
    for (model, guarantee, weaker) in choose_cases(2, MODELS) {
        let mut rejected = 0;
        for store in weaker.iter().chain([&guarantee]) {
            let count = if *store == guarantee { few_or_many(20, 200) } else { few_or_many(100, 1_000) };
            for seed in 0..count {
                let history = history_of::<S>(*store, &size, &mut Key::new(seed, "models").stream());
                let is_valid = can_complete(&history, guarantee, &[], &[Serial::default()]);
                let judged = judge_history(&config_of(model), &history);
                let details =
                    || format!("{model:?} on {store:?}, seed {seed}: {:?}\n{history:#?}", judged.problems);
                assert!(is_valid || *store != guarantee, "the store is wrong: {}", details());
                assert_eq!(judged.strict != Verdict::Fail, is_valid, "{}", details());
                assert!(omissions(&judged).is_empty(), "{}", details());
                rejected += u64::from(!is_valid);
            }
        }

        assert!(rejected > 0, "the weaker stores never break {model:?}");
    }
}

#[test]
fn verdicts_on_registers_agree_with_a_search_of_all_orders() {
    compare_all_models::<Registers>();
}

#[test]
fn verdicts_on_lists_agree_with_a_search_of_all_orders() {
    compare_all_models::<Lists>();
}

/// For each transaction, the set of those that come after it, as bits.
#[derive(Clone)]
struct Closure(Vec<[u64; 5]>);

impl Closure {
    fn reaches(&self, from: usize, to: usize) -> bool {
        from == to || self.0[from][to / 64] >> (to % 64) & 1 == 1
    }

    /// Adds an edge, unless it closes a cycle.
    fn add(&mut self, (from, to): (usize, usize)) -> bool {
        let is_acyclic = !self.reaches(to, from);
        if is_acyclic && !self.reaches(from, to) {
            let mut later = self.0[to];
            later[to / 64] |= 1 << (to % 64);
            for txn in 0..self.0.len() {
                if self.reaches(txn, from) {
                    self.0[txn] = std::array::from_fn(|word| self.0[txn][word] | later[word]);
                }
            }
        }
        is_acyclic
    }

    /// Returns whether one edge of each pair can be added.
    fn can_choose(mut self, mut pairs: Vec<[(usize, usize); 2]>) -> bool {
        loop {
            pairs.retain(|pair| !pair.iter().any(|(from, to)| self.reaches(*from, *to)));
            let count = pairs.len();
            for [a, b] in std::mem::take(&mut pairs) {
                if !self.reaches(a.1, a.0) && !self.reaches(b.1, b.0) {
                    pairs.push([a, b]);
                } else if !self.add(a) && !self.add(b) {
                    return false;
                }
            }

            if pairs.len() == count {
                break;
            }
        }

        let Some(pair) = pairs.pop() else { return true };
        pair.into_iter().any(|edge| {
            let mut closure = self.clone();
            closure.add(edge) && closure.can_choose(pairs.clone())
        })
    }
}

/// Decides serializability of up to 320 transactions that read only committed values: every other write of a
/// key comes before the write that a read shows, or after the read.
fn is_serializable(history: &History<Registers>) -> bool {
    let mut reads = Vec::new();
    let mut writes = BTreeMap::<&Value, BTreeMap<&Value, usize>>::new();
    for (txn, entry) in history.iter().enumerate() {
        let Request::Txn { txn: steps } = &entry.request;
        for step in answer_of(history, txn).unwrap_or(steps) {
            match step {
                Step::Write { key, value } => _ = writes.entry(key).or_default().insert(value, txn),
                Step::Read { key, seen } => reads.extend(answer_of(history, txn).map(|_| (txn, key, seen))),
            }
        }
    }

    let reads: Vec<_> = reads
        .into_iter()
        .map(|(txn, key, seen)| (txn, key, seen.as_ref().map(|value| writes[key][value])))
        .collect();

    let is_committed =
        |txn: usize| answer_of(history, txn).is_some() || reads.iter().any(|read| read.2 == Some(txn));
    let mut edges = Vec::new();
    let mut pairs = Vec::new();
    for (reader, key, source) in reads.iter().copied().filter(|(reader, _, source)| *source != Some(*reader))
    {
        edges.extend(source.map(|source| (source, reader)));
        for writer in writes.get(key).into_iter().flat_map(BTreeMap::values).copied() {
            match source {
                _ if writer == reader || Some(writer) == source || !is_committed(writer) => {}
                Some(source) => pairs.push([(writer, source), (reader, writer)]),
                None => edges.push((reader, writer)),
            }
        }
    }

    let mut closure = Closure(vec![[0; 5]; history.len()]);
    edges.into_iter().all(|edge| closure.add(edge)) && closure.can_choose(pairs)
}

#[test]
fn snapshot_isolation_fails_serializable_in_every_run_without_a_serial_order() {
    let size = Size { config: Config::default(), txns: 300, lag: 2 };
    let mut rejected = 0;
    for seed in 0..few_or_many(20, 200) {
        let history =
            history_of::<Registers>((Snapshot, Realtime), &size, &mut Key::new(seed, "skew").stream());
        let judged = judge_history(&config_of(Model::Serializable), &history);
        let expected = if is_serializable(&history) { Verdict::Pass } else { Verdict::Fail };
        assert_eq!((judged.strict, omissions(&judged)), (expected, String::new()), "seed {seed}");
        assert!(judged.problems.iter().all(|problem| problem.kind == "G2-item"), "{:?}", judged.problems);
        rejected += u64::from(expected == Verdict::Fail);
    }

    assert!(rejected >= 5, "only {rejected} runs have no order");
}

#[test]
fn long_histories_of_right_stores_pass_with_nothing_left_out() {
    for (model, guarantee, _) in MODELS {
        for seed in 0..few_or_many(2, 20) {
            let size = Size { config: Config::default(), txns: 400, lag: [3, 30][seed as usize % 2] };
            let mut stream = Key::new(seed, "right").stream();
            let registers =
                judge_history(&config_of(model), &history_of::<Registers>(guarantee, &size, &mut stream));
            let lists = judge_history(&config_of(model), &history_of::<Lists>(guarantee, &size, &mut stream));
            let unchecked = omissions(&registers) + &omissions(&lists);
            let problems = [registers.problems, lists.problems].concat();
            assert!(
                problems.is_empty() && unchecked.is_empty(),
                "{model:?}, {seed}: {problems:?} {unchecked:?}"
            );
        }
    }
}
