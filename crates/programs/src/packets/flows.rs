//! Follows the requests of client programs through all tiers of a system.
//!
//! A *call* is a request on a connection with its response. A *flow* is all calls that one request of a
//! client causes, or one round of a background job. `calls` finds the calls, `owners` their flows, and
//! `suspects` the flows that explain the failure. `steps` takes the calls that fit into a diagram, `faults`
//! finds what has hit them, and `wording` puts them into words.

use rumormill_diagram::packets::PacketReader as _;
use rumormill_diagram::selection::choice::call_rows::{CHECK_LANE, CLIENT_LANE};
use rumormill_diagram::selection::events::Events;
use rumormill_diagram::selection::events::indices::RequestId;
use rumormill_engine::sim::PacketHost;
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::id::labels::label_of;
use rumormill_node::id::NodeId;

use super::transfers::Transfers;
use crate::packets::connections::message::{Effect, Protocol};

mod calls;
mod faults;
mod owners;
pub(super) mod steps;
mod suspects;
mod wording;

use calls::Call;
use owners::{Flow, Owner, Source};
use suspects::Suspects;

#[derive(Default)]
pub(super) struct Flows<'a> {
    calls: Vec<Call<'a>>,
    /// The owner of each call.
    owners: Vec<Owner>,
    flows: Vec<Flow>,
    suspects: Suspects,
    /// The serial numbers of the segments with new data that belong to no call.
    pub(super) serials: IndexSet<u64>,
    /// Whether the followed requests pass through several tiers, or consist of SQL. Their calls then get most
    /// of a diagram.
    pub(super) is_service: bool,
}

impl<'a> Flows<'a> {
    pub(super) fn new(kept: &'a Transfers, events: &Events<'_>) -> Flows<'a> {
        let count = kept.list.partition_point(|(passage, _)| {
            passage.serial < events.end_serial && events.focus.until.is_none_or(|until| passage.at <= until)
        });
        let transfers = &kept.list[..count];

        let (mut calls, serials) = calls::find_calls(transfers);
        // The responses to the last calls of a very long run have not been kept.
        if kept.full_at().is_some() && count == kept.list.len() {
            let unanswered = calls.iter_mut().filter(|call| call.response.is_none());
            for call in unanswered {
                call.awaits_response = false;
            }
        }

        let (flows, owners) = owners::find_flows(&calls, events);
        let mut flows = Flows { calls, owners, flows, serials, ..Flows::default() };
        flows.suspects = suspects::find_suspects(&flows, events);
        flows.is_service = flows.has_tiers(events);
        flows
    }

    /// Returns whether a followed request leads to SQL, or to a readable call of a node that is no peer of
    /// its caller. Peers call each other, get requests of the workload, or have the same role.
    fn has_tiers(&self, events: &Events<'_>) -> bool {
        let links: IndexSet<_> = self.calls.iter().map(|call| (call.caller, call.callee)).collect();
        let asked: IndexSet<NodeId> = events.requests.iter().map(|request| request.node).collect();
        let role_of =
            |host| Some(label_of(to_lane(host))?.trim_end_matches(|c: char| c.is_ascii_digit()).to_owned());
        let are_peers = |caller, callee| {
            links.contains(&(callee, caller))
                || asked.contains(&to_lane(callee))
                || role_of(caller).is_some_and(|role| Some(role) == role_of(callee))
        };

        let is_tier = |call: &Call<'_>| match (call.protocol, call.caller) {
            (Protocol::Sql, _) => true,
            (Protocol::Binary | Protocol::Tls, _) => false,
            (Protocol::Redis | Protocol::Http | Protocol::Text, caller) => {
                matches!(caller, PacketHost::Node(_))
                    && call.request.is_some()
                    && !are_peers(call.caller, call.callee)
            }
        };

        let requests =
            self.suspects.iter().filter(|flow| matches!(self.flows[*flow].source, Source::Request(_)));
        requests
            .flat_map(|flow| self.calls_of(flow))
            .any(|call| call.effect != Effect::Prepares && is_tier(call))
    }

    fn calls_of(&self, flow: usize) -> impl DoubleEndedIterator<Item = &Call<'a>> + Clone {
        self.flows[flow].calls.iter().map(|index| &self.calls[*index])
    }

    /// Returns the requests that explain the failure best.
    pub(super) fn main_requests(&self) -> impl Iterator<Item = RequestId> {
        self.suspects.main.iter().filter_map(|flow| self.flows[*flow].request())
    }

    /// Says what to do if a followed request uses an encrypted connection.
    pub(super) fn advise_on_encryption(&self) -> Option<String> {
        let mut calls = self.suspects.iter().flat_map(|flow| self.calls_of(flow));
        let callee = calls.find(|call| call.protocol == Protocol::Tls)?.callee;
        Some(format!(
            "the connections to {callee} are encrypted; to see their messages, turn TLS off (PostgreSQL: PGSSLMODE=disable)"
        ))
    }
}

fn to_lane(host: PacketHost) -> NodeId {
    match host {
        PacketHost::Node(node) => node,
        PacketHost::Client(_) => CLIENT_LANE,
        _ => CHECK_LANE,
    }
}
