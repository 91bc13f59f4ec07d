//! Faults as data: their notation in scenario files, the nodes that they affect, and when.
//!
//! Each fault is one entry with both its start (included) and its end (excluded).
//! The [network](super::network) applies faults of links, and the [simulator](super) applies faults of hosts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::base::id::{Members, NodeId, NodeSet, schema_with_rest};
use crate::base::ratio::Rate;
use crate::base::time::{Offset, Span, Time};
use crate::sim::network::LinkOverride;

mod aimed;
mod cycles;
mod duration;
pub mod group;
mod history;
pub mod long_outage;
pub mod machine;
mod names;
mod nemesis;
mod partition;
pub mod program;
mod schedule;
pub mod scope;
mod stall;
pub(crate) mod swarm;
pub mod system;
pub mod table;
pub mod tcp;
mod validation;

pub use aimed::{Activity, AimedFault, Outage};
pub use history::FaultHistory;
use machine::{BadLookups, ChildKill, ClockStep, FullDisk, NewAddress};
pub use nemesis::{Churn, Nemesis, NemesisKind};
pub use nemesis::{draw_extreme_skew, draw_kind};
pub use partition::{DrawnPartition, Group, Partition};
use program::{node_sets_mut, program_fault};
pub use schedule::{
    FaultTransition, TransitionKind, cancel_next_pulse, insert_transition, next_pulse, schedule_transitions,
};
pub use stall::StallFault;
use system::{Action, ClientCut, OneClient, Stop};
use tcp::TcpFault;

pub use super::disk::DiskFault;

/// A fault in a scenario file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// Start of the fault.
    pub at: Time,
    /// Duration of the fault, or "ever": it never ends.
    /// Without this key, the fault lasts until the end of the load.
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
        #[schemars(schema_with = "schema_with_rest")]
        from: NodeSet,
        /// The receivers. "rest" means all nodes that `from` does not name.
        #[schemars(schema_with = "schema_with_rest")]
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
    /// Kills the processes of nodes, as Maelstrom does. They restart with their disks, and receive the first
    /// 10 messages and requests that were sent to them in the meantime.
    Kill(NodeSet),
    /// Starts nodes that were not there before.
    Join(NodeSet),
    /// Makes nodes slow: they handle an input only every so often.
    Busy(Busy),
    /// Stops the processes of nodes, as Maelstrom's `pause` does. When they resume, they receive the first 10
    /// messages and requests that were sent to them in the meantime.
    Suspend(NodeSet),
    /// Makes disks slow, or lets them fail. It affects only nodes that say when they sync.
    Disk(DiskFault),
    /// Holds back the messages from some nodes to others.
    /// When the fault ends, they arrive at once and in order.
    Hold {
        /// The senders. "rest" means all nodes that `to` does not name.
        #[schemars(schema_with = "schema_with_rest")]
        from: NodeSet,
        /// The receivers. "rest" means all nodes that `from` does not name.
        #[schemars(schema_with = "schema_with_rest")]
        to: NodeSet,
    },
    /// Now and then holds back a thread before a system call, to find races. It affects only traced programs.
    #[doc(hidden)]
    Stall(StallFault),
    /// Waits for a sync or a stall of some nodes, and crashes or kills them just before it ends.
    #[doc(hidden)]
    Aimed(AimedFault),
    /// Pauses the client programs (`--client`) of these nodes.
    PauseClients(NodeSet),
    /// Cuts the links between client programs and some nodes.
    #[doc(hidden)]
    CutClients(ClientCut),
    /// Begins an action of the system file.
    #[doc(hidden)]
    Action(Action),
    /// Resets one TCP connection while both hosts stay up. Each end that the reset reaches gets ECONNRESET.
    #[doc(hidden)]
    Reset(TcpFault),
    /// Lets the TCP data of programs arrive in parts, in both directions.
    #[doc(hidden)]
    Split(TcpFault),
    /// Sends servers SIGTERM. Each starts again when it has exited and the fault has ended.
    #[doc(hidden)]
    Stop(Stop),
    /// Steps wall clocks forward or back.
    #[doc(hidden)]
    ClockStep(ClockStep),
    /// Fills the disks of nodes with files: a write is cut short, and then fails with ENOSPC.
    #[doc(hidden)]
    FullDisk(FullDisk),
    /// Lets the DNS look-ups of programs fail, or makes them slow.
    #[doc(hidden)]
    Lookups(BadLookups),
    /// Kills programs, and starts them again with other IP addresses.
    #[doc(hidden)]
    NewAddress(NewAddress),
    /// Drops all further packets of one TCP connection, and tells neither end. New connections work.
    #[doc(hidden)]
    SilentDrop(TcpFault),
    /// Kills one child process of a program.
    #[doc(hidden)]
    KillChild(ChildKill),
    /// Pauses one client program, or cuts it off.
    #[doc(hidden)]
    OneClient(OneClient),
}

/// A clock fault: clocks are ahead or behind by an offset, run too fast or too slowly, or both.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Skew {
    /// The nodes whose clocks are wrong.
    pub nodes: NodeSet,
    /// How far the clocks are ahead. A negative value such as "-2s" means behind.
    #[serde(default)]
    pub offset: Offset,
    /// Speed of the clocks: 1 is correct, 2 is twice as fast.
    /// A timer runs at the speed that its clock had when the timer was set.
    #[serde(default)]
    pub rate: Rate,
}

/// Slow nodes, for example on an overloaded machine. Their inputs wait, and each is handled by itself.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Busy {
    /// The slow nodes.
    pub nodes: NodeSet,
    /// Time from one input to the next. Timers that are due come before messages and requests.
    pub every: Span,
}

impl Fault {
    /// Returns the (start, end) of the fault.
    ///
    /// A permanent fault ends at [`Time::MAX`], and any other at `storm_end` at the latest. The period of a
    /// `Join` is the time in which its nodes are absent: from time 0 until they join.
    pub fn period(&self, storm_end: Time) -> (Time, Time) {
        if matches!(self.fault, FaultKind::Join(_)) {
            return (Time::ZERO, self.at);
        }

        let end = match self.lasts {
            None => storm_end,
            Some(Span::FOREVER) => Time::MAX,
            Some(duration) => (self.at + duration).min(storm_end),
        };
        (self.at, end)
    }

    /// Returns the fault with its nodes renumbered. Its random choices must already be resolved.
    pub fn map_nodes(self, map: impl Fn(NodeId) -> NodeId) -> Fault {
        let map_set = |nodes: NodeSet| NodeSet::from_nodes(nodes.iter().map(&map));
        let fault = match self.fault {
            FaultKind::Partition(partition) => FaultKind::Partition(partition.map_sets(&map_set)),
            FaultKind::Cut { from, to } => FaultKind::Cut { from: map_set(from), to: map_set(to) },
            FaultKind::Link(change) => {
                let between = change.between.map(|groups| groups.map(map_set));
                let from = change.from.map(map_set);
                let to = change.to.map(map_set);
                FaultKind::Link(LinkOverride { between, from, to, ..change })
            }
            FaultKind::Crash(nodes) => FaultKind::Crash(map_set(nodes)),
            FaultKind::Wipe(nodes) => FaultKind::Wipe(map_set(nodes)),
            FaultKind::Pause(nodes) => FaultKind::Pause(map_set(nodes)),
            FaultKind::Skew(skew) => FaultKind::Skew(Skew { nodes: map_set(skew.nodes), ..skew }),
            FaultKind::Kill(nodes) => FaultKind::Kill(map_set(nodes)),
            FaultKind::Suspend(nodes) => FaultKind::Suspend(map_set(nodes)),
            FaultKind::PauseClients(nodes) => FaultKind::PauseClients(map_set(nodes)),
            FaultKind::CutClients(cut) => {
                FaultKind::CutClients(ClientCut { nodes: map_set(cut.nodes), ..cut })
            }
            FaultKind::Action(action) => FaultKind::Action(Action { nodes: map_set(action.nodes), ..action }),
            mut fault @ program_fault!() => {
                for nodes in node_sets_mut(&mut fault) {
                    *nodes = map_set(std::mem::take(nodes));
                }
                fault
            }
            FaultKind::Join(nodes) => FaultKind::Join(map_set(nodes)),
            FaultKind::Busy(busy) => FaultKind::Busy(Busy { nodes: map_set(busy.nodes), ..busy }),
            FaultKind::Disk(disks) => FaultKind::Disk(DiskFault { nodes: map_set(disks.nodes), ..disks }),
            FaultKind::Hold { from, to } => FaultKind::Hold { from: map_set(from), to: map_set(to) },
            FaultKind::Stall(stall) => FaultKind::Stall(StallFault { nodes: map_set(stall.nodes), ..stall }),
            FaultKind::Aimed(aimed) => FaultKind::Aimed(AimedFault { nodes: map_set(aimed.nodes), ..aimed }),
        };
        Fault { fault, ..self }
    }

    /// Returns whether the fault cuts links.
    pub fn is_cut(&self) -> bool {
        matches!(self.fault, FaultKind::Partition(_) | FaultKind::Cut { .. })
    }

    /// Returns the nodes that the fault takes down or pauses forever, or `None` if it does neither.
    /// `Busy` does not count, because its nodes still answer. Nor does `Join`, because its nodes are not
    /// members until they join.
    pub fn permanently_down(&self) -> Option<&NodeSet> {
        let stops_nodes = !matches!(self.fault, FaultKind::Busy(_) | FaultKind::Join(_));
        if stops_nodes && self.lasts == Some(Span::FOREVER) { self.hosts() } else { None }
    }

    /// Returns the nodes that the fault takes down, pauses, slows or starts late.
    ///
    /// Returns `None` for all other faults, such as those of links, clocks, disks, threads and clients. That
    /// includes an aimed fault, which adds a separate crash or kill, and a stop, whose hosts stay up.
    pub fn hosts(&self) -> Option<&NodeSet> {
        // This is the only one of the `program_fault`s that takes hosts down.
        if let FaultKind::NewAddress(new) = &self.fault {
            return Some(&new.nodes);
        }
        match &self.fault {
            FaultKind::Crash(nodes)
            | FaultKind::Wipe(nodes)
            | FaultKind::Pause(nodes)
            | FaultKind::Kill(nodes)
            | FaultKind::Join(nodes)
            | FaultKind::Suspend(nodes) => Some(nodes),
            FaultKind::Busy(busy) => Some(&busy.nodes),
            FaultKind::Partition(_)
            | FaultKind::Cut { .. }
            | FaultKind::Link(_)
            | FaultKind::Skew(_)
            | FaultKind::Disk(_)
            | FaultKind::Hold { .. }
            | FaultKind::Stall(_)
            | FaultKind::Aimed(_)
            | FaultKind::PauseClients(_)
            | FaultKind::CutClients(_)
            | FaultKind::Action(_)
            | program_fault!() => None,
        }
    }

    /// Returns the affected [`hosts`](Fault::hosts) that are members of the cluster, in the order of the
    /// scenario file.
    #[doc(hidden)]
    pub fn hosts_among(&self, members: &Members) -> Vec<NodeId> {
        let Some(hosts) = self.hosts() else { return Vec::new() };
        hosts.iter().filter(|node| members.contains(*node)).collect()
    }
}
