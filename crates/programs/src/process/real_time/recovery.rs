//! Lets the check of recovery use processes in real time.

use std::borrow::Cow;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::sim::outcomes::LateAnswers;
use rumormill_engine::workload::Entry;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::recovery::{
    ClusterAction, EndedCluster, HeldEvents, PastFaults, Question, Recovery, to_idle_setup,
};

use super::{Runner, RunnerEvent, build_runner};
use crate::process::Body;

impl Runner<'_> {
    /// Checks whether the nodes still serve after a run. All further events are held back from observers.
    ///
    /// # Errors
    /// If a process cannot be started.
    pub(super) fn check_recovery(
        &mut self,
        scenario: &Scenario,
        storm_end: Time,
        interrupt: &AtomicBool,
    ) -> io::Result<Recovery> {
        let past = PastFaults {
            members: self.members.clone(),
            roles: RoleMembers::default(),
            faults: self.faults.clone(),
            wipes: self.wipes.clone(),
            storm_end,
            has_deviations: false,
            is_in_real_time: true,
            is_congested: false,
            has_client_programs: false,
            limit: None,
        };

        self.observer.held = Some(HeldEvents::new(&self.members));
        self.is_checking = true;
        self.network.end_random_loss();

        // The warnings of a run describe what Maelstrom would see.
        let of_run = std::mem::take(&mut self.violations);
        let judge = self.judge;
        let mut cluster = EndedRunner { runner: self, scenario, interrupt, result: Ok(()) };
        let mut recovery = judge.check_recovery(scenario, &past, &mut cluster);
        cluster.result?;
        recovery.stop_at(self.now(), std::mem::replace(&mut self.violations, of_run).evidence());
        Ok(recovery)
    }
}

struct EndedRunner<'r, 'a> {
    runner: &'r mut Runner<'a>,
    scenario: &'r Scenario,
    interrupt: &'r AtomicBool,
    result: io::Result<()>,
}

impl EndedRunner<'_, '_> {
    /// Runs until the runner's end, and until all operations have ended. Returns `None` if it stops earlier.
    fn run_to_end(&mut self) -> Option<()> {
        self.result = self.runner.run_event_loop(self.interrupt);
        let is_stopped = self.result.is_err()
            || self.interrupt.load(Ordering::Relaxed)
            || !self.runner.violations.problems().is_empty();
        if is_stopped { None } else { Some(()) }
    }
}

impl EndedCluster<Body, Body> for EndedRunner<'_, '_> {
    fn now(&self) -> Time {
        self.runner.now()
    }

    fn history(&self) -> Cow<'_, [Entry<Body, Body>]> {
        Cow::Borrowed(self.runner.clients.history())
    }

    fn operation_indices(&self) -> Vec<usize> {
        self.runner.clients.operation_indices()
    }

    fn await_nodes(&mut self) -> Option<Vec<NodeId>> {
        self.result = self.runner.apply_fault_transitions(self.now());
        self.result.is_ok().then(Vec::new)
    }

    fn run_until(&mut self, end: Time) -> Option<()> {
        self.runner.end = end;
        self.run_to_end()
    }

    fn late_answers_of(&self, node: NodeId) -> LateAnswers {
        self.runner.clients.late_answers_of(node)
    }

    fn with_new_cluster(&mut self, action: ClusterAction<'_, Body, Body>) {
        let EndedRunner { scenario, interrupt, .. } = *self;
        let Runner { judge, program, .. } = *self.runner;
        let mut runner = build_runner(to_idle_setup(judge.setup(scenario)), judge, program, None, None);
        runner.is_checking = true;
        runner.network.end_random_loss();

        if runner.start_nodes(interrupt).is_ok() && runner.violations.problems().is_empty() {
            action(&mut EndedRunner { runner: &mut runner, scenario, interrupt, result: Ok(()) });
        }
        runner.kill_nodes(runner.now());
    }

    fn ask_each(
        &mut self,
        questions: Vec<Question<'_, Body>>,
        timeout: Span,
    ) -> Option<Vec<Entry<Body, Body>>> {
        let runner = &mut *self.runner;
        let mut operations = Vec::new();
        for Question { request, effect, targets } in questions {
            let added = runner.clients.add_for_new_clients(&request, effect, targets);
            for (operation, (at, _)) in added.zip(targets) {
                runner.schedule(*at, RunnerEvent::Invoke(operation));
                operations.push(operation);
            }
        }

        runner.timeout = timeout;
        self.run_to_end()?;
        Some(operations.into_iter().map(|operation| self.runner.clients.entry(operation).clone()).collect())
    }
}
