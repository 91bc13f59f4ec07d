//! The result of `regress`: a short report, JSON, and the exit code.

use rumormill_engine::workload::Verdict;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::file_names::to_os;
use rumormill_node::base::text::{format_count, printable};
use serde_json::json;

use super::FileResult;
use crate::cli::ci::Outcome;
use crate::report::terminal::{Row, Screen, Style, Terminal, join_facts};
use crate::results::tally::VerdictCount;

/// Format version of the output of `--json`.
const FORMAT: u32 = 1;
/// Maximum number of files in the short report. Each takes two or three lines.
const MAX_LISTED_FILES: usize = 6;

fn count(results: &[FileResult], outcome: Outcome) -> usize {
    results.iter().filter(|result| result.case.outcome == outcome).count()
}

/// Returns the exit code of the first failure, or else of the first error, or else of the first unknown
/// verdict, or else 0.
pub(super) fn exit_code(results: &[FileResult]) -> u8 {
    let find = |outcome| results.iter().find(|result| result.case.outcome == outcome);
    let worst = [Outcome::Fail, Outcome::Error, Outcome::Unknown].into_iter().find_map(find);
    worst.map_or(0, |result| result.exit_code)
}

/// Returns the verdict of all files. One that was not run has an unknown verdict.
fn verdict(results: &[FileResult]) -> Verdict {
    let runs = results.len() as u64;
    let failures =
        results.iter().filter(|result| result.exit_code == crate::results::exit_code(Verdict::Fail)).count()
            as u64;
    VerdictCount { runs, failures, unknown: runs - failures - count(results, Outcome::Pass) as u64 }.verdict()
}

/// Returns a text such as "2 of 5 saved failures still fail · 1 cannot be run · node.py".
fn format_heading(results: &[FileResult]) -> String {
    let phrases = [
        (Outcome::Fail, "still fails", "still fail"),
        (Outcome::Error, "cannot be run", "cannot be run"),
        (Outcome::Unknown, "has no verdict", "have no verdict"),
        (Outcome::Skipped, "was not run", "were not run"),
        (Outcome::Pass, "passes", "pass"),
    ];

    let mut facts = Vec::new();
    for (outcome, singular, plural) in phrases {
        let total = format!(" of {}", format_count(results.len() as u64, "saved failure"));
        let total = if facts.is_empty() { total.as_str() } else { "" };
        match count(results, outcome) {
            0 => {}
            1 => facts.push(format!("1{total} {singular}")),
            count => facts.push(format!("{count}{total} {plural}")),
        }
    }

    let other_count = results.iter().filter(|result| result.is_other_failure).count();
    if other_count > 0 {
        facts[0] += &format!(", {other_count} in another way");
    }

    let mut subjects: Vec<&str> = results.iter().filter_map(|result| result.subject.as_deref()).collect();
    subjects.sort_unstable();
    subjects.dedup();
    facts.push(subjects.join(", "));
    join_facts(facts)
}

/// Returns words that follow "tried", such as "as saved, and in 200 runs with other timing".
pub(super) fn describe_runs(neighbour_count: u64) -> String {
    match neighbour_count {
        0 => "only as saved".to_owned(),
        count => format!("as saved, and in {} with other timing", format_count(count, "run")),
    }
}

/// Lists the files that do not pass. If there is only one, or with `--verbose`, each has its whole report.
pub(super) fn format_text(results: &[FileResult], terminal: Terminal) -> String {
    let mut screen = Screen::new(terminal);
    screen.verdict(verdict(results), &format_heading(results));
    screen.blank();
    let bad: Vec<&FileResult> = results.iter().filter(|result| result.case.outcome.is_bad()).collect();
    let listed = if terminal.is_verbose() {
        results.iter().collect()
    } else {
        bad[..bad.len().min(MAX_LISTED_FILES)].to_vec()
    };

    let has_reports = terminal.is_verbose() || bad.len() == 1;
    let mut last_details = "";
    for result in &listed {
        let FileResult { case, report_text, .. } = result;
        let (style, label) = match case.outcome {
            Outcome::Pass => (Style::Good, "passes"),
            Outcome::Fail => (Style::Bad, "fails"),
            Outcome::Unknown => (Style::Warning, "unknown"),
            Outcome::Error => (Style::Bad, "error"),
            Outcome::Skipped => (Style::Dim, "not run"),
        };

        screen.add_rows([Row::command(label, &case.name).with_style(style)]);
        match (case.outcome, report_text) {
            (_, Some(text)) if has_reports => {
                screen.blank();
                screen.verbatim(text);
                screen.blank();
            }
            (Outcome::Fail | Outcome::Unknown, _) => {
                screen.row("", &case.message);
                // The file itself does not repeat the failure of a neighbour.
                if let Some(command) = result.saved.as_ref().and(result.rerun.as_ref()) {
                    screen.command("", command);
                }
            }
            // A program that does not start has the same error for each file.
            (Outcome::Error, _) if case.details == last_details => {}
            (Outcome::Error, _) => {
                last_details = &case.details;
                let text = case.details.strip_prefix(&format!("{}: ", case.name)).unwrap_or(&case.details);
                for line in text.lines() {
                    screen.command("", line);
                }
            }
            (Outcome::Pass | Outcome::Skipped, _) => {}
        }
    }

    if bad.len() > listed.len() {
        screen.row("and", &format!("{} more (--verbose lists all)", bad.len() - listed.len()));
    }
    if verdict(results) == Verdict::Pass {
        screen.row("tried", &describe_runs(results.iter().map(|result| result.neighbour_count).sum()));
    }

    screen.add_rows(warning_rows(results));
    let rerun = bad.iter().filter(|result| result.saved.is_none()).find_map(|result| result.rerun.as_ref());
    if let Some(command) = rerun.filter(|_| !has_reports) {
        screen.command("rerun", command);
    }
    screen.finish()
}

/// Returns the warnings of the files that pass. Equal ones share a row.
fn warning_rows(results: &[FileResult]) -> Vec<Row> {
    let mut files_by_warning = IndexMap::<&str, Vec<&str>>::default();
    for result in results.iter().filter(|result| result.case.outcome == Outcome::Pass) {
        for warning in &result.warnings {
            files_by_warning.entry(warning).or_default().push(&result.case.name);
        }
    }

    let mut rows = Vec::new();
    for (warning, files) in files_by_warning {
        let others = if files.len() > 1 { format!(" and {} more", files.len() - 1) } else { String::new() };
        rows.push(Row::warning(&format!("{}{others}: {warning}", files[0])));
    }
    rows
}

pub(super) fn format_json(results: &[FileResult]) -> String {
    let to_json = |FileResult { case, subject, rerun, warnings, neighbour_count, saved, .. }: &FileResult| {
        json!({
            // JSON cannot hold a name that is not UTF-8.
            "file": to_os(&case.name).into_string().unwrap_or_else(|_| printable(&case.name)),
            "result": case.outcome,
            "reason": (!case.message.is_empty()).then_some(&case.message),
            "protocol": subject,
            "replay": rerun,
            "warnings": warnings,
            "neighbours": neighbour_count,
            "saved": saved,
        })
    };

    let json = json!({
        "format": FORMAT,
        "version": env!("CARGO_PKG_VERSION"),
        "verdict": verdict(results),
        "passed": count(results, Outcome::Pass),
        "failures": count(results, Outcome::Fail),
        "unknown": count(results, Outcome::Unknown),
        "errors": count(results, Outcome::Error),
        "skipped": count(results, Outcome::Skipped),
        "files": results.iter().map(to_json).collect::<Vec<_>>(),
    });
    format!("{json:#}\n")
}
