//! A set that only grows. A node pushes each new element to its peers, once. To repair losses, it sends them
//! a digest every second, and a peer with another digest answers with its elements.

use std::collections::{BTreeMap, BTreeSet};

use Behaviour::*;
use rumormill::prelude::*;
use rumormill::workload::g_set::{GSet, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Config, PRIMARY, to_hash};

/// The one way in which a set differs from the plain one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Behaviour {
    #[default]
    Plain,
    RepairsEverySeconds(u64),
    NeverPushes,
    ReadOnlyReplicas,
    WaitsForOnePeer,
    WaitsForAllPeers,
    /// It panics if its wall clock shows the same time at three repairs in a row.
    NeedsRunningClock,

    NeverRepairs,
    NoRepairsAfterRestart,
    RepairsOnlyThreeElements,
    RepairReplacesElements,
    ForgetsAtRestart,
    /// It never again listens to a peer that has been silent for 15 s.
    EvictsSilentPeers,
    ReadsTwentyElements,
    RefusesAdds,
    NeedsMonotonicWallClock,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Message {
    Push { element: Value },
    Confirm { element: Value },
    Compare { digest: u64 },
    Repair { elements: Vec<Value> },
}

#[derive(Default)]
pub struct Set {
    behaviour: Behaviour,
    pub elements: BTreeSet<Value>,
    /// The sum of the hashes of the elements.
    digest: u64,
    /// The adds that wait for peers, each with those that have confirmed it.
    waiting: BTreeMap<Value, (Call, BTreeSet<NodeId>)>,
    heard_at: BTreeMap<NodeId, Time>,
    /// The wall clock at the last two repairs.
    readings: [Option<Time>; 2],
}

impl Set {
    fn insert(&mut self, element: Value) {
        let hash = to_hash(&element);
        if self.elements.insert(element) {
            self.digest = self.digest.wrapping_add(hash);
        }
    }

    fn schedule_repair(&self, ctx: &mut Context<'_, Self>) {
        let seconds = if let RepairsEverySeconds(seconds) = self.behaviour { seconds } else { 1 };
        ctx.set_timer((), Span::from_secs(seconds));
    }

    fn confirm(&mut self, element: &Value, peer: NodeId, ctx: &mut Context<'_, Self>) {
        let needed = if self.behaviour == WaitsForOnePeer { 1 } else { ctx.peers().count() };
        let Some((_, peers)) = self.waiting.get_mut(element) else { return };
        peers.insert(peer);
        if peers.len() >= needed
            && let Some((call, _)) = self.waiting.remove(element)
        {
            ctx.reply(call, Response::AddOk);
        }
    }
}

impl Node for Set {
    type Workload = GSet;
    type Config = Config<Behaviour>;
    type Message = Message;
    type Timer = ();
    type Durable = BTreeSet<Value>;

    fn start(
        &Config { behaviour }: &Self::Config,
        stored: Self::Durable,
        ctx: &mut Context<'_, Self>,
    ) -> Self {
        let mut set = Set { behaviour, ..Set::default() };
        if behaviour != NeverRepairs && (behaviour != NoRepairsAfterRestart || stored.is_empty()) {
            set.schedule_repair(ctx);
        }
        if behaviour != ForgetsAtRestart {
            for element in stored {
                set.insert(element);
            }
        }
        set
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            let limit = if self.behaviour == ReadsTwentyElements { 20 } else { usize::MAX };
            let value = self.elements.iter().take(limit).cloned().collect();
            return ctx.reply(call, Response::ReadOk { value });
        };
        if self.behaviour == RefusesAdds || (self.behaviour == ReadOnlyReplicas && ctx.me() != PRIMARY) {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "read-only");
        }

        self.insert(element.clone());
        if self.behaviour != NeverPushes {
            ctx.send_to_peers(usize::MAX, None, Message::Push { element: element.clone() });
        }
        if matches!(self.behaviour, WaitsForOnePeer | WaitsForAllPeers) && ctx.peers().next().is_some() {
            self.waiting.insert(element, (call, BTreeSet::new()));
        } else {
            ctx.reply(call, Response::AddOk);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let now = ctx.monotonic_now();
        let heard_at = self.heard_at.entry(from).or_insert(now);
        if self.behaviour == EvictsSilentPeers && now.since(*heard_at) > Span::from_secs(15) {
            return;
        }
        *heard_at = now;

        match message {
            Message::Push { element } => {
                self.insert(element.clone());
                if matches!(self.behaviour, WaitsForOnePeer | WaitsForAllPeers) {
                    ctx.send(from, Message::Confirm { element });
                }
            }
            Message::Confirm { element } => self.confirm(&element, from, ctx),
            Message::Compare { digest } if digest == self.digest => {}
            Message::Compare { .. } => {
                let limit = if self.behaviour == RepairsOnlyThreeElements { 3 } else { usize::MAX };
                let elements = self.elements.iter().rev().take(limit).cloned().collect();
                ctx.send(from, Message::Repair { elements });
            }
            Message::Repair { elements } => {
                if self.behaviour == RepairReplacesElements {
                    self.elements.clear();
                    self.digest = 0;
                }
                for element in elements {
                    self.insert(element);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if matches!(self.behaviour, NeedsRunningClock | NeedsMonotonicWallClock) {
            let now = Some(ctx.now());
            assert!(self.readings != [now; 2], "the wall clock stands still");
            assert!(self.behaviour == NeedsRunningClock || self.readings[1] <= now, "time has gone back");
            self.readings = [self.readings[1], now];
        }

        ctx.send_to_peers(usize::MAX, None, Message::Compare { digest: self.digest });
        self.schedule_repair(ctx);
    }

    fn durable(&self) -> &BTreeSet<Value> {
        &self.elements
    }
}
