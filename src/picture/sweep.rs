//! The HTML page of a sweep: figures against the varied settings, cost against latency, and the kinds of failures.

use std::fmt::Write as _;

use super::charts::{
    CostPoint, RangeRow, cost_chart, distribution, format_share, heat_map, line_chart, ranges, rates,
};
use super::page::Page;
use super::run::text_lines;
use super::words::figure_label;
use crate::base::figure::{Metric, Unit};
use crate::base::text::{capitalized, counted};
use crate::base::time::Span;
use crate::picture::svg::{Drawing, escaped};
use crate::run::sweep::columns::{Column, Quantiles};
use crate::run::sweep::findings::{COST, Findings, LATENCY};
use crate::run::sweep::survey::Row;
use crate::run::sweep::vary::{Point, format_unquoted, label};
use crate::scenario::document::Raw;
use crate::scenario::expect::valid_bounds;

/// A chart with its title and a description.
#[derive(Debug)]
pub(super) struct Chart {
    pub(super) title: String,
    pub(super) caption: String,
    pub(super) drawing: Drawing,
}

/// Maximum number of combinations of varied settings that get a row of their own in a chart.
const MAX_CHART_ROWS: usize = 60;

/// Returns the page as HTML.
pub fn page(findings: &Findings<'_>) -> String {
    let name = &findings.scenario.name;
    let head = findings.head();
    let (first, rest) = head.split_once("\n\n").unwrap_or(("", &head));
    let first = first.split_once("  ").map_or(first, |(_, first)| first);
    let first = first.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut body = format!(
        "<header>\n<h1>{}</h1>\n<p class=\"answer\">{}</p>\n<p class=\"quiet\">{}</p>\n",
        escaped(name),
        escaped(&findings.answer()),
        escaped(&format!("{first}. Conditions: {}", conditions(findings)))
    );
    let cheapest = findings.cheapest();
    if cheapest.len() > 1 {
        _ = writeln!(body, "<p id=\"cheapest\"><b>Cheapest</b></p>\n<ul>");
        cheapest.iter().for_each(|line| _ = writeln!(body, "<li>{}</li>", escaped(line)));
        body.push_str("</ul>\n");
    }
    body.push_str("</header>\n");
    charts(findings, false).iter().for_each(|chart| body.push_str(&section(chart)));
    _ = write!(body, "<section>\n<h2>The runs</h2>\n<pre>{}</pre>\n</section>\n", text_lines(rest));
    add_failure_kinds(&mut body, findings);
    add_table(&mut body, findings);
    _ = writeln!(body, "<p class=\"quiet\">Made by rumormill {}.</p>", env!("CARGO_PKG_VERSION"));
    Page { title: name, body, data: Vec::new(), scripts: &[include_str!("charts.js")], style: "" }.html()
}

/// Returns a drawing of the charts for a slide: without the figures that only the page adds, and without those that the first chart shows.
pub fn drawing(findings: &Findings<'_>) -> Drawing {
    stacked(&findings.answer(), &conditions(findings), &charts(findings, true))
}

/// Returns the conditions under which the runs were made, in a phrase.
fn conditions(findings: &Findings<'_>) -> String {
    let scenario = findings.scenario;
    let varies = |key: &str| findings.manifest.vary.iter().any(|vary| vary.key == key);
    let mut parts = vec![scenario.name.clone()];
    if !varies("nodes") {
        parts.push(counted(scenario.nodes.into(), "node"));
    }
    if !varies("protocol") {
        parts.push(scenario.nodes_are().to_owned());
    }
    let loss = scenario.network.loss.as_f64();
    if loss > 0.0 && !varies("network.loss") {
        parts.push(format!("{} of the messages lost", format_share(loss)));
    }
    match scenario.faults.len() {
        0 if scenario.nemesis.is_none() => parts.push("no faults".to_owned()),
        0 => parts.push("random faults".to_owned()),
        count => parts.push(counted(count as u64, "fault")),
    }
    parts.push(counted(findings.survey.runs(), "run"));
    parts.join(", ")
}

/// Places charts below each other, each with its title and description, under a sentence that sums them up.
pub(super) fn stacked(sentence: &str, conditions: &str, charts: &[Chart]) -> Drawing {
    let mut stack = Drawing::default();
    stack.paragraph("large", sentence, 100);
    stack.paragraph("quiet", conditions, 150);
    stack.leave(14);
    for Chart { title, caption, drawing } in charts {
        let top = stack.height();
        stack.text(0, top + 16, crate::picture::svg::Anchor::Start, "strong", title);
        stack.paragraph("quiet", caption, 150);
        stack.leave(8);
        stack.append(drawing);
        stack.leave(16);
    }
    stack
}

/// Returns a chart as a section of an HTML page.
pub(super) fn section(chart: &Chart) -> String {
    let Chart { title, caption, drawing } = chart;
    format!(
        "<section class=\"chart\">\n<h2>{}</h2>\n<p class=\"quiet\">{}</p>\n{}<button type=\"button\" class=\"live save\">save as SVG</button>\n</section>\n",
        escaped(title),
        escaped(caption),
        drawing.inline(title)
    )
}

fn charts(findings: &Findings<'_>, for_slide: bool) -> Vec<Chart> {
    let summary = findings.survey;
    let mut charts: Vec<Chart> = tradeoff_chart(findings).into_iter().collect();
    let is_drawn = |name: &str| !charts.is_empty() && [COST, LATENCY].contains(&name);
    let omitted: Vec<bool> = summary
        .all_columns()
        .enumerate()
        .map(|(index, column)| for_slide && (index >= summary.columns.len() || is_drawn(&column.name)))
        .collect();
    if summary.failures() > 0 && findings.points.len() > 1 {
        let rows = findings.points.iter().zip(&summary.points);
        let rows: Vec<_> =
            rows.take(MAX_CHART_ROWS).map(|(point, row)| (point.short(), row.rate())).collect();
        charts.push(Chart {
            title: "Runs that fail".to_owned(),
            caption: match findings.within {
                Some(limit) => format!(
                    "The share of the runs that break a rule of the scenario, with its 95 % confidence interval. The limit of {limit} does not count here."
                ),
                None => "The share of failing runs for each combination of settings, with its 95 % confidence interval.".to_owned(),
            },
            drawing: rates(&rows),
        });
    }
    for (index, column) in summary.all_columns().enumerate().filter(|(index, _)| !omitted[*index]) {
        let quantiles_of = |row: &Row| Quantiles::of(column, &row.values[index]);
        let quantiles: Vec<Option<Quantiles>> = summary.points.iter().map(quantiles_of).collect();
        // Skip figures that were not asked for and have the same value in all runs.
        let mut values = summary.points.iter().flat_map(|row| &row.values[index]);
        let first = values.next().copied();
        let is_informative = index < summary.columns.len() || values.any(|value| Some(*value) != first);
        if is_informative && quantiles.iter().any(Option::is_some) {
            charts.push(figure_chart(findings, column, index, &quantiles));
        }
    }
    charts
}

/// Returns the chart of cost against latency.
fn tradeoff_chart(findings: &Findings<'_>) -> Option<Chart> {
    let best =
        findings.points.first().and_then(|point| findings.best(&point.given())).map(|(index, _)| index);
    let choice = |(index, (point, row)): (usize, (&Point, &Row))| {
        let (cost, latency) = (findings.quantiles(row, COST)?, findings.quantiles(row, LATENCY)?);
        let is_good = findings.is_good(row);
        Some(CostPoint {
            name: point.short(),
            cost: cost.p50,
            median: latency.p50,
            worst: latency.worst,
            is_good,
            is_cheapest: best == Some(index),
        })
    };
    let choices: Vec<CostPoint> =
        findings.points.iter().zip(&findings.survey.points).enumerate().filter_map(choice).collect();
    let column = |name: &str, unit| Column { name: name.to_owned(), unit };
    let (costs, latency) = (column(COST, Unit::Number), column(LATENCY, Unit::Span));
    (choices.len() > 1).then(|| Chart {
        title: "Cost and latency".to_owned(),
        caption: "Each mark is a setting: the lower, the faster; the further left, the cheaper. Its height is the time of the worst run, and a \
                thin line goes down to the median run. Nothing is both cheaper and faster than the settings on the thick line. \u{2715}: a \
                run failed or exceeded the limit."
            .to_owned(),
        drawing: cost_chart(&costs, &latency, &choices, findings.within),
    })
}

/// Returns the chart of a figure. Its type depends on how many settings are varied.
fn figure_chart(
    findings: &Findings<'_>,
    column: &Column,
    index: usize,
    quantiles: &[Option<Quantiles>],
) -> Chart {
    let (points, vary) = (findings.points, &findings.manifest.vary);
    let numbers = || {
        let [axis] = vary.as_slice() else { return None };
        let numbers: Option<Vec<_>> =
            axis.values.iter().map(|value| Some((parse_number(value)?, format_unquoted(value)))).collect();
        numbers.filter(|numbers| numbers.len() > 2)
    };
    let title = match figure_label(&column.name) {
        plain if *plain == column.name => plain.into_owned(),
        words => format!("{} ({})", capitalized(&words), column.name),
    };
    let chart = |caption: &str, drawing| Chart { title: title.clone(), caption: caption.to_owned(), drawing };
    let bound = valid_bounds(&findings.scenario.expect.bounds)
        .find(|(name, _)| *name == column.name)
        .map(|(_, bound)| bound);
    let misses_bound = |value: f64| bound.is_some_and(|bound| !bound.holds(metric(column, value)));
    if let Some(numbers) = numbers() {
        let caption = "Shaded: up to 95 and 99 % of the runs.";
        return chart(caption, line_chart(column, &vary[0].key, &numbers, quantiles));
    }
    match vary.as_slice() {
        [] => chart(
            "The values of all runs, in ascending order.",
            distribution(column, &findings.survey.points[0].values[index]),
        ),
        [down, across] if across.values.len() <= 20 && down.values.len() <= 40 => {
            let names = |values: &[Raw]| values.iter().map(label).collect::<Vec<_>>();
            let mut caption = "The median run, and below it the worst run. The darker, the worse.".to_owned();
            if bound.is_some() {
                caption += " \u{2715}: the worst run misses the limit of the scenario.";
            }
            let keys = [across.key.as_str(), down.key.as_str()];
            let names = [names(&across.values), names(&down.values)];
            chart(&caption, heat_map(column, keys, [&names[0], &names[1]], quantiles, misses_bound))
        }
        _ => {
            let rows = points.iter().zip(quantiles).take(MAX_CHART_ROWS);
            let rows = rows.map(|(point, quantiles)| RangeRow {
                name: point.short(),
                class: "median",
                quantiles: *quantiles,
            });
            // With few runs the 95 and 99 % quantiles are the worst run.
            let has_marks = findings.survey.points.iter().any(|row| row.runs >= 40);
            let marks = if has_marks { "; its marks are the 95 % and 99 % quantiles" } else { "" };
            let caption = &format!("Each line goes from the median run (the dot) to the worst run{marks}.");
            chart(caption, ranges(column, &rows.collect::<Vec<_>>()))
        }
    }
}

/// Returns a value of a figure in its own unit.
fn metric(column: &Column, value: f64) -> Metric {
    match column.unit {
        _ if value.is_infinite() => Metric::Never,
        Unit::Span => Metric::Span(Span::from_nanos(value as u64)),
        Unit::Count | Unit::Gain | Unit::Number | Unit::Share | Unit::Within => Metric::Number(value),
    }
}

/// Parses a value as a number or as a duration in nanoseconds.
fn parse_number(value: &Raw) -> Option<f64> {
    let text = format_unquoted(value);
    text.parse::<f64>().ok().or_else(|| text.parse::<Span>().ok().map(|span| span.as_nanos() as f64))
}

/// Adds a table of the kinds of failures, each with the command that repeats its first run.
fn add_failure_kinds(body: &mut String, findings: &Findings<'_>) {
    let kinds = findings.survey.kinds();
    if kinds.is_empty() {
        return;
    }
    body.push_str("<section>\n<h2>Kinds of failures</h2>\n<div class=\"wide\"><table>\n<thead><tr><th class=\"number\">runs</th><th>kind</th><th>first run</th></tr></thead>\n");
    for (fingerprint, kind) in kinds.iter().take(100) {
        let seed = format!("seed {}", kind.seed);
        let replay = findings.replay(kind.point, kind.seed).unwrap_or_else(|| {
            let settings = findings.points[kind.point].short();
            if settings.is_empty() { seed.clone() } else { format!("{seed}, {settings}") }
        });
        _ = writeln!(
            body,
            "<tr><td class=\"number\">{}</td><td>{}</td><td><code>{}</code></td></tr>",
            kind.count,
            escaped(fingerprint),
            escaped(&replay)
        );
    }
    body.push_str("</table></div>\n</section>\n");
}

/// Adds a table with a row for each combination of the varied settings.
fn add_table(body: &mut String, findings: &Findings<'_>) {
    let table = findings.table();
    body.push_str("<section>\n<h2>All points</h2>\n<div class=\"wide\"><table id=\"points\">\n<thead>");
    let row = |cells: &mut dyn Iterator<Item = String>, tag: &str| {
        let cells: String = cells.map(|cell| format!("<{tag} class=\"number\">{cell}</{tag}>")).collect();
        format!("<tr>{cells}</tr>\n")
    };
    let group_headers = table
        .groups
        .iter()
        .map(|(name, count)| format!("<th class=\"number\" colspan=\"{count}\">{}</th>", escaped(name)));
    _ = writeln!(body, "<tr>{}</tr>", group_headers.collect::<String>());
    body.push_str(&row(&mut table.head.iter().map(|head| escaped(head)), "th"));
    body.push_str("</thead>\n");
    table.cells().for_each(|cells| body.push_str(&row(&mut cells.map(escaped), "td")));
    body.push_str("</table></div>\n</section>\n");
}
