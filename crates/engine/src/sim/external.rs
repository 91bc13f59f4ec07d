//! Hooks for nodes that are external programs: their kernels, their disks, and the hosts of their clients.
//!
//! For a node in Rust they only pass on the time of the next operation of its clients.
//! This module knows no process and no system call.

use crate::node::Node;
use crate::node::client_hosts::ClientHosts;
use crate::node::kernel::Kernel;
use crate::node::program_disks::ProgramDisks;

mod client_hosts;
mod kernel;

/// What external programs have besides the handlers of a node. Nodes in Rust have `()`.
pub trait Programs<N: Node>: 'static {
    /// Whether there are programs. The code for kernels, stalls and the hosts of clients is compiled only
    /// then.
    const EXIST: bool;

    /// Returns what acts for a node while it is killed. Only programs with sockets have a kernel.
    fn kernel(_config: &N::Config) -> Option<Kernel<N>> {
        None
    }

    /// Returns the disks that hold files in place of the durable state.
    fn disks(_config: &N::Config) -> Option<&dyn ProgramDisks> {
        None
    }

    /// Returns what takes the requests of clients in place of the nodes. Only servers have such hosts.
    fn client_hosts(_config: &N::Config) -> Option<&dyn ClientHosts<N>> {
        None
    }
}

impl<N: Node> Programs<N> for () {
    const EXIST: bool = false;
}
