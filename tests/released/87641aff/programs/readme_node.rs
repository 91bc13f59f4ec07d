//! The test of a node in README.md.

use rumormill::prelude::*;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::g_set::{GSet, Request, Response};

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message {
    Share { element: Value },
}

struct Replica(ValueSet);

impl Node for Replica {
    type Workload = GSet; // clients add elements, and every node must get all of them
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), _: (), _: &mut Context<'_, Self>) -> Self {
        Replica(ValueSet::default())
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.0.list() });
        };
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { element: element.clone() }); // the bug: no retry
        }
        self.0.insert(element);
        ctx.reply(call, Response::AddOk);
    }
    fn on_message(&mut self, _: NodeId, Message::Share { element }: Message, _: &mut Context<'_, Self>) {
        self.0.insert(element);
    }
    fn on_timer(&mut self, _: (), _: &mut Context<'_, Self>) {}
}

#[test]
fn replicas_converge() {
    let scenario = r#"{
        "name": "set", "nodes": 5, "protocol": { "replica": {} },
        "workload": { "g-set": {} }, "nemesis": { "kinds": ["partition"] }
    }"#;
    storms::<Replica>(scenario).assert_pass_within(Budget::Cases(100));
}
