//! Applies faults to a running cluster: takes nodes down, pauses them, starts them again and resumes them.
//!
//! All faults of an instant begin or end first.
//! Only then do nodes restart or resume, and only those that no remaining fault affects.

use std::collections::VecDeque;

use rumormill_node::node::adapters::shuffles_senders;
use rumormill_node::node::invariants::history::StateLoss;
use rumormill_node::node::roles::layout::{HostFaults, RoleLayout, find_host_faults};

use super::aimed_faults::{AimedHit, WaitingFault};
use super::disk::{DataLoss, Disks};
use super::fault::{
    Fault, FaultKind, FaultTransition, TransitionKind, cancel_next_pulse, insert_transition, next_pulse,
    schedule_transitions,
};
use super::handlers::NodeEnvironment;
use super::host::{NodeState, QueuedInput};
use super::network::{Network, Override};
use super::{Cause, Envelope, Programs, Sim, TraceEvent};
use crate::base::hash::stable_hash;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::node::kernel::KernelEvent;
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

pub(super) mod injection;
pub(super) mod untouched;

use untouched::{Contact, UntouchedFaults};

/// The faults of a run, and what they have caused so far.
#[derive(Clone, Default)]
pub(super) struct FaultSchedule {
    pub(super) all: Vec<Fault>,
    /// Future starts and ends of faults, the latest first.
    pub(super) transitions: Vec<FaultTransition>,
    pub(super) storm_end: Time,
    /// For each fault, the number of messages that were dropped because it cut their links.
    pub(super) drops_by_fault: Vec<u64>,
    /// Messages that a `hold` fault keeps back until it ends, as (fault index, message slot), in the order of
    /// their arrival.
    pub(super) held: Vec<(usize, u32)>,
    /// Indices of the faults that deviations added, each with what it loses if it is a crash.
    pub(super) from_deviations: Vec<(usize, DataLoss)>,
    /// The aimed faults that have begun, and still wait for a sync or a stall.
    pub(super) waiting: Vec<WaitingFault>,
    pub(super) hits: Vec<AimedHit>,
    /// Indices of the faults that aimed faults added, ascending.
    pub(super) from_aimed: Vec<usize>,
    /// Indices of the faults that the reactor added, ascending.
    pub(super) from_reactor: Vec<usize>,
    /// Indices of the faults that have begun, and that the roles of all their nodes rule out.
    pub(super) ruled_out: Vec<usize>,
    /// When the first message was sent that has found its receiver absent.
    pub(super) sent_to_absent_at: Option<Time>,
    /// Indices of the faults that may still hit byte streams.
    pub(super) of_tcp: Vec<usize>,
    pub(super) untouched: UntouchedFaults,
    pub(super) wipes: Vec<(NodeId, Time)>,
    /// The nodes that have lost their disks or had damage, each once.
    harmed: Vec<NodeId>,
    pub(super) crashes: Vec<(NodeId, Time)>,
    /// The subset of `crashes` that were kills.
    pub(super) kills: Vec<(NodeId, Time)>,
}

impl FaultSchedule {
    pub(super) fn new(all: Vec<Fault>, storm_end: Time) -> FaultSchedule {
        let transitions = schedule_transitions(&all, storm_end);
        let drops_by_fault = vec![0; all.len()];
        FaultSchedule { all, transitions, storm_end, drops_by_fault, ..FaultSchedule::default() }
    }

    /// If the fault with this index is a `hold`, keeps back the message in `slot`. Returns whether it did.
    pub(super) fn try_hold(&mut self, fault: usize, slot: u32) -> bool {
        let is_hold = matches!(self.all[fault].fault, FaultKind::Hold { .. });
        if is_hold {
            self.held.push((fault, slot));
            self.untouched.touch(|index| index == fault);
        }
        is_hold
    }

    /// Removes and returns the slots of the messages that these faults have held.
    fn take_held(&mut self, faults: &[usize]) -> Vec<u32> {
        self.held.extract_if(.., |(fault, _)| faults.contains(fault)).map(|(_, slot)| slot).collect()
    }

    /// Appends a fault without scheduling its transitions. Returns its index.
    pub(super) fn push(&mut self, fault: Fault) -> usize {
        self.all.push(fault);
        self.drops_by_fault.push(0);
        self.all.len() - 1
    }

    /// Schedules a transition of the fault with this index.
    pub(super) fn add_transition(&mut self, fault: usize, kind: TransitionKind, at: Time) {
        insert_transition(&mut self.transitions, FaultTransition { at, kind, fault });
    }

    /// Returns whether a node with these faults may lose its disk or have damage. The answer for a node never
    /// changes from yes to no once it was harmed, nor from no to yes.
    pub(super) fn may_harm(&self, id: NodeId, allowed: &HostFaults) -> bool {
        self.harmed.contains(&id) || self.harmed.len() < allowed.max_harmed_count as usize
    }

    pub(super) fn note_harm(&mut self, id: NodeId) {
        if !self.harmed.contains(&id) {
            self.harmed.push(id);
        }
    }

    /// Returns what the crash with this index loses, if a deviation has chosen that.
    fn find_chosen_loss(&self, index: usize) -> Option<DataLoss> {
        self.from_deviations.iter().find(|(fault, _)| *fault == index).map(|(_, loss)| *loss)
    }
}

/// Returns whether a fault may hit a node: always if its role has no list of faults, and otherwise only if
/// that list has its kind. Searches need not know this rule, because the shrinker removes the faults that hit
/// nothing.
pub(super) fn may_hit(fault: &FaultKind, roles: &RoleLayout, node: NodeId) -> bool {
    find_host_faults(roles, node).is_none_or(|allowed| match fault {
        FaultKind::Pause(_) => allowed.pause,
        FaultKind::Busy(_) => allowed.busy,
        FaultKind::Kill(_) => allowed.kill,
        FaultKind::Crash(_) => allowed.crash.is_some(),
        FaultKind::Wipe(_) => allowed.wipe,
        FaultKind::Skew(_) => allowed.skew,
        FaultKind::ClockStep(_) => allowed.clock_step,
        FaultKind::Disk(_) => allowed.disk,
        FaultKind::FullDisk(_) => allowed.full_disk,
        FaultKind::Aimed(aimed) => may_hit(&aimed.fault.of(NodeSet::default()), roles, node),
        _ => allowed.others,
    })
}

/// Returns whether a fault is meant for nodes, and the roles of all these nodes rule it out.
pub fn is_ruled_out(fault: &Fault, roles: &RoleLayout) -> bool {
    let nodes = match &fault.fault {
        FaultKind::Skew(skew) => Some(&skew.nodes),
        FaultKind::ClockStep(step) => Some(&step.nodes),
        FaultKind::Disk(disks) => Some(&disks.nodes),
        FaultKind::FullDisk(full) => Some(&full.nodes),
        FaultKind::Aimed(aimed) => Some(&aimed.nodes),
        _ => fault.hosts(),
    };
    nodes.is_some_and(|nodes| !nodes.iter().any(|node| may_hit(&fault.fault, roles, node)))
}

/// Returns a fault of clocks or disks without the nodes whose roles rule it out. Others stay as they are.
pub fn spare_roles(fault: &Fault, roles: &RoleLayout) -> Fault {
    let mut narrowed = fault.clone();
    let nodes = match &mut narrowed.fault {
        FaultKind::Skew(skew) => &mut skew.nodes,
        FaultKind::ClockStep(step) => &mut step.nodes,
        FaultKind::Disk(disks) => &mut disks.nodes,
        FaultKind::FullDisk(full) => &mut full.nodes,
        _ => return narrowed,
    };
    *nodes = NodeSet::from_nodes(nodes.iter().filter(|node| may_hit(&fault.fault, roles, *node)));
    narrowed
}

/// Brings the rate of a skew within the bounds of all hosts that it hits.
fn bound_rate(fault: &mut FaultKind, roles: &RoleLayout) {
    let FaultKind::Skew(skew) = fault else { return };
    for allowed in skew.nodes.iter().filter_map(|node| find_host_faults(roles, node)) {
        if allowed.skew {
            skew.rate = skew.rate.clamp(allowed.min_rate, allowed.max_rate);
        }
    }
}

/// What faults change besides the hosts. It has no node type, so its code is compiled once.
struct FaultTargets<'a> {
    now: Time,
    faults: &'a mut FaultSchedule,
    network: &'a mut Network,
    env: &'a mut NodeEnvironment,
    disks: &'a mut Disks,
}

impl FaultTargets<'_> {
    /// Applies a fault that begins to the network, the clocks or the disks. An aimed fault begins to wait for
    /// its trigger. The caller applies the effects on hosts.
    fn begin(&mut self, index: usize, fault: &Fault) {
        self.faults.untouched.begin(index, &fault.fault);

        let members = &self.env.members;
        match &fault.fault {
            FaultKind::Link(change) => self.network.begin_override(index, Override::new(change, members)),
            FaultKind::Skew(skew) => self.env.clocks.begin_skew(index, skew, members.id_count(), self.now),
            FaultKind::ClockStep(step) => self.env.clocks.begin_step(index, step, members.id_count()),
            FaultKind::Disk(disks) => self.disks.begin_fault(index, disks),
            FaultKind::FullDisk(full) => self.disks.fill(index, full),
            FaultKind::Aimed(_) => {
                self.faults.waiting.push(WaitingFault { index, count: 0, since: self.now })
            }
            _ => {
                if let Some(cut) = fault.cut(members) {
                    self.network.begin_cut(index, cut);
                }
            }
        }
    }

    /// Reverts what `begin` has done, and cancels the next turn of a `Busy` fault's nodes.
    fn end(&mut self, index: usize, fault: &Fault) {
        if matches!(fault.fault, FaultKind::Busy(_)) {
            cancel_next_pulse(&mut self.faults.transitions, index);
        }

        // Each part ignores a fault that it does not have.
        self.faults.waiting.retain(|waiting| waiting.index != index);
        self.faults.untouched.end(index);
        self.network.end_fault(index);
        self.env.clocks.end(index, self.now);
        self.disks.end_fault(index);
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    fn fault_targets(&mut self) -> FaultTargets<'_> {
        let Sim { now, faults, network, env, disks, .. } = self;
        FaultTargets { now: *now, faults, network, env, disks }
    }

    /// Begins and ends all faults of this instant.
    /// Then starts and resumes the nodes that no other fault affects.
    /// Last, delivers the messages that the ended `hold` faults have kept back.
    /// A broken invariant ends all this at its handler.
    pub(super) fn apply_fault_transitions(&mut self, now: Time) {
        let mut ended_faults = Vec::new();
        while !self.is_stopped()
            && let Some(transition) = self.faults.transitions.pop_if(|transition| transition.at == now)
        {
            match transition.kind {
                TransitionKind::Begin => self.begin_fault(transition.fault),
                // The nodes of a `Busy` fault get a turn. Only real processes need a `Stop` after it.
                TransitionKind::Run => {
                    self.for_each_affected_host(transition.fault, &|sim, id, _| sim.handle_one_input(id))
                }
                TransitionKind::Stop => {}
                TransitionKind::End => {
                    self.end_fault(transition.fault);
                    ended_faults.push(transition.fault);
                }
            }

            // A `Busy` fault schedules its turns one at a time.
            if let Some(next) = next_pulse(&self.faults.all[transition.fault], transition, Span::ZERO) {
                insert_transition(&mut self.faults.transitions, next);
            }
        }

        for &fault in &ended_faults {
            self.for_each_affected_host(fault, &|sim, id, _| sim.start_or_resume(id));
            if const { N::DURABILITY.needs_sync() } {
                for id in self.disks.take_failed_nodes(fault) {
                    self.restart_after_failed_sync(id);
                }
            }
            if const { Self::HAS_FILES } {
                self.restart_after_file_errors(fault);
            }
        }

        for slot in self.faults.take_held(&ended_faults) {
            if !self.is_stopped() {
                self.release_held(slot);
            }
        }
    }

    /// Records the start of the fault with this index, and applies it to the network, clocks, disks or hosts.
    /// A `Join` is not recorded: it only keeps its nodes down until they join.
    pub(super) fn begin_fault(&mut self, index: usize) {
        let roles = self.roles.clone();
        if let Some(roles) = &roles {
            bound_rate(&mut self.faults.all[index].fault, roles);
            if is_ruled_out(&self.faults.all[index], roles) {
                self.faults.ruled_out.push(index);
            }
        }
        // The clock of a traced program begins at a date, so it can go back further.
        if const { !P::EXIST } {
            self.env.clocks.limit_setback(&mut self.faults.all[index].fault, self.now);
        }

        let fault = self.faults.all[index].clone();
        if !matches!(fault.fault, FaultKind::Join(_)) {
            let hash = if self.digest.is_skipped { 0 } else { stable_hash(&fault.fault) };
            self.record_rare(TraceEvent::FaultBegins(index, &fault), &hash);
        }

        let narrowed = roles.map(|roles| spare_roles(&fault, &roles));
        self.fault_targets().begin(index, narrowed.as_ref().unwrap_or(&fault));
        // The hosts of programs watch these faults themselves.
        if const { !P::EXIST }
            && (fault.fault.as_tcp_fault().is_some() || matches!(fault.fault, FaultKind::FullDisk(_)))
        {
            self.faults.untouched.watch(index);
        }
        if const { Self::HAS_STREAMS } {
            self.begin_tcp_fault(index);
        }

        self.for_each_affected_host(index, &|sim, id, kind| match kind {
            FaultKind::Crash(_) => {
                sim.take_down(id, sim.choose_loss(index, id));
                sim.notify_kernel(id, KernelEvent::Crash);
            }
            FaultKind::Wipe(_) => {
                sim.take_down(id, DataLoss::WholeDisk);
                sim.notify_kernel(id, KernelEvent::Crash);
            }
            FaultKind::Pause(_) | FaultKind::Busy(_) => sim.pause_host(id),
            FaultKind::Join(_) => sim.hosts[id.index()].down_faults += 1,
            FaultKind::Kill(_) | FaultKind::NewAddress(_) => sim.kill(id),
            FaultKind::Suspend(_) => {
                sim.backlogs.suspend(id);
                sim.pause_host(id);
            }
            _ => unreachable!("other faults have no hosts"),
        });
    }

    /// Records the end of the fault with this index, unless it is a `Join`, and reverts the fault.
    /// The caller restarts or resumes the affected nodes.
    fn end_fault(&mut self, index: usize) {
        let fault = self.faults.all[index].clone();
        if !matches!(fault.fault, FaultKind::Join(_)) {
            self.record_rare(TraceEvent::FaultEnds(index, &fault), &());
        }

        self.fault_targets().end(index, &fault);
        if const { Self::HAS_STREAMS } {
            self.end_tcp_fault(index);
        }

        self.for_each_affected_host(index, &|sim, id, kind| match kind {
            FaultKind::Crash(_)
            | FaultKind::Wipe(_)
            | FaultKind::Kill(_)
            | FaultKind::Join(_)
            | FaultKind::NewAddress(_) => {
                sim.hosts[id.index()].down_faults -= 1;
            }
            FaultKind::Pause(_) | FaultKind::Busy(_) => sim.end_pause(id),
            FaultKind::Suspend(_) => {
                sim.backlogs.resume(id);
                sim.end_pause(id);
            }
            _ => unreachable!("other faults have no hosts"),
        });
    }

    /// Returns what a node loses in the crash with this index.
    fn choose_loss(&self, index: usize, id: NodeId) -> DataLoss {
        let of_host = || find_host_faults(self.roles.as_ref()?, id)?.crash;
        self.faults.find_chosen_loss(index).or_else(of_host).unwrap_or(DataLoss::SomeUnsynced)
    }

    /// Calls `action` for each member that the fault with this index takes down, pauses or slows.
    fn for_each_affected_host(&mut self, fault_index: usize, action: &dyn Fn(&mut Self, NodeId, &FaultKind)) {
        if self.faults.all[fault_index].hosts().is_none() {
            return;
        }
        let fault = self.faults.all[fault_index].clone();
        let roles = self.roles.clone();
        for id in fault.hosts_among(&self.env.members) {
            if !self.is_stopped() && roles.as_ref().is_none_or(|roles| self.hits(&fault.fault, roles, id)) {
                action(self, id, &fault.fault);
            }
        }
    }

    /// Returns whether a fault hits a node that has a role. The answer is the same at the end of the fault as
    /// at its beginning.
    fn hits(&self, fault: &FaultKind, roles: &RoleLayout, id: NodeId) -> bool {
        let is_spared = matches!(fault, FaultKind::Wipe(_))
            && find_host_faults(roles, id).is_some_and(|allowed| !self.faults.may_harm(id, &allowed));
        may_hit(fault, roles, id) && !is_spared
    }

    /// Crashes a node: applies `loss` to its disk, records the crash or wipe, and drops its queued inputs.
    ///
    /// The node may be down already. Each call adds 1 to `down_faults`, which the end of the fault subtracts.
    pub(super) fn take_down(&mut self, id: NodeId, loss: DataLoss) {
        let was_blocked = self.hosts[id.index()].waits_for_sync();
        let ambient = self.env.begin_ambient::<N>(id, self.now);
        let files = self.hosts.enter_files(id);
        let surviving_disk =
            if const { N::DURABILITY.needs_sync() } { self.surviving_state(id, loss) } else { None };
        let may_be_older = surviving_disk.as_ref().is_some_and(|disk| disk.may_be_older);
        let (surviving, lost_writes) = surviving_disk.map(|disk| (disk.state, disk.lost_writes)).unzip();
        let lost_writes = lost_writes.flatten();

        let host = &mut self.hosts[id.index()];
        host.down_faults += 1;

        // Count a crash only if the node was running, or at time 0, when faults begin before the nodes start.
        // A node that exits during its start is blocked, although it is not up.
        let was_running = was_blocked || matches!(host.state, NodeState::Up(_));
        let goes_down = host.down_faults == 1 && (was_running || self.now == Time::ZERO);
        let time = host.timestamp_after_inputs(self.now);

        let inbox = host.crash(surviving);
        if loss == DataLoss::WholeDisk {
            host.wipe();
        }
        drop(files);
        drop(ambient);

        let state_loss = if loss == DataLoss::WholeDisk {
            StateLoss::Everything
        } else if may_be_older
            || was_blocked
            || self.hosts.files(id).is_some_and(|files| files.disk.has_unsynced_changes())
        {
            // What a blocked handler has written after its sync never reaches the disk.
            // Unsynced files outlive a kill, but a later crash can still lose them.
            StateLoss::Unsynced
        } else {
            StateLoss::Nothing
        };
        self.report_outage(id, state_loss);

        if goes_down {
            self.counters.crashes += 1;
        }
        if loss == DataLoss::WholeDisk {
            self.counters.wipes += 1;
            self.faults.wipes.push((id, time));
            self.faults.note_harm(id);
            self.record_rare(TraceEvent::Wipe(id), &());
        } else if goes_down {
            self.faults.crashes.push((id, time));
            self.record_rare(TraceEvent::Crash(id), &());
        }

        if const { Self::HAS_FILES } {
            self.report_prevented_call(id);
        }
        if let Some(lost_writes) = lost_writes {
            self.record_lost_writes(id, &lost_writes);
        }
        if const { N::DURABILITY.needs_sync() } {
            self.lose_files(id, loss);
        }
        self.drop_inbox(id, inbox);
    }

    /// Drops the inputs that were queued for a node that has crashed.
    fn drop_inbox(&mut self, id: NodeId, mut inbox: VecDeque<QueuedInput<N>>) {
        while let Some(input) = inbox.pop_front() {
            match input {
                QueuedInput::Message { src, sent, message } => {
                    self.drop_message(Envelope { src, dst: id, sent }, Cause::CrashedWhilePaused, &message);
                }
                QueuedInput::Request { operation } => self.drop_request(operation),
                QueuedInput::ServiceResponse(slot) => self.drop_service_response(slot),
                QueuedInput::Start | QueuedInput::Timer { .. } | QueuedInput::FromClientHost(_) => {}
            }
        }
    }

    /// Kills the process of a node.
    /// Unlike after a crash, a limited number of inputs are queued for it until it restarts.
    pub(super) fn kill(&mut self, id: NodeId) {
        let crash_count_before = self.faults.crashes.len();
        // The kernel sees the running node once more, before `take_down` drops it.
        if self.hosts[id.index()].down_faults == 0 {
            self.notify_kernel(id, KernelEvent::Kill(None));
        }
        let orphans = if const { Self::HAS_STREAMS } { self.take_orphans(id) } else { None };

        // If the node was running, `take_down` appends an entry to `crashes`. Copy that entry to `kills`.
        self.take_down(id, DataLoss::Nothing);
        self.faults.kills.extend(&self.faults.crashes[crash_count_before..]);

        self.backlogs.open_queue(id);
        // The kernel outlives the process, and learns here that the process is gone.
        self.notify_kernel(id, KernelEvent::Wake);
        if const { Self::HAS_STREAMS }
            && let Some(orphans) = orphans
        {
            self.keep_orphans(id, orphans);
        }
    }

    /// Adds a pause to a host. Of several pauses that overlap, only the first is counted and recorded.
    fn pause_host(&mut self, id: NodeId) {
        let host = &mut self.hosts[id.index()];
        host.pause_faults += 1;
        if host.pause_faults == 1 {
            self.counters.pauses += 1;
            self.record_rare(TraceEvent::Pause(id), &());
        }
    }

    /// Puts an input into the inbox of a node that is paused or waits for a sync.
    pub(super) fn queue_input(&mut self, id: NodeId, input: QueuedInput<N>) {
        let host = &mut self.hosts[id.index()];
        host.cold_state_mut().inbox.push_back(input);
        if host.pause_faults > 0 {
            self.counters.held += 1;
            self.faults.note_contact(id, Contact::Delay);
        }
    }

    /// Lets a node with a `Busy` fault handle one queued input. Timers go first, as in many real programs.
    /// So a slow node can time out on a response that is already in its inbox.
    fn handle_one_input(&mut self, id: NodeId) {
        let host = &mut self.hosts[id.index()];
        // The `Busy` fault counts as one pause. With a second pause, the node cannot run at all.
        if host.pause_faults != 1 {
            return;
        }
        // A blocked node takes no input. If its sync has finished, it uses this turn to continue its handler.
        if const { N::DURABILITY.needs_sync() } && host.waits_for_sync() {
            self.unblock(id);
            return;
        }

        let mut input = host.take_most_urgent_input();
        if const { Self::HAS_STREAMS } && input.is_none() {
            input = self.take_stream_input(id);
        }
        let Some(input) = input else { return };

        // Lift the pause for this one input.
        self.hosts[id.index()].pause_faults = 0;
        self.handle_queued(id, input);
        self.hosts[id.index()].pause_faults += 1;
    }

    /// Ends one of a node's overlapping pauses. After the last one, `start_or_resume` resumes the node.
    fn end_pause(&mut self, id: NodeId) {
        let host = &mut self.hosts[id.index()];
        host.pause_faults -= 1;
        host.resume_pending = host.pause_faults == 0;
    }

    /// Starts a node that is down, and resumes a node whose last pause has just ended.
    ///
    /// A node that was killed then gets the inputs that have waited for it. If a fault still keeps the node
    /// down, only the end of its pause is recorded.
    pub(super) fn start_or_resume(&mut self, id: NodeId) {
        if self.is_stopped() {
            return;
        }

        let host = &mut self.hosts[id.index()];
        let resume_pending = std::mem::take(&mut host.resume_pending);
        if host.down_faults > 0 {
            if resume_pending {
                self.record_rare(TraceEvent::PauseEnds(id), &());
            }
            return;
        }

        // A paused host queues its start in its inbox. Do not queue a second one.
        let is_down = matches!(host.state, NodeState::Down(_));
        if is_down && !host.has_queued_start() {
            self.start_or_defer(id);
            let has_exited = const { Self::HAS_FILES } && self.hosts[id.index()].down_faults > 0;
            if !has_exited {
                for input in self.backlogs.close_queue(id) {
                    self.handle_queued(id, input);
                }
            }
        }

        if resume_pending && !self.is_stopped() {
            self.resume_host(id);
        }
    }

    /// Starts a node, or queues the start if its host is paused.
    pub(super) fn start_or_defer(&mut self, id: NodeId) {
        if self.hosts[id.index()].pause_faults > 0 {
            self.hosts[id.index()].cold_state_mut().inbox.push_back(QueuedInput::Start);
            self.faults.note_contact(id, Contact::Delay);
        } else {
            self.start(id);
        }
    }

    /// Resumes a paused host, and handles the inputs that were queued during the pause.
    pub(super) fn resume_host(&mut self, id: NodeId) {
        let mut inbox = std::mem::take(&mut self.hosts[id.index()].cold_state_mut().inbox);
        self.record_rare(TraceEvent::Resume(id), &());
        // The collector learns that the node runs again.
        self.collector.rise(self.now, id);
        if const { N::DURABILITY.needs_sync() } {
            self.unblock(id);
        }
        // A program has one queue on its stdin, or else chooses among its sockets itself.
        if const { !P::EXIST } {
            self.shuffle_senders(id, inbox.make_contiguous());
        }
        while let Some(input) = inbox.pop_front() {
            self.handle_queued(id, input);
        }
        if const { Self::HAS_STREAMS } {
            self.wake_streams(id);
        }
    }

    /// Groups the queued inputs of a node by their senders, in a random order, if the run takes that rare
    /// path. A real process has a socket for each sender, and reads any of them first when it wakes.
    fn shuffle_senders(&self, id: NodeId, inbox: &mut [QueuedInput<N>]) {
        let key = self.env.keys.key_at(self.now).with(u64::from(id.0)).with(self.now.as_nanos());
        let to_rank = |input: &QueuedInput<N>| {
            let sender = match input {
                QueuedInput::Start => return None,
                QueuedInput::Message { src, .. } => key.with(0).with(u64::from(src.0)),
                QueuedInput::Request { operation } => {
                    key.with(1).with(u64::from(self.endpoints_of(*operation).0.0))
                }
                QueuedInput::Timer { .. } => key.with(2),
                QueuedInput::ServiceResponse(_) | QueuedInput::FromClientHost(_) => key.with(3),
            };
            Some(sender.stream().next_word())
        };

        if let Some(paths) = &self.rare_paths
            && !inbox.is_sorted_by_key(to_rank)
            && shuffles_senders(paths, self.now, key.stream().next_word())
        {
            inbox.sort_by_cached_key(to_rank);
        }
    }

    /// Delivers an input that has waited in an inbox or a backlog, unless an invariant is broken.
    pub(super) fn handle_queued(&mut self, id: NodeId, input: QueuedInput<N>) {
        if self.is_stopped() {
            return;
        }

        match input {
            QueuedInput::Start => self.start(id),
            QueuedInput::Message { src, sent, message } => {
                self.follow_queued(Envelope { src, dst: id, sent }, message)
            }
            QueuedInput::Request { operation } => self.receive_request(operation),
            QueuedInput::Timer { timer, generation } => self.fire_timer(id, timer, generation),
            QueuedInput::ServiceResponse(slot) => self.deliver_service_response(slot),
            QueuedInput::FromClientHost(input) => {
                if const { P::EXIST } {
                    self.receive_from_client_host(id, input);
                }
            }
        }
    }
}
