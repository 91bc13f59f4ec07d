//! Whether each thread of the simulator is running a handler of a host now, in a form that other threads can
//! read. Parallel runs need that to wait for the locks that they share, and so does the monitor.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};

use rumormill_harness::thread_pool::lock;
use rumormill_node::node::adapters::AbortContext;
use rumormill_tokio::host_runtime::is_cleaner;

use super::thread::{Thread, find_me};
use crate::simulation::os::current::OutsideHost;

static ALL: Mutex<Vec<Weak<Activity>>> = Mutex::new(Vec::new());

thread_local! {
    static CURRENT: Arc<Activity> = Activity::register();
}

/// What one thread of the simulator is doing, together with the threads to which it gives turns.
pub(crate) struct Activity {
    /// The id that Linux gives it. `None` without `/proc`.
    pub(crate) thread_id: Option<i32>,
    /// Whether it runs the destructors of ended processes, and no handlers.
    pub(crate) is_cleaner: bool,
    /// The number of times that it has entered or left a host. It is odd while it is in one.
    switch_count: AtomicU64,
    /// The thread that has the turn, and the number of turns so far.
    turn: Mutex<(Option<Arc<Thread>>, u64)>,
    /// The number of the threads of all its hosts that are in a sync, during which they may hold any lock.
    pub(super) syncing_count: AtomicUsize,
    abort_context: AbortContext,
}

/// A handler of a host that is under way. An [`OutsideWait`] counts as its end.
pub(crate) struct RunningHandler {
    pub(crate) activity: Arc<Activity>,
    pub(crate) switch_count: u64,
}

/// A guard during which a host waits for something outside it, so that no other waits for its handler.
pub(super) struct OutsideWait(Option<Arc<Activity>>);

impl Activity {
    fn register() -> Arc<Activity> {
        let folder = std::fs::read_link("/proc/thread-self").ok();
        let activity = Arc::new(Activity {
            thread_id: folder.and_then(|folder| folder.file_name()?.to_str()?.parse().ok()),
            is_cleaner: is_cleaner(),
            switch_count: AtomicU64::new(0),
            turn: Mutex::default(),
            syncing_count: AtomicUsize::new(0),
            abort_context: AbortContext::of_this_thread(),
        });

        let mut all = lock(&ALL);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&activity));
        activity
    }

    /// Returns that of the calling thread, or of the one from which it gets its turns.
    pub(super) fn find_current() -> Option<Arc<Activity>> {
        find_me().map_or_else(|| CURRENT.try_with(Arc::clone).ok(), |me| me.find_activity())
    }

    /// Calls `change` with what the watchdog reports if the present handler aborts.
    pub(crate) fn with_abort_context(change: impl FnOnce(&AbortContext)) {
        let _outside = OutsideHost::begin();
        if let Some(activity) = Activity::find_current() {
            change(&activity.abort_context);
        }
    }

    /// Returns whether any host of the present run has a thread that is in a sync.
    pub(super) fn has_thread_in_sync() -> bool {
        Activity::find_current().is_some_and(|activity| activity.syncing_count.load(Ordering::Relaxed) > 0)
    }

    /// Notes that the calling thread enters or leaves a host.
    pub(crate) fn note_switch() {
        _ = CURRENT.try_with(|activity| activity.count_switch());
    }

    /// Notes that the calling thread will never run again, so that no other waits for it.
    pub(super) fn retire() {
        _ = CURRENT.try_with(|activity| {
            activity.switch_count.store(0, Ordering::SeqCst);
            lock(&ALL).retain(|other| other.as_ptr() != Arc::as_ptr(activity));
        });
    }

    fn count_switch(&self) {
        self.switch_count.fetch_add(1, Ordering::SeqCst);
    }

    /// Notes the thread that gets the turn, or `None` for the tasks.
    pub(super) fn note_turn(&self, thread: Option<&Arc<Thread>>) {
        self.abort_context.lock().thread = thread.map(|thread| thread.folder.clone());
        let mut turn = lock(&self.turn);
        *turn = (thread.cloned(), turn.1 + 1);
    }

    /// Returns the thread that has the turn, and a number that no other turn has.
    pub(crate) fn find_turn(&self) -> (Option<Arc<Thread>>, u64) {
        lock(&self.turn).clone()
    }
}

impl RunningHandler {
    /// Returns those of all runs in this program.
    pub(crate) fn list_all() -> Vec<RunningHandler> {
        let mut handlers = Vec::new();
        for activity in lock(&ALL).iter().filter_map(Weak::upgrade) {
            let switch_count = activity.switch_count.load(Ordering::SeqCst);
            if switch_count % 2 == 1 {
                handlers.push(RunningHandler { activity, switch_count });
            }
        }
        handlers
    }

    pub(super) fn has_ended(&self) -> bool {
        self.activity.switch_count.load(Ordering::SeqCst) != self.switch_count
    }
}

impl OutsideWait {
    pub(super) fn begin() -> OutsideWait {
        OutsideWait(Activity::find_current().inspect(|activity| activity.count_switch()))
    }
}

impl Drop for OutsideWait {
    fn drop(&mut self) {
        if let Some(activity) = &self.0 {
            activity.count_switch();
        }
    }
}
