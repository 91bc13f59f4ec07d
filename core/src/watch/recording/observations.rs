//! When values reached nodes, as a recording shows it. Judges use this for external programs, which cannot report deliveries.

use super::{Lifecycle, Recording};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::EventCollector;
use crate::workload::time_to_all::Idle;

/// The times at which nodes received values, and at which nodes were available again after a fault. Both are in order of time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observations {
    values: Vec<Value>,
    /// The time, the node, and the index of the value in `values`.
    arrivals: Vec<(Time, NodeId, u32)>,
    recoveries: Vec<(Time, NodeId)>,
    /// Number of messages sent after the last arrival. `None` if no message visibly carried a value, because reads alone do not show when spreading
    /// ended.
    idle_messages: Option<u64>,
}

impl Observations {
    /// Creates the observations of a run. They are empty if its nodes emit events about their values.
    pub fn of(run: &Recording) -> Observations {
        let arrivals = run.news.iter().filter(|update| update.how.is_new() && !run.given.is_empty());
        let recoveries =
            run.lives.iter().filter(|(.., change)| matches!(change, Lifecycle::Starts | Lifecycle::Resumes));
        // A paused process reads a message only after its pause.
        let pauses = pauses(run);
        let received_at = |time: Time, node: NodeId| {
            let pause =
                pauses.iter().find(|(paused, from, until)| *paused == node && *from <= time && time < *until);
            pause.map_or(time, |(.., until)| *until)
        };
        let arrivals =
            arrivals.map(|update| (received_at(update.at, update.node), update.node, update.value));
        let mut arrivals: Vec<_> = arrivals.collect();
        arrivals.sort_by_key(|(time, ..)| *time);
        let last = arrivals.last().map_or(Time::MAX, |(time, ..)| *time);
        let has_readable_messages =
            run.news.iter().any(|update| update.how.is_new() && update.message.is_some());
        let sent_after = || run.messages.iter().filter(|message| message.passage.sent > last).count() as u64;
        let idle_messages = has_readable_messages.then(sent_after);
        let recoveries = recoveries.map(|(time, node, _)| (*time, *node)).collect();
        Observations { values: run.given.clone(), arrivals, idle_messages, recoveries }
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

/// Returns all pauses: the node, the beginning and the end.
fn pauses(run: &Recording) -> Vec<(NodeId, Time, Time)> {
    let mut pauses: Vec<(NodeId, Time, Time)> = Vec::new();
    for (time, node, change) in &run.lives {
        let open_pause = || pauses.iter().rposition(|(other, _, until)| other == node && *until == Time::MAX);
        match change {
            Lifecycle::Pauses => pauses.push((*node, *time, Time::MAX)),
            Lifecycle::Resumes | Lifecycle::Crashes | Lifecycle::IsWiped => {
                if let Some(index) = open_pause() {
                    pauses[index].2 = *time;
                }
            }
            Lifecycle::Starts
            | Lifecycle::MissesAnswer
            | Lifecycle::WaitsForSync
            | Lifecycle::HasSynced
            | Lifecycle::LosesWrites => {}
        }
    }
    pauses.iter_mut().filter(|(.., until)| *until == Time::MAX).for_each(|(.., until)| *until = run.ended);
    pauses
}
