//! A max-register. A raise is acknowledged when a majority has at least its value on disk. The other nodes
//! learn it by a slow repair. A read is local, so it is right only eventually. No node may lose its disk.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::process::ExitCode;

use rumormill::prelude::*;
use serde::{Deserialize, Serialize};

struct MaxRegister;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Raise { value: u64 },
    Read,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    RaiseOk,
    ReadOk { value: u64 },
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Event {
    Rose { value: u64 },
}

impl Interface for MaxRegister {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for MaxRegister {
    const NAME: &'static str = "max-register";
    const ABOUT: &'static str = "clients raise a number; in the end every node must have the highest";
    const METRICS: &'static [Figure] =
        &[Figure::span("repaired_after", "the time from the last raise until the last change of a node")
            .headline()];
    type Config = Load;
    type Witness = Vec<(Time, NodeId, Event)>;
    type Figures = ();

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        // The values drift upwards, so that late raises still change something.
        let base = Cell::new(0u64);
        load.draw(members, clients, key, |rng| {
            base.set(base.get() + 10);
            let jitter: u64 = rng.below(40);
            (Request::Raise { value: base.get() + jitter }, ReadOrWrite::Changes)
        })
    }

    fn final_request() -> Option<Request> {
        Some(Request::Read)
    }

    fn witness(_: &Members) -> Self::Witness {
        Vec::new()
    }

    fn judge(history: &[EntryOf<Self>], changes: &Self::Witness, context: &RunContext<'_>) -> Judged<()> {
        // A raise with an unknown outcome is possible, but not required.
        let mut possible = vec![0u64];
        let mut acknowledged = Vec::new();
        for entry in history {
            let Request::Raise { value } = &entry.request else { continue };
            if !matches!(entry.outcome, Outcome::Fail { .. }) {
                possible.push(*value);
            }
            if matches!(entry.outcome, Outcome::Ok(_)) {
                acknowledged.push((*value, entry.invoked));
            }
        }

        let mut problems = Vec::new();
        for read in history {
            let Outcome::Ok(Response::ReadOk { value }) = &read.outcome else { continue };
            if !possible.contains(value) {
                let text = format!("{} has {value}, which nobody wrote, or which was refused", read.node);
                problems
                    .push(context.cite(Problem::new("invented value", text), || Citation::of(read.invoked)));
            }
            let earlier = acknowledged.iter().copied().filter(|(_, raise)| *raise < read.invoked);
            let Some((highest, raise)) = earlier.max() else { continue };
            if read.phase == Phase::Final && *value < highest {
                let text = format!("{} has {value}, but {highest} was acknowledged", read.node);
                let problem = context.mark_eventual(Problem::new("missed raise", text));
                problems.push(context.cite(problem, || Citation::of(read.invoked).with(raise)));
            }
        }

        let last_raise = acknowledged.iter().map(|(_, raise)| raise.at).max();
        let last_change = changes.iter().map(|(at, ..)| *at).max();
        let repaired_after = match (last_raise, last_change) {
            (Some(raise), Some(change)) => Metric::Span(change.max(raise).since(raise)),
            _ => Metric::None,
        };
        Judged::new(problems).with("repaired_after", repaired_after)
    }
}

const BACKLOG: usize = 32; // a node refuses raises while this many are waiting

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Store {
        value: u64,
    },
    /// The sender's disk has at least this value. That stays true, so late copies do no harm.
    Stored {
        value: u64,
    },
    Repair {
        value: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Retry,
    Repair,
}

struct Register {
    value: u64,
    /// The highest value that each peer has confirmed.
    confirmed: BTreeMap<NodeId, u64>,
    waiting: Vec<(u64, Call)>,
    /// The highest value that this node has acknowledged since it started.
    acknowledged: u64,
    repaired: NodeId, // the peer that got the last repair
}

impl Node for Register {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = MaxRegister;
    type Config = ();
    type Message = Message;
    type Timer = Timer;
    type Durable = u64;

    fn start(_: &(), value: u64, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Timer::Repair, Span::from_secs(6));
        Register {
            value,
            confirmed: BTreeMap::new(),
            waiting: Vec::new(),
            acknowledged: 0,
            repaired: ctx.me(),
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Raise { value } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.value });
        };
        if self.waiting.len() >= BACKLOG {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no majority answers");
        }

        self.raise(value, ctx);
        // Further requests must not put the retry off.
        if self.waiting.is_empty() {
            ctx.set_timer(Timer::Retry, Span::from_millis(150));
        }
        self.waiting.push((value, call));
        // The first attempt goes to just enough peers.
        let enough = ctx.nodes().majority() as usize - 1;
        ctx.send_to_peers(enough, None, Message::Store { value });
        self.answer(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Store { value } => {
                self.raise(value, ctx);
                ctx.send(from, Message::Stored { value });
            }
            Message::Stored { value } => {
                let known = self.confirmed.entry(from).or_insert(0);
                *known = value.max(*known);
                self.answer(ctx);
            }
            Message::Repair { value } => self.raise(value, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Retry => {
                let Some(value) = self.waiting.iter().map(|(value, _)| *value).max() else { return };
                for peer in ctx.peers() {
                    ctx.send(peer, Message::Store { value });
                }
                ctx.set_timer(Timer::Retry, Span::from_millis(150));
            }
            Timer::Repair => {
                let next = ctx.peers().filter(|peer| *peer > self.repaired).min().or(ctx.peers().min());
                if let Some(peer) = next {
                    self.repaired = peer;
                    ctx.send(peer, Message::Repair { value: self.value });
                }
                ctx.set_timer(Timer::Repair, Span::from_secs(6));
            }
        }
    }

    fn durable(&self) -> &u64 {
        &self.value
    }

    fn inspect_state(&self) -> impl Serialize {
        self.value
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts("the value never falls", |node| node.value, |old, new| old <= new)
            .always("a majority has each acknowledged value", Self::check_majority)
            .eventually("all nodes have the same value", |view| {
                let values = || view.nodes().map(|(_, node)| node.value);
                values().min() == values().max()
            })
    }
}

impl Register {
    fn raise(&mut self, value: u64, ctx: &mut Context<'_, Self>) {
        if value > self.value {
            self.value = value;
            ctx.sync(&self.value);
            ctx.emit(Event::Rose { value });
        }
    }

    /// Acknowledges the raises that a majority has, this node included.
    fn answer(&mut self, ctx: &mut Context<'_, Self>) {
        let majority = ctx.nodes().majority() as usize;
        for (value, call) in std::mem::take(&mut self.waiting) {
            if 1 + self.confirmed.values().filter(|known| **known >= value).count() >= majority {
                self.acknowledged = self.acknowledged.max(value);
                ctx.reply(call, Response::RaiseOk);
            } else {
                self.waiting.push((value, call));
            }
        }
    }

    fn check_majority(view: View<'_, Self>) -> Result<(), String> {
        let highest = view.nodes().map(|(_, node)| node.acknowledged).max().unwrap_or(0);
        let values =
            view.nodes().map(|(_, node)| node.value).chain(view.down_nodes().map(|(_, value)| *value));
        let holders = values.filter(|value| *value >= highest).count();
        if holders < view.members().majority() as usize {
            return Err(format!("{highest} was acknowledged, but only {holders} nodes have as much"));
        }
        Ok(())
    }
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("storm.json is readable").leak();
        rumormill::strategy::storms::<Register>(storm).assert_pass(100);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Register>("node"))
}
