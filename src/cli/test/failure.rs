//! What `test` does with a run in virtual time that does not pass: saves it, checks that it repeats, shrinks it, and explains it.

use std::io::Write;
use std::path::Path;

use super::{VirtualTest, replay_command};
use crate::base::text::file_names::from_os;
use crate::cli::progress::now;
use crate::cli::save::FailingRun;
use crate::cli::shrink::{self, SearchLimits, ShrinkResult};
use crate::cli::{Failure, format_row, print, print_note};
use crate::report::Report;
use crate::report::short::{Findings, SeedsReport};
use crate::report::terminal::Row;

/// The outcome of the steps after a failure. An error is kept until the report has been printed.
pub(super) struct FollowUp {
    pub(super) status: Result<(), Failure>,
    /// Whether `--html` has been dealt with, because the page shows the shrunk run.
    pub(super) has_small_page: bool,
}

impl VirtualTest<'_> {
    /// Takes the steps after a failure, and then prints one short report: of the smallest run with `--shrink`, and else of `report`.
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
            print(out, &shrink::describe_briefly(&result, self.terminal, findings))?;
            return Ok(self.finish_search(failing, result));
        }
        findings.commands.extend(saved.iter().map(|path| Row::command("saved", &from_os(path.as_os_str()))));
        findings.commands.push(Row::command("rerun", &replay_command(report.seed())));
        findings.commands.extend(self.next_step(report));
        print(out, &report.failure_text(self.terminal, &findings))?;
        Ok(FollowUp { status: saved.and(repeatability).and(search_result).map(drop), has_small_page: false })
    }

    /// Takes the steps after a failure whose JSON or verbose report has been printed, and adds their results to the latter.
    pub(super) fn follow_up_in_full(
        &self,
        failing: &mut FailingRun,
        saved_path: &Path,
        out: &mut dyn Write,
    ) -> Result<FollowUp, Failure> {
        if !self.args.json {
            print(out, &failing.check_repeatability(self.interrupt)?.describe())?;
        }
        if !self.args.shrink {
            return Ok(FollowUp { status: Ok(()), has_small_page: false });
        }
        let result = self.shrink(failing, saved_path)?;
        if !self.args.json {
            print(out, &format!("\n{}", shrink::describe_in_full(&result, self.terminal)))?;
        } else if let Some(command) = &result.continue_command {
            print_note(format_row("continue", command).trim_end());
        }
        Ok(self.finish_search(failing, result))
    }

    /// Prints the short report of seeds for which no further run is made: they were interrupted, or none of them failed.
    pub(super) fn report_without_follow_up(
        &self,
        report: &Report<'_>,
        seeds: SeedsReport<'_>,
        saved_path: Option<&Path>,
        out: &mut dyn Write,
    ) -> Result<(), Failure> {
        let mut commands =
            Vec::from_iter(saved_path.map(|path| Row::command("saved", &from_os(path.as_os_str()))));
        commands.push(Row::command("rerun", &replay_command(report.seed())));
        let elapsed = now() - self.started_at;
        let findings = Findings { seeds: Some(seeds), commands, elapsed, ..Findings::default() };
        print(out, &report.failure_text(self.terminal, &findings))
    }

    /// Shrinks a failure. The result goes next to `saved_path`, with the extension `.small.json`.
    fn shrink(&self, failing: &mut FailingRun, saved_path: &Path) -> Result<ShrinkResult, Failure> {
        let limits = SearchLimits { budget: self.args.budget, jobs: self.args.jobs };
        let result = shrink::search(
            self.built_in,
            failing,
            &saved_path.with_extension("small.json"),
            limits,
            self.interrupt,
        )?;
        let logs = self.args.logs.to_settings()?.with_label("shrunk", "shrunk");
        logs.log_run(failing.protocol, &result.after.scenario);
        Ok(result)
    }

    fn finish_search(&self, failing: &FailingRun, result: ShrinkResult) -> FollowUp {
        let page_result = shrink::write_page(failing.protocol, &result, &self.args.html);
        FollowUp { status: result.into_status().and(page_result), has_small_page: true }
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
