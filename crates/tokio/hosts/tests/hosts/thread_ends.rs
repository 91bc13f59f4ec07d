//! What becomes of the threads of a process that has ended.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread::{self, JoinHandle};

use rumormill_hosts::probes::{check, digest_runs, run_calmly};
use rumormill_hosts::{Budget, Fault, Test};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::emulator::skip_under_emulator;
use crate::{SECOND, assert_says, is_in_own_process, new_test, run_in_own_process};

/// A store whose destructor stops its thread, and waits for it.
struct Store {
    is_closed: Arc<AtomicBool>,
    flusher: Option<JoinHandle<()>>,
    _jobs: mpsc::Sender<()>,
}

impl Drop for Store {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::Relaxed);
        self.flusher.take().map(JoinHandle::join);
    }
}

/// Starts a thread of each kind that ends with its process.
fn start_threads() -> Store {
    let is_closed = Arc::new(AtomicBool::new(false));
    let of_flusher = Arc::clone(&is_closed);
    let flusher = thread::spawn(move || {
        while !of_flusher.load(Ordering::Relaxed) {
            thread::sleep(10 * SECOND);
        }
        fs::write("closed", "yes").expect("the calls of an ended process succeed");
    });

    let (jobs, queue) = mpsc::channel();
    thread::spawn(move || queue.iter().count());
    let sleep_forever = || {
        let _memory = vec![1_u8; 10_000];
        loop {
            thread::sleep(10 * SECOND);
        }
    };
    thread::spawn(sleep_forever);
    spawn_blocking(sleep_forever);
    Store { is_closed, flusher: Some(flusher), _jobs: jobs }
}

/// Returns a number of `/proc/self/status`.
fn read_status(name: &str) -> u64 {
    let status = fs::read_to_string("/proc/self/status").expect("Linux has this file");
    let line = status.lines().find_map(|line| line.strip_prefix(name)).expect("it has this line");
    line.split_whitespace().next().and_then(|number| number.parse().ok()).expect("it begins with a number")
}

/// Returns the size of the blocks that `malloc` has handed out and not got back, in KiB.
///
/// The resident memory would also count what is free. That grows with the number of threads that happen to
/// allocate at the same time, because each gets an arena of its own.
#[expect(unsafe_code, reason = "the standard library has no figures of its allocator")]
fn measure_heap() -> libc::c_int {
    // SAFETY: the function has no precondition.
    let heap = unsafe { libc::mallinfo() };
    (heap.uordblks + heap.hblkhd) / 1024
}

/// Returns true in a process that runs only this test. Otherwise it starts one, and checks that it passes.
fn is_alone(test: &str) -> bool {
    if !is_in_own_process() {
        let output = run_in_own_process(&format!("thread_ends::{test}"), &[]);
        assert_says(str::from_utf8(&output.stdout).ok(), &["ok. 1 passed"]);
    }
    is_in_own_process()
}

#[test]
fn kills_leave_neither_threads_nor_memory() {
    if skip_under_emulator("the emulator keeps memory for each thread that has ended") {
        return;
    }

    if is_alone("kills_leave_neither_threads_nor_memory") {
        let test = Test::new("leaks", |sim| {
            sim.host("db", async || Ok(start_threads()))
                .with_faults([Fault::Kill])
                .eventually(async |_| Ok(()));
        });
        let measure = |run_count| {
            assert!(digest_runs(test.clone(), 0..run_count, 2).iter().all(|run| run.starts_with("pass")));
            (read_status("Threads:"), measure_heap())
        };

        let (first_threads, first_kilobytes) = measure(4);
        let (threads, kilobytes) = measure(if test_size::is_thorough() { 500 } else { 16 });
        println!("threads: {first_threads}, then {threads}; KiB: {first_kilobytes}, then {kilobytes}");
        // A thread that has had its last turn may not have left Linux yet.
        assert!(threads < first_threads + 20, "{first_threads} threads have become {threads}");
        assert!(kilobytes < first_kilobytes + 2_000, "{first_kilobytes} KiB have become {kilobytes}");
    }
}

#[test]
fn a_killed_thread_changes_no_file_and_its_owner_need_not_wait_for_it() {
    let test = Test::new("joined", |sim| {
        sim.host("db", async || {
            assert!(!fs::exists("closed")?);
            // This store waits for a thread whose channel it closes only afterwards.
            let (jobs, queue) = mpsc::channel();
            let flusher = Some(thread::spawn(move || _ = queue.iter().count()));
            Ok([start_threads(), Store { is_closed: Arc::default(), flusher, _jobs: jobs }])
        });
    });
    test.assert_script(async |script| {
        for _ in 0..2 {
            script.kill("db");
            script.restart("db");
            sleep(SECOND).await;
        }
        Ok(())
    });
}

/// Returns the problem of a run with one host, which the end of that run kills.
fn end_host<S: 'static>(start: fn() -> S) -> Option<String> {
    run_calmly(Test::new("ended", move |sim| {
        sim.host("db", async move || Ok(start())).eventually(async |_| Ok(()));
    }))
}

#[test]
fn workers_end_although_a_task_keeps_their_channels_open() {
    struct Worker(Option<(mpsc::Sender<()>, JoinHandle<usize>)>);

    impl Drop for Worker {
        fn drop(&mut self) {
            let (jobs, thread) = self.0.take().unwrap();
            drop(jobs);
            thread.join().unwrap();
        }
    }

    fn start_worker() -> Worker {
        let (jobs, queue) = mpsc::channel();
        let of_task = jobs.clone();
        tokio::spawn(async move { (std::future::pending::<()>().await, of_task) });
        Worker(Some((jobs, thread::spawn(move || queue.iter().count()))))
    }

    assert_eq!(end_host(|| [start_worker(), start_worker()]), None);
}

#[test]
fn a_thread_that_cannot_unwind_stays_behind() {
    struct AbortOnDrop;

    impl Drop for AbortOnDrop {
        fn drop(&mut self) {
            std::process::abort();
        }
    }

    let loops: [fn(); 3] = [
        || loop {
            thread::yield_now();
        },
        || loop {
            fs::File::create("log").and_then(|log| log.sync_all()).unwrap();
        },
        || {
            let _guard = AbortOnDrop;
            loop {
                thread::sleep(SECOND);
            }
        },
    ];
    let test = Test::new("behind", move |sim| _ = sim.host("db", async move || Ok(loops.map(thread::spawn))));
    test.assert_script(async |_| Ok(()));
}

#[test]
fn threads_that_never_end_cut_the_search_short() {
    if is_alone("threads_that_never_end_cut_the_search_short") {
        let test = new_test("left-over", |sim| {
            let main = async || {
                for _ in 0..20 {
                    let wait = || drop(Condvar::new().wait_while(Mutex::new(()).lock().unwrap(), |()| true));
                    thread::Builder::new().stack_size(100_000).spawn(wait)?;
                }
                Ok(())
            };
            sim.host("db", main).eventually(async |()| Ok(()));
        });
        let note = check(test, Budget::Cases(10_000)).unwrap();
        assert_says(
            Some(&note),
            &["passed", "the search has ended early", "started in hosts::thread_ends::"],
        );
    }
}
