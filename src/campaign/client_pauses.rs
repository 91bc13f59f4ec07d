//! Pauses a client while it works between two exchanges with the servers, for nearly as long as its request may take.
//!
//! Its lock or lease can then expire, and what it has read can become stale, while its write is still acknowledged. A random pause rarely has both
//! the right moment and the right length. This module knows no protocol: a run without faults shows when a client works.

use std::ops::Range;

use rumormill_core::internal::{FaultDriver, OneClient};

use super::steps::scale;
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::{PacketHost, TraceEvent};
use crate::workload::ReadOrWrite;

/// The shortest silence of a client that counts as work. The start of a shorter one varies by more than its length.
const MIN_WORK: Span = Span::from_millis(20);

/// The longest pause, whatever the timeout of requests.
const MAX_PAUSE: Span = Span::from_secs(60);

/// The share of a write's spare time that a pause takes. The rest allows for a slower end of the write.
const PAUSE_SHARE: f64 = 0.9;

/// A successful write whose client was silent between a packet from a server and its own next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct WriteWithWork {
    /// From the request to the middle of that silence.
    lead: Span,
    /// From the request to its response.
    latency: Span,
}

#[derive(Debug)]
struct OpenWrite {
    sent: Time,
    /// When the client has last sent or received a packet. `None` until it has received one.
    active_at: Option<Time>,
    /// Its latest silence. An earlier one may be the wait for a lock.
    work: Option<Range<Time>>,
}

/// Finds out from a run without faults whether clients work in the middle of their writes.
#[derive(Debug, Default)]
pub(crate) struct ClientWork {
    open: IndexMap<ClientId, OpenWrite>,
    with_work: Vec<WriteWithWork>,
    success_count: usize,
}

impl ClientWork {
    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(_, client, .., ReadOrWrite::Changes) => {
                self.open.insert(client, OpenWrite { sent: now, active_at: None, work: None });
            }
            TraceEvent::Packet { dst: PacketHost::Client(client), .. } => {
                self.open.entry(client).and_modify(|write| write.active_at = Some(now));
            }
            TraceEvent::Packet { src: PacketHost::Client(client), sent, .. } => {
                let Some(write) = self.open.get_mut(&client) else { return };
                let Some(active_at) = write.active_at else { return };
                if sent >= active_at + MIN_WORK {
                    write.work = Some(active_at..sent);
                }
                write.active_at = Some(active_at.max(sent));
            }
            TraceEvent::Response(_, client, _, response) => {
                if let Some(write) = self.open.swap_remove(&client)
                    && response.is_ok()
                {
                    self.success_count += 1;
                    self.with_work.extend(write.work.map(|work| WriteWithWork {
                        lead: work.start.since(write.sent) + scale(work.end.since(work.start), 0.5),
                        latency: now.since(write.sent),
                    }));
                }
            }
            _ => {}
        }
    }

    /// Returns the pause that fits a typical write. `None` if fewer than a third of the writes have work, because then it is a retry or a keep-alive.
    /// Also `None` if the timeout leaves room only for a pause that is shorter than the write.
    pub(super) fn to_pause(&self, timeout: Span) -> Option<ClientPause> {
        if 3 * self.with_work.len() < self.success_count {
            return None;
        }
        let mut writes = self.with_work.clone();
        writes.sort_by_key(|write| write.lead);
        let WriteWithWork { lead, latency } = writes[writes.len().checked_sub(1)? / 2];
        let spare = Span::from_nanos(timeout.as_nanos().saturating_sub(latency.as_nanos()));
        let lasts = scale(spare, PAUSE_SHARE).min(MAX_PAUSE);
        (lasts >= latency).then_some(ClientPause { lead, lasts })
    }
}

/// The pause that a write gets.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClientPause {
    /// From the request to the pause.
    lead: Span,
    pub(super) lasts: Span,
}

/// An open write that may get the next pause.
#[derive(Debug)]
struct Candidate {
    client: ClientId,
    node: NodeId,
    pause_at: Time,
}

/// Pauses one client at a time, so that the others can take its place.
#[derive(Debug)]
pub(super) struct ClientPauseDriver {
    pause: ClientPause,
    /// `None` if nodes are absent. Client programs then have other numbers, and a pause hits the next busy one of its node.
    client_count: Option<u32>,
    /// The time that is left for pauses.
    period: Range<Time>,
    /// In the order of their requests.
    candidates: Vec<Candidate>,
}

impl ClientPauseDriver {
    /// All pauses begin and end within `period`.
    pub(super) fn new(pause: ClientPause, scenario: &Scenario, period: Range<Time>) -> ClientPauseDriver {
        let members = scenario.members();
        let client_count = (members.present_count() == members.id_count()).then(|| scenario.client_count());
        ClientPauseDriver { pause, client_count, period, candidates: Vec::new() }
    }
}

impl FaultDriver for ClientPauseDriver {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(_, client, node, _, ReadOrWrite::Changes) => {
                let pause_at = now + self.pause.lead;
                if now >= self.period.start && pause_at + self.pause.lasts <= self.period.end {
                    self.candidates.push(Candidate { client, node, pause_at });
                }
            }
            TraceEvent::Response(_, client, ..) | TraceEvent::TimedOut(_, client, _) => {
                self.candidates.retain(|candidate| candidate.client != client);
            }
            _ => {}
        }
    }

    fn due(&self) -> Time {
        self.candidates.first().map_or(Time::MAX, |candidate| candidate.pause_at)
    }

    fn act(&mut self, now: Time) -> Option<Fault> {
        let Candidate { client, node, .. } = self.candidates.drain(..).next()?;
        self.period.start = now + self.pause.lasts;

        // A client gets a new id after each timeout, but its program keeps its number.
        let number = self.client_count.map(|count| client.0 % count);
        let one = OneClient::pause(NodeSet::from_nodes([node]), number);
        Some(Fault { at: now, lasts: Some(self.pause.lasts), fault: FaultKind::OneClient(one) })
    }

    fn requests_wait_until(&self) -> Time {
        Time::ZERO
    }
}
