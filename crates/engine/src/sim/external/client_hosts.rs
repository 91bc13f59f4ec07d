//! Passes requests to the [hosts of client programs](crate::node::client_hosts), and their packets to nodes.

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::client_hosts::{
    ClientHostEvent, ClientHosts, DueEvent, HostedInput, HostedInputOf, HostedPacket, HostedRequest,
};
use crate::node::kernel::KernelEvent;
use crate::node::{Call, Context, EventOf, Input, Node, Source};
use crate::sim::deviations::InputSource;
use crate::sim::handlers::ONE_HANDLER;
use crate::sim::host::{NodeState, QueuedInput};
use crate::sim::{Observer as _, Programs, Sim, TraceEvent};
use crate::workload::{EventCollector, Operation, Phase};

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns the hosts of the client programs, if there are any.
    pub fn client_hosts(&self) -> Option<&dyn ClientHosts<N>> {
        P::client_hosts(&self.config)
    }

    #[inline(always)]
    pub(in crate::sim) fn has_client_hosts(&self) -> bool {
        P::client_hosts(&self.config).is_some()
    }

    /// Returns the time of the next event of the clients' hosts, or [`Time::MAX`].
    #[inline(always)]
    pub(in crate::sim) fn next_client_host_event(&self) -> Time {
        if const { !P::EXIST } {
            return Time::MAX;
        }
        let Some(hosts) = self.client_hosts() else { return Time::MAX };
        hosts.next_due().map_or(Time::MAX, |event| event.at)
    }

    /// Returns the time of the next operation in a closed loop, or [`Time::MAX`].
    /// The hosts of client programs may postpone it.
    #[inline(always)]
    pub(in crate::sim) fn next_invocation(&self) -> Time {
        let due = self.clients.next_due();
        if const { !P::EXIST } {
            return due;
        }
        match self.client_hosts() {
            Some(hosts) => due.max(hosts.requests_wait_until()),
            None => due,
        }
    }

    /// Lets the hosts of client programs handle an event that concerns the node `id`, and applies their
    /// effects.
    /// Returns the input that the hosts have for this node, if any. The caller must deliver it.
    fn notify_client_hosts(&mut self, id: NodeId, event: ClientHostEvent<N>) -> Option<HostedInputOf<N>> {
        let hosts = P::client_hosts(&self.config)?;
        // Pending log lines are reported first, so that they precede the packets of this event.
        if let Some(attached) = &mut self.observer {
            attached.report_logs();
        }

        // The hosts get a context like a handler. Its `Source` only seeds the random numbers.
        let env = self.env.for_handler(id, self.hosts[id.index()].incarnation, Source::Start, self.now);
        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        let input = hosts.handle(event, &mut Context::new(&self.config, env, &mut outbox));
        self.report_hosted_packets();

        // The effects are responses to clients. They must not wait for the node's disk, so they bypass the
        // handling of syncs in `apply_effects`.
        if const { N::DURABILITY.needs_sync() } {
            self.drain_outbox(id, outbox);
        } else {
            // Without syncs this only calls `drain_outbox`, and avoids inlining another copy of it.
            self.apply_effects_rare(id, outbox);
        }
        input
    }

    /// Runs the next event of the client programs' hosts. If it yields an input for a node, delivers that
    /// input.
    pub(in crate::sim) fn run_client_host_event(&mut self) {
        let Some(hosts) = self.client_hosts() else { return };
        let Some(DueEvent { node: id, is_tick, .. }) = hosts.next_due() else { return };
        // A tick only lets a client run. It is not counted, so that the digest does not depend on it.
        if !is_tick {
            self.counters.events += 1;
        }

        if let Some(input) = self.notify_client_hosts(id, ClientHostEvent::Due) {
            self.receive_from_client_host(id, input);
        }
    }

    /// Reports the packets that the hosts of client programs have collected since the last call.
    /// These packets do not pass the simulated network. Without an observer, they are discarded.
    #[inline(always)]
    pub(in crate::sim) fn report_hosted_packets(&mut self) {
        let Some(hosts) = P::client_hosts(&self.config) else { return };
        for HostedPacket { src, dst, sent, body } in hosts.take_packets() {
            let Some(attached) = &mut self.observer else { return };
            let event = TraceEvent::Packet { src, dst, sent, body: &body };
            if attached.observer.wants_logs() {
                attached.observer.see(self.now, &event);
            }
            attached.report_to_faults(self.now, &event);
        }
    }

    /// Hands the request of an open operation to the client program that sends it to the node.
    pub(in crate::sim) fn pass_request_to_client_host(&mut self, operation: usize) {
        if !self.clients.is_open(operation) {
            return;
        }

        self.record_operation(TraceEvent::Request, operation);
        let (client, node) = self.endpoints_of(operation);
        let Operation { client: worker, request, phase, .. } = self.clients.schedule()[operation].clone();
        let request = HostedRequest {
            request,
            call: Call::new(operation as u64),
            client,
            worker,
            is_final: phase == Phase::Final,
        };

        self.notify_client_hosts(node, ClientHostEvent::Request(request));
    }

    pub(in crate::sim) fn report_timeout_to_client_host(&mut self, operation: usize) {
        let (_, node) = self.endpoints_of(operation);
        self.notify_client_hosts(node, ClientHostEvent::TimedOut(Call::new(operation as u64)));
    }

    fn count_server_starts(&self, id: NodeId) -> u32 {
        P::client_hosts(&self.config).map_or(0, |hosts| hosts.count_starts(id))
    }

    /// Delivers, queues or drops an input from a client's host, depending on the receiver's state.
    pub(in crate::sim) fn receive_from_client_host(&mut self, id: NodeId, input: HostedInputOf<N>) {
        if self.fault_injector.is_some() {
            self.inject_input_fault(id, InputSource::Request);
        }

        let host = &self.hosts[id.index()];
        if host.queues_inputs() {
            self.queue_input(id, QueuedInput::FromClientHost(input));
        } else if matches!(host.state, NodeState::Up(_)) {
            // A client has no node id, so its packet names the receiver as its sender.
            let input = match input {
                HostedInput::Message(message) => Input::Message(id, message),
                HostedInput::Timer(timer) => Input::Timer(timer),
            };

            let start_count = self.count_server_starts(id);
            self.dispatch_input(id, input, Source::Peer(id));
            if self.count_server_starts(id) > start_count
                && let Some(attached) = &mut self.observer
            {
                // The input has restarted the server on a node that stayed up. Rules and scripts see that as
                // a restart of the node, which is a start with an incarnation above 0.
                attached.report_to_faults(self.now, &TraceEvent::Start(id, 1));
            }
        } else if let HostedInput::Message(message) = input {
            // The node is down, so only its kernel sees the packet.
            self.notify_kernel(id, KernelEvent::Message(&message));
        }
    }
}
