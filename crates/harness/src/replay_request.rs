//! The variable that makes a test repeat one saved run instead of searching, and the row of a report that
//! sets it. This module does not read the file of that run.

use std::ffi::OsStr;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use crate::failure_file::format_path;

mod taker;

pub use taker::{demand_taker, release_file, take_file};

/// The name of the variable. Its value is `FILE` or `FILE:EVENT`.
pub const REPLAY_VARIABLE: &str = "RUMORMILL_REPLAY";

/// The run that the user wants to repeat.
#[derive(Debug)]
pub struct ReplayRequest {
    /// The absolute path of its file.
    pub path: PathBuf,
    /// The number of the event before which a debugger stops. The first event has the number 1.
    pub stop_before: Option<NonZeroU64>,
}

impl ReplayRequest {
    /// Reads the variable. Returns `None` if it is unset or empty.
    ///
    /// # Errors
    /// The message of a test, if the value names no file or has an invalid number.
    pub fn read() -> Result<Option<ReplayRequest>, String> {
        let value = std::env::var_os(REPLAY_VARIABLE).filter(|value| !value.is_empty());
        value.map(|value| ReplayRequest::parse(&value)).transpose()
    }

    fn parse(value: &OsStr) -> Result<ReplayRequest, String> {
        // A path may have colons of its own, so the last one begins a number only if a file precedes it.
        let parts = value.to_str().and_then(|text| text.rsplit_once(':'));
        let (path, stop_before) = match parts.filter(|(file, _)| Path::new(file).is_file()) {
            Some((file, number)) => (Path::new(file), Some(parse_event_number(number)?)),
            None => (Path::new(value), None),
        };

        if !path.is_file() {
            return Err(format!(
                "{REPLAY_VARIABLE} names no file: {}\nWrite FILE or FILE:EVENT, with the path from the row \
                 `debug` of a failed test. A relative path begins in the folder of the tested package.\n",
                format_path(path)
            ));
        }
        if !path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json")) {
            return Err(format!(
                "{REPLAY_VARIABLE} names no saved failure (*.json): {}\nTake the path from the row `debug` of \
                 a failed test.\n",
                format_path(path)
            ));
        }

        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        Ok(ReplayRequest { path, stop_before })
    }

    /// Returns whether the file is in this folder or below it.
    pub fn is_below(&self, folder: &Path) -> bool {
        let Ok(folder) = folder.canonicalize() else { return false };
        self.path.ancestors().any(|ancestor| ancestor.canonicalize().is_ok_and(|it| it == folder))
    }

    /// Returns whether the file is below a folder whose path ends in this one. That also holds for a copy
    /// elsewhere, such as an artifact of a CI job.
    pub fn is_below_any(&self, folder: &str) -> bool {
        self.path.ancestors().any(|ancestor| ancestor.ends_with(folder))
    }
}

fn parse_event_number(text: &str) -> Result<NonZeroU64, String> {
    text.parse().map_err(|_| {
        format!(
            "{REPLAY_VARIABLE} ends in {text:?}, which is not the number of an event.\nTake one from the first \
             column of the file of events. They begin at 1.\n"
        )
    })
}

/// Returns the row of a report with the command that repeats a file. It is empty if the file could not be
/// saved.
pub fn format_replay_row(path: &Path) -> String {
    if !path.is_file() {
        return String::new();
    }
    format!("  debug   {REPLAY_VARIABLE}={} cargo test --no-fail-fast\n", format_path(path))
}
