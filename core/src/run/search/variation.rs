//! What reports and the shrinker do with the varied settings and the rare paths of a Rust node.

use rumormill_node::internal::{RarePathSwitch, RarePathUse};

use super::protocol::Protocol;
use crate::base::ratio::Chance;
use crate::base::rng::Reseed;
use crate::base::text::{format_count, printable};
use crate::base::time::Time;
use crate::run::execution::panics::QuietThread;
use crate::run::judging::Summary;
use crate::scenario::Scenario;
use crate::scenario::document::nearest;

/// Number of runs with other random draws that an alternative must pass in a Rust test.
const REDRAWN_RUNS: u64 = 50;

/// Returns the rare paths about which the nodes of a run have asked.
pub fn rare_path_uses(summary: &Summary) -> &[RarePathUse] {
    &summary.evidence_table.rare_paths
}

pub(crate) fn record_rare_paths(summary: &mut Summary, switch: Option<&RarePathSwitch>) {
    summary.evidence_table.rare_paths = switch.map(RarePathSwitch::list_uses).unwrap_or_default();
}

/// Returns the rare paths about which nodes have asked, and which no seed of the scenario takes.
pub fn list_untried_paths(scenario: &Scenario, summary: &Summary) -> Vec<&'static str> {
    let never_taken = rare_path_uses(summary).iter().filter(|path| path.chance == Chance::NEVER);
    never_taken.filter(|_| !scenario.protocol.draws_rare_paths()).map(|path| path.name).collect()
}

/// Names rare paths that were not tried, and says how to try them. `None` if there are none.
pub fn describe_untried_paths(names: impl IntoIterator<Item = &'static str>) -> Option<String> {
    let names: Vec<_> = names.into_iter().map(|name| format!("`{}`", printable(name))).collect();
    let noun = if names.len() == 1 { "path" } else { "paths" };
    let advice = r#"a hunt draws them, and so does "@rare_paths": "random" in the protocol's settings"#;
    (!names.is_empty()).then(|| format!("the rare {noun} {} ({advice})", names.join(", ")))
}

/// Returns a warning for each listed path about which no node has asked, because its name may be misspelt.
pub(crate) fn list_unknown_paths(scenario: &Scenario, summary: &Summary) -> Vec<String> {
    let asked: Vec<&str> = rare_path_uses(summary).iter().map(|path| path.name).collect();
    let describe = |name: String| {
        let hint =
            nearest(&name, &asked).map(|other| format!("; did you mean `{other}`?")).unwrap_or_default();
        format!("no node asked for the rare path `{name}`{hint}")
    };
    let listed = scenario.protocol.list_rare_paths().into_keys();
    listed.filter(|name| !asked.contains(&name.as_str())).map(describe).collect()
}

/// Returns the drawn settings of a run, the rare paths that it took, and those that a pass has left out, as
/// (label, text).
pub fn describe_variation(scenario: &Scenario, summary: &Summary) -> Vec<(&'static str, String)> {
    let settings = scenario.protocol.list_varied(scenario.seed).into_iter().map(|setting| setting.describe());
    let taken = rare_path_uses(summary).iter().filter(|path| path.taken_count > 0);
    let paths = taken.map(|path| format!("{} ({})", path.name, format_count(path.taken_count, "time")));

    let mut facts = vec![
        ("settings", settings.into_iter().collect::<Vec<_>>().join(" · ")),
        ("rare paths", paths.into_iter().collect::<Vec<_>>().join(" · ")),
    ];

    if summary.fingerprint(scenario).is_none() {
        facts.extend(
            describe_untried_paths(list_untried_paths(scenario, summary)).map(|text| ("not tried", text)),
        );
    }

    facts.retain(|(_, text)| !text.is_empty() && scenario.program.is_none());
    facts
}

/// Returns the candidates of the shrinker: without a path, with an earlier value of a setting, or with a path
/// of probability 1. Its first uses no longer depend on the times of requests, so these can shrink.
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

/// Names each setting and rare path with an alternative that avoids a failure, also with other random draws.
///
/// Any change shifts the timing. So nothing is named if other draws alone always avoid the failure.
pub(crate) fn list_needed_variation(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
) -> Vec<String> {
    let _quiet = QuietThread::begin();
    let failure = summary.fingerprint(scenario);
    let fails = |other: &Scenario, reseed| protocol.run(other, reseed, None).fingerprint(other) == failure;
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
