//! Small clusters: failures, returns, partitions, seeds and departures.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::workload::Verdict;
use rumormill_steps::testing::cluster::{Cluster, ms, secs};

use super::*;

#[test]
fn a_healthy_cluster_has_no_false_alarms() {
    let mut cluster = Cluster::<Swim>::new(10).latency(ms(20)).load(1.0, secs(60)).start();
    cluster.run_for(secs(60));
    let summary = cluster.judge();
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    for figure in ["false_alarms", "wrong_suspicions", "falls"] {
        assert_eq!(
            summary.metric(figure),
            Some(rumormill_engine::base::figure::Metric::Count(0)),
            "{figure}"
        );
    }
}

#[test]
fn a_failed_member_is_removed_and_returns() {
    let mut cluster = Cluster::<Swim>::new(10).latency(ms(20)).start();
    let listed_by = |cluster: &Cluster<Swim>, node| {
        let others = (0..10).filter(|other| *other != node);
        others.map(|other| cluster.node(other).table.is_member(NodeId(node))).collect::<Vec<_>>()
    };

    cluster.run_for(secs(3));
    cluster.crash(7);
    let removed_at =
        cluster.run_until(secs(60), move |cluster| !listed_by(cluster, 7).contains(&true)).unwrap();
    assert!(removed_at > Time::ZERO + secs(8), "a suspicion lasts for some time: {removed_at}");
    cluster.restart(7);
    cluster.run_until(secs(20), move |cluster| !listed_by(cluster, 7).contains(&false)).unwrap();
}

#[test]
fn two_halves_find_each_other_again() {
    let mut cluster = Cluster::<Swim>::new(8).latency(ms(20)).start();
    cluster.begin(FaultKind::Partition(serde_json::from_str(r#"[["n0..n3"], ["rest"]]"#).unwrap()));
    cluster.run_until(secs(100), |cluster| cluster.nodes().all(|node| node.table.peer_count() == 3)).unwrap();
    cluster.heal();
    cluster.run_until(secs(60), |cluster| cluster.nodes().all(|node| node.table.peer_count() == 7)).unwrap();
    assert_eq!(cluster.judge().verdict, Verdict::Pass);
}

#[test]
fn new_nodes_find_the_others_through_seeds() {
    let config = Config { seeds: Some(2), ..Config::default() };
    let mut cluster = Cluster::<Swim>::new(12).config(&config).latency(ms(20)).loss(0.1).start();
    cluster.run_until(secs(60), |cluster| cluster.nodes().all(|node| node.table.peer_count() == 11)).unwrap();
}

#[test]
fn a_leaving_member_is_removed_without_a_suspicion() {
    let mut cluster = Cluster::<Swim>::new(6).latency(ms(20)).start();
    cluster.call(2, Request::Leave).unwrap();
    let others = [0, 1, 3, 4, 5];
    cluster
        .run_until(secs(5), |cluster| others.iter().all(|node| cluster.node(*node).table.peer_count() == 4))
        .unwrap();
    assert_eq!(cluster.judge().verdict, Verdict::Pass);
}
