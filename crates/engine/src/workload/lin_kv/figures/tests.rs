//! Tests of the rules of the judge. Each rule has a history that passes and one that fails.

use expect_test::expect;

use super::*;
use crate::base::id::{ClientId, Members, NodeId};
use crate::node::{ErrorCode, Rejection};
use crate::workload::lin_kv::LinKv;
use crate::workload::{EntryOf, HistoryIndex, Phase, Reason, RunContext, Workload as _};

fn value(text: &str) -> Value {
    Value::parse(text).unwrap()
}

/// Parses a history with one operation per line: "10ms 12ms n0 write 1". Other operations are "read 1", "cas
/// 1 2", and "gone" for a read whose key does not exist. "?" at the end means that no response arrived, and
/// "!" that the node rejected the request. The key is 7 unless the line starts with another one.
fn history(text: &str) -> Vec<EntryOf<LinKv>> {
    let entry = |(index, line): (u32, &str)| {
        let mut words: Vec<&str> = line.split_whitespace().collect();
        let key = value(words[0].strip_prefix("key=").unwrap_or("7"));
        words.retain(|word| !word.starts_with("key="));
        let [invoked, completed, node, name, values @ ..] = &words[..] else { panic!("{line}") };

        // The index is derived from the time, so that both have the same order.
        let stamp = |at: &str| {
            let at: crate::base::time::Time = at.parse().unwrap();
            HistoryIndex { index: at.as_nanos() * 100 + u64::from(index), at }
        };

        let rejected = |code| Reason::Rejected(Rejection { code, text: String::new() });
        let (request, response) = match *name {
            "read" => (Request::Read { key }, Response::ReadOk { value: value(values[0]) }),
            "gone" => (Request::Read { key }, Response::WriteOk),
            "write" => (Request::Write { key, value: value(values[0]) }, Response::WriteOk),
            _ => (Request::Cas { key, from: value(values[0]), to: value(values[1]) }, Response::CasOk),
        };

        let outcome = match words.last() {
            Some(&"gone") => Outcome::Fail(rejected(ErrorCode::KeyDoesNotExist)),
            Some(&"?") if LinKv::is_read(&request) => Outcome::Fail(Reason::TimedOut),
            Some(&"?") => Outcome::Info(Reason::TimedOut),
            Some(&"!") => Outcome::Fail(rejected(ErrorCode::PreconditionFailed)),
            _ => Outcome::Ok(response),
        };

        let node = NodeId(node[1..].parse().unwrap());
        let invoked = stamp(invoked);
        let completed = stamp(completed);
        Entry { client: ClientId(index), node, request, phase: Phase::Storm, invoked, completed, outcome }
    };
    (0..).zip(text.lines()).map(entry).collect()
}

fn judge(text: &str) -> Judged<Figures> {
    LinKv::judge(&history(text), &(), &RunContext::new(&Members::all(3)))
}

/// Returns Maelstrom's verdict and the strict one.
fn verdicts(text: &str) -> (Verdict, Verdict) {
    let judged = judge(text);
    (judged.maelstrom, judged.strict)
}

fn problem_texts(text: &str) -> String {
    judge(text).problems.into_iter().map(|problem| format!("{}: {}\n", problem.kind, problem.text)).collect()
}

const PASS: (Verdict, Verdict) = (Verdict::Pass, Verdict::Pass);
const FAIL: (Verdict, Verdict) = (Verdict::Fail, Verdict::Fail);

#[test]
fn linearizable_histories_pass() {
    for text in [
        "1ms 2ms n0 read null\n 3ms 4ms n1 write 1\n 5ms 6ms n2 read 1\n 7ms 8ms n0 cas 1 2\n 9ms 10ms n1 read 2",
        "1ms 2ms n0 write null\n 3ms 4ms n1 gone",
        // During a write, both values are possible.
        "1ms 2ms n0 write 1\n 3ms 20ms n1 write 2\n 4ms 5ms n2 read 1\n 6ms 7ms n0 read 2",
        // Each key is judged separately.
        "1ms 2ms n0 write 1\n key=8 3ms 4ms n1 read null",
        // A rejected write has no effect.
        "1ms 2ms n0 write 1\n 3ms 4ms n1 cas 5 6 !\n 5ms 6ms n1 read 1",
        // A write without a response can take effect late, or never.
        "1ms 2ms n0 write 1\n 3ms 5s n1 write 2 ?\n 4ms 5ms n2 read 1\n 7s 8s n0 read 2",
        "1ms 2ms n0 write 1\n 3ms 5s n1 write 2 ?\n 7s 8s n0 read 1",
        "1ms 2ms n0 write {\"a\":1,\"b\":2}\n 3ms 4ms n1 read {\"b\":2,\"a\":1}",
    ] {
        assert_eq!(verdicts(text), PASS, "{text}: {}", problem_texts(text));
    }
}

#[test]
fn non_linearizable_histories_fail() {
    for text in [
        // A stale read.
        "1ms 2ms n0 write 1\n 3ms 4ms n1 write 2\n 5ms 6ms n2 read 1",
        // A read that returns to an old value.
        "1ms 2ms n0 write 1\n 3ms 20ms n1 write 2\n 4ms 5ms n2 read 2\n 6ms 7ms n0 read 1",
        // Two successful compare-and-sets of the same value.
        "1ms 2ms n0 write 1\n 3ms 9ms n1 cas 1 2\n 4ms 9ms n2 cas 1 3",
        // A value that no client wrote.
        "1ms 2ms n0 write 1\n 3ms 4ms n2 read 5",
        // A value that was read before a client wrote it.
        "1ms 2ms n0 read 1\n 3ms 4ms n2 write 1",
        // An integer is different from a float.
        "1ms 2ms n0 write 1\n 3ms 4ms n2 read 1.0",
        // A rejected write whose value is read.
        "1ms 2ms n0 write 1\n 3ms 4ms n1 cas 1 2 !\n 5ms 6ms n1 read 2",
        // A write without a response that takes effect twice.
        "1ms 2ms n0 write 1\n 3ms 5s n1 write 2 ?\n 7s 8s n0 read 2\n 9s 10s n0 write 1\n 11s 12s n0 read 2",
    ] {
        assert_eq!(verdicts(text), FAIL, "{text}");
    }
}

#[test]
fn a_stale_null_fails_only_the_strict_verdict() {
    for answer in ["read null", "gone"] {
        let text = format!("1ms 2ms n0 write 1\n 3ms 4ms n1 {answer}");
        assert_eq!(verdicts(&text), (Verdict::Pass, Verdict::Fail), "{answer}");
    }
}

#[test]
fn a_refused_cas_is_an_observation_for_the_strict_verdict() {
    for text in [
        "1ms 2ms n0 cas 1 2 gone\n 3ms 4ms n0 cas 1 2 !\n 5ms 6ms n0 write 1",
        // The refusal may come before or after a concurrent write.
        "1ms 9ms n0 write 1\n 3ms 4ms n1 cas 1 2 !\n 5ms 6ms n1 cas 1 2 gone",
        "1ms 2ms n0 write 1\n 3ms 9ms n1 write 3\n 4ms 5ms n2 cas 1 2 !",
        // A write without a response explains it, although no client reads the value.
        "1ms 2ms n0 write 1\n 3ms 1s n1 write 3 ?\n 2s 3s n2 cas 1 2 !",
        // A missing key need not equal null.
        "1ms 2ms n0 cas null 2 !\n 3ms 4ms n0 write 1",
    ] {
        assert_eq!(verdicts(text), PASS, "{text}: {}", problem_texts(text));
    }

    let mut problems = String::new();
    for rest in [
        "3ms 4ms n1 cas 1 2 !\n 5ms 6ms n0 read 1",
        "3ms 4ms n1 cas 1 2 gone",
        "3ms 1s n1 write 3 ?\n 2s 3s n2 cas 1 2 !\n 4s 5s n0 read 1",
    ] {
        let text = format!("1ms 2ms n0 write 1\n {rest}");
        assert_eq!(verdicts(&text), (Verdict::Pass, Verdict::Fail), "{text}");
        problems += &problem_texts(&text);
    }

    expect![[r#"
        no order: a cas via n1 was refused at 0.004 s as if key 7 did not hold 1 (error 22), but 1 had been written at 0.002 s
        no order: a cas via n1 was refused at 0.004 s as if key 7 did not exist (error 20), but 1 had been written at 0.002 s
        no order: a read of key 7 via n0 returned 1 at 5.000 s, but that fits no order with these operations: a write of 1 via n0 succeeded at 0.002 s; a cas from 1 to 2 via n2 found another value at 3.000 s
    "#]].assert_eq(&problems);
}

#[test]
fn a_pass_says_which_refusals_took_too_long_to_check() {
    let refusals = (3..20).map(|second| format!("\n {second}s {second}.5s n1 cas 5 6 !"));
    let text = "1ms 2ms n0 write 1".to_owned() + &refusals.collect::<String>();
    let judged = judge_within(&history(&text), 10, &RunContext::new(&Members::all(3)));
    assert_eq!((judged.maelstrom, judged.strict), PASS);
    let omission = &judged.omissions[0];
    assert!(omission.starts_with("the refused compare-and-sets of 1 key, such as key 7"), "{omission}");
}

#[test]
fn a_number_and_a_string_are_different_keys_in_the_results() {
    let judged =
        judge("key=7 1ms 2ms n0 read 5\n key=\"7\" 3ms 4ms n0 write 1\n key=\"a\" 5ms 6ms n0 write 1");
    assert_eq!(judged.figures.results.keys().collect::<Vec<_>>(), ["7", "\"7\"", "a"]);
}

#[test]
fn without_a_response_the_strict_verdict_is_unknown() {
    for text in ["1ms 5s n0 write 1 ?", "1ms 5s n0 read 1 ?", "1ms 2ms n0 cas 1 2 !"] {
        assert_eq!(verdicts(text), (Verdict::Pass, Verdict::Unknown), "{text}");
    }
    assert_eq!(LinKv::final_request(), None);
}

#[test]
fn a_failure_lists_a_minimal_set_of_operations() {
    let earlier = "1ms 2ms n0 write 3\n 3ms 4ms n1 write 1\n 5ms 6ms n2 write 4\n 7ms 8ms n2 read 4\n 9ms 10ms n1 write 1\n";
    let text = |rest: &str| problem_texts(&format!("{earlier}{rest}"));
    expect![[r#"
        no order: a read of key 7 via n2 returned 1 at 0.016 s, but 2 had been written at 0.014 s
    "#]]
    .assert_eq(&text("11ms 12ms n1 read 1\n 13ms 14ms n0 write 2\n 15ms 16ms n2 read 1"));

    expect![[r#"
        no order: a read of key 7 via n2 returned 1 at 0.016 s, but that fits no order with these operations: a write of 1 via n1 succeeded at 0.010 s; a write of 2 via n0 succeeded at 0.030 s; a read via n1 returned 2 at 0.014 s
    "#]].assert_eq(&text("11ms 30ms n0 write 2\n 13ms 14ms n1 read 2\n 15ms 16ms n2 read 1"));

    expect![[r#"
        no order: a cas of key 7 from 1 to 3 via n2 succeeded at 0.021 s, but that fits no order with these operations: a write of 1 via n1 succeeded at 0.010 s; a cas from 1 to 2 via n1 succeeded at 0.020 s
    "#]].assert_eq(&text("11ms 20ms n1 cas 1 2\n 12ms 21ms n2 cas 1 3"));

    expect![[r#"
        invented: a read of key 7 via n1 returned 9 at 0.012 s, but no client had tried to write 9 there
    "#]]
    .assert_eq(&text("11ms 12ms n1 read 9"));

    expect![[r#"
        no order: a read of key 7 via n1 returned null at 0.012 s, but 1 had been written at 0.010 s
    "#]]
    .assert_eq(&text("11ms 12ms n1 read null"));

    expect![[r#"
        no order: a read via n1 found no key 7 at 0.012 s, but 1 had been written at 0.010 s
    "#]]
    .assert_eq(&text("11ms 12ms n1 gone"));

    expect![[r#"
        no order: a read of key 7 via n0 returned 1 at 9.00 s, but a read via n1 had already returned 2 at 7.00 s
    "#]]
    .assert_eq(&text("11ms 5s n1 write 2 ?\n 6s 7s n1 read 2\n 8s 9s n0 read 1"));
}

#[test]
fn figures_use_maelstroms_names() {
    let story = "1ms 2ms n0 write 1
                 key=8 2ms 4ms n1 read 5
                 5ms 5s n2 write 4 ?
                 7ms 8ms n2 cas 1 2";
    let judged = judge(story);
    let metrics: Vec<&str> = judged.metrics.iter().map(|(name, _)| *name).collect();
    let declared = METRICS.iter().filter(|figure| figure.unit != crate::base::figure::Unit::Within);
    assert!(metrics.iter().copied().eq(declared.map(|figure| figure.name)), "{metrics:?}");

    let metrics = judged.metrics.iter().map(|(name, metric)| format!("{name} {metric}"));
    let rows = judged.rows.iter().map(|(label, text)| format!("{label}: {text}"));
    let figures = serde_json::to_string_pretty(&judged.figures).unwrap();
    let all: Vec<String> = metrics.chain(rows).chain([figures]).collect();
    expect![[r#"
        attempts 4
        acknowledged 3
        indeterminate 1
        keys 2
        impossible 1
        undecided 0
        time_to_answer_p50 1ms
        time_to_answer_p99 2ms
        time_to_answer_max 2ms
        keys: 2, 1 of them linearizable
        requests: 4 sent, 3 acknowledged, 1 with unknown outcome
        answers: 50 % within 1ms, 99 % within 2ms, all within 2ms
        {
          "valid": false,
          "results": {
            "7": {
              "linearizable": {
                "valid": true,
                "configs": [
                  {
                    "value": 2
                  }
                ]
              },
              "timeline": {
                "valid": true
              },
              "valid": true
            },
            "8": {
              "linearizable": {
                "valid": false,
                "configs": []
              },
              "timeline": {
                "valid": true
              },
              "valid": false
            }
          },
          "failures": [
            8
          ],
          "strict": {
            "attempt_count": 4,
            "acknowledged_count": 3,
            "indeterminate_count": 1,
            "failures": [
              8
            ],
            "undecided": []
          }
        }"#]]
    .assert_eq(&all.join("\n"));
}
