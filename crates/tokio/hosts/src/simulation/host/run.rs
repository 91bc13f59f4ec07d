//! What the hosts of one run share: the closures of the test, and how far the run has got.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::{Arc, Mutex};

use rumormill_ambient::scope::clock_loops::report_clock_loops_with;
use rumormill_ambient::scope::libc_functions::route_system_calls_with;
use rumormill_ambient::scope::randomize_generators;
use rumormill_harness::abandonment::{has_abandoned_run, spare_work};
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::file_support::count_calls;
use rumormill_node::node::upgrade::rollout::{Rollout, Version};
use rumormill_node::time::{Span, Time};
use rumormill_node::{Context, NodeId};
use rumormill_steps::judge::workload::Event;
use rumormill_steps::outline::Outline;
use rumormill_steps::plan::{Chosen, RoleKind, Start};
use rumormill_steps::process::progress::{Duty, Progress};
use rumormill_steps::session::link::{Link, RunSlot};
use rumormill_steps::session::remedy::Remedy;
use serde::{Deserialize, Serialize};

use super::causes::SystemCauses;
use super::deadlocks::Deadlocks;
use super::idle_meter::IdleMeter;
use super::machine::Machine;
use super::time_meter::TimeMeter;
use crate::Sim;
use crate::simulation::os::clocks::end_clock_loop;
use crate::simulation::os::current::OutsideHost;
use crate::simulation::os::file_system::Attributes;
use crate::simulation::os::libc_functions::monitor::start_monitor;
use crate::simulation::os::libc_functions::system_calls::route_system_call;
use crate::simulation::os::output::Muted;
use crate::simulation::os::threads::ended::EndedProcesses;
use crate::simulation::session::refusal::Hint;
use crate::simulation::session::stop::Stop;
use crate::simulation::session::{Machines, Session};

/// Maximum time for which ready tasks wait without that being a fault.
pub(super) const MAX_BRIEF_LAG: Span = Span::from_millis(1);

/// The settings of the protocol in a scenario.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(crate) struct Config {
    /// Whether it is one of the first runs, which have no faults.
    pub(crate) is_calm: bool,
    /// Whether hundreds of steps may be open on a host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_crowded: bool,
    /// The longest time for which ready tasks wait, if that can be a fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) max_lag: Option<Span>,
    /// The call whose effect this run tries, before a report advises it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) remedy: Option<Remedy>,
    /// Whether each read takes all that has arrived.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_whole_reads: bool,
    /// Whether tasks run in the order of tokio, which needs fewer polls than any other.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_plain_order: bool,
    /// The roles that sync files, and so are also killed and crashed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) syncing_roles: BTreeSet<String>,
    /// Whether only a loop of yields lets other threads run, so that parallel runs cannot change this one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) skips_single_yields: bool,
    /// Whether all hosts behave as with `drop_at_kill`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) drops_at_kill: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_steady_load: bool,
    #[serde(default, skip_serializing_if = "Chosen::is_empty")]
    choices: Chosen,
    /// The faults that the test allowed. Only a retest reads them.
    pub(crate) network_faults: Vec<String>,
    #[serde(skip)]
    pub(crate) session: Link<Session>,
    #[serde(skip)]
    pub(crate) run: RunSlot<Run>,
}

impl Config {
    /// Returns the run that owns these settings. Its first host creates it.
    pub(crate) fn find_run(&self) -> Rc<Run> {
        Rc::clone(self.run.0.get_or_init(|| Rc::new(Run::new(self))))
    }
}

pub(crate) struct Run {
    pub(crate) session: Arc<Session>,
    pub(crate) sim: Sim,
    pub(crate) progress: Progress,
    pub(crate) remedy: Option<Remedy>,
    pub(crate) max_lag: Span,
    pub(crate) has_whole_reads: bool,
    pub(crate) has_plain_order: bool,
    pub(super) skips_single_yields: bool,
    pub(super) drops_at_kill: bool,
    pub(super) ended_processes: Arc<EndedProcesses>,
    /// The hosts of which a process has ended with open files.
    pub(super) hosts_with_left_files: RefCell<BTreeSet<NodeId>>,
    /// One for each host.
    pub(crate) file_attributes: Vec<Arc<Mutex<Attributes>>>,
    pub(super) rollout: Rollout,
    /// The processes that all hosts have started.
    pub(super) process_count: Cell<u32>,
    /// What hosts have recorded on channels, if this is the run of a script.
    pub(crate) script_records: RefCell<Vec<(Time, NodeId, Event)>>,
    pub(super) system_causes: RefCell<SystemCauses>,
    pub(super) deadlocks: RefCell<Deadlocks>,
    /// Whether a last step or a check keeps getting errors, which a restart after a disk error may cure.
    pub(crate) needs_restarts: Cell<bool>,
    /// When a fault has last stopped a read of a file, on any host.
    pub(crate) read_failed_at: Cell<Option<Time>>,
    idle_meter: Cell<IdleMeter>,
    pub(super) time_meter: RefCell<TimeMeter>,
}

impl Run {
    fn new(config: &Config) -> Run {
        report_clock_loops_with(end_clock_loop);
        start_monitor();
        route_system_calls_with(route_system_call);

        let session = config.session.to_arc();
        let _muted = Muted::begin();
        let mut sim = session.test.to_sim(config.choices.clone());
        if Outline::of(&sim.plan) != session.outline || Machines::of(&sim) != session.machines {
            panic!("{}", session.stop.get_or_init(|| Stop::ChangingTest));
        }

        if let Some(remedy) = config.remedy {
            apply_remedy(&mut sim, remedy);
        }

        let mut progress = Progress::new(Duty::list_whole(&sim.plan));
        progress.is_calm = config.is_calm;
        progress.is_crowded = config.is_crowded;
        progress.has_steady_load = config.has_steady_load;

        let rollout = Rollout::default();
        rollout.report_to(&session.findings.upgrades);
        Run {
            file_attributes: sim.plan.hosts.iter().map(|_| Arc::default()).collect(),
            rollout,
            process_count: Cell::new(0),
            session,
            sim,
            progress,
            remedy: config.remedy,
            max_lag: config.max_lag.unwrap_or(MAX_BRIEF_LAG),
            has_whole_reads: config.has_whole_reads,
            has_plain_order: config.has_plain_order,
            skips_single_yields: config.skips_single_yields,
            drops_at_kill: config.drops_at_kill,
            ended_processes: Arc::default(),
            hosts_with_left_files: RefCell::default(),
            script_records: RefCell::default(),
            system_causes: RefCell::default(),
            deadlocks: RefCell::default(),
            needs_restarts: Cell::new(false),
            read_failed_at: Cell::new(None),
            idle_meter: Cell::default(),
            time_meter: RefCell::default(),
        }
    }

    /// Decides with which version a host boots, if it has two. A `main` that is started again keeps its
    /// version.
    pub(super) fn choose_version(&self, ctx: &Context<'_, Machine>) {
        let program = self.sim.program_of(ctx.me());
        if program.upgrade.is_none() {
            return;
        }

        if program.rollback_limit.as_ref().is_some_and(|holds| holds()) {
            self.rollout.end_rollbacks();
        }
        self.rollout.start(ctx, program.rollbacks);
    }

    /// Returns the `main` of the version that a host has now.
    pub(super) fn find_main(&self, host: NodeId) -> &Start {
        match (&self.sim.program_of(host).upgrade, self.rollout.find_version(host)) {
            (Some(main), Some(Version::New)) => main,
            (Some(_), Some(Version::Old) | None) | (None, _) => &self.sim.plan.role_of(host).start,
        }
    }

    pub(super) fn begin_handler(&self, host: NodeId) {
        self.time_meter.borrow_mut().begin_handler(host, &self.session);
    }

    pub(crate) fn count_event(&self, now: Time) {
        self.idle_meter.update(|meter| meter.count(now));
        self.progress.step_costs.count_event();
    }

    /// Begins the end of the run, unless it has begun.
    pub(crate) fn begin_ending(&self, now: Time) {
        if !self.progress.is_ending.get() && self.progress.is_calm {
            *lock(&self.session.measured_idle_cost) = Some(self.idle_meter.get().count(now).to_cost());
        }
        self.progress.begin_ending();
    }

    /// Notes that ready tasks are made to wait.
    pub(super) fn note_lag(&self, length: Span, now: Time) {
        if length > MAX_BRIEF_LAG {
            self.progress.causes.borrow_mut().note_fault(now);
        }
    }

    /// Tells the session of a failure, unless a crash may still undo a call on files before it.
    /// The end of a walk is not that of a whole run, so it counts only where no repetition can confirm it.
    /// A script stops at its first failure, so no crash follows.
    pub(crate) fn note_failure(&self, text: String) {
        if (count_calls() == 0 || self.sim.script.is_some())
            && (!self.progress.is_ending.get() || self.session.test.allows_unrepeatable_runs)
            && !has_abandoned_run()
        {
            // Parallel runs share these locks.
            let _outside = OutsideHost::begin();
            spare_work();
            lock(&self.session.findings.first_failure).get_or_insert(text);
            self.progress.has_failed.set(true);
            if self.progress.is_calm && self.sim.plan.hosts.iter().any(|host| host.index > 0) {
                self.session.add_hint(Hint::SharedState);
            }
        }
    }
}

/// Changes all roles as the call would. The other calls are tried on each closure, or by the scenario.
fn apply_remedy(sim: &mut Sim, remedy: Remedy) {
    for (role, program) in sim.plan.roles.iter_mut().zip(&mut sim.programs) {
        role.reconnects |= remedy == Remedy::Reconnect && role.kind == RoleKind::Clients;
        program.restarts |= remedy == Remedy::Restart && role.kind == RoleKind::Hosts;
    }
}

/// The run itself may never be dropped, because a process whose destructors cannot run is leaked.
impl Drop for Config {
    fn drop(&mut self) {
        if let Some(run) = self.run.0.get() {
            lock(&run.session.findings.counts).add_run(&run.progress.counts.borrow());
            run.time_meter.borrow_mut().report(&run.session);
            randomize_generators();
        }
    }
}
