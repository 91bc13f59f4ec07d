//! Acts as the kernel of nodes with byte streams: their connections go on while they are paused or killed,
//! and get the faults of TCP.
//!
//! This module runs no code of a node, and is compiled only for nodes that can have streams.

use rumormill_node::node::streams::{
    KernelOf, Output, Segment, SharedStack, Stack, StreamKernel, as_segment, find_kernel, note_release,
    to_message,
};
use rumormill_node::node::tcp::Peer;

use super::fault::program::FaultTiming;
use super::fault::tcp::to_connection_fault;
use super::host::{NodeState, QueuedInput};
use super::{Cause, Envelope, Observer as _, Programs, Sim, TraceEvent};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    pub(super) const HAS_STREAMS: bool = N::FIND_STREAM_KERNEL.is_some();

    fn find_stream_kernel(&self, id: NodeId) -> Option<KernelOf<N>> {
        let host = &self.hosts[id.index()];
        match &host.state {
            NodeState::Up(node) => find_kernel(node),
            NodeState::Down(_) => host.cold_state()?.orphans.as_deref().cloned(),
        }
    }

    /// Lets the kernel of a node that does not run handle a message. Returns whether it has done so.
    pub(super) fn offer_segment(&mut self, envelope: Envelope, message: &mut N::Message) -> bool {
        let Some(kernel) = self.find_stream_kernel(envelope.dst) else { return false };
        let Some(segment) = as_segment::<N>(message) else { return false };
        self.step_kernel(envelope.dst, &kernel, &mut |stack, now| {
            stack.receive_early(envelope.src, segment, now)
        });
        true
    }

    /// Lets the kernel of a node that does not run handle its own timer. Returns whether it is that one.
    pub(super) fn offer_timer(&mut self, id: NodeId, timer: N::Timer, generation: u64) -> bool {
        let Some(kernel) = self.find_stream_kernel(id).filter(|kernel| kernel.timer == timer) else {
            return false;
        };
        if self.hosts[id.index()].cold_state_mut().timers.fire(timer, generation) {
            self.step_kernel(id, &kernel, &mut Stack::handle_timer);
        }
        true
    }

    /// Closes the sockets of a node that is about to be killed, and returns what outlives it.
    pub(super) fn take_orphans(&self, id: NodeId) -> Option<KernelOf<N>> {
        let kernel = self.find_stream_kernel(id)?;
        kernel.stack.lock().discard_held_writes();
        let stack = SharedStack::new(kernel.stack.lock().take_orphans());
        Some(StreamKernel { stack, ..kernel })
    }

    /// Gives a host the kernel of its killed node. A crash removes it.
    pub(super) fn keep_orphans(&mut self, id: NodeId, kernel: KernelOf<N>) {
        self.hosts[id.index()].cold_state_mut().orphans = Some(Box::new(kernel.clone()));
        self.step_kernel(id, &kernel, &mut Stack::handle_timer);
    }

    /// Gives a node that has just started the connections of its previous process.
    pub(super) fn adopt_orphans(&mut self, id: NodeId) {
        if let Some(orphans) = self.hosts[id.index()].cold_state_mut().orphans.take()
            && let Some(kernel) = self.find_stream_kernel(id)
        {
            kernel.stack.lock().adopt(&mut orphans.stack.lock());
        }
    }

    /// Lets a node look at its streams, which have changed outside its handlers.
    pub(super) fn wake_streams(&mut self, id: NodeId) {
        if let Some(kernel) = self.find_stream_kernel(id)
            && kernel.stack.lock().has_sockets()
        {
            self.set_timer(id, kernel.timer, Span::ZERO);
        }
    }

    /// Returns an input that wakes the tasks of a slow node, if its kernel has let any go on.
    pub(super) fn take_stream_input(&mut self, id: NodeId) -> Option<QueuedInput<N>> {
        let kernel = self.find_stream_kernel(id).filter(|kernel| !kernel.stack.lock().woken.is_empty())?;
        self.set_timer(id, kernel.timer, Span::ZERO);
        Some(QueuedInput::Timer { timer: kernel.timer, generation: self.timer_generation })
    }

    /// Sends the bytes that a handler has written before it made more than so many calls on files.
    /// Returns whether there are any.
    pub(super) fn release_writes(&mut self, id: NodeId, performed_count: usize) -> bool {
        let Some(kernel) = self.find_stream_kernel(id) else { return false };
        if !kernel.stack.lock().release_writes(performed_count) {
            return false;
        }

        for (to, segment) in self.flush_kernel(id, &kernel, &mut Stack::handle_timer) {
            if let NodeState::Up(node) = &self.hosts[id.index()].state {
                note_release(node, id, to, &segment, self.now);
            }
            let message = to_message::<N>(segment);
            if to == id { self.send_to_itself(id, message) } else { self.send_owned(id, to, message) }
        }
        // The flush has replaced any timer that was meant to wake the tasks.
        self.wake_streams(id);
        true
    }

    /// Gives the kernel an input, sets its timer, and returns what it sends.
    fn flush_kernel(
        &mut self,
        id: NodeId,
        kernel: &KernelOf<N>,
        input: &mut dyn FnMut(&mut Stack, Time),
    ) -> Vec<(NodeId, Segment)> {
        let now = self.now + self.env.clocks.drift(id, self.now);
        input(&mut kernel.stack.lock(), now);
        let Output { segments, delay } = kernel.stack.lock().flush(now);

        if let Some(delay) = delay {
            self.set_timer(id, kernel.timer, delay);
        }
        segments
    }

    fn step_kernel(&mut self, id: NodeId, kernel: &KernelOf<N>, input: &mut dyn FnMut(&mut Stack, Time)) {
        let segments = self.flush_kernel(id, kernel, input);
        if !segments.is_empty() {
            let may_repeat = self.hosts[id.index()].record_input_time(self.now);
            self.network.begin_sends(self.now, may_repeat);
        }
        for (to, segment) in segments {
            let message = to_message::<N>(segment);
            if to == id {
                self.send_to_itself(id, message);
            } else {
                self.exclude_from_outputs();
                self.send_owned(id, to, message);
            }
        }
        self.follow_tcp_faults(id);
    }

    /// Passes on a fault that begins, if it is one of TCP.
    pub(super) fn begin_tcp_fault(&mut self, index: usize) {
        let Some((_, target)) = self.faults.all[index].fault.as_tcp_fault() else { return };
        let nodes: Vec<NodeId> = self.env.members.iter().filter(|id| target.nodes.contains(*id)).collect();
        self.faults.of_tcp.push(index);
        self.spread_tcp_faults();
        for id in nodes {
            self.wake_streams(id);
        }
    }

    pub(super) fn end_tcp_fault(&mut self, index: usize) {
        if self.faults.of_tcp.contains(&index) {
            self.faults.of_tcp.retain(|other| *other != index);
            self.spread_tcp_faults();
        }
    }

    /// Notes the faults that have hit the streams of a node, and gives it those that still apply.
    pub(super) fn follow_tcp_faults(&mut self, id: NodeId) {
        if self.shows_lost_segments() {
            self.report_lost_segments(id);
        }
        if self.faults.of_tcp.is_empty() {
            return;
        }
        let Some(kernel) = self.find_stream_kernel(id) else { return };

        let hits = std::mem::take(&mut kernel.stack.lock().faults.hits);
        self.faults.untouched.touch(|index| hits.contains(&index));
        for index in hits {
            if FaultTiming::Once.is_of(&self.faults.all[index].fault) {
                self.end_tcp_fault(index);
            }
        }
        self.give_tcp_faults(id);
    }

    /// Returns whether an observer wants what is no event of the run, such as logs.
    fn shows_lost_segments(&self) -> bool {
        self.observer.as_ref().is_some_and(|attached| attached.observer.wants_logs())
    }

    /// Shows the observer the segments that a fault has lost within their sender. They never reach the
    /// network, so neither the digest nor a fault that reacts may see them.
    fn report_lost_segments(&mut self, src: NodeId) {
        let Some(kernel) = self.find_stream_kernel(src) else { return };
        let lost = kernel.stack.lock().lost.as_mut().map(std::mem::take);
        let Some(attached) = &mut self.observer else { return };
        for (dst, segment) in lost.into_iter().flatten() {
            let envelope = Envelope { src, dst, sent: self.now };
            attached.report_logs();
            attached
                .observer
                .see(self.now, &TraceEvent::Drop(envelope, Cause::Loss, &to_message::<N>(segment)));
        }
    }

    fn spread_tcp_faults(&self) {
        for id in self.env.members.iter() {
            self.give_tcp_faults(id);
        }
    }

    /// Tells the TCP stack of a node which faults of connections are active.
    fn give_tcp_faults(&self, id: NodeId) {
        let Some(kernel) = self.find_stream_kernel(id) else { return };
        let key = self.env.keys.key_at(self.now).with(u64::from(id.0)).with(self.now.as_nanos());
        let node_count = self.env.members.id_count();

        let mut active = Vec::new();
        for &index in &self.faults.of_tcp {
            let fault = &self.faults.all[index].fault;
            active.extend(to_connection_fault(fault, index, Peer::Node(id), node_count, key));
        }

        let mut stack = kernel.stack.lock();
        stack.faults.active = active;
        if self.shows_lost_segments() {
            stack.lost.get_or_insert_default();
        }
    }
}
