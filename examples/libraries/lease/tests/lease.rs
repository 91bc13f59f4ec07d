//! What handlers see with `rumormill-ambient`, and what all other code sees.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "they are the subject of these tests"
)]

use std::collections::HashSet;
use std::time::{Duration, SystemTime};

use lease::{Heartbeat, Member};
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::driver::Driver;
use rumormill::node::Node;
use rumormill::run::{Summary, of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::Verdict;
use rumormill::{Members, NodeId};

const STORM: &str = r#"{ "name": "x", "nodes": 3, "protocol": { "member": {} }, "workload": { "echo": { "time_limit": "5s" } },
    "network": { "latency": "5ms" }, "nemesis": { "interval": "300ms", "kinds": ["crash", "wipe", "skew", "partition"] } }"#;

fn run(seed: u64, observer: Option<&mut dyn Observer>) -> Summary {
    let mut scenario = read(of::<Member>(), "storm", STORM).unwrap();
    scenario.seed = seed;
    of::<Member>().run(&scenario, None, observer)
}

fn draw_outside() -> Heartbeat {
    Heartbeat::draw(&HashSet::new())
}

fn assert_unrelated(a: &Heartbeat, b: &Heartbeat) {
    assert!(a.numbers.iter().all(|number| !b.numbers.contains(number)), "{a:?} {b:?}");
}

/// Returns the start of the wall clock of a simulation, and a real time that was read on another thread.
fn read_clocks() -> [SystemTime; 2] {
    [
        SystemTime::UNIX_EPOCH + Duration::from_secs(1_767_225_600),
        std::thread::spawn(SystemTime::now).join().unwrap(),
    ]
}

struct DrawingObserver;

impl Observer for DrawingObserver {
    fn wants_states(&self) -> bool {
        true
    }

    fn see(&mut self, _: Time, _: &TraceEvent<'_>) {
        draw_outside();
    }
}

#[test]
fn a_seed_has_one_digest_on_every_thread_and_with_observers() {
    let mut digests = Vec::new();
    for seed in 0..10 {
        let first = run(seed, None);
        assert_eq!(first.verdict, Verdict::Pass, "{:?}", first.problems);
        assert_eq!(run(seed, Some(&mut DrawingObserver)).digest, first.digest);
        assert_eq!(std::thread::spawn(move || run(seed, None).digest).join().unwrap(), first.digest);
        assert!(!digests.contains(&first.digest));
        digests.push(first.digest);
    }
}

#[test]
fn nodes_and_seeds_draw_different_numbers() {
    let [a, b] = [1, 2].map(|seed| Cluster::<Member>::new(2).seed(seed).start());
    assert_unrelated(&a.node(0).sent, &a.node(1).sent);
    assert_unrelated(&a.node(0).sent, &b.node(0).sent);
    assert_ne!(a.node(0).sent.orders[0], b.node(0).sent.orders[0]);
}

#[test]
fn handlers_and_invariants_see_the_virtual_time() {
    let reached = |is_isolated: bool| {
        let mut cluster = Cluster::<Member>::new(2).latency(ms(5)).start();
        cluster.run_for(secs(3));
        let [start, _] = read_clocks();
        assert_eq!(cluster.node(0).sent.sent.duration_since(start).unwrap().as_secs(), 2);

        if is_isolated {
            cluster.isolate(0);
        }

        cluster.run_for(secs(1));
        cluster.heal();
        cluster.judge().reached
    };

    assert_eq!(reached(false), [("a lease has ended", false)]);
    assert_eq!(reached(true), [("a lease has ended", true)]);
}

#[test]
fn a_test_keeps_the_real_sources_between_the_steps_of_a_cluster() {
    let [_, before] = read_clocks();
    let draw_in_test = || {
        let mut cluster = Cluster::<Member>::new(2).start();
        cluster.run_for(ms(200));
        draw_outside()
    };
    let first = draw_in_test();
    assert_unrelated(&first, &draw_in_test());
    assert_unrelated(&first, &std::thread::spawn(draw_in_test).join().unwrap());
    assert!(first.sent >= before);
}

#[test]
fn a_node_that_runs_for_real_has_the_real_sources_even_after_a_simulation() {
    let [_, before] = read_clocks();
    let start_for_real = || {
        run(0, None);
        let stored = <Member as Node>::Durable::default();
        Driver::<Member>::start((), stored, NodeId(0), Members::all(2), 0, Time::ZERO).node().sent.clone()
    };
    let first = start_for_real();
    assert_unrelated(&first, &start_for_real());
    assert!(first.sent >= before);
}
