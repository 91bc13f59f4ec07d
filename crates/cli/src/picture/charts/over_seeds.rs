//! Charts of how a figure is distributed over seeds: a dot for each run, and the median with an error bar.
//!
//! The error bar is a confidence interval from order statistics, so it also holds for skewed figures and for
//! runs that never finish.

use std::fmt::Write as _;

use super::{
    HEIGHT, LEFT, RIGHT, choose_scale, draw_x_grid, draw_y_grid, format_value, label_ticks, list_ticks,
    shorten_label, with_axes,
};
use crate::picture::scale::Scale;
use crate::picture::svg::{Anchor, Drawing, polyline};
use crate::picture::words::figure_label;
use crate::sweep::columns::{Column, Quantiles};
use crate::sweep::compare::sign_test;

/// Maximum number of runs of one setting that get a dot.
const MAX_DOTS: usize = 200;
/// Height of a row with its name, dots and error bar, in pixels.
const STRIP_HEIGHT: u32 = 64;

/// The values of a figure in the runs of one setting.
#[derive(Debug)]
pub(in crate::picture) struct SeedValues {
    name: String,
    /// Whether these runs are drawn in grey, as the baseline of a comparison.
    is_baseline: bool,
    sorted: Vec<f64>,
    pub(in crate::picture) quantiles: Quantiles,
    /// The 95 % confidence interval of the median.
    pub(in crate::picture) interval: Option<[f64; 2]>,
}

impl SeedValues {
    /// Returns `None` if there are no values.
    pub(in crate::picture) fn new(name: String, column: &Column, values: &[f64]) -> Option<Self> {
        let quantiles = Quantiles::of(column, values)?;
        let mut sorted = values.to_vec();
        sorted.sort_unstable_by(f64::total_cmp);
        Some(SeedValues { name, is_baseline: false, interval: median_interval(&sorted), sorted, quantiles })
    }

    pub(in crate::picture) fn into_baseline(self) -> Self {
        SeedValues { is_baseline: true, ..self }
    }

    /// Returns the lowest and the highest value.
    pub(super) fn extremes(&self) -> [f64; 2] {
        [self.sorted[0], self.sorted[self.sorted.len() - 1]]
    }

    /// Returns up to `MAX_DOTS` values at evenly spaced ranks.
    /// Each comes with a sideways offset from 0 to 10, so that dots overlap less.
    fn dots(&self) -> impl Iterator<Item = (f64, u32)> {
        let count = self.sorted.len().min(MAX_DOTS);
        let last = self.sorted.len() - 1;
        let rank = move |dot: usize| dot * last / (count - 1).max(1);
        (0..count).map(move |dot| (self.sorted[rank(dot)], (5 + 7 * dot as u32) % 11))
    }

    /// Returns the labelled percentiles to mark: the 95th needs 20 runs and the 99th needs 100, or they would
    /// just be the worst run.
    fn tail_marks(&self) -> impl Iterator<Item = (&'static str, f64)> {
        let Quantiles { runs, p95, p99, .. } = self.quantiles;
        [(runs >= 20).then_some(("95 %", p95)), (runs >= 100).then_some(("99 %", p99))].into_iter().flatten()
    }

    pub(super) fn tooltip(&self, column: &Column) -> String {
        let Quantiles { runs, p50, p95, p99, worst, .. } = self.quantiles;
        let [p50, p95, p99, worst] = [p50, p95, p99, worst].map(|value| format_value(column, value));
        let interval = self.interval.map(|ends| ends.map(|end| format_value(column, end)));
        let interval = interval.map_or(String::new(), |[low, high]| format!(" ({low} to {high})"));
        format!("{}: median {p50}{interval}, 95 % {p95}, 99 % {p99}, worst {worst} of {runs} runs", self.name)
    }
}

/// Returns a distribution-free 95 % confidence interval of the median, from order statistics.
/// `None` for fewer than 6 values.
fn median_interval(sorted: &[f64]) -> Option<[f64; 2]> {
    let count = sorted.len();
    let ranks: Vec<usize> = (0..count / 2).collect();
    // The interval leaves out `rank` values at each end: as many as a sign test at the 5 % level allows.
    let is_wide_enough = |rank: &usize| sign_test(*rank as u64, (count - rank) as u64) <= 0.05;
    let rank = ranks.partition_point(is_wide_enough).checked_sub(1)?;
    Some([sorted[rank], sorted[count - 1 - rank]])
}

/// Returns a caption that explains only the marks that are drawn for these settings.
pub(in crate::picture) fn caption(settings: &[SeedValues]) -> String {
    let Some(largest) = settings.iter().max_by_key(|setting| setting.sorted.len()) else {
        return String::new();
    };

    let dots = match largest.sorted.len() {
        ..=MAX_DOTS => "one run each".to_owned(),
        runs => format!("{MAX_DOTS} of {runs} runs, from best to worst"),
    };

    let median = match largest.interval {
        Some(_) => "Dot with bar: the median and its 95 % confidence interval.",
        None => "Large dot: the median; an error bar needs 6 seeds.",
    };

    let marks = match largest.tail_marks().map(|(name, _)| name).collect::<Vec<_>>().as_slice() {
        [] => String::new(),
        names => format!(" Orange marks: {} of the runs are no worse.", names.join(" and ")),
    };
    format!("Pale dots: {dots}. {median}{marks}")
}

/// Returns a scale for all runs, and its tick marks.
fn choose_axis(column: &Column, settings: &[SeedValues]) -> (Scale, Vec<f64>) {
    let values: Vec<f64> = settings.iter().flat_map(|setting| &setting.sorted).copied().collect();
    let scale = choose_scale(column, &values);
    (scale, list_ticks(&scale, &values))
}

/// Draws a horizontal strip for each setting: a dot for each run, the median with its error bar, and marks
/// for the tail percentiles.
pub(in crate::picture) fn strip_chart(column: &Column, settings: &[SeedValues]) -> Drawing {
    let (scale, marks) = choose_axis(column, settings);
    let x = |value: f64| {
        if value.is_finite() { LEFT / 2 + scale.position(value, RIGHT - 2 * LEFT) } else { RIGHT }
    };

    let mut drawing = Drawing::default();
    draw_x_grid(&mut drawing, STRIP_HEIGHT * settings.len() as u32, label_ticks(column, &marks, x));
    for (index, setting) in settings.iter().enumerate() {
        let top = STRIP_HEIGHT * index as u32;
        let Quantiles { p50, .. } = setting.quantiles;
        drawing.text(0, top + 12, Anchor::Start, "strong", &shorten_label(&setting.name));
        drawing.text(x(p50), top + 57, Anchor::Middle, "", &format_value(column, p50));

        let mut dots = String::new();
        let mut ticks = String::new();
        for (value, jitter) in setting.dots() {
            _ = write!(dots, "M{} {}h0", x(value), 20 + jitter);
        }

        for (_, value) in setting.tail_marks() {
            _ = write!(ticks, "M{} 17v18", x(value));
        }

        let ends = setting.interval.map(|ends| ends.map(x));
        let bar = ends.map_or(String::new(), |[low, high]| format!("M{low} 35v10m0 -5H{high}m0 -5v10"));
        let (pale, solid) =
            if setting.is_baseline { ("faint dots", "before") } else { ("each dots", "first") };
        let divider = format!("M0 {STRIP_HEIGHT}H{RIGHT}");
        let paths = [(pale, &*dots), ("worst", &ticks), (solid, &bar), ("grid", &divider)];
        drawing.paths(top, STRIP_HEIGHT, &paths);
        drawing.dot(x(p50), top + 40, solid, &setting.tooltip(column), "");

        // The labels of the two percentiles extend in opposite directions, so that they do not overlap.
        let is_tail_left = column.unit.is_lower_worse();
        let anchors = if is_tail_left { [Anchor::Start, Anchor::End] } else { [Anchor::End, Anchor::Start] };
        for ((name, value), anchor) in setting.tail_marks().zip(anchors) {
            let x = if anchor == Anchor::End { x(value) - 25 } else { x(value) + 25 };
            drawing.text(x, top + 14, anchor, "bad", name);
        }
    }

    with_axes(&drawing, "", &scale.axis_title(&figure_label(&column.name)))
}

/// Plots a figure against the numeric key `x_key`, with a line through the medians.
/// `numbers[i]` is the key's value in `settings[i]`; the numbers must be ascending.
pub(in crate::picture) fn line_chart(
    column: &Column,
    x_key: &str,
    numbers: &[f64],
    settings: &[SeedValues],
) -> Drawing {
    let (scale, marks) = choose_axis(column, settings);
    let y = |value: f64| if value.is_finite() { HEIGHT - 6 - scale.position(value, HEIGHT - 40) } else { 14 };
    let mut drawing = Drawing::default();
    let (Some(min), Some(max)) = (numbers.first(), numbers.last()) else { return drawing };
    let x_scale = Scale::linear(max - min);
    let x = |number: &f64| LEFT + 200 + x_scale.position(number - min, RIGHT - 2 * LEFT);
    let points = || numbers.iter().map(x).zip(settings);
    draw_y_grid(&mut drawing, HEIGHT, label_ticks(column, &marks, y));
    draw_x_grid(&mut drawing, HEIGHT, points().map(|(x, setting)| (x, setting.name.clone())).collect());

    let jitter_width = (150 / settings.len() as u32).min(30);
    let mut dots = String::new();
    let mut ticks = String::new();
    let mut bars = String::new();
    for (x, setting) in points() {
        // The dots lie beside the error bar, so that they do not hide it.
        for (value, jitter) in setting.dots() {
            _ = write!(dots, "M{} {}h0", x + 80 + jitter_width * jitter, y(value));
        }

        for (_, value) in setting.tail_marks() {
            _ = write!(ticks, "M{} {}h{}", x + 50, y(value), 60 + 10 * jitter_width);
        }

        if let Some([low, high]) = setting.interval {
            _ = write!(bars, "M{} {}h100m-50 0V{}m-50 0h100", x - 50, y(low), y(high));
        }
    }

    let finite = points().filter(|(_, setting)| setting.quantiles.p50.is_finite());
    let medians = polyline(finite.map(|(x, setting)| (x, y(setting.quantiles.p50))));
    let paths = [("each dots", &*dots), ("worst", &ticks), ("first", &medians), ("first", &bars)];
    drawing.paths(0, HEIGHT, &paths);

    for (x, setting) in points() {
        let median = setting.quantiles.p50;
        drawing.dot(x, y(median), "", &setting.tooltip(column), "");
        if median.is_finite() {
            drawing.text(x - 70, y(median) - 7, Anchor::End, "name first", &format_value(column, median));
        }
    }

    with_axes(&drawing, &scale.axis_title(&figure_label(&column.name)), x_key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_of_the_median_has_the_ranks_of_the_binomial_distribution() {
        let ranks = |count: u32| median_interval(&(1..=count).map(f64::from).collect::<Vec<_>>());
        assert_eq!([1, 5].map(ranks), [None, None]);
        assert_eq!([6, 10, 100].map(ranks), [[1.0, 6.0], [2.0, 9.0], [40.0, 61.0]].map(Some));
    }
}
