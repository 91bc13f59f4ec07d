//! The diagram of a flood shows the messages that it consists of.

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::run::of;
use rumormill::workload::echo::{Echo, Request};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::absences::draw;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Rumour,
}

/// Answers each message with this many, until it has had enough.
struct Amplifier {
    count: u32,
}

impl Node for Amplifier {
    type Workload = Echo;
    type Config = u32;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &u32, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.send(NodeId(1 - ctx.me().0), Message::Rumour);
        Amplifier { count: 0 }
    }

    fn on_request(&mut self, _: Request, _: Call, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: NodeId, _: Message, ctx: &mut Context<'_, Self>) {
        self.count += 1;
        assert!(self.count < 200, "too many");
        for _ in 0..*ctx.config() {
            ctx.send(from, Message::Rumour);
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn the_messages_in_flight_do_not_displace_those_that_have_arrived() {
    let scenario = json!({
        "name": "flood", "nodes": 2, "protocol": { "amplifier": 200 },
        "network": { "latency": { "constant": "10ms" } },
        "workload": { "echo": { "time_limit": "1s" } }, "operations": [],
    });
    let text = draw(of::<Amplifier>(), &scenario);
    assert!(text.lines().any(|line| line.contains(['▶', '◀']) && line.contains("rumour")), "{text}");
}
