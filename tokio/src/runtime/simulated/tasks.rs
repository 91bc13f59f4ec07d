//! The tasks that have not ended: where each was spawned, and when it was polled last.
//!
//! tokio does not tell what a task waits for, so an idle task looks like one that is stuck.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::panic::Location;
use std::path::{Path, PathBuf};

use rumormill_node::base::rounded::format_time;
use rumormill_node::hash::BuildWordHasher;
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

struct Task {
    origin: Origin,
    polled_at: Time,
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
    /// Calls `poll`, during which [`note_activity`] and [`note_end`] change this table.
    pub(super) fn record<T>(&mut self, poll: impl FnOnce() -> T) -> T {
        CURRENT.set(std::mem::take(self));
        let result = poll();
        *self = CURRENT.take();
        result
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

/// Notes that a task is spawned or polled now. It keeps its first origin.
pub(super) fn note_activity(id: Id, origin: Origin) {
    CURRENT.with_borrow_mut(|Tasks { now, by_id }| {
        by_id.entry(id).or_insert(Task { origin, polled_at: *now }).polled_at = *now;
    });
}

/// Forgets a task. That may happen while the thread ends.
pub(super) fn note_end(id: Id) {
    _ = CURRENT.try_with(|tasks| tasks.borrow_mut().by_id.remove(&id));
}
