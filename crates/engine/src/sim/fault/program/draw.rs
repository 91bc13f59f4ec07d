//! Draws the settings of the faults of programs. Their times and their nodes are drawn elsewhere.

use crate::base::byte_size::ByteSize;
use crate::base::id::NodeSet;
use crate::base::rng::Stream;
use crate::base::time::{Offset, Span};
use crate::sim::fault::machine::{
    BadLookups, ChildKill, ClockStep, FullDisk, Hosts, LookupError, NewAddress,
};
use crate::sim::fault::system::{Direction, OneClient, Stop};
use crate::sim::fault::tcp::TcpFault;
use crate::sim::fault::{FaultKind, NemesisKind};

/// The longest step of a clock is a second that is doubled so many times.
const CLOCK_STEP_DOUBLINGS: u64 = 15;

/// The delays of a slow name server, in milliseconds. The longest exceeds both attempts of glibc's resolver.
const LOOKUP_MILLIS: [u64; 4] = [200, 1_000, 3_000, 12_000];

/// The size of a block of a simulated disk, in bytes.
const BLOCK_BYTES: u64 = 4_096;

/// Returns a fault of this kind for these nodes, with random settings.
/// The kind must be one that draws faults of programs.
pub(in crate::sim::fault) fn draw_settings(
    kind: NemesisKind,
    nodes: NodeSet,
    stream: &mut Stream,
) -> FaultKind {
    match kind {
        NemesisKind::Reset => FaultKind::Reset(TcpFault::new(nodes).with_drawn_moment(stream)),
        NemesisKind::SilentDrop => FaultKind::SilentDrop(TcpFault::new(nodes).with_drawn_moment(stream)),
        NemesisKind::Split => FaultKind::Split(TcpFault::new(nodes)),
        NemesisKind::Stop => FaultKind::Stop(Stop::new(nodes)),
        NemesisKind::ClockStep => {
            // Draw a power of two, and then a size below its double, so that each order of magnitude is
            // equally likely.
            let least_seconds = 1 << stream.below(CLOCK_STEP_DOUBLINGS);
            let size = least_seconds + stream.below(least_seconds);
            let seconds = size as i64 * stream.pick_one(&[1, -1]);
            let by = Offset::from_nanos(seconds * 1_000_000_000);
            let after_reads = draw_optional_count(stream);
            FaultKind::ClockStep(ClockStep { nodes, on: Hosts::Nodes, by, after_reads })
        }
        NemesisKind::FullDisk => {
            // With some blocks left, the disk fills up in the middle of a write, or of a series of writes.
            let blocks = draw_optional_count(stream);
            let free = blocks.map(|count| ByteSize::from_bytes(u64::from(count) * BLOCK_BYTES));
            FaultKind::FullDisk(FullDisk { nodes, free, refuses_appends: false })
        }
        NemesisKind::Lookups => {
            let error = stream.pick_one(&[None, Some(LookupError::Servfail), Some(LookupError::Nxdomain)]);
            // The name server either answers with an error at once, or correctly but late.
            let millis = if error.is_none() { stream.pick_one(&LOOKUP_MILLIS) } else { 0 };
            FaultKind::Lookups(BadLookups { nodes, on: Hosts::Both, error, delay: Span::from_millis(millis) })
        }
        NemesisKind::NewAddress => FaultKind::NewAddress(NewAddress { nodes, if_looked_up: true }),
        NemesisKind::KillChild => FaultKind::KillChild(ChildKill { nodes, name: None }),
        NemesisKind::OneClient => {
            let directions = [Direction::Both, Direction::Requests, Direction::Responses];
            let cut = if stream.below(3) == 0 { Some(stream.pick_one(&directions)) } else { None };
            FaultKind::OneClient(OneClient { nodes, client: None, nth: draw_small_count(stream), cut })
        }
        _ => unreachable!("the other kinds draw no faults of programs"),
    }
}

/// Draws a number from 1 to 32 half of the time, and returns `None` otherwise.
fn draw_optional_count(stream: &mut Stream) -> Option<u32> {
    if stream.below(2) == 0 { Some(draw_small_count(stream)) } else { None }
}

/// Draws a number from 1 to 32. Low ones are more likely.
fn draw_small_count(stream: &mut Stream) -> u32 {
    let limit = 2 << stream.below(5);
    1 + stream.below(limit) as u32
}
