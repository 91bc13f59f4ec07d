//! Parks threads that spin without a system call, so that others run and virtual time passes.
//!
//! Real time decides when a spin is noticed, but not [where its thread rests](crate::ptrace::cycles).
//! The thread continues when a word changes that its loop touches, or when it gets a signal.
//!
//! These loops cannot be parked:
//!
//! - A loop that changes something in each round, such as a counter or the heap.
//! - A loop that uses vectors of more than 128 bits or string instructions, or whose round has more than a
//!   few thousand instructions outside simple inner loops.
//! - A loop in a process that has no other thread, no timer and no shared memory, because that is almost
//!   always a bug.
//! - Loops that release each other hundreds of times at one instant, because parking a thread takes some
//!   milliseconds of real time.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use nix::libc::SIGTRAP;

use super::Node;
use super::queues::{Action, ThreadId, WaitKind};
use crate::Caveat;
use crate::machine::process::Process;
use crate::ptrace::cycles::{CycleSearch, Footprint};
use crate::ptrace::memory::read_mappings;
use crate::ptrace::signals::{SignalAction, Signals, signal_bit};
use crate::ptrace::tracee::{Injection, Tracee};

/// The searches for a cycle in one computation: the CPU time after which each is due, and the steps that it
/// allows for a round. These take about a tenth of that time. Only a thread that has spun before gets the
/// first.
const SEARCHES: [(Duration, u32); 5] = [
    (Duration::ZERO, 600),
    (Duration::from_millis(40), 300),
    (Duration::from_millis(120), 600),
    (Duration::from_millis(400), 2_000),
    (Duration::from_millis(1_200), 6_000),
];

/// Virtual nanoseconds after which an undisturbed thread runs anyway, in turn; the last repeats. Its loop may
/// also end by a change of its code, of its mappings, or of a word that only a skipped part of an inner loop
/// reads.
const RECHECK_NANOS: [u64; 3] = [20_000_000, 200_000_000, 1_000_000_000];

/// Virtual nanoseconds of a rest in another state than the usual one, in which the thread probably holds a
/// lock.
const UNUSUAL_REST_NANOS: u64 = 100_000;

/// Virtual nanoseconds of rests without a change of memory after which the report warns.
const WARNING_NANOS: u64 = 1_000_000_000;

/// Of this many rests of a thread at one instant, the last is in another state.
/// The usual one may keep a lock from another thread.
const RESTS_PER_CHANGE: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Spins {
    /// The last rest of each thread that has spun.
    rests: BTreeMap<ThreadId, Rest>,
}

#[derive(Debug, Default)]
struct Rest {
    footprint: Footprint,
    began_at: u64,
    /// Number of the thread's rests that began at that time.
    count_at_instant: usize,
    /// Number of its successive rests that only their deadlines have ended.
    undisturbed_count: usize,
    /// The length of its rests since a change of memory has ended one.
    futile_nanos: u64,
    /// The latest end of this rest, or its start if a change of memory has ended it.
    futile_until: u64,
}

impl Rest {
    /// Returns the index of the state for the thread's next rest.
    fn choose_state(&self, now: u64) -> usize {
        let count = if self.began_at == now { self.count_at_instant + 1 } else { 1 };
        let changes = if count.is_multiple_of(RESTS_PER_CHANGE) { count / RESTS_PER_CHANGE } else { 0 };
        // After each recheck the thread briefly rests elsewhere, too, for a thread that waits for its lock
        // without a write.
        changes + if self.undisturbed_count % 2 == 1 { self.undisturbed_count.div_ceil(2) } else { 0 }
    }
}

/// The time for which a thread has computed since its last trapped call.
#[derive(Debug)]
pub(crate) struct Computation {
    /// CPU time of the thread when the watchdog first found it computing.
    pub(crate) started_at: Duration,
    /// The index in [`SEARCHES`] of its next search.
    pub(crate) next_search: usize,
}

/// Parks a thread that the watchdog has stopped outside any call, if a search is due and shows that it spins.
pub(crate) fn park_if_spinning(
    node: &mut Node,
    id: ThreadId,
    computation: &mut Computation,
    length: Duration,
) -> Option<Action> {
    let index = computation.next_search.max(usize::from(!node.spins.rests.contains_key(&id)));
    let (due, max_steps) = *SEARCHES.get(index)?;
    if length < due {
        return None;
    }

    computation.next_search = index + 1;
    let tracee = node.scheduler.thread(id).tracee;
    let signals = Signals::read(tracee.0);
    if signals.would_interrupt() || !may_be_released(node, id) {
        return None;
    }

    let process = &node.processes[&node.scheduler.threads[&id].pid];
    let choice = node.spins.rests.get(&id).map_or(0, |rest| rest.choose_state(node.scheduler.now));
    let mut search = CycleSearch::new(tracee, &process.memory, &mut node.watchdog, max_steps);
    let footprint = with_traps_allowed(tracee, process, signals, || search.bring_to_rest(choice));
    if let Some(stop) = search.exit {
        return Some(Action::Stopped(stop));
    }

    let footprint = footprint.ok()??;
    Some(park(node, id, footprint, choice))
}

/// Returns whether another thread, a timer or shared memory could end the loop of a thread.
/// Otherwise it is reported as endless.
fn may_be_released(node: &Node, id: ThreadId) -> bool {
    let process = &node.processes[&node.scheduler.threads[&id].pid];
    node.scheduler.find_threads(|thread| thread.pid == process.pid).len() > 1
        || process.timers.first_deadline(&process.clock).is_some()
        || read_mappings(process.pid).is_ok_and(|all| all.iter().any(|mapping| mapping.permissions == "rw-s"))
}

/// Lets a thread receive SIGTRAP for the time of an action.
/// At a step, the kernel would otherwise unblock it and reset its handler.
fn with_traps_allowed<T>(
    tracee: Tracee,
    process: &Process,
    signals: Signals,
    action: impl FnOnce() -> T,
) -> io::Result<T> {
    if !signals.is_blocked(SIGTRAP) && !signals.is_ignored(SIGTRAP) {
        return Ok(action());
    }

    let instruction = process.find_syscall_instruction()?;
    let set = |mask, handling| {
        let mut injection = Injection::begin(tracee, instruction)?;
        injection.set_mask(&process.memory, mask)?;
        let previous = injection.swap_action(&process.memory, SIGTRAP, Some(handling))?;
        injection.finish().map(|()| previous)
    };

    let handling = set(signals.blocked() & !signal_bit(SIGTRAP), SignalAction::default())?;
    let result = action();
    set(signals.blocked(), handling).map(|_| result)
}

fn park(node: &mut Node, id: ThreadId, footprint: Footprint, choice: usize) -> Action {
    let now = node.scheduler.now;
    let rest = node.spins.rests.entry(id).or_default();
    let recheck_nanos = RECHECK_NANOS[(rest.undisturbed_count / 2).min(RECHECK_NANOS.len() - 1)];
    let deadline = now + if choice == 0 { recheck_nanos } else { UNUSUAL_REST_NANOS };
    let futile_nanos = rest.futile_nanos + now.min(rest.futile_until).saturating_sub(rest.began_at);
    if futile_nanos >= WARNING_NANOS {
        node.notes.add_caveat(Caveat::Spins);
    }

    *rest = Rest {
        footprint,
        began_at: now,
        futile_nanos,
        futile_until: deadline,
        count_at_instant: if rest.began_at == now { rest.count_at_instant + 1 } else { 1 },
        undisturbed_count: rest.undisturbed_count + 1,
    };

    node.watchdog.note_preemption();
    node.scheduler.wait(id, WaitKind::Spinning, Some(deadline))
}

/// Notes that a signal ends the rest of a thread, if it has one.
pub(super) fn note_signal(node: &mut Node, id: ThreadId) {
    node.spins.rests.entry(id).and_modify(|rest| rest.undisturbed_count = 0);
}

/// Wakes the parked threads whose memory has changed, the oldest first.
pub(super) fn wake_released(node: &mut Node) {
    node.spins.rests.retain(|id, rest| {
        let Some(thread) = node.scheduler.threads.get(id) else { return false };
        if matches!(thread.wait, Some((WaitKind::Spinning, _)))
            && rest.footprint.has_changed(&node.processes[&thread.pid].memory)
        {
            rest.undisturbed_count = 0;
            rest.futile_nanos = 0;
            rest.futile_until = rest.began_at;
            node.scheduler.wake(*id, Action::Continue);
        }
        true
    });
}
