//! Lets the check of the order use the simulator. This module is compiled again for each type of replica.

use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::{Scenario, default_max_events};
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::network::RandomLoss;
use rumormill_engine::sim::{Digest, Setup};
use rumormill_engine::workload::convergence::to_state;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{EntryOf, Outcome, Phase, ReadOrWrite, Workload};

use super::{HeldCluster, Obstacle, Repeater, Setback, View};
use crate::execution::build::{CollectorOf, JudgedSim, SimBuilder};
use crate::judging::recovery::{EndedCluster as _, EndedSim, Recovery};

/// A run of replicas that has passed, with all that decides its events.
pub(crate) struct SimulatedRepeater<'a, N: Node<Workload: Workload>> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) builder: &'a SimBuilder<N>,
    pub(crate) history: &'a [EntryOf<N::Workload>],
    /// The faults of the run, with those that have reacted to it.
    pub(crate) faults: Vec<Fault>,
    pub(crate) deviations: &'a [Deviation],
    pub(crate) reseed: Option<Reseed>,
}

impl<N: Node<Workload: Workload>> Repeater for SimulatedRepeater<'_, N> {
    fn find_last_update(&self) -> Option<Time> {
        let updates = self.history.iter().filter(|entry| {
            entry.phase == Phase::Storm
                && matches!(entry.outcome, Outcome::Ok(_))
                && !N::Workload::is_read(&entry.request)
        });
        updates.map(|entry| entry.completed.at).max()
    }

    fn repeat(&self, held_from: Time) -> Result<Box<dyn HeldCluster + '_>, Setback> {
        let mut setup = Setup {
            faults: self.faults.clone(),
            deviations: self.deviations.to_vec(),
            reseed: self.reseed,
            // Nodes retry while their messages are held, so a limit that has suited the run may be too low.
            max_events: self.scenario.max_events.max(default_max_events()),
            ..self.builder.subject.draw_setup(self.scenario)
        };

        let final_reads = setup.operations.extract_if(.., |operation| operation.phase == Phase::Final);
        let mut readers: Vec<NodeId> = final_reads.map(|read| read.node).collect();
        readers.retain(|node| self.has_served_in_the_end(*node));
        readers.sort_unstable();

        let members = NodeSet::from_nodes(setup.members.iter());
        let load_end = setup.storm_end.max(held_from);
        let mut sim = self.builder.build(self.scenario, Setup { end: load_end, ..setup });
        let hold = sim.add_fault(held_from, FaultKind::Hold { from: members.clone(), to: members.clone() });

        let mut cluster = EndedSim::new(&mut sim, None);
        cluster
            .run_until(load_end)
            .and_then(|()| cluster.await_nodes())
            .ok_or_else(|| to_setback(cluster))?;
        sim.set_random_loss(RandomLoss::Off);
        Ok(Box::new(HeldSim::<N> { sim, hold, members, readers, timeout: self.scenario.timeout }))
    }
}

impl<N: Node<Workload: Workload>> SimulatedRepeater<'_, N> {
    fn has_served_in_the_end(&self, node: NodeId) -> bool {
        self.history.iter().any(|entry| {
            entry.node == node && entry.phase == Phase::Final && matches!(entry.outcome, Outcome::Ok(_))
        })
    }
}

/// Returns why a simulation cannot run on. If no problem has stopped it, its events are used up.
fn to_setback<N: Node<Workload: Workload>>(cluster: EndedSim<'_, '_, '_, N, CollectorOf<N>>) -> Setback {
    match cluster.finish(Recovery::default()).list_problems().pop() {
        Some(problem) if ProblemKind::of(&problem) != Some(ProblemKind::Interrupted) => {
            Setback::Stopped(problem)
        }
        Some(_) | None => Setback::Obstacle(Obstacle::NoAnswer),
    }
}

struct HeldSim<N: Node<Workload: Workload>> {
    sim: JudgedSim<'static, N>,
    /// The index of the fault that holds all messages.
    hold: usize,
    members: NodeSet,
    readers: Vec<NodeId>,
    timeout: Span,
}

impl<N: Node<Workload: Workload>> HeldSim<N> {
    /// Returns the first instant without events so far.
    fn next_instant(&self) -> Time {
        self.sim.end() + Span::from_nanos(1)
    }
}

impl<N: Node<Workload: Workload>> HeldCluster for HeldSim<N> {
    fn pause(&mut self, length: Span) -> Result<(), Setback> {
        let end = self.sim.end() + length;
        let mut cluster = EndedSim::new(&mut self.sim, None);
        cluster.run_until(end).ok_or_else(|| to_setback(cluster))
    }

    fn read_views(&mut self) -> Result<Vec<View>, Setback> {
        const NO_ANSWER: Setback = Setback::Obstacle(Obstacle::NoAnswer);

        let read = N::Workload::final_request().ok_or(NO_ANSWER)?;
        let targets: Vec<_> = self.readers.iter().map(|node| (self.next_instant(), *node)).collect();
        let mut cluster = EndedSim::new(&mut self.sim, None);
        let entries = cluster
            .ask(&read, ReadOrWrite::Reads, &targets, self.timeout)
            .ok_or_else(|| to_setback(cluster))?;

        let mut views = Vec::new();
        for entry in entries {
            let Outcome::Ok(response) = &entry.outcome else { return Err(NO_ANSWER) };
            let state = to_state(response).ok_or(NO_ANSWER)?;
            views.push(View { node: entry.node, hash: hash_of(response), state });
        }
        Ok(views)
    }

    fn release_in_turns(&mut self, groups: &[NodeSet], turn: Span) {
        let start = self.next_instant();
        self.sim.end_fault_at(self.hold, start);

        let mut released_at = start;
        for group in &groups[1..] {
            released_at = released_at + turn;
            let hold =
                self.sim.add_fault(start, FaultKind::Hold { from: group.clone(), to: self.members.clone() });
            self.sim.end_fault_at(hold, released_at);
        }
    }

    fn digest(&self) -> Digest {
        self.sim.final_digest()
    }

    fn find_late_answer(&self) -> Option<Time> {
        self.members.iter().filter_map(|node| self.sim.late_answers_of(node).any).max()
    }
}
