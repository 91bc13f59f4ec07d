//! What is left of a test of replicas whose library ends the process.
#![cfg(target_os = "linux")]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use rumormill::replicas::Budget;
use rustix::process::{Signal, getpid, kill_process};
use signal_hook::consts::{SIGABRT, SIGSEGV};
use signal_hook::low_level::raise;
use support::assert_says;

use super::{Child, Entries, FAILED, map, merge_by};

#[test]
fn an_abort_loses_no_report_and_the_next_start_survives_it() {
    let child = Child::new("crashes::an_abort_loses_no_report_and_the_next_start_survives_it", |variant| {
        let is_fixed = variant == "fixed";
        let test = map().pull(merge_by(if variant.is_empty() { "theirs always wins" } else { "correct" }));
        let abort_if_large = move |entries: &mut Entries, _| {
            if entries.len() > 30 && !is_fixed {
                std::process::abort();
            }
        };
        test.reload(abort_if_large).keep_going().assert_pass_within(Budget::Cases(if variant.is_empty() {
            500
        } else {
            1
        }));
    });

    let parts = ["reloads aborted the process", "makes e1", "give two views"];
    assert_says(&child.run(""), FAILED, &parts);
    assert_says(&child.rerun("only the abort"), FAILED, &parts[..2]);
    assert_says(&child.rerun("fixed"), 0, &["saved failures"]);
}

/// Returns a function that crashes its first caller at once, and its second when the first is held back.
/// Two crashes at the same instant may end the process without a report.
fn crash_in_turns() -> impl Fn() + Clone {
    static CALL_COUNT: AtomicU32 = AtomicU32::new(0);
    let is_first_held_back = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(SIGABRT, Arc::clone(&is_first_held_back)).unwrap();

    move || {
        let earlier_count = CALL_COUNT.fetch_add(1, Ordering::SeqCst);
        while earlier_count == 1 && !is_first_held_back.load(Ordering::SeqCst) {
            std::thread::yield_now();
        }
        if earlier_count < 2 {
            raise(SIGSEGV).unwrap();
        }
    }
}

#[test]
fn a_segmentation_fault_gets_the_steps_of_its_run() {
    let child = Child::new("crashes::a_segmentation_fault_gets_the_steps_of_its_run", |variant| {
        let is_fixed = variant == "fixed";
        let crash = crash_in_turns();
        let crash_if_large = move |entries: &mut Entries, _| {
            if entries.len() > 3 && !is_fixed {
                crash();
            }
        };
        map().pull(merge_by("correct")).reload(crash_if_large).assert_pass_within(Budget::Cases(20));
    });

    let parts = ["reloads crashed with SIGSEGV", "makes e1", "replica-failures/map/"];
    assert_says(&child.run(""), FAILED, &parts);
    assert_says(&child.rerun("again"), FAILED, &parts);
    assert_says(&child.rerun("fixed"), 0, &["saved failure"]);
}

#[test]
fn a_crash_outside_all_runs_keeps_its_signal() {
    let child = Child::new("crashes::a_crash_outside_all_runs_keeps_its_signal", |_| {
        map().pull(merge_by("correct")).assert_pass_within(Budget::Cases(1));
        raise(SIGSEGV).unwrap();
    });

    let output = child.run("killed by the signal");
    assert!(!output.stderr.contains("FAIL"), "{output:?}");
}

#[test]
fn a_crash_that_nothing_can_report_loses_no_finished_report() {
    let child = Child::new("crashes::a_crash_that_nothing_can_report_loses_no_finished_report", |variant| {
        let is_fatal_while_shrinking = variant == "killed while shrinking";
        let pull = merge_by("theirs always wins");
        let test = map().pull(move |to, from| {
            // A failure is saved before it is shrunk.
            let mut files = std::fs::read_dir("replica-failures/map").into_iter().flatten().flatten();
            let is_finished = |file: std::fs::DirEntry| {
                std::fs::read_to_string(file.path()).is_ok_and(|text| text.contains("\"finished\""))
            };
            if files.next().is_some_and(|file| is_fatal_while_shrinking || is_finished(file) && to.len() > 4)
            {
                kill_process(getpid(), Signal::KILL).unwrap();
            }
            pull(to, from);
        });
        let test = if variant == "again" { map().pull(merge_by("theirs always wins")) } else { test };
        test.assert_pass_within(Budget::Cases(500));
    });

    let output = child.run("killed later");
    assert!(output.stderr.contains("pulls from") && !output.stderr.contains("panicked"), "{output:?}");

    assert!(!child.run("killed while shrinking").stderr.contains("FAIL"));
    let output = child.rerun("again");
    assert_says(&output, FAILED, &["give two views", "the process ended while this run was being shrunk"]);
    assert!(!output.stderr.contains("is shrinking"), "{output:?}");
}
