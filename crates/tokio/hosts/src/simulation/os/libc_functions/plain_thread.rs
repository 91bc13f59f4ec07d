//! A thread that the standard library has not started.
//!
//! The test harness collects what `println!` prints on the thread of a test, and on all threads that descend
//! from it through `std::thread`. Only elsewhere does that text reach `write`, which knows the host.

use std::ffi::c_void;
use std::mem::MaybeUninit;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr::{null, null_mut};

type Job<'a> = &'a mut (dyn FnMut() + Send);

/// Does some work on such a thread, or on the calling one if none can be started.
pub(crate) fn run_uncaptured<T: Send>(work: impl Fn() -> T + Sync) -> T {
    extern "C" fn start(job: *mut c_void) -> *mut c_void {
        // SAFETY: the argument is the job below, which nothing else uses until this thread has been joined.
        unsafe { (*job.cast::<Job<'_>>())() };
        null_mut()
    }

    let mut result = None;
    let mut job: Job<'_> = &mut || result = Some(catch_unwind(AssertUnwindSafe(&work)));
    let mut thread = MaybeUninit::uninit();
    // SAFETY: the job may be sent to another thread, does not unwind, and outlives that thread.
    unsafe {
        if libc::pthread_create(thread.as_mut_ptr(), null(), start, (&raw mut job).cast()) == 0
            && libc::pthread_join(thread.assume_init(), null_mut()) != 0
        {
            std::process::abort();
        }
    }

    match result {
        Some(result) => result.unwrap_or_else(|panic| resume_unwind(panic)),
        None => work(),
    }
}
