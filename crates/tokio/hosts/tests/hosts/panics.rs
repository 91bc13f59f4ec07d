//! Panics of hosts, which must be seen, and must not end the test program.

use std::cell::Cell;
use std::fs::{self, File};
use std::future::pending;
use std::io::Write as _;
use std::net::Shutdown;
use std::panic::{catch_unwind, resume_unwind};
use std::rc::Rc;
use std::sync::{Arc, Mutex};

use rumormill_hosts::probes::run_calmly;
use rumormill_hosts::{Result, Test};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinSet, LocalSet, spawn_blocking, spawn_local};
use tokio::time::sleep;

use crate::{SECOND, assert_says, is_in_own_process, run_in_own_process};

/// A file whose destructor panics unless it can add a last record.
struct Segment(File);

impl Drop for Segment {
    fn drop(&mut self) {
        self.0.write_all(b"closed").expect("the record is written");
        self.0.sync_all().expect("the record is synced");
        fs::write("clean", "yes").expect("the mark is written");
        assert_eq!(fs::read("clean").expect("the mark is read"), b"yes");
    }
}

/// Spawns a task with two segments, and fails if the destructors of an earlier process have had an effect.
fn open_segments() -> Result {
    assert!(!fs::exists("clean")?);
    let mut segments = Vec::new();
    for name in ["0.log", "1.log"] {
        let file = File::options().append(true).create(true).open(name)?;
        assert_eq!(file.metadata()?.len(), 0);
        segments.push(Segment(file));
    }

    tokio::spawn(async move {
        let _segments = segments;
        pending::<()>().await;
    });
    Ok(())
}

#[test]
fn the_destructors_of_an_ended_host_succeed_on_files_and_change_none() {
    let test = Test::new("segments", |sim| {
        let start_count = Rc::new(Cell::new(0));
        let main = async move || {
            open_segments()?;
            sleep(SECOND).await;
            start_count.update(|count| count + 1);
            if start_count.get() == 1 { Err("the first start fails".into()) } else { Ok(start_count.get()) }
        };
        sim.host("db", main).restart();
    });

    test.assert_script(async |script| {
        let count_starts = async || script.on("db", async |count: &mut i32| Ok(*count)).await;
        sleep(5 * SECOND).await;
        assert_eq!(count_starts().await?, 2);
        script.kill("db");
        script.restart("db");
        assert_eq!(count_starts().await?, 3);
        script.crash("db");
        script.restart("db");
        assert_eq!(count_starts().await?, 4);
        Ok(())
    });
}

/// A value whose destructor calls a closure.
pub(crate) struct OnDrop<F: FnMut()>(pub(crate) F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        self.0();
    }
}

/// Returns the problem of a host that runs some code, and then waits for a second.
fn find_problem(
    allowed: &'static [&'static str],
    code: impl AsyncFn() + Copy + Send + Sync + 'static,
) -> Option<String> {
    run_calmly(Test::new("panics", move |sim| {
        let main = async move || {
            code().await;
            sleep(SECOND).await;
            Ok(())
        };
        sim.host("db", main).allow_panics(allowed).eventually(async |()| Ok(()));
    }))
}

#[test]
fn a_panic_among_tasks_that_wake_each_other_fails_only_its_run() {
    let problem = find_problem(&[], async || {
        for _ in 0..20 {
            let (first, first_end) = oneshot::channel::<()>();
            let (second, second_end) = oneshot::channel::<()>();
            tokio::spawn(async move {
                let _senders = (first, second);
                let mut tasks = JoinSet::new();
                tasks.spawn(pending::<()>());
                tasks.spawn(pending());
                tasks.join_next().await
            });
            tokio::spawn(first_end);
            tokio::spawn(second_end);
        }
        sleep(SECOND).await;
        tokio::spawn(async { panic!("the cause") });
    });
    assert_says(problem.as_deref(), &["the cause", "panics.rs"]);
}

#[test]
fn a_caught_panic_fails_unless_it_is_allowed() {
    async fn catch_in(place: usize) {
        let catch = || _ = catch_unwind(|| panic!("caught"));
        match place {
            0 => catch(),
            1 => _ = tokio::spawn(async move { catch() }).await,
            2 => _ = LocalSet::new().run_until(async { spawn_local(async move { catch() }).await }).await,
            3 => _ = spawn_blocking(catch).await,
            _ => _ = std::thread::spawn(catch),
        }
    }

    for place in 0..5 {
        let problem = find_problem(&["another"], async move || catch_in(place).await);
        assert_says(problem.as_deref(), &["caught", "panics.rs", "allow_panics"]);
        assert_eq!(find_problem(&["caught"], async move || catch_in(place).await), None);
    }
}

#[test]
fn no_list_allows_a_panic_that_ends_main() {
    for allowed in [&[][..], &["the cause"]] {
        let problem = find_problem(allowed, async || panic!("the cause")).unwrap();
        assert!(problem.contains("the cause") && !problem.contains("allow_panics"), "{problem}");
    }
}

#[test]
fn a_panic_that_tokio_swallows_is_seen() {
    let resumed = find_problem(&[], async || {
        tokio::spawn(async {
            let panic = catch_unwind(|| panic!("the cause")).unwrap_err();
            sleep(SECOND / 2).await;
            resume_unwind(panic)
        });
    });
    let in_local_set = find_problem(&[], async || {
        LocalSet::new().run_until(async { _ = spawn_local(async { panic!("the cause") }).await }).await;
    });
    let after_abort = find_problem(&[], async || {
        let guard = OnDrop(|| panic!("the cause"));
        tokio::spawn(async move { (pending::<()>().await, guard) }).abort();
    });
    let in_closure = find_problem(&["another"], async || _ = spawn_blocking(|| panic!("the cause")).await);

    for problem in [resumed, in_local_set, after_abort, in_closure] {
        assert_says(problem.as_deref(), &["the cause", "panics.rs"]);
    }
}

/// Says farewell on a connection that it has, on a new one, and by UDP.
fn say_farewell(mut stream: &std::net::TcpStream) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    stream.write_all(b"farewell")?;
    stream.shutdown(Shutdown::Both)?;
    std::net::TcpStream::connect(stream.peer_addr()?)?.write_all(b"farewell")?;
    std::net::UdpSocket::bind("0.0.0.0:0")?.send_to(b"farewell", "script:7")?;
    Ok(())
}

#[test]
fn the_destructors_of_an_ended_host_succeed_on_sockets_and_send_nothing() {
    let results = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&results);
    let test = Test::new("farewell", move |sim| {
        let log = Arc::clone(&log);
        sim.host("db", async move || {
            sleep(SECOND).await;
            let stream = TcpStream::connect("script:7").await?.into_std()?;
            let log = Arc::clone(&log);
            Ok(OnDrop(move || log.lock().unwrap().push(say_farewell(&stream).map_err(|it| it.to_string()))))
        });
    });

    test.assert_script(async |script| {
        let listener = tokio::net::TcpListener::bind("0.0.0.0:7").await?;
        let (stream, _) = listener.accept().await?;
        script.kill("db");
        assert_eq!(stream.peek(&mut [0]).await?, 0);
        assert!(tokio::time::timeout(SECOND, listener.accept()).await.is_err());
        Ok(())
    });
    assert_eq!(*results.lock().unwrap(), [Ok(())]);
}

#[test]
fn the_destructors_of_an_ended_host_may_panic_spawn_and_wait_for_closures() {
    let main = async || {
        for _ in 0..2 {
            let guard = OnDrop(|| {
                tokio::spawn(async { unreachable!("an ended host polls no task") });
                spawn_blocking(|| panic!("in a closure"));
                panic!("in a destructor");
            });
            tokio::spawn(async move { (pending::<()>().await, guard) });
        }
        let flush = || Handle::current().block_on(tokio::fs::write("clean", "yes")).unwrap();
        Ok([OnDrop(flush), OnDrop(flush)])
    };
    let test = Test::new("destructors", move |sim| _ = sim.host("db", main).eventually(async |_| Ok(())));
    assert_eq!(run_calmly(test), None);
}

fn set_own_hook() {
    std::panic::set_hook(Box::new(|info| eprintln!("own hook: {:?}", info.payload_as_str())));
}

/// Returns the problem of a host that calls `prepare`, and then panics in a task and in a closure.
fn list_problems(prepare: fn()) -> [Option<String>; 2] {
    [false, true].map(|is_blocking| {
        run_calmly(Test::new("hooked", move |sim| {
            let main = async move || {
                prepare();
                if is_blocking {
                    spawn_blocking(|| panic!("the compaction is broken"));
                } else {
                    tokio::spawn(async { panic!("the compaction is broken") });
                }
                Ok(())
            };
            sim.host("db", main).eventually(async |()| Ok(()));
        }))
    })
}

#[test]
fn a_hook_of_a_host_or_of_another_test_hides_no_panic_and_gets_the_others() {
    if !is_in_own_process() {
        let name = "panics::a_hook_of_a_host_or_of_another_test_hides_no_panic_and_gets_the_others";
        let output = run_in_own_process(name, &[]);
        assert!(output.status.success(), "{output:?}");
        return assert_says(str::from_utf8(&output.stderr).ok(), &["own hook: Some(\"outside a host\")"]);
    }

    let with_hook_of_host = list_problems(set_own_hook);
    let with_default_hook = list_problems(|| drop(std::panic::take_hook()));
    set_own_hook();
    for problem in [with_hook_of_host, with_default_hook, list_problems(|| {})].as_flattened() {
        assert_says(problem.as_deref(), &["the compaction is broken", "panics.rs"]);
    }
    _ = catch_unwind(|| panic!("outside a host"));
}
