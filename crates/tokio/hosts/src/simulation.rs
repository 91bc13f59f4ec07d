//! Runs a test. Each host is one node of the simulator, with a runtime of tokio and a small kernel.
//!
//! ARCHITECTURE.md has the layers of these parts.

mod host;
pub(crate) mod os;
pub(crate) mod search;
mod session;
