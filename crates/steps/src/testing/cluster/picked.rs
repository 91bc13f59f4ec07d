//! Methods of a cluster that control one message in flight.
//!
//! A scenario file names a message by its sending, which is in the past. So each change becomes a deviation
//! of the scenario, and the run so far is repeated with it. The message has not arrived, so no node can tell.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::Node;
use rumormill_engine::sim::Envelope;
use rumormill_engine::sim::deviations::{Deviation, Late, Sent};
use rumormill_engine::sim::network::Delivery;
use rumormill_engine::workload::Workload;

use super::{Cluster, InFlight, NANOSECOND};

/// The time between messages that another one has overtaken. It leaves idle instants for the next commands of
/// the test.
const DELAY_STEP: Span = Span::from_nanos(1_000);

/// A handle to one copy of a message between nodes, from [`Cluster::pick`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Picked {
    sent: Sent,
    /// The index among the [`Fate`]s of the message.
    copy: usize,
}

/// What becomes of one copy of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// It arrives at this time, which may have passed.
    Due(Time),
    /// It waits for the test, and can arrive from this time on.
    Held(Time),
    Lost,
}

/// The copies of each message that the test has changed.
#[derive(Default)]
pub(super) struct Fates(Vec<(Sent, Vec<Fate>)>);

impl<N: Node<Workload: Workload>> Cluster<N> {
    /// Returns the first message [in flight](Cluster::in_flight) that meets a condition.
    ///
    /// ```
    /// # use rumormill::cluster::{Cluster, ms};
    /// # use rumormill::{protocol::gossip::Gossip, workload::broadcast::Request};
    /// # let mut cluster = Cluster::<Gossip>::new(3).latency(ms(10)).start();
    /// cluster.send(0, Request::Broadcast { message: 1.into() });
    /// let rumor = cluster.pick(|message| message.to == 1);
    /// let copy = cluster.duplicate_message(rumor);
    /// cluster.hold_message(copy);
    /// cluster.deliver_message(rumor);
    /// cluster.run_for(ms(500));
    /// cluster.deliver_message(copy);
    /// ```
    ///
    /// Each change of a picked message repeats the run so far, so the nodes must be deterministic. The change
    /// panics if it would affect what has already arrived, as on links that keep their order.
    ///
    /// # Panics
    /// If no message meets the condition, or if the nodes are not deterministic. Also if the arrival of the
    /// message is still open, as in the network profile "maelstrom".
    #[track_caller]
    pub fn pick(&mut self, condition: impl Fn(&InFlight<'_, N::Message>) -> bool) -> Picked {
        // Picking needs a log of all sends, so the first pick repeats the run in a simulator that keeps one.
        if self.fates.is_none() {
            let (sim, log) = self.rebuild_sim();
            assert!(sim.digest() == self.digest(), "{}", self.describe_nondeterminism());
            self.replace_sim(sim, log);
            self.fates = Some(Fates::default());
        }

        let Some(index) = self.in_flight().iter().position(condition) else {
            panic!("no such message is in flight at {}", self.now)
        };

        let Some(picked) = self.identify_in_flight()[index].1 else {
            panic!(
                "this message cannot be picked, because it is for its own sender, or its arrival is still open"
            )
        };
        picked
    }

    /// Runs the cluster until a message arrives, also a [held](Cluster::hold_message) one.
    /// Other messages that would arrive first stay in flight, and follow it 1 µs apart. Timers fire as usual.
    ///
    /// # Panics
    /// If the message has arrived or is lost, or if it would have to overtake others on a link that keeps
    /// their order.
    #[track_caller]
    pub fn deliver_message(&mut self, message: Picked) {
        if let Fate::Held(earliest) = self.pending_fate(message) {
            self.change_fates(&[(message, Fate::Due(earliest.max(self.now + NANOSECOND)))]);
        }

        // Until the message has arrived, postpone all others that are due no later, or else take a step.
        while let Some(due) = self.find_due(message) {
            let mut delays = Vec::new();
            let mut until = due;
            for (other_due, other) in self.identify_in_flight() {
                if let Some(other) = other
                    && other != message
                    && other_due <= due
                {
                    until = until + DELAY_STEP;
                    delays.push((other, Fate::Due(until)));
                }
            }

            if delays.is_empty() {
                self.step();
            } else {
                self.change_fates(&delays);
                assert!(
                    self.find_due(message) == Some(due),
                    "the message cannot overtake others on its link"
                );
            }
        }
    }

    /// Keeps a message back until [`deliver_message`](Cluster::deliver_message). Others on its link pass it.
    ///
    /// # Panics
    /// If the message has arrived or is lost.
    #[track_caller]
    pub fn hold_message(&mut self, message: Picked) {
        if let Fate::Due(due) = self.pending_fate(message) {
            self.change_fates(&[(message, Fate::Held(due))]);
        }
    }

    /// Adds a copy of a message, which is due or held like it, and returns the copy.
    ///
    /// # Panics
    /// If the message has arrived or is lost, or if it already has a second copy.
    #[track_caller]
    pub fn duplicate_message(&mut self, message: Picked) -> Picked {
        let fate = self.pending_fate(message);
        let fates = self.list_fates(message.sent);
        let count = fates.iter().filter(|fate| **fate != Fate::Lost).count();
        assert!(count == 1, "the message has two copies already, and a scenario cannot have more");
        let copy = Picked { copy: fates.len(), ..message };
        self.change_fates(&[(copy, fate)]);
        copy
    }

    /// Drops a message at once.
    ///
    /// # Panics
    /// If the message has arrived or is lost.
    #[track_caller]
    pub fn lose_message(&mut self, message: Picked) {
        // This call only checks that the message is still in flight or held.
        self.pending_fate(message);
        self.change_fates(&[(message, Fate::Lost)]);
    }

    /// Returns the fate of a message that is in flight or held, and panics for any other.
    #[track_caller]
    fn pending_fate(&self, message: Picked) -> Fate {
        if let Some(&fate) = self.list_fates(message.sent).get(message.copy)
            && (matches!(fate, Fate::Held(_)) || self.find_due(message).is_some())
        {
            return fate;
        }

        let Sent { from, to, at, .. } = message.sent;
        panic!("the message that {from} sent to {to} at {at} is no longer in flight at {}", self.now)
    }

    fn find_due(&self, message: Picked) -> Option<Time> {
        self.identify_in_flight().into_iter().find(|(_, other)| *other == Some(message)).map(|(due, _)| due)
    }

    /// Returns the due time and the handle of each message in flight, in the order of arrival.
    /// The handle is `None` for a message that cannot be picked.
    fn identify_in_flight(&self) -> Vec<(Time, Option<Picked>)> {
        let mut messages = Vec::new();
        // The messages of a batch have the same envelope and due time, so only their order tells them apart.
        for batch in self.sim.in_flight().chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
            let (due, envelope, _) = batch[0];
            let copies = self.list_copies_due(envelope, due);

            // In the middle of an instant, the first copies have already arrived, and the batch is the rest.
            // If fewer copies are known than the batch has, none can be identified.
            let arrived_count = copies.len().checked_sub(batch.len());
            for index in 0..batch.len() {
                messages.push((due, arrived_count.map(|count| copies[count + index])));
            }
        }
        messages
    }

    /// Returns the copies of all messages with this envelope that arrive at `due`, in the order of sending.
    fn list_copies_due(&self, envelope: Envelope, due: Time) -> Vec<Picked> {
        let mut copies = Vec::new();
        for nth in 1..=self.sim.list_deliveries(envelope).len() as u32 {
            let sent = Sent { from: envelope.src, to: envelope.dst, at: envelope.sent, nth };
            for (copy, fate) in self.list_fates(sent).into_iter().enumerate() {
                if fate == Fate::Due(due) {
                    copies.push(Picked { sent, copy });
                }
            }
        }
        copies
    }

    /// Returns the fate of each copy of a message.
    /// The test's changes say which copies are held or lost. The times of the others come from the simulator.
    fn list_fates(&self, sent: Sent) -> Vec<Fate> {
        let envelope = Envelope { src: sent.from, dst: sent.to, sent: sent.at };
        let arrivals = match self.sim.list_deliveries(envelope).get(sent.nth as usize - 1) {
            None | Some(Delivery::Lost) => vec![],
            Some(&Delivery::Once(due)) => vec![due],
            Some(&Delivery::Twice(due, copy_due)) => vec![due.min(copy_due), due.max(copy_due)],
        };

        // `self.fates` has an entry only for the messages that the test has changed.
        let changed = self.fates.iter().flat_map(|Fates(all)| all).find(|(other, _)| *other == sent);
        let Some((_, chosen)) = changed else { return arrivals.into_iter().map(Fate::Due).collect() };

        // The nth copy that the test lets arrive gets the time of the simulator's nth arrival.
        let mut fates = chosen.clone();
        for ((_, copy), due) in list_arrivals(&fates).into_iter().zip(arrivals) {
            fates[copy] = Fate::Due(due);
        }
        fates
    }

    /// Writes new fates into the scenario as deviations, and replaces the simulator by a replay with them.
    /// Panics, and leaves the scenario as it was, if the changes would affect what has already happened.
    #[track_caller]
    fn change_fates(&mut self, changes: &[(Picked, Fate)]) {
        // Group the changes by message. A change may add a copy, which lengthens the list of fates.
        let mut changed: Vec<(Sent, Vec<Fate>)> = Vec::new();
        for &(Picked { sent, copy }, fate) in changes {
            let mut fates = match changed.iter().position(|(other, _)| *other == sent) {
                Some(index) => changed.remove(index).1,
                None => self.list_fates(sent),
            };
            fates.resize(fates.len().max(copy + 1), Fate::Lost);
            fates[copy] = fate;
            changed.push((sent, fates));
        }

        let old_deviations = self.scenario.deviations.clone();
        for (sent, fates) in &changed {
            // Replace the earlier deviations of this message. `Lose` only serves to name its injection point.
            let point = Deviation::Lose(*sent).injection_point();
            self.scenario.deviations.retain(|deviation| deviation.injection_point() != point);
            self.scenario.deviations.extend(to_deviations(*sent, fates));
        }

        let (sim, log) = self.rebuild_sim();
        if (sim.now(), sim.counters().delivered) != (self.sim.now(), self.sim.counters().delivered) {
            self.scenario.deviations = old_deviations;
            panic!(
                "that would change the run before {}; does the link keep the order of its messages?",
                self.now
            );
        }

        self.replace_sim(sim, log);
        let Fates(all) = self.fates.get_or_insert_default();
        all.retain(|(sent, _)| changed.iter().all(|(other, _)| other != sent));
        all.extend(changed);
    }
}

/// Returns the time and the index of each copy that arrives, the earliest first.
fn list_arrivals(fates: &[Fate]) -> Vec<(Time, usize)> {
    let mut arrivals = Vec::new();
    for (copy, fate) in fates.iter().enumerate() {
        if let Fate::Due(due) = fate {
            arrivals.push((*due, copy));
        }
    }
    arrivals.sort();
    arrivals
}

/// Returns the deviations that give the copies of a message these fates. A held copy counts as lost.
fn to_deviations(sent: Sent, fates: &[Fate]) -> Vec<Deviation> {
    let Sent { from, to, at, nth } = sent;
    let late = |until| Late { from, to, at, nth, until };
    match list_arrivals(fates)[..] {
        [] => vec![Deviation::Lose(sent)],
        [(due, _)] => vec![Deviation::Delay(late(due))],
        [(due, _), (copy_due, _), ..] => {
            vec![Deviation::Delay(late(due)), Deviation::Duplicate(late(copy_due))]
        }
    }
}
