//! Reads Pajek's format: `*Vertices` with a count, lines with an id and a label, then `*Edges` or `*Arcs`
//! with two ids and a weight.

use rumormill_engine::scenario::MAX_NODES;
use rumormill_node::base::hash::IndexMap;

use super::Message;
use super::graph::Graph;
use super::latencies::is_quantity;

/// Splits a line at spaces outside quotes.
fn split_words(line: &str) -> Vec<&str> {
    let parts = line.split('"').enumerate();
    parts
        .flat_map(|(index, part)| if index % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
        .collect()
}

pub(super) fn read(text: &str) -> Result<Graph, Message> {
    let mut graph = Graph::default();
    let mut count = 0;
    let mut labels = IndexMap::default();
    let mut edges = Vec::new();
    let mut is_in_edges = false;
    let attribute = |name: &str, value: &str| (name.to_owned(), value.to_owned());

    for (line, text) in (1..).zip(text.lines()) {
        let invalid = |template| Message::new(line, template).quoting(text);
        let words = split_words(text);
        let Some(first) = words.first().filter(|first| !first.starts_with(['%', '#'])) else { continue };
        match (first.to_lowercase().as_str(), &words[1..]) {
            ("*network", _) => {}
            ("*vertices", [number, ..]) => {
                count = number
                    .parse()
                    .ok()
                    .filter(|count| *count <= MAX_NODES)
                    .ok_or_else(|| invalid("`§` has no valid number of nodes"))?;
            }
            (section @ ("*edges" | "*arcs"), _) => {
                graph.is_directed |= section == "*arcs";
                is_in_edges = true;
            }
            (section, _) if section.starts_with('*') => {
                return Err(invalid("`§` is not read; list the links under *Edges"));
            }
            (_, [target, more @ ..]) if is_in_edges => {
                let weight =
                    more.first().filter(|word| is_quantity(word)).map(|word| attribute("weight", word));
                let (pairs, _) = more[usize::from(weight.is_some())..].as_chunks();
                let pairs = pairs.iter().map(|&[name, value]| attribute(name, value));
                edges.push(([*first, *target], weight.into_iter().chain(pairs).collect(), line));
            }
            (id, more) if !is_in_edges && id.parse().is_ok_and(|id| (1..=count).contains(&id)) => {
                labels.extend(more.first().map(|label| (*first, *label)));
            }
            _ => return Err(invalid("`§` is neither a node nor a link")),
        }
    }

    for id in (1..=count).map(|id: u32| id.to_string()) {
        let label = labels.get(id.as_str()).map(|label| attribute("label", label));
        graph.add_listed_node([attribute("id", &id)].into_iter().chain(label).collect(), None)?;
    }

    for (ends, attributes, line) in edges {
        graph.add_edge(ends, attributes, Some(line));
    }
    graph.finish()
}
