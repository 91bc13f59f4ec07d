//! Reads SQL, Redis and HTTP in the packets of traced programs, and follows requests through their tiers.
//!
//! The observers of the core know no protocol, so commands create them here, with a reader. Nothing in this
//! module can change a verdict or a digest.

use std::io::Write;

use rumormill_core::internal::{
    Focus, PacketReader, Timeline, recorder_with_reader, timeline_with_reader, transcript_with_reader,
};

use crate::watch::recording::Recorder;
use crate::watch::transcript::{Transcript, Window};

mod beside_flows;
pub(crate) mod connections;
mod diagram;
mod flows;
mod transfers;

pub(crate) fn new_reader() -> Box<dyn PacketReader> {
    Box::new(transfers::Transfers::default())
}

/// Returns a timeline that reads packets.
pub fn new_timeline() -> Timeline {
    timeline_with_reader(Timeline::default(), new_reader)
}

/// Returns a timeline that reads packets, for a run whose failure is known.
pub(crate) fn new_focused_timeline(focus: &Focus) -> Timeline {
    timeline_with_reader(Timeline::focused(focus), new_reader)
}

/// Returns a transcript that reads packets.
pub fn new_transcript<W: Write>(out: W, window: Window) -> Transcript<W> {
    transcript_with_reader(Transcript::new(out, window), new_reader)
}

/// Returns a recorder for a page that reads packets.
pub fn new_recorder(window: Window) -> Recorder {
    recorder_with_reader(Recorder::for_page(window), new_reader)
}
