//! The clients: which client sends each request, which clients wait for a response, and the history of their
//! operations.
//!
//! In an open loop, operations begin at their scheduled times, even if earlier ones have not ended. If the
//! scheduled client still waits, a fresh client replaces it. In a closed loop, no client has two open
//! requests.
//!
//! A *worker* is a slot for one client at a time, like a thread in Jepsen. A client that never learns the
//! outcome of its request is retired, and its worker gets a new client. This module does not know the nodes.

use std::collections::BTreeMap;
use std::ops::Range;

use super::client_sessions::{ClientSessions, SessionAction};
use super::digest::hash_of_entry;
use super::script::look::MovedRequest;
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::Key;
use crate::base::time::Time;
use crate::node::{Data, ErrorCode, Rejection};
use crate::workload::{
    ClientSession, Entry, HistoryIndex, Operation, Outcome, Phase, ReadOrWrite, Reason, ResponseAction,
};

pub mod outcomes;
pub(super) mod pacing;
mod snapshot;
pub(super) mod when_busy;

use outcomes::{LateAnswers, describes_state};
use pacing::{DueOperation, Pace, Pacing};
use when_busy::WhenBusy;

/// The operations of a run and their outcomes.
#[derive(Debug)]
pub struct Clients<Q, A> {
    schedule: Vec<Operation<Q>>,
    /// History of operations, in the order in which they began.
    entries: Vec<Entry<Q, A>>,
    /// Cached hash of each entry in `entries`.
    hashes: Vec<Option<u64>>,
    /// For each scheduled operation, the index of its entry once it has begun.
    entry_indices: Vec<Option<usize>>,
    workers: Vec<Worker>,
    when_busy: WhenBusy,
    /// `None` if clients have no state.
    sessions: Option<ClientSessions<Q, A>>,
    /// Random key for picking an idle worker.
    key: Key,
    /// Index of the next invocation or completion in the history.
    history_index: u64,
    /// Offset that is added to the client ids of the schedule, which start at 0.
    first_client: u32,
    /// Target nodes, assigned to workers round-robin.
    /// If empty, worker `i` uses node `i` modulo the cluster size.
    nodes: Vec<NodeId>,
    pacing: Pacing,
    /// Number of times that a fresh client replaced a busy one.
    pub stand_ins: u64,
    /// Number of responses that arrived after their timeout.
    pub late: u64,
    /// Number of those that answered a read.
    pub late_reads: u64,
    late_answers: BTreeMap<NodeId, LateAnswers>,
}

/// A slot for one client at a time.
#[derive(Clone, Copy, Debug)]
struct Worker {
    client: ClientId,
    open_operation: Option<usize>,
}

/// A node's response to a client.
pub type ClientResponse<A> = Result<A, Rejection>;

impl<Q: Data, A: Data> Clients<Q, A> {
    /// Creates one worker for each client that the schedule names, but at least `workers`.
    pub fn new(schedule: Vec<Operation<Q>>, workers: u32, when_busy: WhenBusy, seed: u64) -> Clients<Q, A> {
        let min_workers = schedule.iter().map(|operation| operation.client.0 + 1).max().unwrap_or(0);
        let worker_count = workers.max(min_workers);
        Clients {
            entries: Vec::with_capacity(schedule.len()),
            hashes: Vec::with_capacity(schedule.len()),
            entry_indices: vec![None; schedule.len()],
            pacing: Pacing::open_loop(schedule.len()),
            workers: (0..worker_count)
                .map(|id| Worker { client: ClientId(id), open_operation: None })
                .collect(),
            schedule,
            when_busy,
            sessions: None,
            key: Key::new(seed, "turn"),
            history_index: 0,
            first_client: 0,
            nodes: Vec::new(),
            stand_ins: 0,
            late: 0,
            late_reads: 0,
            late_answers: BTreeMap::new(),
        }
    }

    /// Switches to a closed loop, in which each client has at most one open request.
    /// `load` is the time range of the load phase.
    pub fn in_closed_loop(self, load: Range<Time>) -> Clients<Q, A> {
        let mut times = self.schedule.iter().map(|operation| (operation.at, operation.phase));
        let pacing = Pacing::closed_loop(&mut times, self.workers.len(), load);
        Clients { pacing, ..self }
    }

    /// Numbers the clients from `first_client`, and assigns `nodes` to them round-robin.
    #[cfg(unix)]
    pub fn numbered_from(mut self, first_client: u32, nodes: Vec<NodeId>) -> Clients<Q, A> {
        for worker in &mut self.workers {
            worker.client.0 += first_client;
        }
        Clients { first_client, nodes, ..self }
    }

    /// Returns the node to which a worker sends its requests.
    fn node_of(&self, worker: u32, members: &Members) -> NodeId {
        match self.nodes.len() {
            0 => NodeId(worker % members.id_count()),
            count => self.nodes[worker as usize % count],
        }
    }

    /// Attaches the workload's client state, if it has any.
    /// In that case only `workers` workers are kept, and client ids wrap around them.
    pub fn with_sessions(
        mut self,
        session: Option<Box<dyn ClientSession<Q, A>>>,
        workers: u32,
    ) -> Clients<Q, A> {
        if let Some(session) = session {
            self.workers.truncate(workers.max(1) as usize);
            self.sessions = Some(ClientSessions::new(session));
        }
        self
    }

    /// Returns whether clients have state.
    pub fn has_sessions(&self) -> bool {
        self.sessions.is_some()
    }

    /// Takes the follow-up action of a stateful client, if any.
    /// Call this after each response and each timeout.
    pub fn next_action(&mut self) -> Option<SessionAction> {
        self.sessions.as_mut()?.take_next()
    }

    pub fn schedule(&self) -> &[Operation<Q>] {
        &self.schedule
    }

    /// Returns whether any operation has not begun or not ended.
    pub fn has_unfinished(&self) -> bool {
        self.pacing.has_unfinished()
    }

    /// Returns whether clients work in a closed loop, in which [`Self::next_due`] gives the time of the next
    /// operation.
    pub fn is_closed_loop(&self) -> bool {
        self.pacing.is_closed()
    }

    /// Returns the time of the next operation in a closed loop, or [`Time::MAX`] if there is none or if it
    /// waits for a client.
    #[inline]
    pub fn next_due(&self) -> Time {
        self.pacing.next_due()
    }

    /// Returns how much of the load was sent, or `None` in an open loop.
    pub fn pace(&self) -> Option<Pace> {
        self.pacing.pace()
    }

    /// Takes the operation that is due from the schedule.
    /// Returns `None` if the operation has to wait for a client.
    pub fn take_due(&mut self, members: &Members, now: Time) -> Option<usize> {
        let operation = match self.pacing.next()? {
            DueOperation::Ready(operation) => operation,
            DueOperation::IfIdle(operation) => {
                if !self.reserve_idle_client(operation, members, now) {
                    return None;
                }
                operation
            }
        };
        self.pacing.begin_next(now);
        Some(operation)
    }

    /// Finds an idle client for a closed-loop operation, and returns whether there is one.
    ///
    /// If the scheduled client is busy, an operation of the load is reassigned to an idle worker if
    /// `when_busy` allows it. Failing that, the operation is made to wait, for its own worker or for any.
    fn reserve_idle_client(&mut self, operation: usize, members: &Members, now: Time) -> bool {
        let Operation { client: ClientId(scheduled), phase, .. } = self.schedule[operation];
        let worker = scheduled as usize % self.workers.len();

        // In the final phase, clients with state are replaced by new ones, which are idle.
        let is_idle =
            self.workers[worker].open_operation.is_none() || (phase == Phase::Final && self.has_sessions());
        if is_idle {
            return true;
        }
        if phase == Phase::Final || self.when_busy == WhenBusy::Waits {
            self.pacing.wait_for(worker, now);
            return false;
        }

        let Some(idle_worker) = self.pick_idle_worker(operation, worker as u32, members) else {
            self.pacing.wait_for_any();
            return false;
        };
        self.assign_to_worker(operation, idle_worker, members);
        true
    }

    /// Returns the history entry of an operation that has begun.
    pub fn entry(&self, operation: usize) -> &Entry<Q, A> {
        self.find(operation).expect("an operation is looked up after it was invoked")
    }

    /// Returns the history entry of an operation, or `None` if it has not begun or does not exist.
    pub fn find(&self, operation: usize) -> Option<&Entry<Q, A>> {
        let index = self.entry_indices.get(operation).copied().flatten()?;
        Some(&self.entries[index])
    }

    /// Returns how many operations began before this one. Digests use this number, because unlike the index
    /// in the schedule, it does not count operations that never begin.
    pub(crate) fn ordinal(&self, operation: usize) -> Option<usize> {
        self.entry_indices[operation]
    }

    /// Adds an operation to the schedule. Returns its index.
    pub fn add(&mut self, operation: Operation<Q>) -> usize {
        self.schedule.push(operation);
        self.entry_indices.push(None);
        self.pacing.add_operation();
        self.schedule.len() - 1
    }

    /// Gives an operation of a closed loop an earlier time, and another client and node.
    /// Does nothing if the operation is no longer among the upcoming ones.
    pub(super) fn move_request(&mut self, moved: MovedRequest, now: Time) {
        if self.pacing.move_operation(moved.index, moved.at, now) {
            let operation = &mut self.schedule[moved.index];
            operation.at = moved.at;
            operation.client = ClientId(moved.client);
            operation.node = moved.node;
        }
    }

    /// Adds a final operation for each of these times and nodes, and returns their indices.
    /// Each node gets a new client. The state of all clients is discarded, so the request is sent as given.
    pub fn add_for_new_clients(
        &mut self,
        request: &Q,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
    ) -> Range<usize> {
        self.sessions = None;
        self.repeat_final_request(request, effect, targets)
    }

    /// Like [`add_for_new_clients`](Self::add_for_new_clients), but new clients with state behave like
    /// those that sent the final request first: they complete it, and may follow it with further requests.
    pub(super) fn repeat_final_request(
        &mut self,
        request: &Q,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
    ) -> Range<usize> {
        if let Some(sessions) = &mut self.sessions {
            for (_, node) in targets {
                sessions.retire(*node);
            }
        }
        let first_id = self.first_unused_client();

        let first_index = self.schedule.len();
        for &(at, node) in targets {
            let client = ClientId(first_id + node.0);
            self.add(Operation { at, client, node, request: request.clone(), effect, phase: Phase::Final });
        }
        first_index..self.schedule.len()
    }

    /// Returns a client id above those of the workers and of the latest operation.
    ///
    /// The id is a multiple of the number of workers. So the client `id + i` belongs to the same worker as
    /// client `i`.
    fn first_unused_client(&self) -> u32 {
        let of_workers = self.workers.iter().map(|worker| worker.client.0).max().unwrap_or(0);
        let of_last_entry = self.entries.last().map_or(0, |entry| entry.client.0);
        (of_workers.max(of_last_entry) + 1).next_multiple_of(self.workers.len() as u32)
    }

    /// Begins an operation: chooses its client, and adds an open entry to the history.
    /// Returns the client that sends the request, which may be a replacement for the scheduled one.
    pub fn invoke(&mut self, operation: usize, members: &Members, now: Time) -> ClientId {
        // In a closed loop, `take_due` has already chosen the worker.
        if !self.pacing.is_closed()
            && let Some(worker) = self.replacement_for_busy(operation, members)
        {
            self.assign_to_worker(operation, worker, members);
        }

        let client = self.select_client(operation);
        let Operation { node, ref request, phase, .. } = self.schedule[operation];
        let mut request = request.clone();
        if phase == Phase::Storm {
            self.pacing.count_request();
        }

        if let Some(sessions) = &mut self.sessions {
            // The client's state fills in parts of the request, such as the offsets of a poll.
            request = sessions.session.complete(client, request, phase);
            self.schedule[operation].request = request.clone();
        }

        let invoked = self.next_history_index(now);
        self.entry_indices[operation] = Some(self.entries.len());
        let outcome = Outcome::Open;
        self.entries.push(Entry { client, node, request, phase, invoked, completed: invoked, outcome });
        self.hashes.push(None);
        client
    }

    /// Returns the client that sends an operation, and marks its worker busy.
    /// A worker that is already busy gets a fresh client.
    ///
    /// If clients have state, a final operation uses no worker: each node has its own client for final reads.
    fn select_client(&mut self, operation: usize) -> ClientId {
        let Operation { client: scheduled, node, phase, .. } = self.schedule[operation];
        if phase == Phase::Final
            && let Some(sessions) = &mut self.sessions
        {
            let max_client = self.workers.iter().map(|worker| worker.client).max();
            return sessions.final_reader(node, max_client.unwrap_or(scheduled));
        }

        let worker_count = self.workers.len() as u32;
        let worker = &mut self.workers[(scheduled.0 % worker_count) as usize];
        let previous = worker.client;
        let is_busy = worker.open_operation.is_some();

        // A scheduled id above the worker's current one is already a fresh client. Otherwise a busy worker
        // takes its next id; the ids of one worker are `worker_count` apart.
        let scheduled_id = ClientId(scheduled.0 + self.first_client);
        if scheduled_id > previous {
            worker.client = scheduled_id;
        } else if is_busy {
            worker.client.0 += worker_count;
            self.stand_ins += 1;
        }

        // The fresh client gets a copy of the busy client's state.
        if is_busy && let Some(sessions) = &mut self.sessions {
            sessions.session.stand_in(previous, worker.client);
        }

        worker.open_operation = Some(operation);
        worker.client
    }

    /// Assigns an operation to another worker and to that worker's node.
    fn assign_to_worker(&mut self, operation: usize, worker: u32, members: &Members) {
        let node = self.node_of(worker, members);
        let operation = &mut self.schedule[operation];
        operation.client = ClientId(worker);
        operation.node = node;
    }

    /// Returns whether a worker is idle and its node is in the cluster.
    fn is_worker_idle(&self, worker: u32, members: &Members) -> bool {
        let worker = worker % self.workers.len() as u32;
        self.workers[worker as usize].open_operation.is_none()
            && members.contains(self.node_of(worker, members))
    }

    /// Returns an idle worker to take over an open-loop operation, or `None` if the operation stays with its
    /// scheduled worker.
    fn replacement_for_busy(&self, operation: usize, members: &Members) -> Option<u32> {
        let Operation { client: ClientId(scheduled), phase, .. } = self.schedule[operation];
        let keeps_worker = matches!(self.when_busy, WhenBusy::StandIn | WhenBusy::Waits);
        if keeps_worker || phase == Phase::Final || self.is_worker_idle(scheduled, members) {
            return None;
        }
        self.pick_idle_worker(operation, scheduled, members)
    }

    /// Picks an idle worker to replace worker `scheduled`, according to the `when_busy` policy.
    fn pick_idle_worker(&self, operation: usize, scheduled: u32, members: &Members) -> Option<u32> {
        let is_idle = |worker| self.is_worker_idle(worker, members);
        let key = self.key.with(operation as u64);
        self.when_busy.pick_idle_worker(self.workers.len() as u32, &is_idle, scheduled, key)
    }

    /// Processes a response. Returns `false` if it arrived after the timeout and is ignored.
    ///
    /// The response ends the operation, unless the client's state continues it with another request. That
    /// request then replaces the one in the schedule.
    pub fn answer(&mut self, operation: usize, answer: ClientResponse<A>, now: Time) -> bool {
        let is_read = self.schedule[operation].effect == ReadOrWrite::Reads;
        let error = answer.as_ref().err().map(|rejection| rejection.code);
        let outcome = match answer {
            Ok(response) => match self.pass_to_session(operation, response) {
                ResponseAction::Ends(response) => Outcome::Ok(response),
                ResponseAction::AsksOn(request) => {
                    self.schedule[operation].request = request;
                    return true;
                }
            },
            // A read changes nothing, so even an indefinite error is a plain failure.
            Err(rejection) if is_read || rejection.code.is_definite() => {
                Outcome::Fail(Reason::Rejected(rejection))
            }
            Err(rejection) => Outcome::Info(Reason::Rejected(rejection)),
        };

        let in_time = self.complete(operation, outcome, now);
        if !in_time {
            self.late += 1;
            self.late_reads += u64::from(is_read);
            self.note_late_answer(operation, error, now);
        }
        in_time
    }

    fn note_late_answer(&mut self, operation: usize, error: Option<ErrorCode>, now: Time) {
        if error.is_some_and(|code| !code.is_definite()) {
            return;
        }

        let Operation { node, phase, .. } = self.schedule[operation];
        let answers = self.late_answers.entry(node).or_default();
        answers.any = Some(now);
        if phase == Phase::Storm || error.is_none_or(describes_state) {
            answers.progress = Some(now);
        }
    }

    /// Returns when a node has last served or refused a request after its timeout.
    pub fn late_answers_of(&self, node: NodeId) -> LateAnswers {
        self.late_answers.get(&node).copied().unwrap_or_default()
    }

    /// Ends an operation with an unknown outcome after an invalid response.
    /// Returns `false` if the operation had already ended.
    #[cfg(unix)]
    pub fn end_as_unknown(&mut self, operation: usize, rejection: Rejection, now: Time) -> bool {
        self.complete(operation, Outcome::Info(Reason::Rejected(rejection)), now)
    }

    /// Lets the client's state decide whether a response ends the operation, or another request follows.
    /// Returns `Ends` with the unchanged response if clients have no state, or the operation has already
    /// ended.
    fn pass_to_session(&mut self, operation: usize, response: A) -> ResponseAction<Q, A> {
        let Some(sessions) = &mut self.sessions else { return ResponseAction::Ends(response) };
        let index = self.entry_indices[operation].expect("an operation is answered after it was invoked");
        let entry = &self.entries[index];
        if !matches!(entry.outcome, Outcome::Open) {
            // The operation has already timed out.
            return ResponseAction::Ends(response);
        }
        sessions.handle_response(operation, entry.client, &self.schedule[operation].request, response)
    }

    /// Ends an operation whose response did not arrive in time.
    ///
    /// Returns `false` and leaves the operation as it is if it has already ended, or if this is the timeout
    /// of an earlier request of the operation, which was answered.
    pub fn expire(&mut self, operation: usize, now: Time) -> bool {
        if let Some(sessions) = &mut self.sessions
            && sessions.consume_stale_timeout(operation)
        {
            return false;
        }

        // A read changes nothing, so it has failed. Any other request may still take effect.
        let outcome = match self.schedule[operation].effect {
            ReadOrWrite::Reads => Outcome::Fail(Reason::TimedOut),
            ReadOrWrite::Changes => Outcome::Info(Reason::TimedOut),
        };
        self.complete(operation, outcome, now)
    }

    /// Records the outcome of an operation, frees its worker, and schedules a repeated final read if one is
    /// due. Returns `false` if the operation had already ended.
    fn complete(&mut self, operation: usize, outcome: Outcome<A>, now: Time) -> bool {
        let index = self.entry_indices[operation].expect("an operation ends after it was invoked");
        if !matches!(self.entries[index].outcome, Outcome::Open) {
            return false;
        }

        // An unknown outcome retires the client.
        // In a closed loop, so does any timeout, or the client could have two open requests.
        let retires_client = match &outcome {
            Outcome::Info(_) => true,
            Outcome::Fail(Reason::TimedOut) => self.pacing.is_closed(),
            Outcome::Open | Outcome::Ok(_) | Outcome::Fail(_) => false,
        };

        self.entries[index].outcome = outcome;
        self.entries[index].completed = self.next_history_index(now);

        let worker_count = self.workers.len() as u32;
        let worker_index = (self.schedule[operation].client.0 % worker_count) as usize;
        let worker = &mut self.workers[worker_index];
        // If a fresh client has taken over the worker, it stays busy with that client's operation.
        if worker.open_operation == Some(operation) {
            worker.open_operation = None;
            if retires_client {
                // As in Jepsen, the worker gets a fresh client with the id `client + worker_count`.
                worker.client.0 += worker_count;
            }
            self.pacing.mark_idle(worker_index, now);
        }

        self.pacing.end_operation(self.schedule[operation].phase, now);
        self.schedule_next_read(operation, now);
        true
    }

    /// Tells the client's state that `operation` has ended, and schedules another final read if it asks for
    /// one.
    ///
    /// After an unknown outcome, the next final read of that node gets a new client. Does nothing if clients
    /// have no state.
    fn schedule_next_read(&mut self, operation: usize, now: Time) {
        let Some(sessions) = &mut self.sessions else { return };
        let index = self.entry_indices[operation].expect("an operation ends after it was invoked");
        let Entry { client, node, phase, request, outcome, .. } = &self.entries[index];
        let next_read = sessions.end_operation(operation, *client, *phase, now);
        if matches!(outcome, Outcome::Info(_)) {
            sessions.retire(*node);
        }

        if let Some(at) = next_read {
            // The length of the schedule is the index that `add` gives the new operation.
            sessions.set_next(SessionAction::Invoke(self.schedule.len(), at));
            let Operation { client, node, effect, phase, .. } = self.schedule[operation];
            let request = request.clone();
            self.add(Operation { at, client, node, request, effect, phase });
        }
    }

    /// Allocates the next position in the history, for an invocation or a completion.
    fn next_history_index(&mut self, at: Time) -> HistoryIndex {
        let index = self.history_index;
        self.history_index += 1;
        HistoryIndex { index, at }
    }

    /// Returns whether the operation has begun but not ended.
    pub fn is_open(&self, operation: usize) -> bool {
        matches!(self.entry(operation).outcome, Outcome::Open)
    }

    /// Stores the hash of a completed operation's entry.
    pub fn store_hash(&mut self, operation: usize, hash: u64) {
        let index = self.entry_indices[operation].expect("an operation ends after it was invoked");
        self.hashes[index] = Some(hash);
    }

    /// Returns the hash of each entry, in the order in which the operations began.
    pub fn hashes(&self) -> impl Iterator<Item = u64> {
        let entries = self.entries.iter().zip(&self.hashes);
        entries.map(|(entry, hash)| hash.unwrap_or_else(|| hash_of_entry(entry)))
    }

    /// Returns the index in the schedule of each entry of the [history](Self::history).
    pub fn operation_indices(&self) -> Vec<usize> {
        let mut operations = vec![0; self.entries.len()];
        for (operation, entry) in self.entry_indices.iter().enumerate() {
            if let Some(entry) = entry {
                operations[*entry] = operation;
            }
        }
        operations
    }

    /// Lets judges take all operations so far for a part of the load, because other final ones will follow.
    pub(super) fn extend_load(&mut self) {
        for entry in &mut self.entries {
            entry.phase = Phase::Storm;
        }
    }

    /// Returns all operations, in the order in which they began.
    pub fn history(&self) -> &[Entry<Q, A>] {
        &self.entries
    }
}
