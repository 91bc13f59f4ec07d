//! What differs between the runs of a Rust node: settings with listed values, and rare paths.
//!
//! Both are written among the settings of the protocol, so they go wherever those go, and vanish if another
//! protocol replaces it. Their keys begin with `@`, unlike any field in Rust. The node never sees them.

use std::collections::BTreeMap;

use rumormill_node::node::rare_paths::{RarePathChances, RarePathSwitch, RarePathUse};
use serde::Serialize;

use super::document::{Document, Item, Raw, ScenarioError};
use super::traits::RarePathOwner;
use super::types::SettingsReader;
use super::{Choice, Scenario};
use crate::base::hash::stable_hash;
use crate::base::ratio::Chance;
use crate::base::rng::Key;
use crate::base::time::Time;

/// The key of an object that stands for one of a list of values.
pub const VARY: &str = "@vary";
/// The key that fixes the value of such an object.
pub const DRAWN: &str = "@drawn";
/// The key for the probabilities of rare paths.
pub const RARE_PATHS: &str = "@rare_paths";
/// The JSON of that key if the seed draws them.
const RANDOM: &str = "\"random\"";

/// The key under which a test keeps the settings that its closure chooses.
pub const CHOICES: &str = "choices";

/// Maximum number of combinations of listed values. Each is checked when the scenario is read.
const MAX_COMBINATIONS: usize = 20_000;

/// A setting with listed values, which are JSON texts.
pub struct VariedSetting {
    pub path: String,
    pub values: Vec<String>,
    pub drawn: String,
}

impl VariedSetting {
    /// Returns words such as "batch=8".
    pub fn describe(&self) -> String {
        let value = self.drawn.trim_matches('"');
        let name =
            self.path.strip_prefix(CHOICES).and_then(|rest| rest.strip_prefix('.')).unwrap_or(&self.path);
        if name.is_empty() { value.to_owned() } else { format!("{name}={value}") }
    }
}

/// Checks the settings of a protocol, and returns the JSON that the checked scenario keeps.
/// `read` checks settings without `@` keys, and fills in their defaults. If a setting has a `@vary` list,
/// every combination of values is checked, and the settings are returned as written, because defaults may
/// depend on the drawn values. Otherwise they are returned with all defaults.
pub(super) fn read_settings(written: &Item, read: SettingsReader<'_>) -> Result<Raw, ScenarioError> {
    let mut settings = written.clone();
    let rare_paths = settings.take_field(RARE_PATHS);
    if let Some(item) = &rare_paths {
        read_chances(item).map_err(|error| error.under_key(RARE_PATHS))?;
    }

    let mut lists = Vec::new();
    for (path, object) in settings.find_objects_with(VARY) {
        lists.push(read_values(object).map_err(|error| error.under_path(&path))?);
    }

    if lists.is_empty() {
        let filled = read(&settings).map_err(|error| with_hint(error, &mut settings))?;
        // Put the rare paths back, if there were any.
        let Some(item) = rare_paths else { return Ok(filled) };
        let mut filled = parse(&filled);
        filled.put_field(RARE_PATHS, &item.json());
        return Ok(Raw(filled.json()));
    }

    check_combinations(settings, &lists, read)?;
    Ok(Raw(written.json()))
}

/// Reads the settings with each combination of values. `lists` has the values of each varied setting, in
/// order.
fn check_combinations(
    mut settings: Item,
    lists: &[Vec<Item>],
    read: SettingsReader<'_>,
) -> Result<(), ScenarioError> {
    let count = lists.iter().map(Vec::len).fold(1, usize::saturating_mul);
    if count > MAX_COMBINATIONS {
        let text = format!(
            "the lists of `{VARY}` have more than {MAX_COMBINATIONS} combinations; list fewer values"
        );
        return Err(ScenarioError::at("", text));
    }

    // Empty the lists, so that cloning `settings` for each combination does not copy them.
    for (_, object) in settings.find_objects_with(VARY) {
        object.put_field(VARY, "[]");
    }

    // The number of a combination has one digit for each list, with the list's length as its base.
    for mut number in 0..count {
        let mut combination = settings.clone();
        for ((_, object), values) in combination.find_objects_with(VARY).into_iter().zip(lists) {
            *object = values[number % values.len()].clone();
            number /= values.len();
        }
        read(&combination)?;
    }
    Ok(())
}

/// Adds a hint to the error if the settings seem to misspell `@rare_paths`, or have `vary` without the `@`.
fn with_hint(mut error: ScenarioError, settings: &mut Item) -> ScenarioError {
    if settings.keys().iter().any(|key| super::document::nearest(key, &[RARE_PATHS]).is_some()) {
        error.text += &format!("; the key for rare paths is `{RARE_PATHS}`");
    } else if !settings.find_objects_with(VARY.trim_start_matches('@')).is_empty() {
        error.text += &format!("; the key for a list of values is `{VARY}`");
    }
    error
}

/// Checks an object such as `{ "@vary": [1, 8] }`, and returns the listed values.
/// The list must not be empty. The only other key allowed is `@drawn`, whose value must be in the list.
fn read_values(object: &Item) -> Result<Vec<Item>, ScenarioError> {
    if let Some(key) = object.keys().into_iter().find(|key| ![VARY, DRAWN].contains(key)) {
        let text = format!(
            "a list takes the place of one value: write \"{key}\": {{ \"{VARY}\": [1, 2] }}, with no other key next to it"
        );
        return Err(ScenarioError::at(key, text));
    }

    let values = list_values(object);
    if values.is_empty() {
        let text = format!(
            "write a list of values in place of a setting, such as \"batch\": {{ \"{VARY}\": [1, 8] }}"
        );
        return Err(ScenarioError::at(VARY, text));
    }

    if object.child(DRAWN).is_some_and(|drawn| values.iter().all(|value| value.json() != drawn.json())) {
        return Err(ScenarioError::at(DRAWN, format!("this is not in the list of `{VARY}`; add it there")));
    }
    Ok(values.to_vec())
}

/// Parses the value of `@rare_paths`: "random", null for no paths, or the probability of each path.
fn read_chances(item: &Item) -> Result<RarePathChances, ScenarioError> {
    match item.json().as_str() {
        RANDOM => Ok(RarePathChances::Drawn),
        "null" => Ok(RarePathChances::Listed(BTreeMap::new())),
        json if json.starts_with('{') => item.read().map(RarePathChances::Listed),
        _ => {
            let text = format!(
                "write {RANDOM}, or the probability of each path, such as {{ \"early snapshot\": 0.25 }}"
            );
            Err(ScenarioError::at("", text))
        }
    }
}

fn parse(settings: &Raw) -> Item {
    Document::parse("the settings", &settings.0).expect("settings are valid JSON").into_root()
}

fn list_values(object: &Item) -> &[Item] {
    object.child(VARY).map_or(&[], Item::elements)
}

/// Returns the value of a varied setting: the fixed one, or else one that the seed draws from its list.
fn draw_value<'a>(object: &'a Item, path: &str, seed: u64) -> &'a Item {
    if let Some(fixed) = object.child(DRAWN) {
        return fixed;
    }

    let values = list_values(object);
    // `layout_of` draws before the settings are checked, so the list may be empty. The check reports it
    // later.
    if values.is_empty() {
        return object;
    }

    let mut stream = Key::new(seed, "vary").with(stable_hash(path)).stream();
    &values[stream.below(values.len() as u64) as usize]
}

impl Choice {
    /// Parses the settings, or returns `None` if their text does not contain `key`.
    /// The substring test is only a fast filter: searches call this for each run, and most scenarios have no
    /// `@` key.
    fn parse_if_has(&self, key: &str) -> Option<Item> {
        if self.config.0.contains(key) { Some(parse(&self.config)) } else { None }
    }

    /// Returns the settings that the nodes of a run see: each `@vary` list is replaced by its value for this
    /// seed, and the other `@` keys are removed.
    #[doc(hidden)]
    pub fn draw_settings(&self, seed: u64) -> Result<Item, ScenarioError> {
        let mut settings = Document::parse("the settings", &self.config.0)?.into_root();
        settings.take_field(RARE_PATHS);
        if self.config.0.contains(VARY) {
            for (path, object) in settings.find_objects_with(VARY) {
                *object = draw_value(object, &path, seed).clone();
            }
        }
        Ok(settings)
    }

    /// Returns each setting that has a `@vary` list, with the value that it has for this seed.
    #[doc(hidden)]
    pub fn list_varied(&self, seed: u64) -> Vec<VariedSetting> {
        let Some(mut settings) = self.parse_if_has(VARY) else { return Vec::new() };
        settings.take_field(RARE_PATHS);

        let mut varied = Vec::new();
        for (path, object) in settings.find_objects_with(VARY) {
            let values = list_values(object).iter().map(Item::json).collect();
            let drawn = draw_value(object, &path, seed).json();
            varied.push(VariedSetting { path, values, drawn });
        }
        varied
    }

    /// Fixes the value of the setting with this index in [`list_varied`](Choice::list_varied).
    #[doc(hidden)]
    pub fn fix_varied(&mut self, index: usize, json: &str) {
        let mut settings = parse(&self.config);
        let (_, object) = settings.find_objects_with(VARY).swap_remove(index);
        object.put_field(DRAWN, json);
        self.config = Raw(settings.json());
    }

    pub(crate) fn rare_path_chances(&self) -> Option<RarePathChances> {
        read_chances(self.parse_if_has(RARE_PATHS)?.child(RARE_PATHS)?).ok()
    }

    #[doc(hidden)]
    pub fn draws_rare_paths(&self) -> bool {
        self.rare_path_chances() == Some(RarePathChances::Drawn)
    }

    /// Returns the rare paths that the scenario names.
    #[doc(hidden)]
    pub fn list_rare_paths(&self) -> BTreeMap<String, Chance> {
        match self.rare_path_chances() {
            Some(RarePathChances::Listed(chances)) => chances,
            Some(RarePathChances::Drawn) | None => BTreeMap::new(),
        }
    }

    /// Switches on these rare paths, and no others.
    #[doc(hidden)]
    pub fn set_rare_paths(&mut self, chances: &BTreeMap<String, Chance>) {
        let mut settings = parse(&self.config);
        settings.take_field(RARE_PATHS);
        if !chances.is_empty() {
            let json = serde_json::to_string(chances).expect("numbers can be written as JSON");
            settings.put_field(RARE_PATHS, &json);
        }
        self.config = Raw(settings.json());
    }

    /// Writes what `seed` draws into the settings, so that they no longer depend on the seed.
    /// Each `@vary` list gets its `@drawn` value. Random rare paths are replaced by those that the run took,
    /// which only `uses` can tell. If `uses` is `None`, they stay random.
    #[doc(hidden)]
    pub fn fix_variation(&mut self, seed: u64, uses: Option<&[RarePathUse]>) {
        for (index, setting) in self.list_varied(seed).iter().enumerate() {
            self.fix_varied(index, &setting.drawn);
        }
        if let Some(uses) = uses
            && self.draws_rare_paths()
        {
            let taken = uses.iter().filter(|path| path.taken_count > 0);
            self.set_rare_paths(&taken.map(|path| (path.name.to_owned(), path.chance)).collect());
        }
    }
}

/// Returns the switch that decides whether a node takes a rare path, up to the time `until`.
/// A scenario without rare paths gets a switch, too. That switch only collects the names of the paths, so
/// that the report of a pass can list those that were not tested.
pub fn to_rare_path_switch(scenario: &Scenario, until: Time) -> RarePathSwitch {
    let chances = scenario.protocol.rare_path_chances().unwrap_or(RarePathChances::Listed(BTreeMap::new()));
    RarePathSwitch::new(chances, scenario.seed, until)
}

/// Changes one setting of a protocol or a workload, and keeps the others as they are written.
pub fn set_setting(choice: &mut Choice, key: &str, value: impl Serialize) {
    let mut settings = parse(&choice.config);
    settings.put_field(key, &serde_json::to_string(&value).expect("settings can be written as JSON"));
    choice.config = Raw(settings.json());
}

/// Sets `@rare_paths` to "random", so that the seed draws the rare paths.
/// A scenario that already has the key, or that runs an external program, is returned unchanged.
pub fn with_random_rare_paths(mut scenario: Scenario) -> Scenario {
    if scenario.traits.rare_paths != RarePathOwner::Nobody && scenario.protocol.rare_path_chances().is_none()
    {
        set_setting(&mut scenario.protocol, RARE_PATHS, "random");
    }
    scenario
}
