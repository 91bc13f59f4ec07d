//! No number and no name of a node in a peer's message causes a panic.

use std::collections::VecDeque;

use rumormill::NodeId;
use rumormill::node::{Effect, Node};
use rumormill::protocol::gossip;
use rumormill::rng::{Key, Stream};
use rumormill::run::read;
use rumormill::solo::Solo;
use rumormill::time::Span;
use rumormill::workload::Workload;
use rumormill_protocols::{caspaxos, counter, flood, gossipsub, heartbeat, plumtree, push_pull, relay, swim};
use serde_json::{Value, json};
use support::few_or_many;

use super::{NODES, scenario};

fn pick<T: Copy>(stream: &mut Stream, items: &[T]) -> T {
    items[stream.below(items.len() as u64) as usize]
}

/// Returns the messages that a node sends, each with its sender and receiver.
fn sends<R, M: Clone, T, E>(from: NodeId, effects: &[Effect<R, M, T, E>]) -> Vec<(NodeId, NodeId, M)> {
    let mut messages = Vec::new();
    for effect in effects {
        if let Effect::Send(to, message) = effect {
            messages.push((from, *to, message.clone()));
        }
    }
    messages
}

/// Replaces some numbers and names of nodes with extreme ones.
fn corrupt(json: &mut Value, stream: &mut Stream) {
    const MAX_U32: u64 = u32::MAX as u64;
    match json {
        Value::Number(_) if stream.below(4) == 0 => {
            *json = pick(stream, &[0, 1, 99, MAX_U32 - 1, MAX_U32, i64::MAX as u64, u64::MAX - 1, u64::MAX])
                .into();
        }
        Value::String(text) if text.starts_with('n') && stream.below(4) == 0 => {
            *text = pick(stream, &["n0", "n1", "n99"]).to_owned();
        }
        Value::String(text) if text.parse::<Span>().is_ok() && stream.below(4) == 0 => {
            *text = pick(stream, &["0s", "1ns", "1000h"]).to_owned();
        }
        Value::Array(items) => {
            for item in items {
                corrupt(item, stream);
            }
        }
        Value::Object(fields) => {
            for field in fields.values_mut() {
                corrupt(field, stream);
            }
        }
        _ => {}
    }
}

/// Runs a cluster whose network corrupts and drops messages.
/// Asserts that nodes accept some corrupt messages, and do not panic.
fn run_with_corrupt_messages<N: Node<Workload: Workload>>(name: &str, settings: &Value) {
    let (protocol, text) = scenario(name, settings);
    let setup = read(protocol, "x", &text).unwrap().setup::<N>();
    let mut corrupted = 0;
    for seed in 0..few_or_many(10, 300) {
        let mut stream = Key::new(seed, "corrupt").stream();
        let ids: Vec<NodeId> = (0..NODES).map(NodeId).collect();
        let mut nodes: Vec<Solo<N>> =
            ids.iter().map(|id| Solo::new(setup.config.clone(), *id, NODES, seed)).collect();
        let mut in_flight = VecDeque::new();
        for (id, node) in ids.iter().zip(&mut nodes) {
            let peers: Vec<NodeId> = ids.iter().copied().filter(|peer| peer != id).collect();
            in_flight.extend(sends(*id, node.started()));
            in_flight.extend(sends(*id, &node.topology(&peers)));
        }

        for operation in setup.operations.iter().take(30) {
            let id = operation.node;
            let node = &mut nodes[operation.node.index()];
            if stream.below(15) == 0 {
                in_flight.extend(sends(id, node.crash_and_restart()));
            }

            in_flight.extend(sends(id, &node.request(operation.request.clone())));
            for (id, node) in ids.iter().zip(&mut nodes) {
                for (_, effects) in node.elapse(Span::from_millis(300)) {
                    in_flight.extend(sends(*id, &effects));
                }
            }

            // A corrupt count of hops may keep a message travelling.
            for _ in 0..200 {
                let Some((from, to, mut message)) = in_flight.pop_front() else { break };
                match stream.below(6) {
                    0 => continue,
                    1 | 2 => {
                        let mut json = serde_json::to_value(&message).unwrap();
                        corrupt(&mut json, &mut stream);
                        if let Ok(parsed) = serde_json::from_str(&json.to_string()) {
                            message = parsed;
                            corrupted += 1;
                        }
                    }
                    _ => {}
                }

                in_flight.extend(sends(to, &nodes[to.index()].message(from, message)));
            }
        }
    }

    assert!(corrupted > 50, "{name}: {corrupted}");
}

#[test]
fn corrupt_messages_cause_no_panic_in_failure_detectors() {
    run_with_corrupt_messages::<swim::Swim>("swim", &json!({}));
    run_with_corrupt_messages::<swim::Swim>(
        "swim",
        &json!({ "seeds": 1, "slowdown": 2, "confirmations": 2 }),
    );
    run_with_corrupt_messages::<heartbeat::Heartbeat>("heartbeat", &json!({ "phi": 8 }));
}

#[test]
fn corrupt_messages_cause_no_panic_in_gossip() {
    run_with_corrupt_messages::<gossip::Gossip>("gossip", &json!({}));
    run_with_corrupt_messages::<push_pull::PushPull>("push-pull", &json!({}));
    run_with_corrupt_messages::<counter::PnCounter>("pn-counter", &json!({}));
}

#[test]
fn corrupt_messages_cause_no_panic_in_overlays() {
    run_with_corrupt_messages::<flood::Flood>("flood", &json!({}));
    run_with_corrupt_messages::<plumtree::Plumtree>("plumtree", &json!({ "hyparview": { "active": 2 } }));
    run_with_corrupt_messages::<gossipsub::GossipSub>("gossipsub", &json!({ "anti_entropy": "1s" }));
}

#[test]
fn corrupt_messages_cause_no_panic_in_relay() {
    run_with_corrupt_messages::<relay::Relay>("relay", &json!({}));
}

#[test]
fn corrupt_messages_cause_no_panic_in_caspaxos() {
    run_with_corrupt_messages::<caspaxos::CasPaxos>("caspaxos", &json!({}));
}
