//! A run that continues from a copy of its cluster is the same as one from the start.

use rumormill::prelude::*;
use rumormill::protocol::gossip::Gossip;
use rumormill::rng::Reseed;
use rumormill::run::{Protocol, of, read};
use rumormill::scenario::Scenario;
use rumormill_engine::sim::{Setup, Sim};
use rumormill_protocols::flood::Flood;
use rumormill_protocols::heartbeat::Heartbeat;
use rumormill_protocols::plumtree::Plumtree;
use rumormill_protocols::push_pull::PushPull;
use rumormill_protocols::relay::Relay;
use rumormill_protocols::swim::Swim;
use rumormill_search::protocol::snapshot_cache::SnapshotCache;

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

fn assert_same_reasons(scenario: &Scenario, protocol: &dyn Protocol) {
    let mut runs = protocol.trials(scenario);
    for seed in 0..4 {
        let reseed = Reseed { from: Time::ZERO + Span::from_millis(500 * seed), seed };
        let reason = protocol.run(scenario, Some(reseed), None).fingerprint(scenario);
        assert_eq!(runs.fails_with(reseed), Ok(reason));
    }
}

#[test]
fn runs_that_continue_from_a_copy_are_the_same() {
    for profile in ["ideal", "maelstrom"] {
        assert_same_with_copies::<Gossip>("gossip", "broadcast", profile);
        assert_same_with_copies::<Flood>("flood", "broadcast", profile);
        assert_same_with_copies::<Relay>("relay", "broadcast", profile);
        assert_same_with_copies::<PushPull>("push-pull", "broadcast", profile);
        assert_same_with_copies::<Plumtree>("plumtree", "broadcast", profile);
    }
    assert_same_with_copies::<Swim>("swim", "membership", "ideal");
    assert_same_with_copies::<Heartbeat>("heartbeat", "membership", "ideal");
}
