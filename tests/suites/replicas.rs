//! The workload `convergence`, with a replicated set that is right or wrong, and the messages of Rust tests
//! that fail.

use std::collections::BTreeSet;

use rumormill::NodeId;
use rumormill::cluster::ms;
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};

mod exchanges;
mod judge;
mod map;
mod order;
mod reports;
mod test_failures;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Add { element: u8 },
    Remove { element: u8 },
}
impl Update for Edit {}

/// An add: its element, and a random number that tells it from other adds.
type Tag = (u8, u32);

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Tags {
    added: BTreeSet<Tag>,
    removed: BTreeSet<Tag>,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Merge { tags: Tags },
}

const RIGHT: u8 = 0;
const KEEPS_REMOVALS_TO_ITSELF: u8 = 1;
const SENDS_ONCE: u8 = 2;
const PANICS: u8 = 3;

/// A mistake in answering clients.
/// It is a setting, because the simulator is compiled again for each value of `BUG`.
#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Flaw {
    NeverAnswersReads,
    RefusesReads,
    NeverAnswersUpdates,
    IgnoresUpdates,
    N1RefusesUpdates,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Settings {
    flaw: Option<Flaw>,
}

/// An observed-remove set that sends its whole state to all peers.
struct OrSet<const BUG: u8>(Tags);

impl<const BUG: u8> OrSet<BUG> {
    fn send_state(&self, ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Merge { tags: self.0.clone() });
        }
    }
}

impl<const BUG: u8> Node for OrSet<BUG> {
    type Workload = Convergence<Edit, BTreeSet<u8>>;
    type Config = Settings;
    type Message = Message;
    type Timer = ();
    type Durable = Tags;

    fn start(_: &Settings, tags: Tags, ctx: &mut Context<'_, Self>) -> Self {
        if BUG != SENDS_ONCE {
            ctx.set_timer((), ms(2_000));
        }
        OrSet(tags)
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        let Tags { added, removed } = &mut self.0;
        let flaw = ctx.config().flaw;
        match request {
            Request::Read if flaw == Some(Flaw::NeverAnswersReads) => {}
            Request::Read if flaw == Some(Flaw::RefusesReads) => {
                ctx.reject(call, ErrorCode::KeyDoesNotExist, "no set")
            }
            Request::Read => {
                let state = added.difference(removed).map(|(element, _)| *element).collect();
                ctx.reply(call, Response::ReadOk { state });
            }
            Request::Update { .. } if flaw == Some(Flaw::NeverAnswersUpdates) => {}
            Request::Update { .. } if flaw == Some(Flaw::IgnoresUpdates) => {
                ctx.reply(call, Response::UpdateOk)
            }
            Request::Update { .. } if flaw == Some(Flaw::N1RefusesUpdates) && ctx.me() == NodeId(1) => {
                ctx.reject(call, ErrorCode::TemporarilyUnavailable, "read only");
            }
            Request::Update { update } => {
                match update {
                    Edit::Add { element } => _ = added.insert((element, ctx.rng().below(1_000_000) as u32)),
                    Edit::Remove { element } => removed.extend(added.iter().filter(|tag| tag.0 == element)),
                }
                self.send_state(ctx);
                ctx.reply(call, Response::UpdateOk);
            }
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Merge { tags }: Message, _: &mut Context<'_, Self>) {
        if BUG == PANICS {
            assert_eq!(tags.removed.len().min(1), 0, "nothing is ever removed");
        }
        self.0.added.extend(tags.added);
        if BUG != KEEPS_REMOVALS_TO_ITSELF {
            self.0.removed.extend(tags.removed);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.send_state(ctx);
        ctx.set_timer((), ms(2_000));
    }

    fn durable(&self) -> &Tags {
        &self.0
    }
}

const STORM: &str = r#"{
    "name": "set", "nodes": 3, "protocol": { "or-set": {} },
    "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.05 },
    "workload": { "convergence": { "rate": 15.0, "time_limit": "4s" } },
    "load_ranges": { "key_count": [8, 8] },
    "nemesis": { "kinds": ["partition", "crash", "pause"], "interval": "1s" }
}"#;
