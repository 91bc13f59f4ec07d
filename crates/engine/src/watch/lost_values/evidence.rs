//! How sure an observer is that a node has a value, if the node emits no event about it.

/// The evidence that a node has a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The value was delivered to the node.
    Sent,
    /// A read of the node returned the value.
    Shown,
}
