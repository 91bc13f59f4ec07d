//! The calls into the simulated operating system of `rumormill-hosts`.
//!
//! Any task or thread of a host may make an error or use a channel, so these calls cannot be passed along
//! with a step. Without that package, there are none.

use std::sync::OnceLock;

use crate::channel::Record;
use crate::error::Details;

/// The functions of that package.
#[derive(Clone, Copy)]
pub struct HostHooks {
    /// Passes a record to the present host. Returns false if there is none.
    pub push_record: fn(Record) -> bool,
    /// Gets the text and the details of each new error.
    pub note_error: fn(&str, &Details),
    /// Runs code whose calls must reach the real operating system.
    pub run_outside: fn(&dyn Fn() -> Details) -> Details,
}

/// Is set before the first such host starts.
pub static HOST_HOOKS: OnceLock<HostHooks> = OnceLock::new();
