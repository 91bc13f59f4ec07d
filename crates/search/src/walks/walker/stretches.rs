//! Stretches: the long turns of a walk, in which minutes pass, or something happens hundreds of times.
//!
//! The active faults last throughout. The time of a stretch is added to the length of the walk's scenario.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::Span;
use rumormill_engine::sim::script::scale;
use rumormill_engine::workload::ReadOrWrite;
use rumormill_harness::thread_pool::lock;

use super::{Course, Cue};
use crate::walks::cluster::WalkedCluster;
use crate::walks::moves::{Move, Targets};
use crate::walks::size::WalkSize;
use crate::walks::style::draw_between;

/// The longest time that the stretches of a walk take together.
pub(super) const MAX_STRETCHED: Span = Span::from_secs(900);

/// The events of a walk after which its stretches end early, which bounds the cost of busy nodes.
const MAX_EVENTS: u64 = 300_000;

/// A stretch also ends at this fraction of the scenario's `max_events`, so that it fails no run by itself.
const MAX_EVENTS_DIVISOR: u64 = 8;

/// The usual capacities of buffers and counters, each as often as it should be drawn.
const CAPACITIES: [u64; 7] = [16, 32, 64, 128, 256, 256, 256];

/// The numbers of requests between the beginning of an outage and the wait.
const REQUESTS_BEFORE_WAIT: [u64; 5] = [0, 1, 3, 10, 30];

/// Requests that follow each other at a steady pace.
struct Flood {
    count: u64,
    /// `None` for all nodes.
    node: Option<NodeId>,
    /// `None` for both reads and writes.
    effect: Option<ReadOrWrite>,
    gap: Span,
}

impl Course<'_> {
    /// Mostly begins an outage, and then waits, floods or restarts a node again and again.
    /// It follows the turn with this cue and key.
    pub(super) fn stretch(&mut self, cue: Cue, key: u64, cluster: &mut dyn WalkedCluster) {
        let stream = &mut Key::new(key, "stretch").stream();
        lock(&self.walk).is_stretched = true;
        let at = self.next_instant(cluster);
        // Several faults together mostly stop a cluster, and then no node gets ahead of another.
        if stream.below(3) > 0 {
            self.end_faults_of_turns(at, cluster);
        }

        let targets = self.draw_targets(cue, stream);
        let mut outage_key = None;
        if !self.walks.outages.is_empty() && stream.below(5) > 0 {
            let outage = stream.pick_one(&self.walks.outages);
            if let Some(fault) = outage.draw_fault(self.walks, targets, stream) {
                self.begin_fault(at, fault, Some(outage), *outage_key.insert(stream.next_word()), cluster);
            }
        }

        let restart = self.style.moves.iter().copied().find(|chosen| matches!(chosen, Move::Restart(_)));
        match (self.walks.size, self.walks.wait_seconds, restart) {
            (WalkSize::Waiting, Some([least, most]), _) => {
                let flood = self.draw_flood(stream.pick_one(&REQUESTS_BEFORE_WAIT), targets, stream);
                self.flood(&flood, cluster, stream);
                self.pass_time(scale(Span::from_secs(1), draw_between(least, most, stream)), cluster);
            }
            (_, _, Some(restart)) if stream.below(6) == 0 => self.restart_often(restart, cluster, stream),
            _ => {
                let flood = self.draw_flood(draw_count(stream), targets, stream);
                self.flood(&flood, cluster, stream);
            }
        }

        self.last_turn = self.next_instant(cluster);
        if stream.below(2) == 0 {
            self.end_faults(self.last_turn, cluster, &|fault| Some(fault.key) == outage_key);
        }
    }

    fn draw_flood(&self, count: u64, targets: Targets, stream: &mut Stream) -> Flood {
        let peer = Some(targets.peer);
        Flood {
            count,
            node: stream.pick_one(&[None, None, peer, peer, Some(targets.node), self.find_leader()]),
            effect: stream.pick_one(&[None, Some(ReadOrWrite::Changes), Some(ReadOrWrite::Changes)]),
            gap: scale(self.walks.unit, draw_between(0.003, 0.1, stream)),
        }
    }

    /// Sends the next drawn requests that fit a flood, and skips the others.
    fn flood(&mut self, flood: &Flood, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let start = self.clock;
        for _ in 0..flood.count {
            let drawn = cluster.drawn_requests();
            let Some(position) = self.unsent.iter().rposition(|index| {
                flood.node.is_none_or(|node| node == drawn[*index].node)
                    && flood.effect.is_none_or(|effect| effect == drawn[*index].effect)
            }) else {
                return;
            };
            self.unsent.truncate(position + 1);

            let due = drawn[lock(&self.walk).requests.len()].due;
            let gap = flood.gap.max(due.since(self.clock));
            self.limit_faults(self.clock.since(start) + gap, cluster);
            if !self.pass_time(gap, cluster) {
                return;
            }
            self.send_request(None, cluster, stream);
        }
    }

    /// Restarts one node again and again, as in a crash loop.
    fn restart_often(&mut self, restart: Move, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let targets = self.draw_targets(Cue::Silence, stream);
        let uptime = scale(self.walks.unit, draw_between(0.02, 0.2, stream));
        let start = self.clock;
        for _ in 0..draw_count(stream) {
            self.limit_faults(self.clock.since(start), cluster);
            let at = self.next_instant(cluster);
            self.make_move(at, restart, targets, 0, cluster, stream);
            if !self.pass_time(uptime, cluster) {
                return;
            }
        }
    }

    /// Ends all faults if a stretch of this length would make them longer than the scenario allows.
    fn limit_faults(&mut self, length: Span, cluster: &mut dyn WalkedCluster) {
        let period = self.walks.period.end.since(self.walks.period.start);
        let max_seconds = self.walks.wait_seconds.map_or(period.as_secs_f64(), |[_, most]| most);
        if length.as_secs_f64() > max_seconds {
            let at = self.next_instant(cluster);
            self.end_faults(at, cluster, &|_| true);
        }
    }

    /// Runs the cluster without turns, and lengthens the walk by that time.
    /// Returns false if it has ended early, because the walk is too long or the cluster is broken.
    fn pass_time(&mut self, length: Span, cluster: &mut dyn WalkedCluster) -> bool {
        let start = self.clock;
        let left = Span::from_nanos(MAX_STRETCHED.as_nanos() - self.stretched.as_nanos());
        let deadline = start + length.min(left);
        let max_events = MAX_EVENTS.min(self.walks.scenario.max_events / MAX_EVENTS_DIVISOR);
        while cluster.event_count() < max_events && cluster.next_step(deadline).is_some() {}

        let is_cut_short = cluster.is_broken() || cluster.event_count() >= max_events;
        self.clock = if is_cut_short { start.max(cluster.now()) } else { deadline };
        self.stretched = self.stretched + self.clock.since(start);
        !is_cut_short && length <= left
    }
}

/// Draws how often something happens: exactly as often as a buffer or a counter may hold, or somewhat more.
fn draw_count(stream: &mut Stream) -> u64 {
    let capacity = stream.pick_one(&CAPACITIES);
    if stream.below(3) == 0 { capacity - 1 + stream.below(3) } else { capacity + stream.below(capacity / 2) }
}
