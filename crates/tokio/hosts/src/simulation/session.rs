//! What all runs of a test share.
//!
//! Runs write what they observe here. Only two things flow back: a stop, which ends all further runs, and
//! which paths are real, so that all runs agree on that.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::panic::Location;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::UNIX_EPOCH;

use rumormill_engine::scenario::Date;
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_steps::outline::Outline;
use rumormill_steps::plan::Chosen;
use rumormill_steps::search::Protocol;
use rumormill_steps::search::walks::IdleCost;
use rumormill_steps::session::Findings;

use crate::address::to_ip;
use crate::{Fault, Files, Sim, Test};

pub(crate) mod limit;
pub(crate) mod linked_crates;
pub(crate) mod refusal;
pub(crate) mod sharing;
pub(crate) mod stop;
pub(crate) mod time_use;

use limit::LeftOverThreads;
use refusal::Hint;
use sharing::Sharing;
use stop::StopCell;
use time_use::TimeUse;

/// Maximum number of hints in a report.
const MAX_HINTS: usize = 4;

pub(crate) struct Session {
    pub(crate) test: Test,
    subject: Box<dyn Protocol>,
    pub(crate) outline: Outline,
    pub(crate) machines: Machines,
    pub(crate) start_date: Date,
    pub(crate) findings: Findings,
    pub(crate) time_use: Mutex<TimeUse>,
    /// The first thing that could not be simulated.
    pub(crate) stop: StopCell,
    pub(crate) left_over_threads: LeftOverThreads,
    pub(crate) hints: Mutex<BTreeSet<Hint>>,
    pub(crate) sharing: Arc<Sharing>,
    /// What the latest of the first runs has measured.
    pub(crate) measured_idle_cost: Mutex<Option<IdleCost>>,
    /// The cost by which the search chooses its scenarios. Its first run decides it.
    pub(crate) idle_cost: OnceLock<IdleCost>,
    /// The roles of which a host has synced a file.
    pub(crate) syncing_roles: Mutex<BTreeSet<String>>,
    /// Those that were known after the first runs. Later scenarios list them.
    pub(crate) planned_syncing_roles: OnceLock<BTreeSet<String>>,
    /// Whether a host has had threads or closures of `spawn_blocking` that did more than look up names.
    pub(crate) has_threads: AtomicBool,
    /// Whether a `main` has failed after an earlier process of its host had ended with open files.
    pub(crate) has_failed_reopening: AtomicBool,
}

/// What a [`Sim`] says about its hosts, besides their steps and faults.
#[derive(PartialEq)]
pub(crate) struct Machines {
    /// One for each host.
    pub(crate) ips: Vec<IpAddr>,
    pub(crate) files: Option<Files>,
    pub(crate) real_paths: Vec<PathBuf>,
    /// The ports of `localhost` that lead to one host from all others.
    pub(crate) port_owners: BTreeMap<u16, NodeId>,
    pub(crate) invariant_names: Vec<&'static str>,
}

impl Machines {
    pub(crate) fn of(sim: &Sim) -> Machines {
        Machines {
            ips: sim.plan.hosts.iter().map(|host| to_ip(host.name)).collect(),
            files: sim.files,
            real_paths: sim.real_paths.clone(),
            port_owners: list_port_owners(sim),
            invariant_names: sim.invariants.iter().map(|(name, _)| *name).collect(),
        }
    }
}

/// # Panics
/// If two hosts have the same port.
fn list_port_owners(sim: &Sim) -> BTreeMap<u16, NodeId> {
    let mut owners = BTreeMap::new();
    for (id, host) in (0..).map(NodeId).zip(&sim.plan.hosts) {
        for port in sim.programs[host.role].local_ports.iter().map(|ports| ports[host.index]) {
            if let Some(other) = owners.insert(port, id).filter(|other| *other != id) {
                let other = sim.plan.hosts[other.index()].name;
                panic!("`{other}` and `{}` both have the local port {port}; give each its own", host.name);
            }
        }
    }
    owners
}

impl Session {
    /// Begins a session. `to_subject` returns what runs its hosts.
    pub(crate) fn new(test: Test, to_subject: fn(Weak<Session>) -> Box<dyn Protocol>) -> Arc<Session> {
        let sim = test.to_sim(Chosen::new());
        let today = Date::midnight_after(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs());
        Arc::new_cyclic(|session| Session {
            subject: to_subject(Weak::clone(session)),
            outline: Outline::of(&sim.plan),
            machines: Machines::of(&sim),
            start_date: test.start_date.unwrap_or(today),
            sharing: Arc::new(Sharing::new(&test.leftovers)),
            syncing_roles: Mutex::new(test.syncing_roles.clone()),
            planned_syncing_roles: OnceLock::new(),
            test,
            findings: Findings::default(),
            time_use: Mutex::default(),
            stop: StopCell::default(),
            left_over_threads: LeftOverThreads::new(),
            hints: Mutex::default(),
            measured_idle_cost: Mutex::default(),
            idle_cost: OnceLock::new(),
            has_threads: AtomicBool::new(false),
            has_failed_reopening: AtomicBool::new(false),
        })
    }

    pub(crate) fn protocol(&self) -> &dyn Protocol {
        &*self.subject
    }

    pub(crate) fn idle_cost(&self) -> IdleCost {
        self.idle_cost.get().copied().unwrap_or_default()
    }

    /// Returns the roles that the search does not give this fault.
    pub(crate) fn list_spared_roles(&self, fault: Fault) -> Vec<&'static str> {
        let syncing_roles = self.planned_syncing_roles.get().cloned().unwrap_or_default();
        let spared = self.outline.roles.iter().filter(|role| !role.allows(fault, &syncing_roles));
        spared.map(|role| role.name).collect()
    }

    /// Returns whether the search gives any host this fault.
    pub(crate) fn allows(&self, fault: Fault) -> bool {
        self.list_spared_roles(fault).len() < self.outline.roles.len()
    }

    pub(crate) fn seed(&self) -> u64 {
        self.test.seed.unwrap_or(0)
    }

    /// Adds the hint for an error, a panic or a line of a host that tells of a bad descriptor. No function of
    /// ours sees such a call, so its error reaches us only in the words of the C library.
    pub(crate) fn note_host_text(&self, text: &str) {
        if text.contains("Bad file descriptor") {
            lock(&self.hints).insert(Hint::BadDescriptor);
        }
    }

    pub(crate) fn add_hint(&self, hint: Hint) {
        let mut hints = lock(&self.hints);
        // Each run words a deadlock in its own way, and one of them is enough.
        let is_deadlock = |hint: &Hint| matches!(hint, Hint::Deadlock(..));
        let has_room =
            if is_deadlock(&hint) { !hints.iter().any(is_deadlock) } else { hints.len() < MAX_HINTS };
        if has_room {
            hints.insert(hint);
        }
    }
}

impl rumormill_steps::session::Session for Session {
    fn outline(&self) -> &Outline {
        &self.outline
    }

    fn findings(&self) -> &Findings {
        &self.findings
    }

    fn note_reader(&self, step: &'static str, place: &'static Location<'static>) {
        self.add_hint(Hint::Reader(step, place));
    }
}
