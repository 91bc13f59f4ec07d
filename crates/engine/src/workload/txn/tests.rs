//! Tests of the judge for transactions: a small history for each rule, and thousands of random histories,
//! compared with a search of all orders.

use expect_test::expect;

use super::append::Lists;
use super::config::Config;
use super::model::Model;
use super::register::Registers;
use super::results::Figures;
use super::step::{Step, Store};
use super::{Request, Response, Txn, judge};
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::time::{Span, Time};
use crate::workload::{Entry, EntryOf, HistoryIndex, Judged, Outcome, Phase, Reason, RunContext, Verdict};

mod models;
mod orders;
mod speed;
mod stores;

type History<S> = Vec<Entry<Request<S>, Response<S>>>;

/// Creates a transaction between two times in milliseconds.
fn entry<S: Store>(
    client: u32,
    (from, to): (u64, u64),
    status: &str,
    steps: Vec<Step<S>>,
) -> Entry<Request<S>, Response<S>> {
    let stamp = |ms: u64| HistoryIndex { index: ms, at: Time::ZERO + Span::from_millis(ms) };
    let to_request = |step: &Step<S>| match step {
        Step::Read { key, .. } => Step::Read { key: key.clone(), seen: None },
        write @ Step::Write { .. } => write.clone(),
    };

    Entry {
        client: ClientId(client),
        node: NodeId(client),
        request: Request::Txn { txn: steps.iter().map(to_request).collect() },
        phase: Phase::Storm,
        invoked: stamp(from),
        completed: stamp(to),
        outcome: match status {
            "ok" => Outcome::Ok(Response::TxnOk { txn: steps }),
            "fail" => Outcome::Fail(Reason::TimedOut),
            "info" => Outcome::Info(Reason::TimedOut),
            other => panic!("{other}"),
        },
    }
}

/// Parses a history with one transaction per line: client, start, end, outcome, and the steps in their JSON
/// format.
fn history<S: Store>(text: &str) -> History<S> {
    let line = |line: &str| {
        let [client, from, to, status, steps] = line.trim().splitn(5, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let interval = (from.parse().unwrap(), to.parse().unwrap());
        entry(client.parse().unwrap(), interval, status, serde_json::from_str(steps).expect(steps))
    };
    text.lines().map(line).collect()
}

fn judge_with<S: Store>(model: Model, text: &str) -> Judged<Figures<S>> {
    let config = Config { consistency_models: vec![model], ..Config::default() };
    judge_history(&config, &history::<S>(text))
}

/// Returns both verdicts with their kinds of anomalies, Maelstrom's first.
fn verdicts<S: Store>(model: Model, text: &str) -> String {
    let judged = judge_with::<S>(model, text);
    let figures = serde_json::to_value(&judged.figures).unwrap();
    let join = |kinds: Vec<String>| kinds.join(" ");
    let maelstrom = figures["anomaly_types"].as_array().into_iter().flatten();
    let maelstrom = maelstrom.map(|kind| kind.as_str().unwrap().to_owned()).collect();
    let strict = figures["strict"]["counts"].as_object().unwrap().keys().cloned().collect();
    let describe = |verdict: Verdict, kinds| format!("{verdict} {}", join(kinds)).trim_end().to_owned();
    format!("{} | {}", describe(judged.maelstrom, maelstrom), describe(judged.strict, strict))
}

/// Returns what the verdict leaves out.
fn omissions<F>(judged: &Judged<F>) -> String {
    judged.omissions.iter().map(String::as_str).collect()
}

fn judge_lists(text: &str) -> String {
    verdicts::<Lists>(Model::StrictSerializable, text)
}

fn judge_registers(text: &str) -> String {
    verdicts::<Registers>(Model::StrictSerializable, text)
}

fn both_fail(kinds: &str) -> String {
    format!("fail {kinds} | fail {kinds}")
}

#[test]
fn transactions_that_fit_into_one_order_pass() {
    let text = r#"0 0 10 ok [["append",1,1],["r",1,[1]]]
        1 5 20 ok [["r",1,[1]],["append",1,2],["r",2,null]]
        2 21 30 info [["append",1,3],["append",2,1]]
        3 22 40 fail [["append",1,4]]
        0 41 50 ok [["r",1,[1,2,3]],["r",2,[1]]]
        1 41 50 ok [["r",3,[]]]"#;

    assert_eq!(judge_lists(text), "pass | pass");
    let text = r#"0 0 10 ok [["w",1,1],["r",1,1]]
        1 5 20 ok [["r",1,1],["w",1,2],["r",2,null]]
        2 21 30 info [["w",1,3],["w",2,1]]
        3 22 40 fail [["w",1,4]]
        0 41 50 ok [["r",1,3],["r",2,1]]"#;
    assert_eq!(judge_registers(text), "pass | pass");
}

#[test]
fn a_read_must_match_earlier_steps_of_its_transaction() {
    for text in [
        r#"0 0 10 ok [["append",1,1],["r",1,[]]]"#,
        r#"0 0 10 ok [["append",1,1],["append",1,2],["r",1,[2,1]]]"#,
        r#"0 0 10 ok [["r",1,null],["append",1,1],["r",1,null]]"#,
        "0 0 9 ok [[\"append\",1,1]]\n0 10 20 ok [[\"r\",1,[1]],[\"r\",1,[]]]",
    ] {
        assert!(judge_lists(text).contains(" internal"), "{text}: {}", judge_lists(text));
    }
    for text in [
        r#"0 0 10 ok [["w",1,1],["r",1,null]]"#,
        r#"0 0 10 ok [["w",1,1],["w",1,2],["r",1,1]]"#,
        "0 0 9 ok [[\"w\",1,1]]\n0 10 20 ok [[\"r\",1,1],[\"r\",1,null]]",
    ] {
        assert!(judge_registers(text).contains(" internal"), "{text}: {}", judge_registers(text));
    }
}

#[test]
fn aborted_intermediate_and_future_reads_fail() {
    let text = r#"0 0 10 fail [["w",1,1]]
        1 11 20 ok [["r",1,1]]
        1 21 30 ok [["r",2,null]]"#;
    assert_eq!(judge_registers(text), both_fail("G1a"));

    let with_lists = text.replace("w", "append").replace(",1]]\n        1 21", ",[1]]]\n        1 21");
    assert_eq!(judge_lists(&with_lists), both_fail("G1a"));
    let text = r#"0 0 10 ok [["append",1,1],["append",1,2]]
        1 11 20 ok [["r",1,[1]]]"#;
    assert_eq!(judge_lists(text), both_fail("G-single-item G1b"));

    let verdicts = judge_registers("0 0 10 ok [[\"w\",1,1],[\"w\",1,2]]\n1 11 20 ok [[\"r\",1,1]]");
    assert_eq!(verdicts, both_fail("G1b"));
    let text = r#"0 0 10 ok [["append",1,1]]
        1 11 20 ok [["r",1,[1,2]],["append",1,2]]"#;
    assert_eq!(judge_lists(text), both_fail("future-read"));
}

#[test]
fn lists_show_in_which_order_they_were_written() {
    let appends = "0 0 10 ok [[\"append\",1,1]]\n1 0 10 ok [[\"append\",1,2]]\n";
    let read = |list: &str| format!("2 11 20 ok [[\"r\",1,{list}]]\n");
    assert_eq!(judge_lists(&[appends, &read("[1,2]")].concat()), "pass | pass");
    let verdicts = judge_lists(&[appends, &read("[1,2,1]")].concat());
    assert_eq!(verdicts.split(" | ").next().unwrap(), "fail G-single-item G0 duplicate-elements");

    let both = [appends, &read("[1,2]"), &read("[2,1]")].concat();
    let verdicts = judge_lists(&both);
    assert!(verdicts.starts_with("fail G") && verdicts.contains("incompatible-order"), "{verdicts}");
    let text = r#"0 0 10 fail [["append",1,1]]
        1 11 20 info [["append",1,2]]
        2 21 30 ok [["append",1,3]]
        0 31 40 ok [["r",1,[1,2,3]]]"#;
    assert_eq!(judge_lists(text), both_fail("G1a dirty-update"));
}

#[test]
fn two_updates_of_the_same_version_are_a_lost_update() {
    let text = r#"0 0 10 ok [["r",1,null],["append",1,1]]
        1 0 10 ok [["r",1,null],["append",1,2]]
        2 11 20 ok [["r",1,[1,2]]]"#;
    assert_eq!(judge_lists(text), both_fail("G-single-item lost-update"));
    let text = r#"0 0 10 ok [["r",1,null],["w",1,1]]
        1 0 10 ok [["r",1,null],["w",1,2]]"#;
    assert_eq!(judge_registers(text), both_fail("G2-item lost-update"));
}

/// Elle prefers dependencies between data to real time, also if the cycle then has another kind.
#[test]
fn some_cycles_in_real_time_have_other_names_in_elle() {
    let text = r#"0 0 10 ok [["r",1,null],["append",2,1]]
        1 11 20 ok [["r",2,null],["append",1,1]]"#;
    let expected =
        "fail G2-item strong-snapshot-isolation-cycle-exists | fail G-single-item-realtime G2-item";
    assert_eq!(judge_lists(text), expected);
}

#[test]
fn elle_names_a_write_cycle_in_real_time_unless_a_dependency_hides_it() {
    let text = r#"0 0 10 ok [["append",0,1]]
        1 11 20 ok [["append",0,2],["r",0,[2]]]"#;
    assert!(judge_lists(text).split(' ').take_while(|word| *word != "|").any(|kind| kind == "G0-realtime"));
    let hidden = text.replace(r#"["append",0,1]"#, r#"["append",0,1],["r",0,null]"#);
    assert!(judge_lists(&hidden).contains("strong-PL-1-cycle-exists"), "{}", judge_lists(&hidden));
}

#[test]
fn elle_finds_a_future_read_of_a_register_if_another_transaction_reads_the_value() {
    let text = r#"0 0 10 ok [["r",0,1],["w",0,1]]
        1 11 20 ok [["r",0,1]]"#;
    assert_eq!(judge_registers(text), "fail G-single-item | fail future-read");
}

fn describe<S: Store>(model: Model, text: &str) -> String {
    let problems = judge_with::<S>(model, text).problems;
    problems.iter().map(|problem| &problem.text[..]).collect::<Vec<_>>().join("\n")
}

const WRITE_SKEW: &str = r#"0 0 10 ok [["w",0,1],["w",1,1]]
    1 20 30 ok [["r",0,1],["w",1,2]]
    2 20 30 ok [["r",1,1],["w",0,2]]
    3 40 50 ok [["w",0,3],["w",1,3]]"#;

#[test]
fn write_skew_on_registers_is_not_serializable() {
    assert_eq!(verdicts::<Registers>(Model::SnapshotIsolation, WRITE_SKEW), "pass | pass");
    assert_eq!(verdicts::<Registers>(Model::Serializable, WRITE_SKEW), "pass | fail G2-item");
    expect![[r#"
        G2-item: these transactions fit into no order: T1 (c0 at n0, 0.000 s), T2 (c1 at n1, 0.020 s), T3 (c2 at n2, 0.020 s)
        T1 wrote 1 to key 0 before T3 wrote 2: otherwise T3 would come before T1, but T3 read 1, which T1 wrote to key 1
        T1 wrote 1 to key 1 before T2 wrote 2: otherwise T2 would come before T1, but T2 read 1, which T1 wrote to key 0
        T3 came before T2: T3 read key 1 when 1 was its newest value, and T2 wrote 2 after that
        T2 came before T3: T2 read key 0 when 1 was its newest value, and T3 wrote 2 after that"#]].assert_eq(&describe::<Registers>(Model::Serializable, WRITE_SKEW));
}

/// Each order that is inferred for one key gives a dependency that orders the other key.
#[test]
fn orders_of_versions_follow_from_each_other() {
    let text = r#"0 0 10 ok [["w",0,1],["w",1,1]]
        1 20 50 ok [["w",1,2],["r",0,3]]
        2 21 52 ok [["w",1,3],["w",0,2]]
        0 30 40 ok [["w",0,3],["r",1,1]]
        0 60 70 ok [["w",0,4]]
        0 80 90 ok [["r",1,2],["r",0,4]]"#;
    expect![[r#"
        G-single-item-realtime: these transactions fit into no order: T1 (c0 at n0, 0.000 s), T2 (c1 at n1, 0.020 s), T3 (c2 at n2, 0.021 s), T4 (c0 at n0, 0.030 s), T5 (c0 at n0, 0.080 s)
        T1 wrote 1 to key 0 before T3 wrote 2: otherwise T3 would come before T1, but T1 ended before T3 began
        T1 wrote 1 to key 1 before T3 wrote 3: otherwise T3 would come before T1, but T1 wrote 1 to key 0, and T3 wrote 2 after that
        T3 wrote 3 to key 1 before T2 wrote 2: otherwise T5, which read 2, would come before T3, but T3 ended before T5 began
        T3 wrote 2 to key 0 before T4 wrote 3: otherwise T2, which read 3, would come before T3, but T3 wrote 3 to key 1, and T2 wrote 2 after that
        T3 came before T4: T3 wrote 2 to key 0, and T4 wrote 3 after that
        T4 came before T3: T4 read key 1 when 1 was its newest value, and T3 wrote 3 after that"#]].assert_eq(&describe::<Registers>(Model::StrictSerializable, text));
}

/// No single order of two writes closes a cycle, but each combination for the keys 0 and 1 does.
#[test]
fn a_history_fails_if_every_guess_ends_in_a_cycle() {
    let text = r#"0 0 10 ok [["w",0,1],["w",2,1]]
        1 0 10 ok [["w",0,2],["w",3,1]]
        2 0 10 ok [["w",1,1],["w",4,1]]
        3 0 10 ok [["w",1,2],["w",5,1]]
        4 0 10 ok [["r",0,1],["r",4,1],["r",5,1]]
        5 0 10 ok [["r",0,2],["r",4,1],["r",5,1]]
        6 0 10 ok [["r",1,1],["r",2,1],["r",3,1]]
        7 0 10 ok [["r",1,2],["r",2,1],["r",3,1]]"#;

    expect![[r#"
        G2-item: these transactions fit into no order: T1 (c0 at n0, 0.000 s), T2 (c1 at n1, 0.000 s), T3 (c2 at n2, 0.000 s), T4 (c3 at n3, 0.000 s), T5 (c4 at n4, 0.000 s), T6 (c5 at n5, 0.000 s), T7 (c6 at n6, 0.000 s), T8 (c7 at n7, 0.000 s)
        suppose that T1 wrote 1 to key 0 before T2 wrote 2; the other order ends in a cycle, too
        T3 wrote 1 to key 1 before T4 wrote 2: otherwise T8, which read 2, would come before T3, but T5 read 1, which T3 wrote to key 4; T5 read key 0 when 1 was its newest value, and T2 wrote 2 after that; T8 read 1, which T2 wrote to key 3
        T7 came before T4: T7 read key 1 when 1 was its newest value, and T4 wrote 2 after that
        T4 came before T5: T5 read 1, which T4 wrote to key 5
        T5 came before T2: T5 read key 0 when 1 was its newest value, and T2 wrote 2 after that
        T2 came before T7: T7 read 1, which T2 wrote to key 3"#]].assert_eq(&describe::<Registers>(Model::Serializable, text));

    let without_one_read = text.replace(r#"["r",1,2],["r",2,1],"#, r#"["r",1,2],"#);
    assert_eq!(verdicts::<Registers>(Model::Serializable, &without_one_read), "pass | pass");
}

#[test]
fn unread_appends_to_one_key_must_not_overlap_under_snapshot_isolation() {
    let text = r#"0 0 10 ok [["r",0,null],["append",1,1],["append",2,1]]
        1 0 10 ok [["r",1,null],["append",0,1],["append",2,2]]"#;
    assert_eq!(verdicts::<Lists>(Model::SnapshotIsolation, text), "pass | fail G-single-item");
    assert_eq!(verdicts::<Lists>(Model::Prefix, text), "pass | pass");
}

#[test]
fn a_pass_says_what_it_leaves_out() {
    let unchecked = |models: &[Model], steps| {
        let config = Config { consistency_models: models.to_vec(), ..Config::default() };
        let judged = judge::judge_within(
            &config,
            &history::<Registers>(WRITE_SKEW),
            steps,
            &RunContext::new(&Members::all(1)),
        );

        assert_eq!(judged.strict, Verdict::Pass);
        omissions(&judged)
    };

    assert!(unchecked(&[Model::Serializable], 1).contains("gave up after 1 steps"));
    assert!(unchecked(&[Model::UpdateSerializable], 1_000).contains("write skew"));
    assert!(unchecked(&[Model::Linearizable], 1_000).contains("any order"));
    assert_eq!(unchecked(&[Model::ReadAtomic, Model::SnapshotIsolation], 1_000), "");
}

/// The search also gives up on correct histories, so that cannot count against a store.
#[test]
fn a_search_that_gives_up_passes_correct_and_wrong_histories_with_a_warning() {
    let judge = |text: &str, steps| {
        let config = Config { consistency_models: vec![Model::Serializable], ..Config::default() };
        let members = Members::all(1);
        let judged =
            judge::judge_within(&config, &history::<Registers>(text), steps, &RunContext::new(&members));
        (judged.strict, omissions(&judged).contains("gave up"))
    };

    let serial = WRITE_SKEW.replace(r#"["r",1,1]"#, r#"["r",1,2]"#);
    assert_eq!(judge(&serial, 1_000), (Verdict::Pass, false));
    assert_eq!(judge(WRITE_SKEW, 1_000), (Verdict::Fail, false));
    assert_eq!(judge(&serial, 1), (Verdict::Pass, true));
    assert_eq!(judge(WRITE_SKEW, 1), (Verdict::Pass, true));
}

/// Each shape of a cycle, with lists that show it.
#[test]
fn cycles_are_named_by_their_anti_dependencies() {
    let reads = |x: &str, y: &str| format!("\n9 20 30 ok [[\"r\",1,{x}],[\"r\",2,{y}]]");
    let text = r#"0 0 10 ok [["append",1,1],["append",2,1]]
        1 0 10 ok [["append",1,2],["append",2,2]]"#;
    assert_eq!(judge_lists(&[text, &reads("[1,2]", "[2,1]")].concat()), both_fail("G0"));

    let text = r#"0 0 10 ok [["append",1,1],["r",2,[1]]]
        1 0 10 ok [["append",2,1],["r",1,[1]]]"#;
    assert_eq!(judge_lists(text), both_fail("G1c"));
    let text = r#"0 0 10 ok [["append",1,1],["append",2,1]]
        1 0 10 ok [["r",1,[1]],["r",2,null]]"#;
    assert_eq!(judge_lists(text), both_fail("G-single-item"));

    let text = r#"0 0 10 ok [["r",1,null],["append",2,1]]
        1 0 10 ok [["r",2,null],["append",1,1]]"#;
    assert_eq!(judge_lists(text), both_fail("G2-item"));

    // Two readers see two independent writes in opposite orders.
    let text = r#"0 0 10 ok [["append",1,1]]
        1 0 10 ok [["append",2,1]]
        2 0 10 ok [["r",1,[1]],["r",2,null]]
        3 0 10 ok [["r",1,null],["r",2,[1]]]"#;
    assert_eq!(judge_lists(text), both_fail("G-nonadjacent-item"));
}

#[test]
fn stale_reads_fail_only_in_real_time_or_session_models() {
    let stale = r#"0 0 10 ok [["append",1,1]]
        1 11 20 ok [["r",1,null]]"#;
    assert_eq!(judge_lists(stale), both_fail("G-single-item-realtime"));
    assert_eq!(verdicts::<Lists>(Model::Serializable, stale), "pass | pass");
    assert_eq!(verdicts::<Lists>(Model::StrongSessionSerializable, stale), "pass | pass");

    let same_client = stale.replace("1 11 20", "0 11 20");
    let process = "fail G-single-item-process | fail G-single-item-process";
    assert_eq!(verdicts::<Lists>(Model::StrongSessionSerializable, &same_client), process);
    assert_eq!(verdicts::<Lists>(Model::Linearizable, stale), "pass | pass");

    // Concurrent transactions can have any order.
    assert_eq!(judge_lists(&stale.replace("1 11 20", "1 9 20")), "pass | pass");
    let text = r#"0 0 10 ok [["append",1,1]]
        1 11 20 ok [["append",1,2]]
        2 21 30 ok [["r",1,[2,1]]]"#;
    assert_eq!(judge_lists(text), both_fail("G0-realtime"));
}

/// Histories that fail strictly, but pass in Maelstrom.
#[test]
fn the_strict_verdict_catches_anomalies_that_elle_misses() {
    assert_eq!(judge_lists("0 0 10 ok [[\"r\",1,[7]]]"), "unknown empty-transaction-graph | fail invented");
    let verdicts = judge_registers("0 0 10 ok [[\"r\",1,7]]\n0 11 12 ok [[\"r\",2,null]]");
    assert_eq!(verdicts, "pass | fail invented");

    // Elle does not know the order of blind writes.
    let stale = r#"0 0 10 ok [["w",1,1]]
        0 11 20 ok [["w",1,2]]
        1 21 30 ok [["r",1,1]]"#;
    assert_eq!(judge_registers(stale), "pass | fail G-single-item-realtime");

    // A write that was read has taken effect, even if no response arrived.
    let text = r#"0 0 10 info [["w",1,1],["w",2,1]]
        1 11 20 ok [["r",1,1],["r",2,null]]
        1 21 30 ok [["r",3,null]]"#;
    assert_eq!(judge_registers(text), "pass | fail G-single-item");

    let mut entries = history::<Lists>("0 0 10 ok [[\"r\",1,null]]\n0 11 12 ok [[\"r\",2,null]]");
    entries[0].request = Request::Txn { txn: serde_json::from_str(r#"[["append",1,1]]"#).unwrap() };
    let judged = judge_history(&Config::default(), &entries);
    assert_eq!((judged.maelstrom, judged.strict), (Verdict::Pass, Verdict::Fail));
    assert_eq!(judged.problems[0].kind, "other-steps");
}

#[test]
fn an_acknowledged_append_is_not_lost() {
    let text = r#"0 0 10 ok [["append",1,1],["append",1,2]]
        0 11 20 ok [["r",1,[2]]]"#;
    assert_eq!(judge_lists(text), both_fail("G-single-item"));
    let text = r#"0 0 10 ok [["append",1,1],["append",1,2]]
        1 11 20 ok [["append",1,3]]
        2 21 30 ok [["r",1,[1,3]]]"#;
    assert_eq!(judge_lists(text), both_fail("G-single-item G0"));
}

/// The elements of a transaction are in the order of its steps. Elle does not check this.
#[test]
fn appends_of_one_transaction_stay_in_order() {
    let text = r#"0 0 10 ok [["append",1,1],["append",1,2]]
        1 11 20 ok [["append",1,3]]
        2 21 30 ok [["r",1,[2,1,3]]]"#;
    assert_eq!(judge_lists(text), "pass | fail incompatible-order");
    assert_eq!(judge_lists(&text.replace("[2,1,3]", "[1,2,3]")), "pass | pass");
}

/// After two concurrent writes, the times of reads show which one was the last.
#[test]
fn a_register_does_not_go_back_to_an_older_value() {
    let writes = "0 0 20 ok [[\"w\",1,1]]\n1 10 30 ok [[\"w\",1,2]]\n";
    let read = |start: u64, value: &str| format!("0 {start} {} ok [[\"r\",1,{value}]]\n", start + 5);
    let text = |values: [&str; 3]| {
        [writes.to_owned(), read(40, values[0]), read(50, values[1]), read(60, values[2])].concat()
    };
    assert_eq!(judge_registers(&text(["2", "2", "2"])), "pass | pass");
    assert_eq!(judge_registers(&text(["1", "1", "1"])), "pass | pass");
    for values in [["1", "2", "1"], ["1", "2", "2"], ["2", "2", "1"]] {
        assert_eq!(judge_registers(&text(values)), "pass | fail cyclic-versions", "{values:?}");
    }

    // A read that is concurrent with the writes can show either value, but not after another client saw the
    // newer one.
    let early = [writes, &read(12, "2"), &read(40, "1")].concat();
    assert_eq!(judge_registers(&early), "pass | pass");
    let text = text(["1", "2", "1"]);
    for (model, verdict) in [
        (Model::Serializable, "pass | pass"),
        (Model::StrongSessionSerializable, "pass | pass"),
        (Model::StrongReadCommitted, "pass | pass"),
        (Model::StrongSnapshotIsolation, "pass | fail cyclic-versions"),
    ] {
        let text = text.replace("0 40", "2 40").replace("0 50", "3 50").replace("0 60", "4 60");
        assert_eq!(verdicts::<Registers>(model, &text), verdict, "{model:?}");
    }
}

/// The client that wrote the versions shows their order, and another client reads them backwards.
#[test]
fn a_client_does_not_go_back_to_an_older_version() {
    let text = r#"0 0 10 ok [["w",1,1]]
        0 11 20 ok [["w",1,2]]
        1 0 30 ok [["r",1,2]]
        1 31 40 ok [["r",1,1]]"#;

    for (model, verdict) in [
        (Model::Serializable, "pass | pass"),
        (Model::StrongSessionReadCommitted, "pass | pass"),
        (Model::StrongSessionSnapshotIsolation, "pass | fail G-single-item-process"),
        (Model::StrongSessionSerializable, "pass | fail G-single-item-process"),
    ] {
        assert_eq!(verdicts::<Registers>(model, text), verdict, "{model:?}");
    }

    let session = |text: &str| verdicts::<Registers>(Model::StrongSessionSerializable, text);
    // Two readers do not show an order, and neither does a write that may take effect later.
    assert_eq!(session(&text.replace("1 31", "2 31")), "pass | pass");
    assert_eq!(session(&text.replace("0 0 10 ok", "0 0 10 info")), "pass | pass");

    // Three clients, each of which sees two of three versions.
    let text = r#"0 0 10 ok [["w",1,1]]
        1 0 10 ok [["w",1,2]]
        2 0 10 ok [["w",1,3]]
        0 11 20 ok [["r",1,2]]
        1 11 20 ok [["r",1,3]]
        2 11 20 ok [["r",1,1]]"#;

    assert_eq!(session(text), "pass | fail cyclic-versions");
    let problem = &judge_with::<Registers>(Model::StrongSessionSerializable, text).problems[0].text;
    expect!["cyclic-versions: key 1 went from 1 to 2 to 3 and back, but each value was written only once: c0 at n0, 0.000 s, wrote 1, before c0 at n0, 0.011 s, read 2; c1 at n1, 0.000 s, wrote 2, before c1 at n1, 0.011 s, read 3; c2 at n2, 0.000 s, wrote 3, before c2 at n2, 0.011 s, read 1"]
        .assert_eq(problem);
}

/// Two transactions write the same keys, and readers see one half of each.
#[test]
fn reads_show_in_which_order_concurrent_transactions_took_effect() {
    let text = r#"0 0 20 ok [["w",1,1],["w",2,1]]
        1 10 30 ok [["w",1,2],["w",2,2]]
        2 40 50 ok [["r",1,1]]
        3 40 50 ok [["r",2,2]]"#;
    assert_eq!(judge_registers(text), "pass | fail G0");

    let judged = judge_with::<Registers>(Model::StrictSerializable, text);
    let problems: Vec<&str> = judged.problems.iter().map(|problem| &problem.text[..]).collect();
    expect![[r#"
        G0: T1 (c0 at n0, 0.000 s) and T2 (c1 at n1, 0.010 s) must each come before the other
        T1 came before T2: T1 wrote 1 to key 2, and T2 wrote 2 after that: c3 at n3, 0.040 s, used 2 after c0 at n0, 0.000 s, had used 1
        T2 came before T1: T2 wrote 2 to key 1, and T1 wrote 1 after that: c2 at n2, 0.040 s, used 1 after c1 at n1, 0.010 s, had used 2"#]]
    .assert_eq(&problems.join("\n"));
}

/// Histories of one transaction that Elle accepts, although no store should answer so.
#[test]
fn elle_misses_some_contradictions_within_a_transaction() {
    assert_eq!(judge_registers(r#"0 0 10 ok [["r",1,1],["w",1,1]]"#), "pass | fail future-read");
    let text = "0 0 20 ok [[\"w\",1,1]]\n1 10 30 ok [[\"r\",1,null],[\"r\",1,1]]";
    assert_eq!(judge_registers(text), "pass | fail G-single-item internal");
    let text = text.replace("\"w\"", "\"append\"");
    // Of a list, Elle also compares the reads with the appends.
    let expected = "fail G-single-item | fail G-single-item internal";
    assert_eq!(judge_lists(&text.replace("[\"r\",1,1]", "[\"r\",1,[1]]")), expected);
    // A transaction that depends only on itself is enough for a verdict.
    assert_eq!(judge_registers(r#"0 0 10 ok [["r",1,null],["w",1,1]]"#), "pass | pass");
}

#[test]
fn a_value_of_a_failed_transaction_can_also_be_an_intermediate_one() {
    let text = "0 0 40 fail [[\"w\",1,1],[\"w\",1,2]]\n1 10 20 ok [[\"r\",1,1]]";
    assert_eq!(judge_registers(text), "fail G1a G1b empty-transaction-graph | fail G1a G1b");
}

#[test]
fn a_default_for_a_key_that_was_never_written_is_explained() {
    let problem = |value: &str| {
        let story = format!("0 0 10 ok [[\"r\",6,{value}]]\n0 11 12 ok [[\"w\",6,8]]");
        let judged = judge_with::<Registers>(Model::ReadUncommitted, &story);
        judged.problems[0].text.clone()
    };
    let cause = "no client wrote it";
    assert!(problem("0").ends_with(&format!("{cause}; return null for a key that was never written")));
    assert!(problem("7").ends_with(cause));
}

#[test]
fn unanswered_or_duplicate_writes_make_the_strict_verdict_unknown() {
    assert_eq!(judge_lists("0 0 10 info [[\"append\",1,1]]"), "unknown empty-transaction-graph | unknown");
    assert_eq!(judge_registers("0 0 10 info [[\"w\",1,1]]"), "fail empty-transaction-graph | unknown");
    let text = "0 0 10 ok [[\"append\",1,1]]\n0 11 20 ok [[\"append\",1,1]]";
    let judged = judge_with::<Lists>(Model::StrictSerializable, text);
    assert_eq!((judged.maelstrom, judged.strict), (Verdict::Unknown, Verdict::Unknown));
    assert_eq!(judged.problems[0].kind, "written twice");
}

#[test]
fn cyclic_versions_are_reported_and_add_no_dependencies() {
    let text = r#"0 0 10 ok [["r",1,2],["w",1,1]]
        1 0 10 ok [["r",1,1],["w",1,2]]"#;
    assert_eq!(judge_registers(text), both_fail("G1c cyclic-versions"));
}

#[test]
fn a_cycle_is_described_step_by_step_under_maelstroms_names() {
    let text = r#"0 0 10 ok [["append",3,1]]
        1 11 20 ok [["append",3,2],["append",4,7]]
        2 12 25 ok [["r",3,[1]],["r",4,[7]]]"#;
    let judged = judge_with::<Lists>(Model::StrictSerializable, text);
    let names: Vec<&str> = judged.metrics.iter().map(|(name, _)| *name).collect();
    assert!(judge::METRICS.iter().map(|figure| figure.name).take(names.len()).eq(names));

    let problems = judged.problems.iter().map(|problem| problem.text.clone());
    let rows = judged.rows.iter().map(|(label, text)| format!("{label}: {text}"));
    let figures = serde_json::to_string(&judged.figures).unwrap();
    let all: Vec<String> = problems.chain(rows).chain([figures]).collect();
    expect![[r#"
        G-single-item: T1 (c2 at n2, 0.012 s) and T2 (c1 at n1, 0.011 s) must each come before the other
        T1 came before T2: T1 read key 3 when 1 was its newest value, and T2 appended 2 after that (no read shows 2)
        T2 came before T1: T1 read 7, which T2 appended to key 4
        transactions: 3 requested: 3 acknowledged, 0 failed, 0 with unknown outcome
        anomalies: 1 x G-single-item
        answers: 50 % within 10 ms, 99 % within 13 ms, all within 13 ms
        {"valid":false,"anomaly_types":["G-single-item"],"anomalies":{"G-single-item":[{"txns":[{"index":12,"client":2,"node":2,"at_ns":12000000,"value":[["r",3,[1]],["r",4,[7]]]},{"index":11,"client":1,"node":1,"at_ns":11000000,"value":[["append",3,2],["append",4,7]]}],"told":["T1 (c2 at n2, 0.012 s) and T2 (c1 at n1, 0.011 s) must each come before the other","T1 came before T2: T1 read key 3 when 1 was its newest value, and T2 appended 2 after that (no read shows 2)","T2 came before T1: T1 read 7, which T2 appended to key 4"]}]},"not":["consistent-view","repeatable-read"],"also_not":["forward-consistent-view","serializable","snapshot-isolation","strong-serializable","strong-session-serializable","strong-session-snapshot-isolation","strong-snapshot-isolation","update-serializable"],"strict":{"counts":{"G-single-item":1},"anomalies":{"G-single-item":[{"txns":[{"index":12,"client":2,"node":2,"at_ns":12000000,"value":[["r",3,[1]],["r",4,[7]]]},{"index":11,"client":1,"node":1,"at_ns":11000000,"value":[["append",3,2],["append",4,7]]}],"told":["T1 (c2 at n2, 0.012 s) and T2 (c1 at n1, 0.011 s) must each come before the other","T1 came before T2: T1 read key 3 when 1 was its newest value, and T2 appended 2 after that (no read shows 2)","T2 came before T1: T1 read 7, which T2 appended to key 4"]}]}}}"#]].assert_eq(&all.join("\n"));
}

fn judge_history<S: Store>(config: &Config, history: &[EntryOf<Txn<S>>]) -> Judged<Figures<S>> {
    judge::judge(config, history, &RunContext::new(&Members::all(1)))
}
