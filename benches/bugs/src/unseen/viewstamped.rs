//! Viewstamped Replication (Liskov and Cowling, 2012), with a disk in place of the recovery protocol.
//!
//! The view number is durable, so a replica sends its log to the next primary as soon as it joins a view
//! change. Reads go through the log, backups reject requests, and there are no checkpoints.

use std::collections::BTreeMap;

use rumormill::node::{Call, Context, ErrorCode, Invariants, Node};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::{NodeId, Value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Longest time between two messages of a primary to a backup.
const HEARTBEAT: Span = Span::from_millis(50);

/// Time without a message from the primary after which a replica moves to the next view.
const VIEW_TIMEOUT: Span = Span::from_millis(300);

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A replica that crashes during a view change restarts with the status normal.
    RestartsAsNormal,
    /// A replica that has missed the start of a view joins it with only its committed entries.
    JoinsByTruncating,
    /// A backup installs the log of a `StartView` for the view that it is already in.
    RepeatsStartView,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the comment of each variant covers its fields")]
pub enum Message {
    /// The primary's entries from the index `start` on, and the number of committed entries.
    Prepare { view: u64, start: usize, entries: Vec<Request>, commit: usize },
    /// The length of a backup's log.
    PrepareOk { view: u64, length: usize },
    /// A request to join the change to a view.
    StartViewChange { view: u64 },
    /// A replica's log for the new primary, with the last view in which its status was normal.
    DoViewChange { view: u64, normal_view: u64, log: Vec<Request> },
    /// The log of the primary, for a replica that has not yet joined its view.
    StartView { view: u64, log: Vec<Request> },
    /// A request for another `StartView`.
    GetState { view: u64 },
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    view: u64,
    /// The last view in which the status was normal. It is behind `view` during a view change.
    normal_view: u64,
    log: Vec<Request>,
}

/// A replica of the key-value store.
#[derive(Default)]
pub struct Viewstamped {
    bug: Option<Bug>,
    disk: Disk,
    /// Number of entries that are committed and executed.
    commit: usize,
    store: BTreeMap<Value, Value>,
    /// The length that each backup has last reported in this view.
    lengths: BTreeMap<NodeId, usize>,
    /// The logs that the next primary has collected, each with its last normal view.
    candidates: BTreeMap<NodeId, (u64, Vec<Request>)>,
    /// Unanswered calls, by the index of their entry.
    calls: BTreeMap<usize, Call>,
}

impl Node for Viewstamped {
    const ABOUT: &'static str = "a key-value store with Viewstamped Replication";
    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    /// The heartbeat of a primary, or the view timeout of another replica.
    type Timer = ();
    type Durable = Disk;

    fn start(config: &Config, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        if config.bug == Some(Bug::RestartsAsNormal) {
            disk.normal_view = disk.view;
        }
        let node = Viewstamped { bug: config.bug, disk, ..Viewstamped::default() };
        ctx.set_timer((), if node.is_primary(ctx) { HEARTBEAT } else { VIEW_TIMEOUT });
        node
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if !self.is_primary(ctx) {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the primary");
        }
        self.calls.insert(self.disk.log.len(), call);
        self.disk.log.push(request);
        self.send_prepares(ctx);
        self.commit_replicated(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let (Message::Prepare { view, .. }
        | Message::PrepareOk { view, .. }
        | Message::StartViewChange { view }
        | Message::DoViewChange { view, .. }
        | Message::StartView { view, .. }
        | Message::GetState { view }) = message;

        if view < self.disk.view {
            return;
        }

        if view > self.disk.view {
            self.enter_view(view, ctx);
            if matches!(message, Message::StartViewChange { .. } | Message::DoViewChange { .. }) {
                self.join_view_change(ctx);
            }
        }

        match message {
            Message::Prepare { start, entries, commit, .. } => self.append(start, entries, commit, ctx),
            Message::PrepareOk { length, .. } => {
                self.lengths.insert(from, length);
                self.commit_replicated(ctx);
            }
            Message::StartViewChange { .. } => {}
            Message::DoViewChange { normal_view, log, .. } => self.collect_log(from, normal_view, log, ctx),
            Message::StartView { log, .. } => {
                if !self.is_normal() || self.bug == Some(Bug::RepeatsStartView) {
                    self.disk.log = log;
                    self.disk.normal_view = view;
                    ctx.send(from, Message::PrepareOk { view, length: self.disk.log.len() });
                    ctx.set_timer((), VIEW_TIMEOUT);
                }
            }
            Message::GetState { .. } => {
                ctx.send(from, Message::StartView { view, log: self.disk.log.clone() });
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if self.is_primary(ctx) {
            self.send_prepares(ctx);
        } else {
            self.enter_view(self.disk.view + 1, ctx);
            self.join_view_change(ctx);
        }
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    fn invariants() -> Invariants<Self> {
        let mut stores = BTreeMap::new();
        Invariants::<Self>::new().always("equal commit numbers mean equal stores", move |view| {
            view.nodes().all(|(_, node)| {
                *stores.entry(node.commit).or_insert_with(|| node.store.clone()) == node.store
            })
        })
    }
}

impl Viewstamped {
    fn is_normal(&self) -> bool {
        self.disk.normal_view == self.disk.view
    }

    fn is_primary(&self, ctx: &Context<'_, Self>) -> bool {
        self.is_normal() && self.primary(ctx) == ctx.me()
    }

    fn primary(&self, ctx: &Context<'_, Self>) -> NodeId {
        let index = self.disk.view as usize % ctx.nodes().iter().count();
        ctx.nodes().iter().nth(index).expect("the index is below the number of nodes")
    }

    fn enter_view(&mut self, view: u64, ctx: &mut Context<'_, Self>) {
        self.disk.view = view;
        self.lengths.clear();
        self.candidates.clear();
        for call in std::mem::take(&mut self.calls).into_values() {
            ctx.reject(call, ErrorCode::Timeout, "the view has changed");
        }
        ctx.set_timer((), VIEW_TIMEOUT);
    }

    fn join_view_change(&mut self, ctx: &mut Context<'_, Self>) {
        let Disk { view, normal_view, log } = self.disk.clone();
        for peer in ctx.peers() {
            ctx.send(peer, Message::StartViewChange { view });
        }

        let primary = self.primary(ctx);
        if primary == ctx.me() {
            self.collect_log(primary, normal_view, log, ctx);
        } else {
            ctx.send(primary, Message::DoViewChange { view, normal_view, log });
        }
    }

    /// Records a log for the view change, and starts the view once a majority has sent one.
    fn collect_log(
        &mut self,
        from: NodeId,
        normal_view: u64,
        log: Vec<Request>,
        ctx: &mut Context<'_, Self>,
    ) {
        if self.is_normal() {
            return;
        }

        self.candidates.insert(from, (normal_view, log));
        if self.candidates.len() < ctx.nodes().majority() as usize {
            return;
        }

        let candidates = std::mem::take(&mut self.candidates).into_values();
        let newest = candidates.max_by_key(|(normal_view, log)| (*normal_view, log.len()));
        self.disk.log = newest.expect("a majority is not empty").1;
        self.disk.normal_view = self.disk.view;

        for peer in ctx.peers() {
            ctx.send(peer, Message::StartView { view: self.disk.view, log: self.disk.log.clone() });
        }

        ctx.set_timer((), HEARTBEAT);
    }

    fn send_prepares(&self, ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            let start = self.lengths.get(&peer).copied().unwrap_or(self.disk.log.len());
            let entries = self.disk.log.iter().skip(start).cloned().collect();
            ctx.send(peer, Message::Prepare { view: self.disk.view, start, entries, commit: self.commit });
        }
        ctx.set_timer((), HEARTBEAT);
    }

    fn append(&mut self, start: usize, entries: Vec<Request>, commit: usize, ctx: &mut Context<'_, Self>) {
        let view = self.disk.view;
        let primary = self.primary(ctx);
        ctx.set_timer((), VIEW_TIMEOUT);
        if !self.is_normal() && self.bug == Some(Bug::JoinsByTruncating) {
            self.disk.log.truncate(self.commit);
            self.disk.normal_view = view;
        }

        if !self.is_normal() {
            return ctx.send(primary, Message::GetState { view });
        }

        if let Some(overlap) = self.disk.log.len().checked_sub(start) {
            self.disk.log.extend(entries.into_iter().skip(overlap));
        }

        ctx.send(primary, Message::PrepareOk { view, length: self.disk.log.len() });
        self.commit_to(commit, ctx);
    }

    /// Commits the entries that a majority has in this view.
    fn commit_replicated(&mut self, ctx: &mut Context<'_, Self>) {
        let mut lengths: Vec<usize> = self.lengths.values().copied().chain([self.disk.log.len()]).collect();
        lengths.sort_unstable();
        if let Some(&length) = lengths.iter().nth_back(ctx.nodes().majority() as usize - 1) {
            self.commit_to(length, ctx);
        }
    }

    fn commit_to(&mut self, length: usize, ctx: &mut Context<'_, Self>) {
        while self.commit < length.min(self.disk.log.len()) {
            let result = self.execute(self.disk.log[self.commit].clone());
            if let Some(call) = self.calls.remove(&self.commit) {
                match result {
                    Ok(response) => ctx.reply(call, response),
                    Err(code) => ctx.reject(call, code, "the key is missing or has another value"),
                }
            }

            self.commit += 1;
        }
    }

    fn execute(&mut self, request: Request) -> Result<Response, ErrorCode> {
        let current = self.store.get(request.key()).cloned().ok_or(ErrorCode::KeyDoesNotExist);
        match request {
            Request::Read { .. } => Ok(Response::ReadOk { value: current? }),
            Request::Write { key, value } => {
                self.store.insert(key, value);
                Ok(Response::WriteOk)
            }
            Request::Cas { key, from, to } if current? == from => {
                self.store.insert(key, to);
                Ok(Response::CasOk)
            }
            Request::Cas { .. } => Err(ErrorCode::PreconditionFailed),
        }
    }
}
