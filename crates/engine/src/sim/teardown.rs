//! Drops the nodes of a simulation, whose destructors may panic.
//!
//! A run that has not failed calls [`Sim::drop_nodes`], so that such a panic is its failure. Any other
//! simulation has a failure already or gets no verdict, and ignores the panics of destructors. Async nodes
//! and hosts put off their destructors until the simulation is dropped.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use rumormill_harness::handler_status::{HandlerStatus, InputKind};
use rumormill_harness::panics::discard;
use rumormill_node::node::adapters::DEFERRED_CLEANUP;
use rumormill_node::node::file_support::{Scope, has_files};

use super::Sim;
use super::disk::file_faults::NodeFiles;
use super::host::Host;
use crate::base::id::NodeId;
use crate::node::Node;

/// The hosts of a simulation, indexed by [`NodeId`]. Dropping them does not panic.
pub(super) struct Hosts<N: Node> {
    list: Vec<Host<N>>,
    /// The files of each node, which its destructor may use. Empty if no node has any.
    pub(super) all_files: Vec<Option<NodeFiles>>,
    /// `None` if the simulation is not supervised.
    pub(super) handler: Option<Arc<HandlerStatus>>,
    /// The number of nodes with deferred destructors that had ended on this thread before the simulation.
    earlier_ended_count: u64,
}

impl<N: Node> Hosts<N> {
    pub(super) fn new(list: Vec<Host<N>>) -> Hosts<N> {
        let earlier_ended_count = DEFERRED_CLEANUP.get().map_or(0, |cleanup| (cleanup.count_ended)());
        Hosts { list, all_files: Vec::new(), handler: None, earlier_ended_count }
    }

    #[inline(always)]
    pub(super) fn files(&self, id: NodeId) -> Option<&NodeFiles> {
        if const { has_files::<N>() } { self.all_files.get(id.index())?.as_ref() } else { None }
    }

    pub(super) fn files_mut(&mut self, id: NodeId) -> Option<&mut NodeFiles> {
        self.all_files.get_mut(id.index())?.as_mut()
    }

    /// Returns the guard during which code of a node can use its files.
    #[inline(always)]
    pub(super) fn enter_files(&self, id: NodeId) -> Option<Scope> {
        Some(self.files(id)?.disk.enter())
    }
}

impl<N: Node> Deref for Hosts<N> {
    type Target = Vec<Host<N>>;

    #[inline(always)]
    fn deref(&self) -> &Vec<Host<N>> {
        &self.list
    }
}

impl<N: Node> DerefMut for Hosts<N> {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut Vec<Host<N>> {
        &mut self.list
    }
}

impl<N: Node> Drop for Hosts<N> {
    fn drop(&mut self) {
        // If a destructor aborts or hangs, the watchdog reports the handler that has panicked.
        let _running = self.handler.as_deref().and_then(HandlerStatus::resume_panicked);

        for (index, host) in std::mem::take(&mut self.list).into_iter().enumerate() {
            let _files = self.enter_files(NodeId(index as u32));
            discard(host);
        }
        run_deferred_destructors(self.earlier_ended_count, self.handler.as_deref());
    }
}

/// Cleans up after the nodes that have ended since so many had. The watchdog reports it if that hangs.
fn run_deferred_destructors(earlier_count: u64, handler: Option<&HandlerStatus>) {
    if let Some(cleanup) = DEFERRED_CLEANUP.get()
        && (cleanup.count_ended)() > earlier_count
    {
        let running = handler.and_then(HandlerStatus::resume_returned);
        (cleanup.clean_up_after)(earlier_count);
        if let Some(running) = running {
            running.end();
        }
    }
}

impl<N: Node, W, P> Sim<'_, N, W, P> {
    /// Runs the destructor of each node as its last handler, unless a handler has panicked.
    /// The simulation has no hosts afterwards.
    pub fn drop_nodes(&mut self) {
        if self.handler.describe_unfinished().is_some() {
            return;
        }

        // The other hosts stay in the list, so that a panic does not drop them while it unwinds.
        while let Some(host) = self.hosts.pop() {
            let node = NodeId(self.hosts.len() as u32);
            let running = self.handler.begin(node, InputKind::End, self.now, self.counters.events);
            let _files = self.hosts.enter_files(node);
            drop(host);
            running.end();
        }
    }
}
