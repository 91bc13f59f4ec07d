//! A pool of scoped threads that runs tasks in parallel, and delivers their results in the order of the tasks.
//!
//! So what is delivered does not depend on the number of threads. If no thread can be spawned, the calling thread does the work.

use std::collections::BTreeMap;
use std::iter::Fuse;
use std::ops::ControlFlow;
use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::Builder;

use rumormill_node::internal::with_shown_labels;

/// Maximum number of tasks that workers may run ahead of the oldest undelivered one. This bounds the reorder buffer.
const MAX_TASKS_AHEAD: u64 = 4_096;

/// Runs the tasks on one thread for each of `workers`, and passes the results in order to `deliver`, on the calling thread.
///
/// A worker is the state that a thread keeps between tasks, or `()`. A single worker or task needs no thread. If `run` returns `None`, no
/// further task starts, and only the results of earlier tasks are delivered. If `deliver` breaks, its value is returned.
///
/// # Panics
/// Panics if `run` panics, or if there is no worker.
pub fn run_in_order<I: Iterator + Send, W: Send, T: Send, B>(
    tasks: I,
    workers: &mut [W],
    run: impl Fn(&mut W, I::Item) -> Option<T> + Sync,
    mut deliver: impl FnMut(T) -> ControlFlow<B>,
) -> Option<B> {
    let thread_count = workers.len().min(tasks.size_hint().1.unwrap_or(usize::MAX));
    let progress = Progress { tasks: tasks.fuse(), taken: 0, delivered: 0, is_closed: false };
    let queue = TaskQueue { progress: Mutex::new(progress), changed: Condvar::new() };
    if thread_count > 1
        && let Some(flow) = run_on_threads(&queue, &mut workers[..thread_count], &run, &mut deliver)
    {
        return flow.break_value();
    }
    for task in &mut lock(&queue.progress).tasks {
        if let ControlFlow::Break(value) = deliver(run(&mut workers[0], task)?) {
            return Some(value);
        }
    }
    None
}

/// Runs the tasks of `queue` in parallel. Returns `None`, and takes no task, if no thread can be spawned.
fn run_on_threads<I: Iterator + Send, W: Send, T: Send, B>(
    queue: &TaskQueue<I>,
    workers: &mut [W],
    run: &(impl Fn(&mut W, I::Item) -> Option<T> + Sync),
    deliver: impl FnMut(T) -> ControlFlow<B>,
) -> Option<ControlFlow<B>> {
    let (sender, results) = sync_channel(4 * workers.len());
    std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for worker in workers {
            let sender = sender.clone();
            let work = move || {
                let _guard = CloseOnDrop(queue);
                while let Some((index, task)) = queue.pop()
                    && let Some(result) = run(worker, task)
                    && sender.send((index, result)).is_ok()
                {}
            };
            let Ok(thread) = Builder::new().spawn_scoped(scope, with_shown_labels(work)) else { break };
            threads.push(thread);
        }
        drop(sender);
        if threads.is_empty() {
            return None;
        }
        let flow = deliver_in_order(queue, results, deliver);
        for thread in threads {
            thread.join().unwrap_or_else(|panic| resume_unwind(panic));
        }
        Some(flow)
    })
}

/// Delivers results until the workers have ended or `deliver` breaks. Then it closes the queue and the channel, so no worker stays blocked.
fn deliver_in_order<I, T, B>(
    queue: &TaskQueue<I>,
    results: Receiver<(u64, T)>,
    mut deliver: impl FnMut(T) -> ControlFlow<B>,
) -> ControlFlow<B> {
    let _guard = CloseOnDrop(queue);
    let mut waiting = BTreeMap::new();
    let mut delivered = 0;
    for (index, result) in results {
        waiting.insert(index, result);
        while let Some(result) = waiting.remove(&delivered) {
            deliver(result)?;
            delivered += 1;
            lock(&queue.progress).delivered = delivered;
            queue.changed.notify_all();
        }
    }
    ControlFlow::Continue(())
}

struct TaskQueue<I> {
    progress: Mutex<Progress<I>>,
    changed: Condvar,
}

struct Progress<I> {
    tasks: Fuse<I>,
    /// Number of tasks that workers have taken.
    taken: u64,
    /// Number of results that have been delivered.
    delivered: u64,
    is_closed: bool,
}

impl<I: Iterator> TaskQueue<I> {
    /// Returns the next task with its index. Blocks while it is [`MAX_TASKS_AHEAD`] ahead of the oldest undelivered one.
    fn pop(&self) -> Option<(u64, I::Item)> {
        let mut progress = lock(&self.progress);
        while !progress.is_closed && progress.taken - progress.delivered >= MAX_TASKS_AHEAD {
            progress = self.changed.wait(progress).unwrap_or_else(PoisonError::into_inner);
        }
        if progress.is_closed {
            return None;
        }
        let task = progress.tasks.next()?;
        progress.taken += 1;
        Some((progress.taken - 1, task))
    }
}

/// A guard that closes the queue, also while a thread panics. Workers still finish the tasks that they have taken.
struct CloseOnDrop<'a, I>(&'a TaskQueue<I>);

impl<I> Drop for CloseOnDrop<'_, I> {
    fn drop(&mut self) {
        lock(&self.0.progress).is_closed = true;
        self.0.changed.notify_all();
    }
}

/// Locks a mutex, even if a thread has panicked while it held the lock.
pub fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the number of available cores, or 1 if it is unknown.
pub fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_results_before_a_cancelled_task_are_delivered() {
        for worker_count in [1, 3] {
            let mut delivered = Vec::new();
            let run = |_: &mut (), task: u64| (task != 5).then_some(task);
            run_in_order(0.., &mut vec![(); worker_count], run, |task| {
                delivered.push(task);
                ControlFlow::<()>::Continue(())
            });
            assert_eq!(delivered, [0, 1, 2, 3, 4]);
        }
    }

    #[test]
    #[should_panic(expected = "task 5 fails")]
    fn the_panic_of_a_task_reaches_the_caller() {
        let run = |_: &mut (), task: u64| {
            assert!(task != 5, "task 5 fails");
            Some(())
        };
        run_in_order(0.., &mut [(); 3], run, ControlFlow::<()>::Continue);
    }
}
