//! The report of a hunt: its different failures, and what its faults have reached.

use std::cmp::Reverse;

use rumormill_core::internal::WarningTopic;

use crate::base::rounded::format_span;
use crate::base::text::file_names::from_os;
use crate::base::text::format_count;
use crate::hunt::reach::Reach;
use crate::hunt::result::{Finding, HuntResult, Settings};
use crate::report::terminal::{Row, Screen, Terminal, format_percent, join_facts};
use crate::report::warnings;
use crate::run::Summary;
use crate::workload::Verdict;

/// Returns the report. `cost` is the time that the hunt took, and `commands` are its last rows.
pub(crate) fn format_hunt(result: &HuntResult, terminal: Terminal, cost: &str, commands: Vec<Row>) -> String {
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
    screen.add_rows(list_rows(result).into_iter().chain(commands));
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

fn list_rows(result: &HuntResult) -> Vec<Row> {
    let reach = &result.reached;
    let mut faults = Vec::from_iter(&reach.faults);
    faults.sort_by_key(|(_, count)| Reverse(**count));
    let faults: Vec<String> = faults
        .iter()
        .map(|(group, count)| format!("{count} {}", group.names()[usize::from(**count != 1)]))
        .collect();
    let tried =
        format!("{} that took effect: {}", format_count(reach.fault_count(), "fault"), faults.join(", "));
    let seen = reach.seen.iter().filter(|(_, count)| **count > 0);
    let seen = seen.map(|(name, count)| format!("{name} in {}", format_count(*count, "run")));
    let changes = (reach.busiest_changes > 0)
        .then(|| format!("{} of the busiest node", format_count(reach.busiest_changes, "change")));
    let unseen = join_facts(reach.seen.iter().filter(|(_, count)| **count == 0).map(|(name, _)| name));
    let caveat = if result.verdict() == Verdict::Pass { ": this PASS says nothing about that" } else { "" };
    let served = format_percent(reach.served as f64 / reach.requests.max(1) as f64);
    let unknown = result
        .first_unknown
        .as_ref()
        .map(|cause| format!("{}, first: {cause}", format_count(result.unknown, "run")));
    let rows = [
        ("tried", (!faults.is_empty()).then_some(tried)),
        (
            "reached",
            (!faults.is_empty())
                .then(|| join_facts([count_recoveries(reach)].into_iter().chain(changes).chain(seen))),
        ),
        ("never seen", (!unseen.is_empty()).then(|| unseen + caveat)),
        ("requests", (reach.requests > 0).then(|| format!("{served} of {} succeeded", reach.requests))),
        ("no verdict", unknown),
        ("each run", result.settings.as_ref().map(describe_settings)),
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

fn describe_settings(Settings { pace, unit, time_limit, rate }: &Settings) -> String {
    let cause = match (pace.failover, pace.restart) {
        (Some(time), _) => format!(", since a failover took {}", format_span(time)),
        (None, Some(time)) => {
            format!(", since there was no failover, and a restart took {}", format_span(time))
        }
        (None, None) => String::new(),
    };
    format!("{time_limit} s with {rate} requests/s, and faults on a scale of {}{cause}", format_span(*unit))
}
