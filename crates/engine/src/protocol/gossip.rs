//! Gossip: a node sends each new value to a few random peers, which do the same.
//! A periodic exchange repairs lost messages.
//!
//! The module `rumors` implements the gossip and the exchange.

pub use super::knobs::Config;
pub use super::knobs::Timer;
use super::rumors::Rumors;
pub use super::rumors::{Differ, Message, Repair};
use super::stats::stats_response;
use crate::base::id::NodeId;
use crate::base::value::ValueSet;
use crate::node::{Call, Context, Node, SettingsReview};
use crate::workload::broadcast::{Broadcast, Request, Response};

/// A gossip node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gossip {
    rumors: Rumors,
    broadcasts_received: u64,
}

impl Node for Gossip {
    const ABOUT: &'static str = "each node sends a new value to a few random peers; periodically, two nodes compare their values and exchange the missing ones";
    type Config = Config;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Durable = ValueSet;

    fn start(_: &Config, seen: ValueSet, ctx: &mut Context<'_, Gossip>) -> Gossip {
        Gossip { rumors: Rumors::start(seen, ctx), broadcasts_received: 0 }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Gossip>) {
        match request {
            Request::Broadcast { message } => {
                self.broadcasts_received += 1;
                self.rumors.add(message, ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.rumors.seen.list() }),
            Request::GossipStats => {
                let Rumors { seen, sent_count } = &self.rumors;
                ctx.reply(call, stats_response(self.broadcasts_received, *sent_count, seen));
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Gossip>) {
        self.rumors.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Gossip>) {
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

    use super::*;
    use crate::base::time::Span;
    use crate::base::value::Value;
    use crate::node::solo::Solo;

    fn value(text: &str) -> Value {
        Value::parse(text).unwrap()
    }

    fn without_anti_entropy() -> Config {
        Config { anti_entropy: None, ..Config::default() }
    }

    #[test]
    fn a_new_value_is_acknowledged_first_and_sent_to_two_peers() {
        let mut node = Solo::<Gossip>::new(without_anti_entropy(), NodeId(1), 5, 7);
        let effects = node.request(Request::Broadcast { message: value("42") });
        expect!["[Reply(Call(0), BroadcastOk), Send(n3, Rumor { message: 42, hops: 1 }), Send(n0, Rumor { message: 42, hops: 1 }), Emit(Delivered { value: 42, hops: 0 })]"].assert_eq(&format!("{effects:?}"));
        expect!["[Reply(Call(1), BroadcastOk)]"]
            .assert_eq(&format!("{:?}", node.request(Request::Broadcast { message: value("42") })));
    }

    #[test]
    fn a_rumour_is_forwarded_once_and_not_to_its_sender() {
        let mut node = Solo::<Gossip>::new(Config { fanout: 9, ..without_anti_entropy() }, NodeId(1), 5, 7);
        let rumour = || Message::Rumor { message: value("\"x\""), hops: 3 };
        expect![[r#"[Send(n0, Rumor { message: "x", hops: 4 }), Send(n2, Rumor { message: "x", hops: 4 }), Send(n3, Rumor { message: "x", hops: 4 }), Emit(Delivered { value: "x", hops: 3 })]"#]].assert_eq(&format!("{:?}", node.message(NodeId(4), rumour())));
        expect![[r#"[Emit(Redundant { value: "x" })]"#]]
            .assert_eq(&format!("{:?}", node.message(NodeId(2), rumour())));
    }

    #[test]
    fn statistics_count_rumours_for_each_broadcast() {
        let mut node = Solo::<Gossip>::new(without_anti_entropy(), NodeId(0), 5, 7);
        expect!["[Reply(Call(0), GossipStatsOk { broadcasts_received: 0, gossip_messages_sent: 0, messages_per_op: 0, unique_messages: 0 })]"].assert_eq(&format!("{:?}", node.request(Request::GossipStats)));
        node.request(Request::Broadcast { message: value("1") });
        node.message(NodeId(2), Message::Rumor { message: value("2"), hops: 1 });
        expect!["[Reply(Call(2), GossipStatsOk { broadcasts_received: 1, gossip_messages_sent: 4, messages_per_op: 4, unique_messages: 2 })]"].assert_eq(&format!("{:?}", node.request(Request::GossipStats)));
    }

    #[test]
    fn acknowledged_values_survive_a_crash_but_not_a_wipe() {
        let mut node = Solo::<Gossip>::new(without_anti_entropy(), NodeId(0), 1, 7);
        node.request(Request::Broadcast { message: value("1") });
        node.crash_and_restart();
        assert_eq!(node.node().durable().len(), 1);
        node.wipe_and_restart();
        assert!(node.node().durable().is_empty());
    }

    #[test]
    fn a_lone_node_sends_nothing_and_keeps_its_timer() {
        let mut node = Solo::<Gossip>::new(Config::default(), NodeId(0), 1, 7);
        for (_, effects) in node.elapse(Span::from_secs(3)) {
            let only_sets_timer =
                matches!(effects[..], [crate::node::Effect::SetTimer(Timer::AntiEntropy, _)]);
            assert!(only_sets_timer, "{effects:?}");
        }
    }
}
