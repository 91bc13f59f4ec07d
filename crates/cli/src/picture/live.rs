//! The page of `view --live` and its updates: the page of a run, with controls that change the scenario.
//!
//! The page and each update carry the data that `data.rs` builds. This module knows nothing about the server.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::watch::descriptions::fault_without_index;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::id::abbreviate_nodes;
use rumormill_programs::recording::Recording;
use serde::Serialize;

use super::RunView;
use super::page::{Page, RUN_SCRIPTS, json};
use super::run::{RunDescription, StaticDrawings, build_page};
use super::svg::escaped;

/// A setting that the page can change.
#[derive(Debug, Serialize)]
pub(crate) struct Slider {
    /// The key in the scenario, as for `--set`.
    pub(crate) key: String,
    pub(crate) label: String,
    /// The possible values, as for `--set`.
    pub(crate) steps: Vec<String>,
    pub(crate) initial: String,
}

impl Slider {
    /// Returns the text that the page shows for a step.
    fn text(&self, step: &str) -> String {
        match (step, step.parse::<f64>()) {
            ("null" | "false", _) => "off".to_owned(),
            ("true", _) => "on".to_owned(),
            (_, Ok(share)) if self.key.ends_with(".loss") => format!("{} %", (share * 1e6).round() / 1e4),
            _ => step.to_owned(),
        }
    }

    fn html(&self) -> String {
        let [key, label, text] =
            [&self.key, &self.label, &self.text(&self.initial)].map(|text| escaped(text));
        let max = self.steps.len() - 1;
        let index = self.steps.iter().position(|step| *step == self.initial).unwrap_or(0);
        format!(
            "<label title=\"{key}\">{label} <b>{text}</b><input type=\"range\" name=\"{key}\" max=\"{max}\" value=\"{index}\" \
             aria-valuetext=\"{text}\" autocomplete=\"off\"></label>"
        )
    }
}

/// Everything that the page can change.
#[derive(Debug, Serialize)]
pub(crate) struct Controls<'a> {
    sliders: Vec<ListedSlider<'a>>,
    faults: Vec<ListedFault<'a>>,
    deviations: Vec<ListedDeviation<'a>>,
    /// Sentences about what shapes the run, although it has no control.
    #[serde(skip)]
    fixed: Vec<String>,
}

#[derive(Debug, Serialize)]
struct ListedSlider<'a> {
    #[serde(flatten)]
    slider: &'a Slider,
    /// The text that the page shows for each of `slider.steps`, such as "5 %" for a loss of 0.05.
    texts: Vec<String>,
}

#[derive(Debug, Serialize)]
struct ListedFault<'a> {
    entry: &'a Fault,
    text: String,
    at_ns: u64,
    /// When it has ended in this run, which may be sooner than its entry says.
    until_ns: u64,
}

#[derive(Debug, Serialize)]
struct ListedDeviation<'a> {
    entry: &'a Deviation,
    text: String,
    /// False if another change has moved the message or the input at which it is injected.
    took_effect: bool,
}

impl<'a> Controls<'a> {
    pub(crate) fn new(sliders: &'a [Slider], scenario: &'a Scenario, run: &Recording) -> Controls<'a> {
        let list_slider = |slider: &'a Slider| ListedSlider {
            slider,
            texts: slider.steps.iter().map(|step| slider.text(step)).collect(),
        };

        let list_fault = |(index, fault): (usize, &'a Fault)| {
            let text = format!("{} {}", truncate_chars(&fault_without_index(fault), 60), fault_times(fault));
            let until =
                run.faults.get(&index).map_or(fault.at, |recorded| recorded.until.unwrap_or(run.ended));
            ListedFault { entry: fault, text, at_ns: fault.at.as_nanos(), until_ns: until.as_nanos() }
        };

        let list_deviation = |deviation: &'a Deviation| ListedDeviation {
            entry: deviation,
            text: deviation.to_string(),
            took_effect: run.deviations.iter().any(|(_, injected)| injected == deviation),
        };

        Controls {
            sliders: sliders.iter().map(list_slider).collect(),
            faults: scenario.faults.iter().enumerate().map(list_fault).collect(),
            deviations: scenario.deviations.iter().map(list_deviation).collect(),
            fixed: describe_fixed_parts(scenario),
        }
    }
}

/// Describes what has no control: listed nodes and requests, as in a shrunk failure, the links of particular
/// regions, and the nemesis.
fn describe_fixed_parts(scenario: &Scenario) -> Vec<String> {
    let mut sentences = Vec::new();
    if !scenario.absent.is_empty() {
        let nodes: Vec<_> = scenario.members().iter().collect();
        let count = format_count(nodes.len() as u64, "node");
        sentences.push(format!("The run has {count}: {}.", abbreviate_nodes(&nodes)));
    }

    if let Some(operations) = &scenario.operations {
        sentences.push(format!("The scenario lists {}.", format_count(operations.len() as u64, "request")));
    }

    if let Some(regions) = &scenario.regions
        && !(regions.round_trips.is_empty() && regions.places.is_empty() && regions.pairs.is_empty())
    {
        sentences.push(
            "No slider changes round trips that the scenario gives by a table, places or pairs.".to_owned(),
        );
    }

    if scenario.nemesis.is_some() {
        sentences.push("The nemesis adds faults, which depend on the seed.".to_owned());
    }
    sentences
}

/// Returns the start and the duration of a fault as a scenario file has them, such as "at 5s for 4s".
fn fault_times(fault: &Fault) -> String {
    let fields = serde_json::json!(fault);
    let times = ["at", "for"].into_iter().filter_map(|key| Some(format!("{key} {}", fields[key].as_str()?)));
    times.collect::<Vec<_>>().join(" ")
}

/// Returns the page as HTML.
pub(crate) fn page(view: &RunView<'_>, about: &RunDescription<'_>, controls: &Controls<'_>) -> String {
    let mut page = build_page(view, about, StaticDrawings::Included);
    let sliders: String = controls.sliders.iter().map(|listed| listed.slider.html()).collect();
    let panel = include_str!("script/live.html").replace("SLIDERS", &sliders);
    page.body.insert_str(0, &panel.replacen("FIXED", &escaped(&controls.fixed.join(" ")), 1));
    page.data.push(("controls", json(controls)));
    let scripts =
        &[RUN_SCRIPTS, &[include_str!("script/comparison.js"), include_str!("script/live.js")]].concat();
    let style = concat!(include_str!("run.css"), include_str!("live.css"));
    Page { scripts, style, ..page }.html_with_policy("connect-src 'self'; ")
}

/// Returns an update for an open page: the data and the body of a new run, as a JSON object of texts.
pub(crate) fn update(view: &RunView<'_>, about: &RunDescription<'_>, controls: &Controls<'_>) -> String {
    let Page { body, data, .. } = build_page(view, about, StaticDrawings::Omitted);
    let mut update = serde_json::json!({ "controls": json(controls), "html": body });
    for (name, text) in data {
        update[name] = text.into();
    }
    json(&update)
}
