//! Measures one cell: searches until the published failure appears, or the CPU time is used up.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};

use super::process_tree::run_with_cpu_limit;
use super::row::Row;
use super::suite::Suite;
use super::{Column, Result, succeed};
use crate::root;

/// The real time is never reached. Without a date, the runs would change with the day.
const OPTIONS: &str = "--budget 0s --for 24h --jobs 1 --start-date 2030-01-01 --json";

/// Number of commands that stop at their first failure. A hunt calibrates anew in each, so the next one uses all time that is left.
const FAIL_FAST_COMMANDS: usize = 2;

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
}

/// A column of a row. Its commands run in a copy of examples/servers, where their reports and saved failures stay.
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
        let (variant, first_step) = match (self.column, &row.control) {
            (Column::Hunt, _) => (&row.failing, 0),
            (Column::Control, Some(control)) => (control, FAIL_FAST_COMMANDS),
            (Column::Control, None) => return Ok(()),
        };
        if self.folder.exists() {
            std::fs::remove_dir_all(&self.folder)?;
        }
        std::fs::create_dir_all(&self.folder)?;
        succeed(Command::new("cp").arg("-R").arg(root().join("examples/servers/.")).arg(&self.folder))?;
        let command = format!(
            "{} \"$0\" hunt --system {} {} {}",
            variant.variables, row.system, suite.options, variant.options
        );
        let mut result = Measurement::default();
        for step in first_step..=FAIL_FAST_COMMANDS {
            let stop = if step < FAIL_FAST_COMMANDS { "--fail-fast" } else { "" };
            self.search(program, &format!("{command} {stop}"), suite.cpu_seconds, &mut result)?;
            if result.cpu_seconds >= suite.cpu_seconds
                || result.problems.iter().any(|it| row.is_published(it))
            {
                break;
            }
        }
        println!("{}: {result:?}", self.folder.display());
        Ok(std::fs::write(self.folder.join(RESULT), serde_json::to_string(&result)?)?)
    }

    /// Runs a command on the seeds and with the time that `result` has left, and adds what it finds.
    fn search(
        &self,
        program: &Path,
        command: &str,
        limit_seconds: f64,
        result: &mut Measurement,
    ) -> Result<()> {
        let seed = result.runs;
        let line = format!("exec env {command} {OPTIONS} --seed {seed} --junit from-{seed}.xml");
        let [json, junit] = ["json", "xml"].map(|ending| self.folder.join(format!("from-{seed}.{ending}")));
        let mut shell = Command::new("sh");
        shell.args(["-c", &line]).arg(program).env("SERVERS", self.servers).current_dir(&self.folder);
        let seconds_left = limit_seconds - result.cpu_seconds;
        result.cpu_seconds += run_with_cpu_limit(shell.stdout(File::create(&json)?), seconds_left)?;
        let report: serde_json::Value = serde_json::from_slice(&std::fs::read(json)?).unwrap_or_default();
        // There may be no report if the time ends before the first run does.
        let runs = report["runs"].as_u64().or((result.cpu_seconds >= limit_seconds).then_some(0));
        result.runs += runs.ok_or(format!("{line}: there is no report"))?;
        result.unknown += report["unknown"].as_u64().unwrap_or(0);
        let junit = std::fs::read_to_string(junit)?;
        let failures = junit.split("<failure ").skip(1);
        let kinds = failures.filter_map(|failure| failure.split_once(" type=\"")?.1.split('"').next());
        result.problems.extend(kinds.map(str::to_owned));
        Ok(())
    }
}
