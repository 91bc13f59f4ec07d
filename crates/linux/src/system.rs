//! The real machine, as the simulator itself uses it: /proc, memory, room for files, and the limit on open
//! files.

use std::sync::{Mutex, MutexGuard, PoisonError};

use rustix::process::{Resource, getrlimit};

mod free_space;
pub mod proc;
pub mod shortage;

/// Number of open files that are set aside for everything but nodes.
const RESERVED_FILES: u64 = 64;

/// Returns the number of descriptors that the limit on open files leaves for nodes.
pub fn count_files_for_nodes() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX).saturating_sub(RESERVED_FILES)
}

/// Returns the share of these descriptors that is set aside for files which only make traced programs faster.
pub fn count_spare_files() -> u64 {
    count_files_for_nodes() / 16
}

/// Locks a mutex, even if a thread has panicked while it held the lock.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
