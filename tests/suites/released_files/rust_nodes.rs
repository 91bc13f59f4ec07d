//! Files that no built-in protocol writes: the data folder of a node with files, and the failures that tests
//! in Rust save.
//!
//! `tests/released/add.sh` sets `RELEASE` to the folder in which these tests store the files of a new
//! release.

use std::io::{self, Cursor};
use std::panic::catch_unwind;
use std::path::Path;

use proptest::test_runner::{Config, RngSeed, TestCaseError, TestCaseResult, TestRunner};
use rumormill::data_folder::DataFolder;
use rumormill::fs::{self, File};
use rumormill::node::{Call, Context, Files, Node};
use rumormill::run::{Summary, assert_all_fixed};
use rumormill::strategy::{Budget, Storm, storms};
use rumormill::workload::Verdict;
use rumormill::workload::g_set::{GSet, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_engine::sim::ENGINE;
use rumormill_harness::failure_folder::list_saved_failures;
use rumormill_node::stdio::{Stdio, serve_with_data};
use serde_json::{Value as Json, json};

use super::{find_new_release, list_releases_since, parse_last_answer, read_engine, restore_folder};

/// The data folder of the served node, within the folder of a release.
const DATA: &str = "files/served-files";
/// The working directory of the failing tests, within the folder of a release.
const TESTS: &str = "files/rust-tests";

/// The first engine whose release has these files.
const FIRST_ENGINE: u32 = 11;

const SCENARIO: &str = r#"{
    "name": "store", "nodes": 1, "protocol": { "store": {} },
    "workload": { "g-set": { "rate": 5, "time_limit": "2s" } },
    "nemesis": { "kinds": ["crash"], "interval": "500ms" }
}"#;

/// A set that replaces its file at each write. Stored files depend on it, so it must keep its calls and its
/// bug.
pub(super) struct Store<const SYNCS_DATA: bool>(Vec<Value>);

pub(super) type CorrectStore = Store<true>;
pub(super) type BrokenStore = Store<false>;

impl<const SYNCS_DATA: bool> Store<SYNCS_DATA> {
    fn open() -> io::Result<Self> {
        fs::create_dir_all("set")?;
        File::open(".")?.sync_all()?;

        let bytes = fs::read("set/elements").unwrap_or_default();
        Ok(Store(serde_json::from_slice(&bytes).unwrap_or_default()))
    }

    fn add(&mut self, element: Value) -> io::Result<()> {
        self.0.push(element);
        fs::write("set/draft", serde_json::to_vec(&self.0)?)?;
        if SYNCS_DATA {
            File::open("set/draft")?.sync_all()?;
        }

        fs::rename("set/draft", "set/elements")?;
        File::open("set")?.sync_all()
    }
}

impl<const SYNCS_DATA: bool> Node for Store<SYNCS_DATA> {
    const FILES: Files = Files::STRICT;
    type Workload = GSet;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Self::open().unwrap()
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { element } => {
                self.add(element).unwrap();
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.0.iter().cloned().collect() }),
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn a_served_node_starts_with_the_files_that_a_release_has_stored() {
    if let Some(release) = find_new_release() {
        assert_eq!(add_and_read(&release.join(DATA), "old"), json!(["old"]));
        return;
    }

    for release in list_releases_since(FIRST_ENGINE) {
        let data = tempfile::tempdir().unwrap();
        restore_folder(&release, DATA, data.path());
        assert_eq!(add_and_read(data.path(), "new"), json!(["old", "new"]), "{release:?}");
    }
}

#[test]
fn a_saved_failure_of_files_fails_until_the_node_syncs() {
    if let Some(release) = find_new_release() {
        let search = || storms::<BrokenStore>(SCENARIO).assert_pass_within(Budget::Cases(100));
        save_failure::<BrokenStore>(&release, "failures", || _ = catch_unwind(search).unwrap_err());
        return;
    }

    for release in list_releases_since(FIRST_ENGINE) {
        let directory = tempfile::tempdir().unwrap();
        restore_folder(&release, TESTS, directory.path());
        let folder = directory.path().join("failures");

        // A retest also tries other timing, so it finds the bug with another engine, too.
        let panic = catch_unwind(|| assert_all_fixed::<BrokenStore>(&folder)).unwrap_err();
        let message = panic.downcast::<String>().unwrap();
        assert!(message.contains("FAIL") && message.contains("set/elements"), "{message}");

        assert_same_digest(&release, &folder, &run_saved::<BrokenStore>(&folder));
        assert_ne!(run_saved::<CorrectStore>(&folder).verdict, Verdict::Fail, "{release:?}");
    }
}

#[test]
fn a_saved_failure_of_a_property_still_fails_only_that_property() {
    if let Some(release) = find_new_release() {
        save_failure::<CorrectStore>(&release, "failures/.property", || {
            let config =
                Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() };
            let storms = storms::<CorrectStore>(SCENARIO);
            let result = TestRunner::new(config).run(&storms, |storm| check_availability(&storm.run()));
            // Printing the error saves its storm.
            println!("{}", result.unwrap_err());
        });
        return;
    }

    for release in list_releases_since(FIRST_ENGINE) {
        let directory = tempfile::tempdir().unwrap();
        restore_folder(&release, TESTS, directory.path());
        let folder = directory.path().join("failures/.property");

        let summary = run_saved::<CorrectStore>(&folder);
        assert!(summary.counters.crashes > 0 && summary.counters.invocations > 1, "{release:?}");
        assert_ne!(summary.verdict, Verdict::Fail, "{release:?}");
        assert_same_digest(&release, &folder, &summary);

        // No retest knows the property, and with another engine the request may miss the crash.
        if read_engine(&release) == ENGINE {
            assert!(check_availability(&summary).is_err(), "{release:?}");
        }
    }
}

/// Checks a property that no judge has, and that a single node cannot keep: it is up for every request.
fn check_availability(summary: &Summary) -> TestCaseResult {
    match summary.counters.requests_dropped {
        0 => Ok(()),
        _ => Err(TestCaseError::fail("the node has missed a request")),
    }
}

/// Serves the node until it has added an element, and returns all its elements.
fn add_and_read(folder: &Path, element: &str) -> Json {
    let bodies = [
        json!({ "type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0"] }),
        json!({ "type": "add", "msg_id": 2, "element": element }),
        json!({ "type": "read", "msg_id": 3 }),
    ];
    let lines = bodies.map(|body| format!("{}\n", json!({ "src": "c1", "dest": "n0", "body": body })));

    let node = Stdio::new::<CorrectStore>((), 0);
    let folder = DataFolder::open(folder, "store").unwrap();
    let mut output = Vec::new();
    serve_with_data(node, folder, Box::new(Cursor::new(lines.concat())), &mut output, &mut io::stderr())
        .unwrap();
    parse_last_answer(&output).unwrap()["value"].take()
}

/// Runs a test that saves one failure in `folder`, and records the digest of that run.
fn save_failure<N: Node<Workload = GSet>>(release: &Path, folder: &str, test: impl FnOnce()) {
    // This changes the whole process. `add.sh` runs only this module, whose tests all choose the same
    // directory.
    let directory = release.join(TESTS);
    std::fs::create_dir_all(&directory).unwrap();
    std::env::set_current_dir(&directory).unwrap();
    test();

    let folder = directory.join(folder);
    std::fs::write(folder.join("digest"), format!("{}\n", run_saved::<N>(&folder).digest)).unwrap();
}

/// Runs the only saved failure in a folder or below.
fn run_saved<N: Node<Workload = GSet>>(folder: &Path) -> Summary {
    let file = list_saved_failures(folder).remove(0).unwrap();
    Storm::from_scenario::<N>(&std::fs::read_to_string(file).unwrap()).run()
}

/// Asserts that a run has the digest that is recorded in `folder`, unless the release had another engine.
#[track_caller]
fn assert_same_digest(release: &Path, folder: &Path, summary: &Summary) {
    if read_engine(release) == ENGINE {
        let recorded = std::fs::read_to_string(folder.join("digest")).unwrap();
        assert_eq!(
            summary.digest.to_string(),
            recorded.trim(),
            "a saved failure of {release:?} has another run: raise `sim::ENGINE`"
        );
    }
}
