//! The judge of the workloads whose clients add values to a set and read it: broadcast and g-set. It knows no names of messages.

use super::deliveries::PropagationLog;
use super::set_figures::{self, Figures};
use super::set_full::{Add, Read, SetHistory, unacknowledged};
use super::{Entry, EntryOf, Judged, Outcome, RunContext, Verdict, Workload};
use crate::base::value::{Value, ValueList};

/// A workload whose clients add values to a set and read it.
pub(crate) trait SetWorkload: Workload {
    /// Returns the value that a request adds.
    fn added_value(request: &Self::Request) -> Option<&Value>;
    /// Returns the values that a response to a read shows.
    fn read_values(response: &Self::Response) -> Option<&ValueList>;
}

/// Judges a history. Figures that are not `requested` may be missing; `None` requests all.
pub(super) fn judge<W: SetWorkload>(
    history: &[EntryOf<W>],
    log: &PropagationLog,
    context: &RunContext<'_>,
    requested: Option<&[&str]>,
) -> Judged<Figures> {
    let (adds, reads) = adds_and_reads::<W>(history);
    let problems = unacknowledged::problems::<W>(history, &reads, log, context);
    set_figures::judge(&adds, &reads, log, context, requested).with_problems(problems)
}

/// Returns only the strict verdict.
pub(super) fn verdict<W: SetWorkload>(
    history: &[EntryOf<W>],
    log: &PropagationLog,
    context: &RunContext<'_>,
) -> Verdict {
    let (adds, reads) = adds_and_reads::<W>(history);
    if !unacknowledged::problems::<W>(history, &reads, log, context).is_empty() {
        return Verdict::Fail;
    }
    let strict = SetHistory::for_strict_rules(&adds, &reads).strict(context, |value| log.first_two(value));
    strict.verdict(adds.iter().filter(|add| add.acknowledged.is_some()).count() as u64)
}

/// Returns all adds, and the reads that succeeded.
fn adds_and_reads<W: SetWorkload>(history: &[EntryOf<W>]) -> (Vec<Add<'_>>, Vec<Read<'_>>) {
    let (mut adds, mut reads) = (Vec::new(), Vec::new());
    for entry in history {
        let Entry { node, phase, invoked, completed, .. } = *entry;
        let response = match &entry.outcome {
            Outcome::Ok(response) if W::answers(&entry.request, response) => Some(response),
            Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => None,
        };
        if let Some(value) = W::added_value(&entry.request) {
            adds.push(Add { value, node, invoked, acknowledged: response.map(|_| completed) });
        } else if let Some(values) = response.and_then(W::read_values) {
            reads.push(Read { node, phase, invoked, completed, values });
        }
    }
    (adds, reads)
}
