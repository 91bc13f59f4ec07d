//! Published experiments with GossipSub, as scenarios, and the figures that their sources report.

use std::collections::{BTreeMap, BTreeSet};

use rayon::prelude::*;
use rumormill::NodeId;
use rumormill::run::{Summary, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::Verdict;
use rumormill::workload::broadcast::Event;
use rumormill_engine::base::figure::Metric;
use rumormill_protocols::gossipsub::Message;
use serde_json::{Value, json};

use crate::pages::Scale;

/// A published figure and the simulated one.
#[derive(Debug)]
pub struct Comparison {
    /// What is measured, with its unit.
    pub figure: String,
    pub published: f64,
    /// Maximum difference, in the unit of the figure, at which the published figure counts as met.
    pub tolerance: f64,
    /// The simulated figure of each seed.
    pub samples: Vec<f64>,
}

impl Comparison {
    pub fn mean(&self) -> f64 {
        mean(&self.samples)
    }

    pub fn is_met(&self) -> bool {
        (self.mean() - self.published).abs() <= self.tolerance
    }
}

fn mean(samples: &[f64]) -> f64 {
    samples.iter().sum::<f64>() / samples.len() as f64
}

/// Compares a figure with a tolerance in percent of the published value.
fn compare(
    figure: &str,
    published: f64,
    percent: f64,
    runs: &[Run],
    measure: impl Fn(&Run) -> f64,
) -> Comparison {
    let samples = runs.iter().map(measure).collect();
    Comparison { figure: figure.to_owned(), published, tolerance: published * percent / 100.0, samples }
}

/// Compares a count of rare events in one published run.
/// The tolerance is two standard deviations of a Poisson distribution.
fn compare_rare(figure: &str, published: f64, runs: &[Run], count: impl Fn(&Counts) -> u64) -> Comparison {
    compare(figure, published, 200.0 / published.sqrt(), runs, |run| count(&run.counts) as f64)
}

/// The messages and deliveries of a run.
#[derive(Default)]
pub struct Counts {
    /// Messages that carry a value, including `answers`.
    pub copies: u64,
    pub answers: u64,
    pub grafts: u64,
    pub prunes: u64,
    ihaves: u64,
    iwants: u64,
    /// The links of the mesh at the end, each with the lower node first.
    pub mesh: BTreeSet<(NodeId, NodeId)>,
    /// How each value spread.
    values: BTreeMap<rumormill::Value, Spread>,
}

struct Spread {
    published_at: Time,
    /// The milliseconds until each other node delivered the value.
    delays: Vec<f64>,
    last_hop: u32,
}

impl Observer for Counts {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Deliver(envelope, message) => {
                let link = (envelope.src.min(envelope.dst), envelope.src.max(envelope.dst));
                if let Some(message) = message.as_any().and_then(|any| any.downcast_ref()) {
                    self.count(link, message);
                }
            }
            TraceEvent::Event(_, event) => match event.as_any().and_then(|any| any.downcast_ref()) {
                Some(Event::Delivered { value, hops }) => self.record_delivery(now, value, *hops),
                Some(Event::Repaired { value }) => self.record_delivery(now, value, 0),
                Some(Event::Redundant { .. }) | None => {}
            },
            _ => {}
        }
    }
}

impl Counts {
    fn count(&mut self, link: (NodeId, NodeId), message: &Message) {
        match message {
            Message::Publish { .. } => self.copies += 1,
            Message::Answer { .. } => (self.copies, self.answers) = (self.copies + 1, self.answers + 1),
            Message::IHave { .. } => self.ihaves += 1,
            Message::Graft => {
                self.grafts += 1;
                self.mesh.insert(link);
            }
            Message::Prune => {
                self.prunes += 1;
                self.mesh.remove(&link);
            }
            Message::IWant { .. } => self.iwants += 1,
            Message::IDontWant { .. } | Message::Alive | Message::Compare { .. } => {}
        }
    }

    fn record_delivery(&mut self, now: Time, value: &rumormill::Value, hops: u32) {
        let Some(spread) = self.values.get_mut(value) else {
            self.values.insert(value.clone(), Spread { published_at: now, delays: Vec::new(), last_hop: 0 });
            return;
        };
        spread.delays.push(now.since(spread.published_at).as_secs_f64() * 1e3);
        spread.last_hop = spread.last_hop.max(hops);
    }

    /// Returns the delays of all deliveries in ascending order, without those of the first `skipped` values.
    fn delays(&self, skipped: usize) -> Vec<f64> {
        let mut delays: Vec<f64> =
            self.values.values().skip(skipped).flat_map(|spread| spread.delays.clone()).collect();
        delays.sort_by(f64::total_cmp);
        delays
    }

    /// Returns the milliseconds until the last delivery of each value, without the first `skipped` values.
    fn last_delays(&self, skipped: usize) -> Vec<f64> {
        self.values.values().skip(skipped).filter_map(|spread| spread.delays.last().copied()).collect()
    }
}

/// A finished run.
pub struct Run {
    pub summary: Summary,
    pub counts: Counts,
}

impl Run {
    /// Returns a figure of the report. Durations are in milliseconds.
    pub fn figure(&self, name: &str) -> f64 {
        match self.summary.metric(name) {
            Some(Metric::Count(count)) => count as f64,
            Some(Metric::Number(number)) => number,
            Some(Metric::Span(span)) => span.as_secs_f64() * 1e3,
            other => panic!("{name}: {other:?}"),
        }
    }

    fn gigabytes(&self) -> f64 {
        self.figure("bytes_per_value") * self.figure("attempts") / 1e9
    }
}

/// The values of an experiment: after 20 s for the mesh to form, the nodes n0, n1 and so on publish one each.
pub struct Values {
    pub count: u64,
    pub interval_secs: u64,
    pub size: Option<&'static str>,
}

/// Runs a scenario, given without its name, seed and workload, with each seed from 0 on.
/// Each seed has its own graph.
pub fn simulate(scenario: &Value, values: &Values, seeds: u64) -> Vec<Run> {
    let Values { count, interval_secs, size } = *values;
    let mut scenario = scenario.clone();
    let node_count = scenario["nodes"].as_u64().expect("the scenario has nodes");
    let operation = |value: u64| {
        let time = format!("{}s", 20 + value * interval_secs);
        let node = format!("n{}", value % node_count);
        json!({ "at": time, "node": node, "request": { "type": "broadcast", "message": value } })
    };

    scenario["name"] = "gossipsub".into();
    scenario["topology_seed"] = "run".into();
    scenario["operations"] = (0..count).map(operation).collect();
    scenario["workload"] =
        json!({ "broadcast": { "time_limit": format!("{}s", 20 + count * interval_secs), "size": size } });

    let protocol = rumormill_protocols::built_in("gossipsub").protocol;
    let scenario =
        read(protocol, "the experiment", &scenario.to_string()).unwrap_or_else(|error| panic!("{error}"));
    let run = |seed| {
        let mut scenario = scenario.clone();
        let mut counts = Counts::default();
        scenario.seed = seed;
        let summary = protocol.run(&scenario, None, Some(&mut counts));
        assert!(count == 0 || summary.verdict == Verdict::Pass, "seed {seed}: {:?}", summary.problems);
        Run { summary, counts }
    };

    (0..seeds).into_par_iter().map(run).collect()
}

fn dials(peers: u32) -> Value {
    json!({ "random": { "outbound": peers, "inbound": 125 } })
}

/// github.com/vyzo/gerbil-simsub: 100 nodes and 10 values, with version 1.0 and with version 1.1 of the
/// protocol.
pub fn simsub(seeds: u64) -> Vec<Comparison> {
    let run = |flood_publish: bool, gossip_factor: f64| {
        let scenario = json!({
            "nodes": 100, "topology": dials(20),
            "protocol": { "gossipsub": { "d_low": 4, "flood_publish": flood_publish, "gossip_factor": gossip_factor } },
            "network": {
                "pair_latency": { "uniform": { "min": "10ms", "max": "150ms" } },
                "latency": { "uniform": { "min": "0s", "max": "8ms" } },
            },
        });
        simulate(&scenario, &Values { count: 10, interval_secs: 1, size: None }, seeds)
    };

    let plain = run(false, 0.0);
    let flooding = run(true, 0.25);
    let versions = [
        ("1.0", &plain, [6_280.0, 7_212.0, 44.0], &[(100.0, 15.8), (200.0, 88.7), (300.0, 100.0)][..]),
        ("1.1", &flooding, [6_738.0, 9_516.0, 30.0], &[(100.0, 53.2), (200.0, 100.0)]),
    ];

    let mut comparisons = Vec::new();
    for (version, runs, [copies, ihaves, iwants], percent_in_time) in versions {
        comparisons.extend([
            compare(&format!("{version}: copies"), copies, 5.0, runs, |run| run.counts.copies as f64),
            compare(&format!("{version}: GRAFT messages"), 372.0, 5.0, runs, |run| run.counts.grafts as f64),
            compare_rare(&format!("{version}: PRUNE messages"), 7.0, runs, |counts| counts.prunes),
            compare(&format!("{version}: IHAVE messages"), ihaves, 1.0, runs, |run| run.counts.ihaves as f64),
            compare_rare(&format!("{version}: IWANT messages"), iwants, runs, |counts| counts.iwants),
        ]);
        for &(millis, published) in percent_in_time {
            let percent = |run: &Run| {
                let delays = run.counts.delays(0);
                100.0 * delays.partition_point(|delay| *delay <= millis) as f64 / delays.len() as f64
            };
            let figure = format!("{version}: deliveries within {millis} ms, %");
            comparisons
                .push(Comparison { tolerance: 4.0, ..compare(&figure, published, 0.0, runs, percent) });
        }
    }
    comparisons
}

/// The sizes of Waku's experiment, each with the published first, mean, 95 % and last delay in ms, and the
/// tolerance in percent.
pub const WAKU_SIZES: [(&str, [f64; 4], f64); 3] = [
    ("10kB", [263.0, 508.0, 627.0, 673.0], 5.0),
    ("100kB", [282.0, 829.0, 1_030.0, 1_413.0], 8.0),
    ("500kB", [368.0, 1_769.0, 2_221.0, 2_818.0], 12.0),
];

/// github.com/waku-org/research, docs/message-propagation.md: the delays of 10 values among 1,000 nodes.
pub fn waku(
    (size, published, percent): (&'static str, [f64; 4], f64),
    seeds: u64,
    scale: Scale,
) -> Vec<Comparison> {
    /// The time that a publisher needs before it sends a value. The simulated nodes need none.
    const PUBLISHING_MS: f64 = 150.0;
    let scenario = json!({
        "nodes": scale.nodes(1_000), "topology": dials(25), "groups": [{ "nodes": "rest", "down": "83Mbit/s" }],
        "protocol": { "gossipsub": { "d_low": 4, "flood_publish": true, "gossip_factor": 0.05, "validation": "12ms", "idontwant": null } },
        "network": { "latency": "100ms", "bandwidth": { "node": "38Mbit/s", "queue": "1min" } },
    });
    let runs = simulate(&scenario, &Values { count: 10, interval_secs: 10, size: Some(size) }, seeds);

    // For large sizes the published figures leave out the first value, which meets cold connections.
    let skipped = usize::from(size != "10kB");
    let statistics = |run: &Run| {
        let delays = run.counts.delays(skipped);
        [delays[0], mean(&delays), delays[delays.len() * 95 / 100], delays[delays.len() - 1]]
    };

    let comparison = |(index, name): (usize, &str)| {
        compare(&format!("{size}: {name}, ms"), published[index], percent, &runs, |run| {
            PUBLISHING_MS + statistics(run)[index]
        })
    };

    ["first delivery", "mean delivery", "95 % of the deliveries", "last delivery"]
        .into_iter()
        .enumerate()
        .map(comparison)
        .collect()
}

/// vac.dev, "Scaling libp2p GossipSub" (2025) and "IDONTWANT Message Performance Impact" (2024): nodes with
/// five different bandwidths.
pub fn vac(seeds: u64, scale: Scale) -> Vec<Comparison> {
    /// The values that warm up the connections there, and count in no delay.
    const WARM_UP: usize = 2;
    let run = |nodes: u32, megabits: [u32; 5], values: Values, idontwant: Option<&str>, share: bool| {
        let group =
            |rate| json!({ "share": 0.2, "up": format!("{rate}Mbit/s"), "down": format!("{rate}Mbit/s") });
        let scenario = json!({
            "nodes": scale.nodes(nodes), "topology": dials(7), "groups": megabits.map(group),
            "protocol": { "gossipsub": { "d": 8, "d_low": 6, "gossip_factor": 0.05, "prune_backoff": "3s", "idontwant": idontwant } },
            "network": { "pair_latency": { "uniform": { "min": "40ms", "max": "130ms" } }, "bandwidth": { "queue": "1min", "share": share } },
        });
        simulate(&scenario, &values, seeds)
    };

    let mut comparisons = Vec::new();
    for (share, note) in [(false, ""), (true, ", `share`")] {
        let values = Values { count: 7, interval_secs: 10, size: Some("150kB") };
        let runs = run(3_000, [40, 80, 120, 160, 200], values, Some("1kB"), share);
        let figure = format!("3,000 nodes, 150kB{note}: `rmr`");
        comparisons.push(compare(&figure, 4.7, 25.0, &runs, |run| run.figure("rmr")));

        let run = |size, idontwant| {
            let values = Values { count: 12, interval_secs: 4, size: Some(size) };
            run(2_000, [50, 75, 100, 125, 150], values, idontwant, share)
        };

        let name = |size: &str, figure: &str| format!("2,000 nodes, {size}{note}: {figure}");
        let last_delay = |run: &Run| mean(&run.counts.last_delays(WARM_UP));
        let saving = |figure: String, [least, most]: [f64; 2], with: &[Run], without: &[Run]| {
            let percent =
                |(with, without): (&Run, &Run)| 100.0 * (1.0 - with.gigabytes() / without.gigabytes());
            let samples = with.iter().zip(without).map(percent).collect();
            Comparison { figure, published: least.midpoint(most), tolerance: (most - least) / 2.0, samples }
        };

        let small = run("50kB", Some("1kB"));
        let [with, without] = [Some("1kB"), None].map(|idontwant| run("500kB", idontwant));
        let [huge_with, huge_without] = [Some("1kB"), None].map(|idontwant| run("1MB", idontwant));
        comparisons.extend([
            compare(&name("50kB", "GB sent"), 8.0, 15.0, &small, Run::gigabytes),
            compare(&name("50kB", "last delivery, ms"), 500.0, 15.0, &small, last_delay),
            compare(&name("500kB", "GB sent with IDONTWANT"), 70.0, 15.0, &with, Run::gigabytes),
            compare(&name("500kB", "GB sent without"), 87.0, 15.0, &without, Run::gigabytes),
            compare(&name("500kB", "last delivery, ms"), 2_100.0, 15.0, &with, last_delay),
            saving(name("500kB", "bytes saved, 18 to 21 %"), [18.0, 21.0], &with, &without),
            saving(name("1MB", "bytes saved, 12 to 20 %"), [12.0, 20.0], &huge_with, &huge_without),
        ]);
    }
    comparisons
}

/// github.com/whiteblock/gossipsub-testing, phase 2: the hops of series 2b to 2d and the delays of series 5,
/// among 95 nodes.
pub fn whiteblock(seeds: u64) -> Vec<Comparison> {
    let run = |peers, latency: &str| {
        let scenario = json!({ "nodes": 95, "topology": dials(peers), "protocol": { "gossipsub": {} }, "network": { "latency": latency } });
        simulate(&scenario, &Values { count: 95, interval_secs: 1, size: None }, seeds)
    };

    let median_last_hop = |run: &Run| {
        let mut hops: Vec<u32> = run.counts.values.values().map(|spread| spread.last_hop).collect();
        hops.sort_unstable();
        f64::from(hops[hops.len() / 2])
    };

    let mut comparisons =
        vec![compare("100 ms, 6 dialled: last hop, median", 4.0, 0.0, &run(6, "100ms"), median_last_hop)];
    for (peers, published) in [(2, 1_296.0), (6, 834.0), (12, 620.0)] {
        let figure = format!("400 ms, {peers} dialled: last delivery, mean, ms");
        let runs = run(peers, "400ms");
        comparisons.push(compare(&figure, published, 15.0, &runs, |run| mean(&run.counts.last_delays(0))));
        if peers == 2 {
            let slowest = |run: &Run| run.figure("time_to_all_max");
            comparisons.push(compare(
                "400 ms, 2 dialled: slowest delivery, ms",
                4_573.0,
                15.0,
                &runs,
                slowest,
            ));
        }
    }
    comparisons
}

/// ethresear.ch/t/19750: the size of the mesh of an Ethereum node.
pub fn ethereum(seeds: u64, scale: Scale) -> Vec<Comparison> {
    let nodes = scale.nodes(1_000);
    let scenario = json!({
        "nodes": nodes, "topology": dials(25), "network": { "latency": "100ms" },
        "protocol": { "gossipsub": { "d": 8, "d_low": 6, "heartbeat": "700ms", "windows": 6 } },
    });
    let runs = simulate(&scenario, &Values { count: 0, interval_secs: 1, size: None }, seeds);
    let mean_size = |run: &Run| 2.0 * run.counts.mesh.len() as f64 / f64::from(nodes);
    vec![Comparison { tolerance: 0.5, ..compare("mesh neighbours, mean", 8.0, 0.0, &runs, mean_size) }]
}
