//! Primary-backup over TCP, with epochs and quorums. Any server takes a client's request, and forwards it to
//! the primary, which copies its whole state to a backup before it replies.
//! The system knows nothing of the simulator.

mod client;
mod replica;
mod rpc;
mod server;

pub use client::Client;
pub use server::serve;

#[derive(Clone, Copy, PartialEq)]
pub enum Bug {
    /// Any reply to a probe counts as a sign of a healthy primary. But a server that has restarted replies
    /// although it no longer serves its epoch, so no server takes over, and every request is refused.
    ProbeIgnoresRole,
    /// The primary copies the registers to the backups, but not the clients' sessions. After a failover, the
    /// retry of a write is applied a second time, and overwrites a later write.
    LocalSessions,
    /// The primary acknowledges a retry as soon as it finds the write in the client's session.
    /// But the first attempt may have reached no backup, so a failover loses an acknowledged write.
    EarlyRetryAck,
    /// A new primary takes the state that it has adopted for committed, and serves reads from it. But that
    /// state may hold a write that only this server has, so the next failover undoes what a client has read.
    UncommittedTakeover,
}
