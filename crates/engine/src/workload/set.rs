//! The judge of the workloads whose clients add values to a set and read it: broadcast and g-set.
//! It is generic over their requests.
//!
//! `deliveries` records how values spread.
//! `full` compares the adds with the reads, and `figures` makes the verdict and the figures from both.

use super::{
    Entry, EntryOf, Judged, Outcome, RunContext, RunFigures, Synopsis, Verdict, Workload, time_to_all,
};
use crate::base::value::{Value, ValueList};

pub mod deliveries;
pub mod figures;
pub mod full;
mod problems;

use deliveries::PropagationLog;
use figures::Figures;
use full::{Add, Read, unacknowledged};

/// A workload whose clients add values to a set and read it.
pub(crate) trait SetWorkload: Workload {
    /// Returns the value that a request adds.
    fn added_value(request: &Self::Request) -> Option<&Value>;
    /// Returns the values that a response to a read shows.
    fn read_values(response: &Self::Response) -> Option<&ValueList>;
}

/// Judges a history. Figures that are not in `requested_figures` may be skipped; `None` requests all.
pub(super) fn judge<W: SetWorkload>(
    history: &[EntryOf<W>],
    log: &PropagationLog,
    context: &RunContext<'_>,
    requested_figures: Option<&[&str]>,
) -> Judged<Figures> {
    let (adds, reads) = adds_and_reads::<W>(history);
    let problems = unacknowledged::problems(unacknowledged::find_values::<W>(history), &reads, log, context);
    figures::judge(&adds, &reads, log, context, requested_figures).with_problems(problems)
}

pub(super) fn synopsis(run: &RunFigures<'_>) -> Synopsis {
    Synopsis { maelstrom_goal: Some(("stable latency", "stable_latency")), ..time_to_all::synopsis(run) }
}

/// Returns the same strict verdict as `judge`, without computing figures.
pub(super) fn verdict<W: SetWorkload>(
    history: &[EntryOf<W>],
    log: &PropagationLog,
    context: &RunContext<'_>,
) -> Verdict {
    let (adds, reads) = adds_and_reads::<W>(history);
    // Values that were never acknowledged have rules of their own, which `figures::verdict` does not check.
    if !unacknowledged::problems(unacknowledged::find_values::<W>(history), &reads, log, context).is_empty() {
        return Verdict::Fail;
    }
    figures::verdict(&adds, &reads, log, context)
}

/// Returns all adds, and the reads that succeeded.
fn adds_and_reads<W: SetWorkload>(history: &[EntryOf<W>]) -> (Vec<Add<'_>>, Vec<Read<'_>>) {
    let mut adds = Vec::new();
    let mut reads = Vec::new();
    for operation in history {
        let Entry { node, phase, invoked, completed, .. } = *operation;
        let response = match &operation.outcome {
            Outcome::Ok(response) if W::answers(&operation.request, response) => Some(response),
            Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => None,
        };

        if let Some(value) = W::added_value(&operation.request) {
            adds.push(Add { value, node, invoked, acknowledged: response.map(|_| completed) });
        } else if let Some(values) = response.and_then(W::read_values) {
            reads.push(Read { node, phase, invoked, completed, values });
        }
    }
    (adds, reads)
}
