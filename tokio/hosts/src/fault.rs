//! The faults that a test can allow. The search decides when they happen.

/// A fault of one host. See [`Role::with_faults`](crate::Role::with_faults).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Fault {
    /// The tasks stop for a while, but the kernel still acknowledges data. Hosts have this by default.
    Pause,
    /// The process is killed, and starts again. Its connections close, and its files stay.
    Kill,
    /// The machine loses power, and starts again. Its peers are not told, and unsynced data may be lost.
    Crash,
}

impl Fault {
    pub(crate) const ALL: [Fault; 3] = [Fault::Pause, Fault::Kill, Fault::Crash];

    /// Returns its name among the kinds of a nemesis.
    pub(crate) fn as_kind(self) -> &'static str {
        match self {
            Fault::Pause => "pause",
            Fault::Kill => "kill",
            Fault::Crash => "crash",
        }
    }
}

/// A fault of the network. See [`Sim::with_faults`](crate::Sim::with_faults).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum NetworkFault {
    /// Some hosts cannot reach others for a while, in one direction or in both.
    Partition,
    /// A partition or a fault of a host lasts for minutes. This needs `Partition`.
    LongOutage,
    /// Packets are lost or duplicated. TCP hides that, but takes longer.
    Flaky,
    /// Packets are delayed, and overtake each other.
    Slow,
    /// One end of a TCP connection resets it. The other end notices that unless the packet is lost.
    Reset,
    /// On a TCP connection, a read, or a write of more than 2 KiB, takes only a part of the bytes.
    Split,
    /// One TCP connection loses all further packets, as when a NAT forgets it. Only this fault is off by
    /// default.
    SilentDrop,
}

impl NetworkFault {
    pub(crate) const ALL: [NetworkFault; 7] = {
        use NetworkFault::*;
        [Partition, LongOutage, Flaky, Slow, Reset, Split, SilentDrop]
    };

    /// Returns its name among the kinds of a nemesis.
    pub(crate) fn as_kind(self) -> &'static str {
        match self {
            NetworkFault::Partition => "partition",
            NetworkFault::LongOutage => "long-outage",
            NetworkFault::Flaky => "flaky",
            NetworkFault::Slow => "slow",
            NetworkFault::Reset => "reset",
            NetworkFault::Split => "split",
            NetworkFault::SilentDrop => "silent-drop",
        }
    }
}
