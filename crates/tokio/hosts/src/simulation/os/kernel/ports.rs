//! The sockets of a process by their local ports. This module knows no address.
//!
//! The plain version looks at all sockets for each `connect` and `accept`, which is quadratic in the number
//! of connections.

use std::collections::BTreeSet;

use super::SocketKey;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PortUse {
    /// A listener, a socket of UDP, or one of TCP that is only bound.
    Bound,
    /// A connection. All that a listener has accepted share its port.
    Connected,
}

#[derive(Default)]
pub(super) struct Ports(BTreeSet<(u16, PortUse, SocketKey)>);

impl Ports {
    pub(super) fn insert(&mut self, port: u16, usage: PortUse, key: SocketKey) {
        self.0.insert((port, usage, key));
    }

    pub(super) fn remove(&mut self, port: u16, key: SocketKey) {
        self.0.remove(&(port, PortUse::Bound, key));
        self.0.remove(&(port, PortUse::Connected, key));
    }

    pub(super) fn list(&self, port: u16, usage: PortUse) -> impl Iterator<Item = SocketKey> {
        self.0.range((port, usage, 0)..=(port, usage, SocketKey::MAX)).map(|(_, _, key)| *key)
    }

    pub(super) fn list_all(&self, port: u16) -> impl Iterator<Item = SocketKey> {
        self.list(port, PortUse::Bound).chain(self.list(port, PortUse::Connected))
    }
}
