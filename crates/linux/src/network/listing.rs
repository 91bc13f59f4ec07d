//! The sockets of a node as ss(8), netstat(8) and lsof(8) list them: through /proc/net (proc_net(5)) or
//! netlink (sock_diag(7)).
//!
//! A listing has no timers and no statistics.
//! Its inode numbers are those that stat(2) and /proc/PID/fd report.

use std::fmt::Write as _;
use std::net::SocketAddr;

use nix::libc::{self, IPPROTO_TCP, IPPROTO_UDP};
use rumormill_node::node::tcp::Phase;

use super::activity::SimulatorEnd;
use super::addresses::Family;
use super::netlink::find_attribute;
use super::socket::SocketState;
use super::{Connection, SocketId, SocketTable};
use crate::Gap;

/// The gap of a program that lists Unix sockets, and finds none.
pub(super) const UNIX_LISTING: Gap = Gap::Named("the list of Unix sockets");

/// The inode number of a node's first socket.
/// Tools keep it in 32 bits, and the kernel rarely counts this far.
const FIRST_INODE: u32 = 2_000_000_000;

/// The states of a socket, with the numbers of Linux. UDP uses `Established` and `Closed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TcpState {
    Established = 1,
    SynSent = 2,
    SynReceived = 3,
    FinWait1 = 4,
    FinWait2 = 5,
    TimeWait = 6,
    Closed = 7,
    CloseWait = 8,
    LastAck = 9,
    Listen = 10,
    Closing = 11,
}

impl TcpState {
    pub(super) fn of(connection: &Connection) -> TcpState {
        match (connection.phase, connection.has_sent_close, connection.has_received_close) {
            (Phase::Opening, ..) => TcpState::SynSent,
            (Phase::Accepting, ..) => TcpState::SynReceived,
            (Phase::Finished | Phase::Failed(_), ..) => TcpState::Closed,
            (Phase::Established, false, false) => TcpState::Established,
            (Phase::Established, false, true) => TcpState::CloseWait,
            (Phase::Established, true, false) if connection.is_all_acknowledged() => TcpState::FinWait2,
            (Phase::Established, true, false) => TcpState::FinWait1,
            (Phase::Established, true, true) if connection.has_closed_first => TcpState::Closing,
            (Phase::Established, true, true) => TcpState::LastAck,
        }
    }
}

/// A line of a listing.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    family: Family,
    local: SocketAddr,
    remote: SocketAddr,
    state: TcpState,
    /// The bytes that the program has not read, or the connections that it has not accepted.
    receive_queue: usize,
    /// The bytes that the peer has not acknowledged, or the backlog of a listener.
    send_queue: usize,
    /// The user and the inode are 0 if no process has the socket open.
    user: u32,
    inode: u32,
}

impl Entry {
    fn without_file((local, remote): (SocketAddr, SocketAddr), state: TcpState) -> Entry {
        Entry {
            family: Family::of(local.ip()),
            local,
            remote,
            state,
            receive_queue: 0,
            send_queue: 0,
            user: 0,
            inode: 0,
        }
    }

    /// Returns a `struct inet_diag_msg`.
    fn encode(&self) -> Vec<u8> {
        let mut message = vec![self.family as u8, self.state as u8, 0, 0];
        message.extend([self.local.port(), self.remote.port()].map(u16::to_be_bytes).as_flattened());
        for address in [self.local, self.remote] {
            // There is room for an address of IPv6.
            message.extend(self.family.encode_ip(address.ip()).into_iter().chain([0; 12]).take(16));
        }

        let interface = 0;
        let cookie = [self.inode, 0];
        let timer_millis = 0;
        let receive_queue = self.receive_queue as u32;
        let send_queue = self.send_queue as u32;
        let words =
            [interface, cookie[0], cookie[1], timer_millis, receive_queue, send_queue, self.user, self.inode];
        message.extend(words.map(u32::to_le_bytes).as_flattened());
        message
    }
}

fn to_inode(id: SocketId) -> u32 {
    FIRST_INODE + id as u32
}

impl SocketTable {
    /// Returns the inode number that programs see for the socket with this real one, or `None` if it is not
    /// simulated.
    pub(crate) fn find_inode(&self, real_inode: u64) -> Option<u64> {
        self.ids_by_name.get(&format!("socket:[{real_inode}]")).map(|id| to_inode(*id).into())
    }

    /// Lists the sockets of a protocol: those without a connection by their ports, and then the connections.
    fn list_sockets(&self, protocol: i32) -> Vec<Entry> {
        let mut entries = Vec::new();
        for &(_, id) in &self.ports {
            let socket = &self.sockets[id];
            let (state, receive_queue) = match (protocol, socket.state) {
                (IPPROTO_TCP, SocketState::Listening) => (TcpState::Listen, socket.queue.len()),
                (IPPROTO_UDP, SocketState::Udp) => (
                    if socket.remote.is_some() { TcpState::Established } else { TcpState::Closed },
                    socket.queue.iter().map(|packet| packet.data.len()).sum(),
                ),
                _ => continue,
            };

            entries.push(Entry {
                family: socket.family,
                local: socket.local,
                remote: socket.remote.unwrap_or(socket.family.unbound()),
                state,
                receive_queue,
                send_queue: socket.backlog,
                user: socket.simulator_end.as_ref().map_or(0, SimulatorEnd::owner),
                inode: to_inode(id),
            });
        }

        if protocol == IPPROTO_TCP {
            let open = self.connections.iter().filter(|connection| !connection.has_ended());
            entries.extend(open.map(|connection| self.describe_for_listing(connection)));
            let time_waits = self.connections.list_time_waits();
            entries.extend(time_waits.map(|endpoints| Entry::without_file(endpoints, TcpState::TimeWait)));
        }
        entries
    }

    fn describe_for_listing(&self, connection: &Connection) -> Entry {
        let mut entry = Entry::without_file(connection.endpoints, TcpState::of(connection));
        entry.receive_queue = connection.undelivered_bytes();
        entry.send_queue = connection.outstanding_bytes();
        if let (Some(id), Some(simulator_end)) = (connection.socket, &connection.simulator_end) {
            entry.family = self.sockets[id].family;
            entry.receive_queue += self.sockets[id].unread_bytes();
            entry.user = simulator_end.owner();
            entry.inode = to_inode(id);
        }
        entry
    }

    /// Returns the messages that answer a `struct inet_diag_req_v2`.
    /// Its bytecode is ignored; ss(8) applies its filter again.
    pub(super) fn diagnose_sockets(&mut self, request: &[u8]) -> Vec<Vec<u8>> {
        const REQUEST_BYTES: usize = 56;
        /// The attribute for a protocol whose number exceeds a byte, such as MPTCP.
        const INET_DIAG_REQ_PROTOCOL: u16 = 3;
        let Some(&[family, protocol, _, _, a, b, c, d, ref ports @ ..]) = request.first_chunk::<12>() else {
            return Vec::new();
        };

        self.gaps.extend((i32::from(family) == libc::AF_UNIX).then_some(UNIX_LISTING));
        let protocol =
            find_attribute(request.get(REQUEST_BYTES..).unwrap_or_default(), INET_DIAG_REQ_PROTOCOL)
                .and_then(<[u8]>::first_chunk)
                .map_or(protocol.into(), |bytes| i32::from_le_bytes(*bytes));

        let states = u32::from_le_bytes([a, b, c, d]);
        let (ports, _) = ports.as_chunks();
        let is_wanted = |entry: &Entry| {
            let has_port = |(port, address): (&[u8; 2], SocketAddr)| {
                [0, address.port()].contains(&u16::from_be_bytes(*port))
            };
            i32::from(family) == entry.family as i32
                && states & (1 << entry.state as u32) != 0
                && ports.iter().zip([entry.local, entry.remote]).all(has_port)
        };

        self.list_sockets(protocol).into_iter().filter(is_wanted).map(|entry| entry.encode()).collect()
    }

    /// Returns the text of the file in /proc/net with this name, if it lists sockets.
    /// Only those of TCP and UDP have more than their heading.
    pub(super) fn format_socket_file(&self, name: &str) -> Option<String> {
        const ADDRESSES: &str = "sl  local_address rem_address  ";
        const IPV6_ADDRESSES: &str =
            "sl  local_address                         remote_address                       ";
        const COLUMNS: &str = "st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode";

        let heading = match name {
            "tcp" => format!("  {ADDRESSES} {COLUMNS}"),
            "udp" => format!("   {ADDRESSES} {COLUMNS} ref pointer drops"),
            "udplite" | "raw" | "icmp" => format!("  {ADDRESSES} {COLUMNS} ref pointer drops"),
            "tcp6" => format!("  {IPV6_ADDRESSES} {COLUMNS}"),
            "udp6" | "udplite6" | "raw6" | "icmp6" => {
                format!("  {IPV6_ADDRESSES} {COLUMNS} ref pointer drops")
            }
            "unix" => "Num       RefCount Protocol Flags    Type St Inode Path".to_owned(),
            "netlink" => {
                "sk               Eth Pid        Groups   Rmem     Wmem     Dump  Locks    Drops    Inode"
                    .to_owned()
            }
            "packet" => "sk               RefCnt Type Proto  Iface R Rmem   User   Inode".to_owned(),
            "sockstat" => return Some(self.count_sockets()),
            "sockstat6" => return Some("TCP6: inuse 0\nUDP6: inuse 0\nRAW6: inuse 0\n".to_owned()),
            _ => return None,
        };

        // Linux pads the lines of each table to one width.
        let (protocol, slot_width, ending, width) = match name {
            "tcp" | "tcp6" => (IPPROTO_TCP, 4, "1 0000000000000000 100 0 0 10 0", 149),
            "udp" | "udp6" => (IPPROTO_UDP, 5, "2 0000000000000000 0", 127),
            _ => return Some(heading + "\n"),
        };
        let mut text = format!("{heading:width$}\n");
        let family = if name.ends_with('6') { Family::Ipv6 } else { Family::Ipv4 };

        for (slot, entry) in
            self.list_sockets(protocol).into_iter().filter(|entry| entry.family == family).enumerate()
        {
            let Entry { state, receive_queue, user, inode, .. } = entry;
            let [local, remote] = [entry.local, entry.remote].map(|address| {
                let ip = family.encode_ip(address.ip());
                let words = ip.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_le_bytes(*word)));
                format!("{}:{:04X}", words.into_iter().collect::<Vec<_>>().concat(), address.port())
            });

            let send_queue = if state == TcpState::Listen { 0 } else { entry.send_queue };
            let line = format!(
                "{slot:slot_width$}: {local} {remote} {:02X} {send_queue:08X}:{receive_queue:08X} 00:00000000 00000000 \
                 {user:5}        0 {inode} {ending}",
                state as u8
            );
            _ = writeln!(text, "{line:width$}");
        }
        Some(text)
    }

    /// Returns the text of /proc/net/sockstat.
    fn count_sockets(&self) -> String {
        let time_waits = self.connections.list_time_waits().count();
        let tcp = self.list_sockets(IPPROTO_TCP).len() - time_waits;
        let udp = self.list_sockets(IPPROTO_UDP).len();
        format!(
            "sockets: used {}\nTCP: inuse {tcp} orphan 0 tw {time_waits} alloc {tcp} mem 0\nUDP: inuse {udp} mem 0\nRAW: inuse 0\n",
            tcp + udp
        )
    }
}
