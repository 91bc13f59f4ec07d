//! Tests of a single node: its proposals, promises and acceptances, and its replies to clients.

use expect_test::expect;
use rumormill_node::base::hash::hash_of;
use rumormill_node::node::{Effect, EffectOf};
use rumormill_node::solo::Solo;

use super::*;

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

/// Returns n0 of three nodes.
fn node() -> Solo<CasPaxos> {
    Solo::new(Config::default(), NodeId(0), 3, 7)
}

/// Returns a key whose leader is this node.
fn key() -> Value {
    (0..).map(Value::from).find(|key| hash_of(key) % 3 == 0).unwrap()
}

fn write(value: i64) -> Request {
    Request::Write { key: key(), value: Value::from(value) }
}

fn cas(from: i64, to: i64) -> Request {
    Request::Cas { key: key(), from: Value::from(from), to: Value::from(to) }
}

/// Formats the messages to n1 and the replies to clients.
fn render(effects: &[EffectOf<CasPaxos>]) -> String {
    let line = |effect: &EffectOf<CasPaxos>| match effect {
        Effect::Send(N1, message) => Some(format!("{message:?}\n")),
        Effect::Reply(..) | Effect::Reject(..) => Some(format!("{effect:?}\n")),
        _ => None,
    };
    effects.iter().filter_map(line).collect()
}

/// Returns the ballot of the message that is sent.
fn ballot(effects: &[EffectOf<CasPaxos>]) -> Ballot {
    let ballot = |effect: &EffectOf<CasPaxos>| match effect {
        Effect::Send(_, Message::Prepare { ballot, .. }) => Some(*ballot),
        Effect::Send(_, Message::Accept(proposed)) => Some(proposed.ballot),
        _ => None,
    };
    effects.iter().find_map(ballot).expect("the node sent a proposal")
}

fn promise(ballot: Ballot, accepted: Ballot, register: &Register) -> Message {
    Message::Promise(Box::new(Promise { key: key(), ballot, accepted, register: register.clone() }))
}

/// Returns the state that is proposed to n1.
fn proposed(effects: &[EffectOf<CasPaxos>]) -> Register {
    let register = |effect: &EffectOf<CasPaxos>| match effect {
        Effect::Send(N1, Message::Accept(proposed)) => Some(proposed.register.clone()),
        _ => None,
    };
    effects.iter().find_map(register).expect("the node sent a proposal")
}

#[test]
fn a_write_is_prepared_accepted_and_acknowledged() {
    let mut node = node();
    let prepared = node.request(write(1));
    expect![[r#"
        Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
    "#]]
    .assert_eq(&render(&prepared));

    let ballot = ballot(&prepared);
    expect![[r#"
        Accept(Proposed { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 }, register: Register { value: 1, served: [Served { node: n0, life: 7591801269723121, number: 1, answers: [Changed] }] } })
    "#]].assert_eq(&render(&node.message(N1, promise(ballot, Ballot::NONE, &Register::default()))));

    let effects = node.message(N2, promise(ballot, Ballot::NONE, &Register::default()));
    assert_eq!(render(&effects), "", "a promise after the majority causes no message");
    expect![[r#"
        Reply(Call(0), WriteOk)
    "#]]
    .assert_eq(&render(&node.message(N2, Message::Accepted { key: key(), ballot })));
}

#[test]
fn requests_during_a_proposal_form_the_next_batch() {
    let mut node = node();
    let first = ballot(&node.request(write(1)));
    assert_eq!(render(&node.request(cas(1, 2))), "");
    assert_eq!(render(&node.request(cas(1, 3))), "");
    assert_eq!(render(&node.request(Request::Read { key: key() })), "");
    node.message(N1, promise(first, Ballot::NONE, &Register::default()));

    let next = node.message(N1, Message::Accepted { key: key(), ballot: first });
    let second = ballot(&next);
    let next_step = Ballot { step: 1, ..first };
    assert_eq!(second, next_step, "the promises for the first proposal also cover the second");
    expect![[r#"
        Reply(Call(1), CasOk)
        Reject(Call(2), Rejection { code: PreconditionFailed, text: "the key holds 2" })
        Reply(Call(3), ReadOk { value: 2 })
    "#]]
    .assert_eq(&render(&node.message(N1, Message::Accepted { key: key(), ballot: second })));
}

/// A proposal may be decided although a node refused it. Its requests are then not applied a second time.
#[test]
fn a_batch_proposed_twice_is_applied_once() {
    let mut node = node();
    let first = ballot(&node.request(write(1)));
    let accepted = proposed(&node.message(N1, promise(first, Ballot::NONE, &Register::default())));

    // n2 accepted the proposal, and another node has written since.
    let rival = Ballot { round: 5, node: N2, life: 3, step: 0 };
    let mut newer = accepted;
    newer.serve(&Batch { node: N2, life: 3, number: 1, asks: vec![Ask::Write(Value::from(9))] });
    for peer in [N1, N2] {
        let refused = Message::Refused { key: key(), ballot: first, promised: rival };
        assert_eq!(render(&node.message(peer, refused)), "");
    }

    let retry = node.elapse(Span::from_secs(1)).remove(0).1;
    let second = ballot(&retry);
    assert!(second.round > rival.round);
    let effects = node.message(N2, promise(second, rival, &newer));
    assert_eq!(proposed(&effects), newer, "the batch is not applied a second time");
    expect![[r#"
        Reply(Call(0), WriteOk)
    "#]]
    .assert_eq(&render(&node.message(N2, Message::Accepted { key: key(), ballot: second })));
}

#[test]
fn requests_time_out_without_a_majority() {
    let mut node = node();
    node.request(write(1));
    let fired = node.elapse(Span::from_secs(10));
    let output: String =
        fired.iter().map(|(timer, effects)| format!("{timer:?}: {}", render(effects))).collect();
    expect![[r#"
        Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        Submit(0): Submit(Submitted { key: 3, batch: Batch { node: n0, life: 7591801269723121, number: 1, asks: [Write(1)] } })
        Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        Submit(0): Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        Propose(0): Prepare { key: 3, ballot: Ballot { round: 1, node: n0, life: 7591801269723121, step: 0 } }
        GiveUp(0): Reject(Call(0), Rejection { code: Timeout, text: "no majority answered in time; it may have happened" })
        Leave(0): "#]].assert_eq(&output);
}

#[test]
fn promises_outlive_a_crash() {
    let mut node = node();
    let [low, high] = [2, 3].map(|round| Ballot { round, node: N1, life: 5, step: 0 });
    assert!(render(&node.message(N1, Message::Prepare { key: key(), ballot: high })).starts_with("Promise"));
    node.crash_and_restart();
    expect![[r#"
        Refused { key: 3, ballot: Ballot { round: 2, node: n1, life: 5, step: 0 }, promised: Ballot { round: 3, node: n1, life: 5, step: 0 } }
    "#]].assert_eq(&render(&node.message(N1, Message::Prepare { key: key(), ballot: low })));

    let proposed = Proposed { key: key(), ballot: low, register: Register::default() };
    expect![[r#"
        Refused { key: 3, ballot: Ballot { round: 2, node: n1, life: 5, step: 0 }, promised: Ballot { round: 3, node: n1, life: 5, step: 0 } }
    "#]].assert_eq(&render(&node.message(N1, Message::Accept(Box::new(proposed)))));
}

#[test]
fn requests_go_to_the_next_leader_after_a_timeout() {
    let mut node = node();
    // n1 is the leader of this key.
    let key = (0..).map(Value::from).find(|key| hash_of(key) % 3 == 1).unwrap();
    expect![[r#"
        Submit(Submitted { key: 2, batch: Batch { node: n0, life: 7591801269723121, number: 1, asks: [Read] } })
    "#]].assert_eq(&render(&node.request(Request::Read { key: key.clone() })));

    let fired = node.elapse(Span::from_millis(1_500));
    let is_submit_to_n2 =
        |effect: &EffectOf<CasPaxos>| matches!(effect, Effect::Send(N2, Message::Submit(_)));
    assert!(fired.iter().flat_map(|(_, effects)| effects).any(is_submit_to_n2), "{fired:?}");

    let served = |number| Message::Served {
        key: key.clone(),
        number,
        life: node.node().incarnation,
        answers: vec![Answer::Holds(Value::from(5))],
    };

    let [right, wrong] = [1, 2].map(served);
    assert_eq!(node.message(N1, wrong), []);
    expect![[r#"
        Reply(Call(0), ReadOk { value: 5 })
    "#]]
    .assert_eq(&render(&node.message(N1, right.clone())));

    assert_eq!(node.message(N2, right), [], "a second answer to the request is ignored");
}
