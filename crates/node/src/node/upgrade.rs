//! Two versions of a node in one cluster. `rollout` decides which version a node has, and `encoding` how data
//! passes between them.

use std::any::{Any, TypeId};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::hosted::{Embedding, Hosted, Surroundings};
use super::invariants::projection::Projection;
use super::roles::Either::{self, First, Rest};
use super::roles::layout::{ListRoles, RoleLayout};
use super::service::Answer;
use super::streams::{KernelFinder, as_segment, find_kernel, to_kernel_finder, to_message};
use super::wire::marks::MarkedBody;
use super::wire::type_of;
use super::{
    Ambient, Call, Context, Data, Durability, Effect, ErrorCode, Files, Invariants, Node, Rejection,
    RequestOf, View,
};
use crate::base::hash::stable_hash;
use crate::base::id::NodeId;

mod encoding;
pub mod rollout;

use encoding::cast_or;
pub use encoding::{Encoding, Json};
use rollout::{FindRollout, Rollbacks, Rollout, Version};

/// The mark of a message of the old version.
const OLD_MARK: &str = "@old";

/// The settings of an [`Upgrade`]: those of both versions, and what the upgrade allows.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Versions<Old, New> {
    old: Old,
    new: New,
    #[serde(default, rename = "rollout")]
    rollbacks: Rollbacks,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    drops_unreadable_messages: bool,
    #[serde(skip)]
    rollback_limit: Option<RollbackLimit>,
    #[serde(skip)]
    state: Rollout,
}

/// The condition on a node of the new version with which rollbacks end. It counts as no part of the settings.
#[derive(Clone)]
struct RollbackLimit {
    node_type: TypeId,
    holds: Arc<NodeCondition>,
}

type NodeCondition = dyn Fn(&dyn Any) -> bool + Send + Sync;

impl Hash for RollbackLimit {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for RollbackLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RollbackLimit")
    }
}

impl<Old, New> Versions<Old, New> {
    /// Returns the settings for an upgrade without rollbacks.
    pub fn new(old: Old, new: New) -> Self {
        Versions {
            old,
            new,
            rollbacks: Rollbacks::Never,
            drops_unreadable_messages: false,
            rollback_limit: None,
            state: Rollout::default(),
        }
    }

    /// Lets a restart also bring the old version back, which then starts from the stored state of the new
    /// one.
    #[must_use]
    pub fn with_rollbacks(self) -> Self {
        Versions { rollbacks: Rollbacks::Allowed, ..self }
    }

    /// Allows rollbacks until this has held for any node of the new version, as when it has turned on a new
    /// feature: `.with_rollbacks_until(|node: &v2::Log| node.has_new_format)`. `N` is that version, or one of
    /// its roles.
    #[must_use]
    pub fn with_rollbacks_until<N: Node>(self, holds: impl Fn(&N) -> bool + Send + Sync + 'static) -> Self {
        let holds = Arc::new(move |node: &dyn Any| node.downcast_ref().is_some_and(&holds));
        let limit = RollbackLimit { node_type: TypeId::of::<N>(), holds };
        Versions { rollback_limit: Some(limit), ..self.with_rollbacks() }
    }

    /// Lets a node drop a message that it cannot read, as a served node does. By default that fails the run.
    #[must_use]
    pub fn drop_unreadable_messages(self) -> Self {
        Versions { drops_unreadable_messages: true, ..self }
    }
}

/// A node in a rolling upgrade. Its settings are [`Versions`].
///
/// Each node begins as an `Old`. The search decides at each restart whether it is the upgrade. A run is first
/// judged with the versions that it then has. The remaining nodes are upgraded one by one after that, and the
/// run is judged again.
///
/// Messages, requests, responses and the durable state pass from one version to the other in the encoding
/// `E`. A message, a response or a state that cannot be read fails the run. Clients send the requests of
/// `New`, and `Old` rejects one that it cannot read with `NotSupported`. A step with such a request
/// need not succeed until all nodes are upgraded, and until then nodes need not converge after it.
///
/// The `monotonic` and `agreed` invariants with one name share their history across the versions, if their
/// values have the same types. While versions mix, an `always` condition sees the nodes of its own version,
/// and is left out if it asks for the disk of another node. `eventually` conditions are checked only while
/// all nodes have their version.
///
/// Both versions may be [`Roles`](super::Roles), with the same names and counts, or async nodes.
/// [`Durability::FilesOnSync`] counts as `OnSync`.
pub struct Upgrade<Old: Node, New: Node, E = Json>(Either<Hosted<Old>, Hosted<New>>, PhantomData<fn() -> E>);

/// A durable state in the form of the version that has stored it.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stored<Old, New> {
    #[default]
    Nothing,
    Old(Old),
    New(New),
}

/// Returns whether a type is the durable state of an [`Upgrade`].
pub fn is_disk_of_upgrade<D>() -> bool {
    std::any::type_name::<D>().starts_with("rumormill_node::node::upgrade::Stored<")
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

/// Returns a payload as a version reads it from the wire. The error is a sentence.
fn transmit<E: Encoding, T: Data>(
    payload: impl Data,
    reader: Version,
    rollout: &Rollout,
) -> Result<T, String> {
    cast_or(payload, |payload| {
        let read: T =
            E::convert(payload).map_err(|error| format!("{reader} cannot read `{payload:?}`: {error}"))?;
        // This hash covers the positions of variants and fields, and not their names.
        if TypeId::of::<E>() == TypeId::of::<Json>() && stable_hash(payload) != stable_hash(&read) {
            rollout.note_moved_positions(type_of(payload).unwrap_or("a message"));
        }
        Ok(read)
    })
}

fn convert_through_json<T: Data>(event: &impl Data) -> serde_json::Result<T> {
    serde_json::from_str(&serde_json::to_string(event)?)
}

/// Returns the durable state with which a version starts.
fn restore<E: Encoding, D: Data + Default>(stored: Stored<impl Data, impl Data>, reader: Version) -> D {
    let result = match stored {
        Stored::Nothing => Ok(D::default()),
        Stored::Old(state) => cast_or(state, |state| E::convert_state(state)),
        Stored::New(state) => cast_or(state, |state| E::convert_state(state)),
    };
    result.unwrap_or_else(|error| panic!("{reader} cannot read the stored state of the other one: {error}"))
}

type ConfigOf<Old, New> = Versions<<Old as Node>::Config, <New as Node>::Config>;

impl<Old: Node, New: Node, E: Encoding> Upgrade<Old, New, E> {
    const OLD: Embedding<Old, Self> = Embedding {
        message: |message| Sent(First(message)),
        timer: First,
        durable: Stored::Old,
        reply: |call, response| match transmit::<E, _>(response, Version::New, &Rollout::default()) {
            Ok(response) => Effect::Reply(call, response),
            Err(text) => panic!("{text}"),
        },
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

    /// Returns whether a node, or its disk while it is down, has another type than `R`.
    fn has_other_type<R: Node>(view: View<'_, Self>, node: NodeId) -> bool {
        view.node(node).is_some_and(|node| node.as_node::<R>().is_none())
            || view.down_node(node).is_some_and(|stored| Self::as_disk::<R>(stored).is_none())
    }

    fn to_invariants_of<R: Node>() -> Invariants<Self> {
        let projection: &'static Projection<R, Self> = &const {
            Projection {
                as_node: Self::as_node::<R>,
                as_disk: Self::as_disk::<R>,
                find_members: |view| view.members(),
                is_foreign: Some(Self::has_other_type::<R>),
            }
        };
        projection.project(R::invariants())
    }

    fn list_roles(config: &ConfigOf<Old, New>) -> RoleLayout {
        let old = RoleLayout::of::<Old>(&config.old).map(|layout| {
            layout.nest_disks(|stored| match stored.downcast_ref::<<Self as Node>::Durable>()? {
                Stored::Old(state) => Some(state),
                Stored::Nothing | Stored::New(_) => None,
            })
        });
        let new = RoleLayout::of::<New>(&config.new).map(|layout| {
            layout.nest_disks(|stored| match stored.downcast_ref::<<Self as Node>::Durable>()? {
                Stored::New(state) => Some(state),
                Stored::Nothing | Stored::Old(_) => None,
            })
        });
        new.into_iter().chain(old).reduce(RoleLayout::with_other_version).expect("some version has roles")
    }

    /// Returns a message as the version `R` reads it, or `None` if that drops it.
    ///
    /// # Panics
    /// If it cannot be read, and the settings do not allow that.
    fn receive<R: Node>(
        Sent(mut message): <Self as Node>::Message,
        reader: Version,
        ctx: &Context<'_, Self>,
    ) -> Option<R::Message> {
        // The bytes of a stream need no conversion.
        if const { R::FIND_STREAM_KERNEL.is_some() } {
            let segment = match &mut message {
                First(old) => as_segment::<Old>(old),
                Rest(new) => as_segment::<New>(new),
            };
            if let Some(segment) = segment {
                return Some(to_message::<R>(segment.clone()));
            }
        }

        let config = ctx.config();
        let result = match message {
            First(old) => transmit::<E, _>(old, reader, &config.state),
            Rest(new) => transmit::<E, _>(new, reader, &config.state),
        };
        match result {
            Ok(message) => Some(message),
            Err(text) if config.drops_unreadable_messages => {
                config.state.note_new_feature();
                ctx.note(format_args!("drops a message: {text}"));
                None
            }
            Err(text) => panic!("{text}. If a node may drop such a message, call `drop_unreadable_messages`"),
        }
    }

    /// Ends the rollbacks if the node has passed their limit.
    fn check_rollback_limit(&self, config: &ConfigOf<Old, New>) {
        if let (Some(RollbackLimit { holds, .. }), Rest(new)) = (&config.rollback_limit, &self.0)
            && (holds(&new.node) || holds(new.node.as_any_role()))
        {
            config.state.end_rollbacks();
        }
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
        self.check_rollback_limit(config);
    }
}

impl<Old: Node, New: Node, E: Encoding> Node for Upgrade<Old, New, E> {
    const ABOUT: &'static str = New::ABOUT;
    const DURABILITY: Durability = if Old::DURABILITY.needs_sync() || New::DURABILITY.needs_sync() {
        Durability::OnSync
    } else {
        Durability::AtOnce
    };
    const FILES: Files = New::FILES.or(Old::FILES);
    const AMBIENT: Ambient = New::AMBIENT.or(Old::AMBIENT);
    const LIST_ROLES: Option<ListRoles<Self::Config>> =
        if Old::LIST_ROLES.is_some() || New::LIST_ROLES.is_some() { Some(Self::list_roles) } else { None };
    const FIND_STREAM_KERNEL: Option<KernelFinder<Self>> =
        if Old::FIND_STREAM_KERNEL.is_some() || New::FIND_STREAM_KERNEL.is_some() {
            Some(to_kernel_finder::<Self>(
                |node| match &node.0 {
                    First(old) => Some(find_kernel(&old.node)?.map_timer(First)),
                    Rest(new) => Some(find_kernel(&new.node)?.map_timer(Rest)),
                },
                |Sent(message)| match message {
                    First(old) => as_segment::<Old>(old),
                    Rest(new) => as_segment::<New>(new),
                },
                |segment| match New::FIND_STREAM_KERNEL {
                    Some(_) => Sent(Rest(to_message::<New>(segment))),
                    None => Sent(First(to_message::<Old>(segment))),
                },
            ))
        } else {
            None
        };
    const FIND_ROLLOUT: Option<FindRollout<Self::Config>> = Some(|config| Some(&config.state));

    type Workload = New::Workload;
    type Config = ConfigOf<Old, New>;
    type Message = Sent<Old::Message, New::Message>;
    type Timer = Either<Old::Timer, New::Timer>;
    type Durable = Stored<Old::Durable, New::Durable>;

    fn start(config: &Self::Config, stored: Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let version = config.state.start(ctx, config.rollbacks);
        let hosted = match version {
            Version::Old => First(Hosted::start(
                restore::<E, _>(stored, version),
                Surroundings::with_config(&ctx.config().old, ctx),
                ctx,
                &Self::OLD,
                |durable, ctx| Old::start(ctx.config(), durable, ctx),
            )),
            Version::New => Rest(Hosted::start(
                restore::<E, _>(stored, version),
                Surroundings::with_config(&ctx.config().new, ctx),
                ctx,
                &Self::NEW,
                |durable, ctx| New::start(ctx.config(), durable, ctx),
            )),
        };

        if let Some(RollbackLimit { node_type, .. }) = config.rollback_limit {
            let is_role =
                || RoleLayout::of::<New>(&config.new).is_some_and(|roles| roles.has_role(node_type));
            assert!(
                node_type == TypeId::of::<New>() || is_role(),
                "the closure of `with_rollbacks_until` must take the new version, or one of its roles"
            );
        }

        let node = Upgrade(hosted, PhantomData);
        node.check_rollback_limit(config);
        node
    }

    fn on_request(&mut self, request: RequestOf<New>, call: Call, ctx: &mut Context<'_, Self>) {
        if matches!(self.0, Rest(_)) {
            return self.call(ctx, |_, _| {}, |new, ctx| new.on_request(request, call, ctx));
        }

        match transmit::<E, _>(request, Version::Old, &ctx.config().state) {
            Ok(request) => self.call(ctx, |old, ctx| old.on_request(request, call, ctx), |_, _| {}),
            Err(text) => ctx.reject(call, ErrorCode::NotSupported, text),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Self::Message, ctx: &mut Context<'_, Self>) {
        match self.0 {
            First(_) => {
                if let Some(message) = Self::receive::<Old>(message, Version::Old, ctx) {
                    self.call(ctx, |old, ctx| old.on_message(from, message, ctx), |_, _| {});
                }
            }
            Rest(_) => {
                if let Some(message) = Self::receive::<New>(message, Version::New, ctx) {
                    self.call(ctx, |_, _| {}, |new, ctx| new.on_message(from, message, ctx));
                }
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
        let of_new = Self::to_invariants_of::<New>();
        if TypeId::of::<Old>() == TypeId::of::<New>() {
            return of_new;
        }
        of_new.with_other_version(Self::to_invariants_of::<Old>())
    }

    fn is_new_request(request: &RequestOf<New>) -> bool {
        TypeId::of::<RequestOf<Old>>() != TypeId::of::<RequestOf<New>>()
            && E::convert::<RequestOf<Old>>(request).is_err()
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
