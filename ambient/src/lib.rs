//! Virtual time and seeded randomness for the dependencies of a simulated node. See [`VIRTUAL`].
//!
//! A program that uses this crate has its own `clock_gettime`, `gettimeofday`, `time`, `timespec_get`,
//! `getrandom` and `syscall`. They do what those of the C library do, except while the simulator runs code of
//! a node on the calling thread.

use rumormill_node::node::Ambient;

#[cfg_attr(
    all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64"),
        not(target_feature = "crt-static")
    ),
    path = "linux/scope.rs"
)]
mod scope;

/// What `rumormill-hosts` needs. Nothing here is promised to users.
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64"),
    not(target_feature = "crt-static")
))]
#[doc(hidden)]
pub mod internal {
    pub use crate::scope::clock_loops::report_clock_loops_with;
    pub use crate::scope::libc_functions::{read_real_clock, route_system_calls_with, watch_futexes_with};
    pub use crate::scope::{enter, replace_clocks};
}

/// The value for [`Node::AMBIENT`](rumormill_node::node::Node::AMBIENT).
///
/// In a simulation, the node's code then sees:
///
/// | source | value |
/// |---|---|
/// | `Instant` | `ctx.monotonic_now()`, which never goes back |
/// | `SystemTime` | `ctx.now()`, counted from the scenario's `start_date`, or else from 1 January 2026 |
/// | `getrandom`, the thread's generator of `rand`, the order of std's `HashMap` | drawn from the seed |
///
/// It works on Linux for x86-64 and 64-bit ARM, with a dynamically linked glibc. Elsewhere it prints a
/// warning, and does nothing.
pub const VIRTUAL: Ambient = Ambient::new(scope::enter, scope::leave);
