//! Takes the calls of the chosen flows that fit into a diagram, and finds the place of each of their messages
//! among the other events.

use rumormill_diagram::selection::LaneState;
use rumormill_diagram::selection::choice::call_rows::{CallPlaces, CallRows, LaneRank};
use rumormill_diagram::selection::events::indices::{Position, RequestId};
use rumormill_diagram::selection::events::requests::Role;
use rumormill_diagram::selection::events::{Events, MIN_HANG};
use rumormill_engine::sim::PacketHost;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::rounded::TimeFormat;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::calls::{Call, Leg};
use super::{Flows, to_lane};
use crate::packets::connections::message::{Effect, OK, Protocol};

/// Of equal calls in a flow, this many are shown, and then the last one.
const FIRST_REPEATS: usize = 2;
/// Number of the last calls of a node before a fault that come before all other calls.
const CALLS_BEFORE_FAULT: usize = 12;
/// Number of the last calls of a final read or a check that are shown.
const CALLS_OF_WITNESS: usize = 3;

/// The rows that follow requests.
pub(in crate::packets) struct Steps<'a> {
    pub(in crate::packets) flows: &'a Flows<'a>,
    pub(super) events: &'a Events<'a>,
    /// The indices of the chosen calls.
    pub(super) calls: IndexSet<usize>,
    /// The calls that are not chosen only because there is no room.
    pub(super) left_out: IndexSet<usize>,
    /// The messages of the chosen calls, in the order of the run.
    pub(in crate::packets) list: Vec<Step<'a>>,
    /// The requests of the chosen calls.
    pub(in crate::packets) requests: IndexSet<RequestId>,
    /// The positions of the beginnings and outcomes of requests that would only repeat a step.
    pub(in crate::packets) replaced: IndexSet<Position>,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::packets) struct Step<'a> {
    /// The position of the first entry after it.
    pub(in crate::packets) place: Position,
    /// When the message arrives or is dropped. If its sender goes down before that, when it is sent.
    pub(in crate::packets) at: Time,
    pub(super) call: usize,
    pub(super) part: Part,
    pub(super) leg: Leg<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// A request is sent that then hangs on its way.
    Departure,
    Request,
    Response,
    /// A request in one row with its response.
    Both,
    BreakOff,
}

/// How much a flow needs a call to be understood, the most first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    /// It comes from the client, or a fault hits it or follows it.
    Essential,
    Changes,
    Reads,
    /// A proxy passes it on unchanged.
    Forwards,
}

impl<'a> Steps<'a> {
    /// Chooses calls for about `max_rows` rows.
    pub(in crate::packets) fn choose(
        flows: &'a Flows<'a>,
        events: &'a Events<'a>,
        max_rows: usize,
    ) -> Steps<'a> {
        let mut steps = Steps {
            flows,
            events,
            calls: IndexSet::default(),
            left_out: IndexSet::default(),
            list: Vec::new(),
            requests: IndexSet::default(),
            replaced: IndexSet::default(),
        };

        steps.choose_calls(max_rows);
        steps.calls.sort_unstable();

        steps.list = steps.calls.iter().flat_map(|index| steps.to_steps(*index)).collect();
        steps.list.sort_by_key(|step| (step.place, step.at, step.leg.passage.serial));
        for flow in flows.suspects.iter() {
            steps.add_request(flow);
        }
        steps
    }

    fn choose_calls(&mut self, max_rows: usize) {
        let suspects = &self.flows.suspects;
        let mut main: Vec<(Need, usize)> =
            suspects.main.iter().flat_map(|flow| self.list_calls(*flow)).collect();
        main.sort_by_key(|(need, _)| *need);

        let mut forwards = main.split_off(main.partition_point(|(need, _)| *need < Need::Forwards));
        for (_, call) in main {
            if !self.take(&[call], max_rows) {
                self.left_out.insert(call);
            }
        }

        for flow in &suspects.related {
            let mut calls = self.list_calls(*flow);
            let forwarded: Vec<_> = calls.extract_if(.., |(need, _)| *need == Need::Forwards).collect();
            let all: Vec<_> = calls.iter().map(|(_, call)| *call).collect();
            if self.take(&all, max_rows) {
                forwards.extend(forwarded);
            } else if suspects.related.first() == Some(flow) {
                calls.sort_by_key(|(need, _)| *need);
                calls.retain(|(_, call)| !self.take(&[*call], max_rows));
                self.left_out.extend(calls.into_iter().map(|(_, call)| call));
            }
        }

        for flow in &suspects.witnesses {
            let mut calls = self.list_calls(*flow);
            calls.retain(|(need, call)| {
                *need < Need::Forwards && self.flows.calls[*call].effect != Effect::Controls
            });

            let start = calls.len().saturating_sub(CALLS_OF_WITNESS);
            let root = calls[..start].iter().rfind(|(_, call)| self.flows.owners[*call].parent.is_none());
            self.take(
                &root.into_iter().chain(&calls[start..]).map(|(_, call)| *call).collect::<Vec<_>>(),
                max_rows,
            );
        }

        self.take(&forwards.into_iter().map(|(_, call)| call).collect::<Vec<_>>(), max_rows);
    }

    /// Adds all of these calls if they fit. Returns whether they do.
    fn take(&mut self, calls: &[usize], max_rows: usize) -> bool {
        let earlier_count = self.calls.len();
        self.calls.extend(calls);
        let fits = self.calls.len() <= max_rows && self.count_rows() <= max_rows;
        if !fits {
            self.calls.truncate(earlier_count);
        }
        fits
    }

    /// Estimates the number of rows. A call needs one, unless it is disturbed or causes others.
    pub(in crate::packets) fn count_rows(&self) -> usize {
        let parents: IndexSet<usize> =
            self.calls.iter().flat_map(|call| self.list_ancestors(*call)).collect();
        let count = |index: &usize| {
            let call = &self.flows.calls[*index];
            if parents.contains(index) || call.is_disturbed(self.events.usual_latency) {
                call.legs().count()
            } else {
                1
            }
        };

        self.calls.iter().map(count).sum()
    }

    /// Iterates over the calls that have caused a call, the nearest first.
    pub(super) fn list_ancestors(&self, call: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(self.flows.owners[call].parent, |call| self.flows.owners[*call].parent)
    }

    /// Returns the calls of a flow that are worth a row, in order.
    fn list_calls(&self, flow: usize) -> Vec<(Need, usize)> {
        let Flows { calls, owners, flows, is_service, .. } = self.flows;
        let is_disturbed = |call: &Call<'_>| call.is_disturbed(self.events.usual_latency);
        let mut repeats: IndexMap<_, Vec<usize>> = IndexMap::default();
        for index in &flows[flow].calls {
            let call = &calls[*index];
            // Drivers try commands that a server may not know.
            let is_noise = call.effect == Effect::Prepares
                && (!call.is_disturbed(MIN_HANG) || (call.is_error && call.protocol == Protocol::Redis));
            let is_readable = !matches!(call.protocol, Protocol::Binary | Protocol::Tls);

            if !is_noise && (*is_service || (is_readable && !call.is_from_node())) {
                repeats
                    .entry((call.caller, call.callee, call.request_text(), call.response_text()))
                    .or_default()
                    .push(*index);
            }
        }

        let mut indices = Vec::new();
        for mut equal in repeats.into_values() {
            if equal.len() > FIRST_REPEATS {
                equal.drain(FIRST_REPEATS..equal.len() - 1);
            }
            indices.extend(equal);
        }

        indices.sort_unstable();

        let mut needs = Vec::new();
        let mut counts_before_fault: IndexMap<Option<usize>, usize> = IndexMap::default();
        for index in indices.into_iter().rev() {
            let call = &calls[index];
            let parent = owners[index].parent.map(|parent| &calls[parent]);
            let count = counts_before_fault.entry(owners[index].parent).or_default();
            *count += usize::from(
                *count > 0
                    || is_disturbed(call)
                    || parent.is_some_and(|parent| parent.response.is_none() || is_disturbed(parent)),
            );

            let need = match call.effect {
                _ if !call.is_from_node() || (1..=CALLS_BEFORE_FAULT).contains(count) => Need::Essential,
                _ if self.is_forwarded(index) => Need::Forwards,
                Effect::Writes | Effect::Controls => Need::Changes,
                Effect::Reads | Effect::Prepares => Need::Reads,
            };

            needs.push((need, index));
        }

        needs.reverse();
        needs
    }

    /// Returns whether a call has the same request as the call that it serves.
    pub(super) fn is_forwarded(&self, index: usize) -> bool {
        let Flows { calls, owners, .. } = self.flows;
        owners[index].parent.is_some_and(|parent| {
            calls[parent].request_text().eq_ignore_ascii_case(calls[index].request_text())
        })
    }

    fn to_steps(&self, index: usize) -> Vec<Step<'a>> {
        let Events { entries, .. } = self.events;
        let call = &self.flows.calls[index];
        let mut steps = Vec::new();
        for (part, leg) in
            [(Part::Request, call.request), (Part::Response, call.response), (Part::BreakOff, call.break_off)]
        {
            let Some(leg) = leg else { continue };
            let place = Position(entries.partition_point(|entry| entry.serial < leg.passage.serial));
            let mut step = Step { place, at: leg.passage.at, call: index, part, leg };
            let sender = to_lane(leg.passage.src);

            if part == Part::BreakOff {
                // The row of the fault says why a caller is gone.
                let is_down = self.events.lives.state_at(sender, place.previous()) == LaneState::Down;
                if is_down && leg.passage.src == call.caller {
                    continue;
                }
            } else if let Some(outage) =
                self.events.lives.next_outage(sender, leg.passage.sent).filter(|outage| *outage < place)
            {
                step.at = leg.passage.sent;
                step.place = Position(entries.partition_point(|entry| entry.at <= step.at)).min(outage);
            } else if part == Part::Request
                && leg.has_arrived()
                && leg.is_disturbed(MIN_HANG.max(self.events.usual_latency))
            {
                let at = leg.passage.sent;
                steps.push(Step {
                    place: Position(entries.partition_point(|entry| entry.at <= at)),
                    at,
                    part: Part::Departure,
                    ..step
                });

                // Only the delay of a handshake matters.
                if call.effect == Effect::Prepares && !call.is_error {
                    break;
                }
            }

            steps.push(step);
        }
        steps
    }

    /// Notes the request of a flow, if any of its calls is chosen. In HTTP, the client's messages say all
    /// about the request and its outcome.
    fn add_request(&mut self, flow: usize) {
        let Flows { calls, flows, is_service, .. } = self.flows;
        let Some(index) = flows[flow].request() else { return };
        let mut own =
            flows[flow].calls.iter().filter(|call| matches!(calls[**call].caller, PacketHost::Client(_)));
        let Some(last) = own.clone().rfind(|call| self.calls.contains(*call)) else { return };
        self.requests.insert(index);

        let request = &self.events.requests[index];
        let method = calls[*last].request_text().split(' ').next().unwrap_or_default();
        let is_plain_http =
            *is_service || self.events.texts.at(request.invoke).label.head.starts_with(method);
        if calls[*last].protocol != Protocol::Http || !is_plain_http {
            return;
        }

        self.replaced.insert(request.invoke);
        let is_answered = calls[*last].response.is_some() && calls[*last].break_off.is_none();

        // The outcome of a built-in workload says what is wrong with it.
        let has_verdict = request.role == Role::Offending && !self.events.focus.is_check;
        if is_answered && !has_verdict && own.next_back() == Some(last) {
            self.replaced.extend(request.end);
        }
    }

    /// Puts responses into the rows of their requests where that keeps the order. `others` are the positions
    /// of all other rows.
    ///
    /// Such a row is about the server, which gets the request and answers. Only messages that arrive after
    /// its answer may lie between.
    pub(in crate::packets) fn join_responses(&mut self, others: &[Position]) {
        for last in (0..self.list.len()).rev() {
            let response = self.list[last];
            let first = self.list[..last].iter().rposition(|step| step.call == response.call);
            let Some(first) = first.filter(|first| self.list[*first].part == Part::Request) else { continue };
            let request = self.list[first];
            if response.part != Part::Response
                || response.leg.is_disturbed(self.events.usual_latency)
                || others.iter().any(|position| (request.place..response.place).contains(position))
            {
                continue;
            }

            let answered = response.leg.passage.sent;
            let is_later = |step: &Step<'_>| {
                // Within one instant, a call that the server answers sooner may be what this one has waited
                // for.
                let overtakes = step.leg.passage.dst == request.leg.passage.dst
                    && self.flows.calls[step.call]
                        .response
                        .is_some_and(|other| other.passage.serial < response.leg.passage.serial);
                (step.at > answered || (answered == request.at && !overtakes))
                    && self.list_ancestors(step.call).all(|call| call != request.call)
            };

            if self.list[first + 1..last].iter().all(is_later) {
                self.list[first].part = Part::Both;
                self.list.remove(last);
            } else if response.leg.text == OK && answered.since(request.at) <= self.events.usual_latency {
                self.list.remove(last);
            }
        }
    }

    /// Returns whether a node works on a shown call of a main flow at this time.
    pub(in crate::packets) fn is_serving(&self, node: NodeId, at: Time) -> bool {
        let Flows { calls, owners, suspects, .. } = self.flows;
        self.calls.iter().filter(|index| suspects.main.contains(&owners[**index].flow)).any(|index| {
            let call = &calls[*index];
            let end = call.response.or(call.break_off).map_or(call.first.at, |leg| leg.passage.sent);
            to_lane(call.callee) == node && (call.first.at..=end).contains(&at)
        })
    }

    /// Returns whether a message of a shown call arrives on a lane at this time.
    pub(in crate::packets) fn has_arrival(&self, lane: NodeId, at: Time) -> bool {
        let mut legs = self.calls.iter().flat_map(|index| self.flows.calls[*index].legs());
        legs.any(|leg| to_lane(leg.passage.dst) == lane && leg.passage.at == at)
    }

    /// Returns whether a database answers a shown statement with an error at this time. Its log then only
    /// repeats that.
    pub(in crate::packets) fn has_sql_error(&self, node: NodeId, at: Time) -> bool {
        self.list.iter().any(|step| {
            let call = &self.flows.calls[step.call];
            call.is_error
                && call.protocol == Protocol::Sql
                && to_lane(call.callee) == node
                && step.leg.passage.sent == at
        })
    }

    pub(in crate::packets) fn to_places(&self) -> CallPlaces {
        CallPlaces {
            places: self.list.iter().map(|step| step.place).collect(),
            replaced: self.replaced.clone(),
        }
    }

    pub(in crate::packets) fn to_rows(&self, format: TimeFormat) -> CallRows {
        let hosts = self.list.iter().flat_map(|step| [step.leg.passage.src, step.leg.passage.dst]);
        let lanes: IndexSet<NodeId> = hosts.map(to_lane).collect();
        let is_replaced = |index: &&RequestId| self.replaced.contains(&self.events.requests[**index].invoke);
        CallRows {
            rows: self.list.iter().map(|step| (step.place, self.to_row(step, format))).collect(),
            lanes: lanes.into_iter().map(|lane| (lane, self.rank_lane(lane))).collect(),
            requests: self.requests.clone(),
            request_count: self.requests.iter().filter(is_replaced).count(),
            message_count: self.count_messages(),
            has_clients: true,
            is_service: self.flows.is_service,
            advice: self.flows.advise_on_encryption(),
        }
    }

    fn rank_lane(&self, lane: NodeId) -> LaneRank {
        let Flows { calls, owners, flows, is_service, .. } = self.flows;
        let served = self.calls.iter().filter(|call| *is_service && to_lane(calls[**call].callee) == lane);
        let of_requests = served.clone().filter(|call| flows[owners[**call].flow].request().is_some());
        let made = self.calls.iter().filter(|call| to_lane(calls[**call].caller) == lane);
        let depths = of_requests.map(|call| self.list_ancestors(*call).count() + 1);
        let depth = depths
            .chain(made.map(|call| self.list_ancestors(*call).count()))
            .max()
            .filter(|depth| *depth > 0);

        match depth {
            Some(depth) => LaneRank::Tier(depth),
            None if served.count() > 0 => LaneRank::Background,
            None => LaneRank::Other,
        }
    }
}
