//! A [`Plan`] without its closures, which all threads of a test can share and compare.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::panic::Location;
use std::time::Duration;

use rumormill_engine::scenario::Choice;
use rumormill_engine::scenario::variation::{CHOICES, VARY, set_setting};
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_node::NodeId;
use rumormill_node::ratio::Rate;

use crate::fault::FaultSet as _;
use crate::plan::{HostPlan, Plan, RoleKind};
use crate::{Fault, NetworkFault, Promise};

/// The hosts of a test, their steps and their faults.
#[derive(PartialEq)]
pub struct Outline {
    pub hosts: Vec<HostPlan>,
    pub roles: Vec<RoleOutline>,
    pub faults: BTreeSet<NetworkFault>,
    pub warmup: Duration,
    pub channels: BTreeMap<&'static str, BTreeSet<Promise>>,
    /// The longest one of any role.
    pub recovery_time: Duration,
    /// The longest time after which any role cancels a step. It is zero if none does.
    pub step_timeout: Duration,
    pub has_script: bool,
    pub has_upgrade: bool,
    pub choices: BTreeMap<&'static str, Vec<String>>,
}

#[derive(PartialEq)]
pub struct RoleOutline {
    pub name: &'static str,
    pub kind: RoleKind,
    pub steps: BTreeMap<&'static str, &'static Location<'static>>,
    pub has_checks: bool,
    pub is_concurrent: bool,
    pub steady_rate: Option<u32>,
    pub faults: BTreeSet<Fault>,
    pub ruled_out_faults: BTreeSet<Fault>,
    pub clock_rates: RangeInclusive<Rate>,
}

impl RoleOutline {
    /// Returns whether a fault may hit its hosts, if those of these roles sync files.
    pub fn allows(&self, fault: Fault, syncing_roles: &BTreeSet<String>) -> bool {
        let is_implied = matches!(fault, Fault::Kill | Fault::Crash) && syncing_roles.contains(self.name);
        self.faults.contains(&fault) || (is_implied && !self.ruled_out_faults.contains(&fault))
    }
}

impl Outline {
    pub fn of(plan: &Plan) -> Outline {
        let mut roles = Vec::new();
        for role in &plan.roles {
            let steps = role.steps.iter().map(|step| (step.name, step.place)).collect();
            roles.push(RoleOutline {
                name: role.name,
                kind: role.kind,
                steps,
                has_checks: !role.checks.is_empty(),
                is_concurrent: role.is_concurrent,
                steady_rate: role.steady_rate,
                faults: role.faults.clone(),
                ruled_out_faults: role.ruled_out_faults.clone(),
                clock_rates: role.clock_rates.clone(),
            });
        }

        let mut faults = plan.faults.clone();
        if plan.hosts.len() == 1 {
            faults.retain(|fault| *fault == NetworkFault::Split);
        }
        if !faults.contains(&NetworkFault::Partition) {
            faults.remove(&NetworkFault::LongOutage);
        }
        Outline {
            hosts: plan.hosts.clone(),
            roles,
            faults,
            warmup: plan.warmup,
            channels: plan.channels.clone(),
            recovery_time: plan.find_recovery_time(),
            step_timeout: plan.roles.iter().filter_map(|role| role.timeout).max().unwrap_or_default(),
            has_script: plan.has_script,
            has_upgrade: plan.has_upgrade,
            choices: plan.choices.clone(),
        }
    }

    /// Writes the settings that vary into those of a protocol, so that each seed draws their values.
    pub fn write_choices(&self, protocol: &mut Choice) {
        if !self.choices.is_empty() {
            let lists = self.choices.iter().map(|(name, texts)| (name, BTreeMap::from([(VARY, texts)])));
            set_setting(protocol, CHOICES, BTreeMap::from_iter(lists));
        }
    }

    /// Returns the kinds of its faults of the network.
    pub fn list_network_kinds(&self) -> Vec<NemesisKind> {
        self.faults.iter().filter_map(|fault| fault.to_kind()).collect()
    }

    /// Returns their names, as saved failures list them.
    pub fn name_network_faults(&self) -> Vec<String> {
        self.list_network_kinds().into_iter().map(|kind| kind.name().to_owned()).collect()
    }

    pub fn has_steps(&self) -> bool {
        self.roles.iter().any(|role| !role.steps.is_empty())
    }

    pub fn has_concurrent_steps(&self) -> bool {
        self.roles.iter().any(|role| role.is_concurrent && !role.steps.is_empty())
    }

    pub fn list_clients(&self) -> Vec<NodeId> {
        let hosts = (0..).map(NodeId).zip(&self.hosts);
        hosts.filter(|(_, host)| self.roles[host.role].kind == RoleKind::Clients).map(|(id, _)| id).collect()
    }
}
