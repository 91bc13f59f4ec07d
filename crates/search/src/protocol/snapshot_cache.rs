//! A cache of cluster snapshots, so that reruns can skip their common prefix.
//!
//! A search asks for many reruns from one instant, and then moves to a later instant or bisects.
//! So it needs only two snapshots: the current one, and an earlier one to resume from.

use rumormill_engine::base::time::Time;
use rumormill_engine::node::{EventOf, Node};
use rumormill_engine::sim::{RunOutcome, Sim};
use rumormill_engine::workload::EventCollector;
use rumormill_harness::panics::catch_node_panic;

use super::repeated_runs::SnapshotUnsupported;

/// A time, and the cluster paused just before that time.
type SimSnapshot<N, W> = (Time, Box<Sim<'static, N, W>>);

/// A cache of the two most recent snapshots of a run.
pub struct SnapshotCache<N: Node, W> {
    earlier: Option<SimSnapshot<N, W>>,
    latest: Option<SimSnapshot<N, W>>,
    /// Earliest virtual time for which no snapshot could be taken.
    /// Snapshots at this time or later are not attempted.
    failed_at: Time,
}

impl<N: Node, W> Default for SnapshotCache<N, W> {
    fn default() -> Self {
        SnapshotCache { earlier: None, latest: None, failed_at: Time::MAX }
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>> SnapshotCache<N, W> {
    /// Returns a copy of the cluster just before `time`. `new_sim` creates a cluster that has not started.
    ///
    /// Unless a snapshot of that time is cached, simulates from an earlier snapshot or from the start, and
    /// caches the result. If that fails, this and all later times are refused from then on.
    pub fn snapshot_before(
        &mut self,
        time: Time,
        new_sim: impl FnOnce() -> Sim<'static, N, W>,
    ) -> Result<Sim<'static, N, W>, SnapshotUnsupported> {
        if time >= self.failed_at {
            return Err(SnapshotUnsupported);
        }

        for snapshot in [&self.latest, &self.earlier] {
            if let Some((taken_at, sim)) = snapshot
                && *taken_at == time
            {
                return sim.snapshot().ok_or(SnapshotUnsupported);
            }
        }

        // Make `earlier` the newest snapshot before `time`, and evict all others.
        if let Some(latest) = self.latest.take_if(|(taken_at, _)| *taken_at < time) {
            self.earlier = Some(latest);
        }
        self.latest = None;
        self.earlier.take_if(|(taken_at, _)| *taken_at > time);

        let base = match &self.earlier {
            Some((_, sim)) => sim.snapshot(),
            None => Some(new_sim()),
        };
        if let Some(mut sim) = base
            && let Ok(RunOutcome::Done) = catch_node_panic(|| sim.run_before(time))
            && let Some(copy) = sim.snapshot()
        {
            self.latest = Some((time, Box::new(sim)));
            return Ok(copy);
        }

        self.failed_at = time;
        Err(SnapshotUnsupported)
    }
}
