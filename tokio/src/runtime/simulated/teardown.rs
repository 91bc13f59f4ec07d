//! Drops the tasks of a crashed node in an order that follows from the seed.
//!
//! tokio's shutdown goes by the ids of the tasks, which come from a counter that all threads share. But it
//! drops aborted tasks in the order of its queue: first those that were ready, and then as they are aborted.

use std::sync::{Arc, Mutex};

use tokio::runtime::Builder;
use tokio::runtime::event_loop::LocalEventLoop;
use tokio::task::AbortHandle;

use super::AllocatorHooks;
use super::panics::ignore_panic;
use crate::lock;

/// The handles of a runtime's tasks, the oldest first. Some tasks may have finished. The list is `None` once
/// the tasks are being dropped.
pub(super) struct TaskHandles(Arc<Mutex<Option<Vec<AbortHandle>>>>);

impl TaskHandles {
    /// Collects a handle at each spawn, until the result is dropped.
    pub(super) fn collect(builder: &mut Builder, allocator: AllocatorHooks) -> TaskHandles {
        let handles = Arc::new(Mutex::new(Some(Vec::new())));
        let of_hook = Arc::downgrade(&handles);
        builder.on_task_spawn(move |task| {
            let Some(handles) = of_hook.upgrade() else { return };
            let handle = (allocator.find_new_task)();
            assert_eq!(handle.id(), task.id(), "the last aligned allocation is the new task");

            match &mut *lock(&handles) {
                Some(handles) => add_handle(handles, handle),
                None => handle.abort(),
            }
        });
        TaskHandles(handles)
    }

    /// Drops all tasks without polling any, the newest first, also those that their destructors or threads
    /// spawn.
    pub(super) fn drop_tasks(&self, tokio: &mut LocalEventLoop) {
        let handles = lock(&self.0).take().unwrap_or_default();
        ignore_panic(|| {
            _ = tokio.tick_with(usize::MAX, || handles.iter().rev().for_each(AbortHandle::abort))
        });
    }
}

/// Adds a handle, and forgets finished tasks before the list grows, which takes constant time on average.
fn add_handle(handles: &mut Vec<AbortHandle>, handle: AbortHandle) {
    if handles.len() == handles.capacity() {
        handles.retain(|handle| !handle.is_finished());
        handles.reserve(handles.len());
    }
    handles.push(handle);
}
