//! Laws for all built-in protocols: no setting is changed silently, and hopeless periods are refused.

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::protocol::gossip;
use rumormill::run::{Protocol, Summary, of, read};
use rumormill::time::Span;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_engine::base::figure::Metric;
use rumormill_protocols::{
    caspaxos, counter, flood, g_set, gossipsub, heartbeat, plumtree, push_pull, relay, swim,
};
use serde_json::{Value, json};
use support::{Workspace, run_for, run_text};

mod corrupt_messages;

const NODES: u32 = 5;

/// Returns a protocol and the text of a short scenario for it.
fn scenario(name: &str, settings: &Value) -> (&'static dyn Protocol, String) {
    let (protocol, workload) = match name {
        "gossip" => (of::<gossip::Gossip>(), "broadcast"),
        "flood" => (of::<flood::Flood>(), "broadcast"),
        "relay" => (of::<relay::Relay>(), "broadcast"),
        "plumtree" => (of::<plumtree::Plumtree>(), "broadcast"),
        "push-pull" => (of::<push_pull::PushPull>(), "broadcast"),
        "gossipsub" => (of::<gossipsub::GossipSub>(), "broadcast"),
        "g-set" => (of::<g_set::GSet>(), "g-set"),
        "pn-counter" => (of::<counter::PnCounter>(), "pn-counter"),
        "caspaxos" => (of::<caspaxos::CasPaxos>(), "lin-kv"),
        "swim" => (of::<swim::Swim>(), "membership"),
        "heartbeat" => (of::<heartbeat::Heartbeat>(), "membership"),
        _ => panic!("no protocol {name}"),
    };

    let text = json!({
        "name": "x", "nodes": NODES, "protocol": { name: settings }, "network": { "latency": "10ms" }, "settle": "3s",
        "workload": { workload: { "rate": 10, "time_limit": "6s" } },
        "faults": [{ "at": "1s", "for": "4s", "fault": { "crash": ["n1"] } }]
    });
    (protocol, text.to_string())
}

fn run(name: &str, settings: &Value) -> Summary {
    let (protocol, text) = scenario(name, settings);
    run_for(protocol, &text)
}

/// Returns settings with one value. The key may have two parts.
fn setting(key: &str, value: Value) -> Value {
    key.rsplit('.').fold(value, |value, key| json!({ key: value }))
}

#[test]
fn a_setting_that_is_not_used_as_written_gives_a_warning() {
    for (name, settings, text) in [
        ("swim", json!({ "timeout": "30s" }), "timeout is 30s, but runs as 500ms"),
        ("swim", json!({ "period": "200ms" }), "timeout is 500ms, but runs as 100ms"),
        ("swim", json!({ "confirmations": 3 }), "confirmations is 3, but runs as 2"),
        ("swim", json!({ "helpers": 4 }), "helpers is 4, but runs as 3"),
        ("swim", json!({ "seeds": 6 }), "seeds is 6, but runs as 5"),
        ("swim", json!({ "repeats": 0 }), "repeats is 0, but runs as one"),
        ("swim", json!({ "suspicion": 0, "warns": true }), "warns has no effect"),
        ("heartbeat", json!({ "phi": 400 }), "phi is 400, but runs as never"),
        ("heartbeat", json!({ "phi_for": "exponential" }), "phi_for has no effect"),
        ("gossip", json!({ "fanout": 5 }), "fanout is 5, but runs as 4"),
        ("relay", json!({ "margin": "500ms" }), "margin is 500ms, but runs as 60ms"),
        ("relay", json!({ "period": "900us", "margin": null }), "period is 900us, but runs as 1ms"),
        ("gossipsub", json!({ "d": 3 }), "d_low is 5, but runs as 3"),
        ("gossipsub", json!({ "windows": 0, "gossip_windows": 0 }), "windows is 0, but runs as 1"),
        ("plumtree", json!({ "hyparview": { "passive": 0 } }), "hyparview.passive is 0, but runs as 1"),
        ("plumtree", json!({ "hyparview": { "walk": 2 } }), "hyparview.passive_walk has no effect"),
    ] {
        assert_eq!(run(name, &json!({})).warnings, [""; 0], "{name}");
        let summary = run(name, &settings);
        let text = format!("protocol.{name}.{text}");
        assert!(
            matches!(&summary.warnings[..], [warning] if warning.starts_with(&text)),
            "{text}: {:?}",
            summary.warnings
        );

        let counts = ["warnings", "all_warnings"].map(|figure| summary.metric(figure).unwrap());
        assert_eq!(counts, [Metric::Count(0), Metric::Count(1)], "{text}");
    }
}

#[cfg(unix)]
#[test]
fn a_served_node_warns_about_its_settings() {
    let output = Workspace::new().shell("\"$RUMORMILL\" serve swim --set timeout=30s < /dev/null");
    assert!(output.stderr.contains("timeout is 30s, but runs as 500ms"), "{output:?}");
}

#[test]
fn the_largest_counts_cause_no_panic() {
    for (name, keys) in [
        ("swim", "helpers suspicion repeats news seeds slowdown confirmations"),
        ("heartbeat", "fanout"),
        ("gossip", "fanout"),
        ("push-pull", "levels"),
        ("gossipsub", "d_low d_high d_lazy windows"),
        ("plumtree", "hyparview.active hyparview.passive hyparview.passive_walk"),
    ] {
        for key in keys.split(' ') {
            let summary = run(name, &setting(key, u32::MAX.into()));
            assert!(!summary.aborts, "{name}.{key}: {:?}", summary.problems);
        }
    }
}

#[test]
fn a_period_that_no_run_could_finish_with_is_refused() {
    for (name, keys) in [
        ("gossip", "anti_entropy"),
        ("g-set", "anti_entropy"),
        ("pn-counter", "anti_entropy"),
        ("push-pull", "period anti_entropy"),
        ("plumtree", "anti_entropy hyparview.period"),
        ("gossipsub", "heartbeat anti_entropy"),
        ("swim", "period reconnect"),
        ("heartbeat", "period"),
    ] {
        for key in keys.split(' ') {
            let (protocol, text) = scenario(name, &setting(key, "1ns".into()));
            let error = read(protocol, "x", &text).unwrap_err().to_string();
            assert!(
                error.contains(&format!("protocol.{name}.{key}")) && error.contains("4.5e10 timers"),
                "{error}"
            );

            let (protocol, text) = scenario(name, &setting(key, "1us".into()));
            assert!(read(protocol, "x", &text).is_ok(), "{name}.{key}");
        }
    }
}

/// A node that sets a timer for 1 ns again and again, as often as its settings say.
struct Spinner {
    timers_left: u64,
}

impl Node for Spinner {
    type Config = u64;
    type Workload = Echo;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(count: &u64, (): (), ctx: &mut Context<'_, Spinner>) -> Spinner {
        ctx.set_timer((), Span::from_millis(100));
        Spinner { timers_left: *count }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Spinner>) {
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Spinner>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Spinner>) {
        self.timers_left -= 1;
        if self.timers_left > 0 {
            ctx.set_timer((), Span::from_nanos(1));
        }
    }
}

#[test]
fn endless_short_timers_of_any_node_stop_the_run_but_a_burst_does_not() {
    let run = |count: u64| {
        let workload = json!({ "echo": { "time_limit": "2s" } });
        run_text::<Spinner>(
            &json!({ "name": "x", "nodes": 1, "protocol": { "spinner": count }, "workload": workload })
                .to_string(),
        )
    };

    assert_eq!(run(50_000).verdict, Verdict::Pass);
    let summary = run(1_000_000_000);
    assert!(summary.counters.events < 3_000_000, "{:?}", summary.counters);
    assert!(summary.problems[0].text.contains("n0 keeps setting a timer for 1ns"), "{:?}", summary.problems);
}

#[test]
fn fast_retries_during_a_partition_of_a_long_run_are_no_storm() {
    let summary = run_text::<rumormill_protocols::flood::Flood>(
        r#"{ "name": "x", "nodes": 2, "protocol": { "flood": { "retry": "10us" } }, "network": { "latency": "1us" },
             "workload": { "broadcast": { "time_limit": "1h" } },
             "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
             "faults": [{ "at": "0s", "for": "12s", "fault": { "partition": [["n0"], ["n1"]] } }] }"#,
    );
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
}

#[test]
fn null_for_a_setting_that_cannot_be_off_gives_a_note() {
    let notes = |set: &str| {
        support::Workspace::new().run(["check", "quickstart", "--set", &format!("protocol={set}")]).stderr
    };
    let note = notes(r#"{"gossipsub":{"heartbeat":null}}"#);
    assert!(note.contains("protocol.gossipsub.heartbeat cannot be switched off"), "{note}");
    assert_eq!(notes(r#"{"gossip":{"anti_entropy":null}}"#), "");
}
