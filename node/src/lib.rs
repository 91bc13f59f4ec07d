//! The interface of a [`Node`], its wire format, and the hosts that run it for real.
//! There is no simulator in this crate.
//!
//! A library that implements a protocol depends on this crate, and on `rumormill` only for its tests and
//! tools. `rumormill` has the same items under the same paths, and its promise for later versions covers
//! those paths here, too.
//!
//! | you want to | look at |
//! |---|---|
//! | write a node | [`node`], and [`workload`] for its requests |
//! | serve it on stdin and stdout | [`stdio`] |
//! | run it in your own event loop | [`driver`] |
//! | keep its state on disk | [`data_folder`] |

#[doc(hidden)]
pub mod base;
#[doc(hidden)]
pub mod internal;
pub mod node;
pub mod workload;

#[doc(inline)]
pub use base::byte_size::ByteSize;
#[doc(inline)]
pub use base::id::{Members, NodeId};
#[doc(inline)]
pub use base::value::{Value, ValueSet};
#[doc(hidden)]
pub use base::{hash, topology};
#[doc(inline)]
pub use base::{id, ratio, rng, time, value};
#[cfg(any(feature = "log", feature = "tracing"))]
pub use node::notes;
pub use node::{Context, Node, data_folder, driver, library, solo};
#[doc(inline)]
pub use node::{service, stdio, wire};
/// The crate `rand`, in the version that [`Context::rng`] works with.
pub use rand;

/// Compiles the code example of the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
