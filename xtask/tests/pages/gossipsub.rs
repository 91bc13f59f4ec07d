//! GossipSub in whole clusters: results that can be calculated, and the published figures of
//! `xtask/results/published-figures.md` with fewer seeds.

use serde_json::{Value, json};
use xtask::pages::Scale;
use xtask::pages::gossipsub::experiments::{
    Comparison, Run, Values, WAKU_SIZES, ethereum, simsub, simulate, vac, waku, whiteblock,
};

use crate::few_or_many;

fn run(scenario: &Value, count: u64, size: Option<&'static str>) -> Run {
    simulate(scenario, &Values { count, interval_secs: 5, size }, 1).remove(0)
}

fn cluster(nodes: u32, topology: &Value, settings: &Value) -> Value {
    json!({ "nodes": nodes, "topology": topology, "protocol": { "gossipsub": settings }, "network": { "latency": "100ms" } })
}

/// With n nodes, a mean mesh size d and a answers, a value has n(d - 1) + 1 + a copies: each node but the
/// origin spares the sender.
#[test]
fn copies_and_redundancy_follow_from_the_size_of_the_mesh() {
    let topology = json!({ "random": { "outbound": 20, "inbound": 125 } });
    let run = run(&cluster(200, &topology, &json!({})), 10, None);
    let mesh_ends = 2 * run.counts.mesh.len() as u64;
    let answers = run.counts.answers;
    assert!(
        answers > 0 && (1_200..1_800).contains(&mesh_ends),
        "{answers} answers, {mesh_ends} ends of links"
    );

    // A node that gets a value on request spares no mesh neighbour.
    let unspared = run.figure("repaired") as u64;
    assert_eq!(run.counts.copies, 10 * (mesh_ends - 200 + 1) + answers + unspared);
    let rmr = (10 * (mesh_ends - 400 + 2) + answers + unspared) as f64 / 1_990.0;
    assert!((run.figure("rmr") - rmr).abs() < 0.005, "{} and {rmr}", run.figure("rmr"));
}

#[test]
fn six_nodes_are_all_in_the_mesh_and_a_line_has_no_redundancy() {
    for (nodes, topology, copies, rmr) in [(6, "total", 25, 4.0), (11, "line", 10, 0.0)] {
        let run = run(&cluster(nodes, &json!(topology), &json!({})), 1, None);
        assert_eq!((run.counts.copies, run.figure("rmr")), (copies, rmr), "{topology}");
    }
}

#[test]
fn idontwant_saves_copies_only_if_forwarding_takes_time() {
    let copies = |idontwant: Option<&str>, validation: &str| {
        let settings =
            json!({ "idontwant": idontwant, "validation": validation, "d_lazy": 0, "gossip_factor": 0 });
        let mut scenario = cluster(100, &json!({ "random-regular": 20 }), &settings);
        scenario["network"] = json!({ "pair_latency": { "uniform": { "min": "10ms", "max": "150ms" } } });
        run(&scenario, 3, Some("2kB")).counts.copies
    };

    assert_eq!(copies(Some("1kB"), "0s"), copies(None, "0s"));
    assert!(copies(Some("1kB"), "50ms") * 10 < copies(None, "50ms") * 9);
    assert_eq!(copies(Some("3kB"), "50ms"), copies(None, "50ms"), "the values are too short");
}

/// libp2p/specs, issue 215: the hub accepts 12 leaves, refuses one and prunes 6, and all 7 return at their
/// next heartbeat.
#[test]
fn the_mesh_around_a_hub_comes_to_rest_only_with_a_backoff() {
    let per_second = |backoff: &str| {
        let counts_after = |settle: &str| {
            let mut scenario = cluster(14, &json!("total"), &json!({ "prune_backoff": backoff }));
            scenario["edges"] = (1..14).map(|leaf| json!(["n0", format!("n{leaf}")])).collect();
            scenario["network"]["latency"] = "1ms".into();
            scenario["settle"] = settle.into();
            run(&scenario, 0, None).counts
        };

        let before = counts_after("10s");
        let after = counts_after("1010s");
        [after.grafts - before.grafts, after.prunes - before.prunes].map(|count| count as f64 / 1_000.0)
    };

    assert!(per_second("0s").iter().all(|rate| (rate - 7.0).abs() < 0.01), "{:?}", per_second("0s"));
    assert!(per_second("60s").iter().all(|rate| (0.11..0.125).contains(rate)), "{:?}", per_second("60s"));
}

#[test]
fn the_last_of_k_copies_arrives_after_k_transmissions() {
    let mut scenario = cluster(
        11,
        &json!("total"),
        &json!({ "flood_publish": true, "d": 0, "d_lazy": 0, "gossip_factor": 0 }),
    );
    scenario["network"] = json!({ "latency": "10ms", "bandwidth": { "node": "10Mbit/s" } });

    let run = run(&scenario, 1, Some("10kB"));
    assert_eq!(run.counts.copies, 10);
    let expected_ms = 10.0 + 8.0 * run.figure("bytes_per_value") / 1e4;
    assert!(
        (run.figure("time_to_all_max") - expected_ms).abs() < 1e-4 && (90.0..91.0).contains(&expected_ms)
    );
}

#[test]
fn an_announcer_that_hears_no_request_does_not_hide_another_one() {
    let protocol = rumormill_protocols::built_in("gossipsub").protocol;
    for seed in 0..20 {
        let mut scenario = cluster(3, &json!("total"), &json!({ "d": 0, "d_low": 0, "d_high": 0 }));
        scenario["name"] = "announcers".into();
        scenario["seed"] = seed.into();
        scenario["workload"] = json!({ "broadcast": { "rate": 0, "time_limit": "10s" } });
        scenario["operations"] =
            json!([{ "at": "2s", "node": "n1", "request": { "type": "broadcast", "message": 5 } }]);
        scenario["faults"] = json!([{ "at": "0s", "fault": { "cut": { "from": "n0", "to": "n1" } } }]);

        let summary =
            protocol.run(&rumormill::run::read(protocol, "x", &scenario.to_string()).unwrap(), None, None);
        assert!(summary.problems.is_empty(), "seed {seed}: {:?}", summary.problems);
    }
}

#[test]
fn the_author_gets_no_copy_of_its_value() {
    // The value reaches n2 through n1 first. Only n0 and n1 send it to n2, and only n0 to n1.
    let mut scenario = cluster(3, &json!("total"), &json!({}));
    scenario["network"]["links"] = json!([{ "from": ["n0"], "to": ["n2"], "latency": "900ms" }]);
    assert_eq!(run(&scenario, 1, None).counts.copies, 3);
}

#[test]
fn values_before_the_first_heartbeat_reach_all_nodes() {
    let protocol = rumormill_protocols::built_in("gossipsub").protocol;
    for (seed, topology) in (0..12).zip(["line", "grid", "tree4", "total"].iter().cycle()) {
        let mut scenario = cluster(25, &json!(topology), &json!({}));
        scenario["name"] = "early".into();
        scenario["seed"] = seed.into();
        scenario["workload"] = json!({ "broadcast": { "rate": 50, "time_limit": "2s" } });
        let summary =
            protocol.run(&rumormill::run::read(protocol, "x", &scenario.to_string()).unwrap(), None, None);
        assert!(summary.problems.is_empty(), "{topology}, seed {seed}: {:?}", summary.problems);
    }
}

fn assert_met(comparisons: &[Comparison]) {
    let page = crate::find_published_section("gossipsub");
    for comparison in comparisons {
        let row = format!("| {} | {} |", comparison.figure, comparison.published);
        let row = page.lines().find(|line| line.starts_with(&row)).unwrap_or_else(|| panic!("no row {row}"));
        assert!(comparison.is_met() || row.ends_with("**no** |"), "{comparison:?}");
    }
}

#[test]
fn published_figures_of_small_clusters_are_met() {
    assert_met(&simsub(few_or_many(8, 20)));
    assert_met(&whiteblock(few_or_many(2, 10)));
    assert_met(&ethereum(few_or_many(1, 5), Scale::Full));
}

#[test]
fn published_figures_of_large_values_are_met() {
    let sizes = WAKU_SIZES.into_iter().take(few_or_many(1, 3) as usize);
    for size in sizes {
        assert_met(&waku(size, few_or_many(1, 5), Scale::Full));
    }
}

#[test]
#[ignore = "it simulates thousands of nodes; `.ci/run thorough` runs it"]
fn published_figures_of_large_networks_are_met() {
    assert_met(&vac(3, Scale::Full));
}

#[test]
fn the_page_shows_the_points_of_large_values_that_are_not_met() {
    let page = crate::find_published_section("gossipsub");
    let waku = WAKU_SIZES.into_iter().flat_map(|size| waku(size, 1, Scale::Tiny));
    for Comparison { figure, published, .. } in waku.chain(vac(1, Scale::Tiny)) {
        assert!(page.contains(&format!("| {figure} | {published} |")), "{figure}");
    }
    for start in ["| 100kB: last delivery, ms | 1413 |", "| 2,000 nodes, 500kB: last delivery, ms | 2100 |"] {
        assert!(page.lines().any(|row| row.starts_with(start) && row.ends_with("**no** |")), "{start}");
    }
}
