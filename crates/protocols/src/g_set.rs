//! A grow-only set, replicated by gossip.
//! The module [`rumors`](rumormill_engine::protocol::rumors) spreads its elements.

pub use rumormill_engine::protocol::knobs::{Config, Timer};
pub use rumormill_engine::protocol::rumors::Message;
use rumormill_engine::protocol::rumors::Rumors;
use rumormill_engine::workload::g_set::{self as workload, Request, Response};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node, SettingsReview};
use rumormill_node::value::ValueSet;

/// A node with a grow-only set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GSet {
    rumors: Rumors,
}

impl Node for GSet {
    const ABOUT: &'static str = "a grow-only set, whose elements spread like the values of gossip";
    type Config = Config;
    type Workload = workload::GSet;
    type Message = Message;
    type Timer = Timer;
    type Durable = ValueSet;

    fn start(_: &Config, seen: ValueSet, ctx: &mut Context<'_, GSet>) -> GSet {
        GSet { rumors: Rumors::start(seen, ctx) }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, GSet>) {
        match request {
            Request::Add { element } => {
                self.rumors.add(element, ctx);
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.rumors.seen.list() }),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, GSet>) {
        self.rumors.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, GSet>) {
        self.rumors.on_timer(timer, ctx);
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        config.review(review);
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &ValueSet {
        &self.rumors.seen
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use rumormill_node::solo::Solo;
    use rumormill_node::value::Value;

    use super::*;

    fn node(fanout: u32) -> Solo<GSet> {
        Solo::new(Config { fanout, anti_entropy: None }, NodeId(1), 4, 7)
    }

    fn add(element: i64) -> Request {
        Request::Add { element: Value::from(element) }
    }

    #[test]
    fn an_element_added_twice_is_gossiped_and_listed_once() {
        let mut node = node(1);
        expect!["[Reply(Call(0), AddOk), Send(n2, Rumor { message: 5, hops: 1 }), Emit(Delivered { value: 5, hops: 0 })]"].assert_eq(&format!("{:?}", node.request(add(5))));
        expect!["[Reply(Call(1), AddOk)]"].assert_eq(&format!("{:?}", node.request(add(5))));
        expect!["[Reply(Call(2), ReadOk { value: [5] })]"]
            .assert_eq(&format!("{:?}", node.request(Request::Read)));
    }

    #[test]
    fn elements_survive_a_crash_and_not_a_wipe() {
        let mut node = node(0);
        node.request(add(5));
        node.crash_and_restart();
        expect!["[Reply(Call(1), ReadOk { value: [5] })]"]
            .assert_eq(&format!("{:?}", node.request(Request::Read)));
        node.wipe_and_restart();
        expect!["[Reply(Call(2), ReadOk { value: [] })]"]
            .assert_eq(&format!("{:?}", node.request(Request::Read)));
    }
}
