//! What the runs of a test have tested: their successful requests, their faults, and their `sometimes`
//! conditions. A pass prints that, so that the user can tell what it is worth.

use std::collections::BTreeMap;

use rumormill_engine::base::text::{format_count, format_thousands, printable};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_search::judging::Summary;
use rumormill_search::judging::claims::Claims;
use rumormill_search::judging::fault_effects::{FaultEffect, fault_effects};
use rumormill_search::judging::rare_paths::{count_damage, rare_path_uses};
use rumormill_search::walks::WalkReach;

use crate::judge::overload::has_steady_load;
use crate::plan::END_OF_RUN;

/// The words for one deviation of a message, and for several.
const MESSAGE_FAULT_NAMES: [&str; 2] = ["fault of one message", "faults of one message"];

/// The totals of some runs. Walks have no summary, so the outcomes of their requests are missing.
#[derive(Debug, Default)]
pub(crate) struct RunTotals {
    /// For each type of request, the numbers of successful ones and of all.
    requests: BTreeMap<&'static str, [u64; 2]>,
    /// The number of faults by their group, without those that are known to have had no effect.
    /// `None` stands for those of single messages.
    faults: BTreeMap<Option<FaultGroup>, u64>,
    /// For each `sometimes` condition, whether it has held.
    conditions: BTreeMap<&'static str, bool>,
    /// The number of requests in the loads.
    pub(super) request_count: u64,
    /// The number of nodes that were gone forever.
    pub(super) gone_node_count: u64,
    /// The number of places in files that were damaged.
    pub(super) damage_count: u64,
    steady_load_count: u64,
    /// The most requests in the load of one run.
    pub(super) max_request_count: u64,
    pub(super) claims: Claims,
}

impl RunTotals {
    pub(super) fn of_run(scenario: &Scenario, summary: &Summary) -> RunTotals {
        let mut faults = BTreeMap::new();
        for (fault, effect) in summary.faults.iter().zip(fault_effects(summary, scenario)) {
            if effect == FaultEffect::TookEffect {
                *faults.entry(Some(FaultGroup::with_length(fault))).or_default() += 1;
            }
        }
        for (index, deviation) in scenario.deviations.iter().enumerate() {
            if !summary.missed.contains(&index) {
                let group = deviation.to_node_fault().map(|(_, fault)| FaultGroup::of(&fault.fault));
                *faults.entry(group).or_default() += 1;
            }
        }

        let requests: BTreeMap<_, _> = summary.stats.list_successes().collect();
        let of_load = requests.iter().filter(|(name, _)| **name != END_OF_RUN);
        let request_count = of_load.map(|(_, [_, count])| count).sum();
        let mut totals = RunTotals {
            request_count,
            max_request_count: request_count,
            damage_count: count_damage(rare_path_uses(summary)),
            steady_load_count: has_steady_load(scenario).into(),
            requests,
            faults,
            conditions: BTreeMap::new(),
            gone_node_count: scenario.list_gone_nodes().len() as u64,
            claims: Claims::of_run(scenario, summary),
        };
        totals.add_conditions(summary.reached.iter().copied());
        totals
    }

    pub(super) fn add(&mut self, other: &RunTotals) {
        for (name, [ok_count, count]) in &other.requests {
            let [ok_sum, sum] = self.requests.entry(name).or_default();
            *ok_sum += ok_count;
            *sum += count;
        }
        for (group, count) in &other.faults {
            *self.faults.entry(*group).or_default() += count;
        }
        self.add_conditions(other.conditions.clone());
        self.request_count += other.request_count;
        self.gone_node_count += other.gone_node_count;
        self.damage_count += other.damage_count;
        self.steady_load_count += other.steady_load_count;
        self.max_request_count = self.max_request_count.max(other.max_request_count);
        self.claims.add(&other.claims);
    }

    /// Adds a batch of walks to the totals of the run that has repeated one of them.
    pub(super) fn add_walks(&mut self, walks: WalkReach) {
        for (group, count) in walks.faults.into_iter().filter(|(_, count)| *count > 0) {
            let total = self.faults.entry(group).or_default();
            *total = count.max(*total);
        }
        self.add_conditions(walks.conditions.into_iter().map(|name| (name, true)));
        self.request_count = self.request_count.max(walks.request_count);
        self.damage_count = self.damage_count.max(walks.damage_count);
        self.gone_node_count += walks.gone_node_count;
    }

    /// Adds conditions, each with whether it has held. They may come from runs that have no summary.
    fn add_conditions(&mut self, conditions: impl IntoIterator<Item = (&'static str, bool)>) {
        for (name, has_held) in conditions {
            *self.conditions.entry(name).or_default() |= has_held;
        }
    }

    /// Returns a line with the share of successful requests. It begins with a line break.
    pub(super) fn describe_requests(&self) -> String {
        let mut requests = Vec::new();
        for (name, [ok_count, count]) in &self.requests {
            let share = format_share(*ok_count, *count);
            requests.push(format!("{} {share} of {}", printable(name), format_thousands(*count)));
        }
        to_line("successful requests", &requests)
    }

    /// Returns the same for the faults.
    pub(super) fn describe_faults(&self) -> String {
        let mut faults = Vec::new();
        for (group, count) in &self.faults {
            let [one, several] = group.map_or(MESSAGE_FAULT_NAMES, FaultGroup::names);
            faults.push(format!("{} {}", format_thousands(*count), if *count == 1 { one } else { several }));
        }
        if self.damage_count > 0 {
            faults.push(format_count(self.damage_count, "damaged file"));
        }
        if self.steady_load_count > 0 {
            faults.push(format_count(self.steady_load_count, "run") + " with a steady load");
        }
        if self.gone_node_count > 0 {
            faults.push(format_count(self.gone_node_count, "node") + " gone forever");
        }
        to_line("faults", &faults)
    }

    /// Returns a line with the conditions that have never held, if there are any. It begins with a line
    /// break.
    pub(super) fn describe_unseen(&self) -> String {
        let unseen = self.conditions.iter().filter(|(_, has_held)| !**has_held);
        let names: Vec<_> = unseen.map(|(name, _)| printable(name)).collect();
        if names.is_empty() { String::new() } else { format!("\nnever seen: {}", names.join(" · ")) }
    }
}

fn to_line(label: &str, parts: &[String]) -> String {
    if parts.is_empty() { format!("\n{label}: none") } else { format!("\n{label}: {}", parts.join(" · ")) }
}

/// Returns a share in whole percent. Only none is "0 %", and only all are "100 %".
fn format_share(part: u64, whole: u64) -> String {
    match part * 100 / whole.max(1) {
        0 if part > 0 => "under 1 %".to_owned(),
        percent => format!("{percent} %"),
    }
}
