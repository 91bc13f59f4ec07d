//! Reads SQL, Redis and HTTP in the packets of traced programs, and follows requests through their tiers.
//!
//! The observers of the engine know no protocol, so commands create them here, with a reader. Nothing in this
//! module can change a verdict or a digest.

use std::io::Write;

use rumormill_diagram::packets::PacketReader;
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::transcript::{Transcript, Window};

use crate::recording::Recorder;

mod beside_flows;
pub mod connections;
mod diagram;
mod flows;
mod transfers;

pub fn new_reader() -> Box<dyn PacketReader> {
    Box::new(transfers::Transfers::default())
}

/// Returns a timeline that reads packets.
pub fn new_timeline() -> Timeline {
    Timeline::default().with_packet_reader(new_reader)
}

/// Returns a timeline that reads packets, for a run whose failure is known.
pub fn new_focused_timeline(focus: &Focus) -> Timeline {
    Timeline::focused(focus).with_packet_reader(new_reader)
}

/// Returns a transcript that reads packets.
pub fn new_transcript<W: Write>(out: W, window: Window) -> Transcript<W> {
    Transcript::new(out, window).with_packet_reader(new_reader)
}

/// Returns a recorder for a page that reads packets.
pub fn new_recorder(window: Window) -> Recorder {
    Recorder::for_page(window).with_packet_reader(new_reader)
}
