//! The protocol that a scenario names if only programs can serve its workload.
//! The shrinker uses it as the example of a correct system.

use std::marker::PhantomData;

use rumormill_engine::workload::Workload;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node};

/// The description of every placeholder.
pub(super) const ABOUT: &str = "a placeholder for the programs of a system, at which every request succeeds";

/// A workload that has a response which is always right.
pub(super) trait Stub: Workload {
    fn respond(request: Self::Request) -> Self::Response;
}

#[derive(Debug)]
pub(super) struct Placeholder<W>(PhantomData<W>);

impl<W: Stub + std::fmt::Debug> Node for Placeholder<W> {
    const ABOUT: &'static str = ABOUT;
    type Config = ();
    type Workload = W;
    type Message = rumormill_protocols::echo::Message;
    type Timer = rumormill_protocols::echo::Timer;
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Placeholder(PhantomData)
    }

    fn on_request(&mut self, request: W::Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, W::respond(request));
    }

    fn on_message(&mut self, _: NodeId, message: Self::Message, _: &mut Context<'_, Self>) {
        match message {}
    }

    fn on_timer(&mut self, timer: Self::Timer, _: &mut Context<'_, Self>) {
        match timer {}
    }
}
