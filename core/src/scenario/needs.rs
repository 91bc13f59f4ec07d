//! Checks that the nodes of a run have what its faults of programs need.

use super::Scenario;
use super::document::{Document, ScenarioError};
use crate::sim::fault::program::FaultNeed;
use crate::sim::fault::table::KindRow;

/// Returns an error for the first fault, or kind of the nemesis, whose need is not met.
pub fn check_fault_needs(
    scenario: &Scenario,
    document: &Document,
    is_met: impl Fn(FaultNeed) -> bool,
) -> Result<(), ScenarioError> {
    let check = |path: String, name: &str, need: Option<FaultNeed>| match need {
        Some(need) if !is_met(need) => {
            let text = format!("`{name}` needs {}", need.describe());
            Err(document.locate_error(ScenarioError::at(path, text)))
        }
        Some(_) | None => Ok(()),
    };

    for (index, fault) in scenario.faults.iter().enumerate() {
        check(format!("faults.{index}"), fault.fault.name(), FaultNeed::of(&fault.fault))?;
    }

    for kind in scenario.nemesis.iter().flat_map(|nemesis| &nemesis.kinds) {
        check("nemesis.kinds".to_owned(), kind.name(), KindRow::of(*kind).need)?;
    }
    Ok(())
}
