//! Stops a [cleaner](super::cleanup) that aborts, so that the process goes on.
//!
//! Rust aborts if a destructor panics during a panic. The hook of panics would see that coming, but a thread
//! that stays there blocks `std::panic::take_hook`, which the test harness calls at its end.

use std::ffi::c_int;
use std::sync::OnceLock;

use libc::{SIG_DFL, SIG_IGN, SIGABRT, sigaction, sighandler_t};

use super::cleanup::{is_cleaner, leave_cleaner_behind};
use super::shutdown::count_lost_cleaner;

/// The action for SIGABRT that ours has replaced, such as that of the watchdog.
static EARLIER_ACTION: OnceLock<sigaction> = OnceLock::new();

/// Installs the handler of SIGABRT, once for the process.
#[expect(unsafe_code, reason = "no library lets a handler run before those that are installed already")]
pub(super) fn stop_aborting_cleaners() {
    // SAFETY: zeros are a valid `sigaction` without flags, and both pointers are valid during the call.
    EARLIER_ACTION.get_or_init(|| unsafe {
        let mut action: sigaction = std::mem::zeroed();
        let mut earlier = action;
        action.sa_sigaction = on_abort as extern "C" fn(c_int) as sighandler_t;
        sigaction(SIGABRT, &action, &mut earlier);
        earlier
    });
}

/// Returns whether the calling thread handles a crash or an overflow of its stack. It may then hold any lock,
/// so it must not be left behind.
#[expect(unsafe_code, reason = "std does not tell on which stack a thread runs")]
pub fn is_crashing() -> bool {
    // SAFETY: zeros are a valid `stack_t`, and without a new stack the call only writes to `stack`.
    let stack = unsafe {
        let mut stack: libc::stack_t = std::mem::zeroed();
        libc::sigaltstack(std::ptr::null(), &mut stack);
        stack
    };
    stack.ss_flags & libc::SS_ONSTACK != 0
}

/// After a panic, `abort` raises the signal on its own thread and holds no lock, so a cleaner may run any
/// code here.
#[expect(unsafe_code, reason = "an earlier handler can only be called by the system")]
extern "C" fn on_abort(_signal: c_int) {
    if is_cleaner() && !is_crashing() {
        count_lost_cleaner();
        leave_cleaner_behind();
    }

    // Any other thread ends the process. An earlier handler gets the signal as soon as this one has returned.
    if let Some(earlier) = EARLIER_ACTION.get()
        && ![SIG_DFL, SIG_IGN].contains(&earlier.sa_sigaction)
    {
        // SAFETY: the system has returned that action, and a signal handler may call these functions.
        unsafe {
            sigaction(SIGABRT, earlier, std::ptr::null_mut());
            libc::pthread_kill(libc::pthread_self(), SIGABRT);
        }
    }
}
