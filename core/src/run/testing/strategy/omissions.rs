//! The note of a property test whose scenario rules out something that often finds bugs.

use std::io::Write as _;

use crate::run::search::walks::{Omission, OpenSettings, Walks};
use crate::scenario::Scenario;
use crate::sim::fault::NemesisKind;
use crate::sim::fault::table::KindRow;
use crate::workload::FaultClass;

/// The kinds of faults that often find bugs, each with those that can take its place.
const USEFUL_KINDS: [&[NemesisKind]; 4] = [
    &[NemesisKind::Partition],
    &[NemesisKind::Crash, NemesisKind::Kill],
    &[NemesisKind::Pause, NemesisKind::Suspend],
    &[NemesisKind::LongOutage],
];

/// Says what a test of this scenario leaves out, if that often finds bugs.
/// `survives` has the faults that the workload demands of its protocols.
pub(super) fn describe_omissions(
    scenario: &Scenario,
    open: OpenSettings,
    survives: &[FaultClass],
) -> Option<String> {
    let Some(nemesis) = &scenario.nemesis else { return Some("random faults (add a nemesis)".to_owned()) };
    if nemesis.max_faults.is_some() {
        return Some("walks (leave out max_faults)".to_owned());
    }

    let kinds = nemesis.kinds_to_mix();
    let mut missing = Vec::new();
    for alike in USEFUL_KINDS {
        let applies = match alike[0] {
            NemesisKind::Partition => scenario.nodes > 1,
            NemesisKind::Crash => survives.contains(&FaultClass::Crash),
            _ => true,
        };
        if applies && !alike.iter().any(|kind| kinds.contains(kind)) {
            missing.push(KindRow::of(alike[0]).name);
        }
    }

    let mut facts = Vec::new();
    if !missing.is_empty() {
        facts.push(format!("{} (add to nemesis.kinds)", missing.join(", ")));
    }
    if let Some(walks) = Walks::new(scenario, open, 0) {
        let fixed_length =
            if open.time_limit { None } else { Some("leave out time_limit and any listed faults") };
        for Omission { what, why } in walks.list_omissions(fixed_length) {
            facts.push(format!("{what} ({why})"));
        }
    }
    if facts.is_empty() { None } else { Some(facts.join(" · ")) }
}

/// Prints what a test leaves out. The test harness would hide the output of `eprintln!` if the test passes.
pub(super) fn print_omissions(scenario: &Scenario, omissions: &str) {
    let note = format!("note: the property test of `{}` does not try {omissions}\n", scenario.name);
    _ = std::io::stderr().write_all(note.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::super::cases::find_open_settings;
    use super::*;
    use crate::protocol::gossip::Gossip;
    use crate::run::{of, read};

    fn describe(text: &str) -> Option<String> {
        let scenario = read(of::<Gossip>(), "x", text).unwrap();
        describe_omissions(&scenario, find_open_settings(text, &scenario), &FaultClass::ALL)
    }

    #[test]
    fn the_scenario_of_a_new_crate_omits_nothing() {
        assert_eq!(describe(include_str!("../../../../../template/storm.json")), None);
    }

    #[test]
    fn each_omission_has_its_remedy() {
        let text = r#"{ "name": "x", "nodes": 3, "protocol": { "gossip": {} },
            "workload": { "broadcast": { "time_limit": "10s" } }, "nemesis": { "kinds": ["partition", "kill"] } }"#;
        assert_eq!(
            describe(text).unwrap(),
            "pause, long-outage (add to nemesis.kinds) · late copies (add the kind flaky) · \
             floods of requests (leave out time_limit and any listed faults)"
        );
    }
}
