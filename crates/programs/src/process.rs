//! Runs programs in any language as the nodes of a cluster. Unix only.
//!
//! There are two engines: `real_time` lets processes run freely, and `virtual_time` steps them in the
//! simulator, also as `servers` with client programs. The other modules are what both need: the protocol of
//! nodes, their processes, and the judges.

#![cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    expect(dead_code, reason = "some items serve only `servers` and `virtual_time::traced`")
)]

use rumormill_harness::thread_pool::lock;

use crate::clock::now as read_clock;

mod erased_workload;
mod external_node;
mod failures;
pub mod forwarding;
mod guard;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod history_lines;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod http_client;
pub mod inspection;
mod java;
mod line;
mod open_file_limit;
mod open_requests;
mod process_handle;
mod process_tree;
mod program;
mod real_time;
pub mod scripts;
mod semaphore;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod servers;
pub mod sized_values;
mod startup;
mod stderr;
pub mod system;
mod variables;
pub mod violations;
mod virtual_time;

pub use erased_workload::{ErasedWorkload, erase_workload, with_stories};
pub use external_node::{Body, ExternalNode};
#[cfg(target_os = "linux")]
pub use guard::{command_of_process, guard, stop_then_exec};
pub use open_file_limit::{max_parallel_runs, set_open_file_limit};
pub use program::{Guard, Logs, Program, Wire};
pub use real_time::{FullRun, run_in_full};
pub use real_time::{Observed, RealTimeResult, run};
pub use rumormill_engine::sim::size_and_absent;
pub use rumormill_linux::{DiskOptions, PrivatePaths, STOP_COUNTS};
pub use variables::ChosenVariables;
pub use violations::{ViolationKind, is_caused_by_slowness, is_spin, is_start_failure};
pub use virtual_time::StartError;
pub use virtual_time::masking::{MaskedObserver, mask_log};
pub use virtual_time::secrets::Secrets;
pub use virtual_time::{ProgramPool, UnsupportedProgram};
