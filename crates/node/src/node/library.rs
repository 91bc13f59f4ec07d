//! Building blocks for wrapping a library as a node: its own types or bytes as messages, random numbers,
//! timer ids and reliable connections.
//!
//! A wrapper passes each input to the library, and turns the library's answers into effects.
//! `docs/guides/libraries.md` shows a complete one.

mod connections;
mod handler_rng;
mod packet;
mod timer_map;
pub(crate) mod wrappers;

pub use connections::{Arrival, Connections, Frame};
pub use handler_rng::HandlerRng;
pub use packet::Packet;
pub use timer_map::TimerMap;
pub use wrappers::{Opaque, Portable};
