//! Stub of `processor` for systems on which a thread cannot be pinned to a processor.

/// Stub of the processor that a thread is pinned to. The type has no values.
#[derive(Debug)]
pub struct PinnedCpu(!);

impl PinnedCpu {
    pub(super) fn pin() -> Option<PinnedCpu> {
        None
    }

    pub fn cpu(&mut self) -> usize {
        match self.0 {}
    }
}

pub(super) fn pin_thread(_: i32, _: usize) {}
