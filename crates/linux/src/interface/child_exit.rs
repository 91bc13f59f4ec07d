//! The end of a process that a node has started.

use std::process::ExitStatus;

/// Maximum number of different ends that are kept for a step or a run.
const MAX_CHILD_EXITS: usize = 16;

/// How a child process has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChildExit {
    /// The name of its program.
    pub name: String,
    pub status: ExitStatus,
}

impl ChildExit {
    /// Returns whether this end is to be added to a list, and makes room for it. A list has different
    /// failures, and the last success: of the children that succeed, the last is the likeliest to be a
    /// server.
    pub fn make_room_in<T>(&self, list: &mut Vec<T>, exit_of: impl Fn(&T) -> &ChildExit) -> bool {
        list.retain(|entry| !(self.status.success() && exit_of(entry).status.success()));
        list.len() < MAX_CHILD_EXITS && list.iter().all(|entry| exit_of(entry) != self)
    }
}
