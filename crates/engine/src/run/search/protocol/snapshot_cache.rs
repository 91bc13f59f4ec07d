//! A cache of cluster snapshots, so that reruns can skip their common prefix.
//!
//! A search asks for many reruns from one instant, and then moves to a later instant or bisects.
//! So it needs only two snapshots: the current one, and an earlier one to resume from.

use rumormill_harness::panics::catch_node_panic;

use super::repeated_runs::SnapshotUnsupported;
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::sim::{RunOutcome, Sim};
use crate::workload::EventCollector;

/// A time, and the cluster paused just before that time.
type SimSnapshot<N, W> = (Time, Box<Sim<'static, N, W>>);

/// A cache of the two most recent snapshots of a run.
pub(crate) struct SnapshotCache<N: Node, W> {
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
    pub(crate) fn snapshot_before(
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

#[cfg(test)]
mod tests {
    use rumormill_protocols::flood::Flood;
    use rumormill_protocols::heartbeat::Heartbeat;
    use rumormill_protocols::plumtree::Plumtree;
    use rumormill_protocols::push_pull::PushPull;
    use rumormill_protocols::relay::Relay;
    use rumormill_protocols::swim::Swim;
    use test_size::choose_cases;

    use super::*;
    use crate::base::rng::Reseed;
    use crate::base::time::Span;
    use crate::protocol::gossip::Gossip;
    use crate::run::{of, read};
    use crate::scenario::Scenario;
    use crate::sim::Setup;
    use crate::workload::Workload;

    /// Compares runs that continue from a copy with runs from the start, at times in the order of a search.
    fn assert_same_with_copies<N: Node<Workload: Workload>>(protocol: &str, workload: &str, profile: &str) {
        let text = format!(
            r#"{{ "name": "x", "nodes": 7, "profile": "{profile}", "protocol": {{ "{protocol}": {{}} }}, "settle": "2s",
                 "network": {{ "latency": {{ "exponential": {{ "mean": "30ms" }} }}, "loss": 0.1, "duplicate": 0.1 }},
                 "nemesis": {{ "interval": "700ms", "kinds": ["partition", "wipe", "crash", "pause"] }},
                 "workload": {{ "{workload}": {{ "time_limit": "5s" }} }} }}"#
        );

        let scenario = read(of::<N>(), "x", &text).unwrap();
        let setup = scenario.setup::<N>();
        let mut starts = SnapshotCache::default();
        let mut digests = Vec::new();
        for (index, millis) in [0, 1_000, 1_000, 4_000, 2_500, 3_100, 6_999].into_iter().enumerate() {
            let reseed = Reseed { from: Time::ZERO + Span::from_millis(millis), seed: index as u64 };
            let mut copy = starts.snapshot_before(reseed.from, || Sim::new(setup.clone(), ())).unwrap();
            copy.reseed(reseed);
            let mut full_run = Sim::new(Setup { reseed: Some(reseed), ..setup.clone() }, ());
            assert_eq!((copy.run(), copy.now()), (full_run.run(), full_run.now()));
            assert_eq!(
                copy.final_digest(),
                full_run.final_digest(),
                "{protocol}, {profile}, changed at {millis} ms"
            );

            digests.push(full_run.final_digest());
        }

        assert!(digests[1] != digests[2], "another seed leads to another run");
        assert_same_reasons(&scenario, of::<N>());
    }

    fn assert_same_reasons(scenario: &Scenario, protocol: &dyn crate::run::Protocol) {
        let mut runs = protocol.trials(scenario);
        for seed in 0..4 {
            let reseed = Reseed { from: Time::ZERO + Span::from_millis(500 * seed), seed };
            let reason = protocol.run(scenario, Some(reseed), None).fingerprint(scenario);
            assert_eq!(runs.fails_with(reseed), Ok(reason));
        }
    }

    #[test]
    fn runs_that_continue_from_a_copy_are_the_same() {
        for profile in choose_cases(1, ["ideal", "maelstrom"]) {
            assert_same_with_copies::<Gossip>("gossip", "broadcast", profile);
            assert_same_with_copies::<Flood>("flood", "broadcast", profile);
            assert_same_with_copies::<Relay>("relay", "broadcast", profile);
            assert_same_with_copies::<PushPull>("push-pull", "broadcast", profile);
            assert_same_with_copies::<Plumtree>("plumtree", "broadcast", profile);
        }
        assert_same_with_copies::<Swim>("swim", "membership", "ideal");
        assert_same_with_copies::<Heartbeat>("heartbeat", "membership", "ideal");
    }
}
