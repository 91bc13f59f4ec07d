//! The handle through which tasks reach the cluster and the disk.
//! It only queues their effects, which the adapter passes on at the end of each handler.

use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, TryLockError};
use std::task::Waker;
use std::time::{Duration, Instant};
use std::{fmt, io};

use rumormill_node::node::adapters::{DetachedContext, HostKind, log_queue};
use rumormill_node::node::file_support::{count_calls, has_files};
use rumormill_node::node::roles::layout::list_nodes_of_role;
use rumormill_node::node::wall_clock::{note_wall_clock_read, peek_wall_clock};
use rumormill_node::node::{Call, Context, Neighbours, Node, Rejection};
use rumormill_node::rng::{Key, Stream};
use rumormill_node::service::{Answer, Ask, Service};
use rumormill_node::time::{Span, Time};
use rumormill_node::{Members, NodeId};
use tokio::sync::oneshot;

use crate::calls::Calls;
use crate::envelope::Rpc;
use crate::streams::Streams;
use crate::{
    Async, AsyncNode, AsyncRole, ByteStream, Envelope, EventOf, Listener, Replies, ResponseOf, lock,
};

/// Maximum time for which a real node waits for its topology.
const MAX_TOPOLOGY_WAIT: Duration = Duration::from_secs(5);

/// A node's access to its settings, the network and its disk.
///
/// Clones are cheap, and belong to the same node. It is `Send` and `Sync` if the node's data types are.
pub struct Host<A: AsyncNode>(Arc<Shared<A>>);

struct Shared<A: AsyncNode> {
    kind: HostKind,
    sleeping: Option<SleepingHost>,
    me: NodeId,
    members: Members,
    config: A::Config,
    disk: Mutex<A::Durable>,
    state: Mutex<State<A>>,
    streams: OnceLock<Streams>,
}

/// An event loop that runs no handler while the node is idle, although other threads may use the host.
struct SleepingHost {
    waker: Waker,
    started: Instant,
    /// The wall clock at that instant.
    start_time: Time,
}

pub(crate) struct State<A: AsyncNode> {
    effects: Vec<Effect<A>>,
    pub(crate) calls: Calls<A::Message>,
    /// `None` between handlers, so that invariants and the destructors at a crash write no notes.
    context: Option<DetachedContext>,
    /// `None` if all peers are neighbours.
    neighbours: Option<Vec<NodeId>>,
    /// The tasks that wait for the topology of a real node. `None` once no topology is expected any more.
    topology_waiters: Option<Vec<oneshot::Sender<()>>>,
    has_read_neighbours: bool,
    now: Time,
    next_seed: u64,
}

impl<A: AsyncNode> State<A> {
    /// Makes the next effect wait for the calls on files so far.
    fn follow_files(&mut self) {
        if const { has_files::<Async<A>>() } {
            self.effects.push(Effect::AfterFileCalls(count_calls()));
        }
    }
}

/// What a task has requested.
pub(crate) enum Effect<A: AsyncNode> {
    Send(NodeId, Envelope<A::Message>),
    Respond(Call, Result<ResponseOf<A>, Rejection>),
    Emit(EventOf<A>),
    Sync(oneshot::Sender<()>),
    /// The effects after this one wait for so many of the handler's calls on files.
    AfterFileCalls(usize),
    Ask(Service, Box<Ask>, oneshot::Sender<Result<Answer, Rejection>>),
}

impl<A: AsyncNode> Host<A> {
    /// Returns the protocol's settings.
    pub fn config(&self) -> &A::Config {
        &self.0.config
    }

    /// Returns the id of this node.
    pub fn me(&self) -> NodeId {
        self.0.me
    }

    /// Returns all members of the cluster, including this node.
    pub fn nodes(&self) -> &Members {
        &self.0.members
    }

    /// Returns all other members of the cluster.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.nodes().iter().filter(|node| *node != self.me())
    }

    /// Returns this node's neighbours in the scenario's topology.
    ///
    /// A real node gets its topology only after its start, and until then all peers are neighbours. So call
    /// [`wait_for_topology`](Host::wait_for_topology) before you keep the result.
    pub fn neighbours(&self) -> Vec<NodeId> {
        let mut state = self.state();
        state.has_read_neighbours = true;
        state.neighbours.clone().unwrap_or_else(|| self.peers().collect())
    }

    /// Waits until the [neighbours](Host::neighbours) are known. It may be called in `start`.
    ///
    /// A simulated node knows them at once. A real one waits for Maelstrom's `topology`. That may never come,
    /// so the wait also ends at the node's first request, or after 5 s.
    pub async fn wait_for_topology(&self) {
        let (sender, known) = oneshot::channel();
        match &mut self.state().topology_waiters {
            Some(waiters) => waiters.push(sender),
            None => return,
        }
        _ = tokio::time::timeout(MAX_TOPOLOGY_WAIT, wait_unless_crashed(known)).await;
    }

    /// Returns the members that have the role `R` in a cluster of the type `C`.
    ///
    /// # Panics
    /// If `R` is not one of its roles.
    #[track_caller]
    pub fn nodes_of<C: Node<Config = A::Config>, R: AsyncRole>(&self) -> Vec<NodeId> {
        match list_nodes_of_role::<C, Async<R>>(self.config(), self.nodes()) {
            Some(nodes) => nodes,
            None => panic!("`{}` is not a role of this cluster", R::NAME),
        }
    }

    /// Returns the time on this node's wall clock, which may be wrong and may jump.
    /// `tokio::time::Instant` is the node's monotonic clock.
    pub fn now(&self) -> Time {
        note_wall_clock_read();
        match &self.0.sleeping {
            Some(host) => host.start_time + Span::from(host.started.elapsed()),
            None => self.state().now,
        }
    }

    /// Returns a new generator of random numbers, which follows from the seed of the run.
    pub fn rng(&self) -> Stream {
        let mut state = self.state();
        state.next_seed = state.next_seed.wrapping_add(1);
        Key::new(state.next_seed, "async").stream()
    }

    /// Returns whether to take a path that is correct but rarely needed. See [`Context::rare_path`].
    #[must_use]
    pub fn rare_path(&self, name: &'static str) -> bool {
        self.state().context.as_ref().is_some_and(|context| context.rare_path(name))
    }

    /// Writes a line to the node's log. See [`Context::note`].
    pub fn note(&self, text: impl fmt::Display) {
        // Formatting may use this host, so the lock must be free by then.
        let context = self.state().context.clone();
        if let Some(context) = context {
            context.note(&text);
            self.request_handler();
        }
    }

    /// Reports an event to the judge and to observers of the run.
    pub fn emit(&self, event: EventOf<A>) {
        self.push(Effect::Emit(event));
    }

    /// Sends a message, which the network may lose, delay or duplicate.
    ///
    /// # Panics
    /// If `to` is no node of the cluster. So do the other methods that take a node.
    #[track_caller]
    pub fn send(&self, to: NodeId, message: A::Message) {
        self.assert_node(to);
        self.push(Effect::Send(to, Envelope::of_send(message)));
    }

    /// Sends a message at once, and returns a future for the reply.
    ///
    /// Nothing is retried, so the reply may never come: use `tokio::time::timeout`. If the network
    /// duplicates the message, the peer handles it twice.
    #[track_caller]
    pub fn call(&self, to: NodeId, message: A::Message) -> impl Future<Output = A::Message> + use<A> {
        let mut replies = self.call_all([to], message);
        async move {
            let (_, reply) = replies.next().await.expect("one node has been called");
            reply
        }
    }

    /// Like [`call`](Host::call), but sends the message to several nodes, which may include this one.
    #[track_caller]
    pub fn call_all(&self, nodes: impl IntoIterator<Item = NodeId>, message: A::Message) -> Replies<A> {
        let nodes: Vec<NodeId> = nodes.into_iter().collect();
        let mut state = self.state();
        let id = state.calls.next_id();
        state.follow_files();
        for (&to, message) in nodes.iter().zip(std::iter::repeat_n(message, nodes.len())) {
            self.assert_node(to);
            state.effects.push(Effect::Send(to, Envelope::new(Rpc::Call(id), message)));
        }

        state.calls.begin(nodes);
        self.request_handler();
        Replies { host: self.clone(), id }
    }

    /// Sends a request to a service, such as `lin-kv`, and waits for its answer. See [`Context::ask`].
    pub async fn ask(&self, service: Service, ask: Ask) -> Result<Answer, Rejection> {
        let (sender, answer) = oneshot::channel();
        self.push(Effect::Ask(service, Box::new(ask), sender));
        wait_unless_crashed(answer).await
    }

    /// Accepts byte streams on a port of this node, until the listener is dropped.
    ///
    /// # Errors
    /// `AddrInUse` if the port has a listener.
    pub fn listen(&self, port: u16) -> io::Result<Listener> {
        self.streams().listen(port)
    }

    /// Opens a byte stream to a port of a node.
    ///
    /// # Errors
    /// `ConnectionRefused` if the port has no listener, and `TimedOut` if the node is silent for
    /// [`STREAM_TIMEOUT`](AsyncNode::STREAM_TIMEOUT).
    #[track_caller]
    pub fn connect(&self, to: NodeId, port: u16) -> impl Future<Output = io::Result<ByteStream>> + use<A> {
        self.assert_node(to);
        self.streams().clone().connect(to, port)
    }

    /// Reads or changes the durable state. A crash may undo changes that are not [synced](Host::sync).
    ///
    /// # Panics
    /// In a simulation, if `access` calls this method again. A real node would deadlock.
    #[track_caller]
    pub fn disk<T>(&self, access: impl FnOnce(&mut A::Durable) -> T) -> T {
        let mut disk = match self.0.disk.try_lock() {
            Ok(disk) => disk,
            Err(TryLockError::Poisoned(error)) => error.into_inner(),
            Err(TryLockError::WouldBlock) => match self.0.kind {
                HostKind::Real => lock(&self.0.disk),
                HostKind::Simulated => {
                    panic!("`disk` is called inside `disk`; use the outer closure's argument")
                }
            },
        };
        access(&mut disk)
    }

    /// Begins a sync at once, and returns a future that waits until all changes so far are on disk.
    /// Other tasks go on, and can read those changes before they are safe.
    ///
    /// A node runs at most two syncs at a time. Further calls are combined, so that a slow disk builds no
    /// backlog.
    pub fn sync(&self) -> impl Future<Output = ()> + use<A> {
        let (sender, synced) = oneshot::channel();
        self.push(Effect::Sync(sender));
        wait_unless_crashed(synced)
    }

    pub(crate) fn new(disk: A::Durable, waker: Option<Waker>, ctx: &mut Context<'_, Async<A>>) -> Host<A> {
        let state = State {
            effects: Vec::new(),
            calls: Calls::new(ctx.rng().next_word()),
            context: None,
            neighbours: None,
            topology_waiters: (HostKind::of(ctx) == HostKind::Real).then(Vec::new),
            has_read_neighbours: false,
            now: peek_wall_clock(ctx),
            next_seed: 0,
        };
        let host = Host(Arc::new(Shared {
            kind: HostKind::of(ctx),
            sleeping: waker.map(|waker| SleepingHost {
                waker,
                started: Instant::now(),
                start_time: state.now,
            }),
            me: ctx.me(),
            members: ctx.nodes().clone(),
            config: ctx.config().clone(),
            disk: Mutex::new(disk),
            state: Mutex::new(state),
            streams: OnceLock::new(),
        }));

        // The log of a real node would get a line for each reply beyond a quorum.
        if host.0.kind == HostKind::Simulated && log_queue(ctx).is_some() {
            host.state().calls.track_abandoned();
        }
        host.set_neighbours(ctx.neighbours());
        host
    }

    pub(crate) fn set_neighbours(&self, neighbours: Neighbours<'_>) {
        self.state().neighbours = match neighbours {
            Neighbours::All(..) => None,
            Neighbours::Listed(nodes) => Some(nodes.to_vec()),
        };
    }

    /// Returns whether the node has read its neighbours while it expected a topology, and that differs.
    pub(crate) fn has_read_wrong_neighbours(&self) -> bool {
        let state = self.state();
        let is_sparse = state.neighbours.as_ref().is_some_and(|nodes| nodes.len() < self.peers().count());
        state.topology_waiters.is_some() && state.has_read_neighbours && is_sparse
    }

    /// Wakes the tasks that wait for the topology, and returns whether there are any.
    pub(crate) fn end_wait_for_topology(&self) -> bool {
        if self.0.kind == HostKind::Simulated {
            return false;
        }

        let waiters = self.state().topology_waiters.take().unwrap_or_default();
        let has_waiters = !waiters.is_empty();
        for waiter in waiters {
            _ = waiter.send(());
        }
        has_waiters
    }

    /// Gives the tasks the time, the log and the random numbers of a handler.
    pub(crate) fn begin_handler(&self, ctx: &mut Context<'_, Async<A>>) {
        let mut state = self.state();
        state.context = Some(DetachedContext::new(ctx));
        state.now = peek_wall_clock(ctx);
        state.next_seed = ctx.rng().next_word();
    }

    /// Moves the queued effects to the empty list `effects`.
    pub(crate) fn end_handler(&self, effects: &mut Vec<Effect<A>>) {
        let mut state = self.state();
        std::mem::swap(&mut state.effects, effects);
        // The threads of a real node may write notes at any time.
        if self.0.kind == HostKind::Simulated {
            state.context = None;
        }
    }

    pub(crate) fn streams(&self) -> &Streams {
        self.0.streams.get_or_init(|| {
            let waker = self.0.sleeping.as_ref().map(|host| host.waker.clone());
            Streams::new(self.me(), A::STREAM_TIMEOUT, self.0.kind, waker)
        })
    }

    /// Returns `None` if the node has never used a stream.
    pub(crate) fn used_streams(&self) -> Option<&Streams> {
        self.0.streams.get()
    }

    pub(crate) fn push(&self, effect: Effect<A>) {
        let mut state = self.state();
        state.follow_files();
        state.effects.push(effect);
        drop(state);
        self.request_handler();
    }

    /// Ends the sleep of a served node, so that it passes on what has been queued.
    fn request_handler(&self) {
        if let Some(host) = &self.0.sleeping {
            host.waker.wake_by_ref();
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State<A>> {
        lock(&self.0.state)
    }

    #[track_caller]
    fn assert_node(&self, node: NodeId) {
        assert!(node.0 < self.nodes().id_count(), "{node} is not a node of the cluster");
    }
}

/// Waits for a result. If the node is dropped first, it waits forever, so that no code goes on after a crash.
pub(crate) async fn wait_unless_crashed<T>(result: oneshot::Receiver<T>) -> T {
    match result.await {
        Ok(result) => result,
        Err(_) => pending().await,
    }
}

impl<A: AsyncNode> Clone for Host<A> {
    fn clone(&self) -> Self {
        Host(Arc::clone(&self.0))
    }
}

impl<A: AsyncNode> fmt::Debug for Host<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Host").field(&self.me()).finish()
    }
}
