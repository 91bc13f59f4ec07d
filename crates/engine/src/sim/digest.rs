//! The digest of a run, and the hashes of events that it consists of.
//!
//! Each event is hashed by itself. The digest folds together the event hashes in order, then the messages in
//! flight, the counters and the results of all operations. Any change here changes all digests.

use std::fmt;
use std::hash::Hasher;

use serde::Serialize;

use super::fault::Fault;
use super::network::pack_ids;
use super::{Envelope, TraceEvent};
use crate::base::hash::{DualHasher, WordHasher, absorb, fold, stable_hash};
use crate::base::time::Time;
use crate::node::Rejection;
use crate::workload::{Entry, Outcome, Phase, Reason};

/// The hash that identifies the trace of a run. Displayed as 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub u64);

impl Digest {
    /// The value for runs in real time. They have no digest, because they cannot be repeated exactly.
    pub const NONE: Digest = Digest(0);
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Digest::NONE => f.pad("none: a run in real time cannot be repeated exactly"),
            Digest(hash) => f.pad(&format!("{hash:016x}")),
        }
    }
}

/// The digest of the events so far.
#[derive(Clone)]
pub(super) struct RunningDigest {
    /// Hasher pre-seeded with the current time, and cloned for each event of this instant.
    pub(super) time_hash: WordHasher,
    /// The hashes of all events so far, folded into one.
    pub(super) events: u64,
    /// Whether hashing is disabled, as in searches that need only verdicts.
    pub(super) is_skipped: bool,
}

impl RunningDigest {
    #[inline(always)]
    pub(super) fn add(&mut self, event: &TraceEvent<'_>, payload: &impl Serialize) {
        if !self.is_skipped {
            let mut hasher = event.hash_header(&self.time_hash);
            absorb(payload, &mut hasher);
            self.events = fold_digest(self.events, hasher.finish());
        }
    }

    /// Like [`add`](RunningDigest::add), but not inlined: outside the fast path, code size matters more than
    /// speed.
    #[inline(never)]
    pub(super) fn add_rare(&mut self, event: &TraceEvent<'_>, payload: &impl Serialize) {
        if !self.is_skipped {
            let mut hasher = event.hash_header_rare(&self.time_hash);
            absorb(payload, &mut hasher);
            self.events = fold_digest(self.events, hasher.finish());
        }
    }
}

/// Folds the hash of one event into the digest.
#[inline(always)]
pub(super) const fn fold_digest(digest: u64, hash: u64) -> u64 {
    fold(digest.rotate_left(17) ^ hash)
}

/// The number that stands for `TraceEvent::Response` in event hashes.
const RESPONSE_KIND: u64 = 11;

/// Packs a send time and a 5-bit event kind into one `u64`, because one word is hashed faster than two.
const fn time_and_kind(sent: Time, kind: u64) -> u64 {
    sent.as_nanos() << 5 | kind
}

/// Returns a hasher pre-seeded with `now`: the common prefix of all event hashes of this instant.
#[inline]
pub(super) fn hash_time(now: Time) -> WordHasher {
    let mut hasher = WordHasher::default();
    hasher.write_u64(now.as_nanos());
    hasher
}

impl TraceEvent<'_> {
    #[inline(never)]
    fn hash_header_rare(&self, time_hash: &WordHasher) -> WordHasher {
        self.hash_header(time_hash)
    }

    /// Returns a hasher that has absorbed the event's time, kind and two identifiers (such as client and
    /// node), but not its payload. Inlining reduces the `match` to one arm at each call site.
    #[inline(always)]
    fn hash_header(&self, time_hash: &WordHasher) -> WordHasher {
        let (kind, first_id, second_id) = match self {
            TraceEvent::FaultBegins(fault, _) => (1, 0, *fault as u32),
            TraceEvent::FaultEnds(fault, _) => (2, 0, *fault as u32),
            TraceEvent::Start(node, incarnation) => (3, node.0, *incarnation),
            TraceEvent::Crash(node) => (4, node.0, 0),
            TraceEvent::Wipe(node) => (5, node.0, 0),
            TraceEvent::Pause(node) => (6, node.0, 0),
            TraceEvent::Resume(node) => (7, node.0, 0),
            TraceEvent::Invoke(_, client, node, ..) => (8, client.0, node.0),
            TraceEvent::Request(_, client, node) => (9, client.0, node.0),
            TraceEvent::RequestDropped(_, client, node) => (10, client.0, node.0),
            TraceEvent::Response(_, client, node, _) => (RESPONSE_KIND, client.0, node.0),
            TraceEvent::Late(_, client, node) => (12, client.0, node.0),
            TraceEvent::TimedOut(_, client, node) => (13, client.0, node.0),
            TraceEvent::Deliver(Envelope { src, dst, sent }, _) => (time_and_kind(*sent, 14), src.0, dst.0),
            TraceEvent::Drop(Envelope { src, dst, sent }, ..) => (time_and_kind(*sent, 15), src.0, dst.0),
            TraceEvent::Timer(node, _) => (16, node.0, 0),
            TraceEvent::Event(node, _) => (17, node.0, 0),
            TraceEvent::Asks(node, service, _) => (18, node.0, *service as u32),
            TraceEvent::Told(node, service, _) => (19, node.0, *service as u32),
            TraceEvent::Deviates(index, _) => (20, 0, *index as u32),
            TraceEvent::PauseEnds(node) => (21, node.0, 0),
            TraceEvent::AnswerDropped(node, service, _) => (22, node.0, *service as u32),
            TraceEvent::RequestUnread(_, client, node) => (23, client.0, node.0),
            TraceEvent::Sync { node, blocks } => (24, node.0, u32::from(*blocks)),
            TraceEvent::Synced { node, blocks } => (25, node.0, u32::from(*blocks)),
            TraceEvent::WritesLost(node) | TraceEvent::FilesLost(node, _) => (26, node.0, 0),
            TraceEvent::Stall { node, thread, .. } => (31, node.0, *thread),
            TraceEvent::Log(..)
            | TraceEvent::File(..)
            | TraceEvent::ChangeLost(..)
            | TraceEvent::Split(..)
            | TraceEvent::Wait { .. }
            | TraceEvent::Packet { .. } => {
                unreachable!("annotations are no part of the digest")
            }
        };

        let mut hasher = time_hash.clone();
        hasher.write_u64(kind);
        hasher.write_u64(pack_ids(first_id, second_id));
        hasher
    }
}

/// Returns the hashes of a successful operation: `(its response event, its history entry)`. Returns `None`
/// for any other outcome. Both hashes cover the response, which may be long, so they are computed in one
/// pass.
pub(super) fn response_hashes<Q: Serialize, A: Serialize>(
    now: Time,
    entry: &Entry<Q, A>,
) -> Option<(u64, u64)> {
    let Outcome::Ok(response) = &entry.outcome else { return None };
    let mut event_hash = hash_time(now);
    // These are the words that `RunningDigest::add` would hash for the event, up to the response itself.
    event_hash.write_u64(RESPONSE_KIND);
    event_hash.write_u64(pack_ids(entry.client.0, entry.node.0));
    event_hash.write_u64(RESULT_OK);

    let mut entry_hash = hash_entry_prefix(entry);
    entry_hash.write_u64(OUTCOME_OK);

    let mut hasher = DualHasher::new(&event_hash, &entry_hash);
    absorb(response, &mut hasher);
    Some(hasher.finish_both())
}

/// Serde's variant index of `Result::Ok`.
const RESULT_OK: u64 = 0;
/// Tag of [`Outcome::Ok`] in the hash of a history entry.
const OUTCOME_OK: u64 = 1;

/// Hashes a history entry. A tag tells the outcomes apart: 0 is open, 1 ok, 2 fail, and 3 info.
pub(super) fn hash_of_entry<Q: Serialize, A: Serialize>(entry: &Entry<Q, A>) -> u64 {
    let mut hasher = hash_entry_prefix(entry);
    match &entry.outcome {
        Outcome::Open => hasher.write_u64(0),
        Outcome::Ok(response) => {
            hasher.write_u64(OUTCOME_OK);
            absorb(response, &mut hasher);
        }
        Outcome::Fail(reason) => absorb(&(2, reason_parts(reason)), &mut hasher),
        Outcome::Info(reason) => absorb(&(3, reason_parts(reason)), &mut hasher),
    }
    hasher.finish()
}

/// Returns a hasher that has absorbed all fields of a history entry except the outcome.
fn hash_entry_prefix<Q: Serialize, A>(entry: &Entry<Q, A>) -> WordHasher {
    let Entry { client, node, request, phase, invoked, completed, outcome: _ } = entry;
    let mut hasher = WordHasher::default();
    hasher.write_u64(pack_ids(client.0, node.0));
    absorb(request, &mut hasher);
    hasher.write_u64(match phase {
        Phase::Storm => 0,
        Phase::Final => 1,
    });

    for position in [invoked, completed] {
        hasher.write_u64(position.index);
        hasher.write_u64(position.at.as_nanos());
    }
    hasher
}

/// Returns the hashed parts of a reason: its variant number and the node's error response.
fn reason_parts(reason: &Reason) -> (u32, Option<(u32, &str)>) {
    match reason {
        Reason::TimedOut => (0, None),
        Reason::Rejected(rejection) => (1, Some(rejection_parts(rejection))),
        Reason::NoAnswer => (2, None),
    }
}

/// Returns the hashed parts of an error response: its code and its text.
pub(super) fn rejection_parts(rejection: &Rejection) -> (u32, &str) {
    let (code, text) = rejection.code_and_text();
    (code as u32, text)
}

/// Returns the hash of the faults, of the deviations that were not injected, and of the end of the run.
pub(super) fn hash_of_schedule(faults: &[Fault], missed: &[usize], end: Time) -> u64 {
    stable_hash(&(faults, missed, end.as_nanos()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{ClientId, NodeId};
    use crate::workload::HistoryIndex;
    use crate::workload::broadcast::{Request, Response};

    #[test]
    fn both_hashes_of_a_response_equal_the_separate_hashes() {
        let client = ClientId(7);
        let node = NodeId(3);
        let now = Time::from_nanos(5_000);
        let invoked = HistoryIndex { index: 4, at: Time::from_nanos(9) };
        let completed = HistoryIndex { index: 8, at: Time::from_nanos(5_000) };
        let entry = |outcome| {
            let request = Request::Read;
            let phase = Phase::Final;
            Entry { client, node, request, phase, invoked, completed, outcome }
        };

        for messages in [vec![], vec![1], vec![3, -5, 70_000]] {
            let response = Response::ReadOk {
                messages: messages.into_iter().map(crate::base::value::Value::from).collect(),
            };
            let answer = Ok::<_, Rejection>(response.clone());
            let mut hasher =
                TraceEvent::Response(6, client, node, Ok(&response)).hash_header(&hash_time(now));
            absorb(&answer.as_ref().map_err(rejection_parts), &mut hasher);

            let event_hash = hasher.finish();
            let entry = entry(Outcome::Ok(response));
            assert_eq!(response_hashes(now, &entry), Some((event_hash, hash_of_entry(&entry))));
        }

        assert_eq!(response_hashes(now, &entry(Outcome::<Response>::Info(Reason::TimedOut))), None);
    }
}
