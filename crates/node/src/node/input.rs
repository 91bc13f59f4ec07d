//! The inputs of a node: one for each handler of [`Node`].

use super::{Node, Rejection, RequestOf};
use crate::base::id::NodeId;
use crate::node::service::Answer;

/// An input of a node with requests `R`, messages `M` and timers `T`. [`InputOf`] fills in these types for a
/// node. The node type itself is not a parameter, because the derives would then require it to implement
/// their traits.
#[derive(Debug, PartialEq, Eq)]
pub enum Input<R, M, T> {
    /// A client's request.
    Request(R, Call),
    /// A message from a peer.
    Message(NodeId, M),
    /// A timer that fires.
    Timer(T),
    /// A change of the node's neighbours.
    Topology,
    /// A service's answer, with the id that the node gave its request.
    /// Boxed to keep the enum small; few nodes use services.
    Answer(u64, Box<Result<Answer, Rejection>>),
}

/// The inputs of a node.
pub type InputOf<N> = Input<RequestOf<N>, <N as Node>::Message, <N as Node>::Timer>;

/// An opaque token for answering a client's request.
///
/// A call cannot be copied, so each request is answered at most once.
/// If the call is dropped, the client's request times out.
#[derive(Debug, PartialEq, Eq, Hash)]
#[must_use = "a call that is dropped is never answered"]
pub struct Call(u64);

impl Call {
    #[doc(hidden)]
    pub const fn new(id: u64) -> Call {
        Call(id)
    }

    #[doc(hidden)]
    pub const fn number(&self) -> u64 {
        self.0
    }
}
