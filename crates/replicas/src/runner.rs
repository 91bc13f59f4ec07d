//! Makes runs on one thread, under the watchdog, and turns their panics into failures.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use rumormill_harness::panics::{QuietThread, catch_node_panic, discard, locate_caught_panic};
use rumormill_harness::supervision::Registration;
use rumormill_harness::thread_pool::lock;

use super::edits::EditKind;
use super::failure::{BrokenRule, FailedSteps};
use super::report::RunningSteps;
use super::step::{Ending, ReplicaNumber, ReplicaStep, StepRow, list_replicas};
use super::subject::Subject;
use super::world::{RoundLimit, Stop, ViewTexts, World};

pub(super) struct Runner<'a> {
    pub(super) subject: &'a Subject,
    pub(super) round_limit: RoundLimit,
    /// The rows of the run that is under way.
    rows: Arc<Mutex<Vec<StepRow>>>,
    supervision: Registration,
    _quiet: QuietThread,
}

/// A run that has broken no rule. It may have been abandoned.
pub(super) struct PassedSteps {
    pub(super) rows: Vec<StepRow>,
    pub(super) effective_kinds: BTreeSet<EditKind>,
}

pub(super) type RunResult = Result<PassedSteps, Box<FailedSteps>>;

impl<'a> Runner<'a> {
    /// `earlier_reports` are printed, too, if a call never returns.
    pub(super) fn new(subject: &'a Arc<Subject>, seed: u64, earlier_reports: String) -> Runner<'a> {
        let rows = Arc::default();
        let steps = RunningSteps { subject: Arc::clone(subject), rows: Arc::clone(&rows), earlier_reports };
        let supervision = Registration::begin(seed, Arc::new(steps));
        Runner { subject, round_limit: RoundLimit::GENEROUS, rows, supervision, _quiet: QuietThread::begin() }
    }

    /// Makes the steps of a list, and then lets the replicas get what they lack.
    pub(super) fn replay(&self, steps: &[ReplicaStep], ending: Ending, view_texts: ViewTexts) -> RunResult {
        let mut replicas = list_replicas(steps);
        if replicas.is_empty() {
            replicas.insert(ReplicaNumber::from_index(0));
        }

        self.run(ending, view_texts, &mut |world| {
            world.judges_every_view = true;
            world.join(&replicas)?;
            for step in steps {
                world.make(step)?;
            }
            world.finish(ending)
        })
    }

    /// Lets `make_steps` drive new replicas, and returns the rows of that run with the rule that it has
    /// broken, if any. A panic in a destructor breaks a rule, too.
    pub(super) fn run(
        &self,
        ending: Ending,
        view_texts: ViewTexts,
        make_steps: &mut dyn FnMut(&mut World<'_>) -> Result<(), Stop>,
    ) -> RunResult {
        let status = self.supervision.status();
        let mut world = World::new(self.subject, status, &self.rows, view_texts, self.round_limit);
        let result = catch_node_panic(|| {
            make_steps(&mut world)?;
            // The user's values are dropped one at a time, because a second panic during the first would
            // abort the process.
            while let Some(value) = world.take_any_value() {
                drop(value);
            }
            Ok(())
        });
        let rule = match result {
            Ok(Ok(()) | Err(Stop::Abandoned)) => None,
            Ok(Err(Stop::Broken(rule))) => Some(*rule),
            Err(panic) => Some(BrokenRule::NoPanic(locate_caught_panic(&*panic))),
        };

        let effective_kinds = std::mem::take(&mut world.effective_kinds);

        // A run that has ended early has left values behind. Panics of their destructors are ignored.
        while let Some(value) = world.take_any_value() {
            discard(value);
        }
        discard(world);
        status.reset();

        let rows = std::mem::take(&mut *lock(&self.rows));
        match rule {
            Some(rule) => Err(Box::new(FailedSteps::new(rows, ending, rule))),
            None => Ok(PassedSteps { rows, effective_kinds }),
        }
    }
}
