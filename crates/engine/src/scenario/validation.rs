//! Checks the parts of a scenario that do not depend on the types of its protocol and its workload.

use super::document::ScenarioError;
use super::{FORMAT, LoadRanges, MAX_CLIENTS, Scenario, groups, names};
use crate::base::id::Members;
use crate::base::time::{Span, Time};
use crate::sim::fault::{Fault, FaultKind, Nemesis, NemesisKind};
use crate::sim::network::LinkOverride;
use crate::sim::network::Profile;
use crate::sim::order::Action;
use crate::workload::convergence;

impl Scenario {
    /// Returns the first invalid value, without its position in the file.
    #[doc(hidden)]
    pub fn find_error(&self) -> Option<ScenarioError> {
        self.find_error_in_basics()
            .or_else(|| self.find_error_in_claims())
            .or_else(|| self.find_error_in_cluster())
            .or_else(|| self.find_error_in_clients())
            .or_else(|| self.find_error_in_latencies())
            .or_else(|| self.find_error_in_faults())
            .or_else(|| self.find_error_in_operations())
    }

    /// Checks the format, the names, and the keys from which the members are computed.
    fn find_error_in_basics(&self) -> Option<ScenarioError> {
        if self.format != FORMAT {
            return error("format", format!("this program reads format {FORMAT}, not {}", self.format));
        }
        if self.name.is_empty() || self.name.chars().any(|c| c.is_control() || c == '/') {
            return error("name", "write a short name of printable characters, without /".into());
        }
        if let Some(node) = self.absent.max_node().filter(|node| node.0 >= self.nodes) {
            return error("absent", format!("there is no {node}; the nodes are n0 to n{}", self.nodes - 1));
        }
        if let Some((index, text)) = names::find_problem(&self.names, self.nodes) {
            return error(&format!("names.{index}"), text);
        }
        if self.system.as_ref().is_some_and(|system| system.exceeds(self.nodes)) {
            return error("system", format!("it names more nodes than the {} of `nodes`", self.nodes));
        }

        if self.system.is_none()
            && let Some(path) = self.find_action()
        {
            return error(&path, "only a system file has actions; add --system FILE, or remove this".into());
        }
        None
    }

    /// Returns the path of the first fault that is an action, or that of a nemesis that draws actions.
    fn find_action(&self) -> Option<String> {
        self.find_fault(|fault| matches!(fault, FaultKind::Action(_)), |kind| kind == NemesisKind::Action)
    }

    /// Checks the members, their regions and groups, and their neighbours.
    fn find_error_in_cluster(&self) -> Option<ScenarioError> {
        let members = self.members();
        if members.present_count() == 0 {
            return error("absent", "all nodes are absent; leave at least one in the cluster".into());
        }
        if let Some((key, text)) = self.regions.as_ref().and_then(|regions| regions.find_problem(&members)) {
            return error(&format!("regions.{key}"), text);
        }
        if let Some((key, text)) = groups::find_problem(&self.groups, self.seed, &members) {
            return error(&format!("groups{key}"), text);
        }
        if let Some(text) = self.topology.validation_error(self.nodes) {
            return error("topology", text);
        }
        if let Some((key, text)) = self.edges.as_ref().and_then(|links| links.find_problem(&members)) {
            return error(&format!("edges.{key}"), text);
        }

        let region_limit = self.network.bandwidth.as_ref().and_then(|limits| limits.between_regions.as_ref());
        if self.regions.is_none() && region_limit.is_some() {
            let text = "there are no regions; name them in `regions`, or leave this out".to_owned();
            return error("network.bandwidth.between_regions", text);
        }
        None
    }

    fn find_error_in_claims(&self) -> Option<ScenarioError> {
        if self.tolerates.is_some_and(|count| count >= self.nodes) {
            let text = format!("no node would be left; write less than the {} of `nodes`", self.nodes);
            return error("tolerates", text);
        }
        if self.order_dependence.is_some() && self.workload.name != convergence::NAME {
            let text = "only the workload `convergence` compares the states of replicas; remove this key";
            return error("order_dependence", text.into());
        }
        None
    }

    fn find_error_in_clients(&self) -> Option<ScenarioError> {
        if let Some((key, text)) = self.load_ranges.and_then(LoadRanges::validation_error) {
            return error(&format!("load_ranges.{key}"), text);
        }
        // Without the key `concurrency`, the count comes from `nodes` or `load_ranges`, which are checked
        // already.
        if !(1..=MAX_CLIENTS).contains(&self.client_count()) && self.concurrency.is_some() {
            return error("concurrency", format!("write a number from 1 to {MAX_CLIENTS}"));
        }
        if self.timeout == Span::ZERO {
            return error("timeout", "no response can arrive within 0s; write a longer duration".into());
        }
        None
    }

    fn find_error_in_latencies(&self) -> Option<ScenarioError> {
        let latencies = [
            ("network.latency", self.network.latency),
            ("network.pair_latency", self.network.pair_latency),
            ("network.client_latency", self.network.client_latency),
            ("disk.sync", self.disk.sync),
        ];

        for (path, latency) in latencies {
            if let Some(text) = latency.validation_error() {
                return error(path, text);
            }
        }
        None
    }

    /// Checks the link overrides, the faults, the nemesis and the deviations.
    fn find_error_in_faults(&self) -> Option<ScenarioError> {
        let members = self.members();
        for (index, change) in self.network.links.iter().enumerate() {
            if let Some((key, text)) = validate_link(change, &members) {
                return error(&format!("network.links.{index}{key}"), text);
            }
        }

        for (index, fault) in self.faults.iter().enumerate() {
            if let Some((key, text)) = fault.validation_error(&members) {
                return error(&format!("faults.{index}.{key}"), text);
            }
        }

        if let Some((key, text)) = self.nemesis.as_ref().and_then(Nemesis::validation_error) {
            return error(&format!("nemesis.{key}"), text);
        }

        for (index, deviation) in self.deviations.iter().enumerate() {
            if let Some((key, text)) = deviation.validation_error(&members) {
                return error(&format!("deviations.{index}.{key}"), text);
            }
        }
        self.find_error_in_order()
    }

    fn find_error_in_order(&self) -> Option<ScenarioError> {
        let has_other_faults =
            !self.faults.is_empty() || !self.deviations.is_empty() || self.nemesis.is_some();
        if !self.order.is_empty() && (has_other_faults || self.profile != Profile::Ideal) {
            let text = "its steps are all the faults of a run; remove it, or else `faults`, `deviations`, \
                        `nemesis` and `profile`";
            return error("order", text.to_owned());
        }

        let members = self.members();
        let operation_count = self.operations.as_ref().map_or(0, Vec::len);
        for (index, step) in self.order.iter().enumerate() {
            let path = format!("order.{index}.do");
            if let Some(node) = step.action.list_nodes().into_iter().find(|node| !members.contains(*node)) {
                return error(&path, format!("there is no {node} in the cluster"));
            }
            if let Action::Request(operation) = step.action
                && operation >= operation_count
            {
                return error(&path, format!("`operations` has no index {operation}; the first one is 0"));
            }
        }
        None
    }

    fn find_error_in_operations(&self) -> Option<ScenarioError> {
        let operations = self.operations.as_ref()?;
        let members = self.members();
        for (index, operation) in operations.iter().enumerate() {
            if !members.contains(operation.node) {
                let node = operation.node;
                let last_id = self.nodes - 1;
                let text =
                    format!("there is no {node}; the nodes are n0 to n{last_id}, without the absent ones");
                return error(&format!("operations.{index}.node"), text);
            }
            if operation.client >= MAX_CLIENTS {
                let text = format!("clients are numbered from 0 to {}", MAX_CLIENTS - 1);
                return error(&format!("operations.{index}.client"), text);
            }
        }
        None
    }
}

fn error(path: &str, text: String) -> Option<ScenarioError> {
    Some(ScenarioError::at(path, text))
}

/// Validates a link override by wrapping it in a link fault.
/// Returns an error as (relative key path, message).
fn validate_link(change: &LinkOverride, members: &Members) -> Option<(String, String)> {
    let fault = Fault { at: Time::ZERO, lasts: None, fault: FaultKind::Link(change.clone()) };
    let (key, text) = fault.validation_error(members)?;
    Some((key.trim_start_matches("fault.link").to_owned(), text))
}
