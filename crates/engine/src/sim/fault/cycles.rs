//! The kinds of random faults that real servers need: outages of all nodes, aimed outages, slow syncs and
//! stalls.
//!
//! Such runs are short, because they are expensive.
//! So each run gets several cycles of a fault and a gap, whatever the interval is.

use super::nemesis::draw_targets;
use super::program::{ProgramFault, program_fault};
use super::{Activity, AimedFault, DiskFault, Fault, FaultKind, NemesisKind, Outage, StallFault};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::rng::Stream;
use crate::base::time::{Span, Time};
use crate::sim::network::Latency;

/// A run has at least this many cycles, on average.
const MIN_CYCLES: u64 = 4;

/// An outage is shortened by up to this many halvings: even a short one loses state, and the nodes must have
/// time to work.
const MAX_OUTAGE_HALVINGS: u64 = 6;

/// An aimed fault picks one of the next so many syncs, or calls that may stall. The first one alone would
/// spare the rest of each burst. Both numbers have many divisors, so the syncs of short bursts are hit
/// equally often. The larger one reaches the end of long bursts.
const AIM_RANGES: [u64; 3] = [12, 12, 60];

/// An aimed fault waits for at most this many cycles, because one cycle may have fewer syncs than it lets
/// pass.
const MAX_WAITING_CYCLES: u64 = 4;

/// How threads may stall, as (`one_in`, `longest` in milliseconds).
/// Stalls that are both frequent and long would stop all progress.
const STALL_PACES: [(u32, u64); 5] = [(3, 2), (3, 20), (10, 20), (100, 20), (30, 200)];

/// The mean durations of slow syncs, in milliseconds.
const SYNC_MILLIS: [u64; 4] = [5, 20, 50, 200];

/// What happens in each cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cycle {
    AllDown(Outage),
    Aimed(Outage, Activity),
    SlowSyncs,
    Stalls,
}

impl NemesisKind {
    /// Returns what this kind does in each cycle of a fault and a gap, or `None` if it is not drawn in
    /// cycles.
    pub(super) fn cycle(self) -> Option<Cycle> {
        use NemesisKind::*;
        Some(match self {
            CrashAll => Cycle::AllDown(Outage::Crash),
            KillAll => Cycle::AllDown(Outage::Kill),
            CrashInSync => Cycle::Aimed(Outage::Crash, Activity::Sync),
            KillInSync => Cycle::Aimed(Outage::Kill, Activity::Sync),
            CrashInStall => Cycle::Aimed(Outage::Crash, Activity::Stall),
            KillInStall => Cycle::Aimed(Outage::Kill, Activity::Stall),
            SlowSync => Cycle::SlowSyncs,
            Stall => Cycle::Stalls,
            Partition | Crash | Wipe | Pause | Flaky | Slow | Skew | Kill | Suspend | Churn | Disk
            | Swarm | PauseClients | Action | Reactive | Reset | Split | Stop | ClockStep | OneClient
            | LongOutage | FullDisk | Lookups | NewAddress | SilentDrop | KillChild | Busy => {
                return None;
            }
        })
    }

    /// Returns whether the faults of this kind affect only nodes that sync.
    pub(crate) fn needs_syncs(self) -> bool {
        self == NemesisKind::Disk
            || matches!(self.cycle(), Some(Cycle::SlowSyncs | Cycle::Aimed(_, Activity::Sync)))
    }

    /// Returns whether the faults of this kind affect only traced programs.
    pub(crate) fn needs_threads(self) -> bool {
        matches!(self.cycle(), Some(Cycle::Stalls | Cycle::Aimed(_, Activity::Stall)))
    }

    /// Returns whether this kind can draw the fault.
    #[doc(hidden)]
    pub fn can_draw(self, fault: &FaultKind) -> bool {
        use NemesisKind::{Kill, Partition, Pause};
        if let Some(cycle) = self.cycle() {
            return cycle.can_draw(fault);
        }
        if self == NemesisKind::LongOutage {
            return [Partition, Kill, Pause].iter().any(|kind| kind.can_draw(fault));
        }

        match fault {
            FaultKind::Partition(_)
            | FaultKind::Cut { .. }
            | FaultKind::Hold { .. }
            | FaultKind::CutClients(_) => self == Partition,
            FaultKind::Crash(_) => matches!(self, NemesisKind::Crash | NemesisKind::Churn),
            FaultKind::Link(change) if change.latency.is_some() => self == NemesisKind::Slow,
            FaultKind::Link(_) => self == NemesisKind::Flaky,
            FaultKind::PauseClients(_) => self == NemesisKind::PauseClients,
            program_fault!() => self == ProgramFault::of(fault).kind,
            // Any other fault is drawn by the kind that has the same name, if there is one.
            _ => self.name() == fault.name(),
        }
    }
}

impl Cycle {
    /// Returns whether this cycle draws faults like this one, as its main fault.
    fn can_draw(self, fault: &FaultKind) -> bool {
        match fault {
            FaultKind::Crash(_) => self == Cycle::AllDown(Outage::Crash),
            FaultKind::Kill(_) => self == Cycle::AllDown(Outage::Kill),
            FaultKind::Disk(_) => self == Cycle::SlowSyncs,
            FaultKind::Stall(_) => self == Cycle::Stalls,
            FaultKind::Aimed(aimed) => self == Cycle::Aimed(aimed.fault, aimed.during),
            _ => false,
        }
    }

    /// Draws the faults within `window`.
    /// `interval` is the mean length of a fault, and of the gap after it. It is shortened if fewer than
    /// `MIN_CYCLES` cycles would fit into the window.
    pub(super) fn draw(
        self,
        interval: Span,
        window: Span,
        members: &Members,
        stream: &mut Stream,
    ) -> Vec<Fault> {
        let mean_nanos = interval.as_nanos().min(window.as_nanos() / (2 * MIN_CYCLES)).max(1);
        // A cycle is a fault and a gap, so its mean length is twice `mean_nanos`.
        let max_wait = Span::from_nanos(2 * mean_nanos * MAX_WAITING_CYCLES);
        let end = Time::ZERO + window;

        let mut faults = Vec::new();
        let mut at = Time::ZERO + self.draw_gap(mean_nanos, stream);
        while at < end {
            let lasts = draw_span(mean_nanos, stream).min(end.since(at));
            let gap = self.draw_gap(mean_nanos, stream);
            let times = CycleTimes { at, lasts, gap, max_wait: max_wait.min(end.since(at)) };
            faults.extend(self.draw_one(times, members, stream));
            at = at + lasts + gap;
        }
        faults
    }

    fn draw_gap(self, mean_nanos: u64, stream: &mut Stream) -> Span {
        // A stall does no harm that the nodes must recover from, so one fault follows the other.
        if self == Cycle::Stalls { Span::ZERO } else { draw_span(mean_nanos, stream) }
    }

    /// Draws the faults of one cycle.
    fn draw_one(self, times: CycleTimes, members: &Members, stream: &mut Stream) -> Vec<Fault> {
        let CycleTimes { at, lasts, .. } = times;
        match self {
            Cycle::AllDown(outage) => {
                let lasts = shorten(lasts, stream);
                vec![Fault { at, lasts: Some(lasts), fault: outage.of(all_nodes(members)) }]
            }
            Cycle::Aimed(outage, during) => draw_aimed(outage, during, times, members, stream),
            Cycle::SlowSyncs => {
                let mean = Span::from_millis(stream.pick_one(&SYNC_MILLIS));
                let nodes = draw_all_or_some(members, stream);
                let disks = DiskFault { nodes, sync: Some(Latency::Exponential { mean }), fails: false };
                vec![Fault { at, lasts: Some(lasts), fault: FaultKind::Disk(disks) }]
            }
            Cycle::Stalls => {
                let nodes = draw_all_or_some(members, stream);
                vec![Fault { at, lasts: Some(lasts), fault: FaultKind::Stall(draw_stalls(nodes, stream)) }]
            }
        }
    }
}

/// The times of one cycle: a fault that begins at `at`, and the gap after it.
#[derive(Clone, Copy)]
struct CycleTimes {
    at: Time,
    lasts: Span,
    gap: Span,
    /// How long an aimed fault waits for its sync or stall.
    max_wait: Span,
}

/// Draws a crash or kill that waits for a sync or a stall, as `during` says.
/// If it waits for a stall, the result also has the fault that makes the same nodes stall.
fn draw_aimed(
    outage: Outage,
    during: Activity,
    times: CycleTimes,
    members: &Members,
    stream: &mut Stream,
) -> Vec<Fault> {
    let CycleTimes { at, lasts, gap, max_wait } = times;
    let nodes = draw_targets(members, stream);
    // The outage hits the `nth` sync or stall after `at`, and waits for it for at most `max_wait`.
    let mut max_nth = stream.pick_one(&AIM_RANGES);

    let mut faults = Vec::new();
    if during == Activity::Stall {
        let stalls = draw_stalls(nodes.clone(), stream);
        // `AIM_RANGES` counts system calls here, but `nth` counts stalls, and one call in `one_in` stalls.
        max_nth = max_nth.div_ceil(stalls.one_in.into());
        faults.push(Fault { at, lasts: Some(lasts), fault: FaultKind::Stall(stalls) });
    }

    let nth = 1 + stream.below(max_nth) as u32;
    // The nodes stay down for at most the length of the cycle's gap.
    let down = shorten(gap, stream);
    let aimed = AimedFault { fault: outage, nodes, during, nth, down };
    faults.push(Fault { at, lasts: Some(max_wait), fault: FaultKind::Aimed(aimed) });
    faults
}

/// Draws a time that is not zero, with this mean.
pub(super) fn draw_span(mean_nanos: u64, stream: &mut Stream) -> Span {
    Span::from_nanos(1 + stream.below(2 * mean_nanos.max(1)))
}

/// Halves the time of an outage a random number of times.
fn shorten(span: Span, stream: &mut Stream) -> Span {
    let halvings = stream.below(MAX_OUTAGE_HALVINGS + 1);
    Span::from_nanos((span.as_nanos() >> halvings).max(1))
}

fn all_nodes(members: &Members) -> NodeSet {
    NodeSet::from_nodes((0..members.id_count()).map(NodeId))
}

fn draw_all_or_some(members: &Members, stream: &mut Stream) -> NodeSet {
    if stream.below(2) == 0 { all_nodes(members) } else { draw_targets(members, stream) }
}

fn draw_stalls(nodes: NodeSet, stream: &mut Stream) -> StallFault {
    let (one_in, millis) = stream.pick_one(&STALL_PACES);
    StallFault { nodes, one_in, longest: Span::from_millis(millis) }
}
