//! The rule of recovery: what works without faults must work again at the end of a run.
//!
//! [`judge`] compares the end of a run with a [`Baseline`]. These modules hold plain data.
//! They start no process, send no request, and do not know how long the system was given.

use rumormill_node::id::NodeId;

use crate::deployment::http::HttpRequest;

mod answers;
mod baseline;
mod series;
#[cfg(test)]
mod tests;

pub(super) use answers::{Answers, Attempt, FaultyTime, MIN_WAIT, Reply, RequestType, find_rejection};
use answers::{MIN_SERIES, Origin};
pub(super) use baseline::Baseline;
use baseline::Habit;
pub(super) use series::Series;

/// The only status from 500 on with which a follower refuses on purpose.
const STANDBY_STATUS: u16 = 503;

/// The state in which a run has ended.
pub(super) struct Ending {
    pub(super) answers: Answers,
    /// The servers that are not ready, or do not stay up.
    pub(super) down_servers: Vec<DownServer>,
    /// The numbers of the clients whose process fails a request that a new process can send.
    pub(super) stuck_clients: Vec<u32>,
    pub(super) must_clients_recover: bool,
    /// Whether a correct system may never serve again after the faults of this run.
    pub(super) has_lasting_faults: bool,
    /// Whether the run may lack the requests that others need in order to succeed.
    pub(super) is_load_shrunk: bool,
    /// The types of the templates in the system file.
    pub(super) templates: Vec<String>,
}

#[derive(Clone, Copy)]
pub(super) struct DownServer {
    pub(super) node: NodeId,
    pub(super) may_exit: bool,
}

/// What a doubt does to a run if it remains, the mildest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    Warning,
    Unknown,
    Failure,
}

/// A part of a system that may not have recovered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Doubt {
    pub(super) symptom: Symptom,
    pub(super) severity: Severity,
    pub(super) nodes: Vec<NodeId>,
}

/// What is wrong. A type of request is given by its index in [`Answers::types`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symptom {
    DownServer,
    /// The nodes answer no request, for example this type.
    SilentNode(usize),
    /// The nodes answer other types, but do not serve this one.
    UnservedType(usize),
    /// The nodes do not serve this type, but that can happen without faults, too.
    Unproven(usize),
    /// No request of this type has ever succeeded, so the run has not tested it.
    NeverServed(usize),
    /// The client with this number is stuck.
    StuckClient(u32),
}

/// Returns what has not recovered, the worst first.
pub(super) fn judge(ending: &Ending, baseline: &Baseline) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    if !ending.down_servers.is_empty() {
        let may_all_exit = ending.down_servers.iter().all(|server| server.may_exit);
        doubts.push(Doubt {
            symptom: Symptom::DownServer,
            severity: if may_all_exit { Severity::Warning } else { Severity::Failure },
            nodes: ending.down_servers.iter().map(|server| server.node).collect(),
        });
    }

    for (index, requests) in ending.answers.types.iter().enumerate() {
        let comparison = Comparison { answers: &ending.answers, requests, baseline };
        let shortfalls = comparison.list_shortfalls();
        if shortfalls.iter().all(|(_, severity)| *severity == Severity::Warning)
            && is_untested(ending, requests)
        {
            let nodes: Vec<_> = requests.attempts.last().map(|last| last.node).into_iter().collect();
            doubts.push(Doubt { symptom: Symptom::NeverServed(index), severity: Severity::Unknown, nodes });
            continue;
        }

        for (node, severity) in shortfalls {
            let symptom = if severity == Severity::Warning {
                Symptom::Unproven(index)
            } else if ending.answers.is_live(node) {
                Symptom::UnservedType(index)
            } else {
                Symptom::SilentNode(index)
            };
            add_node(&mut doubts, Doubt { symptom, severity, nodes: vec![node] });
        }
    }

    for client in &ending.stuck_clients {
        let severity = if ending.must_clients_recover { Severity::Failure } else { Severity::Warning };
        doubts.push(Doubt { symptom: Symptom::StuckClient(*client), severity, nodes: Vec::new() });
    }

    if ending.has_lasting_faults {
        for doubt in &mut doubts {
            doubt.severity = Severity::Warning;
        }
    }

    doubts.sort_by_key(|doubt| std::cmp::Reverse(doubt.severity));
    doubts
}

/// Returns whether a type has never succeeded, although it should have. Only a template must do more than
/// get refused: a program may print requests that it expects to be.
fn is_untested(ending: &Ending, requests: &RequestType) -> bool {
    let has_succeeded =
        requests.attempts.iter().any(|attempt| attempt.is_served() && attempt.status.is_none());
    if has_succeeded || ending.is_load_shrunk {
        return false;
    }

    let mut replies = ending.answers.nodes.iter().filter_map(|node| requests.last_reply_of(*node)).peekable();
    let is_unanswered = replies.peek().is_some() && replies.all(|reply| reply >= Reply::Failed);
    is_unanswered
        || (ending.templates.contains(&requests.name) && ending.answers.has_unprovoked_refusals(requests))
}

/// Adds the doubt about one node, or joins it with a like one. Silent nodes are one doubt for all types.
fn add_node(doubts: &mut Vec<Doubt>, new: Doubt) {
    let is_alike = |known: &&mut Doubt| {
        let are_silent =
            matches!((known.symptom, new.symptom), (Symptom::SilentNode(_), Symptom::SilentNode(_)));
        known.severity == new.severity && (known.symptom == new.symptom || are_silent)
    };
    match doubts.iter_mut().find(is_alike) {
        Some(known) if known.nodes.contains(&new.nodes[0]) => {}
        Some(known) => known.nodes.extend(new.nodes),
        None => doubts.push(new),
    }
}

/// The end of a run and its baseline, for one type of request.
struct Comparison<'a> {
    answers: &'a Answers,
    requests: &'a RequestType,
    baseline: &'a Baseline,
}

impl Comparison<'_> {
    /// Returns the nodes that do worse than the best one. If that one does not serve, it is listed, too.
    fn list_shortfalls(&self) -> Vec<(NodeId, Severity)> {
        let last_of = |node: &NodeId| self.requests.find_decisive(*node);
        let lasts: Vec<_> = self.answers.nodes.iter().filter_map(last_of).collect();
        let Some(best) = lasts.iter().map(|last| last.reply).min() else { return Vec::new() };

        let mut shortfalls = Vec::new();

        if best != Reply::Served {
            let leaders: Vec<_> = lasts.iter().copied().filter(|last| last.reply == best).collect();
            if let Some(severity) = self.grade_role(&leaders) {
                shortfalls.extend(leaders.iter().map(|last| (last.node, severity)));
            }
        }

        // Any node may refuse what another one serves.
        let mut laggards = lasts;
        laggards.retain(|last| last.reply > best.max(Reply::Refused));

        // After a change of the leader other nodes are the followers, so only their number counts.
        laggards.sort_by_key(|last| !matches!(self.habit_of(last.node), Habit::Never(_)));
        let mut followers = self.list_replies_of_followers();
        for last in laggards {
            let severity = match followers.iter().position(|reply| last.reply <= *reply) {
                Some(index) => {
                    followers.remove(index);
                    if last.is_server_error() && last.status != Some(STANDBY_STATUS) {
                        Severity::Unknown
                    } else if self.answers.is_live(last.node) {
                        continue;
                    } else {
                        Severity::Warning
                    }
                }
                None if self.may_be_right(last) => Severity::Warning,
                None => Severity::Failure,
            };
            shortfalls.push((last.node, severity));
        }
        shortfalls
    }

    /// Grades a type that no node serves. `leaders` has the last attempts of the nodes that do best.
    fn grade_role(&self, leaders: &[&Attempt]) -> Option<Severity> {
        if self.list_habits().all(|habit| matches!(habit, Habit::Never(_))) {
            // `is_untested` decides about a type that never works.
            return None;
        }
        if leaders.iter().all(|last| self.may_be_right(last)) {
            return Some(Severity::Warning);
        }

        // One type that stops without faults, too, may be waiting for a lock or a job.
        let is_dead = leaders.iter().all(|last| self.answers.is_dead(last.node));
        let stops_anyway = self.list_habits().any(|habit| habit == Habit::Stops);
        Some(if stops_anyway && !is_dead { Severity::Unknown } else { Severity::Failure })
    }

    /// Returns whether a working node may end with this attempt.
    fn may_be_right(&self, last: &Attempt) -> bool {
        let is_served_elsewhere = self.answers.nodes.iter().any(|peer| {
            let other = self.requests.latest_on(*peer).next();
            other.is_some_and(|other| other.is_served() && other.content == last.content)
        });

        let is_usual = self.list_habits().any(|habit| match habit {
            Habit::Deletes => last.reply == Reply::NotFound && !is_served_elsewhere,
            Habit::Flickers => self.requests.has_served_probe(last.node),
            Habit::Varies(reply) => last.has_ended_like(reply),
            Habit::RejectsRepeats(reply) => last.reply <= reply && !self.fails_new_requests(last.node),
            Habit::Serves | Habit::Never(_) | Habit::Stops => false,
        });

        is_usual || (last.reply.is_decline() && self.may_lack_earlier_write(last.node))
    }

    /// Returns whether a node has failed a series of the load's requests at once, although the faults had
    /// ended.
    fn fails_new_requests(&self, node: NodeId) -> bool {
        let failures = self.requests.latest_on(node).take_while(|attempt| !attempt.is_served());
        let is_new = |attempt: &&Attempt| {
            attempt.origin == Origin::Load
                && attempt.sent >= self.answers.healed_at()
                && !attempt.has_waited()
        };
        failures.filter(is_new).count() >= MIN_SERIES
    }

    /// Returns whether a node declines only requests that depend on a key, and that it has never served.
    /// A fault may have failed the write that they need.
    fn may_lack_earlier_write(&self, node: NodeId) -> bool {
        let attempts = &self.requests.attempts;
        let has_key =
            HttpRequest::from_json(&attempts[0].request.text).is_some_and(|http| http.key.is_some());
        let has_variants = has_key || attempts.iter().any(|attempt| attempt.content != attempts[0].content);
        let mut failures = self.requests.latest_on(node).take_while(|attempt| !attempt.is_served());
        has_variants && !failures.any(|attempt| self.requests.was_served(attempt))
    }

    /// Returns the reply of each node that never serves this type without faults, the best first.
    fn list_replies_of_followers(&self) -> Vec<Reply> {
        let to_reply = |habit| if let Habit::Never(reply) = habit { Some(reply) } else { None };
        let mut replies: Vec<_> = self.list_habits().filter_map(to_reply).collect();
        replies.sort_unstable();
        replies
    }

    /// Returns the habits of the nodes that have got this type.
    fn list_habits(&self) -> impl Iterator<Item = Habit> {
        let asked = self.answers.nodes.iter().filter(|node| self.requests.last_reply_of(**node).is_some());
        asked.map(|node| self.habit_of(*node))
    }

    fn habit_of(&self, node: NodeId) -> Habit {
        self.baseline.habit_of(self.requests, node)
    }
}
