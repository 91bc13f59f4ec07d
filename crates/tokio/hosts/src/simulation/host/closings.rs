//! Follows the connections of a run, to find those that one end has closed while the other may still need
//! them, as after an idle timeout or a limit on requests. It sees only packets, and knows no protocol.
//!
//! The end that has connected is the client. A connection that is closed right after its only exchange, or
//! by its client right after any, was no longer needed.
//!
//! After half a second of idleness, hanging up on a request counts as such a closing, too. A closing no
//! longer counts once the other end has dropped the connection, and has got data from that host again.
//! Until then, the judge limits the errors that it explains.

use std::collections::BTreeMap;

use rumormill_node::NodeId;
use rumormill_node::node::tcp::{Packet, PacketType};
use rumormill_node::time::{Span, Time};
use rumormill_steps::judge::causes::ClosingId;

/// Time without data after which a server may also close a connection when the next request arrives.
const IDLE_TIME: Span = Span::from_millis(500);

/// A host and one of its ports.
type Endpoint = (NodeId, u16);

#[derive(Default)]
pub(crate) struct Closings {
    /// By their two ends, the smaller one first.
    connections: BTreeMap<[Endpoint; 2], Connection>,
    closings: Vec<Closing>,
    /// The indices of the closings whose connection is gone, and has not been replaced yet.
    awaiting_data: Vec<usize>,
}

struct Connection {
    client: Endpoint,
    /// When it has last carried data, or its handshake.
    active_at: Time,
    /// When data of the client has arrived, unless the server has sent some since.
    asked_at: Option<Time>,
    has_answered: bool,
    /// Whether it was idle before the client's latest request.
    was_idle: bool,
    /// Whether the client has sent data after an answer, or after a pause.
    is_persistent: bool,
    /// The end that has closed it, with the index of that closing if it counts.
    closed_by: Option<(Endpoint, Option<usize>)>,
}

/// The end of a connection that may make steps fail.
struct Closing {
    closer: NodeId,
    peer: NodeId,
    /// A client's closing can only affect steps of the server.
    /// One of a server can affect any, through proxies.
    is_by_server: bool,
    /// When a request has arrived that has got no answer. The closing is no excuse for that step.
    asked_at: Option<Time>,
    /// Whether the peer has sent anything on the connection since.
    is_met: bool,
    /// When the peer has next got data from the closer, after both had given the connection up.
    replaced_at: Option<Time>,
}

fn to_key(one: Endpoint, other: Endpoint) -> [Endpoint; 2] {
    [one.min(other), one.max(other)]
}

impl Closings {
    pub(crate) fn note_sent(&mut self, from: NodeId, to: NodeId, packet: &Packet, now: Time) {
        let sender = (from, packet.from.port());
        let key = to_key(sender, (to, packet.to.port()));
        if matches!(packet.kind, PacketType::Data | PacketType::Close | PacketType::Reset) {
            self.note_use(key, sender);
        }

        match packet.kind {
            PacketType::Open => _ = self.connections.insert(key, Connection::new(sender, now)),
            PacketType::Data => {
                if let Some(connection) = self.connections.get_mut(&key) {
                    connection.note_sent_data(sender, now);
                }
            }
            PacketType::Close | PacketType::Reset => self.note_end(key, sender, packet.kind, now),
            _ => {}
        }
    }

    pub(crate) fn note_received(&mut self, from: NodeId, to: NodeId, packet: &Packet, now: Time) {
        let sender = (from, packet.from.port());
        let key = to_key(sender, (to, packet.to.port()));
        match packet.kind {
            PacketType::Accept | PacketType::Data => {
                if let Some(connection) = self.connections.get_mut(&key) {
                    connection.note_arrival(sender, now);
                }
                if packet.kind == PacketType::Data {
                    self.note_new_data(from, to, now);
                }
            }
            PacketType::Reset => self.forget(key),
            _ => {}
        }
    }

    /// Notes that one end writes to a connection or drops it, which the other end may have closed.
    fn note_use(&mut self, key: [Endpoint; 2], user: Endpoint) {
        if let Some(Connection { closed_by: Some((closer, Some(index))), .. }) = self.connections.get(&key) {
            self.closings[*index].is_met |= *closer != user;
        }
    }

    /// Notes that one end sends its last packet. The first end to do so closes the connection, and the second
    /// one removes it.
    fn note_end(&mut self, key: [Endpoint; 2], closer: Endpoint, kind: PacketType, now: Time) {
        let Some(connection) = self.connections.get_mut(&key) else { return };
        match connection.closed_by {
            Some((first, _)) if first == closer => return,
            Some(_) => return self.forget(key),
            None => {}
        }

        if !connection.may_be_needed(closer, now) {
            connection.closed_by = Some((closer, None));
            return;
        }

        let (peer, _) = if key[0] == closer { key[1] } else { key[0] };
        let is_by_server = closer != connection.client;
        let is_excused = is_by_server && connection.may_leave_request_unanswered(kind);
        let asked_at = if is_excused { None } else { connection.asked_at };

        connection.closed_by = Some((closer, Some(self.closings.len())));
        self.closings.push(Closing {
            closer: closer.0,
            peer,
            is_by_server,
            asked_at,
            is_met: false,
            replaced_at: None,
        });
    }

    /// Removes a connection that both ends have given up.
    fn forget(&mut self, key: [Endpoint; 2]) {
        if let Some(Connection { closed_by: Some((_, Some(index))), .. }) = self.connections.remove(&key) {
            self.awaiting_data.push(index);
        }
    }

    /// Notes that a host gets data from another one. That replaces the connections which the sender has
    /// closed, and which both have given up.
    fn note_new_data(&mut self, from: NodeId, to: NodeId, now: Time) {
        self.awaiting_data.retain(|index| {
            let closing = &mut self.closings[*index];
            if closing.closer == from && closing.peer == to {
                closing.replaced_at = Some(now);
            }
            closing.replaced_at.is_none()
        });
    }

    /// Returns the closed connections that may have failed a step of this host that has begun at this time.
    /// A closing counts unless it has cut off a request of that very step, a client has closed its connection
    /// to another host, or the connection was replaced before the step.
    ///
    /// A closing gets a new id when its peer meets it, so that the time to recover begins again.
    pub(crate) fn list_causes(&self, host: NodeId, began: Time) -> Vec<ClosingId> {
        let causes = (0..).zip(&self.closings).filter(|(_, closing)| {
            (closing.is_by_server || closing.peer == host)
                && closing.asked_at.is_none_or(|at| at <= began)
                && closing.replaced_at.is_none_or(|at| at >= began)
        });
        causes.map(|(index, closing)| ClosingId(2 * index + u64::from(closing.is_met))).collect()
    }
}

impl Connection {
    fn new(client: Endpoint, now: Time) -> Connection {
        Connection {
            client,
            active_at: now,
            asked_at: None,
            has_answered: false,
            was_idle: false,
            is_persistent: false,
            closed_by: None,
        }
    }

    /// Returns whether the other end may still need a connection that is closed now: time has passed since
    /// its last data, or the server closes one that the client uses for several requests.
    fn may_be_needed(&self, closer: Endpoint, now: Time) -> bool {
        now > self.active_at || (closer != self.client && self.is_persistent)
    }

    /// Returns whether a right server may close the connection with this packet although a request has
    /// arrived: the connection was idle before, or it is persistent and a reset shows that the request was
    /// not read.
    fn may_leave_request_unanswered(&self, kind: PacketType) -> bool {
        self.was_idle || (kind == PacketType::Reset && self.is_persistent)
    }

    /// Notes that one end sends data. That of the client is a request, and that of the server answers it.
    fn note_sent_data(&mut self, sender: Endpoint, now: Time) {
        if sender == self.client {
            self.is_persistent |= self.has_answered || now > self.active_at;
            self.was_idle |= now.since(self.active_at) >= IDLE_TIME;
        } else {
            self.has_answered |= self.asked_at.take().is_some();
            self.was_idle = false;
        }
        self.active_at = now;
    }

    fn note_arrival(&mut self, sender: Endpoint, now: Time) {
        if sender == self.client {
            self.asked_at = Some(now);
        }
        self.active_at = now;
    }
}
