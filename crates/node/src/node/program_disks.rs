//! The disks of nodes that are real programs.
//! They hold files instead of a durable state, so the simulator only tells them what happens.
//!
//! Users have no path to these types.

use crate::base::id::NodeId;
use crate::base::rng::Stream;
use crate::base::time::Time;

/// What a node loses when it goes down, besides its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataLoss {
    /// Only the process is killed. The operating system still writes its unsynced data to disk.
    Nothing,
    /// A random part of the unsynced writes.
    SomeUnsynced,
    /// All unsynced writes.
    AllUnsynced,
    /// The unsynced writes that the crash state with this number lacks.
    AllButState(u32),
    /// Everything.
    WholeDisk,
}

/// How a sync ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncOutcome {
    /// The data is on disk.
    Durable,
    /// The program gets an error. Its node loses power at the end of the fault.
    Failed,
}

/// The disks of all nodes of a run.
pub trait ProgramDisks {
    /// Ends the oldest sync that a node has [started](super::Context::start_sync).
    fn end_sync(&self, node: NodeId, outcome: SyncOutcome);

    /// Returns the highest number for [`DataLoss::AllButState`] that is worth a run, or 0 if all writes of
    /// the node are synced.
    fn last_crash_state(&self, node: NodeId) -> u32;

    /// Applies a fault to the disk of a node that is down.
    /// Returns the unsynced writes that are lost, in words that follow "n1 loses".
    fn take_down(&self, node: NodeId, now: Time, loss: DataLoss, stream: &mut Stream) -> Option<String>;
}
