//! What a summary says about the rare paths and the varied settings of a Rust node.

use rumormill_node::internal::{RarePathSwitch, RarePathUse};

use super::Summary;
use crate::base::ratio::Chance;
use crate::base::text::{format_count, printable};
use crate::scenario::Scenario;
use crate::scenario::document::nearest;

/// Returns the rare paths about which the nodes of a run have asked.
pub fn rare_path_uses(summary: &Summary) -> &[RarePathUse] {
    &summary.evidence_table.rare_paths
}

impl Summary {
    pub(crate) fn set_rare_paths(&mut self, switch: Option<&RarePathSwitch>) {
        self.evidence_table.rare_paths = switch.map(RarePathSwitch::list_uses).unwrap_or_default();
    }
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
