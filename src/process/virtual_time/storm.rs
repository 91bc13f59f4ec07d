//! Ends runs in which programs send ever more messages. Each message takes real time, so such a run would otherwise last for days.

use crate::base::time::{Span, Time};
use crate::sim::Counters;
use crate::workload::Problem;

/// The limit on messages in flight is `EXTRA_IN_FLIGHT + MESSAGES_PER_LINK * nodes^2 * (requests + 1)`.
const MESSAGES_PER_LINK: u64 = 8;
const EXTRA_IN_FLIGHT: u64 = 10_000;

/// The limit on deliveries per virtual second is `DELIVERIES_PER_NODE * nodes`, plus the limit on messages in flight.
const DELIVERIES_PER_NODE: u64 = 10_000;

/// The limits on the messages of one run.
pub(super) struct MessageStormLimit {
    nodes: u64,
    /// The start of the current virtual second, and the number of deliveries before it.
    window_start: Time,
    delivered_before_window: u64,
}

impl MessageStormLimit {
    pub(super) fn new(nodes: u32) -> MessageStormLimit {
        MessageStormLimit { nodes: nodes.into(), window_start: Time::ZERO, delivered_before_window: 0 }
    }

    /// Returns the problem if the run has exceeded a limit.
    pub(super) fn check(&mut self, now: Time, counters: &Counters) -> Option<Problem> {
        let Counters { sent, services, delivered, lost, cut, down, held, invocations, .. } = *counters;
        if now.since(self.window_start) >= Span::from_secs(1) {
            (self.window_start, self.delivered_before_window) = (now, delivered);
        }
        let in_flight = sent.saturating_sub(services + delivered + lost + cut + down + held);
        let max_in_flight = EXTRA_IN_FLIGHT + MESSAGES_PER_LINK * self.nodes.pow(2) * (invocations + 1);
        let max_deliveries = max_in_flight + DELIVERIES_PER_NODE * self.nodes;
        let exceeded_limit = if in_flight > max_in_flight {
            format!("more than {max_in_flight} messages are in flight")
        } else if delivered - self.delivered_before_window > max_deliveries {
            format!("more than {max_deliveries} messages were delivered within a second")
        } else {
            return None;
        };
        let text = format!(
            "message storm: at {now}, {exceeded_limit}, which is the limit for this number of nodes and requests. Look for a message that nodes \
             forward or answer although they have seen it before"
        );
        Some(Problem::new("message storm", text))
    }
}
