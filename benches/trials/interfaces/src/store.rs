//! A store whose nodes forward all requests to the first one. That syncs a write, but not a compare-and-set.

use std::collections::BTreeMap;

use rumormill::prelude::*;
use rumormill::strategy::storms;
use rumormill::test::{Client, Result, Sim};
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use serde::{Deserialize, Serialize};

use crate::{BUDGET, Style};

const FAULTS: &str = r#""nemesis": { "kinds": ["partition", "crash"] }"#;
const KEY_COUNT: u64 = 2;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Outcome {
    Done(Response),
    Missing,
    Conflict,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Forward { id: u64, request: Request },
    Answer { id: u64, outcome: Outcome },
}

struct Store {
    values: BTreeMap<Value, Value>,
    forwarded: BTreeMap<u64, Call>,
}

impl Store {
    fn apply(&mut self, request: Request, ctx: &mut Context<'_, Self>) -> Outcome {
        let found = self.values.get(request.key()).cloned();
        match (request, found) {
            (Request::Write { key, value }, _) => {
                self.values.insert(key, value);
                ctx.sync(&self.values);
                Outcome::Done(Response::WriteOk)
            }
            (_, None) => Outcome::Missing,
            (Request::Read { .. }, Some(value)) => Outcome::Done(Response::ReadOk { value }),
            (Request::Cas { key, from, to }, Some(value)) if from == value => {
                self.values.insert(key, to);
                Outcome::Done(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => Outcome::Conflict,
        }
    }

    fn answer(call: Call, outcome: Outcome, ctx: &mut Context<'_, Self>) {
        match outcome {
            Outcome::Done(response) => ctx.reply(call, response),
            Outcome::Missing => ctx.reject(call, ErrorCode::KeyDoesNotExist, "no such key"),
            Outcome::Conflict => ctx.reject(call, ErrorCode::PreconditionFailed, "another value"),
        }
    }
}

impl Node for Store {
    const DURABILITY: Durability = Durability::OnSync;

    type Workload = LinKv;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = BTreeMap<Value, Value>;

    fn start(_: &(), values: Self::Durable, _: &mut Context<'_, Self>) -> Self {
        Store { values, forwarded: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let primary = ctx.nodes().iter().next().expect("a cluster has a node");
        if primary == ctx.me() {
            let outcome = self.apply(request, ctx);
            return Store::answer(call, outcome, ctx);
        }

        let id = ctx.rng().next_word();
        self.forwarded.insert(id, call);
        ctx.send(primary, Message::Forward { id, request });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Forward { id, request } => {
                let outcome = self.apply(request, ctx);
                ctx.send(from, Message::Answer { id, outcome });
            }
            Message::Answer { id, outcome } => {
                if let Some(call) = self.forwarded.remove(&id) {
                    Store::answer(call, outcome, ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &Self::Durable {
        &self.values
    }
}

fn to_value(number: u64) -> Value {
    (number as i64).into()
}

/// Returns the response to a request, or `None` if its key is missing or has another value.
async fn ask(client: &Client<Store>, request: Request) -> Result<Option<Response>> {
    match client.try_call(request).await {
        Ok(response) => Ok(Some(response)),
        Err(rejection) if rejection.code.is_definite() => Ok(None),
        Err(rejection) => Err(rejection.text).or_unknown(),
    }
}

async fn read(client: &Client<Store>, key: u64) -> Result<Option<u64>> {
    match ask(client, Request::Read { key: to_value(key) }).await? {
        Some(Response::ReadOk { value }) => Ok(value.read().ok()),
        _ => Ok(None),
    }
}

fn add_clients(sim: &mut Sim<Store>) {
    sim.clients("app", 3, async |client| Ok(client))
        .step("read", async |client, step| {
            let key = step.random_below(KEY_COUNT);
            step.register(key).read(async || read(client, key).await).await.map(drop)
        })
        .step("write", async |client, step| {
            let key = step.random_below(KEY_COUNT);
            let write = async |value| {
                ask(client, Request::Write { key: to_value(key), value: to_value(value) }).await.map(drop)
            };
            step.register(key).write(write).await.map(drop)
        })
        .step("cas", async |client, step| {
            let key = step.random_below(KEY_COUNT);
            let Some(from) = step.register(key).read(async || read(client, key).await).await? else {
                return Ok(());
            };
            let swap = async |to| {
                let request = Request::Cas { key: to_value(key), from: to_value(from), to: to_value(to) };
                Ok(ask(client, request).await?.is_some())
            };
            step.register(key).compare_and_set(Some(from), swap).await.map(drop)
        });
}

/// Searches for a lost compare-and-set, and panics with its report.
pub(crate) fn search(style: Style) {
    if style == Style::Storms {
        let scenario = format!(
            r#"{{ "name": "store", "nodes": 3, "protocol": {{ "store": {{}} }}, "tolerates": 0,
                  "workload": {{ "lin-kv": {{}} }}, {FAULTS} }}"#
        );
        return storms::<Store>(&scenario).assert_pass_within(BUDGET);
    }

    let test = Test::new("store", move |sim: &mut Sim<Store>| {
        sim.scenario(&format!("{{ {FAULTS} }}")).nodes(3, ()).tolerates(0);
        if style == Style::Workload {
            sim.workload();
        } else {
            add_clients(sim);
        }
    });
    test.assert_pass_within(BUDGET);
}
