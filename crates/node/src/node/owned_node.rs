//! Owns a node and its files, and keeps its destructor from aborting a process that is already panicking.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::Node;
use super::file_support::{Root, Scope, enter, has_files};

/// A node whose destructor may panic after a handler has, for example on a poisoned lock.
pub(super) struct OwnedNode<N> {
    /// `None` only while it is dropped.
    node: Option<N>,
    files: Option<Root>,
}

impl<N: Node> OwnedNode<N> {
    /// Takes a node that has just started. If it has files, they are those of the calling thread.
    pub(super) fn new(node: N) -> OwnedNode<N> {
        let files = if const { has_files::<N>() } { Root::current() } else { None };
        OwnedNode { node: Some(node), files }
    }
}

impl<N> OwnedNode<N> {
    /// Returns the guard during which the node's code must run.
    pub(super) fn enter_files(&self) -> Option<Scope> {
        self.files.as_ref().map(enter)
    }
}

impl<N> Deref for OwnedNode<N> {
    type Target = N;

    fn deref(&self) -> &N {
        self.node.as_ref().expect("the node has not been dropped")
    }
}

impl<N> DerefMut for OwnedNode<N> {
    fn deref_mut(&mut self) -> &mut N {
        self.node.as_mut().expect("the node has not been dropped")
    }
}

impl<N: fmt::Debug> fmt::Debug for OwnedNode<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        N::fmt(self, f)
    }
}

impl<N> Drop for OwnedNode<N> {
    fn drop(&mut self) {
        let _files = self.enter_files();
        if std::thread::panicking() {
            _ = catch_unwind(AssertUnwindSafe(|| drop(self.node.take())));
        }
        self.node = None;
    }
}
