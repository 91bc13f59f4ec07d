//! A broadcast node that syncs, and scenarios in which it is slow.
//! It keeps a trace of its own, because observers do not see the wait of a run.

use std::cell::RefCell;

use rumormill::cluster::secs;
use rumormill::prelude::*;
use rumormill::rng::Key;
use rumormill::run::Summary;
use rumormill::workload::broadcast::{Broadcast, Event, Request, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::run_text;

#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
pub(super) enum Style {
    /// It blocks in a sync for each value.
    #[default]
    Blocking,
    /// The same, without any events.
    WithoutEvents,
    /// It syncs in the background, and shows only values that are on disk.
    Background,
    /// n1 forgets its values after two seconds.
    Forgetful,
    /// n1 ignores all messages.
    Deaf,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Step {
    Got(i64),
    Forgot(i64),
    Read,
}

#[derive(Debug)]
pub(super) struct TraceEntry {
    pub(super) at: Time,
    pub(super) node: NodeId,
    pub(super) step: Step,
}

thread_local! {
    static TRACE: RefCell<Vec<TraceEntry>> = RefCell::default();
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Tell { value: i64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Synced(i64),
    Forget,
}

/// Sends each value once to all peers, so it comes to rest.
#[derive(Default)]
struct SetNode {
    shown: Vec<i64>,
}

fn record(step: Step, ctx: &Context<'_, SetNode>) {
    TRACE.with_borrow_mut(|trace| trace.push(TraceEntry { at: ctx.now(), node: ctx.me(), step }));
}

impl SetNode {
    fn learn(&mut self, value: i64, ctx: &mut Context<'_, Self>) {
        record(Step::Got(value), ctx);
        if *ctx.config() != Style::WithoutEvents {
            ctx.emit(Event::Delivered { value: value.into(), hops: 0 });
        }

        if *ctx.config() == Style::Background {
            ctx.start_sync(&(), Timer::Synced(value));
        } else {
            self.shown.push(value);
            ctx.sync(&());
        }
    }
}

impl Node for SetNode {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Broadcast;
    type Config = Style;
    type Message = Message;
    type Timer = Timer;
    type Durable = ();

    fn start(style: &Style, (): (), ctx: &mut Context<'_, Self>) -> Self {
        if *style == Style::Forgetful && ctx.me() == NodeId(1) {
            ctx.set_timer(Timer::Forget, secs(2));
        }
        SetNode::default()
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if let Request::Broadcast { message } = request {
            let value = message.read().unwrap();
            for peer in ctx.peers() {
                ctx.send(peer, Message::Tell { value });
            }
            self.learn(value, ctx);
            ctx.reply(call, Response::BroadcastOk);
        } else {
            record(Step::Read, ctx);
            let messages = self.shown.iter().copied().map(Value::from).collect();
            ctx.reply(call, Response::ReadOk { messages });
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Tell { value }: Message, ctx: &mut Context<'_, Self>) {
        if *ctx.config() != Style::Deaf || ctx.me() != NodeId(1) {
            self.learn(value, ctx);
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Synced(value) => self.shown.push(value),
            Timer::Forget => {
                for value in self.shown.drain(..) {
                    record(Step::Forgot(value), ctx);
                }
            }
        }
    }

    fn durable(&self) -> &() {
        &()
    }
}

/// Draws a scenario without faults, whose disks and links may take seconds. Half of them choose `settle`.
pub(super) fn draw_slow_scenario(workload: &str, seed: u64) -> Json {
    let mut stream = Key::new(seed, "slow").stream();
    let nodes = if workload == "channel" { 2 } else { 2 + stream.below(2) };
    let mut scenario = json!({
        "name": "slow", "seed": seed, "nodes": nodes, "protocol": { "node": {} },
        "workload": { workload: { "rate": 10, "time_limit": "1s" } },
        "disk": { "sync": stream.pick_one(&["1ms", "300ms", "1s", "3s"]) },
        "network": {
            "latency": { "uniform": { "min": "0s", "max": stream.pick_one(&["10ms", "2s", "14s"]) } },
            "client_latency": { "uniform": { "min": "0s", "max": stream.pick_one(&["0s", "2s"]) } },
        },
    });
    if seed % 2 == 1 {
        scenario["settle"] = json!(stream.pick_one(&["100ms", "2s"]));
    }
    scenario
}

/// Runs a scenario with nodes of this style, and returns their trace, too.
pub(super) fn run_traced(style: Style, scenario: &Json) -> (Summary, Vec<TraceEntry>) {
    let mut scenario = scenario.clone();
    scenario["protocol"] = json!({ "node": style });
    let summary = run_text::<SetNode>(&scenario.to_string());
    (summary, TRACE.take())
}
