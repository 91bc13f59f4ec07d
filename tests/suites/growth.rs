//! Time grows linearly with the number of faults, of adds and of wrong values: eight times as many take about
//! eight times as long.

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::protocol::gossip::Gossip;
use rumormill::value::ValueList;
use rumormill::workload::Verdict;
use rumormill::workload::broadcast::{Broadcast, Request, Response};
use rumormill_protocols::counter::GCounter;
use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};
use support::{few_or_many, run_text};

/// Returns the CPU time that this thread spends on `work`, in milliseconds.
fn cpu_millis(work: impl Fn()) -> f64 {
    let now = || {
        let time = clock_gettime(ClockId::ThreadCPUTime);
        time.tv_sec as f64 * 1e3 + time.tv_nsec as f64 / 1e6
    };
    let began = now();
    work();
    now() - began
}

/// Checks that eight times as much takes less than 16 times as long.
/// With quadratic growth it would take 64 times as long.
///
/// The speed of a busy machine changes between two measurements, so the check passes if any of five attempts
/// does.
fn assert_linear(count: usize, work: impl Fn(usize)) {
    let millis = |count| cpu_millis(|| work(count));
    let mut attempts = Vec::new();
    while attempts.len() < 5 {
        let few = millis(count).min(millis(count));
        let many = millis(8 * count);
        if many < 16.0 * few {
            return;
        }
        attempts.push((few, many));
    }

    panic!("milliseconds for {count} and for {}: {attempts:.1?}", 8 * count);
}

#[test]
fn time_is_linear_in_the_number_of_adds_to_a_counter() {
    assert_linear(5, |seconds| {
        let summary = run_text::<GCounter>(&format!(
            r#"{{ "name": "adds", "nodes": 1, "protocol": {{ "g-counter": {{}} }}, "settle": "1s",
                  "workload": {{ "g-counter": {{ "rate": 1000, "time_limit": "{seconds}s" }} }} }}"#
        ));
        assert_eq!(summary.verdict, Verdict::Pass);
    });
}

#[test]
fn time_is_linear_in_the_number_of_overlapping_cuts() {
    assert_linear(4_000, |count| {
        let cut = r#""for": "1s", "fault": { "cut": { "from": ["n0"], "to": ["n1"] } }"#;
        let faults: Vec<_> = (1..=count).map(|at| format!(r#"{{ "at": "{at}us", {cut} }}"#)).collect();
        let summary = run_text::<Gossip>(&format!(
            r#"{{ "name": "cuts", "nodes": 3, "protocol": {{ "gossip": {{}} }}, "faults": [{}],
                  "workload": {{ "broadcast": {{ "rate": 1, "time_limit": "2s" }} }} }}"#,
            faults.join(", ")
        ));
        assert_eq!(summary.faults.len(), count);
    });
}

#[test]
fn time_is_linear_in_the_number_of_faults() {
    for kind in ["crash", "wipe", "pause"] {
        assert_linear(few_or_many(2_000, 5_000) as usize, |count| {
            let faults = (0..count).map(|at| {
                let fault = format!(r#""fault": {{ "{kind}": ["n{}"] }}"#, at % 5);
                format!(r#"{{ "at": "{}us", "for": "50us", {fault} }}"#, 100 * at + 1)
            });

            let summary = run_text::<Gossip>(&format!(
                r#"{{ "name": "faults", "nodes": 5, "protocol": {{ "gossip": {{}} }}, "settle": "1s", "faults": [{}],
                      "workload": {{ "broadcast": {{ "rate": 100, "time_limit": "5s" }} }} }}"#,
                faults.collect::<Vec<_>>().join(", ")
            ));
            assert_eq!(summary.faults.len(), count);
        });
    }
}

/// Stores the values of its clients only on one node, and returns wrong values in reads.
struct Liar {
    values: Vec<i64>,
}

#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Reads {
    invented: i64,
    texts: bool,
}

impl Node for Liar {
    type Config = Reads;
    type Workload = Broadcast;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &Reads, (): (), _: &mut Context<'_, Liar>) -> Liar {
        Liar { values: Vec::new() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Liar>) {
        let Reads { invented, texts } = *ctx.config();
        match request {
            Request::Broadcast { message } => {
                self.values.push(message.to_string().parse().unwrap());
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => {
                let text = |value: &i64| rumormill::Value::parse(&format!("\"{value}\"")).unwrap();
                let texts = self.values.iter().filter(|_| texts).map(text);
                let invented = (1_000_000..1_000_000 + invented).map(rumormill::Value::from);
                let messages: ValueList = texts.chain(invented).collect();
                ctx.reply(call, Response::ReadOk { messages });
            }
            Request::GossipStats => {}
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Liar>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Liar>) {}
}

/// Runs a workload in which clients send all values first, and only the final reads return any.
fn run_liar(values: usize, shows: &str) {
    let operation = |at: usize| {
        format!(
            r#"{{ "at": "{at}us", "node": "n0", "request": {{ "type": "broadcast", "message": {at} }} }}"#
        )
    };

    let summary = run_text::<Liar>(&format!(
        r#"{{ "name": "lies", "nodes": 1, "protocol": {{ "liar": {shows} }}, "operations": [{}],
              "workload": {{ "broadcast": {{ "time_limit": "1s" }} }}, "settle": "0s" }}"#,
        (0..values).map(operation).collect::<Vec<_>>().join(", ")
    ));
    assert_eq!(summary.verdict, Verdict::Fail);
}

#[test]
fn time_is_linear_in_the_number_of_invented_values() {
    assert_linear(5_000, |count| run_liar(1, &format!(r#"{{ "invented": {count} }}"#)));
}

#[test]
fn time_is_linear_in_the_number_of_lost_values() {
    assert_linear(1_000, |count| run_liar(count, "{}"));
    assert_linear(1_000, |count| run_liar(count, r#"{ "texts": true }"#));
}
