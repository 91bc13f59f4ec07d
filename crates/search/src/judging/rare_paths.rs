//! What a summary says about the rare paths and the varied settings of a Rust node.

use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::nearest;
use rumormill_engine::scenario::traits::{RarePathOwner, Wording};
use rumormill_node::node::adapters::{DAMAGE_PATHS, EVEN_PATHS};
use rumormill_node::node::rare_paths::{RarePathSwitch, RarePathUse};

use super::Summary;

/// Returns the rare paths about which the nodes of a run have asked.
pub fn rare_path_uses(summary: &Summary) -> &[RarePathUse] {
    &summary.rare_paths
}

/// Returns the number of places in files that a run with these paths has damaged.
pub fn count_damage(uses: &[RarePathUse]) -> u64 {
    uses.iter().filter(|path| DAMAGE_PATHS.contains(&path.name)).map(|path| path.taken_count).sum()
}

impl Summary {
    pub(crate) fn set_rare_paths(&mut self, switch: Option<&RarePathSwitch>) {
        self.rare_paths = switch.map_or_default(RarePathSwitch::list_uses);
        // These paths belong to any pause or restart, so their absence says nothing about the code of the
        // nodes.
        self.rare_paths.retain(|path| !EVEN_PATHS.contains(&path.name) || path.taken_count > 0);
    }
}

/// Returns the rare paths about which nodes have asked, and which no seed of the scenario takes.
pub fn list_untried_paths(scenario: &Scenario, summary: &Summary) -> Vec<&'static str> {
    let never_taken = rare_path_uses(summary).iter().filter(|path| path.chance == Chance::NEVER);
    let names: Vec<_> = never_taken.map(|path| path.name).collect();
    // Most nodes have no rare paths, and then their settings need not be read.
    if names.is_empty() || scenario.protocol.draws_rare_paths() { Vec::new() } else { names }
}

/// Names rare paths that were not tried, and says how to try them. `None` if there are none.
pub fn describe_untried_paths(names: impl IntoIterator<Item = &'static str>) -> Option<String> {
    let names: Vec<_> = names.into_iter().map(|name| format!("`{}`", printable(name))).collect();
    if names.is_empty() {
        return None;
    }

    let noun = if names.len() == 1 { "path" } else { "paths" };
    let advice = r#"a hunt draws them, and so does "@rare_paths": "random" in the protocol's settings"#;
    Some(format!("the rare {noun} {} ({advice})", names.join(", ")))
}

/// Returns a warning for each listed path about which no node has asked, because its name may be misspelt.
/// No user writes the paths of a `Test`.
pub(crate) fn list_unknown_paths(scenario: &Scenario, summary: &Summary) -> Vec<String> {
    if scenario.traits.wording != Wording::Keys {
        return Vec::new();
    }

    let asked: Vec<&str> = rare_path_uses(summary).iter().map(|path| path.name).collect();
    let mut warnings = Vec::new();
    for name in scenario.protocol.list_rare_paths().into_keys() {
        if asked.contains(&name.as_str()) {
            continue;
        }

        let mut warning = format!("no node asked for the rare path `{name}`");
        if let Some(other) = nearest(&name, &asked) {
            warning += &format!("; did you mean `{other}`?");
        }
        warnings.push(warning);
    }
    warnings
}

/// Returns the rows of a report about what the seed has varied, each as (label, text).
/// They name the drawn settings, the rare paths that the run took and, if it passed, those that were not
/// tried. Empty rows are left out, and a run of programs has none.
pub fn describe_variation(scenario: &Scenario, summary: &Summary) -> Vec<(&'static str, String)> {
    if scenario.traits.rare_paths == RarePathOwner::Nobody {
        return Vec::new();
    }

    let varied = scenario.protocol.list_varied(scenario.seed);
    let settings: Vec<_> = varied.iter().map(|setting| setting.describe()).collect();
    let mut paths = Vec::new();
    for path in rare_path_uses(summary) {
        if path.taken_count > 0 {
            paths.push(format!("{} ({})", path.name, format_count(path.taken_count, "time")));
        }
    }

    let mut facts = vec![("settings", settings.join(" · ")), ("rare paths", paths.join(" · "))];
    if summary.fingerprint(scenario).is_none()
        && let Some(text) = describe_untried_paths(list_untried_paths(scenario, summary))
    {
        facts.push(("not tried", text));
    }
    facts.retain(|(_, text)| !text.is_empty());
    facts
}
