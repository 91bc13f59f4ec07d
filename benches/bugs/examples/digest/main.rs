//! Broadcast by slow push-pull anti-entropy. Each start of a node opens a new append-only log, so a digest
//! is just the length of each log. About every 5 s a node exchanges what is missing with one random peer.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use rumormill_node::prelude::*;
use rumormill_node::workload::broadcast::{Broadcast, Event, Request, Response};
use serde::{Deserialize, Serialize};

/// Logs by the name of their only writer.
type Logs = BTreeMap<String, Vec<Value>>;
/// The length of each log.
type Digest = BTreeMap<String, usize>;

/// The end of a log, from the index `start`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Tail {
    writer: String,
    start: usize,
    values: Vec<Value>,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    /// Opens a round.
    Offer { digest: Digest },
    /// What the opener lacks, and the digest of its peer.
    Exchange { tails: Vec<Tail>, digest: Digest },
    /// What the peer lacks.
    Push { tails: Vec<Tail> },
}

struct Peer {
    /// Random, so that no position is used twice, even after the loss of the disk.
    writer: String,
    logs: Logs,
    /// All values in `logs`.
    seen: BTreeSet<Value>,
}

impl Node for Peer {
    const ABOUT: &'static str = "compares digests with one random peer about every 5 s";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Broadcast;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = Logs;

    fn start(_: &(), logs: Logs, ctx: &mut Context<'_, Self>) -> Self {
        let phase = ctx.rng().span(Span::from_millis(100), Span::from_secs(5));
        ctx.set_timer((), phase);
        let nonce = ctx.rng().below(1 << 48);
        let seen = logs.values().flatten().cloned().collect();
        Peer { writer: format!("{}-{nonce:x}", ctx.me().0), logs, seen }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                if self.seen.insert(message.clone()) {
                    self.logs.entry(self.writer.clone()).or_default().push(message.clone());
                    ctx.emit(Event::Delivered { value: message, hops: 0 });
                    ctx.sync(&self.logs);
                }
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => {
                ctx.reply(call, Response::ReadOk { messages: self.seen.iter().cloned().collect() })
            }
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "no statistics here"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Offer { digest } => {
                let ours = self.digest();
                if ours != digest {
                    ctx.send(from, Message::Exchange { tails: self.beyond(&digest), digest: ours });
                }
            }
            Message::Exchange { tails, digest } => {
                self.append(tails, ctx);
                let tails = self.beyond(&digest);
                if !tails.is_empty() {
                    ctx.send(from, Message::Push { tails });
                }
            }
            Message::Push { tails } => self.append(tails, ctx),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(1, None, Message::Offer { digest: self.digest() });
        let pause = ctx.rng().span(Span::from_secs(4), Span::from_secs(6));
        ctx.set_timer((), pause);
    }

    fn durable(&self) -> &Logs {
        &self.logs
    }

    fn inspect_state(&self) -> impl Serialize {
        &self.logs
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts(
                "logs only grow",
                |node| node.digest(),
                |old, new| {
                    old.iter().all(|(writer, length)| new.get(writer).is_some_and(|now| now >= length))
                },
            )
            .agreed("a position has one value", |_, node| node.positions())
            .eventually("all digests are equal", |view| {
                view.nodes().map(|(_, node)| node.digest()).collect::<BTreeSet<Digest>>().len() <= 1
            })
    }
}

impl Peer {
    fn digest(&self) -> Digest {
        self.logs.iter().map(|(writer, log)| (writer.clone(), log.len())).collect()
    }

    /// What a node with this digest lacks.
    fn beyond(&self, digest: &Digest) -> Vec<Tail> {
        let mut tails = Vec::new();
        for (writer, log) in &self.logs {
            let start = digest.get(writer).copied().unwrap_or(0);
            if start < log.len() {
                tails.push(Tail { writer: writer.clone(), start, values: log[start..].to_vec() });
            }
        }
        tails
    }

    fn append(&mut self, tails: Vec<Tail>, ctx: &mut Context<'_, Self>) {
        let mut changed = false;
        for Tail { writer, start, values } in tails {
            let length = self.logs.get(&writer).map_or(0, |log| log.len());
            // A gap: the tail answers a digest from before the loss of our disk. A later round fills it.
            let Some(known) = length.checked_sub(start) else { continue };
            for value in values.into_iter().skip(known) {
                self.logs.entry(writer.clone()).or_default().push(value.clone());
                changed = true;
                if self.seen.insert(value.clone()) {
                    ctx.emit(Event::Repaired { value });
                }
            }
        }
        if changed {
            ctx.sync(&self.logs);
        }
    }

    fn positions(&self) -> Vec<((String, usize), Value)> {
        let mut all = Vec::new();
        for (writer, log) in &self.logs {
            all.extend(log.iter().enumerate().map(|(index, value)| ((writer.clone(), index), value.clone())));
        }
        all
    }
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("cannot read storm.json").leak();
        rumormill::strategy::storms::<Peer>(storm).assert_pass(50);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Peer>("node"))
}
