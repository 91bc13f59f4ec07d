//! Passes events to the kernel of an external program, and records the stalls of its threads.

use crate::base::id::NodeId;
use crate::node::kernel::{KernelEvent, ThreadStall};
use crate::node::{Context, EventOf, Node, Source};
use crate::sim::active_faults::untouched::Contact;
use crate::sim::fault::Activity;
use crate::sim::handlers::ONE_HANDLER;
use crate::sim::host::NodeState;
use crate::sim::{Programs, Sim, TraceEvent};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Gives an event to the [kernel](Programs::kernel) of a node, if it has one.
    /// Returns whether the kernel has consumed the event, so that a message need not wait for the restart.
    ///
    /// Callers pass `KernelEvent::Kill(None)`. If the node is up, the kernel gets `Kill(Some(node))` instead.
    #[inline(always)]
    pub(in crate::sim) fn notify_kernel(&mut self, id: NodeId, event: KernelEvent<'_, N>) -> bool {
        if const { !P::EXIST } {
            return false;
        }
        let Some(kernel) = P::kernel(&self.config) else { return false };
        self.begin_input(id, Source::Start);

        let host = &mut self.hosts[id.index()];
        let env = self.env.for_handler(id, host.incarnation, Source::Start, self.now);

        let event = match (event, &mut host.state) {
            (KernelEvent::Kill(_), NodeState::Up(node)) => KernelEvent::Kill(Some(node)),
            (event, _) => event,
        };

        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        let is_consumed = kernel(event, &mut Context::new(&self.config, env, &mut outbox));
        self.apply_effects_rare(id, outbox);
        is_consumed
    }

    /// Records that a thread of a node begins to stall.
    /// A stall before a write also triggers the aimed faults that wait for one.
    #[cold]
    pub(in crate::sim) fn begin_stall(&mut self, node: NodeId, stall: &ThreadStall) {
        let ThreadStall { thread, call, lasts, is_before_write } = *stall;
        self.record_rare(TraceEvent::Stall { node, thread, call, lasts }, &(call, lasts.as_nanos()));
        self.faults.note_contact(node, Contact::Stall);
        if is_before_write {
            self.aim_at(node, Activity::Stall, self.now + lasts);
        }
    }
}
