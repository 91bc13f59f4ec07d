//! The requests with which a workload finds out whether a cluster has recovered from its faults.
//!
//! This module does not know when they are sent, to which nodes, or how often.

use super::{Citation, Entry, EntryOf, Problem, Workload};
use crate::base::hash::IndexMap;
use crate::base::value::Value;

/// Maximum number of types of requests that are repeated.
const MAX_DUPLICATES: usize = 8;

/// The requests that check a cluster after a run.
/// The default has none, so only the readiness of servers is checked.
#[expect(missing_debug_implementations, reason = "it holds a closure")]
pub struct RecoveryPlan<Q, A> {
    /// Requests for every node, which together read all that clients have written.
    /// Empty if the final request has done that.
    pub(crate) reads: Vec<Q>,
    /// Returns the write for the attempt with this number.
    /// An earlier attempt may have taken effect, so its value is not used again.
    pub(crate) write: Option<Box<dyn Fn(i64) -> Q>>,
    /// The request that reads what `write` has written.
    pub(crate) read_back: Option<Q>,
    /// Requests of the load, for a workload that can make no others. A node must answer one of them.
    pub(crate) duplicates: Vec<Q>,
    /// Whether all nodes of a correct cluster may refuse these requests, so that only silence is a failure.
    pub(crate) may_be_refused: bool,
    /// Only for a judge that accepts stale reads.
    /// The reads are repeated for as long as this finds a write that they lack.
    pub(crate) find_lost_write: Option<LossFinder<Q, A>>,
    /// Whether the verdict rests on these requests, so that the run has none if the judge gives up on them.
    pub(crate) needs_verdict: bool,
    /// Whether the events that follow the write are judged, if the nodes emit any.
    /// The write is repeated for as long as the judge waits for an event.
    pub(crate) is_judged_by_events: bool,
}

/// Returns a problem if no final read of the history shows a write that was acknowledged before.
pub(crate) type LossFinder<Q, A> = fn(&[Entry<Q, A>]) -> Option<(Problem, Citation)>;

impl<Q, A> Default for RecoveryPlan<Q, A> {
    fn default() -> RecoveryPlan<Q, A> {
        RecoveryPlan {
            reads: Vec::new(),
            write: None,
            read_back: None,
            duplicates: Vec::new(),
            may_be_refused: false,
            find_lost_write: None,
            needs_verdict: false,
            is_judged_by_events: false,
        }
    }
}

impl<Q: 'static, A> RecoveryPlan<Q, A> {
    /// Returns a plan that sends one request to every node.
    pub(super) fn asking(request: Q) -> RecoveryPlan<Q, A> {
        RecoveryPlan { reads: vec![request], ..RecoveryPlan::default() }
    }

    /// Returns a plan with a write that all nodes may refuse.
    pub(super) fn offering(write: impl Fn(i64) -> Q + 'static) -> RecoveryPlan<Q, A> {
        RecoveryPlan { write: Some(Box::new(write)), may_be_refused: true, ..RecoveryPlan::default() }
    }

    /// Returns a plan that writes a new number in each attempt, starting above all `written` values.
    /// `to_request` makes the request that writes a value. If `written` is empty, the plan has no write
    /// either.
    pub(super) fn writing<'a>(
        written: impl Iterator<Item = &'a Value>,
        to_request: impl Fn(Value) -> Q + 'static,
    ) -> RecoveryPlan<Q, A> {
        let Some(highest) = written.map(to_leading_number).max() else { return RecoveryPlan::default() };
        let write = move |attempt| to_request(Value::from(i64::from(highest) + 1 + attempt));
        RecoveryPlan { write: Some(Box::new(write)), ..RecoveryPlan::default() }
    }
}

/// Plans to repeat the last request of each type, beginning with the reads. A node may ignore older ones.
/// Returns `None` if a final request has shown which nodes are alive, or if nodes may have left on request.
pub(super) fn plan_duplicates<W: Workload + ?Sized>(
    history: &[EntryOf<W>],
) -> Option<RecoveryPlan<W::Request, W::Response>> {
    if W::final_request().is_some() || history.iter().any(|entry| W::is_about_its_node(&entry.request)) {
        return None;
    }

    let mut by_type = IndexMap::default();
    for entry in history.iter().rev() {
        by_type.entry(W::function(&entry.request)).or_insert(&entry.request);
    }

    let mut duplicates: Vec<_> = by_type.into_values().cloned().collect();
    duplicates.truncate(MAX_DUPLICATES);
    duplicates.sort_by_key(|request| !W::is_read(request));
    Some(RecoveryPlan { duplicates, may_be_refused: true, ..RecoveryPlan::default() })
}

/// Returns the number with which a value begins, or 0 if there is none that fits into a `u32`.
/// If the load sets a `size`, external programs get each value as a string that begins with its number.
fn to_leading_number(value: &Value) -> u32 {
    if let Some(number) = value.as_index() {
        return u32::try_from(number).unwrap_or(0);
    }
    let text = value.text();
    let digits = text.trim_start_matches('"').split(|c: char| !c.is_ascii_digit()).next();
    digits.and_then(|digits| digits.parse().ok()).unwrap_or(0)
}
