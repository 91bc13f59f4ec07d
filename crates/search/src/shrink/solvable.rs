//! Checks that a correct node could pass a smaller scenario.
//!
//! Shrinking can produce scenarios that every protocol fails: the topology is split, a permanent partition
//! isolates the only request, or the remaining nodes have no majority. Such a scenario says nothing about the
//! tested node.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::topology::Adjacency;
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::gone_nodes::dead_links;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::scenario::{Choice, Scenario};
use rumormill_engine::sim::network::Override;
use rumormill_engine::workload::Verdict;

use crate::judging::progress::Progress;
use crate::protocol::{Protocol, read};

/// A protocol that serves the same workload and passes the original scenario, as an example of a correct
/// node.
#[derive(Clone)]
pub struct Reference<'a> {
    protocol: &'a dyn Protocol,
    /// The name and the settings of `protocol`, as they appear in a scenario.
    choice: Choice,
}

impl<'a> Reference<'a> {
    /// Uses the protocol `name`, with its default settings, as the reference.
    /// Returns `None` if it does not pass `failing` either.
    pub fn new(protocol: &'a dyn Protocol, name: &str, failing: &Scenario) -> Option<Reference<'a>> {
        Reference::unchecked(protocol, name, failing).filter(|reference| reference.passes(failing))
    }

    /// Like [`new`](Reference::new), but does not check that the protocol passes `failing`.
    /// Returns `None` if the scenario is not valid for the protocol.
    pub(super) fn unchecked(
        protocol: &'a dyn Protocol,
        name: &str,
        failing: &Scenario,
    ) -> Option<Reference<'a>> {
        let bare_choice = Choice { name: name.to_owned(), config: Raw("{}".to_owned()) };
        let scenario = Scenario { protocol: bare_choice, expect: Expect::default(), ..failing.clone() };
        // Reading the scenario back validates it, and fills in the protocol's default settings.
        let choice = read(protocol, "the reference", &scenario.to_concise_json()).ok()?.protocol;
        Some(Reference { protocol, choice })
    }

    /// Returns whether the protocol passes a scenario.
    pub fn passes(&self, scenario: &Scenario) -> bool {
        let own = Scenario { protocol: self.choice.clone(), expect: Expect::default(), ..scenario.clone() };
        self.protocol.run_without_digest(&own).verdict == Verdict::Pass
    }
}

/// Returns whether no more nodes are gone than the scenario tolerates.
pub(super) fn is_tolerated(protocol: &dyn Protocol, scenario: &Scenario) -> bool {
    if scenario.list_gone_nodes().is_empty() {
        return true;
    }

    let layout = protocol.role_layout(&scenario.protocol);
    if !scenario.has_all_roles(layout.as_ref()) {
        return false;
    }

    let roles = layout.map_or_default(|layout| RoleMembers::new(&layout, scenario));
    Progress::new(scenario, &roles).is_demanded()
}

/// Returns whether the topology is a connected graph, not counting links with permanent 100% loss.
/// With the key `tolerates`, it must be so without the nodes that are gone.
pub(crate) fn is_connected(scenario: &Scenario) -> bool {
    let members = scenario.members();
    let neighbours =
        scenario.explicit_adjacency().unwrap_or_else(|| Adjacency::new(scenario.topology, &members));
    let dead: Vec<Override> = dead_links(scenario).map(|change| Override::new(change, &members)).collect();
    let is_usable = |a, b| !dead.iter().any(|link| link.covers(a, b) || link.covers(b, a));

    let has_key = scenario.tolerates().is_some();
    let members = if has_key { members.without(&scenario.permanently_down()) } else { members };

    // A depth-first search from the first member.
    let mut reached = vec![false; members.id_count() as usize];
    let mut stack: Vec<NodeId> = members.iter().take(1).collect();
    let mut unreached_count = members.present_count();
    while let Some(node) = stack.pop() {
        let was_reached = std::mem::replace(&mut reached[node.index()], true);
        if was_reached {
            continue;
        }

        unreached_count -= 1;
        let mut visit = |peer: NodeId| {
            if members.contains(peer) && !reached[peer.index()] && is_usable(node, peer) {
                stack.push(peer);
            }
        };

        // `None` means that all other nodes are neighbours.
        match neighbours.neighbours_of(node) {
            None if dead.is_empty() => return true,
            None => {
                for peer in members.iter() {
                    visit(peer);
                }
            }
            Some(peers) => {
                for peer in peers {
                    visit(*peer);
                }
            }
        }
    }
    unreached_count == 0
}

#[cfg(test)]
mod tests {
    use rumormill_engine::protocol::gossip::Gossip;

    use super::*;
    use crate::of;

    fn scenario(extra: &str) -> Scenario {
        let text = format!(
            r#"{{ "name": "x", "nodes": 4, "protocol": {{ "gossip": {{}} }}, "settle": "2s",
                "workload": {{ "broadcast": {{ "time_limit": "4s" }} }},
                "operations": [{{ "at": "1s", "node": "n0", "request": {{ "type": "broadcast", "message": 1 }} }}] {extra} }}"#
        );
        read(of::<Gossip>(), "a scenario", &text).unwrap_or_else(|error| panic!("{error}"))
    }

    #[test]
    fn nodes_are_connected_over_neighbours_with_working_links() {
        let all_dead = r#""network": { "links": [{ "loss": 1 }] }"#;
        let one_dead = r#""network": { "links": [{ "between": [["n1"], ["n2"]], "loss": 1 }] }"#;
        for (extra, expected) in [
            ("", true),
            (r#", "topology": "line""#, true),
            (r#", "topology": "line", "absent": ["n3"]"#, true),
            (r#", "topology": "line", "absent": ["n1"]"#, false),
            (r#", "topology": "total", "absent": ["n1"]"#, true),
            (r#", "edges": [["n0", "n1"], ["n2", "n3"]]"#, false),
            (&format!(r#", "topology": "line", {one_dead}"#), false),
            (&format!(r#", "topology": "ring", {one_dead}"#), true),
            (&format!(r#", "topology": "total", {one_dead}"#), true),
            (&format!(r#", "topology": "total", {all_dead}"#), false),
        ] {
            assert_eq!(is_connected(&scenario(extra)), expected, "{extra}");
        }
    }

    #[test]
    fn a_reference_passes_only_what_a_correct_node_can_pass() {
        let cut = |at: &str| {
            scenario(&format!(
                r#", "faults": [{{ "at": "{at}", "for": "ever", "fault": {{ "partition": [["n0"], ["rest"]] }} }}]"#
            ))
        };
        let reference = Reference::new(of::<Gossip>(), "gossip", &cut("3s")).unwrap();
        assert!(reference.passes(&cut("2s")) && !reference.passes(&cut("1s")));
        assert!(Reference::new(of::<Gossip>(), "gossip", &cut("1s")).is_none());
    }
}
