//! Samples the messages that programs send in a run, for the case that the run is cut short.
//! It has no effect on the run.

use rumormill_engine::watch::descriptions::payload_type;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::time::Time;

use crate::cancellation::{has_cancelled, is_past_deadline};
use crate::process::external_node::Body;
use crate::traffic::{BUSIEST_RUN, TrafficSample};

/// The type of one message in so many is read, because that means parsing it.
/// It is a prime, so that the samples do not follow a short cycle of messages.
const MESSAGES_PER_SAMPLE: u64 = 499;

/// Minimum number of messages per virtual second that can explain a slow run.
const MIN_MESSAGES_PER_SECOND: u64 = 500;

/// The counts of the messages of one run.
#[derive(Default)]
pub(super) struct TrafficSampler {
    message_count: u64,
    sampled_types: IndexMap<String, u64>,
    published: Option<TrafficSample>,
}

impl TrafficSampler {
    /// Counts a message to a node or a service.
    pub(super) fn count(&mut self, message: &Body, now: Time) {
        self.message_count += 1;
        if !self.message_count.is_multiple_of(MESSAGES_PER_SAMPLE) {
            return;
        }

        *self.sampled_types.entry(payload_type(message)).or_default() += 1;
        if self.message_count * 1_000 >= MIN_MESSAGES_PER_SECOND * now.since(Time::ZERO).as_millis() {
            self.publish(now);
        }
    }

    fn publish(&mut self, until: Time) {
        let Some((name, _)) = self.sampled_types.iter().max_by_key(|(_, count)| **count) else { return };
        let message_count = self.message_count;

        let mut busiest = lock(&BUSIEST_RUN);
        if busiest.as_ref().is_none_or(|other| other.message_count < message_count) {
            self.published = Some(TrafficSample { until, message_count, commonest_type: name.clone() });
            busiest.clone_from(&self.published);
        }
    }
}

impl Drop for TrafficSampler {
    fn drop(&mut self) {
        if let Some(own) = &self.published
            && !has_cancelled()
            && !is_past_deadline()
        {
            lock(&BUSIEST_RUN).take_if(|sample| sample == own);
        }
    }
}
