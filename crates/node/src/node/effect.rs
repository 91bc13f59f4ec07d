//! The effects that a node can request from its host.
//! Handlers request them through the methods of [`Context`](super::Context).

use super::{Call, EventOf, Node, Rejection, ResponseOf};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::service::{Ask, Service};

/// An effect that a node requests. It is generic over the node's associated types; see [`EffectOf`].
#[derive(Debug, PartialEq, Eq)]
pub enum Effect<R, M, T, E> {
    /// Send a message to a peer.
    Send(NodeId, M),
    /// Answer a client's request.
    Reply(Call, R),
    /// Answer a client's request with an error.
    Reject(Call, Rejection),
    /// Set a timer to fire after this time. If a timer with an equal key is pending, the new one replaces it.
    SetTimer(T, Span),
    /// Cancel a timer.
    CancelTimer(T),
    /// Report an event to observers of the run.
    Emit(E),
    /// Send a request to a service. The number identifies the request: the service's answer carries it, too.
    Ask(Service, u64, Box<Ask>),
}

/// The effects of a node.
pub type EffectOf<N> = Effect<ResponseOf<N>, <N as Node>::Message, <N as Node>::Timer, EventOf<N>>;
