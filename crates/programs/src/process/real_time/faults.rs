//! Faults for real processes: changes to the network, and signals to the nodes.

use std::io;

use rumormill_engine::sim::fault::program::program_fault;
use rumormill_engine::sim::fault::{
    FaultKind, TransitionKind, cancel_next_pulse, insert_transition, next_pulse,
};
use rumormill_engine::sim::network::Override;
use rumormill_engine::sim::{Cause, Observer as _, TraceEvent};
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::time::{Span, Time};
use rustix::process::Signal;

use super::Runner;

/// How long a process runs between two stops of a `busy` fault.
/// The simulator allows one input instead, but a signal cannot be so exact.
const BUSY_TIME_SLICE: Span = Span::from_millis(1);

/// Whether the judge assumes that a node's disk survives the kill of its process.
#[derive(Clone, Copy, Debug)]
enum DiskAfterKill {
    Kept,
    Lost,
}

impl Runner<'_> {
    /// Applies the fault transitions that are due: faults begin and end, and `busy` nodes are stopped and
    /// resumed.
    pub(super) fn apply_fault_transitions(&mut self, due: Time) -> io::Result<()> {
        while let Some(transition) = self.fault_transitions.pop_if(|transition| transition.at <= due) {
            // A transition takes real time, for example to start a process, so each one reads the clock.
            let now = self.now();
            let index = transition.fault;
            if let Some(pulse) = next_pulse(&self.faults[index], transition, BUSY_TIME_SLICE) {
                insert_transition(&mut self.fault_transitions, pulse);
            }

            match transition.kind {
                TransitionKind::Begin => self.begin_fault(index, now),
                TransitionKind::End => self.end_fault(index, now)?,
                TransitionKind::Stop => {
                    for node in &self.targets(index) {
                        self.pause(*node, now);
                    }
                }
                TransitionKind::Run => {
                    for node in &self.targets(index) {
                        self.resume(*node, now);
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the nodes whose processes a fault affects.
    fn targets(&self, index: usize) -> Vec<NodeId> {
        let nodes = self.faults[index].hosts().into_iter().flat_map(NodeSet::iter);
        nodes.filter(|node| self.members.contains(*node)).collect()
    }

    /// Applies the fault with this index to the network and to the processes of its nodes.
    fn begin_fault(&mut self, index: usize, now: Time) {
        let fault = &self.faults[index];
        self.observer.see(now, &TraceEvent::FaultBegins(index, fault));
        if let FaultKind::Link(change) = &fault.fault {
            self.network.begin_override(index, Override::new(change, &self.members));
        } else if let Some(cut) = fault.cut(&self.members) {
            self.network.begin_cut(index, cut);
        }

        for node in self.targets(index) {
            match self.faults[index].fault {
                FaultKind::Pause(_) | FaultKind::Busy(_) => self.pause(node, now),
                FaultKind::Suspend(_) => {
                    self.backlogs.suspend(node);
                    self.pause(node, now);
                }
                FaultKind::Crash(_) | FaultKind::Wipe(_) => self.take_down(node, now, DiskAfterKill::Lost),
                FaultKind::Join(_) => self.take_down(node, now, DiskAfterKill::Kept),
                FaultKind::Kill(_) => {
                    self.take_down(node, now, DiskAfterKill::Kept);
                    self.backlogs.open_queue(node);
                }
                FaultKind::Partition(_) | FaultKind::Cut { .. } | FaultKind::Link(_) => {}
                FaultKind::Skew(_) | FaultKind::Disk(_) | FaultKind::Hold { .. } => {}
                FaultKind::Stall(_)
                | FaultKind::Aimed(_)
                | FaultKind::PauseClients(_)
                | FaultKind::CutClients(_)
                | FaultKind::Action(_)
                | program_fault!() => {}
            }
        }
    }

    /// Undoes the fault with this index: repairs links, and resumes or restarts processes.
    fn end_fault(&mut self, index: usize, now: Time) -> io::Result<()> {
        self.observer.see(now, &TraceEvent::FaultEnds(index, &self.faults[index]));
        self.network.end_fault(index);
        let is_between_time_slices = cancel_next_pulse(&mut self.fault_transitions, index);
        for node in self.targets(index) {
            match self.faults[index].fault {
                // During its time slice a busy node is running, so there is nothing to resume.
                FaultKind::Busy(_) if !is_between_time_slices => {}
                FaultKind::Pause(_) | FaultKind::Busy(_) => self.resume(node, now),
                FaultKind::Suspend(_) => {
                    self.backlogs.resume(node);
                    self.resume(node, now);
                }
                FaultKind::Crash(_) | FaultKind::Wipe(_) | FaultKind::Kill(_) | FaultKind::Join(_) => {
                    self.restart(node)?
                }
                FaultKind::Partition(_) | FaultKind::Cut { .. } | FaultKind::Link(_) => {}
                FaultKind::Skew(_) | FaultKind::Disk(_) | FaultKind::Hold { .. } => {}
                FaultKind::Stall(_)
                | FaultKind::Aimed(_)
                | FaultKind::PauseClients(_)
                | FaultKind::CutClients(_)
                | FaultKind::Action(_)
                | program_fault!() => {}
            }
        }
        Ok(())
    }

    /// Adds a pause fault to a node. Pauses may overlap: only the first one sends SIGSTOP.
    fn pause(&mut self, node: NodeId, now: Time) {
        let host = &mut self.hosts[node.index()];
        host.pause_faults += 1;
        if host.pause_faults == 1 {
            self.counters.pauses += 1;
            self.signal(node, Signal::STOP);
            self.observer.see(now, &TraceEvent::Pause(node));
        }
    }

    /// Removes a pause fault from a node, and sends SIGCONT if no other one remains.
    fn resume(&mut self, node: NodeId, now: Time) {
        let host = &mut self.hosts[node.index()];
        host.pause_faults -= 1;
        if host.pause_faults == 0 {
            host.resumed_at = now;
            let is_down = host.down_faults > 0;
            let event = if is_down { TraceEvent::PauseEnds(node) } else { TraceEvent::Resume(node) };
            self.signal(node, Signal::CONT);
            self.observer.see(now, &event);
        }
    }

    pub(super) fn signal(&self, node: NodeId, signal: Signal) {
        // Errors are ignored: a process that has exited by itself is reported elsewhere.
        if let Some(process) = &self.host(node).process {
            _ = process.handle.signal(signal);
        }
    }

    /// Records a crash or a wipe, and kills the node's process unless an overlapping fault has already done
    /// so.
    fn take_down(&mut self, node: NodeId, now: Time, disk: DiskAfterKill) {
        let host = &mut self.hosts[node.index()];
        host.down_faults += 1;
        let was_up = host.down_faults == 1;
        match disk {
            DiskAfterKill::Lost => {
                self.counters.wipes += 1;
                self.wipes.push((node, now));
                self.observer.see(now, &TraceEvent::Wipe(node));
            }
            DiskAfterKill::Kept if was_up => {
                self.crashes.push((node, now));
                self.observer.see(now, &TraceEvent::Crash(node));
            }
            DiskAfterKill::Kept => {}
        }

        if !was_up {
            return;
        }

        // Dropping the process kills it.
        host.process = None;
        host.stdout_closed_at = None;
        host.incarnation += 1;
        self.counters.crashes += 1;

        // If a restarted node is killed again before it answers `init`, the inputs buffered for it are lost.
        for input in &self.backlogs.close_queue(node) {
            self.drop_input(input, Cause::Down);
        }
    }

    /// Ends one of the faults that keep a node down, and starts a new process if no other one remains.
    fn restart(&mut self, node: NodeId) -> io::Result<()> {
        let host = &mut self.hosts[node.index()];
        host.down_faults -= 1;
        if host.down_faults > 0 {
            return Ok(());
        }

        self.spawn(node)?;
        self.send_init(node);
        if self.host(node).pause_faults > 0 {
            self.signal(node, Signal::STOP);
        }
        Ok(())
    }
}
