//! Tests of a single node with a correct lin-kv.

use rumormill_engine::node::service::Services;
use rumormill_engine::workload::txn::append::Lists;
use rumormill_node::node::{Effect, EffectOf};
use rumormill_node::rng::Key;
use rumormill_node::solo::Solo;

use super::*;

type Node = Solo<Logger<Lists>>;

fn request(txn: &str) -> Request<Lists> {
    Request::Txn { txn: serde_json::from_str(txn).unwrap() }
}

fn job(node: u32, number: u64, txn: &str) -> Job<Lists> {
    Job { node: NodeId(node), life: 7, number, txn: serde_json::from_str(txn).unwrap() }
}

/// A lin-kv store that records the node's requests as text.
#[derive(Default)]
struct FakeKv(Services);

impl FakeKv {
    /// Answers requests of the node until it sends no more.
    /// Returns all requests and the node's other effects as text.
    fn serve(&mut self, node: &mut Node, effects: Vec<EffectOf<Logger<Lists>>>) -> Vec<String> {
        let mut trace = Vec::new();
        let mut effects = std::collections::VecDeque::from(effects);
        while let Some(effect) = effects.pop_front() {
            match effect {
                Effect::Ask(service, id, ask) => {
                    trace.push(match &*ask {
                        Ask::Read { key } => format!("read {key}"),
                        Ask::Cas { key, .. } => format!("create {key}"),
                        other => panic!("{other:?}"),
                    });

                    let mut rng = Key::new(1, "chance").stream();
                    let answer = self.0.ask(service, 0, &ask, &mut rng).unwrap();
                    effects.extend(node.answer(id, answer));
                }
                Effect::Reply(_, Response::TxnOk { txn }) => {
                    trace.push(format!("answer {}", serde_json::to_string(&txn).unwrap()));
                }
                Effect::Send(to, Message::Hand { jobs }) => {
                    trace.push(format!("hand {} to {to}", jobs.len()))
                }
                Effect::Send(to, Message::Done { jobs }) => {
                    trace.push(format!("tell {to} of {}", jobs.len()))
                }
                Effect::SetTimer(..) | Effect::CancelTimer(_) => {}
                other => panic!("{other:?}"),
            }
        }
        trace
    }

    fn run_txn(&mut self, node: &mut Node, txn: &str) -> Vec<String> {
        let effects = node.request(request(txn));
        self.serve(node, effects)
    }
}

fn node(me: u32) -> Node {
    Solo::new(Config::default(), NodeId(me), 3, 7)
}

#[test]
fn a_transaction_that_fits_into_no_entry_is_rejected() {
    let long = format!("\"{}\"", "x".repeat(600_000));
    let deep = format!("{}{}", "[".repeat(98), "]".repeat(98));
    for txn in [format!(r#"[["append",1,{long}],["append",2,{long}]]"#), format!(r#"[["append",1,{deep}]]"#)]
    {
        let mut kv = FakeKv::default();
        let mut n0 = node(0);
        let effects = n0.request(request(&txn));
        assert!(matches!(
            effects[..],
            [Effect::Reject(_, Rejection { code: ErrorCode::MalformedRequest, .. })]
        ));

        let effects = n0.message(NodeId(1), Message::Hand { jobs: vec![job(1, 0, &txn)] });
        assert_eq!(kv.serve(&mut n0, effects), ["create 0"]);
        assert_eq!(kv.run_txn(&mut n0, r#"[["r",1,null]]"#), ["create 1", r#"answer [["r",1,null]]"#]);
    }
}

#[test]
fn transactions_that_do_not_fit_into_one_entry_get_several() {
    let mut kv = FakeKv::default();
    let mut n0 = node(0);
    let txn = format!(r#"[["append",1,"{}"]]"#, "x".repeat(600_000));
    let effects = n0.message(NodeId(1), Message::Hand { jobs: vec![job(1, 0, &txn), job(1, 1, &txn)] });
    let mut trace = kv.serve(&mut n0, effects);
    trace.sort();
    assert_eq!(trace, ["create 0", "create 1", "tell n1 of 1", "tell n1 of 1"]);
}

#[test]
fn the_node_that_creates_an_entry_becomes_the_leader() {
    let mut kv = FakeKv::default();
    let mut n0 = node(0);
    let mut n1 = node(1);
    let trace = kv.run_txn(&mut n0, r#"[["append", 1, 1], ["r", 1, null]]"#);
    assert_eq!(trace, ["create 0", r#"answer [["append",1,1],["r",1,[1]]]"#]);

    // The second node fails to create entry 0, reads which node created it, and sends its transactions to
    // that node.
    let trace = kv.run_txn(&mut n1, r#"[["append", 1, 2]]"#);
    assert_eq!(trace, ["create 0", "read 0", "read 1", "hand 1 to n0"]);
    assert_eq!(kv.run_txn(&mut n1, r#"[["r", 1, null]]"#), ["hand 1 to n0"]);
    let submit =
        Message::Hand { jobs: vec![job(1, 0, r#"[["append", 1, 2]]"#), job(1, 1, r#"[["r", 1, null]]"#)] };
    let effects = n0.message(NodeId(1), submit.clone());
    assert_eq!(kv.serve(&mut n0, effects), ["create 1", "tell n1 of 2"]);

    // A duplicated message is executed once.
    let effects = n0.message(NodeId(1), submit);
    assert_eq!(kv.serve(&mut n0, effects), Vec::<String>::new());
    assert_eq!(kv.run_txn(&mut n0, r#"[["r", 1, null]]"#), ["create 2", r#"answer [["r",1,[1,2]]]"#]);
}

#[test]
fn after_a_timeout_a_node_catches_up_and_appends_itself() {
    let mut kv = FakeKv::default();
    let mut n0 = node(0);
    let mut n1 = node(1);
    kv.run_txn(&mut n0, r#"[["append", 1, 1]]"#);
    kv.run_txn(&mut n1, r#"[["append", 1, 2]]"#);
    for value in 3..9 {
        kv.run_txn(&mut n0, &format!(r#"[["append", 1, {value}]]"#));
    }

    let fired = n1.elapse(Span::from_secs(1));
    let effects = fired.into_iter().flat_map(|(_, effects)| effects).collect();
    let trace = kv.serve(&mut n1, effects);
    let reads: Vec<String> = (1..=14).map(|index| format!("read {index}")).collect();

    // The node reads two entries, then four, then eight, some of which do not exist.
    assert_eq!(trace[0], "create 1");
    assert_eq!(trace[1..15], reads);
    assert_eq!(trace[15..], ["create 7", r#"answer [["append",1,2]]"#]);
    let expected = ["create 8", r#"answer [["r",1,[1,3,4,5,6,7,8,2]]]"#];
    assert_eq!(kv.run_txn(&mut n1, r#"[["r", 1, null]]"#), expected);
}

#[test]
fn a_restarted_node_replays_the_log_and_ignores_stale_results() {
    let mut kv = FakeKv::default();
    let mut n0 = node(0);
    kv.run_txn(&mut n0, r#"[["append", 1, 1]]"#);
    n0.wipe_and_restart();

    let trace = kv.run_txn(&mut n0, r#"[["r", 1, null]]"#);
    assert_eq!(trace, ["create 0", "read 0", "read 1", "create 1", r#"answer [["r",1,[1]]]"#]);
    let effects = n0.request(request(r#"[["r", 2, null]]"#));
    let stale = Message::Done { jobs: vec![job(0, 1, r#"[["r", 2, [9]]]"#)] };
    assert_eq!(n0.message(NodeId(1), stale), []);
    assert_eq!(kv.serve(&mut n0, effects), ["create 2", r#"answer [["r",2,null]]"#]);
}

#[test]
fn a_node_that_loses_every_race_writes_beyond_the_end_of_the_log() {
    let mut kv = FakeKv::default();
    let mut n0 = node(0);
    let mut n1 = node(1);
    kv.run_txn(&mut n0, r#"[["append", 1, 1]]"#);
    kv.run_txn(&mut n1, r#"[["append", 1, 2]]"#);

    let mut effects: Vec<_> =
        n1.elapse(Span::from_secs(1)).into_iter().flat_map(|(_, batch)| batch).collect();
    let mut attempts = Vec::new();

    // The leader appends another entry before each reply to the slower node.
    for value in 3..40 {
        let Some(Effect::Ask(service, id, ask)) = effects.pop() else { break };
        kv.run_txn(&mut n0, &format!(r#"[["append", 1, {value}]]"#));
        let mut answer = |ask: &Ask| kv.0.ask(service, 1, ask, &mut Key::new(1, "x").stream()).unwrap();
        let result = answer(&ask);
        if let Ask::Cas { key, .. } = &*ask {
            attempts.push((key.to_string(), result.is_ok()));
        }

        let mut next_effects = n1.answer(id, result);
        for effect in std::mem::take(&mut effects) {
            let Effect::Ask(_, id, ask) = effect else { continue };
            next_effects.extend(n1.answer(id, answer(&ask)));
        }

        effects = next_effects;
        effects.retain(|effect| matches!(effect, Effect::Ask(..)));
    }

    assert!(attempts.iter().any(|(_, created)| *created), "{attempts:?}");
    let read = kv.run_txn(&mut n0, r#"[["r", 1, null]]"#);
    let executions = read.last().unwrap().matches(",2,").count();
    assert_eq!(executions, 1, "the transaction was executed exactly once: {read:?}");
}
