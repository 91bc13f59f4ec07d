//! Compares the judge with a brute-force search on small random histories. The search tries every order of
//! the transactions on a serial store. Half of the histories come from faulty stores.

use test_size::choose_size;

use super::super::append::Lists;
use super::super::config::Config;
use super::super::kind::TxnOrdering;
use super::super::model::{self, Model};
use super::super::register::Registers;
use super::super::serial::Serial;
use super::super::step::{Step, Store};
use super::super::{Request, Response};
use super::{History, entry, judge_history};
use crate::base::id::ClientId;
use crate::base::rng::{Key, Stream};
use crate::base::value::Value;
use crate::workload::{Entry, HistoryIndex, Outcome, Verdict};

/// Returns whether there is an order that gives the results of the history. Transactions that ended before
/// another began come before it, if `ordering` is real time or both have the same client. Failed transactions
/// are left out, and those without a response are optional.
fn has_serial_order<S: Store>(
    history: &History<S>,
    remaining: &mut Vec<usize>,
    state: &Serial<S>,
    ordering: TxnOrdering,
) -> bool {
    let is_required = |id: &usize| matches!(history[*id].outcome, Outcome::Ok(_));
    if !remaining.iter().any(is_required) {
        return true;
    }

    (0..remaining.len()).any(|index| {
        let id = remaining[index];
        let is_before = |other: &Entry<_, _>| {
            let is_ordered = ordering == TxnOrdering::Realtime || other.client == history[id].client;
            is_ordered && other.completed < history[id].invoked
        };
        if remaining.iter().any(|other| is_required(other) && is_before(&history[*other])) {
            return false;
        }

        let Request::Txn { txn: steps } = &history[id].request;
        let mut next_state = state.clone();
        let answer = next_state.run(steps);
        let matches_response = match &history[id].outcome {
            Outcome::Ok(Response::TxnOk { txn }) => *txn == answer,
            _ => true,
        };

        matches_response && {
            remaining.remove(index);
            let is_valid = has_serial_order(history, remaining, &next_state, ordering);
            remaining.insert(index, id);
            is_valid
        }
    })
}

fn is_serializable<S: Store>(history: &History<S>, ordering: TxnOrdering) -> bool {
    let may_commit = |id: &usize| !matches!(history[*id].outcome, Outcome::Fail(_));
    let mut candidates = (0..history.len()).filter(may_commit).collect();
    has_serial_order(history, &mut candidates, &Serial::default(), ordering)
}

/// Assigns the transactions to as few clients as possible. Each client has one transaction at a time.
fn share_clients<S: Store>(history: &mut History<S>) {
    let mut clients: Vec<HistoryIndex> = Vec::new();
    for entry in history {
        let free = clients.iter().position(|busy_until| *busy_until < entry.invoked).unwrap_or(clients.len());
        clients.resize(clients.len().max(free + 1), entry.completed);
        clients[free] = entry.completed;
        entry.client = ClientId(free as u32);
    }
}

/// Whether transactions write keys that they have not read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Writes {
    Blind,
    /// Every transaction reads a key before it writes the key, and all transactions are answered.
    /// So the order of all versions is known.
    AfterReads,
}

/// A fault of a store, in one transaction.
#[derive(Clone, Copy, Debug)]
enum StoreFault {
    /// Loses one of the steps, but acknowledges it.
    LosesStep,
    /// Executes the steps in the opposite order.
    Reverses,
    /// Answers from the state before the previous transactions.
    ReadsOld,
    /// Returns to the state before the previous transactions, after it has answered.
    RollsBack,
}

/// Executes a transaction on a serial store with this fault. `old` is an earlier state.
fn run_with_fault<S: Store>(
    state: &mut Serial<S>,
    old: &Serial<S>,
    steps: &[Step<S>],
    fault: Option<StoreFault>,
    stream: &mut Stream,
) -> Vec<Step<S>> {
    match fault {
        None => state.run(steps),
        Some(StoreFault::LosesStep) => {
            let lost = stream.below(steps.len() as u64) as usize;
            let mut answer = state.run(&[&steps[..lost], &steps[lost + 1..]].concat());
            let seen = old.clone().run(&steps[lost..=lost]);
            answer.splice(lost..lost, seen);
            answer
        }
        Some(StoreFault::Reverses) => {
            let mut reversed = state.run(&steps.iter().rev().cloned().collect::<Vec<_>>());
            reversed.reverse();
            reversed
        }
        Some(StoreFault::ReadsOld) => {
            state.run(steps);
            old.clone().run(steps)
        }
        Some(StoreFault::RollsBack) => {
            let answer = state.run(steps);
            *state = old.clone();
            answer
        }
    }
}

/// Creates a history of up to six transactions on a serial store. Each takes effect between its request and
/// its response. Half of the stores have faults; in some of the other histories one or two reads are
/// corrupted.
fn random_history<S: Store>(stream: &mut Stream, mode: Writes) -> History<S> {
    let count = 2 + stream.below(5);
    let mut next_value = 0;
    let mut times: Vec<(u64, u64, u64)> = (0..count)
        .map(|_| {
            let from = stream.below(40);
            let length = 1 + stream.below(20);
            (from + stream.below(length + 1), from, from + length)
        })
        .collect();

    times.sort_unstable();
    let mut states = vec![Serial::<S>::default()];
    let mut history = History::<S>::new();
    let is_faulty = stream.below(2) == 0;

    for (client, (_, from, to)) in times.into_iter().enumerate() {
        let mut steps = Vec::new();
        for _ in 0..1 + stream.below(3) {
            let key = Value::from(stream.below(2) as i64);
            let writes = stream.below(2) == 0;
            if !writes || mode == Writes::AfterReads {
                steps.push(Step::Read { key: key.clone(), seen: None });
            }

            if writes {
                next_value += 1;
                steps.push(Step::Write { key, value: Value::from(next_value) });
            }
        }

        let status = match stream.below(7) {
            0 => "fail",
            1 if mode == Writes::Blind => "info",
            _ => "ok",
        };
        let commits = status == "ok" || (status == "info" && stream.below(2) == 0);
        let faults =
            [StoreFault::LosesStep, StoreFault::Reverses, StoreFault::ReadsOld, StoreFault::RollsBack];
        let fault = (is_faulty && stream.below(2) == 0).then(|| faults[stream.below(4) as usize]);
        let mut state = states[states.len() - 1].clone();
        let old = &states[states.len().saturating_sub(3)];
        let steps = if commits { run_with_fault(&mut state, old, &steps, fault, stream) } else { steps };
        states.push(state);

        // All times are different.
        let from = from * 100 + client as u64;
        let to = to * 100 + 50 + client as u64;
        history.push(entry(client as u32, (from, to), status, steps));
    }

    history.sort_by_key(|entry| entry.invoked);
    if !is_faulty && stream.below(3) == 0 {
        for _ in 0..=stream.below(2) {
            corrupt_read(&mut history, stream);
        }
    }
    history
}

/// Changes a read: it shows the value of another read of the key, or nothing.
fn corrupt_read<S: Store>(history: &mut History<S>, stream: &mut Stream) {
    let mut candidates: Vec<(Value, Option<S::Held>)> = Vec::new();
    let mut reads = Vec::new();
    for (id, entry) in history.iter().enumerate() {
        let Outcome::Ok(Response::TxnOk { txn }) = &entry.outcome else { continue };
        for (index, step) in txn.iter().enumerate() {
            if let Step::Read { key, seen } = step {
                candidates.extend([(key.clone(), seen.clone()), (key.clone(), None)]);
                reads.push((id, index));
            }
        }
    }

    if reads.is_empty() {
        return;
    }

    let (id, index) = reads[stream.below(reads.len() as u64) as usize];
    let Outcome::Ok(Response::TxnOk { txn }) = &mut history[id].outcome else { return };
    let Step::Read { key, seen } = &mut txn[index] else { return };
    candidates.retain(|(other, _)| other == key);
    *seen = candidates[stream.below(candidates.len() as u64) as usize].1.clone();
}

/// Checks that judge and search agree on every history, and that many histories are right and many are wrong.
fn compare_with_search<S: Store>(name: &str, mode: Writes, model: Model) {
    let mut valid = 0;
    let mut invalid = 0;
    let ordering = model::required_ordering(&[model]);
    let config = Config { consistency_models: vec![model], ..Config::default() };

    let count = choose_size(300, 3_000, 30_000);
    for seed in 0..count {
        let mut history = random_history::<S>(&mut Key::new(seed, name).stream(), mode);
        if ordering == TxnOrdering::Process {
            share_clients(&mut history);
        }

        let judged = judge_history(&config, &history);
        let details = || format!("{name} {seed}: {:?}\n{history:#?}", judged.problems);
        match (is_serializable(&history, ordering), judged.strict) {
            (true, Verdict::Pass | Verdict::Unknown) => valid += 1,
            (false, Verdict::Fail) => invalid += 1,
            (false, Verdict::Pass | Verdict::Unknown) => panic!("the judge is too lenient; {}", details()),
            (true, Verdict::Fail) => panic!("the judge is too strict; {}", details()),
        }
    }

    assert!(valid > count / 3 && invalid > count / 8, "{valid} right, {invalid} wrong, {model:?}");
}

#[test]
fn the_judge_agrees_with_a_search_of_all_orders() {
    for model in [Model::StrictSerializable, Model::StrongSessionSerializable] {
        compare_with_search::<Lists>("lists", Writes::Blind, model);
        compare_with_search::<Registers>("regs", Writes::AfterReads, model);
    }
}

#[test]
fn the_judge_misses_no_error_with_blind_writes() {
    for model in [Model::StrictSerializable, Model::StrongSessionSerializable] {
        compare_with_search::<Registers>("blind", Writes::Blind, model);
    }
}
