//! Translates the ids in system calls: the kernel gets real ids just for the time of a call, and the program
//! gets virtual ones back.

use nix::libc;

use super::Node;
use super::attempts::{attempt_call, begin_call};
use super::locks::interrupt_lock_wait;
use super::queues::{Action, ThreadId};
use super::signals::to_virtual_info;
use crate::machine::ids::{Ids, NO_SUCH_ID};
use crate::machine::queries::USAGE_WORDS;
use crate::ptrace::arguments::Message;
use crate::ptrace::memory::{BorrowedBytes, Memory};
use crate::ptrace::signals::SignalInfo;
use crate::ptrace::tracee::is_at_entry;
use crate::table::{IdInput, IdKind, IdOutput, Syscall};

/// A call as the kernel gets it.
struct RealCall {
    call: Syscall,
    /// Words of the program's memory that hold real ids during the call.
    replaced_words: Vec<BorrowedBytes>,
}

/// Lets the kernel attempt a thread's pending call, and translates the ids in it.
pub(crate) fn attempt_with_real_ids(node: &mut Node, id: ThreadId) -> Action {
    let call = node.scheduler.thread(id).pending.expect("the thread has begun a call").call;
    if let Some(action) = interrupt_lock_wait(node, id, &call) {
        return action;
    }
    let real = translate_call(node, id, &call);
    attempt_in_place_of(node, id, &call, real)
}

/// Lets the kernel attempt `replacement`, which has real ids, in place of the program's `call`.
pub(super) fn attempt_replacement(
    node: &mut Node,
    id: ThreadId,
    call: Syscall,
    replacement: Syscall,
) -> Action {
    begin_call(node, id, call);
    attempt_in_place_of(node, id, &call, RealCall { call: replacement, replaced_words: Vec::new() })
}

fn attempt_in_place_of(node: &mut Node, id: ThreadId, call: &Syscall, real: RealCall) -> Action {
    let tracee = node.scheduler.thread(id).tracee;
    let is_replaced = real.call != *call;
    let outputs = if call.is_trapped() { call.row().id_outputs } else { &[] };
    let may_read_signals = node.signals.has_signalfd && call.read_fd().is_some();
    if is_replaced {
        tracee.replace_call(&real.call);
    }

    let action = attempt_call(node, id);
    if matches!(action, Action::Stopped(_)) {
        return action;
    }

    let has_completed = node.scheduler.thread(id).pending.is_none();
    drop(real);
    let has_outputs = has_completed && (may_read_signals || !outputs.is_empty());
    let Some(mut registers) = (is_replaced || has_outputs).then(|| tracee.registers()).flatten() else {
        return action;
    };

    // The kernel preserves the arguments, and programs rely on that.
    // It also restarts an interrupted call with them.
    call.write_arguments(&mut registers);
    let result = registers.rax.cast_signed();

    // The highest errno is 4,095. F_GETOWN returns a group as a negative number.
    let has_no_result = (-4_095..0).contains(&result) || (call.number == libc::SYS_wait4 && result == 0);
    if has_outputs && !is_at_entry(&registers) && !has_no_result {
        for output in outputs {
            if let Some(result) = translate_output(node, id, call.arguments, *output, result as i32) {
                registers.rax = i64::from(result).cast_unsigned();
            }
        }
        if may_read_signals {
            translate_signalfd_read(node, id, call, result.cast_unsigned());
        }
    }

    tracee.set_registers(registers);
    action
}

/// Returns a call with real ids in its arguments. Ids that the call takes from memory are replaced there.
fn translate_call(node: &Node, id: ThreadId, call: &Syscall) -> RealCall {
    const F_OWNER_PGRP: u32 = 2;
    let memory = &node.processes[&node.scheduler.threads[&id].pid].memory;
    let arguments = call.arguments;
    let mut real = RealCall { call: *call, replaced_words: Vec::new() };
    let mut replace_argument = |index: usize, kind| {
        let real_id = to_real_id(&node.ids, arguments[index] as i32, kind);
        if real_id != arguments[index] as i32 {
            real.call.arguments[index] = i64::from(real_id).cast_unsigned();
        }
    };

    let mut replace_word = |address: u64, kind| {
        let real_id = memory.read_u32(address).map(|word| to_real_id(&node.ids, word.cast_signed(), kind));
        real.replaced_words
            .extend(real_id.and_then(|word| memory.borrow_bytes(address, &word.to_le_bytes()).ok()));
    };

    for input in call.row().id_inputs {
        match *input {
            IdInput::Argument(index, kind) => replace_argument(index, kind),
            IdInput::Chosen(task) if arguments[0] as i32 == task => replace_argument(1, IdKind::Task),
            IdInput::Chosen(task) if arguments[0] as i32 == task + 1 => replace_argument(1, IdKind::Group),
            IdInput::Chosen(_) => {}
            IdInput::Word(index, offset, kind) => replace_word(arguments[index].wrapping_add(offset), kind),
            IdInput::FileOwner(index) => {
                let is_group = memory.read_u32(arguments[index]) == Some(F_OWNER_PGRP);
                replace_word(
                    arguments[index].wrapping_add(4),
                    if is_group { IdKind::Group } else { IdKind::Task },
                );
            }
            IdInput::SentCredentials(index) => {
                if let Some(address) = find_credentials(memory, arguments[index]) {
                    replace_word(address, IdKind::Task);
                }
            }
        }
    }
    real
}

/// Like `translate_call`, for a call whose ids are all in its arguments.
pub(super) fn with_real_ids(node: &mut Node, id: ThreadId, call: &Syscall) -> Syscall {
    translate_call(node, id, call).call
}

fn to_real_id(ids: &Ids, id: i32, kind: IdKind) -> i32 {
    /// The low bits of a negative clock id that make the rest a file descriptor.
    const CLOCK_OF_FILE: i32 = 3;
    match (kind, id) {
        (_, 0)
        | (IdKind::Task | IdKind::Group | IdKind::NewGroup, ..0)
        | (IdKind::Children, -1)
        | (IdKind::CpuClock, 1..) => id,
        (IdKind::Task | IdKind::Signed | IdKind::Children, 1..) => ids.to_real(id),
        (IdKind::NewGroup, _) if ids.to_real_group(id) == NO_SUCH_ID => ids.to_real(id),
        (IdKind::Group | IdKind::NewGroup, _) => ids.to_real_group(id),
        (IdKind::Signed | IdKind::Children, _) => -ids.to_real_group(id.saturating_neg()),
        (IdKind::CpuClock, _) if id & 7 == CLOCK_OF_FILE => id,
        (IdKind::CpuClock, _) => (!to_real_id(ids, !(id >> 3), IdKind::Task) << 3) | (id & 7),
    }
}

/// Translates an id that a call has returned. Returns the call's new result, if that changes.
fn translate_output(
    node: &Node,
    id: ThreadId,
    arguments: [u64; 6],
    output: IdOutput,
    result: i32,
) -> Option<i32> {
    let pid = node.scheduler.threads[&id].pid;
    let memory = &node.processes[&pid].memory;
    let translate_word = |address: u64| {
        let real_id = memory.read_u32(address)?.cast_signed();
        memory.write(address, &node.ids.to_virtual(real_id).to_le_bytes()).ok()
    };

    match output {
        IdOutput::Result => return Some(node.ids.to_virtual(result)),
        IdOutput::Parent => return Some(node.ids.to_virtual_parent(pid, result)),
        IdOutput::Session => return Some(node.ids.to_virtual_session(result)),
        IdOutput::Field(index, offset) => translate_word(arguments[index].wrapping_add(offset))?,
        // The last argument points to the number of bytes that the kernel has written.
        IdOutput::PeerCredentials
            if arguments[1] as i32 != libc::SOL_SOCKET || memory.read_u32(arguments[4])? < 4 => {}
        IdOutput::PeerCredentials => translate_word(arguments[3])?,
        // A `struct flock` begins with a 16-bit type. If there is no lock, the kernel leaves the id alone.
        IdOutput::LockOwner(index) if memory.read_u32(arguments[index])? & 0xffff == libc::F_UNLCK as u32 => {
        }
        IdOutput::LockOwner(index) => translate_word(arguments[index] + 24)?,
        IdOutput::ReceivedCredentials(index) => translate_word(find_credentials(memory, arguments[index])?)?,
        IdOutput::SignalInfo(index) => {
            to_virtual_info(node, SignalInfo::read(memory, arguments[index])?)
                .write(memory, arguments[index])
                .ok()?;
        }
        IdOutput::WaitStatus(index) => {
            memory.write(arguments[index], &node.jobs.exit_signal(result)?.to_le_bytes()).ok()?
        }
        IdOutput::Usage(index) if arguments[index] == 0 => {}
        IdOutput::Usage(index) => memory.write_words(arguments[index], &[0; USAGE_WORDS]).ok()?,
    }
    None
}

/// If a call has read `length` bytes from a signalfd, translates each `struct signalfd_siginfo` in them.
fn translate_signalfd_read(node: &mut Node, id: ThreadId, call: &Syscall, length: u64) {
    const RECORD_BYTES: u64 = 128;
    let process = &node.processes[&node.scheduler.threads[&id].pid];
    let is_signalfd =
        || process.file_name(call.arguments[0]).is_some_and(|name| name == "anon_inode:[signalfd]");
    if !length.is_multiple_of(RECORD_BYTES) || !is_signalfd() {
        return;
    }

    let memory = &process.memory;
    let Some(transfer) = call.transfer() else { return };
    let buffers = Message::read_or_empty(transfer, memory).buffers;

    let mut records = Vec::new();
    for [address, capacity] in &buffers {
        let count = (length - records.len() as u64).min(*capacity);
        let Ok(bytes) = memory.read(*address, count as usize) else { return };
        records.extend(bytes);
    }

    for record in records.as_chunks_mut::<{ RECORD_BYTES as usize }>().0 {
        // The sender is in field 3, the status of a child in field 10, and its two CPU times follow from
        // field 14.
        let fields = record.as_chunks_mut::<4>().0;
        let sender = i32::from_le_bytes(fields[3]);
        fields[3] = node.ids.to_virtual(sender).to_le_bytes();
        fields[14..18].fill([0; 4]);

        if let Some(signal) = node.jobs.exit_signal(sender)
            && fields[10] == libc::SIGKILL.to_le_bytes()
        {
            fields[10] = signal.to_le_bytes();
        }
    }

    _ = memory.scatter(&buffers, &records);
}

/// Returns the address of the process id in the SCM_CREDENTIALS of a `struct msghdr` (unix(7)).
fn find_credentials(memory: &Memory, header: u64) -> Option<u64> {
    /// Size of `struct cmsghdr`: the length, then the level and the type.
    const HEADER_BYTES: u64 = 16;
    const CREDENTIALS: u64 = libc::SOL_SOCKET as u64 | (libc::SCM_CREDENTIALS as u64) << 32;
    let [mut address, length] = memory.read_words(header.checked_add(32)?, 2).ok()?[..] else { return None };
    let end = address.checked_add(length)?;

    // The last message may be cut short.
    while end.saturating_sub(address) >= HEADER_BYTES + size_of::<libc::pid_t>() as u64 {
        let [length, kind] = memory.read_words(address, 2).ok()?[..] else { return None };
        if kind == CREDENTIALS {
            return Some(address + HEADER_BYTES);
        }
        address = address.checked_add(length.max(HEADER_BYTES).checked_next_multiple_of(8)?)?;
    }
    None
}
