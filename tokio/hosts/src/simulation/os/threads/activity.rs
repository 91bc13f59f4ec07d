//! Whether each thread of the simulator is running the code of a host now, in a form that other threads can
//! read. Parallel runs need that to tell their own locks from shared ones, and so does the monitor.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use rumormill_core::base::thread_pool::lock;

use super::thread::{Thread, find_me};

static ALL: Mutex<Vec<Weak<Activity>>> = Mutex::new(Vec::new());

thread_local! {
    static OWN: Arc<Activity> = Activity::register();
}

/// What one thread of the simulator is doing, together with the threads to which it gives turns.
pub(crate) struct Activity {
    /// The id that Linux gives it. `None` without `/proc`.
    pub(crate) thread_id: Option<i32>,
    /// The number of times that the code of a host has begun or stopped running. It is odd while that runs.
    edge_count: AtomicU64,
    /// The thread that has the turn, and the number of turns so far.
    turn: Mutex<(Option<Arc<Thread>>, u64)>,
}

/// A time in which the code of a host runs without a break, apart from turns.
pub(crate) struct Period {
    pub(crate) activity: Arc<Activity>,
    pub(crate) edge_count: u64,
}

/// A guard during which a host waits for something outside it, and so counts as not running.
pub(super) struct Break(Option<Arc<Activity>>);

impl Activity {
    fn register() -> Arc<Activity> {
        let folder = std::fs::read_link("/proc/thread-self").ok();
        let thread_id = folder.and_then(|folder| folder.file_name()?.to_str()?.parse().ok());
        let activity =
            Arc::new(Activity { thread_id, edge_count: AtomicU64::new(0), turn: Mutex::default() });

        let mut all = lock(&ALL);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&activity));
        activity
    }

    /// Returns that of the calling thread, or of the one from which it gets its turns.
    pub(super) fn find_own() -> Option<Arc<Activity>> {
        find_me().map(|me| me.activity.clone()).unwrap_or_else(|| OWN.try_with(Arc::clone).ok())
    }

    /// Notes that the calling thread begins or stops running the code of a host.
    pub(crate) fn count_own_edge() {
        _ = OWN.try_with(|own| own.count_edge());
    }

    fn count_edge(&self) {
        self.edge_count.fetch_add(1, Ordering::SeqCst);
    }

    /// Notes the thread that gets the turn, or `None` for the tasks.
    pub(super) fn note_turn(&self, thread: Option<&Arc<Thread>>) {
        let mut turn = lock(&self.turn);
        *turn = (thread.cloned(), turn.1 + 1);
    }

    /// Returns the thread that has the turn, and a number that no other turn has.
    pub(crate) fn find_turn(&self) -> (Option<Arc<Thread>>, u64) {
        lock(&self.turn).clone()
    }
}

impl Period {
    /// Returns the periods that are under way in this program.
    pub(crate) fn list_running() -> Vec<Period> {
        let mut periods = Vec::new();
        for activity in lock(&ALL).iter().filter_map(Weak::upgrade) {
            let edge_count = activity.edge_count.load(Ordering::SeqCst);
            if edge_count % 2 == 1 {
                periods.push(Period { activity, edge_count });
            }
        }
        periods
    }

    pub(super) fn has_ended(&self) -> bool {
        self.activity.edge_count.load(Ordering::SeqCst) != self.edge_count
    }
}

impl Break {
    pub(super) fn begin() -> Break {
        Break(Activity::find_own().inspect(|own| own.count_edge()))
    }
}

impl Drop for Break {
    fn drop(&mut self) {
        if let Some(own) = &self.0 {
            own.count_edge();
        }
    }
}
