//! The controls of a search: further runs that tell whether a candidate has kept the original failure, and
//! whether a correct node could pass it.
//!
//! A control counts only if the original scenario meets it, too.
//! That is found out when a candidate first misses it, because it takes a long run.

use std::sync::{Mutex, OnceLock};

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::Scenario;
use rumormill_harness::thread_pool::lock;

use super::load::with_only_requests;
use super::reason::Symptom;
use super::record::RunRecord;
use super::solvable::Reference;
use super::trials::{FaultFreeVerdicts, is_interrupted, key_of};
use super::{has_faults, without_faults};
use crate::judging::Summary;
use crate::protocol::Protocol;
use crate::protocol::repeated_runs::has_destroyed_data;

/// A property that a candidate must share with the original scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Control {
    /// Without its faults, the scenario passes.
    NeedsFaults,
    /// The reference protocol passes the scenario.
    Solvable,
    /// Wipes destroy all copies of the lost values if, and only if, they do in the original.
    SameDiskLoss,
    /// The requests that have succeeded are [enough for the check](super::load): alone and without faults,
    /// they do not fail.
    EnoughLoad,
}

impl Control {
    pub(super) const ALL: [Control; 4] =
        [Control::Solvable, Control::NeedsFaults, Control::SameDiskLoss, Control::EnoughLoad];
}

/// A failing scenario, with the values that its run lost if it wiped a disk.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) lost_after_wipes: Option<&'a [Value]>,
    pub(super) record: &'a RunRecord,
}

/// Runs controls, each at most once for a scenario.
pub(super) struct Controls<'a> {
    protocol: &'a dyn Protocol,
    symptom: &'a Symptom,
    reference: Option<Reference<'a>>,
    original: Subject<'a>,
    fault_free: &'a FaultFreeVerdicts,
    /// The results of the other controls so far, by the key of the scenario.
    results: Mutex<IndexMap<(Control, u64), bool>>,
    fails_with_least_load: OnceLock<bool>,
}

impl<'a> Controls<'a> {
    pub(super) fn new(
        protocol: &'a dyn Protocol,
        symptom: &'a Symptom,
        reference: Option<Reference<'a>>,
        original: Subject<'a>,
        fault_free: &'a FaultFreeVerdicts,
    ) -> Controls<'a> {
        Controls {
            protocol,
            symptom,
            reference,
            original,
            fault_free,
            results: Mutex::default(),
            fails_with_least_load: OnceLock::new(),
        }
    }

    /// Returns whether a failing candidate meets a control.
    ///
    /// The candidate must need its faults, or be solvable, only if the same holds for the original scenario.
    /// On the loss of disks, the two must agree.
    pub(super) fn is_met(&self, control: Control, candidate: Subject<'_>) -> bool {
        match control {
            Control::NeedsFaults | Control::Solvable => {
                // The run of the original is long, so it is made last, and only if its result is needed.
                self.known(control, self.original) == Some(false)
                    || self.holds(control, candidate)
                    || !self.holds(control, self.original)
            }
            Control::SameDiskLoss => self.holds(control, candidate) == self.holds(control, self.original),
            Control::EnoughLoad => self.has_enough_load(candidate),
        }
    }

    /// Returns whether a failing candidate has enough successful requests for its failure to count.
    ///
    /// A check that expects the result of the whole load also fails a correct system if requests are missing.
    /// A failure that does not come from such a check always counts.
    fn has_enough_load(&self, candidate: Subject<'_>) -> bool {
        if self.symptom.check_of_load.is_none() {
            return true;
        }
        // The successful requests alone satisfy the check, so the faults cause the failure.
        if has_faults(candidate.scenario) && self.holds(Control::EnoughLoad, candidate) {
            return true;
        }

        // From here on, the candidate may fail merely for lack of requests. If the original needs its faults,
        // that is excused only if it has too few successful requests itself, and the candidate has as many.
        if self.holds(Control::NeedsFaults, self.original) {
            return self.keeps_successes(candidate) && !self.holds(Control::EnoughLoad, self.original);
        }

        // If the failure needs no fault, no run shows how many requests would be enough. So successful
        // requests may go only if a lack of requests does not cause the same failure.
        self.keeps_successes(candidate) || !self.fails_with_least_load()
    }

    /// Returns whether as many requests succeed in a candidate as in the original.
    fn keeps_successes(&self, candidate: Subject<'_>) -> bool {
        candidate.record.list_successes().len() >= self.original.record.list_successes().len()
    }

    /// Returns whether a mere lack of requests causes the symptom of the original scenario.
    ///
    /// The scenario is run without faults and requests. The check must fail then, and the symptom must show
    /// in that run or in one with only the first successful request, which may create what the check reads.
    fn fails_with_least_load(&self) -> bool {
        *self.fails_with_least_load.get_or_init(|| {
            let original = self.original.scenario;
            let idle = with_only_requests(original, &[]);
            let summary = self.run(&idle);
            if !self.fails_check(&summary) {
                return false;
            }

            let first: Vec<_> = self.original.record.list_successes().into_iter().take(1).collect();
            let single = with_only_requests(original, &first);
            // The idle run acknowledges no request, which `is_shown_by` may demand. So it gets a weaker test.
            !self.symptom.is_absent_from(&idle, &summary)
                || self.symptom.is_shown_by(&single, &self.run(&single))
        })
    }

    /// Returns whether the check of the symptom fails a run, in whatever way.
    fn fails_check(&self, summary: &Summary) -> bool {
        summary.problems.iter().any(|problem| Some(&*problem.kind) == self.symptom.check_of_load.as_deref())
    }

    fn run(&self, scenario: &Scenario) -> Summary {
        let summary = self.symptom.run(self.protocol, scenario);
        // A signal ends only the runs that are in progress, so a second one can complete.
        if is_interrupted(&summary) { self.symptom.run(self.protocol, scenario) } else { summary }
    }

    /// Returns the result of `holds` if it is evident or cached, and `None` if it takes a run.
    fn known(&self, control: Control, subject: Subject<'_>) -> Option<bool> {
        match control {
            Control::NeedsFaults if !has_faults(subject.scenario) => Some(false),
            Control::Solvable if self.reference.is_none() => Some(false),
            Control::SameDiskLoss if subject.lost_after_wipes.is_none() => Some(false),
            Control::NeedsFaults => {
                lock(self.fault_free).get(&key_of(&without_faults(subject.scenario))).copied()
            }
            Control::Solvable | Control::SameDiskLoss | Control::EnoughLoad => {
                lock(&self.results).get(&(control, key_of(subject.scenario))).copied()
            }
        }
    }

    /// Returns whether a scenario itself has the property of a control, regardless of the original.
    /// Makes the run that this takes unless the result is known, and caches the result.
    fn holds(&self, control: Control, subject: Subject<'_>) -> bool {
        if let Some(result) = self.known(control, subject) {
            return result;
        }

        let Subject { scenario, lost_after_wipes, record } = subject;
        let result = match control {
            Control::NeedsFaults => {
                let fault_free = without_faults(scenario);
                let passes = self.symptom.is_absent_from(&fault_free, &self.run(&fault_free));
                // This result has a cache of its own, which the runs of candidates share.
                lock(self.fault_free).insert(key_of(&fault_free), passes);
                return passes;
            }
            Control::Solvable => self.reference.as_ref().is_some_and(|reference| reference.passes(scenario)),
            Control::SameDiskLoss => {
                has_destroyed_data(self.protocol, scenario, lost_after_wipes.unwrap_or_default())
            }
            Control::EnoughLoad => {
                !self.fails_check(&self.run(&with_only_requests(scenario, &record.list_successes())))
            }
        };

        lock(&self.results).insert((control, key_of(scenario)), result);
        result
    }
}
