//! Probes: which member is next, and what happens if it does not answer.

use std::collections::VecDeque;

use super::table::{News, Status};
use super::{Message, NO_PROBE, Swim, Timer};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::Context;

/// The probe of the current period.
#[derive(Clone, Copy, Debug)]
pub(super) struct Probe {
    pub(super) seq: u64,
    pub(super) member: NodeId,
    pub(super) is_answered: bool,
    /// Lifeguard: number of helpers (nodes asked to probe indirectly) that have not sent a `Nack`.
    pub(super) missing_nacks: u32,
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
}

const fn greatest_common_divisor(a: u32, b: u32) -> u32 {
    if b == 0 { a } else { greatest_common_divisor(b, a % b) }
}

impl Swim {
    /// Starts a protocol period: evaluates the previous probe, probes the next member, and pings a seed node
    /// that is still unknown.
    pub(super) fn begin_period(&mut self, ctx: &mut Context<'_, Self>) {
        self.end_probe(ctx);
        let config = ctx.config();

        // Lifeguard: a node that seems to be slow itself stretches its period and timeout, so that it does
        // not blame healthy members.
        let scale =
            |span: Span| Span::from_nanos(span.as_nanos().saturating_mul(u64::from(self.slowness) + 1));
        let period = scale(config.period);
        let timeout = scale(config.ping_timeout());
        ctx.set_timer(Timer::Period, period);

        if let Some(member) = self.next_member(ctx) {
            self.last_probe_seq += 1;
            let seq = self.last_probe_seq;
            self.probe = Some(Probe { seq, member, is_answered: false, missing_nacks: 0 });
            self.ping(member, seq, ctx);
            ctx.set_timer(Timer::NoAnswer, timeout);
        }

        // A new node pings the seed nodes until it knows them all.
        // Otherwise the cluster could split into groups that never meet.
        let seeds = ctx.nodes().iter().take(config.seeds.unwrap_or(0) as usize);
        let unknown_seeds: Vec<NodeId> =
            seeds.filter(|node| *node != ctx.me() && self.table.get(*node).is_none()).collect();
        if !unknown_seeds.is_empty() {
            self.ping(ctx.rng().pick_one(&unknown_seeds), NO_PROBE, ctx);
        }
    }

    /// Ends the probe of the last period: updates this node's `slowness`, and suspects the member if it has
    /// not answered.
    fn end_probe(&mut self, ctx: &mut Context<'_, Self>) {
        let Some(Probe { member, is_answered, missing_nacks, .. }) = self.probe.take() else { return };
        self.probes_sent += 1;
        self.probes_unanswered += u64::from(!is_answered);
        if is_answered {
            self.slowness = self.slowness.saturating_sub(1);
            return;
        }

        // Lifeguard: helpers that did not even send a `Nack` suggest that this node is the slow one.
        self.slowness = self.slowness.saturating_add(missing_nacks.max(1)).min(ctx.config().slowdown);
        let Some(entry) = self.table.get(member).filter(|entry| entry.status <= Status::Suspect) else {
            return;
        };

        let status = if ctx.config().suspicion == 0 { Status::Dead } else { Status::Suspect };
        self.apply_update(News { node: member, status, incarnation: entry.incarnation, by: ctx.me() }, ctx);
    }

    /// Asks other nodes to probe the member that has not answered.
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

            self.round.remaining -= 1;
            let next_index = u64::from(self.round.index) + u64::from(self.round.step);
            self.round.index = (next_index % u64::from(node_count)) as u32;
            let node = NodeId(self.round.index);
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
        let is_eligible = |node: NodeId| node != me && Some(node) != except && self.table.is_member(node);
        let excludes_member = except.is_some_and(|node| self.table.is_member(node));
        let eligible_count = self.table.peer_count() as usize - usize::from(excludes_member);

        // With few eligible members, shuffling a list of them is faster than rejection sampling.
        if eligible_count <= 2 * count || eligible_count * 4 < self.table.node_count as usize {
            let candidates =
                self.table.members().filter(|node| *node != me && Some(*node) != except).collect();
            return ctx.rng().pick_many(candidates, count);
        }

        let mut picked = Vec::new();
        while picked.len() < count {
            let node = NodeId(ctx.rng().below(self.table.node_count.into()) as u32);
            if is_eligible(node) && !picked.contains(&node) {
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
        const MAX_FORWARDED_PROBES: usize = 1_000;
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
        self.0.iter().rposition(|probe| probe.seq <= seq).filter(|index| self.0[*index].seq == seq)
    }
}
