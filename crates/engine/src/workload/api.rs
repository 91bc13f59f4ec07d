//! The requests of an [`Api`] as a workload, so that a `Cluster` or a scenario can list them. It draws none,
//! and knows no right response.

use rumormill_node::node::{Api, Data};

use super::load::Load;
use super::recovery::RecoveryPlan;
use super::{EntryOf, Judged, Operation, Outcome, RunContext, Verdict, Workload};
use crate::base::id::Members;
use crate::base::rng::Key;

impl<Request: Data, Response: Data> Workload for Api<Request, Response> {
    const NAME: &'static str = "api";
    const ABOUT: &'static str = "clients send only the listed requests; invariants and panics fail a run";

    type Config = Load;
    type Witness = ();
    type Figures = ();

    fn draw(_: &Load, _: &Members, _: u32, _: Key) -> Vec<Operation<Request>> {
        Vec::new()
    }

    fn recovery_plan(_: &Load, _: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        None
    }

    fn answers(_: &Request, _: &Response) -> bool {
        true
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<Self>], (): &(), _: &RunContext<'_>) -> Judged<()> {
        let judged = Judged::new(Vec::new());
        if history.iter().any(|entry| matches!(entry.outcome, Outcome::Ok(_))) {
            judged.with_omission(Some("the responses, because an `Api` has no judge".to_owned()))
        } else {
            Judged { strict: Verdict::Unknown, maelstrom: Verdict::Unknown, ..judged }
        }
    }
}
