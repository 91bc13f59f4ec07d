//! What ends the whole test program still has its message, its host and a saved run.

use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use rumormill_hosts::{Budget, Fault, Test};

use crate::deadlocks::{Accounts, transfer};
use crate::emulator::skip_under_emulator;
use crate::panics::OnDrop;
use crate::threads::on_thread;
use crate::{assert_says, run_in_own_process};

fn overflow(depth: u64) -> u64 {
    if black_box(depth) == u64::MAX { 0 } else { black_box(overflow(depth + 1)) + 1 }
}

#[expect(unsafe_code, reason = "it stands for a dangling pointer")]
fn crash() {
    // Two crashes at the same instant may end the process without a report.
    static HAS_CRASHED: AtomicBool = AtomicBool::new(false);
    if HAS_CRASHED.swap(true, Ordering::SeqCst) {
        return;
    }

    // SAFETY: nothing runs after this.
    unsafe { std::ptr::without_provenance::<u8>(8).read_volatile() };
}

fn end_program(way: &str) {
    match way {
        "crash" => crash(),
        "allocation" => drop(black_box(Vec::<u8>::with_capacity(1 << 60))),
        "overflow" => _ = overflow(0),
        "panics" => {
            let _guard = OnDrop(|| panic!("the second"));
            panic!("the first");
        }
        _ => {
            let accounts = Accounts::default();
            let of_thread = Arc::clone(&accounts);
            thread::spawn(move || transfer(&of_thread, 0));
            transfer(&accounts, 1);
        }
    }
}

/// Makes a host end its program after a restart, in the way that the variable `END` names, and on a thread if
/// `ON_THREAD` is not empty. Returns if the first is not set.
fn end_program_on_request() {
    let Ok(way) = std::env::var("END") else { return };
    let way: &str = way.leak();
    let is_on_thread = std::env::var("ON_THREAD").is_ok_and(|value| !value.is_empty());

    let name = format!("ended-by-{way}-{is_on_thread}");
    _ = std::fs::remove_dir_all(format!("host-failures/{name}"));
    let test = Test::new(&name, move |sim| {
        let main = async move || {
            match std::fs::File::create_new("started") {
                Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => {}
                Err(_) if is_on_thread => on_thread(move || end_program(way)).await,
                Err(_) => end_program(way),
                Ok(_) => {}
            }
            Ok(())
        };
        sim.host("db", main).with_faults([Fault::Kill, Fault::FullDisk]);
        sim.clients("app", 2, async |_| Ok(())).step("idle", async |(), _| Ok(()));
    });
    test.seed(2).assert_pass_within(Budget::Cases(5));
}

#[track_caller]
fn assert_reports(test: &str, way: &str, on_thread: &str, parts: &[&str]) {
    end_program_on_request();
    if skip_under_emulator("/proc shows the signals of the emulator") {
        return;
    }

    let output = run_in_own_process(&format!("aborts::{test}"), &[("END", way), ("ON_THREAD", on_thread)]);
    let report = String::from_utf8_lossy(&output.stderr);
    assert_says(Some(&report), &["FAIL", "db was handling", "host-failures/ended-by-"]);
    assert_says(Some(&report), parts);
    assert!(output.status.code() == Some(101) && !report.contains("disk of app"), "{report}");
}

#[test]
fn an_abort_has_its_message() {
    let test = "an_abort_has_its_message";
    assert_reports(test, "allocation", "", &["allocation of 1152921504606846976 bytes failed"]);
    assert_reports(test, "allocation", "yes", &["allocation of 1152921504606846976 bytes failed"]);
    assert_reports(test, "panics", "yes", &["aborts.rs", "the first", "the second"]);
}

#[test]
fn an_overflow_has_its_host() {
    for on_thread in ["", "yes"] {
        assert_reports("an_overflow_has_its_host", "overflow", on_thread, &["overflowed its stack"]);
    }
}

#[test]
fn a_segmentation_fault_has_its_host() {
    for on_thread in ["", "yes"] {
        assert_reports("a_segmentation_fault_has_its_host", "crash", on_thread, &["crashed with SIGSEGV"]);
    }
}

#[test]
fn a_task_in_a_deadlock_fails() {
    assert_reports("a_task_in_a_deadlock_fails", "deadlock", "", &["is in a deadlock", "a thread "]);
}
