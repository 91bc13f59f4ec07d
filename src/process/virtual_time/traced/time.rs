//! The virtual clock of a process. Programs read the time with functions that the kernel maps into each process (the vDSO). The simulator
//! overwrites these functions with code that returns the virtual time.
//!
//! The clock stands still while a program handles an input, however long that takes. Otherwise a run would depend on the speed of the
//! machine. Only a program that waits in a loop until the clock has moved needs more: the functions count how often they are called, and
//! after [`FREE_READS`] reads for one input each further read takes [`READ_TIME`].

use std::io;

use super::memory::Memory;

/// Start of virtual time on a program's monotonic clock, in nanoseconds. The value is about three years, which is longer than machines
/// usually run, so that no wait for a deadline ends in real time.
const MONOTONIC_START: u64 = 100_000_000 * 1_000_000_000;

/// Start of virtual time on a program's wall clock, in nanoseconds: the beginning of 2037. This time lies in the future, and its number of
/// seconds still fits into 32 bits.
const WALL_START: u64 = 2_114_380_800 * 1_000_000_000;

/// Number of times that a program can read the clock for one input before the clock moves. Runtimes with many threads read the clock a few
/// hundred times, and not equally often in every run.
const FREE_READS: i64 = 10_000;

/// Virtual time that each further read of the clock takes, in nanoseconds.
const READ_TIME: u32 = 1_000;

/// Result of an unsupported system function (ENOSYS).
const ENOSYS: i64 = -38;

/// Set of the clock ids that show the time of day, with one bit each: CLOCK_REALTIME, CLOCK_REALTIME_COARSE, CLOCK_REALTIME_ALARM,
/// CLOCK_TAI.
const WALL_CLOCK_IDS: u32 = 1 | 1 << 5 | 1 << 8 | 1 << 11;

/// A kind of clock.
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

    /// Returns the kind of a clock id. Ids of the CPU clocks of other threads and processes are negative.
    pub(super) fn from_id(id: u64) -> ClockKind {
        match id as u32 as i32 {
            ..0 | 2 | 3 => ClockKind::Cpu,
            id if id < 32 && WALL_CLOCK_IDS >> id & 1 == 1 => ClockKind::Wall,
            _ => ClockKind::Monotonic,
        }
    }
}

/// A vDSO function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VdsoFunction {
    /// `int clock_gettime(clockid_t clock, struct timespec *at)`
    ClockGettime,
    /// `int gettimeofday(struct timeval *at, void *)`
    Gettimeofday,
    /// `time_t time(time_t *at)`
    Time,
    /// `ssize_t vgetrandom(void *buffer, size_t length, ...)`: returns random numbers. The function is overwritten to return an error, so
    /// that the C library makes a system call instead.
    Getrandom,
}

/// The clock of a process.
#[derive(Clone, Debug)]
pub(super) struct VdsoClock {
    /// Address of the virtual time in the code of the vDSO functions.
    now_address: u64,
    /// Address of the number of reads, minus [`FREE_READS`]. These are the last eight bytes of the stack, which neither the kernel nor a
    /// program uses.
    reads_address: u64,
    /// Offset of this node's clock in nanoseconds. Clocks differ between nodes as between real machines, because some programs seed their
    /// random numbers with the time.
    skew: u64,
    /// The virtual time, in nanoseconds.
    now: u64,
}

impl VdsoClock {
    /// Finds the functions that read the clock in the vDSO of a process, which is a small shared library (ELF), and overwrites them. The
    /// clock shows virtual time plus `skew` nanoseconds.
    ///
    /// # Errors
    /// If the memory of the process cannot be accessed, or contains no functions that read the clock.
    pub(super) fn install(pid: i32, memory: &Memory, skew: u64) -> io::Result<VdsoClock> {
        let missing = |name: &str| io::Error::other(format!("rumormill did not find the program's {name}"));
        let maps = std::fs::read_to_string(format!("/proc/{pid}/maps"))?;
        let range_of = |name: &str| {
            let line = maps.lines().find(|line| line.ends_with(name))?;
            let (start, end) = line.split(' ').next()?.split_once('-')?;
            let address = |text: &str| u64::from_str_radix(text, 16).ok();
            Some((address(start)?, address(end)?))
        };
        let (start, end) = range_of("[vdso]").ok_or_else(|| missing("vDSO"))?;
        let (_, stack_end) = range_of("[stack]").ok_or_else(|| missing("stack"))?;
        let library = ElfImage(memory.read(start, (end - start) as usize)?);
        let functions = library.functions().ok_or_else(|| missing("clock functions"))?;
        let clock_gettime = functions.iter().find(|(_, function)| *function == VdsoFunction::ClockGettime);
        let (clock_gettime, _) = *clock_gettime.ok_or_else(|| missing("clock functions"))?;
        let reads_address = stack_end - 8;
        for (offset, function) in functions {
            let code = function.code(reads_address, clock_gettime.wrapping_sub(offset));
            memory.write(start + offset, &code)?;
        }
        let now_address = start + clock_gettime + NOW_OFFSET;
        let clock = VdsoClock { now_address, reads_address, skew, now: 0 };
        clock.write(memory, -FREE_READS)?;
        Ok(clock)
    }

    /// Returns this clock for the new memory of the process after exec.
    pub(super) fn reinstall(&self, pid: i32, memory: &Memory) -> io::Result<VdsoClock> {
        let clock = VdsoClock { now: self.now, ..VdsoClock::install(pid, memory, self.skew)? };
        clock.write(memory, -FREE_READS)?;
        Ok(clock)
    }

    /// Sets the virtual time that the process sees, at the start of an input.
    pub(super) fn set(&mut self, memory: &Memory, now: u64) -> io::Result<()> {
        self.now = now;
        self.write(memory, -FREE_READS)
    }

    fn write(&self, memory: &Memory, reads: i64) -> io::Result<()> {
        memory.write(self.now_address, &(self.now + self.skew).to_le_bytes())?;
        memory.write(self.reads_address, &reads.to_le_bytes())
    }

    /// Advances the clock by the cost of the program's reads through the vDSO, plus `syscall_reads`. No thread may be running.
    pub(super) fn charge_reads(&mut self, memory: &Memory, syscall_reads: i64) -> io::Result<()> {
        let bytes = memory.read(self.reads_address, 8)?;
        let reads = i64::from_le_bytes(bytes.try_into().expect("eight bytes were read")) + syscall_reads;
        if reads > 0 {
            self.now += reads.cast_unsigned() * u64::from(READ_TIME);
            self.write(memory, 0)?;
        } else if syscall_reads > 0 {
            memory.write(self.reads_address, &reads.to_le_bytes())?;
        }
        Ok(())
    }

    /// Resets virtual time to 0 without changing what the clocks show. Returns the time before the reset.
    pub(super) fn rebase(&mut self) -> u64 {
        self.skew += self.now;
        std::mem::take(&mut self.now)
    }

    /// Returns the virtual time, in nanoseconds.
    pub(super) fn now(&self) -> u64 {
        self.now
    }

    /// Returns what a clock shows, in nanoseconds.
    pub(super) fn read(&self, kind: ClockKind) -> u64 {
        kind.start() + self.skew + self.now
    }

    /// Returns the virtual time at which a clock shows `reading` nanoseconds.
    pub(super) fn to_virtual_time(&self, kind: ClockKind, reading: u64) -> u64 {
        reading.saturating_sub(kind.start() + self.skew)
    }
}

/// Position of the virtual time in the code of `clock_gettime`.
const NOW_OFFSET: u64 = 34;

impl VdsoFunction {
    fn from_symbol(name: &[u8]) -> Option<VdsoFunction> {
        match name {
            b"__vdso_clock_gettime" => Some(VdsoFunction::ClockGettime),
            b"__vdso_gettimeofday" => Some(VdsoFunction::Gettimeofday),
            b"__vdso_time" => Some(VdsoFunction::Time),
            b"__vdso_getrandom" => Some(VdsoFunction::Getrandom),
            _ => None,
        }
    }

    /// Returns the machine code for a function. In the calling convention (System V, x86-64) the first argument is in rdi, the second in
    /// rsi, and the result in rax. `clock_gettime`: distance from this function to `clock_gettime`, which the others call.
    fn code(self, reads_address: u64, clock_gettime: u64) -> Vec<u8> {
        let mut code = Vec::with_capacity(128);
        let mut emit = |bytes: &[u8]| code.extend_from_slice(bytes);
        // A call instruction that begins at `offset`. Its argument counts from its end.
        let call = |offset: u32| {
            let distance = (clock_gettime as u32).wrapping_sub(offset + 5);
            [&[0xe8][..], &distance.to_le_bytes()].concat()
        };
        match self {
            VdsoFunction::ClockGettime => {
                // mov r8, reads_address; inc qword [r8]; mov rax, [r8]
                emit(&[0x49, 0xb8]);
                emit(&reads_address.to_le_bytes());
                emit(&[0x49, 0xff, 0x00, 0x49, 0x8b, 0x00]);
                // xor ecx, ecx; test rax, rax; cmovs rax, rcx: negative numbers count as 0
                emit(&[0x31, 0xc9, 0x48, 0x85, 0xc0, 0x48, 0x0f, 0x48, 0xc1]);
                // imul rax, rax, READ_TIME; mov rcx, now; add rax, rcx
                emit(&[0x48, 0x69, 0xc0]);
                emit(&READ_TIME.to_le_bytes());
                emit(&[0x48, 0xb9]);
                emit(&[0; 8]);
                emit(&[0x48, 0x01, 0xc8]);
                // lea ecx, [rdi - 2]; cmp ecx, 1; jbe divide; test edi, edi; js divide: clocks of the processor start at 0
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

/// A shared library in memory. All numbers in its methods are offsets from its ELF header.
struct ElfImage(Vec<u8>);

/// Sizes of ELF records in bytes (the first two constants), then the types and tags of the needed entries.
const PROGRAM_HEADER_SIZE: u64 = 56;
const SYMBOL_SIZE: u64 = 24;
const PT_LOAD: u64 = 1;
const PT_DYNAMIC: u64 = 2;
const DT_STRTAB: u64 = 5;
const DT_SYMTAB: u64 = 6;

impl ElfImage {
    fn read_uint(&self, offset: u64, length: usize) -> Option<u64> {
        let mut word = [0; 8];
        let offset = usize::try_from(offset).ok()?;
        word[..length].copy_from_slice(self.0.get(offset..offset + length)?);
        Some(u64::from_le_bytes(word))
    }

    fn read_u64(&self, offset: u64) -> Option<u64> {
        self.read_uint(offset, 8)
    }

    fn functions(&self) -> Option<Vec<(u64, VdsoFunction)>> {
        let (headers, count) = (self.read_u64(32)?, self.read_uint(56, 2)?);
        let headers = (0..count).map(|index| headers + index * PROGRAM_HEADER_SIZE);
        let find_header = |kind: u64| headers.clone().find(|offset| self.read_uint(*offset, 4) == Some(kind));
        // Addresses in the library are relative to its preferred load address.
        let load_header = find_header(PT_LOAD)?;
        let base = self.read_u64(load_header + 16)?.wrapping_sub(self.read_u64(load_header + 8)?);
        let dynamic = self.read_u64(find_header(PT_DYNAMIC)? + 8)?;
        let find_table = |tag: u64| {
            let entries = (0..).map(|index| dynamic + 16 * index);
            let mut entries = entries.take_while(|offset| self.read_u64(*offset).is_some_and(|tag| tag != 0));
            Some(
                self.read_u64(entries.find(|offset| self.read_u64(*offset) == Some(tag))? + 8)?
                    .wrapping_sub(base),
            )
        };
        let (strings, symbols) = (find_table(DT_STRTAB)?, find_table(DT_SYMTAB)?);
        // The string table follows the symbol table.
        let symbols =
            (0..strings.checked_sub(symbols)? / SYMBOL_SIZE).map(|index| symbols + index * SYMBOL_SIZE);
        let function = |offset: u64| {
            let name = usize::try_from(strings + self.read_uint(offset, 4)?).ok()?;
            let name = self.0.get(name..)?.split(|byte| *byte == 0).next()?;
            let start = self.follow_jumps(self.read_u64(offset + 8)?.wrapping_sub(base))?;
            Some((start, VdsoFunction::from_symbol(name)?))
        };
        Some(symbols.filter_map(function).collect())
    }

    /// Follows jumps to the actual code of a function. Keeps the marker for indirect jump targets (endbr64) at its start.
    fn follow_jumps(&self, mut offset: u64) -> Option<u64> {
        const ENDBR64: u64 = 0xfa1e_0ff3;
        const JUMP: u64 = 0xe9;
        for _ in 0..3 {
            if self.read_uint(offset, 4)? == ENDBR64 {
                offset += 4;
            }
            if self.read_uint(offset, 1)? != JUMP {
                break;
            }
            let distance = self.read_uint(offset + 1, 4)? as u32 as i32;
            offset = offset.wrapping_add_signed(5 + i64::from(distance));
        }
        Some(offset)
    }
}
