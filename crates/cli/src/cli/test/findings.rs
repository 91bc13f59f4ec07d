//! What `test` adds to the report of a system: the further failures of a run, and the known ones.

use std::io::Write;

use rumormill_engine::workload::Verdict;
use serde_json::{Value, json};

use super::failure::FollowUp;
use super::{VirtualTest, replay_command};
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::known::{SortedRun, format_entry};
use crate::campaign::scenario_run::ScenarioRun;
use crate::cli::ci::{Case, Suite};
use crate::cli::progress::progress_output;
use crate::cli::{Failure, print, shrink};
use crate::report::outcome::find_cause;
use crate::report::short::known::add_entry;
use crate::report::short::{Findings, describe_further_failure};
use crate::report::terminal::{Row, Screen};
use crate::report::{Overridden, Report};
use crate::results::reach::list_effective_groups;
use crate::results::tally::{Cause, KnownTally};
use crate::subject::Subject;

impl VirtualTest<'_> {
    /// With `--shrink`, saves and shrinks each further failure of a run, and prints its report.
    pub(super) fn shrink_further(
        &self,
        sorted: &SortedRun,
        follow_up: &mut FollowUp,
        out: &mut dyn Write,
    ) -> Result<(), Failure> {
        if !self.args.shrink {
            return Ok(());
        }

        for ScenarioRun { scenario, .. } in sorted.further.iter().take_while(|_| !self.interrupt.is_set()) {
            let mut failing = FailingRun::new(self.loaded.subject(), scenario, progress_output());
            let shrunk = failing.save(self.interrupt).and_then(|path| self.shrink(&mut failing, &path));
            if let Ok(result) = &shrunk
                && !self.args.json
            {
                print(
                    out,
                    &format!("\n{}", shrink::describe_briefly(result, self.terminal, Findings::default())),
                )?;
            }

            follow_up.add_search(shrunk);
        }
        Ok(())
    }

    /// Returns the entries that would accept the new failures of a run, if the system file has any entry.
    pub(super) fn format_entries(&self, sorted: &SortedRun) -> String {
        if sorted.known.entries.is_empty() || sorted.failures().next().is_none() || self.args.json {
            return String::new();
        }

        let mut screen = Screen::new(self.terminal);
        for failure in sorted.failures() {
            if let Some(entry) = to_entry(self.loaded.subject(), failure) {
                add_entry(&mut screen, &format!("`{}`", to_cause(failure).title), &entry);
            }
        }
        format!("\n{}", screen.finish())
    }
}

fn to_cause(failure: &ScenarioRun) -> Cause {
    find_cause(&failure.scenario, &failure.summary)
}

fn to_entry(subject: Subject, failure: &ScenarioRun) -> Option<String> {
    format_entry(subject, &to_cause(failure), &list_effective_groups(&failure.scenario, &failure.summary))
}

/// Returns rows for what the summary of the first failure does not show, because controls have found it.
pub(super) fn list_control_rows(sorted: &SortedRun) -> Vec<Row> {
    let first = &sorted.first.scenario;
    let others = sorted.further.iter().filter(|run| run.scenario.faults != first.faults);
    others.map(|run| describe_further_failure(&run.summary)).collect()
}

/// Adds a case for each failure of a run besides its first.
pub(super) fn add_further_cases(subject: Subject, sorted: &SortedRun, suite: &mut Suite) {
    for ScenarioRun { scenario, summary } in &sorted.further {
        let report = Report::new(scenario, summary, Overridden::Yes, "");
        let case =
            Case::of_seed(&report, Verdict::Fail, Default::default(), &|seed| replay_command(subject, seed));
        suite.add(Case { name: format!("{}: {}", case.name, case.kind), ..case });
    }
}

/// Returns the keys that the JSON of a system has about these findings and its known failures.
pub(super) fn to_json(findings: Vec<Value>, known: &KnownTally) -> Value {
    let mut json = json!(known);
    json["findings"] = findings.into();
    json
}

/// Returns the new failures of a run, as JSON.
pub(super) fn list_as_json(subject: Subject, sorted: &SortedRun) -> Vec<Value> {
    let to_json = |failure| {
        let Cause { identity, title, message, .. } = to_cause(failure);
        json!({ "kind": title, "identity": identity, "message": message, "accept": to_entry(subject, failure) })
    };
    sorted.failures().map(to_json).collect()
}
