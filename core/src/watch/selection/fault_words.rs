//! Faults in plain words, such as "n4 is cut off" and "the network heals".

use crate::base::id::{NodeId, NodeSet};
use crate::base::ratio::{Chance, Rate};
use crate::base::text::truncate_chars;
use crate::base::time::Offset;
use crate::sim::deviations::Deviation;
use crate::sim::fault::program::{program_fault, words};
use crate::sim::fault::{Fault, FaultKind, Group, Partition, Skew};
use crate::sim::network::LinkOverride;
use crate::watch::descriptions::fault_without_index;

const MAX_NODES_CHARS: usize = 40;

/// Returns what a fault does when it begins.
/// `None` for crashes, pauses, stalls and joins, which the events of their nodes show.
pub(super) fn describe_beginning(fault: &Fault, cluster: &[NodeId]) -> Option<String> {
    Some(match &fault.fault {
        FaultKind::Partition(Partition::Groups(groups)) => describe_partition(groups, cluster),
        FaultKind::Partition(Partition::Ring { ring }) if ring.iter().count() == 3 => {
            let round: Vec<String> =
                ring.iter().chain(ring.iter().take(1)).map(|node| node.to_string()).collect();
            format!("messages pass only {}", round.join(" → "))
        }
        FaultKind::Partition(Partition::Ring { ring }) => {
            format!("each node hears only its neighbours in the ring {}", names(ring))
        }
        FaultKind::Partition(Partition::Drawn(_)) => "the network splits".to_owned(),
        FaultKind::Cut { from, to } => format!("messages from {} to {} are dropped", names(from), names(to)),
        FaultKind::Hold { from, to } => {
            format!("messages from {} to {} are held back", names(from), names(to))
        }
        FaultKind::Link(change) => describe_links(change, cluster),
        FaultKind::Skew(skew) => describe_skew(skew),
        FaultKind::Busy(busy) => format!("{} slow: an input every {}", subject(&busy.nodes), busy.every),
        FaultKind::Disk(disks) => match disks.sync.filter(|_| !disks.fails) {
            Some(time) => format!("a sync of {} takes about {}", names(&disks.nodes), time.typical()),
            None => fault_without_index(fault),
        },
        FaultKind::PauseClients(nodes) => format!("the clients of {} are paused", names(nodes)),
        FaultKind::CutClients(cut) => cut.describe(),
        FaultKind::Action(_) | program_fault!() => fault_without_index(fault),
        FaultKind::Aimed(_)
        | FaultKind::Stall(_)
        | FaultKind::Crash(_)
        | FaultKind::Wipe(_)
        | FaultKind::Pause(_)
        | FaultKind::Kill(_)
        | FaultKind::Join(_)
        | FaultKind::Suspend(_) => return None,
    })
}

/// Returns what happens when a fault ends that [`describe_beginning`] describes.
pub(super) fn describe_end(fault: &Fault) -> String {
    match &fault.fault {
        FaultKind::Hold { .. } => "the held messages are released".to_owned(),
        FaultKind::Skew(skew) => format!("the clock of {} is right again", names(&skew.nodes)),
        FaultKind::Busy(busy) => format!("{} fast again", subject(&busy.nodes)),
        FaultKind::Disk(disks) => format!("the disk of {} works again", names(&disks.nodes)),
        FaultKind::PauseClients(nodes) => format!("the clients of {} resume", names(nodes)),
        program_fault!() => words::describe_end(&fault.fault).unwrap_or_default(),
        _ => "the network heals".to_owned(),
    }
}

/// Describes a delayed or duplicated message.
/// `None` for other deviations, which the events that they cause show.
pub(super) fn describe_deviation(deviation: &Deviation) -> Option<String> {
    match deviation {
        Deviation::Delay(late) => Some(format!("a message from {} to {} is delayed", late.from, late.to)),
        Deviation::Duplicate(late) => {
            Some(format!("a message from {} to {} is duplicated", late.from, late.to))
        }
        Deviation::Lose(_) | Deviation::Crash(_) | Deviation::Wipe(_) | Deviation::Pause(_) => None,
    }
}

/// Returns words such as "messages from n0 take about 500ms".
fn describe_links(change: &LinkOverride, cluster: &[NodeId]) -> String {
    let end = |word: &str, nodes: &Option<NodeSet>| {
        nodes.as_ref().map(|nodes| format!(" {word} {}", names(nodes))).unwrap_or_default()
    };

    let links = match &change.between {
        Some([a, b]) if a == b && cluster.iter().all(|node| a.contains(*node)) => " between nodes".to_owned(),
        Some([a, b]) if a == b => format!(" among {}", names(a)),
        Some([a, b]) => format!(" between {} and {}", names(a), names(b)),
        None => end("from", &change.from) + &end("to", &change.to),
    };

    let percent = |chance: Chance| (chance.as_f64() * 1e6).round() / 1e4;
    let effects = [
        change.latency.map(|latency| format!("take about {}", latency.typical())),
        change.loss.map(|loss| format!("get lost ({} %)", percent(loss))),
        change.duplicate.map(|duplicate| format!("arrive twice ({} %)", percent(duplicate))),
    ];
    format!("messages{links} {}", effects.into_iter().flatten().collect::<Vec<_>>().join(" or "))
}

fn describe_skew(Skew { nodes, offset, rate }: &Skew) -> String {
    let mut errors = Vec::new();
    if *offset != Offset::ZERO {
        let offset = offset.to_string();
        errors.push(match offset.strip_prefix('-') {
            Some(span) => format!("is {span} behind"),
            None => format!("is {} ahead", offset.trim_start_matches('+')),
        });
    }

    if *rate != Rate::default() || errors.is_empty() {
        let rate = serde_json::to_string(rate).expect("a rate can be written as JSON");
        errors.push(format!("runs at {rate} times the speed"));
    }

    format!("the clock of {} {}", names(nodes), errors.join(" and "))
}

fn describe_partition(groups: &[Group], cluster: &[NodeId]) -> String {
    let is_named =
        |node| groups.iter().any(|group| matches!(group, Group::Nodes(nodes) if nodes.contains(node)));
    let members = |group: &Group| -> Vec<NodeId> {
        let belongs = |node: &NodeId| match group {
            Group::Nodes(nodes) => nodes.contains(*node),
            Group::Rest => !is_named(*node),
        };
        cluster.iter().copied().filter(belongs).collect()
    };

    let mut sides: Vec<Vec<NodeId>> = groups.iter().map(members).filter(|side| !side.is_empty()).collect();
    sides.sort_by_key(Vec::len);
    let set = |side: &Vec<NodeId>| NodeSet::from_nodes(side.iter().copied());
    match &sides[..] {
        [small, large] if small.len() + large.len() == cluster.len() && small.len() == 1 => {
            format!("{} cut off", subject(&set(small)))
        }
        [small, large] => format!("{} cut off from {}", subject(&set(small)), names(&set(large))),
        _ => format!(
            "the network splits: {}",
            sides.iter().map(|side| names(&set(side))).collect::<Vec<_>>().join(" | ")
        ),
    }
}

fn names(nodes: &NodeSet) -> String {
    if nodes.is_empty() {
        "the rest".to_owned()
    } else {
        truncate_chars(&nodes.to_string(), MAX_NODES_CHARS).into_owned()
    }
}

/// Returns "n1 is" or "n1, n3 are".
fn subject(nodes: &NodeSet) -> String {
    format!("{} {}", names(nodes), if nodes.iter().nth(1).is_some() { "are" } else { "is" })
}
