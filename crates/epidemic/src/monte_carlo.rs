//! Monte Carlo simulation of spreading rumours.
//!
//! Every trial has its own random stream, and all sums are integers. So the same seed gives the same answer
//! on any machine and with any number of threads. This module does not use the formulas of the other modules,
//! so tests can compare the exact answers with it.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use rumormill_harness::thread_pool::{core_count, run_in_order};
use rumormill_node::base::topology::Topology;
use rumormill_node::id::NodeId;
use rumormill_node::rng::Key;

use self::results::TrialSums;
use self::trial::TrialRunner;
use crate::{Mode, Setting};

mod contacts;
mod on_links;
mod results;
mod trial;

pub use results::{RoundsToAll, Trials};

/// Why trials cannot be run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TrialsError {
    /// The number of trials is 0.
    #[error("the number of trials must be at least 1")]
    NoTrials,
    /// There are more nodes than fit into 32 bits.
    #[error("{nodes} nodes are too many to simulate; the maximum is {}", u32::MAX)]
    Nodes {
        /// Requested number of nodes.
        nodes: u64,
    },
    /// In this mode nodes send in every round, and no number of rounds was given.
    #[error("in this mode nodes never stop sending; set a number of rounds")]
    Endless,
    /// The number of messages could overflow the sums.
    #[error("the trials have too many messages to count; use fewer trials, rounds or nodes")]
    TooMuch,
    /// There is not enough memory for a cluster of this size.
    #[error("not enough memory to simulate {nodes} nodes on every thread")]
    Memory {
        /// Requested number of nodes.
        nodes: u64,
    },
    /// The run was stopped before the first batch of trials was finished.
    #[error("stopped before the first trials were finished")]
    Stopped,
}

/// Approximate total number of messages below which a single thread is used.
const MIN_PARALLEL_MESSAGES: u64 = 1 << 18;

/// Approximate number of messages that a thread simulates between two progress reports.
/// This takes about 50 ms.
const MESSAGES_PER_BATCH: u64 = 1 << 24;

/// Runs `count` trials of a setting.
///
/// Uses all cores. Each thread needs about 4 bytes of memory per node that is reached.
///
/// # Errors
/// A [`TrialsError`] if the trials cannot be run.
pub fn trials(setting: &Setting, count: u64, seed: u64) -> Result<Trials, TrialsError> {
    trials_with_progress(setting, count, seed, core_count(), &AtomicBool::new(false), |_| ())
}

/// Runs trials like [`trials`], on `jobs` threads, and reports the number of finished trials from time to
/// time.
///
/// After `stop` is set, the current batch is abandoned within milliseconds. The result then covers the trials
/// of the last progress report, and equals the result of a call with this smaller `count`.
///
/// # Errors
/// A [`TrialsError`] if the trials cannot be run, or if `stop` was set before the first batch was finished.
pub fn trials_with_progress(
    setting: &Setting,
    count: u64,
    seed: u64,
    jobs: usize,
    stop: &AtomicBool,
    progress: impl FnMut(u64),
) -> Result<Trials, TrialsError> {
    trials_on_links(Topology::Total, setting, count, seed, jobs, stop, progress)
}

/// Runs trials like [`trials_with_progress`], in which a node contacts only its neighbours.
///
/// # Errors
/// As [`trials_with_progress`].
pub fn trials_on_links(
    topology: Topology,
    setting: &Setting,
    count: u64,
    seed: u64,
    jobs: usize,
    stop: &AtomicBool,
    progress: impl FnMut(u64),
) -> Result<Trials, TrialsError> {
    let links = || match topology {
        Topology::Total => None,
        _ => Some(topology.all_neighbours(setting.nodes as u32)),
    };
    run_trials(links, setting, count, seed, jobs, stop, progress)
}

/// Simulates a rumour among nodes with these neighbours, on one thread.
/// Returns `None` if the trials cannot be run, for example because `count` is 0.
pub fn trials_on_graph(links: Vec<Vec<NodeId>>, setting: &Setting, count: u64, seed: u64) -> Option<Trials> {
    run_trials(|| Some(links), setting, count, seed, 1, &false.into(), |_| ()).ok()
}

/// Runs `count` trials in batches on up to `jobs` threads, and calls `progress` with the number of finished
/// trials after each batch.
///
/// `links` returns the neighbours of each node, or `None` for the complete graph. It is called only after the
/// setting has passed all checks. If `stop` interrupts a batch, the result covers only the earlier batches.
fn run_trials(
    links: impl FnOnce() -> Option<on_links::Links>,
    setting: &Setting,
    count: u64,
    seed: u64,
    jobs: usize,
    stop: &AtomicBool,
    mut progress: impl FnMut(u64),
) -> Result<Trials, TrialsError> {
    if count == 0 {
        return Err(TrialsError::NoTrials);
    }

    let messages_per_trial = max_messages(setting, count)?;
    let is_small = messages_per_trial.saturating_mul(count) < MIN_PARALLEL_MESSAGES;
    let thread_count = if is_small { 1 } else { count.min(jobs.max(1) as u64) };

    let mut runners = Vec::new();
    for _ in 0..thread_count {
        runners.push(TrialRunner::new(setting)?);
    }

    if let Some(links) = links().map(Arc::new) {
        for runner in &mut runners {
            runner.links = Some(Arc::clone(&links));
        }
    }

    let trials_per_thread = (MESSAGES_PER_BATCH / messages_per_trial.max(1)).clamp(1, 1 << 16);
    let batch_size = thread_count * trials_per_thread;
    let key = Key::new(seed, "epidemic");
    let mut total = TrialSums::default();
    let mut finished_count = 0;
    while finished_count < count {
        let batch = finished_count..count.min(finished_count.saturating_add(batch_size));
        finished_count = batch.end;
        run_batch(&mut runners, batch, key, stop);
        // Discard an interrupted batch as a whole, because thread timing decides which of its trials
        // finished.
        if runners.iter().any(TrialRunner::is_interrupted) {
            break;
        }

        for runner in &mut runners {
            total.merge(runner.take_sums());
        }

        progress(finished_count);
    }

    total.into_trials(setting.nodes).ok_or(TrialsError::Stopped)
}

/// Runs a batch of trials. Each idle thread takes the next few trials.
/// The results accumulate in the runners. Each trial derives its random stream from `key` and its own number,
/// so it does not matter which thread runs it.
fn run_batch(runners: &mut [TrialRunner], batch: Range<u64>, key: Key, stop: &AtomicBool) {
    const CHUNKS_PER_THREAD: u64 = 16;
    let chunk_size = ((batch.end - batch.start) / (CHUNKS_PER_THREAD * runners.len() as u64)).max(1);
    let chunk_starts = batch.clone().step_by(chunk_size as usize);

    let run_chunk = |runner: &mut TrialRunner, start: u64| {
        for trial in start..batch.end.min(start.saturating_add(chunk_size)) {
            runner.run_trial(key.with(trial).stream(), stop);
        }
        if runner.is_interrupted() { None } else { Some(()) }
    };

    run_in_order(chunk_starts, runners, run_chunk, ControlFlow::<()>::Continue);
}

/// Returns the maximum number of messages in one trial.
/// Fails if a trial never ends, or if the sums over `count` trials could overflow.
fn max_messages(setting: &Setting, count: u64) -> Result<u64, TrialsError> {
    let &Setting { nodes, rounds, mode, .. } = setting;
    if nodes > u64::from(u32::MAX) {
        return Err(TrialsError::Nodes { nodes });
    }

    let per_node = match (mode, rounds) {
        (Mode::Push | Mode::Pull | Mode::PushPull, None) => return Err(TrialsError::Endless),
        (Mode::Push | Mode::Pull | Mode::PushPull, Some(rounds)) => {
            setting.contacts().saturating_mul(u64::from(rounds))
        }
        (Mode::PushOnce(_), _) => setting.contacts(),
        (Mode::Limited { copies }, _) => u64::from(copies),
    };

    let messages = nodes.checked_mul(per_node).ok_or(TrialsError::TooMuch)?;

    // For variances, the squared counts of messages, informed nodes and rounds are summed over all trials.
    // The sums must fit into 128 bits. `u32::MAX` is the bound on the rounds.
    let largest = u128::from(messages.max(nodes).max(u64::from(u32::MAX)));
    (largest * largest).checked_mul(count.into()).ok_or(TrialsError::TooMuch)?;
    Ok(messages)
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use rumormill_node::ratio::Chance;
    use test_size::{choose_cases, choose_size};

    use super::*;
    use crate::Sender;
    use crate::estimate::Estimate;

    const MODES: [Mode; 6] = [
        Mode::Push,
        Mode::PushOnce(Sender::Drawn),
        Mode::PushOnce(Sender::LeftOut),
        Mode::Limited { copies: 4 },
        Mode::Pull,
        Mode::PushPull,
    ];

    fn setting(mode: Mode, nodes: u64, fanout: u64, rounds: Option<u32>, loss: f64) -> Setting {
        Setting { nodes, fanout, rounds, loss: Chance::new(loss).unwrap(), mode }
    }

    fn push(nodes: u64, fanout: u64, rounds: u32, loss: f64) -> Setting {
        setting(Mode::Push, nodes, fanout, Some(rounds), loss)
    }

    fn assert_near(estimate: Estimate, truth: f64, rounding: f64) {
        let error = estimate.standard_error.unwrap();
        assert!((estimate.mean - truth).abs() < 4.5 * error + rounding, "{estimate:?} is not {truth}");
    }

    #[test]
    fn pushes_agree_with_the_public_check_values() {
        for (fanout, loss, p_not_all, per_node, messages) in [
            (3, 0.0, 0.005274, 2.2e-4, Some(196.0)),
            (2, 0.0, 0.266010, 0.012978, None),
            (3, 0.05, 0.010603, f64::NAN, None),
        ] {
            let result = trials(&push(25, fanout, 5, loss), choose_size(8_000, 30_000, 30_000), 1).unwrap();
            assert_near(result.atomic_rate, 1.0 - p_not_all, 5e-7);
            if !per_node.is_nan() {
                assert_near(result.delivery_rate, 1.0 - per_node, 5e-6);
            }
            if let Some(messages) = messages {
                assert_near(result.messages, messages, 0.5);
            }
        }
    }

    #[test]
    fn rounds_to_all_agree_with_the_public_check_values() {
        for (nodes, fanout, count, mean) in choose_cases(
            1,
            [
                (25, 1, 10_000, 8.659),
                (25, 2, 10_000, 5.201),
                (25, 3, 10_000, 4.051),
                (1_000, 2, 400, 10.665),
                (1_000, 3, 400, 8.173),
                (10_000, 3, 20, 10.565),
            ],
        ) {
            let result = trials(&push(nodes, fanout, 1_000, 0.0), count, 2).unwrap();
            let rounds = result.rounds_to_all.unwrap();
            assert_eq!((result.trials_reached_all, result.atomic_rate.mean), (count, 1.0));
            assert_near(rounds.mean, mean, 5e-4);
            assert!(rounds.p50 <= rounds.p90 && rounds.p90 <= rounds.p99 && rounds.p99 <= rounds.max);
        }
    }

    #[test]
    #[ignore = "slow without the optimiser"]
    fn push_once_agrees_with_the_public_check_values() {
        let once = |sender| setting(Mode::PushOnce(sender), 25, 2, None, 0.0);
        let drawn = trials(&once(Sender::Drawn), 30_000, 3).unwrap();
        assert_near(drawn.informed.shift_and_divide(0.0, 25.0), 0.8254, 5e-5);
        assert_near(drawn.atomic_rate, 0.0200, 5e-5);
        let left_out = trials(&once(Sender::LeftOut), 30_000, 3).unwrap();
        // Nodes that do not push back to the sender waste fewer messages.
        let [more, less] = [left_out, drawn].map(|result| result.informed);
        let error = libm::hypot(more.standard_error.unwrap(), less.standard_error.unwrap());
        assert!(more.mean - less.mean > 5.0 * error, "{more:?} {less:?}");
    }

    /// A cluster of three nodes with one contact per round, for which the probabilities can be derived by
    /// hand.
    #[test]
    fn three_nodes_agree_with_manual_calculation() {
        let run = |mode, rounds, loss| trials(&setting(mode, 3, 1, Some(rounds), loss), 40_000, 4).unwrap();
        // Each of the two other nodes pulls from the source with probability 1/2.
        let pull = run(Mode::Pull, 1, 0.0);
        assert_near(pull.atomic_rate, 0.25, 0.0);
        assert_near(pull.delivery_rate, 0.5, 0.0);

        // Request and response must both arrive: 1/2 * 1/2 * 1/2.
        assert_near(run(Mode::Pull, 1, 0.5).delivery_rate, 0.125, 0.0);
        // The push of the source reaches one node. The other one pulls from the source with probability 1/2.
        let push_pull = run(Mode::PushPull, 1, 0.0);
        assert_near(push_pull.atomic_rate, 0.5, 0.0);
        assert_near(push_pull.delivery_rate, 0.75, 0.0);

        // A node is reached by a push with probability 1/4 and by a pull with 1/2 * 1/4, so it is missed with
        // 3/4 * 7/8.
        assert_near(run(Mode::PushPull, 1, 0.5).delivery_rate, 1.0 - 0.75 * 0.875, 0.0);
        // The second node pushes back to the source with probability 1/2, and otherwise reaches the third
        // node. With the source left out it always reaches the third node.
        assert_near(run(Mode::PushOnce(Sender::Drawn), 2, 0.0).atomic_rate, 0.5, 0.0);
        assert_eq!(run(Mode::PushOnce(Sender::LeftOut), 2, 0.0).atomic_rate.mean, 1.0);

        // Each node sends three copies. The source sends all of them to the same node with probability 1/4,
        // and that node sends all of them back with 1/8.
        let limited = trials(&setting(Mode::Limited { copies: 3 }, 3, 1, None, 0.0), 40_000, 4).unwrap();
        assert_near(limited.atomic_rate, 1.0 - 0.25 * 0.125, 0.0);
        assert_near(limited.messages, 9.0 - 3.0 * 0.25 * 0.125, 0.0);
    }

    #[test]
    fn any_number_of_threads_gives_the_same_answer() {
        for mode in choose_cases(1, MODES) {
            let setting = setting(mode, 100, 3, Some(8), 0.1);
            let run =
                |jobs| trials_with_progress(&setting, 500, 5, jobs, &AtomicBool::new(false), |_| ()).unwrap();
            let serial = run(1);
            assert_eq!(serial, run(2));
            assert_eq!(serial, run(7));
        }
    }

    #[test]
    fn a_stopped_run_equals_a_run_with_fewer_trials() {
        let setting = push(100, 3, 20, 0.0);
        let stop = AtomicBool::new(false);
        let mut last = 0;
        let result = trials_with_progress(&setting, 1_000_000, 6, 2, &stop, |done| {
            last = done;
            stop.store(true, std::sync::atomic::Ordering::Relaxed);
        });

        assert!(last > 0 && last < 1_000_000);
        assert_eq!(result, trials(&setting, last, 6));
        assert_eq!(trials_with_progress(&setting, 10, 6, 2, &stop, |_| ()), Err(TrialsError::Stopped));
    }

    #[test]
    fn extreme_settings_have_the_documented_results() {
        for mode in MODES {
            for nodes in [0, 1] {
                let result = trials(&setting(mode, nodes, 3, Some(4), 0.5), 10, 7).unwrap();
                assert_eq!((result.delivery_rate.mean, result.atomic_rate.mean), (1.0, 1.0));
                assert_eq!((result.messages.mean, result.informed.mean), (0.0, nodes as f64));
                assert_eq!(result.rounds_to_all.map(|rounds| rounds.max), Some(0));
                assert_eq!(result.share_after(3), 1.0);
            }

            for (fanout, rounds, loss) in [(0, 9, 0.0), (3, 0, 0.0), (3, 9, 1.0)] {
                let result = trials(&setting(mode, 25, fanout, Some(rounds), loss), 10, 7).unwrap();
                assert_eq!((result.delivery_rate.mean, result.trials_reached_all), (0.0, 0));
                assert_eq!((result.rounds_to_all, result.share_after(9)), (None, 1.0 / 25.0));
            }

            for fanout in [24, 25, u64::MAX] {
                let result = trials(&setting(mode, 25, fanout, Some(1), 0.0), 10, 7).unwrap();
                let reaches_four = mode == Mode::Limited { copies: 4 };
                let expected = Estimate::certain(if reaches_four { 5.0 } else { 25.0 });
                assert_eq!(result.informed, expected, "{mode:?}");
            }

            let two = trials(&setting(mode, 2, 1, Some(1), 0.0), 10, 7).unwrap();
            assert_eq!((two.delivery_rate.mean, two.rounds_to_all.map(|rounds| rounds.p50)), (1.0, Some(1)));
        }
    }

    #[test]
    fn messages_are_counted_without_random_draws() {
        let sent = |mode, rounds, loss| trials(&setting(mode, 4, 2, rounds, loss), 5, 8).unwrap().messages;
        let lost = |mode, rounds| sent(mode, rounds, 1.0).mean;
        assert_eq!(lost(Mode::Push, Some(1_000_000_000)), 2e9);
        assert_eq!(lost(Mode::PushOnce(Sender::LeftOut), None), 2.0);
        assert_eq!(lost(Mode::Limited { copies: u32::MAX }, None), f64::from(u32::MAX));
        assert_eq!(lost(Mode::Limited { copies: 5 }, Some(2)), 4.0);
        assert_eq!(lost(Mode::Pull, Some(10)), 80.0);

        // In the end every node has pushed to two others, or has sent all copies.
        assert_eq!(sent(Mode::PushOnce(Sender::LeftOut), None, 0.0).mean, 8.0);
        assert_eq!(sent(Mode::Limited { copies: 9 }, None, 0.0).mean, 36.0);
    }

    #[test]
    fn impossible_trials_are_errors() {
        let error =
            |nodes, mode, rounds| trials(&setting(mode, nodes, 3, rounds, 0.0), 1_000, 1).unwrap_err();
        assert_eq!(trials(&push(25, 3, 5, 0.0), 0, 1), Err(TrialsError::NoTrials));
        assert_eq!(error(1 << 32, Mode::Push, Some(1)), TrialsError::Nodes { nodes: 1 << 32 });

        let push_once = Mode::PushOnce(Sender::Drawn);
        assert_eq!(error(u64::MAX, push_once, None), TrialsError::Nodes { nodes: u64::MAX });
        for mode in [Mode::Push, Mode::Pull, Mode::PushPull] {
            assert_eq!(error(25, mode, None), TrialsError::Endless);
            assert_eq!(error(u64::from(u32::MAX), mode, Some(u32::MAX)), TrialsError::TooMuch);
        }
    }

    /// Covers every mode, few and many contacts, with and without loss. These answers must never change.
    #[test]
    fn golden_answers_hold_on_every_machine() {
        let mut golden = String::new();
        for mode in MODES {
            for (nodes, fanout, loss) in [(25, 3, 0.0), (130, 2, 0.1), (65, 40, 0.97)] {
                let result = trials(&setting(mode, nodes, fanout, Some(4), loss), 50, 9).unwrap();
                let digest = rumormill_node::base::hash::hash_of(&result.histogram);
                let informed = result.informed.mean;
                let messages = result.messages.mean;
                golden += &format!("{mode:?} {nodes}: {informed} {messages} {digest:016x}\n");
            }
        }

        expect![[r#"
            Push 25: 24.88 120.72 e1c983346bab915d
            Push 130: 46.34 62.08 128a991807e7b57c
            Push 65: 19.14 769.6 3378775ad89efb51
            PushOnce(Drawn) 25: 22.68 57.6 825ca26707a44378
            PushOnce(Drawn) 130: 19.5 22.08 75474ff5dc0a2ee1
            PushOnce(Drawn) 65: 8 246.4 82d5924ed953ae37
            PushOnce(LeftOut) 25: 23.1 58.62 829712012305f110
            PushOnce(LeftOut) 130: 19.6 22.16 0fa37f5d9ccb6f7e
            PushOnce(LeftOut) 65: 8.18 252 2cff7263e1f2f493
            Limited { copies: 4 } 25: 23.66 72.68 6e99e52388d140c1
            Limited { copies: 4 } 130: 40.16 51.88 22d2b6b793792972
            Limited { copies: 4 } 65: 1.28 5.12 9b00684954b9abf7
            Pull 25: 24.82 300 bad43d2f8f8797c9
            Pull 130: 40.98 1040 b7d02fc5e861b9b1
            Pull 65: 1.08 10400 29fc9f25595e4eec
            PushPull 25: 25 300 6dbd00e676ac6048
            PushPull 130: 119.02 1040 115ddd2a7b10f35c
            PushPull 65: 18.16 10400 6422d36412e034d5
        "#]]
        .assert_eq(&golden);
    }

    fn trials_on(topology: Topology, setting: &Setting, count: u64) -> Trials {
        trials_on_links(topology, setting, count, 5, 1, &AtomicBool::new(false), |_| ()).unwrap()
    }

    /// With all nodes as neighbours, the simulation for topologies must agree with the exact answer for the
    /// complete graph.
    #[test]
    fn trials_with_neighbours_agree_with_the_exact_answer() {
        let complete = Topology::SmallWorld { k: 6, rewire: Chance::NEVER };
        assert_eq!(complete.all_neighbours(7).iter().map(Vec::len).sum::<usize>(), 42);
        for mode in MODES {
            for loss in [0.0, 0.2] {
                let setting = setting(mode, 7, 2, Some(3), loss);
                let truth = crate::answer(&setting).unwrap();
                let result = trials_on(complete, &setting, choose_size(3_000, 20_000, 20_000));
                assert_near(result.delivery_rate, 1.0 - truth.per_node_miss, 1e-4);
                assert_near(result.atomic_rate, 1.0 - truth.p_not_all, 1e-4);
                assert_near(result.messages, truth.expected_messages, 1e-6);
            }
        }
    }

    #[test]
    fn a_ring_informs_two_more_nodes_in_each_round() {
        let result = trials_on(Topology::Ring, &push(21, 2, 30, 0.0), 10);
        let rounds = result.rounds_to_all.unwrap();
        assert_eq!((rounds.p50, rounds.max), (10, 10));
    }

    #[test]
    fn a_node_with_fewer_neighbours_than_the_fanout_sends_all_its_copies() {
        let setting = setting(Mode::Limited { copies: 6 }, 5, 3, None, 0.0);
        let trials =
            trials_on_links(Topology::Ring, &setting, 1, 0, 1, &AtomicBool::new(false), |_| {}).unwrap();
        assert_eq!(trials.messages.mean, 30.0);
    }
}
