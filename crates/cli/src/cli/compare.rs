//! `compare`: compares two stored sweeps and says whether the second is worse, or compares protocols with
//! each other.

use std::fmt::Write as _;
use std::io::Write;
use std::path::{Path, PathBuf};

use rumormill_node::base::text::format_count;
use rumormill_programs::output_files::Format;

use super::experiment::{ExportAll, command_for_charts};
use super::output_paths::{Output, stored_files};
use super::page::{Html, write_picture_file};
use super::stored_sweep::StoredSweep;
use super::summary::export;
use super::{CliResult, Failure, load, print};
use crate::picture::compare::{ComparisonPage, drawing, page, sentence};
use crate::registry::Protocols;
use crate::report::terminal::Terminal;
use crate::report::verbose::paragraph;
use crate::sweep::columns::{Column, in_json};
use crate::sweep::compare::{Change, ComparedRuns, Comparison, UnknownRuns};
use crate::sweep::findings::csv_value;
use crate::sweep::table::{Cell, Table};

mod protocols;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// The folder of the first sweep, written by `sweep --out`.
    /// Or a protocol, with settings if needed, such as gossip:fanout=4.
    #[arg(value_name = "BEFORE")]
    first: PathBuf,
    /// The second sweep, or the other protocols.
    #[arg(value_name = "AFTER", required = true, num_args = 1..)]
    others: Vec<PathBuf>,
    #[command(flatten)]
    cluster: protocols::ClusterArgs,
    /// Exit with 1 if a figure got worse by more than PERCENT, and the difference is statistically
    /// significant. New failures exit with 1, too, unless they may be chance.
    #[arg(long, value_name = "PERCENT", default_value_t = 0.0, value_parser = load::parse_percent)]
    worse_than: f64,
    /// Figures to compare (default: the standard figures of the workload, and the figures that the scenario
    /// has bounds for).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', help_heading = super::OUTPUT)]
    figures: Vec<String>,
    /// Write a table to FILE as CSV, with a row for each figure of two sweeps, or for each protocol.
    /// Durations are in nanoseconds.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    export_csv: Option<PathBuf>,
    #[command(flatten)]
    all: ExportAll,
    #[command(flatten)]
    html: Html,
    /// Write the charts of the HTML page to FILE as SVG.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    svg: Option<PathBuf>,
    /// Print the comparison as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
}

const EXAMPLES: &str = "\
Examples:
  rumormill sweep my.json --seeds 0..200 --out before
  (change the node)
  rumormill sweep my.json --seeds 0..200 --out after
  rumormill compare before after --worse-than 5 --html comparison.html

  rumormill compare gossip:fanout=4 plumtree relay --nodes 200 --loss 0.02
  rumormill compare gossip flood plumtree push-pull gossipsub --size 10kB

Runs are compared in pairs with the same seed, since these have the same network.

Exit codes: 0 BETTER or NOT WORSE; 1 WORSE, or MIXED (a figure got worse and
another one better); 2 UNKNOWN (too few seeds, or unknown verdicts). For
protocols: 1 if a run failed, 2 if a verdict is unknown.";

/// Maximum number of changes that are all listed.
/// If there are more, only the statistically significant ones are listed.
const MAX_CHANGE_ROWS: usize = 20;
/// Format version of the output of `--json`.
const FORMAT: u32 = 1;

pub(super) fn compare(
    protocols: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let mut operands = vec![args.first.as_path()];
    operands.extend(args.others.iter().map(PathBuf::as_path));
    let outputs = [
        Output::new("--export-csv", Format::Csv, args.export_csv.as_deref()),
        args.html.to_output(),
        Output::new("--svg", Format::Drawing, args.svg.as_deref()),
    ];
    args.all.check_conflicts(&stored_files("a file of the sweep", &operands), &outputs)?;
    if let Some(contenders) = protocols::parse_contenders(protocols, &operands) {
        return protocols::compare(protocols, args, &contenders?, terminal, out);
    }

    let [first, second] = operands[..] else {
        let text = "write the folders of two sweeps, or the names of protocols; `list` shows them";
        return Err(Failure::usage(text));
    };

    args.cluster.note_unused("the runs of sweeps are compared as they are stored");
    compare_sweeps(protocols, args, [first, second], out)
}

fn compare_sweeps(protocols: &Protocols, args: &Args, folders: [&Path; 2], out: &mut dyn Write) -> CliResult {
    let [before, after] = folders.map(|folder| StoredSweep::open(protocols, folder));
    let before = before?;
    let after = after?;
    let columns = load::stored_columns(&args.figures, &after.base, &folders)?;

    // Runs are paired by seed and by the label of their varied settings. If each sweep has only one
    // combination of settings, the label is left empty, so that the runs are paired even if these settings
    // differ.
    let is_single_point = before.points.len() == 1 && after.points.len() == 1;
    let read_runs = |sweep: &StoredSweep<'_>| {
        let mut runs = ComparedRuns::default();
        sweep.for_each_run(&mut |point, run| {
            let label = (!is_single_point).then(|| sweep.points[point].in_normal_form().short_label());
            runs.add(&label.unwrap_or_default(), run, &columns);
        })?;
        Ok::<_, Failure>(runs)
    };

    let earlier_runs = read_runs(&before)?;
    let later_runs = read_runs(&after)?;
    let comparison = Comparison::new(&earlier_runs, &later_runs, &columns);
    let unknown = later_runs.count_unknown(&earlier_runs);
    let names = [&*folders[0].to_string_lossy(), &*folders[1].to_string_lossy()];
    if comparison.pairs == 0 {
        let names = names.join(" and ");
        let text =
            format!("{names} have no runs with the same seed and settings, so nothing can be compared");
        return Err(Failure::usage(text));
    }

    let columns = &columns;
    let comparison = &comparison;
    let is_repair = comparison.mended > 0 && !earlier_runs.has_pass();
    let report = ComparisonReport {
        names,
        columns,
        comparison,
        unknown,
        is_repair,
        tolerance_percent: args.worse_than,
    };

    let text = report.to_text();
    print(out, &if args.json { report.to_json() } else { text.clone() })?;
    let is_worse = report.is_worse();
    let word = report.verdict();
    let repeat = &command_for_charts(None);
    let compared = ComparisonPage { names, columns, comparison, text: &text, word, is_worse, repeat };
    let svg = || drawing(&compared).file(960, "comparison");
    if let Some(path) = &args.html.html {
        write_picture_file(path, "--html", &page(&compared))?;
    }
    if let Some(path) = &args.svg {
        write_picture_file(path, "--svg", &svg())?;
    }

    export(args.export_csv.as_deref(), "--export-csv", &|| report.to_csv())?;
    let export_note = args.all.write(None, &|| [report.to_csv(), svg(), page(&compared)])?;
    print(out, if args.json { "" } else { &export_note })?;
    Ok(if report.is_unknown() { 2 } else { u8::from(is_worse) })
}

/// A comparison of two sweeps, with the names of the sweeps and the figures for the report.
struct ComparisonReport<'a> {
    names: [&'a str; 2],
    columns: &'a [Column],
    comparison: &'a Comparison,
    unknown: UnknownRuns,
    /// Whether only the second sweep has runs that pass.
    /// The costs of the first are then no standard, so mere doubt about them decides nothing.
    is_repair: bool,
    /// By how many percent a figure may get worse before the verdict is WORSE: the option `--worse-than`.
    tolerance_percent: f64,
}

/// How a figure changed.
#[derive(Clone, Copy, PartialEq)]
enum Trend {
    Same,
    /// The difference is not statistically significant.
    Unclear,
    Better,
    /// Worse, but within the tolerance.
    Allowed,
    Worse,
}

impl Trend {
    fn label(self) -> &'static str {
        match self {
            Trend::Same => "same",
            Trend::Unclear => "unclear",
            Trend::Better => "better",
            Trend::Allowed => "allowed",
            Trend::Worse => "WORSE",
        }
    }
}

impl ComparisonReport<'_> {
    fn trend(&self, change: &Change) -> Trend {
        let percent_worse = 100.0 * change.worse_by(&self.columns[change.column]);
        match self.comparison.is_significant(change) {
            false if change.better + change.worse == 0 => Trend::Same,
            false => Trend::Unclear,
            true if change.worse <= change.better => Trend::Better,
            true if percent_worse > self.tolerance_percent => Trend::Worse,
            true => Trend::Allowed,
        }
    }

    fn has_trend(&self, trend: Trend) -> bool {
        self.comparison.changes.iter().any(|change| self.trend(change) == trend)
    }

    fn is_worse(&self) -> bool {
        self.comparison.fails_more() || self.has_trend(Trend::Worse)
    }

    /// Returns how many seeds would tell whether the figures got worse, or `None` if there are enough.
    fn seeds_needed(&self) -> Option<u64> {
        let needed = self.comparison.changes.iter().filter_map(|change| {
            let column = &self.columns[change.column];
            let exceeds_tolerance = 100.0 * change.worse_by(column) > self.tolerance_percent;
            exceeds_tolerance.then(|| self.comparison.seeds_needed(change, column))?
        });
        // One figure that is significantly worse decides the comparison.
        needed.min()
    }

    /// Returns whether runs of the second sweep prove nothing, although those of the first did, or whether
    /// all of them prove nothing.
    fn lacks_verdicts(&self) -> bool {
        self.unknown.new > 0 || self.unknown.all == self.comparison.pairs
    }

    /// Returns whether the second sweep is not shown to be worse, but may well be.
    fn is_unknown(&self) -> bool {
        !self.is_worse() && (self.lacks_verdicts() || (self.seeds_needed().is_some() && !self.is_repair))
    }

    /// Returns the result in one sentence.
    fn conclusion(&self) -> String {
        let [before, after] = self.names;
        match self.seeds_needed() {
            _ if !self.is_unknown() => sentence(self.names, self.columns, self.comparison),
            Some(seeds) => format!(
                "There are too few runs to tell whether \"{after}\" is worse than \"{before}\": run {seeds} seeds or more."
            ),
            None => format!("Runs of \"{after}\" prove nothing, so it may be worse than \"{before}\"."),
        }
    }

    /// Returns the overall result.
    /// If significantly more runs fail, it is WORSE even if some figures got better.
    fn verdict(&self) -> &'static str {
        match (self.is_worse(), self.has_trend(Trend::Better)) {
            (true, true) if !self.comparison.fails_more() => "MIXED",
            (true, _) => "WORSE",
            (false, _) if self.is_unknown() => "UNKNOWN",
            (false, true) if !self.has_trend(Trend::Allowed) => "BETTER",
            (false, _) => "NOT WORSE",
        }
    }

    fn to_text(&self) -> String {
        let ComparisonReport { names: [before, after], comparison, .. } = self;
        let verdict = self.verdict();
        let pairs = format_count(comparison.pairs, "pair");
        let indent = verdict.len() + 2;
        let header = [
            format!("{verdict}  {}", self.conclusion()),
            format!("{:indent$}{before} and {after}: {pairs} of runs with the same seed", ""),
        ];
        let mut text = header.map(|line| paragraph(&line, indent)).concat() + "\n";
        self.write_failures(&mut text);
        self.write_table(&mut text);

        let min_pairs = comparison.min_pairs();
        text += "\nbetter, worse: number of pairs in which the figure got better or worse.\nunclear: the difference may be chance.";
        let has_allowed = self.has_trend(Trend::Allowed);
        text += if has_allowed { "\nallowed: worse, but by no more than --worse-than.\n" } else { "\n" };
        if comparison.pairs < u64::from(min_pairs) && !self.is_unknown() {
            _ = writeln!(text, "There are too few pairs for a clear result: run {min_pairs} seeds or more.");
        }
        text
    }

    /// Writes how many runs newly fail in the second sweep, and how many no longer fail.
    fn write_failures(&self, text: &mut String) {
        let comparison = self.comparison;
        let fixed_count = comparison.mended;
        for (point, count, seed) in &comparison.broken {
            let settings = if point.is_empty() { String::new() } else { format!(" with {point}") };
            let runs = if *count == 1 { "1 run fails" } else { &format!("{count} runs fail") };
            let line =
                format!("  - {runs}{settings} that did not fail before; the first of them has seed {seed}");
            *text += &paragraph(&line, 4);
        }

        if fixed_count > 0 {
            let runs = if fixed_count == 1 { "1 run does" } else { &format!("{fixed_count} runs do") };
            _ = writeln!(text, "  + {runs} not fail any more");
        }

        if !comparison.broken.is_empty() && !comparison.fails_more() {
            text.push_str("  = the new failures may be chance\n");
        }

        let UnknownRuns { all, new } = self.unknown;
        if all > 0 {
            _ = writeln!(text, "  ? {} with an unknown verdict, {new} of them new", format_count(all, "run"));
        }
        if !comparison.broken.is_empty() || fixed_count > 0 || all > 0 {
            text.push('\n');
        }
    }

    fn write_table(&self, text: &mut String) {
        let comparison = self.comparison;
        let has_points = comparison.changes.iter().any(|change| !change.point.is_empty());
        let to_row = |change| self.to_row(change, has_points);
        let titles = ["at", "median of", "before", "after", "change", "better", "worse", ""];
        let head = titles.into_iter().skip(usize::from(!has_points)).map(str::to_owned).collect();
        let is_listed = |change: &&Change| {
            comparison.changes.len() <= MAX_CHANGE_ROWS || comparison.is_significant(change)
        };
        let rows: Vec<Vec<Cell>> = comparison.changes.iter().filter(is_listed).map(to_row).collect();
        let hidden = comparison.changes.len() - rows.len();
        *text += &Table { head, rows, keys: 1 + usize::from(has_points), ..Table::default() }.aligned();
        if hidden > 0 {
            _ = writeln!(text, "and {hidden} more figures without a clear change");
        }
    }

    fn to_row(&self, change: &Change, has_points: bool) -> Vec<Cell> {
        let column = &self.columns[change.column];
        let before = change.before.p50;
        let after = change.after.p50;
        let percent = 100.0 * (after - before) / before;
        let percent = if percent.is_finite() { format!("{percent:+.1} %") } else { "-".to_owned() };
        let mut cells: Vec<_> =
            has_points.then(|| Cell::left_aligned(change.point.clone())).into_iter().collect();
        cells.push(Cell::left_aligned(column.heading()));
        cells.extend([column.format_value(before), column.format_value(after), percent].map(Cell::number));
        cells.extend([change.better, change.worse].map(|pairs| Cell::number(pairs.to_string())));
        cells.push(Cell::left_aligned(self.trend(change).label().to_owned()));
        cells
    }

    /// Returns a CSV table with a row for each figure and each combination of varied settings.
    fn to_csv(&self) -> String {
        let mut head =
            ["at", "figure", "pairs", "better", "worse", "chance", "result"].map(str::to_owned).to_vec();
        for sweep in ["before", "after"] {
            head.extend(["p50", "p95", "p99", "worst", "mean", "sd"].map(|name| format!("{name}_{sweep}")));
        }

        let to_row = |change: &Change| {
            let mut cells = vec![change.point.clone(), self.columns[change.column].key()];
            cells.extend([change.before.runs, change.better, change.worse].map(|count| count.to_string()));
            cells.extend([change.chance.to_string(), self.trend(change).label().to_lowercase()]);
            for sweep in [change.before, change.after] {
                cells.extend(sweep.for_programs().map(|(_, value)| csv_value(value)));
            }
            cells.into_iter().map(Cell::left_aligned).collect()
        };

        Table { head, rows: self.comparison.changes.iter().map(to_row).collect(), ..Table::default() }.csv()
    }

    fn to_json(&self) -> String {
        let ComparisonReport { names: [before, after], columns, comparison, .. } = self;
        let change_to_json = |change: &Change| {
            let worse_by = change.worse_by(&columns[change.column]);
            serde_json::json!({
                "at": change.point, "figure": columns[change.column].key(),
                "before": in_json(Some(change.before)),
                "after": in_json(Some(change.after)),
                "better": change.better, "worse": change.worse, "chance": change.chance,
                "beyond_chance": comparison.is_significant(change),
                "worse_by": worse_by.is_finite().then_some(worse_by),
            })
        };

        let failure_to_json = |(point, count, seed): &(String, u64, u64)| serde_json::json!({ "at": point, "runs": count, "first_seed": seed });
        let json = serde_json::json!({
            "format": FORMAT,
            "version": env!("CARGO_PKG_VERSION"),
            "before": before,
            "after": after,
            "pairs": comparison.pairs,
            "worse": self.is_worse(),
            "unknown": self.is_unknown(),
            "seeds_needed": self.seeds_needed().filter(|_| self.is_unknown()),
            "unknown_runs": self.unknown.all,
            "broken": comparison.broken.iter().map(failure_to_json).collect::<Vec<_>>(),
            "mended": comparison.mended,
            "changes": comparison.changes.iter().map(change_to_json).collect::<Vec<_>>(),
        });
        format!("{json:#}\n")
    }
}
