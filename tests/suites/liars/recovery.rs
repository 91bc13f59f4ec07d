//! A key-value store that answers rightly, but does not recover from a crash that comes after the last
//! request.

use std::collections::BTreeMap;

use rumormill::NodeId;
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::run::{Summary, of, read};
use rumormill::time::{Span, Time};
use rumormill::workload::Verdict;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill_node::value::Value;
use rumormill_protocols::echo::{Message, Timer};
use support::run_text;

use super::{Lie, NO_LIE};

/// What n0 does after a restart.
const IS_DEAD: u8 = 1;
const FORGETS: u8 = 2;
const REJECTS_WRITES: u8 = 3;
const PANICS: u8 = 4;
/// Not a mistake: it ignores requests for half a minute.
const IS_SLOW: u8 = 5;

/// n0 has all data. The other nodes ignore requests, as followers may.
struct Leader {
    /// Whether the node has started before, and the values by the texts of their keys.
    disk: (bool, BTreeMap<String, Value>),
    lie: u8,
}

impl Node for Leader {
    type Config = Lie;
    type Workload = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Durable = (bool, BTreeMap<String, Value>);

    fn start(config: &Lie, (has_started, values): Self::Durable, _: &mut Context<'_, Self>) -> Self {
        let lie = if has_started { config.lie } else { NO_LIE };
        Leader { disk: (true, if lie == FORGETS { BTreeMap::new() } else { values }), lie }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let is_waking = self.lie == IS_SLOW && ctx.now() < Time::ZERO + Span::from_secs(30);
        if ctx.me() != NodeId(0) || self.lie == IS_DEAD || is_waking {
            return;
        }

        assert!(self.lie != PANICS, "the index is missing");
        let key = request.key().to_string();
        match (request, self.disk.1.get(&key).cloned()) {
            (Request::Read { .. }, Some(value)) => ctx.reply(call, Response::ReadOk { value }),
            (Request::Read { .. }, None) => ctx.reject(call, ErrorCode::KeyDoesNotExist, ""),
            (Request::Write { value, .. }, _) if self.lie != REJECTS_WRITES => {
                self.disk.1.insert(key, value);
                ctx.reply(call, Response::WriteOk);
            }
            (Request::Cas { from, to, .. }, Some(value)) if value == from && self.lie != REJECTS_WRITES => {
                self.disk.1.insert(key, to);
                ctx.reply(call, Response::CasOk);
            }
            (Request::Write { .. } | Request::Cas { .. }, _) => {
                ctx.reject(call, ErrorCode::TemporarilyUnavailable, "")
            }
        }
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Self>) {
        match message {}
    }

    fn on_timer(&mut self, timer: Timer, _: &mut Context<'_, Self>) {
        match timer {}
    }

    fn durable(&self) -> &Self::Durable {
        &self.disk
    }
}

const CRASH: &str = r#"{ "at": "1999ms", "fault": { "crash": ["n0"] } }"#;

fn scenario(lie: u8, keys: &str) -> String {
    format!(
        r#"{{ "name": "x", "nodes": 3, "protocol": {{ "leader": {{ "lie": {lie} }} }}, "settle": "0s",
              "workload": {{ "lin-kv": {{ "rate": 50, "time_limit": "2s" }} }}, {keys} }}"#
    )
}

fn run_with_crash(lie: u8) -> Summary {
    run_text::<Leader>(&scenario(lie, &format!(r#""faults": [{CRASH}]"#)))
}

#[test]
fn a_node_that_does_not_recover_fails_with_the_figures_of_one_that_does() {
    let right = run_with_crash(NO_LIE);
    assert_eq!((right.verdict, run_with_crash(IS_SLOW).verdict), (Verdict::Pass, Verdict::Pass));
    for (lie, title) in [
        (IS_DEAD, "no final answer"),
        (FORGETS, "not linearizable"),
        (REJECTS_WRITES, "no write accepted"),
        (PANICS, "panic"),
    ] {
        let summary = run_with_crash(lie);
        assert_eq!((summary.verdict, summary.problems[0].title()), (Verdict::Fail, title));
        assert_eq!(
            (&summary.metrics, summary.maelstrom, summary.aborts),
            (&right.metrics, right.maelstrom, false)
        );
        assert!(summary.digest != right.digest && summary.evidence().unwrap().certain_at <= summary.ended);
    }
}

#[test]
fn a_node_that_is_gone_excuses_an_outage_but_no_loss_of_data() {
    let partition = r#"{ "at": "1s", "for": "ever", "fault": { "partition": [["n0"], ["rest"]] } }"#;
    let keys = format!(r#""faults": [{CRASH}, {partition}]"#);
    let summary = run_text::<Leader>(&scenario(IS_DEAD, &keys));
    assert_eq!(summary.verdict, Verdict::Pass);
    assert!(
        summary.warnings.iter().any(|warning| warning.contains("no node served")),
        "{:?}",
        summary.warnings
    );

    assert_eq!(run_text::<Leader>(&scenario(FORGETS, &keys)).verdict, Verdict::Fail);
}

#[test]
fn lost_messages_excuse_no_outage() {
    let keys = format!(r#""faults": [{CRASH}], "network": {{ "loss": 0.5 }}"#);
    assert_eq!(run_text::<Leader>(&scenario(IS_DEAD, &keys)).verdict, Verdict::Fail);
}

#[test]
fn the_repeated_runs_of_explore_check_the_recovery() {
    for (lie, verdict) in [(NO_LIE, Verdict::Pass), (IS_DEAD, Verdict::Fail)] {
        let scenario = read(of::<Leader>(), "x", &scenario(lie, &format!(r#""faults": [{CRASH}]"#))).unwrap();
        assert_eq!(of::<Leader>().trials(&scenario).judge(&[]).verdict, verdict);
    }
}
