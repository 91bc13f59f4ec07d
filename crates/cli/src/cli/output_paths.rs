//! Checks before a command runs that it overwrites neither its input nor another file of the user, and that
//! no two options write the same file.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rumormill_programs::output_files::{Format, is_empty_or_own};

use super::Failure;
use crate::atomic_file::stdout_or_stderr;
use crate::campaign::tracing::STDOUT;
use crate::sweep::folder::FILES;

/// A file that must not be overwritten, with a description for the error.
pub(super) type ReservedFile<'a> = (&'a str, PathBuf);

/// Returns the files of the sweeps or explorations in these folders.
pub(super) fn stored_files<'a>(description: &'a str, folders: &[&Path]) -> Vec<ReservedFile<'a>> {
    folders.iter().flat_map(|folder| FILES.map(|name| (description, folder.join(name)))).collect()
}

/// The file that an option names for its output, if the option is given.
#[derive(Clone, Copy)]
pub(super) struct Output<'a> {
    option: &'a str,
    format: Format,
    path: Option<&'a Path>,
    /// Whether it also replaces a file that only has the extension of its format.
    trusts_extension: bool,
}

impl<'a> Output<'a> {
    pub(super) fn new(option: &'a str, format: Format, path: Option<&'a Path>) -> Output<'a> {
        Output { option, format, path, trusts_extension: false }
    }

    /// Returns the output of `--out`, with which a user overrides the name that a command would choose.
    pub(super) fn of_out(format: Format, path: Option<&'a Path>) -> Output<'a> {
        Output { option: "--out", format, path, trusts_extension: true }
    }
}

/// Returns an error if an output would overwrite a `reserved` file, another output, or a file that is
/// not [its earlier version](is_empty_or_own).
pub(super) fn check_conflicts(reserved: &[ReservedFile<'_>], outputs: &[Output<'_>]) -> Result<(), Failure> {
    let mut reserved: Vec<_> =
        reserved.iter().map(|(description, path)| (canonical_path(path), description.to_string())).collect();
    for &Output { option, format, path, trusts_extension } in outputs {
        if format != Format::Trace && path.is_some_and(|path| path == Path::new("-")) {
            return Err(Failure::usage(format!("{option} -: only a trace can go to stdout; name a file")));
        }

        // Terminals, pipes and /dev/null can be the target of several options.
        let Some(path) = path.filter(|path| !path.exists() || path.is_file()) else { continue };
        let resolved = canonical_path(path);
        if let Some((_, description)) = reserved.iter().find(|(taken_path, _)| *taken_path == resolved) {
            let text = format!("{option} {}: this is {description}; choose another file", path.display());
            return Err(Failure::usage(text));
        }

        let is_replaceable = is_empty_or_own(path, format) || (trusts_extension && format.is_named_by(path));
        if !is_replaceable && !is_output_stream(path) {
            return Err(Failure::usage(format!(
                "{option} {}: this file exists, and is no earlier output of {option}; choose another \
                 file, or remove this one",
                path.display()
            )));
        }

        reserved.push((resolved, format!("the output of {option}")));
    }
    Ok(())
}

/// Returns whether a path is stdout or stderr, to which output is appended.
fn is_output_stream(path: &Path) -> bool {
    path == Path::new(STDOUT) || path.metadata().is_ok_and(|file| stdout_or_stderr(&file).is_some())
}

/// Returns the canonical path, also for a file that does not exist yet.
fn canonical_path(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let existing = path.ancestors().find_map(|ancestor| Some((ancestor, ancestor.canonicalize().ok()?)));
    let Some((ancestor, canonical)) = existing else { return path };
    match path.strip_prefix(ancestor) {
        Ok(new_part) if !new_part.as_os_str().is_empty() => canonical.join(new_part),
        Ok(_) | Err(_) => canonical,
    }
}

/// Returns the output for the report: stderr if the trace goes to stdout, or else `out`.
pub(super) fn choose_report_writer<'a>(trace: Option<&Path>, out: &'a mut dyn Write) -> Box<dyn Write + 'a> {
    if trace == Some(Path::new(STDOUT)) { Box::new(io::stderr()) } else { Box::new(out) }
}
