//! Selection of the figures shown for many runs, and their distribution over the runs.
//!
//! The defaults are the figures with a bound in `expect`, then the workload's headline figures, then the
//! general headline figures.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::table::{Cell, Table};
use crate::base::figure::{Figure, Metric, NEVER, Prominence, Unit, key};
use crate::run::{METRICS, Summary};
use crate::scenario::Scenario;
use crate::scenario::document::nearest;
use crate::scenario::expect::valid_bounds;

/// Number of figures shown by default for a workload without headline figures.
const FALLBACK_COLUMNS: usize = 3;

/// A figure (a named metric) that is a column in the table of a sweep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// Name, as used in `expect`.
    pub name: String,
    /// Unit of the values.
    pub unit: Unit,
}

impl Column {
    /// Returns the key used in JSON. For durations it ends with `_ns`.
    pub fn key(&self) -> String {
        key(&self.name, self.unit)
    }

    /// Returns the column heading: the name, with "(ms)" for durations.
    pub fn heading(&self) -> String {
        match self.unit {
            Unit::Span => format!("{} (ms)", self.name),
            Unit::Count | Unit::Gain | Unit::Number | Unit::Share | Unit::Within => self.name.clone(),
        }
    }

    rumormill_core::former_name!(head => heading(self: &Self) -> String);

    /// Formats a value of this figure for a table cell.
    /// Durations are converted from nanoseconds to milliseconds.
    pub fn format_value(&self, value: f64) -> String {
        match self.unit {
            _ if value.is_infinite() => NEVER.to_owned(),
            Unit::Span => format!("{:.1}", value / 1e6),
            Unit::Share | Unit::Within => format!("{value:.4}"),
            Unit::Count | Unit::Gain | Unit::Number if value.fract() == 0.0 => format!("{value}"),
            Unit::Count | Unit::Gain | Unit::Number => format!("{value:.2}"),
        }
    }

    rumormill_core::former_name!(told => format_value(self: &Self, value: f64) -> String);

    /// Returns the value of this figure in one run, if the run has one.
    pub fn value_in(&self, summary: &Summary) -> Option<f64> {
        summary.metric(&self.name).and_then(Metric::as_f64)
    }

    rumormill_core::former_name!(of => value_in(self: &Self, summary: &Summary) -> Option<f64>);
}

/// Returns the columns with the given names, or the default columns if no name is given.
///
/// # Errors
/// Reports the first unknown name, with the most similar known name and a list of all names.
pub fn columns(
    requested: &[String],
    scenario: &Scenario,
    workload: &[Figure],
) -> Result<Vec<Column>, String> {
    if requested.is_empty() {
        return Ok(default_columns(scenario, workload));
    }

    let mut columns = Vec::new();
    for name in requested {
        // Also accept the JSON key of a duration, which is its name followed by `_ns`.
        let column = find_column(workload, name).or_else(|| find_column(workload, name.strip_suffix("_ns")?));
        columns.push(column.ok_or_else(|| describe_unknown_figure(workload, name))?);
    }
    Ok(columns)
}

/// Looks a figure up by name, among the figures of the workload and the general ones.
fn find_column(workload: &[Figure], name: &str) -> Option<Column> {
    let figure = Figure::find(workload.iter().chain(METRICS), name)?;
    Some(Column { name: name.to_owned(), unit: figure.unit })
}

fn describe_unknown_figure(workload: &[Figure], name: &str) -> String {
    let names: Vec<String> = workload.iter().chain(METRICS).map(Figure::display_name).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let hint = nearest(name, &names).map_or(String::new(), |similar| format!("; did you mean `{similar}`?"));
    format!("there is no figure `{name}`{hint}\n  figures: {}", names.join(", "))
}

/// The default columns of earlier versions.
/// They are shown for stored runs that lack one of today's default columns.
const FORMER_HEADLINES: [&str; 3] = ["spread_to_95", "spread_to_100", "msgs_per_op"];

/// Returns the default columns for which stored runs have values.
/// `keys` are the JSON keys of the figures in these runs.
///
/// Runs of an earlier version may lack a default column.
/// The table then also gets the default columns of that version.
pub fn default_columns_among(
    scenario: &Scenario,
    workload: &[Figure],
    keys: &BTreeSet<String>,
) -> Vec<Column> {
    let mut columns = default_columns(scenario, workload);
    let default_count = columns.len();
    columns.retain(|column| keys.contains(&column.key()));
    if columns.len() < default_count {
        for name in FORMER_HEADLINES {
            columns.extend(find_column(workload, name).filter(|column| keys.contains(&column.key())));
        }
    }
    columns
}

#[doc(hidden)]
pub use default_columns_among as default_columns_of_stored;

/// Returns the figures with a bound in `expect`, then the headline figures, without duplicates.
fn default_columns(scenario: &Scenario, workload: &[Figure]) -> Vec<Column> {
    let mut columns: Vec<Column> = Vec::new();
    let mut add_column = |name: &str| {
        if columns.iter().all(|column| column.name != name) {
            columns.extend(find_column(workload, name));
        }
    };

    for (name, _) in valid_bounds(&scenario.expect.bounds) {
        add_column(name);
    }

    let is_headline = |figure: &Figure| figure.place == Prominence::Headline;
    if !workload.iter().any(is_headline) {
        for figure in workload.iter().filter(|figure| figure.unit != Unit::Within).take(FALLBACK_COLUMNS) {
            add_column(figure.name);
        }
    }

    for figure in workload.iter().chain(METRICS).filter(|figure| is_headline(figure)) {
        add_column(figure.name);
    }
    columns
}

/// Distribution of a figure over many runs.
/// Percentiles use the nearest rank, with the runs sorted from best to worst.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Quantiles {
    /// Number of runs that have this figure. Runs without it are left out.
    pub runs: u64,
    /// Median.
    pub p50: f64,
    /// 95th percentile: 95 % of the runs are at least this good.
    pub p95: f64,
    /// 99th percentile: 99 % of the runs are at least this good.
    pub p99: f64,
    /// Worst value of any run.
    pub worst: f64,
    /// Mean over the runs.
    pub mean: f64,
    /// Sample standard deviation over the runs (divides by n - 1). NaN for a single run.
    pub sd: f64,
}

impl Quantiles {
    /// Computes the distribution of the values of a column. Returns `None` if there are no values.
    pub fn of(column: &Column, values: &[f64]) -> Option<Quantiles> {
        let mut values = values.to_vec();
        values.sort_unstable_by(f64::total_cmp);
        if column.unit.is_lower_worse() {
            values.reverse();
        }

        let percentile = |percent: usize| values[(values.len() * percent).div_ceil(100) - 1];
        let count = values.len() as f64;
        let mean = values.iter().sum::<f64>() / count;
        let squared_deviations: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();

        // If a run has an infinite value, mean and standard deviation are infinite, too.
        let sd = if mean.is_finite() { libm::sqrt(squared_deviations / (count - 1.0)) } else { mean };
        (!values.is_empty()).then(|| Quantiles {
            runs: values.len() as u64,
            p50: percentile(50),
            p95: percentile(95),
            p99: percentile(99),
            worst: percentile(100),
            mean,
            sd,
        })
    }

    /// Returns the quantiles with their names.
    pub fn with_names(&self) -> [(&'static str, f64); 4] {
        [("p50", self.p50), ("p95", self.p95), ("p99", self.p99), ("worst", self.worst)]
    }

    rumormill_core::former_name!(named => with_names(self: &Self) -> [(&'static str, f64); 4]);

    /// Returns the quantiles, the mean and the standard deviation with their names, for JSON and CSV.
    pub fn for_programs(&self) -> [(&'static str, f64); 6] {
        let [p50, p95, p99, worst] = self.with_names();
        [p50, p95, p99, worst, ("mean", self.mean), ("sd", self.sd)]
    }
}

/// Converts a distribution to JSON. Infinite values become the string [`NEVER`].
pub fn in_json(quantiles: Option<Quantiles>) -> Value {
    let Some(quantiles) = quantiles else { return Value::Null };
    let mut fields = Map::new();
    fields.insert("runs".to_owned(), quantiles.runs.into());
    for (name, value) in quantiles.for_programs() {
        fields.insert(name.to_owned(), if value.is_infinite() { NEVER.into() } else { value.into() });
    }
    Value::Object(fields)
}

/// Formats a table with one row per figure and one column per quantile.
/// `values[i]` holds the value of `columns[i]` in each run.
pub fn distributions(columns: &[Column], values: &[Vec<f64>], title: &str) -> String {
    let mut rows = Vec::new();
    for (column, values) in columns.iter().zip(values) {
        let Some(quantiles) = Quantiles::of(column, values) else { continue };
        let cells = quantiles.with_names().map(|(_, value)| Cell::number(column.format_value(value)));
        rows.push([Cell::left_aligned(column.heading())].into_iter().chain(cells).collect());
    }

    if rows.is_empty() {
        return String::new();
    }

    let head = [title, "50 %", "95 %", "99 %", "worst"].map(str::to_owned).to_vec();
    Table { head, rows, ..Table::default() }.aligned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::gossip::Gossip;
    use crate::run::{of, read};
    use crate::workload::Workload as _;
    use crate::workload::broadcast::Broadcast;

    fn headings(requested: &[&str], expect: &str) -> Result<Vec<String>, String> {
        let file = format!(
            r#"{{ "name": "x", "nodes": 3, "protocol": {{ "gossip": {{}} }}, "workload": {{ "broadcast": {{}} }}, "expect": {expect} }}"#
        );
        let scenario = read(of::<Gossip>(), "x", &file).unwrap();
        let requested: Vec<String> = requested.iter().map(|name| (*name).to_owned()).collect();
        let columns = columns(&requested, &scenario, Broadcast::METRICS)?;
        Ok(columns.iter().map(Column::heading).collect())
    }

    #[test]
    fn bounded_figures_come_before_headline_figures() {
        let defaults = ["time_to_all_p99 (ms)", "time_to_all_max (ms)", "msgs_per_value"];
        assert_eq!(headings(&[], "{}").unwrap(), defaults);
        let bounded = r#"{ "time_to_all_within_400ms": ">=0.999", "msgs_per_value": "<9" }"#;
        let bounded = headings(&[], bounded).unwrap();
        assert_eq!(bounded[..2], ["msgs_per_value", "time_to_all_within_400ms"]);
        assert_eq!(bounded.len(), 4);
    }

    #[test]
    fn any_figure_can_be_asked_for() {
        assert_eq!(headings(&["rmr", "spread_to_95_ns"], "{}").unwrap(), ["rmr", "spread_to_95 (ms)"]);
        let error = headings(&["rrm"], "{}").unwrap_err();
        assert!(error.starts_with("there is no figure `rrm`; did you mean `rmr`?"), "{error}");
    }

    #[test]
    fn an_infinite_value_is_the_worst() {
        let mut values: Vec<f64> = (1..200).map(|ms| f64::from(ms) * 1e6).collect();
        values.push(f64::INFINITY);
        let column = Column { name: "x".into(), unit: Unit::Span };
        let text = distributions(&[column], &[values], "over 200 runs");
        assert_eq!(
            text,
            "over 200 runs   50 %   95 %   99 %  worst\nx (ms)         100.0  190.0  198.0  never\n"
        );
        assert_eq!(distributions(&[], &[], "x"), "");
    }

    #[test]
    fn for_shares_the_lowest_value_is_the_worst() {
        let values: Vec<f64> = (1..=100).map(|percent| f64::from(percent) / 100.0).collect();
        let quantiles = |unit| {
            let quantiles = Quantiles::of(&Column { name: "x".into(), unit }, &values).unwrap();
            (quantiles.p50, quantiles.p99, quantiles.worst)
        };
        assert_eq!(quantiles(Unit::Within), (0.51, 0.02, 0.01));
        assert_eq!(quantiles(Unit::Number), (0.5, 0.99, 1.0));
    }
}
