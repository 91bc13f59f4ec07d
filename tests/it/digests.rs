//! Two runs with the same digest are the same run: nothing in their traces and reports differs.

use rumormill::cluster::{Cluster, ms, secs};
use rumormill::protocol::gossip::{self, Gossip};
use rumormill::rng::Key;
use rumormill::scenario::Scenario;
use rumormill::sim::Digest;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::watch::trace::{Header, Tracer};
use support::few_or_many;

/// The values of one setting.
type Setting = (&'static str, &'static [&'static str]);

/// Settings of any scenario.
/// Some of them have an effect only beside others, or only on what is in flight when the run ends.
const OF_ALL: &[Setting] = &[
    ("profile", &["\"ideal\"", "\"maelstrom\""]),
    (
        "network.latency",
        &[
            r#"{"constant":"0s"}"#,
            r#"{"constant":"10ms"}"#,
            r#"{"exponential":{"mean":"90ms"}}"#,
            r#"{"constant":"900s"}"#,
        ],
    ),
    ("network.client_latency", &[r#"{"constant":"0s"}"#, r#"{"constant":"3ms"}"#, r#"{"constant":"700ms"}"#]),
    ("network.loss", &["0", "0.3", "1"]),
    ("network.duplicate", &["0", "0.2"]),
    ("network.bandwidth", &["null", r#"{"node":"2kbit/s"}"#, r#"{"node":"2kbit/s","queue":"0s"}"#]),
    ("timeout", &["\"500ms\"", "\"5s\""]),
    ("settle", &["\"1s\"", "\"2s\""]),
    ("concurrency", &["2", "5"]),
    (
        "faults",
        &[
            "[]",
            r#"[{"at":"1s","for":"1s","fault":{"kill":["n1"]}}]"#,
            r#"[{"at":"1s","for":"800s","fault":{"kill":["n1"]}}]"#,
            r#"[{"at":"1s","for":"ever","fault":{"kill":["n1"]}}]"#,
            r#"[{"at":"1s","for":"ever","fault":{"crash":["n1"]}}]"#,
            r#"[{"at":"1s","for":"1s","fault":{"suspend":["n1"]}}]"#,
            r#"[{"at":"1s","for":"1s","fault":{"pause":["n1"]}},{"at":"1500ms","for":"1s","fault":{"crash":["n1"]}}]"#,
            r#"[{"at":"1s","for":"1s","fault":{"skew":{"nodes":["n1"],"offset":"1s"}}}]"#,
            r#"[{"at":"1s","for":"1s","fault":{"skew":{"nodes":["n1"],"offset":"2s"}}}]"#,
            r#"[{"at":"1s","for":"1s","fault":{"cut":{"from":["n1"],"to":["n2"]}}}]"#,
        ],
    ),
];

const WORKLOADS: &[(&str, &str, &[Setting])] = &[
    (
        "gossip",
        "broadcast",
        &[
            ("protocol.gossip.fanout", &["1", "3"]),
            ("protocol.gossip.anti_entropy", &["null", "\"600ms\""]),
            ("workload.broadcast.rate", &["2", "7"]),
        ],
    ),
    ("kv-g-counter", "g-counter", &[("workload.g-counter.rate", &["2", "7"])]),
];

/// What a user sees of a run: the lines of its trace and its results.
struct Run {
    trace: String,
    result: String,
    digest: Digest,
}

fn run(protocol: &str, workload: &str, settings: &[(&str, &str)]) -> Run {
    let text = format!(
        r#"{{ "name": "x", "nodes": 4, "protocol": {{ "{protocol}": {{}} }}, "workload": {{ "{workload}": {{ "time_limit": "3s" }} }} }}"#
    );

    let mut document = Document::parse("x", &text).unwrap();
    for (key, value) in settings {
        document.set(&format!("{key}={value}")).unwrap();
    }

    let protocol = support::built_in(protocol);
    let scenario = protocol.in_full(&Scenario::read(&document).unwrap(), &document).unwrap();
    let header = Header {
        topology_seed: None,
        value_sizes: None,
        trace: 0,
        version: "",
        scenario: "",
        seed: 0,
        nodes: 4,
        absent: &scenario.absent,
        topology: scenario.topology,
        protocol: "",
    };

    let mut trace = Tracer::new(Vec::new(), &header);
    let mut summary = protocol.run(&scenario, None, Some(&mut trace));
    let digest = std::mem::replace(&mut summary.digest, Digest::NONE);
    assert_eq!(protocol.run(&scenario, None, None).digest, digest, "observers change nothing: {settings:?}");
    Run { trace: String::from_utf8(trace.finish().unwrap()).unwrap(), result: format!("{summary:?}"), digest }
}

#[test]
#[ignore = "slow without the optimiser"]
fn runs_that_differ_have_different_digests() {
    let mut equal = 0;
    let mut different = 0;
    for pair in 0..few_or_many(80, 2_000) {
        let mut draws = Key::new(pair, "pair").stream();
        let mut draw = |below: usize| draws.below(below as u64) as usize;
        let (protocol, workload, own) = WORKLOADS[draw(WORKLOADS.len())];
        let settings: Vec<Setting> = OF_ALL.iter().chain(own).copied().collect();
        let mut drawn: Vec<_> =
            settings.iter().map(|(key, values)| (*key, values[draw(values.len())])).collect();
        let one = run(protocol, workload, &drawn);
        let changed = draw(settings.len());
        let (key, values) = settings[changed];
        let before = std::mem::replace(&mut drawn[changed], (key, values[draw(values.len())])).1;
        let other = run(protocol, workload, &drawn);
        let is_same = one.trace == other.trace && one.result == other.result;
        let pair = format!("{protocol}: {key} is {before} or {}\n{drawn:?}", drawn[changed].1);
        assert_eq!(one.digest == other.digest, is_same, "{pair}");
        *if is_same { &mut equal } else { &mut different } += 1;
    }

    assert!(equal > 5 && different > 20, "{equal} pairs are equal, {different} differ");
}

#[test]
fn a_cluster_that_runs_in_steps_has_the_same_digest() {
    let start = |fanout| {
        let config = gossip::Config { fanout, anti_entropy: None };
        Cluster::<Gossip>::new(6).latency(secs(900)).config(&config).load(5.0, secs(2)).start()
    };
    let [mut whole, mut steps, mut other] = [3, 3, 1].map(start);
    whole.run_for(secs(3));
    other.run_for(secs(3));

    for _ in 0..30 {
        steps.run_for(ms(100));
        assert_eq!(steps.digest(), steps.digest(), "reading it changes nothing");
    }

    assert_eq!(steps.digest(), whole.digest());
    assert!(other.digest() != whole.digest(), "what is in flight counts");
}
