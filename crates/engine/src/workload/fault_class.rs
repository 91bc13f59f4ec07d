//! Classes of faults that a nemesis can draw, under the names that `--nemesis` takes.

use std::fmt;

/// A class of faults that a nemesis can draw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultClass {
    /// Links are cut and later restored.
    Partition,
    /// Hosts go down, and nodes restart from their disks.
    Crash,
    /// A host goes down and loses its disk. Judges excuse the loss of values that only this node had.
    ///
    /// Together with other faults, wipes can destroy every copy of a value before it is passed on.
    /// No protocol can prevent that.
    Wipe,
    /// Hosts are paused. After the pause they process everything that arrived in the meantime.
    Pause,
    /// Links drop and duplicate messages.
    Flaky,
    /// Links delay messages for a long time and reorder them.
    Slow,
    /// Clocks are ahead or behind, and run too fast or too slowly.
    Skew,
    /// Processes are killed, possibly all at once, and nodes restart from their disks.
    Kill,
    /// Processes are stopped, possibly all at once, and lose most messages that are sent to them in the
    /// meantime.
    Suspend,
}

impl FaultClass {
    /// All classes.
    pub const ALL: [FaultClass; 9] = [
        FaultClass::Partition,
        FaultClass::Crash,
        FaultClass::Wipe,
        FaultClass::Pause,
        FaultClass::Flaky,
        FaultClass::Slow,
        FaultClass::Skew,
        FaultClass::Kill,
        FaultClass::Suspend,
    ];

    /// Returns the name that `--nemesis` takes.
    pub const fn name(self) -> &'static str {
        match self {
            FaultClass::Partition => "partition",
            FaultClass::Crash => "crash",
            FaultClass::Wipe => "wipe",
            FaultClass::Pause => "pause",
            FaultClass::Flaky => "flaky",
            FaultClass::Slow => "slow",
            FaultClass::Skew => "skew",
            FaultClass::Kill => "kill",
            FaultClass::Suspend => "suspend",
        }
    }
}

impl fmt::Display for FaultClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
