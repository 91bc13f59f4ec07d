//! Measures when clients work in the middle of their writes, and derives the pause that fits.
//!
//! It knows no protocol, only the times of a client's packets.

use std::ops::Range;

use crate::base::hash::IndexMap;
use crate::base::id::ClientId;
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};
use crate::sim::{PacketHost, TraceEvent};
use crate::workload::ReadOrWrite;

/// The shortest silence of a client that counts as work. The start of a shorter one varies by more than its length.
const MIN_WORK: Span = Span::from_millis(20);

/// The longest pause, whatever the timeout of requests.
const MAX_PAUSE: Span = Span::from_secs(60);

/// The share of a write's spare time that a pause takes. The rest allows for a slower end of the write.
const PAUSE_PERCENT: u64 = 90;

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
    pub(crate) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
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
                        lead: work.start.since(write.sent)
                            + Span::from_nanos(work.end.since(work.start).as_nanos() / 2),
                        latency: now.since(write.sent),
                    }));
                }
            }
            _ => {}
        }
    }

    /// Returns the pause that fits a typical write. `None` if fewer than a third of the writes have work, because then it is a retry or a keep-alive.
    /// Also `None` if the timeout leaves room only for a pause that is shorter than the write.
    pub(crate) fn to_pause(&self, timeout: Span) -> Option<ClientPause> {
        if 3 * self.with_work.len() < self.success_count {
            return None;
        }
        let mut writes = self.with_work.clone();
        writes.cold_sort_by_key(|write| write.lead);
        let WriteWithWork { lead, latency } = writes[writes.len().checked_sub(1)? / 2];
        let spare = Span::from_nanos(timeout.as_nanos().saturating_sub(latency.as_nanos()));
        let lasts = Span::from_nanos(spare.as_nanos() / 100 * PAUSE_PERCENT).min(MAX_PAUSE);
        (lasts >= latency).then_some(ClientPause { lead, lasts })
    }
}

/// The pause that a write gets.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientPause {
    /// From the request to the pause.
    pub(crate) lead: Span,
    pub(crate) lasts: Span,
}
