//! What all runs of a test of nodes share. It has no type of node, so the search is compiled once.

use std::any::Any;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};

use crate::testing::strategy::{Storms, storms};
use rumormill_engine::run::{Protocol, of};
use rumormill_node::node::Files;
use rumormill_node::node::program_disks::DataLoss;
use rumormill_node::node::roles::layout::{HostFaults, RoleLayout, to_test_layout};
use rumormill_node::{Members, Node};
use serde::{Deserialize, Serialize};

use super::Describe;
use super::convergence::{Copies, SeenCopies};
use super::machine::Machine;
use super::scenarios::ScenarioKeys;
use super::sim::Sim;
use crate::Fault;
use crate::outline::{Outline, RoleOutline};
use crate::process::progress::RunSlot;
use crate::session::remedy::Remedy;
use crate::session::{Findings, OpenSession, Session, find_typed_session};

/// The settings of the protocol in a scenario. Those of the nodes come from the test, with their own type.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Config {
    test: String,
    /// The faults of the network that the test allowed when this run was made.
    #[serde(default)]
    network_faults: Vec<String>,
    /// Whether a reliable network replaces that of the test's scenario file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_calm: bool,
    /// For each call of `converges`, the fewest nodes that list a key in a run without faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    copy_counts: Vec<usize>,
    /// The call that this run tries, before a report advises it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    remedy: Option<Remedy>,
    #[serde(skip)]
    run: RunSlot<dyn Any>,
}

impl Config {
    /// Returns what the nodes of the run with these settings share. Its first node creates it.
    pub(super) fn find_run<T: Any>(&self, create: impl FnOnce(Arc<NodeSession>) -> T) -> Rc<T> {
        let run = self.run.0.get_or_init(|| Rc::new(create(find_typed_session(&self.test))));
        Rc::clone(run).downcast().expect("all nodes of a run have one type")
    }

    pub(super) fn to_layout(&self) -> RoleLayout {
        find_typed_session::<NodeSession>(&self.test).layout.clone()
    }
}

pub(super) struct NodeSession {
    pub(super) name: String,
    /// A [`Describe`] for the type of the nodes.
    describe: Box<dyn Any + Send + Sync>,
    /// Its first role has the nodes.
    pub(super) outline: Outline,
    pub(super) findings: Findings,
    pub(super) layout: RoleLayout,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) to_storms: fn(&str) -> Storms,
    /// The name of its built-in workload, or `None` if it has steps.
    pub(super) workload: Option<&'static str>,
    pub(super) syncs: bool,
    pub(super) tolerates: Option<u32>,
    pub(super) file: ScenarioKeys,
    /// For each call of `converges` that has keys, how many nodes have listed them.
    pub(super) seen_copies: Vec<Option<Arc<SeenCopies>>>,
    /// What a run without faults has shown of that.
    pub(super) copy_counts: OnceLock<Vec<usize>>,
}

impl NodeSession {
    /// Begins a session. If a test with the same name is running, this waits for its end.
    ///
    /// # Panics
    /// If the test is not valid, or checks nothing.
    #[track_caller]
    pub(super) fn open<N: Node>(name: &str, describe: Describe<N>) -> OpenSession<NodeSession> {
        let sim = Sim::new(&describe);
        let outline = Outline::of(&sim.plan);
        assert_checks_something(&sim, &outline);

        let workload = sim.workload.map(|workload| workload.name);
        let file = sim.scenario.as_deref().map(|text| ScenarioKeys::read(text, workload)).unwrap_or_default();
        let layout = to_layout(&sim, &outline, &file);
        if let Some(problem) = layout.find_problem(&Members::all(outline.hosts.len() as u32)) {
            panic!("{problem}");
        }

        let session = NodeSession {
            name: name.to_owned(),
            describe: Box::new(describe),
            outline,
            findings: Findings::default(),
            layout,
            protocol: sim.workload.map_or(of::<Machine<N>>(), |workload| workload.protocol),
            to_storms: sim.workload.map_or(storms::<Machine<N>>, |workload| workload.to_storms),
            workload,
            syncs: N::DURABILITY.needs_sync(),
            tolerates: sim.tolerates,
            file,
            seen_copies: sim.convergences.iter().map(|check| check.has_keys.then(Arc::default)).collect(),
            copy_counts: OnceLock::new(),
        };
        OpenSession::new(name, session)
    }

    pub(super) fn node_count(&self) -> u32 {
        self.outline.hosts.iter().filter(|host| host.role == 0).count() as u32
    }

    /// Calls the closure of the test for a run with these settings.
    pub(super) fn to_sim<N: Node>(&self, config: &Config) -> Sim<N> {
        let mut sim = Sim::new(self.describe.downcast_ref().expect("a session has the type of its nodes"));
        let is_same = Outline::of(&sim.plan) == self.outline;
        assert!(is_same, "the closure of `Test::new` must add the same nodes, clients and steps in each run");

        for (index, (check, seen)) in sim.convergences.iter_mut().zip(&self.seen_copies).enumerate() {
            let copy_count = config.copy_counts.get(index).copied().unwrap_or(0);
            let node_count = self.node_count() as usize;
            check.copies = seen.clone().map(|seen| Copies { copy_count, node_count, seen });
        }

        sim.mailbox.remedy.set(config.remedy);
        for role in &mut sim.plan.roles {
            role.reconnects |= config.remedy == Some(Remedy::Reconnect);
        }
        sim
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

fn to_layout<N: Node>(sim: &Sim<N>, outline: &Outline, file: &ScenarioKeys) -> RoleLayout {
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
