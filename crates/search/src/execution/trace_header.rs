//! The first line of the trace of a scenario. Observers know no scenario.

use std::io::Write;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::watch::trace::{FORMAT, Header, Tracer};

/// Creates the trace of a run of this scenario, and writes its header.
pub fn new_tracer<W: Write>(out: W, scenario: &Scenario) -> Tracer<W> {
    let header = Header {
        trace: FORMAT,
        version: env!("CARGO_PKG_VERSION"),
        scenario: &scenario.name,
        seed: scenario.seed,
        nodes: scenario.nodes,
        absent: &scenario.absent,
        topology: scenario.topology,
        topology_seed: scenario.graph_seed(),
        value_sizes: scenario.value_sizes(),
        protocol: scenario.protocol_or_program(),
    };
    Tracer::with_names(out, &header, &scenario.names)
}

#[cfg(test)]
mod tests {
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_engine::watch::trace::{self, FORMAT, Tracer};
    use rumormill_engine::watch::trace_reader::replay_trace;
    use rumormill_node::base::id::NodeSet;
    use rumormill_node::base::topology::Topology;

    use crate::{of, read};

    /// A run with most kinds of events.
    const STORM: &str = r#"{
      "name": "storm", "nodes": 5, "protocol": { "gossip": {} }, "timeout": "100ms",
      "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1, "client_latency": { "uniform": { "min": "0s", "max": "200ms" } } },
      "workload": { "broadcast": { "rate": 20.0, "time_limit": "10s" } },
      "nemesis": { "kinds": ["partition", "crash", "wipe", "pause"], "interval": "1s" }
    }"#;

    #[test]
    fn replaying_a_trace_writes_the_same_bytes() {
        let scenario = read(of::<Gossip>(), "storm", STORM).unwrap();
        let header = trace::Header {
            topology_seed: None,
            value_sizes: None,
            trace: FORMAT,
            version: "1",
            scenario: "storm",
            seed: 0,
            nodes: 5,
            absent: &NodeSet::default(),
            topology: Topology::Grid,
            protocol: "gossip",
        };

        let mut original = Tracer::new(Vec::new(), &header);
        of::<Gossip>().run(&scenario, None, Some(&mut original));
        let original = original.finish().unwrap();
        let mut copy = Tracer::new(Vec::new(), &header);
        let reader = replay_trace(&original[..], &mut copy).unwrap();
        assert_eq!((reader.header.seed, reader.header.protocol.as_str(), reader.result), (0, "gossip", None));
        assert!(copy.finish().unwrap() == original);

        let text = String::from_utf8(original).unwrap();
        for kind in [
            "fault_begins",
            "fault_ends",
            "start",
            "crash",
            "wipe",
            "pause",
            "resume",
            "invoke",
            "request",
            "drop_request",
            "timeout",
            "ok",
            "late",
            "deliver",
            "drop",
            "timer",
            "event",
        ] {
            assert!(text.contains(&format!("\"kind\": \"{kind}\"")), "{kind}");
        }
    }
}
