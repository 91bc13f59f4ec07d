//! The summary of a sweep: prints and exports it, and saves the first failing scenario.
//! `sweep` and `merge` share it.

use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};

use rumormill_engine::base::figure::Figure;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::workload::Verdict;
use rumormill_node::time::Span;
use rumormill_programs::output_files::Format;
use rumormill_search::METRICS;

use super::early_stop::CoveredSeeds;
use super::experiment::{ExportAll, command_for_charts};
use super::load::{self, LoadedScenario, Overrides};
use super::output_paths::{Output, ReservedFile, stored_files};
use super::page::Html;
use super::{
    CliResult, Failure, extend_json, print, print_note, regress, shell_word, shell_words, tested_program,
};
use crate::atomic_file;
use crate::campaign::save;
use crate::picture::sweep::{drawing, page};
use crate::registry::Protocols;
use crate::report::commands::program_path;
use crate::report::terminal::{Terminal, format_rows};
use crate::sweep::brief::BriefOptions;
use crate::sweep::findings::{COST, Findings, LATENCY, LOAD, SaveOutcome};
use crate::sweep::manifest::{Manifest, format_seeds};
use crate::sweep::survey::{First, SweepSummary};
use crate::sweep::vary::{Point, format_unquoted};

/// Figures that the charts always show, if the workload has them.
const CHART_FIGURES: [&str; 8] = [
    LATENCY,
    COST,
    LOAD,
    "time_to_all_p50",
    "time_to_all_max",
    "msgs_per_op",
    "availability",
    "stable_latency_p50",
];

/// Figures that the short report may show besides those of the table.
const SHORT_REPORT_FIGURES: [&str; 2] = [LOAD, "availability"];

/// Options for the output of a summary, and for its exit code.
#[derive(Default, clap::Args)]
pub(super) struct Exports {
    /// Figures to show, such as time_to_all_p999,msgs_per_value. `list --glossary` explains all of them.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', help_heading = super::OUTPUT)]
    pub(super) figures: Vec<String>,
    /// The figures of the short report, if they are fewer than `figures`.
    #[arg(skip)]
    pub(super) main_figures: Option<Vec<String>>,
    /// Print the summary as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    pub(super) json: bool,
    /// Write the summary to FILE, as JSON.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    pub(super) export_json: Option<PathBuf>,
    /// Write a table to FILE as CSV, with a row for each varied setting. Durations are in nanoseconds.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    pub(super) export_csv: Option<PathBuf>,
    /// Write a table to FILE as Markdown, with a row for each varied setting.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    export_markdown: Option<PathBuf>,
    #[command(flatten)]
    pub(super) all: ExportAll,
    #[command(flatten)]
    pub(super) html: Html,
    /// Write the charts of the HTML page to FILE as SVG, for slides and documents.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    pub(super) svg: Option<PathBuf>,
    /// Find the setting with the fewest messages at which 99 % of the values reach all nodes within this
    /// time, such as 400ms, in every run.
    #[arg(long, value_name = "LENGTH", help_heading = super::OUTPUT)]
    pub(super) within: Option<Span>,
    /// Exit with CODE instead of 1 if a run failed, so that a cluster's scheduler can tell a failed run from
    /// a failed job. With 0, unknown verdicts exit with 0, too.
    #[arg(long, value_name = "CODE", default_value_t = 1, help_heading = super::OUTPUT)]
    fail_exit: u8,
}

impl Exports {
    /// Returns an error if an output would overwrite a `reserved` file, a file in these folders, or another
    /// output.
    pub(super) fn check_output_paths(
        &self,
        reserved: impl IntoIterator<Item = ReservedFile<'static>>,
        folders: &[&Path],
    ) -> Result<(), Failure> {
        let mut reserved: Vec<_> = reserved.into_iter().collect();
        reserved.extend(stored_files("a file of the sweep", folders));
        let outputs = [
            Output::new("--export-json", Format::SweepJson, self.export_json.as_deref()),
            Output::new("--export-csv", Format::Csv, self.export_csv.as_deref()),
            Output::new("--export-markdown", Format::Markdown, self.export_markdown.as_deref()),
            self.html.to_output(),
            Output::new("--svg", Format::Drawing, self.svg.as_deref()),
        ];

        self.all.check_conflicts(&reserved, &outputs)
    }

    pub(super) fn to_exit_code(&self, verdict: Verdict) -> u8 {
        match verdict {
            Verdict::Fail => self.fail_exit,
            Verdict::Unknown if self.fail_exit > 0 => 2,
            Verdict::Unknown | Verdict::Pass => 0,
        }
    }

    /// Returns options that make [`Exports::empty_summary`] collect the figures for charts.
    /// The path in `html` is a dummy.
    pub(super) fn for_charts(within: Option<Span>) -> Exports {
        Exports { html: Html { html: Some(PathBuf::new()) }, within, fail_exit: 1, ..Exports::default() }
    }

    /// Returns an error if `--figures` names a figure that some stored runs lack.
    /// Without `--figures`, such cells just stay empty.
    pub(super) fn check_figures_stored(&self, summary: &SweepSummary, folder: &Path) -> Result<(), Failure> {
        let Some(name) = summary.lacking.as_ref().filter(|_| !self.figures.is_empty()) else { return Ok(()) };
        let text = format!(
            "--figures {name}: the runs in {} were stored without this figure; leave it out, or repeat the runs in another folder",
            folder.display()
        );
        Err(Failure::usage(text))
    }

    /// Returns an empty summary with the figures for the table and the charts.
    /// `folders` hold runs that will be included.
    pub(super) fn empty_summary(
        &self,
        base: &LoadedScenario<'_>,
        point_count: usize,
        folders: &[&Path],
    ) -> Result<SweepSummary, Failure> {
        let columns = load::table_columns(&self.figures, base, folders)?;
        let has_figure =
            |name: &&&str| Figure::find(base.registry_entry.figures.iter().chain(METRICS), name).is_some();

        // `--within` and the comparison of several settings need the latency and the cost, which are among
        // the chart figures.
        let needs_chart_figures = self.html.html.is_some()
            || self.svg.is_some()
            || self.all.export_all.is_some()
            || self.within.is_some()
            || point_count > 1;
        let names: &[&str] = if needs_chart_figures { &CHART_FIGURES } else { &SHORT_REPORT_FIGURES };
        let chart_figures: Vec<String> =
            names.iter().filter(has_figure).map(|name| (*name).to_owned()).collect();
        let chart_columns = load::columns(&chart_figures, base)?;
        Ok(SweepSummary::new(point_count, columns).with_chart_columns(chart_columns))
    }
}

/// A finished sweep: its settings and its results.
pub(super) struct FinishedSweep<'a> {
    /// The scenario with the changes of `--set`, but without those of `--vary`.
    pub(super) base: &'a LoadedScenario<'a>,
    pub(super) manifest: &'a Manifest,
    pub(super) points: &'a [Point],
    pub(super) summary: &'a SweepSummary,
    /// The file or name of the scenario; `None` if the sweep was read from a folder.
    pub(super) file: Option<&'a str>,
}

impl FinishedSweep<'_> {
    /// Returns the findings of the sweep. `saved` is the saved scenario of the first failure.
    pub(super) fn findings(&self, saved: Option<SaveOutcome>, within: Option<Span>) -> Findings<'_> {
        let FinishedSweep { base, manifest, points, summary, file } = self;
        let command = file.map_or(String::new(), |file| {
            // Skip `FILE --seed N`, because the seed differs from run to run.
            let words = [&[file.to_owned()], &base.arguments[3..]].concat();
            base.run_command(&shell_words(&words))
        });

        Findings {
            scenario: &base.scenario,
            manifest,
            points,
            survey: summary,
            kept: saved,
            within,
            command,
            repeat: String::new(),
        }
    }

    /// Returns the command that runs these seeds at one point. `None` if the sweep was read from a folder.
    fn format_sweep_command(
        &self,
        point: &Point,
        seeds: &Range<u64>,
        within: Option<Span>,
    ) -> Option<String> {
        let mut words = vec![self.file?.to_owned(), "--seeds".to_owned(), format_seeds(seeds)];
        // Skip `FILE --seed N`.
        words.extend_from_slice(&self.base.arguments[3..]);
        for (key, value) in &point.0 {
            // `--within` is only checked for varied settings.
            let option = if within.is_some() { "--vary" } else { "--set" };
            let is_duration = serde_json::from_str::<Span>(&value.0).is_ok();
            let value = if is_duration { format_unquoted(value) } else { value.0.clone() };
            words.extend([option.to_owned(), format!("{key}={value}")]);
        }

        words.extend(within.into_iter().flat_map(|limit| ["--within".to_owned(), limit.to_string()]));
        let program = tested_program::program_arguments(self.base);
        Some(format!("{} sweep {} {program}", program_path(), shell_words(&words)).trim_end().to_owned())
    }
}

/// Loads the scenario with one combination of the varied settings. Errors name `--vary` instead of `--set`.
pub(super) fn load_point<'a>(
    protocols: &'a Protocols,
    document: &Document,
    point: &Point,
) -> Result<LoadedScenario<'a>, Failure> {
    let overrides = Overrides { set: point.assignments(), ..Overrides::default() };
    load::load_varied(protocols, document.clone(), &overrides).map_err(|mut failure| {
        for assignment in &overrides.set {
            failure.text =
                failure.text.replace(&format!("--set {assignment}"), &format!("--vary {assignment}"));
        }
        failure
    })
}

/// Prints and exports the summary of a sweep, and saves its first failing scenario.
/// `covered` is `None` if this command has run no sweep.
pub(super) fn print_summary(
    protocols: &Protocols,
    exports: &Exports,
    sweep: &FinishedSweep<'_>,
    covered: Option<&CoveredSeeds>,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let summary = sweep.summary;
    let saved = summary.first.as_ref().map(|first| match save_first_failure(protocols, sweep, first) {
        Ok(path) => {
            let path = path.display().to_string();
            let replay = sweep.base.run_command(&shell_word(&path));
            SaveOutcome::Saved { path, replay }
        }
        Err(failure) => SaveOutcome::Unsaved { why: failure.text },
    });

    // `--within` limits the time in which values spread, so it does not apply to workloads without such
    // values.
    let has_latency = Figure::find(sweep.base.registry_entry.figures, LATENCY).is_some();
    if exports.within.is_some() && !has_latency {
        let name = &sweep.base.scenario.workload.name;
        print_note(&format!(
            "--within is ignored: the workload {name} has no values that spread; bound one of its figures in `expect` instead"
        ));
    }

    let mut closing_rows = Vec::new();
    // Among varied settings, failures are expected, and are no bugs to fix.
    if let Some(SaveOutcome::Saved { path, .. }) = saved.as_ref().filter(|_| sweep.manifest.vary.is_empty()) {
        closing_rows
            .push(regress::pointer_row(Path::new(path), &tested_program::program_arguments(sweep.base)));
    }

    let stop_rows = covered.map_or_default(CoveredSeeds::to_rows);
    closing_rows.extend_from_slice(&stop_rows);
    let shortened = covered.and_then(CoveredSeeds::shortened);
    let repeat = covered.map_or_default(|_| command_for_charts(shortened));
    let findings = Findings { repeat, ..sweep.findings(saved, exports.within.filter(|_| has_latency)) };
    let svg = || drawing(&findings).file(960, &findings.scenario.name);
    let json = || match covered.filter(|covered| covered.stop.is_some()) {
        Some(covered) => extend_json(&findings.json(), &covered.to_json()),
        None => findings.json(),
    };

    let text = if exports.json {
        json()
    } else if terminal.is_verbose() {
        findings.text() + &format_rows(terminal, &stop_rows)
    } else {
        let figures = exports.main_figures.as_ref().unwrap_or(&exports.figures);
        let sweep_command = |point: &Point, seeds| sweep.format_sweep_command(point, &seeds, findings.within);
        findings.brief(&BriefOptions {
            terminal,
            figures,
            sweep_command: &sweep_command,
            closing_rows: &closing_rows,
        })
    };

    print(out, &text)?;
    let print_paths = |lines: String| print(out, if exports.json { "" } else { &lines });

    // All exports are tried before the first error is returned.
    let exported = [
        export(exports.export_json.as_deref(), "--export-json", &json),
        export(exports.export_csv.as_deref(), "--export-csv", &|| findings.csv()),
        export(exports.export_markdown.as_deref(), "--export-markdown", &|| findings.markdown()),
        export(exports.html.html.as_deref(), "--html", &|| page(&findings)),
        export(exports.svg.as_deref(), "--svg", &svg),
        exports.all.write(shortened, &|| [findings.csv(), svg(), page(&findings)]).and_then(print_paths),
    ];

    exported.into_iter().collect::<Result<(), Failure>>()?;
    Ok(exports.to_exit_code(summary.verdicts().verdict()))
}

/// Writes `text` to `path`, if one is given.
/// `option` is the flag that gave the path, such as "--svg", for the error message.
pub(super) fn export(path: Option<&Path>, option: &str, text: &dyn Fn() -> String) -> Result<(), Failure> {
    let Some(path) = path else { return Ok(()) };
    let context = format!("{}: cannot be written; choose another {option} FILE", path.display());
    atomic_file::write(path, text().as_bytes()).map_err(|error| Failure::io(&context, &error))
}

/// Saves the first failing scenario with all random choices written out, and with the digest of its run.
fn save_first_failure(
    protocols: &Protocols,
    sweep: &FinishedSweep<'_>,
    first: &First,
) -> Result<PathBuf, Failure> {
    let loaded = load_point(protocols, &sweep.base.document, &sweep.points[first.point])?;
    let protocol = loaded.protocol();

    // The program is not part of the scenario document.
    // `merge` has no `--bin` to supply it, so fall back to the base scenario.
    let with_program =
        if loaded.scenario.program.is_some() { &loaded.scenario } else { &sweep.base.scenario };
    let program = with_program.program.clone();
    let traits = with_program.traits;
    let mut scenario = Scenario { seed: first.seed, program, traits, ..loaded.scenario.clone() };
    tested_program::check_requests_drawable(sweep.base, protocol, &scenario)?;
    if let Some(system) = &mut scenario.system {
        system.failure = Some(first.fingerprint.clone());
    }

    scenario.expect.pin_failure(first.digest.clone());
    scenario.expect.engine = match sweep.manifest.engines.as_slice() {
        [engine] => Some(*engine),
        _ => None,
    };

    let program = loaded.subject().to_saved_program().or_else(|| tested_program::program_of(sweep.base));
    // A sweep keeps no steps.
    let has_faults = scenario.nemesis.is_some() || !scenario.faults.is_empty();
    let must_repeat = has_faults && loaded.subject().program.is_some();
    let summary = must_repeat.then(|| protocol.run_without_digest(&scenario));
    Ok(save::save_failure_of_program(protocol, &scenario, summary.as_ref(), program.as_ref())?.path)
}
