//! The partitions that are aimed at leaders, in a cluster of three replicas and two gateways.

use rumormill_engine::sim::fault::{Group, Partition};

use super::super::style::Style;
use super::*;

/// Returns the scenarios of the first few walks with such a style.
fn list_walks(has_style: fn(&Style) -> bool) -> Vec<Scenario> {
    let changes =
        json!({ "nodes": 5, "groups": [{ "nodes": ["n0..n2"], "clients": 0 }, { "nodes": "rest" }] });
    let batches = (0..200).map(|seed| to_walks(seed, &changes));
    let chosen = batches
        .filter(|walks| has_style(&Style::draw(walks, &mut Key::new(walks.scenario.seed, "walk").stream())));
    let scenarios: Vec<_> = chosen.take(4).map(|walks| walk_once(&walks).0).collect();
    assert!(scenarios.iter().any(|scenario| !scenario.faults.is_empty()));
    scenarios
}

/// Returns how many of these nodes each side of a partition has.
fn count_on_sides(fault: &Fault, nodes: Range<u32>) -> [usize; 2] {
    let FaultKind::Partition(Partition::Groups(sides)) = &fault.fault else { panic!("{fault:?}") };
    let [Group::Nodes(first), Group::Nodes(second)] = &sides[..] else { panic!("{fault:?}") };
    [first, second].map(|side| side.iter().filter(|node| nodes.contains(&node.0)).count())
}

#[test]
fn deposals_leave_a_bare_majority_of_the_replicas_and_spare_the_gateways() {
    for scenario in list_walks(|style| style.moves == [Move::Depose]) {
        for fault in &scenario.faults {
            assert_eq!(count_on_sides(fault, 0..3), [1, 2]);
            assert_eq!(count_on_sides(fault, 3..5), [0, 0]);
        }
    }
}

#[test]
fn a_last_failover_outlasts_the_interval_and_has_clients_on_both_sides() {
    let mut served_count = 0;
    for scenario in list_walks(|style| style.has_failover) {
        let failover = scenario.faults.last().unwrap();
        assert_eq!(count_on_sides(failover, 3..5), [1, 1]);
        assert!(failover.lasts.unwrap() > Span::from_millis(500), "{failover:?}");
        served_count += usize::from(scenario.operations.unwrap().last().unwrap().at > failover.at);
    }

    // A walk that has skipped the first requests may have none left by then.
    assert!(served_count >= 2, "{served_count}");
}
