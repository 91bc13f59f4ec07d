//! Replicated logs, stored in `lin-kv` with one value for each key. Nodes do not communicate with each other.
//!
//! The value of a key is its whole log with the committed offset. Nodes change it by compare-and-set. Client
//! requests that arrive during a change wait, and are then written together. If another node changed the log
//! first, this node reads it and retries. So each offset is assigned once, and acknowledged messages survive
//! any crash.
//!
//! A poll reads each requested log. Nodes store nothing on disk. Partitions do no harm, because they never
//! cut a node off from a service. Each append rewrites the whole log, so logs should be short; by default the
//! workload puts at most 16 messages in one, as Maelstrom does.

use std::collections::BTreeMap;

use rumormill_engine::node::service::{Answer, Ask, Service};
use rumormill_engine::workload::kafka::{Entries, Kafka, Request, Response};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, Rejection};
use rumormill_node::value::{Value, ValueError};
use serde::{Deserialize, Serialize};

pub use super::unique_ids::{Message, Timer};

/// A node that serves logs.
#[derive(Debug, Default)]
pub struct Log {
    /// The logs that this node's clients have used.
    /// A log's index here is also the id of its requests to `lin-kv`.
    topics: IndexMap<Value, Topic>,
    /// Client requests in progress, by id.
    requests: IndexMap<u64, LogRequest>,
    next_id: u64,
}

/// A client request in progress. It may concern several logs.
#[derive(Debug)]
struct LogRequest {
    request: Request,
    call: Call,
    /// Number of the request's operations, one per log, that are not complete yet.
    ops_left: usize,
}

/// This node's copy of the log of one key.
#[derive(Debug, Default)]
struct Topic {
    log: StoredLog,
    /// The value last seen in `lin-kv`, which the next compare-and-set expects.
    /// `None` if the key does not exist.
    stored: Option<Value>,
    /// Whether another node may have changed the log since it was read.
    is_stale: bool,
    /// Pending operations with the ids of their client requests, in order of arrival.
    waiting: Vec<(u64, LogOp)>,
    in_flight: LogKvRequest,
}

/// The value of a key in `lin-kv`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct StoredLog {
    /// The index of a message is its offset.
    messages: Vec<Value>,
    committed: Option<i64>,
}

/// An operation on one log.
#[derive(Clone, Debug, PartialEq, Eq)]
enum LogOp {
    Read,
    Append(Value),
    Commit(i64),
}

/// The request to `lin-kv` in flight for one log.
#[derive(Debug, Default)]
enum LogKvRequest {
    #[default]
    None,
    /// A read for the first `op_count` waiting operations. Its answer may be too old for later ones.
    Read { op_count: usize },
    /// A compare-and-set that stores `log`, serialized as `value`.
    /// It completes the first `op_count` waiting operations.
    Cas { log: StoredLog, value: Value, op_count: usize },
}

impl Node for Log {
    const ABOUT: &'static str = "each log is one value in lin-kv, which all nodes change by compare-and-set";
    type Config = ();
    type Workload = Kafka;
    type Message = Message;
    type Timer = Timer;
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, Log>) -> Log {
        Log::default()
    }

    /// Splits a client request into one operation for each log that it names, and queues these operations.
    /// The client gets its reply when all of them are complete.
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Log>) {
        let ops = match Log::split_request(&request) {
            Ok(ops) => ops,
            Err(error) => {
                ctx.reject(call, ErrorCode::MalformedRequest, format!("a key is {error}"));
                return;
            }
        };

        let id = self.next_id;
        self.next_id += 1;
        self.requests.insert(id, LogRequest { request, call, ops_left: ops.len() });
        // A request that names no log is complete at once. It is no `Send`, so the offset is unused.
        if ops.is_empty() {
            self.reply(id, 0, ctx);
            return;
        }

        for (key, op) in ops {
            let topic_entry = self.topics.entry(key);
            let index = topic_entry.index();
            topic_entry.or_default().waiting.push((id, op));
            self.send_next_kv_request(index, ctx);
        }
    }

    /// Handles a reply of `lin-kv` for the log whose index in `topics` is `id`. Replies to each client
    /// request whose last operation is now complete, and sends the next request for that log.
    fn on_answer(&mut self, id: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Log>) {
        let index = id as usize;
        for (request_id, offset) in self.topics[index].handle_answer(answer) {
            if let Some(request) = self.requests.get_mut(&request_id) {
                request.ops_left -= 1;
                if request.ops_left == 0 {
                    self.reply(request_id, offset, ctx);
                }
            }
        }

        self.send_next_kv_request(index, ctx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Log>) {
        match message {}
    }

    fn on_timer(&mut self, timer: Timer, _: &mut Context<'_, Log>) {
        match timer {}
    }
}

/// Returns the key of a log in `lin-kv`.
fn kv_key(key: &str) -> Result<Value, ValueError> {
    Value::from_serialize(&key)
}

impl Log {
    /// Splits a client request into operations on single logs.
    fn split_request(request: &Request) -> Result<Vec<(Value, LogOp)>, ValueError> {
        let mut ops = Vec::new();
        match request {
            Request::Send { key, msg } => ops.push((kv_key(key)?, LogOp::Append(msg.clone()))),
            Request::Poll { offsets } => {
                for key in offsets.keys() {
                    ops.push((kv_key(key)?, LogOp::Read));
                }
            }
            Request::CommitOffsets { offsets } => {
                for (key, offset) in offsets {
                    ops.push((kv_key(key)?, LogOp::Commit(*offset)));
                }
            }
            Request::ListCommittedOffsets { keys } => {
                for key in keys {
                    ops.push((kv_key(key)?, LogOp::Read));
                }
            }
        }
        Ok(ops)
    }

    /// Sends the next request for a log to `lin-kv`, if operations are waiting and no request is in flight.
    /// The request is a compare-and-set with all waiting operations applied. It is a read instead if this
    /// node's copy may be stale, or if the operations would not change it.
    fn send_next_kv_request(&mut self, index: usize, ctx: &mut Context<'_, Log>) {
        let (key, topic) =
            self.topics.get_index_mut(index).expect("the first client request for a log adds it to `topics`");
        if topic.waiting.is_empty() || !matches!(topic.in_flight, LogKvRequest::None) {
            return;
        }

        let mut log = topic.log.clone();
        for (_, op) in &topic.waiting {
            _ = log.apply(op);
        }

        let has_writes = log != topic.log;
        let kv_request = if topic.is_stale || !has_writes {
            topic.in_flight = LogKvRequest::Read { op_count: topic.waiting.len() };
            Ask::Read { key: key.clone() }
        } else if let Ok(to) = Value::from_serialize(&log) {
            // To create the key, compare with 0: a stored log is never a number, so this fails if another
            // node has created the log.
            let from = topic.stored.clone().unwrap_or(Value::from(0));
            topic.in_flight = LogKvRequest::Cas { log, value: to.clone(), op_count: topic.waiting.len() };
            Ask::Cas { key: key.clone(), from, to, create: topic.stored.is_none() }
        } else {
            // The log is too long for a value, or a message in it is nested too deeply.
            self.reject_writes(index, ctx);
            return;
        };

        ctx.ask(Service::LinKv, index as u64, kv_request);
    }

    /// Rejects the waiting changes of a log that has reached its maximum size.
    /// Then continues with the waiting reads.
    fn reject_writes(&mut self, index: usize, ctx: &mut Context<'_, Log>) {
        for (id, _) in self.topics[index].waiting.extract_if(.., |(_, op)| *op != LogOp::Read) {
            if let Some(LogRequest { call, .. }) = self.requests.swap_remove(&id) {
                ctx.reject(call, ErrorCode::TemporarilyUnavailable, "the log of this key is full");
            }
        }
        self.send_next_kv_request(index, ctx);
    }

    /// Replies to a client request whose operations are all complete.
    /// `offset` is where a `Send` was appended; other requests ignore it.
    fn reply(&mut self, id: u64, offset: i64, ctx: &mut Context<'_, Log>) {
        let LogRequest { request, call, .. } =
            self.requests.swap_remove(&id).expect("each client request is answered only once");

        let response = match request {
            Request::Send { .. } => Response::SendOk { offset },
            Request::Poll { offsets } => {
                let mut msgs = BTreeMap::new();
                for (key, first_offset) in offsets {
                    let Some(log) = self.find_log(&key) else { continue };
                    let entries = log.entries_from(first_offset);
                    if !entries.is_empty() {
                        msgs.insert(key, entries);
                    }
                }
                Response::PollOk { msgs }
            }
            Request::CommitOffsets { .. } => Response::CommitOffsetsOk,
            Request::ListCommittedOffsets { keys } => {
                let mut offsets = BTreeMap::new();
                for key in keys {
                    if let Some(committed) = self.find_log(&key).and_then(|log| log.committed) {
                        offsets.insert(key, committed);
                    }
                }
                Response::ListCommittedOffsetsOk { offsets }
            }
        };

        ctx.reply(call, response);
    }

    /// Returns this node's copy of the log of a key.
    fn find_log(&self, key: &str) -> Option<&StoredLog> {
        let topic = self.topics.get(&kv_key(key).ok()?)?;
        Some(&topic.log)
    }
}

impl Topic {
    /// Handles a reply of `lin-kv`.
    /// Returns the operations that it completes, each as (client request id, offset of an appended message).
    fn handle_answer(&mut self, answer: Result<Answer, Rejection>) -> Vec<(u64, i64)> {
        let op_count = match (std::mem::take(&mut self.in_flight), answer) {
            (LogKvRequest::Cas { log, value, op_count }, Ok(Answer::Swapped)) => {
                // Replay the operations on the old log, to find the offset of each appended message.
                let mut old_log = std::mem::replace(&mut self.log, log);
                self.stored = Some(value);
                return self.waiting.drain(..op_count).map(|(id, op)| (id, old_log.apply(&op))).collect();
            }
            (LogKvRequest::Read { op_count }, Ok(Answer::Value(value))) => {
                // A value that is not a valid log was not written by this protocol, and is overwritten.
                self.log = value.read().unwrap_or_default();
                self.stored = Some(value);
                op_count
            }
            (LogKvRequest::Read { op_count }, Err(Rejection { code: ErrorCode::KeyDoesNotExist, .. })) => {
                self.log = StoredLog::default();
                self.stored = None;
                op_count
            }
            // Another node changed the log first, or the outcome is unknown. Read the log again.
            _ => {
                self.is_stale = true;
                return Vec::new();
            }
        };

        self.is_stale = false;
        // Operations that would not change the fresh log are complete.
        // They append nothing, so their offset is unused.
        let log = &self.log;
        self.waiting
            .extract_if(..op_count, |(_, op)| log.is_unchanged_by(op))
            .map(|(id, _)| (id, 0))
            .collect()
    }
}

impl StoredLog {
    /// Applies an operation, and returns the offset of the log's last message.
    fn apply(&mut self, op: &LogOp) -> i64 {
        match op {
            LogOp::Read => {}
            LogOp::Append(message) => self.messages.push(message.clone()),
            LogOp::Commit(offset) => self.committed = self.committed.max(Some(*offset)),
        }
        self.messages.len() as i64 - 1
    }

    fn is_unchanged_by(&self, op: &LogOp) -> bool {
        match op {
            LogOp::Read => true,
            LogOp::Append(_) => false,
            LogOp::Commit(offset) => self.committed >= Some(*offset),
        }
    }

    /// Returns the messages from this offset on.
    /// Each message comes with its offset. A negative offset counts as 0.
    fn entries_from(&self, offset: i64) -> Entries {
        let first = usize::try_from(offset).unwrap_or(0);
        (0..).zip(self.messages.iter().cloned()).skip(first).collect()
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use rumormill_engine::workload::kafka::Offsets;
    use rumormill_node::node::EffectOf;
    use rumormill_node::solo::Solo;

    use super::*;

    fn node() -> Solo<Log> {
        Solo::new((), NodeId(1), 3, 7)
    }

    fn send(message: i64) -> Request {
        Request::Send { key: "k".to_owned(), msg: Value::from(message) }
    }

    fn offsets(offset: i64) -> Offsets {
        [("k".to_owned(), offset)].into()
    }

    fn value(json: &str) -> Result<Answer, Rejection> {
        Ok(Answer::Value(Value::parse(json).unwrap()))
    }

    fn rejection(code: ErrorCode) -> Result<Answer, Rejection> {
        Err(Rejection { code, text: String::new() })
    }

    fn render(effects: &[EffectOf<Log>]) -> String {
        effects.iter().map(|effect| format!("{effect:?}\n")).collect()
    }

    #[test]
    fn waiting_appends_are_written_together() {
        let mut node = node();
        let mut output = vec![render(&node.request(send(1))), render(&node.request(send(2)))];
        output.push(render(&node.request(send(3))));
        output.push(render(&node.answer(0, Ok(Answer::Swapped))));
        output.push(render(&node.answer(0, Ok(Answer::Swapped))));
        expect![[r#"
            Ask(LinKv, 0, Cas { key: "k", from: 0, to: {"messages": [1], "committed": null}, create: true })
            Reply(Call(0), SendOk { offset: 0 })
            Ask(LinKv, 0, Cas { key: "k", from: {"messages": [1], "committed": null}, to: {"messages": [1, 2, 3], "committed": null}, create: false })
            Reply(Call(1), SendOk { offset: 1 })
            Reply(Call(2), SendOk { offset: 2 })
        "#]].assert_eq(&output.concat());
    }

    #[test]
    fn a_failed_cas_is_retried_after_a_read() {
        let mut node = node();
        let mut output = vec![render(&node.request(send(1)))];
        output.push(render(&node.answer(0, rejection(ErrorCode::PreconditionFailed))));
        output.push(render(&node.answer(0, value(r#"{ "messages": [7, 8], "committed": null }"#))));
        output.push(render(&node.answer(0, Ok(Answer::Swapped))));
        expect![[r#"
            Ask(LinKv, 0, Cas { key: "k", from: 0, to: {"messages": [1], "committed": null}, create: true })
            Ask(LinKv, 0, Read { key: "k" })
            Ask(LinKv, 0, Cas { key: "k", from: {"messages": [7, 8], "committed": null}, to: {"messages": [7, 8, 1], "committed": null}, create: false })
            Reply(Call(0), SendOk { offset: 2 })
        "#]].assert_eq(&output.concat());
    }

    #[test]
    fn polls_that_come_while_a_log_is_read_share_the_next_read() {
        let mut node = node();
        let mut output = vec![render(&node.request(Request::Poll { offsets: Offsets::new() }))];
        output.push(render(&node.request(Request::Poll { offsets: offsets(0) })));
        output.push(render(&node.request(Request::Poll { offsets: offsets(1) })));
        output.push(render(&node.request(Request::Poll { offsets: offsets(3) })));
        output.push(render(&node.answer(0, value(r#"{ "messages": [7, 8], "committed": null }"#))));
        output.push(render(&node.answer(0, value(r#"{ "messages": [7, 8, 9], "committed": null }"#))));
        expect![[r#"
            Reply(Call(0), PollOk { msgs: {} })
            Ask(LinKv, 0, Read { key: "k" })
            Reply(Call(1), PollOk { msgs: {"k": [(0, 7), (1, 8)]} })
            Ask(LinKv, 0, Read { key: "k" })
            Reply(Call(2), PollOk { msgs: {"k": [(1, 8), (2, 9)]} })
            Reply(Call(3), PollOk { msgs: {} })
        "#]]
        .assert_eq(&output.concat());
    }

    #[test]
    fn the_committed_offset_never_decreases() {
        let mut node = node();
        let mut output = vec![render(&node.request(Request::CommitOffsets { offsets: offsets(5) }))];
        output.push(render(&node.answer(0, Ok(Answer::Swapped))));
        output.push(render(&node.request(Request::CommitOffsets { offsets: offsets(3) })));
        output.push(render(&node.answer(0, value(r#"{ "messages": [], "committed": 5 }"#))));
        output.push(render(&node.request(Request::ListCommittedOffsets { keys: vec!["k".to_owned()] })));
        output.push(render(&node.answer(0, value(r#"{ "messages": [], "committed": 5 }"#))));
        expect![[r#"
            Ask(LinKv, 0, Cas { key: "k", from: 0, to: {"messages": [], "committed": 5}, create: true })
            Reply(Call(0), CommitOffsetsOk)
            Ask(LinKv, 0, Read { key: "k" })
            Reply(Call(1), CommitOffsetsOk)
            Ask(LinKv, 0, Read { key: "k" })
            Reply(Call(2), ListCommittedOffsetsOk { offsets: {"k": 5} })
        "#]]
        .assert_eq(&output.concat());
    }

    #[test]
    fn unstorable_messages_and_keys_are_rejected() {
        let mut node = node();
        let deep = format!("{}{}", "[".repeat(100), "]".repeat(100));
        let request = Request::Send { key: "k".to_owned(), msg: Value::parse(&deep).unwrap() };
        expect![[r#"
            Reject(Call(0), Rejection { code: TemporarilyUnavailable, text: "the log of this key is full" })
        "#]]
        .assert_eq(&render(&node.request(request)));

        let key = "x".repeat(rumormill_node::value::MAX_TEXT_BYTES);
        expect![[r#"
            Reject(Call(1), Rejection { code: MalformedRequest, text: "a key is longer than 1048576 bytes" })
        "#]]
        .assert_eq(&render(&node.request(Request::Send { key, msg: Value::from(1) })));

        assert_eq!(node.request(send(1)).len(), 1, "the node still accepts messages");
    }
}
