//! The check that the final state does not depend on the order of messages.

use rumormill::run::{Summary, assert_fixed, assert_seeds_pass, of, read};
use rumormill::workload::Verdict;
use serde_json::{Value as Json, json};
use support::{catch_message, is_quick};

use super::map::{Map, put, run_map, to_scenario};
use super::test_failures::printed_scenario;
use crate::excuses::{assert_fails, assert_warns};

/// Runs two concurrent writes of one key.
fn run_conflict(merge: &str, dependence: Json) -> Summary {
    let operations = [put(100, "n0", 'a', 1), put(200, "n2", 'a', 2)];
    run_map(json!({ "merge": merge }), json!({ "operations": operations, "order_dependence": dependence }))
}

#[test]
fn a_merge_that_depends_on_the_order_fails_with_both_ends_and_the_key() {
    for merge in ["theirs_wins_tie", "theirs_always_wins"] {
        let summary = run_conflict(merge, Json::Null);
        for part in [r#"{"a":1}"#, r#"{"a":2}"#, r#""order_dependence": "ignore""#] {
            assert_fails(&summary, part);
        }
    }
}

#[test]
fn the_key_makes_that_a_warning_or_turns_it_off_and_changes_no_run() {
    let failing = run_conflict("theirs_wins_tie", json!("fail"));
    assert_eq!((failing.verdict, &*failing.problems[0].kind), (Verdict::Fail, "order dependence"));

    assert_warns(&run_conflict("theirs_wins_tie", json!("warn")), "depends on the order");

    let ignoring = run_conflict("theirs_wins_tie", json!("ignore"));
    assert_eq!((ignoring.verdict, ignoring.warnings), (Verdict::Pass, Vec::new()));
    assert_eq!(failing.digest, ignoring.digest);
}

#[test]
fn ends_in_which_a_node_panics_or_the_replicas_never_agree_fail_the_run() {
    // In the run itself, the messages of n0 arrive first.
    let operations = [put(100, "n0", 'a', 1), put(200, "n2", 'b', 2)];
    let keys = json!({ "operations": operations, "network": { "latency": "20ms" } });
    for (merge, words) in [("panics_out_of_turn", "b has overtaken a"), ("stops_out_of_turn", "never agreed")]
    {
        let summary = run_map(json!({ "merge": merge }), keys.clone());
        assert_fails(&summary, words);
        assert_fails(&summary, r#""order_dependence": "ignore""#);
    }
}

#[test]
fn a_right_merge_passes_although_its_nodes_apply_updates_late_or_lose_them() {
    let nemesis = json!({ "kinds": ["partition", "crash", "wipe", "flaky"], "interval": "300ms" });
    for applies_after in [None, Some("700ms"), Some("5s"), Some("45s")] {
        for seed in 0..support::choose_size(3, 30, 300) {
            let keys = json!({
                "seed": seed, "nemesis": nemesis, "order_dependence": "fail",
                "workload": { "convergence": { "rate": 30, "time_limit": "1s" } },
            });
            let summary = run_map(json!({ "applies_after": applies_after, "syncs": seed % 2 == 0 }), keys);
            assert_ne!(summary.verdict, Verdict::Fail, "{seed}: {:?}", summary.problems);
            assert!(
                summary.warnings.iter().all(|warning| !warning.contains("timing")),
                "{:?}",
                summary.warnings
            );
        }
    }
}

#[test]
fn the_failure_is_shrunk_drawn_saved_and_retested() {
    let operations =
        [put(50, "n1", 'b', 3), put(100, "n0", 'a', 1), put(200, "n2", 'a', 2), put(300, "n1", 'c', 4)];
    let keys = json!({ "operations": operations, "order_dependence": "fail" });
    let scenario = to_scenario(json!({ "merge": "theirs_wins_tie" }), keys);
    let message = catch_message(|| assert_seeds_pass::<Map>(&scenario, 0..1));
    let report = &message[..message.find("\n  events").unwrap()];
    expect_test::expect![[r#"
        FAIL  the final state depends on the order of messages: all replicas end with {"a":1} if the messages of n0 arrive first after the last update, but with {"a":2} if those of n2 do. If the nodes are no CRDT, write "order_dependence": "ignore" in the scenario.

                   n0     n1     n2
          0.000 s  ●      │      │  c0: update {key a, value 1} → ok  ⇒ view.a nothing → 1
                   │      │      ●  c3: update {key a, value 2} → ok  ⇒ view.a nothing → 2
                   │      │      │  state depends on the order  ✗

          view    {"a":1} at n0, while messages are held
          view    {} at n1, while messages are held
          view    {"a":2} at n2, while messages are held
          view    {"a":1} at all nodes, after the messages of n0, then n1, then n2
          view    {"a":2} at all nodes, after the messages of n2, then n1, then n0
          found   in seed 0, which was shrunk"#]].assert_eq(report);

    let saved = printed_scenario(&message);
    assert!(catch_message(|| assert_fixed::<Map>(&saved)).contains("depends on the order"));

    // A fix must pass up to 1,000 variations, which is slow without the optimiser.
    if !is_quick() {
        assert_fixed::<Map>(&saved.replace("theirs_wins_tie", "right"));
    }
}

#[test]
fn the_key_is_checked_and_survives_both_ways_of_writing_a_scenario() {
    let read_text = |text: &str| read(of::<Map>(), "x", text);
    let scenario = read_text(&to_scenario(json!({}), json!({ "order_dependence": "fail" }))).unwrap();
    let concise = scenario.to_concise_json();
    assert!(concise.contains(r#""order_dependence": "fail""#) && !concise.contains('@'), "{concise}");
    assert_eq!(read_text(&serde_json::to_string(&scenario).unwrap()).unwrap().to_concise_json(), concise);

    // Up to engine 13, serde has written the key among the settings.
    let mut stored = json!(scenario);
    let choice = stored.as_object_mut().unwrap().remove("order_dependence").unwrap();
    stored["workload"]["convergence"]["@order_dependence"] = choice;
    assert_eq!(read_text(&stored.to_string()).unwrap().order_dependence, scenario.order_dependence);

    let echo = json!({ "order_dependence": "fail", "workload": { "echo": {} } });
    for (keys, advice) in [
        (json!({ "order_dependence": "fails" }), "did you mean `fail`"),
        (json!({ "order_dependance": "fail" }), "did you mean `order_dependence`"),
        (echo, "only the workload `convergence`"),
    ] {
        let error = read_text(&to_scenario(json!({}), keys)).unwrap_err().to_string();
        assert!(error.contains(advice), "{error}");
    }
}
