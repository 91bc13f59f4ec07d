//! Detection of exchanges that never end, such as a reconciliation that misses that it is done.
//!
//! An *exchange* is a message that a timer or a request has caused, with all answers to it, and their answers
//! in turn. The check for livelocks needs a million events at one instant. That takes too long if handlers
//! merge documents, and never happens if messages have a latency. This check follows causes instead, which
//! slows every message down. So only replicas have it throughout their runs, and other nodes after the end.
//!
//! | the run fails if | unless |
//! |---|---|
//! | a message and its answer recur 64 times in one exchange, or an exchange has more than 5,000 messages and another 10 for each request and link | its messages take time and do not multiply, and either the nodes keep an exchange going even without requests, as with a token, or it has not yet had 2 s without faults |
//! | more than 4 long exchanges for each link are under way at once. A long one repeats itself, or has more hops than twice the sum of 64, the nodes and the requests | |
//! | a long exchange is still under way after another 1,000,000 events | the nodes keep an exchange going even without requests |
//!
//! Only the first two rules apply during a run.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::base::hash::{IndexMap, IndexSet, hash_of};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node};
use crate::sim::host::Host;
use crate::sim::{Envelope, Programs, Sim};
use crate::workload::EventCollector;

/// Number of hops below which a message is neither counted nor compared. Most exchanges end before that.
const MIN_HOPS: u64 = 4;

/// Number of hops in a row that show what a chain of messages does: whether it goes on, or takes no time.
const CONCLUSIVE_HOPS: u64 = 64;

/// Number of times that a message and its answer must recur for an exchange to be endless.
const MAX_REPEATS: u64 = 64;

/// Number of messages that any exchange may have, and how many more for each request and link.
const BASE_MESSAGES: u64 = 5_000;
const MESSAGES_PER_REQUEST_AND_LINK: u64 = 10;

/// Maximum number of long exchanges that are under way at once, for each link.
const MAX_LONG_EXCHANGES_PER_LINK: u64 = 4;

/// Time without faults for which an exchange may spin, because it may wait for a timer.
const MAX_SPIN: Span = Span::from_secs(2);

/// Tells whether the nodes keep an exchange going without any request, as with a token. Its argument is the
/// time for which they may be watched.
pub type IdleControl = Arc<dyn Fn(Time) -> bool + Send + Sync>;

/// What shows that an exchange does not end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sign {
    /// The same messages follow each other again and again.
    Repeats,
    /// It has far more messages than its data could need.
    Size,
    /// So many long exchanges are under way, because new ones begin and old ones do not end.
    PileUp(u64),
    /// It goes on while time passes. Only an [`IdleControl`] looks for that.
    Lasts,
}

/// An exchange that has stopped its run.
#[derive(Clone, Copy, Debug)]
pub struct EndlessExchange {
    pub sign: Sign,
    pub began: Time,
    pub message_count: u64,
}

/// The messages from the start of an exchange to one of its messages, each caused by the one before.
#[derive(Clone, Copy, Default)]
struct Chain {
    exchange: u64,
    began: Time,
    hops: u64,
    /// Number of its last hops that have taken no time.
    instant_hops: u64,
    last_hash: u64,
    /// The hash of two messages in a row, the hop at which they were last seen, and how often they have
    /// recurred.
    pair_hash: u64,
    pair_hop: u64,
    repeats: u64,
}

impl Chain {
    /// Compares the last message and the one before it with an earlier pair. If that has not recurred within
    /// `max_period` hops, the new pair replaces it.
    fn count_repeats(&mut self, hash: u64, max_period: u64) {
        let pair_hash = hash_of(&(self.last_hash, hash));
        self.last_hash = hash;

        if pair_hash == self.pair_hash {
            self.repeats += 1;
            self.pair_hop = self.hops;
        } else if self.hops - self.pair_hop > max_period {
            self.repeats = 0;
            self.pair_hash = pair_hash;
            self.pair_hop = self.hops;
        }
    }

    /// Returns whether it is in a cycle, or has more hops than it takes to send each update on its own.
    fn is_long(&self, run: RunState) -> bool {
        self.repeats >= MAX_REPEATS / 4
            || self.hops > 2 * (CONCLUSIVE_HOPS + run.node_count + run.request_count)
    }
}

/// What the check needs to know about a run.
#[derive(Clone, Copy)]
struct RunState {
    now: Time,
    node_count: u64,
    request_count: u64,
    in_flight_count: u64,
    /// The time from which no fault can keep an exchange from ending.
    calm_from: Time,
}

impl RunState {
    fn max_long_exchanges(self) -> u64 {
        MAX_LONG_EXCHANGES_PER_LINK * count_links(self.node_count)
    }

    fn max_messages(self) -> u64 {
        count_needed_messages(self.node_count, self.request_count)
    }
}

fn count_links(node_count: u64) -> u64 {
    (node_count * (node_count - 1)).max(1)
}

/// Returns a number of messages that is ample for sending each request over each link on its own.
pub(super) fn count_needed_messages(node_count: u64, request_count: u64) -> u64 {
    let per_request = MESSAGES_PER_REQUEST_AND_LINK.saturating_mul(count_links(node_count));
    BASE_MESSAGES.saturating_add(per_request.saturating_mul(request_count))
}

/// Whether the nodes keep an exchange going by design.
#[derive(Clone)]
enum Design {
    Unknown(IdleControl),
    Perpetual,
    Finite,
    /// This run is the control that finds it out.
    UnderTest,
}

/// The exchanges of a run.
#[derive(Clone)]
pub(in crate::sim) struct ExchangeCheck {
    /// For each slot of `in_flight`: the last message in it that another one has caused, and the chain up to
    /// that cause. The envelope shows whether the slot still holds that message.
    causes: Vec<Option<(Envelope, Chain)>>,
    /// The chain of the message that is being handled.
    current: Option<Chain>,
    /// For each node, the messages in its inbox, and the chain of the handler that waits for a sync.
    queued: IndexMap<NodeId, VecDeque<(Envelope, Chain)>>,
    syncing: IndexMap<NodeId, Chain>,
    exchange_count: u64,
    /// The number of messages of each exchange, without those of its first hops.
    sizes: IndexMap<u64, u64>,
    design: Design,
    found: Option<EndlessExchange>,
}

impl ExchangeCheck {
    fn new(design: Design) -> Box<ExchangeCheck> {
        Box::new(ExchangeCheck {
            causes: Vec::new(),
            current: None,
            queued: IndexMap::default(),
            syncing: IndexMap::default(),
            exchange_count: 0,
            sizes: IndexMap::default(),
            design,
            found: None,
        })
    }

    pub(in crate::sim) fn record_send(&mut self, slot: u32, envelope: Envelope) {
        let slot = slot as usize;
        if self.causes.len() <= slot {
            self.causes.resize(slot + 1, None);
        }
        self.causes[slot] = self.current.map(|chain| (envelope, chain));
    }

    fn find_cause(&self, slot: u32, envelope: Envelope) -> Option<Chain> {
        let (recorded, chain) = self.causes.get(slot as usize).copied().flatten()?;
        (recorded == envelope).then_some(chain)
    }

    /// Returns the chain of a message that leaves an inbox. Earlier ones that are still listed were dropped.
    fn take_queued(&mut self, envelope: Envelope) -> Option<Chain> {
        let inbox = self.queued.get_mut(&envelope.dst)?;
        let position = inbox.iter().position(|(queued, _)| *queued == envelope)?;
        inbox.drain(..=position).next_back().map(|(_, chain)| chain)
    }

    /// Counts an arriving message, and returns its chain.
    fn extend_chain(
        &mut self,
        slot: u32,
        envelope: Envelope,
        hash: &dyn Fn() -> u64,
        run: RunState,
    ) -> Chain {
        let mut chain = self.find_cause(slot, envelope).unwrap_or_else(|| {
            self.exchange_count += 1;
            Chain { exchange: self.exchange_count, began: envelope.sent, ..Chain::default() }
        });

        chain.hops += 1;
        chain.instant_hops = if envelope.sent == run.now { chain.instant_hops + 1 } else { 0 };
        if chain.hops >= MIN_HOPS {
            // A cycle may pass each node twice, and have a few kinds of messages.
            chain.count_repeats(hash(), 2 * (run.node_count + MIN_HOPS));
            *self.sizes.entry(chain.exchange).or_insert(MIN_HOPS - 1) += 1;
        }
        chain
    }

    /// Returns what shows that the exchange of this chain is endless, without regard to other exchanges.
    fn find_sign(&mut self, chain: Chain, run: RunState) -> Option<Sign> {
        // The control only asks whether any exchange goes on while time passes.
        if matches!(self.design, Design::UnderTest) && chain.hops >= CONCLUSIVE_HOPS && chain.began < run.now
        {
            return Some(Sign::Lasts);
        }

        let sign = if chain.repeats >= MAX_REPEATS {
            Sign::Repeats
        } else if self.sizes[&chain.exchange] > run.max_messages() {
            Sign::Size
        } else {
            return None;
        };

        // No design needs messages that keep time from advancing, or that multiply.
        if chain.instant_hops >= CONCLUSIVE_HOPS || run.in_flight_count > run.max_messages() {
            return Some(sign);
        }

        // Any other exchange may wait for a timer or for the end of a fault, or may go on by design.
        let has_had_time = run.now >= chain.began.max(run.calm_from) + MAX_SPIN;
        (has_had_time && !self.is_perpetual(run.now)).then_some(sign)
    }

    fn is_perpetual(&mut self, now: Time) -> bool {
        if let Design::Unknown(control) = &self.design {
            self.design = if control(now) { Design::Perpetual } else { Design::Finite };
        }
        matches!(self.design, Design::Perpetual)
    }

    fn to_finding(&self, chain: Chain, sign: Sign) -> EndlessExchange {
        EndlessExchange { sign, began: chain.began, message_count: self.sizes[&chain.exchange] }
    }
}

fn count_exchanges(chains: &[Chain]) -> u64 {
    chains.iter().map(|chain| chain.exchange).collect::<IndexSet<_>>().len() as u64
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// From now on, stops the run like a livelock if an exchange does not end.
    pub fn check_exchanges(&mut self, control: IdleControl) {
        self.adjusts_deliveries = true;
        self.exchange_check.get_or_insert_with(|| ExchangeCheck::new(Design::Unknown(control)));
    }

    /// Returns whether a message is in flight, or may follow a sync that is under way.
    pub fn may_have_exchange(&self) -> bool {
        self.in_flight.len() > 0
            || self.env.members.iter().any(|node| self.hosts[node.index()].waits_for_sync())
    }

    /// Runs a new cluster without requests, and returns whether an exchange goes on while time passes.
    pub fn has_perpetual_exchange(mut self) -> bool {
        self.adjusts_deliveries = true;
        self.exchange_check = Some(ExchangeCheck::new(Design::UnderTest));
        self.run();
        self.endless_exchange().is_some_and(|exchange| exchange.sign == Sign::Lasts)
    }

    /// Returns the exchange that has stopped the run, if any.
    pub fn endless_exchange(&self) -> Option<EndlessExchange> {
        self.exchange_check.as_ref()?.found
    }

    /// Returns the most hops of an exchange that began by `start`, and may still prove endless.
    /// Returns `None` if all have ended, or if the few that remain go on by design.
    pub fn count_doubtful_hops(&mut self, start: Time) -> Option<u64> {
        let run = self.to_run_state();
        let chains = self.list_old_chains(start);
        let hops = chains.iter().map(|chain| chain.hops).max()?;

        let is_by_design = hops >= CONCLUSIVE_HOPS
            && count_exchanges(&chains) <= run.max_long_exchanges()
            && self.exchange_check.as_mut()?.is_perpetual(run.now);
        (!is_by_design).then_some(hops)
    }

    /// Stops the run if a long exchange that began by `start` is under way, and does not go on by design.
    pub fn stop_at_long_exchange(&mut self, start: Time) {
        let run = self.to_run_state();
        if let Some(chain) = self.list_old_chains(start).into_iter().find(|chain| chain.is_long(run))
            && self.exchange_check.as_mut().is_some_and(|check| !check.is_perpetual(run.now))
        {
            self.stop_at_exchange(chain, Sign::Size);
        }
    }

    fn stop_at_exchange(&mut self, chain: Chain, sign: Sign) {
        let Some(check) = &mut self.exchange_check else { return };
        check.found.get_or_insert(check.to_finding(chain, sign));
        // With a threshold of 0, the event loop calls `is_livelocked` at once.
        self.livelock.threshold = 0;
    }

    /// Hands the message in this slot to its receiver, and stops the run if its exchange is endless.
    #[cold]
    pub(in crate::sim) fn follow_arrival(&mut self, slot: u32) {
        let run = self.to_run_state();
        let (envelope, message) = self.in_flight.remove(slot);
        let check = self.exchange_check.as_mut().expect("only a run with the check follows its messages");
        let chain = check.extend_chain(slot, envelope, &|| hash_of(&(envelope.dst, &message)), run);

        if chain.hops >= MIN_HOPS
            && let Some(sign) = check.find_sign(chain, run).or_else(|| self.find_pile_up(chain, run))
        {
            self.stop_at_exchange(chain, sign);
        }
        self.handle_in_chain(Some(chain), envelope, message);
    }

    /// Hands a message that has waited in an inbox to its receiver.
    pub(in crate::sim) fn follow_queued(&mut self, envelope: Envelope, message: N::Message) {
        let chain = self.exchange_check.as_mut().and_then(|check| check.take_queued(envelope));
        self.handle_in_chain(chain, envelope, message);
    }

    /// Handles a message as the cause of what its receiver sends. Keeps the chain if the message has to wait,
    /// or if the handler waits for a sync before it sends.
    fn handle_in_chain(&mut self, chain: Option<Chain>, envelope: Envelope, message: N::Message) {
        let (Some(chain), Some(check)) = (chain, &mut self.exchange_check) else {
            return self.handle_arrival(envelope, message);
        };

        let receiver = envelope.dst;
        if self.hosts[receiver.index()].queues_inputs() {
            check.queued.entry(receiver).or_default().push_back((envelope, chain));
            return self.handle_arrival(envelope, message);
        }

        check.current = Some(chain);
        self.handle_arrival(envelope, message);
        if let Some(check) = &mut self.exchange_check {
            check.current = None;
            if self.hosts[receiver.index()].waits_for_sync() {
                check.syncing.insert(receiver, chain);
            }
        }
    }

    /// Calls `apply`, which applies the effects of a handler whose blocking sync has finished.
    pub(in crate::sim) fn follow_sync(&mut self, node: NodeId, apply: impl FnOnce(&mut Self)) {
        if let Some(check) = &mut self.exchange_check {
            check.current = check.syncing.swap_remove(&node);
        }
        apply(self);
        if let Some(check) = &mut self.exchange_check {
            check.current = None;
        }
    }

    /// Counts the long exchanges now and then, if this chain belongs to one.
    fn find_pile_up(&self, chain: Chain, run: RunState) -> Option<Sign> {
        if !chain.is_long(run) || !chain.hops.is_multiple_of(CONCLUSIVE_HOPS) {
            return None;
        }

        let mut chains = self.list_chains(Host::queues_inputs);
        chains.retain(|chain| chain.is_long(run));
        let count = count_exchanges(&chains);
        (count > run.max_long_exchanges()).then_some(Sign::PileUp(count))
    }

    /// Returns the chains that began by `start`, without those at a node that is paused forever.
    fn list_old_chains(&self, start: Time) -> Vec<Chain> {
        let mut chains = self.list_chains(Host::waits_for_sync);
        chains.retain(|chain| chain.began <= start);
        chains
    }

    /// Returns the chains whose next message is in flight, or that wait at a node for which `is_waiting`
    /// holds. What is listed for a node that does not wait was lost in a crash.
    fn list_chains(&self, is_waiting: fn(&Host<N>) -> bool) -> Vec<Chain> {
        let Some(check) = &self.exchange_check else { return Vec::new() };
        let mut chains = Vec::new();
        for slot in self.in_flight.occupied_slots() {
            let (envelope, _) = self.in_flight.get(slot);
            let first_hop = Chain { began: envelope.sent, ..Chain::default() };
            chains.push(check.find_cause(slot, *envelope).unwrap_or(first_hop));
        }

        for node in self.env.members.iter().filter(|node| is_waiting(&self.hosts[node.index()])) {
            chains.extend(check.queued.get(&node).into_iter().flatten().map(|(_, chain)| chain));
            chains.extend(check.syncing.get(&node));
        }
        chains
    }

    fn to_run_state(&self) -> RunState {
        RunState {
            now: self.now,
            node_count: self.env.members.present_count().into(),
            request_count: self.counters.invocations,
            in_flight_count: self.in_flight.len() as u64,
            calm_from: if self.faults.all.is_empty() { Time::ZERO } else { self.faults.storm_end },
        }
    }
}
