//! A key-value store whose fixed primary, n0, has all data. The other nodes forward requests to it, once.

use std::collections::{BTreeMap, BTreeSet};

use Behaviour::*;
use rumormill::prelude::*;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Config, PRIMARY, to_hash};

const LEASE: Span = Span::from_millis(500);
/// Time for which a lease holds writes back. It outlasts the lease if clocks drift by up to 5 %.
const LEASE_WITH_MARGIN: Span = Span::from_millis(560);
/// Time that a message needs at most, on a network without faults.
const MAX_LATENCY: Span = Span::from_millis(50);
const FORWARD_TIMEOUT: Span = Span::from_millis(500);

/// The one way in which a store differs from the plain one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Behaviour {
    #[default]
    Plain,
    Sharded,
    BatchesForMillis(u64),
    SilentFollowers,
    RefusingFollowers,
    ReadOnlyFollowers,
    RefusesEveryTenth,
    FirstStartTakesSeconds(u64),
    RestartTakesSeconds(u64),
    /// A follower reads from a snapshot while it has a lease, and writes wait until all leases have expired.
    Leases,
    LacksCas,
    /// A follower answers with an indefinite error if the primary is late.
    ReportsTimeouts,
    NeverSyncs,

    RepliesBeforeSync,
    AppliesDuplicates,
    FollowersCacheForever,
    FollowersAcknowledgeWrites,
    /// A follower answers with a definite error if the primary is late, which may have applied the request.
    RefusesAfterTimeout,
    ServesAloneAfterTimeout,
    StuckAfterLostMessage,
    FollowersPassOnThreeAnswers,
    DropsEveryHundredth,
    RefusesAll,
    CasCrashes,
    CasNeverMatches,
    CasAlwaysMatches,
    LocksKeyAfterRestart,
    ReadOnlyAfterRestart,
    NoCasAfterRestart,
    FollowersSilentAfterRestart,
    PanicsAfterRestart,
    CorruptAfterRestart,
    LeasesOnWallClock,
    WritesDuringLeases,
    /// A lease lasts until it is revoked, and a write waits only until that message must have arrived. A
    /// follower that wakes from a pause may take a read first.
    RevokesWithoutAnswer,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Outcome {
    Done(Response),
    NoSuchKey,
    Mismatch,
}

type Entries = BTreeMap<String, Value>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum Message {
    Forward { id: u64, request: Request },
    Answer { id: u64, outcome: Outcome, lease: Option<Entries> },
    Revoke,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Flush,
    Timeout { id: u64 },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    entries: Entries,
    /// The ids of the forwarded changes, which the network may duplicate.
    applied: BTreeSet<u64>,
    start_count: u64,
}

enum Origin {
    Client(Call),
    Follower(NodeId, u64),
}

struct Forwarded {
    call: Call,
    request: Request,
    sent_at: Time,
}

#[derive(Default)]
pub struct Store {
    behaviour: Behaviour,
    disk: Disk,
    /// The keys that it had at its start.
    old_keys: Vec<String>,
    ready_at: Time,
    request_count: u64,
    answer_count: u64,
    forwarded: BTreeMap<u64, Forwarded>,
    batch: Vec<(Origin, Request)>,
    /// A follower's snapshot, and the end of its lease.
    lease: Option<(Entries, Time)>,
    revoked_at: Time,
    /// The time until which the primary must expect leases.
    leased_until: Time,
}

fn is_read(request: &Request) -> bool {
    matches!(request, Request::Read { .. })
}

fn read(entries: &Entries, key: &Value) -> Outcome {
    let value = entries.get(&*key.text()).cloned();
    value.map_or(Outcome::NoSuchKey, |value| Outcome::Done(Response::ReadOk { value }))
}

fn reply(call: Call, outcome: Outcome, ctx: &mut Context<'_, Store>) {
    match outcome {
        Outcome::Done(response) => ctx.reply(call, response),
        Outcome::NoSuchKey => ctx.reject(call, ErrorCode::KeyDoesNotExist, "no such key"),
        Outcome::Mismatch => ctx.reject(call, ErrorCode::PreconditionFailed, "another value"),
    }
}

impl Store {
    fn has_restarted(&self) -> bool {
        self.disk.start_count > 1
    }

    fn lease_clock(&self, ctx: &Context<'_, Self>) -> Time {
        if self.behaviour == LeasesOnWallClock { ctx.now() } else { ctx.monotonic_now() }
    }

    fn is_silent(&self, ctx: &Context<'_, Self>) -> bool {
        match self.behaviour {
            SilentFollowers => ctx.me() != PRIMARY,
            FollowersSilentAfterRestart => ctx.me() != PRIMARY && self.has_restarted(),
            DropsEveryHundredth => self.request_count.is_multiple_of(100),
            _ => false,
        }
    }

    fn find_error(&self, request: &Request, ctx: &Context<'_, Self>) -> Option<(ErrorCode, &'static str)> {
        let now = ctx.monotonic_now();
        let is_cas = matches!(request, Request::Cas { .. });
        let refuses = match self.behaviour {
            LacksCas if is_cas => return Some((ErrorCode::NotSupported, "only reads and writes")),
            CasCrashes if is_cas => return Some((ErrorCode::Crash, "internal error")),
            CorruptAfterRestart if !self.old_keys.is_empty() => {
                return Some((ErrorCode::Abort, "a checksum is wrong"));
            }
            RefusingFollowers => ctx.me() != PRIMARY,
            ReadOnlyFollowers => ctx.me() != PRIMARY && !is_read(request),
            RefusesEveryTenth => self.request_count.is_multiple_of(10),
            RefusesAll => true,
            StuckAfterLostMessage => self.forwarded.values().any(|it| now > it.sent_at + Span::from_secs(2)),
            LocksKeyAfterRestart => self.old_keys.first().is_some_and(|key| *key == request.key().text()),
            ReadOnlyAfterRestart => self.has_restarted() && !is_read(request),
            NoCasAfterRestart => self.has_restarted() && is_cas,
            _ => now < self.ready_at,
        };
        refuses.then_some((ErrorCode::TemporarilyUnavailable, "not now"))
    }

    fn find_owner(&self, key: &Value, ctx: &Context<'_, Self>) -> NodeId {
        let nodes = ctx.nodes().iter();
        let owner = nodes.min_by_key(|node| to_hash(&(key, node))).filter(|_| self.behaviour == Sharded);
        owner.unwrap_or(PRIMARY)
    }

    fn forward(&mut self, owner: NodeId, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let id = u64::from(ctx.me().0) << 40 | self.disk.start_count << 24 | self.request_count;
        ctx.send(owner, Message::Forward { id, request: request.clone() });

        if self.behaviour == FollowersAcknowledgeWrites && matches!(request, Request::Write { .. }) {
            return ctx.reply(call, Response::WriteOk);
        }
        if matches!(self.behaviour, ReportsTimeouts | RefusesAfterTimeout | ServesAloneAfterTimeout) {
            ctx.set_timer(Timer::Timeout { id }, FORWARD_TIMEOUT);
        }
        self.forwarded.insert(id, Forwarded { call, request, sent_at: self.lease_clock(ctx) });
    }

    /// Executes a request, or adds it to the batch if it must wait.
    fn submit(&mut self, origin: Origin, request: Request, ctx: &mut Context<'_, Self>) {
        let now = ctx.monotonic_now();
        let delay = match self.behaviour {
            _ if is_read(&request) => None,
            BatchesForMillis(millis) => Some(Span::from_millis(millis)),
            Leases | LeasesOnWallClock if now < self.leased_until => Some(self.leased_until.since(now)),
            RevokesWithoutAnswer => {
                ctx.send_to_peers(usize::MAX, None, Message::Revoke);
                Some(MAX_LATENCY)
            }
            _ => None,
        };
        let Some(delay) = delay else { return self.execute(origin, &request, ctx) };

        if self.batch.is_empty() {
            ctx.set_timer(Timer::Flush, delay);
        }
        self.batch.push((origin, request));
    }

    fn execute(&mut self, origin: Origin, request: &Request, ctx: &mut Context<'_, Self>) {
        if let Origin::Follower(_, id) = origin
            && !is_read(request)
            && self.behaviour != AppliesDuplicates
            && !self.disk.applied.insert(id)
        {
            return;
        }

        let outcome = self.apply(request);
        if !is_read(request) && !matches!(self.behaviour, NeverSyncs | RepliesBeforeSync) {
            ctx.sync(&self.disk);
        }
        match origin {
            Origin::Client(call) => reply(call, outcome, ctx),
            Origin::Follower(follower, id) => {
                let lease = if is_read(request) { self.grant_lease(ctx) } else { None };
                ctx.send(follower, Message::Answer { id, outcome, lease });
            }
        }
        if !is_read(request) && self.behaviour == RepliesBeforeSync {
            ctx.sync(&self.disk);
        }
    }

    fn apply(&mut self, request: &Request) -> Outcome {
        let key = request.key().text().into_owned();
        let (value, response) = match request {
            Request::Read { key } => return read(&self.disk.entries, key),
            Request::Write { value, .. } => (value, Response::WriteOk),
            Request::Cas { from, to, .. } => {
                let Some(current) = self.disk.entries.get(&key) else { return Outcome::NoSuchKey };
                if self.behaviour == CasNeverMatches
                    || (current != from && self.behaviour != CasAlwaysMatches)
                {
                    return Outcome::Mismatch;
                }
                (to, Response::CasOk)
            }
        };
        self.disk.entries.insert(key, value.clone());
        Outcome::Done(response)
    }

    fn grant_lease(&mut self, ctx: &Context<'_, Self>) -> Option<Entries> {
        let has_leases = matches!(
            self.behaviour,
            Leases | LeasesOnWallClock | WritesDuringLeases | RevokesWithoutAnswer | FollowersCacheForever
        );
        if !has_leases || !self.batch.is_empty() {
            return None;
        }
        self.leased_until = ctx.monotonic_now() + LEASE_WITH_MARGIN;
        Some(self.disk.entries.clone())
    }
}

impl Node for Store {
    const DURABILITY: Durability = Durability::OnSync;

    type Workload = LinKv;
    type Config = Config<Behaviour>;
    type Message = Message;
    type Timer = Timer;
    type Durable = Disk;

    fn start(&Config { behaviour }: &Self::Config, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        assert!(behaviour != PanicsAfterRestart || disk.entries.len() < 2, "the log is out of order");
        let delay_seconds = match behaviour {
            FirstStartTakesSeconds(seconds) if disk.start_count == 0 => seconds,
            RestartTakesSeconds(seconds) if disk.start_count > 0 => seconds,
            _ => 0,
        };

        disk.start_count += 1;
        ctx.sync(&disk);
        Store {
            behaviour,
            old_keys: disk.entries.keys().cloned().collect(),
            disk,
            ready_at: ctx.monotonic_now() + Span::from_secs(delay_seconds),
            leased_until: ctx.monotonic_now() + LEASE_WITH_MARGIN,
            ..Store::default()
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.request_count += 1;
        if self.is_silent(ctx) {
            return;
        }
        if let Some((code, text)) = self.find_error(&request, ctx) {
            return ctx.reject(call, code, text);
        }

        let owner = self.find_owner(request.key(), ctx);
        match &self.lease {
            Some((entries, end)) if is_read(&request) && self.lease_clock(ctx) < *end => {
                reply(call, read(entries, request.key()), ctx);
            }
            _ if owner == ctx.me() => self.submit(Origin::Client(call), request, ctx),
            _ => self.forward(owner, request, call, ctx),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Forward { id, request } => self.submit(Origin::Follower(from, id), request, ctx),
            Message::Answer { id, outcome, lease } => {
                let Some(Forwarded { call, sent_at, .. }) = self.forwarded.remove(&id) else { return };
                if let Some(entries) = lease.filter(|_| sent_at > self.revoked_at) {
                    let is_endless = matches!(self.behaviour, RevokesWithoutAnswer | FollowersCacheForever);
                    self.lease = Some((entries, if is_endless { Time::MAX } else { sent_at + LEASE }));
                }

                self.answer_count += 1;
                if self.behaviour != FollowersPassOnThreeAnswers || self.answer_count <= 3 {
                    reply(call, outcome, ctx);
                }
            }
            Message::Revoke => {
                self.lease = None;
                self.revoked_at = ctx.monotonic_now();
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        let Timer::Timeout { id } = timer else {
            for (origin, request) in std::mem::take(&mut self.batch) {
                self.execute(origin, &request, ctx);
            }
            return;
        };

        let Some(Forwarded { call, request, .. }) = self.forwarded.remove(&id) else { return };
        match self.behaviour {
            ServesAloneAfterTimeout => self.execute(Origin::Client(call), &request, ctx),
            RefusesAfterTimeout => ctx.reject(call, ErrorCode::TemporarilyUnavailable, "no primary"),
            _ => ctx.reject(call, ErrorCode::Timeout, "no primary"),
        }
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}
