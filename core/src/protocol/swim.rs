//! SWIM: a failure detector whose cost for each node does not grow with the cluster (Das, Gupta and Motivala, "SWIM: scalable
//! weakly-consistent infection-style process group membership protocol", 2002).
//!
//! Each period a node probes one member. If the member does not answer, the node asks some others to probe it, too. If nobody gets an answer,
//! the member is suspected, and removed some time later unless it refutes the suspicion. Updates are piggybacked on pings and acks.
//!
//! Lifeguard (Dadgar, Phillips and Currey, "Lifeguard: local health awareness for more accurate failure detection", 2017) adds three parts
//! against false alarms of slow nodes. The [settings](Config) switch each on.
//!
//! To find each other again after a partition, nodes sometimes probe members that they have removed, and exchange their whole tables with a
//! member that returns. The papers leave this open.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{Call, Context, Node};
use crate::workload::membership::{Event, Membership, Request, Response};

mod config;
mod gossip;
mod message;
mod probing;
mod table;

pub use config::Config;
pub use message::Message;
pub use table::{News, Status};

use gossip::PiggybackQueue;
use probing::{ForwardedProbes, Probe, ProbeRound};
use table::{FIRST_INCARNATION, MemberEntry, MemberTable};

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The next probe begins.
    Period,
    /// The probed member has not answered directly.
    NoAnswer,
    /// The suspicion timeout of this member has expired.
    Suspected(NodeId),
    /// The indirect probe with this sequence number has timed out.
    NoAnswerFor(u64),
    /// Time to probe a removed member.
    Reconnect,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Disk {
    incarnation: u32,
    has_left: bool,
}

/// A suspicion that has not been refuted.
#[derive(Clone, Debug)]
struct Suspicion {
    since: Time,
    /// The nodes that suspect the member.
    accusers: BTreeSet<NodeId>,
}

/// A node.
#[derive(Clone, Debug)]
pub struct Swim {
    table: MemberTable,
    gossip: PiggybackQueue,
    suspicions: BTreeMap<NodeId, Suspicion>,
    round: ProbeRound,
    probe: Option<Probe>,
    forwarded: ForwardedProbes,
    /// Sequence number of the last probe.
    last_probe: u64,
    /// Lifeguard: how slow this node seems to be, from 0 to `slowdown`.
    slowness: u32,
    /// Number of probes since the start, and of those that got no answer.
    probes: (u64, u64),
    disk: Disk,
}

impl Node for Swim {
    const ABOUT: &'static str =
        "SWIM: each period a node probes one member, directly and through others; suspicions can be refuted";
    type Workload = Membership;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Durable = Disk;

    fn start(config: &Config, disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let disk = Disk { incarnation: disk.incarnation + 1, ..disk };
        let everybody = config.seeds.is_none();
        let mut table = MemberTable::new(ctx.nodes().id_count(), everybody);
        let absent = (0..ctx.nodes().id_count()).map(NodeId).filter(|node| !ctx.nodes().contains(*node));
        absent.for_each(|node| table.set(node, MemberEntry { status: Status::Left, incarnation: u32::MAX }));
        let mut node = Swim {
            table,
            gossip: PiggybackQueue::default(),
            suspicions: BTreeMap::new(),
            round: ProbeRound::new(ctx),
            probe: None,
            forwarded: ForwardedProbes::default(),
            last_probe: 0,
            slowness: 0,
            probes: (0, 0),
            disk,
        };
        if !node.disk.has_left {
            ctx.emit(Event::Began { everybody });
            if node.disk.incarnation > FIRST_INCARNATION || !everybody {
                node.gossip.add(node.own_update(ctx.me(), Status::Alive));
            }
            // Nodes that start together do not probe at the same instants.
            let delay = ctx.rng().span(Span::ZERO, config.period);
            ctx.set_timer(Timer::Period, delay);
            ctx.set_timer(Timer::Reconnect, config.reconnect);
        }
        node
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Members if self.disk.has_left => {
                let (alive, suspect) = Default::default();
                ctx.reply(call, Response::MembersOk { alive, suspect });
            }
            Request::Members => {
                let alive = self.table.alive(ctx.me()).collect();
                let suspect = self.table.suspected().collect();
                ctx.reply(call, Response::MembersOk { alive, suspect });
            }
            Request::Leave => {
                self.disk.has_left = true;
                // The receivers gossip the departure to the other members.
                let news = vec![self.own_update(ctx.me(), Status::Left)];
                for peer in self.pick_members(ctx.config().repeats as usize + 2, None, ctx) {
                    let (number, incarnation) = (0, self.disk.incarnation);
                    ctx.send(peer, Message::Ack { number, incarnation, news: news.clone() });
                }
                ctx.reply(call, Response::LeaveOk);
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if self.disk.has_left {
            if let Message::Ping { number, .. } = message {
                let news = vec![self.own_update(ctx.me(), Status::Left)];
                ctx.send(from, Message::Ack { number, incarnation: self.disk.incarnation, news });
            }
            return;
        }
        match message {
            Message::Ping { number, incarnation, news } => {
                // Look up the sender's status before its ping changes it, so that the sender can refute a suspicion.
                let about_sender = self.update_about(from).filter(|news| news.status != Status::Alive);
                self.handle_gossip(from, incarnation, news, ctx);
                let mut news = self.take_updates_for(from, ctx);
                news.extend(about_sender.filter(|update| update.incarnation >= incarnation));
                ctx.send(from, Message::Ack { number, incarnation: self.disk.incarnation, news });
            }
            Message::PingFor { number, member, news } => {
                self.learn_all(news, ctx);
                self.last_probe += 1;
                self.forwarded.insert(self.last_probe, from, number);
                self.ping(member, self.last_probe, ctx);
                if ctx.config().slowdown > 0 {
                    let timeout = Span::from_nanos(ctx.config().ping_timeout().as_nanos() / 5 * 4);
                    ctx.set_timer(Timer::NoAnswerFor(self.last_probe), timeout);
                }
            }
            Message::Ack { number, incarnation, news } => {
                self.handle_gossip(from, incarnation, news, ctx);
                if let Some((requester, their_seq)) = self.forwarded.remove(number) {
                    ctx.cancel_timer(Timer::NoAnswerFor(number));
                    let news = self.take_updates_for(requester, ctx);
                    let ack = Message::Ack { number: their_seq, incarnation: self.disk.incarnation, news };
                    ctx.send(requester, ack);
                } else if let Some(probe) = self.probe.as_mut().filter(|probe| probe.number == number) {
                    probe.is_answered = true;
                }
            }
            Message::Nack { number } => {
                if let Some(probe) = self.probe.as_mut().filter(|probe| probe.number == number) {
                    probe.missing_nacks = probe.missing_nacks.saturating_sub(1);
                }
            }
            Message::State { everybody, entries, asks } => {
                self.merge_state(from, everybody, &entries, asks, ctx)
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        if self.disk.has_left {
            return;
        }
        match timer {
            Timer::Period => self.begin_period(ctx),
            Timer::NoAnswer => self.probe_indirectly(ctx),
            Timer::Suspected(node) => {
                let Some(MemberEntry { status: Status::Suspect, incarnation }) = self.table.get(node) else {
                    return;
                };
                self.learn(News { node, status: Status::Dead, incarnation, by: ctx.me() }, ctx);
            }
            Timer::NoAnswerFor(number) => {
                if let Some((requester, number)) = self.forwarded.get(number) {
                    ctx.send(requester, Message::Nack { number });
                }
            }
            Timer::Reconnect => {
                let dead = self.table.dead();
                if !dead.is_empty() {
                    let node = dead[ctx.rng().below(dead.len() as u64) as usize];
                    self.ping(node, 0, ctx);
                }
                ctx.set_timer(Timer::Reconnect, ctx.config().reconnect);
            }
        }
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl Swim {
    /// Returns the number of probes since the start of the node, and how many of them got no answer.
    pub fn probes(&self) -> (u64, u64) {
        self.probes
    }

    fn own_update(&self, me: NodeId, status: Status) -> News {
        News { node: me, status, incarnation: self.disk.incarnation, by: me }
    }

    /// Returns a member's table entry as a membership update.
    fn update_about(&self, node: NodeId) -> Option<News> {
        let MemberEntry { status, incarnation } = self.table.get(node)?;
        Some(News { node, status, incarnation, by: node })
    }

    /// Returns the updates to piggyback on a message to `to`.
    fn take_updates_for(&mut self, to: NodeId, ctx: &Context<'_, Self>) -> Vec<News> {
        let Config { news, warns, .. } = ctx.config();
        let repeats = ctx.config().retransmit_limit(self.table.peer_count() + 1);
        let mut updates = self.gossip.take(*news as usize, repeats);
        let suspicion = self.update_about(to).filter(|news| *warns && news.status == Status::Suspect);
        if let Some(suspicion) =
            suspicion.filter(|suspicion| !updates.iter().any(|news| news.node == suspicion.node))
        {
            updates.insert(0, News { by: ctx.me(), ..suspicion });
        }
        updates
    }

    /// Marks the sender as alive and applies its piggybacked updates. Exchanges member tables if the sender is new or has returned.
    fn handle_gossip(
        &mut self,
        from: NodeId,
        incarnation: u32,
        news: Vec<News>,
        ctx: &mut Context<'_, Self>,
    ) {
        let was_absent = !self.table.is_member(from);
        // A node that has left says so in its news.
        if !news.iter().any(|news| news.node == from && news.status == Status::Left) {
            self.learn(News { node: from, status: Status::Alive, incarnation, by: from }, ctx);
        }
        self.learn_all(news, ctx);
        if was_absent && self.table.is_member(from) {
            self.send_state(from, true, ctx);
        }
    }

    fn learn_all(&mut self, news: Vec<News>, ctx: &mut Context<'_, Self>) {
        news.into_iter().for_each(|news| self.learn(news, ctx));
    }

    /// Applies and gossips a membership update, unless it is stale. Refutes a suspicion of this node by raising its incarnation.
    fn learn(&mut self, news: News, ctx: &mut Context<'_, Self>) {
        let News { node, status, incarnation, by } = news;
        if node == ctx.me() {
            if status != Status::Alive && incarnation >= self.disk.incarnation {
                self.disk.incarnation = incarnation + 1;
                self.slowness = (self.slowness + 1).min(ctx.config().slowdown);
                self.spread(self.own_update(node, Status::Alive), ctx);
            }
            return;
        }
        let known = self.table.get(node);
        let is_newer = match known {
            None => true,
            Some(entry) if status == Status::Alive => incarnation > entry.incarnation,
            Some(entry) if entry.status >= Status::Dead && status == Status::Suspect => {
                incarnation > entry.incarnation
            }
            Some(entry) => {
                incarnation > entry.incarnation || (incarnation == entry.incarnation && status > entry.status)
            }
        };
        if !is_newer {
            if status == Status::Suspect && known == Some(MemberEntry { status, incarnation }) {
                self.confirm_suspicion(node, by, news, ctx);
            }
            return;
        }
        self.table.set(node, MemberEntry { status, incarnation });
        self.emit_change(node, known.map(|entry| entry.status), status, ctx);
        if status == Status::Suspect {
            self.suspicions.insert(node, Suspicion { since: ctx.now(), accusers: BTreeSet::from([by]) });
            let timeout = ctx.config().suspicion_timeout(self.table.peer_count() + 1, 0);
            ctx.set_timer(Timer::Suspected(node), timeout);
        } else if self.suspicions.remove(&node).is_some() {
            ctx.cancel_timer(Timer::Suspected(node));
        }
        self.spread(news, ctx);
    }

    /// Emits the events for a change of a member's status.
    fn emit_change(&self, peer: NodeId, old: Option<Status>, new: Status, ctx: &mut Context<'_, Self>) {
        let was_listed = old.is_some_and(|status| status <= Status::Suspect);
        match (was_listed, new) {
            (false, Status::Alive) => ctx.emit(Event::Joined { peer }),
            (true, Status::Alive) if old == Some(Status::Suspect) => ctx.emit(Event::Refuted { peer }),
            (true, Status::Suspect) if old == Some(Status::Alive) => ctx.emit(Event::Suspected { peer }),
            (false, Status::Suspect) => {
                ctx.emit(Event::Joined { peer });
                ctx.emit(Event::Suspected { peer });
            }
            (true, Status::Dead | Status::Left) => ctx.emit(Event::Removed { peer }),
            _ => {}
        }
    }

    /// Queues an update for piggybacking. If piggybacking is disabled, the update's originator sends it directly to all members.
    fn spread(&mut self, news: News, ctx: &mut Context<'_, Self>) {
        if ctx.config().news > 0 {
            return self.gossip.add(news);
        }
        if news.by != ctx.me() {
            return;
        }
        let members = (0..self.table.nodes).map(NodeId).filter(|node| self.table.is_member(*node));
        for peer in members.filter(|node| *node != ctx.me()).collect::<Vec<_>>() {
            ctx.send(peer, Message::Ack { number: 0, incarnation: self.disk.incarnation, news: vec![news] });
        }
    }

    /// Lifeguard: counts an independent confirmation of a suspicion, which shortens the suspicion timeout.
    fn confirm_suspicion(&mut self, node: NodeId, accuser: NodeId, news: News, ctx: &mut Context<'_, Self>) {
        let Some(Suspicion { since, accusers }) = self.suspicions.get_mut(&node) else { return };
        if ctx.config().confirmations == 0
            || accusers.len() as u32 > ctx.config().confirmations
            || !accusers.insert(accuser)
        {
            return;
        }
        let timeout = ctx.config().suspicion_timeout(self.table.peer_count() + 1, accusers.len() as u32 - 1);
        let remaining = (*since + timeout).since(ctx.now());
        ctx.set_timer(Timer::Suspected(node), remaining.max(Span::from_nanos(1)));
        self.gossip.add(news);
    }

    /// Sends the whole table.
    fn send_state(&self, to: NodeId, wants_reply: bool, ctx: &mut Context<'_, Self>) {
        let entries = self.table.entries().filter(|(_, entry)| entry.incarnation < u32::MAX);
        let by = ctx.me();
        let entries =
            entries.map(|(node, MemberEntry { status, incarnation })| News { node, status, incarnation, by });
        let entries = entries.chain([self.own_update(ctx.me(), Status::Alive)]).collect();
        ctx.send(to, Message::State { everybody: self.table.assumes_alive, entries, asks: wants_reply });
    }

    /// Merges a peer's member table. `assumes_alive` means that members missing from `entries` are alive.
    fn merge_state(
        &mut self,
        from: NodeId,
        assumes_alive: bool,
        entries: &[News],
        wants_reply: bool,
        ctx: &mut Context<'_, Self>,
    ) {
        if assumes_alive && !self.table.assumes_alive {
            let mentioned: BTreeSet<NodeId> = entries.iter().map(|news| news.node).collect();
            let others = ctx.nodes().iter().filter(|node| *node != ctx.me() && !mentioned.contains(node));
            for node in others.filter(|node| self.table.get(*node).is_none()).collect::<Vec<_>>() {
                self.table.set(node, MemberEntry { status: Status::Alive, incarnation: FIRST_INCARNATION });
                ctx.emit(Event::Joined { peer: node });
            }
        }
        for news in entries {
            // The sender may have removed members only because it could not reach them. Suspect them instead, so that they can refute it.
            let is_doubtful = news.status == Status::Dead && self.table.is_member(news.node);
            let status = if is_doubtful { Status::Suspect } else { news.status };
            self.learn(News { status, by: from, ..*news }, ctx);
        }
        if wants_reply {
            self.send_state(from, false, ctx);
        }
    }
}

#[cfg(test)]
mod tests;
