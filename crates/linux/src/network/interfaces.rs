//! The network interfaces of a node, `lo` and `eth0`, as ioctl(2) and /proc show them (netdevice(7)).
//! `netlink` shows the same two.

use std::fs::File;
use std::io::{self, Seek as _, SeekFrom};
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::OwnedFd;

use nix::libc::{self, IFNAMSIZ};

use super::addresses::Family;
use super::caller::{SocketCaller, fail};
use super::listing::UNIX_LISTING;
use super::{SocketOutcome, SocketTable};
use crate::Gap;
use crate::ptrace::arguments::Message;
use crate::table::Transfer;

/// Length of the network prefix of both interfaces, in bits.
pub(super) const PREFIX_BITS: u8 = 8;
const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 0, 0, 0);

/// Length of the transmit queue that both interfaces report, in packets.
pub(super) const QUEUE_LENGTH: u32 = 1_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Interface {
    pub(super) index: u32,
    pub(super) name: &'static str,
    pub(super) address: Ipv4Addr,
    pub(super) flags: i32,
    pub(super) mtu: u32,
    pub(super) hardware_type: u16,
    pub(super) hardware_address: [u8; 6],
}

impl Interface {
    pub(super) fn network(&self) -> Ipv4Addr {
        self.address & NETMASK
    }

    pub(super) fn broadcast_address(&self) -> Option<Ipv4Addr> {
        (self.flags & libc::IFF_BROADCAST != 0).then(|| self.address | !NETMASK)
    }
}

/// Returns the loopback interface, and the one that leads to the other nodes.
pub(super) fn list_interfaces(address: Ipv4Addr) -> [Interface; 2] {
    let flags = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP;
    let [a, b, c, d] = address.octets();
    let loopback = Interface {
        index: 1,
        name: "lo",
        address: Ipv4Addr::LOCALHOST,
        flags: flags | libc::IFF_LOOPBACK,
        mtu: 65_536,
        hardware_type: libc::ARPHRD_LOOPBACK,
        hardware_address: [0; 6],
    };

    let flags = flags | libc::IFF_BROADCAST | libc::IFF_MULTICAST;
    // The first byte 2 marks a hardware address that no manufacturer has assigned.
    let hardware_type = libc::ARPHRD_ETHER;
    let hardware_address = [2, 0, a, b, c, d];
    [
        loopback,
        Interface { index: 2, name: "eth0", address, flags, mtu: 1_500, hardware_type, hardware_address },
    ]
}

/// Returns the interface through which packets to `ip` leave, or at which they arrive.
pub(super) fn interface_for(own_address: Ipv4Addr, ip: IpAddr) -> Interface {
    list_interfaces(own_address)[usize::from(!ip.is_loopback())]
}

/// Returns a `struct ifreq`.
fn encode_request(interface: &Interface, value: &[u8]) -> Vec<u8> {
    let mut request = interface.name.as_bytes().to_vec();
    request.resize(IFNAMSIZ, 0);
    request.extend(value);
    request.resize(size_of::<libc::ifreq>(), 0);
    request
}

fn encode_ip(ip: Ipv4Addr) -> Vec<u8> {
    Family::Ipv4.encode((ip, 0).into())
}

impl SocketTable {
    /// Emulates the ioctls of netdevice(7), which work on any socket. Those that change an interface fail.
    pub(super) fn query_interfaces(
        &mut self,
        caller: &SocketCaller<'_>,
        request: u64,
        argument: u64,
    ) -> io::Result<()> {
        let interfaces = list_interfaces(self.address);
        if request == libc::SIOCGIFCONF {
            // A `struct ifconf`: the length of a buffer, and its address.
            // Without a buffer the call only reports the length.
            let [capacity, buffer] = caller.read_words(argument)?;
            let mut list = interfaces.map(|each| encode_request(&each, &encode_ip(each.address))).concat();
            if buffer != 0 {
                let capacity = usize::try_from(capacity as i32).unwrap_or(0);
                list.truncate(capacity - capacity % size_of::<libc::ifreq>());
                caller.write(buffer, &list)?;
            }

            return caller.write(argument, &(list.len() as u32).to_le_bytes());
        }

        let query = caller.read(argument, IFNAMSIZ + size_of::<u32>())?;
        let (name, index) = query.split_at(IFNAMSIZ);
        let is_wanted = |interface: &Interface| match request {
            libc::SIOCGIFNAME => index == interface.index.to_le_bytes(),
            _ => name.split(|byte| *byte == 0).next() == Some(interface.name.as_bytes()),
        };
        let Some(interface) = interfaces.into_iter().find(is_wanted) else { return fail(libc::ENODEV) };
        let value = match request {
            libc::SIOCGIFNAME | libc::SIOCGIFINDEX => interface.index.to_le_bytes().to_vec(),
            libc::SIOCGIFFLAGS => (interface.flags as u16).to_le_bytes().to_vec(),
            libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => encode_ip(interface.address),
            libc::SIOCGIFNETMASK => encode_ip(NETMASK),
            libc::SIOCGIFBRDADDR => encode_ip(interface.broadcast_address().unwrap_or(Ipv4Addr::UNSPECIFIED)),
            libc::SIOCGIFMTU => interface.mtu.to_le_bytes().to_vec(),
            libc::SIOCGIFTXQLEN => QUEUE_LENGTH.to_le_bytes().to_vec(),
            libc::SIOCGIFHWADDR => {
                [&interface.hardware_type.to_le_bytes()[..], &interface.hardware_address].concat()
            }
            libc::SIOCGIFMETRIC => vec![0; size_of::<i32>()],
            libc::SIOCGIFMAP => vec![0; size_of::<libc::ifreq>() - IFNAMSIZ],
            _ => return fail(libc::EOPNOTSUPP),
        };

        if request == libc::SIOCGIFNAME {
            caller.write(argument, format!("{}\0", interface.name).as_bytes())?;
        }

        caller.write(argument + IFNAMSIZ as u64, &value)
    }

    /// Returns the text of the file in /proc/net with this name, if it lists interfaces, routes, groups or
    /// sockets.
    fn format_network_file(&mut self, name: &str) -> Option<String> {
        // Sockets that the program has closed must not be listed.
        self.follow_program();
        self.gaps.extend((name == "unix").then_some(UNIX_LISTING));
        let [loopback, ethernet] = list_interfaces(self.address);
        Some(match name {
            "if_inet6" => format!("{:032x} 01 80 10 80       lo\n", 1),
            "ipv6_route" | "igmp6" | "nf_conntrack" => String::new(),
            "igmp" => self.format_memberships(),
            "dev" => format!(
                "Inter-|   Receive                                                |  Transmit\n \
                 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed\n{}",
                [loopback, ethernet]
                    .map(|each| format!("{:>6}:{}\n", each.name, "       0".repeat(16)))
                    .concat()
            ),
            "route" => format!(
                "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n\
                 {}\t{:08X}\t00000000\t0001\t0\t0\t0\t{:08X}\t0\t0\t0\n",
                ethernet.name,
                u32::from_le_bytes(ethernet.network().octets()),
                u32::from_le_bytes(NETMASK.octets())
            ),
            _ => self.format_socket_file(name)?,
        })
    }

    /// Emulates a read of a file in /proc/net. Leaves statistics and all other files to the kernel.
    pub(super) fn read_network_file(
        &mut self,
        path: &str,
        caller: &SocketCaller<'_>,
        transfer: Transfer,
    ) -> io::Result<SocketOutcome> {
        // The settings in /proc/sys/net are not state, and most servers read one of them.
        let in_proc = path.strip_prefix("/proc/").and_then(|rest| rest.split_once("/net/"));
        let Some((_, name)) = in_proc.filter(|(folder, _)| *folder != "sys") else {
            if path.starts_with("/sys/devices/") {
                self.gaps.push(Gap::Named("/sys/class/net"));
            }
            return Ok(SocketOutcome::PassThrough(None));
        };

        // The position stays in the kernel's open file, so that lseek(2) and dup(2) work.
        let mut file = File::from(OwnedFd::from(caller.program_end()?));
        let position = transfer.offset.map_or_else(|| file.stream_position(), Ok)?;
        if position == 0 || !self.read_files.contains_key(name) {
            let Some(content) = self.format_network_file(name) else {
                self.gaps.push(Gap::Named("the statistics in /proc/net"));
                return Ok(SocketOutcome::PassThrough(None));
            };
            self.read_files.insert(name.to_owned(), content);
        }

        let content = &self.read_files[name];
        let buffers = Message::read(transfer, 0, &caller.process.memory).or(fail(libc::EFAULT))?.buffers;
        let count =
            caller.scatter(&buffers, content.as_bytes().get(position as usize..).unwrap_or_default())?;
        if transfer.offset.is_none() {
            file.seek(SeekFrom::Start(position + count as u64))?;
        }

        Ok(SocketOutcome::Returns(count as i64))
    }
}
