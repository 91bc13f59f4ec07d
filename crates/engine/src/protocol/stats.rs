//! The statistics that the protocols for broadcasts report to clients.

use crate::base::ratio::Quotient;
use crate::base::value::ValueSet;
use crate::workload::broadcast::Response;

/// Returns the reply to [`GossipStats`](crate::workload::broadcast::Request::GossipStats).
pub fn stats_response(broadcasts_received: u64, messages_sent: u64, values: &ValueSet) -> Response {
    Response::GossipStatsOk {
        broadcasts_received,
        gossip_messages_sent: messages_sent,
        messages_per_op: Quotient::from_fraction(messages_sent, broadcasts_received),
        unique_messages: values.len() as u64,
    }
}
