//! Tells from the order of the data on a connection which side is expected to send next, for reports.

use super::tcp::{Connection, Phase};
use super::{SocketTable, names};
use crate::{Blocker, Peer};

impl Connection {
    fn to_peer(&self) -> Peer {
        let address = self.endpoints.1;
        Peer { address, host: names::address_to_node(address.ip()), is_server: self.has_opened }
    }

    /// Returns what a reader waits for.
    fn to_read_blocker(&self) -> Blocker {
        match (self.phase, self.last_sent_at) {
            (Phase::Opening, _) => Blocker::Connect(self.to_peer()),
            (_, Some(_)) if self.has_opened => Blocker::Reply(self.to_peer()),
            (_, None) if self.has_received_data => Blocker::MoreData(self.to_peer()),
            _ => Blocker::Input,
        }
    }
}

impl SocketTable {
    fn find_connection(&self, file_name: &str) -> Option<&Connection> {
        let socket = &self.sockets[*self.ids_by_name.get(file_name)?];
        self.connections.get((socket.local, socket.remote?))
    }

    /// Returns what a thread waits for that reads the file with this name, if that is a connection.
    pub(crate) fn find_read_blocker(&self, file_name: &str) -> Option<Blocker> {
        self.find_connection(file_name).map(Connection::to_read_blocker)
    }

    /// The same for a thread that writes or connects.
    pub(crate) fn find_write_blocker(&self, file_name: &str) -> Option<Blocker> {
        let connection = self.find_connection(file_name)?;
        let blocker = if connection.phase == Phase::Opening { Blocker::Connect } else { Blocker::Room };
        Some(blocker(connection.to_peer()))
    }

    /// Returns the peers that have not replied to the last data on a connection of this node, each with the
    /// time of that data.
    pub(crate) fn list_awaited_replies(&self) -> Vec<(Peer, u64)> {
        let open =
            self.connections.iter().filter(|each| each.has_opened && !each.is_orphan && !each.has_ended());
        open.filter_map(|connection| Some((connection.to_peer(), connection.last_sent_at?))).collect()
    }
}
