//! Runs the search of a column in a child process, which may be another build, and stops it at its first
//! failure.

use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::str::FromStr;

use bugs::searches::ANNOUNCEMENT;
use clap::ValueEnum as _;

use super::Row;
use super::rates::Sample;
use crate::Result;
use crate::subjects::Way;

/// A search, and the program that makes it.
#[derive(Clone)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) way: Way,
    way_name: String,
    program: PathBuf,
}

impl FromStr for Column {
    type Err = String;

    fn from_str(name: &str) -> std::result::Result<Column, String> {
        let (way_name, program) = match name.split_once(':') {
            Some((way_name, path)) => (way_name, std::fs::canonicalize(path)),
            None => (name, std::env::current_exe()),
        };
        Ok(Column {
            name: name.to_owned(),
            way: Way::from_str(way_name, false)?,
            way_name: way_name.to_owned(),
            program: program.map_err(|error| error.to_string())?,
        })
    }
}

impl Column {
    /// Makes one search in a new folder.
    pub(super) fn take_sample(&self, row: &Row, seed: u32, seconds: u32) -> Result<Sample> {
        let folder = tempfile::tempdir()?;
        let mut command = Command::new(&self.program);
        command.args([
            "search",
            &self.way_name,
            row.subject.name,
            row.bug,
            &seed.to_string(),
            &seconds.to_string(),
        ]);
        command.current_dir(&folder).env_remove("CARGO_MANIFEST_DIR").stdout(Stdio::null());

        let start = read_child_seconds()?;
        let mut child = command.stderr(Stdio::piped()).spawn()?;
        let mut notes = BufReader::new(child.stderr.take().expect("stderr is a pipe")).lines();
        let has_failed = notes.any(|note| note.is_ok_and(|note| note.contains(ANNOUNCEMENT)));
        child.kill()?;
        child.wait()?;
        Ok(Sample { finds: has_failed.into(), seconds: read_child_seconds()? - start })
    }
}

/// Returns the CPU time of all child processes that have ended.
fn read_child_seconds() -> Result<f64> {
    let stat = procfs::process::Process::myself()?.stat()?;
    Ok((stat.cutime + stat.cstime) as f64 / procfs::ticks_per_second() as f64)
}
