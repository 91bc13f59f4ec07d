//! The context of a handler: what a node can read besides its own state, and the effects that it can request.

use std::fmt;

use super::hosted::Surroundings;
use super::{
    Call, Effect, ErrorCode, EventOf, HandlerEnv, Node, Outbox, QueuedEffect, Rejection, ResponseOf, Source,
};
use crate::base::byte_size::ByteSize;
use crate::base::id::{Members, NodeId};
use crate::base::rng::Stream;
use crate::base::time::{Span, Time};
use crate::base::value::Value;
use crate::node::service::{Ask, Service};

/// What a handler can access besides its own state: settings, clock, cluster, random numbers and effects.
/// Results of getters such as [`config`](Context::config) do not borrow the context, so a handler can keep
/// them while it sends.
#[derive(Debug)]
pub struct Context<'a, N: Node> {
    config: &'a N::Config,
    pub(super) env: HandlerEnv<'a>,
    stream: Option<Stream>,
    pub(crate) outbox: &'a mut Outbox<N>,
}

impl<'a, N: Node> Context<'a, N> {
    #[doc(hidden)]
    #[inline(always)]
    pub fn new(config: &'a N::Config, env: HandlerEnv<'a>, outbox: &'a mut Outbox<N>) -> Context<'a, N> {
        outbox.begin();
        Context { config, env, stream: None, outbox }
    }

    /// Returns the context of the same input for the handler of an inner node, which has its own outbox.
    pub(super) fn for_inner<'r, R: Node>(
        &'r mut self,
        Surroundings { config, members, adjacency }: Surroundings<'r, R>,
        outbox: &'r mut Outbox<R>,
    ) -> Context<'r, R> {
        outbox.inherit_from(self.outbox);
        Context::new(config, HandlerEnv { members, adjacency, ..self.env.reborrow() }, outbox)
    }

    /// Returns the protocol's settings. A node need not store them.
    pub fn config(&self) -> &'a N::Config {
        self.config
    }

    /// Returns the id of this node.
    pub fn me(&self) -> NodeId {
        self.env.me
    }

    /// Returns the time on this node's clock.
    /// The clock may be wrong, run at another rate, and jump forward and back.
    /// For a node that runs for real, it is the system's time, which counts from 1970.
    pub fn now(&self) -> Time {
        super::wall_clock::note_wall_clock_read();
        self.env.now
    }

    /// Returns the time on this node's monotonic clock, which is the right one for timeouts.
    /// It never jumps and never goes back, but like the node's timers it may run at another rate.
    pub fn monotonic_now(&self) -> Time {
        self.env.host_time + self.outbox.drift
    }

    /// Returns the true time of the run, without the offset, drift and jumps of the node's clock.
    pub fn host_time(&self) -> Time {
        self.env.host_time
    }

    /// Returns the source of the current input.
    #[doc(hidden)]
    pub fn source(&self) -> Source {
        self.env.rng.source
    }

    /// Returns all members of the cluster, including this node.
    pub fn nodes(&self) -> &'a Members {
        self.env.members
    }

    /// Returns all other members of the cluster.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<'a, N> {
        let HandlerEnv { me, members, .. } = self.env;
        members.iter().filter(move |node| *node != me)
    }

    /// Returns this node's neighbours in the scenario's topology (a grid by default).
    /// [`peers`](Context::peers) ignores the topology.
    pub fn neighbours(&self) -> Neighbours<'a> {
        let HandlerEnv { me, members, adjacency, .. } = &self.env;
        Neighbours::new(*me, members, adjacency.neighbours_of(*me))
    }

    /// Returns the bytes that a value adds to a message: its JSON text, plus the simulated size from the
    /// workload's setting `size`.
    pub fn size_of(&self, value: &Value) -> ByteSize {
        ByteSize::from_bytes(value.size() as u64 + self.env.value_sizes.size_of(value).as_bytes())
    }

    /// Returns the random number generator for the current input.
    /// Its seed depends on the time and the source of the input.
    ///
    /// The sequence of numbers stays the same in all future versions. The generator also implements the
    /// traits of `rand`: after `use rumormill_node::rand::RngExt as _;`, `ctx.rng().random_range(1..=6)`
    /// works.
    ///
    /// A new version of `rand` may change what its traits return, and so your runs. Prefer the generator's
    /// own methods, such as `below(6)`.
    pub fn rng(&mut self) -> &mut Stream {
        let env = &mut self.env;
        self.stream.get_or_insert_with(|| env.stream())
    }

    /// Returns whether to take a path that is correct but rarely needed, such as an early snapshot:
    /// `if log.len() > 10_000 || ctx.rare_path("early snapshot") { .. }`.
    ///
    /// Hunts and property tests switch on some paths in each run, and then often answer yes until the faults
    /// end. Other simulations do so only if their scenario says it. Outside the simulator, the answer is
    /// always no. Asking does not change the numbers of [`rng`](Context::rng).
    #[must_use]
    pub fn rare_path(&mut self, name: &'static str) -> bool {
        let Some(switch) = &self.outbox.rare_paths.0 else { return false };
        // `stream` creates the handler's generator anew, so its first word identifies the handler.
        let is_taken = switch.decide(name, self.env.host_time, &mut || self.env.stream().next_word());
        if is_taken {
            self.note(super::adapters::TakenPath(name));
        }
        is_taken
    }

    /// Appends `k` distinct random peers to `picked`.
    ///
    /// It never picks this node, `except`, or a peer that is already in `picked`.
    /// If only `k` peers or fewer are left, it appends all of them and draws no random number.
    ///
    /// Otherwise it draws random node ids, about one for each pick, and skips those that it cannot pick.
    /// So removing a node from the cluster does not change the other picks.
    ///
    /// The peers come from the whole cluster, and not only from the node's neighbours.
    pub fn pick_peers(&mut self, k: usize, except: Option<NodeId>, picked: &mut Vec<NodeId>) {
        self.sample_peers(k, except, picked, 0);
    }

    /// Appends up to `k` random peers to `list`, other than `except` and those in `list[start..]`.
    #[inline]
    fn sample_peers(&mut self, k: usize, except: Option<NodeId>, list: &mut Vec<NodeId>, start: usize) {
        let me = self.me();
        let members = self.nodes();
        let candidates = PeerCandidates::new(members, me, except);
        let available = candidates.count_without(&list[start..]);
        let target_len = list.len() + k.min(available);

        if k >= available || 2 * (target_len - start) > members.id_count() as usize {
            // All candidates or over half of all ids are needed, so random draws would mostly hit picked
            // nodes. Instead, append all ids to `list`, which saves an allocation, and keep the first
            // candidates among them. The ids are shuffled unless all candidates are kept.
            let old_len = list.len();
            list.extend((0..members.id_count()).map(NodeId));
            if k < available {
                self.rng().shuffle(&mut list[old_len..]);
            }

            let (earlier, all_ids) = list.split_at_mut(old_len);
            candidates.move_to_front(all_ids, &earlier[start..]);
            list.truncate(target_len);
            return;
        }

        // Move the generator into a local variable, so that its state can stay in registers during the loop.
        let mut stream = self.stream.take().unwrap_or_else(|| self.env.stream());
        while list.len() < target_len {
            let node = NodeId(stream.below(members.id_count().into()) as u32);
            if candidates.can_pick(node, &list[start..]) {
                list.push(node);
            }
        }

        self.stream = Some(stream);
    }

    /// Sends a message to a node.
    ///
    /// A message to this node itself does not use the network: it arrives after the handler, without delay,
    /// and no fault of the network affects it. Events that are already due come first.
    ///
    /// # Panics
    /// If `to` is no node of the cluster.
    #[inline]
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: N::Message) {
        assert!(to.0 < self.env.members.id_count(), "{to} is not a node of the cluster");
        self.outbox.push(Effect::Send(to, message));
    }

    /// Sends a message to `k` random peers, chosen as in [`pick_peers`](Context::pick_peers).
    /// Returns the number of receivers, which is less than `k` in a small cluster.
    pub fn send_to_peers(&mut self, k: usize, except: Option<NodeId>, message: N::Message) -> usize {
        self.outbox.follow_files();

        // Append the receivers to those of earlier messages. The list is taken out of the outbox meanwhile,
        // because `sample_peers` borrows the whole context.
        let mut receivers = std::mem::take(&mut self.outbox.receivers);
        let start = receivers.len();
        self.sample_peers(k, except, &mut receivers, start);
        let count = receivers.len() - start;

        // A message with one receiver is moved, not copied.
        let only_receiver = if count == 1 { receivers.pop() } else { None };
        self.outbox.receivers = receivers;
        match only_receiver {
            Some(to) => self.outbox.push(Effect::Send(to, message)),
            None if count > 0 => self.outbox.effects.push(QueuedEffect::SendToMany(count as u32, message)),
            None => {}
        }
        count
    }

    /// Answers a client's request.
    pub fn reply(&mut self, call: Call, response: ResponseOf<N>) {
        self.outbox.push_reply(Effect::Reply(call, response));
    }

    /// Answers a client's request with an error.
    pub fn reject(&mut self, call: Call, code: ErrorCode, text: impl Into<String>) {
        self.outbox.push_reply(Effect::Reject(call, Rejection { code, text: text.into() }));
    }

    /// Sets a timer to fire after a delay. If the timer is already pending, it fires only at the new time.
    /// With [`Span::FOREVER`] it never fires.
    pub fn set_timer(&mut self, timer: N::Timer, delay: Span) {
        self.outbox.push(match delay {
            Span::FOREVER => Effect::CancelTimer(timer),
            delay => Effect::SetTimer(timer, delay),
        });
    }

    /// Cancels a timer, if it is pending.
    pub fn cancel_timer(&mut self, timer: N::Timer) {
        self.outbox.push(Effect::CancelTimer(timer));
    }

    /// Sends a request to a service. [`on_answer`](Node::on_answer) gets the answer together with `question`,
    /// an id of your choice. Services always answer, even during a partition. The answer is lost only if the
    /// node crashes before it arrives.
    ///
    /// The service may still execute a request whose answer is lost. A test with `Solo` has no services, so
    /// respond yourself with `node.answer(question, answer)`.
    ///
    /// Keys and values are `Value`s: `Value::from_serialize(&data)` converts your own data, and
    /// `value.read()` converts it back.
    ///
    /// A read of `seq-kv` may stay stale forever. To get the latest state, first write a value that the store
    /// has never had, which forces it to catch up. `crates/protocols/src/kv_counter.rs` is an example.
    ///
    /// # Panics
    /// If the service does not support the request.
    /// Only `lin-tso` returns timestamps, and `lin-tso` supports no other request.
    #[track_caller]
    pub fn ask(&mut self, service: Service, question: u64, ask: Ask) {
        assert!(service.answers(&ask), "{service} does not support {ask:?}");
        self.outbox.push(Effect::Ask(service, question, Box::new(ask)));
    }

    /// Reports an event to observers of the run.
    #[inline]
    pub fn emit(&mut self, event: EventOf<N>) {
        self.outbox.follow_files();
        self.outbox.effects.push(QueuedEffect::Emit(event));
    }

    /// Writes a line to the node's log: `ctx.note(format_args!("leader of term {term}"))`.
    ///
    /// Notes appear with the node and the time in reports, traces and pages, and on stderr if the node is
    /// served. They are no part of the run or of its digest. The text is formatted only if the log is read,
    /// so formatting must have no side effects.
    #[inline]
    pub fn note(&self, text: impl fmt::Display) {
        if let Some(log) = &self.outbox.notes.0 {
            log.push(self.env.host_time, self.env.me, &text);
        }
    }
}

/// The nodes from which a handler picks random peers: all members except itself and one other.
#[derive(Clone, Copy)]
struct PeerCandidates<'a> {
    members: &'a Members,
    /// Saves a lookup for each draw in a cluster without absent nodes.
    are_all_present: bool,
    me: NodeId,
    /// Equal to `me` if no other node is excluded.
    except: NodeId,
}

impl<'a> PeerCandidates<'a> {
    #[inline]
    fn new(members: &'a Members, me: NodeId, except: Option<NodeId>) -> PeerCandidates<'a> {
        let are_all_present = members.present_count() == members.id_count();
        PeerCandidates { members, are_all_present, me, except: except.unwrap_or(me) }
    }

    /// Returns whether a node is a member. Its id must be below `id_count`.
    #[inline]
    fn is_member(self, node: NodeId) -> bool {
        self.are_all_present || self.members.contains(node)
    }

    #[inline]
    fn contains(self, node: NodeId) -> bool {
        node != self.me && node != self.except && self.is_member(node)
    }

    #[inline]
    fn can_pick(self, node: NodeId, picked: &[NodeId]) -> bool {
        self.contains(node) && picked.iter().all(|other| *other != node)
    }

    /// Returns the number of candidates that are not in `picked`.
    #[inline]
    fn count_without(self, picked: &[NodeId]) -> usize {
        let mut count = self.members.present_count() as usize;
        if self.is_member(self.me) {
            count -= 1;
        }
        // If no other node is excluded, `except` is `me`, which must not be subtracted twice.
        if self.except != self.me && self.members.contains(self.except) {
            count -= 1;
        }
        for node in picked {
            // `self.contains` tests for a candidate, but may accept an id beyond the cluster, which `picked`
            // can hold. `members.contains` rejects such an id.
            if self.contains(*node) && self.members.contains(*node) {
                count -= 1;
            }
        }
        count
    }

    /// Copies the candidates that are not in `picked` to the front of `nodes`, in order.
    #[inline]
    fn move_to_front(self, nodes: &mut [NodeId], picked: &[NodeId]) {
        let mut end = 0;
        for index in 0..nodes.len() {
            if self.can_pick(nodes[index], picked) {
                nodes[end] = nodes[index];
                end += 1;
            }
        }
    }
}

/// The neighbours of a node in the topology.
#[derive(Clone, Copy, Debug)]
pub enum Neighbours<'a> {
    /// All other members of the cluster.
    All(NodeId, &'a Members),
    /// Only the listed nodes.
    Listed(&'a [NodeId]),
}

/// An iterator over neighbours. It is one type for both variants of [`Neighbours`].
struct NeighbourIter<'a> {
    neighbours: Neighbours<'a>,
    /// The next node id for `All`, or the next list index for `Listed`.
    next: u32,
}

impl Iterator for NeighbourIter<'_> {
    type Item = NodeId;

    fn next(&mut self) -> Option<NodeId> {
        loop {
            let i = self.next;
            let (node, is_neighbour) = match self.neighbours {
                Neighbours::All(_, members) if i == members.id_count() => return None,
                Neighbours::All(me, members) => (NodeId(i), i != me.0 && members.contains(NodeId(i))),
                Neighbours::Listed(nodes) => (*nodes.get(i as usize)?, true),
            };

            self.next += 1;
            if is_neighbour {
                return Some(node);
            }
        }
    }
}

impl<'a> Neighbours<'a> {
    /// Creates the neighbours from a list. Without a list, all other members are neighbours.
    pub fn new(me: NodeId, members: &'a Members, list: Option<&'a [NodeId]>) -> Neighbours<'a> {
        list.map_or(Neighbours::All(me, members), Neighbours::Listed)
    }

    /// Iterates over the neighbours, each once.
    pub fn iter(self) -> impl Iterator<Item = NodeId> + 'a {
        NeighbourIter { neighbours: self, next: 0 }
    }

    /// Returns whether a node is a neighbour.
    pub fn contains(self, node: NodeId) -> bool {
        match self {
            Neighbours::All(me, members) => node != me && members.contains(node),
            Neighbours::Listed(nodes) => nodes.contains(&node),
        }
    }
}
