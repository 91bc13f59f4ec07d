//! What a run may do to a node between two steps: faults of sockets, steps of the clock, and signals.
//!
//! This module knows no scenario, and no times of faults.

use super::Tracer;
use crate::machine::clocks::WallReads;
use crate::machine::process::Process;
use crate::network::{ConnectionFault, LookupFault};
use crate::scheduler::processes;
use crate::table::{ClockKind, Owner, Query, Syscall};

/// A step of the wall clock that waits until the clock has been read.
#[derive(Clone, Copy, Debug)]
pub struct PendingStep {
    pub reads_left: u32,
    pub by_nanos: i64,
}

/// A process of a node other than its first one.
#[derive(Clone, Debug)]
pub struct Relative {
    /// The id that the node's programs see.
    pub id: i32,
    pub name: String,
    /// Whether its parent still runs, and is not the node's first process.
    pub has_own_parent: bool,
    /// Whether it is the first child of the node's first process, or descends from that.
    pub is_of_first_child: bool,
    /// The signals that programs have sent to it.
    pub sent_signals: Vec<i32>,
}

impl Relative {
    /// Returns whether its program has this name, of which the kernel keeps only the beginning.
    pub fn has_name(&self, name: &str) -> bool {
        const KEPT_BYTES: usize = 15;
        self.name.bytes().take(KEPT_BYTES).eq(name.bytes().take(KEPT_BYTES))
    }
}

fn is_read_of_wall_clock(call: &Syscall) -> bool {
    let Owner::Machine(decode) = call.row().owner else { return false };
    match decode(call.arguments) {
        Query::Time { clock_id, .. } => matches!(ClockKind::from_id(clock_id as u64), ClockKind::Wall),
        query => matches!(query, Query::Seconds(_)),
    }
}

impl Tracer {
    /// Sets the faults of sockets from now on.
    /// Returns whether one has hit at once, which the program sees after `exchange_packets`.
    pub fn set_socket_faults(
        &mut self,
        connections: Vec<ConnectionFault>,
        lookups: Option<LookupFault>,
    ) -> bool {
        let Some(sockets) = &mut self.sockets else { return false };
        sockets.name_server.fault = lookups;
        sockets.set_faults(connections)
    }

    /// Returns the ids of the faults of sockets that have hit since the last call.
    pub fn take_socket_hits(&mut self) -> Vec<usize> {
        self.sockets.as_mut().map_or_else(Vec::new, |sockets| std::mem::take(&mut sockets.faults.hits))
    }

    /// Returns the places at which received data has been cut since the last call.
    pub fn take_cuts(&mut self) -> Vec<crate::DataCut> {
        self.sockets.as_mut().map_or_else(Vec::new, |sockets| std::mem::take(&mut sockets.faults.cuts))
    }

    /// Sets the step that waits for reads of the wall clock. Returns the one before, unless it has happened.
    pub fn replace_pending_step(&mut self, step: Option<PendingStep>) -> Option<PendingStep> {
        for process in self.node.processes.values_mut() {
            process.clock.set_wall_reads(step.map_or(WallReads::Uncounted, |_| WallReads::Counted));
        }
        std::mem::replace(&mut self.pending_step, step)
    }

    /// Steps the wall clock if this call, which has been answered, is the read that a step has waited for.
    pub(super) fn count_clock_read(&mut self, call: &Syscall) {
        let Some(step) = &mut self.pending_step else { return };
        step.reads_left -= u32::from(is_read_of_wall_clock(call));
        if step.reads_left == 0 {
            let offset =
                self.node.root().clock.wall_offset_nanos().unwrap_or(0).saturating_add(step.by_nanos);
            self.replace_pending_step(None);
            self.set_wall_offset(offset);
        }
    }

    /// Returns all processes but the node's first one, the oldest first.
    pub fn list_relatives(&self) -> Vec<Relative> {
        let relatives = || self.node.processes.values().filter(|process| process.process_index > 0);
        let describe = |process: &Process| Relative {
            id: self.node.ids.to_virtual(process.pid),
            name: process.name.clone(),
            has_own_parent: relatives().any(|other| other.process_index == process.parent_index),
            is_of_first_child: process.branch_index == 1,
            sent_signals: process.sent_signals.iter().copied().collect(),
        };
        relatives().map(describe).collect()
    }

    /// Sends a process SIGKILL, unless it has ended.
    pub fn kill_relative(&mut self, relative: &Relative) {
        let pid = self.node.ids.to_real(relative.id);
        if self.node.processes.contains_key(&pid) {
            processes::kill_one(&mut self.node, pid);
        }
    }
}
