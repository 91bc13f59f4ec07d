//! What all runs of a test of nodes share. It has no type of node.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rumormill_engine::scenario::traits::{Patience, Traits, Wording};
use rumormill_node::node::Files;
use rumormill_node::node::program_disks::DataLoss;
use rumormill_node::node::roles::layout::{HostFaults, RoleLayout, to_test_layout};
use rumormill_node::{Members, Node};
use serde::{Deserialize, Serialize};

use super::convergence::SeenCopies;
use super::scenario_file::WrittenKeys;
use super::sim::Sim;
use crate::Fault;
use crate::outline::{Outline, RoleOutline};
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
        assert_checks_something(&sim, &outline);

        NodeSession {
            name: name.to_owned(),
            layout: to_layout(&sim, &outline, &file),
            outline,
            findings: Findings::default(),
            workload: sim.workload.map(|workload| workload.name),
            syncs: N::DURABILITY.needs_sync(),
            tolerates: sim.tolerates,
            recovery_limit: sim.recovery_limit,
            file,
            seen_copies: sim.convergences.iter().map(|check| check.has_keys.then(Arc::default)).collect(),
            copy_counts: OnceLock::new(),
        }
    }

    pub(super) fn node_count(&self) -> u32 {
        self.outline.hosts.iter().filter(|host| host.role == 0).count() as u32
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
fn assert_checks_something<N: Node>(sim: &Sim<N>, outline: &Outline) {
    if sim.workload.is_some() {
        let has_clients = outline.roles.len() > 1 || !outline.channels.is_empty();
        assert!(!has_clients, "a test has either a `workload`, or `clients` and channels; write two tests");
        return;
    }

    let has_checks = outline.roles.iter().any(|role| role.has_checks || !role.steps.is_empty());
    assert!(
        has_checks || !sim.convergences.is_empty() || N::invariants().can_fail(),
        "this test checks nothing; give some `clients` a `step`, or call `sim.workload()`"
    );
}

#[track_caller]
fn to_layout<N: Node>(sim: &Sim<N>, outline: &Outline, file: &WrittenKeys) -> RoleLayout {
    // The faults of a scenario file need no `with_faults`.
    let nodes = &outline.roles[0];
    let allows = |fault| {
        nodes.faults.contains(&fault) || (file.has_faults() && !nodes.ruled_out_faults.contains(&fault))
    };
    let mut faults = to_host_faults(nodes, &allows);
    faults.disk |= N::DURABILITY.needs_sync();
    faults.others = true;

    let mut layout = to_test_layout::<N>(sim.config(), sim.node_count(), faults);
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
        further_wipe: false,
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
}
