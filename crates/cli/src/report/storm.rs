//! The faults in the text report: their number by kind, and the effect of each.

use std::fmt::Write as _;

use rumormill_engine::sim::Counters;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::program::words::name_program_fault;
use rumormill_engine::sim::fault::program::{FaultTiming, program_fault};
use rumormill_engine::sim::fault::{Activity, Fault, FaultKind, Group, Outage, Partition};
use rumormill_engine::watch::descriptions::{self, fault_without_index, format_seconds};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::rounded::format_span;
use rumormill_node::base::text::printable;
use rumormill_node::time::Time;
use rumormill_programs::deployment::UPGRADE;
use rumormill_search::Summary;

/// Maximum number of faults that are listed one by one. The JSON report has all of them.
const MAX_LISTED_FAULTS: usize = 8;

/// Returns one line that counts the faults and deviations by kind, then their effects: "2 x crash; node
/// crashes: 2".
pub(super) fn summarize_faults(faults: &[Fault], deviations: &[Deviation], counters: &Counters) -> String {
    if faults.is_empty() && deviations.is_empty() {
        return "no faults".to_owned();
    }

    let mut text = format_counts(faults, |fault| fault.fault.name());
    if !deviations.is_empty() {
        let kinds = format_counts(deviations, Deviation::kind);
        _ = write!(text, "{}deviations: {kinds}", if text.is_empty() { "" } else { "; " });
    }

    for (count, label) in [
        (counters.crashes, name_outages(faults, deviations)),
        (counters.wipes, "disks wiped"),
        (counters.pauses, "node pauses"),
        (counters.held, "inputs delayed by pauses"),
        (counters.requests_dropped, "requests to nodes that were down"),
    ] {
        if count > 0 {
            _ = write!(text, "; {label}: {count}");
        }
    }
    text
}

/// Returns the label for the times that nodes went down.
/// A kill keeps unsynced writes, so it must not be taken for a crash.
fn name_outages(faults: &[Fault], deviations: &[Deviation]) -> &'static str {
    let outage = |fault: &Fault| match &fault.fault {
        FaultKind::Kill(_) | FaultKind::NewAddress(_) => Some(Outage::Kill),
        FaultKind::Aimed(aimed) => Some(aimed.fault),
        FaultKind::Crash(_) | FaultKind::Wipe(_) => Some(Outage::Crash),
        FaultKind::Disk(disks) => disks.fails.then_some(Outage::Crash),
        _ => None,
    };

    let has = |wanted| faults.iter().any(|fault| outage(fault) == Some(wanted));
    match (has(Outage::Kill), has(Outage::Crash) || !deviations.is_empty()) {
        (false, _) => "node crashes",
        (true, false) => "node kills",
        (true, true) => "node crashes and kills",
    }
}

/// Returns what the faults of this kind are called together, such as "kills".
pub(crate) fn name_in_plural(kind: &FaultKind) -> &'static str {
    match kind {
        FaultKind::Partition(_) => "partitions",
        FaultKind::Cut { .. } => "one-way cuts",
        FaultKind::Link(_) | FaultKind::Hold { .. } => kind.description(),
        FaultKind::Crash(_) => "crashes",
        FaultKind::Wipe(_) => "lost disks",
        FaultKind::Kill(_) => "kills",
        FaultKind::Pause(_) | FaultKind::Suspend(_) => "pauses",
        FaultKind::Skew(_) => "wrong clocks",
        FaultKind::Join(_) => "late starts",
        FaultKind::Busy(_) => "slow nodes",
        FaultKind::Disk(disks) if disks.fails => "failing disks",
        FaultKind::Disk(_) => "slow disks",
        FaultKind::Stall(_) => "stalls",
        FaultKind::Aimed(aimed) => match (aimed.fault == Outage::Kill, aimed.during == Activity::Sync) {
            (false, true) => "crashes in a sync",
            (false, false) => "crashes in a stall",
            (true, true) => "kills in a sync",
            (true, false) => "kills in a stall",
        },
        FaultKind::PauseClients(_) => "pauses of the clients",
        FaultKind::CutClients(_) => "cuts between clients and servers",
        FaultKind::Action(action) if action.name == UPGRADE => "rolling upgrades",
        FaultKind::Action(_) => "actions",
        program_fault!() => name_program_fault(kind).plural,
    }
}

/// Formats a number of faults of one kind: "a crash", "2 crashes", "2 periods with slow links".
pub(super) fn count_faults(kind: &FaultKind, count: usize) -> String {
    use FaultKind::{Disk, Hold, Link, Split, Stall};
    match (kind, count) {
        (Link(_) | Hold { .. }, 1) => kind.description().to_owned(),
        (FaultKind::Action(action), 1) if action.name != UPGRADE => {
            format!("the action `{}`", printable(&action.name))
        }
        (_, 1) => format!("a {}", kind.description()),
        (Link(_) | Hold { .. } | Disk(_) | Stall(_) | Split(_), _) => {
            format!("{count} periods with {}", name_in_plural(kind))
        }
        (_, _) => format!("{count} {}", name_in_plural(kind)),
    }
}

/// Counts the items with each name, and formats the counts: "2 x crash, 1 x cut".
fn format_counts<T>(items: &[T], name: fn(&T) -> &'static str) -> String {
    let counts = count_by_name(items, name).into_iter().map(|(name, (_, count))| format!("{count} x {name}"));
    counts.collect::<Vec<_>>().join(", ")
}

/// Returns for each name its first item, and the number of its items.
pub(super) fn count_by_name<'a, T>(
    items: impl IntoIterator<Item = &'a T>,
    name: fn(&T) -> &'static str,
) -> IndexMap<&'static str, (&'a T, usize)> {
    let mut counts = IndexMap::default();
    for item in items {
        counts.entry(name(item)).or_insert((item, 0)).1 += 1;
    }
    counts
}

/// Returns a line for each fault: its time, its kind, its nodes, and the number of messages that it dropped
/// at cut links.
pub(super) fn describe_faults(summary: &Summary) -> Vec<String> {
    let Summary { faults, cut_by: drops_per_fault, .. } = summary;
    let describe = |(index, (fault, drop_count)): (usize, (&Fault, &u64))| {
        let (begin, end) = find_real_period(fault, summary);
        let end = if end == Time::MAX { "the end".to_owned() } else { format_seconds(end) };
        let dropped = match fault.is_cut() {
            false => String::new(),
            true if *drop_count == 1 => ": 1 message dropped".to_owned(),
            true => format!(": {drop_count} messages dropped"),
        };
        format!("{} to {}, {}{dropped}", format_seconds(begin), end, descriptions::fault(index, fault))
    };

    let listed = faults.iter().zip(drops_per_fault).enumerate().take(MAX_LISTED_FAULTS);
    let mut lines: Vec<String> = listed.map(describe).collect();
    if faults.len() > MAX_LISTED_FAULTS {
        lines.push(format!("and {} more (--json lists them)", faults.len() - MAX_LISTED_FAULTS));
    }
    lines
}

/// Returns the start and the end of a fault. A stop lasts until its servers have exited.
fn find_real_period(fault: &Fault, summary: &Summary) -> (Time, Time) {
    let (begin, end) = fault.period(summary.storm_end);
    if !matches!(fault.fault, FaultKind::Stop(_)) {
        return (begin, end);
    }
    let exits = summary.programs.long_stops.iter().filter(|(at, _)| *at == begin);
    (begin, exits.map(|(_, exit)| *exit).fold(end, Time::max))
}

/// Describes a fault with its period: "n0..n11 cut off from 5 s to 9 s".
pub(super) fn describe_fault_in_words(fault: &Fault, summary: &Summary) -> String {
    let effect = match &fault.fault {
        FaultKind::Partition(Partition::Groups(groups)) => match groups.as_slice() {
            [Group::Nodes(nodes), Group::Rest] | [Group::Rest, Group::Nodes(nodes)] => {
                format!("{nodes} cut off")
            }
            _ => fault_without_index(fault),
        },
        FaultKind::Crash(nodes) => format!("{nodes} crashed and down"),
        FaultKind::Kill(nodes) => format!("{nodes} killed and down"),
        FaultKind::Wipe(nodes) => format!("{nodes} wiped and down"),
        FaultKind::Pause(nodes) | FaultKind::Suspend(nodes) => format!("{nodes} paused"),
        FaultKind::Link(_) => fault.fault.description().to_owned(),
        FaultKind::Partition(_)
        | FaultKind::Cut { .. }
        | FaultKind::Skew(_)
        | FaultKind::Join(_)
        | FaultKind::Busy(_)
        | FaultKind::Disk(_)
        | FaultKind::Stall(_)
        | FaultKind::Aimed(_)
        | FaultKind::PauseClients(_)
        | FaultKind::CutClients(_)
        | FaultKind::Action(_)
        | program_fault!()
        | FaultKind::Hold { .. } => fault_without_index(fault),
    };

    let format = |time: Time| format_span(time.since(Time::ZERO));
    match find_real_period(fault, summary) {
        (begin, Time::MAX) => format!("{effect} from {} on", format(begin)),
        (begin, _)
            if matches!(fault.fault, FaultKind::Action(_)) || FaultTiming::Once.is_of(&fault.fault) =>
        {
            format!("{effect} at {}", format(begin))
        }
        (begin, end) => format!("{effect} from {} to {}", format(begin), format(end)),
    }
}
