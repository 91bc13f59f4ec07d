//! The JSON form of [`Message`].
//! It differs from the Rust form in one point: the author of a value is a key of the message.
//!
//! Users' code writes and matches the variants of `Message`, so they cannot gain a field.
//! In Rust the value itself names its author.

use serde::{Deserialize, Serialize};

use super::{Message, Step};
use crate::base::id::NodeId;
use crate::base::value::Value;

/// A [`Message`] as it is written.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum WireMessage {
    Publish {
        message: Value,
        hops: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        author: Option<NodeId>,
    },
    Answer {
        message: Value,
        hops: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        author: Option<NodeId>,
    },
    Graft,
    Prune,
    IHave {
        ids: Vec<u64>,
    },
    IWant {
        ids: Vec<u64>,
    },
    IDontWant {
        id: u64,
    },
    Alive,
    Compare {
        step: Step,
    },
}

impl From<Message> for WireMessage {
    fn from(message: Message) -> Self {
        match message {
            Message::Publish { message, hops } => Self::Publish { author: message.author(), message, hops },
            Message::Answer { message, hops } => Self::Answer { author: message.author(), message, hops },
            Message::Graft => Self::Graft,
            Message::Prune => Self::Prune,
            Message::IHave { ids } => Self::IHave { ids },
            Message::IWant { ids } => Self::IWant { ids },
            Message::IDontWant { id } => Self::IDontWant { id },
            Message::Alive => Self::Alive,
            Message::Compare { step } => Self::Compare { step },
        }
    }
}

impl From<WireMessage> for Message {
    fn from(message: WireMessage) -> Self {
        match message {
            WireMessage::Publish { message, hops, author } => {
                Self::Publish { message: message.with_author(author), hops }
            }
            WireMessage::Answer { message, hops, author } => {
                Self::Answer { message: message.with_author(author), hops }
            }
            WireMessage::Graft => Self::Graft,
            WireMessage::Prune => Self::Prune,
            WireMessage::IHave { ids } => Self::IHave { ids },
            WireMessage::IWant { ids } => Self::IWant { ids },
            WireMessage::IDontWant { id } => Self::IDontWant { id },
            WireMessage::Alive => Self::Alive,
            WireMessage::Compare { step } => Self::Compare { step },
        }
    }
}
