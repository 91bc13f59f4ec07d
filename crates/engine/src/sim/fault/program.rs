//! What the rest of the engine needs to know about the faults that only the hosts of programs carry out.
//!
//! Other modules match them all with [`program_fault`], and ask this one.
//! So a new kind needs no change there.

use super::machine::{ClockStep, Hosts};
use super::table::KindRow;
use super::{FaultKind, NemesisKind};
use crate::base::id::NodeSet;

pub(super) mod draw;
mod simpler;
pub mod words;

/// The pattern of all faults that [`ProgramFault`] describes. `FaultKind` must be in scope.
#[macro_export]
macro_rules! program_fault {
    () => {
        FaultKind::Reset(_)
            | FaultKind::Split(_)
            | FaultKind::Stop(_)
            | FaultKind::ClockStep(_)
            | FaultKind::FullDisk(_)
            | FaultKind::Lookups(_)
            | FaultKind::NewAddress(_)
            | FaultKind::SilentDrop(_)
            | FaultKind::KillChild(_)
            | FaultKind::OneClient(_)
    };
}
pub use program_fault;

const OTHER_FAULT: &str = "the caller has matched the fault with `program_fault`";

/// What the nodes of a run must have for a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultNeed {
    /// A virtual clock.
    VirtualTime,
    /// Processes under the tracer.
    Tracer,
    /// Simulated sockets.
    Sockets,
    /// Simulated files.
    Disk,
    /// The command of a server.
    Server,
    /// Client programs.
    Clients,
}

/// What the duration of a fault means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultTiming {
    /// The fault hits once, and waits that long for its chance.
    Once,
    /// Its nodes are down, and then start again.
    Outage,
    /// It applies all the time.
    Period,
}

/// The facts that every fault of programs has.
#[derive(Clone, Copy, Debug)]
pub struct ProgramFault<'a> {
    /// Its key in scenario files.
    pub key: &'static str,
    /// The kind of the nemesis that draws it.
    pub kind: NemesisKind,
    /// The nodes that it concerns.
    pub nodes: &'a NodeSet,
    /// What its duration means.
    pub timing: FaultTiming,
}

impl ProgramFault<'_> {
    /// Returns the facts about a fault, or `None` if it does not match [`program_fault`].
    pub fn find(fault: &FaultKind) -> Option<ProgramFault<'_>> {
        let (key, nodes) = match fault {
            FaultKind::Reset(tcp) => ("reset", &tcp.nodes),
            FaultKind::Split(tcp) => ("split", &tcp.nodes),
            FaultKind::Stop(stop) => ("stop", &stop.nodes),
            FaultKind::ClockStep(step) => ("clock_step", &step.nodes),
            FaultKind::FullDisk(full) => ("full_disk", &full.nodes),
            FaultKind::Lookups(bad) => ("lookups", &bad.nodes),
            FaultKind::NewAddress(new) => ("new_address", &new.nodes),
            FaultKind::SilentDrop(tcp) => ("silent_drop", &tcp.nodes),
            FaultKind::KillChild(kill) => ("kill_child", &kill.nodes),
            FaultKind::OneClient(one) => ("one_client", &one.nodes),
            FaultKind::Partition(_)
            | FaultKind::Cut { .. }
            | FaultKind::Hold { .. }
            | FaultKind::Link(_)
            | FaultKind::Crash(_)
            | FaultKind::Wipe(_)
            | FaultKind::Kill(_)
            | FaultKind::Pause(_)
            | FaultKind::Suspend(_)
            | FaultKind::Busy(_)
            | FaultKind::Join(_)
            | FaultKind::Skew(_)
            | FaultKind::Disk(_)
            | FaultKind::Stall(_)
            | FaultKind::Aimed(_)
            | FaultKind::PauseClients(_)
            | FaultKind::CutClients(_)
            | FaultKind::Action(_) => return None,
        };

        let KindRow { kind, timing, .. } = *KindRow::of_fault(fault);
        Some(ProgramFault { key, kind, nodes, timing })
    }

    /// Returns the facts about a fault that matches [`program_fault`].
    pub fn of(fault: &FaultKind) -> ProgramFault<'_> {
        ProgramFault::find(fault).expect(OTHER_FAULT)
    }
}

impl FaultTiming {
    /// Returns whether `fault` is a fault of programs that has this timing.
    pub fn is_of(self, fault: &FaultKind) -> bool {
        ProgramFault::find(fault).is_some_and(|facts| facts.timing == self)
    }
}

impl FaultNeed {
    /// Returns what a run must have for this fault, or `None` if it is not a fault of programs.
    pub fn of(fault: &FaultKind) -> Option<FaultNeed> {
        match fault {
            FaultKind::ClockStep(ClockStep { on: Hosts::Clients, .. }) => Some(FaultNeed::Clients),
            FaultKind::Lookups(bad) if bad.on == Hosts::Clients => Some(FaultNeed::Clients),
            _ => KindRow::of_fault(fault).need,
        }
    }

    /// Returns words that follow "needs", with advice.
    pub fn describe(self) -> &'static str {
        match self {
            FaultNeed::VirtualTime => "virtual time; add --virtual",
            FaultNeed::Tracer => {
                "a traced program; use a system file, or --bin PROGRAM --virtual without the lockstep protocol"
            }
            FaultNeed::Sockets => {
                "simulated sockets; use a system file, or --bin PROGRAM --virtual --sockets"
            }
            FaultNeed::Disk => {
                "simulated files; use a system file, or --bin PROGRAM --virtual --disk, or set `FILES` in a Rust node"
            }
            FaultNeed::Server => {
                "a server: a role with `run` in a system file, or --server; for other nodes use `kill`"
            }
            FaultNeed::Clients => "client programs: [clients] in a system file, or --client",
        }
    }
}

/// Returns the sets of nodes that a fault names. The fault must match `program_fault`.
pub fn node_sets_mut(fault: &mut FaultKind) -> Vec<&mut NodeSet> {
    match fault {
        FaultKind::Reset(tcp) | FaultKind::Split(tcp) | FaultKind::SilentDrop(tcp) => {
            std::iter::once(&mut tcp.nodes).chain(&mut tcp.peers).collect()
        }
        FaultKind::Stop(stop) => vec![&mut stop.nodes],
        FaultKind::ClockStep(step) => vec![&mut step.nodes],
        FaultKind::FullDisk(full) => vec![&mut full.nodes],
        FaultKind::Lookups(bad) => vec![&mut bad.nodes],
        FaultKind::NewAddress(new) => vec![&mut new.nodes],
        FaultKind::KillChild(kill) => vec![&mut kill.nodes],
        FaultKind::OneClient(one) => vec![&mut one.nodes],
        _ => unreachable!("{OTHER_FAULT}"),
    }
}
