//! A protocol whose runs pass if their failure is known. With it, the test of a fixed bug does not fail for
//! a bug that is accepted, and a new failure is not shrunk into a known one.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_programs::report::failures::find_failure;
use rumormill_search::Summary;
use rumormill_search::protocol::wrapped;

use super::Sorter;
use crate::campaign::needs::CrashSubstitute;
use crate::campaign::scenario_run::ScenarioRun;
use crate::subject::Subject;

struct Excuses {
    sorter: Sorter,
    excused: Excused,
}

/// The runs that pass in spite of their failures.
#[derive(Clone, Copy)]
enum Excused {
    /// Those with only known failures, other than the one for which their scenario was saved.
    OtherFailures,
    /// Those whose first problem an entry may accept.
    FirstProblem,
}

/// Returns the subject with a protocol that excuses known failures, if its system file has any.
pub(crate) fn excuse_known_failures(subject: Subject) -> Subject {
    wrap(
        Sorter { subject, substitute: CrashSubstitute::Nothing, has_event_budget: false },
        Excused::OtherFailures,
    )
}

/// Returns the subject with which a new failure is shrunk: a candidate that an entry may accept passes.
pub(crate) fn hide_known_failures(sorter: Sorter) -> Subject {
    wrap(sorter, Excused::FirstProblem)
}

fn wrap(sorter: Sorter, excused: Excused) -> Subject {
    let subject = sorter.subject;
    if sorter.entries().is_empty() {
        return subject;
    }

    let excuses = Excuses { sorter, excused };
    let excusing = wrapped::wrap(subject.protocol, move |scenario, options| {
        excuses.excuse(scenario, subject.protocol.run_with(scenario, options))
    });
    // Leaked, because commands use a protocol until they exit.
    Subject { protocol: Box::leak(Box::new(excusing)), ..subject }
}

impl Excuses {
    fn excuse(&self, scenario: &Scenario, mut summary: Summary) -> Summary {
        match self.excused {
            Excused::OtherFailures => self.excuse_other_failures(scenario, summary),
            Excused::FirstProblem => {
                if self.sorter.may_accept(&summary) {
                    summary.verdict = Verdict::Pass;
                    summary.problems.clear();
                }
                summary
            }
        }
    }

    fn excuse_other_failures(&self, scenario: &Scenario, summary: Summary) -> Summary {
        let saved = scenario.system.as_ref().and_then(|system| system.failure.as_deref());
        if summary.verdict != Verdict::Fail
            || saved.is_none_or(|identity| find_failure(scenario, &summary, identity).is_some())
        {
            return summary;
        }

        let run = ScenarioRun { scenario: scenario.clone(), summary: summary.clone() };
        let mut sorted = self.sorter.sort_drawn(run);
        sorted.require_checks();

        let mut excused = sorted.first.summary;
        if excused.verdict == Verdict::Fail {
            return summary;
        }

        for entry in sorted.known.entries.iter().filter(|entry| entry.runs > 0) {
            excused.warnings.push(format!("it has the known failure {}", entry.describe()));
        }
        excused
    }
}
