//! Adds drawn requests after the last step of a saved failure.
//!
//! A failure that an invariant has found may need no successful request, so shrinking may have left none.
//! The judge then has no verdict on the fixed node.

use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::fault::FaultKind;

use super::pauses::extend_storm;
use crate::explicit::explicit;
use crate::protocol::Protocol;
use crate::shrink::times::storm_end;
use crate::shrink::without_faults;
use crate::walks::size::set_rate;

/// How long the added load lasts, in seconds. It outlasts a slow election.
const SECONDS: u64 = 60;

/// The most requests that are added.
const MAX_REQUESTS: usize = 120;

/// Returns the scenario whose load goes on after its faults, or `None` if its workload has no time limit.
pub(super) fn append(protocol: &dyn Protocol, saved: &Scenario) -> Option<Scenario> {
    let end = storm_end(saved)?;
    let mut longer = saved.clone();
    for fault in
        longer.faults.iter_mut().filter(|fault| fault.at < end && !matches!(fault.fault, FaultKind::Join(_)))
    {
        fault.lasts.get_or_insert(end.since(fault.at));
    }
    extend_storm(&mut longer, |end| end + Span::from_secs(SECONDS));

    let mut calm = Scenario { operations: None, ..without_faults(&longer) };
    set_rate(&mut calm, MAX_REQUESTS as f64 / SECONDS as f64);
    let mut drawn = explicit(protocol, &calm).operations?;
    // The judge may need each value to be sent only once.
    let sent: Vec<_> = saved.operations.iter().flatten().map(parse_request).collect();
    drawn.retain(|operation| operation.at > end && !sent.contains(&parse_request(operation)));
    drawn.truncate(MAX_REQUESTS);

    longer.operations.get_or_insert_default().extend(drawn);
    Some(longer)
}

/// Returns the request in a form that does not depend on the layout of its text.
fn parse_request(operation: &ExplicitOperation) -> Option<serde_json::Value> {
    serde_json::from_str(&operation.request.0).ok()
}
