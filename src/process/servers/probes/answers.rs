//! Which node has answered which type of request, and when. From that follows what is left to ask. This module runs nothing.

use rumormill_core::internal::{PastFaults, describes_state};

use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::deployment::http::{HttpError, HttpRequest, is_refusal, to_one_line};
use crate::deployment::templates::find_generated_id;
use crate::node::ErrorCode;
use crate::process::Body;
use crate::process::line::{shorten_line, type_tag};
use crate::workload::{Entry, Outcome, Phase, Reason};

/// Virtual time from which a request that has failed may have waited for something.
pub(in crate::process::servers) const MIN_WAIT: Span = Span::from_millis(100);

/// A request has hung if it took this many times as long as a typical success. A new connection alone may double the time.
const HANG_FACTOR: u64 = 3;

/// Number of failed requests in a row that is more than bad luck.
pub(super) const MIN_SERIES: usize = 3;

/// Maximum number of types of requests that are probed. A load may give each request a type of its own.
const MAX_TYPES: usize = 32;

/// How a request has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reply {
    /// A success, or an error that tells the state.
    Served,
    Refused(ErrorCode),
    /// An error that leaves the outcome unknown. It may come from the client alone.
    Failed,
    TimedOut,
}

/// An operation of the run, or a probe.
pub(super) struct Attempt {
    /// The position in the history.
    pub(super) position: usize,
    pub(super) entry: Entry<Body, Body>,
    pub(super) reply: Reply,
}

/// The requests with one `type`, in order of time.
pub(super) struct RequestType {
    pub(super) name: String,
    pub(super) attempts: Vec<Attempt>,
    /// Whether a node has answered a request that it had served before. Otherwise an error may only mean "duplicate".
    pub(super) is_repeatable: bool,
    /// The time from which a failed request counts as hung.
    hang_time: Span,
}

/// The requests of a run by type. Those that can be repeated come first, and then those that are only final.
pub(super) struct Answers {
    pub(super) types: Vec<RequestType>,
    /// The nodes that should answer.
    pub(super) nodes: Vec<NodeId>,
    /// The start of the first fault, or [`Time::MAX`].
    pub(super) first_fault: Time,
    /// The end of the last fault, or time 0.
    pub(super) healed: Time,
    /// The nodes that have answered a final request or a probe.
    pub(super) live_nodes: IndexSet<NodeId>,
    /// Number of types beyond [`MAX_TYPES`].
    pub(super) omitted_count: usize,
    /// The start and the end of each fault.
    periods: Vec<(Time, Time)>,
    history_len: usize,
}

impl Reply {
    pub(super) fn of(entry: &Entry<Body, Body>) -> Reply {
        match &entry.outcome {
            Outcome::Ok(_) => Reply::Served,
            Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                match error.code {
                    code if describes_state(code) => Reply::Served,
                    code if is_refusal(&entry.request.text, error) => Reply::Refused(code),
                    _ => Reply::Failed,
                }
            }
            Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => Reply::TimedOut,
        }
    }
}

/// Says how a request has failed, in words such as "timed out".
pub(super) fn describe_failure(entry: &Entry<Body, Body>) -> String {
    match &entry.outcome {
        Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
            match error.text.as_bytes() {
                [] => format!("got error {}", error.code.number()),
                _ if HttpError::of(&entry.request.text, error).is_some() => {
                    format!("got {}", shorten_line(to_one_line(&error.text).as_bytes()))
                }
                text => format!("got error {} ({})", error.code.number(), shorten_line(text)),
            }
        }
        Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => "timed out".to_owned(),
    }
}

impl Attempt {
    fn new(position: usize, entry: &Entry<Body, Body>) -> Attempt {
        Attempt { position, entry: entry.clone(), reply: Reply::of(entry) }
    }

    pub(super) fn is_served(&self) -> bool {
        self.reply == Reply::Served
    }

    pub(super) fn is_answered(&self) -> bool {
        matches!(self.reply, Reply::Served | Reply::Refused(_))
    }

    pub(super) fn is_of_load(&self) -> bool {
        self.entry.phase == Phase::Storm
    }

    fn duration(&self) -> Span {
        self.entry.completed.at.since(self.entry.invoked.at)
    }
}

impl RequestType {
    fn new(name: String, attempts: Vec<Attempt>) -> RequestType {
        let mut served = IndexSet::default();
        let mut durations = Vec::new();
        // A probe gets a fresh `$ID`, so it is no duplicate. But if only a header has that id, the body may have one of its own.
        let mut is_repeatable = attempts.iter().map(|attempt| &attempt.entry.request.text).all(|json| {
            find_generated_id(json).is_some()
                && HttpRequest::from_json(json).is_some_and(|request| request.id_only_in_header().is_none())
        });
        for attempt in attempts.iter().filter(|attempt| attempt.is_served()) {
            let json = &attempt.entry.request.text;
            let without_id = find_generated_id(json).map_or_else(|| json.clone(), |id| json.replace(&id, ""));
            is_repeatable |= !served.insert((attempt.entry.node, without_id));
            durations.push(attempt.duration());
        }
        durations.sort_unstable();
        let median = durations.get(durations.len().saturating_sub(1) / 2).copied().unwrap_or_default();
        let hang_time = Span::from_nanos(median.as_nanos().saturating_mul(HANG_FACTOR)).max(MIN_WAIT);
        RequestType { name, attempts, is_repeatable, hang_time }
    }

    /// Returns the attempts on a node, the latest first.
    pub(super) fn latest_on(&self, node: NodeId) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().rev().filter(move |attempt| attempt.entry.node == node)
    }

    pub(super) fn has_hung(&self, attempt: &Attempt) -> bool {
        attempt.reply == Reply::TimedOut || attempt.duration() >= self.hang_time
    }

    /// Returns the request for a round of probes. Those that have never succeeded come first, because they are probably no duplicates.
    pub(super) fn choose_request(&self, round: usize) -> Body {
        let successes = || self.attempts.iter().filter(|attempt| attempt.is_served());
        let served: IndexSet<&Body> = successes().map(|attempt| &attempt.entry.request).collect();
        let load = self.attempts.iter().rev().filter(|attempt| attempt.is_of_load());
        let mut candidates =
            Vec::from_iter(load.filter(|attempt| !served.contains(&attempt.entry.request)).take(MIN_SERIES));
        // A request that fails whenever it is sent must not be the only one.
        candidates.extend(successes().next_back().or(self.attempts.first()));
        candidates[round % candidates.len()].entry.request.clone()
    }
}

impl Answers {
    pub(super) fn new(history: &[Entry<Body, Body>], nodes: Vec<NodeId>, past: &PastFaults) -> Answers {
        let mut by_name: IndexMap<String, Vec<Attempt>> = IndexMap::default();
        let mut live_nodes = IndexSet::default();
        for (position, entry) in history.iter().enumerate() {
            let attempt = Attempt::new(position, entry);
            if attempt.is_answered() && !attempt.is_of_load() {
                live_nodes.insert(entry.node);
            }
            by_name.entry(type_tag(&entry.request.text)).or_default().push(attempt);
        }
        let mut types =
            Vec::from_iter(by_name.into_iter().map(|(name, attempts)| RequestType::new(name, attempts)));
        types.sort_by_cached_key(|requests| {
            (!requests.is_repeatable, requests.attempts[0].is_of_load(), requests.name.clone())
        });
        let omitted_count = types.len().saturating_sub(MAX_TYPES);
        types.truncate(MAX_TYPES);

        let mut periods = Vec::from_iter(past.faults.iter().map(|fault| fault.period(past.storm_end)));
        if past.has_deviations {
            periods.push((Time::ZERO, past.storm_end));
        }
        Answers {
            types,
            nodes,
            first_fault: periods.iter().map(|(start, _)| *start).min().unwrap_or(Time::MAX),
            healed: periods.iter().map(|(_, end)| *end).max().unwrap_or(Time::ZERO).min(past.storm_end),
            live_nodes,
            omitted_count,
            periods,
            history_len: history.len(),
        }
    }

    /// Adds the next entries of the history, which are of the type with this index.
    pub(super) fn add_probes(&mut self, index: usize, entries: &[Entry<Body, Body>]) {
        for entry in entries {
            let attempt = Attempt::new(self.history_len, entry);
            if attempt.is_answered() {
                self.live_nodes.insert(entry.node);
            }
            self.types[index].attempts.push(attempt);
            self.history_len += 1;
        }
    }

    /// Returns a working node and a request that it has served, if it is not known yet how the system treats a duplicate.
    pub(super) fn find_control(&self, requests: &RequestType) -> Option<(NodeId, Body)> {
        if requests.is_repeatable {
            return None;
        }
        let attempt = requests
            .attempts
            .iter()
            .rfind(|attempt| attempt.is_served() && self.has_answered(requests, attempt.entry.node))?;
        Some((attempt.entry.node, attempt.entry.request.clone()))
    }

    /// Adds the outcome of that request. It says nothing against its node.
    pub(super) fn add_control(&mut self, index: usize, entry: &Entry<Body, Body>) {
        self.types[index].is_repeatable = Attempt::new(self.history_len, entry).is_answered();
        self.history_len += 1;
    }

    /// Returns whether a node's latest request of this type was sent after the faults, and was served or refused.
    pub(super) fn has_answered(&self, requests: &RequestType, node: NodeId) -> bool {
        requests
            .latest_on(node)
            .next()
            .is_some_and(|last| last.is_answered() && last.entry.invoked.at >= self.healed)
    }

    /// Returns whether a fault was in effect at some time from the start of one attempt to the end of another.
    pub(super) fn has_fault_between(&self, first: &Attempt, last: &Attempt) -> bool {
        self.periods
            .iter()
            .any(|(start, end)| *start <= last.entry.completed.at && first.entry.invoked.at < *end)
    }

    /// Returns whether all nodes refuse a type in the end: since the faults, or for a series of requests after its last success.
    pub(super) fn is_refused_for_good(&self, requests: &RequestType) -> bool {
        let is_refusing = |node: &NodeId| {
            requests.latest_on(*node).next().is_some_and(|last| matches!(last.reply, Reply::Refused(_)))
        };
        if self.nodes.is_empty() || !self.nodes.iter().all(is_refusing) {
            return false;
        }
        let failures = requests.attempts.iter().rev().take_while(|attempt| !attempt.is_served());
        let is_series = failures.filter(|attempt| attempt.is_of_load()).count() >= MIN_SERIES;
        match requests.attempts.iter().rfind(|attempt| attempt.is_served()) {
            Some(success) => is_series || success.entry.invoked.at < self.healed,
            // A series without any success has a warning of its own.
            None => !is_series && self.first_fault < Time::MAX,
        }
    }

    /// Returns the nodes that have yet to show that they answer this type.
    pub(super) fn list_unproven_nodes(&self, requests: &RequestType) -> Vec<NodeId> {
        // If a type hangs on a node that may be well, the others must keep showing that there is nothing to wait for, such as a job.
        let may_be_waiting = |node: &NodeId| {
            (self.live_nodes.contains(node) || self.types.len() == 1)
                && requests
                    .latest_on(*node)
                    .next()
                    .is_some_and(|last| !last.is_of_load() && !last.is_answered() && requests.has_hung(last))
        };
        if self.is_refused_for_good(requests)
            || (requests.attempts[0].is_of_load() && self.nodes.iter().any(may_be_waiting))
        {
            return self.nodes.clone();
        }
        let is_open = |requests: &RequestType, node| {
            let is_expected = self.first_fault < Time::MAX || requests.latest_on(node).next().is_some();
            is_expected && !self.has_answered(requests, node)
        };
        let is_in_load = requests.attempts[0].is_of_load();
        let is_unproven = |node: &NodeId| {
            if self.live_nodes.contains(node) {
                return is_in_load && is_open(requests, *node);
            }
            let is_unasked = self.types.iter().all(|any| any.latest_on(*node).next().is_none());
            // Without a reason for doubt, only a request that is known to be harmless is sent again.
            requests.is_repeatable || is_unasked || self.types.iter().any(|any| is_open(any, *node))
        };
        self.nodes.iter().copied().filter(is_unproven).collect()
    }
}
