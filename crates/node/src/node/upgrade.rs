//! Two versions of a node in one cluster. The version of a node follows from the number of its restarts, so
//! the search and the shrinker see an upgrade as a crash, and need no fault of their own for it.

use std::any::{Any, TypeId};
use std::fmt;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::hosted::{Embedding, Hosted, Surroundings};
use super::invariants::projection::Projection;
use super::roles::Either::{self, First, Rest};
use super::service::Answer;
use super::stored_state::{read_state, write_state};
use super::wire::marks::MarkedBody;
use super::wire::{DecodeError, decode, encoded, type_of};
use super::{
    Ambient, Call, Context, Data, Durability, Effect, ErrorCode, Files, Invariants, Node, Rejection,
    RequestOf, View,
};
use crate::base::id::{Members, NodeId};

/// The name of the `sometimes` condition without which a test of an upgrade proves nothing.
pub const RUNS_NEW_VERSION: &str = "a node runs the new version";

/// The mark of a message of the old version.
const OLD_MARK: &str = "@old";

/// The version that a node or a host runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    Old,
    New,
}

/// How the version changes at restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rollout {
    /// The first restart is an upgrade.
    #[default]
    Once,
    /// Each restart changes the version.
    WithRollbacks,
}

impl Rollout {
    /// Returns the version after so many restarts.
    pub fn find_version(self, restart_count: u32) -> Version {
        let is_old = match self {
            Rollout::Once => restart_count == 0,
            Rollout::WithRollbacks => restart_count.is_multiple_of(2),
        };
        if is_old { Version::Old } else { Version::New }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Version::Old => "the old version",
            Version::New => "the new version",
        })
    }
}

/// The settings of an [`Upgrade`]: those of both versions, and whether nodes are rolled back.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Versions<Old, New> {
    old: Old,
    new: New,
    #[serde(default)]
    rollout: Rollout,
}

impl<Old, New> Versions<Old, New> {
    /// Returns the settings for an upgrade without rollbacks.
    pub fn new(old: Old, new: New) -> Self {
        Versions { old, new, rollout: Rollout::Once }
    }

    /// Lets each restart of a node change its version, so that the old one also starts from the stored state
    /// of the new one.
    #[must_use]
    pub fn with_rollbacks(self) -> Self {
        Versions { rollout: Rollout::WithRollbacks, ..self }
    }
}

/// A node in a rolling upgrade. It begins as an `Old`, and restarts as a `New`. Its settings are
/// [`Versions`].
///
/// Messages, responses and the durable state pass from one version to the other as JSON. One that cannot be
/// read fails the run. So does a stored field that a version lacks, because a served node refuses to start
/// from it. Clients send the requests of `New`. If `Old` cannot read one, it rejects it with `NotSupported`.
///
/// The `monotonic` and `agreed` invariants of a version always apply to its nodes. Its other conditions may
/// be about all nodes, so they are checked only while the whole cluster has that version.
///
/// Neither version can be [`Roles`](super::Roles) or an async node. [`Durability::FilesOnSync`] counts as
/// `OnSync`.
pub struct Upgrade<Old: Node, New: Node>(Either<Hosted<Old>, Hosted<New>>);

/// A durable state in the form of the version that has stored it.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stored<Old, New> {
    #[default]
    Nothing,
    Old(Old),
    New(New),
}

/// A message in the form of the version that has sent it. It is printed, hashed and serialized as its
/// content.
#[derive(Clone)]
pub struct Sent<Old, New>(Either<Old, New>);

impl<Old: fmt::Debug, New: fmt::Debug> fmt::Debug for Sent<Old, New> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<Old: Hash, New: Hash> Hash for Sent<Old, New> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        match &self.0 {
            First(old) => old.hash(hasher),
            Rest(new) => new.hash(hasher),
        }
    }
}

impl<Old: Data, New: Data> Serialize for Sent<Old, New> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            First(old) => serializer.serialize_newtype_struct(OLD_MARK, old),
            Rest(new) => new.serialize(serializer),
        }
    }
}

impl<'de, Old: Data, New: Data> Deserialize<'de> for Sent<Old, New> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let body = MarkedBody::read(deserializer)?;
        let message =
            if body.has_mark(OLD_MARK) { body.decode().map(First) } else { body.decode().map(Rest) };
        message.map(Sent)
    }
}

/// Returns a value as a `T` if that is its type, and otherwise what `convert` makes of it.
fn cast_or<S: 'static, T: 'static, E>(value: S, convert: impl FnOnce(&S) -> Result<T, E>) -> Result<T, E> {
    // `Any` only lends a value, so it is moved out of an `Option`.
    let mut slot = Some(value);
    match (&mut slot as &mut dyn Any).downcast_mut::<Option<T>>().and_then(Option::take) {
        Some(same) => Ok(same),
        None => convert(&slot.expect("a value of another type stays in its slot")),
    }
}

/// Returns a payload as a version reads it from the wire. The error is a sentence.
fn transmit<T: Data>(payload: impl Data, reader: Version) -> Result<T, String> {
    cast_or(payload, |payload| {
        let body = encoded(payload).map_err(|error| DecodeError::Malformed(error.to_string()));
        let result = body.and_then(|body| decode(type_of(payload).unwrap_or_default(), &body));
        result.map_err(|error| format!("{reader} cannot read `{payload:?}`: {error}"))
    })
}

/// Does the same for a payload that must be readable.
fn receive<T: Data>(payload: impl Data, reader: Version) -> T {
    transmit(payload, reader).unwrap_or_else(|text| panic!("{text}"))
}

fn convert_through_json<T: Data>(event: &impl Data) -> serde_json::Result<T> {
    serde_json::from_str(&serde_json::to_string(event)?)
}

/// Returns the durable state with which a version starts.
fn restore<D: Data + Default>(stored: Stored<impl Data, impl Data>, reader: Version) -> D {
    fn convert<S: Data, D: Data + Default>(state: S, reader: Version) -> D {
        cast_or(state, |state| read_state(&write_state(state)?.json))
            .unwrap_or_else(|error| panic!("{reader} cannot read the stored state of the other one: {error}"))
    }

    match stored {
        Stored::Nothing => D::default(),
        Stored::Old(state) => convert(state, reader),
        Stored::New(state) => convert(state, reader),
    }
}

impl<Old: Node, New: Node> Upgrade<Old, New> {
    const OLD: Embedding<Old, Self> = Embedding {
        message: |message| Sent(First(message)),
        timer: First,
        durable: Stored::Old,
        reply: |call, response| Effect::Reply(call, receive(response, Version::New)),
        reject: Effect::Reject,
        event: |event| cast_or(event, convert_through_json).ok(),
    };
    const NEW: Embedding<New, Self> = Embedding {
        message: |message| Sent(Rest(message)),
        timer: Rest,
        durable: Stored::New,
        reply: Effect::Reply,
        reject: Effect::Reject,
        event: Some,
    };

    /// Returns what one of two functions makes of the node, depending on its version.
    pub fn either<T>(&self, old: impl FnOnce(&Old) -> T, new: impl FnOnce(&New) -> T) -> T {
        match &self.0 {
            First(hosted) => old(&hosted.node),
            Rest(hosted) => new(&hosted.node),
        }
    }

    /// Returns the node if it has the type `R`, which both versions may have.
    fn as_node<R: Node>(&self) -> Option<&R> {
        match &self.0 {
            First(old) => (&old.node as &dyn Any).downcast_ref(),
            Rest(new) => (&new.node as &dyn Any).downcast_ref(),
        }
    }

    /// Returns a durable state if an `R` has stored it. Two versions may share the type of that state.
    fn as_disk<R: Node>(stored: &Stored<Old::Durable, New::Durable>) -> Option<&R::Durable> {
        match stored {
            Stored::Old(state) if TypeId::of::<R>() == TypeId::of::<Old>() => {
                (state as &dyn Any).downcast_ref()
            }
            Stored::New(state) if TypeId::of::<R>() == TypeId::of::<New>() => {
                (state as &dyn Any).downcast_ref()
            }
            Stored::Nothing | Stored::Old(_) | Stored::New(_) => None,
        }
    }

    /// Returns the members, if each node that is up and each disk of one that is down has the type of `R`.
    fn find_uniform_members<R: Node>(view: View<'_, Self>) -> Option<&Members> {
        let is_uniform = view.nodes().all(|(_, node)| node.as_node::<R>().is_some())
            && view.down_nodes().all(|(_, stored)| Self::as_disk::<R>(stored).is_some());
        is_uniform.then(|| view.members())
    }

    fn add_invariants_of<R: Node>(invariants: Invariants<Self>) -> Invariants<Self> {
        let projection: &'static Projection<R, Self> = &const {
            Projection {
                as_node: Self::as_node::<R>,
                as_disk: Self::as_disk::<R>,
                find_members: Self::find_uniform_members::<R>,
            }
        };
        projection.add_invariants(invariants)
    }

    /// Calls the handler of the node's version.
    fn call(
        &mut self,
        ctx: &mut Context<'_, Self>,
        old: impl FnOnce(&mut Old, &mut Context<'_, Old>),
        new: impl FnOnce(&mut New, &mut Context<'_, New>),
    ) {
        let config = ctx.config();
        match &mut self.0 {
            First(hosted) => hosted.call(Surroundings::with_config(&config.old, ctx), ctx, &Self::OLD, old),
            Rest(hosted) => hosted.call(Surroundings::with_config(&config.new, ctx), ctx, &Self::NEW, new),
        }
    }
}

impl<Old: Node, New: Node> Node for Upgrade<Old, New> {
    const ABOUT: &'static str = New::ABOUT;
    const DURABILITY: Durability = if Old::DURABILITY.needs_sync() || New::DURABILITY.needs_sync() {
        Durability::OnSync
    } else {
        Durability::AtOnce
    };
    const FILES: Files = New::FILES.or(Old::FILES);
    const AMBIENT: Ambient = New::AMBIENT.or(Old::AMBIENT);

    type Workload = New::Workload;
    type Config = Versions<Old::Config, New::Config>;
    type Message = Sent<Old::Message, New::Message>;
    type Timer = Either<Old::Timer, New::Timer>;
    type Durable = Stored<Old::Durable, New::Durable>;

    fn start(config: &Self::Config, stored: Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        const {
            let has_roles = Old::LIST_ROLES.is_some() || New::LIST_ROLES.is_some();
            let has_streams = Old::FIND_STREAM_KERNEL.is_some() || New::FIND_STREAM_KERNEL.is_some();
            assert!(!has_roles && !has_streams, "`Upgrade` supports neither `Roles` nor async nodes");
        }

        let restart_count = ctx.env.rng.incarnation;
        let version = config.rollout.find_version(restart_count);
        if restart_count > 0 {
            ctx.note(format_args!("starts as {version}"));
        }

        Upgrade(match version {
            Version::Old => First(Hosted::start(
                restore(stored, version),
                Surroundings::with_config(&ctx.config().old, ctx),
                ctx,
                &Self::OLD,
                |durable, ctx| Old::start(ctx.config(), durable, ctx),
            )),
            Version::New => Rest(Hosted::start(
                restore(stored, version),
                Surroundings::with_config(&ctx.config().new, ctx),
                ctx,
                &Self::NEW,
                |durable, ctx| New::start(ctx.config(), durable, ctx),
            )),
        })
    }

    fn on_request(&mut self, request: RequestOf<New>, call: Call, ctx: &mut Context<'_, Self>) {
        let config = ctx.config();
        match &mut self.0 {
            First(old) => match transmit(request, Version::Old) {
                Ok(request) => {
                    old.call(Surroundings::with_config(&config.old, ctx), ctx, &Self::OLD, |node, ctx| {
                        node.on_request(request, call, ctx)
                    })
                }
                Err(text) => ctx.reject(call, ErrorCode::NotSupported, text),
            },
            Rest(new) => {
                new.call(Surroundings::with_config(&config.new, ctx), ctx, &Self::NEW, |node, ctx| {
                    node.on_request(request, call, ctx)
                })
            }
        }
    }

    fn on_message(&mut self, from: NodeId, Sent(message): Self::Message, ctx: &mut Context<'_, Self>) {
        fn read<T: Data>(message: Either<impl Data, impl Data>, reader: Version) -> T {
            match message {
                First(old) => receive(old, reader),
                Rest(new) => receive(new, reader),
            }
        }

        let config = ctx.config();
        match &mut self.0 {
            First(old) => {
                old.call(Surroundings::with_config(&config.old, ctx), ctx, &Self::OLD, |node, ctx| {
                    node.on_message(from, read(message, Version::Old), ctx)
                })
            }
            Rest(new) => {
                new.call(Surroundings::with_config(&config.new, ctx), ctx, &Self::NEW, |node, ctx| {
                    node.on_message(from, read(message, Version::New), ctx)
                })
            }
        }
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Context<'_, Self>) {
        const LOST: &str = "timers do not survive a restart";
        match timer {
            First(timer) => {
                self.call(ctx, |old, ctx| old.on_timer(timer, ctx), |_, _| unreachable!("{LOST}"))
            }
            Rest(timer) => self.call(ctx, |_, _| unreachable!("{LOST}"), |new, ctx| new.on_timer(timer, ctx)),
        }
    }

    fn on_topology(&mut self, ctx: &mut Context<'_, Self>) {
        self.call(ctx, Old::on_topology, New::on_topology);
    }

    fn on_answer(&mut self, question: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        let copy = answer.clone();
        self.call(
            ctx,
            |old, ctx| old.on_answer(question, copy, ctx),
            |new, ctx| new.on_answer(question, answer, ctx),
        );
    }

    fn to_durable(&self) -> Self::Durable {
        self.either(|old| Stored::Old(old.to_durable()), |new| Stored::New(new.to_durable()))
    }

    fn inspect_state(&self) -> impl Serialize {
        match &self.0 {
            First(old) => First(old.node.inspect_state()),
            Rest(new) => Rest(new.node.inspect_state()),
        }
    }

    fn explain_silence(&self) -> Vec<String> {
        self.either(Old::explain_silence, New::explain_silence)
    }

    /// Gives the messages of each version their own range.
    fn classify_message(Sent(message): &Self::Message) -> u64 {
        match message {
            First(old) => 32 + Old::classify_message(old) % 32,
            Rest(new) => New::classify_message(new) % 32,
        }
    }

    fn invariants() -> Invariants<Self> {
        let mut invariants = Self::add_invariants_of::<New>(Invariants::new());
        if TypeId::of::<Old>() != TypeId::of::<New>() {
            invariants = Self::add_invariants_of::<Old>(invariants);
        }
        invariants.sometimes(RUNS_NEW_VERSION, |view| view.nodes().any(|(_, node)| matches!(node.0, Rest(_))))
    }

    fn is_tick(timer: &Self::Timer) -> bool {
        match timer {
            First(timer) => Old::is_tick(timer),
            Rest(timer) => New::is_tick(timer),
        }
    }

    fn as_any_role(&self) -> &dyn Any {
        match &self.0 {
            First(old) => old.node.as_any_role(),
            Rest(new) => new.node.as_any_role(),
        }
    }
}
