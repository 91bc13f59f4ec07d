//! A node has the same effects in the simulator and when it is served, with and without roles.

use rumormill::node::{Call, Context, ErrorCode, Node, Role, Roles};
use rumormill::run::{of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::solo::Solo;
use rumormill::time::{Span, Time};
use rumormill::wire::Payload;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_node::stdio::Stdio;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::choose_size;

const PLAIN: u8 = 0;
const LEADER: u8 = 1;
const WORKER: u8 = 2;

type Team = Roles<Mixer<LEADER>, Mixer<WORKER>>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    State { sender: String, hash: u32 },
}

/// Hashes all that its handlers can see, and lets the hash choose its effects.
struct Mixer<const KIND: u8> {
    hash: u32,
    /// The number of handlers that may still send or set timers, so that the run ends.
    fuel: u32,
}

impl<const KIND: u8> Mixer<KIND> {
    fn mix(&mut self, input: &str, ctx: &mut Context<'_, Self>) {
        let peers: Vec<_> = ctx.peers().collect();
        let seen = format!("{KIND} {input} {} {:?} {peers:?}", ctx.me(), ctx.now().as_nanos());
        for byte in seen.bytes() {
            self.hash = (self.hash ^ u32::from(byte)).wrapping_mul(16_777_619);
        }

        if self.fuel == 0 {
            return;
        }

        self.fuel -= 1;

        let [choice, timer, peer, _] = self.hash.to_be_bytes();
        let message = Message::State { sender: ctx.me().to_string(), hash: self.hash };
        match choice % 4 {
            0 => ctx.cancel_timer(timer % 3),
            1 => ctx.send(peers[usize::from(peer) % peers.len()], message),
            2 => {
                for peer in &peers {
                    ctx.send(*peer, message.clone());
                }
            }
            _ => ctx.set_timer(timer % 3, Span::ZERO),
        }

        ctx.set_timer(peer % 3, Span::from_nanos(u64::from(self.hash % 100_000_000)));
    }
}

impl<const KIND: u8> Node for Mixer<KIND> {
    type Workload = Echo;
    type Config = ();
    type Message = Message;
    type Timer = u8;
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        let mut node = Mixer { hash: 0, fuel: 30 };
        node.mix("start", ctx);
        node
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.mix(&format!("{request:?}"), ctx);
        if self.hash.is_multiple_of(5) {
            ctx.reject(call, ErrorCode::TemporarilyUnavailable, "busy");
        } else {
            ctx.reply(call, Response::EchoOk { echo: Value::from(i64::from(self.hash)) });
        }
    }
    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let Message::State { sender, .. } = &message;
        assert_eq!(sender.parse(), Ok(from));
        self.mix(&format!("{from} {message:?}"), ctx);
    }
    fn on_timer(&mut self, timer: u8, ctx: &mut Context<'_, Self>) {
        self.mix(&format!("timer {timer}"), ctx);
        ctx.note(format_args!("{} has a timer", ctx.me()));
    }
}

impl<const KIND: u8> Role for Mixer<KIND> {
    const NAME: &'static str = if KIND == LEADER { "coordinator" } else { "worker" };
    const HAS_CLIENTS: bool = KIND != LEADER;
}

/// A line that a node gets or writes.
#[derive(Clone, Debug, PartialEq)]
struct Line {
    at: Time,
    node: NodeId,
    /// `None` for a client.
    peer: Option<NodeId>,
    body: Json,
}

#[derive(Default)]
struct Lines {
    inputs: Vec<Line>,
    outputs: Vec<Line>,
}

impl Observer for Lines {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        let parse = |payload: &dyn Payload| serde_json::from_str::<Json>(&payload.body()).unwrap();
        match *event {
            TraceEvent::Invoke(_, _, node, request, _) => {
                self.inputs.push(Line { at, node, peer: None, body: parse(request) });
            }
            TraceEvent::Response(_, _, node, response) => {
                let body =
                    response.map_or_else(|_| json!({ "type": "error", "code": 11, "text": "busy" }), parse);
                self.outputs.push(Line { at, node, peer: None, body });
            }
            TraceEvent::Deliver(envelope, message) => {
                let body = parse(message);
                self.inputs.push(Line {
                    at,
                    node: envelope.dst,
                    peer: Some(envelope.src),
                    body: body.clone(),
                });

                self.outputs.push(Line {
                    at: envelope.sent,
                    node: envelope.src,
                    peer: Some(envelope.dst),
                    body,
                });
            }
            _ => {}
        }
    }
}

/// Passes a line to a served node.
fn send(host: &mut Stdio, src: &str, mut body: Json, at: Time) {
    body["msg_id"] = json!(1);
    host.line(json!({ "src": src, "dest": "any", "body": body }).to_string().as_bytes(), at);
}

/// Returns a served node and its answer to `init`.
fn init<N: Node<Config = ()>>(name: &str, names: &[&str]) -> (Stdio, String) {
    let mut host = Stdio::new::<N>((), 0);
    send(&mut host, "c0", json!({ "type": "init", "node_id": name, "node_ids": names }), Time::ZERO);
    let answer = String::from_utf8(host.take_output().lines).unwrap();
    (host, answer)
}

/// Serves a node with the inputs that it had in the simulator, and returns its output.
fn serve<N: Node<Config = ()>>(node: NodeId, names: &[&str], inputs: &[Line]) -> Vec<Line> {
    let name = names[node.index()];
    let (mut host, _) = init::<N>(name, names);
    let mut outputs = Vec::new();
    let mut take_output = |host: &mut Stdio, at| {
        for text in String::from_utf8(host.take_output().lines).unwrap().lines() {
            let mut line: Json = serde_json::from_str(text).unwrap();
            let peer = names.iter().position(|name| line["dest"] == *name).map(|index| NodeId(index as u32));
            line["body"].as_object_mut().unwrap().retain(|key, _| key != "msg_id" && key != "in_reply_to");
            outputs.push(Line { at, node, peer, body: line["body"].take() });
        }
    };

    send(&mut host, "c0", json!({ "type": "topology", "topology": { name: names } }), Time::ZERO);
    take_output(&mut host, Time::ZERO);
    let mut inputs = inputs.iter().filter(|input| input.node == node).peekable();
    loop {
        let timer = host.next_timer();
        if let Some(input) = inputs.next_if(|input| timer.is_none_or(|due| input.at < due)) {
            let src = input.peer.map_or("c1", |peer| names[peer.index()]);
            send(&mut host, src, input.body.clone(), input.at);
            take_output(&mut host, input.at);
        } else if let Some(due) = timer {
            host.fire(due);
            take_output(&mut host, due);
        } else {
            break;
        }
    }

    outputs.retain(|line| line.body["type"] != "topology_ok");
    outputs
}

fn assert_hosts_agree<N: Node<Config = (), Workload = Echo>>(names: &[&str]) {
    for seed in 0..choose_size(5, 50, 500) {
        // With random latencies, no two inputs of a node have the same instant.
        let scenario = json!({
            "name": "x", "seed": seed, "nodes": names.len(), "protocol": { "mixer": {} },
            "network": { "latency": { "exponential": { "mean": "20ms" } } }, "settle": "10s",
            "workload": { "echo": { "rate": 30.0, "time_limit": "1s" } }
        });

        let mut simulated = Lines::default();
        of::<N>().run(&read(of::<N>(), "x", &scenario.to_string()).unwrap(), None, Some(&mut simulated));
        assert!(simulated.outputs.len() > 50, "{:?}", simulated.outputs);

        let mut served = Vec::new();
        for node in (0..names.len() as u32).map(NodeId) {
            served.extend(serve::<N>(node, names, &simulated.inputs));
        }

        for lines in [&mut simulated.outputs, &mut served] {
            lines.sort_by_cached_key(|line| (line.at, line.node, line.peer, line.body.to_string()));
        }

        for (simulated, served) in simulated.outputs.iter().zip(&served) {
            assert_eq!(simulated, served, "seed {seed}");
        }

        assert_eq!(simulated.outputs.len(), served.len(), "seed {seed}");
    }
}

#[test]
fn both_hosts_give_the_same_effects() {
    assert_hosts_agree::<Mixer<PLAIN>>(&["n1", "n2", "n3"]);
}

#[test]
fn both_hosts_give_the_same_effects_with_roles() {
    assert_hosts_agree::<Team>(&["n0", "n1", "n2"]);
    assert_hosts_agree::<Team>(&["coordinator0", "worker0", "worker1", "worker2"]);
}

#[test]
fn a_served_node_without_input_starts_after_a_second() {
    let (mut host, _) = init::<Team>("n0", &["n0", "n1"]);
    assert_eq!(host.next_timer(), Some(Time::ZERO + Span::from_secs(1)));
    let mut output = Vec::new();
    while let Some(due) = host.next_timer() {
        host.fire(due);
        output.extend(host.take_output().lines);
    }
    assert!(String::from_utf8(output).unwrap().contains(r#""sender": "coordinator0""#));
}

#[test]
fn a_name_never_gets_another_role() {
    let accepted = [
        ["coordinator0", "worker1", "worker2"],
        ["eu-coordinator", "Worker-b", "worker_a"],
        ["boss", "worker1", "worker2"],
        ["a", "coworker", "networker"],
    ];

    for names in accepted {
        for name in names {
            let (host, answer) = init::<Team>(name, &names);
            let is_leader = host.node::<Team>().expect(&answer).as_role::<Mixer<LEADER>>().is_some();
            assert_eq!(is_leader, name == names[0], "{name}");
        }
    }

    let refused = [
        ["worker0", "worker1", "worker2"],
        ["coordinator0", "coordinator1", "worker0"],
        ["the-first-node", "worker1", "worker2"],
    ];

    for names in refused {
        let (host, answer) = init::<Team>(names[2], &names);
        assert!(host.node::<Team>().is_none() && answer.contains("would get the role"), "{answer}");
    }
}

#[test]
fn the_names_of_roles_parse_only_while_a_host_shows_them() {
    let mut solo = Solo::<Team>::new((), NodeId(1), 2, 0);
    solo.message(NodeId(0), Message::State { sender: "coordinator0".to_owned(), hash: 0 });
    solo.elapse(Span::from_secs(1));
    assert_eq!(solo.notes()[0].text, "worker0 has a timer");
    drop(solo);
    assert!("coordinator0".parse::<NodeId>().is_err());
}

/// The message of the failure has the type as this file writes it below.
#[test]
fn a_printed_test_names_roles_by_their_paths() {
    let scenario = r#"{ "name": "x", "nodes": 2, "protocol": { "team": {} },
        "workload": { "echo": { "rate": 5.0, "time_limit": "1s" } } }"#;
    let failure = std::panic::catch_unwind(|| {
        rumormill::run::assert_seeds_pass::<
            rumormill::node::Roles<crate::hosts::Mixer<1>, crate::hosts::Mixer<2>>,
        >(scenario, 0..1);
    });
    let message = failure.unwrap_err().downcast::<String>().unwrap();
    let call = "assert_fixed::<rumormill::node::Roles<crate::hosts::Mixer<1>, crate::hosts::Mixer<2>>>(";
    assert!(message.contains(call), "{message}");
}
