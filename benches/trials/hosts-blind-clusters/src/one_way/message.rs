//! The datagrams of Multi-Paxos. Any of them may be lost, duplicated or delayed.

use std::io;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tokio::net::UdpSocket;

use crate::store::Request;
use crate::term::Term;

/// The size of a buffer that holds any datagram, in bytes.
pub const MAX_DATAGRAM_BYTES: usize = 65_536;

/// A position in the log.
pub type Slot = usize;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub enum Command {
    NoOp,
    Execute(Request),
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Vote {
    pub slot: Slot,
    pub ballot: Term,
    pub command: Command,
}

/// A datagram to a server.
#[derive(Serialize, Deserialize)]
pub enum Message {
    Request(Request),
    Prepare { ballot: Term, first: Slot },
    Promise { ballot: Term, votes: Vec<Vote> },
    Accept(Vote),
    Accepted { ballot: Term, slot: Slot },
    Rejected { promised: Term },
    Heartbeat { ballot: Term, chosen_count: usize },
    Fetch { first: Slot },
    Chosen { first: Slot, commands: Vec<Command> },
}

/// A datagram to a client.
#[derive(Serialize, Deserialize)]
pub enum Reply {
    Done { sequence: u64, value: Option<u64> },
    NotLeader { sequence: u64 },
}

/// Sends a datagram. An error of the socket counts as a loss, from which the protocol recovers.
pub async fn send(socket: &UdpSocket, to: SocketAddr, datagram: &impl Serialize) -> io::Result<()> {
    let _ = socket.send_to(&serde_json::to_vec(datagram)?, to).await;
    Ok(())
}
