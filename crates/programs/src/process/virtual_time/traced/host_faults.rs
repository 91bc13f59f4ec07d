//! The faults that the tracer carries out: which of them apply to a step of a host, and which have hit.
//!
//! A fault is not looked at before it begins, so a reactive one acts like a planned one. Draws depend only on
//! the seed, the host and the millisecond, so they stay the same when the shrinker removes other faults.

use std::collections::BTreeSet;
use std::ops::Range;

use rumormill_engine::sim::Setup;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::machine::{ChildKill, ClockStep, Hosts};
use rumormill_engine::sim::fault::program::{FaultTiming, ProgramFault};
use rumormill_engine::sim::fault::tcp::to_connection_fault;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_linux::{ConnectionFault, Disks, LookupFault, PendingStep, Relative, SpaceFault, Subnet};
use rumormill_node::base::byte_size::ByteSize;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::node::tcp::Peer as TcpHost;
use rumormill_node::rng::Key;
use rumormill_node::time::Time;

use super::TracedProcess;
use super::excuses::Excuses;
use crate::process::external_node::ExternalNode;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::nodes::{Excuse, ExitCause};

pub(crate) struct HostFaults {
    key: Key,
    node_count: u32,
    storm_end: Time,
    disks: Option<Disks>,
    /// In the order in which the run lists them. The position of each is its id.
    periods: Vec<Period>,
    /// The instants at which input arrives that a fault has kept waiting.
    releases: BTreeSet<Time>,
    pub(super) excuses: Excuses,
    /// The step of the clock that the running process has been given to wait for its reads.
    pending_step: Option<usize>,
}

/// The host on which a process runs.
#[derive(Clone, Copy)]
pub(crate) struct Host {
    pub id: NodeId,
    /// The node that the host is, or to which its client talks.
    pub node: NodeId,
}

/// What the first process of a node is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FirstProcess {
    Program,
    /// A shell whose first child is the server. Its other children are tasks.
    Shell,
}

struct Period {
    time: Range<Time>,
    fault: FaultKind,
    has_hit: bool,
    /// For a step of the clock, how many reads each host that has run meanwhile still has before it.
    reads_left: IndexMap<NodeId, u32>,
    /// For a new address, the nodes that have started again.
    restarted: Vec<NodeId>,
}

fn is_of_tracer(fault: &FaultKind) -> bool {
    ProgramFault::find(fault).is_some() && !matches!(fault, FaultKind::Stop(_) | FaultKind::OneClient(_))
}

/// Returns whether all input that a fault keeps from programs reaches them at its end.
fn keeps_input_waiting(fault: &FaultKind) -> bool {
    use FaultKind::{Hold, OneClient, Pause, PauseClients, Suspend};
    matches!(fault, Pause(_) | Suspend(_) | Hold { .. } | PauseClients(_) | OneClient(_))
}

impl FirstProcess {
    /// Returns the descendants of a node's program or server.
    pub(super) fn list_children(self, process: &TracedProcess) -> Vec<Relative> {
        let mut children = process.tracer.list_relatives();
        if self == FirstProcess::Shell {
            children.retain(|child| child.is_of_first_child && child.has_own_parent);
        }
        children
    }
}

impl Host {
    pub(crate) fn of_node(node: NodeId) -> Host {
        Host { id: node, node }
    }

    fn is_client(self) -> bool {
        self.id != self.node
    }

    fn is_among(self, nodes: &NodeSet, hosts: Hosts) -> bool {
        let own = if self.is_client() { Hosts::Clients } else { Hosts::Nodes };
        nodes.contains(self.node) && [own, Hosts::Both].contains(&hosts)
    }
}

impl Period {
    fn is_active(&self, now: Time) -> bool {
        self.time.contains(&now) && !(self.has_hit && FaultTiming::Once.is_of(&self.fault))
    }

    /// If this is a step of a host's clock, returns it with the number of reads that it still waits for.
    fn find_step(&self, host: Host) -> Option<PendingStep> {
        let FaultKind::ClockStep(ClockStep { nodes, on, by, after_reads, .. }) = &self.fault else {
            return None;
        };
        let reads_left = self.reads_left.get(&host.id).copied().or(*after_reads).unwrap_or(0);
        host.is_among(nodes, *on).then_some(PendingStep { reads_left, by_nanos: by.as_nanos() })
    }
}

impl HostFaults {
    pub(super) fn new(setup: &Setup<ExternalNode>, disks: Option<Disks>) -> HostFaults {
        let mut faults = HostFaults {
            key: Key::new(setup.seed, "tcp"),
            node_count: setup.members.id_count(),
            storm_end: setup.storm_end,
            disks,
            periods: Vec::new(),
            releases: BTreeSet::new(),
            excuses: Excuses::default(),
            pending_step: None,
        };

        for fault in &setup.faults {
            faults.add(fault);
        }

        for deviation in &setup.deviations {
            if let Deviation::Pause(pause) = deviation {
                faults.releases.insert((pause.at + pause.lasts).min(setup.storm_end));
            }
        }
        faults
    }

    /// Adds a fault, if it concerns the tracer.
    pub(super) fn add(&mut self, fault: &Fault) {
        let (start, end) = fault.period(self.storm_end);
        if keeps_input_waiting(&fault.fault) {
            self.releases.insert(end);
        }

        if is_of_tracer(&fault.fault) {
            self.periods.push(Period {
                time: start..end,
                fault: fault.fault.clone(),
                has_hit: false,
                reads_left: IndexMap::default(),
                restarted: Vec::new(),
            });
        }
    }

    fn list_active(&self, now: Time) -> impl Iterator<Item = (usize, &Period)> {
        self.periods.iter().enumerate().filter(move |(_, period)| period.is_active(now))
    }

    fn key_at(&self, host: NodeId, now: Time) -> Key {
        self.key.with(host.0.into()).with(now.since(Time::ZERO).as_millis())
    }

    /// Gives a node that is about to start the address that faults have changed.
    pub(super) fn prepare_start(&mut self, node: NodeId, now: Time, subnet: &Subnet) {
        for period in self.periods.iter_mut().filter(|period| period.time.start < now.min(period.time.end)) {
            if let FaultKind::NewAddress(new) = &period.fault
                && new.nodes.contains(node)
                && !period.restarted.contains(&node)
            {
                period.restarted.push(node);
                if !new.if_looked_up || subnet.is_found_by_name(node) {
                    subnet.move_host(node);
                    period.has_hit = true;
                }
            }
        }
    }

    /// Returns the clocks of a host after the steps that have happened.
    pub(crate) fn apply_steps(&mut self, host: Host, now: Time, mut clocks: ClockReading) -> ClockReading {
        for period in self.periods.iter_mut().filter(|period| period.is_active(now)) {
            let Some(step) = period.find_step(host) else { continue };
            if step.reads_left == 0 {
                clocks.wall_offset_nanos = clocks.wall_offset_nanos.saturating_add(step.by_nanos);
                period.has_hit = true;
            }

            if period.time.end < Time::MAX {
                clocks.next_change = clocks.next_change.into_iter().chain([period.time.end - now]).min();
            }
        }
        clocks
    }

    /// Gives a process the faults for its next step.
    /// Of several faults of the disk or of look-ups, the first applies.
    pub(crate) fn begin_step(&mut self, process: &mut TracedProcess, host: Host, now: Time) {
        self.excuses.expire(now);
        process.is_collecting = self.releases.contains(&now);
        if self.periods.is_empty() {
            return;
        }

        let connections = self.list_active(now).filter_map(|(id, _)| self.to_connection_fault(id, host, now));
        let lookups = self.list_active(now).find_map(|(id, period)| match &period.fault {
            FaultKind::Lookups(bad) if host.is_among(&bad.nodes, bad.on) => {
                Some(LookupFault { id, error: bad.error, delay: bad.delay })
            }
            _ => None,
        });

        process.has_queued_input |= process.tracer.set_socket_faults(connections.collect(), lookups);

        let space = self.list_active(now).find_map(|(id, period)| match &period.fault {
            FaultKind::FullDisk(full) if full.nodes.contains(host.id) => Some(SpaceFault {
                id,
                free_bytes: full.free.map_or(0, ByteSize::as_bytes),
                refuses_appends: full.refuses_appends,
            }),
            _ => None,
        });

        if let Some(disks) = &self.disks {
            disks.set_space_fault(host.id, space);
        }

        let waiting = self
            .list_active(now)
            .find_map(|(id, period)| Some((id, period.find_step(host).filter(|step| step.reads_left > 0)?)));

        if let Some((id, step)) = waiting {
            self.pending_step = Some(id);
            process.tracer.replace_pending_step(Some(step));
        }
    }

    /// Records which faults have hit since [`begin_step`](HostFaults::begin_step).
    /// Returns the number of reads of the wall clock that a waiting step of the clock has counted.
    pub(crate) fn end_step(&mut self, process: &mut TracedProcess, host: Host, now: Time) -> u32 {
        if self.excuses.is_starting(host.id) && !process.tracer.listeners().is_empty() {
            self.excuses.note_listening(host.id, now);
        }
        if self.periods.is_empty() {
            return 0;
        }

        for id in process.tracer.take_socket_hits() {
            self.periods[id].has_hit = true;
            // After a fault that never ends, the program could not be started again.
            if matches!(self.periods[id].fault, FaultKind::Lookups(_))
                && self.periods[id].time.end < Time::MAX
            {
                self.excuse_exit(id, host.id, ExitCause::FailedLookup);
            }
        }

        if let Some(id) = self.disks.as_ref().and_then(|disks| disks.take_space_hit(host.id)) {
            self.excuse_exit(id, host.id, ExitCause::FullDisk);
        }

        let Some(id) = self.pending_step.take() else { return 0 };
        let period = &mut self.periods[id];
        let reads_before = period.find_step(host).map_or(0, |step| step.reads_left);
        let reads_left = process.tracer.replace_pending_step(None).map_or(0, |step| step.reads_left);
        period.reads_left.insert(host.id, reads_left);
        period.has_hit |= reads_left == 0;
        reads_before - reads_left
    }

    /// Returns the part that a host has in a fault, if that is one of connections.
    fn to_connection_fault(&self, id: usize, host: Host, now: Time) -> Option<ConnectionFault> {
        let end = if host.is_client() { TcpHost::Client } else { TcpHost::Node(host.id) };
        to_connection_fault(&self.periods[id].fault, id, end, self.node_count, self.key_at(host.id, now))
    }

    /// Kills a child of a node's program for each fault that waits for one. Returns their names.
    pub(super) fn kill_children(
        &mut self,
        process: &mut TracedProcess,
        first: FirstProcess,
        node: NodeId,
        now: Time,
    ) -> Vec<String> {
        let mut names = Vec::new();
        for id in 0..self.periods.len() {
            let FaultKind::KillChild(ChildKill { nodes, name, .. }) = &self.periods[id].fault else {
                continue;
            };
            if !self.periods[id].is_active(now) || !nodes.contains(node) {
                continue;
            }

            let mut children = first.list_children(process);
            children.retain(|child| name.as_ref().is_none_or(|name| child.has_name(name)));
            self.key_at(node, now).stream().shuffle(&mut children);
            if let Some(child) = children.pop() {
                process.tracer.kill_relative(&child);
                process.retry_waits();
                self.excuse_exit(id, node, ExitCause::LostChild);
                names.push(child.name);
            }
        }
        names
    }

    /// Records that a fault has hit, to which an exit is a right response.
    fn excuse_exit(&mut self, id: usize, node: NodeId, cause: ExitCause) {
        self.periods[id].has_hit = true;
        self.excuses.add(node, Excuse { cause, fault_end: self.periods[id].time.end });
    }

    /// Returns the indices of those `listed` faults of the tracer that have hit nothing.
    pub(super) fn list_untouched(&self, listed: &[Fault]) -> Vec<usize> {
        let indices = (0..listed.len()).filter(|index| is_of_tracer(&listed[*index].fault));
        indices.zip(&self.periods).filter(|(_, period)| !period.has_hit).map(|(index, _)| index).collect()
    }
}
