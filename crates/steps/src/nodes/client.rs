//! What a step calls to reach the nodes. This module queues requests, and knows no network.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use rumormill_engine::watch::descriptions::payload_type;
use rumormill_node::base::rounded::format_span;
use rumormill_node::node::adapters::SLOW_CLIENTS;
use rumormill_node::node::wire::round_trip::number_variant;
use rumormill_node::node::{ErrorCode, Rejection, RequestOf, ResponseOf};
use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};
use rumormill_node::{Node, NodeId};
use rumormill_search::judging::claims::{Attempts, counts_as_served};

use super::executor::{Executor, TaskState, sleep, timeout, wait_for};
use crate::call_counts::count_call;
use crate::error::{Refusal, to_error};
use crate::names::intern;
use crate::session::remedy::Remedy;
use crate::{Error, Result};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(1);

/// The least timeout in a trial of [`Remedy::WithTimeout`].
const TRIED_TIMEOUT: Duration = Duration::from_secs(60);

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
    /// The nodes that take requests, and those of them that shrinking has removed.
    pub(super) servers: RefCell<Vec<NodeId>>,
    pub(super) absent: RefCell<BTreeSet<NodeId>>,
    /// The call that this run tries.
    pub(super) remedy: Cell<Option<Remedy>>,
    /// The requests so far, by the number of their type, each with its name.
    pub(super) attempts: RefCell<BTreeMap<u64, (&'static str, Attempts)>>,
    /// The nodes that have got a final request, which the simulator sends only to those that are not gone.
    pub(super) remaining: RefCell<BTreeSet<NodeId>>,
    /// The result of `list_servers`, until `remaining` changes. Each of the last steps asks for it.
    listed_servers: RefCell<Option<Rc<[NodeId]>>>,
    call_count: Cell<u32>,
    /// The requests to which no answer has come, even if their steps no longer wait.
    pub(super) unanswered_count: Cell<u64>,
    pub(super) outgoing: RefCell<Vec<Outgoing<N>>>,
    /// The calls for which a step waits, each with its answer once that has arrived.
    open_calls: RefCell<BTreeMap<CallId, Option<Answer<N>>>>,
}

impl<N: Node> Default for Mailbox<N> {
    fn default() -> Mailbox<N> {
        Mailbox {
            servers: RefCell::default(),
            absent: RefCell::default(),
            remedy: Cell::new(None),
            attempts: RefCell::default(),
            remaining: RefCell::default(),
            listed_servers: RefCell::default(),
            call_count: Cell::new(0),
            unanswered_count: Cell::new(0),
            outgoing: RefCell::default(),
            open_calls: RefCell::default(),
        }
    }
}

impl<N: Node> Mailbox<N> {
    /// Keeps an answer for its call. Returns false if no step waits for it.
    pub(super) fn accept(&self, id: CallId, answer: Answer<N>) -> bool {
        self.unanswered_count.update(|count| count.saturating_sub(1));
        let mut open_calls = self.open_calls.borrow_mut();
        let Some(slot) = open_calls.get_mut(&id) else { return false };
        slot.get_or_insert(answer);
        true
    }

    /// Counts a request that is about to be sent, and returns the number of its type.
    fn count_request(&self, request: &RequestOf<N>) -> u64 {
        count_call(|counts| {
            counts.requests += 1;
            counts.new_features += u64::from(N::is_new_request(request));
        });
        self.unanswered_count.update(|count| count + 1);

        let number = number_variant(request);
        let mut attempts = self.attempts.borrow_mut();
        let to_entry = || (intern(&payload_type(request)), Attempts::default());
        attempts.entry(number).or_insert_with(to_entry).1.add(Attempts::BEGUN);
        number
    }

    /// Counts the answer to a request whose type has this number.
    fn count_answer(&self, number: u64, answer: &Answer<N>) {
        let code = answer.as_ref().err().map(|rejection| rejection.code);
        if code.is_some_and(ErrorCode::is_definite) {
            count_call(|counts| {
                counts.rejections += 1;
                counts.new_features += u64::from(code == Some(ErrorCode::NotSupported));
            });
        }

        // Unlike a workload, a step may send an invalid request on purpose.
        if code.is_none_or(|code| counts_as_served(code) || code == ErrorCode::MalformedRequest) {
            self.attempts.borrow_mut().entry(number).and_modify(|(_, sum)| sum.add(Attempts::SUCCEEDED));
        }
    }

    /// Returns the servers that are in the run. Once any of them has got its final request, it returns only
    /// those that have, because the others may be gone forever.
    pub(super) fn list_servers(&self) -> Rc<[NodeId]> {
        Rc::clone(self.listed_servers.borrow_mut().get_or_insert_with(|| self.select_servers().into()))
    }

    /// Notes that a node has got a final request, and returns whether that is its first.
    pub(super) fn add_remaining(&self, node: NodeId) -> bool {
        let is_new = self.remaining.borrow_mut().insert(node);
        if is_new {
            self.listed_servers.take();
        }
        is_new
    }

    fn select_servers(&self) -> Vec<NodeId> {
        let remaining = self.remaining.borrow();
        let mut servers = self.servers.borrow().clone();
        servers.retain(|node| !self.absent.borrow().contains(node));
        if servers.iter().any(|node| remaining.contains(node)) {
            servers.retain(|node| remaining.contains(node));
        }
        servers
    }
}

/// Returns whether a fault may cause an error with this code, so that it does not fail the test.
fn is_unknown_outcome(code: ErrorCode) -> bool {
    !code.is_definite() || code == ErrorCode::TemporarilyUnavailable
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
    /// All codes except `Timeout` and `Crash` say that the request has had no effect, which a
    /// [`Register`](crate::Register) checks.
    #[track_caller]
    pub fn call(&self, request: RequestOf<N>) -> impl Future<Output = Result<ResponseOf<N>>> {
        let place = Location::caller();
        async move {
            self.try_call(request).await.map_err(|Rejection { code, text }| {
                let is_unknown = is_unknown_outcome(code);
                let text = if is_unknown { text } else { format!("{code:?}: {text}") };
                let refusal = code.is_definite().then_some(Refusal::Request);
                Error { is_unknown, refusal, ..to_error(text, place) }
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
        let type_number = self.mailbox.count_request(&request);
        outgoing.borrow_mut().push(Outgoing { node, id, request });
        open_calls.borrow_mut().insert(id, None);

        let take_answer = |_: &Executor| open_calls.borrow_mut().get_mut(&id)?.take();
        let is_patient = self.mailbox.remedy.get() == Some(Remedy::WithTimeout);
        let time = if is_patient { self.timeout.max(TRIED_TIMEOUT) } else { self.timeout };
        let answer = timeout(time, wait_for(take_answer)).await.unwrap_or_else(|| {
            let text = format!("no answer from {node} within {}", format_span(time.into()));
            Err(Rejection { code: ErrorCode::Timeout, text })
        });

        open_calls.borrow_mut().remove(&id);
        self.mailbox.count_answer(type_number, &answer);
        answer
    }

    /// Returns a client that sends its requests to this node.
    ///
    /// # Panics
    /// If that takes no requests, or is no node of the test.
    #[must_use]
    #[track_caller]
    pub fn at(&self, node: NodeId) -> Client<N> {
        let is_server = self.mailbox.servers.borrow().contains(&node);
        assert!(is_server, "{node} takes no requests; choose one of `client.nodes()`");
        Client { node: Some(node), ..self.clone() }
    }

    /// Returns a client that waits this long for each answer. The default is 1 s.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Client<N> {
        Client { timeout, ..self.clone() }
    }

    /// Returns the node that gets the requests. Without [`at`](Client::at), each step has a random one.
    pub fn node(&self) -> NodeId {
        if let Some(node) = self.node {
            return node;
        }
        if let Some(Remedy::At(number)) = self.mailbox.remedy.get() {
            return NodeId(number);
        }

        let task = &Executor::current().task;
        task.update(|task| TaskState { has_used_target: true, ..task });
        let TaskState { seed, target, .. } = task.get();
        target.unwrap_or_else(|| {
            // The node with the lowest draw stays the same when shrinking removes others.
            let draw = |node: &NodeId| Key::new(seed, "node").with(node.0.into()).stream().next_word();
            self.nodes().into_iter().min_by_key(draw).expect("some node takes requests")
        })
    }

    /// Returns the nodes that take requests. It leaves out those that shrinking has removed, and after the
    /// faults those that are gone forever.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.mailbox.list_servers().to_vec()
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
    let mut rng = Key::new(task.seed, "stall").with(task.call_count).stream();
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
