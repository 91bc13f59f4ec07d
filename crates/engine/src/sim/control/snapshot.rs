//! Snapshots of a running cluster.
//! A search whose runs all begin alike resumes them from a snapshot, instead of repeating the beginning.

use std::sync::Arc;

use rumormill_node::node::rare_paths::{RarePathSwitch, with_rare_paths};

use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::node::{EventOf, Node, Outbox};
use crate::sim::teardown::Hosts;
use crate::sim::{Programs, RunOutcome, Sim};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns a copy of the cluster, which continues in the same way. Observers of this run do not see the
    /// copy. Returns `None` if the nodes, the clients or the event collector cannot be copied.
    pub fn snapshot(&self) -> Option<Sim<'static, N, W, P>> {
        // The copy of a node would share its open files.
        if const { Self::HAS_FILES } {
            return None;
        }

        let Sim { now, bounds, livelock, adjusts_deliveries, timeout, .. } = *self;
        let Sim { timer_generation, counters, has_started, .. } = *self;
        let mut hosts = Vec::with_capacity(self.hosts.len());
        for host in self.hosts.iter() {
            hosts.push(host.snapshot()?);
        }

        let clients = self.clients.snapshot()?;
        let collector = self.collector.snapshot()?;
        let rare_paths = self.rare_paths.as_ref().map(RarePathSwitch::snapshot);
        Some(Sim {
            programs: self.programs,
            now,
            bounds,
            livelock,
            exchange_check: self.exchange_check.clone(),
            digest: self.digest.clone(),
            faults: self.faults.clone(),
            config: self.config.clone(),
            roles: self.roles.clone(),
            env: self.env.clone(),
            hosts: Hosts::new(hosts),
            network: self.network.clone(),
            disks: self.disks.clone(),
            deliverers: self.deliverers.clone(),
            pipes: self.pipes.clone(),
            queue: self.queue.clone(),
            in_flight: self.in_flight.clone(),
            alarms: self.alarms.clone(),
            responses: self.responses.clone(),
            clients,
            fault_injector: self.fault_injector.clone(),
            order: self.order.clone(),
            late_messages: self.late_messages.clone(),
            send_queues: self.send_queues.clone(),
            adjusts_deliveries,
            timeout,
            timer_generation,
            outbox: Some(Box::new(with_rare_paths(Outbox::new(), rare_paths.clone()))),
            rare_paths,
            counters,
            handler: Arc::default(),
            has_started,
            backlogs: self.backlogs.clone(),
            collector,
            observer: None,
            view_probe: None,
            invariant_checks: None,
            gone_nodes: self.gone_nodes.clone(),
            serialization_check: self.serialization_check.clone(),
            service_queue: self.service_queue.clone(),
        })
    }

    /// Processes all events before `time`. A later [`run`](Sim::run) continues from there.
    pub fn run_before(&mut self, time: Time) -> RunOutcome {
        // Nothing precedes time 0, and `run` would start the nodes.
        if time == Time::ZERO {
            return RunOutcome::Done;
        }

        self.bounds.pauses_at = time;
        // The fast path must end at the pause. In a run that has not started, `start_nodes` sees to that.
        if self.has_started {
            self.update_next_check();
        }

        let outcome = self.run();
        self.bounds.pauses_at = Time::MAX;
        self.update_next_check();
        outcome
    }

    /// Changes the seed of all random decisions from the time in `reseed` on.
    /// Call it before any event of that time is processed.
    pub fn reseed(&mut self, reseed: Reseed) {
        self.env.keys.reseed(reseed, "node");
        self.network.reseed(reseed);
        self.pipes.reseed(reseed);
        self.disks.reseed(reseed);
        self.service_queue.reseed(reseed);
    }
}
