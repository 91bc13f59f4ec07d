//! The workload `channel`, with a byte stream that is right or wrong.

use rumormill::NodeId;
use rumormill::cluster::ms;
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::run::{Summary, assert_seeds_pass, of, read};
use rumormill::workload::Verdict;
use rumormill::workload::channel::{Channel, Inbox, Request, Response};
use rumormill_engine::scenario::document::Document;
use rumormill_search::plan::Plan;
use rumormill_search::plan::loads::find_open_settings;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::{capture_notes, choose_size};

mod oracle;

/// Number of unacknowledged bytes from which a node refuses messages.
const SEND_BUFFER: usize = 100_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
enum Flaw {
    #[default]
    None,
    AcceptsAnyOffset,
    DamagesBytes,
    DeliversNothing,
    RefusesAll,
    ResendsOnlyWithNewData,
    TrafficResetsTimer,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Config {
    flaw: Flaw,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) enum Wire {
    Data { offset: usize, bytes: Vec<u8> },
    Ack { offset: usize },
}

/// One end of a stream with go-back-N. After a restart it has no connection.
pub(crate) struct Stream {
    sent: Vec<u8>,
    acknowledged: usize,
    received: usize,
    inbox: Inbox,
    is_closed: bool,
}

impl Stream {
    fn send_from(&self, offset: usize, ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers().filter(|_| offset < self.sent.len()) {
            ctx.send(peer, Wire::Data { offset, bytes: self.sent[offset..].to_vec() });
        }
    }
}

impl Node for Stream {
    type Workload = Channel;
    type Config = Config;
    type Message = Wire;
    type Timer = ();
    type Durable = bool;

    fn start(config: &Config, is_closed: bool, ctx: &mut Context<'_, Self>) -> Self {
        if config.flaw != Flaw::ResendsOnlyWithNewData {
            ctx.set_timer((), ms(1_000));
        }
        Stream { sent: Vec::new(), acknowledged: 0, received: 0, inbox: Inbox::default(), is_closed }
    }

    fn on_request(&mut self, Request::Send { message }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let flaw = ctx.config().flaw;
        if self.is_closed || self.sent.len() - self.acknowledged > SEND_BUFFER || flaw == Flaw::RefusesAll {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "cannot send");
        }

        let offset = if flaw == Flaw::ResendsOnlyWithNewData { self.acknowledged } else { self.sent.len() };
        self.sent.extend(message.to_bytes());
        self.send_from(offset, ctx);
        if flaw == Flaw::TrafficResetsTimer {
            ctx.set_timer((), ms(1_000));
        }

        ctx.reply(call, Response::SendOk);
    }

    fn on_message(&mut self, peer: NodeId, wire: Wire, ctx: &mut Context<'_, Self>) {
        match wire {
            _ if self.is_closed => {}
            Wire::Ack { offset } => self.acknowledged = self.acknowledged.max(offset).min(self.sent.len()),
            Wire::Data { offset, bytes } => {
                let new =
                    self.received.checked_sub(offset).and_then(|known| bytes.get(known..)).unwrap_or(&[]);
                self.received += new.len();
                match ctx.config().flaw {
                    Flaw::AcceptsAnyOffset => self.inbox.receive(&bytes, ctx),
                    Flaw::DamagesBytes => {
                        self.inbox.receive(&new.iter().map(|byte| byte | 1).collect::<Vec<_>>(), ctx)
                    }
                    Flaw::DeliversNothing => {}
                    _ => self.inbox.receive(new, ctx),
                }

                ctx.send(peer, Wire::Ack { offset: self.received });
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.send_from(self.acknowledged, ctx);
        ctx.set_timer((), ms(1_000));
    }

    fn durable(&self) -> &bool {
        &true
    }
}

fn scenario(flaw: Flaw) -> Json {
    json!({
        "name": "channel", "nodes": 2, "protocol": { "stream": { "flaw": flaw } }, "settle": "3s",
        "network": { "latency": "10ms" },
        "workload": { "channel": { "rate": 20.0, "time_limit": "3s", "max_size": 100 } },
    })
}

fn storm(flaw: Flaw) -> String {
    let mut scenario = scenario(flaw);
    scenario["nemesis"] = json!({ "kinds": ["partition", "crash", "pause", "flaky"], "interval": "1s" });
    scenario.to_string()
}

/// Runs a scenario that loses the packets of half a second.
fn run_with_loss(mut scenario: Json, at: &str) -> Summary {
    scenario["faults"] = json!([{ "at": at, "for": "500ms", "fault": { "partition": [["n0"], ["n1"]] } }]);
    let protocol = of::<Stream>();
    protocol.run(&read(protocol, "channel", &scenario.to_string()).unwrap(), None, None)
}

#[test]
fn a_right_stream_passes() {
    capture_notes(|| assert_seeds_pass::<Stream>(&storm(Flaw::None), 0..20));
}

#[test]
fn a_search_has_long_messages_unless_the_scenario_sets_a_size() {
    let mut open = scenario(Flaw::RefusesAll);
    open["nemesis"] = json!({ "kinds": ["pause"], "interval": "1s" });
    open["workload"]["channel"] = json!({ "rate": 2.0, "time_limit": "2s" });
    let mut chosen = open.clone();
    chosen["workload"]["channel"]["max_size"] = json!(4_000);

    for (text, is_open) in [(open.to_string(), true), (chosen.to_string(), false)] {
        let given = read(of::<Stream>(), "channel", &text).unwrap();
        let plan = Plan::new(
            of::<Stream>(),
            &given,
            find_open_settings(&Document::parse("", &text).unwrap(), &given),
        );
        let mut drawn = (0..choose_size(3, 20, 20)).map(|seed| json!(plan.draw(seed).scenario.workload));
        assert_eq!(drawn.any(|workload| workload["channel"]["max_size"] != 4_000), is_open);
    }
}

#[test]
fn each_flaw_has_its_problem_and_its_evidence() {
    for (flaw, at, kind) in [
        (Flaw::AcceptsAnyOffset, "1s", "out of order"),
        (Flaw::DamagesBytes, "1s", "corrupted"),
        (Flaw::DeliversNothing, "1s", "undelivered"),
        (Flaw::ResendsOnlyWithNewData, "2.5s", "undelivered"),
    ] {
        let summary = run_with_loss(scenario(flaw), at);
        assert_eq!((summary.verdict, &*summary.problems[0].kind), (Verdict::Fail, kind), "{flaw:?}");
        assert_eq!(summary.evidence().unwrap().operations.is_empty(), kind == "corrupted", "{flaw:?}");
    }
}

/// Returns the verdict of a run that loses its last packets, and has another fault from then on forever.
fn verdict_under_lasting_fault(flaw: Flaw, fault: &Json) -> Verdict {
    let mut scenario = scenario(flaw);
    scenario["faults"] = json!([
        { "at": "2.5s", "for": "500ms", "fault": { "partition": [["n0"], ["n1"]] } },
        { "at": "2.5s", "for": "ever", "fault": fault },
    ]);

    let protocol = of::<Stream>();
    protocol.run(&read(protocol, "channel", &scenario.to_string()).unwrap(), None, None).verdict
}

#[test]
fn a_lasting_fault_excuses_a_missing_message_only_if_it_may_block_a_right_stream() {
    for (fault, without_timer) in [
        (json!({ "skew": { "nodes": ["n0"], "offset": "1ms" } }), Verdict::Fail),
        (json!({ "link": { "loss": 0.01 } }), Verdict::Fail),
        (json!({ "link": { "duplicate": 0.5 } }), Verdict::Fail),
        (json!({ "skew": { "nodes": ["n0", "n1"], "rate": 0.001 } }), Verdict::Pass),
        (json!({ "link": { "loss": 0.99 } }), Verdict::Pass),
        (json!({ "link": { "latency": "60s" } }), Verdict::Pass),
        (json!({ "cut": { "from": ["n0"], "to": ["n1"] } }), Verdict::Pass),
        (json!({ "pause": ["n1"] }), Verdict::Pass),
    ] {
        assert_eq!(verdict_under_lasting_fault(Flaw::None, &fault), Verdict::Pass, "{fault}");
        assert_eq!(
            verdict_under_lasting_fault(Flaw::ResendsOnlyWithNewData, &fault),
            without_timer,
            "{fault}"
        );
    }
}

#[test]
fn the_load_goes_on_while_old_data_is_stuck() {
    let summary = run_with_loss(scenario(Flaw::TrafficResetsTimer), "1s");
    let text = &summary.problems[0].text;
    assert!(text.ends_with("had accepted. Clients kept sending for `settle` (3 s)"), "{text}");

    // The next retransmission comes only after the time limit.
    assert_eq!(run_with_loss(scenario(Flaw::None), "2.1s").verdict, Verdict::Pass);
}

#[test]
fn settings_turn_rules_off() {
    let mut lenient = scenario(Flaw::AcceptsAnyOffset);
    lenient["workload"]["channel"]["ordered"] = json!(false);
    assert_eq!(run_with_loss(lenient.clone(), "1s").problems[0].kind, "twice");
    lenient["workload"]["channel"]["unique"] = json!(false);
    assert_eq!(run_with_loss(lenient, "1s").verdict, Verdict::Pass);
}

#[test]
fn a_channel_that_delivers_nothing_never_passes() {
    let mut lossy = scenario(Flaw::DeliversNothing);
    lossy["workload"]["channel"]["complete"] = json!(false);
    assert_eq!(run_with_loss(lossy, "1s").verdict, Verdict::Unknown);
    assert_eq!(run_with_loss(scenario(Flaw::RefusesAll), "1s").verdict, Verdict::Unknown);
}

#[test]
fn a_channel_has_two_nodes() {
    let mut three = scenario(Flaw::None);
    three["nodes"] = json!(3);
    let error = read(of::<Stream>(), "channel", &three.to_string()).unwrap_err();
    assert!(error.to_string().contains("needs exactly 2 nodes"), "{error}");
}

#[test]
fn a_failure_shrinks_to_few_messages() {
    let test = || assert_seeds_pass::<Stream>(&storm(Flaw::AcceptsAnyOffset), 0..20);
    let message = *std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
    assert!((1..=2).contains(&message.matches(r#""type": "send""#).count()), "{message}");
}
