//! A grow-only set whose replicas pull from each other.
//!
//! Each node gives its adds increasing timestamps, and every replica has a prefix of each node's adds. In a
//! round, a replica sends its latest timestamps to one peer, which responds with pages of newer entries.
//! Peers that have long been silent are asked less often.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::prelude::*;
use rumormill::workload::g_set::{Event, GSet, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Time between two rounds.
const PULL_PERIOD: Span = Span::from_millis(400);

/// Maximum number of entries in a page.
const PAGE_ENTRIES: usize = 8;

/// Maximum number of entries in all pages of a response.
const RESPONSE_ENTRIES: usize = 120;

/// Time without a message after which a peer counts as failed.
const SILENCE_LIMIT: Span = Span::from_secs(100);

/// Number of rounds from one round that may ask a failed peer to the next.
const RECONNECT_ROUNDS: u64 = 3;

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A page of an earlier round takes the place of a page of the current round.
    MixesResponses,
    /// A response that is full drops its oldest entries instead of its newest.
    TrimsResponse,
    /// A failed peer is never asked again until it sends a message, so two sides can wait for each other.
    NeglectsPeers,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// An add of a client.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Entry {
    origin: NodeId,
    timestamp: Time,
    element: Value,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A request for the entries after the sender's latest one of each origin.
    Pull { round: u64, latest: BTreeMap<NodeId, Time> },
    /// A part of the response. Pages must be applied in the order of their indexes.
    Page { round: u64, response: u64, index: usize, entries: Vec<Entry> },
}

/// The entries of each origin, the oldest first.
type Logs = BTreeMap<NodeId, Vec<Entry>>;

/// A pull, with the progress of its response.
#[derive(Default)]
struct Round {
    /// A random number that tells this round from all others, also across restarts.
    id: u64,
    /// The random id of the first response that has arrived, by the round that it names.
    responses: BTreeMap<u64, u64>,
    next_index: usize,
    /// Pages that wait for one with a lower index.
    pages: BTreeMap<usize, Vec<Entry>>,
}

/// A replica of the set.
pub struct PullSet {
    logs: Logs,
    round: Round,
    round_count: u64,
    last_heard: BTreeMap<NodeId, Time>,
}

impl Node for PullSet {
    const ABOUT: &'static str = "a grow-only set whose replicas pull from each other";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = GSet;
    type Config = Config;
    type Message = Message;
    /// The next round.
    type Timer = ();
    type Durable = Logs;

    fn start(_: &Config, logs: Logs, ctx: &mut Context<'_, Self>) -> Self {
        let delay = ctx.rng().span(Span::from_millis(1), PULL_PERIOD);
        ctx.set_timer((), delay);

        let last_heard = ctx.peers().map(|peer| (peer, ctx.monotonic_now())).collect();
        PullSet { logs, round: Round::default(), round_count: 0, last_heard }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { element } => {
                let origin = ctx.me();
                let latest = self.find_latest(origin).unwrap_or(Time::ZERO);
                let timestamp = ctx.now().max(latest + Span::from_nanos(1));
                self.append_entries(vec![Entry { origin, timestamp, element }], ctx);
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => {
                let elements: BTreeSet<_> =
                    self.logs.values().flatten().map(|entry| &entry.element).collect();
                ctx.reply(call, Response::ReadOk { value: elements.into_iter().cloned().collect() });
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        self.last_heard.insert(from, ctx.monotonic_now());
        match message {
            Message::Pull { round, latest } => {
                let entries = self.collect_response(&latest, ctx.config());
                let response = ctx.rng().next_word();
                for (index, page) in entries.chunks(PAGE_ENTRIES).enumerate() {
                    ctx.send(from, Message::Page { round, response, index, entries: page.to_vec() });
                }
            }
            Message::Page { round, response, index, entries } => {
                if round != self.round.id && ctx.config().bug != Some(Bug::MixesResponses) {
                    return;
                }

                // A duplicated pull gets two responses, whose pages may have different boundaries.
                if *self.round.responses.entry(round).or_insert(response) != response {
                    return;
                }

                self.round.pages.insert(index, entries);
                let mut ready = Vec::new();
                while let Some(page) = self.round.pages.remove(&self.round.next_index) {
                    ready.extend(page);
                    self.round.next_index += 1;
                }
                self.append_entries(ready, ctx);
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.set_timer((), PULL_PERIOD);
        self.round = Round { id: ctx.rng().next_word(), ..Round::default() };
        self.round_count += 1;

        let Some(peer) = self.pick_peer(ctx) else { return };
        let latest =
            self.logs.keys().filter_map(|&origin| Some((origin, self.find_latest(origin)?))).collect();
        ctx.send(peer, Message::Pull { round: self.round.id, latest });
    }

    fn durable(&self) -> &Logs {
        &self.logs
    }
}

impl PullSet {
    fn find_latest(&self, origin: NodeId) -> Option<Time> {
        Some(self.logs.get(&origin)?.last()?.timestamp)
    }

    fn pick_peer(&self, ctx: &mut Context<'_, Self>) -> Option<NodeId> {
        let is_reconnecting =
            self.round_count.is_multiple_of(RECONNECT_ROUNDS) && ctx.config().bug != Some(Bug::NeglectsPeers);
        let now = ctx.monotonic_now();
        ctx.peers()
            .filter(|peer| is_reconnecting || now.since(self.last_heard[peer]) < SILENCE_LIMIT)
            .min_by_key(|_| ctx.rng().next_word())
    }

    /// Returns as many of the entries that a peer lacks as fit into a response, the oldest first.
    fn collect_response(&self, latest: &BTreeMap<NodeId, Time>, config: &Config) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (origin, log) in &self.logs {
            let known = log.partition_point(|entry| Some(&entry.timestamp) <= latest.get(origin));
            entries.extend_from_slice(&log[known..]);
        }
        entries.sort_by_key(|entry| entry.timestamp);

        if config.bug == Some(Bug::TrimsResponse) {
            entries.drain(..entries.len().saturating_sub(RESPONSE_ENTRIES));
        } else {
            entries.truncate(RESPONSE_ENTRIES);
        }
        entries
    }

    /// Stores the entries that are new. They must continue their logs without a gap.
    fn append_entries(&mut self, mut entries: Vec<Entry>, ctx: &mut Context<'_, Self>) {
        entries.retain(|entry| Some(entry.timestamp) > self.find_latest(entry.origin));
        if entries.is_empty() {
            return;
        }

        for entry in &entries {
            self.logs.entry(entry.origin).or_default().push(entry.clone());
        }
        ctx.sync(&self.logs);

        for entry in entries {
            ctx.emit(Event::Delivered { value: entry.element, hops: 0 });
        }
    }
}
