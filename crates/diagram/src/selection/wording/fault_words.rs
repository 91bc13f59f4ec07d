//! Faults in plain words, such as "n4 is cut off" and "the network heals".

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::percentage::format_percentage;
use rumormill_engine::base::ratio::{Chance, Rate};
use rumormill_engine::base::text::truncate_chars;
use rumormill_engine::base::time::Offset;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::program::{program_fault, words};
use rumormill_engine::sim::fault::{Fault, FaultKind, Group, Partition, Skew};
use rumormill_engine::sim::network::LinkOverride;
use rumormill_engine::watch::descriptions::digits::{round_offset, round_ratio, round_span};
use rumormill_engine::watch::descriptions::fault_without_index;

const MAX_NODES_CHARS: usize = 40;

/// Returns what a fault does when it begins.
/// `None` for crashes, pauses, stalls and joins, which the events of their nodes show.
pub(crate) fn describe_beginning(fault: &Fault, cluster: &[NodeId]) -> Option<String> {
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
        FaultKind::Busy(busy) => {
            format!("{} slow: an input every {}", subject(&busy.nodes), round_span(busy.every))
        }
        FaultKind::Disk(disks) => match disks.sync {
            Some(time) if !disks.fails => {
                format!("a sync of {} takes about {}", names(&disks.nodes), round_span(time.typical()))
            }
            Some(_) | None => fault_without_index(fault),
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

/// Returns what happens when a fault ends. It is meant only for faults that [`describe_beginning`] describes.
pub(crate) fn describe_end(fault: &Fault) -> String {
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
pub(crate) fn describe_deviation(deviation: &Deviation) -> Option<String> {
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
    let links = match &change.between {
        Some([a, b]) if a == b && cluster.iter().all(|node| a.contains(*node)) => " between nodes".to_owned(),
        Some([a, b]) if a == b => format!(" among {}", names(a)),
        Some([a, b]) => format!(" between {} and {}", names(a), names(b)),
        None => describe_side("from", change.from.as_ref()) + &describe_side("to", change.to.as_ref()),
    };

    let mut effects = Vec::new();
    if let Some(latency) = change.latency {
        effects.push(format!("take about {}", round_span(latency.typical())));
    }
    if let Some(loss) = change.loss {
        effects.push(format!("get lost ({})", format_chance(loss)));
    }
    if let Some(duplicate) = change.duplicate {
        effects.push(format!("arrive twice ({})", format_chance(duplicate)));
    }
    format!("messages{links} {}", effects.join(" or "))
}

/// Returns words such as " from n0", or "" if the side has no restriction.
fn describe_side(preposition: &str, nodes: Option<&NodeSet>) -> String {
    match nodes {
        Some(nodes) => format!(" {preposition} {}", names(nodes)),
        None => String::new(),
    }
}

fn format_chance(chance: Chance) -> String {
    format_percentage(round_ratio(chance.as_f64()))
}

/// Returns words such as "the clock of n1 is 2s ahead". A skew without any error is described by its rate.
fn describe_skew(Skew { nodes, offset, rate }: &Skew) -> String {
    let mut errors = Vec::new();
    if *offset != Offset::ZERO {
        let offset = round_offset(*offset).to_string();
        errors.push(match offset.strip_prefix('-') {
            Some(span) => format!("is {span} behind"),
            None => format!("is {} ahead", offset.trim_start_matches('+')),
        });
    }

    if *rate != Rate::default() || errors.is_empty() {
        errors.push(format!("runs at {:?} times the speed", round_ratio(rate.as_f64())));
    }

    format!("the clock of {} {}", names(nodes), errors.join(" and "))
}

/// Returns words such as "n4 is cut off from n0, n1", with the smaller side first.
/// The other side is not named if it is all the rest of the cluster and a single node is cut off.
fn describe_partition(groups: &[Group], cluster: &[NodeId]) -> String {
    let mut sides: Vec<NodeSet> = groups.iter().map(|group| list_members(group, groups, cluster)).collect();
    sides.retain(|side| !side.is_empty());
    sides.sort_by_cached_key(|side| side.iter().count());

    match &sides[..] {
        [small, large] if small.iter().count() == 1 && large.iter().count() + 1 == cluster.len() => {
            format!("{} cut off", subject(small))
        }
        [small, large] => format!("{} cut off from {}", subject(small), names(large)),
        _ => format!("the network splits: {}", sides.iter().map(names).collect::<Vec<_>>().join(" | ")),
    }
}

/// Returns the nodes of the cluster that are in `group`, which is one of the `groups` of a partition.
/// `Group::Rest` has the nodes that no other group names.
fn list_members(group: &Group, groups: &[Group], cluster: &[NodeId]) -> NodeSet {
    let members = cluster.iter().copied().filter(|&node| match group {
        Group::Nodes(nodes) => nodes.contains(node),
        Group::Rest => {
            !groups.iter().any(|other| matches!(other, Group::Nodes(nodes) if nodes.contains(node)))
        }
    });
    NodeSet::from_nodes(members)
}

/// Returns the names of the nodes, shortened if they are many, or "the rest" for an empty set.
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
