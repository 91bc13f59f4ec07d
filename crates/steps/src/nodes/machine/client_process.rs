//! A client as a process that takes steps. It connects the handlers of the simulator to an executor.

use std::cell::RefCell;
use std::ops::DerefMut;
use std::rc::Rc;
use std::time::Duration;

use rumormill_node::node::adapters::DetachedContext;
use rumormill_node::node::upgrade::rollout::Rollout;
use rumormill_node::time::{Span, Time};
use rumormill_node::{Context, Node, NodeId};

use super::run::Run;
use super::{Machine, Timer};
use crate::Fault;
use crate::judge::causes::SeenCauses;
use crate::judge::delivery::to_event;
use crate::nodes::client::Outgoing;
use crate::nodes::executor::{Executor, Lock, TaskState, sleep, timeout};
use crate::nodes::packet::Packet;
use crate::plan::{Plan, State};
use crate::process::ending::end_run;
use crate::process::progress::{Duty, Progress};
use crate::process::{Activity, Process, StepEffect, Targets};
use crate::step::Attempt;

/// A client with its tasks.
pub(in crate::nodes) struct RunningClient<N: Node> {
    pub(in crate::nodes) process: Rc<ClientProcess<N>>,
    /// It is not in the process, because its tasks own the process, which would be a cycle.
    pub(in crate::nodes) executor: Rc<Executor>,
    /// When [`Timer::Wake`] fires, on the monotonic clock.
    pub(super) deadline: Option<Time>,
}

pub(in crate::nodes) struct ClientProcess<N: Node> {
    run: Rc<Run<N>>,
    me: NodeId,
    activity: Activity,
    state: Lock<Option<State>>,
    pub(in crate::nodes) effects: RefCell<Vec<StepEffect>>,
}

impl<N: Node> RunningClient<N> {
    pub(in crate::nodes) fn new(run: Rc<Run<N>>, me: NodeId) -> RunningClient<N> {
        let activity = Activity::default();
        let process =
            ClientProcess { run, me, activity, state: Lock::default(), effects: RefCell::default() };
        RunningClient { process: Rc::new(process), executor: Rc::default(), deadline: None }
    }

    pub(super) fn has_begun_ending(&self) -> bool {
        self.process.activity.is_ending.get()
    }

    pub(super) fn begin_ending(&self) {
        self.process.activity.is_ending.set(true);
        self.executor.spawn(end_run(Rc::clone(&self.process)));
    }

    /// Returns whether it has anything to do before the nodes have converged.
    pub(super) fn has_work(&self) -> bool {
        self.executor.has_tasks()
            || self.process.progress().duties[self.process.me.index()].get() == Duty::Checks
    }

    /// Runs the tasks until they all wait, and passes on what they have done.
    pub(super) fn run_tasks(&mut self, ctx: &mut Context<'_, Machine<N>>) {
        if self.process.progress().has_failed.get() {
            return;
        }

        let deadline = self.poll_tasks(ctx);
        if deadline != self.deadline {
            self.deadline = deadline;
            ctx.set_timer(Timer::Wake, deadline.map_or(Span::FOREVER, |at| at.since(ctx.monotonic_now())));
        }
        self.apply_effects(ctx);
    }

    /// Polls the tasks until they all wait, and returns when the earliest sleep ends.
    fn poll_tasks(&self, ctx: &mut Context<'_, Machine<N>>) -> Option<Time> {
        let progress = self.process.progress();
        progress.now.set(ctx.host_time());

        // A stall is a kind of pause. A task can begin one only if the executor has the handler's context.
        let may_stall = !progress.is_ending.get() && self.process.role().faults.contains(&Fault::Pause);
        self.executor.handler.replace(may_stall.then(|| DetachedContext::new(ctx)));

        let deadline = self.executor.run(ctx.monotonic_now());
        if self.executor.has_stalled.take() {
            progress.causes.borrow_mut().note_fault(ctx.host_time());
        }
        deadline
    }

    /// Passes on what the tasks have queued: records of channels, effects of steps, and requests to nodes.
    fn apply_effects(&self, ctx: &mut Context<'_, Machine<N>>) {
        let Run { progress, sim, .. } = &*self.process.run;
        for record in self.executor.records.borrow_mut().drain(..) {
            if progress.admit_record(&sim.plan, record, ctx.me()) {
                ctx.emit(to_event(record));
            }
        }
        for effect in self.process.effects.borrow_mut().drain(..) {
            effect.apply(ctx);
        }
        for Outgoing { node, id, request } in sim.mailbox.outgoing.borrow_mut().drain(..) {
            ctx.send(node, Packet::Request(id, request));
        }
    }
}

impl<N: Node> Process for ClientProcess<N> {
    fn me(&self) -> NodeId {
        self.me
    }

    fn plan(&self) -> &Plan {
        &self.run.sim.plan
    }

    fn progress(&self) -> &Progress {
        &self.run.progress
    }

    fn activity(&self) -> &Activity {
        &self.activity
    }

    fn sleep(time: Duration) -> impl Future<Output = ()> {
        sleep(time)
    }

    fn timeout<F: Future>(time: Duration, work: F) -> impl Future<Output = Option<F::Output>> {
        timeout(time, work)
    }

    fn lock_state(&self) -> impl Future<Output = impl DerefMut<Target = Option<State>>> {
        self.state.lock()
    }

    fn push_effect(&self, effect: StepEffect) {
        self.effects.borrow_mut().push(effect);
    }

    fn note_failure(&self, _: String) {
        self.progress().has_failed.set(true);
    }

    /// Counts two further things as a present fault: an unreliable network, and the start of the nodes, which
    /// may need as long to elect a leader as after a restart.
    fn find_causes(&self, began: Time) -> SeenCauses {
        let Run { session, progress, .. } = &*self.run;
        let is_starting =
            began.since(Time::ZERO) < (session.outline.warmup + session.outline.recovery_time).into();
        let faulted_at = if is_starting || self.run.has_unreliable_network {
            Some(progress.now.get())
        } else {
            progress.causes.borrow().faulted_at()
        };
        SeenCauses { faulted_at, ..SeenCauses::default() }
    }

    fn rollout(&self) -> Option<&Rollout> {
        self.run.rollout()
    }

    fn count_waiting(&self) -> u64 {
        self.run.sim.mailbox.unanswered_count.get()
    }

    fn begin_step(&self, attempt: Attempt) {
        Executor::current().task.update(|task| TaskState { seed: attempt.seed, call_count: 0, ..task });
    }

    /// Each client has at least one round, even if no node is left for it.
    fn begin_last_round(&self, round: usize, targets: Targets) -> bool {
        let task = &Executor::current().task;
        let servers = self.run.sim.mailbox.list_servers();
        let target = match targets {
            // A check that chooses its nodes itself would do the same in each round.
            Targets::All if round > 0 && !task.get().has_used_target => None,
            Targets::All => servers.get(round).copied(),
            Targets::Share => servers.get(self.find_turn(round)).copied(),
            Targets::Random => None,
        };
        task.update(|task| TaskState { target, has_used_target: false, ..task });
        round == 0 || target.is_some()
    }
}

impl<N: Node> ClientProcess<N> {
    /// Returns the position of its node in a round, if the clients of its role take the nodes in turn.
    fn find_turn(&self, round: usize) -> usize {
        let hosts = &self.plan().hosts;
        let mut peers = self.run.clients.clone();
        peers.retain(|id| hosts[id.index()].role == hosts[self.me.index()].role);
        round * peers.len() + peers.partition_point(|id| *id < self.me)
    }
}
