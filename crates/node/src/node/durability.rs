//! When the durable state of a node reaches its disk, and the syncs that a handler requests.

use super::library::wrappers::has_opaque_parts;
use super::stored_state::write_state;
use super::{Context, Data, Node};

/// When the [durable state](Node::Durable) of a node reaches its disk.
/// `docs/guides/disks.md` describes the model.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Durability {
    /// As soon as a handler returns.
    #[default]
    AtOnce,
    /// When a [sync](Context::sync) has finished.
    /// A crash keeps the state of the last finished sync, or a later state.
    OnSync,
    /// Like `OnSync`, but each field of a struct, or each key of a map, is a separate file. A crash may keep
    /// the new version of one file and the old version of another. If a file is a list that has only grown,
    /// it may keep only the first new elements. A list deeper in a file is never torn, and neither is a
    /// string, a map, or a list that was also shortened or edited.
    FilesOnSync,
}

impl Durability {
    #[doc(hidden)]
    pub const fn needs_sync(self) -> bool {
        !matches!(self, Durability::AtOnce)
    }
}

/// A sync that a handler has requested.
/// Stored apart from other effects, so that nodes that never sync have no overhead.
#[derive(Debug)]
pub struct SyncRequest<N: Node> {
    /// Lengths of the outbox's `effects` and `receivers` when the sync was requested.
    pub(super) effects_before: usize,
    pub(super) receivers_before: usize,
    /// The state to write.
    pub state: N::Durable,
    /// The timer of a background sync. `None` if the sync blocks the node.
    pub timer: Option<N::Timer>,
}

impl<N: Node> Context<'_, N> {
    /// Fails to compile if a node syncs without setting `DURABILITY`.
    const CAN_SYNC: () = assert!(
        N::DURABILITY.needs_sync(),
        "a node that syncs needs `const DURABILITY: Durability = Durability::OnSync;`"
    );

    /// Writes the durable state to disk and blocks, like `fsync`. Requires [`Node::DURABILITY`]. Until the
    /// state is on disk, the node gets no input, and effects that the handler requests after this call are
    /// held back. The state is written after the handler, and so after all of its calls on files.
    pub fn sync(&mut self, state: &N::Durable) {
        let () = Self::CAN_SYNC;
        self.outbox.push_sync(state.clone(), None);
    }

    /// Writes the durable state to disk in the background. The timer fires when the state is on disk.
    /// Requires [`Node::DURABILITY`].
    ///
    /// The timer is set only when the sync finishes. So `cancel_timer` during a sync has no effect, and two
    /// syncs with equal timers fire twice, unless the node is blocked or paused until both have finished.
    /// Put a number into the timer to tell syncs apart.
    pub fn start_sync(&mut self, state: &N::Durable, timer: N::Timer) {
        let () = Self::CAN_SYNC;
        self.outbox.push_sync(state.clone(), Some(timer));
    }
}

/// Returns a durable state as a real host reads it back from JSON.
/// A state with an [`Opaque`](super::library::Opaque) has no such form, and stays as it is.
///
/// # Panics
/// If a real host would refuse to store the state.
pub fn read_back<D: Data>(state: D) -> D {
    if size_of::<D>() == 0 {
        return state;
    }

    match write_state(&state) {
        Ok(written) => written.restored,
        Err(_) if has_opaque_parts(&state) => state,
        Err(reason) => panic!(
            "the durable state `{}` does not survive a restart, because it cannot be stored as JSON: {reason}. If \
             the node stores its state in another way, wrap that type in `library::Opaque`",
            std::any::type_name::<D>()
        ),
    }
}
