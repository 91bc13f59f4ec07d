//! The keys of `sim.scenario`, and the limits that a test writes.

use std::time::Duration;

use rumormill::test::{Fault, Sim};
use support::capture_notes;

use crate::set::{Repair, Set, describe};
use crate::{assert_fails, check, new_test};

#[test]
fn a_key_that_cannot_work_is_refused_with_its_line() {
    const PAUSE: &str = r#""faults": [{ "at": "1s", "for": "1s", "fault": { "pause": ["n0"] } }]"#;
    for (keys, advice) in [
        (r#""fautls": []"#, "did you mean `faults`"),
        (r#""network": { "los": 0.1 }"#, "did you mean `loss`"),
        (r#""nemesis": { "kinds": ["partition"], "interval": 2 }"#, "interval"),
        (r#""nodes": 5"#, "the test has 3 nodes"),
        (r#""protocol": { "set": { "period": 3 } }"#, "from `sim.nodes`"),
        (r#""workload": { "g-set": { "workers": "random" } }"#, "only `rate` and `time_limit`"),
        (r#""timeout": "3s""#, "client.with_timeout"),
        (r#""topology": "line""#, "needs `sim.workload()`"),
        (r#""seed": 7"#, "`.seed(n)`"),
        (r#""order": []"#, "only a saved failure"),
        (r#""expect": { "verdict": "fail" }"#, "only a pass"),
        (r#""warmup": "2s""#, "calls `warmup` with another value"),
        // The first client has the id that follows those of the nodes.
        (&PAUSE.replace("n0", "n3"), "there is no n3"),
        (&PAUSE.replace("pause", "wipe"), "rules this fault out"),
    ] {
        let text = format!("{{\n{keys}\n}}");
        let test = new_test("refused", move |sim: &mut Sim<Set>| {
            sim.scenario(&text).warmup(Duration::from_secs(1));
            sim.nodes(3, Repair::Periodic).without_faults([Fault::Wipe]);
            sim.clients("app", 1, async |_| Ok(())).step("rest", async |(), _| Ok(()));
        });
        assert_fails(test, &["the scenario:2:", advice]);
    }
}

#[test]
fn a_whole_scenario_file_works_with_clients() {
    const FILE: &str = r#"{
        // Its last fault comes after the usual end of a load.
        "name": "whole", "nodes": 3, "protocol": { "set": {} }, "workload": { "g-set": { "rate": 2 } },
        "faults": [{ "at": "15s", "for": "1s", "fault": { "partition": [["n0"], "rest"] } }], "nemesis": null,
    }"#;
    capture_notes(|| {
        assert_eq!(check(new_test("whole", |sim| describe(sim.scenario(FILE), Repair::Periodic)), 1), None);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn each_written_limit_holds_with_a_workload() {
    // These nodes set no timer when they start, and a slow clock would prolong their minute.
    const HARMFUL: [Fault; 3] = [Fault::Crash, Fault::Kill, Fault::ClockSkew];
    capture_notes(|| {
        let with_keys = |keys: &'static str| {
            new_test("limits", move |sim: &mut Sim<Set>| {
                sim.scenario(keys).workload().nodes(3, Repair::AfterAMinute).without_faults(HARMFUL);
            })
        };
        assert_eq!(check(with_keys("{}"), 4), None);
        assert_fails(with_keys(r#"{ "settle": "5s" }"#), &["which is the limit of this test"]);
        assert_fails(with_keys(r#"{ "expect": { "msgs_per_op": "<0.01" } }"#), &["misses its bound"]);

        let with_limit = |seconds| {
            new_test("limits", move |sim: &mut Sim<Set>| {
                sim.workload()
                    .nodes(3, Repair::AfterAMinute)
                    .without_faults(HARMFUL)
                    .recovers_within(Duration::from_secs(seconds));
            })
        };
        assert_fails(with_limit(5), &["which is the limit of this test", "raise that limit"]);
        assert_eq!(check(with_limit(90), 4), None);
    });
}

#[test]
fn a_test_needs_a_workload_or_clients() {
    let describe = |sim: &mut Sim<Set>| _ = sim.nodes(2, Repair::Periodic).converges(|_| ());
    assert_fails(new_test("bare", describe), &["neither a workload nor clients"]);

    capture_notes(|| {
        let idle = move |sim: &mut Sim<Set>| {
            describe(sim);
            sim.clients("idle", 1, async |_| Ok(()));
        };
        assert_eq!(check(new_test("idle", idle), 1), None);
    });
}
