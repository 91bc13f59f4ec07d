//! Multi-Paxos over UDP. All messages are one-way, and both reads and writes go through the log.
//! The system knows nothing of the simulator.

mod acceptor;
mod client;
mod message;
mod server;

pub use client::Client;
pub use server::serve;

#[derive(Clone, Copy, PartialEq)]
pub enum Bug {
    /// A follower takes its vote for the chosen command as soon as the leader's heartbeat covers that slot.
    /// But a vote from an earlier ballot may be for another command, so the logs diverge.
    CommitAnyBallot,
    /// A new leader proposes again in the slots that have votes, but puts no no-op in the gaps between them.
    /// Nothing is ever chosen in such a gap, so no later command is executed while this leader lasts.
    UnfilledGap,
    /// A new leader uses a peer's vote only for a slot in which it has no vote of its own.
    /// But only the vote with the highest ballot is safe, so the leader may replace a chosen command.
    OwnVoteWins,
    /// An acceptor syncs its votes, but not its promises. After a crash it may vote for the old leader,
    /// although the new leader relies on its promise, so that two commands are chosen in one slot.
    UnsyncedPromise,
}
