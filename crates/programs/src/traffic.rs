//! Remembers what the busiest unfinished run of programs was sending, to explain why it took so long.
//!
//! The sample belongs to the process, because a command that gets a signal does not wait for its runs.

use std::sync::Mutex;

use rumormill_harness::thread_pool::lock;
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::format_thousands;
use rumormill_node::time::Time;

/// The latest sample of the run with the most messages. A run that comes to its end removes its sample.
pub static BUSIEST_RUN: Mutex<Option<TrafficSample>> = Mutex::new(None);

/// The messages of a run up to some time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrafficSample {
    pub until: Time,
    pub message_count: u64,
    pub commonest_type: String,
}

/// Says what the nodes of an unfinished run were sending. Returns `None` if it was little.
pub fn describe_unfinished_traffic() -> Option<String> {
    let TrafficSample { until, message_count, commonest_type } = lock(&BUSIEST_RUN).clone()?;
    Some(format!(
        "the nodes of an unfinished run had sent {} messages in {} of virtual time, mostly `{commonest_type}`. If they pass it \
         around without end, --latency makes that cheaper",
        format_thousands(message_count),
        format_time(until),
    ))
}
