//! The rows of nodes in Rust come from the causes of a failure, and say what each step has changed.

use expect_test::expect;
use rumormill::node::{Call, Context, Invariants, Node};
use rumormill::run::{of, read};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_search::passing_runs::run_with_timeline;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

const PRIMARY: NodeId = NodeId(0);
const BEAT: Span = Span::from_millis(50);

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Register {
    version: u32,
    value: Option<Value>,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Message {
    Copy(Register),
    Beat { round: u32 },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct Config {
    /// The round in which n1 breaks the invariant.
    breaks_in: Option<u32>,
}

/// One register, which is written at n0. The others wrongly take each copy, even an older one.
pub(super) struct Follower {
    register: Register,
    round: u32,
    is_broken: bool,
}

impl Node for Follower {
    type Config = Config;
    type Workload = LinKv;
    type Message = Message;
    type Timer = ();
    type Durable = Register;

    fn start(_: &Config, register: Register, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), BEAT);
        Follower { register, round: 0, is_broken: false }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match (request, self.register.value.clone()) {
            (Request::Write { value, .. }, _) if ctx.me() == PRIMARY => {
                self.register = Register { version: self.register.version + 1, value: Some(value) };
                for peer in ctx.peers() {
                    ctx.send(peer, Message::Copy(self.register.clone()));
                }
                ctx.reply(call, Response::WriteOk);
            }
            (Request::Read { .. }, Some(value)) => ctx.reply(call, Response::ReadOk { value }),
            _ => ctx.reject(call, rumormill::node::ErrorCode::TemporarilyUnavailable, ""),
        }
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Self>) {
        if let Message::Copy(register) = message {
            self.register = register;
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.round += 1;
        self.is_broken = ctx.me() == NodeId(1) && ctx.config().breaks_in == Some(self.round);
        for peer in ctx.peers() {
            ctx.send(peer, Message::Beat { round: self.round });
        }
        ctx.set_timer((), BEAT);
    }

    fn durable(&self) -> &Register {
        &self.register
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("intact", |view| view.nodes().all(|(_, node)| !node.is_broken))
    }
}

/// Returns the timeline and the focus of a failing scenario with these keys.
fn fail(keys: &Json) -> (Timeline, Focus) {
    let mut scenario = json!({
        "name": "causes", "nodes": 3, "protocol": { "follower": {} }, "operations": [], "settle": "1s",
        "network": { "latency": { "constant": "10ms" } }, "workload": { "lin-kv": { "time_limit": "200s" } },
    });
    scenario.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());

    let scenario = read(of::<Follower>(), "a test's scenario", &scenario.to_string()).unwrap();
    let summary = of::<Follower>().run(&scenario, None, None);
    let focus = Focus::new(summary.evidence(), &summary.problems);
    let mut timeline = Timeline::focused(&focus);
    assert_eq!(run_with_timeline(of::<Follower>(), &scenario, &mut timeline).digest, summary.digest);
    (timeline, focus)
}

fn draw(keys: &Json) -> String {
    let (timeline, focus) = fail(keys);
    // `expect!` removes the common indentation of all lines. A first line without indentation prevents that.
    format!(".\n{}", draw_diagram(&timeline, &focus, DiagramStyle::default()))
}

/// Returns the keys for two writes from this second on, of which the first is slow on its way to n2, and a
/// read.
fn with_late_copy(second: u32) -> Json {
    let at = |millis: u32| format!("{}ms", 1_000 * second + millis);
    let write = |millis, value| json!({ "at": at(millis), "node": "n0", "request": { "type": "write", "key": 0, "value": value } });
    let link = json!({ "from": ["n0"], "to": ["n2"], "latency": { "constant": "500ms" } });
    json!({
        "operations": [write(10, 7), write(210, 8), { "at": at(2_010), "node": "n2", "request": { "type": "read", "key": 0 } }],
        "faults": [{ "at": at(5), "for": "10ms", "fault": { "link": link } }],
        "workload": { "lin-kv": { "time_limit": at(3_000) } },
    })
}

#[test]
fn an_overtaken_message_is_shown_with_what_it_takes_back_and_heartbeats_are_not() {
    expect![[r#"
        .
                   n0  n1  n2
          1.005 s  │   │   │  messages from n0 to n2 take about 500ms
          1.010 s  ●   │   │  write key 0 = 7 → ok  ⇒ value null → 7, version 0 → 1
          1.015 s  │   │   │  the network heals
          1.020 s  ├──▶│   │  copy version 1, value 7  ⇒ value null → 7, version 0 → 1
          1.210 s  ●   │   │  write key 0 = 8 → ok  ⇒ value 7 → 8, version 1 → 2
          1.220 s  ├──▶│──▶│  copy version 2, value 8
                   │   │   │    ⇒ n1: value 7 → 8, version 1 → 2; n2: value null → 8, version 0 → 2
          1.510 s  ├──────▶│  copy version 1, value 7  (overtaken, sent at 1.010 s)
                   │   │   │    ⇒ value 8 → 7, version 2 → 1
          3.010 s  │   │   ●  read key 0 → 7  ✗
                   not shown: 360 messages, 180 timers
    "#]]
    .assert_eq(&draw(&with_late_copy(1)));
}

#[test]
fn a_long_run_shows_the_same_cause() {
    let text = draw(&with_late_copy(180));
    assert!(text.contains("overtaken") && text.contains("version 2 → 1") && !text.contains("beat"), "{text}");
}

#[test]
fn the_mark_of_an_invariant_stands_at_the_node_whose_handler_has_run() {
    let text = draw(&json!({ "nodes": 2, "protocol": { "follower": { "breaks_in": 1 } } }));
    expect![[r#"
        .
                   n0     n1
          0.050 s  │      ◦  timer
                   │      ◦  invariant broken  ✗
                   not shown: 2 messages, 1 timer
    "#]]
    .assert_eq(&text);
}

#[test]
fn a_message_is_tied_to_its_own_handler_among_several_in_one_instant() {
    let write = |client: u32| json!({ "at": "1010ms", "client": client, "node": "n0", "request": { "type": "write", "key": 0, "value": 10 + client } });
    let keys = json!({ "nodes": 2, "operations": [write(0), write(1)], "protocol": { "follower": { "breaks_in": 30 } } });
    let (timeline, _) = fail(&keys);
    let steps = timeline.link_steps(rumormill::time::Time::MAX);

    for value in ["value 10", "value 11"] {
        let copy =
            steps.iter().find(|step| step.text.starts_with("copy") && step.text.contains(value)).unwrap();
        let sender = &steps[copy.causes[0].0];
        assert!(sender.text.starts_with(&format!("request write key 0, {value}")), "{copy:?}\n{sender:?}");
    }
}
