//! Keeps the locks of parking_lot 0.12, which many pools use, from depending on other runs.
//!
//! parking_lot hands a lock directly to a waiting thread if a timeout has passed. These timeouts are in a
//! table that all runs share, each with a clock of its own. So this module moves them to a time that no clock
//! reaches.

use std::cell::Cell;
use std::sync::Mutex;

use parking_lot_core::{DEFAULT_PARK_TOKEN, DEFAULT_UNPARK_TOKEN, park, unpark_one};
use rumormill_ambient::scope::replace_clocks;
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::ambient::ambient_values_at;
use rumormill_node::time::Time;

/// The bytes whose addresses are our keys in the table. They reach all buckets of one for up to 341 threads.
/// The threads of hosts, which may be more, let it grow only in this module, where its timeouts are far away.
static KEYS: Mutex<[u8; 4_096]> = Mutex::new([0; 4_096]);

/// Registers the calling thread with parking_lot, and moves the timeouts unless that was done. The table gets
/// new ones whenever it grows.
pub(super) fn rule_out_fair_unlocking() {
    let Some(clocks) = replace_clocks(ambient_values_at(Time::MAX, 0, None)) else { return };
    let keys = lock(&KEYS);
    if move_timeout(&keys[0]) {
        for key in keys.iter() {
            move_timeout(key);
        }
    }
    drop(keys);
    replace_clocks(clocks);
}

/// Moves the timeout of a key's bucket beyond the present time. Returns whether it had passed.
fn move_timeout(key: &u8) -> bool {
    let key = std::ptr::from_ref(key).addr();
    let had_passed = Cell::new(false);
    // SAFETY: the key is an address of ours, and no callback panics. The one before the sleep may unpark.
    unsafe {
        let unpark_self = || had_passed.set(unpark_one(key, |_| DEFAULT_UNPARK_TOKEN).be_fair);
        park(key, || true, unpark_self, |_, _| {}, DEFAULT_PARK_TOKEN, None);
    }
    had_passed.get()
}
