//! Silent nodes next to an overloaded one, and in clusters whose control does not serve.

use std::collections::VecDeque;

use rumormill::prelude::*;
use rumormill::run::Summary;
use rumormill::workload::echo::{Echo, Request, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::run_text;

use super::{assert_fails, assert_warns};

/// What a node does with a request until it has got the one with the value 0, which a control never sends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
enum Uninitialised {
    #[default]
    Serves,
    Refuses,
    Ignores,
    Panics,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
struct Config {
    uninitialised: Uninitialised,
    /// These nodes always ignore clients.
    followers: Vec<u32>,
    /// These do so after the load.
    dead: Vec<u32>,
    /// The time that n0 needs for each request.
    time_of_first: Span,
}

struct Server {
    is_initialised: bool,
    queue: VecDeque<(Value, Call)>,
}

impl Node for Server {
    type Workload = Echo;
    type Config = Config;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), _: &mut Context<'_, Self>) -> Self {
        Server { is_initialised: false, queue: VecDeque::new() }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let config = ctx.config();
        let me = ctx.me().0;
        let is_dead = config.dead.contains(&me) && ctx.now() > Time::ZERO + Span::from_secs(5);
        if is_dead || config.followers.contains(&me) {
            return;
        }

        self.is_initialised |= echo == Value::from(0);
        match if self.is_initialised { Uninitialised::Serves } else { config.uninitialised } {
            Uninitialised::Serves => {}
            Uninitialised::Refuses => {
                return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not set up");
            }
            Uninitialised::Ignores => return,
            Uninitialised::Panics => panic!("not set up"),
        }

        if self.queue.is_empty() {
            ctx.set_timer((), if me == 0 { config.time_of_first } else { Span::ZERO });
        }
        self.queue.push_back((echo, call));
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let (echo, call) = self.queue.pop_front().unwrap();
        ctx.reply(call, Response::EchoOk { echo });
        if !self.queue.is_empty() {
            ctx.set_timer((), if ctx.me().0 == 0 { ctx.config().time_of_first } else { Span::ZERO });
        }
    }
}

/// Sends the values from 0 to 599 to each of three nodes.
fn run(config: &Json) -> Summary {
    let to_operation = |index: u32| {
        let request = json!({ "type": "echo", "echo": index / 3 });
        json!({ "at": format!("{}ms", index + 1), "node": format!("n{}", index % 3), "request": request })
    };
    let scenario = json!({
        "name": "silence", "nodes": 3, "protocol": { "server": config },
        "workload": { "echo": { "time_limit": "2s" } },
        "operations": (0..1_800).map(to_operation).collect::<Vec<_>>(),
    });
    run_text::<Server>(&scenario.to_string())
}

#[test]
fn a_control_that_does_not_serve_excuses_silent_followers_but_no_dead_node() {
    for uninitialised in [Uninitialised::Refuses, Uninitialised::Ignores, Uninitialised::Panics] {
        super::assert_passes(&run(&json!({ "uninitialised": uninitialised, "followers": [1, 2] })));
        for dead in [&[2][..], &[1, 2]] {
            assert_fails(&run(&json!({ "uninitialised": uninitialised, "dead": dead })), "n2 did not answer");
        }
    }
}

#[test]
fn a_backlog_excuses_only_its_own_node() {
    assert_warns(&run(&json!({ "time_of_first": "300ms" })), "n0 still answers");
    assert_fails(&run(&json!({ "time_of_first": "300ms", "dead": [1, 2] })), "n2 did not answer");
    super::assert_passes(&run(&json!({ "time_of_first": "2s" })));
    assert_fails(&run(&json!({ "time_of_first": "2s", "dead": [1, 2] })), "n2 did not answer");
}
