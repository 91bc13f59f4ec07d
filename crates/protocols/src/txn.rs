//! Transactions in a shared log: all transactions are appended to one log in lin-kv, and every node executes
//! the log in order.
//!
//! The entries of the log have the keys 0, 1, 2 and so on. Appending an entry means creating the next key,
//! which only one node can do. This step alone decides the order of transactions; everything else is an
//! optimisation. So lost messages, wrong clocks and lost disks cannot change the order, and nodes store
//! nothing on disk.
//!
//! A leader (the "scribe" in the settings) appends for all nodes, so appends rarely conflict. The others
//! forward their transactions to it and get the results back. A node that gets no reply within `patience`
//! reads the log and appends its transactions itself. If it keeps losing the race for the next key, it writes
//! at an index beyond the end of the log. That entry takes effect once the gap is filled. A transaction may
//! therefore be in the log twice; the second copy is ignored.

use rumormill_engine::node::service::{Answer, Ask, Service};
use rumormill_engine::protocol::knobs::{delay_or_never, never_as_null};
use rumormill_engine::workload::txn::serial::Serial;
use rumormill_engine::workload::txn::step::{Step, Store};
use rumormill_engine::workload::txn::{Request, Response, Txn};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, Rejection};
use rumormill_node::time::Span;
use rumormill_node::value::{Value, ValueError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Settings of transactions in a shared log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// How long a node waits for the leader before it appends a transaction to the log itself; null to wait
    /// forever.
    #[serde(deserialize_with = "delay_or_never", serialize_with = "never_as_null")]
    #[schemars(with = "Option<Span>")]
    pub patience: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { patience: Span::from_secs(1) }
    }
}

/// A client's transaction, with a unique id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Job<S: Store> {
    /// The node whose client requested the transaction.
    pub node: NodeId,
    /// The incarnation of `node`: a random number that it draws at each start.
    pub life: u64,
    /// Sequence number within that incarnation.
    pub number: u64,
    /// The operations of the client. Once executed, they include the values read.
    pub txn: Vec<Step<S>>,
}

/// The unique id of a transaction: (node, incarnation, sequence number).
type JobId = (NodeId, u64, u64);

impl<S: Store> Job<S> {
    fn id(&self) -> JobId {
        (self.node, self.life, self.number)
    }
}

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound = "")]
struct TxnLogEntry<S: Store> {
    /// The node that should append the next entries for all nodes.
    #[serde(rename = "scribe")]
    leader: NodeId,
    jobs: Vec<Job<S>>,
}

impl<S: Store> TxnLogEntry<S> {
    fn to_value(&self) -> Result<Value, ValueError> {
        Value::from_serialize(self)
    }
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", bound = "")]
pub enum Message<S: Store> {
    /// Asks the leader to append transactions.
    Hand {
        /// The transactions to append.
        jobs: Vec<Job<S>>,
    },
    /// Returns executed transactions to the node that submitted them.
    Done {
        /// The executed transactions, with the values read.
        jobs: Vec<Job<S>>,
    },
}

/// Timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The leader has not answered the transaction with this sequence number in time.
    Patience(u64),
}

/// Maximum number of transactions in an entry.
/// An entry has fewer if it would exceed the maximum length of a value.
const MAX_JOBS_PER_ENTRY: usize = 1_000;

/// Number of log entries that a node requests at once when it begins to catch up.
/// Each further read doubles the number.
const FIRST_READ_SIZE: u64 = 2;
/// Maximum number of log entries that a node requests at once.
const MAX_READ_SIZE: u64 = 512;

/// Number of append races that a node may lose at the end of the log.
/// After more, it writes at an index beyond the end.
const MAX_CONFLICTS_AT_END: u32 = 2;
/// Maximum number of times that the distance beyond the end of the log doubles.
const MAX_GAP_DOUBLINGS: u32 = 8;

/// A node that executes transactions from the shared log.
#[derive(Debug)]
pub struct Logger<S: Store> {
    /// A random number for this incarnation.
    incarnation: u64,
    /// The state of the database after all entries before `next_index`.
    store: Serial<S>,
    /// The first entry that this node has not executed.
    next_index: u64,
    /// The ids of all executed transactions.
    executed: IndexSet<JobId>,
    leader: Option<NodeId>,
    /// Unanswered client requests, by sequence number.
    calls: IndexMap<u64, (Call, Job<S>)>,
    next_seq: u64,
    /// Transactions that wait for this node to append them.
    waiting: Vec<Job<S>>,
    /// Number of append races lost since `waiting` was last empty. A leader timeout counts as one.
    conflicts: u32,
    in_flight: LogAccess<S>,
}

/// The state of this node's requests to lin-kv.
#[derive(Debug)]
enum LogAccess<S: Store> {
    Idle,
    /// Creating this entry.
    Write(TxnLogEntry<S>),
    /// Reading several entries.
    Read {
        /// Number of entries requested.
        batch_size: u64,
        /// Number of replies still missing.
        outstanding: u64,
        /// The entries received so far, by index. `None` stands for an invalid entry, which is skipped.
        entries: IndexMap<u64, Option<TxnLogEntry<S>>>,
    },
}

impl<S: Store> Node for Logger<S> {
    const ABOUT: &'static str = "the nodes keep all transactions in one log, which is stored in the \
        key-value service lin-kv. A leader adds the transactions of all nodes to that log. If it does not \
        answer, each node adds its own";
    type Config = Config;
    type Workload = Txn<S>;
    type Message = Message<S>;
    type Timer = Timer;
    type Durable = ();

    fn start(_: &Config, (): (), ctx: &mut Context<'_, Self>) -> Logger<S> {
        Logger {
            // The number has 53 bits, so that JSON readers that use floats do not round it.
            incarnation: ctx.rng().next_word() >> 11,
            store: Serial::default(),
            next_index: 0,
            executed: IndexSet::default(),
            leader: None,
            calls: IndexMap::default(),
            next_seq: 0,
            waiting: Vec::new(),
            conflicts: 0,
            in_flight: LogAccess::Idle,
        }
    }

    /// Forwards a client's transaction to the leader, or queues it for this node to append if no other node
    /// is known to lead. Rejects a transaction that does not fit into a log entry.
    fn on_request(&mut self, request: Request<S>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Txn { txn } = request;
        let job = Job { node: ctx.me(), life: self.incarnation, number: self.next_seq, txn };

        // The transaction must fit into an entry of any leader, also of the one with the longest name.
        let entry = TxnLogEntry { leader: NodeId(u32::MAX), jobs: vec![job.clone()] };
        if let Err(error) = entry.to_value() {
            let text =
                format!("the transaction does not fit into an entry of the log, which would be {error}");
            ctx.reject(call, ErrorCode::MalformedRequest, text);
            return;
        }

        self.calls.insert(self.next_seq, (call, job.clone()));
        self.next_seq += 1;
        match self.remote_leader(ctx) {
            Some(leader) => self.forward_to_leader(leader, vec![job], ctx),
            None => self.waiting.push(job),
        }

        self.append_waiting(ctx);
    }

    /// Queues the forwarded transactions that are new to this node, or answers the clients of executed ones.
    fn on_message(&mut self, _: NodeId, message: Message<S>, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Hand { jobs } => {
                for job in jobs {
                    if !self.executed.contains(&job.id()) && !self.waiting.contains(&job) {
                        self.waiting.push(job);
                    }
                }
            }
            Message::Done { jobs } => {
                for job in jobs {
                    self.reply(job, ctx);
                }
            }
        }
        self.append_waiting(ctx);
    }

    /// Handles a leader timeout: forgets the leader, and queues the transaction for this node to append.
    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        let Timer::Patience(seq) = timer;
        if let Some((_, job)) = self.calls.get(&seq) {
            if !self.waiting.contains(job) {
                self.waiting.push(job.clone());
            }
            self.leader = None;
            // The timeout counts as one lost race for the next log entry.
            self.conflicts = self.conflicts.max(1);
        }
        self.append_waiting(ctx);
    }

    /// Handles the reply of lin-kv for the log entry at `index`.
    /// After a failed write, catches up by reading the log.
    fn on_answer(&mut self, index: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        match (std::mem::replace(&mut self.in_flight, LogAccess::Idle), answer) {
            (LogAccess::Idle, _) => {}
            (LogAccess::Write(entry), Ok(_)) if index == self.next_index => self.handle_append(entry, ctx),
            // The entry is beyond the end of the log, so it cannot be executed yet.
            // Catch up, and then write at the end again: this is the highest count of conflicts that does so.
            (LogAccess::Write(_), Ok(_)) => {
                self.conflicts = MAX_CONFLICTS_AT_END;
                self.fetch_entries(FIRST_READ_SIZE, ctx);
            }
            (LogAccess::Write(_), Err(_)) => {
                self.conflicts += 1;
                self.fetch_entries(FIRST_READ_SIZE, ctx);
            }
            (LogAccess::Read { batch_size, outstanding, mut entries }, answer) => {
                if let Ok(Answer::Value(value)) = answer {
                    entries.insert(index, value.read().ok());
                }
                match outstanding - 1 {
                    0 => self.execute_entries(batch_size, entries, ctx),
                    outstanding => self.in_flight = LogAccess::Read { batch_size, outstanding, entries },
                }
            }
        }
        self.append_waiting(ctx);
    }
}

impl<S: Store> Logger<S> {
    /// Appends the waiting transactions to the log, unless a lin-kv request is in flight.
    ///
    /// After exactly one lost race for the next entry, forwards them to the leader instead, if another node
    /// leads. `conflicts` counts the lost races, and is reset once no transaction waits.
    fn append_waiting(&mut self, ctx: &mut Context<'_, Self>) {
        if !matches!(self.in_flight, LogAccess::Idle) {
            return;
        }

        if self.waiting.is_empty() {
            self.conflicts = 0;
        } else if self.conflicts == 1
            && let Some(leader) = self.remote_leader(ctx)
        {
            let jobs = std::mem::take(&mut self.waiting);
            self.forward_to_leader(leader, jobs, ctx);
            self.conflicts = 0;
        } else {
            self.try_append(ctx);
        }
    }

    /// Returns the leader, unless it is unknown, is this node, or is not a member.
    fn remote_leader(&self, ctx: &Context<'_, Self>) -> Option<NodeId> {
        self.leader.filter(|leader| *leader != ctx.me() && ctx.nodes().contains(*leader))
    }

    /// Sends transactions to the leader, and starts a timeout for each one that came from this node's
    /// clients.
    fn forward_to_leader(&self, leader: NodeId, jobs: Vec<Job<S>>, ctx: &mut Context<'_, Self>) {
        let me = ctx.me();
        for job in jobs.iter().filter(|job| job.node == me) {
            ctx.set_timer(Timer::Patience(job.number), ctx.config().patience);
        }
        ctx.send(leader, Message::Hand { jobs });
    }

    /// Tries to create the next log entry by compare-and-set.
    ///
    /// A node that keeps losing this race avoids starvation by writing `gap` entries beyond the end.
    /// The gap doubles with each conflict.
    fn try_append(&mut self, ctx: &mut Context<'_, Self>) {
        // A node that keeps losing the race at the end of the log writes further and further beyond it.
        let gap = match self.conflicts.checked_sub(MAX_CONFLICTS_AT_END + 1) {
            Some(doublings) => 1 << doublings.min(MAX_GAP_DOUBLINGS),
            None => 0,
        };

        // Appending at the end makes this node the leader. An entry beyond the end keeps the current leader.
        let leader = match self.leader {
            Some(leader) if gap > 0 => leader,
            Some(_) | None => ctx.me(),
        };
        let (entry, to) = self.build_entry(leader);

        let index = self.next_index + gap;
        let key = Value::from(index as i64);
        let from = Value::parse("null").expect("null is a value");
        ctx.ask(Service::LinKv, index, Ask::Cas { key, from, to, create: true });
        self.in_flight = LogAccess::Write(entry);
    }

    /// Returns an entry with the first waiting transactions, and the entry serialized as a value. Halves the
    /// number of transactions until the entry fits into a value.
    fn build_entry(&mut self, leader: NodeId) -> (TxnLogEntry<S>, Value) {
        let jobs = self.waiting.iter().take(MAX_JOBS_PER_ENTRY).cloned().collect();
        let mut entry = TxnLogEntry { leader, jobs };
        loop {
            if let Ok(value) = entry.to_value() {
                return (entry, value);
            }

            // Only a faulty peer forwards a transaction that does not fit alone.
            // It is dropped, and the entry stays empty.
            if entry.jobs.len() == 1 {
                self.waiting.remove(0);
            }
            entry.jobs.truncate(entry.jobs.len() / 2);
        }
    }

    /// Requests the next `batch_size` log entries from lin-kv, in parallel.
    fn fetch_entries(&mut self, batch_size: u64, ctx: &mut Context<'_, Self>) {
        for index in self.next_index..self.next_index + batch_size {
            ctx.ask(Service::LinKv, index, Ask::Read { key: Value::from(index as i64) });
        }
        let entries = IndexMap::default();
        self.in_flight = LogAccess::Read { batch_size, outstanding: batch_size, entries };
    }

    /// Executes the fetched entries up to the first gap.
    /// If all `batch_size` requested entries exist, fetches twice as many next.
    fn execute_entries(
        &mut self,
        batch_size: u64,
        mut entries: IndexMap<u64, Option<TxnLogEntry<S>>>,
        ctx: &mut Context<'_, Self>,
    ) {
        let end = self.next_index + batch_size;
        while let Some(entry) = entries.swap_remove(&self.next_index) {
            match entry {
                Some(entry) => _ = self.execute_entry(entry, ctx),
                // The key exists, but holds no valid entry, so it is skipped.
                None => self.next_index += 1,
            }
        }

        if self.next_index == end {
            self.fetch_entries((2 * batch_size).min(MAX_READ_SIZE), ctx);
        }
    }

    /// Executes an entry that this node has just appended, and sends the results to the nodes that submitted
    /// its transactions.
    fn handle_append(&mut self, entry: TxnLogEntry<S>, ctx: &mut Context<'_, Self>) {
        let mut executed = self.execute_entry(entry, ctx);
        executed.sort_by_key(|job| job.node);
        for jobs in executed.chunk_by(|a, b| a.node == b.node) {
            if ctx.nodes().contains(jobs[0].node) {
                ctx.send(jobs[0].node, Message::Done { jobs: jobs.to_vec() });
            }
        }
    }

    /// Executes the next entry and answers this node's clients.
    /// Returns the executed transactions of other nodes.
    fn execute_entry(&mut self, entry: TxnLogEntry<S>, ctx: &mut Context<'_, Self>) -> Vec<Job<S>> {
        self.next_index += 1;
        self.leader = Some(entry.leader);
        let mut remote_jobs = Vec::new();
        for mut job in entry.jobs {
            // A transaction may be in the log twice. Only its first copy is executed.
            if self.executed.insert(job.id()) {
                job.txn = self.store.run(&job.txn);
                if job.node == ctx.me() { self.reply(job, ctx) } else { remote_jobs.push(job) }
            }
        }

        self.waiting.retain(|job| !self.executed.contains(&job.id()));
        remote_jobs
    }

    /// Answers the client of an executed transaction, if it was submitted by this incarnation of the node.
    /// Also removes the transaction from those that wait to be appended.
    fn reply(&mut self, job: Job<S>, ctx: &mut Context<'_, Self>) {
        let id = job.id();
        if job.life != self.incarnation {
            return;
        }
        if let Some((call, _)) = self.calls.swap_remove(&job.number) {
            ctx.reply(call, Response::TxnOk { txn: job.txn });
            ctx.cancel_timer(Timer::Patience(job.number));
        }
        self.waiting.retain(|waiting| waiting.id() != id);
    }
}

#[cfg(test)]
mod tests;
