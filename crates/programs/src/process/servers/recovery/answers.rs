//! Which node has answered which type of request, and when. From that follows what is left to ask.

use rumormill_engine::workload::{Entry, Outcome, Phase, Reason};
use rumormill_node::base::hash::{IndexMap, IndexSet, stable_hash};
use rumormill_node::id::NodeId;
use rumormill_node::node::Rejection;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::describes_state;

use super::series::Series;
use crate::deployment::http::{HttpError, HttpRequest, is_refusal, is_write, to_one_line};
use crate::deployment::templates::find_generated_id;
use crate::process::Body;
use crate::process::line::{shorten_line, type_tag};

/// Virtual time from which a request that has failed may have waited for something.
pub(crate) const MIN_WAIT: Span = Span::from_millis(100);

/// Number of failed requests in a row that is more than bad luck.
pub(super) const MIN_SERIES: usize = 3;

/// Maximum number of types of requests that are probed. A load may give each request a type of its own.
const MAX_TYPES: usize = 32;

/// How a request has ended, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reply {
    /// A success, or an error that tells the state.
    Served,
    /// The deliberate answer of a working node, such as that of a follower.
    Refused,
    /// The status 401 or 429. It may be right for a client, but no follower refuses with it.
    Denied,
    /// The status 404 or 410. It may be right for a key, but no follower refuses with it.
    NotFound,
    /// An error that leaves the outcome unknown. It may come from the client alone.
    Failed,
    TimedOut,
}

/// The part of a run to which a request belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Load,
    Final,
    Probe,
}

/// One request to one node.
#[derive(Clone)]
pub(crate) struct Attempt {
    /// The position in the history.
    pub position: usize,
    pub node: NodeId,
    pub request: Body,
    /// A hash that is the same for requests that differ only in their `$ID`.
    pub content: u64,
    pub origin: Origin,
    pub sent: Time,
    pub ended: Time,
    pub reply: Reply,
    /// The HTTP status of a response that is no success.
    pub status: Option<u16>,
    /// How it has failed, in words such as "timed out".
    pub words: String,
}

/// The requests with one `type`, in order of time.
pub(crate) struct RequestType {
    pub name: String,
    pub attempts: Vec<Attempt>,
    /// Whether a request can be sent again. Otherwise an error may only mean "duplicate".
    pub is_repeatable: bool,
    /// The end of the last fault, or time 0.
    healed_at: Time,
    /// The contents that each node has served.
    served: IndexSet<(NodeId, u64)>,
}

/// The requests of a run by type. Those that can be repeated come first.
pub(crate) struct Answers {
    pub types: Vec<RequestType>,
    /// The nodes that should answer.
    pub nodes: Vec<NodeId>,
    /// `None` for a run without faults.
    pub faults: Option<FaultyTime>,
    /// Number of types beyond [`MAX_TYPES`].
    pub omitted_count: usize,
}

/// The time from the start of the first fault to the end of the last one.
#[derive(Clone, Copy)]
pub(crate) struct FaultyTime {
    pub start: Time,
    pub end: Time,
}

impl Reply {
    pub(crate) fn of(entry: &Entry<Body, Body>) -> Reply {
        if matches!(entry.outcome, Outcome::Ok(_)) {
            return Reply::Served;
        }
        let Some(error) = find_rejection(entry) else { return Reply::TimedOut };
        let status = find_status(entry);

        if matches!(status, Some(404 | 410)) {
            // A DELETE of what an earlier one has removed can get no other answer.
            let request = HttpRequest::from_json(&entry.request.text);
            let is_delete =
                request.is_some_and(|request| request.method == "DELETE" && request.then.is_empty());
            if is_delete { Reply::Served } else { Reply::NotFound }
        } else if matches!(status, Some(401 | 429)) {
            Reply::Denied
        } else if status.is_none() && describes_state(error.code) {
            Reply::Served
        } else if is_refusal(&entry.request.text, error) {
            Reply::Refused
        } else {
            Reply::Failed
        }
    }

    /// Returns whether the node has evidently read the request, and declined it.
    pub(crate) fn is_decline(self) -> bool {
        matches!(self, Reply::Refused | Reply::Denied | Reply::NotFound)
    }
}

pub(crate) fn find_rejection(entry: &Entry<Body, Body>) -> Option<&Rejection> {
    match &entry.outcome {
        Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => Some(error),
        Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => None,
    }
}

fn find_status(entry: &Entry<Body, Body>) -> Option<u16> {
    HttpError::of(&entry.request.text, find_rejection(entry)?)?.status()
}

/// Says how a request has failed, in words such as "timed out".
fn describe_failure(entry: &Entry<Body, Body>) -> String {
    match &entry.outcome {
        Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
            match error.text.as_bytes() {
                [] => format!("got error {}", error.code.number()),
                _ if HttpError::of(&entry.request.text, error).is_some() => {
                    format!("got {}", shorten_line(to_one_line(error.words()).as_bytes()))
                }
                text => format!("got error {} ({})", error.code.number(), shorten_line(text)),
            }
        }
        Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => "timed out".to_owned(),
    }
}

impl Attempt {
    pub(crate) fn of_run(position: usize, entry: &Entry<Body, Body>) -> Attempt {
        let json = &entry.request.text;
        let content = match find_generated_id(json) {
            Some(id) => stable_hash(&json.replace(&id, "")),
            None => stable_hash(json),
        };

        let reply = Reply::of(entry);
        Attempt {
            position,
            node: entry.node,
            request: entry.request.clone(),
            content,
            origin: if entry.phase == Phase::Storm { Origin::Load } else { Origin::Final },
            sent: entry.invoked.at,
            ended: entry.completed.at,
            reply,
            status: find_status(entry),
            words: if reply == Reply::Served { String::new() } else { describe_failure(entry) },
        }
    }

    pub(crate) fn of_probe(position: usize, entry: &Entry<Body, Body>) -> Attempt {
        Attempt { origin: Origin::Probe, ..Attempt::of_run(position, entry) }
    }

    pub(crate) fn is_served(&self) -> bool {
        self.reply == Reply::Served
    }

    pub(super) fn is_server_error(&self) -> bool {
        self.status.is_some_and(|status| status >= 500)
    }

    pub(super) fn has_waited(&self) -> bool {
        self.ended.since(self.sent) >= MIN_WAIT
    }

    /// Returns whether it has ended as a request does that gets this reply.
    /// Probes have longer timeouts than others.
    pub(super) fn has_ended_like(&self, reply: Reply) -> bool {
        self.reply == reply
            || (self.reply == Reply::Refused && reply == Reply::NotFound)
            || (reply == Reply::TimedOut && self.has_waited())
    }
}

impl RequestType {
    fn new(name: String, attempts: Vec<Attempt>, healed_at: Time) -> RequestType {
        let is_repeatable = attempts.iter().all(|attempt| is_safe_to_repeat(&attempt.request));
        let mut requests =
            RequestType { name, attempts: Vec::new(), is_repeatable, healed_at, served: IndexSet::default() };
        for attempt in attempts {
            requests.add(attempt);
        }
        requests
    }

    pub(crate) fn add(&mut self, attempt: Attempt) {
        if attempt.is_served() {
            let is_new = self.served.insert((attempt.node, attempt.content));
            self.is_repeatable |= !is_new;
        }
        self.attempts.push(attempt);
    }

    /// Returns the attempts on a node, the latest first.
    pub(crate) fn latest_on(&self, node: NodeId) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().rev().filter(move |attempt| attempt.node == node)
    }

    /// Returns the attempt that stands for a node's state: its latest one, unless an earlier failure still
    /// counts.
    ///
    /// One success does not show that a shard or a pool has recovered. So after the faults a failure counts
    /// until the node has served that very request again, and a series of requests.
    pub(crate) fn find_decisive(&self, node: NodeId) -> Option<&Attempt> {
        let last = self.latest_on(node).next()?;
        if !self.is_repeatable || !last.is_served() {
            return Some(last);
        }

        let mut series = Series::default();
        let mut last_failure = None;
        let mut open_failures = IndexMap::default();
        for attempt in
            self.attempts.iter().filter(|attempt| attempt.node == node && attempt.sent >= self.healed_at)
        {
            if attempt.reply < Reply::Failed {
                series.add_success();
                open_failures.swap_remove(&attempt.content);
            } else if self.was_served(attempt) {
                series.add_failure();
                last_failure = Some(attempt);
                open_failures.insert(attempt.content, attempt);
            }
        }

        let in_short_series = if series.is_long_enough() { None } else { last_failure };
        open_failures.into_values().next_back().or(in_short_series).or(Some(last))
    }

    pub(super) fn last_reply_of(&self, node: NodeId) -> Option<Reply> {
        self.find_decisive(node).map(|attempt| attempt.reply)
    }

    /// Returns whether the latest request to a node was a probe, and has succeeded.
    pub(crate) fn is_serving(&self, node: NodeId) -> bool {
        self.latest_on(node).next().is_some_and(|last| last.is_served() && last.origin == Origin::Probe)
    }

    pub(crate) fn has_served_probe(&self, node: NodeId) -> bool {
        self.latest_on(node).any(|attempt| attempt.is_served() && attempt.origin == Origin::Probe)
    }

    /// Returns whether the node of an attempt has served the same request at some time.
    pub(super) fn was_served(&self, attempt: &Attempt) -> bool {
        self.served.contains(&(attempt.node, attempt.content))
    }

    fn is_in_load(&self) -> bool {
        self.attempts[0].origin == Origin::Load
    }

    /// Returns the one of these nodes whose latest request has ended worst, unless all have succeeded.
    pub(crate) fn find_failing_node(&self, nodes: &[NodeId]) -> Option<NodeId> {
        let worst = nodes.iter().copied().max_by_key(|node| self.last_reply_of(*node))?;
        (self.last_reply_of(worst) > Some(Reply::Served)).then_some(worst)
    }

    /// Returns a request that can succeed: the one that the node fails although it has served it, or else the
    /// latest that it or any node has served, or else the first one.
    pub(crate) fn choose_known_request(&self, node: NodeId) -> &Body {
        let lost = self
            .find_decisive(node)
            .filter(|attempt| attempt.reply >= Reply::Failed && self.was_served(attempt));
        let anywhere = self.attempts.iter().rev();
        let success = self.latest_on(node).chain(anywhere).find(|attempt| attempt.is_served());
        &lost.or(success).unwrap_or(&self.attempts[0]).request
    }

    /// Returns the request for a round of probes that begins with this node.
    ///
    /// If a duplicate may be rejected, or none has succeeded, the latest that have not succeeded come first.
    pub(crate) fn choose_request(&self, node: NodeId, round: usize) -> Body {
        let mut candidates = Vec::new();
        if !self.is_repeatable || self.served.is_empty() {
            let served: IndexSet<_> = self.served.iter().map(|(_, content)| *content).collect();
            let load = self.attempts.iter().rev().filter(|attempt| attempt.origin == Origin::Load);
            let unserved = load.filter(|attempt| !served.contains(&attempt.content));
            candidates.extend(unserved.take(MIN_SERIES).map(|attempt| &attempt.request));
        }
        candidates.push(self.choose_known_request(node));
        candidates[round % candidates.len()].clone()
    }
}

/// Returns whether a request only reads, or gets a fresh `$ID` as a probe.
/// If only a header has that id, the body may have one of its own.
fn is_safe_to_repeat(request: &Body) -> bool {
    HttpRequest::from_json(&request.text).is_some_and(|http| {
        let has_fresh_id = find_generated_id(&request.text).is_some() && http.id_only_in_header().is_none();
        has_fresh_id || http.steps().all(|step| ["GET", "HEAD"].contains(&step.method.as_str()))
    })
}

impl Answers {
    pub(crate) fn new(attempts: Vec<Attempt>, nodes: Vec<NodeId>, faults: Option<FaultyTime>) -> Answers {
        let healed_at = faults.map_or(Time::ZERO, |faults| faults.end);
        let mut by_name: IndexMap<String, Vec<Attempt>> = IndexMap::default();
        for attempt in attempts {
            by_name.entry(type_tag(&attempt.request.text)).or_default().push(attempt);
        }

        let mut types: Vec<_> =
            by_name.into_iter().map(|(name, attempts)| RequestType::new(name, attempts, healed_at)).collect();
        types.sort_by_cached_key(|requests| {
            (!requests.is_repeatable, requests.is_in_load(), requests.name.clone())
        });

        let omitted_count = types.len().saturating_sub(MAX_TYPES);
        types.truncate(MAX_TYPES);
        Answers { types, nodes, faults, omitted_count }
    }

    /// Returns the end of the last fault, or time 0.
    pub(crate) fn healed_at(&self) -> Time {
        self.faults.map_or(Time::ZERO, |faults| faults.end)
    }

    /// Returns whether a node has answered a final request or a probe.
    pub(super) fn is_live(&self, node: NodeId) -> bool {
        self.types.iter().any(|requests| {
            let mut at_end = requests.latest_on(node).take_while(|attempt| attempt.origin != Origin::Load);
            at_end.any(|attempt| attempt.reply < Reply::Failed)
        })
    }

    /// Returns whether a node has failed a probe, and has answered nothing else in the end.
    fn may_be_dead(&self, node: NodeId) -> bool {
        let has_failed_probe = |requests: &RequestType| {
            requests
                .latest_on(node)
                .next()
                .is_some_and(|last| last.origin == Origin::Probe && last.reply >= Reply::Failed)
        };
        self.types.iter().any(has_failed_probe) && !self.is_live(node)
    }

    /// Returns whether a node fails each of several types. The quick failure of a duplicate does not count.
    pub(super) fn is_dead(&self, node: NodeId) -> bool {
        let is_failing = |requests: &&RequestType| {
            let last = requests.latest_on(node).next();
            last.is_some_and(|last| {
                last.reply >= Reply::Failed && (requests.is_repeatable || last.has_waited())
            })
        };
        self.types.iter().filter(is_failing).count() > 1 && !self.is_live(node)
    }

    /// Returns the nodes that have yet to show that they answer this type.
    pub(crate) fn list_unproven_nodes(&self, requests: &RequestType) -> Vec<NodeId> {
        let find_last = |node: NodeId| requests.find_decisive(node);
        let lasts: Vec<_> = self.nodes.iter().filter_map(|node| find_last(*node)).collect();

        // While one node fails, the others must keep showing that there is nothing to wait for, such as a
        // job.
        if requests.is_repeatable
            && lasts.iter().any(|last| last.origin == Origin::Probe && last.reply > Reply::Refused)
        {
            return self.nodes.clone();
        }

        // A request that may be a duplicate is sent again only if the run leaves a doubt.
        let is_recent = |last: &Attempt| {
            last.sent >= self.healed_at() && !(requests.is_repeatable && last.origin == Origin::Load)
        };
        let does_any_serve = lasts.iter().any(|last| last.is_served() && is_recent(last));
        let is_unproven = |node: &NodeId| match find_last(*node) {
            Some(last) => {
                !(is_recent(last) && (last.is_served() || (last.reply == Reply::Refused && does_any_serve)))
            }
            None if requests.is_in_load() && (requests.is_repeatable || self.faults.is_some()) => true,
            None if requests.is_repeatable => !self.is_live(*node),
            None => self.types.iter().all(|any| any.last_reply_of(*node).is_none()),
        };

        self.nodes.iter().copied().filter(|node| is_unproven(node) || self.may_be_dead(*node)).collect()
    }

    /// Returns whether the load has had requests of a type declined for which neither a fault nor the lack of
    /// an earlier write is to blame.
    pub(super) fn has_unprovoked_refusals(&self, requests: &RequestType) -> bool {
        let to_request = |attempt: &Attempt| HttpRequest::from_json(&attempt.request.text);
        let may_lack_key = |attempt: &Attempt| {
            let Some(request) = to_request(attempt) else { return false };
            let all = self.types.iter().flat_map(|other| &other.attempts);
            let earlier = all.filter(|other| other.is_served() && other.ended <= attempt.sent);
            let mut earlier = earlier.filter_map(to_request);
            request.key.is_some()
                && !is_write(&request.method)
                && !earlier
                    .any(|other| other.key == request.key && other.steps().any(|step| is_write(&step.method)))
        };

        let is_unprovoked = |attempt: &&Attempt| {
            attempt.origin == Origin::Load
                && self.faults.is_none_or(|faults| attempt.ended < faults.start)
                && !may_lack_key(attempt)
        };

        // With faults, the requests that could have succeeded may be those that came later.
        let needed = if self.faults.is_some() { MIN_SERIES } else { 1 };
        requests.attempts.iter().filter(is_unprovoked).nth(needed - 1).is_some()
    }

    /// Returns the number of requests by which the state may differ from that of a run without faults.
    pub(crate) fn count_differing_requests(&self) -> usize {
        let attempts = self.types.iter().flat_map(|requests| &requests.attempts);
        attempts.filter(|attempt| attempt.origin == Origin::Probe || !attempt.is_served()).count()
    }
}
