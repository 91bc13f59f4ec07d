//! The check of recovery tells dead nodes from followers and from overloaded nodes.

use std::collections::VecDeque;

use rumormill::prelude::*;
use rumormill::run::Summary;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::{choose_size, run_text};

use crate::excuses::{assert_fails, assert_warns};

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
struct Config {
    /// The time after which the next node leads. Without it, all nodes serve.
    term: Option<Span>,
    do_followers_refuse: bool,
    time_per_request: Span,
    /// The nodes that stop, and when they do.
    dead: Vec<u32>,
    death: Span,
    /// If this is set, they refuse each request after so much time, instead of ignoring it.
    refusal_time: Option<Span>,
}

struct Server(VecDeque<(Request, Call)>);

fn is_dead(ctx: &Context<'_, Server>) -> bool {
    ctx.config().dead.contains(&ctx.me().0) && ctx.now() >= Time::ZERO + ctx.config().death
}

fn find_delay(ctx: &Context<'_, Server>) -> Span {
    match ctx.config().refusal_time {
        Some(time) if is_dead(ctx) => time,
        _ => ctx.config().time_per_request,
    }
}

impl Node for Server {
    type Workload = Echo;
    type Config = Config;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), _: &mut Context<'_, Self>) -> Self {
        Server(VecDeque::new())
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let config = ctx.config();
        let leader = config.term.map(|term| ctx.now().as_nanos() / term.as_nanos() % 3);
        if leader.is_none_or(|leader| leader == u64::from(ctx.me().0)) {
            if self.0.is_empty() {
                ctx.set_timer((), find_delay(ctx));
            }
            self.0.push_back((request, call));
        } else if config.do_followers_refuse && !is_dead(ctx) {
            ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the leader");
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let (Request::Echo { echo }, call) = self.0.pop_front().unwrap();
        if !is_dead(ctx) {
            ctx.reply(call, Response::EchoOk { echo });
        } else if ctx.config().refusal_time.is_some() {
            ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no leader");
        }
        if !self.0.is_empty() {
            ctx.set_timer((), find_delay(ctx));
        }
    }
}

fn run(config: Json, seed: u64) -> Summary {
    let scenario = json!({
        "name": "followers", "seed": seed, "nodes": 3, "protocol": { "server": config },
        "workload": { "echo": { "rate": 15, "time_limit": "20s" } },
    });
    run_text::<Server>(&scenario.to_string())
}

#[test]
fn former_leaders_may_be_silent_or_refuse_however_often_the_leader_changes() {
    for seed in 0..choose_size(8, 200, 2_000) {
        let term = format!("{}ms", 50 + seed * 1_650 % 12_000);
        for do_followers_refuse in [false, true] {
            let summary = run(json!({ "term": term, "do_followers_refuse": do_followers_refuse }), seed);
            assert_eq!(summary.verdict, Verdict::Pass, "{term}: {:?}", summary.problems);
            let warnings = summary.warnings;
            assert!(warnings.iter().all(|text| !text.contains("after the load")), "{warnings:?}");
        }
    }
}

#[test]
fn followers_that_refuse_at_first_must_not_fall_silent() {
    for dead in [&[2][..], &[1, 2]] {
        let config = json!({ "term": "1000s", "do_followers_refuse": true, "dead": dead, "death": "10s" });
        assert_fails(&run(config, 0), "n2 did not answer");
    }
}

#[test]
fn an_outage_names_the_silent_leader_before_its_followers() {
    let config = json!({ "term": "1000s", "do_followers_refuse": true, "dead": [0], "death": "10s" });
    let summary = run(config, 0);
    assert_fails(&summary, "n0 still gave no answer, while n1");
    assert_fails(&summary, "not the leader");
}

#[test]
fn a_node_that_has_never_answered_is_counted_as_forgiven() {
    let summary = run(json!({ "dead": [1] }), 0);
    assert_eq!(
        rumormill_search::judging::summary::count_forgiven(&summary).describe(),
        ["1 missing final answer"]
    );
}

#[test]
fn an_overloaded_node_passes_for_as_long_as_it_works_off_its_queue() {
    assert_warns(&run(json!({ "time_per_request": "4s" }), 0), "still answers requests after their timeout");

    let dying = json!({ "time_per_request": "4s", "dead": [0, 1, 2], "death": "80s" });
    assert_fails(&run(dying, 0), "no node served");
}

#[test]
fn slow_refusals_are_no_sign_of_overload() {
    let config = json!({ "dead": [0, 1, 2], "death": "25s", "refusal_time": "35s" });
    assert_fails(&run(config, 0), "no node served");
}
