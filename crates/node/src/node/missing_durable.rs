//! What happens if a node implements neither [`Node::durable`] nor [`Node::to_durable`].
//!
//! Both have defaults, so the compiler cannot tell. A host finds out by calling them on a node that it has
//! started. That must not panic, because a program that never needs the state may be built to abort.

use std::cell::Cell;

use super::Node;

/// Whether this thread is in [`detect_missing_durable`], and what that has found.
#[derive(Clone, Copy)]
enum Detection {
    Off,
    Searching,
    Found { type_name: &'static str },
}

thread_local! {
    static DETECTION: Cell<Detection> = const { Cell::new(Detection::Off) };
}

/// A guard that restores the earlier detection, also after a panic.
struct DetectionScope(Detection);

impl Drop for DetectionScope {
    fn drop(&mut self) {
        DETECTION.set(self.0);
    }
}

/// Runs `work`, and returns the type of a node that was asked for its durable state and has no method for it.
/// Such a node gives the default state, so the caller must then discard the results of `work`.
pub fn detect_missing_durable(work: impl FnOnce()) -> Option<&'static str> {
    let _scope = DetectionScope(DETECTION.replace(Detection::Searching));
    work();
    match DETECTION.get() {
        Detection::Found { type_name } => Some(type_name),
        Detection::Off | Detection::Searching => None,
    }
}

/// Returns sentences that say what the node of this type lacks, and what to write.
pub fn describe_missing_durable(type_name: &str) -> String {
    format!(
        "`{type_name}` has no method that returns its durable state. Add \
         `fn durable(&self) -> &Self::Durable` to its `impl Node`, or `fn to_durable(&self) -> Self::Durable` \
         to return a copy. If nothing survives a crash, write `type Durable = ();`"
    )
}

/// Returns the state of a node that has no method for it.
///
/// # Panics
/// If the state can hold data, except during [`detect_missing_durable`].
pub(super) fn default_durable<N: Node>() -> &'static N::Durable {
    if size_of::<N::Durable>() > 0 {
        let type_name = std::any::type_name::<N>();
        assert!(!matches!(DETECTION.get(), Detection::Off), "{}", describe_missing_durable(type_name));
        DETECTION.set(Detection::Found { type_name });
    }

    // A box of a type without data allocates nothing, so only a detection leaks memory.
    Box::leak(Box::default())
}
