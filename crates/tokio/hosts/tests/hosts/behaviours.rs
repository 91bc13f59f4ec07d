//! One table of behaviours, which holds for the tests of scenarios, of nodes and of hosts.
//!
//! Each run of a test is a process with a folder of its own. Variables say what the test is like.

use std::fs;
use std::path::{Path, PathBuf};

use rumormill::prelude::*;
use rumormill::workload::echo::{Echo, Request, Response};

use crate::{create_real_folder, emulator};

const KINDS: [&str; 4] = ["scenario", "workload", "clients", "hosts"];

const BUG: (&str, &str) = ("BUG", "1");

fn has(variable: &str) -> bool {
    std::env::var_os(variable).is_some()
}

/// Returns its requests, unless it has a bug.
struct Parrot;

impl Node for Parrot {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Parrot
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        assert!(!has("BUG"), "planted");
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

/// Is the test that the rows start. By itself it does nothing.
#[test]
fn the_test_of_a_row() {
    let Ok(kind) = std::env::var("KIND") else { return };
    let name = std::env::var("NAME").unwrap_or("parrot".to_owned());
    let count = if has("GROWN") { 3 } else { 1 };
    let budget = match std::env::var("BUDGET").as_deref() {
        Ok("none") => Budget::Cases(0),
        Ok("seconds") => Budget::Seconds(1),
        _ => Budget::Cases(1),
    };

    // Hosts do not see real variables.
    let has_bug = has("BUG");
    let has_grown = has("GROWN");
    match &*kind {
        "scenario" => {
            rumormill::run::assert_all_fixed::<Parrot>("failures");
            let keys = r#""protocol": { "parrot": {} }, "workload": { "echo": {} }"#;
            let text = format!(r#"{{ "name": "{name}", "nodes": {count}, {keys} }}"#);
            rumormill::strategy::storms::<Parrot>(&text).assert_pass_within(budget);
        }
        "workload" => Test::<Parrot>::new(&name, move |sim| {
            sim.nodes(count, ());
            sim.workload();
        })
        .assert_pass_within(budget),
        "clients" => Test::<Parrot>::new(&name, move |sim| {
            sim.nodes(count, ());
            if has_grown {
                sim.clients("admin", 2, async |_| Ok(())).step("look", async |(), _| Ok(()));
            }
            sim.clients("app", 1, async |client| Ok(client))
                .step("ask", async |client, _| client.call(Request::Echo { echo: 1.into() }).await.map(drop));
        })
        .assert_pass_within(budget),
        _ => rumormill_hosts::Test::new(&name, move |sim| {
            if has_grown {
                sim.host("admin", async || Ok(())).step("look", async |(), _| Ok(()));
            }
            sim.host("app", async || Ok(())).step("ask", async move |(), _| {
                assert!(!has_bug, "planted");
                Ok(())
            });
        })
        .assert_pass_within(budget),
    }
}

/// A test of one kind that has failed once, in its own folder.
struct FailedTest {
    kind: &'static str,
    folder: PathBuf,
    file: PathBuf,
}

impl FailedTest {
    /// Runs the test again, and asserts its result and a part of its output. Returns that output.
    #[track_caller]
    fn assert_run(&self, variables: &[(&str, &str)], passes: bool, part: &str) -> String {
        let output = emulator::new_own_command()
            .args(["--exact", "behaviours::the_test_of_a_row", "--nocapture"])
            .envs([("KIND", self.kind), ("PROPTEST_RNG_SEED", "1")].iter().chain(variables).copied())
            .current_dir(&self.folder)
            .output()
            .expect("the program can start itself");

        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success() == passes && text.contains(part), "{}, {part:?}:\n{text}", self.kind);
        assert!(!text.contains("remove it") && !text.contains("remove the file"), "{}:\n{text}", self.kind);
        text
    }

    /// Asserts that its saved failure, and no new search, shows the bug. Without the bug it must pass.
    #[track_caller]
    fn assert_retested(&self, variables: &[(&str, &str)]) {
        let text = self.assert_run(&[variables, &[BUG]].concat(), false, "planted");
        assert!(text.contains("\n  file "), "{}:\n{text}", self.kind);
        self.assert_run(variables, true, "passed");
    }

    fn edit(&self, change: impl Fn(String) -> String) {
        let text = fs::read_to_string(&self.file).expect("the failure is saved");
        fs::write(&self.file, change(text)).expect("the folder is writable");
    }
}

fn find_file(folder: &Path) -> Option<PathBuf> {
    let mut paths = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
    paths.find_map(|path| if path.is_dir() { find_file(&path) } else { Some(path) })
}

/// Calls `check` with a failed test of each kind.
fn for_each_kind(row: &str, check: impl Fn(&FailedTest)) {
    for kind in KINDS {
        let folder = create_real_folder(&format!("behaviours-{row}-{kind}"));
        let mut test = FailedTest { kind, folder, file: PathBuf::new() };
        test.assert_run(&[BUG], false, "planted");
        test.file = find_file(&test.folder).expect("the failure is saved");
        check(&test);
    }
}

#[test]
fn a_file_may_have_a_comment_and_the_marks_of_another_editor() {
    for_each_kind("editor", |test| {
        test.edit(|text| format!("\u{feff}// The missing sync.\n{text}").replace('\n', "\r\n"));
        test.assert_retested(&[]);
    });
}

#[test]
fn a_file_survives_more_nodes_and_new_clients() {
    for_each_kind("grown", |test| test.assert_retested(&[("GROWN", "1")]));
}

#[test]
fn a_file_survives_a_new_name_of_its_test() {
    for_each_kind("renamed", |test| {
        let old = test.file.parent().expect("a file has a folder");
        fs::rename(old, old.with_file_name("macaw")).expect("the folder is writable");
        test.assert_retested(&[("NAME", "macaw")]);
    });
}

#[test]
fn a_file_that_cannot_be_run_gives_no_pass() {
    for_each_kind("outdated", |test| {
        test.edit(|text| text.replace(r#""type": ""#, r#""type": "old_"#));
        test.assert_run(&[], false, "cannot be run");
        test.edit(|text| text.replace(r#""format": 1"#, r#""format": 2"#));
        test.assert_run(&[], false, "format");
    });
}

#[test]
fn retests_share_each_budget() {
    for_each_kind("budgets", |test| {
        test.assert_run(&[("BUDGET", "none")], false, "it has no budget");
        test.assert_run(&[("BUDGET", "seconds")], true, "passed");

        // A scenario's files have a test of their own, which has no budget.
        if test.kind != "scenario" {
            let text = test.assert_run(&[], true, "it retested 1 saved failure in ");
            let (_, rest) = text.split_once("saved failure in ").expect("the text has these words");
            let run_count: u32 =
                rest.split(' ').next().and_then(|it| it.parse().ok()).expect("it is a number");
            assert!(run_count < 40, "{}:\n{text}", test.kind);
        }
    });
}

#[test]
fn a_replay_takes_a_copy_and_is_never_green() {
    for_each_kind("replays", |test| {
        let replay = ("RUMORMILL_REPLAY", "bug.json");
        fs::rename(&test.file, test.folder.join("bug.json")).expect("the folder is writable");
        test.assert_run(&[replay, BUG], false, "this test has made only the saved run");
        test.assert_run(&[replay], false, "The saved run passes now");
        test.assert_run(&[replay, ("NAME", "macaw")], false, "no test of this program has taken the file");
    });
}
