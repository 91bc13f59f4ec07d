//! The ids of a node's threads and processes.
//! The program sees only virtual ids, which are the same in every run; the kernel sees only real ones.
//!
//! Process groups and sessions have the id of their first process, as in Linux.
//! This module does not know which calls carry ids.

use rumormill_node::base::hash::IndexMap;
use rustix::process::{Pid, getpgid};

use crate::Incarnation;
use crate::system::proc::read_proc;

/// The id of the first process of n0.
/// Programs rely on how it continues: the low 10 bits count the restarts of a node.
const FIRST_ROOT_ID: i32 = 1 << 23;

/// Number of ids that the first process of a node has in turn, one for each start.
const ROOT_IDS_PER_NODE: u32 = 1 << 10;

/// The first id of the other threads and processes of n0. It exceeds the id of every first process.
const FIRST_ID: i32 = 12_000_000;

/// The parent of a node's first process, and the leader of its session.
pub(crate) const LAUNCHER: i32 = 4_999_999;

/// The parent of a process whose parent has ended.
pub(crate) const INIT: i32 = 1;

/// An id that no process has.
/// The kernel gets it in place of an unknown id, and answers with the error that fits the call.
///
/// It is the lowest virtual id, and exceeds every real id (PID_MAX_LIMIT is 2^22), so a virtual id never
/// names a process of the machine.
pub(crate) const NO_SUCH_ID: i32 = LAUNCHER - 1;

/// Number of ids of a node, after which they are used again.
/// It is prime, so that the low digits and bits differ between nodes, too.
const IDS_PER_NODE: i32 = 100_003;

/// Number of nodes with ids of their own.
/// It keeps ids below 2^28, because the id of a CPU clock contains one.
const NODE_RANGES: u32 = 2_500;

/// Distance between the first ids of two starts of a node.
const IDS_PER_START: u64 = 1_009;

/// The translation between real and virtual ids.
#[derive(Clone, Debug)]
pub(crate) struct Ids {
    range_start: i32,
    /// Position of the next id in the node's range.
    next_offset: i32,
    /// Includes processes that have ended: their parents learn of them later, and their groups may live on.
    real_by_virtual: IndexMap<i32, i32>,
    virtual_by_real: IndexMap<i32, i32>,
    /// The process of each thread that has not ended, by real ids.
    process_by_thread: IndexMap<i32, i32>,
    /// Real id of the node's first process.
    root: i32,
}

impl Ids {
    /// Creates the ids of a node whose first process has the real id `root`. They do not depend on the seed.
    pub(crate) fn new(incarnation: Incarnation, root: i32) -> Ids {
        let mut ids = Ids {
            range_start: FIRST_ID + (incarnation.node.0 % NODE_RANGES) as i32 * IDS_PER_NODE,
            next_offset: (u64::from(incarnation.restart_count) * IDS_PER_START % IDS_PER_NODE as u64) as i32,
            real_by_virtual: IndexMap::default(),
            virtual_by_real: IndexMap::default(),
            process_by_thread: IndexMap::default(),
            root,
        };

        let offset = incarnation.node.0 % NODE_RANGES * ROOT_IDS_PER_NODE
            + incarnation.restart_count % ROOT_IDS_PER_NODE;
        ids.insert(FIRST_ROOT_ID + offset as i32, root, root);
        ids
    }

    /// Gives a new thread of `process` the next free id, and returns that id.
    /// A new process is its own main thread.
    pub(crate) fn add(&mut self, thread: i32, process: i32) -> i32 {
        self.forget(thread);
        let id = loop {
            let id = self.range_start + self.next_offset;
            self.next_offset = (self.next_offset + 1) % IDS_PER_NODE;
            match self.real_by_virtual.get(&id).copied() {
                Some(real) if self.process_by_thread.contains_key(&real) => continue,
                Some(real) => self.forget(real),
                None => {}
            }

            break id;
        };

        self.insert(id, thread, process);
        id
    }

    fn insert(&mut self, id: i32, thread: i32, process: i32) {
        self.real_by_virtual.insert(id, thread);
        self.virtual_by_real.insert(thread, id);
        self.process_by_thread.insert(thread, process);
    }

    /// Forgets a thread other than a main thread, which has ended.
    pub(crate) fn forget(&mut self, thread: i32) {
        self.process_by_thread.swap_remove(&thread);
        if let Some(id) = self.virtual_by_real.swap_remove(&thread) {
            self.real_by_virtual.swap_remove(&id);
        }
    }

    /// Forgets all threads of a process but its main thread.
    pub(crate) fn forget_other_threads(&mut self, process: i32) {
        for thread in self.threads_of(process).into_iter().filter(|thread| *thread != process) {
            self.forget(thread);
        }
    }

    /// Records that a process without other threads has ended.
    pub(crate) fn end_process(&mut self, process: i32) {
        self.process_by_thread.swap_remove(&process);
    }

    /// Returns the real ids of the threads of a process.
    pub(crate) fn threads_of(&self, process: i32) -> Vec<i32> {
        self.process_by_thread
            .keys()
            .copied()
            .filter(|thread| self.process_by_thread[thread] == process)
            .collect()
    }

    /// Returns the real id of the process of a thread that has not ended.
    pub(crate) fn process_of(&self, thread: i32) -> Option<i32> {
        self.process_by_thread.get(&thread).copied()
    }

    /// Returns the real id of a thread or process, or [`NO_SUCH_ID`].
    /// The kernel may reuse the id of a process once that is reaped.
    pub(crate) fn to_real(&self, id: i32) -> i32 {
        self.real_by_virtual.get(&id).copied().filter(|real| self.exists(*real)).unwrap_or(NO_SUCH_ID)
    }

    /// Returns the real id of a process group in which the node has a process, or [`NO_SUCH_ID`].
    pub(crate) fn to_real_group(&self, id: i32) -> i32 {
        let Some(&group) = self.real_by_virtual.get(&id) else { return NO_SUCH_ID };
        let is_member = |real: &i32| group_of(*real) == Some(group) && self.exists(*real);
        let has_member = self.process_by_thread.values().chain(self.virtual_by_real.keys()).any(is_member);
        if has_member { group } else { NO_SUCH_ID }
    }

    /// Returns whether a real id names a thread of the node, or a process of the node that its parent has yet
    /// to reap.
    pub(crate) fn exists(&self, real: i32) -> bool {
        let is_child = || parent_of(real).is_some_and(|parent| self.process_by_thread.contains_key(&parent));
        self.process_by_thread.contains_key(&real) || (self.virtual_by_real.contains_key(&real) && is_child())
    }

    /// Returns the virtual id for an id from the kernel.
    /// It is 0 for a process outside the node, as in a pid namespace.
    ///
    /// A negative id names a group.
    /// An id that is virtual already stays: the kernel passes some on unchecked, as from sigqueue(3).
    pub(crate) fn to_virtual(&self, real: i32) -> i32 {
        match real {
            -1 | 0 | NO_SUCH_ID.. => real,
            ..0 => -self.to_virtual(real.saturating_neg()),
            _ => self.virtual_by_real.get(&real).copied().unwrap_or(0),
        }
    }

    /// Returns the virtual id of the parent of `process`, given the parent's real id.
    pub(crate) fn to_virtual_parent(&self, process: i32, parent: i32) -> i32 {
        match self.process_by_thread.contains_key(&parent) {
            true => self.to_virtual(parent),
            false if process == self.root => LAUNCHER,
            false => INIT,
        }
    }

    pub(crate) fn to_virtual_session(&self, session: i32) -> i32 {
        self.virtual_by_real.get(&session).copied().unwrap_or(LAUNCHER)
    }
}

/// Returns the real id of the group of a process.
pub(crate) fn group_of(process: i32) -> Option<i32> {
    Some(getpgid(Some(Pid::from_raw(process)?)).ok()?.as_raw_nonzero().get())
}

/// Returns the real id of the parent of a process.
pub(crate) fn parent_of(process: i32) -> Option<i32> {
    // The format is `pid (name) state ppid ...`. The name may contain any character.
    read_proc(&format!("{process}/stat")).rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use rumormill_node::base::id::NodeId;

    use super::*;

    fn ids(node: u32, restart_count: u32) -> Ids {
        Ids::new(Incarnation { seed: 7, restart_count, ..Incarnation::first(NodeId(node)) }, 100)
    }

    #[test]
    fn nodes_and_their_starts_have_different_ids() {
        let first_ids = [ids(0, 0), ids(0, 1), ids(1, 0)].map(|ids| ids.to_virtual(100));
        assert_eq!(first_ids, [8_388_608, 8_388_609, 8_389_632]);
        let second_ids = [ids(0, 0), ids(0, 1), ids(1, 0)].map(|mut ids| ids.add(101, 100));
        assert_eq!(second_ids, [12_000_000, 12_001_009, 12_100_003]);
    }

    #[test]
    fn ids_are_used_again_unless_their_thread_lives() {
        let mut ids = ids(0, 0);
        ids.add(103, 100);
        for _ in 1..IDS_PER_NODE {
            ids.add(101, 100);
            ids.forget(101);
        }
        assert_eq!(ids.add(102, 100), FIRST_ID + 1);
        assert_eq!([FIRST_ID, FIRST_ID + 1, FIRST_ID + 2].map(|id| ids.to_real(id)), [103, 102, NO_SUCH_ID]);
    }

    #[test]
    fn the_real_id_of_an_ended_process_is_not_given_to_the_kernel() {
        let mut ids = ids(0, 0);
        let stranger = std::process::id() as i32;
        ids.end_process(100);
        let id = ids.add(stranger, stranger);
        ids.end_process(stranger);
        assert_eq!((ids.to_real(id), ids.to_real_group(id)), (NO_SUCH_ID, NO_SUCH_ID));
        assert_eq!(ids.to_real(stranger), NO_SUCH_ID);
    }
}
