//! What a report says about the network: its links, which times are only estimated, and which node has which
//! name.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::network::Latency;
use rumormill_node::base::rounded::format_span;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::id::NodeId;
use rumormill_node::time::Span;

use super::terminal::{Row, join_facts};

/// Maximum number of names in the short report of a pass, and in that of a failure.
const MAX_NAMES_OF_PASS: usize = 4;
const MAX_NAMES_OF_FAILURE: usize = 12;
/// Maximum length of a name in a short report, in characters.
const MAX_NAME_CHARS: usize = 24;

/// The warning that is added to a confidence interval if all runs have the same random graph.
pub(crate) const SHARED_GRAPH: &str = "all seeds share one random graph, so intervals hold only for this graph; \
     --set topology_seed=run draws one for each seed";

/// Returns the rows for the short report of a pass.
pub(super) fn short_rows(scenario: &Scenario) -> Vec<Row> {
    let mut rows: Vec<_> =
        describe_round_trips(scenario).map(|text| Row::text("round trips", &text)).into_iter().collect();
    rows.extend(describe_links(scenario).map(|text| Row::text("links", &text)));
    rows.extend(names_row(scenario, scenario.members().iter(), MAX_NAMES_OF_PASS));
    rows
}

/// Returns the rows for the short report of a failure.
/// They have the names of the nodes that occur in `texts`.
pub(super) fn failure_rows(scenario: &Scenario, texts: &[&str]) -> Vec<Row> {
    let words = texts.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
    let mut nodes: Vec<NodeId> = words.filter_map(|word| word.parse().ok()).collect();
    nodes.sort_unstable();
    nodes.dedup();
    names_row(scenario, nodes.into_iter(), MAX_NAMES_OF_FAILURE)
        .into_iter()
        .chain(estimate_row(scenario))
        .collect()
}

/// Returns the rows for the verbose report, as (label, text).
pub(super) fn verbose_rows(scenario: &Scenario) -> Vec<(&'static str, String)> {
    let names = scenario.names.iter().enumerate().map(|(id, name)| format!("n{id} {name}"));
    let names = Some(names.collect::<Vec<_>>().join(", "))
        .filter(|names| !names.is_empty() && scenario.system.is_none());
    let rows = [
        ("round trips", describe_round_trips(scenario)),
        ("links", describe_links(scenario)),
        ("names", names),
    ];
    rows.into_iter().filter_map(|(label, text)| Some((label, text?))).collect()
}

fn estimate_row(scenario: &Scenario) -> Option<Row> {
    describe_estimates(scenario).map(|text| Row::text("round trips", &text))
}

fn names_row(scenario: &Scenario, nodes: impl Iterator<Item = NodeId>, max_count: usize) -> Option<Row> {
    // Nodes with roles are already called by their names.
    let nodes = nodes.filter(|node| {
        scenario.system.is_none() && rumormill_node::base::id::labels::label_of(*node).is_none()
    });
    let describe = |node: NodeId| {
        Some(format!("{node} {}", truncate_chars(scenario.names.get(node.index())?, MAX_NAME_CHARS)))
    };

    let mut facts: Vec<String> = nodes.filter_map(describe).take(max_count + 1).collect();
    if facts.len() > max_count {
        facts[max_count] = "--verbose has all".to_owned();
    }

    (!facts.is_empty()).then(|| Row::text("names", &join_facts(facts)))
}

/// Gives the range of the measured round trips between regions, and of the estimated ones.
fn describe_round_trips(scenario: &Scenario) -> Option<String> {
    let mut measured = Vec::new();
    for (from, row) in &scenario.regions.as_ref()?.round_trips {
        measured.extend(row.iter().filter(|(to, _)| *to != from).map(|(_, span)| *span));
    }
    let measured = format_range(&measured).map(|range| format!("{range}, measured"));
    Some(join_facts(measured.into_iter().chain(describe_estimates(scenario)))).filter(|text| !text.is_empty())
}

/// Says which round trips are estimated, and how wrong they may be. examples/networks.md has the source of
/// the factors.
pub(crate) fn describe_estimates(scenario: &Scenario) -> Option<String> {
    let range = format_range(&scenario.regions.as_ref()?.estimates())?;
    Some(format!(
        "{range}, estimated from distance; real ones take 0.8 to 3.9 times as long (median 1.3). regions.round_trips reads measured ones"
    ))
}

/// Counts the links of `edges`, and gives their latencies.
fn describe_links(scenario: &Scenario) -> Option<String> {
    let all = scenario.edges.as_ref()?.list_latencies();
    let latencies: Vec<Span> = all.iter().flatten().copied().collect();
    let node_count = u64::from(scenario.members().present_count());
    let has_other_pairs = (latencies.len() as u64) < node_count * node_count.saturating_sub(1) / 2;
    let is_instant = scenario.network.latency == Latency::ZERO
        && scenario.network.pair_latency == Latency::ZERO
        && scenario.regions.is_none()
        && scenario.network.links.is_empty();

    let count = format_count(all.len() as u64, "link");
    Some(match format_range(&latencies) {
        None if is_instant => format!("{count} without latency (set network.latency)"),
        None => count,
        Some(range) => {
            let timed =
                if latencies.len() < all.len() { format!(", {}", latencies.len()) } else { String::new() };
            let others = if has_other_pairs && is_instant {
                "other pairs: no latency (set network.latency)"
            } else {
                ""
            };
            join_facts([&format!("{count}{timed} of {range}"), others])
        }
    })
}

/// Formats the least and the greatest of some durations, or returns `None` if there are none.
fn format_range(spans: &[Span]) -> Option<String> {
    let min = format_span(*spans.iter().min()?);
    let max = format_span(*spans.iter().max()?);
    Some(if min == max { min } else { format!("{min} to {max}") })
}
