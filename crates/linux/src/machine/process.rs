//! A traced process, with its time, random numbers and timers. Their values are the same in every run
//! with the same seed, and differ from node to node.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::Arc;

use nix::libc;
use rumormill_node::base::rng::Stream;

use super::clocks::VdsoClock;
use super::elf::{ElfImage, PatchSite};
use super::file_names::FileNames;
use super::python_random::{Generators, random_bytes};
use super::timers::KernelTimers;
use crate::ptrace::arguments::SyscallTimeout;
use crate::ptrace::memory::{Memory, read_mappings};
use crate::ptrace::signals::{SignalAction, Signals};
use crate::ptrace::tracee::{Injection, Tracee, is_at_entry};
use crate::system::proc::read_proc;
use crate::table::{ClockKind, Syscall, TimerCall};
use crate::{FIRST_CLIENT_HOST, Incarnation, MachineOptions};

/// A traced process, with what it sees of its machine.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) pid: i32,
    /// 0 for the first process of a node. Child processes are numbered in the order of their creation.
    pub(crate) process_index: u64,
    /// The index of the process that has started it.
    pub(crate) parent_index: u64,
    /// The index of the child of the node's first process from which it descends, or which it is.
    pub(crate) branch_index: u64,
    /// The signals that programs have sent to it.
    pub(crate) sent_signals: BTreeSet<i32>,
    /// The name of the program, as in ps(1).
    pub(crate) name: String,
    /// Number of exec calls so far.
    pub(crate) exec_count: u64,
    /// Number of emulated RDTSC instructions so far.
    rdtsc_count: u64,
    pub(crate) incarnation: Incarnation,
    pub(crate) machine: Arc<MachineOptions>,
    pub(crate) memory: Memory,
    pub(crate) file_names: FileNames,
    /// The real folder that chroot(2) has made the root of a process with a disk.
    /// The kernel does not know of it.
    pub(crate) root: Option<PathBuf>,
    /// Whether it has got or inherited the filter for a [late disk](crate::files::late_disk).
    pub(crate) has_late_disk_filter: bool,
    pub(crate) clock: VdsoClock,
    pub(crate) timers: KernelTimers,
    pub(super) rng: Stream,
    /// The stream for AT_RANDOM, and for random bytes that the C library keeps in its own variables, such as
    /// the key of its allocator. It does not depend on the seed, except in Go, which seeds its runtime from
    /// AT_RANDOM.
    pub(super) libc_rng: Stream,
    /// Start and end of the C library in memory, if it is a shared library.
    pub(super) libc_image: (u64, u64),
    /// Python's random number generators.
    /// Tracked only in a template: a started process that is forked once for each seed.
    pub(crate) generators: Option<Generators>,
    pub(crate) is_go: bool,
    /// Whether the process uses the memory of its parent, as after vfork(2).
    pub(crate) shares_memory: bool,
    /// Whether the program is Ruby and has not yet requested random bytes.
    /// Ruby's first request is for its hash salt.
    pub(super) awaits_ruby_salt: bool,
    /// The signals that the process has sent to itself, and that the tracer has directed to its main thread.
    /// One bit for each.
    pub(crate) redirected_signals: u64,
}

/// Width of the range from which a node's clock offset is drawn, in nanoseconds.
/// Each node has a range of its own, so no two clocks agree.
const CLOCK_OFFSET_RANGE_NANOS: u64 = 40_000;

/// Nanoseconds added to every wait, like Linux's default timer slack (prctl(2)).
/// So even a sleep of length 0 advances virtual time.
const TIMER_SLACK_NANOS: u64 = 50_000;

/// Subkey of the random stream for the C library and the kernel.
const LIBC_STREAM: u64 = 1;
/// Subkey of the random streams of child processes.
const CHILD_STREAM: u64 = 3;

/// Key in the auxiliary vector for the address of 16 random bytes, which the kernel gives every program
/// (AT_RANDOM).
const AT_RANDOM: u64 = 25;

impl Process {
    pub(crate) fn new(
        pid: i32,
        incarnation: Incarnation,
        machine: Arc<MachineOptions>,
    ) -> io::Result<Process> {
        // The offset does not depend on the seed, because the process may be a template for several seeds.
        let offset = Incarnation { seed: 0, ..incarnation }.key().stream().below(CLOCK_OFFSET_RANGE_NANOS)
            + u64::from(incarnation.node.0 % FIRST_CLIENT_HOST) * CLOCK_OFFSET_RANGE_NANOS;
        let memory = Memory::open(pid)?;

        let mut clock = VdsoClock::install(pid, &memory, incarnation.start_date, offset)?;
        // The time of a restart differs between runs.
        // So its template stops at the system call with which it reads the wall clock.
        if incarnation.restart_count == 0 {
            clock.set_wall_offset(0);
        }

        let rng = incarnation.key().stream();
        let libc_rng = incarnation.key().with(LIBC_STREAM).stream();
        let mut process = Process {
            pid,
            process_index: 0,
            parent_index: 0,
            branch_index: 0,
            sent_signals: BTreeSet::new(),
            name: String::new(),
            exec_count: 0,
            rdtsc_count: 0,
            root: None,
            has_late_disk_filter: false,
            incarnation,
            machine,
            memory,
            file_names: FileNames::default(),
            clock,
            timers: KernelTimers::default(),
            rng,
            libc_rng,
            libc_image: (0, 0),
            generators: None,
            awaits_ruby_salt: false,
            is_go: false,
            shares_memory: false,
            redirected_signals: 0,
        };

        process.init_program()?;
        Ok(process)
    }

    /// Creates the state of a process that was forked from this one.
    pub(crate) fn for_fork(&self, pid: i32, incarnation: Incarnation) -> io::Result<Process> {
        let memory = Memory::open(pid)?;
        // A fork for another seed repeats the template's draws, which are Python's seeds, on its own stream.
        let rng = if incarnation == self.incarnation {
            self.rng.clone()
        } else {
            let mut rng = incarnation.key().stream();
            self.generators.iter().try_for_each(|generators| generators.reseed(&memory, &mut rng))?;
            rng
        };

        Ok(Process {
            pid,
            incarnation,
            machine: Arc::clone(&self.machine),
            memory,
            file_names: FileNames::default(),
            clock: self.clock.clone(),
            timers: self.timers.clone(),
            rng,
            libc_rng: self.libc_rng.clone(),
            generators: None,
            name: self.name.clone(),
            root: self.root.clone(),
            sent_signals: BTreeSet::new(),
            ..*self
        })
    }

    /// Creates the state of a child process that the program has started.
    pub(crate) fn for_child(&self, pid: i32, process_index: u64) -> io::Result<Process> {
        let rng = self.incarnation.key().with(CHILD_STREAM).with(process_index).stream();
        let inherited = self.for_fork(pid, self.incarnation)?;
        Ok(Process {
            process_index,
            rng,
            parent_index: self.process_index,
            branch_index: if self.process_index == 0 { process_index } else { self.branch_index },
            sent_signals: BTreeSet::new(),
            timers: KernelTimers::default(),
            ..inherited
        })
    }

    /// Adapts the state after exec. The process has new memory, and is stopped at its first instruction.
    pub(crate) fn on_exec(&mut self) -> io::Result<()> {
        self.memory = Memory::open(self.pid)?;
        self.shares_memory = false;
        self.file_names = FileNames::default();
        self.clock = self.clock.reinstall(self.pid, &self.memory)?;
        self.timers.on_exec();
        self.exec_count += 1;
        self.libc_image = (0, 0);
        if let Some(generators) = &mut self.generators {
            generators.on_exec();
        }
        self.init_program()
    }

    /// Begins to inject calls into a process that has executed a program, and has not run any of it.
    fn inject_after_exec(&self) -> io::Result<Injection> {
        let tracee = Tracee(self.pid);
        // The kernel reports an exec before that call returns.
        if tracee.registers().is_some_and(|registers| is_at_entry(&registers)) {
            tracee.resume_until_call(0);
            tracee.wait();
        }
        Injection::begin(tracee, self.find_syscall_instruction()?)
    }

    /// Gives the default action to each signal that a process, which is stopped after exec, has inherited as
    /// ignored.
    pub(crate) fn reset_signals_after_exec(&self) -> io::Result<()> {
        let ignored = Signals::read(self.pid).list_explicitly_ignored();
        if ignored.is_empty() {
            return Ok(());
        }

        let mut injection = self.inject_after_exec()?;
        let default = SignalAction { handler: libc::SIG_DFL as u64, ..SignalAction::default() };
        let reset = |signal| injection.swap_action(&self.memory, signal, Some(default)).map(drop);
        let result = ignored.into_iter().try_for_each(reset);
        injection.finish().and(result)
    }

    /// Changes the name of a process that is stopped after exec. Only the process itself may do that.
    pub(crate) fn rename_after_exec(&mut self, name: &[u8]) -> io::Result<()> {
        let mut injection = self.inject_after_exec()?;
        let set_name = |address| Syscall::new(libc::SYS_prctl, &[libc::PR_SET_NAME as u64, address]);
        let result = injection.call_with_data(&self.memory, &[name, &[0]].concat(), set_name).map(drop);
        self.name = read_proc(&format!("{}/comm", self.pid)).trim_end().to_owned();
        injection.finish().and(result)
    }

    /// Prepares a newly loaded executable: detects Go and Ruby, and makes the AT_RANDOM bytes deterministic.
    fn init_program(&mut self) -> io::Result<()> {
        self.name = read_proc(&format!("{}/comm", self.pid)).trim_end().to_owned();
        self.is_go = is_go_binary(self.pid)?;
        let incarnation =
            if self.is_go { self.incarnation } else { Incarnation { seed: 0, ..self.incarnation } };
        self.libc_rng =
            incarnation.key().with(LIBC_STREAM).with(self.process_index).with(self.exec_count).stream();

        let program = std::fs::read_link(format!("/proc/{}/exe", self.pid))?;
        self.awaits_ruby_salt =
            program.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"ruby"));
        let auxv = std::fs::read(format!("/proc/{}/auxv", self.pid))?;

        // The auxiliary vector is a list of (key, value) pairs of 64-bit words.
        let words: Vec<u64> = auxv.as_chunks::<8>().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        match words.as_chunks::<2>().0.iter().find(|[key, _]| *key == AT_RANDOM) {
            Some([_, address]) => self.memory.write(*address, &random_bytes(16, &mut self.libc_rng)),
            None => Ok(()),
        }
    }

    /// Emulates a call on an interval timer or a POSIX timer, and returns its result.
    pub(crate) fn emulate_timer_call(&mut self, call: &TimerCall) -> i64 {
        self.clock.charge_for_vdso_reads(&self.memory);
        self.timers.emulate(call, &self.memory, &self.clock).unwrap_or_else(|error| error)
    }

    /// Returns the deadline of a system call that starts now, in virtual time.
    pub(crate) fn call_deadline(&mut self, call: &Syscall) -> Option<u64> {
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
    pub(crate) fn time_until(&self, deadline: u64) -> u64 {
        deadline.saturating_sub(self.clock.now() + TIMER_SLACK_NANOS)
    }

    /// Returns the path of an open file, or a name such as `pipe:[7]`.
    pub(crate) fn file_name(&self, fd: u64) -> Option<String> {
        self.file_names.get(self.pid, fd as u32)
    }

    /// Returns the path of the folder with this descriptor, or of the working directory for AT_FDCWD.
    pub(crate) fn folder_name(&self, fd: i32) -> Option<String> {
        if fd != libc::AT_FDCWD {
            return self.file_name(fd as u64);
        }
        std::fs::read_link(format!("/proc/{}/cwd", self.pid)).ok()?.into_os_string().into_string().ok()
    }

    /// Returns the address of a `syscall` instruction, with which calls can be injected wherever a thread is
    /// stopped.
    pub(crate) fn find_syscall_instruction(&self) -> io::Result<u64> {
        let mappings = read_mappings(self.pid)?;
        let vdso = mappings.iter().find(|mapping| mapping.name == "[vdso]").ok_or(io::ErrorKind::NotFound)?;
        let code = self.memory.read(vdso.start, (vdso.end - vdso.start) as usize)?;
        Ok(vdso.start + memchr::memmem::find(&code, b"\x0f\x05").ok_or(io::ErrorKind::NotFound)? as u64)
    }

    /// Handles an mmap(2) call that has mapped code at `address`. Notes where the C library is, and patches
    /// `std::random_device` of libstdc++ to call getrandom(2) instead of RDRAND.
    pub(crate) fn on_code_mapped(&mut self, call: &Syscall, address: i64) {
        const HEADER_BYTES: usize = 4_096;
        // push rax; mov rdi, rsp; mov esi, 4; xor edx, edx; mov eax, SYS_getrandom; syscall; pop rax; ret
        const GETRANDOM_STUB: &[u8] =
            b"\x50\x48\x89\xe7\xbe\x04\0\0\0\x31\xd2\xb8\x3e\x01\0\0\x0f\x05\x58\xc3";
        let [_, length, _, _, fd, file_offset] = call.arguments;
        let (Ok(address), Some(path)) = (u64::try_from(address), self.file_name(fd)) else { return };
        let start = address.wrapping_sub(file_offset);

        if (path.ends_with("/libc.so.6") || path.contains("/libc-2."))
            && let Ok(headers) = self.memory.read(start, HEADER_BYTES)
            && let Some(size) = ElfImage(headers).loaded_size()
        {
            self.libc_image = (start, start.saturating_add(size));
        }

        if path.contains("/libstdc++.so")
            && let Ok(library) = std::fs::read(path)
            && let Some(PatchSite { offset, length: room }) =
                ElfImage(library).find_function("_ZNSt13random_device9_M_getvalEv")
            && room >= GETRANDOM_STUB.len() as u64
            && (file_offset..file_offset + length).contains(&offset)
        {
            _ = self.memory.patch(address + offset - file_offset, GETRANDOM_STUB);
        }
    }

    /// Emulates RDTSC or RDTSCP with a 1 GHz counter of virtual time.
    /// Returns false if the thread is at another instruction.
    pub(crate) fn emulate_rdtsc(&mut self, tracee: Tracee) -> bool {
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
        registers.rax = ticks & 0xffff_ffff;
        registers.rdx = ticks >> 32;
        tracee.set_registers(registers);
        true
    }
}

/// Returns whether the executable of a process was built by Go: its first 64 KiB contain the ELF note with
/// Go's build id.
fn is_go_binary(pid: i32) -> io::Result<bool> {
    let mut header = vec![0; 1 << 16];
    let length = File::open(format!("/proc/{pid}/exe"))?.read_at(&mut header, 0)?;
    // A note begins with `namesz` (4), `descsz` (any), the type (4) and the name.
    // No program header need point to it.
    let mut offsets = memchr::memmem::find_iter(&header[..length], b"\x04\0\0\0Go\0\0");
    Ok(offsets.any(|offset| header[..offset.saturating_sub(4)].ends_with(&[4, 0, 0, 0])))
}
