//! The rules by which an order is played: what each action does, how time passes, and which input a name
//! means. Both hosts follow them. This module knows no type of node, and chooses nothing.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_harness::abandonment::check_abandonment_after;
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::roles::layout::RoleLayout;

use super::pending::{HostInput, OrderedHost, Outage, Pending, PendingMessage};
use super::{Action, ClockOffset, MessageName, OrderedStep, Restart, TimerName};
use crate::base::id::{Members, NodeId};
use crate::base::time::{Span, Time};
use crate::sim::active_faults::may_hit;

/// The time before each request, delivery and restart, and the latency of a run without faults. So the times
/// in a diagram count the steps.
pub const STEP_NANOS: u64 = 1_000_000;

/// Maximum number of inputs at one instant. The event loop then takes over, and names the livelock.
const MAX_INPUTS_PER_INSTANT: u64 = 10_000;

/// The steps that a player has performed. Playing them gives the same run.
#[derive(Clone, Debug, Default)]
pub struct Record {
    pub steps: Vec<OrderedStep>,
    /// The node and the time of each step that is a request.
    pub requests: Vec<(NodeId, Time)>,
}

/// What happens to a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    Delivery,
    Copy,
    Loss,
}

/// A restart of the node that the next step makes wait for a sync, after it has finished so many.
#[derive(Clone, Copy)]
pub struct Cut {
    pub id: u32,
    pub outage: Outage,
    pub after_syncs: u32,
}

/// What a node does with its timers.
#[derive(Clone, Copy, Default)]
pub struct NodeTimers {
    is_paused: bool,
    /// Whether it is paused whenever a timer would fire by itself.
    is_lazy: bool,
}

/// Performs steps on a host.
pub struct Player<'a, H: ?Sized> {
    pub host: &'a mut H,
    pub pending: Pending,
    /// Another thread reads it if a handler does not return.
    pub record: Arc<Mutex<Record>>,
    /// Whether the record names the types of messages and the values of timers.
    pub records_names: bool,
    /// Indexed by node.
    pub nodes: Vec<NodeTimers>,
    pub cut: Option<Cut>,
    /// The number of inputs so far, and the number at which the run stops.
    pub input_count: u64,
    pub max_input_count: u64,
    /// No step begins at this time or later.
    pub deadline_nanos: u64,
    members: &'a Members,
    roles: Option<&'a RoleLayout>,
    skewed_nodes: Vec<NodeId>,
    /// The time of the latest input, and the number of inputs before that instant.
    instant: (u64, u64),
}

impl<'a, H: OrderedHost + ?Sized> Player<'a, H> {
    /// Prepares a run. A fault that the `roles` rule out does nothing in it.
    pub fn new(host: &'a mut H, members: &'a Members, roles: Option<&'a RoleLayout>) -> Self {
        Player {
            host,
            pending: Pending::default(),
            record: Arc::default(),
            records_names: false,
            nodes: vec![NodeTimers::default(); members.id_count() as usize],
            cut: None,
            input_count: 0,
            max_input_count: u64::MAX,
            deadline_nanos: u64::MAX,
            members,
            roles,
            skewed_nodes: Vec::new(),
            instant: (0, 0),
        }
    }

    /// Starts the nodes, and lets them run without faults until the load may begin.
    pub fn start(&mut self, load_start: Time) {
        self.perform_and_finish(HostInput::Start);
        if load_start > Time::ZERO {
            self.run_calmly(load_start.as_nanos());
        }
    }

    pub fn now(&self) -> Time {
        Time::from_nanos(self.pending.now_nanos)
    }

    /// Returns whether the run has not stopped, and a further step would end before the deadline.
    pub fn has_time_for_step(&self) -> bool {
        !self.pending.is_stopped && self.pending.now_nanos.saturating_add(STEP_NANOS) < self.deadline_nanos
    }

    /// From now on, pauses each node whose timer would fire by itself, if its role allows that.
    pub fn make_nodes_lazy(&mut self) {
        for index in 0..self.nodes.len() {
            self.nodes[index].is_lazy = self.allows(&Action::Pause(NodeId(index as u32)));
        }
    }

    /// Plays a list, and returns the ids of the steps whose input has not existed.
    pub fn play(&mut self, steps: &[OrderedStep]) -> Vec<u32> {
        let mut missed = Vec::new();
        let mut rest = steps;
        while !rest.is_empty() && !self.pending.is_stopped {
            self.play_first(&mut rest, &mut missed);
        }
        missed
    }

    /// Removes the first step of a list and plays it, together with a restart that interrupts it.
    pub fn play_first(&mut self, steps: &mut &[OrderedStep], missed: &mut Vec<u32>) {
        let Some(step) = steps.split_off_first() else { return };
        self.cut = steps.first().and_then(to_cut);
        let had_cut = self.cut.is_some();

        if self.play_step(step).is_none() {
            missed.push(step.id);
        }
        if self.cut.take().is_none() && had_cut {
            steps.split_off_first();
        }
    }

    /// Returns `None` if the step has no input, or if its time would be too late.
    fn play_step(&mut self, step: &OrderedStep) -> Option<()> {
        let id = step.id;
        if !self.has_time_for_step() || !self.allows(&step.action) {
            return None;
        }

        match &step.action {
            Action::Request(index) => self.send_request(id, *index, self.host.find_request(*index)?),
            Action::Deliver(name) => self.move_message(id, self.find_message(name)?, Fate::Delivery),
            Action::Copy(name) => self.move_message(id, self.find_message(name)?, Fate::Copy),
            Action::Lose(name) => self.move_message(id, self.find_message(name)?, Fate::Loss),
            Action::Timer(name) => self.await_timer(id, self.find_timer(name)?),
            Action::Sync(node) => {
                self.pending.syncs.iter().find(|sync| sync.node == *node)?;
                self.finish_background_sync(id, *node);
            }
            Action::Pause(node) => {
                self.begin_step(id, Action::Pause(*node));
                self.pause(*node);
            }
            Action::Crash(restart) => self.restart(id, restart.node, Outage::Crash),
            Action::Kill(restart) => self.restart(id, restart.node, Outage::Kill),
            Action::Skew(clock) => self.skew(id, *clock),
            Action::Run(span) => self.run(id, *span),
        }
        Some(())
    }

    /// Returns whether an action is no fault of a node, or one that may hit its node.
    pub fn allows(&self, action: &Action) -> bool {
        let Some(fault) = action.to_node_fault() else { return true };
        let node = action.list_nodes()[0];
        self.members.contains(node) && self.roles.is_none_or(|roles| may_hit(&fault, roles, node))
    }

    /// Returns the index of the message that fits a name best. Of equally good ones, it takes the newest.
    fn find_message(&self, name: &MessageName) -> Option<usize> {
        let messages = &self.pending.messages[..];
        let mut best = None;
        let mut best_score = 0;
        let mut index = messages.len();
        while index > 0 {
            index -= 1;
            let PendingMessage { from, to, slot, sent_in, after, .. } = messages[index];
            if from.0 != name.from.0 || to.0 != name.to.0 {
                continue;
            }

            let position_score = if sent_in == name.sent_in { 1 + u8::from(after == name.after) } else { 0 };
            let has_type = name.type_name.as_deref().is_none_or(|it| it == self.host.name_message(slot));
            // A message of another type at the very position may be the same one with a new name.
            let score = if has_type { 2 + position_score } else { position_score / 2 };
            if score > best_score {
                best = Some(index);
                best_score = score;
            }
        }
        best
    }

    fn find_timer(&self, name: &TimerName) -> Option<usize> {
        let timers = &self.pending.timers;
        let find = |fits: &dyn Fn(u32) -> bool| {
            let index = timers.iter().position(|timer| timer.node == name.node && fits(timer.slot))?;
            (timers[index].due_nanos < self.deadline_nanos).then_some(index)
        };
        let Some(value) = name.value.as_deref() else { return find(&|_| true) };

        find(&|slot| self.host.name_timer(slot) == value)
            .or_else(|| find(&|slot| to_variant(&self.host.name_timer(slot)) == to_variant(value)))
    }

    pub fn send_request(&mut self, id: u32, index: usize, node: NodeId) {
        self.begin_step(id, Action::Request(index));
        lock(&self.record).requests.push((node, Time::from_nanos(self.pending.now_nanos + STEP_NANOS)));
        self.take_step(node, HostInput::Request(index, node));
    }

    /// Delivers, copies or loses the pending message with this index.
    pub fn move_message(&mut self, id: u32, index: usize, fate: Fate) {
        let PendingMessage { from, to, slot, sent_in, after, .. } = match fate {
            Fate::Copy => self.pending.messages[index],
            Fate::Delivery | Fate::Loss => self.pending.messages.remove(index),
        };
        let type_name = if self.records_names { Some(self.host.name_message(slot).into()) } else { None };
        let name = MessageName { from, to, type_name, sent_in, after };

        match fate {
            Fate::Delivery => {
                self.begin_step(id, Action::Deliver(name));
                self.take_step(to, HostInput::Message(slot));
            }
            Fate::Copy => {
                self.begin_step(id, Action::Copy(name));
                self.take_step(to, HostInput::Copy(slot));
            }
            Fate::Loss => {
                self.begin_step(id, Action::Lose(name));
                self.perform(HostInput::Loss(slot));
            }
        }
    }

    /// Fires the pending timer with this index, after the earlier ones of its node and of all that run.
    /// Without names in the record, it must be the earliest one of its node.
    pub fn await_timer(&mut self, id: u32, index: usize) {
        let timer = self.pending.timers[index];
        let value = if self.records_names { Some(self.host.name_timer(timer.slot).into()) } else { None };
        self.begin_step(id, Action::Timer(TimerName { node: timer.node, value }));

        // An earlier handler may cancel the timer, and a later one may get its slot.
        while !self.pending.is_stopped
            && let Some(index) = self.find_due_timer(timer.due_nanos, Some(timer.node))
        {
            let is_awaited = self.pending.timers[index].slot == timer.slot;
            self.fire_timer(index);
            if is_awaited {
                return;
            }
        }
    }

    /// Ends the oldest sync of a node, and fires its timer after those that are late.
    pub fn finish_background_sync(&mut self, id: u32, node: NodeId) {
        self.begin_step(id, Action::Sync(node));
        self.pass_step_time();

        // A handler of a due timer may have waited for all syncs.
        if self.finish_sync(node) {
            self.fire_due_timers(node);
        }
    }

    pub fn restart(&mut self, id: u32, node: NodeId, outage: Outage) {
        self.begin_step(id, to_restart(outage, Restart { node, after_syncs: None }));
        self.pass_step_time();
        self.stop_and_start(node, outage);
        self.finish_step();
    }

    pub fn skew(&mut self, id: u32, clock: ClockOffset) {
        self.begin_step(id, Action::Skew(clock));
        self.skewed_nodes.retain(|node| *node != clock.node);
        self.skewed_nodes.push(clock.node);
        self.perform(HostInput::Skew(clock));
    }

    /// Runs without faults for a time.
    pub fn run(&mut self, id: u32, span: Span) {
        self.begin_step(id, Action::Run(span));
        self.end_faults();
        let end_nanos = self.pending.now_nanos.saturating_add(span.as_nanos());
        self.run_calmly(end_nanos.min(self.deadline_nanos - 1));
    }

    /// Ends all pauses and skews.
    pub fn end_faults(&mut self) {
        for index in 0..self.nodes.len() {
            self.resume(NodeId(index as u32));
        }
        while let Some(node) = self.skewed_nodes.pop() {
            self.perform(HostInput::Skew(ClockOffset { node, ahead: Span::ZERO }));
        }
    }

    /// Finishes each sync at once, and takes messages and timers in the order of their times.
    /// The record gets no step for it.
    pub fn run_calmly(&mut self, end_nanos: u64) {
        while !self.pending.is_stopped {
            let Pending { messages, timers, syncs, .. } = &self.pending;
            let arrival_nanos =
                if let [first, ..] = &messages[..] { first.sent_nanos + STEP_NANOS } else { u64::MAX };
            let timer_nanos = if let [first, ..] = &timers[..] { first.due_nanos } else { u64::MAX };

            if let [sync, ..] = syncs[..] {
                self.finish_sync(sync.node);
            } else if arrival_nanos <= timer_nanos && arrival_nanos <= end_nanos {
                self.wait_until(arrival_nanos);
                let message = self.pending.messages.remove(0);
                self.perform_and_finish(HostInput::Message(message.slot));
            } else if timer_nanos <= end_nanos {
                self.fire_timer(0);
            } else {
                return self.wait_until(end_nanos);
            }
        }
    }

    fn begin_step(&mut self, id: u32, action: Action) {
        lock(&self.record).steps.push(OrderedStep { id, action });
        self.pending.step_id = id;
        self.pending.sent_count = 0;
        self.pending.step_input_count = 0;
    }

    /// Lets the time of a step pass, and then gives a node an input.
    fn take_step(&mut self, node: NodeId, input: HostInput) {
        // A restart that interrupts this step is not meant for the timers before it.
        let cut = self.cut.take();
        self.pass_step_time();
        self.cut = cut;

        let was_paused = self.resume(node);
        self.perform_and_finish(input);
        if was_paused {
            self.fire_due_timers(node);
        }
    }

    /// Fires the timers of a node that are due. So a node that gets inputs cannot starve its timers.
    fn fire_due_timers(&mut self, node: NodeId) {
        let mut index = 0;
        while let Some(timer) = self.pending.timers.get(index)
            && timer.due_nanos <= self.pending.now_nanos
            && !self.pending.is_stopped
        {
            if timer.node.0 == node.0 {
                self.fire_timer(index);
                index = 0;
            } else {
                index += 1;
            }
        }
    }

    fn pass_step_time(&mut self) {
        let end_nanos = self.pending.now_nanos + STEP_NANOS;
        while !self.pending.is_stopped
            && let Some(index) = self.find_due_timer(end_nanos, None)
        {
            self.fire_timer(index);
        }
        self.wait_until(end_nanos);
    }

    fn wait_until(&mut self, nanos: u64) {
        if nanos > self.pending.now_nanos && !self.pending.is_stopped {
            self.pending.now_nanos = nanos;
        }
    }

    /// Returns the earliest timer that is due by a time, and whose node is not paused or is the `woken` one.
    /// It pauses each lazy node whose timer that would be.
    fn find_due_timer(&mut self, end_nanos: u64, woken: Option<NodeId>) -> Option<usize> {
        let mut index = 0;
        while let Some(timer) = self.pending.timers.get(index)
            && timer.due_nanos <= end_nanos
        {
            let node = timer.node;
            let NodeTimers { is_paused, is_lazy } = self.nodes[node.index()];
            if (!is_paused && !is_lazy) || woken == Some(node) {
                return Some(index);
            }

            if !is_paused {
                // The pause belongs before the step that is under way. It has no input, and so needs no id.
                let steps = &mut lock(&self.record).steps;
                steps.insert(steps.len() - 1, OrderedStep { id: 0, action: Action::Pause(node) });
            }
            self.pause(node);
            index += 1;
        }
        None
    }

    fn fire_timer(&mut self, index: usize) {
        let timer = self.pending.timers.remove(index);
        self.wait_until(timer.due_nanos);
        self.resume(timer.node);
        self.perform_and_finish(HostInput::Timer(timer.slot));
    }

    /// Ends the oldest sync of a node. Returns false if it has none.
    fn finish_sync(&mut self, node: NodeId) -> bool {
        let Some(index) = self.pending.syncs.iter().position(|sync| sync.node == node) else { return false };
        self.pending.syncs.remove(index);
        self.resume(node);
        self.perform(HostInput::SyncEnd(node));
        true
    }

    fn pause(&mut self, node: NodeId) {
        if !std::mem::replace(&mut self.nodes[node.index()].is_paused, true) {
            self.host.perform(HostInput::Pause(node), &mut self.pending);
        }
    }

    /// Returns whether the node was paused.
    fn resume(&mut self, node: NodeId) -> bool {
        let was_paused = std::mem::replace(&mut self.nodes[node.index()].is_paused, false);
        if was_paused && !self.pending.is_stopped {
            self.host.perform(HostInput::Resume(node), &mut self.pending);
        }
        was_paused
    }

    fn stop_and_start(&mut self, node: NodeId, outage: Outage) {
        while let Some(slot) = self.pending.own_messages.pop_front() {
            self.perform(HostInput::Loss(slot));
        }
        self.pending.timers.retain(|timer| timer.node != node);
        self.pending.syncs.retain(|sync| sync.node != node);

        self.resume(node);
        self.perform(HostInput::Restart(node, outage));
    }

    /// Performs an input and all that belongs to it. The record gets no step for it.
    pub fn perform_and_finish(&mut self, input: HostInput) {
        self.perform(input);
        if !self.pending.syncs.is_empty() || !self.pending.own_messages.is_empty() {
            self.finish_step();
        }
    }

    /// Ends the syncs for which nodes wait, and delivers the messages of nodes to themselves.
    fn finish_step(&mut self) {
        let mut sync_count = 0;
        while !self.pending.is_stopped {
            if let Some(sync) = self.pending.syncs.iter().find(|sync| sync.blocks) {
                self.finish_or_cut_sync(sync.node, sync_count);
                sync_count += 1;
            } else if let Some(slot) = self.pending.own_messages.pop_front() {
                self.perform(HostInput::Message(slot));
            } else {
                return;
            }
        }
    }

    fn finish_or_cut_sync(&mut self, node: NodeId, after_syncs: u32) {
        if let Some(Cut { id, outage, after_syncs: wanted }) = self.cut
            && wanted == after_syncs
            && let action = to_restart(outage, Restart { node, after_syncs: Some(after_syncs) })
            && self.allows(&action)
        {
            self.cut = None;
            lock(&self.record).steps.push(OrderedStep { id, action });
            self.stop_and_start(node, outage);
        } else {
            self.finish_sync(node);
        }
    }

    fn perform(&mut self, input: HostInput) {
        if self.instant.0 != self.pending.now_nanos {
            self.instant = (self.pending.now_nanos, self.input_count);
        }
        if self.pending.is_stopped {
            return;
        }

        self.input_count += 1;
        self.pending.step_input_count += 1;
        self.host.perform(input, &mut self.pending);

        let is_livelocked = self.input_count - self.instant.1 > MAX_INPUTS_PER_INSTANT;
        self.pending.is_stopped |= is_livelocked
            || self.input_count >= self.max_input_count
            || check_abandonment_after(self.input_count);
    }
}

fn to_cut(step: &OrderedStep) -> Option<Cut> {
    let (outage, restart) = match step.action {
        Action::Crash(restart) => (Outage::Crash, restart),
        Action::Kill(restart) => (Outage::Kill, restart),
        _ => return None,
    };
    Some(Cut { id: step.id, outage, after_syncs: restart.after_syncs? })
}

fn to_restart(outage: Outage, restart: Restart) -> Action {
    match outage {
        Outage::Crash => Action::Crash(restart),
        Outage::Kill => Action::Kill(restart),
    }
}

/// Returns the first word of a value that `Debug` has printed.
fn to_variant(value: &str) -> &str {
    value.split(['(', ' ', '{']).next().unwrap_or(value)
}

/// Starts the nodes of a host, and plays a whole list within the `storm`. Returns what is still pending,
/// and the ids of the steps whose input has not existed.
///
/// It is no method, so that the player is compiled only once for all simulators.
pub(super) fn play_all(
    host: &mut dyn OrderedHost,
    members: &Members,
    roles: Option<&RoleLayout>,
    steps: &[OrderedStep],
    storm: Range<Time>,
) -> (Pending, Vec<u32>) {
    let mut player =
        Player { deadline_nanos: storm.end.as_nanos().max(1), ..Player::new(host, members, roles) };
    player.start(storm.start);
    let missed = player.play(steps);
    player.end_faults();
    (player.pending, missed)
}
