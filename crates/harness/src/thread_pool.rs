//! A pool of scoped threads that runs tasks in parallel, and delivers their results in the order of the
//! tasks.
//!
//! So what is delivered does not depend on the number of threads.
//! If no thread can be spawned, the calling thread does the work.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::Builder;

use rumormill_node::base::id::labels::with_shown_labels;

/// Maximum number of tasks that workers may run ahead of the oldest undelivered one.
/// This bounds the reorder buffer.
const MAX_TASKS_AHEAD: u64 = 4_096;

/// Stack size of a thread that runs handlers, in bytes. It matches a typical main thread, so that a deep
/// recursion ends alike in every command.
pub const STACK_BYTES: usize = 8 << 20;

/// Runs the tasks on one thread for each of `workers`, and passes the results in order to `deliver`, on the
/// calling thread.
///
/// A worker is the state that a thread keeps between tasks, or `()`. A single worker or task needs no thread.
/// If `run` returns `None`, no further task starts, and only the results of earlier tasks are delivered. If
/// `deliver` breaks, its value is returned.
///
/// # Panics
/// Panics if `run` panics, or if there is no worker.
pub fn run_in_order<I: Iterator + Send, W: Send, T: Send, B>(
    mut tasks: I,
    workers: &mut [W],
    run: impl Fn(&mut W, I::Item) -> Option<T> + Sync,
    mut deliver: impl FnMut(T) -> ControlFlow<B>,
) -> Option<B> {
    let thread_count = workers.len().min(tasks.size_hint().1.unwrap_or(usize::MAX));
    let mut states = Vec::new();
    for worker in workers {
        states.push(Mutex::new(worker));
    }

    // Results wait for delivery in a ring buffer. The threads pass around only a result's slot, its index in
    // the ring, so that their code does not depend on `T`.
    let results: Mutex<Vec<Option<Box<T>>>> = Mutex::new(Vec::new());
    let run_into = &|slot: Slot, worker: usize, task| {
        let result = run(&mut lock(&states[worker]), task)?;
        lock(&results)[slot] = Some(Box::new(result));
        Some(slot)
    };

    // At most `MAX_TASKS_AHEAD` tasks are undelivered, so a slot is free again when its turn comes.
    let mut slots = (0..MAX_TASKS_AHEAD as Slot).cycle();
    let mut next_task = || {
        let task = tasks.next()?;
        let slot = slots.next()?;
        // The ring grows during its first round.
        if lock(&results).len() == slot {
            lock(&results).push(None);
        }
        Some(Box::new(move |worker| run_into(slot, worker, task)) as Task<'_>)
    };

    let mut break_value = None;
    run_tasks(&mut next_task, thread_count, &mut |slot| {
        let result = lock(&results)[slot].take().expect("a task has filled its slot");
        deliver(*result).map_break(|value| break_value = Some(value))
    });
    break_value
}

/// Does some work on a thread like those of [`run_in_order`], so that a single worker has the same stack as
/// one of many. If no thread can be spawned, the calling thread does it.
pub fn run_on_worker<T: Send>(work: impl Fn() -> T + Sync) -> T {
    std::thread::scope(|scope| match Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, &work) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
        Err(_) => work(),
    })
}

/// A task, which takes the index of its worker. With tasks in boxes and results in slots, the threads and
/// their channel are compiled once, instead of about 80 kB for each caller.
type Task<'a> = Box<dyn FnOnce(usize) -> Option<Slot> + 'a>;
/// The place of a result in a ring that has room for all undelivered tasks.
type Slot = usize;
type NextTask<'s, 'a> = &'s mut (dyn FnMut() -> Option<Task<'a>> + Send);
type Deliver<'a> = &'a mut dyn FnMut(Slot) -> ControlFlow<()>;

/// Runs the tasks, and delivers their slots in order, until a task has no result or `deliver` breaks.
/// Uses the calling thread if `thread_count` is at most 1, or if no thread can be spawned.
fn run_tasks(next_task: NextTask<'_, '_>, thread_count: usize, deliver: Deliver<'_>) {
    let progress = Progress { next_task, taken: 0, delivered: 0, is_closed: false };
    let queue = TaskQueue { progress: Mutex::new(progress), changed: Condvar::new() };
    if thread_count > 1 && run_on_threads(&queue, thread_count, deliver).is_some() {
        return;
    }

    // Run the tasks on the calling thread, as worker 0.
    let mut progress = lock(&queue.progress);
    while let Some(task) = (progress.next_task)() {
        let Some(slot) = task(0) else { return };
        if deliver(slot).is_break() {
            return;
        }
    }
}

/// Runs the tasks of `queue` in parallel. Returns `None`, and takes no task, if no thread can be spawned.
fn run_on_threads(
    queue: &TaskQueue<'_, '_>,
    thread_count: usize,
    deliver: Deliver<'_>,
) -> Option<ControlFlow<()>> {
    let (sender, results) = sync_channel(4 * thread_count);
    std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for worker in 0..thread_count {
            let sender = sender.clone();
            let work = with_shown_labels(move || run_worker(queue, worker, &sender));
            match Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work) {
                Ok(thread) => threads.push(thread),
                Err(_) => break,
            }
        }

        // The channel must close when the last worker ends.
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

/// Runs tasks until none is left, a task has no result, or the results are no longer received.
fn run_worker(queue: &TaskQueue<'_, '_>, worker: usize, results: &SyncSender<(u64, Slot)>) {
    let _guard = CloseOnDrop(queue);
    while let Some((index, task)) = queue.pop() {
        let Some(slot) = task(worker) else { return };
        if results.send((index, slot)).is_err() {
            return;
        }
    }
}

/// Delivers results until the workers have ended or `deliver` breaks.
/// Then it closes the queue and the channel, so no worker stays blocked.
fn deliver_in_order(
    queue: &TaskQueue<'_, '_>,
    results: Receiver<(u64, Slot)>,
    deliver: Deliver<'_>,
) -> ControlFlow<()> {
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

struct TaskQueue<'s, 'a> {
    progress: Mutex<Progress<'s, 'a>>,
    changed: Condvar,
}

struct Progress<'s, 'a> {
    next_task: NextTask<'s, 'a>,
    /// Number of tasks that workers have taken.
    taken: u64,
    /// Number of results that have been delivered.
    delivered: u64,
    is_closed: bool,
}

impl<'a> TaskQueue<'_, 'a> {
    /// Returns the next task with its index, or `None` if the queue is closed or has no more tasks.
    /// Blocks while [`MAX_TASKS_AHEAD`] tasks have been taken but not delivered.
    fn pop(&self) -> Option<(u64, Task<'a>)> {
        let mut progress = lock(&self.progress);
        while !progress.is_closed && progress.taken - progress.delivered >= MAX_TASKS_AHEAD {
            progress = self.changed.wait(progress).unwrap_or_else(PoisonError::into_inner);
        }

        if progress.is_closed {
            return None;
        }
        let Some(task) = (progress.next_task)() else {
            progress.is_closed = true;
            return None;
        };

        progress.taken += 1;
        Some((progress.taken - 1, task))
    }
}

/// A guard that closes the queue, also while a thread panics.
/// Workers still finish the tasks that they have taken.
struct CloseOnDrop<'q, 's, 'a>(&'q TaskQueue<'s, 'a>);

impl Drop for CloseOnDrop<'_, '_, '_> {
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
