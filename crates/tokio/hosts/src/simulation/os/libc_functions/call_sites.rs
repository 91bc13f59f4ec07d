//! Recognises the site of a call by its return addresses, so that the names of each are looked up once.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::{Arc, Mutex};

use rumormill_harness::thread_pool::lock;

use crate::simulation::os::current::OutsideHost;
use crate::simulation::os::threads::call_site::CallSite;

/// Returns the site of the present call. All calls that agree in so many frames share one.
pub(super) fn find_call_site(depth: usize) -> Arc<CallSite> {
    static SITES: Mutex<BTreeMap<Vec<usize>, Arc<CallSite>>> = Mutex::new(BTreeMap::new());

    let _outside = OutsideHost::begin();
    let mut addresses = vec![0_usize; depth];
    // SAFETY: the buffer has room for so many addresses.
    unsafe { libc::backtrace(addresses.as_mut_ptr().cast(), depth as c_int) };
    Arc::clone(lock(&SITES).entry(addresses).or_insert_with(|| Arc::new(CallSite::capture())))
}
