//! Snapshots of a running cluster. A search whose runs all begin alike resumes them from a snapshot, instead of repeating the beginning.

use super::{RunOutcome, Sim};
use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::node::{EventOf, Node, Outbox};
use crate::workload::EventCollector;

/// Clones a value. Never inlined, so that the cloning code of a `T` is compiled once, and not again for each node type.
#[inline(never)]
fn copy<T: Clone>(value: &T) -> T {
    value.clone()
}

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Returns a copy of the cluster, which continues in the same way. Observers of this run do not see the copy. Returns `None` if the nodes,
    /// the clients or the event collector cannot be copied.
    pub fn snapshot(&self) -> Option<Sim<'static, N, W>> {
        let Sim { now, bounds, livelock, adjusts_deliveries, timeout, .. } = *self;
        let Sim { timer_generation, counters, active_handler, has_started, .. } = *self;
        let mut hosts = Vec::with_capacity(self.hosts.len());
        for host in &self.hosts {
            hosts.push(host.snapshot()?);
        }
        let (clients, collector) = (self.clients.snapshot()?, self.collector.snapshot()?);
        Some(Sim {
            now,
            bounds,
            livelock,
            digest: copy(&self.digest),
            faults: copy(&self.faults),
            config: copy(&self.config),
            env: copy(&self.env),
            hosts,
            network: copy(&self.network),
            disks: copy(&self.disks),
            deliverers: copy(&self.deliverers),
            pipes: copy(&self.pipes),
            queue: copy(&self.queue),
            in_flight: copy(&self.in_flight),
            alarms: copy(&self.alarms),
            responses: copy(&self.responses),
            clients,
            fault_injector: copy(&self.fault_injector),
            send_queues: copy(&self.send_queues),
            adjusts_deliveries,
            timeout,
            timer_generation,
            outbox: Some(Box::new(Outbox::new())),
            counters,
            active_handler,
            has_started,
            backlogs: copy(&self.backlogs),
            collector,
            observer: None,
            serialization_check: copy(&self.serialization_check),
            service_queue: copy(&self.service_queue),
        })
    }

    /// Processes all events before `time`. A later [`run`](Sim::run) continues from there.
    pub fn run_before(&mut self, time: Time) -> RunOutcome {
        if time == Time::ZERO {
            return RunOutcome::Done;
        }
        self.bounds.pauses_at = time;
        if self.has_started {
            self.update_next_check();
        }
        let outcome = self.run();
        self.bounds.pauses_at = Time::MAX;
        self.update_next_check();
        outcome
    }

    /// Changes the seed of all random decisions from the time in `reseed` on. Call it before any event of that time is processed.
    pub fn reseed(&mut self, reseed: Reseed) {
        self.env.keys.reseed(reseed, "node");
        self.network.reseed(reseed);
        self.pipes.reseed(reseed);
        self.disks.reseed(reseed);
        self.service_queue.reseed(reseed);
    }
}
