//! The times at which values reached nodes, derived from a recording.
//! Judges need this for external programs, which do not report them.

use std::ops::Range;

use rumormill_engine::workload::EventCollector;
use rumormill_engine::workload::time_to_all::Idle;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_node::value::Value;

use super::{Lifecycle, Recording};

/// The times at which nodes received values, and at which nodes were available again after a fault.
/// Both are in order of time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observations {
    values: Vec<Value>,
    /// The time, the node, and the index of the value in `values`.
    arrivals: Vec<(Time, NodeId, u32)>,
    recoveries: Vec<(Time, NodeId)>,
    /// Number of messages sent after the last arrival.
    /// `None` if all arrivals were seen only in reads, which do not show their true times.
    idle_messages: Option<u64>,
}

impl Observations {
    /// Derives the observations from a recording.
    /// There are no arrivals if the nodes reported their values themselves, through events.
    pub fn from_recording(recording: &Recording) -> Observations {
        let arrivals = if recording.given.is_empty() { Vec::new() } else { list_arrivals(recording) };

        // Idle messages are those sent after the last arrival. Its true time is known only if values were
        // seen in messages, and not just in later reads.
        let has_readable_messages =
            recording.news.iter().any(|update| update.how.is_new() && update.message.is_some());
        let mut idle_messages = None;
        if has_readable_messages {
            // Without arrivals, no message counts.
            let last_arrival = arrivals.last().map_or(Time::MAX, |(time, ..)| *time);
            let sent_after = recording.messages.iter().filter(|message| message.passage.sent > last_arrival);
            idle_messages = Some(sent_after.count() as u64);
        }

        let recoveries = recording.recoveries().collect();
        Observations { values: recording.given.clone(), arrivals, idle_messages, recoveries }
    }

    /// Counts the messages that were sent after the last arrival of a new value at any node.
    pub fn idle(&self) -> Option<Idle> {
        let (since, ..) = *self.arrivals.last()?;
        Some(Idle { since, messages: self.idle_messages?, is_endless: false })
    }

    /// Passes the observations to `collector` in order of time.
    pub fn replay<E>(&self, collector: &mut impl EventCollector<E>) {
        let mut recoveries = self.recoveries.iter().peekable();
        for (time, node, value) in &self.arrivals {
            while let Some((time, node)) = recoveries.next_if(|(up_at, _)| up_at <= time) {
                collector.rise(*time, *node);
            }
            collector.observe(*time, *node, &self.values[*value as usize]);
        }
    }
}

/// Returns the time, the node and the value of each arrival of a new value, in order of time.
fn list_arrivals(recording: &Recording) -> Vec<(Time, NodeId, u32)> {
    let pauses = find_pauses(recording);
    let mut arrivals = Vec::new();
    for update in recording.news.iter().filter(|update| update.how.is_new()) {
        // A paused process reads a message only after its pause.
        let pause = pauses.iter().find(|(node, period)| *node == update.node && period.contains(&update.at));
        let read_at = pause.map_or(update.at, |(_, period)| period.end);
        arrivals.push((read_at, update.node, update.value));
    }

    arrivals.sort_by_key(|(time, ..)| *time);
    arrivals
}

/// Returns the node and the period of each pause.
/// A pause ends when the node resumes or goes down, or else at the end of the recording.
fn find_pauses(recording: &Recording) -> Vec<(NodeId, Range<Time>)> {
    let mut pauses = Vec::new();
    for &(time, node, change) in &recording.lives {
        if change == Lifecycle::Pauses {
            // `Time::MAX` marks a pause that has not ended yet.
            pauses.push((node, time..Time::MAX));
        } else if matches!(change, Lifecycle::Resumes | Lifecycle::Crashes | Lifecycle::IsWiped)
            && let Some((_, period)) =
                pauses.iter_mut().rfind(|(paused, period)| *paused == node && period.end == Time::MAX)
        {
            period.end = time;
        }
    }

    for (_, period) in pauses.iter_mut().filter(|(_, period)| period.end == Time::MAX) {
        period.end = recording.ended;
    }
    pauses
}
