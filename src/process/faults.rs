//! Faults for real processes: changes to the network, and signals to the nodes.

use std::io;

use rustix::process::Signal;

use super::Runner;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::sim::fault::{FaultKind, TransitionKind, end_pulses, insert_transition, next_pulse};
use crate::sim::network::Override;
use crate::sim::{Cause, Observer as _, TraceEvent};

/// How long a busy process runs each time, since it cannot be stopped after exactly one input.
const BUSY_TIME_SLICE: Span = Span::from_millis(1);

/// State of a node's disk after its process was killed, as the judge assumes it.
#[derive(Clone, Copy, Debug)]
enum DiskAfterKill {
    Kept,
    Lost,
}

impl Runner<'_> {
    pub(super) fn apply_fault_transitions(&mut self, now: Time) -> io::Result<()> {
        while let Some(transition) = self.fault_transitions.pop_if(|transition| transition.at <= now) {
            let index = transition.fault;
            if let Some(next) = next_pulse(&self.faults[index], transition, BUSY_TIME_SLICE) {
                insert_transition(&mut self.fault_transitions, next);
            }
            if matches!(transition.side, TransitionKind::Stop | TransitionKind::Run) {
                self.apply_busy_pulse(index, transition.side, now);
                continue;
            }
            let is_busy = matches!(self.faults[index].fault, FaultKind::Busy(_));
            let is_stopped = is_busy
                && transition.side == TransitionKind::End
                && end_pulses(&mut self.fault_transitions, index);
            let fault = &self.faults[index];
            let kind = fault.fault.clone();
            let event = match transition.side {
                TransitionKind::Begin => TraceEvent::FaultBegins(index, fault),
                TransitionKind::End | TransitionKind::Stop | TransitionKind::Run => {
                    TraceEvent::FaultEnds(index, fault)
                }
            };
            self.observer.see(now, &event);
            match (transition.side, &kind) {
                (TransitionKind::Begin, FaultKind::Link(change)) => {
                    self.network.begin_override(index, Override::new(change, &self.members));
                }
                (TransitionKind::Begin, _) => {
                    if let Some(cut) = self.faults[index].cut(&self.members) {
                        self.network.begin_cut(index, cut);
                    }
                }
                (TransitionKind::End | TransitionKind::Stop | TransitionKind::Run, _) => {
                    self.network.end(index)
                }
            }
            let targets: Vec<NodeId> = match self.faults[index].hosts() {
                Some(nodes) => nodes.iter().filter(|node| self.members.contains(*node)).collect(),
                None => Vec::new(),
            };
            for node in targets {
                match (&kind, transition.side) {
                    (_, TransitionKind::Stop | TransitionKind::Run) => {}
                    (FaultKind::Pause(_) | FaultKind::Busy(_), TransitionKind::Begin) => {
                        self.pause_node(node, now)
                    }
                    (FaultKind::Busy(_), TransitionKind::End) if !is_stopped => {}
                    (FaultKind::Pause(_) | FaultKind::Busy(_), TransitionKind::End) => {
                        self.resume_node(node, now)
                    }
                    (FaultKind::Suspend(_), TransitionKind::Begin) => {
                        self.backlogs.suspend(node);
                        self.pause_node(node, now);
                    }
                    (FaultKind::Suspend(_), TransitionKind::End) => {
                        self.backlogs.resume(node);
                        self.resume_node(node, now);
                    }
                    (FaultKind::Crash(_) | FaultKind::Wipe(_), TransitionKind::Begin) => {
                        self.take_down(node, now, DiskAfterKill::Lost);
                    }
                    (FaultKind::Join(_), TransitionKind::Begin) => {
                        self.take_down(node, now, DiskAfterKill::Kept)
                    }
                    (FaultKind::Kill(_), TransitionKind::Begin) => {
                        self.take_down(node, now, DiskAfterKill::Kept);
                        self.backlogs.open_queue(node);
                    }
                    (
                        FaultKind::Crash(_) | FaultKind::Wipe(_) | FaultKind::Kill(_) | FaultKind::Join(_),
                        TransitionKind::End,
                    ) => {
                        self.restart(node)?;
                    }
                    // These faults need no signal to a process: they affect only links and clocks.
                    (
                        FaultKind::Partition(_)
                        | FaultKind::Cut { .. }
                        | FaultKind::Link(_)
                        | FaultKind::Skew(_),
                        _,
                    ) => {}
                }
            }
        }
        Ok(())
    }

    /// Stops the nodes of a fault `busy`, or lets them run for a while.
    fn apply_busy_pulse(&mut self, index: usize, side: TransitionKind, now: Time) {
        let nodes = self.faults[index].hosts().cloned().unwrap_or_default();
        for node in nodes.iter().filter(|node| self.members.contains(*node)).collect::<Vec<_>>() {
            if side == TransitionKind::Stop {
                self.pause_node(node, now)
            } else {
                self.resume_node(node, now)
            }
        }
    }

    pub(super) fn pause_node(&mut self, node: NodeId, now: Time) {
        let host = &mut self.hosts[node.index()];
        host.pause_faults += 1;
        if host.pause_faults == 1 {
            self.counters.pauses += 1;
            self.signal(node, Signal::STOP);
            self.observer.see(now, &TraceEvent::Pause(node));
        }
    }

    pub(super) fn resume_node(&mut self, node: NodeId, now: Time) {
        let host = &mut self.hosts[node.index()];
        host.pause_faults -= 1;
        if host.pause_faults == 0 {
            host.resumed_at = now;
            let event =
                if host.down_faults > 0 { TraceEvent::PauseEnds(node) } else { TraceEvent::Resume(node) };
            self.signal(node, Signal::CONT);
            self.observer.see(now, &event);
        }
    }

    pub(super) fn signal(&self, node: NodeId, signal: Signal) {
        // Errors are ignored: a process that has exited by itself is reported elsewhere.
        if let Some(process) = &self.host(node).process {
            _ = process.signal(signal);
        }
    }

    fn take_down(&mut self, node: NodeId, now: Time, disk: DiskAfterKill) {
        let host = &mut self.hosts[node.index()];
        host.down_faults += 1;
        if host.down_faults > 1 {
            return;
        }
        (host.process, host.stdout_closed) = (None, None);
        host.incarnation += 1;
        self.counters.crashes += 1;
        match disk {
            DiskAfterKill::Lost => {
                self.counters.wipes += 1;
                self.wipes.push((node, now));
                self.observer.see(now, &TraceEvent::Wipe(node));
            }
            DiskAfterKill::Kept => {
                self.crashes.push((node, now));
                self.observer.see(now, &TraceEvent::Crash(node));
            }
        }
        // The node may be killed again before it has answered `init`. Then the messages and requests that were queued until that answer
        // are lost.
        self.backlogs.close_queue(node).iter().for_each(|input| self.drop_input(input, Cause::Down));
    }

    pub(super) fn restart(&mut self, node: NodeId) -> io::Result<()> {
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
