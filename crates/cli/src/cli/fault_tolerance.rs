//! The faults that the protocols of a workload must survive, and a note if a test uses other faults.

use std::io::Write as _;

use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::workload::FaultClass;

use crate::registry::ProtocolEntry;

/// Joins the names of the faults with commas, or returns "nothing" if there are none.
pub(super) fn format_faults(faults: &[FaultClass]) -> String {
    let words: Vec<String> = faults.iter().map(FaultClass::to_string).collect();
    if words.is_empty() { "nothing".to_owned() } else { words.join(", ") }
}

/// Prints a note to stderr if the nemesis injects faults that the protocol need not survive, or combines
/// wipes with other faults.
pub(super) fn note_unsupported_faults(registry_entry: &ProtocolEntry, nemesis: &[NemesisKind]) {
    let kinds: Vec<FaultClass> = nemesis.iter().filter_map(|kind| KindRow::of(*kind).class).collect();
    let has_mixed_wipes = kinds.len() > 1 && kinds.contains(&FaultClass::Wipe);
    let note = unsupported_faults_note(registry_entry.workload, registry_entry.survives, &kinds);
    if let Some(note) = note.or_else(|| has_mixed_wipes.then(|| NOTE_WIPES_WITH_OTHER_FAULTS.to_owned())) {
        // A failed write to stderr cannot be reported anywhere.
        _ = writeln!(std::io::stderr(), "note: {note}");
    }
}

/// Note for tests that combine wipes with other faults, which can destroy the last copy of a value before it
/// is replicated again.
const NOTE_WIPES_WITH_OTHER_FAULTS: &str = "protocols only have to survive one kind of fault at a time; together with other faults, wipes can \
    destroy all copies of a value, and the report then lists these values";

/// Returns a note that names the kinds in `nemesis` that are not in `survives`, if there are any.
fn unsupported_faults_note(
    workload: &str,
    survives: &[FaultClass],
    nemesis: &[FaultClass],
) -> Option<String> {
    let unsupported: Vec<_> = nemesis.iter().copied().filter(|class| !survives.contains(class)).collect();
    let extra = format_faults(&unsupported);
    let required = format_faults(survives);
    let note = format!(
        "a protocol for the workload {workload} does not have to survive {extra}, only {required}; so a failure is not necessarily a bug"
    );
    (!unsupported.is_empty()).then_some(note)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unsupported_faults_get_a_note() {
        let nemesis = [FaultClass::Crash, FaultClass::Wipe, FaultClass::Pause];
        assert_eq!(unsupported_faults_note("ring", &FaultClass::ALL, &nemesis), None);
        assert_eq!(unsupported_faults_note("ring", &[], &[]), None);
        let expected = "a protocol for the workload ring does not have to survive wipe, pause, only crash, slow; so a failure is \
                    not necessarily a bug";
        assert_eq!(
            unsupported_faults_note("ring", &[FaultClass::Crash, FaultClass::Slow], &nemesis).as_deref(),
            Some(expected)
        );
    }
}
