//! Which saved failures count as retested.

use std::cell::Cell;
use std::rc::Rc;
use std::time::UNIX_EPOCH;

use rumormill_hosts::probes::{self, limit_shrinking};
use rumormill_hosts::{Budget, Fault, Sim, Step, Test};

use crate::{SECOND, assert_says, check, new_test};

const RETESTED: &str = "it retested 1 saved failure";

/// Adds a host that notices a restart and a wrong clock. With its bug, either fails it.
fn add_fragile_host(sim: &mut Sim, faults: &[Fault], has_bug: bool) {
    let has_started = Rc::new(Cell::new(false));
    let main = async move || {
        assert!(!(has_started.replace(true) && has_bug), "it has restarted");
        Ok((UNIX_EPOCH.elapsed()?, tokio::time::Instant::now()))
    };
    let host = sim.host("db", main).without_faults([Fault::Pause]).with_faults(faults.to_vec());
    host.step("compare", async move |(wall_time, instant), _| {
        let error = UNIX_EPOCH.elapsed()?.abs_diff(*wall_time + instant.elapsed());
        assert!(error < SECOND / 10 || !has_bug, "its clocks differ");
        Ok(())
    });
}

fn to_note(test: Test) -> String {
    probes::check(test.seed(1), Budget::Cases(1)).expect("the test passes")
}

#[test]
fn a_file_whose_fault_was_turned_off_keeps_its_test_from_passing() {
    for fault in [Fault::Crash, Fault::ClockSkew] {
        let broken = new_test("turned-off", move |sim| add_fragile_host(sim, &[fault], true));
        assert_says(check(limit_shrinking(broken, 20), 10).as_deref(), &["saved   "]);

        let fixed = to_note(Test::new("turned-off", move |sim| add_fragile_host(sim, &[fault], false)));
        assert_says(Some(&fixed), &[RETESTED]);
        let hidden = check(Test::new("turned-off", |sim| add_fragile_host(sim, &[], true)), 1);
        assert_says(hidden.as_deref(), &["UNKNOWN", "turned-off/", "no longer allows its fault"]);
    }
}

#[test]
fn a_file_whose_host_was_renamed_keeps_its_test_from_passing() {
    let describe = |host: &'static str, has_bug: bool| {
        move |sim: &mut Sim| {
            sim.host("other", async || Ok(())).step("idle", async |(), _| Ok(()));
            let body =
                async move |(): &mut (), _: &Step| if has_bug { Err("the bug".into()) } else { Ok(()) };
            sim.host(host, async || Ok(())).step("get", body);
        }
    };
    assert_says(check(new_test("renamed", describe("db", true)), 1).as_deref(), &["saved   "]);

    let other_host = check(Test::new("renamed", describe("store", false)), 1);
    assert_says(other_host.as_deref(), &["UNKNOWN", "renamed/", "it has db, and the test has other, store"]);
    assert_eq!(check(Test::new("renamed", describe("db", false)), 1), None);
}
