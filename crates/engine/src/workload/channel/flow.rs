//! Splits a run into flows, and checks each. A flow is one direction of one connection.
//! What is sent or received while there is no connection belongs to no flow, and is not checked.

use std::collections::{BTreeMap, BTreeSet};

use super::{Config, Event, Events, Sending, is_accepted, message_of};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, Outcome, Problem, RunContext};

/// The time between the start and the end of a connection, without these instants.
#[derive(Clone, Copy)]
pub(super) struct Connection {
    /// `None` for the first connection.
    start: Option<Time>,
    pub(super) end: Option<Time>,
}

impl Connection {
    fn contains(self, time: Time) -> bool {
        self.start.is_none_or(|start| start < time) && self.end.is_none_or(|end| time < end)
    }
}

/// Returns the connections between the nodes, in order of time.
/// The first one is open from the start of the run. A connection ends when a node disconnects or crashes, and
/// the next begins when all such nodes have connected again.
pub(super) fn list_connections(events: &Events, context: &RunContext<'_>) -> Vec<Connection> {
    let mut changes = Vec::new();
    for &(at, node, event) in events {
        if matches!(event, Event::Connected | Event::Disconnected) {
            changes.push((at, node, event));
        }
    }
    for &(node, at) in context.crashes.iter().chain(context.wipes) {
        changes.push((at, node, Event::Disconnected));
    }
    changes.sort_by_key(|(at, ..)| *at);

    let mut connections = Vec::new();
    let mut open = Some(Connection { start: None, end: None });
    let mut disconnected = BTreeSet::new();
    for (at, node, change) in changes {
        if change == Event::Connected {
            disconnected.remove(&node);
            if disconnected.is_empty() {
                open.get_or_insert(Connection { start: Some(at), end: None });
            }
        } else {
            disconnected.insert(node);
            if let Some(connection) = open.take() {
                connections.push(Connection { end: Some(at), ..connection });
            }
        }
    }

    if let Some(connection) = open {
        connections.push(connection);
    }
    connections
}

/// Returns one flow for each connection and receiver, with the earlier connections first.
/// Each flow has already been checked against `events`, and holds its first violation.
pub(super) fn list_flows<'a>(
    config: &'a Config,
    history: &'a [Sending],
    events: &Events,
    context: &'a RunContext<'a>,
) -> Vec<Flow<'a>> {
    let mut flows = Vec::new();
    for connection in list_connections(events, context) {
        for receiver in context.members.iter() {
            let sent = history.iter().filter(|entry| entry.node != receiver);
            let mut flow = Flow::new(config, context, connection, receiver, sent);
            flow.check_events(events);
            flows.push(flow);
        }
    }
    flows
}

pub(super) struct Flow<'a> {
    config: &'a Config,
    context: &'a RunContext<'a>,
    connection: Connection,
    receiver: NodeId,
    /// The requests to the sender in the whole run, by the ids of their messages.
    sent: BTreeMap<u32, &'a Sending>,
    /// The messages of this connection that were accepted, in the order of their acknowledgements.
    accepted: Vec<&'a Sending>,
    /// The number of the first accepted messages that have all arrived.
    complete_count: usize,
    /// When each message of this connection has first arrived.
    arrivals: BTreeMap<u32, Time>,
    /// Of the messages that have arrived, the one that was sent last.
    newest: Option<&'a Sending>,
    /// The first event that breaks a rule. Later ones are not checked.
    pub(super) violation: Option<Problem>,
}

impl<'a> Flow<'a> {
    /// Creates a flow in which nothing has arrived yet.
    /// `requests` are all requests to the sending node, including those made during other connections.
    fn new(
        config: &'a Config,
        context: &'a RunContext<'a>,
        connection: Connection,
        receiver: NodeId,
        requests: impl Iterator<Item = &'a Sending>,
    ) -> Flow<'a> {
        let sent: BTreeMap<_, _> = requests.map(|entry| (message_of(entry).id, entry)).collect();
        let mut accepted: Vec<_> = sent.values().copied().collect();
        accepted.retain(|entry| is_accepted(entry) && connection.contains(entry.invoked.at));
        accepted.sort_by_key(|entry| entry.completed);
        Flow {
            config,
            context,
            connection,
            receiver,
            sent,
            accepted,
            complete_count: 0,
            arrivals: BTreeMap::new(),
            newest: None,
            violation: None,
        }
    }

    pub(super) fn received_count(&self) -> usize {
        self.arrivals.len()
    }

    /// Processes the events of the receiver during the connection, up to the first violation.
    fn check_events(&mut self, events: &Events) {
        for &(at, node, event) in events {
            if node != self.receiver || !self.connection.contains(at) {
                continue;
            }
            if let Err(problem) = self.see(at, event) {
                self.violation = Some(problem);
                return;
            }
        }
    }

    /// Checks an event of the receiver, and records the message that arrived.
    /// Fails if the message is corrupted, was never sent or was rejected. Also fails if it is repeated or out
    /// of order, unless the settings allow that. Events that report no arrival are ignored.
    fn see(&mut self, at: Time, event: Event) -> Result<(), Problem> {
        if event == Event::Corrupted {
            return Err(self.cite(ProblemKind::Corrupted, at, "bytes that were not sent like this", &[]));
        }
        let Event::Received { message } = event else { return Ok(()) };

        let id = message.id;
        let origin = self.sent.get(&id).copied();
        let Some(entry) = origin.filter(|entry| message_of(entry) == message && entry.invoked.at <= at)
        else {
            let text = format!("message {id}, which no client had given to its peer");
            return Err(self.cite(ProblemKind::Invented, at, &text, &[]));
        };
        if matches!(entry.outcome, Outcome::Fail(_)) {
            let text = format!("message {id}, which {} rejected", entry.node);
            return Err(self.cite(ProblemKind::RejectedButAdded, at, &text, &[entry]));
        }
        // The remaining rules apply only to messages that were sent during this connection.
        if !self.connection.contains(entry.invoked.at) {
            return Ok(());
        }

        if self.arrivals.contains_key(&id) {
            if !self.config.unique {
                return Ok(());
            }
            return Err(self.cite(ProblemKind::ShownTwice, at, &format!("message {id} twice"), &[entry]));
        }
        if self.config.ordered {
            self.check_order(at, entry)?;
        }

        self.record_arrival(at, entry);
        Ok(())
    }

    /// Records the first arrival of the message of `entry`.
    fn record_arrival(&mut self, at: Time, entry: &'a Sending) {
        self.arrivals.insert(message_of(entry).id, at);
        if self.newest.is_none_or(|newest| newest.invoked < entry.invoked) {
            self.newest = Some(entry);
        }

        // The arrival may have closed a gap, so advance past all accepted messages that have now arrived.
        while self.oldest_missing().is_some_and(|entry| self.arrivals.contains_key(&message_of(entry).id)) {
            self.complete_count += 1;
        }
    }

    /// Returns the first accepted message that has not arrived, in the order of the acknowledgements.
    fn oldest_missing(&self) -> Option<&'a Sending> {
        self.accepted.get(self.complete_count).copied()
    }

    /// Checks that an arriving message neither overtakes a missing one, nor has been overtaken.
    fn check_order(&self, at: Time, entry: &'a Sending) -> Result<(), Problem> {
        // If the channel may lose messages, a missing one may never arrive, so passing it is allowed.
        if self.config.complete
            && let Some(missing) = self.oldest_missing()
        {
            self.check_overtaking(at, missing, entry)?;
        }
        if let Some(newest) = self.newest {
            self.check_overtaking(at, entry, newest)?;
        }
        Ok(())
    }

    /// Checks that `new` was allowed to arrive ahead of `old`.
    /// Fails if the sender had acknowledged `old` before the client sent `new`. Requests that overlap have no
    /// order.
    fn check_overtaking(&self, at: Time, old: &Sending, new: &Sending) -> Result<(), Problem> {
        if !is_accepted(old) || old.completed >= new.invoked {
            return Ok(());
        }

        let text = format!(
            "message {} before message {}, which {} had accepted first",
            message_of(new).id,
            message_of(old).id,
            old.node
        );

        Err(self.cite(ProblemKind::OutOfOrder, at, &text, &[old, new]))
    }

    /// Returns a problem with a text such as "n1 received message 3 twice", where `what` follows "received".
    /// Records the receiver, the time `at` and the requests `entries` as its evidence.
    fn cite(&self, kind: ProblemKind, at: Time, what: &str, entries: &[&Sending]) -> Problem {
        let problem = Problem::new(kind, format!("{} received {what}", self.receiver));
        let invocations = entries.iter().map(|entry| entry.invoked);
        self.context.cite(problem, || Citation::at(at, self.receiver).with_all(invocations))
    }

    /// Returns the oldest missing message, if the channel is still obliged to deliver it.
    /// Returns `None` if the settings allow losses, the connection has ended, the flow already has a
    /// violation, or a fault without an end may block the message.
    fn find_undelivered(&self) -> Option<&'a Sending> {
        let oldest = self.oldest_missing()?;
        if !self.config.complete || self.connection.end.is_some() || self.violation.is_some() {
            return None;
        }
        if self.context.fault_log.may_block_forever() { None } else { Some(oldest) }
    }

    /// Returns the end of the connection, if an accepted message had not arrived by then although it had to.
    pub(super) fn find_lossy_end(&self) -> Option<Time> {
        if self.config.complete && self.oldest_missing().is_some() { self.connection.end } else { None }
    }

    /// Returns a problem if a message that the channel must deliver has not arrived by the end of the run.
    pub(super) fn describe_undelivered(&self) -> Option<Problem> {
        let entry = self.find_undelivered()?;
        let id = message_of(entry).id;
        let text =
            format!("{} did not receive message {id}, which {} had accepted", self.receiver, entry.node);
        let citation = || Citation::at(self.context.ended, self.receiver).with(entry.invoked);
        let problem = self.context.mark_eventual(Problem::new(ProblemKind::Undelivered, text));
        Some(self.context.cite(problem, citation))
    }

    /// Returns the missing message for whose sake the load must go on, if there is one.
    ///
    /// That is the message which was the oldest missing one when the storm ended, as long as it has not
    /// arrived. It counts only if the sender accepted a later message after all faults had ended.
    /// Otherwise the added messages would be the first since the faults. They could prompt the transport to
    /// resend the missing one, which would hide that the transport has no retransmission timer.
    pub(super) fn find_stuck(&self) -> Option<&'a Sending> {
        let oldest = self.find_undelivered()?;
        let storm_end = self.context.storm_end;
        // If an earlier message arrived after the storm, that one was the oldest missing message then.
        let earlier = &self.accepted[..self.complete_count];
        let has_advanced = earlier.iter().any(|entry| self.arrivals[&message_of(entry).id] > storm_end);
        if has_advanced {
            return None;
        }

        let healed_at = self.context.faults().iter().map(|fault| fault.to).max().unwrap_or(Time::ZERO);
        let has_later =
            self.accepted.iter().any(|entry| oldest.invoked < entry.invoked && healed_at < entry.invoked.at);
        if has_later { Some(oldest) } else { None }
    }
}
