//! What a scenario rules out although it often finds bugs, and how to allow it.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::workload::FaultClass;

use super::Plan;
use super::mix::Strategy;
use crate::explicit::explicit_without_run;
use crate::protocol::Protocol;
use crate::walks::LateOmission;

/// The kinds of faults that often find bugs, each with those that can take its place.
const USEFUL_KINDS: [&[NemesisKind]; 5] = [
    &[NemesisKind::Partition],
    &[NemesisKind::Crash, NemesisKind::Kill],
    &[NemesisKind::Pause, NemesisKind::Suspend],
    &[NemesisKind::Skew],
    &[NemesisKind::LongOutage],
];

/// Something that no seed of a plan tries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Omission {
    /// The scenario has no nemesis.
    RandomFaults,
    /// Its nemesis lacks these kinds.
    Kinds(Vec<NemesisKind>),
    /// It rules out walks, for this reason.
    Walks(&'static str),
    /// Its walks have no late messages, or no late copies.
    Late(LateOmission),
    /// Its length is fixed, so its walks have no floods of requests.
    Floods,
    /// Its updates of `convergence` have only small values, so no tree or table grows large.
    ManyKeys,
}

impl Omission {
    /// Returns its name in reports.
    pub fn name(&self) -> String {
        match self {
            Omission::RandomFaults => "random faults".to_owned(),
            Omission::Kinds(kinds) => {
                kinds.iter().map(|kind| KindRow::of(*kind).name).collect::<Vec<_>>().join(", ")
            }
            Omission::Walks(_) => Strategy::Walks.name().to_owned(),
            Omission::Late(late) => late.what.to_owned(),
            Omission::Floods => "floods of requests".to_owned(),
            Omission::ManyKeys => "many keys".to_owned(),
        }
    }

    /// Returns the reason, or the change of the scenario that allows it.
    pub fn explain(&self) -> &'static str {
        match self {
            Omission::RandomFaults => r#"remove "nemesis": null"#,
            Omission::Kinds(_) => "add to nemesis.kinds",
            Omission::Walks(reason) => reason,
            Omission::Late(late) => late.why,
            Omission::Floods => "leave out time_limit and any listed faults",
            Omission::ManyKeys => r#"write "load_ranges": { "key_count": [8, 4096] }"#,
        }
    }
}

impl Plan<'_> {
    /// Returns what it leaves out. `survives` has the faults that the workload demands of its protocols.
    pub fn list_omissions(&self, survives: &[FaultClass]) -> Vec<Omission> {
        let mut omissions = self.list_omissions_of_faults(survives);
        if omits_many_keys(self.protocol, &self.scenarios.usual) {
            omissions.push(Omission::ManyKeys);
        }
        omissions
    }

    /// Returns the faults and the kinds of walks that it leaves out.
    fn list_omissions_of_faults(&self, survives: &[FaultClass]) -> Vec<Omission> {
        let usual = &self.scenarios.usual;
        let Some(nemesis) = &usual.nemesis else { return vec![Omission::RandomFaults] };

        let kinds = nemesis.kinds_to_mix();
        let mut missing = Vec::new();
        for alike in USEFUL_KINDS {
            let is_fair = KindRow::of(alike[0]).class.is_none_or(|class| survives.contains(&class));
            let is_possible = alike[0] != NemesisKind::Partition || usual.nodes > 1;
            if is_fair && is_possible && !alike.iter().any(|kind| kinds.contains(kind)) {
                missing.push(alike[0]);
            }
        }

        let mut omissions = Vec::new();
        if !missing.is_empty() {
            omissions.push(Omission::Kinds(missing));
        }
        if let Some(reason) = self.explain_absence(Strategy::Walks) {
            omissions.push(Omission::Walks(reason));
            return omissions;
        }

        let walks = self.scenarios.to_walks(usual, 0);
        omissions.extend(walks.and_then(|walks| walks.find_late_omission()).map(Omission::Late));
        if !self.scenarios.open.time_limit && usual.operations.is_none() {
            omissions.push(Omission::Floods);
        }
        omissions
    }
}

/// Returns whether a scenario sets no number of keys, although its updates depend on that number.
/// They do not if they are listed, have no numbers or strings, or come from the user's own `draw`.
pub fn omits_many_keys(protocol: &dyn Protocol, scenario: &Scenario) -> bool {
    let has_key_count = scenario.load_ranges.is_some_and(|ranges| ranges.key_count.is_some());
    if !scenario.traits.compares_views || has_key_count {
        return false;
    }

    // The comparison uses fewer keys, because the type may rely on small values.
    let mut other = scenario.clone();
    other.load_ranges.get_or_insert_default().key_count = Some([2, 2]);
    draw_requests(protocol, scenario) != draw_requests(protocol, &other)
}

fn draw_requests(protocol: &dyn Protocol, scenario: &Scenario) -> Vec<String> {
    let operations = explicit_without_run(protocol, scenario).operations.unwrap_or_default();
    operations.into_iter().map(|operation| operation.request.0).collect()
}

#[cfg(test)]
mod tests {
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_engine::scenario::document::Document;

    use super::super::loads::find_open_settings;
    use super::*;
    use crate::{of, read};

    fn list_names(text: &str) -> Vec<String> {
        let scenario = read(of::<Gossip>(), "x", text).unwrap();
        let plan = Plan::new(
            of::<Gossip>(),
            &scenario,
            find_open_settings(&Document::parse("", text).unwrap(), &scenario),
        );
        plan.list_omissions(&FaultClass::ALL).iter().map(Omission::name).collect()
    }

    #[test]
    fn the_scenario_of_a_new_crate_omits_nothing() {
        assert_eq!(list_names(include_str!("../../../../examples/template/storm.json")), [""; 0]);
    }

    #[test]
    fn missing_kinds_a_fixed_length_and_a_limit_on_faults_are_named() {
        let text = r#"{ "name": "x", "nodes": 3, "protocol": { "gossip": {} },
            "workload": { "broadcast": { "time_limit": "10s" } },
            "nemesis": { "kinds": ["swarm", "partition", "kill"] } }"#;
        assert_eq!(list_names(text), ["pause, skew, long-outage", "late copies", "floods of requests"]);

        let limited = text.replace(r#""kinds""#, r#""max_faults": 3, "kinds""#);
        assert_eq!(list_names(&limited), ["pause, skew, long-outage", "walks"]);
    }
}
