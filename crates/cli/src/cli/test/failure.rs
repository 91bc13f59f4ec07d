//! What `test` does with a run in virtual time that does not pass: saves it, checks that it repeats, shrinks
//! it, and explains it.

use std::io::Write;
use std::path::{Path, PathBuf};

use rumormill_harness::shell::shell_word;
use rumormill_node::base::text::file_names::from_os;
use rumormill_programs::clock::now;

use super::{VirtualTest, replay_command};
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::findings::shrink::{Destination, SearchLimits, ShrinkResult, search};
use crate::campaign::known::hide_known_failures;
use crate::campaign::tracing::quote_unserved_run;
use crate::cli::ci::{Case, Suite};
use crate::cli::{Failure, extend_json, format_row, print, print_note, regress, shrink};
use crate::report::Report;
use crate::report::commands::run_command;
use crate::report::short::{Findings, SeedsReport, list_quote_rows};
use crate::report::terminal::{Row, Terminal};

/// The outcome of the steps after a failure. An error is kept until the report has been printed.
pub(super) struct FollowUp {
    pub(super) status: Result<(), Failure>,
    /// Whether `--html` has been dealt with.
    pub(super) has_page: bool,
    /// The scenarios that have been written, the smallest last.
    saved: Vec<PathBuf>,
    /// The command that continues an unfinished search.
    continue_command: Option<String>,
    /// The short report without colours, if one has been printed.
    plain_report: Option<String>,
}

impl FollowUp {
    /// Returns the outcome if nothing else is done than, perhaps, an attempt to save the failure.
    pub(super) fn new(saved: Option<Result<PathBuf, Failure>>) -> FollowUp {
        let saved = saved.transpose();
        FollowUp {
            saved: saved.iter().flatten().cloned().collect(),
            status: saved.map(drop),
            has_page: false,
            continue_command: None,
            plain_report: None,
        }
    }

    /// Also names the file of `--save`.
    pub(super) fn with_first_seed(mut self, path: Option<&Path>) -> FollowUp {
        self.saved.splice(0..0, path.map(Path::to_owned));
        self
    }

    /// Adds the file or the error of a further search.
    pub(super) fn add_search(&mut self, search: Result<ShrinkResult, Failure>) {
        let status = search.and_then(|result| {
            self.saved.extend(result.write_result.is_ok().then(|| result.path.clone()));
            result.into_status()
        });
        self.status = self.status.clone().and(status);
    }

    /// Adds the saved files and the command that continues the search to the JSON of a report.
    pub(super) fn add_to_json(&self, json: &str) -> String {
        let saved: Vec<_> = self.saved.iter().map(|path| path.to_string_lossy()).collect();
        extend_json(json, &serde_json::json!({ "saved": saved, "continue": self.continue_command }))
    }

    /// Gives the case of the failing seed its whole report, or else the names of its files.
    pub(super) fn add_to_case(&self, suite: &mut Suite, seed: u64) {
        let Some(case) = suite.find_mut(&Case::name_seed(seed)) else { return };
        match &self.plain_report {
            Some(text) => case.details.clone_from(text),
            None => {
                case.details.extend(self.saved.iter().map(|path| format!("  saved  {}\n", path.display())))
            }
        }
    }
}

impl VirtualTest<'_> {
    /// Takes the steps after a failure, and then prints one short report: of the smallest run with
    /// `--shrink`, and else of `report`.
    pub(super) fn explain_failure(
        &self,
        failing: &mut FailingRun,
        report: &Report<'_>,
        mut findings: Findings<'_>,
        out: &mut dyn Write,
    ) -> Result<FollowUp, Failure> {
        let saved = failing.save(self.interrupt);
        let repeatability = failing.check_repeatability(self.interrupt);
        findings.remarks.extend(repeatability.iter().filter_map(|repeatability| repeatability.to_row()));
        let path = saved.as_ref().ok().filter(|_| self.args.shrink && repeatability.is_ok());
        let search_result = path.map(|path| self.shrink(failing, path)).transpose();
        findings.elapsed = now() - self.started_at;
        if let Ok(Some(result)) = search_result {
            let plain_report = Some(shrink::describe_briefly(&result, Terminal::PIPE, findings.clone()));
            print(out, &shrink::describe_briefly(&result, self.terminal, findings))?;
            return Ok(self.finish_search(
                failing,
                result,
                FollowUp { plain_report, ..FollowUp::new(Some(saved)) },
            ));
        }

        findings.run_command = saved.as_ref().ok().map(|path| {
            run_command(
                self.loaded.protocol(),
                &self.loaded.scenario,
                &shell_word(&from_os(path.as_os_str())),
            )
        });

        findings.remarks.extend(self.quote_nodes(report)?);
        findings.commands.extend(self.list_commands(report, saved.as_deref().ok()));
        findings.commands.extend(self.next_step(report));
        print(out, &report.failure_text(self.terminal, &findings))?;
        let follow_up = FollowUp::new(Some(saved));
        Ok(FollowUp {
            status: follow_up.status.clone().and(repeatability).and(search_result).map(drop),
            plain_report: Some(report.failure_text(Terminal::PIPE, &findings)),
            ..follow_up
        })
    }

    /// Returns the rows with what the nodes say, if too few requests have succeeded for a verdict.
    fn quote_nodes(&self, report: &Report<'_>) -> Result<Vec<Row>, Failure> {
        let (scenario, summary) = report.as_run();
        Ok(list_quote_rows(&quote_unserved_run(self.loaded.protocol(), scenario, summary, self.interrupt)?))
    }

    /// Returns the rows with the saved file, and with the commands that run the failure again.
    pub(super) fn list_commands(&self, report: &Report<'_>, saved_path: Option<&Path>) -> Vec<Row> {
        let mut rows: Vec<_> =
            saved_path.map(|path| Row::command("saved", &from_os(path.as_os_str()))).into_iter().collect();
        rows.push(Row::command("rerun", &replay_command(self.loaded.subject(), report.seed())));
        rows.extend(saved_path.map(|path| regress::pointer_row(path, self.loaded.protocol().arguments())));
        rows
    }

    /// Takes the steps after a failure that gets a JSON or verbose report, and adds their results to the
    /// latter.
    pub(super) fn follow_up_in_full(
        &self,
        failing: &mut FailingRun,
        saved_path: &Path,
        out: &mut dyn Write,
    ) -> Result<FollowUp, Failure> {
        if !self.args.json {
            print(out, &failing.check_repeatability(self.interrupt)?.describe())?;
        }

        let follow_up = FollowUp::new(Some(Ok(saved_path.to_owned())));
        if !self.args.shrink {
            return Ok(follow_up);
        }

        let result = match self.shrink(failing, saved_path) {
            Ok(result) => result,
            Err(failure) => return Ok(FollowUp { status: Err(failure), ..follow_up }),
        };

        if !self.args.json {
            print(out, &format!("\n{}", shrink::describe_in_full(&result, self.terminal)))?;
        } else if let Some(command) = &result.continue_command {
            print_note(format_row("continue", command).trim_end());
        }

        Ok(self.finish_search(failing, result, follow_up))
    }

    /// Prints the short report of seeds for which no further run is made: they were interrupted, or none of
    /// them failed.
    pub(super) fn report_without_follow_up(
        &self,
        report: &Report<'_>,
        seeds: SeedsReport<'_>,
        saved_path: Option<&Path>,
        out: &mut dyn Write,
    ) -> Result<(), Failure> {
        let remarks = self.quote_nodes(report)?;
        let commands = self.list_commands(report, saved_path);
        let elapsed = now() - self.started_at;
        let findings = Findings { seeds: Some(seeds), remarks, commands, elapsed, ..Findings::default() };
        print(out, &report.failure_text(self.terminal, &findings))
    }

    /// Shrinks a failure. The result goes next to `saved_path`, with the extension `.small.json`.
    pub(super) fn shrink(
        &self,
        failing: &mut FailingRun,
        saved_path: &Path,
    ) -> Result<ShrinkResult, Failure> {
        let limits = SearchLimits::new(self.args.budget, self.args.jobs);
        let subject = std::mem::replace(&mut failing.subject, hide_known_failures(self.sorter));
        let path = saved_path.with_extension("small.json");
        let result = search(self.built_in, failing, Destination::Chosen(&path), limits, self.interrupt);
        failing.subject = subject;

        let result = result?;

        let logs = self.args.logs.to_settings()?.with_label("shrunk", "shrunk");
        logs.log_run(failing.subject.protocol, &result.after.scenario);
        Ok(result)
    }

    fn finish_search(&self, failing: &FailingRun, result: ShrinkResult, mut follow_up: FollowUp) -> FollowUp {
        let page_result = shrink::write_page(failing.subject.protocol, &result, &self.args.html);
        if result.write_result.is_ok() {
            follow_up.saved.push(result.path.clone());
            follow_up.continue_command.clone_from(&result.continue_command);
        }
        FollowUp { status: result.into_status().and(page_result), has_page: true, ..follow_up }
    }

    fn next_step(&self, report: &Report<'_>) -> Option<Row> {
        let text = match (self.args.shrink, report.is_worth_shrinking(), report.has_crash()) {
            (true, _, _) => return None,
            (false, _, true) => {
                "add --log-stderr for all that the nodes write, or --shrink for the smallest such run"
            }
            (false, true, false) => "add --shrink for the smallest run that fails like this",
            (false, false, false) => "add --verbose for all figures",
        };
        Some(Row::text("next", text))
    }
}
