//! Reads a node after each of its handlers, so that a diagram can show what a client would have seen.
//!
//! The read is no event, and its effects are dropped. But it may change the node, so the caller must compare
//! such a run with the original.

use std::panic::{AssertUnwindSafe, catch_unwind};

use rumormill_harness::handler_status::InputKind;

use super::{Programs, Sim};
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Time;
use crate::node::{
    self, Call, Effect, EventOf, Input, Node, Outbox, QueuedEffect, RequestOf, ResponseOf, Source,
};
use crate::workload::EventCollector;

/// The number of the call of a probe. No operation has it.
const PROBE_CALL: u64 = u32::MAX as u64;

/// How nodes are read, and until when.
pub struct ViewProbe<N: Node> {
    pub read: RequestOf<N>,
    pub until: Time,
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Adds a view to each state that the observer gets.
    pub fn probe_views(&mut self, probe: ViewProbe<N>) {
        self.view_probe = Some(Box::new(probe));
    }

    /// Returns the response of a running node to a read, if the run has a probe and the node answers at once.
    #[cold]
    #[inline(never)]
    pub(super) fn read_view(&mut self, id: NodeId) -> Option<ResponseOf<N>> {
        let probe = self.view_probe.as_ref().filter(|probe| self.now <= probe.until)?;
        let input = Input::Request(probe.read.clone(), Call::new(PROBE_CALL));

        // The handler gets an outbox of its own, whose effects never happen. A panic only gives no view.
        let mut outbox = Outbox::new();
        let _files = if const { Self::HAS_FILES } { self.hosts.enter_files(id) } else { None };
        let host = &mut self.hosts[id.index()];
        let source = Source::Client(ClientId(0));
        let (env, ambient) = self.env.begin_handler(id, host.incarnation, source, self.now, &mut outbox);
        let running = self.handler.begin(id, InputKind::of(&input), self.now, self.counters.events);
        let handler = || node::dispatch(host.running_node(), &self.config, input, env, &mut outbox);
        let result = catch_unwind(AssertUnwindSafe(handler));
        drop(ambient);
        running.end();
        result.ok()?;

        outbox.effects.iter().find_map(|effect| match effect {
            QueuedEffect::Effect(Some(Effect::Reply(call, response))) if call.number() == PROBE_CALL => {
                Some(response.clone())
            }
            _ => None,
        })
    }
}
