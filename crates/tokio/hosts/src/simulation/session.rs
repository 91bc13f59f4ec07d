//! What all runs of a test share. A scenario can hold no closure, so its runs find the session by name.
//!
//! Runs write what they observe here. Only two things flow back: a stop, which ends all further runs, and
//! which paths are real, so that all runs agree on that.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, RangeInclusive};
use std::panic::Location;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use rumormill_engine::run::search::walks::IdleCost;
use rumormill_engine::scenario::Date;
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::ratio::Rate;

use crate::role::RoleKind;
use crate::sim::HostPlan;
use crate::{Fault, Files, NetworkFault, Promise, Sim, Test};

pub(crate) mod limit;
pub(crate) mod linked_crates;
pub(crate) mod refusal;
pub(crate) mod remedy;
pub(crate) mod sharing;
pub(crate) mod step_counts;
pub(crate) mod stop;
pub(crate) mod time_use;

use limit::LeftOverThreads;
use refusal::Hint;
use remedy::Remedy;
use sharing::Sharing;
use step_counts::StepCounts;
use stop::StopCell;
use time_use::TimeUse;

/// Maximum number of hints in a report.
const MAX_HINTS: usize = 4;

static SESSIONS: Mutex<BTreeMap<String, Arc<Session>>> = Mutex::new(BTreeMap::new());
static HAS_CLOSED: Condvar = Condvar::new();

pub(crate) struct Session {
    pub(crate) test: Test,
    pub(crate) outline: Outline,
    pub(crate) start_date: Date,
    pub(crate) counts: Mutex<StepCounts>,
    pub(crate) time_use: Mutex<TimeUse>,
    /// The first thing that could not be simulated.
    pub(crate) stop: StopCell,
    pub(crate) left_over_threads: LeftOverThreads,
    /// The first failure of any run that more time cannot cure. The search drops one that does not repeat.
    pub(crate) first_failure: Mutex<Option<String>>,
    pub(crate) hints: Mutex<BTreeSet<Hint>>,
    /// The call that could excuse the failure of the latest run.
    pub(crate) last_remedy: Mutex<Option<Remedy>>,
    pub(crate) sharing: Arc<Sharing>,
    /// What the latest of the first runs has measured.
    pub(crate) measured_idle_cost: Mutex<Option<IdleCost>>,
    /// The cost by which the search chooses its scenarios. Its first run decides it.
    pub(crate) idle_cost: OnceLock<IdleCost>,
    /// The roles of which a host has synced a file.
    pub(crate) syncing_roles: Mutex<BTreeSet<String>>,
    /// Those that were known after the first runs. Later scenarios list them.
    pub(crate) planned_syncing_roles: OnceLock<BTreeSet<String>>,
    pub(crate) deliveries: Mutex<Findings>,
    /// Whether a host has had threads or closures of `spawn_blocking` that did more than look up names.
    pub(crate) has_threads: AtomicBool,
    /// Whether a `main` has failed after an earlier process of its host had ended with open files.
    pub(crate) has_failed_reopening: AtomicBool,
}

/// A promise with the name of its channel.
pub(crate) type ChannelPromise = (&'static str, Promise);

/// What the judge of delivery has learned from the runs of a test.
#[derive(Default)]
pub(crate) struct Findings {
    /// The promise that the latest run has broken. After a failure, that is the run of the report.
    pub(crate) last_broken: Option<ChannelPromise>,
    /// The channels on which some run has had something to check.
    pub(crate) checked: BTreeSet<&'static str>,
}

/// A [`Sim`] without its closures.
#[derive(PartialEq)]
pub(crate) struct Outline {
    pub(crate) hosts: Vec<HostPlan>,
    pub(crate) roles: Vec<RoleOutline>,
    pub(crate) faults: BTreeSet<NetworkFault>,
    pub(crate) warmup: Duration,
    pub(crate) channels: BTreeMap<&'static str, BTreeSet<Promise>>,
    pub(crate) files: Option<Files>,
    pub(crate) real_paths: Vec<PathBuf>,
    /// The longest one of any role.
    pub(crate) recovery_time: Duration,
    /// The ports of `localhost` that lead to one host from all others.
    pub(crate) port_owners: BTreeMap<u16, NodeId>,
}

#[derive(PartialEq)]
pub(crate) struct RoleOutline {
    pub(crate) name: &'static str,
    pub(crate) kind: RoleKind,
    pub(crate) steps: BTreeMap<&'static str, &'static Location<'static>>,
    pub(crate) has_checks: bool,
    pub(crate) is_concurrent: bool,
    pub(crate) faults: BTreeSet<Fault>,
    pub(crate) ruled_out_faults: BTreeSet<Fault>,
    pub(crate) clock_rates: RangeInclusive<Rate>,
}

impl RoleOutline {
    /// Returns whether a fault may hit its hosts, if those of these roles sync files.
    pub(crate) fn allows(&self, fault: Fault, syncing_roles: &BTreeSet<String>) -> bool {
        let is_implied = matches!(fault, Fault::Kill | Fault::Crash) && syncing_roles.contains(self.name);
        self.faults.contains(&fault) || (is_implied && !self.ruled_out_faults.contains(&fault))
    }
}

impl Outline {
    pub(crate) fn of(sim: &Sim) -> Outline {
        let mut roles = Vec::new();
        for role in &sim.roles {
            let steps = role.steps.iter().map(|step| (step.name, step.place)).collect();
            roles.push(RoleOutline {
                name: role.name,
                kind: role.kind,
                steps,
                has_checks: !role.checks.is_empty(),
                is_concurrent: role.clone_state.is_some(),
                faults: role.faults.clone(),
                ruled_out_faults: role.ruled_out_faults.clone(),
                clock_rates: role.clock_rates.clone(),
            });
        }

        let mut faults = sim.faults.clone();
        if sim.hosts.len() == 1 {
            faults.retain(|fault| *fault == NetworkFault::Split);
        }
        if !faults.contains(&NetworkFault::Partition) {
            faults.remove(&NetworkFault::LongOutage);
        }
        Outline {
            hosts: sim.hosts.clone(),
            roles,
            faults,
            warmup: sim.warmup,
            channels: sim.channels.clone(),
            files: sim.files,
            real_paths: sim.real_paths.clone(),
            recovery_time: sim.roles.iter().map(|role| role.recovery_time).max().unwrap_or_default(),
            port_owners: list_port_owners(sim),
        }
    }

    pub(crate) fn has_steps(&self) -> bool {
        self.roles.iter().any(|role| !role.steps.is_empty())
    }

    pub(crate) fn has_concurrent_steps(&self) -> bool {
        self.roles.iter().any(|role| role.is_concurrent && !role.steps.is_empty())
    }

    pub(crate) fn list_clients(&self) -> Vec<NodeId> {
        let hosts = (0..).map(NodeId).zip(&self.hosts);
        hosts.filter(|(_, host)| self.roles[host.role].kind == RoleKind::Clients).map(|(id, _)| id).collect()
    }
}

/// # Panics
/// If two hosts have the same port.
fn list_port_owners(sim: &Sim) -> BTreeMap<u16, NodeId> {
    let mut owners = BTreeMap::new();
    for (id, host) in (0..).map(NodeId).zip(&sim.hosts) {
        for port in sim.roles[host.role].local_ports.iter().map(|ports| ports[host.index]) {
            if let Some(other) = owners.insert(port, id).filter(|other| *other != id) {
                let other = sim.hosts[other.index()].name;
                panic!("`{other}` and `{}` both have the local port {port}; give each its own", host.name);
            }
        }
    }
    owners
}

impl Session {
    /// Begins a session. If a test with the same name is running, this waits for its end.
    pub(crate) fn open(test: Test) -> OpenSession {
        let today = Date::midnight_after(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs());
        let session = Arc::new(Session {
            outline: Outline::of(&test.to_sim()),
            start_date: test.start_date.unwrap_or(today),
            sharing: Arc::new(Sharing::new(&test.leftovers)),
            syncing_roles: Mutex::new(test.syncing_roles.clone()),
            planned_syncing_roles: OnceLock::new(),
            test,
            counts: Mutex::default(),
            time_use: Mutex::default(),
            stop: StopCell::default(),
            left_over_threads: LeftOverThreads::new(),
            first_failure: Mutex::default(),
            hints: Mutex::default(),
            last_remedy: Mutex::default(),
            measured_idle_cost: Mutex::default(),
            idle_cost: OnceLock::new(),
            deliveries: Mutex::default(),
            has_threads: AtomicBool::new(false),
            has_failed_reopening: AtomicBool::new(false),
        });

        let name = &session.test.name;
        let sessions = HAS_CLOSED.wait_while(lock(&SESSIONS), |sessions| sessions.contains_key(name));
        sessions.unwrap_or_else(PoisonError::into_inner).insert(name.clone(), Arc::clone(&session));
        OpenSession(session)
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

    pub(crate) fn find(name: &str) -> Arc<Session> {
        lock(&SESSIONS).get(name).cloned().expect("only its own test runs a scenario")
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

/// A guard during which runs can find a session.
pub(crate) struct OpenSession(Arc<Session>);

impl Deref for OpenSession {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.0
    }
}

impl Drop for OpenSession {
    fn drop(&mut self) {
        lock(&SESSIONS).remove(&self.test.name);
        HAS_CLOSED.notify_all();
    }
}
