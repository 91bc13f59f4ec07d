//! The calls of tcp(7), on top of the stack of byte streams. That stack knows only hosts and ports, so the
//! addresses of a connection are kept here.

use std::collections::VecDeque;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::fd::RawFd;
use std::task::Poll;

use libc::{EAGAIN, EINVAL, ENOTCONN, EOPNOTSUPP, EPIPE};
use rumormill_node::NodeId;
use rumormill_node::node::streams::Readiness;
use rumormill_node::node::tcp::{MAX_SEGMENT_BYTES, SocketId};

use super::addresses::{Family, Route, to_local_source};
use super::{Errno, Kernel, Received, Socket, SocketKey, State};
use crate::simulation::session::refusal::Refusal;

/// A port on which nothing listens.
const CLOSED_PORT: u16 = 0;

/// Maximum number of free ports that `connect` tries. Closed sockets may still use some.
const MAX_PORT_ATTEMPTS: usize = 1_000;

/// The upper bound of the argument of `listen` (`somaxconn`).
const MAX_BACKLOG: u32 = 4_096;

/// The connections that wait for `accept`.
pub(super) struct Backlog {
    pub(super) sockets: VecDeque<SocketKey>,
    /// The number of them from which on no handshake begins. Those that have begun may exceed it.
    capacity: usize,
}

#[derive(Clone, Copy)]
pub(super) struct Connection {
    pub(super) id: SocketId,
    /// Linux reports an error once. Afterwards a read gets the end, and a write gets EPIPE.
    has_reported_error: bool,
    is_reading_shut_down: bool,
}

impl Connection {
    fn new(id: SocketId) -> Connection {
        Connection { id, has_reported_error: false, is_reading_shut_down: false }
    }

    fn find_pending_error(self, readiness: Readiness) -> Option<i32> {
        if self.has_reported_error || !readiness.has_failed {
            return None;
        }

        match readiness.error? {
            ErrorKind::BrokenPipe => Some(EPIPE),
            ErrorKind::ConnectionRefused => Some(libc::ECONNREFUSED),
            ErrorKind::TimedOut => Some(libc::ETIMEDOUT),
            _ => Some(libc::ECONNRESET),
        }
    }

    /// Returns the events of epoll that hold for it.
    pub(super) fn to_events(self, readiness: Readiness) -> i32 {
        let has_ended = readiness.error.is_some();
        let is_reading_over = has_ended || readiness.has_peer_ended || self.is_reading_shut_down;
        let is_writing_over = has_ended || readiness.is_shut_down;
        let events = [
            (libc::EPOLLIN, is_reading_over || readiness.readable_bytes > 0),
            (libc::EPOLLOUT, is_writing_over || readiness.has_room),
            (libc::EPOLLRDHUP, is_reading_over),
            (libc::EPOLLHUP, is_reading_over && is_writing_over),
            (libc::EPOLLERR, self.find_pending_error(readiness).is_some()),
        ];
        events.iter().filter(|(_, holds)| *holds).map(|(event, _)| event).sum()
    }
}

impl Socket {
    fn connection(&self) -> Connection {
        let State::Connected(connection) = self.state else { unreachable!("it is connected") };
        connection
    }
}

impl Kernel {
    fn connection_of(&self, key: SocketKey) -> Connection {
        self.sockets[&key].connection()
    }

    pub(super) fn watch_tcp(&self, key: SocketKey) -> Readiness {
        let socket = &self.sockets[&key];
        self.stack.lock().watch(socket.connection().id, &socket.watch.waker)
    }

    pub(super) fn is_established(&self, key: SocketKey) -> bool {
        let readiness = self.watch_tcp(key);
        readiness.was_established && readiness.error.is_none()
    }

    pub(super) fn take_tcp_error(&mut self, key: SocketKey) -> Option<i32> {
        let connection = self.connection_of(key);
        let error = connection.find_pending_error(self.watch_tcp(key))?;
        self.connection_ended_at = Some(self.now);
        self.socket_mut(key).state = State::Connected(Connection { has_reported_error: true, ..connection });
        Some(error)
    }

    pub(crate) fn listen(&mut self, fd: RawFd, backlog: i32) -> Errno<()> {
        let key = self.find_socket(fd)?;
        // Linux takes a negative number for a large one, and lets one more connection wait.
        let capacity = backlog.cast_unsigned().min(MAX_BACKLOG) as usize + 1;
        match &mut self.socket_mut(key).state {
            State::Unconnected => {}
            State::Listening(backlog) => {
                backlog.capacity = capacity;
                self.limit_backlog(self.sockets[&key].port());
                return Ok(());
            }
            State::Connected(_) => return Err(EINVAL),
            State::Udp(_) | State::Netlink(_) => return Err(EOPNOTSUPP),
        }

        let port = self.ensure_bound(key)?;
        self.check_conflicts(key)?;
        self.socket_mut(key).state = State::Listening(Backlog { sockets: VecDeque::new(), capacity });
        // The listeners of all addresses share the port of the stack.
        _ = self.stack.lock().listen(port);
        self.limit_backlog(port);
        self.sockets[&key].watch.waker.wake_by_ref();
        Ok(())
    }

    /// Tells the stack for how many more connections the listeners of a port have room.
    fn limit_backlog(&self, port: u16) {
        let mut room = 0;
        for (_, socket) in self.list_bound(port) {
            if let State::Listening(backlog) = &socket.state {
                room += backlog.capacity.saturating_sub(backlog.sockets.len());
            }
        }
        self.stack.lock().limit_backlog(port, room);
    }

    /// Moves the new connections of a listener's port from the stack to the listeners of their addresses.
    pub(super) fn fill_backlogs(&mut self, key: SocketKey) {
        let port = self.sockets[&key].port();
        loop {
            let next = self.stack.lock().poll_accept(port, &self.sockets[&key].watch.waker);
            let Poll::Ready((id, node)) = next else { break };
            if self.add_to_backlog(id, node, port).is_none() {
                self.reset(id);
            }
        }
        self.limit_backlog(port);
    }

    /// Returns `None` if no listener has its address. A connection that has ended is accepted, too.
    fn add_to_backlog(&mut self, id: SocketId, node: NodeId, port: u16) -> Option<()> {
        let peer_port = self.stack.lock().call(id).peer_port()?;
        let mut local = self.to_address(self.me, port);
        let mut peer = self.to_address(node, peer_port);
        if node == self.me {
            local.set_ip(self.local_targets.get(&peer_port)?.ip());
            peer.set_ip(to_local_source(local.ip()));
        } else {
            local = self.find_arrival(peer, local, Socket::is_listening);
        }

        let listener = self.find_receiver(peer, local, Socket::is_listening)?;
        let key = self.add_socket(self.sockets[&listener].family, State::Unconnected);
        self.socket_mut(key).options = self.sockets[&listener].options.clone();
        self.attach(key, id, local, peer);

        let listener = self.socket_mut(listener);
        if let State::Listening(backlog) = &mut listener.state {
            backlog.sockets.push_back(key);
        }
        listener.watch.rearm(libc::EPOLLIN);
        Some(())
    }

    fn attach(&mut self, key: SocketKey, id: SocketId, local: SocketAddr, peer: SocketAddr) {
        let socket = self.socket_mut(key);
        socket.state = State::Connected(Connection::new(id));
        socket.peer = Some(peer);
        socket.watch.rearm(libc::EPOLLOUT);
        self.set_local_address(key, Some(local));
        self.apply_options(key);
    }

    fn reset(&self, id: SocketId) {
        let mut stack = self.stack.lock();
        if let Some(settings) = stack.call(id).settings_mut() {
            settings.resets_on_close = true;
        }
        stack.close(id);
    }

    pub(super) fn close_listener(&mut self, port: u16, backlog: Backlog) {
        for key in backlog.sockets {
            self.reset(self.connection_of(key).id);
            self.sockets.remove(&key);
            self.ports.remove(port, key);
        }

        match self.list_bound(port).find(|(_, other)| other.is_listening()) {
            Some((_, other)) => other.watch.waker.wake_by_ref(),
            None => self.stack.lock().stop_listening(port),
        }
    }

    pub(crate) fn accept(&mut self, fd: RawFd, flags: i32) -> Errno<(RawFd, Option<SocketAddr>)> {
        let listener = self.find_socket(fd)?;
        let next = match &mut self.socket_mut(listener).state {
            State::Listening(backlog) => backlog.sockets.pop_front(),
            State::Unconnected | State::Connected(_) => return Err(EINVAL),
            State::Udp(_) | State::Netlink(_) => return Err(EOPNOTSUPP),
        };

        let key = next.ok_or_else(|| self.check_wait(listener, EAGAIN, "accept", 0))?;
        self.limit_backlog(self.sockets[&listener].port());
        let peer = self.sockets[&key].peer.map(|peer| self.show(key, peer));
        Ok((self.open_with_flags(key, flags), peer))
    }

    pub(super) fn connect_tcp(&mut self, key: SocketKey, address: SocketAddr) -> Errno<()> {
        if self.sockets[&key].is_blocking {
            return Err(self.refuse(Refusal::Blocking("connect")));
        }
        if address.is_ipv4() && self.sockets[&key].family == Family::V6 {
            return Err(EINVAL);
        }

        let Route { node, source, target } = self.find_route(key, address)?;
        // The stack would accept the connection for a listener on any other address.
        let is_closed = node == self.me && self.find_receiver(target, target, Socket::is_listening).is_none();
        let peer_port = if is_closed { CLOSED_PORT } else { target.port() };
        if is_closed {
            self.note_closed_port(target);
        }

        for _ in 0..MAX_PORT_ATTEMPTS {
            let port = match self.sockets[&key].local {
                Some(local) => local.port(),
                None => self.take_free_port()?,
            };
            let Some(id) = self.stack.lock().connect_from(port, node, peer_port, self.now) else { continue };

            if node == self.me {
                self.local_targets.insert(port, target);
            }
            self.attach(key, id, SocketAddr::new(source, port), target);
            return Err(libc::EINPROGRESS);
        }
        Err(libc::EADDRNOTAVAIL)
    }

    pub(super) fn explain_second_connect(&mut self, key: SocketKey) -> i32 {
        let error = if self.watch_tcp(key).was_established { libc::EISCONN } else { libc::EALREADY };
        self.take_error(key).unwrap_or(error)
    }

    /// Sends the bytes that fit, and tells reports if those are not all.
    pub(super) fn send_some_tcp(&mut self, key: SocketKey, data: &[u8]) -> Errno<usize> {
        let sent_bytes = self.send_tcp(key, data)?;
        if sent_bytes < data.len()
            && let Some(output) = &self.output
        {
            let peer = self.stack.lock().call(self.connection_of(key).id).peer();
            output.note_short_write(sent_bytes, data.len(), &peer);
        }
        Ok(sent_bytes)
    }

    fn send_tcp(&mut self, key: SocketKey, data: &[u8]) -> Errno<usize> {
        let id = self.connection_of(key).id;
        let readiness = self.watch_tcp(key);
        if readiness.error.is_some() {
            self.stack.lock().call(id).note_failed_write();
        }
        if readiness.error.is_some() || readiness.is_shut_down {
            return Err(self.take_error(key).unwrap_or(EPIPE));
        }
        if !readiness.has_room && !data.is_empty() {
            return Err(EAGAIN);
        }

        let waker = &self.sockets[&key].watch.waker;
        let mut stack = self.stack.lock();
        let mut sent_bytes = 0;
        for chunk in data.chunks(MAX_SEGMENT_BYTES) {
            let result = stack.call(id).poll_write(waker, chunk);
            let Poll::Ready(Ok(length)) = result else { break };
            sent_bytes += length;
            if length < chunk.len() {
                break;
            }
        }
        Ok(sent_bytes)
    }

    /// Sends all bytes, as a blocking call does. Fails with EAGAIN where that call would wait.
    pub(super) fn send_all_tcp(&mut self, key: SocketKey, data: &[u8]) -> Errno<usize> {
        let mut sent_bytes = self.send_tcp(key, data)?;
        while sent_bytes < data.len() {
            match self.send_tcp(key, &data[sent_bytes..])? {
                0 => return Err(EAGAIN),
                length => sent_bytes += length,
            }
        }
        Ok(sent_bytes)
    }

    pub(super) fn receive_tcp(&mut self, key: SocketKey, max_bytes: usize, flags: i32) -> Errno<Received> {
        let connection = self.connection_of(key);
        let mut stack = self.stack.lock();
        let mut call = stack.call(connection.id);
        let length = call.readable_bytes().min(max_bytes);
        if call.readable_bytes() > 0 && (max_bytes == 0 || flags & libc::MSG_PEEK != 0) {
            return Ok(Received { data: call.peek(length), ..Received::default() });
        }

        let result = call.poll_take(&self.sockets[&key].watch.waker, length.max(1));
        drop(stack);

        if matches!(&result, Poll::Ready(Ok(data)) if data.is_empty()) {
            self.connection_ended_at = Some(self.now);
        }
        let data = match result {
            Poll::Ready(Ok(data)) => data,
            Poll::Ready(Err(_)) => self.take_error(key).map_or(Ok(Vec::new()), Err)?,
            Poll::Pending if connection.is_reading_shut_down => Vec::new(),
            Poll::Pending => return Err(EAGAIN),
        };
        Ok(Received { data, ..Received::default() })
    }

    pub(crate) fn shut_down(&mut self, fd: RawFd, how: i32) -> Errno<()> {
        let key = self.find_socket(fd)?;
        let mut connection = match self.sockets[&key].state {
            _ if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how) => return Err(EINVAL),
            _ if self.has_ended() => return Ok(()),
            State::Connected(connection) if self.is_established(key) => connection,
            State::Connected(_) | State::Unconnected => return Err(ENOTCONN),
            State::Netlink(_) => return Err(EOPNOTSUPP),
            State::Listening(_) | State::Udp(_) => {
                return Err(self.refuse(Refusal::Missing("`shutdown` on a listener or on UDP")));
            }
        };

        if how != libc::SHUT_RD {
            self.stack.lock().call(connection.id).shut_down().or(Err(ENOTCONN))?;
        }
        connection.is_reading_shut_down |= how != libc::SHUT_WR;
        self.socket_mut(key).state = State::Connected(connection);
        self.sockets[&key].watch.waker.wake_by_ref();
        Ok(())
    }
}
