//! Checks that recordings agree with the judges.

use rumormill_diagram::transcript::Window;
use rumormill_engine::protocol::gossip::Gossip;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::Metric;
use rumormill_node::time::Span;
use rumormill_node::wire::Payload;
use rumormill_protocols::counter::GCounter;
use rumormill_protocols::flood::Flood;
use rumormill_protocols::relay::Relay;
use rumormill_search::{Protocol, of, read};
use test_size::choose_size;

use super::spread::{Spread, at_instant};
use super::*;

fn storm(protocol: &str, workload: &str, seed: u64) -> String {
    format!(
        r#"{{
          "name": "storm", "nodes": 9, "seed": {seed}, "protocol": {{ "{protocol}": {{}} }},
          "network": {{ "latency": {{ "exponential": {{ "mean": "20ms" }} }}, "loss": 0.05 }},
          "workload": {{ "{workload}": {{ "rate": 10.0, "time_limit": "10s" }} }},
          "nemesis": {{ "kinds": ["partition", "crash", "wipe", "pause"], "interval": "2s" }}
        }}"#
    )
}

/// Runs a storm. Returns the recording, how its values spread, and the judge's figure for the slowest value.
fn record_run(protocol: &dyn Protocol, text: &str) -> (Recording, Spread, Metric) {
    let scenario = read(protocol, "storm", text).unwrap();
    let mut recorder = Recorder::new(Window::ALL);
    let summary = protocol.run(&scenario, None, Some(&mut recorder));
    let run = recorder.finish();
    let spread = Spread::with_grace_period(&run, &scenario.members(), None);
    (run, spread, summary.metric("time_to_all_max").unwrap())
}

#[test]
fn time_to_all_agrees_with_the_judge() {
    for (protocol, name, workload) in [
        (of::<Gossip>(), "gossip", "broadcast"),
        (of::<Flood>(), "flood", "broadcast"),
        (of::<Relay>(), "relay", "broadcast"),
        (of::<GCounter>(), "g-counter", "g-counter"),
    ] {
        for seed in 0..choose_size(1, 2, 2) {
            let (_, spread, figure) = record_run(protocol, &storm(name, workload, seed));
            let acknowledged =
                || spread.values.iter().filter(|value| value.acknowledged.is_some() && !value.is_forgiven);
            let slowest = acknowledged().map(|value| value.to_all.map_or(Metric::Never, Metric::Span));
            let slowest = slowest.max_by(|a, b| a.as_f64().unwrap().total_cmp(&b.as_f64().unwrap()));
            assert_eq!(slowest, Some(figure), "{name}, seed {seed}");
            assert!(acknowledged().count() > 10);
        }
    }
}

#[test]
fn copies_are_missing_only_during_a_partition() {
    let text = include_str!("../../../../scenarios/partition-heals.json");
    let scenario = read(of::<Gossip>(), "partition-heals", text).unwrap();
    let (run, spread, _) = record_run(of::<Gossip>(), text);
    let missing_at = |secs| at_instant(&spread.missing, Time::ZERO + Span::from_secs(secs));
    assert!(missing_at(4) < 5 && missing_at(29) == 0, "{:?}", spread.missing);
    assert!(missing_at(8) > 50, "{}", missing_at(8));

    let fault = &run.faults[&0];
    assert_eq!(Some(fault.fault.at), scenario.faults.first().map(|fault| fault.at));
    assert!(run.operations.iter().any(|operation| operation.lacks > 0));
    assert!(spread.stale.iter().all(|stale| stale.from < stale.until));
}

/// An observer that hides the events of nodes, because real processes do not emit them.
struct WithoutNodeEvents<'a>(&'a mut Recorder);

impl Observer for WithoutNodeEvents<'_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if !matches!(event, TraceEvent::Event(..)) {
            self.0.see(now, event);
        }
    }
}

#[test]
fn values_are_tracked_without_node_events() {
    let text = include_str!("../../../../scenarios/quickstart.json");
    let scenario = read(of::<Gossip>(), "quickstart", text).unwrap();
    let (announced, ..) = record_run(of::<Gossip>(), text);
    let mut recorder = Recorder::new(Window::ALL);
    of::<Gossip>().run(&scenario, None, Some(&mut WithoutNodeEvents(&mut recorder)));

    let silent = recorder.finish();
    let first_arrivals = |run: &Recording| -> Vec<(Time, NodeId, String)> {
        let updates = run.news.iter().filter(|update| update.how != UpdateKind::Known);
        updates.map(|update| (update.at, update.node, run.values[update.value as usize].clone())).collect()
    };
    assert_eq!(first_arrivals(&silent), first_arrivals(&announced));
    assert_eq!(silent.missed, announced.missed);
}

#[test]
fn counter_increments_are_not_values() {
    let scenario = read(of::<GCounter>(), "storm", &storm("g-counter", "g-counter", 1)).unwrap();
    let mut recorder = Recorder::new(Window::ALL);
    of::<GCounter>().run(&scenario, None, Some(&mut WithoutNodeEvents(&mut recorder)));
    let run = recorder.finish();
    assert!(
        run.values.is_empty() && run.news.is_empty() && run.operations.iter().all(|op| op.value.is_none())
    );
}

/// A message that counts how often it is serialized.
#[derive(Debug, Default)]
struct CountingPayload(std::cell::Cell<usize>);

impl Payload for CountingPayload {
    fn write(&self, text: &mut Vec<u8>) {
        self.0.set(self.0.get() + 1);
        text.extend_from_slice(br#"{"type": "ping", "number": 3}"#);
    }
    fn type_name(&self) -> Option<&'static str> {
        Some("ping")
    }
    fn mentions(&self, _: &Value) -> bool {
        false
    }
    fn hashed(&self) -> u64 {
        0
    }
}

/// An hour of a failure detector has millions of messages, and a page shows the texts of few of them.
#[test]
fn messages_are_serialized_only_until_enough_texts_are_kept() {
    let count_bodies = |window, count: u64| {
        let mut recorder = Recorder::new(window);
        let message = CountingPayload::default();
        for nanos in 0..count {
            let envelope = Envelope { src: NodeId(0), dst: NodeId(1), sent: Time::from_nanos(nanos) };
            recorder.see(Time::from_nanos(nanos), &TraceEvent::Deliver(envelope, &message));
        }

        let run = recorder.finish();
        assert_eq!((run.messages.len() as u64, run.kinds.iter().collect::<Vec<_>>()), (count, vec!["ping"]));
        (message.0.get(), run.bodies.count)
    };

    let (serialized, stored) = count_bodies(Window::ALL, 50_000);
    assert!(serialized == stored && stored < 40_000, "{serialized} serialized, {stored} kept");
    assert_eq!(count_bodies(Window::ALL, 100_000), (serialized, stored));
    assert!(count_bodies(Window::NONE, 100_000).0 < 2_500);
}
