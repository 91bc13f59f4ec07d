//! The report of a hunt: its different failures, and what its faults have reached.
//!
//! A pass of programs is labelled "low coverage" unless the hunt has used each strategy, and has tried faults
//! at half or more of its recorded steps. While some steps remain untried, it must also have made as many
//! runs as the report estimates for all steps.

use std::cmp::Reverse;

use rumormill_engine::workload::Verdict;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::rounded::format_span;
use rumormill_node::base::text::file_names::from_os;
use rumormill_node::base::text::{format_count, printable};
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::time::Span;
use rumormill_search::determinism::advise_on_nondeterminism;

use super::failure::list_quote_rows;
use super::known::{NOTHING_TO_JUDGE, add_entry};
use super::pass::forgiven_row;
use crate::numbers::format_percent;
use crate::report::terminal::{Row, Screen, Terminal, join_facts};
use crate::results::hunt_result::{
    Calibrated, Divergence, Finding, HuntResult, MIN_RUNS_OF_RUST_NODES, Obstacle,
};
use crate::results::reach::{FaultGroup, Reach};
use crate::results::step_coverage::TaskCoverage;
use crate::results::tally::Tally;

/// Maximum number of tasks whose steps are shown.
const MAX_SHOWN_TASKS: usize = 12;

/// Returns the report. `diagram` is that of the first failure, `cost` is the time that the hunt took, and
/// `commands` are rows for its end.
pub(crate) fn format_hunt(
    result: &HuntResult,
    diagram: &str,
    terminal: Terminal,
    cost: &str,
    commands: Vec<Row>,
) -> String {
    let mut screen = Screen::new(terminal);
    let runs = describe_runs(result);
    let known = &result.breakdown.known;
    let new = if known.runs > 0 { "new " } else { "" };
    let outcome = match result.list_entries().count() {
        0 => format!("no {new}failure in {runs}"),
        1 => format!("1 {new}failure in {runs}"),
        count => format!("{count} different {new}failures in {runs}"),
    };

    let sentence = describe_obstacle(result).map_or_default(|cause| format!("This proves nothing: {cause}."));
    screen.verdict_with_sentence(
        result.verdict(),
        "",
        &join_facts([&outcome, &describe_thinness(result), &known.describe_count(), &result.subject, cost]),
        &sentence,
    );

    for (index, entry) in result.list_entries().enumerate() {
        add_failure(&mut screen, entry, if index == 0 { diagram } else { "" });
    }

    for (name, finding) in name_findings(result) {
        if let Some(entry) = &finding.accept {
            add_entry(&mut screen, &name, entry);
            if !finding.is_minimal && finding.faults.len() > 1 {
                screen.paragraph(
                    2,
                    "It may not need all these faults, and each one accepts more. Shrink it to find out.",
                );
            }
        }
    }

    if let Some(divergence) = &result.not_deterministic {
        add_divergence(&mut screen, divergence);
    }

    screen.blank();
    screen.add_rows(known.to_rows());
    screen.add_rows(list_warnings(result));
    screen.add_rows(forgiven_row(result.tally.forgiven));
    screen.add_rows(list_rows(result));
    screen.add_rows(commands);
    screen.add_rows(result.failures.first().map(|finding| Row::command("next", &finding.rerun)));

    let unfinished = result.list_entries().find_map(|entry| entry[0].continue_command.as_ref());
    screen.add_rows(unfinished.map(|command| Row::command("continue", command)));
    screen.finish()
}

/// Returns all findings with names such as "failure 1", and "failure 1 with kills" for another way to it.
fn name_findings(result: &HuntResult) -> Vec<(String, &Finding)> {
    let mut named = Vec::new();
    for entry in result.list_entries() {
        named.push((format!("failure {}", entry[0].number), &entry[0]));
        for other in &entry[1..] {
            named.push((format!("failure {} {}", other.number, name_way(other, &entry[0])), other));
        }
    }
    named
}

/// Adds the smallest run of an entry, and one row for all other ways to reach its failure.
fn add_failure(screen: &mut Screen, entry: &[Finding], diagram: &str) {
    let smallest = &entry[0];
    let runs = entry.iter().map(|finding| finding.runs).sum();
    screen.blank();
    screen.row(&smallest.number.to_string(), &describe_finding(&Finding { runs, ..smallest.clone() }));
    screen.row("", &smallest.message);
    screen.add_rows(smallest.file.as_ref().map(|file| Row::command("", &from_os(file.as_os_str()))));

    screen.blank();
    screen.verbatim(diagram);
    screen.blank();

    if entry.len() > 1 {
        screen.row("also", &join_facts(entry[1..].iter().map(|other| describe_way(other, smallest))));
    }
}

/// Returns words such as "with kills, in 2 of these runs: failures/a.small.json".
fn describe_way(way: &Finding, smallest: &Finding) -> String {
    let runs = match way.runs {
        0 => describe_count(way),
        count => format!("in {count} of these runs"),
    };
    let caveat = if way.is_minimal { "" } else { ", not fully shrunk" };
    let source = way.file.as_ref().map_or_else(|| way.rerun.clone(), |file| from_os(file.as_os_str()));
    format!("{}, {runs}{caveat}: {source}", name_way(way, smallest))
}

/// Says how a way differs from the smallest one of its entry: "with crashes and cuts".
fn name_way(way: &Finding, smallest: &Finding) -> String {
    let kind = if way.kind == smallest.kind { String::new() } else { format!("as \"{}\" ", way.kind) };
    match &list_needs(way)[..] {
        [] => format!("{kind}without faults"),
        names => format!("{kind}with {}", join_names(names)),
    }
}

/// Returns words such as "low coverage: 12 % of steps tried", or none unless the pass is thin.
fn describe_thinness(result: &HuntResult) -> String {
    match result.reached.steps.to_percent() {
        _ if !result.is_thin() => String::new(),
        _ if result.system.is_none() => format!("low coverage: fewer than {MIN_RUNS_OF_RUST_NODES} runs"),
        100 => "low coverage: some strategies had no run".to_owned(),
        percent => format!("low coverage: {percent} % of steps tried"),
    }
}

/// Returns words such as "10 runs and 1 calibration run".
fn describe_runs(result: &HuntResult) -> String {
    let of_seeds = result.tally.runs.saturating_sub(result.calibration_runs);
    if of_seeds == 0 || result.calibration_runs == 0 {
        return format_count(result.tally.runs, "run");
    }
    format!(
        "{} and {}",
        format_count(of_seeds, "run"),
        format_count(result.calibration_runs, "calibration run")
    )
}

/// Returns what to do if a node in Rust is not deterministic.
pub(crate) fn advise_on_rust_node(ambient: AmbientKind) -> String {
    let advice = advise_on_nondeterminism(ambient);
    format!(
        "{advice} If that does not help, test it with `--bin PROGRAM --virtual -- serve --memory`, which is slower."
    )
}

fn add_divergence(screen: &mut Screen, Divergence { seed, difference, ambient, rerun }: &Divergence) {
    let advice = advise_on_rust_node(*ambient);
    screen.blank();
    screen.paragraph(
        2,
        &format!("NOT DETERMINISTIC: two runs of seed {seed} differ, so a failure may not repeat. {advice}"),
    );

    for line in difference.iter().flat_map(|text| text.lines()) {
        screen.verbatim(&format!("  {}\n", printable(line)));
    }

    screen.command("rerun", rerun);
}

/// Returns words such as "value lost · in 3 runs · needs a crash and a cut".
pub(crate) fn describe_finding(finding: &Finding) -> String {
    join_facts([finding.kind.clone(), describe_count(finding), describe_needs(finding)])
}

fn describe_count(finding: &Finding) -> String {
    match finding.runs {
        0 => format!("in a variant of seed {}", finding.seed),
        count => format!("in {}", format_count(count, "run")),
    }
}

fn list_needs(finding: &Finding) -> Vec<&str> {
    let mut names: Vec<&str> = finding.faults.iter().map(|group| group.names()[1]).collect();
    names.extend(finding.needs.iter().map(String::as_str));
    names
}

fn describe_needs(finding: &Finding) -> String {
    let names = list_needs(finding);
    match (names.is_empty(), finding.is_minimal) {
        (true, _) => "needs no fault".to_owned(),
        (false, true) => format!("needs {}", names.join(", ")),
        (false, false) => format!("with {}; not fully shrunk", names.join(", ")),
    }
}

/// Says why a hunt without a failure does not pass, if it does not.
pub(crate) fn describe_obstacle(result: &HuntResult) -> Option<String> {
    let text = match result.find_obstacle()? {
        Obstacle::NotDeterministic => "the node is not deterministic",
        Obstacle::Interrupted => "the hunt was interrupted",
        Obstacle::MissingShards => "shards are missing",
        Obstacle::EndlessComputation => "a server computed without end, so it polls or hangs",
        Obstacle::TooLittleTime => "the time was over before the first seed had been run",
        Obstacle::UnknownVerdicts(cause) => &result.tally.count_unknown().describe_excess(cause),
        Obstacle::NoJudgedFault => "no run with a fault had a verdict",
        Obstacle::OnlyKnownFailures => NOTHING_TO_JUDGE,
        Obstacle::OnlyStressRuns => "only stress runs had a verdict, and they have no faults",
        Obstacle::NoFault => "no fault took effect",
        Obstacle::FewSuccesses => "hardly a request succeeded",
        Obstacle::UnexercisedClaim => &result.describe_unexercised()?,
    };
    Some(text.to_owned())
}

fn list_warnings(result: &HuntResult) -> Vec<Row> {
    let mut rows: Vec<_> =
        result.tally.describe_warnings("run").iter().map(|text| Row::warning(text)).collect();
    if result.missing_shards > 0 {
        rows.push(Row::warning(&format!("this lacks {}", format_count(result.missing_shards, "shard"))));
    }
    if !result.complete && !result.failures.is_empty() {
        rows.push(Row::warning("the hunt was interrupted, so there may be further failures"));
    }
    rows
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
    let mut faults: Vec<_> = reach.faults.iter().collect();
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

    let idle =
        join_facts(result.breakdown.fault_kinds.iter().filter(|(_, runs)| **runs == 0).map(|(name, _)| name));
    let mut rows: Vec<_> = (!faults.is_empty()).then(|| Row::text("tried", &tried)).into_iter().collect();
    if reach.walks > 0 {
        let walks = format_count(reach.walks, "short run");
        rows.push(Row::text(
            "walks",
            &format!("{walks} with dense faults, besides the runs that are counted here"),
        ));
    }

    rows.extend(list_steps(reach));
    if let Some(count) = result.count_runs_for_steps() {
        rows.push(Row::text("", &format!("all steps of requests and timers need about {count} runs")));
    }

    let others = [
        ("no effect", (!idle.is_empty() && result.failures.is_empty()).then_some(idle)),
        ("reached", (!reached.is_empty()).then_some(reached)),
        ("never seen", (!unseen.is_empty()).then(|| unseen + caveat)),
        ("not compared", describe_untested_runs(result)),
        ("each run", result.settings.as_ref().map(|settings| describe_settings(settings, reach))),
        ("not tried", describe_untried(result)),
        ("coverage", advise_on_few_runs(result)),
        ("no verdict", describe_unknown_runs(result)),
    ];

    rows.extend(others.into_iter().filter_map(|(label, text)| Some(Row::text(label, &text?))));
    rows.extend(list_unknown_run(result));
    rows
}

/// Says how many runs have no verdict, and why the first has none.
fn describe_unknown_runs(result: &HuntResult) -> Option<String> {
    let Tally { unknown, first_unknown, .. } = &result.tally;
    let cause = match result.tally.unknown_by_faults {
        0 => String::new(),
        count if count == *unknown => " because of faults".to_owned(),
        count => format!(", {count} of them because of faults"),
    };
    Some(format!("{}{cause}, first: {}", format_count(*unknown, "run"), first_unknown.as_ref()?))
}

/// Returns the rows about the run that shows why a hunt has judged too little.
fn list_unknown_run(result: &HuntResult) -> Vec<Row> {
    let Some(run) = &result.unknown_run else { return Vec::new() };
    let mut rows = Vec::new();
    if result.tally.first_unknown.as_ref() != Some(&run.message) {
        rows.push(Row::text("one run", &run.message));
    }
    rows.extend(list_quote_rows(&run.quotes));
    rows.extend(run.replay.as_ref().map(|command| Row::command("see it", command)));
    rows
}

/// Says what to do about a thin pass of nodes in Rust.
fn advise_on_few_runs(result: &HuntResult) -> Option<String> {
    (result.is_thin() && result.system.is_none()).then(|| {
        format!(
            "all strategies and sizes of runs need {MIN_RUNS_OF_RUST_NODES} seeds. Hunt for longer. If \
             runs are slow, build with --release, or use fewer nodes or a lower --rate"
        )
    })
}

/// Says what a hunt that passes has left out. Entries with the same reason share it.
fn describe_untried(result: &HuntResult) -> Option<String> {
    let mut by_reason: IndexMap<&str, Vec<&str>> = IndexMap::default();
    if result.is_thin() {
        for name in &result.idle_strategies {
            by_reason.entry("no run yet").or_default().push(name);
        }
    }

    for entry in &result.not_tried {
        by_reason.entry(&entry.why).or_default().push(&entry.what);
    }

    // Other kinds of faults count as long outages if they last long enough, and are then listed as tried.
    let long = FaultGroup::LongOutage;
    if result.reached.faults.get(&long).is_some_and(|count| *count > 0) {
        for names in by_reason.values_mut() {
            names.retain(|name| *name != long.key() && *name != long.names()[1]);
        }
        by_reason.retain(|_, names| !names.is_empty());
    }

    let facts = by_reason.iter().map(|(why, names)| printable(&format!("{} ({why})", names.join(", "))));
    (result.verdict() == Verdict::Pass && !by_reason.is_empty()).then(|| join_facts(facts))
}

/// Says how many runs count for a failure that names its cause, although they only have its symptom.
fn describe_untested_runs(result: &HuntResult) -> Option<String> {
    let mut facts = Vec::new();
    for entry in result.list_entries() {
        let with_cause = entry.iter().filter(|finding| finding.is_minimal || finding.faults.is_empty());
        let count = with_cause.map(|finding| finding.untested_runs).sum();
        if count > 0 {
            facts.push(format!("{} of failure {}", format_count(count, "run"), entry[0].number));
        }
    }
    (!facts.is_empty())
        .then(|| format!("{}; the symptom is the same, but the cause may differ", facts.join(", ")))
}

/// Returns a row for each task, of which the first has the label.
fn list_steps(reach: &Reach) -> Vec<Row> {
    let tasks = &reach.steps.0;
    let shown = tasks.iter().take(MAX_SHOWN_TASKS);
    let mut lines: Vec<_> =
        shown.map(|(task, faults)| format!("{}: {}", printable(task), describe_steps(faults))).collect();
    if tasks.len() > lines.len() {
        lines.push(format!("and {} more (--json lists them)", tasks.len() - lines.len()));
    }

    lines
        .iter()
        .enumerate()
        .map(|(index, line)| Row::text(if index == 0 { "steps" } else { "" }, line))
        .collect()
}

/// Returns words such as "all 18 steps with pauses and kills; 11 of 18 steps with crashes".
fn describe_steps(faults: &TaskCoverage) -> String {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::default();
    for (fault, steps) in faults {
        let total = format_count(steps.len() as u64, if fault.hits_message() { "message" } else { "step" });
        let share = match steps.values().filter(|is_tried| **is_tried).count() {
            count if count == steps.len() && count > 1 => format!("all {total}"),
            count => format!("{count} of {total}"),
        };
        groups.entry(share).or_default().push(fault.name_in_plural());
    }

    let parts: Vec<_> =
        groups.iter().map(|(share, names)| format!("{share} with {}", join_names(names))).collect();
    if parts.is_empty() { "none tried".to_owned() } else { parts.join("; ") }
}

fn join_names(names: &[&str]) -> String {
    match names {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => names.concat(),
    }
}

/// Says which faults of the failures Maelstrom would never inject, and how to leave them out.
/// `None` if there are none.
pub(crate) fn describe_faults_beyond_maelstrom(result: &HuntResult) -> Option<String> {
    let mut facts = Vec::new();
    for (rank, finding) in result.list_entries().flat_map(|entry| entry.iter().enumerate()) {
        let names: Vec<_> = finding
            .faults
            .iter()
            .filter_map(|group| match group {
                FaultGroup::Cut | FaultGroup::Pause | FaultGroup::Kill => None,
                FaultGroup::BadLinks => Some("link faults (lost, duplicated or late messages)"),
                other => Some(other.names()[1]),
            })
            .collect();
        if !names.is_empty() {
            let verb = if finding.is_minimal { "needs" } else { "may need" };
            let way = if rank == 0 { "" } else { "another way to " };
            facts.push(format!("{way}failure {} {verb} {}", finding.number, join_names(&names)));
        }
    }

    (!facts.is_empty()).then(|| {
        format!(
            "{}. Maelstrom's nemesis has no such faults; to leave them out, use --nemesis partition,pause",
            facts.join("; ")
        )
    })
}

fn describe_settings(settings: &Calibrated, reach: &Reach) -> String {
    let Calibrated { pace, unit_ns, time_limit_ns, time_limits_ns, rate, stress, .. } = settings;
    let load = if reach.requests > 0 { format!(", {rate} requests/s") } else { String::new() };
    let format = |nanos: u64| format_span(Span::from_nanos(nanos));
    let cause = pace.describe();

    let length = match *time_limits_ns {
        Some([short, long]) if short < long => format!("{} to {}", format(short), format(long)),
        Some(_) | None => format(*time_limit_ns),
    };

    join_facts([
        format!("{length}{load}, fault interval {}", format(*unit_ns)),
        cause,
        stress.map_or_else(String::new, |load| {
            format!("stress runs: up to {}, {} requests/s, no faults", format(load.time_limit_ns), load.rate)
        }),
    ])
}
