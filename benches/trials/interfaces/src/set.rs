//! The set of the README, which sends each element once, and optionally all of them again at an interval.

use std::collections::BTreeSet;

use rumormill::prelude::*;
use rumormill::strategy::storms;
use rumormill::test::Sim;
use rumormill::workload::g_set::{GSet, Request, Response};

use crate::{BUDGET, Style};

const FAULTS: &str = r#""nemesis": { "kinds": ["partition"] }"#;

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) enum Message {
    Share { element: Value },
}

#[derive(Clone, Debug, Default, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) struct Config {
    pub(crate) retry_interval: Option<Span>,
}

pub(crate) struct Replica(pub(crate) ValueSet);

impl Replica {
    fn schedule_retry(ctx: &mut Context<'_, Self>) {
        if let Some(interval) = ctx.config().retry_interval {
            ctx.set_timer((), interval);
        }
    }
}

impl Node for Replica {
    type Workload = GSet;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        Replica::schedule_retry(ctx);
        Replica(ValueSet::default())
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.0.list() });
        };
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { element: element.clone() });
        }
        self.0.insert(element);
        ctx.reply(call, Response::AddOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Share { element }: Message, _: &mut Context<'_, Self>) {
        self.0.insert(element);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            for element in self.0.iter() {
                ctx.send(peer, Message::Share { element: element.clone() });
            }
        }
        Replica::schedule_retry(ctx);
    }
}

/// Searches for a lost element, and panics with its report.
pub(crate) fn search(style: Style) {
    if style == Style::Storms {
        let scenario = format!(
            r#"{{ "name": "set", "nodes": 5, "protocol": {{ "replica": {{}} }},
                  "workload": {{ "g-set": {{}} }}, {FAULTS} }}"#
        );
        return storms::<Replica>(&scenario).assert_pass_within(BUDGET);
    }

    let test = Test::new("set", move |sim: &mut Sim<Replica>| {
        sim.scenario(&format!("{{ {FAULTS} }}"));
        if style == Style::Workload {
            sim.workload().nodes(5, Config::default());
            return;
        }

        sim.nodes(5, Config::default()).converges(|node| node.0.iter().cloned().collect::<BTreeSet<_>>());
        sim.clients("app", 3, async |client| Ok(client))
            .step("add", async |client, step| {
                client.call(Request::Add { element: (step.id() as i64).into() }).await.map(drop)
            })
            .step("read", async |client, _| client.call(Request::Read).await.map(drop));
    });
    test.assert_pass_within(BUDGET);
}
