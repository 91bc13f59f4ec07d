//! The tasks that have not ended: where each was spawned, when it was polled last, and its method.
//!
//! tokio does not tell what a task waits for, so an idle task looks like one that is stuck.

use std::cell::RefCell;
use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use rumormill_node::base::hash::BuildWordHasher;
use rumormill_node::base::rounded::format_time;
use rumormill_node::time::Time;
use tokio::task::Id;

thread_local! {
    /// The table of the runtime that is polling its tasks. A table that its hooks own would need a lock.
    static CURRENT: RefCell<Tasks> = RefCell::default();
}

/// What has spawned a task, the most telling first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    /// The task runs the node's method of this name.
    Method(&'static str),
    Spawn(&'static Location<'static>),
}

impl Origin {
    /// Cargo gives the files of the workspace relative paths, and all others absolute ones.
    fn is_in_dependency(self) -> bool {
        matches!(self, Origin::Spawn(place) if Path::new(place.file()).is_absolute())
    }

    /// Returns the words that follow "a task".
    fn describe(self) -> String {
        match self {
            Origin::Method(name) => format!("of `{name}`"),
            Origin::Spawn(place) => {
                format!("spawned at {}:{}", shorten(place.file()).display(), place.line())
            }
        }
    }
}

/// Returns a path from the folder of its package on, such as `h2-0.4.12/src/client.rs`.
fn shorten(file: &str) -> PathBuf {
    let parts: Vec<_> = Path::new(file).iter().collect();
    let source_folder = parts.iter().rposition(|part| *part == "src").unwrap_or(0);
    parts[source_folder.saturating_sub(1)..].iter().collect()
}

/// The future of one of the node's methods. `None` once it has returned.
///
/// Its task shares it with the table, so that it is dropped in a step of its own, and in a fixed order.
pub(super) struct Method(RefCell<Option<Pin<Box<dyn Future<Output = ()>>>>>);

impl Method {
    pub(super) fn new(future: Pin<Box<dyn Future<Output = ()>>>) -> Method {
        Method(RefCell::new(Some(future)))
    }

    pub(super) fn poll(&self, cx: &mut Context<'_>) -> Poll<()> {
        if let Some(future) = &mut *self.0.borrow_mut() {
            ready!(future.as_mut().poll(cx));
        }
        drop(self.0.take());
        Poll::Ready(())
    }

    fn is_unfinished(&self) -> bool {
        self.0.borrow().is_some()
    }
}

struct Task {
    origin: Origin,
    polled_at: Time,
    /// `None` if the program has spawned the task itself.
    method: Option<Rc<Method>>,
}

/// The tasks that have one origin.
struct Group {
    count: usize,
    since: Time,
}

/// The tasks of one runtime.
#[derive(Default)]
pub(super) struct Tasks {
    /// The time of the run, as reports show it.
    pub(super) now: Time,
    by_id: HashMap<Id, Task, BuildWordHasher>,
}

impl Tasks {
    /// Calls `poll`, during which the functions below change this table. Returns its result or its panic.
    pub(super) fn record<T>(&mut self, poll: impl FnOnce() -> T) -> std::thread::Result<T> {
        CURRENT.set(std::mem::take(self));
        let result = catch_unwind(AssertUnwindSafe(poll));
        *self = CURRENT.take();
        result
    }

    /// Returns the futures of the methods that have not returned, the oldest first.
    pub(super) fn into_futures(self) -> impl DoubleEndedIterator<Item = Pin<Box<dyn Future<Output = ()>>>> {
        let futures = self.by_id.into_iter().filter_map(|(id, task)| Some((id, task.method?.0.take()?)));
        futures.collect::<BTreeMap<_, _>>().into_values()
    }

    /// Returns a clause for each origin: first the node's methods, then its own code, then dependencies.
    /// Within each of these, the longest wait comes first.
    pub(super) fn describe(&self) -> Vec<String> {
        let mut groups = BTreeMap::new();
        for task in self.by_id.values() {
            let group = groups.entry(task.origin).or_insert(Group { count: 0, since: task.polled_at });
            group.count += 1;
            group.since = group.since.min(task.polled_at);
        }

        let mut groups: Vec<_> = groups.into_iter().collect();
        groups.sort_by_key(|(origin, group)| {
            (matches!(origin, Origin::Spawn(_)), origin.is_in_dependency(), group.since)
        });

        let mut clauses = Vec::new();
        for (origin, Group { count, since }) in groups {
            let origin = origin.describe();
            let since = format_time(since);
            clauses.push(match count {
                1 => format!("a task {origin}, since {since}"),
                _ => format!("{count} tasks {origin}, the first since {since}"),
            });
        }
        clauses
    }
}

/// Notes that the task of the method with this name is spawned now.
pub(super) fn note_method(id: Id, name: &'static str, method: Rc<Method>) {
    CURRENT.with_borrow_mut(|Tasks { now, by_id }| {
        by_id.insert(id, Task { origin: Origin::Method(name), polled_at: *now, method: Some(method) });
    });
}

/// Notes that a task is polled now.
pub(super) fn note_poll(id: Id, spawned_at: &'static Location<'static>) {
    CURRENT.with_borrow_mut(|Tasks { now, by_id }| {
        let task = Task { origin: Origin::Spawn(spawned_at), polled_at: *now, method: None };
        by_id.entry(id).or_insert(task).polled_at = *now;
    });
}

/// Forgets a task, unless its method is unfinished. That may happen while the thread ends.
pub(super) fn note_end(id: Id) {
    _ = CURRENT.try_with(|tasks| {
        if let Entry::Occupied(task) = tasks.borrow_mut().by_id.entry(id)
            && !task.get().method.as_deref().is_some_and(Method::is_unfinished)
        {
            task.remove();
        }
    });
}
