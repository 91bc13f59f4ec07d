//! Passes requests to the [hosts of client programs](crate::node::client_hosts), and their packets to nodes.

use super::deviations::InputSource;
use super::host::{NodeState, QueuedInput};
use super::{Observer as _, Sim, TraceEvent};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::client_hosts::{
    ClientHostEvent, DueEvent, HostedInput, HostedInputOf, HostedPacket, HostedRequest,
};
use crate::node::kernel::KernelEvent;
use crate::node::{Call, EventOf, Input, Node, Source};
use crate::workload::{EventCollector, Operation, Phase};

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    #[inline(always)]
    pub(super) fn has_client_hosts(&self) -> bool {
        N::client_hosts(&self.config).is_some()
    }

    /// Returns the time of the next event of the clients' hosts, or [`Time::MAX`].
    #[inline(always)]
    pub(super) fn next_client_host_event(&self) -> Time {
        if const { !N::IS_EXTERNAL } {
            return Time::MAX;
        }
        N::client_hosts(&self.config).and_then(|hosts| hosts.next_due()).map_or(Time::MAX, |event| event.at)
    }

    /// Returns the time of the next operation in a closed loop, or [`Time::MAX`].
    #[inline(always)]
    pub(super) fn next_invocation(&self) -> Time {
        let due = self.clients.next_due();
        if const { !N::IS_EXTERNAL } {
            return due;
        }
        N::client_hosts(&self.config).map_or(due, |hosts| due.max(hosts.requests_wait_until()))
    }

    pub(super) fn run_client_host_event(&mut self) {
        let Some(DueEvent { node: id, is_tick, .. }) =
            N::client_hosts(&self.config).and_then(|hosts| hosts.next_due())
        else {
            return;
        };
        self.counters.events += u64::from(!is_tick);
        if let Some(input) = self.notify_client_hosts(id, ClientHostEvent::Due) {
            self.receive_from_client_host(id, input);
        }
    }

    /// Reports the packets that have arrived outside the network.
    #[inline(always)]
    pub(super) fn report_hosted_packets(&mut self) {
        let Some(hosts) = N::client_hosts(&self.config) else { return };
        for HostedPacket { src, dst, sent, body } in hosts.take_packets() {
            let Some(attached) = &mut self.observer else { return };
            let event = TraceEvent::Packet { src, dst, sent, body: &body };
            if attached.observer.wants_logs() {
                attached.observer.see(self.now, &event);
            }
            attached.report_to_faults(self.now, &event);
        }
    }

    pub(super) fn pass_request_to_client_host(&mut self, operation: usize) {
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

    pub(super) fn report_timeout_to_client_host(&mut self, operation: usize) {
        let (_, node) = self.endpoints_of(operation);
        self.notify_client_hosts(node, ClientHostEvent::TimedOut(Call::new(operation as u64)));
    }

    fn count_server_starts(&self, id: NodeId) -> u32 {
        N::client_hosts(&self.config).map_or(0, |hosts| hosts.count_starts(id))
    }

    /// Delivers, queues or drops an input from a client's host, depending on the receiver's state.
    pub(super) fn receive_from_client_host(&mut self, id: NodeId, input: HostedInputOf<N>) {
        if self.fault_injector.is_some() {
            self.inject_input_fault(id, InputSource::Request);
        }

        let host = &self.hosts[id.index()];
        if host.queues_inputs() {
            self.queue_input(id, QueuedInput::FromClientHost(input));
        } else if matches!(host.state, NodeState::Up(_)) {
            let input = match input {
                HostedInput::Message(message) => Input::Message(id, message),
                HostedInput::Timer(timer) => Input::Timer(timer),
            };

            let start_count = self.count_server_starts(id);
            self.dispatch_input(id, input, Source::Peer(id));
            if self.count_server_starts(id) > start_count
                && let Some(attached) = &mut self.observer
            {
                // For rules and scripts, the restart of a server is as good as that of its node.
                attached.report_to_faults(self.now, &TraceEvent::Start(id, 1));
            }
        } else if let HostedInput::Message(message) = input {
            self.notify_kernel(id, KernelEvent::Message(&message));
        }
    }
}
