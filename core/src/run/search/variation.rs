//! Finds out which varied settings and rare paths of a Rust node a failure needs.

use super::protocol::Protocol;
use crate::base::ratio::Chance;
use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::run::execution::panics::QuietThread;
use crate::run::judging::Summary;
use crate::run::judging::summary::identify_failure;
use crate::scenario::Scenario;

/// Number of runs with other random draws that an alternative must pass in a Rust test.
const REDRAWN_RUNS: u64 = 50;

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
pub struct Alternatives {
    /// Words such as "fanout=2".
    pub words: String,
    /// One scenario for each other listed value.
    pub scenarios: Vec<Scenario>,
}

/// Returns the alternatives to each varied setting and each rare path of a scenario.
pub fn list_alternatives(scenario: &Scenario) -> Vec<Alternatives> {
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

/// Names the varied settings and rare paths that a failure needs.
///
/// One is needed if some alternative to it avoids the failure, both with the original random draws and with
/// all of `REDRAWN_RUNS` others. Any change shifts the timing, so nothing is named if other draws alone
/// always avoid the failure.
pub(crate) fn list_needed_variation(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
) -> Vec<String> {
    let _quiet = QuietThread::begin();
    let failure = identify_failure(scenario, summary);
    let fails =
        |other: &Scenario, reseed| identify_failure(other, &protocol.run(other, reseed, None)) == failure;
    let fails_with_other_draws = |other: &Scenario| {
        let mut seeds = (1..=REDRAWN_RUNS).map(|step| scenario.seed.wrapping_add(step));
        seeds.any(|seed| fails(other, Some(Reseed { from: Time::ZERO, seed })))
    };

    let mut needs = list_alternatives(scenario);
    if needs.is_empty() || !fails_with_other_draws(scenario) {
        return Vec::new();
    }

    let is_cured = |other: &Scenario| !fails(other, None) && !fails_with_other_draws(other);
    needs.retain(|alternatives| alternatives.scenarios.iter().any(is_cured));
    needs.into_iter().map(|alternatives| alternatives.words).collect()
}

fn with_value(scenario: &Scenario, index: usize, json: &str) -> Scenario {
    let mut copy = scenario.clone();
    copy.protocol.fix_varied(index, json);
    copy
}

fn with_chance(scenario: &Scenario, name: &str, chance: Chance) -> Scenario {
    let mut chances = scenario.protocol.list_rare_paths();
    chances.insert(name.to_owned(), chance);
    chances.retain(|_, chance| *chance != Chance::NEVER);
    let mut copy = scenario.clone();
    copy.protocol.set_rare_paths(&chances);
    copy
}
