//! A linearizable key-value store: clients read, write, and compare-and-set keys at any node, and every key
//! must behave as one shared register (Maelstrom's lin-kv workload).
//!
//! The workload knows no protocol. Each key is judged separately, because linearizability is compositional
//! (Herlihy and Wing, 1990): see crates/engine/src/workload/lin_kv/figures.rs.

use crate::base::hash::IndexSet;
use crate::base::id::Members;
use crate::base::rng::Key;
use crate::base::value::Value;
use crate::workload::load::Load;
use crate::workload::recovery::{RecoveryPlan, RequestType, find_unused_number};
use crate::workload::{
    EntryOf, FaultClass, Figure, Judged, Operation, Outcome, ReadOrWrite, RunContext, RunFigures, Synopsis,
    Workload,
};

mod counterexample;
mod descriptions;
mod excerpt;
mod figures;
mod groups;
mod keys;
mod proof;
pub(super) mod register;

pub use figures::Figures;
pub use rumormill_node::workload::lin_kv::{Event, LinKv, Request, Response};

impl Workload for LinKv {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = "lin-kv";
    const ABOUT: &'static str =
        "clients read, write, and compare-and-set keys; each key must behave like one shared register";
    const METRICS: &'static [Figure] = figures::METRICS;
    /// All classes of faults except lost disks. A node that has lost its disk has forgotten its votes, so it
    /// could vote for two conflicting values. It could notice the loss only by asking other nodes, which may
    /// be unreachable.
    const SURVIVES: &'static [FaultClass] = &[
        FaultClass::Partition,
        FaultClass::Crash,
        FaultClass::Pause,
        FaultClass::Flaky,
        FaultClass::Slow,
        FaultClass::Skew,
        FaultClass::Kill,
        FaultClass::Suspend,
    ];
    type Config = Load;
    type Witness = ();
    type Figures = Figures;

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        groups::draw(load, members, clients, key)
    }

    /// Plans to read every key, and to write a new value to the key of the last request and read it back.
    /// A `cas` follows if the load had one. Returns `None` if the history is empty.
    fn recovery_plan(_: &Load, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        let keys: IndexSet<&Value> = history.iter().map(|entry| entry.request.key()).collect();
        let written = history.iter().filter_map(|entry| match &entry.request {
            Request::Write { value, .. } | Request::Cas { to: value, .. } => Some(value),
            Request::Read { .. } => None,
        });

        let key = history.last()?.request.key().clone();
        let has_cas = history.iter().any(|entry| matches!(entry.request, Request::Cas { .. }));
        let mut further_types = Vec::new();
        if has_cas && let Some(first_number) = find_unused_number(written.clone()) {
            let key = key.clone();
            further_types.push(RequestType {
                name: "cas",
                to_request: Box::new(move |history, attempt| to_cas(history, &key, first_number + attempt)),
            });
        }

        Some(RecoveryPlan {
            reads: keys.into_iter().map(|key| Request::Read { key: key.clone() }).collect(),
            read_back: Some(Request::Read { key: key.clone() }),
            further_types,
            needs_verdict: true,
            ..RecoveryPlan::writing(written, move |value| Request::Write { key: key.clone(), value })
        })
    }

    fn is_read(request: &Request) -> bool {
        match request {
            Request::Read { .. } => true,
            Request::Write { .. } | Request::Cas { .. } => false,
        }
    }

    fn keys(request: &Request) -> Vec<Value> {
        vec![request.key().clone()]
    }

    fn describe_request(request: &Request) -> Option<String> {
        let text = Value::to_short_text;
        Some(match request {
            Request::Read { key } => format!("read key {}", text(key)),
            Request::Write { key, value } => format!("write key {} = {}", text(key), text(value)),
            Request::Cas { key, from, to } => {
                format!("cas key {} from {} to {}", text(key), text(from), text(to))
            }
        })
    }

    fn describe_response(response: &Response) -> Option<String> {
        if let Response::ReadOk { value } = response { Some(value.to_short_text()) } else { None }
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        true
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let durations = Some(("time to answer", "time_to_answer"));
        Synopsis { durations, ..Synopsis::new(run.describe_answers("linearizable")) }
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<LinKv>], (): &(), run_context: &RunContext<'_>) -> Judged<Figures> {
        figures::judge(history, run_context)
    }
}

/// Returns a `cas` from the last acknowledged value of a key, so that it probably has to write.
fn to_cas(history: &[EntryOf<LinKv>], key: &Value, number: i64) -> Request {
    let successes = history.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    let last_value = successes.rev().find_map(|entry| match &entry.request {
        Request::Write { value, .. } | Request::Cas { to: value, .. } if entry.request.key() == key => {
            Some(value)
        }
        Request::Write { .. } | Request::Cas { .. } | Request::Read { .. } => None,
    });

    let to = Value::from(number);
    Request::Cas { key: key.clone(), from: last_value.unwrap_or(&to).clone(), to }
}
