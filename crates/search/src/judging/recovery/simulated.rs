//! Lets the check of recovery use the simulator. This module is compiled again for each node type.

use std::borrow::Cow;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::{EventOf, Node, RequestOf, ResponseOf};
use rumormill_engine::sim::network::RandomLoss;
use rumormill_engine::sim::outcomes::LateAnswers;
use rumormill_engine::sim::{Digest, Programs, RunOutcome, Sim};
use rumormill_engine::workload::{Entry, EventCollector, Problem, ReadOrWrite};
use rumormill_harness::panics::catch_node_panic;
use rumormill_node::node::upgrade::rollout::find_rollout;

use super::{ClusterAction, EndedCluster, Question, Recovery};
use crate::execution::panics::RunEnd;
use crate::execution::run_to_end::{Guard, stop_evidence, to_problem};

/// Maximum number of events of a check. The `max_events` of the scenario is meant for the run alone.
const MAX_EVENTS: u64 = 20_000_000;

/// Virtual time between two looks at whether the servers are ready.
const READINESS_INTERVAL: Span = Span::from_millis(100);

/// Number of events after which a long exchange that is still under way counts as endless.
const MAX_EXCHANGE_EVENTS: u64 = 1_000_000;

/// Virtual time before the first look at the exchanges. It doubles with each further one.
const FIRST_EXCHANGE_PAUSE: Span = Span::from_millis(20);

/// Virtual time without a hop after which the remaining messages count as held forever.
const MAX_HOP_TIME: Span = Span::from_secs(10);

/// A check of a cluster of these nodes.
type Check<'c, N> = &'c dyn Fn(&mut dyn EndedCluster<RequestOf<N>, ResponseOf<N>>) -> Recovery;

/// An implementation of [`EndedCluster::with_new_cluster`].
type StartAnew<'c, N> = &'c dyn Fn(ClusterAction<'_, RequestOf<N>, ResponseOf<N>>);

/// Runs a check on a simulation that has ended, without random loss. `abort` may stop it after any event.
pub fn check_simulation<'a, N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &mut Sim<'a, N, W, P>,
    abort: Option<Guard<'_, 'a, N, W, P>>,
    start_anew: StartAnew<'_, N>,
    check: Check<'_, N>,
) -> Recovery {
    sim.set_random_loss(RandomLoss::Off);
    let mut cluster = EndedSim::new(sim, abort).with_control(start_anew);
    let recovery = check(&mut cluster);
    let recovery = cluster.finish(recovery);
    sim.set_random_loss(RandomLoss::On);
    recovery
}

/// A simulation that has ended, and runs on.
pub(crate) struct EndedSim<'s, 'g, 'a, N: Node, W, P = ()> {
    sim: &'s mut Sim<'a, N, W, P>,
    abort: Option<Guard<'g, 'a, N, W, P>>,
    start_anew: Option<StartAnew<'s, N>>,
    /// The problem that has stopped the simulation.
    problem: Option<Problem>,
}

impl<'s, 'g, 'a, N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> EndedSim<'s, 'g, 'a, N, W, P> {
    pub(crate) fn new(sim: &'s mut Sim<'a, N, W, P>, abort: Option<Guard<'g, 'a, N, W, P>>) -> Self {
        EndedSim { sim, abort, start_anew: None, problem: None }
    }

    /// Lets the check compare this cluster with a new one.
    pub(crate) fn with_control(self, start_anew: StartAnew<'s, N>) -> Self {
        EndedSim { start_anew: Some(start_anew), ..self }
    }

    /// Completes the result of a check with the problem that has stopped the simulation, and its digest.
    pub(crate) fn finish(self, mut recovery: Recovery) -> Recovery {
        if let Some(problem) = self.problem {
            let evidence = stop_evidence(self.sim, &problem);
            recovery.stop_at(self.sim.now(), vec![(problem, evidence)]);
        }
        if recovery.has_failed() {
            recovery.digest.get_or_insert_with(|| self.sim.final_digest());
        }
        recovery
    }

    /// Sends the final request of the workload once more, and runs until its clients are done.
    pub(crate) fn repeat_final_request(
        &mut self,
        request: &RequestOf<N>,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
    ) -> Option<()> {
        self.sim.repeat_final_request(request, effect, targets);
        self.advance_to(self.sim.end())
    }

    /// Waits for the end of the faults, and makes all operations so far a part of the load.
    /// Then some nodes lose power together, and others are upgraded one by one. The cluster settles each
    /// time.
    pub(crate) fn restart_late(
        &mut self,
        power_losses: &[NodeId],
        upgrades: &[NodeId],
        settle: Span,
    ) -> Option<()> {
        self.await_nodes()?;
        self.sim.extend_load();
        if let Some(rollout) = find_rollout::<N>(self.sim.config()) {
            rollout.begin_finishing();
        }

        if !power_losses.is_empty() {
            self.advance_after(self.now() + settle, &mut |sim| {
                for node in power_losses {
                    sim.interrupt_power(*node);
                }
            })?;
        }
        for node in upgrades.iter().filter(|node| !power_losses.contains(node)) {
            self.sim.extend_load();
            self.advance_after(self.now() + settle, &mut |sim| sim.restart_process(*node))?;
        }
        Some(())
    }

    /// Runs on until the exchanges of messages that are under way have ended, or have proved endless, which
    /// stops the simulation. It must [follow its exchanges](Sim::check_exchanges).
    pub(crate) fn await_exchanges(&mut self) -> Option<()> {
        self.await_nodes()?;
        let event_limit = self.sim.counters().events + MAX_EXCHANGE_EVENTS;

        // A message that waits at a node joins an exchange only when its answer is sent.
        let mut pause = FIRST_EXCHANGE_PAUSE;
        self.advance_to(self.now() + pause)?;

        let start = self.now();
        let mut earlier_hops = None;
        while let Some(hops) = self.sim.count_doubtful_hops(start) {
            if self.sim.counters().events > event_limit {
                self.sim.stop_at_long_exchange(start);
                return self.advance_to(self.now() + pause);
            }

            let is_held_forever = earlier_hops == Some(hops) && pause >= MAX_HOP_TIME;
            if is_held_forever {
                break;
            }

            earlier_hops = Some(hops);
            pause = pause + pause;
            self.advance_to(self.now() + pause)?;
        }
        Some(())
    }

    /// Runs until `end`, and until all operations have ended.
    /// Returns `None` if the simulation stops before that.
    /// Then `problem` says why, unless the events are used up.
    fn advance_to(&mut self, end: Time) -> Option<()> {
        self.advance_after(end, &mut |_| {})
    }

    /// Like `advance_to`, but first calls `begin`, in which a node may panic, too.
    fn advance_after(&mut self, end: Time, begin: &mut dyn FnMut(&mut Sim<'a, N, W, P>)) -> Option<()> {
        let EndedSim { sim, abort, problem, .. } = self;
        sim.postpone_end(end);
        let outcome = catch_node_panic(|| {
            begin(sim);
            let Some(abort) = abort else { return sim.run() };
            let may_go_on = |sim: &Sim<'a, N, W, P>| {
                *problem = abort(sim);
                problem.is_none()
            };
            sim.run_with_checks(may_go_on).unwrap_or(RunOutcome::Done)
        });

        sim.report_logs();
        if let Some(violation) = sim.violation() {
            *problem = Some(to_problem(violation));
        }
        // Running out of events is no failure of the nodes, so it sets no problem.
        if problem.is_some() || matches!(outcome, Ok(RunOutcome::MaxEvents(_))) {
            return None;
        }

        *problem = RunEnd {
            messages: if matches!(outcome, Ok(RunOutcome::Livelock(_))) {
                sim.list_undelivered()
            } else {
                Vec::new()
            },
            outcome,
            handler: sim.handler_status(),
            invariant: sim.find_panicked_invariant(),
            now: sim.now(),
            max_events: MAX_EVENTS,
            exchange: sim.endless_exchange(),
        }
        .into_problem();
        if problem.is_some() { None } else { Some(()) }
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> EndedCluster<RequestOf<N>, ResponseOf<N>>
    for EndedSim<'_, '_, '_, N, W, P>
{
    fn now(&self) -> Time {
        self.sim.end()
    }

    fn history(&self) -> Cow<'_, [Entry<RequestOf<N>, ResponseOf<N>>]> {
        Cow::Borrowed(self.sim.history())
    }

    fn operation_indices(&self) -> Vec<usize> {
        self.sim.operation_indices()
    }

    fn await_nodes(&mut self) -> Option<Vec<NodeId>> {
        let end_of_faults = self.sim.prepare_continuation(MAX_EVENTS);
        self.advance_to(end_of_faults)?;
        // Only a cluster with client hosts has servers that must get ready.
        let Some(hosts) = self.sim.client_hosts() else { return Some(Vec::new()) };
        hosts.begin_check(self.now());
        while self.sim.client_hosts()?.requests_wait_until() > self.now() {
            self.advance_to(self.now() + READINESS_INTERVAL)?;
        }
        Some(self.sim.client_hosts()?.unready_servers())
    }

    fn run_until(&mut self, end: Time) -> Option<()> {
        self.advance_to(end.max(self.now()))
    }

    fn digest(&self) -> Option<Digest> {
        Some(self.sim.final_digest())
    }

    fn late_answers_of(&self, node: NodeId) -> LateAnswers {
        self.sim.late_answers_of(node)
    }

    fn with_new_cluster(&mut self, action: ClusterAction<'_, RequestOf<N>, ResponseOf<N>>) {
        if let Some(start_anew) = self.start_anew {
            start_anew(action);
        }
    }

    fn ask_each(
        &mut self,
        questions: Vec<Question<'_, RequestOf<N>>>,
        timeout: Span,
    ) -> Option<Vec<Entry<RequestOf<N>, ResponseOf<N>>>> {
        let mut operations = Vec::new();
        for Question { request, effect, targets } in questions {
            operations.extend(self.sim.add_final_requests(&request, effect, targets, timeout));
        }

        // Even with the present as its end, the run goes on until the new operations have ended.
        self.advance_to(self.now())?;
        operations.into_iter().map(|operation| self.sim.operation(operation).cloned()).collect()
    }
}
