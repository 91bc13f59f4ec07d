//! What a turn of a walk can do, and the faults that accompany a whole walk.
//! All are plain faults, of kinds that the scenario allows.

use rumormill_engine::base::byte_size::ByteSize;
use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::rng::Stream;
use rumormill_engine::sim::fault::machine::FullDisk;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::sim::fault::{
    DiskFault, FaultKind, Group, NemesisKind, Outage, Partition, draw_extreme_skew, draw_kind,
};
use rumormill_engine::sim::network::{Latency, LinkOverride};
use rumormill_engine::sim::script::scale;

use super::Walks;
use super::style::{draw_between, draw_share};

/// The share of walks that have each kind of fault throughout.
const BACKGROUND_SHARE: f64 = 0.3;

/// The share of walks that have wrong clocks throughout, while no node has read its wall clock.
const DRIFT_SHARE: f64 = 0.15;

/// The most bytes that still fit on a disk that a turn has filled.
const MAX_FREE_BYTES: f64 = 32_768.0;

/// The fewest nodes of which a majority can do without one.
pub(super) const MIN_VOTERS: usize = 3;

/// What a turn does. It mostly hits the node of its step, or the sender of that step's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Move {
    /// Replaces the partition by another one, or by none.
    Split,
    /// Replaces the partition by one that leaves the leader without a majority.
    Depose,
    /// Separates a node from all others.
    Isolate,
    Cut,
    Hold,
    /// Loses and repeats many messages of some links.
    Garble,
    /// Lets the messages of some links take so long that later ones overtake them.
    Delay,
    /// Takes a node down, and starts it at once.
    Restart(Outage),
    RestartAll(Outage),
    TakeDown(Outage),
    Wipe,
    Pause,
    Suspend,
    /// Pauses all other nodes until a timer fires, so that any node can win a race.
    AwaitTimer,
    SlowSync,
    /// Leaves the files of a node room for a few bytes or a few blocks.
    FillDisk,
    /// Replaces a fault that the nemesis could draw.
    Drawn(NemesisKind),
    /// Makes the clock of a node as wrong as the nemesis could, and sets the previous one right.
    JumpClock,
    /// Sends several requests.
    Burst,
}

/// When the fault of a move ends, unless the walk ends first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    AtOnce,
    AtSomeTurn,
    /// When the same move is made again.
    WhenReplaced,
    AtTimer,
}

/// The nodes that a move is about.
#[derive(Clone, Copy)]
pub(super) struct Targets {
    pub(super) node: NodeId,
    /// Another node, if there is any.
    pub(super) peer: NodeId,
}

impl Targets {
    pub(super) fn aim_at(self, node: NodeId) -> Targets {
        Targets { node, peer: if self.node == node { self.peer } else { self.node } }
    }
}

impl Move {
    pub(super) const SKEW: Move = Move::Drawn(NemesisKind::Skew);

    /// Returns the moves that these kinds of faults allow in a cluster of `node_count` nodes.
    pub(super) fn list_allowed(kinds: &[NemesisKind], node_count: usize) -> Vec<Move> {
        let moves = kinds.iter().flat_map(|kind| Move::list_of_kind(*kind));
        moves.filter(|allowed| node_count > 1 || !allowed.needs_peer()).collect()
    }

    /// Returns the allowed moves that take a node or its links away, each as often as it should be drawn.
    /// If no other kind has any, "long-outage" stands for the kinds that it contains.
    pub(super) fn list_outages(kinds: &[NemesisKind], node_count: usize) -> Vec<Move> {
        let mut outages = Vec::new();
        for allowed in Move::list_allowed(kinds, node_count) {
            let weight = match allowed {
                Move::Split => 4,
                Move::TakeDown(_) => 2,
                Move::Cut | Move::Hold | Move::Pause | Move::Suspend => 1,
                _ => 0,
            };
            outages.extend(std::iter::repeat_n(allowed, weight));
        }

        if outages.is_empty() && kinds.contains(&NemesisKind::LongOutage) {
            return Move::list_outages(KindRow::of(NemesisKind::LongOutage).contains, node_count);
        }
        outages
    }

    fn list_of_kind(kind: NemesisKind) -> Vec<Move> {
        match kind {
            NemesisKind::Partition => vec![Move::Split, Move::Cut, Move::Hold],
            NemesisKind::Flaky => vec![Move::Garble],
            NemesisKind::Slow => vec![Move::Delay],
            NemesisKind::Crash => vec![Move::Restart(Outage::Crash), Move::TakeDown(Outage::Crash)],
            NemesisKind::Kill => vec![Move::Restart(Outage::Kill), Move::TakeDown(Outage::Kill)],
            NemesisKind::CrashAll => vec![Move::RestartAll(Outage::Crash)],
            NemesisKind::KillAll => vec![Move::RestartAll(Outage::Kill)],
            NemesisKind::Wipe => vec![Move::Wipe],
            NemesisKind::Pause => vec![Move::Pause, Move::AwaitTimer],
            NemesisKind::Suspend => vec![Move::Suspend],
            NemesisKind::SlowSync => vec![Move::SlowSync],
            NemesisKind::FullDisk => vec![Move::FillDisk],
            NemesisKind::Skew
            | NemesisKind::Busy
            | NemesisKind::ClockStep
            | NemesisKind::Disk
            | NemesisKind::Reset
            | NemesisKind::SilentDrop
            | NemesisKind::Split => vec![Move::Drawn(kind)],
            // The others are for programs, or have a schedule of their own.
            _ => Vec::new(),
        }
    }

    /// Returns the possible weights of this move. Each walk picks one of them, and 0 leaves the move out.
    pub(super) fn list_weights(self) -> &'static [usize] {
        match self {
            // Most bugs of replication need these.
            Move::Split => &[0, 1, 4, 4, 5, 8],
            Move::Restart(_) => &[0, 0, 1, 4, 5, 8],
            // These slow a cluster down more often than they mislead it.
            Move::Garble | Move::Delay | Move::Pause | Move::Suspend => &[0, 0, 0, 0, 1, 3],
            _ => &[0, 0, 1, 4],
        }
    }

    pub(super) fn is_restart(self) -> bool {
        matches!(self, Move::Restart(_) | Move::RestartAll(_))
    }

    fn needs_peer(self) -> bool {
        matches!(self, Move::Split | Move::Cut | Move::Hold | Move::Garble | Move::Delay | Move::AwaitTimer)
    }

    pub(super) fn ending(self) -> Ending {
        match self {
            Move::Restart(_) | Move::RestartAll(_) | Move::Wipe | Move::Burst => Ending::AtOnce,
            Move::Split | Move::Depose | Move::Drawn(_) | Move::JumpClock => Ending::WhenReplaced,
            Move::AwaitTimer => Ending::AtTimer,
            Move::Isolate
            | Move::Cut
            | Move::Hold
            | Move::Garble
            | Move::Delay
            | Move::TakeDown(_)
            | Move::Pause
            | Move::Suspend
            | Move::SlowSync
            | Move::FillDisk => Ending::AtSomeTurn,
        }
    }

    /// Draws the fault of the move. `None` for requests, for a split that only heals, and for `Depose`, whose
    /// partition depends on the course of the walk.
    pub(super) fn draw_fault(
        self,
        walks: &Walks,
        targets: Targets,
        stream: &mut Stream,
    ) -> Option<FaultKind> {
        let Targets { node, peer } = targets;
        let own = || NodeSet::from_nodes([node]);
        Some(match self {
            Move::Split => draw_split(walks, targets, stream)?,
            Move::Isolate => to_partition(walks, own())?,
            Move::Cut => {
                let [from, to] = draw_links(walks, targets, stream);
                FaultKind::Cut { from, to }
            }
            Move::Hold => {
                let [from, to] = draw_links(walks, targets, stream);
                FaultKind::Hold { from, to }
            }
            Move::Garble => {
                let [from, to] = draw_links(walks, targets, stream).map(Some);
                let half = Chance::new(0.5);
                FaultKind::Link(LinkOverride {
                    from,
                    to,
                    loss: half,
                    duplicate: half,
                    ..LinkOverride::default()
                })
            }
            Move::Delay => {
                let [from, to] = draw_links(walks, targets, stream).map(Some);
                let latency = Some(to_latency(walks, draw_between(0.3, 3.0, stream)));
                // A copy that comes much later is a danger of its own.
                let has_copies = walks.kinds.contains(&NemesisKind::Flaky) && stream.below(2) == 0;
                let duplicate = if has_copies { Some(Chance::ALWAYS) } else { None };
                FaultKind::Link(LinkOverride { from, to, latency, duplicate, ..LinkOverride::default() })
            }
            Move::Restart(outage) | Move::TakeDown(outage) => to_outage(outage, own()),
            Move::RestartAll(outage) => to_outage(outage, walks.select(|_| true)),
            Move::Wipe => FaultKind::Wipe(own()),
            Move::Pause => FaultKind::Pause(own()),
            Move::Suspend => FaultKind::Suspend(own()),
            Move::AwaitTimer => {
                let awake = stream.pick_one(&[node, peer]);
                FaultKind::Pause(walks.select(|other| other != awake))
            }
            Move::SlowSync => to_slow_sync(walks, own(), draw_between(0.05, 0.5, stream)),
            Move::FillDisk => {
                let free = ByteSize::from_bytes(draw_between(0.5, MAX_FREE_BYTES, stream) as u64);
                FaultKind::FullDisk(FullDisk { nodes: own(), free: Some(free), refuses_appends: false })
            }
            Move::Drawn(kind) => draw_kind(kind, &walks.scenario.members(), stream),
            Move::JumpClock => draw_extreme_skew(own(), stream),
            Move::Burst | Move::Depose => return None,
        })
    }
}

impl Walks {
    fn select(&self, mut is_wanted: impl FnMut(NodeId) -> bool) -> NodeSet {
        NodeSet::from_nodes(self.nodes.iter().copied().filter(|node| is_wanted(*node)))
    }
}

/// Draws the faults that last for a whole walk.
pub(super) fn draw_background(walks: &Walks, stream: &mut Stream) -> Vec<FaultKind> {
    let mut links = LinkOverride::default();
    if has_background(walks, Move::Delay, stream) {
        links.latency = Some(to_latency(walks, draw_between(0.005, 0.15, stream)));
    }
    if has_background(walks, Move::Garble, stream) {
        links.loss = Chance::new(draw_between(0.05, 0.5, stream));
    }
    if has_background(walks, Move::Garble, stream) {
        links.duplicate = Chance::new(draw_between(0.05, 0.5, stream));
    }

    let mut faults = Vec::new();
    if links != LinkOverride::default() {
        faults.push(FaultKind::Link(links));
    }
    if has_background(walks, Move::SlowSync, stream) {
        faults.push(to_slow_sync(walks, walks.select(|_| true), draw_between(0.01, 0.2, stream)));
    }

    // Timers and monotonic clocks drift, too. This tries that without taking a turn from other faults.
    if walks.defers_skew() && draw_share(stream) < DRIFT_SHARE {
        let node = stream.pick_one(&walks.nodes);
        faults.push(draw_extreme_skew(NodeSet::from_nodes([node]), stream));
    }
    faults
}

/// Draws for a few races a latency that is as long as their timers may be. Other lasting faults would only
/// slow their rounds down.
pub(super) fn draw_race_background(walks: &Walks, stream: &mut Stream) -> Option<FaultKind> {
    let mean = scale(walks.unit, 0.03).min(scale(walks.max_latency, 0.1));
    let latency = Some(Latency::Exponential { mean });
    let is_slow = walks.moves.contains(&Move::Delay) && stream.below(6) == 0;
    is_slow.then(|| FaultKind::Link(LinkOverride { latency, ..LinkOverride::default() }))
}

/// Draws whether a fault like that of the move `needed` lasts for the whole walk.
/// Returns `false` if the scenario does not allow that move.
fn has_background(walks: &Walks, needed: Move, stream: &mut Stream) -> bool {
    walks.moves.contains(&needed) && draw_share(stream) < BACKGROUND_SHARE
}

/// Draws a partition that separates `node` from the rest: alone, with its peer, or with random nodes.
fn draw_split(walks: &Walks, Targets { node, peer }: Targets, stream: &mut Stream) -> Option<FaultKind> {
    let side = match stream.below(4) {
        0 | 1 => NodeSet::from_nodes([node]),
        2 => walks.select(|other| other == node || other == peer),
        _ => walks.select(|other| other == node || stream.below(2) == 0),
    };
    to_partition(walks, side)
}

/// Returns the partition between these nodes and the rest, or `None` if there is no rest.
pub(super) fn to_partition(walks: &Walks, side: NodeSet) -> Option<FaultKind> {
    let rest = walks.select(|other| !side.contains(other));
    if rest.is_empty() {
        return None;
    }
    Some(FaultKind::Partition(Partition::Groups(vec![Group::Nodes(side), Group::Nodes(rest)])))
}

/// Draws the senders and the receivers: one link, or all links from or to the node.
fn draw_links(walks: &Walks, Targets { node, peer }: Targets, stream: &mut Stream) -> [NodeSet; 2] {
    let own = NodeSet::from_nodes([node]);
    match stream.below(4) {
        0 | 1 => [own, NodeSet::from_nodes([peer])],
        2 => [own, walks.select(|other| other != node)],
        _ => [walks.select(|other| other != node), own],
    }
}

/// Returns a uniform latency of up to `units` times the walks' unit of time.
/// It is capped, so that no delayed message arrives while the nodes settle.
fn to_latency(walks: &Walks, units: f64) -> Latency {
    let max = scale(walks.unit, units).min(walks.max_latency);
    Latency::Uniform { min: scale(max, 0.01), max }
}

fn to_slow_sync(walks: &Walks, nodes: NodeSet, units: f64) -> FaultKind {
    FaultKind::Disk(DiskFault { nodes, sync: Some(to_latency(walks, units)), fails: false })
}

fn to_outage(outage: Outage, nodes: NodeSet) -> FaultKind {
    match outage {
        Outage::Crash => FaultKind::Crash(nodes),
        Outage::Kill => FaultKind::Kill(nodes),
    }
}
