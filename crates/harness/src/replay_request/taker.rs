//! Makes sure that a test program does not succeed if none of its tests has repeated the requested run.
//! No test knows the others, so only the end of the process shows that.
#![expect(unsafe_code, reason = "the standard library cannot run code at the end of a process")]

use std::ffi::c_int;
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};

use super::REPLAY_VARIABLE;
use crate::output::write_to_stderr;

/// The exit code of a test program that has failed.
const FAILURE_CODE: c_int = 101;

static IS_TAKEN: AtomicBool = AtomicBool::new(false);

// SAFETY: these are the signatures in the C library, and any arguments are valid.
unsafe extern "C" {
    safe fn atexit(handler: extern "C" fn()) -> c_int;
    safe fn _exit(code: c_int) -> !;
}

/// Returns whether the calling test is the first that takes the file. A search and a retest often both own
/// it.
pub fn take_file() -> bool {
    !IS_TAKEN.swap(true, Ordering::Relaxed)
}

/// Lets a test that begins again take the file once more. Until one does, the process would fail.
pub fn release_file() {
    if IS_TAKEN.swap(false, Ordering::Relaxed) {
        demand_taker();
    }
}

/// Lets the process fail at its end, unless some test takes the file.
pub fn demand_taker() {
    static REGISTRATION: Once = Once::new();
    REGISTRATION.call_once(|| _ = atexit(fail_unless_taken));
}

extern "C" fn fail_unless_taken() {
    if IS_TAKEN.load(Ordering::Relaxed) {
        return;
    }

    write_to_stderr(&format!(
        "error: no test of this program has taken the file that {REPLAY_VARIABLE} names. If another test \
         program has its test, add `--no-fail-fast`. If that test was renamed, move the file to its folder\n"
    ));
    _exit(FAILURE_CODE)
}
