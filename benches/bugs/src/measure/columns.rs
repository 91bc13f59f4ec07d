//! Runs the search of a column in a child process, which may be another build.

use std::io::{BufRead as _, BufReader};
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::str::FromStr;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use tempfile::TempDir;

use super::Row;
use super::rates::Sample;
use crate::Result;

/// A search, and the program that makes it.
#[derive(Clone)]
pub(super) struct Column {
    pub(super) name: String,
    search: Search,
    program: PathBuf,
}

#[derive(Clone, Copy)]
enum Search {
    Hunt,
    Test,
    Harness,
    /// Property tests from their start to their first failure.
    Start,
}

/// The keys of a hunt's JSON that a measurement needs.
#[derive(Deserialize)]
struct HuntResult {
    /// It is empty if the hunt has ended in its calibration.
    seeds: Vec<String>,
    failed_runs: u64,
    failures: Vec<Failure>,
}

#[derive(Deserialize)]
struct Failure {
    seed: u64,
}

impl FromStr for Column {
    type Err = std::io::Error;

    fn from_str(name: &str) -> std::io::Result<Column> {
        let (search, program) = match (name, name.split_once(':')) {
            ("hunt", _) => (Search::Hunt, std::env::current_exe()?),
            ("test", _) => (Search::Test, std::env::current_exe()?),
            ("harness", _) => (Search::Harness, std::env::current_exe()?),
            ("start", _) => (Search::Start, std::env::current_exe()?),
            (_, Some(("test", path))) => (Search::Test, std::fs::canonicalize(path)?),
            (_, Some(("start", path))) => (Search::Start, std::fs::canonicalize(path)?),
            (path, _) => (Search::Hunt, std::fs::canonicalize(path)?),
        };
        Ok(Column { name: name.to_owned(), search, program })
    }
}

impl Column {
    /// Searches these seeds. Returns `None` if a hunt finds the bug in its calibration, and so runs none.
    pub(super) fn take_sample(&self, row: &Row, seeds: Range<u64>) -> Result<Option<Sample>> {
        let search = match self.search {
            Search::Hunt => return self.sample_hunt(row, seeds),
            Search::Start => return self.sample_start(row, seeds).map(Some),
            Search::Test => "test",
            Search::Harness => "harness",
        };
        let arguments =
            format!("sample {search} {} scenario.json {} {}", row.subject, seeds.start, seeds.end);
        self.run(row, &arguments).map(Some)
    }

    /// Starts a property test with a case for each seed, and stops it when it begins to shrink a failure.
    fn sample_start(&self, row: &Row, seeds: Range<u64>) -> Result<Sample> {
        let arguments = format!("sample whole {} scenario.json {} {}", row.subject, seeds.start, seeds.end);
        let (mut command, _folder) = self.to_command(row, &arguments)?;
        command.env("PROPTEST_RNG_SEED", seeds.start.to_string()).stdout(Stdio::null());

        let start = read_child_seconds()?;
        let mut child = command.stderr(Stdio::piped()).spawn()?;
        let mut notes = BufReader::new(child.stderr.take().expect("stderr is a pipe")).lines();
        let has_failed = notes.any(|note| note.is_ok_and(|note| note.contains("is shrinking a failure")));
        child.kill()?;
        child.wait()?;
        Ok(Sample { finds: has_failed.into(), seconds: read_child_seconds()? - start })
    }

    fn sample_hunt(&self, row: &Row, seeds: Range<u64>) -> Result<Option<Sample>> {
        let (result, total_seconds) = self.hunt(row, seeds.clone())?;
        if result.seeds.is_empty() {
            if result.failed_runs == 0 {
                return Err(format!("a hunt of {} has run no seed; run it to see why", row.subject).into());
            }
            return Ok(None);
        }

        // A hunt of one failing seed also starts, calibrates, saves and reports. The difference is the search
        // of the other seeds.
        let seed = result.failures.first().map_or(seeds.start, |failure| failure.seed);
        let (_, single_seconds) = self.hunt(row, seed..seed + 1)?;
        let count = (seeds.end - seeds.start) as f64;
        let seconds = if count > 1.0 && total_seconds > single_seconds {
            (total_seconds - single_seconds) * count / (count - 1.0)
        } else {
            total_seconds
        };
        Ok(Some(Sample { finds: result.failed_runs, seconds }))
    }

    /// Returns the result of a hunt that does not shrink, and its CPU seconds.
    fn hunt(&self, row: &Row, seeds: Range<u64>) -> Result<(HuntResult, f64)> {
        let start = read_child_seconds()?;
        let result =
            self.run(row, &format!("hunt scenario.json --seeds {seeds:?} --budget 0s --jobs 1 --json"))?;
        Ok((result, read_child_seconds()? - start))
    }

    /// Prepares the program to run in a new folder with the row's scenario.json.
    fn to_command(&self, row: &Row, arguments: &str) -> Result<(Command, TempDir)> {
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("scenario.json"), &row.scenario_text)?;
        let mut command = Command::new(&self.program);
        command.args(arguments.split(' ')).current_dir(&folder).env_remove("CARGO_MANIFEST_DIR");
        Ok((command, folder))
    }

    /// Runs the program, and parses its output.
    fn run<T: DeserializeOwned>(&self, row: &Row, arguments: &str) -> Result<T> {
        let (mut command, _folder) = self.to_command(row, arguments)?;
        let output = command.output()?;
        serde_json::from_slice(&output.stdout).map_err(|_| {
            let stderr = String::from_utf8_lossy(&output.stderr);
            format!("the column {} has no result for {}: {stderr}", self.name, row.subject).into()
        })
    }
}

/// Returns the CPU time of all child processes that have ended.
fn read_child_seconds() -> Result<f64> {
    let stat = procfs::process::Process::myself()?.stat()?;
    Ok((stat.cutime + stat.cstime) as f64 / procfs::ticks_per_second() as f64)
}
