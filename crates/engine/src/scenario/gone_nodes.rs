//! The nodes that are gone: those that faults without an end take from the cluster.
//!
//! A fault of nodes takes the nodes that it names. A fault of links takes its smaller side, or both sides if
//! they are equal. So the remaining nodes are healthy, and all links between them work.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::Scenario;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::Chance;
use crate::base::time::{Span, Time};
use crate::sim::deviations::Deviation;
use crate::sim::fault::{Fault, FaultHistory, FaultKind};
use crate::sim::network::{Cut, LinkOverride, NodeBits, Override};
use crate::workload::{FaultLog, FaultPeriod};

/// The highest probability of loss of a mild fault.
const MAX_MILD_LOSS: f64 = 0.1;
/// How far a clock may be ahead or behind in a mild fault.
const MAX_MILD_OFFSET: Span = Span::from_secs(1);
/// The speeds of a clock in a mild fault.
const MILD_RATES: RangeInclusive<f64> = 0.5..=2.0;

impl Scenario {
    /// Returns the nodes that are gone at the end of a run, each with the time from which it is.
    #[doc(hidden)]
    pub fn list_gone_nodes(&self) -> BTreeMap<NodeId, Time> {
        let mut gone = BTreeMap::new();
        if !self.has_lasting_damage() {
            return gone;
        }

        let members = self.members();
        let mut damage = self.resolve_listed_faults();
        damage.retain(is_lasting);
        for change in self.list_dead_network_links() {
            damage.push(Fault { at: Time::ZERO, lasts: Some(Span::FOREVER), fault: FaultKind::Link(change) });
        }

        for fault in &damage {
            for node in list_taken_nodes(fault, &members) {
                let since = gone.entry(node).or_insert(fault.at);
                *since = fault.at.min(*since);
            }
        }
        gone
    }

    /// Returns the nodes that are down or paused forever, and all others that are gone if the scenario
    /// tolerates so many. Judges ask nothing of them.
    pub fn permanently_down(&self) -> NodeSet {
        let stopped = self.faults.iter().filter_map(Fault::permanently_down).flat_map(NodeSet::iter);
        let running = self.list_abandoned_nodes().into_iter().map(|(node, _)| node);
        NodeSet::from_nodes(stopped.chain(running))
    }

    /// Returns the gone nodes that still run, if the scenario tolerates all that are gone.
    fn list_abandoned_nodes(&self) -> Vec<(NodeId, Time)> {
        if !self.has_lasting_damage() {
            return Vec::new();
        }

        let Some(tolerated_count) = self.tolerates() else { return Vec::new() };
        let mut gone = self.list_gone_nodes();
        if gone.len() > tolerated_count as usize {
            return Vec::new();
        }

        for node in self.faults.iter().filter_map(Fault::permanently_down).flat_map(NodeSet::iter) {
            gone.remove(&node);
        }
        gone.into_iter().collect()
    }

    fn has_lasting_damage(&self) -> bool {
        self.faults.iter().any(is_lasting) || !self.list_dead_network_links().is_empty()
    }

    /// Returns the links that `network` lets lose every message.
    fn list_dead_network_links(&self) -> Vec<LinkOverride> {
        let all = LinkOverride { loss: Some(self.network.loss), ..LinkOverride::default() };
        self.network.links.iter().chain([&all]).filter(|change| is_dead(change)).cloned().collect()
    }
}

/// The faults of a run as its judge sees them.
#[derive(Clone, Copy, Debug)]
pub struct JudgedFaults<'a> {
    /// What has happened.
    pub history: FaultHistory<'a>,
    /// The scenario of the run, which says whether nodes that are cut off count as down.
    pub scenario: &'a Scenario,
}

impl FaultLog for JudgedFaults<'_> {
    fn periods(&self) -> Vec<FaultPeriod> {
        self.history.periods()
    }

    fn gone(&self) -> Vec<(NodeId, Time)> {
        [self.history.gone(), self.scenario.list_abandoned_nodes()].concat()
    }

    fn list_message_faults(&self) -> Vec<std::ops::Range<Time>> {
        let to_period = |deviation: &Deviation| match *deviation {
            Deviation::Lose(sent) => Some(sent.at..sent.at),
            Deviation::Delay(late) | Deviation::Duplicate(late) => Some(late.at..late.until),
            Deviation::Crash(_) | Deviation::Wipe(_) | Deviation::Pause(_) => None,
        };
        let mut periods: Vec<_> = self.scenario.deviations.iter().filter_map(to_period).collect();
        // Any message of an order may be late.
        if !self.scenario.order.is_empty() {
            periods.push(Time::ZERO + self.scenario.warmup..self.history.storm_end);
        }

        // A system file says itself which of its nodes the others can do without.
        if let Some(at) = self.history.sent_to_absent_at
            && !self.scenario.traits.knows_spare_nodes
        {
            periods.push(at..Time::MAX);
        }
        periods
    }

    fn has_unreliable_network(&self) -> bool {
        let network = &self.scenario.network;
        network.loss != Chance::NEVER
            || network.links.iter().any(|link| link.loss.is_some_and(|loss| loss != Chance::NEVER))
            || network.bandwidth.is_some()
            || network.longest.is_some()
    }

    fn may_block_forever(&self) -> bool {
        let has_severe_fault = self.history.faults.iter().any(|fault| is_lasting(fault) && !is_mild(fault));
        has_severe_fault || !self.gone().is_empty()
    }
}

/// Returns whether a fault only delays a node that retransmits, and not by much: a little random loss, copies
/// of messages, or a clock that is off by at most a second and a factor of two.
fn is_mild(fault: &Fault) -> bool {
    match &fault.fault {
        FaultKind::Link(change) => {
            change.latency.is_none() && change.loss.is_none_or(|loss| loss.as_f64() <= MAX_MILD_LOSS)
        }
        FaultKind::Skew(skew) => {
            skew.offset.as_nanos().unsigned_abs() <= MAX_MILD_OFFSET.as_nanos()
                && MILD_RATES.contains(&skew.rate.as_f64())
        }
        _ => false,
    }
}

/// Returns the link overrides with 100% loss that never end.
pub fn dead_links(scenario: &Scenario) -> impl Iterator<Item = &LinkOverride> {
    let of_faults = scenario.faults.iter().filter_map(|fault| match &fault.fault {
        FaultKind::Link(change) if is_lasting(fault) => Some(change),
        _ => None,
    });
    scenario.network.links.iter().chain(of_faults).filter(|change| is_dead(change))
}

fn is_lasting(fault: &Fault) -> bool {
    fault.lasts == Some(Span::FOREVER)
}

fn is_dead(change: &LinkOverride) -> bool {
    change.loss == Some(Chance::ALWAYS)
}

/// Returns the members that a lasting fault takes from the cluster.
pub fn list_taken_nodes(fault: &Fault, members: &Members) -> Vec<NodeId> {
    let named = match &fault.fault {
        FaultKind::Link(change) => return list_behind_override(change, members),
        FaultKind::Skew(skew) => Some(&skew.nodes),
        FaultKind::Disk(disks) => Some(&disks.nodes),
        _ => fault.hosts(),
    };

    if let Some(nodes) = named {
        return nodes.iter().filter(|node| members.contains(*node)).collect();
    }

    match fault.cut(members) {
        Some(Cut::Groups(groups)) => list_outside_largest_group(&groups, members),
        Some(Cut::OneWay(from, to)) => list_smaller_side([Some(&from), Some(&to)], members),
        // No node of a ring has all its links, and the effect of a fault of programs is not known.
        Some(Cut::Ring { .. }) | None => members.iter().collect(),
    }
}

/// Random loss and copies take no node away. A changed latency does, because it may exceed every timeout.
fn list_behind_override(change: &LinkOverride, members: &Members) -> Vec<NodeId> {
    if !is_dead(change) && change.latency.is_none() {
        return Vec::new();
    }

    let links = Override::new(change, members);
    match &links.between {
        Some([one, other]) => list_smaller_side([Some(one), Some(other)], members),
        None => list_smaller_side([links.from.as_ref(), links.to.as_ref()], members),
    }
}

/// Returns the smaller of two sides, or both if they are equal. `None` stands for all members.
fn list_smaller_side(sides: [Option<&NodeBits>; 2], members: &Members) -> Vec<NodeId> {
    if members.present_count() == 1 {
        return Vec::new();
    }

    let [one, other]: [Vec<NodeId>; 2] = sides
        .map(|side| members.iter().filter(|node| side.is_none_or(|side| side.contains(*node))).collect());
    match one.len().cmp(&other.len()) {
        Ordering::Less => one,
        Ordering::Greater => other,
        Ordering::Equal => [one, other].concat(),
    }
}

/// Returns the members of all groups but the largest, and also those of that one if another is as large.
/// `groups` has the group of each node.
fn list_outside_largest_group(groups: &[Option<u32>], members: &Members) -> Vec<NodeId> {
    let mut by_group: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
    for node in members.iter() {
        if let Some(group) = groups[node.index()] {
            by_group.entry(group).or_default().push(node);
        }
    }

    let mut sides: Vec<Vec<NodeId>> = by_group.into_values().collect();
    sides.sort_by_key(Vec::len);
    let has_tie = matches!(&sides[..], [.., second, largest] if second.len() == largest.len());
    if !has_tie {
        sides.pop();
    }
    sides.concat()
}

#[cfg(test)]
mod tests {
    use crate::scenario::document::Document;
    use crate::scenario::file::ScenarioFile;

    fn list_gone(fault: &str) -> Vec<u32> {
        let text = format!(
            r#"{{ "name": "x", "nodes": 5, "protocol": {{ "gossip": {{}} }}, "workload": {{ "broadcast": {{}} }},
                  "faults": [{{ "at": "1s", "for": "ever", "fault": {fault} }}] }}"#
        );
        let scenario = ScenarioFile::read(&Document::parse("x", &text).unwrap()).unwrap().scenario;
        scenario.list_gone_nodes().into_keys().map(|node| node.0).collect()
    }

    #[test]
    fn a_fault_takes_its_nodes_or_the_smaller_side_of_its_links() {
        for (fault, expected) in [
            (r#"{ "pause": ["n1", "n3"] }"#, &[1, 3][..]),
            (r#"{ "skew": { "nodes": ["n2"], "rate": 2 } }"#, &[2]),
            (r#"{ "partition": [["rest"], ["n0"], ["n4"]] }"#, &[0, 4]),
            (r#"{ "partition": [["n0", "n1"], ["n3", "n4"]] }"#, &[0, 1, 3, 4]),
            (r#"{ "partition": "ring" }"#, &[0, 1, 2, 3, 4]),
            (r#"{ "cut": { "from": ["rest"], "to": ["n2"] } }"#, &[2]),
            (r#"{ "hold": { "from": ["n0"], "to": ["n1"] } }"#, &[0, 1]),
            (r#"{ "link": { "from": ["n3"], "loss": 1 } }"#, &[3]),
            (r#"{ "link": { "loss": 0.9, "duplicate": 0.5 } }"#, &[]),
        ] {
            assert_eq!(list_gone(fault), expected, "{fault}");
        }
    }
}
