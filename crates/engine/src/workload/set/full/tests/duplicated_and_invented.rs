//! Tests of values that a read shows twice, that no client added, or that clients added twice.

use super::*;

#[test]
fn a_value_is_duplicated_if_one_read_shows_it_twice() {
    let duplicated = |text| set_full(text).duplicated.into_iter().map(|(value, _)| value).collect::<Vec<_>>();
    let in_two_reads = "10ms add 1 n0 ok 12ms
                        20ms read n1 ok 21ms [1]
                        30ms read n1 ok 31ms [1]";
    assert_eq!(duplicated(in_two_reads), []);

    let in_one = "10ms add 1 n0 ok 12ms
                  10ms add 2 n0 ok 12ms
                  20ms read n1 ok 21ms [2 1 2]";
    assert_eq!(duplicated(in_one), [Value::from(2)]);
    assert_eq!(outcomes(in_one), "1 stable after 0 ms, 2 stable after 0 ms", "a duplicate is also shown");
}

#[test]
fn set_full_names_a_duplicated_value_once_and_the_strict_judgement_once_for_each_node() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms read n1 ok 21ms [1 1 1]
                 21ms read n1 ok 22ms [1 1]
                 22ms read n0 ok 23ms [1 1]
                 30s read n0 ok 30s [1] final
                 30s read n1 ok 30s [1] final";
    assert_eq!(set_full(story).duplicated, [(Value::from(1), 3)], "three times in one read");
    assert_eq!(strict_verdict(2, story), "fail: 1 twice at n1, 1 twice at n0");
}

#[test]
fn a_value_that_nobody_added_counts_as_duplicated_too() {
    assert_eq!(set_full("20ms read n1 ok 21ms [9 9]").duplicated, [(Value::from(9), 2)]);
}

#[test]
fn a_value_that_no_client_added_is_invented() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms read n1 ok 21ms [9]
                 21ms read n1 ok 22ms [9]
                 22ms read n0 ok 23ms [8 9]
                 30s read n0 ok 30s [1] final
                 30s read n1 ok 30s [1] final";
    assert_eq!(strict_verdict(2, story), "fail: 9 invented at n1, 8 invented at n0, 9 invented at n0");
    assert_eq!(set_full(story).attempts, 1);
}

#[test]
fn a_value_is_not_invented_though_its_add_has_no_answer() {
    for outcome in ["info 5.01s", "fail 11ms", "open 10ms"] {
        let story = format!("10ms add 1 n0 {outcome}\n 30s read n0 ok 30s [1] final");
        assert_eq!(strict_verdict(1, &story), "unknown", "{outcome}");
    }
}

#[test]
fn a_value_read_before_its_add_is_invented() {
    let story = "5ms read n0 ok 6ms [1]
                 10ms add 1 n0 ok 12ms
                 30s read n0 ok 30s [1] final";
    assert_eq!(strict_verdict(1, story), "fail: 1 invented at n0");
    let during_the_add = "5ms read n0 ok 11ms [1]
                                 10ms add 1 n0 ok 12ms
                                 30s read n0 ok 30s [1] final";
    assert_eq!(strict_verdict(1, during_the_add), "pass");
}

#[test]
fn a_value_added_twice_counts_once_with_the_earliest_times() {
    let acknowledged_by_the_second = "10ms add 1 n0 info 5.01s
                                      20ms add 1 n1 ok 22ms
                                      30ms read n0 ok 31ms []
                                      40ms read n0 ok 41ms [1]";
    assert_eq!(outcomes(acknowledged_by_the_second), "1 stable after 8 ms");

    let figures = set_full(acknowledged_by_the_second);
    assert_eq!((figures.attempts, figures.acknowledged), (1, 1));
    for (first, second) in [("ok 22ms", "ok 25ms"), ("ok 25ms", "ok 22ms"), ("ok 22ms", "info 5.01s")] {
        let story = format!(
            "10ms add 1 n0 {first}
             11ms add 1 n1 {second}
             30ms read n0 ok 31ms []
             40ms read n0 ok 41ms [1]"
        );

        assert_eq!(outcomes(&story), "1 stable after 8 ms", "{first}, {second}");
        assert_eq!(set_full(&story).acknowledged, 1, "{first}, {second}");
    }

    let absent_between_the_adds = "1ms read n1 ok 40ms [1]
                                   10ms add 1 n0 info 5.01s
                                   15ms read n2 ok 16ms []
                                   20ms add 1 n0 ok 22ms";
    assert_eq!(outcomes(absent_between_the_adds), "1 never read", "the first add made the absence count");
}
