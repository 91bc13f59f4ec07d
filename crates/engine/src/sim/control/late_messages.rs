//! Late messages: keeps single messages back until a similar one arrives, or repeats an earlier one then.
//!
//! A message from an earlier round does harm when its receiver expects another of its type, and no delay that
//! is drawn in advance meets that moment. Each late message is recorded as a [`Deviation`], so the scenario
//! that lists those has the same run. This module knows the types of messages, but not their contents.
//!
//! [`Stragglers`] are late, too, but wait for no other message.

use crate::base::hash::{IndexMap, hash_of};
use crate::base::id::NodeId;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::node::wire::type_of;
use crate::node::{Effect, EventOf, Node, Outbox, QueuedEffect};
use crate::sim::deviations::{Deviation, Late, Sent};
use crate::sim::network::Delivery;
use crate::sim::{Cause, Envelope, Programs, Sim};
use crate::workload::EventCollector;

/// The number of tickets, of which each message draws one.
pub const TICKET_COUNT: u64 = 1 << 20;

/// The most messages of a run that are late. Each one slows its scenario down.
const MAX_LATE_MESSAGES: usize = 300;

/// The number of messages of one type on one link after which their chance to be late has halved.
const HALVING_COUNT: u64 = 20;

/// The most copies that are stored of each type on each link.
const MAX_COPIES: u64 = 16;

/// The greatest distance between a late message and the one that releases it, in nanoseconds.
/// The distance is drawn, so that no other event shares the instant.
const MAX_DISTANCE_NANOS: u64 = 50_000;

/// Which messages of a run are late, and for how long.
#[derive(Clone, Debug)]
pub struct LatePlan {
    pub key: Key,
    pub choice: LateChoice,
    /// `None` if only stragglers are late.
    pub lateness: Option<Lateness>,
    pub similarity: Similarity,
    /// The longest time for which an original is kept before it waits for a similar one.
    pub max_age: Span,
    pub stragglers: Option<Stragglers>,
}

/// Messages that are far slower than the others, or are lost, so that rounds succeed with bare majorities.
#[derive(Clone, Copy, Debug)]
pub struct Stragglers {
    /// The shares of the multicasts of which half of the messages straggle, and of which all do.
    pub minority_percent: u64,
    pub everybody_percent: u64,
    /// The share of all stragglers that never arrive.
    pub lost_percent: u64,
    pub max_delay: Span,
}

impl Stragglers {
    /// Draws which of the `count` messages of a handler straggle, with one bit for each.
    /// Of more than 64 messages, the later ones repeat the pattern.
    fn draw_mask(self, count: u32, stream: &mut Stream) -> u64 {
        if count == 1 {
            return 0;
        }

        let percent = stream.below(100);
        if percent < self.everybody_percent {
            return u64::MAX;
        }

        let mut mask = 0_u64;
        if percent < self.everybody_percent + self.minority_percent {
            let count = count.min(u64::BITS);
            while mask.count_ones() < count / 2 {
                mask |= 1 << stream.below(count.into());
            }
        }
        mask
    }
}

/// A change of the deviations that describe the late messages of a run.
#[derive(Clone, Copy, Debug)]
pub enum LateChange {
    Add(Deviation),
    /// An original that was kept has its time of arrival. Until then, its delay lasts until [`Time::MAX`].
    Release(Late),
}

/// The messages that are kept back, or are met by a copy.
#[derive(Clone, Debug)]
pub enum LateChoice {
    TicketsBelow(u64),
    Listed(Vec<MessagePlace>),
}

/// The place of a message among those of its type. Unlike its time, that means something in a changed run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessagePlace {
    /// A hash of the type, which is inverted for a straggler. For the copy that may arrive when the faults
    /// end, it is that of the series.
    group: u64,
    /// It counts from 1, and is 0 for that copy.
    pub number: u64,
}

impl MessagePlace {
    /// Returns whether both messages have one type, and are late in the same way.
    pub fn is_like(self, other: MessagePlace) -> bool {
        self.group == other.group
    }
}

/// What arrives late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lateness {
    Original,
    Copy,
}

/// What a later message to the same receiver must share with a kept one to release it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Similarity {
    TypeAndSender,
    /// The message of a former leader then meets that of the current one.
    Type,
}

/// A message that is stored among those in flight, but is not scheduled.
#[derive(Clone, Copy, Debug)]
struct StoredMessage {
    slot: u32,
    /// Its `until` is the time at which it was due.
    late: Late,
    /// The time from which a similar message may release it.
    ripe_at: Time,
}

/// The similar messages to one receiver.
#[derive(Clone, Debug, Default)]
struct Series {
    count: u64,
    stored: Vec<StoredMessage>,
}

/// The late messages of a run.
#[derive(Clone, Debug)]
pub(in crate::sim) struct LateMessages {
    plan: LatePlan,
    /// Messages that are sent before this time are not stored.
    start: Time,
    /// By a hash of what their messages share.
    series: IndexMap<u64, Series>,
    /// For each link, the last instant with messages, and their number.
    instants: IndexMap<(NodeId, NodeId), (Time, u32)>,
    /// The number of messages so far, by a hash of their type.
    type_counts: IndexMap<u64, u64>,
    chosen: Vec<MessagePlace>,
    /// The changes since the caller last took them.
    changes: Vec<LateChange>,
    /// Whether each remaining message of the current handler straggles, from the lowest bit on.
    straggler_mask: u64,
    straggler_stream: Stream,
}

/// A message that is sent now, with its draws.
struct Sending {
    late: Late,
    lateness: Lateness,
    series: u64,
    is_chosen: bool,
    stream: Stream,
}

impl LateMessages {
    /// Returns whether the plan chooses the message with this place and ticket, and records it if so.
    fn choose(&mut self, place: MessagePlace, ticket: u64) -> bool {
        let is_chosen = match &self.plan.choice {
            LateChoice::TicketsBelow(limit) => ticket < *limit,
            LateChoice::Listed(places) => places.contains(&place),
        };
        if is_chosen {
            self.chosen.push(place);
        }
        is_chosen
    }

    fn count_in_group(&mut self, group: u64) -> MessagePlace {
        let count = self.type_counts.entry(group).or_default();
        *count += 1;
        MessagePlace { group, number: *count }
    }

    /// Returns the number of a message among those of its link and instant, counted from 1.
    fn count_in_instant(&mut self, envelope: Envelope) -> u32 {
        let (instant, count) = self.instants.entry((envelope.src, envelope.dst)).or_default();
        *count = if *instant == envelope.sent { *count + 1 } else { 1 };
        *instant = envelope.sent;
        *count
    }

    /// Names a message that is sent now, with the time at which it is due, and turns the mask to its bit.
    /// Returns `None` if the plan does not apply to it.
    fn identify(&mut self, envelope: Envelope, planned: Delivery) -> Option<Late> {
        let Envelope { src, dst, sent } = envelope;
        self.straggler_mask = self.straggler_mask.rotate_right(1);
        if sent < self.start {
            return None;
        }

        let nth = self.count_in_instant(envelope);
        // A deviation would replace a copy that the network has drawn.
        let Delivery::Once(due) = planned else { return None };
        Some(Late { from: src, to: dst, at: sent, nth, until: due })
    }

    /// Returns the delivery of the message that was identified last, and records it, if that straggles.
    fn straggle(&mut self, late: Late, name: Option<&str>) -> Option<Delivery> {
        let stragglers = self.plan.stragglers?;
        // `identify` has rotated this message's bit to the top. A drawn plan chooses only low tickets, and a
        // listed one ignores them.
        let is_drawn = self.straggler_mask.leading_ones() > 0;
        let ticket = if is_drawn { 0 } else { u64::MAX };
        let place = self.count_in_group(!hash_of(&name));
        if self.chosen.len() >= MAX_LATE_MESSAGES || !self.choose(place, ticket) {
            return None;
        }

        let stream = &mut self.plan.key.with(place.group).with(place.number).stream();
        if stream.below(100) < stragglers.lost_percent {
            let Late { from, to, at, nth, .. } = late;
            self.changes.push(LateChange::Add(Deviation::Lose(Sent { from, to, at, nth })));
            return Some(Delivery::Lost);
        }

        let until = late.until + Span::from_nanos(1) + stream.span(Span::ZERO, stragglers.max_delay);
        self.changes.push(LateChange::Add(Deviation::Delay(Late { until, ..late })));
        Some(Delivery::Once(until))
    }

    /// Counts a message in its series, and draws its ticket. Returns `None` if only stragglers are late.
    ///
    /// The draws do not depend on the time, so they mostly stay the same if faults are removed from the run.
    fn begin_sending(&mut self, late: Late, name: Option<&str>) -> Option<Sending> {
        let lateness = self.plan.lateness?;
        let series = match self.plan.similarity {
            Similarity::TypeAndSender => hash_of(&(name, late.to, late.from)),
            Similarity::Type => hash_of(&(name, late.to)),
        };
        let count = &mut self.series.entry(series).or_default().count;
        *count += 1;

        // Tickets grow with the count, so that heartbeats do not crowd out the rare types.
        let mut stream = self.plan.key.with(series).with(*count).stream();
        let ticket = stream.below(TICKET_COUNT + TICKET_COUNT * *count / HALVING_COUNT);
        let place = self.count_in_group(hash_of(&name));
        let is_chosen = self.chosen.len() < MAX_LATE_MESSAGES && self.choose(place, ticket);
        Some(Sending { late, lateness, series, is_chosen, stream })
    }

    /// Releases a ripe message that is similar to the one that is sent.
    /// Returns its slot and its time of arrival.
    fn release_similar(&mut self, sending: &mut Sending) -> Option<(u32, Time)> {
        let Late { at: now, until: due, .. } = sending.late;
        let stored = &mut self.series[&sending.series].stored;
        let index = match sending.lateness {
            Lateness::Original => stored.iter().position(|message| message.ripe_at <= now)?,
            Lateness::Copy if !sending.is_chosen || stored.is_empty() => return None,
            Lateness::Copy => sending.stream.below(stored.len() as u64) as usize,
        };
        if stored[index].ripe_at > now {
            return None;
        }

        // Some arrive just afterwards instead, so that the newer message does not repair their damage.
        let distance = draw_distance(&mut sending.stream);
        let is_ahead = sending.stream.below(4) > 0 && now + distance < due;
        let until =
            if is_ahead { Time::from_nanos(due.as_nanos() - distance.as_nanos()) } else { due + distance };

        let StoredMessage { slot, late, .. } = stored.remove(index);
        self.record(Late { until, ..late });
        Some((slot, until))
    }

    /// Draws whether a message is stored. Copies are an even sample of their series.
    fn wants_to_store(&self, sending: &mut Sending) -> bool {
        match sending.lateness {
            Lateness::Original => sending.is_chosen,
            Lateness::Copy => sending.stream.below(self.series[&sending.series].count) < MAX_COPIES,
        }
    }

    /// Stores the message in this slot. Returns the slot of a copy that it replaces.
    fn store(&mut self, slot: u32, mut sending: Sending) -> Option<u32> {
        let late = sending.late;
        let stored = &mut self.series[&sending.series].stored;
        if sending.lateness == Lateness::Original {
            let ripe_at = late.until + sending.stream.span(Span::from_nanos(1), self.plan.max_age);
            stored.push(StoredMessage { slot, late, ripe_at });
            self.changes.push(LateChange::Add(Deviation::Delay(Late { until: Time::MAX, ..late })));
            return None;
        }

        stored.push(StoredMessage { slot, late, ripe_at: late.until });
        if stored.len() as u64 <= MAX_COPIES {
            return None;
        }
        Some(stored.swap_remove(sending.stream.below(MAX_COPIES) as usize).slot)
    }

    /// Releases all originals and some copies just after `at`, and stores no further messages.
    /// Returns the slot and the time of arrival of each.
    fn release_rest(&mut self, at: Time) -> Vec<(u32, Time)> {
        self.start = Time::MAX;
        let mut released = Vec::new();
        for (series, Series { mut stored, .. }) in std::mem::take(&mut self.series) {
            let stream = &mut self.plan.key.with(series).stream();
            if self.plan.lateness == Some(Lateness::Copy) {
                let is_chosen =
                    self.choose(MessagePlace { group: series, number: 0 }, stream.below(TICKET_COUNT));
                stream.shuffle(&mut stored);
                stored.truncate(usize::from(is_chosen && released.len() < MAX_LATE_MESSAGES));
            }

            for StoredMessage { slot, late, .. } in stored {
                let until = at.max(late.until) + draw_distance(stream);
                self.record(Late { until, ..late });
                released.push((slot, until));
            }
        }
        released
    }

    /// Records the time at which a stored message arrives.
    fn record(&mut self, late: Late) {
        let is_copy = self.plan.lateness == Some(Lateness::Copy);
        self.changes.push(if is_copy {
            LateChange::Add(Deviation::Duplicate(late))
        } else {
            LateChange::Release(late)
        });
    }
}

fn draw_distance(stream: &mut Stream) -> Span {
    Span::from_nanos(1 + stream.below(MAX_DISTANCE_NANOS))
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Makes some of the messages late that are sent from `start` on. Call it before the nodes start.
    ///
    /// The run must have the ideal profile, links without an order or a bandwidth, and no deviations.
    pub fn begin_late_messages(&mut self, plan: LatePlan, start: Time) {
        self.adjusts_deliveries = true;
        self.late_messages = Some(Box::new(LateMessages {
            straggler_mask: 0,
            straggler_stream: plan.key.stream(),
            plan,
            start,
            series: IndexMap::default(),
            instants: IndexMap::default(),
            type_counts: IndexMap::default(),
            chosen: Vec::new(),
            changes: Vec::new(),
        }));
    }

    /// Delivers all kept messages just after `at`, and keeps no further ones.
    pub fn end_late_messages(&mut self, at: Time) {
        let Some(messages) = &mut self.late_messages else { return };
        for (slot, until) in messages.release_rest(at) {
            self.schedule_slot(slot, Delivery::Once(until));
        }
    }

    /// Returns the changes of the late messages that the caller has not drained yet, if there are any.
    #[inline]
    pub fn find_late_changes(&mut self) -> Option<&mut Vec<LateChange>> {
        let changes = &mut self.late_messages.as_mut()?.changes;
        if changes.is_empty() { None } else { Some(changes) }
    }

    /// Draws which of the messages straggle that a node is about to send.
    pub(in crate::sim) fn announce_sends(&mut self, id: NodeId, outbox: &Outbox<N>) {
        let Some(messages) = &mut self.late_messages else { return };
        let Some(stragglers) = messages.plan.stragglers else { return };

        let mut count = outbox.receivers.len() as u32;
        for effect in &outbox.effects {
            count +=
                u32::from(matches!(effect, QueuedEffect::Effect(Some(Effect::Send(to, _))) if *to != id));
        }
        if count > 0 {
            messages.straggler_mask = stragglers.draw_mask(count, &mut messages.straggler_stream);
        }
    }

    /// Returns the messages that the plan has chosen so far.
    pub fn list_late_places(&self) -> Vec<MessagePlace> {
        self.late_messages.as_ref().map_or_else(Vec::new, |messages| messages.chosen.clone())
    }

    /// Lets a message that is sent now straggle. Or lets it release a similar one, and perhaps keeps it or a
    /// copy. Returns whether the original is late or lost, and so must not be delivered as planned.
    pub(in crate::sim) fn keep_back(
        &mut self,
        envelope: Envelope,
        planned: Delivery,
        message: &N::Message,
    ) -> bool {
        let Some(messages) = &mut self.late_messages else { return false };
        let Some(late) = messages.identify(envelope, planned) else { return false };
        let name = type_of(message);
        if let Some(delivery) = messages.straggle(late, name) {
            if delivery == Delivery::Lost {
                self.drop_message(envelope, Cause::Loss, message);
            } else {
                let slot = self.in_flight.insert((envelope, message.clone()));
                self.schedule_slot(slot, delivery);
            }
            return true;
        }

        let Some(mut sending) = messages.begin_sending(late, name) else { return false };
        let is_kept = sending.is_chosen && sending.lateness == Lateness::Original;

        let is_cut = self.network.cutting_fault(envelope.src, envelope.dst).is_some();
        let released = if is_cut { None } else { messages.release_similar(&mut sending) };
        if messages.wants_to_store(&mut sending) {
            let slot = self.in_flight.insert((envelope, message.clone()));
            if let Some(replaced) = messages.store(slot, sending) {
                self.in_flight.remove(replaced);
            }
        }

        if let Some((slot, until)) = released {
            self.schedule_slot(slot, Delivery::Once(until));
        }
        is_kept
    }
}
