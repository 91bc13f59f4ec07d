//! The judge of delivery: checks what hosts have recorded on their channels against the promises.
//!
//! The rules for one message are those of the workload `channel`. But here no crash or disconnection excuses
//! a loss, any number of hosts may send, and a lost message is never taken for one out of order.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_engine::workload::{Citation, Outcome, Phase, Problem, RunContext};
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::time::Time;
use serde::{Deserialize, Serialize};

use super::workload::{Event, Events, History, REQUEST_TIMEOUT, Response};
use crate::Promise;
use crate::channel::{Record, Stage};
use crate::outline::Outline;
use crate::session::Session;

/// A message in an event.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Message {
    id: u64,
    #[serde(rename = "on")]
    channel: String,
}

pub fn to_event(record: Record) -> Event {
    let message = Message { id: record.message, channel: record.channel.to_owned() };
    match record.stage {
        Stage::Sent => Event::Sends(message),
        Stage::Acknowledged => Event::Acknowledged(message),
        Stage::Received => Event::Receives(message),
    }
}

/// The messages for which the end of a run waits before its last steps, because a further message could
/// make a stuck one arrive.
#[derive(Default)]
pub struct Awaited {
    /// Each has the host that has recorded its acknowledgement.
    missing: BTreeMap<(&'static str, u64), NodeId>,
    received: BTreeSet<(&'static str, u64)>,
}

impl Awaited {
    pub fn add(&mut self, record: Record, node: NodeId) {
        let key = (record.channel, record.message);
        match record.stage {
            Stage::Acknowledged if !self.received.contains(&key) => _ = self.missing.insert(key, node),
            Stage::Sent | Stage::Acknowledged => {}
            Stage::Received => {
                self.missing.remove(&key);
                self.received.insert(key);
            }
        }
    }

    /// Stops waiting for the messages of a host that has gone down. It may have lost the events that wait for
    /// its disk, so only the judge knows which acknowledgements count.
    pub fn forget_host(&mut self, node: NodeId) {
        self.missing.retain(|_, sender| *sender != node);
    }

    pub fn is_empty(&self) -> bool {
        self.missing.is_empty()
    }
}

/// An event of a run.
#[derive(Clone, Copy)]
struct Place {
    position: usize,
    time: Time,
    node: NodeId,
}

/// The events of one channel. Of a message's sends and acknowledgements, only the first ones count.
#[derive(Default)]
struct Ledger {
    sends: BTreeMap<u64, Place>,
    acks: BTreeMap<u64, Place>,
    receipts: Vec<(u64, Place)>,
}

/// What is wrong on a channel.
struct Violation {
    /// `None` for a message that was never sent.
    promise: Option<Promise>,
    text: String,
    /// The event that shows it. For a loss, that is the acknowledgement.
    place: Place,
    messages: Vec<u64>,
}

impl Ledger {
    fn new(channel: &str, events: &Events) -> Ledger {
        let mut ledger = Ledger::default();
        for (position, &(time, node, ref event)) in events.iter().enumerate() {
            let place = Place { position, time, node };
            match event {
                Event::Sends(it) if it.channel == channel => _ = ledger.sends.entry(it.id).or_insert(place),
                Event::Acknowledged(it) if it.channel == channel => {
                    _ = ledger.acks.entry(it.id).or_insert(place)
                }
                Event::Receives(it) if it.channel == channel => ledger.receipts.push((it.id, place)),
                _ => {}
            }
        }
        ledger
    }

    /// Returns whether the channel has the events that these promises are about: a receipt, and for a promise
    /// against loss or reordering also an acknowledgement.
    fn can_check(&self, promises: &BTreeSet<Promise>) -> bool {
        let needs_acks = promises.contains(&Promise::AtLeastOnce) || promises.contains(&Promise::InOrder);
        !self.receipts.is_empty() && (!needs_acks || !self.acks.is_empty())
    }

    fn find_violation(&self, promise: Promise) -> Option<Violation> {
        match promise {
            Promise::AtLeastOnce => self.find_loss(),
            Promise::AtMostOnce => self.find_duplicate(),
            Promise::InOrder => self.find_reordering(),
        }
    }

    fn find_invented(&self) -> Option<Violation> {
        let &(id, place) = self.receipts.iter().find(|(id, _)| !self.sends.contains_key(id))?;
        let text =
            format!("{} received message {id}, for which no host has called `record_send`", place.node);
        Some(Violation { promise: None, text, place, messages: vec![id] })
    }

    fn find_loss(&self) -> Option<Violation> {
        let received: BTreeSet<u64> = self.receipts.iter().map(|(id, _)| *id).collect();
        let lost: Vec<_> = self.acks.iter().filter(|(id, _)| !received.contains(*id)).collect();
        let &(&id, &place) = lost.iter().min_by_key(|(_, place)| place.position)?;

        let mut text = format!("message {id} of {} was acknowledged, but has never arrived", place.node);
        if lost.len() > 1 {
            text += &format!(". {} of {} such messages are lost", lost.len(), self.acks.len());
        }
        Some(Violation { promise: Some(Promise::AtLeastOnce), text, place, messages: vec![id] })
    }

    fn find_duplicate(&self) -> Option<Violation> {
        let mut received = BTreeSet::new();
        let &(id, place) = self.receipts.iter().find(|(id, _)| !received.insert(*id))?;
        let text = format!("message {id} has arrived a second time, at {}", place.node);
        Some(Violation { promise: Some(Promise::AtMostOnce), text, place, messages: vec![id] })
    }

    /// Finds a message that first arrives after a later one of the same sender. A message is later only if it
    /// was sent after the other one was acknowledged.
    fn find_reordering(&self) -> Option<Violation> {
        let mut received = BTreeSet::new();
        let first_receipts = self.receipts.iter().filter(|(id, _)| received.insert(*id));

        // For each sender: the position and the id of its latest send whose message has arrived.
        let mut latest_sends = BTreeMap::new();
        for &(id, place) in first_receipts {
            let Some(send) = self.sends.get(&id) else { continue };
            let latest = latest_sends.entry(send.node).or_insert((send.position, id));
            let (latest_position, latest_id) = *latest;

            if latest_id != id && self.acks.get(&id).is_some_and(|ack| ack.position < latest_position) {
                let text = format!(
                    "{} received message {id} after message {latest_id}, although it was acknowledged before {} \
                     sent that one",
                    place.node, send.node
                );
                let messages = vec![id, latest_id];
                return Some(Violation { promise: Some(Promise::InOrder), text, place, messages });
            }
            *latest = (*latest).max((send.position, id));
        }
        None
    }
}

/// Returns the first violation on any channel. A loss comes last, because more time may remove it.
/// It also tells the session which channels the run has checked, and which promise it has broken.
pub(super) fn judge_delivery(
    session: &dyn Session,
    history: &History,
    events: &Events,
    context: &RunContext<'_>,
) -> Option<Problem> {
    let mut violations = Vec::new();
    for (&channel, promises) in &session.outline().channels {
        let ledger = Ledger::new(channel, events);
        let broken = promises.iter().filter_map(|promise| ledger.find_violation(*promise));
        // A script has no steps, which usually record the sends.
        let invented = if session.outline().has_script { None } else { ledger.find_invented() };
        violations.extend(broken.chain(invented).map(|violation| (channel, violation)));
        if ledger.can_check(promises) {
            lock(&session.findings().deliveries).checked.insert(channel);
        }
    }

    let (channel, violation) =
        violations.into_iter().min_by_key(|(_, it)| (it.is_loss(), it.place.position))?;
    lock(&session.findings().deliveries).last_broken = violation.promise.map(|promise| (channel, promise));
    Some(violation.to_problem(channel, history, context))
}

/// Returns the first broken promise in the events of a script, in words.
pub fn find_broken_promise(outline: &Outline, events: &Events) -> Option<String> {
    outline.channels.iter().find_map(|(channel, promises)| {
        let ledger = Ledger::new(channel, events);
        let violation = promises.iter().find_map(|promise| ledger.find_violation(*promise))?;
        Some(format!("on `{channel}`, {}", violation.text))
    })
}

impl Violation {
    fn is_loss(&self) -> bool {
        self.promise == Some(Promise::AtLeastOnce)
    }

    /// Returns its problem, which cites the steps that have the ids of its messages.
    fn to_problem(&self, channel: &str, history: &History, context: &RunContext<'_>) -> Problem {
        let (kind, subject) = match self.promise {
            Some(Promise::AtLeastOnce) => ("lost", "loses a message"),
            Some(Promise::AtMostOnce) => ("repeated", "repeats a message"),
            Some(Promise::InOrder) => ("reordered", "reorders messages"),
            None => ("invented", "invents a message"),
        };
        let text = format!("`{channel}` {subject}: {}", self.text);
        // The problem has no value, because a diagram would say that each binary packet lacks it.
        let mut problem = Problem::new(format!("{kind} on `{channel}`"), text);

        // A loss is certain only at the end of the run.
        let Place { mut time, node, .. } = self.place;
        if self.is_loss() {
            problem = context.mark_eventual(problem);
            time = context.ended;
        }

        let steps =
            history.iter().filter(|entry| entry.request.id > 0 && self.messages.contains(&entry.request.id));
        context.cite(problem, || Citation::at(time, node).with_all(steps.map(|entry| entry.invoked)))
    }
}

/// Returns how many of the messages for which the end of a run waits have arrived.
///
/// A task may send forever. So until all hosts have ended their run, after which no acknowledgement is
/// recorded, only those count that were acknowledged during the load or soon after it.
pub(super) fn count_awaited_arrivals(history: &History, events: &Events, context: &RunContext<'_>) -> usize {
    let mut finals = history.iter().filter(|entry| entry.phase == Phase::Final);
    let have_all_ended = finals.all(|entry| matches!(entry.outcome, Outcome::Ok(Response::Ok(_))));

    let mut acknowledged = BTreeSet::new();
    let mut received = BTreeSet::new();
    for (time, _, event) in events {
        match event {
            Event::Acknowledged(it) if have_all_ended || *time <= context.storm_end + REQUEST_TIMEOUT => {
                acknowledged.insert((&it.channel, it.id));
            }
            Event::Receives(it) => _ = received.insert((&it.channel, it.id)),
            _ => {}
        }
    }
    acknowledged.intersection(&received).count()
}
