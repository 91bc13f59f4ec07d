//! Shows a simulator of Rust nodes to the [pipeline](super::pipeline).
//! This module is compiled again for each node type, so it decides nothing about the order of the stages.

use std::borrow::Cow;
use std::collections::BTreeMap;

use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::{Node, RequestOf, ResponseOf, SettingsReview, Violation};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::draw::read_or_write;
use rumormill_engine::scenario::gone_nodes::JudgedFaults;
use rumormill_engine::scenario::source::LoadOf;
use rumormill_engine::sim::aimed_faults::aimed_hits;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::network::RandomLoss;
use rumormill_engine::sim::reactive::{ListedFaults, list_faults};
use rumormill_engine::sim::{Observer, SerializationCheck, Setup};
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_engine::workload::{Outcome, Phase, Problem, ReadOrWrite, Verdict, Workload};
use rumormill_harness::panics::catch_node_panic;
use rumormill_node::node::ambient::AmbientKind;

use super::Summary;
use super::late_restarts::{LateRestarts, can_restart_late};
use super::lost_requests::find_lost_request;
use super::order::{Repeater, SimulatedRepeater};
use super::patience::load::LoadExtender;
use super::patience::wait::{Round, WaitError};
use super::patience::{Backlog, Limit};
use super::pipeline::{self, Entries, Need, Run, SettledCluster};
use super::recovery::{
    ClusterAction, EndedCluster, EndedSim, PastFaults, Recovery, check_recovery, to_idle_setup,
};
use super::silence::NodeWaits;
use super::summary::{
    FinalAnswers, has_result, list_nodes_without_clients, resolve_citation, screen_history,
    summarize_excusing,
};
use crate::execution::build::{JudgedSim, SimBuilder, to_run_context};
use crate::execution::run_to_end::{
    Ending, find_destructor_panic, find_unmet_invariant, run_to_end, stop_evidence,
};

/// The parts of a setup that are needed after the simulator has taken it.
pub(crate) struct RunPlan {
    fault_count: usize,
    storm_end: Time,
    settled: Time,
    deviations: Vec<Deviation>,
    reseed: Option<Reseed>,
}

impl RunPlan {
    pub(crate) fn from_setup<N: Node>(setup: &Setup<N>) -> RunPlan {
        RunPlan {
            fault_count: setup.faults.len(),
            storm_end: setup.storm_end,
            settled: setup.end,
            deviations: setup.deviations.clone(),
            reseed: setup.reseed,
        }
    }

    /// Returns the plan of a run whose seed is changed after it has begun.
    pub(crate) fn with_reseed(self, reseed: Reseed) -> RunPlan {
        RunPlan { reseed: Some(reseed), ..self }
    }
}

/// A simulator with all that is needed to judge it.
pub(crate) struct SimulatedCluster<'s, 'a, N: Node<Workload: Workload>> {
    pub(crate) sim: JudgedSim<'a, N>,
    /// The observer of the events that follow the end of the run.
    pub(crate) next_observer: Option<&'a mut dyn Observer>,
    pub(crate) load: &'s LoadOf<N>,
    /// The number of deviations that the run has missed. What follows its end does not count.
    pub(crate) missed_count: usize,
    /// The state of the check when the run ended. A later payload must not affect the next run.
    pub(crate) serialization_check: SerializationCheck,
    scenario: &'s Scenario,
    builder: &'s SimBuilder<N>,
    plan: RunPlan,
    ending: Ending,
    load_limit: Option<Limit>,
}

impl<'s, 'a, N: Node<Workload: Workload>> SimulatedCluster<'s, 'a, N> {
    pub(crate) fn new(
        scenario: &'s Scenario,
        load: &'s LoadOf<N>,
        plan: RunPlan,
        sim: JudgedSim<'a, N>,
        builder: &'s SimBuilder<N>,
    ) -> Self {
        SimulatedCluster {
            sim,
            next_observer: None,
            load,
            missed_count: 0,
            serialization_check: SerializationCheck::default(),
            scenario,
            builder,
            plan,
            ending: Ending::default(),
            load_limit: None,
        }
    }

    /// Takes the cluster through the pipeline. Unless it fails there, its destructors must not panic either.
    pub(crate) fn judge(&mut self, need: Need<'_>) -> pipeline::Outcome {
        let scenario = self.scenario;
        let mut outcome = pipeline::judge(self, scenario, need);
        match &mut outcome {
            pipeline::Outcome::Verdict(verdict) => *verdict = self.check_destructors(*verdict),
            pipeline::Outcome::Summary(summary, _) => {
                if summary.verdict != Verdict::Fail
                    && let Some((problem, evidence)) = find_destructor_panic(&mut self.sim)
                {
                    summary.fail_by_stop(problem, evidence);
                }
            }
        }
        outcome
    }

    /// Drops the nodes of a run that has not failed, and returns its final verdict.
    pub(crate) fn check_destructors(&mut self, verdict: Verdict) -> Verdict {
        let has_failed = verdict == Verdict::Fail || find_destructor_panic(&mut self.sim).is_some();
        if has_failed { Verdict::Fail } else { verdict }
    }

    pub(crate) fn judged_faults(&self) -> JudgedFaults<'_> {
        JudgedFaults { history: self.sim.fault_history(), scenario: self.scenario }
    }

    /// Returns whether clients have asked nothing, so that the invariants decide what the judge cannot.
    fn is_decided_by_invariants(&self) -> bool {
        self.sim.history().iter().all(|entry| entry.phase == Phase::Final) && self.sim.can_break_invariant()
    }

    /// Returns for each node the position in the history of the final read that counts. That is its latest
    /// one that succeeded, or else its latest one with an error about the state, or else its first.
    /// The map is empty if the workload has no final request.
    fn find_final_answers(&self) -> BTreeMap<NodeId, usize> {
        let mut answers = BTreeMap::new();
        if N::Workload::final_request().is_none() {
            return answers;
        }

        let history = self.sim.history();
        let is_ok = |position: usize| matches!(history[position].outcome, Outcome::Ok(_));
        for (position, entry) in history.iter().enumerate() {
            if entry.phase == Phase::Final {
                let answer = answers.entry(entry.node).or_insert(position);
                if is_ok(position) || (has_result(entry) && !is_ok(*answer)) {
                    *answer = position;
                }
            }
        }
        answers
    }

    /// Returns the positions in the history without the final reads that later ones have replaced.
    fn list_current_entries(&self) -> Vec<usize> {
        let answers = self.find_final_answers();
        let mut positions = Vec::new();
        for (position, entry) in self.sim.history().iter().enumerate() {
            let is_replaced = answers.get(&entry.node).is_some_and(|answer| *answer != position);
            if entry.phase == Phase::Storm || !is_replaced {
                positions.push(position);
            }
        }
        positions
    }

    /// Returns what the judge says about the entries at these `positions`, or about the whole history.
    /// `figures` names the figures that are needed; `None` stands for all.
    fn judge_history(&self, positions: Option<&[usize]>, figures: Option<&[&str]>) -> Summary {
        let SimulatedCluster { sim, scenario, .. } = self;
        let faults = self.judged_faults();
        let context = to_run_context(sim, &faults);
        let mut summary = summarize_excusing::<N::Workload>(
            list_nodes_without_clients(
                scenario,
                &scenario.nodes_of_inner_roles(self.builder.roles.as_deref()),
            ),
            self.load,
            &select(sim.history(), positions),
            sim.collector(),
            &context,
            sim.counters(),
            figures,
        );
        summary.number_operations(|| select(&sim.operation_indices(), positions).into_owned());
        summary.roles = scenario.members_by_role(self.builder.roles.as_deref());

        if summary.verdict != Verdict::Fail
            && let Some((problem, citation)) =
                find_lost_request::<N::Workload>(scenario, sim.history(), &sim.counters(), &context)
        {
            let mut evidence = resolve_citation::<N::Workload>(sim.history(), citation, sim.now());
            evidence.renumber(&sim.operation_indices());
            summary.fail_by_stop(problem, evidence);
        }

        if N::Workload::final_request().is_none() {
            // No final answer can be missing then. The final phase has only other requests, such as those of
            // an extended load, and nodes may refuse them.
            summary.stats.final_answers = FinalAnswers::default();
        }
        if summary.verdict == Verdict::Unknown && self.is_decided_by_invariants() {
            summary.pass_by_invariants();
        }
        summary
    }
}

impl<N: Node<Workload: Workload>> Run for SimulatedCluster<'_, '_, N> {
    fn settle(&mut self) {
        let SimulatedCluster { sim, scenario, load, .. } = self;
        let mut extender = LoadExtender::<N>::attach(scenario, load, sim);
        self.ending = run_to_end(sim, scenario.max_events, None, &mut |sim| extender.go_on(sim));
        self.load_limit = extender.limit;
        self.missed_count = self.sim.missed_deviations().len();
        self.serialization_check = self.sim.serialization_check();
    }

    fn settle_longer(&mut self) -> bool {
        false
    }

    fn screen(&mut self) -> Verdict {
        let history = self.sim.history();
        if self.ending.problem.is_some() || !FinalAnswers::from_history::<N::Workload>(history).is_complete()
        {
            return Verdict::Fail;
        }

        let faults = self.judged_faults();
        let context = to_run_context(&self.sim, &faults);
        if find_lost_request::<N::Workload>(self.scenario, history, &self.sim.counters(), &context).is_some()
        {
            return Verdict::Fail;
        }
        screen_history::<N::Workload>(self.load, history, self.sim.collector(), &context)
    }

    fn cluster(&mut self) -> &mut dyn SettledCluster {
        self
    }
}

impl<N: Node<Workload: Workload>> SettledCluster for SimulatedCluster<'_, '_, N> {
    fn take_ending(&mut self) -> (Ending, Option<Limit>) {
        (std::mem::take(&mut self.ending), self.load_limit)
    }

    fn summarize(&self, entries: Entries, problem: Option<Problem>, figures: Option<&[&str]>) -> Summary {
        let mut summary = match entries {
            // A client with a state may need several requests for one reading.
            Entries::Current if !N::Workload::KEEPS_EARLIER_ANSWERS && N::Workload::memory().is_none() => {
                self.judge_history(Some(&self.list_current_entries()), figures)
            }
            Entries::All | Entries::Current => self.judge_history(None, figures),
        };

        let sim = &self.sim;
        let RunPlan { fault_count, storm_end, settled, .. } = self.plan;
        summary.set_disk_counters(sim.disk_counters());
        summary.set_rare_paths(sim.rare_paths());
        summary.forgiven.add(Forgivable::Exit, sim.count_exits());
        if let Some(problem) = problem {
            let evidence = stop_evidence(sim, &problem);
            summary.fail_by_stop(problem, evidence);
        }

        if summary.verdict == Verdict::Fail && N::Workload::final_request().is_some() {
            summary.backlog = Backlog::from_history::<N::Workload>(sim.history());
        }

        let ListedFaults { faults, cut_by, untouched } = list_faults(sim, fault_count);
        Summary {
            faults,
            cut_by,
            untouched,
            aimed_hits: aimed_hits(sim),
            missed: sim.missed_deviations(),
            missed_steps: sim.list_missed_steps(),
            storm_end,
            settled,
            ended: sim.now(),
            digest: sim.final_digest(),
            ..summary
        }
    }

    fn hold_events(&mut self) {
        self.sim.replace_observer(self.next_observer.take());
    }

    fn now(&self) -> Time {
        self.sim.now()
    }

    fn end(&self) -> Time {
        self.sim.end()
    }

    fn is_at_rest(&self) -> bool {
        self.sim.is_at_rest()
    }

    /// Plays a round with the write of the recovery plan and the final read, as far as the workload has them.
    fn run_round(&mut self, round: Round<'_>) -> Result<(), WaitError> {
        let mut write = None;
        if !round.writers.is_empty()
            && let Some(plan) = N::Workload::recovery_plan(self.load, self.sim.history())
        {
            write = plan.write.map(|to_write| to_write(0));
        }
        let readers: Vec<_> = self.find_final_answers().into_keys().collect();
        let read = N::Workload::final_request();

        let mut cluster = EndedSim::new(&mut self.sim, None);
        let mut played = play_round(&mut cluster, round, write, self.scenario.timeout);
        if let (Some(()), Some(read)) = (played, read) {
            let targets = to_targets(&readers, cluster.now());
            played = cluster.repeat_final_request(&read, read_or_write::<N::Workload>(&read), &targets);
        }
        played.ok_or_else(|| to_wait_error(cluster.finish(Recovery::default())))
    }

    fn find_unmet_invariant(&mut self) -> Option<Violation> {
        find_unmet_invariant(&self.sim)
    }

    fn list_reached(&self) -> Vec<(&'static str, bool)> {
        self.sim.list_reached()
    }

    fn hash_final_answers(&self) -> Option<u64> {
        // A client with state needs several requests to read a node, so its last answer shows no progress.
        if N::Workload::memory().is_some() {
            return None;
        }

        let history = self.sim.history();
        let positions = self.find_final_answers().into_values();
        let answers: Vec<_> = positions.map(|position| &history[position].outcome).collect();
        if answers.is_empty() { None } else { Some(hash_of(&answers)) }
    }

    fn list_past_faults(&self) -> PastFaults {
        let history = self.sim.fault_history();
        PastFaults {
            members: history.members.clone(),
            roles: self.scenario.members_by_role(self.builder.roles.as_deref()),
            faults: history.faults.to_vec(),
            wipes: self.sim.wipes().to_vec(),
            storm_end: history.storm_end,
            has_deviations: !self.plan.deviations.is_empty() || !self.scenario.order.is_empty(),
            is_in_real_time: false,
            is_congested: self.sim.is_congested(),
            has_client_programs: false,
            limit: None,
        }
    }

    fn check_recovery(&mut self, past: &PastFaults) -> Recovery {
        let mut scenario = Cow::Borrowed(self.scenario);
        let faults = self.judged_faults();
        if N::Workload::excuses_refusals(self.sim.collector(), &to_run_context(&self.sim, &faults)) {
            scenario.to_mut().may_retire = true;
        }

        self.sim.set_random_loss(RandomLoss::Off);
        let start_anew =
            |action: ClusterAction<'_, _, _>| start_anew::<N>(self.scenario, self.builder, action);
        let mut cluster = EndedSim::new(&mut self.sim, None).with_control(&start_anew);
        let recovery = check_recovery::<N::Workload>(&scenario, self.load, past, &mut cluster);
        cluster.finish(recovery)
    }

    fn find_late_restarts(&self) -> Option<LateRestarts> {
        if const { !can_restart_late::<N>() } {
            return None;
        }
        LateRestarts::find::<N>(self.scenario, self.builder.roles.as_deref(), self.load, &self.sim)
    }

    fn restart_late(&mut self, restarts: &LateRestarts) -> Result<Time, WaitError> {
        if const { !can_restart_late::<N>() } {
            unreachable!("only a node with files or versions has late restarts");
        }

        let mut cluster = EndedSim::new(&mut self.sim, None);
        let LateRestarts { power_losses, upgrades, .. } = restarts;
        let mut is_running = cluster.restart_late(power_losses, upgrades, self.scenario.settle).is_some();
        let settled = cluster.now();

        // The final reads before the restarts say nothing about the state after them.
        if is_running && let Some(read) = N::Workload::final_request() {
            let targets = to_targets(&restarts.readers, settled);
            let effect = read_or_write::<N::Workload>(&read);
            is_running = cluster.repeat_final_request(&read, effect, &targets).is_some();
        }
        if is_running { Ok(settled) } else { Err(to_wait_error(cluster.finish(Recovery::default()))) }
    }

    fn to_repeater(&self) -> Option<Box<dyn Repeater + '_>> {
        if const { !N::Workload::COMPARES_VIEWS } {
            return None;
        }

        Some(Box::new(SimulatedRepeater::<N> {
            scenario: self.scenario,
            builder: self.builder,
            history: self.sim.history(),
            faults: list_faults(&self.sim, self.plan.fault_count).faults,
            deviations: &self.plan.deviations,
            reseed: self.plan.reseed,
        }))
    }

    fn may_have_exchange(&self) -> bool {
        self.sim.may_have_exchange()
    }

    fn await_exchanges(&mut self) -> Recovery {
        if !self.builder.check_exchanges(&mut self.sim, self.scenario) {
            return Recovery::default();
        }

        let mut cluster = EndedSim::new(&mut self.sim, None);
        cluster.await_exchanges();
        cluster.finish(Recovery::default())
    }

    fn list_waits(&self) -> Vec<NodeWaits> {
        let mut waits = Vec::new();
        for node in self.scenario.members().iter() {
            if let Some(state) = self.sim.node(node)
                && let Ok(clauses) = catch_node_panic(|| state.explain_silence())
                && !clauses.is_empty()
            {
                waits.push(NodeWaits { node, observed_at: self.sim.now(), clauses });
            }
        }
        waits
    }

    fn review_settings(&self) -> SettingsReview {
        self.scenario.review_settings::<N>(self.sim.config())
    }

    fn ambient_kind(&self) -> AmbientKind {
        AmbientKind::of::<N>()
    }
}

/// Passes a new cluster of the scenario's nodes to `action`. It has no load, no faults and no invariants.
fn start_anew<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    builder: &SimBuilder<N>,
    action: ClusterAction<'_, RequestOf<N>, ResponseOf<N>>,
) {
    let (sim, _) = builder.build_unchecked(scenario, to_idle_setup(builder.subject.draw_setup(scenario)));
    let mut sim = sim.without_digest();
    sim.set_random_loss(RandomLoss::Off);
    action(&mut EndedSim::new(&mut sim, None));
}

/// Sends `write` to the round's writers, and runs until the round's pause ends.
/// The first round begins by waiting for the faults to end. Returns `None` if the simulation stops early.
fn play_round<Q: Clone, A: Clone>(
    cluster: &mut dyn EndedCluster<Q, A>,
    round: Round<'_>,
    write: Option<Q>,
    timeout: Span,
) -> Option<()> {
    if round.is_first {
        cluster.await_nodes()?;
    }
    if let Some(write) = write {
        cluster.ask(&write, ReadOrWrite::Changes, &to_targets(round.writers, cluster.now()), timeout)?;
    }
    cluster.run_until(round.until)
}

/// Returns why a simulation has stopped early. If no problem has stopped it, its events are used up.
fn to_wait_error(recovery: Recovery) -> WaitError {
    if recovery.has_failed() { WaitError::Failed(Box::new(recovery)) } else { WaitError::OutOfEvents }
}

/// Returns a time for each node, just after `now` and 1 ns apart.
fn to_targets(nodes: &[NodeId], now: Time) -> Vec<(Time, NodeId)> {
    (1..).zip(nodes).map(|(nanos, node)| (now + Span::from_nanos(nanos), *node)).collect()
}

/// Returns the items at these positions, or all.
fn select<'a, T: Clone>(items: &'a [T], positions: Option<&[usize]>) -> Cow<'a, [T]> {
    match positions {
        Some(positions) => positions.iter().map(|position| items[*position].clone()).collect(),
        None => Cow::Borrowed(items),
    }
}
