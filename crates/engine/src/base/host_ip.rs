//! The addresses of simulated hosts, which the hosts and the captures of their packets share.

use core::net::{IpAddr, Ipv4Addr};

use super::hash::stable_hash;

/// Returns the address that a host of this name has, if there is one. As in DNS, case does not matter.
pub fn to_host_ip(name: &str) -> IpAddr {
    let name = name.trim_end_matches('.').to_ascii_lowercase();
    if name == "localhost" {
        return Ipv4Addr::LOCALHOST.into();
    }

    let [first, second, third, ..] = stable_hash(&name).to_be_bytes();
    Ipv4Addr::new(10, first, second, 1 + third % 254).into()
}
