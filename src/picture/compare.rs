//! The HTML page that compares two sweeps: each figure before and after, next to each other.

use std::fmt::Write as _;

use super::charts::{RangeRow, ranges};
use super::page::Page;
use super::run::text_lines;
use super::sweep::{Chart, section, stacked};
use super::words::figure_label;
use crate::base::sort;
use crate::base::text::counted;
use crate::picture::svg::{Drawing, escaped};
use crate::run::sweep::columns::Column;
use crate::run::sweep::compare::Comparison;

/// Input for the page.
#[derive(Clone, Copy, Debug)]
pub struct Compared<'a> {
    /// Names of the two sweeps: before and after.
    pub names: [&'a str; 2],
    /// The compared figures.
    pub columns: &'a [Column],
    /// Result of the comparison.
    pub comparison: &'a Comparison,
    /// The text that the command prints.
    pub text: &'a str,
    /// The verdict, in one word.
    pub word: &'a str,
    /// Whether something got worse by more than is allowed.
    pub is_worse: bool,
}

/// Maximum number of combinations of varied settings in the chart of a figure.
const MAX_COMPARED_POINTS: usize = 30;

fn charts(input: &Compared<'_>) -> Vec<Chart> {
    let chart = |(index, column): (usize, &Column)| {
        let changes = input.comparison.changes.iter().filter(|change| change.column == index);
        let rows = changes.take(MAX_COMPARED_POINTS).flat_map(|change| {
            let [before, after] = input.names.map(|name| match change.point.as_str() {
                "" => name.to_owned(),
                point => format!("{point}: {name}"),
            });
            [
                RangeRow { name: before, class: "before", quantiles: Some(change.before) },
                RangeRow { name: after, class: "median", quantiles: Some(change.after) },
            ]
        });
        let rows: Vec<RangeRow> = rows.collect();
        (!rows.is_empty()).then(|| Chart {
            title: column.name.clone(),
            caption: format!(
                "Grey: {}; blue: {}. Each line goes from the median run (the dot) to the worst run; its marks are the 95 % and 99 % \
                 quantiles.",
                input.names[0], input.names[1]
            ),
            drawing: ranges(column, &rows),
        })
    };
    input.columns.iter().enumerate().filter_map(chart).collect()
}

/// Returns the page as HTML.
pub fn page(input: &Compared<'_>) -> String {
    let [before, after] = input.names;
    let (word, class) = (input.word, if input.is_worse { "fail" } else { "pass" });
    let title = format!("{before} and {after}");
    let (_, rest) = input.text.split_once("\n\n").unwrap_or_default();
    let mut body = format!(
        "<header>\n<h1><span class=\"verdict {class}\">{word}</span> {}</h1>\n<p class=\"answer\">{}</p>\n<pre>{}</pre>\n</header>\n",
        escaped(&title),
        escaped(&sentence(input)),
        text_lines(rest)
    );
    charts(input).iter().for_each(|chart| body.push_str(&section(chart)));
    _ = writeln!(body, "<p class=\"quiet\">Made by rumormill {}.</p>", env!("CARGO_PKG_VERSION"));
    Page { title: &title, body, data: Vec::new(), scripts: &[include_str!("charts.js")], style: "" }.html()
}

/// Returns all charts in one drawing.
pub fn drawing(input: &Compared<'_>) -> Drawing {
    stacked(&sentence(input), "", &charts(input))
}

/// Returns one sentence that says what changed.
fn sentence(input: &Compared<'_>) -> String {
    let Compared { names: [before, after], columns, comparison, .. } = input;
    let pairs = counted(comparison.pairs, "pair");
    let mut significant: Vec<(f64, String)> = comparison
        .changes
        .iter()
        .filter(|change| comparison.is_beyond_chance(change))
        .filter_map(|change| {
            let percent = 100.0 * (change.after.p50 - change.before.p50) / change.before.p50;
            let point = if change.point.is_empty() { String::new() } else { format!(" at {}", change.point) };
            let label = figure_label(&columns[change.column].name);
            percent.is_finite().then(|| (percent.abs(), format!("{label}{point} {percent:+.0} %")))
        })
        .collect();
    sort::by(&mut significant, |a, b| b.0.total_cmp(&a.0));
    let largest: Vec<&str> = significant.iter().take(3).map(|(_, text)| text.as_str()).collect();
    match (comparison.fails_more(), largest.as_slice()) {
        (true, _) => {
            format!(
                "The runs of \u{201c}{after}\u{201d} fail more often than those of \u{201c}{before}\u{201d}, in {pairs} with the same seed."
            )
        }
        (false, []) => format!(
            "\u{201c}{after}\u{201d} and \u{201c}{before}\u{201d} differ by no more than chance, in {pairs} of runs with the same seed."
        ),
        (false, largest) => {
            format!(
                "\u{201c}{after}\u{201d} compared with \u{201c}{before}\u{201d}: {}, in {pairs} of runs with the same seed.",
                largest.join("; ")
            )
        }
    }
}
