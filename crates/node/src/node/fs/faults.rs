//! Decides which calls of a handler fail because of a fault of its disk.
//!
//! That happens at the call, because the handler needs its result at once. So a handler has the faults that
//! are active when it begins. This module knows no schedule.

use std::io::{self, ErrorKind};
use std::ops::Range;

use crate::base::time::Time;
use crate::node::adapters::LATE_POWER_LOSS;
use crate::node::rare_paths::RarePathSwitch;
use crate::node::volume::{Image, PAGE, to_pages};

/// The rare path on which a failing disk completes a sync. Without it, no later sync of a handler could be
/// the first one to fail.
const SPARED_SYNC: &str = "sync despite a failing disk";

/// Returns whether a node whose sync has failed keeps its power for now.
/// `word` is a random one for this node.
pub fn postpones_power_loss(paths: &RarePathSwitch, now: Time, word: u64) -> bool {
    paths.decide(LATE_POWER_LOSS, now, &mut || word)
}

/// The faults of a disk during one handler.
#[derive(Default)]
pub struct DiskFaults {
    /// `Some` if syncs fail.
    pub syncs: Option<FailingSyncs>,
    /// `Some` if the disk is nearly full.
    pub space: Option<LackOfSpace>,
}

/// A fault that lets syncs fail.
pub struct FailingSyncs {
    /// The rare paths of the run.
    pub rare_paths: Option<RarePathSwitch>,
    /// The time of the handler.
    pub now: Time,
    /// A random word that identifies the handler.
    pub handler: u64,
    /// Whether a sync has failed.
    pub has_hit: bool,
}

/// A fault that leaves little or no space. What the node frees meanwhile does not add to it.
#[derive(Clone, Copy, Debug)]
pub struct LackOfSpace {
    /// The number of new bytes that still fit.
    pub free_bytes: u64,
    /// Whether no file can become longer.
    pub refuses_appends: bool,
    /// Whether a call was cut or refused.
    pub has_hit: bool,
}

impl FailingSyncs {
    /// Returns whether the next sync fails.
    pub(super) fn decide_failure(&mut self) -> bool {
        let is_spared = |paths: &RarePathSwitch| paths.decide(SPARED_SYNC, self.now, &mut || self.handler);
        let fails = !self.rare_paths.as_ref().is_some_and(is_spared);
        self.has_hit |= fails;
        fails
    }
}

impl LackOfSpace {
    /// Takes the space for a write, and returns how many of its bytes fit.
    ///
    /// Space is counted in bytes and not in blocks, so that short records are cut, too. On a real disk that
    /// happens to every record that happens to cross the end of a block.
    pub(super) fn claim(&mut self, file: &Image, bytes: &Range<u64>, sector_bytes: u64) -> u64 {
        let last = if self.refuses_appends { file.size.clamp(bytes.start, bytes.end) } else { bytes.end };
        let mut end = bytes.start;
        for page in to_pages(&(bytes.start..last)) {
            let page_end = last.min((page + 1) * PAGE);
            if file.has_page(page) {
                end = file.size.clamp(end, page_end);
            }

            let granted = self.free_bytes.min(page_end - end);
            self.free_bytes -= granted;
            end += granted;
            if end < page_end {
                break;
            }
        }

        if end < bytes.end {
            self.has_hit = true;
            end -= end % sector_bytes;
        }
        end.saturating_sub(bytes.start)
    }

    /// Takes the space for a folder, and returns whether it fits.
    pub(super) fn claim_folder(&mut self) -> bool {
        self.claim(&Image::default(), &(0..PAGE), PAGE) > 0
    }
}

/// The errors that programs recognise by their numbers, which are the same on every Unix.
#[derive(Clone, Copy, Debug)]
pub(super) enum Errno {
    Io = 5,
    BadDescriptor = 9,
    NoSpace = 28,
}

impl Errno {
    pub(super) fn to_error(self) -> io::Error {
        if cfg!(unix) {
            return io::Error::from_raw_os_error(self as i32);
        }
        match self {
            Errno::Io => io::Error::other("the disk has failed"),
            Errno::BadDescriptor => ErrorKind::PermissionDenied.into(),
            Errno::NoSpace => ErrorKind::StorageFull.into(),
        }
    }
}
