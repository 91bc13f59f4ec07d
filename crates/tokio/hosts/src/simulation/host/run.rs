//! What the hosts of one run share: the closures of the test, and how far the run has got.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;
use std::sync::{Arc, Mutex};

use rumormill_ambient::scope::clock_loops::report_clock_loops_with;
use rumormill_ambient::scope::libc_functions::route_system_calls_with;
use rumormill_engine::workload::HistoryIndex;
use rumormill_harness::abandonment::{has_abandoned_run, spare_work};
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::node::file_support::count_calls;
use rumormill_node::time::{Span, Time};
use serde::{Deserialize, Serialize};

use super::admission::StepCosts;
use super::idle_meter::IdleMeter;
use super::time_meter::TimeMeter;
use crate::Sim;
use crate::role::RoleKind;
use crate::simulation::judge::causes::{Causes, MAX_BRIEF_LAG};
use crate::simulation::judge::delivery::Awaited;
use crate::simulation::judge::workload::Event;
use crate::simulation::os::clocks::end_clock_loop;
use crate::simulation::os::current::OutsideHost;
use crate::simulation::os::file_system::Attributes;
use crate::simulation::os::libc_functions::monitor::start_monitor;
use crate::simulation::os::libc_functions::system_calls::route_system_call;
use crate::simulation::os::output::Muted;
use crate::simulation::os::threads::ended::EndedProcesses;
use crate::simulation::session::refusal::Hint;
use crate::simulation::session::remedy::Remedy;
use crate::simulation::session::step_counts::StepCounts;
use crate::simulation::session::stop::Stop;
use crate::simulation::session::{Outline, Session};

/// The settings of the protocol in a scenario.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) struct Config {
    pub(crate) test: String,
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
    /// The faults that the test allowed. Only a retest reads them.
    pub(crate) network_faults: Vec<String>,
    #[serde(skip)]
    pub(crate) run: RunSlot,
}

impl Config {
    /// Returns the run that owns these settings. Its first host creates it.
    pub(crate) fn find_run(&self) -> Rc<Run> {
        Rc::clone(self.run.0.get_or_init(|| Rc::new(Run::new(self))))
    }
}

/// The place of a run in its settings. Each run has a clone of those, and a clone of this is empty.
#[derive(Default)]
pub(crate) struct RunSlot(OnceCell<Rc<Run>>);

impl Clone for RunSlot {
    fn clone(&self) -> RunSlot {
        RunSlot::default()
    }
}

impl Hash for RunSlot {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for RunSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RunSlot")
    }
}

/// What a host still has to do at the [end](super::ending) of its run.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Duty {
    Checks,
    Steps,
    Nothing,
}

impl Duty {
    fn list_whole(sim: &Sim) -> impl Iterator<Item = Duty> {
        let roles = sim.hosts.iter().map(|host| &sim.roles[host.role]);
        roles.map(|role| match (&role.checks[..], &role.steps[..]) {
            ([], []) => Duty::Nothing,
            ([], _) => Duty::Steps,
            (_, _) => Duty::Checks,
        })
    }
}

pub(crate) struct Run {
    pub(crate) session: Arc<Session>,
    pub(crate) sim: Sim,
    pub(crate) is_calm: bool,
    pub(crate) is_crowded: bool,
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
    /// The processes that all hosts have started.
    pub(super) process_count: Cell<u32>,
    pub(crate) awaited: RefCell<Awaited>,
    /// What hosts have recorded on channels, if this is the run of a script.
    pub(crate) script_records: RefCell<Vec<(Time, NodeId, Event)>>,
    pub(crate) counts: RefCell<StepCounts>,
    pub(crate) causes: RefCell<Causes>,
    pub(crate) used_ids: RefCell<BTreeSet<u64>>,
    /// The steps of all hosts that have not returned.
    pub(crate) open_step_count: Cell<usize>,
    /// The failures of a `main` that may belong to a crash loop.
    pub(crate) early_exit_count: Cell<u64>,
    pub(crate) is_ending: Cell<bool>,
    /// Whether a last step or a check keeps getting errors, which a restart after a disk error may cure.
    pub(crate) needs_restarts: Cell<bool>,
    /// Whether a host has lost power since the last final request.
    pub(crate) has_late_power_loss: Cell<bool>,
    /// Whether a closure has certainly failed the run. No task runs after that.
    pub(crate) has_failed: Cell<bool>,
    pub(crate) duties: Vec<Cell<Duty>>,
    /// When a fault has last stopped a read of a file, on any host.
    pub(crate) read_failed_at: Cell<Option<Time>>,
    /// The time of the current handler.
    pub(crate) now: Cell<Time>,
    pub(super) step_costs: StepCosts,
    position_count: Cell<u64>,
    idle_meter: Cell<IdleMeter>,
    pub(super) time_meter: RefCell<TimeMeter>,
}

impl Run {
    fn new(config: &Config) -> Run {
        report_clock_loops_with(end_clock_loop);
        start_monitor();
        route_system_calls_with(route_system_call);

        let session = Session::find(&config.test);
        let _muted = Muted::begin();
        let mut sim = session.test.to_sim();
        if Outline::of(&sim) != session.outline {
            panic!("{}", session.stop.get_or_init(|| Stop::ChangingTest));
        }

        if let Some(remedy) = config.remedy {
            apply_remedy(&mut sim, remedy);
        }

        let duties = Duty::list_whole(&sim).map(Cell::new).collect();
        Run {
            file_attributes: sim.hosts.iter().map(|_| Arc::default()).collect(),
            process_count: Cell::new(0),
            session,
            sim,
            is_calm: config.is_calm,
            is_crowded: config.is_crowded,
            remedy: config.remedy,
            max_lag: config.max_lag.unwrap_or(MAX_BRIEF_LAG),
            has_whole_reads: config.has_whole_reads,
            has_plain_order: config.has_plain_order,
            skips_single_yields: config.skips_single_yields,
            drops_at_kill: config.drops_at_kill,
            ended_processes: Arc::default(),
            hosts_with_left_files: RefCell::default(),
            awaited: RefCell::default(),
            script_records: RefCell::default(),
            counts: RefCell::default(),
            causes: RefCell::default(),
            used_ids: RefCell::default(),
            open_step_count: Cell::new(0),
            early_exit_count: Cell::new(0),
            is_ending: Cell::new(false),
            needs_restarts: Cell::new(false),
            has_late_power_loss: Cell::new(false),
            has_failed: Cell::new(false),
            duties,
            read_failed_at: Cell::new(None),
            now: Cell::new(Time::ZERO),
            step_costs: StepCosts::default(),
            position_count: Cell::new(0),
            idle_meter: Cell::default(),
            time_meter: RefCell::default(),
        }
    }

    pub(super) fn begin_handler(&self, host: NodeId) {
        self.time_meter.borrow_mut().begin_handler(host, &self.session);
    }

    pub(crate) fn count_event(&self, now: Time) {
        self.idle_meter.update(|meter| meter.count(now));
        self.step_costs.count_event();
    }

    /// Begins the [end](super::ending) of the run, unless it has begun.
    /// After a late power loss, the hosts that had finished begin again, to show what it has destroyed.
    pub(crate) fn begin_ending(&self, now: Time) {
        if !self.is_ending.replace(true) && self.is_calm {
            *lock(&self.session.measured_idle_cost) = Some(self.idle_meter.get().count(now).to_cost());
        }

        if self.has_late_power_loss.take() {
            for (duty, whole) in self.duties.iter().zip(Duty::list_whole(&self.sim)) {
                if duty.get() == Duty::Nothing {
                    duty.set(whole);
                }
            }
        }
    }

    /// Tells the session of a failure, unless a crash may still undo a call on files before it.
    /// The end of a walk is not that of a whole run, so it counts only where no repetition can confirm it.
    /// A script stops at its first failure, so no crash follows.
    pub(crate) fn note_failure(&self, text: String) {
        if (count_calls() == 0 || self.sim.script.is_some())
            && (!self.is_ending.get() || self.session.test.allows_unrepeatable_runs)
            && !has_abandoned_run()
        {
            // Parallel runs share these locks.
            let _outside = OutsideHost::begin();
            spare_work();
            lock(&self.session.first_failure).get_or_insert(text);
            self.has_failed.set(true);
            if self.is_calm && self.sim.hosts.iter().any(|host| host.index > 0) {
                self.session.add_hint(Hint::SharedState);
            }
        }
    }

    /// Returns the next position among the beginnings and ends of the steps of all hosts.
    pub(crate) fn take_position(&self) -> HistoryIndex {
        self.position_count.update(|count| count + 1);
        HistoryIndex { index: self.position_count.get(), at: self.now.get() }
    }

    /// Returns an id for a step that the scenario does not list.
    pub(crate) fn take_new_id(&self) -> u64 {
        let mut used = self.used_ids.borrow_mut();
        let id = used.last().map_or(1, |last| last + 1);
        used.insert(id);
        id
    }
}

/// Changes all roles as the call would. The other calls are tried on each closure, or by the scenario.
fn apply_remedy(sim: &mut Sim, remedy: Remedy) {
    for role in &mut sim.roles {
        match remedy {
            Remedy::Reconnect => role.reconnects |= role.kind == RoleKind::Clients,
            Remedy::Restart => role.restarts |= role.kind == RoleKind::Hosts,
            Remedy::OrUnknown | Remedy::Timeout | Remedy::RecoversWithin | Remedy::WithoutCrashes => {}
        }
    }
}

/// The run itself may never be dropped, because a process whose destructors cannot run is leaked.
impl Drop for RunSlot {
    fn drop(&mut self) {
        if let Some(run) = self.0.get() {
            lock(&run.session.counts).add_run(&run.counts.borrow());
            run.time_meter.borrow_mut().report(&run.session);
        }
    }
}
