//! The `Inbox` of a channel and the `Proposals` of a replicated log, for tasks.
//! They report through a [`Host`], whereas their namesakes in `rumormill-node` need a handler's context.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use rumormill_node::workload::channel::{self, Channel};
use rumormill_node::workload::replicated_log::{Event, ReplicatedLog, Response};
use tokio::sync::oneshot;

use crate::host::wait_unless_crashed;
use crate::{AsyncNode, Host, lock};

/// The received bytes that do not make a whole message yet. Use a new inbox for each connection.
#[non_exhaustive]
pub struct Inbox<A: AsyncNode> {
    host: Host<A>,
    bytes: channel::Inbox,
}

impl<A: AsyncNode<Workload = Channel>> Inbox<A> {
    /// Creates an empty inbox that reports to this host.
    pub fn new(host: &Host<A>) -> Inbox<A> {
        Inbox { host: host.clone(), bytes: channel::Inbox::default() }
    }

    /// Takes the next bytes from the transport, in pieces of any length, and reports each whole message.
    pub fn receive(&mut self, bytes: &[u8]) {
        self.bytes.receive_with(bytes, |event| self.host.emit(event));
    }
}

impl<A: AsyncNode> fmt::Debug for Inbox<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.bytes.fmt(f)
    }
}

/// The tasks that wait for each value.
type Waiters = BTreeMap<u64, Vec<oneshot::Sender<Response>>>;

/// The proposals that a node has accepted from clients, and not answered yet. Clones share them.
#[non_exhaustive]
pub struct Proposals<A: AsyncNode> {
    host: Host<A>,
    waiters: Arc<Mutex<Waiters>>,
}

impl<A: AsyncNode<Workload = ReplicatedLog>> Proposals<A> {
    /// Creates an empty set that reports to this host.
    pub fn new(host: &Host<A>) -> Proposals<A> {
        Proposals { host: host.clone(), waiters: Arc::default() }
    }

    /// Keeps a proposal at once, and returns a future for its response.
    /// Call this before the value can be [committed](Proposals::commit).
    pub fn insert(&self, value: u64) -> impl Future<Output = Response> + use<A> {
        let (sender, response) = oneshot::channel();
        lock(&self.waiters).entry(value).or_default().push(sender);
        wait_unless_crashed(response)
    }

    /// Reports a [committed](Event::Committed) entry, and wakes the tasks that wait for its value.
    pub fn commit(&self, index: u64, value: Option<u64>) {
        self.host.emit(Event::Committed { index, value });

        let waiters = value.and_then(|value| lock(&self.waiters).remove(&value));
        for waiter in waiters.unwrap_or_default() {
            _ = waiter.send(Response::ProposeOk { index });
        }
    }
}

impl<A: AsyncNode> Clone for Proposals<A> {
    fn clone(&self) -> Self {
        Proposals { host: self.host.clone(), waiters: Arc::clone(&self.waiters) }
    }
}

impl<A: AsyncNode> fmt::Debug for Proposals<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proposals").finish_non_exhaustive()
    }
}
