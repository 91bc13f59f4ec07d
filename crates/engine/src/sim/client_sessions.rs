//! Client state for workloads in which responses determine the next requests.
//!
//! The state itself belongs to the workload, which implements [`ClientSession`].
//! Most workloads have no client state and do not use this module.

use std::collections::BTreeMap;

use crate::base::id::{ClientId, NodeId};
use crate::base::time::Time;
use crate::workload::{ClientSession, Phase, ResponseAction};

/// The state of all clients, and the next action that follows from it.
#[derive(Debug)]
pub(super) struct ClientSessions<Q, A> {
    pub(super) session: Box<dyn ClientSession<Q, A>>,
    /// For each node, the client that reads from this node in the final phase.
    final_readers: BTreeMap<NodeId, ClientId>,
    /// The highest client id that `final_reader` has allocated.
    newest_reader: ClientId,
    /// For each open operation, how many timeouts of its already answered requests are still in the event
    /// queue.
    stale_timeouts: BTreeMap<usize, u32>,
    next_action: Option<SessionAction>,
}

/// The next action of a client that has state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionAction {
    /// The operation with this index continues with another request, which is in the schedule.
    Continue(usize),
    /// A new operation was added to the schedule. It must begin at this time.
    Invoke(usize, Time),
}

impl<Q, A> ClientSessions<Q, A> {
    pub(super) fn new(session: Box<dyn ClientSession<Q, A>>) -> ClientSessions<Q, A> {
        ClientSessions {
            session,
            final_readers: BTreeMap::new(),
            newest_reader: ClientId(0),
            stale_timeouts: BTreeMap::new(),
            next_action: None,
        }
    }

    /// Returns the client for the final reads of `node`, allocating an id on first use.
    /// `max_client` is the highest id of the load phase.
    pub(super) fn final_reader(&mut self, node: NodeId, max_client: ClientId) -> ClientId {
        *self.final_readers.entry(node).or_insert_with(|| {
            self.newest_reader = ClientId(self.newest_reader.max(max_client).0 + 1);
            self.newest_reader
        })
    }

    /// Passes a response to the client's state.
    /// The operation either ends with a response or continues with another request.
    pub(super) fn handle_response(
        &mut self,
        operation: usize,
        client: ClientId,
        request: &Q,
        response: A,
    ) -> ResponseAction<Q, A> {
        let action = self.session.hear(client, request, response);
        if let ResponseAction::AsksOn(_) = &action {
            self.next_action = Some(SessionAction::Continue(operation));
            *self.stale_timeouts.entry(operation).or_default() += 1;
        }
        action
    }

    /// Returns whether a timeout that fires for the operation belongs to an already answered request.
    /// If so, counts it as handled.
    pub(super) fn consume_stale_timeout(&mut self, operation: usize) -> bool {
        match self.stale_timeouts.get_mut(&operation) {
            Some(count) if *count > 0 => {
                *count -= 1;
                true
            }
            Some(_) | None => false,
        }
    }

    /// Forgets an operation that has ended.
    /// If the client must repeat its final read, returns the time of the next read.
    pub(super) fn end_operation(
        &mut self,
        operation: usize,
        client: ClientId,
        phase: Phase,
        now: Time,
    ) -> Option<Time> {
        self.stale_timeouts.remove(&operation);
        if phase != Phase::Final {
            return None;
        }
        let delay = self.session.look_again(client, now)?;
        Some(now + delay)
    }

    /// Drops the client for the final reads of `node`, so that the next read gets a new client.
    pub(super) fn retire(&mut self, node: NodeId) {
        self.final_readers.remove(&node);
    }

    pub(super) fn set_next(&mut self, action: SessionAction) {
        self.next_action = Some(action);
    }

    pub(super) fn take_next(&mut self) -> Option<SessionAction> {
        self.next_action.take()
    }
}
