//! Tests of [`broadcast`](super).

use expect_test::{Expect, expect};

use super::*;
use crate::base::figure::Unit;
use crate::base::id::{ClientId, NodeId, abbreviate_nodes};
use crate::base::ratio::Quotient;
use crate::base::time::{Span, Time};
use crate::workload::load::Load as Config;
use crate::workload::set_figures::build_report;
use crate::workload::set_full::tests::{SetStory, story};
use crate::workload::set_full::{SetFull, Strict};
use crate::workload::time_to_all::PropagationTimes;
use crate::workload::{Entry, EventCollector as _, Outcome, Phase};

mod drawn;
mod faulty_run;

/// Converts a story to the history of a broadcast workload.
fn history(story: &SetStory) -> Vec<EntryOf<Broadcast>> {
    let add = (|message| Request::Broadcast { message }, Response::BroadcastOk);
    story.history(add, (Request::Read, |messages| Response::ReadOk { messages }))
}

/// Returns the propagation log of a story. The k-th node that gets a value gets it over k - 1 hops.
fn collect_events(members: &Members, story: &SetStory) -> PropagationLog {
    let mut log = Broadcast::witness(members);
    for (index, (time, node, value)) in story.holders.iter().enumerate() {
        let hops = story.holders[..index].iter().filter(|(_, _, other)| other == value).count() as u32;
        log.see(*time, *node, &Event::Delivered { value: value.clone(), hops });
    }
    log
}

fn judge(nodes: u32, text: &str) -> Judged<Figures> {
    let members = Members::all(nodes);
    let story = story(text);
    let run_context = story.run_context(&members);
    Broadcast::judge(&history(&story), &collect_events(&members, &story), &run_context)
}

fn judge_one_node(history: &[EntryOf<Broadcast>]) -> Judged<Figures> {
    let members = Members::all(1);
    Broadcast::judge(history, &PropagationLog::new(&members), &RunContext::new(&members))
}

fn verdicts(judged: &Judged<Figures>) -> (Verdict, Verdict) {
    (judged.maelstrom, judged.strict)
}

fn problem_texts(judged: &Judged<Figures>) -> Vec<&str> {
    judged.problems.iter().map(|problem| problem.text.as_str()).collect()
}

fn metric(judged: &Judged<Figures>, name: &str) -> String {
    judged.metrics.iter().find(|(other, _)| *other == name).unwrap().1.to_string()
}

#[test]
fn a_run_without_losses_passes() {
    let story = "10ms add 1 n0 ok 12ms
                 20ms read n1 ok 21ms [1]
                 30s read n0 ok 30s [1] final
                 30s read n1 ok 30s [1] final";
    let judged = judge(2, story);
    assert_eq!((verdicts(&judged), problem_texts(&judged)), ((Verdict::Pass, Verdict::Pass), vec![]));
}

#[test]
fn a_run_without_adds_is_unknown() {
    let judged = judge(1, "30s read n0 ok 30s [] final");
    assert_eq!((verdicts(&judged), problem_texts(&judged)), ((Verdict::Unknown, Verdict::Unknown), vec![]));
    let prefixes = ["stable_latency", "spread_to", "time_to", "asked_to", "elapsed_to", "idle"];
    for (name, metric) in &judged.metrics {
        let is_none =
            ["last_hop", "reach"].contains(name) || prefixes.iter().any(|prefix| name.starts_with(prefix));
        assert_eq!(metric.to_string(), if is_none { "none" } else { "0" }, "{name}");
    }

    let figures = serde_json::to_value(&judged.figures).unwrap();
    assert_eq!((&figures["valid"], &figures["stable_latencies_ns"]), (&"unknown".into(), &().into()));
}

#[test]
fn the_strict_verdict_catches_what_maelstrom_calls_stable() {
    let story = "10ms add 1 n0 ok 12ms
                 10ms has 1 n0
                 30.000000000s read n1 ok 30s [] final
                 30.000000001s read n0 ok 31s [1] final";
    let judged = judge(2, story);
    assert_eq!(verdicts(&judged), (Verdict::Pass, Verdict::Fail));
    let expected = "n0 acknowledged value 1, but n1 never got it";
    assert_eq!(problem_texts(&judged), [expected]);
    assert_eq!(judged.problems[0].value, Some(Value::from(1)));
}

#[test]
fn wiping_the_only_copy_excuses_a_lost_value() {
    let story = "10ms add 1 n0 ok 12ms
                 10ms has 1 n0
                 20ms wipe n0
                 30s read n0 ok 30s [] final";
    let judged = judge(1, story);
    assert_eq!((verdicts(&judged), problem_texts(&judged)), ((Verdict::Fail, Verdict::Pass), vec![]));
    assert_eq!((metric(&judged, "lost"), metric(&judged, "forgiven")), ("0".into(), "1".into()));
}

#[test]
fn the_report_names_the_grace_period_that_forgave_a_loss() {
    let story = "grace 1.5s\n 10ms add 1 n0 ok 12ms\n 20ms wipe n0\n 30s read n0 ok 30s [] final";
    let expected = "1 sent, 1 acknowledged, 0 lost, 1 forgiven (acknowledged at most 1.5s before a crash)";
    assert_eq!(judge(1, story).rows[0], ("values", expected.to_owned()));
}

#[test]
fn without_events_a_loss_is_explained_from_reads() {
    let lost = |reads: &str| {
        let story = format!("grace 1ms\n 10ms add 1 n0 ok 12ms\n {reads}\n 30s read n0 ok 30s [] final");
        let judged = judge(1, &story);
        (judged.problems[0].kind.to_string(), judged.problems[0].text.clone())
    };

    let expected = |cause: &str| format!("n0 acknowledged value 1, but {cause}");
    let reason = expected("n0 had it and then lost it");
    assert_eq!(lost("20ms read n0 ok 21ms [1]"), ("vanished".into(), reason));
    let reason = expected("no read of n0 ever showed it");
    assert_eq!(lost("20ms read n0 ok 21ms []"), ("never shown".into(), reason));

    let story = "grace 1ms\n 10ms add 1 n0 ok 12ms\n 20ms read n0 ok 21ms [1]
                 30s read n0 ok 30s [] final\n 30s read n1 ok 30s [] final";
    let judged = judge(2, story);
    let ending = "; no read of 1 of them ever showed it";
    assert!(judged.problems[0].text.ends_with(ending), "{:?}", judged.problems);
}

#[test]
fn only_an_answered_broadcast_is_acknowledged() {
    for (outcome, acknowledged) in
        [("ok 12ms", "1"), ("info 5.01s", "0"), ("fail 12ms", "0"), ("open 10ms", "0")]
    {
        let judged = judge(1, &format!("10ms add 1 n0 {outcome}\n 30s read n0 ok 30s [1] final"));
        assert_eq!(metric(&judged, "acknowledged"), acknowledged, "{outcome}");
        let counts = (metric(&judged, "attempts"), metric(&judged, "stable"));
        assert_eq!(counts, ("1".into(), "1".into()), "{outcome}");
    }
}

#[test]
fn the_judge_uses_invocation_and_completion_times() {
    let story = "1ms read n0 ok 40ms [1]
                 8ms read n0 ok 11ms []
                 10ms add 1 n0 ok 12ms";
    let judged = judge(1, story);
    assert_eq!(metric(&judged, "never_read"), "1", "the second read ended while the value was being added");
}

#[test]
fn without_an_acknowledgement_the_strict_verdict_is_unknown() {
    let story = "10ms add 1 n0 info 5.01s
                 30s read n0 ok 30s [1] final";
    let judged = judge(1, story);
    assert_eq!(verdicts(&judged), (Verdict::Pass, Verdict::Unknown));
}

#[test]
fn a_broadcast_answered_like_a_read_is_neither_acknowledged_nor_a_read() {
    let mut history = history(&story("10ms add 1 n0 ok 12ms"));
    history[0].outcome = Outcome::Ok(Response::ReadOk { messages: [Value::from(1)].into_iter().collect() });
    let judged = judge_one_node(&history);
    assert_eq!((metric(&judged, "acknowledged"), metric(&judged, "never_read")), ("0".into(), "1".into()));
}

#[test]
fn a_read_answered_like_a_broadcast_is_not_answered() {
    let mut history = history(&story("30s read n0 ok 30s [] final"));
    history[0].outcome = Outcome::Ok(Response::BroadcastOk);
    assert_eq!(problem_texts(&judge_one_node(&history)), ["n0 did not answer its final read"]);
}

#[test]
fn requests_for_statistics_are_not_judged() {
    let mut history = history(&story("30s read n0 ok 30s [] final"));
    let statistics = Response::GossipStatsOk {
        broadcasts_received: 1,
        gossip_messages_sent: 1,
        messages_per_op: Quotient::from_fraction(1, 1),
        unique_messages: 1,
    };

    let outcome = Outcome::Ok(statistics);
    history.push(Entry { request: Request::GossipStats, outcome, ..history[0].clone() });
    let judged = judge_one_node(&history);
    assert_eq!((metric(&judged, "attempts"), problem_texts(&judged)), ("0".into(), vec![]));
}

#[test]
fn the_log_counts_deliveries_repairs_and_redundant_copies_separately() {
    let members = Members::all(3);
    let value = Value::from(1);
    let mut log = Broadcast::witness(&members);
    let time = Time::ZERO;
    let value = || value.clone();
    log.see(time, NodeId(0), &Event::Delivered { value: value(), hops: 0 });
    log.see(time, NodeId(1), &Event::Delivered { value: value(), hops: 1 });
    log.see(time, NodeId(1), &Event::Redundant { value: value() });
    log.see(time, NodeId(0), &Event::Redundant { value: value() });
    log.see(time, NodeId(0), &Event::Redundant { value: value() });
    log.see(time, NodeId(2), &Event::Repaired { value: value() });
    assert_eq!((log.hops.as_slice(), log.repaired, log.redundant), (&[1, 1][..], 1, 3));
}

#[test]
fn a_problem_says_where_the_value_is_missing_and_whether_it_ever_arrived() {
    let explain = |deliveries: &str| {
        let story = format!(
            "10ms add 1 n0 ok 12ms
             {deliveries}
             30s read n0 ok 30s [1] final
             30s read n1 ok 30s [] final
             30s read n2 ok 30s [] final"
        );

        let judged = judge(3, &story);
        problem_texts(&judged).join("\n").split_once(", but ").unwrap().1.to_owned()
    };

    assert_eq!(explain(""), "no read of n1, n2 ever showed it", "no node emits an event");
    assert_eq!(explain("10ms has 1 n0"), "n1, n2 never got it");
    assert_eq!(
        explain("10ms has 1 n0\n 11ms has 1 n1"),
        "it is not in the final read of n1, n2; 1 of them never got it"
    );

    assert_eq!(explain("10ms has 1 n0\n 11ms has 1 n1\n 11ms has 1 n2"), "n1, n2 had it and then lost it");
}

#[test]
fn a_loss_mentions_a_similar_value_of_another_type() {
    let explain = |value: &str| {
        let text = format!(
            "10ms add 1 n0 ok 12ms\n 30s read n0 ok 30s [1] final\n 30s read n1 ok 30s [{value}] final"
        );
        problem_texts(&judge(2, &text)).join("\n")
    };
    assert!(explain("1.0").contains("a read of n1 shows 1.0, which is another value"), "{}", explain("1.0"));
    assert!(explain("\"1\"").contains("shows \"1\", which is another value"));
    assert!(!explain("2").contains("another value"));
}

#[test]
fn a_problem_names_four_nodes_and_counts_the_rest() {
    let nodes = |count| abbreviate_nodes(&(0..count).map(NodeId).collect::<Vec<_>>());
    assert_eq!(nodes(1), "n0");
    assert_eq!(nodes(4), "n0, n1, n2, n3");
    assert_eq!(nodes(5), "n0, n1, n2, n3, ... (5 nodes)");
}
