//! Replaces the name of a file in the key `regions.round_trips` by the times between the scenario's regions,
//! so that saved scenarios and stored sweeps do not need the file.

use std::collections::BTreeMap;

use rumormill_engine::scenario::MAX_NODES;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::regions::RegionPair;
use rumormill_node::base::hash::IndexSet;
use rumormill_node::time::Span;
use serde_json::json;

use super::named_file::{NamedFile, Source, print_once};
use crate::cli::Failure;
use crate::network_files::Message;
use crate::network_files::matrix::Matrix;

const KEY: &str = "regions.round_trips";

/// Maximum number of regions whose times come from a file. The scenario gets a time for each pair of them.
const MAX_REGIONS: usize = 500;

/// If `regions.round_trips` names a file, sets that key from it.
/// Without `regions.nodes`, divides the nodes among the places.
pub(super) fn inline_matrix(
    scenario_name: &str,
    source_of: &dyn Fn(&str) -> Source,
    document: &mut Document,
) -> Result<(), Failure> {
    let Some(Ok(file)) = document.get::<String>(KEY) else { return Ok(()) };
    let file = NamedFile::read(scenario_name, &file, source_of(KEY))?;
    let matrix = Matrix::read(&file.text).map_err(|error| file.to_failure(&error))?;
    file.print_notes(&matrix.notes);
    if regions_in(document, "regions.nodes").is_empty() {
        divide_nodes(&file, &matrix, document)?;
    }
    if regions_in(document, "regions.nodes").len() > MAX_REGIONS {
        return Err(refuse(document, format!("a file can give the times of at most {MAX_REGIONS} regions")));
    }

    let times = look_up(&matrix, document).map_err(|error| file.to_failure(&error))?;
    *document = document.with_value(KEY, json!(times).to_string());
    Ok(())
}

/// Prints a note if an option has no effect because the scenario has measured times already, as a saved or
/// varied one has.
pub(super) fn note_ineffective(document: &Document, assignment: &str) {
    let key = assignment.split('=').next().unwrap_or_default();
    let rows = regions_in(document, KEY);
    let has_diagonal = rows
        .iter()
        .any(|name| document.root().find(KEY).and_then(|times| times.child(name)?.child(name)).is_some());
    if (key == "regions.within" && has_diagonal) || (key.starts_with("regions.places") && !rows.is_empty()) {
        print_once(format!("note: {key} does not change the times that {KEY} has"));
    }
}

fn regions_in<'a>(document: &'a Document, path: &str) -> Vec<&'a str> {
    document.root().find(path).map_or_default(|item| item.keys())
}

fn refuse(document: &Document, text: String) -> Failure {
    Failure::bad_scenario(document.locate_error(ScenarioError::at(KEY, text)))
}

/// Makes a region of equal size for each entry of `places`, or else for each place in the file.
fn divide_nodes(file: &NamedFile, matrix: &Matrix, document: &mut Document) -> Result<(), Failure> {
    // Parsing the scenario reports an invalid `nodes`.
    let Some(Ok(node_count @ 1..=MAX_NODES)) = document.get::<u32>("nodes") else { return Ok(()) };
    let mut names = regions_in(document, "regions.places");
    if names.is_empty() && file.may_show_names() {
        let (places, notes) = matrix.choose_places().map_err(|error| file.to_failure(&error))?;
        file.print_notes(&notes);
        names = places;
    }

    if names.is_empty() || names.len() > node_count as usize {
        let text = format!(
            r#"choose at most {node_count} of the file's places, one for each region, such as "places": {{ "eu": "eu-west-1" }}"#
        );
        return Err(refuse(document, text));
    }

    let ranges = equal_ranges(node_count, names.len() as u32);
    let nodes: BTreeMap<&str, [String; 1]> = names.into_iter().zip(ranges.map(|range| [range])).collect();
    *document = document.with_value("regions.nodes", json!(nodes).to_string());
    Ok(())
}

/// Divides nodes into `part_count` ranges such as "n0..n16".
/// If the sizes differ, the first ranges have one node more.
pub(in crate::cli) fn equal_ranges(node_count: u32, part_count: u32) -> impl Iterator<Item = String> {
    let start = move |part: u32| part * (node_count / part_count) + part.min(node_count % part_count);
    (0..part_count).map(move |part| match (start(part), start(part + 1) - 1) {
        (first, last) if first == last => format!("n{first}"),
        (first, last) => format!("n{first}..n{last}"),
    })
}

/// Returns the measured times between the regions.
/// Each region is at the place that `places` gives it, or else at that of its own name.
fn look_up<'a>(
    matrix: &Matrix,
    document: &'a Document,
) -> Result<BTreeMap<&'a str, BTreeMap<&'a str, Span>>, Message> {
    let places: BTreeMap<String, String> =
        document.get("regions.places").and_then(Result::ok).unwrap_or_default();
    let pairs: Vec<RegionPair> = document.get("regions.pairs").and_then(Result::ok).unwrap_or_default();
    let timed = pairs.iter().filter(|pair| pair.round_trip.is_some() || pair.kilometres.is_some());
    let given: IndexSet<[&str; 2]> = timed.map(|pair| pair.regions.each_ref().map(String::as_str)).collect();
    let within: Option<Span> = document.get("regions.within").and_then(Result::ok);

    let mut regions = Vec::new();
    for name in regions_in(document, "regions.nodes") {
        regions.push((name, matrix.find(places.get(name).map_or(name, String::as_str))?));
    }

    let mut times = BTreeMap::new();
    for &(from, origin) in &regions {
        let mut row = BTreeMap::new();
        for &(to, destination) in &regions {
            let is_given = given.contains(&[from, to]) || given.contains(&[to, from]);
            match matrix.round_trip(origin, destination) {
                // The key `within` replaces the diagonal.
                Some(_) if from == to && within.is_some() => {}
                Some(span) => _ = row.insert(to, span),
                None if from == to || is_given || matrix.round_trip(destination, origin).is_some() => {}
                None => return Err(matrix.describe_gap(origin, destination)),
            }
        }

        times.insert(from, row);
    }
    Ok(times)
}
