//! Scenarios with other values for the varied settings and rare paths of a Rust node.

use rumormill_engine::base::ratio::Chance;
use rumormill_engine::scenario::Scenario;

/// Returns the shrinker's candidates with simpler varied settings and rare paths.
///
/// Each switches one rare path off, gives one setting a value that is listed before its drawn value, or makes
/// one rare path certain. A certain path no longer depends on the times of requests, so these can shrink.
pub(crate) fn list_simpler(scenario: &Scenario) -> Vec<Scenario> {
    let paths = scenario.protocol.list_rare_paths();
    let mut candidates: Vec<_> =
        paths.keys().map(|name| with_chance(scenario, name, Chance::NEVER)).collect();
    for (index, setting) in scenario.protocol.list_varied(scenario.seed).iter().enumerate() {
        let earlier = setting.values.iter().take_while(|value| **value != setting.drawn);
        candidates.extend(earlier.map(|value| with_value(scenario, index, value)));
    }

    let uncertain = paths.iter().filter(|(_, chance)| **chance != Chance::ALWAYS);
    candidates.extend(uncertain.map(|(name, _)| with_chance(scenario, name, Chance::ALWAYS)));
    candidates
}

/// A setting or a rare path that a failure may need, and the scenarios that do without it.
pub(super) struct Alternatives {
    /// Words such as "fanout=2".
    pub(super) words: String,
    /// One scenario for each other listed value.
    pub(super) scenarios: Vec<Scenario>,
}

/// Returns the alternatives to each varied setting and each rare path of a scenario.
pub(super) fn list_alternatives(scenario: &Scenario) -> Vec<Alternatives> {
    let mut all = Vec::new();
    for (index, setting) in scenario.protocol.list_varied(scenario.seed).iter().enumerate() {
        let others = setting.values.iter().filter(|value| **value != setting.drawn);
        let scenarios = others.map(|value| with_value(scenario, index, value)).collect();
        all.push(Alternatives { words: setting.describe(), scenarios });
    }

    for name in scenario.protocol.list_rare_paths().keys() {
        let scenarios = vec![with_chance(scenario, name, Chance::NEVER)];
        all.push(Alternatives { words: format!("the rare path `{name}`"), scenarios });
    }
    all
}

fn with_value(scenario: &Scenario, index: usize, json: &str) -> Scenario {
    let mut copy = scenario.clone();
    copy.protocol.fix_varied(index, json);
    copy
}

pub(crate) fn with_chance(scenario: &Scenario, name: &str, chance: Chance) -> Scenario {
    let mut chances = scenario.protocol.list_rare_paths();
    chances.insert(name.to_owned(), chance);
    chances.retain(|_, chance| *chance != Chance::NEVER);
    let mut copy = scenario.clone();
    copy.protocol.set_rare_paths(&chances);
    copy
}
