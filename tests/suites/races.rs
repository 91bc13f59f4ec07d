//! In the profile "maelstrom" other events can happen between any two messages, as in real time.

use std::collections::BTreeMap;

use rumormill::NodeId;
use rumormill::Value;
use rumormill::node::{Call, Context, Node};
use rumormill::workload::Verdict;
use rumormill::workload::txn::register::Registers;
use rumormill::workload::txn::step::Step;
use rumormill::workload::txn::{Request, Response, RwRegister};
use serde::{Deserialize, Serialize};
use support::{TRACING, Workspace, few_or_many, root, run_text, skip_without};

/// A node with registers, which sends each write to all others.
struct Replicator {
    registers: BTreeMap<Value, Value>,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Written { writes: Vec<(Value, Value)> },
}

/// Whether all writes of a transaction are sent in one message.
/// If each is sent alone, a client may read a value that the transaction has overwritten (Adya's G1b).
#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Config {
    whole: bool,
}

impl Node for Replicator {
    type Config = Config;
    type Workload = RwRegister;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), _: &mut Context<'_, Replicator>) -> Replicator {
        Replicator { registers: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request<Registers>, call: Call, ctx: &mut Context<'_, Replicator>) {
        let Request::Txn { mut txn } = request;
        let mut writes = Vec::new();
        for step in &mut txn {
            match step {
                Step::Read { key, seen } => *seen = self.registers.get(key).cloned(),
                Step::Write { key, value } => {
                    self.registers.insert(key.clone(), value.clone());
                    writes.push((key.clone(), value.clone()));
                }
            }
        }

        let messages =
            if ctx.config().whole { vec![writes] } else { writes.into_iter().map(|it| vec![it]).collect() };
        let me = ctx.me();
        for node in ctx.nodes().iter().filter(|node| *node != me).collect::<Vec<_>>() {
            for writes in &messages {
                ctx.send(node, Message::Written { writes: writes.clone() });
            }
        }

        ctx.reply(call, Response::TxnOk { txn });
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Replicator>) {
        let Message::Written { writes } = message;
        self.registers.extend(writes);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Replicator>) {}
}

#[test]
fn reads_can_see_half_a_transaction_if_writes_are_sent_one_by_one() {
    let run = |seed: u64, nodes: u32, whole: bool, profile: &str| {
        let text = format!(
            r#"{{ "name": "halves", "seed": {seed}, "nodes": {nodes}, "protocol": {{ "teller": {{ "whole": {whole} }} }},
                  "profile": "{profile}", "concurrency": {}, "settle": "0s",
                  "workload": {{ "txn-rw-register": {{ "rate": 1000, "time_limit": "5s", "consistency_models": ["read-committed"] }} }} }}"#,
            4 * nodes
        );
        run_text::<Replicator>(&text)
    };
    for nodes in [2, 5] {
        for seed in 0..few_or_many(3, 20) {
            let halves = run(seed, nodes, false, "maelstrom");
            let whole = run(seed, nodes, true, "maelstrom");
            let kind = halves.problems.first().map(|problem| problem.kind.as_ref());
            assert_eq!(kind, Some("G1b"), "{nodes} nodes, seed {seed}: {:?}", halves.rows);
            assert_eq!(whole.verdict, Verdict::Pass, "{nodes} nodes, seed {seed}: {:?}", whole.problems);
        }
        // In the ideal profile all messages of a handler arrive at the same time, if their latency is the
        // same.
        assert_eq!(run(0, nodes, false, "ideal").verdict, Verdict::Pass);
    }
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn external_programs_show_the_race_in_virtual_time() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let node = root().join("tests/fixtures/registers.py").display().to_string();
    for (how, code) in [("halves", 1), ("whole", 0)] {
        let test = ["test", "-w", "txn-rw-register", "--bin", &node, "--virtual", "--node-count", "2"];
        let load = ["--rate", "1000", "--concurrency", "4n", "--time-limit", "1", "--seeds", "0..2"];
        let rest = ["--consistency-models", "read-committed", "--", how];
        let output = Workspace::new().run_verbose(test.into_iter().chain(load).chain(rest));
        assert!(output.code == code && (code == 0 || output.contains("G1b")), "{how}: {output:?}");
    }
}
