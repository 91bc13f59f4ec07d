//! Replaces the name of a file in the key `edges` by the graph in it, so that saved scenarios and stored
//! sweeps do not need the file.

use rumormill_engine::scenario::MAX_NODES;
use rumormill_engine::scenario::document::Document;
use serde::{Deserialize, Deserializer};
use serde_json::json;

use super::named_file::{NamedFile, Source, print_once};
use crate::cli::Failure;
use crate::network_files::links::{self, NodeCount};
use crate::network_files::{LatencyChoice, LatencyColumn, Unit};

/// The value of `edges` that names a file and chooses its latencies.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct EdgesFile {
    file: String,
    #[serde(default, deserialize_with = "deserialize_column")]
    latency: LatencyColumn,
    unit: Option<Unit>,
}

fn deserialize_column<'de, D: Deserializer<'de>>(deserializer: D) -> Result<LatencyColumn, D::Error> {
    Ok(Option::deserialize(deserializer)?.map_or(LatencyColumn::None, LatencyColumn::Named))
}

/// If `edges` names a file, sets `edges`, `nodes` and `names` from it. `source_of` says where the value of a
/// key was written. Returns a note if it has guessed which column has the latencies.
pub(super) fn inline_graph(
    scenario_name: &str,
    source_of: &dyn Fn(&str) -> Source,
    document: &mut Document,
) -> Result<Option<String>, Failure> {
    let has_keys = document.root().child("edges").is_some_and(|edges| !edges.keys().is_empty());
    let (EdgesFile { file, latency, unit }, source) = match (document.get::<String>("edges"), has_keys) {
        (Some(Ok(file)), _) => {
            (EdgesFile { file, latency: LatencyColumn::Detect, unit: None }, source_of("edges"))
        }
        (Some(Err(_)), true) => {
            let choice = document.get("edges").expect("the key exists").map_err(Failure::bad_scenario)?;
            (choice, source_of("edges.file"))
        }
        (Some(Err(_)), false) | (None, _) => return Ok(None),
    };

    // A key of the scenario was written for another graph if an option replaces the graph, but not that key.
    let is_outdated = |key| source != Source::Scenario && source_of(key) == Source::Scenario;
    let count = match document.get::<Option<f64>>("nodes") {
        None | Some(Ok(None)) => NodeCount::Open,
        Some(Ok(Some(count))) if count.fract() == 0.0 && (1.0..=MAX_NODES.into()).contains(&count) => {
            if is_outdated("nodes") {
                NodeCount::Replaceable(count as u32)
            } else {
                NodeCount::Fixed(count as u32)
            }
        }
        Some(_) => {
            // Parsing the scenario reports the invalid `nodes`.
            document.remove_key("edges");
            return Ok(None);
        }
    };

    let advice = format!(r#"to ignore it, write "edges": {{ "file": {}, "latency": null }}"#, json!(file));
    let file = NamedFile::read(scenario_name, &file, source)?;
    let network = links::read(&file.text, count, &LatencyChoice { column: latency, unit })
        .map_err(|error| file.to_failure(&error))?;
    let guess = network.guess.map(|guess| format!("{}; {advice}", file.format_note(&guess)));
    if let Some(guess) = &guess {
        print_once(format!("note: {guess}"));
    }

    file.print_notes(&network.notes);
    if let NodeCount::Replaceable(given) = count
        && given != network.node_count
    {
        file.print_note(&format!(
            "the cluster has the {} nodes of this graph, in place of {given}",
            network.node_count
        ));
    }

    *document = document.with_value("nodes", network.node_count.to_string());
    if is_outdated("names") {
        document.remove_key("names");
    }

    if !network.names.is_empty() {
        if document.root().child("names").is_some() {
            file.print_note("the names of its nodes are not used, because the scenario has the key `names`");
        } else if file.may_show_names() {
            *document = document.with_value("names", json!(network.names).to_string());
        } else {
            file.print_note("the names of its nodes are not used, because the file is outside the scenario's folder; copy it there");
        }
    }

    *document =
        document.with_value("edges", serde_json::to_string(&network.links).map_err(Failure::internal)?);
    Ok(guess)
}
