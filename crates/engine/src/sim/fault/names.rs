//! What faults are called: in scenario files, and in reports.

use super::program::{ProgramFault, program_fault};
use super::{FaultKind, NemesisKind};

impl NemesisKind {
    /// Returns the name that scenario files and `--nemesis` use, such as "crash-all".
    #[doc(hidden)]
    pub fn name(self) -> &'static str {
        super::table::KindRow::of(self).name
    }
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
            FaultKind::Disk(_) => "disk",
            FaultKind::Hold { .. } => "hold",
            FaultKind::Stall(_) => "stall",
            FaultKind::Aimed(_) => "aimed",
            FaultKind::PauseClients(_) => "pause_clients",
            FaultKind::CutClients(_) => "cut_clients",
            program_fault!() => ProgramFault::of(self).key,
            FaultKind::Action(_) => "action",
        }
    }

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
            FaultKind::Disk(disks) if disks.fails => "failing disk",
            FaultKind::Disk(_) => "slow disk",
            FaultKind::Hold { .. } => "held messages",
            FaultKind::Stall(_) => "period of stalls",
            FaultKind::Aimed(aimed) => aimed.description(),
            FaultKind::PauseClients(_) => "pause of the clients",
            FaultKind::CutClients(_) => "cut between clients and servers",
            program_fault!() => super::program::words::name_program_fault(self).singular,
            FaultKind::Action(action) if action.name == "upgrade" => "rolling upgrade",
            FaultKind::Action(_) => "action",
            FaultKind::Partition(_) | FaultKind::Crash(_) | FaultKind::Pause(_) | FaultKind::Kill(_) => {
                self.name()
            }
        }
    }
}
