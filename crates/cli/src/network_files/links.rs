//! Turns the graph in a file into the nodes, names and links of a scenario.

use rumormill_engine::scenario::MAX_NODES;
use rumormill_engine::scenario::links::Links;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::text::format_count;
use rumormill_node::id::NodeId;
use rumormill_node::time::Span;

use super::graph::{Graph, is_node_name, node_number};
use super::headings::{self, Content};
use super::latencies::{Flaw, find_column, has_unit, parse_column, read_unit};
use super::{LatencyChoice, LatencyColumn, Message, Unit, read_graph};

/// What the scenario says about the number of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeCount {
    /// Nothing: the graph decides.
    Open,
    /// A number that was written without this graph in mind.
    /// A graph that has its own set of nodes replaces it.
    Replaceable(u32),
    Fixed(u32),
}

/// A graph in the terms of a scenario.
#[derive(Debug)]
pub(crate) struct Network {
    pub(crate) node_count: u32,
    /// What the file calls n0, n1 and so on. Empty if it has the same numbers.
    pub(crate) names: Vec<String>,
    pub(crate) links: Links,
    /// What was assumed or left out.
    pub(crate) notes: Vec<Message>,
    /// Says which column has become the latency, if neither its heading nor the user calls it one.
    pub(crate) guess: Option<Message>,
}

/// The one-way latency of each edge of a graph.
struct Latencies {
    column: usize,
    spans: Vec<Option<Span>>,
    guess: Option<Message>,
}

/// Which node of the cluster each node of a graph becomes.
struct Numbering {
    ids: Vec<NodeId>,
    names: Vec<String>,
    node_count: u32,
}

/// Reads a graph in any format. The lines of `text` end with `\n`.
pub(crate) fn read(text: &str, count: NodeCount, choice: &LatencyChoice) -> Result<Network, Message> {
    let mut graph = read_graph(text)?;
    let mut notes = std::mem::take(&mut graph.notes);
    let Numbering { ids, names, node_count } = number_nodes(&graph, count)?;
    let (column, latencies, guess) = match read_latencies(&graph, choice, &mut notes)? {
        Some(Latencies { column, spans, guess }) => (Some(column), spans, guess),
        None => (None, vec![None; graph.edges.len()], None),
    };
    let links = merge_edges(&graph, &ids, &latencies, &mut notes);
    if links.is_empty() {
        return Err(Message::new(1, "no line has a pair of nodes; write lines such as n0,n1"));
    }

    let untimed_count = links.iter().filter(|(_, latency)| latency.is_none()).count();
    if column.is_some() && untimed_count > 0 {
        let text = format!(
            "no latency is given for {untimed_count} of {} links; they get that of the network",
            links.len()
        );
        notes.push(Message::new(None, text));
    }

    notes.extend(describe_unused(&graph, column));
    notes.extend(describe_unreachable(&links, node_count));
    Ok(Network { node_count, names, links: Links::from_pairs(links), notes, guess })
}

/// Keeps the numbers of nodes that are n0, n1 and so on.
/// Other numbers are sorted, and names keep the order of the file.
fn number_nodes(graph: &Graph, count: NodeCount) -> Result<Numbering, Message> {
    let labels = graph.labels();
    let numbers: Option<Vec<u64>> = labels.iter().map(|label| node_number(label)).collect();
    let distinct: IndexSet<u64> = numbers.iter().flatten().copied().collect();

    // A table may write one node in two ways, as `n1` and `1`. Nodes of a list are distinct.
    let numbers = numbers.filter(|numbers| !graph.has_node_list || distinct.len() == numbers.len());
    let mut order: Vec<usize> = (0..labels.len()).collect();
    if let Some(numbers) = &numbers {
        let end = distinct.iter().max().map_or(0, |max| max.saturating_add(1));
        let is_dense = end == distinct.len() as u64;
        let has_node_names = labels.iter().any(|label| is_node_name(label));
        let node_count = match count {
            _ if graph.has_node_list => is_dense.then(|| choose_count(distinct.len(), count)).transpose()?,
            NodeCount::Replaceable(given) | NodeCount::Fixed(given)
                if end <= given.into() || has_node_names =>
            {
                Some(given)
            }
            NodeCount::Fixed(given) => (distinct.len() != given as usize).then_some(given),
            NodeCount::Open | NodeCount::Replaceable(_) => {
                (is_dense || has_node_names).then(|| end.min(MAX_NODES.into()) as u32)
            }
        };

        if let Some(node_count) = node_count {
            if let Some(index) = numbers.iter().position(|number| *number >= node_count.into()) {
                let text = format!(
                    "there is no n§; the nodes are n0 to n{}. Leave out `nodes`, and the file decides",
                    node_count.saturating_sub(1)
                );
                return Err(Message::new(graph.nodes[index].line, text).quoting(&numbers[index].to_string()));
            }

            let ids = numbers.iter().map(|number| NodeId(*number as u32)).collect();
            return Ok(Numbering { ids, names: Vec::new(), node_count });
        }

        order.sort_by_key(|index| numbers[*index]);
    }

    let mut ids = vec![NodeId(0); labels.len()];
    let mut names = IndexSet::default();
    for index in order {
        let mut name =
            numbers.as_ref().map_or_else(|| labels[index].to_owned(), |numbers| numbers[index].to_string());
        // Listed nodes may share a label, but not an id.
        while graph.has_node_list && names.contains(&name) {
            name += &format!(" ({})", graph.nodes.keys()[index]);
        }
        ids[index] = NodeId(names.insert_full(name).0 as u32);
    }

    Ok(Numbering { ids, node_count: choose_count(names.len(), count)?, names: names.into_iter().collect() })
}

/// Returns the size of the cluster for a graph with its own set of nodes.
fn choose_count(graph_size: usize, count: NodeCount) -> Result<u32, Message> {
    let text = match count {
        _ if graph_size > MAX_NODES as usize => {
            format!("the graph has {graph_size} nodes; the limit is {MAX_NODES}")
        }
        NodeCount::Open | NodeCount::Replaceable(_) => return Ok(graph_size as u32),
        NodeCount::Fixed(given) if graph_size <= given as usize => return Ok(given),
        NodeCount::Fixed(given) => {
            format!(
                "the graph has {graph_size} nodes, but `nodes` is {given}; leave out `nodes`, and the file decides"
            )
        }
    };
    Err(Message::new(None, text))
}

/// Returns the latencies, if the graph has any, and notes what their heading leaves open.
fn read_latencies(
    graph: &Graph,
    choice: &LatencyChoice,
    notes: &mut Vec<Message>,
) -> Result<Option<Latencies>, Message> {
    let Some(column) = find_column(graph, &choice.column)? else { return Ok(None) };
    let heading = &graph.columns[column];
    let content = headings::content(heading);
    let unit = if choice.unit.is_some() { choice.unit } else { read_unit(heading)? };
    let is_guess = content < Content::RoundTrip
        && matches!(choice.column, LatencyColumn::Detect)
        && choice.unit.is_none();

    let mut spans = match parse_column(graph, column, unit.unwrap_or(Unit::Ms)) {
        Ok(spans) => spans,
        Err(cell) => {
            let other_data = match cell.flaw {
                // Even below a heading such as `time_ms`, this is a timestamp.
                Flaw::TooLong => Some("more than an hour"),
                Flaw::Negative if content <= Content::Weight => Some("negative"),
                Flaw::NoNumber if content <= Content::Weight => Some("not a number"),
                Flaw::Negative | Flaw::NoNumber | Flaw::AmbiguousComma => None,
            };

            if let Some(cause) = other_data.filter(|_| is_guess) {
                let text = format!("`§` is ignored: it cannot be the latency, because here it is {cause}");
                notes.push(Message::new(cell.line, text).quoting(heading));
                return Ok(None);
            }

            let mut message = cell.to_message();
            message.template += r#". To use no latencies, or others, write "edges": { "file": FILE, "latency": null or NAME }"#;
            return Err(message);
        }
    };

    let has_units = unit.is_some() || graph.edges.iter().filter_map(|edge| edge.cell(column)).all(has_unit);
    let in_unit = if has_units { "" } else { " in ms" };
    let one_way = format!("`§` is read as the one-way latency{in_unit}");

    let mut guess = None;
    if content == Content::RoundTrip {
        for span in spans.iter_mut().flatten() {
            *span = Span::from_nanos(span.as_nanos() / 2);
        }
        let text = format!("`§` is read as the round trip{in_unit}, so a message takes half of it");
        notes.push(Message::new(None, text).quoting(heading));
    } else if is_guess {
        guess = Some(Message::new(None, one_way).quoting(heading));
    } else if content != Content::Latency || !has_units {
        notes.push(Message::new(None, one_way).quoting(heading));
    }

    Ok(Some(Latencies { column, spans, guess }))
}

/// Returns one link for each pair of distinct nodes, with the mean of its latencies.
fn merge_edges(
    graph: &Graph,
    ids: &[NodeId],
    latencies: &[Option<Span>],
    notes: &mut Vec<Message>,
) -> Vec<([NodeId; 2], Option<Span>)> {
    let mut pairs: IndexMap<[NodeId; 2], ([NodeId; 2], Vec<Span>)> = IndexMap::default();
    let mut loop_lines = Vec::new();
    let mut repeat_lines = Vec::new();
    for (edge, latency) in graph.edges.iter().zip(latencies) {
        let [a, b] = edge.ends.map(|index| ids[index]);
        if a == b {
            loop_lines.push(edge.line);
            continue;
        }

        let key = [a.min(b), a.max(b)];
        repeat_lines.extend(pairs.contains_key(&key).then_some(edge.line));
        pairs.entry(key).or_insert(([a, b], Vec::new())).1.extend(latency);
    }

    if let Some(line) = loop_lines.first() {
        let count = format_count(loop_lines.len() as u64, "link");
        notes.push(Message::new(*line, format!("left out: {count} from a node to itself")));
    }

    if let Some(line) = repeat_lines.first() {
        let differs = pairs.values().any(|(_, spans)| spans.iter().any(|span| *span != spans[0]));
        let mean = if differs { ", with the mean of their latencies" } else { "" };
        let count = format_count(repeat_lines.len() as u64, "link");
        notes.push(Message::new(*line, format!("merged: {count} between nodes that have one already{mean}")));
    }

    if graph.is_directed {
        notes.push(Message::new(None, "the graph is directed, but each link is used in both directions"));
    }

    pairs.into_values().map(|(ends, spans)| (ends, mean(&spans))).collect()
}

pub(super) fn mean(spans: &[Span]) -> Option<Span> {
    let sum: u128 = spans.iter().map(|span| u128::from(span.as_nanos())).sum();
    sum.checked_div(spans.len() as u128).map(|nanos| Span::from_nanos(nanos as u64))
}

/// Names the attributes of links and of nodes that have no effect on a run.
pub(super) fn describe_unused(graph: &Graph, latency_column: Option<usize>) -> Vec<Message> {
    let of_links = graph
        .columns
        .iter()
        .enumerate()
        .filter(|(column, _)| Some(*column) != latency_column)
        .map(|(_, name)| name);

    let lists: [(&str, Vec<&String>); 2] =
        [("links", of_links.collect()), ("nodes", graph.node_attributes.iter().collect())];
    let mut notes = Vec::new();
    for (owners, names) in lists {
        let names: Vec<&str> =
            names.into_iter().map(String::as_str).filter(|name| !["id", "key"].contains(name)).collect();
        if !names.is_empty() {
            notes
                .push(Message::new(None, format!("not used, of the {owners}: §")).quoting(&names.join(", ")));
        }
    }
    notes
}

/// Counts the nodes that no path of links connects with the first link.
fn describe_unreachable(links: &[([NodeId; 2], Option<Span>)], node_count: u32) -> Option<Message> {
    let mut neighbours = vec![Vec::new(); node_count as usize];
    for ([a, b], _) in links {
        neighbours[a.index()].push(*b);
        neighbours[b.index()].push(*a);
    }

    let start = links.first()?.0[0];
    let mut is_reached = vec![false; neighbours.len()];
    let mut pending = vec![start];
    while let Some(node) = pending.pop() {
        is_reached[node.index()] = true;
        pending.append(&mut neighbours[node.index()]);
    }

    let first = is_reached.iter().position(|is_reached| !is_reached)?;
    let count = is_reached.iter().filter(|is_reached| !**is_reached).count();
    let text = format!(
        "the graph is not connected: no path leads from {start} to {count} of the {node_count} nodes, such as n{first}"
    );
    Some(Message::new(None, text))
}
