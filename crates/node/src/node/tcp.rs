//! The TCP of traced programs and of the byte streams of async nodes.
//!
//! It knows no system call, no task, no listener and no network. Its user owns the sockets, passes packets in
//! and out, and tells the time in nanoseconds.

use core::net::SocketAddr;

mod aborts;
mod connection;
mod connections;
mod faults;
mod flow;
mod packet;
mod silence;
mod slots;
mod split;
mod timers;

pub use connection::{Connection, Failure, Phase, Settings};
pub use connections::{Arrival, Connections, Transition};
pub use faults::{ConnectionEffect, ConnectionFault, ConnectionFaults, Peer};
pub use flow::{Flow, FlowHeader, MAX_SEGMENT_BYTES};
pub use packet::{Packet, PacketType, TCP_HEADER_BYTES};
pub(crate) use slots::Slot;
pub use split::DataCut;
pub use timers::{Keepalive, Timeouts};

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The number by which the user of a connection knows its socket.
pub type SocketId = usize;

/// The local and the remote address of a connection.
pub type Endpoints = (SocketAddr, SocketAddr);

/// With which other sockets a socket shares its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reuse {
    /// With those that also have SO_REUSEADDR (`address`), unless they listen, or also have SO_REUSEPORT
    /// (`port`).
    ByOptions {
        address: bool,
        port: bool,
    },
    Always,
}

impl Reuse {
    pub fn allows(self, other: Reuse) -> bool {
        match (self, other) {
            (
                Reuse::ByOptions { address, port },
                Reuse::ByOptions { address: other_address, port: other_port },
            ) => (address && other_address) || (port && other_port),
            (Reuse::Always, _) | (_, Reuse::Always) => true,
        }
    }

    pub fn shares_load(self) -> bool {
        matches!(self, Reuse::ByOptions { port: true, .. })
    }
}

/// The buffers of a program's socket, as its connection sees them. No method blocks.
pub trait SocketEnd {
    /// Lets the program write, because the handshake is over. Returns whether it could not do so before.
    fn allow_writes(&mut self) -> bool;

    /// Returns whether the program has closed its end, or both directions are shut down.
    fn has_hung_up(&self) -> bool;

    /// Returns whether the program has closed its end without reading all that was written to it.
    fn has_left_data_unread(&self) -> bool;

    /// Returns the number of bytes that the program has written, and that have not been read.
    fn unread_bytes(&self) -> usize;

    /// Takes the data of one segment from what the program has written.
    fn read(&mut self) -> Written;

    /// Takes as many of the first `length` bytes out of `data` as fit, and returns their number.
    fn write(&mut self, data: &mut Vec<u8>, length: usize) -> usize;

    /// Lets the program read the end of the stream, after the data that has been written.
    fn finish_writing(&mut self);
}

/// The result of [`SocketEnd::read`].
#[derive(Debug)]
pub enum Written {
    Bytes(Vec<u8>),
    Nothing,
    /// The program will write no more.
    End,
}
