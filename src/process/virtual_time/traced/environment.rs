//! The virtual environment of a traced process: the time, its process id, random numbers and timers. Their values are the same in every run
//! with the same seed, and differ from node to node.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use nix::libc;

use super::alarms::{KernelTimers, TimerCallResult};
use super::calls::{EnvironmentRequest, PID_CALLS, Syscall, SyscallTimeout};
use super::elf::ElfImage;
use super::memory::Memory;
use super::python_random::{Generators, random_bytes};
use super::time::{ClockKind, NANOS_PER_SECOND, VdsoClock};
use super::tracee::Tracee;
use crate::base::rng::Stream;
use crate::process::process_tree::{find_field, read_proc};
use crate::process::virtual_time::Incarnation;

/// The environment that one process sees.
#[derive(Debug)]
pub(super) struct VirtualEnvironment {
    pub(super) pid: i32,
    /// 0 for the first process of a node. Child processes are numbered in the order of their creation.
    pub(super) process_index: u64,
    /// Number of exec calls so far.
    exec_count: u64,
    /// Number of emulated RDTSC instructions so far.
    rdtsc_count: u64,
    pub(super) incarnation: Incarnation,
    pub(super) memory: Memory,
    pub(super) clock: VdsoClock,
    pub(super) timers: KernelTimers,
    rng: Stream,
    /// A separate stream for the random bytes of malloc and AT_RANDOM, so that they do not shift the program's own draws.
    libc_rng: Stream,
    /// Python's random number generators. Tracked only in a template: a started process that is forked once for each seed.
    pub(super) generators: Option<Generators>,
    pub(super) is_go: bool,
    /// Whether the program is Ruby and has not yet requested random bytes. Ruby's first request is for its hash salt.
    awaits_ruby_salt: bool,
    /// Number of bytes that were drawn from `rng` for hash salts. A fork for another seed skips as many bytes of its new stream, so that it
    /// continues like a freshly started process.
    salt_bytes: u64,
    /// Whether the process may be computing a seed: since it last asked for random bytes, it has queried only its pid or its CPU use.
    may_compute_seed: bool,
    /// Whether getpid(2) always returns the virtual pid. Needed for servers that seed their random numbers with the pid.
    pub(super) hides_pid: bool,
}

/// Width of the range from which a node's clock offset is drawn, in nanoseconds. Each node has a range of its own, so no two clocks agree.
const CLOCK_OFFSET_RANGE_NANOS: u64 = 40_000;

/// Smallest virtual pid. It exceeds every real pid (pid_max).
pub(super) const FIRST_VIRTUAL_PID: u64 = 1 << 23;

/// Number of virtual pids per node. Each restart of a node uses the next one.
const PIDS_PER_NODE: u64 = 1 << 10;

/// Maximum number of random bytes that one system call writes.
const MAX_RANDOM_BYTES: u64 = 1 << 25;

/// Nanoseconds added to every wait, like Linux's default timer slack (prctl(2)). So even a sleep of length 0 advances virtual time.
const TIMER_SLACK_NANOS: u64 = 50_000;

/// Subkey of the random stream for the C library and the kernel.
const LIBC_STREAM: u64 = 1;
/// Subkey of the random stream for Ruby's hash salt.
const RUBY_SALT_STREAM: u64 = 2;
/// Subkey of the random streams of child processes.
const CHILD_STREAM: u64 = 3;

/// Key in the auxiliary vector for the address of 16 random bytes, which the kernel gives every program (AT_RANDOM).
const AT_RANDOM: u64 = 25;

impl VirtualEnvironment {
    pub(super) fn new(pid: i32, incarnation: Incarnation) -> io::Result<VirtualEnvironment> {
        // The offset does not depend on the seed, because the process may be a [template](super::fork_server) for several seeds.
        let offset = Incarnation { seed: 0, ..incarnation }.key().stream().below(CLOCK_OFFSET_RANGE_NANOS)
            + u64::from(incarnation.node.0) * CLOCK_OFFSET_RANGE_NANOS;
        let memory = Memory::open(pid)?;
        let clock = VdsoClock::install(pid, &memory, offset)?;
        let (rng, libc_rng) = (incarnation.key().stream(), incarnation.key().with(LIBC_STREAM).stream());
        let mut environment = VirtualEnvironment {
            pid,
            process_index: 0,
            exec_count: 0,
            rdtsc_count: 0,
            incarnation,
            memory,
            clock,
            timers: KernelTimers::default(),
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
        // A fork for another seed repeats the template's draws on its own stream: first the hash salts, then Python's seeds.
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
            timers: self.timers.for_fork(pid),
            rng,
            libc_rng: self.libc_rng.clone(),
            generators: None,
            ..*self
        })
    }

    /// Creates the environment of a child process that the program has started.
    pub(super) fn for_child(&self, pid: i32, process_index: u64) -> io::Result<VirtualEnvironment> {
        let rng = self.incarnation.key().with(CHILD_STREAM).with(process_index).stream();
        let inherited = self.for_fork(pid, self.incarnation)?;
        Ok(VirtualEnvironment { process_index, rng, timers: KernelTimers::default(), ..inherited })
    }

    /// Adapts the environment after exec. The process has new memory, and is stopped at its first instruction.
    pub(super) fn on_exec(&mut self) -> io::Result<()> {
        self.memory = Memory::open(self.pid)?;
        self.clock = self.clock.reinstall(self.pid, &self.memory)?;
        self.timers.on_exec();
        self.exec_count += 1;
        self.libc_rng =
            self.incarnation.key().with(LIBC_STREAM).with(self.process_index).with(self.exec_count).stream();
        self.generators.iter_mut().for_each(Generators::on_exec);
        self.init_program()
    }

    /// Prepares a newly loaded executable: detects Go and Ruby, sets the clock, and makes the AT_RANDOM bytes deterministic.
    fn init_program(&mut self) -> io::Result<()> {
        self.is_go = is_go_binary(self.pid)?;
        let program = std::fs::read_link(format!("/proc/{}/exe", self.pid))?;
        self.awaits_ruby_salt =
            program.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"ruby"));
        self.clock.set(&self.memory, self.clock.now())?;
        let auxv = std::fs::read(format!("/proc/{}/auxv", self.pid))?;
        // The auxiliary vector is a list of (key, value) pairs of 64-bit words.
        let words: Vec<u64> = auxv.as_chunks::<8>().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        match words.as_chunks::<2>().0.iter().find(|[key, _]| *key == AT_RANDOM) {
            Some([_, address]) => self.memory.write(*address, &random_bytes(16, &mut self.libc_rng)),
            None => Ok(()),
        }
    }

    /// Returns whether this call requests Ruby's hash salt. Like PYTHONHASHSEED, the salt is the same for every seed of the simulator.
    fn is_hash_salt_request(&self, call: &Syscall) -> bool {
        /// Size of `hash_salt` in Ruby's random.c.
        const SALT_BYTES: u64 = 24;
        self.awaits_ruby_salt && call.number == libc::SYS_getrandom && call.arguments[1] == SALT_BYTES
    }

    /// Returns whether a process can still be forked for any seed after this request for random bytes. That holds for Ruby's hash salt,
    /// which is the same for all seeds, and for the seeding of Python's generators, which each fork redoes.
    pub(super) fn is_safe_for_all_seeds(&self, call: &Syscall) -> bool {
        self.is_hash_salt_request(call) || (call.seeds_python() && self.generators.is_some())
    }

    /// Returns a pid that is the same in every run.
    ///
    /// getpid(2) reports this pid only while `may_compute_seed` or `hides_pid` is set. At other times it reports the real pid, because
    /// programs such as Java name files after their pid.
    fn virtual_pid(&self) -> u64 {
        FIRST_VIRTUAL_PID * (1 + self.process_index % 128)
            + u64::from(self.incarnation.node.0) * PIDS_PER_NODE
            + u64::from(self.incarnation.restart_count) % PIDS_PER_NODE
    }

    /// If a system call targets this process's virtual pid, returns the call with the real pid instead.
    pub(super) fn with_real_pid(&self, call: &Syscall) -> Option<Syscall> {
        let has_virtual_pid = PID_CALLS.contains(&call.number) && call.arguments[0] == self.virtual_pid();
        has_virtual_pid.then(|| call.with_argument(0, self.pid as u64))
    }

    /// Emulates a timer system call. Returns `None` for any other call.
    pub(super) fn emulate_timer_call(&mut self, call: &Syscall) -> Option<TimerCallResult> {
        if call.number == libc::SYS_timerfd_create {
            let target_of = |fd| std::fs::read_link(format!("/proc/{}/fd/{fd}", self.pid));
            let is_timerfd = |fd| target_of(fd).is_ok_and(|path| path.as_os_str() == "anon_inode:[timerfd]");
            self.timers.remove_closed_timerfds(is_timerfd);
        }
        let timerfd_clock = |fd| ClockKind::from_id(read_fdinfo(self.pid, fd, "clockid:", 10));
        let call = call.to_timer_call()?;
        self.clock.charge_for_vdso_reads(&self.memory);
        let result = self.timers.emulate(&call, &self.memory, &self.clock, timerfd_clock);
        Some(result.unwrap_or_else(TimerCallResult::Returns))
    }

    /// Sets virtual time back by `elapsed` nanoseconds without changing what the clocks show.
    pub(super) fn rebase(&mut self, elapsed: u64) {
        self.clock.rebase(elapsed);
        self.timers.rebase(elapsed);
    }

    /// Advances the clock to `now` (nanoseconds). The clock may already be further ahead, because reading it takes virtual time.
    pub(super) fn advance_to(&mut self, now: u64) {
        self.clock.charge_for_vdso_reads(&self.memory);
        // This fails only if the process has ended.
        _ = self.clock.set(&self.memory, now.max(self.clock.now()));
    }

    /// Returns the deadline of a system call that starts now, in virtual time.
    pub(super) fn call_deadline(&mut self, call: &Syscall) -> Option<u64> {
        let deadline = match call.timeout(&self.memory) {
            SyscallTimeout::None => return None,
            SyscallTimeout::After(nanos) => {
                self.clock.charge_for_vdso_reads(&self.memory);
                self.clock.now().saturating_add(nanos)
            }
            SyscallTimeout::At(clock, nanos) => {
                self.clock.to_virtual_time(clock, nanos).max(self.clock.now())
            }
        };
        Some(deadline.saturating_add(TIMER_SLACK_NANOS))
    }

    /// Returns the nanoseconds until `deadline`, without the timer slack.
    pub(super) fn time_until(&self, deadline: u64) -> u64 {
        deadline.saturating_sub(self.clock.now() + TIMER_SLACK_NANOS)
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

    /// Emulates a read of /dev/urandom or /dev/random. Returns the number of bytes, or a negated errno.
    pub(super) fn read_random(&mut self, call: &Syscall) -> i64 {
        let [_, address, count, ..] = call.arguments;
        let buffers = match call.number {
            libc::SYS_read | libc::SYS_pread64 => vec![[address, count]],
            _ => self.memory.read_buffers(address, count).unwrap_or_default(),
        };
        self.may_compute_seed = true;
        let mut total_bytes = 0;
        for [address, length] in buffers {
            let bytes = random_bytes(length.min(MAX_RANDOM_BYTES), &mut self.rng);
            if self.memory.write(address, &bytes).is_err() {
                return (-libc::EFAULT).into();
            }
            total_bytes += bytes.len() as i64;
        }
        total_bytes
    }

    /// If this mmap(2) call has mapped libstdc++ at `address`, patches `std::random_device` to call getrandom(2) instead of RDRAND.
    pub(super) fn on_code_mapped(&self, call: &Syscall, address: i64) {
        // push rax; mov rdi, rsp; mov esi, 4; xor edx, edx; mov eax, SYS_getrandom; syscall; pop rax; ret
        const GETRANDOM_STUB: &[u8] =
            b"\x50\x48\x89\xe7\xbe\x04\0\0\0\x31\xd2\xb8\x3e\x01\0\0\x0f\x05\x58\xc3";
        let [_, length, _, _, fd, file_offset] = call.arguments;
        if let Ok(address) = u64::try_from(address)
            && let Some(path) = self.file_name(fd).filter(|path| path.contains("/libstdc++.so"))
            && let Ok(library) = std::fs::read(path)
            && let Some(offset) = ElfImage(library).find_function("_ZNSt13random_device9_M_getvalEv")
            && (file_offset..file_offset + length).contains(&offset)
        {
            _ = self.memory.write(address + offset - file_offset, GETRANDOM_STUB);
        }
    }

    /// Emulates RDTSC or RDTSCP with a 1 GHz counter of virtual time. Returns false if the thread is at another instruction.
    pub(super) fn emulate_rdtsc(&mut self, tracee: Tracee) -> bool {
        let Some(mut registers) = tracee.registers() else { return false };
        match self.memory.read(registers.rip, 3).as_deref() {
            // RDTSC
            Ok([0x0f, 0x31, _]) => registers.rip += 2,
            // RDTSCP, which also returns a processor id in rcx.
            Ok([0x0f, 0x01, 0xf9]) => (registers.rip, registers.rcx) = (registers.rip + 3, 0),
            _ => return false,
        }
        self.rdtsc_count += 1;
        self.clock.charge_for_emulated_read(&self.memory);
        // Adding the count makes the ticks strictly increasing. The instruction returns them in edx:eax.
        let ticks = self.clock.read(ClockKind::Monotonic) + self.rdtsc_count;
        (registers.rax, registers.rdx) = (ticks & 0xffff_ffff, ticks >> 32);
        tracee.set_registers(registers);
        true
    }

    /// Emulates a query for the time, the pid, random bytes or resource usage. Returns its result, or `None` to leave it to the kernel.
    pub(super) fn emulate(&mut self, call: &Syscall) -> Option<i64> {
        let Some(request) = call.environment_request() else {
            self.may_compute_seed = false;
            return None;
        };
        // Ruby, for example, computes its seed from random bytes and the process id.
        self.may_compute_seed = match request {
            EnvironmentRequest::Random { is_for_malloc, .. } => !is_for_malloc,
            EnvironmentRequest::Time { .. } | EnvironmentRequest::Seconds { .. } => false,
            EnvironmentRequest::Pid
            | EnvironmentRequest::CpuTime { .. }
            | EnvironmentRequest::Rusage { .. } => self.may_compute_seed,
        };
        let reads_clock = !matches!(request, EnvironmentRequest::Pid | EnvironmentRequest::Random { .. });
        if reads_clock {
            self.clock.charge_for_emulated_read(&self.memory);
        }
        let result = match request {
            EnvironmentRequest::Pid if !self.may_compute_seed && !self.hides_pid => return None,
            EnvironmentRequest::Pid => Ok(self.virtual_pid().cast_signed()),
            EnvironmentRequest::Random { address, length, is_for_malloc } => {
                let stream = if is_for_malloc { &mut self.libc_rng } else { &mut self.rng };
                let bytes = random_bytes(length.min(MAX_RANDOM_BYTES), stream);
                if let Some(generators) = &mut self.generators
                    && call.seeds_python()
                {
                    generators.record_seeding(&bytes, self.pid, &self.memory);
                }
                let bytes = if self.is_hash_salt_request(call) {
                    self.awaits_ruby_salt = false;
                    self.salt_bytes += length;
                    let seedless_incarnation = Incarnation { seed: 0, ..self.incarnation };
                    random_bytes(length, &mut seedless_incarnation.key().with(RUBY_SALT_STREAM).stream())
                } else {
                    // Only malloc asks for random bytes before Ruby asks for its salt.
                    self.awaits_ruby_salt &= is_for_malloc;
                    bytes
                };
                self.memory.write(address, &bytes).map(|()| bytes.len() as i64)
            }
            EnvironmentRequest::Time { address: 0, .. } => Ok(0),
            EnvironmentRequest::Time { clock, address, unit_nanos } => {
                self.memory.write_nanos(address, self.clock.read(clock), unit_nanos).map(|()| 0)
            }
            EnvironmentRequest::Seconds { address } => {
                let seconds = self.clock.read(ClockKind::Wall) / NANOS_PER_SECOND;
                let result = if address == 0 { Ok(()) } else { self.memory.write_words(address, &[seconds]) };
                result.map(|()| seconds.cast_signed())
            }
            EnvironmentRequest::CpuTime { address } => {
                /// Unit of times(2), in nanoseconds.
                const NANOS_PER_TICK: u64 = 10_000_000;
                let cpu_time = [self.clock.read(ClockKind::Cpu) / NANOS_PER_TICK, 0, 0, 0];
                let result = if address == 0 { Ok(()) } else { self.memory.write_words(address, &cpu_time) };
                result.map(|()| (self.clock.read(ClockKind::Monotonic) / NANOS_PER_TICK).cast_signed())
            }
            EnvironmentRequest::Rusage { address, is_for_children } => {
                const RUSAGE_WORDS: usize = 18;
                let cpu_time = if is_for_children { 0 } else { self.clock.read(ClockKind::Cpu) };
                // Memory, page faults and context switches are reported as 0, because their real values differ from run to run.
                let mut rusage = [0; RUSAGE_WORDS];
                (rusage[0], rusage[1]) = (cpu_time / NANOS_PER_SECOND, cpu_time % NANOS_PER_SECOND / 1_000);
                self.memory.write_words(address, &rusage).map(|()| 0)
            }
        };
        Some(result.unwrap_or((-libc::EFAULT).into()))
    }
}

/// Parses the numeric field `key` of /proc/PID/fdinfo/FD. Returns 0 on failure.
pub(super) fn read_fdinfo(pid: i32, fd: i32, key: &str, radix: u32) -> u64 {
    let fdinfo = read_proc(&format!("{pid}/fdinfo/{fd}"));
    find_field(&fdinfo, key).and_then(|value| u64::from_str_radix(value, radix).ok()).unwrap_or(0)
}

/// Returns whether the executable of a process was built by Go: its first 64 KiB contain the ELF note with Go's build id.
fn is_go_binary(pid: i32) -> io::Result<bool> {
    let mut header = vec![0; 1 << 16];
    let length = File::open(format!("/proc/{pid}/exe"))?.read_at(&mut header, 0)?;
    // A note begins with `namesz` (4), `descsz` (any), the type (4) and the name.
    let is_go_note = |note: &[u8]| note[..4] == [4, 0, 0, 0] && note[8..] == *b"\x04\0\0\0Go\0\0";
    Ok(header[..length].windows(16).any(is_go_note))
}
