//! The page of `view --live` and its updates: the page of a run, with controls that change the scenario.
//!
//! Both have the data of `data.rs`. This module knows nothing about the server.

use std::collections::BTreeMap;

use serde::Serialize;

use super::RunView;
use super::moments::without_index;
use super::page::{Page, json};
use super::run::{About, SCRIPTS, StaticDrawings, build_page};
use crate::sim::fault::Fault;
use crate::watch::descriptions;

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

/// Everything that the page can change.
#[derive(Debug, Serialize)]
pub(crate) struct Controls<'a> {
    sliders: &'a [Slider],
    faults: Vec<ListedFault<'a>>,
}

#[derive(Debug, Serialize)]
struct ListedFault<'a> {
    entry: &'a Fault,
    text: String,
    at_ns: u64,
}

impl<'a> Controls<'a> {
    pub(crate) fn new(sliders: &'a [Slider], faults: &'a [Fault]) -> Controls<'a> {
        let describe = |(index, entry)| {
            let text = without_index(&descriptions::fault(index, entry)).to_owned();
            ListedFault { entry, text, at_ns: entry.at.as_nanos() }
        };
        Controls { sliders, faults: faults.iter().enumerate().map(describe).collect() }
    }
}

/// Returns the page as HTML.
pub(crate) fn page(view: &RunView<'_>, about: &About<'_>, controls: &Controls<'_>) -> String {
    let mut page = build_page(view, about, StaticDrawings::Included);
    page.body.insert_str(0, include_str!("script/live.html"));
    page.data.push(("controls", json(controls)));
    let scripts =
        &[SCRIPTS, &[include_str!("script/comparison.js"), include_str!("script/live.js")]].concat();
    let style = concat!(include_str!("run.css"), include_str!("live.css"));
    Page { scripts, style, ..page }.html_with_policy("connect-src 'self'; ")
}

/// Returns the data and the body of another run's page, as a JSON object of texts.
pub(crate) fn update(view: &RunView<'_>, about: &About<'_>, controls: &Controls<'_>) -> String {
    let Page { body, data, .. } = build_page(view, about, StaticDrawings::Omitted);
    let parts = data.into_iter().chain([("controls", json(controls)), ("html", body)]);
    json(&parts.collect::<BTreeMap<_, _>>())
}
