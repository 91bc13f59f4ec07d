//! When the durable state of a node reaches its disk, and the syncs that a handler requests.

use super::library::wrappers::has_opaque_parts;
use super::{Context, Data, Node};
use crate::base::value::quoting::with_quoted_values;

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

/// Returns a durable state as a real host reads it back from JSON, so that a simulated restart loses what a
/// real one would. A state with an [`Opaque`](super::library::Opaque) has no such form, and stays as it is.
///
/// # Panics
/// If the state cannot be written or read back. A real host could not start from it either.
pub fn read_back<D: Data>(state: D) -> D {
    if size_of::<D>() == 0 {
        return state;
    }

    match convert_stored(&state) {
        Ok(restored) => restored,
        Err(_) if has_opaque_parts(&state) => state,
        Err(error) => panic!(
            "the durable state `{}` does not survive a restart, because it cannot be stored as JSON and read \
             back: {error}. If a map has other keys than strings or numbers, use a list of pairs. If the node \
             stores its state in another way, wrap that type in `library::Opaque`",
            std::any::type_name::<D>()
        ),
    }
}

/// Writes a durable state as JSON, and reads it as the type `D`.
pub(super) fn convert_stored<D: Data>(state: &impl Data) -> serde_json::Result<D> {
    // A `Value` that is the key of a map comes back as a string, and then cannot be written again.
    let plain = convert_through_json(state)
        .and_then(|restored| serde_json::to_writer(std::io::sink(), &restored).map(|()| restored));
    if plain.is_ok() || has_opaque_parts(state) {
        return plain;
    }

    // Keys that are `Value`s hold strings or numbers, so the node is not to blame for them.
    with_quoted_values(|| convert_through_json(state))
}

pub(super) fn convert_through_json<D: Data>(state: &impl Data) -> serde_json::Result<D> {
    serde_json::from_str(&serde_json::to_string(state)?)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::base::value::Value;

    #[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
    struct Store {
        values: BTreeMap<Value, Value>,
        #[serde(skip)]
        skipped: u8,
    }

    #[test]
    fn values_that_are_keys_come_back_as_they_were_and_a_skipped_field_does_not() {
        for keys in [&["3"][..], &["3", r#""3""#, "[1, null]"]] {
            let values = keys.iter().map(|key| Value::parse(key).unwrap());
            let store = Store { values: values.map(|value| (value.clone(), value)).collect(), skipped: 1 };
            assert_eq!(read_back(store.clone()), Store { skipped: 0, ..store });
        }
        assert_eq!(serde_json::to_string(&Value::from(3)).unwrap(), "3");
    }
}
