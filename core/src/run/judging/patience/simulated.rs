//! Lets a simulation of nodes in Rust go on while its judge or an invariant still waits for something.
//! This module is compiled again for each node type.

use std::cell::Cell;
use std::collections::BTreeMap;

use super::{DEFAULT_PATIENCE, DEFAULT_QUIET_TIME, Limit, Retries, find_chosen_settle};
use crate::base::hash::hash_of;
use crate::base::id::NodeId;
use crate::base::rounded::format_span;
use crate::base::time::{Span, Time};
use crate::node::{Invariants, Node, RequestOf, Violation};
use crate::run::judging::Summary;
use crate::run::judging::recovery::{PastFaults, Recovery, check_simulation};
use crate::run::judging::warnings::{WarningKind, add_warnings};
use crate::run::search::protocol::options::Detail;
use crate::run::search::protocol::typed::{JudgedSim, RunPlan, context, to_problem};
use crate::scenario::Scenario;
use crate::workload::{Evidence, Outcome, Phase, ReadOrWrite, RunContext, Verdict, Workload};

/// The pauses after which nodes that were right late must still be right.
/// They share no period, so that nodes which flap are unlikely to meet them all.
const CONFIRMATION_PAUSES: [Span; 4] =
    [Span::from_millis(370), Span::from_millis(1_130), Span::from_millis(2_710), Span::from_millis(5_230)];

type ConfigOf<N> = <<N as Node>::Workload as Workload>::Config;

/// The state of a [load that goes on](Workload::LOAD_EXTENSION) after its time limit.
pub(crate) struct LoadExtender<'s, N: Node<Workload: Workload>> {
    scenario: &'s Scenario,
    load: ConfigOf<N>,
    /// The end of the load so far. `None` once the cluster settles.
    load_end: Option<Time>,
    /// The limit that has ended the load, if the workload has not.
    pub(crate) limit: Option<Limit>,
}

impl<'s, N: Node<Workload: Workload>> LoadExtender<'s, N> {
    /// Makes a new simulation stop at the end of its load, if its workload may extend that.
    pub(crate) fn attach(scenario: &'s Scenario, sim: &mut JudgedSim<'_, N>) -> Option<Self> {
        N::Workload::LOAD_EXTENSION?;
        let storm_end = sim.fault_history().storm_end;
        sim.postpone_end(storm_end);
        let load = scenario.workload_config::<N::Workload>();
        Some(LoadExtender { scenario, load, load_end: Some(storm_end), limit: None })
    }

    /// Schedules the next operations, or else the time to settle. Returns false if the run is over.
    pub(crate) fn go_on(&mut self, sim: &mut JudgedSim<'_, N>) -> bool {
        let Some((extend, load_end)) = N::Workload::LOAD_EXTENSION.zip(self.load_end.take()) else {
            return false;
        };

        let log = sim.fault_history();
        let run_context = RunContext { ended: sim.end(), ..context(sim, log.members, &log) };
        let operations = extend(&self.load, sim.history(), sim.collector(), &run_context);
        let Some(last_at) = operations.last().map(|operation| operation.at) else {
            sim.postpone_end(load_end + self.scenario.settle);
            return true;
        };

        let more = if find_chosen_settle(self.scenario).is_some() { Span::ZERO } else { DEFAULT_QUIET_TIME };
        if load_end >= log.storm_end + self.scenario.settle + more {
            self.limit = Some(Limit::Load(more));
            return false;
        }

        for operation in operations {
            sim.add_operation(operation);
        }

        sim.postpone_end(last_at);
        self.load_end = Some(last_at);
        true
    }
}

/// A run that has ended, and is judged again later.
pub(crate) struct Wait<'s, 'a, N: Node<Workload: Workload>> {
    pub(crate) scenario: &'s Scenario,
    pub(crate) load: &'s ConfigOf<N>,
    pub(crate) plan: &'s RunPlan,
    pub(crate) detail: Detail<'s>,
    pub(crate) sim: &'s mut JudgedSim<'a, N>,
}

/// How a wait has ended.
enum WaitEnd {
    /// The judge has nothing left that time could change.
    Decided(Summary),
    /// The latest summary, whose problems have remained until the limit.
    Expired(Summary, Limit),
    /// A panic, a broken invariant or the like has stopped the simulation.
    Stopped(Recovery),
}

impl<'a, N: Node<Workload: Workload>> Wait<'_, 'a, N> {
    /// Gives a failed run more time, and replaces its summary if that helps.
    /// The result has the failures of another kind that this has revealed.
    pub(crate) fn extend_settling(
        &mut self,
        summary: &mut Summary,
        invariants: &mut Invariants<N>,
        unmet: Option<Violation>,
    ) -> Recovery {
        if self.sim.is_at_rest() {
            return Recovery::default();
        }
        if find_chosen_settle(self.scenario).is_some() {
            summary.name_limit(Limit::Settle, self.scenario);
            return Recovery::default();
        }

        match self.retry(summary.clone(), invariants, unmet, &[]) {
            WaitEnd::Decided(late) if late.verdict == Verdict::Fail => return self.to_failure(&late),
            WaitEnd::Decided(late) => {
                let needed = format_span(late.ended.since(late.storm_end));
                *summary = Summary { digest: summary.digest, maelstrom: summary.maelstrom, ..late };
                let text = format!(
                    "the nodes were right only {needed} after the faults; to demand that sooner, set `settle`"
                );
                add_warnings(summary, [(text, WarningKind::of(&"late"))]);
            }
            // What was missing at first has come, but something else has not.
            WaitEnd::Expired(mut late, limit) if late.problems[0].kind != summary.problems[0].kind => {
                late.name_limit(limit, self.scenario);
                return self.to_failure(&late);
            }
            WaitEnd::Expired(_, limit) => summary.name_limit(limit, self.scenario),
            WaitEnd::Stopped(recovery) => return recovery,
        }
        Recovery::default()
    }

    /// Judges the events that follow the check of recovery, and keeps writing while some are missing.
    pub(crate) fn await_events(&mut self, mut recovery: Recovery, past: &PastFaults) -> Recovery {
        let first = self.plan.summary::<N>(self.scenario, self.load, self.sim, None, None, self.detail);
        match self.retry(first, &mut Invariants::new(), None, &past.survivors()) {
            WaitEnd::Decided(late) if late.verdict == Verdict::Fail => self.to_failure(&late),
            WaitEnd::Decided(_) => recovery,
            WaitEnd::Expired(late, _) if past.excuses_outage(self.scenario) => {
                let text = format!("{}; faults that last forever may be the cause", late.problems[0].text);
                recovery.warning = Some((text, WarningKind::of(&"missing events")));
                recovery.withdraw_success();
                recovery
            }
            WaitEnd::Expired(mut late, limit) => {
                late.name_limit(limit, self.scenario);
                self.to_failure(&late)
            }
            WaitEnd::Stopped(stopped) => stopped,
        }
    }

    /// Judges again after longer and longer pauses. Each pause begins with a write to the `writers`.
    fn retry(
        &mut self,
        mut summary: Summary,
        invariants: &mut Invariants<N>,
        mut unmet: Option<Violation>,
        writers: &[NodeId],
    ) -> WaitEnd {
        let mut retries = Retries::new(DEFAULT_PATIENCE, find_chosen_settle(self.scenario), self.sim.end());
        let mut earlier_state = None;
        while unmet.is_some() || summary.has_only_eventual_problems() {
            let state = self.hash_state(&summary, unmet.as_ref());
            match earlier_state.replace(state) {
                None => {}
                Some(earlier) if earlier == state => retries.note_same_answer(self.sim.end()),
                Some(_) => retries.note_other_answer(self.sim.end()),
            }

            // The answers take a moment, which would only clutter the report.
            let waited = Span::from_secs(retries.waited().as_millis() / 1000);
            let Some(time) = retries.next_time() else {
                let limit =
                    if retries.is_changing() { Limit::Changing(waited) } else { Limit::Quiet(waited) };
                return WaitEnd::Expired(summary, limit);
            };

            let round = self.run_round(time, invariants, writers, retries.waited().is_zero());
            // Events cannot be taken back, but states can be right by chance.
            let pauses = if writers.is_empty() { &CONFIRMATION_PAUSES[..] } else { &[] };
            match round.and_then(|()| self.judge_repeatedly(invariants, pauses)) {
                Ok(judged) => (summary, unmet) = judged,
                Err(stopped) if stopped.has_failed() => return WaitEnd::Stopped(*stopped),
                Err(_) => return WaitEnd::Expired(summary, Limit::Events(waited)),
            }
        }
        WaitEnd::Decided(summary)
    }

    /// Judges now, and again after each pause as long as nothing fails.
    /// Returns the first failure with its unmet invariant, or else the first summary.
    fn judge_repeatedly(
        &mut self,
        invariants: &mut Invariants<N>,
        pauses: &[Span],
    ) -> Result<(Summary, Option<Violation>), Box<Recovery>> {
        let first = self.judge(invariants);
        if first.0.verdict == Verdict::Fail {
            return Ok(first);
        }

        for pause in pauses {
            self.run_round(self.sim.end() + *pause, invariants, &[], false)?;
            let later = self.judge(invariants);
            if later.0.verdict == Verdict::Fail {
                return Ok(later);
            }
        }
        Ok(first)
    }

    fn judge(&self, invariants: &mut Invariants<N>) -> (Summary, Option<Violation>) {
        let unmet = self.sim.check_end(invariants);
        let problem = unmet.as_ref().map(to_problem);
        let positions = self.list_current_entries();
        let Wait { scenario, load, plan, detail, .. } = *self;
        (plan.summary::<N>(scenario, load, self.sim, Some(&positions), problem, detail), unmet)
    }

    /// Writes, runs until `time`, and repeats the final request. Fails if the simulation stops before that.
    fn run_round(
        &mut self,
        time: Time,
        invariants: &mut Invariants<N>,
        writers: &[NodeId],
        is_first: bool,
    ) -> Result<(), Box<Recovery>> {
        let plan =
            if writers.is_empty() { None } else { N::Workload::recovery_plan(self.load, self.sim.history()) };
        let write = plan.and_then(|plan| Some(plan.write?(0)));
        let read = Self::repeatable_read();
        let readers: Vec<_> = self.find_final_answers().into_keys().collect();

        let timeout = self.scenario.timeout;
        let has_ended = Cell::new(false);
        let mut check = |sim: &JudgedSim<'a, N>| sim.check(invariants).as_ref().map(to_problem);
        let recovery = check_simulation(self.sim, Some(&mut check), &|cluster| {
            let mut run = || {
                if is_first {
                    cluster.await_nodes()?;
                }
                if let Some(write) = &write {
                    cluster.ask(write, ReadOrWrite::Changes, &to_targets(writers, cluster.now()), timeout)?;
                }

                cluster.run_until(time)?;
                if let Some(read) = &read {
                    cluster.ask(read, ReadOrWrite::Reads, &to_targets(&readers, cluster.now()), timeout)?;
                }
                Some(())
            };

            has_ended.set(run().is_some());
            Recovery::default()
        });

        if has_ended.get() { Ok(()) } else { Err(Box::new(recovery)) }
    }

    /// Returns the final request, unless it needs the state of a client.
    fn repeatable_read() -> Option<RequestOf<N>> {
        if N::Workload::memory().is_some() { None } else { N::Workload::final_request() }
    }

    /// Returns for each node the position of its latest final read that has an answer, or else of its first.
    fn find_final_answers(&self) -> BTreeMap<NodeId, usize> {
        let mut answers = BTreeMap::new();
        for (position, entry) in self.sim.history().iter().enumerate() {
            if entry.phase == Phase::Final && Self::repeatable_read().is_some() {
                let answer = answers.entry(entry.node).or_insert(position);
                if matches!(entry.outcome, Outcome::Ok(_)) {
                    *answer = position;
                }
            }
        }
        answers
    }

    /// Returns the positions in the history without the final reads that later ones have replaced.
    fn list_current_entries(&self) -> Vec<usize> {
        let answers = self.find_final_answers();
        let history = self.sim.history();
        let is_current = |position: &usize| {
            let entry = &history[*position];
            entry.phase == Phase::Storm || answers.get(&entry.node).is_none_or(|answer| answer == position)
        };
        (0..history.len()).filter(is_current).collect()
    }

    /// Hashes what shows progress: the final answers, and what the invariant or the judge still misses.
    fn hash_state(&self, summary: &Summary, unmet: Option<&Violation>) -> u64 {
        let history = self.sim.history();
        let answers: Vec<_> =
            self.find_final_answers().into_values().map(|at| &history[at].outcome).collect();
        match unmet {
            Some(Violation { name, reason, .. }) => hash_of(&(answers, name, reason)),
            None if answers.is_empty() => hash_of(&summary.problems),
            None => hash_of(&answers),
        }
    }

    /// Returns the problems of a later summary as a failed check, which makes the wait a part of the run.
    fn to_failure(&self, late: &Summary) -> Recovery {
        let now = self.sim.now();
        let mut problems = Vec::new();
        for problem in &late.problems {
            let evidence = late.evidence_of(problem).cloned();
            problems.push((problem.clone(), evidence.unwrap_or_else(|| Evidence::at(now, Vec::new()))));
        }
        let mut recovery = Recovery::default();
        recovery.add_certain(problems, now, Some(late.digest));
        recovery
    }
}

/// Returns a time for each node, just after `now` and 1 ns apart.
fn to_targets(nodes: &[NodeId], now: Time) -> Vec<(Time, NodeId)> {
    (1..).zip(nodes).map(|(nanos, node)| (now + Span::from_nanos(nanos), *node)).collect()
}
