//! The virtual clock of a process. Programs read the time with functions that the kernel maps into each process (the vDSO). The simulator
//! overwrites these functions with code that returns the virtual time.
//!
//! Computing takes no time, because a run must not depend on the speed of the machine. Each read of the clock takes
//! [`NANOS_PER_CLOCK_READ`], so that a loop that waits for the clock ends.

use std::io;

use super::elf::ElfImage;
use super::memory::{Mapping, Memory, read_mappings};

pub(super) const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// CLOCK_MONOTONIC at virtual time 0, in nanoseconds: about three years. This exceeds the uptime of most machines, so the kernel
/// sees a deadline that a program computes from this clock as far in the future.
const MONOTONIC_START: u64 = 100_000_000 * NANOS_PER_SECOND;

/// CLOCK_REALTIME at virtual time 0, in nanoseconds: 2037-01-01, which is in the future but still fits a 32-bit `time_t`.
const WALL_START: u64 = 2_114_380_800 * NANOS_PER_SECOND;

/// Virtual nanoseconds that each clock read takes. This must exceed 1 us, because .NET repeats a calibration loop until it measures 1 us.
const NANOS_PER_CLOCK_READ: u32 = 2_000;

/// Maximum number of clock reads between two `set` calls. Each read advances the clock, so the thread then sleeps until the node's
/// time has caught up.
const MAX_READS_AHEAD: u32 = 1_000;

const ENOSYS: i64 = -38;

/// Bit mask of the wall clock ids: CLOCK_REALTIME, CLOCK_REALTIME_COARSE, CLOCK_REALTIME_ALARM and CLOCK_TAI.
const WALL_CLOCK_IDS: u32 = 1 | 1 << 5 | 1 << 8 | 1 << 11;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClockKind {
    Wall,
    Monotonic,
    /// CPU time of a thread or process. This clock advances with virtual time, as if the process were never idle.
    Cpu,
}

impl ClockKind {
    /// Returns what the clock shows at the start of virtual time, in nanoseconds, without the node's offset.
    fn start(self) -> u64 {
        match self {
            ClockKind::Wall => WALL_START,
            ClockKind::Monotonic => MONOTONIC_START,
            ClockKind::Cpu => 0,
        }
    }

    /// Classifies a `clockid_t`. CPU clocks are 2 (this process), 3 (this thread) and negative ids (other threads and processes).
    pub(super) fn from_id(id: u64) -> ClockKind {
        match id as u32 as i32 {
            ..0 | 2 | 3 => ClockKind::Cpu,
            id if id < 32 && WALL_CLOCK_IDS >> id & 1 == 1 => ClockKind::Wall,
            _ => ClockKind::Monotonic,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VdsoFunction {
    /// `int clock_gettime(clockid_t clock, struct timespec *at)`
    ClockGettime,
    /// `int gettimeofday(struct timeval *at, void *)`
    Gettimeofday,
    /// `time_t time(time_t *at)`
    Time,
    /// `ssize_t vgetrandom(void *buffer, size_t length, ...)`. Patched to return an error, so that the C library makes a system call instead.
    Getrandom,
}

/// The clock of a process.
#[derive(Clone, Debug)]
pub(super) struct VdsoClock {
    /// Address of the immediate operand that holds the time in the patched `clock_gettime`.
    now_address: u64,
    /// Address of the counter of clock reads since the last `set`: the top eight bytes of the stack, which are otherwise unused.
    read_counter_address: u64,
    /// Offset of this node's clock in nanoseconds. It differs between nodes, because some programs seed their random numbers with the time.
    skew_nanos: u64,
    /// The virtual time, in nanoseconds.
    now: u64,
    /// Number of clock reads whose cost has already been added to `now`.
    charged_reads: u64,
}

impl VdsoClock {
    /// Patches the time functions in the vDSO of a process, so that they return virtual time plus `skew_nanos` nanoseconds.
    ///
    /// # Errors
    /// If the memory of the process cannot be accessed, or contains no functions that read the clock.
    pub(super) fn install(pid: i32, memory: &Memory, skew_nanos: u64) -> io::Result<VdsoClock> {
        let not_found = |name: &str| io::Error::other(format!("rumormill did not find the program's {name}"));
        let mappings = read_mappings(pid)?;
        let find_mapping = |name: &str| mappings.iter().find(|mapping| mapping.name.ends_with(name));
        let &Mapping { start, end, .. } = find_mapping("[vdso]").ok_or_else(|| not_found("vDSO"))?;
        let stack_end = find_mapping("[stack]").ok_or_else(|| not_found("stack"))?.end;
        let vdso = ElfImage(memory.read(start, (end - start) as usize)?);
        let clock_gettime = vdso.find_function("__vdso_clock_gettime");
        let clock_gettime = clock_gettime.ok_or_else(|| not_found("clock functions"))?;
        let read_counter_address = stack_end - 8;
        for (name, function) in VdsoFunction::SYMBOLS {
            let Some(offset) = vdso.find_function(name) else { continue };
            let code = function.machine_code(read_counter_address, clock_gettime.wrapping_sub(offset));
            memory.write(start + offset, &code)?;
        }
        let now_address = start + clock_gettime + NOW_OFFSET;
        Ok(VdsoClock { now_address, read_counter_address, skew_nanos, now: 0, charged_reads: 0 })
    }

    /// Patches the new vDSO after exec, keeping the time and the skew. Call `set` on the result before the process runs.
    pub(super) fn reinstall(&self, pid: i32, memory: &Memory) -> io::Result<VdsoClock> {
        Ok(VdsoClock { now: self.now, ..VdsoClock::install(pid, memory, self.skew_nanos)? })
    }

    /// Sets the virtual time that the process sees, in nanoseconds, and resets its counter of clock reads.
    pub(super) fn set(&mut self, memory: &Memory, now: u64) -> io::Result<()> {
        self.now = now;
        if std::mem::take(&mut self.charged_reads) > 0 {
            memory.write(self.read_counter_address, &[0; 8])?;
        }
        memory.write(self.now_address, &(now + self.skew_nanos).to_le_bytes())
    }

    /// Returns the time until which a thread must sleep, if the process has read the clock [`MAX_READS_AHEAD`] times since it was set.
    pub(super) fn throttle_deadline(&self) -> Option<u64> {
        (self.charged_reads >= MAX_READS_AHEAD.into()).then_some(self.now)
    }

    /// Advances the clock by [`NANOS_PER_CLOCK_READ`] for each read through the vDSO that has not been charged yet.
    pub(super) fn charge_for_vdso_reads(&mut self, memory: &Memory) {
        self.charge_up_to(self.read_count(memory));
    }

    /// Counts a clock read that the tracer emulates (a system call or RDTSC), and charges it together with the vDSO reads.
    pub(super) fn charge_for_emulated_read(&mut self, memory: &Memory) {
        let reads = self.read_count(memory) + 1;
        self.charge_up_to(reads);
        // This fails only if the process has ended.
        _ = memory.write(self.read_counter_address, &reads.to_le_bytes());
    }

    fn read_count(&self, memory: &Memory) -> u64 {
        memory.read_u32(self.read_counter_address).unwrap_or(0).into()
    }

    fn charge_up_to(&mut self, reads: u64) {
        self.now += reads.saturating_sub(self.charged_reads) * u64::from(NANOS_PER_CLOCK_READ);
        self.charged_reads = reads;
    }

    /// Moves `elapsed` nanoseconds from the virtual time into the skew, so that the process's clocks show the same as before.
    pub(super) fn rebase(&mut self, elapsed: u64) {
        self.skew_nanos += elapsed;
        self.now -= elapsed;
    }

    /// Returns the virtual time, in nanoseconds.
    pub(super) fn now(&self) -> u64 {
        self.now
    }

    /// Returns what a clock shows, in nanoseconds.
    pub(super) fn read(&self, kind: ClockKind) -> u64 {
        kind.start() + self.skew_nanos + self.now
    }

    /// Returns the virtual time at which a clock shows `reading` nanoseconds.
    pub(super) fn to_virtual_time(&self, kind: ClockKind, reading: u64) -> u64 {
        reading.saturating_sub(kind.start() + self.skew_nanos)
    }
}

/// Byte offset of the immediate operand that holds the time in the patched `clock_gettime`.
const NOW_OFFSET: u64 = 40;

impl VdsoFunction {
    const SYMBOLS: [(&str, VdsoFunction); 4] = [
        ("__vdso_clock_gettime", VdsoFunction::ClockGettime),
        ("__vdso_gettimeofday", VdsoFunction::Gettimeofday),
        ("__vdso_time", VdsoFunction::Time),
        ("__vdso_getrandom", VdsoFunction::Getrandom),
    ];

    /// Assembles the machine code that replaces this function (System V x86-64 ABI: arguments in rdi and rsi, result in rax).
    ///
    /// `clock_gettime_distance` is the number of bytes from this function to `clock_gettime`.
    fn machine_code(self, read_counter_address: u64, clock_gettime_distance: u64) -> Vec<u8> {
        let mut code = Vec::with_capacity(128);
        let mut emit = |bytes: &[u8]| code.extend_from_slice(bytes);
        // Encodes `call clock_gettime` at byte `offset`. The displacement is relative to the end of the 5-byte instruction.
        let call = |offset: u32| {
            let distance = (clock_gettime_distance as u32).wrapping_sub(offset + 5);
            [&[0xe8][..], &distance.to_le_bytes()].concat()
        };
        match self {
            VdsoFunction::ClockGettime => {
                // mov r8, read_counter_address; inc qword [r8]; mov rax, [r8]
                emit(&[0x49, 0xb8]);
                emit(&read_counter_address.to_le_bytes());
                emit(&[0x49, 0xff, 0x00, 0x49, 0x8b, 0x00]);
                // cmp eax, MAX_READS_AHEAD; jb compute; mov eax, SYS_clock_gettime; syscall; ret
                emit(&[0x3d]);
                emit(&MAX_READS_AHEAD.to_le_bytes());
                emit(&[0x72, 8, 0xb8, 228, 0, 0, 0, 0x0f, 0x05, 0xc3]);
                // compute: imul rax, rax, NANOS_PER_CLOCK_READ; mov rcx, now; add rax, rcx
                emit(&[0x48, 0x69, 0xc0]);
                emit(&NANOS_PER_CLOCK_READ.to_le_bytes());
                emit(&[0x48, 0xb9]);
                emit(&[0; 8]);
                emit(&[0x48, 0x01, 0xc8]);
                // lea ecx, [rdi - 2]; cmp ecx, 1; jbe divide; test edi, edi; js divide: CPU-time clocks start at 0
                emit(&[0x8d, 0x4f, 0xfe, 0x83, 0xf9, 0x01, 0x76, 37, 0x85, 0xff, 0x78, 33]);
                // mov rdx, MONOTONIC_START; mov ecx, WALL_CLOCK_IDS; bt ecx, edi; jnc add; mov rdx, WALL_START; add: add rax, rdx
                emit(&[0x48, 0xba]);
                emit(&MONOTONIC_START.to_le_bytes());
                emit(&[0xb9]);
                emit(&WALL_CLOCK_IDS.to_le_bytes());
                emit(&[0x0f, 0xa3, 0xf9, 0x73, 10, 0x48, 0xba]);
                emit(&WALL_START.to_le_bytes());
                emit(&[0x48, 0x01, 0xd0]);
                // divide: xor edx, edx; mov ecx, 1000000000; div rcx; mov [rsi], rax; mov [rsi + 8], rdx
                emit(&[0x31, 0xd2, 0xb9, 0x00, 0xca, 0x9a, 0x3b, 0x48, 0xf7, 0xf1, 0x48, 0x89, 0x06]);
                emit(&[0x48, 0x89, 0x56, 0x08]);
                // xor eax, eax; ret
                emit(&[0x31, 0xc0, 0xc3]);
            }
            VdsoFunction::Gettimeofday => {
                // test rdi, rdi; je end; push rdi; mov rsi, rdi; xor edi, edi; call clock_gettime; pop rdi
                emit(&[0x48, 0x85, 0xff, 0x74, 29, 0x57, 0x48, 0x89, 0xfe, 0x31, 0xff]);
                emit(&call(11));
                // mov rax, [rdi + 8]; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax
                emit(&[0x5f, 0x48, 0x8b, 0x47, 0x08, 0x31, 0xd2, 0xb9, 0xe8, 0x03, 0x00, 0x00, 0xf7, 0xf1]);
                emit(&[0x48, 0x89, 0x47, 0x08]);
                // end: xor eax, eax; ret
                emit(&[0x31, 0xc0, 0xc3]);
            }
            VdsoFunction::Time => {
                // push rdi; sub rsp, 16; mov rsi, rsp; xor edi, edi; call clock_gettime
                emit(&[0x57, 0x48, 0x83, 0xec, 0x10, 0x48, 0x89, 0xe6, 0x31, 0xff]);
                emit(&call(10));
                // pop rax; pop rdx; pop rdi; test rdi, rdi; je end; mov [rdi], rax; end: ret
                emit(&[0x58, 0x5a, 0x5f, 0x48, 0x85, 0xff, 0x74, 3, 0x48, 0x89, 0x07, 0xc3]);
            }
            VdsoFunction::Getrandom => {
                // mov rax, ENOSYS; ret
                emit(&[0x48, 0xb8]);
                emit(&ENOSYS.to_le_bytes());
                emit(&[0xc3]);
            }
        }
        code
    }
}
