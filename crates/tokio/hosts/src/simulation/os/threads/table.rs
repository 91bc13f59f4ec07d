//! What the threads of one process wait for, and which of them is next. Nothing here waits or runs a thread.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use libc::pthread_t;
use rumormill_node::node::adapters::{DetachedContext, SLOW_TASKS};
use rumormill_node::node::file_support::RunningSync;
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::{Span, Time};

use super::call_site::CallSite;
use super::ended::EndedProcesses;
use super::thread::Thread;
use super::waits::reset_yields;

/// Minimum length of a timeout. It is the slack of Linux's timers, and lets a loop of short sleeps take time.
const MIN_TIMEOUT: Span = Span::from_nanos(50_000);

/// Minimum time for which a slow thread waits.
const MIN_LAG: Span = Span::from_nanos(100_000);

/// Number of timeouts that a thread of an ended process gets to notice that it should stop.
const LAST_TIMEOUTS: u32 = 16;

/// Of so many wake-ups that may release a lock, one ends the turn of its thread.
/// A waiter then gets the lock, even if that thread takes it again at once.
const WAKES_PER_HANDOVER: u64 = 4;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Wait {
    /// It can go on.
    Nothing,
    /// It could go on, but is slow. Its deadline ends that.
    Lag,
    Sleep,
    Futex(usize),
    /// The same for a thread of `spawn_blocking` that has no closure.
    Closure(usize),
    Join(pthread_t),
    Sync(RunningSync),
}

struct Entry {
    thread: Arc<Thread>,
    handle: pthread_t,
    wait: Wait,
    waits_since: Time,
    deadline: Option<Time>,
    lock_wait: Option<LockWait>,
    /// `None` while its process lives.
    timeouts_left: Option<u32>,
}

/// A wait for a lock that has no timeout.
struct LockWait {
    site: Arc<CallSite>,
    since: Time,
    /// Whether there has been a moment at which no thread seemed able to release the lock.
    is_suspect: bool,
}

/// The thread that gets the next turn.
pub(super) struct Choice {
    pub(super) thread: Arc<Thread>,
    pub(super) has_timed_out: bool,
}

pub(crate) struct ThreadTable {
    entries: Vec<Entry>,
    rng: Stream,
    /// What each new thread calls first. `None` while the runtime is built.
    pub(crate) start_hook: Option<Arc<dyn Fn() + Send + Sync>>,
    /// The time on the host's monotonic clock, with that for which its tasks have blocked in this handler.
    pub(super) now: Time,
    pub(super) blocked_time: Span,
    /// The steps that blocked tasks have taken in this handler: turns, and waits for the disk or a deadline.
    pub(super) blocked_step_count: u64,
    pub(super) turn_count: u64,
    /// The futexes on which a thread or the tasks may be waiting for a lock, once for each waiter.
    pub(super) contended_futexes: Vec<usize>,
    contended_wake_count: u64,
    /// Whether only a loop of yields lets other threads run.
    pub(crate) skips_single_yields: bool,
    /// The processes of the run that have ended.
    pub(crate) ended: Arc<EndedProcesses>,
    /// Whether threads do any work for the program, besides looking up names.
    is_used_by_program: bool,
    /// The context and the longest lag of the present handler, if it may still make a thread slow.
    lag_offer: Option<(DetachedContext, Span)>,
    begun_lag: Span,
    /// The longest time that a thread takes to begin a sync in the present handler.
    pub(crate) max_sync_delay: Span,
    /// The real time for which its threads have waited for signals in statics.
    pub(super) time_on_statics: Duration,
    /// Whether its threads were told to unwind.
    is_unwinding: bool,
}

impl ThreadTable {
    pub(crate) fn new(seed: u64) -> ThreadTable {
        ThreadTable {
            entries: Vec::new(),
            rng: Key::new(seed, "threads").stream(),
            start_hook: None,
            now: Time::ZERO,
            blocked_time: Span::ZERO,
            blocked_step_count: 0,
            turn_count: 0,
            contended_futexes: Vec::new(),
            contended_wake_count: 0,
            skips_single_yields: false,
            ended: Arc::default(),
            is_used_by_program: false,
            lag_offer: None,
            begun_lag: Span::ZERO,
            max_sync_delay: Span::ZERO,
            time_on_statics: Duration::ZERO,
            is_unwinding: false,
        }
    }

    pub(crate) fn begin_handler(&mut self, now: Time) {
        reset_yields();
        self.now = now;
        self.blocked_time = Span::ZERO;
        self.blocked_step_count = 0;
        self.begun_lag = Span::ZERO;
    }

    pub(crate) fn end_handler(&mut self) {
        self.lag_offer = None;
    }

    /// Lets the present handler make one thread slow, for at most this time.
    pub(crate) fn offer_lag(&mut self, context: DetachedContext, max_length: Span) {
        self.lag_offer = Some((context, max_length));
    }

    /// Returns the time for which the last handler has made a thread slow.
    pub(crate) fn begun_lag(&self) -> Span {
        self.begun_lag
    }

    /// Returns the time for which the tasks have blocked in the last handler.
    pub(crate) fn blocked_time(&self) -> Span {
        self.blocked_time
    }

    pub(crate) fn is_used_by_program(&self) -> bool {
        self.is_used_by_program
    }

    pub(crate) fn note_use_by_program(&mut self) {
        self.is_used_by_program = true;
    }

    pub(super) fn add(&mut self, thread: Arc<Thread>, handle: pthread_t, has_process_ended: bool) {
        self.is_used_by_program |= thread.origin.is_some();
        thread.is_killed.store(has_process_ended, Ordering::Relaxed);
        let timeouts_left = has_process_ended.then_some(LAST_TIMEOUTS);
        self.entries.push(Entry {
            thread,
            handle,
            wait: Wait::Nothing,
            waits_since: self.now,
            deadline: None,
            lock_wait: None,
            timeouts_left,
        });
    }

    pub(super) fn remove(&mut self, thread: &Arc<Thread>) {
        let Some(position) = self.find_position(thread) else { return };
        let join = Wait::Join(self.entries.remove(position).handle);
        for entry in self.entries.iter_mut().filter(|entry| entry.wait == join) {
            entry.wait = Wait::Nothing;
        }
    }

    fn find_position(&self, thread: &Arc<Thread>) -> Option<usize> {
        self.entries.iter().position(|entry| Arc::ptr_eq(&entry.thread, thread))
    }

    pub(super) fn has_thread(&self, thread: &Arc<Thread>) -> bool {
        self.find_position(thread).is_some()
    }

    pub(super) fn find_thread(&self, handle: pthread_t) -> Option<Arc<Thread>> {
        self.entries.iter().find(|entry| entry.handle == handle).map(|entry| Arc::clone(&entry.thread))
    }

    pub(super) fn has_busy_thread(&self) -> bool {
        self.entries.iter().any(Entry::is_busy)
    }

    pub(super) fn list_threads(&self) -> Vec<Arc<Thread>> {
        self.entries.iter().map(|entry| Arc::clone(&entry.thread)).collect()
    }

    pub(super) fn list_busy_threads(&self) -> Vec<Arc<Thread>> {
        self.entries.iter().filter(|entry| entry.is_busy()).map(|entry| Arc::clone(&entry.thread)).collect()
    }

    /// Notes what a thread waits for when it has given back its turn.
    pub(super) fn begin_wait(&mut self, thread: &Arc<Thread>, wait: Wait, timeout: Option<Span>) {
        let Some(position) = self.find_position(thread) else { return };
        let entry = &mut self.entries[position];
        entry.wait = wait;
        entry.waits_since = self.now;
        entry.deadline = timeout.map(|timeout| self.now + timeout.max(MIN_TIMEOUT));
        self.is_used_by_program |= !matches!(wait, Wait::Nothing | Wait::Closure(_));
    }

    /// Notes where a thread waits for a lock, or with `None` that it no longer does.
    pub(super) fn note_lock_wait(&mut self, thread: &Arc<Thread>, site: Option<Arc<CallSite>>) {
        if let Some(position) = self.find_position(thread) {
            self.entries[position].lock_wait =
                site.map(|site| LockWait { site, since: self.now, is_suspect: false });
        }
    }

    /// Returns the threads that wait for a lock without a timeout, each with the site of its wait.
    pub(super) fn list_lock_waits(&self) -> Vec<(Arc<Thread>, Arc<CallSite>)> {
        let waiting = self.entries.iter().filter(|entry| !entry.is_woken());
        waiting
            .filter_map(|entry| {
                Some((Arc::clone(&entry.thread), Arc::clone(&entry.lock_wait.as_ref()?.site)))
            })
            .collect()
    }

    /// Marks the waits for locks that may belong to a deadlock, and returns the beginning of the oldest.
    pub(crate) fn mark_suspect_waits(&mut self) -> Option<Time> {
        for position in 0..self.entries.len() {
            let waiter = &self.entries[position];
            let is_new_suspect = waiter.lock_wait.as_ref().is_some_and(|wait| {
                !wait.is_suspect && !self.entries.iter().any(|other| other.may_release(waiter, wait.since))
            });
            if let Some(wait) = &mut self.entries[position].lock_wait {
                wait.is_suspect |= is_new_suspect;
            }
        }

        let waits = self.entries.iter().filter_map(|entry| entry.lock_wait.as_ref());
        waits.filter(|wait| wait.is_suspect).map(|wait| wait.since).min()
    }

    /// Returns whether some threads wait for locks, and all other busy ones only join threads.
    pub(super) fn is_deadlocked(&self) -> bool {
        let is_stuck = |entry: &Entry| entry.lock_wait.is_some() || matches!(entry.wait, Wait::Join(_));
        !self.list_lock_waits().is_empty()
            && self.entries.iter().all(|entry| !entry.is_busy() || is_stuck(entry))
    }

    /// Removes one waiter from [`ThreadTable::contended_futexes`], if it has any on this futex.
    pub(super) fn forget_contention(&mut self, address: usize) {
        if let Some(position) = self.contended_futexes.iter().position(|other| *other == address) {
            self.contended_futexes.swap_remove(position);
        }
    }

    /// Counts a wake-up of a futex, and returns whether the thread that makes it must give back its turn.
    ///
    /// Only a futex with waiters needs that, because a thread that takes its lock again at once would starve
    /// them. A thread of an ended process gives back its turn each time, and any other now and then.
    pub(super) fn is_handover_due(&mut self, address: usize, has_process_ended: bool) -> bool {
        if !self.contended_futexes.contains(&address) {
            return false;
        }
        self.contended_wake_count += 1;
        has_process_ended || self.contended_wake_count.is_multiple_of(WAKES_PER_HANDOVER)
    }

    /// Wakes at most so many of the threads that wait on a futex, and returns their number.
    pub(super) fn wake(&mut self, address: usize, max_count: usize) -> usize {
        let is_waiting =
            |entry: &&mut Entry| [Wait::Futex(address), Wait::Closure(address)].contains(&entry.wait);
        let mut waiters: Vec<_> = self.entries.iter_mut().filter(is_waiting).collect();
        if waiters.len() > max_count {
            self.rng.shuffle(&mut waiters);
            waiters.truncate(max_count);
        }

        for waiter in &mut waiters {
            waiter.wait = Wait::Nothing;
        }
        waiters.len()
    }

    pub(crate) fn has_ready_thread(&self) -> bool {
        self.entries.iter().any(|entry| entry.is_ready(self.now))
    }

    /// Draws one of the threads that can go on. It may make others slow instead of choosing them.
    pub(super) fn choose(&mut self) -> Option<Choice> {
        loop {
            let ready: Vec<_> =
                (0..self.entries.len()).filter(|&it| self.entries[it].is_ready(self.now)).collect();
            if ready.is_empty() {
                return None;
            }

            let position = self.rng.pick_one(&ready);
            if !self.try_to_slow_down(position) {
                self.turn_count += 1;
                return Some(self.entries[position].end_wait());
            }
        }
    }

    /// Makes a thread that could go on wait, if the handler takes that rare path. A real thread takes time,
    /// so the next input may find its work undone. Returns whether it waits.
    fn try_to_slow_down(&mut self, position: usize) -> bool {
        let entry = &mut self.entries[position];
        if !matches!(entry.wait, Wait::Nothing | Wait::Sync(_)) {
            return false;
        }
        let Some((context, max_length)) = self.lag_offer.take_if(|_| self.rng.below(2) == 0) else {
            return false;
        };
        if !context.rare_path(SLOW_TASKS) {
            return false;
        }

        self.begun_lag = self.rng.span(MIN_LAG, max_length);
        entry.wait = Wait::Lag;
        entry.deadline = Some(self.now + self.begun_lag);
        true
    }

    pub(super) fn draw_sync_delay(&mut self) -> Span {
        self.rng.span(MIN_LAG, self.max_sync_delay)
    }

    /// Decides whether a further thread runs before the tasks do.
    pub(super) fn draws_further_turn(&mut self) -> bool {
        self.rng.below(2) == 0
    }

    /// Returns the earliest time at which a thread that cannot go on now has a timeout.
    pub(crate) fn find_next_deadline(&self) -> Option<Time> {
        self.entries.iter().filter(|entry| !entry.is_ready(self.now)).filter_map(Entry::find_deadline).min()
    }

    /// Lets all slow threads go on, and makes no further one slow in this handler.
    pub(super) fn end_lags(&mut self) {
        self.lag_offer = None;
        for entry in self.entries.iter_mut().filter(|entry| entry.wait == Wait::Lag) {
            entry.wait = Wait::Nothing;
        }
    }

    /// Lets all threads go on that wait for a sync, and returns one of these syncs.
    pub(super) fn end_waits_for_syncs(&mut self) -> Option<RunningSync> {
        let mut last = None;
        for entry in &mut self.entries {
            if let Wait::Sync(sync) = entry.wait {
                last = Some(sync);
                entry.wait = Wait::Nothing;
            }
        }
        last
    }

    /// Limits the further timeouts of each thread, because the process has ended.
    pub(crate) fn limit_timeouts(&mut self) {
        for entry in &mut self.entries {
            entry.timeouts_left = Some(LAST_TIMEOUTS);
            entry.thread.is_killed.store(true, Ordering::Relaxed);
        }
    }

    /// Tells the threads of an ended process to unwind after their next sleep.
    pub(super) fn begin_unwinding(&mut self) {
        self.is_unwinding = true;
        self.limit_timeouts();
    }

    pub(super) fn is_unwinding(&self) -> bool {
        self.is_unwinding
    }
}

impl Entry {
    /// Returns whether it does more than wait for a closure of `spawn_blocking`.
    fn is_busy(&self) -> bool {
        !matches!(self.wait, Wait::Closure(_))
    }

    /// Returns whether it may own the lock for which a thread has waited since this time, and release it.
    ///
    /// A futex does not tell its owner. A thread may be slow while it has a lock. And idle workers often wait
    /// for the lock of their queue, which one of them holds while it waits for a job.
    fn may_release(&self, waiter: &Entry, since: Time) -> bool {
        let find_origin = |entry: &Entry| entry.thread.origin.as_ref().map(Arc::as_ptr);
        let is_sibling = find_origin(self) == find_origin(waiter);
        match self.wait {
            Wait::Closure(_) | Wait::Join(_) => false,
            Wait::Futex(_) if self.lock_wait.is_some() => false,
            Wait::Futex(_) => is_sibling,
            Wait::Nothing | Wait::Lag | Wait::Sleep | Wait::Sync(_) => {
                is_sibling || self.waits_since <= since
            }
        }
    }

    fn find_deadline(&self) -> Option<Time> {
        if self.timeouts_left == Some(0) { None } else { self.deadline }
    }

    fn is_woken(&self) -> bool {
        match self.wait {
            Wait::Nothing => true,
            Wait::Sync(sync) => sync.has_ended(),
            Wait::Futex(_) => self.thread.has_foreign_wake.load(Ordering::Relaxed),
            Wait::Lag | Wait::Sleep | Wait::Closure(_) | Wait::Join(_) => false,
        }
    }

    fn is_ready(&self, now: Time) -> bool {
        self.is_woken() || self.find_deadline().is_some_and(|deadline| deadline <= now)
    }

    fn end_wait(&mut self) -> Choice {
        let has_timed_out = !self.is_woken() && self.wait != Wait::Lag;
        if has_timed_out && let Some(count) = &mut self.timeouts_left {
            *count -= 1;
        }

        self.wait = Wait::Nothing;
        self.deadline = None;
        self.thread.has_foreign_wake.store(false, Ordering::Relaxed);
        Choice { thread: Arc::clone(&self.thread), has_timed_out }
    }
}
