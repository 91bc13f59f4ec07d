//! The threads of a host: their time, their waits for each other and for tasks, and their panics.

use std::cell::RefCell;
use std::collections::HashSet;
use std::fs::File;
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Barrier, Condvar, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use rumormill_hosts::probes::{digest_runs, run_calmly};
use rumormill_hosts::{Fault, OrUnknown as _, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;

use crate::{SECOND, assert_says, run_on_host};

const MINUTE: Duration = Duration::from_secs(60);

/// Runs a closure on a new thread, and waits for its result without blocking.
pub(crate) async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (sender, result) = oneshot::channel();
    thread::spawn(move || _ = sender.send(work()));
    result.await.expect("the thread returns")
}

#[track_caller]
fn assert_about(time: Duration, expected: Duration) {
    assert!(expected <= time && time < expected + SECOND / 50, "{time:?} is not about {expected:?}");
}

#[test]
fn sleeps_and_timeouts_take_virtual_time() {
    let waits: [fn(Duration); 4] = [
        thread::sleep,
        thread::park_timeout,
        |time| drop(Condvar::new().wait_timeout(Mutex::new(()).lock().unwrap(), time)),
        |time| _ = parking_lot::Condvar::new().wait_for(&mut parking_lot::Mutex::new(()).lock(), time),
    ];
    let code = async move || {
        for wait in waits {
            let start = tokio::time::Instant::now();
            let measure = move || {
                let start = Instant::now();
                wait(MINUTE / 4);
                start.elapsed()
            };
            assert_about(on_thread(measure).await, MINUTE / 4);
            assert_about(start.elapsed(), MINUTE / 4);
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_closure_waits_for_a_task_a_timer_and_the_network() {
    let code = async || {
        let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
        let worker = spawn_blocking(move || {
            let number = receiver.blocking_recv().expect("the task sends");
            Handle::current().block_on(async {
                tokio::time::sleep(SECOND).await;
                let mut stream = TcpStream::connect("echo:7").await?;
                stream.write_u8(number).await?;
                stream.read_u8().await
            })
        });

        tokio::time::sleep(SECOND).await;
        sender.send(7).await?;
        assert_eq!(worker.await??, 7);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn closures_wait_for_each_other() {
    let code = async || {
        let barrier = Arc::new(Barrier::new(20));
        let closures = [(); 20].map(|()| Arc::clone(&barrier)).map(|it| spawn_blocking(move || it.wait()));
        for closure in closures {
            closure.await?;
        }
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_task_that_blocks_lets_time_pass_for_its_threads_and_its_peers() {
    let test = Test::new("blocked", |sim| {
        sim.host("db", async || {
            let (mut stream, _) = tokio::net::TcpListener::bind("0.0.0.0:7").await?.accept().await?;
            let of_std = Instant::now();
            let of_tokio = tokio::time::Instant::now();
            thread::scope(|scope| _ = scope.spawn(|| thread::sleep(SECOND)));
            thread::sleep(SECOND);
            let (_sender, receiver) = mpsc::channel::<()>();
            assert!(receiver.recv_timeout(SECOND).is_err());
            stream.write_u8(1).await?;

            tokio::time::sleep(SECOND).await;
            assert_about(of_std.elapsed(), 4 * SECOND);
            assert_about(of_tokio.elapsed(), 4 * SECOND);
            Ok(stream.write_u8(2).await?)
        });
    });
    test.assert_script(async |_| {
        let mut stream = TcpStream::connect("db:7").await?;
        let start = Instant::now();
        for seconds in [3, 4] {
            stream.read_u8().await?;
            assert_about(start.elapsed(), seconds * SECOND);
        }
        Ok(())
    });
}

#[test]
fn a_task_gets_a_lock_that_a_thread_holds_during_a_sync() {
    static IN_STATIC: Mutex<()> = Mutex::new(());

    async fn contend(lock: impl std::ops::Deref<Target = Mutex<()>> + Clone + Send + 'static) {
        let (sender, has_lock) = oneshot::channel();
        let sync = |lock: &Mutex<()>, sender: Option<oneshot::Sender<()>>| {
            let _guard = lock.lock().unwrap();
            sender.map(|sender| sender.send(()));
            File::create("log").unwrap().sync_all().unwrap();
        };

        let [first, second] = [lock.clone(), lock.clone()];
        let holder = spawn_blocking(move || sync(&first, Some(sender)));
        has_lock.await.unwrap();
        let waiter = spawn_blocking(move || sync(&second, None));
        tokio::task::yield_now().await;
        drop(lock.lock());
        holder.await.and(waiter.await).unwrap();
    }

    let code = async || {
        contend(Arc::new(Mutex::new(()))).await;
        contend(&IN_STATIC).await;
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_task_gets_a_lock_that_a_thread_takes_again_at_once() {
    fn sync_under(is_closed: impl std::ops::Deref<Target = bool>) -> bool {
        File::create("log").and_then(|log| log.sync_all()).expect("the disk works");
        *is_closed
    }

    let code = async || {
        let is_closed = Arc::new((parking_lot::Mutex::new(false), Mutex::new(false)));
        let [first, second] = [Arc::clone(&is_closed), Arc::clone(&is_closed)];
        let flushers = [
            thread::spawn(move || while !sync_under(first.0.lock()) {}),
            thread::spawn(move || while !sync_under(second.1.lock().unwrap()) {}),
        ];

        tokio::time::sleep(SECOND / 50).await;
        // The time of a task that blocks passes although the threads never rest.
        thread::sleep(4 * SECOND);
        *is_closed.0.lock() = true;
        *is_closed.1.lock().unwrap() = true;
        assert!(flushers.map(thread::JoinHandle::join).iter().all(Result::is_ok));
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn the_names_of_functions_decide_nothing() {
    mod once {
        pub(super) fn start_ticker() {
            std::thread::spawn(|| {
                loop {
                    std::thread::sleep(super::MINUTE);
                }
            });
        }
    }

    fn yield_while_contended() {
        let worker = thread::spawn(|| {});
        while !worker.is_finished() {
            thread::yield_now();
        }
    }

    let code = async || {
        once::start_ticker();
        yield_while_contended();
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_loop_that_yields_waits_for_the_other_side() {
    let code = async || {
        let flags = Arc::new([AtomicBool::new(false), AtomicBool::new(false)]);
        let spin = |flag: &AtomicBool| {
            while !flag.load(Ordering::Acquire) {
                thread::yield_now();
            }
        };

        let of_thread = Arc::clone(&flags);
        thread::spawn(move || {
            spin(&of_thread[0]);
            thread::sleep(SECOND / 100);
            of_thread[1].store(true, Ordering::Release);
        });
        tokio::time::sleep(SECOND / 100).await;
        flags[0].store(true, Ordering::Release);
        spin(&flags[1]);
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn the_destructor_of_a_thread_local_still_has_its_host() {
    struct Flusher;

    impl Drop for Flusher {
        fn drop(&mut self) {
            thread::sleep(SECOND);
            std::fs::write("flushed-by-destructor", "yes").unwrap();
        }
    }

    thread_local!(static FLUSHER: RefCell<Option<Flusher>> = const { RefCell::new(None) });
    let code = async || {
        thread::spawn(|| FLUSHER.set(Some(Flusher))).join().unwrap();
        assert_eq!(std::fs::read("flushed-by-destructor")?, b"yes");
        Ok(())
    };
    assert_eq!(run_on_host(code), None);
    assert!(!std::fs::exists("flushed-by-destructor").unwrap());
}

fn find_problem(allowed: &'static [&'static str], work: fn()) -> Option<String> {
    run_calmly(Test::new("thread-panics", move |sim| {
        let main = async move || Ok(thread::spawn(work));
        sim.host("db", main).allow_panics(allowed).eventually(async |_| Ok(()));
    }))
}

#[test]
fn the_panic_of_a_thread_fails_unless_it_is_allowed() {
    assert_says(
        find_problem(&[], || panic!("the cause")).as_deref(),
        &["the cause (in a thread)", "threads.rs"],
    );
    assert_eq!(find_problem(&["expected"], || panic!("expected")), None);

    let resumed = find_problem(&[], || {
        let catch = || catch_unwind(|| panic!("the cause")).unwrap_err();
        std::panic::resume_unwind(thread::spawn(catch).join().unwrap())
    });
    let joined = run_on_host(async || thread::spawn(|| panic!("the cause")).join().unwrap());
    let resumed_in_task = run_calmly(Test::new("resumed", |sim| {
        let main = async || {
            let panic = on_thread(|| catch_unwind(|| panic!("the cause")).unwrap_err()).await;
            Ok(tokio::spawn(async move { std::panic::resume_unwind(panic) }))
        };
        sim.host("db", main).allow_panics(&["another"]).eventually(async |_| Ok(()));
    }));
    for problem in [resumed, joined, resumed_in_task] {
        assert_says(problem.as_deref(), &["the cause", "threads.rs"]);
    }
}

#[test]
fn a_thread_that_joins_itself_panics() {
    let problem = find_problem(&[], || {
        let (sender, own_handle) = mpsc::channel::<thread::JoinHandle<()>>();
        sender.send(thread::spawn(move || _ = own_handle.recv().unwrap().join())).unwrap();
    });
    assert_says(problem.as_deref(), &["failed to join thread"]);
}

#[test]
fn a_hang_names_the_threads_that_wait() {
    let test = Test::new("waiting-thread", |sim| {
        sim.host("db", async || {
            let (sender, receiver) = mpsc::channel::<()>();
            thread::spawn(move || receiver.recv());
            Ok(sender)
        });
    });
    let report = rumormill_hosts::probes::check_script(test, async |_| std::future::pending().await);
    let text = report.unwrap_err().to_string();
    assert_says(Some(&text), &["1 thread started in hosts::threads::a_hang_names"]);
}

/// Adds a host whose workers use all that runs share by chance, and send what they have seen in their order.
fn add_busy_workers(sim: &mut Sim) {
    static LOG: Mutex<u64> = Mutex::new(0);

    // The locks of this version read a clock to be fair.
    fn work(seen: &parking_lot_0_12::Mutex<Vec<u8>>, number: u8) {
        for _ in 0..3 {
            *LOG.lock().expect("no worker has panicked") += 1;
            println!("worker {number}");
            let mut seen = seen.lock();
            thread::sleep(Duration::from_micros(100));
            seen.extend((0..4).collect::<HashSet<u8>>().into_iter().next().map(|it| 4 * number + it));
        }
        thread::yield_now();
        File::create("log").and_then(|file| file.sync_data()).expect("the disk works");
    }

    sim.host("app", async || Ok(())).with_faults([Fault::Kill, Fault::Crash]).timeout(SECOND).step(
        "work",
        async |(), step| {
            if step.random_below(16) > 0 {
                return Ok(());
            }
            let seen = Arc::new(parking_lot_0_12::Mutex::new(Vec::new()));
            let [first, second, third] = [(); 3].map(|()| Arc::clone(&seen));
            let closure = spawn_blocking(move || work(&first, 0));
            tokio::join!(on_thread(move || work(&second, 1)), on_thread(move || work(&third, 2)));
            closure.await?;
            Err(format!("{:?}", seen.lock())).or_unknown()
        },
    );
}

#[test]
fn forty_seeds_give_the_same_runs_alone_and_in_parallel() {
    let digest = |thread_count| digest_runs(Test::new("busy-workers", add_busy_workers), 0..40, thread_count);
    let alone = digest(1);
    assert_eq!(alone, digest(4));
    assert_eq!(alone.iter().collect::<HashSet<_>>().len(), 40);
}
