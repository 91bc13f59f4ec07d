//! A faulty node for the judge of counters: it expects more from a key-value service than the service
//! guarantees.
//!
//! All nodes share one sum in `seq-kv`. The correct node changes it with `cas`, and writes a new value before
//! it reads, because reads may be stale.

use std::collections::BTreeMap;

use rumormill::node::{Call, Context, Node, Rejection};
use rumormill::service::{Answer, Ask, Service};
use rumormill::workload::counter::{PnCounter, Request, Response};
use rumormill::{NodeId, Value};

use super::{Liar, Lie, Mistake};

/// Mistakes.
const READS_AT_ONCE: u8 = 1;
const WRITES_BLINDLY: u8 = 2;
const ANSWERS_EARLY: u8 = 3;
const ASKS_ANOTHER_STORE: u8 = 4;

pub(crate) struct FaultyServiceClient {
    lie: u8,
    /// The sum, as this node read it last.
    sum: i64,
    /// Distinguishes the values that a node writes before and after a restart.
    nonce: i64,
    pending: BTreeMap<u64, Step>,
    asked: u64,
}

/// The purpose of a request to the service.
pub(crate) enum Step {
    /// Replaces the sum by the sum plus the delta.
    Add(i64, Option<Call>),
    /// Reads the sum before the next attempt to add.
    Reread(i64, Option<Call>),
    /// Writes a new value before a read.
    WriteNew(Call),
    Read(Call),
}

impl FaultyServiceClient {
    /// Returns whether it changes the sum without `cas`. `lww-kv` needs a first value for `cas`.
    fn overwrites(&self) -> bool {
        self.lie == WRITES_BLINDLY || (self.lie == ASKS_ANOTHER_STORE && self.sum == 0)
    }

    fn ask(&mut self, step: Step, ctx: &mut Context<'_, Self>) {
        let key = Value::from(0);
        let question = self.asked;
        let ask = match &step {
            Step::Add(delta, _) if self.overwrites() => {
                Ask::Write { key, value: Value::from(self.sum + delta) }
            }
            Step::Add(delta, _) => {
                let [from, to] = [self.sum, self.sum + delta].map(Value::from);
                Ask::Cas { key, from, to, create: true }
            }
            Step::WriteNew(_) => {
                let new = Value::from_serialize(&(self.nonce, question)).unwrap();
                Ask::Write { key: Value::from(1 + i64::from(ctx.me().0)), value: new }
            }
            Step::Reread(..) | Step::Read(_) => Ask::Read { key },
        };

        self.pending.insert(question, step);
        self.asked += 1;
        let store = if self.lie == ASKS_ANOTHER_STORE { Service::LwwKv } else { Service::SeqKv };
        ctx.ask(store, question, ask);
    }
}

impl Node for FaultyServiceClient {
    type Config = Lie;
    type Workload = PnCounter;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(config: &Lie, (): (), ctx: &mut Context<'_, Self>) -> Self {
        let nonce = ctx.rng().below(1 << 53) as i64;
        FaultyServiceClient { lie: config.lie, sum: 0, nonce, pending: BTreeMap::new(), asked: 0 }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let step = match request {
            Request::Add { delta } if self.lie == ANSWERS_EARLY => {
                ctx.reply(call, Response::AddOk);
                Step::Add(delta, None)
            }
            Request::Add { delta } => Step::Add(delta, Some(call)),
            Request::Read if self.lie == READS_AT_ONCE => Step::Read(call),
            Request::Read => Step::WriteNew(call),
        };
        self.ask(step, ctx);
    }

    fn on_answer(&mut self, question: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        let sum = match &answer {
            Ok(Answer::Value(value)) => value.read().unwrap(),
            _ => 0,
        };
        match self.pending.remove(&question).unwrap() {
            Step::Add(_, call) if answer.is_ok() => {
                if let Some(call) = call {
                    ctx.reply(call, Response::AddOk);
                }
            }
            Step::Add(delta, call) => self.ask(Step::Reread(delta, call), ctx),
            Step::Reread(delta, call) => {
                self.sum = sum;
                self.ask(Step::Add(delta, call), ctx);
            }
            Step::WriteNew(call) => self.ask(Step::Read(call), ctx),
            Step::Read(call) => {
                self.sum = sum;
                ctx.reply(call, Response::ReadOk { value: sum });
            }
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

const WRONG_SUM: &[&str] = &["the acknowledged adds sum up to", "final reads disagree"];

impl Liar for FaultyServiceClient {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(READS_AT_ONCE, "expects fresh reads", WRONG_SUM),
        Mistake::new(WRITES_BLINDLY, "overwrites the adds of others", WRONG_SUM),
        Mistake::new(ANSWERS_EARLY, "answers before the service", WRONG_SUM),
        Mistake::new(ASKS_ANOTHER_STORE, "uses a service that loses concurrent writes", WRONG_SUM),
    ];
    const CAUGHT: usize = 20;
    const LOAD: &'static str = r#""rate": 20"#;
    /// Nodes crash while clients still add.
    const STORM: &'static str = r#"
        "nodes": 5, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } } },
        "faults": [
            { "at": "1s", "for": "50ms", "fault": { "crash": ["n1"] } },
            { "at": "2s", "for": "50ms", "fault": { "crash": ["n1", "n2"] } },
            { "at": "2999ms", "fault": { "crash": ["n0", "n1", "n2", "n3"] } }
        ],
        "settle": "5s""#;
}

test_liars!(FaultyServiceClient);
