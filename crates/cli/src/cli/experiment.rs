//! Reproducing an experiment: the command line that repeats it, and the option `--export-all`.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rumormill_node::base::text::file_names::from_os;
use rumormill_node::time::Span;
use rumormill_programs::output_files::Format;

use super::output_paths::{Output, ReservedFile, check_conflicts};
use super::summary::export;
use super::{Failure, shell_word};
use crate::report::commands::to_public_option;
use crate::subject::Subject;
use crate::sweep::manifest::format_seeds;

const EXPORT_ALL: &str = "--export-all";
/// The options that a command with a range of seeds in their place no longer needs.
const SEED_OPTIONS: [&str; 5] = ["--seeds", "--seed", "--test-count", "--for", FAIL_FAST];
/// The only option without a value that is ever removed from a command.
const FAIL_FAST: &str = "--fail-fast";
const FILE_NAMES: [&str; 4] = ["table.csv", "plot.svg", "page.html", "command.txt"];
const FILE_FORMATS: [Format; 4] = [Format::Csv, Format::Drawing, Format::Page, Format::Command];

/// The option `--export-all`, which `sweep`, `merge` and `compare` share.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct ExportAll {
    /// Write table.csv, plot.svg and page.html to DIR, and command.txt with the command that makes them
    /// again.
    #[arg(long, value_name = "DIR", help_heading = super::OUTPUT)]
    pub(super) export_all: Option<PathBuf>,
}

impl ExportAll {
    /// Returns an error if two outputs, including the files of `--export-all`, have the same path, or if one
    /// is a file that must be kept.
    pub(super) fn check_conflicts(
        &self,
        reserved: &[ReservedFile<'_>],
        outputs: &[Output<'_>],
    ) -> Result<(), Failure> {
        let paths = FILE_NAMES.map(|name| self.export_all.as_ref().map(|folder| folder.join(name)));
        let mut outputs = outputs.to_vec();
        for (path, format) in paths.iter().zip(FILE_FORMATS) {
            outputs.push(Output::new(EXPORT_ALL, format, path.as_deref()));
        }
        check_conflicts(reserved, &outputs)
    }

    /// Writes the files of `--export-all`, if it is given, and returns report lines about them. `render`
    /// returns `[table, plot, page]`. `seeds` are those that were run, if the command has stopped early.
    pub(super) fn write(
        &self,
        seeds: Option<&Range<u64>>,
        render: &dyn Fn() -> [String; 3],
    ) -> Result<String, Failure> {
        let Some(folder) = &self.export_all else { return Ok(String::new()) };
        let name = folder.display();
        std::fs::create_dir_all(folder).map_err(|error| {
            Failure::io(&format!("{name}: cannot be created; choose another {EXPORT_ALL} DIR"), &error)
        })?;

        let command = portable_command_without(&["--jobs"], seeds);
        let script = format!("# rumormill {}\n{command}\n", env!("CARGO_PKG_VERSION"));
        let [table, plot, page] = render();
        for (file, text) in FILE_NAMES.iter().zip([table, plot, page, script]) {
            export(Some(&folder.join(file)), EXPORT_ALL, &|| text.clone())?;
        }

        Ok(format!("\n{:<15} {name}: {}\n{:<15} {command}\n", "written", FILE_NAMES.join(", "), "repeat"))
    }
}

/// Returns the command line that charts quote. It omits `--jobs` and output paths, so that they do not change
/// a chart's bytes. `seeds` are those that were run, if the command has stopped early.
pub(super) fn command_for_charts(seeds: Option<&Range<u64>>) -> String {
    let exports = ["--export-csv", "--export-json", "--export-markdown", EXPORT_ALL];
    portable_command_without(&[["--jobs", "--out", "--html", "--svg"], exports].concat(), seeds)
}

/// Returns this process's command line with these seeds, and without the options that stop it early.
pub(super) fn command_for_seeds(subject: Subject, seeds: &Range<u64>, more_options: &str) -> String {
    let words = command_without(&[&SEED_OPTIONS[..], &["--jobs"]].concat());
    join_for_rerun(subject, words, ["--seeds".to_owned(), format_seeds(seeds) + more_options])
}

/// Like [`command_for_seeds`], for the seeds of one shard or of all. It stores no result.
pub(super) fn command_for_part(subject: Subject, seeds: &Range<u64>) -> String {
    let words = command_without(&[&SEED_OPTIONS[..], &["--jobs", "--shard", "--out"]].concat());
    join_for_rerun(subject, words, ["--seeds".to_owned(), format_seeds(seeds)])
}

/// Returns this process's command line for a further hunt, which begins at `first`.
pub(super) fn command_from_seed(first: u64, duration: Duration) -> String {
    let mut words = command_without(&["--seeds", "--seed", "--for", "--shard", "--out"]);
    let duration = Span::from_millis(duration.as_millis() as u64);
    words.insert(find_dashes(&words), format!("--seed {first} --for {duration}"));
    words.join(" ")
}

/// Returns the command with which Cargo runs this process's command line in an optimised build.
pub(super) fn optimised_command() -> String {
    let program = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let mut words = command_without(&[]);
    words[0] = match program.file_stem() {
        Some(name) if program.parent().is_some_and(|folder| folder.ends_with(Path::new("examples"))) => {
            format!("cargo run --release --example {} --", shell_word(&from_os(name)))
        }
        Some(_) | None => "cargo run --release --".to_owned(),
    };
    words.join(" ")
}

/// Like [`command_without`], but as one string, and with the program's file name instead of its path.
fn portable_command_without(omitted_options: &[&str], seeds: Option<&Range<u64>>) -> String {
    let program = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let name = shell_word(&from_os(program.file_name().unwrap_or_default()));
    let seed_options = if seeds.is_some() { &SEED_OPTIONS[..] } else { &[] };
    let mut words = command_without(&[omitted_options, seed_options].concat());
    let dashes_index = find_dashes(&words);
    words.splice(dashes_index..dashes_index, seeds.map(|seeds| format!("--seeds {}", format_seeds(seeds))));
    words[0] = name;
    words.join(" ")
}

/// Returns the position of `--`, or else the end. The arguments after it belong to the program of `--bin`.
fn find_dashes(words: &[String]) -> usize {
    words.iter().position(|word| word == "--").unwrap_or(words.len())
}

/// Returns the words of this process's command line, quoted for a shell, without these options and their
/// values. It never has `--junit`: a command that a report suggests must not replace the results of the whole
/// test.
pub(super) fn command_without(options: &[&str]) -> Vec<String> {
    let options = [options, &["--junit"]].concat();
    let mut args = std::env::args_os().map(|word| to_public_word(&from_os(&word)));
    let mut words = Vec::new();
    while let Some(word) = args.next() {
        if options.contains(&word.as_str()) {
            if word != FAIL_FAST {
                args.next();
            }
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

/// Returns a word of the command line without the secret that it sets, if any.
fn to_public_word(word: &str) -> String {
    match word.strip_prefix("--env=") {
        Some(option) => format!("--env={}", to_public_option(option)),
        None => to_public_option(word).to_owned(),
    }
}

/// Returns this process's command line for a single seed.
/// `other_options` are further options that it then must not have.
pub(super) fn command_for_seed(subject: Subject, other_options: &[&str], seed: u64) -> String {
    let words = command_without(&[&SEED_OPTIONS[..], &["--jobs"], other_options].concat());
    join_for_rerun(subject, words, ["--seed".to_owned(), seed.to_string()])
}

/// Adds an option to a command, and the date if it depends on the day.
/// It removes `--verbose`, so that JSON reports and pages do not depend on that option.
fn join_for_rerun(subject: Subject, mut words: Vec<String>, option: [String; 2]) -> String {
    let dashes_index = find_dashes(&words);
    let mut added = option.to_vec();
    if let Some(date) = subject.implied_date()
        && !words[..dashes_index].iter().any(|word| word.contains("start_date="))
    {
        added.extend(["--start-date".to_owned(), date.to_string()]);
    }

    words.splice(dashes_index..dashes_index, added);
    let is_verbose = |index: usize, word: &str| index < dashes_index && matches!(word, "--verbose" | "-v");
    let kept = words.iter().enumerate().filter(|(index, word)| !is_verbose(*index, word));
    kept.map(|(_, word)| word.as_str()).collect::<Vec<_>>().join(" ")
}
