//! Scoped worker threads that all run the same closure.
//!
//! The calling thread is one of the workers, so the work gets done even if no thread can be spawned.

use std::thread::Builder;

/// Runs `work` once for each item of `items`, each on its own thread, and returns the results. The calling thread takes the first item.
///
/// If a thread cannot be created, the remaining items are skipped. So `work` should take its tasks from a shared queue, instead of relying on its
/// item.
///
/// # Panics
/// Panics if `work` panics.
pub fn run_scoped<H: Send, T: Send>(
    items: impl IntoIterator<Item = H>,
    work: impl Fn(H) -> T + Sync,
) -> Vec<T> {
    let mut items = items.into_iter();
    let Some(first_item) = items.next() else { return Vec::new() };
    let work = &work;
    std::thread::scope(|scope| {
        let spawn = |item| Builder::new().spawn_scoped(scope, move || work(item)).ok();
        let handles: Vec<_> = items.map_while(spawn).collect();
        let first = work(first_item);
        let rest = handles.into_iter().map(|handle| handle.join().expect("a worker thread does not panic"));
        std::iter::once(first).chain(rest).collect()
    })
}

/// Returns the number of available cores, or 1 if it is unknown.
#[cfg(feature = "epidemic")]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}
