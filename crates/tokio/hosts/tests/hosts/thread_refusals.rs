//! Threads and waits that cannot be simulated are refused, with their callers. They never fail or hang a
//! test.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, LazyLock, Mutex, mpsc};
use std::thread;

use rumormill_hosts::probes::check;
use rumormill_hosts::{Budget, Result};
use tokio::sync::oneshot;

use crate::refusals::assert_refuses;
use crate::threads::on_thread;
use crate::{SECOND, assert_says, has_names, is_in_own_process, new_test, run_in_own_process, run_on_host};

type Job = Box<dyn FnOnce() + Send>;

fn start_pool() -> mpsc::Sender<Job> {
    let (jobs, queue) = mpsc::channel::<Job>();
    thread::spawn(move || {
        for job in queue {
            job();
        }
    });
    jobs
}

/// Waits for a job of a pool, with `await`.
async fn await_job(pool: &mpsc::Sender<Job>) -> Result {
    let (done, is_done) = oneshot::channel();
    pool.send(Box::new(|| _ = done.send(()))).expect("the pool lives");
    Ok(is_done.await?)
}

/// Does the same, but blocks.
fn block_on_job(pool: &mpsc::Sender<Job>) {
    let (done, is_done) = mpsc::channel();
    pool.send(Box::new(move || _ = done.send(()))).expect("the pool lives");
    is_done.recv().expect("the job runs");
}

/// Returns the report of a search in which one host repeats a step.
fn search(name: &str, step: impl AsyncFn() -> Result + Copy + Send + Sync + 'static) -> String {
    let test = new_test(name, move |sim| {
        sim.host("app", async || Ok(())).step("work", async move |(), _| step().await);
    });
    check(test.seed(1), Budget::Cases(1_000)).expect_err("it is refused").to_string()
}

#[test]
fn a_pool_in_a_static_is_refused_in_each_test_that_uses_it() {
    static POOL: LazyLock<mpsc::Sender<Job>> = LazyLock::new(start_pool);

    let first = search("lazy-pool", async || await_job(&POOL).await);
    assert_says(Some(&first), &["REFUSED  app shares a thread", "::await_job"]);
    assert_refuses("shares a thread with another host, or with an earlier", || block_on_job(&POOL));
}

#[test]
fn a_pool_that_a_later_run_finds_in_a_static_is_refused() {
    static POOL: Mutex<Option<mpsc::Sender<Job>>> = Mutex::new(None);

    let report = search("kept-pool", async || {
        let pool = POOL.lock()?.get_or_insert_with(start_pool).clone();
        await_job(&pool).await
    });
    assert_says(Some(&report), &["REFUSED  app shares a thread", "::await_job", "tracer"]);
}

#[test]
fn a_pool_outside_the_hosts_that_wakes_a_task_is_refused() {
    static POOL: LazyLock<mpsc::Sender<Job>> = LazyLock::new(start_pool);
    block_on_job(&POOL);

    let code = async || {
        let (done, is_done) = oneshot::channel();
        let task = tokio::spawn(is_done);
        tokio::time::sleep(SECOND).await;
        POOL.send(Box::new(|| _ = done.send(()))).expect("the pool lives");
        block_on_job(&POOL);
        Ok(task.await??)
    };
    assert_says(
        run_on_host(code).as_deref(),
        &["REFUSED  app is woken by a thread that was started outside"],
    );
}

#[test]
fn threads_that_wait_on_a_static_are_refused() {
    static QUEUE: (Mutex<()>, Condvar) = (Mutex::new(()), Condvar::new());

    let code = async || {
        on_thread(|| drop(QUEUE.1.wait_timeout(QUEUE.0.lock().unwrap(), 1_000 * SECOND))).await;
        Ok(())
    };
    assert_says(
        run_on_host(code).as_deref(),
        &["REFUSED  app waits for long on a lock or a condition in a static"],
    );
}

#[test]
fn the_thread_of_another_runtime_has_a_remedy_of_its_own() {
    mod futures_timer {
        use std::sync::LazyLock;
        use std::thread::{self, JoinHandle};

        pub(super) fn wake_helper() {
            static HELPER: LazyLock<JoinHandle<()>> = LazyLock::new(|| {
                thread::spawn(|| {
                    loop {
                        thread::park();
                    }
                })
            });
            HELPER.thread().unpark();
        }
    }

    let report = search("timer", async || {
        futures_timer::wake_helper();
        Ok(())
    });
    assert_says(Some(&report), &["REFUSED  app shares a thread"]);
    assert!(!has_names() || report.contains("hosts.md#futures-timer"), "{report}");
}

#[test]
fn a_task_that_blocks_for_long_is_refused() {
    assert_refuses("blocks its runtime", || thread::sleep(60 * SECOND));
    assert_refuses("blocks its runtime", || {
        let (_sender, receiver) = mpsc::channel::<()>();
        thread::spawn(move || _ = receiver.recv()).join().unwrap();
    });
}

#[expect(unsafe_code, reason = "it waits in the C library")]
fn wait_in_c() {
    let mut mutex = libc::PTHREAD_MUTEX_INITIALIZER;
    let mut condition = libc::PTHREAD_COND_INITIALIZER;
    // SAFETY: both are initialised, and the mutex is locked.
    unsafe {
        libc::pthread_mutex_lock(&raw mut mutex);
        libc::pthread_cond_wait(&raw mut condition, &raw mut mutex);
    }
}

fn spin() {
    let flag = Arc::new(AtomicBool::new(false));
    while !flag.load(Ordering::Relaxed) {}
}

fn block_on_task() {
    let (sender, receiver) = mpsc::channel();
    tokio::spawn(async move { sender.send(()) });
    thread::spawn(thread::park);
    receiver.recv().expect("the task sends");
}

/// Returns what a test prints whose host gets stuck in the way that the variable `STUCK` names.
fn get_stuck(way: &str) -> String {
    let name = "thread_refusals::a_host_that_gets_stuck_is_refused";
    let output =
        run_in_own_process(name, &[("RUMORMILL_TEST_STUCK", way), ("RUMORMILL_HANDLER_LIMIT", "2s")]);
    assert_eq!(output.status.code(), Some(101), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn a_host_that_gets_stuck_is_refused() {
    const ENDS_PROGRAM: &str = "ends all tests of the program";
    if is_in_own_process() {
        let report = run_on_host(async || {
            match &*std::env::var("RUMORMILL_TEST_STUCK")? {
                "thread in C" => on_thread(wait_in_c).await,
                "task in C" => wait_in_c(),
                "spin" => on_thread(spin).await,
                _ => block_on_task(),
            }
            Ok(())
        });
        panic!("{}", report.unwrap_or_default());
    }

    let in_thread = get_stuck("thread in C");
    assert_says(Some(&in_thread), &["REFUSED  app waits inside the C library", "::wait_in_c", "tracer"]);
    assert!(!in_thread.contains(ENDS_PROGRAM), "{in_thread}");
    assert_says(Some(&get_stuck("task in C")), &["REFUSED  app waits inside", "::wait_in_c", ENDS_PROGRAM]);
    assert_says(Some(&get_stuck("spin")), &["REFUSED  app has a thread that keeps running", "::spin"]);
    assert_says(
        Some(&get_stuck("task")),
        &["REFUSED  app blocks its runtime", "::block_on_task", ENDS_PROGRAM],
    );
}
