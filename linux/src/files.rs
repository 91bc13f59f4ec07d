//! The files of a node.

pub(crate) mod disks;
pub(crate) mod host;
