//! Failures that exploration finds with few deviations, while random storms seldom find them.

use rumormill::explore::{Bounds, Class, Kind, explore};
use rumormill::node::Node;
use rumormill::run::{of, read};
use rumormill::time::Span;
use rumormill::workload::Workload;
use rumormill_protocols::counter::GCounter;
use rumormill_protocols::flood::Flood;

use crate::liars::NO_LIE;
use crate::liars::broadcast::{FaultyBroadcast, LOSES_ITS_DISK, NEVER_ANSWERS};
use crate::liars::counter_retries::{COUNTS_RETRIES, FaultyRetries};
use crate::liars::g_set::{ACKNOWLEDGES_EARLY, FaultySet};

/// Returns the fewest deviations that break a liar among three nodes, and the kind of the first such failure.
fn min_deviations<N: Node<Workload: Workload>>(lie: u8, request: &str, most: u32) -> Option<(u32, String)> {
    let workload = <N::Workload as Workload>::NAME;
    let text = format!(
        r#"{{ "name": "liar", "nodes": 3, "protocol": {{ "liar": {{ "lie": {lie} }} }},
            "network": {{ "latency": {{ "constant": "10ms" }} }}, "workload": {{ "{workload}": {{ "time_limit": "1s" }} }},
            "operations": [{{ "at": "100ms", "node": "n0", "request": {request} }}], "settle": "2s" }}"#
    );
    let scenario = read(of::<N>(), "liar", &text).unwrap();
    let kinds = [Kind::Lose, Kind::Crash];
    let found = explore(of::<N>(), &scenario, &Bounds::new(most, kinds));
    found.minimal_failure(Class::Broken).map(|(fewest, sort)| (fewest, sort.fingerprint.clone()))
}

/// No counter can keep an acknowledged add whose only disk was lost at the very instant at which it arrived.
#[test]
fn a_value_lost_with_its_only_disk_is_no_failure() {
    let text = r#"{ "name": "counter", "nodes": 3, "protocol": { "g-counter": {} }, "topology": "total",
        "network": { "latency": { "constant": "10ms" } }, "workload": { "g-counter": { "time_limit": "1s" } },
        "operations": [{ "at": "100ms", "node": "n0", "request": { "type": "add", "delta": 1 } }], "settle": "10s" }"#;
    let scenario = read(of::<GCounter>(), "counter", text).unwrap();
    let found = explore(of::<GCounter>(), &scenario, &Bounds::new(3, [Kind::Lose, Kind::Wipe]));
    found.assert_survived();
    assert_eq!(found.minimal_failure(Class::NoDiskLeft).map(|(fewest, _)| fewest), Some(3));
}

/// Without a safeguard fewer deviations are enough.
#[test]
fn flood_without_refill_breaks_with_one_lost_disk() {
    let fewest = |knobs: &str| {
        let text = format!(
            r#"{{ "name": "flood", "nodes": 3, "protocol": {{ "flood": {knobs} }}, "settle": "5s", "topology": "total",
                "network": {{ "latency": {{ "constant": "10ms" }} }}, "workload": {{ "broadcast": {{ "time_limit": "1s" }} }},
                "operations": [{{ "at": "0s", "node": "n0", "request": {{ "type": "broadcast", "message": 1 }} }}] }}"#
        );
        let scenario = read(of::<Flood>(), "flood", &text).unwrap();
        let bounds = Bounds { lasting: Span::from_millis(300), ..Bounds::new(1, [Kind::Wipe]) };
        explore(of::<Flood>(), &scenario, &bounds).minimal_failure(Class::Broken).map(|(fewest, _)| fewest)
    };
    assert_eq!([fewest("{}"), fewest(r#"{ "without": "refill" }"#)], [None, Some(1)]);
}

/// An exploration without requests does not pass.
#[test]
#[should_panic(expected = "let clients send more requests")]
fn an_exploration_without_requests_does_not_pass() {
    let text = r#"{ "name": "idle", "nodes": 2, "protocol": { "g-counter": {} }, "operations": [], "settle": "1s",
        "workload": { "g-counter": { "time_limit": "1s" } } }"#;
    let scenario = read(of::<GCounter>(), "idle", text).unwrap();
    explore(of::<GCounter>(), &scenario, &Bounds::new(1, [Kind::Lose])).assert_survived();
}

#[test]
fn liars_fail_with_few_deviations_and_the_correct_node_with_none() {
    let broadcast = r#"{ "type": "broadcast", "message": 1 }"#;
    let add = r#"{ "type": "add", "element": 1 }"#;
    let number = r#"{ "type": "add", "delta": 1 }"#;
    let found = |fewest, why: &str| Some((fewest, why.to_owned()));
    assert_eq!(min_deviations::<FaultyBroadcast>(NEVER_ANSWERS, broadcast, 1), found(0, "broadcast: silent"));
    assert_eq!(
        min_deviations::<FaultyBroadcast>(LOSES_ITS_DISK, broadcast, 1),
        found(1, "broadcast: vanished")
    );

    assert_eq!(min_deviations::<FaultySet>(ACKNOWLEDGES_EARLY, add, 2), found(1, "g-set: never arrived"));
    assert_eq!(min_deviations::<FaultySet>(NO_LIE, add, 2), None);
    assert_eq!(
        min_deviations::<FaultyRetries>(COUNTS_RETRIES, number, 1),
        found(1, "pn-counter: unacceptable")
    );
}
