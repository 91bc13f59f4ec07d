//! The faults of a control: a run that shows whether a failure needs some kinds of faults.
//!
//! A crash is a kill that also cuts the power. So the two are told apart by turning crashes into kills.
//!
//! That applies only if the hunt uses kills. A kill erases memory, but keeps unsynced writes. So a server
//! that only lacks a sync passes the control, and its failure needs a crash. A server that keeps its data
//! only in memory fails again, so an entry with `needs = ["crash"]` does not accept its failure.

use std::collections::BTreeSet;

use rumormill_engine::sim::fault::{Fault, FaultKind, NemesisKind, Outage};

use crate::results::reach::FaultGroup;

/// What takes the place of a crash in a run without crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CrashSubstitute {
    Kill,
    Nothing,
}

impl CrashSubstitute {
    /// Returns the substitute for a test with these kinds. A control has no kind that the test lacks.
    pub(crate) fn among(kinds: &[NemesisKind]) -> CrashSubstitute {
        use NemesisKind::{Kill, KillAll, KillInStall, KillInSync};
        if kinds.iter().any(|kind| matches!(kind, Kill | KillAll | KillInSync | KillInStall)) {
            CrashSubstitute::Kill
        } else {
            CrashSubstitute::Nothing
        }
    }
}

/// The faults with which a failing run is repeated.
pub(super) enum Control {
    /// The faults in question are gone. If the failure is, too, it needs them.
    Without(Vec<Fault>),
    /// Kills are in question, but the run has only crashes, which are now kills. If the failure is gone, it
    /// needs a power loss instead.
    WithKills(Vec<Fault>),
}

impl Control {
    /// Returns the next control for a failure that may need `groups`. `None` if the run has no such fault.
    ///
    /// If the control still has the failure, the question is asked again about its faults.
    pub(super) fn choose(
        faults: &[Fault],
        groups: &BTreeSet<FaultGroup>,
        substitute: CrashSubstitute,
    ) -> Option<Control> {
        let has_kills = groups.contains(&FaultGroup::Kill);
        let mut others = faults.to_vec();
        if groups.contains(&FaultGroup::Crash) && !has_kills && substitute == CrashSubstitute::Kill {
            others = with_kills_for_crashes(faults).unwrap_or(others);
        }

        others.retain(|fault| !groups.iter().any(|group| group.includes(fault)));

        if others != faults {
            Some(Control::Without(others))
        } else if has_kills {
            with_kills_for_crashes(faults).map(Control::WithKills)
        } else {
            None
        }
    }

    pub(super) fn faults(&self) -> &[Fault] {
        match self {
            Control::Without(faults) | Control::WithKills(faults) => faults,
        }
    }
}

/// Returns the faults with a kill in place of each crash, or `None` if there is no crash.
pub(super) fn with_kills_for_crashes(faults: &[Fault]) -> Option<Vec<Fault>> {
    let mut changed = faults.to_vec();
    for Fault { fault, .. } in &mut changed {
        if let FaultKind::Crash(nodes) = fault {
            *fault = FaultKind::Kill(nodes.clone());
        } else if let FaultKind::Aimed(aimed) = fault {
            aimed.fault = Outage::Kill;
        }
    }
    (changed != faults).then_some(changed)
}
