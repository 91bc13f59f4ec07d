//! A queue on one node, which a consumer polls. A message stays until a later poll says that it is done.

use std::collections::VecDeque;

use rumormill::prelude::*;
use serde::{Deserialize, Serialize};

/// The one way in which a queue differs from the plain one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
pub enum Behaviour {
    #[default]
    Plain,

    RemovesAtPoll,
    ForgetsAtRestart,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Request {
    Put { id: u64 },
    Poll { done: Option<u64> },
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Response {
    Head { id: Option<u64> },
}

pub struct Queue(VecDeque<u64>);

impl Node for Queue {
    type Workload = Api<Request, Response>;
    type Config = Behaviour;
    type Message = ();
    type Timer = ();
    type Durable = VecDeque<u64>;

    fn start(behaviour: &Behaviour, stored: VecDeque<u64>, _: &mut Context<'_, Self>) -> Self {
        Queue(if *behaviour == Behaviour::ForgetsAtRestart { VecDeque::new() } else { stored })
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let head = match request {
            Request::Put { id } => {
                self.0.push_back(id);
                None
            }
            Request::Poll { .. } if *ctx.config() == Behaviour::RemovesAtPoll => self.0.pop_front(),
            Request::Poll { done } => {
                self.0.retain(|id| Some(*id) != done);
                self.0.front().copied()
            }
        };
        ctx.reply(call, Response::Head { id: head });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &VecDeque<u64> {
        &self.0
    }
}
