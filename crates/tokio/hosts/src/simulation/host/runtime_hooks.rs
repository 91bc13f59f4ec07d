//! What the runtime of a host needs from its operating system: sockets and threads.

use std::sync::Arc;

use rumormill_tokio::host_runtime::SocketHooks;

use crate::simulation::os::current::{OutsideHost, report_busy_task, with_kernel};
use crate::simulation::os::kernel::Kernel;
use crate::simulation::os::threads::futexes::POOL_KEEP_ALIVE;
use crate::simulation::os::threads::lifecycle::announce_pool_thread;
use crate::simulation::os::threads::turns::{count_turns, run_threads};
use crate::simulation::session::refusal::{Refusal, list_callers};
use crate::simulation::session::stop::Stop;

/// Maximum number of events that tokio takes at a time. Its default would make each start slow.
const MAX_EVENTS: usize = 64;

pub(super) fn to_hooks(kernel: &Kernel) -> SocketHooks {
    let session = Arc::clone(&kernel.session);
    let host = kernel.host().name;
    let refuse_wake = move || {
        let _outside = OutsideHost::begin();
        session.stop.get_or_init(|| {
            // The worker of a runtime has only tokio on its stack, so the host's side may tell more.
            let callers = [list_callers(), session.sharing.handoffs.list_first_callers()].concat();
            Stop::Refusal { host, refusal: Refusal::OutsideWake, callers }
        });
    };

    SocketHooks {
        enable_io: |builder| _ = builder.enable_io().max_io_events_per_tick(MAX_EVENTS),
        has_events: Box::new(has_work),
        report_busy_task,
        inspect_panic,
        run_threads,
        count_turns,
        announce_thread: announce_pool_thread,
        thread_keep_alive: POOL_KEEP_ALIVE,
        note_closure: || _ = with_kernel(|kernel| kernel.threads.note_use_by_program()),
        refuse_wake: Box::new(refuse_wake),
    }
}

fn has_work() -> bool {
    with_kernel(|kernel| kernel.has_events() || kernel.threads.has_ready_thread()) == Some(true)
}

/// Refuses `block_in_place` while its callers are on the stack. This panic of tokio has only its text.
fn inspect_panic(text: &str) {
    if text.starts_with("cannot call `block_in_place`") {
        with_kernel(|kernel| kernel.refuse(Refusal::BlockInPlace));
    }
}
