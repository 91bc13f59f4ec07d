//! Reproducing an experiment: the command line that repeats it, and the option `--export-all`.

use std::path::{Path, PathBuf};

use super::output_paths::{ReservedFile, check_conflicts};
use super::summary::export;
use super::{Failure, shell_word};
use crate::base::text::file_names::from_os;

const OPTION: &str = "--export-all";
const FILES: [&str; 4] = ["table.csv", "plot.svg", "page.html", "command.txt"];

/// The option `--export-all`, which `sweep`, `merge` and `compare` share.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct ExportAll {
    /// Write table.csv, plot.svg and page.html to DIR, and command.txt with the command that makes them again.
    #[arg(long, value_name = "DIR", help_heading = super::OUTPUT)]
    pub(super) export_all: Option<PathBuf>,
}

impl ExportAll {
    /// Returns an error if these outputs and the files of this option would overwrite each other, or a reserved file.
    pub(super) fn check_conflicts(
        &self,
        reserved: &[ReservedFile<'_>],
        outputs: &[(&str, Option<&Path>)],
    ) -> Result<(), Failure> {
        let paths = FILES.map(|name| self.export_all.as_ref().map(|folder| folder.join(name)));
        let own = paths.iter().map(|path| (OPTION, path.as_deref()));
        check_conflicts(reserved, &outputs.iter().copied().chain(own).collect::<Vec<_>>())
    }

    /// With `--export-all`, writes the table, the plot and the page from `render`. Returns their paths, one per line.
    pub(super) fn write(&self, render: impl FnOnce() -> [String; 3]) -> Result<String, Failure> {
        let Some(folder) = &self.export_all else { return Ok(String::new()) };
        let name = folder.display();
        std::fs::create_dir_all(folder).map_err(|error| {
            Failure::io(&format!("{name}: cannot be created; choose another {OPTION} DIR"), &error)
        })?;
        let command = portable_command(&["--jobs"]);
        let script = format!("# rumormill {}\n{command}\n", env!("CARGO_PKG_VERSION"));
        for (file, text) in FILES.iter().zip(render().into_iter().chain([script])) {
            export(Some(&folder.join(file)), OPTION, || text)?;
        }
        Ok(format!("\n{:<15} {name}: {}\n{:<15} {command}\n", "written", FILES.join(", "), "repeat"))
    }
}

/// Returns this process's command line without `--jobs` and the output paths. Pictures quote it, and must not depend on those options.
pub(super) fn repeat_command() -> String {
    let dropped =
        ["--jobs", "--out", "--html", "--svg", "--export-csv", "--export-json", "--export-markdown", OPTION];
    portable_command(&dropped)
}

/// Like [`command_without`], for other machines: the program is named without its folder.
fn portable_command(dropped: &[&str]) -> String {
    let program = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let name = shell_word(&from_os(program.file_name().unwrap_or_default()));
    std::iter::once(name).chain(command_without(dropped).into_iter().skip(1)).collect::<Vec<_>>().join(" ")
}

/// Returns the words of this process's command line, quoted for a shell, without these options and their values.
pub(super) fn command_without(options: &[&str]) -> Vec<String> {
    let mut args = std::env::args_os().map(|word| from_os(&word));
    let mut words = Vec::new();
    while let Some(word) = args.next() {
        if options.contains(&word.as_str()) {
            args.next();
        } else if word.split_once('=').is_none_or(|(name, _)| !options.contains(&name)) {
            words.push(shell_word(&word));
        }
        // Arguments after -- belong to the program of --bin.
        if word == "--" {
            words.extend(args.by_ref().map(|word| shell_word(&word)));
        }
    }
    words
}
