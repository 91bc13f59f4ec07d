//! Formats the results and the inputs of the benchmark as Markdown.

use super::measurement::Measurement;
use super::row::{Kind, Row, Variant};
use super::suite::Suite;

const RESULTS: &str = "| | failure | kind | fails | `hunt` | control |\n|---|---|---|---|---|---|\n";
const INPUTS: &str =
    "\n| | file | fails with | control | added with knowledge of the failure |\n|---|---|---|---|---|\n";

pub(super) const NOT_MEASURED: &str = "not measured";

/// `read` returns the hunt of the row with a number.
pub(super) fn format(suite: &Suite, read: impl Fn(usize) -> Option<Measurement>) -> String {
    let mut results = RESULTS.to_owned();
    let mut inputs = INPUTS.to_owned();
    for (number, row) in suite.numbered_rows() {
        let Row { title, source, system, failing, control, knowledge, .. } = row;
        let kind = match row.kind {
            Kind::FixedDefect => "fixed defect",
            Kind::Reported => "reported",
            Kind::Documented => "documented",
        };

        let hunt = read(number).map_or(NOT_MEASURED.to_owned(), |it| format_search(row, &it));
        let control_name = control.as_ref().map_or("none", |it| it.name);
        results += &format!(
            "| {number} | [{title}]({source}) | {kind} | {} | {hunt} | {control_name} |\n",
            failing.name
        );

        let [failing, control] =
            [Some(failing), control.as_ref()].map(|it| it.map_or_default(format_variant));
        inputs += &format!("| {number} | `{system}` | {failing} | {control} | {knowledge} |\n");
    }
    results + &inputs
}

fn format_search(row: &Row, measurement: &Measurement) -> String {
    let Measurement { runs, cpu_seconds, problems, rejected, file, strategy, .. } = measurement;
    let mut text = match file {
        Some(_) => format!("{cpu_seconds:.0} s, run {runs}"),
        None => format!("**missed** in {}", format_runs(measurement)),
    };

    if let Some(strategy) = strategy {
        text += &format!(", by {strategy}");
    }
    if *rejected > 0 {
        text += &format!("; {rejected} rejected");
    }

    let others: Vec<_> = problems.iter().map(String::as_str).filter(|it| !row.is_published(it)).collect();
    if !others.is_empty() {
        text += &format!("; other: {}", others.join(", "));
    }
    text
}

fn format_runs(Measurement { runs, unknown, .. }: &Measurement) -> String {
    if *unknown == 0 { format!("{runs} runs") } else { format!("{runs} runs, {unknown} without a verdict") }
}

fn format_variant(variant: &Variant) -> String {
    let parts = [variant.variables, variant.options].into_iter().filter(|part| !part.is_empty());
    parts.map(|part| format!("`{part}`")).collect::<Vec<_>>().join(" ")
}
