//! One thread of a host, and how its turn is handed over. This module does not know which thread is next.

use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError};

use rumormill_harness::thread_pool::lock;
use rumormill_node::node::AmbientValues;
use rumormill_node::node::adapters::BlockingThread;

use super::activity::Activity;
use super::call_site::CallSite;
use crate::simulation::os::current::OutsideHost;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::stop::Stop;

thread_local! {
    /// This has no destructor, because the destructors of other thread-locals may still wait.
    static ME: Cell<Option<ManuallyDrop<Arc<Thread>>>> = const { Cell::new(None) };
}

pub(crate) struct Thread {
    /// Where it was started. `None` for a thread of `spawn_blocking`.
    pub(crate) origin: Option<Arc<CallSite>>,
    pub(super) host: &'static str,
    pub(super) session: Arc<Session>,
    /// That of the thread which has given it its last turn.
    activity: Mutex<Option<Arc<Activity>>>,
    /// The id that Linux gives it, once it has started.
    pub(crate) id: OnceLock<i32>,
    /// Its folder in `/proc`, likewise.
    pub(super) folder: BlockingThread,
    /// Whether its process has ended.
    pub(super) is_killed: AtomicBool,
    /// Whether it has also outlived the cleanup of that process.
    pub(super) is_left_over: AtomicBool,
    /// Whether another process has woken the futex on which it waits.
    pub(super) has_foreign_wake: AtomicBool,
    gate: Mutex<Gate>,
    has_gate_changed: Condvar,
}

/// What a thread gets with its turn.
#[derive(Clone, Copy)]
pub(super) struct Turn {
    pub(super) clocks: AmbientValues,
    pub(super) has_timed_out: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum TurnEnd {
    Waits,
    /// It has ended, or was released.
    NeedsNoTurns,
}

#[derive(Clone, Copy)]
enum Gate {
    Closed,
    Open(Turn),
    /// It runs without turns, in real time. Its test was refused, or its process has ended.
    Released,
    /// It never runs again.
    Ended,
}

/// Returns the calling thread, if a host has started it.
pub(crate) fn find_me() -> Option<Arc<Thread>> {
    let me = ME.take();
    let copy = me.as_deref().cloned();
    ME.set(me);
    copy
}

pub(super) fn set_me(thread: Arc<Thread>) {
    ME.set(Some(ManuallyDrop::new(thread)));
}

pub(super) fn take_me() -> Option<Arc<Thread>> {
    ME.take().map(ManuallyDrop::into_inner)
}

impl Thread {
    pub(super) fn new(origin: Option<Arc<CallSite>>, host: &'static str, session: Arc<Session>) -> Thread {
        let has_released_parent = find_me().is_some_and(|parent| parent.is_released());
        Thread {
            origin,
            host,
            session,
            activity: Mutex::new(Activity::find_current()),
            id: OnceLock::new(),
            folder: BlockingThread::default(),
            is_killed: AtomicBool::new(false),
            is_left_over: AtomicBool::new(false),
            has_foreign_wake: AtomicBool::new(false),
            gate: Mutex::new(if has_released_parent { Gate::Released } else { Gate::Closed }),
            has_gate_changed: Condvar::new(),
        }
    }

    /// Gives it a turn, and waits for the end of that.
    pub(super) fn run(self: &Arc<Self>, turn: Turn) -> TurnEnd {
        let _outside = OutsideHost::begin();
        let activity = Activity::find_current();
        lock(&self.activity).clone_from(&activity);
        activity.as_ref().inspect(|activity| activity.note_turn(Some(self)));
        self.move_gate(Gate::Open(turn));

        let gate = self.wait_while(|gate| matches!(gate, Gate::Open(_)));
        activity.inspect(|activity| activity.note_turn(None));
        if matches!(gate, Gate::Closed) { TurnEnd::Waits } else { TurnEnd::NeedsNoTurns }
    }

    pub(super) fn find_activity(&self) -> Option<Arc<Activity>> {
        lock(&self.activity).clone()
    }

    /// Waits for its next turn. Returns `None` if it was released.
    pub(super) fn await_turn(&self) -> Option<Turn> {
        match self.wait_while(|gate| matches!(gate, Gate::Closed)) {
            Gate::Open(turn) => Some(turn),
            Gate::Closed | Gate::Released | Gate::Ended => None,
        }
    }

    pub(super) fn return_turn(&self) {
        self.move_gate(Gate::Closed);
    }

    pub(super) fn return_last_turn(&self) {
        self.move_gate(Gate::Ended);
    }

    pub(super) fn release(&self) {
        self.move_gate(Gate::Released);
    }

    pub(super) fn is_released(&self) -> bool {
        matches!(*lock(&self.gate), Gate::Released)
    }

    pub(super) fn has_process(&self) -> bool {
        !self.is_left_over.load(Ordering::Relaxed)
    }

    /// Ends its test, with the functions that have started it.
    pub(super) fn refuse(&self, refusal: Refusal) {
        self.session.stop.get_or_init(|| {
            let callers = self.origin.as_ref().map_or_default(|origin| origin.callers().to_vec());
            Stop::Refusal { host: self.host, refusal, callers }
        });
    }

    /// Changes the gate, unless it is released or ended, which it stays.
    fn move_gate(&self, next: Gate) {
        let _outside = OutsideHost::begin();
        let mut gate = lock(&self.gate);
        if matches!(*gate, Gate::Closed | Gate::Open(_)) {
            *gate = next;
        }
        drop(gate);
        self.has_gate_changed.notify_all();
    }

    fn wait_while(&self, condition: fn(&mut Gate) -> bool) -> Gate {
        let _outside = OutsideHost::begin();
        *self.has_gate_changed.wait_while(lock(&self.gate), condition).unwrap_or_else(PoisonError::into_inner)
    }
}
