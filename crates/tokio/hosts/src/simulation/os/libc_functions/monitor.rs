//! Notices a host that neither returns nor gives back its turn, and refuses its test.
//!
//! Code in C waits within the C library, where no function of ours sees it, and nothing preempts a thread
//! that spins. So a thread of ours looks at `/proc`. It sends a signal, because only the stuck thread knows
//! its stack.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rumormill_node::time::Span;

use super::threads::is_scheduled;
use crate::simulation::os::threads::activity::RunningHandler;
use crate::simulation::os::threads::lifecycle::{abandon, end_test_program};
use crate::simulation::session::refusal::Refusal;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The limit of the simulator's watchdog, and the variable that replaces it. The monitor acts a little
/// sooner.
const DEFAULT_LIMIT: Duration = Duration::from_secs(5);
const LIMIT_VARIABLE: &str = "RUMORMILL_HANDLER_LIMIT";

/// The unit of CPU times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

/// A signal that is ignored by default, and that few programs use. It gets our handler only when it is
/// needed.
const SIGNAL: c_int = libc::SIGURG;

/// Whether the thread that gets the next signal spins.
static IS_SPINNING: AtomicBool = AtomicBool::new(false);

/// Whether a thread has found that it was in our own code when it got the signal.
static IS_FALSE_ALARM: AtomicBool = AtomicBool::new(false);

/// A turn or a handler: the id of its thread, and the counts of its activity.
type TurnKey = (i32, u64, u64);

/// What the polls have seen of one turn.
#[derive(Clone, Copy)]
struct Observation {
    first_cpu_time: Duration,
    last_cpu_time: Duration,
    /// The time for which it has been asleep without a break. Polls stop together with the program.
    asleep: Duration,
    /// The time since it was sent the signal.
    since_signal: Option<Duration>,
}

/// Starts the monitor, once. If no thread can be started, only the watchdog ends such a test.
pub(crate) fn start_monitor() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        let variable = std::env::var(LIMIT_VARIABLE).ok().and_then(|text| text.parse::<Span>().ok());
        let limit = variable.map_or(DEFAULT_LIMIT, Duration::from) * 4 / 5;
        if !limit.is_zero() {
            _ = std::thread::Builder::new().stack_size(1 << 20).spawn(move || monitor(limit));
        }
    });
}

fn monitor(limit: Duration) {
    let mut observations = BTreeMap::new();
    loop {
        // A sleep would make this thread look like one that polls for the work of a host.
        std::thread::park_timeout(POLL_INTERVAL);
        let handlers = RunningHandler::list_all();
        observations = handlers.iter().filter_map(|handler| observe(handler, &observations, limit)).collect();
    }
}

/// Looks at the thread that runs in a handler, and acts if it is stuck. Returns what is known about it now.
fn observe(
    handler: &RunningHandler,
    earlier: &BTreeMap<TurnKey, Observation>,
    limit: Duration,
) -> Option<(TurnKey, Observation)> {
    let (thread, turn_count) = handler.activity.find_turn();
    let id = thread.as_ref().map_or(handler.activity.thread_id, |thread| thread.id.get().copied())?;
    let key = (id, handler.switch_count, turn_count);
    let (is_asleep, cpu_time) = read_state(id)?;

    let new = Observation {
        first_cpu_time: cpu_time,
        last_cpu_time: cpu_time,
        asleep: Duration::ZERO,
        since_signal: None,
    };
    let mut seen = earlier.get(&key).copied().unwrap_or(new);
    if seen.since_signal.is_some() && IS_FALSE_ALARM.swap(false, Ordering::SeqCst) {
        seen = new;
    }

    let has_slept = is_asleep && cpu_time == seen.last_cpu_time;
    seen.asleep = if has_slept { seen.asleep + POLL_INTERVAL } else { Duration::ZERO };
    seen.last_cpu_time = cpu_time;

    // The watchdog ends a task that spins, and a closure may compute for a long time.
    let is_of_program = thread.map_or(handler.activity.is_cleaner, |thread| thread.origin.is_some());
    let is_spinning = is_of_program && cpu_time.saturating_sub(seen.first_cpu_time) >= limit;
    if seen.asleep >= limit || is_spinning || seen.since_signal.is_some() {
        seen.since_signal = Some(interrupt(id, is_spinning, seen.since_signal, limit));
    }
    Some((key, seen))
}

/// Returns whether a thread of this program is asleep, and its CPU time, as in proc_pid_stat(5).
/// Returns `None` while it aborts, because the watchdog reports that.
fn read_state(id: i32) -> Option<(bool, Duration)> {
    let bytes = std::fs::read(format!("/proc/self/task/{id}/stat")).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    // The name may have spaces. The state is the first field after it, and the times are the 12th and 13th.
    let fields: Vec<_> = text.rsplit_once(')')?.1.split_whitespace().collect();
    let read_ticks = |index: usize| fields.get(index)?.parse::<u32>().ok();
    // A signal is blocked while its handler runs. The 30th field has those.
    if fields.get(29)?.parse::<u64>().ok()? & (1 << (libc::SIGABRT - 1)) != 0 {
        return None;
    }
    Some((*fields.first()? == "S", TICK * (read_ticks(11)? + read_ticks(12)?)))
}

/// Sends the signal to a stuck thread, or ends the test program if that has had no effect for too long.
/// Returns the time since the signal.
fn interrupt(id: i32, is_spinning: bool, since_signal: Option<Duration>, limit: Duration) -> Duration {
    match since_signal {
        Some(time) if time >= 2 * limit => end_test_program(to_refusal(is_spinning)),
        Some(time) => return time + POLL_INTERVAL,
        None => IS_SPINNING.store(is_spinning, Ordering::SeqCst),
    }

    // SAFETY: the handler has the right type. If it returns, it has only used atomics and plain
    // thread-locals.
    // Otherwise it allocates and reads the stack, which signal-safety(7) does not allow. But the interrupted
    // code never runs again, so at worst the handler waits for a lock of that code, and the program ends
    // above.
    unsafe {
        libc::signal(SIGNAL, handle_signal as extern "C" fn(c_int) as libc::sighandler_t);
        libc::syscall(libc::SYS_tgkill, libc::getpid(), id, SIGNAL);
    }
    Duration::ZERO
}

/// Our own code may wait for long on a busy machine, as for the lock under which stacks get their names.
extern "C" fn handle_signal(_: c_int) {
    if is_scheduled() {
        abandon(to_refusal(IS_SPINNING.load(Ordering::SeqCst)));
    }
    IS_FALSE_ALARM.store(true, Ordering::SeqCst);
}

fn to_refusal(is_spinning: bool) -> Refusal {
    if is_spinning { Refusal::Spin } else { Refusal::WaitInC }
}
