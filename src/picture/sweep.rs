//! The HTML page of a sweep: figures against the varied settings, cost against latency, and the kinds of failures.

use std::fmt::Write as _;

use super::charts::over_seeds::{SeedValues, caption, line_chart, strip_chart};
use super::charts::{CostPoint, cost_chart, format_share, heat_map, rates};
use super::page::Page;
use super::run::text_lines;
use super::words::figure_label;
use crate::base::figure::{Metric, Unit};
use crate::base::sort;
use crate::base::text::{capitalized, format_count};
use crate::base::time::Span;
use crate::picture::svg::{Drawing, escaped};
use crate::run::sweep::columns::Column;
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
    let head = findings.header_text();
    let rest = head.split_once("\n\n").map_or("", |(_, rest)| rest);
    let mut body = header("", &findings.answer(), &conditions(findings), &findings.repeat);
    let cheapest = findings.cheapest();
    if cheapest.len() > 1 && findings.has_choices() {
        _ = writeln!(
            body,
            "<details id=\"cheapest\"><summary>The cheapest setting for each environment</summary>\n<ul>"
        );
        cheapest.iter().for_each(|line| _ = writeln!(body, "<li>{}</li>", escaped(line)));
        body.push_str("</ul>\n</details>\n");
    }
    charts(findings, Selection::All).iter().for_each(|chart| body.push_str(&section(chart)));
    _ = write!(body, "<section>\n<h2>The runs</h2>\n<pre>{}</pre>\n</section>\n", text_lines(rest));
    add_failure_kinds(&mut body, findings);
    add_table(&mut body, findings);
    _ = writeln!(body, "<p class=\"quiet\">Made by rumormill {}.</p>", env!("CARGO_PKG_VERSION"));
    Page { title: name, body, data: Vec::new(), scripts: &[include_str!("charts.js")], style: "" }.html()
}

/// Returns the main charts as one drawing, for a slide.
pub fn drawing(findings: &Findings<'_>) -> Drawing {
    stack_charts(
        &findings.answer(),
        &conditions(findings),
        &charts(findings, Selection::Main),
        &findings.repeat,
    )
}

/// Returns the conditions under which the runs were made, in a phrase.
fn conditions(findings: &Findings<'_>) -> String {
    let scenario = findings.scenario;
    let varies = |key: &str| findings.manifest.vary.iter().any(|vary| vary.key == key);
    let mut parts = vec![scenario.name.clone()];
    if !varies("nodes") {
        parts.push(format_count(scenario.nodes.into(), "node"));
    }
    if !varies("protocol") {
        parts.push(scenario.protocol_or_program().to_owned());
    }
    let loss = scenario.network.loss.as_f64();
    if loss > 0.0 && !varies("network.loss") {
        parts.push(format!("{} of the messages lost", format_share(loss)));
    }
    match scenario.faults.len() {
        0 if scenario.nemesis.is_none() => parts.push("no faults".to_owned()),
        0 => parts.push("random faults".to_owned()),
        count => parts.push(format_count(count as u64, "fault")),
    }
    parts.push(format_count(findings.survey.runs(), "run"));
    parts.join(", ")
}

/// Places charts below each other, each with its title and description, under a sentence that sums them up.
pub(super) fn stack_charts(sentence: &str, conditions: &str, charts: &[Chart], repeat: &str) -> Drawing {
    let mut stack = Drawing::default();
    stack.paragraph("large", sentence, 100);
    stack.paragraph("quiet", conditions, 150);
    stack.add_space(14);
    for Chart { title, caption, drawing } in charts {
        let top = stack.height();
        stack.text(0, top + 16, crate::picture::svg::Anchor::Start, "strong", title);
        stack.paragraph("quiet", caption, 150);
        stack.add_space(8);
        stack.append(drawing);
        stack.add_space(16);
    }
    if !repeat.is_empty() {
        stack.paragraph("quiet", &format!("Repeat: {repeat}"), 140);
    }
    stack
}

/// Returns the top of a page. Its heading is the first sentence of the answer, after `badge`, which is HTML.
pub(super) fn header(badge: &str, answer: &str, conditions: &str, repeat: &str) -> String {
    let (first, rest) = answer.split_at(answer.find(". ").map_or(answer.len(), |index| index + 1));
    let [first, rest, conditions] = [first, rest.trim_start(), conditions].map(escaped);
    let mut html =
        format!("<header>\n<h1>{badge}{first}</h1>\n<p>{rest}</p>\n<p class=\"quiet\">{conditions}</p>\n");
    if !repeat.is_empty() {
        _ = writeln!(html, "<p class=\"quiet\">Repeat: <code id=\"repeat\">{}</code></p>", escaped(repeat));
    }
    html + "</header>\n"
}

/// Returns the title of the chart of a figure: its meaning and its name.
pub(super) fn figure_title(column: &Column) -> String {
    match figure_label(&column.name) {
        plain if *plain == column.name => plain.into_owned(),
        words => format!("{} ({})", capitalized(&words), column.name),
    }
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

/// The figures that get a chart.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection {
    /// The figures in the table of the sweep.
    Main,
    All,
}

fn charts(findings: &Findings<'_>, selection: Selection) -> Vec<Chart> {
    let survey = findings.survey;
    let mut charts: Vec<Chart> = tradeoff_chart(findings).into_iter().collect();
    if survey.failures() > 0 && findings.points.len() > 1 {
        let rows = findings.points.iter().zip(&survey.points);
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
    // Figures with the same value in all runs come last, and only if the table has them.
    let mut constant = Vec::new();
    for (index, column) in survey.all_columns().enumerate() {
        let mut values = survey.points.iter().flat_map(|row| &row.values[index]);
        let Some(first) = values.next() else { continue };
        let (is_in_table, varies) = (index < survey.columns.len(), values.any(|value| value != first));
        if varies && (is_in_table || selection == Selection::All) {
            charts.extend(heat_map_chart(findings, column, index));
            charts.push(seeds_chart(findings, column, index));
        } else if is_in_table {
            constant.push(
                heat_map_chart(findings, column, index)
                    .unwrap_or_else(|| seeds_chart(findings, column, index)),
            );
        }
    }
    charts.extend(constant);
    charts
}

/// Returns the chart of cost against latency.
fn tradeoff_chart(findings: &Findings<'_>) -> Option<Chart> {
    // Several environments have no single cheapest setting.
    let has_one_environment =
        |first: &&Point| findings.points.iter().all(|point| point.environment() == first.environment());
    let best = findings
        .points
        .first()
        .filter(has_one_environment)
        .and_then(|point| findings.best(&point.environment()))
        .map(|(index, _)| index);
    let find_column =
        |name| findings.survey.all_columns().enumerate().find(|(_, column)| column.name == name);
    let (costs, latency) = (find_column(COST)?, find_column(LATENCY)?);
    let choice = |(index, (point, row)): (usize, (&Point, &Row))| {
        let [cost, latency] = [costs, latency].map(|(index, column)| {
            SeedValues::new(capitalized(&figure_label(&column.name)), column, &row.values[index])
        });
        let (is_good, is_cheapest) = (findings.meets_requirements(row), best == Some(index));
        Some(CostPoint { name: point.short(), cost: cost?, latency: latency?, is_good, is_cheapest })
    };
    let choices: Vec<CostPoint> =
        findings.points.iter().zip(&findings.survey.points).enumerate().filter_map(choice).collect();
    let error_bars = match choices.iter().any(|choice| choice.latency.interval.is_some()) {
        true => "Error bars there show the 95 % confidence intervals of the medians.",
        false => "Error bars need 6 seeds.",
    };
    (choices.len() > 1 && findings.has_choices()).then(|| Chart {
        title: "Cost and latency".to_owned(),
        caption: format!(
            "Each mark is a setting: the lower, the faster; the further left, the cheaper. Its height is the time of the worst run, and a \
             thin line goes down to the median run. {error_bars} Nothing is both cheaper and faster than the settings on the thick line. \
             \u{2715}: a run failed or exceeded the limit."
        ),
        drawing: cost_chart(costs.1, latency.1, &choices, findings.within),
    })
}

/// Returns the chart of a figure over the seeds: a line if one number is varied, or else a row for each setting.
fn seeds_chart(findings: &Findings<'_>, column: &Column, index: usize) -> Chart {
    let (rows, title) = (&findings.survey.points, figure_title(column));
    if let [axis] = findings.manifest.vary.as_slice()
        && axis.values.len() > 2
        && axis.values.iter().all(|value| parse_number(value).is_some())
    {
        let point = |(value, row): (&Raw, &Row)| {
            parse_number(value).zip(SeedValues::new(format_unquoted(value), column, &row.values[index]))
        };
        let mut points: Vec<_> = axis.values.iter().zip(rows).filter_map(point).collect();
        sort::by(&mut points, |a, b| a.0.total_cmp(&b.0));
        let (numbers, settings): (Vec<_>, Vec<_>) = points.into_iter().unzip();
        return Chart {
            title,
            caption: caption(&settings),
            drawing: line_chart(column, &axis.key, &numbers, &settings),
        };
    }
    let setting = |(point, row): (&Point, &Row)| {
        let name = if point.0.is_empty() { format_count(row.runs, "run") } else { point.short() };
        SeedValues::new(name, column, &row.values[index])
    };
    let settings: Vec<_> =
        findings.points.iter().zip(rows).filter_map(setting).take(MAX_CHART_ROWS).collect();
    let mut caption = caption(&settings);
    if settings.len() < rows.len() {
        _ = write!(caption, " {} of {} settings are shown.", settings.len(), rows.len());
    }
    Chart { title, caption, drawing: strip_chart(column, &settings) }
}

/// Returns the heat map of a figure, if two settings are varied and their values fit.
fn heat_map_chart(findings: &Findings<'_>, column: &Column, index: usize) -> Option<Chart> {
    let [down, across] = findings.manifest.vary.as_slice() else { return None };
    if across.values.len() > 20 || down.values.len() > 40 {
        return None;
    }
    let bound = valid_bounds(&findings.scenario.expect.bounds)
        .find(|(name, _)| *name == column.name)
        .map(|(_, bound)| bound);
    let misses_bound =
        |value: f64| bound.is_some_and(|bound| !bound.is_satisfied_by(to_metric(column, value)));
    let cell = |(point, row): (&Point, &Row)| SeedValues::new(point.short(), column, &row.values[index]);
    let cells: Vec<_> = findings.points.iter().zip(&findings.survey.points).map(cell).collect();
    let mut caption = "The median run, and below it the worst run. The darker, the worse. The bars have one scale, and go from the lowest \
                       to the highest run."
        .to_owned();
    if cells.iter().flatten().any(|cell| cell.interval.is_some()) {
        caption += " Their thick part is the 95 % confidence interval of the median.";
    }
    if bound.is_some() {
        caption += " \u{2715}: the worst run misses the limit of the scenario.";
    }
    let names = [across, down].map(|axis| axis.values.iter().map(label).collect::<Vec<_>>());
    let drawing = heat_map(column, [&across.key, &down.key], [&names[0], &names[1]], &cells, misses_bound);
    Some(Chart { title: format!("{}: overview", figure_title(column)), caption, drawing })
}

/// Returns a value of a figure in its own unit.
fn to_metric(column: &Column, value: f64) -> Metric {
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
