//! What tests say about the clock of quanta. This program has the name of that crate, and so stands in for it
//! on the stack and among the symbols.

#![cfg(can_simulate)]

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use rumormill_hosts::probes::check;
use rumormill_hosts::{Budget, Test};

const NOTE: &str = "this program contains the crate quanta";

#[inline(never)]
fn calibrate() {
    let start = Instant::now();
    while start.elapsed() < Duration::from_millis(200) {}
}

#[test]
fn the_first_use_is_refused_by_name() {
    let test = Test::new("first-use", |sim| {
        sim.host("db", async || {
            calibrate();
            Ok(())
        })
        .eventually(async |()| Ok(()));
    });
    let message = check(test, Budget::Cases(1)).unwrap_err().to_string();
    assert!(message.starts_with("REFUSED  db starts the clock of the crate quanta"), "{message}");
    assert!(message.contains("call `quanta::Instant::now()` before the test"), "{message}");
}

#[test]
fn a_pass_and_a_failure_mention_the_crate() {
    let test =
        Test::new("later-use", |sim| _ = sim.host("db", async || Ok(())).eventually(async |()| Ok(())));
    let note = check(test.clone(), Budget::Cases(1)).unwrap();
    assert!(note.contains(NOTE), "{note}");

    let panic = catch_unwind(AssertUnwindSafe(|| test.assert_script(async |_| Err("too short".into()))));
    let message = panic.unwrap_err().downcast::<String>().unwrap();
    assert!(message.contains(NOTE), "{message}");
}
