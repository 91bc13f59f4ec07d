//! Unique ids from blocks. One allocator without clients hands out each block once, from a counter on its
//! disk.
//! Front nodes serve ids from memory, and fetch another block before they run out. A restart wastes the
//! stock.
//! It needs the allocator sooner or later, and no node may lose its disk.

use std::collections::VecDeque;
use std::process::ExitCode;

use rumormill::prelude::*;
use rumormill_node::workload::unique_ids::{Request, Response, UniqueIds};
use serde::{Deserialize, Serialize};

/// The number of ids in a block.
const BLOCK: i64 = 8;
/// A front node fetches a block if it has fewer ids than this.
const LOW: usize = 3;
/// A front node refuses requests while this many are waiting.
const BACKLOG: usize = 16;

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Fetch,
    /// The ids `start..end` belong to the receiver.
    Grant {
        start: i64,
        end: i64,
    },
}

type Blocks = Roles<Allocator, Front>;

struct Allocator {
    /// The first id that is in no block yet.
    next: i64,
}

impl Role for Allocator {
    const NAME: &'static str = "allocator";
    const HAS_CLIENTS: bool = false;
}

impl Node for Allocator {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = i64;

    fn start(_: &(), next: i64, _: &mut Context<'_, Self>) -> Self {
        Allocator { next }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        // A repeated request gets a new block. That only wastes ids.
        if message == Message::Fetch {
            let start = self.next;
            self.next += BLOCK;
            ctx.sync(&self.next);
            ctx.send(from, Message::Grant { start, end: self.next });
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &i64 {
        &self.next
    }

    fn inspect_state(&self) -> impl Serialize {
        self.next
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().monotonic_across_restarts(
            "the counter never falls",
            |node| node.next,
            |old, new| old <= new,
        )
    }
}

struct Front {
    /// The end of the last block that this node took. It is on disk, because a copy of a grant can arrive
    /// after a restart.
    floor: i64,
    stock: VecDeque<i64>,
    waiting: VecDeque<Call>,
    /// Whether the timer for another attempt is set.
    fetching: bool,
}

impl Role for Front {
    const NAME: &'static str = "front";
}

impl Node for Front {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = i64;

    fn start(_: &(), floor: i64, ctx: &mut Context<'_, Self>) -> Self {
        let mut front = Front { floor, stock: VecDeque::new(), waiting: VecDeque::new(), fetching: false };
        front.serve(ctx);
        front
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.waiting.len() >= BACKLOG {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no ids in stock");
        }
        self.waiting.push_back(call);
        self.serve(ctx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let Message::Grant { start, end } = message else { return };
        if start < self.floor || !self.fetching {
            return;
        }
        self.floor = end;
        self.stock.extend(start..end);
        self.fetching = false;
        ctx.cancel_timer(());
        ctx.sync(&self.floor);
        self.serve(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.note(format_args!("no block has arrived, and {} ids are left", self.stock.len()));
        self.fetching = false;
        self.serve(ctx);
    }

    fn durable(&self) -> &i64 {
        &self.floor
    }

    fn inspect_state(&self) -> impl Serialize {
        (self.floor, self.stock.len(), self.waiting.len())
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts("the floor never falls", |node| node.floor, |old, new| old <= new)
            .agreed("a block has one owner", |id, node| (node.floor > 0).then_some((node.floor, id)))
            .always("the allocator remembers every block", Self::check_blocks)
            .eventually("no client waits", |view| view.nodes().all(|(_, node)| node.waiting.is_empty()))
            .sometimes("a client waits for a block", |view| {
                view.nodes().any(|(_, node)| !node.waiting.is_empty())
            })
    }
}

impl Front {
    /// Answers as many clients as possible, and asks for a block if few ids are left.
    fn serve(&mut self, ctx: &mut Context<'_, Self>) {
        let count = self.waiting.len().min(self.stock.len());
        for (call, id) in self.waiting.drain(..count).zip(self.stock.drain(..count)) {
            ctx.reply(call, Response::GenerateOk { id: Value::from(id) });
        }

        if self.stock.len() < LOW && !self.fetching {
            self.fetching = true;
            for allocator in Blocks::nodes_of::<Allocator>(ctx) {
                ctx.send(allocator, Message::Fetch);
            }
            ctx.set_timer((), Span::from_millis(200));
        }
    }

    fn check_blocks(view: View<'_, Self>) -> Result<(), String> {
        let up = view.nodes_of::<Allocator>().map(|(_, allocator)| allocator.next);
        let down = view.down_nodes_of::<Allocator>().map(|(_, next)| *next);
        let Some(next) = up.chain(down).max() else { return Ok(()) };
        for (id, front) in view.nodes() {
            if front.floor > next {
                return Err(format!("{id} has ids below {}, but the allocator is at {next}", front.floor));
            }
        }
        Ok(())
    }
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("storm.json is readable").leak();
        rumormill::strategy::storms::<Blocks>(storm).assert_pass(100);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Blocks>("node"))
}
