//! Draws the requests of the kafka workload as Maelstrom does: sends and polls in equal parts, rare changes
//! of the keys that a client polls, and crashes of clients.
//!
//! Each key in use occupies a slot of a pool. The last slot is drawn half of the time, the one before it a
//! quarter of the time, and so on. When a key has its maximum number of messages, a new key takes over its
//! slot.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Kafka, Offsets, Request};
use crate::base::id::{ClientId, Members};
use crate::base::ratio::Chance;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::base::value::Value;
use crate::workload::load::{ClientAssignment, Load};
use crate::workload::{Operation, ReadOrWrite, Workload as _};

/// Id of the random stream for client crashes.
const CRASH_STREAM: u64 = 2;
/// Maximum time between two crashes of a single client. With n clients, it is divided by n.
const MAX_CRASH_INTERVAL: Span = Span::from_secs(60);
/// Maximum number of keys in use.
/// Each key is drawn half as often as the next, so further keys would practically never be drawn.
const MAX_ACTIVE_KEYS: u32 = 32;

/// Settings of the load and of the logs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "Written", into = "Written")]
#[schemars(with = "Written")]
pub struct KafkaConfig {
    load: Load,
    key_count: u32,
    max_writes_per_key: u32,
    assign: Chance,
}

/// The settings as they are in the scenario file.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Written {
    /// Operations per second, over all clients together.
    rate: f64,
    /// How long clients send requests. Faults end then, too.
    time_limit: Span,
    /// Which client sends the next request.
    workers: ClientAssignment,
    /// Number of logs in use at a time, from 1 to 32.
    #[schemars(range(min = 1, max = 32))]
    key_count: u32,
    /// Maximum number of messages in a log. After that, a new log replaces it.
    #[schemars(range(min = 1))]
    max_writes_per_key: u32,
    /// Probability that an operation is neither a send nor a poll, but the client chooses new keys to follow.
    assign: Chance,
}

impl Default for Written {
    fn default() -> Written {
        KafkaConfig::default().into()
    }
}

impl Default for KafkaConfig {
    fn default() -> KafkaConfig {
        let assign = Chance::new(1.0 / 64.0).expect("1/64 is between 0 and 1");
        KafkaConfig { load: Load::default(), key_count: 10, max_writes_per_key: 16, assign }
    }
}

impl From<Written> for KafkaConfig {
    fn from(flat: Written) -> KafkaConfig {
        let Written { rate, time_limit, workers, key_count, max_writes_per_key, assign } = flat;
        let load = Load { rate, time_limit, workers, size: None };
        KafkaConfig { load, key_count, max_writes_per_key, assign }
    }
}

impl From<KafkaConfig> for Written {
    fn from(KafkaConfig { load, key_count, max_writes_per_key, assign }: KafkaConfig) -> Written {
        let Load { rate, time_limit, workers, .. } = load;
        Written { rate, time_limit, workers, key_count, max_writes_per_key, assign }
    }
}

impl AsRef<Load> for KafkaConfig {
    fn as_ref(&self) -> &Load {
        &self.load
    }
}

impl KafkaConfig {
    /// Returns the first invalid setting, as its key and a description.
    pub(super) fn validation_error(&self) -> Option<(&'static str, String)> {
        let count = self.key_count;
        if !(1..=MAX_ACTIVE_KEYS).contains(&count) {
            let text = format!("{count} logs are not possible; write a number from 1 to {MAX_ACTIVE_KEYS}");
            return Some(("key_count", text));
        }
        if self.max_writes_per_key == 0 {
            let text = "0 is not possible, because every log needs a message; write 1 or more";
            return Some(("max_writes_per_key", text.to_owned()));
        }
        self.load.validation_error()
    }
}

/// Draws the operations of a run, including the new client ids after crashes.
pub(super) fn draw(
    config: &KafkaConfig,
    members: &Members,
    clients: u32,
    key: Key,
) -> Vec<Operation<Request>> {
    let mut keys = LogKeyPool::new(config);
    let mut operations = config.load.draw(members, clients, key, |stream| {
        let request = keys.draw_request(config.assign, stream);
        let effect = if Kafka::is_read(&request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
        (request, effect)
    });
    crash_clients(&mut operations, clients, &mut key.with(CRASH_STREAM).stream());
    operations
}

/// Simulates client crashes at random times: the later operations of a crashed client get a fresh client id.
///
/// Maelstrom also crashes a client at the start of the run. That crash has no effect, so it is left out.
fn crash_clients(operations: &mut [Operation<Request>], client_count: u32, stream: &mut Stream) {
    // All clients share one sequence of crashes, so n clients need crashes n times as often as one.
    let max_interval = MAX_CRASH_INTERVAL.as_nanos() / u64::from(client_count);
    let mut incarnations = vec![0; client_count as usize];
    let mut next_crash = Time::ZERO + Span::from_nanos(stream.below(max_interval));
    for operation in operations {
        while next_crash <= operation.at {
            incarnations[stream.below(u64::from(client_count)) as usize] += 1;
            next_crash = next_crash + Span::from_nanos(stream.below(max_interval).max(1));
        }

        // With 5 clients, client 2 has the ids 2, 7, 12 and so on, so no id is used again.
        let ClientId(worker) = operation.client;
        operation.client = ClientId(worker + incarnations[worker as usize] * client_count);
    }
}

/// The keys that are in use.
struct LogKeyPool {
    slots: Vec<ActiveKey>,
    next_key: u32,
    max_writes: u32,
    /// Keys that were written to since a client last chose its keys.
    recent_keys: Vec<u32>,
}

struct ActiveKey {
    key: u32,
    message_count: u32,
}

impl LogKeyPool {
    fn new(config: &KafkaConfig) -> LogKeyPool {
        let next_key = config.key_count;
        let slots = (0..next_key).map(|key| ActiveKey { key, message_count: 0 }).collect();
        LogKeyPool { slots, next_key, max_writes: config.max_writes_per_key, recent_keys: Vec::new() }
    }

    /// Draws a slot. Slot i has the probability 2^i / (2^slots - 1).
    /// It is the integer logarithm of a uniform number from 1 to 2^slots - 1; 2^i of these numbers give i.
    fn draw_slot(&self, stream: &mut Stream) -> usize {
        (stream.below((1 << self.slots.len()) - 1) + 1).ilog2() as usize
    }

    /// Draws a change of the client's keys with `assign_chance`, and otherwise a send or a poll in equal
    /// parts.
    /// A poll has no offsets yet, because the client fills them in during the run.
    fn draw_request(&mut self, assign_chance: Chance, stream: &mut Stream) -> Request {
        if stream.chance(assign_chance) {
            return self.draw_assign(stream);
        }
        match stream.below(2) {
            0 => self.draw_send(stream),
            _ => Request::Poll { offsets: Offsets::new() },
        }
    }

    /// Draws a `ListCommittedOffsets` request, whose keys the client polls from then on.
    /// They are one random key and, with probability 1/3, all keys written since the previous call. Maelstrom
    /// adds the keys with unseen messages instead, but those keys are not known before the run.
    fn draw_assign(&mut self, stream: &mut Stream) -> Request {
        let mut keys = vec![self.slots[self.draw_slot(stream)].key];
        let recent_keys = std::mem::take(&mut self.recent_keys);
        if stream.below(3) == 0 {
            keys.extend(recent_keys);
        }
        keys.sort_unstable();
        keys.dedup();
        Request::ListCommittedOffsets { keys: keys.into_iter().map(|key| key.to_string()).collect() }
    }

    /// Draws a send to a random key. The messages of each key are the numbers 1, 2, 3 and so on.
    /// If the drawn key has reached `max_writes`, a new key takes over its slot, and the slot is drawn again.
    fn draw_send(&mut self, stream: &mut Stream) -> Request {
        let slot = loop {
            let slot = self.draw_slot(stream);
            if self.slots[slot].message_count < self.max_writes {
                break slot;
            }
            self.slots[slot] = ActiveKey { key: self.next_key, message_count: 0 };
            self.next_key += 1;
        };

        let ActiveKey { key, message_count } = &mut self.slots[slot];
        *message_count += 1;
        if !self.recent_keys.contains(key) {
            self.recent_keys.push(*key);
        }

        Request::Send { key: key.to_string(), msg: Value::from(i64::from(*message_count)) }
    }
}
