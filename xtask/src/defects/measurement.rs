//! Measures one cell: searches until the published failure appears in a run that the control passes, or the
//! CPU time is used up.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::process_tree::run_with_cpu_limit;
use super::row::{NO_POWER_LOSS, Row, Variant};
use super::suite::Suite;
use super::{Column, Result, succeed};
use crate::root;

/// The real time is never reached. Without a date, the runs would change with the day.
const OPTIONS: &str = "--budget 0s --for 24h --jobs 1 --start-date 2030-01-01 --json";

/// Number of commands that stop at their first failure.
/// A hunt calibrates anew in each, so the next one uses all time that is left.
const FAIL_FAST_COMMANDS: usize = 4;

const RESULT: &str = "result.json";

/// The result of a cell.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Measurement {
    pub(super) runs: u64,
    /// How many of them had no verdict.
    #[serde(default)]
    pub(super) unknown: u64,
    pub(super) cpu_seconds: f64,
    /// The kinds of problems of the runs that failed.
    pub(super) problems: BTreeSet<String>,
    /// The number of runs with the published kind of problem that the control does not pass either.
    #[serde(default)]
    pub(super) rejected: u64,
    /// The saved run of the published failure.
    pub(super) file: Option<PathBuf>,
    /// The strategy of that run.
    #[serde(default)]
    pub(super) strategy: Option<String>,
}

/// A column of a row.
/// Its commands run in a copy of examples/servers, where their reports and saved failures stay.
pub(super) struct Cell<'a> {
    column: Column,
    servers: &'a Path,
    folder: PathBuf,
}

impl Cell<'_> {
    pub(super) fn new(servers: &Path, number: usize, column: Column) -> Cell<'_> {
        let folder = servers.join(format!("results/{number}-{column:?}").to_lowercase());
        Cell { column, servers, folder }
    }

    pub(super) fn read(&self) -> Option<Measurement> {
        serde_json::from_slice(&std::fs::read(self.folder.join(RESULT)).ok()?).ok()
    }

    pub(super) fn measure(&self, program: &Path, suite: &Suite, row: &Row) -> Result<()> {
        if self.folder.exists() {
            std::fs::remove_dir_all(&self.folder)?;
        }

        std::fs::create_dir_all(&self.folder)?;
        succeed(Command::new("cp").arg("-R").arg(root().join("examples/servers/.")).arg(&self.folder))?;

        let result = match (self.column, &row.control) {
            (Column::Hunt, _) => self.hunt(program, suite, row, &row.failing)?,
            (Column::Control, Some(control)) => self.hunt(program, suite, row, control)?,
            (Column::Control, None) => return Ok(()),
        };
        println!("{}: {result:?}", self.folder.display());
        Ok(std::fs::write(self.folder.join(RESULT), serde_json::to_string(&result)?)?)
    }

    fn hunt(&self, program: &Path, suite: &Suite, row: &Row, variant: &Variant) -> Result<Measurement> {
        let first_step = if self.column == Column::Hunt { 0 } else { FAIL_FAST_COMMANDS };
        let command = format!(
            "{} \"$0\" hunt --system {} {} {}",
            variant.variables, row.system, suite.options, variant.options
        );

        let mut result = Measurement::default();
        for step in first_step..=FAIL_FAST_COMMANDS {
            let stop = if step < FAIL_FAST_COMMANDS { "--fail-fast" } else { "" };
            let line = format!("{command} {stop} {OPTIONS} --seed {}", result.runs);
            let name = format!("from-{}", result.runs);
            let (report, seconds) =
                self.run(program, &line, &name, suite.cpu_seconds - result.cpu_seconds)?;
            result.cpu_seconds += seconds;
            result.runs += report["runs"].as_u64().unwrap_or(0);
            result.unknown += report["unknown"].as_u64().unwrap_or(0);

            for failure in report["failures"].as_array().into_iter().flatten() {
                let kind = failure["kind"].as_str().unwrap_or_default();
                result.problems.insert(kind.to_owned());
                if self.column == Column::Hunt && row.is_published(kind) && result.file.is_none() {
                    let file = self.folder.join(failure["file"].as_str().ok_or("a failure was not saved")?);
                    if self.passes_control(program, suite, row, &file)? {
                        result.file = Some(file);
                        result.strategy = failure["strategy"].as_str().map(str::to_owned);
                    } else {
                        result.rejected += 1;
                    }
                }
            }

            if result.cpu_seconds >= suite.cpu_seconds || result.file.is_some() {
                break;
            }
        }
        Ok(result)
    }

    /// Returns whether the row's control passes a saved run, or the row has none.
    /// This takes none of the hunt's time.
    fn passes_control(&self, program: &Path, suite: &Suite, row: &Row, file: &Path) -> Result<bool> {
        let Some(control) = &row.control else { return Ok(true) };
        let mut scenario = std::fs::read_to_string(file)?;
        let mut options = control.options;
        if control.name == NO_POWER_LOSS {
            scenario = scenario.replace("\"crash\"", "\"kill\"");
            options = "";
        }

        std::fs::write(self.folder.join("failure.json"), scenario)?;

        let line =
            format!("{} \"$0\" run failure.json --json --system {} {options}", control.variables, row.system);
        let name = format!("control-of-{}", file.file_stem().unwrap_or_default().display());
        let (report, _) = self.run(program, &line, &name, suite.cpu_seconds)?;
        Ok(report["verdict"] == "pass")
    }

    /// Runs a command, and returns its report and its CPU seconds.
    /// The report is null if the time ends before the first run does.
    fn run(&self, program: &Path, line: &str, name: &str, limit_seconds: f64) -> Result<(Value, f64)> {
        let json = self.folder.join(format!("{name}.json"));
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec env {line}")]).arg(program);
        shell.env("SERVERS", self.servers).current_dir(&self.folder).stdout(File::create(&json)?);

        let seconds = run_with_cpu_limit(&mut shell, limit_seconds)?;

        let report: Value = serde_json::from_slice(&std::fs::read(json)?).unwrap_or_default();
        if report["verdict"].is_null() && seconds < limit_seconds {
            return Err(format!("{line}: there is no report").into());
        }
        Ok((report, seconds))
    }
}
