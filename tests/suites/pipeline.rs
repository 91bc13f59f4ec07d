//! Every way of judging a scenario gives the same verdict: a single run at each level of detail, the reruns
//! of `explore` and `why`, a `Cluster`, and the screening of walks.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use rumormill::cluster::Cluster;
use rumormill::node::{Call, Context, Node};
use rumormill::rng::Reseed;
use rumormill::run::{Protocol, of, read};
use rumormill::scenario::Scenario;
use rumormill::time::{Span, Time};
use rumormill::workload::Verdict;
use rumormill::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill::{NodeId, Value, ValueSet};
use rumormill_harness::panics::QuietPanics;
use rumormill_search::Judgement;
use rumormill_search::walks::{OpenSettings, SMALL_BATCH_COUNT, Walks};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// What is wrong with a [`Sharer`]. Together, the flaws reach every stage of the pipeline.
#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Flaw {
    None,
    /// It panics after a restart.
    Panics,
    /// It acknowledges a broadcast with the response to a read.
    WrongAnswer,
    /// It shares its values only after the time to settle.
    Late,
    /// It never shares its values.
    Silent,
    /// It takes no writes after a restart.
    ReadOnly,
    /// After a restart, it begins an exchange that never ends.
    Echoes,
}

const FLAWS: [Flaw; 7] =
    [Flaw::None, Flaw::Panics, Flaw::WrongAnswer, Flaw::Late, Flaw::Silent, Flaw::ReadOnly, Flaw::Echoes];

const INTERVAL: Span = Span::from_millis(500);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Share { values: Vec<Value> },
    Echo,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Disk {
    values: ValueSet,
    start_count: u32,
}

/// A node that sends all its values to all peers at intervals.
#[derive(Clone)]
struct Sharer {
    flaw: Flaw,
    disk: Disk,
}

impl Sharer {
    fn learn(&mut self, value: Value, ctx: &mut Context<'_, Self>) {
        if self.disk.values.insert(value.clone()) {
            ctx.emit(Event::Delivered { value, hops: 0 });
        }
    }
}

impl Node for Sharer {
    type Workload = Broadcast;
    type Config = Option<Flaw>;
    type Message = Message;
    type Timer = ();
    type Durable = Disk;

    fn start(flaw: &Option<Flaw>, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let flaw = flaw.unwrap_or(Flaw::None);
        disk.start_count += 1;
        assert!(flaw != Flaw::Panics || disk.start_count == 1, "a restart");
        if flaw == Flaw::Echoes && disk.start_count > 1 && ctx.me() == NodeId(0) {
            ctx.send(NodeId(1), Message::Echo);
        }
        if flaw != Flaw::Silent {
            ctx.set_timer((), if flaw == Flaw::Late { Span::from_secs(20) } else { INTERVAL });
        }
        Sharer { flaw, disk }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let all_values = Response::ReadOk { messages: self.disk.values.iter().cloned().collect() };
        let Request::Broadcast { message } = request else {
            ctx.reply(call, all_values);
            return;
        };
        if self.flaw != Flaw::ReadOnly || self.disk.start_count == 1 {
            self.learn(message, ctx);
            ctx.reply(call, if self.flaw == Flaw::WrongAnswer { all_values } else { Response::BroadcastOk });
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Share { values } => {
                for value in values {
                    self.learn(value, ctx);
                }
            }
            Message::Echo => ctx.send(from, Message::Echo),
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { values: self.disk.values.iter().cloned().collect() });
        }
        ctx.set_timer((), INTERVAL);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }
}

fn protocol() -> &'static dyn Protocol {
    of::<Sharer>()
}

/// Returns a scenario of three nodes, with the keys of each of the `changes`.
fn to_scenario(flaw: Flaw, seed: u64, changes: &[serde_json::Value]) -> Scenario {
    let mut file = json!({
        "name": "x", "seed": seed, "nodes": 3, "protocol": { "sharer": flaw }, "network": { "latency": "50ms" },
        "workload": { "broadcast": { "rate": 8.0, "time_limit": "3s" } }
    });
    for change in changes {
        file.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
    }
    read(protocol(), "x", &file.to_string()).unwrap()
}

fn restart_all() -> serde_json::Value {
    json!({ "faults": [{ "at": "2s", "for": "300ms", "fault": { "crash": ["n0", "n1", "n2"] } }] })
}

fn list_faults() -> Vec<serde_json::Value> {
    vec![
        json!({}),
        restart_all(),
        json!({ "faults": [{ "at": "1s", "for": "ever", "fault": { "crash": ["n2"] } }] }),
        json!({ "nemesis": { "interval": "500ms", "kinds": ["partition", "crash", "pause"] } }),
        json!({ "nemesis": { "interval": "500ms", "kinds": ["reactive", "crash"] } }),
    ]
}

fn list_demands() -> Vec<serde_json::Value> {
    vec![json!({}), json!({ "settle": "3s" }), json!({ "expect": { "all_warnings": 0 } })]
}

/// Asserts that all ways of judging agree with a single run, and returns its fingerprint.
fn assert_all_agree(scenario: &Scenario) -> Option<String> {
    let _quiet = QuietPanics::begin();
    let whole = protocol().run(scenario, None, None);
    let expected = (whole.verdict, whole.fingerprint(scenario));

    // A cluster lists the faults that the scenario draws. That changes only how warnings are counted.
    let of_cluster = Cluster::<Sharer>::from_scenario(&scenario.to_concise_json()).once().start().judge();
    assert_eq!((of_cluster.verdict, &of_cluster.problems), (whole.verdict, &whole.problems), "a cluster");

    for (way, summary) in [
        ("without digest", protocol().run_without_digest(scenario)),
        ("without figures", protocol().run_for(scenario, &[])),
    ] {
        assert_eq!((summary.verdict, summary.fingerprint(scenario)), expected, "{way}");
    }

    let mut reruns = protocol().trials(scenario);
    let Judgement { verdict, fails, .. } = reruns.judge(&[]);
    assert_eq!((verdict, fails), expected, "explore");

    let same_seed = Reseed { from: Time::ZERO + Span::from_secs(1), seed: scenario.seed };
    match reruns.fails_with(same_seed) {
        Ok(fails) => assert_eq!(fails, expected.1, "why"),
        Err(_) => assert!(whole.ended < same_seed.from, "only a run that has stopped has no snapshot"),
    }
    expected.1
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::with_cases(support::choose_size(20, 60, 60) as u32)
    })]

    #[test]
    fn all_ways_of_judging_agree(
        flaw in select(FLAWS.to_vec()),
        seed in 0..1_000_u64,
        faults in select(list_faults()),
        demands in select(list_demands()),
    ) {
        assert_all_agree(&to_scenario(flaw, seed, &[faults, demands]));
    }
}

#[test]
fn each_stage_of_the_pipeline_decides_a_flaw() {
    assert_eq!(assert_all_agree(&to_scenario(Flaw::None, 1, &[restart_all()])), None);
    for (flaw, kind) in [
        (Flaw::Panics, "panic"),
        (Flaw::WrongAnswer, "wrong answer"),
        (Flaw::Silent, "never arrived"),
        (Flaw::ReadOnly, "no final write"),
        (Flaw::Echoes, "livelock"),
    ] {
        let fingerprint = assert_all_agree(&to_scenario(flaw, 1, &[restart_all()])).unwrap();
        assert!(fingerprint.starts_with(&format!("broadcast: {kind}")), "{flaw:?}: {fingerprint}");
    }

    // Late nodes pass with a warning, which fails the run only if the scenario allows none.
    let no_warning = [json!({ "expect": { "all_warnings": 0 } })];
    assert_eq!(assert_all_agree(&to_scenario(Flaw::None, 1, &no_warning)), None);
    assert_eq!(assert_all_agree(&to_scenario(Flaw::Late, 1, &[])), None);
    assert_ne!(assert_all_agree(&to_scenario(Flaw::Late, 1, &no_warning)), None);
}

/// A screening leaves out the checks after the end, so it cannot see [`Flaw::ReadOnly`] and [`Flaw::Echoes`].
/// It has no warnings either, which are all that [`Flaw::Late`] causes.
#[test]
fn a_batch_of_walks_fails_if_and_only_if_its_scenario_does() {
    let _quiet = QuietPanics::begin();
    let nemesis = [json!({ "nemesis": { "interval": "500ms", "kinds": ["partition", "crash"] } })];
    for flaw in [Flaw::None, Flaw::Panics, Flaw::WrongAnswer, Flaw::Silent] {
        let chosen = Walks::new(&to_scenario(flaw, 1, &nemesis), OpenSettings::default(), SMALL_BATCH_COUNT)
            .unwrap()
            .search(protocol());
        let chosen = chosen.unwrap_or_else(|| panic!("no walk has a verdict with {flaw:?}"));
        let has_failed = protocol().run(&chosen.scenario, None, None).verdict == Verdict::Fail;
        assert_eq!(
            (chosen.failing.is_some(), has_failed),
            (flaw != Flaw::None, flaw != Flaw::None),
            "{flaw:?}"
        );
    }
}
