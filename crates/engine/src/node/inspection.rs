//! Looks at a node whose handler has returned: its state, and what the handler has sent. The results do not
//! depend on the node's type, and nothing is computed until an observer asks for it.

use std::any::TypeId;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use rumormill_node::node::ambient::AmbientScope;
use rumormill_node::node::roles::layout::is_disk_of_roles;
use rumormill_node::node::upgrade::is_disk_of_upgrade;
use serde_json::Value as Json;

use super::wire::Payload;
use super::{Effect, Node, Outbox, QueuedEffect, ResponseOf};
use crate::base::hash::hash_of;
use crate::base::id::NodeId;

/// A node whose handler has just returned.
#[derive(Clone, Copy)]
pub struct InspectedState<'a>(pub &'a dyn Inspect);

impl fmt::Debug for InspectedState<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.to_offered().fmt(f)
    }
}

/// What can be seen of a node. An error or a panic of its code is never passed on, because looking at a run
/// must not change it.
pub trait Inspect {
    /// Returns the type of the node, or of its role.
    fn role(&self) -> TypeId;

    /// Returns the state that the node [offers](Node::inspect_state), or `null`.
    fn to_offered(&self) -> Json;

    /// Returns the durable state with its hash, unless it still has `known_hash` or cannot be had.
    fn to_changed_durable(&self, known_hash: Option<u64>) -> Option<(u64, Json)>;

    /// Returns the response that a read at the node would get, if the run has asked for that.
    fn view(&self) -> Option<&dyn Payload> {
        None
    }

    /// Returns the effects of the handler, apart from those on timers.
    fn list_outputs(&self) -> Vec<Output>;
}

/// An effect of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Output {
    /// A message to this node, with the hash of its body.
    Message(NodeId, u64),
    /// The response to the operation with this index.
    Response(usize),
    /// An event, or a request to a service.
    Other,
}

pub(crate) struct FinishedHandler<'a, N: Node> {
    pub node: &'a N,
    pub(crate) outbox: &'a Outbox<N>,
    pub view: Option<ResponseOf<N>>,
    /// Returns the guard during which code of the node must run.
    pub(crate) begin_ambient: &'a dyn Fn() -> AmbientScope<N>,
}

impl<N: Node> Inspect for FinishedHandler<'_, N> {
    fn role(&self) -> TypeId {
        self.node.as_any_role().type_id()
    }

    fn to_offered(&self) -> Json {
        let _ambient = (self.begin_ambient)();
        match catch_unwind(AssertUnwindSafe(|| serde_json::to_value(self.node.inspect_state()))) {
            Ok(Ok(state)) => state,
            Ok(Err(error)) => Json::from(format!("inspect_state is not JSON: {error}")),
            Err(_) => Json::from("inspect_state has panicked"),
        }
    }

    fn to_changed_durable(&self, known_hash: Option<u64>) -> Option<(u64, Json)> {
        if size_of::<N::Durable>() == 0 {
            return None;
        }

        let _ambient = (self.begin_ambient)();
        let (hash, mut json) = catch_unwind(AssertUnwindSafe(|| {
            let durable = self.node.to_durable();
            let hash = hash_of(&durable);
            if Some(hash) == known_hash { None } else { Some((hash, to_json(&durable))) }
        }))
        .unwrap_or(None)?;

        if is_disk_of_upgrade::<N::Durable>() {
            // The one key is the version that has stored the state.
            json =
                json.as_object_mut().and_then(|stored| stored.values_mut().next()).map_or_default(Json::take);
        }
        if is_disk_of_roles::<N::Durable>() {
            unwrap_role_states(&mut json);
        }
        Some((hash, json))
    }

    fn view(&self) -> Option<&dyn Payload> {
        self.view.as_ref().map(|response| response as &dyn Payload)
    }

    fn list_outputs(&self) -> Vec<Output> {
        let mut outputs = Vec::new();
        // The receivers of all `SendToMany` effects are in one list, and each effect takes the next `count`.
        let mut receivers = self.outbox.receivers.iter();
        for effect in &self.outbox.effects {
            match effect {
                QueuedEffect::SendToMany(count, message) => {
                    let hash = hash_of(&message.body());
                    let batch = receivers.by_ref().take(*count as usize);
                    outputs.extend(batch.map(|receiver| Output::Message(*receiver, hash)));
                }
                QueuedEffect::Effect(Some(Effect::Send(receiver, message))) => {
                    outputs.push(Output::Message(*receiver, hash_of(&message.body())));
                }
                QueuedEffect::Effect(Some(Effect::Reply(call, _) | Effect::Reject(call, _))) => {
                    outputs.push(Output::Response(call.number() as usize));
                }
                QueuedEffect::Emit(_) | QueuedEffect::Effect(Some(Effect::Emit(_) | Effect::Ask(..))) => {
                    outputs.push(Output::Other);
                }
                QueuedEffect::Effect(Some(Effect::SetTimer(..) | Effect::CancelTimer(_)) | None)
                | QueuedEffect::Stall(_)
                | QueuedEffect::File(_) => {}
            }
        }
        outputs
    }
}

/// Takes the durable state of each role out of the list of one element in which it is stored.
fn unwrap_role_states(json: &mut Json) {
    let Json::Object(roles) = json else { return };
    for state in roles.values_mut() {
        if let Some([only]) = state.as_array_mut().map(Vec::as_mut_slice) {
            *state = only.take();
        }
    }
}

/// Returns a node's data as JSON, or as the text of `Debug` if it has no such form. A panic gives `null`.
pub(crate) fn to_json(data: &impl super::Data) -> Json {
    let convert = || serde_json::to_value(data).unwrap_or_else(|_| Json::from(format!("{data:?}")));
    catch_unwind(AssertUnwindSafe(convert)).unwrap_or_default()
}

/// Returns the number of plain values in a state, as a measure of its size.
pub fn count_values(json: &Json) -> usize {
    match json {
        Json::Array(items) => items.iter().map(count_values).sum(),
        Json::Object(fields) => fields.values().map(count_values).sum(),
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => 1,
    }
}

/// A copy of what could be seen of a node.
#[derive(Clone, Debug)]
pub struct Snapshot {
    pub role: TypeId,
    pub offered: Arc<Json>,
    pub durable: Option<Arc<(u64, Json)>>,
    pub outputs: Vec<Output>,
}

impl Snapshot {
    /// Copies what can be seen of a node, and shares the unchanged parts with its `previous` snapshot.
    ///
    /// `room` is the number of JSON values that may still be stored, and shrinks by the size of the changed
    /// parts. Once it is zero, only the outputs are new, unless the node has no snapshot yet.
    pub fn new(node: &dyn Inspect, previous: Option<&Snapshot>, room: &mut usize) -> Snapshot {
        let mut snapshot = Snapshot {
            role: node.role(),
            offered: previous.map_or_default(|previous| previous.offered.clone()),
            durable: previous.and_then(|previous| previous.durable.clone()),
            outputs: node.list_outputs(),
        };

        if *room == 0 && previous.is_some() {
            return snapshot;
        }

        let offered = node.to_offered();
        if offered != *snapshot.offered {
            *room = room.saturating_sub(count_values(&offered));
            snapshot.offered = Arc::new(offered);
        }

        let known_hash = snapshot.durable.as_deref().map(|(hash, _)| *hash);
        if let Some((hash, durable)) = node.to_changed_durable(known_hash) {
            *room = room.saturating_sub(count_values(&durable));
            snapshot.durable = Some(Arc::new((hash, durable)));
        }
        snapshot
    }
}

impl Inspect for Snapshot {
    fn role(&self) -> TypeId {
        self.role
    }

    fn to_offered(&self) -> Json {
        Json::clone(&self.offered)
    }

    fn to_changed_durable(&self, known_hash: Option<u64>) -> Option<(u64, Json)> {
        self.durable.as_deref().filter(|(hash, _)| Some(*hash) != known_hash).cloned()
    }

    fn list_outputs(&self) -> Vec<Output> {
        self.outputs.clone()
    }
}
