//! Programs in any language as the nodes of a cluster: their processes, the system files that describe them,
//! and their packets. The small modules are those that commands share with them.
#![cfg_attr(
    not(all(unix, feature = "programs")),
    expect(dead_code, reason = "this build runs no external programs")
)]

pub mod cancellation;
pub mod clock;
pub mod deployment;
pub mod descriptions;
pub mod encoding;
pub mod output_files;
pub mod packets;
#[cfg(all(unix, feature = "programs"))]
pub mod process;
pub mod recording;
pub mod report;
pub mod test_mode;
pub mod traffic;
