//! A test of hosts still fails by the failure that a release has saved for it.
//! `add.sh` sets `RELEASE` to the folder in which this test stores the failures of a new release.
//!
//! Stored files depend on the tests here, which must keep their hosts, their steps and their bugs.
#![allow(clippy::unwrap_used, reason = "a test may stop at what it did not expect")]

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::Duration;

use rumormill_hosts::probes::limit_shrinking;
use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Role, Sim, Test};
use rumormill_node::fs;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

#[path = "../../../../../tests/released/restore.rs"]
mod restore;

use restore::{read_engine, restore_folder};

use crate::clocks_disks_channels;

/// The working directory of the failing tests, within the folder of a release.
const TESTS: &str = "files/hosts";

/// The first engine whose release has hosts.
const FIRST_ENGINE: u32 = 11;

/// The request that reads. Any other number is written.
pub(crate) const READ: u64 = 0;

/// A test that fails, with a part of its message.
pub(crate) struct FailingTest {
    pub(crate) test: Test,
    pub(crate) symptom: &'static str,
}

/// Serves one number from a file, which it never syncs.
async fn serve() -> Result {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        tokio::spawn(answer(listener.accept().await?.0));
    }
}

async fn answer(mut stream: TcpStream) -> io::Result<()> {
    loop {
        let request = stream.read_u64().await?;
        if request != READ {
            fs::write("number", request.to_be_bytes())?;
        }

        let stored = fs::read("number").unwrap_or_default();
        stream.write_all(&stored.try_into().unwrap_or([0; 8])).await?;
    }
}

async fn call(stream: &mut TcpStream, request: u64) -> Result<u64> {
    stream.write_u64(request).await.or_unknown()?;
    stream.read_u64().await.or_unknown()
}

fn add_client(sim: &mut Sim) -> Role<'_, TcpStream> {
    sim.clients("app", 1, async |_| TcpStream::connect("db:80").await.or_unknown())
        .timeout(Duration::from_secs(1))
        .step("set", async |stream, step| call(stream, step.register("k").begin_write()).await.map(drop))
        .step("get", async |stream, step| {
            let value = call(stream, READ).await?;
            step.register("k").record_read(Some(value).filter(|value| *value > 0));
            Ok(())
        })
}

/// Returns the tests whose failures a release has saved. Of the first two, one needs a fault of a host, and
/// one a fault of the network.
fn list_failing_tests(release: &Path) -> Vec<FailingTest> {
    let unsynced_file = Test::new("unsynced-file", |sim| {
        sim.host("db", serve).with_faults([Fault::Crash]).without_faults([Fault::Pause]);
        add_client(sim).reconnect();
    });
    let kept_connection = Test::new("kept-connection", |sim| {
        sim.host("db", serve).without_faults([Fault::Pause]);
        add_client(sim).without_faults([Fault::Pause]);
    });

    let mut tests = vec![
        FailingTest { test: unsynced_file, symptom: "found no key" },
        FailingTest { test: kept_connection, symptom: "keeps failing" },
    ];
    if !release.ends_with("944dcee0") {
        tests.extend(clocks_disks_channels::list_failing_tests());
    }
    tests
}

/// Runs a test in a working directory, and returns the message with which it fails.
fn run_failing_test(test: Test, budget: Budget, directory: &Path) -> String {
    // This changes the whole process, whose other tests use no real file.
    std::env::set_current_dir(directory).unwrap();
    let result = catch_unwind(AssertUnwindSafe(|| test.assert_pass_within(budget)));
    *result.unwrap_err().downcast().unwrap()
}

/// Copies the trace that the message of a failure names. `tests/it/released_files.rs` opens it.
fn keep_trace(message: &str, directory: &Path) {
    let trace = Path::new(message.split_whitespace().find(|word| word.ends_with(".jsonl")).unwrap());
    std::fs::create_dir_all(directory.join("traces")).unwrap();
    std::fs::copy(trace, directory.join("traces").join(trace.file_name().unwrap())).unwrap();
}

/// Saves a failure of the test with this index. A test may have further bugs, so this tries seeds until one
/// shows its symptom.
fn save_failure(release: &Path, index: usize) {
    let directory = release.join(TESTS);
    for seed in 1..=20 {
        let FailingTest { test, symptom } = list_failing_tests(release).swap_remove(index);
        // If the clock cut shrinking short, a retest would continue it.
        let test = limit_shrinking(test.seed(seed), u32::MAX.into());
        let message = run_failing_test(test, Budget::Cases(100), &directory);
        if message.contains(symptom) {
            return keep_trace(&message, &directory);
        }

        for saved in message.lines().filter_map(|line| line.strip_prefix("  saved   ")) {
            std::fs::remove_file(saved).unwrap();
        }
    }
    panic!("no seed shows the symptom of test {index}");
}

#[test]
fn failures_that_a_release_has_saved_still_fail() {
    if let Some(release) = std::env::var_os("RELEASE") {
        let release = Path::new(&release);
        std::fs::create_dir_all(release.join(TESTS)).unwrap();
        for index in 0..list_failing_tests(release).len() {
            save_failure(release, index);
        }
        return;
    }

    let mut count = 0;
    for release in Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/released").read_dir().unwrap() {
        let release = release.unwrap().path();
        if !release.is_dir() || read_engine(&release) < FIRST_ENGINE {
            continue;
        }

        let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released-failures");
        _ = std::fs::remove_dir_all(&copy);
        restore_folder(&release, TESTS, &copy);

        // Only a retest has the row `file`: if the test ignored its file, the search would save another one.
        // A retest also tries other timing, so it finds the bug with another engine, too.
        for FailingTest { test, symptom } in list_failing_tests(&release) {
            let message = run_failing_test(test.seed(1), Budget::Cases(10), &copy);
            assert!(message.contains(symptom) && message.contains("\n  file    "), "{release:?}: {message}");
        }
        count += 1;
    }
    assert!(count > 0);
}
