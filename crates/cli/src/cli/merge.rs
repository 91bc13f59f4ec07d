//! `merge`: combines the shards of a sweep, a hunt or an exploration, and prints the summary.

use std::io::Write;
use std::path::{Path, PathBuf};

use super::ci::{CiArgs, Suite};
use super::explore::{Shards, merge_shards};
use super::hunt::add_cases;
use super::stored_sweep::{load_stored_scenario, stored_points};
use super::summary::{self, Exports, FinishedSweep};
use super::tested_program::note_unused;
use super::{CliResult, Failure, print};
use crate::campaign::stored_hunt;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::short::format_hunt;
use crate::report::terminal::Terminal;
use crate::sweep::folder::FolderError;
use crate::sweep::merge::{MergeError, Merged, merge as merge_parts, read_parts};
use crate::sweep::run_line::RunLine;

const EXAMPLES: &str = "\
Example:
  rumormill merge part-1 part-2 --out whole";

const JUNIT_HELP: &str =
    "Write the results of a hunt to FILE as JUnit XML, with a test case for each saved failure";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_arg("junit", |arg| arg.help(JUNIT_HELP)))]
pub(super) struct Args {
    /// Folders of all shards, in any order.
    #[arg(value_name = "DIR", required = true)]
    parts: Vec<PathBuf>,
    /// Folder for the merged result.
    #[arg(long, value_name = "DIR", help_heading = super::OUTPUT)]
    out: PathBuf,
    #[command(flatten)]
    exports: Exports,
    #[command(flatten)]
    ci: CiArgs,
}

pub(super) fn merge(
    protocols: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    if args.parts.iter().any(|folder| stored_hunt::is_stored_hunt(folder)) {
        return args.ci.report("merge", &[], |suite| merge_hunts(args, suite, terminal, out));
    }

    note_unused(&[("--junit", args.ci.junit.is_some())], "only hunts are merged into test cases");
    let folders: Vec<&Path> = args.parts.iter().chain([&args.out]).map(PathBuf::as_path).collect();
    args.exports.check_output_paths(None, &folders)?;
    let (manifest, parts) = read_parts(&args.parts).map_err(|error| match error {
        MergeError::Folder(error @ FolderError::Io { .. }) => error.into(),
        error => Failure::usage(error),
    })?;
    let points = stored_points(&args.parts[0], &manifest)?;
    let base = load_stored_scenario(protocols, &args.parts[0], &manifest)??;
    if manifest.explore.is_some() {
        let shards = Shards { manifest: &manifest, parts: &parts, target: &args.out };
        return merge_shards(&shards, &base, args.exports.json, &args.exports.html, terminal, out);
    }

    let mut summary = args.exports.empty_summary(&base, points.len(), &folders[..args.parts.len()])?;
    let interrupt = Interrupt::install()?;
    let on_run = |point, record: &RunLine| summary.add(point, record);
    let merged = merge_parts(&manifest, &parts, &points, &args.out, interrupt.flag(), on_run);
    if let Merged::Stopped(runs) = merged? {
        let out = args.out.display();
        let text =
            format!("interrupted: {runs} runs are merged in {out}; the same command continues after them");
        return Err(Failure::interrupted(text));
    }

    args.exports.check_figures_stored(&summary, &args.out)?;
    let sweep =
        FinishedSweep { base: &base, manifest: &manifest, points: &points, summary: &summary, file: None };
    summary::print_summary(protocols, &args.exports, &sweep, None, terminal, out)
}

fn merge_hunts(args: &Args, suite: &mut Suite, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let Exports { export_json, export_csv, svg, html, .. } = &args.exports;
    let outputs = [
        ("--export-json", export_json),
        ("--export-csv", export_csv),
        ("--svg", svg),
        ("--html", &html.html),
    ];

    note_unused(&outputs.map(|(name, path)| (name, path.is_some())), "a hunt has no figures");

    let whole = stored_hunt::merge(&args.parts, &args.out)?;
    add_cases(&whole, suite);
    let text =
        if args.exports.json { whole.to_json() } else { format_hunt(&whole, "", terminal, "", Vec::new()) };
    print(out, &text)?;
    Ok(args.exports.to_exit_code(whole.verdict()))
}
