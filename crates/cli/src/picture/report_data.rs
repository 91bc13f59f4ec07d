//! The part of the report that is embedded as JSON in a run's page.
//! Scripts read figures from it, so that they agree with the terminal.

use serde::Serialize;
use serde_json::Value as Json;

use super::words::{figure_label, format_duration};
use crate::report::{ReportSummary, ReportedFigure};

/// The figures that the page of `view --live` shows when it compares two runs, in display order.
const MAIN_FIGURES: [&str; 11] = [
    "lost",
    "false_alarms",
    "time_to_all_p50_ns",
    "time_to_all_max_ns",
    "first_detection_p50_ns",
    "all_know_max_ns",
    "msgs_per_value",
    "msgs_per_node_s",
    "bytes_per_value",
    "availability",
    "msgs_per_op",
];

#[derive(Serialize)]
pub(super) struct ReportData<'a> {
    sentence: &'a str,
    verdict: String,
    digest: &'a str,
    figures: Vec<FigureData<'a>>,
}

#[derive(Serialize)]
struct FigureData<'a> {
    key: &'a str,
    /// The value as in the output of `--json`.
    value: &'a Json,
    /// The value with its unit. Durations are rounded as in the page's heading.
    text: String,
    label: String,
}

impl<'a> ReportData<'a> {
    pub(super) fn new(report: &'a ReportSummary, sentence: &'a str) -> ReportData<'a> {
        let mut figures = Vec::new();
        for key in MAIN_FIGURES {
            let figure = report.figures.iter().find(|figure| figure.key == key);
            let figure = figure.filter(|figure| !figure.value.is_null());
            let Some(ReportedFigure { value, text, .. }) = figure else { continue };
            let text = match value.as_f64() {
                Some(nanos) if key.ends_with("_ns") => format_duration(nanos),
                Some(number) if value.is_f64() && number > 1.0 => format!("{number:.1}"),
                Some(_) | None => text.clone(),
            };

            let label = figure_label(key.trim_end_matches("_ns")).into_owned();
            figures.push(FigureData { key, value, text, label });
        }

        let verdict = report.displayed_verdict().to_string();
        ReportData { sentence, verdict, digest: &report.digest, figures }
    }
}
