//! A protocol whose runs pass if their failure is known. With it, the test of a fixed bug does not fail for
//! a bug that is accepted, and a new failure is not shrunk into a known one.

use rumormill_engine::run::{DrawnSchedule, Protocol, RepeatedRuns, RunOptions, Summary};
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::{Choice, ExplicitOperation, Scenario};
use rumormill_engine::sim::step::Clients;
use rumormill_engine::workload::Verdict;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::value::Value;

use super::Sorter;
use crate::campaign::needs::CrashSubstitute;
use crate::campaign::scenario_run::ScenarioRun;
use crate::report::failures::find_failure;
use crate::subject::Subject;

struct ExcusingProtocol {
    protocol: &'static dyn Protocol,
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
    // Leaked, because commands use a protocol until they exit.
    let protocol = Box::leak(Box::new(ExcusingProtocol { protocol: subject.protocol, sorter, excused }));
    Subject { protocol, ..subject }
}

impl ExcusingProtocol {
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

impl Protocol for ExcusingProtocol {
    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        self.excuse(scenario, self.protocol.run_with(scenario, options))
    }

    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        self.protocol.role_layout(protocol)
    }

    fn has_streams(&self) -> bool {
        self.protocol.has_streams()
    }

    fn has_files(&self) -> bool {
        self.protocol.has_files()
    }

    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        self.protocol.in_full(scenario, document)
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        self.protocol.drawn(scenario)
    }

    fn resolve(&self, scenario: &Scenario) -> Option<Scenario> {
        self.protocol.resolve(scenario)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        self.protocol.keys_of(operation)
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        self.protocol.trials(scenario)
    }

    fn arguments(&self) -> &str {
        self.protocol.arguments()
    }

    fn announce_comparison(&self, scenario: &Scenario) {
        self.protocol.announce_comparison(scenario);
    }

    fn locate_clients(&self) -> Clients {
        self.protocol.locate_clients()
    }

    fn tells_stories(&self) -> bool {
        self.protocol.tells_stories()
    }
}
