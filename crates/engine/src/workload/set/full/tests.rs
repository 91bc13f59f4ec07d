//! Tests of [`set_full`](super).

use super::*;
use crate::base::id::Members;
use crate::workload::RunContext;

mod duplicated_and_invented;
mod incremental_scan;
mod stories;
mod strict;

use stories::time;
pub use stories::{SetRequest, SetStory, story};

// ---- formatted results of the judges

fn set_full(text: &str) -> SetFull {
    let story = story(text);
    SetHistory::new(&story.adds(), &story.reads()).set_full()
}

/// Returns the outcome of every value by set-full: "1 stable after 8 ms, 2 lost, 3 never read".
fn outcomes(text: &str) -> String {
    let figures = set_full(text);
    let stable = figures.stable.iter().map(|(value, latency)| format!("{value} stable after {latency} ms"));
    let lost = figures.lost.iter().map(|(value, _)| format!("{value} lost"));
    let never_read = figures.never_read.iter().map(|value| format!("{value} never read"));
    stable.chain(lost).chain(never_read).collect::<Vec<_>>().join(", ")
}

/// Returns the strict verdict with its problems: "fail: 1 lost at [n1], n2 silent".
fn strict_verdict(nodes: u32, text: &str) -> String {
    strict_verdict_for(&Members::all(nodes), text)
}

fn strict_verdict_for(members: &Members, text: &str) -> String {
    let story = story(text);
    let adds = story.adds();
    let reads = story.reads();
    let set = SetHistory::new(&adds, &reads);
    let strict = set.strict(&story.run_context(members), |value| story.first_two(value));
    let lost = strict.lost.iter().map(|(value, nodes)| format!("{value} lost at {nodes:?}"));
    let silent = strict.silent.iter().map(|node| format!("{node} silent"));
    let duplicated = strict.duplicated.iter().map(|(value, node)| format!("{value} twice at {node}"));
    let invented = strict.invented.iter().map(|(value, node)| format!("{value} invented at {node}"));
    let forgiven = strict.forgiven.iter().map(|(value, nodes)| format!("{value} forgiven at {nodes:?}"));
    let all: Vec<String> = lost.chain(silent).chain(duplicated).chain(invented).chain(forgiven).collect();
    let verdict = strict.verdict(set.set_full().acknowledged);
    if all.is_empty() { verdict.to_string() } else { format!("{verdict}: {}", all.join(", ")) }
}

// ---- set-full: stable

#[test]
fn a_value_that_survives_the_crash_of_its_sole_holder_is_kept() {
    let kept = |text: &str| {
        let story = story(text);
        let adds = story.adds();
        let reads = story.reads();
        let set = SetHistory::new(&adds, &reads);
        let members = Members::all(2);
        let run_context = RunContext { wipes: &[], ..story.run_context(&members) };
        let strict = set.strict(&run_context, |value| story.first_two(value));
        set.survived_only_on_disk(&strict, &story.wipes, |value| story.first_two(value)).len()
    };

    let prefix = "10ms add 1 n0 ok 10ms\n10ms has 1 n0\n15ms wipe n0\n20ms has 1 n1\n";
    let read = "30s read n0 ok 30s [1] final\n30s read n1 ok 30s [1] final";
    assert_eq!(kept(&format!("{prefix}{read}")), 1);
    let story = format!("{prefix}30s read n0 ok 30s [1] final\n30s read n1 ok 30s [] final");
    assert_eq!(kept(&story), 0, "value 1 is lost");

    let story = format!("10ms add 1 n0 ok 10ms\n10ms has 1 n0\n12ms has 1 n1\n15ms wipe n0\n{read}");
    assert_eq!(kept(&story), 0);
    let story = format!("10ms add 1 n0 info 5s\n10ms has 1 n0\n15ms wipe n0\n20ms has 1 n1\n{read}");
    assert_eq!(kept(&story), 0);

    let another_is_lost = format!("{prefix}11ms add 2 n1 ok 12ms\n{read}");
    assert_eq!(kept(&another_is_lost), 1, "the loss of 2 does not affect 1");
}

#[test]
fn a_forgiven_value_does_not_count_as_kept() {
    let story = story("10ms add 1 n0 ok 10ms\n10ms has 1 n0\n15ms wipe n0\n30s read n0 ok 30s [] final");
    let adds = story.adds();
    let reads = story.reads();
    let set = SetHistory::new(&adds, &reads);
    let first_two = |value: &Value| story.first_two(value);
    let strict = set.strict(&story.run_context(&Members::all(1)), first_two);
    assert_eq!((strict.lost.len(), strict.forgiven.len()), (0, 1));
    let crashed_before_that = [(NodeId(0), time("12ms"))];
    assert_eq!(set.survived_only_on_disk(&strict, &crashed_before_that, first_two), [] as [Value; 0]);
}

#[test]
fn a_value_that_every_later_read_shows_is_stable_at_once() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms read n1 ok 21ms [1]
                 30ms read n2 ok 31ms [1]";
    assert_eq!(outcomes(story), "1 stable after 0 ms");
}

#[test]
fn the_stable_latency_ends_a_nanosecond_after_the_last_read_without_it_was_invoked_in_whole_ms() {
    for (last_absent, latency) in [
        ("11ms", 0),
        ("12.5ms", 0),
        ("12.999998ms", 0),
        ("12.999999ms", 1),
        ("21.999998ms", 9),
        ("21.999999ms", 10),
        ("22ms", 10),
    ] {
        let outcomes = outcomes(&format!(
            "10ms add 1 n0 ok 12ms
             {last_absent} read n1 ok 40ms []
             50ms read n1 ok 51ms [1]"
        ));
        assert_eq!(outcomes, format!("1 stable after {latency} ms"), "last absent at {last_absent}");
    }
}

#[test]
fn a_stable_value_is_stale_if_its_latency_is_above_zero() {
    let story = "10ms add 1 n0 ok 12ms
                 11ms add 2 n0 ok 13ms
                 12.999999ms read n1 ok 14ms []
                 20ms read n1 ok 21ms [1 2]";
    let figures = set_full(story);
    let stale: Vec<_> = figures.stale().cloned().collect();
    assert_eq!(figures.stable, [(Value::from(1), 1), (Value::from(2), 0)]);
    assert_eq!(stale, [(Value::from(1), 1)]);
}

// ---- set-full: known

#[test]
fn a_value_is_known_by_its_acknowledgement_or_by_the_first_read_whichever_is_earlier() {
    let latency = |outcome: &str, first_read: &str| {
        outcomes(&format!(
            "10ms add 1 n0 {outcome}
             10ms read n1 ok {first_read} [1]
             20ms read n2 ok 21ms []
             30ms read n1 ok 31ms [1]"
        ))
    };

    assert_eq!(latency("ok 12ms", "15ms"), "1 stable after 8 ms", "known since the acknowledgement");
    assert_eq!(latency("ok 16ms", "15ms"), "1 stable after 5 ms", "known since the read");
    assert_eq!(latency("info 12ms", "15ms"), "1 stable after 5 ms", "an indeterminate add does not count");
    assert_eq!(latency("fail 12ms", "15ms"), "1 stable after 5 ms", "a rejected add does not count");
}

#[test]
fn the_first_read_is_the_one_that_completes_first() {
    let story = "10ms add 1 n0 info 5.01s
                 11ms read n1 ok 18ms [1]
                 12ms read n2 ok 14ms [1]
                 13ms read n3 ok 16ms [1]
                 20ms read n4 ok 21ms []
                 30ms read n1 ok 31ms [1]";
    assert_eq!(outcomes(story), "1 stable after 6 ms");
}

// ---- set-full: which reads decide

#[test]
fn the_latest_invoked_read_decides_not_the_latest_completed() {
    let late_absence = "10ms add 1 n0 ok 12ms
                        20ms read n1 ok 50ms []
                        30ms read n2 ok 31ms [1]";
    assert_eq!(outcomes(late_absence), "1 stable after 8 ms");
    let late_presence = "10ms add 1 n0 ok 12ms
                         20ms read n1 ok 50ms [1]
                         30ms read n2 ok 31ms []";
    assert_eq!(outcomes(late_presence), "1 lost");
}

#[test]
fn the_input_order_of_reads_does_not_matter() {
    let lines = [
        "10ms add 1 n0 ok 12ms",
        "11ms add 2 n0 ok 13ms",
        "20ms read n1 ok 21ms [1 2]",
        "25ms read n1 ok 26ms [2]",
        "30ms read n1 ok 31ms [2]",
        "40ms read n1 ok 41ms [1 2]",
        "50ms read n1 ok 51ms [1]",
    ];

    let backwards: Vec<&str> = lines.iter().rev().copied().collect();
    for story in [lines.join("\n"), backwards.join("\n")] {
        assert_eq!(outcomes(&story), "1 stable after 18 ms, 2 lost");
    }
}

#[test]
fn a_read_that_lacks_a_value_counts_if_it_completed_after_the_add_was_invoked() {
    let absent = |read: &str| {
        outcomes(&format!(
            "1ms read n1 ok 40ms [1]
             {read}
             10ms add 1 n0 ok 12ms"
        ))
    };

    assert_eq!(absent("8ms read n2 ok 9ms []"), "1 stable after 0 ms", "the read completed before the add");
    assert_eq!(absent("8ms read n2 ok 10ms []"), "1 stable after 0 ms", "the read completed just before");
    assert_eq!(absent("8ms read n2 ok 11ms []"), "1 never read", "the read completed after the request");
}

#[test]
fn a_read_that_shows_a_value_before_its_add_was_invoked_does_not_count() {
    let premature = "5ms read n1 ok 6ms [1]
                    10ms add 1 n0 ok 12ms";
    assert_eq!(outcomes(premature), "1 never read");
    let premature_and_absent = "5ms read n1 ok 6ms [1]
                               10ms add 1 n0 ok 30ms
                               20ms read n1 ok 21ms []
                               25ms read n1 ok 26ms [1]";
    let outcome = outcomes(premature_and_absent);
    assert_eq!(outcome, "1 stable after 0 ms", "it is known from 26 ms on, not from 6 ms");
}

#[test]
fn an_unanswered_read_is_ignored() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms read n1 ok 21ms [1]
                 30ms read n1 fail 5.03s";
    assert_eq!(outcomes(story), "1 stable after 0 ms");
}

#[test]
fn final_reads_count_in_every_figure() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms add 2 n0 ok 22ms
                 30s read n0 ok 30s [1] final
                 31s read n1 ok 31s [1 2] final
                 32s read n2 ok 32s [1] final";
    assert_eq!(outcomes(story), "1 stable after 0 ms, 2 lost");
}

// ---- set-full: lost, never read

#[test]
fn a_known_value_that_the_latest_invoked_read_lacks_is_lost() {
    let never_shown = "10ms add 1 n0 ok 12ms
                       20ms read n1 ok 21ms []";
    assert_eq!(outcomes(never_shown), "1 lost");
    let shown_before = "10ms add 1 n0 ok 12ms
                        20ms read n1 ok 21ms [1]
                        30ms read n1 ok 31ms []";
    assert_eq!(outcomes(shown_before), "1 lost");

    let known_by_a_read_alone = "10ms add 1 n0 info 5.01s
                                 20ms read n1 ok 21ms [1]
                                 30ms read n1 ok 31ms []";
    assert_eq!(outcomes(known_by_a_read_alone), "1 lost");
}

#[test]
fn a_read_invoked_before_the_value_was_known_does_not_lose_it() {
    let while_the_add_is_open = "10ms add 1 n0 ok 12ms
                                 11ms read n1 ok 20ms []";
    assert_eq!(outcomes(while_the_add_is_open), "1 never read");
    let while_the_first_read_is_open = "10ms add 1 n0 info 5.01s
                                        20ms read n1 ok 25ms [1]
                                        22ms read n2 ok 23ms []";
    assert_eq!(outcomes(while_the_first_read_is_open), "1 never read");
}

#[test]
fn at_one_instant_the_order_of_the_history_decides() {
    let acknowledged_first = "10ms add 1 n0 ok 12ms
                              12ms read n1 ok 13ms []";
    assert_eq!(outcomes(acknowledged_first), "1 lost");
    let invoked_first = "12ms read n1 ok 13ms []
                         10ms add 1 n0 ok 12ms";
    assert_eq!(outcomes(invoked_first), "1 never read");

    let absent_first = "10ms add 1 n0 ok 12ms
                        20ms read n1 ok 21ms []
                        20ms read n2 ok 21ms [1]";
    assert_eq!(outcomes(absent_first), "1 stable after 8 ms");

    let present_first = "10ms add 1 n0 ok 12ms
                         20ms read n2 ok 21ms [1]
                         20ms read n1 ok 21ms []";
    assert_eq!(outcomes(present_first), "1 lost");

    let completed_first = "1ms read n1 ok 40ms [1]
                           8ms read n2 ok 10ms []
                           10ms add 1 n0 ok 12ms";
    assert_eq!(outcomes(completed_first), "1 stable after 0 ms");

    let added_first = "10ms add 1 n0 ok 12ms
                       1ms read n1 ok 40ms [1]
                       8ms read n2 ok 10ms []";
    assert_eq!(outcomes(added_first), "1 never read");
}

#[test]
fn a_value_neither_stable_nor_lost_is_never_read() {
    assert_eq!(outcomes("10ms add 1 n0 ok 12ms"), "1 never read", "no client read");
    for outcome in ["info 5.01s", "fail 11ms", "open 10ms"] {
        let unknown = format!("10ms add 1 n0 {outcome}\n 20s read n1 ok 21s []");
        assert_eq!(outcomes(&unknown), "1 never read", "the add may have had no effect: {outcome}");
    }
}

#[test]
fn no_value_is_both_stable_and_lost() {
    let story = story(
        "10ms add 1 n0 ok 12ms
         20ms read n1 ok 21ms []
         30ms read n1 ok 31ms [1]",
    );
    let adds = story.adds();
    let reads = story.reads();
    let set = SetHistory::new(&adds, &reads);
    let element = &set.elements[&Value::from(1)];
    assert!(element.stable_latency().is_some() && !element.is_lost());
}

// ---- set-full: counts, quantiles, verdict

#[test]
fn attempts_count_all_adds_and_acknowledged_only_successful_ones() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms add 2 n0 ok 22ms
                 30ms add 3 n0 info 5.03s
                 40ms add 4 n0 fail 42ms
                 50ms add 5 n0 open 50ms
                 60ms read n0 ok 61ms [1 3]";
    let figures = set_full(story);
    assert_eq!((figures.attempts, figures.acknowledged), (5, 2));
}

#[test]
fn a_quantile_is_the_value_at_the_floor_of_n_q_and_the_last_at_one() {
    let quantiles = |latencies: &mut dyn Iterator<Item = u64>| {
        let stable = latencies.map(|latency| (Value::from(0), latency)).collect();
        let figures = SetFull { stable, ..SetFull::default() };
        [0, 50, 95, 99, 100].map(|percentile| figures.stable_latency(percentile))
    };
    assert_eq!(quantiles(&mut [].into_iter()), [None; 5]);
    assert_eq!(quantiles(&mut [7].into_iter()), [7; 5].map(Some));
    assert_eq!(quantiles(&mut [7, 9].into_iter()), [7, 9, 9, 9, 9].map(Some));
    assert_eq!(quantiles(&mut [30, 10, 20].into_iter()), [10, 20, 30, 30, 30].map(Some), "they are sorted");
    assert_eq!(quantiles(&mut (0..20)), [0, 10, 19, 19, 19].map(Some));
    assert_eq!(quantiles(&mut (0..100).rev()), [0, 50, 95, 99, 99].map(Some));
    assert_eq!(quantiles(&mut (0..199)), [0, 99, 189, 197, 198].map(Some));
    assert_eq!(quantiles(&mut (0..1_000)), [0, 500, 950, 990, 999].map(Some));
}

#[test]
fn worst_stale_lists_the_eight_greatest_latencies_first() {
    let at = |ms| Time::ZERO + Span::from_millis(ms);
    let values_below = |upto: u64| (0..upto).map(|number| number.to_string()).collect::<Vec<_>>().join(" ");
    let mut story = String::new();
    for number in 0..10 {
        story += &format!("10ms add {number} n0 ok 12ms\n");
        story += &format!("{}ms read n0 ok 50ms [{}]\n", 20 + number, values_below(number));
    }

    let figures = set_full(&(story + "90ms read n0 ok 91ms [0 1 2 3 4 5 6 7 8 9]"));
    let worst = figures.worst_stale.iter().map(|stale| (stale.value.to_string(), stale.latency));
    let expected = (0..8).map(|index| ((9 - index).to_string(), 17 - index));
    assert_eq!(worst.collect::<Vec<_>>(), expected.collect::<Vec<_>>());

    let first = &figures.worst_stale[0];
    assert_eq!((first.known.at, first.last_absent.at), (at(12), at(29)));
}

#[test]
fn lost_latency_ends_at_the_last_read_that_shows_the_value() {
    let story = "10ms add 1 n0 ok 12ms
                 10ms add 2 n0 ok 12ms
                 20ms read n0 ok 21ms [1]
                 30ms read n0 ok 31ms []";
    let figures = set_full(story);
    assert_eq!(figures.lost, [(Value::from(1), 8), (Value::from(2), 0)]);
    assert_eq!([0, 50].map(|percentile| figures.lost_latency(percentile)), [Some(0), Some(8)]);
}

#[test]
fn maelstrom_fails_if_a_value_is_lost_and_does_not_know_if_none_is_stable() {
    let verdict = |text| set_full(text).verdict();
    assert_eq!(verdict(""), Verdict::Unknown, "nothing happened");
    assert_eq!(verdict("10ms add 1 n0 ok 12ms"), Verdict::Unknown, "no client read");
    let stable = "10ms add 1 n0 ok 12ms
                  20ms read n1 ok 21ms [1]";
    assert_eq!(verdict(stable), Verdict::Pass);

    let lost = "10ms add 1 n0 ok 12ms
                20ms read n1 ok 21ms []";
    assert_eq!(verdict(lost), Verdict::Fail);
    let one_of_each = "10ms add 1 n0 ok 12ms
                       10ms add 2 n0 ok 12ms
                       10ms add 3 n0 info 5.01s
                       20ms read n1 ok 21ms [1]";
    assert_eq!(outcomes(one_of_each), "1 stable after 0 ms, 2 lost, 3 never read");
    assert_eq!(verdict(one_of_each), Verdict::Fail, "a stable value does not make up for a lost one");

    let unread = "10ms add 1 n0 ok 12ms
                  20ms read n1 ok 21ms [1]
                  30ms add 2 n0 ok 32ms";
    assert_eq!(outcomes(unread), "1 stable after 0 ms, 2 never read");
    assert_eq!(verdict(unread), Verdict::Pass, "a value that no read could show is no problem");

    let stale_twice_and_invented = "10ms add 1 n0 ok 12ms
                                    20ms read n1 ok 21ms []
                                    30ms read n1 ok 31ms [1 1 9]";
    assert_eq!(verdict(stale_twice_and_invented), Verdict::Pass, "Maelstrom has no other rules");
}
