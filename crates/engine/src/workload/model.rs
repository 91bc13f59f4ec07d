//! Clients send the requests of your own [`Model`], and the cluster must answer like one copy of it.
//!
//! A node says `type Workload = Linearizable<MyModel>`. The checker is that of [`lin_kv`](super::lin_kv).
//! `docs/guides/models.md` has a complete example.

use super::lin_kv::LinKv;
use super::load::Load;
use super::recovery::{RecoveryPlan, RequestType, list_latest_requests};
use super::{
    EntryOf, FaultClass, Figure, Judged, Operation, ReadOrWrite, RunContext, RunFigures, Synopsis, Workload,
};
use crate::base::hash::{IndexSet, hash_of};
use crate::base::id::Members;
use crate::base::rng::Key;
use crate::base::value::Value;
use crate::node::wire::check_round_trip;

mod judge;
mod machine;
mod violation;

pub use rumormill_node::workload::model::{Linearizable, Model};

/// Number of requests that are drawn to find out what a model's requests look like.
const SAMPLE_SIZE: usize = 100;
/// Maximum number of different reads in the check of recovery.
const MAX_RECOVERY_READS: usize = 16;

impl<M: Model> Workload for Linearizable<M> {
    const NAME: &'static str = M::NAME;
    const ABOUT: &'static str =
        "clients send the requests of a model; the cluster must answer like one copy of it";
    const METRICS: &'static [Figure] = judge::METRICS;
    const SURVIVES: &'static [FaultClass] = LinKv::SURVIVES;
    type Config = Load;
    type Witness = ();
    type Figures = ();

    fn problem(load: &Load) -> Option<(&'static str, String)> {
        // A request that has no JSON body could not be written to a scenario, and so not be shrunk.
        let unwritable = draw_sample::<M>(0).find_map(|request| check_round_trip(&request).err());
        if let Some(error) = load.validation_error() {
            return Some(error);
        }
        unwritable.map(|error| ("requests", error.to_string()))
    }

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<M::Request>> {
        load.draw(members, clients, key, |rng| {
            let request = M::draw(rng);
            let effect = if M::is_read(&request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
            (request, effect)
        })
    }

    /// Plans some reads and, if the history has an update, a new update.
    /// The first of the reads also serves to read that update back. Each type of request follows, unless it
    /// is the only one that reads, or the only one that updates.
    fn recovery_plan(_: &Load, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<M::Request, M::Response>> {
        let mut plan = RecoveryPlan {
            reads: recovery_reads::<M>(history),
            needs_verdict: true,
            ..RecoveryPlan::default()
        };

        // Each attempt draws some random requests, and sends the first update among them. If all are reads,
        // it repeats the first update of the history.
        if let Some(entry) = history.iter().find(|entry| !M::is_read(&entry.request)) {
            let known = entry.request.clone();
            plan.write = Some(Box::new(move |attempt| {
                let drawn = draw_sample::<M>(attempt as u64).find(|request| !M::is_read(request));
                drawn.unwrap_or_else(|| known.clone())
            }));
            plan.read_back = plan.reads.first().cloned();
        }

        let latest = list_latest_requests::<Self>(history);
        let all: Vec<_> = latest.values().copied().cloned().chain(draw_sample::<M>(0)).collect();
        for (name, request) in latest {
            let is_other_type_with_same_effect =
                |other| M::is_read(other) == M::is_read(request) && Self::function(other) != name;
            if all.iter().any(is_other_type_with_same_effect) {
                plan.further_types.push(to_request_type::<M>(name, request.clone()));
            }
        }
        Some(plan)
    }

    fn is_read(request: &M::Request) -> bool {
        M::is_read(request)
    }

    /// Only the model says which response is right.
    fn answers(_: &M::Request, _: &M::Response) -> bool {
        true
    }

    fn keys(request: &M::Request) -> Vec<Value> {
        M::key(request).into_iter().collect()
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        true
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        LinKv::synopsis(run)
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<Self>], (): &(), context: &RunContext<'_>) -> Judged<()> {
        let entries: Vec<_> = history.iter().map(machine::ModelEntry::new::<M>).collect();
        judge::judge(&entries, machine::start::<M>, context)
    }
}

/// Returns up to `MAX_RECOVERY_READS` distinct read requests for the check of recovery.
/// The latest reads of the history come first, and drawn ones fill the rest.
fn recovery_reads<M: Model>(history: &[EntryOf<Linearizable<M>>]) -> Vec<M::Request> {
    let latest_first = history.iter().rev().map(|entry| entry.request.clone());
    let mut seen = IndexSet::default();
    let mut reads = Vec::new();
    for request in latest_first.chain(draw_sample::<M>(0)) {
        if M::is_read(&request) && seen.insert(hash_of(&request)) {
            reads.push(request);
        }
        if reads.len() == MAX_RECOVERY_READS {
            break;
        }
    }
    reads
}

/// Returns a type for which each attempt draws a request, or else repeats the `known` one.
fn to_request_type<M: Model>(name: &'static str, known: M::Request) -> RequestType<M::Request, M::Response> {
    let has_type = move |request: &M::Request| Linearizable::<M>::function(request) == name;
    let draw = move |attempt: i64| draw_sample::<M>(attempt as u64).find(has_type);
    RequestType {
        name,
        to_request: Box::new(move |_, attempt| draw(attempt).unwrap_or_else(|| known.clone())),
    }
}

/// Draws requests that depend only on `number`.
fn draw_sample<M: Model>(number: u64) -> impl Iterator<Item = M::Request> {
    let mut stream = Key::new(number, "sample").stream();
    (0..SAMPLE_SIZE).map(move |_| M::draw(&mut stream))
}
