//! Judges ten thousand transactions of correct and of incorrect stores.
//! An algorithm that compares all pairs of transactions would take minutes.

use std::collections::BTreeMap;

use test_size::choose_cases;

use super::super::append::Lists;
use super::super::config::Config;
use super::super::draw::TxnKeyPool;
use super::super::register::Registers;
use super::super::step::{Step, Store};
use super::{History, entry, judge_history};
use crate::base::rng::Key;
use crate::base::value::Value;
use crate::workload::Verdict;

/// Which state the reads of a store show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReadMode {
    /// The state before the transaction.
    Fresh,
    /// A state that is up to 20 transactions old. Writes use the newest state.
    Stale,
    /// An older state for every other step.
    Alternating,
    /// Only the transactions of the same node, not those of the other four.
    NodeLocal,
}

/// Every value that a key has held, each with the transaction that wrote it.
type VersionList<S> = Vec<(u64, <S as Store>::Held)>;

/// Creates the history of 20 concurrent clients. Each transaction takes effect when its response is sent.
fn long_history<S: Store>(mode: ReadMode) -> History<S> {
    let mut keys = TxnKeyPool::new(&Config::default());
    let mut stream = Key::new(7, "speed").stream();
    let mut store: BTreeMap<(u64, Value), VersionList<S>> = BTreeMap::new();
    let run_txn = |txn: u64| {
        let mut steps = keys.draw_txn::<S>(&mut stream);
        let node = if mode == ReadMode::NodeLocal { txn % 5 } else { 0 };
        let snapshot = txn.saturating_sub(stream.below(20));
        for (index, step) in steps.iter_mut().enumerate() {
            let versions = store.entry((node, step.key().clone())).or_default();
            match step {
                Step::Read { seen, .. } => {
                    let is_old = mode == ReadMode::Stale || (mode == ReadMode::Alternating && index % 2 == 1);
                    let is_visible = |(writer, _): &&(u64, S::Held)| !is_old || *writer < snapshot;
                    *seen = versions.iter().rev().find(is_visible).map(|(_, content)| content.clone());
                }
                Step::Write { value, .. } => {
                    let last = versions.last().map(|(_, content)| content.clone());
                    versions.push((txn, S::written(last, value.clone())));
                }
            }
        }

        // Even times are for requests, odd ones for responses.
        entry((txn % 20) as u32, (2 * txn, 2 * txn + 39), "ok", steps)
    };

    (0..10_000).map(run_txn).collect()
}

#[test]
fn long_histories_get_the_right_verdict_in_every_read_mode() {
    for mode in
        choose_cases(1, [ReadMode::Fresh, ReadMode::Stale, ReadMode::Alternating, ReadMode::NodeLocal])
    {
        let expected = if mode == ReadMode::Fresh { Verdict::Pass } else { Verdict::Fail };
        let config = Config::default();
        assert_eq!(judge_history(&config, &long_history::<Lists>(mode)).strict, expected, "lists {mode:?}");
        let judged = judge_history(&config, &long_history::<Registers>(mode));
        assert_eq!(judged.strict, expected, "registers {mode:?}");
    }
}
