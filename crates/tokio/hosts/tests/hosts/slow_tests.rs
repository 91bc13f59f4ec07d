//! Tests whose runs are costly: when their failures are saved, how those shrink, and what a pass says.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill::run::{of, read};
use rumormill_engine::workload::Verdict;
use rumormill_hosts::{Budget, Fault, Sim, Test, probes};
use rumormill_protocols::flood::Flood;
use rumormill_steps::search::reduction::Reduction;

use crate::{assert_says, check, is_in_own_process, new_test, run_in_own_process};

fn list_files(test_name: &str) -> Vec<std::path::PathBuf> {
    let entries = std::fs::read_dir(format!("host-failures/{test_name}")).into_iter().flatten();
    entries.flatten().map(|entry| entry.path()).collect()
}

fn add_failing_host(sim: &mut Sim) {
    sim.host("db", async || Ok(())).step("fail", async |(), _| Err("no luck".into()));
}

#[test]
fn a_test_that_is_stopped_while_it_shrinks_has_saved_its_failure_and_goes_on() {
    static HAS_FILE: AtomicBool = AtomicBool::new(false);
    if is_in_own_process() {
        let test = new_test("stopped", |sim| {
            if HAS_FILE.load(Ordering::Relaxed) {
                std::process::abort();
            }
            let has_file = std::path::Path::new("host-failures/stopped").exists();
            HAS_FILE.store(has_file, Ordering::Relaxed);
            add_failing_host(sim);
        });
        check(test, 1);
        return;
    }

    let name = "slow_tests::a_test_that_is_stopped_while_it_shrinks_has_saved_its_failure_and_goes_on";
    let output = run_in_own_process(name, &[]);
    assert!(!output.status.success());

    // Unlike a signal, an abort also saves the run in which it happens.
    for file in list_files("stopped") {
        if !file.to_string_lossy().contains("unshrunk") {
            std::fs::remove_file(file).unwrap();
        }
    }
    assert_eq!(list_files("stopped").len(), 1);

    let message = check(Test::new("stopped", add_failing_host), 1);
    assert_says(message.as_deref(), &["no luck", "has replaced its earlier file"]);
    assert_eq!(list_files("stopped").len(), 1);
}

#[test]
fn the_warning_of_low_coverage_counts_what_the_test_can_try() {
    let to_note = |name, describe: fn(&mut Sim)| {
        probes::check(new_test(name, describe).seed(1), Budget::Cases(1)).unwrap()
    };

    let note = to_note("few-steps", |sim| {
        sim.host("app", async || Ok(())).without_faults([Fault::Pause]).step("idle", async |(), _| Ok(()));
    });
    assert_says(Some(&note), &["low coverage", " of the 10,000 steps "]);
    assert!(!note.contains("5,000 faults") && !note.contains("--release"), "{note}");

    let note =
        to_note("few-faults", |sim| _ = sim.host("app", async || Ok(())).eventually(async |()| Ok(())));
    assert_says(Some(&note), &["low coverage", " of the 5,000 faults "]);
    assert!(!note.contains("10,000 steps"), "{note}");
}

#[test]
fn ten_excerpts_leave_few_faults_and_a_small_part_of_the_load() {
    const LOSSY: &str = r#"{
        "name": "lossy", "nodes": 3, "protocol": { "flood": { "retry": null } },
        "workload": { "broadcast": { "rate": 20.0, "time_limit": "30s" } },
        "nemesis": { "kinds": ["partition"], "interval": "300ms" }
    }"#;
    let protocol = of::<Flood>();
    let mut run =
        Reduction::confirm(protocol, &read(protocol, "the test", LOSSY).unwrap(), Verdict::Fail).unwrap();
    assert!(run.scenario().faults.len() > 20);

    let run_count = Cell::new(0);
    run.shorten(None, &|_| run_count.replace(run_count.get() + 1) < 10);
    assert!(run.scenario().faults.len() <= 4);
    assert!(run.scenario().operations.as_ref().unwrap().len() < 300);
}
