//! Probes: which member is next, and what happens if it does not answer.

use std::collections::VecDeque;

use rumormill_node::id::NodeId;
use rumormill_node::node::Context;
use rumormill_node::time::Span;

use super::table::{News, Status};
use super::{Message, NO_PROBE, Swim, Timer};

/// Maximum number of unanswered probes that a node remembers for other nodes.
const MAX_FORWARDED_PROBES: usize = 1_000;

/// The probe of the current period.
#[derive(Clone, Copy, Debug)]
pub(super) struct Probe {
    seq: u64,
    member: NodeId,
    is_answered: bool,
    /// Lifeguard: number of helpers (nodes asked to probe indirectly) that have not sent a `Nack`.
    missing_nacks: u32,
}

/// A pseudorandom permutation of the nodes for round-robin probing.
/// It needs no list: `index` advances by `step` modulo the node count.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProbeRound {
    index: u32,
    step: u32,
    remaining: u32,
}

impl ProbeRound {
    /// Starts a round at a random node and with a random step, so that it visits every node id once.
    pub(super) fn new(ctx: &mut Context<'_, Swim>) -> ProbeRound {
        let node_count = ctx.nodes().id_count();
        let index = ctx.rng().below(node_count.into()) as u32;

        // The walk visits every node if its step and the number of nodes are coprime.
        let step = loop {
            let step = 1 + ctx.rng().below(node_count.into()) as u32;
            if greatest_common_divisor(step, node_count) == 1 {
                break step;
            }
        };

        ProbeRound { index, step, remaining: node_count }
    }

    /// Returns the next node of this round. There must be one remaining.
    fn advance(&mut self, node_count: u32) -> NodeId {
        self.remaining -= 1;
        let next_index = u64::from(self.index) + u64::from(self.step);
        self.index = (next_index % u64::from(node_count)) as u32;
        NodeId(self.index)
    }
}

const fn greatest_common_divisor(a: u32, b: u32) -> u32 {
    if b == 0 { a } else { greatest_common_divisor(b, a % b) }
}

impl Swim {
    /// Starts a protocol period: evaluates the previous probe, probes the next member, and pings a seed node
    /// that is still unknown.
    pub(super) fn begin_period(&mut self, ctx: &mut Context<'_, Self>) {
        self.end_probe(ctx);

        let period = self.stretch(ctx.config().period);
        let timeout = self.stretch(ctx.config().ping_timeout());
        ctx.set_timer(Timer::Period, period);

        if let Some(member) = self.next_member(ctx) {
            self.last_probe_seq += 1;
            let seq = self.last_probe_seq;
            self.probe = Some(Probe { seq, member, is_answered: false, missing_nacks: 0 });
            self.ping(member, seq, ctx);
            ctx.set_timer(Timer::NoAnswer, timeout);
        }

        self.ping_unknown_seed(ctx);
    }

    /// Lifeguard: a node that seems to be slow itself stretches its period and timeout, so that it does not
    /// blame healthy members.
    fn stretch(&self, span: Span) -> Span {
        let factor = u64::from(self.slowness) + 1;
        Span::from_nanos(span.as_nanos().saturating_mul(factor))
    }

    /// Pings one of the seed nodes that this node does not know yet. Unless each node gets to know all seeds,
    /// the cluster could split into groups that never meet.
    fn ping_unknown_seed(&mut self, ctx: &mut Context<'_, Self>) {
        let seed_count = ctx.config().seeds.unwrap_or(0) as usize;
        let mut unknown_seeds = Vec::new();
        for seed in ctx.nodes().iter().take(seed_count) {
            if seed != ctx.me() && self.table.get(seed).is_none() {
                unknown_seeds.push(seed);
            }
        }

        if !unknown_seeds.is_empty() {
            let seed = ctx.rng().pick_one(&unknown_seeds);
            self.ping(seed, NO_PROBE, ctx);
        }
    }

    /// Ends the probe of the last period: updates this node's `slowness`, and suspects the member if it has
    /// not answered.
    fn end_probe(&mut self, ctx: &mut Context<'_, Self>) {
        let Some(Probe { member, is_answered, missing_nacks, .. }) = self.probe.take() else { return };
        self.probes_sent += 1;
        if is_answered {
            self.slowness = self.slowness.saturating_sub(1);
            return;
        }
        self.probes_unanswered += 1;

        // Lifeguard: helpers that did not even send a `Nack` suggest that this node is the slow one.
        self.slowness = self.slowness.saturating_add(missing_nacks.max(1)).min(ctx.config().slowdown);

        let Some(entry) = self.table.get(member) else { return };
        if !entry.status.is_member() {
            return;
        }

        // With suspicion switched off, the member is removed at once.
        let status = if ctx.config().suspicion == 0 { Status::Dead } else { Status::Suspect };
        self.apply_update(News { node: member, status, incarnation: entry.incarnation, by: ctx.me() }, ctx);
    }

    /// Asks other nodes to probe the member that has not answered.
    /// Does nothing if the current probe has been answered.
    pub(super) fn probe_indirectly(&mut self, ctx: &mut Context<'_, Self>) {
        let Some(Probe { seq, member, is_answered: false, .. }) = self.probe else { return };
        let helpers = self.pick_random_members(ctx.config().helpers as usize, Some(member), ctx);
        if let Some(probe) = &mut self.probe {
            probe.missing_nacks = helpers.len() as u32;
        }

        for helper in helpers {
            let updates = self.take_updates_for(helper, ctx);
            ctx.send(helper, Message::PingFor { number: seq, member, news: updates });
        }
    }

    /// Probes `member` on behalf of `requester`.
    /// The ping gets a sequence number of this node. `requester_seq` is the requester's own number for the
    /// probe, and is kept for the reply.
    pub(super) fn forward_probe(
        &mut self,
        requester: NodeId,
        requester_seq: u64,
        member: NodeId,
        ctx: &mut Context<'_, Self>,
    ) {
        self.last_probe_seq += 1;
        let seq = self.last_probe_seq;
        self.forwarded.insert(seq, requester, requester_seq);
        self.ping(member, seq, ctx);

        // Lifeguard: if the member is silent for 80 % of the timeout, tell the requester with a `Nack`.
        if ctx.config().slowdown > 0 {
            let timeout = Span::from_nanos(ctx.config().ping_timeout().as_nanos() / 5 * 4);
            ctx.set_timer(Timer::NoAnswerFor(seq), timeout);
        }
    }

    /// Relays the answer to a forwarded probe, or marks this node's own probe as answered.
    pub(super) fn handle_ack(&mut self, seq: u64, ctx: &mut Context<'_, Self>) {
        if let Some(ForwardedProbe { requester, requester_seq, .. }) = self.forwarded.remove(seq) {
            ctx.cancel_timer(Timer::NoAnswerFor(seq));
            let updates = self.take_updates_for(requester, ctx);
            ctx.send(requester, self.ack_message(requester_seq, updates));
        } else if let Some(probe) = &mut self.probe
            && probe.seq == seq
        {
            probe.is_answered = true;
        }
    }

    /// Counts a helper's `Nack`, if it belongs to the current probe.
    pub(super) fn handle_nack(&mut self, seq: u64) {
        if let Some(probe) = &mut self.probe
            && probe.seq == seq
        {
            probe.missing_nacks = probe.missing_nacks.saturating_sub(1);
        }
    }

    /// Sends a ping with piggybacked updates, unless `to` is this node or no node of the cluster.
    pub(super) fn ping(&mut self, to: NodeId, seq: u64, ctx: &mut Context<'_, Self>) {
        if to != ctx.me() && to.0 < self.table.node_count {
            let updates = self.take_updates_for(to, ctx);
            ctx.send(to, Message::Ping { number: seq, incarnation: self.disk.incarnation, news: updates });
        }
    }

    /// Advances the round-robin order to the next member other than this node.
    /// Returns `None` if there is no other member.
    fn next_member(&mut self, ctx: &mut Context<'_, Self>) -> Option<NodeId> {
        let node_count = self.table.node_count;
        // The rest of this round and one full round are enough to find a member, if there is any.
        for _ in 0..2 * node_count {
            if self.round.remaining == 0 {
                self.round = ProbeRound::new(ctx);
            }

            let node = self.round.advance(node_count);
            if node != ctx.me() && self.table.is_member(node) {
                return Some(node);
            }
        }
        None
    }

    /// Returns up to `count` distinct random members, other than this node and `except`.
    pub(super) fn pick_random_members(
        &self,
        count: usize,
        except: Option<NodeId>,
        ctx: &mut Context<'_, Self>,
    ) -> Vec<NodeId> {
        let me = ctx.me();
        let is_excluded = |node: NodeId| node == me || Some(node) == except;
        let mut eligible_count = self.table.peer_count() as usize;
        if except.is_some_and(|node| self.table.is_member(node)) {
            eligible_count -= 1;
        }

        // With few eligible members, shuffling a list of them is faster than rejection sampling.
        let picks_half = eligible_count <= 2 * count;
        let is_sparse = eligible_count * 4 < self.table.node_count as usize;
        if picks_half || is_sparse {
            let candidates = self.table.members().filter(|node| !is_excluded(*node)).collect();
            return ctx.rng().pick_many(candidates, count);
        }

        let mut picked = Vec::new();
        while picked.len() < count {
            let node = NodeId(ctx.rng().below(self.table.node_count.into()) as u32);
            if !is_excluded(node) && self.table.is_member(node) && !picked.contains(&node) {
                picked.push(node);
            }
        }
        picked
    }
}

/// A probe that this node has sent on behalf of another node.
#[derive(Clone, Copy, Debug)]
pub(super) struct ForwardedProbe {
    /// This node's sequence number for the probe.
    seq: u64,
    pub(super) requester: NodeId,
    pub(super) requester_seq: u64,
}

/// Unanswered forwarded probes, in ascending order of `seq`.
#[derive(Clone, Debug, Default)]
pub(super) struct ForwardedProbes(VecDeque<ForwardedProbe>);

impl ForwardedProbes {
    /// Records a forwarded probe. Evicts the oldest probe if there are too many.
    pub(super) fn insert(&mut self, seq: u64, requester: NodeId, requester_seq: u64) {
        self.0.push_back(ForwardedProbe { seq, requester, requester_seq });
        if self.0.len() > MAX_FORWARDED_PROBES {
            self.0.pop_front();
        }
    }

    pub(super) fn get(&self, seq: u64) -> Option<ForwardedProbe> {
        Some(self.0[self.find(seq)?])
    }

    pub(super) fn remove(&mut self, seq: u64) -> Option<ForwardedProbe> {
        self.0.remove(self.find(seq)?)
    }

    /// Returns the index of probe `seq`.
    /// Searches backwards, since most answers are to the newest probe, and stops at any older probe.
    fn find(&self, seq: u64) -> Option<usize> {
        let index = self.0.iter().rposition(|probe| probe.seq <= seq)?;
        if self.0[index].seq == seq { Some(index) } else { None }
    }
}
