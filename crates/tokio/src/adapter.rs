//! The [`Node`] that runs an async node.
//!
//! Each handler turns its input into a task or a wake-up, runs the tasks, passes on their effects, and sets
//! one timer for the next deadline. This module does not know how tokio is driven.

use std::any::Any;
use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::Deref;
use std::rc::Rc;
use std::task::Waker;

use rumormill_node::NodeId;
use rumormill_node::node::adapters::{
    DROPPED_CALL_NOTE, HostKind, SLOW_TASKS, Starting, without_starting_nodes,
};
use rumormill_node::node::file_support;
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::streams::{KernelFinder, Stack, StreamKernel, to_kernel_finder};
use rumormill_node::node::wire::round_trip::number_variant;
use rumormill_node::node::{Ambient, Call, Context, Durability, Files, Invariants, Node, Rejection, Role};
use rumormill_node::service::Answer;
use rumormill_node::time::{Span, Time};
use serde::Serialize;
use tokio::sync::oneshot;

use crate::envelope::{Content, Rpc};
use crate::host::Effect;
use crate::runtime::{MAX_LAG, Runtime, Spawner, Turn};
use crate::streams::{flush_stack, send_held};
use crate::{AsyncNode, AsyncRole, Envelope, Host, RequestOf};

/// Maximum number of unfinished syncs. Further ones are combined, so that a slow disk builds no backlog.
const MAX_SYNCS: u64 = 2;

const EARLY_NEIGHBOURS: &str = "warning: `neighbours()` has returned all peers, because the topology has arrived \
    only now. If the node keeps that list, call `wait_for_topology().await` first";

/// The [`Node`] that runs the [`AsyncNode`] `A`. It dereferences to `A`, for invariants and tests.
pub struct Async<A: AsyncNode> {
    runtime: Runtime,
    host: Host<A>,
    /// `None` only while this is dropped.
    instance: Option<Rc<Instance<A>>>,
    starting: Option<Starting<Self>>,
    /// When [`Timer::Wake`] fires, on the node's monotonic clock.
    deadline: Option<Time>,
    syncs: Syncs,
    questions: BTreeMap<u64, oneshot::Sender<Result<Answer, Rejection>>>,
    question_count: u64,
    /// Two buffers that are empty between handlers, and are reused to avoid allocations.
    effects: Vec<Effect<A>>,
    woken: Vec<Waker>,
}

/// The timers of an [`Async`] node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Timer {
    /// A timer of tokio may be due, or tasks are still ready.
    Wake,
    /// Byte streams retransmit data, and check their timeouts.
    Streams,
    /// The sync with this number has finished.
    Synced(u64),
    /// Calls on files have finished, for which tasks wait.
    Files,
}

/// What the tasks of requests and messages share.
struct Instance<A: AsyncNode> {
    host: Host<A>,
    spawner: Spawner,
    node: OnceCell<A>,
    /// The inputs that wait for the end of `start`.
    early_inputs: RefCell<Vec<Input<A>>>,
}

enum Input<A: AsyncNode> {
    Request(RequestOf<A>, Call),
    Message { from: NodeId, call_id: Option<u64>, message: A::Message },
}

impl<A: AsyncNode> Instance<A> {
    async fn start(self: Rc<Self>) {
        let node = A::start(self.host.clone()).await;
        self.node.get_or_init(|| node);
        for input in self.early_inputs.take() {
            Rc::clone(&self).handle(input);
        }
    }

    /// Spawns the task of an input, or queues the input until the node has started.
    fn handle(self: Rc<Self>, input: Input<A>) {
        if self.node.get().is_none() {
            self.early_inputs.borrow_mut().push(input);
            return;
        }

        let spawner = self.spawner.clone();
        match input {
            Input::Request(request, call) => spawner.spawn("on_request", async move {
                let result = self.started().on_request(request).await;
                self.host.push(Effect::Respond(call, result));
            }),
            Input::Message { from, call_id, message } => spawner.spawn("on_message", async move {
                if let Some(reply) = self.started().on_message(from, message).await
                    && let Some(id) = call_id
                {
                    self.host.push(Effect::Send(from, Envelope::new(Rpc::Reply(id), reply)));
                }
            }),
        }
    }

    #[track_caller]
    fn started(&self) -> &A {
        self.node.get().expect("the node's `start` has not returned; wait until `started()` is `Some`")
    }
}

/// The tasks that wait for the disk.
#[derive(Default)]
struct Syncs {
    /// Each has the number of its sync. They are in ascending order.
    waiters: VecDeque<(u64, oneshot::Sender<()>)>,
    begun_count: u64,
    finished_count: u64,
}

impl Syncs {
    fn add_waiter(&mut self, waiter: oneshot::Sender<()>) {
        self.waiters.push_back((self.begun_count + 1, waiter));
    }

    /// Returns the number of a sync that must begin now.
    fn begin_next(&mut self) -> Option<u64> {
        let &(number, _) = self.waiters.back()?;
        if number == self.begun_count || self.begun_count - self.finished_count >= MAX_SYNCS {
            return None;
        }
        self.begun_count = number;
        Some(number)
    }

    /// Removes and returns the waiters of all syncs up to this one.
    fn finish(&mut self, number: u64) -> Vec<oneshot::Sender<()>> {
        self.finished_count = self.finished_count.max(number);
        let count = self.waiters.partition_point(|(awaited, _)| *awaited <= number);
        self.waiters.drain(..count).map(|(_, waiter)| waiter).collect()
    }
}

impl<A: AsyncNode> Async<A> {
    /// Returns the node, or `None` until its [`start`](AsyncNode::start) has returned.
    pub fn started(&self) -> Option<&A> {
        self.instance().node.get()
    }

    /// Returns the node's host, through which an invariant can read its disk.
    pub fn host(&self) -> &Host<A> {
        &self.host
    }

    fn instance(&self) -> &Rc<Instance<A>> {
        self.instance.as_ref().expect("the node has not been dropped")
    }

    fn handle(&mut self, input: Input<A>, ctx: &mut Context<'_, Self>) {
        let instance = Rc::clone(self.instance());
        self.run(ctx, || instance.handle(input));
    }

    /// Calls `deliver` inside the runtime, runs the tasks, and passes on their effects.
    fn run(&mut self, ctx: &mut Context<'_, Self>, deliver: impl FnOnce()) {
        let now = ctx.monotonic_now();
        self.host.begin_handler(ctx);
        if let Some(streams) = self.host.used_streams() {
            streams.begin_handler(ctx);
        }

        let turn = Turn {
            now,
            host_time: ctx.host_time(),
            seed: ctx.rng().next_word(),
            max_lag: MAX_LAG,
            may_lag: &mut |_| ctx.rare_path(SLOW_TASKS),
        };
        let delay = self.runtime.run(turn, || {
            if const { has_files::<Self>() } {
                file_support::wake_tasks();
            }
            deliver();
        });

        if self.started().is_some() {
            self.starting = None;
        }

        if const { has_files::<Self>() } {
            // Deadlines do not wait for the disk, and the stack holds back the bytes that follow a call on a
            // file.
            file_support::order::offer_sync_timer(ctx, Timer::Files);
            file_support::order::pin_calls(ctx, Some(0));
            self.set_deadline(delay, ctx);
            if let Some(streams) = self.host.used_streams() {
                streams.flush(ctx);
            }
        }
        self.pass_effects(ctx);
        self.set_deadline(delay, ctx);
    }

    /// Sets or cancels [`Timer::Wake`], unless it has this delay already.
    fn set_deadline(&mut self, delay: Option<Span>, ctx: &mut Context<'_, Self>) {
        let deadline = delay.map(|delay| ctx.monotonic_now() + delay);
        if deadline != self.deadline {
            self.deadline = deadline;
            match delay {
                Some(delay) => ctx.set_timer(Timer::Wake, delay),
                None => ctx.cancel_timer(Timer::Wake),
            }
        }
    }

    /// Gives the streams an input, and runs the tasks that it wakes. Most acknowledgements wake none, and
    /// skip the runtime.
    fn run_streams(&mut self, ctx: &mut Context<'_, Self>, input: impl FnOnce(&mut Stack, Time)) {
        let mut stack = self.host.streams().stack.lock();
        input(&mut stack, ctx.monotonic_now());
        if stack.woken.is_empty() {
            flush_stack(&mut stack, ctx);
            if const { has_files::<Self>() } {
                send_held(&mut stack.take_held_segments().into(), usize::MAX, ctx);
            }
            return;
        }

        let mut woken = std::mem::replace(&mut stack.woken, std::mem::take(&mut self.woken));
        drop(stack);
        self.run(ctx, || woken.drain(..).for_each(Waker::wake));
        self.woken = woken;
    }

    fn pass_effects(&mut self, ctx: &mut Context<'_, Self>) {
        let streams = if const { has_files::<Self>() } { self.host.used_streams() } else { None };
        let mut held = streams.map_or_default(|it| it.stack.lock().take_held_segments()).into();

        self.host.end_handler(&mut self.effects);
        for effect in self.effects.drain(..) {
            match effect {
                Effect::Send(to, envelope) => ctx.send(to, envelope),
                Effect::Respond(call, Ok(response)) => ctx.reply(call, response),
                Effect::Respond(call, Err(error)) => ctx.reject(call, error.code, error.text),
                Effect::Emit(event) => ctx.emit(event),
                Effect::AfterFileCalls(count) => {
                    send_held(&mut held, count, ctx);
                    file_support::order::pin_calls(ctx, Some(count));
                }
                Effect::Sync(waiter) => self.syncs.add_waiter(waiter),
                Effect::Ask(service, ask, waiter) => {
                    self.question_count += 1;
                    self.questions.insert(self.question_count, waiter);
                    ctx.ask(service, self.question_count, *ask);
                }
            }
        }

        if const { has_files::<Self>() } {
            send_held(&mut held, usize::MAX, ctx);
            file_support::order::pin_calls(ctx, None);
            if file_support::has_disk_waiters() {
                ctx.set_timer(Timer::Files, Span::ZERO);
            }
        } else if let Some(streams) = self.host.used_streams() {
            streams.flush(ctx);
        }
        if let Some(number) = self.syncs.begin_next() {
            self.host.disk(|disk| ctx.start_sync(disk, Timer::Synced(number)));
        }
    }
}

impl<A: AsyncNode> Node for Async<A> {
    const ABOUT: &'static str = A::ABOUT;
    const DURABILITY: Durability = A::DURABILITY;
    const FILES: Files = A::FILES;
    const AMBIENT: Ambient = A::AMBIENT;
    const FIND_STREAM_KERNEL: Option<KernelFinder<Self>> = Some(to_kernel_finder::<Self>(
        |node| Some(StreamKernel { stack: node.host.streams().stack.clone(), timer: Timer::Streams }),
        Envelope::as_segment,
        Envelope::of_segment,
    ));

    type Workload = A::Workload;
    type Config = A::Config;
    type Message = Envelope<A::Message>;
    type Timer = Timer;
    type Durable = A::Durable;

    fn start(_: &A::Config, disk: A::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let runtime =
            Runtime::new(HostKind::of(ctx), ctx.monotonic_now(), ctx.rng().next_word(), A::ALLOWED_PANICS);
        let spawner = runtime.spawner();
        let host = Host::new(disk.clone(), runtime.host_waker(), ctx);
        let instance = Rc::new(Instance {
            host: host.clone(),
            spawner: spawner.clone(),
            node: OnceCell::new(),
            early_inputs: RefCell::default(),
        });

        let mut node = Async {
            runtime,
            host,
            instance: Some(Rc::clone(&instance)),
            starting: Some(Starting(disk)),
            deadline: None,
            syncs: Syncs::default(),
            questions: BTreeMap::new(),
            question_count: 0,
            effects: Vec::new(),
            woken: Vec::new(),
        };
        node.run(ctx, || spawner.spawn("start", instance.start()));
        node
    }

    fn on_request(&mut self, request: RequestOf<A>, call: Call, ctx: &mut Context<'_, Self>) {
        self.host.end_wait_for_topology();
        self.handle(Input::Request(request, call), ctx);
    }

    fn on_message(&mut self, from: NodeId, Envelope(content): Self::Message, ctx: &mut Context<'_, Self>) {
        match content {
            Content::Message(Rpc::Send, message) => {
                self.handle(Input::Message { from, call_id: None, message }, ctx);
            }
            Content::Message(Rpc::Call(id), message) => {
                self.handle(Input::Message { from, call_id: Some(id), message }, ctx);
            }
            Content::Message(Rpc::Reply(id), message) => {
                let waker = self.host.state().calls.add_reply(id, from, message);
                if let Some(waker) = waker {
                    self.run(ctx, || waker.wake());
                } else if self.host.state().calls.take_abandoned(id, from) {
                    ctx.note(DROPPED_CALL_NOTE);
                }
            }
            Content::Stream(segment) => {
                self.host.streams().stack.note_dead_stream(from, &segment, ctx);
                self.run_streams(ctx, |stack, now| stack.receive(from, *segment, now));
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        let mut synced = Vec::new();
        match timer {
            Timer::Wake => self.deadline = None,
            Timer::Streams => {
                self.run_streams(ctx, Stack::handle_timer);
                return;
            }
            Timer::Files => {}
            Timer::Synced(number) => synced = self.syncs.finish(number),
        }

        self.run(ctx, || {
            for waiter in synced {
                _ = waiter.send(());
            }
        });
    }

    fn on_topology(&mut self, ctx: &mut Context<'_, Self>) {
        self.host.set_neighbours(ctx.neighbours());
        if self.host.has_read_wrong_neighbours() {
            ctx.note(EARLY_NEIGHBOURS);
        }
        if self.host.end_wait_for_topology() {
            self.run(ctx, || {});
        }
    }

    fn on_answer(&mut self, question: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        if let Some(waiter) = self.questions.remove(&question) {
            self.run(ctx, || _ = waiter.send(answer));
        }
    }

    fn to_durable(&self) -> A::Durable {
        self.host.disk(|disk| disk.clone())
    }

    fn inspect_state(&self) -> impl Serialize {
        let _clock = self.runtime.enter();
        self.started().map(A::inspect_state)
    }

    fn explain_silence(&self) -> Vec<String> {
        self.runtime.describe_tasks()
    }

    /// The parts of streams get the last number, which only the largest enums share.
    fn classify_message(envelope: &Self::Message) -> u64 {
        envelope.message().map_or(63, number_variant)
    }

    fn invariants() -> Invariants<Self> {
        without_starting_nodes(A::invariants())
    }

    /// The end of a sync has its own event. Without a timer after it, the steps that follow belong to the
    /// request that has begun the sync.
    fn is_tick(timer: &Timer) -> bool {
        matches!(timer, Timer::Synced(_) | Timer::Files)
    }

    fn as_any_role(&self) -> &dyn Any {
        match &self.starting {
            Some(starting) => starting,
            None => self,
        }
    }
}

impl<A: AsyncRole> Role for Async<A> {
    const NAME: &'static str = A::NAME;
    const HAS_CLIENTS: bool = A::HAS_CLIENTS;

    fn count(config: &A::Config) -> u32 {
        A::count(config)
    }
}

impl<A: AsyncNode> Deref for Async<A> {
    type Target = A;

    /// # Panics
    /// If the node has not [started](Async::started). Its invariants never see such a node.
    #[track_caller]
    fn deref(&self) -> &A {
        self.instance().started()
    }
}

impl<A: AsyncNode + fmt::Debug> fmt::Debug for Async<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Async").field(&self.started()).finish()
    }
}

impl<A: AsyncNode> Drop for Async<A> {
    fn drop(&mut self) {
        self.runtime.shut_down(self.instance.take());
    }
}
