//! The interface between a protocol and its host: nodes, their inputs and their effects. Start reading here.
//!
//! A node is a state machine without I/O. Each handler gets one input and a [`Context`]. Through the
//! context it requests [`Effect`]s, and the host applies them after the handler has returned. So the same
//! node runs in the simulator, on stdin and stdout ([`stdio`]), in an event loop of your own ([`driver`]),
//! and step by step in a test ([`solo`]). This module knows none of these hosts.

use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::base::id::NodeId;
use crate::node::service::Answer;

pub mod adapters;
pub mod ambient;
pub mod client_hosts;
mod context;
pub mod data_folder;
pub mod driver;
pub mod durability;
mod effect;
mod error;
pub mod exits;
pub mod file_operation;
pub mod file_support;
#[cfg(feature = "fs")]
pub mod fs;
pub mod halting;
mod host;
pub mod hosted;
mod input;
pub mod invariants;
pub mod kernel;
pub mod library;
pub mod log;
pub mod log_files;
pub mod machine_settings;
pub mod missing_durable;
#[cfg(any(feature = "log", feature = "tracing"))]
pub mod notes;
mod owned_node;
pub mod panic_hook;
pub mod program_disks;
pub mod rare_paths;
pub mod roles;
pub mod service;
mod settings;
pub mod solo;
pub mod stdio;
mod stored_state;
pub mod streams;
pub mod tcp;
pub mod upgrade;
#[cfg(feature = "fs")]
pub mod volume;
pub mod wall_clock;
pub mod wire;

pub use ambient::{Ambient, AmbientValues};
pub use context::Context;
pub use context::Neighbours;
pub use durability::Durability;
pub use durability::SyncRequest;
pub use effect::Effect;
pub use effect::EffectOf;
pub use error::{ErrorCode, Rejection};
pub use file_support::Files;
pub use halting::halt;
pub use host::{EarlierInputs, HandlerEnv, Outbox, QueuedEffect, RngScope, Source, dispatch, start};
pub use input::Call;
pub use input::{Input, InputOf};
pub use invariants::ClusterState;
pub use invariants::Violation;
pub use invariants::{Holds, Invariants, View};
pub use log::LogLine;
pub use roles::{Role, Roles};
pub use settings::SettingsReview;

/// Data that a node exchanges with its host. It can be cloned, hashed, printed, serialized and parsed.
pub trait Data: Clone + Debug + Hash + Serialize + DeserializeOwned + 'static {}
impl<T: Clone + Debug + Hash + Serialize + DeserializeOwned + 'static> Data for T {}

/// The types that all protocols of a workload share: requests, responses and events.
pub trait Interface: 'static {
    /// A request of a client.
    type Request: Data;
    /// The response to a request.
    type Response: Data;
    /// An event that a node reports to observers of the run.
    type Event: Data;

    /// Whether it is an [`Api`], which has no clients or judge of its own.
    #[doc(hidden)]
    const IS_API: bool = false;
}

/// The requests and responses of a node that has no built-in workload:
/// `type Workload = Api<Request, Response>;`.
///
/// Both are enums that follow the rules for a [`Message`](Node::Message). The clients of a test send them.
#[derive(Debug)]
pub struct Api<Request, Response>(PhantomData<fn(Request) -> Response>);

impl<Request: Data, Response: Data> Interface for Api<Request, Response> {
    type Request = Request;
    type Response = Response;
    type Event = ();

    const IS_API: bool = true;
}

/// A member of a cluster: a state machine that handles inputs and does no I/O.
///
/// The host applies effects in the order of the calls, except that replies to clients go first.
///
/// # Rules for nodes
/// - *Total*: a handler accepts any input in any state.
///   Broken invariants are assertions, and a failed assertion fails the run.
/// - *Closed*: a handler uses only its state, its input and its context: no clock, no threads, no global
///   state. [`Node::AMBIENT`] relaxes this rule and the next one.
/// - *Ordered*: no container with a random iteration order.
/// - *Atomic*: effects are applied after the handler has returned. By then, the handler's changes to the
///   node's durable state are on disk, unless the node says when it [syncs](Context::sync).
/// - *Crash-only*: a crash drops the node, and [`Node::start`] creates a new incarnation. Messages in flight
///   survive, but timers are lost. Open calls are never answered, so their clients time out. Services may
///   still execute open requests, but the node gets no answer.
/// - *Amnesia*: a node that starts with an empty [`Node::Durable`] may have run before and lost its disk.
///   So the ids, slots and versions that it assigns must contain a nonce drawn in `start`.
///
/// If a node sets a timer that is already pending, the timer fires only at the new time.
pub trait Node: Sized + 'static {
    /// Description of the protocol in one sentence, for `rumormill list`.
    const ABOUT: &'static str = "";

    /// The workload, such as [`Broadcast`](crate::workload::broadcast::Broadcast).
    /// It defines requests, responses and events.
    type Workload: Interface;
    /// Settings of the protocol, as in the scenario file; `()` if there are none.
    ///
    /// To register the protocol, the type must also be `JsonSchema`.
    /// With `#[serde(default, deny_unknown_fields)]`, settings have defaults, and misspelt keys are errors.
    type Config: Data;
    /// A message between nodes.
    ///
    /// It is an enum whose variants have named fields, or none. It must survive a round trip through JSON:
    ///
    /// | does not work | because | instead |
    /// |---|---|---|
    /// | `#[serde(tag = "type")]` or `#[serde(untagged)]` on the enum | the message has a `type` key already | remove the attribute |
    /// | `Tell(Value)`, `Tell(Value, u32)` | a JSON object needs names | `Tell { message: Value, hops: u32 }` |
    /// | a field called `type`, `msg_id` or `in_reply_to` | every line has these keys | another name |
    /// | `#[serde(skip)]` on a field | the receiver gets the default value | remove the attribute or the field |
    /// | `f64` | floats have no `Hash` | an integer in a small unit, or `Span` for a duration |
    /// | a map whose keys are pairs, structs or `Value`s | the keys of a JSON object are strings | a list of pairs |
    /// | `#[serde(flatten)]`, `#[serde(deny_unknown_fields)]` | every line has more keys | write the fields out, and remove the attribute |
    /// | a variant that serde names `init`, `init_ok`, `topology`, `topology_ok` or `error`, as `rename_all = "snake_case"` does with `Error` | Maelstrom reserves these types | another name |
    type Message: Data;
    /// The key of a timer. At most one timer is pending for each value.
    type Timer: Copy + Eq + Hash + Debug;
    /// State that survives a crash; `()` if there is none.
    ///
    /// A real host stores it as JSON, so the keys of its maps must be strings or numbers. It must have the
    /// same hash when it is read back, so it can have no field with `#[serde(skip)]`. A simulated restart
    /// checks the same, unless the state contains an [`Opaque`](library::Opaque).
    type Durable: Data + Default;

    /// When the durable state reaches the disk. A node that calls [`Context::sync`] must set this.
    /// The default is `AtOnce`, or `OnSync` for a node with [files](Node::FILES).
    const DURABILITY: Durability =
        if Self::FILES.0.is_some() { Durability::OnSync } else { Durability::AtOnce };

    /// Whether the node has files. Set this to `Files::STRICT` to use the module `fs` in place of `std::fs`.
    /// `docs/guides/disks.md` has an example.
    const FILES: Files = Files::NONE;

    /// Where `Instant::now()`, `rand::rng()` and the order of a `HashMap` come from in a simulation.
    ///
    /// If the node or its dependencies use them, set this to `rumormill_ambient::VIRTUAL`.
    /// A node that runs for real always has the real ones.
    const AMBIENT: Ambient = Ambient::REAL;

    /// Lists the roles of the nodes. Only [`Roles`] sets this.
    #[doc(hidden)]
    const LIST_ROLES: Option<roles::layout::ListRoles<Self::Config>> = None;

    /// Finds what acts for the node's byte streams while it is paused or killed. Only async nodes set this.
    #[doc(hidden)]
    const FIND_STREAM_KERNEL: Option<streams::KernelFinder<Self>> = None;

    /// Finds the versions that the nodes of a run have. Only nodes in an upgrade set this.
    #[doc(hidden)]
    const FIND_ROLLOUT: Option<upgrade::rollout::FindRollout<Self::Config>> = None;

    /// Starts a node, for the first time or after a crash, with the state that is on its disk.
    fn start(config: &Self::Config, durable: Self::Durable, ctx: &mut Context<'_, Self>) -> Self;

    /// Handles a client's request. The node may answer the call at once, later, or never, but at most once.
    ///
    /// By default it refuses every request, which suits a [`Role`] without clients.
    fn on_request(&mut self, _request: RequestOf<Self>, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reject(call, ErrorCode::NotSupported, "this node does not implement `on_request`");
    }

    /// Handles a message from a peer.
    fn on_message(&mut self, from: NodeId, message: Self::Message, ctx: &mut Context<'_, Self>);

    /// Handles a timer that fires.
    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Context<'_, Self>);

    /// Handles a change of the node's neighbours.
    fn on_topology(&mut self, _ctx: &mut Context<'_, Self>) {}

    /// Handles a service's answer.
    /// `question` is the id that the node passed to [`Context::ask`] since its last start.
    fn on_answer(
        &mut self,
        _question: u64,
        _answer: Result<Answer, Rejection>,
        _ctx: &mut Context<'_, Self>,
    ) {
    }

    /// Returns the state that the node has written to disk.
    ///
    /// Implement either this method or [`to_durable`](Node::to_durable), unless [`Durable`](Node::Durable) is
    /// `()`. Otherwise commands and tests refuse the node if a run may need its state.
    fn durable(&self) -> &Self::Durable {
        missing_durable::default_durable::<Self>()
    }

    /// Returns a copy of the state that the node has written to disk.
    /// Implement this if a library owns the state, for example in a `RefCell`.
    fn to_durable(&self) -> Self::Durable {
        self.durable().clone()
    }

    /// Returns the state that `replay` and `view` show, such as `&self.log` or
    /// `json!({ "term": self.term })`. By default there is none.
    ///
    /// Only commands that show the state call this method, after each handler.
    /// The result is no part of the run or of its digest, so the method must have no side effects.
    fn inspect_state(&self) -> impl Serialize {}

    /// Returns what the node waits for, as clauses such as "3 writes wait for a quorum", the most telling
    /// first. By default there are none.
    ///
    /// A report quotes them if an answer or some data is still missing at the end of a run.
    fn explain_silence(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns a number below 64 for the kind of a message. By default that is its variant.
    ///
    /// A simulation checks that the first message of each kind can be sent as JSON, and only some of the
    /// others. So implement this if the type of your messages wraps an enum.
    #[inline(always)]
    fn classify_message(message: &Self::Message) -> u64 {
        wire::round_trip::number_variant(message)
    }

    /// Returns a copy that shares no state with this node, usually `Some(self.clone())`. By default, nodes
    /// cannot be copied.
    ///
    /// With copies, `rumormill why` resumes from a saved cluster instead of rerunning from the start.
    /// That is faster, with equal results.
    fn snapshot(&self) -> Option<Self> {
        None
    }

    /// Returns the invariants of the protocol.
    /// Every command and test that runs a simulated cluster checks them.
    ///
    /// ```
    /// # use rumormill_node::node::Invariants;
    /// # struct Raft { term: u64 }
    /// # impl Raft {
    /// # fn is_leader(&self) -> bool { true }
    /// fn invariants() -> Invariants<Self> {
    ///     Invariants::<Self>::new()
    ///         .always("at most one leader", |view| view.nodes().filter(|(_, node)| node.is_leader()).count() <= 1)
    ///         .monotonic_across_restarts("a term never falls", |node| node.term, |old, new| old <= new)
    ///         .eventually("a leader exists", |view| view.nodes().any(|(_, node)| node.is_leader()))
    ///         .sometimes("an election was repeated", |view| view.nodes().any(|(_, node)| node.term > 1))
    /// }
    /// # }
    /// ```
    fn invariants() -> Invariants<Self> {
        Invariants::new()
    }

    /// Reports the settings that the node cannot use as written, and those that are periods.
    /// Only built-in protocols can implement this: no public path leads to the type of the review.
    #[doc(hidden)]
    fn review_settings(_config: &Self::Config, _review: &mut SettingsReview) {}

    /// Returns whether a timer only wakes the node to check its own deadlines.
    /// Such timers are left out of traces and digests.
    #[doc(hidden)]
    fn is_tick(_: &Self::Timer) -> bool {
        false
    }

    /// Returns whether only the new version of an upgrade can read a request.
    #[doc(hidden)]
    fn is_new_request(_: &RequestOf<Self>) -> bool {
        false
    }

    /// Returns the node itself, or the one that [`Roles`] holds.
    #[doc(hidden)]
    fn as_any_role(&self) -> &dyn std::any::Any {
        self
    }
}

/// The requests that a node handles.
pub type RequestOf<N> = <<N as Node>::Workload as Interface>::Request;
/// The responses of a node.
pub type ResponseOf<N> = <<N as Node>::Workload as Interface>::Response;
/// The events that a node reports.
pub type EventOf<N> = <<N as Node>::Workload as Interface>::Event;
