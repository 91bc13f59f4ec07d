//! What a step calls to reach the nodes. This module queues requests, and knows no network.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use rumormill_node::base::rounded::format_span;
use rumormill_node::node::adapters::SLOW_CLIENTS;
use rumormill_node::node::{ErrorCode, Rejection, RequestOf, ResponseOf};
use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};
use rumormill_node::{Node, NodeId};

use super::executor::{Executor, TaskState, sleep, timeout, wait_for};
use crate::Result;
use crate::error::{to_error, to_unknown};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(1);

/// The shortest stall in milliseconds, and the number of its doublings. So stalls last up to 4 s, which
/// outlasts usual leases and elections.
const MIN_STALL_MILLIS: u64 = 125;
const STALL_DOUBLINGS: u64 = 5;

type Answer<N> = Result<ResponseOf<N>, Rejection>;

/// The number of a request within its run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CallId(pub(super) u32);

/// A request that its client has not sent yet.
pub(super) struct Outgoing<N: Node> {
    pub(super) node: NodeId,
    pub(super) id: CallId,
    pub(super) request: RequestOf<N>,
}

/// The calls of all clients of a run.
pub(super) struct Mailbox<N: Node> {
    /// The members that take requests.
    pub(super) servers: RefCell<Vec<NodeId>>,
    /// The nodes that have got a final request, which the simulator sends only to those that are not gone.
    pub(super) remaining: RefCell<BTreeSet<NodeId>>,
    call_count: Cell<u32>,
    pub(super) outgoing: RefCell<Vec<Outgoing<N>>>,
    /// The calls for which a step waits, each with its answer once that has arrived.
    open_calls: RefCell<BTreeMap<CallId, Option<Answer<N>>>>,
}

impl<N: Node> Default for Mailbox<N> {
    fn default() -> Mailbox<N> {
        Mailbox {
            servers: RefCell::default(),
            remaining: RefCell::default(),
            call_count: Cell::new(0),
            outgoing: RefCell::default(),
            open_calls: RefCell::default(),
        }
    }
}

impl<N: Node> Mailbox<N> {
    /// Keeps an answer for its call. Returns false if no step waits for it.
    pub(super) fn accept(&self, id: CallId, answer: Answer<N>) -> bool {
        let mut open_calls = self.open_calls.borrow_mut();
        let Some(slot) = open_calls.get_mut(&id) else { return false };
        slot.get_or_insert(answer);
        true
    }

    /// Returns the servers. Once any of them has got its final request, it returns only those that have,
    /// because the others may be gone forever.
    pub(super) fn list_servers(&self) -> Vec<NodeId> {
        let remaining = self.remaining.borrow();
        let mut servers = self.servers.borrow().clone();
        if servers.iter().any(|node| remaining.contains(node)) {
            servers.retain(|node| remaining.contains(node));
        }
        servers
    }
}

/// The means by which a step sends requests to the nodes.
///
/// # Panics
/// Its methods work only within the `connect`, a step or a check of a client.
pub struct Client<N: Node> {
    mailbox: Rc<Mailbox<N>>,
    node: Option<NodeId>,
    timeout: Duration,
}

impl<N: Node> Client<N> {
    pub(super) fn new(mailbox: Rc<Mailbox<N>>) -> Client<N> {
        Client { mailbox, node: None, timeout: DEFAULT_TIMEOUT }
    }

    /// Sends a request once, and returns its response.
    ///
    /// # Errors
    /// A timeout and the codes `Timeout`, `TemporarilyUnavailable` and `Crash` are
    /// [unknown outcomes](crate::OrUnknown). Any other code fails the test if the step returns it.
    #[track_caller]
    pub fn call(&self, request: RequestOf<N>) -> impl Future<Output = Result<ResponseOf<N>>> {
        let place = Location::caller();
        async move {
            self.try_call(request).await.map_err(|Rejection { code, text }| {
                if code.is_definite() && code != ErrorCode::TemporarilyUnavailable {
                    to_error(format!("{code:?}: {text}"), place)
                } else {
                    to_unknown(to_error(text, place))
                }
            })
        }
    }

    /// Like [`call`](Client::call), for a step that handles rejections itself.
    ///
    /// # Errors
    /// The node's rejection, or one with the code `Timeout` if no answer has come in time.
    pub async fn try_call(&self, request: RequestOf<N>) -> Result<ResponseOf<N>, Rejection> {
        stall_by_chance().await;

        let Mailbox { call_count, outgoing, open_calls, .. } = &*self.mailbox;
        let node = self.node();
        let id = CallId(call_count.replace(call_count.get() + 1));
        outgoing.borrow_mut().push(Outgoing { node, id, request });
        open_calls.borrow_mut().insert(id, None);

        let take_answer = |_: &Executor| open_calls.borrow_mut().get_mut(&id)?.take();
        let answer = timeout(self.timeout, wait_for(take_answer)).await;
        open_calls.borrow_mut().remove(&id);
        answer.unwrap_or_else(|| {
            let text = format!("no answer from {node} within {}", format_span(self.timeout.into()));
            Err(Rejection { code: ErrorCode::Timeout, text })
        })
    }

    /// Returns a client that sends its requests to this node.
    ///
    /// # Panics
    /// If that takes no requests, or is not in the cluster. Shrinking removes nodes, so choose one of
    /// [`nodes`](Client::nodes), or one that a response has named.
    #[must_use]
    #[track_caller]
    pub fn at(&self, node: NodeId) -> Client<N> {
        let is_server = self.mailbox.servers.borrow().contains(&node);
        assert!(is_server, "{node} takes no requests in this run; choose one of `client.nodes()`");
        Client { node: Some(node), ..self.clone() }
    }

    /// Returns a client that waits this long for each answer. The default is 1 s.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Client<N> {
        Client { timeout, ..self.clone() }
    }

    /// Returns the node that gets the requests. Without [`at`](Client::at), each step has a random one.
    pub fn node(&self) -> NodeId {
        let TaskState { step_id, target, .. } = Executor::current().task.get();
        self.node.or(target).unwrap_or_else(|| {
            // The node with the lowest draw stays the same when shrinking removes others.
            let draw = |node: &NodeId| Key::new(step_id, "node").with(node.0.into()).stream().next_word();
            self.nodes().into_iter().min_by_key(draw).expect("some node takes requests")
        })
    }

    /// Returns the nodes that take requests. After the faults, it leaves out those that are gone forever.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.mailbox.list_servers()
    }

    /// Returns the virtual time since the run has begun. The clocks of all clients are right.
    pub fn now(&self) -> Duration {
        Executor::current().now.get().since(Time::ZERO).into()
    }
}

/// Stalls before a call that follows another one in its step, if the run takes that rare path.
///
/// What a client has learned goes stale while it stalls, as its lease or the version that it has read. A
/// pause does the same, but seldom begins between two calls and lasts long enough.
async fn stall_by_chance() {
    let executor = Executor::current();
    let task = executor.task.get();
    executor.task.set(TaskState { call_count: task.call_count + 1, ..task });

    let Some(handler) = executor.handler.borrow().clone() else { return };
    let is_first_call = task.call_count == 0;
    if is_first_call || !handler.decide_rare_path(SLOW_CLIENTS) {
        return;
    }

    // The length follows from the step, so it stays the same while a run is shrunk.
    let mut rng = Key::new(task.step_id, "stall").with(task.call_count).stream();
    let shortest = MIN_STALL_MILLIS << rng.below(STALL_DOUBLINGS);
    let length = Span::from_millis(shortest + rng.below(shortest));
    handler.note(&format_args!("stalls for {}", format_span(length)));
    executor.has_stalled.set(true);

    // A task that kept its executor would never be dropped.
    drop(executor);
    sleep(length.into()).await;
    Executor::current().has_stalled.set(true);
}

impl<N: Node> Clone for Client<N> {
    fn clone(&self) -> Client<N> {
        Client { mailbox: Rc::clone(&self.mailbox), ..*self }
    }
}

impl<N: Node> fmt::Debug for Client<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("node", &self.node).field("timeout", &self.timeout).finish()
    }
}
