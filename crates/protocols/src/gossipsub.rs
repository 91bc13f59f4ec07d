//! GossipSub, the broadcast protocol of libp2p (github.com/libp2p/specs, pubsub/gossipsub, versions 1.0 to
//! 1.2), with one topic to which all nodes subscribe.
//!
//! A node forwards each new value to its mesh, a few of its neighbours. At each heartbeat it announces recent
//! values to other neighbours, which request those that they lack. All nodes are honest, so there are no peer
//! scores. `examples/gossipsub.md` has the settings and the limits.
//!
//! | on | a node |
//! |---|---|
//! | start | has an empty mesh. Its first heartbeat fills the mesh, or the first value, if that comes earlier |
//! | a client's value | sends it to the mesh, or to all neighbours with `flood_publish` |
//! | a new value | sends IDONTWANT to the mesh if the value has at least the size `idontwant`, and waits for `validation`. Then it delivers the value, and forwards it to the mesh in random order, except to its author and to nodes that have sent the value or an IDONTWANT for it |
//! | IDONTWANT | remembers it for `windows` heartbeats (go-libp2p: for 3). If the value arrives later than that, the sender of the IDONTWANT gets a copy anyway |
//! | GRAFT | adds the sender to the mesh. During a back-off, or with `d_high` mesh neighbours, it answers PRUNE and begins a back-off |
//! | PRUNE | removes the sender from the mesh, and begins a back-off of `prune_backoff` |
//! | heartbeat, first | with fewer than `d_low` mesh neighbours, grafts random ones without a back-off, up to `d`. With `d_high` or more, prunes all but `d` random ones |
//! | heartbeat, then | sends IHAVE with the ids of the last `gossip_windows` heartbeats to `d_lazy` neighbours outside the mesh, or to the share `gossip_factor` of them if that is more |
//! | IHAVE | sends IWANT for unknown ids, to each node that announces them, as go-libp2p does. rust-libp2p waits 3 s before it asks again, which is not simulated |
//! | IWANT | answers with values of the last `windows` heartbeats, at most 3 times for each node and id, and not after an IDONTWANT |

use rumormill_engine::protocol::exchange::{Step, repair_event};
use rumormill_engine::protocol::knobs::{set_timer_with_jitter, start_exchange};
use rumormill_engine::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, SettingsReview};
use rumormill_node::time::Span;
use rumormill_node::value::{Value, ValueSet, fingerprint};
use serde::{Deserialize, Serialize};

mod cache;
mod config;
mod mesh;

use cache::{Cache, State};
pub use config::Config;
use mesh::Mesh;

type Ctx<'a> = Context<'a, GossipSub>;

/// A message between nodes. The id of a value is its fingerprint.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Message {
    /// A value that the sender publishes or forwards.
    Publish {
        /// The value.
        message: Value,
        /// Number of hops from the origin, including this message.
        hops: u32,
        /// The node that has published the value.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        author: Option<NodeId>,
    },
    /// A value that the receiver has requested with `IWant`.
    Answer {
        /// The value.
        message: Value,
        /// Number of hops from the origin, including this message.
        hops: u32,
        /// The node that has published the value.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        author: Option<NodeId>,
    },
    /// The sender has added the receiver to its mesh.
    Graft,
    /// The sender has removed the receiver from its mesh, or refuses to add it.
    Prune,
    /// Announces recent values.
    IHave {
        /// The ids of the values.
        ids: Vec<u64>,
    },
    /// Requests announced values.
    IWant {
        /// The ids of the values.
        ids: Vec<u64>,
    },
    /// The sender has a value, and needs no copy of it.
    IDontWant {
        /// The id of the value.
        id: u64,
    },
    /// The sender still has the receiver in its mesh.
    Alive,
    /// A message of the anti-entropy exchange.
    Compare {
        /// The step of the exchange.
        step: Step,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Time to maintain the mesh and to announce recent values.
    Heartbeat,
    /// The validation of the value with this id is complete.
    Validated(u64),
    /// Time to compare values with a random peer.
    AntiEntropy,
}

/// A GossipSub node.
#[derive(Clone, Debug)]
pub struct GossipSub {
    seen: ValueSet,
    /// The ids of the values in `seen`.
    seen_ids: IndexSet<u64>,
    mesh: Mesh,
    cache: Cache,
    /// Whether the node has filled its mesh since its start.
    has_joined: bool,
}

impl Node for GossipSub {
    const ABOUT: &'static str =
        "libp2p's GossipSub: values travel over a mesh of a few neighbours, and are announced to the others";
    type Config = Config;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Durable = ValueSet;

    fn start(config: &Config, seen: ValueSet, ctx: &mut Ctx<'_>) -> Self {
        set_timer_with_jitter(Timer::Heartbeat, Some(config.heartbeat), ctx);
        set_timer_with_jitter(Timer::AntiEntropy, config.anti_entropy, ctx);
        let seen_ids = seen.iter().map(fingerprint).collect();
        GossipSub { seen, seen_ids, mesh: Mesh::default(), cache: Cache::default(), has_joined: false }
    }

    fn on_topology(&mut self, ctx: &mut Ctx<'_>) {
        self.mesh.on_topology(ctx);
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Ctx<'_>) {
        match request {
            Request::Broadcast { message } => {
                self.publish(message, ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "gossipsub counts no messages"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        match message {
            Message::Publish { message, hops, author } => {
                self.receive(from, Arrival { value: message, hops, author, route: Route::Mesh }, ctx)
            }
            Message::Answer { message, hops, author } => {
                self.receive(from, Arrival { value: message, hops, author, route: Route::Request }, ctx)
            }
            Message::Graft => self.mesh.on_graft(from, ctx),
            Message::Prune => self.mesh.on_prune(from, ctx),
            Message::IHave { ids } => self.request_missing(from, ids, ctx),
            Message::IWant { ids } => {
                for Arrival { value, hops, author, .. } in
                    ids.into_iter().filter_map(|id| self.cache.serve_request(id, from))
                {
                    ctx.send(from, Message::Answer { message: value, hops: hops.saturating_add(1), author });
                }
            }
            Message::IDontWant { id } => self.cache.entry(id).add_holder(from),
            Message::Alive => self.mesh.confirm(from, ctx.now()),
            Message::Compare { step } => self.handle_anti_entropy(from, step, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx<'_>) {
        match timer {
            Timer::Heartbeat => {
                self.has_joined = true;
                self.mesh.maintain(ctx);
                self.announce_recent_values(ctx);
                self.cache.age_entries(ctx.config().windows);
                ctx.set_timer(Timer::Heartbeat, ctx.config().heartbeat);
            }
            Timer::Validated(id) => {
                // The cache entry holds the value while it is being validated.
                if let State::Validating(arrival) = self.cache.entry(id).state.clone() {
                    self.deliver(arrival, ctx);
                }
            }
            Timer::AntiEntropy => {
                let digest = Message::Compare { step: Step::start(&mut self.seen) };
                start_exchange(digest, timer, ctx.config().anti_entropy, ctx);
            }
        }
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        config.review(review);
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &ValueSet {
        &self.seen
    }
}

/// A value, and how it has reached a node.
#[derive(Clone, Debug)]
struct Arrival {
    value: Value,
    /// Number of hops from the origin to this node.
    hops: u32,
    author: Option<NodeId>,
    route: Route,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Route {
    /// A client has sent the value.
    Client,
    /// A peer has published or forwarded the value.
    Mesh,
    /// This node has requested the value.
    Request,
}

impl GossipSub {
    /// Returns the mesh neighbours of this node.
    #[cfg(test)]
    fn mesh(&self) -> impl Iterator<Item = NodeId> {
        self.mesh.peers()
    }

    fn has_received(&self, id: u64) -> bool {
        self.seen_ids.contains(&id) || self.cache.is_validating(id)
    }

    /// Delivers and forwards a value from a client, if the value is new.
    fn publish(&mut self, value: Value, ctx: &mut Ctx<'_>) {
        if !self.seen.contains(&value) {
            self.deliver(Arrival { value, hops: 0, author: Some(ctx.me()), route: Route::Client }, ctx);
        }
    }

    /// Handles a copy of a value from a peer, and records that the peer has the value.
    ///
    /// A new value is delivered after the `validation` delay. If it has at least the size `idontwant`, the
    /// mesh is first told to send no further copies.
    fn receive(&mut self, from: NodeId, arrival: Arrival, ctx: &mut Ctx<'_>) {
        let id = fingerprint(&arrival.value);
        let config = ctx.config();
        self.cache.entry(id).add_holder(from);
        if self.has_received(id) {
            ctx.emit(Event::Redundant { value: arrival.value });
            return;
        }

        if config.idontwant.is_some_and(|min_size| ctx.size_of(&arrival.value) >= min_size) {
            for peer in self.mesh.peers().filter(|peer| *peer != from) {
                ctx.send(peer, Message::IDontWant { id });
            }
        }

        if config.validation == Span::ZERO {
            self.deliver(arrival, ctx);
        } else {
            self.cache.entry(id).set_state(State::Validating(arrival));
            ctx.set_timer(Timer::Validated(id), config.validation);
        }
    }

    /// Stores a validated value, and forwards it to the peers that may lack it.
    fn deliver(&mut self, arrival: Arrival, ctx: &mut Ctx<'_>) {
        // Before the first heartbeat the mesh may be empty, so fill it now.
        if !self.has_joined {
            self.has_joined = true;
            self.mesh.maintain(ctx);
        }

        let Arrival { value, hops, author, route } = arrival.clone();
        let id = fingerprint(&value);
        let entry = self.cache.entry(id);
        entry.set_state(State::Delivered(arrival));

        // With `flood_publish`, a client's value goes to all neighbours. Otherwise only the mesh gets it.
        let mut receivers: Vec<NodeId> = if route == Route::Client && ctx.config().flood_publish {
            ctx.neighbours().iter().collect()
        } else {
            self.mesh.peers().collect()
        };
        receivers.retain(|peer| !entry.is_held_by(*peer) && author != Some(*peer));

        // With limited bandwidth, a fixed order would make the same nodes wait longest for every value.
        ctx.rng().shuffle(&mut receivers);
        for peer in receivers {
            ctx.send(peer, Message::Publish { message: value.clone(), hops: hops.saturating_add(1), author });
        }

        self.seen_ids.insert(id);
        // Anti-entropy may have brought the value while it was being validated.
        let is_new = self.seen.insert(value.clone());
        ctx.emit(match route {
            _ if !is_new => Event::Redundant { value },
            Route::Client | Route::Mesh => Event::Delivered { value, hops },
            Route::Request => Event::Repaired { value },
        });
    }

    /// Requests the announced values that the node lacks.
    /// Like go-libp2p, it does so even if it has already asked another peer.
    fn request_missing(&self, from: NodeId, mut ids: Vec<u64>, ctx: &mut Ctx<'_>) {
        ids.retain(|id| !self.has_received(*id));
        if !ids.is_empty() {
            ctx.send(from, Message::IWant { ids });
        }
    }

    /// Sends the ids of recent values to random neighbours outside the mesh.
    fn announce_recent_values(&self, ctx: &mut Ctx<'_>) {
        let config = ctx.config();
        let ids = self.cache.recent_ids(config.gossip_windows);
        if ids.is_empty() {
            return;
        }

        let peers: Vec<NodeId> = ctx.neighbours().iter().filter(|peer| !self.mesh.contains(*peer)).collect();
        // Announce to the share `gossip_factor` of these peers, but to at least `d_lazy` of them.
        let count_by_factor = (config.gossip_factor.as_f64() * peers.len() as f64) as usize;
        for peer in ctx.rng().pick_many(peers, count_by_factor.max(config.d_lazy as usize)) {
            ctx.send(peer, Message::IHave { ids: ids.clone() });
        }
    }

    /// Handles a step of the anti-entropy exchange. Values that arrive this way are not forwarded.
    fn handle_anti_entropy(&mut self, from: NodeId, step: Step, ctx: &mut Ctx<'_>) {
        let reply = step.reply(&mut self.seen, |value, is_new| {
            self.seen_ids.insert(fingerprint(&value));
            ctx.emit(repair_event(value, is_new));
        });
        if let Some(step) = reply {
            ctx.send(from, Message::Compare { step });
        }
    }
}

#[cfg(test)]
mod tests;
