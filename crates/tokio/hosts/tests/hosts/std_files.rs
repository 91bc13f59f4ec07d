//! Stores on `std::fs` and `tokio::fs`. A crash loses what they have not synced.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_hosts::probes::{check, digest_runs};
use rumormill_hosts::{Budget, Fault, Files, Result, Sim, Test};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tokio::task::{spawn_blocking, spawn_local};

use crate::register_log::{open_log, to_record};
use crate::sabotage::{assert_finds, assert_passes};
use crate::store::{Bug, add_clients};
use crate::{SECOND, assert_says, create_real_folder, new_test, run_on_host};

static REAL_FOLDER: LazyLock<PathBuf> = LazyLock::new(|| create_real_folder("std-files"));

fn load(folder: &Path) -> Option<u64> {
    fs::read_to_string(folder.join("value")).ok().map(|text| text.parse().expect("it was synced"))
}

fn save(folder: &Path, value: u64) -> io::Result<()> {
    let mut draft = File::create(folder.join("draft"))?;
    write!(draft, "{value}")?;
    draft.sync_all()?;
    fs::rename(folder.join("draft"), folder.join("value"))
}

/// Adds a store that keeps its value in `folder`, and syncs the path `synced` after each call.
fn add_store(sim: &mut Sim, folder: &'static Path, synced: &'static Path) {
    sim.host("db", async || Ok(()))
        .with_faults([Fault::Kill, Fault::Crash])
        .step("set", async move |(), step| {
            save(folder, step.register("k").begin_write())?;
            Ok(File::open(folder.join(synced))?.sync_all()?)
        })
        .step("get", async move |(), step| {
            step.register("k").record_read(load(folder));
            Ok(File::open(folder.join(synced)).map_or(Ok(()), |file| file.sync_all())?)
        });
}

#[test]
fn a_new_name_needs_a_sync_of_its_folder() {
    assert_passes("std-synced", |sim| add_store(sim, ".".as_ref(), ".".as_ref()));
    assert_finds("std-unsynced", &["\"k\""], |sim| add_store(sim, ".".as_ref(), "value".as_ref()));
}

#[test]
fn that_holds_in_any_real_folder() {
    assert_passes("real-folder", |sim| add_store(sim, &REAL_FOLDER, ".".as_ref()));
    assert_finds("other-folder", &["\"k\""], |sim| add_store(sim, &REAL_FOLDER, "..".as_ref()));
    assert_finds("working-folder", &["\"k\""], |sim| {
        add_store(sim, &REAL_FOLDER, env!("CARGO_MANIFEST_DIR").as_ref())
    });
}

#[test]
fn on_ext4_a_sync_of_the_file_suffices() {
    assert_passes("ext4", |sim| add_store(sim.files(Files::EXT4), ".".as_ref(), "value".as_ref()));
}

#[derive(Clone, Copy, PartialEq)]
enum Moment {
    BeforeSync,
    AfterSync,
}

async fn answer(
    mut stream: TcpStream,
    shown: Rc<Cell<u64>>,
    log: Rc<Mutex<tokio::fs::File>>,
    moment: Moment,
) -> Result {
    loop {
        let value = stream.read_u64().await?;
        if value > 0 {
            let mut log = log.lock().await;
            if moment == Moment::BeforeSync {
                shown.set(value);
            }
            log.write_all(&to_record(value)).await?;
            log.sync_all().await?;
            shown.set(value);
        }
        stream.write_u64(shown.get()).await?;
    }
}

/// Adds a server that appends each value to a log, and shows it to readers from some moment on.
fn add_log_store(sim: &mut Sim, moment: Moment) {
    let server = sim.files(Files::EXT4).host::<()>("db", async move || {
        let (log, last) = open_log()?;
        let shown = Rc::new(Cell::new(last));
        let log = Rc::new(Mutex::new(tokio::fs::File::from_std(log)));
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            spawn_local(answer(listener.accept().await?.0, Rc::clone(&shown), Rc::clone(&log), moment));
        }
    });
    server.with_faults([Fault::Crash]);
    add_clients(sim, Bug::None);
}

#[test]
fn a_task_must_not_show_a_value_during_its_sync() {
    assert_finds("shown-early", &["\"k\""], |sim| add_log_store(sim, Moment::BeforeSync));
    assert_passes("shown-late", |sim| add_log_store(sim, Moment::AfterSync));
}

/// What a server does between a write to its log and the answer.
#[derive(Clone, Copy)]
enum Finish {
    /// It leaves the bytes to a closure of `tokio::fs`.
    Nothing,
    Flush,
    /// It flushes, and leaves the sync to a task.
    SpawnSync,
}

async fn append_and_answer(mut stream: TcpStream, latest: Rc<Mutex<u64>>, finish: Finish) -> Result {
    loop {
        let value = stream.read_u64().await?;
        let mut latest = latest.lock().await;
        if value > 0 {
            // The answer must wait for this call, but not for those that the server does not await.
            fs::write("busy", "")?;
            let mut log = tokio::fs::File::from_std(File::options().append(true).open("log")?);
            log.write_all(&to_record(value)).await?;
            match finish {
                Finish::Nothing => {}
                Finish::Flush => log.flush().await?,
                Finish::SpawnSync => {
                    let log = log.into_std().await;
                    spawn_local(async move { log.sync_all() });
                }
            }
            *latest = value;
        }
        stream.write_u64(*latest).await?;
    }
}

fn add_appending_store(sim: &mut Sim, finish: Finish, fault: Fault) {
    let server = sim.files(Files::EXT4).host::<()>("db", async move || {
        let (_, last) = open_log()?;
        let latest = Rc::new(Mutex::new(last));
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            spawn_local(append_and_answer(listener.accept().await?.0, Rc::clone(&latest), finish));
        }
    });
    server.without_faults([Fault::Kill, Fault::Crash]).with_faults([fault]);
    add_clients(sim, Bug::None);
}

#[test]
fn an_answer_does_not_wait_for_a_write_that_the_server_has_not_awaited() {
    assert_finds("unflushed", &["\"k\""], |sim| add_appending_store(sim, Finish::Nothing, Fault::Kill));
    assert_passes("flushed", |sim| add_appending_store(sim, Finish::Flush, Fault::Kill));
}

#[test]
fn an_answer_does_not_wait_for_the_sync_of_another_task() {
    assert_finds("spawned-sync", &["\"k\""], |sim| add_appending_store(sim, Finish::SpawnSync, Fault::Crash));
}

#[test]
fn a_socket_takes_bytes_at_once_after_a_call_on_files() {
    let failure = run_on_host(async || {
        let mut stream = TcpStream::connect("echo:7").await?;
        stream.writable().await?;
        save(".".as_ref(), 1)?;
        assert_eq!(stream.try_write(&[7])?, 1);
        assert_eq!(stream.read_u8().await?, 7);
        Ok(())
    });
    assert_eq!(failure, None);
}

fn add_blocking_store(sim: &mut Sim) {
    sim.host("db", async || Ok(())).with_faults([Fault::Crash]).step("set", async |(), _| {
        let save_often = || {
            let order: std::collections::HashSet<u64> = (0..10).collect();
            let nanos = std::time::UNIX_EPOCH.elapsed().map_err(io::Error::other)?.subsec_nanos();
            let count = order.iter().next().unwrap_or(&0) + u64::from(nanos / 1_000 % 5);
            (0..=count).try_for_each(|value| save(".".as_ref(), value))
        };
        Ok(spawn_blocking(save_often).await??)
    });
}

#[test]
fn a_pass_says_that_closures_are_not_preempted() {
    let note = check(new_test("closure", add_blocking_store).seed(1), Budget::Cases(1));
    assert_says(note.ok().as_deref(), &["passed", "their races only where they wait"]);
}

#[test]
fn closures_have_the_clock_and_the_random_numbers_of_the_simulation() {
    let [first, second] =
        [1, 2].map(|threads| digest_runs(Test::new("blocking", add_blocking_store), 0..4, threads));
    assert_eq!(first, second);
}

#[test]
fn a_closure_can_wait_for_the_clock() {
    let code = async || {
        let wait = || {
            let (_sender, receiver) = std::sync::mpsc::channel::<()>();
            let start = std::time::Instant::now();
            assert!(receiver.recv_timeout(SECOND / 200).is_err());
            while start.elapsed() < SECOND / 10 {}
        };
        Ok(spawn_blocking(wait).await?)
    };
    assert_eq!(run_on_host(code), None);
}

#[test]
fn a_closure_that_waits_at_a_crash_goes_on_after_the_run_and_meets_no_error() {
    static HAS_SAVED: AtomicBool = AtomicBool::new(false);
    let test = Test::new("late-closure", |sim| _ = sim.host("db", async || Ok(())));
    test.assert_script(async |script| {
        HAS_SAVED.store(false, Ordering::Relaxed);
        let call = script.on("db", async move |(): &mut ()| {
            spawn_blocking(|| save(".".as_ref(), 1)).await??;
            spawn_blocking(|| HAS_SAVED.store(save(".".as_ref(), 2).is_ok(), Ordering::Relaxed));
            Ok(())
        });
        call.await?;
        script.crash("db");
        tokio::time::sleep(SECOND).await;
        assert!(!HAS_SAVED.load(Ordering::Relaxed));
        Ok(())
    });
    assert!(HAS_SAVED.load(Ordering::Relaxed));
}
