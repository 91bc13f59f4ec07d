//! The interface through which observers read the packets of traced programs.
//!
//! Nodes in Rust send no packets, so this package has no reader, and knows neither TCP nor the protocols
//! above it. An observer without a reader shows a packet like any other message.

use std::fmt::Debug;
use std::panic::{RefUnwindSafe, UnwindSafe};

use rumormill_engine::base::time::Time;
use rumormill_engine::sim::{PacketHost, TraceEvent};

use crate::selection::timeline::Fate;
use crate::selection::{Focus, Selection, Timeline};

/// Whether a packet has reached its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    Delivered,
    Dropped,
}

/// How a packet has travelled.
#[derive(Clone, Copy, Debug)]
pub struct Passage {
    pub src: PacketHost,
    pub dst: PacketHost,
    pub sent: Time,
    /// When it arrives or is dropped.
    pub at: Time,
    /// The number of that event in the run.
    pub serial: u64,
    pub fate: Fate,
}

/// A packet in words.
#[derive(Clone, Debug, Default)]
pub struct PacketText {
    /// The requests or responses that it completes, in one line.
    pub messages: Option<String>,
    /// Its JSON body with those words in place of the bytes, if its protocol is binary.
    pub readable_body: Option<String>,
}

/// A consumer of a function that selects a number of rows, and of the number that the diagram should have.
pub type DrawRows<'a> = &'a mut dyn FnMut(&dyn Fn(usize) -> Selection, usize);

/// A function that returns a reader for a new run.
pub type NewPacketReader = fn() -> Box<dyn PacketReader>;

/// A reader of the packets of one run, in their order.
pub trait PacketReader: Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Reads the next message. One that is no packet has no words.
    fn read(&mut self, body: &str, arrival: Arrival) -> PacketText;

    /// Reads the next message, and keeps it for [`select`](PacketReader::select).
    fn keep(&mut self, passage: Passage, body: &str) -> PacketText;

    /// Returns the serial number of the first kept packet after this time.
    fn find_serial_after(&self, time: Time) -> Option<u64>;

    /// Returns the time from which there was no room for packets, if there is one.
    fn full_at(&self) -> Option<Time>;

    /// Returns whether a kept packet comes from a client program.
    fn has_clients(&self) -> bool;

    /// Calls `draw` once, for a diagram of about `height` rows that follows the requests of clients.
    fn select(&self, timeline: &Timeline, focus: &Focus, height: usize, draw: DrawRows<'_>);

    /// Returns a reader for another run.
    fn to_empty(&self) -> Box<dyn PacketReader>;

    /// Returns a copy.
    fn to_copy(&self) -> Box<dyn PacketReader>;
}

impl Clone for Box<dyn PacketReader> {
    fn clone(&self) -> Self {
        self.to_copy()
    }
}

/// Passes the message of an event to the reader, and returns the reader's description of it.
/// The description is empty if there is no reader, no message, or only the message of a Rust node.
pub fn read_event(reader: &mut Option<Box<dyn PacketReader>>, event: &TraceEvent<'_>) -> PacketText {
    let (body, arrival) = match *event {
        TraceEvent::Deliver(_, body) | TraceEvent::Packet { body, .. } => (body, Arrival::Delivered),
        TraceEvent::Drop(_, _, body) => (body, Arrival::Dropped),
        _ => return PacketText::default(),
    };
    match reader {
        // A message with a type name comes from a Rust node, and is no packet. Serializing millions of them
        // would take long.
        Some(reader) if body.type_name().is_none() => reader.read(&body.body(), arrival),
        Some(_) | None => PacketText::default(),
    }
}
