//! Counters: clients add numbers at any node, and every node must learn the sum (Maelstrom's g-counter and
//! pn-counter).
//!
//! The workload knows no protocol.
//! The judge checks whether the reads are possible; `counter/figures.rs` describes the rules.

use crate::base::id::Members;
use crate::base::rng::Key;
use crate::workload::load::Load;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::{
    EntryOf, Figure, Judged, Operation, ReadOrWrite, RunContext, RunFigures, Synopsis, Workload,
};

#[doc(hidden)]
pub mod figures;
#[doc(hidden)]
pub mod ledger;
mod load_reads;
#[doc(hidden)]
pub mod sums;

pub use figures::Figures;
use ledger::Ledger;
pub use rumormill_node::workload::counter::{
    Any, Counter, Deltas, Event, GCounter, Growing, PnCounter, Request, Response, Slot,
};

impl<D: Deltas> Workload for Counter<D> {
    const IS_IN_MAELSTROM: bool = true;
    const ERRORS_ARE_UNKNOWN: bool = true;
    const NAME: &'static str = D::NAME;
    const ABOUT: &'static str = D::ABOUT;
    const METRICS: &'static [Figure] = figures::METRICS;
    const ANNOUNCED: &'static [&'static str] = figures::ANNOUNCED;
    type Config = Load;
    type Witness = Ledger;
    type Figures = Figures;

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        // Like Maelstrom, draw a read or a delta from -5 to 4, and start over if the counter forbids the
        // delta. A g-counter forbids half of the deltas, so only one third of its requests are adds.
        load.draw(members, clients, key, |stream| {
            loop {
                if stream.below(2) != 0 {
                    return (Request::Read, ReadOrWrite::Reads);
                }

                let delta = stream.below(10) as i64 - 5;
                if D::allow(delta) {
                    return (Request::Add { delta }, ReadOrWrite::Changes);
                }
            }
        })
    }

    /// Returns a plan that adds 1 to the counter, or `None` if the run has no adds.
    fn recovery_plan(_: &Load, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        let has_adds = history.iter().any(|entry| matches!(entry.request, Request::Add { .. }));
        if !has_adds {
            return None;
        }

        Some(RecoveryPlan { write: Some(Box::new(|_| Request::Add { delta: 1 })), ..RecoveryPlan::default() })
    }

    fn final_request() -> Option<Request> {
        Some(Request::Read)
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        false
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        super::time_to_all::synopsis(run)
    }

    fn witness(members: &Members) -> Ledger {
        Ledger::new(members)
    }

    fn judge(history: &[EntryOf<Self>], ledger: &Ledger, run_context: &RunContext<'_>) -> Judged<Figures> {
        figures::judge(history, ledger, run_context)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::base::time::Span;

    fn draw_requests<D: Deltas>() -> Vec<Request> {
        let load = Load { rate: 100.0, time_limit: Span::from_secs(100), ..Load::default() };
        let operations = Counter::<D>::draw(&load, &Members::all(5), 5, Key::new(1, "load"));
        for operation in &operations {
            assert_eq!(operation.effect == ReadOrWrite::Reads, Counter::<D>::is_read(&operation.request));
        }
        operations.into_iter().map(|operation| operation.request).collect()
    }

    /// Counts how often each number is drawn.
    fn delta_counts<D: Deltas>() -> BTreeMap<i64, usize> {
        let mut counts = BTreeMap::new();
        for request in draw_requests::<D>() {
            if let Request::Add { delta } = request {
                *counts.entry(delta).or_default() += 1;
            }
        }
        counts
    }

    #[test]
    fn numbers_are_drawn_evenly_within_maelstroms_bounds() {
        let growing = delta_counts::<Growing>();
        let any = delta_counts::<Any>();
        assert_eq!(growing.keys().copied().collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
        assert!(growing.values().all(|count| (590..740).contains(count)), "{growing:?}");
        assert_eq!(any.keys().copied().collect::<Vec<_>>(), (-5..=4).collect::<Vec<_>>());
        assert!(any.values().all(|count| (420..580).contains(count)), "{any:?}");
        assert!(growing.keys().all(|delta| Growing::allow(*delta)) && !Growing::allow(-1) && Any::allow(-1));
    }

    #[test]
    fn adds_and_reads_are_drawn_in_maelstroms_proportions() {
        let read_share = |requests: Vec<Request>| {
            let reads = requests.iter().filter(|request| **request == Request::Read).count();
            reads as f64 / requests.len() as f64
        };
        let growing = read_share(draw_requests::<Growing>());
        let any = read_share(draw_requests::<Any>());
        // For the counter that only grows, negative adds were skipped.
        assert!((0.48..0.52).contains(&any) && (0.64..0.69).contains(&growing), "{any} and {growing}");
    }

    #[test]
    fn names_are_maelstroms() {
        assert_eq!((GCounter::NAME, PnCounter::NAME), ("g-counter", "pn-counter"));
        let names = [Request::Add { delta: 1 }, Request::Read].map(|request| PnCounter::function(&request));
        assert_eq!(names, ["add", "read"]);
        assert_eq!(PnCounter::final_request(), Some(Request::Read));
        let text = |response| serde_json::to_string(&response).unwrap();
        assert_eq!(text(Response::ReadOk { value: -3 }), r#"{"read_ok":{"value":-3}}"#);
        assert_eq!(text(Response::AddOk), r#""add_ok""#);
    }
}
