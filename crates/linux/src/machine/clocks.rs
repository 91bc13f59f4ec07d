//! The virtual clocks of a process.
//! Programs read them without a system call, through the [patched vDSO](vdso).
//!
//! Computing takes no time, because a run must not depend on the speed of the machine.
//! Each read of a clock takes [`NANOS_PER_CLOCK_READ`], so that a loop that waits for the clock ends.
//!
//! The plain version reads the counter of each process and writes its table whenever time advances. But most
//! processes of a node sleep through most steps. So changes are written only before a process runs, and its
//! counter is read only after it has run.

use std::io;

use rumormill_node::base::date::Date;

use super::elf::ElfImage;
use crate::ptrace::memory::{Mapping, Memory, NANOS_PER_SECOND, read_mappings};
use crate::table::ClockKind;

mod vdso;

/// Unit of times(2) and of the times in /proc, in nanoseconds.
pub(crate) const NANOS_PER_TICK: u64 = 10_000_000;

/// CLOCK_MONOTONIC at the start of a run, in nanoseconds: about three years.
/// After a power loss it begins at zero.
pub(super) const FIRST_UPTIME_NANOS: i64 = 100_000_000 * NANOS_PER_SECOND.cast_signed();

/// Virtual nanoseconds that each clock read takes.
/// This must exceed 1 us, because .NET repeats a calibration loop until it measures 1 us.
const NANOS_PER_CLOCK_READ: u32 = 2_000;

/// Maximum number of clock reads between two calls of `advance_to`.
/// Each read advances the clock, so the thread then sleeps until the node's time has caught up.
const MAX_READS_AHEAD: u32 = 1_000;

/// The clocks of a process.
#[derive(Clone, Debug)]
pub(crate) struct VdsoClock {
    /// Address of the readings from which the patched functions count.
    table_address: u64,
    /// Address of the counter of clock reads since the last `advance_to`: the top eight bytes of the stack,
    /// which are otherwise unused.
    read_counter_address: u64,
    start_date: Date,
    /// Offset of this node's clocks in nanoseconds.
    /// It differs between nodes, because some programs seed their random numbers with the time.
    skew_nanos: u64,
    /// What the monotonic clock shows at virtual time 0, without that offset.
    uptime_at_zero: i64,
    /// How far the wall clock has moved against the monotonic clock.
    /// While this is unknown, each read of it is a system call.
    wall_offset_nanos: Option<i64>,
    wall_reads: WallReads,
    /// The virtual time of the last `advance_to`, in nanoseconds.
    set_at: u64,
    cpu_nanos_at_set: u64,
    /// Number of clock reads since the last `advance_to` that have been counted.
    charged_reads: u64,
    /// Whether the process's counter may be ahead of `charged_reads`.
    has_run: bool,
    /// Whether the table and the counter have changes that are not in the process's memory yet.
    is_table_outdated: bool,
    is_counter_outdated: bool,
}

/// Whether a fault counts the reads of the wall clock. Each of them must then be a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WallReads {
    Counted,
    Uncounted,
}

impl VdsoClock {
    /// Patches the time functions in the vDSO of a process.
    ///
    /// # Errors
    /// If the memory of the process cannot be accessed, or its functions that read the clock cannot be
    /// patched.
    pub(crate) fn install(
        pid: i32,
        memory: &Memory,
        start_date: Date,
        skew_nanos: u64,
    ) -> io::Result<VdsoClock> {
        let not_found = |name: &str| io::Error::other(format!("rumormill did not find the program's {name}"));
        let mappings = read_mappings(pid)?;
        let find_mapping = |name: &str| mappings.iter().find(|mapping| mapping.name.ends_with(name));
        let &Mapping { start, end, .. } = find_mapping("[vdso]").ok_or_else(|| not_found("vDSO"))?;
        let read_counter_address = find_mapping("[stack]").ok_or_else(|| not_found("stack"))?.end - 8;
        let mut image = ElfImage(memory.read(start, (end - start) as usize)?);
        let table_offset = vdso::patch(&mut image, read_counter_address)?;
        memory.patch(start, &image.0)?;
        Ok(VdsoClock {
            table_address: start + table_offset,
            read_counter_address,
            start_date,
            skew_nanos,
            uptime_at_zero: FIRST_UPTIME_NANOS,
            wall_offset_nanos: None,
            wall_reads: WallReads::Uncounted,
            set_at: 0,
            cpu_nanos_at_set: 0,
            charged_reads: 0,
            has_run: false,
            is_table_outdated: true,
            is_counter_outdated: false,
        })
    }

    /// Patches the new vDSO after exec, keeping the times.
    pub(crate) fn reinstall(&self, pid: i32, memory: &Memory) -> io::Result<VdsoClock> {
        Ok(VdsoClock {
            wall_offset_nanos: self.wall_offset_nanos,
            wall_reads: self.wall_reads,
            uptime_at_zero: self.uptime_at_zero,
            set_at: self.now(),
            cpu_nanos_at_set: self.read(ClockKind::Cpu),
            ..VdsoClock::install(pid, memory, self.start_date, self.skew_nanos)?
        })
    }

    /// Advances the clock to `now` (nanoseconds), and resets the counter of clock reads.
    /// Those may have taken the clock further already.
    pub(crate) fn advance_to(&mut self, memory: &Memory, now: u64) {
        self.charge_for_vdso_reads(memory);
        let cpu_nanos = self.read(ClockKind::Cpu);
        self.set_at = now.max(self.now());
        self.cpu_nanos_at_set = cpu_nanos;
        self.is_counter_outdated |= std::mem::take(&mut self.charged_reads) > 0;
        self.is_table_outdated = true;
    }

    /// Like `advance_to`, but reads and writes at once.
    /// Processes that share their memory also share the table and the counter.
    pub(crate) fn advance_in_shared_memory(&mut self, memory: &Memory, now: u64) {
        self.prepare_run(memory);
        self.advance_to(memory, now);
        self.prepare_run(memory);
    }

    /// Moves the monotonic clock, and no other. The program must not have read it yet.
    pub(crate) fn set_uptime_at_zero(&mut self, nanos: i64) {
        self.uptime_at_zero = nanos;
        self.is_table_outdated = true;
    }

    /// Moves the wall clock, and no other.
    pub(crate) fn set_wall_offset(&mut self, nanos: i64) {
        self.wall_offset_nanos = Some(nanos);
        self.is_table_outdated = true;
    }

    pub(crate) fn set_wall_reads(&mut self, reads: WallReads) {
        self.is_table_outdated |= self.wall_reads != reads;
        self.wall_reads = reads;
    }

    pub(crate) fn wall_offset_nanos(&self) -> Option<i64> {
        self.wall_offset_nanos
    }

    /// Brings the memory of the process up to date. Call it each time before the program's code runs.
    pub(crate) fn prepare_run(&mut self, memory: &Memory) {
        self.has_run = true;
        // The writes fail only if the process has ended.
        if std::mem::take(&mut self.is_counter_outdated) {
            _ = memory.write(self.read_counter_address, &self.charged_reads.to_le_bytes());
        }

        if std::mem::take(&mut self.is_table_outdated) {
            let at_set = |kind| self.origin(kind).saturating_add_unsigned(self.set_at).max(1).cast_unsigned();
            let is_trapped = self.wall_offset_nanos.is_none() || self.wall_reads == WallReads::Counted;
            let wall = if is_trapped { 0 } else { at_set(ClockKind::Wall) };
            let table = [self.cpu_nanos_at_set, at_set(ClockKind::Monotonic), wall];
            _ = memory.patch(self.table_address, table.map(u64::to_le_bytes).as_flattened());
        }
    }

    /// Returns the time until which a thread must sleep, if the process has read the clock
    /// [`MAX_READS_AHEAD`] times since it was set.
    pub(crate) fn throttle_deadline(&self) -> Option<u64> {
        (self.charged_reads >= MAX_READS_AHEAD.into()).then_some(self.now())
    }

    /// Advances the clock by [`NANOS_PER_CLOCK_READ`] for each read through the vDSO that has not been
    /// charged yet.
    pub(crate) fn charge_for_vdso_reads(&mut self, memory: &Memory) {
        if !std::mem::take(&mut self.has_run) {
            return;
        }
        let reads = u64::from(memory.read_u32(self.read_counter_address).unwrap_or(0));
        // The counter goes back if a child of vfork(2), which shares it, has reset it.
        let forgotten_nanos = self.charged_reads.saturating_sub(reads) * u64::from(NANOS_PER_CLOCK_READ);
        self.set_at += forgotten_nanos;
        self.cpu_nanos_at_set += forgotten_nanos;
        self.charged_reads = reads;
    }

    /// Counts a clock read that the tracer emulates (a system call or RDTSC), and charges it together with
    /// the vDSO reads.
    pub(crate) fn charge_for_emulated_read(&mut self, memory: &Memory) {
        self.charge_for_vdso_reads(memory);
        self.charged_reads += 1;
        // This fails only if the process has ended.
        _ = memory.write(self.read_counter_address, &self.charged_reads.to_le_bytes());
    }

    /// Moves `elapsed` nanoseconds from the virtual time into the skew, so that the process's clocks show the
    /// same as before. The clock must have been set to `elapsed` or later.
    pub(crate) fn rebase(&mut self, elapsed: u64) {
        self.skew_nanos += elapsed;
        self.set_at -= elapsed;
    }

    /// Returns the virtual time, in nanoseconds.
    pub(crate) fn now(&self) -> u64 {
        self.set_at + self.charged_reads * u64::from(NANOS_PER_CLOCK_READ)
    }

    /// Returns what a clock would have shown at virtual time 0, if it had always run as it does now.
    fn origin(&self, kind: ClockKind) -> i64 {
        match kind {
            ClockKind::Wall => {
                let start = self.start_date.as_unix_seconds() * NANOS_PER_SECOND + self.skew_nanos;
                start.cast_signed().saturating_add(self.wall_offset_nanos.unwrap_or(0))
            }
            ClockKind::Monotonic => self.uptime_at_zero.saturating_add_unsigned(self.skew_nanos),
            ClockKind::Cpu => self.cpu_nanos_at_set.cast_signed().saturating_sub_unsigned(self.set_at),
        }
    }

    /// Returns what a clock shows, in nanoseconds.
    pub(crate) fn read(&self, kind: ClockKind) -> u64 {
        self.read_at(kind, self.now())
    }

    /// Returns what a clock shows at a virtual time, in nanoseconds.
    pub(crate) fn read_at(&self, kind: ClockKind, time: u64) -> u64 {
        time.saturating_add_signed(self.origin(kind))
    }

    /// Returns the virtual time at which a clock shows `reading` nanoseconds.
    pub(crate) fn to_virtual_time(&self, kind: ClockKind, reading: u64) -> u64 {
        reading.saturating_add_signed(self.origin(kind).saturating_neg())
    }
}
