//! The scenarios that `rumormill-hosts` writes. Their users see neither keys nor commands, so reports must
//! name none.

use std::net::{IpAddr, Ipv4Addr};

use super::Scenario;
use crate::base::hash::stable_hash;

/// The name of their protocol.
pub const HOST_PROTOCOL: &str = "hosts";

/// The name of their workload.
pub const HOST_WORKLOAD: &str = "host-steps";

impl Scenario {
    pub(crate) fn is_of_hosts(&self) -> bool {
        self.workload.name == HOST_WORKLOAD
    }
}

/// Returns the folder for the failures of a test. It is not within `failures/`, because no command and no
/// other test can run them.
pub fn to_host_folder(test_name: &str) -> String {
    format!("host-failures/{test_name}")
}

/// Returns the address that a host of this name has, if there is one. As in DNS, case does not matter.
pub fn to_host_ip(name: &str) -> IpAddr {
    let name = name.trim_end_matches('.').to_ascii_lowercase();
    if name == "localhost" {
        return Ipv4Addr::LOCALHOST.into();
    }

    let [first, second, third, ..] = stable_hash(&name).to_be_bytes();
    Ipv4Addr::new(10, first, second, 1 + third % 254).into()
}
