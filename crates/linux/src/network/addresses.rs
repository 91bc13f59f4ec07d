//! The addresses of both families, as sockets keep them and as programs write them (ip(7), ipv6(7)).
//!
//! A node has IPv6 only on its loopback interface. A socket for IPv6 also speaks IPv4, through mapped
//! addresses such as `::ffff:10.0.1.1`. Only programs see that form: everywhere else such an address is one
//! of IPv4.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::libc;

use super::caller::fail;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub(super) enum Family {
    Ipv4 = libc::AF_INET,
    Ipv6 = libc::AF_INET6,
}

impl Family {
    pub(super) fn of(ip: IpAddr) -> Family {
        if ip.is_ipv4() { Family::Ipv4 } else { Family::Ipv6 }
    }

    /// Returns the address of a new socket.
    pub(super) fn unbound(self) -> SocketAddr {
        match self {
            Family::Ipv4 => (Ipv4Addr::UNSPECIFIED, 0).into(),
            Family::Ipv6 => (Ipv6Addr::UNSPECIFIED, 0).into(),
        }
    }

    pub(super) fn loopback(self) -> IpAddr {
        match self {
            Family::Ipv4 => Ipv4Addr::LOCALHOST.into(),
            Family::Ipv6 => Ipv6Addr::LOCALHOST.into(),
        }
    }

    /// Returns the bytes of an IP address as a socket of this family shows it.
    pub(super) fn encode_ip(self, ip: IpAddr) -> Vec<u8> {
        match (self, ip) {
            (Family::Ipv4, IpAddr::V4(ip)) => ip.octets().to_vec(),
            (Family::Ipv6, IpAddr::V4(ip)) => ip.to_ipv6_mapped().octets().to_vec(),
            (_, IpAddr::V6(ip)) => ip.octets().to_vec(),
        }
    }

    /// Returns a `struct sockaddr_in` or `struct sockaddr_in6`.
    pub(super) fn encode(self, address: SocketAddr) -> Vec<u8> {
        let head = [(self as u16).to_le_bytes(), address.port().to_be_bytes()].concat();
        let ip = self.encode_ip(address.ip());
        match self {
            Family::Ipv4 => [head, ip, vec![0; 8]].concat(),
            Family::Ipv6 => [head, vec![0; 4], ip, vec![0; 4]].concat(),
        }
    }

    /// Reads such a structure. Returns `None` for the family AF_UNSPEC.
    pub(super) fn decode(self, bytes: &[u8]) -> io::Result<Option<SocketAddr>> {
        if bytes.starts_with(&[0, 0]) {
            return Ok(None);
        }

        let ip = match self {
            Family::Ipv4 => bytes.get(4..16).and_then(<[u8]>::first_chunk::<4>).copied().map(IpAddr::from),
            Family::Ipv6 => bytes.get(8..).and_then(<[u8]>::first_chunk::<16>).copied().map(IpAddr::from),
        };
        let Some(ip) = ip else { return fail(libc::EINVAL) };
        if !bytes.starts_with(&(self as u16).to_le_bytes()) {
            return fail(libc::EAFNOSUPPORT);
        }

        Ok(Some(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([bytes[2], bytes[3]]))))
    }
}
