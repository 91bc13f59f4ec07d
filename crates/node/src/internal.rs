//! What the simulator, the tracer and `rumormill-tokio` need from this crate, but do not re-export.
//! Nothing here is promised to users.

pub use crate::base::id::labels::{NodeLabels, label_of, with_shown_labels};
pub use crate::node::adapters::{
    AbortContext, AbortFacts, BlockingThread, BlockingWait, DEAD_STREAM_NOTE, DEFERRED_CLEANUP,
    DROPPED_CALL_NOTE, DeferredCleanup, DetachedContext, HostKind, OWN_PATHS, PanicSite, SLOW_TASKS,
    Starting, UNTIL_WOKEN, is_note_of_own_path, without_starting_nodes,
};
pub use crate::node::ambient::{AmbientKind, AmbientScope, ambient_values_at, begin_ambient, begin_handler};
pub use crate::node::durability::read_back;
pub use crate::node::exits::{ExitHandler, find_exit_handler, set_exit_handler};
use crate::node::file_operation::FileOperation;
pub use crate::node::invariants::checks::{
    check_changes, check_eventually, find_unfinished_invariant, note_outage, view_of,
};
pub use crate::node::invariants::history::{Exposure, StateLoss};
pub use crate::node::invariants::{ChangedNodes, HostedNodes};
use crate::node::kernel::ThreadStall;
pub use crate::node::library::wrappers::has_opaque_parts;
use crate::node::log::LogQueue;
pub use crate::node::log_files::is_log_file;
pub use crate::node::machine_settings::{DiskModel, LookupError, ResetMoment};
pub use crate::node::missing_durable::{describe_missing_durable, detect_missing_durable};
pub use crate::node::panic_hook::PanicFilter;
pub use crate::node::rare_paths::{RarePathChances, RarePathSwitch, RarePathUse, with_rare_paths};
pub use crate::node::roles::layout::{
    HostFaults, RoleLayout, find_host_faults, find_role_disk, list_diskless_nodes, list_nodes_of_role,
    show_to_handlers, to_host_layout,
};
pub use crate::node::stdio::sleeper::offer_sleep;
#[cfg(feature = "fs")]
pub use crate::node::volume;
pub use crate::node::wall_clock::{note_wall_clock_read, peek_wall_clock, take_wall_clock_read};
pub use crate::node::wire::round_trip::{RESERVED_TYPES, mark_variant, number_variant};
use crate::node::{Context, Node, QueuedEffect};
pub use crate::node::{streams, tcp};
pub use crate::workload::convergence::random_data::with_key_count;

pub mod files {
    pub use crate::node::file_support::order::{OrderedEffects, offer_sync_timer, pin_calls};
    pub use crate::node::file_support::{
        FileDisk, PREVENTED, Root, Scope, count_calls, enter, has_disk_waiters, has_files, wait_for_calls,
        wake_tasks,
    };
    #[cfg(feature = "fs")]
    pub use crate::node::fs::{
        calls::{Call, CallNote, CallTiming},
        faults::{DiskFaults, FailingSyncs, LackOfSpace, postpones_power_loss},
        hosting::{
            EndedFiles, RunningSync, evict_pages, has_synced, is_over_limit, may_stop, note_after_calls,
            report_failed_read, report_short_write, stall, to_inode,
        },
    };
}

/// Returns the queue to which a handler's notes go, if they are read.
pub fn log_queue<N: Node>(ctx: &Context<'_, N>) -> Option<LogQueue> {
    ctx.outbox.notes.0.clone()
}

/// Tells the simulator that a thread of the handler's node begins to stall.
pub fn report_stall<N: Node>(ctx: &mut Context<'_, N>, stall: ThreadStall) {
    ctx.outbox.effects.push(QueuedEffect::Stall(Box::new(stall)));
}

/// Tells the observers and the nemesis what the handler's node has done to a file.
pub fn report_file_operation<N: Node>(ctx: &mut Context<'_, N>, operation: FileOperation) {
    ctx.outbox.effects.push(QueuedEffect::File(Box::new(operation)));
}
