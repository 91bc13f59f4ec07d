//! The calls on UDP and netlink sockets. The simulator copies the datagrams from and to the program's memory.

use std::io;
use std::mem::offset_of;
use std::net::{Shutdown, SocketAddr};

use nix::libc::{self, mmsghdr, msghdr};
use rumormill_node::node::tcp::{Packet, PacketType};

use super::caller::{SocketCaller, fail};
use super::calls::{encode_netlink_address, netlink_port};
use super::groups::is_group_address;
use super::names::DNS_PORT;
use super::packet_info::Origin;
use super::socket::SocketState;
use super::{MAX_PAYLOAD_BYTES, SocketId, SocketOutcome, SocketTable, UNBOUND};
use crate::Gap;
use crate::ptrace::arguments::Message;
use crate::table::Data;

/// Maximum number of datagrams in one call, as on Linux.
const MAX_BATCH_DATAGRAMS: u32 = 1_024;

/// Maximum length of the control messages of one datagram, in bytes (`optmem_max`).
const MAX_CONTROL_BYTES: u64 = 20_480;

impl SocketTable {
    /// Emulates connect(2) on a UDP socket, which only stores the peer.
    pub(super) fn connect_datagrams(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        remote: Option<SocketAddr>,
    ) -> io::Result<()> {
        // What the program has written so far goes to the previous peer.
        self.follow_program();
        let Some(remote) = remote else {
            self.set_local_address(id, self.sockets[id].bound);
            self.sockets[id].remote = None;
            return Ok(());
        };

        self.set_local_address(
            id,
            SocketAddr::new(self.sockets[id].bound.ip(), self.sockets[id].local.port()),
        );

        let (local, remote) = self.find_route(id, remote)?;
        self.sockets[id].local = local;
        self.sockets[id].remote = Some(remote);

        // The pair would lose empty datagrams, limit bursts and hide errors.
        // None of that matters to the name server.
        if remote.port() != DNS_PORT {
            self.trap_short_writes(caller);
        }
        Ok(())
    }

    /// Emulates shutdown(2) on a UDP socket.
    /// It takes effect even if it fails because the socket is not connected.
    pub(super) fn shut_down_datagrams(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        how: Shutdown,
    ) -> io::Result<()> {
        let socket = &mut self.sockets[id];
        socket.has_shut_down_writing |= how != Shutdown::Read;
        if how != Shutdown::Write {
            socket.has_shut_down_reading = true;
            caller.program_end()?.shutdown(Shutdown::Read)?;
        }
        if socket.remote.is_some() { Ok(()) } else { fail(libc::ENOTCONN) }
    }

    /// Emulates the calls that write to a UDP or netlink socket.
    pub(super) fn send_datagrams(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
    ) -> io::Result<SocketOutcome> {
        if caller.message_flags() & libc::MSG_OOB != 0 {
            return fail(libc::EOPNOTSUPP);
        }
        if caller.message_flags() & libc::MSG_MORE != 0 {
            self.gaps.push(Gap::Named("MSG_MORE on UDP"));
        }

        let mut result = 0;
        for index in 0..caller.batch_size() {
            match self.send_message(id, caller, index) {
                Ok(count) => result = count,
                Err(error) if index == 0 => return Err(error),
                Err(_) => break,
            }
        }

        Ok(SocketOutcome::Returns(result))
    }

    /// Sends the datagram at position `index` of a call. Returns the call's result so far.
    fn send_message(&mut self, id: SocketId, caller: &SocketCaller<'_>, index: u64) -> io::Result<i64> {
        let layout = caller.read_message(index)?;
        let has_peer = layout.peer != 0 && self.sockets[id].state == SocketState::Udp;
        let peer = if has_peer {
            caller.read_datagram_peer(self.sockets[id].family, [layout.peer, layout.peer_bytes])?
        } else {
            None
        };

        if layout.byte_count() > MAX_PAYLOAD_BYTES as u64 {
            return fail(libc::EMSGSIZE);
        }
        if layout.control_bytes > MAX_CONTROL_BYTES {
            return fail(libc::ENOBUFS);
        }

        let origin = self.parse_origin(&caller.read(layout.control, layout.control_bytes as usize)?)?;
        if let SocketState::Netlink(_) = self.sockets[id].state {
            // A list of sockets must not have those that the program has closed.
            self.follow_program();
        }

        self.sockets[id].check_error(caller)?;
        let mut data = Vec::new();
        for [address, length] in &layout.buffers {
            data.extend(caller.read(*address, *length as usize)?);
        }

        let length = data.len();
        self.submit_datagram(id, peer, origin, data)?;
        caller.record_length(index, &layout, length)
    }

    /// Sends a datagram to `peer`, or else to the peer that the socket is connected to.
    pub(super) fn submit_datagram(
        &mut self,
        id: SocketId,
        peer: Option<SocketAddr>,
        origin: Option<Origin>,
        data: Vec<u8>,
    ) -> io::Result<()> {
        let socket = &self.sockets[id];
        if let SocketState::Netlink(protocol) = socket.state {
            for answer in self.answer_requests(protocol, netlink_port(id), &data) {
                self.enqueue(id, Packet::datagram(UNBOUND, UNBOUND, answer));
            }
            return Ok(());
        }

        let Some(remote) = peer.or(socket.remote) else { return fail(libc::EDESTADDRREQ) };
        if peer.is_some_and(|peer| peer.port() == 0) {
            return fail(libc::EINVAL);
        }
        if socket.has_shut_down_writing {
            return fail(libc::EPIPE);
        }
        if remote.port() != DNS_PORT && socket.options.is_set(libc::IPPROTO_IP, libc::IP_RECVERR) {
            self.gaps.push(Gap::Named("IP_RECVERR"));
        }

        let kind = if socket.remote == Some(remote) { PacketType::ConnectedUdp } else { PacketType::Udp };
        let (mut from, to) = self.find_route(id, remote)?;
        if let Some(source) = origin.and_then(|origin| origin.source_for(to.ip())) {
            if source.is_loopback() && !self.is_local(to.ip()) && !is_group_address(to.ip()) {
                return fail(libc::EINVAL);
            }
            from.set_ip(source);
        }

        let packet = Packet::datagram(from, to, data);
        if is_group_address(to.ip()) {
            self.send_to_group(id, packet);
        } else {
            self.send_datagram(Packet { kind, ..packet });
        }
        Ok(())
    }

    /// Emulates the calls that read from a UDP or netlink socket.
    pub(super) fn receive_datagrams(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
    ) -> io::Result<SocketOutcome> {
        let flags = caller.message_flags();
        if flags & libc::MSG_ERRQUEUE != 0 {
            return fail(libc::EAGAIN);
        }

        if let SocketState::Netlink(_) = self.sockets[id].state {
            // The kernel answers during the request, which may have been a short write.
            self.follow_program();
        }

        let socket = &mut self.sockets[id];
        socket.check_error(caller)?;
        if socket.queue.is_empty() {
            let is_at_end = socket.has_shut_down_reading && caller.may_wait();
            return if is_at_end {
                Ok(SocketOutcome::Returns(0))
            } else {
                socket.wait(libc::SO_RCVTIMEO, caller)
            };
        }

        if (socket.queue.len() as u64) < caller.batch_size()
            && flags & libc::MSG_WAITFORONE == 0
            && caller.may_wait()
        {
            self.gaps.push(Gap::Named("the wait of recvmmsg for a full batch"));
        }

        let mut result = 0;
        for index in 0..caller.batch_size() {
            let layout = caller.read_message(index)?;
            let socket = &mut self.sockets[id];
            let is_consuming = flags & libc::MSG_PEEK == 0;
            let packet = if is_consuming { socket.dequeue(caller)? } else { socket.queue.front().cloned() };
            let Some(packet) = packet else { break };
            if is_consuming {
                self.queued_bytes -= packet.data.len();
            }

            let copied_length = self.copy_datagram(id, &packet, &layout, caller)?;
            let length = if flags & libc::MSG_TRUNC == 0 { copied_length } else { packet.data.len() };
            result = caller.record_length(index, &layout, length)?;
        }

        Ok(SocketOutcome::Returns(result))
    }

    /// Writes a datagram to the program's memory, with its sender, its control messages and its flags.
    /// Returns the bytes that fit.
    fn copy_datagram(
        &self,
        id: SocketId,
        packet: &Packet,
        layout: &Message,
        caller: &SocketCaller<'_>,
    ) -> io::Result<usize> {
        let socket = &self.sockets[id];
        let copied_length = caller.scatter(&layout.buffers, &packet.data)?;
        let sender = if socket.state == SocketState::Udp {
            socket.family.encode(packet.from)
        } else {
            encode_netlink_address(0)
        };
        caller.write_sized(layout.peer, layout.peer_length, &sender)?;
        if layout.header == 0 {
            return Ok(copied_length);
        }

        let room = if layout.control == 0 { 0 } else { layout.control_bytes as usize };
        let (control, mut flags) = self.describe_arrival(id, packet, room);
        if copied_length < packet.data.len() {
            flags |= libc::MSG_TRUNC;
        }
        if !control.is_empty() {
            caller.write(layout.control, &control)?;
        }

        caller.write(
            layout.header + offset_of!(msghdr, msg_controllen) as u64,
            &control.len().next_multiple_of(8).min(room).to_le_bytes(),
        )?;

        caller.write(layout.header + offset_of!(msghdr, msg_flags) as u64, &flags.to_le_bytes())?;
        Ok(copied_length)
    }
}

impl SocketCaller<'_> {
    /// Returns the number of messages that a sendmmsg(2) or recvmmsg(2) asks for.
    fn batch_count(&self) -> Option<u32> {
        if let Data::Messages(_, count) = self.call.transfer()?.data { Some(count) } else { None }
    }

    fn batch_size(&self) -> u64 {
        self.batch_count().map_or(1, |count| count.min(MAX_BATCH_DATAGRAMS).into())
    }

    /// Returns the call's result so far: `length`, or for a batch call the number of datagrams.
    /// A batch stores `length` in `msg_len`.
    fn record_length(&self, index: u64, layout: &Message, length: usize) -> io::Result<i64> {
        if self.batch_count().is_none() {
            return Ok(length as i64);
        }
        self.write(layout.header + offset_of!(mmsghdr, msg_len) as u64, &(length as u32).to_le_bytes())?;
        Ok(index.cast_signed() + 1)
    }
}
