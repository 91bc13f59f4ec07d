//! Shows a run to a reader: the events that explain its failure as a diagram, all events as a transcript, and
//! its packets as a capture.
//!
//! Each part is an [`Observer`](rumormill_engine::sim::Observer) of untyped records, so it knows no protocol.

pub mod capture;
pub mod packets;
pub mod selection;
pub mod sequence_diagram;
pub mod transcript;
