//! Faults as data: their notation in scenario files, and the random choices that are drawn from the seed before a run.
//!
//! Each fault is one entry with a start (included) and an end (excluded), so a fault cannot be removed only in part. The
//! [network](super::network) applies faults of links, the [simulator](super) those of hosts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::base::id::{Members, NodeId, NodeSet, or_rest};
use crate::base::ratio::Rate;
use crate::base::rng::Key;
use crate::base::time::{Offset, Span, Time};
use crate::sim::network::{Cut, LinkOverride, NodeBits};

mod duration;
mod history;
mod nemesis;
mod partition;
mod schedule;

pub use history::FaultHistory;
pub use nemesis::{Churn, Nemesis, NemesisKind};
pub use partition::{DrawnPartition, Group, Partition};

use partition::draw_partition;
pub use schedule::{
    FaultTransition, TransitionKind, end_pulses, insert_transition, next_pulse, schedule_transitions,
};

/// A fault in a scenario file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// Start of the fault.
    pub at: Time,
    /// Duration of the fault, or "ever": it never ends. Without this key, the fault lasts until the end of the storm, the phase with load and
    /// faults.
    #[serde(rename = "for", default, skip_serializing_if = "Option::is_none", with = "duration")]
    #[schemars(schema_with = "duration::schema")]
    pub lasts: Option<Span>,
    /// The kind of fault.
    pub fault: FaultKind,
}

/// The effect of a fault while it lasts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum FaultKind {
    /// Cuts all links between different groups of nodes.
    Partition(Partition),
    /// Cuts the links from some nodes to others, in one direction.
    Cut {
        /// The senders. "rest" means all nodes that `to` does not name.
        #[schemars(schema_with = "or_rest")]
        from: NodeSet,
        /// The receivers. "rest" means all nodes that `from` does not name.
        #[schemars(schema_with = "or_rest")]
        to: NodeSet,
    },
    /// Changes the loss, latency or duplication of some links.
    Link(LinkOverride),
    /// Takes nodes down. The nodes restart with their disks.
    Crash(NodeSet),
    /// Takes nodes down. The nodes restart with empty disks.
    Wipe(NodeSet),
    /// Pauses nodes. When the nodes resume, they receive all messages that arrived in the meantime.
    Pause(NodeSet),
    /// Makes the clocks of nodes wrong.
    Skew(Skew),
    /// Kills the processes of nodes, as Maelstrom does. They restart with their disks, and receive the first 10 messages and requests that
    /// were sent to them in the meantime.
    Kill(NodeSet),
    /// Starts nodes that were not there before.
    Join(NodeSet),
    /// Makes nodes slow: they handle an input only every so often.
    Busy(Busy),
    /// Stops the processes of nodes, as Maelstrom's `pause` does. When they resume, they receive the first 10 messages and requests that
    /// were sent to them in the meantime.
    Suspend(NodeSet),
}

/// A clock fault: clocks are ahead or behind by an offset, run too fast or too slowly, or both.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Skew {
    /// The nodes whose clocks are wrong.
    pub nodes: NodeSet,
    /// How far the clocks are ahead. A negative value such as "-2s" means behind.
    #[serde(default)]
    pub offset: Offset,
    /// Speed of the clocks: 1 is correct, 2 is twice as fast. A timer runs at the speed that its clock had when the timer was set.
    #[serde(default)]
    pub rate: Rate,
}

/// Slow nodes, for example on an overloaded machine. Their inputs wait, and each is handled by itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Busy {
    /// The slow nodes.
    pub nodes: NodeSet,
    /// Time from one input to the next. Timers that are due come before messages and requests.
    pub every: Span,
}

impl FaultKind {
    /// Returns the name of the fault's kind in scenario files, such as "partition".
    pub fn name(&self) -> &'static str {
        match self {
            FaultKind::Partition(_) => "partition",
            FaultKind::Cut { .. } => "cut",
            FaultKind::Link(_) => "link",
            FaultKind::Crash(_) => "crash",
            FaultKind::Wipe(_) => "wipe",
            FaultKind::Pause(_) => "pause",
            FaultKind::Skew(_) => "skew",
            FaultKind::Kill(_) => "kill",
            FaultKind::Suspend(_) => "suspend",
            FaultKind::Join(_) => "join",
            FaultKind::Busy(_) => "busy",
        }
    }
}

#[cfg(feature = "cli")]
impl FaultKind {
    /// Returns what the fault does, in words for readers who do not know scenario files.
    pub fn description(&self) -> &'static str {
        match self {
            FaultKind::Link(change) if change.loss.is_some() => "lossy links",
            FaultKind::Link(change) if change.latency.is_some() => "slow links",
            FaultKind::Link(_) => "changed links",
            FaultKind::Cut { .. } => "one-way cut",
            FaultKind::Skew(_) => "wrong clock",
            FaultKind::Wipe(_) => "crash with a lost disk",
            FaultKind::Suspend(_) => "pause",
            FaultKind::Join(_) => "late start",
            FaultKind::Busy(_) => "slow node",
            FaultKind::Partition(_) | FaultKind::Crash(_) | FaultKind::Pause(_) | FaultKind::Kill(_) => {
                self.name()
            }
        }
    }
}

impl Fault {
    /// Returns the fault with all random choices made. The draws are keyed by the kind and the start of the fault, so removing another
    /// fault does not change them. `ordinal` is the number of earlier faults with the same start.
    pub fn drawn(&self, seed: u64, members: &Members, ordinal: u64) -> Fault {
        let FaultKind::Partition(Partition::Drawn(kind)) = &self.fault else { return self.clone() };
        let mut stream =
            Key::new(seed, "fault").with(self.at.as_nanos()).with(*kind as u64).with(ordinal).stream();
        Fault { fault: FaultKind::Partition(draw_partition(*kind, members, &mut stream)), ..self.clone() }
    }

    /// Checks the fault for a cluster. Returns the path of the invalid key, relative to the fault, and a description.
    pub fn problem(&self, members: &Members) -> Option<(String, String)> {
        if matches!(self.fault, FaultKind::Join(_)) && self.lasts.is_some() {
            return Some(("for".into(), "a node joins at one instant; remove `for`".into()));
        }
        if self.lasts == Some(Span::ZERO) {
            return Some((
                "for".into(),
                "a fault that lasts 0s has no effect; write a longer duration, or leave out `for`".into(),
            ));
        }
        let path = |suffix: &str| format!("fault.{}{suffix}", self.fault.name());
        let check = |suffix: String, nodes: &NodeSet| match nodes.greatest() {
            None => Some((path(&suffix), "no node is named".to_owned())),
            Some(node) if node.0 >= members.count() => Some((
                path(&suffix),
                format!("there is no {node}; the nodes are n0 to n{}", members.count() - 1),
            )),
            Some(_) => None,
        };
        match &self.fault {
            FaultKind::Partition(Partition::Drawn(_)) => None,
            FaultKind::Partition(Partition::Ring { ring }) => check(".ring".into(), ring)
                .or_else(|| duplicate_error(ring).map(|text| (path(".ring"), text))),
            FaultKind::Partition(Partition::Groups(groups)) => {
                let mut listed = NodeSet::default();
                let mut rest_count = 0;
                for (index, group) in groups.iter().enumerate() {
                    match group {
                        Group::Rest => rest_count += 1,
                        Group::Nodes(nodes) => {
                            if let Some(problem) = check(format!(".{index}"), nodes) {
                                return Some(problem);
                            }
                            listed = NodeSet::of(listed.iter().chain(nodes.iter()));
                            if let Some(text) = duplicate_error(&listed) {
                                return Some((path(&format!(".{index}")), text));
                            }
                        }
                    }
                }
                match rest_count > 1 {
                    true => Some((path(""), "only one group can be \"rest\"".into())),
                    false if groups.len() < 2 => {
                        Some((path(""), "a partition needs two groups or more".into()))
                    }
                    false => None,
                }
            }
            FaultKind::Cut { from, to } => check(".from".into(), from).or_else(|| check(".to".into(), to)),
            FaultKind::Link(change) => {
                if let Some([a, b]) = &change.between {
                    if change.from.is_some() || change.to.is_some() {
                        let text = "write either `between` or `from` and `to`".to_owned();
                        return Some((path(".between"), text));
                    }
                    let problem = check(".between.0".into(), a).or_else(|| check(".between.1".into(), b));
                    if problem.is_some() {
                        return problem;
                    }
                }
                let from = change.from.as_ref().and_then(|nodes| check(".from".into(), nodes));
                let to = change.to.as_ref().and_then(|nodes| check(".to".into(), nodes));
                let latency =
                    change.latency.and_then(|latency| latency.problem()).map(|text| (path(".latency"), text));
                let is_empty =
                    change.latency.is_none() && change.loss.is_none() && change.duplicate.is_none();
                let no_effect = is_empty.then(|| {
                    (path(""), "the fault changes nothing; add latency, loss or duplicate".to_owned())
                });
                from.or(to).or(latency).or(no_effect)
            }
            FaultKind::Crash(nodes)
            | FaultKind::Wipe(nodes)
            | FaultKind::Pause(nodes)
            | FaultKind::Kill(nodes)
            | FaultKind::Join(nodes)
            | FaultKind::Suspend(nodes) => check(String::new(), nodes),
            FaultKind::Busy(Busy { nodes, every }) => {
                let zero_error = || (path(".every"), "0s has no effect; write a longer duration".to_owned());
                check(".nodes".into(), nodes).or_else(|| every.is_zero().then(zero_error))
            }
            FaultKind::Skew(Skew { nodes, offset, rate }) => {
                let is_correct = *offset == Offset::ZERO && *rate == Rate::TRUE;
                let no_effect =
                    || (path(""), "the fault changes nothing; add an offset or a rate".to_owned());
                check(".nodes".into(), nodes).or_else(|| is_correct.then(no_effect))
            }
        }
    }

    /// Returns the links that the fault cuts, or `None` if it is not a partition or a cut.
    ///
    /// # Panics
    /// If the fault has random choices that are not made yet.
    pub fn cut(&self, members: &Members) -> Option<Cut> {
        let count = members.count();
        match &self.fault {
            FaultKind::Partition(Partition::Drawn(_)) => {
                unreachable!("the random choices of a fault are made before the run")
            }
            FaultKind::Partition(Partition::Groups(groups)) => {
                let rest = groups.iter().position(|group| *group == Group::Rest).map(|index| index as u32);
                let mut group_of = vec![rest; count as usize];
                for (index, group) in groups.iter().enumerate() {
                    if let Group::Nodes(nodes) = group {
                        nodes.iter().for_each(|node| group_of[node.index()] = Some(index as u32));
                    }
                }
                Some(Cut::Groups(group_of))
            }
            FaultKind::Partition(Partition::Ring { ring }) => {
                let mut positions = vec![None; count as usize];
                let mut len = 0;
                for node in ring.iter() {
                    positions[node.index()] = Some(len);
                    len += 1;
                }
                if len == 3 {
                    // With three nodes, the nearest majority would be all of them. So cut one link, and the ring becomes a path.
                    return Some(Cut::Groups(
                        positions.iter().map(|position| position.filter(|position| *position != 1)).collect(),
                    ));
                }
                // A majority of p nodes is a node and floor(p/2) others: half of them on each side, rounded up.
                Some(Cut::Ring { place: positions, len, reach: (len / 2).div_ceil(2) })
            }
            FaultKind::Cut { from, to } => {
                Some(Cut::OneWay(NodeBits::of(from.iter(), count), NodeBits::of(to.iter(), count)))
            }
            FaultKind::Link(_)
            | FaultKind::Crash(_)
            | FaultKind::Wipe(_)
            | FaultKind::Pause(_)
            | FaultKind::Skew(_)
            | FaultKind::Kill(_)
            | FaultKind::Join(_)
            | FaultKind::Busy(_)
            | FaultKind::Suspend(_) => None,
        }
    }

    /// Returns when the fault begins and ends, [`Time::MAX`] if never. A node that joins is absent until then.
    pub fn period(&self, storm_end: Time) -> (Time, Time) {
        let end = match self.lasts {
            _ if matches!(self.fault, FaultKind::Join(_)) => return (Time::ZERO, self.at),
            None => storm_end,
            Some(Span::EVER) => Time::MAX,
            Some(duration) => (self.at + duration).min(storm_end),
        };
        (self.at, end)
    }

    /// Returns the fault with its nodes renumbered. All random choices must be made.
    #[cfg(all(unix, feature = "cli"))]
    pub fn map_nodes(self, map: impl Fn(NodeId) -> NodeId) -> Fault {
        let map_set = |nodes: NodeSet| NodeSet::of(nodes.iter().map(&map));
        let fault = match self.fault {
            FaultKind::Partition(Partition::Groups(groups)) => {
                let group = |group| match group {
                    Group::Nodes(nodes) => Group::Nodes(map_set(nodes)),
                    Group::Rest => Group::Rest,
                };
                FaultKind::Partition(Partition::Groups(groups.into_iter().map(group).collect()))
            }
            FaultKind::Partition(Partition::Ring { ring }) => {
                FaultKind::Partition(Partition::Ring { ring: map_set(ring) })
            }
            drawn @ FaultKind::Partition(Partition::Drawn(_)) => drawn,
            FaultKind::Cut { from, to } => FaultKind::Cut { from: map_set(from), to: map_set(to) },
            FaultKind::Link(change) => {
                let between = change.between.map(|groups| groups.map(map_set));
                FaultKind::Link(LinkOverride {
                    between,
                    from: change.from.map(map_set),
                    to: change.to.map(map_set),
                    ..change
                })
            }
            FaultKind::Crash(nodes) => FaultKind::Crash(map_set(nodes)),
            FaultKind::Wipe(nodes) => FaultKind::Wipe(map_set(nodes)),
            FaultKind::Pause(nodes) => FaultKind::Pause(map_set(nodes)),
            FaultKind::Skew(skew) => FaultKind::Skew(Skew { nodes: map_set(skew.nodes), ..skew }),
            FaultKind::Kill(nodes) => FaultKind::Kill(map_set(nodes)),
            FaultKind::Suspend(nodes) => FaultKind::Suspend(map_set(nodes)),
            FaultKind::Join(nodes) => FaultKind::Join(map_set(nodes)),
            FaultKind::Busy(busy) => FaultKind::Busy(Busy { nodes: map_set(busy.nodes), ..busy }),
        };
        Fault { fault, ..self }
    }

    /// Returns whether the fault cuts links.
    #[cfg(feature = "cli")]
    pub fn is_cut(&self) -> bool {
        matches!(self.fault, FaultKind::Partition(_) | FaultKind::Cut { .. })
    }

    /// Returns the nodes that the fault takes down or stops for ever. Busy nodes do not count, because they still answer; nor do nodes that never
    /// join, because they are not members.
    pub fn gone(&self) -> Option<&NodeSet> {
        let stops = !matches!(self.fault, FaultKind::Busy(_) | FaultKind::Join(_));
        self.hosts().filter(|_| stops && self.lasts == Some(Span::EVER))
    }

    /// Returns the nodes that the fault takes down, pauses, slows or starts late. `None` for faults of links and clocks.
    pub fn hosts(&self) -> Option<&NodeSet> {
        match &self.fault {
            FaultKind::Crash(nodes)
            | FaultKind::Wipe(nodes)
            | FaultKind::Pause(nodes)
            | FaultKind::Kill(nodes)
            | FaultKind::Join(nodes)
            | FaultKind::Suspend(nodes) => Some(nodes),
            FaultKind::Busy(busy) => Some(&busy.nodes),
            FaultKind::Partition(_) | FaultKind::Cut { .. } | FaultKind::Link(_) | FaultKind::Skew(_) => None,
        }
    }

    /// Returns those of the [`hosts`](Fault::hosts) that are members of the cluster, in the order of the scenario file.
    pub(super) fn hosts_among(&self, members: &Members) -> Vec<NodeId> {
        let hosts = self.hosts().into_iter().flat_map(NodeSet::iter);
        hosts.filter(|node| members.contains(*node)).collect()
    }
}

fn duplicate_error(nodes: &NodeSet) -> Option<String> {
    let mut sorted: Vec<NodeId> = nodes.iter().collect();
    sorted.sort_unstable();
    sorted.windows(2).find(|pair| pair[0] == pair[1]).map(|pair| format!("{} is named twice", pair[0]))
}
