//! Tests of [`figures`](super).

use std::collections::BTreeMap;

use expect_test::expect;
use test_size::few_or_many;

use super::super::{Event, PnCounter, Slot};
use super::*;
use crate::base::figure::Unit;
use crate::base::rng::Key;
use crate::base::value::{Value, ValueList};
use crate::workload::EventCollector as _;
use crate::workload::Workload;
use crate::workload::set_full::tests::{SetStory, story};

fn to_i64(value: &Value) -> i64 {
    value.text().parse().unwrap()
}

/// Converts a story to the history of a counter.
fn history(story: &SetStory) -> Vec<Entry<Request, Response>> {
    story.history(
        (|value| Request::Add { delta: to_i64(&value) }, Response::AddOk),
        (Request::Read, |sum: ValueList| Response::ReadOk { value: to_i64(sum.iter().next().unwrap()) }),
    )
}

/// Returns the ledger of a story. The first node that has a number got it from a client and counts it in the
/// slot of its current disk. All other nodes learn it from there.
fn collect_events(members: &Members, story: &SetStory) -> Ledger {
    let mut ledger = PnCounter::witness(members);
    ledger.leave_out(&story.gone_nodes());
    let mut accepted: BTreeMap<i64, (Slot, u64)> = BTreeMap::new();
    let mut extents: BTreeMap<Slot, u64> = BTreeMap::new();
    for (time, node, value) in &story.holders {
        let delta = to_i64(value);
        let wipe_count =
            story.wipes.iter().filter(|(wiped, wiped_at)| wiped == node && wiped_at <= time).count();
        let event = match accepted.get(&delta) {
            Some((slot, extent)) => Event::Learned { slot: *slot, extent: *extent },
            None => {
                let slot = Slot { node: *node, nonce: wipe_count as u64 };
                let extent = extents.entry(slot).or_default();
                *extent += delta.unsigned_abs();
                accepted.insert(delta, (slot, *extent));
                Event::Added { slot, delta, extent: *extent }
            }
        };

        ledger.see(*time, *node, &event);
    }
    ledger
}

fn judge_story(members: &Members, text: &str) -> Judged<Figures> {
    let story = story(text);
    let run_context = story.run_context(members);
    PnCounter::judge(&history(&story), &collect_events(members, &story), &run_context)
}

/// Returns Maelstrom's verdict, the strict verdict, and the problems.
fn summary(nodes: u32, text: &str) -> String {
    let judged = judge_story(&Members::all(nodes), text);
    let texts: Vec<&str> = judged.problems.iter().map(|problem| problem.text.as_str()).collect();
    format!("{} {}: {}", judged.maelstrom, judged.strict, texts.join("; "))
}

fn metric(nodes: u32, text: &str, name: &str) -> Metric {
    let judged = judge_story(&Members::all(nodes), text);
    judged.metrics.into_iter().find(|(other, _)| *other == name).unwrap().1
}

const CLEAN: &str = "pass pass: ";

#[test]
fn the_acknowledged_sum_everywhere_passes() {
    let story = "10ms add 3 n0 ok 12ms
                 20ms add -5 n1 ok 22ms
                 30s read n0 ok 30s [-2] final
                 30s read n1 ok 30s [-2] final";
    assert_eq!(summary(2, story), CLEAN);
}

/// Maelstrom's client takes every error for one with an unknown outcome.
#[test]
fn a_rejected_add_has_no_effect() {
    let story = "10ms add 3 n0 ok 12ms
                 20ms add 4 n0 rejected 22ms
                 30s read n0 ok 30s [7] final";
    let expected = "pass fail: the final read of n0 shows 7, but the acknowledged adds sum up to 3; it would be possible if \
                    adds took effect that a node rejected with a definite error, such as 11: answer with error 13 if the outcome is unknown";
    assert_eq!(summary(1, story), expected);
    assert_eq!(summary(1, &story.replace("[7]", "[3]")), CLEAN);
    let expected = "fail fail: the final read of n0 shows 5, but the acknowledged adds sum up to 3";
    assert_eq!(summary(1, &story.replace("[7]", "[5]")), expected);
}

/// Tries all subsets of the adds whose outcome is unknown.
#[test]
fn the_judge_agrees_with_a_search_of_all_sums() {
    let mut valid = 0;
    let mut invalid = 0;
    for seed in 0..few_or_many(3_000, 30_000) {
        let stream = &mut Key::new(seed, "sums").stream();
        let mut story = String::new();
        let mut known = 0;
        let mut unknown = Vec::new();
        let mut sum = 0;
        for add in 1..=1 + stream.below(5) {
            let delta = stream.below(10) as i64 - 5;
            let outcome = ["ok", "info", "rejected"][stream.below(3) as usize];
            story += &format!("{add}s add {delta} n{} {outcome} {add}.1s\n", stream.below(2));
            match outcome {
                "ok" => known += delta,
                "info" => unknown.push(delta),
                _ => {}
            }

            sum += if outcome == "ok" || stream.below(2) == 0 { delta } else { 0 };
        }

        let finals = [sum, sum + if stream.below(4) == 0 { 1 } else { 0 }];
        for (node, value) in finals.iter().enumerate() {
            story += &format!("30s read n{node} ok 30s [{value}] final\n");
        }

        let subset = |bits: u32| (0..unknown.len()).filter(move |i| bits & (1 << i) != 0);
        let sums = (0..1 << unknown.len()).map(|bits| known + subset(bits).map(|i| unknown[i]).sum::<i64>());
        let is_correct = finals[0] == finals[1] && sums.into_iter().any(|sum| sum == finals[0]);
        let judged = judge_story(&Members::all(2), &story);
        assert_eq!(judged.strict != Verdict::Fail, is_correct, "{:?}\n{story}", judged.problems);
        *if is_correct { &mut valid } else { &mut invalid } += 1;
    }

    assert!(valid > 1_000 && invalid > 500, "{valid} right, {invalid} wrong");
}

#[test]
fn any_other_sum_fails_both_verdicts() {
    for sum in [-3, -1, 0, 3] {
        let story = format!(
            "10ms add 3 n0 ok 12ms
             20ms add -5 n0 ok 22ms
             30s read n0 ok 30s [{sum}] final"
        );

        let expected =
            format!("fail fail: the final read of n0 shows {sum}, but the acknowledged adds sum up to -2");
        assert_eq!(summary(1, &story), expected);
    }
}

#[test]
fn a_read_during_the_load_must_be_a_sum_of_requested_adds() {
    let with_read = |value: i64| {
        let story = format!(
            "10ms add 3 n0 ok 12ms
             20ms add -5 n0 ok 22ms
             30ms add 10 n0 rejected 32ms
             40ms read n0 ok 60ms [{value}]
             50ms add 100 n0 ok 70ms
             80ms add 1000 n0 ok 82ms
             30s read n0 ok 30s [1098] final"
        );
        summary(1, &story)
    };

    for value in [0, 3, -5, -2, 100, 98] {
        assert_eq!(with_read(value), CLEAN, "{value}");
    }

    for value in [-987_654, 1, 6, 10, 1_000] {
        let expected = format!("pass fail: a read of n0 at 0.060 s shows {value}, but no set of the adds");
        assert!(with_read(value).starts_with(&expected), "{}", with_read(value));
    }
}

#[test]
fn a_pass_says_if_there_were_too_many_sums_to_check() {
    let adds = (0..16).map(|power| format!("{}s add {} n0 info 20s\n", power + 1, 3 << power));
    let story = adds.collect::<String>() + "21s add 0 n0 ok 22s\n 30s read n0 ok 30s [3] final";
    let judged = judge_story(&Members::all(1), &story);
    assert_eq!(judged.strict, Verdict::Pass);
    assert_eq!(judged.omissions.len(), 1);
}

#[test]
fn a_nonzero_sum_without_adds_fails() {
    let story = "30s read n0 ok 30s [1] final";
    assert!(summary(1, story).starts_with("fail fail: the final read of n0 shows 1"));
}

#[test]
fn an_unanswered_add_may_or_may_not_count() {
    for outcome in ["info 5.01s", "open 10ms"] {
        for (value, is_valid) in [(2, true), (5, true), (3, false), (4, false), (7, false)] {
            let story = format!(
                "9ms add 2 n0 ok 10ms
                 10ms add 3 n0 {outcome}
                 30s read n0 ok 30s [{value}] final"
            );
            assert_eq!(summary(1, &story) == CLEAN, is_valid, "{outcome}: {value}");
            assert_eq!(metric(1, &story, "indeterminate"), Metric::Count(1));
        }
    }
}

#[test]
fn a_failed_add_must_not_count() {
    let story = |value: i64| {
        format!(
            "9ms add 2 n0 ok 10ms
             10ms add 3 n0 fail 11ms
             30s read n0 ok 30s [{value}] final"
        )
    };
    assert_eq!(summary(1, &story(2)), CLEAN);
    assert!(summary(1, &story(5)).starts_with("pass fail"), "Maelstrom takes the outcome for unknown");
}

#[test]
fn final_reads_that_disagree_fail_strictly_though_each_is_acceptable() {
    let story = "9ms add 2 n0 ok 10ms
                 10ms add 3 n0 info 5.01s
                 30s read n0 ok 30s [5] final
                 30s read n1 ok 30s [2] final";
    assert_eq!(summary(2, story), "pass fail: final reads disagree: 2 at n1, 5 at n0");

    let by_one_node = "9ms add 2 n0 ok 10ms
                       10ms add 3 n0 info 5.01s
                       30s read n0 ok 30s [5] final
                       31s read n0 ok 31s [2] final";
    assert_eq!(summary(1, by_one_node), "pass fail: final reads disagree: 2 at n0, 5 at n0");
}

#[test]
fn nodes_are_named_once_each_and_in_order() {
    let story = "9ms add 2 n0 ok 10ms
                 10ms add 3 n0 info 5.01s
                 30s read n2 ok 30s [5] final
                 30s read n1 ok 30s [2] final
                 30s read n0 ok 30s [5] final
                 31s read n2 ok 31s [5] final";
    assert_eq!(summary(3, story), "pass fail: final reads disagree: 2 at n1, 5 at n0, n2");
    assert_eq!(metric(3, story, "final_values"), Metric::Count(2));
}

#[test]
fn a_node_without_a_final_read_fails_strictly() {
    let unanswered = "9ms add 2 n0 ok 10ms
                         20ms read n1 ok 21ms [2]
                         30s read n0 ok 30s [2] final
                         30s read n1 fail 35s final";
    assert_eq!(summary(2, unanswered), "pass fail: n1 did not answer its final read");
    let absent = Members::all(2).without(&"n1".parse().unwrap());
    assert_eq!(judge_story(&absent, unanswered).strict, Verdict::Pass, "an absent node is not asked");
}

#[test]
fn without_an_acknowledged_add_the_strict_verdict_is_unknown() {
    assert_eq!(summary(0, "9ms add 2 n0 ok 10ms"), "pass pass: ");
    assert_eq!(summary(1, "30s read n0 ok 30s [0] final"), "pass unknown: ");
    assert_eq!(summary(1, "9ms add 2 n0 info 5s\n 30s read n0 ok 30s [2] final"), "pass unknown: ");
}

/// Judges a run in which n0 acknowledges 3 at 12 ms, and the final reads of both nodes show 0.
fn judge_missing_add(events: &str) -> String {
    let story = format!(
        "10ms add 3 n0 ok 12ms
         {events}
         30s read n0 ok 30s [0] final
         30s read n1 ok 30s [0] final"
    );
    summary(2, &story)
}

const FORGIVEN: &str = "fail pass: ";
const LOST: &str = "fail fail: the final read of n0, n1 shows 0, but the acknowledged adds sum up to 3";

#[test]
fn an_add_wiped_before_any_other_node_knew_is_forgiven() {
    assert_eq!(judge_missing_add("11ms has 3 n0\n 20ms wipe n0"), FORGIVEN);
    assert_eq!(judge_missing_add("11ms has 3 n0\n 20ms wipe n0\n 20.001ms has 3 n1"), FORGIVEN);
    let events = "11ms has 3 n0\n 12ms has 3 n0\n 20ms wipe n0";
    assert_eq!(judge_missing_add(events), FORGIVEN, "n0 is not another node");

    let after_another_wipe = "5ms wipe n0\n 11ms has 3 n0\n 20ms wipe n0";
    assert_eq!(judge_missing_add(after_another_wipe), FORGIVEN);
    let before_the_ack = "11ms has 3 n0\n 11.5ms wipe n0";
    assert_eq!(judge_missing_add(before_the_ack), FORGIVEN, "n0 answered before the wipe");

    for accepted_at in ["10ms", "12ms"] {
        let story = format!("{accepted_at} has 3 n0\n 20ms wipe n0");
        let verdict = judge_missing_add(&story);
        assert_eq!(verdict, FORGIVEN, "accepted at the time of the request or of the answer");
    }
}

#[test]
fn without_events_a_wipe_within_the_grace_period_forgives() {
    for (wipe, expected) in
        [("12ms wipe n0", FORGIVEN), ("1.012s wipe n0", FORGIVEN), ("1.012000001s wipe n0", LOST)]
    {
        assert_eq!(judge_missing_add(&format!("grace 1s\n {wipe}")), expected, "{wipe}");
        assert_eq!(judge_missing_add(wipe), LOST, "without a grace: {wipe}");
    }
    assert_eq!(judge_missing_add("grace 1s\n 11.999999ms wipe n0"), LOST, "wiped before the acknowledgement");
    assert_eq!(judge_missing_add("grace 1s\n 20ms wipe n1"), LOST, "another node was wiped");
}

#[test]
fn an_add_of_one_can_be_forgiven() {
    let story = "10ms add 1 n0 ok 12ms
                 11ms has 1 n0
                 20ms wipe n0
                 30s read n0 ok 30s [0] final";
    assert_eq!(summary(1, story), FORGIVEN);
}

#[test]
fn a_missing_add_that_no_wipe_explains_is_lost() {
    assert_eq!(judge_missing_add("11ms has 3 n0"), LOST, "no disk was wiped");
    assert_eq!(judge_missing_add("11ms has 3 n0\n 15ms has 3 n1\n 20ms wipe n0"), LOST, "n1 knew the add");
    let events = "11ms has 3 n0\n 20ms has 3 n1\n 20ms wipe n0";
    assert_eq!(judge_missing_add(events), LOST, "n1 knew the add at the time of the wipe");
    assert_eq!(judge_missing_add("11ms has 3 n0\n 20ms wipe n1"), LOST, "another node was wiped");
    assert_eq!(judge_missing_add("10ms wipe n0\n 11ms has 3 n0"), LOST, "n0 was wiped before the add");
    assert_eq!(judge_missing_add("11ms wipe n0\n 11ms has 3 n0"), LOST, "n0 was wiped just before the add");
    assert_eq!(judge_missing_add("20ms wipe n0"), LOST, "no node ever accepted the add");
    assert_eq!(judge_missing_add("9ms has 3 n0\n 20ms wipe n0"), LOST, "n0 accepted an earlier add");
    assert_eq!(judge_missing_add("13ms has 3 n0\n 20ms wipe n0"), LOST, "n0 accepted a later add");
    assert_eq!(judge_missing_add("11ms has 4 n0\n 20ms wipe n0"), LOST, "n0 accepted another number");
    assert_eq!(judge_missing_add("11ms has 3 n1\n 20ms wipe n0\n 20ms wipe n1"), LOST, "n1 accepted the add");
}

#[test]
fn a_gone_node_excuses_a_missing_add_only_if_every_other_holder_went_down() {
    let everywhere = "1s has 3 n1\n 2s has 3 n2";
    for (holders, outages, expected) in [
        ("", "", Verdict::Pass),
        ("1s has 3 n1", "15s crash n1", Verdict::Pass),
        (everywhere, "15s crash n1\n 16s wipe n2", Verdict::Pass),
        (everywhere, "", Verdict::Fail),
        (everywhere, "15s crash n2", Verdict::Fail),
        (everywhere, "500ms crash n1\n 15s crash n2", Verdict::Fail),
        ("1s has 3 n1", "15s crash n2", Verdict::Fail),
    ] {
        let story = format!(
            "10ms add 3 n0 ok 12ms
             11ms has 3 n0
             {holders}
             10s gone n0
             {outages}
             30s read n1 ok 30s [0] final
             30s read n2 ok 30s [0] final"
        );
        assert_eq!(judge_story(&Members::all(3), &story).strict, expected, "{story}");
    }
}

/// The judge does not know whether the unanswered add has reached a node.
#[test]
fn an_unanswered_add_hides_only_a_surplus_of_its_own_size() {
    let story =
        |sum| format!("9ms add 2 n0 ok 10ms\n 1s add 2 n0 info 6s\n 30s read n0 ok 30s [{sum}] final");
    assert_eq!(summary(1, &story(4)), CLEAN);
    assert!(summary(1, &story(6)).starts_with("fail fail"));
}

#[test]
fn only_unreplicated_adds_are_forgiven() {
    let story = |value: i64| {
        format!(
            "10ms add 3 n0 ok 12ms
             10ms has 3 n0
             13ms add 4 n0 ok 15ms
             14ms has 4 n0
             16ms has 3 n1
             20ms wipe n0
             30s read n0 ok 30s [{value}] final
             30s read n1 ok 30s [{value}] final"
        )
    };

    assert_eq!(summary(2, &story(3)), FORGIVEN);
    assert_eq!(summary(2, &story(7)), CLEAN, "a forgiven add may still count");
    for lost in [0, 4] {
        assert!(summary(2, &story(lost)).starts_with("fail fail"), "{lost}");
    }

    assert_eq!(metric(2, &story(3), "forgiven"), Metric::Count(1));
    assert_eq!(metric(2, &story(3), "unacceptable"), Metric::Count(0));
    assert_eq!(metric(2, &story(0), "unacceptable"), Metric::Count(2));
}

/// Judges a run in which n0 acknowledges 3 and then 4, other nodes learn of them, and n0 loses its disk.
/// The final reads show neither.
fn judge_two_missing_adds(events: &str) -> String {
    let story = format!(
        "10ms add 3 n0 ok 12ms
         10ms has 3 n0
         13ms add 4 n0 ok 15ms
         14ms has 4 n0
         {events}
         20ms wipe n0
         30s read n0 ok 30s [0] final"
    );
    summary(1, &story)
}

#[test]
fn the_replicated_extent_of_a_slot_only_grows() {
    let none_forgiven = "fail fail: the final read of n0 shows 0, but the acknowledged adds sum up to 7";
    let last_forgiven =
        "fail fail: the final read of n0 shows 0, but the acknowledged adds sum up to 7; acceptable: 3, 7";
    assert_eq!(judge_two_missing_adds(""), FORGIVEN);
    assert_eq!(judge_two_missing_adds("15ms has 3 n1"), last_forgiven, "3 was known, 4 is forgiven");
    assert_eq!(judge_two_missing_adds("15ms has 3 n1\n 16ms has 4 n1"), none_forgiven, "n1 knew both adds");
    let verdict = judge_two_missing_adds("15ms has 4 n1\n 16ms has 3 n2");
    assert_eq!(verdict, none_forgiven, "n1 and n2 each knew one add");
    assert_eq!(judge_two_missing_adds("15ms has 3 n1\n 21ms has 4 n2"), last_forgiven, "n2 knew too late");
}

#[test]
fn valid_is_maelstroms_verdict() {
    let valid = |nodes, text: &str| {
        let judged = judge_story(&Members::all(nodes), text);
        serde_json::to_value(&judged.figures).unwrap()["valid"].clone()
    };
    let add = "9ms add 2 n0 ok 10ms";
    let read = "30s read n0 ok 30s [2] final";
    assert_eq!(valid(2, &format!("{add}\n{read}")), true, "Maelstrom ignores the silent n1");
    assert_eq!(valid(1, &format!("{add}\n30s read n0 ok 30s [3] final")), false);
}

fn rows(text: &str) -> Vec<String> {
    let rows = judge_story(&Members::all(1), text).rows.into_iter();
    rows.map(|(label, text)| format!("{label}: {text}")).collect()
}

#[test]
fn rows_omit_figures_without_data() {
    let expected = [
        "adds: 1 sent, 1 acknowledged, 0 without an answer",
        "final reads: none; acknowledged adds sum up to 2, acceptable: 2",
    ];
    assert_eq!(rows("9ms add 2 n0 ok 10ms"), expected);
}

#[test]
fn rows_list_at_most_eight_ranges() {
    let acceptable = |unanswered: &[i64]| {
        let adds = unanswered.iter().map(|delta| format!("10ms add {delta} n0 info 5s"));
        let text: Vec<String> = adds.chain(["30s read n0 ok 30s [0] final".to_owned()]).collect();
        rows(&text.join("\n"))[1].clone()
    };

    let prefix = "final reads: 0 at n0; acknowledged adds sum up to 0, acceptable:";
    assert_eq!(acceptable(&[1, 2, 9]), format!("{prefix} 0 to 3, 9 to 12"));
    assert_eq!(acceptable(&[2, 4, 8]), format!("{prefix} 0, 2, 4, 6, 8, 10, 12, 14"));
    assert_eq!(acceptable(&[2, 4, 8, 2]), format!("{prefix} 0, 2, 4, 6, 8, 10, 12, 14, 1 more"));
    assert_eq!(acceptable(&[2, 4, 8, 16]), format!("{prefix} 0, 2, 4, 6, 8, 10, 12, 14, 8 more"));
}

#[test]
fn figures_rows_and_metrics_describe_a_faulty_run() {
    let story = "9ms add 2 n0 ok 10ms
                 10ms add 3 n0 ok 12ms
                 10ms has 3 n0
                 11ms add 30 n0 info 5s
                 20ms wipe n0
                 30s read n0 ok 30s [33] final
                 30s read n2 ok 30s [2] final";

    let judged = judge_story(&Members::all(3), story);
    expect![[r#"{"valid":false,"errors":[{"value":2,"nodes":[2]},{"value":33,"nodes":[0]}],"final_reads":[33,2],"acceptable":[[5,5],[35,35]],"strict":{"attempt_count":3,"acknowledged_count":2,"indeterminate_count":1,"errors":[{"value":33,"nodes":[0]}],"acceptable":[[2,2],[5,5],[32,32],[35,35]],"forgiven":[{"delta":3,"node":0}],"silent":[1]}}"#]].assert_eq(&serde_json::to_string(&judged.figures).unwrap());
    expect![[r#"[("adds", "3 sent, 2 acknowledged, 1 without an answer, 1 forgiven (a disk was wiped before any other node knew of them)"), ("final reads", "2 at n2, 33 at n0; acknowledged adds sum up to 5, acceptable: 2, 5, 32, 35")]"#]].assert_eq(&format!("{:?}", judged.rows));
    expect![[r#"[("time_to_all_p50", None), ("time_to_all_p95", None), ("time_to_all_p99", None), ("time_to_all_p999", None), ("time_to_all_max", None), ("asked_to_all_p50", None), ("asked_to_all_p95", None), ("asked_to_all_p99", None), ("asked_to_all_p999", None), ("asked_to_all_max", None), ("elapsed_to_all_p50", None), ("elapsed_to_all_p95", None), ("elapsed_to_all_p99", None), ("elapsed_to_all_p999", None), ("elapsed_to_all_max", None), ("idle_messages", None), ("idle_rate", None), ("attempts", Count(3)), ("acknowledged", Count(2)), ("indeterminate", Count(1)), ("forgiven", Count(1)), ("unacceptable", Count(1)), ("final_values", Count(2)), ("silent", Count(1))]"#]].assert_eq(&format!("{:?}", judged.metrics));

    let declared = METRICS.iter().filter(|figure| figure.unit != Unit::Within).map(|figure| figure.name);
    let names = judged.metrics.iter().map(|(name, _)| *name).collect::<Vec<_>>();
    assert_eq!(names, declared.collect::<Vec<_>>());
}
