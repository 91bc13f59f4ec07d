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
#[derive(Debug, Default)]
pub(super) struct Look {
    /// Each open request, with whether it was sent after the look's own.
    open: IndexMap<usize, (ReadOrWrite, bool)>,
    serving: IndexSet<NodeId>,
    served_count: usize,
    has_written: bool,
    own: OwnRequests,
}

/// The requests that a look sends itself.
#[derive(Debug, Default)]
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
            mean_gap: Span::from_nanos(length / requests.len().max(1) as u64).max(FIRST_BACKOFF),
            requests,
            order,
            open: IndexSet::default(),
            latest_write: None,
            servers: IndexSet::default(),
            moved: Vec::new(),
        }
    }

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
                self.servers.extend(response.is_ok().then_some(node));
            }
            TraceEvent::TimedOut(index, ..) => _ = self.open.swap_remove(&index),
            _ => {}
        }
    }

    /// Returns the upcoming request that fits a look best.
    fn choose_request(&self, own: &OwnRequests, now: Time) -> Option<usize> {
        let mut upcoming = (0..self.requests.len()).filter(|index| self.requests[*index].at > now);
        if self.order == RequestOrder::Fixed {
            return upcoming.next();
        }

        let wanted = if own.phase == LookPhase::Write { ReadOrWrite::Changes } else { ReadOrWrite::Reads };
        upcoming.take(MAX_CANDIDATES).min_by_key(|index| {
            let ListedRequest { effect, keys, .. } = &self.requests[*index];
            (*effect != wanted, !keys.iter().any(|key| own.keys.contains(key)))
        })
    }

    /// Returns an idle client at the node that a look wants. After a failure the clients take turns, since
    /// perhaps only a leader serves.
    fn choose_client(&self, own: &OwnRequests) -> Option<(u32, NodeId)> {
        let is_busy = |client: u32| self.open.iter().any(|index| self.requests[*index].client == client);
        let is_wanted = |client: u32, node: NodeId| match own.phase {
            LookPhase::ReadElsewhere if own.unheard.is_some() => Some(node) == own.unheard,
            _ if own.failure_count > 0 => Some(client) > own.latest_client,
            LookPhase::Read | LookPhase::Write => Some(node) == own.node,
            LookPhase::ReadElsewhere => Some(node) != own.node,
        };
        let clients = self.clients.iter().map(|(client, node)| (*client, *node));
        clients.min_by_key(|(client, node)| (is_busy(*client), !is_wanted(*client, *node)))
    }
}

impl Look {
    /// Begins the look at a fault that has hit this node, during the request with this index.
    pub(super) fn new(load: Option<&ListedLoad>, node: Option<NodeId>, request: Option<usize>) -> Look {
        let touched = load.and_then(|load| load.requests.get(request.or(load.latest_write)?));
        let keys = touched.map(|request| request.keys.clone()).unwrap_or_default();
        let unheard = node.filter(|node| load.is_some_and(|load| load.servers.contains(node)));
        Look { own: OwnRequests { keys, node, unheard, ..OwnRequests::default() }, ..Look::default() }
    }

    /// Sends the next request of the look now, if the load has one left.
    pub(super) fn send(&mut self, load: &mut ListedLoad, now: Time) -> Option<MovedRequest> {
        let index = load.choose_request(&self.own, now)?;
        let ListedRequest { mut client, mut node, .. } = load.requests[index];
        if load.order == RequestOrder::Free {
            (client, node) = load.choose_client(&self.own)?;
        }
        if self.own.phase == LookPhase::Write {
            self.own.keys.clone_from(&load.requests[index].keys);
        }

        self.own.awaited = Some(index);
        self.own.latest_client = Some(client);
        for (_, is_later) in self.open.values_mut() {
            *is_later = false;
        }

        let request = &mut load.requests[index];
        request.at = now;
        request.client = client;
        request.node = node;

        let moved = MovedRequest { index, at: now, client, node };
        load.moved.push(moved);
        Some(moved)
    }

    pub(super) fn see(&mut self, event: &TraceEvent<'_>, run: &RunState) -> Progress {
        let (index, server) = match *event {
            TraceEvent::Invoke(index, .., effect) => {
                self.open.insert(index, (effect, true));
                return Progress::Waits;
            }
            TraceEvent::Response(index, _, node, response) => {
                (index, response.err().is_none_or(|error| describes_state(error.code)).then_some(node))
            }
            TraceEvent::TimedOut(index, ..) => (index, None),
            _ => return Progress::Waits,
        };

        let Some((effect, is_later)) = self.open.swap_remove(&index) else { return Progress::Waits };

        self.own.unheard.take_if(|unheard| Some(*unheard) == server);

        match (&run.load, server) {
            (Some(load), _) if self.own.awaited == Some(index) => self.own.end_request(server, load),
            // The look's own request is stuck, or its backoff is needless.
            (Some(_), Some(_)) if is_later && self.own.is_satisfied() => Progress::HasEnded,
            (Some(_), Some(_)) if is_later && self.own.phase == LookPhase::Read => Progress::SendsAfter(TICK),
            (None, Some(node)) => self.count_success(node, effect, run),
            (Some(_), Some(_)) | (_, None) => Progress::Waits,
        }
    }

    /// Counts a success of the load. One success at one node would prove little.
    fn count_success(&mut self, node: NodeId, effect: ReadOrWrite, run: &RunState) -> Progress {
        self.serving.insert(node);
        self.served_count += 1;
        self.has_written |= effect == ReadOrWrite::Changes;

        // Perhaps only a leader serves.
        let needed_count = if self.serving.len() < run.asked.len().min(2) { 3 } else { 2 };
        let has_recovered = self.served_count >= needed_count && (self.has_written || !run.has_written);
        if has_recovered { Progress::HasEnded } else { Progress::Waits }
    }
}

impl OwnRequests {
    /// Returns whether only a read is left whose outcome does not matter, since a follower may refuse it.
    fn is_satisfied(&self) -> bool {
        self.phase == LookPhase::ReadElsewhere
            && (self.unheard.is_none() || self.failure_count >= MAX_RETRIES)
    }

    /// Goes on after the awaited request has ended. `server` is the node that has served it, if any has.
    fn end_request(&mut self, server: Option<NodeId>, load: &ListedLoad) -> Progress {
        self.awaited = None;
        self.phase = match (self.phase, server) {
            _ if self.is_satisfied() => return Progress::HasEnded,
            (LookPhase::Read, Some(_)) => LookPhase::Write,
            (LookPhase::Write, Some(_)) => LookPhase::ReadElsewhere,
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
