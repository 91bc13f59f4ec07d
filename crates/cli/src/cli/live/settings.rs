//! The scenario settings that the user can change on a live page.
//! Each has a slider with fixed steps; other keys and values are rejected.

use std::collections::BTreeMap;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::regions::Regions;
use rumormill_node::base::hash::hash_of;
use rumormill_node::time::Span;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::campaign::save::{self, format_with_program, sanitize_file_name};
use crate::cli::shell_word;
use crate::picture::live::Slider;
use crate::report::commands::run_command;
use crate::subject::Subject;

/// Maximum number of faults that a page can add.
const MAX_ADDED_FAULTS: usize = 100;
/// The steps of a probability.
const PROBABILITIES: [f64; 14] =
    [0.0, 0.001, 0.01, 0.02, 0.03, 0.05, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5, 0.7, 0.9];

/// A scenario with its sliders.
pub(super) struct Settings {
    pub(super) subject: Subject,
    pub(super) sliders: Vec<Slider>,
    base: Document,
    max_faults: usize,
    max_deviations: usize,
}

/// The body of a request: all differences from the scenario on the command line.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Changes {
    /// Maps the scenario key of a slider to the chosen step, such as "network.loss" to "0.1".
    settings: BTreeMap<String, String>,
    /// The faults that replace those of the scenario.
    faults: Option<Vec<Json>>,
    /// The deviations that replace those of the scenario.
    deviations: Option<Vec<Json>>,
}

impl Settings {
    pub(super) fn new(subject: Subject, scenario: &Scenario) -> Settings {
        let max_faults = scenario.faults.len() + MAX_ADDED_FAULTS;
        let max_deviations = scenario.deviations.len();
        let base = to_document_without_expect(scenario);
        let mut settings = Settings { subject, sliders: Vec::new(), base, max_faults, max_deviations };
        settings.add_slider("seed", "seed", number_steps(scenario.seed, (0..=100).collect()));

        // `regions`, `edges` and `absent` name specific nodes, so the cluster size is fixed if one is set.
        if scenario.regions.is_none() && scenario.edges.is_none() && scenario.absent.is_empty() {
            let max = if scenario.program.is_some() { 25 } else { 500 };
            settings.add_slider("nodes", "nodes", number_steps(scenario.nodes.into(), round_numbers(1, max)));
        }

        if scenario.program.is_none() {
            settings.add_sliders(&format!("protocol.{}", scenario.protocol.name), "");
        }

        match &scenario.regions {
            Some(regions) => settings.add_region_sliders(regions, scenario.nodes),
            None => settings.add_sliders("network.latency", "latency"),
        }

        let has_own_loss = scenario.regions.as_ref().is_some_and(|regions| regions.loss.is_some());
        settings.add_sliders(
            "network.loss",
            if has_own_loss { "loss in a region" } else { "random message loss" },
        );
        if scenario.operations.is_none() {
            settings.add_sliders(&format!("workload.{}.rate", scenario.workload.name), "requests/s");
        }
        settings
    }

    /// Returns the changed scenario, or what is wrong with the changes.
    pub(super) fn apply(&self, changes: &Changes) -> Result<Scenario, String> {
        let mut assignments = Vec::new();
        for (key, step) in &changes.settings {
            let slider = self.sliders.iter().find(|slider| slider.key == *key);
            let slider = slider.ok_or_else(|| format!("{key} has no slider; change it with --set"))?;
            if !slider.steps.contains(step) {
                return Err(format!("{key} must be one of {}", slider.steps.join(", ")));
            }
            assignments.push(format!("{key}={step}"));
        }

        if let Some(faults) = &changes.faults {
            if faults.len() > self.max_faults {
                return Err(format!("a page can add at most {MAX_ADDED_FAULTS} faults"));
            }
            assignments.push(format!("faults={}", json!(faults)));
        }

        if let Some(deviations) = &changes.deviations {
            if deviations.len() > self.max_deviations {
                return Err("a page cannot add deviations".to_owned());
            }
            assignments.push(format!("deviations={}", json!(deviations)));
        }

        self.parse_with(&assignments).map_err(|error| {
            // Keep the key in the error, and drop its position in the document, which the user cannot see.
            let names_key = !error.path.is_empty() && error.allowed.is_empty();
            if names_key { format!("{}: {}", error.path, error.text) } else { error.text }
        })
    }

    /// Returns what the page needs to save a scenario: a file name, the file's text, and the command that
    /// runs the file.
    pub(super) fn to_download(&self, scenario: &Scenario) -> Json {
        let about = format!("Saved from the live page of {}.", scenario.name);
        let document = to_document_without_expect(&Scenario { about, ..scenario.clone() });
        let text = format_with_program(&document.root().json(), self.subject);
        // Browsers rename a download if its name is taken, and the command would then run the older file.
        // The hash keeps names distinct.
        let name = format!("{}-{:06x}.json", sanitize_file_name(&scenario.name), hash_of(&text) >> 40);
        let name = name.trim_start_matches('-');
        json!({ "name": name, "text": text, "command": run_command(self.subject.protocol, scenario, &shell_word(name)) })
    }

    /// Parses the scenario with these `KEY=VALUE` assignments applied.
    fn parse_with(&self, assignments: &[String]) -> Result<Scenario, ScenarioError> {
        let mut document = self.base.clone();
        assignments.iter().try_for_each(|assignment| document.set(assignment))?;
        let with_names =
            rumormill_search::protocol::role_names::with_role_names(self.subject.protocol, &document);
        self.subject.protocol.in_full(&Scenario::read(&with_names)?, &document)
    }

    /// Adds the sliders of regions. A round trip gets one only if it applies to some link: a table, places
    /// and pairs take precedence.
    fn add_region_sliders(&mut self, regions: &Regions, node_count: u32) {
        let has_effect = |changed: Regions| changed.links(node_count) != regions.links(node_count);
        let delay = Span::from_millis(1);
        if has_effect(Regions { within: regions.within + delay, ..regions.clone() }) {
            self.add_sliders("regions.within", "round trip in a region");
        }
        if has_effect(Regions { between: regions.between + delay, ..regions.clone() }) {
            self.add_sliders("regions.between", "round trip between regions");
        }

        self.add_sliders("regions.jitter", "jitter");
        self.add_sliders("regions.loss", "loss between regions");
    }

    /// Adds a slider for each number, duration and switch at or below `key`.
    fn add_sliders(&mut self, key: &str, label: &str) {
        let Some(value) = self.base.root().find(key) else { return };
        let is_valid = |step: &str| self.parse_with(&[format!("{key}={step}")]).is_ok();
        let (mut steps, initial) = match serde_json::from_str(&value.json()).unwrap_or_default() {
            Json::Object(fields) => {
                for name in fields.keys() {
                    let needs_field_name = label.is_empty() || fields.len() > 1;
                    let field_name = if needs_field_name { name.replace('_', " ") } else { String::new() };
                    self.add_sliders(&format!("{key}.{name}"), format!("{label} {field_name}").trim());
                }
                return;
            }
            Json::Bool(is_on) => number_steps(is_on, vec![false, true]),
            Json::Number(number) => match (number.as_u64(), number.as_f64().unwrap_or_default()) {
                (Some(count), _) => {
                    let mut steps = round_numbers(count / 20, count.saturating_mul(4).max(10));
                    steps.extend(is_valid("0").then_some(0));
                    number_steps(count, steps)
                }
                // A setting of at most 1 that rejects the value 2 is treated as a probability.
                (None, value) if value <= 1.0 && !is_valid("2") => {
                    number_steps(value, PROBABILITIES.to_vec())
                }
                (None, value) => {
                    let tenths = round_numbers(value as u64, (value.max(1.0) * 100.0) as u64);
                    number_steps(value, tenths.iter().map(|tenths| *tenths as f64 / 10.0).collect())
                }
            },
            Json::String(text) => match text.parse() {
                Ok(span) => duration_steps(span),
                Err(_) => return,
            },
            // A disabled setting is `null`, so infer its type by trying a duration and then a number.
            Json::Null if is_valid("1s") => (duration_steps(Span::from_secs(1)).0, "null".to_owned()),
            Json::Null if is_valid("3") => (number_steps(3, round_numbers(1, 100)).0, "null".to_owned()),
            Json::Null | Json::Array(_) => return,
        };

        let can_be_disabled = initial == "null" || (key.starts_with("protocol.") && is_valid("null"));
        if can_be_disabled {
            steps.push("null".to_owned());
        }

        self.add_slider(key, label, (steps, initial));
    }

    fn add_slider(&mut self, key: &str, label: &str, (steps, initial): Steps) {
        self.sliders.push(Slider { key: key.to_owned(), label: label.to_owned(), steps, initial });
    }
}

/// Returns a scenario as a document, without its expectations: they describe the unchanged run.
fn to_document_without_expect(scenario: &Scenario) -> Document {
    let mut document = save::to_document(scenario);
    document.remove_key("expect");
    document.remove_key("$schema");
    document
}

/// The steps of a slider in ascending order, and the initial one.
type Steps = (Vec<String>, String);

/// Returns `steps` in ascending order, with `initial` among them.
fn number_steps<T: Copy + PartialOrd + ToString>(initial: T, mut steps: Vec<T>) -> Steps {
    steps.push(initial);
    steps.sort_by(|a, b| a.partial_cmp(b).expect("JSON has no NaN"));
    steps.dedup();
    (steps.iter().map(T::to_string).collect(), initial.to_string())
}

/// Returns durations from a twentieth to twenty times the initial one.
fn duration_steps(initial: Span) -> Steps {
    let centre_ns = if initial == Span::ZERO { Span::from_millis(20) } else { initial }.as_nanos();
    let mut steps_ns = round_numbers(centre_ns / 20, centre_ns.saturating_mul(20));
    if let Err(index) = steps_ns.binary_search(&initial.as_nanos()) {
        steps_ns.insert(index, initial.as_nanos());
    }
    // `Display` rounds a duration, so use its JSON form, which is exact.
    let format_exactly =
        |nanos: &u64| json!(Span::from_nanos(*nanos)).as_str().unwrap_or_default().to_owned();
    (steps_ns.iter().map(format_exactly).collect(), format_exactly(&initial.as_nanos()))
}

/// Returns the numbers from `min` to `max` in the series 1, 2, ... 9, 10, 12, 15, 20, 25, 30, 40, 50, 60, 80,
/// 100, 120, ...
fn round_numbers(min: u64, max: u64) -> Vec<u64> {
    let mut numbers: Vec<u64> = (1..10).collect();
    for power in 0..14 {
        numbers.extend([10, 12, 15, 20, 25, 30, 40, 50, 60, 80].map(|digits| digits * 10_u64.pow(power)));
    }
    numbers.retain(|number| (min..=max).contains(number));
    numbers
}
