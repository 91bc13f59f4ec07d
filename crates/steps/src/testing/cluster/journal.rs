//! Records the commands of a test, and replays them to check that the nodes are deterministic.

use std::cell::Cell;

use rumormill_engine::base::time::Time;
use rumormill_engine::node::log::LogQueue;
use rumormill_engine::node::{Node, RequestOf};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::{Digest, Observer};
use rumormill_engine::workload::{Operation, Workload};
use rumormill_harness::panics::{QuietThread, catch_node_panic};
use rumormill_node::node::ambient::AmbientKind;
use rumormill_search::determinism::describe_difference;

use super::builder::build_sim;
use super::{Cluster, FOREVER, Simulation};

/// A request or a fault transition that a test adds to the schedule.
pub(super) enum Command<Q> {
    Request(Operation<Q>),
    BeginFault(Time, FaultKind),
    EndFault(Time, usize),
}

/// The commands of a test, for replaying its run.
pub(super) struct Journal<Q> {
    /// Number of steps that the simulator has made.
    pub(super) steps: u64,
    /// Each command with the number of steps before it.
    commands: Vec<(u64, Command<Q>)>,
    /// The value of `steps` at the last determinism check.
    checked_steps: Cell<Option<u64>>,
    pub(super) checks_determinism: bool,
}

impl<Q> Journal<Q> {
    pub(super) fn new(checks_determinism: bool) -> Journal<Q> {
        Journal { steps: 0, commands: Vec::new(), checked_steps: Cell::new(None), checks_determinism }
    }
}

impl<N: Node<Workload: Workload>> Cluster<N> {
    /// Schedules a command and records it. Returns the index of its operation or fault.
    pub(super) fn schedule(&mut self, command: Command<RequestOf<N>>) -> usize {
        let index = Self::apply_command(&mut self.sim, &command);
        self.journal.commands.push((self.journal.steps, command));
        index
    }

    /// Adds a command to the simulator's schedule. Returns the index of its operation or fault.
    fn apply_command(sim: &mut Simulation<'_, N>, command: &Command<RequestOf<N>>) -> usize {
        match command {
            Command::Request(operation) => sim.add_operation(operation.clone()),
            Command::BeginFault(time, fault) => sim.add_fault(*time, fault.clone()),
            Command::EndFault(time, index) => {
                sim.end_fault_at(*index, *time);
                *index
            }
        }
    }

    /// Replays the run so far, and panics if the replay has a different digest.
    /// Does nothing if the check is turned off, if the simulator has stopped, or if no step was made since
    /// the last check.
    #[track_caller]
    pub(super) fn assert_deterministic(&self) {
        let Journal { steps, checked_steps, checks_determinism, .. } = &self.journal;
        let is_already_checked = checked_steps.replace(Some(*steps)) == Some(*steps);
        if !*checks_determinism || is_already_checked || self.has_stopped() {
            return;
        }

        if self.replay(None) != self.digest() && !self.differs_only_as_first_run() {
            panic!("{}", self.describe_difference());
        }
    }

    /// Returns whether further replays equal each other, but not the test's run. With virtual ambient values,
    /// that run has then initialised a static.
    fn differs_only_as_first_run(&self) -> bool {
        if AmbientKind::of::<N>() == AmbientKind::Real {
            return false;
        }

        let digest = self.replay(None);
        digest != self.digest() && digest == self.replay(None)
    }

    /// Returns the message for a replay that has differed from the test's run.
    pub(super) fn describe_nondeterminism(&self) -> String {
        if self.differs_only_as_first_run() {
            return "the run cannot be repeated, although its repetitions are equal. It was probably the first to \
                    use a static, such as a `Regex`, and so got other random numbers. Use that static once \
                    before the cluster starts"
                .to_owned();
        }
        self.describe_difference()
    }

    fn describe_difference(&self) -> String {
        describe_difference(AmbientKind::of::<N>(), &|observer| _ = self.replay(Some(observer)))
    }

    /// Replays the journal in a fresh simulator, and returns the digest.
    /// It checks no payload: the test's run has checked the same ones, or else the digests differ.
    fn replay(&self, observer: Option<&mut dyn Observer>) -> Digest {
        let mut sim = build_sim(&self.subject, &self.scenario, &self.setup);
        if let Some(observer) = observer {
            sim = sim.with_observer(observer);
        }
        self.play_journal(&mut sim);
        sim.digest()
    }

    /// Replays the run so far in a fresh simulator, and returns that simulator and the notes of its nodes.
    /// The replay uses the scenario's current deviations, and logs its sends so that messages can be picked.
    /// The next check of determinism is not skipped.
    pub(super) fn rebuild_sim(&self) -> (Simulation<'static, N>, LogQueue) {
        let mut sim = build_sim(&self.subject, &self.scenario, &self.setup).check_serialization();
        let log = LogQueue::default();
        sim.write_notes_to(&log);
        sim.report_handlers_to(self.supervision.status());
        sim.log_sends();
        self.play_journal(&mut sim);
        self.journal.checked_steps.set(None);
        (sim, log)
    }

    /// Continues in a simulator from `rebuild_sim`. The invariants keep what they remember.
    pub(super) fn replace_sim(&mut self, mut sim: Simulation<'static, N>, log: LogQueue) {
        sim.take_invariants_from(&mut self.sim);
        self.sim = sim;
        self.log = log;
    }

    /// Starts a fresh simulator, and repeats the recorded steps with each command at its original place.
    fn play_journal(&self, sim: &mut Simulation<'_, N>) {
        let mut commands = self.journal.commands.iter().peekable();
        // A replay that diverges may panic.
        // Ignore the panic, because the digest already shows the divergence.
        let _quiet = QuietThread::begin();
        _ = catch_node_panic(|| {
            sim.start_nodes();
            for step in 0..self.journal.steps {
                while let Some((_, command)) = commands.next_if(|(steps_before, _)| *steps_before == step) {
                    Self::apply_command(sim, command);
                }
                sim.process_next(FOREVER);
            }

            for (_, command) in commands {
                Self::apply_command(sim, command);
            }
        });
    }
}
