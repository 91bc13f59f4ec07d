//! Transactions: clients read and write several keys in one step, and all transactions must fit into one
//! order (Maelstrom's txn-list-append and txn-rw-register).
//!
//! The two workloads differ in what a key holds, and in what a read of the key reveals about earlier writes:
//! see [`step::Store`]. The judge is our own, after Adya ("Weak Consistency", 1999) and Elle (Kingsbury and
//! Alvaro, VLDB 2020). It knows no protocol.

use std::marker::PhantomData;

use serde::{Deserialize, Deserializer, Serialize};

use crate::base::id::Members;
use crate::base::rng::Key;
use crate::base::text::format_count;
use crate::base::value::Value;
use crate::node::Interface;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::{
    EntryOf, Figure, Judged, Operation, ReadOrWrite, RunContext, RunFigures, Synopsis, Workload,
};

pub mod append;
mod citations;
pub mod config;
mod constraints;
mod cycle;
mod draw;
#[doc(hidden)]
pub mod evidence;
mod findings;
mod graph;
#[doc(hidden)]
pub mod history;
mod judge;
#[doc(hidden)]
pub mod kind;
pub mod model;
mod ordered_graph;
mod recovery;
mod refutation;
pub mod register;
#[doc(hidden)]
pub mod results;
mod search;
#[doc(hidden)]
pub mod serial;
mod sessions;
pub mod step;
mod version_times;

use config::Config;
use draw::TxnKeyPool;
use results::Figures;
use step::{Step, Store};

/// A transaction workload. `S` is the type of data under each key: lists or registers.
#[derive(Clone, Copy, Debug)]
pub struct Txn<S>(PhantomData<fn() -> S>);

/// The workload txn-list-append: each key holds a list, to which writes append.
pub type ListAppend = Txn<append::Lists>;

/// The workload txn-rw-register: each key holds one value, which writes replace.
pub type RwRegister = Txn<register::Registers>;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", bound = "")]
pub enum Request<S: Store> {
    /// Execute all steps atomically.
    Txn {
        /// The steps in order.
        #[serde(deserialize_with = "deserialize_steps")]
        txn: Vec<Step<S>>,
    },
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", bound = "")]
pub enum Response<S: Store> {
    /// The transaction is committed.
    TxnOk {
        /// The steps of the request, with the results of the reads.
        #[serde(deserialize_with = "deserialize_steps")]
        txn: Vec<Step<S>>,
    },
}

/// Deserializes a list of steps. Accepts `null` for an empty list, as Maelstrom does.
fn deserialize_steps<'de, S: Store, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Step<S>>, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Nodes emit no events.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Event {}

impl<S: Store> Interface for Txn<S> {
    type Request = Request<S>;
    type Response = Response<S>;
    type Event = Event;
}

impl<S: Store> Workload for Txn<S> {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = S::NAME;
    const ABOUT: &'static str = S::ABOUT;
    const METRICS: &'static [Figure] = judge::METRICS;
    type Config = Config;
    type Witness = ();
    type Figures = Figures<S>;

    fn problem(config: &Config) -> Option<(&'static str, String)> {
        config.validation_error()
    }

    fn draw(config: &Config, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request<S>>> {
        let mut keys = TxnKeyPool::new(config);
        // Even a read-only transaction counts as a write, so that its outcome after a timeout is unknown, as
        // in Maelstrom.
        let draw_request =
            |stream: &mut _| (Request::Txn { txn: keys.draw_txn(stream) }, ReadOrWrite::Changes);
        config.load.draw(members, clients, key, draw_request)
    }

    fn recovery_plan(
        config: &Config,
        history: &[EntryOf<Self>],
    ) -> Option<RecoveryPlan<Request<S>, Response<S>>> {
        Some(recovery::plan(config, history))
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        true
    }

    fn keys(Request::Txn { txn }: &Request<S>) -> Vec<Value> {
        txn.iter().map(|step| step.key().clone()).collect()
    }

    fn describe_request(Request::Txn { txn }: &Request<S>) -> Option<String> {
        let mut steps = Vec::new();
        for step in txn {
            match step {
                Step::Read { key, .. } => steps.push(format!("r {key}")),
                Step::Write { .. } => steps.push(step.to_string()),
            }
        }
        Some(format!("txn {}", steps.join("; ")))
    }

    fn describe_response(Response::TxnOk { txn }: &Response<S>) -> Option<String> {
        let reads: Vec<String> =
            txn.iter().filter(|step| matches!(step, Step::Read { .. })).map(Step::to_string).collect();
        Some(if reads.is_empty() { "ok".to_owned() } else { reads.join("; ") })
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let whole =
            format!("There is no forbidden anomaly in {}", format_count(run.succeeded, "transaction"));
        let sentence = run.describe_requests(whole, "there is no forbidden anomaly");
        Synopsis {
            durations: Some(("time to answer", "time_to_answer")),
            has_steps: true,
            ..Synopsis::new(sentence)
        }
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<Self>], (): &(), run_context: &RunContext<'_>) -> Judged<Figures<S>> {
        judge::judge(&Config::default(), history, run_context)
    }

    fn judge_by(
        config: &Config,
        history: &[EntryOf<Self>],
        (): &(),
        run_context: &RunContext<'_>,
    ) -> Judged<Figures<S>> {
        judge::judge(config, history, run_context)
    }
}

#[cfg(test)]
mod tests;
