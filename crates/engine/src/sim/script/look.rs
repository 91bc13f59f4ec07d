//! The look that ends a trial: clients read what the fault has touched, write it, and read it elsewhere.
//!
//! A look invents no request. It sends later requests of the load early, so a scenario that lists them at
//! their new times has the same run. If the load is not listed, a look only waits for its requests.

use std::collections::BTreeMap;

use super::TICK;
use super::driver::RunState;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::sim::TraceEvent;
use crate::sim::client::outcomes::describes_state;
use crate::workload::ReadOrWrite;

/// The pause after the first request of a look that fails. It triples, up to the mean gap of the load.
const FIRST_BACKOFF: Span = Span::from_millis(10);

/// How often a look repeats its last read for the node that the fault has hit. A former leader may refuse.
const MAX_RETRIES: u32 = 8;

/// Number of upcoming requests among which a look chooses. Later ones belong to later keys.
const MAX_CANDIDATES: usize = 48;

/// A request of the load, as a look needs to know it.
#[derive(Clone, Debug)]
pub struct ListedRequest {
    /// When it is sent.
    pub at: Time,
    /// The number of its client.
    pub client: u32,
    /// The node of that client.
    pub node: NodeId,
    /// Whether it may change data.
    pub effect: ReadOrWrite,
    /// The hashes of its keys.
    pub keys: Vec<u64>,
}

/// What a look may change about the requests of a load, besides their times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestOrder {
    /// Nothing, because a request may rely on earlier ones.
    Fixed,
    /// Their order and their clients.
    Free,
}

/// A request that is sent earlier than its scenario says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MovedRequest {
    /// Its index among the operations of the scenario.
    pub index: usize,
    /// When it is sent.
    pub at: Time,
    /// The number of the client that sends it.
    pub client: u32,
    /// The node of that client.
    pub node: NodeId,
}

/// The requests of a run, in the order of their scenario.
#[derive(Clone, Debug)]
pub struct ListedLoad {
    requests: Vec<ListedRequest>,
    order: RequestOrder,
    /// The node of each client.
    clients: BTreeMap<u32, NodeId>,
    mean_gap: Span,
    /// The indices of the requests that wait for a response, and that of the latest write.
    open: IndexSet<usize>,
    latest_write: Option<usize>,
    /// The nodes that have served a request.
    servers: IndexSet<NodeId>,
    pub(super) moved: Vec<MovedRequest>,
}

/// The requests since the faults of a round have ended.
#[derive(Clone, Debug, Default)]
pub(super) struct Look {
    /// The requests that wait for a response, by their indices.
    open: IndexMap<usize, OpenRequest>,
    serving: IndexSet<NodeId>,
    served_count: usize,
    has_written: bool,
    own: OwnRequests,
}

#[derive(Clone, Copy, Debug)]
struct OpenRequest {
    effect: ReadOrWrite,
    /// Whether it was sent after the look's own latest request.
    is_later: bool,
}

/// The requests that a look sends itself.
#[derive(Clone, Debug, Default)]
struct OwnRequests {
    phase: LookPhase,
    keys: Vec<u64>,
    /// The node that the fault has hit, and later the one that has served last.
    node: Option<NodeId>,
    /// The node that the fault has hit, if it has served before, until it serves again.
    unheard: Option<NodeId>,
    awaited: Option<usize>,
    /// The number of requests that have failed in this phase, and the client of the latest.
    failure_count: u32,
    latest_client: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum LookPhase {
    #[default]
    Read,
    Write,
    ReadElsewhere,
}

/// What a look does after an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Waits,
    SendsAfter(Span),
    HasEnded,
}

impl ListedLoad {
    /// Returns the load of these requests, which are sorted by time.
    pub fn new(requests: Vec<ListedRequest>, order: RequestOrder) -> ListedLoad {
        let length = requests.last().map_or(0, |request| request.at.as_nanos());
        ListedLoad {
            clients: requests.iter().map(|request| (request.client, request.node)).collect(),
            // The mean gap caps the backoff of a look, so it must not be less than the first backoff.
            mean_gap: Span::from_nanos(length / requests.len().max(1) as u64).max(FIRST_BACKOFF),
            requests,
            order,
            open: IndexSet::default(),
            latest_write: None,
            servers: IndexSet::default(),
            moved: Vec::new(),
        }
    }

    /// Tracks the open requests, the latest write, and the nodes that have served a request.
    pub(super) fn see(&mut self, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(index, .., effect) if index < self.requests.len() => {
                self.open.insert(index);
                if effect == ReadOrWrite::Changes {
                    self.latest_write = Some(index);
                }
            }
            TraceEvent::Response(index, _, node, response) => {
                self.open.swap_remove(&index);
                if response.is_ok() {
                    self.servers.insert(node);
                }
            }
            TraceEvent::TimedOut(index, ..) => {
                self.open.swap_remove(&index);
            }
            _ => {}
        }
    }

    /// Returns the index of the unsent request that a look should send next, or `None` if none is left.
    ///
    /// If the order is fixed, that is the next request. Otherwise the look prefers a read or a write, as its
    /// phase demands, and among those a request for one of its keys.
    fn choose_request(&self, own: &OwnRequests, now: Time) -> Option<usize> {
        let mut upcoming = (0..self.requests.len()).filter(|index| self.requests[*index].at > now);
        if self.order == RequestOrder::Fixed {
            return upcoming.next();
        }

        let wanted = if own.phase == LookPhase::Write { ReadOrWrite::Changes } else { ReadOrWrite::Reads };
        // `false` sorts first, so the effect matters most, and then the keys.
        upcoming.take(MAX_CANDIDATES).min_by_key(|index| {
            let request = &self.requests[*index];
            let shares_key = request.keys.iter().any(|key| own.keys.contains(key));
            (request.effect != wanted, !shares_key)
        })
    }

    /// Returns the client that should send a look's next request, and that client's node.
    /// Idle clients are preferred, and among them those that `OwnRequests::wants`. Ties go to the lowest
    /// number.
    fn choose_client(&self, own: &OwnRequests) -> Option<(u32, NodeId)> {
        let clients = self.clients.iter().map(|(client, node)| (*client, *node));
        // `false` sorts first, so an idle client matters most, and then a wanted one.
        clients.min_by_key(|&(client, node)| (self.is_busy(client), !own.wants(client, node)))
    }

    fn is_busy(&self, client: u32) -> bool {
        self.open.iter().any(|index| self.requests[*index].client == client)
    }

    /// Returns the keys of the request with this index, or without one those of the latest write.
    fn keys_of(&self, request: Option<usize>) -> Vec<u64> {
        let Some(index) = request.or(self.latest_write) else { return Vec::new() };
        self.requests.get(index).map_or_default(|request| request.keys.clone())
    }
}

impl Look {
    /// Begins a look, which checks that the system has recovered from a fault.
    ///
    /// `node` is the node that the fault has hit, and `request` is the index of the request that it has
    /// interrupted. The look reads the keys of that request, or else those of the latest write. Without a
    /// `load`, the look sends nothing and only follows the responses.
    pub(super) fn new(load: Option<&ListedLoad>, node: Option<NodeId>, request: Option<usize>) -> Look {
        let mut own = OwnRequests { node, ..OwnRequests::default() };
        if let Some(load) = load {
            own.keys = load.keys_of(request);
            own.unheard = node.filter(|node| load.servers.contains(node));
        }
        Look { own, ..Look::default() }
    }

    /// Moves a later request of the load to `now`, as the look's next request, and returns the move.
    /// Returns `None` if the load has no request left.
    pub(super) fn send(&mut self, load: &mut ListedLoad, now: Time) -> Option<MovedRequest> {
        let index = load.choose_request(&self.own, now)?;
        let ListedRequest { mut client, mut node, .. } = load.requests[index];
        if load.order == RequestOrder::Free {
            (client, node) = load.choose_client(&self.own)?;
        }
        // The read that follows should read what this request writes.
        if self.own.phase == LookPhase::Write {
            self.own.keys.clone_from(&load.requests[index].keys);
        }

        self.own.awaited = Some(index);
        self.own.latest_client = Some(client);
        // All requests that are open now were sent before this one.
        for request in self.open.values_mut() {
            request.is_later = false;
        }

        let request = &mut load.requests[index];
        request.at = now;
        request.client = client;
        request.node = node;

        let moved = MovedRequest { index, at: now, client, node };
        load.moved.push(moved);
        Some(moved)
    }

    /// Follows the start or the end of a request, and returns what the look does next.
    /// A request counts as served if it succeeds, or fails with an answer such as "the key does not exist".
    pub(super) fn see(&mut self, event: &TraceEvent<'_>, run: &RunState) -> Progress {
        // `server` is the node that has served the request, if any has.
        let (index, server) = match *event {
            TraceEvent::Invoke(index, .., effect) => {
                self.open.insert(index, OpenRequest { effect, is_later: true });
                return Progress::Waits;
            }
            TraceEvent::Response(index, _, node, response) => {
                let is_served = response.err().is_none_or(|error| describes_state(error.code));
                (index, if is_served { Some(node) } else { None })
            }
            TraceEvent::TimedOut(index, ..) => (index, None),
            _ => return Progress::Waits,
        };

        let Some(request) = self.open.swap_remove(&index) else { return Progress::Waits };
        // The look no longer waits for the node that the fault has hit, once that node has served again.
        if self.own.unheard == server {
            self.own.unheard = None;
        }

        // Without a listed load, the look has no requests of its own, and counts the successes of the load.
        let Some(load) = &run.load else {
            return match server {
                Some(node) => self.count_success(node, request.effect, run),
                None => Progress::Waits,
            };
        };
        if self.own.awaited == Some(index) {
            return self.own.end_request(server, load);
        }

        // If a request is served that was sent after the look's own latest one, the look's request is stuck,
        // or its backoff is needless.
        let is_overtaken = server.is_some() && request.is_later;
        if is_overtaken && self.own.is_satisfied() {
            Progress::HasEnded
        } else if is_overtaken && self.own.phase == LookPhase::Read {
            Progress::SendsAfter(TICK)
        } else {
            Progress::Waits
        }
    }

    /// Counts a request that `node` has served, in a look that sends no requests itself.
    ///
    /// One success would prove little. The look needs at least two, or three if only one node serves although
    /// several have got requests. If the run has had a successful write, the look needs one, too.
    fn count_success(&mut self, node: NodeId, effect: ReadOrWrite, run: &RunState) -> Progress {
        self.serving.insert(node);
        self.served_count += 1;
        self.has_written |= effect == ReadOrWrite::Changes;

        // A second node cannot be required, because perhaps only a leader serves.
        let needed_count = if self.serving.len() < run.asked.len().min(2) { 3 } else { 2 };
        let has_recovered = self.served_count >= needed_count && (self.has_written || !run.has_written);
        if has_recovered { Progress::HasEnded } else { Progress::Waits }
    }
}

impl OwnRequests {
    /// Returns whether the next request should come from this client, which talks to this node.
    /// `self.node` is the node that has served the look's latest request, or at first the one that the fault
    /// has hit.
    fn wants(&self, client: u32, node: NodeId) -> bool {
        match self.phase {
            // The last read goes to the node that the fault has hit, which is `unheard` until it serves
            // again.
            LookPhase::ReadElsewhere if self.unheard.is_some() => Some(node) == self.unheard,
            // After a failure the clients take turns by number, because perhaps only a leader serves. After
            // the highest number none is wanted, so `choose_client` starts again with the lowest.
            _ if self.failure_count > 0 => Some(client) > self.latest_client,
            LookPhase::Read | LookPhase::Write => Some(node) == self.node,
            LookPhase::ReadElsewhere => Some(node) != self.node,
        }
    }

    /// Returns whether the look may end, whatever the outcome of its last read, which a follower may refuse.
    /// That is so after the first read and the write have been served, unless the look still retries at the
    /// node that the fault has hit.
    fn is_satisfied(&self) -> bool {
        self.phase == LookPhase::ReadElsewhere
            && (self.unheard.is_none() || self.failure_count >= MAX_RETRIES)
    }

    /// Advances the look after its own request has ended. `server` is the node that has served it, if any
    /// has.
    /// Unless the look is satisfied, a served read or write leads to the next phase. Any other request is
    /// retried after an exponential backoff.
    fn end_request(&mut self, server: Option<NodeId>, load: &ListedLoad) -> Progress {
        self.awaited = None;
        if self.is_satisfied() {
            return Progress::HasEnded;
        }

        self.phase = match (self.phase, server) {
            (LookPhase::Read, Some(_)) => LookPhase::Write,
            (LookPhase::Write, Some(_)) => LookPhase::ReadElsewhere,
            // In the last phase, a look that is not satisfied still waits for the node that the fault has
            // hit, so even a read that another node has served counts as a failure.
            (LookPhase::Read | LookPhase::Write, None) | (LookPhase::ReadElsewhere, _) => {
                let backoff =
                    FIRST_BACKOFF.as_nanos().saturating_mul(3_u64.saturating_pow(self.failure_count));
                self.failure_count += 1;
                return Progress::SendsAfter(Span::from_nanos(backoff).min(load.mean_gap));
            }
        };

        self.node = server;
        self.failure_count = 0;
        Progress::SendsAfter(TICK)
    }
}
