//! A deadlock is a failure that names its threads, and no limit of a smaller run replaces a failure.

use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Condvar, Mutex, RwLock};
use std::thread::{self, JoinHandle};

use rumormill_hosts::probes::check;
use rumormill_hosts::{Budget, OrUnknown as _, Result};
use tokio::io::AsyncReadExt as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::{SECOND, assert_says, new_test, run_on_host};

pub(crate) type Accounts = Arc<[Mutex<()>; 2]>;

pub(crate) fn transfer(accounts: &Accounts, from: usize) {
    let _payer = accounts[from].lock();
    thread::sleep(SECOND / 100);
    let _payee = accounts[1 - from].lock();
}

fn start_transfers() -> [JoinHandle<()>; 2] {
    let accounts = Accounts::default();
    [0, 1]
        .map(|from| (Arc::clone(&accounts), from))
        .map(|(it, from)| thread::spawn(move || transfer(&it, from)))
}

#[test]
fn threads_that_wait_for_each_other_are_named() {
    let test = new_test("deadlock", |sim| {
        sim.host("bank", async || Ok(())).timeout(SECOND).step("transfer", async |(), _| {
            let accounts = Accounts::default();
            let other = Arc::clone(&accounts);
            let first = tokio::task::spawn_blocking(move || transfer(&other, 0));
            tokio::task::spawn_blocking(move || transfer(&accounts, 1)).await?;
            Ok(first.await?)
        });
    });
    let report = check(test.seed(1), Budget::Cases(2)).unwrap_err().to_string();
    assert_says(report.lines().find(|line| line.starts_with("FAIL")), &["bank has a deadlock"]);
    assert_says(Some(&report), &["threads of `spawn_blocking` wait", "in hosts::deadlocks::transfer"]);
    assert!(!report.contains("retry"), "{report}");
}

/// Returns the report of a test whose client gets no answer from a server that has started these threads.
fn report_silent_server(name: &str, start_threads: fn() -> Sender<()>) -> String {
    let test = new_test(name, move |sim| {
        sim.host("bank", async move || Ok((start_threads(), TcpListener::bind("0.0.0.0:7").await?)));
        sim.clients("app", 1, async |_| Ok(())).step("ask", async |(), _| {
            let mut stream = TcpStream::connect("bank:7").await.or_unknown()?;
            timeout(SECOND, stream.read_u8()).await.or_unknown()?.or_unknown().map(drop)
        });
    });
    check(test.seed(1), Budget::Cases(1)).expect_err("no step succeeds").to_string()
}

#[test]
fn a_deadlock_is_the_verdict_on_a_timeout_of_another_host() {
    let report = report_silent_server("deadlocked-server", || {
        start_transfers();
        let (sender, jobs) = channel();
        thread::spawn(move || jobs.recv());
        sender
    });
    assert_says(Some(&report), &["bank has a deadlock", "`ask` on app"]);
    assert!(!report.contains("retry"), "{report}");
}

#[test]
fn idle_workers_that_share_the_lock_of_their_queue_are_no_deadlock() {
    let report = report_silent_server("idle-workers", || {
        let (sender, jobs) = channel();
        let jobs = Arc::new(Mutex::new(jobs));
        for _ in 0..3 {
            let jobs = Arc::clone(&jobs);
            thread::spawn(move || jobs.lock().unwrap().recv());
        }
        sender
    });
    assert!(report.contains("before any fault") && !report.contains("a deadlock"), "{report}");
}

#[test]
fn a_task_that_joins_such_a_thread_fails() {
    let problem = run_on_host(async || {
        _ = start_transfers().map(JoinHandle::join);
        Ok(())
    });
    assert_says(problem.as_deref(), &["app panicked", "app has had a deadlock"]);
}

/// Locks are told from signals by private values of std and parking_lot.
#[test]
fn each_kind_of_lock_is_told_from_a_signal() {
    fn is_named(wait_forever: fn()) -> bool {
        let problem = run_on_host(async move || {
            thread::spawn(wait_forever);
            tokio::time::sleep(SECOND).await;
            Err("the end".into())
        });
        problem.is_some_and(|problem| problem.contains("has had a deadlock"))
    }

    assert!(is_named(|| {
        let lock = Mutex::new(());
        let _guards = (lock.lock(), lock.lock());
    }));
    assert!(is_named(|| {
        let lock = RwLock::new(());
        let _guards = (lock.write(), lock.read());
    }));
    assert!(is_named(|| {
        let lock = parking_lot::Mutex::new(());
        let _guards = (lock.lock(), lock.lock());
    }));
    assert!(is_named(|| {
        let lock = parking_lot_0_12::Mutex::new(());
        let _guards = (lock.lock(), lock.lock());
    }));

    assert!(!is_named(thread::park));
    assert!(!is_named(|| parking_lot::Condvar::new().wait(&mut parking_lot::Mutex::new(()).lock())));
    assert!(
        !is_named(|| parking_lot_0_12::Condvar::new().wait(&mut parking_lot_0_12::Mutex::new(()).lock()))
    );
    assert!(!is_named(|| {
        let (lock, arrival) = &(Mutex::new(()), Condvar::new());
        for _ in 0..2 {
            drop(arrival.wait_timeout(lock.lock().unwrap(), SECOND / 10));
            arrival.notify_one();
        }
        drop(arrival.wait(lock.lock().unwrap()));
    }));
}

#[test]
fn a_limit_in_a_smaller_run_ends_only_the_shrinking() {
    async fn loop_without_pause() -> Result {
        loop {
            tokio::task::yield_now().await;
        }
    }

    // A run fails at its second step. One without any step never lets time pass at its end.
    let test = new_test("limit-while-shrinking", |sim| {
        let db = sim.host("db", async || Ok(0)).step("count", async |count, _| {
            *count += 1;
            if *count == 2 { Err("the cause".into()) } else { Ok(()) }
        });
        db.eventually(async |count| if *count == 0 { loop_without_pause().await } else { Ok(()) });
    });
    let report = check(test.seed(1), Budget::Cases(2)).unwrap_err().to_string();
    assert_says(Some(&report), &["FAIL", "the cause", "host-failures/limit-while-shrinking"]);
}
