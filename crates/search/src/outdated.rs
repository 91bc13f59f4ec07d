//! Finds what a saved failure needs and its protocol does not have: a setting, a rare path, or overflow
//! checks.
//! A pass of such a file says nothing about its bug.

use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::text::printable;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::traits::RarePathOwner;
use rumormill_engine::scenario::{Choice, Scenario};
use rumormill_harness::overflow_checks::explain_unchecked_overflow;
use rumormill_node::node::adapters::OWN_PATHS;
use serde_json::{Value as Json, json};

use crate::judging::Summary;
use crate::judging::rare_paths::rare_path_uses;
use crate::protocol::{Protocol, read};

/// Says so if nodes in Rust no longer have a setting of a file, a rare path of its passing run, or the
/// overflow checks that have found it.
pub fn explain_outdated(
    protocol: &dyn Protocol,
    document: &Document,
    scenario: &Scenario,
    summary: &Summary,
) -> Option<String> {
    if !scenario.traits.is_transparent {
        return None;
    }
    explain_lacking_check_or_setting(protocol, document).or_else(|| {
        let path = find_unasked_path(scenario, summary)?;
        Some(format!("no node asks for its rare path `{}`", printable(&path)))
    })
}

/// Returns whether what [`explain_outdated`] has found may be the effect of a fix: only a rare path of the
/// simulator is not asked for. Unlike one of a node, that cannot have been renamed or removed.
pub fn may_be_harmless(
    protocol: &dyn Protocol,
    document: &Document,
    scenario: &Scenario,
    summary: &Summary,
) -> bool {
    let is_own = |path: String| {
        scenario.traits.rare_paths == RarePathOwner::Simulator || OWN_PATHS.contains(&path.as_str())
    };
    find_unasked_path(scenario, summary).is_some_and(is_own)
        && explain_lacking_check_or_setting(protocol, document).is_none()
}

fn explain_lacking_check_or_setting(protocol: &dyn Protocol, document: &Document) -> Option<String> {
    let is_overflow = matches!(document.get("found.overflow"), Some(Ok(true)));
    if is_overflow && !protocol.has_overflow_checks() {
        return Some(explain_unchecked_overflow());
    }
    explain_unknown_setting(protocol, document)
}

/// Says so if the protocol rejects or ignores a setting of a file.
pub fn explain_unknown_setting(protocol: &dyn Protocol, document: &Document) -> Option<String> {
    let setting = find_unknown_setting(protocol, document)?;
    Some(format!("the protocol has no setting `{}`", printable(&setting)))
}

/// Returns a rare path that the scenario switches on, and about which no node has asked in its run.
pub(super) fn find_unasked_path(scenario: &Scenario, summary: &Summary) -> Option<String> {
    if scenario.traits.rare_paths == RarePathOwner::Nobody {
        return None;
    }
    let mut listed = scenario.protocol.list_rare_paths();
    listed.retain(|_, chance| *chance != Chance::NEVER);
    for path in rare_path_uses(summary) {
        listed.remove(path.name);
    }
    listed.into_keys().next()
}

/// Returns the path of a setting in the document that the protocol rejects as unknown, or ignores.
/// Returns `None` if there is none, or if the document has another error.
fn find_unknown_setting(protocol: &dyn Protocol, document: &Document) -> Option<String> {
    let choice: Choice = document.get("protocol")?.ok()?;
    let seed = document.get("seed").and_then(Result::ok).unwrap_or_default();
    let settings: Json = serde_json::from_str(&choice.draw_settings(seed).ok()?.json()).ok()?;
    let nodes: u32 = document.get("nodes")?.ok()?;
    let workload: Choice = document.get("workload")?.ok()?;

    let filled = match fill_defaults(protocol, &choice.name, &settings, nodes, &workload) {
        Ok(filled) => filled,
        Err(error) => {
            let path = error.path.strip_prefix(&format!("protocol.{}.", choice.name))?;
            return if error.is_unknown_key() { Some(path.to_owned()) } else { None };
        }
    };

    // A key that is not written back may be an alias. It is ignored only if its value makes no difference.
    for pointer in list_pointers(&settings) {
        if filled.pointer(&pointer).is_some() {
            continue;
        }

        let mut changed = settings.clone();
        *changed.pointer_mut(&pointer).expect("the settings have this key") = json!("another value");
        if fill_defaults(protocol, &choice.name, &changed, nodes, &workload)
            .is_ok_and(|other| other == filled)
        {
            // The pointer "/a/b" becomes the path "a.b".
            return Some(pointer[1..].replace('/', "."));
        }
    }
    None
}

/// Returns the settings of the protocol `name` with its defaults filled in.
/// The protocol reads them as part of a minimal scenario, and writes them back.
fn fill_defaults(
    protocol: &dyn Protocol,
    name: &str,
    settings: &Json,
    nodes: u32,
    workload: &Choice,
) -> Result<Json, ScenarioError> {
    let file = json!({ "name": "x", "nodes": nodes, "protocol": { name: settings }, "workload": workload });
    let scenario = read(protocol, "the settings", &file.to_string())?;
    Ok(serde_json::from_str(&scenario.protocol.config.0).unwrap_or_default())
}

/// Returns the JSON pointers of the keys of an object, and of the objects in it.
fn list_pointers(json: &Json) -> Vec<String> {
    let mut pointers = Vec::new();
    for (key, value) in json.as_object().into_iter().flatten() {
        let pointer = format!("/{}", key.replace('~', "~0").replace('/', "~1"));
        pointers.push(pointer.clone());
        pointers.extend(list_pointers(value).iter().map(|inner| format!("{pointer}{inner}")));
    }
    pointers
}
