//! What a process learns about itself and its machine, and which other processes it sees.
//! Nothing here depends on the real machine, or on the seed.

use std::net::{IpAddr, Ipv4Addr};

use libc::pid_t;

/// Number of cores of each host. Code that leaves one core free still gets a worker.
pub(crate) const CORE_COUNT: usize = 2;

/// The parent of each process, and the only other process of its host.
pub(crate) const INIT_ID: pid_t = 1;

/// The id of the first process of a run. Those of Linux end at 2²², so a call that bypasses us finds no real
/// process.
const FIRST_PROCESS_ID: pid_t = 5_000_000;

#[derive(Clone, Copy)]
pub(crate) struct Identity {
    pub(crate) process_id: pid_t,
    pub(crate) ip: Ipv4Addr,
}

impl Identity {
    /// `earlier_count` is the number of processes that all hosts of the run have started before this one.
    pub(crate) fn new(ip: IpAddr, earlier_count: u32) -> Identity {
        let IpAddr::V4(ip) = ip else { unreachable!("the address of a host is one of IPv4") };
        Identity { process_id: FIRST_PROCESS_ID.saturating_add_unsigned(earlier_count), ip }
    }

    /// Returns the process of the host that an argument of a call names, in which 0 is the caller.
    pub(crate) fn find_process(self, id: pid_t) -> Option<pid_t> {
        [self.process_id, INIT_ID].into_iter().find(|known| id == 0 || id == *known)
    }
}
