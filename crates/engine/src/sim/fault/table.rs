//! The table of faults: one row for each kind of the nemesis, with the facts that other modules need about
//! it.
//!
//! How a fault is drawn, carried out and put into words is not here.

use super::group::FaultGroup;
use super::program::{FaultNeed, FaultTiming};
use super::{FaultKind, NemesisKind, Outage};
use crate::workload::FaultClass;

/// When a kind is drawn, as far as it applies to the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Drawn {
    /// If no kind is named.
    ByDefault,
    /// With `all`.
    WithAll,
    /// Only if it is named.
    ByName,
}

/// The facts about one kind.
#[derive(Clone, Copy, Debug)]
pub struct KindRow {
    /// The kind.
    pub kind: NemesisKind,
    /// Its name in scenario files and in `--nemesis`.
    pub name: &'static str,
    /// When it is drawn.
    pub drawn: Drawn,
    /// The group under which hunts count it. `None` if it only says how other kinds are combined.
    pub group: Option<FaultGroup>,
    /// The class under which a workload says whether its protocols must survive it. `None` if all must.
    pub class: Option<FaultClass>,
    /// What the nodes must have for it, if only the hosts of programs carry it out.
    pub need: Option<FaultNeed>,
    /// What its duration means.
    pub timing: FaultTiming,
    /// The kinds whose faults it contains. To exclude one of those also excludes this one.
    pub contains: &'static [NemesisKind],
    /// Whether a script can aim it at a step.
    /// Others wait for a moment of their own, or accompany a whole period.
    pub can_follow_step: bool,
}

/// Returns the row of a kind that draws faults of this group.
const fn row(kind: NemesisKind, name: &'static str, drawn: Drawn, group: FaultGroup) -> KindRow {
    KindRow { group: Some(group), ..strategy(kind, name, drawn) }
}

/// Returns a row without a group, as for a kind that only says how other kinds are combined.
const fn strategy(kind: NemesisKind, name: &'static str, drawn: Drawn) -> KindRow {
    let timing = FaultTiming::Period;
    KindRow {
        kind,
        name,
        drawn,
        group: None,
        class: None,
        need: None,
        timing,
        contains: &[],
        can_follow_step: false,
    }
}

/// Seeds shuffle the kinds in this order, so new ones go last among those that are drawn alike.
#[rustfmt::skip]
static ROWS: [KindRow; 35] = {
    use Drawn::{ByDefault, ByName, WithAll};
    use FaultClass as Class;
    use FaultGroup as Group;
    use FaultNeed::{Clients, Server, Sockets, Tracer, VirtualTime};
    use NemesisKind::*;
    [
        row(Partition, "partition", ByDefault, Group::Cut).class(Class::Partition).aimed(),
        row(Crash, "crash", ByDefault, Group::Crash).class(Class::Crash).restarts().aimed(),
        row(Pause, "pause", ByDefault, Group::Pause).class(Class::Pause).aimed(),
        row(Flaky, "flaky", ByDefault, Group::BadLinks).class(Class::Flaky).aimed(),
        row(Slow, "slow", ByDefault, Group::BadLinks).class(Class::Slow),
        row(Skew, "skew", ByDefault, Group::WrongClock).class(Class::Skew),
        row(Kill, "kill", ByDefault, Group::Kill).class(Class::Kill).restarts().aimed(),
        row(CrashAll, "crash-all", ByDefault, Group::Crash).class(Class::Crash).restarts().with(&[Crash]),
        row(KillAll, "kill-all", ByDefault, Group::Kill).class(Class::Kill).restarts().with(&[Kill]),
        row(CrashInSync, "crash-in-sync", ByDefault, Group::Crash)
            .class(Class::Crash).restarts().with(&[Crash]),
        row(KillInSync, "kill-in-sync", ByDefault, Group::Kill).class(Class::Kill).restarts().with(&[Kill]),
        row(SlowSync, "slow-sync", ByDefault, Group::BadDisk),
        row(Stall, "stall", ByDefault, Group::Stall),
        row(KillInStall, "kill-in-stall", ByDefault, Group::Kill)
            .class(Class::Kill).restarts().with(&[Kill, Stall]),
        row(PauseClients, "pause-clients", ByDefault, Group::Pause).class(Class::Pause).with(&[Pause]),
        row(Action, "action", ByDefault, Group::Action),
        row(Reset, "reset", ByDefault, Group::Reset).needs(Sockets).hits_once().aimed(),
        row(Split, "split", ByDefault, Group::Split).needs(Sockets),
        row(Stop, "stop", ByDefault, Group::Stop).class(Class::Kill).needs(Server).restarts().aimed(),
        row(OneClient, "one-client", ByDefault, Group::OneClient).class(Class::Pause).needs(Clients).aimed(),
        row(LongOutage, "long-outage", ByDefault, Group::LongOutage)
            .class(Class::Kill).with(&[Partition, Kill, Pause]),
        row(ClockStep, "clock-step", WithAll, Group::ClockStep).class(Class::Skew).needs(VirtualTime).aimed(),
        row(Disk, "disk", WithAll, Group::BadDisk).class(Class::Crash),
        row(CrashInStall, "crash-in-stall", WithAll, Group::Crash)
            .class(Class::Crash).restarts().with(&[Crash, Stall]),
        row(FullDisk, "full-disk", WithAll, Group::FullDisk)
            .class(Class::Crash).needs(FaultNeed::Disk).aimed(),
        row(Lookups, "lookups", WithAll, Group::Lookups).needs(Sockets),
        row(NewAddress, "new-address", WithAll, Group::NewAddress)
            .class(Class::Kill).needs(Sockets).restarts().with(&[Kill]),
        row(SilentDrop, "silent-drop", WithAll, Group::SilentDrop).needs(Sockets).hits_once().aimed(),
        row(KillChild, "kill-child", WithAll, Group::KillChild)
            .class(Class::Kill).needs(Tracer).hits_once().aimed(),
        row(Wipe, "wipe", ByName, Group::Wipe).class(Class::Wipe).restarts(),
        row(Suspend, "suspend", ByName, Group::Pause).class(Class::Suspend).with(&[Pause]).aimed(),
        row(Churn, "churn", ByName, Group::Crash).class(Class::Crash).restarts().with(&[Crash]),
        row(Busy, "busy", ByName, Group::Pause).class(Class::Pause),
        strategy(Swarm, "swarm", ByName),
        strategy(Reactive, "reactive", ByName),
    ]
};

impl KindRow {
    const fn class(self, class: FaultClass) -> KindRow {
        KindRow { class: Some(class), ..self }
    }

    const fn needs(self, need: FaultNeed) -> KindRow {
        KindRow { need: Some(need), ..self }
    }

    const fn restarts(self) -> KindRow {
        KindRow { timing: FaultTiming::Outage, ..self }
    }

    const fn hits_once(self) -> KindRow {
        KindRow { timing: FaultTiming::Once, ..self }
    }

    const fn with(self, contains: &'static [NemesisKind]) -> KindRow {
        KindRow { contains, ..self }
    }

    const fn aimed(self) -> KindRow {
        KindRow { can_follow_step: true, ..self }
    }

    /// Returns all rows.
    pub fn all() -> &'static [KindRow] {
        &ROWS
    }

    /// Returns the kinds that are drawn in this way, in the order of the table.
    pub fn list_kinds(drawn: Drawn) -> Vec<NemesisKind> {
        ROWS.iter().filter(|row| row.drawn == drawn).map(|row| row.kind).collect()
    }

    /// Returns the row of a kind.
    pub fn of(kind: NemesisKind) -> &'static KindRow {
        ROWS.iter().find(|row| row.kind == kind).expect("each kind has a row")
    }

    /// Returns the row of the kind that draws a fault.
    /// No kind draws a `Join`, so it borrows the row of one that keeps nodes down. Where several kinds draw a
    /// fault, one of them stands for all.
    pub fn of_fault(fault: &FaultKind) -> &'static KindRow {
        KindRow::of(match fault {
            FaultKind::Partition(_)
            | FaultKind::Cut { .. }
            | FaultKind::Hold { .. }
            | FaultKind::CutClients(_) => NemesisKind::Partition,
            FaultKind::Link(_) => NemesisKind::Flaky,
            FaultKind::Crash(_) => NemesisKind::Crash,
            FaultKind::Wipe(_) => NemesisKind::Wipe,
            FaultKind::Pause(_) => NemesisKind::Pause,
            FaultKind::Skew(_) => NemesisKind::Skew,
            FaultKind::Kill(_) => NemesisKind::Kill,
            FaultKind::Join(_) => NemesisKind::KillAll,
            FaultKind::Suspend(_) => NemesisKind::Suspend,
            FaultKind::Disk(_) => NemesisKind::Disk,
            FaultKind::Stall(_) => NemesisKind::Stall,
            FaultKind::Aimed(aimed) if aimed.fault == Outage::Kill => NemesisKind::KillInSync,
            FaultKind::Aimed(_) => NemesisKind::CrashInSync,
            FaultKind::PauseClients(_) => NemesisKind::PauseClients,
            FaultKind::Busy(_) => NemesisKind::Busy,
            FaultKind::Action(_) => NemesisKind::Action,
            FaultKind::Reset(_) => NemesisKind::Reset,
            FaultKind::Split(_) => NemesisKind::Split,
            FaultKind::Stop(_) => NemesisKind::Stop,
            FaultKind::ClockStep(_) => NemesisKind::ClockStep,
            FaultKind::FullDisk(_) => NemesisKind::FullDisk,
            FaultKind::Lookups(_) => NemesisKind::Lookups,
            FaultKind::NewAddress(_) => NemesisKind::NewAddress,
            FaultKind::SilentDrop(_) => NemesisKind::SilentDrop,
            FaultKind::KillChild(_) => NemesisKind::KillChild,
            FaultKind::OneClient(_) => NemesisKind::OneClient,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_the_schema_has_one_row() {
        let schema = schemars::schema_for!(NemesisKind).to_value();
        let kinds = schema["oneOf"].as_array().unwrap().iter().map(|kind| kind["const"].as_str().unwrap());
        let mut in_schema: Vec<_> = kinds.into_iter().collect();
        let mut in_table: Vec<_> = ROWS.iter().map(|row| row.name).collect();
        in_schema.sort_unstable();
        in_table.sort_unstable();
        assert_eq!(in_table, in_schema);
    }
}
