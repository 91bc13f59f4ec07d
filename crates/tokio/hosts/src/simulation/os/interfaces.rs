//! The network interfaces of a host, with their addresses and routes. They never change.
//! This is only what programs are told: it does not decide where a packet goes.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use libc::{IFF_BROADCAST, IFF_LOOPBACK, IFF_LOWER_UP, IFF_RUNNING, IFF_UP};

/// The router of the default route. Nothing behind it answers.
const GATEWAY: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

pub(crate) const QUEUE_LENGTH: u32 = 1_000;

pub(crate) type HardwareAddress = [u8; 6];

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Interface {
    Loopback,
    Ethernet,
}

impl Interface {
    pub(crate) const ALL: [Interface; 2] = [Interface::Loopback, Interface::Ethernet];

    pub(crate) fn find_by_index(index: u32) -> Option<Interface> {
        Interface::ALL.into_iter().find(|interface| interface.index() == index)
    }

    pub(crate) fn find_by_name(name: &[u8]) -> Option<Interface> {
        Interface::ALL.into_iter().find(|interface| interface.name().as_bytes() == name)
    }

    fn choose<T>(self, of_loopback: T, of_ethernet: T) -> T {
        match self {
            Interface::Loopback => of_loopback,
            Interface::Ethernet => of_ethernet,
        }
    }

    pub(crate) fn index(self) -> u32 {
        self.choose(1, 2)
    }

    pub(crate) fn name(self) -> &'static str {
        self.choose("lo", "eth0")
    }

    pub(crate) fn to_c_name(self) -> Vec<u8> {
        [self.name().as_bytes(), &[0]].concat()
    }

    /// Returns the flags of netdevice(7). They lack IFF_MULTICAST, because a host cannot use that.
    pub(crate) fn flags(self) -> u32 {
        (IFF_UP | IFF_RUNNING | IFF_LOWER_UP | self.choose(IFF_LOOPBACK, IFF_BROADCAST)) as u32
    }

    pub(crate) fn mtu_bytes(self) -> u32 {
        self.choose(65_536, 1_500)
    }

    /// Returns the state of RFC 2863, as its number and its name. Linux knows none for the loopback.
    pub(crate) fn operational_state(self) -> (u8, &'static str) {
        self.choose((0, "unknown"), (6, "up"))
    }

    pub(crate) fn hardware_type(self) -> u16 {
        self.choose(libc::ARPHRD_LOOPBACK, libc::ARPHRD_ETHER)
    }

    /// Returns a locally administered address that contains that of the host, and so is unique.
    pub(crate) fn hardware_address(self, host: Ipv4Addr) -> HardwareAddress {
        let [a, b, c, d] = host.octets();
        self.choose([0; 6], [2, 0, a, b, c, d])
    }

    pub(crate) fn hardware_broadcast(self) -> HardwareAddress {
        self.choose([0; 6], [u8::MAX; 6])
    }

    /// Returns its address of IPv4.
    pub(crate) fn address(self, host: Ipv4Addr) -> InterfaceAddress {
        let ip = self.choose(Ipv4Addr::LOCALHOST, host);
        InterfaceAddress { interface: self, subnet: Subnet { ip: ip.into(), prefix_bits: 8 } }
    }
}

/// An address, and the number of its bits that all addresses of its network share.
#[derive(Clone, Copy)]
pub(crate) struct Subnet {
    pub(crate) ip: IpAddr,
    pub(crate) prefix_bits: u8,
}

impl Subnet {
    pub(crate) fn of_one(ip: IpAddr) -> Subnet {
        Subnet { ip, prefix_bits: if ip.is_ipv4() { 32 } else { 128 } }
    }

    pub(crate) fn to_mask(self) -> IpAddr {
        let mask = !u128::MAX.unbounded_shr(self.prefix_bits.into());
        match self.ip {
            IpAddr::V4(_) => Ipv4Addr::from_bits((mask >> 96) as u32).into(),
            IpAddr::V6(_) => Ipv6Addr::from_bits(mask).into(),
        }
    }

    /// Returns the same network, with its lowest address.
    fn to_network(self) -> Subnet {
        let ip = match (self.ip, self.to_mask()) {
            (IpAddr::V4(ip), IpAddr::V4(mask)) => (ip & mask).into(),
            (IpAddr::V6(ip), IpAddr::V6(mask)) => (ip & mask).into(),
            (_, _) => unreachable!("a mask has the version of its address"),
        };
        Subnet { ip, ..self }
    }

    fn contains(self, ip: IpAddr) -> bool {
        Subnet { ip, ..self }.to_network().ip == self.to_network().ip
    }
}

#[derive(Clone, Copy)]
pub(crate) struct InterfaceAddress {
    pub(crate) interface: Interface,
    pub(crate) subnet: Subnet,
}

impl InterfaceAddress {
    pub(crate) fn to_broadcast(self) -> Option<IpAddr> {
        match (self.interface, self.subnet.ip, self.subnet.to_mask()) {
            (Interface::Ethernet, IpAddr::V4(ip), IpAddr::V4(mask)) => Some((ip | !mask).into()),
            (_, _, _) => None,
        }
    }
}

pub(crate) fn list_addresses(host: Ipv4Addr) -> [InterfaceAddress; 3] {
    let subnet = Subnet::of_one(Ipv6Addr::LOCALHOST.into());
    let of_ipv6 = InterfaceAddress { interface: Interface::Loopback, subnet };
    [Interface::Loopback.address(host), Interface::Ethernet.address(host), of_ipv6]
}

/// A row of the routing tables. Those of the loopback are in the local table, and the others in the main one.
#[derive(Clone, Copy)]
pub(crate) struct RouteEntry {
    pub(crate) target: Subnet,
    pub(crate) interface: Interface,
    pub(crate) source: IpAddr,
    pub(crate) gateway: Option<Ipv4Addr>,
}

pub(crate) fn list_routes(host: Ipv4Addr) -> [RouteEntry; 5] {
    let [loopback, ethernet, loopback_of_ipv6] = list_addresses(host).map(|address| RouteEntry {
        target: address.subnet.to_network(),
        interface: address.interface,
        source: address.subnet.ip,
        gateway: None,
    });

    let everything = Subnet { ip: Ipv4Addr::UNSPECIFIED.into(), prefix_bits: 0 };
    let default = RouteEntry { target: everything, gateway: Some(GATEWAY), ..ethernet };
    let own = RouteEntry { target: Subnet::of_one(host.into()), interface: Interface::Loopback, ..ethernet };
    [default, ethernet, own, loopback, loopback_of_ipv6]
}

/// Returns the most specific route to an address.
pub(crate) fn select_route(host: Ipv4Addr, target: IpAddr) -> Option<RouteEntry> {
    let routes = list_routes(host).into_iter().filter(|route| route.target.contains(target));
    routes.max_by_key(|route| route.target.prefix_bits)
}

/// Returns the bytes of an address, in the order of the network.
pub(crate) fn to_octets(ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}
