//! A shrunk scenario keeps every guarantee of its original.
//! The tests of `benches/bugs` check the consequence: the fixed node passes it.

use rumormill::NodeId;
use rumormill::cluster::ms;
use rumormill::rng::Key;
use rumormill::run::{explicit, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::Shrinker;
use rumormill::sim::{Cause, Envelope, Observer, TraceEvent};
use rumormill::time::Time;
use rumormill_protocols::flood::Flood;
use serde_json::{Value, json};
use support::{choose_cases, choose_size};

/// What has happened to the messages of a run.
#[derive(Default)]
struct Traffic {
    deliveries: Vec<(Envelope, Time)>,
    losses: Vec<Envelope>,
}

impl Observer for Traffic {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Deliver(envelope, _) => self.deliveries.push((envelope, now)),
            TraceEvent::Drop(envelope, Cause::Loss, _) => self.losses.push(envelope),
            _ => {}
        }
    }
}

fn observe(scenario: &Scenario) -> Traffic {
    let mut traffic = Traffic::default();
    of::<Flood>().run(scenario, None, Some(&mut traffic));
    traffic
}

/// Asserts that each candidate for a scenario with these keys has a guarantee, whichever ones are accepted.
fn assert_kept(keys: &Value, has_guarantee: impl Fn(&Scenario, &Value) -> bool) {
    for seed in 0..choose_size(1, 9, 200) {
        let mut file = json!({
            "name": "x", "seed": seed, "nodes": 4, "protocol": { "flood": { "retry": null } },
            "workload": { "broadcast": { "rate": 6, "time_limit": "1s" } }, "settle": "500ms",
            "nemesis": { "kinds": ["crash", "partition"], "interval": "700ms" },
        });
        file.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
        let original = explicit(of::<Flood>(), &read(of::<Flood>(), "x", &file.to_string()).unwrap());

        let mut stream = Key::new(seed, "accept").stream();
        let mut shrinker = Shrinker::new(original);
        while let Some(candidate) = shrinker.candidate() {
            let file = json!(candidate);
            assert!(has_guarantee(candidate, &file), "{file}");
            // Some seeds reject all, so that each setting of the whole scenario is simplified.
            if stream.below(10) < seed % 3 { shrinker.accept() } else { shrinker.reject() }
        }
    }
}

#[test]
fn links_stay_fifo() {
    let keys = json!({ "network": { "order": "fifo", "latency": { "exponential": { "mean": "50ms" } } } });
    assert_kept(&keys, |_, file| file["network"]["order"] == "fifo");
}

#[test]
fn nodes_keep_their_time_and_their_fast_disks() {
    let keys = json!({ "warmup": "2s", "settle": "3s", "timeout": "4s", "disk": { "sync": "0s" } });
    assert_kept(&keys, |scenario, file| {
        let requests = scenario.operations.iter().flatten().map(|operation| operation.at);
        let mut times = requests.chain(scenario.faults.iter().map(|fault| fault.at));
        times.all(|at| at >= Time::ZERO + scenario.warmup)
            && ["warmup", "settle", "timeout"].iter().all(|key| file[key] == keys[key])
            && scenario.disk.sync == ms(0).into()
    });
}

#[test]
fn a_reliable_link_stays_reliable() {
    let keys = json!({ "network": { "loss": 0.5, "links": [{ "from": ["n0"], "loss": 0 }] } });
    assert_kept(&keys, |scenario, _| observe(scenario).losses.iter().all(|lost| lost.src != NodeId(0)));
}

#[test]
fn a_fast_link_stays_fast() {
    for keys in choose_cases(
        1,
        [
            json!({ "network": { "latency": "80ms", "links": [{ "latency": "5ms" }] } }),
            json!({ "nodes": 2, "network": { "latency": "80ms" }, "edges": [["n0", "n1", "5ms"]] }),
        ],
    ) {
        assert_kept(&keys, |scenario, _| {
            observe(scenario).deliveries.iter().all(|(envelope, at)| at.since(envelope.sent) <= ms(5))
        });
    }
}

#[test]
fn a_tree_gets_no_cycle() {
    for keys in choose_cases(
        1,
        [json!({ "topology": "line" }), json!({ "edges": [["n0", "n1"], ["n0", "n2"], ["n0", "n3"]] })],
    ) {
        assert_kept(&keys, |scenario, _| {
            let redundant = of::<Flood>().run_without_digest(scenario).metric("redundant");
            redundant.unwrap().as_f64() == Some(0.0)
        });
    }
}

#[test]
fn a_single_client_keeps_waiting_for_each_response() {
    assert_kept(&json!({ "profile": "maelstrom", "concurrency": 1 }), |scenario, file| {
        scenario.operations.iter().flatten().count() < 2
            || (file["profile"] == "maelstrom" && file["concurrency"] == 1)
    });
}
