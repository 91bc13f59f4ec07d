//! The rows `cause` and `cure`, for the usual mistakes with requests and replies.
//!
//! Correct nodes also get errors, time out and leave messages unanswered. So a rule needs a mistake that the
//! nodes make throughout a run, and a problem that it can explain. No rule reads the text of an error.

use rumormill_diagram::selection::Timeline;
use rumormill_diagram::selection::events::exchanges::{Call, Exchanges, Message, parse_content};
use rumormill_diagram::selection::events::remarks::Remark;
use rumormill_diagram::selection::timeline::Outcome;
use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::{format_count, printable, truncate_chars};
use rumormill_engine::base::time::Span;
use rumormill_engine::node::ErrorCode;
use rumormill_engine::node::service::Service;
use rumormill_engine::sim::outcomes::describes_state;
use rumormill_engine::workload::{ReadOrWrite, Verdict};
use serde_json::Value as Json;

use crate::judging::Summary;
use crate::judging::summary::programs::IgnoredOutput;

/// Minimum number of equal outcomes that are not taken for chance.
const MIN_REPEATS: usize = 10;
/// The time before the end of a run in which a message may still wait for its reply.
const REPLY_TIME: Span = Span::from_secs(1);
/// Maximum length of a type or an error that a node has written, in characters.
const MAX_QUOTED_CHARS: usize = 80;

struct Advice {
    cause: String,
    cure: String,
}

/// Returns the rows `cause` and `cure` with their labels, or no rows if no rule applies to the run.
pub fn list_advice(timeline: &Timeline, summary: &Summary) -> Vec<(&'static str, String)> {
    let programs = &summary.programs;
    if summary.verdict == Verdict::Pass || programs.has_client_programs || !programs.failures.is_empty() {
        return Vec::new();
    }

    let run = FailedRun { summary, exchanges: Exchanges::new(timeline) };
    match run.find_advice() {
        Some(Advice { cause, cure }) => vec![("cause", cause), ("cure", cure)],
        None => Vec::new(),
    }
}

struct FailedRun<'a> {
    summary: &'a Summary,
    exchanges: Exchanges<'a>,
}

/// The delivered messages of one type that are no replies themselves.
#[derive(Default)]
struct Requests<'a> {
    messages: Vec<&'a Message<'a>>,
    /// What the receivers have sent back, each with its request.
    reactions: Vec<(&'a Message<'a>, &'a Message<'a>)>,
}

impl FailedRun<'_> {
    fn find_advice(&self) -> Option<Advice> {
        let requests = self.group_requests();
        let of_any_problem = self
            .explain_stale_answer()
            .or_else(|| requests.values().find_map(|requests| self.explain_errors(requests)));
        // The error on a program's stderr explains more than its silence.
        if of_any_problem.is_some()
            || !self.summary.is_about_absence()
            || !self.summary.programs.errors.is_empty()
        {
            return of_any_problem;
        }

        self.explain_ignored_output()
            .or_else(|| requests.values().find_map(|requests| self.explain_unmatched_replies(requests)))
            .or_else(|| self.explain_unanswered_calls(&requests))
            .or_else(|| self.explain_unused_values())
    }

    /// Returns whether a call has waited in vain, although no fault had begun and no message was lost.
    fn is_stuck(&self, call: &Call<'_>) -> bool {
        !has_result(call) && call.has_waited() && self.exchanges.disturbed_at.is_none_or(|at| call.ended < at)
    }

    /// Returns the types of the calls that have got a result.
    fn list_served_types(&self) -> IndexSet<&str> {
        self.exchanges.calls.iter().filter(|call| has_result(call)).map(|call| &*call.tag).collect()
    }

    fn group_requests(&self) -> IndexMap<&str, Requests<'_>> {
        let messages = &self.exchanges.messages;
        let mut groups: IndexMap<&str, Requests<'_>> = IndexMap::default();
        for message in messages {
            if self.may_need_reply(message) {
                groups.entry(&message.header.tag).or_default().messages.push(message);
            }
            if let Some(request) = message.request.or(message.trigger).map(|index| &messages[index])
                && self.may_need_reply(request)
            {
                groups.entry(&request.header.tag).or_default().reactions.push((request, message));
            }
        }

        // A type that only ever reacts to its receiver is an acknowledgement.
        groups.retain(|_, group| group.messages.iter().any(|message| message.trigger.is_none()));
        groups
    }

    fn may_need_reply(&self, message: &Message<'_>) -> bool {
        message.header.reply_to.is_none()
            && message.arrived.is_some_and(|at| at + REPLY_TIME <= self.exchanges.end)
    }

    /// Explains a wrong read for which a store has given a stale answer.
    fn explain_stale_answer(&self) -> Option<Advice> {
        let evidence = self.summary.evidence()?;
        let operation = evidence.operations.get(evidence.offending?)?.index;
        let call = self.exchanges.calls.iter().rfind(|call| call.operation == operation)?;
        let Some(Remark::Stale(service)) = call.remark else { return None };
        if !has_result(call) {
            return None;
        }

        let cure = if service == Service::SeqKv {
            "before the read, write a unique value to a spare key: a node sees everything that precedes \
             its own write. Or use lin-kv"
        } else {
            "use lin-kv for data that changes, because lww-kv may even miss a node's own writes"
        };
        let cause = format!(
            "while {} handled this {}, {service} answered from an older state. It may do so, however long \
             ago the last write was",
            call.node,
            quote(&call.tag)
        );
        Some(Advice { cause, cure: cure.to_owned() })
    }

    /// Explains a type of message that peers always answer with the same error.
    fn explain_errors(&self, requests: &Requests<'_>) -> Option<Advice> {
        let replies = requests.reactions.iter().map(|(_, reply)| reply);
        let errors = replies.filter(|reply| reply.header.tag.eq_ignore_ascii_case("error"));
        let errors: Vec<Json> = errors.map(|reply| parse_content(reply.body)).collect();
        let first = errors.first()?;
        if errors.len() < requests.messages.len() || errors.iter().any(|error| error["code"] != first["code"])
        {
            return None;
        }

        // If a fault may explain the problem, errors from before its requests do not.
        if self.exchanges.disturbed_at.is_some()
            && let Some(cited) = self.summary.evidence().and_then(|evidence| evidence.operations.first())
            && requests.messages.iter().all(|message| message.envelope.sent < cited.invoked)
        {
            return None;
        }

        // In a run without faults, at least a leader accepts a message.
        let receivers: IndexSet<NodeId> =
            requests.messages.iter().map(|message| message.envelope.dst).collect();
        let is_general = self.exchanges.disturbed_at.is_none()
            && errors.len() >= MIN_REPEATS
            && receivers.len() == self.summary.nodes as usize;

        let tag = quote(&requests.messages[0].header.tag);
        let number = first["code"].as_u64();
        let cure = match number.and_then(ErrorCode::from_number) {
            _ if !is_general && !self.summary.is_about_absence() => return None,
            Some(ErrorCode::NotSupported) => {
                format!("add a handler for {tag}, or send a type that the nodes handle")
            }
            Some(ErrorCode::MalformedRequest) => format!("send the fields that the handler of {tag} expects"),
            Some(ErrorCode::Crash) | None if is_general && self.summary.is_about_absence() => {
                format!("find out why the handler of {tag} fails on every node, even without a fault")
            }
            Some(_) | None => return None,
        };

        let error = number.map_or_else(|| "an error".to_owned(), |number| format!("error {number}"));
        let text = first["text"].as_str().map_or_default(|text| format!(": {}", shorten(text)));
        // A shrunk run has too few messages for a claim about all.
        let subject = if errors.len() < MIN_REPEATS {
            format!("{} answers", receivers[0])
        } else {
            "peers answer every".to_owned()
        };
        Some(Advice { cause: format!("{subject} {tag} with {error}{text}"), cure })
    }

    /// Explains output of a program that never became an event.
    fn explain_ignored_output(&self) -> Option<Advice> {
        let served = self.list_served_types();
        if !self.exchanges.calls.iter().any(|call| self.is_stuck(call) || !served.contains(&*call.tag)) {
            return None;
        }

        Some(match self.summary.programs.ignored_output? {
            IgnoredOutput::UnmatchedReply => Advice {
                cause:
                    "the nodes send replies that match no open request, so clients ignore them and time out"
                        .to_owned(),
                cure: "copy the msg_id of each request into the in_reply_to of its reply".to_owned(),
            },
            IgnoredOutput::UnsupportedRequest(service) => {
                let types = if service == Service::LinTso { "`ts`" } else { "`read`, `write` and `cas`" };
                Advice {
                    cause: format!(
                        "{service} gets a type of request that it does not know. As in Maelstrom, it sends \
                         no answer, not even an error"
                    ),
                    cure: format!("send only {types} to {service}"),
                }
            }
        })
    }

    /// Explains a type of message whose replies mostly do not name it, while clients wait for them.
    fn explain_unmatched_replies(&self, requests: &Requests<'_>) -> Option<Advice> {
        let unmatched: Vec<_> =
            requests.reactions.iter().filter(|(request, reply)| is_unmatched(request, reply)).collect();
        if 2 * unmatched.len() <= requests.messages.len() {
            return None;
        }

        let mut stuck = self.exchanges.calls.iter().filter(|call| self.is_stuck(call)).take(MIN_REPEATS);
        let (request, reply) =
            stuck.find_map(|call| unmatched.iter().find(|(request, _)| call.has_caused(request)))?;

        let tag = quote(&request.header.tag);
        let id = shorten(&request.header.id.as_ref()?.to_string());
        let named = match &reply.header.reply_to {
            Some(id) => format!("with in_reply_to {}", shorten(&id.to_string())),
            None => "without in_reply_to".to_owned(),
        };
        Some(Advice {
            cause: format!(
                "the replies to {tag} match no request: {} answers msg_id {id} of {} {named}",
                reply.envelope.src, reply.envelope.dst
            ),
            cure: format!("copy the msg_id of each {tag} into the in_reply_to of its reply"),
        })
    }

    /// Explains a type of call that never gets a result.
    fn explain_unanswered_calls(&self, requests: &IndexMap<&str, Requests<'_>>) -> Option<Advice> {
        // Nodes that answer after the timeout are only slow.
        if self.summary.counters.late > 0 {
            return None;
        }

        let calls = &self.exchanges.calls;
        let served = self.list_served_types();
        let stuck = calls.iter().find(|call| self.is_stuck(call) && !served.contains(&*call.tag))?;
        let alike: Vec<_> = calls.iter().filter(|call| call.tag == stuck.tag).collect();
        let is_silent = alike.iter().all(|call| !matches!(call.outcome, Outcome::Error(_)));

        // The node may wait for these messages, or may not expect a reply.
        let awaited = requests.iter().find(|(_, requests)| {
            requests.reactions.is_empty()
                && requests
                    .messages
                    .iter()
                    .any(|message| message.header.id.is_some() && stuck.has_caused(message))
        });

        let tag = quote(&stuck.tag);
        let count = format_count(alike.len() as u64, "request");
        let outcome = if is_silent { "is answered" } else { "succeeds" };
        let mut cause = format!("no {tag} of a client {outcome} ({count}), even without a fault");
        let cure = match awaited.map(|(awaited, _)| quote(awaited)) {
            Some(awaited) => {
                cause += &format!(". The node sends {awaited} for it, which no peer answers");
                format!(
                    "reply to each {tag}. If its handler waits for a reply to {awaited}, let the peers \
                     send one"
                )
            }
            None if is_silent => format!(
                "reply to each {tag}. If its handler waits for something first, find out why that never \
                 happens"
            ),
            None => return None,
        };
        Some(Advice { cause, cure })
    }

    /// Explains a lost value that has arrived at its node, if no read shows any value from a peer.
    fn explain_unused_values(&self) -> Option<Advice> {
        let Exchanges { calls, messages, disturbed_at, .. } = &self.exchanges;
        let lost: Json = serde_json::from_str(&self.summary.problems.first()?.value.as_ref()?.text()).ok()?;
        let node = *self.summary.evidence()?.nodes.first()?;

        let mut writes: IndexMap<Json, &Call<'_>> = IndexMap::default();
        for call in calls.iter().filter(|call| call.access == ReadOrWrite::Changes) {
            writes.extend(list_values(parse_content(call.request)).into_iter().map(|value| (value, call)));
        }

        // With few values, a number in a message may be equal to the lost one by chance.
        let write = writes.get(&lost).filter(|write| write.node != node)?;
        let may_be_chance = writes.len() < MIN_REPEATS && disturbed_at.is_some();
        if may_be_chance || self.summary.counters.crashes > 0 {
            return None;
        }

        for call in calls.iter().filter(|call| call.access == ReadOrWrite::Reads) {
            let shown = list_values(parse_content(call.response));
            if shown.iter().any(|value| writes.get(value).is_none_or(|write| write.node != call.node)) {
                return None;
            }
        }

        let mut carriers =
            messages.iter().filter(|message| list_values(parse_content(message.body)).contains(&lost));
        let first = carriers.clone().next()?.envelope;
        if first.src != write.node || first.sent < write.arrived {
            return None;
        }

        let arrival = carriers.find(|message| {
            message.envelope.dst == node
                && message.arrived.is_some_and(|at| at + REPLY_TIME <= self.exchanges.end)
        })?;
        let tag = quote(&arrival.header.tag);
        let missing = if writes.len() < MIN_REPEATS { "it there" } else { "any value that a peer has sent" };
        Some(Advice {
            cause: format!(
                "{tag} arrives at {node} with {}, but no read shows {missing}",
                shorten(&lost.to_string())
            ),
            cure: format!(
                "check that a handler gets {tag}, and adds its values to those that a read returns"
            ),
        })
    }
}

/// Returns whether a call has succeeded, or has got an error that tells the state, as a failed `cas` does.
fn has_result(call: &Call<'_>) -> bool {
    match call.outcome {
        Outcome::Ok => true,
        Outcome::Error(number) => ErrorCode::from_number(number).is_some_and(describes_state),
        Outcome::TimedOut | Outcome::Dropped => false,
    }
}

/// Returns whether a reaction is meant as the reply to a request, but does not name it.
fn is_unmatched(request: &Message<'_>, reaction: &Message<'_>) -> bool {
    let is_reply = reaction.header.reply_to.is_some()
        || reaction.header.tag.strip_suffix("_ok") == Some(&request.header.tag);
    is_reply
        && request.header.id.is_some()
        && !request.is_answered
        && reaction.header.reply_to != request.header.id
}

/// Returns the numbers and strings at any depth of some JSON.
fn list_values(json: Json) -> Vec<Json> {
    match json {
        Json::Array(items) => items.into_iter().flat_map(list_values).collect(),
        Json::Object(fields) => fields.into_values().flat_map(list_values).collect(),
        Json::Number(_) | Json::String(_) => vec![json],
        Json::Null | Json::Bool(_) => Vec::new(),
    }
}

fn shorten(text: &str) -> String {
    printable(&truncate_chars(text, MAX_QUOTED_CHARS))
}

fn quote(tag: &str) -> String {
    format!("`{}`", shorten(tag))
}
