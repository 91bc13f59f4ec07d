//! What a host does around the closures of `spawn_blocking`, which run on a thread of their own.

use std::any::Any;
use std::cell::Cell;
use std::sync::atomic::Ordering;

use rumormill_ambient::internal::let_waits_end;
use rumormill_node::internal::begin_ambient;
use rumormill_node::internal::files::count_syncs;
use rumormill_tokio::internal::ClosureOwner;

use super::machine::Machine;
use crate::simulation::os::current::with_kernel;
use crate::simulation::os::kernel::Kernel;

thread_local! {
    /// The number of the host's syncs when the present closure began.
    static EARLIER_SYNCS: Cell<u64> = const { Cell::new(0) };
}

/// Gives the thread the clocks of the present handler and seeded random numbers, while the result lives.
pub(super) fn begin_closures() -> Box<dyn Any> {
    let_waits_end();
    EARLIER_SYNCS.set(count_syncs());
    let values = with_kernel(Kernel::draw_ambient_values);
    Box::new(values.map(|values| begin_ambient::<Machine>(|| values)))
}

/// Returns whether a closure has synced a file. A pass mentions that, unless the closure belongs to
/// `tokio::fs`, which shares no data.
pub(super) fn end_closure(owner: ClosureOwner) -> bool {
    let count = count_syncs();
    let has_synced = EARLIER_SYNCS.replace(count) < count;
    if has_synced && owner == ClosureOwner::Program {
        with_kernel(|kernel| kernel.session.has_synced_in_closure.store(true, Ordering::Relaxed));
    }
    has_synced
}
