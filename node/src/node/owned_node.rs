//! Keeps the destructor of a node from aborting a process that is already panicking.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A node whose destructor may panic after a handler has, for example on a poisoned lock.
/// It holds `None` only while it is dropped.
pub(super) struct OwnedNode<N>(Option<N>);

impl<N> OwnedNode<N> {
    pub(super) fn new(node: N) -> OwnedNode<N> {
        OwnedNode(Some(node))
    }
}

impl<N> Deref for OwnedNode<N> {
    type Target = N;

    fn deref(&self) -> &N {
        self.0.as_ref().expect("the node has not been dropped")
    }
}

impl<N> DerefMut for OwnedNode<N> {
    fn deref_mut(&mut self) -> &mut N {
        self.0.as_mut().expect("the node has not been dropped")
    }
}

impl<N: fmt::Debug> fmt::Debug for OwnedNode<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        N::fmt(self, f)
    }
}

impl<N> Drop for OwnedNode<N> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            _ = catch_unwind(AssertUnwindSafe(|| drop(self.0.take())));
        }
    }
}
