//! What hosts call in place of `fs` if that feature is off. No node has files then, so these types are empty.

use std::task::{Poll, Waker};

use crate::base::id::NodeId;
use crate::node::Node;
use crate::node::data_folder::{DataError, DataFolder};
use crate::node::program_disks::DataLoss;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Settings {}

#[derive(Clone, Debug)]
pub enum Root {}

#[derive(Debug)]
pub enum Scope {}

#[derive(Debug)]
pub enum FileDisk {}

impl Root {
    pub fn current() -> Option<Root> {
        None
    }

    #[expect(clippy::extra_unused_type_parameters, reason = "it has the signature of the function in `fs`")]
    pub(crate) fn of_served<N: Node>(_: Option<&DataFolder>) -> Result<Option<Root>, DataError> {
        Ok(None)
    }
}

impl FileDisk {
    pub fn of_node<N: Node>(_: &N::Config, _: NodeId, _: u64) -> Option<FileDisk> {
        None
    }

    pub fn enter(&self) -> Scope {
        match *self {}
    }

    pub(crate) fn finish_calls(&mut self) -> bool {
        match *self {}
    }

    pub(crate) fn restart(&mut self, _: DataLoss) {
        match *self {}
    }
}

pub fn enter(root: &Root) -> Scope {
    match *root {}
}

pub fn count_calls() -> usize {
    0
}

pub fn wait_for_calls(_: &Waker) -> Poll<()> {
    Poll::Ready(())
}

pub fn has_disk_waiters() -> bool {
    false
}

pub fn wake_tasks() {}
