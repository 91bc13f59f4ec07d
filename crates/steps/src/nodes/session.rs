//! What all runs of a test of nodes share. It has no type of node.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rumormill_engine::scenario::traits::{Patience, Traits, Wording};
use rumormill_node::node::Files;
use rumormill_node::node::invariants::checks::list_unshared;
use rumormill_node::node::program_disks::DataLoss;
use rumormill_node::node::roles::layout::{HostFaults, RoleLayout, to_test_layout};
use rumormill_node::{Members, Node};
use serde::{Deserialize, Serialize};

use super::convergence::SeenCopies;
use super::scenario_file::WrittenKeys;
use super::sim::{RoleFaults, Sim};
use crate::Fault;
use crate::fault::DAMAGE_FAULTS;
use crate::outline::{Outline, RoleOutline};
use crate::plan::Chosen;
use crate::session::remedy::Remedy;
use crate::session::{Findings, Session};

/// The settings of the protocol in a scenario. Those of the nodes come from the test, with their own type.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RunSettings {
    /// The faults of the network that the test allowed when this run was made.
    pub(super) network_faults: Vec<String>,
    /// Whether a reliable network replaces that of the test's scenario file.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_calm: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_steady_load: bool,
    #[serde(skip_serializing_if = "Chosen::is_empty")]
    pub(super) choices: Chosen,
    /// For each call of `converges`, the fewest nodes that list a key in a run without faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) copy_counts: Vec<usize>,
    /// The call that this run tries, before a report advises it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) remedy: Option<Remedy>,
    /// Whether the run says nothing about how often steps succeed, because it may end before they do.
    #[serde(skip)]
    pub(super) is_uncounted: bool,
}

pub(super) struct NodeSession {
    pub(super) name: String,
    /// Its first role has the nodes.
    pub(super) outline: Outline,
    pub(super) findings: Findings,
    pub(super) layout: RoleLayout,
    role_faults: RoleFaults,
    /// Whether the test has invariants of its own.
    pub(super) has_invariants: bool,
    /// The invariants that never compare the two versions of an upgrade.
    pub(super) unshared_invariants: Vec<&'static str>,
    pub(super) max_messages_per_step: Option<u32>,
    /// The name of its built-in workload, or `None` if it has steps.
    pub(super) workload: Option<&'static str>,
    pub(super) syncs: bool,
    pub(super) tolerates: Option<u32>,
    /// The time of `recovers_within`, if the test has that call.
    pub(super) recovery_limit: Option<Duration>,
    pub(super) file: WrittenKeys,
    /// For each call of `converges` that has keys, how many nodes have listed them.
    pub(super) seen_copies: Vec<Option<Arc<SeenCopies>>>,
    /// What a run without faults has shown of that.
    pub(super) copy_counts: OnceLock<Vec<usize>>,
}

impl NodeSession {
    /// # Panics
    /// If the test is not valid, or checks nothing.
    #[track_caller]
    pub(super) fn new<N: Node>(name: &str, mut sim: Sim<N>) -> NodeSession {
        let file = WrittenKeys::read(sim.scenario.as_deref(), &sim.to_calls());
        sim.plan.warmup = file.find_warmup().unwrap_or(sim.plan.warmup);
        let outline = Outline::of(&sim.plan);
        let has_invariants = sim.invariants.borrow().is_some();
        let invariants = sim.take_invariants();
        if !outline.has_script {
            assert_checks_something(&sim, &outline, invariants.can_fail());
        }

        NodeSession {
            name: name.to_owned(),
            layout: to_layout(&sim, &outline, &file),
            outline,
            has_invariants,
            unshared_invariants: list_unshared(&invariants).into(),
            max_messages_per_step: sim.max_messages_per_step,
            findings: Findings::default(),
            workload: sim.workload.map(|workload| workload.name),
            syncs: N::DURABILITY.needs_sync(),
            tolerates: sim.tolerates,
            recovery_limit: sim.recovery_limit,
            file,
            seen_copies: sim.convergences.iter().map(|check| check.has_keys.then(Arc::default)).collect(),
            copy_counts: OnceLock::new(),
            role_faults: sim.role_faults,
        }
    }

    pub(super) fn node_count(&self) -> u32 {
        self.outline.hosts.iter().filter(|host| host.role == 0).count() as u32
    }

    /// Returns whether any node may have a fault.
    pub(super) fn allows_for_nodes(&self, fault: Fault) -> bool {
        let is_usual = self.outline.roles[0].faults.contains(&fault);
        let allows =
            |name| self.role_faults.get(name).and_then(|own| own.get(&fault)).copied().unwrap_or(is_usual);
        let node_role_count = self.layout.list_names().count() + 1 - self.outline.roles.len();
        self.layout.list_names().take(node_role_count).any(allows)
    }

    /// Returns whether the test limits the time between the faults and the final requests of a workload.
    /// The judge of steps knows the time to recover itself.
    pub(super) fn has_deadline(&self) -> bool {
        self.workload.is_some() && (self.recovery_limit.is_some() || self.file.has_key("settle"))
    }

    pub(super) fn to_traits(&self) -> Traits {
        Traits {
            has_steps: self.workload.is_none(),
            server_count: self.workload.is_none().then(|| self.node_count()),
            patience: if self.has_deadline() { Patience::UntilSettled } else { Patience::Unlimited },
            wording: Wording::NodeCalls,
            own_folder: Some("node-failures"),
            ..Traits::OF_NODES
        }
    }
}

#[track_caller]
fn assert_checks_something<N: Node>(sim: &Sim<N>, outline: &Outline, has_invariants: bool) {
    if sim.workload.is_some() {
        let has_clients = outline.roles.len() > 1 || !outline.channels.is_empty();
        assert!(!has_clients, "a test has either a `workload`, or `clients` and channels; write two tests");
        return;
    }

    let has_checks = outline.roles.iter().any(|role| role.has_checks || !role.steps.is_empty());
    assert!(
        has_checks || !sim.convergences.is_empty() || has_invariants,
        "this test checks nothing; give some `clients` a `step`, or call `sim.workload()`"
    );
}

#[track_caller]
fn to_layout<N: Node>(sim: &Sim<N>, outline: &Outline, file: &WrittenKeys) -> RoleLayout {
    // The faults of a scenario file need no `with_faults`. It cannot list damage.
    let nodes = &outline.roles[0];
    let is_usual = |fault| {
        let is_of_file = file.has_faults() && !DAMAGE_FAULTS.contains(&fault);
        nodes.faults.contains(&fault) || (is_of_file && !nodes.ruled_out_faults.contains(&fault))
    };
    let to_node_faults = |allows: &dyn Fn(Fault) -> bool| {
        let faults = to_host_faults(nodes, allows);
        HostFaults {
            disk: faults.disk || N::DURABILITY.needs_sync(),
            max_harmed_count: sim.tolerates.unwrap_or(1).max(1),
            others: true,
            ..faults
        }
    };

    let mut layout = to_test_layout::<N>(sim.config(), sim.node_count(), to_node_faults(&is_usual));
    for (name, own) in &sim.role_faults {
        assert!(
            layout.list_names().any(|other| other == *name),
            "the nodes of this test have no role `{name}`"
        );
        layout.set_faults(
            name,
            to_node_faults(&|fault| own.get(&fault).copied().unwrap_or_else(|| is_usual(fault))),
        );
    }
    if sim.workload.is_none() {
        layout.send_requests_to_all();
    }
    for (plan, role) in sim.plan.roles.iter().zip(&outline.roles).skip(1) {
        let faults = to_host_faults(role, &|fault| role.faults.contains(&fault));
        layout.add_clients(role.name, plan.host_count as u32, faults);
    }

    if let Some(problem) = layout.find_problem(&Members::all(outline.hosts.len() as u32)) {
        panic!("{problem}");
    }
    layout
}

fn to_host_faults(role: &RoleOutline, allows: &dyn Fn(Fault) -> bool) -> HostFaults {
    HostFaults {
        pause: allows(Fault::Pause),
        kill: allows(Fault::Kill),
        crash: allows(Fault::Crash).then_some(DataLoss::SomeUnsynced),
        // The type of a node has its files.
        files: Files::NONE,
        wipe: allows(Fault::Wipe),
        damage: allows(Fault::Damage),
        lost_write: allows(Fault::LostWrite),
        max_harmed_count: 1,
        busy: allows(Fault::Busy),
        skew: allows(Fault::ClockSkew),
        min_rate: *role.clock_rates.start(),
        max_rate: *role.clock_rates.end(),
        clock_step: allows(Fault::ClockStep),
        disk: allows(Fault::FailingDisk),
        full_disk: allows(Fault::FullDisk),
        others: false,
    }
}

impl Session for NodeSession {
    fn outline(&self) -> &Outline {
        &self.outline
    }

    fn findings(&self) -> &Findings {
        &self.findings
    }

    fn allows_for_servers(&self, fault: Fault) -> bool {
        self.allows_for_nodes(fault)
    }

    fn rules_out(&self, fault: Fault) -> bool {
        self.outline.roles.iter().any(|role| role.ruled_out_faults.contains(&fault))
            || self.role_faults.values().any(|own| own.get(&fault) == Some(&false))
    }
}
