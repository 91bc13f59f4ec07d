//! Answers the requests with which programs list interfaces, addresses, routes and sockets (netlink(7),
//! rtnetlink(7)). None changes anything.

use std::net::{Ipv4Addr, Ipv6Addr};

use nix::libc;

use super::SocketTable;
use super::interfaces::{Interface, PREFIX_BITS, QUEUE_LENGTH, list_interfaces};

/// Length of a `struct nlmsghdr`.
const HEADER_BYTES: usize = 16;

/// Maximum number of messages in one datagram. So many sockets fit into a buffer of one page.
const MESSAGES_PER_DATAGRAM: usize = 32;

/// The type of a request for sockets, and of its answers.
const SOCK_DIAG_BY_FAMILY: u16 = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub(super) enum NetlinkProtocol {
    Route = libc::NETLINK_ROUTE,
    SocketDiagnosis = libc::NETLINK_SOCK_DIAG,
}

/// The type of a message, and what follows its header.
type Message = (u16, Vec<u8>);

impl SocketTable {
    /// Returns the datagrams that answer the requests in one datagram.
    /// `port` is the address of the program's socket.
    pub(super) fn answer_requests(
        &mut self,
        protocol: NetlinkProtocol,
        port: u32,
        mut requests: &[u8],
    ) -> Vec<Vec<u8>> {
        let mut datagrams = Vec::new();
        while let Some(header) = requests.first_chunk::<HEADER_BYTES>() {
            let length = u32::from_le_bytes([header[0], header[1], header[2], header[3]]) as usize;
            let Some(body) = requests.get(HEADER_BYTES..length) else { break };
            let kind = u16::from_le_bytes([header[4], header[5]]);
            let flags = u16::from_le_bytes([header[6], header[7]]);
            let has_flag = |flag: i32| i32::from(flags) & flag != 0;

            // An answer repeats the sequence number of its request.
            let encode = |flags: i32, (kind, body): &Message| {
                let length = ((HEADER_BYTES + body.len()) as u32).to_le_bytes();
                [
                    &length[..],
                    &kind.to_le_bytes(),
                    &(flags as u16).to_le_bytes(),
                    &header[8..12],
                    &port.to_le_bytes(),
                    body,
                ]
                .concat()
            };

            let status = |errno: i32| {
                encode(0, &(libc::NLMSG_ERROR as u16, [&(-errno).to_le_bytes()[..], header].concat()))
            };

            let messages = match protocol {
                NetlinkProtocol::Route => list_all(self.address, kind, body),
                NetlinkProtocol::SocketDiagnosis => (kind == SOCK_DIAG_BY_FAMILY)
                    .then(|| self.diagnose_sockets(body).into_iter().map(|socket| (kind, socket)).collect()),
            };

            match (has_flag(libc::NLM_F_DUMP), messages) {
                (true, Some(messages)) => {
                    for part in messages.chunks(MESSAGES_PER_DATAGRAM) {
                        datagrams.push(
                            part.iter().flat_map(|message| encode(libc::NLM_F_MULTI, message)).collect(),
                        );
                    }
                    datagrams.push(encode(libc::NLM_F_MULTI, &(libc::NLMSG_DONE as u16, vec![0; 4])));
                }
                (false, Some(_)) if kind == libc::RTM_GETLINK => match find_link(self.address, body) {
                    Some(interface) => {
                        datagrams.push(encode(0, &describe_link(&interface)));
                        datagrams.extend(has_flag(libc::NLM_F_ACK).then(|| status(0)));
                    }
                    None => datagrams.push(status(libc::ENODEV)),
                },
                _ => datagrams.push(status(libc::EOPNOTSUPP)),
            }

            requests = requests.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
        datagrams
    }
}

/// Returns all objects that a request of this type asks for. `None` if the request would change something.
fn list_all(own_address: Ipv4Addr, kind: u16, body: &[u8]) -> Option<Vec<Message>> {
    let interfaces = list_interfaces(own_address);
    let is_for =
        |wanted| body.first().is_none_or(|family| [libc::AF_UNSPEC, wanted].contains(&(*family).into()));
    match kind {
        libc::RTM_GETLINK => Some(interfaces.iter().map(describe_link).collect()),
        libc::RTM_GETADDR => {
            let mut addresses = Vec::new();
            if is_for(libc::AF_INET) {
                addresses.extend(interfaces.iter().map(describe_address));
            }
            if is_for(libc::AF_INET6) {
                addresses.push(describe_ipv6_address(&interfaces[0]));
            }
            Some(addresses)
        }
        libc::RTM_GETROUTE if is_for(libc::AF_INET) => Some(vec![describe_route(&interfaces[1])]),
        // The types come in groups of four: new, delete, get and set.
        _ => (kind % 4 == 2).then(Vec::new),
    }
}

/// Returns the interface whose index is in a `struct ifinfomsg`, or whose name is in the attributes after it.
fn find_link(own_address: Ipv4Addr, body: &[u8]) -> Option<Interface> {
    let index = body.get(4..8)?;
    let attributes = body.get(16..)?;
    // A name may lack its final NUL.
    let name =
        find_attribute(attributes, libc::IFLA_IFNAME).and_then(|name| name.split(|byte| *byte == 0).next());
    list_interfaces(own_address)
        .into_iter()
        .find(|interface| index == interface.index.to_le_bytes() || name == Some(interface.name.as_bytes()))
}

/// Returns the value of the first `struct rtattr` of this type.
pub(super) fn find_attribute(mut attributes: &[u8], kind: u16) -> Option<&[u8]> {
    loop {
        let &[a, b, c, d] = attributes.first_chunk()?;
        let length = usize::from(u16::from_le_bytes([a, b]));
        let value = attributes.get(4..length)?;
        if u16::from_le_bytes([c, d]) == kind {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

fn describe_link(interface: &Interface) -> Message {
    const OPERATIONAL_STATE_UP: u8 = 6;
    let Interface { index, flags, hardware_type, .. } = interface;

    // A `struct ifinfomsg`.
    let header =
        [&[0, 0][..], &hardware_type.to_le_bytes(), &index.to_le_bytes(), &flags.to_le_bytes(), &[0; 4]];
    let attributes = [
        encode_attribute(libc::IFLA_IFNAME, format!("{}\0", interface.name).as_bytes()),
        encode_attribute(libc::IFLA_TXQLEN, &QUEUE_LENGTH.to_le_bytes()),
        encode_attribute(libc::IFLA_OPERSTATE, &[OPERATIONAL_STATE_UP]),
        encode_attribute(libc::IFLA_MTU, &interface.mtu.to_le_bytes()),
        encode_attribute(libc::IFLA_ADDRESS, &interface.hardware_address),
    ];

    (libc::RTM_NEWLINK, [header.concat(), attributes.concat()].concat())
}

fn describe_address(interface: &Interface) -> Message {
    let scope = if interface.address.is_loopback() { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE };
    let parts = [
        // A `struct ifaddrmsg`.
        vec![libc::AF_INET as u8, PREFIX_BITS, libc::IFA_F_PERMANENT as u8, scope],
        interface.index.to_le_bytes().to_vec(),
        encode_attribute(libc::IFA_ADDRESS, &interface.address.octets()),
        encode_attribute(libc::IFA_LOCAL, &interface.address.octets()),
        interface
            .broadcast_address()
            .map_or(Vec::new(), |ip| encode_attribute(libc::IFA_BROADCAST, &ip.octets())),
        encode_attribute(libc::IFA_LABEL, format!("{}\0", interface.name).as_bytes()),
    ];

    (libc::RTM_NEWADDR, parts.concat())
}

fn describe_ipv6_address(loopback: &Interface) -> Message {
    let parts = [
        vec![libc::AF_INET6 as u8, Ipv6Addr::BITS as u8, libc::IFA_F_PERMANENT as u8, libc::RT_SCOPE_HOST],
        loopback.index.to_le_bytes().to_vec(),
        encode_attribute(libc::IFA_ADDRESS, &Ipv6Addr::LOCALHOST.octets()),
    ];
    (libc::RTM_NEWADDR, parts.concat())
}

fn describe_route(interface: &Interface) -> Message {
    let parts = [
        // A `struct rtmsg`.
        vec![libc::AF_INET as u8, PREFIX_BITS, 0, 0],
        vec![libc::RT_TABLE_MAIN, libc::RTPROT_KERNEL, libc::RT_SCOPE_LINK, libc::RTN_UNICAST, 0, 0, 0, 0],
        encode_attribute(libc::RTA_DST, &interface.network().octets()),
        encode_attribute(libc::RTA_PREFSRC, &interface.address.octets()),
        encode_attribute(libc::RTA_OIF, &interface.index.to_le_bytes()),
    ];
    (libc::RTM_NEWROUTE, parts.concat())
}

/// Returns a `struct rtattr` with its value, padded to a multiple of 4 bytes.
fn encode_attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut attribute = [&(4 + value.len() as u16).to_le_bytes()[..], &kind.to_le_bytes(), value].concat();
    attribute.resize(attribute.len().next_multiple_of(4), 0);
    attribute
}
