//! Divides the dropping of a node and its tasks into steps for a [cleaner](super::cleanup).

use std::any::type_name_of_val;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Mutex;

use rumormill_node::node::file_support::{Root, enter};
use tokio::runtime::Handle;

use super::{CleanupStep, Simulated, defer_cleanup};
use crate::lock;

/// Maximum number of cleaners that one type of async node may cost. Further nodes of that type are leaked,
/// because Rust prints a line for each abort.
const MAX_LOST_CLEANERS: u32 = 20;

/// The number of cleaners that were left behind, by the type of the node.
static LOST_CLEANERS: Mutex<BTreeMap<&str, u32>> = Mutex::new(BTreeMap::new());

thread_local! {
    /// The type of the async node that this cleaner is dropping.
    static DROPPED_TYPE: Cell<Option<&'static str>> = const { Cell::new(None) };
}

impl Simulated {
    /// Ends an async node. Its destructors run after the run: first its own, then those of its methods from
    /// the oldest on, and then those of the other tasks.
    pub(crate) fn crash(self, node: impl Sized + 'static) {
        let Simulated { permits, tokio, tasks, .. } = self;
        let node_type = type_name_of_val(&node);
        if lock(&LOST_CLEANERS).get(node_type) >= Some(&MAX_LOST_CLEANERS) {
            return std::mem::forget((node, tasks, tokio));
        }

        let runtime = tokio.handle();
        let mut steps = vec![to_drop_step(runtime, permits), to_drop_step(runtime, node)];
        steps.extend(tasks.into_futures().map(|future| to_drop_step(runtime, future)));
        steps.push(Box::new(|| drop(tokio)));
        defer_cleanup(steps.into_iter().map(|step| guard_step(step, node_type)).collect());
    }

    /// Returns the steps that drop a host. It begins with the spawned tasks, because a destructor may join a
    /// thread whose channel those keep open.
    pub(crate) fn into_cleanup_steps(self, state: impl Sized + 'static) -> Vec<CleanupStep> {
        let Simulated { permits, tokio, tasks, .. } = self;
        let runtime = tokio.handle().clone();

        // A host ends its threads itself, and a closure there may never return.
        let mut steps = vec![to_drop_step(&runtime, permits), Box::new(|| tokio.shutdown_background())];
        steps.extend(tasks.into_futures().rev().map(|future| to_drop_step(&runtime, future)));
        steps.push(to_drop_step(&runtime, state));
        steps
    }
}

/// Returns a step that drops a value whose destructor may use tokio.
fn to_drop_step(runtime: &Handle, value: impl Sized + 'static) -> CleanupStep {
    let runtime = runtime.clone();
    Box::new(move || {
        let _context = runtime.enter();
        drop(value);
    })
}

/// Gives a step the files of the async node that is ending, and keeps it from aborting the process.
/// A host needs neither: it has its own disk, and sees the call of `abort`.
fn guard_step(step: CleanupStep, node_type: &'static str) -> CleanupStep {
    let root = Root::current();
    Box::new(move || {
        #[cfg(unix)]
        super::aborts::stop_aborting_cleaners();

        let _files = root.as_ref().map(enter);
        DROPPED_TYPE.set(Some(node_type));
        super::ignore_panic(step);
        DROPPED_TYPE.set(None);
    })
}

/// Notes that the calling cleaner is about to be left behind.
#[cfg(unix)]
pub(super) fn count_lost_cleaner() {
    if let Some(node_type) = DROPPED_TYPE.get() {
        *lock(&LOST_CLEANERS).entry(node_type).or_default() += 1;
    }
}
