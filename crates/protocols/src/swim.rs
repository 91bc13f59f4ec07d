//! SWIM: a failure detector whose cost for each node does not grow with the cluster (Das, Gupta and Motivala,
//! "SWIM: scalable weakly-consistent infection-style process group membership protocol", 2002).
//!
//! Each period a node probes one member. If the member does not answer, the node asks some others to probe
//! it, too. If nobody gets an answer, the member is suspected, and removed some time later unless it refutes
//! the suspicion. Updates are piggybacked on pings and acks.
//!
//! Lifeguard (Dadgar, Phillips and Currey, "Lifeguard: local health awareness for more accurate failure
//! detection", 2017) adds three extensions that reduce false alarms caused by slow nodes. Each can be enabled
//! in the [settings](Config).
//!
//! To find each other again after a partition, nodes sometimes probe members that they have removed, and
//! exchange their whole tables with a member that returns. The papers leave this open.

use rumormill_engine::workload::membership::{Event, Listed, Membership, Request, Response};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node, SettingsReview};
use rumormill_node::time::{Span, Time};
use serde::{Deserialize, Serialize};

mod config;
mod gossip;
mod message;
mod probing;
mod table;

pub use config::Config;
use gossip::PiggybackQueue;
pub use message::Message;
use probing::{ForwardedProbe, ForwardedProbes, Probe, ProbeRound};
use table::{FIRST_INCARNATION, MemberEntry, MemberTable};
pub use table::{News, Status};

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

/// The sequence number of pings and acks that belong to no probe. Probes are numbered from 1.
const NO_PROBE: u64 = 0;

/// The incarnation in the table entry of a node that never starts. No update can override it.
const ABSENT_INCARNATION: u32 = u32::MAX;

/// Number of members, in addition to `repeats`, that a leaving node tells of its departure.
const EXTRA_DEPARTURE_MESSAGES: usize = 2;

/// A suspicion that has not been refuted.
#[derive(Clone, Debug)]
struct Suspicion {
    since: Time,
    /// The nodes that suspect the member.
    accusers: Vec<NodeId>,
}

/// Whether a `State` message starts an exchange of member tables, or answers one.
#[derive(Clone, Copy, PartialEq)]
enum StateRole {
    Request,
    Reply,
}

/// A SWIM node.
#[derive(Clone, Debug)]
pub struct Swim {
    table: MemberTable,
    gossip: PiggybackQueue,
    suspicions: IndexMap<NodeId, Suspicion>,
    round: ProbeRound,
    probe: Option<Probe>,
    forwarded: ForwardedProbes,
    /// Sequence number of the last probe.
    last_probe_seq: u64,
    /// Lifeguard's local health multiplier: how slow this node seems to be, from 0 to `config.slowdown`.
    slowness: u32,
    probes_sent: u64,
    probes_unanswered: u64,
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
        let disk = Disk { incarnation: disk.incarnation.saturating_add(1), ..disk };
        let knows_all_members = config.seeds.is_none();

        let id_count = ctx.nodes().id_count();
        let mut table = MemberTable::new(id_count, knows_all_members);
        // Ids that belong to no node of the cluster are marked as left, so that they never count as members.
        for id in (0..id_count).map(NodeId) {
            if !ctx.nodes().contains(id) {
                table.set(id, MemberEntry { status: Status::Left, incarnation: ABSENT_INCARNATION });
            }
        }

        let mut node = Swim {
            table,
            gossip: PiggybackQueue::default(),
            suspicions: IndexMap::default(),
            round: ProbeRound::new(ctx),
            probe: None,
            forwarded: ForwardedProbes::default(),
            last_probe_seq: 0,
            slowness: 0,
            probes_sent: 0,
            probes_unanswered: 0,
            disk,
        };

        if node.disk.has_left {
            return node;
        }

        ctx.emit(Event::Began { everybody: knows_all_members });

        // The others may have removed a node that restarts, and do not know one that joins through seeds.
        if node.disk.incarnation > FIRST_INCARNATION || !knows_all_members {
            node.gossip.add(node.own_update(ctx.me(), Status::Alive));
        }

        // Add jitter, so that nodes that start together do not all probe at the same time.
        let delay = ctx.rng().span(Span::ZERO, config.period);
        ctx.set_timer(Timer::Period, delay);
        ctx.set_timer(Timer::Reconnect, config.reconnect);
        node
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Members if self.disk.has_left => {
                ctx.reply(call, Response::MembersOk { alive: Listed::default(), suspect: Listed::default() });
            }
            Request::Members => {
                let alive = self.table.alive(ctx.me()).collect();
                let suspect = self.table.suspected().collect();
                ctx.reply(call, Response::MembersOk { alive, suspect });
            }
            Request::Leave => {
                self.leave(ctx);
                ctx.reply(call, Response::LeaveOk);
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        // A node that has left ignores all messages, except that it answers a ping with its departure.
        if self.disk.has_left {
            if let Message::Ping { number: seq, .. } = message {
                let departure = self.own_update(ctx.me(), Status::Left);
                ctx.send(from, self.ack_message(seq, vec![departure]));
            }
            return;
        }

        match message {
            Message::Ping { number: seq, incarnation, news: updates } => {
                // Read the sender's status before its ping changes it.
                let known_state = self.update_about(from);
                self.handle_gossip(from, incarnation, updates, ctx);

                // If this node listed the sender as suspected, dead or left, at the ping's incarnation or a
                // later one, the ack says so. The sender can then refute it.
                let mut reply_updates = self.take_updates_for(from, ctx);
                if let Some(update) = known_state
                    && update.status != Status::Alive
                    && update.incarnation >= incarnation
                {
                    reply_updates.push(update);
                }
                ctx.send(from, self.ack_message(seq, reply_updates));
            }
            Message::PingFor { number: seq, member, news: updates } => {
                self.apply_updates(updates, ctx);
                self.forward_probe(from, seq, member, ctx);
            }
            Message::Ack { number: seq, incarnation, news: updates } => {
                self.handle_gossip(from, incarnation, updates, ctx);
                self.handle_ack(seq, ctx);
            }
            Message::Nack { number: seq } => self.handle_nack(seq),
            Message::State { everybody: assumes_alive, entries, asks: wants_reply } => {
                self.merge_state(from, assumes_alive, &entries, ctx);
                if wants_reply {
                    ctx.send(from, self.state_message(ctx.me(), StateRole::Reply));
                }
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
                if let Some(MemberEntry { status: Status::Suspect, incarnation }) = self.table.get(node) {
                    self.apply_update(News { node, status: Status::Dead, incarnation, by: ctx.me() }, ctx);
                }
            }
            Timer::NoAnswerFor(seq) => {
                if let Some(ForwardedProbe { requester, requester_seq, .. }) = self.forwarded.get(seq) {
                    ctx.send(requester, Message::Nack { number: requester_seq });
                }
            }
            Timer::Reconnect => {
                if !self.table.dead().is_empty() {
                    let removed_member = ctx.rng().pick_one(self.table.dead());
                    self.ping(removed_member, NO_PROBE, ctx);
                }
                ctx.set_timer(Timer::Reconnect, ctx.config().reconnect);
            }
        }
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        config.review(review);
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
        (self.probes_sent, self.probes_unanswered)
    }

    /// Leaves the cluster, and tells a few members, which gossip the departure to the others.
    fn leave(&mut self, ctx: &mut Context<'_, Self>) {
        self.disk.has_left = true;

        let departure = self.own_update(ctx.me(), Status::Left);
        let receiver_count = ctx.config().repeats as usize + EXTRA_DEPARTURE_MESSAGES;
        // An ack that belongs to no probe only carries the update.
        for peer in self.pick_random_members(receiver_count, None, ctx) {
            ctx.send(peer, self.ack_message(NO_PROBE, vec![departure]));
        }
    }

    fn ack_message(&self, seq: u64, updates: Vec<News>) -> Message {
        Message::Ack { number: seq, incarnation: self.disk.incarnation, news: updates }
    }

    /// Returns a membership update about this node.
    fn own_update(&self, me: NodeId, status: Status) -> News {
        News { node: me, status, incarnation: self.disk.incarnation, by: me }
    }

    /// Returns a member's table entry as a membership update.
    fn update_about(&self, node: NodeId) -> Option<News> {
        let MemberEntry { status, incarnation } = self.table.get(node)?;
        Some(News { node, status, incarnation, by: node })
    }

    /// Returns the updates to piggyback on a message to `to`.
    /// If the setting `warns` is on and `to` is suspected, that update comes first.
    fn take_updates_for(&mut self, to: NodeId, ctx: &Context<'_, Self>) -> Vec<News> {
        let config = ctx.config();
        let retransmit_limit = config.retransmit_limit(self.table.member_count());
        let mut updates = self.gossip.take(config.news as usize, retransmit_limit);

        // Lifeguard: a member that learns early that it is suspected can refute the suspicion in time.
        if config.warns
            && let Some(receiver_state) = self.update_about(to)
            && receiver_state.status == Status::Suspect
            && updates.iter().all(|update| update.node != to)
        {
            updates.insert(0, News { by: ctx.me(), ..receiver_state });
        }
        updates
    }

    /// Marks the sender as alive and applies its piggybacked updates.
    /// Exchanges member tables if the sender is new or has returned.
    fn handle_gossip(
        &mut self,
        from: NodeId,
        incarnation: u32,
        updates: Vec<News>,
        ctx: &mut Context<'_, Self>,
    ) {
        let was_member = self.table.is_member(from);

        // A message shows that its sender is alive, unless it announces the sender's departure.
        let has_left = updates.iter().any(|update| update.node == from && update.status == Status::Left);
        if !has_left {
            self.apply_update(News { node: from, status: Status::Alive, incarnation, by: from }, ctx);
        }
        self.apply_updates(updates, ctx);

        if !was_member && self.table.is_member(from) {
            ctx.send(from, self.state_message(ctx.me(), StateRole::Request));
        }
    }

    fn apply_updates(&mut self, updates: Vec<News>, ctx: &mut Context<'_, Self>) {
        for update in updates {
            self.apply_update(update, ctx);
        }
    }

    /// Applies a membership update to the table and gossips it, unless it is stale. Starts or ends the
    /// member's suspicion timeout accordingly.
    ///
    /// An update that reports this node as suspected, dead or left is refuted instead.
    fn apply_update(&mut self, update: News, ctx: &mut Context<'_, Self>) {
        let News { node, status, incarnation, by: reporter } = update;

        // No correct node sends these: there is no such member, or no incarnation that could refute the
        // update.
        if node.0 >= self.table.node_count || incarnation == ABSENT_INCARNATION {
            return;
        }

        if node == ctx.me() {
            if status != Status::Alive && incarnation >= self.disk.incarnation {
                self.refute(incarnation, ctx);
            }
            return;
        }

        // At the same incarnation, the worse status wins: alive < suspect < dead < left.
        let old_entry = self.table.get(node);
        let is_stale = old_entry.is_some_and(|old| (incarnation, status) <= (old.incarnation, old.status));
        if is_stale {
            // A repeated suspicion changes no entry, but may be a confirmation by another node.
            if status == Status::Suspect && old_entry == Some(MemberEntry { status, incarnation }) {
                self.confirm_suspicion(update, ctx);
            }
            return;
        }

        self.table.set(node, MemberEntry { status, incarnation });
        Self::emit_status_change(node, old_entry.map(|entry| entry.status), status, ctx);

        if status == Status::Suspect {
            self.suspicions.insert(node, Suspicion { since: ctx.now(), accusers: vec![reporter] });
            let timeout = ctx.config().suspicion_timeout(self.table.member_count(), 0);
            ctx.set_timer(Timer::Suspected(node), timeout);
        } else if self.suspicions.swap_remove(&node).is_some() {
            ctx.cancel_timer(Timer::Suspected(node));
        }

        self.disseminate(update, ctx);
    }

    /// Announces that this node is alive, with a higher incarnation than the one that was accused.
    fn refute(&mut self, accused_incarnation: u32, ctx: &mut Context<'_, Self>) {
        self.disk.incarnation = accused_incarnation + 1;
        // Lifeguard: an accusation suggests that this node is slow.
        self.slowness = self.slowness.saturating_add(1).min(ctx.config().slowdown);
        self.disseminate(self.own_update(ctx.me(), Status::Alive), ctx);
    }

    /// Emits the events for a change of a member's status.
    /// `old` is `None` if the node was unknown.
    fn emit_status_change(peer: NodeId, old: Option<Status>, new: Status, ctx: &mut Context<'_, Self>) {
        let was_member = old.is_some_and(Status::is_member);
        match (was_member, new) {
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

    /// Queues an update for piggybacking.
    /// If piggybacking is disabled, the update's originator sends it directly to all members.
    fn disseminate(&mut self, update: News, ctx: &mut Context<'_, Self>) {
        if ctx.config().news > 0 {
            self.gossip.add(update);
            return;
        }

        let me = ctx.me();
        if update.by != me {
            return;
        }

        for peer in self.table.members().filter(|node| *node != me) {
            ctx.send(peer, self.ack_message(NO_PROBE, vec![update]));
        }
    }

    /// Lifeguard: counts an independent confirmation of a suspicion, which shortens the suspicion timeout.
    /// Ignores a repeated accuser, and confirmations beyond the setting `confirmations`. A confirmation that
    /// counts is gossiped.
    fn confirm_suspicion(&mut self, update: News, ctx: &mut Context<'_, Self>) {
        let News { node, by: accuser, .. } = update;
        let Some(Suspicion { since, accusers }) = self.suspicions.get_mut(&node) else { return };

        // The first accuser raised the suspicion; all others confirm it.
        let has_enough_confirmations = accusers.len() as u32 > ctx.config().confirmations;
        if has_enough_confirmations || accusers.contains(&accuser) {
            return;
        }

        accusers.push(accuser);
        let confirmations = accusers.len() as u32 - 1;
        let timeout = ctx.config().suspicion_timeout(self.table.member_count(), confirmations);
        let remaining = (*since + timeout).since(ctx.now());
        ctx.set_timer(Timer::Suspected(node), remaining.max(Span::from_nanos(1)));

        self.gossip.add(update);
    }

    /// Returns a message with the whole member table, including this node.
    /// Ids that belong to no node are left out. If `role` is `Request`, the receiver replies with its own
    /// table.
    fn state_message(&self, me: NodeId, role: StateRole) -> Message {
        let mut entries = Vec::new();
        for (node, MemberEntry { status, incarnation }) in self.table.entries() {
            if incarnation != ABSENT_INCARNATION {
                entries.push(News { node, status, incarnation, by: me });
            }
        }
        entries.push(self.own_update(me, Status::Alive));

        Message::State { everybody: self.table.assumes_alive, entries, asks: role == StateRole::Request }
    }

    /// Merges a peer's member table.
    /// If `assumes_alive`, the peer regards every node that `entries` omits as alive.
    fn merge_state(
        &mut self,
        from: NodeId,
        assumes_alive: bool,
        entries: &[News],
        ctx: &mut Context<'_, Self>,
    ) {
        // This node's table does not assume that unlisted nodes are alive, so it needs an entry for each of
        // them.
        if assumes_alive && !self.table.assumes_alive {
            let listed_nodes: IndexSet<NodeId> = entries.iter().map(|update| update.node).collect();
            for peer in ctx.peers() {
                if !listed_nodes.contains(&peer) && self.table.get(peer).is_none() {
                    self.table.set(peer, MemberEntry::INITIAL);
                    ctx.emit(Event::Joined { peer });
                }
            }
        }

        for update in entries {
            // A partition may have made the sender declare live members dead.
            // Only suspect them, so that they can refute the suspicion.
            let is_doubtful = update.status == Status::Dead && self.table.is_member(update.node);
            let status = if is_doubtful { Status::Suspect } else { update.status };
            self.apply_update(News { status, by: from, ..*update }, ctx);
        }
    }
}

#[cfg(test)]
mod tests;
