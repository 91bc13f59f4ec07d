//! A key-value store with a fixed primary: the node with the lowest id. It logs each write, and answers when
//! every backup has the log so far. Backups refuse requests. There is no failover, so it needs all nodes.

use std::collections::{BTreeMap, VecDeque};
use std::process::ExitCode;

use rumormill::prelude::*;
use rumormill_node::workload::lin_kv::{LinKv, Request, Response};
use serde::{Deserialize, Serialize};

/// The most writes in one message.
const BATCH: usize = 64;
/// The primary refuses requests while this many are waiting.
const BACKLOG: usize = 16;

/// Keys with their new values.
type Log = Vec<(Value, Value)>;

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    /// The writes that follow the first `after`.
    Replicate { after: usize, writes: Log },
    /// The backup has this many writes on its disk.
    Stored { len: usize },
}

struct Waiting {
    /// The length of the log on which the result depends.
    needs: usize,
    call: Call,
    result: Result<Response, ErrorCode>,
}

struct Replica {
    log: Log,
    is_primary: bool,
    // Only the primary uses the rest.
    store: BTreeMap<Value, Value>,
    /// How many writes each backup has confirmed since the primary started.
    stored: BTreeMap<NodeId, usize>,
    waiting: VecDeque<Waiting>,
    /// Clients may know of this many writes.
    exposed: usize,
}

impl Node for Replica {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = LinKv;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = Log;

    fn start(_: &(), log: Log, ctx: &mut Context<'_, Self>) -> Self {
        let me = ctx.me();
        let is_primary = ctx.peers().all(|peer| me < peer);
        let mut store = BTreeMap::new();
        let mut stored = BTreeMap::new();
        if is_primary {
            for (key, value) in &log {
                store.insert(key.clone(), value.clone());
            }
            for peer in ctx.peers() {
                stored.insert(peer, 0);
            }
            ctx.set_timer((), Span::from_millis(100));
        }
        Replica { log, is_primary, store, stored, waiting: VecDeque::new(), exposed: 0 }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if !self.is_primary {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the primary");
        }
        if self.waiting.len() >= BACKLOG {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "a backup is behind");
        }

        let before = self.log.len();
        let result = self.execute(request);
        if self.log.len() > before {
            // The primary's disk comes first, so no backup is ever ahead of it.
            ctx.sync(&self.log);
            self.replicate_to_all(ctx);
        }
        // Reads and failed comparisons wait, too: they may show a write that not all backups have.
        self.waiting.push_back(Waiting { needs: self.log.len(), call, result });
        self.answer(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Replicate { after, writes } => {
                let len = self.log.len();
                if after <= len && len < after + writes.len() {
                    self.log.extend_from_slice(&writes[len - after..]);
                    ctx.sync(&self.log);
                }
                ctx.send(from, Message::Stored { len: self.log.len() });
            }
            Message::Stored { len } => {
                if self.stored.get(&from).is_some_and(|known| *known < len) {
                    self.stored.insert(from, len);
                    self.replicate(from, ctx);
                    self.answer(ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.replicate_to_all(ctx);
        ctx.set_timer((), Span::from_millis(100));
    }

    fn durable(&self) -> &Log {
        &self.log
    }

    fn inspect_state(&self) -> impl Serialize {
        &self.log
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .always("each backup has all exposed writes, and only the primary's", Self::check_logs)
            .monotonic_across_restarts(
                "a log only grows",
                |node| node.log.clone(),
                |old, new| new.starts_with(old),
            )
            .agreed("a position has one write", |_, node| {
                node.log.last().map(|last| (node.log.len(), last.clone()))
            })
            .eventually("all logs are equally long", |view| {
                let lens = || view.nodes().map(|(_, node)| node.log.len());
                lens().min() == lens().max()
            })
    }
}

impl Replica {
    fn execute(&mut self, request: Request) -> Result<Response, ErrorCode> {
        let current = self.store.get(request.key()).cloned();
        let (key, value, response) = match (request, current) {
            (Request::Write { key, value }, _) => (key, value, Response::WriteOk),
            (_, None) => return Err(ErrorCode::KeyDoesNotExist),
            (Request::Read { .. }, Some(value)) => return Ok(Response::ReadOk { value }),
            (Request::Cas { key, from, to, .. }, Some(value)) => {
                if value != from {
                    return Err(ErrorCode::PreconditionFailed);
                }
                (key, to, Response::CasOk)
            }
        };
        self.store.insert(key.clone(), value.clone());
        self.log.push((key, value));
        Ok(response)
    }

    fn replicate_to_all(&self, ctx: &mut Context<'_, Self>) {
        for backup in self.stored.keys() {
            self.replicate(*backup, ctx);
        }
    }

    fn replicate(&self, backup: NodeId, ctx: &mut Context<'_, Self>) {
        let after = self.stored[&backup];
        if after < self.log.len() {
            let writes: Log = self.log[after..].iter().take(BATCH).cloned().collect();
            ctx.send(backup, Message::Replicate { after, writes });
        }
    }

    /// Sends the results that depend only on writes which all backups have.
    fn answer(&mut self, ctx: &mut Context<'_, Self>) {
        let everywhere = self.stored.values().copied().min().unwrap_or(self.log.len());
        let ready = self.waiting.iter().take_while(|waiting| waiting.needs <= everywhere).count();
        for Waiting { needs, call, result } in self.waiting.drain(..ready) {
            self.exposed = needs;
            match result {
                Ok(response) => ctx.reply(call, response),
                Err(code) => ctx.reject(call, code, "the key is missing or has another value"),
            }
        }
    }

    fn check_logs(view: View<'_, Self>) -> Result<(), String> {
        let exposed = view.nodes().map(|(_, node)| node.exposed).max().unwrap_or(0);
        let logs: BTreeMap<NodeId, &Log> =
            view.nodes().map(|(id, node)| (id, &node.log)).chain(view.down_nodes()).collect();
        let Some(primary) = logs.values().next() else { return Ok(()) };
        for (id, log) in &logs {
            if log.len() < exposed {
                return Err(format!("{id} has {} writes, but clients may know of {exposed}", log.len()));
            }
            if !primary.starts_with(log.as_slice()) {
                return Err(format!("{id} has writes that the primary lacks"));
            }
        }
        Ok(())
    }
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("storm.json is readable").leak();
        rumormill::strategy::storms::<Replica>(storm).assert_pass(100);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Replica>("node"))
}
