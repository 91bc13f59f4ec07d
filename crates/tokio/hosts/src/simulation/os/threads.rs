//! The threads of a process, with those of `spawn_blocking`. Each is a real thread that runs only while it
//! has the *turn*, and gives that back when it waits. So nothing is preempted.
//!
//! The simulator's own thread runs the tasks. It hands out turns after them, and while a task blocks.
//! These modules know no pointer, and not what a thread is waiting for.

use std::cell::Cell;

pub(crate) mod activity;
pub(crate) mod call_site;
pub(crate) mod ended;
pub(crate) mod futexes;
pub(crate) mod lifecycle;
pub(crate) mod table;
pub(crate) mod thread;
pub(crate) mod turns;
pub(crate) mod waits;

thread_local! {
    /// This has no destructor, because the destructors of other thread-locals may still wait.
    static IS_SCHEDULING: Cell<bool> = const { Cell::new(false) };
}

/// A guard during which the waits of a thread are real ones, because the scheduler itself makes them.
pub(crate) struct Scheduling {
    was_scheduling: bool,
}

impl Scheduling {
    pub(crate) fn begin() -> Scheduling {
        Scheduling { was_scheduling: IS_SCHEDULING.replace(true) }
    }

    pub(crate) fn is_active() -> bool {
        IS_SCHEDULING.get()
    }
}

impl Drop for Scheduling {
    fn drop(&mut self) {
        IS_SCHEDULING.set(self.was_scheduling);
    }
}
