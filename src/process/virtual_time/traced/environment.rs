//! The virtual environment of a traced process: the time, its process id, random numbers and timers. Their values are the same in every run
//! with the same seed, and differ from node to node.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use nix::libc;

use super::alarms::{AlarmResult, Alarms};
use super::calls::{EnvironmentRequest, Syscall, SyscallTimeout};
use super::elf::ElfImage;
use super::memory::Memory;
use super::python_random::{Generators, random_bytes};
use super::time::{ClockKind, VdsoClock};
use super::tracee::Tracee;
use crate::base::rng::Stream;
use crate::process::virtual_time::Incarnation;

/// The environment that one process sees.
#[derive(Debug)]
pub(super) struct VirtualEnvironment {
    pub(super) pid: i32,
    /// 0 for the first process of a node. Child processes are numbered in the order of their creation.
    pub(super) number: u64,
    /// Number of programs that the process has executed, and of its reads of the time-stamp counter.
    exec_count: u64,
    rdtsc_count: u64,
    pub(super) incarnation: Incarnation,
    pub(super) memory: Memory,
    pub(super) clock: VdsoClock,
    pub(super) alarms: Alarms,
    rng: Stream,
    /// Random numbers that only the C library and the kernel use.
    libc_rng: Stream,
    /// Python's random number generators, if the process is a template for several seeds.
    pub(super) generators: Option<Generators>,
    is_go: bool,
    /// Whether the program is Ruby's interpreter, and has not asked for random numbers.
    awaits_ruby_salt: bool,
    /// Number of random bytes that the process got for hash functions, which have the same salt for all seeds.
    salt_bytes: u64,
    /// Whether the process may be computing a seed: it has asked for random bytes, and since then only for more random bytes, its process
    /// id and its resource usage.
    may_compute_seed: bool,
    /// Whether the process always sees its invented id. Servers seed their random numbers with it.
    pub(super) hides_pid: bool,
}

/// Width of the range from which a node's clock offset is drawn, in nanoseconds. Each node has a range of its own, so no two clocks agree.
const CLOCK_OFFSET_RANGE: u64 = 40_000;

/// First process id that the simulator invents. It is larger than any real process id (pid_max).
pub(super) const FIRST_VIRTUAL_PID: u64 = 1 << 23;

/// Number of invented process ids for each node. Each restart of a node uses the next id.
const PIDS_PER_NODE: u64 = 1 << 10;

/// Maximum number of random bytes that one system call writes.
const MAX_RANDOM_BYTES: u64 = 1 << 25;

/// Time that is added to every wait, in nanoseconds. Linux delays timeouts by up to 50 us unless a program changes this timer slack
/// (prctl(2)). With this slack, even a sleep of length 0 advances virtual time.
const TIMER_SLACK: u64 = 50_000;

/// Key in the auxiliary vector for the address of 16 random bytes, which the kernel gives every program (AT_RANDOM).
const AT_RANDOM: u64 = 25;

impl VirtualEnvironment {
    /// Creates the environment of a traced process.
    pub(super) fn new(pid: i32, incarnation: Incarnation) -> io::Result<VirtualEnvironment> {
        // The offset does not depend on the seed, because the process may be a [template](super::fork_server) for several seeds.
        let offset = Incarnation { seed: 0, ..incarnation }.key().stream().below(CLOCK_OFFSET_RANGE)
            + u64::from(incarnation.node.0) * CLOCK_OFFSET_RANGE;
        let memory = Memory::open(pid)?;
        let clock = VdsoClock::install(pid, &memory, offset)?;
        let (rng, libc_rng) = (incarnation.key().stream(), incarnation.key().with(1).stream());
        let mut environment = VirtualEnvironment {
            pid,
            number: 0,
            exec_count: 0,
            rdtsc_count: 0,
            incarnation,
            memory,
            clock,
            alarms: Alarms::default(),
            rng,
            libc_rng,
            generators: None,
            awaits_ruby_salt: false,
            salt_bytes: 0,
            is_go: false,
            may_compute_seed: false,
            hides_pid: false,
        };
        environment.init_program()?;
        Ok(environment)
    }

    /// Creates the environment of a process that was forked from this one.
    pub(super) fn for_fork(&self, pid: i32, incarnation: Incarnation) -> io::Result<VirtualEnvironment> {
        let memory = Memory::open(pid)?;
        // A process is only forked for another seed if it has drawn no random numbers, except to salt its hashes and to seed Python's
        // generators.
        let rng = if incarnation == self.incarnation {
            self.rng.clone()
        } else {
            let mut rng = incarnation.key().stream();
            random_bytes(self.salt_bytes, &mut rng);
            self.generators.iter().try_for_each(|generators| generators.reseed(&memory, &mut rng))?;
            rng
        };
        Ok(VirtualEnvironment {
            pid,
            incarnation,
            memory,
            clock: self.clock.clone(),
            alarms: self.alarms.for_fork(pid),
            rng,
            libc_rng: self.libc_rng.clone(),
            generators: None,
            ..*self
        })
    }

    /// Creates the environment of a child process that the program has started.
    pub(super) fn for_child(&self, pid: i32, number: u64) -> io::Result<VirtualEnvironment> {
        let rng = self.incarnation.key().with(3).with(number).stream();
        let forked = self.for_fork(pid, self.incarnation)?;
        Ok(VirtualEnvironment { number, rng, alarms: Alarms::default(), ..forked })
    }

    /// Adapts the environment after exec. The process has new memory, and is stopped at its first instruction.
    pub(super) fn on_exec(&mut self) -> io::Result<()> {
        self.memory = Memory::open(self.pid)?;
        self.clock = self.clock.reinstall(self.pid, &self.memory)?;
        self.alarms.on_exec();
        self.exec_count += 1;
        self.libc_rng = self.incarnation.key().with(1).with(self.number).with(self.exec_count).stream();
        self.generators.iter_mut().for_each(Generators::on_exec);
        self.init_program()
    }

    /// Whether the program was built by Go's compiler.
    pub(super) fn is_go(&self) -> bool {
        self.is_go
    }

    fn init_program(&mut self) -> io::Result<()> {
        self.is_go = is_go_binary(self.pid)?;
        let program = std::fs::read_link(format!("/proc/{}/exe", self.pid))?;
        self.awaits_ruby_salt =
            program.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"ruby"));
        self.clock.set(&self.memory, self.clock.now())?;
        let auxv = std::fs::read(format!("/proc/{}/auxv", self.pid))?;
        let words = auxv.as_chunks::<8>().0.iter().map(|word| u64::from_le_bytes(*word));
        let words: Vec<u64> = words.collect();
        match words.as_chunks::<2>().0.iter().find(|[key, _]| *key == AT_RANDOM) {
            Some([_, address]) => self.memory.write(*address, &random_bytes(16, &mut self.libc_rng)),
            None => Ok(()),
        }
    }

    /// Whether a program only salts its hash function with the random numbers of this call. Like the hash seeds of [other
    /// languages](crate::process::virtual_time::lockstep::deterministic_env), Ruby's salt does not depend on the seed of the run.
    fn salts_hashes(&self, call: &Syscall) -> bool {
        self.awaits_ruby_salt && call.salts_ruby()
    }

    /// Whether a template for several seeds can go on after this call, although it returns random numbers.
    pub(super) fn is_same_for_all_seeds(&self, call: &Syscall) -> bool {
        self.salts_hashes(call) || (call.seeds_python() && self.generators.is_some())
    }

    /// Returns the invented process id, which the process sees while `may_compute_seed` is true. At other times it sees the real id,
    /// because programs such as Java create files that are named after it.
    fn virtual_pid(&self) -> u64 {
        FIRST_VIRTUAL_PID * (1 + self.number % 128)
            + u64::from(self.incarnation.node.0) * PIDS_PER_NODE
            + u64::from(self.incarnation.number) % PIDS_PER_NODE
    }

    /// If a system call contains the invented process id, returns this call with the real process id.
    pub(super) fn with_real_pid(&self, call: &Syscall) -> Option<Syscall> {
        call.replace_pid(self.virtual_pid(), self.pid as u64)
    }

    /// Carries out a system call for timers. Returns `None` for any other call.
    pub(super) fn emulate_alarm(&mut self, call: &Syscall) -> Option<AlarmResult> {
        if call.opens_timer() {
            let is_timer = |fd| {
                let path = std::fs::read_link(format!("/proc/{}/fd/{fd}", self.pid));
                path.is_ok_and(|path| path.as_os_str() == "anon_inode:[timerfd]")
            };
            self.alarms.forget_closed(is_timer);
        }
        let clock_of = |fd| ClockKind::from_id(file_info(self.pid, fd, "clockid:", 10));
        let call = call.as_alarm_call()?;
        self.clock.charge_reads(&self.memory, 0);
        Some(self.alarms.emulate(&call, &self.memory, &self.clock, clock_of))
    }

    /// Sets virtual time back by `elapsed` nanoseconds without changing what the clocks show.
    pub(super) fn rebase(&mut self, elapsed: u64) {
        self.clock.rebase(elapsed);
        self.alarms.rebase(elapsed);
    }

    /// Advances the clock to `now`, unless reads have moved it further.
    pub(super) fn advance_to(&mut self, now: u64) {
        self.clock.charge_reads(&self.memory, 0);
        // This fails only if the process has ended.
        _ = self.clock.set(&self.memory, now.max(self.clock.now()));
    }

    /// Returns the deadline of a system call that starts now, in virtual time.
    pub(super) fn deadline_of(&mut self, call: &Syscall) -> Option<u64> {
        let deadline = match call.timeout(&self.memory) {
            SyscallTimeout::None => return None,
            SyscallTimeout::After(nanos) => {
                self.clock.charge_reads(&self.memory, 0);
                self.clock.now().saturating_add(nanos)
            }
            SyscallTimeout::At(clock, nanos) => {
                self.clock.to_virtual_time(clock, nanos).max(self.clock.now())
            }
        };
        Some(deadline.saturating_add(TIMER_SLACK))
    }

    /// Returns the rest of a timeout with this deadline, in nanoseconds.
    pub(super) fn time_until(&self, deadline: u64) -> u64 {
        deadline.saturating_sub(self.clock.now() + TIMER_SLACK)
    }

    /// Returns the path of an open file, or a name such as `pipe:[7]`.
    pub(super) fn file_name(&self, fd: u64) -> Option<String> {
        let path = std::fs::read_link(format!("/proc/{}/fd/{}", self.pid, fd as i32)).ok()?;
        path.into_os_string().into_string().ok()
    }

    /// Returns whether a call may return random numbers that depend on the seed.
    pub(super) fn draws_random(&self, call: &Syscall) -> bool {
        let is_random =
            |name: &str| name.starts_with("/dev/") || name.starts_with("/proc/sys/kernel/random/");
        call.returns_random()
            || (call.is_read() && self.file_name(call.arguments[0]).is_some_and(|name| is_random(&name)))
    }

    /// Carries out a read of /dev/urandom or /dev/random, and returns its result.
    pub(super) fn read_random(&mut self, call: &Syscall) -> i64 {
        let [_, address, count, ..] = call.arguments;
        let buffers = match call.number {
            libc::SYS_read | libc::SYS_pread64 => vec![[address, count]],
            _ => self.memory.read_buffers(address, count).unwrap_or_default(),
        };
        self.may_compute_seed = true;
        let mut total = 0;
        for [address, length] in buffers {
            let bytes = random_bytes(length.min(MAX_RANDOM_BYTES), &mut self.rng);
            if self.memory.write(address, &bytes).is_err() {
                return (-libc::EFAULT).into();
            }
            total += bytes.len() as i64;
        }
        total
    }

    /// Makes `std::random_device` of C++ call getrandom(2) instead of the instruction RDRAND, if this call of mmap(2) has mapped its code.
    pub(super) fn on_code_mapped(&self, call: &Syscall, address: i64) {
        // push rax; mov rdi, rsp; mov esi, 4; xor edx, edx; mov eax, SYS_getrandom; syscall; pop rax; ret
        const CODE: &[u8] = b"\x50\x48\x89\xe7\xbe\x04\0\0\0\x31\xd2\xb8\x3e\x01\0\0\x0f\x05\x58\xc3";
        let [_, length, _, _, fd, start] = call.arguments;
        if let Ok(address) = u64::try_from(address)
            && let Some(path) = self.file_name(fd).filter(|path| path.contains("/libstdc++.so"))
            && let Ok(library) = std::fs::read(path)
            && let Some(offset) = ElfImage(library).find_function("_ZNSt13random_device9_M_getvalEv")
            && (start..start + length).contains(&offset)
        {
            _ = self.memory.write(address + offset - start, CODE);
        }
    }

    /// Carries out the instruction RDTSC or RDTSCP, if a thread has stopped at one. The counter runs at 1 GHz of virtual time.
    pub(super) fn emulate_rdtsc(&mut self, tracee: Tracee) -> bool {
        let Some(mut registers) = tracee.registers() else { return false };
        match self.memory.read(registers.rip, 3).as_deref() {
            Ok([0x0f, 0x31, _]) => registers.rip += 2,
            Ok([0x0f, 0x01, 0xf9]) => (registers.rip, registers.rcx) = (registers.rip + 3, 0),
            _ => return false,
        }
        self.rdtsc_count += 1;
        self.clock.charge_reads(&self.memory, 1);
        let ticks = self.clock.read(ClockKind::Monotonic) + self.rdtsc_count;
        (registers.rax, registers.rdx) = (ticks & 0xffff_ffff, ticks >> 32);
        tracee.set_registers(registers);
        true
    }

    /// Carries out a system call, and returns its result. Returns `None` if the call does not concern the environment.
    pub(super) fn emulate(&mut self, call: &Syscall) -> Option<i64> {
        let request = call.environment_request();
        // Ruby, for example, computes its seed from random bytes and the process id.
        self.may_compute_seed = match request {
            Some(EnvironmentRequest::Random { is_for_malloc, .. }) => !is_for_malloc,
            Some(
                EnvironmentRequest::Pid
                | EnvironmentRequest::CpuTime { .. }
                | EnvironmentRequest::Rusage { .. },
            ) => self.may_compute_seed,
            _ => false,
        };
        let reads_clock = !matches!(request?, EnvironmentRequest::Pid | EnvironmentRequest::Random { .. });
        if reads_clock {
            self.clock.charge_reads(&self.memory, 1);
        }
        let result = match request? {
            EnvironmentRequest::Pid if !self.may_compute_seed && !self.hides_pid => return None,
            EnvironmentRequest::Pid => Ok(self.virtual_pid().cast_signed()),
            EnvironmentRequest::Random { address, length, is_for_malloc } => {
                let stream = if is_for_malloc { &mut self.libc_rng } else { &mut self.rng };
                let bytes = random_bytes(length.min(MAX_RANDOM_BYTES), stream);
                if let Some(generators) = &mut self.generators
                    && call.seeds_python()
                {
                    generators.seed(&bytes, self.pid, &self.memory);
                }
                let bytes = if self.salts_hashes(call) {
                    self.awaits_ruby_salt = false;
                    self.salt_bytes += length;
                    let seedless = Incarnation { seed: 0, ..self.incarnation };
                    random_bytes(length, &mut seedless.key().with(2).stream())
                } else {
                    self.awaits_ruby_salt &= is_for_malloc;
                    bytes
                };
                self.memory.write(address, &bytes).map(|()| bytes.len() as i64)
            }
            EnvironmentRequest::Time { address: 0, .. } => Ok(0),
            EnvironmentRequest::Time { clock, address, unit } => {
                self.memory.write_nanos(address, self.clock.read(clock), unit).map(|()| 0)
            }
            EnvironmentRequest::Seconds { clock, address } => {
                let seconds = self.clock.read(clock) / 1_000_000_000;
                let result = if address == 0 { Ok(()) } else { self.memory.write_words(address, &[seconds]) };
                result.map(|()| seconds.cast_signed())
            }
            EnvironmentRequest::CpuTime { address } => {
                /// Unit of times(2), in nanoseconds.
                const TICK: u64 = 10_000_000;
                let cpu_time = [self.clock.read(ClockKind::Cpu) / TICK, 0, 0, 0];
                let result = if address == 0 { Ok(()) } else { self.memory.write_words(address, &cpu_time) };
                result.map(|()| (self.clock.read(ClockKind::Monotonic) / TICK).cast_signed())
            }
            EnvironmentRequest::Rusage { address, is_own } => {
                /// Number of words in a `struct rusage`.
                const LENGTH: usize = 18;
                let cpu_time = if is_own { self.clock.read(ClockKind::Cpu) } else { 0 };
                // Memory, page faults and context switches are reported as 0, because their real values differ from run to run.
                let mut rusage = [0; LENGTH];
                (rusage[0], rusage[1]) = (cpu_time / 1_000_000_000, cpu_time % 1_000_000_000 / 1_000);
                self.memory.write_words(address, &rusage).map(|()| 0)
            }
        };
        const EFAULT: i64 = -14;
        Some(result.unwrap_or(EFAULT))
    }
}

/// Returns a number that the kernel reports about an open file (proc_pid_fdinfo(5)), or 0.
pub(super) fn file_info(pid: i32, fd: i32, key: &str, radix: u32) -> u64 {
    let text = std::fs::read_to_string(format!("/proc/{pid}/fdinfo/{fd}")).unwrap_or_default();
    let value = text.lines().find_map(|line| line.strip_prefix(key));
    value.and_then(|value| u64::from_str_radix(value.trim(), radix).ok()).unwrap_or(0)
}

/// Whether the executable of a process has the ELF note of Go's compiler near its beginning. The note consists of the length of its owner's
/// name, the length of its text, its type (4 for the build id), and the name.
fn is_go_binary(pid: i32) -> io::Result<bool> {
    let mut header = vec![0; 1 << 16];
    let length = File::open(format!("/proc/{pid}/exe"))?.read_at(&mut header, 0)?;
    Ok(header[..length]
        .windows(16)
        .any(|note| note[..4] == [4, 0, 0, 0] && note[8..] == *b"\x04\0\0\0Go\0\0"))
}
