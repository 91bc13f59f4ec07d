//! Counters stored in seq-kv: each node has one key for the sum of its own adds, and a read adds up the sums
//! of all nodes.
//!
//! seq-kv is only sequentially consistent: a client may read stale states until it writes a state that never
//! existed before. So a node updates its own sum before it reads the others, and a version number makes that
//! update a new state even if the sum stays the same.
//!
//! The update is a compare-and-swap, because an update from before a restart may still be in flight.
//! If the compare-and-swap fails, the node rereads its stored sum and tries again.
//!
//! Nodes store nothing themselves and never send messages to each other, so partitions and lost disks do no
//! harm. For this reason nodes emit no events, and the judge counts every lost acknowledged add as a failure.

use std::marker::PhantomData;
use std::mem;

use rumormill_engine::node::service::{Answer, Ask, Service};
use rumormill_engine::workload::counter::sums::clamp;
use rumormill_engine::workload::counter::{self as workload, Any, Deltas, Growing, Request, Response};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, Rejection};
use rumormill_node::value::Value;
use serde::{Deserialize, Serialize};

pub use super::unique_ids::{Message, Timer};

/// The sum of a node's own adds, across all its restarts, as stored in seq-kv.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct NodeSum {
    sum: i128,
    /// Number of updates so far. It makes every stored state unique.
    #[serde(rename = "changes")]
    version: u64,
}

/// Client requests that wait for the next update of this node's sum.
#[derive(Debug, Default, PartialEq, Eq)]
struct UpdateBatch {
    delta: i128,
    adds: Vec<Call>,
    reads: Vec<Call>,
}

/// A read in progress: the sums of all other nodes are being fetched.
#[derive(Debug, PartialEq, Eq)]
struct SumFetch {
    /// Total of the sums received so far, including this node's own.
    sum: i128,
    outstanding: usize,
    reads: Vec<Call>,
}

/// Id of the service request that updates this node's sum.
const UPDATE: u64 = 0;
/// Id of the service request that rereads this node's own sum after a failed compare-and-swap.
const READ_OWN_SUM: u64 = 1;
/// Request id of the first fetch of the other nodes' sums.
/// Each later fetch takes the next id for all of its requests.
const FIRST_FETCH: u64 = 2;

/// A node that counts in seq-kv. `D` defines which deltas it accepts.
#[derive(Debug, PartialEq, Eq)]
pub struct KvCounter<D> {
    /// This node's own sum, as last known.
    own_sum: NodeSum,
    /// The client requests that wait for the update in flight; `None` if no update is in flight.
    in_flight: Option<UpdateBatch>,
    waiting: UpdateBatch,
    /// Reads in progress, by the id of their requests to seq-kv.
    fetches: IndexMap<u64, SumFetch>,
    next_fetch_id: u64,
    deltas: PhantomData<fn() -> D>,
}

/// A node with a grow-only counter.
pub type KvGCounter = KvCounter<Growing>;

/// A node with a counter that supports increments and decrements.
pub type KvPnCounter = KvCounter<Any>;

impl<D: Deltas> Node for KvCounter<D> {
    const ABOUT: &'static str =
        "each node keeps the sum of its own adds in seq-kv; a read adds up the sums of all nodes";
    type Config = ();
    type Workload = workload::Counter<D>;
    type Message = Message;
    type Timer = Timer;
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, Self>) -> Self {
        KvCounter {
            own_sum: NodeSum::default(),
            in_flight: None,
            waiting: UpdateBatch::default(),
            fetches: IndexMap::default(),
            next_fetch_id: FIRST_FETCH,
            deltas: PhantomData,
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { delta } => {
                if let Some(reason) = D::refusal(delta) {
                    ctx.reject(call, ErrorCode::MalformedRequest, reason);
                    return;
                }
                self.waiting.delta += i128::from(delta);
                self.waiting.adds.push(call);
            }
            Request::Read => self.waiting.reads.push(call),
        }
        self.start_update(ctx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Self>) {
        match message {}
    }

    fn on_timer(&mut self, timer: Timer, _: &mut Context<'_, Self>) {
        match timer {}
    }

    /// Handles a reply of seq-kv. `id` says whether it belongs to the update of this node's sum, to the
    /// reread of that sum, or to a fetch of the other nodes' sums.
    fn on_answer(&mut self, id: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        match (id, answer) {
            (UPDATE, Ok(_)) => self.finish_update(ctx),
            // The stored sum is not the expected one. Reread it, and then repeat the update.
            (UPDATE, Err(error)) if error.code == ErrorCode::PreconditionFailed => {
                ctx.ask(Service::SeqKv, READ_OWN_SUM, Ask::Read { key: sum_key(ctx.me()) });
            }
            (UPDATE, Err(error)) => self.reject_update(&error, ctx),
            (READ_OWN_SUM, answer) => match parse_sum(answer) {
                Ok(stored) => {
                    self.own_sum = stored;
                    self.send_update(ctx);
                }
                Err(error) => self.reject_update(&error, ctx),
            },
            (fetch_id, answer) => self.add_fetched_sum(fetch_id, parse_sum(answer), ctx),
        }
    }
}

impl<D: Deltas> KvCounter<D> {
    /// Starts an update for all waiting requests, unless there are none or an update is already in flight.
    fn start_update(&mut self, ctx: &mut Context<'_, Self>) {
        let has_waiting_requests = self.waiting != UpdateBatch::default();
        if self.in_flight.is_none() && has_waiting_requests {
            self.in_flight = Some(mem::take(&mut self.waiting));
            self.send_update(ctx);
        }
    }

    /// Sends the compare-and-swap that adds the batch in flight to this node's stored sum.
    fn send_update(&mut self, ctx: &mut Context<'_, Self>) {
        let from = Value::from_serialize(&self.own_sum).expect("numbers are JSON");
        let to = Value::from_serialize(&self.updated_sum()).expect("numbers are JSON");
        ctx.ask(Service::SeqKv, UPDATE, Ask::Cas { key: sum_key(ctx.me()), from, to, create: true });
    }

    /// Returns this node's sum after the update in flight.
    fn updated_sum(&self) -> NodeSum {
        let delta = self.in_flight.as_ref().map_or(0, |batch| batch.delta);
        NodeSum {
            sum: self.own_sum.sum.saturating_add(delta),
            version: self.own_sum.version.saturating_add(1),
        }
    }

    /// Completes the update in flight: acknowledges its adds, and starts the next update.
    ///
    /// If reads waited for the update, fetches the other nodes' sums for them. After this node's write,
    /// seq-kv returns sums that are at least as new as they were at that write.
    fn finish_update(&mut self, ctx: &mut Context<'_, Self>) {
        self.own_sum = self.updated_sum();
        let UpdateBatch { adds, reads, .. } = self.in_flight.take().unwrap_or_default();
        for add in adds {
            ctx.reply(add, Response::AddOk);
        }
        if !reads.is_empty() {
            self.start_fetch(reads, ctx);
        }
        self.start_update(ctx);
    }

    /// Rejects all requests that waited for the failed update, and starts the next update.
    fn reject_update(&mut self, error: &Rejection, ctx: &mut Context<'_, Self>) {
        let UpdateBatch { adds, reads, .. } = self.in_flight.take().unwrap_or_default();
        reject_all(adds, error, ctx);
        reject_all(reads, error, ctx);
        self.start_update(ctx);
    }

    /// Requests the sums of all other nodes from seq-kv, to answer `reads`.
    fn start_fetch(&mut self, reads: Vec<Call>, ctx: &mut Context<'_, Self>) {
        let id = self.next_fetch_id;
        self.next_fetch_id += 1;
        let mut outstanding = 0;
        for peer in ctx.peers() {
            ctx.ask(Service::SeqKv, id, Ask::Read { key: sum_key(peer) });
            outstanding += 1;
        }
        self.fetches.insert(id, SumFetch { sum: self.own_sum.sum, outstanding, reads });
        self.try_finish_fetch(id, ctx);
    }

    /// Adds one node's sum to the fetch with this id.
    /// If the sum could not be read, rejects all reads that wait for the fetch.
    fn add_fetched_sum(&mut self, id: u64, stored: Result<NodeSum, Rejection>, ctx: &mut Context<'_, Self>) {
        match (stored, self.fetches.get_mut(&id)) {
            (Ok(stored), Some(fetch)) => {
                fetch.sum = fetch.sum.saturating_add(stored.sum);
                fetch.outstanding -= 1;
                self.try_finish_fetch(id, ctx);
            }
            (Err(error), Some(fetch)) => {
                reject_all(mem::take(&mut fetch.reads), &error, ctx);
                self.fetches.swap_remove(&id);
            }
            // An earlier error has already ended this fetch.
            (_, None) => {}
        }
    }

    /// Answers the clients of a read once all sums have arrived.
    fn try_finish_fetch(&mut self, id: u64, ctx: &mut Context<'_, Self>) {
        if self.fetches.get(&id).is_some_and(|fetch| fetch.outstanding == 0)
            && let Some(SumFetch { sum, reads, .. }) = self.fetches.swap_remove(&id)
        {
            for read in reads {
                ctx.reply(read, Response::ReadOk { value: clamp(sum) });
            }
        }
    }
}

/// Returns the key of a node's sum.
fn sum_key(node: NodeId) -> Value {
    Value::from(i64::from(node.0))
}

/// Parses a stored sum. A missing key means that the node has not counted anything yet.
fn parse_sum(answer: Result<Answer, Rejection>) -> Result<NodeSum, Rejection> {
    match answer {
        Ok(Answer::Value(value)) => value.read().map_err(|_| unexpected_reply(&value)),
        Ok(other) => Err(unexpected_reply(&other)),
        Err(error) if error.code == ErrorCode::KeyDoesNotExist => Ok(NodeSum::default()),
        Err(error) => Err(error),
    }
}

fn unexpected_reply(reply: &dyn std::fmt::Debug) -> Rejection {
    let text =
        format!("seq-kv answers {reply:?}, which is no share of a counter; does anybody else write there?");
    Rejection { code: ErrorCode::Abort, text }
}

/// Rejects requests with the error that the service returned.
fn reject_all<D: Deltas>(calls: Vec<Call>, error: &Rejection, ctx: &mut Context<'_, KvCounter<D>>) {
    for call in calls {
        ctx.reject(call, error.code, error.text.clone());
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::node::service::Services;
    use rumormill_node::node::{Effect, EffectOf};
    use rumormill_node::rng::{Key, Stream};
    use rumormill_node::solo::Solo;

    use super::*;

    /// A cluster whose nodes share one store. The store answers immediately.
    struct KvCluster {
        nodes: Vec<Solo<KvPnCounter>>,
        store: Services,
        rng: Stream,
        kv_requests: usize,
    }

    impl KvCluster {
        fn new(nodes: u32, seed: u64) -> KvCluster {
            let node = |me| Solo::new((), NodeId(me), nodes, seed);
            let rng = Key::new(seed, "test").stream();
            let nodes = (0..nodes).map(node).collect();
            KvCluster { nodes, store: Services::default(), rng, kv_requests: 0 }
        }

        fn answer(&mut self, node: usize, ask: &Ask) -> Result<Answer, Rejection> {
            self.kv_requests += 1;
            let answer = self.store.ask(Service::SeqKv, node as u32, ask, &mut self.rng);
            answer.expect("seq-kv answers every request")
        }

        /// Sends a request to a node and answers all its service requests.
        /// Returns the node's replies to clients.
        fn request(&mut self, node: usize, request: Request) -> Vec<Response> {
            let effects = self.nodes[node].request(request);
            self.settle(node, effects)
        }

        fn settle(&mut self, node: usize, effects: Vec<EffectOf<KvPnCounter>>) -> Vec<Response> {
            let mut effects = std::collections::VecDeque::from(effects);
            let mut replies = Vec::new();
            while let Some(effect) = effects.pop_front() {
                match effect {
                    Effect::Ask(Service::SeqKv, id, ask) => {
                        let answer = self.answer(node, &ask);
                        effects.extend(self.nodes[node].answer(id, answer));
                    }
                    Effect::Reply(_, response) => replies.push(response),
                    other => panic!("{other:?}"),
                }
            }
            replies
        }
    }

    const fn add(delta: i64) -> Request {
        Request::Add { delta }
    }

    #[test]
    fn a_read_includes_all_earlier_adds_despite_a_stale_store() {
        for seed in 0..100 {
            let mut cluster = KvCluster::new(3, seed);
            for delta in 1..=40 {
                assert_eq!(cluster.request(0, add(delta)), [Response::AddOk]);
                assert_eq!(cluster.request(1, add(-1)), [Response::AddOk]);
            }

            for node in [2, 0, 1] {
                assert_eq!(cluster.request(node, Request::Read), [Response::ReadOk { value: 820 - 40 }]);
            }

            let requests = cluster.kv_requests;
            assert_eq!(requests, 80 + 9, "an add needs one request to seq-kv, a read one for each node");
        }
    }

    #[test]
    fn requests_during_an_update_wait_for_the_next_one() {
        let mut cluster = KvCluster::new(2, 7);
        let first = cluster.nodes[0].request(add(1));
        assert_eq!(cluster.nodes[0].request(add(2)), []);
        assert_eq!(cluster.nodes[0].request(Request::Read), []);
        assert_eq!(cluster.nodes[0].request(add(3)), []);
        let replies = [Response::AddOk, Response::AddOk, Response::AddOk, Response::ReadOk { value: 6 }];
        assert_eq!(cluster.settle(0, first), replies);
        assert_eq!(cluster.kv_requests, 3);
    }

    #[test]
    fn an_update_from_before_a_restart_counts_at_most_once() {
        for comes_first in [true, false] {
            let mut cluster = KvCluster::new(2, 7);
            cluster.request(0, add(10));
            let effects = cluster.nodes[0].request(add(5));
            let [Effect::Ask(_, _, late_update)] = &effects[..] else { panic!("{effects:?}") };
            cluster.nodes[0].wipe_and_restart();
            if comes_first {
                assert_eq!(cluster.answer(0, late_update), Ok(Answer::Swapped));
            }

            assert_eq!(cluster.request(0, add(100)), [Response::AddOk]);
            if !comes_first {
                assert!(cluster.answer(0, late_update).is_err());
            }

            let value = if comes_first { 115 } else { 110 };
            assert_eq!(cluster.request(1, Request::Read), [Response::ReadOk { value }]);
        }
    }

    #[test]
    fn store_errors_are_passed_to_clients() {
        let mut node = Solo::<KvGCounter>::new((), NodeId(0), 2, 7);
        let rejection = |effects: Vec<EffectOf<KvGCounter>>| match &effects[..] {
            [Effect::Reject(_, rejection)] => rejection.clone(),
            other => panic!("{other:?}"),
        };
        let rejected = rejection(node.request(add(-1)));
        assert_eq!(rejected.text, "a g-counter cannot add -1, because it only grows; add 0 or more");
        node.request(add(1));

        let busy = Rejection { code: ErrorCode::TemporarilyUnavailable, text: "later".to_owned() };
        assert_eq!(rejection(node.answer(UPDATE, Err(busy.clone()))), busy);
        node.request(Request::Read);
        node.answer(UPDATE, Ok(Answer::Swapped));

        let text = rejection(node.answer(FIRST_FETCH, Ok(Answer::Value(Value::from(3))))).text;
        assert!(text.starts_with("seq-kv answers 3, which is no share"), "{text}");
    }

    #[test]
    fn a_sum_beyond_64_bits_is_stored_exactly_and_clamped_in_reads() {
        let mut cluster = KvCluster::new(2, 7);
        cluster.request(0, add(i64::MAX));
        cluster.request(0, add(i64::MAX));
        assert_eq!(cluster.request(1, Request::Read), [Response::ReadOk { value: i64::MAX }]);
        cluster.request(1, add(-i64::MAX));
        assert_eq!(cluster.request(0, add(-7)), [Response::AddOk]);
        assert_eq!(cluster.request(1, Request::Read), [Response::ReadOk { value: i64::MAX - 7 }]);
    }
}
