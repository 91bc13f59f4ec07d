//! How much `shrink` simulates for 30 failures, and how small they become: the table of
//! xtask/results/shrinking.md.

use std::fmt::Write as _;
use std::sync::atomic::Ordering::Relaxed;

use rumormill::protocol::all;
use rumormill::run::Protocol;
use rumormill::scenario::Scenario;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::format_thousands;
use rumormill_search::explicit::ExplicitRecorder;
use rumormill_search::shrink::search::Search;

mod counted;
mod failures;

use counted::Work;
use failures::Failure;

use super::{Generated, Scale};

const HEADER: &str = "| failure | requests | faults | nodes | events of the run | runs in all | events in all |\n|---|---|---|---|---|---|---|\n";

/// The numbers of requests, faults with deviations, nodes and events of a run.
type Size = [u64; 4];

/// The result of shrinking one failure.
struct Row {
    before: Size,
    after: Size,
    runs: u64,
    events: u64,
}

pub(super) fn generate(scale: Scale) -> Generated {
    // One of the nodes panics.
    let _quiet = QuietPanics::begin();
    let mut failures = failures::in_rust();
    match scale {
        Scale::Full => failures.extend(failures::in_python()),
        Scale::Tiny => failures.truncate(2),
    }

    let rows: Vec<Row> = failures.iter().map(shrink).collect();
    let mut table = HEADER.to_owned();
    for (failure, Row { before, after, runs, events }) in failures.iter().zip(&rows) {
        let sizes = format_sizes(*before, *after);
        _ = writeln!(table, "| {} | {sizes} | {runs} | {} |", failure.name, format_thousands(*events));
    }

    let medians = |size: fn(&Row) -> Size| [0, 1, 2, 3].map(|column| median(&rows, |row| size(row)[column]));
    let sizes = format_sizes(medians(|row| row.before), medians(|row| row.after));
    let runs = median(&rows, |row| row.runs);
    let events = format_thousands(median(&rows, |row| row.events));
    _ = writeln!(table, "| **median** | {sizes} | {runs} | {events} |");

    let total = |count: fn(&Row) -> u64| format_thousands(rows.iter().map(count).sum());
    _ = writeln!(table, "| **total** | | | | | {} | {} |", total(|row| row.runs), total(|row| row.events));
    Generated::from_section("xtask/results/shrinking.md", "shrinking", &table)
}

/// Makes the runs that `shrink --jobs 1` makes.
fn shrink(failure: &Failure) -> Row {
    let scenario = failure.scenario();
    let work = Work::default();
    let built_in = all();
    let protocol: &dyn Protocol = &work.count(failure.protocol);
    let mut recorder = ExplicitRecorder::new(protocol, &scenario);
    let summary = protocol.run(&scenario, None, Some(&mut recorder));
    let failing = recorder.finish(&scenario, None);
    let is_repeatable =
        scenario.program.is_none() || protocol.run(&scenario, None, None).digest == summary.digest;
    let default = built_in.one_for_each_workload().find(|entry| entry.workload == scenario.workload.name);
    let default = default.expect("each workload has a built-in protocol");
    let reference = &work.count(default.protocol);
    let search =
        Search { reference: Some((reference, default.name)), is_repeatable, ..Search::new(protocol) };
    let shrunk = search.run(&failing, &summary, &mut |_| true);
    let shrunk = shrunk.unwrap_or_else(|error| panic!("{}: {error:?}", failure.name));
    Row {
        before: size(&failing.scenario, summary.counters.events),
        after: size(&shrunk.scenario, shrunk.summary.counters.events),
        runs: work.runs.load(Relaxed),
        events: work.events.load(Relaxed),
    }
}

fn size(scenario: &Scenario, events: u64) -> Size {
    let requests = scenario.operations.as_ref().map_or(0, Vec::len);
    let faults = scenario.faults.len() + scenario.deviations.len();
    [requests as u64, faults as u64, scenario.members().present_count().into(), events]
}

/// Returns the cells of a row, such as "311 → 1".
fn format_sizes(before: Size, after: Size) -> String {
    let cells = before
        .iter()
        .zip(after)
        .map(|(before, after)| format!("{} → {}", format_thousands(*before), format_thousands(after)));
    cells.collect::<Vec<_>>().join(" | ")
}

/// Returns the median, and of two middle values the larger one.
fn median(rows: &[Row], value: impl Fn(&Row) -> u64) -> u64 {
    let mut values: Vec<u64> = rows.iter().map(value).collect();
    values.sort_unstable();
    values[values.len() / 2]
}
