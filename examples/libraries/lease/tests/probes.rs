//! What `rumormill-ambient` does with waits, statics, nested simulations, forks and dates.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "they are the subject of these tests"
)]

use std::cell::Cell;
use std::collections::{HashMap, HashSet};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant, SystemTime};

use rumormill::prelude::*;
use rumormill::run::{Summary, assert_fixed, of, read};
use rumormill::workload::echo::Echo;

thread_local! {
    /// What the node does at its start. The result becomes part of the digest.
    static ACTION: Cell<fn() -> u64> = const { Cell::new(|| 0) };
}

struct Probe;

impl Node for Probe {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = u64;
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(ACTION.get()(), Span::from_millis(1));
        Probe
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, _: u64, _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &() {
        &()
    }
}

fn to_scenario(keys: &str) -> String {
    format!(
        r#"{{ "name": "x", {keys} "nodes": 1, "protocol": {{ "probe": {{}} }},
              "workload": {{ "echo": {{ "time_limit": "1s" }} }}, "operations": [] }}"#
    )
}

fn run(keys: &str, action: fn() -> u64) -> Summary {
    ACTION.set(action);
    of::<Probe>().run(&read(of::<Probe>(), "x", &to_scenario(keys)).unwrap(), None, None)
}

#[test]
fn a_fork_changes_no_random_number() {
    let before = run("", rand_0_8::random).digest;
    // The standard library forks for a program that has a PATH of its own.
    std::process::Command::new("true").env("PATH", "/usr/bin:/bin").status().unwrap();
    assert_eq!(run("", rand_0_8::random).digest, before);
}

#[test]
fn a_timeout_takes_its_time_on_the_real_clock() {
    const TIMEOUT: Duration = Duration::from_millis(20);
    fn wait() -> u64 {
        let lock = Mutex::new(());
        let signal = Condvar::new();
        let (_guard, result) = signal.wait_timeout(lock.lock().unwrap(), TIMEOUT).unwrap();
        result.timed_out().into()
    }

    let started_at = Instant::now();
    let digest = run("", wait).digest;
    assert!(started_at.elapsed() >= TIMEOUT);
    assert_eq!(digest, run("", || 1).digest);
}

#[test]
fn a_simulation_inside_a_handler_is_an_error_that_leaves_the_thread_usable() {
    fn simulate() -> u64 {
        of::<Probe>().run(&read(of::<Probe>(), "x", &to_scenario("")).unwrap(), None, None).counters.events
    }

    let before = run("", rand::random).digest;
    let problems = run("", simulate).problems;
    assert!(problems[0].text.contains("a simulation has begun inside a handler"), "{problems:?}");
    assert_eq!(run("", rand::random).digest, before);
}

#[test]
fn a_static_with_a_map_does_not_decide_whether_a_saved_run_fails() {
    thread_local! {
        static WEIGHTS: HashMap<u8, u64> = HashMap::from([(0, 1)]);
    }
    fn depend_on_order() -> u64 {
        let weight = WEIGHTS.with(|weights| weights[&0]);
        assert_eq!(HashSet::from([0, 1]).iter().next(), Some(&0));
        weight
    }

    let mut missed_count = 0;
    for seed in 0..12 {
        let text = to_scenario(&format!(r#""seed": {seed},"#));
        let check_twice = move || {
            ACTION.set(depend_on_order);
            [(); 2].map(|()| {
                let panic = std::panic::catch_unwind(|| assert_fixed::<Probe>(&text)).unwrap_err();
                panic.downcast::<String>().unwrap().contains("with other timing")
            })
        };

        let [first, second] = std::thread::spawn(check_twice).join().unwrap();
        assert_eq!(first, second, "seed {seed}");
        missed_count += u32::from(first);
    }
    assert!((1..12).contains(&missed_count), "the bug depends on the seed");
}

#[test]
fn the_wall_clock_begins_at_the_date_of_the_scenario() {
    fn read_seconds() -> u64 {
        SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs()
    }

    let date = r#""start_date": "2030-05-17T00:00:07Z","#;
    assert_eq!(run(date, read_seconds).digest, run(date, || 1_905_206_407).digest);
    assert_eq!(run("", read_seconds).digest, run("", || 1_767_225_600).digest);
}
