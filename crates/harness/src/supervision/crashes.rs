//! Makes a thread that crashes, as by a segmentation fault, wait for its report like one that
//! [aborts](super::aborts). If no run is to blame, the process then dies of the original signal.
#![expect(unsafe_code, reason = "no library has a safe interface for the signals of crashes")]

use std::ffi::{c_int, c_void};
use std::ptr::{null, null_mut};
use std::sync::OnceLock;

use libc::{SA_ONSTACK, SA_SIGINFO, SIG_DFL, SIGABRT, sigaction, sighandler_t, siginfo_t};

type Handler = extern "C" fn(c_int, *mut siginfo_t, *mut c_void);

const SIGNALS: [c_int; 4] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE];

/// The handler that each of the [`SIGNALS`] has had before ours, or `SIG_DFL`.
static EARLIER_HANDLERS: OnceLock<[sighandler_t; SIGNALS.len()]> = OnceLock::new();

/// Installs the handlers. It must be called once, after SIGABRT has got its own.
pub(super) fn hold_back() {
    let earlier_actions = SIGNALS.map(read_action);
    EARLIER_HANDLERS.get_or_init(|| earlier_actions.map(|action| action.sa_sigaction));

    for (signal, earlier) in SIGNALS.into_iter().zip(earlier_actions) {
        // `on_crash` calls the earlier handler, so one with another signature stays in place.
        let has_same_signature = earlier.sa_flags & SA_SIGINFO != 0;
        if earlier.sa_sigaction == SIG_DFL || has_same_signature {
            set_handler(signal, on_crash as Handler as sighandler_t);
        }
    }
}

/// Calls only functions that are safe in a signal handler. The alternate stack has little room left.
extern "C" fn on_crash(signal: c_int, info: *mut siginfo_t, context: *mut c_void) {
    let index = SIGNALS.iter().position(|known| *known == signal);
    let earlier = EARLIER_HANDLERS.get().zip(index).map_or(SIG_DFL, |(handlers, index)| handlers[index]);

    // The handler of std aborts after a stack overflow, and otherwise restores the default action. One that
    // does neither has repaired the fault, as runtimes with guard pages do.
    if earlier != SIG_DFL {
        // SAFETY: the system has returned this address for an action with `SA_SIGINFO`.
        let earlier = unsafe { std::mem::transmute::<sighandler_t, Handler>(earlier) };
        earlier(signal, info, context);
        let is_repaired = read_action(signal).sa_sigaction != SIG_DFL;
        if is_repaired {
            return;
        }
    }

    // Other threads of a search are likely to meet the same bug, and must wait, too.
    set_handler(signal, on_crash as Handler as sighandler_t);
    super::aborts::note_crash(signal);
    signal_this_thread(SIGABRT);

    // The signal stays blocked until this handler has returned.
    set_handler(signal, SIG_DFL);
    signal_this_thread(signal);
}

/// Does what `raise` does. Simulated hosts replace that function, but not `pthread_kill`.
fn signal_this_thread(signal: c_int) {
    // SAFETY: the calling thread is alive.
    unsafe { libc::pthread_kill(libc::pthread_self(), signal) };
}

fn read_action(signal: c_int) -> sigaction {
    // SAFETY: zeros are a valid `sigaction`, and without a new action the call only writes to `action`.
    unsafe {
        let mut action = std::mem::zeroed();
        sigaction(signal, null(), &mut action);
        action
    }
}

/// Sets `SIG_DFL` or the address of [`on_crash`]. After a stack overflow it needs the alternate stack.
fn set_handler(signal: c_int, handler: sighandler_t) {
    let mut action = read_action(signal);
    action.sa_sigaction = handler;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    // SAFETY: `action` is valid, and its handler has the type that `SA_SIGINFO` demands.
    unsafe { sigaction(signal, &action, null_mut()) };
}
