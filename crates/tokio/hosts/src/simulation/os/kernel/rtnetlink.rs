//! Answers the requests of rtnetlink(7), as Linux does for a process that may change nothing.
//! It knows no socket. The layouts of the messages are the same on all processors.

use std::net::{IpAddr, Ipv4Addr};

use libc::{AF_INET, AF_INET6, EINVAL, RTM_GETADDR, RTM_GETLINK, RTM_GETROUTE};

use super::Errno;
use crate::simulation::os::interfaces::{
    Interface, InterfaceAddress, QUEUE_LENGTH, RouteEntry, Subnet, list_addresses, list_routes, select_route,
    to_octets,
};

/// Messages and attributes begin at multiples of so many bytes.
const ALIGNMENT: usize = 4;
const HEADER_BYTES: usize = size_of::<libc::nlmsghdr>();
/// The sizes of `rtattr`, `ifinfomsg` and `rtmsg`.
const ATTRIBUTE_HEADER_BYTES: usize = 4;
const LINK_HEADER_BYTES: usize = 16;
const ROUTE_HEADER_BYTES: usize = 12;

/// The bits of a message's type that say whether it adds, removes, gets or sets.
const VERB_MASK: u16 = 3;

struct Request<'a> {
    kind: u16,
    flags: i32,
    sequence: u32,
    /// All its bytes, with the header.
    whole: &'a [u8],
}

/// A message without its header.
struct Reply {
    kind: u16,
    body: Vec<u8>,
}

impl Reply {
    fn new(kind: u16, fields: &[&[u8]]) -> Reply {
        Reply { kind, body: fields.concat() }
    }

    fn add_attribute(&mut self, kind: u16, value: &[u8]) {
        let length = (ATTRIBUTE_HEADER_BYTES + value.len()) as u16;
        self.body.extend([&length.to_ne_bytes(), &kind.to_ne_bytes(), value].concat());
        self.body.resize(self.body.len().next_multiple_of(ALIGNMENT), 0);
    }

    fn encode(&self, flags: i32, request: &Request<'_>, port: u32) -> Vec<u8> {
        let length = HEADER_BYTES + self.body.len();
        let mut bytes = (length as u32).to_ne_bytes().to_vec();
        bytes.extend(self.kind.to_ne_bytes());
        bytes.extend((flags as u16).to_ne_bytes());
        bytes.extend(request.sequence.to_ne_bytes());
        bytes.extend(port.to_ne_bytes());
        bytes.extend(&self.body);
        bytes.resize(length.next_multiple_of(ALIGNMENT), 0);
        bytes
    }
}

/// Returns the datagrams that answer one from this port. A malformed message ends it, as on Linux.
pub(super) fn answer_requests(mut datagram: &[u8], port: u32, host: Ipv4Addr) -> Vec<Vec<u8>> {
    let mut answers = Vec::new();
    while let Some(request) = Request::parse(datagram) {
        answers.extend(request.answer(port, host));
        datagram = datagram.get(request.whole.len().next_multiple_of(ALIGNMENT)..).unwrap_or_default();
    }
    answers
}

fn read_field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

impl<'a> Request<'a> {
    fn parse(bytes: &'a [u8]) -> Option<Request<'a>> {
        let length = u32::from_ne_bytes(read_field(bytes, 0)?) as usize;
        let whole = bytes.get(..length).filter(|whole| whole.len() >= HEADER_BYTES)?;
        Some(Request {
            kind: u16::from_ne_bytes(read_field(whole, 4)?),
            flags: u16::from_ne_bytes(read_field(whole, 6)?).into(),
            sequence: u32::from_ne_bytes(read_field(whole, 8)?),
            whole,
        })
    }

    fn body(&self) -> &'a [u8] {
        &self.whole[HEADER_BYTES..]
    }

    /// Returns the value of an attribute. The attributes follow so many bytes of the body.
    fn find_attribute(&self, offset: usize, kind: u16) -> Option<&'a [u8]> {
        let mut rest = self.body().get(offset..)?;
        loop {
            let length = usize::from(u16::from_ne_bytes(read_field(rest, 0)?));
            let value = rest.get(ATTRIBUTE_HEADER_BYTES..length)?;
            if u16::from_ne_bytes(read_field(rest, 2)?) == kind {
                return Some(value);
            }
            rest = rest.get(length.next_multiple_of(ALIGNMENT)..)?;
        }
    }

    /// Returns the datagrams that answer this request. A host may read its tables, but not change them.
    fn answer(&self, port: u32, host: Ipv4Addr) -> Vec<Vec<u8>> {
        if self.is_ignored() {
            return Vec::from_iter(self.acknowledge(port));
        }
        let is_read = self.kind & VERB_MASK == RTM_GETLINK & VERB_MASK;
        if !is_read {
            return vec![self.encode_error(libc::EPERM, port)];
        }
        if self.flags & libc::NLM_F_DUMP != 0 {
            return self.answer_dump(port, host);
        }

        let found = match self.kind {
            RTM_GETLINK => self.find_link().map(|interface| describe_link(interface, host)),
            RTM_GETROUTE => self.find_route(host).map(describe_route),
            _ => Err(libc::EOPNOTSUPP),
        };
        let mut answers = match found {
            Ok(reply) => vec![reply.encode(0, self, port)],
            Err(error) => return vec![self.encode_error(error, port)],
        };
        answers.extend(self.acknowledge(port));
        answers
    }

    /// Returns whether this message has no effect: it is no request, is a control message, or has no body.
    fn is_ignored(&self) -> bool {
        self.flags & libc::NLM_F_REQUEST == 0
            || i32::from(self.kind) < libc::NLMSG_MIN_TYPE
            || self.body().is_empty()
    }

    /// Returns the datagram of an error, which quotes the whole request.
    fn encode_error(&self, error: i32, port: u32) -> Vec<u8> {
        Reply::new(libc::NLMSG_ERROR as u16, &[&(-error).to_ne_bytes(), self.whole]).encode(0, self, port)
    }

    /// Returns the acknowledgement, if one is asked for. It is the error 0, and quotes only the header.
    fn acknowledge(&self, port: u32) -> Option<Vec<u8>> {
        if self.flags & libc::NLM_F_ACK == 0 {
            return None;
        }
        let reply =
            Reply::new(libc::NLMSG_ERROR as u16, &[&0_i32.to_ne_bytes(), &self.whole[..HEADER_BYTES]]);
        Some(reply.encode(libc::NLM_F_CAPPED, self, port))
    }

    /// Returns a datagram with all rows of a table, if it has any, and one that marks the end.
    fn answer_dump(&self, port: u32, host: Ipv4Addr) -> Vec<Vec<u8>> {
        let encode = |reply: &Reply| reply.encode(libc::NLM_F_MULTI, self, port);
        let rows: Vec<u8> = self.list_rows(host).iter().flat_map(encode).collect();
        let end = encode(&Reply::new(libc::NLMSG_DONE as u16, &[&0_i32.to_ne_bytes()]));
        if rows.is_empty() { vec![end] } else { vec![rows, end] }
    }

    /// All other tables, such as those of neighbours and rules, are empty.
    fn list_rows(&self, host: Ipv4Addr) -> Vec<Reply> {
        let family = self.body()[0];
        let is_wanted = |ip| !matches!(family.into(), AF_INET | AF_INET6) || family == to_family(ip);
        match self.kind {
            RTM_GETLINK => Interface::ALL.map(|interface| describe_link(interface, host)).into(),
            RTM_GETADDR => {
                let addresses = list_addresses(host).into_iter();
                addresses.filter(|address| is_wanted(address.subnet.ip)).map(describe_address).collect()
            }
            RTM_GETROUTE => {
                let routes = list_routes(host).into_iter();
                routes.filter(|route| is_wanted(route.target.ip)).map(describe_route).collect()
            }
            _ => Vec::new(),
        }
    }

    fn find_link(&self) -> Errno<Interface> {
        let found = match u32::from_ne_bytes(read_field(self.body(), 4).ok_or(EINVAL)?) {
            0 => {
                let name = self.find_attribute(LINK_HEADER_BYTES, libc::IFLA_IFNAME).ok_or(EINVAL)?;
                name.split(|byte| *byte == 0).next().and_then(Interface::find_by_name)
            }
            index => Interface::find_by_index(index),
        };
        found.ok_or(libc::ENODEV)
    }

    /// Returns the route of the one address that the request names. Without one, it means the host itself.
    fn find_route(&self, host: Ipv4Addr) -> Errno<RouteEntry> {
        let named = self.find_attribute(ROUTE_HEADER_BYTES, libc::RTA_DST);
        let target = match (self.body()[0].into(), named) {
            (AF_INET, None) => Ipv4Addr::LOCALHOST.into(),
            (AF_INET, Some(bytes)) => IpAddr::from(read_field::<4>(bytes, 0).ok_or(EINVAL)?),
            (AF_INET6, bytes) => IpAddr::from(read_field(bytes.unwrap_or(&[0; 16]), 0).unwrap_or([0_u8; 16])),
            (_, _) => return Err(libc::EOPNOTSUPP),
        };

        let route = select_route(host, target).ok_or(libc::ENETUNREACH)?;
        Ok(RouteEntry { target: Subnet::of_one(target), ..route })
    }
}

fn to_family(ip: IpAddr) -> u8 {
    if ip.is_ipv4() { AF_INET as u8 } else { AF_INET6 as u8 }
}

/// Returns an `ifinfomsg` with its attributes.
fn describe_link(interface: Interface, host: Ipv4Addr) -> Reply {
    let family_and_padding = [libc::AF_UNSPEC as u8, 0];
    let changed_flags = [0; 4];
    let mut reply = Reply::new(
        libc::RTM_NEWLINK,
        &[
            &family_and_padding,
            &interface.hardware_type().to_ne_bytes(),
            &interface.index().to_ne_bytes(),
            &interface.flags().to_ne_bytes(),
            &changed_flags,
        ],
    );

    reply.add_attribute(libc::IFLA_IFNAME, &interface.to_c_name());
    reply.add_attribute(libc::IFLA_TXQLEN, &QUEUE_LENGTH.to_ne_bytes());
    reply.add_attribute(libc::IFLA_OPERSTATE, &[interface.operational_state().0]);
    reply.add_attribute(libc::IFLA_MTU, &interface.mtu_bytes().to_ne_bytes());
    reply.add_attribute(libc::IFLA_CARRIER, &[1]);
    reply.add_attribute(libc::IFLA_ADDRESS, &interface.hardware_address(host));
    reply.add_attribute(libc::IFLA_BROADCAST, &interface.hardware_broadcast());
    reply
}

/// Returns an `ifaddrmsg` with its attributes.
fn describe_address(address: InterfaceAddress) -> Reply {
    let InterfaceAddress { interface, subnet } = address;
    let scope = match interface {
        Interface::Loopback => libc::RT_SCOPE_HOST,
        Interface::Ethernet => libc::RT_SCOPE_UNIVERSE,
    };
    let fields = [to_family(subnet.ip), subnet.prefix_bits, libc::IFA_F_PERMANENT as u8, scope];
    let mut reply = Reply::new(libc::RTM_NEWADDR, &[&fields, &interface.index().to_ne_bytes()]);

    reply.add_attribute(libc::IFA_ADDRESS, &to_octets(subnet.ip));
    if subnet.ip.is_ipv4() {
        reply.add_attribute(libc::IFA_LOCAL, &to_octets(subnet.ip));
        reply.add_attribute(libc::IFA_LABEL, &interface.to_c_name());
    }
    if let Some(broadcast) = address.to_broadcast() {
        reply.add_attribute(libc::IFA_BROADCAST, &to_octets(broadcast));
    }
    reply.add_attribute(libc::IFA_FLAGS, &libc::IFA_F_PERMANENT.to_ne_bytes());
    reply
}

/// Returns an `rtmsg` with its attributes.
fn describe_route(route: RouteEntry) -> Reply {
    let RouteEntry { target, interface, source, gateway } = route;
    let [table, protocol, scope, kind] = match (interface, gateway) {
        (Interface::Loopback, _) => {
            [libc::RT_TABLE_LOCAL, libc::RTPROT_KERNEL, libc::RT_SCOPE_HOST, libc::RTN_LOCAL]
        }
        (Interface::Ethernet, None) => {
            [libc::RT_TABLE_MAIN, libc::RTPROT_KERNEL, libc::RT_SCOPE_LINK, libc::RTN_UNICAST]
        }
        (Interface::Ethernet, Some(_)) => {
            [libc::RT_TABLE_MAIN, libc::RTPROT_BOOT, libc::RT_SCOPE_UNIVERSE, libc::RTN_UNICAST]
        }
    };
    let fields = [to_family(target.ip), target.prefix_bits, 0, 0, table, protocol, scope, kind];
    let flags = [0; 4];
    let mut reply = Reply::new(libc::RTM_NEWROUTE, &[&fields, &flags]);

    reply.add_attribute(libc::RTA_TABLE, &u32::from(table).to_ne_bytes());
    if target.prefix_bits > 0 {
        reply.add_attribute(libc::RTA_DST, &to_octets(target.ip));
    }
    reply.add_attribute(libc::RTA_PREFSRC, &to_octets(source));
    if let Some(gateway) = gateway {
        reply.add_attribute(libc::RTA_GATEWAY, &gateway.octets());
    }
    reply.add_attribute(libc::RTA_OIF, &interface.index().to_ne_bytes());
    reply
}
