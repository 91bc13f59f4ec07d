//! The requests of a run, and what each has to do with the failure.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::{ClientId, NodeId};
use rumormill_engine::workload::ReadOrWrite;

use super::indices::{Position, RequestId};
use super::mentions::Written;
use super::origins::Origin;
use super::texts::Texts;
use crate::selection::Focus;
use crate::selection::timeline::{Entry, Event};
use crate::selection::wording::labels::Labeller;

/// In a run with at most this many writes, each of them probably matters: shrinking has removed the others.
pub(crate) const FEW_WRITES: usize = 6;

/// A request with its outcome. Events are given by their positions in the timeline.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    pub operation: usize,
    pub client: ClientId,
    pub node: NodeId,
    pub access: ReadOrWrite,
    pub invoke: Position,
    /// Where it arrives at its node.
    pub arrival: Option<Position>,
    pub end: Option<Position>,
    pub role: Role,
    /// Its position among the cited operations.
    pub cited: Option<usize>,
}

/// What a request has to do with the failure, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Other,
    /// It is one of the few writes of the run, or it writes a followed value.
    Suspect,
    Cited,
    Offending,
}

impl Request {
    pub(crate) fn is_write(&self) -> bool {
        self.access == ReadOrWrite::Changes
    }

    /// Iterates over the positions of the request and, if it has one, of its outcome.
    pub fn positions(&self) -> impl Iterator<Item = Position> + use<> {
        [self.invoke].into_iter().chain(self.end)
    }
}

/// Returns all requests, in the order in which they were sent. They have no role yet.
pub(crate) fn find_requests(entries: &[Entry]) -> Vec<Request> {
    let mut requests: Vec<Request> = Vec::new();
    // For each operation, the index of its latest request.
    let mut latest: IndexMap<usize, usize> = IndexMap::default();
    for (position, entry) in Position::enumerate(entries) {
        match entry.event {
            Event::Invoke { operation, client, node, access } => {
                latest.insert(operation, requests.len());
                requests.push(Request {
                    operation,
                    client,
                    node,
                    access,
                    invoke: position,
                    arrival: None,
                    end: None,
                    role: Role::Other,
                    cited: None,
                });
            }
            Event::Arrives { operation, .. } => {
                if let Some(index) = latest.get(&operation) {
                    requests[*index].arrival.get_or_insert(position);
                }
            }
            Event::Ends { operation, .. } => {
                if let Some(index) = latest.get(&operation) {
                    requests[*index].end.get_or_insert(position);
                }
            }
            _ => {}
        }
    }
    requests
}

/// Gives the requests that the evidence cites their roles.
pub(crate) fn mark_cited(requests: &mut [Request], entries: &[Entry], texts: &Texts, focus: &Focus) {
    let mut by_operation: IndexMap<usize, Vec<usize>> = IndexMap::default();
    for (index, request) in requests.iter().enumerate() {
        by_operation.entry(request.operation).or_default().push(index);
    }

    for (cited_index, cited) in focus.cited.iter().enumerate() {
        let Some(indices) = by_operation.get(&cited.index) else { continue };

        // An operation can have several requests, such as a poll and then its commit.
        // Their types and times tell which one is cited.
        let kind = cited.request.as_ref().map(|body| Labeller::default().label(&body.text()).0.head);
        // `false` sorts first: prefer a request that is still free, then the same type, then the same time.
        let best_match = indices.iter().copied().min_by_key(|&index| {
            let request = &requests[index];
            let is_taken = request.cited.is_some();
            let is_other_kind =
                kind.as_ref().is_some_and(|kind| *kind != texts.at(request.invoke).label.head);
            let is_other_time = entries[request.invoke].at != cited.invoked;
            (is_taken, is_other_kind, is_other_time)
        });

        if let Some(index) = best_match {
            requests[index].role =
                if focus.offending == Some(cited_index) { Role::Offending } else { Role::Cited };
            requests[index].cited = Some(cited_index);
        }
    }
}

/// Makes the followed writes suspects, or all writes if there are few.
pub(crate) fn mark_suspects(requests: &mut [Request], followed: &[Written]) {
    let has_few_writes = requests.iter().filter(|request| request.is_write()).count() <= FEW_WRITES;
    for request in requests.iter_mut().filter(|request| request.is_write()) {
        if has_few_writes || followed.iter().any(|written| written.since == request.invoke) {
            request.role = request.role.max(Role::Suspect);
        }
    }
}

/// Maps each chain of causes to the index of the request whose beginning or outcome is in it.
/// Requests without a role in the failure are left out. If several share a chain, the first of those with the
/// highest role gets it.
pub(crate) fn find_chains(requests: &[Request], origins: &[Origin]) -> IndexMap<Position, RequestId> {
    let mut chains: IndexMap<Position, RequestId> = IndexMap::default();
    for (index, request) in RequestId::enumerate(requests) {
        if request.role == Role::Other {
            continue;
        }
        for position in request.positions() {
            let owner = chains.entry(origins[position].chain).or_insert(index);
            if requests[*owner].role < request.role {
                *owner = index;
            }
        }
    }
    chains
}
