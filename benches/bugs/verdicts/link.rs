//! One end of a transport, which numbers its messages, and repeats them until they are acknowledged.

use std::collections::BTreeMap;

use rumormill::prelude::*;
use rumormill::workload::channel::{self, Channel, Event, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Config;

/// The one way in which a transport differs from the plain one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Behaviour {
    #[default]
    Plain,

    NeverRepeats,
    /// It accepts its sixth message, drops it, and ends the connection.
    GivesUpWithoutFault,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Message {
    Data { messages: Vec<(u64, channel::Message)> },
    Ack { count: u64 },
}

#[derive(Default)]
pub struct Link {
    sent_count: u64,
    unacknowledged: Vec<(u64, channel::Message)>,
    received_count: u64,
    early: BTreeMap<u64, channel::Message>,
}

impl Node for Link {
    type Workload = Channel;
    type Config = Config<Behaviour>;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Self::Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::ZERO);
        Link::default()
    }

    fn on_request(&mut self, Request::Send { message }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let number = self.sent_count;
        self.sent_count += 1;
        if ctx.config().behaviour != Behaviour::GivesUpWithoutFault || number < 5 {
            self.unacknowledged.push((number, message));
            ctx.send_to_peers(1, None, Message::Data { messages: vec![(number, message)] });
        } else if number == 5 {
            ctx.emit(Event::Disconnected);
        } else {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no connection");
        }
        ctx.reply(call, Response::SendOk);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Data { messages } => {
                self.early.extend(messages.into_iter().filter(|(number, _)| *number >= self.received_count));
                while let Some(message) = self.early.remove(&self.received_count) {
                    self.received_count += 1;
                    ctx.emit(Event::Received { message });
                }
                ctx.send(from, Message::Ack { count: self.received_count });
            }
            Message::Ack { count } => self.unacknowledged.retain(|(number, _)| *number >= count),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if !self.unacknowledged.is_empty() && ctx.config().behaviour != Behaviour::NeverRepeats {
            ctx.send_to_peers(1, None, Message::Data { messages: self.unacknowledged.clone() });
        }
        ctx.set_timer((), Span::from_secs(1));
    }
}
