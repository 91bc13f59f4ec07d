//! Invariants of relay nodes that hold in any storm.

use std::collections::BTreeSet;

use proptest::prelude::*;
use rumormill_engine::sim::fault::{Fault, Nemesis, NemesisKind};
use rumormill_engine::sim::network::{Latency, NetworkConfig, Profile};
use rumormill_engine::sim::{RunOutcome, Setup, Sim};
use rumormill_engine::workload::{Operation, Phase, ReadOrWrite};
use rumormill_node::id::{ClientId, Members, NodeSet};
use test_size::choose_size;

use super::*;

/// Returns a cluster of `nodes` nodes in a random storm with these kinds of faults.
fn storm(seed: u64, nodes: u32, kinds: Vec<NemesisKind>, latency: u64, end: Span) -> Sim<'static, Relay> {
    let storm_length = Span::from_secs(10);
    let broadcast = |number: u32| Operation {
        at: Time::ZERO + Span::from_millis(97 * u64::from(number)),
        client: ClientId(number),
        node: NodeId(number * 7 % nodes),
        request: broadcast(i64::from(number)),
        effect: ReadOrWrite::Changes,
        phase: Phase::Storm,
    };

    let nemesis = Nemesis { kinds, interval: Span::from_secs(1), ..Nemesis::default() };
    let faults: Vec<Fault> =
        nemesis.draw(seed, storm_length, &Members::all(nodes).without(&NodeSet::default()), Profile::Ideal);
    let latency = Latency::Uniform { min: Span::from_nanos(1), max: Span::from_millis(2 * latency + 1) };
    let setup = Setup {
        network: NetworkConfig { latency, ..NetworkConfig::default() },
        profile: if seed.is_multiple_of(2) { Profile::Ideal } else { Profile::Maelstrom },
        faults,
        operations: (0..100).map(broadcast).filter(|operation| operation.at < Time::ZERO + end).collect(),
        workers: 100,
        storm_end: Time::ZERO + storm_length,
        end: Time::ZERO + end,
        ..Setup::<Relay>::new(seed, nodes, Config::default())
    };

    let mut sim = Sim::new(setup, ());
    assert_eq!(sim.run(), RunOutcome::Done);
    sim
}

fn lengths(node: &Relay) -> BTreeMap<Stream, u64> {
    let lengths =
        node.durable.streams().map(|(stream, id)| (stream, node.durable.values_from(0, id).count() as u64));
    lengths.filter(|(_, length)| *length > 0).collect()
}

/// Returns the numbers of values in a vector of the node, by stream.
fn by_stream(node: &Relay, vector: &VersionVector) -> BTreeMap<Stream, u64> {
    let entries = node.durable.streams().map(|(stream, id)| (stream, vector.len_of(id)));
    entries.filter(|(_, length)| *length > 0).collect()
}

/// Checks the invariants of all nodes at one instant.
fn check_invariants(sim: &Sim<Relay, ()>, nodes: u32) {
    let live_nodes = || (0..nodes).map(NodeId).filter_map(|id| Some((id, sim.node(id)?)));
    for (id, node) in live_nodes() {
        let ours = node.durable.lengths();
        assert_eq!(by_stream(node, ours), lengths(node), "the vector of {id} matches its streams");
        assert!(node.hub <= id, "{id} follows {}, which comes after it in the list of nodes", node.hub);
        let stream_values = |(_, stream)| node.durable.values_from(0, stream);
        let values: BTreeSet<&Value> = node.durable.streams().flat_map(stream_values).collect();
        assert_eq!(values, node.durable.values().iter().collect(), "{id} has the values of its streams");

        for (other, peer) in &node.peers {
            assert!(ours.covers(&peer.reported), "{id} reported more values to {other} than it has");
            let expects_acks =
                !peer.is_suspect() && (*other == node.hub || (node.hub == id) || peer.is_follower);
            assert!(
                !expects_acks || peer.unacked_lengths().is_empty() || !peer.awaiting_ack.is_empty(),
                "{id} has no timeout for values that it sent to {other}"
            );

            let is_timeout_valid = peer.awaiting_ack.is_empty() || expects_acks;
            assert!(is_timeout_valid, "{id} has a timeout for {other}, which need not acknowledge values");
        }

        for (other, peer) in live_nodes().filter(|(other, _)| *other != id) {
            let known = node.peers.get(&other).filter(|known| known.is_latest_disk(peer.disk));
            let theirs = lengths(peer);
            let has = |(stream, length): (Stream, u64)| theirs.get(&stream).is_some_and(|has| length <= *has);
            let known = known.map_or_else(BTreeMap::new, |known| by_stream(node, &known.known));
            assert!(known.into_iter().all(has), "{id} assumes that {other} has values that it lacks");

            let stream = Stream { node: other, disk: peer.disk };
            let [replica_len, origin_len] = [node, peer].map(|node| lengths(node).get(&stream).copied());
            assert!(
                replica_len <= origin_len,
                "{id} has more values from clients of {other} than {other} has"
            );
        }
    }
}

fn kinds() -> impl Strategy<Value = Vec<NemesisKind>> {
    use NemesisKind::{Crash, Flaky, Partition, Pause, Skew, Slow, Wipe};
    prop::sample::subsequence(vec![Partition, Crash, Wipe, Pause, Flaky, Slow, Skew], 1..=7)
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(choose_size(8, 32, 32) as u32) })]

    #[test]
    fn invariants_hold_in_any_storm_and_nodes_converge(
        (seed, nodes, kinds, latency, stop_ms) in (any::<u64>(), 2_u32..9, kinds(), 0_u64..150, 0_u64..12_000)
    ) {
        check_invariants(&storm(seed, nodes, kinds.clone(), latency, Span::from_millis(stop_ms)), nodes);
        let settled = storm(seed, nodes, kinds, latency, Span::from_secs(40));
        check_invariants(&settled, nodes);
        let disks = || (0..nodes).map(|id| lengths(settled.node(NodeId(id)).expect("all nodes are up")));
        for disk in disks() {
            prop_assert!(disks().all(|other| other == disk), "all nodes have the same values");
        }
    }
}
