//! Tests of replicas without nodes: what they find, what they let pass, and what they report.
//!
//! Each runs in a process of its own, because it saves its failures in the working directory.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

use expect_test::expect;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use rumormill::rng::Stream;
use serde::{Deserialize, Serialize};
use support::{CommandOutput, Workspace, assert_says, choose_size, fixed_command, manual};

mod correct;
mod crashes;
mod meaning;
mod models;

use correct::{Edit, Entries, View, is_intended, merge, read, write};

const FAILED: i32 = 101;

type MapTest = Replicas<Entries, Edit, Entries, View>;

/// A test of this file, which starts itself again to run one of its variants.
struct Child {
    test: &'static str,
    workspace: Workspace,
}

impl Child {
    /// In the child process, this calls `run` with the variant, and exits.
    fn new(test: &'static str, run: impl FnOnce(&str)) -> Child {
        if let Ok(variant) = std::env::var("VARIANT") {
            run(&variant);
            std::process::exit(0);
        }
        Child { test, workspace: Workspace::new() }
    }

    fn run_seed(&self, variant: &str, seed: u64) -> CommandOutput {
        self.run_with_variables(variant, &[("PROPTEST_RNG_SEED", &seed.to_string())])
    }

    fn run_with_variables(&self, variant: &str, variables: &[(&str, &str)]) -> CommandOutput {
        let mut command = fixed_command(std::env::current_exe().unwrap());
        command.current_dir(self.workspace.path(""));
        command.env("VARIANT", variant).envs(variables.iter().copied());
        if variant == "endless" {
            command.env("RUMORMILL_HANDLER_LIMIT", "300ms");
        }
        command.args(["--exact", &format!("crdts::{}", self.test), "--nocapture", "--include-ignored"]);
        let mut output = command.output().unwrap();
        if variant.starts_with("killed") {
            assert_eq!(output.status.code(), None);
            output.status = std::process::ExitStatus::default();
        }
        CommandOutput::new(output)
    }

    /// Runs a variant, which begins with the failures of earlier ones.
    fn rerun(&self, variant: &str) -> CommandOutput {
        self.run_seed(variant, 1)
    }

    fn run(&self, variant: &str) -> CommandOutput {
        _ = std::fs::remove_dir_all(self.workspace.path("replica-failures"));
        self.rerun(variant)
    }

    fn list_saved(&self) -> Vec<std::path::PathBuf> {
        let entries = std::fs::read_dir(self.workspace.path("replica-failures/map")).unwrap();
        entries.map(|entry| entry.unwrap().path()).collect()
    }
}

/// Returns the verdict and the diagram of the first failure.
fn first_report(output: &CommandOutput) -> &str {
    assert_says(output, FAILED, &["FAIL"]);
    let report = &output.stderr[output.stderr.find("FAIL").unwrap()..];
    &report[..report.find("  saved ").or(report.find("  file ")).unwrap()]
}

fn map() -> MapTest {
    Replicas::new("map", |_| Entries::new(), write, read)
}

fn correct_map() -> MapTest {
    map().pull(|to, from| merge(to, from))
}

fn merge_by(rule: &str) -> impl Fn(&mut Entries, &mut Entries) + use<> {
    let rule = rule.to_owned();
    move |to, from| {
        for (key, theirs) in from {
            let ours = to.entry(*key).or_default();
            let takes_theirs = match rule.as_str() {
                "ours wins a tie" => theirs.0 > ours.0,
                "theirs wins a tie" => theirs.0 >= ours.0,
                "theirs always wins" => true,
                _ => theirs > ours,
            };
            if takes_theirs {
                *ours = *theirs;
            }
        }
    }
}

#[test]
fn correct_crdts_pass() {
    let case_count = choose_size(1, 4, 16) as u32;
    let child = Child::new("correct_crdts_pass", |_| {
        eprintln!("{} tests have ended", correct::test_all(Budget::Cases(case_count)));
    });
    for seed in 0..choose_size(1, 10, 100) {
        let output = child.run_seed("", seed);
        assert_says(&output, 0, &["8 tests have ended", "`text` passed"]);
        assert!(!output.stderr.contains("warning"), "{output:?}");
    }
}

#[test]
fn a_merge_that_depends_on_the_order_fails_in_the_first_cases() {
    let child = Child::new("a_merge_that_depends_on_the_order_fails_in_the_first_cases", |rule| {
        map().pull(merge_by(rule)).assert_pass_within(Budget::Cases(5));
    });
    expect![[r#"
        FAIL  `map`: the same edits (e1, e2) give two views.
              r3  {}
              r1  {0: 0}

          r1  r2  r3  step                                view after it
          ●   │   │   makes e1: Remove { key: 0 }         {}
          │   ●   │   makes e2: Put { key: 0, value: 0 }  {0: 0}
          │   ├───●   pulls from r2                       {0: 0}
          ├───┼───●   pulls from r1                       {}  ✗
          ●───┤   │   pulls from r2                       {0: 0}  ✗

    "#]]
    .assert_eq(first_report(&child.run("theirs always wins")));

    for rule in ["ours wins a tie", "theirs wins a tie"] {
        let output = child.run(rule);
        assert_says(
            &output,
            FAILED,
            &["the same edits (e1, e2) give two views", "cargo test -- --exact crdts::"],
        );
    }
    let parts = ["`map` passed 5 cases", "it checks only agreement", "add a `.rule`", "(add `.reload`)"];
    assert_says(&child.run("correct"), 0, &parts);
}

#[test]
fn a_saved_failure_is_retested_first() {
    let child = Child::new("a_saved_failure_is_retested_first", |variant| {
        let test = match variant {
            "lossy" => correct_map().reload(|entries, _| entries.retain(|_, entry| entry.1.is_some())),
            "fixed" => correct_map().reload(|_, _| {}),
            _ => correct_map(),
        };
        test.assert_pass_within(Budget::Cases(5));
    });
    let found = child.run("lossy");
    let [path] = &child.list_saved()[..] else { panic!("{found:?}") };
    expect![[r#"
        FAIL  `map`: the same edits (e1, e2) give two views.
              r1 before  {}
              r1 after   {0: 0}

          r1  r2  step                                view after it
          │   ●   makes e1: Put { key: 0, value: 0 }  {0: 0}
          ●───┤   pulls from r2                       {0: 0}
          ●   │   makes e2: Remove { key: 0 }         {}  ✗
          ●   │   reloads, and is offered the id 6    {}
          ●───┤   pulls from r2                       {0: 0}  ✗

    "#]]
    .assert_eq(first_report(&found));
    expect![[r#"
        {
          "format": 1,
          "breaks": "same_edits",
          "shrinking": "finished",
          "needs": [{"sync":0},{"reload":0}],
          "ending": {"sync":0},
          "steps": [
            {"at":2,"does":{"edit":{"label":480444974,"value":{"Put":{"key":0,"value":0}}}}},
            {"at":1,"does":{"sync":{"with":2,"method":0}}},
            {"at":1,"does":{"edit":{"label":3998323752,"value":{"Remove":{"key":0}}}}},
            {"at":1,"does":{"reload":{"method":0,"id":6}}},
            {"at":1,"does":"read"},
            {"at":1,"does":{"sync":{"with":2,"method":0}}},
            {"at":1,"does":"read"}
          ]
        }
    "#]]
    .assert_eq(&std::fs::read_to_string(path).unwrap());

    let again = child.run_seed("lossy", 2);
    assert_eq!(first_report(&again), first_report(&found));
    assert!(!again.stderr.contains("shrinking"), "{again:?}");
    assert_says(&child.rerun("fixed"), 0, &["and 1 saved failure"]);
    assert_says(&child.rerun("without reloads"), 101, &["UNKNOWN", "the test no longer has"]);

    let text = std::fs::read_to_string(path).unwrap();
    std::fs::write(path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
    assert_eq!(first_report(&child.rerun("lossy")), first_report(&found));

    let longer =
        text.replace("\"finished", "\"unfinished").replace("[\n", "[{\"at\":4,\"does\":\"read\"},\n");
    std::fs::remove_file(path).unwrap();
    std::fs::write(path.with_file_name("draft.json"), longer).unwrap();
    assert_eq!(first_report(&child.rerun("lossy")), first_report(&found));
    assert_eq!(child.list_saved(), std::slice::from_ref(path));

    for (old, new, error) in [
        ("Remove", "Erase", "is no edit: unknown variant `Erase`"),
        ("\"at\":1", "\"at\":0", "replicas have the numbers 1 to 5 at line"),
        ("\"format\": 1", "\"format\": 2", "it has the format 2"),
    ] {
        std::fs::write(path, text.replace(old, new)).unwrap();
        assert_says(
            &child.rerun("fixed"),
            FAILED,
            &["replica-failures/map/views-differ-", error, "remove it"],
        );
    }
}

#[test]
fn the_workflow_of_the_guide_repeats_its_search_and_keeps_the_failure() {
    let child = Child::new("the_workflow_of_the_guide_repeats_its_search_and_keeps_the_failure", |rule| {
        map().pull(merge_by(rule)).assert_pass_within(Budget::Cases(1));
    });
    let blocks = manual::parse_blocks(&manual::read("docs/guides/ci.md"));
    let workflow = &blocks.iter().find(|block| block.text.contains("cargo test")).unwrap().text;
    let step = workflow.lines().find_map(|line| line.trim().strip_prefix("- run: ")).unwrap();
    let variables: Vec<_> = step.split(' ').filter_map(|word| word.split_once('=')).collect();

    let passed = child.run_with_variables("correct", &variables);
    assert_says(&passed, 0, &["`map` passed 20 cases"]);
    assert_eq!(child.run_with_variables("correct", &variables).stderr, passed.stderr);

    assert_says(&child.run_with_variables("theirs always wins", &variables), FAILED, &["give two views"]);
    let mut artifacts = workflow.lines().filter_map(|line| line.trim().strip_prefix("**/"));
    assert!(artifacts.any(|folder| child.workspace.path(folder).join("map").is_dir()), "{workflow}");
}

#[test]
fn a_test_that_proves_nothing_does_not_pass() {
    static READ_COUNT: AtomicU64 = AtomicU64::new(0);
    let child = Child::new("a_test_that_proves_nothing_does_not_pass", |variant| {
        let with_view = |view: fn(&mut Entries) -> View| {
            Replicas::new("map", |_| Entries::new(), write, view).pull(|to, from| merge(to, from))
        };
        let test = match variant {
            "no delivery" => map(),
            "idle delivery" => map().updates(Order::Any, |_, _| {}),
            "constant view" => with_view(|_| View::new()).max_key_count(2),
            "changing view" => {
                with_view(|_| View::from([(0, READ_COUNT.fetch_add(1, Ordering::Relaxed) as u8)]))
            }
            _ => Replicas::new("map", |id| Entries::from([(id.0 as u16, (0, Some(0)))]), write, read)
                .updates(Order::Any, merge),
        };
        test.assert_pass_within(Budget::Cases(1));
    });

    for (variant, message) in [
        ("no delivery", "no replica ever learns the edits of another. Add `.updates`"),
        ("idle delivery", "the same edits (e1) give two views"),
        ("constant view", "UNKNOWN  `map` proves nothing, because no edit changed the view"),
        ("changing view", "the view of a replica differs between two reads"),
        ("view with id", "the views differ without any edit"),
    ] {
        assert_says(&child.run(variant), FAILED, &[message]);
    }
}

#[test]
fn an_intention_finds_an_edit_that_all_replicas_drop() {
    let child = Child::new("an_intention_finds_an_edit_that_all_replicas_drop", |variant| {
        let edit = |entries: &mut Entries, edit: &Edit| match edit {
            Edit::Put { .. } => write(entries, edit),
            Edit::Remove { .. } => Entries::new(),
        };
        let test = Replicas::new("map", |_| Entries::new(), edit, read).updates(Order::Any, merge);
        let test = if variant == "intention" { test.intention(is_intended) } else { test };
        test.assert_pass_within(Budget::Cases(3));
    });
    assert_says(&child.run(""), 0, &["the edit `Remove` (it never changed a view)", "(add `.duplicates`"]);
    expect![[r#"
        FAIL  `map`: the effect of e2 contradicts the `intention` of the test.
              r1 before  {0: 0}
              r1 after   {0: 0}

          r1  step                                view after it
          ●   makes e1: Put { key: 0, value: 0 }  {0: 0}
          ●   makes e2: Remove { key: 0 }         {0: 0}  ✗

    "#]]
    .assert_eq(first_report(&child.run("intention")));
}

#[test]
fn updates_come_early_and_twice_if_the_test_allows_that() {
    let child = Child::new("updates_come_early_and_twice_if_the_test_allows_that", |variant| {
        // Each update is the number of its author's edits. It fits only after the one before it.
        type Counts = (usize, [u64; 6]);
        let edit = |(id, counts): &mut Counts, _: &Edit| {
            counts[*id] += 1;
            (*id, counts[*id])
        };
        let receive = |(_, counts): &mut Counts, (author, count): &(usize, u64)| {
            counts[*author] += u64::from(*count <= counts[*author] + 1);
        };

        let test = Replicas::new("map", |id| (id.index(), [0; 6]), edit, |replica| replica.1);
        let test = match variant {
            "any order" => test.updates(Order::Any, receive),
            "duplicates" => test.updates(Order::PerSender, receive).duplicates(),
            _ => test.updates(Order::PerSender, receive),
        };
        test.assert_pass_within(Budget::Cases(2));
    });
    assert_says(&child.run(""), 0, &["updates in any order (use `Order::Any`"]);
    assert_says(&child.run("any order"), FAILED, &["gets e2, but still lacks e1"]);
    assert_says(&child.run("duplicates"), FAILED, &["gets e1 again"]);
}

#[test]
fn a_shallow_bug_does_not_hide_a_deeper_one() {
    let child = Child::new("a_shallow_bug_does_not_hide_a_deeper_one", |_| {
        let receive = |entries: &mut Entries, update: &Entries| {
            assert!(update.values().all(|entry| entry.1.is_some()), "removals are not supported");
            merge(entries, update);
        };
        let test = map().updates(Order::Any, receive).pull(merge_by("theirs wins a tie"));
        test.reload(|entries, _| entries.clear()).assert_pass_within(Budget::Cases(100));
    });

    let output = child.run("");
    let parts =
        ["gets e1: removals are not supported", "the same edits (e1) give", "the same edits (e1, e2) give"];
    assert_says(&output, FAILED, &parts);
    let (_, reports) = output.stderr.split_once("panicked at").unwrap();
    assert_eq!(reports.matches("FAIL").count(), child.list_saved().len());
    assert_eq!(reports.matches("FAIL  `map`: there is a panic at tests/it/crdts.rs:").count(), 1);
}

#[test]
fn adjusted_edits_hit_what_the_view_has() {
    let child = Child::new("adjusted_edits_hit_what_the_view_has", |variant| {
        // Keys are stored with an offset that no drawn edit has, and removing one panics.
        let edit = |entries: &mut Entries, edit: &Edit| match *edit {
            Edit::Put { key, value } => write(entries, &Edit::Put { key: key + 10_000, value }),
            Edit::Remove { key } if entries.contains_key(&key) => panic!("the key exists"),
            Edit::Remove { .. } => Entries::new(),
        };
        let mut test = Replicas::new("map", |_| Entries::new(), edit, read).updates(Order::Any, merge);
        if variant == "adjusted" {
            test = test.adjust(|edit, view, rng| {
                if let Edit::Remove { key } = edit
                    && !view.is_empty()
                {
                    *key = rng.pick_one(&view.keys().copied().collect::<Vec<_>>());
                }
            });
        }
        test.assert_pass_within(Budget::Cases(1));
    });
    assert_says(&child.run(""), 0, &["passed"]);
    assert_says(&child.run("adjusted"), FAILED, &["makes e2: Remove { key: 10000 }", "the key exists"]);
}

#[test]
fn steps_come_between_the_rounds_of_a_sync() {
    let child = Child::new("steps_come_between_the_rounds_of_a_sync", |variant| {
        let is_endless = variant == "no end";
        // The merge is computed in the first round, and overwrites the replica in the second.
        let test = map().pull_in_rounds(move |merged: Option<Entries>, to, from| match merged {
            Some(merged) if !is_endless || merged.len() < 2 => {
                *to = merged;
                None
            }
            _ => {
                let mut merged = to.clone();
                merge(&mut merged, from);
                Some(Some(merged))
            }
        });
        let test = if variant == "with updates" { test.updates(Order::Causal, merge) } else { test };
        test.assert_pass_within(Budget::Cases(5));
    });
    assert_says(&child.run("with updates"), FAILED, &["round 2, which ends the sync"]);
    expect![[r#"
        FAIL  `map`: the same edits (e1) give two views.
              r3  {0: 0}
              r2  {}

          r1  r2  r3  step                                         view after it
          │   │   ●   makes e1: Put { key: 0, value: 0 }           {0: 0}  ✗
          ├───●   │   pulls from r1, round 1                       {}
          │   ●───┤   pulls from r3                                {0: 0}
          ├───●   │   pulls from r1, round 2, which ends the sync  {}  ✗

    "#]]
    .assert_eq(first_report(&child.run("")));
    assert_says(&child.run("no end"), FAILED, &["a sync has not ended after 120 rounds"]);
}

#[test]
fn a_reload_offers_an_id_that_no_replica_has_had() {
    let child = Child::new("a_reload_offers_an_id_that_no_replica_has_had", |variant| {
        // A replica numbers its edits anew after a reload, which is right only with a new id.
        let edit = |(id, count, seen): &mut (u32, u32, BTreeSet<(u32, u32)>), _: &Edit| {
            *count += 1;
            seen.insert((*id, *count));
        };
        let takes_id = variant == "new id";
        Replicas::new("map", |id| (id.0, 0, BTreeSet::new()), edit, |replica| replica.2.len())
            .pull(|to, from| to.2.extend(&from.2))
            .reload(move |replica, id| (replica.0, replica.1) = (if takes_id { id.0 } else { replica.0 }, 0))
            .intention(|before, _, after| *after == before + 1)
            .assert_pass_within(Budget::Cases(5));
    });
    assert_says(&child.run("new id"), 0, &["passed"]);
    assert_says(&child.run("old id"), FAILED, &["reloads, and is offered the id 6"]);
}

#[test]
fn a_read_that_causes_a_bug_has_its_own_line() {
    let child = Child::new("a_read_that_causes_a_bug_has_its_own_line", |_| {
        // A merge does not clear the cached view.
        let edit = |(entries, cache): &mut (Entries, Option<View>), edit: &Edit| {
            *cache = None;
            write(entries, edit)
        };
        let view = |(entries, cache): &mut (Entries, Option<View>)| {
            cache.get_or_insert_with(|| read(entries)).clone()
        };
        Replicas::new("map", |_| (Entries::new(), None), edit, view)
            .pull(|to, from| merge(&mut to.0, &from.0))
            .assert_pass_within(Budget::Cases(5));
    });
    expect![[r#"
        FAIL  `map`: the same edits (e1) give two views.
              r2  {0: 0}
              r1  {}

          r1  r2  step                                view after it
          ●   │   is read                             {}
          │   ●   makes e1: Put { key: 0, value: 0 }
          │   ●   is read                             {0: 0}  ✗
          ●───┤   pulls from r2
          ●   │   is read                             {}  ✗

          note    the failure depends on when views are read, so each read is shown as a step
    "#]]
    .assert_eq(first_report(&child.run("")));
}

#[test]
#[ignore = "slow without the optimiser"]
fn maps_grow_large_unless_the_test_limits_their_keys() {
    let size = choose_size(40, 300, 300) as usize;
    let child = Child::new("maps_grow_large_unless_the_test_limits_their_keys", |variant| {
        let test = correct_map().reload(move |entries, _| assert!(entries.len() < size, "the page is full"));
        if variant == "limited" {
            let assert_small = |entries: &mut Entries, _| assert!(entries.keys().all(|key| *key < 8));
            return test.reload(assert_small).max_key_count(8).assert_pass_within(Budget::Cases(8));
        }
        test.assert_pass_within(Budget::Cases(choose_size(32, 500, 500) as u32));
    });
    assert_says(&child.run("limited"), 0, &["passed"]);
    assert_says(&child.run(""), FAILED, &["the page is full"]);
}

#[test]
fn a_failure_that_depends_on_chance_is_shrunk_and_named() {
    static MERGE_COUNT: AtomicU64 = AtomicU64::new(0);
    let child = Child::new("a_failure_that_depends_on_chance_is_shrunk_and_named", |_| {
        let test = map().pull(|to, from| {
            if !MERGE_COUNT.fetch_add(1, Ordering::Relaxed).is_multiple_of(3) {
                merge(to, from);
            }
        });
        test.assert_pass_within(Budget::Cases(1));
    });
    assert_says(
        &child.run(""),
        FAILED,
        &["the same edits (e1) give two views", "these steps do not always fail"],
    );
}

#[cfg(target_os = "linux")]
#[test]
fn a_call_that_never_returns_is_reported_and_saved() {
    let child = Child::new("a_call_that_never_returns_is_reported_and_saved", |variant| {
        let is_endless = variant == "endless";
        let is_idle = variant == "idle";
        let test = map().pull(move |to, from| {
            while std::hint::black_box(is_endless && from.len() > 1) {}
            if !is_idle {
                merge(to, from);
            }
        });
        test.assert_pass_within(Budget::Cases(1));
    });

    let parts =
        ["FAIL  `map`: the call in which r", "did not return within 300ms of CPU time", "makes e2", "saved"];
    assert_says(&child.run("endless"), FAILED, &parts);

    // Another bug must not replace the file, although it is not shrunk.
    let saved = child.list_saved();
    assert_says(&child.rerun("idle"), FAILED, &["give two views"]);
    assert_eq!(child.list_saved(), saved);
    assert_says(&child.rerun("fixed"), 0, &["and 1 saved failure"]);
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Link {
    from: u64,
    to: u64,
}

impl Update for Link {
    fn draw(rng: &mut Stream) -> Link {
        assert!(std::env::var("VARIANT").unwrap() != "rare panic" || rng.below(500) > 0, "no link is left");
        let from = rng.below(4);
        Link { from, to: (from + 1 + rng.below(3)) % 4 }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Patch(Option<Option<u8>>);
impl Update for Patch {}

#[test]
fn replicas_get_only_the_edits_that_their_generator_draws() {
    fn count<E: Update>() -> Replicas<u64, E, (), u64> {
        Replicas::new("map", |_| 0, |count, _| *count += 1, |count| *count)
    }
    let child =
        Child::new("replicas_get_only_the_edits_that_their_generator_draws", |variant| match variant {
            "patch" => count::<Patch>().pull(|_, _| {}).assert_pass_within(Budget::Cases(1)),
            "link" => count::<Link>().pull(|_, _| {}).assert_pass_within(Budget::Cases(1)),
            _ => count::<Link>()
                .updates(Order::Any, |count, ()| *count += 1)
                .assert_pass_within(Budget::Cases(50)),
        });

    assert_says(&child.run("link"), FAILED, &["makes e1: Link { from: 0, to: 1 }"]);
    assert_says(&child.run("patch"), FAILED, &["Patch(Some(None)) is written as null, which is not parsed"]);
    assert_says(&child.run("rare panic"), FAILED, &["`map` cannot draw an edit: no link is left"]);
    assert!(!child.workspace.path("replica-failures").exists());
}
