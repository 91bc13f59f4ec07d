//! Parks threads that spin without a system call, so that others run and virtual time passes.
//!
//! Real time decides when a spin is noticed, but not [where its thread rests](crate::ptrace::cycles). The thread continues when a word
//! changes that its loop touches, or when it gets a signal.

use std::collections::{BTreeMap, BTreeSet};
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

/// CPU time without a trapped call after which a cycle is first searched for. It doubles after each search.
const FIRST_SEARCH_AFTER: Duration = Duration::from_millis(40);

/// CPU time of a thread that pays for one step of a search, which takes about a tenth of this.
const TIME_PER_STEP: Duration = Duration::from_micros(200);

/// Number of steps that a search gets in addition if the process has spun before. It then begins at once, too.
const STEPS_FOR_KNOWN_SPINNER: u32 = 600;

/// Virtual nanoseconds after which an undisturbed thread runs anyway, in turn. Its loop may also end by a change of its code or its
/// mappings, or it may rest with a lock for which another thread spins.
const RECHECK_NANOS: [u64; 5] = [20_000_000, 200_000_000, 800_000_000, 4_000_000_000, 20_000_000_000];

/// Number of rechecks after which the report warns: one second.
const RECHECKS_BEFORE_WARNING: usize = 3;

/// Of this many rests of a thread at one instant, the last is in another state. The usual one may keep a lock from another thread.
const RESTS_PER_CHANGE: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Spins {
    /// The last rest of each thread that has spun.
    rests: BTreeMap<ThreadId, Rest>,
    /// The indices of the processes of those threads.
    processes: BTreeSet<u64>,
}

#[derive(Debug, Default)]
struct Rest {
    footprint: Footprint,
    began_at: u64,
    /// Number of the thread's rests that began at that time.
    count_at_instant: usize,
    /// Number of its successive rests that no change of memory has ended.
    undisturbed_count: usize,
}

impl Rest {
    /// Returns the index of the state for the thread's next rest.
    fn choose_state(&self, now: u64) -> usize {
        let count = if self.began_at == now { self.count_at_instant + 1 } else { 1 };
        let changes = if count.is_multiple_of(RESTS_PER_CHANGE) { count / RESTS_PER_CHANGE } else { 0 };
        changes + self.undisturbed_count % RECHECK_NANOS.len()
    }
}

/// The time for which a thread has computed since its last trapped call.
#[derive(Debug)]
pub(crate) struct Computation {
    /// CPU time of the thread when the watchdog first found it computing.
    pub(crate) started_at: Duration,
    /// Its length at the last search for a cycle.
    pub(crate) searched_after: Option<Duration>,
}

/// Parks a thread that the watchdog has stopped outside any call, if a search is due and shows that it spins.
pub(crate) fn park_if_spinning(
    node: &mut Node,
    id: ThreadId,
    computation: &mut Computation,
    length: Duration,
) -> Option<Action> {
    let process_index = node.process(id).process_index;
    let is_known = node.spins.processes.contains(&process_index);
    let due = match computation.searched_after {
        Some(previous) => 2 * previous,
        None if is_known => Duration::ZERO,
        None => FIRST_SEARCH_AFTER,
    };
    if length < due {
        return None;
    }
    computation.searched_after = Some(length);
    let tracee = node.scheduler.thread(id).tracee;
    let signals = Signals::read(tracee.0);
    if signals.would_interrupt() || !may_be_released(node, id) {
        return None;
    }

    let process = &node.processes[&node.scheduler.threads[&id].pid];
    let max_steps = (length.as_micros() / TIME_PER_STEP.as_micros()) as u32
        + if is_known { STEPS_FOR_KNOWN_SPINNER } else { 0 };
    let choice = node.spins.rests.get(&id).map_or(0, |rest| rest.choose_state(node.scheduler.now));
    let mut search = CycleSearch::new(tracee, &process.memory, &mut node.watchdog, max_steps);
    let footprint = with_traps_allowed(tracee, process, signals, || search.bring_to_rest(choice));
    if let Some(stop) = search.exit {
        return Some(Action::Stopped(stop));
    }
    let footprint = footprint.ok()??;
    node.spins.processes.insert(process_index);
    Some(park(node, id, footprint))
}

/// Returns whether another thread, a timer or another process could end the loop of a thread. Otherwise it is reported as endless.
fn may_be_released(node: &Node, id: ThreadId) -> bool {
    let process = &node.processes[&node.scheduler.threads[&id].pid];
    node.scheduler.find_threads(|thread| thread.pid == process.pid).len() > 1
        || process.timers.first_deadline(&process.clock).is_some()
        || read_mappings(process.pid).is_ok_and(|all| all.iter().any(|mapping| mapping.permissions == "rw-s"))
}

/// Lets a thread receive SIGTRAP for the time of an action. At a step, the kernel would otherwise unblock it and reset its handler.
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

fn park(node: &mut Node, id: ThreadId, footprint: Footprint) -> Action {
    let now = node.scheduler.now;
    let rest = node.spins.rests.entry(id).or_default();
    let deadline = RECHECK_NANOS.get(rest.undisturbed_count).map(|nanos| now + nanos);
    if rest.undisturbed_count == RECHECKS_BEFORE_WARNING {
        node.notes.add_caveat(Caveat::Spins);
    }
    *rest = Rest {
        footprint,
        began_at: now,
        count_at_instant: if rest.began_at == now { rest.count_at_instant + 1 } else { 1 },
        undisturbed_count: rest.undisturbed_count + 1,
    };
    node.watchdog.note_preemption();
    node.scheduler.wait(id, WaitKind::Spinning, deadline)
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
            node.scheduler.wake(*id, Action::Continue);
        }
        true
    });
}
