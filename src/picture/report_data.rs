//! The report in the data of a run's page. Scripts take figures from here, so they agree with the terminal.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value as Json;

use super::words::{figure_label, format_duration};
use crate::run::report::{ReportSummary, ReportedFigure};

#[derive(Serialize)]
pub(super) struct ReportData<'a> {
    sentence: &'a str,
    verdict: String,
    digest: &'a str,
    figures: BTreeMap<&'a str, FigureData<'a>>,
}

#[derive(Serialize)]
struct FigureData<'a> {
    /// The value as in the output of `--json`.
    value: &'a Json,
    /// The value with its unit. Durations are rounded as in the sentence.
    text: String,
    label: String,
}

impl<'a> ReportData<'a> {
    pub(super) fn new(report: &'a ReportSummary, sentence: &'a str) -> ReportData<'a> {
        let figures = report.figures.iter().map(|ReportedFigure { key, value, text, .. }| {
            let nanos = value.as_f64().filter(|_| key.ends_with("_ns"));
            let text = nanos.map_or_else(|| text.clone(), format_duration);
            let label = figure_label(key.trim_end_matches("_ns")).into_owned();
            (key.as_str(), FigureData { value, text, label })
        });
        ReportData {
            sentence,
            verdict: report.word().to_string(),
            digest: &report.digest,
            figures: figures.collect(),
        }
    }
}
