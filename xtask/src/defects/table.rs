//! Formats the results and the inputs of the benchmark as Markdown.

use super::Column;
use super::measurement::Measurement;
use super::row::{Kind, Row, Variant};
use super::suite::Suite;

const RESULTS: &str =
    "| | failure | kind | fails | `hunt` | control | the same run |\n|---|---|---|---|---|---|---|\n";
const INPUTS: &str =
    "\n| | file | fails with | control | added with knowledge of the failure |\n|---|---|---|---|---|\n";

pub(super) const NOT_MEASURED: &str = "not measured";

/// `read` returns the result for the number of a row and a column.
pub(super) fn format(suite: &Suite, read: impl Fn(usize, Column) -> Option<Measurement>) -> String {
    let mut results = RESULTS.to_owned();
    let mut inputs = INPUTS.to_owned();
    for (number, row) in suite.numbered_rows() {
        let Row { title, source, system, failing, control, knowledge, .. } = row;
        let kind = match row.kind {
            Kind::FixedDefect => "fixed defect",
            Kind::Reported => "reported",
            Kind::Documented => "documented",
        };
        let hunt = read(number, Column::Hunt).map_or(NOT_MEASURED.to_owned(), |it| format_search(row, &it));
        let verdict = read(number, Column::Replay).map_or(NOT_MEASURED, |it| describe_replay(&it));
        let cells = control.as_ref().map_or("none |".to_owned(), |it| format!("{} | {verdict}", it.name));
        results +=
            &format!("| {number} | [{title}]({source}) | {kind} | {} | {hunt} | {cells} |\n", failing.name);
        let [failing, control] =
            [Some(failing), control.as_ref()].map(|it| it.map(format_variant).unwrap_or_default());
        inputs += &format!("| {number} | `{system}` | {failing} | {control} | {knowledge} |\n");
    }
    results + &inputs
}

fn format_search(row: &Row, measurement: &Measurement) -> String {
    let Measurement { runs, cpu_seconds, problems, .. } = measurement;
    let (published, others): (Vec<&str>, _) =
        problems.iter().map(String::as_str).partition(|it| row.is_published(it));
    let others = if others.is_empty() { String::new() } else { format!("; other: {}", others.join(", ")) };
    if published.is_empty() {
        format!("**missed** in {}{others}", format_runs(measurement))
    } else {
        format!("{cpu_seconds:.0} s, run {runs}{others}")
    }
}

fn describe_replay(measurement: &Measurement) -> &'static str {
    match measurement {
        Measurement { runs: 0, .. } => "",
        Measurement { unknown: 1.., .. } => "**has no verdict**",
        Measurement { problems, .. } if problems.is_empty() => "passes",
        Measurement { .. } => "**fails**",
    }
}

fn format_runs(Measurement { runs, unknown, .. }: &Measurement) -> String {
    if *unknown == 0 { format!("{runs} runs") } else { format!("{runs} runs, {unknown} without a verdict") }
}

fn format_variant(variant: &Variant) -> String {
    let parts = [variant.variables, variant.options].into_iter().filter(|part| !part.is_empty());
    Vec::from_iter(parts.map(|part| format!("`{part}`"))).join(" ")
}
