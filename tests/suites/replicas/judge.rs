//! The verdicts of the workload, its words for a difference, and the updates that it draws.

use std::collections::BTreeMap;
use std::num::NonZeroU8;

use rumormill::cluster::Cluster;
use rumormill::id::ClientId;
use rumormill::rng::Key;
use rumormill::run::{Summary, assert_seeds_pass, of, read};
use rumormill::time::Time;
use rumormill::workload::{Entry, HistoryIndex, Outcome, Phase, RunContext, Verdict, Workload};
use rumormill::{Members, Value};
use serde_json::{Value as Json, json};
use support::{capture_notes, catch_message, choose_size};

use super::*;

fn storm_with(flaw: Flaw) -> String {
    STORM.replace(r#""or-set": {}"#, &format!(r#""or-set": {}"#, json!({ "flaw": flaw })))
}

fn run(flaw: Flaw) -> Summary {
    let protocol = of::<OrSet<RIGHT>>();
    protocol.run(&read(protocol, "storm", &storm_with(flaw)).unwrap(), None, None)
}

#[test]
fn a_right_set_passes_and_wrong_ones_fail() {
    capture_notes(|| {
        assert_seeds_pass::<OrSet<RIGHT>>(STORM, 0..choose_size(4, 20, 20));
        for (message, updates) in [
            (catch_message(|| assert_seeds_pass::<OrSet<KEEPS_REMOVALS_TO_ITSELF>>(STORM, 0..20)), 2),
            (catch_message(|| assert_seeds_pass::<OrSet<SENDS_ONCE>>(STORM, 0..20)), 1),
        ] {
            assert!(message.contains("FAIL  the replicas do not converge: in the end n"), "{message}");
            assert_eq!(message.matches(r#""type": "update""#).count(), updates, "{message}");
        }
    });
}

#[test]
fn replicas_that_give_no_final_state_fail() {
    for summary in [run(Flaw::NeverAnswersReads), run(Flaw::RefusesReads)] {
        assert_eq!((summary.verdict, summary.problems.len()), (Verdict::Fail, 3));
        assert!(summary.problems[0].text.contains("did not answer its final read"));
        assert!(summary.evidence().unwrap().offending_operation().unwrap().is_final);
    }
}

#[test]
fn equal_states_prove_nothing_without_updates_that_show_or_without_a_second_replica() {
    let mut alone = Cluster::<OrSet<RIGHT>>::new(1).start();
    alone.call(0, Request::Update { update: Edit::Add { element: 1 } }).unwrap();
    for (summary, reason) in [
        (run(Flaw::NeverAnswersUpdates), "no update was acknowledged"),
        (run(Flaw::IgnoresUpdates), "every read returned the same state"),
        (alone.judge(), "fewer than two replicas"),
    ] {
        assert_eq!(summary.verdict, Verdict::Unknown);
        assert!(summary.problems[0].text.starts_with(reason), "{:?}", summary.problems);
    }

    let message =
        catch_message(|| assert_seeds_pass::<OrSet<RIGHT>>(&storm_with(Flaw::IgnoresUpdates), 0..4));
    assert!(message.contains("4 seeds have no verdict") && message.contains("proves nothing"), "{message}");
}

#[test]
fn a_pass_says_which_replicas_took_no_updates() {
    let mut cluster = Cluster::<OrSet<RIGHT>>::new(3).start();
    cluster.call(2, Request::Update { update: Edit::Add { element: 1 } }).unwrap();
    for (summary, warning) in [
        (cluster.judge(), "not checked: conflicts between replicas, because only n2"),
        (run(Flaw::N1RefusesUpdates), "not checked: updates at n1, which acknowledged none"),
    ] {
        assert_eq!(summary.verdict, Verdict::Pass);
        assert!(summary.warnings[0].starts_with(warning), "{:?}", summary.warnings);
    }
}

/// Returns what the judge says about these final states of n0, n1 and so on.
fn describe(states: &[Json]) -> String {
    let entry = |(node, state): (u32, &Json)| {
        let invoked = HistoryIndex { index: node.into(), at: Time::ZERO };
        let outcome = Outcome::Ok(Response::ReadOk { state: state.clone() });
        let client = ClientId(node);
        let node = NodeId(node);
        let request = Request::Read;
        Entry { client, node, request, phase: Phase::Final, invoked, completed: invoked, outcome }
    };

    let history: Vec<_> = (0..).zip(states).map(entry).collect();
    let members = Members::all(states.len() as u32);
    let judged = Convergence::<Edit, Json>::judge(&history, &(), &RunContext::new(&members));
    judged.problems[0].text.split_once("in the end ").unwrap().1.to_owned()
}

#[test]
fn long_states_are_described_by_their_first_difference() {
    let text = "é".repeat(60);
    let list: Vec<_> = (0..40).collect();
    let reversed: Vec<_> = list.iter().rev().collect();
    let lines = [
        describe(&[json!("ab"), json!("\u{1b}\u{202e}"), json!("ab")]),
        describe(&[json!(1), json!(2), json!(3), json!(3)]),
        describe(&[json!(format!("{text}x{text}")), json!(format!("{text}{text}"))]),
        describe(&[json!(list), json!(list[1..])]),
        describe(&[json!({ "a": text, "b": list }), json!({ "a": text, "b": reversed })]),
        describe(&[json!({ "a": text, "b": 1 }), json!({ "a": text })]),
    ];

    expect_test::expect![[r#"
        n1 has "\u001b\u{202e}", but n0, n2 have "ab"
        n0 has 1, but n2, n3 have 3; there are 3 different states
        n1 has .."éééééééééééééééééééééééé".., but n0 has .."ééééééééééééxééééééééééé"..
        n1 has 39 elements without 0, but n0 has 40 elements with 0
        n0 has 0 at .b[0], but n1 has 39 at .b[0]
        n1 has nothing at .b, but n0 has 1 at .b"#]]
    .assert_eq(&lines.join("\n"));
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Rich {
    Unit,
    Pair(i32, Option<bool>),
    Nested(Box<Rich>, Vec<Rich>),
    Fields { name: String, count: NonZeroU8, value: Value, node: NodeId, table: BTreeMap<char, [u16; 2]> },
}
impl Update for Rich {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(tag = "op")]
enum Tagged {
    Clear,
}
impl Update for Tagged {}

#[test]
fn updates_are_drawn_from_their_type() {
    let rng = &mut Key::new(1, "updates").stream();
    let updates: Vec<String> = (0..100).map(|_| format!("{:?}", Rich::draw(rng))).collect();
    for part in
        ["Unit", "Pair(-4, ", "Pair(3, ", "Some(true)", "None", "Nested(Nested(", "name: \"h\"", "{'a': ["]
    {
        assert!(updates.iter().any(|update| update.contains(part)), "{part}: {updates:#?}");
    }
    let message = catch_message(|| _ = Tagged::draw(&mut Key::new(1, "updates").stream()));
    assert!(message.ends_with("implement `Update::draw` for it"), "{message}");
}
