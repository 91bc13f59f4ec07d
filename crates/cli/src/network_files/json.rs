//! Reads graphs and matrices in JSON, in the shapes that networkx, d3, Cytoscape, pandas and cloudping write.

use rumormill_engine::scenario::document::Document;
use serde_json::{Map, Value};

use super::graph::{Attributes, Graph, take_attribute};
use super::latencies::is_time;
use super::{Message, headings};

/// Keys under which a matrix that is a list of lists has the names of its columns.
const LABEL_KEYS: [&str; 6] = ["columns", "regions", "names", "labels", "nodes", "locations"];

/// Parses JSON, which may have comments and trailing commas as a scenario may, and the `NaN` that Python
/// writes for a missing number.
pub(super) fn parse(text: &str) -> Result<Value, Message> {
    serde_json::from_str(text).or_else(|error| {
        let document = Document::parse(
            "",
            &text
                .replace(" NaN", " null")
                .replace("[NaN", "[null")
                .replace(":NaN", ":null")
                .replace(",NaN", ",null"),
        )
        .ok();

        let value = document.and_then(|document| serde_json::from_str(&document.root().json()).ok());
        value.ok_or_else(|| Message::new(error.line(), "this is not JSON: §").quoting(&error.to_string()))
    })
}

/// Returns a value as the text of a cell, or `None` for a list or an object.
fn to_cell(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.trim().to_owned()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null => Some(String::new()),
        Value::Array(_) | Value::Object(_) => None,
    }
}

/// Returns the plain fields of an object.
/// Cytoscape has them under `data`, and graphology some under `attributes`.
fn to_attributes(value: &Value) -> Attributes {
    let fields =
        [value, &value["data"], &value["attributes"]].into_iter().filter_map(Value::as_object).flatten();
    fields.filter_map(|(name, value)| Some((name.clone(), to_cell(value)?))).collect()
}

/// Adds an edge from attributes such as `from` and `to`. Returns `None` if there are no such attributes.
fn add_record(graph: &mut Graph, mut attributes: Attributes) -> Option<()> {
    let names: Vec<String> = attributes.iter().map(|(name, _)| name.clone()).collect();
    let [from, to] =
        headings::node_columns(&names)?.map(|column| take_attribute(&mut attributes, &[&names[column]]));
    graph.add_edge([&from?, &to?], attributes, None);
    Some(())
}

/// Reads a list of links, or an object with `nodes` and with `links` or `edges`.
pub(super) fn read_graph(root: &Value) -> Result<Graph, Message> {
    let mut graph = Graph { is_directed: root["directed"] == true, ..Graph::default() };
    let root = root.get("elements").unwrap_or(root);
    let Some(links) = [root, &root["links"], &root["edges"]].into_iter().find_map(Value::as_array) else {
        return Err(Message::new(
            None,
            "this JSON has no list `links` or `edges`, as networkx's node_link_data writes it",
        ));
    };

    for (index, node) in root["nodes"].as_array().into_iter().flatten().enumerate() {
        let mut attributes = to_attributes(node);
        // The links of d3 refer to nodes without an id by their position.
        let id = to_cell(node).or_else(|| take_attribute(&mut attributes, &["id", "key"]));
        attributes.push(("id".to_owned(), id.unwrap_or_else(|| index.to_string())));
        graph.add_listed_node(attributes, None)?;
    }

    for link in links {
        let cells: Option<Vec<String>> =
            link.as_array().and_then(|cells| cells.iter().map(to_cell).collect());
        if let Some([from, to, latency @ ..]) = cells.as_deref().filter(|cells| cells.len() <= 3) {
            let name = "column 3";
            graph.add_edge(
                [from, to],
                latency.iter().map(|cell| (name.to_owned(), cell.clone())).collect(),
                None,
            );
            graph.third_column = graph.columns.get_index_of(name);
        } else if add_record(&mut graph, to_attributes(link)).is_none() {
            return Err(
                Message::new(None, "`§` is no link with a source and a target").quoting(&link.to_string())
            );
        }
    }
    graph.finish()
}

/// Reads a matrix as a graph with an edge for each cell.
/// The matrix may be nested in objects that have other data, too.
pub(super) fn read_matrix(root: &Value) -> Result<Graph, Message> {
    let mut found = Vec::new();
    find_matrices(root, "", &mut found);
    if found.len() > 1 {
        let keys: Vec<&str> = found.iter().map(|(key, _)| *key).collect();
        return Err(Message::new(None, "there are several matrices (§); keep one").quoting(&keys.join(", ")));
    }

    let text = r#"this JSON has no matrix; write { "eu": { "us": 75 } }, or a list of { "from": "eu", "to": "us", "rtt_ms": 75 }"#;
    let (key, mut graph) = found.pop().ok_or_else(|| Message::new(None, text))?;
    if let Some(name) = graph.columns.first().filter(|_| graph.columns.len() == 1) {
        // The unit may be in the key of the matrix, or beside it.
        let unit =
            [&root["unit"], &root["units"], &root["metadata"]["unit"]].into_iter().find_map(Value::as_str);
        let unit = unit.map(|unit| format!("({})", unit.to_lowercase()));

        // A key alone may be a place, such as "us".
        let words = [Some(name.clone()), (key.len() > 2 || key == "ms").then(|| key.to_owned()), unit];
        graph.columns = [words.into_iter().flatten().collect::<Vec<_>>().join(" ")].into_iter().collect();
        graph.third_column = Some(0);
    }
    Ok(graph)
}

/// Appends each matrix in `value` with its key.
fn find_matrices<'a>(value: &'a Value, key: &'a str, found: &mut Vec<(&'a str, Graph)>) {
    let graph = match value {
        Value::Array(records) => read_records(records),
        Value::Object(fields) => read_labelled_lists(fields).or_else(|| read_nested_objects(fields)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    };
    match graph.filter(|graph| !graph.edges.is_empty()) {
        Some(graph) => found.push((key, graph)),
        None => {
            for (key, child) in value.as_object().into_iter().flatten() {
                find_matrices(child, key, found);
            }
        }
    }
}

fn add_cell(graph: &mut Graph, ends: [&str; 2], cell: String) {
    graph.is_matrix = true;
    graph.add_edge(ends, vec![("latency".to_owned(), cell)], None);
}

/// Reads `{ "eu": { "us": 75 } }`. Plain values beside the rows, such as a date, are no part of the matrix.
fn read_nested_objects(rows: &Map<String, Value>) -> Option<Graph> {
    let mut graph = Graph::default();
    let mut time_count = 0;
    for (from, row) in rows {
        for (to, value) in row.as_object().into_iter().flatten() {
            let cell = to_cell(value)?;
            time_count += usize::from(is_time(&cell));
            add_cell(&mut graph, [from, to], cell);
        }
    }

    (2 * time_count > graph.edges.len()).then_some(graph)
}

/// Reads `{ "regions": ["eu", "us"], "matrix": [[0, 75], [75, 0]] }`. pandas has the names of the rows in
/// `index`.
fn read_labelled_lists(fields: &Map<String, Value>) -> Option<Graph> {
    let labels =
        |key: &str| fields.get(key)?.as_array()?.iter().map(Value::as_str).collect::<Option<Vec<_>>>();
    let columns = LABEL_KEYS.into_iter().find_map(labels)?;
    let row_labels = labels("index").unwrap_or_else(|| columns.clone());
    let mut lists =
        fields.values().filter_map(Value::as_array).filter(|rows| rows.first().is_some_and(Value::is_array));
    let rows = lists.next().filter(|rows| rows.len() == row_labels.len() && lists.next().is_none())?;

    let mut graph = Graph::default();
    for (from, row) in row_labels.iter().zip(rows) {
        for (to, value) in columns.iter().zip(row.as_array().filter(|row| row.len() == columns.len())?) {
            add_cell(&mut graph, [from, to], to_cell(value)?);
        }
    }
    Some(graph)
}

/// Reads a list of `{ "from": "eu", "to": "us", "rtt": 75 }`, of `{ "region": "eu", "us": 75 }`, or of
/// `{ "region": "eu", "averages": [{ "regionTo": "us", "average": 75 }] }`.
fn read_records(records: &[Value]) -> Option<Graph> {
    let mut graph = Graph::default();
    for record in records {
        if add_record(&mut graph, to_attributes(record)).is_some() {
            continue;
        }

        let (times, names): (Attributes, Attributes) =
            to_attributes(record).into_iter().partition(|(_, cell)| is_time(cell));
        let [(_, from)] = &names[..] else { return None };
        if let Some(targets) = record.as_object()?.values().find_map(Value::as_array) {
            for target in targets {
                add_record(
                    &mut graph,
                    [vec![("from".to_owned(), from.clone())], to_attributes(target)].concat(),
                )?;
            }
        } else if times.len() > 1 {
            for (to, cell) in times {
                add_cell(&mut graph, [from, &to], cell);
            }
        }
    }
    Some(graph)
}
