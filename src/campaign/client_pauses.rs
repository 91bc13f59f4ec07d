//! Pauses a client while it works between two exchanges with the servers, for nearly as long as its request may take.
//!
//! Its lock or lease can then expire, and what it has read can become stale, while its write is still acknowledged. A random pause rarely has both
//! the right moment and the right length. This module knows no protocol: a run without faults shows when a client works.

use std::ops::Range;

use rumormill_core::internal::{FaultDriver, OneClient};

use super::pace::ClientPause;
use crate::base::id::{ClientId, NodeId, NodeSet};
use crate::base::time::Time;
use crate::scenario::Scenario;
use crate::sim::TraceEvent;
use crate::sim::fault::{Fault, FaultKind};
use crate::workload::ReadOrWrite;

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
