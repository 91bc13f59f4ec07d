//! Translates the ids in system calls: the kernel gets real ids just for the time of a call, and the program gets virtual ones back.

use std::fs::File;
use std::io::{Seek as _, SeekFrom};
use std::os::fd::OwnedFd;

use nix::libc::{self, EFAULT, EINVAL};

use super::Ptracer;
use crate::calls::{IdInput, IdKind, IdOutput, PathArgument, SIGNAL_CALLS, Syscall, find_credentials};
use crate::machine::clocks::ClockKind;
use crate::machine::ids::NO_SUCH_ID;
use crate::machine::proc_files::{ProcFile, ThreadState, count_whole_entries, to_real_path};
use crate::machine::resources::Times;
use crate::network::duplicate_file;
use crate::ptrace::memory::BorrowedBytes;
use crate::ptrace::signals::SignalInfo;
use crate::ptrace::tracee::is_at_entry;
use crate::scheduler::queues::{Action, ThreadId};

/// Size of `struct rusage` in words.
const USAGE_WORDS: usize = 18;

/// The file of /proc that was read last. A program may read it in pieces, which must fit together.
#[derive(Debug, Default)]
pub(super) struct ProcSnapshot {
    path: String,
    content: Vec<u8>,
}

/// A call as the kernel gets it.
struct RealCall {
    call: Syscall,
    /// Words of the program's memory that hold real ids during the call.
    replaced_words: Vec<BorrowedBytes>,
}

impl Ptracer {
    /// Handles a call that is trapped for its ids. Returns `None` for any other call.
    pub(super) fn handle_id_call(&mut self, id: ThreadId, call: Syscall) -> Option<Action> {
        let thread = self.scheduler.thread(id);
        let (tracee, pid) = (thread.tracee, thread.pid);
        if let Some(argument) = call.path_argument() {
            return Some(self.handle_path_call(id, call, argument));
        }
        match call.number {
            libc::SYS_getpid => Some(Action::Return(self.ids.to_virtual(pid).into())),
            libc::SYS_gettid => Some(Action::Return(self.ids.to_virtual(tracee.0).into())),
            libc::SYS_set_robust_list => {
                thread.robust_list = call.arguments[0];
                Some(Action::Continue)
            }
            libc::SYS_exit_group => {
                self.release_robust_mutexes_of_process(pid);
                Some(Action::Continue)
            }
            libc::SYS_getdents64 => {
                let path = self.environment(id).file_name(call.arguments[0]);
                Some(path.and_then(|path| self.read_proc_file(id, &call, &path)).unwrap_or(Action::Continue))
            }
            libc::SYS_wait4 | libc::SYS_waitid => self.report_job_change(id, &call),
            number if SIGNAL_CALLS.contains(&number) => Some(self.send_signal(id, call)),
            _ => (!call.may_block() && call.is_trapped_for_ids()).then(|| self.begin_attempt(id, call)),
        }
    }

    /// Lets the kernel attempt a thread's pending call, and translates the ids in it.
    pub(super) fn attempt_with_real_ids(&mut self, id: ThreadId) -> Action {
        let call = self.scheduler.thread(id).pending.expect("the thread has begun a call").call;
        if let Some(action) = self.interrupt_lock_wait(id, &call) {
            return action;
        }
        let real = self.translate_call(id, &call);
        self.attempt_in_place_of(id, &call, real)
    }

    /// Lets the kernel attempt `replacement`, which has real ids, in place of the program's `call`.
    pub(super) fn attempt_replacement(
        &mut self,
        id: ThreadId,
        call: Syscall,
        replacement: Syscall,
    ) -> Action {
        self.begin_call(id, call);
        self.attempt_in_place_of(id, &call, RealCall { call: replacement, replaced_words: Vec::new() })
    }

    fn attempt_in_place_of(&mut self, id: ThreadId, call: &Syscall, real: RealCall) -> Action {
        let (tracee, is_replaced) = (self.scheduler.thread(id).tracee, real.call != *call);
        let outputs = call.id_outputs();
        let may_read_signals = self.has_signalfd() && call.is_read();
        if is_replaced {
            tracee.replace_call(&real.call);
        }
        let action = self.attempt_call(id);
        let Some(thread) = self.scheduler.threads.get(&id) else { return action };
        let has_completed = thread.pending.is_none();
        drop(real);
        let has_outputs = has_completed && (may_read_signals || !outputs.is_empty());
        let Some(mut registers) = (is_replaced || has_outputs).then(|| tracee.registers()).flatten() else {
            return action;
        };
        // The kernel preserves the arguments, and programs rely on that. It also restarts an interrupted call with them.
        call.write_arguments(&mut registers);
        let result = registers.rax.cast_signed();
        // The highest errno is 4,095. F_GETOWN returns a group as a negative number.
        let has_no_result = (-4_095..0).contains(&result) || (call.number == libc::SYS_wait4 && result == 0);
        if has_outputs && !is_at_entry(&registers) && !has_no_result {
            for output in outputs {
                if let Some(result) = self.translate_output(id, output, result as i32) {
                    registers.rax = i64::from(result).cast_unsigned();
                }
            }
            if may_read_signals {
                self.translate_signalfd_read(id, call, result.cast_unsigned());
            }
        }
        tracee.set_registers(registers);
        action
    }

    /// Returns a call with real ids in its arguments. Ids that the call takes from memory are replaced there.
    fn translate_call(&mut self, id: ThreadId, call: &Syscall) -> RealCall {
        let memory = &self.processes[&self.scheduler.threads[&id].pid].memory;
        let mut real = RealCall { call: *call, replaced_words: Vec::new() };
        for input in call.id_inputs(memory) {
            match input {
                IdInput::Argument(index, kind) => {
                    let virtual_id = call.arguments[index] as i32;
                    let mut real_id = self.to_real_id(virtual_id, kind);
                    if call.number == libc::SYS_setpgid && real_id == NO_SUCH_ID {
                        real_id = self.ids.to_real(virtual_id);
                    }
                    if real_id != virtual_id {
                        real.call.arguments[index] = i64::from(real_id).cast_unsigned();
                    }
                }
                IdInput::Memory(address, kind) => {
                    let Some(virtual_id) = memory.read_u32(address).map(u32::cast_signed) else { continue };
                    let real_id = self.to_real_id(virtual_id, kind).to_le_bytes();
                    real.replaced_words.extend(memory.borrow_bytes(address, &real_id));
                }
            }
        }
        real
    }

    /// Like `translate_call`, for a call whose ids are all in its arguments.
    pub(super) fn with_real_ids(&mut self, id: ThreadId, call: &Syscall) -> Syscall {
        self.translate_call(id, call).call
    }

    fn to_real_id(&self, id: i32, kind: IdKind) -> i32 {
        /// The low bits of a negative clock id that make the rest a file descriptor.
        const CLOCK_OF_FILE: i32 = 3;
        match (kind, id) {
            (_, 0) | (IdKind::Task | IdKind::Group, ..0) => id,
            (IdKind::Task | IdKind::Signed, 1..) => self.ids.to_real(id),
            (IdKind::Group, _) => self.ids.to_real_group(id),
            (IdKind::Signed, _) => -self.ids.to_real_group(id.saturating_neg()),
            (IdKind::Clock, _) if id & 7 == CLOCK_OF_FILE => id,
            (IdKind::Clock, _) => (!self.to_real_id(!(id >> 3), IdKind::Task) << 3) | (id & 7),
        }
    }

    /// Translates an id that a call has returned. Returns the call's new result, if that changes.
    fn translate_output(&self, id: ThreadId, output: IdOutput, result: i32) -> Option<i32> {
        let pid = self.scheduler.threads[&id].pid;
        let memory = &self.processes[&pid].memory;
        let translate_word = |address: u64| {
            let real_id = memory.read_u32(address)?.cast_signed();
            memory.write(address, &self.ids.to_virtual(real_id).to_le_bytes()).ok()
        };
        match output {
            IdOutput::Result => return Some(self.ids.to_virtual(result)),
            IdOutput::Parent => return Some(self.ids.to_virtual_parent(pid, result)),
            IdOutput::Session => return Some(self.ids.to_virtual_session(result)),
            IdOutput::Memory(address) => translate_word(address)?,
            IdOutput::Credentials { length, .. } if memory.read_u32(length)? < 4 => {}
            IdOutput::Credentials { address, .. } => translate_word(address)?,
            // A `struct flock` begins with a 16-bit type. If there is no lock, the kernel leaves the id alone.
            IdOutput::Lock(address) if memory.read_u32(address)? & 0xffff == libc::F_UNLCK as u32 => {}
            IdOutput::Lock(address) => translate_word(address + 24)?,
            IdOutput::Message(header) => translate_word(find_credentials(memory, header)?)?,
            IdOutput::SignalInfo(address) => {
                self.to_virtual_info(SignalInfo::read(memory, address)?).write(memory, address).ok()?;
            }
            IdOutput::WaitStatus(address) => {
                memory.write(address, &self.jobs.exit_signal(result)?.to_le_bytes()).ok()?;
            }
            IdOutput::Usage(0) => {}
            IdOutput::Usage(address) => memory.write_words(address, &[0; USAGE_WORDS]).ok()?,
        }
        None
    }

    /// If a call has read `length` bytes from a signalfd, translates each `struct signalfd_siginfo` in them.
    fn translate_signalfd_read(&mut self, id: ThreadId, call: &Syscall, length: u64) {
        const RECORD_BYTES: u64 = 128;
        let environment = &self.processes[&self.scheduler.threads[&id].pid];
        let is_signalfd =
            || environment.file_name(call.arguments[0]).is_some_and(|name| name == "anon_inode:[signalfd]");
        if !length.is_multiple_of(RECORD_BYTES) || !is_signalfd() {
            return;
        }
        let memory = &environment.memory;
        let (buffers, mut records) = (call.read_buffers(memory), Vec::new());
        for [address, capacity] in &buffers {
            let count = (length - records.len() as u64).min(*capacity);
            let Ok(bytes) = memory.read(*address, count as usize) else { return };
            records.extend(bytes);
        }
        for record in records.chunks_exact_mut(RECORD_BYTES as usize) {
            // The sender is in field 3, the status of a child in field 10, and its two CPU times follow from field 14.
            let fields = record.as_chunks_mut::<4>().0;
            let sender = i32::from_le_bytes(fields[3]);
            fields[3] = self.ids.to_virtual(sender).to_le_bytes();
            fields[14..18].fill([0; 4]);
            if let Some(signal) = self.jobs.exit_signal(sender)
                && fields[10] == libc::SIGKILL.to_le_bytes()
            {
                fields[10] = signal.to_le_bytes();
            }
        }
        _ = memory.scatter(&buffers, &records);
    }

    /// Handles a call with a path, which may lead into /proc.
    fn handle_path_call(&mut self, id: ThreadId, call: Syscall, argument: PathArgument) -> Action {
        let thread = &self.scheduler.threads[&id];
        let (tracee, environment) = (thread.tracee, &self.processes[&thread.pid]);
        let path = environment.memory.read_string(call.arguments[argument.index]);
        let path = path.and_then(|path| String::from_utf8(path).ok()).unwrap_or_default();
        if matches!(call.number, libc::SYS_readlink | libc::SYS_readlinkat) {
            let [process_id, thread_id] = [thread.pid, tracee.0].map(|real| self.ids.to_virtual(real));
            let target = match path.as_str() {
                "/proc/self" => Some(process_id.to_string()),
                "/proc/thread-self" => Some(format!("{process_id}/task/{thread_id}")),
                _ => None,
            };
            let (buffer, capacity) =
                (call.arguments[argument.index + 1], call.arguments[argument.index + 2] as i32);
            if let Some(target) = target.filter(|_| capacity > 0) {
                let target = &target.as_bytes()[..target.len().min(capacity as usize)];
                let written = environment.memory.write(buffer, target);
                return Action::Return(written.map_or((-EFAULT).into(), |()| target.len() as i64));
            }
        }
        let Some((replacement, real_path)) = self.replace_path(id, &call, argument, &path) else {
            // A retry, such as that of opening a FIFO, must not sleep in the kernel again.
            let has_blocked = thread.pending.is_some() || thread.has_blocked_in_kernel;
            return if has_blocked { self.begin_attempt(id, call) } else { Action::Continue };
        };
        if matches!(call.number, libc::SYS_execve | libc::SYS_execveat) {
            tracee.replace_call(&replacement);
            real_path.keep();
            return Action::Continue;
        }
        self.attempt_replacement(id, call, replacement)
    }

    /// Returns a call whose path has real ids in place of virtual ones, and that path. Returns `None` if the call has no path with ids.
    pub(super) fn with_real_path(&self, id: ThreadId, call: &Syscall) -> Option<(Syscall, BorrowedBytes)> {
        let argument = call.path_argument()?;
        let memory = &self.processes[&self.scheduler.threads[&id].pid].memory;
        let path = String::from_utf8(memory.read_string(call.arguments[argument.index])?).ok()?;
        self.replace_path(id, call, argument, &path)
    }

    /// Like `with_real_path`, for a path that has been read already. The new path is on the thread's stack.
    fn replace_path(
        &self,
        id: ThreadId,
        call: &Syscall,
        argument: PathArgument,
        path: &str,
    ) -> Option<(Syscall, BorrowedBytes)> {
        let thread = &self.scheduler.threads[&id];
        let environment = &self.processes[&thread.pid];
        let real_path = to_real_path(path, || environment.folder_name(argument.folder), &self.ids)?;
        let copy =
            thread.tracee.put_on_stack(&environment.memory, format!("{real_path}\0").as_bytes()).ok()?;
        Some((call.with_argument(argument.index, copy.address), copy))
    }

    /// Emulates a read of the open file at `path`, if that is a file or folder of /proc with ids.
    pub(super) fn read_proc_file(&mut self, id: ThreadId, call: &Syscall, path: &str) -> Option<Action> {
        let is_listing = call.number == libc::SYS_getdents64;
        let kind = ProcFile::from_path(path).filter(|kind| (*kind == ProcFile::Folder) == is_listing)?;
        let thread = &self.scheduler.threads[&id];
        // The copy shares its position with the program's descriptor.
        let mut file = File::from(OwnedFd::from(duplicate_file(thread.pid, call.arguments[0]).ok()?));
        let given_position = call.read_position();
        let position = given_position.or_else(|| file.stream_position().ok())?;
        if position == 0 || self.proc_snapshot.path != path {
            let state_of = |real_id| match self.ids.process_of(real_id)? {
                pid if self.jobs.is_stopped(pid) => Some(ThreadState::Stopped),
                _ if real_id == thread.tracee.0 => Some(ThreadState::Running),
                _ => Some(ThreadState::Sleeping),
            };
            let reader = &self.processes[&thread.pid];
            let described =
                if let ProcFile::Stat(thread) = kind { self.ids.process_of(thread) } else { None };
            let described = described.and_then(|pid| self.processes.get(&pid));
            let times = Times {
                start_date: reader.incarnation.start_date,
                uptime_nanos: reader.clock.read(ClockKind::Monotonic),
                cpu_nanos: described.map_or(0, |process| process.clock.read(ClockKind::Cpu)),
            };
            let content = kind.read(path, &self.ids, times, state_of)?;
            self.proc_snapshot = ProcSnapshot { path: path.to_owned(), content };
        }
        let memory = &self.processes[&thread.pid].memory;
        let mut rest = self.proc_snapshot.content.get(position as usize..).unwrap_or_default();
        if is_listing && !rest.is_empty() {
            rest = &rest[..count_whole_entries(rest, call.arguments[2] as u32 as usize)];
            if rest.is_empty() {
                return Some(Action::Return((-EINVAL).into()));
            }
        }
        let Ok(total_bytes) = memory.scatter(&call.read_buffers(memory), rest) else {
            return Some(Action::Return((-EFAULT).into()));
        };
        if given_position.is_none() {
            _ = file.seek(SeekFrom::Start(position + total_bytes as u64));
        }
        Some(Action::Return(total_bytes as i64))
    }
}
