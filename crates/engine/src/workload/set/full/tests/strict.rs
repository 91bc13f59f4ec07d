//! Tests of the strict verdict, and of the losses that it forgives.

use super::*;

#[test]
fn every_acknowledged_value_in_every_final_read_passes() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms add 2 n1 ok 22ms
                 30s read n1 ok 30s [2 1] final
                 30s read n0 ok 30s [1 2] final";
    assert_eq!(strict_verdict(2, story), "pass");
}

#[test]
fn a_value_missing_at_one_node_for_good_is_lost_though_maelstrom_calls_it_stable() {
    let last_read_shows_it = "10ms add 1 n0 ok 12ms
                              30.000000000s read n1 ok 30s [] final
                              30.000000001s read n0 ok 31s [1] final";
    assert_eq!(outcomes(last_read_shows_it), "1 stable after 29988 ms");
    assert_eq!(set_full(last_read_shows_it).verdict(), Verdict::Pass);
    assert_eq!(strict_verdict(2, last_read_shows_it), "fail: 1 lost at [n1]");
}

#[test]
fn each_lost_value_is_named_with_the_nodes_that_lack_it() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms add 2 n0 ok 22ms
                 30ms add 3 n0 ok 32ms
                 30s read n2 ok 30s [3] final
                 30s read n0 ok 30s [1 2 3] final
                 30s read n1 ok 30s [1 3] final";
    assert_eq!(strict_verdict(3, story), "fail: 1 lost at [n2], 2 lost at [n1, n2]");
}

#[test]
fn a_node_silent_in_the_final_phase_fails() {
    let unanswered = "10ms add 1 n0 ok 12ms
                         20ms read n1 ok 21ms [1]
                         30s read n0 ok 30s [1] final
                         30s read n1 fail 35s final";
    assert_eq!(strict_verdict(2, unanswered), "fail: n1 silent", "a read in the storm does not count");
    assert_eq!(set_full(unanswered).verdict(), Verdict::Pass);
    let verdict = strict_verdict(3, "30s read n1 ok 30s [] final");
    assert_eq!(verdict, "fail: n0 silent, n2 silent", "no client sent a read to n0 and n2");
}

#[test]
fn only_final_reads_must_be_complete() {
    let gone_in_the_end = "10ms add 1 n0 ok 12ms
                           20ms read n0 ok 21ms [1]
                           30s read n0 ok 30s [] final";
    assert_eq!(strict_verdict(1, gone_in_the_end), "fail: 1 lost at [n0]");
    let late = "10ms add 1 n0 ok 12ms
                20ms read n0 ok 21ms []
                30s read n0 ok 30s [1] final
                40s read n0 ok 40s []";
    assert_eq!(strict_verdict(1, late), "pass");
}

#[test]
fn the_latest_invoked_final_read_of_a_node_counts() {
    let last_shows = ["10ms add 1 n0 ok 12ms", "30s read n0 ok 34s [] final", "31s read n0 ok 32s [1] final"];
    let last_lacks = ["10ms add 1 n0 ok 12ms", "30s read n0 ok 34s [1] final", "31s read n0 ok 32s [] final"];
    let backwards = |lines: [&str; 3]| lines.iter().rev().copied().collect::<Vec<_>>().join("\n");
    for story in [last_shows.join("\n"), backwards(last_shows)] {
        assert_eq!(strict_verdict(1, &story), "pass");
    }
    for story in [last_lacks.join("\n"), backwards(last_lacks)] {
        assert_eq!(strict_verdict(1, &story), "fail: 1 lost at [n0]");
    }
}

#[test]
fn unacknowledged_values_may_be_missing_anywhere() {
    for outcome in ["info 5.02s", "fail 21ms", "open 20ms"] {
        let story = format!(
            "10ms add 1 n0 ok 12ms
             20ms add 2 n0 {outcome}
             30s read n0 ok 30s [1 2] final
             30s read n1 ok 30s [1] final"
        );
        assert_eq!(strict_verdict(2, &story), "pass", "{outcome}");
    }
}

#[test]
fn a_value_seen_but_never_acknowledged_may_be_missing() {
    let story = "10ms add 1 n0 info 5.01s
                 20ms read n0 ok 21ms [1]
                 30s read n0 ok 30s [] final";
    assert_eq!(outcomes(story), "1 lost");
    assert_eq!(strict_verdict(1, story), "unknown", "no acknowledgement arrived");
}

#[test]
fn a_value_added_twice_is_acknowledged_if_either_add_is() {
    for (first, second) in [("ok 12ms", "info 5.02s"), ("info 5.01s", "ok 22ms")] {
        let story = format!(
            "10ms add 1 n0 {first}
             20ms add 1 n1 {second}
             30s read n0 ok 30s [] final
             30s read n1 ok 30s [1] final"
        );
        assert_eq!(strict_verdict(2, &story), "fail: 1 lost at [n0]", "{first}, {second}");
    }
}

#[test]
fn absent_members_need_no_final_read() {
    let members = Members::all(3).without(&"n1".parse().unwrap());
    let story = "10ms add 1 n0 ok 12ms
                 30s read n0 ok 30s [1] final
                 30s read n2 ok 30s [1] final";
    assert_eq!(strict_verdict_for(&members, story), "pass");
}

#[test]
fn the_strict_verdict_fails_for_each_reason_and_is_unknown_if_nothing_was_acknowledged() {
    let clean = Strict::default;
    let at_n0 = || vec![(Value::from(1), NodeId(0))];
    let list = || vec![(Value::from(1), vec![NodeId(0)])];
    assert_eq!(clean().verdict(1), Verdict::Pass);
    assert_eq!(clean().verdict(0), Verdict::Unknown);
    assert_eq!(Strict { forgiven: list(), ..clean() }.verdict(1), Verdict::Pass);

    for faulty in [
        Strict { lost: list(), ..clean() },
        Strict { silent: vec![NodeId(0)], ..clean() },
        Strict { duplicated: at_n0(), ..clean() },
        Strict { invented: at_n0(), ..clean() },
    ] {
        assert_eq!(faulty.verdict(1), Verdict::Fail, "{faulty:?}");
        assert_eq!(faulty.verdict(0), Verdict::Fail, "{faulty:?}");
    }
}

// ---- forgiven

/// Returns the strict verdict if n0 acknowledges value 1 at 12 ms, and no final read of n0 and n1 shows it.
fn verdict_if_missing_at_the_end(events: &str) -> String {
    let story = format!(
        "10ms add 1 n0 ok 12ms
         {events}
         30s read n0 ok 30s [] final
         30s read n1 ok 30s [] final"
    );
    strict_verdict(2, &story)
}

const FORGIVEN: &str = "pass: 1 forgiven at [n0, n1]";
const LOST: &str = "fail: 1 lost at [n0, n1]";

#[test]
fn a_value_wiped_after_the_acknowledgement_before_anybody_else_had_it_is_forgiven() {
    let only_n0 = "10ms has 1 n0\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(only_n0), FORGIVEN);
    let n1_too_late = "10ms has 1 n0\n 20ms wipe n0\n 25ms has 1 n1";
    assert_eq!(verdict_if_missing_at_the_end(n1_too_late), FORGIVEN);
    let again_at_n0 = "10ms has 1 n0\n 15ms has 1 n0\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(again_at_n0), FORGIVEN, "n0 is not another node");
    let n1_first_but_too_late = "20ms wipe n0\n 25ms has 1 n1\n 26ms has 1 n0";
    assert_eq!(verdict_if_missing_at_the_end(n1_first_but_too_late), FORGIVEN);
}

#[test]
fn a_value_that_another_node_had_before_the_wipe_is_lost() {
    let second = "10ms has 1 n0\n 15ms has 1 n1\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(second), LOST);
    let first = "9ms has 1 n1\n 10ms has 1 n0\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(first), LOST);
    let alone = "15ms has 1 n1\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(alone), LOST);
    let not_second_in_time = "15ms has 1 n1\n 20ms wipe n0\n 25ms has 1 n0";
    assert_eq!(verdict_if_missing_at_the_end(not_second_in_time), LOST);
}

#[test]
fn a_value_wiped_before_the_acknowledgement_or_elsewhere_or_never_is_lost() {
    assert_eq!(verdict_if_missing_at_the_end("10ms has 1 n0"), LOST, "no disk was wiped");
    let before = "10ms has 1 n0\n 11ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(before), LOST);
    let known_but_not_acknowledged = "10ms add 1 n0 ok 30ms
                                      10ms has 1 n0
                                      11ms read n0 ok 12ms [1]
                                      20ms wipe n0
                                      30s read n0 ok 30s [] final";
    assert_eq!(strict_verdict(1, known_but_not_acknowledged), "fail: 1 lost at [n0]");

    let elsewhere = "10ms has 1 n0\n 20ms wipe n1";
    assert_eq!(verdict_if_missing_at_the_end(elsewhere), LOST);
}

#[test]
fn without_events_a_wipe_within_the_grace_period_forgives() {
    for (wipe, expected) in [
        ("12ms wipe n0", FORGIVEN),
        ("1.012s wipe n0", FORGIVEN),
        ("1.012000001s wipe n0", LOST),
        ("11.999999ms wipe n0", LOST),
        ("20ms wipe n1", LOST),
    ] {
        assert_eq!(verdict_if_missing_at_the_end(&format!("grace 1s\n {wipe}")), expected, "{wipe}");
        assert_eq!(verdict_if_missing_at_the_end(wipe), LOST, "without a grace: {wipe}");
    }

    let twice = "grace 1s\n 14ms add 1 n1 ok 15ms\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(twice), LOST, "n1 acknowledged it, too");
    assert_eq!(verdict_if_missing_at_the_end(&format!("{twice}\n 30ms wipe n1")), FORGIVEN);
}

#[test]
fn one_wipe_that_excuses_is_enough() {
    let before_and_after = "10ms has 1 n0\n 11ms wipe n0\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(before_and_after), FORGIVEN);
    let here_and_elsewhere = "10ms has 1 n0\n 20ms wipe n1\n 20ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(here_and_elsewhere), FORGIVEN);
    let early_and_late = "10ms has 1 n0\n 20ms wipe n0\n 25ms has 1 n1\n 28ms wipe n0";
    assert_eq!(verdict_if_missing_at_the_end(early_and_late), FORGIVEN);
}

#[test]
fn a_wipe_at_the_instant_of_the_acknowledgement_excuses_and_one_just_before_it_does_not() {
    assert_eq!(verdict_if_missing_at_the_end("10ms has 1 n0\n 12ms wipe n0"), FORGIVEN);
    assert_eq!(verdict_if_missing_at_the_end("10ms has 1 n0\n 11.999999ms wipe n0"), LOST);
}

#[test]
fn a_copy_made_at_the_instant_of_the_wipe_counts_but_a_later_one_does_not() {
    let copied_at = |instant| format!("10ms has 1 n0\n 20ms wipe n0\n {instant} has 1 n1");
    assert_eq!(verdict_if_missing_at_the_end(&copied_at("20ms")), LOST);
    assert_eq!(verdict_if_missing_at_the_end(&copied_at("20.000001ms")), FORGIVEN);
}

#[test]
fn a_value_that_no_node_ever_had_was_not_lost_by_a_wipe() {
    assert_eq!(verdict_if_missing_at_the_end("20ms wipe n0"), LOST);
}

#[test]
fn a_value_that_survived_the_wipe_needs_no_forgiving() {
    let story = "10ms add 1 n0 ok 12ms
                 10ms has 1 n0
                 20ms wipe n0
                 30s read n0 ok 30s [1] final";
    assert_eq!(strict_verdict(1, story), "pass");
}

#[test]
fn forgiving_one_value_forgives_no_other() {
    let story = "10ms add 1 n0 ok 12ms
                 10ms has 1 n0
                 13ms add 2 n0 ok 15ms
                 13ms has 2 n0
                 14ms has 2 n1
                 20ms wipe n0
                 30s read n0 ok 30s [] final
                 30s read n1 ok 30s [2] final";
    assert_eq!(strict_verdict(2, story), "fail: 2 lost at [n0], 1 forgiven at [n0, n1]");
}

#[test]
fn a_copy_that_arrives_after_the_wipe_must_reach_all_survivors_or_none() {
    let verdict_with = |n0: &str, n1: &str| {
        let story = format!(
            "10ms add 1 n0 ok 12ms
             10ms has 1 n0
             20ms wipe n0
             21ms has 1 n1
             30s read n0 ok 30s {n0} final
             30s read n1 {n1} final"
        );
        strict_verdict(2, &story)
    };

    assert_eq!(verdict_with("[1]", "ok 30s [1]"), "pass");
    assert_eq!(verdict_with("[]", "ok 30s []"), FORGIVEN);
    assert_eq!(verdict_with("[]", "ok 30s [1]"), "fail: 1 lost at [n0]");
    assert_eq!(verdict_with("[]", "fail 35s"), "fail: n1 silent, 1 forgiven at [n0]");
}

#[test]
fn the_node_that_acknowledged_is_the_one_whose_wipe_excuses() {
    let wiped = |node: &str| {
        let story = format!(
            "10ms add 1 n0 info 5.01s
             20ms add 1 n1 ok 22ms
             20ms has 1 n1
             25ms wipe {node}
             30s read n0 ok 30s [] final
             30s read n1 ok 30s [] final"
        );
        strict_verdict(2, &story)
    };

    assert_eq!(wiped("n1"), FORGIVEN);
    assert_eq!(wiped("n0"), LOST, "n0 never acknowledged it");
}

#[test]
fn a_value_acknowledged_by_two_nodes_is_forgiven_only_if_both_are_excused() {
    let added_again = "10ms has 1 n0
                                     20ms wipe n0
                                     25ms add 1 n1 ok 26ms
                                     25ms has 1 n1";
    assert_eq!(verdict_if_missing_at_the_end(added_again), LOST, "n1 kept its disk");
}
