//! The built-in protocols, and the registry of all protocols by name.

#[cfg(feature = "cli")]
mod registry;

#[cfg(feature = "cli")]
pub use crate::former_names::protocol::*;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub use registry::{ProtocolEntry, glossary, schema};
#[cfg(feature = "cli")]
pub use registry::{Protocols, all};
#[doc(inline)]
pub use rumormill_core::protocol::*;
