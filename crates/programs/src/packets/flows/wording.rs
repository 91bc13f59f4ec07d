//! Puts the steps of flows into words, and shortens long statements and results.

use rumormill_diagram::selection::events::identifiers::find_values;
use rumormill_diagram::selection::events::requests::Role;
use rumormill_diagram::selection::rows::describe_fate;
use rumormill_diagram::selection::{Arrow, Label, Row, Shape};
use rumormill_engine::sim::PacketHost;
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::rounded::{TimeFormat, format_span};
use rumormill_node::base::text::{format_count, truncate_chars};

use super::calls::Call;
use super::owners::Source;
use super::steps::{Part, Step, Steps};
use super::{Flows, to_lane};
use crate::packets::connections::message::{Effect, Protocol, without_middle};
use crate::packets::connections::sql::abbreviate;

/// Maximum lengths of a request and of a response, in characters.
const MAX_REQUEST_CHARS: usize = 220;
const MAX_RESPONSE_CHARS: usize = 110;
/// A longer statement loses what an object-relational mapper has added.
const MAX_VERBATIM_CHARS: usize = 90;
/// Length of the start of a long response, and of what is shown on each side of a followed id in it, in
/// characters.
const START_CHARS: usize = 44;
const CONTEXT_CHARS: usize = 14;
/// Maximum number of requests without a row that are named for one packet.
const MAX_OTHER_COMMANDS: usize = 3;

impl Steps<'_> {
    /// Returns the row of a step, without its time as text and without the states of the lanes.
    pub(in crate::packets) fn to_row(&self, step: &Step<'_>, format: TimeFormat) -> Row {
        let Flows { calls, owners, flows, .. } = self.flows;
        let call = &calls[step.call];
        let text = match step.part {
            Part::Departure | Part::Request => self.describe_request(step.call),
            Part::Both => {
                format!("{} → {}", self.describe_request(step.call), self.describe_response(step.call))
            }
            Part::Response if call.protocol == Protocol::Http || call.request.is_none() => {
                self.describe_response(step.call)
            }
            Part::Response => format!("→ {}", self.describe_response(step.call)),
            Part::BreakOff => step.leg.text.to_owned(),
        };

        let tag = self.name_owner(step.call).map_or_default(|name| format!("{name}: "));

        let flow = &flows[owners[step.call].flow];
        let request = flow.request().map(|index| &self.events.requests[index]);
        let is_outcome = matches!(step.part, Part::Response | Part::Both)
            && flow.calls.iter().rfind(|index| !calls[**index].is_from_node()) == Some(&step.call)
            && request.and_then(|request| request.end).is_some_and(|end| self.replaced.contains(&end));

        let passage = step.leg.passage;
        let mut remarks = self.list_remarks(step, format);
        remarks.extend(self.describe_rest_of_packet(step));
        Row {
            at: step.at,
            time: String::new(),
            shape: Shape::Arrows(vec![Arrow {
                src: to_lane(passage.src),
                dst: to_lane(passage.dst),
                is_dropped: !step.leg.has_arrived(),
            }]),
            label: Label::plain(tag + &text),
            remark: remarks.join(", "),
            change: String::new(),
            operation: request.map(|request| request.operation),
            is_offending: is_outcome && request.is_some_and(|request| request.role == Role::Offending),
            is_fatal_line: false,
            states: Vec::new(),
        }
    }

    /// Names the requests that have no row, if this step has the last shown request of their packet.
    fn describe_rest_of_packet(&self, step: &Step<'_>) -> Option<String> {
        if !matches!(step.part, Part::Request | Part::Both) {
            return None;
        }

        let is_in_packet = |index: &usize| {
            self.flows.calls[*index].request.is_some_and(|leg| leg.passage.serial == step.leg.passage.serial)
        };

        let (shown, hidden): (Vec<usize>, Vec<usize>) =
            (0..self.flows.calls.len()).filter(is_in_packet).partition(|index| self.calls.contains(index));
        if shown.last() != Some(&step.call) || hidden.is_empty() {
            return None;
        }

        // Of each command, the first is named.
        let mut commands = IndexSet::default();
        let texts = hidden.iter().map(|index| self.flows.calls[*index].request_text());
        let examples = texts.filter(|text| commands.insert(text.split(' ').next())).take(MAX_OTHER_COMMANDS);

        let mut named: Vec<_> = examples.map(|text| truncate_chars(text, START_CHARS).into_owned()).collect();
        if named.len() < hidden.len() {
            named.push(format!("{} more", hidden.len() - named.len()));
        }

        Some(format!("the packet also has: {}", named.join("; ")))
    }

    /// Returns the number of messages between nodes that the rows show.
    pub(in crate::packets) fn count_messages(&self) -> usize {
        let calls =
            self.calls.iter().map(|index| &self.flows.calls[*index]).filter(|call| call.is_from_node());
        calls.flat_map(Call::legs).map(|leg| leg.passage.serial).collect::<IndexSet<_>>().len()
    }

    /// Returns a letter for the request behind a call, with the number of its attempt from the second on. A
    /// lone request needs none.
    fn name_owner(&self, call: usize) -> Option<String> {
        let Flows { calls, owners, flows, suspects, is_service, .. } = self.flows;
        let root_of = |call: usize| self.list_ancestors(call).last().unwrap_or(call);
        let is_named = |flow: &usize| flows[*flow].request().is_some() && !suspects.witnesses.contains(flow);
        let named: IndexSet<usize> =
            self.calls.iter().map(|call| owners[*call].flow).filter(is_named).collect();
        let attempts = self.list.iter().filter(|step| named.contains(&owners[step.call].flow));
        let are_attempts_mixed = !attempts.map(|step| root_of(step.call)).is_sorted();
        if !is_service || (named.len() < 2 && !are_attempts_mixed) {
            return None;
        }

        let letter = ('A'..='Z').nth(named.get_index_of(&owners[call].flow)?)?;
        let root = root_of(call);
        Some(match self.count_equal_calls(root) {
            attempt @ 2.. if calls[root].protocol == Protocol::Http => format!("{letter}{attempt}"),
            _ => letter.to_string(),
        })
    }

    /// Iterates over the earlier calls of the task that makes a call, the latest first.
    fn list_earlier(&self, call: usize) -> impl Iterator<Item = usize> {
        let Flows { owners, flows, .. } = self.flows;
        let of_flow = flows[owners[call].flow].calls.iter().rev().copied();
        of_flow.filter(move |other| *other < call && owners[*other] == owners[call])
    }

    /// Returns how often the task of a call has made its request, with this call.
    fn count_equal_calls(&self, call: usize) -> usize {
        let calls = &self.flows.calls;
        1 + self
            .list_earlier(call)
            .filter(|other| calls[*other].request_text() == calls[call].request_text())
            .count()
    }

    fn describe_request(&self, index: usize) -> String {
        let call = &self.flows.calls[index];
        let text = call.request_text();
        match call.protocol {
            Protocol::Http if self.is_forwarded(index) => {
                truncate_chars(&text.split(' ').take(2).collect::<Vec<_>>().join(" "), START_CHARS)
                    .into_owned()
            }
            Protocol::Sql if text.chars().count() > MAX_VERBATIM_CHARS => {
                without_middle(&abbreviate(text), MAX_REQUEST_CHARS)
            }
            _ => without_middle(text, MAX_REQUEST_CHARS),
        }
    }

    fn describe_response(&self, index: usize) -> String {
        let Flows { calls, owners, .. } = self.flows;
        let text = calls[index].response_text();
        let is_passed_on = owners[index].parent.is_some_and(|parent| calls[parent].response_text() == text);
        if calls[index].protocol == Protocol::Http && is_passed_on {
            return truncate_chars(text.split(['{', '[']).next().unwrap_or_default().trim_end(), START_CHARS)
                .into_owned();
        }

        let request_of = |value: &str| self.events.request_ids.get(value).copied();
        let is_list = find_values(text).filter_map(request_of).collect::<IndexSet<_>>().len() > 1;
        if text.chars().count() <= MAX_RESPONSE_CHARS || !is_list {
            return truncate_chars(text, MAX_RESPONSE_CHARS).into_owned();
        }

        let is_followed =
            |value: &&str| self.flows.main_requests().any(|main| request_of(value) == Some(main));
        let id = find_values(text).find(is_followed);
        let offsets = id.into_iter().flat_map(|id| text.match_indices(id)).take(2);
        let mut parts: Vec<_> = offsets
            .map(|(offset, id)| offset.saturating_sub(CONTEXT_CHARS)..offset + id.len() + CONTEXT_CHARS)
            .collect();
        parts.push(0..START_CHARS);

        let mut excerpt = String::new();
        for (offset, c) in text.char_indices() {
            if parts.iter().any(|part| part.contains(&offset)) {
                excerpt.push(c);
            } else if !excerpt.ends_with(" .. ") {
                excerpt += " .. ";
            }
        }
        excerpt.trim_end().to_owned()
    }

    fn list_remarks(&self, step: &Step<'_>, format: TimeFormat) -> Vec<String> {
        let call = &self.flows.calls[step.call];
        let passage = step.leg.passage;
        let mut remarks = Vec::new();
        if step.part == Part::Departure {
            return vec![format!("held up until {}", format.format(passage.at))];
        }
        if matches!(step.part, Part::Request | Part::Both) {
            remarks.extend(self.describe_context(step.call));
        }

        if let Some(fate) = describe_fate(passage.fate, to_lane(passage.dst)) {
            remarks.push(fate);
        } else if step.at < passage.at {
            remarks.push(format!("arrives at {}", format.format(passage.at)));
        } else if step.leg.is_disturbed(self.events.usual_latency) {
            remarks.push(format!("sent at {}", format.format(passage.sent)));
        }

        match (step.part, call.response, call.break_off) {
            (Part::Request, None, None) if call.awaits_response && step.leg.has_arrived() => {
                remarks.push("no answer".to_owned())
            }
            (Part::Response, _, Some(end))
                if step.leg.has_arrived()
                    && end.passage.src == call.caller
                    && end.passage.sent < passage.at =>
            {
                remarks.push("too late".to_owned());
            }
            (Part::Both, Some(response), _)
                if response.passage.sent.since(passage.at) > self.events.usual_latency =>
            {
                remarks.push(format!("after {}", format_span(response.passage.sent.since(passage.at))));
            }
            _ => {}
        }
        remarks
    }

    /// Says what the text of a request does not show: that it is repeated, or where it stands towards
    /// transactions and other calls.
    fn describe_context(&self, index: usize) -> Vec<String> {
        let Flows { calls, owners, flows, .. } = self.flows;
        let call = &calls[index];
        let mut remarks = Vec::new();
        let is_first = !self.list_earlier(index).any(|other| self.calls.contains(&other));

        if is_first
            && owners[index].parent.is_none()
            && flows[owners[index].flow].source == Source::Background
        {
            remarks.push("in the background".to_owned());
        }

        let skipped = self.list_earlier(index).take_while(|other| !self.calls.contains(other));
        if let count @ 1.. = skipped.filter(|other| self.left_out.contains(other)).count() {
            remarks.push(format!("after {} not shown", format_count(count as u64, "call")));
        }

        if let (count @ 2.., Effect::Reads | Effect::Writes) = (self.count_equal_calls(index), call.effect) {
            let is_retry = matches!(call.caller, PacketHost::Client(_)) && call.protocol == Protocol::Http;
            remarks.push(if is_retry {
                format!("attempt {count}")
            } else {
                format!("sent {count} times now")
            });
        }

        if call.protocol == Protocol::Sql && call.effect != Effect::Prepares {
            remarks.extend(self.describe_transaction(index));
        }
        remarks
    }

    fn describe_transaction(&self, index: usize) -> Option<String> {
        let Flows { calls, owners, .. } = self.flows;
        let call = &calls[index];
        match call.transaction {
            Some(first) if first == index => {
                (call.effect != Effect::Controls).then(|| "begins a transaction".to_owned())
            }
            Some(first) if owners[first] == owners[index] => None,
            Some(first) => Some(match self.name_owner(first) {
                Some(name) => format!("in the transaction of {name}"),
                None => "in a transaction that was left open".to_owned(),
            }),
            None => {
                let first =
                    self.list_earlier(index).find(|other| calls[*other].transaction == Some(*other))?;
                let last = calls.iter().rposition(|other| other.transaction == Some(first))?;
                let is_open = last > index || last == first || calls[last].effect != Effect::Controls;
                (is_open && calls[first].callee == call.callee && calls[first].connection != call.connection)
                    .then(|| "on another connection, outside the transaction".to_owned())
            }
        }
    }
}
