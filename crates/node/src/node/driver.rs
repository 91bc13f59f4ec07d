//! Runs a node from an event loop of your own, with any transport and any storage.
//!
//! A [`Driver`] does no I/O. The loop passes in each input with the current time, and then
//! performs the [`Action`]s in their order. `examples/udp_cluster.rs` is a complete program.

use std::collections::VecDeque;

use crate::base::hash::hash_of;
use crate::base::id::{ClientId, Members, NodeId, max_node_id};
use crate::base::rng::{DomainKeys, OccurrenceCounter};
use crate::base::time::{Span, Time};
use crate::base::topology::Adjacency;
use crate::base::value::ValueSizes;
use crate::node::adapters::UNTIL_WOKEN;
use crate::node::log::{LogLine, LogQueue, NoteSink};
use crate::node::owned_node::OwnedNode;
use crate::node::roles::layout::show_role_names;
use crate::node::service::{Answer, Ask, Service};
use crate::node::wall_clock::WallClock;
use crate::node::{
    self, Call, EarlierInputs, Effect, EventOf, HandlerEnv, Input, InputOf, Node, Outbox, Rejection,
    RequestOf, ResponseOf, RngScope, Source,
};

mod questions;
mod timers;

use questions::Questions;
use timers::{Due, HandlerTime, Timers};

/// Maximum time for which the effects of a held start wait for the first input.
const MAX_START_DELAY: Span = Span::from_secs(1);

/// The time after which timers are due again, if the event loop has fired them while a store was pending.
const STORE_RETRY_DELAY: Span = Span::from_millis(1);

/// What an event loop must do for its node.
/// Later versions add no variants, because a loop could not safely ignore them.
#[derive(Debug)]
pub enum Action<N: Node> {
    /// Replace the stored state atomically, and wait until it is on disk before the next action.
    /// If that fails, stop the node.
    ///
    /// A node that does not [sync](crate::node::Context::sync) by itself asks for this after all its inputs,
    /// whether or not they have changed the state. A [`DataFolder`](crate::node::data_folder::DataFolder)
    /// then skips the write.
    Store(N::Durable),
    /// Send a message to a peer. The transport may lose, delay or duplicate it.
    Send(NodeId, N::Message),
    /// Answer the request that was passed to [`Driver::request`] with this number.
    Reply(u64, Result<ResponseOf<N>, Rejection>),
    /// Send a request to a service, and pass its answer to [`Driver::answer`] with this number.
    /// Each start of the node uses other numbers. They are below 2^53, so JSON does not round them.
    Ask(Service, u64, Box<Ask>),
    /// Report an event, for example to the application. It may be ignored.
    Emit(EventOf<N>),
}

/// The error for a message that the simulator could never deliver, so that a node need not be prepared for
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidMessage {
    /// The sender is the node itself, or no member of the cluster.
    #[error("the sender {0} is not a peer")]
    Sender(NodeId),
    /// The message contains the id of a node outside the cluster.
    #[error("there is no node number {}", .0.0)]
    UnknownNode(NodeId),
}

/// A running node with its timers, and the actions that it waits for.
#[non_exhaustive]
pub struct Driver<N: Node> {
    node: OwnedNode<N>,
    config: N::Config,
    env: Environment,
    /// The effects of the start until they are released, with the deadline for that.
    held_start: Option<(Time, Outbox<N>)>,
    timers: Timers<N::Timer>,
    /// The timer that the node has set to [`UNTIL_WOKEN`].
    idle_timer: Option<N::Timer>,
    /// The timers of background syncs.
    /// Unlike other timers, they cannot be cancelled, and equal ones do not replace each other.
    sync_timers: VecDeque<(Due, N::Timer)>,
    /// The messages that the node has sent to itself.
    own_messages: VecDeque<(Due, N::Message)>,
    questions: Questions,
    actions: VecDeque<Action<N>>,
    /// Whether a node that does not sync has run a handler since its last [`Action::Store`].
    needs_store: bool,
    stores: StoreCounts,
    /// No timer is due before this time, until the event loop asks for an action. Otherwise a loop that first
    /// fires all due timers would wait forever for the end of a sync.
    retry_at: Time,
    log: LogQueue,
}

/// How many stores of syncs have reached each stage.
#[derive(Default)]
struct StoreCounts {
    queued: u64,
    /// The event loop has got these.
    begun: u64,
    /// The event loop has asked for another action after these, so they are on disk.
    finished: u64,
}

/// What handlers can read besides the state of their node.
struct Environment {
    keys: DomainKeys,
    me: NodeId,
    members: Members,
    adjacency: Adjacency,
    inputs: OccurrenceCounter,
    wall_clock: WallClock,
}

impl Environment {
    /// Returns the environment for the handler of an input from `source`.
    /// Also counts the input, so that several from one source at one instant get different random numbers.
    fn for_handler(&mut self, source: Source, now: Time) -> HandlerEnv<'_> {
        let Environment { keys, me, members, adjacency, inputs, wall_clock } = self;
        let earlier = inputs.count_and_record(now, (u64::from(me.0), source.to_seed_word()));
        let rng = RngScope { run: keys, incarnation: 0, source, earlier: EarlierInputs::Known(earlier) };
        HandlerEnv {
            me: *me,
            host_time: now,
            now: wall_clock.read(now),
            members,
            adjacency,
            value_sizes: &ValueSizes::NONE,
            rng,
        }
    }
}

impl<N: Node> Driver<N> {
    /// Starts a node from the state that it has stored last, or for the first time from the default state.
    ///
    /// The node's [wall clock](crate::node::Context::now) shows the `now` of each call, so the driver reads
    /// no clock. A node that runs for real needs
    /// [`start_with_system_clock`](Driver::start_with_system_clock).
    ///
    /// Use another `seed` for each start, because nodes draw nonces that must not repeat.
    /// Start a node with [files](Node::FILES) within `fs::Root::run`. It keeps that root.
    ///
    /// # Panics
    /// If `me` is not one of the `members`.
    pub fn start(
        config: N::Config,
        stored: N::Durable,
        me: NodeId,
        members: Members,
        seed: u64,
        now: Time,
    ) -> Driver<N> {
        let mut driver = Driver::start_held(config, stored, me, members, seed, now, WallClock::Manual);
        driver.release_start(now);
        driver
    }

    /// Like [`start`](Driver::start), but the node's wall clock is that of the system, so that all nodes of a
    /// machine agree. `now` is then only the time of a monotonic clock, here and in all other methods.
    /// The system's time is mixed into `seed`, so each start draws other random numbers.
    ///
    /// # Panics
    /// If `me` is not one of the `members`.
    pub fn start_with_system_clock(
        config: N::Config,
        stored: N::Durable,
        me: NodeId,
        members: Members,
        seed: u64,
        now: Time,
    ) -> Driver<N> {
        let mut driver = Driver::start_held(config, stored, me, members, seed, now, WallClock::System);
        driver.release_start(now);
        driver
    }

    /// Starts a node, but holds the effects and timers of its start back until its first input, or for at
    /// most [`MAX_START_DELAY`].
    pub(super) fn start_held(
        config: N::Config,
        stored: N::Durable,
        me: NodeId,
        members: Members,
        seed: u64,
        now: Time,
        wall_clock: WallClock,
    ) -> Driver<N> {
        assert!(members.contains(me), "{me} is not a member of its cluster");
        let _names = show_role_names::<N>(&config, members.id_count());

        // Even with a fixed seed, each start of a real node must draw other nonces.
        let seed = match wall_clock {
            WallClock::System => hash_of(&(seed, wall_clock.read(now))),
            WallClock::Manual => seed,
        };
        let mut env = Environment {
            keys: DomainKeys::new(seed, None, "node"),
            me,
            members,
            adjacency: Adjacency::default(),
            inputs: OccurrenceCounter::default(),
            wall_clock,
        };

        let log = LogQueue::default();
        let mut outbox = Outbox::of_real_host(&log);
        let node = node::start(&config, stored, env.for_handler(Source::Start, now), &mut outbox);
        Driver {
            node: OwnedNode::new(node),
            config,
            env,
            held_start: Some((now + MAX_START_DELAY, outbox)),
            timers: Timers::new(),
            idle_timer: None,
            sync_timers: VecDeque::new(),
            own_messages: VecDeque::new(),
            questions: Questions::new(hash_of(&(seed, now))),
            actions: VecDeque::new(),
            needs_store: false,
            stores: StoreCounts::default(),
            retry_at: Time::ZERO,
            log,
        }
    }

    /// Returns the node.
    pub fn node(&self) -> &N {
        &self.node
    }

    /// Passes a client's request to the node.
    /// `call` is a number of your choice, which comes back in [`Action::Reply`].
    pub fn request(&mut self, call: u64, request: RequestOf<N>, now: Time) {
        self.request_from(ClientId(0), call, request, now);
    }

    pub(super) fn request_from(&mut self, client: ClientId, call: u64, request: RequestOf<N>, now: Time) {
        self.handle(
            Input::Request(request, Call::new(call)),
            Source::Client(client),
            HandlerTime::on_time(now),
        );
    }

    /// Passes a peer's message to the node.
    ///
    /// # Errors
    /// If the sender or the message does not fit the cluster. The node does not see such a message.
    pub fn message(&mut self, from: NodeId, message: N::Message, now: Time) -> Result<(), InvalidMessage> {
        if from == self.env.me || !self.env.members.contains(from) {
            return Err(InvalidMessage::Sender(from));
        }

        if let Some(node) = max_node_id(&message)
            && node.0 >= self.env.members.id_count()
        {
            return Err(InvalidMessage::UnknownNode(node));
        }

        self.handle(Input::Message(from, message), Source::Peer(from), HandlerTime::on_time(now));
        Ok(())
    }

    /// Sets the node's neighbours. Until then, all its peers are neighbours.
    pub fn topology(&mut self, neighbours: Vec<NodeId>, now: Time) {
        self.env.adjacency = Adjacency::for_node(self.env.me, neighbours);
        self.handle(Input::Topology, Source::Topology, HandlerTime::on_time(now));
    }

    /// Passes a service's answer to the node. `question` is the number in the [`Action::Ask`].
    ///
    /// An answer is ignored if its question has had one already, or is that of an earlier start.
    pub fn answer(&mut self, service: Service, question: u64, answer: Result<Answer, Rejection>, now: Time) {
        let Some(own_number) = self.questions.close(service, question) else { return };
        self.handle(
            Input::Answer(own_number, Box::new(answer)),
            Source::Service(service),
            HandlerTime::on_time(now),
        );
    }

    /// Returns the service whose answer to a question the node waits for.
    pub(super) fn find_asked_service(&self, question: u64) -> Option<Service> {
        self.questions.find_service(question)
    }

    /// Returns when [`fire_timers`](Driver::fire_timers) must be called next. That time may have passed.
    pub fn next_timer(&self) -> Option<Time> {
        if let Some((deadline, _)) = &self.held_start {
            return Some(*deadline);
        }
        // Timers of syncs and messages to the node itself are due at once, so other timers need no comparison
        // with them.
        let sync_due = self.sync_timers.front().map(|(due, _)| due.at);
        let message_due = self.own_messages.front().map(|(due, _)| due.at);
        let due = sync_due.or(message_due).or_else(|| self.timers.next_due())?;
        Some(due.max(self.retry_at))
    }

    /// Fires the timers that are due, and delivers the messages that the node has sent to itself.
    /// Also releases the effects of a held start, if its deadline has come.
    ///
    /// The timer of a sync waits until [`next_action`](Driver::next_action) has returned its store and
    /// has been called again. So do timers and messages that follow a sync. Perform the actions between
    /// two calls of this method.
    pub fn fire_timers(&mut self, now: Time) {
        if self.held_start.as_ref().is_some_and(|(deadline, _)| *deadline <= now) {
            self.release_start(now);
        }

        if self.stores.finished < self.stores.queued {
            self.retry_at = now + STORE_RETRY_DELAY;
        }

        let me = self.env.me;
        for (_, message) in take_stored(&mut self.own_messages, self.stores.finished) {
            self.handle(Input::Message(me, message), Source::Peer(me), HandlerTime::on_time(now));
        }

        for (_, timer) in take_stored(&mut self.sync_timers, self.stores.finished) {
            // As in the simulator, the timer of a sync replaces an equal timer that is pending.
            self.timers.cancel(timer);
            self.handle(Input::Timer(timer), Source::timer(&timer), HandlerTime::on_time(now));
        }

        // Fire at most as many timers as are pending now.
        // Otherwise a node that keeps setting timers without delay would starve the input.
        for _ in 0..self.timers.len() {
            let Some((due, timer)) = self.timers.take_due(now, self.stores.finished) else { return };
            self.handle(Input::Timer(timer), Source::timer(&timer), HandlerTime { due, now });
        }
    }

    /// Removes and returns the next action.
    /// Call it until it returns `None`, after the start and after each input or batch of inputs.
    pub fn next_action(&mut self) -> Option<Action<N>> {
        self.stores.finished = self.stores.begun;
        self.retry_at = Time::ZERO;

        // The store goes first, so that no effect leaves before the state behind it is on disk.
        if std::mem::take(&mut self.needs_store) {
            let _names = show_role_names::<N>(&self.config, self.env.members.id_count());
            return Some(Action::Store(self.node.to_durable()));
        }

        let action = self.actions.pop_front()?;
        if matches!(action, Action::Store(_)) {
            self.stores.begun += 1;
        }
        Some(action)
    }

    /// If the node is idle, calls `sleep`, makes the timer due that ends its idleness, and returns true.
    pub(super) fn sleep_if_idle(&mut self, now: Time, sleep: &mut dyn FnMut()) -> bool {
        let Some(timer) = self.idle_timer.take() else { return false };

        // A task that has just become ready may run during the sleep, and write to the log.
        let _names = show_role_names::<N>(&self.config, self.env.members.id_count());
        let _scope = NoteSink(Some(self.log.clone())).begin_scope(self.env.me, now);
        let _files = self.node.enter_files();
        sleep();

        self.timers.set(timer, Span::ZERO, HandlerTime::on_time(now), self.stores.queued);
        true
    }

    /// Drops the pending stores, for a host without a disk. This saves a copy of the state for each input.
    pub(super) fn skip_stores(&mut self) {
        self.needs_store = false;
        if const { N::DURABILITY.needs_sync() } {
            self.actions.retain(|action| !matches!(action, Action::Store(_)));
            self.stores.begun = self.stores.queued;
        }
    }

    /// Removes and returns the node's [notes](crate::node::Context::note).
    pub fn take_notes(&mut self) -> Vec<LogLine> {
        self.log.take()
    }

    /// Queues the effects of the start, if they are still held back. The delays of its timers count from
    /// `now`.
    pub(super) fn release_start(&mut self, now: Time) {
        if let Some((_, outbox)) = self.held_start.take() {
            self.queue_actions(outbox, HandlerTime::on_time(now));
        }
    }

    /// Runs the handler for an input, and queues its effects after those of a start that was still held back.
    fn handle(&mut self, input: InputOf<N>, source: Source, time: HandlerTime) {
        let _names = show_role_names::<N>(&self.config, self.env.members.id_count());
        self.release_start(time.now);
        let mut outbox = Outbox::of_real_host(&self.log);
        let _files = self.node.enter_files();
        node::dispatch(
            &mut *self.node,
            &self.config,
            input,
            self.env.for_handler(source, time.now),
            &mut outbox,
        );

        self.queue_actions(outbox, time);
    }

    /// Queues the effects of a handler in the simulator's order: those up to a blocking sync, then the sync,
    /// then those that it held back.
    fn queue_actions(&mut self, outbox: Outbox<N>, time: HandlerTime) {
        // A node that never syncs is stored after each handler, unless it has no durable state.
        self.needs_store = !N::DURABILITY.needs_sync() && size_of::<N::Durable>() > 0;
        if const { !N::DURABILITY.needs_sync() } {
            self.queue_effects(outbox, time);
            return;
        }

        // Cut the outbox into parts. Each but the last ends with a blocking sync.
        let mut rest = Some(Box::new(outbox));
        while let Some(mut part) = rest {
            rest = part.split_off_blocked();
            // Nothing happens between the syncs of one part, so only the last state is stored.
            let mut synced = None;
            for sync in part.syncs.drain(..) {
                if let Some(timer) = sync.timer {
                    let due = Due { at: time.now, store_count: self.stores.queued + 1 };
                    self.sync_timers.push_back((due, timer));
                }
                synced = Some(sync.state);
            }

            self.queue_effects(*part, time);
            if let Some(state) = synced {
                self.actions.push_back(Action::Store(state));
                self.stores.queued += 1;
            }
        }
    }

    /// Turns the effects in an outbox into actions, except for timers and messages to the node itself, which
    /// the driver keeps for `fire_timers`.
    fn queue_effects(&mut self, outbox: Outbox<N>, time: HandlerTime) {
        let store_count = self.stores.queued;
        for effect in outbox.effects() {
            match effect {
                Effect::Send(to, message) if to == self.env.me => {
                    self.own_messages.push_back((Due { at: time.now, store_count }, message))
                }
                Effect::Send(to, message) => self.actions.push_back(Action::Send(to, message)),
                Effect::Reply(call, response) => {
                    self.actions.push_back(Action::Reply(call.number(), Ok(response)))
                }
                Effect::Reject(call, error) => {
                    self.actions.push_back(Action::Reply(call.number(), Err(error)))
                }
                Effect::Ask(service, own_number, ask) => {
                    let question = self.questions.open(service, own_number);
                    self.actions.push_back(Action::Ask(service, question, ask));
                }
                Effect::Emit(event) => self.actions.push_back(Action::Emit(event)),
                Effect::SetTimer(timer, UNTIL_WOKEN) => {
                    self.timers.cancel(timer);
                    self.idle_timer = Some(timer);
                }
                Effect::SetTimer(timer, delay) => self.timers.set(timer, delay, time, store_count),
                Effect::CancelTimer(timer) => self.timers.cancel(timer),
            }
        }
    }
}

/// Removes and returns the inputs that wait for no more than `finished_stores`.
fn take_stored<T>(inputs: &mut VecDeque<(Due, T)>, finished_stores: u64) -> Vec<(Due, T)> {
    let count = inputs.partition_point(|(due, _)| due.store_count <= finished_stores);
    inputs.drain(..count).collect()
}

#[cfg(test)]
mod tests;
