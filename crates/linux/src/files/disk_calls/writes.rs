//! Handles the calls that change the content of a file on the disk.
//! The disk learns which bytes change, and refuses them if it is full.

use std::fs;
use std::ops::Range;
use std::path::PathBuf;

use nix::libc;
use rumormill_node::node::file_operation::FileCall;

use super::{Cursor, DiskCall, Handled, OpenFile, descriptor_link};
use crate::files::disks::{Inode, MAX_LOG_BYTES, SizeChange, SyncTarget};
use crate::ptrace::arguments::Message;
use crate::scheduler::caller::Executed;
use crate::scheduler::long_calls::MAX_TRANSFER_BYTES;
use crate::scheduler::queues::{Action, fail};
use crate::system::proc::read_proc;
use crate::table::{CopyKind, Data, FileCopy, Syscall, Transfer};

/// Number of bytes to which the offset and the length of a write with O_DIRECT must be aligned.
const DIRECT_ALIGNMENT: u64 = 512;

/// Number of bytes to which a range must be aligned that fallocate(2) removes or inserts.
const BLOCK: u64 = 4_096;

/// Returns the sync that follows a write with these flags of its descriptor and of pwritev2(2), if any.
fn to_sync(file: Inode, bytes: Range<u64>, flags: i32, call_flags: i32) -> Option<SyncTarget> {
    if flags & libc::O_SYNC == libc::O_SYNC || call_flags & libc::RWF_SYNC != 0 {
        return Some(SyncTarget::Inodes(vec![(file, bytes)]));
    }
    (flags & libc::O_DSYNC != 0 || call_flags & libc::RWF_DSYNC != 0)
        .then(|| SyncTarget::Data(vec![(file, bytes)]))
}

/// Returns the bytes that a call changes, or `None` if the kernel will refuse them or there are none.
fn to_range(start: u64, length: u64) -> Option<Range<u64>> {
    let end = start.checked_add(length).filter(|end| length > 0 && i64::try_from(*end).is_ok())?;
    Some(start..end)
}

impl DiskCall<'_, '_> {
    /// Returns a regular file of the disk that is open for writing.
    fn find_writable_file(&mut self, fd: u64) -> std::io::Result<Option<(OpenFile, Cursor)>> {
        let file = self.find_open_file(fd)?.filter(|file| file.real.is_file());
        Ok(file
            .map(|file| (file, Cursor::read(self.caller.tracee.0, fd)))
            .filter(|(_, cursor)| cursor.is_writable()))
    }

    pub(in crate::files) fn handle_write(&mut self, transfer: Transfer) -> Handled {
        let fd = transfer.fd;
        let call_flags = transfer.file_flags.unwrap_or(0);
        let Some((file, cursor)) = self.find_writable_file(fd)? else { return Ok(None) };
        let message = Message::read_or_empty(transfer, self.caller.memory());
        let start = match transfer.offset {
            _ if cursor.flags & libc::O_APPEND != 0 || call_flags & libc::RWF_APPEND != 0 => file.real.len(),
            Some(u64::MAX) if transfer.file_flags.is_some() => cursor.position,
            offset => offset.unwrap_or(cursor.position),
        };
        let Some(wanted) = to_range(start, message.byte_count().min(MAX_TRANSFER_BYTES)) else {
            return Ok(Some(Action::Continue));
        };

        let is_direct = self.is_direct(fd, &file);
        if is_direct && !(wanted.start | wanted.end).is_multiple_of(DIRECT_ALIGNMENT) {
            return Ok(Some(fail(libc::EINVAL)));
        }

        let bytes = self.disk().claim_bytes(file.inode, &file.path, file.real.len(), &wanted);
        if bytes.is_empty() || !self.disk().write(file.inode, &bytes, file.real.len())? {
            self.disk().note_refusal(FileCall::Write, &file.path);
            return Ok(Some(fail(libc::ENOSPC)));
        }

        self.disk().note_write(&file.path, bytes.clone());
        self.note_log_text(&file, &message, bytes.end - bytes.start);
        let sync = to_sync(file.inode, bytes.clone(), cursor.flags, call_flags);
        if sync.is_none() && !is_direct && bytes == wanted {
            return Ok(Some(Action::Continue));
        }

        let result = if bytes == wanted {
            self.caller.execute(self.caller.call)
        } else {
            self.write_beginning(transfer.data, &message, bytes.end - bytes.start)
        };

        match (result, sync) {
            (Ok(_), None) if !is_direct => Ok(Some(Action::Continue)),
            (Ok(count), Some(sync)) => self.begin_sync(sync, &[&file.path], count),
            (Ok(_), None) => {
                self.disk().volume.write_and_wait(file.inode, &bytes).map(|()| Some(Action::Continue))
            }
            (Err(action), _) => Ok(Some(action)),
        }
    }

    /// Lets the kernel write only the first bytes of a call.
    /// Every such call has its data in the same two arguments.
    fn write_beginning(&mut self, data: Data, message: &Message, byte_count: u64) -> Executed {
        let call = self.caller.call;
        let Data::Vector(..) = data else { return self.caller.execute(call.with_argument(2, byte_count)) };

        let mut vector = Vec::new();
        let mut bytes_left = byte_count;
        for [address, length] in &message.buffers {
            let length = bytes_left.min(*length);
            vector.extend([*address, length].map(u64::to_le_bytes).as_flattened());
            bytes_left -= length;
        }

        self.caller.execute_with(call.with_argument(2, message.buffers.len() as u64), &[(1, vector)])
    }

    fn note_log_text(&mut self, file: &OpenFile, message: &Message, byte_count: u64) {
        if !self.disk().wants_log_text(&file.path) {
            return;
        }
        let mut data = Vec::new();
        for &[address, length] in &message.buffers {
            let length = (length as usize).min(MAX_LOG_BYTES.min(byte_count as usize) - data.len());
            data.extend(self.caller.memory().read(address, length).unwrap_or_default());
        }
        self.disk().note_log_text(&file.path, &data);
    }

    /// Handles sync_file_range(2).
    /// It neither commits the journal nor flushes the cache of the device, so alone it protects nothing.
    pub(super) fn handle_range_sync(&mut self, fd: u64, start: u64, length: u64, flags: u32) -> Handled {
        let Some(file) = self.find_open_file(fd)? else { return Ok(None) };
        let bytes = start..if length == 0 { u64::MAX } else { start.saturating_add(length) };
        self.disk().note_operation(FileCall::SyncRange, &[&file.path], None);
        self.disk().range_synced.insert(file.inode);

        match [libc::SYNC_FILE_RANGE_WRITE, libc::SYNC_FILE_RANGE_WAIT_AFTER].map(|flag| flags & flag != 0) {
            [true, true] => self.disk().volume.write_and_wait(file.inode, &bytes)?,
            [true, false] => self.disk().volume.start_write(file.inode, &bytes)?,
            [false, _] => {}
        }
        Ok(Some(Action::Return(0)))
    }

    /// Handles sendfile(2), splice(2) and copy_file_range(2).
    pub(in crate::files) fn handle_copy(
        &mut self,
        FileCopy { kind, source, target, length }: FileCopy,
    ) -> Handled {
        let Some((file, _)) = self.find_writable_file(target[0])? else { return Ok(None) };
        let thread = self.caller.tracee.0;
        let [from, to] = [source, target].map(|side| self.read_position(side));

        // Whether the kernel can do these depends on the real file systems.
        // Programs then read and write instead.
        if kind == CopyKind::Range && self.find_open_file(source[0])?.is_none() {
            return Ok(Some(fail(libc::EXDEV)));
        }

        let source =
            fs::metadata(descriptor_link(thread, source[0] as i32)).ok().filter(|source| source.is_file());

        // How much a pipe will give is not known.
        let length = source.as_ref().map_or(1, |source| length.min(source.len().saturating_sub(from)));
        if source.is_none() {
            self.disk().volume.expect_unseen_writes(file.inode);
        }

        if let Some(bytes) = to_range(to, length.min(MAX_TRANSFER_BYTES)) {
            // Its size must not reach the journal before the data is there.
            let size = if source.is_some() { file.real.len() } else { bytes.end };
            let fits = self.disk().claim_all(file.inode, &file.path, file.real.len(), &bytes);
            if !fits || !self.disk().write(file.inode, &bytes, size)? {
                self.disk().note_refusal(FileCall::Write, &file.path);
                return Ok(Some(fail(libc::ENOSPC)));
            }
        }

        Ok(source.map(|_| self.caller.begin_attempt()))
    }

    fn read_position(&mut self, [fd, address]: [u64; 2]) -> u64 {
        match address {
            0 => Cursor::read(self.caller.tracee.0, fd).position,
            _ => self.caller.memory().read_words(address, 1).map_or(u64::MAX, |words| words[0]),
        }
    }

    pub(in crate::files) fn sync_copy(&mut self, copy: FileCopy, count: u64) -> Handled {
        if count == 0 || copy.kind == CopyKind::Pipes {
            return Ok(None);
        }
        let Some((file, cursor)) = self.find_writable_file(copy.target[0])? else { return Ok(None) };
        let end = self.read_position(copy.target);
        let bytes = end.saturating_sub(count)..end;
        self.disk().note_write(&file.path, bytes.clone());
        let sync = to_sync(file.inode, bytes, cursor.flags, 0);
        sync.map_or(Ok(None), |sync| self.begin_sync(sync, &[&file.path], count))
    }

    pub(super) fn truncate(&mut self, fd: u64, size: u64) -> Handled {
        let Some((file, _)) = self.find_writable_file(fd)? else { return Ok(None) };
        let action = self.resize(fd, &file, size);
        if !matches!(action, Action::Stopped(_)) {
            self.watch_if_truncated(fd, &file);
        }
        Ok(Some(action))
    }

    /// Handles fallocate(2). The disk carries it out, because real file systems differ in its modes.
    pub(super) fn allocate(&mut self, fd: u64, mode: i32, start: u64, length: u64) -> Handled {
        use libc::{FALLOC_FL_KEEP_SIZE as KEEP_SIZE, FALLOC_FL_ZERO_RANGE as ZERO_RANGE};
        let Some((file, _)) = self.find_writable_file(fd)? else { return Ok(None) };
        let Some(bytes) = to_range(start, length) else { return Ok(None) };
        let size = file.real.len();
        let keeps_size = mode & KEEP_SIZE != 0;
        let is_aligned = (start | length).is_multiple_of(BLOCK);
        let mut disk = self.disk();
        let is_done = match (mode & !KEEP_SIZE, keeps_size) {
            (mode @ (0 | ZERO_RANGE), _) => {
                if mode == ZERO_RANGE && !disk.punch_hole(file.inode, &bytes, size)? {
                    return Ok(Some(fail(libc::EOPNOTSUPP)));
                }

                // Reserved space would take real memory, so it stays a hole.
                if !disk.claim_all(file.inode, &file.path, size, &bytes)
                    || !disk.preallocate(file.inode, &bytes)
                {
                    disk.note_refusal(FileCall::Extend, &file.path);
                    return Ok(Some(fail(libc::ENOSPC)));
                }

                if !keeps_size && bytes.end > size {
                    drop(disk);
                    return Ok(Some(self.resize(fd, &file, bytes.end)));
                } else if !keeps_size {
                    disk.volume.confirm_size(file.inode, bytes.end);
                }
                true
            }
            (libc::FALLOC_FL_PUNCH_HOLE, true) if disk.punch_hole(file.inode, &bytes, size)? => true,
            // The file has been removed for good.
            (libc::FALLOC_FL_PUNCH_HOLE, true) => return Ok(Some(Action::Continue)),
            (libc::FALLOC_FL_COLLAPSE_RANGE, false) if is_aligned && bytes.end < size => {
                disk.volume.move_tail(file.inode, bytes.end, start)?
            }
            (libc::FALLOC_FL_INSERT_RANGE, false) if is_aligned && start < size => {
                if to_range(size, length).is_none() {
                    return Ok(Some(fail(libc::EFBIG)));
                }
                disk.volume.move_tail(file.inode, start, bytes.end)?
            }
            (libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE, false) => {
                return Ok(Some(fail(libc::EINVAL)));
            }
            _ => false,
        };

        Ok(Some(if is_done { Action::Return(0) } else { fail(libc::EOPNOTSUPP) }))
    }

    fn resize(&mut self, fd: u64, file: &OpenFile, size: u64) -> Action {
        if let Err(action) = self.caller.execute(Syscall::new(libc::SYS_ftruncate, &[fd, size])) {
            return action;
        }
        self.disk().change_size(file.inode, &file.path, SizeChange { from: file.real.len(), to: size });
        Action::Continue
    }

    pub(super) fn handle_map(&mut self, fd: u64, length: u64, protection: i32, flags: i32) -> Handled {
        if flags & (libc::MAP_SHARED | libc::MAP_ANONYMOUS) != libc::MAP_SHARED {
            return Ok(None);
        }
        let Some((file, _)) = self.find_writable_file(fd)? else { return Ok(None) };
        if protection & libc::PROT_WRITE != 0 {
            self.disk().volume.expect_unseen_writes(file.inode);
            return Ok(None);
        }

        Ok(Some(self.caller.execute(self.caller.call).map_or_else(
            |action| action,
            |address| {
                self.mount.read_only_maps.insert((address..address.saturating_add(length), file.inode));
                Action::Continue
            },
        )))
    }

    /// Handles an mprotect(2) that makes these addresses writable.
    pub(super) fn handle_unprotect(&mut self, addresses: Range<u64>) -> Option<Action> {
        let overlaps = |map: &Range<u64>| map.start < addresses.end && addresses.start < map.end;
        let maps = self.mount.read_only_maps.iter().filter(|(map, _)| overlaps(map));
        for file in maps.map(|(_, file)| *file).collect::<Vec<_>>() {
            self.disk().volume.expect_unseen_writes(file);
        }
        Some(Action::Continue)
    }

    pub(super) fn handle_map_sync(&mut self, address: u64, length: u64, flags: i32) -> Handled {
        if flags & libc::MS_SYNC == 0 || !address.is_multiple_of(4_096) {
            return Ok(None);
        }

        let maps = read_proc(&format!("{}/maps", self.caller.tracee.0));
        let mapped_bytes = |line: &str| {
            let [range, permissions, offset, _, inode, path] = line.splitn(6, ' ').collect::<Vec<_>>()[..]
            else {
                return None;
            };

            let hex = |text| u64::from_str_radix(text, 16).ok();
            let (start, end) = range.split_once('-')?;
            let start = hex(start)?;
            let end = hex(end)?;
            let offset = hex(offset)?;
            let from = address.max(start);
            let to = address.saturating_add(length).min(end);
            let mut disk = self.disk();
            let path = PathBuf::from(path.trim_start());
            if from >= to || !permissions.ends_with('s') || !path.starts_with(disk.root()) {
                return None;
            }

            Some(((disk.inode(inode.parse().ok()?), offset + from - start..offset + to - start), path))
        };

        let (ranges, paths): (Vec<_>, Vec<_>) = maps.lines().filter_map(mapped_bytes).unzip();
        let paths: Vec<_> = paths.iter().map(PathBuf::as_path).collect();
        if ranges.is_empty() { Ok(None) } else { self.begin_sync(SyncTarget::Data(ranges), &paths, 0) }
    }
}
