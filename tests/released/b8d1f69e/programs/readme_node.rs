//! The test of a node in README.md.

use rumormill::{prelude::*, workload::g_set::{GSet, Request, Response}};
use std::collections::BTreeSet;

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message { Share { set: BTreeSet<Value> } }
struct Replica(BTreeSet<Value>);

impl Node for Replica {
    type Workload = GSet; // clients add elements, and read the set
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), _: (), _: &mut Context<'_, Self>) -> Self { Replica(BTreeSet::new()) }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.0.iter().cloned().collect() });
        };
        self.0.insert(element);
        ctx.set_timer((), Span::ZERO);
        ctx.reply(call, Response::AddOk);
    }
    fn on_timer(&mut self, _: (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { set: self.0.clone() });
        }
        // ctx.set_timer((), Span::from_secs(1));
    }
    fn on_message(&mut self, _: NodeId, Message::Share { set }: Message, _: &mut Context<'_, Self>) {
        self.0.extend(set);
    }
}

#[test]
fn replicas_converge() {
    Test::<Replica>::new("set", |sim| {
        sim.nodes(5, ()).converges(|node| node.0.clone());
        sim.workload(); // the clients and checks of GSet; you can also write your own
    })
    .assert_pass_within(Budget::Cases(20));
}

fn main() -> Result<(), rumormill::stdio::Failure> {
    use {rumormill::stdio::{Stdio, serve}, std::io};
    serve(Stdio::new::<Replica>((), 0), Box::new(io::stdin()), &mut io::stdout(), &mut io::stderr())
}
