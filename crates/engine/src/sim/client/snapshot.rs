//! Copies of the clients, for a [copy of the cluster](crate::sim::control::snapshot).

use super::Clients;
use crate::node::Data;

impl<Q: Data, A: Data> Clients<Q, A> {
    /// Returns a copy, or `None` if the workload keeps a session for each client, since sessions are not
    /// copied.
    pub(in crate::sim) fn snapshot(&self) -> Option<Clients<Q, A>> {
        if self.sessions.is_some() {
            return None;
        }

        let Clients { when_busy, key, history_index, first_client, stand_ins, late, late_reads, .. } = *self;
        Some(Clients {
            schedule: self.schedule.clone(),
            entries: self.entries.clone(),
            hashes: self.hashes.clone(),
            entry_indices: self.entry_indices.clone(),
            workers: self.workers.clone(),
            when_busy,
            sessions: None,
            key,
            history_index,
            first_client,
            nodes: self.nodes.clone(),
            pacing: self.pacing.clone(),
            stand_ins,
            late,
            late_reads,
            late_answers: self.late_answers.clone(),
        })
    }
}
