//! Measures one cell: searches until the published failure appears, or the CPU time is used up, or replays it on the control.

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

/// Number of commands that stop at their first failure. A hunt calibrates anew in each, so the next one uses all time that is left.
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
    /// The saved run of the published failure.
    file: Option<PathBuf>,
}

/// A column of a row. Its commands run in a copy of examples/servers, where their reports and saved failures stay.
pub(super) struct Cell<'a> {
    number: usize,
    column: Column,
    servers: &'a Path,
    folder: PathBuf,
}

impl Cell<'_> {
    pub(super) fn new(servers: &Path, number: usize, column: Column) -> Cell<'_> {
        let folder = servers.join(format!("results/{number}-{column:?}").to_lowercase());
        Cell { number, column, servers, folder }
    }

    pub(super) fn read(&self) -> Option<Measurement> {
        serde_json::from_slice(&std::fs::read(self.folder.join(RESULT)).ok()?).ok()
    }

    fn remove(&self) -> std::io::Result<()> {
        if self.folder.exists() { std::fs::remove_dir_all(&self.folder) } else { Ok(()) }
    }

    pub(super) fn measure(&self, program: &Path, suite: &Suite, row: &Row) -> Result<()> {
        self.remove()?;
        if self.column == Column::Hunt {
            Cell::new(self.servers, self.number, Column::Replay).remove()?;
        }
        std::fs::create_dir_all(&self.folder)?;
        succeed(Command::new("cp").arg("-R").arg(root().join("examples/servers/.")).arg(&self.folder))?;

        let result = match (self.column, &row.control) {
            (Column::Hunt, _) => self.hunt(program, suite, row, &row.failing)?,
            (Column::Control, Some(control)) => self.hunt(program, suite, row, control)?,
            (Column::Replay, Some(control)) => self.replay(program, suite, row, control)?,
            (Column::Control | Column::Replay, None) => return Ok(()),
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
            let report = self.run(program, &line, suite.cpu_seconds, &mut result)?;
            result.runs += report["runs"].as_u64().unwrap_or(0);
            result.unknown += report["unknown"].as_u64().unwrap_or(0);
            for failure in report["failures"].as_array().into_iter().flatten() {
                let kind = failure["kind"].as_str().unwrap_or_default();
                result.problems.insert(kind.to_owned());
                if row.is_published(kind) && result.file.is_none() {
                    result.file = failure["file"].as_str().map(|file| self.folder.join(file));
                }
            }
            if result.cpu_seconds >= suite.cpu_seconds || result.file.is_some() {
                break;
            }
        }
        Ok(result)
    }

    /// Runs the failure of this row's hunt on the control. The result has no run if the hunt has missed it.
    fn replay(&self, program: &Path, suite: &Suite, row: &Row, control: &Variant) -> Result<Measurement> {
        let hunt = Cell::new(self.servers, self.number, Column::Hunt).read();
        let hunt = hunt.ok_or(format!("row {}: measure the column `hunt` first", self.number))?;
        let mut result = Measurement::default();
        let Some(file) = hunt.file else { return Ok(result) };

        let mut scenario = std::fs::read_to_string(file)?;
        let mut options = control.options;
        if control.name == NO_POWER_LOSS {
            scenario = scenario.replace("\"crash\"", "\"kill\"");
            options = "";
        }
        std::fs::write(self.folder.join("failure.json"), scenario)?;

        let line =
            format!("{} \"$0\" run failure.json --json --system {} {options}", control.variables, row.system);
        let report = self.run(program, &line, suite.cpu_seconds, &mut result)?;
        result.runs = 1;
        match report["verdict"].as_str() {
            Some("pass") => {}
            Some("fail") => _ = result.problems.insert(report["problems"][0].to_string()),
            _ => result.unknown = 1,
        }
        Ok(result)
    }

    /// Runs a command with the time that `result` has left, and returns its report. That is null if the time ends before the first run does.
    fn run(&self, program: &Path, line: &str, limit_seconds: f64, result: &mut Measurement) -> Result<Value> {
        let json = self.folder.join(format!("from-{}.json", result.runs));
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec env {line}")]).arg(program);
        shell.env("SERVERS", self.servers).current_dir(&self.folder).stdout(File::create(&json)?);
        result.cpu_seconds += run_with_cpu_limit(&mut shell, limit_seconds - result.cpu_seconds)?;

        let report: Value = serde_json::from_slice(&std::fs::read(json)?).unwrap_or_default();
        if report["verdict"].is_null() && result.cpu_seconds < limit_seconds {
            return Err(format!("{line}: there is no report").into());
        }
        Ok(report)
    }
}
