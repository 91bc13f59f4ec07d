//! The one rule by which a search that chooses its own faults passes although some runs have no verdict.
//!
//! Hunts and property tests share it. Commands that make only the runs that the user asks for tolerate none.
//!
//! A property test goes on until the rule holds, so any budget checks it. It gives up only after many storms,
//! so that chance does not fail a correct node.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};

use crate::judging::Summary;
use crate::protocol::{Judgement, Protocol, no_disk_left};

/// The folder for runs without a verdict. It is hidden, so that `regress` does not take them for failures.
pub const UNKNOWN_FOLDER: &str = "failures/.unknown";

/// A pass may have one run in this many that has no verdict for another reason than its faults.
const RUNS_PER_OTHER_UNKNOWN: u64 = 100;

/// Why a run has no verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnknownCause {
    /// Its faults have left the judge too little, such as no acknowledged write.
    Faults,
    /// Anything else, such as a judge that has given up, or a node that does not serve even without faults.
    Other,
}

impl UnknownCause {
    /// Returns why a run has no verdict. If the judge had too little, the run is repeated without faults.
    /// The scenario must list its faults and requests.
    pub fn find(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> UnknownCause {
        let has_faults = !summary.faults.is_empty() || !scenario.order.is_empty();
        if !has_faults || !has_too_little_to_judge(scenario, summary) {
            return UnknownCause::Other;
        }

        let control = scenario.without_faults();
        match protocol.run_for(&control, &[]).verdict {
            Verdict::Pass => UnknownCause::Faults,
            Verdict::Fail | Verdict::Unknown => UnknownCause::Other,
        }
    }
}

/// Returns whether a run has no verdict only because too few of its requests have succeeded.
pub fn has_too_little_to_judge(scenario: &Scenario, summary: &Summary) -> bool {
    let is_about_lack = |problem: &Problem| match ProblemKind::of(problem) {
        Some(ProblemKind::NoFinalAnswer) => true,
        // This judge only compares, so unlike the others it never gives up.
        Some(ProblemKind::Undecided) => scenario.traits.compares_views,
        Some(_) | None => false,
    };

    // A check of a system that has not ended also leaves no verdict and no problem.
    let has_served_system = scenario.traits.has_checks && summary.stats.load_responses.answered > 0;
    summary.verdict == Verdict::Unknown && summary.problems.iter().all(is_about_lack) && !has_served_system
}

/// Returns whether a run has no verdict and no problem, so that a larger load may give it a verdict.
pub fn is_too_small(summary: &Summary) -> bool {
    summary.verdict == Verdict::Unknown && summary.problems.is_empty()
}

/// Returns whether a run has passed before its nemesis had time for a fault.
pub fn lacks_drawn_faults(scenario: &Scenario, summary: &Summary) -> bool {
    summary.verdict == Verdict::Pass
        && scenario.nemesis.is_some()
        && summary.faults.len() == scenario.faults.len()
}

/// Returns whether a run has failed only because wipes destroyed data that no protocol could have kept.
/// A search that has drawn these wipes must not blame the nodes. The scenario must list its faults.
pub fn is_lost_to_wipes(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> bool {
    let Judgement { verdict, wipes, values, .. } = Judgement::from_summary(summary, scenario);
    verdict == Verdict::Fail
        && wipes > 0
        && !summary.stopped_at_failure()
        && no_disk_left(protocol, scenario, &values)
}

/// The runs of a search, and how many of them have no verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnknownCount {
    /// The number of all runs.
    pub runs: u64,
    /// The number of runs with [`UnknownCause::Faults`].
    pub by_faults: u64,
    /// The number of runs with [`UnknownCause::Other`].
    pub others: u64,
}

impl UnknownCount {
    /// Returns the cause for which too many runs have no verdict, or `None` if the search may pass.
    pub fn find_excess(self) -> Option<UnknownCause> {
        [UnknownCause::Other, UnknownCause::Faults].into_iter().find(|cause| self.has_too_many(*cause))
    }

    /// Returns whether the runs with this cause keep the search from passing.
    pub fn has_too_many(self, cause: UnknownCause) -> bool {
        match cause {
            UnknownCause::Faults => 2 * (self.by_faults + self.others) > self.runs,
            UnknownCause::Other => self.others > self.runs / RUNS_PER_OTHER_UNKNOWN,
        }
    }

    /// Says that too many runs have no verdict for this cause, as a part of a sentence.
    pub fn describe_excess(self, cause: UnknownCause) -> String {
        let UnknownCount { runs, by_faults, others } = self;
        match cause {
            _ if by_faults + others == runs => "no run had a verdict".to_owned(),
            UnknownCause::Faults => format!(
                "the faults left too little to judge in {by_faults} of {runs} runs, and a pass needs a \
                 verdict in half of them. Use fewer faults, or more requests"
            ),
            UnknownCause::Other => format!(
                "{others} of {runs} runs had no verdict for another reason than their faults, and a pass \
                 allows one in a hundred"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_protocols::echo::Echoer;

    use super::*;
    use crate::protocol::{of, read};

    #[test]
    fn faults_may_leave_half_of_the_runs_without_a_verdict_and_other_causes_one_in_a_hundred() {
        let find_excess = |runs, by_faults, others| UnknownCount { runs, by_faults, others }.find_excess();
        assert_eq!([find_excess(10, 5, 0), find_excess(100, 49, 1)], [None; 2]);
        assert_eq!([find_excess(1, 1, 0), find_excess(100, 50, 1)], [Some(UnknownCause::Faults); 2]);
        assert_eq!([find_excess(99, 0, 1), find_excess(199, 20, 2)], [Some(UnknownCause::Other); 2]);
    }

    #[test]
    fn faults_are_the_cause_only_if_the_judge_had_too_little_and_has_enough_without_them() {
        let text = r#"{ "name": "x", "nodes": 1, "protocol": { "echo": {} },
            "workload": { "echo": { "rate": 20.0, "time_limit": "1s" } },
            "faults": [{ "at": "0s", "fault": { "crash": ["n0"] } }] }"#;
        let protocol = of::<Echoer>();
        let scenario = read(protocol, "x", text).unwrap();
        let mut summary = protocol.run(&scenario, None, None);
        assert_eq!(UnknownCause::find(protocol, &scenario, &summary), UnknownCause::Faults);

        let idle = Scenario { operations: Some(Vec::new()), ..scenario.clone() };
        assert_eq!(
            UnknownCause::find(protocol, &idle, &protocol.run(&idle, None, None)),
            UnknownCause::Other
        );

        summary.problems.push(Problem::new(ProblemKind::Undecided, "the search gave up"));
        assert_eq!(UnknownCause::find(protocol, &scenario, &summary), UnknownCause::Other);
    }
}
