//! Panics of hosts, which must be seen, and must not end the test program.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::Write as _;
use std::rc::Rc;

use rumormill_hosts::internal::run_calmly;
use rumormill_hosts::{Result, Test};
use tokio::task::JoinSet;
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
        std::future::pending::<()>().await;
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

#[test]
fn a_panic_in_a_join_set_of_main_fails_only_its_run() {
    // The order in which tokio drops tasks depends on their ids, so each run has other ones.
    for task_count in 8..16 {
        let main = async move || -> Result {
            let mut tasks = JoinSet::new();
            for _ in 0..task_count {
                tasks.spawn(std::future::pending());
            }
            tasks.spawn(async {
                sleep(SECOND).await;
                panic!("the cause");
            });
            tasks.join_next().await;
            std::future::pending().await
        };
        let problem = run_calmly(Test::new("join-set", move |sim| _ = sim.host("db", main)));
        assert_says(problem.as_deref(), &["the cause", "panics.rs"]);
    }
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
                    tokio::task::spawn_blocking(|| panic!("the compaction is broken"));
                } else {
                    tokio::spawn(async { panic!("the compaction is broken") });
                }
                Ok(())
            };
            sim.host("db", main).allow_panics(&["none"]).eventually(async |()| Ok(()));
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
    _ = std::panic::catch_unwind(|| panic!("outside a host"));
}
