//! Tests of the report for a run in which everything goes wrong.

use super::*;

/// Judges a run in which everything goes wrong, each kind of problem a different number of times. Values 1
/// and 11 are stale, 12 and 13 are stable at once, 5 to 9 are never read, 2 is forgiven, and 3, 4 and 10 are
/// missing at some nodes. The last read lacks 2 and 4, so Maelstrom finds these. Two nodes show 4 twice, 99
/// is invented, and n3 does not answer.
fn judge_faulty_run() -> Judged<Figures> {
    let text = "10ms add 1 n0 ok 12ms
                10ms has 1 n0
                15ms has 1 n1
                18ms has 1 n2
                40ms has 1 n3
                20ms add 2 n1 ok 22ms
                20ms has 2 n1
                30ms wipe n1
                32ms read n2 ok 33ms [1]
                34ms add 3 n2 ok 36ms
                34ms has 3 n2
                38ms has 3 n0
                40ms read n3 ok 41ms [99]
                44ms add 4 n0 ok 45ms
                44ms has 4 n0
                46ms has 4 n1
                52ms has 4 n2
                53ms add 11 n0 ok 54ms
                60ms read n1 ok 61ms [4 4]
                62ms read n0 ok 63ms [4 4]
                70ms add 5 n3 info 5.07s
                71ms add 6 n3 fail 81ms
                72ms add 7 n3 open 72ms
                73ms add 8 n3 info 5.073s
                74ms add 9 n3 info 5.074s
                80ms add 10 n0 ok 81ms
                82ms add 12 n0 ok 83ms
                84ms add 13 n0 ok 85ms
                30.000000000s read n0 ok 30s [1 3 4 10 11 12 13] final
                30.000000001s read n1 ok 31s [1 4 11 12 13] final
                30.000000002s read n2 ok 31s [1 3 10 11 12 13] final";

    let members = Members::all(4);
    let story = story(text);
    let mut log = collect_events(&members, &story);
    let late = Time::ZERO + Span::from_millis(90);
    let value = Value::from(4);
    log.see(late, NodeId(3), &Event::Repaired { value: value.clone() });
    for _ in 0..3 {
        log.see(late, NodeId(3), &Event::Redundant { value: value.clone() });
    }

    Broadcast::judge(&history(&story), &log, &story.run_context(&members))
}

fn assert_lines(expected: &Expect, lines: impl IntoIterator<Item = String>) {
    let lines: Vec<String> = lines.into_iter().collect();
    expected.assert_eq(&(lines.join("\n") + "\n"));
}

#[test]
fn problems_are_listed_worst_first() {
    let judged = judge_faulty_run();
    assert_eq!(verdicts(&judged), (Verdict::Fail, Verdict::Fail));
    let problems = judged.problems.iter().map(|problem| match &problem.value {
        Some(value) => format!("{} (the story of {value})", problem.text),
        None => problem.text.clone(),
    });

    let expected = expect![[r#"
        n2 acknowledged value 3, but n1 never got it (the story of 3)
        n0 acknowledged value 4, but n2 had it and then lost it (the story of 4)
        n0 acknowledged value 10, but n1 never got it (the story of 10)
        n3 did not answer its final read
        a read of n1 shows value 4 twice
        a read of n0 shows value 4 twice
        a read of n3 shows value 99, which no client sent
    "#]];

    assert_lines(&expected, problems);
}

#[test]
fn metrics_match_the_declared_names_and_order() {
    let judged = judge_faulty_run();
    let names: Vec<&str> = judged.metrics.iter().map(|(name, _)| *name).collect();
    let declared = Broadcast::METRICS.iter().filter(|figure| figure.unit != Unit::Within);
    assert_eq!(names, declared.map(|figure| figure.name).collect::<Vec<_>>());

    let expected = expect![[r#"
        time_to_all_p50 never
        time_to_all_p95 never
        time_to_all_p99 never
        time_to_all_p999 never
        time_to_all_max never
        asked_to_all_p50 never
        asked_to_all_p95 never
        asked_to_all_p99 never
        asked_to_all_p999 never
        asked_to_all_max never
        elapsed_to_all_p50 never
        elapsed_to_all_p95 never
        elapsed_to_all_p99 never
        elapsed_to_all_p999 never
        elapsed_to_all_max never
        idle_messages none
        idle_rate none
        attempts 13
        acknowledged 8
        lost 3
        forgiven 1
        kept 0
        stable 6
        stale 4
        never_read 5
        duplicated 2
        stable_latency_p0 0s
        stable_latency_p50 50ms
        stable_latency_p95 29.964s
        stable_latency_p99 29.964s
        stable_latency_max 29.964s
        spread_to_50 5ms
        spread_to_95 never
        spread_to_99 never
        spread_to_100 never
        reached_all 2
        reach 0.75
        last_hop 3
        rmr 0.4286
        repaired 1
        redundant 3
    "#]];

    assert_lines(&expected, judged.metrics.iter().map(|(name, metric)| format!("{name} {metric}")));
}

#[test]
fn figures_use_maelstroms_format() {
    let figures = serde_json::to_value(&judge_faulty_run().figures).unwrap();
    let figures = figures.as_object().unwrap();
    let expected = expect![[r#"
        attempt_count 13
        duplicated [[4,2]]
        duplicated_count 1
        lost [2,4]
        lost_count 2
        lost_latencies_ns {"0":0,"0.5":29955000000,"0.95":29955000000,"0.99":29955000000,"1":29955000000}
        never_read [5,6,7,8,9]
        never_read_count 5
        spread {"deliveries":7,"hops":[4,3,2,1],"reached_all_count":2,"redundant":3,"repaired":1,"rmr":0.42857142857142855,"to":[{"max_ns":null,"median_ns":5000000,"percent":50},{"max_ns":null,"median_ns":null,"percent":95},{"max_ns":null,"median_ns":null,"percent":99},{"max_ns":null,"median_ns":null,"percent":100}]}
        stable_count 6
        stable_latencies_ns {"0":0,"0.5":50000000,"0.95":29964000000,"0.99":29964000000,"1":29964000000}
        stale [1,3,10,11]
        stale_count 4
        strict {"acknowledged_count":8,"forgiven":[{"nodes":[0,1,2],"value":2}],"invented":[{"nodes":[3],"value":99}],"lost":[{"nodes":[1],"value":3},{"nodes":[2],"value":4},{"nodes":[1],"value":10}],"silent":[3]}
        valid false
        worst_stale [{"element":3,"known":{"at_ns":36000000,"index":7},"last_absent":{"at_ns":30000000001,"index":36},"lost_latency_ns":null,"outcome":"stable","stable_latency_ns":29964000000},{"element":10,"known":{"at_ns":81000000,"index":26},"last_absent":{"at_ns":30000000001,"index":36},"lost_latency_ns":null,"outcome":"stable","stable_latency_ns":29919000000},{"element":1,"known":{"at_ns":12000000,"index":1},"last_absent":{"at_ns":62000000,"index":16},"lost_latency_ns":null,"outcome":"stable","stable_latency_ns":50000000},{"element":11,"known":{"at_ns":54000000,"index":13},"last_absent":{"at_ns":62000000,"index":16},"lost_latency_ns":null,"outcome":"stable","stable_latency_ns":8000000}]
    "#]];

    assert_lines(&expected, figures.iter().map(|(name, figure)| format!("{name} {figure}")));
}

/// Creates a thousand values that are stable after 0, 1, 2, ... ms, and four values that reach 200 nodes one
/// after another: the first value reaches the next node every millisecond, the others every 2, 3 and 4 ms.
#[test]
fn each_quantile_and_share_has_the_right_name() {
    let stable = (0..1_000).map(|number| (Value::from(number), number as u64)).collect();
    let set_full = SetFull { stable, ..SetFull::default() };
    let mut log = PropagationLog::new(&Members::all(200));
    for interval_ms in 1..=4 {
        for node in 0..200_u32 {
            let time = Time::ZERO + Span::from_millis(interval_ms * u64::from(node));
            log.deliver(time, NodeId(node), &Value::from(interval_ms as i64), Some(node));
        }
    }

    let members = Members::all(200);
    let run_context = RunContext::new(&members);
    let to_all = PropagationTimes::new(vec![]);
    let judged = build_report(&set_full, &Strict::default(), &log, Vec::new(), to_all, &run_context);
    let figures = serde_json::to_value(&judged.figures).unwrap();
    let expected = expect![[r#"
        {"0":0,"0.5":500000000,"0.95":950000000,"0.99":990000000,"1":999000000}
        [{"max_ns":396000000,"median_ns":297000000,"percent":50},{"max_ns":756000000,"median_ns":567000000,"percent":95},{"max_ns":788000000,"median_ns":591000000,"percent":99},{"max_ns":796000000,"median_ns":597000000,"percent":100}]
    "#]];

    assert_lines(
        &expected,
        [&figures["stable_latencies_ns"], &figures["spread"]["to"]].map(ToString::to_string),
    );

    let prefixes = ["stable_latency", "spread_to"];
    let metrics =
        judged.metrics.iter().filter(|(name, _)| prefixes.iter().any(|prefix| name.starts_with(prefix)));
    let expected = expect![[r#"
        stable_latency_p0 0s
        stable_latency_p50 500ms
        stable_latency_p95 950ms
        stable_latency_p99 990ms
        stable_latency_max 999ms
        spread_to_50 297ms
        spread_to_95 567ms
        spread_to_99 591ms
        spread_to_100 597ms
    "#]];

    assert_lines(&expected, metrics.map(|(name, metric)| format!("{name} {metric}")));
    let expected = expect![[r#"
        :     50 %    95 %    99 %  99.9 %     max
        stable latency:      500     950     990             999  ms, as reads show it
        values: 0 sent, 0 acknowledged, 0 lost, 999 stale in some read
        spread: nodes reached, median of the values: 50 % in 297.0 ms, 95 % in 567.0 ms, 99 % in 591.0 ms, 100 % in 597.0 ms
        deliveries: 796 first deliveries, 0 of them by repair; 0 redundant (0.00 per first delivery); maximum hops 199
    "#]];

    assert_lines(&expected, judged.rows.iter().map(|(label, text)| format!("{label}: {text}")));
}

#[test]
fn valid_is_maelstroms_verdict() {
    let valid = |text| serde_json::to_value(&judge(1, text).figures).unwrap()["valid"].clone();
    assert_eq!(valid("10ms add 1 n0 ok 12ms\n 20ms read n0 ok 21ms [1]"), true);
    assert_eq!(valid("10ms add 1 n0 ok 12ms\n 20ms read n0 ok 21ms []"), false);
    assert_eq!(valid("10ms add 1 n0 ok 12ms"), "unknown");
}

#[test]
fn report_rows_summarize_the_run() {
    let expected = expect![[r#"
        :     50 %    95 %    99 %  99.9 %     max
        time to all:    never   never   never   never   never  ms, over 7 values
        stable latency:       50   29964   29964           29964  ms, as reads show it
        values: 13 sent, 8 acknowledged, 3 lost, 4 stale in some read, 1 forgiven (a disk was wiped before any other node had them)
        spread: nodes reached, median of the values: 50 % in 5.0 ms, 95 % never, 99 % never, 100 % never
        deliveries: 7 first deliveries, 1 of them by repair; 3 redundant (0.43 per first delivery); maximum hops 3
    "#]];

    assert_lines(&expected, judge_faulty_run().rows.iter().map(|(label, text)| format!("{label}: {text}")));
    let quiet = judge(1, "10ms add 1 n0 ok 12ms\n 30s read n0 ok 30s [1] final");
    let expected = expect![[r#"
        :     50 %    95 %    99 %  99.9 %     max
        stable latency:        0       0       0               0  ms, as reads show it
        values: 1 sent, 1 acknowledged, 0 lost
    "#]];
    assert_lines(&expected, quiet.rows.iter().map(|(label, text)| format!("{label}: {text}")));
}
