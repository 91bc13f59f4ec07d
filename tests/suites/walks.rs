//! What walks reach beyond dense faults: late messages, wrong clocks, minutes and floods.
//! Also what a scenario rules out.

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::scenario::Scenario;
use rumormill::strategy::storms;
use rumormill::time::{Span, Time};
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use support::{Workspace, capture_notes, run_odd_nodes};

/// What makes a [`Probe`] fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Weakness {
    /// A beat arrives after one that was sent a second later.
    #[default]
    LateMessage,
    /// The same, and the beat has arrived before.
    LateCopy,
    /// Like `LateMessage`, but a node answers each beat, so each fault moves all later beats.
    LateAnswer,
    /// The node serves ten requests while its last beat is a second old, but recent by the wall clock.
    ExpiredLease,
    /// The node gives wrong responses.
    WrongEcho,
    /// A beat arrives after two minutes without any.
    Silence,
    /// The node gets its 256th request.
    Wrap,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Beat { sent: Time },
}

/// One of two nodes that send each other heartbeats.
#[derive(Default)]
struct Probe {
    beats: std::collections::BTreeSet<Time>,
    request_count: u32,
    /// When the last beat arrived, by the wall clock and by the monotonic one.
    heard_at: Option<(Time, Time)>,
    stale_count: u32,
}

impl Node for Probe {
    type Workload = Echo;
    type Config = Weakness;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Weakness, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(200));
        Probe::default()
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.request_count += 1;
        assert!(*ctx.config() != Weakness::Wrap || self.request_count < 256);

        self.heard_at.take_if(|(wall, _)| ctx.now() > *wall + Span::from_millis(250));
        if self.heard_at.is_some_and(|(_, monotonic)| ctx.monotonic_now() > monotonic + Span::from_secs(1)) {
            self.stale_count += 1;
            assert!(self.stale_count < 10);
        }

        let echo = if *ctx.config() == Weakness::WrongEcho { (-1).into() } else { echo };
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, Message::Beat { sent }: Message, ctx: &mut Context<'_, Self>) {
        let latest = self.beats.last().copied().unwrap_or(sent);
        let is_new = self.beats.insert(sent);
        let is_late = sent + Span::from_secs(1) < latest;
        match ctx.config() {
            Weakness::LateMessage => assert!(!is_late),
            Weakness::LateCopy => assert!(!is_late || is_new),
            Weakness::Silence => assert!(sent < latest + Span::from_secs(120)),
            Weakness::LateAnswer => {
                assert!(!is_late);
                let delay = ctx.rng().span(Span::from_millis(10), Span::from_millis(100));
                ctx.set_timer((), delay);
            }
            Weakness::ExpiredLease => self.heard_at = Some((ctx.now(), ctx.monotonic_now())),
            Weakness::WrongEcho | Weakness::Wrap => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(1, None, Message::Beat { sent: ctx.now() });
        ctx.set_timer((), Span::from_millis(200));
    }
}

fn to_scenario(weakness: Weakness, kinds: &[&str]) -> Value {
    json!({
        "name": "probe", "nodes": 2, "protocol": { "probe": weakness }, "network": { "latency": "10ms" },
        "workload": { "echo": { "rate": 5.0, "time_limit": "10s" } },
        "nemesis": { "kinds": kinds, "interval": "1s" }
    })
}

/// Returns the first case of a property test that fails, after shrinking.
fn find_failure(scenario: &Value) -> Option<Scenario> {
    let strategy = storms::<Probe>(&scenario.to_string()).with_walks();
    let mut runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() });
    for _ in 0..40 {
        let mut tree = strategy.new_tree(&mut runner).unwrap();
        if tree.current().run().verdict == Verdict::Fail {
            tree.simplify();
            return Some(tree.current().scenario().clone());
        }
    }
    None
}

/// Returns the kinds of the faults and deviations that the first failure needs.
fn list_causes(scenario: &Value) -> Vec<&'static str> {
    let Scenario { faults, deviations, .. } = find_failure(scenario).expect("some case fails");
    let faults = faults.iter().map(|fault| fault.fault.name());
    faults.chain(deviations.iter().map(|deviation| deviation.kind())).collect()
}

#[test]
fn a_failure_shrinks_to_its_one_late_message() {
    capture_notes(|| {
        assert_eq!(list_causes(&to_scenario(Weakness::LateMessage, &["partition"])), ["delay"]);
        assert_eq!(list_causes(&to_scenario(Weakness::LateCopy, &["partition", "flaky"])), ["duplicate"]);
    });
}

#[test]
fn a_failure_shrinks_to_one_late_message_although_each_removal_moves_it() {
    capture_notes(|| {
        assert_eq!(list_causes(&to_scenario(Weakness::LateAnswer, &["partition"])), ["delay"]);
    });
}

#[test]
fn a_clock_is_often_set_back_while_its_node_is_cut_off_and_serves() {
    let mut scenario = to_scenario(Weakness::ExpiredLease, &["partition", "crash", "skew"]);
    scenario["workload"]["echo"]["rate"] = json!(20.0);

    let strategy = storms::<Probe>(&scenario.to_string()).with_walks();
    let mut runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() });
    let cases = (0..40).map(|_| strategy.new_tree(&mut runner).unwrap().current());
    let failed_count = cases.filter(|storm| storm.run().verdict == Verdict::Fail).count();
    // Independent faults fail about one case in ten.
    assert!(failed_count >= 10, "{failed_count} cases fail");
}

#[test]
fn messages_are_late_only_as_far_as_the_scenario_allows() {
    let mut fifo = to_scenario(Weakness::LateMessage, &["partition", "slow", "flaky"]);
    fifo["network"]["order"] = json!("fifo");
    let without_delays = to_scenario(Weakness::LateMessage, &["pause", "flaky"]);
    let without_copies = to_scenario(Weakness::LateCopy, &["partition", "slow"]);
    for scenario in [fifo, without_delays, without_copies] {
        assert!(find_failure(&scenario).is_none(), "{scenario}");
    }
}

#[test]
fn minutes_pass_if_the_scenario_lists_long_outages_whatever_its_time_limit() {
    assert_eq!(list_causes(&to_scenario(Weakness::Silence, &["pause", "long-outage"])), ["pause"]);
    assert!(find_failure(&to_scenario(Weakness::Silence, &["long-outage"])).is_some());
    assert!(find_failure(&to_scenario(Weakness::Silence, &["pause"])).is_none());
}

#[test]
fn a_counter_wraps_if_the_time_limit_is_open() {
    let mut scenario = to_scenario(Weakness::Wrap, &["pause"]);
    assert!(find_failure(&scenario).is_none());

    scenario["workload"] = json!({ "echo": { "rate": 5.0 } });
    assert!(find_failure(&scenario).is_some());
}

/// Returns what a hunt of gossip leaves out with these options, each with its reason.
fn list_untried(options: &str) -> Vec<String> {
    let open =
        r#"{ "name": "s", "nodes": 3, "protocol": { "gossip": {} }, "workload": { "broadcast": {} } }"#;
    let command = format!("hunt {options} --seeds 0..1 --json");
    let result = Workspace::with("open.json", open).run(command.split(' ')).json();
    let entries = result["not_tried"].as_array().unwrap().iter();
    entries.map(|entry| format!("{}: {}", entry["what"], entry["why"]).replace('"', "")).collect()
}

#[test]
fn an_option_rules_out_only_what_contradicts_it() {
    for subject in ["open.json", "-p gossip"] {
        let with_setting = list_untried(&format!("{subject} --set protocol.gossip.fanout=2"));
        assert!(with_setting.is_empty(), "{with_setting:?}");
        assert_eq!(
            list_untried(&format!("{subject} --set workload.broadcast.time_limit=5s")),
            [
                "long-outage: the time limit is given; leave it out",
                "floods of requests: the time limit is given; leave it out"
            ]
        );
    }

    assert_eq!(list_untried("open.json --nemesis=-kill"), ["kill: excluded"]);
    assert_eq!(list_untried("open.json --set network.order=fifo"), ["late messages: the links are fifo"]);
}

#[test]
fn the_first_run_of_a_hunt_is_small() {
    let result = Workspace::new().run("hunt -p gossip --seeds 0..1 --json".split(' ')).json();
    assert!(result["reached"]["requests"].as_u64().unwrap() < 30, "{result}");
}

#[test]
fn a_property_test_begins_with_small_runs() {
    capture_notes(|| {
        let mut scenario = to_scenario(Weakness::WrongEcho, &["partition"]);
        scenario["workload"] = json!({ "echo": {} });
        for seed in 0..5 {
            let mut runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
            let storm =
                storms::<Probe>(&scenario.to_string()).with_walks().new_tree(&mut runner).unwrap().current();
            assert_eq!(storm.run().verdict, Verdict::Fail);
            assert!(storm.scenario().operations.as_ref().unwrap().len() <= 12, "{storm:?}");
        }
    });
}

#[test]
fn a_hunt_has_the_strategies_of_a_property_test() {
    let command = "hunt -p gossip --nemesis partition,crash,wipe --seeds 0..1 --json";
    let result = Workspace::new().run(command.split(' ')).json();
    assert_eq!(result["strategies"], json!({ "walks": 1 }));
    assert_eq!(result["idle_strategies"], json!(["lasting outages", "nemesis", "failovers"]));
}

#[test]
fn messages_of_a_node_to_itself_do_not_rule_out_steps() {
    // This delay leaves no time for walks, which would replace the steps.
    let command = "hunt -p loopback --latency 5 --time-limit 10 --nemesis-delay 8 --seeds 0..1 --json";
    let result = run_odd_nodes(&Workspace::new(), command, "").json();
    assert!(result["reached"]["steps"]["echo"].is_object(), "{result}");
}
