//! Checks that the nodes of a run have what its faults of programs need.

use super::Scenario;
use super::document::{Document, ScenarioError};
use crate::sim::fault::program::FaultNeed;
use crate::sim::fault::table::KindRow;
use crate::sim::fault::{Fault, NemesisKind};

/// Returns an error for the first fault, or kind of the nemesis, whose need is not met.
pub fn check_fault_needs(
    scenario: &Scenario,
    document: &Document,
    is_met: impl Fn(FaultNeed, NemesisKind) -> bool,
) -> Result<(), ScenarioError> {
    for (index, Fault { fault, .. }) in scenario.faults.iter().enumerate() {
        if let Some(need) = FaultNeed::of(fault)
            && !is_met(need, KindRow::of_fault(fault).kind)
        {
            return Err(document.locate_error(unmet_need(&format!("faults.{index}"), fault.name(), need)));
        }
    }

    for kind in scenario.nemesis.iter().flat_map(|nemesis| &nemesis.kinds) {
        if let Some(need) = KindRow::of(*kind).need
            && !is_met(need, *kind)
        {
            return Err(document.locate_error(unmet_need("nemesis.kinds", kind.name(), need)));
        }
    }
    Ok(())
}

fn unmet_need(path: &str, fault_name: &str, need: FaultNeed) -> ScenarioError {
    ScenarioError::at(path, format!("`{fault_name}` needs {}", need.describe()))
}
