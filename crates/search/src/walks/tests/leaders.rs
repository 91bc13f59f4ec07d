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

/// Serves only while it has heard from each peer within the last second.
struct Dependant(std::collections::BTreeMap<NodeId, Time>);

impl Node for Dependant {
    type Workload = Echo;
    type Config = ();
    type Message = super::Message;
    type Timer = ();
    type Durable = ();

    fn start((): &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::ZERO);
        Dependant(ctx.peers().map(|peer| (peer, ctx.now())).collect())
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.0.values().all(|heard| ctx.now().since(*heard) < Span::from_secs(1)) {
            ctx.reply(call, Response::EchoOk { echo });
        }
    }

    fn on_message(&mut self, from: NodeId, _: super::Message, ctx: &mut Context<'_, Self>) {
        self.0.insert(from, ctx.now());
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(usize::MAX, None, super::Message::Pong);
        ctx.set_timer((), Span::from_millis(300));
    }
}

#[test]
fn a_walk_loses_its_last_node_for_good_if_that_is_tolerated() {
    let search = |tolerates: u32| {
        let file = json!({
            "name": "x", "nodes": 3, "tolerates": tolerates, "protocol": { "x": {} }, "settle": "2s",
            "workload": { "echo": { "rate": 10.0, "time_limit": "4s" } },
            "nemesis": { "kinds": ["partition", "pause"], "interval": "500ms" }
        });
        let scenario = read(of::<Dependant>(), "x", &file.to_string()).unwrap();
        Walks::new(&scenario, OpenSettings::default(), 0).unwrap().search(of::<Dependant>()).unwrap()
    };

    assert!(search(0).summary.is_none());
    let chosen = search(1);
    assert_eq!(chosen.summary.unwrap().verdict, Verdict::Fail);
    assert_eq!(chosen.scenario.list_gone_nodes().len(), 1);
}
