//! tokio's clock and scheduler, and what a crash does with tasks.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rumormill::cluster::{ms, secs};
use rumormill_tokio::prelude::*;
use tokio::sync::Mutex;
use tokio::task::{JoinSet, spawn_blocking, yield_now};
use tokio::time::{Instant, interval, timeout};

use crate::script::{Message, Scripted, begin, run, sleep_ms, three_nodes};

/// Returns the number of different results, and asserts that each follows from its seed.
fn count_results<T: Ord + 'static>(code: impl AsyncFn(Host<Scripted>) -> T + Copy + 'static) -> usize {
    let results: Vec<T> = (0..200).map(|seed| run(seed, code)).collect();
    assert!((0..).zip(&results).all(|(seed, result)| run(seed, code) == *result));
    results.iter().collect::<BTreeSet<_>>().len()
}

#[test]
fn sleeps_timeouts_and_intervals_take_virtual_time() {
    let mut cluster = three_nodes().start();
    let elapsed = begin(&mut cluster, 0, async |_| {
        let began = Instant::now();
        sleep_ms(3_600_000).await;
        timeout(Duration::from_millis(70), sleep_ms(80)).await.unwrap_err();
        let mut ticks = interval(Duration::from_millis(100));
        for _ in 0..4 {
            ticks.tick().await;
        }
        began.elapsed()
    });

    // The request arrives just after 0, and tokio rounds the first deadline up to a millisecond.
    assert_eq!(elapsed.wait(&mut cluster).as_millis(), 3_600_370);
    assert_eq!(cluster.now().as_nanos() / 1_000_000, 3_600_371);
}

#[test]
fn only_a_task_that_asks_for_the_wall_clock_counts_as_a_read() {
    run(0, async |_| sleep_ms(5).await);
    assert!(!rumormill_node::node::wall_clock::take_wall_clock_read());

    run(0, async |host| host.now());
    assert!(rumormill_node::node::wall_clock::take_wall_clock_read());
}

#[test]
fn select_and_random_numbers_follow_from_the_seed() {
    assert_eq!(count_results(async |_| tokio::select! { () = async {} => 1, () = async {} => 2 }), 2);
    assert_eq!(count_results(async |host| (host.rng().below(2), host.rng().below(2))), 4);
}

#[test]
fn the_order_of_ready_tasks_follows_from_the_seed() {
    let order_count = count_results(async |_| {
        let mut tasks = JoinSet::new();
        for number in 0..3 {
            tasks.spawn(async move { (sleep_ms(5).await, number) });
        }
        tasks.join_all().await
    });
    assert_eq!(order_count, 6);
}

#[test]
fn with_slow_tasks_an_input_can_come_between_two_free_locks() {
    let count_interrupted = |chance| {
        let mut cluster = three_nodes().rare_path("slow tasks", chance).start();
        let count = begin(&mut cluster, 0, async |_| {
            let lock = Mutex::new(());
            let mut count = 0;
            for _ in 0..500 {
                sleep_ms(1).await;
                drop(lock.lock().await);
                let between = Instant::now();
                drop(lock.lock().await);
                count += u32::from(!between.elapsed().is_zero());
            }
            count
        });
        count.wait(&mut cluster)
    };
    assert_eq!(count_interrupted(0.0), 0);
    assert!(count_interrupted(0.75) > 0);
}

/// Sends 200 pairs of requests, 2 ms apart, and returns how often one has begun while another was at `gap`.
fn count_overlaps(chance: f64, gap: impl AsyncFn() + Copy + 'static) -> u64 {
    thread_local! {
        static OPEN_COUNT: Cell<u64> = const { Cell::new(0) };
        static OVERLAP_COUNT: Cell<u64> = const { Cell::new(0) };
    }

    let mut cluster = three_nodes().rare_path("slow tasks", chance).start();
    for _ in 0..200 {
        for pause in [ms(1), ms(30)] {
            begin(&mut cluster, 0, async move |_| {
                OVERLAP_COUNT.set(OVERLAP_COUNT.get() + OPEN_COUNT.get());
                OPEN_COUNT.set(OPEN_COUNT.get() + 1);
                gap().await;
                OPEN_COUNT.set(OPEN_COUNT.get() - 1);
            });
            cluster.run_for(pause);
        }
    }
    OVERLAP_COUNT.take()
}

#[test]
fn with_slow_tasks_two_requests_overlap_at_a_yield_or_a_free_lock() {
    let lock = async || drop(Mutex::new(()).lock().await);
    assert_eq!(count_overlaps(0.0, yield_now), 0);
    assert_eq!(count_overlaps(0.0, lock), 0);
    assert!(count_overlaps(0.75, yield_now) >= 10);
    assert!(count_overlaps(0.75, lock) >= 10);
}

#[test]
fn tasks_have_rare_paths_and_notes() {
    let mut cluster = three_nodes().rare_path("on", 1.0).start();
    begin(&mut cluster, 0, async |host| {
        host.note(format_args!("{} {}", host.rare_path("on"), host.rare_path("off")))
    });
    let notes: Vec<_> = cluster.notes().into_iter().map(|note| note.text).collect();
    assert_eq!(notes, ["takes the rare path `on`", "true false"]);
}

#[test]
fn a_busy_wait_lets_time_pass() {
    run(0, async |_| {
        let sleeper = tokio::spawn(sleep_ms(5));
        while !sleeper.is_finished() {
            yield_now().await;
        }
    });
}

#[test]
fn blocking_tasks_run_in_order_while_other_tasks_wait_and_take_no_time() {
    run(0, async |_| {
        let began = Instant::now();
        let counter = Arc::new(AtomicU64::new(0));
        for round in 0..50 {
            let [first, second] = [Arc::clone(&counter), Arc::clone(&counter)]
                .map(|counter| spawn_blocking(move || counter.fetch_add(1, Ordering::SeqCst)));
            std::thread::yield_now();
            assert_eq!(counter.load(Ordering::SeqCst), 2 * round);
            assert_eq!((second.await.unwrap(), first.await.unwrap()), (2 * round + 1, 2 * round));
            sleep_ms(10).await;
        }
        assert_eq!(began.elapsed().as_millis(), 500);
    });
}

#[test]
fn the_destructors_of_a_crashed_node_run_only_after_its_run() {
    struct Farewell(Host<Scripted>);
    impl Drop for Farewell {
        fn drop(&mut self) {
            self.0.disk(|disk| *disk = 9);
            self.0.send(NodeId(1), Message::Store { number: 9 });
            self.0.note("farewell");
            tokio::spawn(async {});
            panic!("the task has not finished");
        }
    }

    let mut cluster = three_nodes().start();
    let token = begin(&mut cluster, 0, async |host| {
        let farewell = Arc::new(Farewell(host));
        let token = Arc::downgrade(&farewell);
        tokio::spawn(async move { (sleep_ms(100).await, farewell) });
        token
    });
    let token = token.wait(&mut cluster);
    assert_eq!(token.strong_count(), 1);

    cluster.crash(0);
    cluster.restart(0);
    cluster.run_for(secs(1));
    assert_eq!(token.strong_count(), 1);
    assert!(cluster.nodes().all(|node| node.host().disk(|disk| *disk == 0)));
    assert!(cluster.notes().is_empty());

    drop(cluster);
    assert_eq!(token.strong_count(), 0);
}

#[cfg(unix)]
#[test]
fn two_destructors_that_panic_abort_nothing() {
    struct Transaction;
    impl Drop for Transaction {
        fn drop(&mut self) {
            panic!("it was not committed");
        }
    }

    async fn hold_transactions() {
        let _open = [Transaction, Transaction];
        std::future::pending().await
    }

    let mut cluster = three_nodes().start();
    for node in [0, 1] {
        begin(&mut cluster, node, async |_| {
            tokio::spawn(hold_transactions());
            hold_transactions().await;
        });
    }
    cluster.crash(0);
    cluster.restart(0);
    assert_eq!(begin(&mut cluster, 0, async |_| 7).wait(&mut cluster), 7);
    drop(cluster);
}

#[test]
fn a_sync_ends_only_when_its_write_would_survive_a_crash() {
    let mut has_lost_write = false;
    for crash_ms in 0..40 {
        let mut cluster = three_nodes().seed(crash_ms).start();
        let mut writes = Vec::new();
        for number in 1..=6 {
            writes.push(begin(&mut cluster, 0, async move |host| {
                host.disk(|disk| *disk = number);
                host.sync().await;
            }));
        }
        cluster.run_for(ms(crash_ms));
        cluster.crash(0);

        let synced_count = writes.iter().filter(|write| !write.is_pending()).count() as u64;
        let stored = *cluster.view().down_node(NodeId(0)).unwrap();
        assert!(stored >= synced_count);
        assert!(crash_ms < 30 || synced_count == 6, "the last four writes share a sync");
        has_lost_write |= stored < 6;
    }
    assert!(has_lost_write);
}
