//! Tells from the order of the data on a connection which side is expected to send next, for reports.

use rumormill_node::node::tcp::Phase;

use super::{Connection, SocketTable, names};
use crate::{Blocker, Peer};

fn to_peer(connection: &Connection) -> Peer {
    let address = connection.endpoints.1;
    Peer { address, host: names::address_to_node(address.ip()), is_server: connection.has_opened }
}

/// Returns what a reader waits for.
fn to_read_blocker(connection: &Connection) -> Blocker {
    match (connection.phase, connection.last_sent_at) {
        (Phase::Opening, _) => Blocker::Connect(to_peer(connection)),
        (_, Some(_)) if connection.has_opened => Blocker::Reply(to_peer(connection)),
        (_, None) if connection.has_received_data => Blocker::MoreData(to_peer(connection)),
        _ => Blocker::Input,
    }
}

impl SocketTable {
    fn find_connection(&self, file_name: &str) -> Option<&Connection> {
        let socket = &self.sockets[*self.ids_by_name.get(file_name)?];
        self.connections.get((socket.local, socket.remote?))
    }

    /// Returns what a thread waits for that reads the file with this name, if that is a connection.
    pub(crate) fn find_read_blocker(&self, file_name: &str) -> Option<Blocker> {
        self.find_connection(file_name).map(to_read_blocker)
    }

    /// The same for a thread that writes or connects.
    pub(crate) fn find_write_blocker(&self, file_name: &str) -> Option<Blocker> {
        let connection = self.find_connection(file_name)?;
        let blocker = if connection.phase == Phase::Opening { Blocker::Connect } else { Blocker::Room };
        Some(blocker(to_peer(connection)))
    }

    /// Returns the peers that have not replied to the last data on a connection of this node, each with the
    /// time of that data.
    pub(crate) fn list_awaited_replies(&self) -> Vec<(Peer, u64)> {
        let open =
            self.connections.iter().filter(|each| each.has_opened && !each.is_orphan && !each.has_ended());
        open.filter_map(|connection| Some((to_peer(connection), connection.last_sent_at?))).collect()
    }
}
