//! Unique ids from blocks that a majority grants.
//!
//! A node that runs low on ids claims the next block after a random delay. Nodes grant blocks in increasing
//! order, each to one owner. If two nodes claim the same block, the one with the higher id withdraws its
//! claim and grants the block to the other. A crash discards unused ids, but an open claim is resumed.

use std::collections::{BTreeSet, VecDeque};

use rumormill::prelude::*;
use rumormill::workload::unique_ids::{Request, Response, UniqueIds};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Number of ids in a block.
const BLOCK_IDS: i64 = 16;

/// Number of unused ids below which a node claims another block.
const MIN_STOCK: usize = 4;

/// Maximum number of requests that wait for an id.
const MAX_WAITING: usize = 32;

/// Minimum time before a claim is sent or repeated. The maximum is twice as long.
const CLAIM_DELAY: Span = Span::from_millis(100);

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A grant of an earlier block counts for the open claim.
    MiscountsGrants,
    /// A grant is synced only if its block is new, so a crash can undo the withdrawal of a claim.
    RevivesClaim,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A request for a block.
    Claim { block: i64 },
    /// The promise not to grant this block to another node.
    Grant { block: i64 },
    /// The rejection of a claim, with the highest block that the sender has granted.
    Refuse { highest: i64 },
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// The highest block that this node has granted, also to itself.
    highest: i64,
    /// The node to which it has granted that block.
    owner: Option<NodeId>,
    /// The block that this node has claimed, and has neither won nor given up.
    claim: Option<i64>,
}

/// A generator of ids.
#[derive(Default)]
pub struct IdBlocks {
    disk: Disk,
    /// The nodes that have granted the open claim.
    grants: BTreeSet<NodeId>,
    /// The highest block that a refusal has named.
    highest_taken: i64,
    stock: VecDeque<i64>,
    waiting: VecDeque<Call>,
}

impl Node for IdBlocks {
    const ABOUT: &'static str = "unique ids from blocks that a majority grants";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = UniqueIds;
    type Config = Config;
    type Message = Message;
    /// The next check of the stock.
    type Timer = ();
    type Durable = Disk;

    fn start(_: &Config, disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        schedule_check(ctx);
        IdBlocks { disk, ..IdBlocks::default() }
    }

    fn on_request(&mut self, Request::Generate: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.waiting.len() == MAX_WAITING {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "the node has no ids left");
        }

        self.waiting.push_back(call);
        self.serve_requests(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Claim { block } => self.answer_claim(from, block, ctx),
            Message::Grant { block } => {
                if self.disk.claim == Some(block) || ctx.config().bug == Some(Bug::MiscountsGrants) {
                    self.count_grant(from, ctx);
                }
            }
            Message::Refuse { highest } => self.highest_taken = self.highest_taken.max(highest),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if self.stock.len() < MIN_STOCK {
            let unrefused = self.disk.claim.filter(|&block| block > self.highest_taken);
            let block = unrefused.unwrap_or_else(|| self.open_claim(ctx));
            for peer in ctx.peers() {
                ctx.send(peer, Message::Claim { block });
            }
            self.count_grant(ctx.me(), ctx);
        }
        schedule_check(ctx);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl IdBlocks {
    /// Stores a claim of the first block that may be free, and returns that block.
    fn open_claim(&mut self, ctx: &mut Context<'_, Self>) -> i64 {
        let block = self.disk.highest.max(self.highest_taken) + 1;
        self.disk = Disk { highest: block, owner: Some(ctx.me()), claim: Some(block) };
        self.grants.clear();
        ctx.sync(&self.disk);
        block
    }

    fn answer_claim(&mut self, claimant: NodeId, block: i64, ctx: &mut Context<'_, Self>) {
        if block > self.disk.highest {
            self.disk.highest = block;
            self.disk.owner = Some(claimant);
            ctx.sync(&self.disk);
        } else if block == self.disk.highest && self.disk.claim == Some(block) && claimant < ctx.me() {
            self.disk.claim = None;
            self.disk.owner = Some(claimant);
            if ctx.config().bug != Some(Bug::RevivesClaim) {
                ctx.sync(&self.disk);
            }
        }

        if block == self.disk.highest && self.disk.owner == Some(claimant) {
            ctx.send(claimant, Message::Grant { block });
        } else {
            ctx.send(claimant, Message::Refuse { highest: self.disk.highest });
        }
    }

    fn count_grant(&mut self, voter: NodeId, ctx: &mut Context<'_, Self>) {
        let Some(block) = self.disk.claim else { return };
        self.grants.insert(voter);
        if self.grants.len() < ctx.nodes().majority() as usize {
            return;
        }

        self.disk.claim = None;
        ctx.sync(&self.disk);

        self.stock.extend(block * BLOCK_IDS..(block + 1) * BLOCK_IDS);
        self.serve_requests(ctx);
    }

    fn serve_requests(&mut self, ctx: &mut Context<'_, Self>) {
        let count = self.waiting.len().min(self.stock.len());
        for (call, id) in self.waiting.drain(..count).zip(self.stock.drain(..count)) {
            ctx.reply(call, Response::GenerateOk { id: id.into() });
        }
    }
}

fn schedule_check(ctx: &mut Context<'_, IdBlocks>) {
    let delay = ctx.rng().span(CLAIM_DELAY, CLAIM_DELAY + CLAIM_DELAY);
    ctx.set_timer((), delay);
}
