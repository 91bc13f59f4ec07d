//! Follows the requests of client programs through all tiers of a system.
//!
//! A *call* is a request on a connection with its response. A *flow* is all calls that one request of a
//! client causes, or one round of a background job. `calls` finds the calls, `owners` their flows, and
//! `suspects` the flows that explain the failure. `steps` takes the calls that fit into a diagram, `faults`
//! finds what has hit them, and `wording` puts them into words.

use rumormill_node::internal::label_of;

use super::analysis::Analysis;
use super::timeline::Timeline;
use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::sim::PacketHost;
use crate::watch::connections::message::{Effect, Protocol};

mod calls;
mod faults;
mod owners;
pub(super) mod steps;
mod suspects;
mod wording;

use calls::Call;
use owners::{Flow, Owner, Source};
use suspects::Suspects;

/// The lanes of all clients, and of the checks. No node has such an id.
pub(super) const CLIENT_LANE: NodeId = NodeId(u32::MAX - 1);
pub(super) const CHECK_LANE: NodeId = NodeId(u32::MAX);

#[derive(Default)]
pub(super) struct Flows<'a> {
    calls: Vec<Call<'a>>,
    /// The owner of each call.
    owners: Vec<Owner>,
    flows: Vec<Flow>,
    suspects: Suspects,
    /// The serial numbers of the segments with new data that belong to no call.
    pub(super) serials: IndexSet<u64>,
    /// Whether clients have sent packets.
    pub(super) has_clients: bool,
    /// Whether the followed requests pass through several tiers, or consist of SQL. Their calls then get most
    /// of a diagram.
    pub(super) is_service: bool,
}

impl<'a> Flows<'a> {
    pub(super) fn new(timeline: &'a Timeline, analysis: &Analysis<'_>) -> Flows<'a> {
        let transfers = &timeline.transfers.list;
        let end = timeline.entries.get(analysis.entries.len()).map_or(u64::MAX, |entry| entry.serial);
        let count = transfers.partition_point(|(passage, _)| {
            passage.serial < end && analysis.focus.until.is_none_or(|until| passage.at <= until)
        });
        let transfers = &transfers[..count];
        if !timeline.has_clients() {
            return Flows::default();
        }

        let (mut calls, serials) = calls::find_calls(transfers);
        // The responses to the last calls of a very long run have not been kept.
        if timeline.transfers.full_at().is_some() && count == timeline.transfers.list.len() {
            let unanswered = calls.iter_mut().filter(|call| call.response.is_none());
            unanswered.for_each(|call| call.awaits_response = false);
        }
        let (flows, owners) = owners::find_flows(&calls, analysis);
        let mut flows = Flows { calls, owners, flows, serials, has_clients: true, ..Flows::default() };
        flows.suspects = suspects::find_suspects(&flows, analysis);
        flows.is_service = flows.has_tiers(analysis);
        flows
    }

    /// Returns whether a followed request leads to SQL, or to a readable call of a node that is no peer of
    /// its caller. Peers call each other, get requests of the workload, or have the same role.
    fn has_tiers(&self, analysis: &Analysis<'_>) -> bool {
        let links: IndexSet<_> = self.calls.iter().map(|call| (call.caller, call.callee)).collect();
        let asked: IndexSet<NodeId> = analysis.requests.iter().map(|request| request.node).collect();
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

    /// Returns the requests that explain the failure best, by their indices in [`Analysis::requests`].
    pub(super) fn main_requests(&self) -> impl Iterator<Item = usize> {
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

pub(super) fn name_lane(lane: NodeId) -> String {
    match lane {
        CLIENT_LANE => "client".to_owned(),
        CHECK_LANE => PacketHost::Checks.to_string(),
        node => node.to_string(),
    }
}
