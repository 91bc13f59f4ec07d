//! The groups under which hunts count faults, and by which a system file accepts known failures. The
//! [table](super::table) says to which group each kind belongs.

use std::collections::BTreeSet;

use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

use super::table::KindRow;
use super::{Fault, FaultKind};
use crate::base::time::Span;

/// The least duration of an outage that counts as long.
const LONG_OUTAGE: Span = Span::from_secs(35);

/// Faults that are alike for a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultGroup {
    Crash,
    Kill,
    Wipe,
    Cut,
    Pause,
    BadLinks,
    BadDisk,
    WrongClock,
    Stall,
    Action,
    Reset,
    Split,
    Stop,
    OneClient,
    ClockStep,
    FullDisk,
    Lookups,
    NewAddress,
    SilentDrop,
    KillChild,
    LongOutage,
}

impl FaultGroup {
    /// Returns the group that a key in a system file's `[[known]]` names, or `None` if it names none.
    /// The key is the name of a kind in the group, such as "crash-all", or the group's own name in JSON, such
    /// as "bad_links". Hyphens and underscores are interchangeable.
    pub fn from_key(key: &str) -> Option<FaultGroup> {
        let kind_name = key.replace('_', "-");
        if let Some(row) = KindRow::all().iter().find(|row| row.name == kind_name) {
            return row.group;
        }

        let json_name = key.replace('-', "_");
        FaultGroup::deserialize(StrDeserializer::<Error>::new(&json_name)).ok()
    }

    /// Returns the key by which reports name this group for `[[known]]`.
    /// That is the name of the group's first kind, in the order of `NemesisKind`.
    pub fn key(self) -> &'static str {
        let rows = KindRow::all().iter().filter(|row| row.group == Some(self));
        rows.min_by_key(|row| row.kind).expect("each group has a kind").name
    }

    /// Returns one key for each group.
    pub fn list_keys() -> Vec<&'static str> {
        let groups: BTreeSet<_> = KindRow::all().iter().filter_map(|row| row.group).collect();
        groups.into_iter().map(FaultGroup::key).collect()
    }

    /// Returns whether a fault is of this group. A long outage is also a cut, a kill or a pause.
    pub fn includes(self, fault: &Fault) -> bool {
        self == FaultGroup::of(&fault.fault) || self == FaultGroup::with_length(fault)
    }

    /// Returns the group of a fault, however long it lasts.
    pub fn of(fault: &FaultKind) -> FaultGroup {
        KindRow::of_fault(fault).group.expect("the kind of a fault has a group")
    }

    /// Returns the group of a fault, where a cut, kill or pause of `LONG_OUTAGE` or more is a long outage.
    /// A fault without a duration does not count as long.
    pub fn with_length(fault: &Fault) -> FaultGroup {
        match FaultGroup::of(&fault.fault) {
            FaultGroup::Cut | FaultGroup::Kill | FaultGroup::Pause if fault.lasts >= Some(LONG_OUTAGE) => {
                FaultGroup::LongOutage
            }
            group => group,
        }
    }

    /// Returns the words for one such fault, and for several.
    pub fn names(self) -> [&'static str; 2] {
        match self {
            FaultGroup::Crash => ["crash", "crashes"],
            FaultGroup::Kill => ["kill", "kills"],
            FaultGroup::Wipe => ["lost disk", "lost disks"],
            FaultGroup::Cut => ["cut", "cuts"],
            FaultGroup::Pause => ["pause", "pauses"],
            FaultGroup::BadLinks => ["link fault", "link faults"],
            FaultGroup::BadDisk => ["disk fault", "disk faults"],
            FaultGroup::WrongClock => ["wrong clock", "wrong clocks"],
            FaultGroup::Stall => ["thread stall", "thread stalls"],
            FaultGroup::Action => ["action", "actions"],
            FaultGroup::Reset => ["reset", "resets"],
            FaultGroup::Split => ["TCP split", "TCP splits"],
            FaultGroup::Stop => ["stop", "stops"],
            FaultGroup::OneClient => ["fault of one client", "faults of one client"],
            FaultGroup::ClockStep => ["clock step", "clock steps"],
            FaultGroup::FullDisk => ["full disk", "full disks"],
            FaultGroup::Lookups => ["DNS fault", "DNS faults"],
            FaultGroup::NewAddress => ["new address", "new addresses"],
            FaultGroup::SilentDrop => ["silent drop", "silent drops"],
            FaultGroup::KillChild => ["killed child", "killed children"],
            FaultGroup::LongOutage => ["long outage", "long outages"],
        }
    }

    /// Returns whether faults of these groups can do what one of this group does.
    /// A crash is a kill that may also lose writes.
    pub fn is_covered_by(self, groups: &BTreeSet<FaultGroup>) -> bool {
        groups.contains(&self) || (self == FaultGroup::Kill && groups.contains(&FaultGroup::Crash))
    }
}
