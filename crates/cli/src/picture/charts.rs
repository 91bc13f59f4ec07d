//! Charts of figures over many runs: distributions, dependence on a varied setting, cost against latency, and
//! failure rates.
//!
//! The functions take names and numbers, and do not know the sweep that these come from.

use std::fmt::Write as _;

use rumormill_engine::base::figure::{NEVER, Unit};
use rumormill_node::time::Span;

use super::scale::Scale;
use super::words::{figure_label, format_duration};
use crate::numbers::trim_decimal_zeros;
use crate::picture::svg::{Anchor, Drawing, WIDTH, polyline};
use crate::results::seed_stats::Rate;
use crate::sweep::columns::{Column, Quantiles};
use crate::sweep::vary::last_segment;

pub(super) mod over_seeds;

use over_seeds::SeedValues;

/// Height of line charts, in pixels.
const HEIGHT: u32 = 280;
/// Left edge of the plotting area, on a scale where the drawing is [`WIDTH`] wide.
const LEFT: u32 = 700;
/// Right edge of the plotting area, on the same scale as [`LEFT`].
const RIGHT: u32 = 9_750;
/// Left edge of the cells of a heat map, which has names on the left.
const CELLS_LEFT: u32 = 1_450;
/// Height of a row of [`rate_chart`], in pixels.
const ROW_HEIGHT: u32 = 34;
/// Distance from the top of a row to its marks, in pixels. The row's name is above the marks.
const MARK_Y: u32 = 19;

/// Formats a value in the unit of its column, short enough for a label, such as "1.25 ms" or "99.5 %".
pub(super) fn format_value(column: &Column, value: f64) -> String {
    match column.unit {
        _ if value.is_infinite() => NEVER.to_owned(),
        Unit::Span if value == 0.0 => "0".to_owned(),
        Unit::Span => format_duration(value),
        Unit::Share | Unit::Within => format_share(value),
        Unit::Count | Unit::Gain | Unit::Number if value >= 100.0 => format!("{value:.0}"),
        Unit::Count | Unit::Gain | Unit::Number => column.format_value(value),
    }
}

/// Formats a share in percent. Shares near 100 % get more digits, so that they are not rounded to 100 %.
pub(super) fn format_share(share: f64) -> String {
    let percent = 100.0 * share;
    let digits = if share >= 0.999 { 3 } else { 1 };
    let text = format!("{percent:.digits$}");
    if share < 1.0 && text.parse() == Ok(100.0) {
        return "over 99.999 %".to_owned();
    }
    format!("{} %", trim_decimal_zeros(&text))
}

/// Returns the tick marks of an axis for these values. If one is infinite, so is the last mark.
fn list_ticks(scale: &Scale, values: &[f64]) -> Vec<f64> {
    let mut ticks = if values.iter().any(|value| value.is_finite()) { scale.ticks() } else { Vec::new() };
    ticks.extend(values.iter().find(|value| value.is_infinite()));
    ticks
}

/// Returns the position and the label of each tick mark.
fn label_ticks(column: &Column, ticks: &[f64], position: impl Fn(f64) -> u32) -> Vec<(u32, String)> {
    ticks.iter().map(|tick| (position(*tick), format_value(column, *tick))).collect()
}

/// Draws horizontal grid lines with their labels.
fn draw_y_grid(drawing: &mut Drawing, height: u32, marks: Vec<(u32, String)>) {
    let mut lines = String::new();
    for (y, _) in &marks {
        _ = write!(lines, "M0 {y}H{WIDTH}");
    }
    drawing.paths(0, height, &[("grid", &lines)]);
    for (y, name) in marks {
        let baseline = if y < 14 { y + 12 } else { y - 2 };
        drawing.text(0, baseline, Anchor::Start, "tick quiet", &name);
    }
}

/// Returns the chart with `y_title` above it and `x_title` below it. An empty title is left out.
fn with_axes(chart: &Drawing, y_title: &str, x_title: &str) -> Drawing {
    let mut drawing = Drawing::default();
    if !y_title.is_empty() {
        drawing.text(0, 11, Anchor::Start, "title quiet", y_title);
        drawing.add_space(3);
    }

    drawing.append(chart);
    if !x_title.is_empty() {
        let baseline = drawing.height() + 12;
        drawing.text(WIDTH, baseline, Anchor::End, "title quiet", &format!("{x_title} \u{2192}"));
    }
    drawing
}

/// Returns a scale that covers these values: logarithmic if they span a wide range.
fn choose_scale(column: &Column, values: &[f64]) -> Scale {
    let (min, max) = finite_extremes(values);
    match column.unit {
        // Near 100 % small differences count, so the axis begins just below the lowest share.
        Unit::Share | Unit::Within if min > 0.5 => Scale::around([min, 1.0].into_iter()),
        Unit::Share | Unit::Within => Scale::linear(1.0),
        Unit::Count | Unit::Gain | Unit::Number | Unit::Span if min > 0.0 && max > 20.0 * min => {
            Scale::log(min, max)
        }
        Unit::Count | Unit::Gain | Unit::Number | Unit::Span => Scale::linear(max * 1.02),
    }
}

/// Returns the lowest and the highest finite value, or (`f64::MAX`, 0) if there is none.
/// A negative maximum is returned as 0.
fn finite_extremes(values: &[f64]) -> (f64, f64) {
    let finite = values.iter().filter(|value| value.is_finite());
    finite.fold((f64::MAX, 0.0), |(min, max), value| (value.min(min), value.max(max)))
}

fn shorten_label(name: &str) -> String {
    rumormill_node::base::text::truncate_chars(name, 42).into_owned()
}

/// Draws vertical grid lines with their labels below.
fn draw_x_grid(drawing: &mut Drawing, height: u32, marks: Vec<(u32, String)>) {
    let mut lines = String::new();
    for (x, _) in &marks {
        _ = write!(lines, "M{x} 0v{height}");
    }
    drawing.paths(0, height, &[("grid", &lines)]);
    for (x, name) in marks {
        let anchor = if x > 9_600 { Anchor::End } else { Anchor::Middle };
        drawing.text(x, height + 13, anchor, "tick quiet", &name);
    }
}

/// Draws a figure against two varied settings as a heat map. The darker a cell, the worse its median run.
///
/// A cell shows the median, the worst value, and the spread over the seeds.
/// It gets a frame if `misses_limit` holds for its worst value.
pub(super) fn heat_map(
    column: &Column,
    [x_key, y_key]: [&str; 2],
    [x_names, y_names]: [&[String]; 2],
    cells: &[Option<SeedValues>],
    misses_limit: &dyn Fn(f64) -> bool,
) -> Drawing {
    const CELL_HEIGHT: u32 = 52;
    // Shares are shaded by their distance from 100 %, on a logarithmic scale.
    let is_share = matches!(column.unit, Unit::Share | Unit::Within);
    let badness = |value: f64| if is_share { (1.0 - value).max(1e-4) } else { value };
    let mut median_badness = Vec::new();
    let mut extremes = Vec::new();
    for cell in cells.iter().flatten() {
        median_badness.push(badness(cell.quantiles.p50));
        extremes.extend(cell.extremes());
    }

    let (min, max) = finite_extremes(&median_badness);
    let shade_scale = if is_share { Scale::log(1e-4, 1.0) } else { Scale::linear(max) };
    let bar_scale = choose_scale(column, &extremes);
    let width = (RIGHT - CELLS_LEFT) / x_names.len().max(1) as u32;
    let x = |index: usize| CELLS_LEFT + width * index as u32;

    let mut drawing = Drawing::default();
    for (index, name) in x_names.iter().enumerate() {
        drawing.text(x(index) + width / 2, 12, Anchor::Middle, "quiet", &shorten_label(name));
    }

    for (row, name) in y_names.iter().enumerate() {
        let top = 18 + CELL_HEIGHT * row as u32;
        drawing.text(0, top + CELL_HEIGHT / 2 + 4, Anchor::Start, "quiet", &shorten_label(name));
        let mut bars = SpreadBars::default();
        for (index, cell) in cells[row * x_names.len()..][..x_names.len()].iter().enumerate() {
            let Some(cell) = cell else { continue };
            let Quantiles { p50, worst, .. } = cell.quantiles;
            let opacity = match badness(p50).is_finite() {
                true if min == max => 8,
                true => 8 + shade_scale.position(badness(p50), 42),
                false => 60,
            };

            let is_missed = misses_limit(worst);
            let tooltip = cell.tooltip(column) + if is_missed { ", misses the limit" } else { "" };
            let edges = [x(index), x(index + 1) - 20];
            drawing.cell(edges, top, CELL_HEIGHT - 2, opacity, &tooltip);
            if is_missed {
                drawing.band(edges, top + 1, CELL_HEIGHT - 4, "missed", "");
            }

            bars.add(cell, &bar_scale, x(index) + width / 12, width * 5 / 6 - 20);
            if x_names.len() <= 12 {
                let middle = x(index) + width / 2;
                drawing.text(middle, top + 15, Anchor::Middle, "strong bare", &format_value(column, p50));
                let cross = if is_missed { "✕ " } else { "" };
                let worst = format!("{cross}{}", format_value(column, worst));
                drawing.text(middle, top + 29, Anchor::Middle, "bare", &worst);
            }
        }

        let paths = [("faint", &*bars.tracks), ("range", &bars.ranges), ("interval", &bars.intervals)];
        drawing.paths(top + 35, 10, &paths);
    }

    with_axes(&drawing, &format!("{} \u{2193}", last_segment(y_key)), last_segment(x_key))
}

/// The SVG paths of the error bars in one row of a heat map. The bars are 10 pixels high.
#[derive(Default)]
struct SpreadBars {
    /// Background lines that span the whole scale.
    tracks: String,
    /// Lines from the lowest to the highest value of any run.
    ranges: String,
    /// The confidence intervals of the medians.
    intervals: String,
}

impl SpreadBars {
    /// Adds a bar that spans `left..left + width`.
    /// Infinite values, from runs that never finish, are drawn at its right end.
    fn add(&mut self, values: &SeedValues, scale: &Scale, left: u32, width: u32) {
        let x = |value: f64| left + scale.position(value, width);
        _ = write!(self.tracks, "M{left} 5h{width}");
        let [min, max] = values.extremes().map(x);
        _ = write!(self.ranges, "M{min} 0v10m0 -5H{max}m0 -5v10");
        if let Some([low, high]) = values.interval {
            _ = write!(self.intervals, "M{} 5H{}", x(low), x(high));
        }
    }
}

/// A combination of varied settings, with its cost and its latency.
#[derive(Debug)]
pub(super) struct CostPoint {
    pub(super) name: String,
    pub(super) cost: SeedValues,
    pub(super) latency: SeedValues,
    /// Whether no run failed and all runs stayed within the latency limit.
    pub(super) meets_requirements: bool,
    /// Whether this is the cheapest of the points that meet the requirements.
    pub(super) is_cheapest: bool,
}

impl CostPoint {
    /// Returns the position of the mark: the median cost, and the latency of the worst run.
    fn mark(&self) -> (f64, f64) {
        (self.cost.quantiles.p50, self.latency.quantiles.worst)
    }
}

/// Returns the indices of the (cost, latency) pairs on the Pareto front, the cheapest first.
/// Each is faster than all cheaper pairs.
fn pareto_front(points: &[(f64, f64)]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..points.len()).filter(|index| points[*index].1.is_finite()).collect();
    order.sort_by(|a, b| {
        let a = &points[*a];
        let b = &points[*b];
        a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1))
    });

    let mut best_latency = f64::INFINITY;
    order.retain(|index| {
        let is_faster = points[*index].1 < best_latency;
        best_latency = best_latency.min(points[*index].1);
        is_faster
    });
    order
}

/// Draws latency against cost.
/// Each point has a line from its median latency to its worst latency, and error bars for both medians.
pub(super) fn cost_chart(
    cost_column: &Column,
    latency_column: &Column,
    points: &[CostPoint],
    limit: Option<Span>,
) -> Drawing {
    const COST_HEIGHT: u32 = 300;
    /// The line "never" has no room for labels above it.
    const NEVER_Y: u32 = 8;
    let mut times = Vec::new();
    let mut costs = Vec::new();
    for CostPoint { cost, latency, .. } in points {
        times.extend(latency.extremes());
        costs.extend(cost.interval.unwrap_or([cost.quantiles.p50; 2]));
    }

    times.extend(limit.map(|limit| limit.as_nanos() as f64));
    let x_scale = Scale::around(costs.into_iter());
    let y_scale = choose_scale(latency_column, &times);
    // A wide gap keeps "never" from looking like a near miss.
    let gap = if times.iter().all(|time| time.is_finite()) { 40 } else { 110 };
    let y = |value: f64| {
        if value.is_finite() { COST_HEIGHT - 8 - y_scale.position(value, COST_HEIGHT - gap) } else { NEVER_Y }
    };

    let x = |value: f64| LEFT + x_scale.position(value, RIGHT - LEFT - 300);
    let mut drawing = Drawing::default();
    draw_y_grid(&mut drawing, COST_HEIGHT, label_ticks(latency_column, &list_ticks(&y_scale, &times), y));
    draw_x_grid(&mut drawing, COST_HEIGHT, label_ticks(cost_column, &x_scale.ticks(), x));

    if let Some(limit) = limit {
        let y = y(limit.as_nanos() as f64);
        drawing.limit(y);
        drawing.text(WIDTH, y - 3, Anchor::End, "bad", &format!("limit {limit}"));
    }

    let marks: Vec<(f64, f64)> = points.iter().map(CostPoint::mark).collect();
    let positions: Vec<(u32, u32)> = marks.iter().map(|(cost, worst)| (x(*cost), y(*worst))).collect();
    let front = pareto_front(&marks);
    let mut whiskers = String::new();
    let mut error_bars = String::new();
    for (CostPoint { cost, latency, .. }, (mark_x, mark_y)) in points.iter().zip(&positions) {
        let median_y = y(latency.quantiles.p50);
        _ = write!(whiskers, "M{mark_x} {median_y}V{mark_y}");
        if let Some([low, high]) = cost.interval {
            _ = write!(error_bars, "M{} {}v6m0 -3H{}m0 -3v6", x(low), median_y - 3, x(high));
        }
        if let Some([low, high]) = latency.interval {
            _ = write!(error_bars, "M{} {}h50m-25 0V{}m-25 0h50", mark_x - 25, y(low), y(high));
        }
    }

    let front_line = polyline(front.iter().map(|index| positions[*index]));
    drawing.paths(0, COST_HEIGHT, &[("each", &whiskers), ("median", &front_line), ("range", &error_bars)]);
    for (CostPoint { name, cost, latency, meets_requirements, .. }, (x, y)) in points.iter().zip(&positions) {
        let tooltip = format!("{name}. {}. {}.", cost.tooltip(cost_column), latency.tooltip(latency_column));
        if *meets_requirements {
            drawing.dot(*x, *y, "", &tooltip, "")
        } else {
            drawing.cross(*x, *y, &tooltip)
        }
    }

    // Label the cheapest choice first, then the rest of the front, then all others.
    // Labels without room are left out.
    let mut order: Vec<usize> = (0..points.len()).collect();
    order.sort_by_key(|index| (!points[*index].is_cheapest, !front.contains(index)));
    for index in order {
        let CostPoint { name, is_cheapest, .. } = &points[index];
        let (class, prefix) = match is_cheapest {
            true if limit.is_some() => ("name strong", "cheapest that passes in time: "),
            true => ("name strong", "cheapest: "),
            false => ("name", ""),
        };
        let name = format!("{prefix}{}", shorten_label(name));

        // No mark lies below and to the left of the front, so the labels of the front go there.
        let (x, y) = positions[index];
        if front.contains(&index) && x > 3_000 {
            drawing.text(x - 130, y + 15, Anchor::End, class, &name)
        } else if y == NEVER_Y {
            drawing.text(x + 60, y + 17, Anchor::Start, class, &name)
        } else {
            drawing.text(x + 60, y - 8, Anchor::Start, class, &name)
        }
    }

    let y_title = y_scale.axis_title(&figure_label(&latency_column.name));
    with_axes(&drawing, &y_title, &figure_label(&cost_column.name))
}

/// Draws the share of failing runs for each name, with its 95 % confidence interval.
pub(super) fn rate_chart(rates: &[(String, Rate)]) -> Drawing {
    let max = rates.iter().map(|(_, rate)| rate.high).fold(0.0, f64::max);
    let scale = Scale::linear((max * 100.0).max(1.0));
    let x = |share: f64| LEFT / 2 + scale.position(100.0 * share, RIGHT - LEFT);
    let mut drawing = Drawing::default();
    let height = ROW_HEIGHT * rates.len() as u32;
    let marks = scale.ticks().into_iter().map(|percent| (x(percent / 100.0), format!("{percent} %")));
    draw_x_grid(&mut drawing, height, marks.collect());

    for (index, (name, rate)) in rates.iter().enumerate() {
        let top = ROW_HEIGHT * index as u32;
        let y = MARK_Y;
        drawing.text(0, top + 11, Anchor::Start, "", &shorten_label(name));
        let class = if rate.estimate > 0.0 { "worst" } else { "before" };
        drawing.paths(top, ROW_HEIGHT, &[(class, &format!("M{} {y}H{}", x(rate.low), x(rate.high)))]);

        if rate.estimate > 0.0 {
            drawing.cross(x(rate.estimate), top + y, &format!("{name}: {rate}"))
        } else {
            drawing.dot(x(rate.estimate), top + y, "", &format!("{name}: {rate}"), "")
        }
    }

    with_axes(&drawing, "", "share of the runs that fail")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pareto_front_has_no_choice_that_is_slower_and_costs_more() {
        let points = [(30.0, 5.0), (10.0, 9.0), (20.0, 9.0), (10.0, 12.0), (5.0, f64::INFINITY), (40.0, 1.0)];
        assert_eq!(pareto_front(&points), [1, 0, 5]);
    }
}
