//! The requests with which a workload finds out whether a cluster has recovered from its faults.
//!
//! This module does not know when they are sent, to which nodes, or how often.
//!
//! | workload | reads | write | further types, if the load had them |
//! |---|---|---|---|
//! | `lin-kv` | each key | a new value, which is then read | `cas` |
//! | `txn-list-append`, `txn-rw-register` | each key | a new value, which is then read | |
//! | `broadcast`, `g-set`, counters, `convergence` | the final request | a new value | |
//! | `kafka` | the final request | a new message | `commit_offsets`, `list_committed_offsets` |
//! | `membership`, `command`, `requests` | the final requests | | |
//! | a model | up to 16 different reads | one update | each variant of its requests, up to 32 |
//! | `replicated-log` | | a new value, which every node must then commit | |
//! | `channel` | | a new message | |
//! | `echo`, `unique-ids` | one request | | |
//! | a user's own | its final request, if it has one | | earlier requests |

use super::{Citation, Entry, EntryOf, Outcome, Phase, Problem, Reason, Workload};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::node::ErrorCode;

/// Maximum number of types of requests that are checked one by one.
const MAX_TYPES: usize = 32;

/// The requests that check a cluster after a run.
/// The default has none, so only the readiness of servers is checked.
#[expect(missing_debug_implementations, reason = "it holds a closure")]
pub struct RecoveryPlan<Q, A> {
    /// Requests for every node, which together read all that clients have written.
    /// Empty if the final request has done that.
    pub reads: Vec<Q>,
    /// Returns the write for the attempt with this number.
    /// An earlier attempt may have taken effect, so its value is not used again.
    pub write: Option<Box<dyn Fn(i64) -> Q>>,
    /// The request that reads what `write` has written.
    pub read_back: Option<Q>,
    /// The types of requests that the load has sent, and that the reads and the write may not include.
    pub further_types: Vec<RequestType<Q, A>>,
    /// Whether those repeat requests of the load, which a correct node need not survive.
    pub has_duplicates: bool,
    /// Whether all nodes of a correct cluster may refuse these requests. Only the comparison with a new
    /// cluster then shows whether they should serve.
    pub may_be_refused: bool,
    /// Only for a judge that accepts stale reads.
    /// The reads are repeated for as long as this finds a write that they lack.
    pub find_lost_write: Option<LossFinder<Q, A>>,
    /// Whether the verdict rests on these requests, so that the run has none if the judge gives up on them.
    pub needs_verdict: bool,
    /// Whether the events that follow the write are judged, if the nodes emit any.
    /// The write is repeated for as long as the judge waits for an event.
    pub is_judged_by_events: bool,
}

/// Returns a write that was sent from this time on and acknowledged, if no final read of the history shows
/// it.
pub(crate) type LossFinder<Q, A> = fn(&[Entry<Q, A>], Time) -> Option<LostWrite>;

/// Returns the request that follows a history. The number is new in each attempt, as for a write.
type RequestMaker<Q, A> = Box<dyn Fn(&[Entry<Q, A>], i64) -> Q>;

/// An acknowledged write that no node shows.
pub struct LostWrite {
    /// The node that has acknowledged it.
    pub node: NodeId,
    pub problem: Problem,
    pub citation: Citation,
}

/// A type of request that a cluster must serve in the end, if a new one does.
pub struct RequestType<Q, A> {
    /// As [`Workload::function`] returns it.
    pub name: &'static str,
    pub to_request: RequestMaker<Q, A>,
}

impl<Q: Clone + 'static, A> RequestType<Q, A> {
    /// Returns a type for which each attempt sends this request.
    pub(super) fn repeating(name: &'static str, request: Q) -> RequestType<Q, A> {
        RequestType { name, to_request: Box::new(move |_, _| request.clone()) }
    }
}

impl<Q, A> Default for RecoveryPlan<Q, A> {
    fn default() -> RecoveryPlan<Q, A> {
        RecoveryPlan {
            reads: Vec::new(),
            write: None,
            read_back: None,
            further_types: Vec::new(),
            has_duplicates: false,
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
        let Some(first) = find_unused_number(written) else { return RecoveryPlan::default() };
        let write = move |attempt| to_request(Value::from(first + attempt));
        RecoveryPlan { write: Some(Box::new(write)), ..RecoveryPlan::default() }
    }
}

/// Returns the latest request of each type.
pub(super) fn list_latest_requests<W: Workload + ?Sized>(
    history: &[EntryOf<W>],
) -> IndexMap<&'static str, &W::Request> {
    let mut by_type = IndexMap::default();
    for entry in history.iter().rev() {
        by_type.entry(W::function(&entry.request)).or_insert(&entry.request);
    }
    by_type.truncate(MAX_TYPES);
    by_type
}

/// Plans to repeat the last request of each type, beginning with the reads. A node may ignore older ones.
/// Returns `None` if there is none to repeat. A request to leave is not repeated.
///
/// A final request shows which nodes are alive. A duplicate is then risked only for a type whose last request
/// some node has left unanswered, or has refused.
pub(super) fn plan_duplicates<W: Workload + ?Sized>(
    history: &[EntryOf<W>],
) -> Option<RecoveryPlan<W::Request, W::Response>> {
    let mut latest = list_latest_requests::<W>(history);
    latest.retain(|_, request| !W::is_about_its_node(request));
    if let Some(final_request) = W::final_request() {
        let unserved = list_unserved_types::<W>(history);
        latest.retain(|name, _| *name != W::function(&final_request) && unserved.contains(name));
    }
    if latest.is_empty() {
        return None;
    }

    latest.sort_by_cached_key(|_, request| !W::is_read(request));

    let to_type = |(name, request): (_, &W::Request)| RequestType::repeating(name, request.clone());
    Some(RecoveryPlan {
        further_types: latest.into_iter().map(to_type).collect(),
        has_duplicates: true,
        may_be_refused: true,
        ..RecoveryPlan::default()
    })
}

/// Returns the types of the load of which some node has not served the last request that it got.
fn list_unserved_types<W: Workload + ?Sized>(history: &[EntryOf<W>]) -> Vec<&'static str> {
    let mut last_outcomes = IndexMap::default();
    for entry in history.iter().filter(|entry| entry.phase == Phase::Storm) {
        last_outcomes.insert((entry.node, W::function(&entry.request)), &entry.outcome);
    }

    last_outcomes.retain(|_, outcome| match outcome {
        Outcome::Ok(_) => false,
        Outcome::Fail(Reason::Rejected(error)) => !describes_state(error.code),
        Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => true,
    });
    last_outcomes.into_keys().map(|(_, name)| name).collect()
}

/// Returns whether an error is an answer in its own right, such as "the key does not exist".
pub fn describes_state(code: ErrorCode) -> bool {
    [ErrorCode::KeyDoesNotExist, ErrorCode::KeyAlreadyExists, ErrorCode::PreconditionFailed].contains(&code)
}

/// Returns a number above all these values, or `None` if there are none.
pub(super) fn find_unused_number<'a>(written: impl Iterator<Item = &'a Value>) -> Option<i64> {
    Some(i64::from(written.map(to_leading_number).max()?) + 1)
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
