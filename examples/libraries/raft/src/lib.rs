//! tikv's `raft` crate, unchanged, as a linearizable key-value store. Reads go through the log, too.

mod disk;

use kv_store::{Bug, Config, Store};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{RawNode, StateRole};
use rumormill::NodeId;
use rumormill::library::Opaque;
use rumormill::node::{Ambient, Call, Context, Durability, Invariants, Node};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request};

pub use disk::Disk;

const TICK: Span = Span::from_millis(50);

/// A member of a Raft group.
pub struct RaftNode {
    /// The result of all entries that this node has applied.
    pub store: Store,
    raw: RawNode<Disk>,
}

impl Node for RaftNode {
    type Workload = LinKv;
    type Config = Config;
    // The `Debug` text of a message does not begin with its type.
    type Message = Opaque<(MessageType, Message)>;
    type Timer = ();
    type Durable = Opaque<Disk>;
    const DURABILITY: Durability = Durability::OnSync;
    // raft draws its election timeouts from `thread_rng`.
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    fn start(_: &Config, Opaque(mut disk): Opaque<Disk>, ctx: &mut Context<'_, Self>) -> Self {
        disk.voters = ctx.nodes().iter().map(to_raft_id).collect();
        let config = raft::Config {
            id: to_raft_id(ctx.me()),
            election_tick: 5,
            heartbeat_tick: 2,
            max_size_per_msg: raft::NO_LIMIT,
            pre_vote: true,
            ..Default::default()
        };

        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&config, disk, &logger).expect("the configuration is valid");
        ctx.set_timer((), TICK);
        RaftNode { store: Store::default(), raw }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let is_read = matches!(request, Request::Read { .. });
        if ctx.config().bug == Some(Bug::StaleRead) && is_read && self.is_leader() {
            return self.store.answer(request, call, ctx);
        }
        self.store.propose(request, call, ctx, |command| {
            self.raw.propose(Vec::new(), serde_json::to_vec(&command).expect("commands serialize"))
        });
        self.handle_ready(ctx);
    }

    fn on_message(&mut self, _: NodeId, Opaque((_, message)): Self::Message, ctx: &mut Context<'_, Self>) {
        match self.raw.step(message) {
            // The client of a dropped proposal times out.
            Ok(()) | Err(raft::Error::ProposalDropped) => self.handle_ready(ctx),
            Err(error) => panic!("raft rejected a message: {error}"),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.set_timer((), TICK);
        self.raw.tick();
        self.handle_ready(ctx);
    }

    fn to_durable(&self) -> Opaque<Disk> {
        Opaque(self.raw.store().clone())
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .agreed("at most one leader per term", |id, node| {
                node.is_leader().then_some((node.raw.raft.term, id))
            })
            .eventually("a leader exists", |view| view.nodes().any(|(_, node)| node.is_leader()))
    }
}

impl RaftNode {
    /// Returns whether this node considers itself the leader.
    pub fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    /// Turns the outputs of raft into effects.
    fn handle_ready(&mut self, ctx: &mut Context<'_, Self>) {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            // A leader may replicate entries while it writes them.
            send(ready.take_messages(), ctx);
            self.apply(ready.take_committed_entries(), ctx);

            self.raw.mut_store().write(&ready);
            if ctx.config().bug == Some(Bug::SendBeforeSync) {
                send(ready.take_persisted_messages(), ctx);
            }
            if ready.must_sync() {
                ctx.sync(&self.to_durable());
            }

            send(ready.take_persisted_messages(), ctx);

            let mut rest = self.raw.advance(ready);
            send(rest.take_messages(), ctx);
            self.apply(rest.take_committed_entries(), ctx);
            self.raw.advance_apply();
        }
    }

    fn apply(&mut self, entries: Vec<Entry>, ctx: &mut Context<'_, Self>) {
        // Each new leader appends an empty entry.
        for entry in entries.iter().filter(|entry| !entry.data.is_empty()) {
            self.store.apply(serde_json::from_slice(&entry.data).expect("entries are commands"), ctx);
        }
    }
}

fn send(messages: Vec<Message>, ctx: &mut Context<'_, RaftNode>) {
    for message in messages {
        ctx.send(NodeId(message.to as u32 - 1), Opaque((message.msg_type, message)));
    }
}

/// Shifts an id by one, because raft reserves 0.
fn to_raft_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}
