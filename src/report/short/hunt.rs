//! The report of a hunt: its different failures, and what its faults have reached.

use std::cmp::Reverse;

use rumormill_core::internal::WarningTopic;

use crate::base::rounded::format_span;
use crate::base::text::file_names::from_os;
use crate::base::text::format_count;
use crate::base::time::Span;
use crate::campaign::hunt_result::{Finding, HuntResult, Settings};
use crate::campaign::reach::Reach;
use crate::report::terminal::{Row, Screen, Terminal, format_percent, join_facts};
use crate::report::warnings;
use crate::run::Summary;
use crate::workload::Verdict;

/// Maximum length of a pass, in lines.
const MAX_PASS_LINES: usize = 8;

/// Number of kinds of faults that a shortened report names.
const MIN_NAMED_FAULTS: usize = 3;

/// How much of its rows a report has.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Length {
    Full,
    /// Without the rarer kinds of faults, and without the settings, which the same command derives again.
    Shortened,
}

/// Returns the report. `cost` is the time that the hunt took, and `commands` are its last rows.
pub(crate) fn format_hunt(result: &HuntResult, terminal: Terminal, cost: &str, commands: Vec<Row>) -> String {
    let lay_out = |terminal, length| lay_out(result, terminal, cost, &commands, length);
    let is_long = result.verdict() == Verdict::Pass
        && lay_out(Terminal::PIPE, Length::Full).lines().count() > MAX_PASS_LINES;
    lay_out(terminal, if is_long { Length::Shortened } else { Length::Full })
}

fn lay_out(result: &HuntResult, terminal: Terminal, cost: &str, commands: &[Row], length: Length) -> String {
    let (runs, mut screen) = (format_count(result.runs, "run"), Screen::new(terminal));
    let outcome = match result.failures.len() {
        0 => format!("no failure in {runs}"),
        1 => format!("1 failure in {runs}"),
        count => format!("{count} different failures in {runs}"),
    };
    let sentence =
        result.find_obstacle().map(|cause| format!("This proves nothing: {cause}.")).unwrap_or_default();
    screen.verdict_with_sentence(
        result.verdict(),
        "",
        &join_facts([&outcome, &result.subject, cost]),
        &sentence,
    );
    for (number, finding) in (1..).zip(&result.failures) {
        screen.blank();
        screen.row(&format!("{number}"), &describe_finding(finding));
        screen.row("", &finding.message);
        screen.add_rows(finding.file.as_ref().map(|file| Row::command("", &from_os(file.as_os_str()))));
    }
    screen.blank();
    screen.add_rows(list_rows(result, length).into_iter().chain(commands.iter().cloned()));
    screen.finish()
}

/// Returns words such as "value lost · in 3 runs · needs a crash and a cut".
pub(crate) fn describe_finding(finding: &Finding) -> String {
    let names: Vec<&str> = finding.faults.iter().map(|group| group.names()[1]).collect();
    let faults = match (names.is_empty(), finding.is_minimal) {
        (true, _) => "needs no fault".to_owned(),
        (false, true) => format!("needs {}", names.join(", ")),
        (false, false) => format!("with {}; not fully shrunk", names.join(", ")),
    };
    join_facts([finding.kind.clone(), format!("in {}", format_count(finding.runs, "run")), faults])
}

/// Returns what the judge of a run that passes has left out.
pub(crate) fn find_omission(summary: &Summary) -> Option<String> {
    let omission =
        warnings::group(summary).into_iter().find(|group| group.kind.topic == WarningTopic::LeftOut);
    omission.filter(|_| summary.verdict == Verdict::Pass).map(|group| group.text)
}

/// Says in a few words what has been reached, for a line of progress.
pub(crate) fn describe_progress(reach: &Reach) -> String {
    format!("{}, {}", format_count(reach.fault_count(), "fault"), count_recoveries(reach))
}

fn count_recoveries(reach: &Reach) -> String {
    format!("{} {}", reach.recoveries, if reach.recoveries == 1 { "recovery" } else { "recoveries" })
}

fn list_rows(result: &HuntResult, length: Length) -> Vec<Row> {
    let reach = &result.reached;
    let mut faults = Vec::from_iter(&reach.faults);
    faults.sort_by_key(|(_, count)| Reverse(**count));
    let mut faults: Vec<String> = faults
        .iter()
        .map(|(group, count)| format!("{count} {}", group.names()[usize::from(**count != 1)]))
        .collect();
    if length == Length::Shortened && faults.len() > MIN_NAMED_FAULTS {
        faults.splice(MIN_NAMED_FAULTS.., ["...".to_owned()]);
    }
    let tried =
        format!("{} that took effect: {}", format_count(reach.fault_count(), "fault"), faults.join(", "));
    let seen = reach.seen.iter().filter(|(_, count)| **count > 0);
    let seen = seen.map(|(name, count)| format!("{name} in {}", format_count(*count, "run")));
    let changes = (reach.busiest_changes > 0)
        .then(|| format!("{} of the busiest node", format_count(reach.busiest_changes, "change")));
    let unseen = reach.seen.iter().filter(|(_, count)| **count == 0).map(|(name, _)| name.clone());
    let failed = reach.actions.iter().filter(|(_, count)| **count == 0);
    let unseen = join_facts(unseen.chain(failed.map(|(name, _)| format!("a success of the action {name}"))));
    let caveat = if result.verdict() == Verdict::Pass { ": this PASS says nothing about that" } else { "" };
    let served = (reach.requests > 0).then(|| {
        let share = format_percent(reach.served as f64 / reach.requests as f64);
        format!("{share} of {} succeeded", format_count(reach.requests, "request"))
    });
    let recoveries = (!faults.is_empty()).then(|| count_recoveries(reach));
    let reached = join_facts(served.into_iter().chain(recoveries).chain(changes).chain(seen));
    let unknown = result
        .first_unknown
        .as_ref()
        .map(|cause| format!("{}, first: {cause}", format_count(result.unknown, "run")));
    let rows = [
        ("tried", (!faults.is_empty()).then_some(tried)),
        ("reached", (!reached.is_empty()).then_some(reached)),
        ("never seen", (!unseen.is_empty()).then(|| unseen + caveat)),
        ("no verdict", unknown),
        ("each run", result.settings.as_ref().filter(|_| length == Length::Full).map(describe_settings)),
    ];
    let warning = result
        .warning
        .as_ref()
        .map(|text| Row::warning(&format!("in {}, first: {text}", format_count(result.warned, "run"))));
    let gap = format!("this lacks {}", format_count(result.missing_shards, "shard"));
    warning
        .into_iter()
        .chain((result.missing_shards > 0).then(|| Row::warning(&gap)))
        .chain(rows.into_iter().filter_map(|(label, text)| Some(Row::text(label, &text?))))
        .collect()
}

fn describe_settings(Settings { pace, unit_ns, time_limit_ns, rate, stress }: &Settings) -> String {
    let format = |nanos: u64| format_span(Span::from_nanos(nanos));
    let cause = match (pace.failover_ns, pace.restart_ns) {
        (Some(time), _) => format!("the others served {} after a node's loss", format(time)),
        (None, Some(time)) => format!("no failover, and a restart took {}", format(time)),
        (None, None) => String::new(),
    };
    join_facts([
        format!("{}, {rate} requests/s, unit of faults {}", format(*time_limit_ns), format(*unit_ns)),
        cause,
        stress.map_or_else(String::new, |load| {
            format!("stress runs: {}, {} requests/s, no faults", format(load.time_limit_ns), load.rate)
        }),
    ])
}
