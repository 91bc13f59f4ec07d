//! Regions: named parts of the cluster, such as data centres, with the time that a message takes between
//! them.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::document::nearest;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::Chance;
use crate::base::time::Span;
use crate::sim::network::Latency;
use crate::sim::regions::{RegionLink, RegionLinks};

mod cloud;

/// Named parts of the cluster, with the time that a message takes within and between them.
/// A node in no region has the latency of `network`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Regions {
    /// The nodes of each region, by the name of the region.
    /// Faults and links can name a region instead of its nodes.
    pub nodes: BTreeMap<String, NodeSet>,
    /// Round-trip time between two nodes of a region. A message takes half of it.
    #[serde(default = "default_round_trip_within")]
    pub within: Span,
    /// Round-trip time between nodes of different regions.
    #[serde(default = "default_round_trip_between")]
    pub between: Span,
    /// A message takes up to this much longer, uniformly distributed.
    #[serde(default)]
    pub jitter: Span,
    /// Probability that a message between regions is lost. Without this key, the loss of `network` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<Chance>,
    /// The cloud region in which each region is, such as { "eu": "eu-west-1" }, or its name in the file of
    /// `round_trips`. Without a measurement, the round-trip time is estimated from the distance, and is often
    /// too short: 4 ms, and 1 ms for each 75 km.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub places: BTreeMap<String, String>,
    /// Measured round-trip times, such as { "eu": { "us": "75ms" } }, or the name of a CSV or JSON file with
    /// a matrix of them. A value also applies to the opposite direction, unless that has its own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "round_trips_schema")]
    pub round_trips: BTreeMap<String, BTreeMap<String, Span>>,
    /// Pairs of regions with other values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pairs: Vec<RegionPair>,
}

/// The links between two regions, in both directions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegionPair {
    /// The names of the two regions.
    pub regions: [String; 2],
    /// Round-trip time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_trip: Option<Span>,
    /// Distance in kilometres, from which the round-trip time is estimated: 4 ms, and 1 ms for each 75 km.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kilometres: Option<u32>,
    /// Probability that a message is lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<Chance>,
}

/// Where the round-trip time of two regions comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RoundTrip {
    Given(Span),
    Estimated(Span),
}

fn round_trips_schema(generator: &mut SchemaGenerator) -> Schema {
    let row = generator.subschema_for::<BTreeMap<String, Span>>();
    json_schema!({ "type": ["object", "string"], "additionalProperties": row })
}

const fn default_round_trip_within() -> Span {
    Span::from_millis(1)
}

const fn default_round_trip_between() -> Span {
    Span::from_millis(80)
}

/// Estimates the round-trip time as 4 ms plus 1 ms per 75 km.
/// Straight fibre would take 1 ms per 100 km, but real routes are longer.
fn estimate_round_trip(kilometres: f64) -> Span {
    Span::from_nanos(4_000_000 + (kilometres / 75.0 * 1e6) as u64)
}

impl Regions {
    /// Returns the path of the first invalid key, relative to `regions`, and a description.
    pub(super) fn find_problem(&self, members: &Members) -> Option<(String, String)> {
        self.find_problem_in_nodes(members)
            .or_else(|| self.find_problem_in_pairs())
            .or_else(|| self.find_problem_in_round_trips())
            .or_else(|| self.find_problem_in_places())
    }

    /// Checks that no region has a name that already means nodes, that none is empty, and that each listed
    /// node exists and is in only one region. Returns the path of the first invalid key, and a description.
    fn find_problem_in_nodes(&self, members: &Members) -> Option<(String, String)> {
        let mut region_of: Vec<Option<&str>> = vec![None; members.id_count() as usize];
        for (name, nodes) in &self.nodes {
            let path = format!("nodes.{name}");
            if name.parse::<NodeSet>().is_ok() || name == "rest" {
                let text = format!("`{name}` already means nodes; choose another name for the region");
                return Some((path, text));
            }
            if nodes.is_empty() {
                return Some((path, "the region has no nodes".into()));
            }

            for node in nodes.iter() {
                let Some(region) = region_of.get_mut(node.index()) else {
                    let last = members.id_count() - 1;
                    return Some((path, format!("there is no {node}; the nodes are n0 to n{last}")));
                };
                if let Some(earlier) = region.replace(name) {
                    return Some((path, format!("{node} is in the region {earlier}, too")));
                }
            }
        }
        None
    }

    fn find_problem_in_pairs(&self) -> Option<(String, String)> {
        for (index, pair) in self.pairs.iter().enumerate() {
            for (position, name) in pair.regions.iter().enumerate() {
                if let Some(text) = self.unknown_name_error(name) {
                    return Some((format!("pairs.{index}.regions.{position}"), text));
                }
            }
            if pair.round_trip.is_some() && pair.kilometres.is_some() {
                let text = "write either `round_trip` or `kilometres`";
                return Some((format!("pairs.{index}.kilometres"), text.into()));
            }
        }
        None
    }

    fn find_problem_in_round_trips(&self) -> Option<(String, String)> {
        for (from, row) in &self.round_trips {
            for name in std::iter::once(from).chain(row.keys()) {
                if let Some(text) = self.unknown_name_error(name) {
                    return Some((format!("round_trips.{from}"), text));
                }
            }
        }
        None
    }

    /// Checks that each key of `places` is a region whose distances are known: its place is a cloud region,
    /// or it has a row in `round_trips`. Returns the path of the first invalid key, and a description.
    fn find_problem_in_places(&self) -> Option<(String, String)> {
        for (name, place) in &self.places {
            if let Some(text) = self.unknown_name_error(name) {
                return Some((format!("places.{name}"), text));
            }
            if cloud::location(place).is_none() && !self.round_trips.contains_key(name) {
                let names: Vec<&str> = cloud::names().collect();
                let hint = nearest(place, &names)
                    .map_or(".".to_owned(), |closest| format!("; did you mean `{closest}`?"));
                let text = format!(
                    "the distance to `{place}` is not known{hint} Known are {}. For other places, name a file of measurements in `round_trips`",
                    names.join(", ")
                );
                return Some((format!("places.{name}"), text));
            }
        }
        None
    }

    /// Returns a description of the error if no region has this name.
    fn unknown_name_error(&self, name: &str) -> Option<String> {
        if self.nodes.contains_key(name) {
            return None;
        }

        let known = self.names();
        let hint = match nearest(name, &known) {
            Some(closest) => format!("did you mean `{closest}`?"),
            None => format!("the regions are {}", known.join(", ")),
        };
        Some(format!("there is no region `{name}`; {hint}"))
    }

    /// Returns the regions without jitter and loss.
    pub fn to_deterministic(&self) -> Regions {
        let pairs = self.pairs.iter().map(|pair| RegionPair { loss: None, ..pair.clone() });
        Regions { jitter: Span::ZERO, loss: None, pairs: pairs.collect(), ..self.clone() }
    }

    /// Returns the name of each region, with those of its nodes for which `keep` returns `true`.
    pub fn with_nodes(&self, keep: &dyn Fn(NodeId) -> bool) -> Vec<(String, NodeSet)> {
        let mut regions = Vec::new();
        for (name, nodes) in &self.nodes {
            let kept = NodeSet::from_nodes(nodes.iter().filter(|node| keep(*node)));
            regions.push((name.clone(), kept));
        }
        regions
    }

    /// Returns the names of the regions in alphabetical order.
    pub fn names(&self) -> Vec<&str> {
        self.nodes.keys().map(String::as_str).collect()
    }

    /// Returns the regions without these nodes, or `None` if all regions become empty.
    /// A region that becomes empty is removed, together with its place, its round trips and its pairs.
    pub fn without(&self, removed: &NodeSet) -> Option<Regions> {
        let mut pruned = Regions { nodes: BTreeMap::new(), places: BTreeMap::new(), ..self.clone() };
        for (name, nodes) in self.with_nodes(&|node| !removed.contains(node)) {
            if nodes.is_empty() {
                continue;
            }
            if let Some(place) = self.places.get(&name) {
                pruned.places.insert(name.clone(), place.clone());
            }
            pruned.nodes.insert(name, nodes);
        }
        if pruned.nodes.is_empty() {
            return None;
        }

        pruned.round_trips.retain(|from, _| pruned.nodes.contains_key(from));
        for row in pruned.round_trips.values_mut() {
            row.retain(|to, _| pruned.nodes.contains_key(to));
        }
        pruned.pairs.retain(|pair| pair.regions.iter().all(|name| pruned.nodes.contains_key(name)));
        Some(pruned)
    }

    /// Returns the first node that is in no region.
    pub fn first_unassigned(&self, members: &Members) -> Option<NodeId> {
        members.iter().find(|node| !self.nodes.values().any(|nodes| nodes.contains(*node)))
    }

    /// Returns the links between all regions.
    pub fn links(&self, nodes: u32) -> RegionLinks {
        let names = self.names();
        let sets: Vec<&NodeSet> = self.nodes.values().collect();
        let pairs = self.pairs_by_names();
        RegionLinks::new(nodes, &sets, |from, to| {
            let from = names[from];
            let to = names[to];
            self.link(from, to, pairs.get(&(from, to)).copied())
        })
    }

    /// Returns `pairs` by their regions, in both orders.
    /// If two entries name the same regions, the later one applies.
    fn pairs_by_names(&self) -> BTreeMap<(&str, &str), &RegionPair> {
        let mut pairs = BTreeMap::new();
        for pair in &self.pairs {
            let [a, b] = &pair.regions;
            pairs.insert((a.as_str(), b.as_str()), pair);
            pairs.insert((b.as_str(), a.as_str()), pair);
        }
        pairs
    }

    /// Returns the round-trip times that are estimated from a distance, one for each such pair of regions.
    pub fn estimates(&self) -> Vec<Span> {
        if self.places.is_empty() && self.pairs.is_empty() {
            return Vec::new();
        }

        let names = self.names();
        let pairs = self.pairs_by_names();
        let mut estimates = Vec::new();
        for (index, &from) in names.iter().enumerate() {
            for &to in &names[index..] {
                let pair = pairs.get(&(from, to)).copied();
                if let RoundTrip::Estimated(span) = self.round_trip(from, to, pair) {
                    estimates.push(span);
                }
            }
        }
        estimates
    }

    /// Returns the round-trip time of two regions: from their `pair`, or else from `round_trips`, from
    /// `places`, or from the defaults.
    fn round_trip(&self, from: &str, to: &str, pair: Option<&RegionPair>) -> RoundTrip {
        if let Some(pair) = pair {
            if let Some(span) = pair.round_trip {
                return RoundTrip::Given(span);
            }
            if let Some(kilometres) = pair.kilometres {
                return RoundTrip::Estimated(estimate_round_trip(kilometres.into()));
            }
        }

        if let Some(span) = self.measured_round_trip(from, to).or(self.measured_round_trip(to, from)) {
            return RoundTrip::Given(span);
        }
        if from == to {
            return RoundTrip::Given(self.within);
        }

        match (self.location(from), self.location(to)) {
            (Some(a), Some(b)) => RoundTrip::Estimated(estimate_round_trip(cloud::kilometres(a, b))),
            (None, _) | (_, None) => RoundTrip::Given(self.between),
        }
    }

    fn measured_round_trip(&self, from: &str, to: &str) -> Option<Span> {
        self.round_trips.get(from)?.get(to).copied()
    }

    fn location(&self, region: &str) -> Option<cloud::LatLon> {
        cloud::location(self.places.get(region)?)
    }

    /// Returns the latency and the loss of a message from one region to another, or within a region.
    /// `pair` is the entry of `pairs` for the two regions, if there is one.
    fn link(&self, from: &str, to: &str, pair: Option<&RegionPair>) -> RegionLink {
        let (RoundTrip::Given(round_trip) | RoundTrip::Estimated(round_trip)) =
            self.round_trip(from, to, pair);
        let one_way = Span::from_nanos(round_trip.as_nanos() / 2);
        let latency = match self.jitter {
            Span::ZERO => Latency::Constant(one_way),
            jitter => Latency::Uniform { min: one_way, max: one_way + jitter },
        };

        // `self.loss` applies only between different regions.
        let default_loss = if from == to { None } else { self.loss };
        let loss = pair.and_then(|pair| pair.loss).or(default_loss);
        RegionLink { latency, loss }
    }

    /// Replaces each node list in a text by the name of the region that has exactly those nodes.
    pub fn name_nodes(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, nodes) in &self.nodes {
            let pattern = nodes.to_string();
            let mut cursor = 0;
            while let Some(start) = text[cursor..].find(&pattern).map(|offset| cursor + offset) {
                let end = start + pattern.len();
                // The match may be only a part of a longer name or list, such as "n1" in "n12" or in "n1,
                // n4".
                let is_partial_match = text[end..].starts_with(|c: char| c.is_ascii_digit() || c == '.')
                    || text[end..].starts_with(", n")
                    || text[..start].ends_with(|c: char| c.is_alphanumeric() || c == '.');

                if is_partial_match {
                    cursor = end;
                } else {
                    text.replace_range(start..end, name);
                    cursor = start + name.len();
                }
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use crate::scenario::document::Document;

    #[test]
    fn an_unknown_place_without_a_hint_ends_its_sentence() {
        let text = r#"{ "name": "x", "nodes": 2, "protocol": { "gossip": {} }, "workload": { "broadcast": {} },
            "regions": { "nodes": { "a": ["n0"], "b": ["n1"] }, "places": { "a": "moon", "b": "moon" } } }"#;
        let error = crate::scenario::Scenario::read(&Document::parse("x", text).unwrap()).unwrap_err();
        assert!(error.text.contains("is not known. Known are"), "{error}");
    }
}
