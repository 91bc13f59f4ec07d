//! The simulator of rumormill with its nodes, workloads and judges.
//!
//! Use the package `rumormill`, which re-exports all that its users need.
//! Only the paths that it also has are stable: other items are public whenever `rumormill` needs them.

#[doc(hidden)]
pub mod base;
#[cfg(feature = "epidemic")]
#[doc(hidden)]
pub mod epidemic;
#[doc(hidden)]
pub mod internal;
pub mod node;
pub mod protocol;
pub mod run;
pub mod scenario;
#[doc(hidden)]
pub mod sim;
#[doc(hidden)]
pub mod watch;
pub mod workload;

#[doc(inline)]
pub use base::byte_size::ByteSize;
#[doc(inline)]
pub use base::id::{Members, NodeId};
pub use base::time;
pub use base::value::{Value, ValueSet};
#[doc(hidden)]
pub use base::{figure, hash, id, ratio, rng, text, topology, value};
pub use node::library;
pub use node::solo;
#[doc(hidden)]
pub use node::{service, stdio, wire};
pub use rand;
pub use rumormill_node::{data_folder, driver};
#[doc(hidden)]
pub use rumormill_node::{former_name, identifiers};
#[cfg(any(test, feature = "proptest"))]
pub use run::strategy;
pub use run::{cluster, explore};
#[doc(hidden)]
pub use run::{shrink, why};
