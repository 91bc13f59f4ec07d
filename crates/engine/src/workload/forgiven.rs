//! Counts of what judges have forgiven: things that are missing, but that a correct node may lack, too.
//! A pass says nothing about them, so runs, walks and hunts add them up, and reports name them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::RunContext;
use crate::base::text::format_count;

rumormill_node::identifiers! {
    /// Something that does not fail a run. Its identifier is a key in JSON.
    pub enum Forgivable {
        /// A write may be missing, because the only node that had it has lost its disk or is gone.
        LostWrite = "lost_writes",
        /// An operation of a program may be undone, because a crash followed within the grace period.
        RequestInGrace = "requests_in_grace",
        /// A connection of a channel has ended.
        EndedConnection = "ended_connections",
        /// A message of a channel has not arrived, because its connection has ended or a fault has not.
        UndeliveredMessage = "undelivered_messages",
        /// A node with clients has not served its final request, although it is not gone.
        MissingAnswer = "missing_answers",
        /// A cluster has not served in the end, but lasting faults or overload may explain that.
        Outage = "outages",
        /// A node has exited because of a fault, such as a full disk.
        Exit = "exits",
        /// A run has failed because wipes have destroyed every copy of some data.
        TotalLoss = "total_losses",
        /// A step of a simulated host has failed, and only a wrong clock can be the cause.
        ClockError = "clock_errors",
    }
}

impl Forgivable {
    /// The kinds that often point to a bug, so that a pass shows a run with each.
    pub const ILLUSTRATED: [Forgivable; 1] = [Forgivable::ClockError];

    /// Returns the kind of the writes whose loss a judge forgives in this run.
    pub(super) fn of_lost_writes(context: &RunContext<'_>) -> Forgivable {
        if context.grace.is_some() { Forgivable::RequestInGrace } else { Forgivable::LostWrite }
    }

    fn describe(self, count: u64) -> String {
        let (noun, rest) = match self {
            Forgivable::LostWrite => ("write", " that only a wiped or gone node had"),
            Forgivable::RequestInGrace => ("request", " that a crash may have undone"),
            Forgivable::EndedConnection => ("ended connection", ""),
            Forgivable::UndeliveredMessage => ("accepted message", " that never arrived"),
            Forgivable::MissingAnswer => ("missing final answer", ""),
            Forgivable::Outage => ("outage", " that lasted to the end of its run"),
            Forgivable::Exit => ("exit", " because of a fault"),
            Forgivable::TotalLoss => ("run", " in which wipes destroyed every copy"),
            Forgivable::ClockError => ("unknown outcome", " with no cause but a wrong clock"),
        };
        format_count(count, noun) + rest
    }
}

/// How often each [`Forgivable`] has occurred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "BTreeMap<String, u64>", into = "BTreeMap<String, u64>")]
pub struct Forgiven([u64; Forgivable::IDS.len()]);

impl Forgiven {
    /// Counts further occurrences.
    pub fn add(&mut self, kind: Forgivable, count: usize) {
        self.0[kind as usize] += count as u64;
    }

    /// Adds the counts of other runs.
    pub fn merge(&mut self, other: Forgiven) {
        for (sum, count) in self.0.iter_mut().zip(other.0) {
            *sum += count;
        }
    }

    /// Returns how often something has occurred.
    pub fn count(self, kind: Forgivable) -> u64 {
        self.0[kind as usize]
    }

    /// Returns the kinds in [`Forgivable::ILLUSTRATED`] that have occurred.
    pub fn list_illustrated(self) -> impl Iterator<Item = Forgivable> {
        Forgivable::ILLUSTRATED.into_iter().filter(move |kind| self.count(*kind) > 0)
    }

    /// Returns whether nothing was forgiven.
    pub fn is_empty(&self) -> bool {
        *self == Forgiven::default()
    }

    /// Returns words such as "3 ended connections" for each kind that has occurred.
    pub fn describe(self) -> Vec<String> {
        self.list().map(|(kind, count)| kind.describe(count)).collect()
    }

    fn list(self) -> impl Iterator<Item = (Forgivable, u64)> {
        let kinds = Forgivable::IDS.iter().filter_map(|id| Forgivable::from_id(id));
        kinds.zip(self.0).filter(|(_, count)| *count > 0)
    }
}

impl From<BTreeMap<String, u64>> for Forgiven {
    fn from(counts: BTreeMap<String, u64>) -> Forgiven {
        Forgiven(std::array::from_fn(|index| counts.get(Forgivable::IDS[index]).copied().unwrap_or(0)))
    }
}

impl From<Forgiven> for BTreeMap<String, u64> {
    fn from(forgiven: Forgiven) -> BTreeMap<String, u64> {
        forgiven.list().map(|(kind, count)| (kind.id().to_owned(), count)).collect()
    }
}

/// Records that the judge of a run forgives something.
pub fn forgive(context: &RunContext<'_>, kind: Forgivable, count: usize) {
    if let Some(log) = context.fault_log.citations() {
        log.forgive(kind, count);
    }
}
