//! One process of a host, from its start until it is killed or its `main` fails. It runs `main`, and gives
//! steps what they need of tokio and of the kernel. This module knows no socket.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::DerefMut;
use std::panic::Location;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::node::file_support::{count_calls, has_damage, has_synced, may_stop};
use rumormill_node::node::upgrade::rollout::Rollout;
use rumormill_node::time::{Span, Time};
use rumormill_steps::error::{is_halt, to_unknown};
use rumormill_steps::judge::causes::SeenCauses;
use rumormill_steps::judge::workload::{Failure, FailureKind};
use rumormill_steps::plan::{Plan, RoleKind, State};
use rumormill_steps::process::progress::Progress;
use rumormill_steps::process::{Activity, Process as _, StepEffect, connect_first, fail};
use rumormill_steps::session::remedy::Remedy;
use rumormill_tokio::host_runtime::{HostRuntime, MAX_LAG};
use tokio::sync::{Mutex, SetOnce};

use super::packet::Packet;
use super::remedy_trial::{Tried, try_or_unknown, try_timeout};
use super::run::{MAX_BRIEF_LAG, Run};
use super::script_tasks::AbandonOnDrop;
use crate::role::ProgramPlan;
use crate::simulation::os::current::with_kernel;
use crate::{Error, Fault, Result};

/// Time after a failed read in which a process may still stop because of it, as after other errors of its
/// disk.
const MAX_EXIT_DELAY: Span = Span::from_secs(10);

/// What a task asks of the simulator.
pub(super) enum Effect {
    Send(NodeId, Packet),
    OfStep(StepEffect),
    /// `main` has failed, or a task has panicked at an error of the disk.
    Exit(Error),
}

pub(super) struct Process {
    pub(super) run: Rc<Run>,
    pub(super) me: NodeId,
    /// Each has the number of the handler's calls on files that precede it.
    pub(super) effects: RefCell<Vec<(usize, Effect)>>,
    /// The state for steps. `None` while a client is not connected.
    state: Mutex<Option<State>>,
    has_main_returned: SetOnce<()>,
    /// Whether a tried remedy has excused the latest error. The test may need `reconnect` for that, too.
    needs_new_client: Cell<bool>,
    activity: Activity,
    /// The calls of a script that have not returned, by their ids.
    pub(super) open_calls: RefCell<BTreeMap<u64, AbandonOnDrop>>,
    /// When it has last got data from the network.
    pub(super) received_at: Cell<Time>,
    read_failed_at: Cell<Option<Time>>,
    has_synced: Cell<bool>,
    /// Whether it has halted because its version is too old, and its host has been upgraded.
    is_replaced: Cell<bool>,
}

impl Process {
    pub(super) fn new(run: Rc<Run>, me: NodeId) -> Process {
        Process {
            run,
            me,
            effects: RefCell::default(),
            state: Mutex::new(None),
            has_main_returned: SetOnce::new(),
            needs_new_client: Cell::new(false),
            activity: Activity::default(),
            open_calls: RefCell::default(),
            received_at: Cell::new(Time::ZERO),
            read_failed_at: Cell::new(None),
            has_synced: Cell::new(false),
            is_replaced: Cell::new(false),
        }
    }

    pub(super) fn program(&self) -> &ProgramPlan {
        self.run.sim.program_of(self.me)
    }

    /// Returns whether the process is started again if it ends now.
    pub(super) fn may_exit(&self) -> bool {
        self.program().restarts || self.is_replaced.get() || self.may_stop()
    }

    /// Returns whether the disk has given the process an error lately. Stopping is a correct response to
    /// that.
    pub(super) fn may_stop(&self) -> bool {
        self.look_for_failed_read();
        may_stop()
            || self.read_failed_at.get().is_some_and(|at| self.run.progress.now.get() <= at + MAX_EXIT_DELAY)
    }

    /// Tells the session of a sync of the process, and the run of an error of its disk.
    pub(super) fn report_use_of_disk(&self) {
        if !self.has_synced.get() && has_synced() {
            self.has_synced.set(true);
            lock(&self.run.session.syncing_roles).insert(self.role().name.to_owned());
        }
        if self.may_stop() {
            self.run.system_causes.borrow_mut().impaired_hosts.insert(self.me);
        }
        // It may refuse requests until an operator has mended its files.
        if has_damage() {
            self.run.progress.causes.borrow_mut().note_fault(self.run.progress.now.get());
        }
    }

    pub(super) fn may_fail_reads(&self) -> bool {
        self.role().faults.contains(&Fault::FailingDisk) && self.is_warm()
    }

    /// Notes when a read of the process has failed, if one has.
    pub(super) fn note_failed_read(&self, failed_at: Option<Time>) {
        if let Some(at) = failed_at
            && self.read_failed_at.replace(failed_at).is_none()
        {
            self.run.read_failed_at.set(failed_at);
            self.run.progress.causes.borrow_mut().note_fault(at);
        }
    }

    /// Does the same within a handler, where only the kernel knows of such a read yet.
    fn look_for_failed_read(&self) {
        self.note_failed_read(with_kernel(|kernel| kernel.files.read_faults.failed_at).flatten());
    }

    fn is_warm(&self) -> bool {
        self.run.progress.now.get().since(Time::ZERO) > self.run.sim.plan.warmup.into()
    }

    /// Returns the longest time for which ready tasks may wait now.
    pub(super) fn find_max_lag(&self) -> Span {
        if self.is_warm() && self.role().faults.contains(&Fault::Pause) {
            self.run.max_lag
        } else {
            MAX_BRIEF_LAG
        }
    }

    pub(super) fn host_name(&self) -> &'static str {
        self.run.sim.plan.hosts[self.me.index()].name
    }

    pub(super) fn push(&self, effect: Effect) {
        self.effects.borrow_mut().push((count_calls(), effect));
    }

    /// Spawns `main`, or the first `connect`. `uptime` is the time since the run has begun.
    pub(super) fn start(self: Rc<Self>, uptime: Duration) {
        match self.role().kind {
            RoleKind::Hosts => HostRuntime::spawn("main", self.run_main()),
            RoleKind::Clients => HostRuntime::spawn("connect", connect_first(self, uptime)),
        }
    }

    async fn run_main(self: Rc<Self>) {
        match self.run.find_main(self.me)(self.host_index()).await {
            Ok(state) => {
                *self.state.lock().await = Some(state);
                _ = self.has_main_returned.set(());
            }
            Err(error) => {
                self.note_failed_start();
                self.is_replaced.set(is_halt(&error) && self.run.rollout.upgrade_halted(self.me));
                if !self.may_exit() {
                    fail(&*self, Failure::new(FailureKind::Exit, "main", &error));
                }
                self.push(Effect::Exit(error));
            }
        }
    }

    /// Notes an error or a panic if `main` has not returned, and an earlier process has left files open.
    pub(super) fn note_failed_start(&self) {
        if !self.has_main_returned.initialized() && self.run.hosts_with_left_files.borrow().contains(&self.me)
        {
            self.run.session.has_failed_reopening.store(true, Ordering::Relaxed);
        }
    }

    /// Gives a closure an unknown outcome if a read of a file has failed since it has begun. A test need not
    /// mark such an error, because tests that were written before reads could fail do not.
    fn allow_read_error(&self, error: Error, began: Time) -> Error {
        self.look_for_failed_read();
        let has_failed_read = self.run.read_failed_at.get().is_some_and(|at| at >= began);
        if has_failed_read { to_unknown(error) } else { error }
    }

    /// Runs a closure that begins at this time, as if its test had the call that this run tries, if any.
    async fn try_remedy<T>(
        &self,
        place: &'static Location<'static>,
        began: Time,
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        // The boxes keep these rare futures out of that of each step.
        let tried = match self.run.remedy {
            Some(Remedy::OrUnknown) => {
                let find_silence = || self.run.progress.now.get().since(began.max(self.received_at.get()));
                Box::pin(try_or_unknown(work, find_silence)).await
            }
            Some(Remedy::Timeout) if self.role().timeout.is_none() => {
                Box::pin(try_timeout(work, place)).await
            }
            Some(_) | None => return work.await,
        };
        match tried {
            Tried::Unchanged(result) => result,
            Tried::Excused(error) => {
                self.needs_new_client.set(self.role().kind == RoleKind::Clients);
                Err(error)
            }
        }
    }
}

impl rumormill_steps::process::Process for Process {
    fn me(&self) -> NodeId {
        self.me
    }

    fn plan(&self) -> &Plan {
        &self.run.sim.plan
    }

    fn progress(&self) -> &Progress {
        &self.run.progress
    }

    fn activity(&self) -> &Activity {
        &self.activity
    }

    fn sleep(time: Duration) -> impl Future<Output = ()> {
        tokio::time::sleep(time)
    }

    async fn timeout<F: Future>(time: Duration, work: F) -> Option<F::Output> {
        tokio::time::timeout(time, work).await.ok()
    }

    async fn lock_state(&self) -> impl DerefMut<Target = Option<State>> {
        if self.role().kind == RoleKind::Hosts {
            self.has_main_returned.wait().await;
        }
        self.state.lock().await
    }

    fn push_effect(&self, effect: StepEffect) {
        self.push(Effect::OfStep(effect));
    }

    fn note_failure(&self, text: String) {
        self.run.note_failure(text);
    }

    fn find_causes(&self, began: Time) -> SeenCauses {
        self.run.system_causes.borrow().find_for_step(&self.run.progress, self.me, began)
    }

    fn rollout(&self) -> Option<&Rollout> {
        self.run.sim.plan.has_upgrade.then_some(&self.run.rollout)
    }

    fn is_waiting_for_main(&self) -> bool {
        self.role().kind == RoleKind::Hosts && !self.has_main_returned.initialized()
    }

    fn supervise<T>(
        &self,
        place: &'static Location<'static>,
        work: impl Future<Output = Result<T>>,
    ) -> impl Future<Output = Result<T>> {
        let began = self.run.progress.now.get();
        let work = async move { work.await.map_err(|error| self.allow_read_error(error, began)) };
        self.try_remedy(place, began, work)
    }

    fn take_need_for_client(&self) -> bool {
        self.needs_new_client.take()
    }

    /// Asks for restarts if the error follows an answer or the end of a connection, or has come at once.
    /// Otherwise it is probably a timeout, because a host hangs.
    fn note_lasting_error(&self, began: Time) {
        let silence = self.run.progress.now.get().since(began.max(self.received_at.get()));
        let since_end = with_kernel(|kernel| kernel.find_time_since_connection_end()).flatten();
        if since_end.map_or(silence, |time| time.min(silence)) <= MAX_LAG {
            self.run.needs_restarts.set(true);
        }
    }
}
