//! A host for a single node, for tests and examples: the test passes in each input and gets the effects back.
//! There is no network and no other node.
//!
//! Time advances only with [`elapse`](Solo::elapse). Timers behave as under any other host.
//! Syncs take no time, and a crash loses all unsynced writes.

use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::{DomainKeys, OccurrenceCounter};
use crate::base::time::{Span, Time};
use crate::base::topology::Adjacency;
use crate::base::value::ValueSizes;
use crate::node::durability::read_back;
use crate::node::file_support::FileDisk;
use crate::node::log::{LogLine, LogQueue};
use crate::node::owned_node::OwnedNode;
use crate::node::program_disks::DataLoss;
use crate::node::roles::layout::show_role_names;
use crate::node::service::{Answer, Service};
use crate::node::streams::find_kernel;
use crate::node::{
    self, Call, EarlierInputs, Effect, EffectOf, HandlerEnv, Input, InputOf, Node, Outbox, Rejection,
    RequestOf, RngScope, Source,
};

/// A node that a test drives step by step.
#[derive(Debug)]
pub struct Solo<N: Node> {
    node: OwnedNode<N>,
    config: N::Config,
    host: SoloHost,
    timers: Vec<(Time, N::Timer)>,
    inputs: OccurrenceCounter,
    next_call: u64,
    start_effects: Vec<EffectOf<N>>,
    /// Open requests to services: the number that the node gave to each request, and the service.
    open_requests: Vec<(u64, Service)>,
    /// The durable state as of the node's last sync.
    synced: N::Durable,
    files: Option<FileDisk>,
    log: LogQueue,
}

/// The state that a node can read through its [`Context`](crate::node::Context).
#[derive(Debug)]
struct SoloHost {
    me: NodeId,
    members: Members,
    adjacency: Adjacency,
    keys: DomainKeys,
    incarnation: u32,
    now: Time,
}

impl SoloHost {
    /// Returns the environment of a handler call.
    /// `earlier` counts the previous inputs from the same source at the same instant.
    fn env(&self, source: Source, earlier: u64) -> HandlerEnv<'_> {
        let SoloHost { me, members, adjacency, keys, incarnation, now } = self;
        let earlier = EarlierInputs::Known(earlier);
        let rng = RngScope { run: keys, incarnation: *incarnation, source, earlier };
        let me = *me;
        let now = *now;
        let value_sizes = &ValueSizes::NONE;
        HandlerEnv { me, host_time: now, now, members, adjacency, value_sizes, rng }
    }
}

impl<N: Node> Solo<N> {
    /// Starts node `me` of a cluster of `nodes` nodes, with an empty disk.
    pub fn new(config: N::Config, me: NodeId, nodes: u32, seed: u64) -> Solo<N> {
        let host = SoloHost {
            me,
            members: Members::all(nodes),
            adjacency: Adjacency::default(),
            keys: DomainKeys::new(seed, None, "node"),
            incarnation: 0,
            now: Time::ZERO,
        };

        let log = LogQueue::default();
        let mut outbox = Outbox::with_log(&log);
        let _names = show_role_names::<N>(&config, nodes);
        let files = FileDisk::of_node::<N>(&config, me, seed);
        let _files = files.as_ref().map(FileDisk::enter);
        let node = node::start(&config, N::Durable::default(), host.env(Source::Start, 0), &mut outbox);
        let mut solo = Solo {
            node: OwnedNode::new(node),
            config,
            host,
            timers: Vec::new(),
            inputs: OccurrenceCounter::default(),
            next_call: 0,
            start_effects: Vec::new(),
            open_requests: Vec::new(),
            synced: N::Durable::default(),
            files,
            log,
        };

        solo.start_effects = solo.take_effects(outbox);
        solo
    }

    /// Returns the effects that the node requested when it last started.
    pub fn started(&self) -> &[EffectOf<N>] {
        &self.start_effects
    }

    /// Returns the node.
    pub fn node(&self) -> &N {
        &self.node
    }

    /// Returns a copy of the node's files: `solo.files().run(|| fs::read("log"))`.
    ///
    /// # Panics
    /// If the node has not set [`Node::FILES`].
    #[cfg(feature = "fs")]
    #[track_caller]
    pub fn files(&self) -> node::fs::Root {
        self.files.as_ref().expect("the node has no files, because it does not set `FILES`").copy_files()
    }

    /// Returns the last 10,000 [notes](crate::node::Context::note) of the node, the oldest first.
    pub fn notes(&self) -> Vec<LogLine> {
        self.log.to_lines()
    }

    /// Returns the current time.
    pub fn now(&self) -> Time {
        self.host.now
    }

    /// Passes a client's request to the node. Calls are numbered from 0.
    pub fn request(&mut self, request: RequestOf<N>) -> Vec<EffectOf<N>> {
        let call = Call::new(self.next_call);
        self.next_call += 1;
        self.dispatch_input(Input::Request(request, call), Source::Client(ClientId(0)))
    }

    /// Passes a peer's message to the node.
    pub fn message(&mut self, from: NodeId, message: N::Message) -> Vec<EffectOf<N>> {
        self.dispatch_input(Input::Message(from, message), Source::Peer(from))
    }

    /// Sets the node's neighbours.
    pub fn topology(&mut self, neighbours: &[NodeId]) -> Vec<EffectOf<N>> {
        self.host.adjacency = Adjacency::for_node(self.host.me, neighbours.to_vec());
        self.dispatch_input(Input::Topology, Source::Topology)
    }

    /// Passes a service's answer to the node. `request_id` is the number that the node gave to the request.
    ///
    /// # Panics
    /// If this incarnation of the node has no open request with this number.
    #[track_caller]
    pub fn answer(&mut self, request_id: u64, answer: Result<Answer, Rejection>) -> Vec<EffectOf<N>> {
        let open = &self.open_requests;
        let Some(index) = open.iter().position(|(id, _)| *id == request_id) else {
            panic!("the node has no open request {request_id} to a service, but these: {open:?}")
        };

        let (_, service) = self.open_requests.remove(index);
        self.dispatch_input(Input::Answer(request_id, Box::new(answer)), Source::Service(service))
    }

    /// Advances the time and fires the timers that are due, the earliest first.
    /// Returns each timer with the effects of its handler.
    pub fn elapse(&mut self, span: Span) -> Vec<(N::Timer, Vec<EffectOf<N>>)> {
        let until = self.host.now + span;
        let mut fired = Vec::new();
        while let Some((due, timer)) = self.take_due_timer(until) {
            self.host.now = due;
            let effects = self.dispatch_input(Input::Timer(timer), Source::timer(&timer));
            fired.push((timer, effects));
        }
        self.host.now = until;
        fired
    }

    /// Crashes and restarts the node, which keeps its durable state.
    /// Returns the effects that the node requests when it starts.
    pub fn crash_and_restart(&mut self) -> &[EffectOf<N>] {
        let disk = if N::DURABILITY.needs_sync() { self.synced.clone() } else { self.node.to_durable() };
        self.restart(disk, DataLoss::AllUnsynced)
    }

    /// Kills and restarts the node. It keeps its unsynced writes, but a later crash can still lose those to
    /// its files. Returns the effects that the node requests when it starts.
    pub fn kill_and_restart(&mut self) -> &[EffectOf<N>] {
        self.synced = self.node.to_durable();
        self.restart(self.synced.clone(), DataLoss::Nothing)
    }

    /// Crashes and restarts the node with an empty disk.
    /// Returns the effects that the node requests when it starts.
    pub fn wipe_and_restart(&mut self) -> &[EffectOf<N>] {
        self.synced = N::Durable::default();
        self.restart(N::Durable::default(), DataLoss::WholeDisk)
    }

    /// Starts a new incarnation from `disk`, without the timers and service requests of the old one.
    /// Returns the effects of the start.
    fn restart(&mut self, disk: N::Durable, loss: DataLoss) -> &[EffectOf<N>] {
        self.host.incarnation += 1;
        self.timers.clear();
        self.open_requests.clear();
        if let Some(files) = &mut self.files {
            files.restart(loss);
        }

        let mut outbox = Outbox::with_log(&self.log);
        let _names = show_role_names::<N>(&self.config, self.host.members.id_count());
        let env = self.host.env(Source::Start, 0);
        let _files = self.files.as_ref().map(FileDisk::enter);
        self.node = OwnedNode::new(node::start(&self.config, read_back(disk), env, &mut outbox));
        self.start_effects = self.take_effects(outbox);
        &self.start_effects
    }

    /// Removes and returns the earliest timer, if it is due by `until`.
    fn take_due_timer(&mut self, until: Time) -> Option<(Time, N::Timer)> {
        let (index, (due, _)) = self.timers.iter().enumerate().min_by_key(|(_, (due, _))| *due)?;
        if *due <= until { Some(self.timers.remove(index)) } else { None }
    }

    /// Runs the handler for an input at the current time, and returns its effects.
    fn dispatch_input(&mut self, input: InputOf<N>, source: Source) -> Vec<EffectOf<N>> {
        let SoloHost { me, now, .. } = self.host;
        let earlier = self.inputs.count_and_record(now, (u64::from(me.0), source.to_seed_word()));
        let mut outbox = Outbox::with_log(&self.log);
        let _names = show_role_names::<N>(&self.config, self.host.members.id_count());
        let env = self.host.env(source, earlier);
        let _files = self.node.enter_files();
        node::dispatch(&mut *self.node, &self.config, input, env, &mut outbox);
        self.take_effects(outbox)
    }

    /// Returns the effects of a handler, after applying its syncs, timers and service requests to this host.
    fn take_effects(&mut self, outbox: Outbox<N>) -> Vec<EffectOf<N>> {
        if let Some(sync) = outbox.syncs.last() {
            self.synced = sync.state.clone();
        }

        let file_timer = outbox.files.timer;
        let mut effects = outbox.effects();
        if self.files.as_mut().is_some_and(FileDisk::finish_calls) {
            effects.extend(file_timer.map(|timer| Effect::SetTimer(timer, Span::ZERO)));
        }
        if let Some(kernel) = find_kernel(&*self.node)
            && kernel.stack.lock().release_writes(usize::MAX)
        {
            effects.push(Effect::SetTimer(kernel.timer, Span::ZERO));
        }

        for effect in &effects {
            match effect {
                Effect::SetTimer(timer, delay) => {
                    self.timers.retain(|(_, other)| other != timer);
                    self.timers.push((self.host.now + *delay, *timer));
                }
                Effect::CancelTimer(timer) => self.timers.retain(|(_, other)| other != timer),
                Effect::Ask(service, request_id, _) => self.open_requests.push((*request_id, *service)),
                Effect::Send(..) | Effect::Reply(..) | Effect::Reject(..) | Effect::Emit(_) => {}
            }
        }
        effects
    }
}
