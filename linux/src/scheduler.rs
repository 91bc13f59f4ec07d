//! The threads of a node.

pub(crate) mod forecast;
pub(crate) mod futex;
pub(crate) mod polling;
pub(crate) mod queues;
pub(crate) mod watches;
