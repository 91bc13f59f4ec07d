//! The `omnipaxos` crate, unchanged, as a linearizable key-value store. Reads go through the log, too.
//!
//! OmniPaxos expects links like those of TCP, so its messages travel over [`Connections`].

mod disk;

use std::collections::BTreeMap;

use kv_store::{Bug, Config, Store};
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::messages::sequence_paxos::{PaxosMessage, PaxosMsg};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use rumormill::NodeId;
use rumormill::library::{Arrival, Connections, Frame, Opaque};
use rumormill::node::{Call, Context, Durability, Invariants, Node};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request};

use disk::SharedDisk;
pub use disk::{Disk, Entry};

const TICK: Span = Span::from_millis(150);
const CONNECTION_TIMEOUT: Span = Span::from_secs(1);

/// A server of an OmniPaxos cluster.
pub struct PaxosNode {
    /// The result of all entries that this node has applied.
    pub store: Store,
    applied: usize,
    pid: u64,
    paxos: OmniPaxos<Entry, SharedDisk>,
    disk: SharedDisk,
    connections: Connections<Opaque<Message<Entry>>>,
    /// The ballot and log length that each follower last acknowledged. Only the invariant reads it.
    acks: BTreeMap<NodeId, (Ballot, usize)>,
}

/// The periodic timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Advances the clock of OmniPaxos.
    Tick,
    /// Retransmits frames, and detects broken connections.
    Connections,
}

impl Node for PaxosNode {
    type Workload = LinKv;
    type Config = Config;
    type Message = Frame<Opaque<Message<Entry>>>;
    type Timer = Timer;
    type Durable = Opaque<Disk>;
    const DURABILITY: Durability = Durability::OnSync;

    fn start(_: &Config, Opaque(disk): Opaque<Disk>, ctx: &mut Context<'_, Self>) -> Self {
        let pid = to_pid(ctx.me());
        let disk = SharedDisk::new(disk);
        let nodes = ctx.nodes().iter().map(to_pid).collect();
        let cluster = ClusterConfig { configuration_id: 1, nodes, ..Default::default() };
        let server = ServerConfig {
            pid,
            election_tick_timeout: 1,
            resend_message_tick_timeout: 2,
            ..Default::default()
        };

        let paxos = cluster.build_for_server(server, disk.clone()).expect("the configuration is valid");
        ctx.set_timer(Timer::Tick, TICK);
        ctx.set_timer(Timer::Connections, Span::ZERO);
        let connections = Connections::new(CONNECTION_TIMEOUT);
        PaxosNode {
            store: Store::default(),
            applied: 0,
            pid,
            paxos,
            disk,
            connections,
            acks: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let is_read = matches!(request, Request::Read { .. });
        if ctx.config().bug == Some(Bug::StaleRead) && is_read && self.is_leader() {
            return self.store.answer(request, call, ctx);
        }
        self.store.propose(request, call, ctx, |command| self.paxos.append(Entry(command)));
        self.flush(ctx);
    }

    fn on_message(&mut self, from: NodeId, frame: Self::Message, ctx: &mut Context<'_, Self>) {
        for arrival in self.connections.receive(ctx, from, frame) {
            match arrival {
                Arrival::Content(Opaque(message)) => {
                    if let Message::SequencePaxos(PaxosMessage { msg: PaxosMsg::Accepted(ack), .. }) =
                        &message
                    {
                        self.acks.insert(from, (ack.n, ack.accepted_idx));
                    }
                    self.paxos.handle_incoming(message);
                }
                Arrival::Broken => self.paxos.reconnected(to_pid(from)),
            }
        }
        self.flush(ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Tick => {
                ctx.set_timer(Timer::Tick, TICK);
                self.paxos.tick();
            }
            Timer::Connections => {
                for peer in self.connections.tick(ctx, Timer::Connections) {
                    self.paxos.reconnected(to_pid(peer));
                }
            }
        }
        self.flush(ctx);
    }

    fn to_durable(&self) -> Opaque<Disk> {
        Opaque(self.disk.state.borrow().clone())
    }

    fn invariants() -> Invariants<Self> {
        // Clients notice a lost entry only if the other copies become unreachable, too.
        // This notices it at the restart.
        Invariants::<Self>::new().always("acknowledged entries are kept", |view| {
            for (id, node) in view.nodes() {
                let acks = view.nodes().filter_map(|(_, leader)| leader.acks.get(&id));
                let Some(&(ballot, length)) = acks.max() else { continue };
                let disk = node.disk.state.borrow();
                if (disk.accepted, disk.log.len()) < (Some(ballot), length) {
                    return Err(format!(
                        "{id} forgot that it accepted {length} entries in round {}",
                        ballot.n
                    ));
                }
            }
            Ok(())
        })
    }
}

impl PaxosNode {
    /// Returns whether this node considers itself the leader, and has finished the prepare phase.
    pub fn is_leader(&self) -> bool {
        self.paxos.get_current_leader() == Some((self.pid, true))
    }

    /// Turns the outputs of OmniPaxos into effects.
    fn flush(&mut self, ctx: &mut Context<'_, Self>) {
        if ctx.config().bug == Some(Bug::SendBeforeSync) {
            self.send_outgoing(ctx);
        }
        if self.disk.needs_sync.take() {
            ctx.sync(&self.to_durable());
        }

        self.send_outgoing(ctx);

        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            let LogEntry::Decided(Entry(command)) = entry else { unreachable!("the log is never compacted") };
            self.store.apply(command, ctx);
            self.applied += 1;
        }
    }

    fn send_outgoing(&mut self, ctx: &mut Context<'_, Self>) {
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            self.connections.send(ctx, NodeId(message.get_receiver() as u32 - 1), Opaque(message));
        }
    }
}

/// Shifts an id by one, because OmniPaxos reserves 0.
fn to_pid(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}
