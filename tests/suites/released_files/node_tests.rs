//! The failures that a `Test` of nodes has saved: with a workload, with clients, and with an upgrade.
//!
//! `tests/released/add.sh` sets `RELEASE` to the folder in which this test stores those of a new release.
//! Stored files depend on the tests here, which must keep their names, their clients and their steps.

use std::panic::catch_unwind;
use std::path::Path;

use rumormill::prelude::*;
use rumormill::test::{Promise, Sim};
use rumormill::workload::g_set::{GSet, Request, Response};
use support::capture_notes;

use super::rust_nodes::{BrokenStore, CorrectStore};
use super::{find_new_release, list_releases, read_engine, restore_folder, run_in};

/// The working directory of the failing tests, within the folder of a release.
const TESTS: &str = "files/node-tests";

/// The first engine whose release has `Test`.
const FIRST_ENGINE: u32 = 14;

/// Returns what runs each test of this store for a number of cases. In the upgrade, it is the new version.
fn list_tests<N: Node<Workload = GSet, Config = ()>>() -> [fn(u32); 3] {
    [
        |cases| run_test::<N>("workload", |sim| _ = sim.workload().nodes(1, ()), cases),
        |cases| run_test::<N>("steps", describe_steps, cases),
        |cases| run_test::<Upgrade<CorrectStore, N>>("upgrade", describe_upgrade, cases),
    ]
}

fn run_test<N: Node>(name: &str, describe: fn(&mut Sim<N>), case_count: u32) {
    Test::new(name, describe).seed(1).assert_pass_within(Budget::Cases(case_count));
}

fn describe_upgrade<N: Node<Workload = GSet, Config = ()>>(sim: &mut Sim<Upgrade<CorrectStore, N>>) {
    sim.workload().nodes(1, Versions::new((), ()));
}

/// Describes a producer that adds elements, and a consumer that must see each acknowledged one in the end.
fn describe_steps<N: Node<Workload = GSet, Config = ()>>(sim: &mut Sim<N>) {
    let channel = sim.channel("elements", [Promise::AtLeastOnce]);
    sim.nodes(1, ());

    sim.clients("producer", 1, async |client| Ok(client)).step("add", async move |client, step| {
        channel.record_send(step.id());
        client.call(Request::Add { element: (step.id() as i64).into() }).await?;
        channel.record_ack(step.id());
        Ok(())
    });
    sim.clients("consumer", 1, async |client| Ok(client)).eventually(async move |client| {
        if let Response::ReadOk { value } = client.call(Request::Read).await? {
            for element in value.iter() {
                channel.record_receipt(element.read()?);
            }
        }
        Ok(())
    });
}

/// Returns the message with which a test fails.
fn run_failing_test(test: fn(u32)) -> String {
    *catch_unwind(|| test(20)).unwrap_err().downcast().unwrap()
}

fn save_failures(directory: &Path) {
    std::fs::create_dir_all(directory).unwrap();
    run_in(directory, || {
        for test in list_tests::<BrokenStore>() {
            let message = run_failing_test(test);
            assert!(message.contains("\n  saved "), "{message}");
        }
    });
}

#[track_caller]
fn assert_only_broken_store_fails(directory: &Path) {
    run_in(directory, || {
        for test in list_tests::<BrokenStore>() {
            // Only a retest has the row `file`. A search would save another one.
            let message = run_failing_test(test);
            assert!(message.contains("FAIL") && message.contains("\n  file "), "{message}");
        }
        for test in list_tests::<CorrectStore>() {
            test(1);
        }
    });
}

#[test]
fn saved_failures_of_a_test_fail_until_the_node_syncs() {
    capture_notes(|| {
        if let Some(release) = find_new_release() {
            save_failures(&release.join(TESTS));
            return;
        }

        for release in list_releases().iter().filter(|release| read_engine(release) >= FIRST_ENGINE) {
            let directory = tempfile::tempdir().unwrap();
            restore_folder(release, TESTS, directory.path());
            assert_only_broken_store_fails(directory.path());
        }
    });
}
