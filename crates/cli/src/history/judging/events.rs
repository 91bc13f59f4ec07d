//! The operations of a history as the events of a run, so that the observers of runs can draw them.

use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::{Entry, Evidence, Outcome, ReadOrWrite, Reason, Workload};
use rumormill_node::base::hash::IndexSet;

use crate::history::requests::Translation;

/// Maximum number of operations that are drawn, besides those of the evidence.
const MAX_DRAWN_OPERATIONS: usize = 20_000;

/// Operations without the types of their workload.
pub(super) trait Replay {
    fn replay(&self, observer: &mut dyn Observer);
}

/// Returns the operations to draw: of a long history the cited ones and the last before the violation, or
/// else the first ones.
pub(super) fn select<W: Workload>(operations: Translation<W>, evidence: Option<&Evidence>) -> Translation<W> {
    let mut end = 0;
    let mut cited = IndexSet::default();
    if let Some(evidence) = evidence {
        end = operations.entries.partition_point(|entry| entry.invoked.at <= evidence.certain_at);
        let of_proof = evidence.proof.iter().flat_map(|proof| proof.operations());
        cited.extend(evidence.operations.iter().chain(of_proof).map(|operation| operation.index));
    }

    let start = end.saturating_sub(MAX_DRAWN_OPERATIONS);
    let mut drawn = Translation::default();
    for (position, (entry, number, key)) in operations.into_rows().enumerate() {
        if (start..start + MAX_DRAWN_OPERATIONS).contains(&position) || cited.contains(&number) {
            drawn.push(entry, number, key);
        }
    }
    drawn
}

impl<W: Workload> Replay for Translation<W> {
    fn replay(&self, observer: &mut dyn Observer) {
        let mut events = Vec::new();
        for (position, entry) in self.entries.iter().enumerate() {
            events.extend([(entry.invoked, position), (entry.completed, position)]);
        }

        events.sort_unstable();
        for (now, position) in events {
            let Entry { client, node, ref request, ref outcome, invoked, .. } = self.entries[position];
            let number = self.numbers[position];
            let event = match outcome {
                _ if now == invoked => {
                    let access = if W::is_read(request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
                    observer.see(now.at, &TraceEvent::Invoke(number, client, node, request, access));
                    TraceEvent::Request(number, client, node)
                }
                Outcome::Open => continue,
                Outcome::Ok(response) => TraceEvent::Response(number, client, node, Ok(response)),
                Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                    TraceEvent::Response(number, client, node, Err(error))
                }
                Outcome::Fail(_) | Outcome::Info(_) => TraceEvent::TimedOut(number, client, node),
            };

            observer.see(now.at, &event);
        }
    }
}
