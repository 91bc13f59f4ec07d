//! The faults that a test can allow. The search decides when they happen.

use rumormill_engine::sim::fault::NemesisKind;

/// A set of faults. It is a trait, because users could call any public method.
pub trait FaultSet<const COUNT: usize>: Copy {
    /// All faults of the set.
    const ALL: [Self; COUNT];

    /// Returns the kind with which a nemesis draws a fault, unless it only follows from other faults.
    fn to_kind(self) -> Option<NemesisKind>;
}

/// A fault of one host or node, which `with_faults` allows and `without_faults` rules out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Fault {
    /// The tasks stop for a while, but the kernel still acknowledges data. Hosts have this by default.
    Pause,
    /// The process is killed, and starts again. Its connections close, and its files stay.
    /// Hosts that sync a file have this by default.
    Kill,
    /// The machine loses power, and starts again. Its peers are not told, and unsynced data may be lost.
    /// Hosts that sync a file have this by default.
    Crash,
    /// The wall clock is up to 5 s wrong, and all clocks and timers run at half to twice the correct speed.
    /// `max_clock_drift` narrows that range.
    ClockSkew,
    /// The wall clock steps forward or back by 1 s to 9 hours, and later returns. `Instant` is not affected.
    ClockStep,
    /// Syncs of files are slow, or fail with `EIO`, and reads fail or are cut short. After a failed sync the
    /// machine also loses power.
    FailingDisk,
    /// A write to a file is cut short, and the next one fails with `StorageFull`.
    FullDisk,
    /// The machine loses power, and starts again with an empty disk. In one run, only one host does so, or as
    /// many nodes as the test `tolerates`.
    Wipe,
    /// A crash also flips a bit of a synced file, or zeroes a block. It spares the last synced write of a
    /// file, which no program can tell from a torn one. A run has one such place on a host, and no more hosts
    /// than with `Wipe`, whose number it shares. The host may stop then, and gets the right bytes back.
    Damage,
    /// The same for a synced write that the disk has lost, so that the file has its earlier bytes there.
    LostWrite,
    /// The process handles an input only every 5 to 320 ms, and its other inputs wait.
    Busy,
}

impl FaultSet<11> for Fault {
    const ALL: [Fault; 11] = {
        use Fault::*;
        [Pause, Kill, Crash, ClockSkew, ClockStep, FailingDisk, FullDisk, Wipe, Damage, LostWrite, Busy]
    };

    fn to_kind(self) -> Option<NemesisKind> {
        Some(match self {
            Fault::Pause => NemesisKind::Pause,
            Fault::Kill => NemesisKind::Kill,
            Fault::Crash => NemesisKind::Crash,
            Fault::ClockSkew => NemesisKind::Skew,
            Fault::ClockStep => NemesisKind::ClockStep,
            Fault::FailingDisk => NemesisKind::Disk,
            Fault::FullDisk => NemesisKind::FullDisk,
            Fault::Wipe => NemesisKind::Wipe,
            Fault::Busy => NemesisKind::Busy,
            Fault::Damage | Fault::LostWrite => return None,
        })
    }
}

/// The faults that change synced files.
pub const DAMAGE_FAULTS: [Fault; 2] = [Fault::Damage, Fault::LostWrite];

/// Returns these faults, and those that they come with.
pub(crate) fn with_implied(faults: impl IntoIterator<Item = Fault>) -> Vec<Fault> {
    let mut faults = Vec::from_iter(faults);
    if faults.iter().any(|fault| DAMAGE_FAULTS.contains(fault)) {
        faults.push(Fault::Crash);
    }
    faults
}

/// A fault of the network, which `Sim::without_faults` rules out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum NetworkFault {
    /// Some hosts cannot reach others for a while, in one direction or in both.
    Partition,
    /// A partition or a fault of a host lasts for minutes, or until TCP gives up. This needs `Partition`.
    LongOutage,
    /// Packets are lost or duplicated. TCP hides that, but takes longer.
    Flaky,
    /// Packets are delayed, and overtake each other.
    Slow,
    /// One end of a TCP connection resets it. The other end notices that unless it is a `LostReset`.
    Reset,
    /// On a TCP connection, a read, or a write of more than 2 KiB, takes only a part of the bytes.
    Split,
    /// One TCP connection loses all further packets, as when a NAT forgets it. Only this fault is off by
    /// default.
    SilentDrop,
    /// One end resets a TCP connection or gives it up, and another fault keeps the news from the other end.
    /// Only a heartbeat or a timeout finds such a connection, so rule this out if the code promises neither.
    LostReset,
}

impl FaultSet<8> for NetworkFault {
    const ALL: [NetworkFault; 8] = {
        use NetworkFault::*;
        [Partition, LongOutage, Flaky, Slow, Reset, Split, SilentDrop, LostReset]
    };

    fn to_kind(self) -> Option<NemesisKind> {
        Some(match self {
            NetworkFault::Partition => NemesisKind::Partition,
            NetworkFault::LongOutage => NemesisKind::LongOutage,
            NetworkFault::Flaky => NemesisKind::Flaky,
            NetworkFault::Slow => NemesisKind::Slow,
            NetworkFault::Reset => NemesisKind::Reset,
            NetworkFault::Split => NemesisKind::Split,
            NetworkFault::SilentDrop => NemesisKind::SilentDrop,
            NetworkFault::LostReset => return None,
        })
    }
}
