//! Ends runs in which programs send ever more messages. Each message takes real time, so such a run would otherwise last for days.

use crate::base::time::{Span, Time};
use crate::sim::Counters;
use crate::workload::Problem;

/// Number of messages in flight that are allowed for each ordered pair of nodes and each client request.
const MESSAGES_PER_LINK: u64 = 8;
/// Number of messages in flight that even the smallest run may have.
const EXTRA_IN_FLIGHT: u64 = 10_000;

/// Number of deliveries that are allowed per node and virtual second, in addition to the limit on messages in flight.
const DELIVERIES_PER_NODE: u64 = 10_000;

/// The limits on the messages of one run.
pub(super) struct MessageStormLimit {
    nodes: u64,
    /// Start of the window of one virtual second in which deliveries are counted.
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
