//! A shrunk failure with all that a [retest](super::retest) and a report need to know about it.
//! Tests and commands save and print this one value. It reads no clock, and writes no file.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_engine::workload::problem_kind::Fingerprint;
use rumormill_harness::overflow_checks::is_overflow;

use crate::anchors::find_anchors;
use crate::judging::Summary;
use crate::judging::fault_effects::{FaultCoverage, fault_coverage};
use crate::protocol::Protocol;
use crate::retest::lengths::list_found_lengths;
use crate::retest::rates::find_found_rate;
use crate::shrink::rates::Effect;

mod needs;

pub use needs::Needs;

/// The result of shrinking, and the scenario that it comes from.
pub struct Finding<'a> {
    protocol: &'a dyn Protocol,
    original: &'a Scenario,
    summary: &'a Summary,
    /// The smallest scenario, with the anchors and the original lengths of its faults.
    pub file: ScenarioFile,
}

impl<'a> Finding<'a> {
    /// Examines the `smallest` version of an explicit scenario, whose run has the summary.
    /// `earlier` is what the file of the original says, if that was shrunk before.
    pub fn new(
        protocol: &'a dyn Protocol,
        original: &'a Scenario,
        smallest: &Scenario,
        summary: &'a Summary,
        earlier: &FoundRun,
    ) -> Finding<'a> {
        let scenario = Scenario { expect: keep_missed_bound(smallest, summary), ..smallest.clone() };
        let anchors = Some(find_anchors(protocol, &scenario, summary.programs.anchors.as_deref()));
        let lengths = list_found_lengths(original, &scenario, earlier.lengths.clone());
        let loss_rate = find_found_rate(Effect::Loss, original, &scenario, earlier.loss_rate);
        let copy_rate = find_found_rate(Effect::Duplication, original, &scenario, earlier.copy_rate);
        let found = FoundRun { lengths, loss_rate, copy_rate, ..to_found_run(&scenario, summary) };
        Finding { protocol, original, summary, file: ScenarioFile { scenario, anchors, found } }
    }
}

/// Returns what a retest must know about a failing run that has not been shrunk.
pub fn to_found_run(scenario: &Scenario, summary: &Summary) -> FoundRun {
    let without_effect = fault_coverage(summary, scenario) == FaultCoverage::NoneTookEffect;
    let overflow = summary.problems.first().is_some_and(|problem| is_overflow(&problem.text));
    FoundRun { without_effect, overflow, ..FoundRun::default() }
}

/// Returns the bound whose violation is the failure, if any. The other expectations were written for the
/// original run, so a smaller one may miss them even after the fix.
fn keep_missed_bound(scenario: &Scenario, summary: &Summary) -> Expect {
    let mut expect = Expect::default();
    if let Some(fingerprint) = summary.fingerprint(scenario)
        && let Some(Fingerprint::Bound { figure }) = Fingerprint::parse(&fingerprint)
        && let Some((name, bound)) = scenario.expect.bounds.get_key_value(figure)
    {
        expect.bounds.insert(name.clone(), bound.clone());
    }
    expect
}
