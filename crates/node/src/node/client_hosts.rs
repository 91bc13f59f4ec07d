//! The hosts of client programs, which take the requests of a workload and speak a server's own protocol to
//! the nodes.
//!
//! They are not members of the cluster: they apply the faults of their links themselves, and their packets
//! are only annotations of a run. Only external programs have such hosts, and users have a path only to
//! [`PacketHost`].

use std::fmt;

use super::{Call, Context, Node, RequestOf};
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Time;

/// The hosts of all client programs of a run. They keep their own queue of events.
pub trait ClientHosts<N: Node> {
    /// Returns the next event.
    fn next_due(&self) -> Option<DueEvent>;

    /// Returns the time before which no further request may begin.
    fn requests_wait_until(&self) -> Time;

    /// Returns the time until which the hosts repeat a final request that has failed.
    /// Its timeout counts from then. The hosts may postpone that time while a request makes progress.
    fn repeats_final_requests_until(&self) -> Time;

    /// Begins the check of recovery: from now on requests wait for servers that are not ready, and the hosts
    /// repeat none.
    fn begin_check(&self, now: Time);

    /// Returns the nodes whose servers should be ready, but are not.
    fn unready_servers(&self) -> Vec<NodeId>;

    /// Returns how often the server of a node has started.
    /// The hosts also restart servers on nodes that stay up.
    fn count_starts(&self, node: NodeId) -> u32;

    /// Removes and returns the packets that have arrived since the last call, for the observers.
    fn take_packets(&self) -> Vec<HostedPacket<N::Message>>;

    /// Handles an event, also if the node of the context is down.
    /// Returns an input that arrives at this node now.
    fn handle(&self, event: ClientHostEvent<N>, ctx: &mut Context<'_, N>) -> Option<HostedInputOf<N>>;
}

/// An input from the hosts of clients.
/// Either kind waits while its node is paused, and is lost while the node is down.
#[derive(Clone, Debug)]
pub enum HostedInput<M, T> {
    /// A packet.
    Message(M),
    /// Work that is due on the node. It reaches `on_timer`, although the node has not set it.
    Timer(T),
}

/// The inputs that a node gets from the hosts of clients.
pub type HostedInputOf<N> = HostedInput<<N as Node>::Message, <N as Node>::Timer>;

/// The next event of the clients' hosts.
#[derive(Clone, Copy, Debug)]
pub struct DueEvent {
    /// When it is due.
    pub at: Time,
    /// The node that it concerns.
    pub node: NodeId,
    /// Whether it only lets a client run.
    /// Like the ticks of a node, such events are not counted, so the digest does not depend on them.
    pub is_tick: bool,
}

/// What the hosts of clients get to know.
pub enum ClientHostEvent<N: Node> {
    /// A client of the workload sends a request.
    Request(HostedRequest<RequestOf<N>>),
    /// The client no longer waits for the response to this call.
    TimedOut(Call),
    /// The event of [`ClientHosts::next_due`] is due.
    Due,
}

/// A request for a client program.
#[derive(Debug)]
pub struct HostedRequest<Q> {
    /// The body of the request.
    pub request: Q,
    /// The token for its response.
    pub call: Call,
    /// The client as the history names it.
    pub client: ClientId,
    /// The client as the schedule names it. Unlike `client`, it stays the same after an unknown outcome.
    pub worker: ClientId,
    /// Whether it is one of the final reads.
    pub is_final: bool,
}

/// A packet that has travelled outside the simulator's network.
#[derive(Debug)]
pub struct HostedPacket<M> {
    /// The sender.
    pub src: PacketHost,
    /// The receiver.
    pub dst: PacketHost,
    /// When it was sent.
    pub sent: Time,
    /// The packet.
    pub body: M,
}

/// The sender or the receiver of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum PacketHost {
    /// A node.
    Node(NodeId),
    /// The host of the program that acts for this client.
    Client(ClientId),
    /// The host on which the checks of a system file run.
    Checks,
}

impl fmt::Display for PacketHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PacketHost::Node(node) => node.fmt(f),
            PacketHost::Client(client) => client.fmt(f),
            PacketHost::Checks => f.write_str("check"),
        }
    }
}
