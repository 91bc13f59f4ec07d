//! Whether the faults of a run took effect: a pass says nothing about a fault that touched nothing.
//!
//! The engines record which faults met no message, input, sync or stall.
//! Warnings, reports and `regress` all ask this module.
//!
//! | fault | takes effect if |
//! |---|---|
//! | `partition`, `cut`, `hold`, a cut of clients | it drops or holds a message |
//! | `link` (`flaky`, `slow`) | a node sends a message over one of its links. Clients do not use them |
//! | `pause`, `suspend`, `busy`, a pause of one client | an input has to wait. In real time it is enough that the fault begins |
//! | `disk`, `stall` | one of its nodes syncs, or a thread stalls |
//! | `aimed` | it takes a node down |
//! | `reset`, `silent_drop`, `kill_child`, `stop` | it finds a connection, a child, or a running server |
//! | `split` | data arrives on one of its connections |
//! | `full_disk` | a call is cut short or refused, or the program asks how much space is free |
//! | `lookups` | the name server is asked about another host |
//! | `new_address` | a node starts with another address |
//! | `clock_step` | a traced program runs after the step. For other nodes it is enough that the fault begins |
//! | `action` | its command exits with status 0 |
//! | any other | it begins before the run ends |

use rumormill_engine::base::id::{Members, NodeSet};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::program::{FaultNeed, ProgramFault, program_fault};
use rumormill_engine::sim::fault::{Activity, AimedFault, Fault, FaultKind};

use super::Summary;

/// What a fault did in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultEffect {
    /// It touched a message, an input, a sync, a thread or a node.
    TookEffect,
    /// It touched nothing.
    None(NoEffectCause),
}

/// What the faults, the nemesis and the deviations of a run did together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultCoverage {
    /// The scenario asks for no fault.
    NoneRequested,
    /// The scenario asks for faults, but the run was one without faults.
    NoneTookEffect,
    /// At least one fault took effect.
    SomeTookEffect,
}

/// Why a fault had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum NoEffectCause {
    /// The run ended first.
    NotBegun,
    /// No message used the links that the fault cut.
    DropsNothing,
    /// No message used the links that the fault changed or held.
    LinksUnused,
    /// The nodes sent each other no messages at all.
    NothingBetweenNodes,
    /// There is only one node.
    SingleNode,
    /// None of the fault's nodes is in the cluster.
    NodesAbsent,
    /// The fault pauses nodes that had nothing to do.
    NodesIdle,
    /// The fault affects disks, but no node has synced.
    NoSyncs,
    /// The fault affects disks, but its nodes synced only at other times.
    MissedSyncs,
    /// The fault affects threads, but the nodes are no programs.
    NoThreads,
    /// The fault affects threads, but none of them stalled.
    NoStalls,
    /// An aimed fault has waited in vain.
    NeverTriggered,
    /// The fault affects clients, but they are no programs.
    NoClientPrograms,
    /// An action has not run, or has not exited with status 0.
    ActionFailed,
    /// The fault affects sockets, files or processes, but the nodes are no programs.
    NoPrograms,
    /// A reset or a silent drop has waited in vain.
    NoConnection,
    /// No data arrived that could be split.
    NoTcpData,
    /// A stop has found its servers down, or already stopping.
    NoServer,
    /// No program ran, or read its clock often enough.
    ClockUnread,
    /// The programs needed no more space than was left.
    NoSpaceNeeded,
    /// No program asked the name server about another host.
    NoLookups,
    /// A node was killed, but has kept its address.
    FixedAddress,
    /// There was no child process to kill.
    NoChild,
    /// No client had enough inputs, or sent a packet through its cut.
    ClientsIdle,
}

impl NoEffectCause {
    /// Returns a clause that can follow "had no effect: ".
    pub fn reason(self) -> &'static str {
        match self {
            NoEffectCause::NotBegun => "the run ended before it began",
            NoEffectCause::DropsNothing => "it dropped no message",
            NoEffectCause::LinksUnused => "no message used its links",
            NoEffectCause::NothingBetweenNodes => "the nodes send each other no messages",
            NoEffectCause::SingleNode => "there is only one node",
            NoEffectCause::NodesAbsent => "its nodes are absent",
            NoEffectCause::NodesIdle => "its nodes had nothing to do meanwhile",
            NoEffectCause::NoSyncs => "no node calls `ctx.sync`",
            NoEffectCause::MissedSyncs => "its nodes did not sync meanwhile",
            NoEffectCause::NoThreads => "only programs have threads",
            NoEffectCause::NoStalls => "no thread stalled",
            NoEffectCause::NeverTriggered => "no sync or stall began while it waited",
            NoEffectCause::NoClientPrograms => "the clients are not programs",
            NoEffectCause::ActionFailed => "its command failed, or did not end",
            NoEffectCause::NoPrograms => "only programs have sockets, files and processes",
            NoEffectCause::NoConnection => "it found no TCP connection",
            NoEffectCause::NoTcpData => "no TCP data arrived meanwhile",
            NoEffectCause::NoServer => "no server was running on its nodes",
            NoEffectCause::ClockUnread => "no program read its clock often enough meanwhile",
            NoEffectCause::NoSpaceNeeded => "no write needed more space than was left",
            NoEffectCause::NoLookups => "no name was looked up meanwhile",
            NoEffectCause::FixedAddress => {
                "it was only a kill, because other hosts do not use the name of its node"
            }
            NoEffectCause::NoChild => "it found no such child process",
            NoEffectCause::ClientsIdle => "its clients had too little to do meanwhile",
        }
    }
}

/// Returns the effect of each of [`Summary::faults`].
pub fn fault_effects(summary: &Summary, scenario: &Scenario) -> Vec<FaultEffect> {
    let run =
        FaultedRun { summary, members: scenario.members(), has_programs: !scenario.traits.is_transparent };
    let mut effects = Vec::new();
    for (index, fault) in summary.faults.iter().enumerate() {
        let cause = run.find_obstacle(index, fault).or_else(|| run.find_miss(index, fault));
        effects.push(cause.map_or(FaultEffect::TookEffect, FaultEffect::None));
    }
    effects
}

/// Returns whether the scenario asks for faults, and whether any of them took effect in this run.
pub fn fault_coverage(summary: &Summary, scenario: &Scenario) -> FaultCoverage {
    // A deviation or a step that was not missed has taken effect.
    if summary.missed.len() < scenario.deviations.len()
        || summary.missed_steps.len() < scenario.order.len()
        || fault_effects(summary, scenario).contains(&FaultEffect::TookEffect)
    {
        FaultCoverage::SomeTookEffect
    } else if scenario.faults.is_empty() && scenario.deviations.is_empty() && scenario.nemesis.is_none() {
        FaultCoverage::NoneRequested
    } else {
        FaultCoverage::NoneTookEffect
    }
}

/// What is needed to tell the effects of a run's faults.
struct FaultedRun<'a> {
    summary: &'a Summary,
    members: Members,
    has_programs: bool,
}

impl FaultedRun<'_> {
    /// Returns what has kept a fault from having an effect whatever its timing, or `None` if nothing has.
    /// For a cut, that includes dropping no message. `index` is the position of the fault in the summary.
    fn find_obstacle(&self, index: usize, fault: &Fault) -> Option<NoEffectCause> {
        let has_syncs = self.summary.disk.syncs > 0;
        match &fault.fault {
            FaultKind::Partition(_) | FaultKind::Cut { .. } => {
                let dropped_count = self.summary.cut_by.get(index);
                if dropped_count != Some(&0) {
                    return None;
                }
                self.why_no_traffic().or(Some(NoEffectCause::DropsNothing))
            }
            FaultKind::Link(_) | FaultKind::Hold { .. } => None,
            FaultKind::Disk(_) | FaultKind::Aimed(AimedFault { during: Activity::Sync, .. })
                if !has_syncs =>
            {
                Some(NoEffectCause::NoSyncs)
            }
            FaultKind::Stall(_) if !self.has_programs => Some(NoEffectCause::NoThreads),
            FaultKind::PauseClients(_) | FaultKind::CutClients(_) if !self.has_programs => {
                Some(NoEffectCause::NoClientPrograms)
            }
            FaultKind::Aimed(_) if self.summary.counters.crashes == 0 => Some(NoEffectCause::NeverTriggered),
            FaultKind::Crash(nodes)
            | FaultKind::Wipe(nodes)
            | FaultKind::Pause(nodes)
            | FaultKind::Kill(nodes)
            | FaultKind::Join(nodes)
            | FaultKind::PauseClients(nodes)
            | FaultKind::Suspend(nodes) => self.find_absence(nodes),
            // A step of the nodes' clocks needs only virtual time. Nodes in Rust may have TCP and files, too.
            program_fault!()
                if !self.has_programs
                    && fault.fault.as_tcp_fault().is_none()
                    && !matches!(
                        FaultNeed::of(&fault.fault),
                        Some(FaultNeed::VirtualTime | FaultNeed::Disk)
                    ) =>
            {
                Some(NoEffectCause::NoPrograms)
            }
            program_fault!() => self.find_absence(ProgramFault::of(&fault.fault).nodes),
            FaultKind::CutClients(cut) => self.find_absence(&cut.nodes),
            FaultKind::Action(action) => self.find_absence(&action.nodes),
            FaultKind::Busy(busy) => self.find_absence(&busy.nodes),
            FaultKind::Skew(skew) => self.find_absence(&skew.nodes),
            FaultKind::Disk(disks) => self.find_absence(&disks.nodes),
            FaultKind::Stall(stall) => self.find_absence(&stall.nodes),
            FaultKind::Aimed(aimed) => self.find_absence(&aimed.nodes),
        }
    }

    /// Returns a cause if none of these nodes is in the cluster.
    fn find_absence(&self, nodes: &NodeSet) -> Option<NoEffectCause> {
        let has_member = nodes.iter().any(|node| self.members.contains(node));
        if has_member { None } else { Some(NoEffectCause::NodesAbsent) }
    }

    /// Returns why a fault that could have had an effect has touched nothing, or `None` if it took effect.
    /// `index` is the position of the fault in the summary.
    fn find_miss(&self, index: usize, fault: &Fault) -> Option<NoEffectCause> {
        let (begin, end) = fault.period(self.summary.storm_end);
        if begin >= end || begin > self.summary.ended {
            return Some(NoEffectCause::NotBegun);
        }

        let is_untouched = self.summary.untouched.binary_search(&index).is_ok();
        if !is_untouched {
            return None;
        }

        match fault.fault {
            FaultKind::Link(_) | FaultKind::Hold { .. } => {
                self.why_no_traffic().or(Some(NoEffectCause::LinksUnused))
            }
            FaultKind::Pause(_) | FaultKind::Suspend(_) | FaultKind::Busy(_) => {
                Some(NoEffectCause::NodesIdle)
            }
            FaultKind::CutClients(_) => Some(NoEffectCause::LinksUnused),
            FaultKind::Action(_) => Some(NoEffectCause::ActionFailed),
            FaultKind::Reset(_) | FaultKind::SilentDrop(_) => Some(NoEffectCause::NoConnection),
            FaultKind::Split(_) => Some(NoEffectCause::NoTcpData),
            FaultKind::Stop(_) => Some(NoEffectCause::NoServer),
            FaultKind::ClockStep(_) => Some(NoEffectCause::ClockUnread),
            FaultKind::FullDisk(_) => Some(NoEffectCause::NoSpaceNeeded),
            FaultKind::Lookups(_) => Some(NoEffectCause::NoLookups),
            FaultKind::NewAddress(_) => Some(NoEffectCause::FixedAddress),
            FaultKind::KillChild(_) => Some(NoEffectCause::NoChild),
            FaultKind::OneClient(_) => Some(NoEffectCause::ClientsIdle),
            FaultKind::Disk(_) => Some(NoEffectCause::MissedSyncs),
            FaultKind::Stall(_) => Some(NoEffectCause::NoStalls),
            FaultKind::Aimed(_) => Some(NoEffectCause::NeverTriggered),
            // Cuts count their drops. The others change their nodes as soon as they begin.
            FaultKind::Partition(_)
            | FaultKind::Cut { .. }
            | FaultKind::Crash(_)
            | FaultKind::Wipe(_)
            | FaultKind::Kill(_)
            | FaultKind::Join(_)
            | FaultKind::Skew(_)
            | FaultKind::PauseClients(_) => None,
        }
    }

    /// Returns why no message was sent between nodes, if none was.
    fn why_no_traffic(&self) -> Option<NoEffectCause> {
        let counters = &self.summary.counters;
        if self.members.present_count() == 1 {
            Some(NoEffectCause::SingleNode)
        } else if counters.sent <= counters.services {
            // `sent` includes the messages to and from services, and there were no others.
            Some(NoEffectCause::NothingBetweenNodes)
        } else {
            None
        }
    }
}
