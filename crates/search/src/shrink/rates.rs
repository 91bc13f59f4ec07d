//! The rates at which a scenario loses and duplicates messages, and the messages that they hit in a run.
//!
//! A probability of 1 is not such a rate: it leaves nothing to chance, and judges treat its link as cut.

use std::fmt;

use rumormill_engine::base::hash::{IndexMap, stable_hash};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::{Deviation, Late, Sent};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::network::LinkOverride;
use rumormill_engine::sim::{Cause, Envelope, Observer, TraceEvent};

/// Maximum number of messages that are recorded as hit. A run searches all deviations for each of them.
const MAX_HITS: usize = 1_000;

/// Maximum number of sent messages that are kept in memory.
const MAX_SENDS: usize = 200_000;

/// What a rate does to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Loss,
    Duplication,
}

impl Effect {
    fn of(deviation: &Deviation) -> Option<Effect> {
        match deviation {
            Deviation::Lose(_) => Some(Effect::Loss),
            Deviation::Duplicate(_) => Some(Effect::Duplication),
            Deviation::Delay(_) | Deviation::Crash(_) | Deviation::Wipe(_) | Deviation::Pause(_) => None,
        }
    }

    pub(crate) fn select<T>(self, loss: T, duplicate: T) -> T {
        match self {
            Effect::Loss => loss,
            Effect::Duplication => duplicate,
        }
    }
}

/// Returns whether the network of a scenario can do what a deviation does, without any fault.
pub fn is_effect_of_network(scenario: &Scenario, deviation: &Deviation) -> bool {
    let fault_free = Scenario { faults: Vec::new(), ..scenario.clone() };
    Effect::of(deviation).is_some_and(|effect| without_rates(&fault_free, effect).is_some())
}

/// Returns the scenario without its rates of an effect, or `None` if it has none. No link gets worse.
pub(super) fn without_rates(scenario: &Scenario, effect: Effect) -> Option<Scenario> {
    let mut copy = scenario.clone();
    let base = effect.select(&mut copy.network.loss, &mut copy.network.duplicate);

    let mut overrides = Vec::new();
    for link in &mut copy.network.links {
        overrides.push(effect.select(&mut link.loss, &mut link.duplicate));
    }
    for fault in &mut copy.faults {
        if let FaultKind::Link(link) = &mut fault.fault {
            overrides.push(effect.select(&mut link.loss, &mut link.duplicate));
        }
    }
    if let (Effect::Loss, Some(regions)) = (effect, &mut copy.regions) {
        overrides.push(&mut regions.loss);
        overrides.extend(regions.pairs.iter_mut().map(|pair| &mut pair.loss));
    }

    let chances: Vec<Chance> = overrides.iter().filter_map(|chance| **chance).chain([*base]).collect();
    if chances.iter().all(|chance| [Chance::NEVER, Chance::ALWAYS].contains(chance)) {
        return None;
    }

    // Without its key, a link could fall back to a probability of 1.
    let replacement = chances.contains(&Chance::ALWAYS).then_some(Chance::NEVER);
    for chance in overrides {
        if chance.is_some_and(|chance| chance != Chance::ALWAYS) {
            *chance = replacement;
        }
    }
    if *base != Chance::ALWAYS {
        *base = Chance::NEVER;
    }

    copy.network.links.retain(has_settings);
    copy.faults.retain(|fault| !matches!(&fault.fault, FaultKind::Link(link) if !has_settings(link)));
    Some(copy)
}

/// Returns whether an override changes anything. One that does not is invalid.
pub(super) fn has_settings(link: &LinkOverride) -> bool {
    link.latency.is_some() || link.loss.is_some() || link.duplicate.is_some()
}

/// An observer that writes a deviation for each message that is lost, or for each that is duplicated.
pub(super) struct HitRecorder {
    effect: Effect,
    /// The messages in the order of sending, by their time, their sender and the name of their receiver.
    sends: IndexMap<(Time, NodeId, String), Vec<SentMessage>>,
    send_count: usize,
    hits: Vec<Deviation>,
}

struct SentMessage {
    body_hash: u64,
    /// How many of its copies have arrived. `None` if it is lost.
    arrivals: Option<u32>,
}

impl HitRecorder {
    pub(super) fn new(effect: Effect) -> HitRecorder {
        HitRecorder { effect, sends: IndexMap::default(), send_count: 0, hits: Vec::new() }
    }

    /// Returns the deviations in the order of sending, without those that the scenario of the run has.
    pub(super) fn finish(mut self, scenario: &Scenario) -> Vec<Deviation> {
        for listed in scenario.deviations.iter().filter(|listed| Effect::of(listed) == Some(self.effect)) {
            self.hits.retain(|hit| hit.injection_point() != listed.injection_point());
        }
        self.hits.sort_by_key(|hit| hit.injection_point().at);
        self.hits
    }

    /// Notes that the latest message with this envelope is lost, which is reported as soon as it is sent.
    fn note_loss(&mut self, Envelope { src, dst, sent }: Envelope) -> Option<Deviation> {
        let messages = self.sends.get_mut(&(sent, src, dst.to_string()))?;
        messages.last_mut()?.arrivals = None;
        Some(Deviation::Lose(Sent { from: src, to: dst, at: sent, nth: messages.len() as u32 }))
    }

    /// Counts an arrival, and returns a deviation if it is the second one of its message.
    /// Among equal messages with one envelope, it counts for the first that has the fewest.
    fn note_arrival(&mut self, now: Time, envelope: Envelope, body: &str) -> Option<Deviation> {
        let Envelope { src, dst, sent } = envelope;
        let body_hash = stable_hash(&body);
        let (nth, arrivals) = (1..)
            .zip(self.sends.get_mut(&(sent, src, dst.to_string()))?)
            .filter(|(_, message)| message.body_hash == body_hash)
            .filter_map(|(nth, message)| Some((nth, message.arrivals.as_mut()?)))
            .min_by_key(|(_, arrivals)| **arrivals)?;

        *arrivals += 1;
        (*arrivals == 2).then_some(Deviation::Duplicate(Late {
            from: src,
            to: dst,
            at: sent,
            nth,
            until: now,
        }))
    }
}

impl Observer for HitRecorder {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if self.hits.len() >= MAX_HITS {
            return;
        }

        let hit = match *event {
            TraceEvent::Drop(_, cause, _) if !cause.was_sent() => None,
            TraceEvent::Drop(envelope, Cause::Loss, _) => self.note_loss(envelope),
            TraceEvent::Drop(envelope, _, message) | TraceEvent::Deliver(envelope, message) => {
                self.note_arrival(now, envelope, &message.body())
            }
            _ => None,
        };
        self.hits.extend(hit.filter(|hit| Effect::of(hit) == Some(self.effect)));
    }

    fn wants_logs(&self) -> bool {
        false
    }

    fn wants_sends(&self) -> bool {
        self.hits.len() < MAX_HITS && self.send_count < MAX_SENDS
    }

    fn see_send(&mut self, now: Time, src: NodeId, dst: &dyn fmt::Display, body: &str) {
        let message = SentMessage { body_hash: stable_hash(&body), arrivals: Some(0) };
        self.sends.entry((now, src, dst.to_string())).or_default().push(message);
        self.send_count += 1;
    }

    fn reset(&mut self) -> bool {
        *self = HitRecorder::new(self.effect);
        true
    }
}
