//! What the threads of a node wait for.
//! Whether a wait is a hang depends on the requests of a run, which this module does not know.

use std::net::SocketAddr;

use rumormill_node::base::id::NodeId;

/// Something in a node that cannot go on.
#[derive(Clone, Debug)]
pub struct Waiter {
    pub kind: WaiterKind,
    pub place: Option<Place>,
    pub blocker: Blocker,
    /// When it began to wait, in nanoseconds of the node's time. Of a goroutine that is unknown.
    pub since: Option<u64>,
    /// The process and the address of the futex that it waits on, if that may be a lock or a condition.
    pub futex: Option<(i32, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaiterKind {
    /// A thread, by a number that is unique in its node.
    Thread(u32),
    Goroutine,
    /// A connection that the node has opened, and for which no thread waits, as in an event loop.
    Connection,
}

/// What tells a waiter from the others.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Place {
    /// The innermost function of the program itself.
    Function(String),
    /// The name of a thread, without its number.
    Name(String),
}

/// What a waiter waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Blocker {
    /// A mutex of the C library, with the name of its variable, and the thread that holds it unless that has
    /// ended.
    Mutex {
        name: Option<String>,
        holder: Option<u32>,
    },
    /// A mutex of Go.
    Lock,
    /// Any other futex. A lock cannot be told from the condition at which a pool waits for work.
    Futex,
    /// A lock on the file with this name.
    FileLock(String),
    /// Data on a connection on which the node has sent the last data, and which it has opened.
    Reply(Peer),
    /// Data on a connection on which the peer has sent the last data.
    MoreData(Peer),
    /// Room in a connection.
    Room(Peer),
    Connect(Peer),
    Sync,
    Child,
    PipeData,
    PipeRoom,
    ChannelSend,
    /// A receive from a channel, a select, a condition or a wait group of Go.
    OtherGoroutine,
    /// The end of one of several sleeps in a row.
    Sleep,
    /// The next request, connection or event.
    Input,
}

/// The other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    pub address: SocketAddr,
    /// The node or the host of a client that has this address.
    pub host: Option<NodeId>,
    /// Whether the peer has accepted the connection, so that its port says what it is.
    pub is_server: bool,
}

/// What runs in a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runtime {
    Go,
    Java,
    Python,
    Node,
    Shell,
    Other,
}
