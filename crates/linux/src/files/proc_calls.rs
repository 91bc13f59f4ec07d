//! Calls that lead into /proc, where paths and contents have virtual ids.

use std::fs::File;
use std::io::{Seek as _, SeekFrom};
use std::os::fd::OwnedFd;

use nix::libc::{EFAULT, EINVAL};
use rumormill_node::base::time::Time;

use crate::machine::kernel_files::Reader;
use crate::machine::proc_files::{ProcFile, count_whole_entries, to_real_path};
use crate::machine::resources::Times;
use crate::ptrace::arguments::Message;
use crate::ptrace::memory::BorrowedBytes;
use crate::ptrace::tracee::duplicate_file;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, fail};
use crate::table::{CallPath, ClockKind, PathCall, Syscall, Transfer};

/// Handles a lookup whose path is not on the disk.
pub(super) fn look_up(caller: &mut Caller<'_>, usage: PathCall, argument: CallPath) -> Action {
    let path = read_path(caller, argument).unwrap_or_default();
    if let PathCall::ReadLink { address, capacity: capacity @ 1.. } = usage {
        let [process_id, thread_id] = [caller.pid, caller.tracee.0].map(|real| caller.ids().to_virtual(real));
        let target = match path.as_str() {
            "/proc/self" => Some(process_id.to_string()),
            "/proc/thread-self" => Some(format!("{process_id}/task/{thread_id}")),
            _ => None,
        };
        if let Some(target) = target {
            return caller.answer(address, &target.as_bytes()[..target.len().min(capacity as usize)]);
        }
    }

    let Some((replacement, real_path)) = with_real_path(caller, argument, &path) else {
        return caller.leave_to_kernel();
    };

    if usage == PathCall::Execute {
        caller.tracee.replace_call(&replacement);
        real_path.keep();
        return Action::Continue;
    }

    caller.attempt_instead(replacement)
}

pub(super) fn read_path(caller: &Caller<'_>, argument: CallPath) -> Option<String> {
    String::from_utf8(caller.memory().read_string(argument.address)?).ok()
}

/// Returns the call with real ids in its path, and that path, which is on the thread's stack.
/// Returns `None` if the path has no ids.
pub(super) fn with_real_path(
    caller: &Caller<'_>,
    argument: CallPath,
    path: &str,
) -> Option<(Syscall, BorrowedBytes)> {
    let real_path = to_real_path(path, || caller.process().folder_name(argument.folder), caller.ids())?;
    caller.place_on_stack(caller.call, &[(argument.index, real_path.into_bytes())]).ok()
}

/// What a call reads from an open file or folder.
#[derive(Clone, Copy)]
pub(super) enum ProcRead {
    Content(Transfer),
    Entries { address: u64, capacity: u64 },
}

/// The file of /proc that was read last. A program may read it in pieces, which must fit together.
#[derive(Debug, Default)]
pub(super) struct ProcSnapshot {
    path: String,
    content: Vec<u8>,
}

impl ProcSnapshot {
    /// Emulates a read of the open file at `path`, if that is a file or folder of /proc with ids.
    pub(super) fn read(
        &mut self,
        caller: &Caller<'_>,
        reader: Reader<'_>,
        path: &str,
        fd: u64,
        read: ProcRead,
    ) -> Option<Action> {
        let is_listing = matches!(read, ProcRead::Entries { .. });
        let kind = ProcFile::from_path(path).filter(|kind| (*kind == ProcFile::Folder) == is_listing)?;

        // The copy shares its position with the program's descriptor.
        let mut file = File::from(OwnedFd::from(duplicate_file(caller.pid, fd).ok()?));
        let (buffers, offset) = match read {
            ProcRead::Content(transfer) => (
                Message::read_or_empty(transfer, caller.memory()).buffers,
                transfer.offset.filter(|offset| *offset != u64::MAX),
            ),
            ProcRead::Entries { address, capacity } => (vec![[address, capacity]], None),
        };

        let position = offset.or_else(|| file.stream_position().ok())?;
        if position == 0 || self.path != path {
            let described =
                if let ProcFile::Stat(thread) = kind { caller.ids().process_of(thread) } else { None };
            let described = caller.processes().find(|process| Some(process.pid) == described);
            let times = Times {
                start_date: caller.process().incarnation.start_date,
                first_uptime_nanos: reader.kernel.uptime_at(Time::ZERO),
                uptime_nanos: caller.process().clock.read(ClockKind::Monotonic),
                cpu_nanos: described.map_or(0, |process| process.clock.read(ClockKind::Cpu)),
            };

            let content = kind.read(path, caller.ids(), times, reader, |thread| caller.state_of(thread))?;
            *self = ProcSnapshot { path: path.to_owned(), content };
        }

        let mut rest = self.content.get(position as usize..).unwrap_or_default();
        if let ProcRead::Entries { capacity, .. } = read
            && !rest.is_empty()
        {
            rest = &rest[..count_whole_entries(rest, capacity as u32 as usize)];
            if rest.is_empty() {
                return Some(fail(EINVAL));
            }
        }

        let Ok(total_bytes) = caller.memory().scatter(&buffers, rest) else { return Some(fail(EFAULT)) };
        if offset.is_none() {
            _ = file.seek(SeekFrom::Start(position + total_bytes as u64));
        }

        Some(Action::Return(total_bytes as i64))
    }
}
