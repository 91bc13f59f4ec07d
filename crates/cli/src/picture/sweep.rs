//! The HTML page of a sweep: figures against the varied settings, cost against latency, and the kinds of
//! failures.

use std::fmt::Write as _;

use rumormill_engine::base::figure::{Metric, Unit};
use rumormill_engine::base::percentage::{format_percentage, parse_percentage};
use rumormill_engine::base::text::capitalized;
use rumormill_engine::scenario::document::{Document, Raw};
use rumormill_engine::scenario::expect::valid_bounds;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::time::Span;

use super::charts::over_seeds::{SeedValues, caption, line_chart, strip_chart};
use super::charts::{CostPoint, cost_chart, heat_map, rate_chart};
use super::page::{Page, prose_html};
use super::run::text_lines;
use super::words::figure_label;
use crate::picture::svg::{Anchor, Drawing, escaped};
use crate::sweep::columns::Column;
use crate::sweep::findings::{COST, Findings, INTERVAL_HEADING, LATENCY, Standing};
use crate::sweep::survey::Row;
use crate::sweep::vary::{Point, format_unquoted, label, last_segment};

/// A drawing with its title and caption.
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
    let header_text = findings.header_text();
    let (_answer, totals) = header_text.split_once("\n\n").unwrap_or_default();
    let answer = findings.name_choices().map_or_default(|choices| choices + " ") + &findings.answer();
    let mut body = header_html("", &answer, &describe_conditions(findings), &findings.repeat);
    let cheapest = findings.cheapest();

    if cheapest.len() > 1 && findings.has_choices() {
        body +=
            "<details id=\"cheapest\"><summary>The cheapest setting for each environment</summary>\n<ul>\n";
        for line in &cheapest {
            _ = writeln!(body, "<li>{}</li>", escaped(line));
        }
        body.push_str("</ul>\n</details>\n");
    }

    let charts = charts(findings, Selection::All);
    body.extend(charts.first().map(section_html));
    add_table(&mut body, findings);
    add_failure_kinds(&mut body, findings);

    if let [_, others @ ..] = charts.as_slice()
        && !others.is_empty()
    {
        let count = format_count(others.len() as u64, "more chart");
        let sections = others.iter().map(section_html);
        _ = writeln!(
            body,
            "<details id=\"charts\"><summary>{count}</summary>\n{}</details>",
            sections.collect::<String>()
        );
    }

    _ = writeln!(body, "<details><summary>The runs</summary>\n<pre>{}</pre>\n</details>", text_lines(totals));
    finish_page(&findings.scenario.name, body)
}

/// Adds the footer to the body of a page with charts, and returns the page as HTML.
pub(super) fn finish_page(title: &str, mut body: String) -> String {
    _ = writeln!(body, "<p class=\"quiet\">Made by rumormill {}.</p>", env!("CARGO_PKG_VERSION"));
    Page { title, body, data: Vec::new(), scripts: &[include_str!("charts.js")], style: "" }.html()
}

/// Returns the main charts as one drawing, for a slide.
pub fn drawing(findings: &Findings<'_>) -> Drawing {
    let charts = charts(findings, Selection::Main);
    stack_charts(&findings.answer(), &describe_conditions(findings), &charts, &findings.repeat)
}

/// Describes the setup of the runs, such as "quickstart, 25 nodes, gossip, no faults, 100 runs".
fn describe_conditions(findings: &Findings<'_>) -> String {
    let scenario = findings.scenario;
    let mut phrases = vec![scenario.name.clone()];
    if !findings.is_varied("nodes") {
        phrases.push(format_count(scenario.nodes.into(), "node"));
    }
    if !findings.is_varied("protocol") {
        phrases.push(scenario.protocol_or_program().to_owned());
    }

    phrases.extend(describe_fixed_settings(findings));
    let loss = scenario.network.loss.as_f64();
    if loss > 0.0 && is_fixed(findings, "network.loss") {
        phrases.push(format!("{} of the messages lost", format_percentage(loss)));
    }

    match scenario.faults.len() {
        0 if scenario.nemesis.is_none() => phrases.push("no faults".to_owned()),
        0 => phrases.push("random faults".to_owned()),
        count if scenario.nemesis.is_some() => {
            phrases.push(format!("{} and random ones", format_count(count as u64, "fault")))
        }
        count => phrases.push(format_count(count as u64, "fault")),
    }

    phrases.push(format_count(findings.survey.runs(), "run"));
    phrases.join(", ")
}

/// Describes the settings of the protocol, the load and the network that the scenario states and the sweep
/// does not vary, such as "latency exponential mean 20ms". The loss is left to the caller.
fn describe_fixed_settings(findings: &Findings<'_>) -> Vec<String> {
    const MAX_SETTING_CHARS: usize = 60;
    let Ok(document) = Document::parse("the sweep", &findings.manifest.scenario.0) else { return Vec::new() };
    let protocol = format!("protocol.{}", findings.scenario.protocol_or_program());
    let workload = format!("workload.{}", findings.scenario.workload.name);

    let mut paths = Vec::new();
    for section in [&protocol, &workload, "network"] {
        if let Some(settings) = document.root().find(section) {
            paths.extend(settings.keys().iter().map(|key| format!("{section}.{key}")));
        }
    }
    paths.extend(["topology", "regions", "edges"].map(str::to_owned));
    paths.retain(|path| path != "network.loss" && is_fixed(findings, path));

    let mut phrases = Vec::new();
    for path in paths {
        let Some(value) = document.root().find(&path) else { continue };
        let value = value.json().replace(['{', '}', '"', ':', ','], "");
        let words: Vec<&str> = value.split_whitespace().collect();
        let phrase = format!("{} {}", last_segment(&path), words.join(" "));
        phrases.push(truncate_chars(&phrase, MAX_SETTING_CHARS).into_owned());
    }
    phrases
}

/// Returns whether the sweep varies neither the key at a dotted path, nor a key above or below it.
fn is_fixed(findings: &Findings<'_>, path: &str) -> bool {
    let mut varied = findings.manifest.vary.iter();
    varied.all(|vary| vary.key.split('.').zip(path.split('.')).any(|(one, other)| one != other))
}

/// Stacks charts in one drawing, below `sentence` and `conditions`.
/// The footer shows `command`, which repeats the runs.
pub(super) fn stack_charts(sentence: &str, conditions: &str, charts: &[Chart], command: &str) -> Drawing {
    let mut stack = Drawing::default();
    stack.paragraph("large", sentence, 100);
    stack.paragraph("quiet", conditions, 150);
    stack.add_space(14);

    for Chart { title, caption, drawing } in charts {
        let top = stack.height();
        stack.text(0, top + 16, Anchor::Start, "strong", title);
        stack.paragraph("quiet", caption, 150);
        stack.add_space(8);
        stack.append(drawing);
        stack.add_space(16);
    }

    if !command.is_empty() {
        stack.paragraph("quiet", &format!("Repeat: {command}"), 140);
    }
    stack
}

/// Returns the top of a page. The heading is the HTML in `badge`, then the first sentence of `answer`.
/// `command` repeats the runs.
pub(super) fn header_html(badge: &str, answer: &str, conditions: &str, command: &str) -> String {
    let (heading, details) = answer.split_at(answer.find(". ").map_or(answer.len(), |index| index + 1));
    let [heading, details, conditions] = [heading, details.trim_start(), conditions].map(prose_html);
    let mut html = format!(
        "<header>\n<h1>{badge}{heading}</h1>\n<p>{details}</p>\n<p class=\"quiet\">{conditions}</p>\n"
    );
    if !command.is_empty() {
        _ = writeln!(html, "<p class=\"quiet\">Repeat: <code id=\"repeat\">{}</code></p>", escaped(command));
    }
    html + "</header>\n"
}

/// Returns the title of a figure's chart: the figure in plain words, then its name in parentheses.
pub(super) fn figure_title(column: &Column) -> String {
    match figure_label(&column.name) {
        label if *label == column.name => label.into_owned(),
        label => format!("{} ({})", capitalized(&label), column.name),
    }
}

/// Returns a chart as a section of an HTML page.
pub(super) fn section_html(chart: &Chart) -> String {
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
        let rows: Vec<_> = rows
            .take(MAX_CHART_ROWS)
            .map(|(point, row)| (point.short_label(), survey.verdicts_of(row).failure_rate()))
            .collect();

        charts.push(Chart {
            title: "Runs that fail".to_owned(),
            caption: match findings.within {
                Some(limit) => format!(
                    "The share of the runs that break a rule of the scenario, with its 95 % confidence interval. The limit of {limit} does not count here."
                ),
                None => "The share of failing runs for each combination of settings, with its 95 % confidence interval.".to_owned(),
            },
            drawing: rate_chart(&rows),
        });
    }

    // A figure with the same value in all runs gets a chart only if it is in the table.
    // Such charts come last.
    let mut constant_charts = Vec::new();
    for (index, column) in survey.all_columns().enumerate() {
        let mut values = survey.points.iter().flat_map(|row| &row.values[index]);
        let Some(first) = values.next() else { continue };
        let is_in_table = index < survey.columns.len();
        let varies = values.any(|value| value != first);

        if varies && (is_in_table || selection == Selection::All) {
            charts.extend(heat_map_chart(findings, column, index));
            charts.push(seeds_chart(findings, column, index));
        } else if is_in_table {
            let heat_map = heat_map_chart(findings, column, index);
            constant_charts.push(heat_map.unwrap_or_else(|| seeds_chart(findings, column, index)));
        }
    }

    charts.extend(constant_charts);
    charts
}

/// Returns the chart of cost against latency.
fn tradeoff_chart(findings: &Findings<'_>) -> Option<Chart> {
    // A cheapest setting is marked only if all points share one environment, such as the same loss and
    // latency.
    let environment = findings.points.first()?.environment();
    let has_one_environment = findings.points.iter().all(|point| point.environment() == environment);
    let best = if has_one_environment { findings.best(&environment) } else { None };
    let find_column =
        |name| findings.survey.all_columns().enumerate().find(|(_, column)| column.name == name);
    let (cost_index, cost_column) = find_column(COST)?;
    let (latency_index, latency_column) = find_column(LATENCY)?;

    let mut choices = Vec::new();
    for (index, (point, row)) in findings.points.iter().zip(&findings.survey.points).enumerate() {
        let values = |column: &Column, index: usize| {
            SeedValues::new(capitalized(&figure_label(&column.name)), column, &row.values[index])
        };
        if let Some(cost) = values(cost_column, cost_index)
            && let Some(latency) = values(latency_column, latency_index)
        {
            let meets_requirements = findings.meets_requirements(row);
            let is_cheapest = best.is_some_and(|(best, _)| best == index);
            let name = point.short_label();
            choices.push(CostPoint { name, cost, latency, meets_requirements, is_cheapest });
        }
    }

    let error_bars = if choices.iter().any(|choice| choice.latency.interval.is_some()) {
        "Error bars there show the 95 % confidence intervals of the medians."
    } else {
        "Error bars need 6 seeds."
    };

    (choices.len() > 1 && findings.has_choices()).then(|| Chart {
        title: "Cost and latency".to_owned(),
        caption: format!(
            "Each mark is a setting: the lower, the faster; the further left, the cheaper. Its height is the time of the worst run, and a \
             thin line goes down to the median run. {error_bars} Nothing is both cheaper and faster than the settings on the thick line. \
             \u{2715}: a run failed or exceeded the limit."
        ),
        drawing: cost_chart(cost_column, latency_column, &choices, findings.within),
    })
}

/// Returns a chart of a figure's values in all runs: a line chart if the sweep varies one numeric setting,
/// otherwise a row for each point.
fn seeds_chart(findings: &Findings<'_>, column: &Column, index: usize) -> Chart {
    let rows = &findings.survey.points;
    let title = figure_title(column);
    if let [axis] = findings.manifest.vary.as_slice()
        && axis.values.len() > 2
        && axis.values.iter().all(|value| parse_number(value).is_some())
    {
        let mut points = Vec::new();
        for (value, row) in axis.values.iter().zip(rows) {
            let values = SeedValues::new(format_unquoted(value), column, &row.values[index]);
            points.extend(parse_number(value).zip(values));
        }

        points.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (numbers, settings): (Vec<_>, Vec<_>) = points.into_iter().unzip();
        let drawing = line_chart(column, &axis.key, &numbers, &settings);
        return Chart { title, caption: caption(&settings), drawing };
    }

    let mut settings = Vec::new();
    for (point, row) in findings.points.iter().zip(rows) {
        if settings.len() < MAX_CHART_ROWS {
            let name = if point.0.is_empty() { format_count(row.runs, "run") } else { point.short_label() };
            settings.extend(SeedValues::new(name, column, &row.values[index]));
        }
    }

    let mut caption = caption(&settings);
    if settings.len() < rows.len() {
        _ = write!(caption, " {} of {} settings are shown.", settings.len(), rows.len());
    }

    Chart { title, caption, drawing: strip_chart(column, &settings) }
}

/// Returns the heat map of a figure.
/// `None` unless exactly two settings are varied, each with few enough values to draw.
fn heat_map_chart(findings: &Findings<'_>, column: &Column, index: usize) -> Option<Chart> {
    let [y_axis, x_axis] = findings.manifest.vary.as_slice() else { return None };
    if x_axis.values.len() > 20 || y_axis.values.len() > 40 {
        return None;
    }

    let mut bounds = valid_bounds(&findings.scenario.expect.bounds);
    let bound = bounds.find(|(name, _)| *name == column.name).map(|(_, bound)| bound);
    let misses_bound =
        |value: f64| bound.is_some_and(|bound| !bound.is_satisfied_by(to_metric(column, value)));
    let cell =
        |(point, row): (&Point, &Row)| SeedValues::new(point.short_label(), column, &row.values[index]);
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

    let names = [x_axis, y_axis].map(|axis| axis.values.iter().map(label).collect::<Vec<_>>());
    let drawing = heat_map(column, [&x_axis.key, &y_axis.key], [&names[0], &names[1]], &cells, &misses_bound);
    Some(Chart { title: format!("{}: overview", figure_title(column)), caption, drawing })
}

/// Converts a value of a column to a [`Metric`], so that it can be checked against a bound.
fn to_metric(column: &Column, value: f64) -> Metric {
    match column.unit {
        _ if value.is_infinite() => Metric::Never,
        Unit::Span => Metric::Span(Span::from_nanos(value as u64)),
        Unit::Count | Unit::Gain | Unit::Number | Unit::Share | Unit::Within => Metric::Number(value),
    }
}

/// Parses a value as a number, a percentage or a duration in nanoseconds.
fn parse_number(value: &Raw) -> Option<f64> {
    let text = format_unquoted(value);
    let number = text.parse().ok().or_else(|| parse_percentage(&text));
    number.or_else(|| text.parse::<Span>().ok().map(|span| span.as_nanos() as f64))
}

/// Adds a table of the kinds of failures, each with the command that repeats its first run.
fn add_failure_kinds(body: &mut String, findings: &Findings<'_>) {
    let kinds = findings.survey.kinds();
    if kinds.is_empty() {
        return;
    }

    body.push_str("<details><summary>Kinds of failures</summary>\n<div class=\"wide\"><table>\n<thead><tr><th class=\"number\">runs</th><th>kind</th><th>first run</th></tr></thead>\n");
    for (fingerprint, kind) in kinds.iter().take(100) {
        let seed = format!("seed {}", kind.seed);
        let replay = findings.replay(kind.point, kind.seed).unwrap_or_else(|| {
            let settings = findings.points[kind.point].short_label();
            if settings.is_empty() { seed } else { format!("{seed}, {settings}") }
        });

        let count = kind.count;
        let fingerprint = escaped(fingerprint);
        let replay = escaped(&replay);
        _ = writeln!(
            body,
            "<tr><td class=\"number\">{count}</td><td>{fingerprint}</td><td><code>{replay}</code></td></tr>"
        );
    }

    body.push_str("</table></div>\n</details>\n");
}

/// Explains the columns of the table of points, and the marks that occur in it.
fn explain_table(findings: &Findings<'_>, standings: &[Standing]) -> String {
    let mut text = "Each figure has its median run (50 %) and its worst run.".to_owned();
    if standings.contains(&Standing::Chosen) {
        text += " →: the chosen setting.";
    }

    if standings.contains(&Standing::RuledOut) {
        let or_late = findings.within.map_or_default(|limit| format!(" or exceeded {limit}"));
        _ = write!(text, " ✕: a run failed{or_late}.");
    }
    text
}

/// Adds a table with a row for each combination of the varied settings.
fn add_table(body: &mut String, findings: &Findings<'_>) {
    // The answer states the bound on the failure rate. The interval of a single row would seem to contradict
    // it, because it has two sides, and does not allow for the choice among several settings.
    let table = findings.table().without_column(INTERVAL_HEADING);
    let standings = findings.list_standings();
    _ = write!(
        body,
        "<section>\n<h2>All points</h2>\n<p class=\"quiet\">{}</p>\n\
         <div class=\"wide tall\"><table id=\"points\">\n<thead><tr><th></th>",
        explain_table(findings, &standings)
    );

    for (name, span) in &table.groups {
        _ = write!(body, "<th class=\"number\" colspan=\"{span}\">{}</th>", escaped(name));
    }

    body.push_str("</tr>\n<tr><th></th>");
    for head in &table.head {
        _ = write!(body, "<th class=\"number\">{}</th>", escaped(head));
    }

    body.push_str("</tr>\n</thead>\n");
    for (cells, standing) in table.cells().zip(standings) {
        body.push_str(match standing {
            Standing::Chosen => "<tr class=\"chosen\"><td>→</td>",
            Standing::RuledOut => "<tr><td class=\"bad\">✕</td>",
            Standing::Open => "<tr><td></td>",
        });
        for cell in cells {
            _ = write!(body, "<td class=\"number\">{}</td>", escaped(cell));
        }
        body.push_str("</tr>\n");
    }

    body.push_str("</table></div>\n</section>\n");
}
