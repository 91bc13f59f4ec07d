//! Tests of the judge for logs, with a small history for each rule, and of the requests that are drawn.

use std::collections::BTreeMap;

use expect_test::expect;

use super::*;
use crate::base::id::{ClientId, NodeId};
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::workload::load::Load;
use crate::workload::{HistoryIndex, Metric, Phase, ReadOrWrite, Reason, Verdict};

mod definition;

/// Parses a history with one operation per line.
/// Each begins 10 ms after the previous one and takes 1 ms, unless the line gives other times.
///
/// ```text
/// c0 n0 send k 1 = 0           message 1 is appended to the log of k, and acknowledged with offset 0
/// c0 n0 send k 2 info          no response arrived; or: fail
/// c1 n0 poll k@0 = k 0:1 1:2   a poll of k from offset 0 shows 1 at offset 0 and 2 at offset 1; or: fail,
/// info c1 n0 assign k j = k 2       from now on c1 follows k and j; offset 2 of k is committed final c1 n1
/// poll k@0 =       a poll of the final phase that shows nothing 5ms..30ms c0 n0 send k 1 = 0 ```
fn history(text: &str) -> Vec<Entry> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.enumerate().map(|(index, line)| parse_entry(index as u64, line)).collect()
}

fn parse_entry(index: u64, line: &str) -> Entry {
    let (call, result) = line.split_once(" =").map_or((line, None), |(call, result)| (call, Some(result)));
    let mut words: Vec<&str> = call.split_whitespace().collect();
    let start = Time::ZERO + Span::from_millis(10 * (index + 1));
    let (from, to) = match words[0].split_once("..") {
        Some((from, to)) => (from.parse().unwrap(), to.parse().unwrap()),
        None => (start, start + Span::from_millis(1)),
    };

    words.retain(|word| !word.contains(".."));
    let phase = if words[0] == "final" { Phase::Final } else { Phase::Storm };
    words.retain(|word| *word != "final");
    let reason = Reason::TimedOut;
    let failure = match words.last() {
        Some(&"fail") => Some(Outcome::Fail(reason)),
        Some(&"info") => Some(Outcome::Info(reason)),
        Some(&"open") => Some(Outcome::Open),
        _ => None,
    };

    words.retain(|word| !["fail", "info", "open"].contains(word));
    let (request, response) = match &words[2..] {
        ["send", key, message] => {
            let offset = result.map_or(0, |result| result.trim().parse().unwrap());
            let msg = Value::parse(message).unwrap();
            (Request::Send { key: (*key).to_owned(), msg }, Response::SendOk { offset })
        }
        ["poll", offsets @ ..] => {
            let offset = |word: &&str| {
                let (key, offset) = word.split_once('@').unwrap();
                (key.to_owned(), offset.parse().unwrap())
            };
            let offsets = offsets.iter().map(offset).collect();
            (Request::Poll { offsets }, Response::PollOk { msgs: parse_messages(result.unwrap_or_default()) })
        }
        ["assign", keys @ ..] => {
            let keys = keys.iter().map(|key| (*key).to_owned()).collect();
            let words: Vec<&str> = result.unwrap_or_default().split_whitespace().collect();
            let offset = |pair: &[&str]| (pair[0].to_owned(), pair[1].parse().unwrap());
            let offsets = words.chunks(2).map(offset).collect();
            (Request::ListCommittedOffsets { keys }, Response::ListCommittedOffsetsOk { offsets })
        }
        other => panic!("{other:?}"),
    };

    // The index is derived from the time, so that both have the same order.
    let stamp = |at: Time| HistoryIndex { index: at.as_nanos(), at };
    let client = ClientId(words[0][1..].parse().unwrap());
    let node = NodeId(words[1][1..].parse().unwrap());
    let outcome = failure.unwrap_or(Outcome::Ok(response));
    Entry { client, node, request, phase, invoked: stamp(from), completed: stamp(to), outcome }
}

/// Parses the messages of a poll, for example "k 0:1 1:2 j 0:1".
fn parse_messages(text: &str) -> BTreeMap<String, Entries> {
    let mut msgs = BTreeMap::new();
    let mut key = String::new();
    for word in text.split_whitespace() {
        match word.split_once(':') {
            None => {
                word.clone_into(&mut key);
                msgs.entry(key.clone()).or_default();
            }
            Some((offset, message)) => {
                let entries: &mut Entries = msgs.entry(key.clone()).or_default();
                entries.push((offset.parse().unwrap(), Value::parse(message).unwrap()));
            }
        }
    }
    msgs
}

fn judge_text(text: &str) -> Judged<Figures> {
    Kafka::judge(&history(text), &(), &RunContext::new(&Members::all(1)))
}

/// Judges a history. Returns both verdicts and the problems.
fn verdicts(text: &str) -> (Verdict, Verdict, Vec<String>) {
    let judged = judge_text(text);
    let describe = |problem: &crate::workload::Problem| format!("{}: {}", problem.kind, problem.text);
    (judged.maelstrom, judged.strict, judged.problems.iter().map(describe).collect())
}

/// Three messages in one log.
const THREE_SENDS: &str = "c0 n0 send k 1 = 0
                     c0 n0 send k 2 = 1
                     c0 n0 send k 3 = 4";
/// A final poll that shows all messages of [`THREE_SENDS`].
const FINAL_POLL: &str = "final c9 n0 poll k@0 = k 0:1 1:2 4:3";

/// Judges three messages, then the given operations, then the final poll.
fn verdicts_with(operations: &str) -> (Verdict, Verdict, Vec<String>) {
    verdicts(&format!("{THREE_SENDS}\n{operations}\n{FINAL_POLL}"))
}

const PASS: (Verdict, Verdict) = (Verdict::Pass, Verdict::Pass);
const FAIL: (Verdict, Verdict) = (Verdict::Fail, Verdict::Fail);

/// Checks that these operations fail the run, and that the run has only the expected problems.
#[track_caller]
fn assert_fails(operations: &str, expected: expect_test::Expect) {
    let (maelstrom, strict, problems) = verdicts_with(operations);
    expected.assert_eq(&problems.join("\n"));
    assert_eq!((maelstrom, strict), FAIL);
}

#[track_caller]
fn assert_passes(operations: &str) {
    assert_eq!(verdicts_with(operations), (PASS.0, PASS.1, vec![]));
}

#[test]
fn a_correct_log_with_offset_gaps_passes() {
    assert_passes("");
    assert_passes("c1 n0 poll k@0 = k 0:1 1:2\n c1 n0 poll k@2 = k 4:3\n c1 n0 poll k@5 =");
    assert_passes("c1 n0 poll =\n c1 n0 poll k@0 fail\n c1 n0 send k 4 fail\n c1 n0 send k 5 info");
}

#[test]
fn an_offset_belongs_to_one_message_and_a_message_to_one_offset() {
    assert_fails(
        "c1 n0 send k 4 = 1",
        expect![[r#"
            inconsistent-offsets: offset 1 of key "k" was given to 2 messages: 2 (c0 sent it to n0 at 0.020 s) and 4 (c1 sent it to n0 at 0.040 s)
            lost-write: message 4 of key "k" is lost: c1 sent it to n0 at 0.040 s, which acknowledged offset 1, and no client ever polled it, although another message with the same offset was polled"#]],
    );
    assert_fails(
        "c1 n0 poll k@0 = k 0:1 1:2 4:3 5:1",
        expect![[r#"
            duplicate: message 1 of key "k" was sent once, but has offsets 0 and 5: c0 sent it to n0 at 0.010 s
            nonmonotonic-send: c0 sent message 1 of key "k" first and then 2, but they have offsets 0 and 5 and offset 1
            int-nonmonotonic-poll: c1's poll of n0 at 0.040 s shows message 1 (offsets 0 and 5) of key "k" and then 2 (offset 1), which comes before it in the log
            int-nonmonotonic-poll: c9's poll of n0 at 0.050 s shows message 1 (offsets 0 and 5) of key "k" and then 2 (offset 1), which comes before it in the log"#]],
    );
}

#[test]
fn an_acknowledged_message_that_is_never_polled_is_lost() {
    assert_fails(
        "c1 n0 send k 4 = 3",
        expect![[r#"
            lost-write: message 4 of key "k" is lost: c1 sent it to n0 at 0.040 s, which acknowledged offset 3, and no client ever polled it, although later messages were polled
            int-poll-skip: c9's poll of n0 at 0.050 s shows message 2 (offset 1) of key "k" and then 3 (offset 4); it skips 4 (offset 3): c1 sent it to n0 at 0.040 s"#]],
    );

    let expected = expect![[
        r#"unseen: message 4 of key "k" is lost: c1 sent it to n0 at 0.040 s, which acknowledged offset 5, and no client ever polled it"#
    ]];
    assert_fails("c1 n0 send k 4 = 5", expected);

    let (maelstrom, strict, problems) = verdicts(&format!("{THREE_SENDS}\n final c9 n0 poll fail"));
    assert_eq!((maelstrom, strict, problems.len()), (Verdict::Fail, Verdict::Fail, 4), "{problems:?}");
}

#[test]
fn polling_a_rejected_or_future_message_fails() {
    let expected = expect![[
        r#"G1a: c2's poll of n0 at 0.050 s shows message 4 of key "k", although it was rejected: c1 sent it to n0 at 0.040 s"#
    ]];
    assert_fails("c1 n0 send k 4 fail\n c2 n0 poll k@5 = k 5:4", expected);
    assert_fails(
        "c2 n0 poll k@5 = k 5:4\n c1 n0 send k 4 = 5",
        expect![[r#"
            G1c-realtime: c2's poll of n0 at 0.040 s shows message 4 of key "k" before c1 sent it to n0 at 0.050 s
            behind: the final polls of n0 lack message 4 of key "k", which other polls showed"#]],
    );

    for operations in [
        "c1 n0 send k 4 info\n c2 n0 poll k@5 = k 5:4",
        "50ms..90ms c2 n0 poll k@5 = k 5:4\n 60ms..95ms c1 n0 send k 4 info",
    ] {
        let text = format!("{THREE_SENDS}\n{operations}\n 100ms..101ms {FINAL_POLL} 5:4");
        let (maelstrom, strict, problems) = verdicts(&text);
        assert_eq!((maelstrom, strict), PASS, "{problems:?}");
    }
}

/// A message that a poll showed may not vanish, even if no client knows that it was appended.
#[test]
fn a_polled_message_must_stay_in_the_log() {
    let (maelstrom, strict, problems) = verdicts_with("c1 n0 send k 4 info\n c2 n0 poll k@5 = k 5:4");
    expect![[r#"behind: the final polls of n0 lack message 4 of key "k", which other polls showed"#]]
        .assert_eq(&problems.join("\n"));
    assert_eq!((maelstrom, strict), (Verdict::Pass, Verdict::Fail));
}

#[test]
fn only_a_client_can_commit_an_offset() {
    assert_passes("c1 n0 poll k@0 = k 0:1 1:2\n c2 n0 assign k j = k 1");
    // An older commit is allowed: the client reads some messages again.
    assert_passes("c1 n0 poll k@0 = k 0:1\n c1 n0 poll k@1 = k 1:2\n c2 n0 assign k = k 0");

    // A poll without a result may have committed any offset of the log.
    assert_passes("c1 n0 poll k@0 info\n c2 n0 assign k = k 4");
    assert_passes("c1 n0 poll k@0 info\n c2 n0 assign k = k 0");
    for (answer, advice) in [
        ("k 6", ""),
        ("k 0", ""),
        ("k 2", "; return the offset that was committed, not the next one"),
        ("j 0", "; leave a key out that has no committed offset"),
    ] {
        let (maelstrom, strict, problems) =
            verdicts_with(&format!("c1 n0 poll k@0 = k 0:1 1:2\n c2 n0 assign k = {answer}"));
        let (key, offset) = answer.split_once(' ').unwrap();
        let expected = format!(
            "invented commit: n0 answered c2 at 0.051 s that offset {offset} of key {key:?} is committed, but no client had committed it{advice}"
        );
        assert_eq!((maelstrom, strict, problems), (Verdict::Pass, Verdict::Fail, vec![expected]));
    }

    let late = "c2 n0 assign k = k 1\n c1 n0 poll k@0 = k 0:1 1:2";
    assert_eq!(verdicts_with(late).1, Verdict::Fail, "nobody had committed it yet");
}

/// Where Maelstrom's checker makes a mistake, its verdict is still the one that it would print.
#[test]
fn bugs_of_maelstroms_checker_are_reproduced() {
    // It crashes if all polls of a key are empty.
    let empty = "c0 n0 send k 1 = 0\n final c9 n0 poll k@0 = k";
    assert_eq!((verdicts(empty).0, verdicts(empty).1), (Verdict::Unknown, Verdict::Fail));

    // It takes a message for unseen if the last poll is the first operation that mentions its key.
    let last = "c0 n0 send k 1 = 0\n c0 n0 send j 1 info\n final c9 n0 poll k@0 = k 0:1 j 0:1";
    assert_eq!((verdicts(last).0, verdicts(last).1), (Verdict::Fail, Verdict::Pass));
    let once_more = format!("{last}\n final c9 n0 poll k@1 =");
    assert_eq!((verdicts(&once_more).0, verdicts(&once_more).1), PASS);

    // It does not compare a poll with those before an empty one.
    let skips = "c1 n0 poll k@0 = k 0:1\n c1 n0 poll k@1 = k\n c1 n0 poll k@1 = k 4:3";
    assert_eq!((verdicts_with(skips).0, verdicts_with(skips).1), (Verdict::Pass, Verdict::Fail));

    // Of two messages with one offset, only one was ever polled.
    let shared = "c0 n0 send k 1 = 0\n c0 n0 send k 2 = 0\n final c9 n0 poll k@0 = k 0:2";
    assert!(verdicts(shared).2.iter().any(|problem| problem.starts_with("lost-write: message 1")));
}

#[test]
fn an_invented_message_makes_maelstroms_verdict_unknown() {
    let (maelstrom, strict, problems) = verdicts_with("c1 n0 poll k@0 = k 0:1 1:2 4:3 5:77");
    assert_eq!((maelstrom, strict), (Verdict::Unknown, Verdict::Fail));
    expect![[r#"invented: c1's poll of n0 at 0.040 s shows message 77 of key "k" at offset 5, which no client sent"#]]
    .assert_eq(&problems.join("\n"));
}

#[test]
fn a_poll_must_not_skip_or_reorder_messages() {
    assert_fails(
        "c1 n0 poll k@0 = k 0:1 4:3",
        expect![[
            r#"int-poll-skip: c1's poll of n0 at 0.040 s shows message 1 (offset 0) of key "k" and then 3 (offset 4); it skips 2 (offset 1): c0 sent it to n0 at 0.020 s"#
        ]],
    );

    let expected = expect![[
        r#"int-nonmonotonic-poll: c1's poll of n0 at 0.040 s shows message 2 (offset 1) of key "k" and then 1 (offset 0), which comes before it in the log"#
    ]];
    assert_fails("c1 n0 poll k@0 = k 1:2 0:1", expected);
}

#[test]
fn a_poll_must_continue_from_the_previous_one() {
    assert_fails(
        "c1 n0 poll k@0 = k 0:1\n c1 n0 poll k@1 = k 4:3",
        expect![[
            r#"poll-skip: c1's poll of n0 at 0.050 s continues with message 3 (offset 4) of key "k", although the last one that the client saw was 1 (offset 0); it skips 2 (offset 1): c0 sent it to n0 at 0.020 s"#
        ]],
    );

    let expected = expect![[
        r#"nonmonotonic-poll: c1's poll of n0 at 0.050 s shows message 2 (offset 1) of key "k" to the same client again"#
    ]];
    assert_fails("c1 n0 poll k@0 = k 0:1 1:2\n c1 n0 poll k@1 = k 1:2 4:3", expected);
    assert_fails(
        "c1 n0 poll k@0 = k 0:1 1:2\n c1 n0 poll k@0 = k 0:1",
        expect![[
            r#"nonmonotonic-poll: c1's poll of n0 at 0.050 s goes back to message 1 (offset 0) of key "k", although the last one that the client saw was 2 (offset 1)"#
        ]],
    );

    assert_passes("c1 n0 poll k@0 = k 0:1\n c2 n0 poll k@2 = k 4:3");
    assert_passes("c1 n0 poll k@0 = k 0:1\n c1 n0 assign j\n c1 n0 assign k\n c1 n0 poll k@0 = k 0:1");
    assert_fails(
        "c1 n0 poll k@0 = k 0:1\n c1 n0 assign j k\n c1 n0 poll k@0 = k 0:1",
        expect![[
            r#"nonmonotonic-poll: c1's poll of n0 at 0.060 s shows message 1 (offset 0) of key "k" to the same client again"#
        ]],
    );
}

#[test]
fn a_skip_after_a_failed_poll_passes_strictly() {
    let judgement = verdicts_with("c1 n0 poll k@0 = k 0:1\n c1 n0 poll k@1 fail\n c1 n0 poll k@2 = k 4:3");
    assert_eq!(judgement, (Verdict::Fail, Verdict::Pass, vec![]));
}

#[test]
fn a_skip_after_a_failed_poll_and_an_empty_one_passes() {
    assert_passes(
        "c1 n0 poll k@0 = k 0:1\n c1 n0 poll k@1 fail\n c1 n0 poll k@2 = k\n c1 n0 poll k@2 = k 4:3",
    );
}

#[test]
fn a_failed_poll_excuses_no_skip_beyond_the_requested_offset() {
    let (maelstrom, strict, problems) =
        verdicts_with("c1 n0 poll k@0 = k 0:1\n c1 n0 poll k@1 fail\n c1 n0 poll k@1 = k 4:3");
    assert_eq!((maelstrom, strict), FAIL);
    expect![[r#"poll-skip: c1's poll of n0 at 0.060 s begins with message 3 (offset 4) of key "k", although it asked for earlier ones; it skips 2 (offset 1): c0 sent it to n0 at 0.020 s"#]]
        .assert_eq(&problems.join("\n"));
}

#[test]
fn the_first_poll_of_a_key_must_begin_at_the_requested_offset() {
    for (poll, expected) in [
        ("k@0 = k 0:1", Verdict::Pass),
        ("k@1 = k 1:2", Verdict::Pass),
        // No message has the offsets 2 and 3.
        ("k@2 = k 4:3", Verdict::Pass),
        ("k@0 = k", Verdict::Pass),
        ("k@0 = k 1:2 4:3", Verdict::Fail),
        ("k@1 = k 4:3", Verdict::Fail),
    ] {
        for before in ["", "c1 n0 poll k@0 = k 0:1\n c1 n0 assign j\n c1 n0 assign k"] {
            let (maelstrom, strict, _) = verdicts_with(&format!("{before}\n c1 n0 poll {poll}"));
            assert_eq!((maelstrom, strict), (Verdict::Pass, expected), "{before}: {poll}");
        }
    }
}

#[test]
fn a_poll_may_begin_after_a_message_whose_loss_is_forgiven() {
    let history = history("c0 n0 send k 1 = 0\n c0 n0 send k 2 = 1\n final c9 n0 poll k@0 = k 1:2");
    let members = Members::all(1);
    let killed = [(NodeId(0), Time::ZERO + Span::from_millis(15))];
    let grace = Some(Span::from_millis(5));
    let run_context = RunContext { wipes: &killed, grace, ..RunContext::new(&members) };
    assert_eq!(Kafka::judge(&history, &(), &run_context).strict, Verdict::Pass);
    assert_eq!(Kafka::judge(&history, &(), &RunContext::new(&members)).strict, Verdict::Fail);
}

/// A client that gets no offset only reads the log again.
#[test]
fn a_node_may_forget_a_commit_but_not_invent_one() {
    assert_passes("c1 n0 poll k@0 = k 0:1 1:2\n c2 n0 assign k =");
    assert_eq!(verdicts_with("c1 n0 poll k@0 = k 0:1 1:2\n c2 n0 assign k = k 4").1, Verdict::Fail);
}

#[test]
fn sends_of_one_client_must_get_increasing_offsets() {
    assert_fails(
        "c1 n0 send k 4 = 9\n c1 n0 send k 5 = 8\n c2 n0 poll k@5 = k 8:5 9:4",
        expect![[r#"
        nonmonotonic-send: c1 sent message 4 of key "k" first and then 5, but they have offset 9 and offset 8
        behind: the final polls of n0 lack 2 messages that other polls showed, for example message 4 of key "k""#]],
    );
}

#[test]
fn final_polls_of_every_node_must_show_all_messages() {
    let text = format!("{THREE_SENDS}\n{FINAL_POLL}\n final c10 n1 poll k@0 = k 0:1 1:2");
    let judged = Kafka::judge(&history(&text), &(), &RunContext::new(&Members::all(3)));
    assert_eq!((judged.maelstrom, judged.strict), (Verdict::Pass, Verdict::Fail));
    let texts: Vec<String> = judged.problems.into_iter().map(|problem| problem.text).collect();
    expect![[r#"
        the final polls of n1 lack message 3 of key "k", which other polls showed
        n2 did not answer its final poll"#]]
    .assert_eq(&texts.join("\n"));
}

#[test]
fn a_loss_within_the_grace_period_is_forgiven() {
    let text = format!("{THREE_SENDS}\n c1 n0 send k 4 = 5\n {FINAL_POLL}");
    let killed = [(NodeId(0), Time::ZERO + Span::from_millis(50))];
    let with_grace = |grace| {
        let members = Members::all(1);
        let run_context = RunContext { wipes: &killed, grace: Some(grace), ..RunContext::new(&members) };
        let judged = Kafka::judge(&history(&text), &(), &run_context);
        (judged.strict, judged.metrics.into_iter().find(|(name, _)| *name == "forgiven").unwrap().1)
    };

    assert_eq!(with_grace(Span::from_millis(20)), (Verdict::Pass, Metric::Count(1)));
    assert_eq!(with_grace(Span::from_millis(5)), (Verdict::Fail, Metric::Count(0)));
}

#[test]
fn without_an_acknowledged_message_the_strict_verdict_is_unknown() {
    let judgement = verdicts("c0 n0 send k 1 info\n c1 n0 poll =\n final c9 n0 poll =");
    assert_eq!(judgement, (Verdict::Pass, Verdict::Unknown, vec![]));
}

#[test]
fn maelstrom_rejects_a_history_without_dependencies() {
    for text in ["final c9 n0 poll =", "c0 n0 send k 1 info\n final c9 n0 poll ="] {
        assert_eq!(verdicts(text), (Verdict::Fail, Verdict::Unknown, vec![]), "{text}");
        let results = serde_json::to_string(&judge_text(text).figures).unwrap();
        assert!(results.contains(r#""bad_error_types":["empty-transaction-graph"]"#), "{results}");
    }
}

#[test]
fn each_collision_is_reported_with_its_own_offset() {
    let text =
        "c0 n0 send k 1 = 0\n c1 n0 send k 2 = 0\n c2 n0 poll k@0 = k 5:1\n final c9 n0 poll k@0 = k 5:2";
    let (.., problems) = verdicts(text);
    for (problem, offset) in problems.iter().zip([0, 5]) {
        assert!(problem.starts_with(&format!("inconsistent-offsets: offset {offset} of")), "{problems:?}");
    }
    assert!(problems.len() >= 2);
}

#[test]
fn lag_is_how_long_the_first_missing_message_had_been_known() {
    // Message 2 was known from 21 ms on, message 3 from 31 ms on.
    let lag = |poll: &str| {
        let judged = judge_text(&format!(
            "{THREE_SENDS}\n 100ms..101ms c1 n0 poll {poll}\n 200ms..201ms {FINAL_POLL}"
        ));
        judged.metrics.into_iter().find(|(name, _)| *name == "lag_max").unwrap().1
    };

    assert_eq!(lag("k@0 = k 0:1"), Metric::Span(Span::from_millis(79)));
    assert_eq!(lag("k@0 = k 0:1 1:2"), Metric::Span(Span::from_millis(69)));
    assert_eq!(lag("k@2 ="), Metric::Span(Span::from_millis(69)));
    assert_eq!(lag("k@0 = k 0:1 1:2 4:3"), Metric::Span(Span::ZERO));
    assert_eq!(lag("="), Metric::Span(Span::ZERO), "a client that follows nothing lags behind nothing");
}

#[test]
fn figures_use_maelstroms_names() {
    let judged = judge_text(&format!(
        "{THREE_SENDS}\n c1 n0 send k 4 = 1\n c1 n0 poll k@0 = k 0:1 4:3\n c2 n0 send k 5 info\n {FINAL_POLL}"
    ));
    let names: Vec<&str> = judged.metrics.iter().map(|(name, _)| *name).collect();
    let declared = Kafka::METRICS.iter().filter(|figure| figure.name != "lag_within_");
    assert_eq!(names, declared.map(|figure| figure.name).collect::<Vec<_>>());

    let rows = judged.rows.iter().map(|(label, text)| format!("{label}: {text}"));
    let figures = serde_json::to_string(&judged.figures).unwrap();
    expect![[r#"
        log entries: 5 sent, 4 acknowledged, 1 lost
        lag: 50 % of polls within 0s, 99 % within 0s, all within 0s
        {"valid":false,"worst_realtime_lag":{"at_ns":50000000,"process":1,"key":"k","lag_ns":0},"bad_error_types":["inconsistent-offsets","int-poll-skip","lost-write","unseen"],"error_types":["inconsistent-offsets","int-poll-skip","lost-write","unseen"],"info_txn_causes":["timeout"],"unseen":{"at_ns":71000000,"unseen":{"k":1},"messages":{"k":[4]}},"inconsistent_offsets":{"count":1,"errs":[{"key":"k","offset":1,"messages":[2,4]}]},"int_poll_skip":{"count":1,"errs":[{"key":"k","messages":[1,3]}]},"lost_write":{"count":1,"errs":[{"key":"k","messages":[4]}]},"strict":{"attempt_count":5,"acknowledged_count":4,"invented_count":0,"forgiven_count":0,"behind":{},"silent":[]}}"#]].assert_eq(&rows.chain([figures]).collect::<Vec<_>>().join("\n"));
}

fn draw_operations(json: &str) -> Vec<Operation<Request>> {
    let config: KafkaConfig = serde_json::from_str(json).unwrap();
    Kafka::draw(&config, &Members::all(5), 5, Key::new(1, "load"))
}

#[test]
fn sends_and_polls_are_drawn_evenly_and_one_operation_in_64_is_an_assign() {
    let operations = draw_operations(r#"{ "rate": 1000, "time_limit": "64s" }"#);
    let share = |name| {
        let matching = operations.iter().filter(|operation| Kafka::function(&operation.request) == name);
        matching.count() as f64 / operations.len() as f64
    };
    let [sends, polls, assigns] = ["send", "poll", "assign"].map(share);
    let is_close = (sends - polls).abs() < 0.02 && (assigns - 1.0 / 64.0).abs() < 0.002;
    assert!(is_close, "{sends} {polls} {assigns}");
    for operation in &operations {
        assert_eq!(operation.effect == ReadOrWrite::Reads, Kafka::function(&operation.request) == "assign");
    }
}

#[test]
fn messages_count_up_in_each_log_until_it_is_full() {
    let mut logs: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    let operations =
        draw_operations(r#"{ "rate": 1000, "time_limit": "10s", "key_count": 3, "max_writes_per_key": 4 }"#);
    for operation in operations {
        if let Request::Send { key, msg } = operation.request {
            logs.entry(key).or_default().push(msg);
        }
    }

    let full: Vec<Value> = (1..=4).map(Value::from).collect();
    assert!(logs.values().all(|log| full.starts_with(log)));
    assert!(logs.values().filter(|log| **log != full).count() <= 3 && logs.len() > 1_000, "{}", logs.len());
}

#[test]
fn a_crashed_client_is_replaced_on_the_same_worker_and_node() {
    let operations = draw_operations(r#"{ "rate": 100, "time_limit": "60s" }"#);
    let mut incarnations = [0; 5];
    for (index, operation) in operations.iter().enumerate() {
        let worker = index % 5;
        let incarnation = operation.client.0 / 5;
        assert_eq!((operation.client.0 % 5, operation.node), (worker as u32, NodeId(worker as u32)));
        assert!(incarnation >= incarnations[worker]);
        incarnations[worker] = incarnation;
    }

    let crashes: u32 = incarnations.iter().sum();
    assert!((5..=15).contains(&crashes), "one every six seconds: {crashes}");
}

#[test]
fn invalid_settings_are_rejected() {
    let problem = |json: &str| Kafka::problem(&serde_json::from_str(json).unwrap()).map(|(key, _)| key);
    assert_eq!(problem("{}"), None);
    assert_eq!(problem(r#"{ "key_count": 0 }"#), Some("key_count"));
    assert_eq!(problem(r#"{ "key_count": 33 }"#), Some("key_count"));
    assert_eq!(problem(r#"{ "key_count": 32 }"#), None);
    assert_eq!(problem(r#"{ "max_writes_per_key": 0 }"#), Some("max_writes_per_key"));
    assert_eq!(problem(r#"{ "rate": 0 }"#), None, "a rate of 0 is valid");
    assert_eq!(problem(r#"{ "rate": -1 }"#), Some("rate"));
    assert_eq!(KafkaConfig::default().as_ref(), &Load::default());
}

#[test]
fn messages_use_maelstroms_json_format() {
    let poll = Request::Poll { offsets: [("0".to_owned(), 3)].into() };
    assert_eq!(serde_json::to_string(&poll).unwrap(), r#"{"poll":{"offsets":{"0":3}}}"#);
    let answer = r#"{"poll_ok":{"msgs":{"0":[[3,"x"],[4,7]],"1":null}}}"#;
    let Response::PollOk { msgs } = serde_json::from_str(answer).unwrap() else { panic!("{answer}") };
    assert_eq!(msgs["0"], [(3, Value::parse("\"x\"").unwrap()), (4, Value::from(7))]);
    assert_eq!(msgs["1"], []);
}
