//! Adds drawn requests after the last step of a saved failure.
//!
//! A failure that an invariant has found may need no successful request, so shrinking may have left none.
//! The judge then has no verdict on the fixed node.

use super::pauses::{extend_storm, find_storm_end};
use crate::base::time::Span;
use crate::run::shrink::without_faults;
use crate::run::{Protocol, explicit};
use crate::scenario::Scenario;
use crate::sim::fault::FaultKind;

/// How long the added load lasts.
const LENGTH: Span = Span::from_secs(5);

/// Returns the scenario whose load goes on after its faults, or `None` if its workload has no time limit.
pub(super) fn append(protocol: &dyn Protocol, saved: &Scenario) -> Option<Scenario> {
    let end = find_storm_end(saved)?;
    let mut longer = saved.clone();
    for fault in
        longer.faults.iter_mut().filter(|fault| fault.at < end && !matches!(fault.fault, FaultKind::Join(_)))
    {
        fault.lasts.get_or_insert(end.since(fault.at));
    }
    extend_storm(&mut longer, |end| end + LENGTH);

    let drawn = explicit(protocol, &Scenario { operations: None, ..without_faults(&longer) }).operations?;
    longer
        .operations
        .get_or_insert_default()
        .extend(drawn.into_iter().filter(|operation| operation.at > end));
    Some(longer)
}
