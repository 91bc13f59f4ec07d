//! What a property test adds to a scenario that is silent about it: all faults that apply, and many keys.
//! A failure names the key that takes each of them back.

use crate::testing::test_failure::FailureMessage;
use rumormill_engine::node::Node;
use rumormill_engine::run::search::plan::omissions::omits_many_keys;
use rumormill_engine::run::search::protocol::{Protocol, of};
use rumormill_engine::run::search::walks::OpenSettings;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_engine::workload::{FaultClass, Workload};

/// The least and the greatest number of different values in the updates of `convergence`.
const KEY_COUNTS: [u32; 2] = [8, 4096];

const NEMESIS_NOTE: &str = r#"the scenario has no `nemesis`, so the test has chosen its faults. If the nodes need not survive them, list those that they must, or write "nemesis": null"#;
pub(super) const STEADY_NOTE: &str = r#"this run had a steady latency in place of the random one. If the nodes may rely on jitter, write that latency as "links": [{ "latency": ... }]"#;
const KEYS_NOTE: &str = r#"the updates had up to 4,096 different values. If the nodes accept only eight, write "load_ranges": { "key_count": [8, 8] }"#;

/// What decides which faults apply to a type of node.
pub(super) struct NodeTraits {
    /// The faults that its workload demands, without restarts if it stores nothing.
    pub(super) survives: Vec<FaultClass>,
    syncs: bool,
}

impl NodeTraits {
    pub(super) fn of<N: Node<Workload: Workload>>() -> NodeTraits {
        let traits =
            NodeTraits { survives: N::Workload::SURVIVES.to_vec(), syncs: N::DURABILITY.needs_sync() };
        let stores_data = size_of::<N::Durable>() > 0 || of::<N>().has_files();
        if stores_data { traits } else { traits.without_restarts() }
    }

    fn without_restarts(mut self) -> NodeTraits {
        self.survives.retain(|class| ![FaultClass::Crash, FaultClass::Kill].contains(class));
        self
    }
}

/// The defaults that a test has added to its scenario.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Defaults {
    has_nemesis: bool,
    pub(super) has_many_keys: bool,
}

impl Defaults {
    /// Adds them to a checked scenario with this text.
    pub(super) fn add_to(
        scenario: &mut Scenario,
        text: &str,
        protocol: &dyn Protocol,
        traits: &NodeTraits,
        open: OpenSettings,
    ) -> Defaults {
        let has_many_keys = omits_many_keys(protocol, scenario);
        if has_many_keys {
            scenario.load_ranges.get_or_insert_default().key_count = Some(KEY_COUNTS);
        }

        // Hosts choose their faults themselves.
        let document = Document::parse("the scenario", text).expect("the scenario was checked");
        let has_nemesis = document.root().child("nemesis").is_none() && !scenario.is_of_hosts();
        if has_nemesis {
            scenario.nemesis = choose_nemesis(protocol, scenario, traits, open);
        }
        Defaults { has_nemesis, has_many_keys }
    }

    /// Adds a row to the message of a failure for each default that may have caused it.
    pub(super) fn explain(self, mut message: FailureMessage, failing: &Scenario) -> FailureMessage {
        if self.has_nemesis && !(failing.faults.is_empty() && failing.deviations.is_empty()) {
            message = message.with_row("note", NEMESIS_NOTE);
        }
        if self.has_many_keys {
            message = message.with_row("note", KEYS_NOTE);
        }
        message
    }
}

/// Returns a nemesis with the faults that can take effect on the nodes, and that correct ones survive.
/// Returns `None` if there are none.
fn choose_nemesis(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    traits: &NodeTraits,
    open: OpenSettings,
) -> Option<Nemesis> {
    use NemesisKind::*;
    let can_restart = protocol.find_missing_durable(scenario).is_empty();

    let mut kinds = vec![Pause, Skew];
    if scenario.nodes > 1 {
        kinds.extend([Partition, Flaky, Slow]);
    }
    if can_restart {
        kinds.extend([Crash, Kill, CrashAll]);
    }
    if can_restart && traits.syncs {
        kinds.extend([KillAll, CrashInSync, KillInSync, SlowSync]);
    }
    kinds.retain(|kind| KindRow::of(*kind).class.is_none_or(|class| traits.survives.contains(&class)));
    if kinds.is_empty() {
        return None;
    }

    // A long outage prolongs one of the other faults, which a fixed length rules out.
    if open.time_limit && kinds.iter().any(|kind| KindRow::of(LongOutage).contains.contains(kind)) {
        kinds.push(LongOutage);
    }
    kinds.extend([Reactive, Swarm]);
    Some(Nemesis { kinds, ..Nemesis::default() })
}
