//! Echo: each node replies at once with the value that it received. Nodes do not communicate with each other.

use rumormill_engine::workload::echo::{Echo, Request, Response};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node};

pub use super::unique_ids::{Message, Timer};

/// A node that echoes requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Echoer;

impl Node for Echoer {
    const ABOUT: &'static str = "every node answers at once with what it was sent";
    type Config = ();
    type Workload = Echo;
    type Message = Message;
    type Timer = Timer;
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, Echoer>) -> Echoer {
        Echoer
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Echoer>) {
        let Request::Echo { echo } = request;
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Echoer>) {
        match message {}
    }

    fn on_timer(&mut self, timer: Timer, _: &mut Context<'_, Echoer>) {
        match timer {}
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use rumormill_node::solo::Solo;
    use rumormill_node::value::Value;

    use super::*;

    fn echo(node: &mut Solo<Echoer>, text: &str) -> String {
        format!("{:?}", node.request(Request::Echo { echo: Value::parse(text).unwrap() }))
    }

    #[test]
    fn values_are_echoed_verbatim() {
        let mut node = Solo::<Echoer>::new((), NodeId(1), 5, 7);
        assert_eq!(node.started(), []);
        expect![[r#"[Reply(Call(0), EchoOk { echo: "Please echo 35" })]"#]]
            .assert_eq(&echo(&mut node, "\"Please echo 35\""));
        expect![[r#"[Reply(Call(1), EchoOk { echo: {"b": [1.0, 18446744073709551616], "a": null} })]"#]]
            .assert_eq(&echo(&mut node, r#"{"b": [1.0, 18446744073709551616], "a": null}"#));
    }

    #[test]
    fn a_restarted_node_still_echoes() {
        let mut node = Solo::<Echoer>::new((), NodeId(1), 5, 7);
        assert_eq!(node.crash_and_restart(), []);
        expect!["[Reply(Call(0), EchoOk { echo: 1 })]"].assert_eq(&echo(&mut node, "1"));
        assert_eq!(node.wipe_and_restart(), []);
        expect!["[Reply(Call(1), EchoOk { echo: 1 })]"].assert_eq(&echo(&mut node, "1"));
    }
}
