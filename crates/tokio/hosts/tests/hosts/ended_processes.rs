//! No check sees what a process does after its end, and cleaning up after it changes no verdict.

use std::fs::File;
use std::future::pending;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use rumormill_hosts::probes::{check, check_script, run_calmly};
use rumormill_hosts::{Budget, Fault, Result, Test};
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::panics::OnDrop;
use crate::threads::on_thread;
use crate::{SECOND, assert_says, new_test};

/// Runs a script that kills and restarts a host twice, and returns its report if it fails.
/// All starts of the host share one value.
fn restart_twice<T: Default + 'static, S: 'static>(
    name: &str,
    drops_at_kill: bool,
    main: impl AsyncFn(Arc<T>) -> Result<S> + Copy + Send + Sync + 'static,
) -> Option<String> {
    let test = Test::new(name, move |sim| {
        let shared = Arc::new(T::default());
        let db = sim.host("db", async move || main(Arc::clone(&shared)).await);
        if drops_at_kill {
            db.drop_at_kill();
        }
    });
    let result = check_script(test, async |script| {
        for _ in 0..2 {
            sleep(SECOND).await;
            script.kill("db");
            script.restart("db");
            script.on("db", async |_: &mut S| Ok(())).await?;
        }
        Ok(())
    });
    result.err().map(|report| report.to_string())
}

#[test]
fn neither_a_thread_nor_a_destructor_reaches_a_mock_after_a_kill() {
    let main = async |effects: Arc<AtomicU32>| {
        sleep(SECOND / 2).await;
        assert_eq!(effects.load(Ordering::Relaxed), 0);

        let count = move || _ = effects.fetch_add(1, Ordering::Relaxed);
        let of_task = OnDrop(count.clone());
        let of_state = OnDrop(count.clone());
        tokio::spawn(async move { (pending::<()>().await, of_task) });
        thread::spawn(move || {
            thread::sleep(2 * SECOND);
            count();
        });
        Ok(of_state)
    };
    assert_eq!(restart_twice("no-effects", false, main), None);
}

#[test]
fn the_next_start_gets_a_lock_that_a_killed_thread_holds() {
    type Locks = (Mutex<()>, parking_lot::Mutex<()>);
    fn take_both(locks: &Locks) {
        drop(locks.0.lock());
        drop(locks.1.lock());
    }

    for is_on_thread in [false, true] {
        let main = async move |locks: Arc<Locks>| {
            let [of_waiter, first, second] = [(); 3].map(|()| Arc::clone(&locks));
            if is_on_thread {
                on_thread(move || take_both(&of_waiter)).await
            } else {
                take_both(&locks)
            }

            thread::spawn(move || first.0.lock().map(|_guard| thread::sleep(5 * SECOND)).is_ok());
            thread::spawn(move || (second.1.lock(), thread::sleep(5 * SECOND)).1);
            Ok(())
        };
        assert_eq!(restart_twice("held-lock", false, main), None);
    }
}

#[test]
fn the_next_start_may_wake_a_task_of_a_killed_process() {
    let main = async |event: Arc<Notify>| {
        event.notify_waiters();
        Ok(tokio::spawn(async move { event.notified().await }))
    };
    assert_eq!(restart_twice("stale-waker", false, main), None);
}

/// Returns a guard that sets a flag while it lives, or an error if the flag is set.
fn claim(is_claimed: Arc<AtomicBool>) -> Result<impl Sized> {
    if is_claimed.swap(true, Ordering::Relaxed) {
        return Err("it is claimed".into());
    }
    Ok(OnDrop(move || is_claimed.store(false, Ordering::Relaxed)))
}

#[test]
fn a_library_that_lists_its_open_paths_can_open_them_again() {
    let open = async |is_open| Ok((claim(is_open)?, File::create("store")?));
    assert_eq!(restart_twice("open-paths", false, open), None);

    let test = new_test("open-paths-in-search", move |sim| {
        let is_open = Arc::default();
        let db = sim.host("db", async move || open(Arc::clone(&is_open)).await);
        db.with_faults([Fault::Kill]).eventually(async |_| Ok(()));
    });
    let note = check(test.seed(1), Budget::Cases(2)).unwrap();
    assert_says(Some(&note), &["passed", "could open its files again only after the destructors"]);
    assert!(!std::fs::exists("host-failures/open-paths-in-search").unwrap());
}

#[test]
fn a_guard_of_the_test_needs_one_call_which_its_report_names() {
    let main = async |is_alive| claim(is_alive);
    assert_says(restart_twice("guard", false, main).as_deref(), &["FAIL", "`.drop_at_kill()`"]);
    assert_eq!(restart_twice("guard", true, main), None);
}

#[test]
fn no_destructor_changes_a_verdict() {
    let destructors: [fn(); 4] = [
        || panic!("it was not committed"),
        || std::process::abort(),
        thread::park,
        || _ = thread::spawn(thread::park).join(),
    ];
    for destructor in destructors {
        let main = async move |_: Arc<()>| {
            let of_task = [OnDrop(destructor), OnDrop(destructor)];
            tokio::spawn(async move { (pending::<()>().await, of_task) });
            Ok([OnDrop(destructor), OnDrop(destructor)])
        };
        assert_eq!(restart_twice("bad-destructors", false, main), None);

        let test = Test::new("failure-and-bad-destructors", move |sim| {
            sim.host("db", async move || main(Arc::default()).await);
            sim.host::<()>("app", async || Err("the cause".into())).eventually(async |()| Ok(()));
        });
        assert_says(run_calmly(test).as_deref(), &["the cause"]);
    }
}
