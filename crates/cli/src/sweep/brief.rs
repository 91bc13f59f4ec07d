//! The short report of a sweep: the verdict, one table with the choice marked in it, and the next command.
//!
//! It pools nothing over settings, and leaves out figures that tell nothing.
//! `findings` has the text of `--verbose`.

use std::ops::Range;

use rumormill_engine::base::figure::Unit;
use rumormill_engine::base::text::format_bytes;
use rumormill_engine::scenario::expect::valid_bounds;
use rumormill_engine::sim::ENGINE;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::{format_count, printable};

use super::columns::{Column, Quantiles};
use super::findings::{BYTES_COST, COST, DETECTION, Findings, LATENCY, LOAD, SaveOutcome};
use super::manifest::format_seeds;
use super::survey::Row;
use super::table::{Cell, Table};
use super::vary::{Point, label};
use crate::report::network::{SHARED_GRAPH, describe_estimates};
use crate::report::short::format_figure;
use crate::report::terminal::{self, Screen, Style, Terminal, join_facts};

/// Headline figures that the short table leaves out, because other columns say nearly the same.
const MINOR_FIGURES: [&str; 5] =
    ["time_to_all_max", "all_know_p50", "agreed_after", "attempts", "acknowledged"];
/// Maximum number of figures, unless the user names them.
const MAX_FIGURES: usize = 4;
/// Maximum number of rows in a table with a choice.
/// Other tables are results in themselves, and are not shortened.
const MAX_ROWS: usize = 12;
/// Number of seeds that the report suggests.
/// If all of them pass, less than 1 % of all runs fail (with 95 % confidence).
const SURER_SEED_COUNT: u64 = 300;

/// What the short report needs to know of the command line.
pub(crate) struct BriefOptions<'a> {
    pub(crate) terminal: Terminal,
    /// The figures to show. If it is empty, the report selects them.
    pub(crate) figures: &'a [String],
    /// Returns the command that sweeps these seeds at one point, if it is known.
    pub(crate) sweep_command: &'a dyn Fn(&Point, Range<u64>) -> Option<String>,
    /// The last rows of the report.
    pub(crate) closing_rows: &'a [terminal::Row],
}

impl Findings<'_> {
    /// Returns the short report.
    pub(crate) fn brief(&self, options: &BriefOptions<'_>) -> String {
        let mut screen = Screen::new(options.terminal);
        screen.verdict(self.survey.verdicts().verdict_of(self.total_runs()), &self.format_heading());
        screen.blank();
        let columns = self.select_columns(options.figures);

        match self.survey.points.as_slice() {
            [row] if self.manifest.vary.is_empty() => self.write_distributions(&mut screen, row, &columns),
            _ => {
                self.write_table(&mut screen, &columns, options.terminal);
                screen.blank();
            }
        }

        self.write_warnings(&mut screen);
        if !self.manifest.vary.is_empty() || self.survey.first.is_none() {
            screen.paragraph(2, &self.answer());
        }

        screen.blank();
        self.write_choice(&mut screen, options);
        self.write_first_failure(&mut screen);
        screen.add_rows(options.closing_rows.iter().cloned());
        screen.finish()
    }

    /// Returns the text after the verdict, such as "2 of 12 settings had failed runs · mine · gossip ·
    /// broadcast · 20 seeds each".
    fn format_heading(&self) -> String {
        let Findings { scenario, survey, manifest, points, .. } = self;
        let verdicts = survey.verdicts();
        let seeds = manifest.shard_seeds();
        let failing_points = survey.points.iter().filter(|row| row.failures > 0).count();
        let result = match (manifest.vary.is_empty(), verdicts.verdict()) {
            (true, Verdict::Pass) if verdicts.runs < self.total_runs() => {
                format!("only {} of {} seeds were run", verdicts.runs, self.total_runs())
            }
            (true, Verdict::Pass) => format!("{} of {} seeds", verdicts.runs, self.total_runs()),
            (true, Verdict::Fail | Verdict::Unknown) => verdicts.describe("seeds"),
            (false, Verdict::Fail) => {
                format!("{failing_points} of {} settings had failed runs", points.len())
            }
            (false, Verdict::Pass | Verdict::Unknown) => format_count(points.len() as u64, "setting"),
        };

        let unless_varied = |key: &str, fact: String| if self.is_varied(key) { String::new() } else { fact };
        let seed_count = format_count(seeds.end - seeds.start, "seed");
        join_facts([
            result,
            if manifest.vary.is_empty() { String::new() } else { format!("{seed_count} each") },
            manifest.shard.map_or(String::new(), |shard| format!("shard {shard}: {}", format_seeds(&seeds))),
            scenario.name.clone(),
            unless_varied("protocol", scenario.protocol_or_program().to_owned()),
            unless_varied("nodes", format_count(scenario.nodes.into(), "node")),
        ])
    }

    fn is_bounded(&self, figure: &str) -> bool {
        valid_bounds(&self.scenario.expect.bounds).any(|(name, _)| name == figure)
            || (figure == LATENCY && self.within.is_some())
    }

    /// Returns the columns with these names, or else those that tell something: figures with a bound,
    /// headline figures, and the cost.
    fn select_columns(&self, requested: &[String]) -> Vec<&Column> {
        let all_columns = || self.survey.all_columns();
        let values = |name: &str| {
            let quantiles = self.survey.points.iter().filter_map(|row| self.quantiles(row, name));
            quantiles.map(|quantiles| quantiles.worst).collect::<Vec<_>>()
        };

        if !requested.is_empty() {
            let find =
                |name: &String| all_columns().find(|column| column.name == *name || column.key() == *name);
            return requested.iter().filter_map(find).collect();
        }

        let cost = [COST, LOAD].into_iter().find(|name| !values(name).is_empty());
        // Other workloads only read to observe the nodes.
        let serves_clients = all_columns().any(|column| column.name == "time_to_answer_p99");
        let is_telling = |column: &&Column| {
            let name = column.name.as_str();
            let values = values(&column.name);
            let usual_value = if column.unit == Unit::Share { 1.0 } else { 0.0 };
            let is_headline = self.survey.columns.contains(column) && !MINOR_FIGURES.contains(&name);
            let is_availability = name == "availability" && serves_clients;
            let is_unusual = values.iter().any(|value| *value != usual_value);
            let is_wanted = self.is_bounded(name) || (is_unusual && (is_headline || is_availability));
            is_wanted && !values.is_empty() && Some(name) != cost
        };

        let mut columns: Vec<&Column> = all_columns().filter(is_telling).take(MAX_FIGURES - 1).collect();
        columns.extend(all_columns().find(|column| Some(column.name.as_str()) == cost));
        columns
    }

    /// Writes a row for each figure of a sweep without varied settings.
    fn write_distributions(&self, screen: &mut Screen, row: &Row, columns: &[&Column]) {
        for column in columns {
            let Some(Quantiles { p50, worst, .. }) = self.quantiles(row, &column.name) else { continue };
            let [median, worst] = [p50, worst].map(|value| format_cell(column, value));
            let text = if median == worst {
                median
            } else {
                format!("{median} in the median run, {worst} in the worst")
            };
            screen.row(&figure_title(column), &text);
        }
    }

    fn write_table(&self, screen: &mut Screen, columns: &[&Column], terminal: Terminal) {
        let choices = self.choices();
        let shown = self.select_rows(&choices);
        let mut head = vec![String::new()];
        head.extend(self.key_headings());

        let key_count = head.len();
        head.push("passed".to_owned());
        let mut groups = vec![(String::new(), 1); head.len()];
        for column in columns {
            groups.push((figure_title(column), 1));
            head.push(if self.shows_worst_run(column) { "(worst run)" } else { "(median)" }.to_owned());
        }

        let format_row = |index: &usize| {
            let row = &self.survey.points[*index];
            let verdicts = self.survey.verdicts_of(row);
            let mark = match verdicts.verdict() {
                Verdict::Fail => '✗',
                Verdict::Unknown => '?',
                Verdict::Pass if row.runs > 0 && !self.meets_requirements(row) => '✗',
                Verdict::Pass => ' ',
            };

            let mut cells = vec![if choices.contains(index) { "→" } else { " " }.to_owned()];
            cells.extend(self.points[*index].0.iter().map(|(_, value)| printable(&label(value))));
            cells.push(format!("{}/{} {mark}", verdicts.known() - row.failures, row.runs));
            for column in columns {
                let quantiles = self.quantiles(row, &column.name);
                let value =
                    quantiles.map(|stats| if self.shows_worst_run(column) { stats.worst } else { stats.p50 });
                cells.push(value.map_or("-".to_owned(), |value| format_cell(column, value)));
            }

            cells.into_iter().map(Cell::number).collect()
        };

        let head = head.iter().map(|heading| printable(heading)).collect();
        let table = Table { groups, keys: key_count, head, rows: shown.iter().map(format_row).collect() };
        let text = table.aligned_within(terminal.width);
        let text = text.replace('✗', &terminal.paint(Style::Bad, "✗"));
        screen.verbatim(&text.replace('→', &terminal.paint(Style::Good, "→")));

        let hidden_count = self.points.len() - shown.len();
        if hidden_count > 0 {
            let hidden_rows =
                self.survey.points.iter().enumerate().filter(|(index, _)| !shown.contains(index));
            let passing_count = hidden_rows.filter(|(_, row)| self.meets_requirements(row)).count();
            let hidden = format_count(hidden_count as u64, "more setting");
            screen.paragraph(3, &format!("{hidden}, of which {passing_count} pass (--verbose)"));
        }
    }

    /// Returns whether the table shows a figure's worst run instead of its median.
    /// Bounds and deadlines are about every run.
    fn shows_worst_run(&self, column: &Column) -> bool {
        self.is_bounded(&column.name)
            || column.unit == Unit::Count
            || [LATENCY, DETECTION].contains(&&*column.name)
    }

    /// Returns the indices of the points that the table shows, in its order.
    /// `choices` are the recommended points.
    fn select_rows(&self, choices: &[usize]) -> Vec<usize> {
        let mut indices: Vec<usize> = (0..self.points.len()).collect();
        match (choices, self.criterion()) {
            ([choice], Some(criterion)) if self.environments().len() == 1 => {
                let rank = |index: &usize| {
                    let quantiles = self.quantiles(&self.survey.points[*index], criterion.figure());
                    quantiles.map_or(f64::INFINITY, |quantiles| quantiles.p50)
                };
                indices.sort_by(|a, b| rank(a).total_cmp(&rank(b)));

                // The neighbours of the choice show what a little less or more would do.
                let position = indices.iter().position(|index| index == choice).unwrap_or_default();
                let start = position.saturating_sub(MAX_ROWS / 2).min(indices.len().saturating_sub(MAX_ROWS));
                indices.into_iter().skip(start).take(MAX_ROWS).collect()
            }
            ([_, ..], _) if indices.len() > MAX_ROWS => choices.to_vec(),
            _ => indices,
        }
    }

    fn write_warnings(&self, screen: &mut Screen) {
        let mut warnings = Vec::new();
        if self.survey.warned > 0 {
            let warned = self.survey.warned;
            let runs = self.survey.runs();
            warnings.push(format!("{warned} of {runs} runs have warnings, which `run --seed N` shows"));
        }

        if self.shares_random_graph() {
            warnings.push(SHARED_GRAPH.to_owned());
        }

        warnings.extend(describe_estimates(self.scenario).map(|text| format!("round trips of {text}")));
        if !self.manifest.has_current_engine() {
            let engines = self.manifest.engine_names(" and ");
            warnings.push(format!(
                "engine {engines} made these runs; those of this program (engine {ENGINE}) may differ"
            ));
        }

        for warning in warnings {
            screen.marked_row(Style::Warning, "warning", &warning);
        }
    }

    /// Writes the recommended setting, and the command that tests it with more seeds.
    fn write_choice(&self, screen: &mut Screen, options: &BriefOptions<'_>) {
        let [choice] = self.choices()[..] else { return };
        let point = &self.points[choice];
        let row = &self.survey.points[choice];
        screen.row("choose", &point.short_label());

        let first_seed = self.manifest.seeds.start;
        if row.runs < SURER_SEED_COUNT
            && let Some(command) =
                (options.sweep_command)(point, first_seed..first_seed.saturating_add(SURER_SEED_COUNT))
        {
            screen.command("confirm", &command);
        }
    }

    fn write_first_failure(&self, screen: &mut Screen) {
        let describe = |point: usize, seed: u64| match self.points[point].short_label().as_str() {
            "" => format!("seed {seed}"),
            settings => format!("seed {seed} with {settings}"),
        };
        let Some(first) = &self.survey.first else {
            let Some((point, seed)) = self.first_unknown() else { return };
            screen.row("unknown", &format!("first in {}", describe(point, seed)));
            if let Some(command) = self.replay(point, seed) {
                screen.command("rerun", &command);
            }
            return;
        };

        screen.row("failure", &format!("{}: {}", describe(first.point, first.seed), first.reason));
        let other_kind_count = self.survey.kinds.len() as u64 - 1;
        if other_kind_count > 0 {
            screen
                .row("", &format!("{} of failure (--verbose)", format_count(other_kind_count, "more kind")));
        }

        match &self.kept {
            Some(SaveOutcome::Saved { replay, .. }) => screen.command("rerun", replay),
            Some(SaveOutcome::Unsaved { why }) => {
                screen.row("not saved", why);
                if let Some(command) = self.replay(first.point, first.seed) {
                    screen.command("rerun", &command);
                }
            }
            None => {}
        }
    }
}

/// Returns a heading that needs no glossary, or else the name of the figure.
fn figure_title(column: &Column) -> String {
    if let Some(limit) = column.name.strip_prefix("time_to_all_within_") {
        return format!("on all nodes in {limit}");
    }

    let title = match column.name.as_str() {
        "time_to_all_p50" => "50 % on all nodes",
        LATENCY => "99 % on all nodes",
        "time_to_answer_p99" => "99 % answered",
        COST => "messages/value",
        BYTES_COST => "bytes/value",
        LOAD => "messages/node/s",
        DETECTION => "all know",
        "false_alarms" => "false alarms",
        name => name,
    };
    title.to_owned()
}

/// Formats a value of a figure with its unit.
fn format_cell(column: &Column, value: f64) -> String {
    if column.name == BYTES_COST && value.is_finite() {
        format_bytes(value)
    } else {
        format_figure(column.unit, value)
    }
}
