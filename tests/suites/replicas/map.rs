//! A map in which the last write wins. Its settings choose a merge, and an exchange of messages besides.

use std::collections::BTreeMap;
use std::time::Duration;

use rumormill::prelude::*;
use rumormill::run::Summary;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Put {
    key: char,
    value: u8,
}

impl Update for Put {}

/// For each key, the version and the value of the last write.
type Entries = BTreeMap<char, (u64, u8)>;

#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Merge {
    #[default]
    Right,
    TheirsWinsTie,
    TheirsAlwaysWins,
    /// A replica with so many keys takes nothing from others.
    StopsAtKeys(usize),
    /// What n1 does once it has heard of the key `b` before the key `a`.
    PanicsOutOfTurn,
    StopsOutOfTurn,
}

/// What begins an exchange of `Reconcile`.
#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Trigger {
    Start,
    Timer,
    Update,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Settings {
    merge: Merge,
    /// The time between the acknowledgement of an update and its effect.
    applies_after: Option<Span>,
    reconciles_at: Option<Trigger>,
    /// What each answer adds to the round of a `Reconcile`, and the round at which the exchange ends.
    round_step: u32,
    last_round: Option<u32>,
    /// Whether a `Reconcile` is answered to all peers.
    floods: bool,
    /// Whether the node syncs before it handles a message. Otherwise it loses all its updates at a crash.
    syncs: bool,
    /// The real time that a message takes.
    sleep_micros: u64,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    Merge { entries: Entries },
    Reconcile { round: u32 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Timer {
    Gossip,
    Apply(usize),
}

/// It saves its entries as bytes, as most libraries do.
pub(super) struct Map {
    entries: Entries,
    acknowledged: Vec<Put>,
}

const GOSSIP_INTERVAL: Span = Span::from_millis(500);

impl Map {
    fn apply(&mut self, Put { key, value }: Put) {
        let entry = self.entries.entry(key).or_default();
        *entry = (entry.0 + 1, value);
    }

    fn merge(&mut self, entries: Entries, merge: Merge) {
        let key_count = self.entries.len();
        for (key, theirs) in entries {
            let takes_theirs = match (merge, self.entries.get(&key)) {
                (Merge::StopsAtKeys(limit), _) if key_count >= limit => false,
                (_, None) | (Merge::TheirsAlwaysWins, _) => true,
                (Merge::TheirsWinsTie, Some(ours)) => theirs.0 >= ours.0,
                (_, Some(ours)) => theirs > *ours,
            };
            if takes_theirs {
                self.entries.insert(key, theirs);
            }
        }
    }
}

fn begin_exchange(trigger: Trigger, ctx: &mut Context<'_, Map>) {
    if ctx.config().reconciles_at == Some(trigger) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Reconcile { round: 0 });
        }
    }
}

impl Node for Map {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Convergence<Put, BTreeMap<char, u8>>;
    type Config = Settings;
    type Message = Message;
    type Timer = Timer;
    type Durable = Vec<u8>;

    fn start(_: &Settings, saved: Vec<u8>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Timer::Gossip, GOSSIP_INTERVAL);
        begin_exchange(Trigger::Start, ctx);
        Map { entries: serde_json::from_slice(&saved).unwrap_or_default(), acknowledged: Vec::new() }
    }

    fn on_request(&mut self, request: Request<Put>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Update { update } = request else {
            let state = self.entries.iter().map(|(key, (_, value))| (*key, *value)).collect();
            return ctx.reply(call, Response::ReadOk { state });
        };

        match ctx.config().applies_after {
            Some(delay) => {
                ctx.set_timer(Timer::Apply(self.acknowledged.len()), delay);
                self.acknowledged.push(update);
            }
            None => self.apply(update),
        }
        begin_exchange(Trigger::Update, ctx);
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let Settings { merge, round_step, last_round, floods, syncs, sleep_micros, .. } = *ctx.config();
        std::thread::sleep(Duration::from_micros(sleep_micros));
        if syncs {
            ctx.sync(&self.to_durable());
        }

        let is_out_of_turn = ctx.me() == NodeId(1) && self.entries.keys().eq(&['b']);
        match message {
            Message::Merge { .. } if is_out_of_turn && matches!(merge, Merge::StopsOutOfTurn) => {}
            Message::Merge { .. } if is_out_of_turn && matches!(merge, Merge::PanicsOutOfTurn) => {
                panic!("b has overtaken a")
            }
            Message::Merge { entries } => self.merge(entries, merge),
            Message::Reconcile { round } if Some(round) == last_round => {}
            Message::Reconcile { round } => {
                for peer in ctx.peers().filter(|peer| floods || *peer == from) {
                    ctx.send(peer, Message::Reconcile { round: round + round_step });
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        if let Timer::Apply(index) = timer {
            return self.apply(self.acknowledged[index].clone());
        }

        for peer in ctx.peers() {
            ctx.send(peer, Message::Merge { entries: self.entries.clone() });
        }
        begin_exchange(Trigger::Timer, ctx);
        ctx.set_timer(Timer::Gossip, GOSSIP_INTERVAL);
    }

    fn to_durable(&self) -> Vec<u8> {
        serde_json::to_vec(&self.entries).unwrap()
    }
}

/// Returns a scenario of three maps with these settings. The `keys` replace its own.
pub(super) fn to_scenario(settings: Json, keys: Json) -> String {
    let mut scenario = json!({
        "name": "map", "nodes": 3, "protocol": { "map": settings },
        "network": { "latency": { "exponential": { "mean": "20ms" } } },
        "workload": { "convergence": { "time_limit": "1s" } },
    });
    scenario.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    scenario.to_string()
}

pub(super) fn run_map(settings: Json, keys: Json) -> Summary {
    support::run_text::<Map>(&to_scenario(settings, keys))
}

pub(super) fn put(millis: u32, node: &str, key: char, value: u8) -> Json {
    let request = json!({ "type": "update", "update": { "key": key, "value": value } });
    json!({ "at": format!("{millis}ms"), "node": node, "request": request })
}
