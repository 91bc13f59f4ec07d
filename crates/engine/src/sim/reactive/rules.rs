//! A rule says: at this cue, with this chance, after this delay, do this to that node for so long.
//! All times are shares of one unit.

use super::cues::{Cue, CueKind};
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::Stream;
use crate::base::time::Span;
use crate::sim::fault::scope::{FaultScope, draw_direction};
use crate::sim::fault::system::{ClientCut, Stop};
use crate::sim::fault::{FaultKind, NemesisKind};

/// If a node has links to both other nodes and clients, one in this many cuts is that of its clients.
const CLIENT_CUT_SHARE: u64 = 5;

/// What a rule does to its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    Crash,
    Kill,
    Pause,
    Suspend,
    Cut,
    Reset,
    Stop,
    /// Another fault of programs, whose settings the scope draws.
    Program(NemesisKind),
}

impl Effect {
    /// Returns the effect with which rules produce faults of this kind, or `None` if rules cannot produce
    /// them.
    pub fn of(kind: NemesisKind) -> Option<Effect> {
        use NemesisKind::*;
        match kind {
            Crash | CrashAll | CrashInSync | CrashInStall => Some(Effect::Crash),
            Kill | KillAll | KillInSync | KillInStall => Some(Effect::Kill),
            Pause => Some(Effect::Pause),
            Suspend => Some(Effect::Suspend),
            Partition => Some(Effect::Cut),
            Reset => Some(Effect::Reset),
            Stop => Some(Effect::Stop),
            ClockStep | OneClient | FullDisk | Lookups | NewAddress | SilentDrop | KillChild => {
                Some(Effect::Program(kind))
            }
            Wipe | Flaky | Slow | Skew | Churn | Disk | Swarm | SlowSync | Stall | PauseClients | Action
            | Reactive | Split | LongOutage | Busy => None,
        }
    }

    pub(super) fn is_outage(self) -> bool {
        matches!(self, Effect::Crash | Effect::Kill | Effect::Stop)
    }
}

#[derive(Clone, Copy, Debug)]
enum Target {
    Node,
    Peer,
    Busiest,
    /// Only for an outage.
    All,
}

/// How links are cut.
#[derive(Clone, Copy, Debug)]
enum CutKind {
    BothWays,
    LosesOutgoing,
    HoldsOutgoing,
    /// Both ways, but only to one peer.
    OneLink,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Rule {
    pub(super) cue: CueKind,
    /// It responds to one in this many cues.
    pub(super) one_in: u64,
    /// Mean time from the cue to the fault.
    pub(super) delay: Span,
    /// Mean duration of the fault.
    pub(super) lasts: Span,
    /// Whether its next fault ends the present one. Otherwise it ignores cues until that has ended.
    pub(super) moves: bool,
    target: Target,
    effect: Effect,
    cut: CutKind,
}

/// Draws a time from `unit >> max_halvings` to `unit >> min_halvings`, about uniformly on a logarithmic
/// scale.
pub(in crate::sim) fn draw_share(
    unit: Span,
    min_halvings: u64,
    max_halvings: u64,
    stream: &mut Stream,
) -> Span {
    // Halve `unit` fewer than `max_halvings` times, and then draw uniformly between the result and its half.
    let halvings = min_halvings + stream.below(max_halvings - min_halvings);
    let longest = unit.as_nanos() >> halvings;
    Span::from_nanos(longest - stream.below(longest / 2 + 1))
}

/// Draws a time that is not zero, with this mean.
pub(super) fn draw_around(mean: Span, stream: &mut Stream) -> Span {
    Span::from_nanos(1 + stream.below(mean.as_nanos().saturating_mul(2).max(1)))
}

impl Rule {
    /// Draws a rule that responds to `cue` with one of `effects`. Its delay and duration are shares of
    /// `unit`.
    pub(super) fn draw(cue: CueKind, effects: &[Effect], unit: Span, stream: &mut Stream) -> Rule {
        let effect = stream.pick_one(effects);
        // The more frequent a kind of cue is, the more of those cues the rule lets pass.
        let one_in = match cue {
            CueKind::Clock => 1,
            CueKind::Sync | CueKind::Success => 1 << stream.below(5),
            CueKind::Message => 4 << stream.below(3),
            CueKind::RareMessage | CueKind::NewBusiest | CueKind::Restart | CueKind::Action => {
                1 << stream.below(2)
            }
            CueKind::RareFileChange => 1 << stream.below(3),
        };

        let has_delay = stream.below(2) == 0;
        // Even the shortest outage loses what was not synced, and the node is back before the others have
        // moved on.
        let is_quick = effect.is_outage() && stream.below(2) == 0;
        let takes_all = effect.is_outage() && stream.below(4) == 0;
        // A rule that moves ends its current fault when it begins its next one.
        let may_move = matches!(cue, CueKind::Clock | CueKind::NewBusiest | CueKind::Success);

        let delay = if has_delay { draw_share(unit, 2, 8, stream) } else { Span::ZERO };
        let lasts = if is_quick { draw_share(unit, 5, 11, stream) } else { draw_share(unit, 0, 4, stream) };
        let moves = may_move && stream.below(8) > 0;
        let target = if takes_all {
            Target::All
        } else {
            stream.pick_one(&[Target::Node, Target::Peer, Target::Busiest])
        };
        let cut = if stream.below(6) > 0 {
            CutKind::BothWays
        } else {
            stream.pick_one(&[CutKind::LosesOutgoing, CutKind::HoldsOutgoing])
        };
        Rule { cue, one_in, delay, lasts, moves, target, effect, cut }
    }

    /// Draws a rule for a chain, in which each rule fires only once.
    ///
    /// It starts from [`draw`](Rule::draw), and redraws the duration and the kind of cut. No later fault of
    /// the rule ends its fault early. The mean duration is at least a quarter of `unit`, except for a quick
    /// outage. After a cue about the disk, the rule usually takes a node down, and more often hits the node
    /// of the cue.
    pub(super) fn draw_step(
        cue: CueKind,
        effects: &[Effect],
        scope: &FaultScope,
        unit: Span,
        stream: &mut Stream,
    ) -> Rule {
        use CutKind::{BothWays, HoldsOutgoing, LosesOutgoing, OneLink};
        let is_about_disk = matches!(cue, CueKind::RareFileChange | CueKind::Action | CueKind::Sync);
        let (outages, others): (Vec<Effect>, Vec<Effect>) =
            effects.iter().partition(|effect| effect.is_outage());
        let needs_outage = is_about_disk && !outages.is_empty() && stream.below(4) > 0;

        let candidates = if needs_outage {
            outages
        } else if others.contains(&Effect::Cut) && scope.has_links_between_nodes() {
            // Effects such as pauses and cuts cost no restart. So if links between nodes can be cut, all
            // effects but outages are listed twice, which doubles their weight.
            [effects, &others].concat()
        } else {
            effects.to_vec()
        };
        let rule = Rule::draw(cue, &candidates, unit, stream);

        let is_quick = rule.effect.is_outage() && stream.below(2) == 0;
        let lasts = if is_quick { draw_share(unit, 5, 11, stream) } else { draw_share(unit, 0, 2, stream) };
        let target = match rule.target {
            Target::Peer | Target::Busiest if is_about_disk && stream.below(2) == 0 => Target::Node,
            target => target,
        };
        let cut = stream.pick_one(&[BothWays, BothWays, BothWays, OneLink, LosesOutgoing, HoldsOutgoing]);
        Rule { lasts, moves: false, target, cut, ..rule }
    }

    pub(super) fn is_outage(self) -> bool {
        self.effect.is_outage()
    }

    /// Returns the fault with which the rule responds to a cue, or `None` if its node is outside the scope.
    pub(super) fn to_fault(
        self,
        cue: Cue,
        busiest: NodeId,
        scope: &FaultScope,
        stream: &mut Stream,
    ) -> Option<FaultKind> {
        let node = match self.target {
            Target::Node | Target::All => cue.node,
            Target::Peer => cue.peer,
            Target::Busiest => busiest,
        };
        let hosts = self.hosts_in_scope(node, scope);

        match self.effect {
            Effect::Crash => hosts.map(FaultKind::Crash),
            Effect::Kill => hosts.map(FaultKind::Kill),
            Effect::Stop => hosts.map(Stop::new).map(FaultKind::Stop),
            Effect::Reset => {
                scope.connections_of(node).map(|tcp| FaultKind::Reset(tcp.with_drawn_moment(stream)))
            }
            Effect::Program(kind) => scope.draw_at(kind, node, stream),
            Effect::Pause => hosts.map(FaultKind::Pause),
            Effect::Suspend => hosts.map(FaultKind::Suspend),
            Effect::Cut => self.to_cut(node, cue, scope, stream),
        }
    }

    /// Returns the nodes that the rule takes down or pauses, or `None` if the scope allows none.
    fn hosts_in_scope(self, node: NodeId, scope: &FaultScope) -> Option<NodeSet> {
        match self.target {
            Target::All if scope.nodes.is_empty() => None,
            Target::All => Some(scope.nodes.clone()),
            _ if scope.nodes.contains(node) => Some(NodeSet::from_nodes([node])),
            _ => None,
        }
    }

    /// Returns a cut between a node and its clients or its peers, or `None` if the scope has no such link.
    fn to_cut(self, node: NodeId, cue: Cue, scope: &FaultScope, stream: &mut Stream) -> Option<FaultKind> {
        let own = NodeSet::from_nodes([node]);
        let peers = scope.peers_of(node);
        if scope.has_client_link(node) && (peers.is_empty() || stream.below(CLIENT_CUT_SHARE) == 0) {
            return Some(FaultKind::CutClients(ClientCut::new(own, draw_direction(stream))));
        }
        if peers.is_empty() {
            return None;
        }

        Some(match self.cut {
            CutKind::BothWays => FaultKind::partition_between(own, peers),
            // Cut the link to the other node of the cue. If the cue names no peer of `node`, cut all its
            // links.
            CutKind::OneLink => match [cue.node, cue.peer].into_iter().find(|other| peers.contains(*other)) {
                Some(peer) => FaultKind::partition_between(own, NodeSet::from_nodes([peer])),
                None => FaultKind::partition_between(own, peers),
            },
            CutKind::LosesOutgoing => FaultKind::Cut { from: own, to: peers },
            CutKind::HoldsOutgoing => FaultKind::Hold { from: own, to: peers },
        })
    }
}
