//! One execution of a step: its number, its random choices, and what it records for a judge.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;

use rumormill_node::rng::{Key, Stream};

/// The logarithm of the largest random size, 256 KiB. That is four times the buffer of a connection and the
/// first window of HTTP/2.
const MAX_SIZE_BITS: u64 = 18;

/// The logarithms of the smallest size, of which so many consecutive ids share one. The ids of a run are
/// consecutive, so some runs have only large messages. A few among many small ones do not exhaust a window.
const MIN_SIZE_BITS: [u64; 3] = [0, 0, 15];
const IDS_PER_RANGE: u64 = 1_024;

/// One execution of a step.
#[non_exhaustive]
pub struct Step {
    id: u64,
    host_index: usize,
    rng: RefCell<Stream>,
    calls: RefCell<BTreeMap<String, RegisterCall>>,
    /// Tells the judge of a write at once, because the step may never return.
    announce_write: Box<dyn Fn(&str)>,
}

#[derive(Clone, Copy, PartialEq)]
enum RegisterCall {
    Write,
    Read(Option<u64>),
}

impl Step {
    pub(crate) fn new(id: u64, host_index: usize, announce_write: Box<dyn Fn(&str)>) -> Step {
        let rng = RefCell::new(Key::new(id, "step").stream());
        Step { id, host_index, rng, calls: RefCell::default(), announce_write }
    }

    /// Returns a number above 0 that no other step of the run has. Later steps may have lower numbers.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Returns the number at the end of the host's name, or 0 for a single host.
    pub fn host_index(&self) -> usize {
        self.host_index
    }

    /// Returns a random number below `bound`. Unlike those of `rand`, it stays the same while a run is
    /// shrunk.
    ///
    /// # Panics
    /// If `bound` is 0.
    #[track_caller]
    pub fn random_below(&self, bound: u64) -> u64 {
        assert!(bound > 0, "no number is below 0");
        self.rng.borrow_mut().below(bound)
    }

    /// Returns a random size for a message or a value, from 0 to 262,145 bytes.
    ///
    /// In most runs, each order of magnitude is as likely as any other. In some, all sizes are 32 KiB or
    /// more. A quarter of the sizes are within one byte of a power of two, where windows and buffers end. As
    /// with [`random_below`](Step::random_below), the size stays the same while a run is shrunk.
    pub fn random_size(&self) -> usize {
        let min_bits = Key::new(self.id / IDS_PER_RANGE, "sizes").stream().pick_one(&MIN_SIZE_BITS);
        let mut rng = self.rng.borrow_mut();
        let size = if rng.below(4) == 0 {
            let power_of_two = 1 << (min_bits + rng.below(MAX_SIZE_BITS + 1 - min_bits));
            power_of_two + rng.below(3) - 1
        } else {
            let lowest = 1 << (min_bits + rng.below(MAX_SIZE_BITS - min_bits));
            lowest + rng.below(lowest)
        };
        size as usize
    }

    /// Returns the record of this step's call on the register with this key.
    pub fn register(&self, key: impl Display) -> Register<'_> {
        Register { step: self, key: key.to_string() }
    }

    pub(crate) fn has_used_registers(&self) -> bool {
        !self.calls.borrow().is_empty()
    }

    /// Returns the value that it has read from each register.
    pub(crate) fn into_reads(self) -> BTreeMap<String, Option<u64>> {
        let mut reads = BTreeMap::new();
        for (key, call) in self.calls.into_inner() {
            if let RegisterCall::Read(value) = call {
                reads.insert(key, value);
            }
        }
        reads
    }
}

/// The record of one read or write. The test fails unless those of each key are linearizable: each call takes
/// effect at one instant within its step.
///
/// A register is empty at first. A step may make one call on each key.
#[must_use = "call `begin_write` or `record_read`"]
#[non_exhaustive]
pub struct Register<'a> {
    step: &'a Step,
    key: String,
}

impl Register<'_> {
    /// Records that the step is about to write, and returns the value that it must write.
    /// If the step succeeds, the write must have taken effect. Otherwise it may do so at any later time.
    ///
    /// # Panics
    /// If the step has already made a call on this key.
    #[must_use = "the step must write this value"]
    #[track_caller]
    pub fn begin_write(self) -> u64 {
        self.record(RegisterCall::Write);
        (self.step.announce_write)(&self.key);
        self.step.id
    }

    /// Records the value that the step has read, or `None` for an empty register.
    /// It counts only if the step succeeds.
    ///
    /// # Panics
    /// If the step has already made a call on this key.
    #[track_caller]
    pub fn record_read(self, value: Option<u64>) {
        self.record(RegisterCall::Read(value));
    }

    #[track_caller]
    fn record(&self, call: RegisterCall) {
        let earlier = self.step.calls.borrow_mut().insert(self.key.clone(), call);
        assert!(
            earlier.is_none(),
            "a step has two calls on the register `{}`, whose order the judge cannot see; make them two steps",
            self.key
        );
    }
}
