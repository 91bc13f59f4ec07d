//! The client side of a CASPaxos node: submits client requests to the leader of their key, and returns the
//! answers.
//!
//! Requests that arrive while a batch is in flight form the next batch. All nodes choose the same leader as
//! long as it answers. A node that gets no answer submits the batch to the next leader. After the configured
//! `patience`, its clients get a timeout error.

use rumormill_engine::workload::lin_kv::Response;
use rumormill_node::base::hash::hash_of;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode};
use rumormill_node::time::Span;
use rumormill_node::value::Value;

use super::register::{Answer, Ask, Batch, BatchId, null};
use super::{CasPaxos, Message, Submitted, Timer};

/// The requests of a node's clients for one key.
#[derive(Debug, Default)]
pub(super) struct ClientRequests {
    /// Requests that will form the next batch.
    pub(super) waiting: Vec<(Ask, Call)>,
    /// The batch in flight, with its clients' calls.
    in_flight: Option<(Batch, Vec<Call>)>,
    /// Sequence number of the latest batch, counted from 1.
    last_seq: u64,
    /// Number of leaders that did not answer in time.
    leader_timeouts: u64,
}

impl CasPaxos {
    /// Submits all waiting requests as one batch, unless a batch is in flight.
    /// Starts the timeout after which the clients of the batch get an error.
    pub(super) fn submit_waiting(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let requests = &mut self.keys[key_index].client_requests;
        if requests.in_flight.is_some() || requests.waiting.is_empty() {
            return;
        }

        requests.last_seq += 1;
        let (asks, calls) = std::mem::take(&mut requests.waiting).into_iter().unzip();
        let batch = Batch { node: ctx.me(), life: self.incarnation, number: requests.last_seq, asks };
        requests.in_flight = Some((batch, calls));
        ctx.set_timer(Timer::GiveUp(key_index as u32), ctx.config().patience);
        self.submit_to_leader(key_index, ctx);
    }

    /// Sends the batch in flight to the leader of the key at `key_index`, and starts the timeout for trying
    /// the next leader.
    fn submit_to_leader(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let Some((key, state)) = self.keys.get_index(key_index) else { return };
        let Some((batch, _)) = &state.client_requests.in_flight else { return };
        let batch = batch.clone();
        let leader = choose_leader(key, state.client_requests.leader_timeouts, ctx);

        let timeout_nanos = ctx.config().retry.as_nanos().saturating_mul(LEADER_TIMEOUT_IN_RETRIES);
        ctx.set_timer(Timer::Submit(key_index as u32), Span::from_nanos(timeout_nanos));

        if leader == ctx.me() {
            self.enqueue(key_index, batch, ctx);
        } else {
            ctx.send(leader, Message::Submit(Box::new(Submitted { key: key.clone(), batch })));
        }
    }

    /// Submits the batch to the next leader, because the current one has not answered.
    pub(super) fn submit_to_next_leader(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        self.keys[key_index].client_requests.leader_timeouts += 1;
        self.submit_to_leader(key_index, ctx);
    }

    /// Sends the answers of a batch to its clients, and submits the next batch.
    /// Ignores answers to any batch but the one in flight; they are late or duplicates.
    pub(super) fn handle_answers(
        &mut self,
        key_index: usize,
        batch_id: BatchId,
        answers: &[Answer],
        ctx: &mut Context<'_, Self>,
    ) {
        let requests = &mut self.keys[key_index].client_requests;
        let Some((batch, calls)) = requests.in_flight.take_if(|(batch, _)| batch.id() == batch_id) else {
            return;
        };

        ctx.cancel_timer(Timer::Submit(key_index as u32));
        ctx.cancel_timer(Timer::GiveUp(key_index as u32));
        for ((operation, call), answer) in batch.asks.iter().zip(calls).zip(answers) {
            match (operation, answer) {
                (_, Answer::Holds(value)) if *value == null() => {
                    ctx.reject(call, ErrorCode::KeyDoesNotExist, "nobody has written to this key");
                }
                (_, Answer::Holds(value)) => ctx.reply(call, Response::ReadOk { value: value.clone() }),
                (Ask::Cas(..), Answer::Changed) => ctx.reply(call, Response::CasOk),
                (_, Answer::Changed) => ctx.reply(call, Response::WriteOk),
                (_, Answer::Differs(value)) => {
                    ctx.reject(call, ErrorCode::PreconditionFailed, format!("the key holds {value}"));
                }
            }
        }

        self.submit_waiting(key_index, ctx);
    }

    /// Rejects the requests of the batch in flight with a timeout, and submits the next batch.
    pub(super) fn time_out_requests(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        ctx.cancel_timer(Timer::Submit(key_index as u32));
        if let Some((_, calls)) = self.keys[key_index].client_requests.in_flight.take() {
            for call in calls {
                ctx.reject(call, ErrorCode::Timeout, "no majority answered in time; it may have happened");
            }
        }
        self.submit_waiting(key_index, ctx);
    }
}

/// Timeout for a leader's answer, as a multiple of the setting `retry`.
/// It is longer because the leader may finish another proposal first.
const LEADER_TIMEOUT_IN_RETRIES: u64 = 3;

/// Returns the leader of a key.
/// The hash of the key selects the first leader, and each timeout moves on to the next node.
fn choose_leader(key: &Value, timeouts: u64, ctx: &Context<'_, CasPaxos>) -> NodeId {
    let node_count = u64::from(ctx.nodes().present_count());
    let position = (hash_of(key) % node_count + timeouts) % node_count;
    ctx.nodes().iter().nth(position as usize).unwrap_or(ctx.me())
}
